//! A metric as the subject of a sentence, and when two of its values differ by more than chance.

use super::model::{Series, Topic};
use super::run::{in_phase, is_flattered};
use super::words::quoted;
use cachebench_model::SurvivalExt as _;
use cachebench_model::plan::metric::{self, AnyMetric, Part, PhaseMeasure, RunMeasure};
use cachebench_model::plan::{Better, Plan, Unit};
use cachebench_model::recording::metric::{Scope, Selector};
use cachebench_model::recording::pauses::{single_pause_s, usual_p99_s};
use cachebench_model::recording::records::VariantRecord;
use cachebench_model::recording::steady_state::Relation;
use cachebench_model::stats::{Summary, welch};

/// An answer picks the best of several variants, so the usual 95% would crown one of a few equal variants too often.
const LEVEL: f64 = 0.99;

/// Without repetitions, values differ by more than chance from these factors on. Equal servers that are measured one after the
/// other differ by about 15% in speed.
const TIME_FACTOR: f64 = 2.0;
const RATE_FACTOR: f64 = 1.5;
const AMOUNT_FACTOR: f64 = 1.05;
/// The time to a goal does not depend on speed, but is known only to an interval of the timeline.
const GOAL_FACTOR: f64 = 1.2;
/// A computed steady state is about as exact as a measurement of so many reads, however long its phase is.
const COMPUTED_READS: f64 = 50_000.0;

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
        Some(Self {
            selector: Selector::of(plan, metric)?,
            metric: Some(metric),
            part: name.map_or_else(String::new, |name| format!(" of {}", quoted(name))),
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
        }
    }

    pub(crate) fn of_space(plan: &Plan, phase: &'a str, space: &'a str) -> Self {
        let index = plan.keys.spaces.iter().position(|one| one.name == space);
        Self {
            selector: Scope::phase(phase)
                .space(space)
                .metric(PhaseMeasure::HitRatio),
            metric: index.and_then(|index| {
                metric_of(plan, phase, Part::Space(index), PhaseMeasure::HitRatio)
            }),
            part: format!(" of {}", quoted(space)),
            ..Self::of_phase(plan, phase, PhaseMeasure::HitRatio)
        }
    }

    pub(crate) fn of_run(plan: &Plan, measure: RunMeasure) -> Self {
        let groups = plan.survival.group_names();
        let noun = match measure {
            RunMeasure::GroupSurvival(group) => match groups.get(group).copied() {
                Some("all") | None => "share of all keys still present".to_owned(),
                Some(name) => format!("share of {} keys still present", quoted(name)),
            },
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
        }
    }

    pub(crate) fn title(&self) -> String {
        format!("{}{}{}", self.noun, self.part, self.place)
    }

    /// Returns the head of this metric in a table.
    pub(super) fn series(&self) -> Series {
        let bare = |text: &str| text.replace(['\u{201c}', '\u{201d}'], "");
        let name = match self.selector {
            Selector::Requests(_, PhaseMeasure::LatencyPercentile(at)) => format!("p{at}"),
            Selector::Requests(_, PhaseMeasure::Throughput) => self.noun.clone(),
            Selector::Requests(_, measure) => measure.title().replace('_', " "),
            Selector::Run(RunMeasure::GroupSurvival(_)) => {
                bare(self.noun.trim_start_matches("share of "))
                    .replace("keys still present", "kept")
            }
            Selector::Run(_) => self.noun.trim_start_matches("number of ").to_owned(),
        };
        Series {
            name,
            phase: self.phase.unwrap_or_default().to_owned(),
            part: bare(self.part.trim_start_matches(" of ")),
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

    /// Groups of keys compete for memory, so that more of one group is not better.
    pub(crate) fn better(&self) -> Better {
        match self.selector {
            Selector::Run(RunMeasure::GroupSurvival(_)) => Better::Neither,
            other => other.definition().better,
        }
    }

    /// Whether the errors of a variant make this metric look better than it is.
    pub(crate) fn is_flattered(&self, variant: &VariantRecord) -> bool {
        !self.is_of_faults() && is_flattered(variant, self.phase)
    }

    /// Whether the metric counts failures, or says how clients got over them.
    pub(crate) fn is_of_faults(&self) -> bool {
        matches!(self.topic(), Topic::Errors | Topic::Outage)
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

    /// Whether the metric differs between two variants by more than chance.
    pub(crate) fn differs(&self, one: &VariantRecord, other: &VariantRecord) -> bool {
        let (Some(a), Some(b)) = (self.selector.summary(one), self.selector.summary(other)) else {
            return false;
        };
        if self.format(a.mean) == self.format(b.mean) {
            return false;
        }
        if a.mean.is_infinite() || b.mean.is_infinite() {
            return true;
        }
        let is_apart = a.max < b.min || b.max < a.min;
        let has_spread = a.standard_deviation + b.standard_deviation > 0.0;
        let interval = welch::difference_interval(&a, &b, LEVEL).filter(|_| has_spread);
        interval.is_some_and(|(low, high)| low > 0.0 || high < 0.0)
            || is_apart
                && self.is_large(&a, &b, self.trials(one).min(self.trials(other)))
                && self
                    .deciding_pause_s(one, other)
                    .or_else(|| self.deciding_pause_s(other, one))
                    .is_none()
    }

    /// The length of a single pause in `paused`, if it is all that makes its speed clearly worse than that of `other`. A pause of the
    /// machine could have hit either.
    pub(super) fn deciding_pause_s(
        &self,
        paused: &VariantRecord,
        other: &VariantRecord,
    ) -> Option<f64> {
        let (phase, Selector::Requests(scope, measure)) = (self.phase?, self.selector) else {
            return None;
        };
        let (own, others) = (self.selector.value(paused)?, self.selector.value(other)?);
        let pause_s = single_pause_s(paused, phase)?;
        let is_explained = match measure {
            PhaseMeasure::Throughput | PhaseMeasure::Operations => {
                let elapsed_s = scope.phases(&paused.repetitions).next()?.elapsed_s;
                others > RATE_FACTOR * own
                    && others * (elapsed_s - pause_s) <= RATE_FACTOR * own * elapsed_s
            }
            _ if measure.topic() == metric::Topic::Latency => {
                own > TIME_FACTOR * others
                    && usual_p99_s(paused, phase)? <= TIME_FACTOR * usual_p99_s(other, phase)?
            }
            _ => false,
        };
        is_explained.then_some(pause_s)
    }

    fn is_large(&self, a: &Summary, b: &Summary, trials: f64) -> bool {
        let (low, high) = (a.mean.min(b.mean), a.mean.max(b.mean));
        match self.unit() {
            // The standard error is that of independent binomial shares. All variants get the same requests, which makes the true one
            // smaller, so that this is at least two of those.
            Unit::Share => {
                let variance = (low * (1.0 - low) + high * (1.0 - high)) / trials.max(1.0);
                high - low > 1.5 * variance.sqrt()
            }
            Unit::Seconds if matches!(self.selector, Selector::Requests(_, measure) if measure.goal().is_some()) => {
                high > GOAL_FACTOR * low
            }
            Unit::Seconds => high > TIME_FACTOR * low,
            Unit::Rate => high > RATE_FACTOR * low,
            Unit::Count if self.is_speed() => high > RATE_FACTOR * low,
            Unit::Bytes | Unit::Count => high > AMOUNT_FACTOR * low,
        }
    }

    /// Returns the number of reads, requests or keys in a repetition, of which the metric is a share.
    fn trials(&self, variant: &VariantRecord) -> f64 {
        let value = |selector: Selector<'_>| selector.value(variant).unwrap_or(0.0);
        match self.selector {
            Selector::Requests(_, PhaseMeasure::HitRatio)
                if variant
                    .steady_state()
                    .is_some_and(|(_, state)| state.relation == Relation::Computed) =>
            {
                COMPUTED_READS
            }
            Selector::Requests(scope, PhaseMeasure::HitRatio) => {
                value(scope.metric(PhaseMeasure::Hits)) + value(scope.metric(PhaseMeasure::Misses))
            }
            Selector::Requests(scope, _) => value(scope.metric(PhaseMeasure::Operations)),
            Selector::Run(RunMeasure::GroupSurvival(group)) => {
                let mut records = variant.repetitions.iter();
                let keys = records.find_map(|one| one.survival.as_ref()?.groups.get(group));
                keys.map_or(0.0, |keys| keys.written as f64 + keys.refused as f64)
            }
            _ => value(Selector::Run(RunMeasure::Survivors)),
        }
    }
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
