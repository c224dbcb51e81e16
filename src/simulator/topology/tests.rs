//! Simulates clusters with events, and compares the counts with formulas.

use crate::{simulate, variants};
use cachebench_model::recording::records::{Outcome, PhaseRecord, Recording};
use cachebench_model::recording::warning::Kind;
use cachebench_model::server_memory::ServerMemory;
use cachebench_traces::Traces;

const CLUSTER: &str = "embedded-cluster: { masters: 3 }";
const READS: &str = "keys: uniform, on_miss: set, rate: 3000/s, for: 8s";

fn simulated(yaml: &str) -> Recording {
    scaled(yaml, 1.0)
}

fn last_phase(recording: &Recording) -> PhaseRecord {
    recording.variants[0].repetitions[0]
        .phases
        .last()
        .unwrap()
        .clone()
}

/// The phase `day` of 30,000 stored keys, with these events.
fn day(target: &str, phase: &str, events: &[&str]) -> PhaseRecord {
    let events: Vec<_> = events
        .iter()
        .map(|event| format!("{{ phase: day, {event} }}"))
        .collect();
    let yaml = format!(
        "target: {{ {target} }}\nkeys: 30k\nphases: [ save, {phase} ]\nevents: [ {} ]",
        events.join(", ")
    );
    last_phase(&simulated(&yaml))
}

fn reads() -> String {
    format!("read: {{ name: day, {READS} }}")
}

fn failed(phase: &PhaseRecord) -> u64 {
    phase.errors.values().sum()
}

#[track_caller]
fn assert_near(found: u64, expected: f64, share: f64) {
    assert!(
        (found as f64 - expected).abs() <= share * expected,
        "{found} instead of {expected}"
    );
}

/// A master has 10,000 keys and gets 1,000 reads a second, so `10,000 * (1 - exp(-seconds / 10))` of them miss.
#[test]
fn a_restarted_master_is_empty_for_plain_reads_and_for_commands() {
    let commands = "mix: { name: day, keys: uniform, rate: 3000/s, for: 8s, operations: { cart: { share: 100%, send: 'HGETALL cart:{i}', on_miss: 'HSET cart:{i} a 1' } } }";
    let fill = "mix: { name: fill, keys: sequential, count: 30k, operations: 'HSET cart:{i} a 1' }";
    for phase in [reads(), format!("{fill}, {commands}")] {
        let phase = day(
            CLUSTER,
            &phase,
            &["at: 1s, kill: master 1", "at: 2s, restart: master 1"],
        );
        // It is down for a second, and refuses commands for two more.
        assert_near(failed(&phase), 3000.0, 0.06);
        assert_near(phase.peak_misses.unwrap().count, 952.0, 0.08);
        assert_near(phase.misses, 3297.0, 0.05);
    }
}

#[test]
fn a_master_that_restarts_at_once_does_not_stop_the_others() {
    let target = "embedded-cluster: { masters: 3, cluster-node-timeout: 500 }";
    let phase = day(target, &reads(), &["at: 1s, restart: master 1"]);
    assert_near(failed(&phase), 2000.0, 0.06);
}

#[test]
fn events_that_servers_would_reject_fail() {
    for (first, second, why) in [
        (
            "kill: replica 1",
            "failover: replica 1",
            "replica 1 is down",
        ),
        (
            "kill: master 1",
            "failover: replica 1",
            "the master of replica 1 is down",
        ),
        (
            "kill: replica 1",
            "migrate-slots: { from: master 2, to: master 3, slots: 0..9 }",
            "master 2 does not have slot 0",
        ),
    ] {
        let recording = simulated(&format!(
            "target: {{ embedded-cluster: {{ masters: 3, replicas: 1 }} }}\nkeys: 9\nphases: [ {} ]\n\
             events: [ {{ phase: day, at: 1s, {first} }}, {{ phase: day, at: 2s, {second} }} ]",
            reads()
        ));
        let events = &recording.variants[0].repetitions[0].events;
        assert_eq!(events[0].failure, None);
        assert!(matches!(&recording.outcome, Outcome::Failed(text) if text.contains(why)));
    }
}

#[test]
fn a_failover_lasts_longer_than_the_node_timeout_and_keeps_the_keys() {
    let target = |more: &str| {
        format!("embedded-cluster: {{ masters: 3, replicas: 1, cluster-node-timeout: 2000{more} }}")
    };
    let events = ["at: 1s, kill: master 1", "at: 6s, restart: master 1"];
    let partial = day(
        &target(", cluster-require-full-coverage: no"),
        &reads(),
        &events,
    );
    assert_near(failed(&partial), 3200.0, 0.06);
    assert_eq!(partial.misses, 0);
    // By default, all masters refuse requests from the moment at which they agree on the failure.
    assert_near(
        failed(&day(&target(""), &reads(), &events)),
        3200.0 + 1800.0,
        0.06,
    );
}

#[test]
fn a_cluster_moves_keys_with_their_slots_and_a_sharding_client_loses_them() {
    let moved = [
        "at: 1s, add: master 4",
        "at: 2s, remove: master 2",
        "at: 3s, migrate-slots: { from: master 1, to: master 3, slots: 0..1000 }",
    ];
    let phase = day(CLUSTER, &reads(), &moved);
    assert_eq!((phase.misses, failed(&phase)), (0, 0));
    let misses = |hashing: &str| {
        let target = format!("spawn: {{ program: redis-server, servers: 3, hashing: {hashing} }}");
        day(
            &target,
            "read: { name: day, keys: sequential }",
            &["at: 0s, add: server 4"],
        )
        .misses
    };
    assert_near(misses("ketama"), 30_000.0 / 4.0, 0.2);
    assert_near(misses("modulo"), 30_000.0 * 3.0 / 4.0, 0.03);
}

#[test]
fn keys_with_one_hash_tag_have_the_room_of_one_master() {
    let hits = |name: &str| {
        let yaml = format!(
            "target: {{ {CLUSTER} }}\nkeys: {{ name: '{name}', count: 6k }}\nvalues: 10000b\ncapacity: 90mb\nphases: [ save, read: {{ {READS} }} ]"
        );
        last_phase(&simulated(&yaml)).hits
    };
    assert_eq!(hits("doc:{i}"), 24_000);
    // Beside the empty server, 30 MiB hold about 2,880 values in allocations of 10 KiB.
    assert_near(hits("{acme}:doc:{i}"), 24_000.0 * 2880.0 / 6000.0, 0.04);
}

#[test]
fn an_event_after_the_end_of_its_phase_spoils_the_result() {
    let yaml = format!(
        "target: {{ {CLUSTER} }}\nkeys: 9\nphases: [ save, pause: 1m, read ]\nevents: [ {{ phase: save, at: 9s, kill: master 1 }} ]"
    );
    let recording = simulated(&yaml);
    assert!(recording.has_warning(Kind::MissedEvent));
    assert_eq!(failed(&last_phase(&recording)), 0);
}

/// The largest of 3,600 Poisson counts with a mean of 50 is from 71 to 88 in 999 of 1,000 hours.
#[test]
fn random_arrivals_have_peaks_and_parallel_phases_add_up() {
    let random = last_phase(&simulated(
        "keys: 1M\nphases: [ read: { keys: uniform, rate: { poisson: 50/s }, for: 1h } ]",
    ));
    assert!((71..=88).contains(&random.peak_misses.unwrap().count));
    let phases =
        "read: { name: job, rate: 300/s, for: 5s }, read: { name: day, rate: 100/s, for: 10s }";
    let day = last_phase(&simulated(&format!(
        "keys: 1M\nphases: [ parallel: [ {phases} ] ]"
    )));
    assert_near(day.peak_misses.unwrap().count, 400.0, 0.01);
    assert_eq!((day.misses, day.parallel_misses), (1000, 1500));
}

fn scaled(yaml: &str, share: f64) -> Recording {
    let experiment = cachebench_workload::parse(yaml).unwrap();
    let settings = variants::of_workload(&experiment, Some(ServerMemory::USUAL)).unwrap();
    simulate(
        &experiment,
        &Traces::default(),
        &settings,
        share,
        Vec::new(),
    )
    .unwrap()
}

/// The hottest simulated key has most of the requests, whereas the real ones spread over all masters.
#[test]
fn a_scaled_down_cluster_loads_its_masters_like_the_whole_one() {
    let yaml = format!(
        "target: {{ {CLUSTER} }}\nkeys: 300k\n\
         phases: [ read: {{ name: day, keys: {{ zipfian: 1.2 }}, on_miss: set, rate: 50k/s, for: 8s }} ]\n\
         events: [ {{ phase: day, at: 2s, kill: master 1 }} ]"
    );
    let [whole, part] = [1.0, 1.0 / 32.0].map(|share| last_phase(&scaled(&yaml, share)));
    assert_near(failed(&part), failed(&whole) as f64, 0.08);
    let [whole, part] = [whole, part].map(|phase| phase.cluster.unwrap().busiest_share().unwrap());
    assert!((whole - part).abs() < 0.03, "{part} for {whole}");
}

#[test]
fn a_fourth_master_takes_a_quarter_of_the_keys() {
    let phase = day(CLUSTER, &reads(), &["at: 1s, add: master 4"]);
    let moved = phase.moved_keys.unwrap();
    assert_near(moved.some, 0.25 * moved.all as f64, 0.03);
    assert_eq!(phase.cluster.unwrap().requests_by_node.len(), 4);
}

/// About 350 keys fit. The 100 oldest are read, and a flood then displaces either them or some of the 200 that were not read.
#[test]
fn a_node_evicts_by_the_reads_that_it_has_served() {
    let hits = |read_from: &str, events: &str| {
        let yaml = format!(
            "target: {{ embedded-cluster: {{ masters: 1, replicas: 1 }} }}\nkeys: 500\nvalues: 100kb\ncapacity: 40mb\npolicy: allkeys-lru-exact\n\
             phases: [ save: {{ keys: 0..300 }}, read: {{ keys: 0..100, read_from: {read_from} }}, flood: {{ keys: 300..500 }}, \
             read: {{ name: after, keys: 0..100 }} ]\nevents: [ {events} ]"
        );
        last_phase(&simulated(&yaml)).hits
    };
    let failover = "{ phase: flood, at: 0s, failover: replica 1 }";
    assert_eq!([hits("masters", ""), hits("masters", failover)], [100, 0]);
    assert_eq!([hits("replicas", ""), hits("replicas", failover)], [0, 100]);
}

#[test]
fn replicas_serve_reads_while_their_master_is_down() {
    let target = "embedded-cluster: { masters: 3, replicas: 1 }";
    let phase = format!("read: {{ name: day, read_from: replicas, {READS} }}");
    let phase = day(target, &phase, &["at: 1s, kill: master 1"]);
    assert_eq!((failed(&phase), phase.hits), (0, 24_000));
}

/// Uniform reads of 3,000 keys hit about as often as the share of the keys that fit, and Belady's choice far more often.
#[test]
fn the_optimal_policy_has_only_the_room_of_the_master_with_the_keys() {
    let hits = |target: &str, keys: u64| {
        let yaml = format!(
            "target: {{ {target} }}\nkeys: {{ name: '{{acme}}:{{i}}', count: 3k }}\nphases: [ read: {{ {READS} }} ]"
        );
        let mut experiment = cachebench_workload::parse(&yaml).unwrap();
        let traces = Traces::default();
        let size = crate::CacheSize::Keys(keys);
        let settings = variants::choose(
            &mut experiment,
            &traces,
            None,
            &[crate::Policy::Belady],
            &[size],
            1.0,
        )
        .unwrap();
        last_phase(&simulate(&experiment, &traces, &settings, 1.0, Vec::new()).unwrap()).hits
    };
    assert_eq!(hits(CLUSTER, 900), hits("embedded: {}", 300));
}

#[test]
fn a_master_that_never_comes_back_fails_an_expectation_about_its_recovery() {
    let recording = simulated(&format!(
        "target: {{ {CLUSTER} }}\nkeys: 3k\nphases: [ {} ]\nevents: [ {{ phase: day, at: 1s, kill: master 1 }} ]\n\
         expect: [ day.recovery < 5s ]",
        reads()
    ));
    let held: Vec<_> = recording
        .expectations
        .iter()
        .map(|verdict| verdict.held)
        .collect();
    assert_eq!(held, [false]);
}

#[test]
fn an_outage_counts_from_the_first_request_that_meets_it() {
    let recovery_s = |keys: &str, read_from: &str, event: &str| {
        let recording = simulated(&format!(
            "target: {{ embedded-cluster: {{ masters: 3, replicas: 1, cluster-node-timeout: 1000 }} }}\nkeys: {{ name: '{keys}', count: 3k }}\n\
             phases: [ save, read: {{ name: day, read_from: {read_from}, {READS} }} ]\nevents: [ {{ phase: day, at: 1s, {event} }} ]"
        ));
        let recovery = recording.variants[0].repetitions[0].recovery_in(&last_phase(&recording));
        (10.0 * recovery.unwrap().first_success_s.unwrap()).round() / 10.0
    };
    assert_eq!(recovery_s("{i}", "masters", "kill: master 1"), 2.2);
    // Replicas serve the reads until the whole cluster is down.
    assert_eq!(recovery_s("{i}", "replicas", "kill: master 1"), 0.9);
    // The tag `t` has slot 15891, which belongs to the last master.
    assert_eq!(recovery_s("{t}:{i}", "masters", "restart: master 1"), 0.0);
}

/// A request misses the first master only if all its five keys do.
#[test]
fn a_request_with_several_keys_fails_once() {
    let phase =
        "mix: { name: day, keys: uniform, rate: 1k/s, for: 4s, operations: 'MGET {keys:5}' }";
    let phase = day(CLUSTER, phase, &["at: 1s, restart: master 1"]);
    assert_near(
        failed(&phase),
        2000.0 * (1.0 - (2.0_f64 / 3.0).powi(5)),
        0.03,
    );
}
