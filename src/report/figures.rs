//! Computes all numbers of a report once, for the text, HTML and JSON output.

use std::collections::{BTreeMap, BTreeSet};

use hdrhistogram::Histogram;
use schemars::JsonSchema;
use serde::Serialize;

use super::application::ApplicationFigures;
use super::clients;
use super::cluster_events::RecoveryFigures;
use super::expectations;
use super::headline;
use super::key_frequency::DrawnFigures;
use super::lost_writes::ReadBackFigures;
use super::pubsub::DeliveryFigures;
use super::verified_values::VerifiedFigures;
use crate::recording::model::{
    Latency, Outcome, PhaseRecord, Recording, Repetition, VariantRecord,
};
use crate::stats::{Summary, percentile_s, pool};

#[doc(hidden)]
pub use crate::old_paths::in_report_figures::*;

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
    /// The result of the run in one or two sentences.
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

/// A latency distribution over all repetitions.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, JsonSchema)]
pub struct LatencyFigures {
    /// Median latency in seconds.
    pub p50_s: f64,
    /// 99th percentile of the latency in seconds.
    pub p99_s: f64,
    /// 99.9th percentile of the latency in seconds.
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
    /// Computes all numbers that a report about `recording` shows.
    #[must_use]
    pub fn of(recording: &Recording) -> Self {
        let variants: Vec<VariantFigures> = recording
            .variants
            .iter()
            .map(|variant| variant_figures(recording, variant))
            .collect();
        Self {
            schema: SCHEMA.to_owned(),
            workload: recording.plan.name.clone(),
            question: recording.plan.question.clone(),
            answer: clients::answer(recording).unwrap_or_else(|| headline::headline(&variants)),
            outcome: recording.outcome.clone(),
            target: recording.server.target.clone(),
            server: recording.server.product(),
            seed: recording.plan.seed,
            variants,
            expectations: expectations::rows(recording),
            warnings: recording.warnings.clone(),
            files: Vec::new(),
        }
    }

    /// The number of expectations that were not met.
    #[must_use]
    pub fn failed_expectations(&self) -> usize {
        self.expectations
            .iter()
            .filter(|expectation| !expectation.held)
            .count()
    }
}

fn variant_figures(recording: &Recording, variant: &VariantRecord) -> VariantFigures {
    let groups = recording.plan.survival.groups.iter().enumerate();
    let group = |(index, name): (usize, &str)| GroupFigures {
        name: name.to_owned(),
        present: estimate(variant, |one| {
            one.survival.as_ref()?.groups.get(index)?.share()
        }),
    };
    let is_probed = variant.repetitions.iter().any(|one| one.survival.is_some());
    let samples = variant.repetitions.iter().flat_map(|one| &one.samples);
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
        fidelity: estimate(variant, |one| Some(one.survival.as_ref()?.fidelity)),
        evicted_keys: estimate(variant, |one| Some(one.samples.last()?.evicted_keys as f64)),
        read_back: ReadBackFigures::of(recording, variant),
        used_memory_bytes_max: samples.map(|sample| sample.used_memory_bytes).max(),
        total: load_figures("all", variant, |_| true),
        phases: phase_names(variant)
            .into_iter()
            .map(|name| LoadFigures {
                delivery: DeliveryFigures::of(name, variant),
                recovery: RecoveryFigures::of(recording, name, variant),
                application: ApplicationFigures::of(recording, name, variant),
                verified: VerifiedFigures::of(name, variant),
                drawn: DrawnFigures::of(name, variant),
                ..load_figures(name, variant, |phase| phase.name == name)
            })
            .collect(),
    }
}

/// Returns the names of the phases that sent requests, in the order in which they ran.
fn phase_names(variant: &VariantRecord) -> Vec<&str> {
    let mut names: Vec<&str> = Vec::new();
    for phase in variant
        .repetitions
        .iter()
        .flat_map(|one| &one.phases)
        .filter(|phase| phase.due > 0 || phase.operations > 0)
    {
        if !names.contains(&phase.name.as_str()) {
            names.push(&phase.name);
        }
    }
    names
}

fn load_figures(
    name: &str,
    variant: &VariantRecord,
    is_wanted: impl Fn(&PhaseRecord) -> bool,
) -> LoadFigures {
    let wanted = |one: &Repetition| -> Vec<PhaseRecord> {
        one.phases
            .iter()
            .filter(|phase| is_wanted(phase))
            .cloned()
            .collect()
    };
    let sum = |one: &Repetition, get: fn(&PhaseRecord) -> u64| {
        wanted(one).iter().map(get).fold(0, u64::saturating_add)
    };
    let began = |one: &Repetition| one.phases.iter().any(&is_wanted);
    let phases = || {
        variant
            .repetitions
            .iter()
            .flat_map(|one| &one.phases)
            .filter(|phase| is_wanted(phase))
    };
    LoadFigures {
        name: name.to_owned(),
        operations: estimate(variant, |one| {
            began(one).then(|| sum(one, |phase| phase.operations) as f64)
        }),
        throughput: estimate(variant, |one| rate(&wanted(one))),
        offered_rate: phases().filter_map(|phase| phase.offered_rate).next(),
        hit_ratio: estimate(variant, |one| {
            let hits = sum(one, |phase| phase.hits);
            ratio(hits, hits.saturating_add(sum(one, |phase| phase.misses)))
        }),
        errors: estimate(variant, |one| {
            began(one).then(|| sum(one, PhaseRecord::failed) as f64)
        }),
        unanswered: estimate(variant, |one| {
            began(one).then(|| sum(one, PhaseRecord::unanswered) as f64)
        }),
        errors_by_kind: errors_by_kind(phases()),
        unspecific_error: phases().find_map(|phase| phase.unspecific_error.clone()),
        latency: latency(phases().map(|phase| &phase.latency)),
        kinds: kinds(variant, &is_wanted),
        spaces: spaces(variant, &is_wanted),
        lateness_p99_s: pooled(
            phases().filter_map(|phase| phase.lateness.as_ref()?.histogram().ok()),
        )
        .map(|one| percentile_s(&one, 99.0)),
        delivery: None,
        recovery: None,
        application: None,
        verified: None,
        drawn: None,
    }
}

impl LoadFigures {
    /// Lists the kinds of errors in a phase. An error with the general code `ERR` and one of the database are quoted in full.
    pub(super) fn failures(&self) -> String {
        let kinds = self.errors_by_kind.keys();
        let said = kinds.map(|kind| match (kind.as_str(), &self.unspecific_error) {
            ("ERR" | "database", Some(text)) => text.as_str(),
            ("in_flight", _) => "no reply before the phase ended",
            (kind, _) => kind,
        });
        said.collect::<Vec<_>>().join(", ")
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

/// Returns the replies per second. Pauses between phases do not count as time, and parallel phases count once.
fn rate(phases: &[PhaseRecord]) -> Option<f64> {
    let (mut elapsed_s, mut until_s) = (0.0, 0.0_f64);
    for phase in phases {
        let end_s = phase.started_s + phase.elapsed_s;
        elapsed_s += (end_s - phase.started_s.max(until_s)).max(0.0);
        until_s = until_s.max(end_s);
    }
    let operations: f64 = phases.iter().map(|phase| phase.operations as f64).sum();
    (elapsed_s > 0.0).then(|| operations / elapsed_s)
}

/// Returns the results for each operation, summed over all phases for which `is_wanted` is true.
fn kinds(variant: &VariantRecord, is_wanted: &impl Fn(&PhaseRecord) -> bool) -> Vec<KindFigures> {
    let wanted = |one: &'_ Repetition| -> Vec<PhaseRecord> {
        let phases = one.phases.iter().filter(|phase| is_wanted(phase));
        phases.cloned().collect()
    };
    let phases: Vec<PhaseRecord> = variant.repetitions.iter().flat_map(wanted).collect();
    let names: BTreeSet<&String> = phases
        .iter()
        .flat_map(|phase| phase.latency_by_kind.keys())
        .collect();
    let kind = |name: &String| KindFigures {
        name: name.clone(),
        operations: estimate(variant, |one| {
            let phases = wanted(one);
            let counts = phases
                .iter()
                .filter_map(|phase| phase.operations_by_kind.get(name));
            Some(counts.fold(0_u64, |sum, count| sum.saturating_add(*count)) as f64)
        }),
        latency: latency(
            phases
                .iter()
                .filter_map(|phase| phase.latency_by_kind.get(name)),
        ),
    };
    names.into_iter().map(kind).collect()
}

/// Returns the results for each key space, summed over all phases for which `is_wanted` is true.
fn spaces(variant: &VariantRecord, is_wanted: &impl Fn(&PhaseRecord) -> bool) -> Vec<SpaceFigures> {
    let reads = |one: &Repetition, name: &str| {
        let phases = one.phases.iter().filter(|phase| is_wanted(phase));
        let reads = phases.filter_map(|phase| phase.reads_by_space.get(name));
        reads.fold((0_u64, 0_u64), |(hits, all), reads| {
            (hits + reads.hits, all + reads.hits + reads.misses)
        })
    };
    let phases = variant.repetitions.iter().flat_map(|one| &one.phases);
    let names: BTreeSet<&String> = phases
        .filter(|phase| is_wanted(phase))
        .flat_map(|phase| phase.reads_by_space.keys())
        .collect();
    let space = |name: &String| SpaceFigures {
        name: name.clone(),
        reads: estimate(variant, |one| Some(reads(one, name).1 as f64)),
        hit_ratio: estimate(variant, |one| {
            let (hits, all) = reads(one, name);
            ratio(hits, all)
        }),
    };
    names.into_iter().map(space).collect()
}

pub(super) fn latency<'a>(latencies: impl Iterator<Item = &'a Latency>) -> Option<LatencyFigures> {
    let pooled = pooled(latencies.filter_map(|latency| latency.histogram().ok()))?;
    let at = |percentile| percentile_s(&pooled, percentile);
    Some(LatencyFigures {
        p50_s: at(50.0),
        p99_s: at(99.0),
        p999_s: at(99.9),
        max_s: at(100.0),
    })
}

fn pooled(histograms: impl Iterator<Item = Histogram<u64>>) -> Option<Histogram<u64>> {
    pool(histograms).filter(|pooled| !pooled.is_empty())
}

fn ratio(part: u64, whole: u64) -> Option<f64> {
    (whole > 0).then(|| part as f64 / whole as f64)
}

/// Returns the statistics of a metric over the repetitions for which `figure` returns a value.
pub(super) fn estimate(
    variant: &VariantRecord,
    figure: impl Fn(&Repetition) -> Option<f64>,
) -> Option<Estimate> {
    let values: Vec<f64> = variant.repetitions.iter().filter_map(figure).collect();
    let summary = Summary::of(&values)?;
    let Summary {
        count,
        mean,
        min,
        max,
        ..
    } = summary;
    Some(Estimate {
        count,
        mean,
        min,
        max,
        interval: summary.mean_interval(LEVEL),
    })
}
