//! `simulate --steady`: a recording in which the busiest measured phase has the counts of its steady state.

use std::thread;

use super::ages;
use super::caches::{Cache, Caches, is_about_a_change, state};
use crate::described::steady_traffic::SteadyTraffic;
use cachebench_model::plan::metric::{AnyMetric, Part, PhaseMeasure, RunMeasure};
use cachebench_model::plan::modes::Mode;
use cachebench_model::plan::{Capacity, Expectation, Plan};
use cachebench_model::recording::records::{
    Reads, Recording, Repetition, Sample, VariantRecord, reads_by_space,
};
use cachebench_model::recording::steady_state::Relation;
use cachebench_model::recording::warning::Warning;
use cachebench_simulator::miniature::{EXACT, NeverSteady, ROUGH, Steady};
use cachebench_simulator::{CacheSize, Policy, SimulateError, buffered_replies, steady_caches};
use cachebench_workload::POLICY;

/// A curve has so many sizes, each half of the next.
const SIZES: u32 = 8;
/// A difference in the hit ratio below this is not worth a warning.
const NOTABLE: f64 = 0.01;
/// A search simulates its warm-up a dozen times, which takes about a minute with so many requests.
const SIMULATED_WARM_UP_MAX: f64 = 1e7;

fn refusal(obstacle: &str) -> SimulateError {
    SimulateError::Directive(format!(
        "the steady state cannot be computed, because {obstacle}; leave --steady out, and give the workload a long warm-up. \
         For a trace, use `cachebench plan TRACE --traffic 1x`"
    ))
}

fn traffic(cache: Cache<'_>) -> Result<SteadyTraffic, SimulateError> {
    Mode::Simulate
        .check(cache.plan)
        .map_err(SimulateError::Directive)?;
    if !cache.plan.events.is_empty() {
        return Err(refusal("the workload has `events`"));
    }
    if !cache.plan.stop_if.is_empty() {
        return Err(refusal("the workload has `stop_if`"));
    }
    let traffic = cache
        .traffic(None, None)
        .ok_or_else(|| refusal("the workload does not generate all of its requests for keys"))?;
    traffic
        .obstacle
        .map_or(Ok(traffic), |obstacle| Err(refusal(obstacle)))
}

fn is_about_reads(metric: AnyMetric, phase: usize) -> bool {
    matches!(metric, AnyMetric::Phase(own, Part::Whole | Part::Space(_), PhaseMeasure::HitRatio | PhaseMeasure::Hits | PhaseMeasure::Misses | PhaseMeasure::MissRate) if own == phase)
}

/// Whether `metric` is the eviction age of all keys or of a key space.
fn is_known_age(plan: &Plan, metric: AnyMetric) -> bool {
    let AnyMetric::Run(RunMeasure::EvictionAge(age)) = metric else {
        return false;
    };
    age.group.is_none_or(|group| {
        plan.survival
            .groups
            .get(group)
            .is_some_and(|group| ages::space_of(plan, group).is_some())
    })
}

fn is_computed(plan: &Plan, metric: AnyMetric, phase: usize) -> bool {
    is_about_reads(metric, phase)
        || is_known_age(plan, metric)
        || metric == AnyMetric::Phase(phase, Part::Whole, PhaseMeasure::Errors)
        || matches!(
            metric,
            AnyMetric::Run(
                RunMeasure::UsedMemory
                    | RunMeasure::FinalMemory
                    | RunMeasure::BytesPerKey
                    | RunMeasure::EvictedKeys
            )
        )
}

/// Whether the steady state tells all that the plan asks, so that a search for a size needs no other simulation. A workload with a
/// warm-up of its own length is still simulated if that is quick, because released results have the metrics of each phase.
pub fn answers(caches: Caches<'_>) -> bool {
    let is_slow_to_simulate = |traffic: SteadyTraffic| {
        let unlimited = caches.get(0).with_size(CacheSize::Unlimited);
        let warm_s = unlimited.miniature(&traffic).warm_with_lru_s();
        warm_s > traffic.warmed_s && warm_s * traffic.per_s > SIMULATED_WARM_UP_MAX
    };
    let is_automatic = caches
        .plan()
        .phases
        .iter()
        .any(|phase| phase.lasts_until_steady);
    let plan = caches.plan();
    let is_preferred = |traffic: SteadyTraffic| {
        let mut expected = plan.expect.iter().flat_map(Expectation::metrics);
        expected.all(|metric| is_about_reads(metric, traffic.phase) || is_known_age(plan, metric))
            && (is_automatic || is_slow_to_simulate(traffic))
    };
    tells_all(caches) && traffic(caches.get(0)).is_ok_and(is_preferred)
}

/// Whether the caches have a steady state with all metrics that their plan names.
pub fn tells_all(caches: Caches<'_>) -> bool {
    let plan = caches.plan();
    let has_metrics = |traffic: SteadyTraffic| {
        let mut named = plan
            .expect
            .iter()
            .flat_map(Expectation::metrics)
            .chain(plan.answer_metrics());
        !traffic.changes && named.all(|metric| is_computed(plan, metric, traffic.phase))
    };
    !is_about_a_change(plan)
        && !plan.asks_for_survival()
        && caches
            .settings
            .iter()
            .all(|setting| matches!(setting.policy, Policy::Eviction(_)))
        && traffic(caches.get(0)).is_ok_and(has_metrics)
}

/// Powers of two up to the first size that holds all keys of a variant, in keys or in bytes. Empty if no size does.
fn sizes(cache: Cache<'_>, traffic: &SteadyTraffic) -> Vec<Capacity> {
    let Ok(all) = cache
        .with_size(CacheSize::Unlimited)
        .miniature(traffic)
        .steady(ROUGH)
    else {
        return Vec::new();
    };
    let halved = |most: u64| (0..SIZES).rev().map(move |halvings| most >> halvings);
    match cache.setting.size {
        CacheSize::Keys(_) => halved(all.keys.ceil() as u64)
            .filter(|keys| *keys > 0)
            .map(Capacity::Keys)
            .collect(),
        // An empty server takes about 1 MB.
        _ => halved(
            (all.used_bytes as u64)
                .clamp(2 << 20, 1 << 48)
                .next_power_of_two(),
        )
        .filter(|bytes| *bytes > 1 << 20)
        .map(Capacity::Bytes)
        .collect(),
    }
}

/// The sizes to compare if nobody gives any.
///
/// # Errors
///
/// When the traffic has no steady state.
pub fn usual_sizes(caches: Caches<'_>) -> Result<Vec<Capacity>, SimulateError> {
    Ok(sizes(caches.get(0), &traffic(caches.get(0))?))
}

/// The hit ratios of other sizes, for the first variant of each policy.
fn curves(caches: Caches<'_>) -> Vec<Option<Vec<(u64, f64)>>> {
    caches.for_each(|cache| {
        let setting = cache.setting;
        let same_policy = || {
            caches
                .settings
                .iter()
                .filter(|other| other.policy == setting.policy)
        };
        if same_policy().next() != Some(&setting) {
            return None;
        }
        let traffic = traffic(cache).ok()?;
        let point = |capacity: Capacity| {
            let (Capacity::Keys(amount) | Capacity::Bytes(amount)) = capacity else {
                return None;
            };
            let size = steady_caches::resized(setting.size, capacity)?;
            same_policy()
                .all(|known| known.size != size)
                .then_some(())?;
            let steady = cache
                .with_size(size)
                .miniature(&traffic)
                .steady(ROUGH)
                .ok()?;
            Some((
                amount,
                state(&traffic, &steady, Relation::Computed).hit_ratio?,
            ))
        };
        Some(
            sizes(cache, &traffic)
                .into_iter()
                .filter_map(point)
                .collect::<Vec<_>>(),
        )
    })
}

/// Like [`recording`], with the hit ratios of other sizes.
///
/// # Errors
///
/// Those of [`recording`], and when all caches refuse writes, or one whose expectations would go unchecked. The hit ratio of such a
/// cache depends on which keys came first.
pub fn recording_with_curves(caches: Caches<'_>) -> Result<Recording, SimulateError> {
    let (recording, curves) = thread::scope(|scope| {
        let curves = scope.spawn(|| curves(caches));
        (recording(caches), curves.join())
    });
    let curves = curves.unwrap_or_else(|panic| std::panic::resume_unwind(panic));
    let mut recording = recording?;
    if !recording.first_plan().expect.is_empty() {
        check_writes(&recording)?;
    }
    for (variant, curve) in recording.variants.iter_mut().zip(curves) {
        let mut phases = variant
            .repetitions
            .iter_mut()
            .flat_map(|repetition| &mut repetition.phases);
        if let Some((state, curve)) = phases
            .find_map(|phase| phase.steady_state.as_mut())
            .zip(curve)
        {
            state.curve = curve;
        }
    }
    leave_out_refusing(&mut recording)?;
    Ok(recording)
}

/// The hit ratio of the first cache; 0 if it refuses writes.
///
/// # Errors
///
/// When the traffic has no steady state.
pub fn hit_ratio(caches: Caches<'_>, effort: f64) -> Result<f64, SimulateError> {
    let traffic = traffic(caches.get(0))?;
    let steady = caches.get(0).miniature(&traffic).steady(effort).ok();
    Ok(steady
        .and_then(|steady| state(&traffic, &steady, Relation::Computed).hit_ratio)
        .unwrap_or(0.0))
}

/// # Errors
///
/// When the traffic or a cache has no steady state. A cache that refuses writes is a result.
pub fn recording(caches: Caches<'_>) -> Result<Recording, SimulateError> {
    with_effort(caches, EXACT)
}

/// Like [`recording`], with the effort [`ROUGH`] or [`EXACT`].
///
/// # Errors
///
/// Those of [`recording`].
pub(crate) fn with_effort(caches: Caches<'_>, effort: f64) -> Result<Recording, SimulateError> {
    let results = caches.for_each(|cache| {
        let traffic = traffic(cache)?;
        match cache.miniature(&traffic).steady(effort) {
            Err(NeverSteady::Grows) => Err(SimulateError::Directive("new keys without a TTL pile up for ever in an unlimited cache; give them a `ttl`, or add --capacity".to_owned())),
            Err(NeverSteady::NeedsAllRequests) => Err(SimulateError::Directive("scripts and belady have no steady state, because they need the real requests; leave such a policy out".to_owned())),
            steady => Ok((traffic, steady.ok())),
        }
    });
    let results = results.into_iter().collect::<Result<Vec<_>, _>>()?;
    let mut experiment = caches.experiment.clone();
    let mut warnings = Vec::new();
    let phase = results.first().map_or(0, |(traffic, _)| traffic.phase);
    let is_checked = |expectation: &Expectation| {
        expectation
            .metrics()
            .all(|metric| is_computed(caches.plan(), metric, phase))
    };
    for unchecked in caches
        .plan()
        .expect
        .iter()
        .filter(|expectation| !is_checked(expectation))
    {
        warnings.push(format!(
            "`{}` was not checked, because the steady state does not tell it; leave --steady out",
            unchecked.text
        ));
    }
    for (variant, (traffic, steady)) in experiment.variants.iter().zip(&results) {
        if steady.as_ref().is_some_and(|steady| !steady.has_settled) {
            warnings.push(format!("the hit ratio of `{}` was still changing at the end of its simulation, so it can be off by a point or more", variant.label));
        }
        if !traffic.has_rate
            && traffic
                .patterns
                .iter()
                .any(|pattern| pattern.usage.ttl_s.is_finite())
        {
            warnings.push(format!("keys expire, so the results depend on the assumed {:.0} requests/s; give the phase a `rate`", traffic.per_s));
        }
    }
    warnings.extend(replies(caches, &results));
    warnings.extend(large_values(caches, &results));
    warnings.dedup();
    for plan in experiment.plans_mut() {
        plan.expect.retain(is_checked);
        plan.survival = plan.written_survival();
        plan.survival.probe = false;
        plan.following = Default::default();
        // The other phases have no results.
        for (index, own) in plan.phases.iter_mut().enumerate() {
            own.is_warm_up = index != phase;
        }
    }
    let mut recording =
        steady_caches::recording(&experiment, caches.settings, &|variant, repetition| {
            let (traffic, steady) = &results[variant];
            complete(
                repetition,
                experiment.plan(variant),
                traffic,
                steady.as_ref(),
            );
        });
    recording.warn(warnings);
    Ok(recording)
}

/// Says so if the hit ratio depends on which keys have the largest values.
fn large_values(caches: Caches<'_>, results: &[(SteadyTraffic, Option<Steady>)]) -> Option<String> {
    let mut all = caches.settings.iter().zip(results);
    let depends_on_chance = all.any(|(setting, (traffic, steady))| {
        let (CacheSize::Bytes { .. }, Some(steady)) = (setting.size, steady) else {
            return false;
        };
        let hit_ratio = state(traffic, steady, Relation::Computed).hit_ratio;
        steady.is_full && traffic.chance_of_sizes(steady.keys, hit_ratio.unwrap_or(0.0)) > NOTABLE
    });
    let text = "a few large values take much of the memory, so the hit ratio depends on which keys have them. It can be a point or more \
                away from this average; leave --steady out to simulate the keys of this workload";
    depends_on_chance.then(|| text.to_owned())
}

/// Says so if a real server would evict many keys for the buffers of replies.
fn replies(caches: Caches<'_>, results: &[(SteadyTraffic, Option<Steady>)]) -> Option<String> {
    let mut all = caches.settings.iter().zip(results);
    all.find_map(|(setting, (traffic, steady))| {
        let CacheSize::Bytes { bytes, server } = setting.size else {
            return None;
        };
        server?.model()?;
        let phase = &caches.plan().phases[traffic.phase];
        buffered_replies(
            phase,
            traffic.reply_bytes,
            steady.as_ref()?.used_bytes,
            bytes,
        )
    })
}

fn check_writes(recording: &Recording) -> Result<(), SimulateError> {
    let mut variants = recording.variants.iter();
    let Some(variant) = variants.find(|variant| variant.steady_state().is_none()) else {
        return Ok(());
    };
    Err(SimulateError::Directive(format!(
        "the cache `{}` refuses writes, so no steady state is computed: it {}",
        variant.label,
        why_refusing(variant)
    )))
}

fn why_refusing(variant: &VariantRecord) -> &'static str {
    let policy = variant
        .directives
        .iter()
        .find(|directive| directive.name == POLICY);
    let policy = policy.map(|policy| cachebench_formulas::policy::Policy(policy.value.clone()));
    if policy.is_none_or(|policy| policy.evicts_nothing() || policy.evicts_only_with_ttl()) {
        "fills up with keys that it may not evict; choose a policy such as allkeys-lru or a larger --capacity, or simulate a workload \
         file without --steady"
    } else {
        "has no room for a single key beside the empty server, which takes about 1 MB; choose a larger --capacity"
    }
}

/// Replaces the caches that refuse writes by a warning, because they have no figures.
///
/// # Errors
///
/// When all caches refuse writes.
pub fn leave_out_refusing(recording: &mut Recording) -> Result<(), SimulateError> {
    let refuses = |variant: &VariantRecord| variant.steady_state().is_none();
    if recording.variants.iter().all(refuses) {
        return check_writes(recording);
    }
    while let Some(index) = recording.variants.iter().position(refuses) {
        let variant = recording.variants.remove(index);
        let label = &variant.label;
        recording.experiment.variants.remove(index);
        recording
            .expectations
            .retain(|verdict| verdict.variant != *label);
        recording.warnings.push(Warning::remark(&format!(
            "`{label}` is left out, because it refuses writes: it {}",
            why_refusing(&variant)
        )));
    }
    Ok(())
}

/// Without a `steady` state, the cache refuses writes.
fn complete(
    repetition: &mut Repetition,
    plan: &Plan,
    traffic: &SteadyTraffic,
    steady: Option<&Steady>,
) {
    let count = |per_s: f64| (per_s * traffic.seconds).round() as u64;
    let record = &mut repetition.phases[traffic.phase];
    (record.operations, record.due) = (count(traffic.per_s).max(1), count(traffic.per_s).max(1));
    let Some(steady) = steady else {
        record.errors.insert("OOM".to_owned(), record.operations);
        return;
    };
    let reads = |counts: &dyn Fn(usize) -> bool| {
        let own = (0..traffic.patterns.len()).filter(|place| counts(traffic.spaces[*place]));
        let misses = count(
            own.clone()
                .map(|place| steady.patterns[place].misses_per_s)
                .sum(),
        );
        Reads {
            hits: count(own.map(|place| traffic.patterns[place].reads_per_s()).sum())
                .saturating_sub(misses),
            misses,
        }
    };
    Reads {
        hits: record.hits,
        misses: record.misses,
    } = reads(&|_| true);
    let by_space: Vec<_> = (0..plan.keys.spaces.len())
        .map(|space| reads(&|own| own == space))
        .collect();
    record
        .reads_by_space
        .extend(reads_by_space(&plan.keys, &by_space));
    let state = state(traffic, steady, Relation::Computed);
    if plan
        .named_metrics()
        .any(|metric| is_known_age(plan, metric))
    {
        repetition.fates = Some(Box::new(ages::record(plan, traffic, steady)));
    }
    repetition.samples = vec![Sample {
        at_s: 0.0,
        used_memory_bytes: state.used_memory_bytes,
        rss_bytes: 0,
        keys: state.keys,
        evicted_keys: count(steady.evicted_per_s).max(steady.is_full.into()),
        expired_keys: 0,
        hits: record.hits,
        misses: record.misses,
        cpu_s: 0.0,
    }];
    record.steady_state = Some(Box::new(state));
}
