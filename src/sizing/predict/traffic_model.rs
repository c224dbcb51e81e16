//! Picks one member of the fit as a [`Model`], from which traffic can be generated.

use super::forecast::Forecast;
use super::predictor::Predictor;
use crate::fit::fitted::FittedPattern;
use cachebench_formulas::bisection::least;
use cachebench_formulas::day::DAY_S;
use cachebench_formulas::key_growth::KeyGrowth;
use cachebench_formulas::members::{MEMBERS, Members};
use cachebench_formulas::policy::Policy;
use cachebench_formulas::rows::PRECISION;
use cachebench_formulas::{Class, Model, Pattern, Usage};
use cachebench_model::server_memory::ServerMemory;

/// A class is left out if it has less than this share of the touches of its pattern, unless its keys are a fixed set.
const TOUCHES_MIN: f64 = 2e-5;
/// A key that is touched this often per second is always in the cache, so the fit does not depend on its exact rate.
const HOT: f64 = 1.0;
/// A key that is touched this often within the eviction age is evicted after fewer than one in 20,000 touches.
const STORED_TOUCHES: f64 = 10.0;

/// Today's cache, as far as the sources show it.
pub struct TodayCache {
    pub server: ServerMemory,
    pub policy: Policy,
    /// The room for keys; absent without a limit.
    pub bytes: Option<u64>,
    /// For how many seconds it keeps a key that is not used.
    pub age_s: f64,
}

impl Predictor {
    pub fn cache(&self) -> TodayCache {
        let limit = self.fitted.maxmemory_bytes.filter(|bytes| *bytes > 0);
        let room = limit.map(|bytes| bytes.saturating_sub(self.fitted.other_bytes.unwrap_or(0)));
        let stored = self.fitted.check.memory_bytes.unwrap_or(0.0) as u64;
        TodayCache {
            server: self.fitted.server,
            policy: self.scenario(1.0).policy,
            bytes: room.map(|room| room.max(stored)),
            age_s: self.fitted.age_s,
        }
    }

    /// Returns today's traffic at its busiest time.
    pub fn model(&self) -> Model {
        let bytes = self.fitted.check.memory_bytes.unwrap_or(f64::INFINITY);
        self.model_of(
            &self.forecast(&self.with_new_ttls(self.scenario(1.0))),
            bytes,
        )
    }

    /// The member whose misses with `bytes` of memory are nearest to the median.
    pub(crate) fn typical_member(&self, forecast: &Forecast, bytes: f64) -> usize {
        let mut distance = Members::ZERO;
        for place in 0..self.fitted.patterns.len() {
            for size in [bytes / 2.0, bytes] {
                let misses = forecast.of_pattern(place, size, |row| &row.misses_per_s);
                let median = misses.median();
                distance.add_scaled(1.0, &Members::of(|member| (misses[member] - median).abs()));
            }
        }
        (0..MEMBERS)
            .min_by(|a, b| distance[*a].total_cmp(&distance[*b]))
            .unwrap_or(0)
    }

    /// The misses that a server counts for a pattern beyond one for each missing key.
    fn further_misses_per_s(&self, forecast: &Forecast, place: usize, bytes: f64) -> f64 {
        let FittedPattern { costs, options, .. } = &self.fitted.patterns[place];
        let counted = forecast.median(place, bytes, |row| &row.misses_per_s);
        let absent = costs.absent_per_s * self.factor(&forecast.scenario, options.constant_share);
        absent + (counted - absent) * (1.0 - 1.0 / costs.misses.max(1.0))
    }

    /// Returns the traffic of a forecast for a cache with `bytes` of memory.
    pub(crate) fn model_of(&self, forecast: &Forecast, bytes: f64) -> Model {
        let member = self.typical_member(forecast, bytes);
        let factor = |constant_share| self.factor(&forecast.scenario, constant_share);
        let by_ttl = (0..self.fitted.patterns.len())
            .map(|place| self.patterns_of(forecast, place, &|keys| keys[member]));
        let mut by_ttl: Vec<Vec<Pattern>> = by_ttl.collect();
        let mut other_misses_per_s =
            self.fitted.other_misses.median() * factor(self.fitted.constant_share);
        for (place, parts) in by_ttl.iter_mut().enumerate() {
            let further = self.further_misses_per_s(forecast, place, bytes);
            parts
                .iter_mut()
                .for_each(|part| part.other_misses_per_s = further);
            other_misses_per_s += further;
        }
        let reads = |parts: &[Pattern]| parts.iter().map(Pattern::reads_per_s).sum::<f64>();
        // A sample does not show the reads of each pattern. Those that it leaves unexplained go to the catalogues.
        let is_shared =
            |parts: &[Pattern]| parts.iter().any(|one| one.growth != KeyGrowth::PerVisitor);
        let has_shared = by_ttl.iter().any(|parts| is_shared(parts));
        let weight = |parts: &[Pattern]| {
            if is_shared(parts) || !has_shared {
                reads(parts)
            } else {
                0.0
            }
        };
        let weights: f64 = by_ttl.iter().map(|parts| weight(parts)).sum();
        let missing = forecast.reads_per_s
            - other_misses_per_s
            - by_ttl.iter().map(|parts| reads(parts)).sum::<f64>();
        for (parts, fitted) in by_ttl.iter_mut().zip(&self.fitted.patterns) {
            if fitted.fixed.is_some()
                && fitted.reads_per_s < Some(HOT)
                && fitted.members(&forecast.scenario, 1.0).0 > 0.5
            {
                parts.iter_mut().for_each(only_load);
                continue;
            }
            let has = reads(parts);
            let logged = fitted
                .reads_per_s
                .filter(|_| self.fitted.patterns.len() > 1)
                .zip(parts.first())
                .map(|(reads, part)| {
                    reads * factor(fitted.options.constant_share) - part.other_misses_per_s
                });
            let wanted = logged.unwrap_or(has + missing * weight(parts) / weights);
            if let Some(hot) = parts
                .first()
                .and_then(|part| hits_apart(part, wanted - has, wanted))
            {
                parts.push(hot);
            } else if has > 0.0 && wanted > 0.0 {
                parts
                    .iter_mut()
                    .for_each(|part| set_reads(part, part.reads_per_s() * wanted / has));
            }
        }
        let patterns = by_ttl.into_iter().flatten();
        let mut patterns = Vec::from_iter(patterns.filter(|one| !one.classes.is_empty()));
        let reads_per_s = forecast.reads_per_s - other_misses_per_s;
        limit_reads(&mut patterns, reads_per_s);
        match_reads(&mut patterns, reads_per_s, self.fitted.age_s);
        Model {
            patterns,
            other_misses_per_s,
        }
    }

    /// Splits a key pattern by TTL. Each bootstrap replicate has its own number of keys in a class; `pick` reduces them to one.
    pub(crate) fn patterns_of(
        &self,
        forecast: &Forecast,
        place: usize,
        pick: &dyn Fn(Members) -> f64,
    ) -> Vec<Pattern> {
        let (scenario, pattern) = (&forecast.scenario, &self.fitted.patterns[place]);
        let (population, grid) = (scenario.population(pattern), scenario.grid(pattern, place));
        let growth = scenario.growth(pattern);
        let mut classes: Vec<Class> = Vec::new();
        let (mut births, mut first_reads) = (0.0, 0.0);
        for (rates, keys) in grid.classes.iter().zip(&population.keys) {
            let today = Class {
                keys: pick(*keys),
                touches_per_s: rates.touches,
                deaths_per_s: rates.deaths,
            };
            let class = today.grown(growth, self.class_factor(scenario, pattern, rates));
            births += class.keys * rates.deaths;
            first_reads += class.keys * rates.deaths * rates.first_reads;
            let is_same = |other: &&mut Class| {
                (other.touches_per_s, other.deaths_per_s)
                    == (class.touches_per_s, class.deaths_per_s)
            };
            match classes.iter_mut().find(is_same) {
                Some(same) => same.keys += class.keys,
                None => classes.push(class),
            }
        }
        let least = TOUCHES_MIN
            * classes
                .iter()
                .map(|class| class.all_touches_per_s())
                .sum::<f64>();
        classes.retain(|class| {
            class.all_touches_per_s() > least || pattern.fixed.is_some() && class.keys >= 0.5
        });
        let first_reads = (births > 0.0).then(|| first_reads / births);
        let missed = self.fitted.missed_share.max(0.5);
        let usage = Usage {
            first_reads: missed * first_reads.unwrap_or(grid.usage.first_reads),
            reads: missed * grid.usage.reads,
            updates: grid.usage.updates.max(1.0 - missed),
            ..grid.usage
        };
        let with_ttl = |&(ttl_s, share): &(f64, f64)| Pattern {
            name: pattern.name.clone(),
            growth,
            shape: pattern.shape.clone(),
            usage: Usage { ttl_s, ..usage },
            until_stale: Usage { ttl_s, ..usage }.until_stale(),
            is_preloaded: pattern.fixed.is_some(),
            constant_per_s: pattern.constant_per_s * self.fitted.today.busier,
            other_misses_per_s: 0.0,
            part_of_pass: Pattern::WHOLE_PASS,
            classes: classes
                .iter()
                .map(|class| Class {
                    keys: class.keys * share,
                    ..*class
                })
                .collect(),
        };
        grid.ttls
            .iter()
            .map(with_ttl)
            .map(without_stale_keys)
            .collect()
    }
}

/// Lets a share of all hits restart the TTL instead of the stale ones, so that as many lookups miss.
fn without_stale_keys(mut pattern: Pattern) -> Pattern {
    if pattern.until_stale.is_some() && pattern.usage.ttl_s.is_finite() {
        let age_s = pattern.usage.ttl_s;
        let misses = pattern.misses_per_s(age_s);
        pattern.usage.stale_s = f64::INFINITY;
        pattern.usage.renews = least(1.0, |renews| {
            pattern.usage.renews = renews;
            pattern.misses_per_s(age_s) <= misses
        });
    }
    pattern
}

/// A workload would send a whole collection for each member that the application adds.
fn only_load(pattern: &mut Pattern) {
    pattern.usage = Usage::CACHE_ASIDE;
    pattern
        .classes
        .iter_mut()
        .for_each(|class| class.touches_per_s = 1.0 / DAY_S);
}

/// The logged reads of the patterns include those that always miss, which the model has apart.
fn limit_reads(patterns: &mut [Pattern], most_per_s: f64) {
    let excess = patterns.iter().map(Pattern::reads_per_s).sum::<f64>() - most_per_s;
    let hot_reads = |one: &Pattern| hot_touches(one) * one.usage.reads;
    let share = excess.max(0.0) / patterns.iter().map(hot_reads).sum::<f64>().max(HOT);
    for pattern in patterns {
        set_reads(pattern, pattern.reads_per_s() - share * hot_reads(pattern));
    }
}

/// Gives the patterns `wanted` reads per second together, by adding or removing reads that hit in a cache with this `age_s`. A forecast
/// takes its misses from the classes and its reads from the server, so a workload has its hit ratio only if it has those reads.
fn match_reads(patterns: &mut [Pattern], wanted: f64, age_s: f64) {
    let missing = wanted - patterns.iter().map(Pattern::reads_per_s).sum::<f64>();
    if missing > PRECISION * wanted {
        let caches = patterns
            .iter_mut()
            .filter(|pattern| pattern.usage.reads.min(pattern.usage.stores) > 0.5);
        if let Some(pattern) = caches.min_by(|a, b| a.usage.deletes.total_cmp(&b.usage.deletes)) {
            pattern
                .classes
                .push(hot_class(missing / pattern.usage.reads));
        }
    } else if missing < -PRECISION * wanted {
        let spare = |usage: Usage, class: &Class| {
            (class.touches_per_s
                - STORED_TOUCHES * (1.0 / age_s.min(usage.ttl_s)).max(class.deaths_per_s))
            .max(0.0)
        };
        let spare_reads = |pattern: &Pattern| {
            pattern.usage.reads
                * pattern
                    .classes
                    .iter()
                    .map(|class| class.keys * spare(pattern.usage, class))
                    .sum::<f64>()
        };
        let share = (-missing / patterns.iter().map(spare_reads).sum::<f64>())
            .abs()
            .min(1.0);
        for pattern in patterns {
            for class in &mut pattern.classes {
                class.touches_per_s -= share * spare(pattern.usage, class);
            }
        }
    }
}

fn is_hot(class: &Class) -> bool {
    class.touches_per_s >= HOT.max(100.0 * class.deaths_per_s)
}

fn hot_touches(pattern: &Pattern) -> f64 {
    let hot = pattern.classes.iter().filter(|class| is_hot(class));
    hot.map(|class| class.keys * class.touches_per_s).sum()
}

/// Changes the rates of the hot keys, or adds some, so that a pattern has this number of reads per second.
fn set_reads(pattern: &mut Pattern, wanted: f64) {
    let missing = (wanted - pattern.reads_per_s()) / pattern.usage.reads;
    let hot_touches = hot_touches(pattern);
    if hot_touches > 0.0 && missing < 10.0 * hot_touches {
        let factor = 1.0 + missing / hot_touches;
        pattern
            .classes
            .iter_mut()
            .filter(|class| is_hot(class))
            .for_each(|class| class.touches_per_s = (class.touches_per_s * factor).max(HOT));
    } else if missing.is_finite() && missing > 0.02 * wanted {
        pattern.classes.push(hot_class(missing));
    }
}

/// Keys that are few enough to stay in the cache, and under much traffic many enough to spread over a cluster.
fn hot_class(touches_per_s: f64) -> Class {
    let keys = (touches_per_s / HOT).sqrt().ceil();
    Class {
        keys,
        touches_per_s: touches_per_s / keys,
        deaths_per_s: 0.0,
    }
}

/// Returns hot keys for the `missing` reads per second of a pattern, if more touches of its own keys would mostly be writes, or
/// reads that never store their key.
fn hits_apart(pattern: &Pattern, missing: f64, wanted: f64) -> Option<Pattern> {
    let usage = pattern.usage;
    let is_unfit = usage.reads.min(usage.stores) < 0.2 && !pattern.is_preloaded;
    (is_unfit && missing > 0.02 * wanted).then(|| Pattern {
        usage: Usage {
            ttl_s: usage.ttl_s,
            renews: 1.0,
            ..Usage::CACHE_ASIDE
        },
        classes: vec![hot_class(missing)],
        ..pattern.clone()
    })
}
