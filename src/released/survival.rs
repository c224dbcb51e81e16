//! The released items of `cachebench::survival`.

#[doc(hidden)]
pub use crate::released::old_paths::in_survival::*;
pub use crate::verdicts::survival::score;

pub mod applied_writes {
    pub use crate::load::read_back::applied_writes::compare;
}

pub mod lost_writes {
    pub use crate::load::read_back::lost_writes::{acknowledged_keys, find_lost_writes};
}
