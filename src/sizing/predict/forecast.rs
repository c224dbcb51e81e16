//! Computes from the fitted model what caches of all sizes do with some traffic.

use std::rc::Rc;

use super::predictor::Predictor;
use crate::advice::ServerKind;
use crate::fit::fitted::{FittedPattern, Population};
use crate::fit::uncertainty::Extrapolation;
use crate::log::footprint_curve::misses_with;
use crate::miss_curve::{MissCurve, MissPoint};
use cachebench_formulas::Class;
use cachebench_formulas::day::DAY_S;
use cachebench_formulas::effects::{Rates, ages, sampled_eviction_age, with_sampled_eviction};
use cachebench_formulas::expired::{self, Expiring};
use cachebench_formulas::grid::Grid;
use cachebench_formulas::key_growth::KeyGrowth;
use cachebench_formulas::members::{Between, MEMBERS, Members};
use cachebench_formulas::policy::Policy;
use cachebench_simulator::scaled_model::can_simulate;

/// Approximated LRU sometimes evicts a recently used key. So `--keep` needs a cache in which the usual idle time at eviction is this
/// multiple of the TTL of the kept keys.
const KEPT_TTLS: f64 = 2.0;
/// The curve of today's traffic reaches caches that keep keys this many times as long as today's, which need several times its memory.
const LONGER_AGES: f64 = 16.0;

/// The traffic and the settings for which caches are computed.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct Scenario {
    /// The traffic divided by today's at its busiest time.
    pub(crate) factor: f64,
    /// Takes the place of [`KeyGrowth::Unknown`].
    pub(crate) unknown_growth: KeyGrowth,
    /// Whether a key is requested again by the same visitor, instead of by others.
    pub(crate) visitors_repeat: bool,
    pub(crate) policy: Policy,
    pub(crate) lasts_s: f64,
    /// Whether this is today's server, on which nothing piles up beyond what the sources show.
    pub(crate) is_today: bool,
    /// For each pattern, the TTL that takes the place of today's, and whether its misses reach the database.
    pub(crate) ttls_s: Vec<Option<f64>>,
    pub(crate) reach_database: Vec<bool>,
    /// Whether misses after which nothing is stored reach the database. Without an answer, those do that no log explains.
    pub(crate) absent_is_query: Option<bool>,
}

impl Scenario {
    pub(crate) fn with_policy(self, policy: Policy) -> Self {
        Self { policy, ..self }
    }

    /// For how long the data that is never evicted grows.
    fn piles_up_s(&self) -> f64 {
        if self.is_today { 0.0 } else { self.lasts_s }
    }

    pub(crate) fn growth(&self, pattern: &FittedPattern) -> KeyGrowth {
        match pattern.options.growth {
            KeyGrowth::Unknown => self.unknown_growth,
            growth => growth,
        }
    }

    /// The classes that stand for a pattern.
    pub(crate) fn population<'a>(&self, pattern: &'a FittedPattern) -> &'a Population {
        let repeats = self.visitors_repeat && self.growth(pattern) == KeyGrowth::Same;
        let repeated = pattern.repeated_by_visitor.as_ref().filter(|_| repeats);
        repeated.unwrap_or(&pattern.population)
    }

    /// The classes of the pattern at a place, with the TTLs of the scenario.
    pub(crate) fn grid(&self, pattern: &FittedPattern, place: usize) -> Grid {
        let mut grid = self.population(pattern).grid.clone();
        if let Some(ttl_s) = self.ttls_s[place] {
            grid.ttls = vec![(ttl_s, 1.0)];
            grid.usage.ttl_s = ttl_s;
            if !pattern.has_ttl() {
                grid.usage.renews = grid.usage.updates;
            }
        }
        grid
    }
}

/// What the keys of a pattern add to a cache with one age.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Row {
    pub(crate) keys: Members,
    /// The part of `keys` that has expired, and the memory of all. Both are set once all patterns have their rows.
    pub(crate) expired: Members,
    pub(crate) bytes: Members,
    expiring: Expiring,
    pub(crate) misses_per_s: Members,
    /// The mean load of the database, without bursts.
    pub(crate) database_per_s: Members,
    /// The lookups beyond those that the same traffic has with today's hit ratio: of any keys, and of its own.
    pub(crate) more_reads_per_s: Members,
    pub(crate) more_own_reads_per_s: Members,
    pub(crate) evicted_per_s: Members,
    pub(crate) expired_per_s: Members,
    pub(crate) lost_per_s: Members,
}

impl Row {
    fn add(&mut self, factor: f64, other: &Self) {
        self.keys.add_scaled(factor, &other.keys);
        self.expiring.add(factor, &other.expiring);
        self.misses_per_s.add_scaled(factor, &other.misses_per_s);
        self.database_per_s
            .add_scaled(factor, &other.database_per_s);
        self.evicted_per_s.add_scaled(factor, &other.evicted_per_s);
        self.expired_per_s.add_scaled(factor, &other.expired_per_s);
        self.lost_per_s.add_scaled(factor, &other.lost_per_s);
    }
}

/// The rows that were computed so far. Most scenarios differ in few patterns, or only in how rows are combined.
pub(crate) type Tables = Vec<(TableName, Rc<[Row]>)>;
/// The place of a pattern, the traffic that its classes describe, how and by which factor it grows, and its new TTL.
type TableName = (usize, f64, KeyGrowth, f64, Option<f64>);

/// The caches of a scenario, by their age.
#[derive(Default)]
pub(crate) struct Forecast {
    pub(crate) scenario: Scenario,
    pub(crate) ages: Vec<f64>,
    /// For each pattern, a row for each age.
    pub(crate) patterns: Vec<Vec<Row>>,
    /// For each pattern, whether the policy never evicts it.
    pub(crate) protected: Vec<bool>,
    /// The memory of all patterns for each age.
    pub(crate) memory: Vec<Members>,
    /// For each age, by which share the policy has more misses than LRU.
    pub(crate) policy_effects: Vec<f64>,
    pub(crate) reads_per_s: f64,
    /// Misses per second that belong to no pattern.
    pub(crate) other_misses: Members,
    /// The memory below which the server would reject writes or evict keys that must stay.
    pub(crate) least_bytes: f64,
    /// The lower end of the interval whose upper end that is.
    pub(crate) least_at_best_bytes: f64,
    /// The part of both that is only used at the peak.
    pub(crate) peak_bytes: f64,
    /// For each pattern, the memory that is appended to its keys until the end.
    pub(crate) appended_bytes: Vec<f64>,
    /// The memory that is no cache: that of the protected patterns, of growing keys, and of large keys that the sample has missed.
    pub(crate) protected_bytes: f64,
}

impl Predictor {
    /// The scenario in which only the traffic differs from today.
    pub(crate) fn scenario(&self, factor: f64) -> Scenario {
        Scenario {
            factor,
            unknown_growth: KeyGrowth::Same,
            absent_is_query: None,
            visitors_repeat: false,
            policy: self
                .fitted
                .policy
                .clone()
                .filter(can_simulate)
                .unwrap_or_else(Policy::all_keys),
            lasts_s: self.usual_length_s(),
            is_today: false,
            ttls_s: vec![None; self.fitted.patterns.len()],
            reach_database: self
                .fitted
                .patterns
                .iter()
                .map(|one| one.options.reaches_database != Some(false))
                .collect(),
        }
    }

    /// A day, or for a workload as long as its keys need to reach their steady number.
    pub(crate) fn usual_length_s(&self) -> f64 {
        let described = self
            .fitted
            .patterns
            .iter()
            .filter(|_| self.fitted.is_described);
        let ttls = described.map(|pattern| pattern.population.grid.longest_ttl_s());
        ttls.filter(|ttl_s| ttl_s.is_finite()).fold(DAY_S, f64::max)
    }

    /// Gives `scenario` the TTLs that the user has asked for.
    pub(crate) fn with_new_ttls(&self, scenario: Scenario) -> Scenario {
        let patterns = self.fitted.patterns.iter();
        Scenario {
            ttls_s: patterns.map(|pattern| pattern.options.new_ttl_s).collect(),
            ..scenario
        }
    }

    pub(crate) fn scenario_of_today(&self, factor: f64) -> Scenario {
        Scenario {
            is_today: true,
            lasts_s: self
                .usual_length_s()
                .max(LONGER_AGES * self.fitted.age_s * f64::from(self.fitted.reading.evicts)),
            ..self.scenario(factor)
        }
    }

    /// The traffic of a scenario divided by the recorded one, if this share of it does not grow.
    pub(crate) fn factor(&self, scenario: &Scenario, constant_share: f64) -> f64 {
        let constant = if scenario.is_today {
            0.0
        } else {
            constant_share
        };
        (constant + (1.0 - constant) * scenario.factor) * self.fitted.today.busier
    }

    /// The factor by which the traffic of a class in [`Scenario::population`] grows.
    pub(crate) fn class_factor(
        &self,
        scenario: &Scenario,
        pattern: &FittedPattern,
        class: &Rates,
    ) -> f64 {
        let traffic = scenario.population(pattern).traffic;
        self.factor(
            scenario,
            (pattern.constant_per_s * traffic / class.touches).min(1.0),
        ) / traffic
    }

    pub(crate) fn forecast(&self, scenario: &Scenario) -> Forecast {
        let factor = self.factor(scenario, self.fitted.constant_share);
        // Keys without a TTL that go out of use would fill any memory, but only for as long as the sale lasts.
        let oldest_s = scenario.lasts_s + self.kept_today_s(scenario) / factor.max(1.0);
        let ages: Vec<f64> = ages()
            .take_while(|age| *age < oldest_s.max(1.0) * 1.12)
            .collect();
        let piled_s = oldest_s - scenario.lasts_s + scenario.piles_up_s();
        let piled = ages.partition_point(|age| *age < piled_s.max(1.0) * 1.12);
        let other_bytes = self.fitted.unsampled_bytes + self.kept_job_bytes(&scenario.policy);
        let mut forecast = Forecast {
            scenario: scenario.clone(),
            memory: vec![Members::all(other_bytes); ages.len()],
            policy_effects: vec![0.0; ages.len()],
            reads_per_s: self.fitted.today.reads_per_s * factor,
            other_misses: self.fitted.other_misses.times(factor),
            protected_bytes: other_bytes,
            ages,
            ..Forecast::default()
        };
        // The age up to which no key may be evicted.
        let mut kept_s = None;
        for (place, pattern) in self.fitted.patterns.iter().enumerate() {
            let grid = scenario.grid(pattern, place);
            let has_no_ttl = grid.ttls.iter().all(|(ttl_s, _)| ttl_s.is_infinite());
            let is_fixed = pattern.fixed.is_some() && scenario.policy.evicts_nothing();
            let is_protected = has_no_ttl && (scenario.policy.evicts_only_with_ttl() || is_fixed);
            let mut rows = self.rows(scenario, place, &grid, &forecast.ages);
            if is_protected && let Some(all) = rows.get(piled.wrapping_sub(1)).copied() {
                let all = pattern.fixed_row(scenario, factor).unwrap_or(all);
                rows.fill(all);
            }
            if is_protected {
                kept_s = kept_s.or(Some(0.0));
            } else if pattern.options.is_kept || scenario.policy.evicts_nothing() {
                // Other policies than LRU evict young keys too, so they spare a key only if they evict none.
                let spared_s = if scenario.policy.differs_from_lru()
                    || scenario.policy.evicts_nothing()
                    || pattern.loaded_keys > 0.0
                {
                    f64::INFINITY
                } else {
                    KEPT_TTLS * grid.longest_ttl_s()
                };
                kept_s = Some(spared_s.max(kept_s.unwrap_or(0.0)));
            }
            forecast.patterns.push(rows);
            forecast.protected.push(is_protected);
        }
        self.complete(&mut forecast, oldest_s, kept_s);
        forecast
    }

    /// The memory of the keys that a job has left behind and that `policy` cannot evict.
    fn kept_job_bytes(&self, policy: &Policy) -> f64 {
        let kept = self.fitted.patterns.iter().filter(|pattern| {
            policy.evicts_nothing() || policy.evicts_only_with_ttl() && !pattern.has_ttl()
        });
        kept.map(|pattern| pattern.job_keys * pattern.shape.memory_bytes)
            .sum()
    }

    /// Adjusts LRU's misses for the eviction policy, and derives the database load, the expired keys and the memory.
    fn complete(&self, forecast: &mut Forecast, oldest_s: f64, kept_s: Option<f64>) {
        let simulated_least = self.apply_simulation(forecast);
        if simulated_least.is_none() && forecast.scenario.policy.differs_from_lru() {
            self.apply_policy(forecast);
        }
        for (place, rows) in forecast.patterns.iter_mut().enumerate() {
            *rows = self.with_costs(&forecast.scenario, place, std::mem::take(rows));
        }
        if simulated_least.is_none() {
            self.add_expired(forecast);
            (0..self.fitted.patterns.len())
                .for_each(|place| self.add_memory(forecast, place, oldest_s));
        }
        // While long TTLs have not ended, the server looks less hard for expired keys. A cache must get past that state.
        for row in 1..forecast.memory.len() {
            let memory = &mut forecast.memory;
            memory[row] = Members::of(|member| memory[row][member].max(memory[row - 1][member]));
        }
        self.add_least(forecast, kept_s);
        for least in [&mut forecast.least_bytes, &mut forecast.least_at_best_bytes] {
            *least = least.max(simulated_least.unwrap_or(0.0));
        }
    }

    /// Finds the memory that evicts no key up to the age `kept_s`.
    fn add_least(&self, forecast: &mut Forecast, kept_s: Option<f64>) {
        if let Some(kept_s) = kept_s.or((forecast.protected_bytes > 0.0).then_some(0.0)) {
            let row = forecast
                .memory
                .get(forecast.ages.partition_point(|age| *age < kept_s));
            // Too little memory would lose data, so the upper end of the interval counts.
            let row = row.or(forecast.memory.last()).copied().unwrap_or_default();
            (forecast.least_at_best_bytes, forecast.least_bytes) =
                (row.quantile(0.05), row.quantile(0.95));
        }
        if forecast.scenario.policy.evicts_nothing() {
            // Whatever the model explains, the keys that the server has today must fit.
            let scenario = &forecast.scenario;
            if self.fitted.reading.uses_sample
                && scenario.factor >= 1.0
                && scenario.ttls_s.iter().all(Option::is_none)
            {
                forecast.least_bytes = forecast
                    .least_bytes
                    .max(self.fitted.check.memory_bytes.unwrap_or(0.0));
            }
            forecast.peak_bytes = self.peak_room(forecast);
            forecast.least_bytes += forecast.peak_bytes;
            forecast.least_at_best_bytes += forecast.peak_bytes;
        }
    }

    /// The age of the oldest keys when the sale begins. A log does not show them, but a server that evicts none has them.
    fn kept_today_s(&self, scenario: &Scenario) -> f64 {
        let is_unseen = scenario.policy.evicts_nothing() && !self.fitted.reading.uses_sample;
        let ttls = self
            .fitted
            .patterns
            .iter()
            .map(|one| one.population.grid.longest_ttl_s());
        ttls.filter(|ttl_s| is_unseen && ttl_s.is_finite())
            .fold(self.fitted.age_s, f64::max)
    }

    fn add_expired(&self, forecast: &mut Forecast) {
        for row in 0..forecast.ages.len() {
            let expired = self.expired_in(forecast, row);
            for (rows, keys) in forecast.patterns.iter_mut().zip(expired) {
                rows[row].expired = Members::all(keys);
                rows[row].keys.add_scaled(1.0, &Members::all(keys));
            }
        }
    }

    /// For each pattern, the expired keys that LRU keeps beside the living ones of a row. Empty if these already include them.
    pub(super) fn expired_in(&self, forecast: &Forecast, row: usize) -> Vec<f64> {
        if self.fitted.reading.is_exact && !forecast.scenario.policy.evicts_nothing() {
            return Vec::new();
        }
        let rows = || forecast.patterns.iter().map(|rows| &rows[row]);
        let mut living = Members::ZERO;
        let ttls = self.fitted.patterns.iter().zip(&forecast.scenario.ttls_s);
        for ((pattern, ttl_s), own) in ttls.zip(rows()) {
            if ttl_s.map_or(pattern.has_ttl(), f64::is_finite) {
                living.add_scaled(1.0, &own.keys);
            }
        }
        let age_s = forecast.ages[row] * sampled_eviction_age();
        let mut waiting = expired::waiting(rows().map(|own| own.expiring), living.median(), age_s);
        for ((keys, pattern), own) in waiting.iter_mut().zip(&self.fitted.patterns).zip(rows()) {
            // Expired keys are among those that a workload has saved, not beside them.
            let absent = pattern.loaded_keys - own.keys.median();
            if pattern.loaded_keys > 0.0 && absent > -0.5 {
                *keys = keys.min(absent.max(0.0));
            }
        }
        waiting
    }

    /// The living keys of a pattern with the recorded traffic and today's TTLs, in a cache without a limit.
    pub(crate) fn recorded_keys(&self, scenario: &Scenario, place: usize, ages: &[f64]) -> f64 {
        let recorded = Scenario {
            unknown_growth: scenario.unknown_growth,
            is_today: true,
            ..self.scenario(1.0 / self.fitted.today.busier)
        };
        let rows = self.rows(
            &recorded,
            place,
            &self.fitted.patterns[place].population.grid,
            ages,
        );
        rows.last().map_or(0.0, |row| row.keys.median()).max(1.0)
    }

    /// By how much each key of `pattern` grows if it gets a TTL, or shrinks if it loses it. A server keeps TTLs in a second table.
    fn bytes_of_changed_ttl(&self, pattern: &FittedPattern, new_ttl_s: Option<f64>) -> f64 {
        let has_ttl = new_ttl_s.map_or(pattern.has_ttl(), f64::is_finite);
        if has_ttl == pattern.has_ttl() || self.fitted.server_kind == ServerKind::Memcached {
            return 0.0;
        }
        let (server, keys) = (self.fitted.server, pattern.keys_today.max(1000.0));
        let own = |has_ttl| {
            server.key_without_value_bytes(pattern.shape.name_bytes.into(), has_ttl) as f64
        };
        let bytes = own(true) - own(false) + server.table_bytes(keys as u64) as f64 / keys;
        if has_ttl { bytes } else { -bytes }
    }

    /// Turns the keys of the pattern at a place into memory.
    fn add_memory(&self, forecast: &mut Forecast, place: usize, oldest_s: f64) {
        let (pattern, scenario) = (&self.fitted.patterns[place], &forecast.scenario);
        let factor = self.factor(scenario, pattern.options.constant_share);
        let copies = if scenario.growth(pattern) == KeyGrowth::PerVisitor {
            factor
        } else {
            1.0
        };
        let (share, members) = pattern.members(scenario, factor);
        let of_ttl = self.bytes_of_changed_ttl(pattern, scenario.ttls_s[place]);
        let bytes = |keys: f64| {
            (1.0 - share) * pattern.shape.memory_bytes * copies * pattern.by_use.of(keys / copies)
                + of_ttl * keys
        };
        let rows = &mut forecast.patterns[place];
        let all_keys = rows.last().map_or(0.0, |row| row.keys.median());
        let most = self
            .listing_bytes(pattern, scenario, oldest_s)
            .unwrap_or(f64::INFINITY);
        // With a TTL, the members that keys gain take the place of those that expire.
        let replaced = if pattern.has_ttl() { members } else { 0.0 };
        let gained = (pattern.gained_bytes(scenario, factor)
            - replaced * pattern.passing_share(scenario))
        .min(most - bytes(all_keys) - members)
        .max(0.0);
        for (row, memory) in rows.iter_mut().zip(&mut forecast.memory) {
            for member in 0..MEMBERS {
                let unbounded =
                    bytes(row.keys[member]) + members * (row.keys[member] / all_keys).min(1.0);
                row.bytes[member] = unbounded.min(most - gained);
                row.keys[member] *= (row.bytes[member] / unbounded).min(1.0);
                memory[member] += row.bytes[member] + gained;
            }
        }
        let protected = rows.last().filter(|_| forecast.protected[place]);
        forecast.protected_bytes += gained + protected.map_or(0.0, |row| row.bytes.median());
        forecast.appended_bytes.push(gained);
    }

    /// Converts the misses and the refills of the model to what a server counts and to what the database gets.
    fn with_costs(&self, scenario: &Scenario, place: usize, mut rows: Vec<Row>) -> Vec<Row> {
        let pattern = &self.fitted.patterns[place];
        let (costs, queries) = (pattern.costs, scenario.queries(pattern, place));
        let factor = self.factor(scenario, pattern.options.constant_share);
        for row in &mut rows {
            let (misses, refills) = (row.misses_per_s, row.database_per_s);
            let more = Members::of(|one| misses[one] - factor * costs.missing_per_s);
            row.more_own_reads_per_s = more.times(costs.more_lookups);
            row.more_reads_per_s = more.times(costs.more_lookups + costs.more_further);
            row.misses_per_s =
                Members::of(|one| costs.misses * misses[one] + factor * costs.absent_per_s);
            row.database_per_s = Members::of(|one| {
                queries.per_refill * refills[one].max(misses[one]) + factor * queries.others_per_s
            });
        }
        rows
    }

    /// Writes spare misses that today's cache would have. A smaller cache has the additional ones all the same.
    fn spare_misses(&self, rows: &mut [Row], ages: &[f64]) {
        let today = rows
            .get(ages.partition_point(|age| *age < self.fitted.age_s))
            .or(rows.last());
        let today = today.copied().unwrap_or_default().misses_per_s;
        for row in rows {
            let spared = Members::of(|member| row.misses_per_s[member].min(today[member]));
            row.misses_per_s
                .add_scaled(self.fitted.missed_share - 1.0, &spared);
        }
    }

    /// Returns the rows of a pattern that can be evicted.
    fn rows(&self, scenario: &Scenario, place: usize, grid: &Grid, ages: &[f64]) -> Vec<Row> {
        let pattern = &self.fitted.patterns[place];
        let population = scenario.population(pattern);
        let growth = scenario.growth(pattern);
        let grown = |class: &Rates| {
            let today = Class {
                keys: 1.0,
                touches_per_s: class.touches,
                deaths_per_s: class.deaths,
            };
            today.grown(growth, self.class_factor(scenario, pattern, class))
        };
        let name = (
            place,
            population.traffic,
            growth,
            scenario.factor,
            scenario.ttls_s[place],
        );
        let mut tables = self.tables.borrow_mut();
        let known = tables
            .iter()
            .find(|(other, rows)| *other == name && rows.len() >= ages.len());
        let table = known.map(|(_, rows)| Rc::clone(rows)).unwrap_or_else(|| {
            let rows: Rc<[Row]> = table(grid, &population.keys, &grown, ages).into();
            tables.push((name, Rc::clone(&rows)));
            rows
        });
        let mut rows = table[..ages.len()].to_vec();
        if growth == KeyGrowth::PerVisitor {
            let copies = self.factor(scenario, pattern.options.constant_share);
            for (row, age) in rows.iter_mut().zip(ages) {
                let more = pattern
                    .pauses
                    .beyond_model_per_s(*age, grid.longest_ttl_s());
                let lost = Members::of(|member| {
                    (copies * grid.usage.renews * more[member]).max(-row.lost_per_s[member])
                });
                row.lost_per_s.add_scaled(1.0, &lost);
                row.misses_per_s.add_scaled(grid.usage.reads, &lost);
            }
        }
        if let Some(periodic) = &pattern.periodic {
            let factor = self.factor(scenario, pattern.options.constant_share);
            for (row, age) in rows.iter_mut().zip(ages) {
                let (misses, keys) = periodic.misses_and_keys(*age, grid, growth, factor);
                row.misses_per_s = Members::of(|member| row.misses_per_s[member].max(misses));
                row.keys = Members::of(|member| row.keys[member].max(keys));
            }
        }
        if self.fitted.missed_share < 1.0 {
            self.spare_misses(&mut rows, ages);
        }
        if let Some(last) = rows.last_mut() {
            (last.evicted_per_s, last.lost_per_s) = (Members::ZERO, Members::ZERO);
            if grid.ttls.iter().all(|(ttl_s, _)| ttl_s.is_infinite()) {
                last.keys = Members::of(|member| last.keys[member].max(pattern.keys_today));
            }
            let stays = grid.longest_ttl_s().is_infinite() && grid.usage.deletes == 0.0;
            if stays || pattern.options.is_kept || scenario.policy.evicts_nothing() {
                last.keys = Members::of(|member| last.keys[member].max(pattern.loaded_keys));
            }
        }
        match self.fitted.reading.is_exact {
            true => rows,
            false => with_sampled_eviction(&rows, &Row::default(), Row::add),
        }
    }
}

/// Returns the rows of exact LRU caches. `grown` says what becomes of one key of a class.
fn table(grid: &Grid, keys: &[Members], grown: &dyn Fn(&Rates) -> Class, ages: &[f64]) -> Vec<Row> {
    let mut rows = vec![Row::default(); ages.len()];
    let (ttl_s, fresh) = (grid.longest_ttl_s(), grid.until_stale());
    let changing = (ages.partition_point(|age| *age < ttl_s) + 1).min(ages.len());
    let most = |keys: &Members| keys.0.iter().copied().fold(0.0, f64::max);
    for (class, keys) in grid
        .classes
        .iter()
        .zip(keys)
        .filter(|(_, keys)| most(keys) > 1e-6)
    {
        let grown = grown(class);
        let rates = Rates {
            touches: grown.touches_per_s,
            ..*class
        };
        let expiring = Expiring::of(grid, rates);
        let mean_keys = grown.keys * keys.0.iter().sum::<f64>() / MEMBERS as f64;
        for (row, age) in rows.iter_mut().zip(ages).take(changing) {
            let effect = grid.effect(rates, *age);
            row.expiring
                .add(mean_keys * effect.expired_per_s, &expiring);
            row.keys.add_scaled(grown.keys * effect.keys, keys);
            row.misses_per_s
                .add_scaled(grown.keys * effect.misses_per_s, keys);
            if let Some(fresh) = &fresh {
                row.database_per_s
                    .add_scaled(grown.keys * fresh.effect(rates, *age).misses_per_s, keys);
            }
            row.evicted_per_s
                .add_scaled(grown.keys * effect.evicted_per_s, keys);
            row.expired_per_s
                .add_scaled(grown.keys * effect.expired_per_s, keys);
            row.lost_per_s
                .add_scaled(grown.keys * effect.lost_per_s, keys);
        }
    }
    let last = rows
        .get(changing.wrapping_sub(1))
        .copied()
        .unwrap_or_default();
    rows[changing..].fill(last);
    rows
}

impl FittedPattern {
    /// The row of a fixed set of keys at the end of the sale. More visitors add as many keys as they use while it lasts.
    fn fixed_row(&self, scenario: &Scenario, factor: f64) -> Option<Row> {
        let fixed = self.fixed.as_ref()?;
        let used = fixed
            .idle_s
            .partition_point(|idle_s| *idle_s < scenario.piles_up_s());
        let used_share = if fixed.idle_s.is_empty() {
            1.0
        } else {
            used as f64 / fixed.idle_s.len() as f64
        };
        let of_visitors = match scenario.growth(self) {
            KeyGrowth::PerVisitor => (factor - 1.0) * used_share * self.keys_today,
            _ => 0.0,
        };
        let measured = (fixed.new_per_s * factor * scenario.piles_up_s())
            .min(fixed.room.unwrap_or(f64::INFINITY));
        Some(Row {
            keys: Members::all(self.keys_today + of_visitors.max(measured)),
            misses_per_s: Members::all(self.misses_per_s.unwrap_or(0.0) * factor),
            ..Row::default()
        })
    }
}

impl Forecast {
    /// The median of a figure of the pattern at `place` in a cache of `bytes`.
    pub(crate) fn median(&self, place: usize, bytes: f64, value: fn(&Row) -> &Members) -> f64 {
        self.of_pattern(place, bytes, value).median()
    }

    /// Returns a value of the pattern at a place for each member, in the cache with `bytes` of memory.
    pub(crate) fn of_pattern(
        &self,
        place: usize,
        bytes: f64,
        value: fn(&Row) -> &Members,
    ) -> Members {
        let (found, rows) = (Between::find(&self.memory, bytes), &self.patterns[place]);
        Members::of(|member| found[member].value(|row| value(&rows[row])[member]))
    }

    /// Returns for each age the sum of a value over the patterns that `counts`.
    pub(crate) fn sum(
        &self,
        value: fn(&Row) -> &Members,
        first: Members,
        counts: impl Fn(usize) -> bool,
    ) -> Vec<Members> {
        let mut sums = vec![first; self.ages.len()];
        for (_, rows) in self
            .patterns
            .iter()
            .enumerate()
            .filter(|(place, _)| counts(*place))
        {
            sums.iter_mut()
                .zip(rows)
                .for_each(|(sum, row)| sum.add_scaled(1.0, value(row)));
        }
        sums
    }

    /// Returns the mean load of the database for each age.
    fn database(&self) -> Vec<Members> {
        self.sum(|row| &row.database_per_s, self.other_queries(), |_| true)
    }

    pub(crate) fn other_queries(&self) -> Members {
        self.other_misses
            .times(self.scenario.absent_is_query.unwrap_or(true).into())
    }

    /// The highest factor by which a TTL is longer than today.
    fn longer_ttl(&self, predictor: &Predictor) -> f64 {
        let ttls = predictor.fitted.patterns.iter().zip(&self.scenario.ttls_s);
        let longer =
            ttls.filter_map(|(one, ttl_s)| Some((*ttl_s)? / one.population.grid.longest_ttl_s()));
        longer.fold(1.0, f64::max)
    }

    fn continues_a_catalogue(&self, predictor: &Predictor) -> bool {
        let is_catalogue = |one: &FittedPattern| self.scenario.growth(one) == KeyGrowth::Same;
        self.scenario.factor * predictor.fitted.today.busier != 1.0
            && predictor.fitted.patterns.iter().any(is_catalogue)
    }

    /// Returns the misses and the reads per second for each age.
    pub(crate) fn misses_and_reads(&self) -> [Vec<Members>; 2] {
        [
            self.sum(|row| &row.misses_per_s, self.other_misses, |_| true),
            self.sum(
                |row| &row.more_reads_per_s,
                Members::all(self.reads_per_s),
                |_| true,
            ),
        ]
    }

    /// By which share the policy has more misses than LRU in a cache with `bytes` of memory.
    pub(crate) fn policy_effect(&self, bytes: f64) -> f64 {
        let found = Between::find(&self.memory, bytes);
        Members::of(|member| found[member].value(|row| self.policy_effects[row]))
            .median()
            .max(-0.9)
    }

    /// Returns the share of the anchor's correction that holds for this traffic: none from twice or half the recorded one on.
    fn anchor_share(&self, predictor: &Predictor) -> f64 {
        (1.0 - (self.scenario.factor * predictor.fitted.today.busier)
            .log2()
            .abs())
        .max(0.0)
    }

    fn extrapolation(&self, predictor: &Predictor, keys: f64, bytes: f64) -> Extrapolation {
        let is_own_policy = predictor.fitted.policy.as_ref() == Some(&self.scenario.policy);
        let anchor = predictor
            .anchor
            .filter(|_| self.scenario.ttls_s.iter().all(Option::is_none));
        let larger = anchor.map_or(1.0, |anchor| bytes / anchor.bytes);
        let distance = anchor.map_or(1.0, |_| {
            (larger.log2().abs() + 1.0 - self.anchor_share(predictor)).min(1.0)
        });
        let effect = self.policy_effect(bytes).ln_1p();
        Extrapolation {
            keys,
            longer_ttl: self.longer_ttl(predictor),
            policy_effect: if is_own_policy {
                effect * distance
            } else {
                effect.hypot(predictor.anchor.map_or(0.0, |anchor| anchor.policy_effect))
            },
            traffic_factor: self.scenario.factor,
            continues_footprint: false,
            distance,
            chance: anchor.map_or(0.0, |anchor| anchor.chance() * self.anchor_share(predictor)),
            correction: 0.0,
            beyond_full: if predictor.fitted.reading.evicts {
                larger.max(1.0).ln() * self.anchor_share(predictor)
            } else {
                0.0
            },
        }
    }

    /// Returns the misses of caches of all sizes by the model alone.
    pub(crate) fn modelled_curve(&self, predictor: &Predictor) -> MissCurve {
        let scenario = &self.scenario;
        let ([misses, reads], database) = (self.misses_and_reads(), self.database());
        let further = predictor.fitted.today.further_misses_per_s * self.reads_per_s
            / predictor.fitted.today.reads_per_s;
        let is_plain = !scenario.visitors_repeat
            && scenario.ttls_s.iter().all(Option::is_none)
            && self.protected_bytes == 0.0
            && predictor.fitted.constant_share == 0.0;
        let footprints = predictor.fitted.footprints.as_ref().filter(|_| is_plain);
        let footprints = footprints.map(|all| {
            all.curve(
                scenario.factor * predictor.fitted.today.busier,
                scenario.unknown_growth,
            )
        });
        let is_continued = self.continues_a_catalogue(predictor);
        let seen = footprints
            .iter()
            .flatten()
            .rfind(|point| point.is_seen && !is_continued);
        let point = |seconds: f64, keys: f64, bytes: f64| {
            // For caches that the trace shows, and without more traffic for a catalogue, the footprint is no estimate.
            let weight = seen.map_or(0.5, |seen| (1.5 - bytes / seen.bytes).clamp(0.5, 1.0));
            let found = Between::find(&self.memory, bytes * 1.000_001);
            let [misses, database, reads] = [&misses, &database, &reads]
                .map(|rows| Members::of(|member| found[member].value(|row| rows[row][member])));
            let second = footprints
                .as_ref()
                .and_then(|curve| misses_with(curve, bytes));
            // A footprint ends at 0 misses, and the geometric mean would too.
            let blend = second.map_or(1.0, |second| {
                ((second + further) / misses.median().max(1e-12))
                    .clamp(0.1, 10.0)
                    .powf(weight)
            });
            let ratios = misses.over(&reads);
            let anchored = predictor.anchor.map_or(ratios, |anchor| {
                anchor.corrected(ratios, self.anchor_share(predictor))
            });
            let factors =
                Members::of(|member| (anchored[member] + 1e-12) / (ratios[member] + 1e-12));
            let cache = Extrapolation {
                continues_footprint: predictor.fitted.footprints.is_some() && weight <= 0.5,
                correction: factors.median().clamp(0.1, 10.0).ln(),
                ..self.extrapolation(predictor, keys, bytes)
            };
            let ratios = [
                anchored,
                Members::of(|member| database[member] * factors[member] / self.reads_per_s),
            ];
            let [misses, database] = ratios.map(|one| {
                predictor
                    .fitted
                    .uncertainty
                    .estimate(one.times(blend), cache)
            });
            MissPoint {
                seconds,
                keys,
                bytes,
                misses,
                database,
            }
        };
        self.curve_of(point, predictor.anchor.map(|anchor| anchor.bytes))
    }

    /// Makes a curve of the caches that `point` returns for an age, a number of keys and their memory. One of them has `today_bytes`.
    fn curve_of(
        &self,
        point: impl Fn(f64, f64, f64) -> MissPoint,
        today_bytes: Option<f64>,
    ) -> MissCurve {
        let keys = self.sum(|row| &row.keys, Members::ZERO, |_| true);
        let mut curve = MissCurve::from_bytes(self.protected_bytes, self.protected_keys());
        for ((age, keys), memory) in self.ages.iter().zip(&keys).zip(&self.memory) {
            let (last, keys, bytes) = (curve.last(), keys.median(), memory.median());
            if let Some(today) = today_bytes.filter(|today| last.bytes < *today && *today < bytes) {
                let between = |from: f64, to: f64| {
                    from + (to - from) * (today - last.bytes) / (bytes - last.bytes)
                };
                curve.push(point(
                    between(last.seconds, *age),
                    between(last.keys, keys),
                    today,
                ));
            }
            curve.push(point(*age, keys, bytes));
        }
        // Half of the members need more memory for all their keys than the median one.
        let (last, most) = (
            curve.last(),
            self.memory.last().map_or(0.0, |row| row.quantile(0.95)),
        );
        let largest = point(last.seconds, last.keys * most / last.bytes, most);
        if largest.misses.value < 0.98 * last.misses.value {
            curve.push(largest);
        }
        curve
    }

    fn protected_keys(&self) -> f64 {
        let keys = self.sum(
            |row| &row.keys,
            Members::ZERO,
            |place| self.protected[place],
        );
        keys.first().map_or(0.0, |keys| keys.median())
    }

    /// Returns for each age the requests per second that reach the database when an empty cache has run for that long.
    pub(crate) fn warming(&self, predictor: &Predictor) -> Vec<(f64, f64)> {
        let medians = self
            .database()
            .into_iter()
            .map(|row| predictor.fitted.today.burst * row.median().min(self.reads_per_s));
        let older = predictor.fitted.reading.eviction_age_factor();
        self.ages
            .iter()
            .map(|age| age * older)
            .zip(medians)
            .collect()
    }
}
