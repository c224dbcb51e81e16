//! The variants of a recording that an answer can speak of.

use super::subject::Subject;
use super::words::{list, quoted};
use crate::figures::{LoadFigures, VariantFigures};
use cachebench_model::plan::compared::Matrix;
use cachebench_model::plan::metric::PhaseMeasure;
use cachebench_model::plan::{Phase, Plan};
use cachebench_model::recording::metric::{Scope, Selector};
use cachebench_model::recording::pauses::single_pause_s;
use cachebench_model::recording::records::{Outcome, Recording, VariantRecord};
use cachebench_verdicts::difference::chance;
use cachebench_verdicts::findings::ranking;
use cachebench_verdicts::gate::exact::SIMULATED;

pub(super) struct Run<'a> {
    pub(super) recording: &'a Recording,
    pub(super) plan: &'a Plan,
    pub(super) matrix: Matrix,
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
    pub(super) figures: &'a VariantFigures,
}

impl<'a> Run<'a> {
    /// The `labels` are those of [`labels_of`].
    pub(super) fn new(
        recording: &'a Recording,
        figures: &'a [VariantFigures],
        labels: &'a [String],
    ) -> Self {
        let all = recording.variants.iter().zip(figures).enumerate();
        let measured = all.filter(|(_, (_, figures))| !figures.phases.is_empty());
        let variants = measured.map(|(index, (record, figures))| Variant {
            index,
            label: &labels[index],
            record,
            figures,
        });
        Self {
            recording,
            plan: &recording.plan,
            matrix: recording.plan.matrix().clone(),
            variants: variants.collect(),
            is_compared: recording.variants.len() > 1,
        }
    }

    pub(super) fn is_complete(&self) -> bool {
        self.recording.outcome == Outcome::Complete
    }

    /// Whether all variants had the same chance, so that one may be called the best.
    pub(super) fn is_fair(&self) -> bool {
        ranking::unfairness(self.recording).is_empty()
    }

    /// Returns the variant with this place in the recording, if it has sent requests.
    pub(super) fn variant(&self, index: usize) -> Option<Variant<'a>> {
        self.variants.iter().copied().find(|one| one.index == index)
    }

    /// Returns the variant that records and warnings know by this `label`.
    pub(super) fn recorded_as(&self, label: &str) -> Option<Variant<'a>> {
        self.variants
            .iter()
            .copied()
            .find(|one| one.record.label == label)
    }

    pub(super) fn has_evicted(&self) -> bool {
        let mut counts = self
            .variants
            .iter()
            .filter_map(|one| one.figures.evicted_keys);
        counts.any(|keys| keys.max > 0.0)
    }

    pub(super) fn is_simulated(&self) -> bool {
        self.recording.server.target == SIMULATED
    }

    pub(super) fn has_measured(&self, subject: &Subject<'_>) -> bool {
        let mut variants = self.variants.iter();
        variants.any(|one| one.value(subject.selector).is_some())
    }

    /// Whether the variants differ in a directive whose name `is_wanted`.
    pub(super) fn varies(&self, is_wanted: impl Fn(&str) -> bool) -> bool {
        ranking::varies(self.recording, is_wanted)
    }

    pub(super) fn subject(&self, phase: &'a Phase, measure: PhaseMeasure) -> Subject<'a> {
        Subject::of_phase(self.plan, &phase.name, measure)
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

    /// Returns the words that mark a count as the mean of the repetitions, if there are several.
    pub(super) fn each(&self) -> &'static str {
        let is_repeated = |one: &Variant<'_>| one.record.repetitions.len() > 1;
        match self.variants.iter().any(is_repeated) {
            true => " per repetition",
            false => "",
        }
    }
}

/// Returns what sentences and the first table call each variant. A label that is the name of another variant gets its own name too.
pub(crate) fn labels_of(recording: &Recording) -> Vec<String> {
    let label = |name: &String| match recording.plan.labels.of_variant(name) {
        label if label != *name && recording.variants.iter().any(|one| one.label == label) => {
            format!("{label} ({name})")
        }
        label => label,
    };
    recording
        .variants
        .iter()
        .map(|one| label(&one.label))
        .collect()
}

/// A phase needs no name if it is the only one that was measured.
pub(super) fn in_phase(plan: &Plan, name: &str) -> String {
    let mut measured = plan
        .phases
        .iter()
        .enumerate()
        .filter(|(index, phase)| phase.load().is_some() && !plan.is_fill(*index));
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

    pub(super) fn phase(self, name: &str) -> Option<&'a LoadFigures> {
        self.figures.phases.iter().find(|phase| phase.name == name)
    }

    /// Whether a phase had one pause, and every request was answered. A pause at its end makes it longer, and so lowers its throughput.
    pub(super) fn has_only_paused(self, phase: &str) -> bool {
        let unanswered = self.value(Scope::phase(phase).metric(PhaseMeasure::Unanswered));
        unanswered == Some(0.0) && single_pause_s(self.record, phase).is_some()
    }

    pub(super) fn refused(self) -> f64 {
        chance::refused_writes(self.record)
    }
}
