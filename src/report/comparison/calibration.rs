//! Differences that come from calibrating two servers for the same number of keys.

use cachebench_model::plan::Capacity;
use cachebench_model::plan::metric::{PhaseMeasure, RunMeasure};
use cachebench_model::recording::metric::Selector;
use cachebench_model::recording::records::{Recording, VariantRecord};

/// Whether a cache that is off by the calibration's tolerance would show the difference between the sides.
pub(super) fn explains(selector: Selector<'_>, sides: [(&Recording, &VariantRecord); 2]) -> bool {
    let [(_, a), (_, b)] = sides;
    let values = selector.value(a).zip(selector.value(b));
    values
        .zip(margin(selector, sides))
        .is_some_and(|((a, b), margin)| (a - b).abs() <= margin)
}

fn margin(selector: Selector<'_>, sides: [(&Recording, &VariantRecord); 2]) -> Option<f64> {
    let [a, b] = sides.map(|(run, variant)| run.plan.of_label(&variant.label));
    let (Capacity::Keys(keys), true) = (a.capacity, a.capacity == b.capacity) else {
        return None;
    };
    // With the same limit, both sides have the same error.
    let [one, other] =
        sides.map(|(_, variant)| variant.repetitions.first().map(|one| one.maxmemory_bytes));
    (one != other).then_some(())?;
    let [(_, first), _] = sides;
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
            let is_full = |(_, variant): &(&Recording, &VariantRecord)| {
                scope
                    .phases(&variant.repetitions)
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
