//! Persistence: SAVE, BGSAVE, the save points of the directive `save`, SHUTDOWN, and loading at the start.

use std::fs;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use embedded_server::{Clock, Handle, Log, Options, Server};

use crate::client::{Client, own_address};
use crate::wait::wait_until;

/// Starts a server that loads and saves its RDB file in `dir`.
fn saving_server(dir: &tempfile::TempDir, directives: &[(&str, &str)]) -> Handle {
    let mut options = Options::for_tests()
        .with("dir", dir.path().to_str().unwrap())
        .unwrap();
    for (name, value) in directives {
        options = options.with(name, value).unwrap();
    }
    options.clock = Clock::virtual_clock();
    options.restore = true;
    Server::start(options).unwrap()
}

#[test]
fn a_server_loads_the_file_of_another() {
    let dir = tempfile::tempdir().unwrap();
    let first = saving_server(&dir, &[]);
    let mut client = Client::of(&first);
    client.ask("SET a 1", "+OK\r\n");
    client.ask("SET dies 1 PX 1", "+OK\r\n");
    client.ask("RPUSH l x y", ":2\r\n");
    assert_ne!(client.info("rdb_changes_since_last_save"), "0");
    client.ask("SAVE", "+OK\r\n");
    assert_eq!(client.info("rdb_changes_since_last_save"), "0");
    client.ask("SET after 1", "+OK\r\n");
    drop(first);

    let second = saving_server(&dir, &[]);
    second.advance(Duration::from_secs(1));
    let mut client = Client::of(&second);
    client.ask("GET a", "$1\r\n1\r\n");
    client.ask("LLEN l", ":2\r\n");
    client.ask("EXISTS after dies", ":0\r\n");
    assert_eq!(client.info("rdb_last_load_keys_loaded"), "3");
}

#[test]
fn save_points_and_shutdown_save_the_data() {
    let dir = tempfile::tempdir().unwrap();
    let node = saving_server(&dir, &[("save", "60 2"), ("hz", "500")]);
    let mut client = Client::of(&node);
    client.ask("SET a 1", "+OK\r\n");
    node.advance(Duration::from_secs(61));
    assert_eq!(client.info("rdb_saves"), "0");
    client.ask("SET b 1", "+OK\r\n");
    client.wait_while_info("rdb_saves", "0");
    assert_eq!(client.info("rdb_changes_since_last_save"), "0");
    client.ask("SET c 1", "+OK\r\n");
    client.send("SHUTDOWN\r\n");
    assert_eq!(client.closed(), b"");

    let node = saving_server(&dir, &[("save", "60 2")]);
    let mut client = Client::of(&node);
    client.ask("DBSIZE", ":3\r\n");
    client.ask("DEL a", ":1\r\n");
    client.send("SHUTDOWN NOSAVE\r\n");
    assert_eq!(client.closed(), b"");
    let node = saving_server(&dir, &[]);
    Client::of(&node).ask("DBSIZE", ":3\r\n");
}

#[test]
fn the_server_continues_after_a_failed_save() {
    let dir = tempfile::tempdir().unwrap();
    let node = saving_server(&dir, &[]);
    let mut client = Client::of(&node);
    dir.close().unwrap();
    client.ask("SAVE", "-ERR\r\n");
    client.ask("BGSAVE", "+Background saving started\r\n");
    client.wait_while_info("rdb_last_bgsave_status", "ok");
    client.ask("CONFIG SET save '3600 1000'", "+OK\r\n");
    client.send("SET a 1\r\n");
    assert!(
        client
            .line()
            .starts_with("-MISCONF Redis is configured to save RDB")
    );
    client.ask("GET a", "$-1\r\n");
    client.ask("CONFIG SET stop-writes-on-bgsave-error no", "+OK\r\n");
    client.ask("SET a 1", "+OK\r\n");
    client.ask(
        "SHUTDOWN SAVE",
        "-ERR Errors trying to SHUTDOWN. Check logs.\r\n",
    );
    client.ask("SHUTDOWN SAVE NOSAVE", "-ERR syntax error\r\n");
    client.send("SHUTDOWN SAVE FORCE\r\n");
    assert_eq!(client.closed(), b"");
}

#[test]
fn a_server_does_not_start_with_a_damaged_file() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("dump.rdb"), "REDIS0010nonsense").unwrap();
    let mut options = Options::for_tests()
        .with("dir", dir.path().to_str().unwrap())
        .unwrap();
    options.restore = true;
    let error = Server::start(options).unwrap_err().to_string();
    assert!(
        error.contains("dump.rdb was not loaded: the RDB file is damaged"),
        "{error}"
    );
}

#[test]
fn clients_get_the_loading_error_until_the_file_is_loaded() {
    let dir = tempfile::tempdir().unwrap();
    let host = own_address().to_string();
    let node = saving_server(&dir, &[("bind", &host)]);
    let address = node.addr();
    let mut client = Client::of(&node);
    client.ask("DEBUG POPULATE 1000", "+OK\r\n");
    client.ask("SAVE", "+OK\r\n");
    drop(node);

    let saved = std::fs::read(dir.path().join("dump.rdb")).unwrap();
    let port = address.port().to_string();
    let slow = [
        ("key-load-delay", "60000"),
        ("bind", &host),
        ("port", &port),
    ];
    std::thread::scope(|scope| {
        let second = scope.spawn(|| saving_server(&dir, &slow));
        let mut client = Client::connect_when_listening(address);
        for line in [
            "GET key:1",
            "PING",
            "SET a 1",
            "BGSAVE",
            "FLUSHALL",
            "KEYS *",
        ] {
            client.ask(line, "-LOADING Redis is loading the dataset in memory\r\n");
        }
        // The directory must not change while the server reads files from it.
        client.ask(
            "CONFIG SET hz 10 dir /",
            "-LOADING Redis is loading the dataset in memory\r\n",
        );
        assert_eq!(client.info("loading"), "1");
        assert_eq!(client.info("loading_total_bytes"), saved.len().to_string());
        client.ask("CONFIG SET key-load-delay 0", "+OK\r\n");
        let node = second.join().unwrap();
        client.ask("DBSIZE", ":1000\r\n");
        assert_eq!(client.info("loading"), "0");
        drop(node);
    });

    // SHUTDOWN does not save data that is only partly loaded.
    std::thread::scope(|scope| {
        let third = scope.spawn(|| saving_server(&dir, &slow));
        let mut client = Client::connect_when_listening(address);
        client.send("SHUTDOWN SAVE\r\n");
        assert_eq!(client.closed(), b"");
        // The connection can be closed shortly before the server has stopped.
        let node = third.join().unwrap();
        wait_until("the server ends", || !node.is_running());
    });
    assert_eq!(std::fs::read(dir.path().join("dump.rdb")).unwrap(), saved);
}

/// Starts a server with one key and a BGSAVE that is delayed by more than half an hour.
fn slowly_saving_server(dir: &tempfile::TempDir) -> (Handle, Client) {
    let node = saving_server(dir, &[("rdb-key-save-delay", "2000000000")]);
    let mut client = Client::of(&node);
    client.ask("SET a 1", "+OK\r\n");
    client.ask("BGSAVE", "+Background saving started\r\n");
    (node, client)
}

#[test]
fn flushall_cancels_a_background_save() {
    let dir = tempfile::tempdir().unwrap();
    let (_node, mut client) = slowly_saving_server(&dir);
    assert_eq!(client.info("rdb_bgsave_in_progress"), "1");
    client.ask("FLUSHALL", "+OK\r\n");
    assert_eq!(client.info("rdb_bgsave_in_progress"), "0");
    assert_eq!(client.info("rdb_last_bgsave_status"), "ok");
    assert_eq!(std::fs::read_dir(dir.path()).unwrap().count(), 0);
}

#[test]
fn shutdown_replaces_a_background_save() {
    let dir = tempfile::tempdir().unwrap();
    let (node, mut client) = slowly_saving_server(&dir);
    client.ask("SET b 1", "+OK\r\n");
    client.send("SHUTDOWN SAVE\r\n");
    assert_eq!(client.closed(), b"");
    drop(node);
    assert_eq!(std::fs::read_dir(dir.path()).unwrap().count(), 1);
    Client::of(&saving_server(&dir, &[])).ask("DBSIZE", ":2\r\n");
}

/// Starts a server that loads and saves its RDB file in `dir`. Returns the server and its log messages.
fn logging_server(
    dir: &tempfile::TempDir,
    directives: &[(&str, &str)],
) -> (Handle, Arc<Mutex<String>>) {
    let mut options = Options::for_tests()
        .with("dir", dir.path().to_str().unwrap())
        .unwrap();
    for (name, value) in directives {
        options = options.with(name, value).unwrap();
    }
    let log = Arc::new(Mutex::new(String::new()));
    let kept = Arc::clone(&log);
    options.log = Log::new(move |level, message| {
        let line = format!("{level:?}: {message}\n");
        kept.lock().unwrap().push_str(&line);
    });
    options.restore = true;
    (Server::start(options).unwrap(), log)
}

#[test]
fn an_existing_append_only_file_logs_a_warning() {
    for (folder, file) in [
        ("appendonlydir", "appendonlydir/appendonly.aof.manifest"),
        ("", "appendonly.aof"),
    ] {
        let dir = tempfile::tempdir().unwrap();
        fs::create_dir_all(dir.path().join(folder)).unwrap();
        let (node, log) = logging_server(&dir, &[]);
        assert!(!log.lock().unwrap().contains("append-only"));
        drop(node);
        fs::write(dir.path().join(file), "file").unwrap();
        let (_node, log) = logging_server(&dir, &[]);
        let log = log.lock().unwrap();
        assert!(log.contains("appendonly is no, so the append-only file"));
    }
}

/// As in Redis, `maxmemory` does not apply while an RDB file is loaded. Keys are evicted afterwards.
#[test]
fn a_file_larger_than_maxmemory_is_loaded_completely() {
    let dir = tempfile::tempdir().unwrap();
    let node = saving_server(&dir, &[]);
    let mut client = Client::of(&node);
    client.ask("DEBUG POPULATE 1000 k 1000", "+OK\r\n");
    client.ask("SAVE", "+OK\r\n");
    drop(node);
    let node = saving_server(&dir, &[("maxmemory", "500kb")]);
    let mut client = Client::of(&node);
    client.ask("DBSIZE", ":1000\r\n");
    client.ask("GET k:1", &format!("$1000\r\n{:\0<1000}\r\n", "value:1"));
    client.send("SET new 1\r\n");
    client.expect("-OOM command not allowed when used memory > 'maxmemory'.\r\n");
}

#[test]
fn temporary_files_of_a_killed_server_are_removed_at_the_start() {
    let dir = tempfile::tempdir().unwrap();
    // The temporary file of a process that cannot be running, since no process has an ID as high as this.
    let left = dir.path().join("temp-4294967294.rdb");
    fs::write(&left, "REDIS0010").unwrap();
    let (_node, log) = logging_server(&dir, &[]);
    assert!(!left.exists());
    assert!(log.lock().unwrap().contains("Removed temp-4294967294.rdb"));
}

#[test]
fn hashes_with_the_templates_of_redis_8_10_are_loaded() {
    // Listpacks with the names `a` and `b`, and with the number 7 of a template and the values `x` and 5.
    let names = b"\x0d\x0d\0\0\0\x02\0\x81a\x02\x81b\x02\xff";
    let values = b"\x0e\x0e\0\0\0\x03\0\x07\x01\x81x\x02\x05\x01\xff";
    let parts: [&[u8]; 9] = [
        b"REDIS0015\xf2\x07\x02\x01a\x01b\xfe\0",
        b"\x1d\x01p\0",
        names,
        values,
        b"\x1e\x01q",
        values,
        b"\x1f\x01r\x01\x02\x01a\x01b\x01x\xc0\x05",
        b"\x20\x01s\x07\x01x\xc0\x05",
        b"\xff\0\0\0\0\0\0\0\0",
    ];
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("dump.rdb"), parts.concat()).unwrap();
    let node = crate::client::node(&[("dir", folder.path().to_str().unwrap())]);
    let mut client = Client::of(&node);
    client.ask("DEBUG RELOAD NOSAVE", "+OK\r\n");
    for key in ["p", "q", "r", "s"] {
        client.ask(&format!("HMGET {key} a b"), "*2\r\n$1\r\nx\r\n$1\r\n5\r\n");
    }
}
