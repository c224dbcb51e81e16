//! The pauses of visitors. More visitors have the same ones, so where a log shows them, they are counted instead of being modelled.

use crate::log::{Log, Logged};
use cachebench_formulas::effects::{Rates, ages};
use cachebench_formulas::members::{Members, sorted};
use cachebench_formulas::rows::gaps_below;

/// For each age of a cache, by how many per second the longer pauses in the log exceed those of the model.
#[derive(Debug, Clone, Default)]
pub(crate) struct Pauses(Vec<(f64, Members)>);

/// The pauses between the touches of each key of a pattern in a log.
pub(crate) struct Observed {
    /// In ascending order.
    pub(crate) pauses_s: Vec<f64>,

    pub(crate) seconds: f64,
    /// The number of keys for which each observed one stands.
    pub(crate) each: f64,
}

impl Observed {
    pub(crate) fn new(log: &Log, logged: &Logged) -> Self {
        let touches = log.by_key(logged, 1.0);
        let pairs = touches.windows(2).filter(|pair| pair[0].0 == pair[1].0);
        Self {
            pauses_s: sorted(pairs.map(|pair| pair[1].1 - pair[0].1)),
            seconds: log.touches_s,
            each: logged.keys / logged.sampled_keys.max(1.0) / log.coverage,
        }
    }

    pub(crate) fn longer_than(&self, seconds: f64) -> f64 {
        (self.pauses_s.len() - self.pauses_s.partition_point(|pause_s| *pause_s < seconds)) as f64
    }
}

impl Pauses {
    pub(crate) fn new(log: &Observed, classes: &[Rates], keys: &[Members]) -> Self {
        let seconds = log.seconds;
        let by_age = ages().take_while(|age| *age < seconds).map(|age| {
            let mut more = Members::all(log.longer_than(age) * log.each);
            for (class, keys) in classes.iter().zip(keys) {
                more.add_scaled(
                    gaps_below(*class, age, seconds) - gaps_below(*class, seconds, seconds),
                    keys,
                );
            }
            (age, more.times(1.0 / seconds))
        });
        Self(by_age.collect())
    }

    /// The excess among the pauses after which a cache with this `age` has evicted a key that has not expired.
    pub(crate) fn beyond_model_per_s(&self, age: f64, ttl_s: f64) -> Members {
        let [evicted, expired] = [age.min(ttl_s), ttl_s].map(|pause_s| {
            let longer = self.0.iter().find(|(age, _)| *age >= pause_s);
            longer.map_or(Members::ZERO, |(_, more)| *more)
        });
        Members::of(|member| evicted[member] - expired[member])
    }
}
