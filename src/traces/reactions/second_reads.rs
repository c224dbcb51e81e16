//! Pairs lookups of a key that follow each other too soon for chance. This finds the second reads that the order on a connection does
//! not show, as when all requests of an application share one.

use foldhash::HashMap;

use super::join::AT_ONCE_NS;
use super::shares::ENOUGH;
use super::uses::{Act, Log, NONE, some};

/// Returns for each lookup of a pair the other one.
pub(super) fn pairs(log: &Log) -> HashMap<u32, u32> {
    let lookups = || log.places().filter(|one| log[*one].act == Act::Lookup);
    let (mut counts, mut open) = (log.for_keys(0_u64), log.for_keys((NONE, 0)));
    lookups().for_each(|one| counts[log[one].key as usize] += 1);
    let mut pairs = HashMap::default();
    for again in lookups() {
        let key = log[again].key as usize;
        let mean_gap_ns = log.delay_ns(0, log.places().end - 1) / counts[key];
        let (first, first_ns) = std::mem::replace(&mut open[key], (again, log[again].at_ns));
        let first = some(first).filter(|first| {
            let (one, other) = (&log[*first], &log[again]);
            other.at_ns.saturating_sub(first_ns) < AT_ONCE_NS.min(mean_gap_ns / u64::from(ENOUGH))
                && (log.connection(*first) == log.connection(again) || one.kind != other.kind)
                && !(one.refills() && other.refills())
        });
        if let Some(first) = first {
            pairs.extend([(first, again), (again, first)]);
            open[key].0 = NONE;
        }
    }
    pairs
}
