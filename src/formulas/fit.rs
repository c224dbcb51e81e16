//! Finds numbers of keys for the classes of all patterns that explain the observed counts.
//!
//! Each step multiplies the keys of a class by the mean ratio of observed to expected counts, over the counts to which the class
//! adds (W. H. Richardson, "Bayesian-based iterative method of image restoration", JOSA 62:1, 1972). Momentum speeds this up.

use rand::rngs::Xoshiro256PlusPlus as Random;
use rand::{RngExt as _, SeedableRng as _};
use rand_distr::Gamma;

use super::day::Day;
use super::effects::{Effect, ages, sampled_eviction_age, with_sampled_eviction};
use super::grid::Grid;
use super::members::{Between, MEMBERS, Members};
use super::rows::{Row, deviance, trust, trust_in_counter};
use super::start::start;

/// The same sources always give the same answer.
const SEED: u64 = 1;
/// The share of the last step that is repeated, from the tenth step on.
const MOMENTUM: f64 = 0.9;
/// The age of a server that evicts is found anew after this number of steps.
const AGE_STEPS: usize = 10;

/// A pattern with what logs and samples show of it.
#[derive(Debug, Clone)]
pub struct Observed {
    pub grid: Grid,
    pub rows: Vec<Row>,
    /// Rough counts that only guide where the fit begins.
    pub start_rows: Vec<Row>,
    /// Whether the figures of the [`Server`] include this pattern.
    pub is_counted: bool,
}

impl Observed {
    fn start(&self, random: &mut Random) -> Vec<Members> {
        start(
            &self.grid.classes,
            &[&self.rows[..], &self.start_rows].concat(),
            random,
        )
    }
}

/// What the counters of a server count.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Quantity {
    Keys,
    Misses,
    /// Evicted and expired keys. Only their sum has a meaning, because a server also evicts keys that have expired.
    Removed,
}

impl Quantity {
    pub(super) fn of(self, effect: &Effect) -> f64 {
        match self {
            Self::Keys => effect.keys,
            Self::Misses => effect.misses_per_s,
            Self::Removed => effect.evicted_per_s + effect.expired_per_s,
        }
    }
}

/// A number of keys, or a rate per second that was measured during `seconds`.
#[derive(Debug, Clone, Copy)]
pub struct Figure {
    pub quantity: Quantity,
    /// The place of the only pattern that the figure counts; absent if it counts all.
    pub pattern: Option<usize>,
    pub value: f64,
    /// For a number of keys, the share of them that was counted.
    pub seconds: f64,
}

impl Figure {
    fn is_all_misses(&self) -> bool {
        self.quantity == Quantity::Misses && self.pattern.is_none()
    }
}

/// What limits the keys of a server.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Limit {
    /// It evicts, and has room for this number of keys.
    Keys(f64),
    /// It does not evict, and has been filled for this number of seconds.
    Time(f64),
}

/// Today's server.
#[derive(Debug, Clone)]
pub struct Server {
    pub limit: Limit,
    /// Whether it evicts the oldest of a few random keys, instead of the oldest of all.
    pub samples_keys: bool,
    /// The expired keys that its number of keys includes, for each key that will expire.
    pub expired_kept: f64,
    pub figures: Vec<Figure>,
    /// Whether the figures were counted during the sample. Those that the user gives are less exact.
    pub is_measured: bool,
    /// By how many its keys grew per second, if that is known. It is then part of [`Quantity::Removed`]: expiries tell of the traffic
    /// one TTL ago, but with the growth they add up to what is stored now.
    pub growth_per_s: Option<f64>,
    pub day: Day,
}

impl Server {
    /// The age of the exact LRU cache that comes closest to it.
    pub fn mean_age(&self, fit: &Fit) -> f64 {
        match self.limit {
            Limit::Keys(_) if self.samples_keys => fit.age * sampled_eviction_age(),
            _ => fit.age,
        }
    }

    /// Returns the effect of one key of each class if it evicts at exactly this `age`, or has been filled for that long.
    pub(super) fn effects_at(&self, grid: &Grid, day: &Day, age: f64) -> Vec<Effect> {
        let filled = matches!(self.limit, Limit::Time(_)).then(|| grid.within(age));
        let grid = filled.as_ref().unwrap_or(grid);
        let effects = grid.classes.iter().map(|class| {
            let mut sum = Effect::default();
            for (share, history) in grid.histories(day, *class, age) {
                sum.add(share, &history.effect());
            }
            sum.keys = sum.keys_with_expired(self.expired_kept);
            // What would be evicted at this age is what the server still grows by.
            if filled.is_some() && self.growth_per_s.is_none() {
                sum.evicted_per_s = 0.0;
            }
            sum
        });
        effects.collect()
    }

    /// Has the number of keys among its figures even if that is its limit.
    pub(super) fn with_count_of_keys(&self) -> Self {
        let mut server = self.clone();
        if let Limit::Keys(value) = self.limit {
            server.figures.push(Figure {
                quantity: Quantity::Keys,
                pattern: None,
                value,
                seconds: 1.0,
            });
        }
        server
    }
}

/// The keys, misses per second and removals per second, in the order of [`Quantity`].
pub type Totals = [Members; 3];

/// The result of a fit.
#[derive(Debug, Clone)]
pub struct Fit {
    /// For each pattern, the keys of each class.
    pub keys: Vec<Vec<Members>>,
    /// Misses per second that belong to no class: deletions that no source shows, and reads of keys that are never stored.
    pub other_misses: Members,
    /// For each pattern, the mean deviance of its counts. It is about 1 if the model explains them.
    pub misfits: Vec<f64>,
    /// What each pattern adds to the figures of the server; 0 without a server.
    pub today: Vec<Totals>,
    /// The age of today's server in seconds; 0 without a server.
    pub age: f64,
}

impl Fit {
    /// Returns what the model expects for a figure of the server.
    pub fn expected(&self, quantity: Quantity, pattern: Option<usize>) -> Members {
        let mut sum = match (quantity, pattern) {
            (Quantity::Misses, None) => self.other_misses,
            _ => Members::ZERO,
        };
        for (place, totals) in self.today.iter().enumerate() {
            if pattern.is_none_or(|only| only == place) {
                sum.add_scaled(1.0, &totals[quantity as usize]);
            }
        }
        sum
    }
}

/// An observed count with the classes that add to it.
struct Count {
    observed: f64,
    /// The count that each member is fitted to, times its weight.
    weighted: Members,
    per_key: Vec<(usize, f64)>,
}

/// The state of one pattern during a fit.
struct Part {
    counts: Vec<Count>,
    /// For each class, the weighted sum of what one key adds to the counts.
    visible: Vec<f64>,
    speed: Vec<Members>,
    /// For each age that today's server may have, the effect of one key of each class.
    effects: Vec<Vec<Effect>>,
    /// What one key of each class adds to the figures of the server, at the age that each member has found.
    per_key: Vec<Totals>,
}

/// Fits all `patterns` together in this number of `steps`.
pub fn fit(patterns: &[Observed], server: Option<&Server>, steps: usize) -> Fit {
    let mut random = Random::seed_from_u64(SEED);
    let figures = server.map_or(&[][..], |server| &server.figures);
    let trust = if server.is_some_and(|server| server.is_measured) {
        trust_in_counter
    } else {
        trust
    };
    let misses = figures.iter().find(|figure| figure.is_all_misses());
    let misses = misses.map_or(0.0, |all| all.value);
    let starts = patterns.iter().map(|pattern| pattern.start(&mut random));
    let mut fit = Fit {
        keys: starts.collect(),
        other_misses: Members::of(|_| misses * 10_f64.powf(random.random_range(-4.0..-1.5))),
        misfits: Vec::new(),
        today: vec![Totals::default(); patterns.len()],
        age: 0.0,
    };
    let parts = patterns
        .iter()
        .map(|one| Part::new(one, server, &mut random));
    let mut parts: Vec<Part> = parts.collect();
    let weighted = figures
        .iter()
        .map(|one| shaken(one.value * one.seconds, trust, &mut random));
    let weighted: Vec<Members> = weighted.collect();
    let mut other_speed = Members::ZERO;
    for step in 0..=steps {
        if let Some(server) = server {
            if step % AGE_STEPS == 0 {
                fit.age = find_age(&mut parts, &fit.keys, server.limit);
            }
            let totals = parts.iter().zip(&fit.keys);
            fit.today = totals.map(|(part, keys)| part.totals(keys)).collect();
        }
        if step == steps {
            break;
        }
        let momentum = momentum(patterns, step);
        let pulls = figures
            .iter()
            .zip(&weighted)
            .map(|(figure, weighted)| Pull {
                figure: *figure,
                observed: weighted.over(&fit.expected(figure.quantity, figure.pattern)),
                expected: trust(figure.value * figure.seconds) * figure.seconds,
            });
        let pulls: Vec<Pull> = pulls.collect();
        for (place, (part, keys)) in parts.iter_mut().zip(&mut fit.keys).enumerate() {
            let own = |pull: &&Pull| pull.figure.pattern.is_none_or(|only| only == place);
            part.step(
                keys,
                &pulls.iter().filter(own).collect::<Vec<_>>(),
                momentum,
            );
        }
        if let Some(pull) = pulls.iter().find(|pull| pull.figure.is_all_misses()) {
            let ratio = pull.observed.times(1.0 / pull.expected);
            advance(&mut fit.other_misses, &mut other_speed, &ratio, momentum);
        }
    }
    let misfits = parts.iter().zip(&fit.keys);
    fit.misfits = misfits.map(|(part, keys)| part.misfit(keys)).collect();
    fit
}

/// Where hardly more than counters is known, momentum would carry the fit far from its start in directions that nothing observes.
fn momentum(patterns: &[Observed], step: usize) -> f64 {
    let is_observed = patterns
        .iter()
        .any(|pattern| pattern.rows.len() > pattern.start_rows.len());
    if step > 10 && is_observed {
        MOMENTUM
    } else {
        0.0
    }
}

/// What a figure of the server adds to the two sums whose ratio changes the keys of a class, for each unit of its quantity.
struct Pull {
    figure: Figure,
    observed: Members,
    expected: f64,
}

/// Returns for each member a count that could have been observed as well, times its weight.
fn shaken(observed: f64, trust: fn(f64) -> f64, random: &mut Random) -> Members {
    match Gamma::new(observed * trust(observed), 1.0) {
        Ok(gamma) => Members::of(|_| random.sample(gamma)),
        Err(_) => Members::ZERO,
    }
}

/// Multiplies `keys` by `ratio` and by a part of the last factor, but by at most e.
fn advance(keys: &mut Members, speed: &mut Members, ratio: &Members, momentum: f64) {
    let within_one = |value: f64| {
        if value > 1.0 {
            1.0
        } else if value > -1.0 {
            value
        } else {
            -1.0
        }
    };
    let mut member = 0;
    // Without optimization, an iterator would take more time than the arithmetic.
    while member < MEMBERS {
        // Smaller numbers mean nothing, and processors are slow with the smallest ones.
        if keys.0[member] > 1e-40 {
            speed.0[member] = momentum * speed.0[member] + within_one(ratio.0[member].ln());
            keys.0[member] *= within_one(speed.0[member]).exp();
        }
        member += 1;
    }
}

/// Finds for each member the age at which the cache has today's keys. Returns the median age in seconds.
fn find_age(parts: &mut [Part], keys: &[Vec<Members>], limit: Limit) -> f64 {
    let (found, age) = match limit {
        Limit::Time(seconds) => ([Between::default(); MEMBERS], seconds),
        Limit::Keys(room) => {
            let ages: Vec<f64> = ages().collect();
            let mut stored = vec![Members::ZERO; ages.len()];
            for (part, keys) in parts.iter().zip(keys) {
                for (stored, effects) in stored.iter_mut().zip(&part.effects) {
                    for (effect, keys) in effects.iter().zip(keys) {
                        stored.add_scaled(effect.keys, keys);
                    }
                }
            }
            let found = Between::find(&stored, room);
            (
                found,
                Members::of(|member| found[member].value(|row| ages[row])).median(),
            )
        }
    };
    for part in parts {
        for (class, per_key) in part.per_key.iter_mut().enumerate() {
            *per_key = [Quantity::Keys, Quantity::Misses, Quantity::Removed].map(|quantity| {
                Members::of(|member| {
                    found[member].value(|row| quantity.of(&part.effects[row][class]))
                })
            });
        }
    }
    age
}

/// Returns the effect of one key of each class, for each age that `server` may have.
fn effects(grid: &Grid, server: &Server) -> Vec<Vec<Effect>> {
    let at = |age: f64| server.effects_at(grid, &server.day, age);
    if let Limit::Time(oldest_s) = server.limit {
        return vec![at(oldest_s)];
    }
    let mut exact: Vec<Vec<Effect>> = Vec::new();
    let mut previous = 0.0;
    for age in ages() {
        let unchanged = exact.last().filter(|_| previous >= grid.longest_ttl_s());
        exact.push(unchanged.cloned().unwrap_or_else(|| at(age)));
        previous = age;
    }
    if !server.samples_keys {
        return exact;
    }
    let zero = vec![Effect::default(); grid.classes.len()];
    with_sampled_eviction(&exact, &zero, |sums, share, row| {
        sums.iter_mut()
            .zip(row)
            .for_each(|(sum, effect)| sum.add(share, effect));
    })
}

impl Part {
    fn new(pattern: &Observed, server: Option<&Server>, random: &mut Random) -> Self {
        let classes = pattern.grid.classes.len();
        let mut visible = vec![0.0; classes];
        for row in &pattern.rows {
            let weight = trust(row.observed);
            visible
                .iter_mut()
                .zip(&row.per_key)
                .for_each(|(sum, count)| *sum += weight * count);
        }
        let counts = pattern.rows.iter().map(|row| {
            let per_key = row.per_key.iter().copied().enumerate();
            Count {
                observed: row.observed,
                weighted: shaken(row.observed, trust, random),
                // Most classes add next to nothing to a count, and leaving them out saves half of the time.
                per_key: per_key
                    .filter(|(class, count)| *count > 1e-6 * visible[*class])
                    .collect(),
            }
        });
        let server = server.filter(|_| pattern.is_counted);
        Self {
            counts: counts.collect(),
            visible,
            speed: vec![Members::ZERO; classes],
            effects: server.map_or_else(Vec::new, |server| effects(&pattern.grid, server)),
            per_key: vec![Totals::default(); server.map_or(0, |_| classes)],
        }
    }

    fn totals(&self, keys: &[Members]) -> Totals {
        let mut totals = Totals::default();
        for (per_key, keys) in self.per_key.iter().zip(keys) {
            for (total, per_key) in totals.iter_mut().zip(per_key) {
                total.add_product(per_key, keys);
            }
        }
        totals
    }

    fn step(&mut self, keys: &mut [Members], pulls: &[&Pull], momentum: f64) {
        let mut observed = vec![Members::ZERO; keys.len()];
        for count in self.counts.iter().filter(|count| count.observed > 0.0) {
            let ratio = count.weighted.over(&count.expected(keys));
            for &(class, per_key) in &count.per_key {
                observed[class].add_scaled(per_key, &ratio);
            }
        }
        for (class, (keys, observed)) in keys.iter_mut().zip(&mut observed).enumerate() {
            let mut expected = Members::all(self.visible[class]);
            if let Some(per_key) = self.per_key.get(class) {
                for pull in pulls {
                    let per_key = &per_key[pull.figure.quantity as usize];
                    observed.add_product(per_key, &pull.observed);
                    expected.add_scaled(pull.expected, per_key);
                }
            }
            advance(
                keys,
                &mut self.speed[class],
                &observed.over(&expected),
                momentum,
            );
        }
    }

    fn misfit(&self, keys: &[Members]) -> f64 {
        let mut sum = Members::ZERO;
        for count in &self.counts {
            let expected = count.expected(keys);
            sum.add_scaled(
                1.0,
                &Members::of(|member| deviance(count.observed, expected[member])),
            );
        }
        sum.median() / self.counts.len().max(1) as f64
    }
}

impl Count {
    fn expected(&self, keys: &[Members]) -> Members {
        let mut sum = Members::all(1e-9);
        for &(class, per_key) in &self.per_key {
            sum.add_scaled(per_key, &keys[class]);
        }
        sum
    }
}
