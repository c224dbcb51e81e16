//! The classes among which a fit distributes the keys of a pattern.

use super::Usage;
use super::day::Day;
use super::effects::{Cached, Effect, Rates};
use super::history::History;

/// The slowest keys are touched this often in the longest time that the sources show.
const SLOWEST: f64 = 0.001;
/// If hardly any key is touched twice, even those are too fast. The slowest keys then repeat this share as often as the mean key.
const SLOWEST_OF_MEAN: f64 = 0.03;
/// Keys that die are touched between these numbers of times in their life.
const TOUCHES_IN_A_LIFE: [f64; 2] = [1.0 / 300.0, 3000.0];

/// Which classes a pattern can have.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Lifetimes {
    /// All keys stay in use for ever.
    Endless,
    /// A catalogue, in which some keys are in use only for a while.
    Mixed,
    /// All keys go out of use, as sessions do.
    Limited,
}

/// The times that the sources show.
#[derive(Debug, Clone, Copy)]
pub struct Span {
    /// The length of the log or the longest idle time, whichever is longer.
    pub longest_s: f64,
    /// The length of the log, or without a log the longest idle time.
    pub detailed_s: f64,
    /// No key is touched more often per second.
    pub fastest: f64,
    /// How often the mean key is touched again in a log; infinite without a log.
    pub repeats: f64,
}

/// The classes of a pattern, and what touches do with its keys.
#[derive(Debug, Clone, Default)]
pub struct Grid {
    pub classes: Vec<Rates>,
    pub usage: Usage,
    /// The TTLs in seconds, each with its share of the keys. They take the place of the TTL in `usage`.
    pub ttls: Vec<(f64, f64)>,
}

impl Grid {
    pub fn new(lifetimes: Lifetimes, span: Span, usage: Usage, ttls: Vec<(f64, f64)>) -> Self {
        let fastest = span.fastest.max(1.0 / span.detailed_s);
        let slowest = SLOWEST.min(SLOWEST_OF_MEAN * span.repeats);
        let touches = steps(slowest / span.longest_s, 2.0 * fastest, 0.5, 100);
        let shortest_life = |per_span: f64| (per_span / span.detailed_s).min(fastest);
        let deaths = match lifetimes {
            Lifetimes::Endless => Vec::new(),
            Lifetimes::Mixed => steps(0.25 / span.longest_s, shortest_life(4097.0), 2.0, 10),
            Lifetimes::Limited => steps(0.125 / span.longest_s, shortest_life(2049.0), 1.0, 16),
        };
        let class = |touches: f64, deaths: f64| Rates {
            touches,
            deaths,
            first_reads: usage.first_reads,
        };
        let mut classes = Vec::new();
        if lifetimes != Lifetimes::Limited {
            classes.extend(touches.iter().map(|touches| class(*touches, 0.0)));
        }
        for deaths in deaths {
            let [fewest, most] = TOUCHES_IN_A_LIFE.map(|touches| touches * deaths);
            let possible = touches.iter().step_by(2);
            let possible = possible.filter(|touches| (fewest..most).contains(*touches));
            classes.extend(possible.map(|touches| class(*touches, deaths)));
        }
        Self {
            classes,
            usage,
            ttls,
        }
    }

    /// Adds a second class for each one whose keys die, in which the first touch does not read. The fit then chooses between them.
    pub fn allow_first_writes(&mut self) {
        let dying = self.classes.iter().filter(|class| class.deaths > 0.0);
        let written: Vec<Rates> = dying
            .map(|class| Rates {
                first_reads: 0.0,
                ..*class
            })
            .collect();
        self.classes.extend(written);
    }

    pub fn longest_ttl_s(&self) -> f64 {
        self.ttls
            .iter()
            .map(|(ttl_s, _)| *ttl_s)
            .fold(0.0, f64::max)
    }

    /// Returns a key with these `rates` in a cache with this `age` once for each TTL, with the share of that TTL.
    pub fn cached(&self, rates: Rates, age: f64) -> impl Iterator<Item = (f64, Cached)> {
        self.ttls.iter().map(move |&(ttl_s, share)| {
            let usage = Usage {
                ttl_s,
                ..self.usage
            };
            (share, Cached::new(rates, usage, age))
        })
    }

    /// The same after days with this curve.
    pub fn histories<'a>(
        &'a self,
        day: &'a Day,
        rates: Rates,
        age: f64,
    ) -> impl Iterator<Item = (f64, History<'a>)> {
        self.ttls.iter().map(move |&(ttl_s, share)| {
            let usage = Usage {
                ttl_s,
                ..self.usage
            };
            (share, History::new(day, rates, usage, age))
        })
    }

    pub fn effect(&self, rates: Rates, age: f64) -> Effect {
        let mut sum = Effect::default();
        for (share, cached) in self.cached(rates, age) {
            sum.add(share, &cached.effect());
        }
        sum
    }

    /// Returns the grid whose misses are the refills of this one, if stale hits are refilled too.
    pub fn until_stale(&self) -> Option<Self> {
        let stale_s = self.usage.stale_s;
        self.usage.until_stale().map(|usage| Self {
            classes: self.classes.clone(),
            usage,
            ttls: self
                .ttls
                .iter()
                .map(|(ttl_s, share)| (ttl_s.min(stale_s), *share))
                .collect(),
        })
    }

    /// Returns the grid for a server that has been filled for only `oldest_s` seconds, in which longer TTLs have not ended yet.
    pub fn within(&self, oldest_s: f64) -> Self {
        let ttl = |&(ttl_s, share): &(f64, f64)| match ttl_s > oldest_s {
            true => (f64::INFINITY, share),
            false => (ttl_s, share),
        };
        Self {
            ttls: self.ttls.iter().map(ttl).collect(),
            ..self.clone()
        }
    }
}

/// Returns numbers from `first` to at most `last` that grow by `doublings`, or faster if there would be more than `most`.
fn steps(first: f64, last: f64, doublings: f64, most: u32) -> Vec<f64> {
    let range = (last / first).log2().max(0.0);
    let step = doublings.max(range / f64::from(most));
    let numbers = (0..=(range / step) as u32).map(|place| (f64::from(place) * step).exp2());
    numbers.map(|factor| first * factor).collect()
}
