//! Measures the CPU time of servers per operation. redis-benchmark sends the same requests to each of them.

use std::path::Path;
use std::process::Stdio;

use crate::common::{Kind, Server, program_or_skip};
use crate::ratio::Spread;
use crate::{command, on_core};

/// Number of connections that redis-benchmark opens, which is its default.
pub(crate) const CONNECTIONS: &str = "50";
/// The value that write commands such as SET store. It has 64 bytes, as in published benchmarks.
pub(crate) const VALUE: &str = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef";
/// Maximum number of members in the sorted set that ZADD writes.
const MEMBERS: u64 = 100_000;

/// An operation that redis-benchmark sends to the servers.
struct Operation {
    name: &'static str,
    words: &'static [&'static str],
    /// The measured pipeline depths, each with the number of requests in one measurement, which takes about half a
    /// second.
    slices: &'static [(u32, u64)],
    /// Number of different keys, fields or members from which redis-benchmark draws at random; `None` for the number of
    /// keys in the server.
    draws_of: Option<u64>,
}

const BATCHED: &[(u32, u64)] = &[(16, 300_000), (64, 600_000)];
const SINGLE_AND_BATCHED: &[(u32, u64)] = &[(1, 40_000), (16, 300_000), (64, 600_000)];
const LONG: &[(u32, u64)] = &[(16, 80_000), (64, 150_000)];

const OPERATIONS: &[Operation] = &[
    Operation::new("GET", &["GET", "key:__rand_int__"], SINGLE_AND_BATCHED),
    Operation::new(
        "SET",
        &["SET", "key:__rand_int__", VALUE],
        SINGLE_AND_BATCHED,
    ),
    Operation::new("INCR", &["INCR", "counter:__rand_int__"], BATCHED),
    Operation::new("LPUSH", &["LPUSH", "list", VALUE], BATCHED),
    Operation::new(
        "HSET",
        &["HSET", "hash", "field:__rand_int__", VALUE],
        BATCHED,
    ),
    Operation {
        draws_of: Some(MEMBERS),
        ..Operation::new(
            "ZADD",
            &["ZADD", "sorted", "__rand_int__", "member:__rand_int__"],
            BATCHED,
        )
    },
    Operation::new("MGET 10", &MGET, LONG),
];

const MGET: [&str; 11] = {
    let mut words = ["key:__rand_int__"; 11];
    words[0] = "MGET";
    words
};

impl Operation {
    const fn new(
        name: &'static str,
        words: &'static [&'static str],
        slices: &'static [(u32, u64)],
    ) -> Self {
        Self {
            name,
            words,
            slices,
            draws_of: None,
        }
    }
}

/// Measures the CPU time of all installed servers, and prints a line for each operation and pipeline depth.
pub(crate) fn measure(rounds: usize, keys: u64) {
    let Some(generator) = program_or_skip("redis-benchmark", "server CPU per operation") else {
        return;
    };
    if on_core("0").is_empty() {
        println!(
            "SKIPPED: pinning to cores: no taskset, or one core only; the figures scatter more"
        );
    }
    let directives = ["--maxmemory", "0"];
    let start = |kind| Server::start_behind(&on_core("0"), kind, &directives);
    let servers: Vec<_> = Kind::ALL.into_iter().filter_map(start).collect();
    servers.iter().for_each(|server| fill(server, keys));

    println!(
        "\nServer CPU, microseconds per operation: {keys} keys, {CONNECTIONS} connections, 16-byte keys, 64-byte values,"
    );
    println!(
        "medians of {rounds} rounds; ratio = cachebench / peer within a round: min median max; user = the same of the time \
         outside of the kernel, which costs all of them alike, over all rounds"
    );
    for operation in OPERATIONS {
        for &(pipeline, requests) in operation.slices {
            let slice = Slice {
                generator: &generator,
                operation,
                pipeline,
                requests,
                keys,
            };
            let series = in_rounds(&servers, rounds, requests, |server| slice.run(server.port));
            print_line(
                &format!("{:7} pipeline {pipeline:>2}", operation.name),
                &servers,
                &series,
            );
        }
    }
}

/// Measures the CPU time of all installed servers for half GET and half SET of small values.
pub(crate) fn measure_mix(rounds: usize) {
    let Some(generator) = program_or_skip("redis-benchmark", "server CPU per request") else {
        return;
    };
    let start = |kind| Server::start_behind(&on_core("0"), kind, &["--maxmemory", "0"]);
    let mut servers: Vec<_> = Kind::ALL.into_iter().filter_map(start).collect();
    servers.extend(Server::start_redis8_behind(&on_core("0")));
    println!(
        "\nServer CPU, microseconds per request: half GET and half SET of 32 bytes, 100000 keys, {CONNECTIONS} connections"
    );
    let operation = Operation::new("", &["-t", "set,get", "-d", "32"], &[]);
    for (pipeline, requests) in [(1, 100_000), (16, 1_000_000), (64, 2_000_000)] {
        let slice = Slice {
            generator: &generator,
            operation: &operation,
            pipeline,
            requests,
            keys: 100_000,
        };
        let series = in_rounds(&servers, rounds, 2 * requests, |server| {
            slice.run(server.port)
        });
        print_line(&format!("pipeline {pipeline:>2}"), &servers, &series);
    }
}

/// Writes `key:000000000000` and the following keys, which are those that redis-benchmark uses.
pub(crate) fn fill(server: &Server, keys: u64) {
    let mut connection = server.connect();
    for from in (0..keys).step_by(10_000) {
        let mut pipe = redis::pipe();
        for key in from..keys.min(from + 10_000) {
            pipe.cmd("SET")
                .arg(format!("key:{key:012}"))
                .arg(VALUE)
                .ignore();
        }
        pipe.query::<()>(&mut connection)
            .expect("the server takes the keys");
    }
}

/// One measurement, which is repeated on each server: a number of requests of the same operation.
struct Slice<'a> {
    generator: &'a Path,
    operation: &'a Operation,
    pipeline: u32,
    requests: u64,
    keys: u64,
}

/// The CPU times of one server in all rounds.
#[derive(Clone, Default)]
pub(crate) struct Series {
    /// CPU microseconds per operation in each round.
    per_operation: Vec<f64>,
    /// CPU time in user mode in seconds, summed over all rounds.
    user_s: f64,
}

/// Measures the CPU time that every server needs for `load`, once per round. Each round begins with another server.
pub(crate) fn in_rounds(
    servers: &[Server],
    rounds: usize,
    requests: u64,
    load: impl Fn(&Server),
) -> Vec<Series> {
    let mut series = vec![Series::default(); servers.len()];
    for round in 0..rounds {
        for turn in 0..servers.len() {
            let at = (round + turn) % servers.len();
            let (server, series) = (&servers[at], &mut series[at]);
            let (before, user_before) = (server.cpu(), server.user_cpu());
            load(server);
            let took_us = (server.cpu() - before).as_secs_f64() * 1e6;
            series.per_operation.push(took_us / requests as f64);
            series.user_s += (server.user_cpu() - user_before).as_secs_f64();
        }
    }
    series
}

impl Slice<'_> {
    fn run(&self, port: u16) {
        let draws_of = self.operation.draws_of.unwrap_or(self.keys).to_string();
        let (requests, pipeline) = (self.requests.to_string(), self.pipeline.to_string());
        let mut load = command(&on_core("1"), self.generator);
        load.args(["-p", &port.to_string(), "-c", CONNECTIONS, "-q"])
            .args(["-n", &requests, "-r", &draws_of, "-P", &pipeline])
            .args(self.operation.words);
        let status = load
            .stdout(Stdio::null())
            .status()
            .expect("redis-benchmark runs");
        assert!(status.success(), "redis-benchmark: {status}");
    }
}

pub(crate) fn print_line(what: &str, servers: &[Server], series: &[Series]) {
    let ours = &series[0];
    let medians = servers.iter().zip(series).map(|(server, series)| {
        let median = Spread::of(series.per_operation.iter().copied()).median();
        format!("{} {median:6.3}", server.name)
    });
    let ratios = servers.iter().zip(series).skip(1).map(|(server, theirs)| {
        format!(
            "/ {} {}, user {:.2}",
            server.name,
            Spread::of_ratios(&ours.per_operation, &theirs.per_operation),
            ours.user_s / theirs.user_s
        )
    });
    let line: Vec<_> = medians.chain(ratios).collect();
    println!("{what}   {}", line.join("   "));
}
