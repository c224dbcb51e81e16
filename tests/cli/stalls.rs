//! Stalls that another client causes on real servers, from the load generator to the answer. The rules have unit tests.

use std::thread;

use crate::common::wait::wait_until;
use crate::common::{Kind, Server};
use crate::tool::{Ending, Place};

const WORKLOAD: &str = "keys: 50
threads: 1
phases:
  - save: { pipeline: 16 }
  - mix: { operations: get, clients: 2, rate: 200/s, for: 4s }
";

fn redis() -> Option<Server> {
    Server::start(Kind::Redis, &["--enable-debug-command", "yes"])
}

/// Runs the workload on `target` while a client with a name blocks `server` for 0.7 s.
fn stalled(server: &Server, place: &Place, target_and_options: &str) -> Ending {
    let hits = server.info("keyspace_hits");
    thread::scope(|scope| {
        scope.spawn(|| {
            wait_until("the load has begun", || {
                server.info("keyspace_hits") > hits + 50
            });
            let mut commands = redis::pipe();
            commands.cmd("CLIENT").arg(&["SETNAME", "nightly-cleanup"]);
            commands.cmd("DEBUG").arg(&["SLEEP", "0.7000e0"]);
            commands.exec(&mut server.connect()).unwrap();
        });
        place.must_end(
            0,
            &format!("run workload.yaml --out out --target {target_and_options}"),
        )
    })
}

#[track_caller]
fn must_say(ending: &Ending, words: &str) {
    let text = ending
        .stdout
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ");
    assert!(text.contains(words), "{}", ending.stdout);
}

#[test]
fn the_command_of_another_client_is_named_but_neither_its_arguments_nor_the_client() {
    let Some(server) = redis() else { return };
    let place = Place::with(WORKLOAD);
    must_say(
        &stalled(&server, &place, &server.url()),
        "DEBUG from another client",
    );
    let recording = place.text("out/recording.json");
    assert!(!recording.contains("nightly-cleanup") && !recording.contains("0.7000e0"));
    assert!(
        place
            .text("out/plots/latency_over_time.svg")
            .contains("DEBUG from another client")
    );
    must_say(
        &place.must_end(3, "gate out --objective mix.stalls.max<500ms"),
        "DEBUG from another client",
    );
    let named = stalled(&server, &place, &format!("{} --show-names", server.url()));
    must_say(&named, "DEBUG from client nightly-cleanup");
}

#[test]
fn without_info_a_stall_is_found_and_a_note_says_why_it_has_no_cause() {
    let Some(server) = redis() else { return };
    server.ask::<()>("ACL SETUSER app on >secret ~* +@all -@dangerous");
    let target = format!("redis://app:secret@127.0.0.1:{}", server.port);
    let ending = stalled(&server, &Place::with(WORKLOAD), &target);
    must_say(
        &ending,
        "a cause could not be looked for, because the server, or a proxy before it, refuses INFO",
    );
}

#[test]
fn of_sharded_servers_the_stalled_one_is_named() {
    let (Some(healthy), Some(slow)) = (redis(), redis()) else {
        return;
    };
    let place = Place::with(WORKLOAD);
    let target = format!(
        "{},127.0.0.1:{} --output-format json",
        healthy.url().trim_end_matches("/0"),
        slow.port
    );
    let result: serde_json::Value =
        serde_json::from_str(&stalled(&slow, &place, &target).stdout).unwrap();
    let stalls = result["stalls"][0]["list"].as_array().unwrap();
    let blamed = stalls.iter().filter(|stall| stall["detail"] == "DEBUG");
    let node = format!("127.0.0.1:{}", slow.port);
    assert_eq!(
        blamed.map(|stall| &stall["node"]).collect::<Vec<_>>(),
        [node.as_str()]
    );
    let nodes = result["nodes"].as_array().unwrap();
    let slow_nodes = nodes.iter().filter(|node| node["is_slow"] == true);
    assert_eq!(
        slow_nodes.map(|node| &node["node"]).collect::<Vec<_>>(),
        [node.as_str()]
    );
}

#[test]
fn reads_wait_for_a_replica_that_stalls() {
    let delay = ["--repl-diskless-sync-delay", "0"];
    let Some(master) = Server::start(Kind::Redis, &delay) else {
        return;
    };
    let port = master.port.to_string();
    let options = [
        "--enable-debug-command",
        "yes",
        "--replicaof",
        "127.0.0.1",
        &port,
    ];
    let replica = Server::start(Kind::Redis, &options).unwrap();
    wait_until("the replica is online", || {
        master
            .ask::<String>("INFO replication")
            .contains("state=online")
    });
    let place = Place::with(&WORKLOAD.replace("clients: 2", "clients: 2, read_from: replicas"));
    let ending = stalled(&replica, &place, &master.url());
    must_say(
        &ending,
        &format!("127.0.0.1:{} DEBUG from another client", replica.port),
    );
    assert_eq!(master.info("keyspace_hits"), 0);
}
