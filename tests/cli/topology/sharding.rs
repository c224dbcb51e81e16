//! Servers that the client shards.

use std::collections::BTreeSet;
use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use cachebench_loadgen::StopFlag;
use cachebench_runner::{Event, Observer};
use cachebench_workload as workload;
use cachebench_workload::Changes;

use super::{first_repetition, keys, metrics, redis};
use crate::common::{Server, free_port, program_or_skip, wait_while_running};
use crate::tool::{Ending, Place};

fn servers<const N: usize>(directives: &str) -> Option<[Server; N]> {
    let servers: Option<Vec<Server>> = (0..N).map(|_| redis(directives)).collect();
    servers?.try_into().ok()
}

fn url(servers: &[Server]) -> String {
    let addresses: Vec<String> = servers
        .iter()
        .map(|one| format!("127.0.0.1:{}", one.port))
        .collect();
    format!("redis://{}", addresses.join(","))
}

/// The CRC-32 of zlib for the name of a key.
fn crc(key: u32) -> u32 {
    let mut sum = flate2::Crc::new();
    sum.update(format!("key-{key}").as_bytes());
    sum.sum()
}

struct Twemproxy(Child, u16);

impl Twemproxy {
    fn start(folder: &Path, servers: &[Server], settings: &str) -> Option<Self> {
        let installed =
            Some(Path::new("/usr/sbin/nutcracker").to_owned()).filter(|program| program.is_file());
        let program =
            installed.or_else(|| program_or_skip("nutcracker", "the ring of twemproxy"))?;
        let (port, file) = (free_port(), folder.join("pool.yml"));
        let list: String = servers
            .iter()
            .map(|one| format!("   - 127.0.0.1:{}:1\n", one.port))
            .collect();
        let text = format!(
            "pool:\n  listen: 127.0.0.1:{port}\n  redis: true\n  hash_tag: \"{{}}\"\n{settings}  servers:\n{list}"
        );
        std::fs::write(&file, text).unwrap();
        let mut command = Command::new(program);
        command
            .args(["-a", "127.0.0.1", "-s", &free_port().to_string(), "-c"])
            .arg(file);
        let mut proxy = Self(command.stderr(Stdio::null()).spawn().unwrap(), port);
        wait_while_running(&mut proxy.0, "twemproxy listens", || {
            TcpStream::connect(("127.0.0.1", port)).is_ok()
        });
        Some(proxy)
    }
}

impl Drop for Twemproxy {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Collects the keys of the workload on each server after the first phase.
struct Placed<'a>(&'a [Server], Vec<BTreeSet<String>>);

impl Observer for Placed<'_> {
    fn on(&mut self, event: Event<'_>) {
        if let Event::PhaseEnded { phase: 0, .. } = event {
            self.1 = self.0.iter().map(keys).collect();
            self.1
                .iter_mut()
                .for_each(|keys| keys.retain(|key| !key.ends_with("cachebench-run")));
        }
    }
}

#[test]
fn every_key_goes_to_the_same_server_as_through_twemproxy() {
    let Some(mut servers) = servers::<3>("") else {
        return;
    };
    // twemproxy sorts its servers by the lengths of their names, and then by the names.
    servers.sort_by_key(|one| one.port);
    let text = "keys: { plain: { name: 'k{i}', count: 400 }, tagged: { name: 'a{{t{i}}}b', count: 100 } }\nphases: [ save ]";
    for (query, distribution, hash) in [
        ("", "ketama", "md5"),
        ("?hash=fnv1a_64", "ketama", "fnv1a_64"),
        ("?hashing=modulo", "modula", "crc32a"),
    ] {
        let (folder, settings) = (
            tempfile::tempdir().unwrap(),
            format!("  distribution: {distribution}\n  hash: {hash}\n"),
        );
        let Some(proxy) = Twemproxy::start(folder.path(), &servers, &settings) else {
            return;
        };
        let overrides = Changes {
            target: Some(url(&servers) + query),
            ..Changes::default()
        };
        let plan = workload::load("w.yaml", text, &overrides)
            .unwrap_or_else(|problems| panic!("{problems}"));
        let mut placed = Placed(&servers, Vec::new());
        crate::common::run_plan(&plan, &mut placed, &StopFlag::new()).unwrap();
        assert_eq!(placed.1.iter().map(BTreeSet::len).sum::<usize>(), 500);
        assert!(
            servers.iter().all(|one| keys(one).is_empty()),
            "every server is cleaned up"
        );
        let mut stream = TcpStream::connect(("127.0.0.1", proxy.1)).unwrap();
        for key in placed.1.iter().flatten() {
            std::io::Write::write_all(
                &mut stream,
                &redis::cmd("SET").arg(key).arg(1).get_packed_command(),
            )
            .unwrap();
        }
        std::io::Read::read_exact(&mut stream, &mut [0; 500 * b"+OK\r\n".len()]).unwrap();
        assert_eq!(
            servers.iter().map(keys).collect::<Vec<_>>(),
            placed.1,
            "{query}"
        );
        servers.iter().for_each(|one| one.ask("FLUSHALL"));
    }
}

#[test]
fn a_command_with_many_keys_is_one_command_for_each_server() {
    let Some(servers) = servers::<3>("") else {
        return;
    };
    let place = Place::with(
        "keys: { written: { count: 300 }, absent: { count: 300 } }
phases:
  - mix: { name: write, operations: 'MSET {pairs:60}', keys: written, count: 100, pipeline: 4 }
  - mix: { name: read, operations: 'MGET {keys:60}', count: 40, pipeline: 4 }
expect: [ write.errors == 0, read.written.hit_ratio == 100%, read.absent.hit_ratio == 0% ]",
    );
    let metric = metrics(&place, &format!("--target {}", url(&servers)));
    assert_eq!(metric("read.hits") + metric("read.misses"), 2400.0);
    // The lease is read with GET, as often as the run is long, and each such lookup is a hit or a miss too.
    let sum = |count: fn(&Server) -> u64| servers.iter().map(count).sum::<u64>() as f64;
    let [hits, misses] = [
        sum(|one| one.info("keyspace_hits")),
        sum(|one| one.info("keyspace_misses")),
    ];
    let others = sum(|one| one.calls("get"));
    assert_eq!(hits + misses - others, 2400.0);
    assert!(
        metric("read.hits") > 1000.0 && (hits - others..=hits).contains(&metric("read.hits")),
        "{hits} {others}"
    );
    assert_eq!(servers.each_ref().map(|one| one.calls("mget")), [40; 3]);
}

#[test]
fn the_keys_of_others_are_safe_on_every_server() {
    let Some([free]) = servers::<1>("") else {
        return;
    };
    let Some(small) = redis("--maxmemory 3mb --maxmemory-policy allkeys-random") else {
        return;
    };
    small.ask::<()>("SET theirs 1");
    let servers = [free, small];
    let place = Place::with("keys: { count: 2000 }\nvalues: { fixed: 4kb }\nphases: [ save ]");
    let run = |options: &str| {
        Ending::of(&mut place.command(&format!(
            "run workload.yaml --out out --target {} {options}",
            url(&servers)
        )))
    };
    run("").must_be(2, &["this workload writes at least"]);
    let limited = "--allow config --set capacity.bytes=8mb";
    run(limited).must_be(
        2,
        &[&format!("127.0.0.1:{}/0 contains 1 keys", servers[1].port)],
    );
    assert_eq!(servers.each_ref().map(|one| one.calls("set")), [0, 1]);
    assert_eq!(servers.each_ref().map(|one| keys(one).len()), [0, 1]);
    assert_eq!(servers[0].info("maxmemory"), 0);
}

#[test]
fn a_wrong_server_in_the_list_is_named() {
    let Some([server]) = servers::<1>("") else {
        return;
    };
    let (port, dead) = (server.port, free_port());
    let place = Place::with("keys: { count: 10 }\nphases: [ save ]");
    let run = |target: String| {
        Ending::of(&mut place.command(&format!("run workload.yaml --out out --target {target}")))
    };
    run(format!("redis://127.0.0.1:{port},127.0.0.1:{dead}"))
        .must_be(1, &[&format!("127.0.0.1:{dead}"), "check the port"]);
    run(format!("redis://127.0.0.1:{port},localhost:{port}")).must_be(2, &["are the same server"]);
    assert!(keys(&server).is_empty());
}

#[test]
fn external_servers_join_and_leave_and_all_are_cleaned_up() {
    let Some(servers) = servers::<3>("") else {
        return;
    };
    let place = Place::with(
        "keys: { count: 900 }
read_back: false
survival: { groups: { all: all } }
phases:
  - save: {}
  - read: { name: adding, count: 30, rate: 100/s }
  - read: { name: three }
  - save: { name: again }
  - read: { name: removing, count: 30, rate: 100/s }
events:
  - { phase: adding, at: 0s, add: server 3 }
  - { phase: removing, at: 0s, remove: server 1 }",
    );
    let metric = metrics(&place, &format!("--target {}", url(&servers)));
    let close = |a: f64, b: f64| assert!((a - b).abs() < 1e-9 && a > 0.15, "{a} {b}");
    close(metric("adding.moved_keys"), 1.0 - metric("three.hit_ratio"));
    close(
        metric("adding.moved_keys"),
        servers[2].calls("set") as f64 / 900.0,
    );
    // The keys of server 1 are on no other server.
    close(metric("removing.moved_keys"), 1.0 - metric("survival.all"));
    assert!(servers.iter().all(|one| keys(one).is_empty()));
}

#[test]
fn a_killed_server_takes_only_its_own_keys_with_it() {
    let place = Place::with(
        "target: { embedded: { servers: 3, hashing: modulo } }
keys: { count: 300 }
phases:
  - save: {}
  - read: { name: outage, for: 2s, rate: 200/s, clients: 10 }
  - read: { name: after }
events:
  - { phase: outage, at: 200ms, kill: server 2 }
  - { phase: outage, at: 700ms, restart: server 2 }",
    );
    let metric = metrics(&place, "");
    let lost = (0..300).filter(|key| crc(*key) % 3 == 1).count() as f64;
    assert_eq!(
        [metric("after.misses"), metric("read_back.lost")],
        [lost; 2]
    );
    let repetition = first_repetition(&place);
    let kill = &repetition.events[0];
    assert_eq!(kill.what, "kill server 2");
    assert!(
        repetition
            .outages_after(kill)
            .iter()
            .any(|outage| outage.shard.as_deref() == Some("server 2") && outage.has_ended),
        "{kill:?}"
    );
}

#[test]
fn impossible_changes_of_the_servers_are_refused() {
    let three = "{ embedded: { servers: 3 } }";
    for (target, events, advice) in [
        (three, "add: server 5", "server 5 is added before server 4"),
        (
            three,
            "failover: replica 1",
            "use kill, restart, pause, add or remove",
        ),
        (
            "{ embedded: { servers: 1 } }",
            "remove: server 1",
            "keep at least one",
        ),
        (
            "'redis://127.0.0.1:1,127.0.0.1:2'",
            "add: server 3",
            "from server 1 to server 2",
        ),
        (
            "'redis://127.0.0.1:1,127.0.0.1:2'",
            "kill: server 1",
            "use add or remove",
        ),
        ("embedded-cluster", "add: master 2", "write add: master 4"),
        (
            "{ embedded: { replicas: 1 } }",
            "failover: replica 1",
            "a master without Sentinels",
        ),
        (
            "{ embedded: { hashing: modulo } }",
            "add: server 2",
            "as in servers: 3",
        ),
    ] {
        let text = format!(
            "target: {target}\nkeys: {{ count: 9 }}\nphases: [ save ]\nevents: [ {{ phase: save, at: 0s, {events} }} ]"
        );
        let problems = workload::parse(&text).unwrap_err().to_string();
        assert!(problems.contains(advice), "{problems}");
    }
}

#[test]
fn a_dead_server_does_not_hold_up_the_requests_for_the_others() {
    let place = Place::with(
        "target: { embedded: { servers: 3, hashing: modulo } }
keys: { count: 900 }
read_back: false
phases:
  - read: { name: killing, count: 6, rate: 20/s }
  - read: { name: dead, clients: 1 }
events:
  - { phase: killing, at: 0s, kill: server 2 }",
    );
    let metric = metrics(&place, "");
    let dead = first_repetition(&place).phases.remove(1);
    let failed = (0..900).filter(|key| crc(*key) % 3 == 1).count() as u64;
    assert_eq!(dead.errors.values().sum::<u64>(), failed);
    assert_eq!(dead.misses, 900 - failed);
    // The dead server gets no request, however often the client tries to reach it.
    let sent = [0, 2].map(|server| (0..900).filter(|key| crc(*key) % 3 == server).count() as f64);
    let busiest = sent[0].max(sent[1]) / (sent[0] + sent[1]);
    assert!((metric("dead.busiest_node_share") - busiest).abs() < 1e-6);
}

#[test]
fn a_flood_is_not_scaled_to_servers_with_different_policies() {
    let small = |policy| redis(&format!("--maxmemory 3mb --maxmemory-policy {policy}"));
    let Some((first, second)) = small("allkeys-lru").zip(small("volatile-lru")) else {
        return;
    };
    let servers = [first, second];
    let line = format!("run hosted_flood --out out --target {}", url(&servers));
    let named = format!("127.0.0.1:{} has `volatile-lru`", servers[1].port);
    Ending::of(&mut Place::with("").command(&line)).must_be(2, &[&named]);
    assert!(servers.iter().all(|one| keys(one).is_empty()));
}

#[test]
fn a_miswritten_address_gets_the_right_form_and_shows_no_password() {
    let place = Place::with("keys: { count: 10 }\nphases: [ save ]");
    for (target, advice) in [
        ("redis://a:1,redis://b:2", "is a list of URLs"),
        ("redis://:pw@a:1,redis://:pw@b:2", "is a list of URLs"),
        ("sentinel://a:1/m", "redis+sentinel://host:port/name"),
        (
            "redis+sentinel://a:1/m?sentinel_pasword=hunter2",
            "`sentinel_pasword=***`",
        ),
    ] {
        let line = format!("check workload.yaml --target {target}");
        Ending::of(&mut place.command(&line)).must_be(2, &[advice]);
    }
}
