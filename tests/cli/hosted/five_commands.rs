//! A user with few rights: only PING, GET, SET, EXISTS and DEL, and only keys with a prefix.

use std::fs;

use super::{REPLAY, keys, phases, redis, trace};
use crate::common::Server;
use crate::tool::Place;

/// Adds a user with these rights and a key of others, and returns the options to run as this user.
fn with_few_rights(server: &Server, more: &str) -> String {
    server.ask::<()>(&format!(
        "ACL SETUSER ann on >pw ~team:* +ping +get +set +exists +del{more}"
    ));
    server.ask::<()>("SET team:w:theirs 1");
    format!(
        "--out out --quiet --target redis://ann:pw@127.0.0.1:{} --key-prefix team:",
        server.port
    )
}

#[test]
fn a_replay_deletes_its_keys_and_those_of_a_killed_run_without_scan() {
    let Some(server) = redis("") else { return };
    let options = with_few_rights(&server, "");
    server.ask::<()>("MSET team:cachebench:w:7 old team:cachebench:w:cachebench-run ended");
    let place = Place::with(REPLAY);
    fs::write(place.folder().join("trace.txt"), trace()).unwrap();
    place.must_end(0, &format!("run workload.yaml {options}"));
    let recording = place.recording();
    assert_eq!(
        (phases(&recording)[0].hits, phases(&recording)[0].misses),
        (600, 300)
    );
    assert_eq!(keys(&server), ["team:w:theirs"]);
}

#[test]
fn keys_of_logs_and_templates_are_deleted_without_scan() {
    let Some(server) = redis("") else { return };
    let options = with_few_rights(&server, " +hset +renamenx");
    let place = Place::with(
        "name: w\nkeys: { count: 20 }\nphases:\n  - replay: { file: log.txt, format: monitor, on_miss: set }\n  \
         - mix: { operations: { \"SET user:{key} 1\": 50%, set: 50% }, count: 60 }\n",
    );
    let commands = [
        (0, "SET a 1"),
        (3, "HSET h f 1"),
        (0, "GET absent"),
        (0, "MOVE a 2"),
    ];
    let line = |(database, command): (u32, &str)| {
        format!(
            "1700000000.000001 [{database} 127.0.0.1:1] \"{}\"\n",
            command.replace(' ', "\" \"")
        )
    };
    fs::write(place.folder().join("log.txt"), commands.map(line).concat()).unwrap();
    place.must_end(0, &format!("run workload.yaml {options}"));
    assert_eq!((server.calls("hset"), server.calls("renamenx")), (1, 1));
    assert_eq!(keys(&server), ["team:w:theirs"]);
}

#[test]
fn random_names_are_not_written_without_scan() {
    let Some(server) = redis("") else { return };
    let options = with_few_rights(&server, "");
    let place = Place::with(
        "keys: { count: 5 }\nphases: [ mix: { operations: { \"SET n:{number:1..99} 1\": 100% }, count: 5 } ]\n",
    );
    place
        .must_end(1, &format!("run workload.yaml {options}"))
        .must_be(1, &["SCAN"]);
    assert_eq!(keys(&server), ["team:w:theirs"]);
}

#[test]
fn a_replay_runs_beside_keys_of_others_only_if_it_fits() {
    let Some(server) = redis("--maxmemory 4mb --maxmemory-policy allkeys-lru") else {
        return;
    };
    server.ask::<()>("SET health ok");
    let place = Place::with(REPLAY);
    fs::write(place.folder().join("trace.txt"), trace()).unwrap();
    let line = format!(
        "run workload.yaml --out out --quiet --target {}",
        server.url()
    );
    let stopped = ["the run was stopped", "the next write"];
    place
        .must_end(1, &format!("{line} --set values.fixed=20kb"))
        .must_be(1, &stopped);
    // One short command of a log can make a large value. A run that has sent nothing counts as refused.
    let log = "--set phases.replay.file=log.txt --set phases.replay.format=monitor";
    for (command, code) in [
        (r#""SETRANGE" "a" "9000000" "x""#, 2),
        (r#""SUNIONSTORE" "a" "b""#, 0),
    ] {
        fs::write(
            place.folder().join("log.txt"),
            format!("1700000000.000001 [0 127.0.0.1:1] {command}\n"),
        )
        .unwrap();
        place.must_end(code, &format!("{line} {log}"));
    }
    let copying = "keys: { count: 5 }\nphases: [ mix: { operations: { \"COPY {key} {key}:b\": 100% }, count: 5 } ]\n";
    Place::with(copying).must_end(0, &line);
    assert_eq!(server.info("evicted_keys"), 0);
    assert!(server.info("used_memory_peak") < 4 << 20);
    let before = server.calls("set");
    place.must_end(0, &line);
    assert_eq!(
        (server.calls("set") - before, keys(&server)),
        (300, vec!["health".to_owned()])
    );
}
