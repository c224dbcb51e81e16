//! Tells from its content what a given file is.

use std::io::BufRead;
use std::path::Path;

use cachebench_planning::files;
use cachebench_support::input::{self, BadInput};
use cachebench_traces::trace::{decompressed, no_traffic};

/// Returns the first bytes of the content, and all of it.
fn open(path: &Path) -> Option<(Vec<u8>, Box<dyn BufRead + Send>)> {
    // Opening a pipe would take its first bytes.
    let file = (path.is_file() || input::is_stdin(path)).then(|| input::open(path))?;
    decompressed(file.ok()?).ok()
}

/// Whether the file is a sample, an RDB file or an output of INFO.
pub(crate) fn describes_server(path: &Path) -> bool {
    open(path).is_some_and(|(begin, file)| files::describes_server(&begin, file))
}

/// Returns an error that says what to bring instead, if the file is a list of keys or a packet capture.
pub(crate) fn check(path: &Path) -> Result<(), BadInput> {
    match open(path).and_then(|(begin, _)| no_traffic::no_traffic(&begin)) {
        Some(what) => Err(BadInput(format!("{}: {what}", path.display()))),
        None => Ok(()),
    }
}
