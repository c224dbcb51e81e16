//! A fixed order of operations that each client of a phase repeats, instead of drawing them at random.

use std::ops::Range;

use serde::{Deserialize, Serialize};

use super::{KeyDistribution, Plan};

/// The key under which a plan keeps the cycle of each phase that has one.
const KEPT_AS: &str = "cycle";

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Cycle {
    /// The index of an operation, and how often it is sent in a row.
    pub(crate) steps: Vec<(usize, u64)>,
    /// Operations that do not take the keys of the phase.
    pub(crate) separate: Vec<SeparateKeys>,
    /// Whether each client has a part of the range for its sequential and uniform keys.
    pub(crate) splits_keys: bool,
    /// Whether all clients draw the same random keys.
    pub(crate) has_same_keys: bool,
}

/// The keys of some operations of a cycle.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct SeparateKeys {
    pub(crate) operations: Vec<usize>,
    pub(crate) keys: Range<u64>,
    pub(crate) order: KeyDistribution,
}

impl Plan {
    pub(crate) fn keep_cycle(&mut self, phase: &str, cycle: &Cycle) {
        self.keep(
            KEPT_AS,
            &serde_json::to_string(&(phase, cycle)).unwrap_or_default(),
        );
    }

    /// The cycle of the phase with the index `phase`.
    pub(crate) fn cycle(&self, phase: usize) -> Option<Cycle> {
        let name = &self.phases.get(phase)?.name;
        let mut cycles = self
            .kept(KEPT_AS)
            .filter_map(|text| serde_json::from_str::<(String, Cycle)>(text).ok());
        cycles
            .find(|(phase, _)| phase == name)
            .map(|(_, cycle)| cycle)
    }

    /// For each phase its cycle, if it has one.
    pub(crate) fn cycles(&self) -> Vec<Option<Cycle>> {
        (0..self.phases.len())
            .map(|phase| self.cycle(phase))
            .collect()
    }
}
