//! Counts the keys that events give to another server, such as an added one.

use std::ops::Range;
use std::sync::Arc;

use crate::Access;
use crate::cluster::{Map, Router};
use cachebench_model::plan::{ClusterAction, Event, KeySpace, Plan};
use cachebench_traffic::count_names;

/// Which server had which key at one time.
pub struct Placement {
    map: Arc<Map>,
    router: Router,
    owners: Vec<u16>,
}

impl Placement {
    /// Returns the placement at the start of the `phases` with these indices, if one of their events moves keys.
    pub fn before(plan: &Plan, phases: Range<usize>, access: &Access) -> Option<Self> {
        let moves = |event: &Event| {
            phases.contains(&event.phase)
                && matches!(
                    event.deed,
                    ClusterAction::MigrateSlots(_) | ClusterAction::Resize(_)
                )
        };
        // The names of a trace's keys are unknown.
        let is_known = plan.loads().all(|load| load.recorded.is_none());
        access
            .cluster
            .as_ref()
            .filter(|_| is_known && plan.events.iter().any(moves))
            .map(Self::of)
    }

    fn of(map: &Arc<Map>) -> Self {
        Self {
            map: Arc::clone(map),
            router: map.router(),
            owners: map.owners(),
        }
    }

    fn server(&self, key: &[u8]) -> Option<&u16> {
        self.owners.get(usize::from(self.router.slot(key)))
    }

    /// Returns how many of `keys` belong to another server now, and how many were looked at.
    pub fn moved_since(&self, keys: &KeySpace) -> (u64, u64) {
        let now = Self::of(&self.map);
        count_names(keys, |name| self.server(name) != now.server(name))
    }
}
