//! The released items of `cachebench::parts`.

pub use crate::load::parts::released::{Contribution, Invitation};
pub use crate::load::parts::{
    END, LEAVE, LostPart, Meeting, PATIENCE, PartsError, Place, Step, from_environment, from_flag,
};





