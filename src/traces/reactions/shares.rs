//! The few statistical tests on which all decisions about reactions rest.

use cachebench_traffic::rng::mix;

/// So many observations make a rule.
pub(super) const ENOUGH: u32 = 20;
/// A share that is so many times another one has another cause.
const CLEARLY: f64 = 10.0;
/// The gain in log-likelihood that chance hardly reaches at any place of a series.
const GAIN_MIN: f64 = 10.0;

/// In how many of some cases something holds.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Share {
    pub(super) some: u32,
    pub(super) all: u32,
}

impl Share {
    pub(super) fn of(cases: impl Iterator<Item = bool>) -> Self {
        let mut share = Self::default();
        cases.for_each(|holds| share.add(holds));
        share
    }

    #[inline]
    pub(super) fn add(&mut self, holds: bool) {
        self.some += u32::from(holds);
        self.all += 1;
    }

    #[inline]
    pub(super) fn value(self) -> f64 {
        f64::from(self.some) / f64::from(self.all.max(1))
    }

    #[inline]
    pub(super) fn is_most(self) -> bool {
        self.value() > 0.5
    }

    pub(super) fn is_all(self) -> bool {
        self.some > 0 && self.some == self.all
    }

    pub(super) fn is_nearly_all(self) -> bool {
        self.value() >= 1.0 - 1.0 / CLEARLY
    }

    #[inline]
    pub(super) fn is_clearly_above(self, other: Self) -> bool {
        let (own, other) = (self.value(), other.value());
        own - other > 0.5 || own > CLEARLY * other
    }

    fn log_likelihood(self) -> f64 {
        let term = |count: u32| match count {
            0 => 0.0,
            _ => f64::from(count) * (f64::from(count) / f64::from(self.all)).ln(),
        };
        term(self.some) + term(self.all - self.some)
    }
}

/// A value above which something holds more often.
#[derive(Debug, Clone, Copy)]
pub(super) struct Rise {
    pub(super) above: u32,
    pub(super) gain: f64,
    pub(super) is_clear: bool,
}

impl Rise {
    /// Finds the value that divides the `cases` best, unless chance explains their differences.
    pub(super) fn among(cases: impl Iterator<Item = (u32, bool)> + Clone) -> Option<Self> {
        let all = Share::of(cases.clone().map(|(_, holds)| holds));
        if all.some == 0 {
            return None;
        }
        // As single numbers they sort several times faster. Among equal values, those that hold come first.
        let mut sorted = Vec::with_capacity(all.all as usize);
        sorted.extend(cases.map(|(value, holds)| u64::from(value) << 1 | u64::from(!holds)));
        sorted.sort_unstable();
        let cases = sorted
            .iter()
            .map(|case| ((case >> 1) as u32, case & 1 == 0));
        let (mut low, mut best, undivided) = (Share::default(), None::<Self>, all.log_likelihood());
        for ((value, holds), (next, next_holds)) in cases.clone().zip(cases.skip(1)) {
            low.add(holds);
            let high = Share {
                some: all.some - low.some,
                all: all.all - low.all,
            };
            // The best split is always just below a value with a positive case, so other splits need no likelihood.
            if next == value || !next_holds || high.value() <= low.value() {
                continue;
            }
            let gain = low.log_likelihood() + high.log_likelihood() - undivided;
            if gain > best.map_or(GAIN_MIN, |best| best.gain) {
                best = Some(Self {
                    above: value.midpoint(next),
                    gain,
                    is_clear: high.is_clearly_above(low),
                });
            }
        }
        best
    }
}

/// The time within which all but a hundredth of the `delays` lie, if there are enough.
pub(super) fn longest_usual(mut delays: Vec<u64>) -> Option<u64> {
    let place = delays.len() * 99 / 100;
    (delays.len() >= ENOUGH as usize).then(|| *delays.select_nth_unstable(place).1)
}

/// What a random number decides.
#[derive(Clone, Copy)]
pub(super) enum Draw {
    State = 1,
    Keep,
    Shape,
    Example,
    Ttl,
}

impl Draw {
    /// A number from 0 to below 1. It depends only on the place in the log, so that all caches meet the same application.
    #[inline]
    pub(super) fn at(self, place: u32) -> f64 {
        (mix(u64::from(place) << 3 | self as u64) >> 11) as f64 / (1_u64 << 53) as f64
    }
}
