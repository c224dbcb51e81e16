//! Raises the limit on open files. Every connection needs an open file, and many systems allow only 1024 by default.

use cachebench_model::plan::Experiment;
use cachebench_model::plan::{Plan, Target};
use cachebench_support::input::BadInput;
use cachebench_support::system;

/// Number of open files needed besides the connections of clients, for example for reports and the administrative
/// connection.
const OTHER_FILES: u64 = 64;

/// Raises the limit on open files to the number that `plan` needs.
///
/// # Errors
///
/// [`BadInput`] when the system does not allow enough files.
pub(crate) fn raise_open_files_limit(experiment: &Experiment) -> anyhow::Result<()> {
    experiment.plans().try_for_each(raise_for)
}

fn raise_for(plan: &Plan) -> anyhow::Result<()> {
    let (clients, needed) = required_files(plan);
    match system::raise_open_files_limit() {
        Some(allowed) if allowed < needed => Err(BadInput(format!(
            "{clients} clients need {needed} open files, but the system allows cachebench only {allowed}: raise the hard \
             limit ({}), or use fewer clients with --clients N{}",
            system::open_files_advice(needed),
            separate_server_advice(plan, clients, allowed)
        ))
        .into()),
        _ => Ok(()),
    }
}

/// Returns advice for a limit that is too low for the embedded server, with which this process holds both ends of every
/// connection. Suggests a separate server process if that would fit the limit.
fn separate_server_advice(plan: &Plan, clients: u64, allowed: u64) -> String {
    let is_embedded = matches!(plan.target, Target::Embedded { .. });
    if is_embedded && clients + OTHER_FILES <= allowed {
        let room = clients + OTHER_FILES;
        format!(
            "; or run the server as a separate process, which halves the number of files: start `cachebench serve --port 7000 \
             --maxclients {room}`, and add `--target redis://127.0.0.1:7000` to this command"
        )
    } else {
        String::new()
    }
}

/// Returns the largest number of clients in any phase, and the files that they need in this process.
fn required_files(plan: &Plan) -> (u64, u64) {
    let clients = plan.max_clients();
    let ends = match plan.target {
        // With the embedded server, this process holds both ends of every connection.
        Target::Embedded { .. } => 2,
        // Every client connects to every master, and this process holds both ends of each connection.
        Target::EmbeddedCluster { masters, .. } => 2 * u64::from(masters),
        // Every client connects to every master.
        Target::SpawnCluster { masters, .. } => u64::from(masters),
        Target::Spawn { .. } => 1,
        Target::Endpoint(ref endpoint) => endpoint.each_server().len() as u64,
    };
    (clients, clients * ends + OTHER_FILES)
}
