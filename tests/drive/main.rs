//! Tests complete runs against redis-server: whether every request is counted, how runs handle servers that stall or
//! die, and that external servers are left as they were.
//!
//! If redis-server is not installed, a test prints `SKIPPED: …` and ends.

#![allow(
    clippy::expect_used,
    clippy::panic,
    reason = "a test ends by panicking; clippy's exemption does not reach a test's helpers"
)]

#[path = "../common/mod.rs"]
mod common;

mod ab;
mod accounts;
mod application;
mod bound_clients;
mod capacity;
mod capture;
mod certificates;
mod clean_up;
mod clients;
mod cluster;
mod courtesy;
mod cpu_per_request;
mod drawn;
mod failing_nodes;
mod fan_out;
mod hidden_limit;
mod lost_writes;
mod memory_like;
mod nominal_rate;
mod operations;
mod other_servers;
mod own_count;
mod parts;
mod reach;
mod repeat;
mod replay;
mod requests;
mod serve_tls;
mod simulated;
mod threads;
mod trouble;

use cachebench_loadgen::StopFlag;
use cachebench_model::plan::Experiment;
use cachebench_model::plan::{Address, Endpoint, Target};
use cachebench_model::recording::records::{PhaseRecord, Recording};
use cachebench_runner::{Event, Observer, RunError};
use cachebench_workload as workload;
use common::{Kind, Server};

/// Starts redis-server as an external server.
fn redis(directives: &[&str]) -> Option<Server> {
    Server::start(Kind::Redis, directives)
}

/// Parses the workload `yaml` with `server` as the target. The run gets the permissions `allow` on this server.
fn plan_for(server: &Server, yaml: &str, allow: Allow) -> Experiment {
    let mut plan = workload::parse(yaml).expect("a workload without flaws");
    for own in plan.plans_mut() {
        own.keys.name.before.insert_str(0, "cachebench:test:");
        own.target = Target::Endpoint(Endpoint {
            allow_flush: allow == Allow::All,
            allow_config: allow == Allow::All,
            ..Endpoint::at(Address::Tcp {
                host: "127.0.0.1".to_owned(),
                port: server.port,
            })
        });
    }
    plan
}

/// What a run may do on an external server.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Allow {
    Nothing,
    All,
}

/// An observer that calls a closure for every event.
struct Each<F>(F);

impl<F: FnMut(Event<'_>)> Observer for Each<F> {
    fn on(&mut self, event: Event<'_>) {
        (self.0)(event);
    }
}

fn run(plan: &Experiment, on: impl FnMut(Event<'_>)) -> Result<Recording, RunError> {
    common::run_plan(plan, &mut Each(on), &StopFlag::new())
}

/// Returns the phases of the first repetition of the first variant.
fn phases(recording: &Recording) -> &[PhaseRecord] {
    &recording.variants[0].repetitions[0].phases
}

/// Checks that every scheduled request of a phase is counted exactly once.
fn assert_closed(phase: &PhaseRecord) {
    let lost: u64 = ["timeout", "disconnected"]
        .iter()
        .filter_map(|kind| phase.errors.get(*kind))
        .sum();
    assert_eq!(
        phase.due,
        phase.operations + lost + phase.in_flight,
        "{phase:#?}"
    );
    assert_eq!(
        phase.latency.count, phase.due,
        "every request has a latency: {phase:#?}"
    );
    assert_eq!(
        phase.operations,
        phase.operations_by_kind.values().sum::<u64>()
    );
}
