//! Failovers that somebody else causes in a cluster of redis-server.

use std::process::{Child, Command};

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
    let own = failover
        .recoveries
        .iter()
        .find(|one| one.node == "master 2");
    let served_s = own.and_then(|one| one.first_success_s);
    assert!(served_s.is_some_and(|time| time >= 2.0), "{failover:?}");
    let repetition = first_repetition(&place);
    let longest = repetition.recovery_in(&repetition.phases[0]).unwrap();
    assert_eq!(longest.first_success_s, failover.recovery_s());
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
    assert!(events[0].recovery_s().is_some(), "{events:?}");
    let recording = place.json("out/recording.json");
    let outage = &recording["cells"][0]["repetitions"][0]["phases"][0]["outages"][0];
    let count = |name: &str| outage["requests"][name].as_f64().unwrap();
    let due = 200.0 * outage["length_s"].as_f64().unwrap();
    let counted = count("in_time") + count("late") + count("failed");
    assert!((counted - due).abs() <= 2.0, "{outage}");
    assert!(count("late") > 0.0, "{outage}");
    assert!(
        report.contains("requests that were due meanwhile"),
        "{report}"
    );
}
