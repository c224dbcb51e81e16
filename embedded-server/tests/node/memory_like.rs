//! The directive `memory-like`. The tests of the load generator compare its figures with those of real servers.

use std::time::Duration;

use crate::client::{Client, node};

fn info(client: &mut Client, name: &str) -> u64 {
    let text = client.bulk("INFO");
    let value = |line: &str| line.strip_prefix(name)?.strip_prefix(':')?.parse().ok();
    text.lines().find_map(value).unwrap()
}

#[test]
fn ten_thousand_short_keys_do_not_fit_into_a_megabyte() {
    let evicted = ["none", "redis-8.8"].map(|model| {
        let node = node(&[
            ("maxmemory", "1mb"),
            ("maxmemory-policy", "allkeys-lru"),
            ("memory-like", model),
        ]);
        let mut client = Client::of(&node);
        // The buffer of a client shrinks soon after it has connected.
        client.ask("SET key-0 value-0", "+OK\r\n");
        node.advance(Duration::from_secs(1));
        for first in (0..10_000).step_by(100) {
            let set = |key| format!("SET key-{key} value-{key}\r\n");
            client.send((first..first + 100).map(set).collect::<String>());
            client.expect("+OK\r\n".repeat(100));
        }
        info(&mut client, "evicted_keys")
    });
    assert_eq!(evicted[0], 0);
    // Redis 8.8 evicts 5,400 to 5,750 keys, depending on how long its client keeps a large buffer.
    assert!((5400..5750).contains(&evicted[1]), "{evicted:?}");
}

#[test]
fn every_change_of_a_key_is_counted() {
    let node = node(&[("memory-like", "valkey-9.1")]);
    let mut client = Client::of(&node);
    for (command, reply) in [
        ("SET a 1 EX 100", "+OK"),
        ("PERSIST a", ":1"),
        ("RENAME a a-much-longer-name-than-before", "+OK"),
        ("SADD b x y z", ":3"),
        ("COPY b c DB 1", ":1"),
        ("SMOVE b d x", ":1"),
        ("SREM d x", ":1"),
        ("SET e text", "+OK"),
        ("MOVE e 2", ":1"),
        ("SWAPDB 2 3", "+OK"),
        ("SET b text-in-place-of-a-set", "+OK"),
        ("EXPIRE b 100", ":1"),
        ("SELECT 1", "+OK"),
        ("SET b 1", "+OK"),
        ("MEMORY USAGE b", ":24"),
        ("FLUSHDB", "+OK"),
    ] {
        client.ask(command, &format!("{reply}\r\n"));
    }
    // A long name with an integer, `e` and `b` are left.
    let followed = info(&mut client, "used_memory_dataset");
    client.ask("CONFIG SET memory-like none", "+OK\r\n");
    assert_eq!(info(&mut client, "used_memory_startup"), 0);
    client.ask("CONFIG SET memory-like valkey-9.1", "+OK\r\n");
    assert_eq!(
        [followed, info(&mut client, "used_memory_dataset")],
        [56 + 24 + 48; 2]
    );
    assert!(
        client
            .bulk("INFO memory")
            .contains("memory_like:valkey-9.1")
    );
    client.ask("FLUSHALL", "+OK\r\n");
    assert_eq!(info(&mut client, "used_memory_dataset"), 0);
}

#[test]
fn a_large_collection_follows_its_elements() {
    let node = node(&[("memory-like", "redis-8.8")]);
    let mut client = Client::of(&node);
    let elements = " abcdefghijklmnopqr".repeat(1000);
    for thousands in 1..=10 {
        client.ask(
            &format!("RPUSH list{elements}"),
            &format!(":{thousands}000\r\n"),
        );
    }
    // An element needs 20 bytes in a listpack.
    assert_eq!(info(&mut client, "used_memory_dataset") / 10_000, 20);
    client.ask("LTRIM list 0 9", "+OK\r\n");
    client.ask("MEMORY USAGE list", ":248\r\n");
}

fn set_all(client: &mut Client, prefix: &str, keys: usize, rest: &str) {
    client.send(
        (0..keys)
            .map(|key| format!("SET {prefix}{key} {rest}\r\n"))
            .collect::<String>(),
    );
    client.expect("+OK\r\n".repeat(keys));
}

#[test]
fn skipped_time_checks_as_many_keys_as_redis() {
    // 20 keys in each cycle and database, and 5 more for each step of the effort.
    for (hz, effort, sweep_ms) in [("10", "1", 10_000), ("50", "1", 2000), ("10", "5", 5000)] {
        let node = node(&[
            ("memory-like", "redis-7.0"),
            ("hz", hz),
            ("active-expire-effort", effort),
        ]);
        let mut client = Client::of(&node);
        for database in [0, 7] {
            client.ask(&format!("SELECT {database}"), "+OK\r\n");
            set_all(&mut client, "lasting", 1970, "v EX 86400");
            set_all(&mut client, "brief", 30, "v PX 1");
        }
        node.advance(Duration::from_millis(sweep_ms / 2));
        let half = info(&mut client, "expired_keys");
        assert!((22..=38).contains(&half), "{half}");
        node.advance(Duration::from_millis(sweep_ms / 2));
        assert_eq!(info(&mut client, "expired_keys"), 60);
        // Cycle by cycle, a century would never end.
        node.advance(Duration::from_secs(100 * 365 * 86_400));
        assert_eq!(info(&mut client, "expired_keys"), 4000);
    }
}

#[test]
fn replies_evict_if_a_real_server_would_hold_copies_of_them() {
    for (model, length, pipeline, evicts) in [
        ("redis-7.0", 20_000, 100, true),
        ("redis-7.0", 20_000, 1, false),
        ("redis-7.0", 20_000, 0, false),
        ("redis-8.8", 16_000, 100, true),
        ("redis-8.8", 20_000, 100, false),
        ("valkey-9.1", 20_000, 100, false),
    ] {
        let node = node(&[
            ("memory-like", model),
            ("maxmemory", "2mb"),
            ("maxmemory-policy", "volatile-lru"),
        ]);
        let (mut client, value) = (Client::of(&node), "v".repeat(length));
        client.ask(&format!("DEBUG PIPELINE {pipeline}"), "+OK\r\n");
        client.ask(&format!("SET long {value}"), "+OK\r\n");
        set_all(&mut client, "key", 10, "v EX 100");
        for _ in 0..100 {
            assert_eq!(client.bulk("GET long"), value);
        }
        assert_eq!(
            info(&mut client, "evicted_keys"),
            u64::from(evicts) * 10,
            "{model} {length} {pipeline}"
        );
    }
}

#[test]
fn the_buffers_of_a_client_shrink_in_skipped_time() {
    let node = node(&[("memory-like", "redis-8.8")]);
    let (mut client, mut watcher) = (Client::of(&node), Client::of(&node));
    client.ask("DEBUG PIPELINE 0", "+OK\r\n");
    watcher.ask("PING", "+PONG\r\n");
    let mut after = |seconds| {
        node.advance(Duration::from_secs(seconds));
        info(&mut watcher, "mem_clients_normal")
    };
    let idle = after(1);
    client.bulk(&format!("ECHO {}", "v".repeat(50_000)));
    assert_eq!(
        [0, 1, 5].map(|seconds| (after(seconds) - idle) >> 10),
        [56 + 15, 15, 0]
    );
}

#[test]
fn a_candidate_that_has_lost_its_ttl_is_not_evicted() {
    let node = node(&[
        ("memory-like", "redis-8.8"),
        ("maxmemory-policy", "volatile-lru"),
        ("latency-tracking", "no"),
    ]);
    let mut client = Client::of(&node);
    set_all(
        &mut client,
        "key",
        20,
        &format!("{} EX 100", "v".repeat(500)),
    );
    let limit = info(&mut client, "used_memory") - 1;
    client.ask(&format!("CONFIG SET maxmemory {limit}"), "+OK\r\n");
    client.ask("CONFIG SET maxmemory 1gb", "+OK\r\n");
    assert_eq!(info(&mut client, "evicted_keys"), 1);
    set_all(&mut client, "key", 20, "v");
    client.ask("SET last v EX 100", "+OK\r\n");
    client.ask("CONFIG SET maxmemory 1", "+OK\r\n");
    client.ask("DBSIZE", ":20\r\n");
}
