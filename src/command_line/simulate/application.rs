//! `simulate` for a workload with an application.

use std::path::Path;

use super::{Arguments, publish_recording, runs, server_of};
use crate::command_line::terminal::long_step::LongStep;
use crate::command_line::{Exit, source};
use cachebench_support::input::BadInput;

/// The caches of an application are those of its workload, so each option changes the workload as it does in a run.
pub(super) fn simulate(arguments: &Arguments, file: &Path) -> anyhow::Result<Exit> {
    if arguments.steady
        || arguments.fates
        || arguments.sample.is_some()
        || arguments.goal.is_given()
    {
        let why = "--steady, --fates, --sample, --objective and --database-limit cannot be used with an `application`; leave them out, write \
                   limits under `expect`, and compare sizes or TTLs with a list, as in --ttl 30s,5m";
        return Err(BadInput(why.to_owned()).into());
    }
    let resolved = source::Source::file(file, false, None)?
        .resolve(&source::changes(&arguments.options, true))?;
    if *arguments.print_workload {
        return arguments.print(&resolved, "", &[]);
    }
    let step = LongStep::begin("simulating", false);
    let recording = cachebench_runner::simulated_application::simulate(
        &resolved.experiment,
        &|plan| server_of(&plan.target).0,
        runs::own_command(),
        &|share| step.reached(share),
    );
    drop(step);
    publish_recording(&recording.map_err(BadInput)?, arguments)
}
