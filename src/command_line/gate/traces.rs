//! The gate of two traces of an application.

use std::path::Path;

use crate::command_line::{file_kind, key_patterns, terminal, workload_source};
use cachebench_report::gate::Explained;
use cachebench_support::input::BadInput;
use cachebench_support::shell;
use cachebench_verdicts::gate::traces::compare;
use cachebench_verdicts::gate::traces::leeway::Leeway;
use cachebench_verdicts::gate::traces::limits::Objective;
use cachebench_workload::Problems;

/// Whether `baseline` is meant to be a trace. One that is empty or missing must get an error that says so.
pub(super) fn are_meant(subject: &Path, baseline: &Path) -> bool {
    let has_ending = |wanted: &str| baseline.extension().is_some_and(|ending| ending == wanted);
    let is_recording = baseline.is_dir() || has_ending("json");
    !is_recording
        && (has_ending("trace") || key_patterns::is_log(baseline) || key_patterns::is_log(subject))
}

pub(super) fn verdict(
    subject: &Path,
    baseline: &Path,
    leeway: &Leeway,
    objectives: &[Objective],
    is_quiet: bool,
) -> Result<Explained, BadInput> {
    [subject, baseline].into_iter().try_for_each(require_log)?;
    let [before, now] = key_patterns::read([baseline, subject], is_quiet)?;
    if let Some(gaps) = &before.gaps {
        // What the baseline lacks would count as new, and would hardly be checked.
        let (file, gaps) = (&before.file, gaps.trim_end_matches('.'));
        return Err(BadInput(format!(
            "the baseline {file} is incomplete: {gaps}; record it again"
        )));
    }
    if now.has_unknown_words {
        terminal::warning(
            "the traces are not hashed with the same secret, so a hashed word is shown as xxx, and patterns that differ only in such \
             words of the same length count as one; record both with the same --hash-key-env, or name the words in --keep-words",
        );
    }
    let name = key_patterns::name(subject);
    Ok(Explained::of_traces(
        &name,
        &compare(&before, &now, leeway),
        objectives,
    ))
}

pub(super) fn objectives(texts: &[String]) -> Result<Vec<Objective>, Problems> {
    texts.iter().map(|text| Objective::parse(text)).collect()
}

/// Judges the objectives of a trace as it was recorded.
pub(super) fn without_baseline(
    subject: &Path,
    objectives: &[Objective],
    is_quiet: bool,
) -> Result<Explained, BadInput> {
    let trace = key_patterns::read_one(subject, is_quiet)?;
    Ok(Explained::of_one_trace(
        &key_patterns::name(subject),
        &trace,
        objectives,
    ))
}

fn require_log(file: &Path) -> Result<(), BadInput> {
    let name = file.display().to_string();
    if key_patterns::is_log(file) {
        return Ok(());
    }
    file_kind::check(file)?;
    Err(match file.metadata() {
        Err(error) if !workload_source::is_workload(file) => BadInput(format!(
            "cannot read the trace {name}: {error}; record it with `cachebench record --out {} -- COMMAND`",
            shell::path(file)
        )),
        // MONITOR answers `OK` before the first command.
        Ok(file) if file.is_file() && file.len() <= "OK\r\n".len() as u64 => {
            key_patterns::without_keys(&name)
        }
        _ => BadInput(format!(
            "{name} is neither a trace of `cachebench record` nor a log of MONITOR, so it cannot be compared with one; give two \
             traces, or a workload with the results of `cachebench run` as --baseline"
        )),
    })
}
