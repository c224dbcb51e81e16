//! Commands and directives do what they say, or the server says that they do not.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use embedded_server::{Handle, Log, Options, Server};

use crate::client::{Client, command, node};

const OK: &str = "+OK\r\n";

/// Starts a server, and returns it with a function that takes the new lines of its log.
fn logging(directives: &[(&str, &str)]) -> (Handle, impl Fn() -> String + use<>) {
    let lines = Arc::new(Mutex::new(Vec::new()));
    let written = Arc::clone(&lines);
    let mut options = Options::for_tests().with("maxclients", "100").unwrap();
    for (name, value) in directives {
        options = options.with(name, value).unwrap();
    }
    let log = Log::new(move |_, line| written.lock().unwrap().push(line.to_owned()));
    options.log = log.with_level("warning");
    let taken = move || std::mem::take(&mut *lines.lock().unwrap()).join("\n");
    (Server::start(options).unwrap(), taken)
}

#[test]
fn what_has_no_effect_causes_a_warning() {
    let (node, log) = logging(&[
        ("loglevel", "warning"),
        ("io-threads", "4"),
        ("activedefrag", "no"),
    ]);
    assert_eq!(
        log(),
        "The directive 'io-threads' has no effect on this server"
    );
    let mut client = Client::of(&node);
    for (line, warning) in [
        (
            "CONFIG SET hz 20 slave-lazy-flush yes",
            "The directive 'replica-lazy-flush' has no effect on this server",
        ),
        (
            "CONFIG SET repl-diskless-load swapdb",
            "The directive 'repl-diskless-load swapdb' works like 'disabled' on this server",
        ),
        ("CONFIG SET hz 10", ""),
        (
            "DEBUG PAUSE-CRON 1",
            "DEBUG PAUSE-CRON has no effect on this server",
        ),
    ] {
        client.ask(line, OK);
        assert_eq!(log(), warning);
    }
}

#[test]
fn config_set_changes_the_level_of_the_log() {
    let (node, log) = logging(&[("loglevel", "nothing")]);
    let mut client = Client::of(&node);
    client.ask("DEBUG LOG one", OK);
    client.ask("CONFIG SET loglevel warning", OK);
    client.ask("DEBUG LOG two", OK);
    assert_eq!(log(), "DEBUG LOG: two");
}

#[test]
fn a_script_that_is_meant_for_the_debugger_does_not_run() {
    let node = node(&[]);
    let mut client = Client::of(&node);
    let script = r#"EVAL "return redis.call('incr', 'a')" 0"#;
    for line in ["SCRIPT DEBUG YES", script, script] {
        client.send(format!("{line}\r\n"));
        assert!(
            client
                .line()
                .starts_with("-ERR This server has no script debugger")
        );
    }
    client.ask("SCRIPT DEBUG NO", OK);
    client.ask(script, ":1\r\n");
}

#[test]
fn a_pause_of_writes_holds_only_scripts_that_may_write() {
    let node = node(&[]);
    let (mut client, mut admin) = (Client::of(&node), Client::of(&node));
    let library = b"#!lua name=lib\nredis.register_function{function_name='one', callback=function() return 1 end, flags={'no-writes'}}";
    admin.send(command(&[b"FUNCTION", b"LOAD", library]));
    admin.expect("$3\r\nlib\r\n");
    let script = r##""#!lua flags=no-writes\nreturn 1""##;
    let digest = admin.bulk(&format!("SCRIPT LOAD {script}"));
    admin.ask("CLIENT PAUSE 100000 WRITE", OK);
    for line in [
        &format!("EVAL {script} 0"),
        &format!("EVALSHA {digest} 0"),
        "FCALL one 0",
    ] {
        client.ask(line, ":1\r\n");
    }
    client.ask(
        "MULTI\r\nFCALL one 0\r\nEXEC",
        "+OK\r\n+QUEUED\r\n*1\r\n:1\r\n",
    );
    client.send("EVAL return(2) 0\r\n");
    admin.wait_for_info("blocked_clients", "1");
    admin.ask("CLIENT UNPAUSE", OK);
    client.expect(":2\r\n");
}

#[test]
fn ping_fails_while_snapshots_fail() {
    let node = node(&[("dir", "/no/such/folder"), ("save", "3600 1")]);
    let mut client = Client::of(&node);
    client.ask("BGSAVE", "+Background saving started\r\n");
    client.wait_for_info("rdb_last_bgsave_status", "err");
    client.send("PING\r\n");
    assert!(
        client
            .line()
            .starts_with("-MISCONF Redis is configured to save RDB")
    );
    client.ask("CONFIG SET stop-writes-on-bgsave-error no", OK);
    client.ask("PING", "+PONG\r\n");
}

#[test]
fn client_kill_closes_connections_from_a_given_age_on() {
    let node = node(&[]);
    let mut old = Client::of(&node);
    old.ask("PING", "+PONG\r\n");
    node.advance(Duration::from_secs(10));
    let (mut young, mut admin) = (Client::of(&node), Client::of(&node));
    young.ask("PING", "+PONG\r\n");
    admin.ask("CLIENT KILL MAXAGE 11", ":0\r\n");
    admin.ask("CLIENT KILL MAXAGE 10", ":1\r\n");
    assert_eq!(old.closed(), b"");
    young.ask("PING", "+PONG\r\n");
}

#[test]
fn debug_loads_the_saved_file_and_changes_the_replication_id() {
    let dir = tempfile::tempdir().unwrap();
    let node = node(&[("dir", dir.path().to_str().unwrap())]);
    let mut client = Client::of(&node);
    for line in ["SET a saved", "SAVE", "SET a later", "DEBUG RELOAD NOSAVE"] {
        client.ask(line, OK);
    }
    assert_eq!(client.bulk("GET a"), "saved");
    let id = client.info("master_replid");
    client.ask("DEBUG CHANGE-REPL-ID", OK);
    assert_ne!(client.info("master_replid"), id);
}

#[test]
fn a_lag_of_zero_turns_off_the_minimum_of_replicas() {
    let node = node(&[("min-replicas-to-write", "1")]);
    let mut client = Client::of(&node);
    assert_eq!(client.info("min_slaves_good_slaves"), "0");
    client.ask(
        "SET a 1",
        "-NOREPLICAS Not enough good replicas to write.\r\n",
    );
    client.ask("CONFIG SET min-replicas-max-lag 0", OK);
    client.ask("SET a 1", OK);
}

#[test]
fn an_acl_file_may_come_from_windows_but_not_be_endless() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("users.acl");
    let text = "\u{feff}user u on >secret +ping\r\n".encode_utf16();
    std::fs::write(&file, text.flat_map(u16::to_le_bytes).collect::<Vec<_>>()).unwrap();
    let node = node(&[("aclfile", file.to_str().unwrap())]);
    Client::of(&node).ask("AUTH u secret", OK);
    std::fs::write(&file, b"u\0s\0e\0r\0 \0u\0").unwrap();
    let unmarked = Options::for_tests().with("aclfile", file.to_str().unwrap());
    let error = Server::start(unmarked.unwrap()).unwrap_err().to_string();
    assert!(
        error.contains("UTF-16 without a byte order mark"),
        "{error}"
    );
    let endless = Options::for_tests().with("aclfile", "/dev/zero").unwrap();
    let error = Server::start(endless).unwrap_err().to_string();
    assert!(error.contains("more than 16 MiB"), "{error}");
}
