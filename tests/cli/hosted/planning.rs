//! Runs the `capture` and `plan` commands of docs/capacity-planning.md against an emulation of each hosted service.

use std::process::{Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use redis::Commands as _;
use serde_json::Value;

use super::emulation::{Hosted, Service};
use super::{interrupt, redis};
use crate::common::wait::wait_until;
use crate::common::{Server, free_port};
use crate::tool::{Ending, Place, through};

const LIMITED: &str = "--maxmemory 100mb --maxmemory-policy volatile-lru";
/// Enough that the buffers of the clients are a small part of the server's memory.
const PAGES: u32 = 2000;

/// Returns the arguments of the manual's line for a subcommand.
fn manual_line(start: &str) -> &'static str {
    let lines = include_str!("../../../docs/capacity-planning.md").lines();
    let mut lines = lines.filter_map(|line| line.strip_prefix("    cachebench "));
    lines.find(|line| line.starts_with(start)).expect(start)
}

/// Sends 500 requests of an application that reads pages, and writes every 25th. Then waits for its next turn, which stays `due`
/// however busy the machine is, because `capture` would blame a slower application on MONITOR.
fn use_pages(connection: &mut redis::Connection, random: &mut u32, due: &mut Instant) {
    let mut requests = redis::pipe();
    for request in 0..500 {
        *random = random.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
        let key = format!("page:{}", (*random >> 8) % PAGES);
        match request % 25 {
            0 => requests.set_ex(key, "x".repeat(2000), 3600),
            _ => requests.get(key),
        };
        // INFO would count the replies to a longer pipeline as a large part of so few keys.
        if request % 100 == 99 {
            requests.exec(connection).unwrap();
            requests.clear();
        }
    }
    *due += Duration::from_millis(125);
    thread::sleep(due.saturating_duration_since(Instant::now()));
}

/// Captures `url` as in the manual, while an application uses `server`.
fn capture(server: &Server, url: &str) -> (Place, Ending) {
    capture_with(
        server,
        url,
        &manual_line("capture redis://HOST --for").replace("60s", "6s --keys-per-second 400"),
    )
}

fn capture_with(server: &Server, url: &str, line: &str) -> (Place, Ending) {
    let (place, mut connection, mut random) = (Place::with(""), server.connect(), 1);
    for page in 0..PAGES {
        let () = connection
            .set_ex(format!("page:{page}"), "x".repeat(2000), 3600)
            .unwrap();
    }
    let mut command = place.command(&line.replace("redis://HOST", url));
    let mut capture = command
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let mut due = Instant::now();
    while capture.try_wait().unwrap().is_none() {
        use_pages(&mut connection, &mut random, &mut due);
    }
    (place, Ending::from(capture.wait_with_output().unwrap()))
}

fn captured(service: Service, missing: &[&str]) -> Option<(Hosted, Place)> {
    let hosted = Hosted::start(service, LIMITED)?;
    let (place, ending) = capture(&hosted.server, &hosted.url);
    ending.must_be(0, missing);
    Some((hosted, place))
}

/// Runs the manual's line in a shell, with `more` sources.
fn plan(place: &Place, more: &str) -> Ending {
    let line = manual_line("plan keys.json").replace("keys.json", &format!("keys.json {more}"));
    let mut shell = Command::new("sh");
    shell
        .current_dir(place.folder())
        .args(["-c", &format!("\"$0\" {line} --output-format json")]);
    Ending::of(&mut through(shell, &place.command("")))
}

fn must_plan(place: &Place, more: &str) {
    let ending = plan(place, more);
    ending.must_be(0, &[]);
    let answer: Value = serde_json::from_str(&ending.stdout).unwrap();
    let page = &answer["patterns"][0];
    assert_eq!(page["pattern"], "page:*", "{answer}");
    // A value takes an allocation of 2,048 bytes, and its key and TTL about 100 more.
    let [bytes, keys] =
        ["memory_bytes", "keys"].map(|name| page["today"][name].as_f64().expect(name));
    assert!((2000.0..2700.0).contains(&(bytes / keys)), "{page}");
}

#[test]
fn a_service_with_monitor_is_planned_from_its_log() {
    let on = |service, missing: &[&str], limit_mb: Option<u64>| {
        let Some((_hosted, place)) = captured(service, missing) else {
            return;
        };
        assert_eq!(
            place.json("keys.json")["maxmemory_bytes"].as_u64(),
            limit_mb.map(|mb| mb << 20),
            "{service:?}"
        );
        must_plan(&place, "");
        let log = place.text("keys.monitor");
        assert!(log.contains("\"PTTL\""));
        let table = place
            .must_end(0, "report keys.monitor --out table --output-format json")
            .stdout;
        let table: Value = serde_json::from_str(&table).unwrap();
        let sent = log.matches("\"GET\"").count() + log.matches("\"SETEX\"").count();
        assert_eq!(table["patterns"][0]["requests"], sent, "{service:?}");
    };
    thread::scope(|scope| {
        for (service, missing, limit_mb) in [
            (Service::Nodes, &[][..], Some(100)),
            (Service::MemoryDb, &[], Some(100)),
            (Service::Azure, &[], Some(100)),
            (Service::RedisCloud, &["--maxmemory"], None),
            (Service::Upstash, &["OBJECT", "MEMORY"], Some(100)),
            (Service::Zeros, &[], Some(0)),
        ] {
            scope.spawn(move || on(service, missing, limit_mb));
        }
    });
}

#[test]
fn a_service_without_monitor_and_object_is_planned_with_a_recorded_trace() {
    for (service, code, words) in [
        (Service::Memorystore, 0, "This is a rough estimate"),
        (Service::Serverless, 2, "idle"),
    ] {
        let Some((hosted, place)) = captured(service, &["OBJECT", "MONITOR"]) else {
            return;
        };
        let alone = plan(&place, "");
        alone.must_be(code, &["keys*.monitor"]);
        let said = alone.stdout + &alone.stderr;
        assert!(said.contains(words) && said.contains("record"), "{said}");
        let port = free_port();
        let line = format!("record --listen {port} --to {} --out app.trace", hosted.url);
        let mut proxy = place
            .command(&line)
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .unwrap();
        let client = redis::Client::open(("127.0.0.1", port)).unwrap();
        wait_until("the proxy", || client.get_connection().is_ok());
        let (mut connection, mut random) = (client.get_connection().unwrap(), 2);
        let mut due = Instant::now();
        (0..40).for_each(|_| use_pages(&mut connection, &mut random, &mut due));
        interrupt(&proxy);
        proxy.wait().unwrap();
        must_plan(&place, "app.trace");
    }
}

#[test]
fn a_capture_of_one_group_of_keys_knows_that_it_lacks_sizes() {
    let Some(hosted) = Hosted::start(Service::Serverless, LIMITED) else {
        return;
    };
    let line = "capture redis://HOST --for 1s --keys-per-second 1 --out keys.json";
    let (place, ending) = capture_with(&hosted.server, &hosted.url, line);
    ending.must_be(0, &[]);
    assert_eq!(place.json("keys.json")["lacks_sizes"], true);
}

#[test]
fn a_backup_gives_the_idle_times_that_a_service_hides() {
    let Some((hosted, place)) = captured(Service::Memorystore, &[]) else {
        return;
    };
    hosted.server.ask::<()>("SAVE");
    let (_, folder): (String, String) = hosted.server.ask("CONFIG GET dir");
    must_plan(&place, &format!("{folder}/dump.rdb"));
}

#[test]
fn a_server_without_randomkey_is_scanned() {
    let Some(server) = redis(LIMITED) else { return };
    server.ask::<()>("ACL SETUSER default -randomkey");
    let (place, ending) = capture(&server, &server.url());
    ending.must_be(0, &["RANDOMKEY", "SCAN"]);
    must_plan(&place, "");
}

#[test]
fn the_suggested_rights_suffice_on_a_cluster_with_a_replica() {
    let node = |bus| {
        redis(&format!(
            "{LIMITED} --cluster-enabled yes --cluster-port {bus} --repl-diskless-sync-delay 0"
        ))
    };
    let bus = free_port();
    let Some((master, replica)) = node(bus).zip(node(free_port())) else {
        return;
    };
    master.ask::<()>("CLUSTER ADDSLOTSRANGE 0 16383");
    replica.ask::<()>(&format!("CLUSTER MEET 127.0.0.1 {} {bus}", master.port));
    let is_ready = |node: &Server| {
        node.ask::<String>("CLUSTER INFO")
            .contains("cluster_state:ok")
    };
    wait_until("the cluster", || is_ready(&master) && is_ready(&replica));
    replica.ask::<()>(&format!(
        "CLUSTER REPLICATE {}",
        master.ask::<String>("CLUSTER MYID")
    ));
    wait_until("the replica", || {
        master
            .ask::<String>("INFO replication")
            .contains("state=online")
    });
    master.ask::<()>("ACL SETUSER few on >secret +ping +info +cluster");
    let url = |user| format!("redis://{user}:secret@127.0.0.1:{}", master.port);
    let told = capture(&master, &url("few")).1.stderr;
    let (_, advice) = told.rsplit_once("~*").expect(&told);
    let rights: Vec<_> = advice.split_whitespace().collect();
    for node in [&master, &replica] {
        node.ask::<()>(&format!(
            "ACL SETUSER ann on >secret ~* {}",
            rights.join(" ")
        ));
        node.ask::<()>("ACL LOG RESET");
    }
    // A replica is asked about keys only if it serves reads.
    let mut reader = replica.connect();
    redis::cmd("READONLY").exec(&mut reader).unwrap();
    let (place, ending) = thread::scope(|scope| {
        let capture = scope.spawn(|| capture(&master, &url("ann")));
        while !capture.is_finished() {
            let _: Option<String> = reader.get("page:1").unwrap();
            thread::sleep(Duration::from_millis(50));
        }
        capture.join().unwrap()
    });
    assert_eq!(replica.calls("monitor"), 1, "{}", ending.stderr);
    ending.must_be(0, &[]);
    for node in [&master, &replica] {
        assert_eq!(node.ask::<Vec<redis::Value>>("ACL LOG"), []);
    }
    must_plan(&place, "");
}
