//! Tells after a run or a simulation whether its caches were warm.

use cachebench_model::plan::Capacity;
use cachebench_model::plan::Experiment;
use cachebench_model::plan::Plan;
use cachebench_model::plan::metric::{AnyMetric, PhaseMeasure, RunMeasure};
use cachebench_model::recording::records::{Recording, VariantRecord};
use cachebench_model::server_memory::ServerMemory;
use cachebench_planning::steady::unsteady::{self, Answered};
use cachebench_planning::steady::{Cache, Caches};
use cachebench_simulator::{CacheSetting, Policy, variants};
use cachebench_verdicts::findings::topic::Topic;
use cachebench_verdicts::findings::{phases, select};
use cachebench_verdicts::gate::expectations;
use cachebench_workload::POLICY;

/// Returns `None` unless the answer is a hit ratio or a memory figure of traffic that may have a steady state.
fn answered(recording: &Recording) -> Option<Answered> {
    let plan = recording.first_plan();
    let answer = unsteady::applies(recording).then(|| select::answer(recording))?;
    let deciding = answer.findings.first().and_then(|finding| finding.about);
    let metrics: Vec<_> = plan.named_metrics().chain(deciding).collect();
    let of_hits = metrics.iter().filter_map(|metric| match metric {
        AnyMetric::Phase(phase, _, PhaseMeasure::HitRatio | PhaseMeasure::Misses) => Some(*phase),
        _ => None,
    });
    let memory = metrics.iter().any(|metric| {
        matches!(
            metric,
            AnyMetric::Run(
                RunMeasure::UsedMemory | RunMeasure::FinalMemory | RunMeasure::EvictedKeys
            )
        )
    });
    let hit_ratio = answer.topic == Topic::HitRatio || of_hits.clone().next().is_some();
    // Of a cold and a warm phase, only the last has to be steady.
    let measured = phases::measured(plan);
    let last = measured
        .iter()
        .rfind(|phase| !hit_ratio || phase.load().is_some_and(|load| load.reads()))?;
    let phase = plan
        .phases
        .iter()
        .position(|phase| phase.name == last.name)?;
    (hit_ratio || memory).then_some(Answered {
        phase,
        hit_ratio,
        memory,
    })
}

/// The plan, the caches and the server of one pass of a simulation.
pub(crate) type Simulated = (Experiment, Vec<CacheSetting>, Option<ServerMemory>);

/// The variants of `recording` are those of all `passes`.
pub(crate) fn judge_simulation(recording: &mut Recording, passes: &[Simulated]) {
    let caches = passes.iter().flat_map(|(experiment, settings, server)| {
        let caches = Caches::new(experiment, settings, *server);
        (0..settings.len()).map(move |variant| Some(caches.get(variant)))
    });
    let caches: Vec<_> = caches.collect();
    // A sample can leave variants out.
    if caches.len() == recording.variants.len()
        && let Some(answered) = answered(recording)
    {
        unsteady::mark(recording, answered, &caches);
    }
    expectations::withdraw_unknown(recording);
}

pub(crate) fn judge_run(recording: &mut Recording, experiment: &Experiment) {
    if recording.parts.is_empty()
        && let Some(answered) = answered(recording)
    {
        let variants = experiment.plans().zip(&recording.variants);
        let caches: Vec<_> = variants
            .map(|(plan, record)| measured_cache(plan, record, recording))
            .collect();
        unsteady::mark(recording, answered, &caches);
    }
    expectations::withdraw_unknown(recording);
}

/// What the workload leaves open is as the server has shown it.
fn measured_cache<'a>(
    plan: &'a Plan,
    record: &VariantRecord,
    recording: &Recording,
) -> Option<Cache<'a>> {
    let shown = recording.server_of(&record.label);
    let usual = if plan.target.is_embedded() {
        cachebench_workload::eviction::default_server(plan)
    } else {
        ServerMemory::closest(&shown.name, &shown.version)
    };
    let server = variants::server_of(plan, Some(usual));
    let mut setting = variants::of_plan(plan, server).ok()?;
    if let (None, Some(policy)) = (plan.directive(POLICY), shown.configuration.get(POLICY)) {
        setting.policy = Policy::named(policy).ok()?;
    }
    let bytes = record.repetitions.first()?.maxmemory_bytes;
    if plan.capacity == Capacity::AsConfigured && bytes > 0 && !plan.target.is_embedded() {
        setting.size = variants::size(Capacity::Bytes(bytes), server);
    }
    Some(Cache {
        plan,
        setting,
        server,
    })
}
