//! What is known about a cache that had not reached its steady state.

use super::Problem;
use cachebench_model::plan::metric::{PhaseMeasure, RunMeasure};
use cachebench_model::recording::metric::Selector;
use cachebench_model::recording::records::VariantRecord;
use cachebench_model::recording::steady_state::{Relation, SteadyState};
use cachebench_model::stats::format;

/// A warm cache that takes this share of its limit is full.
const FULL: f64 = 0.98;

pub(crate) fn problem((variant, record): (usize, &VariantRecord)) -> Option<Problem<'_>> {
    let (_, state) = record.steady_state()?;
    state
        .relation
        .is_unsteady()
        .then_some(Problem::NotWarm { variant, state })
}

/// Returns the value that `metric` has once the cache of `variant` is warm, if the steady state shows that it gets worse. A count that
/// keeps growing is infinite.
pub fn worse_when_warm(variant: &VariantRecord, metric: Selector<'_>) -> Option<f64> {
    let measured = metric.value(variant)?;
    steady_value(variant, metric)
        .filter(|steady| metric.definition().better.worse_by(measured, *steady) > 0.0)
}

pub(crate) fn steady_value(variant: &VariantRecord, metric: Selector<'_>) -> Option<f64> {
    let (phase, state) = variant.steady_state()?;
    let memory_bytes = state.used_memory_bytes as f64;
    let limit_bytes = variant.repetitions.first()?.maxmemory_bytes as f64;
    let refuses = state.relation == Relation::RefusesWritesLater;
    match metric {
        Selector::Requests(_, PhaseMeasure::HitRatio) if metric.phase() == Some(&phase.name) => {
            match metric.part() {
                None => state.hit_ratio,
                Some(name) => {
                    state
                        .spaces
                        .iter()
                        .find(|space| space.name == name)?
                        .hit_ratio
                }
            }
        }
        Selector::Run(RunMeasure::UsedMemory | RunMeasure::FinalMemory) => Some(memory_bytes),
        Selector::Run(RunMeasure::EvictedKeys) => {
            let begins_to_evict = metric.value(variant) == Some(0.0)
                && limit_bytes > 0.0
                && memory_bytes >= FULL * limit_bytes
                && !refuses;
            begins_to_evict.then_some(f64::INFINITY)
        }
        _ => None,
    }
}

pub(super) fn told(state: &SteadyState) -> String {
    let length = warm_up(state);
    match state.relation {
        Relation::RefusesWritesLater => format!(
            "the cache was still filling. After about {length} it is full, and refuses writes, because it may not evict these keys"
        ),
        Relation::ExpiryWaves => {
            "the cache was not steady, because keys that were stored together expire in waves"
                .to_owned()
        }
        _ => format!("the cache was still filling, and needs a warm-up of at least {length}"),
    }
}

/// The time or the requests that an empty cache needs to reach `state`.
pub fn warm_up(state: &SteadyState) -> String {
    const UNITS: [(f64, &str); 4] = [
        (31_557_600.0, "years"),
        (86_400.0, "days"),
        (3600.0, "h"),
        (60.0, "min"),
    ];
    let Some(seconds) = state.warm_up_s else {
        return format!(
            "{} requests",
            format::estimated_count(state.warm_up_requests as f64)
        );
    };
    let (unit_s, name) = UNITS
        .into_iter()
        .find(|(unit_s, _)| seconds >= 2.0 * unit_s)
        .unwrap_or((1.0, "s"));
    format!(
        "{} {name}",
        format::estimated_count((seconds / unit_s).max(0.1))
    )
}
