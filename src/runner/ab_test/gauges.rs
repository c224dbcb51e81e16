//! Reads the memory and the CPU time of the servers in an A/B test.

use std::collections::BTreeMap;
use std::time::Duration;

use super::servers::{AbServers, Instance};
use crate::StopFlag;
use cachebench_loadgen::server_address::Peer;
use cachebench_support::system::RunQueueDelay;
use cachebench_targets::{CpuTimes, Info, RunningTarget};

/// Time for a few runs of a server's background tasks, which free the hash table of keys that were just deleted.
const SETTLE: Duration = Duration::from_millis(300);

/// What must be known about the servers to attribute their memory and CPU time to the test.
#[derive(Default)]
pub(super) struct Gauges {
    /// For each server, the memory beyond that of its startup that it used before the test.
    foreign_bytes: Vec<u64>,
    /// Whether baseline and candidate are two databases of one server, or two addresses of it.
    pub(super) is_one_server: bool,
    /// Whether running servers had unequal resident memory before the gate. What a server keeps from its past cannot be subtracted.
    has_unequal_past: bool,
    /// For each server, how long its threads wait for a core, and its longest stall without that.
    delays: Vec<RunQueueDelay>,
    stalls_ns: Vec<u64>,
    pub(super) notes: Vec<String>,
}

/// The counters of one server at the start of a period.
pub(super) struct Before {
    cpu_times: CpuTimes,
    /// `None` unless the commands are compared.
    command_times: Option<BTreeMap<String, (u64, u64)>>,
}

/// What one server used in a period.
#[derive(Debug, Clone, Default)]
pub(super) struct Usage {
    /// Both at the end of the period.
    pub(super) memory_bytes: Option<u64>,
    pub(super) resident_bytes: Option<u64>,
    pub(super) cpu_s: Option<f64>,
    pub(super) stall_ns: u64,
    /// The mean time of a call of each command.
    pub(super) call_s: BTreeMap<String, f64>,
}

impl Usage {
    /// The usage in this period and the next one.
    pub(super) fn followed_by(&self, next: Self) -> Self {
        Self {
            cpu_s: self.cpu_s.zip(next.cpu_s).map(|(one, other)| one + other),
            stall_ns: self.stall_ns.max(next.stall_ns),
            ..next
        }
    }
}

impl Gauges {
    /// For a test with an external server, which may hold the keys of others. The test must not have written anything yet. `began_equal`
    /// says whether both sides had about the same resident memory before the gate.
    pub(super) fn of_external(
        sides: &mut AbServers<'_>,
        began_equal: bool,
        interrupt: &StopFlag,
    ) -> Self {
        // The next step of the test reports an interruption.
        let _ = interrupt.wait(SETTLE);
        let servers: Vec<Vec<Info>> = sides.present().map(RunningTarget::info_by_node).collect();
        let foreign = |node: &Info| {
            let startup_bytes = node.count("used_memory_startup");
            node.count("used_memory").saturating_sub(startup_bytes)
        };
        let [baseline, candidate] =
            [servers.first(), servers.last()].map(|one| one.into_iter().flatten());
        let is_candidate = |node| candidate.clone().any(|other| is_same_process(node, other));
        let is_one_server = baseline.clone().any(is_candidate);
        let mut notes: Vec<String> = sides
            .0
            .iter()
            .zip(&servers)
            .filter_map(|(side, nodes)| behind_proxy(side, nodes))
            .collect();
        if !began_equal && !is_one_server {
            notes.push(
                "Resident memory was not compared, because it was unknown or unequal before the gate. To compare it, restart both servers, \
                 or let cachebench start them with `spawn:`."
                    .to_owned(),
            );
        }
        Self {
            foreign_bytes: servers
                .iter()
                .map(|nodes| nodes.iter().map(foreign).sum())
                .collect(),
            is_one_server,
            has_unequal_past: !began_equal,
            notes,
            ..Self::default()
        }
    }

    /// Call this when the servers have started the threads for their connections. Forgets the stalls so far.
    pub(super) fn watch_threads(&mut self, sides: &mut AbServers<'_>) {
        let servers = sides.processes();
        self.delays = servers
            .iter()
            .map(|processes| RunQueueDelay::of(processes))
            .collect();
        self.stalls_ns = vec![0; self.delays.len()];
    }

    /// Call this after each round of time slices, with the longest wait for each server. The time in which a server has waited for a core is
    /// the machine's, and no stall of that server.
    pub(super) fn note_stalls(&mut self, waits_ns: &[u64]) {
        let sides = self.delays.iter_mut().zip(&mut self.stalls_ns);
        for ((delay, stall_ns), wait_ns) in sides.zip(waits_ns) {
            *stall_ns = wait_ns.saturating_sub(delay.take_ns()).max(*stall_ns);
        }
    }

    pub(super) fn begin(sides: &mut AbServers<'_>, has_commands: bool) -> Vec<Before> {
        let before = sides.present().map(|side| Before {
            command_times: has_commands.then(|| side.command_times()),
            cpu_times: side.cpu_times(),
        });
        before.collect()
    }

    /// Returns the usage of each server since its counters were those in `before`.
    pub(super) fn read(&mut self, sides: &mut AbServers<'_>, before: &[Before]) -> Vec<Usage> {
        let usage = sides.0.iter_mut().zip(before).enumerate();
        let usage = usage.map(|(index, (instance, before))| {
            let is_spawned = instance.side.plan.target.is_spawned();
            let side = &mut instance.state.server;
            // First, so that the CPU time does not include the work for INFO.
            let cpu_s = side.cpu_times().since_s(&before.cpu_times);
            let stall_ns = self.stalls_ns.get_mut(index).map_or(0, std::mem::take);
            if self.is_one_server {
                return Usage {
                    stall_ns,
                    ..Usage::default()
                };
            }
            let nodes = side.info_by_node();
            let sum = |field| nodes.iter().map(|info| info.count(field)).sum::<u64>();
            let foreign_bytes = self.foreign_bytes.get(index).copied().unwrap_or(0);
            let resident_bytes = match side.processes().as_slice() {
                [] if self.foreign_bytes.is_empty() && !is_spawned => None,
                [] => Some(sum("used_memory_rss")),
                trees => trees.iter().map(|tree| tree.resident_bytes()).sum(),
            };
            Usage {
                memory_bytes: Some(sum("used_memory").saturating_sub(foreign_bytes))
                    .filter(|bytes| *bytes > 0),
                resident_bytes: resident_bytes.filter(|bytes| *bytes > 0 && !self.has_unequal_past),
                cpu_s,
                stall_ns,
                call_s: before
                    .command_times
                    .iter()
                    .flat_map(|before| call_times_s(before, side.command_times()))
                    .collect(),
            }
        });
        usage.collect()
    }
}

fn call_times_s(
    before: &BTreeMap<String, (u64, u64)>,
    now: BTreeMap<String, (u64, u64)>,
) -> Vec<(String, f64)> {
    let times = now.into_iter().filter_map(|(name, (calls, microseconds))| {
        let (earlier_calls, earlier_microseconds) = before.get(&name).copied().unwrap_or_default();
        let calls = calls
            .checked_sub(earlier_calls)
            .filter(|calls| *calls > 0)?;
        Some((
            name,
            microseconds.checked_sub(earlier_microseconds)? as f64 / 1e6 / calls as f64,
        ))
    });
    times.collect()
}

/// A running server whose INFO has another port than its address is behind a proxy, or behind a port mapping.
fn behind_proxy(side: &Instance<'_>, nodes: &[Info]) -> Option<String> {
    let access = side.state.server.access();
    let (Peer::Tcp(address), [info]) = (&access.peer, nodes) else {
        return None;
    };
    let port = info.count("tcp_port");
    (side.side.plan.target.is_external() && access.tls.is_none() && info.has_field("tcp_port") && port != u64::from(address.port())).then(|| {
        format!(
            "The CPU time and the memory of the {} are those of a server on port {port}, and do not include a proxy on port {}. To \
             measure a proxy, let cachebench start it with `spawn:`.",
            side.name,
            address.port()
        )
    })
}

/// The `run_id` alone is not enough, because that of the embedded server follows from its seed.
fn is_same_process(one: &Info, other: &Info) -> bool {
    let is_equal = |field| one.text(field) == other.text(field);
    one.has_field("run_id")
        && ["run_id", "process_id", "tcp_port"]
            .into_iter()
            .all(is_equal)
}
