//! Recognizes idle times that do not tell when their keys were last used.
//!
//! Redis has 24 bits for each key. They hold the second of the last access, or under LFU its minute and a counter of 8 bits.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;

use super::capture::Capture;
use crate::chance::ENOUGH;
use cachebench_formulas::members::sorted;
use cachebench_model::stats::format;

/// After so many seconds, which are 194 days, an idle time is 0 again.
const WRAP_S: f64 = (1 << 24) as f64;
/// The LFU counter of a key with up to a few hundred accesses is below this.
const COLD_COUNTER: f64 = 16.0;
/// The server's clock lags, and times are rounded down.
const CLOCK_ERROR_S: i64 = 2;
/// How often true idle times may be taken for the remains of LFU.
const CHANCE_MAX: f64 = 1e-4;

pub const AFTER_LFU: &str = "The idle times are not used: the policy was changed from LFU, and the server reports arbitrary ones for keys that \
    have not been used since. Use a log instead (`cachebench record`), or wait until those keys are gone.";

/// Removes idle times that are arbitrary, and remarks on those that are too short.
pub fn check(capture: &mut Capture) {
    let taken_at = capture.sample.taken_at.parse::<Timestamp>();
    if taken_at
        .is_ok_and(|at| are_lfu_counters(&ascending(capture), at.as_second(), capture.seconds()))
    {
        let weighted = capture
            .weighted
            .iter_mut()
            .map(|weighted| &mut weighted.key);
        let found = capture.large_keys.iter_mut().map(|found| &mut found.key);
        for key in weighted.chain(found).chain(&mut capture.sample.sampled) {
            key.idle_s = None;
        }
        capture.sample.is_after_lfu = true;
        capture.sample.remarks.push(AFTER_LFU.to_owned());
    }
    let remark = wrapped(capture);
    capture.sample.remarks.extend(remark);
}

fn ascending(capture: &Capture) -> Vec<f64> {
    sorted(capture.sample.sampled.iter().filter_map(|key| key.idle_s))
}

/// Whether the oldest keys, which were sampled in the `seconds` before `now_s`, have a minute and a low counter for a time of access.
fn are_lfu_counters(idle_s: &[f64], now_s: i64, seconds: f64) -> bool {
    let oldest = &idle_s[idle_s.len() * 9 / 10..];
    let window = COLD_COUNTER + seconds;
    let bits = oldest
        .iter()
        .map(|idle_s| (now_s + CLOCK_ERROR_S).wrapping_sub(*idle_s as i64));
    let fitting = bits.filter(|bits| ((bits & 0xff) as f64) < window);
    let ages_min: BTreeSet<i64> = fitting
        .clone()
        .map(|bits| (now_s / 60 - (bits >> 8)) & 0xffff)
        .collect();
    // Keys of one bulk load fit together or not at all, so each minute counts once. Recent minutes are further evidence.
    let recent = ages_min
        .last()
        .map_or(1.0, |age| (age + 1) as f64 / 65_536.0);
    let chance = (window / 256.0).powf(ages_min.len() as f64) * recent;
    oldest.len() as f64 >= ENOUGH
        && oldest[0] > 256.0
        && fitting.count() * 10 >= oldest.len() * 9
        && chance < CHANCE_MAX
}

/// Whether more than a few strays among these ascending idle times are at the end of the clock.
pub(crate) fn wraps(idle_s: &[f64]) -> bool {
    idle_s.len() as f64 >= ENOUGH
        && (0.95 * WRAP_S..=WRAP_S).contains(&idle_s[idle_s.len() * 99 / 100])
}

/// Names the patterns whose idle times have begun again.
pub(crate) fn wrapped(capture: &Capture) -> Option<String> {
    // The clock of memcached does not wrap.
    if capture.slabs.is_some() {
        return None;
    }
    let mut by_pattern = BTreeMap::<&str, Vec<f64>>::new();
    for key in capture
        .sample
        .sampled
        .iter()
        .filter(|key| key.ttl_s.is_none())
    {
        by_pattern
            .entry(&key.pattern)
            .or_default()
            .extend(key.idle_s);
    }
    by_pattern.retain(|_, idle_s| {
        idle_s.sort_by(f64::total_cmp);
        wraps(idle_s)
    });
    let names = Vec::from_iter(by_pattern.keys().map(|name| format!("`{name}`")));
    (!names.is_empty()).then(|| format!(
        "Keys without a TTL in {} have been idle for up to 194 days, after which the server counts from 0 again. They may have been \
         piling up for longer; `cachebench capture --watch` measures how fast.", format::list(&names, 3)))
}

/// The longest idle time, if a tenth of the keys share it. A restart or a replica's sync without an LRU policy leaves this behind.
pub(crate) fn reset_s(capture: &Capture) -> Option<f64> {
    let idle_s = ascending(capture);
    let longest_s = *idle_s.last()?;
    let spread_s = longest_s - idle_s[idle_s.len() * 9 / 10];
    (idle_s.len() as f64 >= ENOUGH
        && spread_s <= (capture.seconds() + CLOCK_ERROR_S as f64).min(longest_s / 50.0))
    .then_some(longest_s)
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW_S: i64 = 1_800_000_000;

    fn idle_times(bits: impl Fn(i64) -> i64) -> Vec<f64> {
        let mut idle_s =
            Vec::from_iter((0..3000).map(|key| ((NOW_S - bits(key)) & 0xff_ffff) as f64));
        idle_s.sort_by(f64::total_cmp);
        idle_s
    }

    #[test]
    fn the_remains_of_lfu_are_no_idle_times() {
        for (minutes, seconds) in [(1, 0.0), (1, 60.0), (3000, 60.0)] {
            let of_lfu = idle_times(|key| (NOW_S / 60 - key % minutes) << 8 | 5);
            assert!(are_lfu_counters(&of_lfu, NOW_S, seconds));
        }
        for shift in 0..256 {
            for step_s in [0, 60, 260] {
                assert!(!are_lfu_counters(
                    &idle_times(|key| NOW_S - 9000 - shift - key * step_s),
                    NOW_S,
                    60.0
                ));
            }
        }
    }

    #[test]
    fn the_clock_wraps_after_194_days() {
        let after = |days: i64| wraps(&idle_times(|key| NOW_S - key * days * 86_400 / 3000));
        assert_eq!([100, 180, 300, 388].map(after), [false, false, true, true]);
    }
}
