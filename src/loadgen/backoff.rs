//! Computes the delay before a lost connection is established again.

use std::time::Duration;

use cachebench_traffic::rng::mix;

/// Maximum delay before the first attempt to reconnect.
const FIRST: Duration = Duration::from_millis(10);
/// Maximum delay before any attempt to reconnect.
pub(super) const LONGEST: Duration = Duration::from_secs(1);

/// Returns the delay before attempt number `attempt` to reconnect, counted from 0. The maximum doubles with every
/// attempt. The delay is random between half the maximum and the maximum, so that connections that were lost together
/// do not return together.
pub(super) fn backoff(seed: u64, attempt: u32) -> Duration {
    let most = FIRST
        .saturating_mul(1_u32.checked_shl(attempt).unwrap_or(u32::MAX))
        .min(LONGEST);
    let chance = mix(seed ^ u64::from(attempt)) as f64 / u64::MAX as f64;
    most.mul_f64(0.5 + chance / 2.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn waits_grow_to_a_limit_and_differ() {
        for seed in 0..50 {
            let waits: Vec<_> = (0..40).map(|attempt| backoff(seed, attempt)).collect();
            assert!(waits[0] <= FIRST && waits[0] >= FIRST / 2, "{:?}", waits[0]);
            assert!(
                waits[9..]
                    .iter()
                    .all(|wait| *wait <= LONGEST && *wait >= LONGEST / 2)
            );
            assert_ne!(waits[20], backoff(seed + 1, 20));
        }
    }
}
