//! The gate of several workloads.
//!
//! Each is first judged as if it were alone. A/B tests whose speed was worse or undecided are then measured again, and only that counts.
//! These suspects share the chance of a false alarm, so the other tests need no longer measurement however many there are.

use std::path::{Path, PathBuf};

use super::folder_baseline::{Baselines, FolderBaseline};
use super::{Arguments, Company, inputs, judge};
use crate::command_line::run::{runs, test_runs};
use crate::command_line::source::test_files::{Chosen, TestFile};
use crate::command_line::source::workload_source::has_ending;
use crate::command_line::{exit_code::Exit, signals};
use cachebench_files::write::RECORDING_FILE;
use cachebench_model::recording::records::Outcome;
use cachebench_report::gate::Explained;
use cachebench_report::gate::many::{Ending, TestResult, TestResults};
use cachebench_support::input::BadInput;

/// The chosen workloads and their baselines, if the options suit several.
pub(super) fn files(
    arguments: &Arguments,
    paths: &[PathBuf],
) -> Result<(Chosen, Option<Baselines>), BadInput> {
    super::refuse_options_of_traces(arguments)?;
    if let Some(baseline) = stored_baseline(arguments) {
        if !baseline.is_dir() || baseline.join(RECORDING_FILE).exists() {
            return Err(BadInput(format!(
                "the baseline {} is no folder with the results of several workloads; record one with `cachebench run FOLDER --out {0}`, or, \
                 to compare two servers, add --candidate TARGET",
                baseline.display()
            )));
        }
        if arguments.out.as_deref().map(inputs::resolved) == Some(inputs::resolved(&baseline)) {
            return Err(BadInput(format!(
                "--out would replace the baseline {}, so that a failed change would pass the next time; choose another folder",
                baseline.display()
            )));
        }
    }
    let baseline = stored_baseline(arguments)
        .map(FolderBaseline::open)
        .transpose()?;
    let dealt = baseline
        .as_ref()
        .map(|baseline| baseline.dealt_tests(arguments.selection.shard));
    let chosen = arguments
        .selection
        .choose(paths, dealt.unwrap_or_default())?;
    if arguments.baseline.is_empty() && arguments.goals.objective.is_empty() {
        let plans = chosen
            .files
            .iter()
            .filter_map(|file| arguments.changes.load(&file.path).ok());
        if plans.map(|plan| plan.first().expect.len()).max() == Some(0) {
            return Err(BadInput(format!(
                "there is nothing to check: {}",
                super::ADD_A_CHECK
            )));
        }
    }
    // With one baseline for all shards, the first one tells of the tests that were removed.
    let is_first = arguments
        .selection
        .shard
        .is_none_or(|shard| shard.number == 1)
        || dealt.is_some_and(|names| !names.is_empty());
    let is_whole = is_first && paths.iter().all(|path| path.is_dir());
    let baselines = baseline
        .as_ref()
        .map(|baseline| baseline.of(&chosen, is_whole))
        .transpose()?;
    Ok((chosen, baselines))
}

fn stored_baseline(arguments: &Arguments) -> Option<PathBuf> {
    match arguments.candidate {
        Some(_) => None,
        None => arguments.baseline.first().map(PathBuf::from),
    }
}

/// Whether the baseline is the folder with the results of several workloads, and the subject may be one of them.
pub(super) fn has_baselines(arguments: &Arguments) -> bool {
    has_ending(&arguments.subject, &["yaml", "yml"])
        && stored_baseline(arguments).is_some_and(|folder| test_runs::are_in(&folder))
}

/// The options that decide a verdict. Paths and addresses are left out, because they can differ between the jobs of one gate.
fn criteria(arguments: &Arguments) -> Vec<String> {
    let mut options = Vec::new();
    options.extend(arguments.baseline.iter().map(|_| "--baseline".to_owned()));
    options.extend(arguments.candidate.iter().map(|_| "--candidate".to_owned()));
    options.extend(
        arguments
            .goals
            .objective
            .iter()
            .map(|text| format!("--objective {text}")),
    );
    options.extend(
        arguments
            .tolerance
            .iter()
            .map(|text| format!("--tolerance {text}")),
    );
    options.extend(
        arguments
            .turns
            .metric
            .iter()
            .map(|metric| format!("--metric {metric}")),
    );
    options
}

pub(super) fn run(
    mut arguments: Arguments,
    chosen: &Chosen,
    baselines: Option<&Baselines>,
) -> anyhow::Result<Exit> {
    let files = &chosen.files;
    let mut results = TestResults::new(
        &arguments.subject,
        arguments.selection.shard,
        arguments.strict,
    );
    if results.shard.is_some() {
        results.criteria.extend(criteria(&arguments));
    }
    let out = runs::folder(arguments.out.as_deref(), &results.name);
    test_runs::begin(&mut results, "gate", chosen, &out);
    let output = arguments.output.split_off();
    let is_quiet = std::mem::replace(&mut arguments.quiet.quiet, true);
    let interrupt = signals::on_signals();
    let judge_all = |arguments: &mut Arguments, files: &[TestFile], stage: &str, suites: usize| {
        arguments.company = Some(Company {
            interrupt: interrupt.clone(),
            suites,
        });
        test_runs::each(files, (stage, is_quiet), &interrupt, |file| {
            judge_file(arguments, file, &out, baselines)
        })
    };
    let mut tests = judge_all(&mut arguments, files, "", 1);
    let suspects = files
        .iter()
        .zip(&tests)
        .filter(|(_, result)| result.is_suspect);
    let suspects: Vec<TestFile> = suspects.map(|(file, _)| file.clone()).collect();
    // Each other shard is taken to have as many suspects.
    let suites = suspects.len() * results.shard.map_or(1, |shard| shard.count);
    arguments.turns.lengthen_pairs();
    let mut again = judge_all(&mut arguments, &suspects, "again ", suites).into_iter();
    for first in tests.iter_mut().filter(|result| result.is_suspect) {
        if let Some(second) = again.next() {
            first.replace_by(second);
        }
    }
    tests.extend(
        baselines
            .into_iter()
            .flat_map(|baselines| baselines.removed.clone()),
    );
    results.tests = tests;
    output.publish_tests(&results, &out)
}

/// `out` and `baselines` have a folder for each workload.
fn judge_file(
    arguments: &mut Arguments,
    file: &TestFile,
    out: &Path,
    baselines: Option<&Baselines>,
) -> anyhow::Result<TestResult> {
    arguments.subject.clone_from(&file.path);
    arguments.out.out = Some(out.join(&file.name));
    let Some(baselines) = baselines else {
        return result_of(arguments, file);
    };
    let Some(baseline) = baselines.folders.get(&file.name) else {
        return judge_new_file(arguments, file);
    };
    arguments.baseline = vec![baseline.display().to_string()];
    let mut result = result_of(arguments, file)?;
    if baselines.outdated.contains(&file.name) {
        result.warnings.push("The latest run for the baseline did not finish, so the results of an earlier one were used.".to_owned());
    }
    Ok(result)
}

/// Checks the failures and objectives of a workload that the stored baseline lacks.
fn judge_new_file(arguments: &mut Arguments, file: &TestFile) -> anyhow::Result<TestResult> {
    arguments.baseline.clear();
    // A gate needs something to check, and tolerances need a baseline.
    let tolerances = std::mem::take(&mut arguments.tolerance);
    arguments.goals.objective.push("operations >= 0".to_owned());
    let result = result_of(arguments, file);
    arguments.goals.objective.pop();
    arguments.tolerance = tolerances;
    let why = "Nothing was compared, because the test is new; add it to the baseline by recording that again.";
    result.map(|result| match result.ending {
        Ending::Passed => TestResult::new(&file.name, Ending::CannotTell, why),
        _ => result,
    })
}

fn result_of(arguments: &Arguments, file: &TestFile) -> anyhow::Result<TestResult> {
    let mut verdict = None;
    let exit = judge(arguments, &mut verdict)?;
    let is_complete = |verdict: &Explained| verdict.outcome == Outcome::Complete;
    if exit == Exit::CouldNot && verdict.as_ref().is_some_and(is_complete) {
        anyhow::bail!(super::NOT_WRITTEN);
    }
    let interrupted = || TestResult::new(&file.name, Ending::NotRun, "Interrupted.");
    Ok(verdict
        .as_ref()
        .map_or_else(interrupted, TestResult::of_gate))
}
