//! The released items of `cachebench::simulate`.

use crate::recording::model::Recording;
use crate::sizing::server_memory::ServerMemory;
use crate::workload::plan::Plan;

pub use crate::prediction::simulate::{
    CacheSetting, CacheSize, Classify, KeyAccess, KeyEvent, Policy, SimulateError,
};
#[doc(hidden)]
pub use crate::released::old_paths::in_simulate::*;

pub fn for_each_event(
    plan: &Plan,
    server: ServerMemory,
    classes: Option<Classify<'_>>,
    accept: &mut impl FnMut(KeyEvent),
) -> Result<(), SimulateError> {
    crate::prediction::simulate::for_each_event(&plan.into(), server, classes, accept)
}

pub fn simulate(
    plan: &Plan,
    settings: &[CacheSetting],
    share: f64,
    command: Vec<String>,
) -> Result<Recording, SimulateError> {
    Ok((&crate::prediction::simulate::simulate(&plan.into(), settings, share, command)?).into())
}

pub mod variants {

    use crate::released::convert::changed;
    use crate::simulate::{CacheSetting, CacheSize, Policy, SimulateError};
    use crate::sizing::server_memory::ServerMemory;
    use crate::workload::plan::Plan;

    pub use crate::prediction::simulate::variants::size;

    pub fn choose(
        plan: &mut Plan,
        server: Option<ServerMemory>,
        policies: &[Policy],
        sizes: &[CacheSize],
        share: f64,
    ) -> Result<Vec<CacheSetting>, SimulateError> {
        changed(plan, |own| {
            crate::prediction::simulate::variants::choose(own, server, policies, sizes, share)
        })
    }

    pub fn of_workload(
        plan: &Plan,
        server: Option<ServerMemory>,
    ) -> Result<Vec<CacheSetting>, SimulateError> {
        crate::prediction::simulate::variants::of_workload(&plan.into(), server)
    }
}
