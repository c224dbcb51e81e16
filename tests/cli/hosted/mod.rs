//! Tests hosted services, which are emulated in front of redis-server, and real proxies.

mod certificates;
mod emulation;
mod five_commands;
mod flood;
mod names;
mod planning;
mod proxies;
mod tokens;

use cachebench_model::recording::records::{PhaseRecord, Recording};

use crate::common::{Kind, Server};

/// A workload that replays `trace.txt`.
const REPLAY: &str = "name: w\nvalues: { fixed: 100b }\nphases: [ replay: { file: trace.txt, format: ids, on_miss: set } ]\n";

/// Returns a trace with 900 reads of 300 keys.
fn trace() -> String {
    (0..900).map(|read| format!("{}\n", read % 300)).collect()
}

fn redis(directives: &str) -> Option<Server> {
    let directives: Vec<&str> = directives.split_whitespace().collect();
    Server::start(Kind::Redis, &directives)
}

fn keys(server: &Server) -> Vec<String> {
    server.ask("KEYS *")
}

fn phases(recording: &Recording) -> &[PhaseRecord] {
    &recording.variants[0].repetitions[0].phases
}

/// Stops a run as Ctrl-C does.
fn interrupt(run: &std::process::Child) {
    let kill = std::process::Command::new("kill")
        .args(["-INT", &run.id().to_string()])
        .status();
    assert!(kill.unwrap().success());
}
