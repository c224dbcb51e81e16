//! Measures the CPU time of servers per write while each write displaces a key: by eviction, or because keys expire.

use std::path::Path;
use std::process::Stdio;

use crate::common::{Kind, Server, program_or_skip};
use crate::cpu::{CONNECTIONS, Series, in_rounds, print_line};
use crate::{command, on_core};

const VALUE_BYTES: usize = 200;
const PIPELINE: &str = "64";
const FEW_CONNECTIONS: &str = "4";
const REQUESTS: u64 = 400_000;
/// So many names that nearly every write adds a key.
const NAMES: &str = "2000000000";
/// A TTL that no key reaches during the measurement, and one that every key reaches.
const LONG_TTL: [&str; 2] = ["EX", "100000"];
const SHORT_TTL: [&str; 2] = ["PX", "100"];

/// Prints a line for each eviction policy of Redis with `keys` keys in memory, and one for writes that expire.
pub(crate) fn measure(rounds: usize, keys: u64) {
    let Some(generator) = program_or_skip("redis-benchmark", "server CPU per evicting write")
    else {
        return;
    };
    println!(
        "\nServer CPU, microseconds per SET of a new key in a full cache: {keys} keys, {VALUE_BYTES}-byte values, pipeline {PIPELINE}"
    );
    let start = |kind| Server::start_behind(&on_core("0"), kind, &["--maxmemory", "0"]);
    let servers: Vec<_> = Kind::ALL.into_iter().filter_map(start).collect();
    for server in &servers {
        write(&generator, server, keys, LONG_TTL, CONNECTIONS);
        configure(server, "maxmemory", &server.info("used_memory").to_string());
    }
    let flood = |ttl, connections| -> Vec<Series> {
        in_rounds(&servers, rounds, REQUESTS, |server| {
            write(&generator, server, REQUESTS, ttl, connections)
        })
    };
    for policy in [
        "allkeys-lru",
        "allkeys-lfu",
        "allkeys-random",
        "volatile-lru",
        "volatile-lfu",
        "volatile-random",
        "volatile-ttl",
    ] {
        servers
            .iter()
            .for_each(|server| configure(server, "maxmemory-policy", policy));
        for connections in [CONNECTIONS, FEW_CONNECTIONS] {
            print_line(
                &format!("{policy:15} {connections:>2} connections"),
                &servers,
                &flood(LONG_TTL, connections),
            );
        }
    }
    servers
        .iter()
        .for_each(|server| configure(server, "maxmemory", "0"));
    print_line(
        &format!("{:30}", "expiring"),
        &servers,
        &flood(SHORT_TTL, CONNECTIONS),
    );
}

fn configure(server: &Server, directive: &str, value: &str) {
    redis::cmd("CONFIG")
        .arg(&["SET", directive, value])
        .query::<()>(&mut server.connect())
        .expect("the server takes the directive");
}

fn write(generator: &Path, server: &Server, requests: u64, ttl: [&str; 2], connections: &str) {
    let status = command(&on_core("1"), generator)
        .args(["-p", &server.port.to_string(), "-c", connections, "-q"])
        .args(["-n", &requests.to_string(), "-r", NAMES, "-P", PIPELINE])
        .args(["SET", "key:__rand_int__", &"x".repeat(VALUE_BYTES)])
        .args(ttl)
        .stdout(Stdio::null())
        .status()
        .expect("redis-benchmark runs");
    assert!(status.success(), "redis-benchmark: {status}");
}
