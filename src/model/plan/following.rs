//! Whether a run follows what becomes of its keys, also where the workload does not ask for that.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// What a plan says about following its keys, beyond its [`Survival`].
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Following {
    /// Who has decided whether survival is checked.
    pub source: SurvivalSource,
    /// So many of the last survival groups follow from the phases, and are not written in the workload.
    #[serde(default)]
    pub implied_groups: usize,
    /// Whether an option asks for the fates of a trace's keys.
    pub wants_fates: bool,
}

/// Who has decided whether survival is checked.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum SurvivalSource {
    /// It is checked if the workload has `survival`, or names one of its metrics.
    #[default]
    Workload,
    /// A flood or a metric of fates calls for the check. The run goes on if that is impossible.
    Implied,
    /// The workload has `survival: false`.
    Declined,
}
