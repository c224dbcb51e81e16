//! When the keys of a workload are deleted from a server that was already running.

use schemars::JsonSchema;
use serde::Deserialize;

use super::Plan;

const KEPT_AS: &str = "clean_up";

/// When the keys with the prefix of the workload are deleted from a server that was already running.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Deserialize, JsonSchema)]
#[serde(rename = "clean_up", rename_all = "snake_case")]
pub(crate) enum CleanUp {
    /// Before and after each repetition.
    #[default]
    Always,
    /// After each repetition, so that the first one finds the keys that an earlier run has left.
    After,
    /// The keys remain for later runs.
    Never,
}

impl Plan {
    pub(crate) fn set_clean_up(&mut self, when: CleanUp) {
        match when {
            CleanUp::Always => {}
            CleanUp::After => self.keep(KEPT_AS, "after"),
            CleanUp::Never => self.keep(KEPT_AS, "never"),
        }
    }

    pub(crate) fn clean_up(&self) -> CleanUp {
        match self.kept(KEPT_AS).next() {
            Some("after") => CleanUp::After,
            Some("never") => CleanUp::Never,
            _ => CleanUp::Always,
        }
    }
}
