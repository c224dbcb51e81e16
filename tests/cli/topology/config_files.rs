//! The configuration files of servers whose directives a run changes.

use std::process::{Child, Command};

use super::sentinel::Sentinel;
use super::{keys, redis};
use crate::common::wait::wait_until;
use crate::common::{Server, wait_while_running};
use crate::tool::{Ending, Place};

const WORKLOAD: &str = "name: files
keys: { count: 20 }
capacity: { bytes: 8mb }
compare: { maxmemory-samples: [3] }
phases: [ mix: { operations: set, rate: 50/s, clients: 1, for: 1h } ]";
const OWNERS: &str = "repl-diskless-sync-delay 0\nmaxmemory 1gb\nmaxmemory-samples 7\n";

/// A server that was started with a file.
struct Owned {
    server: Server,
    folder: tempfile::TempDir,
}

impl Owned {
    fn start(directives: &str) -> Option<Self> {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("redis.conf");
        std::fs::write(&file, OWNERS).unwrap();
        let server = redis(&format!("{} {directives}", file.display()))?;
        Some(Self { server, folder })
    }

    fn with_replica() -> Option<(Self, Self)> {
        let master = Self::start("")?;
        let replica = Self::start(&format!("--replicaof 127.0.0.1 {}", master.server.port))?;
        wait_until("the replica is connected", || {
            let info: String = master.server.ask("INFO replication");
            info.contains("state=online")
        });
        Some((master, replica))
    }

    fn file(&self) -> String {
        std::fs::read_to_string(self.folder.path().join("redis.conf")).unwrap()
    }

    /// Starts the run, and returns when it has changed the directives of this server and writes to it.
    fn under_load(&self, place: &Place, target: &str) -> Child {
        let options = ["--target", target, "--allow", "config"];
        let mut run = place.run().args(options).spawn().unwrap();
        wait_while_running(&mut run, "the mix has begun", || {
            self.server.calls("set") > 5
        });
        run
    }

    /// Sends what a Sentinel sends to an old master. The Sentinel itself would wait for about ten seconds.
    fn reconfigure(&self, master: &Self) {
        self.server
            .ask::<()>(&format!("REPLICAOF 127.0.0.1 {}", master.server.port));
        self.server.ask::<()>("CONFIG REWRITE");
        self.server.ask::<()>("CLIENT KILL TYPE normal");
    }

    #[track_caller]
    fn must_have_owners_values(&self) {
        let file = self.file();
        assert!(file.starts_with(OWNERS), "{file}");
        let (_, limit): (String, u64) = self.server.ask("CONFIG GET maxmemory");
        assert_eq!(limit, 1 << 30);
    }
}

/// Stops the run as Ctrl-C does, and returns its warnings.
fn stop(run: Child, place: &Place) -> String {
    let process = run.id().to_string();
    assert!(
        Command::new("kill")
            .arg(process)
            .status()
            .unwrap()
            .success()
    );
    run.wait_with_output().unwrap();
    place.recording().warning_sentences().join("\n")
}

fn kill(mut run: Child) {
    run.kill().unwrap();
    run.wait().unwrap();
}

/// Runs the workload to its end, and returns its warnings.
fn run_again(target: &str) -> String {
    let place = Place::with(&WORKLOAD.replace("for: 1h", "count: 5"));
    Ending::of(place.run().args(["--target", target, "--allow", "config"])).must_be(0, &[]);
    place.recording().warning_sentences().join("\n")
}

fn address_of(sentinel: &Sentinel) -> String {
    let port = sentinel.port;
    format!("redis+sentinel://127.0.0.1:{port}/shop?sentinel_password=watch")
}

#[test]
fn a_file_that_nobody_has_rewritten_during_the_run_is_left_alone() {
    let Some(owned) = Owned::start("") else {
        return;
    };
    run_again(&owned.server.url());
    assert_eq!(owned.file(), OWNERS);
    owned.server.ask::<()>("CONFIG REWRITE");
    run_again(&owned.server.url());
    assert_eq!(owned.server.calls("config|rewrite"), 1);
}

#[test]
fn the_file_of_an_old_master_is_restored_under_its_own_address() {
    let Some((master, replica)) = Owned::with_replica() else {
        return;
    };
    let place = Place::with(WORKLOAD);
    let run = master.under_load(&place, &master.server.url());
    replica.server.ask::<()>("REPLICAOF NO ONE");
    master.reconfigure(&replica);
    assert!(master.file().contains("maxmemory 8mb\nmaxmemory-samples 3"));
    let warnings = stop(run, &place);
    assert!(!warnings.contains("CONFIG"), "{warnings}");
    master.must_have_owners_values();
    assert_eq!(replica.file(), OWNERS);
    assert_eq!(keys(&replica.server), [].into());
}

#[test]
fn the_file_is_restored_on_a_replica_that_rejects_ping() {
    let Some(owned) = Owned::start("--replica-serve-stale-data no") else {
        return;
    };
    let place = Place::with(WORKLOAD);
    let run = owned.under_load(&place, &owned.server.url());
    let nobody = crate::common::free_port().to_string();
    redis::pipe()
        .cmd("REPLICAOF")
        .arg(&["127.0.0.1", &nobody])
        .cmd("CONFIG")
        .arg("REWRITE")
        .cmd("CLIENT")
        .arg(&["KILL", "TYPE", "normal"])
        .exec(&mut owned.server.connect())
        .unwrap();
    stop(run, &place);
    owned.must_have_owners_values();
}

#[test]
fn the_owner_is_told_what_to_send_if_the_file_cannot_be_restored() {
    let Some(mut owned) = Owned::start("") else {
        return;
    };
    owned
        .server
        .ask::<()>("ACL SETUSER ada on >secret ~* +@all -config|rewrite");
    let place = Place::with(WORKLOAD);
    let run = owned.under_load(&place, &owned.server.url().replace("//", "//ada:secret@"));
    owned.server.ask::<()>("CONFIG REWRITE");
    let warnings = stop(run, &place);
    assert!(
        warnings.contains("with a restart, send the server CONFIG REWRITE"),
        "{warnings}"
    );

    owned.server.ask::<()>("CONFIG RESETSTAT");
    let place = Place::with(WORKLOAD);
    let run = owned.under_load(&place, &owned.server.url());
    owned.server.kill();
    let warnings = stop(run, &place);
    let cure = "CONFIG SET maxmemory \"1073741824\", CONFIG SET maxmemory-samples \"7\", and then CONFIG REWRITE";
    assert!(warnings.contains(cure), "{warnings}");
}

#[test]
fn the_next_run_restores_the_old_master_of_a_killed_run() {
    let Some((master, replica)) = Owned::with_replica() else {
        return;
    };
    let sentinel = Sentinel::start(&master.server);
    let place = Place::with(WORKLOAD);
    let run = master.under_load(&place, &address_of(&sentinel));
    // A master holds back its writes for up to a second after the first synchronization.
    wait_until("the replica knows the changes", || {
        let lease: Option<String> = replica.server.ask("GET cachebench:settings");
        lease.is_some_and(|text| text.contains("\t8388608\t"))
    });
    sentinel.fail_over();
    wait_until("the run writes to the new master", || {
        // The Sentinel closes all connections of the replica that it promotes.
        let mut client = redis::Client::open(replica.server.url()).unwrap();
        let mut command = redis::cmd("CLIENT");
        let clients = command
            .arg(&["LIST", "TYPE", "normal"])
            .query::<String>(&mut client);
        clients.is_ok_and(|text| text.contains("cmd=set "))
    });
    kill(run);
    master.reconfigure(&replica);
    assert!(master.file().contains("maxmemory 8mb"));
    let warnings = run_again(&address_of(&sentinel));
    let restored = format!(
        "maxmemory-samples was restored to \"7\" on 127.0.0.1:{}",
        master.server.port
    );
    assert!(warnings.contains(&restored), "{warnings}");
    master.must_have_owners_values();
    replica.must_have_owners_values();
}
