//! Tells after a run or a simulation whether its caches were warm.

use cachebench_model::plan::Capacity;
use cachebench_model::plan::Experiment;
use cachebench_model::plan::metric::{AnyMetric, PhaseMeasure, RunMeasure};
use cachebench_model::recording::records::Recording;
use cachebench_model::server_memory::ServerMemory;
use cachebench_planning::steady::Caches;
use cachebench_planning::steady::unsteady::{self, Answered};
use cachebench_simulator::{CacheSetting, Policy, variants};
use cachebench_verdicts::findings::topic::Topic;
use cachebench_verdicts::findings::{phases, select};
use cachebench_workload::{POLICY, directive};

/// Returns `None` unless the answer is a hit ratio or a memory figure of traffic that may have a steady state.
fn answered(recording: &Recording) -> Option<Answered> {
    let plan = recording.first_plan();
    let answer = unsteady::applies(recording).then(|| select::answer(recording))?;
    let deciding = answer.findings.first().and_then(|finding| finding.about);
    let metrics: Vec<_> = plan.answer_metrics().chain(deciding).collect();
    let of_hits = metrics.iter().filter_map(|metric| match metric {
        AnyMetric::Phase(phase, _, PhaseMeasure::HitRatio | PhaseMeasure::Misses) => Some(*phase),
        _ => None,
    });
    let memory = metrics.iter().any(|metric| {
        matches!(
            metric,
            AnyMetric::Run(RunMeasure::UsedMemory | RunMeasure::FinalMemory)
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
    let all = passes.iter().flat_map(|(experiment, settings, server)| {
        (0..settings.len()).map(move |place| (Caches::new(experiment, settings, *server), place))
    });
    // A sample can leave variants out.
    if all.clone().count() == recording.variants.len()
        && let Some(answered) = answered(recording)
    {
        unsteady::mark(recording, answered, |variant| all.clone().nth(variant));
    }
}

pub(crate) fn judge_run(recording: &mut Recording, experiment: &Experiment) {
    if !recording.parts.is_empty() {
        return;
    }
    let Some(answered) = answered(recording) else {
        return;
    };
    let all: Vec<_> = (0..recording.variants.len())
        .map(|variant| {
            let alone = experiment.only_variant(variant);
            let own = alone.first();
            let shown = recording.server_of(&recording.variants[variant].label);
            let server = Some(if own.target.is_embedded() {
                cachebench_workload::eviction::default_server(own).memory()
            } else {
                ServerMemory::closest(&shown.name, &shown.version)
            });
            let mut settings = variants::of_workload(&alone, server).ok()?;
            let setting = settings.first_mut()?;
            // What the workload leaves open is as the server has shown it.
            if let (None, Some(policy)) = (directive(own, POLICY), shown.configuration.get(POLICY))
            {
                setting.policy = Policy::named(policy).ok()?;
            }
            if let (Capacity::AsConfigured, bytes @ 1..) = (
                own.capacity,
                recording.variants[variant]
                    .repetitions
                    .first()?
                    .maxmemory_bytes,
            ) && own.target.is_external()
            {
                setting.size = variants::size(Capacity::Bytes(bytes), server);
            }
            Some((alone, settings, server))
        })
        .collect();
    unsteady::mark(recording, answered, |variant| {
        let (experiment, settings, server) = all.get(variant)?.as_ref()?;
        Some((Caches::new(experiment, settings, *server), variant))
    });
}
