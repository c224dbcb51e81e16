//! Tests the server's CPU time per request on each kind of target.

use cachebench_model::plan::Experiment;
use cachebench_model::recording::records::Recording;
use cachebench_workload as workload;
use cachebench_workload::objectives::{add_objectives, objective};

use crate::cluster::{at_endpoint, cluster};
use crate::common::program_or_skip;
use crate::{Allow, phases, plan_for, redis, run};

const WORKLOAD: &str = "
name: test
keys: { count: 100 }
phases: [ mix: { operations: set, keys: uniform, count: 2k } ]
expect: [ mix.cpu_per_request < 1s ]
";

/// Runs the plan with an objective that no server meets. Returns the recording and the measured value.
fn measured(mut plan: Experiment) -> (Recording, f64) {
    let objectives =
        objective("--objective", "cpu_per_request < 1ns", plan.first()).expect("an objective");
    add_objectives(&mut plan.variants[0].plan, &objectives).expect("no read-back");
    let recording = run(&plan, |_| ()).expect("a recording");
    let [expected, objective] = recording.expectations.as_slice() else {
        panic!("{:?}", recording.expectations)
    };
    assert_eq!((expected.held, objective.held), (true, false));
    assert_eq!(expected.left, objective.left);
    let value = expected.left.expect("a value");
    (recording, value)
}

#[test]
#[cfg_attr(target_os = "macos", ignore = "macOS has no /proc")]
fn that_of_an_external_server_is_what_the_system_counts() {
    let Some(server) = redis(&[]) else { return };
    let before = server.cpu();
    let (recording, value) = measured(plan_for(
        &server,
        &WORKLOAD.replace("2k", "10k"),
        Allow::Nothing,
    ));
    let counted_s = server.cpu().saturating_sub(before).as_secs_f64();
    let reported_s = value * phases(&recording)[0].operations as f64;
    // The system counts in ticks of 10 ms, and also the work before and after the phase.
    assert!(
        (counted_s - reported_s).abs() < 0.03 + 0.2 * counted_s,
        "{reported_s} s, not {counted_s} s"
    );
}

#[test]
fn servers_and_clusters_that_cachebench_starts_have_it() {
    let spawn = program_or_skip("redis-server", "CPU time of a spawned server")
        .map(|_| "{ spawn: { program: redis-server } }");
    for target in ["embedded", "embedded-cluster"].into_iter().chain(spawn) {
        let plan = workload::parse(&format!("target: {target}{WORKLOAD}"));
        measured(plan.expect("a workload without flaws"));
    }
}

#[test]
fn that_of_an_external_cluster_is_the_sum_of_its_nodes() {
    let (nodes, _folder) = cluster(3, 0);
    let used_s = || -> f64 {
        let times = (0..3).filter_map(|index| nodes.node(index)?.cpu_time());
        times.map(|time| time.as_secs_f64()).sum()
    };
    let mut plan =
        workload::parse(&WORKLOAD.replace("2k", "5k")).expect("a workload without flaws");
    for own in plan.plans_mut() {
        own.keys.name.before.insert_str(0, "cachebench:test:");
    }
    at_endpoint(&mut plan, &nodes);
    let before_s = used_s();
    let (_, value) = measured(plan);
    let share = value * 5000.0 / (used_s() - before_s);
    assert!((0.55..=1.05).contains(&share), "{share}");
}
