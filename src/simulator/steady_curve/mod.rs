//! The steady state of traffic that has no formula, in caches of all sizes. Its measured phases go on until the memory stays the same.

mod census;

use std::cell::RefCell;
use std::collections::BTreeMap;

use super::cache::SimulatedCache;
use super::driver::drive;
use super::executor::Executor;
use super::key_sampling::KeySampling;
use super::miniature::warming::{FILLED, TTLS};
use super::plan_steps::PlanSteps;
use super::scaled_plan;
use super::setting::{CacheSetting, CacheSize, Policy, UNLIMITED_BYTES};
use super::timing::closed_loop_rate;
use super::value_sizes::ValueSizes;
use super::variants::{expire_cycle, parameters};
use cachebench_model::plan::{PhaseEnd, Plan, Rate};
use cachebench_model::server_memory::ServerMemory;
use cachebench_model::stats::format;
use cachebench_traces::Traces;
use cachebench_traces::key_pattern::matching::classifier;
use census::{Census, Measured};
pub use census::{SimulatedPattern, SteadyCache};

/// The sizes of the caches as shares of the unlimited one. Skewed traffic needs the small ones, and a sequence the large ones.
const SIZES: [f64; 9] = [0.03, 0.1, 0.2, 0.35, 0.5, 0.65, 0.8, 0.9, 0.97];
/// More sizes are added between two caches whose misses differ by more than this share of the smallest cache's.
const MISSES_STEP: f64 = 0.1;
/// The first attempt has at least so many requests for each key and in all. Its first half lets the waves of expiry flatten.
const REQUESTS_PER_KEY: f64 = 30.0;
const REQUESTS_MIN: f64 = 20_000.0;
/// Expired keys pile up to this share before a server looks for them in earnest.
const EXPIRED_MAX: f64 = 0.1;
/// The work of a few seconds: the requests that are drawn, and those of them that each cache gets if it executes them, and if not.
const DRAWN_MAX: f64 = 50e6;
const EXECUTED_MAX: f64 = 400e3;
const SIMULATED_MAX: f64 = 1e6;
/// A limited cache gets only this share of that many, unless its sample would have too few keys.
const USUAL_WORK: f64 = 0.2;
/// Executing so many bytes of values takes about as long as one more command.
const BYTES_PER_COMMAND: f64 = 2000.0;
/// With a smaller sample of the keys, the misses would be off by more than a few percent.
const SAMPLED_KEYS_MIN: f64 = 2000.0;

pub type Caches = Result<Vec<SteadyCache>, Unsettled>;

/// Why a simulation has no steady state, as the end of a sentence, and how far it has come.
#[derive(Debug, Clone)]
pub struct Unsettled {
    pub reason: String,
    pub cache: Option<SteadyCache>,
}

/// The measured traffic of a workload, and what decides how long it takes to simulate.
#[derive(Debug)]
pub struct SteadyCurve {
    /// It ends with the measured phases.
    pub plan: Plan,
    /// The indices of these phases, with their rates.
    pub rates: BTreeMap<usize, f64>,
    pub earlier_requests: f64,
    pub server: ServerMemory,
    pub patterns: Vec<String>,
    /// The number of all keys, and of those with the rarest shape.
    pub keys: f64,
    pub fewest_keys: f64,
    pub longest_ttl_s: f64,
    /// The size of the largest values, if commands must be executed with them.
    pub executed_bytes: Option<f64>,
    pub has_new_keys: bool,
    /// The caches that were simulated so far, by their factor of the rates and their policy.
    pub known: RefCell<BTreeMap<(u64, String), Caches>>,
}

/// The relative scatter of a cache's memory. The number of keys that come and go scatters by its square root.
fn scatter(cache: &SteadyCache) -> f64 {
    let keys: f64 = cache.patterns.iter().map(|pattern| pattern.keys).sum();
    2.0 / keys.max(100.0).sqrt()
}

fn still_changing(cache: SteadyCache, simulated_s: f64) -> Unsettled {
    let reason = format!(
        "after {} of simulated traffic its memory still {} by {} a minute",
        format::long_seconds(simulated_s.ceil()),
        if cache.gained_bytes > 0.0 {
            "grows"
        } else {
            "shrinks"
        },
        format::bytes(60.0 * cache.gained_bytes.abs() / (simulated_s / 2.0))
    );
    Unsettled {
        reason,
        cache: Some(cache),
    }
}

impl SteadyCurve {
    /// Returns caches of ascending sizes at `factor` times the workload's rates. The last one has no limit.
    ///
    /// # Errors
    ///
    /// When they cannot be simulated to their steady state.
    pub fn caches(&self, factor: f64, policy: &str) -> Caches {
        let mut known = self.known.borrow_mut();
        known
            .entry((factor.to_bits(), policy.to_owned()))
            .or_insert_with(|| self.settle(factor, policy))
            .clone()
    }

    fn per_s(&self) -> f64 {
        self.rates.values().sum()
    }

    /// The most requests that a cache gets.
    fn simulated_max(&self) -> f64 {
        self.executed_bytes.map_or(SIMULATED_MAX, |bytes| {
            EXECUTED_MAX / (1.0 + bytes / BYTES_PER_COMMAND)
        })
    }

    /// A sample must have enough keys of each shape, or a few large ones would be missing or multiplied.
    fn least_share(&self) -> f64 {
        SAMPLED_KEYS_MIN / self.fewest_keys
    }

    fn run(
        &self,
        factor: f64,
        requests: f64,
        policy: &str,
        sizes: &[f64],
    ) -> Option<Vec<SteadyCache>> {
        let mut seconds = requests / (factor * self.per_s());
        // Keys that were stored together expire in waves, so each half lasts a whole number of TTLs.
        if (f64::MIN_POSITIVE..seconds / 2.0).contains(&self.longest_ttl_s) {
            seconds -= (seconds * (1.0 + 1e-9)) % (2.0 * self.longest_ttl_s);
        }
        let mut plan = self.plan.clone();
        for (phase, per_s) in &self.rates {
            let load = plan.phases[*phase].load_mut()?;
            (load.pace, load.until) = (
                Rate::Constant(per_s * factor),
                PhaseEnd::Count((per_s * factor * seconds).ceil() as u64),
            );
        }
        let affordable = self.simulated_max() / (requests + self.earlier_requests);
        // The unlimited cache is alone and evicts nothing, and its misses are the rarest.
        let share = if sizes == [f64::INFINITY] {
            affordable
        } else {
            USUAL_WORK * affordable
        };
        let share = share
            .clamp(self.least_share().min(affordable), affordable)
            .min(1.0);
        let caches = sizes.iter().map(|bytes| {
            Some(Measured::new(
                self.cache(policy, bytes * share, share)?,
                seconds,
            ))
        });
        self.count(plan, share, caches.collect::<Option<_>>()?)
    }

    /// All masters are one cache here, which has this `share` of their keys in so many `bytes`.
    fn cache(&self, policy: &str, bytes: f64, share: f64) -> Option<SimulatedCache> {
        let setting = CacheSetting {
            policy: Policy::named(policy).ok()?,
            size: CacheSize::Bytes {
                bytes: (bytes as u64).min(UNLIMITED_BYTES),
                server: Some(self.server),
            },
            parameters: parameters(&self.plan),
        };
        let cycle = expire_cycle(&self.plan, setting, share * self.plan.masters() as f64);
        Some(SimulatedCache::of(setting, self.plan.seed)?.with_expire_cycle(cycle))
    }

    /// Sends the requests of `plan` for this `share` of the keys to `caches`.
    fn count(&self, mut plan: Plan, share: f64, caches: Vec<Measured>) -> Option<Vec<SteadyCache>> {
        // Scaled-down traffic has only the simulated keys. Otherwise all requests are drawn, and most are dropped.
        let mut requested = KeySampling::new(share);
        if share < 1.0 && scaled_plan::applies(&plan) {
            let nominal_rate = Some(closed_loop_rate(&plan) * share);
            plan = Plan {
                nominal_rate,
                ..scaled_plan::down(&plan, share, Some(self.server))
            };
            requested = KeySampling::new(1.0);
        }
        let traces = Traces::default();
        let mut reader = PlanSteps::new(
            &plan,
            &traces,
            ValueSizes::new(&plan, Some(self.server), true),
        );
        reader.requested = requested;
        let with_values = |cache| (cache, Executor::new(Some(self.server), &plan.directives));
        let mut census = Census {
            caches: caches.into_iter().map(with_values).collect(),
            steps: PlanSteps::chunk(&plan, &traces, KeySampling::new(1.0)).ok()?,
            pattern_of: &classifier(&self.patterns),
            first_measured: *self.rates.keys().next()?,
        };
        drive(&mut reader, &mut census, &|_| ()).ok()??;
        Some(
            census
                .caches
                .into_iter()
                .map(|(cache, _)| cache.result(share))
                .collect(),
        )
    }

    fn settle(&self, factor: f64, policy: &str) -> Caches {
        let too_long = |cache| Unsettled {
            reason: "a simulation would take too long".to_owned(),
            cache,
        };
        let drawn_max =
            (self.simulated_max() / self.least_share()).clamp(self.simulated_max(), DRAWN_MAX);
        let affordable = drawn_max - self.earlier_requests;
        if self.has_new_keys {
            return Err(Unsettled {
                reason: "a longer simulation would run out of names for its `new` keys".to_owned(),
                cache: None,
            });
        } else if affordable < 1.0 || self.patterns.len() > u8::MAX.into() {
            return Err(too_long(None));
        }
        let within_ttl = self.longest_ttl_s * factor * self.per_s();
        let unlimited = |requests: f64| self.run(factor, requests, policy, &[f64::INFINITY])?.pop();
        if 2.0 * within_ttl.max(self.keys) > affordable {
            // The sizes of the keys still help.
            return Err(too_long(
                self.executed_bytes
                    .is_some()
                    .then(|| unlimited(affordable.min(self.simulated_max())))
                    .flatten(),
            ));
        }
        let mut requests = (REQUESTS_PER_KEY * self.keys)
            .max(REQUESTS_MIN)
            .max(2.0 * TTLS * within_ttl)
            .min(affordable);
        let mut cache = unlimited(requests).ok_or(too_long(None))?;

        let steady = if self.longest_ttl_s > 0.0 {
            EXPIRED_MAX
        } else {
            1.0 - FILLED
        };
        while cache.gained_bytes.abs() > steady.max(scatter(&cache)) * cache.bytes() {
            let more = (4.0 * requests).min(affordable);
            let Some(later) = (more > requests).then(|| unlimited(more)).flatten() else {
                return Err(still_changing(cache, requests / (factor * self.per_s())));
            };
            (requests, cache) = (more, later);
        }
        let limited = |sizes: &[f64]| {
            self.run(factor, requests, policy, sizes)
                .ok_or_else(|| too_long(Some(cache.clone())))
        };
        let mut caches = limited(&SIZES.map(|share| share * cache.bytes()))?;
        let more_sizes = sizes_at_cliffs(&caches, &cache);
        if !more_sizes.is_empty() {
            caches.extend(limited(&more_sizes)?);
            caches.sort_by(|a, b| a.bytes().total_cmp(&b.bytes()));
        }
        caches.push(cache);
        Ok(caches)
    }
}

/// Interpolates between `caches` of ascending sizes, for one with this `share` of the last one's memory. There are at least two.
pub fn at_share(caches: &[SteadyCache], share: f64) -> Vec<SimulatedPattern> {
    let last = caches.len() - 1;
    let bytes = share * caches[last].bytes();
    let larger = (1..last)
        .find(|cache| share < 1.0 && caches[*cache].bytes() > bytes)
        .unwrap_or(last);
    let [smaller, larger] = [&caches[larger - 1], &caches[larger]];
    let part = ((bytes - smaller.bytes()) / (larger.bytes() - smaller.bytes())).min(1.0);
    let between = |low: f64, high: f64| (1.0 - part) * low + part * high;
    let pairs = smaller.patterns.iter().zip(&larger.patterns);
    pairs
        .map(|(low, high)| SimulatedPattern {
            keys: between(low.keys, high.keys),
            bytes: between(low.bytes, high.bytes),
            misses_per_s: between(low.misses_per_s, high.misses_per_s),
            evicted_per_s: between(low.evicted_per_s, high.evicted_per_s),
        })
        .collect()
}

/// Returns sizes between those of the caches where the misses fall steeply, as they do when a sequence begins to fit.
fn sizes_at_cliffs(limited: &[SteadyCache], unlimited: &SteadyCache) -> Vec<f64> {
    let mut sizes = Vec::new();
    let most_misses = limited
        .iter()
        .map(SteadyCache::misses_per_s)
        .fold(f64::MIN_POSITIVE, f64::max);
    for (smaller, larger) in limited
        .iter()
        .zip(limited.iter().skip(1).chain([unlimited]))
    {
        let steps =
            ((smaller.misses_per_s() - larger.misses_per_s()) / (MISSES_STEP * most_misses)).ceil();
        let step_bytes = (larger.bytes() - smaller.bytes()) / steps;
        sizes.extend((1..steps as u32).map(|step| smaller.bytes() + f64::from(step) * step_bytes));
    }
    sizes
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_are_added_only_where_the_misses_fall_steeply() {
        let cache = |bytes, misses_per_s| SteadyCache {
            patterns: vec![SimulatedPattern {
                bytes,
                misses_per_s,
                ..Default::default()
            }],
            ..SteadyCache::default()
        };
        let limited = [cache(100.0, 100.0), cache(200.0, 98.0), cache(300.0, 60.0)];
        assert_eq!(
            sizes_at_cliffs(&limited, &cache(400.0, 60.0)),
            [225.0, 250.0, 275.0]
        );
    }
}
