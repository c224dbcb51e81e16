//! Names what kept a phase from a higher throughput. Each name needs a sign of its own, so none is given by elimination.

use serde::{Deserialize, Serialize};

use super::records::PhaseRecord;
use super::stalls::Cause;
use super::starved::BUSY;

/// A server keeps up with a rate if it answers this share of the scheduled requests.
pub const KEEPS_UP: f64 = 0.95;

/// The share of the time in which a quota must have stopped the server. A quota that it does not use up stops it not at all.
const THROTTLED_MIN: f64 = 0.05;

/// Files contain these names.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Bottleneck {
    /// The main thread of the busiest node, or the worker threads of memcached.
    Server,
    ServerAndCachebench,
    CpuQuota,
    /// Only the rhythm of the stalls shows it.
    LikelyCpuQuota,
    Link,
    PacketLoss,
    /// Stalls with other causes.
    Stalls,
    /// Requests spend most of their time on the way, and wait nowhere.
    RoundTrip,
    Cachebench,
    /// cachebench has waited for a core.
    Machine,
    /// No sign applies, or the file has a name that this version does not know.
    #[serde(other)]
    Unknown,
}

impl Bottleneck {
    /// For a phase that sent as much as it could over this number of `connections`.
    pub fn of(phase: &PhaseRecord, connections: u32) -> Self {
        let is_server_busy = phase.server_busy_share.is_some_and(|share| share > BUSY);
        let own = phase.client_busy_share();
        let thread_s = phase.elapsed_s * phase.client_threads.max(1) as f64;
        let throttled_s = phase.server_quota.map_or(0.0, |quota| quota.throttled_s);
        // An open loop that falls behind has its backlog in `latency`.
        let mean_s = phase.service_time.as_ref().unwrap_or(&phase.latency).mean_s;
        if throttled_s > THROTTLED_MIN * phase.elapsed_s {
            Self::CpuQuota
        } else if phase.has_full_link() && !is_server_busy {
            Self::Link
        } else if let Some(stalls) = Self::of_stalls(phase, connections) {
            // Stalls lower the shares below, and a slow command of another client raises that of the server.
            stalls
        } else if is_server_busy && own > BUSY {
            Self::ServerAndCachebench
        } else if is_server_busy {
            Self::Server
        } else if own > BUSY {
            Self::Cachebench
        } else if own + phase.client_delayed_s / thread_s > BUSY {
            Self::Machine
        } else if mean_s < 2.0 * phase.round_trip_s() {
            Self::RoundTrip
        } else {
            Self::Unknown
        }
    }

    /// `None` unless stalls have taken a considerable part of the connections' time.
    fn of_stalls(phase: &PhaseRecord, connections: u32) -> Option<Self> {
        let stalls = phase.stalls.as_ref()?;
        let mut listed_s = 0.0;
        let mut lost_s = 0.0;
        let mut by_loss_s = 0.0;
        let mut by_quota_s = 0.0;
        for stall in stalls.of_servers() {
            let share = if stall.is_separate {
                1.0 / f64::from(connections.max(1))
            } else {
                1.0
            };
            listed_s += stall.length_s;
            lost_s += share * stall.length_s;
            match stall.blame.cause {
                Cause::PacketLoss => by_loss_s += share * stall.length_s,
                Cause::CpuQuota => by_quota_s += share * stall.length_s,
                _ => {}
            }
        }
        // The stalls that are not listed are taken to be like the others.
        let all_lost_s = lost_s * stalls.total().length_s / listed_s;
        (all_lost_s > (1.0 - BUSY) * phase.elapsed_s).then_some(())?;
        Some(if by_quota_s > lost_s / 2.0 {
            Self::LikelyCpuQuota
        } else if by_loss_s > lost_s / 2.0 {
            Self::PacketLoss
        } else {
            Self::Stalls
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::recording::counts::Quota;
    use crate::recording::fixture::stall;
    use crate::recording::network::Network;
    use crate::recording::stalls::{Stall, Stalls};

    /// Ten seconds with ten connections to a server that is 2 ms away, after `change`.
    fn found(change: impl FnOnce(&mut PhaseRecord)) -> Bottleneck {
        let mut phase = PhaseRecord {
            elapsed_s: 10.0,
            client_threads: 1,
            client_cpu_s: 1.0,
            server_busy_share: Some(0.2),
            network: Some(Network {
                round_trip_s: 0.002,
                ..Network::default()
            }),
            ..PhaseRecord::default()
        };
        phase.latency.mean_s = 0.01;
        change(&mut phase);
        Bottleneck::of(&phase, 10)
    }

    /// `count` stalls of 80 ms.
    fn stalled(count: u32, cause: Cause, is_separate: bool) -> Bottleneck {
        let mut stalls = Stalls::default();
        stalls.add((0..count).map(|number| Stall {
            blame: cause.into(),
            is_separate,
            ..stall(0.1 * f64::from(number)..0.1 * f64::from(number) + 0.08)
        }));
        found(|phase| phase.stalls = Some(stalls))
    }

    #[test]
    fn idle_ends_do_not_show_that_more_clients_would_help() {
        assert_eq!(found(|_| ()), Bottleneck::Unknown);
        assert_eq!(
            found(|phase| phase.latency.mean_s = 0.0025),
            Bottleneck::RoundTrip
        );
        let queued = |phase: &mut PhaseRecord| {
            phase.network.as_mut().unwrap().queue_s = Some(0.008);
        };
        assert_eq!(found(queued), Bottleneck::Link);
    }

    #[test]
    fn the_main_thread_counts_and_not_the_whole_process() {
        assert_eq!(
            found(|phase| phase.server_cpu_s = Some(30.0)),
            Bottleneck::Unknown
        );
        assert_eq!(
            found(|phase| phase.server_busy_share = Some(0.95)),
            Bottleneck::Server
        );
        assert_eq!(
            found(|phase| phase.client_cpu_s = 9.5),
            Bottleneck::Cachebench
        );
    }

    #[test]
    fn a_quota_is_certain_only_if_the_kernel_has_counted_it() {
        let quota = Quota {
            cores: 0.2,
            throttled_s: 8.0,
        };
        assert_eq!(
            found(|phase| phase.server_quota = Some(quota)),
            Bottleneck::CpuQuota
        );
        assert_eq!(
            stalled(90, Cause::CpuQuota, false),
            Bottleneck::LikelyCpuQuota
        );
    }

    #[test]
    fn a_separate_wait_costs_the_time_of_one_connection() {
        assert_eq!(stalled(30, Cause::Command, false), Bottleneck::Stalls);
        assert_eq!(stalled(30, Cause::PacketLoss, true), Bottleneck::Unknown);
        assert_eq!(
            stalled(300, Cause::PacketLoss, true),
            Bottleneck::PacketLoss
        );
    }
}
