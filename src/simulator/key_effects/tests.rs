//! Compares effects with what the documentation of the commands says.

use super::*;
use crate::request::Kind;

fn effects(yaml: &str) -> KeyEffects {
    KeyEffects::of(
        cachebench_workload::parse(yaml).unwrap().first(),
        Some(ServerMemory::Redis70),
    )
}

fn of_operations(operations: &str) -> KeyEffects {
    effects(&format!(
        "keys: 100\nphases: [ mix: {{ count: 1, operations: {{ {operations} }} }} ]"
    ))
}

fn seconds(count: u64) -> Option<Ttl> {
    Some(Ttl::After(Duration::from_secs(count)))
}

#[test]
fn commands_set_the_ttl_that_they_name() {
    for (operation, kind, ttl) in [
        ("send: 'SET {key} {value}'", Kind::Write, Some(Ttl::None)),
        ("send: 'SET {key} {value} EX 60'", Kind::Write, seconds(60)),
        ("send: 'SET {key} {value} KEEPTTL'", Kind::Write, None),
        (
            "send: 'SET {key} {value} NX PX 5000'",
            Kind::Add,
            seconds(5),
        ),
        ("send: 'HSET {key} {fields:3}'", Kind::Write, None),
        ("send: 'EXPIRE {key} 5'", Kind::SetTtl, seconds(5)),
        ("send: 'PERSIST {key}'", Kind::SetTtl, Some(Ttl::None)),
        ("send: 'DEL {key}'", Kind::Delete, None),
        (
            "send: 'INCR {key}', then: 'EXPIRE {key} 5 NX'",
            Kind::Add,
            seconds(5),
        ),
        (
            "send: 'HGETALL {key}', on_miss: ['HSET {key} a {value}', 'EXPIRE {key} 5']",
            Kind::ReadAndFill,
            seconds(5),
        ),
    ] {
        let all = of_operations(&format!("one: {{ {operation} }}"));
        let steps = all.of_request(0, 0, 0)[0].steps().unwrap();
        assert_eq!(
            steps
                .iter()
                .map(|step| (step.kind, step.ttl))
                .collect::<Vec<_>>(),
            [(kind, ttl)],
            "{operation}"
        );
        assert_eq!(all.omissions, Omissions::default(), "{operation}");
    }
}

#[test]
fn each_command_after_the_one_that_creates_a_key_is_an_access() {
    for (key_type, accesses) in [
        ("string", 0),
        ("counter", 1),
        ("hash", 1),
        ("set", 1),
        ("zset", 1),
        ("list", 2),
    ] {
        let all = effects(&format!(
            "keys: {{ a: {{ count: 9, rate: 9/s, type: {key_type}, ttl: 10s ± 20%, sliding: true, operations: {{ read: 2, write: 1, modify: 1 }} }} }}\n\
             phases: [ traffic: {{ for: 1s }} ]"
        ));
        assert_eq!(
            (all.omissions, all.effects.len()),
            (Omissions::default(), 3),
            "{key_type}"
        );
        for effect in all.effects.values().flatten() {
            assert_eq!(effect.accesses.of_new_key(), accesses, "{key_type}");
            let ttl = Ttl::Uniform {
                min: Duration::from_secs(8),
                max: Duration::from_secs(12),
            };
            assert_eq!(
                [effect.creates, effect.new_ttl],
                [Some(ttl); 2],
                "{key_type}"
            );
        }
    }
}

#[test]
fn a_hash_takes_the_memory_of_all_its_fields() {
    let mut all =
        effects("keys: { count: 100k, type: hash, elements: 20 }\nvalues: 50b\nphases: [ save ]");
    // MEMORY USAGE on Redis 7.0 says 1,336, and counts the entry in the hash table without its padding.
    assert!((1336..=1344).contains(&all.bytes(0, 50_000, 50, false)));
}

#[test]
fn what_depends_on_the_contents_of_keys_is_an_omission() {
    for (operations, expected) in [
        ("lpush: 1", [false, true]),
        ("lpush: 1, lpop: 1", [true, true]),
        ("hset: 1", [false, true]),
        ("hget: { on_miss: hset }", [false, true]),
        ("get: { on_miss: 'INCR misses' }", [true, false]),
        ("one: { send: 'EXPIRE {key} 5 GT' }", [true, false]),
        (
            "one: { send: 'SET {key} {value}', then: 'GET {key}' }",
            [true, false],
        ),
        (
            "one: { send: 'GET user:{key}', then: 'SET cart:{i} {value}' }",
            [false, false],
        ),
    ] {
        let found = of_operations(operations).omissions;
        assert_eq!([found.conditions, found.growth], expected, "{operations}");
    }
}

#[test]
fn a_command_that_deletes_what_it_reads_is_a_read() {
    let effect = of_operations("one: { send: 'GETDEL {key}' }").of_request(0, 0, 0)[0];
    assert_eq!((effect.reads, effect.deletes), (1, true));
}
