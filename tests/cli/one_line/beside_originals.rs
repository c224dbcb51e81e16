//! A server sees the same commands, counts, key ranges and sizes from cachebench as from the tool whose command line it gets.
//!
//! The ranges are so small that random requests reach every number in them.

use std::path::{Path, PathBuf};
use std::process::Command;

use super::seen::{Seen, words};
use crate::common::{Kind, Server, program_or_skip};
use crate::tool::cachebench;

/// Command lines of redis-benchmark. After ` # ` follow the writes with which `bench` prepares a test that only reads.
const REDIS: [&str; 20] = [
    "-n 6 -c 1 -t ping,set,get,incr,lpush,rpush,lpop,rpop,sadd,hset,spop,zadd,zpopmin,lrange,mset",
    "-n 60 -c 2 -r 2 -t lrange_300,lrange_600,mset,zadd,hset,incr",
    "-t set -n 10 -c 1",
    "-t get -n 10 -c 3 # 1 x db0 set key:",
    "-t get,SET -n 160 -r 5 -c 4",
    "-t set -n 160 -r 5 -c 2 -d 100 -P 16",
    "-t set -n 10 -c 1 -P 4",
    "-t ping -n 10 -c 1",
    "-t incr -n 100 -r 3 -c 2 --dbnum 3",
    "-t lpush,lpop,rpush,rpop -n 8 -c 2 -d 17",
    "-t lrange_100 -n 5 -c 1",
    "-t mset -n 100 -r 3 -c 2 -d 9",
    "-t sadd,spop,hset -n 100 -r 3 -c 2",
    "-t zadd,zpopmin -n 100 -r 3 -c 2",
    "-t set -n 10 -c 1 -k 0",
    "-t set -n 100 -r 0 -c 2 -3",
    "-n 100 -r 3 -c 2 sadd numbers __rand_int__",
    "-n 100 -r 3 -c 2 sismember a:__rand_int__:b:__rand_int__ 'x {y} \"z\"'",
    "-n 7 -c 1 lrange mylist 0 -1",
    "-n 7 -c 1 getset name ''",
];

/// Command lines that only valkey-benchmark accepts. Those with `--sequential` have no randomness.
const VALKEY: [&str; 7] = [
    "-t mget,xadd -n 100 -r 3 -c 2 # 3 x db0 set key:",
    "-t set -n 25 -r 10 -c 1 --sequential",
    "-n 12 -r 100 -c 1 --sequential zadd z __rand_int__ e:__rand_1st__",
    "-n 6 -r 100 -c 1 --sequential sadd s __rand_int__ __rand_int__",
    "-n 100 -r 3 -c 2 -d 20 set k:__rand_1st__:__rand_1st__ __data__",
    "-n 400 -r 3 -c 2 -- multi ; set key:__rand_int__ __data__ ; incr counter ; exec",
    "-n 300 -r 3 -c 1 -P 2 -- 2 set a:__rand_int__ __data__ ; get b:__rand_int__",
];

fn ours(subcommand: &str, server: &Server, line: &str) -> Command {
    let mut command = cachebench();
    let quiet = if subcommand == "bench" {
        "-q"
    } else {
        "--quiet"
    };
    command.args([
        subcommand,
        quiet,
        "-h",
        "127.0.0.1",
        "-p",
        &server.port.to_string(),
    ]);
    command.args(words(line));
    command
}

fn theirs(program: &Path, server: &Server, line: &str) -> Command {
    let mut command = Command::new(program);
    command
        .args(["-h", "127.0.0.1", "-p", &server.port.to_string()])
        .args(words(line));
    command
}

fn compare(program: &str, lines: &[&str]) {
    let Some(program) = program_or_skip(program, "bench beside the original") else {
        return;
    };
    let server = Server::start(Kind::Cachebench, &[]).unwrap();
    for line in lines {
        let (line, writes) = line.split_once(" # ").unwrap_or((line, ""));
        let summary =
            |mut command| Seen::of(&server, &mut command).summary(line.contains("--sequential"));
        let expected = summary(theirs(&program, &server, line));
        assert!(!expected.is_empty(), "{line}");
        let sent = summary(ours("bench", &server, line));
        let is_preparation =
            |row: &&str| !writes.is_empty() && row.trim_start().starts_with(writes);
        let (preparations, tests): (Vec<_>, Vec<_>) = sent.lines().partition(is_preparation);
        assert_eq!(
            preparations.len(),
            usize::from(!writes.is_empty()),
            "{line}: {sent}"
        );
        assert_eq!(tests, expected.lines().collect::<Vec<_>>(), "{line}");
    }
}

#[test]
fn bench_sends_what_redis_benchmark_sends() {
    compare("redis-benchmark", &REDIS);
}

#[test]
fn bench_sends_what_valkey_benchmark_sends() {
    compare("valkey-benchmark", &VALKEY);
}

/// Command lines of memtier_benchmark, each followed by the summary of what that program has sent. Lines without randomness have sums.
const MEMTIER: &str = include_str!("memtier_benchmark.txt");

/// Returns the text of [`MEMTIER`] for another program.
fn summaries(command: impl Fn(&Server, &str) -> Command) -> String {
    let server = Server::start(Kind::Cachebench, &[]).unwrap();
    let with_summary = |line: &str| {
        let is_random = line.contains(":R")
            || line.contains("-range")
            || line.contains("--distinct-client-seed");
        let seen = Seen::of(&server, &mut command(&server, line));
        format!("{line}\n{}", seen.summary(!is_random))
    };
    let lines = MEMTIER.lines().filter(|line| !line.starts_with(' '));
    lines.map(with_summary).collect()
}

fn must_be_as_observed(found: &str) {
    let mut lines = found.lines().zip(MEMTIER.lines());
    let first = lines.find(|(found, observed)| found != observed);
    assert!(found == MEMTIER, "{first:#?} in\n{found}");
}

#[test]
fn memtier_sends_what_memtier_benchmark_was_seen_to_send() {
    must_be_as_observed(&summaries(|server, line| ours("memtier", server, line)));
}

/// The variable CACHEBENCH_MEMTIER can name the program, because it has no package in many distributions.
#[test]
fn memtier_benchmark_still_sends_that() {
    let named = std::env::var_os("CACHEBENCH_MEMTIER").map(PathBuf::from);
    let Some(program) =
        named.or_else(|| program_or_skip("memtier_benchmark", "memtier beside the original"))
    else {
        return;
    };
    must_be_as_observed(&summaries(|server, line| theirs(&program, server, line)));
}
