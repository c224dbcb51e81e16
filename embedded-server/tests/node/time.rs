//! The virtual clock, background work, CPU time, reproducible runs, and shutdown.

use std::net::TcpStream;
use std::time::Duration;

use embedded_server::{Config, Server};

use crate::client::{Client, node, own_address};
use crate::wait::Deadline;

#[test]
fn advancing_the_clock_expires_keys_without_access() {
    let node = node(&[]);
    let mut client = Client::of(&node);
    for key in 0..1000 {
        client.ask(&format!("SET k{key} v EX 100"), "+OK\r\n");
    }
    client.ask("SET stays v EX 101", "+OK\r\n");
    node.advance(Duration::from_millis(100_001));
    client.ask("DBSIZE", ":1\r\n");
    assert_eq!(client.info("expired_keys"), "1000");
    client.ask("PTTL stays", ":999\r\n");
}

#[test]
fn during_client_pause_no_key_expires_or_is_evicted() {
    let node = node(&[("maxmemory-policy", "allkeys-lru")]);
    let mut client = Client::of(&node);
    client.ask("SET dead v PX 1", "+OK\r\n");
    client.ask("SET alive v", "+OK\r\n");
    client.ask("CLIENT PAUSE 100000 WRITE", "+OK\r\n");
    node.advance(Duration::from_secs(1));
    client.ask("GET dead", "$-1\r\n");
    client.ask("DBSIZE", ":2\r\n");
    client.ask("CLIENT UNPAUSE", "+OK\r\n");
    node.advance(Duration::from_secs(1));
    client.ask("DBSIZE", ":1\r\n");
    client.ask("CLIENT PAUSE 100000 WRITE", "+OK\r\n");
    client.ask("CONFIG SET maxmemory 1", "+OK\r\n");
    node.advance(Duration::from_secs(1));
    client.ask("DBSIZE", ":1\r\n");
    client.ask("CLIENT UNPAUSE", "+OK\r\n");
    node.advance(Duration::from_secs(1));
    client.ask("DBSIZE", ":0\r\n");
    let gone = ["expired_keys", "evicted_keys"].map(|field| client.info(field));
    assert_eq!(gone, ["1", "1"]);
}

#[test]
fn client_unblock_ignores_commands_deferred_by_client_pause() {
    let node = node(&[]);
    let (mut client, mut waiting) = (Client::of(&node), Client::of(&node));
    waiting.ask("CLIENT ID", ":2\r\n");
    client.ask("CLIENT PAUSE 100000 WRITE", "+OK\r\n");
    waiting.send("SET k v\r\n");
    client.wait_for_info("blocked_clients", "1");
    client.ask("CLIENT UNBLOCK 2 ERROR", ":0\r\n");
    client.ask("GET k", "$-1\r\n");
    client.ask("CLIENT UNPAUSE", "+OK\r\n");
    waiting.expect("+OK\r\n");
}

#[test]
fn the_virtual_time_moves_only_when_advanced() {
    let node = node(&[]);
    let mut client = Client::of(&node);
    client.ask("TIME", "*2\r\n$10\r\n1767225600\r\n$1\r\n0\r\n");
    node.advance(Duration::from_micros(1_500_000));
    client.ask("TIME", "*2\r\n$10\r\n1767225601\r\n$6\r\n500000\r\n");
    client.ask("DEBUG SLEEP 2", "+OK\r\n");
    client.ask("TIME", "*2\r\n$10\r\n1767225603\r\n$6\r\n500000\r\n");
}

/// A load generator can send the time of each request between the commands of a pipeline. This must not change the replies.
#[test]
fn the_time_can_advance_within_a_pipeline() {
    let node = node(&[]);
    let mut client = Client::of(&node);
    let advance = |unix_us: u64| format!("CLIENT REPLY SKIP\r\nDEBUG ADVANCE-TO {unix_us}\r\n");
    let (before, after) = (
        advance(1_767_225_601_999_000),
        advance(1_767_225_602_001_000),
    );
    client.send(format!(
        "SET k v PX 2000\r\n{before}GET k\r\n{after}GET k\r\n{before}TIME\r\n"
    ));
    client.expect("+OK\r\n$1\r\nv\r\n$-1\r\n*2\r\n$10\r\n1767225602\r\n$4\r\n1000\r\n");
}

#[test]
fn idle_clients_are_disconnected_except_subscribers() {
    let node = node(&[("timeout", "10"), ("hz", "100")]);
    let (mut idle, mut listener) = (Client::of(&node), Client::of(&node));
    idle.ask("PING", "+PONG\r\n");
    listener.ask("SUBSCRIBE c", "*3\r\n$9\r\nsubscribe\r\n$1\r\nc\r\n:1\r\n");
    node.advance(Duration::from_secs(12));
    assert_eq!(idle.closed(), b"");
    listener.ask("PING", "*2\r\n$4\r\npong\r\n$0\r\n\r\n");
}

#[test]
fn the_same_seed_gives_the_same_random_replies() {
    let drawn = || {
        let node = node(&[]);
        let mut client = Client::of(&node);
        for key in 0..100 {
            client.ask(&format!("SET k{key} v"), "+OK\r\n");
        }
        let keys: Vec<_> = (0..20).map(|_| client.bulk("RANDOMKEY")).collect();
        (keys, client.bulk("LOLWUT"), client.info("run_id"))
    };
    assert_eq!(drawn(), drawn());
}

#[test]
fn the_slow_log_contains_slow_commands() {
    let node = node(&[("slowlog-log-slower-than", "0")]);
    let mut client = Client::of(&node);
    client.ask("SLOWLOG RESET", "+OK\r\n");
    client.ask("GET a", "$-1\r\n");
    client.ask("SLOWLOG LEN", ":2\r\n");
    client.ask("CONFIG SET slowlog-log-slower-than -1", "+OK\r\n");
    client.ask("SLOWLOG RESET", "+OK\r\n");
    client.ask("GET a", "$-1\r\n");
    client.ask("SLOWLOG LEN", ":0\r\n");
}

#[test]
fn cpu_time_of_the_server_differs_from_that_of_the_process() {
    let node = node(&[]);
    let mut client = Client::of(&node);
    let before = node.cpu_time().unwrap();
    let deadline = Deadline::start();
    while node.cpu_time().unwrap() < before + Duration::from_millis(20) {
        deadline.check("CPU time grows");
        client.ask("PING", "+PONG\r\n");
    }
    let used: f64 = client.info("used_cpu_user").parse::<f64>().unwrap()
        + client.info("used_cpu_sys").parse::<f64>().unwrap();
    assert!(used > 0.0);
}

#[test]
fn a_server_stops_by_its_handle_and_by_shutdown() {
    let first = node(&[("bind", &own_address().to_string())]);
    let address = first.addr();
    let client = Client::of(&first);
    first.stop();
    assert_eq!(client.closed(), b"");
    assert!(TcpStream::connect(address).is_err());

    let second = node(&[]);
    let mut client = Client::of(&second);
    client.send("SHUTDOWN NOSAVE\r\n");
    assert_eq!(client.closed(), b"");
    second.wait();
}

#[test]
fn a_used_port_is_an_error_with_advice() {
    let first = node(&[]);
    let mut config = Config::default();
    config
        .set("port", &first.addr().port().to_string())
        .unwrap();
    let error = Server::start(config).unwrap_err().to_string();
    assert!(
        error.starts_with("Failed listening on port") && error.contains("choose another port"),
        "{error}"
    );
}

#[test]
fn config_rewrite_updates_the_file() {
    let file = std::env::temp_dir().join(format!("cachebench-rewrite-{}.conf", std::process::id()));
    std::fs::write(&file, "# mine\nhz 20\n").unwrap();
    let mut config = Config::default();
    config.set("port", "0").unwrap();
    config.set("hz", "20").unwrap();
    let options = embedded_server::Options {
        config,
        config_file: Some(file.clone()),
        ..Default::default()
    };
    let node = Server::start(options).unwrap();
    let mut client = Client::of(&node);
    client.ask("CONFIG SET hz 50 maxmemory 1mb", "+OK\r\n");
    client.ask("CONFIG REWRITE", "+OK\r\n");
    let text = std::fs::read_to_string(&file).unwrap();
    std::fs::remove_file(&file).unwrap();
    assert!(
        text.starts_with("# mine\nhz 50\n") && text.contains("\nmaxmemory 1048576\n"),
        "{text}"
    );
}

#[test]
fn debug_can_turn_off_the_expiry_of_keys_and_hash_fields() {
    let node = node(&[]);
    let mut client = Client::of(&node);
    client.ask("SET k v PX 50", "+OK\r\n");
    client.ask("HSET h f v", ":1\r\n");
    client.ask("HPEXPIRE h 50 FIELDS 1 f", "*1\r\n:1\r\n");
    client.ask("DEBUG SET-ACTIVE-EXPIRE 0", "+OK\r\n");
    node.advance(Duration::from_secs(1));
    client.ask("DBSIZE", ":2\r\n");
    client.ask("DEBUG SET-ACTIVE-EXPIRE 1", "+OK\r\n");
    node.advance(Duration::from_secs(1));
    client.ask("DBSIZE", ":0\r\n");
}

/// The expected results are those of redis-server 8.6.
#[test]
fn an_lrm_policy_counts_only_modifications() {
    let node = node(&[("maxmemory-policy", "allkeys-lrm")]);
    let mut client = Client::of(&node);
    let mut run = |command: &str| {
        client.send(format!("{command}\r\nECHO end\r\n"));
        let lines = std::iter::from_fn(|| Some(client.line()).filter(|line| line != "end"));
        lines.collect::<Vec<_>>().join(" ")
    };
    for (command, key, is_modified) in [
        ("GET s", "s", false),
        ("TOUCH s", "s", false),
        ("GETEX s", "s", false),
        ("GETEX s EX 1000", "s", true),
        ("EXPIRE s 1000", "s", true),
        ("SET s v", "s", true),
        ("HGETALL h", "h", false),
        ("HDEL h none", "h", false),
        ("HSET h f v", "h", true),
        ("RENAME h i", "i", true),
    ] {
        run("FLUSHALL\r\nSET s v\r\nHSET h f v");
        node.advance(Duration::from_secs(100));
        run(command);
        let idle = run(&format!("OBJECT IDLETIME {key}"));
        let expected = if is_modified { ":0 $3" } else { ":100 $3" };
        assert_eq!(idle, expected, "{command}");
    }
}

/// Redis has 24 bits for a key: the second of its last access, or the minute and the LFU counter.
#[test]
fn a_switch_between_lru_and_lfu_reads_the_same_bits_anew() {
    let node = node(&[("maxmemory-policy", "allkeys-lru"), ("lfu-decay-time", "0")]);
    let mut client = Client::of(&node);
    node.advance(Duration::from_secs(77));
    let now_s: u64 = client.bulk_list("TIME")[0].parse().unwrap();
    client.ask("SET old v", "+OK\r\n");
    client.ask("CONFIG SET maxmemory-policy allkeys-lfu", "+OK\r\n");
    client.ask("OBJECT FREQ old", &format!(":{}\r\n", now_s % 256));
    client.ask("SET new v", "+OK\r\n");
    client.ask("CONFIG SET maxmemory-policy allkeys-lru", "+OK\r\n");
    client.ask("OBJECT IDLETIME old", ":0\r\n");
    let bits = now_s / 60 % (1 << 16) * 256 + 5;
    client.ask(
        "OBJECT IDLETIME new",
        &format!(":{}\r\n", (now_s - bits) % (1 << 24)),
    );
}
