//! Tests which commands of a log are executed, and in which form and order.

use super::*;

fn words(command: &str) -> Vec<Vec<u8>> {
    command.split(' ').map(|word| word.into()).collect()
}

fn text(words: &[impl AsRef<[u8]>]) -> String {
    let words = words
        .iter()
        .map(|word| word.as_ref().escape_ascii().to_string());
    words.collect::<Vec<_>>().join(" ")
}

/// Reads a log with one record each second. A record is the letter of a connection and a command. A capital letter stands for a script.
fn read(log: &str, execute: &mut impl FnMut(&Replayed<'_>)) -> Coverage {
    let mut commands = Commands::default();
    for (second, record) in (0..).zip(log.split(", ")) {
        let (connection, command) = record.split_once(' ').unwrap();
        let connection = connection.as_bytes()[0];
        let exchange = Exchange {
            connection: u64::from(connection.to_ascii_lowercase()),
            is_in_script: connection.is_ascii_uppercase(),
            ..Exchange::default()
        };
        let words = words(command);
        let request = Request::of(second * 1_000_000_000, Action::Command(&words));
        commands.accept(&request, &exchange, execute);
    }
    commands.finish(execute);
    commands.coverage
}

fn executed(log: &str) -> String {
    let mut executed = Vec::new();
    read(log, &mut |one| executed.push(text(one.words)));
    executed.join(", ")
}

#[test]
fn blocking_commands_return_at_once() {
    for (command, expected) in [
        ("blpop a 0", "LPOP a"),
        ("BRPOP a b 1.5", "LMPOP 2 a b RIGHT"),
        ("BZPOPMIN a 5", "ZPOPMIN a"),
        ("BZPOPMAX a b 5", "ZMPOP 2 a b MAX"),
        ("BLMOVE a b LEFT RIGHT 0", "LMOVE a b LEFT RIGHT"),
        ("BRPOPLPUSH a b 0", "RPOPLPUSH a b"),
        ("BLMPOP 0 1 a LEFT COUNT 2", "LMPOP 1 a LEFT COUNT 2"),
        ("BZMPOP 0 1 a MIN", "ZMPOP 1 a MIN"),
        (
            "XREAD BLOCK 0 COUNT 1 block 5 STREAMS block 0",
            "XREAD COUNT 1 STREAMS block 0",
        ),
        (
            "XREADGROUP GROUP block block NOACK BLOCK 9 STREAMS a >",
            "XREADGROUP GROUP block block NOACK STREAMS a >",
        ),
    ] {
        assert_eq!(executed(&format!("a {command}")), expected);
    }
}

#[test]
fn a_pop_is_executed_where_a_server_has_served_it() {
    for (log, expected) in [
        (
            "a BLPOP q 0, b LLEN q, b RPUSH q 1, b LLEN q",
            "LLEN q, RPUSH q 1, LPOP q, LLEN q",
        ),
        (
            "b RPUSH q 1, a BLPOP q 0, b LLEN q",
            "RPUSH q 1, LPOP q, LLEN q",
        ),
        ("a BLPOP q 0.5, b RPUSH q 1", "LPOP q, RPUSH q 1"),
        ("a BLPOP q 0, a RPUSH q 1", "LPOP q, RPUSH q 1"),
        (
            "a BLPOP q 0, c BRPOP q 0, b RPUSH q 1, b RPUSH q 2",
            "RPUSH q 1, LPOP q, RPUSH q 2, RPOP q",
        ),
        (
            "a BLPOP q 0, b EVAL s 0, B RPUSH q 1, B LLEN q, b GET k",
            "RPUSH q 1, LLEN q, LPOP q, GET k",
        ),
        (
            "a MULTI, a BLPOP q 0, a EXEC, b RPUSH q 1",
            "LPOP q, RPUSH q 1",
        ),
    ] {
        assert_eq!(executed(log), expected, "{log}");
    }
}

#[test]
fn a_transaction_is_executed_at_its_end_or_not_at_all() {
    assert_eq!(
        executed("a MULTI, a DEL k, b GET k, a EXEC"),
        "GET k, DEL k"
    );
    assert_eq!(executed("a MULTI, a DEL k, a DISCARD, a GET k"), "GET k");
    assert_eq!(executed("a MULTI, a DEL k"), "DEL k");
}

#[test]
fn commands_that_are_left_out_are_counted_with_their_reasons() {
    let log = "a PING, a SHUTDOWN, a json.get k, a GET, a MIGRATE h 1 k 0 5, a EVAL s 0, a LMPOP x k LEFT, a GET k";
    assert_eq!(executed(log), "GET k");
    let sentence = read(log, &mut |_| ()).sentence().unwrap();
    for part in [
        "75.0% of the log",
        "6 of its 8",
        "keys (JSON.GET 1)",
        "invalid (GET 1, LMPOP 1)",
        "server (MIGRATE 1, SHUTDOWN 1)",
        "executed (EVAL 1)",
    ] {
        assert!(sentence.contains(part), "{sentence}");
    }
    let complete = read("a EVAL s 0, A GET k, a PUBLISH c m", &mut |_| ());
    assert_eq!(complete.left_out_share(), 0.0);
}

#[test]
fn a_miss_is_filled_with_the_type_that_was_read() {
    for (command, expected) in [
        ("GET k", "SET k 1111 PX 7"),
        ("HMGET k a b", "HSET k a 11 b 11, PEXPIRE k 7"),
        ("HGETALL k", "HSET k field1 1111, PEXPIRE k 7"),
        ("LRANGE k 0 9", "RPUSH k 0001, PEXPIRE k 7"),
        ("SISMEMBER k m", "SADD k m 0001, PEXPIRE k 7"),
        ("ZRANK k m WITHSCORE", "ZADD k 0 m 0 0001, PEXPIRE k 7"),
        ("XLEN k", "XADD k 0-1 field1 1111, PEXPIRE k 7"),
        ("EXISTS k", ""),
        ("GETDEL k", ""),
    ] {
        let mut written = Vec::new();
        read(&format!("a {command}"), &mut |one| {
            if let Some(fill) = one.fill(0) {
                fill.commands(b"k", (4, 7), |_| Vec::new(), &mut |words| {
                    written.push(text(words))
                });
            }
        });
        assert_eq!(written.join(", "), expected);
    }
}

#[test]
fn missing_fields_are_found_in_a_reply() {
    for (command, reply, expected) in [
        ("HMGET k a b c", "*3\r\n$-1\r\n$5\r\n$-1\r\n\r\n$-1\r\n", 2),
        ("SMISMEMBER k a b", "*2\r\n:0\r\n:1\r\n", 1),
        ("ZRANK k a", ":0\r\n", 0),
        ("GET k", "$-1\r\n", 0),
    ] {
        read(&format!("a {command}"), &mut |one| {
            assert_eq!(one.missing_fields(reply.as_bytes()), expected, "{command}");
        });
    }
}

#[test]
fn ttls_are_shortened_in_all_commands() {
    for (command, expected) in [
        ("EXPIRE k 10", "PEXPIRE k 1000"),
        ("pexpire k 10 NX", "PEXPIRE k 1 NX"),
        ("SETEX k 10 ex", "PSETEX k 1000 ex"),
        ("SET k ex NX EX 10", "SET k ex NX PX 1000"),
        ("SET k px", "SET k px"),
        ("GETEX k PX 500", "GETEX k PX 50"),
        ("HEXPIRE k 10 FIELDS 1 f", "HPEXPIRE k 1000 FIELDS 1 f"),
        (
            "HSETEX k FNX EX 10 FIELDS 1 f v",
            "HSETEX k FNX PX 1000 FIELDS 1 f v",
        ),
        ("HSETEX k FIELDS 1 ex 10", "HSETEX k FIELDS 1 ex 10"),
        ("restore k 500 x", "RESTORE k 50 x"),
        ("GET k", "GET k"),
    ] {
        let mut words = words(command);
        assert_eq!(
            recorded_ttl_ms(&words).is_some(),
            command != expected,
            "{command}"
        );
        shorten_ttls(&mut words, |ttl_ms| ttl_ms / 10);
        assert_eq!(String::from_utf8(words.join(&b' ')).unwrap(), expected);
    }
}
