//! The directive `memory-like`. The tests of the load generator compare its figures with those of real servers.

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
        node.advance(std::time::Duration::from_secs(1));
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
