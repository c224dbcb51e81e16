//! Compares the counters in recordings with those of the server.

use std::time::Instant;

use cachebench_report::{Figures, text};
use cachebench_runner::Event;

use crate::common::Server;
use crate::common::command_stats::command_stats;
use crate::{Allow, assert_closed, phases, plan_for, redis, run};

/// The recorded rate must match the number of commands counted by the server, divided by the duration of the phase.
#[test]
fn the_throughput_equals_the_server_count_per_second() {
    let Some(server) = redis(&[]) else { return };
    let yaml = "
keys: { count: 500 }
phases:
  - mix: { name: closed, operations: { get: 80%, set: 20% }, for: 2s, clients: 20, pipeline: 4 }
  - mix: { name: open, operations: { get: 80%, set: 20% }, for: 2s, clients: 20, rate: 20k/s }
";
    let (mut began, mut before, mut seen) = (Instant::now(), 0, Vec::new());
    let plan = plan_for(&server, yaml, Allow::Nothing);
    let recording = run(&plan, |event| match event {
        Event::PhaseBegan { .. } => {
            before = sum_of_calls(&server);
            began = Instant::now();
        }
        Event::PhaseEnded { .. } => {
            let wall_s = began.elapsed().as_secs_f64();
            seen.push((sum_of_calls(&server) - before, wall_s));
        }
        _ => {}
    })
    .expect("a recording");
    for (phase, (calls, wall_s)) in phases(&recording).iter().zip(seen) {
        let off = phase.throughput * phase.elapsed_s - calls as f64;
        // The last requests of the 20 clients are executed, but the phase ends before their replies arrive.
        let last = 20.0 * 4.0;
        assert!(
            off.abs() < 0.001 * calls as f64 + last,
            "{calls} calls: {phase:#?}"
        );
        // The time measured by the test also includes connecting, so the recorded duration of the phase must not be
        // longer.
        assert!(
            (2.0..=wall_s).contains(&phase.elapsed_s),
            "{wall_s}: {phase:#?}"
        );
    }
}

fn sum_of_calls(server: &Server) -> u64 {
    let calls = server.all_calls();
    ["get", "set"]
        .iter()
        .filter_map(|name| calls.get(*name))
        .sum()
}

#[test]
fn request_counts_equal_those_of_the_server() {
    let Some(server) = redis(&[]) else { return };
    let yaml = "
name: accounts
keys: { count: 500 }
phases:
  - save: { keys: 0..300, clients: 3, pipeline: 7 }
  - mix:
      count: 20k
      clients: 8
      pipeline: 16
      operations: { get: 60%, set: 30%, exists: 10% }
      keys: { zipfian: { exponent: 0.9 } }
      on_miss: set
  - mix: { name: steady, count: 2k, rate: 4k/s, clients: 5, operations: get }
";
    let recording = run(&plan_for(&server, yaml, Allow::All), |_| ()).expect("a recording");
    let calls = server.all_calls();
    let phases = phases(&recording);
    phases.iter().for_each(assert_closed);
    // If the run is late, it reads its own key with GET. The server counts this as a hit.
    let counted = |command: &str| -> u64 {
        let kinds = phases.iter().map(|phase| &phase.operations_by_kind);
        kinds.filter_map(|counts| counts.get(command)).sum()
    };
    let own_reads = calls["get"].saturating_sub(counted("get")).min(3);
    assert_eq!(counted("get") + own_reads, calls["get"]);
    assert_eq!(counted("set"), calls["set"]);
    assert_eq!(counted("exists"), calls["exists"]);
    let (mixed, steady) = (&phases[1], &phases[2]);
    assert_eq!(
        mixed.operations,
        20_000 + (mixed.operations_by_kind["set"] - sets_drawn(mixed))
    );
    assert_eq!((steady.due, steady.in_flight), (2_000, 0));
    let hits: u64 = phases.iter().map(|phase| phase.hits).sum();
    let misses: u64 = phases.iter().map(|phase| phase.misses).sum();
    assert_eq!(
        (hits + own_reads, misses),
        (server.info("keyspace_hits"), server.info("keyspace_misses"))
    );
    let intervals = &recording.variants[0].repetitions[0].timeline;
    let timed: u64 = intervals.iter().map(|interval| interval.operations).sum();
    assert_eq!(
        timed,
        phases.iter().map(|phase| phase.operations).sum::<u64>()
    );
}

/// Returns the number of SET requests that do not follow a miss.
fn sets_drawn(phase: &cachebench_model::recording::records::PhaseRecord) -> u64 {
    20_000 - phase.operations_by_kind["get"] - phase.operations_by_kind["exists"]
}

#[test]
fn rejected_writes_equal_the_count_of_the_server() {
    let Some(server) = redis(&[]) else { return };
    let yaml = "
name: refused
keys: { count: 5000 }
values: { fixed: 1000b }
capacity: { bytes: 3mb }
policy: noeviction
phases: [ save: { keys: all, pipeline: 10 } ]
";
    let recording = run(&plan_for(&server, yaml, Allow::All), |_| ()).expect("a recording");
    let phase = &phases(&recording)[0];
    assert_closed(phase);
    assert!(phase.errors["OOM"] > 0);
    // The run also renews its lease every second, with other commands, which the full server rejects too.
    let rejected = command_stats(&mut server.connect(), "rejected_calls");
    assert_eq!(phase.errors["OOM"], rejected["set"]);
    let interval_errors: u64 = recording.variants[0].repetitions[0]
        .timeline
        .iter()
        .map(|interval| interval.errors)
        .sum();
    assert_eq!(interval_errors, phase.errors["OOM"]);
}

/// The error code `ERR` alone is not informative, so the recording contains the text of the first such error.
#[test]
fn errors_with_the_general_code_are_reported_with_their_text() {
    let Some(server) = redis(&[]) else { return };
    let yaml = "
keys: { count: 100 }
phases: [ save: { keys: all }, mix: { operations: { incr: 50%, llen: 50% }, count: 400, clients: 3 } ]
";
    let recording = run(&plan_for(&server, yaml, Allow::Nothing), |_| ()).expect("a recording");
    let mix = &phases(&recording)[1];
    assert_eq!(mix.errors["ERR"], mix.operations_by_kind["incr"]);
    assert_eq!(mix.errors["WRONGTYPE"], mix.operations_by_kind["llen"]);
    let why = "ERR value is not an integer or out of range";
    assert_eq!(mix.unspecific_error.as_deref(), Some(why));
    let figures = Figures::new(&recording);
    let summary = text::summary(&recording, &figures, 200);
    assert!(
        summary.contains(&format!("({why} and WRONGTYPE)")),
        "{summary}"
    );
}

/// The workload corrupts ten values, and replaces five others by the value of another key. The recording must contain
/// exactly these numbers. Some values are larger than a single read from the socket.
#[test]
fn corrupted_values_are_counted() {
    let Some(server) = redis(&[]) else { return };
    let yaml = "
name: verified
keys: { count: 100 }
values: { uniform: { min: 30b, max: 600kb }, contents: random, verify: true }
phases:
  - save
  - read
  - flood: { name: scratch, keys: 0..10, operations: \"SETRANGE {key} 26 !\" }
  - flood: { name: swap, keys: 10..15, operations: \"COPY cachebench:test:key-50 {key} REPLACE\" }
  - read: { name: again, pipeline: 7, clients: 3 }
";
    let recording = run(&plan_for(&server, yaml, Allow::All), |_| ()).expect("a recording");
    let found = |phase: usize| {
        let verified = phases(&recording)[phase]
            .verified
            .expect("values are verified");
        (verified.values, verified.corrupt, verified.foreign)
    };
    assert_eq!(
        [found(0), found(1), found(4)],
        [(0, 0, 0), (100, 0, 0), (100, 10, 5)]
    );
}
