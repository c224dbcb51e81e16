//! Tests that each command gets its own reply in the trace, and that the bytes pass unchanged, with redis-server behind the proxy.

use std::io::{Read as _, Write as _};
use std::net::{Shutdown, TcpListener};
use std::thread;

use rustix::process::Signal;

use super::{Proxy, ask, connect, contents, records};
use crate::common::wait::wait_until;
use crate::common::{Kind, Server};

fn behind_proxy() -> Option<(Server, Proxy)> {
    let server = Server::start(Kind::Redis, &[])?;
    let proxy = Proxy::start(&format!("--to 127.0.0.1:{}", server.port));
    Some((server, proxy))
}

/// Each line has a command, and its line in the trace if that is not just the command with the reply after `->`.
const CONVERSATION: &str = "\
FLUSHALL -> value
SET a abc EX 60 => SET a xxx EX 60 -> value
MGET a b -> value [3,null]
LPOP a -> WRONGTYPE
SELECT 99 -> ERR
MULTI -> value
MGET b a -> value [null,3]
SELECT 2 -> value
GET a => db2 GET a -> nil
EXEC => db2 EXEC -> value
RESET => db2 RESET -> value
MULTI -> value
DEL a =>
DISCARD -> value
WATCH a -> value
PERSIST a -> value
MULTI -> value
DEL a =>
EXEC -> nil
CLIENT REPLY SKIP -> none
GET b -> none
GET a -> value [3]
CLIENT REPLY OFF -> none
EXISTS a -> none
CLIENT REPLY ON -> value
SUBSCRIBE c d -> value
PSUBSCRIBE p* -> value
UNSUBSCRIBE -> value
UNSUBSCRIBE -> value
PING -> value
PUNSUBSCRIBE -> value
EXISTS b -> zero
ECHO end => ECHO xxx -> value [3]";

#[test]
fn a_pipeline_gets_the_replies_of_the_server_and_the_trace_pairs_them() {
    let Some((server, mut proxy)) = behind_proxy() else {
        return;
    };
    let (mut commands, mut expected) = (Vec::new(), Vec::new());
    for line in CONVERSATION.lines() {
        let (command, stored) = line.split_once(" =>").unwrap_or((line, line));
        commands.push(command.split(" ->").next().unwrap());
        expected.extend(Some(stored.trim()).filter(|stored| !stored.is_empty()));
    }
    let direct = ask(&mut connect(server.port), &commands.join("; "), "end\r\n");
    assert_eq!(
        ask(&mut proxy.connect(), &commands.join("; "), "end\r\n"),
        direct
    );
    assert_eq!(proxy.finish(), expected);
    let records = records(&proxy.place, "t.trace");
    assert!(records.iter().all(|record| record["round_trip"] == 0));
    // `*2 $3 abc $-1` with four line breaks.
    assert_eq!(records[2]["reply"]["bytes"], 18);
}

#[test]
fn pushes_are_no_replies_and_a_blocking_pop_follows_its_push() {
    let Some((server, mut proxy)) = behind_proxy() else {
        return;
    };
    let [mut resp2, mut resp3, mut monitor, mut worker, mut writer] =
        [(); 5].map(|()| proxy.connect());
    ask(&mut resp2, "SUBSCRIBE news", ":1\r\n");
    ask(
        &mut resp3,
        "HELLO 3; CLIENT TRACKING ON; SUBSCRIBE news; GET k",
        "_\r\n",
    );
    ask(&mut monitor, "MONITOR", "+OK\r\n");
    worker.write_all(b"BLPOP jobs 0\r\n").unwrap();
    wait_until("the pop blocks", || server.info("blocked_clients") == 1);
    ask(&mut writer, "SET k ab; PUBLISH news abc", ":2\r\n");
    ask(
        &mut writer,
        "LMOVE none jobs LEFT LEFT; COPY k l; SORT none STORE jobs",
        ":0\r\n",
    );
    ask(&mut writer, "RPUSH jobs 0", ":1\r\n");
    assert_eq!(
        ask(&mut worker, "GET k", "ab\r\n"),
        "*2\r\n$4\r\njobs\r\n$1\r\n0\r\n$2\r\nab\r\n"
    );
    assert!(ask(&mut resp3, "GET k", "$2\r\nab\r\n").contains("invalidate"));
    assert!(ask(&mut resp2, "RESET; GET k", "$2\r\nab\r\n").contains("message"));
    assert!(ask(&mut monitor, "RESET; GET k", "$2\r\nab\r\n").contains("PUBLISH"));
    let lines = proxy.finish();
    assert_eq!(lines[4..6], ["GET k -> nil", "MONITOR -> value"]);
    assert!(lines[11].starts_with("RPUSH jobs"), "{lines:?}");
    let (get, reset) = ("GET k -> value [2]", "RESET -> value");
    assert_eq!(
        lines[12..],
        ["BLPOP jobs 0 -> value", get, get, reset, get, reset, get]
    );
    let records = records(&proxy.place, "t.trace");
    let trips: Vec<_> = records[6..12]
        .iter()
        .map(|record| &record["round_trip"])
        .collect();
    assert_eq!(trips, [0, 0, 1, 1, 1, 2]);
    assert!(
        records[6..12]
            .iter()
            .all(|record| record["connection"] == 5)
    );
}

#[test]
fn no_password_and_no_value_is_stored() {
    let Some((server, mut proxy)) = behind_proxy() else {
        return;
    };
    ask(
        &mut connect(server.port),
        "CONFIG SET requirepass hunter2",
        "+OK\r\n",
    );
    let commands = "GET k; AUTH hunter2; HELLO 2 AUTH default hunter2 SETNAME hunter2; CONFIG SET masterauth hunter2; \
                    CONFIG GET masterauth; ACL SETUSER u >hunter2; MIGRATE 127.0.0.1 1 none 0 1 AUTH hunter2; hunter2 hunter2; \
                    CONFIG hunter2; SET k hunter2; SET k v hunter2; HSET h hunter2 hunter2; XADD s * hunter2 hunter2; \
                    EVAL \"return redis.error_reply('HUNTER2')\" 0 hunter2; PUBLISH c hunter2; ECHO end";
    ask(&mut proxy.connect(), commands, "end\r\n");
    proxy
        .stop(Signal::INT)
        .must_be(0, &["16 commands", "must send its password itself"]);
    let contents = contents(&proxy.place, "t.trace").to_lowercase();
    assert!(
        contents.contains("migrate") && !contents.contains("hunter"),
        "{contents}"
    );
}

#[test]
fn other_protocols_pass_unchanged_also_after_one_side_has_closed() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    // After the check at the start, this server returns what it has got, as soon as the client has closed its side.
    let server = thread::spawn(move || {
        let (mut check, _) = listener.accept().unwrap();
        check.read_exact(&mut [0; 14]).unwrap();
        check.write_all(b"-NOAUTH no\r\n").unwrap();
        let ((mut stream, _), mut all) = (listener.accept().unwrap(), Vec::new());
        stream.read_to_end(&mut all).unwrap();
        stream.write_all(&all).unwrap();
    });
    let mut proxy = Proxy::start(&format!("--to {address}"));
    let sent: Vec<u8> = b"*1\r\n"
        .iter()
        .copied()
        .chain((0..=255).cycle().take(300_000))
        .collect();
    let (mut client, mut received) = (proxy.connect(), Vec::new());
    client.write_all(&sent).unwrap();
    client.shutdown(Shutdown::Write).unwrap();
    client.read_to_end(&mut received).unwrap();
    assert!(received == sent);
    server.join().unwrap();
    proxy
        .stop(Signal::TERM)
        .must_be(0, &["1 connection could not be followed"]);
}

#[test]
#[cfg(target_os = "linux")]
fn huge_values_and_slow_readers_need_no_memory() {
    const SIZE: usize = 24 << 20;
    let Some((_server, mut proxy)) = behind_proxy() else {
        return;
    };
    let status = format!("/proc/{}/status", proxy.child.id());
    let peak_kb = || -> usize {
        let status = std::fs::read_to_string(&status).unwrap();
        let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
        line.unwrap()
            .trim()
            .trim_end_matches(" kB")
            .parse()
            .unwrap()
    };
    let (mut client, value) = (proxy.connect(), vec![b'v'; SIZE]);
    ask(&mut client, "PING", "PONG\r\n");
    let before_kb = peak_kb();
    write!(client, "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n${SIZE}\r\n").unwrap();
    client.write_all(&value).unwrap();
    ask(&mut client, "; GET k", &format!("+OK\r\n${SIZE}\r\n"));
    // The rest of the value waits in the server, while other clients are served.
    ask(&mut proxy.connect(), "PING", "PONG\r\n");
    let mut received = vec![0; SIZE];
    client.read_exact(&mut received).unwrap();
    assert!(received == value);
    assert!(
        peak_kb() - before_kb < SIZE / 2048,
        "{before_kb} {}",
        peak_kb()
    );
    let expected = [
        format!("SET k <{SIZE} bytes> -> value"),
        format!("GET k -> value [{SIZE}]"),
    ];
    let mut lines = proxy.finish();
    lines.retain(|line| !line.starts_with("PING"));
    assert_eq!(lines, expected);
}
