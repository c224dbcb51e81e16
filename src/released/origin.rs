//! The released items of `cachebench::origin`.

pub use crate::load::origin::{Answer, Origin, OriginError, Page, Pool};
