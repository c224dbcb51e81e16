//! Tests `cachebench capture --watch` on real servers.

use std::process::Stdio;

use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;

use super::number;
use crate::common::wait::wait_until;
use crate::common::{Kind, Server};
use crate::tool::Place;

fn store(server: &Server, prefix: &str, count: u32) {
    let script = format!(
        "for i = 1, {count} do redis.call('set', '{prefix}:' .. (7700000000 + i) .. 'x', 'private') end"
    );
    redis::cmd("EVAL")
        .arg(script)
        .arg(0)
        .exec(&mut server.connect())
        .unwrap();
}

/// Waits for three polls, each of which asks for about 2,500 idle times.
fn wait_for_poll(server: &Server) {
    let before = server.info("keyspace_hits");
    wait_until("three polls", || {
        server.info("keyspace_hits") > before + 8000
    });
}

fn count(polls: &[Value], event: &str) -> usize {
    polls
        .iter()
        .map(|poll| poll[event].as_array().unwrap().len())
        .sum()
}

#[test]
fn a_watch_keeps_its_slice_and_leaves_no_trace_through_growth_a_lost_connection_and_ctrl_c() {
    for kind in [Kind::Redis, Kind::Valkey] {
        let Some(server) = Server::start(
            kind,
            &["--maxmemory", "100mb", "--maxmemory-policy", "allkeys-lru"],
        ) else {
            continue;
        };
        store(&server, "page", 16_000);
        let place = Place::with("");
        let mut command = place.command(&format!(
            "capture {} --for 1s --watch 3m --out keys.json",
            server.url()
        ));
        let mut child = command
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .unwrap();
        wait_until("the first poll", || {
            place.folder().join("keys.json").exists()
        });
        // The hash table doubles.
        store(&server, "cart", 4000);
        server.ask::<u64>("CLIENT KILL TYPE normal");
        wait_for_poll(&server);
        kill_process(Pid::from_child(&child), Signal::INT).unwrap();
        assert_eq!(child.wait().unwrap().code(), Some(130));

        let (text, capture) = (place.text("keys.json"), place.json("keys.json"));
        assert!(!text.contains(":77000") && !text.contains("private"));
        let segment = &capture["watch"]["segments"][0];
        let (first, later) = segment["polls"].as_array().unwrap().split_at(1);
        assert_eq!(segment["share"], 0.125);
        assert!(
            (1700..2300).contains(&count(first, "stored"))
                && (350..650).contains(&count(later, "stored"))
        );
        assert_eq!(
            ["evicted", "deleted", "accessed"].map(|event| count(later, event)),
            [0; 3]
        );
        assert_eq!(number(&later.last().unwrap()["lookups"]["hits"]), 0.0);
    }
}

#[test]
fn a_watch_does_not_take_the_idle_time_of_a_shared_integer_for_that_of_its_keys() {
    let Some(server) = Server::start(Kind::Redis, &[]) else {
        return;
    };
    server.ask::<()>("MSET flag:1 1 flag:2 1 page:1 text");
    if server.ask::<u64>("OBJECT REFCOUNT flag:1") == 1 {
        return println!("SKIPPED: shared integers: this redis-server has none");
    }
    let place = Place::with("");
    place.must_end(
        0,
        &format!(
            "capture {} --for 1s --watch 2s --out keys.json",
            server.url()
        ),
    );
    assert_eq!(
        place.json("keys.json")["watch"]["segments"][0]["accesses"],
        "unknown"
    );
}
