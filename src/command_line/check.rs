//! `cachebench check`: validates workloads, and the traces that they replay, and prints their plans.

use cachebench_model::plan::Experiment;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use schemars::JsonSchema;
use serde::Serialize;

use super::exit_code::{self, Exit};
use super::options::objective_args::ObjectiveArgs;
use super::options::output_format::Format;
use super::run::{resources, runs, test_runs::reason_to_skip};
use super::source::file_kind::Input;
use super::source::test_files::Selection;
use super::source::workload_args::WorkloadArgs;
use super::terminal;
use cachebench_runner::needs::Needs;
use cachebench_support::input::BadInput;
use cachebench_support::words::counted;
use cachebench_traces::Traces;
use cachebench_traces::check_traces::look;
use cachebench_traces::trace_summary::{TraceSummary, summaries};
use cachebench_workload::permission::flush;
use cachebench_workload::{Problems, describe, warnings};

/// The name and version of the JSON format that `cachebench check` prints.
const SCHEMA: &str = "cachebench.check/1";

#[derive(Debug, clap::Args)]
pub(super) struct Arguments {
    /// The workload files, folders of them, examples or traces to check
    #[arg(value_name = "WORKLOAD.yaml", required = true)]
    files: Vec<PathBuf>,
    #[command(flatten)]
    changes: WorkloadArgs,
    #[command(flatten)]
    goals: ObjectiveArgs,
    #[command(flatten)]
    selection: Selection,
    #[command(flatten)]
    format: Format,
}

/// The result of `cachebench check` for all workload files.
#[derive(Debug, Serialize, JsonSchema)]
pub(super) struct Findings {
    /// The name and version of this format: `cachebench.check/1`.
    schema: String,
    /// One result per file, in the order of the command line.
    files: Vec<Finding>,
}

/// The result of `cachebench check` for one workload file.
#[derive(Debug, Serialize, JsonSchema)]
struct Finding {
    /// The path of the workload file.
    file: String,
    /// The plan, if the file is valid.
    plan: Option<Experiment>,
    /// The memory and the disk space that a run needs, if the file is valid.
    needs: Option<Needs>,
    /// All errors in the file; empty if it is valid or skipped.
    problems: Vec<String>,
    /// Why cachebench cannot run this test of Redis's benchmark suite; absent for other files.
    #[serde(skip_serializing_if = "Option::is_none")]
    skipped: Option<String>,
    /// Suggestions for improving the workload.
    advice: Vec<String>,
    /// How each trace that the workload replays is read.
    traces: Vec<TraceSummary>,
}

/// Checks every workload file, even if one before it is invalid.
pub(super) fn run(arguments: &Arguments) -> anyhow::Result<Exit> {
    let (mut worst, mut findings) = (Exit::Done, Vec::new());
    let is_brief = arguments.selection.is_needed(&arguments.files);
    let mut files = arguments.files.clone();
    if is_brief {
        files = arguments
            .selection
            .choose(&files, &[])?
            .files
            .into_iter()
            .map(|file| file.path)
            .collect();
    }
    for (index, file) in files.iter().enumerate() {
        let plan = arguments.changes.load(file);
        let is_trace = matches!(arguments.changes.input(file), Input::Log | Input::Trace);
        let loaded = plan.and_then(|mut plan| {
            arguments.goals.add_to(&mut plan)?;
            with_traces(plan, arguments.changes.traces())
        });
        // Of a single file, the user wants to know whether it runs.
        let is_skipped = files.len() > 1
            && loaded
                .as_ref()
                .is_err_and(|error| reason_to_skip(error).is_some());
        let is_only_counted = is_skipped || is_brief && loaded.is_ok();
        if !arguments.format.is_json() && !is_only_counted {
            print_result(index, &loaded, is_trace)?;
        }
        if let Err(error) = &loaded
            && !is_skipped
        {
            worst = exit_code::of(error);
        }
        findings.push(finding(file, loaded));
    }
    if !arguments.format.is_json()
        && (is_brief || files.len() > 1 && findings.iter().any(|finding| finding.skipped.is_some()))
    {
        terminal::result(&summary(&findings))?;
    }
    if arguments.format.is_json() {
        arguments.format.print(&Findings {
            schema: SCHEMA.to_owned(),
            files: findings,
        })?;
    }
    Ok(worst)
}

/// Lists the skipped files, and counts all.
fn summary(findings: &[Finding]) -> String {
    let skipped = findings.iter().filter_map(|finding| {
        Some(format!(
            "skipped {}: {}\n",
            finding.file,
            finding.skipped.as_ref()?
        ))
    });
    let skipped: Vec<String> = skipped.collect();
    let valid = findings
        .iter()
        .filter(|finding| finding.plan.is_some())
        .count();
    let advised = findings
        .iter()
        .filter(|finding| !finding.advice.is_empty())
        .count();
    let warnings = match advised {
        0 => String::new(),
        _ => format!(
            " Files with warnings: {advised}; check a single file to see them and its plan."
        ),
    };
    format!(
        "{}{valid} of {} can run. Skipped: {}. With errors: {}.{warnings}",
        skipped.concat(),
        counted(findings.len() as u64, "file"),
        skipped.len(),
        findings.len() - valid - skipped.len()
    )
}

/// The plan of a valid workload, suggestions for improving the workload, and how its traces are read.
type Checked = (Experiment, Vec<String>, Vec<TraceSummary>);

fn with_traces(mut experiment: Experiment, traces: &Traces) -> anyhow::Result<Checked> {
    experiment
        .change_loads(cachebench_runner::own_data::describe_value_files)
        .map_err(BadInput)?;
    let look = look(&experiment, traces).map_err(BadInput)?;
    let too_large = resources::warnings(
        &experiment,
        &Needs::of(&experiment),
        Path::new(runs::REPORTS_FOLDER),
    );
    let flushes: BTreeSet<_> = experiment
        .plans()
        .filter_map(|own| flush::warning(own, |_| None))
        .collect();
    let advice = flushes
        .into_iter()
        .chain(warnings(&experiment))
        .chain(
            cachebench_workload::omissions(&experiment)
                .into_iter()
                .map(|omission| omission.text),
        )
        .chain(cachebench_targets::missing_policies(&experiment))
        .chain(look.remarks)
        .chain(too_large)
        .collect();
    let traces = summaries(experiment.first(), traces).map_err(BadInput)?;
    Ok((experiment, advice, traces))
}

fn print_result(
    index: usize,
    loaded: &anyhow::Result<Checked>,
    is_trace: bool,
) -> anyhow::Result<()> {
    match loaded {
        Ok((experiment, advice, traces)) => {
            let gap = if index == 0 { "" } else { "\n" };
            let description = (!is_trace).then(|| {
                [
                    describe(experiment),
                    resources::describe(experiment.first(), &Needs::of(experiment)),
                ]
                .join("\n")
            });
            let parts = description
                .into_iter()
                .chain(traces.iter().map(ToString::to_string));
            terminal::result(&format!("{gap}{}", parts.collect::<Vec<_>>().join("\n\n")))?;
            terminal::warnings(advice);
        }
        Err(error) => terminal::error(error),
    }
    Ok(())
}

fn finding(file: &Path, loaded: anyhow::Result<Checked>) -> Finding {
    let skipped = loaded.as_ref().err().and_then(reason_to_skip);
    let (experiment, advice, traces, problems) = match loaded {
        Err(_) if skipped.is_some() => Default::default(),
        Ok((experiment, advice, traces)) => (Some(experiment.masked()), advice, traces, Vec::new()),
        Err(error) => (
            None,
            Vec::new(),
            Vec::new(),
            match error.downcast_ref::<Problems>() {
                Some(problems) => problems.texts().collect(),
                None => vec![format!("{error:#}")],
            },
        ),
    };
    Finding {
        file: file.display().to_string(),
        advice,
        needs: experiment.as_ref().map(Needs::of),
        plan: experiment,
        traces,
        problems,
        skipped,
    }
}
