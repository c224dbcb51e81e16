//! Released methods and types that only outside programs use. Rust requires them in the crate of
//! their type; all other released items are in `src/released/`.

use super::requested_keys::RegeneratedRequests;
use crate::RegeneratedRequestsExt as _;
use cachebench_model::plan::{KeySpace, Values};
use cachebench_stored::plan::frozen::{Load, Plan};

#[derive(Debug, Clone, Copy)]
pub struct PhaseTraffic<'a> {
    pub load: &'a Load,
    pub keys: &'a KeySpace,
    pub values: &'a Values,
    pub seed: u64,
    pub repetition: u64,
    pub phase: u64,
    pub workers: u64,
}

impl<'a> PhaseTraffic<'a> {
    #[must_use]
    pub fn of(plan: &'a Plan, load: &'a Load, phase: usize, repetition: u64, workers: u64) -> Self {
        let (keys, values) = plan.keys_and_values(load);
        Self {
            load,
            keys,
            values,
            seed: plan.seed,
            repetition,
            phase: phase as u64,
            workers,
        }
    }
}

#[easy_ext::ext(PhaseTrafficExt)]
pub impl<'a> PhaseTraffic<'a> {
    /// `load` is the converted one of this traffic.
    fn with(
        &self,
        load: &'a cachebench_model::plan::Load,
    ) -> crate::phase::phase_traffic::PhaseTraffic<'a> {
        crate::phase::phase_traffic::PhaseTraffic {
            load,
            keys: self.keys,
            values: self.values,
            key_traffic: None,
            births: None,
            seed: self.seed,
            repetition: self.repetition,
            phase: self.phase,
            workers: self.workers,
        }
    }
}

impl RegeneratedRequests {
    #[must_use]
    pub fn new(traffic: &PhaseTraffic<'_>, taken: &[u64]) -> Self {
        Self::of(&traffic.with(&traffic.load.into()), taken)
    }
}
