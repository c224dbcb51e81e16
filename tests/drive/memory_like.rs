//! Holds the model of memory against real servers: through the directive `memory-like`, and through estimates from their RDB files.

use cachebench_capture::rdb;
use redis::{Connection, Pipeline};

use crate::common::wait::wait_until;
use crate::common::{Kind, Server};

/// Adds the commands that write one key, given its name.
type Write = fn(&mut Pipeline, &str);

/// Each type, small and large, with a number of keys that need about 300 KB.
const CASES: [(&str, usize, Write); 20] = [
    ("integers", 3000, |to, key| set(to, key, "1234567", false)),
    ("short strings", 1790, |to, key| {
        set(to, key, &text(30), true)
    }),
    ("long strings", 300, |to, key| {
        set(to, key, &text(1100), false)
    }),
    ("small hashes", 700, |to, key| hash(to, key, 8, 30)),
    ("hashes with long values", 200, |to, key| {
        hash(to, key, 10, 100)
    }),
    ("large hashes", 8, |to, key| hash(to, key, 700, 30)),
    ("short lists", 700, |to, key| {
        members(to, "RPUSH", key, 10, 30)
    }),
    ("long lists", 6, |to, key| {
        members(to, "RPUSH", key, 1000, 50)
    }),
    ("small sets", 700, |to, key| {
        members(to, "SADD", key, 10, 30)
    }),
    ("large sets", 15, |to, key| {
        members(to, "SADD", key, 300, 30)
    }),
    ("sets of integers", 300, |to, key| {
        let numbers: Vec<u64> = (0..60).map(|index| index << 40).collect();
        to.cmd("SADD").arg(key).arg(numbers);
    }),
    ("integer scores", 300, |to, key| scores(to, key, 30, 1.0)),
    ("scores with fractions", 200, |to, key| {
        scores(to, key, 30, 1.234_567)
    }),
    ("large sorted sets", 15, |to, key| scores(to, key, 200, 1.0)),
    ("short streams", 70, |to, key| stream(to, key, 3)),
    ("streams with pending entries", 6, |to, key| {
        stream(to, key, 250);
        to.cmd("XGROUP").arg(&["CREATE", key, "mail", "0"]);
        to.cmd("XREADGROUP")
            .arg(&["GROUP", "mail", "worker", "STREAMS", key, ">"]);
    }),
    ("sparse HyperLogLogs", 1500, |to, key| {
        members(to, "PFADD", key, 5, 20)
    }),
    ("bitmaps", 200, |to, key| {
        _ = to.cmd("SETBIT").arg(&[key, "10000", "1"])
    }),
    ("small hashes with field TTLs", 500, |to, key| {
        hash(to, key, 8, 30);
        expire_fields(to, key, 8);
    }),
    ("large hashes with field TTLs", 150, |to, key| {
        hash(to, key, 10, 100);
        expire_fields(to, key, 10);
    }),
];

fn text(length: usize) -> String {
    "v".repeat(length)
}

/// Returns a member that no other key has, so that the hash tables of the keys differ as they do in production.
fn member(key: &str, index: usize, length: usize) -> String {
    format!("{:x<length$}", format!("{key}.{index}"))
}

fn set(to: &mut Pipeline, key: &str, value: &str, has_ttl: bool) {
    to.cmd("SET").arg(key).arg(value);
    if has_ttl {
        to.arg("EX").arg(3600);
    }
}

fn hash(to: &mut Pipeline, key: &str, fields: usize, length: usize) {
    to.cmd("HSET").arg(key);
    (0..fields).for_each(|index| _ = to.arg(member(key, index, 16)).arg(text(length)));
    to.cmd("EXPIRE").arg(key).arg(3600);
}

fn expire_fields(to: &mut Pipeline, key: &str, fields: usize) {
    let names: Vec<String> = (0..fields).map(|index| member(key, index, 16)).collect();
    to.cmd("HEXPIRE")
        .arg(&[key, "3600", "FIELDS"])
        .arg(fields)
        .arg(names);
}

fn members(to: &mut Pipeline, command: &str, key: &str, count: usize, length: usize) {
    let all: Vec<String> = (0..count).map(|index| member(key, index, length)).collect();
    all.chunks(100)
        .for_each(|some| _ = to.cmd(command).arg(key).arg(some));
}

fn scores(to: &mut Pipeline, key: &str, count: usize, step: f64) {
    to.cmd("ZADD").arg(key);
    (0..count).for_each(|index| {
        _ = to
            .arg(1.7e9 + index as f64 * step)
            .arg(member(key, index, 24))
    });
}

fn stream(to: &mut Pipeline, key: &str, entries: u64) {
    for index in 0..entries {
        let id = format!("{}-0", 1_700_000_000_000 + 7 * index);
        to.cmd("XADD").arg(&[key, &id, "event", &text(30)]);
    }
}

/// Returns the number after `name` in `text`.
fn number_after(text: &str, name: &str) -> i64 {
    let (_, rest) = text.split_once(name).expect("the field");
    let digits = rest.split(|letter: char| !letter.is_ascii_digit()).next();
    digits.unwrap_or_default().parse().expect("a number")
}

/// A server with a connection that only measures, so that the buffers of the one that writes do not count.
struct Measured {
    server: Server,
    connection: Connection,
}

impl Measured {
    fn new(server: Server) -> Self {
        let mut connection = server.connect();
        let mut configure = redis::pipe();
        for (name, value) in [
            ("slowlog-log-slower-than", "-1"),
            ("latency-tracking", "no"),
            ("maxmemory-policy", "allkeys-lru"),
        ] {
            configure.cmd("CONFIG").arg(&["SET", name, value]);
        }
        configure.exec(&mut connection).expect("the directives");
        // Redis 8 keeps the commands that it has parsed ahead for some time. The other servers lack this directive.
        let _ = redis::cmd("CONFIG")
            .arg(&["SET", "lookahead", "1"])
            .exec(&mut connection);
        Self { server, connection }
    }

    fn like(model: &str) -> Self {
        Self::new(Server::start(Kind::Cachebench, &["--memory-like", model]).expect("a server"))
    }

    /// Returns `used_memory` without the reply buffer of the measuring connection, which can shrink at any time.
    fn used_bytes(&mut self) -> i64 {
        let mut ask = redis::pipe();
        ask.cmd("CLIENT").arg("LIST").cmd("INFO").arg("memory");
        let mut used = 0;
        wait_until("the other clients have left", || {
            let (clients, info): (String, String) = ask.query(&mut self.connection).expect("INFO");
            let buffer = match self.server.kind {
                Kind::Cachebench => number_after(&info, "mem_clients_normal:"),
                Kind::Redis | Kind::Valkey => number_after(&clients, "rbs="),
            };
            used = number_after(&info, "used_memory:") - buffer;
            clients.lines().count() == 1
        });
        used
    }

    /// Replaces all keys by `keys` new ones, and returns their memory in bytes.
    fn fill(&mut self, keys: usize, write: Write) -> f64 {
        let flush = redis::cmd("FLUSHALL")
            .arg("SYNC")
            .exec(&mut self.connection);
        flush.expect("FLUSHALL");
        let before = self.used_bytes();
        let mut writer = self.server.connect();
        for some in (0..keys)
            .collect::<Vec<_>>()
            .chunks(keys.div_ceil(40).min(20))
        {
            let mut commands = redis::pipe();
            some.iter()
                .for_each(|key| write(&mut commands, &format!("key:{key}")));
            commands.exec(&mut writer).expect("the writes");
        }
        // Lookups let a real server finish moving its keys to a larger hash table, and free the previous one.
        for _ in 0..keys / 100 {
            let lookups = redis::cmd("EXISTS")
                .arg(&["missing"; 100])
                .exec(&mut writer);
            lookups.expect("EXISTS");
        }
        drop(writer);
        (self.used_bytes() - before) as f64
    }

    /// Saves the keys, and returns the memory in bytes that `capture` finds in the file.
    fn captured_bytes(&mut self) -> f64 {
        let mut save = redis::pipe();
        save.cmd("SAVE").ignore().cmd("CONFIG").arg(&["GET", "dir"]);
        let ([_, folder],): ([String; 2],) = save.query(&mut self.connection).expect("SAVE");
        let file = std::fs::File::open(format!("{folder}/dump.rdb")).expect("the file");
        rdb::key_sample(file).expect("a sample").dataset_bytes as f64
    }
}

fn assert_within_5_percent(real: Option<Server>, model: &str) {
    let Some(real) = real else { return };
    let (mut real, mut embedded) = (Measured::new(real), Measured::like(model));
    let mut wrong = Vec::new();
    for (name, keys, write) in CASES {
        if model == "redis-7.0" && name.ends_with("field TTLs") {
            continue;
        }
        let truth = real.fill(keys, write);
        let found = [embedded.fill(keys, write), real.captured_bytes()];
        let [served, captured] = found.map(|bytes| 100.0 * (bytes / truth - 1.0));
        let line =
            format!("{model}, {name}: {truth} bytes; server {served:+.1}%, file {captured:+.1}%");
        println!("{line}");
        if served.abs().max(captured.abs()) > 5.0 {
            wrong.push(line);
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn every_type_has_the_memory_of_redis_7() {
    assert_within_5_percent(Server::start(Kind::Redis, &[]), "redis-7.0");
}

#[test]
fn every_type_has_the_memory_of_redis_8() {
    assert_within_5_percent(Server::start_redis8(), "redis-8.8");
}

#[test]
fn every_type_has_the_memory_of_valkey() {
    assert_within_5_percent(Server::start(Kind::Valkey, &[]), "valkey-9.1");
}

#[test]
fn the_limits_of_compact_encodings_apply() {
    let Some(real) = Server::start_redis8() else {
        return;
    };
    let mut servers = [Measured::new(real), Measured::like("redis-8.8")];
    let cases: [(&str, &str, usize, Write); 4] = [
        ("hash-max-listpack-value", "200", 250, |to, key| {
            hash(to, key, 10, 100)
        }),
        ("set-max-listpack-entries", "4", 500, |to, key| {
            members(to, "SADD", key, 12, 30)
        }),
        ("zset-max-listpack-entries", "512", 40, |to, key| {
            scores(to, key, 200, 1.0)
        }),
        ("zset-max-listpack-value", "8", 200, |to, key| {
            scores(to, key, 14, 1.0)
        }),
    ];
    for (directive, value, keys, write) in cases {
        let [truth, served] = servers.each_mut().map(|server| {
            let mut set = redis::cmd("CONFIG");
            set.arg(&["SET", directive, value]);
            set.exec(&mut server.connection).expect("CONFIG SET");
            server.fill(keys, write)
        });
        for found in [served, servers[0].captured_bytes()] {
            assert!(
                (found / truth - 1.0).abs() < 0.05,
                "{directive}: {found} for {truth}"
            );
        }
    }
}

/// The share of the keys that fit is the hit ratio of reading each of them once.
#[test]
fn as_many_keys_fit_into_maxmemory_as_in_the_real_server() {
    const KEYS: usize = 6000;
    let Some(real) = Server::start_redis8() else {
        return;
    };
    let mut servers = [Measured::new(real), Measured::like("redis-8.8")];
    let cases: [Write; 3] = [
        |to, key| set(to, key, &text(600), true),
        |to, key| hash(to, key, 4, 100),
        |to, key| members(to, "SADD", key, 8, 60),
    ];
    for write in cases {
        let [truth, served] = servers.each_mut().map(|measured| {
            let mut limit = redis::cmd("CONFIG");
            limit.arg(&["SET", "maxmemory", "3mb"]);
            limit.exec(&mut measured.connection).expect("CONFIG SET");
            measured.fill(KEYS, write);
            let keys = redis::cmd("DBSIZE").query::<f64>(&mut measured.connection);
            keys.expect("DBSIZE") / KEYS as f64
        });
        assert!(
            truth < 0.8 && (served - truth).abs() < 0.01,
            "{served} for {truth}"
        );
    }
}
