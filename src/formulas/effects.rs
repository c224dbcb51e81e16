//! What an LRU cache with TTLs does with one key of a class.
//!
//! An LRU cache evicts every key after about the same idle time, here called its *age* (H. Che et al., "Hierarchical web caching
//! systems: modeling, design and experimental results", IEEE JSAC 20:7, 2002). For a given age, keys do not affect each other.

use super::{Class, Pattern, Usage, sequence};

/// A real server evicts the oldest of a few random keys. These are the shares of its evictions at five successive [`ages`].
const EVICTION_SPREAD: [f64; 5] = [0.42, 0.30, 0.16, 0.08, 0.04];
/// The ends of the pieces in which idle times are integrated, as shares of the longest idle time.
const PIECES: [f64; 11] = [
    0.015_625, 0.031_25, 0.0625, 0.125, 0.25, 0.375, 0.5, 0.625, 0.75, 0.875, 1.0,
];

/// Cuts the idle times between two numbers of seconds into [`PIECES`].
pub(super) fn pieces(
    mut from_s: f64,
    until_s: f64,
    longest_s: f64,
) -> impl Iterator<Item = (f64, f64)> {
    PIECES.iter().filter_map(move |share| {
        let end = (share * longest_s).min(until_s);
        if end > from_s {
            Some((std::mem::replace(&mut from_s, end), end))
        } else {
            None
        }
    })
}

/// The ages in seconds for which caches are computed: three for each doubling from 1/32 s to a year.
pub fn ages() -> impl Iterator<Item = f64> {
    (-15..=75).map(|third| (f64::from(third) / 3.0).exp2())
}

/// Turns the values of exact LRU caches at successive [`ages`] into those of real servers. `add` adds a share of a row to a sum.
pub fn with_sampled_eviction<Row: Clone>(
    exact: &[Row],
    zero: &Row,
    add: impl Fn(&mut Row, f64, &Row),
) -> Vec<Row> {
    let rows = (0..exact.len()).map(|first| {
        let mut sum = zero.clone();
        for (later, share) in EVICTION_SPREAD.iter().enumerate() {
            if let Some(row) = exact.get(first + later).or(exact.last()) {
                add(&mut sum, *share, row);
            }
        }
        sum
    });
    rows.collect()
}

/// The mean age of the caches in a row of [`with_sampled_eviction`], divided by the age of that row.
pub fn sampled_eviction_age() -> f64 {
    let shares = EVICTION_SPREAD.iter().zip(0..);
    shares
        .map(|(share, later)| share * (f64::from(later) / 3.0).exp2())
        .sum()
}

/// How one key of a class behaves.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Rates {
    pub touches: f64,
    pub deaths: f64,
    /// Takes the place of [`Usage::first_reads`], which a sample does not show.
    pub first_reads: f64,
}

/// What a cache holds and does for each key that is in use. Keys that are out of use but still stored are included.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct Effect {
    pub keys: f64,
    pub misses_per_s: f64,
    pub evicted_per_s: f64,
    pub expired_per_s: f64,
    /// Evictions of keys that would have been touched again before they expire.
    pub lost_per_s: f64,
}

impl Effect {
    pub fn add(&mut self, share: f64, other: &Self) {
        self.keys += share * other.keys;
        self.misses_per_s += share * other.misses_per_s;
        self.evicted_per_s += share * other.evicted_per_s;
        self.expired_per_s += share * other.expired_per_s;
        self.lost_per_s += share * other.lost_per_s;
    }

    /// Returns the keys with those that have expired but are not removed yet, of which there are `kept` for each that will expire.
    pub fn keys_with_expired(&self, kept: f64) -> f64 {
        let removed = self.expired_per_s + self.evicted_per_s + f64::MIN_POSITIVE;
        self.keys * (1.0 + kept * self.expired_per_s / removed)
    }
}

/// The integral of exp(-rate t) from 0 to `time`.
pub fn ramp(rate: f64, time: f64) -> f64 {
    let rate = rate.max(1e-15);
    -(-rate * time).exp_m1() / rate
}

/// For how long a key stays stored and in use after a write, until its TTL is restarted or it is gone.
struct Stay {
    age: f64,
    /// The rate of all events that end the stay, apart from eviction and expiry.
    ending: f64,
    /// The mean time up to `age`, and what follows without a TTL.
    early: f64,
    late: f64,
    /// The chance to be still there at `age`.
    survival: f64,
}

impl Stay {
    /// `keeping` is the rate of touches that only prevent the eviction.
    fn new(keeping: f64, ending: f64, age: f64) -> Self {
        // Beyond this exponent, the result would be 0 and a divisor below.
        let exponent = ((keeping + ending) * age).min(600.0);
        let endless = -(-exponent).exp_m1() / (ending + keeping * (-exponent).exp());
        let early = ramp(ending, age);
        Self {
            age,
            ending,
            early,
            late: (endless - early).max(1e-200),
            survival: (-ending * age).exp() * -(-keeping * age).exp_m1(),
        }
    }

    /// The mean time in seconds for a write with this TTL. Beyond the age, the chance to be there is taken to fall exponentially.
    fn mean_s(&self, ttl_s: f64) -> f64 {
        if ttl_s <= self.age {
            ramp(self.ending, ttl_s)
        } else if ttl_s == f64::INFINITY {
            self.early + self.late
        } else {
            self.early - self.late * (-(ttl_s - self.age) * self.survival / self.late).exp_m1()
        }
    }
}

/// One key of a class in a cache with a given age.
pub struct Cached {
    rates: Rates,
    usage: Usage,
    stay: Stay,
    /// The chance that the key is not in the cache.
    absent: f64,
    /// Writes per second that start a TTL, or that store a missing key.
    pub starts_per_s: f64,
    /// Other touches of the stored key per second, divided by the mean time of a stay.
    pub(super) keeping: f64,
    /// The rate of touches, deletions and deaths together.
    events: f64,
}

impl Cached {
    pub fn new(rates: Rates, mut usage: Usage, age: f64) -> Self {
        if usage.stale_s.is_finite() {
            // With this sliding TTL, a key is missing as often as if only stale hits restarted its own.
            let stale_s = usage.stale_s.min(usage.ttl_s);
            usage.ttl_s += (rates.touches * stale_s).ln_1p() / rates.touches - stale_s;
        }

        let has_ttl = usage.ttl_s.is_finite();
        let renewing = if has_ttl { usage.renews } else { 0.0 } * rates.touches;
        let (deleting, storing) = (usage.deletes * rates.touches, usage.stores * rates.touches);
        let born = usage.first_stores * rates.deaths;
        let keeping = rates.touches - renewing;
        let stay = Stay::new(keeping, renewing + deleting + rates.deaths, age);
        let mean_s = stay.mean_s(usage.ttl_s);
        // The chance to be stored is the number of starts per second times the mean time of a stay.
        let absent = (1.0 - (renewing + born) * mean_s).max(0.0)
            / (1.0 + (storing - renewing) * mean_s).max(1e-12);
        let absent = absent.min(1.0);
        Self {
            starts_per_s: storing * absent + renewing * (1.0 - absent) + born,
            keeping: keeping * (1.0 - absent) / mean_s,
            events: rates.touches + deleting + rates.deaths,
            rates,
            usage,
            stay,
            absent,
        }
    }

    /// Touches per second that leave the key stored with a TTL of more than `seconds`.
    fn lasting_per_s(&self, seconds: f64) -> f64 {
        self.starts_per_s + self.keeping * self.stay.mean_s(self.usage.ttl_s - seconds)
    }

    /// The chance that a touch is the last one of its key.
    fn last_touch(&self) -> f64 {
        self.rates.deaths / self.events
    }

    /// The mean time of a stay that lasts at most `seconds`.
    pub(super) fn stay_s(&self, seconds: f64) -> f64 {
        self.stay.mean_s(seconds)
    }

    /// Integrates between two times after a touch the chance that the key has been neither touched nor deleted.
    pub(super) fn untouched_s(&self, from_s: f64, until_s: f64) -> f64 {
        self.spared_s(self.events, from_s, until_s)
    }

    /// The same for the chance that a TTL has been neither restarted nor deleted.
    pub(super) fn unchanged_s(&self, from_s: f64, until_s: f64) -> f64 {
        self.spared_s(self.stay.ending, from_s, until_s)
    }

    /// The `events` per second include deaths, after which nothing happens to a key any more.
    fn spared_s(&self, events: f64, from_s: f64, until_s: f64) -> f64 {
        let dead = self.rates.deaths / events.max(f64::MIN_POSITIVE);
        let waiting = (-events * from_s).exp() * ramp(events, until_s - from_s);
        dead * (until_s - from_s) + (1.0 - dead) * waiting
    }

    pub fn effect(&self) -> Effect {
        if let Some(jitter) = self.usage.sequence_jitter {
            let [keys, absent] =
                sequence::stored_and_absent(self.rates.touches, self.usage, jitter, self.stay.age);
            let stored_per_s = self.usage.stores * self.rates.touches * absent;
            let evicted_per_s =
                stored_per_s * f64::from(self.stay.age < self.usage.ttl_s.min(1.0 / self.events));
            return Effect {
                keys,
                misses_per_s: self.usage.reads * self.rates.touches * absent,
                evicted_per_s,
                expired_per_s: (stored_per_s - evicted_per_s)
                    * f64::from(self.usage.ttl_s.is_finite()),
                lost_per_s: evicted_per_s * f64::from(self.usage.ttl_s * self.events >= 1.0),
            };
        }
        let pieces = pieces(0.0, f64::INFINITY, self.stay.age.min(self.usage.ttl_s));
        let keys = pieces.map(|(begin, end)| {
            self.lasting_per_s(0.5 * (begin + end)) * self.untouched_s(begin, end)
        });
        self.effect_with(keys.sum(), 1.0)
    }

    /// The effect of a key that is missing `times` as often as usual.
    pub(super) fn effect_with(&self, keys: f64, times: f64) -> Effect {
        let absent = (self.absent * times).min(1.0);
        let (rates, usage, age) = (self.rates, self.usage, self.stay.age);
        let (mut evicted_per_s, mut lost_per_s) = (0.0, 0.0);
        if age < usage.ttl_s {
            let (reaching, waiting) = (self.lasting_per_s(age), (-self.events * age).exp());
            evicted_per_s = reaching * (self.last_touch() + (1.0 - self.last_touch()) * waiting);
            lost_per_s = reaching * waiting * rates.touches * ramp(self.events, usage.ttl_s - age);
        }
        let stored_per_s =
            usage.stores * rates.touches * absent + usage.first_stores * rates.deaths;
        let deleted_per_s = usage.deletes * rates.touches * (1.0 - absent);
        Effect {
            keys,
            misses_per_s: rates.deaths * rates.first_reads + rates.touches * usage.reads * absent,
            evicted_per_s,
            expired_per_s: match usage.ttl_s.is_finite() {
                true => (stored_per_s - evicted_per_s - deleted_per_s).max(0.0),
                false => 0.0,
            },
            lost_per_s,
        }
    }
}

impl Class {
    /// Returns the stored keys and the misses per second in an exact LRU cache that evicts keys after `age_s` idle seconds.
    pub fn keys_and_misses(self, usage: Usage, age_s: f64) -> [f64; 2] {
        let rates = Rates {
            touches: self.touches_per_s,
            deaths: self.deaths_per_s,
            first_reads: usage.first_reads,
        };
        let effect = Cached::new(rates, usage, age_s).effect();
        [self.keys * effect.keys, self.keys * effect.misses_per_s]
    }
}

impl Pattern {
    /// Returns the misses per second in an exact LRU cache that evicts keys after `age_s` idle seconds.
    pub fn misses_per_s(&self, age_s: f64) -> f64 {
        let classes = self.classes.iter();
        classes
            .map(|class| class.keys_and_misses(self.usage, age_s)[1])
            .sum()
    }

    /// Returns the number of stored keys in an exact LRU cache that evicts keys after `age_s` idle seconds.
    pub fn stored_keys(&self, age_s: f64) -> f64 {
        let keys = |class: &Class| match self.is_preloaded {
            true => class.keys,
            false => class.keys_and_misses(self.usage, age_s)[0],
        };
        self.classes.iter().map(keys).sum()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn effect(touches: f64, deaths: f64, usage: Usage, age: f64) -> Effect {
        let rates = Rates {
            touches,
            deaths,
            first_reads: 1.0,
        };
        Cached::new(rates, usage, age).effect()
    }

    fn assert_close(found: f64, expected: f64) {
        assert!((found / expected - 1.0).abs() < 0.01, "{found} {expected}");
    }

    #[test]
    fn a_key_without_a_ttl_misses_after_a_pause_longer_than_the_age() {
        let found = effect(0.5, 0.0, Usage::CACHE_ASIDE, 3.0);
        let pause = (-1.5_f64).exp();
        assert_close(found.keys, 1.0 - pause);
        assert_close(found.misses_per_s, 0.5 * pause);
        assert_close(found.evicted_per_s, found.misses_per_s);
        assert_close(found.lost_per_s, found.misses_per_s);
    }

    /// The key is stored for 10 s, and then missing for 2 s on average.
    #[test]
    fn a_key_with_a_fixed_ttl_misses_once_for_each_ttl() {
        let usage = Usage {
            ttl_s: 10.0,
            ..Usage::CACHE_ASIDE
        };
        let found = effect(0.5, 0.0, usage, 1e6);
        assert_close(found.keys, 10.0 / 12.0);
        assert_close(found.misses_per_s, 1.0 / 12.0);
        assert_close(found.expired_per_s, 1.0 / 12.0);
    }

    /// A new session begins every 20 s. It is stored from its first touch until 600 s after its last one, which is 19 s later.
    #[test]
    fn a_session_stays_for_its_ttl_after_its_last_touch() {
        let usage = Usage {
            ttl_s: 600.0,
            renews: 1.0,
            ..Usage::CACHE_ASIDE
        };
        let found = effect(1.0, 0.05, usage, 1e6);
        assert_close(found.keys, 619.0 / 20.0);
        assert_close(found.misses_per_s, 0.05);
    }
}
