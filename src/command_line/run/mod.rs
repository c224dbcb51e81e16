//! `cachebench run`: runs a workload, saves the recording and writes the report.

pub(super) mod open_files_limit;
pub(super) mod parts;
pub(super) mod provenance;
pub(super) mod resources;
pub(super) mod runs;
pub(super) mod steadiness;
pub(super) mod test_runs;

use cachebench_model::plan::Experiment;
use std::path::{Path, PathBuf};

use super::exit_code::Exit;
use super::options::shared::{MetricsAddress, Out, PrintWorkload, Quiet};
use super::options::{objective_args::ObjectiveArgs, option_values::note_shards, password};
use super::report::key_patterns::NameArgs;
use super::report::output::OutputArgs;
use super::source::test_files::Selection;
use super::source::workload_args::WorkloadArgs;
use super::source::workload_source::example_note;
use super::{signals, terminal};
use cachebench_report::gate::many::{Ending, TestResult, TestResults};
use cachebench_report::text::wrap;
use cachebench_runner as runner;
use cachebench_runner::RunError;
use cachebench_support::input::BadInput;
use cachebench_workload::outline;
use parts::PartArgs;
use runs::{Observers, drive, folder, own_command, save_all};

#[derive(Debug, clap::Args)]
#[command(mut_arg("print_workload", |option| option.conflicts_with("more")))]
pub(super) struct Arguments {
    /// The workload file, a folder of them, a trace, or the name of an example; `cachebench examples` lists them
    #[arg(value_name = "WORKLOAD.yaml|TRACE")]
    workload: PathBuf,
    /// More workloads; each gets a folder of its own within --out
    #[arg(value_name = "MORE")]
    more: Vec<PathBuf>,
    #[command(flatten)]
    changes: WorkloadArgs,
    #[command(flatten)]
    print_workload: PrintWorkload,
    #[command(flatten)]
    goals: ObjectiveArgs,
    #[command(flatten)]
    selection: Selection,
    #[command(flatten)]
    out: Out,
    #[command(flatten)]
    parts: PartArgs,
    #[command(flatten)]
    output: OutputArgs,
    #[command(flatten)]
    names: NameArgs,
    #[command(flatten)]
    metrics: MetricsAddress,
    #[command(flatten)]
    quiet: Quiet,
}

impl Arguments {
    /// The plan of `file` with its objectives and passwords, ready to run.
    fn plan_of(&self, file: &Path) -> anyhow::Result<Experiment> {
        let mut experiment = self.changes.load(file)?;
        self.goals.add_to(&mut experiment)?;
        password::fill(&mut experiment)?;
        open_files_limit::raise_open_files_limit(&experiment)?;
        Ok(experiment)
    }
}

pub(super) fn run(arguments: &Arguments) -> anyhow::Result<Exit> {
    let Arguments { changes, goals, .. } = arguments;
    if *arguments.print_workload {
        return changes.print(&arguments.workload, &goals.objective);
    }
    let paths = test_runs::paths(&arguments.workload, &arguments.more);
    if paths.len() > 1 || arguments.selection.is_needed(&paths) {
        return run_all(arguments, &paths);
    }
    let plan = arguments.plan_of(&arguments.workload)?;
    let is_verbose = arguments.output.is_verbose();
    if !*arguments.quiet {
        announce(arguments, &plan);
    }
    let (interrupt, traces) = (signals::on_signals(), arguments.changes.traces());
    let joined = (arguments.parts).join(&plan, traces, *arguments.quiet, &interrupt);
    let mut meeting = match joined {
        Err(error) if parts::is_interrupt(&error) => return Ok(Exit::Interrupted),
        meeting => meeting?,
    };
    let provenance = provenance::here();
    let mut watchers = Observers::new(
        &plan,
        arguments.metrics.as_ref(),
        *arguments.quiet,
        is_verbose,
    )?;
    let together = meeting.as_mut();
    let outcome = runner::run_part(
        &plan,
        traces,
        own_command(),
        &mut watchers,
        &interrupt,
        together,
    );
    drop(watchers);
    match outcome {
        Ok(_) if parts::has_handed_in(meeting.as_ref(), *arguments.quiet) => Ok(Exit::Done),
        Ok(mut recording) => {
            arguments.names.apply_to_clients(&mut recording);
            steadiness::judge_run(&mut recording, &plan);
            if is_verbose && !*arguments.quiet {
                terminal::note("");
            }
            let folder = folder(arguments.out.as_deref(), &plan.first().name);
            let folder = parts::folder(meeting.as_ref(), folder);
            let pngs = arguments.output.png.wanted();
            let saved = save_all(
                &recording,
                &provenance,
                &folder,
                traces,
                arguments.names,
                pngs,
                *arguments.quiet,
            );
            let exit = saved.publish(arguments.output.format)?;
            parts::advise_merge(meeting.as_ref(), &recording);
            Ok(exit)
        }
        Err(RunError::NotAllowed(why) | RunError::Trace(why)) => Err(BadInput(why).into()),
        Err(error @ RunError::Interrupted) => {
            terminal::note(&error.to_string());
            Ok(Exit::Interrupted)
        }
        Err(error) => Err(error.into()),
    }
}

/// Runs several workloads, and prints one line for each.
fn run_all(arguments: &Arguments, paths: &[PathBuf]) -> anyhow::Result<Exit> {
    if arguments.parts.is_given() || arguments.metrics.is_some() {
        return Err(BadInput("--part and --metrics are for a single workload; to divide several among jobs, use --shard".to_owned()).into());
    }
    let chosen = arguments.selection.choose(paths, &[])?;
    let mut results = TestResults::new(&arguments.workload, arguments.selection.shard, true);
    let out = folder(arguments.out.as_deref(), &results.name);
    test_runs::begin(&mut results, "run", &chosen, &out);
    let interrupt = signals::on_signals();
    let provenance = provenance::here();
    let traces = arguments.changes.traces();
    results.tests = test_runs::each(&chosen.files, ("", *arguments.quiet), &interrupt, |file| {
        let plan = arguments.plan_of(&file.path)?;
        let mut recording = drive(&plan, traces, &mut runner::NoObserver, &interrupt)?;
        arguments.names.apply_to_clients(&mut recording);
        steadiness::judge_run(&mut recording, &plan);
        let pngs = arguments.output.png.wanted();
        let folder = out.join(&file.name);
        let exit = save_all(
            &recording,
            &provenance,
            &folder,
            traces,
            arguments.names,
            pngs,
            true,
        )
        .finish(Ok(()))?;
        // Results that could be saved only in another folder are an error too.
        let ending = if exit == Exit::CouldNot {
            Ending::Error
        } else {
            Ending::of_run(&recording)
        };
        Ok(TestResult::of_run(&recording, ending))
    });
    arguments.output.publish_tests(&results, &out, None)
}

fn announce(arguments: &Arguments, experiment: &Experiment) {
    if arguments.output.is_verbose() {
        terminal::note(&wrap(&outline(experiment), "  ", terminal::columns()));
    }
    if arguments.changes.has_one_target() {
        note_shards(experiment, "repeat --target");
    }
    example_note(&arguments.workload).inspect(|note| terminal::note(note));
    resources::warn(experiment, arguments.out.as_deref());
}
