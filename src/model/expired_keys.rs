//! How long the active expire cycle of a server with default settings takes to find expired keys.
//!
//! The cycle walks round the table of the keys with a TTL. It checks a few of them in each period, and further ones for as long as
//! many of those have expired. So a key waits for anything up to one round, whatever its size.

use eviction::expire_cycle::{continues, keys_per_check};

/// The defaults of `hz` and `active-expire-effort`.
const CYCLES_PER_S: f64 = 10.0;
const EFFORT: u8 = 1;

/// The expired keys that the cycle removes per second if they are this `share` of those that it checks.
fn removed_per_s(share: f64) -> f64 {
    let checked = keys_per_check(EFFORT);
    let (mut chance, mut stops) = ((1.0 - share).powi(checked as i32), 0.0);
    for expired in (0..checked).take_while(|expired| !continues(EFFORT, checked, *expired)) {
        stops += chance;
        chance *= (checked - expired) as f64 / (expired + 1) as f64 * share / (1.0 - share);
    }
    share * checked as f64 * CYCLES_PER_S / stops
}

/// The seconds of one round among so many `living` keys with a TTL. `left` returns how many of the keys that expire within some
/// seconds are still stored at their end, unless the cycle removes them.
pub fn round_s(living: f64, left: impl Fn(f64) -> f64) -> f64 {
    let slowest_s = living / (keys_per_check(EFFORT) as f64 * CYCLES_PER_S);
    // Expired keys lengthen a round too, but the cycle is far faster before they are as many as the others.
    let (mut from_s, mut to_s) = (0.0, 2.0 * slowest_s);
    for _ in 0..f32::MANTISSA_DIGITS {
        let middle_s = f64::midpoint(from_s, to_s);
        let expired = left(middle_s);
        match removed_per_s(expired / (living + expired)) * middle_s < expired {
            true => from_s = middle_s,
            false => to_s = middle_s,
        }
    }
    to_s
}

/// The expired keys that a server has for each living one with a TTL, if so many expire per second and none is read again.
pub fn per_living_key(expired_per_s: f64) -> f64 {
    expired_per_s * round_s(1.0, |seconds| expired_per_s * seconds) / 2.0
}
