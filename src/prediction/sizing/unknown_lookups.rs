//! Asks a sample about the keys that a log without replies only reads. They may be settings that always hit, or marks such as revoked
//! tokens, whose absence is the answer.

use super::chance::is_more;
use super::evidence::Sources;
use super::log::{Log, Logged};
use super::touches::{Key, is_sampled};
use crate::model::reactions::Found;

fn is_unknown(key: &Key) -> bool {
    key.first.found == Found::Unknown && !key.is_written
}

/// Returns the log without the touches of those keys that the sample lacks, if there are any. They need no memory, and get the misses
/// that the server has counted beyond those that the log shows.
pub(super) fn settled(sources: &Sources<'_>) -> Option<Log> {
    let (log, capture) = (sources.log?, sources.capture?);
    let mut lacking = [false; 1 << u8::BITS];
    for pattern in &log.patterns {
        lacking[usize::from(pattern.place)] = is_lacking(sources, log, pattern);
    }
    if !lacking.contains(&true) || !log.keys.iter().any(|key| key.is_written) {
        return None;
    }
    let is_dropped = |key: &Key| lacking[usize::from(key.pattern)] && is_unknown(key);
    let dropped = || log.keys.iter().zip(0..).filter(|(key, _)| is_dropped(key));
    let lookups: f64 = dropped().map(|(key, _)| f64::from(key.touches)).sum();
    let shown: f64 = log.patterns.iter().map(|one| one.habits.misses()).sum();
    let hit_ratio = sources.given.hit_ratio.or(capture.sample.hit_ratio);
    let missing = hit_ratio.map_or(1.0, |hits| {
        (((1.0 - hits) * log.reads() - shown) / lookups).clamp(0.0, 1.0)
    });
    let mut settled = log.clone();
    settled
        .touches
        .retain(|touch| !is_dropped(&log.keys[touch.key as usize]));
    for (key, number) in dropped() {
        let pattern = settled
            .patterns
            .iter_mut()
            .find(|one| one.place == key.pattern)?;
        pattern
            .habits
            .settle(key.touches.into(), missing * f64::from(key.touches));
        pattern.keys -= 1.0;
        pattern.sampled_keys -= f64::from(is_sampled(number, log.halvings));
        settled.keys[number as usize].values_moved =
            ((1.0 - missing) * f64::from(key.values_moved)).round() as u32;
    }
    Some(settled)
}

/// Whether the sample has far fewer recently used keys of a pattern than it would have if its unknown keys existed.
fn is_lacking(sources: &Sources<'_>, log: &Log, pattern: &Logged) -> bool {
    let unknown = log
        .keys
        .iter()
        .filter(|key| key.pattern == pattern.place && is_unknown(key))
        .count() as f64;
    let sampled = sources.capture.iter().flat_map(|one| &one.sample.sampled);
    let idle_s = sampled
        .filter(|key| key.pattern == pattern.name)
        .map(|key| key.idle_s.unwrap_or(0.0));
    let Some(longest_s) = idle_s.clone().reduce(f64::max) else {
        return unknown > 0.0;
    };
    let recent = idle_s.filter(|idle_s| *idle_s <= log.seconds).count() as f64;
    let expected = unknown / log.coverage
        * sources.sampled_share()
        * ((longest_s + 1.0) / log.seconds).min(1.0);
    is_more(expected, recent)
}
