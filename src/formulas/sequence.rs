//! What an exact LRU cache with TTLs does with a key that is requested at regular times, as in `keys: sequential`.

use super::Usage;

/// So many TTLs stand for their distribution.
const TTLS: u32 = 8;

/// Returns the share of the time in which the key is stored, and that of its requests that find it missing.
pub(super) fn stored_and_absent(
    touches_per_s: f64,
    usage: Usage,
    jitter: f64,
    age_s: f64,
) -> [f64; 2] {
    let touching = 1.0 / (1.0 + usage.deletes);
    let period_s = touching / touches_per_s;
    let renewing = usage.renews * touching;
    let storing = (usage.stores * touching).max(1e-30);
    let keeping = (touching - renewing).clamp(0.0, 1.0 - 1e-12);
    // From a write until the key is written again or gone: the requests that find it, and the time.
    let mut found = 0.0;
    let mut stay_s = 0.0;
    for part in 0..TTLS {
        let ttl_s =
            usage.ttl_s * (1.0 + jitter * (f64::from(2 * part + 1) / f64::from(TTLS) - 1.0));
        let periods = if age_s < period_s {
            0.0
        } else {
            (ttl_s / period_s + 1e-9).floor().min(1e15)
        };
        let untouched = keeping.powf(periods);
        let hits = (1.0 - untouched) / (1.0 - keeping);
        found += hits / f64::from(TTLS);
        stay_s += (hits * period_s
            + untouched * (ttl_s - periods * period_s).clamp(0.0, age_s.min(period_s)))
            / f64::from(TTLS);
    }
    let missed = (1.0 - renewing * found).max(0.0) / storing;
    [stay_s / period_s, missed].map(|count| count / (found + missed))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_hits_for_the_whole_periods_within_its_ttl() {
        let percent = |ttl_s, age_s| {
            stored_and_absent(
                0.1,
                Usage {
                    ttl_s,
                    ..Usage::CACHE_ASIDE
                },
                0.0,
                age_s,
            )
            .map(|share| (100.0 * share).round())
        };
        assert_eq!(percent(32.0, 1e6), [80.0, 25.0]);
        assert_eq!(percent(6.0, 1e6), [60.0, 100.0]);
        assert_eq!(percent(f64::INFINITY, 9.0), [90.0, 100.0]);
        assert_eq!(percent(f64::INFINITY, 11.0), [100.0, 0.0]);
    }
}
