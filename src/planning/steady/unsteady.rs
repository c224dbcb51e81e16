//! Finds out whether the caches of a run or a simulation were warm when they were measured.

use super::caches::{Cache, is_about_a_change, state};
use crate::described::steady_traffic::SteadyTraffic;
use cachebench_formulas::Pattern;
use cachebench_model::plan::Plan;
use cachebench_model::recording::records::{Outcome, Recording, Sample, VariantRecord};
use cachebench_model::recording::steady_state::{Relation, SteadyState};
use cachebench_model::{Family, PolicyKind};
use cachebench_simulator::CacheSize;
use cachebench_simulator::miniature::warming::{FILLED, NEAR};
use cachebench_simulator::miniature::{EXACT, NeverSteady, ROUGH};
use cachebench_simulator::smallest::has_refused_writes;

/// A warm cache is near its steady state, which a miniature has with some error. Only a greater distance is a sign of a short warm-up.
const HIT_RATIO_ERROR: f64 = NEAR + 0.0025;
const MEMORY_ERROR: f64 = 1.0 - FILLED + 0.05;
/// The share of the misses by which the formulas for a cache that evicts nothing can be off.
const MISSES_ERROR: f64 = 0.2;
/// After so many times the predicted warm-up, a difference has another cause.
const WARM_UPS: f64 = 2.0;
/// No policy has taken more than so many times as long as LRU, apart from the minutes in which LFU counters settle.
const LRU_WARM_UPS: f64 = 20.0;
const LFU_S: f64 = 1200.0;

/// What the answer of a recording is about.
#[derive(Debug, Clone, Copy)]
pub struct Answered {
    pub phase: usize,
    pub hit_ratio: bool,
    pub memory: bool,
}

/// Whether a recording can be compared with a steady state at all. This takes no time.
pub fn applies(recording: &Recording) -> bool {
    let plan: &Plan = recording.first_plan();
    recording.outcome == Outcome::Complete
        && !is_about_a_change(plan)
        && recording
            .variants
            .iter()
            .all(|variant| recording.unexplained_outages(variant).is_empty())
        && plan.scaling.is_none()
        && plan.loads().all(|load| load.recorded.is_none())
}

/// If one of the variants was not warm, gives each its steady state. There is an entry in `caches` for each.
pub fn mark(recording: &mut Recording, answered: Answered, caches: &[Option<Cache<'_>>]) {
    let is_real = recording.server.clock != "virtual";
    let judged: Vec<_> = recording
        .variants
        .iter()
        .zip(caches)
        .map(|(record, cache)| {
            let cache = (*cache)?;
            let phase = record.repetitions.first()?.phases.get(answered.phase)?;
            let requests = cache
                .plan
                .phases
                .get(answered.phase)?
                .load()?
                .until
                .count()
                .unwrap_or(phase.operations);
            let measured_per_s = (is_real && phase.elapsed_s > 0.0)
                .then(|| requests.max(1) as f64 / phase.elapsed_s);
            let traffic = cache.traffic(Some(answered.phase), measured_per_s)?;
            (traffic.fills && !traffic.changes).then_some(Judged {
                cache,
                traffic,
                record,
                answered,
            })
        })
        .collect();
    let is_unsteady = |state: &SteadyState| state.relation.is_unsteady();
    if !judged.iter().flatten().any(|judged| {
        (judged.may_be_young() || judged.may_have_waves())
            && judged.state(ROUGH).as_ref().is_some_and(is_unsteady)
    }) {
        return;
    }
    let states: Vec<_> = judged
        .iter()
        .map(|judged| judged.as_ref()?.state(judged.as_ref()?.effort()))
        .collect();
    if states.iter().flatten().any(is_unsteady) {
        for (variant, state) in recording.variants.iter_mut().zip(states) {
            if let Some(state) = state {
                variant.repetitions[0].phases[answered.phase].steady_state = Some(Box::new(state));
            }
        }
    }
}

struct Judged<'a> {
    cache: Cache<'a>,
    traffic: SteadyTraffic,
    record: &'a VariantRecord,
    answered: Answered,
}

impl Judged<'_> {
    /// The first hundredth of a phase cannot change its hit ratio by a point.
    fn warmed_s(&self) -> f64 {
        self.traffic.warmed_s + self.traffic.seconds / 100.0
    }

    /// The check takes a small part of the time of what it checks.
    fn effort(&self) -> f64 {
        (self.traffic.per_s * (self.traffic.warmed_s + self.traffic.seconds) / 50.0)
            .clamp(ROUGH, EXACT)
    }

    fn may_be_young(&self) -> bool {
        let setting = self.cache.setting;
        let lru_s = self.cache.miniature(&self.traffic).warm_with_lru_s();
        self.warmed_s()
            < match PolicyKind::of(setting.policy.name()).family {
                Family::Lru | Family::ExactLru => WARM_UPS * lru_s,
                Family::Lfu | Family::Frequency => LFU_S.max(LRU_WARM_UPS * lru_s),
                _ => LRU_WARM_UPS * lru_s,
            }
    }

    fn samples(&self) -> impl Iterator<Item = &Sample> {
        let repetitions = self.record.repetitions.iter();
        repetitions.flat_map(|repetition| &repetition.samples)
    }

    fn has_evicted(&self) -> bool {
        self.samples().any(|sample| sample.evicted_keys > 0)
    }

    /// Popular keys are all stored at the start. Unless they are evicted or renewed, they expire together for many TTLs.
    fn may_have_waves(&self) -> bool {
        let expires_together = |pattern: &Pattern| {
            pattern.usage.ttl_s < self.warmed_s()
                && pattern.usage.renews < 1.0
                && pattern
                    .classes
                    .iter()
                    .all(|class| class.deaths_per_s == 0.0)
        };
        !self.has_evicted() && self.traffic.patterns.iter().any(expires_together)
    }

    /// By how much the measured hit ratio is above the `steady` one, without the part that chance explains.
    fn excess_hits(&self, steady: f64) -> f64 {
        let phase = &self.cache.plan.phases[self.answered.phase];
        let counted = self.record.reads_in(|name| name == phase.name);
        let reads = (counted.hits + counted.misses) as f64;
        let measured = counted.hits as f64 / reads;
        let variance = (steady * (1.0 - steady)).max(measured * (1.0 - measured));
        let chance = 3.0 * (variance / reads).sqrt();
        ((measured - steady).abs() - chance)
            .max(0.0)
            .copysign(measured - steady)
    }

    /// The number of keys is comparable on any server, and in a simulation that counts no bytes.
    fn lacks_keys(&self, steady_keys: f64) -> bool {
        let least = (1.0 - MEMORY_ERROR) * steady_keys - 3.0 * steady_keys.sqrt();
        let most = self.samples().map(|sample| sample.keys).max();
        most.is_some_and(|keys| (keys as f64) < least)
    }

    fn state(&self, effort: f64) -> Option<SteadyState> {
        let setting = self.cache.setting;
        let miniature = self.cache.miniature(&self.traffic);
        let steady = match miniature.steady_and_warm_up(effort) {
            Err(NeverSteady::RefusesWrites)
                if self.traffic.obstacle.is_none() && !has_refused_writes(self.record) =>
            {
                let full = miniature.with_lru().steady(ROUGH).ok()?;
                let state = state(&self.traffic, &full, Relation::RefusesWritesLater);
                return (self.warmed_s() < full.warm_s).then_some(SteadyState {
                    hit_ratio: None,
                    ..state
                });
            }
            steady => steady.ok()?,
        };
        let mut state = state(&self.traffic, &steady, Relation::Reached);
        let (excess_hits, miss_ratio) = match state.hit_ratio {
            Some(hit_ratio) if self.answered.hit_ratio => {
                (self.excess_hits(hit_ratio), 1.0 - hit_ratio)
            }
            _ => (0.0, 0.0),
        };
        let is_young = self.warmed_s() < steady.warm_s;
        let mut error = HIT_RATIO_ERROR;
        if !is_young && steady.is_full && matches!(setting.size, CacheSize::Bytes { .. }) {
            error += 3.0 * self.traffic.chance_of_sizes(steady.keys, miss_ratio);
        }
        if self.traffic.obstacle.is_some() {
            let is_filling = is_young && excess_hits < -error;
            return is_filling.then_some(SteadyState {
                relation: Relation::Filling,
                hit_ratio: None,
                ..state
            });
        }
        // The last keys that are still missing after a warm-up can only lower the hit ratio, so a higher one has no such excuse.
        let is_in_a_wave = self.may_have_waves()
            && !steady.is_full
            && !is_young
            && excess_hits.abs() > MISSES_ERROR * miss_ratio
            && !(-HIT_RATIO_ERROR..=0.0).contains(&excess_hits);
        state.relation = if is_in_a_wave {
            Relation::ExpiryWaves
        } else if self.warmed_s() >= WARM_UPS * steady.warm_s {
            Relation::Reached
        } else if excess_hits.abs() > error {
            Relation::OtherHitRatio
        } else if self.answered.memory && self.lacks_keys(steady.keys) && !self.has_evicted() {
            Relation::LessMemory
        } else {
            Relation::Reached
        };
        Some(state)
    }
}
