//! Keys that are already in the server. A run only reads them: they get no prefix, and nothing is written or deleted.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Action, PhaseEnd, Plan};

/// How a run learns the names of keys that are already in the server.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ExistingKeys {
    /// The keys have the names that the plan gives them.
    Named,
    /// SCAN finds their names before the run.
    Found(KeySearch),
}

/// The keys that SCAN looks for.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct KeySearch {
    /// The option MATCH of SCAN.
    pub pattern: String,
    /// The option TYPE of SCAN.
    pub key_type: Option<String>,
    /// The names of the phases that request each key once, because they have no end of their own.
    pub each_once: Vec<String>,
}

impl Plan {
    pub fn reads_existing_keys(&self) -> bool {
        self.existing_keys.is_some()
    }

    /// Makes `names`, which `search` has found, the keys of the plan. The error is the name of a phase that needs more keys.
    pub fn use_found_keys(&mut self, search: &KeySearch, names: &[Vec<u8>]) -> Result<(), String> {
        let (most, found) = (self.keys.count, names.len() as u64);
        self.keys.count = found;
        for phase in &mut self.phases {
            let Action::Load(load) = &mut phase.action else {
                continue;
            };
            if load.keys.end == most {
                load.keys.end = found;
            }
            if load.keys.end > found || load.keys.is_empty() {
                return Err(phase.name.clone());
            }
            if search.each_once.contains(&phase.name) {
                load.until = PhaseEnd::Count(load.keys.end - load.keys.start);
            }
        }
        self.found_keys = Some(names.into());
        Ok(())
    }
}
