//! The keys that have expired and still take memory, until a touch, an eviction or the server's cycle removes them.

use crate::Pattern;
use crate::effects::{Rates, ramp};
use crate::grid::Grid;
use cachebench_model::expired_keys::round_s;

/// The number of times after the expiry for which keys are counted.
const WAITS: usize = 24;

/// The time between two of them, which doubles from a millisecond to hours.
fn span_s(step: usize) -> f64 {
    f64::from(1_u32 << step) / 1000.0
}

/// The keys of a pattern that expire per second.
#[derive(Debug, Clone, Copy, Default)]
pub struct Expiring {
    per_s: f64,
    /// The seconds for which these keys had been idle when they expired, added up.
    idle_s: f64,
    /// Those that nobody has touched since, in each [`span_s`].
    untouched: [f64; WAITS],
}

impl Expiring {
    /// One key of a class per second.
    pub fn of(grid: &Grid, rates: Rates) -> Self {
        let ttls = grid.ttls.iter().filter(|(ttl_s, _)| ttl_s.is_finite());
        let ttl_s: f64 = ttls.map(|(ttl_s, share)| ttl_s * share).sum();
        let (renewing, events) = (
            grid.usage.renews * rates.touches,
            rates.touches + rates.deaths,
        );
        let in_use = (-(renewing + rates.deaths) * ttl_s)
            .exp()
            .max(f64::MIN_POSITIVE);
        let in_use = in_use / (in_use + rates.deaths * ramp(renewing + rates.deaths, ttl_s));
        let returns = in_use * rates.touches / events;
        Self {
            per_s: 1.0,
            idle_s: in_use * ramp(rates.touches - renewing, ttl_s) + (1.0 - in_use) * ttl_s,
            untouched: std::array::from_fn(|step| {
                let span_s = span_s(step);
                1.0 - returns + returns * (-events * span_s).exp() * ramp(events, span_s) / span_s
            }),
        }
    }

    pub fn add(&mut self, factor: f64, other: &Self) {
        if factor * other.per_s > 0.0 {
            self.per_s += factor * other.per_s;
            self.idle_s += factor * other.idle_s;
            for (sum, more) in self.untouched.iter_mut().zip(other.untouched) {
                *sum += factor * more;
            }
        }
    }

    /// Leaves out the keys that a cache with this age has evicted.
    fn within(mut self, age_s: f64) -> Self {
        let mut left_s = age_s - self.idle_s / self.per_s.max(f64::MIN_POSITIVE);
        for (step, untouched) in self.untouched.iter_mut().enumerate() {
            *untouched *= (left_s / span_s(step)).clamp(0.0, 1.0);
            left_s -= span_s(step);
        }
        self
    }

    /// The keys that the cycle finds in a round of this length, and those that wait for it at any time.
    fn found_and_waiting(&self, round_s: f64) -> [f64; 2] {
        let (mut left_s, mut step, mut found, mut waiting) = (round_s, 0, 0.0, 0.0);
        while left_s > 0.0 && step < WAITS {
            let seconds = span_s(step).min(left_s);
            found += self.untouched[step] * seconds;
            waiting += self.untouched[step] * seconds * (left_s - seconds / 2.0) / round_s;
            (left_s, step) = (left_s - seconds, step + 1);
        }
        [found, waiting]
    }
}

/// Returns the expired keys of each pattern in a cache with this age, and with so many `living` keys that have a TTL.
///
/// The cache counts as one node. Each of several nodes has a cycle of its own, so they keep fewer.
pub fn waiting(patterns: impl Iterator<Item = Expiring>, living: f64, age_s: f64) -> Vec<f64> {
    let patterns: Vec<Expiring> = patterns.map(|one| one.within(age_s)).collect();
    let mut all = Expiring::default();
    patterns.iter().for_each(|one| all.add(1.0, one));
    let round_s = match all.untouched[0] > 0.0 {
        true => round_s(living, |seconds| all.found_and_waiting(seconds)[0]),
        false => 0.0,
    };
    patterns
        .iter()
        .map(|one| one.found_and_waiting(round_s)[1])
        .collect()
}

/// Returns the expired keys of each pattern on a server that evicts none.
pub fn expired_keys(patterns: &[Pattern]) -> Vec<f64> {
    let mut living = 0.0;
    let expiring: Vec<_> = patterns
        .iter()
        .map(|Pattern { usage, classes, .. }| {
            let grid = Grid {
                classes: Vec::new(),
                usage: *usage,
                ttls: vec![(usage.ttl_s, 1.0)],
            };
            let mut all = Expiring::default();
            for class in if usage.ttl_s.is_finite() {
                &classes[..]
            } else {
                &[]
            } {
                let rates = Rates {
                    touches: class.touches_per_s,
                    deaths: class.deaths_per_s,
                    first_reads: usage.first_reads,
                };
                let effect = grid.effect(rates, 2.0 * usage.ttl_s);
                living += class.keys * effect.keys;
                all.add(
                    class.keys * effect.expired_per_s,
                    &Expiring::of(&grid, rates),
                );
            }
            all
        })
        .collect();
    waiting(expiring.into_iter(), living, f64::INFINITY)
}
