//! Writes the result files of a run. Each file is either complete or missing, even if the process is killed.

use std::fs::{self, File, TryLockError};
use std::io::{self, BufReader, BufWriter, Write};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use serde::Deserialize;

use crate::own_files;
use cachebench_model::recording::provenance::Provenance;
use cachebench_model::recording::records::{Outcome, Recording};
use cachebench_model::recording::{latency, packed_columns};
use cachebench_stored::recording::WithProvenance;
use cachebench_support::input::opened::FileId;

pub use cachebench_stored::read::RECORDING_FILE;

/// An error while writing a file or creating a folder.
#[derive(Debug, thiserror::Error)]
#[error("cannot write {path}: {source}{}", cure(source))]
pub struct WriteError {
    /// The path of the file or folder.
    pub path: PathBuf,
    /// The error of the operating system.
    pub source: io::Error,
}

/// Returns the advice at the end of the message. It is empty for a corrupt recording, because that error contains its own
/// advice and another folder would not help.
fn cure(error: &io::Error) -> &'static str {
    let is_corrupt = error.get_ref().is_some_and(|cause| {
        cause.is::<latency::Damaged>() || cause.is::<packed_columns::Damaged>()
    });
    if is_corrupt {
        return "";
    }
    match error.kind() {
        io::ErrorKind::InvalidData => "",
        io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => {
            "; free some disk space, or choose another folder with --out"
        }
        io::ErrorKind::FileTooLarge => "; raise the limit on file sizes (ulimit -f)",
        io::ErrorKind::PermissionDenied | io::ErrorKind::ReadOnlyFilesystem => {
            "; choose a writable folder with --out"
        }
        _ => "; choose another folder with --out",
    }
}

/// The name of the file with the complete result of a gate. It is next to the recording.
pub const GATE_FILE: &str = "gate.json";

/// The subfolder for the results of an incomplete run, if the folder already contains those of a complete one.
pub const INCOMPLETE_FOLDER: &str = "incomplete";

/// Returns the folder for the results of a run. The results of an incomplete run go to a subfolder if `folder` contains
/// those of a complete run, because they may be a baseline that cannot be measured again.
#[must_use]
pub fn folder_for(outcome: &Outcome, folder: &Path) -> PathBuf {
    let may_hold_complete = || {
        let mut files = [RECORDING_FILE, GATE_FILE].into_iter();
        files.any(|file| may_be_complete(&folder.join(file)))
    };
    if *outcome != Outcome::Complete && may_hold_complete() {
        folder.join(INCOMPLETE_FOLDER)
    } else {
        folder.to_owned()
    }
}

/// The field of a recording or gate result that says whether its run was complete.
#[derive(Deserialize)]
struct Ending {
    outcome: Outcome,
}

/// Whether a result file may be from a complete run: the file exists and does not say that its run was incomplete.
fn may_be_complete(file: &Path) -> bool {
    match fs::metadata(file) {
        Err(error) => error.kind() != io::ErrorKind::NotFound,
        Ok(found) if !found.is_file() => true,
        Ok(_) => {
            let ending = File::open(file)
                .map(BufReader::new)
                .map_err(serde_json::Error::io);
            let ending = ending.and_then(serde_json::from_reader::<_, Ending>);
            ending.map_or(true, |ending| ending.outcome == Outcome::Complete)
        }
    }
}

/// Where a recording was saved.
#[derive(Debug)]
pub struct Saved {
    /// The path of the `recording.json`.
    pub path: PathBuf,
    /// The error that prevented saving in the requested folder, if the recording is in the fallback folder.
    pub instead: Option<WriteError>,
}

/// Writes `recording` into `folder`, which is created if necessary. If that fails, writes it into `fallback`.
///
/// # Errors
/// When writing fails in both folders. The returned error is the one for `folder`.
pub fn save(recording: &Recording, folder: &Path, fallback: &Path) -> Result<Saved, WriteError> {
    save_with_provenance(recording, &Provenance::default(), folder, fallback)
}

/// Like [`save`], and also writes where the recording comes from.
pub fn save_with_provenance(
    recording: &Recording,
    provenance: &Provenance,
    folder: &Path,
    fallback: &Path,
) -> Result<Saved, WriteError> {
    let (path, instead) = match write_json(recording, provenance, folder) {
        Ok(path) => (path, None),
        Err(error) => match write_json(recording, provenance, fallback) {
            Ok(path) => (path, Some(error)),
            Err(_) => return Err(error),
        },
    };
    Ok(Saved { path, instead })
}

/// Writes `recording.json` into `folder`, which is created if necessary. Returns the path of the file.
///
/// # Errors
/// When the folder cannot be created or the file cannot be written.
pub fn write_recording(recording: &Recording, folder: &Path) -> Result<PathBuf, WriteError> {
    write_json(recording, &Provenance::default(), folder)
}

fn write_json(
    recording: &Recording,
    provenance: &Provenance,
    folder: &Path,
) -> Result<PathBuf, WriteError> {
    write_file(&folder.join(RECORDING_FILE), |out| {
        serde_json::to_writer(
            &mut *out,
            &WithProvenance {
                recording,
                provenance,
            },
        )?;
        out.write_all(b"\n")
    })
}

/// Writes a file atomically: first to a temporary file in the same folder, which is synced and then renamed.
/// A file at `path` that is not ours to replace gets another name; see [`own_files`].
///
/// # Errors
/// When the file cannot be written, synced or renamed. The temporary file is removed, and an existing file stays
/// unchanged.
pub fn write_file(
    path: &Path,
    content: impl FnOnce(&mut BufWriter<File>) -> io::Result<()>,
) -> Result<PathBuf, WriteError> {
    write_atomically(path, content, own_files::put_in_place)
}

/// Returns the paths of written files as the JSON output lists them.
pub fn path_texts<'a>(files: impl IntoIterator<Item = &'a PathBuf>) -> Vec<String> {
    Vec::from_iter(files.into_iter().map(|file| file.display().to_string()))
}

/// Gives a complete temporary file its final path.
type Rename = fn(&Path, &Path) -> io::Result<()>;

/// Like [`write_file`], but `rename` decides what happens to an existing file.
fn write_atomically(
    path: &Path,
    content: impl FnOnce(&mut BufWriter<File>) -> io::Result<()>,
    rename: Rename,
) -> Result<PathBuf, WriteError> {
    let temporary = temporary_name(path);
    let written = write_and_rename(path, &temporary, content, rename);
    written.map(|()| path.to_owned()).map_err(|source| {
        // If removing the temporary file fails too, only the first error is reported.
        let _ = fs::remove_file(&temporary);
        // Any other error is that of `content`, which may have found nothing to write.
        if source.raw_os_error().is_some() {
            own_files::command::note_unwritten(path);
        }
        WriteError {
            path: path.to_owned(),
            source,
        }
    })
}

fn write_and_rename(
    path: &Path,
    temporary: &Path,
    content: impl FnOnce(&mut BufWriter<File>) -> io::Result<()>,
    rename: Rename,
) -> io::Result<()> {
    if let Some(stream) = open_stream(path)? {
        let mut out = BufWriter::with_capacity(1 << 16, stream);
        content(&mut out)?;
        return out.flush();
    }
    if let Some(folder) = path.parent() {
        fs::create_dir_all(folder)?;
        remove_abandoned(folder, |name| path.ends_with(name));
    }
    let mut out = BufWriter::with_capacity(1 << 16, create_locked(temporary)?);
    content(&mut out)?;
    let file = out.into_inner().map_err(io::IntoInnerError::into_error)?;
    file.sync_all()?;
    // The temporary file stays locked until it is renamed, so that no other process removes it as abandoned.
    rename(temporary, path)
}

/// A device or a pipe, as in `--junit /dev/stdout`, cannot be replaced, so it is written directly.
fn open_stream(path: &Path) -> io::Result<Option<File>> {
    if fs::metadata(path).is_ok_and(|found| !found.is_file() && !found.is_dir()) {
        return File::options().write(true).open(path).map(Some);
    }
    Ok(standard_stream(path))
}

/// Returns stdout or stderr if it is redirected to a file, and `path` is a link to that file, as
/// `/dev/stdout` is.
pub fn standard_stream(path: &Path) -> Option<File> {
    let target = FileId::at(path).filter(|_| path.is_symlink())?;
    let streams = [
        rustix::stdio::stdout().try_clone_to_owned(),
        rustix::stdio::stderr().try_clone_to_owned(),
    ];
    streams
        .into_iter()
        .flatten()
        .map(File::from)
        .find(|stream| FileId::of(stream) == Some(target))
}

/// The ending of the names of temporary files.
const TEMPORARY_ENDING: &str = ".part";

/// Returns a name for a temporary file in the folder of `path`, because a file can only be renamed within a file
/// system. The name contains the process id, so that two runs do not use the same file.
fn temporary_name(path: &Path) -> PathBuf {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    path.with_file_name(format!(".{name}.{}{TEMPORARY_ENDING}", std::process::id()))
}

/// Returns the name that a temporary file gets when it is complete. `None` if `temporary` is not the name of such a
/// file.
fn final_name(temporary: &str) -> Option<&str> {
    let (name, process) = temporary
        .strip_prefix('.')?
        .strip_suffix(TEMPORARY_ENDING)?
        .rsplit_once('.')?;
    let is_number = !process.is_empty() && process.bytes().all(|byte| byte.is_ascii_digit());
    (is_number && !name.is_empty()).then_some(name)
}

/// Creates a temporary file with a lock, so that [`remove_abandoned`] does not remove the file while it is open.
fn create_locked(path: &Path) -> io::Result<File> {
    loop {
        // Reading lets the writer copy the content elsewhere if the file cannot get its name.
        let file = File::options()
            .read(true)
            .write(true)
            .create(true)
            .truncate(true)
            .open(path)?;
        // If the file system has no locks, `remove_abandoned` never removes a file, so the error is ignored.
        let _ = file.lock();
        // Another process may have removed the file before it was locked.
        if file.metadata()?.nlink() > 0 {
            return Ok(file);
        }
    }
}

/// Removes temporary files that killed processes have left in `folder`, if `is_wanted` returns true for their final
/// names.
///
/// A temporary file without a lock is abandoned. The process id in its name cannot show that, because ids are reused
/// and unknown across machines and containers that share a folder.
pub fn remove_abandoned(folder: &Path, is_wanted: impl Fn(&str) -> bool) {
    // Abandoned files do no harm, so errors are ignored.
    let Ok(entries) = fs::read_dir(folder) else {
        return;
    };
    for entry in entries.flatten() {
        let name = entry.file_name();
        let is_ours = name.to_str().and_then(final_name).is_some_and(&is_wanted);
        if is_ours && entry.file_type().is_ok_and(|kind| kind.is_file()) {
            remove_unlocked(&entry.path());
        }
    }
}

fn remove_unlocked(path: &Path) {
    if let Ok(file) = File::open(path)
        && !matches!(
            file.try_lock(),
            Err(TryLockError::WouldBlock | TryLockError::Error(_))
        )
    {
        let _ = fs::remove_file(path);
    }
}
