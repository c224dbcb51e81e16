//! Tests servers that have a memory limit and do not show it. A proxy in front of redis-server changes the replies.

use std::io::{BufReader, Write as _};
use std::net::{TcpListener, TcpStream};
use std::thread;

use cachebench_model::recording::records::Recording;
use cachebench_runner::RunError;
use cachebench_workload::{Changes, load};
use redis::Value;

use crate::common::Server;
use crate::other_servers::words;
use crate::{redis, run};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Hiding {
    /// INFO and CONFIG GET leave `maxmemory` out.
    Omitted,
    /// INFO says `maxmemory:0`, and CONFIG is unknown.
    Zero,
    /// INFO has no memory and no keys, and CONFIG is unknown.
    ShortInfo,
    /// INFO has the memory of the proxy, and CONFIG is unknown.
    OwnInfo,
    /// Commands without a key close the connection, as twemproxy does.
    OnlyKeys,
}

/// Starts a proxy that runs until the test process ends, and returns its URL.
fn proxy(server: &Server, hiding: Hiding) -> String {
    let listener = TcpListener::bind(("127.0.0.1", 0)).expect("a port");
    let address = listener.local_addr().expect("its address");
    let behind = redis::Client::open(server.url()).expect("a URL");
    thread::spawn(move || {
        for client in listener.incoming().flatten() {
            let server = behind.get_connection().expect("a connection");
            thread::spawn(move || forward(&client, server, hiding));
        }
    });
    format!("redis://{address}")
}

fn forward(mut client: &TcpStream, mut server: redis::Connection, hiding: Hiding) -> Option<()> {
    let mut input = BufReader::new(client);
    loop {
        let words = words(&mut input)?;
        let name = String::from_utf8_lossy(&words[0]).to_uppercase();
        let reply = match (name.as_str(), hiding) {
            ("INFO" | "CONFIG" | "DBSIZE" | "SELECT" | "SCAN" | "CLUSTER", Hiding::OnlyKeys) => {
                return None;
            }
            ("CONFIG", Hiding::Omitted) => "*0\r\n".to_owned(),
            ("CONFIG", _) => "-ERR unknown command\r\n".to_owned(),
            ("INFO", _) => bulk(&info(
                &redis::cmd("INFO").query::<String>(&mut server).ok()?,
                hiding,
            )),
            _ => match redis::cmd(&name).arg(&words[1..]).query(&mut server) {
                Ok(value) => encode(&value),
                Err(error) => format!("-{} rejected\r\n", error.code()?),
            },
        };
        client.write_all(reply.as_bytes()).ok()?;
    }
}

fn info(real: &str, hiding: Hiding) -> String {
    let without = |start| {
        let kept = real.lines().filter(|line| !line.starts_with(start));
        kept.collect::<Vec<_>>().join("\r\n")
    };
    match hiding {
        Hiding::Omitted => without("maxmemory"),
        Hiding::Zero => without("maxmemory:") + "\r\nmaxmemory:0\r\n",
        Hiding::OwnInfo => "used_memory:1000\r\n".to_owned(),
        Hiding::ShortInfo | Hiding::OnlyKeys => "redis_version:7.1\r\nrole:master\r\n".to_owned(),
    }
}

fn bulk(text: &str) -> String {
    format!("${}\r\n{text}\r\n", text.len())
}

fn encode(value: &Value) -> String {
    match value {
        Value::Nil => "$-1\r\n".to_owned(),
        Value::Okay => "+OK\r\n".to_owned(),
        Value::SimpleString(text) => format!("+{text}\r\n"),
        Value::Int(number) => format!(":{number}\r\n"),
        Value::BulkString(bytes) => bulk(&String::from_utf8_lossy(bytes)),
        Value::Array(items) => {
            format!("*{}\r\n", items.len()) + &items.iter().map(encode).collect::<String>()
        }
        other => panic!("{other:?}"),
    }
}

fn fill(url: &str, allow: &[&str]) -> Result<Recording, RunError> {
    let overrides = Changes {
        target: Some(url.to_owned()),
        allow: allow.iter().map(|name| (*name).to_owned()).collect(),
        ..Changes::default()
    };
    let yaml = "{ keys: { count: 50 }, values: { fixed: 10kb }, phases: [save] }";
    run(
        &load("w.yaml", yaml, &overrides).expect("a workload"),
        |_| (),
    )
}

fn limited() -> Option<Server> {
    redis(&["--maxmemory", "50mb", "--maxmemory-policy", "allkeys-lru"])
}

fn add_session(server: &Server) {
    let set = redis::cmd("SET")
        .arg(&["session", "theirs"])
        .exec(&mut server.connect());
    set.expect("SET");
}

#[test]
fn a_hidden_limit_is_refused_before_the_first_write() {
    use Hiding::{Omitted, OnlyKeys, OwnInfo, ShortInfo, Zero};
    let Some(server) = limited() else { return };
    add_session(&server);
    for hiding in [Omitted, Zero, ShortInfo, OwnInfo, OnlyKeys] {
        let error = fill(&proxy(&server, hiding), &[]).expect_err("a refusal");
        assert!(
            matches!(&error, RunError::NotAllowed(why) if why.contains("--allow evict")),
            "{hiding:?}: {error}"
        );
        assert_eq!(server.info("rdb_changes_since_last_save"), 1, "{hiding:?}");
    }
}

#[test]
fn the_owner_can_permit_a_run_behind_a_proxy() {
    let Some(server) = limited() else { return };
    add_session(&server);
    let recording = fill(&proxy(&server, Hiding::OnlyKeys), &["evict"]).expect("a recording");
    assert_eq!(crate::phases(&recording)[0].operations, 50);
    let left = redis::cmd("KEYS")
        .arg("*")
        .query::<Vec<String>>(&mut server.connect());
    assert_eq!(left.expect("KEYS"), ["session"]);
}

#[test]
fn an_empty_server_needs_no_permission() {
    let Some(server) = limited() else { return };
    let recording = fill(&proxy(&server, Hiding::Omitted), &[]).expect("nothing is at stake");
    assert_eq!(crate::phases(&recording)[0].operations, 50);
}
