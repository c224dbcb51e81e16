//! A master with replicas, with and without Sentinels.

use std::process::{Child, Command, Stdio};

use super::{first_repetition, keys, metrics, redis};
use crate::common::wait::wait_until;
use crate::common::{Kind, Server, free_port, wait_while_running};
use crate::tool::{Ending, Place};

/// Writes until the test has done its part, and for some time after that.
const WRITING: &str = "keys: { count: 200 }
phases: [ save: {}, mix: { operations: set, rate: 200/s, clients: 2, for: 6s } ]";

/// Starts a master and a replica that has its data.
fn replicated() -> Option<(Server, Server)> {
    let master = redis("--repl-diskless-sync-delay 0")?;
    let replica = redis(&format!(
        "--repl-diskless-sync-delay 0 --replicaof 127.0.0.1 {}",
        master.port
    ))?;
    master.ask::<()>("SET theirs 1");
    wait_until("the replica has the data", || {
        keys(&replica).len() == 1
            && master
                .ask::<String>("INFO replication")
                .contains("state=online")
    });
    Some((master, replica))
}

pub(super) struct Sentinel {
    process: Child,
    pub(super) port: u16,
    _folder: tempfile::TempDir,
}

impl Sentinel {
    /// Starts a Sentinel with the password `watch` for the master `shop`, and waits until it knows its replica.
    pub(super) fn start(master: &Server) -> Self {
        let (folder, port) = (tempfile::tempdir().unwrap(), free_port());
        let file = folder.path().join("sentinel.conf");
        let text = format!(
            "bind 127.0.0.1\nport {port}\nrequirepass watch\nsentinel monitor shop 127.0.0.1 {} 1\n\
             sentinel down-after-milliseconds shop 500\nsentinel failover-timeout shop 2000\n",
            master.port
        );
        std::fs::write(&file, text).unwrap();
        let mut command = Command::new(Kind::Redis.program().unwrap());
        command
            .arg(file)
            .arg("--sentinel")
            .current_dir(folder.path());
        let mut process = command.stdout(Stdio::null()).spawn().unwrap();
        let client = redis::Client::open(format!("redis://:watch@127.0.0.1:{port}")).unwrap();
        wait_while_running(&mut process, "the Sentinel knows the replica", || {
            let told = client.get_connection().and_then(|mut connection| {
                redis::cmd("SENTINEL")
                    .arg(&["REPLICAS", "shop"])
                    .query::<Vec<Vec<String>>>(&mut connection)
            });
            told.is_ok_and(|replicas| replicas.concat().contains(&"ok".to_owned()))
        });
        Self {
            process,
            port,
            _folder: folder,
        }
    }

    pub(super) fn url(&self) -> String {
        format!("redis://:watch@127.0.0.1:{}", self.port)
    }

    /// Sends SENTINEL FAILOVER until the Sentinel accepts it.
    pub(super) fn fail_over(&self) {
        let client = redis::Client::open(self.url());
        let mut connection = client.unwrap().get_connection().unwrap();
        wait_until("the failover begins", || {
            let mut command = redis::cmd("SENTINEL");
            command
                .arg(&["FAILOVER", "shop"])
                .exec(&mut connection)
                .is_ok()
        });
    }
}

impl Drop for Sentinel {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// Starts the run, and returns when its second phase writes to `master`.
fn writing(place: &Place, target: &str, master: &Server) -> Child {
    let mut run = place.run().args(["--target", target]).spawn().unwrap();
    wait_while_running(&mut run, "the mix has begun", || master.calls("set") > 220);
    run
}

#[test]
fn a_run_follows_the_sentinels_to_the_new_master() {
    let Some((mut master, replica)) = replicated() else {
        return;
    };
    let sentinel = Sentinel::start(&master);
    let place = Place::with(&format!("{WRITING}\nread_back: true"));
    let target = format!(
        "redis+sentinel://127.0.0.1:{},127.0.0.1:{}/shop?sentinel_password=watch",
        free_port(),
        sentinel.port
    );
    let run = writing(&place, &target, &master);
    master.kill();
    let ending = Ending::from(run.wait_with_output().unwrap());
    ending.must_be(0, &[]);
    let repetition = first_repetition(&place);
    let [failover] = repetition.events.as_slice() else {
        panic!("{:?}", repetition.events)
    };
    let outages = repetition.outages_after(failover);
    assert!(
        cachebench_model::recording::outages::longest_recovery_s(&outages)
            .is_some_and(|time| time.is_finite() && time >= 0.4),
        "{outages:?}"
    );
    let read_back = repetition.read_back.unwrap();
    assert_eq!((read_back.keys, read_back.unread), (200, 0));
    assert_eq!(keys(&replica), ["theirs".to_owned()].into());
    let all = ending.stdout + &ending.stderr + &place.text("out/recording.json");
    assert!(
        !all.contains("watch") && !all.contains("may remain"),
        "{all}"
    );
}

#[test]
fn a_failover_under_the_address_of_the_master_is_reported_and_leaves_no_keys() {
    for is_demoted in [false, true] {
        let Some((master, replica)) = replicated() else {
            return;
        };
        let place = Place::with(&WRITING.replace("6s", "2s"));
        let run = writing(&place, &master.url(), &master);
        replica.ask::<()>("REPLICAOF NO ONE");
        if is_demoted {
            master.ask::<()>(&format!("REPLICAOF 127.0.0.1 {}", replica.port));
        }
        let made = format!("has made 127.0.0.1:{} the master", replica.port);
        let ending = Ending::from(run.wait_with_output().unwrap());
        ending.must_be(0, &[]);
        let warnings = place.recording().warning_sentences().join("\n");
        assert!(
            warnings.contains(&made) && warnings.contains("redis+sentinel://"),
            "{warnings}"
        );
        assert!(!warnings.contains("may remain"), "{warnings}");
        assert_eq!(keys(&replica), ["theirs".to_owned()].into());
        wait_until("the old master has no keys of the run", || {
            keys(&master).len() == 1
        });
    }
}

#[test]
fn a_wrong_address_or_name_gets_the_next_step() {
    let Some((master, replica)) = replicated() else {
        return;
    };
    let sentinel = Sentinel::start(&master);
    let at = |port: u16| format!("127.0.0.1:{port}");
    let (watcher, place) = (at(sentinel.port), Place::with(WRITING));
    for (target, code, advice) in [
        (
            format!("redis://:watch@{watcher}"),
            2,
            format!("write redis+sentinel://{watcher}/shop"),
        ),
        (
            format!("redis+sentinel://:watch@{watcher}/shoq"),
            2,
            "It monitors `shop`".to_owned(),
        ),
        (
            format!("redis+sentinel://{watcher}/shop"),
            1,
            "sentinel_password=".to_owned(),
        ),
        (
            format!("redis+sentinel://{}/shop", at(master.port)),
            2,
            "is not a Sentinel".to_owned(),
        ),
        (
            format!("redis+sentinel://{}/shop", at(free_port())),
            1,
            "no Sentinel of".to_owned(),
        ),
        (
            replica.url(),
            2,
            format!("its master as the target, {}", at(master.port)),
        ),
    ] {
        let ending = Ending::of(
            &mut place.command(&format!("run workload.yaml --out out --target {target}")),
        );
        ending.must_be(code, &[]);
        let message = ending
            .stderr
            .split_whitespace()
            .collect::<Vec<_>>()
            .join(" ");
        assert!(message.contains(&advice), "{message}");
    }
    assert_eq!(master.calls("set"), 1);
}

#[test]
fn reads_go_to_the_replica_of_a_master() {
    let Some((master, replica)) = replicated() else {
        return;
    };
    let place = Place::with(
        "keys: { count: 50 }\nphases: [ save: {}, read: { count: 300, read_from: replicas } ]",
    );
    master.ask::<()>("CONFIG SET slowlog-log-slower-than 0 slowlog-max-len 100000");
    assert_eq!(
        metrics(&place, &format!("--target {}", master.url()))("read.errors"),
        0.0
    );
    let of_keys = |command: &str| {
        let all = logged(&master).into_iter();
        all.filter(|words| words[0].eq_ignore_ascii_case(command) && words[1].contains(":key-"))
            .count()
    };
    assert_eq!([of_keys("set"), of_keys("get")], [50, 0]);
    assert_eq!(replica.calls("get"), 300);
    let place = Place::with("keys: { count: 50 }\nphases: [ read: { count: 70 } ]");
    assert_eq!(
        metrics(&place, &format!("--target {}", replica.url()))("read.misses"),
        70.0
    );
    assert_eq!((replica.calls("get"), keys(&master).len()), (370, 1));
}

#[test]
fn a_replica_that_applies_no_writes_lags_for_that_long() {
    let Some((master, replica)) = replicated() else {
        return;
    };
    let place = Place::with(
        "keys: { count: 50 }
phases: [ mix: { operations: { get: 50%, set: 50% }, read_from: replicas, rate: 200/s, for: 2s } ]
expect: [ mix.replica_lag.max > 300ms, mix.replica_lag.mean < mix.replica_lag.max ]",
    );
    replica.ask::<()>("CLIENT PAUSE 600000 WRITE");
    let ending = Ending::of(place.run().args(["--target", &master.url()]));
    ending.must_be(0, &[]);
    assert!(ending.stdout.contains("max lag"), "{}", ending.stdout);
}

#[test]
fn requests_do_not_wait_for_a_master_that_hangs_and_is_replaced() {
    if Kind::Redis.program().is_none() {
        return println!("SKIPPED: redis-server: not installed");
    }
    let place = Place::with(
        "target: { spawn: { program: redis-server, sentinels: 1, down-after-milliseconds: 500 } }
timeouts: { request: 60s }
keys: { count: 200 }
phases: [ save: { rate: 200/s, clients: 2, for: 6s } ]
events: [ { phase: save, at: 300ms, pause: master 1, for: 60s } ]",
    );
    assert!(metrics(&place, "")("save.recovery") >= 0.4);
    let errors = first_repetition(&place).phases.remove(0).errors;
    assert_eq!(
        (errors.get("node_lost"), errors.get("timeout")),
        (Some(&2), None)
    );
}

#[test]
fn sentinels_that_cachebench_starts_replace_a_killed_master() {
    if Kind::Redis.program().is_none() {
        return println!("SKIPPED: redis-server: not installed");
    }
    let place = Place::with(
        "target: { spawn: { program: redis-server, sentinels: 1, down-after-milliseconds: 500 } }
keys: { count: 200 }
phases: [ save: {}, mix: { operations: set, rate: 200/s, clients: 2, for: 6s } ]
events: [ { phase: mix, at: 300ms, kill: master 1 } ]",
    );
    assert!(metrics(&place, "")("mix.recovery") >= 0.4);
    let repetition = first_repetition(&place);
    assert_eq!(repetition.read_back.unwrap().unread, 0);
    assert_eq!(repetition.cluster.unwrap().nodes, ["master 1", "replica 1"]);
}

/// The commands in the SLOWLOG. Unlike the statistics of commands, they tell the requests of a phase from those for the lease.
fn logged(server: &Server) -> Vec<Vec<String>> {
    let entries: Vec<Vec<redis::Value>> = server.ask("SLOWLOG GET -1");
    let words = |entry: &Vec<redis::Value>| {
        redis::from_redis_value_ref::<Vec<Vec<u8>>>(&entry[3]).expect("words")
    };
    let text = |words: Vec<Vec<u8>>| {
        words
            .iter()
            .map(|word| String::from_utf8_lossy(word).into_owned())
            .collect()
    };
    entries.iter().map(words).map(text).collect()
}
