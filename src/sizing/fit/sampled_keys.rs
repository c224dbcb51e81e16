//! What a sample of a server's keys must contain to be the only source of a plan.

use super::evidence::Given;
use super::reading::FULL;
use crate::error::SizingError;
use crate::sample::capture::Capture;
use crate::sample::key_sample::KeySample;
use cachebench_formulas::policy::Policy;

/// The fewest keys from which a curve can be computed.
pub const KEYS_MIN: usize = 500;
/// The accesses per second and the size of popular keys are computed from at least this number of sampled keys.
const RECENT_KEYS: usize = 100;
/// The highest plausible number of accesses (reads and writes) per read.
const WRITES_MAX: f64 = 5.0;

/// Returns an error if a sample with the `given` figures is not enough for a plan without a log.
pub fn check_sample(capture: &Capture, given: &Given) -> Result<(), SizingError> {
    let sample = &capture.sample;
    let policy = Policy(
        given
            .policy
            .clone()
            .unwrap_or_else(|| sample.maxmemory_policy.clone()),
    );
    if policy.ignores_reads() && !capture.has_counters() {
        return Err(SizingError::IdleSinceWrite { policy: policy.0 });
    }
    let sampled = sample
        .sampled
        .iter()
        .filter(|key| key.idle_s.is_some() || capture.has_counters())
        .count();
    if sampled == 0 && !sample.sampled.is_empty() {
        return Err(SizingError::NoIdleTimes { policy: policy.0 });
    }
    if sampled < KEYS_MIN {
        let needed = KEYS_MIN;
        return Err(SizingError::TooFewKeys { sampled, needed });
    }
    let is_full = match (
        given.maxmemory_bytes.or(sample.maxmemory_bytes),
        &capture.activity,
    ) {
        (Some(limit), _) => limit > 0 && sample.dataset_bytes as f64 >= FULL[0] * limit as f64,
        (None, Some(activity)) => activity.evicted_per_s > 0.0,
        (None, None) => return Err(SizingError::UnknownServer),
    };
    let expiring = sample
        .sampled
        .iter()
        .filter(|key| key.ttl_s.is_some())
        .count();
    let hit_ratio = given
        .hit_ratio
        .or(sample.hit_ratio)
        .filter(|ratio| (0.0..=1.0).contains(ratio));
    // Idle times do not show the reads of keys that were evicted or have expired.
    match hit_ratio.is_none() && (is_full && !policy.evicts_nothing() || 2 * expiring > sampled) {
        true => Err(SizingError::UnknownHitRatio),
        false => Ok(()),
    }
}

/// Returns the idle times in ascending order, with the memory of their keys.
fn by_idle_time(sample: &KeySample) -> Vec<(f64, u64)> {
    let keys = sample
        .sampled
        .iter()
        .filter_map(|key| Some((key.idle_s?.max(0.0), key.memory_bytes)));
    let mut keys: Vec<(f64, u64)> = keys.collect();
    keys.sort_unstable_by(|a, b| a.0.total_cmp(&b.0));
    keys
}

/// Returns the keys that were accessed last. Popular keys are among them as often as they are requested.
fn recent(keys: &[(f64, u64)]) -> &[(f64, u64)] {
    let until_s = keys
        .get(RECENT_KEYS)
        .map_or(f64::INFINITY, |(idle_s, _)| *idle_s);
    &keys[..keys.partition_point(|(idle_s, _)| *idle_s <= until_s)]
}

/// Returns the mean memory of the requested keys.
pub(crate) fn bytes_per_request(sample: &KeySample) -> f64 {
    let keys = by_idle_time(sample);
    let recent = recent(&keys);
    if recent.is_empty() {
        return sample.dataset_bytes as f64 / sample.keys.max(1) as f64;
    }
    recent.iter().map(|(_, bytes)| *bytes as f64).sum::<f64>() / recent.len().max(1) as f64
}

/// Returns an error if the idle times show far more accesses than `requests_per_s`. Writes are not counted as requests, but they
/// make keys recently used too. `share` of the keys is sampled.
pub(crate) fn check_rate(
    sample: &KeySample,
    share: f64,
    requests_per_s: f64,
) -> Result<(), SizingError> {
    let keys = by_idle_time(sample);
    let recent = recent(&keys);
    let seconds = recent.last().map_or(0.0, |(idle_s, _)| *idle_s) + 2.0;
    let accesses_per_s = recent.len() as f64 / share.min(1.0) / seconds;
    match accesses_per_s > WRITES_MAX * requests_per_s {
        true => Err(SizingError::RateTooLow {
            requests_per_s,
            accesses_per_s,
        }),
        false => Ok(()),
    }
}
