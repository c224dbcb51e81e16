//! The variants of a recording that an answer can speak of, and the findings about them.

use super::model::Series;
use super::subject::Subject;
use super::words::{list, quoted};
use cachebench_model::plan::Experiment;
use cachebench_model::plan::metric::{AnyMetric, PhaseMeasure, RunMeasure};
use cachebench_model::plan::{Phase, Plan};
use cachebench_model::recording::estimates::format_estimate;
use cachebench_model::recording::metric::{Scope, Selector, phase_names};
use cachebench_model::recording::records::{Outcome, Recording, VariantRecord};
use cachebench_support::lists::distinct;
use cachebench_verdicts::difference::chance;
use cachebench_verdicts::findings::select::Answer;
use cachebench_verdicts::findings::topic::{Topic, searches};
use cachebench_verdicts::findings::{Basis, Conclusion, Finding, Value, outage, ranking};
use cachebench_verdicts::problems::{Problem, diagnose};

pub(super) struct Run<'a> {
    pub(super) recording: &'a Recording,
    pub(super) experiment: &'a Experiment,
    /// That of the first variant.
    pub(super) plan: &'a Plan,
    pub(super) basis: Basis,
    pub(super) topic: Topic,
    /// Those that were selected as the answer.
    pub(super) findings: &'a [Finding],
    /// The worst comes first.
    pub(super) problems: Vec<Problem<'a>>,
    /// The variants that have sent requests.
    pub(super) variants: Vec<Variant<'a>>,
    /// Whether the workload has several variants, also if only one of them has run.
    pub(super) is_compared: bool,
}

#[derive(Clone, Copy)]
pub(super) struct Variant<'a> {
    /// Its place in the recording.
    pub(super) index: usize,
    /// What a sentence calls it. Records and warnings know it by the label of its `record`.
    pub(super) label: &'a str,
    pub(super) record: &'a VariantRecord,
}

#[derive(Clone, Copy)]
pub(super) struct Entry<'a> {
    pub(super) variant: Variant<'a>,
    pub(super) value: f64,
}

impl<'a> Run<'a> {
    /// The `labels` are those of [`labels_of`].
    pub(super) fn new(recording: &'a Recording, labels: &'a [String], answer: &'a Answer) -> Self {
        let all = recording.variants.iter().enumerate();
        let measured = all.filter(|(_, record)| !phase_names(&record.repetitions).is_empty());
        let variants = measured.map(|(index, record)| Variant {
            index,
            label: &labels[index],
            record,
        });
        Self {
            recording,
            experiment: &recording.experiment,
            plan: recording.first_plan(),
            basis: Basis::of(recording),
            topic: answer.topic,
            findings: &answer.findings,
            problems: diagnose(recording),
            variants: variants.collect(),
            is_compared: recording.variants.len() > 1,
        }
    }

    /// The finding that answers the question, also if a doubt about the steady state comes before it.
    pub(super) fn deciding(&self) -> Option<&'a Finding> {
        let mut findings = self.findings.iter();
        findings.find(|finding| !matches!(finding.conclusion, Conclusion::NotSteady { .. }))
    }

    /// The metric that answers the question.
    pub(super) fn deciding_metric(&self) -> Option<AnyMetric> {
        self.findings.first()?.about
    }

    /// The phases that the findings are about, that of the first finding first.
    pub(super) fn asked_phases(&self) -> Vec<&'a Phase> {
        if self.is_about(Topic::Outage) {
            return outage::eventful(self.recording);
        }
        let indices = distinct(
            self.findings
                .iter()
                .filter_map(|finding| finding.about?.phase()),
        );
        indices
            .into_iter()
            .filter_map(|index| self.plan.phases.get(index))
            .collect()
    }

    /// Whether a finding is about a metric that `is_wanted`.
    pub(super) fn asks_for(&self, is_wanted: impl Fn(AnyMetric) -> bool) -> bool {
        self.findings
            .iter()
            .filter_map(|finding| finding.about)
            .any(is_wanted)
    }

    /// The column of a metric in the first table.
    pub(super) fn series(&self, subject: &Subject<'_>) -> Series {
        let selector = subject.selector;
        let values = self.variants.iter().filter_map(|variant| {
            let text = format_estimate(
                selector.definition().unit,
                variant.value(selector)?,
                selector.error(variant.record),
            );
            Some((variant.index, text))
        });
        Series {
            values: values.collect(),
            ..subject.head()
        }
    }

    /// The smallest sizes or shortest TTLs that meet the objectives, if the question is about them.
    pub(super) fn chosen(&self) -> Option<&'a [usize]> {
        match &self.deciding()?.conclusion {
            Conclusion::SmallestSize { cells, .. } | Conclusion::ShortestTtl { cells } => {
                Some(cells)
            }
            _ => None,
        }
    }

    pub(super) fn is_undecided(&self) -> bool {
        self.deciding()
            .is_some_and(|finding| matches!(finding.conclusion, Conclusion::Undecided { .. }))
    }

    /// Whether the answer is about `topic`, and the workload has named neither metrics nor a size to find.
    pub(super) fn is_about(&self, topic: Topic) -> bool {
        self.topic == topic && self.plan.answer.is_empty() && self.chosen().is_none()
    }

    pub(super) fn is_complete(&self) -> bool {
        self.recording.outcome == Outcome::Complete
    }

    /// Returns the variant with this place in the recording, if it has sent requests.
    pub(super) fn variant(&self, index: usize) -> Option<Variant<'a>> {
        self.variants
            .iter()
            .copied()
            .find(|variant| variant.index == index)
    }

    /// Returns the variant that records and warnings know by this `label`.
    pub(super) fn recorded_as(&self, label: &str) -> Option<Variant<'a>> {
        self.variants
            .iter()
            .copied()
            .find(|variant| variant.record.label == label)
    }

    pub(super) fn entries(&self, values: &[Value]) -> Vec<Entry<'a>> {
        let entry = |&Value { variant, value, .. }| {
            Some(Entry {
                variant: self.variant(variant)?,
                value,
            })
        };
        values.iter().filter_map(entry).collect()
    }

    /// Returns a `figure` of each variant that has one, in the order of the workload.
    pub(super) fn each_variant(
        &self,
        figure: impl Fn(Variant<'a>) -> Option<f64>,
    ) -> Vec<Entry<'a>> {
        let entry = |&variant| {
            Some(Entry {
                variant,
                value: figure(variant)?,
            })
        };
        self.variants.iter().filter_map(entry).collect()
    }

    /// Returns the variants whose `count` is above 0, from high to low.
    pub(super) fn affected(&self, count: impl Fn(Variant<'a>) -> f64) -> Vec<Entry<'a>> {
        let mut entries = self.each_variant(|variant| Some(count(variant)));
        entries.retain(|entry| entry.value > 0.0);
        entries.sort_by(|a, b| b.value.total_cmp(&a.value));
        entries
    }

    /// Returns the values from best to worst, without variants that their errors flatter.
    pub(super) fn contenders(&self, subject: &Subject<'_>) -> Vec<Entry<'a>> {
        self.entries(&ranking::contenders(self.recording, subject.selector))
    }

    pub(super) fn subject(&self, phase: &'a Phase, measure: PhaseMeasure) -> Subject<'a> {
        Subject::of_phase(self.plan, &phase.name, measure)
    }

    pub(super) fn subject_of(&self, finding: &Finding) -> Option<Subject<'a>> {
        let mut subject = Subject::of(self.plan, finding.about?)?;
        if matches!(
            subject.selector,
            Selector::Requests(_, PhaseMeasure::HighestRate)
        ) {
            let searches = searches(self.recording)
                .into_iter()
                .filter(|found| Some(found.phase.as_str()) == subject.phase);
            let mut objectives: Vec<_> = searches.map(|found| found.objective).collect();
            objectives.dedup();
            if let [objective] = &objectives[..] {
                subject.noun = format!("rate within {objective}");
            }
        }
        Some(subject)
    }

    /// Returns ` in phase “mix”`, or nothing if the workload has no other phase.
    pub(super) fn in_phase(&self, name: &str) -> String {
        // The user of `bench` has written no phases.
        if self.recording.is_plain_bench() {
            return String::new();
        }
        in_phase(self.plan, name)
    }

    /// Returns ` with a and b` or ` with all 3 variants`, or nothing if the workload compares nothing.
    pub(super) fn with(&self, labels: &[&str]) -> String {
        match labels.len() {
            _ if !self.is_compared => String::new(),
            count if count < self.recording.variants.len() => format!(" with {}", list(labels)),
            2 => " with both variants".to_owned(),
            count => format!(" with all {count} variants"),
        }
    }

    /// Like [`Self::with`], for the variants of `entries`.
    pub(super) fn with_all(&self, entries: &[Entry<'_>]) -> String {
        self.with(&labels(entries))
    }

    /// What follows the count of the first of the `affected` variants, such as ` with a, and fewer with b and c`.
    pub(super) fn with_worst(&self, affected: &[Entry<'_>]) -> String {
        match affected.split_at(affected.partition_point(|entry| entry.value >= affected[0].value))
        {
            (worst, []) => self.with_all(worst),
            (worst, others) => format!(
                "{}, and fewer{}",
                self.with_all(worst),
                self.with_all(others)
            ),
        }
    }

    pub(super) fn is_repeated(&self) -> bool {
        self.variants
            .iter()
            .any(|variant| variant.record.repetitions.len() > 1)
    }
}

pub(super) fn labels<'a>(entries: &[Entry<'a>]) -> Vec<&'a str> {
    entries.iter().map(|entry| entry.variant.label).collect()
}

/// Returns what sentences and the first table call each variant. A label that is the name of another variant gets its own name too.
pub(crate) fn labels_of(recording: &Recording) -> Vec<String> {
    let names = || recording.variants.iter().map(|variant| &variant.label);
    let label = |name: &String| match recording.first_plan().labels.of_variant(name) {
        label if label != *name && names().any(|other| *other == label) => {
            format!("{label} ({name})")
        }
        label => label,
    };
    names().map(label).collect()
}

/// A phase needs no name if it is the only one that was measured.
pub(crate) fn in_phase(plan: &Plan, name: &str) -> String {
    let phases = plan.phases.iter().enumerate();
    let mut measured =
        phases.filter(|(index, phase)| phase.load().is_some() && !plan.is_fill(*index));
    match plan.labels.phases.get(name) {
        Some(label) => format!(" {label}"),
        None if plan.loads().count() == 1 || measured.all(|(_, phase)| phase.name == name) => {
            String::new()
        }
        None => format!(" in phase {}", quoted(name)),
    }
}

impl<'a> Variant<'a> {
    pub(super) fn value(self, selector: Selector<'_>) -> Option<f64> {
        selector.value(self.record)
    }

    /// Returns a count over all phases, as the mean of the repetitions.
    pub(super) fn total(self, measure: PhaseMeasure) -> f64 {
        self.value(Scope::ALL.metric(measure)).unwrap_or(0.0)
    }

    /// The number of keys that the server has evicted, if it is known.
    pub(super) fn evicted(self) -> Option<f64> {
        self.value(Selector::Run(RunMeasure::EvictedKeys))
    }

    pub(super) fn refused(self) -> f64 {
        chance::refused_writes(self.record)
    }
}
