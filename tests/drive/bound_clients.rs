//! Tests clients that are bound to the masters of a cluster, as those of redis-benchmark and memtier_benchmark are.

use cachebench_model::recording::records::{Outcome, Recording};
use cachebench_workload as workload;

use crate::cluster::{at_endpoint, cluster};
use crate::{assert_closed, phases, run};

fn on_three_masters(yaml: &str) -> Recording {
    let (cluster, _folder) = cluster(3, 0);
    let mut plan = workload::parse(yaml).expect("a workload without flaws");
    at_endpoint(&mut plan, &cluster);
    let recording = run(&plan, |_| ()).expect("a recording");
    assert_eq!(recording.outcome, Outcome::Complete, "{yaml}");
    for phase in phases(&recording) {
        assert_closed(phase);
        assert_eq!(phase.failed(), 0, "{yaml}: {:?}", phase.errors);
    }
    recording
}

#[test]
fn every_key_is_written_once_by_a_client_of_its_master() {
    for load in [
        "cluster_pipeline: one_master, clients: 7, pipeline: 16",
        "cluster_pipeline: one_master, clients: 1, pipeline: 16",
        "cluster_pipeline: one_master, clients: 4, rate: 20k/s",
        "cluster_pipeline: each_master, clients: 2, pipeline: 4",
        "cluster_pipeline: each_master, clients: 2, operations: { tx: { send: [MULTI, set, EXEC] } }",
        "cluster_pipeline: one_master, clients: 3, count: 500, operations: { many: { send: 'MSET {pairs:2}' } }",
    ] {
        let recording = on_three_masters(&format!(
            "keys: {{ name: 'cachebench:test:{{i}}', count: 1000 }}\nthreads: 1\nphases: [ save: {{ {load} }}, read: {{ keys: sequential, pipeline: 64 }} ]"
        ));
        let phases = phases(&recording);
        assert_eq!((phases[1].hits, phases[1].misses), (1000, 0), "{load}");
        let redirections = phases[0]
            .cluster
            .as_ref()
            .map(|cluster| (cluster.moved, cluster.asked));
        assert_eq!(redirections, Some((0, 0)), "{load}");
    }
}

/// The queue of the one master is full several times.
#[test]
fn a_phase_ends_although_two_masters_have_none_of_its_keys() {
    for load in [
        "one_master, keys: uniform",
        "one_master, keys: sequential",
        "each_master, keys: uniform",
    ] {
        let recording = on_three_masters(&format!(
            "keys: {{ name: 'cachebench:test:{{i}}', count: 1 }}\nphases: [ read: {{ clients: 3, pipeline: 64, count: 20k, cluster_pipeline: {load} }} ]"
        ));
        let phase = &phases(&recording)[0];
        let by_node = phase
            .cluster
            .iter()
            .flat_map(|cluster| cluster.requests_by_node.values());
        assert_eq!(
            (phase.misses, by_node.max()),
            (20_000, Some(&20_000)),
            "{load}"
        );
    }
}

#[test]
fn a_bound_client_finds_the_replica_that_replaces_its_master() {
    for fault in ["kill: master 1", "pause: master 1, for: 6s"] {
        let yaml = format!(
            "target: {{ embedded-cluster: {{ masters: 3, replicas: 1, cluster-node-timeout: 1000 }} }}
keys: 300
phases: [ mix: {{ operations: set, keys: uniform, clients: 3, rate: 300/s, for: 7s, cluster_pipeline: one_master }} ]
events: [ {{ phase: mix, at: 200ms, {fault} }} ]
expect: [ mix.recovery < 5500ms ]"
        );
        let recording = run(
            &workload::parse(&yaml).expect("a workload without flaws"),
            |_| (),
        )
        .expect("a recording");
        assert!(
            recording.expectations.iter().all(|one| one.held),
            "{:?}",
            recording.expectations
        );
    }
}
