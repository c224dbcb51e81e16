//! The released items of `cachebench::simulate`.

pub use crate::prediction::simulate::{
    CacheSetting, CacheSize, Classify, KeyAccess, KeyEvent, Policy, SimulateError, for_each_event,
    simulate,
};
#[doc(hidden)]
pub use crate::released::old_paths::in_simulate::*;

pub mod variants {
    pub use crate::prediction::simulate::variants::{choose, of_workload, size};
}
