//! A metric as the subject of a sentence.

use super::model::Series;
use super::run::in_phase;
use super::words::quoted;
use cachebench_model::plan::metric::{AnyMetric, FigureKind, PhaseMeasure, RunMeasure};
use cachebench_model::plan::{Plan, Unit};
use cachebench_model::recording::metric::{Scope, Selector};
use cachebench_model::recording::records::VariantRecord;
use cachebench_verdicts::findings::ranking;

#[derive(Debug, Clone)]
pub(crate) struct Subject<'a> {
    pub(crate) selector: Selector<'a>,
    pub(crate) phase: Option<&'a str>,
    /// `None` if the plan has no such phase or key space.
    pub(super) metric: Option<AnyMetric>,
    /// Such as `hit ratio`.
    pub(super) noun: String,
    /// Such as `the sessions` or `“read” keys`; `None` if the metric is about all requests.
    pub(super) part: Option<String>,
    /// Such as ` in phase “mix”`.
    pub(super) place: String,
    /// What a table calls the key space, the group of keys or the operation.
    part_label: String,
    /// What the workload calls the metric.
    label: Option<String>,
}

impl<'a> Subject<'a> {
    pub(crate) fn new(plan: &Plan, selector: Selector<'a>) -> Self {
        let groups = plan.survival.group_names();
        let (noun, name) = match selector {
            Selector::Requests(_, measure) => (noun(measure), selector.part()),
            Selector::Run(RunMeasure::GroupSurvival(group)) => {
                ("surviving share".to_owned(), groups.get(group).copied())
            }
            Selector::Run(measure @ (RunMeasure::LostWrites | RunMeasure::EvictedKeys)) => {
                (format!("number of {}", count_of(measure)), None)
            }
            Selector::Run(RunMeasure::BytesPerKey) => ("memory per key".to_owned(), None),
            Selector::Run(measure) => (measure.title(&groups), None),
        };
        let label = name.and_then(|name| plan.labels.keys.get(name));
        let part = match (selector, label) {
            (Selector::Run(_), Some(label)) => Some(label.clone()),
            (Selector::Run(_), None) => name.map(|name| {
                if name == "all" {
                    "keys".to_owned()
                } else {
                    format!("{} keys", quoted(name))
                }
            }),
            (Selector::Requests(..), Some(label)) => Some(format!("the {label}")),
            (Selector::Requests(..), None) => name.map(quoted),
        };
        Self {
            selector,
            phase: selector.phase(),
            metric: selector.in_plan(plan),
            noun,
            part,
            place: selector
                .phase()
                .map(|name| in_phase(plan, name))
                .unwrap_or_default(),
            part_label: label
                .map(String::as_str)
                .or(name)
                .unwrap_or_default()
                .to_owned(),
            label: plan.labels.metrics.get(&selector.name(plan)).cloned(),
        }
    }

    pub(crate) fn of(plan: &'a Plan, metric: AnyMetric) -> Option<Self> {
        Some(Self::new(plan, Selector::of(plan, metric)?))
    }

    pub(crate) fn of_phase(plan: &Plan, phase: &'a str, measure: PhaseMeasure) -> Self {
        Self::new(plan, Scope::phase(phase).metric(measure))
    }

    pub(crate) fn of_space(plan: &Plan, phase: &'a str, space: &'a str) -> Self {
        Self::new(
            plan,
            Scope::phase(phase)
                .space(space)
                .metric(PhaseMeasure::HitRatio),
        )
    }

    pub(crate) fn of_run(plan: &Plan, measure: RunMeasure) -> Self {
        Self::new(plan, Selector::Run(measure))
    }

    pub(crate) fn title(&self) -> String {
        let own = || format!("{}{}{}", self.noun, self.part_after("of"), self.place);
        self.label.clone().unwrap_or_else(own)
    }

    /// Such as ` for the sessions`; empty if the metric is about all requests.
    pub(super) fn part_after(&self, preposition: &str) -> String {
        let article = if self.kept().is_some() { " the" } else { "" };
        let part = self
            .part
            .as_ref()
            .map(|part| format!(" {preposition}{article} {part}"));
        part.unwrap_or_default()
    }

    /// Such as `new keys`, if the metric is the share of these keys that is still present.
    pub(crate) fn kept(&self) -> Option<&str> {
        match self.selector {
            Selector::Run(_) => self.part.as_deref(),
            Selector::Requests(..) => None,
        }
    }

    /// Returns the head of this metric in a table.
    pub(super) fn head(&self) -> Series {
        let name = match self.selector {
            _ if self.label.is_some() => self.title(),
            Selector::Requests(_, PhaseMeasure::LatencyPercentile(at)) => format!("p{at}"),
            Selector::Requests(
                _,
                PhaseMeasure::Throughput | PhaseMeasure::DeliveryPercentile(_),
            ) => self.noun.clone(),
            Selector::Requests(_, measure) => measure.title().replace('_', " "),
            Selector::Run(RunMeasure::GroupSurvival(_)) => "kept".to_owned(),
            Selector::Run(measure @ (RunMeasure::LostWrites | RunMeasure::EvictedKeys)) => {
                count_of(measure).to_owned()
            }
            Selector::Run(_) => self.noun.clone(),
        };
        Series {
            name,
            title: self.title(),
            phase: self.phase.unwrap_or_default().to_owned(),
            part: if self.label.is_some() {
                String::new()
            } else {
                self.part_label.clone()
            },
            metric: self.metric,
            ..Series::default()
        }
    }

    pub(crate) fn format(&self, value: f64) -> String {
        self.selector.definition().unit.format(value)
    }

    pub(super) fn is_eviction_age(&self) -> bool {
        matches!(self.selector, Selector::Run(RunMeasure::EvictionAge(_)))
    }

    pub(crate) fn is_speed(&self) -> bool {
        self.selector.definition().kind == FigureKind::Speed
    }

    /// Whether this is a speed whose values look different, although none differs from the lowest by more than chance.
    pub(crate) fn is_noise(&self, variants: &[VariantRecord]) -> bool {
        let measured = variants
            .iter()
            .filter_map(|variant| Some((self.selector.value(variant)?, variant)));
        let measured: Vec<_> = measured.collect();
        let Some((least, lowest)) = measured.iter().min_by(|a, b| a.0.total_cmp(&b.0)) else {
            return false;
        };
        self.is_speed()
            && measured
                .iter()
                .any(|(value, _)| self.format(*value) != self.format(*least))
            && !measured
                .iter()
                .any(|(_, other)| ranking::differs(self.selector, lowest, other))
    }
}

fn count_of(measure: RunMeasure) -> &'static str {
    if measure == RunMeasure::LostWrites {
        "lost writes"
    } else {
        "evicted keys"
    }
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
        PhaseMeasure::MissRate => "rate of misses",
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
        let subject = Subject::of_phase(recording.first_plan(), phase, PhaseMeasure::Throughput);
        let is_noise = [1.0, 1.05, 10.0].map(|factor| {
            let mut slower = first.clone();
            slower.repetitions[0].phases.last_mut().unwrap().throughput /= factor;
            subject.is_noise(&[first.clone(), slower])
        });
        assert_eq!(is_noise, [false, true, false]);
    }
}
