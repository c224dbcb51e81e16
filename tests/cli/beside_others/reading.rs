//! Tests that a read-only run evicts no more keys of other applications than the manual allows, by the server's own count of evictions.

use super::servers::{MIB, Shared};
use crate::common::Kind;
use crate::tool::{Ending, Place};

const RUN: &str = "run workload.yaml --quiet --out out --target URL";

fn end_of(shared: &Shared, workload: &str, line: &str) -> Ending {
    Ending::of(&mut Place::with(workload).command(&line.replace("URL", &shared.url())))
}

/// Sends `command` for the keys `page:0` to `page:199` in their order, with 160 requests in flight.
fn reading(command: &str) -> String {
    format!(
        "keys: {{ existing: true, name: 'page:{{i}}', count: 200 }}\n\
         phases: [ mix: {{ operations: {{ '{command}': 100% }}, order: sequential, count: 200, clients: 10, pipeline: 16 }} ]"
    )
}

/// Gives each of 200 keys a value of 10 bytes with `command`, except that the last `large` ones get `bytes`.
fn fill(shared: &Shared, command: &str, large: u32, bytes: usize) {
    for node in &shared.nodes {
        let mut connection = node.connect();
        for key in 0..200 {
            let value = "x".repeat(if key < 200 - large { 10 } else { bytes });
            let line = command
                .replace("{i}", &key.to_string())
                .replace("{value}", &value);
            let words: Vec<&str> = line.split(' ').collect();
            // A node of a cluster refuses the keys of the other nodes.
            let _ = redis::cmd(words[0]).arg(&words[1..]).exec(&mut connection);
        }
    }
}

#[test]
fn a_full_cache_loses_at_most_a_hundredth_of_its_memory() {
    let pages = |clients: u32| {
        format!(
            "keys: {{ existing: true, name: 'page:{{i}}', count: 200 }}\n\
             phases: [ read: {{ keys: uniform, clients: {clients}, pipeline: 16, count: 500 }} ]"
        )
    };
    // The limit is about 80 MiB, and the oldest keys have 1 KiB each.
    for (workload, line, code, most) in [
        (pages(2), RUN, 0, 800),
        (pages(50), RUN, 2, 110),
        (String::new(), "bench URL -q -t get", 2, 110),
        (String::new(), "bench URL -q -t set -c 1", 2, 110),
    ] {
        let Some(shared) = Shared::single(Kind::Redis, 50_000) else {
            return;
        };
        let server = &shared.nodes[0];
        fill(&shared, "SET page:{i} {value}", 200, 100_000);
        // One key in a hundred is enough for the first look to find some that `bench` has kept.
        (0..500).for_each(|key| server.ask::<()>(&format!("SET cachebench:bench:{key} 1")));
        shared.leave_free(|_| 0);
        let before = server.info("evicted_keys");
        end_of(&shared, &workload, line).must_be(code, &[]);
        let evicted = server.info("evicted_keys") - before;
        assert!(evicted <= most, "{workload} {line}: {evicted}");
    }
}

#[test]
fn a_server_that_cannot_evict_is_not_filled_by_readers() {
    for policy in ["noeviction", "volatile-lru"] {
        let Some(shared) = Shared::single(Kind::Redis, 0) else {
            return;
        };
        let server = &shared.nodes[0];
        fill(&shared, "SET page:{i} {value}", 200, 100_000);
        server.ask::<()>(&format!("CONFIG SET maxmemory-policy {policy}"));
        shared.leave_free(|_| 2 * MIB);
        end_of(&shared, &reading("GET {key}"), RUN).must_be(0, &[]);
        assert!(
            server.info("used_memory_peak") < server.info("maxmemory"),
            "{policy}"
        );
        shared.leave_free(|_| 0);
        end_of(&shared, &reading("GET {key}"), RUN).must_be(2, &["the server is full"]);
    }
}

/// Commands that write the keys, and commands that read them.
const READS: [(&str, &str); 9] = [
    ("SET page:{i} {value}", "GET {key}"),
    ("SET page:{i} {value}", "MGET {key} {key}"),
    ("SET page:{i}:body {value}", "GET {key}:body"),
    ("SET other:{i} {value}", "GET other:{number:0..200}"),
    (
        "HSET page:{i} a 1 b 1 c 1 d 1 e 1 f 1 g 1 h 1 i 1 j 1 k 1 body {value}",
        "HGETALL {key}",
    ),
    ("HSET page:{i} body {value}", "HGET {key} body"),
    ("RPUSH page:{i} {value}", "LRANGE {key} 0 9"),
    ("SADD page:{i} {value}", "SMEMBERS {key}"),
    ("SADD page:{i} {value}", "SRANDMEMBER {key}"),
];

#[test]
fn large_values_after_small_ones_are_fetched_in_turn() {
    for (write, read) in READS {
        let Some(shared) = Shared::single(Kind::Redis, 500) else {
            return;
        };
        fill(&shared, write, 40, 300_000);
        shared.leave_free(|_| 4 * MIB);
        end_of(&shared, &reading(read), RUN).must_be(0, &[]);
        assert_eq!(shared.each("evicted_keys"), [0], "{read}");
    }
}

#[test]
fn a_value_that_is_larger_than_the_free_memory_is_not_read() {
    let by_match =
        "keys: { existing: { match: 'page:*' }, count: 200 }\nphases: [ read: { rate: 2k/s } ]";
    let string = "SET page:{i} {value}";
    let by_commands = READS.map(|(write, read)| {
        (
            write,
            reading(read).replace("count: 200,", "count: 5000,"),
            RUN,
        )
    });
    let others = [
        (string, by_match.to_owned(), RUN),
        (
            string,
            String::new(),
            "bench URL -q -c 2 -n 9 --no-prefix get page:199",
        ),
    ];
    for (write, workload, line) in by_commands.into_iter().chain(others) {
        let Some(shared) = Shared::single(Kind::Redis, 500) else {
            return;
        };
        fill(&shared, write, 1, 5_000_000);
        shared.leave_free(|_| 4 * MIB);
        let ending = end_of(&shared, &workload, line);
        assert!(
            ending.stderr.contains("smaller"),
            "{workload}: {}",
            ending.stderr
        );
        assert_ne!(ending.code, Some(0), "{workload}");
        assert_eq!(shared.each("evicted_keys"), [0], "{workload} {line}");
    }
}

#[test]
fn each_node_of_a_cluster_knows_its_large_values() {
    for (write, read) in [READS[3], READS[5]] {
        let Some(shared) = Shared::uneven_cluster(500) else {
            return;
        };
        fill(&shared, write, 60, 500_000);
        shared.leave_free(|_| 4 * MIB);
        end_of(&shared, &reading(read), RUN).must_be(0, &[]);
        assert_eq!(shared.each("evicted_keys"), [0; 3], "{read}");
    }
}

#[test]
fn existing_keys_are_not_read_without_their_sizes() {
    let Some(shared) = Shared::single(Kind::Redis, 500) else {
        return;
    };
    shared.leave_free(|_| 4 * MIB);
    shared.nodes[0].ask::<()>("ACL SETUSER default -memory");
    end_of(&shared, &reading("GET {key}"), RUN)
        .must_be(2, &["refuses MEMORY USAGE", "--allow evict"]);
    assert_eq!(shared.nodes[0].calls("get"), 0);
}
