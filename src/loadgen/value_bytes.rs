//! Decides how the bytes of hits and misses are counted, from which the byte miss ratio follows.

use cachebench_model::plan::{NewEachWrite, Operation, SizeDistribution, TraceFormat, Values};
use cachebench_traffic::phase::own_data::OwnData;
use cachebench_traffic::phase::phase_traffic::PhaseTraffic;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ValueBytes {
    /// The size of a missing value cannot be known.
    Unknown,
    /// All reads are for values of this size, so the bytes follow from the numbers of hits and misses.
    Each(u64),
    /// The size of each value is added when its reply arrives.
    Added,
}

impl ValueBytes {
    pub(super) fn of(traffic: &PhaseTraffic<'_>, data: &OwnData) -> Self {
        match traffic.load.recorded.as_deref().map(|trace| &trace.format) {
            Some(_) if traffic.load.reacts() => return Self::Unknown,
            Some(TraceFormat::Monitor | TraceFormat::Ids | TraceFormat::Numbered(_)) => {
                return Self::Unknown;
            }
            Some(_) => return Self::Added,
            None if data.new_each_write == NewEachWrite::Size => return Self::Unknown,
            None => {}
        }
        let operations = traffic.load.operations.iter();
        let mut reads = operations.filter(|one| one.effect.may_miss() || one.lookups().is_some());
        let is_alike = data.files.is_empty()
            && traffic
                .keys
                .spaces
                .iter()
                .all(|space| space.values == *traffic.values);
        match traffic.values {
            Values::Sized(values) if is_alike && reads.all(Operation::reads_whole_values) => {
                match values.sizes {
                    SizeDistribution::Fixed(size) => Self::Each(size),
                    _ => Self::Added,
                }
            }
            _ => Self::Added,
        }
    }
}
