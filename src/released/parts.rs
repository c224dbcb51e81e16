//! The released items of `cachebench::parts`.

pub use cachebench_runner::parts::released::{Contribution, Invitation};
pub use cachebench_runner::parts::{
    END, LEAVE, LostPart, Meeting, PATIENCE, PartsError, Place, Step, from_environment, from_flag,
};
