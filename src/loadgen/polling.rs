//! Decides how much of the wait for a scheduled time a thread spends polling the clock.
//!
//! A timer wakes a thread too late by the time that its core needs to leave its sleep state. Polling is punctual, but on a core that
//! anything else needs, it delays that by whole time slices, which would count as the server's latency.

use std::thread::available_parallelism;

use super::server_address::Access;
use cachebench_support::system::CpuQuota;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Polling {
    /// The timer is set to this many nanoseconds before the scheduled time. The rest of the wait is spent polling the clock.
    pub(super) early_ns: u64,
    /// Waits of up to this many nanoseconds use no timer.
    pub(super) gap_ns: u64,
}

impl Polling {
    /// With a free core, the timer is early enough for nearly every core to wake up. Sleeping through shorter gaps would save CPU time,
    /// but another program can take the core meanwhile, which adds milliseconds to the measured latency.
    const ON_A_FREE_CORE: Self = Self {
        early_ns: 200_000,
        gap_ns: 1_000_000,
    };
    /// For shared cores: polls only for the last microseconds, so that other threads and a local server can run.
    const BRIEF: Self = Self {
        early_ns: 40_000,
        gap_ns: 60_000,
    };
    /// For a small CPU quota: polling would exhaust it, and the kernel would throttle the process for up to 100 ms.
    pub(super) const NEVER: Self = Self {
        early_ns: 0,
        gap_ns: 0,
    };

    /// For a load with this many `threads` on the server of `access`.
    pub(super) fn on_this_machine(threads: usize, access: &Access) -> Self {
        let nodes = access.nodes();
        let servers = nodes.iter().filter(|node| node.peer.is_local()).count();
        Self::beside(threads, servers)
    }

    /// For this many `threads`, and `servers` on the same machine.
    pub(super) fn beside(threads: usize, servers: usize) -> Self {
        let cores = available_parallelism().map_or(1, usize::from);
        let quota = CpuQuota::of_process().map(|quota| quota.cores);
        Self::choose(threads, servers, cores, quota)
    }

    fn choose(threads: usize, servers: usize, cores: usize, quota: Option<f64>) -> Self {
        // The other threads of cachebench, and a server that it has started, count against the quota too.
        if quota.is_some_and(|quota| quota < (threads + 1) as f64) {
            Self::NEVER
        } else if cores > 1 && threads + servers <= cores {
            Self::ON_A_FREE_CORE
        } else {
            Self::BRIEF
        }
    }

    pub(super) fn has_a_core(self) -> bool {
        self == Self::ON_A_FREE_CORE
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_thread_polls_only_on_a_core_that_nothing_else_of_the_run_needs() {
        for (threads, servers, cores, quota, expected) in [
            (1, 1, 2, None, Polling::ON_A_FREE_CORE),
            (2, 0, 2, None, Polling::ON_A_FREE_CORE),
            (1, 1, 2, Some(2.0), Polling::ON_A_FREE_CORE),
            (1, 0, 1, None, Polling::BRIEF),
            (2, 1, 2, None, Polling::BRIEF),
            (4, 0, 2, None, Polling::BRIEF),
            (1, 3, 2, None, Polling::BRIEF),
            (1, 0, 1, Some(0.25), Polling::NEVER),
            (4, 0, 4, Some(4.0), Polling::NEVER),
        ] {
            let chosen = Polling::choose(threads, servers, cores, quota);
            assert_eq!(chosen, expected, "{threads} {servers} {cores} {quota:?}");
        }
    }
}
