//! A server behind a proxy that delays its replies. The rules have unit tests, and `tests/applications/score_network.py` has lost
//! packets, a full link and a CPU quota.

use std::thread;
use std::time::Duration;

use crate::common::wait::wait_until;
use crate::common::{Kind, Server};
use crate::tool::Place;

fn url_at(server: &Server, round_trip_ms: u64) -> String {
    let port = server.port_behind(Duration::from_millis(round_trip_ms));
    format!("redis://127.0.0.1:{port}")
}

fn in_one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn the_calibration_and_the_load_are_batched_and_leave_the_wanted_number_of_keys() {
    let Some(server) = Server::start(Kind::Redis, &[]) else {
        return;
    };
    let place = Place::with(
        "keys: 6000\nvalues: { fixed: 1000b }\ncapacity: { keys: 4000 }\nphases: [ save ]\n\
         compare: { maxmemory-policy: [allkeys-lru, noeviction] }\nsurvival: { groups: { saved: 0..6000 } }\n\
         expect: [ survival.saved > 66%, survival.saved < 67.4% ]",
    );
    let line = format!(
        "run workload.yaml --out out --allow config --target {}",
        url_at(&server, 5)
    );
    place.must_end(0, &line);
    let recording = place.json("out/recording.json");
    let save = &recording["cells"][0]["repetitions"][0]["phases"][0];
    assert!(save["network"]["round_trip_s"].as_f64().unwrap() >= 0.005);
    assert!(save["network"]["batch"].as_u64().unwrap() >= 100);
    assert!(in_one_line(&place.text("out/report.html")).contains("were sent in batches"));
    // The server has read many commands at a time, also in the calibration.
    assert!(server.info("total_reads_processed") < server.calls("set") / 5);
}

#[test]
fn an_objective_below_the_round_trip_needs_no_search() {
    let Some(server) = Server::start(Kind::Redis, &[]) else {
        return;
    };
    let (place, url) = (Place::with(""), url_at(&server, 5));
    let ending = place.must_end(
        0,
        &format!("bench {url} -r 100 --out out --highest-rate p99<2ms"),
    );
    let reason = "because the idle round trip to the server is";
    assert!(
        in_one_line(&ending.stdout).contains(reason),
        "{}",
        ending.stdout
    );
    let mix = &place.json("out/recording.json")["cells"][0]["repetitions"][0]["phases"][1];
    assert_eq!(mix["search"]["trials"].as_array().unwrap().len(), 1);

    let place = Place::with("keys: 10\nphases: [ read ]\nexpect: [ read.latency.p99 < 2ms ]");
    let ending = place.must_end(3, &format!("run workload.yaml --out out --target {url}"));
    assert!(
        in_one_line(&ending.stderr).contains(reason),
        "{}",
        ending.stderr
    );
}

#[test]
fn pings_find_a_stall_of_a_distant_server_and_write_nothing() {
    let Some(server) = Server::start(Kind::Redis, &["--enable-debug-command", "yes"]) else {
        return;
    };
    let line = format!(
        "bench {} -c 1 --rps 20 --duration 4 --out out ping",
        url_at(&server, 20)
    );
    let ending = thread::scope(|scope| {
        scope.spawn(|| {
            wait_until("the load has begun", || server.calls("ping") > 40);
            server.ask::<()>("DEBUG SLEEP 0.14");
        });
        Place::with("").must_end(0, &line)
    });
    assert!(
        in_one_line(&ending.stderr).contains("DEBUG from another client"),
        "{}",
        ending.stderr
    );
    assert!(!ending.stderr.contains("[0m"), "{}", ending.stderr);
    assert_eq!(server.info("rdb_changes_since_last_save"), 0);
}
