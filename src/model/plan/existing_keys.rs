//! Keys that are already in the server. A run only reads them: they get no prefix, and nothing is written or deleted.

use serde::{Deserialize, Serialize};

use super::{Action, PhaseEnd, Plan, text_bytes};

const KEPT_AS: &str = "keys.existing";
/// The key under which a running plan has the names that were found. Recordings do not contain them.
const FOUND: &str = "keys.found";

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum ExistingKeys {
    /// The keys have the names that the plan gives them.
    Named,
    /// SCAN finds their names before the run.
    Found(KeySearch),
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct KeySearch {
    /// The options MATCH and TYPE of SCAN.
    pub(crate) pattern: String,
    pub(crate) key_type: Option<String>,
    /// The names of the phases that request each key once, because they have no end of their own.
    pub(crate) each_once: Vec<String>,
}

impl Plan {
    pub(crate) fn keep_existing_keys(&mut self, keys: &ExistingKeys) {
        self.keep(KEPT_AS, &serde_json::to_string(keys).unwrap_or_default());
    }

    /// It is none if the keys belong to the run.
    pub(crate) fn existing_keys(&self) -> Option<ExistingKeys> {
        self.kept(KEPT_AS)
            .find_map(|text| serde_json::from_str(text).ok())
    }

    pub(crate) fn reads_existing_keys(&self) -> bool {
        self.kept(KEPT_AS).next().is_some()
    }

    /// Makes `names`, which `search` has found, the keys of the plan. The error is the name of a phase that needs more keys.
    pub(crate) fn use_found_keys(
        &mut self,
        search: &KeySearch,
        names: &[Vec<u8>],
    ) -> Result<(), String> {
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
        let text = |name: &Vec<u8>| {
            let mut text = String::with_capacity(name.len());
            name.iter()
                .for_each(|byte| text_bytes::push_byte(&mut text, *byte));
            text
        };
        let texts: Vec<String> = names.iter().map(text).collect();
        self.keep(FOUND, &serde_json::to_string(&texts).unwrap_or_default());
        Ok(())
    }

    /// The names from [`Self::use_found_keys`].
    pub(crate) fn found_keys(&self) -> Option<Vec<Vec<u8>>> {
        let texts: Vec<String> = serde_json::from_str(self.kept(FOUND).next()?).ok()?;
        Some(
            texts
                .iter()
                .map(|text| text_bytes::bytes(text).into_owned())
                .collect(),
        )
    }

    /// Removes these names, which may tell something about the users of the server.
    pub(super) fn forget_found_keys(&mut self) {
        self.forget(FOUND);
    }
}
