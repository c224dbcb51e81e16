//! The released items of `cachebench::trace`.

pub use crate::model::plan::{TraceColumns as Columns, TraceFormat as Format};
#[doc(hidden)]
pub use crate::released::old_paths::in_trace::*;
pub use crate::requests::trace::{
    Accept, Access, Action, Key, Kind, Request, Trace, TraceError, decompressed, is_compressed,
    recognize, ttl_option,
};

pub mod timestamps {
    pub use crate::requests::trace::timestamps::spread;
}
