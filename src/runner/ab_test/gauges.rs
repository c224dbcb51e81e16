//! Reads the memory and the CPU time of the servers in an A/B test.

use std::time::Duration;

use super::servers::AbServers;
use crate::StopFlag;
use crate::targets::{CpuTimes, Info, RunningTarget};

/// Time for a few runs of a server's background tasks, which free the hash table of keys that were just deleted.
const SETTLE: Duration = Duration::from_millis(300);

/// What must be known about the servers to attribute their memory and CPU time to the test.
#[derive(Default)]
pub(super) struct Gauges {
    /// For each server, the memory beyond that of its startup that it used before the test.
    foreign_bytes: Vec<u64>,
    /// Whether baseline and candidate are two databases of one server, or two addresses of it.
    pub(super) is_one_server: bool,
}

/// What one server used in a period.
#[derive(Debug, Clone, Copy)]
pub(super) struct Usage {
    /// At the end of the period.
    pub(super) memory_bytes: Option<u64>,
    pub(super) cpu_s: Option<f64>,
    pub(super) stall_ns: u64,
}

impl Usage {
    /// The usage in this period and the next one.
    pub(super) fn followed_by(self, next: Self) -> Self {
        Self {
            memory_bytes: next.memory_bytes,
            cpu_s: self.cpu_s.zip(next.cpu_s).map(|(one, other)| one + other),
            stall_ns: self.stall_ns.max(next.stall_ns),
        }
    }
}

impl Gauges {
    /// For a test with an external server, which may hold the keys of others. The test must not have written anything yet.
    pub(super) fn of_external(sides: &mut AbServers<'_>, interrupt: &StopFlag) -> Self {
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
        Self {
            foreign_bytes: servers
                .iter()
                .map(|nodes| nodes.iter().map(foreign).sum())
                .collect(),
            is_one_server: baseline.clone().any(is_candidate),
        }
    }

    pub(super) fn cpu_times(sides: &mut AbServers<'_>) -> Vec<CpuTimes> {
        sides.present().map(RunningTarget::cpu_times).collect()
    }

    /// Returns the usage of each server since its CPU times were those in `before`.
    pub(super) fn read(
        &self,
        sides: &mut AbServers<'_>,
        before: &[CpuTimes],
        stalls_ns: &[u64],
    ) -> Vec<Usage> {
        // First, so that the CPU times do not include the work for INFO.
        let now = Self::cpu_times(sides);
        let cpu_s = now
            .iter()
            .zip(before)
            .map(|(now, before)| now.since_s(before));
        let usage = sides.present().zip(cpu_s).zip(stalls_ns).enumerate();
        let usage = usage.map(|(index, ((side, cpu_s), stall_ns))| {
            let nodes = side.info_by_node();
            let used_bytes: u64 = nodes.iter().map(|info| info.count("used_memory")).sum();
            let foreign_bytes = self.foreign_bytes.get(index).copied().unwrap_or(0);
            let own_bytes = used_bytes.saturating_sub(foreign_bytes);
            Usage {
                memory_bytes: (own_bytes > 0 && !self.is_one_server).then_some(own_bytes),
                cpu_s: cpu_s.filter(|_| !self.is_one_server),
                stall_ns: *stall_ns,
            }
        });
        usage.collect()
    }
}

/// The `run_id` alone is not enough, because that of the embedded server follows from its seed.
fn is_same_process(one: &Info, other: &Info) -> bool {
    let is_equal = |field| one.text(field) == other.text(field);
    one.has_field("run_id")
        && ["run_id", "process_id", "tcp_port"]
            .into_iter()
            .all(is_equal)
}
