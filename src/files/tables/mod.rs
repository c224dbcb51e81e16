//! Writes the tables of a run as comma-separated values (RFC 4180).

pub(crate) mod hlog;
pub mod lost_writes;
pub mod survival;
pub mod timeline;
use crate::own_files::remove_stale;
use crate::write::{WriteError, write_file};
use cachebench_model::plan::SurvivalCsv;
use cachebench_model::recording::records::Recording;
use cachebench_support::mask;
use flate2::Compression;
use flate2::write::GzEncoder;
use std::borrow::Cow;
use std::path::{Path, PathBuf};

const LATENCY_FILE: &str = "latency.hlog";
const TIMELINE_FILE: &str = "timeline.csv";
const LOST_WRITES_FILE: &str = "lost_writes.csv";

/// Returns `text` as a field of a table, in quotes if it contains special characters. Where a spreadsheet would run the
/// text as a formula, a `'` stands before it. Control characters other than tabs and line feeds become escapes.
pub fn field(text: &str) -> Cow<'_, str> {
    if text.contains(|letter| mask::controls(letter) && !matches!(letter, '\t' | '\n')) {
        return Cow::Owned(field(&mask::visible(text)).into_owned());
    }
    let is_formula = matches!(
        text.trim_start().as_bytes(),
        [b'=' | b'+' | b'-' | b'@', ..]
    ) && !text.parse().is_ok_and(f64::is_finite);
    // Spreadsheets in many languages also end a field at a semicolon or a tab.
    let needs_quotes = text
        .bytes()
        .any(|byte| matches!(byte, b',' | b'"' | b'\n' | b'\r' | b';' | b'\t'));
    let mark = if is_formula { "'" } else { "" };
    if needs_quotes {
        Cow::Owned(format!("\"{mark}{}\"", text.replace('"', "\"\"")))
    } else if is_formula {
        Cow::Owned(format!("{mark}{text}"))
    } else {
        Cow::Borrowed(text)
    }
}

/// Writes `latency.hlog`, `timeline.csv`, `survival.csv` and `lost_writes.csv`, if there is data for them. Returns the
/// paths of the written files. The other tables of an earlier run are removed.
/// `progress` gets the share of `survival.csv` that is written, because only this table takes long.
///
/// # Errors
/// When a file cannot be written.
pub fn write_tables(
    recording: &Recording,
    folder: &Path,
    progress: &mut dyn FnMut(f64),
) -> Result<Vec<PathBuf>, WriteError> {
    let repetitions = || recording.repetitions();
    let mut files = Vec::new();
    if recording.any_phase(|phase| phase.latency.count > 0) {
        files.push(write_file(&folder.join(LATENCY_FILE), |out| {
            hlog::write(recording, out)
        })?);
    }
    if repetitions().any(timeline::has_rows) {
        files.push(write_file(&folder.join(TIMELINE_FILE), |out| {
            timeline::write(recording, out)
        })?);
    }
    if repetitions().any(|repetition| repetition.survival.is_some()) {
        files.extend(write_survival(recording, folder, progress)?);
    }
    let read_back = repetitions().filter_map(|repetition| repetition.read_back.as_ref());
    if read_back.map(|record| record.lost).any(|lost| lost > 0) {
        files.push(write_file(&folder.join(LOST_WRITES_FILE), |out| {
            lost_writes::write(recording, out)
        })?);
    }
    let names = [LATENCY_FILE, TIMELINE_FILE, LOST_WRITES_FILE]
        .into_iter()
        .chain(SurvivalCsv::FILES.map(|(_, name)| name));
    for path in names
        .map(|name| folder.join(name))
        .filter(|path| !files.contains(path))
    {
        remove_stale(&path)?;
    }
    Ok(files)
}

/// Writes the survival table in the form that the plan asks for, if any.
fn write_survival(
    recording: &Recording,
    folder: &Path,
    progress: &mut dyn FnMut(f64),
) -> Result<Option<PathBuf>, WriteError> {
    let form = recording.first_plan().survival_csv;
    let written = form.file_name().map(|name| {
        write_file(&folder.join(name), |out| match form {
            SurvivalCsv::Gzip => {
                let mut out = GzEncoder::new(out, Compression::fast());
                survival::write(recording, &mut out, progress)?;
                out.try_finish()
            }
            SurvivalCsv::Zstd => {
                let mut out = zstd::Encoder::new(out, 1)?;
                survival::write(recording, &mut out, progress)?;
                out.do_finish()
            }
            SurvivalCsv::Plain | SurvivalCsv::None => survival::write(recording, out, progress),
        })
    });
    written.transpose()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_text_is_a_formula() {
        assert_eq!(field("=1+0"), "'=1+0");
        assert_eq!(field(" @SUM(A1,A2)"), "\"' @SUM(A1,A2)\"");
        assert_eq!(field("-1+2"), "'-1+2");
        assert_eq!(field("a;=1"), "\"a;=1\"");
        assert_eq!(field("-12"), "-12");
    }

    #[test]
    fn only_what_needs_quotes_gets_them() {
        assert_eq!(field("allkeys-lru"), "allkeys-lru");
        assert_eq!(field("a,b"), "\"a,b\"");
        assert_eq!(field("a\x1b[2J\u{202e}"), r"a\u{1b}[2J\u{202e}");
        assert_eq!(field("say \"x\""), "\"say \"\"x\"\"\"");
    }
}
