//! The metrics of a recording in the formats of two services that keep the history of benchmarks: github-action-benchmark (its tools
//! `customSmallerIsBetter` and `customBiggerIsBetter`) and Bencher (Bencher Metric Format, version 0).

use std::collections::BTreeMap;

use serde::Serialize;

use cachebench_model::plan::metric::{AnyMetric, Part, PhaseMeasure, RunMeasure, Topic};
use cachebench_model::plan::{Better, Plan, Unit};
use cachebench_model::recording::metric::Selector;
use cachebench_model::recording::records::Recording;
use cachebench_model::stats::Summary;

/// The value of a metric in a variant.
#[derive(Debug)]
pub struct Exported {
    /// The workload, and the variant if there are several.
    run: String,
    /// The phase, and its operation or key space; empty for a metric of the whole run.
    parts: Vec<String>,
    measure: String,
    metric: AnyMetric,
    summary: Summary,
}

/// An entry for github-action-benchmark.
#[derive(Debug, Serialize)]
pub struct Entry {
    name: String,
    unit: &'static str,
    value: f64,
    #[serde(skip_serializing_if = "Option::is_none")]
    range: Option<String>,
    extra: String,
}

/// A metric for Bencher.
#[derive(Debug, Serialize)]
pub struct BencherMetric {
    value: f64,
    #[serde(skip_serializing_if = "Option::is_none")]
    lower_value: Option<f64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    upper_value: Option<f64>,
}

/// The metrics that have a better direction, without the counts of which a ratio or a rate says more.
pub fn usual(plan: &Plan) -> Vec<AnyMetric> {
    use PhaseMeasure::{HitRatio, Hits, Misses, Operations};
    let loads = plan.phases.iter().enumerate();
    let loads = loads.filter(|(_, phase)| phase.load().is_some());
    let of_phases = loads.flat_map(|(phase, _)| {
        let whole = PhaseMeasure::usual().filter(|one| !matches!(one, Operations | Hits | Misses));
        // Bytes change together with the throughput and the hit ratio, so they would repeat every alert.
        let whole =
            whole.filter(|one| one.topic() != Topic::Bytes && *one != PhaseMeasure::ByteMissRatio);
        let whole = whole.filter(|measure| !measure.is_momentary());
        let spaces = (0..plan.keys.spaces.len()).map(|space| (Part::Space(space), HitRatio));
        let parts = whole.map(|measure| (Part::Whole, measure)).chain(spaces);
        parts.map(move |(part, measure)| AnyMetric::Phase(phase, part, measure))
    });
    let of_run = RunMeasure::with_groups(&plan.survival.group_names()).into_iter();
    let of_run = of_run.filter(|one| !matches!(one, RunMeasure::GroupSurvivors(_)));
    let all = of_phases.chain(of_run.map(AnyMetric::Run));
    all.filter(|one| one.definition().better != Better::Neither)
        .collect()
}

/// The values of `metrics` in all variants that have measured them. They can be infinite.
pub fn values(recording: &Recording, metrics: &[AnyMetric]) -> Vec<Exported> {
    let plan = recording.first_plan();
    let of_variants = recording.variants.iter().flat_map(|variant| {
        metrics.iter().filter_map(move |&metric| {
            let (parts, measure) = name(plan, metric)?;
            Some(Exported {
                run: match recording.variants.len() {
                    1 => plan.name.clone(),
                    _ => format!("{}/{}", plan.name, variant.label),
                },
                parts,
                measure,
                metric,
                summary: Selector::of(plan, metric)?.summary(variant)?,
            })
        })
    });
    of_variants.collect()
}

fn name(plan: &Plan, metric: AnyMetric) -> Option<(Vec<String>, String)> {
    let (phase, part, measure) = match metric {
        AnyMetric::Phase(phase, part, measure) => (plan.phases.get(phase)?, part, measure),
        AnyMetric::Run(measure) => {
            return Some((Vec::new(), measure.name(&plan.survival.group_names())));
        }
    };
    let part = match part {
        Part::Whole => None,
        Part::Operation(index) => Some(&phase.load()?.operations.get(index)?.name),
        Part::Space(index) => Some(&plan.keys.spaces.get(index)?.name),
    };
    let parts = std::iter::once(&phase.name).chain(part).cloned();
    Some((parts.collect(), measure.name()))
}

impl Exported {
    /// The name in objectives behind that of the run, as in `shop/mix.hit_ratio`.
    pub fn name(&self) -> String {
        let parts = self.parts.iter().chain([&self.measure]);
        let parts: Vec<&str> = parts.map(String::as_str).collect();
        format!("{}/{}", self.run, parts.join("."))
    }

    pub fn is_finite(&self) -> bool {
        self.summary.mean.is_finite()
    }

    /// The unit in both formats, and its number in a base unit. Bencher's own measure `latency` is in nanoseconds.
    fn unit(&self) -> (&'static str, f64) {
        match self.metric.definition().unit {
            Unit::Share => ("%", 100.0),
            Unit::Seconds => ("ns", 1e9),
            Unit::Bytes => ("bytes", 1.0),
            Unit::Rate => ("ops/s", 1.0),
            Unit::Count => ("count", 1.0),
        }
    }

    /// `value` in the unit of the formats, without the noise that the conversion leaves in the last digits.
    fn converted(&self, value: f64) -> f64 {
        (value * self.unit().1 * 1e6).round() / 1e6
    }

    fn has_spread(&self) -> bool {
        self.summary.count > 1 && self.summary.max.is_finite()
    }
}

/// The entries of the metrics that are `better` in one direction, because a file of github-action-benchmark has only one.
pub fn for_github(recording: &Recording, all: &[Exported], better: Better) -> Vec<Entry> {
    let wanted = all
        .iter()
        .filter(|one| one.metric.definition().better == better);
    wanted
        .map(|one| {
            let (unit, _) = one.unit();
            let deviation = one.converted(one.summary.standard_deviation);
            Entry {
                name: one.name(),
                unit,
                value: one.converted(one.summary.mean),
                range: one.has_spread().then(|| format!("± {deviation:.2}")),
                extra: format!(
                    "{}\n{}",
                    one.metric.definition().meaning(),
                    recording.of_all_servers(|server| server.product())
                ),
            }
        })
        .collect()
}

/// The metrics by benchmark and measure. A phase is a benchmark, so that one threshold for a measure covers all phases.
pub fn for_bencher(all: &[Exported]) -> BTreeMap<String, BTreeMap<String, BencherMetric>> {
    let mut benchmarks: BTreeMap<String, BTreeMap<String, BencherMetric>> = BTreeMap::new();
    for one in all {
        let (mut parts, mut measure) = (one.parts.clone(), one.measure.replace(['.', '_'], "-"));
        match one.metric {
            AnyMetric::Phase(_, _, PhaseMeasure::LatencyMean) => "latency".clone_into(&mut measure),
            // The name of a measure has at most 64 characters, so that of the user's group belongs to the benchmark.
            AnyMetric::Run(RunMeasure::GroupSurvival(_)) => {
                parts.extend(
                    one.measure
                        .split_once('.')
                        .map(|(_, group)| group.to_owned()),
                );
                "survival".clone_into(&mut measure);
            }
            _ => {}
        }
        parts.insert(0, one.run.clone());
        let metric = BencherMetric {
            value: one.converted(one.summary.mean),
            lower_value: one.has_spread().then_some(one.converted(one.summary.min)),
            upper_value: one.has_spread().then_some(one.converted(one.summary.max)),
        };
        benchmarks
            .entry(parts.join("/"))
            .or_default()
            .insert(measure, metric);
    }
    benchmarks
}
