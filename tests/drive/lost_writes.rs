//! Tests that a run counts exactly the acknowledged writes that a cluster loses.

use std::net::SocketAddr;

use cachebench_files::lost_writes;
use cachebench_files::lost_writes::FoundValue;
use cachebench_model::recording::records::{Outcome, ReadBackRecord, Recording};
use cachebench_runner::Event;
use cachebench_workload as workload;
use embedded_server::cluster::{Failover, slot};
use embedded_server::embed::cluster::EmbeddedCluster;

use crate::cluster::{ask, at_endpoint, cluster};
use crate::common::wait::wait_until;
use crate::{phases, run};

const KEYS: u64 = 600;

fn read_back(recording: &Recording) -> &ReadBackRecord {
    let record = recording.variants[0].repetitions[0].read_back.as_ref();
    record.expect("what was acknowledged is read back")
}

fn name(key: u64) -> String {
    format!("cachebench:test:{key}")
}

/// Returns the keys that belong to the first of three masters.
fn keys_of_first() -> Vec<u64> {
    let is_of_first = |key: &u64| slot::of_key(name(*key).as_bytes()) <= 5460;
    (0..KEYS).filter(is_of_first).collect()
}

/// Returns the values of `keys` on one cluster node.
fn values(cluster: &EmbeddedCluster, index: usize, keys: &[u64]) -> Vec<Option<Vec<u8>>> {
    let node = cluster.addresses()[index];
    let client = redis::Client::open(format!("redis://{node}")).expect("an address");
    let mut connection = client.get_connection().expect("a connection");
    let get = |key: &u64| redis::cmd("GET").arg(name(*key)).query(&mut connection);
    let values: Result<_, _> = keys.iter().map(get).collect();
    values.expect("values")
}

/// Waits until each of the `nodes` redirects a request for `key` to `master`.
fn wait_for_redirection(nodes: &[SocketAddr], key: u64, master: SocketAddr) {
    let get = format!("GET {}", name(key));
    let redirects = |node: &SocketAddr| ask(*node, &get).ends_with(&master.to_string());
    wait_until("the nodes redirect to the new master", || {
        nodes.iter().all(redirects)
    });
}

/// The replica of the first master is disconnected, misses the acknowledged writes that follow, and then becomes the
/// master. The run must report exactly these writes as lost.
#[test]
fn writes_lost_by_a_failover_are_counted_exactly() {
    let (mut cluster, _folder) = cluster(3, 1);
    let mut plan = workload::parse(
        "
keys: { name: 'cachebench:test:{i}', count: 600 }
values: { fixed: 60b }
phases:
  - save: { keys: 0..300 }
  - save: { name: again, keys: all, clients: 4, pipeline: 4 }
  - read: { keys: all }
read_back: true
expect: [ read_back.lost == 0 ]
",
    )
    .expect("a workload without flaws");
    at_endpoint(&mut plan, &cluster);
    let keys = keys_of_first();
    let nodes = cluster.addresses();
    let (mut before, mut after) = (Vec::new(), Vec::new());
    let recording = run(&plan, |event| match event {
        Event::PhaseBegan { phase: 1, .. } => {
            // The replica still has to receive the last keys of the first phase.
            wait_until("the replica has all keys", || {
                ask(nodes[0], "DBSIZE") == ask(nodes[3], "DBSIZE")
            });
            cluster.set_cut(0, 3, true).expect("cut");
        }
        Event::PhaseBegan { phase: 2, .. } => {
            before = values(&cluster, 0, &keys);
            cluster.kill(0);
            let takeover =
                |node: &mut embedded_server::cluster::Cluster| node.failover(Failover::Takeover);
            cluster.administer(3, takeover).expect("takes over");
            // The other masters report a working cluster even before they have heard of the takeover.
            wait_for_redirection(&nodes[1..3], keys[0], nodes[3]);
            cluster.wait_until_ok().expect("the replica leads");
            after = values(&cluster, 3, &keys);
        }
        _ => {}
    })
    .expect("a recording");
    assert_eq!(recording.outcome, Outcome::Complete);

    let pairs = || keys.iter().zip(before.iter().zip(&after));
    let lost: Vec<u64> = pairs()
        .filter(|(_, (before, after))| before != after)
        .map(|(key, _)| *key)
        .collect();
    assert!(lost.len() > keys.len() / 2, "the cut came too late");
    let record = read_back(&recording);
    assert_eq!((record.keys, record.acknowledged), (KEYS, KEYS + 300));
    assert_eq!(record.lost, lost.len() as u64, "{record:?}");
    assert_eq!(record.kept, KEYS - record.lost);
    let told = lost_writes::list(record, &plan.first().keys, usize::MAX).expect("packed by us");
    assert_eq!(told.iter().map(|one| one.key).collect::<Vec<_>>(), lost);
    let again_s = phases(&recording)[1].started_s;
    for one in &told {
        assert!(one.written_s >= again_s - 1e-4);
        match one.instead {
            FoundValue::Older(written_s) => assert!(one.key < 300 && written_s < again_s),
            FoundValue::Nothing => assert!(one.key >= 300),
            FoundValue::Unknown => panic!("{one:?}"),
        }
    }
    assert!(!recording.expectations[0].held);
}

/// A master without a replica is empty after a restart, so all of its keys count as lost writes.
#[test]
fn writes_lost_by_a_restart_are_counted() {
    let plan = workload::parse(
        "
target: { embedded-cluster: { masters: 3, cluster-node-timeout: 60000 } }
keys: { name: 'cachebench:test:{i}', count: 600 }
values: { fixed: 60b }
phases:
  - save: { keys: all }
  - mix: { for: 2s, rate: 500/s, clients: 5, operations: get }
events:
  - { phase: mix, at: 100ms, restart: master 1 }
",
    )
    .expect("a workload without flaws");
    let recording = run(&plan, |_| ()).expect("a recording");
    let record = read_back(&recording);
    assert_eq!((record.keys, record.unread), (KEYS, 0));
    assert_eq!(record.lost, keys_of_first().len() as u64);
    let told = lost_writes::list(record, &plan.first().keys, usize::MAX).expect("packed by us");
    assert!(told.iter().all(|one| one.instead == FoundValue::Nothing));
}

/// Many clients write the same few keys at the same time with deep pipelines, while other requests delete keys. The
/// server loses no write, so the run must not report one as lost.
#[test]
fn no_write_is_reported_as_lost_if_the_server_loses_none() {
    let plan = workload::parse(
        "
target: { embedded: { clock: real } }
threads: 2
keys: { count: 40 }
values: { fixed: 24b }
phases:
  - mix: { count: 30000, clients: 8, pipeline: 16, keys: 0..20, operations: { set: 50%, mset: 20%, get: 30% } }
  - parallel:
      - mix: { name: sets, count: 5000, clients: 4, pipeline: 8, keys: 0..30, operations: set }
      - mix: { name: deletes, count: 500, keys: 30..40, operations: { set: 90%, del: 10% } }
read_back: true
",
    )
    .expect("a workload without flaws");
    let recording = run(&plan, |_| ()).expect("a recording");
    let record = read_back(&recording);
    assert_eq!((record.keys, record.kept), (40, 40), "{record:?}");
    assert_eq!(record.left_out, 0);
    for phase in phases(&recording) {
        let verified = phase.verified.expect("what is read back is verified");
        assert_eq!((verified.corrupt, verified.foreign), (0, 0));
    }
}
