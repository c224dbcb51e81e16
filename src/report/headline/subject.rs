//! A metric as the subject of a sentence.

use super::model::{Series, Topic};
use super::run::in_phase;
use super::words::quoted;
use cachebench_model::SurvivalExt as _;
use cachebench_model::plan::metric::{self, AnyMetric, Part, PhaseMeasure, RunMeasure};
use cachebench_model::plan::{Plan, Unit};
use cachebench_model::recording::metric::{Scope, Selector};
use cachebench_model::recording::records::VariantRecord;
use cachebench_verdicts::difference::chance;
use cachebench_verdicts::findings::ranking;

#[derive(Debug, Clone)]
pub(crate) struct Subject<'a> {
    pub(crate) selector: Selector<'a>,
    pub(crate) phase: Option<&'a str>,
    /// `None` if the plan has no such phase or key space.
    pub(super) metric: Option<AnyMetric>,
    /// Such as `hit ratio`.
    pub(super) noun: String,
    /// Such as ` of “sessions”`; empty if the metric is about all requests.
    pub(super) part: String,
    /// Such as ` in phase “mix”`.
    pub(super) place: String,
    /// The name of the key space or of the operation.
    part_name: &'a str,
    /// Such as `keys that were read`, if the metric is the share of these keys that is still present.
    pub(super) kept: Option<String>,
    /// What the workload calls the metric.
    label: Option<String>,
}

impl<'a> Subject<'a> {
    /// Returns the metrics that the workload names as its `answer`.
    pub(super) fn named_by(plan: &'a Plan) -> Vec<Self> {
        let metrics = plan.answer_metrics();
        metrics.filter_map(|one| Self::of(plan, one)).collect()
    }

    pub(crate) fn of(plan: &'a Plan, metric: AnyMetric) -> Option<Self> {
        let (phase, part, measure) = match metric {
            AnyMetric::Phase(index, part, measure) => (plan.phases.get(index)?, part, measure),
            AnyMetric::Run(measure) => return Some(Self::of_run(plan, measure)),
        };
        let name = match part {
            Part::Whole => None,
            Part::Operation(index) => Some(&phase.load()?.operations.get(index)?.name),
            Part::Space(index) => Some(&plan.keys.spaces.get(index)?.name),
        };
        let selector = Selector::of(plan, metric)?;
        Some(Self {
            selector,
            metric: Some(metric),
            part: name.map_or_else(String::new, |name| part_of(plan, name)),
            part_name: name.map_or("", String::as_str),
            label: label_of(plan, selector),
            ..Self::of_phase(plan, &phase.name, measure)
        })
    }

    pub(crate) fn of_phase(plan: &Plan, phase: &'a str, measure: PhaseMeasure) -> Self {
        Self {
            selector: Scope::phase(phase).metric(measure),
            phase: Some(phase),
            metric: metric_of(plan, phase, Part::Whole, measure),
            noun: noun(measure),
            part: String::new(),
            place: in_phase(plan, phase),
            part_name: "",
            kept: None,
            label: label_of(plan, Scope::phase(phase).metric(measure)),
        }
    }

    pub(crate) fn of_space(plan: &Plan, phase: &'a str, space: &'a str) -> Self {
        let index = plan.keys.spaces.iter().position(|one| one.name == space);
        let selector = Scope::phase(phase)
            .space(space)
            .metric(PhaseMeasure::HitRatio);
        Self {
            selector,
            label: label_of(plan, selector),
            part_name: space,
            metric: index.and_then(|index| {
                metric_of(plan, phase, Part::Space(index), PhaseMeasure::HitRatio)
            }),
            part: part_of(plan, space),
            ..Self::of_phase(plan, phase, PhaseMeasure::HitRatio)
        }
    }

    pub(crate) fn of_run(plan: &'a Plan, measure: RunMeasure) -> Self {
        let groups = plan.survival.group_names();
        let keys = |group: usize| match groups.get(group).copied() {
            Some("all") | None => "keys".to_owned(),
            Some(name) => plan
                .labels
                .keys
                .get(name)
                .cloned()
                .unwrap_or_else(|| format!("{} keys", quoted(name))),
        };
        let (kept, group) = match measure {
            RunMeasure::GroupSurvival(group) => (Some(keys(group)), groups.get(group).copied()),
            _ => (None, None),
        };
        let noun = match measure {
            RunMeasure::GroupSurvival(group) => format!("surviving share of the {}", keys(group)),
            RunMeasure::LostWrites => "number of lost writes".to_owned(),
            RunMeasure::EvictedKeys => "number of evicted keys".to_owned(),
            other => other.title(&groups),
        };
        Self {
            selector: Selector::Run(measure),
            phase: None,
            metric: Some(AnyMetric::Run(measure)),
            noun,
            part: String::new(),
            place: String::new(),
            part_name: group.unwrap_or_default(),
            kept,
            label: label_of(plan, Selector::Run(measure)),
        }
    }

    pub(crate) fn title(&self) -> String {
        self.label
            .clone()
            .unwrap_or_else(|| format!("{}{}{}", self.noun, self.part, self.place))
    }

    /// Such as ` for “sessions”`; empty if the metric is about all requests.
    pub(super) fn whom(&self) -> String {
        self.part
            .strip_prefix(" of")
            .map_or_else(String::new, |part| format!(" for{part}"))
    }

    /// Returns the head of this metric in a table.
    pub(super) fn series(&self) -> Series {
        let name = match self.selector {
            _ if self.label.is_some() => self.title(),
            Selector::Requests(_, PhaseMeasure::LatencyPercentile(at)) => format!("p{at}"),
            Selector::Requests(_, PhaseMeasure::Throughput) => self.noun.clone(),
            Selector::Requests(_, measure) => measure.title().replace('_', " "),
            Selector::Run(RunMeasure::GroupSurvival(_)) => format!("{} kept", self.part_name),
            Selector::Run(_) => self.noun.trim_start_matches("number of ").to_owned(),
        };
        Series {
            name,
            phase: self.phase.unwrap_or_default().to_owned(),
            part: self.phase.map_or("", |_| self.part_name).to_owned(),
            metric: self.metric,
            is_extra: false,
            values: Vec::new(),
        }
    }

    pub(super) fn unit(&self) -> Unit {
        self.selector.definition().unit
    }

    pub(crate) fn format(&self, value: f64) -> String {
        self.unit().format(value)
    }

    pub(crate) fn is_speed(&self) -> bool {
        self.selector.definition().kind == metric::FigureKind::Speed
    }

    /// Whether the metric counts failures, or says how clients got over them.
    pub(crate) fn is_of_faults(&self) -> bool {
        chance::is_of_faults(self.selector)
    }

    pub(super) fn topic(&self) -> Topic {
        use metric::Topic as Of;
        let definition = self.selector.definition();
        match definition.topic {
            Of::Requests if definition.kind == metric::FigureKind::Errors => Topic::Errors,
            Of::Reads | Of::KeyFrequency => Topic::HitRatio,
            Of::Values => Topic::Errors,
            Of::Cluster => Topic::Balance,
            Of::Recovery | Of::Duplicates | Of::ReadBack => Topic::Outage,
            Of::Application => Topic::Application,
            Of::Delivery => Topic::Delivery,
            Of::Survival | Of::Fate => Topic::Survival,
            Of::Server | Of::Length => Topic::Memory,
            _ => Topic::Speed,
        }
    }

    /// Whether this is a speed whose values look different, although none differs from the lowest by more than chance.
    pub(crate) fn is_noise(&self, variants: &[VariantRecord]) -> bool {
        let measured = variants
            .iter()
            .filter(|_| self.is_speed())
            .filter_map(|variant| Some((self.selector.value(variant)?, variant)));
        let measured: Vec<_> = measured.collect();
        measured
            .iter()
            .min_by(|a, b| a.0.total_cmp(&b.0))
            .is_some_and(|(least, lowest)| {
                measured
                    .iter()
                    .any(|(value, _)| self.format(*value) != self.format(*least))
                    && !measured
                        .iter()
                        .any(|(_, other)| self.differs(lowest, other))
            })
    }

    /// Whether the metric differs between two variants by more than chance, and by enough to be seen in a sentence.
    pub(crate) fn differs(&self, one: &VariantRecord, other: &VariantRecord) -> bool {
        ranking::differs(self.selector, one, other)
    }
}

fn part_of(plan: &Plan, name: &str) -> String {
    plan.labels.keys.get(name).map_or_else(
        || format!(" of {}", quoted(name)),
        |label| format!(" of the {label}"),
    )
}

fn label_of(plan: &Plan, metric: Selector<'_>) -> Option<String> {
    let labels = &plan.labels.metrics;
    (!labels.is_empty()).then(|| labels.get(&metric.name(plan)).cloned())?
}

pub(super) fn metric_of(
    plan: &Plan,
    phase: &str,
    part: Part,
    measure: PhaseMeasure,
) -> Option<AnyMetric> {
    let index = plan.phases.iter().position(|one| one.name == phase)?;
    Some(AnyMetric::Phase(index, part, measure))
}

fn noun(measure: PhaseMeasure) -> String {
    let noun = match measure {
        PhaseMeasure::Throughput => "throughput",
        PhaseMeasure::HighestRate => "rate within the objective",
        PhaseMeasure::Operations => "number of replies",
        PhaseMeasure::Errors => "number of failed requests",
        PhaseMeasure::Unanswered => "number of unanswered requests",
        PhaseMeasure::Corrupt => "number of corrupt values",
        PhaseMeasure::Foreign => "number of values of another key",
        PhaseMeasure::Distinct => "number of different keys",
        PhaseMeasure::HottestShare => "share of the most requested key",
        PhaseMeasure::Exponent => "Zipf exponent",
        PhaseMeasure::Checks => "share of passed checks",
        PhaseMeasure::LatencyMean => "mean latency",
        PhaseMeasure::LatencyMax => "maximum latency",
        PhaseMeasure::LatencyPercentile(at) => return format!("p{at} latency"),
        PhaseMeasure::BusiestNodeShare => "share of the busiest node",
        PhaseMeasure::BusiestNodeRate => "throughput per CPU second of the busiest node",
        PhaseMeasure::MovedKeys => "share of the keys that moved",
        PhaseMeasure::Recovery => "recovery time",
        PhaseMeasure::RecoveryOldRate => "time until throughput recovered",
        PhaseMeasure::Queries => "number of database queries",
        PhaseMeasure::PeakQueries => "number of database queries in the worst second",
        PhaseMeasure::PeakLength | PhaseMeasure::FinalLength => return measure.title(),
        PhaseMeasure::StaleAgeMax => "age of stale pages",
        PhaseMeasure::Delivered => "number of deliveries",
        PhaseMeasure::Lost => "number of lost deliveries",
        PhaseMeasure::Undetermined => "number of undetermined deliveries",
        PhaseMeasure::OutOfOrder => "number of deliveries out of order",
        PhaseMeasure::DeliveryMean => "mean delivery time",
        PhaseMeasure::DeliveryMax => "maximum delivery time",
        PhaseMeasure::DeliveryPercentile(at) => return format!("p{at} delivery time"),
        other => {
            let words = other.title().replace('_', " ");
            return match other.definition().unit {
                Unit::Count => format!("number of {words}"),
                _ => words,
            };
        }
    };
    noun.to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_small_visible_difference_in_speed_is_noise() {
        let recording = cachebench_model::recording::fixture::zipf_read();
        let mut first = recording.variants[0].clone();
        first.repetitions.truncate(1);
        let phase = &first.repetitions[0].phases.last().unwrap().name;
        let subject = Subject::of_phase(&recording.plan, phase, PhaseMeasure::Throughput);
        let is_noise = [1.0, 1.05, 10.0].map(|factor| {
            let mut slower = first.clone();
            slower.repetitions[0].phases.last_mut().unwrap().throughput /= factor;
            subject.is_noise(&[first.clone(), slower])
        });
        assert_eq!(is_noise, [false, true, false]);
    }
}
