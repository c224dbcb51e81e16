//! `cachebench gate`: decides whether a change of the server may be merged.
//!
//! All options are parsed before anything is started. A gate can make three kinds of checks: it compares deterministic
//! metrics with a stored baseline, it checks objectives, and it compares the speed of two targets in an interleaved A/B
//! test. A gate of two traces of an application compares them by key pattern instead.

mod ab;
mod baseline;
mod comparable;
mod folder_baseline;
mod inputs;
mod link;
mod many;
mod old_baseline;
pub(super) mod output;
mod traces;
mod unmeasured;

use cachebench_model::plan::Experiment;
use std::ffi::OsString;
use std::path::{Path, PathBuf};

pub(super) use self::output::CiFiles;
use super::exit_code::Exit;
use super::options::objective_args::{self, ObjectiveArgs};
use super::options::password;
use super::options::shared::{Out, PrintWorkload, Quiet};
use super::report::key_patterns::{self, NameArgs};
use super::run::{
    open_files_limit::raise_open_files_limit, provenance, runs, steadiness, test_runs,
};
use super::source::file_kind::Input;
use super::source::test_files::Selection;
use super::source::workload_args::WorkloadArgs;
use super::terminal::long_step::LongStep;
use super::terminal::progress::Progress;
use super::{signals, terminal};
use cachebench_files::write::RECORDING_FILE;
use cachebench_model::plan::Plan;
use cachebench_model::recording::provenance::Provenance;
use cachebench_model::recording::records::{Outcome, Recording};
use cachebench_report::gate::{Basis, Explained, Passage};
use cachebench_runner::ab_test::Whole;
use cachebench_runner::{RunError, StopFlag};
use cachebench_stored::read;
use cachebench_support::input::BadInput;
use cachebench_traces::Traces;
use cachebench_verdicts::gate::ab::suite::AbSuite;
use cachebench_verdicts::gate::ab::whole::WholeRuns;
use cachebench_verdicts::gate::checks::Results;
use cachebench_verdicts::gate::traces::leeway::Leeway;
use cachebench_verdicts::gate::{exact, figures};
use cachebench_workload::objectives;
use cachebench_workload::tolerance::Allowance;

/// The error of a gate whose results are only in a temporary folder.
const NOT_WRITTEN: &str = "the results could not be written to their folder";

#[derive(Debug, clap::Args)]
#[command(mut_arg("print_workload", |option| option.conflicts_with("more")))]
pub(super) struct Arguments {
    /// A workload or example to run, a folder of workloads, the results of an earlier run, or a trace of your application
    #[arg(value_name = "WORKLOAD.yaml|RESULTS|TRACE")]
    subject: PathBuf,
    /// More workloads; all get one verdict together
    #[arg(value_name = "MORE")]
    more: Vec<PathBuf>,
    #[command(flatten)]
    changes: WorkloadArgs,
    #[command(flatten)]
    print_workload: PrintWorkload,
    #[command(flatten)]
    selection: Selection,
    /// Present if this is one of several gates.
    #[arg(skip)]
    company: Option<Company>,
    /// The results or trace to compare with; with --candidate, the target to compare with
    ///
    /// Repeat it with traces of the same code, so that the gate learns what varies by itself.
    #[arg(long, value_name = "RESULTS|TRACE|TARGET")]
    baseline: Vec<String>,
    /// A target to compare with the baseline in an interleaved A/B test, written as for --target
    ///
    /// The whole workload runs on each target, for hit ratios, survivors and failures. For speed, both then get the load of each phase
    /// as fast as they can answer it.
    #[arg(
        long,
        value_name = "TARGET",
        requires = "baseline",
        conflicts_with = "target"
    )]
    candidate: Option<String>,
    #[command(flatten)]
    goals: ObjectiveArgs,
    /// How much worse a metric may be than in the baseline: hit_ratio=0.5% (percentage points), mix.sessions.hit_ratio=2%rel (of the
    /// baseline's value), evicted_keys=100, bytes_per_key=1%; in an A/B test also throughput=10%, p99=200us, stall=100ms (the first two also for
    /// runs with repetitions); for two traces
    /// round_trips=20%, "product:*.bytes=1kb"; may be repeated
    #[arg(long, value_name = "METRIC=AMOUNT")]
    tolerance: Vec<String>,
    /// Accept an intended change between two traces: of a key pattern ("session:*"), of one of its metrics ("session:*.ttl"), or of a
    /// command (KEYS); may be repeated
    #[arg(long, value_name = "NAME")]
    accept: Vec<String>,
    #[command(flatten)]
    names: NameArgs,
    #[command(flatten)]
    turns: ab::AbArguments,
    /// Exit with 4 instead of 0 if a check is inconclusive, also if a busy machine is the reason
    #[arg(long)]
    strict: bool,
    #[command(flatten)]
    out: Out,
    #[command(flatten)]
    output: output::Output,
    #[command(flatten)]
    quiet: Quiet,
}

/// What the gates of several workloads share.
#[derive(Debug, Clone)]
struct Company {
    interrupt: StopFlag,
    /// The number of A/B tests that share the chance of a false alarm.
    suites: usize,
}

/// What the gate checks.
enum Subject {
    /// The gate checks an existing recording. The notes say what that lacks for the objectives.
    Stored(Box<Recording>, Provenance, Vec<String>),
    /// The gate runs the workload of such a recording again, for the reason in the text.
    Repeated(Experiment, String),
    /// The gate runs a workload and checks its recording.
    Run(Experiment),
    /// The gate compares two targets in an interleaved A/B test.
    Pair(Box<ab::Pair>),
}

impl Subject {
    /// The variants that are judged.
    fn experiment(&self) -> &Experiment {
        match self {
            Self::Stored(recording, ..) => &recording.experiment,
            Self::Run(experiment) | Self::Repeated(experiment, _) => experiment,
            Self::Pair(pair) => &pair.candidate,
        }
    }
}

/// The results of all steps of the gate.
#[derive(Default)]
struct GateResult {
    recording: Option<Recording>,
    contested: Option<AbSuite>,
    whole_runs: Option<WholeRuns>,
    rerun: baseline::Rerun,
    notes: Vec<String>,
    /// Whether `folder` has the stored results that were run again, which `recording` must not replace.
    has_stored_results: bool,
    /// Why the A/B test ended early or did not run.
    stopped: Option<Outcome>,
    folder: Option<PathBuf>,
}

pub(super) fn run(mut arguments: Arguments) -> anyhow::Result<Exit> {
    if *arguments.print_workload {
        return arguments
            .changes
            .print(&arguments.subject, &arguments.goals.objective);
    }
    let baselines = arguments
        .baseline
        .iter()
        .filter(|_| arguments.candidate.is_none());
    let inputs = inputs::Inputs {
        subject: &arguments.subject,
        baselines: baselines.map(Path::new).collect(),
    };
    let guarded = arguments.output.begin(&inputs).and_then(|()| {
        let folder = arguments.out.as_deref();
        folder.map_or(Ok(()), |folder| inputs.refuse_folder(folder))
    });
    let paths = test_runs::paths(&arguments.subject, &arguments.more);
    let mut verdict = None;
    let ending = match guarded {
        Err(refusal) => Err(refusal.into()),
        Ok(())
            if paths.len() > 1
                || arguments.selection.is_needed(&paths)
                || many::has_baselines(&arguments) =>
        {
            match many::files(&arguments, &paths) {
                Ok((chosen, baselines)) => {
                    return many::run(arguments, &chosen, baselines.as_ref());
                }
                Err(error) => Err(error.into()),
            }
        }
        Ok(()) => judge(&arguments, &mut verdict),
    };
    let is_complete = verdict.as_ref().map(|one| one.outcome == Outcome::Complete);
    let error = match (&ending, is_complete) {
        (Err(error), _) => Some(terminal::with_causes(error)),
        (Ok(_), None) => Some(RunError::Interrupted.to_string()),
        (Ok(Exit::CouldNot), Some(true)) => Some(NOT_WRITTEN.to_owned()),
        _ => None,
    };
    let (output, error) = (&arguments.output, error.as_deref());
    let written = output.end(
        &arguments.subject,
        verdict.as_ref(),
        arguments.strict,
        error,
    );
    ending.and_then(|exit| written.map(|()| exit))
}

/// Marks the JUnit file of a command line that cannot be parsed. Only a file that ends with `.xml` is written, because a missing value
/// can put any other argument behind the option.
pub(super) fn after_wrong_usage(args: &[OsString]) {
    let words: Vec<&str> = args.iter().filter_map(|word| word.to_str()).collect();
    let file = words.windows(2).find_map(|pair| match pair {
        ["--junit", file] => Some(*file),
        [_, word] => word.strip_prefix("--junit="),
        _ => None,
    });
    let is_xml = |file: &&Path| file.extension().is_some_and(|ending| ending == "xml");
    if let (Some(&"gate"), Some(file)) = (words.get(1), file.map(Path::new).filter(is_xml)) {
        let why = "the arguments of the gate are invalid; see the log";
        // The user has been told of the error that matters.
        let _ = output::write_junit(file, None, false, Some(why));
    }
}

/// Runs the gate. `kept_verdict` gets its result, if there is one, also if an error follows.
fn judge(arguments: &Arguments, kept_verdict: &mut Option<Explained>) -> anyhow::Result<Exit> {
    if let Some(verdict) = judge_traces(arguments)? {
        return publish(
            arguments,
            verdict,
            None,
            arguments.out.as_deref(),
            kept_verdict,
        );
    }
    refuse_options_of_traces(arguments)?;
    let mut subject = subject(arguments)?;
    let (baseline, of_baseline) = stored_baseline(arguments)?.unzip();
    if let (Subject::Run(plan), Some(baseline)) = (&mut subject, &baseline) {
        baseline::poll_as_in(baseline, plan);
    }
    let experiment = subject.experiment();
    let plan = experiment.first();
    let tolerances = match &subject {
        Subject::Pair(pair) => pair.rules.allowances().to_vec(),
        _ => tolerances(arguments, plan)?,
    };
    if let Some(baseline) = &baseline {
        comparable::require_same_workload(baseline, experiment)?;
        comparable::require_timed_runs(baseline, plan, &tolerances)?;
    }
    require_a_check(&subject, baseline.as_ref(), &tolerances)?;
    if !matches!(subject, Subject::Stored(..)) {
        raise_open_files_limit(experiment)?;
    }
    let plans = match &subject {
        Subject::Pair(pair) => Some(pair.masked_plans()),
        _ => None,
    };
    let basis = Basis {
        candidate: match &subject {
            Subject::Stored(_, provenance, _) => provenance.clone(),
            _ => provenance::here(),
        },
        baseline: of_baseline.unwrap_or_default(),
        plans: plans.as_ref(),
        ..Basis::default()
    };
    let mut result = match run_checks(arguments, subject, &tolerances) {
        Ok(result) => result,
        Err(RunError::NotAllowed(why)) => return Err(BadInput(why).into()),
        Err(error @ RunError::Interrupted) => {
            terminal::note(&error.to_string());
            return Ok(Exit::Interrupted);
        }
        Err(error) => return Err(error.into()),
    };
    let verdict = verdict(&mut result, baseline.as_ref(), &tolerances, &basis);
    write_verdict(arguments, &result, verdict, &basis, kept_verdict)
}

fn refuse_options_of_traces(arguments: &Arguments) -> Result<(), BadInput> {
    let message = if !arguments.accept.is_empty() {
        "--accept is for two traces, as in `cachebench gate new.trace --baseline main.trace`; use --tolerance instead"
    } else if arguments.baseline.len() > 1 {
        "only traces can have several baselines; give --baseline once, and use `repeat` in the workload"
    } else if arguments.names.show_names {
        "--show-names is for the gate of two traces; leave it out"
    } else {
        return Ok(());
    };
    Err(BadInput(message.to_owned()))
}

/// Returns nothing unless the gate is for traces as they were recorded.
fn judge_traces(arguments: &Arguments) -> anyhow::Result<Option<Explained>> {
    let (file, objectives) = (
        &arguments.subject,
        traces::objectives(&arguments.goals.objective),
    );
    let Some(baseline) = arguments.baseline.first().map(Path::new) else {
        let has_only_objectives = !arguments.changes.is_any()
            && arguments.tolerance.is_empty()
            && arguments.accept.is_empty();
        // An objective for a metric that only runs have asks for a replay, as an option of a run does.
        let objectives = objectives.ok().filter(|objectives| {
            has_only_objectives && !objectives.is_empty() && key_patterns::is_log(file)
        });
        return Ok(objectives
            .map(|objectives| traces::without_baseline(file, &objectives, *arguments.quiet))
            .transpose()?);
    };
    if arguments.candidate.is_some() || !traces::are_meant(file, baseline) {
        return Ok(None);
    }
    if arguments.changes.is_any() {
        let message = "two traces are compared as they were recorded, so the options of a run, such as --target, --set, --capacity and \
                       --on-miss, have no effect; leave them out";
        return Err(BadInput(message.to_owned()).into());
    }
    let leeway = Leeway::parse(&arguments.tolerance, &arguments.accept)?;
    Ok(Some(traces::verdict(
        file,
        &arguments.baseline,
        &leeway,
        &objectives?,
        (*arguments.quiet, arguments.names.show_names),
    )?))
}

/// Parses the tolerances for the comparison with a recording. An A/B test has its own.
fn tolerances(arguments: &Arguments, plan: &Plan) -> anyhow::Result<Vec<Allowance>> {
    let texts = &arguments.tolerance;
    let read = |text: &String| figures::allowance("--tolerance", text, plan);
    if arguments.baseline.is_empty() && !texts.is_empty() {
        let why =
            "--tolerance needs results to compare with; add --baseline RESULTS, or leave it out";
        return Err(BadInput(why.to_owned()).into());
    }
    Ok(texts.iter().map(read).collect::<Result<_, _>>()?)
}

fn subject(arguments: &Arguments) -> anyhow::Result<Subject> {
    let file = &arguments.subject;
    let input = arguments.changes.input(file);
    if input != Input::Results && file.join(RECORDING_FILE).is_file() {
        return Err(BadInput(format!("{0} names both a workload and a folder of results; write {0}.yaml to run the workload, or {0}/ for the results", file.display())).into());
    } else if input == Input::Results {
        if arguments.candidate.is_some() || arguments.changes.is_any() {
            let message = format!(
                "--target, --candidate, --password-env, --clients, --seed, --set and --allow need a workload to run, but {} contains \
                 the results of a run; name a workload file instead, or leave these options out",
                file.display()
            );
            return Err(BadInput(message).into());
        }
        return stored_subject(file, arguments.changes.traces(), &arguments.goals.objective);
    }
    let (Some(baseline), Some(candidate)) = (arguments.baseline.first(), &arguments.candidate)
    else {
        let mut experiment = arguments.changes.load(file)?;
        password::fill(&mut experiment)?;
        arguments.goals.add_to(&mut experiment)?;
        return Ok(Subject::Run(experiment));
    };
    let mut pair = arguments
        .turns
        .pair(&arguments.changes, file, (baseline, candidate))?;
    pair.tolerate(&arguments.tolerance)?;
    pair.rules.set_strict(arguments.strict);
    pair.rules.share_among(
        arguments
            .company
            .as_ref()
            .map_or(1, |company| company.suites),
    );
    arguments.goals.add_to(&mut pair.candidate)?;
    Ok(Subject::Pair(Box::new(pair)))
}

fn stored_subject(file: &Path, traces: &Traces, texts: &[String]) -> anyhow::Result<Subject> {
    let (mut recording, provenance) = stored(file)?;
    let objectives = objective_args::parse(texts, recording.first_plan())?;
    let mut notes = Vec::new();
    if unmeasured::lacks_speed(&recording, &objectives) {
        let lack =
            "The stored run has measured the speed of whole batches, not that of single commands";
        match unmeasured::repeatable_plan(&recording, traces) {
            Ok(mut experiment) => {
                for own in experiment.plans_mut() {
objectives::add_objectives(own, &objectives).map_err(BadInput)?;
}
                let note = format!(
                    "{lack}, so the gate has run its workload again on the embedded server."
                );
                return Ok(Subject::Repeated(experiment, note));
            }
            Err(why) => {
                notes.push(format!(
                    "{lack}. It was not run again, because {why}; give the gate the workload or the log instead."
                ))
            }
        }
    }
    notes.extend(unmeasured::demand(&mut recording, traces, &objectives));
    Ok(Subject::Stored(Box::new(recording), provenance, notes))
}

fn stored(file: &Path) -> Result<(Recording, Provenance), BadInput> {
    read::with_provenance(file).map_err(|error| BadInput(error.to_string()))
}

/// Reads the recording given as `--baseline`. With `--candidate` the baseline is a target, so there is none.
fn stored_baseline(arguments: &Arguments) -> anyhow::Result<Option<(Recording, Provenance)>> {
    match (arguments.baseline.first(), &arguments.candidate) {
        (Some(file), None) if !Path::new(file).exists() => {
            let message = format!(
                "the baseline {file} does not exist; give the path of a recording.json as --baseline, or, to compare two servers, \
                 add --candidate TARGET"
            );
            Err(BadInput(message).into())
        }
        (Some(file), None) => Ok(Some(complete_baseline(Path::new(file))?)),
        _ => Ok(None),
    }
}

/// An incomplete recording is refused, because a metric that the baseline lacks would not be checked.
fn complete_baseline(file: &Path) -> Result<(Recording, Provenance), BadInput> {
    let baseline = stored(file)?;
    if baseline.0.outcome != Outcome::Complete {
        return Err(BadInput(format!(
            "{} contains the results of an incomplete run; give the results of a complete run as --baseline",
            file.display()
        )));
    }
    Ok(baseline)
}

const ADD_A_CHECK: &str = "add an objective, as in --objective \"p99 < 2ms\", or results to compare with, as in --baseline RESULTS";

/// Returns an error if the gate has nothing to check, because it would always pass.
fn require_a_check(
    subject: &Subject,
    baseline: Option<&Recording>,
    tolerances: &[Allowance],
) -> anyhow::Result<()> {
    if matches!(subject, Subject::Pair(_)) || !subject.experiment().first().expect.is_empty() {
        return Ok(());
    }
    let experiment = subject.experiment();
    let plan = experiment.first();
    let is_speed = |metric| figures::depends_on_speed(plan, metric);
    let asks_only_for_speed = !plan.answer.is_empty()
        && plan.answer_metrics().all(is_speed)
        && !experiment.plans().all(exact::is_deterministic);
    let why = match baseline {
        None => ADD_A_CHECK,
        Some(_) if asks_only_for_speed && tolerances.is_empty() => {
            "the workload's `answer` is about speed, which varies too much between two runs; compare two servers with \
             --baseline TARGET --candidate TARGET, or add an objective, as in --objective \"p99 < 2ms\""
        }
        Some(_) => return Ok(()),
    };
    Err(BadInput(format!("there is nothing to check: {why}")).into())
}

fn drive(
    arguments: &Arguments,
    experiment: &Experiment,
    interrupt: &StopFlag,
) -> Result<Recording, RunError> {
    let mut progress = Progress::new(experiment, *arguments.quiet);
    let mut recording = runs::drive(
        experiment,
        arguments.changes.traces(),
        &mut progress,
        interrupt,
    )?;
    // Only an objective depends on how warm the cache was, because a baseline was as cold as the candidate.
    if !recording.expectations.is_empty() {
        steadiness::judge_run(&mut recording, experiment);
    }
    Ok(recording)
}

fn run_checks(
    arguments: &Arguments,
    subject: Subject,
    tolerances: &[Allowance],
) -> Result<GateResult, RunError> {
    let interrupt = match (&subject, &arguments.company) {
        (Subject::Stored(..), _) => StopFlag::new(),
        (_, Some(company)) => company.interrupt.clone(),
        (_, None) => signals::on_signals(),
    };
    let traces = arguments.changes.traces();
    let mut run =
        |experiment: &Experiment, interrupt: &StopFlag| drive(arguments, experiment, interrupt);
    let rerun = |experiment| baseline::Rerun {
        experiment,
        traces: traces.clone(),
        interrupt: interrupt.clone(),
        is_quiet: *arguments.quiet,
    };
    let folder = |experiment: &Experiment| {
        let name = &experiment.first().name;
        Some(runs::folder(arguments.out.as_deref(), name))
    };
    match subject {
        Subject::Stored(recording, _, notes) => Ok(GateResult {
            rerun: rerun(None),
            recording: Some(*recording),
            folder: arguments.out.clone(),
            notes,
            ..GateResult::default()
        }),
        Subject::Repeated(experiment, note) => Ok(GateResult {
            recording: Some(run(&experiment, &interrupt)?),
            folder: arguments.out.clone(),
            rerun: rerun(None),
            notes: vec![note],
            has_stored_results: (arguments.out.iter())
                .any(|folder| inputs::is_same(&folder.join(RECORDING_FILE), &arguments.subject)),
            ..GateResult::default()
        }),
        Subject::Run(experiment) => Ok(GateResult {
            recording: Some(run(&experiment, &interrupt)?),
            folder: folder(&experiment),
            rerun: rerun(Some(experiment)),
            ..GateResult::default()
        }),
        Subject::Pair(pair) => {
            let mut runs = WholeRuns::default();
            let whole = Whole {
                runner: &mut run,
                runs: &mut runs,
                have_failed: &|runs| have_failed(runs, tolerances),
            };
            let contested = ab::drive(&pair, traces, whole, *arguments.quiet, &interrupt);
            // A run that the time limit has ended is an inconclusive check, and no interrupted gate.
            let is_kept =
                |run: &Recording| run.outcome != Outcome::Interrupted || interrupt.is_stopped();
            let mut result = GateResult {
                recording: runs.candidate.clone().filter(is_kept),
                folder: folder(&pair.candidate),
                whole_runs: Some(runs),
                ..GateResult::default()
            };
            result.add(contested)?;
            Ok(result)
        }
    }
}

fn have_failed(runs: &WholeRuns, allowances: &[Allowance]) -> bool {
    let results = Results {
        recording: runs.candidate.as_ref(),
        figures: &runs.figures,
        allowances,
        whole_runs: Some(runs),
        ..Results::default()
    };
    results.verdict(&results.checks()).passage == Passage::Failed
}

impl GateResult {
    /// Adds the result of the A/B test. If the test failed before its first measurement, the recording of the run
    /// before the test is still kept.
    fn add(&mut self, contested: Result<AbSuite, RunError>) -> Result<(), RunError> {
        match contested {
            Ok(contested) => self.contested = Some(contested),
            Err(error) if self.recording.is_none() => return Err(error),
            Err(error @ RunError::NotAllowed(_)) => return Err(error),
            Err(RunError::Interrupted) => self.stopped = Some(Outcome::Interrupted),
            Err(error) => {
                let why = cachebench_support::mask::lines(&cachebench_support::mask::message(
                    &error.to_string(),
                ));
                self.stopped = Some(Outcome::Failed(why));
            }
        }
        Ok(())
    }
}

fn verdict(
    result: &mut GateResult,
    baseline: Option<&Recording>,
    allowances: &[Allowance],
    basis: &Basis<'_>,
) -> Explained {
    let compared = match (baseline, &mut result.recording) {
        (Some(baseline), Some(recording)) => {
            baseline::compare(baseline, recording, (allowances, basis), &result.rerun)
        }
        _ => baseline::Compared::default(),
    };
    let is_cut_short = !compared.notes.is_empty() && result.rerun.interrupt.is_stopped();
    let whole_runs = result.whole_runs.as_ref();
    let results = Results {
        recording: result.recording.as_ref(),
        baseline: compared.measured_again.as_ref().or(baseline),
        figures: whole_runs.map_or(&compared.gates, |runs| &runs.figures),
        allowances,
        ab_test: result.contested.as_ref(),
        whole_runs,
        stopped: result
            .stopped
            .as_ref()
            .or(is_cut_short.then_some(&Outcome::Interrupted)),
    };
    let basis = Basis {
        is_baseline_measured_again: compared.measured_again.is_some(),
        ..basis.clone()
    };
    let mut verdict = Explained::of(&results, &basis);
    verdict
        .notes
        .extend(result.notes.iter().cloned().chain(compared.notes));
    verdict
}

fn write_verdict(
    arguments: &Arguments,
    result: &GateResult,
    mut verdict: Explained,
    basis: &Basis<'_>,
    kept_verdict: &mut Option<Explained>,
) -> anyhow::Result<Exit> {
    if verdict.workload.is_empty() {
        verdict.workload = arguments
            .subject
            .file_stem()
            .unwrap_or_default()
            .to_string_lossy()
            .into_owned();
    }
    let recording = result
        .recording
        .as_ref()
        .zip((!result.has_stored_results).then_some(&basis.candidate));
    publish(
        arguments,
        verdict,
        recording,
        result.folder.as_deref(),
        kept_verdict,
    )
}

/// Writes and prints the verdict, and returns the exit code.
fn publish(
    arguments: &Arguments,
    mut verdict: Explained,
    recording: Option<(&Recording, &Provenance)>,
    folder: Option<&Path>,
    kept_verdict: &mut Option<Explained>,
) -> anyhow::Result<Exit> {
    let step = LongStep::begin("writing the results", *arguments.quiet);
    let subject = arguments.subject.as_path();
    let written = arguments.output.keep(
        &mut verdict,
        recording,
        folder,
        Some(subject)
            .filter(|path| path.is_dir())
            .or(subject.parent()),
    );
    drop(step);
    arguments
        .output
        .publish(kept_verdict.insert(verdict), written, arguments.strict)
}
