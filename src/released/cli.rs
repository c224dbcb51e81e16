//! The released items of `cachebench::cli`.

pub use crate::command_line::{Exit, main};
