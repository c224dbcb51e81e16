//! Tells from its first bytes what a given file is.

use std::path::Path;

use crate::prediction::planning::files;
use crate::requests::trace::{decompressed, no_traffic};
use crate::support::input::{self, BadInput};

fn begin(path: &Path) -> Option<Vec<u8>> {
    // Opening a pipe would take its first bytes.
    let file = (path.is_file() || input::is_stdin(path)).then(|| input::open(path))?;
    Some(decompressed(file.ok()?).ok()?.0)
}

/// Whether the file is a sample, an RDB file or an output of INFO.
pub(super) fn describes_server(path: &Path) -> bool {
    begin(path).is_some_and(|begin| files::describes_server(&begin))
}

/// Returns an error that says what to bring instead, if the file is a list of keys or a packet capture.
pub(super) fn check(path: &Path) -> Result<(), BadInput> {
    match begin(path).and_then(|begin| no_traffic::no_traffic(&begin)) {
        Some(what) => Err(BadInput(format!("{}: {what}", path.display()))),
        None => Ok(()),
    }
}
