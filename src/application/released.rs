//! Released methods and types that only outside programs use. Rust requires them in the crate of
//! their type; all other released items are in `src/released/`.

use std::time::Instant;

use super::Application;
use crate::ApplicationExt as _;
use cachebench_loadgen::{Limits, LoadError, PhaseProgress, PhaseResult, StopFlag};
use cachebench_traffic::PhaseTrafficExt as _;
use cachebench_traffic::phase::released::PhaseTraffic;

impl Application {
    pub fn run(
        &self,
        traffic: PhaseTraffic<'_>,
        limits: Limits,
        origin: Instant,
        interrupt: &StopFlag,
        progress: &mut dyn FnMut(&PhaseProgress),
    ) -> Result<PhaseResult, LoadError> {
        let load = traffic.load.into();
        self.serve(traffic.with(&load), limits, origin, interrupt, progress)
    }
}
