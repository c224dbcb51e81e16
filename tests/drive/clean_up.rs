//! Tests that deleting the keys of a run costs no more than writing them, as counted by the server.

use crate::common::Server;
use crate::courtesy::plan_with;
use crate::{redis, run};

fn stored(server: &Server) -> u64 {
    let count = redis::cmd("DBSIZE").query(&mut server.connect());
    count.expect("DBSIZE")
}

#[test]
fn only_written_keys_are_deleted_and_only_a_sample_of_the_others_is_searched() {
    for (settings, written) in [
        ("operations: set, keys: uniform", 300),
        (
            "operations: get, on_miss: set, keys: zipfian, clients: 4",
            300,
        ),
        ("operations: { get: 90%, set: 10% }, keys: uniform", 60),
        (
            "operations: 'MSET {pairs:3}', keys: uniform, rate: 5k/s",
            900,
        ),
    ] {
        let Some(server) = redis(&["--enable-debug-command", "yes"]) else {
            return;
        };
        let populate = redis::cmd("DEBUG")
            .arg("POPULATE")
            .arg(200_000)
            .exec(&mut server.connect());
        populate.expect("DEBUG POPULATE");
        let yaml =
            format!("{{ keys: {{ count: 1M }}, phases: [ mix: {{ count: 300, {settings} }} ] }}");
        run(&plan_with(&server, &yaml, "w.yaml", &[]), |_| ()).expect("a recording");
        assert_eq!(stored(&server), 200_000, "{settings}");
        // One more DEL removes the lease.
        let deleted = server.calls("del");
        assert!(
            (2..=written + 1).contains(&deleted),
            "{settings}: {deleted}"
        );
        // The search for keys of a killed run ends after 100,000 keys, and as many as the run writes.
        assert_eq!(server.calls("scan"), 101, "{settings}");
    }
}

/// A killed run leaves a lease, but a full server may evict it.
#[test]
fn keys_of_an_earlier_run_without_a_lease_cause_no_hits() {
    let Some(server) = redis(&[]) else { return };
    let left = redis::cmd("SET")
        .arg(&["cachebench:w:key-3", "old"])
        .exec(&mut server.connect());
    left.expect("SET");
    let yaml = "{ keys: { count: 1M }, phases: [ read: { keys: 0..10 } ] }";
    let recording = run(&plan_with(&server, yaml, "w.yaml", &[]), |_| ()).expect("a recording");
    assert_eq!(crate::phases(&recording)[0].hits, 0);
    assert_eq!((stored(&server), server.calls("del")), (0, 2));
}

#[test]
fn keys_of_a_killed_run_without_a_lease_are_deleted_from_a_large_server() {
    for when in ["always", "after"] {
        let Some(server) = redis(&["--enable-debug-command", "yes"]) else {
            return;
        };
        server.ask::<()>("DEBUG POPULATE 300000");
        server.ask::<()>("DEBUG POPULATE 200 cachebench:w:left");
        let yaml = format!("{{ keys: 10, clean_up: {when}, phases: [ save ] }}");
        run(&plan_with(&server, &yaml, "w.yaml", &[]), |_| ()).expect("a recording");
        assert_eq!(stored(&server), 300_000, "{when}");
    }
}
