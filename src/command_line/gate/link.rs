//! The address under which the reader of a gate's Markdown finds its report.

use std::path::{Path, PathBuf};

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

use super::inputs::resolved;
use crate::command_line::run::provenance::variable;

const IN_PATH: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'/')
    .remove(b'-')
    .remove(b'_')
    .remove(b'.');

/// The link to `page`. In CI it leads to the artifacts of the job, and elsewhere from the folder of the file `from`.
pub(super) fn to(page: &Path, from: Option<&Path>) -> String {
    in_ci(page).unwrap_or_else(|| {
        let folder = from.and_then(Path::parent).unwrap_or(Path::new(""));
        relative(page, folder)
    })
}

fn in_ci(page: &Path) -> Option<String> {
    if let (Some(job), Some(project)) = (variable("CI_JOB_URL"), variable("CI_PROJECT_DIR")) {
        let path = relative(page, Path::new(&project));
        return Some(format!("{job}/artifacts/file/{path}"));
    }
    // GitHub has no address for a file in an artifact.
    let [server, repository, run] =
        ["GITHUB_SERVER_URL", "GITHUB_REPOSITORY", "GITHUB_RUN_ID"].map(variable);
    Some(format!(
        "{}/{}/actions/runs/{}#artifacts",
        server?, repository?, run?
    ))
}

fn relative(page: &Path, folder: &Path) -> String {
    let (page, folder) = (resolved(page), resolved(folder));
    let pairs = page.iter().zip(&folder);
    let common = pairs.take_while(|(one, other)| one == other).count();
    let up = folder.iter().skip(common).map(|_| "..".as_ref());
    let path: PathBuf = up.chain(page.iter().skip(common)).collect();
    utf8_percent_encode(&path.to_string_lossy(), IN_PATH).to_string()
}
