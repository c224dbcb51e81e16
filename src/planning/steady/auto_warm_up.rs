//! Gives each phase with `warm_up: auto` its length. It is predicted, so that all variants and all runs get the same requests.

use super::caches::Caches;
use crate::described::steady_traffic::SteadyTraffic;
use cachebench_model::limits::AUTO_WARM_UP_REQUESTS;
use cachebench_model::plan::Experiment;
use cachebench_model::plan::metric::{AnyMetric, Part};
use cachebench_model::plan::{Expectation, PhaseEnd, Plan};
use cachebench_model::server_memory::ServerMemory;
use cachebench_model::stats::format;
use cachebench_simulator::miniature::ROUGH;
use cachebench_simulator::miniature::warming::MARGIN;
use cachebench_simulator::{CacheSetting, variants};

/// Without a `count` or a `for`, a run waits at most so long for a phase with a rate.
const WAIT_MAX_S: f64 = 3600.0;

/// Resolves them for a run. The limit of a running server is unknown here, so it gets the warm-up of an unlimited one, which is the longest.
pub fn for_run(mut experiment: Experiment) -> Experiment {
    let mut phases = experiment.first().phases.iter();
    if !phases.any(|phase| phase.lasts_until_steady) {
        return experiment;
    }
    let server = Some(ServerMemory::USUAL);
    for mut load in experiment.by_load() {
        let settings = variants::of_workload(&load, server).unwrap_or_default();
        resolve(&mut load, &settings, server, true);
        for variant in load.variants {
            if let Some(index) = experiment.index_of(&variant.label) {
                experiment.variants[index] = variant;
            }
        }
    }
    experiment
}

/// Shortens the automatic warm-ups of one load to what its slowest cache needs. With `waits`, a rate takes real time.
pub fn resolve(
    experiment: &mut Experiment,
    settings: &[CacheSetting],
    server: Option<ServerMemory>,
    waits: bool,
) {
    let plan = experiment.first().clone();
    let mut warnings = Vec::new();
    for phase in (0..plan.phases.len()).filter(|phase| plan.phases[*phase].lasts_until_steady) {
        let slowest = needed_requests(Caches::new(experiment, settings, server), phase);
        let name = &plan.phases[phase].name;
        let Some(((needed, traffic), load)) = slowest.zip(plan.phases[phase].load()) else {
            warnings.push(format!("the length of the warm-up `{name}` cannot be predicted, so it lasts up to its limit; give it a `count`"));
            continue;
        };
        let mut limit = traffic.seconds * traffic.per_s;
        if waits && load.is_open_loop() && load.until == PhaseEnd::Count(AUTO_WARM_UP_REQUESTS) {
            limit = limit.min(WAIT_MAX_S * traffic.per_s);
        }
        if needed > limit {
            warnings.push(format!(
                "the warm-up `{name}` ends at its limit of {} requests, but the cache needs about {}; raise its `count`, or use `cachebench simulate --steady`",
                format::estimated_count(limit),
                format::estimated_count(needed)
            ));
        }
        warnings.extend(traffic.obstacle.map(|obstacle| {
            format!("the length of the warm-up `{name}` is only an estimate, because {obstacle}")
        }));
        let count = (rounded_up(MARGIN * needed).min(limit.round()) as u64)
            .min(load.until.count().unwrap_or(u64::MAX))
            .max(1);
        let until = load
            .until
            .elapsed()
            .map_or(PhaseEnd::Count(count), |elapsed| PhaseEnd::Either {
                count,
                elapsed,
            });
        for plan in experiment.plans_mut() {
            if let Some(load) = plan.phases[phase].load_mut() {
                load.until = until;
            }
            shorten_traffic(plan, phase, count);
        }
    }
    for plan in experiment.plans_mut() {
        plan.warnings.extend_from_slice(&warnings);
    }
}

/// Returns how many times as long `phase` must be to warm up all `caches`.
pub(crate) fn needed_factor(caches: Caches<'_>, phase: usize) -> Option<f64> {
    let (needed, traffic) = needed_requests(caches, phase)?;
    Some(needed / (traffic.seconds * traffic.per_s))
}

/// Returns the requests of `phase` after which the slowest of the `caches` is warm, and so is each key space that the workload asks about.
fn needed_requests(caches: Caches<'_>, phase: usize) -> Option<(f64, SteadyTraffic)> {
    let plan = caches.plan();
    let is_asked = |space: usize| {
        let mut metrics = plan
            .answer_metrics()
            .chain(plan.expect.iter().flat_map(Expectation::metrics));
        metrics.any(
            |metric| matches!(metric, AnyMetric::Phase(_, Part::Space(own), _) if own == space),
        )
    };
    let needs = caches.for_each(|cache| {
        let traffic = cache.traffic(Some(phase), None)?;
        let miniature = cache.miniature(&traffic);
        let warm_s = match miniature.steady_and_warm_up(ROUGH) {
            Ok(steady) => {
                let asked = steady
                    .patterns
                    .iter()
                    .zip(&traffic.spaces)
                    .filter(|(_, space)| is_asked(**space));
                asked
                    .map(|(pattern, _)| pattern.warm_s)
                    .fold(steady.warm_s, f64::max)
            }
            Err(_) => miniature.with_lru().warm_with_lru_s(),
        };
        Some((warm_s * traffic.per_s, traffic))
    });
    needs
        .into_iter()
        .flatten()
        .max_by(|a, b| a.0.total_cmp(&b.0))
}

/// Coarse steps keep the requests the same when the workload or the prediction changes a little.
fn rounded_up(requests: f64) -> f64 {
    let unit = 10_f64.powf(requests.max(1000.0).log10().floor());
    [1.0, 2.0, 3.0, 5.0]
        .into_iter()
        .map(|digit| digit * unit)
        .find(|round| *round >= requests)
        .unwrap_or(10.0 * unit)
}

/// Later `traffic` phases go on with the keys that the shorter one has created.
fn shorten_traffic(plan: &mut Plan, phase: usize, count: u64) {
    if let Some(traffic) = &mut plan.key_traffic
        && let Some(place) = traffic.phases.iter().position(|(index, _)| *index == phase)
        && let [(_, before), (_, after), ..] = traffic.phases[place..]
    {
        let saved = (after - before).saturating_sub(count);
        traffic.phases[place + 1..]
            .iter_mut()
            .for_each(|(_, before)| *before -= saved);
    }
}
