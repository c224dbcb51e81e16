//! Tests runs whose requests are sent like those of a client library, and the recovery from failures.

use cachebench_model::plan::metric::{AnyMetric, Part, PhaseMeasure};
use cachebench_model::recording::metric::Selector;
use cachebench_model::recording::records::{AppliedRecord, Recording};
use cachebench_workload as workload;

use crate::{phases, run};

fn applied(recording: &Recording, variant: usize, phase: usize) -> AppliedRecord {
    let repetition = &recording.variants[variant].repetitions[0];
    repetition.phases[phase]
        .applied
        .expect("counters were read")
}

#[test]
fn a_lost_reply_shows_which_clients_send_a_request_again() {
    let yaml = "
name: lost_replies
target: embedded-cluster
keys: { count: 40 }
phases:
  - mix: { name: first, keys: 0..20, operations: \"INCR {key}\", count: 20, lost_replies: first }
  - mix: { name: all, keys: 20..40, operations: \"RPUSH {key} x\", count: 20, lost_replies: all }
read_back: true
";
    let counts = |client: &str| {
        let plan = workload::parse(&format!("{yaml}client: {client}\n"));
        let recording = run(&plan.expect("a workload without flaws"), |_| ()).expect("a run");
        [0, 1].map(|phase| {
            let record = applied(&recording, 0, phase);
            assert_eq!((record.keys, record.lost), (20, 0));
            assert_eq!(record.duplicates, record.applied - record.acknowledged);
            (record.acknowledged, record.failed, record.applied)
        })
    };
    assert_eq!(counts("valkey-py-6.2"), [(20, 0, 40), (0, 20, 80)]);
    // With its own time limits of 250 ms, it would not send some of the requests when the machine pauses.
    let glide = "{ like: valkey-glide-2, queue_timeout: 30s, reply_timeout: 30s }";
    assert_eq!(counts(glide), [(0, 20, 20), (0, 20, 20)]);
}

#[test]
fn a_repeated_request_counts_for_its_phase_if_others_used_the_key() {
    let plan = workload::parse(
        "
name: same_counters
target: embedded-cluster
keys: { count: 10 }
phases:
  - mix: { name: before, operations: \"INCR {key}\", keys: sequential, count: 10 }
  - mix: { name: faulty, operations: \"INCR {key}\", keys: sequential, count: 10, lost_replies: first }
  - mix: { name: after, operations: \"INCR {key}\", keys: sequential, count: 10 }
client: redis-py-8.2
read_back: true
",
    )
    .expect("a workload without flaws");
    let recording = run(&plan, |_| ()).expect("a run");
    let duplicates = [0, 1, 2].map(|phase| applied(&recording, 0, phase).duplicates);
    assert_eq!(duplicates, [0, 10, 0]);
}

/// When the time limit after the end of the phase is over, many requests still wait for a free connection, and each client has sent one
/// that is not answered yet.
#[test]
fn an_overload_causes_no_duplicates() {
    let plan = workload::parse(
        "
name: overload
target: { embedded: { clock: real } }
keys: { count: 100 }
phases: [ mix: { operations: \"INCR {key}\", clients: 7, rate: 5M/s, for: 100ms } ]
read_back: true
",
    )
    .expect("a workload without flaws");
    let recording = run(&plan, |_| ()).expect("a run");
    assert!(phases(&recording)[0].in_flight > 0, "not all were sent");
    let record = applied(&recording, 0, 0);
    assert_eq!((record.failed, record.duplicates), (0, 0), "{record:?}");
}

/// Each thread has a runtime, which closes its connections at the end. Another thread must not have requests on them.
#[test]
fn threads_that_end_early_cost_others_no_replies() {
    let plan = workload::parse(
        "
name: threads
target: embedded-cluster
threads: 4
keys: { count: 300 }
phases: [ mix: { operations: \"INCR {key}\", count: 100, clients: 8 } ]
read_back: true
compare: { client: [node-redis-6, redis-py-8.2] }
",
    )
    .expect("a workload without flaws");
    let recording = run(&plan, |_| ()).expect("a run");
    for variant in [0, 1] {
        let record = applied(&recording, variant, 0);
        assert_eq!((record.acknowledged, record.applied), (100, 100));
    }
}

/// ioredis sends a request to a random master after a failure, and counts a redirection from there as one of its 17 attempts. So the number
/// of executions depends on chance.
#[test]
fn redirections_can_count_as_attempts() {
    let plan = workload::parse(
        "
name: any_master
target: { embedded-cluster: { masters: 3 } }
keys: { count: 4 }
phases: [ mix: { keys: all, operations: \"INCR {key}\", count: 4, clients: 4, lost_replies: all } ]
client: ioredis-6
read_back: true
",
    )
    .expect("a workload without flaws");
    let recording = run(&plan, |_| ()).expect("a run");
    let record = applied(&recording, 0, 0);
    let phase = &recording.variants[0].repetitions[0].phases[0];
    let cluster = phase.cluster.as_ref().expect("redirections");
    assert!(cluster.moved > 0);
    assert_eq!(cluster.requests_by_node.values().sum::<u64>(), 4 * 17);
    assert!((4 * 9..4 * 17).contains(&record.applied), "{record:?}");
}

/// A master is killed for good, and its replica takes over. A client that never asks for the new topology finds no other master. The
/// replica takes over quickly, so that clients recover before the end of the phase on a busy machine too, but not when the machine
/// pauses before the event.
#[test]
fn the_recovery_depends_on_the_client() {
    let plan = workload::parse(
        "
name: recovery
target: { embedded-cluster: { masters: 3, replicas: 1, cluster-node-timeout: 2000, cluster-quick-failover: yes } }
keys: { count: 30 }
phases:
  - mix: { operations: \"INCR {key}\", keys: uniform, clients: 4, rate: 400/s, for: 7s }
events: [ { phase: mix, at: 500ms, kill: master 1 } ]
compare: { client: [plain, ioredis-6, redis-rs-1-blocking] }
expect: [ ioredis-6: mix.recovery > 0s ]
",
    )
    .expect("a workload without flaws");
    let recording = run(&plan, |_| ()).expect("a run");
    let recovery = |variant: usize, measure| {
        let metric = AnyMetric::Phase(0, Part::Whole, measure);
        let value = Selector::of(plan.first(), metric)?.value(&recording.variants[variant]);
        value.filter(|value| value.is_finite())
    };
    for variant in [0, 1] {
        let repetition = &recording.variants[variant].repetitions[0];
        let event = &repetition.events[0];
        // The time of an event counts from the first requests, not from the start of the connections.
        assert!(event.at_s >= repetition.phases[0].started_s + 0.5);
        let outages = repetition.outages_after(event);
        let mut shards = outages.iter().map(|outage| outage.shard.as_deref());
        assert!(shards.any(|shard| shard == Some("master 1")), "{outages:?}");
        assert!(
            recovery(variant, PhaseMeasure::Recovery).is_some(),
            "{event:?}"
        );
    }
    assert_eq!(recovery(2, PhaseMeasure::Recovery), None);
    assert_eq!(recovery(2, PhaseMeasure::RecoveryOldRate), None);
    assert!(recording.expectations[0].held);
}

/// An isolated master answers that the cluster is down, while its successor already serves its keys. redis-py asks for the new topology
/// after this error. With this node timeout, no replica takes over when the machine pauses before the event.
#[test]
fn a_client_leaves_an_isolated_master() {
    let plan = workload::parse(
        "
name: isolated
target: { embedded-cluster: { masters: 3, replicas: 1, cluster-node-timeout: 3000, cluster-quick-failover: yes } }
keys: { name: 'counter:{i}', count: 1 }
phases: [ mix: { operations: \"INCR {key}\", rate: 50/s, for: 10s } ]
events: [ { phase: mix, at: 500ms, partition: [master 3], for: 1m } ]
client: redis-py-8.2
",
    )
    .expect("a workload without flaws");
    let recording = run(&plan, |_| ()).expect("a run");
    let repetition = &recording.variants[0].repetitions[0];
    let outages = repetition.outages_after(&repetition.events[0]);
    let mut ended = outages.iter().filter(|outage| outage.has_ended);
    assert!(
        ended.any(|outage| outage.shard.as_deref() == Some("master 3")),
        "{outages:?}"
    );
}

/// ioredis reports a reply that does not arrive in time, although it sends a request again after a lost connection.
#[test]
fn a_time_limit_for_replies_can_cause_errors() {
    let plan = workload::parse(
        "
name: frozen
target: { embedded-cluster: { masters: 3 } }
keys: { name: 'counter:{i}', count: 1 }
phases: [ mix: { operations: \"INCR {key}\", rate: 50/s, for: 2s } ]
events: [ { phase: mix, at: 500ms, pause: master 3, for: 1s } ]
client: { like: ioredis-6, reply_timeout: 200ms }
",
    )
    .expect("a workload without flaws");
    let recording = run(&plan, |_| ()).expect("a run");
    let phase = &recording.variants[0].repetitions[0].phases[0];
    assert!(
        phase.errors.contains_key("request_timeout"),
        "{:?}",
        phase.errors
    );
}
