//! Goes through several workloads for `run` and `gate`, and writes their common result.

use std::path::{Path, PathBuf};
use std::time::Instant;

use crate::command_line::one_line::memtier::redis_test::Skipped;
use crate::command_line::source::test_files::{Chosen, TestFile};
use crate::command_line::terminal;
use crate::command_line::terminal::long_step::LongStep;
use cachebench_files::write::RECORDING_FILE;
use cachebench_model::stats::format;
use cachebench_report::gate::many::{Ending, RESULTS_FILE, TestResult, TestResults};
use cachebench_runner::StopFlag;
use cachebench_support::input::read_text;
use cachebench_support::mask;

/// Maximum size of the results of several workloads.
const RESULTS_BYTES: usize = 64 << 20;

/// The error is a message for the user.
pub(crate) fn read(file: &Path) -> Result<TestResults, String> {
    let text = read_text(file, RESULTS_BYTES, "the results of several workloads");
    TestResults::read(&text.map_err(|error| error.to_string())?)
}

/// Whether `folder` has the results of several workloads, and no single run has been written over them.
pub(crate) fn are_in(folder: &Path) -> bool {
    folder.join(RESULTS_FILE).exists() && !folder.join(RECORDING_FILE).exists()
}

/// Notes in `results` which tests exist. If `folder` has no list of tests yet, writes one in which none has run, so that the results of a
/// process that is killed do not look like a complete baseline.
pub(crate) fn begin(results: &mut TestResults, subcommand: &str, chosen: &Chosen, folder: &Path) {
    results.describe_shard(subcommand, chosen.of_all_shards.clone());
    results.existing_tests = chosen
        .existing
        .iter()
        .map(|file| file.name.clone())
        .collect();
    if !folder.join(RESULTS_FILE).exists() {
        let not_run = |file: &TestFile| {
            TestResult::new(&file.name, Ending::NotRun, "The command did not finish.")
        };
        results.tests = chosen.files.iter().map(not_run).collect();
        // A folder that cannot be written is reported with the results.
        let _ = results.write_json(folder);
    }
}

/// Why the test that ended with `error` was skipped, if it was.
pub(crate) fn reason_to_skip(error: &anyhow::Error) -> Option<String> {
    error
        .downcast_ref::<Skipped>()
        .map(|skipped| skipped.0.to_string())
}

/// Runs `test` for each of the `files` until the user stops it. `stage` begins each line of the progress.
pub(crate) fn each(
    files: &[TestFile],
    (stage, is_quiet): (&str, bool),
    interrupt: &StopFlag,
    mut test: impl FnMut(&TestFile) -> anyhow::Result<TestResult>,
) -> Vec<TestResult> {
    let mut results: Vec<TestResult> = Vec::new();
    for (done, file) in files.iter().enumerate() {
        if interrupt.is_stopped() {
            results.push(TestResult::new(
                &file.name,
                Ending::NotRun,
                "Interrupted before it began.",
            ));
            continue;
        }
        let place = format!("{stage}[{}/{}]", done + 1, files.len());
        let left = time_left(&results, files.len() - done);
        let step = LongStep::begin(&format!("{place}{left} {}", file.name), is_quiet);
        let began = Instant::now();
        let mut result = test(file).unwrap_or_else(|error| match reason_to_skip(&error) {
            Some(why) => TestResult::new(&file.name, Ending::Skipped, &why),
            None if interrupt.is_stopped() => {
                TestResult::new(&file.name, Ending::NotRun, "Interrupted.")
            }
            None => {
                terminal::error(&error);
                let why = terminal::with_causes(&error);
                TestResult::new(&file.name, Ending::Error, &mask::message(&why))
            }
        });
        result.name.clone_from(&file.name);
        result.elapsed_s = began.elapsed().as_secs_f64();
        drop(step);
        if !is_quiet {
            terminal::note(&format!(
                "{place} {}: {} after {}",
                file.name,
                result.ending.word(),
                format::long_seconds(result.elapsed_s)
            ));
        }
        results.push(result);
    }
    results
}

/// Returns text such as ` about 5 min left;`, or nothing before a test has run.
fn time_left(done: &[TestResult], left: usize) -> String {
    let has_run = |result: &TestResult| !matches!(result.ending, Ending::Skipped | Ending::Error);
    if !done.iter().any(has_run) {
        return String::new();
    }
    let mean_s = done.iter().map(|result| result.elapsed_s).sum::<f64>() / done.len() as f64;
    format!(
        " about {} left;",
        format::long_seconds((mean_s * left as f64).ceil())
    )
}

/// The subject and the further files of a command line.
pub(crate) fn paths(first: &Path, more: &[PathBuf]) -> Vec<PathBuf> {
    std::iter::once(first.to_owned())
        .chain(more.iter().cloned())
        .collect()
}
