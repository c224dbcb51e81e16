//! The search of a phase for the highest rate within an objective.

use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::Plan;

/// The settings of a search for the highest rate. The phase itself stores the first rate and the length of the last trial.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Search {
    /// The name of the phase.
    pub phase: String,
    /// Conditions such as `p99 < 2ms`, all of which must hold.
    pub objective: Vec<String>,
    /// The rate of the first trial, in requests per second.
    pub from: f64,
    /// No trial has a higher rate.
    pub to: f64,
    /// The length of a trial that does not confirm.
    pub trial: Duration,
    /// The search ends when a rate that misses the objective is at most this share above one that meets it.
    pub precision: f64,
}

impl Search {
    /// Such as `p99 < 2ms and errors == 0`.
    pub fn objective_text(&self) -> String {
        self.objective.join(" and ")
    }
}

impl Plan {
    pub fn searches(&self) -> impl Iterator<Item = &Search> {
        self.phases.iter().filter_map(|phase| phase.search.as_ref())
    }

    /// The search of the phase with this name.
    pub fn search(&self, phase: &str) -> Option<&Search> {
        self.phase(phase)?.search.as_ref()
    }
}
