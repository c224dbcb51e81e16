//! Differences that come from calibrating two servers for the same number of keys.

use cachebench_model::plan::Capacity;
use cachebench_model::plan::metric::{PhaseMeasure, RunMeasure};
use cachebench_model::recording::metric::Selector;

use super::runs::Side;

/// The difference that a cache would show if it were off by the calibration's tolerance.
pub(super) fn margin(selector: Selector<'_>, sides: [Side<'_>; 2]) -> Option<f64> {
    let [a, b] = sides.map(|side| side.run.plan_of(&side.variant.label));
    let (Capacity::Keys(keys), true) = (a.capacity, a.capacity == b.capacity) else {
        return None;
    };
    // With the same limit, both sides have the same error.
    let [one, other] = sides.map(|side| {
        side.variant
            .repetitions
            .first()
            .map(|one| one.maxmemory_bytes)
    });
    (one != other).then_some(())?;
    let first = sides[0].variant;
    let whole = match selector {
        Selector::Requests(_, PhaseMeasure::HitRatio | PhaseMeasure::IdealHitRatio) => {
            selector.value(first)?
        }
        Selector::Requests(scope, PhaseMeasure::Hits | PhaseMeasure::Misses) => {
            scope.metric(PhaseMeasure::Hits).value(first)?
        }
        Selector::Requests(_, PhaseMeasure::ByteMissRatio) => 1.0 - selector.value(first)?,
        Selector::Requests(scope, PhaseMeasure::Errors) => {
            // A cache that evicts nothing refuses one more write for each key that does not fit.
            let is_full = |side: &Side<'_>| {
                scope
                    .phases(&side.variant.repetitions)
                    .all(|one| one.in_flight == 0 && one.errors.keys().eq(["OOM"]))
            };
            sides.iter().all(is_full).then_some(keys as f64)?
        }
        Selector::Run(RunMeasure::GroupSurvival(_) | RunMeasure::Fidelity) => 1.0,
        Selector::Run(RunMeasure::EvictedKeys | RunMeasure::Survivors) => keys as f64,
        _ => return None,
    };
    Some(whole * a.capacity_tolerance.max(b.capacity_tolerance))
}
