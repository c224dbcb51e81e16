//! The file of the directive `pidfile`, from which scripts learn the ID of the server's process.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::{fs, process};

use crate::config::Config;
use crate::log::{Level, Log};

/// A file with the ID of this process. Dropping this value deletes the file.
pub(super) struct PidFile(PathBuf);

impl PidFile {
    /// Writes the file, if `pidfile` names one. As in Redis, the server also starts if that fails.
    pub(super) fn create(config: &Config, log: &Log) -> Option<Self> {
        let path_in = |directive| Path::new(OsStr::from_bytes(config.text(directive)));
        if config.text("pidfile").is_empty() {
            return None;
        }
        let path = path_in("dir").join(path_in("pidfile"));
        if let Err(error) = fs::write(&path, contents()) {
            let message = format!(
                "Failed to write PID file {}: {error}; set pidfile to a path in a writable folder",
                path.display()
            );
            log.write(Level::Warning, &message);
            return None;
        }
        Some(Self(path))
    }
}

impl Drop for PidFile {
    fn drop(&mut self) {
        // A server that has taken over the port meanwhile may have written its own ID.
        if self.0.is_file() && fs::read_to_string(&self.0).is_ok_and(|text| text == contents()) {
            // A file that stays behind is overwritten at the next start.
            let _ = fs::remove_file(&self.0);
        }
    }
}

fn contents() -> String {
    format!("{}\n", process::id())
}
