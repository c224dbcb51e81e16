//! Follows the secrets of an application through `record`, `capture` and all that reads their files.

use std::collections::BTreeSet;
use std::fs;
use std::sync::atomic::{AtomicBool, Ordering};

use proptest::prelude::*;
use rustix::process::Signal;
use serde_json::json;

use super::{Proxy, contents, records};
use crate::common::{Kind, Server};
use crate::tool::{Ending, Place};

const SCRIPT: &str = "redis.call('SET', KEYS[1], ARGV[1], 'EX', 600) return ARGV[1]";

/// What only the application may know about one of its users.
#[derive(Debug, Clone)]
struct User {
    name: String,
    token: String,
    number: String,
    address: String,
    text: String,
}

fn users() -> impl Strategy<Value = Vec<User>> {
    let user = (
        "zq[aeiou][b-y][aeiou][b-y]{3}",
        "[0-9a-f]{32}|[0-9a-zA-Z]{24}",
        "[1-9][0-9]{11,15}",
        "203(\\.1[0-9]{2}){3}",
        "[A-Za-z]{16}",
    );
    let user = user.prop_map(|(name, token, number, address, text)| User {
        name,
        token,
        number,
        address,
        text,
    });
    proptest::collection::vec(user, 60)
}

impl User {
    fn secrets(&self) -> [&str; 5] {
        [
            &self.name,
            &self.token,
            &self.number,
            &self.address,
            &self.text,
        ]
    }

    /// The keys whose patterns, lengths and hash slots the files must keep.
    fn keys(&self) -> [String; 5] {
        [
            format!("sess:{}", self.token),
            format!("zwolle:cart:{{{}}}:items", self.number),
            format!("inbox:{}", self.name),
            format!("rate:{}", self.address),
            format!("mail:{}@example.com", self.name),
        ]
    }

    fn visit(&self, connection: &mut redis::Connection) {
        let [session, cart, inbox, rate, mail] = self.keys();
        let Self {
            name,
            token,
            number,
            text,
            ..
        } = self;
        let mut visit = redis::pipe();
        for command in [
            &["GET", &session][..],
            &[
                "SET",
                &session,
                &format!(r#"{{"card":"{number}","note":"{text}"}}"#),
                "EX",
                "600",
            ],
            &["HSET", &cart, token, number, name, text],
            &["HGETALL", &cart],
            &["LPUSH", &inbox, text],
            &["RPOP", &inbox],
            &["ZADD", &rate, "1", token],
            &["EVAL", SCRIPT, "1", &mail, text],
            &["SADD", "online", name, &session],
            &["PUBLISH", &format!("chat:{name}"), text],
            &["EVAL", "return redis.error_reply(ARGV[1])", "0", text],
        ] {
            visit.cmd(command[0]).arg(&command[1..]);
        }
        // The last script fails, with a secret in its error.
        assert!(visit.exec(connection).is_err());
    }

    /// An hour of a server whose labels have secrets.
    fn export(&self) -> String {
        let instance = format!("redis://app:{}@cache:6379", self.text);
        let series = [
            ("redis_keyspace_hits_total", 4500, 0),
            ("redis_keyspace_misses_total", 500, 0),
            ("redis_memory_used_bytes", 0, 1_u64 << 30),
            ("redis_up", 0, 1),
        ];
        let series = series.map(|(name, per_s, start)| {
            let values = (0..=3600)
                .step_by(60)
                .map(|s| json!([1_799_020_800 + s, (start + per_s * s).to_string()]));
            json!({
                "metric": { "__name__": name, "instance": instance, "token": self.token },
                "values": values.collect::<Vec<_>>(),
            })
        });
        json!({ "status": "success", "data": { "resultType": "matrix", "result": series } })
            .to_string()
    }
}

/// Records and captures the `users`, who go through the proxy. Returns what both subcommands have printed.
fn record_and_capture(server: &Server, users: &[User]) -> (Proxy, String) {
    let mut proxy = Proxy::start(&format!("--to {}", server.url()));
    let client = redis::Client::open(format!("redis://127.0.0.1:{}", proxy.port)).unwrap();
    let mut connection = client.get_connection().unwrap();
    users.iter().for_each(|user| user.visit(&mut connection));
    let has_ended = AtomicBool::new(false);
    let captured = std::thread::scope(|scope| {
        scope.spawn(|| {
            for user in users
                .iter()
                .cycle()
                .take_while(|_| !has_ended.load(Ordering::Relaxed))
            {
                user.visit(&mut connection);
                std::thread::sleep(std::time::Duration::from_millis(5));
            }
        });
        let line = format!(
            "capture {} --with-log --for 3s --keys-per-second 200 --out keys.json",
            server.url()
        );
        let captured = Ending::of(&mut proxy.place.command(&line));
        has_ended.store(true, Ordering::Relaxed);
        captured
    });
    captured.must_be(0, &["stay readable: zwolle."]);
    let recorded = proxy.stop(Signal::TERM);
    recorded.must_be(0, &["stay readable: zwolle."]);
    (proxy, captured.stdout + &captured.stderr + &recorded.stderr)
}

/// The length and the hash slot of a name. The slot follows the specification of Redis Cluster, bit by bit.
fn look(name: &str) -> (usize, u16) {
    let tag = name
        .split_once('{')
        .and_then(|(_, rest)| rest.split_once('}'));
    let bytes = tag.map_or(name, |(tag, _)| tag).bytes();
    let bit = |sum: u16, _| {
        if sum & 0x8000 == 0 {
            sum << 1
        } else {
            sum << 1 ^ 0x1021
        }
    };
    let sum = bytes.fold(0, |sum, byte| (0..8).fold(sum ^ u16::from(byte) << 8, bit));
    (name.len(), sum % 16_384)
}

fn check_names(place: &Place, users: &[User]) {
    let real: BTreeSet<_> = users
        .iter()
        .flat_map(User::keys)
        .map(|key| look(&key))
        .collect();
    let is_key = |word: &&str| {
        ["sess:", "zwolle:cart:", "inbox:", "rate:", "mail:"]
            .iter()
            .any(|start| word.starts_with(start))
    };
    let commands = records(place, "t.trace");
    let words = commands
        .iter()
        .flat_map(|record| record["command"].as_array().unwrap());
    let recorded: BTreeSet<_> = words
        .filter_map(|word| word.as_str())
        .filter(is_key)
        .map(look)
        .collect();
    assert_eq!(recorded, real);
    let log = place.text("keys.monitor");
    let logged: BTreeSet<_> = log.split('"').filter(is_key).map(look).collect();
    assert!(logged.is_subset(&real) && log.contains(r#""zwolle:cart:{"#));
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 1, max_shrink_iters: 0, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn no_file_or_screen_has_a_secret_of_the_application(users in users()) {
        let Some(server) = Server::start(Kind::Redis, &["--maxmemory", "64mb", "--maxmemory-policy", "allkeys-lru"]) else {
            return Ok(());
        };
        let (proxy, mut all) = record_and_capture(&server, &users);
        let (place, input) = (&proxy.place, Place::with(""));
        check_names(place, &users);
        let export = input.folder().join("export.json");
        fs::write(&export, users[0].export()).unwrap();
        for (number, line) in [
            "report t.trace --show-names",
            "report keys.json keys.monitor --show-names",
            "fit keys.json keys.monitor",
            "plan keys.json keys.monitor --traffic 2x",
            &format!("plan {} --traffic 2x", export.display()),
            "gate t.trace --baseline t.trace --markdown gate.md --junit gate.xml",
        ].into_iter().enumerate() {
            let ending = Ending::of(&mut place.command(&format!("{line} --out result{number}")));
            prop_assert!(matches!(ending.code, Some(0 | 3 | 4)), "{}: {}", line, ending.stderr);
            all.extend([ending.stdout, ending.stderr]);
        }
        all.push_str(&contents(place, "t.trace"));
        for file in glob::glob(&format!("{}/**/*", place.folder().display())).unwrap() {
            all.push_str(&String::from_utf8_lossy(&fs::read(file.unwrap()).unwrap_or_default()));
        }
        prop_assert_eq!(users.iter().flat_map(User::secrets).find(|secret| all.contains(secret)), None);
    }
}
