//! Computes all numbers of a report once, for the text, HTML and JSON output.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::Serialize;

use super::application::ApplicationFigures;
use super::cluster_events::RecoveryFigures;
use super::key_frequency::DrawnFigures;
use super::lost_writes::ReadBackFigures;
use super::pubsub::DeliveryFigures;
use super::verified_values::VerifiedFigures;
use cachebench_model::plan::metric::PhaseMeasure;
use cachebench_model::plan::metric::RunMeasure;
use cachebench_model::recording::metric::{Scope, Selector, Times, phase_names};
use cachebench_model::recording::records::{
    Latency, Outcome, PhaseRecord, Recording, Repetition, VariantRecord,
};
use cachebench_model::stats::Summary;
use cachebench_verdicts::problems::failures::error_kinds;

/// The name and version of the report's JSON format.
pub const SCHEMA: &str = "cachebench.summary/1";

/// Confidence level of the intervals around means.
const LEVEL: f64 = 0.95;

/// The results of a run. Times are in seconds, sizes in bytes, ratios from 0 to 1.
#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
pub struct Figures {
    /// The name and version of this JSON format, [`SCHEMA`].
    pub schema: String,
    /// Name of the workload.
    pub workload: String,
    /// The question that the workload answers; empty if it has none.
    pub question: String,
    /// The result of the run in two or three sentences.
    pub answer: String,
    /// How the run ended: complete, interrupted or failed.
    pub outcome: Outcome,
    /// The server under test as given by the user, such as `embedded` or `spawn:redis-server`.
    pub target: String,
    /// Name and version of the server.
    pub server: String,
    /// The seed of all random choices.
    pub seed: u64,
    /// The results of each variant, in the order of the workload.
    #[serde(rename = "cells")]
    pub variants: Vec<VariantFigures>,
    /// The results of the workload's expectations, one per expectation and variant.
    pub expectations: Vec<ExpectationFigures>,
    /// Warnings that limit how far the results can be trusted.
    pub warnings: Vec<String>,
    /// The paths of the result files that were written.
    pub files: Vec<String>,
}

/// The results of a variant over all repetitions.
#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
pub struct VariantFigures {
    /// The variant's label.
    pub label: String,
    /// The number of repetitions of the variant.
    pub repetitions: usize,
    /// Survival rates of the key groups, in the order of the workload.
    pub survival: Vec<GroupFigures>,
    /// Share of the surviving keys that exact LRU would also have kept.
    pub fidelity: Option<Estimate>,
    /// Number of evicted keys per repetition, as counted by the server.
    pub evicted_keys: Option<Estimate>,
    /// The result of reading back all acknowledged writes at the end; absent if this was not requested.
    pub read_back: Option<ReadBackFigures>,
    /// Peak memory of the server in bytes, as reported by INFO.
    pub used_memory_bytes_max: Option<u64>,
    /// The results of the requests in all phases together.
    pub total: LoadFigures,
    /// The results of the requests in each phase.
    pub phases: Vec<LoadFigures>,
}

/// The survival rate of a group of keys.
#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
pub struct GroupFigures {
    /// The group's name.
    pub name: String,
    /// Share of the group's keys that were present at the end. Keys whose write was rejected count as missing.
    pub present: Option<Estimate>,
}

/// The requests of one phase, or of all phases.
#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
pub struct LoadFigures {
    /// The name of the phase, or `all` for the results of all phases together.
    pub name: String,
    /// Number of replies per repetition.
    pub operations: Option<Estimate>,
    /// Number of replies per second.
    pub throughput: Option<Estimate>,
    /// Number of scheduled requests per second; absent for a closed loop.
    pub offered_rate: Option<f64>,
    /// Hits divided by reads; absent if nothing was read.
    pub hit_ratio: Option<Estimate>,
    /// Number of failed requests per repetition, including those without a reply.
    pub errors: Option<Estimate>,
    /// Number of requests without a reply, per repetition.
    pub unanswered: Option<Estimate>,
    /// Errors by kind, over all repetitions. `in_flight` counts requests that had no reply at the end of their phase.
    pub errors_by_kind: BTreeMap<String, u64>,
    /// The full text of the first error with the general code `ERR`, or of the first error of the database.
    pub unspecific_error: Option<String>,
    #[serde(skip)]
    pub(super) failure_kinds: Vec<String>,
    /// Latency over all repetitions.
    pub latency: Option<LatencyFigures>,
    /// Results per operation; empty if the phase has only one operation.
    pub kinds: Vec<KindFigures>,
    /// Results per key space; empty if the phase reads only one key space.
    pub spaces: Vec<SpaceFigures>,
    /// 99th percentile of the delay between the scheduled time and the send; absent for a closed loop.
    pub lateness_p99_s: Option<f64>,
    /// Delivery of published messages; absent for phases that publish none, and for all phases together.
    pub delivery: Option<DeliveryFigures>,
    /// Recovery of the cluster from the events in the phase; absent for phases without events, and for all phases together.
    pub recovery: Option<RecoveryFigures>,
    /// What an application and its database did; absent for phases whose requests go to the cache itself, and for all
    /// phases together.
    pub application: Option<ApplicationFigures>,
    /// The result of checking read values against their checksums; absent for phases that check none, and for all
    /// phases together.
    pub verified: Option<VerifiedFigures>,
    /// How requests were distributed over keys; absent if that was not computed, and for all phases together.
    pub drawn: Option<DrawnFigures>,
}

/// The results of one operation, such as `get`, in a phase with several operations.
#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
pub struct KindFigures {
    /// The operation's name.
    pub name: String,
    /// Number of replies to this operation, per repetition.
    pub operations: Option<Estimate>,
    /// Latency over all repetitions.
    pub latency: Option<LatencyFigures>,
}

/// The results of one key space in a phase that reads several key spaces.
#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
pub struct SpaceFigures {
    /// The key space's name.
    pub name: String,
    /// Number of reads from this key space, per repetition.
    pub reads: Option<Estimate>,
    /// Hits divided by reads in this key space.
    pub hit_ratio: Option<Estimate>,
}

/// A latency distribution over all repetitions. A percentile of delivery times that falls on a lost delivery is infinite, and
/// null in JSON.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, JsonSchema)]
pub struct LatencyFigures {
    /// Median latency in seconds.
    #[schemars(with = "Option<f64>")]
    pub p50_s: f64,
    /// 99th percentile of the latency in seconds.
    #[schemars(with = "Option<f64>")]
    pub p99_s: f64,
    /// 99.9th percentile of the latency in seconds.
    #[schemars(with = "Option<f64>")]
    pub p999_s: f64,
    /// Maximum latency in seconds.
    pub max_s: f64,
}

/// Statistics of a metric that has one value per repetition.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, JsonSchema)]
pub struct Estimate {
    /// The number of repetitions in which the metric was measured.
    pub count: usize,
    /// The mean of the metric over all repetitions in which it was measured.
    pub mean: f64,
    /// The minimum of the metric over all repetitions in which it was measured.
    pub min: f64,
    /// The maximum of the metric over all repetitions in which it was measured.
    pub max: f64,
    /// The 95% confidence interval of the mean (Student's t); absent for a single repetition. It assumes that
    /// repetitions are independent and normally distributed.
    pub interval: Option<(f64, f64)>,
}

/// The result of one of the workload's expectations in one variant.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct ExpectationFigures {
    /// The label of the variant for which the expectation was checked.
    #[serde(rename = "cell")]
    pub variant: String,
    /// The expectation as written in the workload.
    pub text: String,
    /// The observed values, for example `67% > 12%`.
    pub observed: String,
    /// Whether the expectation was met.
    pub held: bool,
}

impl Figures {
    /// The number of expectations that were not met, including inconclusive ones.
    #[must_use]
    pub(crate) fn failed_expectations(&self) -> usize {
        self.expectations
            .iter()
            .filter(|expectation| !expectation.held)
            .count()
    }
}

pub(super) fn variants_of(recording: &Recording) -> Vec<VariantFigures> {
    let variants = recording.variants.iter();
    variants
        .map(|one| variant_figures(recording, one))
        .collect()
}

fn variant_figures(recording: &Recording, variant: &VariantRecord) -> VariantFigures {
    let of_run = |measure| Estimate::of(Selector::Run(measure), variant);
    let groups = recording.first_plan().survival.groups.iter().enumerate();
    let group = |(index, name): (usize, &str)| GroupFigures {
        name: name.to_owned(),
        present: of_run(RunMeasure::GroupSurvival(index)),
    };
    let is_probed = variant.repetitions.iter().any(|one| one.survival.is_some());
    let used_memory = Selector::Run(RunMeasure::UsedMemory).value(variant);
    VariantFigures {
        label: variant.label.clone(),
        repetitions: variant.repetitions.len(),
        survival: if is_probed {
            groups
                .map(|(index, one)| group((index, &one.name)))
                .collect()
        } else {
            Vec::new()
        },
        fidelity: of_run(RunMeasure::Fidelity),
        evicted_keys: of_run(RunMeasure::EvictedKeys),
        read_back: ReadBackFigures::of(recording, variant),
        used_memory_bytes_max: used_memory.map(|bytes| bytes as u64),
        total: load_figures("all", variant, Scope::ALL),
        phases: phase_names(&variant.repetitions)
            .into_iter()
            .map(|name| LoadFigures {
                delivery: DeliveryFigures::of(name, variant),
                recovery: RecoveryFigures::of(recording, name, variant),
                application: ApplicationFigures::of(recording, name, variant),
                verified: VerifiedFigures::of(name, variant),
                drawn: DrawnFigures::of(name, variant),
                ..load_figures(name, variant, Scope::phase(name))
            })
            .collect(),
    }
}

fn load_figures(name: &str, variant: &VariantRecord, scope: Scope<'_>) -> LoadFigures {
    let of = |measure| Estimate::of(scope.metric(measure), variant);
    let phases = || scope.phases(&variant.repetitions);
    let lateness = Times::merged(phases().filter_map(|phase| phase.lateness.as_ref()));
    LoadFigures {
        name: name.to_owned(),
        operations: of(PhaseMeasure::Operations),
        throughput: of(PhaseMeasure::Throughput),
        offered_rate: phases().find_map(|phase| phase.offered_rate),
        hit_ratio: of(PhaseMeasure::HitRatio),
        errors: of(PhaseMeasure::Errors),
        unanswered: of(PhaseMeasure::Unanswered),
        errors_by_kind: errors_by_kind(phases()),
        failure_kinds: phases()
            .flat_map(error_kinds)
            .collect::<BTreeSet<_>>()
            .into_iter()
            .collect(),
        unspecific_error: phases().find_map(|phase| phase.unspecific_error.clone()),
        latency: LatencyFigures::of(scope.latencies(&variant.repetitions)),
        kinds: kinds(variant, scope),
        spaces: spaces(variant, scope),
        lateness_p99_s: lateness.and_then(|times| times.percentile_s(99.0)),
        delivery: None,
        recovery: None,
        application: None,
        verified: None,
        drawn: None,
    }
}

fn errors_by_kind<'a>(phases: impl Iterator<Item = &'a PhaseRecord>) -> BTreeMap<String, u64> {
    let mut errors: BTreeMap<String, u64> = BTreeMap::new();
    for phase in phases {
        let kinds = phase
            .errors
            .iter()
            .map(|(kind, count)| (kind.as_str(), *count));
        for (kind, count) in kinds.chain([("in_flight", phase.in_flight)]) {
            let total = errors.entry(kind.to_owned()).or_default();
            *total = total.saturating_add(count);
        }
    }
    errors.retain(|_, count| *count > 0);
    errors
}

/// Returns the results for each operation in the phases of `scope`.
fn kinds(variant: &VariantRecord, scope: Scope<'_>) -> Vec<KindFigures> {
    let phases = scope.phases(&variant.repetitions);
    let names: BTreeSet<&String> = phases
        .flat_map(|phase| phase.latency_by_kind.keys())
        .collect();
    let kind = |name: &String| {
        let scope = scope.operation(name);
        KindFigures {
            name: name.clone(),
            operations: Estimate::of(scope.metric(PhaseMeasure::Operations), variant),
            latency: LatencyFigures::of(scope.latencies(&variant.repetitions)),
        }
    };
    names.into_iter().map(kind).collect()
}

/// Returns the results for each key space in the phases of `scope`.
fn spaces(variant: &VariantRecord, scope: Scope<'_>) -> Vec<SpaceFigures> {
    let phases = scope.phases(&variant.repetitions);
    let names: BTreeSet<&String> = phases
        .flat_map(|phase| phase.reads_by_space.keys())
        .collect();
    let space = |name: &String| {
        let metric = |measure| scope.space(name).metric(measure);
        let count = |measure, one: &Repetition| metric(measure).of_repetition(one);
        SpaceFigures {
            name: name.clone(),
            reads: estimate(variant, |one| {
                Some(count(PhaseMeasure::Hits, one)? + count(PhaseMeasure::Misses, one)?)
            }),
            hit_ratio: Estimate::of(metric(PhaseMeasure::HitRatio), variant),
        }
    };
    names.into_iter().map(space).collect()
}

impl LatencyFigures {
    pub(super) fn of(times: Option<Times>) -> Option<Self> {
        let times = times?;
        Some(Self {
            p50_s: times.percentile_s(50.0)?,
            p99_s: times.percentile_s(99.0)?,
            p999_s: times.percentile_s(99.9)?,
            max_s: times.max_s()?,
        })
    }
}

pub(super) fn latency<'a>(latencies: impl Iterator<Item = &'a Latency>) -> Option<LatencyFigures> {
    LatencyFigures::of(Times::merged(latencies))
}

impl Estimate {
    /// Returns the statistics of a metric whose repetitions combine as their mean. `None` if it was not measured, or if it is the
    /// time of a recovery that did not happen.
    pub(super) fn of(metric: Selector<'_>, variant: &VariantRecord) -> Option<Self> {
        let summary = metric.summary(variant)?;
        summary
            .mean
            .is_finite()
            .then(|| Self::from_summary(summary))
    }

    fn from_summary(summary: Summary) -> Self {
        Self {
            count: summary.count,
            mean: summary.mean,
            min: summary.min,
            max: summary.max,
            interval: summary.mean_interval(LEVEL),
        }
    }
}

/// Returns the statistics of a number that is no metric of the catalogue, over the repetitions for which `figure` returns a value.
pub(super) fn estimate(
    variant: &VariantRecord,
    figure: impl Fn(&Repetition) -> Option<f64>,
) -> Option<Estimate> {
    let values: Vec<f64> = variant.repetitions.iter().filter_map(figure).collect();
    Summary::of(&values).map(Estimate::from_summary)
}
