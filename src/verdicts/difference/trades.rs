//! The losses that come with a gain in another metric, and therefore leave a cache no worse.

use super::ROUNDING;
use crate::gate::changes;
use cachebench_model::plan::metric::{PhaseMeasure, RunMeasure};
use cachebench_model::plan::{Capacity, Plan};
use cachebench_model::recording::metric::{Scope, Selector};
use cachebench_model::recording::records::Repetition;

/// Whether `metric` counts the survivors of a group. If the user asks about that group, other keys are no substitute for them.
pub(super) fn is_of_group(metric: Selector<'_>) -> bool {
    matches!(
        metric,
        Selector::Run(RunMeasure::GroupSurvivors(_) | RunMeasure::GroupSurvival(_))
    )
}

/// Whether `metric` can be worse in `now` although the cache is no worse. Without these exceptions, a policy that keeps more popular
/// keys would fail a gate, and so would a server that fits more keys into the same memory.
pub(super) fn is_trade(
    metric: Selector<'_>,
    [plan, other_plan]: [&Plan; 2],
    before: &Repetition,
    now: &Repetition,
) -> bool {
    let present = |one: &Repetition| Some(one.survival.as_ref()?.present);
    let gained_accesses = || {
        let accesses = |one: &Repetition| {
            one.survival
                .as_ref()?
                .accesses_of_survivors(plan.keys.count)
        };
        Some(accesses(now)? - accesses(before)?)
    };
    match metric {
        // Groups compete for memory, so the keys that one has lost may have been replaced by keys that were accessed as often.
        Selector::Run(RunMeasure::GroupSurvivors(_) | RunMeasure::GroupSurvival(_)) => {
            present(now) >= present(before)
                && gained_accesses().is_some_and(|gain| gain >= -ROUNDING)
        }
        // Exact LRU is not the best policy.
        Selector::Run(RunMeasure::Fidelity) => {
            let hit_ratio = |one| Scope::ALL.metric(PhaseMeasure::HitRatio).of_repetition(one);
            present(now) > present(before)
                || hit_ratio(now) > hit_ratio(before)
                || gained_accesses().is_some_and(|gain| gain > ROUNDING)
        }
        // A full cache uses its limit, give or take a key. For a capacity in keys, the bytes per key tell the same more exactly.
        Selector::Run(RunMeasure::FinalMemory) => {
            let was_full = before
                .samples
                .last()
                .is_some_and(|last| last.evicted_keys > 0)
                || before
                    .phases
                    .iter()
                    .any(|one| one.errors.contains_key("OOM"));
            let has_limit = (1..=before.maxmemory_bytes).contains(&now.maxmemory_bytes);
            let has_no_more_keys = matches!(
                (plan.capacity, other_plan.capacity),
                (Capacity::Keys(before), Capacity::Keys(now)) if now <= before
            );
            was_full && has_limit || has_no_more_keys
        }
        Selector::Requests(scope, measure) => {
            let phase = plan
                .phases
                .iter()
                .find(|one| Some(one.name.as_str()) == metric.phase());
            let load = phase.and_then(|one| one.load());
            let phases = scope.phases([before]).zip(scope.phases([now])).next();
            let Some((load, (a, b))) = load.filter(|one| one.recorded.is_some()).zip(phases) else {
                return false;
            };
            match measure {
                // The application has stopped repeating reads.
                PhaseMeasure::HitRatio => b.misses == a.misses && b.hits < a.hits,
                // The writes of `on_miss` are judged as misses.
                PhaseMeasure::Operations if changes::fills_misses(load) => {
                    b.operations.saturating_sub(b.misses) <= a.operations.saturating_sub(a.misses)
                }
                _ => false,
            }
        }
        Selector::Run(_) => false,
    }
}
