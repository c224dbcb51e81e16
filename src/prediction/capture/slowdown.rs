//! Notices if MONITOR takes so much of a server's time that its clients send fewer commands.
//!
//! The idle times of a sample then show the usual traffic, while the rates and the log show less. A model that is fitted to both
//! takes the catalogue for smaller than it is, and promises too many hits.

use std::time::{Duration, Instant};

use crate::load::loadgen::{Access, StopFlag};
use crate::load::targets::{Control, Info};

/// Below this CPU utilization, the server is not the bottleneck. The limit is low because a server may get only part of a core.
const BUSY: f64 = 0.2;
/// A drop in throughput is blamed on MONITOR only if the CPU time per command has risen by this factor.
const DEARER: f64 = 1.5;
/// Throughput has dropped if it is below this share of the throughput before MONITOR.
const USUAL: f64 = 0.85;
/// The throughput before MONITOR is measured for the length of the capture divided by this.
const USUAL_LENGTH: u32 = 10;
const USUAL_MAX: Duration = Duration::from_secs(10);

/// What a master does per second.
#[derive(Debug, Clone, Copy)]
struct Load {
    commands: f64,
    cpu_s: f64,
}

/// Compares the throughput and CPU time of each master before and during MONITOR.
pub(crate) struct Watch<'a> {
    masters: &'a [Access],
    infos: Vec<Info>,
    at: Instant,
    usual: Vec<Option<Load>>,
}

impl<'a> Watch<'a> {
    /// Waits for a part of the `length` of the capture, to measure the usual traffic.
    pub(crate) fn start(masters: &'a [Access], length: Duration, interrupt: &StopFlag) -> Self {
        let mut watch = Self {
            masters,
            infos: masters.iter().map(info).collect(),
            at: Instant::now(),
            usual: Vec::new(),
        };
        let _ = interrupt.wait((length / USUAL_LENGTH).min(USUAL_MAX));
        watch.usual = watch.loads();
        watch
    }

    /// Returns the loads since the last call.
    fn loads(&mut self) -> Vec<Option<Load>> {
        let now = self.masters.iter().map(info).collect();
        let before = std::mem::replace(&mut self.infos, now);
        let seconds = std::mem::replace(&mut self.at, Instant::now())
            .elapsed()
            .as_secs_f64();
        let load = |(before, after): (&Info, &Info)| {
            let [first, last] = [before, after].map(|info| info.count("total_commands_processed"));
            Some(Load {
                commands: last.checked_sub(first)? as f64 / seconds,
                cpu_s: (after.cpu_s()? - before.cpu_s()?) / seconds,
            })
        };
        before.iter().zip(&self.infos).map(load).collect()
    }

    /// Returns to which share the commands of the clients have fallen on the master that is slowed down most, if any is.
    /// `own_per_s` are the commands of the capture to all masters.
    pub(crate) fn slowed_to(mut self, own_per_s: u32) -> Option<f64> {
        let own_per_s = f64::from(own_per_s) / self.masters.len() as f64;
        let loads = self.loads().into_iter().zip(self.usual);
        loads
            .filter_map(|(logged, usual)| slowed_to(usual?, logged?, own_per_s))
            .min_by(f64::total_cmp)
    }
}

/// The reply is empty if there is none. The sample reports that itself.
fn info(master: &Access) -> Info {
    let info = Control::open(master).and_then(|mut control| control.info());
    info.unwrap_or_default()
}

fn slowed_to(usual: Load, logged: Load, own_per_s: f64) -> Option<f64> {
    let commands = (logged.commands - own_per_s).max(0.0);
    let share = commands / usual.commands;
    let is_dearer = logged.cpu_s > DEARER * share * usual.cpu_s;
    (logged.cpu_s > BUSY && is_dearer && share < USUAL).then_some(share)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_busy_server_with_fewer_and_dearer_commands_is_slowed_down() {
        let load = |(commands, cpu_s)| Load { commands, cpu_s };
        for (usual, logged, expected) in [
            ((10_000.0, 0.1), (7000.0, 0.9), Some(0.65)),
            ((10_000.0, 0.1), (2500.0, 0.35), Some(0.2)),
            ((10_000.0, 0.01), (7000.0, 0.1), None),
            ((10_000.0, 0.8), (7000.0, 0.6), None),
            ((10_000.0, 0.1), (10_000.0, 0.9), None),
            ((0.0, 0.0), (500.0, 0.9), None),
        ] {
            assert_eq!(slowed_to(load(usual), load(logged), 500.0), expected);
        }
    }
}
