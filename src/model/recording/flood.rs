//! Whether a flood has tested the eviction of a server at all.

use super::records::Repetition;
use crate::plan::Plan;

impl Repetition {
    /// Whether all keys have survived a flood of `plan`, of which the server rejected nothing.
    pub fn is_flood_without_evictions(&self, plan: &Plan) -> bool {
        let is_flood = |name: &str| plan.phase(name).is_some_and(|phase| phase.is_flood);
        let survival = self.survival.as_ref();
        survival.is_some_and(|keys| keys.written > 0 && keys.present == keys.written)
            && self.phases.iter().any(|phase| is_flood(&phase.name))
            && self.phases.iter().all(|phase| phase.errors.is_empty())
            && self.samples.iter().all(|sample| sample.evicted_keys == 0)
            && self.events.is_empty()
            && !plan.read_back
    }
}
