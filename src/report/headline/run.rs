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
use cachebench_model::recording::warning;
use cachebench_verdicts::difference::chance;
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
    pub(super) label: &'a str,
    pub(super) record: &'a VariantRecord,
    pub(super) figures: &'a VariantFigures,
}

impl<'a> Run<'a> {
    pub(super) fn new(recording: &'a Recording, figures: &'a [VariantFigures]) -> Self {
        let all = recording.variants.iter().zip(figures).enumerate();
        let measured = all.filter(|(_, (_, figures))| !figures.phases.is_empty());
        let variants = measured.map(|(index, (record, figures))| Variant {
            index,
            label: &record.label,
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
        let mut states = self
            .variants
            .iter()
            .filter_map(|variant| variant.record.steady_state());
        !states.any(|(_, state)| state.relation.is_unsteady())
            && self.is_complete()
            && !self.recording.has_warning(warning::Kind::UnequalStarts)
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
        let variants = &self.recording.variants;
        let mut directives = variants.iter().flat_map(|one| &one.directives);
        directives.any(|one| {
            is_wanted(&one.name) && variants.iter().any(|other| !other.directives.contains(one))
        })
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

pub(super) fn in_phase(plan: &Plan, name: &str) -> String {
    match plan.loads().count() {
        1 => String::new(),
        _ => format!(" in phase {}", quoted(name)),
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
