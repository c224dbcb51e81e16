//! The released items of `cachebench::survival`.

#[doc(hidden)]
pub use crate::released::old_paths::in_survival::*;
pub use cachebench_traffic::survival::score;

pub mod applied_writes {
    pub use cachebench_loadgen::durability::applied_writes::compare;
}

pub mod lost_writes {
    pub use cachebench_loadgen::durability::lost_writes::{acknowledged_keys, find_lost_writes};
}
