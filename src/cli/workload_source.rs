//! Finds the workload that a name on the command line stands for: a file of the user's, or else an example.

use std::io::{ErrorKind, Read as _};
use std::path::{Path, PathBuf};

use super::exit_code::BadInput;
use crate::input::{self, decode, is_stdin};
use crate::trace;
use crate::workload::examples::{self, BuiltIn};
use crate::workload::limits;

/// Where the text of a workload is.
pub(super) enum WorkloadSource {
    File(PathBuf),
    Example(&'static BuiltIn),
}

impl WorkloadSource {
    /// Looks for the file `name`, then for `name.yaml` and `name.yml`, then for an example. `-` is stdin.
    ///
    /// # Errors
    ///
    /// When there is none of them.
    pub(super) fn find(name: &Path) -> Result<Self, BadInput> {
        if is_stdin(name) {
            return Ok(Self::File(name.to_owned()));
        }
        let with_ending = |ending: &str| {
            let mut path = name.as_os_str().to_owned();
            path.push(ending);
            PathBuf::from(path)
        };
        let mut files = ["", ".yaml", ".yml"].map(with_ending).into_iter();
        // A folder hides no workload, because results are often in a folder with the name of their workload.
        if let Some(file) = files.find(|file| may_exist(file) && !file.is_dir()) {
            return Ok(Self::File(file));
        }
        match examples::named(name) {
            Some(example) => Ok(Self::Example(example)),
            None if name.is_dir() => Ok(Self::File(name.to_owned())),
            None => Err(BadInput(format!(
                "cannot read {}: there is no such file or example; give the path of a readable file, or one of the examples: {}",
                name.display(),
                examples::advice(name)
            ))),
        }
    }
}

/// A broken link or a file in an unreadable folder counts, so that the user gets its error instead of the results of an example.
fn may_exist(file: &Path) -> bool {
    let kind = file.symlink_metadata().err().map(|error| error.kind());
    !matches!(kind, Some(ErrorKind::NotFound | ErrorKind::NotADirectory))
}

/// Whether `source` is a workload, for the subcommands that also take traces and other files.
pub(super) fn is_workload(source: &Path) -> bool {
    let has_ending = |file: &Path| {
        let ending = file.extension().and_then(|ending| ending.to_str());
        let is = |known: &&str| ending.is_some_and(|ending| ending.eq_ignore_ascii_case(known));
        ["yaml", "yml", "properties"].iter().any(is)
    };
    match WorkloadSource::find(source) {
        Ok(WorkloadSource::Example(_)) => true,
        Ok(WorkloadSource::File(file)) if is_stdin(&file) => begins_like_a_workload(&file),
        Ok(WorkloadSource::File(file)) => has_ending(&file),
        Err(_) => has_ending(source),
    }
}

fn begins_like_a_workload(file: &Path) -> bool {
    let mut begin = Vec::new();
    let file = input::open(file).map(|file| file.take(limits::FILE_BYTES as u64));
    let is_read = file
        .and_then(|mut file| file.read_to_end(&mut begin))
        .is_ok();
    let text = decode(&begin).unwrap_or_default();
    is_read && trace::is_workload(text.lines().map(str::as_bytes))
}

/// Returns a line that tells the user that `name` is an example, and not a file that changes could affect.
pub(super) fn example_note(name: &Path) -> Option<String> {
    let WorkloadSource::Example(example) = WorkloadSource::find(name).ok()? else {
        return None;
    };
    let name = example.name();
    Some(format!(
        "built-in example; `cachebench init {name}` writes a copy to edit"
    ))
}
