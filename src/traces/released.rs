//! Released methods and types that only outside programs use. Rust requires them in the crate of
//! their type; all other released items are in `src/released/`.

use std::io::Read;

use crate::LookExt as _;
use crate::TraceExt as _;
use crate::check_traces::Look;
use crate::trace::{Trace, TraceError};
use cachebench_stored::plan::frozen::{Plan, TraceFormat};

impl Trace {
    pub fn new(
        file: &str,
        bytes: impl Read + Send + 'static,
        format: &TraceFormat,
    ) -> Result<Self, TraceError> {
        Self::of_format(file, bytes, &format.into())
    }
}

impl Look {
    /// Adds the size and checksum of each trace to the plan.
    #[must_use]
    #[expect(clippy::needless_pass_by_value, reason = "the signature is released")]
    pub fn within(self, plan: Plan) -> Plan {
        (&self.add_to((&plan).into())).into()
    }
}
