//! The gate of two traces of an application.

use std::path::Path;

use crate::command_line::report::key_patterns;
use crate::command_line::source::{file_kind, workload_source};
use crate::command_line::terminal;
use cachebench_report::gate::Explained;
use cachebench_support::input::BadInput;
use cachebench_support::shell;
use cachebench_verdicts::gate::traces::leeway::Leeway;
use cachebench_verdicts::gate::traces::limits::Objective;
use cachebench_verdicts::gate::traces::{Comparison, compare_with_all};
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
    baselines: &[String],
    leeway: &Leeway,
    objectives: &[Objective],
    (is_quiet, shows_names): (bool, bool),
) -> Result<Explained, BadInput> {
    let mut files = Vec::from_iter(baselines.iter().map(std::path::PathBuf::from));
    require_log(subject)?;
    files.iter().try_for_each(|file| require_log(file))?;
    // The candidate is never worse than itself, so all its changes would pass.
    if files.len() > 1
        && files
            .iter()
            .any(|file| super::inputs::is_same(file, subject))
    {
        return Err(BadInput(format!(
            "{} is one of its own baselines; leave that --baseline out",
            subject.display()
        )));
    }
    files.insert(1, subject.to_owned());
    let mut all = key_patterns::read(&files, is_quiet)?;
    let now = all.remove(1);
    if let Some((before, gaps)) = all.iter().find_map(|one| Some((one, one.gaps.as_ref()?))) {
        // What the baseline lacks would count as new, and would hardly be checked.
        let (file, gaps) = (&before.file, gaps.trim_end_matches('.'));
        return Err(BadInput(format!(
            "the baseline {file} is incomplete: {gaps}; record it again"
        )));
    }
    if now.has_unknown_words {
        terminal::warning(
            "the traces are not hashed with the same secret, so hashed words are shown as other letters, and patterns that differ only \
             in such words can count as one; record both with the same --hash-key-env, or name the words in --keep-words",
        );
    }
    let name = key_patterns::name(subject);
    let mut comparison = compare_with_all(&all[0], &all[1..], &now, leeway);
    if shows_names {
        add_names(&mut comparison);
    }
    Ok(Explained::of_traces(&name, &comparison, objectives))
}

fn add_names(comparison: &mut Comparison<'_>) {
    for finding in &mut comparison.findings {
        let pair = comparison
            .pairs
            .iter()
            .find(|pair| pair.name() == finding.subject);
        if let Some((name, _)) = pair.and_then(|pair| {
            pair.now
                .sent
                .hottest
                .as_ref()
                .or(pair.before.sent.hottest.as_ref())
        }) {
            finding.sentence += &format!(
                "; its hottest key is `{}`",
                cachebench_traces::key_pattern::printable_name(name)
            );
        }
    }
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
