//! Decides which files a command may replace or remove: those that cachebench wrote, that nobody
//! has edited, and that the command has not read. Any other file is kept under a new name.

pub mod command;
mod list;
mod signature;
#[cfg(test)]
mod tests;

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use super::write::{WriteError, standard_stream};
use list::{Checksum, FileList};
pub use signature::Signature;

/// The subfolder of a report for its plots.
pub const PLOTS_FOLDER: &str = "plots";

/// Why a file must not be lost. Each text continues a sentence that begins with its path.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
enum KeepReason {
    #[error("is an input of this command")]
    Input,
    #[error("is a symbolic link")]
    Link,
    #[error("is not known as a file of cachebench")]
    Foreign,
    #[error("has changed since cachebench wrote it")]
    Edited,
    #[error("contains results that may have been edited")]
    UnlistedResults,
    #[error("contains another kind of results")]
    OtherResults,
}

/// Returns why the file at `path` must not be replaced by one with the signature `new`.
fn keep_reason(path: &Path, new: Option<&Signature>, list: &FileList) -> Option<KeepReason> {
    let found = path.symlink_metadata().ok()?;
    if found.is_symlink() {
        return Some(KeepReason::Link);
    }
    // An empty file, as from mktemp, only reserves a name.
    if !found.is_file() || found.len() == 0 {
        return None;
    }
    if command::is_input(path) {
        return Some(KeepReason::Input);
    }
    match (Signature::of(path), list.is_unchanged(path)) {
        (Some(old @ (Signature::Json(_) | Signature::Trace)), _) if new != Some(&old) => {
            Some(KeepReason::OtherResults)
        }
        // A trace is replaced only if the user asks for that.
        (Some(Signature::Trace), _) => None,
        (Some(Signature::Json(_)), None) => Some(KeepReason::UnlistedResults),
        (_, Some(false)) => Some(KeepReason::Edited),
        (None, None) => Some(KeepReason::Foreign),
        _ => None,
    }
}

/// Whether there is a file of a report at `path` that may be replaced or removed.
pub fn is_ours(path: &Path) -> bool {
    Signature::of(path).is_some() && keep_reason(path, None, &FileList::open(path)).is_none()
}

/// Renames the complete file `temporary` to `path`, after setting aside what must be kept there.
pub(crate) fn put_in_place(temporary: &Path, path: &Path) -> io::Result<()> {
    let signature = Signature::of(temporary);
    let mut list = match signature {
        Some(Signature::Trace | Signature::Other) => FileList::open(path),
        Some(Signature::Json(_)) | None => FileList::open_or_create(path),
    };
    if let Some(reason) = keep_reason(path, signature.as_ref(), &list)
        && (reason == KeepReason::Link || !Checksum::proves_equal(temporary, path))
    {
        set_aside(path, &reason.to_string())?;
    }
    fs::rename(temporary, path)?;
    command::note_written(path);
    list.add(path);
    list.save();
    Ok(())
}

/// Renames `path`, and tells the user. `reason` continues a sentence that begins with the path.
pub fn set_aside(path: &Path, reason: &str) -> io::Result<()> {
    let kept = keep_beside(path, &|kept| fs::rename(path, kept))?;
    command::warn(&format!(
        "{} {reason}, so it was renamed to {}",
        path.display(),
        kept.display()
    ));
    Ok(())
}

/// Copies what must be kept of `path`, before a file with the signature `new` is written in place.
/// Links to the file, its permissions and a mount on it stay.
pub fn before_overwriting(path: &Path, new: Option<&Signature>) -> io::Result<()> {
    let reason =
        regular_target(path).and_then(|file| keep_reason(&file, new, &FileList::open(&file)));
    let Some(reason) = reason else {
        return Ok(());
    };
    let copy = |kept: &Path| fs::copy(path, kept).map(drop);
    // The file may be writable although its folder is not.
    let kept = keep_beside(path, &copy).or_else(|_| {
        let folder = tempfile::TempDir::with_prefix("cachebench-kept-")?.keep();
        keep_beside(&folder.join(path.file_name().unwrap_or_default()), &copy)
    })?;
    command::warn(&format!(
        "{} {reason}, so its content was kept as {}",
        path.display(),
        kept.display()
    ));
    Ok(())
}

/// Remembers that cachebench has written `path` in place, in a format that does not show it.
pub fn after_overwriting(path: &Path) {
    if let Some(file) = regular_target(path) {
        let mut list = FileList::open_or_create(&file);
        list.add(&file);
        list.save();
    }
}

/// The file that opening `path` reaches, unless that is a device, a pipe or redirected output.
fn regular_target(path: &Path) -> Option<PathBuf> {
    let target = path.canonicalize().ok()?;
    (target.is_file() && standard_stream(path).is_none()).then_some(target)
}

/// Reserves a free name such as `report.old-1.html`, and lets `fill` put the file there.
fn keep_beside(path: &Path, fill: &dyn Fn(&Path) -> io::Result<()>) -> io::Result<PathBuf> {
    let mut number = 0_u64;
    loop {
        number += 1;
        let kept = path.with_extension(match path.extension() {
            None => format!("old-{number}"),
            // `keys*.monitor` must not match the kept log.
            Some(extension) if extension == "monitor" => format!("monitor.old-{number}"),
            Some(extension) => format!("old-{number}.{}", extension.display()),
        });
        match File::create_new(&kept) {
            Err(error) if error.kind() == ErrorKind::AlreadyExists => continue,
            reserved => drop(reserved?),
        }
        fill(&kept).inspect_err(|_| drop(fs::remove_file(&kept)))?;
        return Ok(kept);
    }
}

/// Notes that the report with the HTML file `page` consists of `files`. Removes the files that only
/// an earlier report of that name had, because they would pass for current results.
///
/// Earlier releases kept no list. For their plots, `is_plot_name` says whether this kind of report
/// can have one with a name such as `errors`.
pub fn finish_report(
    page: &Path,
    files: &[PathBuf],
    is_plot_name: &dyn Fn(&str) -> bool,
) -> Result<(), WriteError> {
    let page_name = list::name_of(page);
    let mut list = FileList::open_or_create(page);
    files.iter().for_each(|file| list.assign(file, &page_name));
    list.save();
    let mut stale = list.files_in_folder();
    stale.retain(|path| {
        let name = list::name_of(path);
        let is_of_page = match list.page_of(path) {
            Some(listed) => listed == page_name,
            None => {
                Path::new(&name).starts_with(PLOTS_FOLDER)
                    && is_plot_name(&path.file_stem().unwrap_or_default().to_string_lossy())
            }
        };
        is_of_page && files.iter().all(|file| list::name_of(file) != name)
    });
    remove_listed(&stale, &list)
}

/// Removes `path` if it is the unchanged file of an earlier report.
pub fn remove_stale(path: &Path) -> Result<(), WriteError> {
    remove_listed(&[path.to_owned()], &FileList::open(path))
}

fn remove_listed(paths: &[PathBuf], list: &FileList) -> Result<(), WriteError> {
    for path in paths.iter().filter(|path| Signature::of(path).is_some()) {
        match keep_reason(path, None, list) {
            Some(reason) => command::warn(&format!(
                "{} is not part of this report; it stays because it {reason}",
                path.display()
            )),
            None => {
                fs::remove_file(path).map_err(|source| WriteError {
                    path: path.clone(),
                    source,
                })?;
                command::note_removed(path);
            }
        }
    }
    Ok(())
}
