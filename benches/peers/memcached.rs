//! Compares the CPU time per request of cachebench and memtier_benchmark on memcached, in each protocol. Both send nine reads for each
//! write of 64 bytes, with uniform keys that all exist, to the same server, in alternation.
//!
//! The CPU time of cachebench is that of its worker thread, as written in its recording; for memtier_benchmark it is that of the whole
//! process. memtier_benchmark is the program in the environment variable `CACHEBENCH_MEMTIER`, or else that in PATH.

use std::path::Path;
use std::process::Stdio;

use crate::client::{cpu_of_children, last_phase, succeed};
use crate::common::memcached::Memcached;
use crate::ratio::Spread;
use crate::{command, on_core, peer};

const CONNECTIONS: u64 = 50;
const KEYS: u64 = 100_000;
/// The measured pipeline depths, each with the number of requests in one measurement.
const SLICES: [(u32, u64); 3] = [(1, 100_000), (16, 600_000), (64, 1_000_000)];
/// Each protocol of cachebench with the one of memtier_benchmark that it is compared with. Not all of its versions have the meta protocol.
const PROTOCOLS: [(&str, &str); 3] = [
    ("meta", "memcache_text"),
    ("text", "memcache_text"),
    ("binary", "memcache_binary"),
];

pub(crate) fn measure(rounds: usize) {
    let Some(memtier) = peer(
        "memtier_benchmark",
        "CACHEBENCH_MEMTIER",
        "client CPU on memcached",
    ) else {
        return;
    };
    let Some(server) = Memcached::start_behind(&on_core("0"), "-m 256") else {
        return;
    };
    let fill = "--ratio 1:0 --key-pattern P:P -n allkeys --pipeline 16 -P memcache_text";
    run_memtier(&memtier, &server, fill);

    println!(
        "\nClient CPU on memcached, microseconds per request: {KEYS} keys, {CONNECTIONS} connections, 90% reads,"
    );
    println!(
        "medians of {rounds} rounds; ratio = cachebench / memtier_benchmark within a round: min median max"
    );
    for (ours, theirs) in PROTOCOLS {
        for (pipeline, requests) in SLICES {
            let options = format!(
                "--ratio 1:9 -n {} --pipeline {pipeline} -P {theirs}",
                requests / CONNECTIONS
            );
            let each_us = |seconds: f64| seconds * 1e6 / requests as f64;
            let round = |_| {
                let own = run_cachebench(&server, ours, (pipeline, requests));
                (
                    each_us(own),
                    each_us(run_memtier(&memtier, &server, &options)),
                )
            };
            let (own, other): (Vec<f64>, Vec<f64>) = (0..rounds).map(round).unzip();
            println!(
                "{ours:<6} pipeline {pipeline:>2}   cachebench {:6.3}   memtier_benchmark {:6.3} / {}",
                Spread::of(own.iter().copied()).median(),
                Spread::of(other.iter().copied()).median(),
                Spread::of_ratios(&own, &other)
            );
        }
    }
}

/// Returns the CPU time of the measured phase in seconds.
fn run_cachebench(server: &Memcached, protocol: &str, (pipeline, requests): (u32, u64)) -> f64 {
    let text = format!(
        "name: c\nthreads: 1\nkeys: {{ count: {KEYS} }}\nvalues: {{ fixed: 64b }}\nphases:\n  - save: {{ keys: all, pipeline: 64 }}\n  \
         - mix: {{ operations: {{ get: 90%, set: 10% }}, keys: uniform, count: {requests}, clients: {CONNECTIONS}, pipeline: {pipeline} }}\n"
    );
    let target = format!("{}?protocol={protocol}", server.url());
    let phase = last_phase(&text, &target);
    assert!(phase.errors.is_empty() && phase.misses == 0, "{phase:?}");
    phase.client_cpu_s
}

/// Returns the CPU time of the process in seconds.
fn run_memtier(program: &Path, server: &Memcached, options: &str) -> f64 {
    // The keys are as long as those of cachebench.
    let all = format!(
        "-s 127.0.0.1 -p {} -t 1 -c {CONNECTIONS} -d 64 --key-prefix memtier-test-key- --key-maximum {KEYS} --hide-histogram {options}",
        server.port
    );
    let before = cpu_of_children();
    succeed(
        command(&on_core("1"), program)
            .args(all.split(' '))
            .stdout(Stdio::null())
            .stderr(Stdio::null()),
    );
    cpu_of_children() - before
}
