//! Failovers that somebody else causes in a cluster of redis-server.

use std::process::{Child, Command};

use cachebench_model::recording::outages::longest_recovery_s;
use cachebench_model::recording::records::EventRecord;

use super::{first_repetition, redis};
use crate::common::wait::wait_until;
use crate::common::{Server, free_port, wait_while_running};
use crate::tool::{Ending, Place};

const WORKLOAD: &str = "keys: { count: 200 }
phases: [ mix: { operations: set, rate: 200/s, clients: 2, for: 1h } ]";

/// Starts three masters with a third of the slots each, and a replica for the first two of them.
pub(super) fn cluster(node_timeout_ms: u32) -> Option<Vec<Server>> {
    let start = |_| {
        let bus = free_port();
        let node = redis(&format!(
            "--cluster-enabled yes --cluster-port {bus} --cluster-node-timeout {node_timeout_ms} --repl-diskless-sync-delay 0"
        ))?;
        Some((node, bus))
    };
    let (nodes, buses): (Vec<Server>, Vec<u16>) = (0..5).map(start).collect::<Option<_>>()?;
    for (number, node) in nodes.iter().enumerate() {
        node.ask::<()>(&format!("CLUSTER SET-CONFIG-EPOCH {}", number + 1));
        if let Some(slots) = ["0 5460", "5461 10922", "10923 16383"].get(number) {
            node.ask::<()>(&format!("CLUSTER ADDSLOTSRANGE {slots}"));
        }
        for (other, bus) in nodes.iter().zip(&buses).take(number) {
            node.ask::<()>(&format!("CLUSTER MEET 127.0.0.1 {} {bus}", other.port));
        }
    }
    let all_say = |command: &str, text: &str, times: usize| {
        let says = |node: &Server| node.ask::<String>(command).matches(text).count() == times;
        wait_until(text, || nodes.iter().all(says));
    };
    all_say("CLUSTER NODES", "master", 5);
    for (master, replica) in nodes.iter().zip(&nodes[3..]) {
        replica.ask::<()>(&format!("CLUSTER REPLICATE {}", id(master)));
        wait_until("the replica is connected", || {
            master
                .ask::<String>("INFO replication")
                .contains("state=online")
        });
    }
    all_say("CLUSTER NODES", "slave", 2);
    all_say("CLUSTER INFO", "cluster_state:ok", 1);
    Some(nodes)
}

fn id(node: &Server) -> String {
    node.ask("CLUSTER MYID")
}

/// Waits until `node` is a master, and has executed further requests of the run.
fn wait_for_load(run: &mut Child, node: &Server) {
    wait_while_running(run, "the node is a master", || {
        node.ask::<String>("INFO replication")
            .contains("role:master")
    });
    let before = node.calls("set");
    wait_while_running(run, "the node gets requests", || {
        node.calls("set") > before + 30
    });
}

/// Stops the run as Ctrl-C does, and returns its events and its report.
fn stop(run: Child, place: &Place) -> (Vec<EventRecord>, String) {
    let process = run.id().to_string();
    assert!(
        Command::new("kill")
            .arg(process)
            .status()
            .unwrap()
            .success()
    );
    let ending = Ending::from(run.wait_with_output().unwrap());
    let words: Vec<&str> = ending.stdout.split_whitespace().collect();
    (first_repetition(place).events, words.join(" "))
}

#[test]
fn a_master_that_somebody_kills_gets_an_event_with_its_recovery() {
    let Some(mut nodes) = cluster(2000) else {
        return;
    };
    let place = Place::with(WORKLOAD);
    let mut run = place
        .run()
        .args(["--target", &nodes[0].url()])
        .spawn()
        .unwrap();
    wait_for_load(&mut run, &nodes[1]);
    nodes[1].kill();
    wait_for_load(&mut run, &nodes[4]);
    let (events, report) = stop(run, &place);
    let [failover] = events.as_slice() else {
        panic!("{events:?}")
    };
    assert_eq!(failover.what, "failover from master 2 to replica 2");
    let repetition = first_repetition(&place);
    let outages = repetition.outages_after(failover);
    let own = outages
        .iter()
        .find(|outage| outage.shard.as_deref() == Some("master 2"));
    assert!(
        own.is_some_and(|outage| outage.has_ended && outage.end_s() - failover.at_s >= 2.0),
        "{outages:?}"
    );
    let longest = repetition.recovery_in(&repetition.phases[0]).unwrap();
    assert_eq!(longest.first_success_s, longest_recovery_s(&outages));
    assert!(
        report.contains("keys of master 2 served again after"),
        "{report}"
    );
}

#[test]
fn an_operators_failover_is_told_from_the_workloads_and_from_a_resharding() {
    let Some(nodes) = cluster(2000) else { return };
    let place = Place::with(&format!(
        "{WORKLOAD}
target: {{ endpoint: {{ url: \"{}\", cluster: true, allow: [cluster] }} }}
events: [ {{ phase: mix, at: 300ms, failover: replica 1 }} ]",
        nodes[0].url()
    ));
    let mut run = place.run().spawn().unwrap();
    wait_for_load(&mut run, &nodes[3]);
    // The receiver of a slot comes first, because it tells the others.
    let receiver = id(&nodes[2]);
    let mut slots = (0..5460)
        .filter(|slot| nodes[3].ask::<u64>(&format!("CLUSTER COUNTKEYSINSLOT {slot}")) == 0);
    let slot = slots.next().unwrap();
    nodes[2].ask::<()>(&format!(
        "CLUSTER SETSLOT {slot} IMPORTING {}",
        id(&nodes[3])
    ));
    nodes[2].ask::<()>(&format!("CLUSTER SETSLOT {slot} NODE {receiver}"));
    wait_for_load(&mut run, &nodes[2]);
    nodes[4].ask::<()>("CLUSTER FAILOVER");
    wait_for_load(&mut run, &nodes[4]);
    let (events, report) = stop(run, &place);
    let events: Vec<&str> = events.iter().map(|event| event.what.as_str()).collect();
    let others = "failover from master 2 to replica 2";
    assert_eq!(events, ["failover replica 1", others]);
    assert!(report.contains(others), "{report}");
}

#[test]
fn a_frozen_master_is_left_before_any_request_times_out() {
    let Some(mut nodes) = cluster(2000) else {
        return;
    };
    let place = Place::with(&format!("{WORKLOAD}\ntimeouts: {{ request: 1h }}"));
    let mut run = place
        .run()
        .args(["--target", &nodes[0].url()])
        .spawn()
        .unwrap();
    wait_for_load(&mut run, &nodes[1]);
    nodes[1].signal(rustix::process::Signal::STOP);
    // The other masters refuse requests until each of them has heard of the failover.
    for master in [4, 0, 2] {
        wait_for_load(&mut run, &nodes[master]);
    }
    nodes[1].kill();
    let (events, report) = stop(run, &place);
    let repetition = first_repetition(&place);
    let outages = repetition.outages();
    let episode = outages.episodes().next().expect("an outage");
    assert!(episode.has_event(), "{events:?}");
    assert!(
        episode.0.iter().all(|outage| outage.has_ended),
        "{episode:?}"
    );
    let requests = episode.requests(|_| true).unwrap();
    let due = 200.0 * (episode.times_s().end - episode.times_s().start);
    let counted = (requests.in_time + requests.late + requests.failed) as f64;
    assert!((counted - due).abs() <= 2.0, "{episode:?}");
    assert!(requests.late > 0, "{episode:?}");
    assert!(
        report.contains("requests that were due meanwhile"),
        "{report}"
    );
}
