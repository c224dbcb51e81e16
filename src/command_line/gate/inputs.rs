//! Keeps the outputs of a gate from replacing its inputs. A candidate that replaced the baseline would pass the next time.

use std::path::{Component, Path, PathBuf};

use cachebench_files::write::{GATE_FILE, RECORDING_FILE};
use cachebench_support::input::BadInput;
use cachebench_support::input::opened::FileId;

/// The files that a gate reads.
pub(super) struct Inputs<'a> {
    /// The workload, or the recording that is checked.
    pub(super) subject: &'a Path,
    pub(super) baselines: Vec<&'a Path>,
}

impl Inputs<'_> {
    /// Refuses a `file`, given with `option`, that is one of the inputs.
    pub(super) fn refuse_file(&self, option: &str, file: &Path) -> Result<(), BadInput> {
        let mut inputs = self
            .baselines
            .iter()
            .map(|path| ("the baseline", *path))
            .chain([("the gate's input", self.subject)]);
        match inputs.find(|(_, input)| is_same(file, input)) {
            None => Ok(()),
            Some((what, input)) => Err(BadInput(format!(
                "{option} {} would replace {what} {}; choose another file",
                file.display(),
                input.display()
            ))),
        }
    }

    /// Refuses a folder for the results in which they would replace the baseline.
    pub(super) fn refuse_folder(&self, folder: &Path) -> Result<(), BadInput> {
        let Some(baseline) = self.baselines.first() else {
            return Ok(());
        };
        let mut files = [RECORDING_FILE, GATE_FILE].into_iter();
        match files.any(|name| is_same(&folder.join(name), baseline)) {
            false => Ok(()),
            true => Err(BadInput(format!(
                "--out {} would replace the baseline {}, so that a failed change would pass the next time; choose another folder, or \
                 record a new baseline with `cachebench run`",
                folder.display(),
                baseline.display()
            ))),
        }
    }
}

/// Whether writing `output` would reach `input`, which is a file or the folder of a recording.
pub(super) fn is_same(output: &Path, input: &Path) -> bool {
    let input = FileId::at(input).or_else(|| FileId::at(&input.join(RECORDING_FILE)));
    input.is_some() && input == FileId::at(&resolved(output))
}

/// The place that `path` names once its missing folders are created: `new/../old` is `old`.
pub(super) fn resolved(path: &Path) -> PathBuf {
    let mut place = std::env::current_dir().unwrap_or_default();
    for part in path.components() {
        match part {
            Component::ParentDir => _ = place.pop(),
            other => place.push(other),
        }
        place = place.canonicalize().unwrap_or(place);
    }
    place
}
