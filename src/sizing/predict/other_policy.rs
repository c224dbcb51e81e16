//! What an eviction policy changes, compared with the LRU of the formulas.
//!
//! Both policies get the same traffic in miniatures of the same size. Only the difference of their misses is used, in which the errors
//! of the fit cancel.

use cachebench_simulator::miniature;
use std::collections::BTreeMap;

use cachebench_formulas::key_growth::KeyGrowth;
use cachebench_formulas::members::{MEMBERS, Members};
use cachebench_formulas::policy::Policy;
use cachebench_formulas::{Class, Pattern};

/// The classes let popular keys go out of use at once, but real interest may fade slowly, which favours policies that count uses. Both
/// readings are simulated if such keys get more than this share of the touches.
const FADING_SHARE_MIN: f64 = 0.1;

/// The patterns that a policy may evict, each with the place of the fitted pattern that it is a part of.
pub(crate) struct Evictable {
    pub(crate) places: Vec<usize>,
    pub(crate) patterns: Vec<Pattern>,
}

/// Traffic, the memory of a cache, and the misses per second of each key pattern there under LRU.
pub(crate) struct Baseline {
    pub(super) patterns: Vec<Pattern>,
    bytes: f64,
    misses: Vec<f64>,
    yardstick: f64,
}

/// For the place of each pattern, its additional misses as a share of the [`yardstick`]. The members go from one reading to the other.
pub(crate) type ExtraMisses = BTreeMap<usize, Members>;

/// What additional misses are measured in: the `misses` of LRU, but at least a tenth of the `keys` for each eviction age. LRU has
/// no misses while it evicts only keys that are out of use, such as ended sessions, but other policies do.
pub(crate) fn yardstick(misses: f64, keys: f64) -> f64 {
    misses.max(0.1 * keys)
}

impl Evictable {
    /// Compares `policy` with LRU in the cache in which LRU evicts after `age_s` idle seconds.
    pub(crate) fn extra_misses(&self, policy: &Policy, age_s: f64) -> Option<ExtraMisses> {
        self.compare(&self.baselines(policy, age_s)?, policy)
    }

    /// Simulates LRU with popular keys that go out of use at once and, if those matter, again with keys that stay in use.
    pub(crate) fn baselines(&self, policy: &Policy, age_s: f64) -> Option<Vec<Baseline>> {
        let simulate = |patterns: &Vec<Pattern>| {
            let mut patterns = patterns.clone();
            patterns
                .iter_mut()
                .for_each(|pattern| pattern.is_preloaded = false);
            let stored = |weight: fn(&Pattern) -> f64| -> f64 {
                patterns
                    .iter()
                    .map(|pattern| pattern.stored_keys(age_s) * weight(pattern))
                    .sum()
            };
            let (keys, bytes) = (
                stored(|_| 1.0),
                stored(|pattern| pattern.shape.memory_bytes),
            );
            let misses = miniature::misses_per_s(&patterns, &policy.lru().0, bytes)?;
            Some(Baseline {
                yardstick: yardstick(misses.iter().sum(), keys / age_s),
                patterns,
                bytes,
                misses,
            })
        };
        std::iter::once(&self.patterns)
            .chain(&self.lasting(age_s))
            .map(simulate)
            .collect()
    }

    pub(crate) fn compare(&self, baselines: &[Baseline], policy: &Policy) -> Option<ExtraMisses> {
        let shares = |baseline: &Baseline| {
            let misses = miniature::misses_per_s(&baseline.patterns, &policy.0, baseline.bytes)?;
            let pairs = misses.into_iter().zip(&baseline.misses);
            Some(
                pairs
                    .map(|(own, usual)| (own - usual) / baseline.yardstick)
                    .collect(),
            )
        };
        let readings: Vec<Vec<f64>> = baselines.iter().map(shares).collect::<Option<_>>()?;
        let mut extra = ExtraMisses::new();
        for (place, (abrupt, lasting)) in self
            .places
            .iter()
            .zip(readings.first()?.iter().zip(readings.last()?))
        {
            let between = Members::of(|member| {
                abrupt + (lasting - abrupt) * member as f64 / (MEMBERS - 1) as f64
            });
            extra.entry(*place).or_default().add_scaled(1.0, &between);
        }
        Some(extra)
    }

    /// Returns the patterns with lasting keys in place of the shared ones that die, and with keys that are used once for their first misses.
    fn lasting(&self, age_s: f64) -> Option<Vec<Pattern>> {
        let (mut patterns, mut fading, mut all) = (self.patterns.clone(), 0.0, 0.0);
        for pattern in &mut patterns {
            let mut births_per_s = 0.0;
            for class in &mut pattern.classes {
                all += class.all_touches_per_s();
                if pattern.growth != KeyGrowth::PerVisitor && class.deaths_per_s > 0.0 {
                    fading += class.all_touches_per_s();
                    births_per_s += class.keys * std::mem::take(&mut class.deaths_per_s);
                }
            }
            pattern.classes.push(Class {
                keys: births_per_s * age_s,
                touches_per_s: 0.0,
                deaths_per_s: 1.0 / age_s,
            });
        }
        (fading > FADING_SHARE_MIN * all).then_some(patterns)
    }
}
