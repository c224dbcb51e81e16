//! One class of keys under traffic that changes.
//!
//! The writes of a step follow from the keys that are missing at its end. So a step may be longer than a TTL, and a very long one
//! gives the steady state.

use super::stays::{Eviction, Stays};
use cachebench_formulas::effects::ramp;
use cachebench_formulas::key_growth::KeyGrowth;
use cachebench_formulas::{Class, Pattern, Usage};

/// A step of time. Times are seconds since the start of the sale, and levels of traffic are shares of the sale's.
#[derive(Debug, Clone, Copy)]
pub(super) struct Step {
    pub(super) times_s: [f64; 2],
    /// At its start and at its end, the time of the last touch of the keys that are being evicted.
    pub(super) horizons_s: [f64; 2],
    pub(super) level: f64,
    pub(super) level_since_horizon: f64,
}

/// The lookups per second that find their key missing, and those that find it missing or stale.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Lacking {
    pub(super) misses: f64,
    pub(super) refills: f64,
}

impl std::ops::AddAssign for Lacking {
    fn add_assign(&mut self, other: Self) {
        self.misses += other.misses;
        self.refills += other.refills;
    }
}

#[derive(Debug, Clone)]
pub(super) struct Followed {
    /// The class in the steady sale.
    pub(super) class: Class,
    growth: KeyGrowth,
    pub(super) usage: Usage,
    /// Whether keys stay in use for longer than their TTL or the sale lasts.
    pub(super) is_lasting: bool,
    /// The keys that are in use and have had their first touch, and those of them that the cache lacks.
    pub(super) alive: f64,
    pub(super) absent: f64,
    stays: Stays,
    /// The keys that were loaded in the second before the sale, and those of them without a touch since, both as if none expired.
    loaded: Stays,
    untouched: f64,
    /// The share of the touches in the sale that does not follow the level of traffic.
    constant: f64,
    /// The same keys, as if they were gone once they are stale.
    fresh: Option<Box<Self>>,
}

impl Followed {
    /// A class at a `level` of traffic, in an empty cache.
    pub(super) fn new(pattern: &Pattern, class: Class, level: f64, lasts_s: f64) -> Self {
        let of = |usage: Usage, fresh| Self {
            class,
            growth: pattern.growth,
            usage,
            is_lasting: class.deaths_per_s * usage.ttl_s.min(lasts_s) < 1.0,
            alive: class.grown(pattern.growth, level).keys,
            absent: 0.0,
            stays: Stays::default(),
            loaded: Stays::default(),
            untouched: 0.0,
            constant: (pattern.constant_per_s / class.touches_per_s).min(1.0),
            fresh,
        };
        of(
            pattern.usage,
            pattern.until_stale.map(|usage| Box::new(of(usage, None))),
        )
    }

    fn at(&self, level: f64) -> Class {
        self.class
            .grown(self.growth, self.constant + (1.0 - self.constant) * level)
    }

    /// The keys that can be named before the sale, with those that nobody has asked for yet.
    pub(super) fn loadable(&self) -> f64 {
        match self.is_lasting && self.growth != KeyGrowth::PerVisitor && self.usage.stores > 0.0 {
            true => self.class.all_touches_per_s() / self.class.touches_per_s,
            false => 0.0,
        }
    }

    /// Writes so many of these keys, each with a random part of its TTL.
    pub(super) fn load(&mut self, keys: f64) {
        if let Some(fresh) = &mut self.fresh {
            fresh.load(keys);
        }
        let others = 1.0 - keys / self.loadable();
        self.stays.scale(others);
        self.alive = others * self.alive + keys;
        (self.loaded, self.untouched) = (Stays::written(keys, [-1.0, 0.0], 0.0), keys);
    }

    fn unexpired(&self, at_s: f64) -> f64 {
        (1.0 - at_s / self.usage.ttl_s).max(0.0)
    }

    pub(super) fn untouched(&self, at_s: f64) -> f64 {
        self.untouched * self.unexpired(at_s)
    }

    /// Moves the keys in use towards those of `class`. Returns the births per second, and the rate at which each key dies.
    fn turn_over(&mut self, class: Class, seconds: f64) -> (f64, f64) {
        // More sessions build up as their visitors arrive. Other keys exist already, and only wait for a touch.
        let speed = match self.growth == KeyGrowth::PerVisitor && !self.is_lasting {
            true => class.deaths_per_s,
            false => class.deaths_per_s + class.touches_per_s,
        };
        let before = self.alive;
        self.alive = class.keys + (before - class.keys) * (-speed * seconds).exp();
        let born = self.alive - before * (-class.deaths_per_s * seconds).exp();
        match born < 0.0 {
            true => (0.0, (before / self.alive).ln() / seconds),
            false => (born / ramp(class.deaths_per_s, seconds), class.deaths_per_s),
        }
    }

    pub(super) fn advance(&mut self, step: Step) -> Lacking {
        let ([from_s, to_s], usage) = (step.times_s, self.usage);
        let (class, seconds) = (self.at(step.level), to_s - from_s);
        let (births, deaths) = self.turn_over(class, seconds);
        let (touches, born) = (class.touches_per_s, usage.first_stores * births);
        let renews = if usage.ttl_s.is_finite() {
            usage.renews
        } else {
            0.0
        };
        let (renewing, storing) = (renews * touches, usage.stores * touches);
        let ending = renewing + usage.deletes * touches + deaths;

        let recent = self.at(step.level_since_horizon);
        let eviction = Eviction::new(
            step.horizons_s,
            to_s - step.horizons_s[1],
            (1.0 - renews) * recent.touches_per_s,
        );
        let (left, expired_s) = ((-ending * seconds).exp(), to_s - usage.ttl_s);
        let stored = self.stays.thin(left, expired_s, eviction)
            + self.loaded.thin(left, f64::MIN, eviction) * self.unexpired(to_s);
        self.untouched *= (-touches * seconds).exp();

        let mut new = Stays::written(1.0, step.times_s, ending);
        let stay_s = new.thin(1.0, expired_s, eviction);
        let lacking = self.alive - stored - (born + renewing * self.alive) * stay_s;
        self.absent = (lacking / (1.0 + (storing - renewing) * stay_s).max(f64::EPSILON))
            .max(0.0)
            .min(self.alive);
        new.scale(born + storing * self.absent + renewing * (self.alive - self.absent));
        self.stays.append(new);
        let misses = usage.first_reads * births + usage.reads * touches * self.absent;
        Lacking {
            misses,
            refills: self
                .fresh
                .as_mut()
                .map_or(misses, |fresh| fresh.advance(step).misses.max(misses)),
        }
    }
}
