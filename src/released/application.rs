//! The released items of `cachebench::application`.

use std::time::Instant;

use crate::loadgen::{Limits, LoadError, PhaseResult, PhaseTraffic};
use crate::runner::{PhaseProgress, StopFlag};

pub use crate::load::application::Application;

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
