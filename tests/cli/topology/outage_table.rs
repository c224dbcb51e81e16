//! The metric `recovery` for each pair of a topology and a fault that somebody else causes, against independent polling.

use std::sync::atomic::Ordering::SeqCst;
use std::thread::sleep;
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process};

use super::outage_targets::{Judge, Target, Topology};
use crate::common::wait_while_running;
use crate::tool::{Ending, Place};

/// How long a fault lasts unless a failover ends it.
const LENGTH: Duration = Duration::from_millis(2500);
const TOLERANCE_S: f64 = 0.5;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Fault {
    None,
    Restart,
    Failover,
    Freeze,
    /// The master stays frozen.
    FreezeAndFailover,
    RefusedWrites,
    /// This and the following ones end with a failover if there are replicas, and otherwise with a restart.
    TwoKills,
    KillAtEndOfPhase,
    /// It lasts longer than `timeouts.unreachable`, but an objective has announced it.
    AnnouncedKill,
    KillWithinPatience,
}

impl Fault {
    const ALL: [Self; 10] = [
        Self::None,
        Self::Restart,
        Self::Failover,
        Self::Freeze,
        Self::FreezeAndFailover,
        Self::RefusedWrites,
        Self::TwoKills,
        Self::KillAtEndOfPhase,
        Self::AnnouncedKill,
        Self::KillWithinPatience,
    ];

    fn workload(self, topology: Topology) -> String {
        // Before Redis 7, a script hides the code of its error in the text.
        let write = match topology {
            Topology::OldAddress => {
                r#"count: { share: 30%, send: "EVALSHA {script:count.lua} 1 {key}" }"#
            }
            _ => "set: 30%",
        };
        let load =
            format!("operations: {{ get: 70%, {write} }}, keys: uniform, clients: 6, rate: 200/s");
        let first = if self == Self::KillAtEndOfPhase {
            format!("mix: {{ name: first, {load}, for: 1500ms }}, ")
        } else {
            String::new()
        };
        let settings = match self {
            Self::AnnouncedKill => {
                "timeouts: { unreachable: 500ms }\nexpect: [last.recovery < 30s]"
            }
            Self::KillWithinPatience => "timeouts: { unreachable: 60s }",
            _ => "",
        };
        format!("keys: 300\nphases: [ {first}mix: {{ name: last, {load}, for: 1h }} ]\n{settings}")
    }
}

fn has_replicas(topology: Topology) -> bool {
    !matches!(topology, Topology::Single | Topology::Shards)
}

fn refuse_writes(target: &Target, topology: Topology) {
    let master = &target.servers[0];
    if topology.has_one_address() {
        // In the planned failover of a hosted service, the address leads to the former master for a while.
        let successor = &target.servers[1];
        successor.ask::<()>("REPLICAOF NO ONE");
        master.ask::<()>(&format!("REPLICAOF 127.0.0.1 {}", successor.port));
        sleep(LENGTH);
        target.forwarded.store(successor.port, SeqCst);
    } else {
        master.ask::<()>("CONFIG SET min-replicas-to-write 9");
        sleep(LENGTH);
        master.ask::<()>("CONFIG SET min-replicas-to-write 0");
    }
}

/// Stops the server with the index `master`, and ends the outage unless the servers do that themselves.
fn strike(target: &mut Target, topology: Topology, fault: Fault, master: usize, fails_over: bool) {
    let freezes = matches!(fault, Fault::Freeze | Fault::FreezeAndFailover);
    if freezes {
        target.servers[master].signal(Signal::STOP);
    } else {
        target.servers[master].kill();
    }
    if fails_over && !topology.has_one_address() {
        return;
    }
    sleep(LENGTH);
    if fails_over {
        target.servers[master + 1].ask::<()>("REPLICAOF NO ONE");
        target
            .forwarded
            .store(target.servers[master + 1].port, SeqCst);
    } else if freezes {
        target.servers[master].signal(Signal::CONT);
    } else {
        target.servers[master].restart();
    }
}

/// The index of the server for the second kill.
fn second_victim(target: &Target, topology: Topology) -> usize {
    let is_master = |index: &usize| {
        target.servers[*index]
            .ask::<String>("INFO replication")
            .contains("role:master")
    };
    match topology {
        Topology::Single => 0,
        Topology::Shards | Topology::Cluster => 1,
        Topology::Address | Topology::OldAddress | Topology::Sentinel => {
            (1..3).find(is_master).unwrap()
        }
    }
}

fn check(topology: Topology, fault: Fault) -> Option<()> {
    let fails_over = has_replicas(topology)
        && !matches!(
            fault,
            Fault::None | Fault::Restart | Fault::Freeze | Fault::RefusedWrites
        );
    let mut target = Target::start(topology, if fails_over { 2000 } else { 120_000 })?;
    let shards = if matches!(topology, Topology::Shards | Topology::Cluster) {
        2
    } else {
        1
    };
    let judges: Vec<Judge> = (0..shards).map(|shard| Judge::of(&target, shard)).collect();
    let wait_until_served = || judges.iter().for_each(Judge::wait_until_served);
    let place = Place::with(&fault.workload(topology));
    std::fs::write(
        place.folder().join("count.lua"),
        "return redis.call('INCR', KEYS[1])",
    )
    .unwrap();
    let mut run = place
        .run()
        .args(["--target", &target.url, "--output-format", "json"])
        .args((topology == Topology::OldAddress).then_some("--allow=scripts"))
        .spawn()
        .unwrap();
    wait_while_running(&mut run, "the load has begun", || {
        target.servers[0].calls("get") > 20
    });
    match fault {
        Fault::None => {}
        Fault::RefusedWrites => refuse_writes(&target, topology),
        _ => strike(&mut target, topology, fault, 0, fails_over),
    }
    wait_until_served();
    if fault == Fault::TwoKills {
        let master = second_victim(&target, topology);
        strike(&mut target, topology, fault, master, fails_over);
        wait_until_served();
    }
    let truth_s = judges.iter().map(Judge::longest_gap).max()?.as_secs_f64();
    kill_process(Pid::from_child(&run), Signal::TERM).unwrap();
    let ending = Ending::from(run.wait_with_output().unwrap());
    let summary: serde_json::Value = serde_json::from_str(&ending.stdout).unwrap();
    let phases: &[&str] = if fault == Fault::KillAtEndOfPhase {
        &["first", "last"]
    } else {
        &["last"]
    };
    for phase in phases {
        let recovery_s = summary["metrics"]["run"][format!("{phase}.recovery")].as_f64();
        assert!(
            recovery_s.is_some_and(|time_s| (time_s - truth_s).abs() <= TOLERANCE_S),
            "{topology:?}, {fault:?}: {recovery_s:?} s in `{phase}`, and {truth_s} s for the judge\n{}",
            ending.stderr
        );
    }
    Some(())
}

fn check_all_faults(topology: Topology) {
    for fault in Fault::ALL {
        if has_replicas(topology) || !matches!(fault, Fault::Failover | Fault::FreezeAndFailover) {
            check(topology, fault);
        }
    }
}

#[test]
fn one_server() {
    check_all_faults(Topology::Single);
}

#[test]
fn replicas_behind_one_address() {
    check_all_faults(Topology::Address);
}

#[test]
fn scripts_on_redis_6_behind_one_address() {
    check_all_faults(Topology::OldAddress);
}

#[test]
fn sharded_servers() {
    check_all_faults(Topology::Shards);
}

#[test]
fn sentinels() {
    check_all_faults(Topology::Sentinel);
}

#[test]
fn a_cluster() {
    check_all_faults(Topology::Cluster);
}
