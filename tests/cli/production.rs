//! Tests that `cachebench capture` spares a production server, sees all of its traffic, and keeps what it has captured.

use std::io::{Read as _, Write as _};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::process::{Command, Stdio};
use std::thread;
use std::time::Duration;

use redis::Commands as _;
use rustix::process::Signal;

use crate::common::wait::{Deadline, wait_until};
use crate::common::{Kind, Server, free_port};
use crate::tool::{Ending, Place, through};

const SESSIONS: u64 = 38_000;
const CATALOGUE_BYTES: usize = 6 << 20;

fn fill(server: &Server, keys: u64) {
    let script = format!(
        "for i = 1, {keys} do redis.call('set', 'session:' .. i, string.rep('x', 1000)) end"
    );
    redis::cmd("EVAL")
        .arg(script)
        .arg(0)
        .exec(&mut server.connect())
        .unwrap();
}

/// Repeats `request` while `command` runs.
fn with_traffic(mut command: Command, mut request: impl FnMut()) -> Ending {
    let (running, deadline) = (
        thread::spawn(move || Ending::of(&mut command)),
        Deadline::start(),
    );
    while !running.is_finished() {
        deadline.check("the end of the capture");
        request();
    }
    running.join().unwrap()
}

/// Returns a port that leads to `server`, on which each connection receives at most 400 kB per second.
fn slow_link(server: &Server) -> u16 {
    let (listener, target) = (TcpListener::bind("127.0.0.1:0").unwrap(), server.port);
    let port = listener.local_addr().unwrap().port();
    let copy = |mut from: TcpStream, mut to: TcpStream| {
        let mut buffer = [0; 8192];
        while let Ok(bytes @ 1..) = from.read(&mut buffer)
            && to.write_all(&buffer[..bytes]).is_ok()
        {
            thread::sleep(Duration::from_secs_f64(bytes as f64 / 400e3));
        }
        let _ = (from.shutdown(Shutdown::Both), to.shutdown(Shutdown::Both));
    };
    thread::spawn(move || {
        for client in listener.incoming().flatten() {
            let server = TcpStream::connect(("127.0.0.1", target)).unwrap();
            let back = (server.try_clone().unwrap(), client.try_clone().unwrap());
            thread::spawn(move || copy(client, server));
            thread::spawn(move || copy(back.0, back.1));
        }
    });
    port
}

/// Captures over a slow link while pages are rewritten with up to 10 MB per second. A refused write fails the test.
fn capture_slowly(policy: &str, free_bytes: u64) -> Option<(Server, Place, Ending)> {
    let (server, place) = (
        Server::start(Kind::Valkey, &["--maxmemory-policy", policy])?,
        Place::with(""),
    );
    fill(&server, SESSIONS);
    server.ask::<()>(&format!(
        "CONFIG SET maxmemory {}",
        server.info("used_memory") + free_bytes
    ));
    let line = format!(
        "capture redis://127.0.0.1:{} --for 5s --with-log --out keys.json",
        slow_link(&server)
    );
    let (mut connection, page) = (server.connect(), "x".repeat(100_000));
    let ending = with_traffic(place.command(&line), || {
        redis::cmd("SET")
            .arg("page:1")
            .arg(&page)
            .exec(&mut connection)
            .unwrap();
        thread::sleep(Duration::from_millis(10));
    });
    ending.must_be(0, &["faster link"]);
    assert!(place.json("keys.json")["sampled"][0].is_object());
    Some((server, place, ending))
}

#[test]
fn a_log_over_a_slow_link_ends_before_it_costs_keys_or_writes() {
    for policy in ["allkeys-lru", "noeviction"] {
        let Some((server, place, ending)) = capture_slowly(policy, 7 << 20) else {
            return;
        };
        ending.must_be(0, &["No key was evicted."]);
        assert_eq!(server.ask::<u64>("DBSIZE"), SESSIONS + 1);
        assert!(place.text("keys.monitor").ends_with("\"\n"));
    }
}

#[test]
fn a_slow_link_costs_a_full_cache_no_more_than_the_budget() {
    let Some((server, _, ending)) = capture_slowly("allkeys-lru", 0) else {
        return;
    };
    ending.must_be(0, &["the log can make it evict keys"]);
    let evicted = server.info("evicted_keys");
    assert!(evicted * 1000 < 4 << 20, "{evicted}");
}

/// Gives `server` a twentieth of a core while `work` runs, as the CPU limit of a container does.
fn with_cpu_limit<T: Send>(server: &Server, work: impl FnOnce() -> T + Send) -> T {
    thread::scope(|scope| {
        let (work, mut used) = (scope.spawn(work), server.cpu());
        while !work.is_finished() {
            let period = Duration::from_millis(20);
            thread::sleep(period);
            let spent = server.cpu() - used;
            used += spent;
            if let Some(debt) = (20 * spent).checked_sub(period) {
                server.signal(Signal::STOP);
                thread::sleep(debt);
                server.signal(Signal::CONT);
            }
        }
        work.join().unwrap()
    })
}

#[test]
fn a_server_with_a_cpu_limit_is_measured_without_its_log() {
    let Some(server) = Server::start(Kind::Redis, &[]) else {
        return;
    };
    fill(&server, 1000);
    let (place, mut connection) = (Place::with(""), server.connect());
    let line = format!(
        "capture {} --for 6s --with-log --out keys.json",
        server.url()
    );
    let command = place.command(&line);
    // Only the lookups during the log miss, so the hit ratio shows which time was measured.
    let ending = with_cpu_limit(&server, || {
        with_traffic(command, || {
            let () = connection.set("page:1", vec![0_u8; 200_000]).unwrap();
            let mut requests = redis::pipe();
            let list: String = redis::cmd("CLIENT")
                .arg("LIST")
                .query(&mut connection)
                .unwrap();
            let is_logged = list.contains("flags=O");
            for _ in 0..20 {
                requests.exists(if is_logged { "missing" } else { "session:1" });
            }
            requests.exec(&mut connection).unwrap();
            thread::sleep(Duration::from_millis(25));
        })
    });
    ending.must_be(0, &["measured after the log had ended"]);
    let capture = place.json("keys.json");
    assert_eq!(capture["hit_ratio"], 1.0);
    assert!(capture["activity"]["slowed_to"].is_null());
}

/// A server that has room for two catalogues, but not for the log of one.
fn nearly_full_server() -> Option<Server> {
    let server = Server::start(Kind::Redis, &["--maxmemory-policy", "allkeys-lru"])?;
    fill(&server, SESSIONS);
    let used = server.info("used_memory");
    server.ask::<()>(&format!(
        "CONFIG SET maxmemory {}",
        used + 7 * CATALOGUE_BYTES as u64 / 3
    ));
    Some(server)
}

#[test]
fn a_server_with_large_writes_gets_no_log() {
    let Some(server) = nearly_full_server() else {
        return;
    };
    let (place, mut connection) = (Place::with(""), server.connect());
    let mut show_write = || {
        wait_until("INFO to show the write", || {
            let () = connection
                .set("catalogue", vec![0_u8; CATALOGUE_BYTES])
                .unwrap();
            server.info("client_recent_max_input_buffer") >= CATALOGUE_BYTES as u64
        });
    };
    show_write();
    let line = format!(
        "capture {} --for 2s --with-log --out keys.json",
        server.url()
    );
    place
        .must_end(0, &line)
        .must_be(0, &["has no log", "a single write"]);
    show_write();
    let line = format!("capture {} --for 2s --monitor", server.url());
    place
        .must_end(1, &line)
        .must_be(1, &["there is no log", "a single write"]);
    assert!(!server.all_calls().contains_key("monitor"));
}

#[test]
fn the_first_large_write_ends_a_log() {
    let Some(server) = nearly_full_server() else {
        return;
    };
    let (place, mut is_written) = (Place::with(""), false);
    let line = format!(
        "capture {} --for 20s --monitor --out keys.monitor",
        server.url()
    );
    let ending = with_traffic(place.command(&line), || {
        if !is_written && server.all_calls().contains_key("monitor") {
            let () = server
                .connect()
                .set("catalogue", vec![0_u8; CATALOGUE_BYTES])
                .unwrap();
            is_written = true;
        }
        thread::sleep(Duration::from_millis(20));
    });
    ending.must_be(0, &["ended early"]);
}

#[test]
fn a_server_that_would_refuse_writes_gets_no_monitor() {
    let Some(server) = Server::start(Kind::Redis, &[]) else {
        return;
    };
    fill(&server, 2000);
    server.ask::<()>(&format!(
        "CONFIG SET maxmemory {}",
        server.info("used_memory") + 300_000
    ));
    let line = format!(
        "capture {} --for 2s --with-log --out keys.json",
        server.url()
    );
    Place::with("")
        .must_end(0, &line)
        .must_be(0, &["almost full", "would refuse writes"]);
    assert!(!server.all_calls().contains_key("monitor"));
}

#[test]
fn a_failed_capture_keeps_the_previous_log() {
    let Some(server) = Server::start(Kind::Redis, &[]) else {
        return;
    };
    fill(&server, 100);
    let (place, files) = (Place::with(""), ["keys.json", "keys.monitor"]);
    for file in files {
        std::fs::write(place.folder().join(file), "precious").unwrap();
    }
    let line = format!(
        "capture {} --for 2s --with-log --out keys.json",
        server.url()
    );
    assert!(
        Ending::of(&mut place.command(&line))
            .stderr
            .contains("was kept")
    );
    assert_eq!(files.map(|file| place.text(file)), ["precious"; 2]);
}

fn replica_of(master: &Server, more: &[&str]) -> Server {
    let port = master.port.to_string();
    let replica = Server::start(
        Kind::Redis,
        &[&["--replicaof", "127.0.0.1", &port], more].concat(),
    )
    .unwrap();
    wait_until("the replica", || {
        let info: String = master.ask("INFO replication");
        replica
            .ask::<String>("INFO replication")
            .contains("link_status:up")
            && info.matches("state=").count() == info.matches("state=online").count()
    });
    replica
}

#[test]
fn reads_on_replicas_are_traffic_and_replicated_writes_are_not() {
    let Some(master) = Server::start(Kind::Redis, &["--repl-diskless-sync-delay", "0"]) else {
        return;
    };
    fill(&master, 100);
    let (replica, idle) = (replica_of(&master, &[]), replica_of(&master, &[]));
    let hidden_port = free_port().to_string();
    let _hidden = replica_of(&master, &["--replica-announce-port", &hidden_port]);
    let (place, mut writer, mut reader, mut number) =
        (Place::with(""), master.connect(), replica.connect(), 0);
    let line = format!(
        "capture {} --for 8s --keys-per-second 300 --with-log --out keys.json",
        master.url()
    );
    // The master serves a hit, and the replica two hits and a miss.
    let ending = with_traffic(place.command(&line), || {
        let (mut reads, mut writes) = (redis::pipe(), redis::pipe());
        for _ in 0..5 {
            number += 1;
            let (session, page) = (
                format!("session:{}", 1 + number % 100),
                format!("page:{number}"),
            );
            reads.get(&session).get(&session).get(&page);
            writes.get("session:1").set_ex(&page, "text", 2);
        }
        reads.exec(&mut reader).unwrap();
        writes.exec(&mut writer).unwrap();
        thread::sleep(Duration::from_millis(10));
    });
    let warning = format!("A replica could not be captured: 127.0.0.1:{hidden_port}");
    ending.must_be(0, &[&warning, "Replicas serve 7"]);
    let hit_ratio = place.json("keys.json")["hit_ratio"].as_f64().unwrap();
    assert!((hit_ratio - 0.75).abs() < 0.02, "{hit_ratio}");
    let log = place.text("keys.replica1.monitor");
    assert!(log.contains("\"GET\" \"page:") && !log.contains("\"SET"));
    assert!(!idle.all_calls().contains_key("monitor"));
    let plan = place.must_end(
        0,
        "plan keys.json keys.monitor keys.replica1.monitor --traffic 1x --out out",
    );
    let text = Vec::from_iter(plan.stdout.split_whitespace()).join(" ");
    let (before, _) = text.split_once("requests/s").unwrap();
    assert!(before.contains(&warning), "{}", plan.stdout);
}

#[test]
fn a_replica_that_fails_ends_neither_the_capture_nor_the_other_logs() {
    // The capture sends CONFIG GET when it begins to observe the usual traffic.
    for last_command in ["config|get", "monitor"] {
        let Some(master) = Server::start(Kind::Redis, &["--repl-diskless-sync-delay", "0"]) else {
            return;
        };
        fill(&master, 100);
        let (place, mut replica) = (Place::with(""), replica_of(&master, &[]));
        let line = format!(
            "capture {} --for 3s --with-log --out keys.json",
            master.url()
        );
        let ending = with_traffic(place.command(&line), || {
            if replica.is_running() {
                replica.ask::<()>("GET session:1");
                if replica
                    .ask::<String>("INFO commandstats")
                    .contains(last_command)
                {
                    replica.kill();
                }
            }
            thread::sleep(Duration::from_millis(20));
        });
        ending.must_be(0, &["A replica could not be captured"]);
        let seconds = place.json("keys.json")["log_cost"]["seconds"].as_f64();
        assert!(seconds.unwrap() >= 3.0, "{}", ending.stderr);
    }
}

#[test]
fn a_log_that_fills_the_disk_is_kept_with_its_sample() {
    let Some(server) = Server::start(Kind::Redis, &[]) else {
        return;
    };
    fill(&server, 100);
    let (place, mut shell, mut connection) =
        (Place::with(""), Command::new("bash"), server.connect());
    shell
        .args(["-c", "ulimit -f 500; exec \"$0\" \"$@\""])
        .current_dir(place.folder());
    let capture = place.command(&format!(
        "capture {} --for 4s --with-log --out keys.json",
        server.url()
    ));
    let ending = with_traffic(through(shell, &capture), || {
        redis::cmd("SET")
            .arg("page:1")
            .arg("x".repeat(10_000))
            .exec(&mut connection)
            .unwrap();
        thread::sleep(Duration::from_millis(10));
    });
    ending.must_be(1, &["could not be written any further"]);
    assert!(place.text("keys.monitor").ends_with("\"\n"));
    assert!(place.json("keys.json")["sampled"][0].is_object());
}

#[test]
fn a_sample_whose_folder_has_gone_is_saved_in_the_temporary_one() {
    let Some(server) = Server::start(Kind::Redis, &[]) else {
        return;
    };
    fill(&server, 100);
    let place = Place::with("");
    let mut command = place.command(&format!("capture {} --out gone/keys.json", server.url()));
    let capture = command
        .env("TMPDIR", place.folder())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    wait_until("a sampled key", || server.all_calls().contains_key("pttl"));
    std::fs::remove_dir(place.folder().join("gone")).unwrap();
    std::fs::write(place.folder().join("gone"), "").unwrap();
    Command::new("kill")
        .args(["-INT", &capture.id().to_string()])
        .status()
        .unwrap();
    let ending = Ending::from(capture.wait_with_output().unwrap());
    ending.must_be(1, &["so it was saved as"]);
    let (path, _) = ending.stdout.split_once(": a sample").unwrap();
    assert_eq!(place.json(path)["keys"], 100);
}
