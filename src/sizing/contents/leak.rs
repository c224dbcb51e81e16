//! Reads from the idle times of keys without a TTL whether they pile up, for `report` and for `plan`.
//!
//! Keys that are written and then abandoned leave the same number behind in every hour, so their idle times are spread evenly. In a
//! bounded key space, long idle times are rarer than short ones. A catalogue that was loaded once has a peak at the time of the load.

use crate::chance::{ENOUGH, is_more};
use crate::sample::capture::{Activity, KeyKind};
use crate::sample::idle_clock;
use cachebench_formulas::day::DAY_S;

/// With fewer sampled keys, chance alone changes the count of a period by more than a fifth.
const SAMPLED_MIN: usize = 80;
/// A shorter history may be that of a bulk load, so it counts only if the server's own count of keys has grown too.
pub(crate) const HISTORY_MIN_S: f64 = 3600.0;
/// The newest period may have this many times the keys of the oldest. A zipfian key space that is a fifth full has about 1.5.
const DECLINE_MAX: f64 = 1.2;
/// Periods or batches whose keys differ by a larger factor have no common rate.
const SPREAD_MAX: f64 = 2.0;
/// Among random times, one gap in 3,000 is this many times as long as the mean one. Such a gap is taken for a pause between batches.
const PAUSE_GAPS: f64 = 8.0;
/// With more batches, it hardly matters on which side of a period's end one of them falls.
const BATCHES_MAX: f64 = 30.0;

/// The shares of its possible keys between which a set counts as filling. A bound that is further away protects no server. A fuller
/// set would gain keys ever more slowly, so its range must be growing too.
const FILLING: std::ops::Range<f64> = 0.02..0.75;

/// Why keys that seem to pile up need not be a leak.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Bound {
    /// Their ids stay in a range of this size.
    Ids(f64),
    /// The sample has only the length of their ids, which is that of a small range.
    ShortIds,
    ExpiringFields,
}

impl Bound {
    pub(crate) fn of(pattern: &str, kind: &KeyKind, keys: f64) -> Option<Self> {
        if kind.fields_may_expire {
            return Some(Self::ExpiringFields);
        }
        if let Some(possible) = kind.possible_keys {
            return FILLING
                .contains(&(keys / possible as f64))
                .then_some(Self::Ids(possible as f64));
        }
        let possible = 10_f64.powf(f64::from(kind.name_bytes) + 1.0 - pattern.len() as f64);
        // A counter reaches this number of digits only after a tenth of the possible ids.
        (pattern.matches('*').count() == 1 && (FILLING.start..0.1).contains(&(keys / possible)))
            .then_some(Self::ShortIds)
    }
}

/// The steady growth of keys without a TTL.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Leak {
    pub(crate) keys_per_s: f64,
    /// The idle time of the oldest keys.
    pub(crate) since_s: f64,
    /// Whether the server should have counted new keys and has not. A job that reads a fixed set of keys in turn looks like this.
    pub(crate) is_doubtful: bool,
}

impl Leak {
    /// `idle_s` are the ascending idle times of a uniform sample from so many `keys`.
    pub(crate) fn find(idle_s: &[f64], keys: f64, activity: Option<&Activity>) -> Option<Self> {
        if idle_s.len() < SAMPLED_MIN || idle_clock::wraps(idle_s) {
            return None;
        }
        let weight = keys / idle_s.len() as f64;
        // A few stray keys may be far older than the leak.
        let since_s = idle_s[idle_s.len() * 99 / 100];
        let idle_s = &idle_s[..idle_s.partition_point(|idle_s| *idle_s <= since_s)];
        // Idle times are whole seconds.
        let pause_s = (PAUSE_GAPS * since_s / idle_s.len() as f64).max(1.0);
        let sampled_per_s = rate_of_batches(idle_s, pause_s.max(since_s / BATCHES_MAX))
            .or_else(|| even_rate(idle_s, since_s))?;
        let keys_per_s = weight * sampled_per_s;
        let (counted_per_s, seconds) = activity
            .and_then(|activity| Some((activity.new_without_ttl_per_s?, activity.seconds)))
            .unwrap_or_default();
        let is_countable = keys_per_s * seconds >= ENOUGH;
        let is_confirmed = is_countable && counted_per_s * SPREAD_MAX >= keys_per_s;
        let gaps = idle_s.windows(2).map(|pair| pair[1] - pair[0]);
        if idle_s[0] > SPREAD_MAX * gaps.clone().fold(pause_s, f64::max).max(HISTORY_MIN_S) {
            // No key is as new as those of a leak that goes on.
            return None;
        }
        let paused_s: f64 = gaps.filter(|gap_s| *gap_s > pause_s).sum();
        let has_pauses = paused_s > since_s / 10.0;
        (keys_per_s.is_finite() && (since_s >= HISTORY_MIN_S || is_confirmed)).then_some(Self {
            keys_per_s,
            since_s,
            is_doubtful: is_countable && !has_pauses && counted_per_s * ENOUGH < keys_per_s,
        })
    }
}

fn are_similar(counts: &[f64]) -> bool {
    let most = counts.iter().copied().fold(0.0, f64::max);
    most > 0.0 && counts.iter().all(|count| count * SPREAD_MAX >= most)
}

/// The sampled keys per second, if three periods have about as many. The newest tenth of the time also has the keys that are in use.
fn even_rate(idle_s: &[f64], since_s: f64) -> Option<f64> {
    let up_to = |end_s: f64| idle_s.partition_point(|idle_s| *idle_s <= end_s) as f64;
    let tenth_s = since_s / 10.0;
    // Whole days even out the daily curve.
    let period_s = match 3.0 * tenth_s {
        long_s if long_s > DAY_S => long_s - long_s % DAY_S,
        short_s => short_s,
    };
    let starts = [
        tenth_s,
        (since_s + tenth_s - period_s) / 2.0,
        since_s - period_s,
    ];
    let counts = starts.map(|start_s| up_to(start_s + period_s) - up_to(start_s));
    let [newest, _, oldest] = counts;
    let per_s = counts.iter().sum::<f64>() / (3.0 * period_s);
    let (usual, in_use) = (per_s * tenth_s, up_to(tenth_s));
    let slows_down =
        newest > DECLINE_MAX * oldest && (is_more(newest, oldest) || is_more(in_use, usual));
    let was_loaded = up_to(since_s) - up_to(since_s - tenth_s) > SPREAD_MAX * usual;
    let has_stopped = in_use * SPREAD_MAX < usual;
    (are_similar(&counts) && !slows_down && !was_loaded && !has_stopped).then_some(per_s)
}

/// The sampled keys per second, if they were abandoned in a few similar batches, as by deployments. The newest batch may be in use.
fn rate_of_batches(idle_s: &[f64], pause_s: f64) -> Option<f64> {
    let batches = idle_s.chunk_by(|newer, older| older - newer <= pause_s);
    let (ages_s, counts): (Vec<f64>, Vec<f64>) =
        batches.map(|batch| (batch[0], batch.len() as f64)).unzip();
    let [current_s, newest_s, _, .., oldest_s] = ages_s[..] else {
        return None;
    };
    let interval_s = (oldest_s - newest_s) / (ages_s.len() - 2) as f64;
    let goes_on = current_s.max(newest_s - current_s) <= SPREAD_MAX * interval_s;
    let keys = counts[1..].iter().sum::<f64>() / (counts.len() - 1) as f64;
    (goes_on && keys >= ENOUGH && are_similar(&counts[1..])).then_some(keys / interval_s)
}

#[cfg(test)]
mod tests {
    use rand::rngs::Xoshiro256PlusPlus;
    use rand::{RngExt as _, SeedableRng as _};

    use super::*;

    /// `idle_days` gets the rank of a key and a random share. A key without an idle time is not stored.
    fn leak(
        idle_days: impl Fn(f64, f64) -> Option<f64>,
        activity: Option<&Activity>,
    ) -> Option<Leak> {
        let mut random = Xoshiro256PlusPlus::seed_from_u64(1);
        let days = (0..6000).filter_map(|rank| idle_days(f64::from(rank), random.random()));
        let mut idle_s = Vec::from_iter(days.map(|days| (days * DAY_S).floor()));
        idle_s.sort_by(f64::total_cmp);
        Leak::find(&idle_s, 100.0 * idle_s.len() as f64, activity)
    }

    fn without_new_keys() -> Activity {
        Activity {
            seconds: 60.0,
            new_without_ttl_per_s: Some(0.0),
            ..Activity::default()
        }
    }

    #[test]
    fn abandoned_keys_give_their_rate_beside_keys_in_use() {
        let found = leak(
            |rank, share| Some(share * if rank < 3000.0 { 0.01 } else { 10.0 }),
            None,
        )
        .unwrap();
        assert!(
            (found.keys_per_s * DAY_S / 30_000.0 - 1.0).abs() < 0.05,
            "{found:?}"
        );
    }

    #[test]
    fn versions_grow_although_none_began_during_the_capture() {
        for versions in [5.0, 12.0, 40.0, 72.0] {
            let idle_days =
                |rank: f64, share: f64| Some((rank % versions + share / 10.0) / versions);
            let found = leak(idle_days, Some(&without_new_keys())).unwrap();
            assert!(
                (found.keys_per_s * DAY_S / 600_000.0 - 1.0).abs() < 0.05 && !found.is_doubtful,
                "{versions}: {found:?}"
            );
        }
    }

    #[test]
    fn a_bounded_key_space_is_no_leak_whether_loaded_or_filled_by_misses() {
        for (exponent, hottest_per_day) in [
            (1.0, 30.0),
            (1.0, 300.0),
            (0.8, 30.0),
            (1.2, 300.0),
            (0.0, 0.1),
        ] {
            let days =
                |rank: f64, share: f64| -share.ln() * (rank + 1.0).powf(exponent) / hottest_per_day;
            let loaded = leak(|rank, share| Some(days(rank, share).min(10.0)), None);
            let filled = leak(
                |rank, share| Some(days(rank, share)).filter(|days| *days < 10.0),
                None,
            );
            assert_eq!([loaded, filled], [None; 2], "{exponent}, {hottest_per_day}");
        }
    }

    #[test]
    fn writes_that_have_ended_or_just_begun_are_no_leak() {
        for (newest, length) in [
            (5.0, 0.01),
            (2.0, 8.0),
            (1.0, 30.0),
            (0.0, 0.001),
            (0.0, 0.0),
        ] {
            assert_eq!(leak(|_, share| Some(newest + share * length), None), None);
        }
    }

    #[test]
    fn even_ages_without_new_keys_may_be_a_scan() {
        assert!(
            leak(|_, share| Some(share), Some(&without_new_keys()))
                .unwrap()
                .is_doubtful
        );
    }

    #[test]
    fn a_set_is_filling_while_its_range_of_ids_is_partly_used() {
        let bound = |possible_keys, name_bytes| {
            Bound::of(
                "post:*",
                &KeyKind {
                    name_bytes,
                    possible_keys,
                    ..KeyKind::default()
                },
                500.0,
            )
        };
        assert_eq!(
            [0, 500, 3000, 1 << 30].map(|ids| bound(Some(ids), 9)),
            [None, None, Some(Bound::Ids(3000.0)), None]
        );
        assert_eq!(
            [8, 9, 37].map(|bytes| bound(None, bytes)),
            [None, Some(Bound::ShortIds), None]
        );
    }
}
