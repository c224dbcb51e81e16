//! Lists the value of every metric under its name in expectations, for the JSON output of `run` and `report`.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Serialize;

use super::figures::Figures;
use super::node_latency::NodeLatency;
use super::stalls::PhaseStalls;
use cachebench_model::plan::Plan;
use cachebench_model::plan::metric::{AnyMetric, PhaseMeasure, RunMeasure};
use cachebench_model::recording::metric::{Scope, Selector, phase_names};
use cachebench_model::recording::records::{Recording, VariantRecord};
use cachebench_model::recording::search::Found;
use cachebench_traces::usage::table::KeyTable;
use cachebench_verdicts::findings::Finding;

/// The values of metrics, by the label of their variant and then by their name.
pub type MetricsByVariant = BTreeMap<String, BTreeMap<String, Option<f64>>>;

/// The results of a run. Times are in seconds, sizes in bytes, ratios from 0 to 1.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(title = "Figures")]
pub struct WithMetrics {
    #[serde(flatten)]
    figures: Figures,
    /// For the label of each variant, the metrics that it has measured, by their names in expectations, such as
    /// `mix.latency.p99`. The time of a recovery that did not happen, or of a lost delivery, is null. So is an optimal hit ratio that
    /// is unknown.
    metrics: MetricsByVariant,
    /// What the answer rests on. The first finding answers the question.
    findings: Vec<Finding>,
    /// The result of each search for the highest rate; absent without one.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    highest_rates: Vec<Found>,
    /// The stalls of each measured phase that had any; absent without one.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    stalls: Vec<PhaseStalls>,
    /// The latency of each node in each measured phase; absent for a single server.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    nodes: Vec<NodeLatency>,
    /// Whose bytes the sizes in bytes are, and how to get those of a real server; absent if they are a real server's.
    #[serde(skip_serializing_if = "Option::is_none")]
    memory_note: Option<&'static str>,
    /// Present if latency and throughput are those of batches, and not of single commands.
    #[serde(skip_serializing_if = "Option::is_none")]
    latency_note: Option<&'static str>,
    /// The table by key pattern of each trace or log of MONITOR that was replayed.
    pub key_patterns: Vec<KeyTable>,
}

impl WithMetrics {
    pub fn of(recording: &Recording, figures: Figures) -> Self {
        Self {
            findings: super::headline::of(recording).findings,
            figures,
            metrics: by_variant(recording),
            highest_rates: recording.variants.iter().flat_map(Found::all).collect(),
            stalls: PhaseStalls::all(recording),
            nodes: NodeLatency::all(recording),
            memory_note: super::whose_bytes::note(recording),
            latency_note: super::load::batch_note(recording),
            key_patterns: Vec::new(),
        }
    }
}

pub(crate) fn by_variant(recording: &Recording) -> MetricsByVariant {
    let variants = recording.variants.iter();
    variants
        .map(|variant| {
            (
                variant.label.clone(),
                values(recording.first_plan(), variant),
            )
        })
        .collect()
}

fn values(plan: &Plan, variant: &VariantRecord) -> BTreeMap<String, Option<f64>> {
    let of_phase = |phase, measure: PhaseMeasure| {
        let name = format!("{phase}.{}", measure.name());
        (name, Scope::phase(phase).metric(measure))
    };
    let phases = phase_names(&variant.repetitions).into_iter();
    let of_phases =
        phases.flat_map(|phase| PhaseMeasure::usual().map(move |one| of_phase(phase, one)));
    let timed = plan
        .timed_goals()
        .into_iter()
        .filter_map(|(phase, goal)| Some(of_phase(&plan.phases.get(phase)?.name, goal)));
    let groups = &plan.survival.group_names();
    let named = plan.named_metrics().filter_map(|metric| match metric {
        AnyMetric::Run(measure) => Some(measure),
        AnyMetric::Phase(..) => None,
    });
    // The patterns of a trace follow the survival groups.
    let followed = variant
        .repetitions
        .iter()
        .find_map(|one| one.fates.as_ref());
    let patterns = followed
        .iter()
        .flat_map(|fates| fates.groups.iter().skip(groups.len()));
    let of_run = RunMeasure::with_groups(groups).into_iter().chain(named);
    let groups = &Vec::from_iter(
        groups
            .iter()
            .copied()
            .chain(patterns.map(|one| one.name.as_str())),
    );
    let of_run = of_run.chain(RunMeasure::of_fates(groups.len()));
    let of_run = of_run.map(|measure| (measure.name(groups), Selector::Run(measure)));
    let measured = of_phases
        .chain(timed)
        .chain(of_run)
        .filter_map(|(name, metric)| {
            let value = metric.value(variant)?;
            Some((name, value.is_finite().then_some(value)))
        });
    // Scripts read the optimum of each phase with reads, so it keeps its field where it is unknown.
    let has_reads = |phase: &str| {
        Scope::phase(phase)
            .metric(PhaseMeasure::HitRatio)
            .value(variant)
            .is_some()
    };
    let optima = phase_names(&variant.repetitions)
        .into_iter()
        .filter(|phase| plan.key_statistics && has_reads(phase));
    let ideal = PhaseMeasure::IdealHitRatio.name();
    let mut all: BTreeMap<_, _> = optima
        .map(|phase| (format!("{phase}.{ideal}"), None))
        .collect();
    all.extend(measured);
    all
}
