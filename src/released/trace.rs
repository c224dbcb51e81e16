//! The released items of `cachebench::trace`.

use std::io::Read;

#[doc(hidden)]
pub use crate::released::old_paths::in_trace::*;
pub use cachebench_traces::trace::{
    Accept, Access, Action, Key, Kind, Request, Trace, TraceError, decompressed, is_compressed,
    ttl_option,
};

pub fn recognize(
    file: &str,
    bytes: impl Read + Send + 'static,
) -> Result<Option<Format>, TraceError> {
    Ok(cachebench_traces::trace::recognize(file, bytes)?
        // The released enum lacks these formats.
        .filter(|format| !matches!(format, cachebench_model::plan::TraceFormat::Numbered(_)))
        .as_ref()
        .map(Into::into))
}

pub use crate::released::workload::plan::TraceFormat as Format;

pub use crate::released::workload::plan::TraceColumns as Columns;
pub mod timestamps {
    pub use cachebench_traces::trace::timestamps::spread;
}
