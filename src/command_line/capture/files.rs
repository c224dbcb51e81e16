//! Saves what was captured. The busiest hour cannot be captured again that day, so a file that fails is saved elsewhere.

use std::fs::{self, File, Permissions};
use std::io::{self, BufWriter, ErrorKind, Read as _, Seek as _, Write};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use crate::command_line::run::runs::fallback_folder;
use crate::command_line::terminal;
use cachebench_capture::CaptureError;
use cachebench_capture::monitor::Recorded;
use cachebench_files::own_files::command::note_unwritten;
use cachebench_files::write::{Saved, WriteError, standard_stream, write_file};
use cachebench_planning::stale_logs::is_named_after;
use cachebench_sizing::sample::capture::{Capture, CapturedLog, LogCost};
use cachebench_sizing::sample::key_sample;
use cachebench_traces::trace::LogStart;

/// A sampled key takes about half of this in the file.
const SAMPLED_KEY_BYTES: u64 = 200;

/// Finds a wrong `path` before the capture begins. Until the result is dropped, it holds disk space for a sample of so many `keys`,
/// which a log could otherwise take.
pub(super) fn reserve(path: &Path, keys: u64) -> Result<Option<File>, WriteError> {
    if is_stream(path) {
        return Ok(None);
    }
    let folder = folder_of(path);
    let file = fs::create_dir_all(folder).and_then(|()| tempfile::tempfile_in(folder));
    let mut file = file.map_err(|source| WriteError {
        path: path.to_owned(),
        source,
    })?;
    // Less may be enough, and there is still the temporary folder.
    let _ = io::copy(&mut io::repeat(0).take(keys * SAMPLED_KEY_BYTES), &mut file);
    Ok(Some(file))
}

pub(super) fn is_stream(path: &Path) -> bool {
    path.metadata()
        .is_ok_and(|found| !found.is_file() && !found.is_dir())
        || standard_stream(path).is_some()
}

/// Saves a watch that goes on. A stream can be written only once.
pub(super) fn save_progress(path: &Path, capture: &Capture) {
    if !is_stream(path)
        && let Err(error) = write_private(path, |file| key_sample::write(capture, file))
    {
        terminal::warning(&format!(
            "{error}. The watch goes on, and is saved again later."
        ));
    }
}

/// Whether there is a file at `path` that a capture would replace.
pub(super) fn has_content(path: &Path) -> bool {
    path.metadata()
        .is_ok_and(|file| file.is_file() && file.len() > 0)
}

pub(super) fn folder_of(path: &Path) -> &Path {
    path.parent()
        .filter(|folder| *folder != Path::new(""))
        .unwrap_or(Path::new("."))
}

/// Writes the sample to `path`, or else to the temporary folder, or else to stdout.
pub(super) fn save_sample(path: &Path, capture: &Capture) -> anyhow::Result<Saved> {
    warn_of_other_logs(path, capture);
    let content = |file: &mut File| key_sample::write(capture, file);
    or_elsewhere(write_private(path, content), content).or_else(|error| {
        terminal::warning(
            "The sample cannot be saved anywhere, so it is printed. Copy it into a file.",
        );
        let mut json = Vec::new();
        key_sample::write(capture, &mut json)?;
        terminal::bytes(&[&json[..], b"\n"].concat())?;
        Err(error.into())
    })
}

/// Returns what a sample stores to know its `log` again.
pub(super) fn identify_log(log: &Saved) -> Option<CapturedLog> {
    // Opening a pipe would wait for a writer.
    let file = log.path.is_file().then(|| File::open(&log.path))?.ok()?;
    Some(CapturedLog {
        file: log.path.file_name()?.to_string_lossy().into_owned(),
        started_us: LogStart::read(file)?.started_us,
    })
}

/// Names the logs that `keys*.monitor` matches, but that are not those of `capture`.
fn warn_of_other_logs(sample: &Path, capture: &Capture) {
    for entry in folder_of(sample).read_dir().into_iter().flatten().flatten() {
        let path = sample.with_file_name(entry.file_name());
        if is_named_after(sample, &path)
            && path.extension() == Some("monitor".as_ref())
            && capture
                .logs
                .iter()
                .flatten()
                .all(|log| !path.ends_with(&log.file))
        {
            terminal::warning(&format!(
                "{} was there before, and is not part of this capture.",
                path.display()
            ));
        }
    }
}

/// Lets `record` write a log. An existing file is replaced only if that succeeds.
pub(super) fn save_log(
    path: &Path,
    record: impl FnOnce(&mut dyn Write) -> Result<(Recorded, LogCost), CaptureError>,
) -> anyhow::Result<(Saved, Recorded, LogCost)> {
    let mut outcome = None;
    let written = write_private(path, |file| {
        let (_, result) = outcome.insert((file.try_clone()?, record(file)));
        let (recorded, _) = result.as_ref().map_err(|_| ErrorKind::Other)?;
        // Redirected output may have other text before the log.
        match file.metadata()?.is_file() && standard_stream(path).is_none() {
            true => file.set_len(recorded.bytes),
            false => Ok(()),
        }
    });
    let Some((mut kept, result)) = outcome else {
        written?;
        return Err(CaptureError::Nothing.into());
    };
    let has_failed_write = match &result {
        Ok((recorded, _)) => recorded.has_failed_write,
        Err(error) => matches!(error, CaptureError::File(_)),
    };
    if has_failed_write {
        note_unwritten(path);
    }
    let (recorded, cost) = result?;
    let saved = or_elsewhere(written, |file| {
        kept.rewind()?;
        io::copy(&mut kept.take(recorded.bytes), file).map(drop)
    })?;
    Ok((saved, recorded, cost))
}

fn or_elsewhere(
    written: Result<PathBuf, WriteError>,
    content: impl FnOnce(&mut File) -> io::Result<()>,
) -> Result<Saved, WriteError> {
    let error = match written {
        Ok(path) => {
            return Ok(Saved {
                path,
                instead: None,
            });
        }
        Err(error) => error,
    };
    let folder = fallback_folder(&format!("capture-{}", std::process::id()));
    let name = error.path.file_name().unwrap_or("keys.json".as_ref());
    match write_private(&folder.join(name), content) {
        Ok(path) => {
            terminal::warning(&format!(
                "{} cannot be written, so it was saved as {}.",
                error.path.display(),
                path.display()
            ));
            Ok(Saved {
                path,
                instead: Some(error),
            })
        }
        Err(_) => Err(error),
    }
}

/// Only the user can read the file, because it describes a production server. The permissions of a device stay as they are.
pub(super) fn write_private(
    path: &Path,
    content: impl FnOnce(&mut File) -> io::Result<()>,
) -> Result<PathBuf, WriteError> {
    write_file(path, |file: &mut BufWriter<File>| {
        if file.get_ref().metadata()?.is_file() {
            file.get_ref()
                .set_permissions(Permissions::from_mode(0o600))?;
        }
        content(file.get_mut())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_whole_lines_of_a_log_outlive_its_folder() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("keys.monitor");
        let (saved, ..) = save_log(&path, |file| {
            file.write_all(b"whole\nhal").unwrap();
            folder.close().unwrap();
            let recorded = Recorded {
                commands: 1,
                bytes: 6,
                ..Recorded::default()
            };
            Ok((recorded, LogCost::default()))
        })
        .unwrap();
        assert_eq!(saved.instead.unwrap().path, path);
        assert_eq!(fs::read(&saved.path).unwrap(), b"whole\n");
        fs::remove_dir_all(folder_of(&saved.path)).unwrap();
    }
}
