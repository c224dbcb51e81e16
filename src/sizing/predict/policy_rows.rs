//! Turns the rows of a forecast, which are those of the formulas for LRU, into those that the simulator finds: for another policy, or for
//! a workload that has no formula.

use super::forecast::{Forecast, Row};
use super::other_policy::{Evictable, ExtraMisses, yardstick};
use super::predictor::Predictor;
use cachebench_formulas::members::Members;
use cachebench_simulator::miniature;
use cachebench_simulator::steady_curve::{self, SimulatedPattern, SteadyCache};

/// Every third row is simulated, which is one for each doubling of the eviction age.
const ROWS_PER_TRIAL: usize = 3;
/// A row is also simulated if it adds this share of the memory, because one doubling can lead from half of the keys to all of them.
const STEEP_SHARE: f64 = 0.08;
/// The policy makes no difference in a cache that evicts fewer keys than this for each miss.
const EVICTED_SHARE_MIN: f64 = 0.001;
/// Redis's clock for idle times counts whole seconds, so shorter ages are not simulated.
const AGE_MIN_S: f64 = 1.0;

/// Gives each simulated cache a row, because the ages are too coarse for a cliff. Returns each row's share of the unlimited cache.
fn add_rows(
    forecast: &mut Forecast,
    simulated_shares: impl Iterator<Item = f64>,
) -> Option<Vec<f64>> {
    let keys = forecast.sum(|row| &row.keys, Members::ZERO, |_| true);
    let all_keys = keys.last()?.median();
    let mut shares: Vec<f64> = keys
        .iter()
        .map(|keys| (keys.median() / all_keys).min(1.0))
        .collect();
    for share in simulated_shares {
        let row = shares.partition_point(|other| *other < share);
        if row == 0 || share >= 1.0 {
            continue;
        }
        shares.insert(row, share);
        forecast.ages.insert(row, forecast.ages[row - 1]);
        forecast.memory.insert(row, forecast.memory[row]);
        forecast.policy_effects.insert(row, 0.0);
        for rows in &mut forecast.patterns {
            rows.insert(row, rows[row]);
        }
    }
    Some(shares)
}

impl Predictor {
    /// Returns the memory below which writes are refused, or `None` if the rows stay those of the formulas.
    pub(super) fn apply_simulation(&self, forecast: &mut Forecast) -> Option<f64> {
        let simulated = self.simulated.as_ref()?;
        let (mut caches, factor) = simulated
            .caches(&forecast.scenario, self.fitted.today.busier)
            .ok()?;
        let busier = self.factor(&forecast.scenario, 0.0) / factor;
        let copies = if simulated.is_per_visitor {
            busier
        } else {
            1.0
        };
        let unlimited = caches.last()?.clone();
        let least_bytes = match caches.iter().rposition(|cache| cache.refuses_writes) {
            _ if forecast.scenario.policy.evicts_nothing() => unlimited.peak_bytes,
            Some(refusing) => caches.get(refusing + 1)?.peak_bytes,
            None => 0.0,
        };
        let missing_all = self.fitted.patterns.iter().map(|pattern| SimulatedPattern {
            misses_per_s: factor * pattern.reads_per_s.unwrap_or(0.0),
            ..SimulatedPattern::default()
        });
        caches.insert(
            0,
            SteadyCache {
                patterns: missing_all.collect(),
                ..SteadyCache::default()
            },
        );
        let shares = add_rows(
            forecast,
            caches.iter().map(|cache| cache.bytes() / unlimited.bytes()),
        )?;
        for (age, share) in shares.into_iter().enumerate() {
            let patterns = steady_curve::at_share(&caches, share);
            for (place, (rows, pattern)) in forecast.patterns.iter_mut().zip(patterns).enumerate() {
                let SimulatedPattern {
                    keys,
                    bytes,
                    misses_per_s: misses,
                    evicted_per_s: evicted,
                } = pattern;
                let row: &mut Row = &mut rows[age];
                row.keys = Members::all(copies * keys);
                row.bytes = Members::all(copies * simulated.size_factors[place] * bytes);
                row.misses_per_s = Members::all(busier * misses);
                row.evicted_per_s = Members::all(busier * evicted);
                row.lost_per_s = Members::all(
                    busier
                        * (misses - unlimited.patterns[place].misses_per_s)
                            .min(evicted)
                            .max(0.0),
                );
                forecast.memory[age].add_scaled(1.0, &row.bytes);
            }
        }
        forecast.appended_bytes = vec![0.0; forecast.patterns.len()];
        Some(copies * least_bytes)
    }

    pub(crate) fn apply_policy(&self, forecast: &mut Forecast) {
        let places = Vec::from_iter(
            (0..self.fitted.patterns.len()).filter(|place| !forecast.protected[*place]),
        );
        let totals = |value: fn(&Row) -> &Members| {
            forecast.sum(value, Members::ZERO, |place| places.contains(&place))
        };
        let (misses, evicted) = (
            totals(|row| &row.misses_per_s),
            totals(|row| &row.evicted_per_s),
        );
        let keys = totals(|row| &row.keys);
        let evicts = |row: usize| evicted[row].mean() > EVICTED_SHARE_MIN * misses[row].mean();
        let roomy = (0..misses.len())
            .find(|row| !evicts(*row))
            .unwrap_or(misses.len().saturating_sub(1));
        let share = |row| {
            Some(
                self.known_bytes(forecast, &places, row)?
                    / self.known_bytes(forecast, &places, roomy)?,
            )
        };
        let is_steep = |row: usize| {
            share(row)
                .zip(share(row.saturating_sub(1)))
                .is_some_and(|(own, before)| own - before > STEEP_SHARE)
        };
        let tried = (0..roomy)
            .filter(|row| row % ROWS_PER_TRIAL == 0 || is_steep(*row))
            .filter(|row| forecast.ages[*row] >= AGE_MIN_S);
        let mut trials = vec![(0, ExtraMisses::new())];
        trials.extend(self.trials(forecast, &places, tried));
        trials.push((roomy, ExtraMisses::new()));
        for ((from, before), (until, after)) in trials.iter().zip(&trials[1..]) {
            for (row, all) in misses.iter().enumerate().take(*until).skip(*from) {
                let part = (row - from) as f64 / (until - from) as f64;
                let age_s = self.idle_s(forecast, row);
                let all = Members::of(|member| yardstick(all[member], keys[row][member] / age_s));
                for place in &places {
                    let mut share = before
                        .get(place)
                        .map_or(Members::ZERO, |share| share.times(1.0 - part));
                    share.add_scaled(part, after.get(place).unwrap_or(&Members::ZERO));
                    let rows = &mut forecast.patterns[*place];
                    let (fewest, own) = (rows[roomy].misses_per_s, &mut rows[row]);
                    let extra = Members::of(|member| {
                        (share[member] * all[member])
                            .max((fewest[member] - own.misses_per_s[member]).min(0.0))
                    });
                    own.misses_per_s.add_scaled(1.0, &extra);
                    for figure in [&mut own.lost_per_s, &mut own.evicted_per_s] {
                        *figure = Members::of(|member| (figure[member] + extra[member]).max(0.0));
                    }
                    forecast.policy_effects[row] += share.mean();
                }
            }
        }
    }

    /// The memory of some patterns in a row, if a workload states it. The members of a fit disagree about it by more than a row.
    fn known_bytes(&self, forecast: &Forecast, places: &[usize], row: usize) -> Option<f64> {
        let bytes = |place: &usize| {
            forecast.patterns[*place][row].keys.mean()
                * self.fitted.patterns[*place].shape.memory_bytes
        };
        self.fitted
            .is_described
            .then(|| places.iter().map(bytes).sum())
    }

    /// Compares the steady state of a miniature with the misses that the formulas give a row.
    fn extra_in_miniature(
        &self,
        forecast: &Forecast,
        evictable: &Evictable,
        places: &[usize],
        row: usize,
    ) -> Option<ExtraMisses> {
        // LRU soon evicts expired keys, but LFU keeps those with high counters until the server finds them.
        let expired = self.expired_in(forecast, row);
        let expired_bytes = places.iter().filter_map(|place| {
            Some(expired.get(*place)? * self.fitted.patterns[*place].shape.memory_bytes)
        });
        let misses = miniature::misses_per_s(
            &evictable.patterns,
            &forecast.scenario.policy.0,
            self.known_bytes(forecast, places, row)? + expired_bytes.sum::<f64>(),
        )?;
        let rows = || places.iter().map(|place| &forecast.patterns[*place][row]);
        let keys: f64 = rows().map(|row| row.keys.mean()).sum();
        let all = yardstick(
            rows().map(|row| row.misses_per_s.mean()).sum(),
            keys / self.idle_s(forecast, row),
        );
        let mut extra: ExtraMisses = places
            .iter()
            .copied()
            .zip(rows().map(|row| row.misses_per_s.times(-1.0 / all)))
            .collect();
        for (place, misses) in evictable.places.iter().zip(misses) {
            extra
                .get_mut(place)?
                .add_scaled(1.0 / all, &Members::all(misses));
        }
        Some(extra)
    }

    /// The usual idle time at which the cache of a row evicts.
    pub(crate) fn idle_s(&self, forecast: &Forecast, row: usize) -> f64 {
        let older = self.fitted.reading.eviction_age_factor();
        forecast.ages[row] * older
    }

    pub(crate) fn evictable(&self, forecast: &Forecast, places: &[usize]) -> Evictable {
        let parts = places.iter().flat_map(|place| {
            let parts = self.patterns_of(forecast, *place, &Members::mean);
            parts.into_iter().map(move |part| (*place, part))
        });
        let (places, patterns) = parts.unzip();
        Evictable { places, patterns }
    }

    /// Scenarios with about the same traffic and the same TTLs share their trials.
    fn trials(
        &self,
        forecast: &Forecast,
        places: &[usize],
        rows: impl Iterator<Item = usize>,
    ) -> Vec<(usize, ExtraMisses)> {
        let scenario = &forecast.scenario;
        let evictable = self.evictable(forecast, places);
        let mut known = self.policy_trials.borrow_mut();
        let trial = |row: usize| {
            let doublings = scenario.factor.log2().round() as i32;
            let name = format!(
                "{} {row} {doublings} {:?}",
                scenario.policy.0, scenario.ttls_s
            );
            let age_s = self.idle_s(forecast, row);
            let extra = known.entry(name).or_insert_with(|| {
                if self.fitted.is_described {
                    self.extra_in_miniature(forecast, &evictable, places, row)
                } else {
                    evictable.extra_misses(&scenario.policy, age_s)
                }
            });
            Some((row, extra.clone()?))
        };
        rows.filter_map(trial).collect()
    }
}
