//! Finds the workload that a name on the command line stands for: a file of the user's, or else an example.

use std::io::{ErrorKind, Read as _};
use std::path::{Path, PathBuf};

use cachebench_model::limits;
use cachebench_support::input::BadInput;
use cachebench_support::input::{self, decode_start, is_stdin};
use cachebench_traces::trace;
use cachebench_workload::examples::{self, BuiltIn};

/// Where the text of a workload is.
pub(crate) enum WorkloadSource {
    File(PathBuf),
    Example(&'static BuiltIn),
}

impl WorkloadSource {
    /// Looks for the file `name`, then for `name.yaml` and `name.yml`, then for an example. `-` is stdin.
    ///
    /// # Errors
    ///
    /// When there is none of them.
    pub(crate) fn find(name: &Path) -> Result<Self, BadInput> {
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
            None if is_server(&name.to_string_lossy()) => Err(BadInput(
                "a workload is expected here, not a server; write a workload or an example before `--target URL`, as in `zipf_read.yaml \
                 --target URL`. Without a workload, use `cachebench bench URL`, which also takes --objective"
                    .to_owned(),
            )),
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
pub(crate) fn is_workload(source: &Path) -> bool {
    let endings = ["yaml", "yml", "properties"];
    match WorkloadSource::find(source) {
        Ok(WorkloadSource::Example(_)) => true,
        Ok(WorkloadSource::File(file)) if is_stdin(&file) => begins_like_a_workload(&file),
        Ok(WorkloadSource::File(file)) if has_ending(&file, &["json"]) => is_json_workload(&file),
        Ok(WorkloadSource::File(file)) => has_ending(&file, &endings),
        Err(_) => has_ending(source, &endings),
    }
}

pub(crate) fn has_ending(file: &Path, endings: &[&str]) -> bool {
    let ending = file.extension().unwrap_or_default();
    endings
        .iter()
        .any(|known| ending.eq_ignore_ascii_case(known))
}

pub(super) fn begins_like_a_workload(file: &Path) -> bool {
    trace::is_workload(begin_of(file).lines().map(str::as_bytes)) || is_json_workload(file)
}

fn is_json_workload(file: &Path) -> bool {
    let json = serde_json::from_str::<serde_json::Value>(&begin_of(file));
    json.is_ok_and(|json| json.get("phases").is_some())
}

/// Returns as much of the text in `file` as a workload can have, or nothing if it cannot be read.
fn begin_of(file: &Path) -> String {
    let mut begin = Vec::new();
    let file = input::open(file).map(|file| file.take(limits::FILE_BYTES as u64));
    match file.and_then(|mut file| file.read_to_end(&mut begin)) {
        Ok(_) if trace::is_compressed(&mut std::io::Cursor::new(&begin)).unwrap_or(false) => {
            String::new()
        }
        Ok(_) => decode_start(&begin).unwrap_or_default().into_owned(),
        Err(_) => String::new(),
    }
}

/// Returns a line that tells the user that `name` is an example, and not a file that changes could affect.
pub(crate) fn example_note(name: &Path) -> Option<String> {
    let WorkloadSource::Example(example) = WorkloadSource::find(name).ok()? else {
        return None;
    };
    let name = example.name();
    Some(format!(
        "built-in example; `cachebench init {name}` writes a copy to edit"
    ))
}

/// Whether an argument that names a server or a file names a server.
pub(crate) fn is_server(source: &str) -> bool {
    source.contains("://")
        || cachebench_support::url::is_bare(source) && !Path::new(source).exists()
}
