//! Notices if MONITOR takes so much of a server's time that its clients send fewer commands.
//!
//! The idle times of a sample then show the usual traffic, while the rates and the log show less. A model that is fitted to both
//! takes the catalogue for smaller than it is, and promises too many hits.

use std::time::Instant;

use crate::loadgen::Access;
use crate::targets::{Control, Info};

/// A server that uses less than this share of a core does not hold its clients up, so fewer commands have another cause.
const BUSY: f64 = 0.5;
/// With more than this share of the commands from before, a capture shows the usual traffic.
const USUAL: f64 = 0.85;

/// The masters just before their logs begin.
pub(crate) struct Before<'a> {
    masters: &'a [Access],
    infos: Vec<Info>,
    at: Instant,
}

impl<'a> Before<'a> {
    pub(crate) fn now(masters: &'a [Access]) -> Self {
        Self {
            masters,
            infos: masters.iter().map(info).collect(),
            at: Instant::now(),
        }
    }

    /// Returns to which share the commands of the clients have fallen on the master that is slowed down most, if any is.
    /// `own_per_s` are the commands of the capture to all masters.
    pub(crate) fn slowed_to(&self, own_per_s: u32) -> Option<f64> {
        let seconds = self.at.elapsed().as_secs_f64();
        let own_per_s = f64::from(own_per_s) / self.masters.len() as f64;
        let masters = self.masters.iter().zip(&self.infos);
        masters
            .filter_map(|(master, before)| slowed_to(before, &info(master), seconds, own_per_s))
            .min_by(f64::total_cmp)
    }
}

/// The reply is empty if there is none. The sample reports that itself.
fn info(master: &Access) -> Info {
    let info = Control::open(master).and_then(|mut control| control.info());
    info.unwrap_or_default()
}

fn slowed_to(before: &Info, after: &Info, seconds: f64, own_per_s: f64) -> Option<f64> {
    let [first, last] = [before, after].map(|info| info.count("total_commands_processed"));
    let per_s = (last.checked_sub(first)? as f64 / seconds - own_per_s).max(0.0);
    let share = per_s / before.count("instantaneous_ops_per_sec") as f64;
    let is_busy = after.cpu_s()? - before.cpu_s()? > BUSY * seconds;
    (is_busy && share < USUAL).then_some(share)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_busy_server_with_fewer_commands_is_slowed_down() {
        let info = |commands: u32, cpu_s: u32, per_s: u32| {
            Info::parse(&format!(
                "total_commands_processed:{commands}\r\ninstantaneous_ops_per_sec:{per_s}\r\nused_cpu_sys:1\r\nused_cpu_user:{cpu_s}\r\n"
            ))
        };
        for (per_s_before, commands, cpu_s, expected) in [
            (10_000, 70_000, 9, Some(0.65)),
            (10_000, 70_000, 2, None),
            (10_000, 100_000, 9, None),
            (0, 70_000, 9, None),
            (0, 5000, 9, None),
        ] {
            let (before, after) = (info(0, 0, per_s_before), info(commands, cpu_s, 1));
            assert_eq!(slowed_to(&before, &after, 10.0, 500.0), expected);
        }
    }
}
