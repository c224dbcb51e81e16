//! Lets the measured phases of a workload go on in the simulator until the cache is steady.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::time::Duration;

use super::stages::{self, Stage};
use super::streams::Streams;
use super::usage::Ttls;
use cachebench_model::plan::{Action, KeyChoice, KeyDistribution, Load, PhaseEnd, Plan, Rate};
use cachebench_model::server_memory::ServerMemory;
use cachebench_model::stats::format;
use cachebench_simulator::key_effects::KeyEffects;
use cachebench_simulator::long_run::LongRun;
use cachebench_simulator::miniature::warming::{FILLED, TTLS};
use cachebench_sizing::fit::described::DescribedPattern;
use cachebench_sizing::fit::simulation::{Simulator, SteadyCache, Unsettled};
use cachebench_traces::key_pattern::matching::classifier;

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

type Caches = Result<Vec<SteadyCache>, Unsettled>;

#[derive(Debug)]
pub(super) struct WorkloadSimulator {
    /// It ends with the measured phases.
    plan: Plan,
    /// The indices of these phases, with their rates.
    rates: BTreeMap<usize, f64>,
    per_s: f64,
    earlier_requests: f64,
    server: ServerMemory,
    patterns: Vec<String>,
    keys: f64,
    longest_ttl_s: f64,
    executes: bool,
    has_new_keys: bool,
    /// The most requests that a cache gets, and that are drawn for it.
    simulated_max: f64,
    drawn_max: f64,
    /// The share of the keys that has enough of each shape.
    least_share: f64,
    known: RefCell<BTreeMap<(u64, String), Caches>>,
}

/// The relative scatter of a cache's memory. The number of keys that come and go scatters by its square root.
fn scatter(cache: &SteadyCache) -> f64 {
    let keys: f64 = cache.patterns.iter().map(|pattern| pattern.keys).sum();
    2.0 / keys.max(100.0).sqrt()
}

/// Whether the load reads its newest keys most. That ends when the inserts have reached the end of the key space.
fn follows_inserts(load: &Load) -> bool {
    let mut operations = load.operations.iter();
    operations.any(|operation| operation.key == KeyChoice::New)
        && matches!(
            load.order,
            KeyDistribution::Latest { .. } | KeyDistribution::Exponential(_)
        )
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

impl WorkloadSimulator {
    /// The last of the `stages` is the measured one.
    pub(super) fn new(
        plan: &Plan,
        stages: &[Stage<'_>],
        effects: &KeyEffects,
        streams: &Streams,
        patterns: &[DescribedPattern],
        server: ServerMemory,
    ) -> Option<Self> {
        let (measured, earlier) = stages.split_last()?;
        let ttls = streams
            .all
            .iter()
            .flat_map(|stream| stream.effects())
            .flat_map(|effect| [effect.creates, effect.new_ttl]);
        let keys: f64 = patterns
            .iter()
            .flat_map(|pattern| &pattern.classes)
            .map(|class| class.keys)
            .sum();
        let executes = effects.omissions.conditions || effects.omissions.growth;
        let largest = patterns
            .iter()
            .map(|pattern| pattern.network_bytes)
            .fold(0.0, f64::max);
        let simulated_max = if executes {
            EXECUTED_MAX / (1.0 + largest / BYTES_PER_COMMAND)
        } else {
            SIMULATED_MAX
        };
        // A sample must have enough keys of each shape, or a few large ones would be missing or multiplied.
        let of_shape = |shape| {
            let alike = streams.all.iter().filter(|stream| stream.shape == shape);
            alike.map(|stream| stream.count()).sum::<u64>()
        };
        let fewest = streams
            .all
            .iter()
            .map(|stream| of_shape(stream.shape))
            .min()? as f64;
        Some(Self {
            plan: up_to(plan, measured.last()?.phase),
            rates: measured
                .iter()
                .map(|sender| (sender.phase, sender.per_s))
                .collect(),
            per_s: stages::per_s(measured),
            earlier_requests: earlier.iter().flatten().map(|sender| sender.requests).sum(),
            server,
            patterns: patterns
                .iter()
                .map(|pattern| pattern.name.clone())
                .collect(),
            keys,
            longest_ttl_s: ttls
                .flatten()
                .map(|ttl| Ttls::of(ttl).mean_s)
                .filter(|ttl_s| ttl_s.is_finite())
                .fold(0.0, f64::max),
            executes,
            has_new_keys: streams.all.iter().any(|stream| !stream.first.is_empty())
                || measured.iter().any(|sender| follows_inserts(sender.load)),
            simulated_max,
            drawn_max: (simulated_max * fewest / SAMPLED_KEYS_MIN).clamp(simulated_max, DRAWN_MAX),
            least_share: SAMPLED_KEYS_MIN / fewest,
            known: RefCell::default(),
        })
    }

    fn run(
        &self,
        factor: f64,
        requests: f64,
        policy: &str,
        sizes: &[f64],
    ) -> Option<Vec<SteadyCache>> {
        let mut seconds = requests / (factor * self.per_s);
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
        let pattern_of = classifier(&self.patterns);
        let affordable = self.simulated_max / (requests + self.earlier_requests);
        // The unlimited cache is alone and evicts nothing, and its misses are the rarest.
        let share = if sizes == [f64::INFINITY] {
            affordable
        } else {
            USUAL_WORK * affordable
        };
        let run = LongRun {
            plan: &plan,
            first_measured: *self.rates.keys().next()?,
            seconds,
            server: self.server,
            share: share
                .clamp(self.least_share.min(affordable), affordable)
                .min(1.0),
            executes: self.executes,
            pattern_of: &pattern_of,
        };
        run.caches(policy, sizes)
    }

    fn settle(&self, factor: f64, policy: &str) -> Caches {
        let too_long = |cache| Unsettled {
            reason: "a simulation would take too long".to_owned(),
            cache,
        };
        let affordable = self.drawn_max - self.earlier_requests;
        if self.has_new_keys {
            return Err(Unsettled {
                reason: "a longer simulation would run out of names for its `new` keys".to_owned(),
                cache: None,
            });
        } else if affordable < 1.0 || self.patterns.len() > u8::MAX.into() {
            return Err(too_long(None));
        }
        let within_ttl = self.longest_ttl_s * factor * self.per_s;
        let unlimited = |requests: f64| self.run(factor, requests, policy, &[f64::INFINITY])?.pop();
        if 2.0 * within_ttl.max(self.keys) > affordable {
            // The sizes of the keys still help.
            return Err(too_long(
                self.executes
                    .then(|| unlimited(affordable.min(self.simulated_max)))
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
                return Err(still_changing(cache, requests / (factor * self.per_s)));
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

/// Returns `plan` up to the phase `last`, without the work that changes no key.
fn up_to(plan: &Plan, last: usize) -> Plan {
    let mut plan = plan.clone();
    plan.phases.truncate(last + 1);
    plan.survival.probe = false;
    for phase in plan.phases.iter_mut().filter(|phase| phase.publishes()) {
        phase.action = Action::Pause(Duration::ZERO);
    }
    plan
}

impl Simulator for WorkloadSimulator {
    fn caches(&self, factor: f64, policy: &str) -> Caches {
        let mut known = self.known.borrow_mut();
        known
            .entry((factor.to_bits(), policy.to_owned()))
            .or_insert_with(|| self.settle(factor, policy))
            .clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_are_added_only_where_the_misses_fall_steeply() {
        let cache = |bytes, misses_per_s| SteadyCache {
            patterns: vec![cachebench_sizing::fit::simulation::SimulatedPattern {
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
