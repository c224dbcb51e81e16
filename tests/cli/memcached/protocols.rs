//! Sends the same commands to Redis and, in each of its protocols, to memcached, and compares the replies.

use cachebench_loadgen::resp::value::Value;
use cachebench_model::plan::Target;
use cachebench_targets::{Control, external};
use cachebench_workload::{Changes, load};

use super::PROTOCOLS;
use crate::common::memcached::Memcached;
use crate::common::{Kind, Server};

fn connect(url: &str) -> Control {
    let yaml = format!("target: '{url}'\nkeys: {{ count: 1 }}\nphases: [ read: {{ keys: all }} ]");
    match load("w.yaml", &yaml, &Changes::default())
        .unwrap()
        .first()
        .target
        .clone()
    {
        Target::Endpoint(endpoint) => external::connect(&endpoint).unwrap().1,
        other => panic!("{other:?}"),
    }
}

/// Sends the commands, which `;` separates, in one pipeline. `~` stands for a space.
fn replies(control: &mut Control, commands: &str) -> Vec<Value> {
    let words = |command: &str| {
        command
            .split_whitespace()
            .map(|word| word.replace('~', " "))
            .collect()
    };
    let commands: Vec<Vec<String>> = commands.split(';').map(words).collect();
    let bytes: Vec<Vec<&[u8]>> = commands
        .iter()
        .map(|words| words.iter().map(String::as_bytes).collect())
        .collect();
    control.pipeline(&bytes, "commands").unwrap()
}

#[test]
fn every_protocol_gives_the_replies_of_redis() {
    let (Some(redis), Some(memcached)) = (Server::start(Kind::Redis, &[]), Memcached::start(""))
    else {
        return;
    };
    let (long, large) = ("k".repeat(251), "0123456789".repeat(30_000));
    let commands = format!(
        "PING; GET a; SET a 1 XX; SET a 1 NX; SET a 2 NX; SETNX a 3; SETNX b 3; GET a; SET a 4 XX EX 100; MGET x a y y b a z; MGET x; \
         MSET c 5 d END e VA~1; MGET e d c; EXISTS a x c; TOUCH x; TOUCH d; STRLEN e; STRLEN x; DEL c x d; UNLINK e; \
         INCR n; INCRBY n 41; DECR n; DECRBY n 30; INCR a; GET n; GETSET n 7; GETDEL n; GET n; SET kept 1 KEEPTTL; GET kept; \
         SET x 1 XX KEEPTTL; EXPIRE x 5; PEXPIRE b 100000; PERSIST b; EXPIRE b -1; GET b; SET old 1 EXAT 5; GET old; \
         SETEX month 2678400 1; PSETEX century 3153600000000 2; MGET month century; \
         SET a~b 1; SET a_b 2; SET {long} 3; SET {long}k 4; MGET a~b a_b {long} {long}k; DEL a~b {long}; \
         SET large {large}; GET large; MGET large large; STRLEN large"
    );
    let expected = replies(&mut connect(&redis.url()), &commands);
    for protocol in PROTOCOLS {
        let mut control = connect(&format!("{}?protocol={protocol}", memcached.url()));
        let found = replies(&mut control, &commands);
        for ((command, found), expected) in commands.split(';').zip(&found).zip(&expected) {
            assert!(found == expected, "{protocol}: {command:.60}");
        }
        let more = format!(
            "APPEND p 1; APPEND p 2; GETEX p EX 9; SET huge {}; HGET a b; INCR large; FLUSHDB; GET p",
            large.repeat(4)
        );
        let kind = |reply: &Value| match reply {
            Value::Error(text) => text.split(' ').next().unwrap().to_owned(),
            reply => reply.text().unwrap_or_default().to_owned(),
        };
        let kinds: Vec<String> = replies(&mut control, &more).iter().map(kind).collect();
        assert_eq!(
            kinds,
            [
                "",
                "",
                "12",
                "SERVER_ERROR",
                "ERR",
                "CLIENT_ERROR",
                "OK",
                ""
            ],
            "{protocol}"
        );
    }
}

#[test]
fn twemproxy_is_spoken_to_in_the_text_protocol() {
    let servers: Option<Vec<_>> = (0..2).map(|_| Memcached::start("")).collect();
    let Some((proxy, _servers)) =
        servers.and_then(|servers| Some((Memcached::proxy(&servers)?, servers)))
    else {
        return;
    };
    let found = replies(
        &mut connect(&proxy.url()),
        "MSET a 1 b 2 c 3 d 4 e 5; MGET e x d c y b a; INCR n",
    );
    let text = |text: &str| {
        if text == "-" {
            Value::Nil
        } else {
            Value::Text(text.into())
        }
    };
    let values = Value::List(["5", "-", "4", "3", "-", "2", "1"].map(text).to_vec());
    assert_eq!(found, [text("OK"), values, Value::Integer(1)]);
}

#[test]
fn a_ttl_beyond_30_days_is_sent_as_a_date() {
    let Some(server) = Memcached::start("") else {
        return;
    };
    for protocol in PROTOCOLS {
        let mut control = connect(&format!("{}?protocol={protocol}", server.url()));
        replies(
            &mut control,
            "SET a 1 EX 3456000; SET b 1; EXPIRE b 3456000; SET c 1 PX 2592000000",
        );
        let lines = server.ask("mg a t\r\nmg b t\r\nmg c t\r\nmn\r\n", "MN");
        let days = |line: &String| {
            (line.strip_prefix("HD t").unwrap().parse::<f64>().unwrap() / 86_400.0).round()
        };
        assert_eq!(
            lines.iter().map(days).collect::<Vec<_>>(),
            [40.0, 40.0, 30.0],
            "{protocol}"
        );
    }
}

#[test]
fn looking_for_a_key_is_no_access_to_it() {
    let Some(server) = Memcached::start("") else {
        return;
    };
    replies(
        &mut connect(&server.url()),
        "MSET a 1 b 1; EXISTS a; EXISTS a; GET b",
    );
    assert_eq!(
        server.ask("mg a h\r\nmg b h\r\nmn\r\n", "MN"),
        ["HD h0", "HD h1"]
    );
}
