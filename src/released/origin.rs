//! The released items of `cachebench::origin`.

pub use cachebench_application::origin::{Answer, Origin, OriginError, Page, Pool};
