//! Keys that are used on a schedule, such as by a job that walks through them.
//!
//! The classes of the model are touched at random times, so they always have some short pauses, which hit in any cache. Where a log has
//! clearly more long pauses than the fitted classes explain, its own pauses set the least misses and keys.

use super::pauses::Observed;
use crate::chance::FIGURE_ERROR_MAX;
use crate::chance::is_more;
use cachebench_formulas::effects::{Rates, ages};
use cachebench_formulas::grid::Grid;
use cachebench_formulas::key_growth::KeyGrowth;
use cachebench_formulas::members::Members;
use cachebench_formulas::rows::gaps_below;

/// The pauses are kept in this many groups of equal size, so that each is 1% of the touches.
const GROUPS: usize = 100;

/// Lengths of pauses in seconds, each with the number of such pauses that end per second.
#[derive(Debug, Clone)]
pub(crate) struct Periodic(Vec<(f64, f64)>);

impl Periodic {
    /// Returns nothing if the fitted `keys` of the `classes` explain the pauses.
    pub(crate) fn find(log: &Observed, classes: &[Rates], keys: &[Members]) -> Option<Self> {
        let seconds = log.seconds;
        let is_unexplained = |age: f64| {
            let misses = Members::sum_over(classes, keys, |class| {
                let longer =
                    gaps_below(*class, seconds, seconds) - gaps_below(*class, age, seconds);
                longer + class.deaths * seconds
            });
            let tolerated = FIGURE_ERROR_MAX * log.pauses_s.len() as f64;
            is_more(log.longer_than(age), misses.median() / log.each + tolerated)
        };
        let mut shown = ages().take_while(|age| *age < seconds);
        shown.any(is_unexplained).then(|| {
            let groups = log.pauses_s.chunks(log.pauses_s.len().div_ceil(GROUPS));
            // A log shows a pause only if it contains both of its ends.
            let per_s = |group: &[f64]| {
                group.len() as f64 * log.each / (seconds - group[0]).max(seconds / 2.0)
            };
            Self(groups.map(|group| (group[0], per_s(group))).collect())
        })
    }

    /// The least misses per second and keys that the pauses cause in a cache with this `age`, at `factor` times the traffic.
    pub(crate) fn misses_and_keys(
        &self,
        age: f64,
        grid: &Grid,
        growth: KeyGrowth,
        factor: f64,
    ) -> (f64, f64) {
        let (faster, more) = match growth {
            KeyGrowth::Same | KeyGrowth::Unknown => (factor, factor),
            KeyGrowth::PerVisitor => (1.0, factor),
            KeyGrowth::Flash => (1.0, 1.0),
        };
        let stays = grid.usage.stores * (1.0 - grid.usage.deletes).max(0.0);
        let (mut misses, mut keys) = (0.0, 0.0);
        for (ttl_s, share) in &grid.ttls {
            for (pause_s, per_s) in &self.0 {
                let (pause_s, per_s) = (pause_s / faster, per_s * more * share);
                let (missed, stored_s) = after_pause(pause_s, age, *ttl_s, grid.usage.renews > 0.0);
                misses += grid.usage.reads * per_s * missed;
                keys += stays * per_s * stored_s;
            }
        }
        (misses, keys)
    }
}

/// For a key that is touched every `pause_s`, returns the share of the touches that miss, and its mean time in the cache per touch.
fn after_pause(pause_s: f64, age: f64, ttl_s: f64, is_sliding: bool) -> (f64, f64) {
    if pause_s >= age.min(ttl_s) {
        (1.0, age.min(ttl_s))
    } else if is_sliding || ttl_s.is_infinite() {
        (0.0, pause_s)
    } else {
        let touches = (ttl_s / pause_s).ceil();
        (1.0 / touches, ttl_s / touches)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_hits_only_while_its_ttl_and_its_place_last() {
        let every_100_s = |age, ttl_s, is_sliding| after_pause(100.0, age, ttl_s, is_sliding);
        assert_eq!(every_100_s(1e6, 5.0, false), (1.0, 5.0));
        assert_eq!(every_100_s(60.0, 360.0, false), (1.0, 60.0));
        assert_eq!(every_100_s(1e6, 360.0, false), (0.25, 90.0));
        assert_eq!(every_100_s(1e6, 360.0, true), (0.0, 100.0));
    }
}
