//! The released items of `cachebench::parts`.

pub use crate::load::parts::{
    Contribution, END, Invitation, LEAVE, LostPart, Meeting, PATIENCE, PartsError, Place, Step,
    from_environment, from_flag,
};
