//! An answer in words, and the figures that it cites.

use super::run::{Entry, Run};
use cachebench_model::plan::metric::AnyMetric;
use cachebench_model::recording::warning::Warning;
use cachebench_verdicts::findings::topic::Topic;
use cachebench_verdicts::findings::{Conclusion, Finding};

/// The answer to a workload's question, and what it rests on.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Headline {
    pub sentences: Vec<String>,
    /// What went wrong, if the sentences answer the question in spite of it.
    pub risk: Option<String>,
    /// The warning of the recording that `risk` tells.
    pub told_warning: Option<Warning>,
    /// What the figures of the first table mean. They stand below it.
    pub notes: Vec<String>,
    /// What the sentences and the first table rest on. The first one answers the question.
    pub findings: Vec<Finding>,
    pub topic: Topic,
    /// The names of the phases that the answer is about. Empty if it is about the state after the last phase.
    pub phases: Vec<String>,
    /// The figures of the first table, the tiles and the first plot, the deciding one first.
    pub series: Vec<Series>,
    /// The smallest sizes that meet the objectives: the place of each variant, and its size as the sentences have it.
    pub chosen: Vec<(usize, String)>,
}

/// One figure in all variants.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Series {
    /// Short enough for the head of a column.
    pub name: String,
    /// With its part and its phase, for a figure that stands alone.
    pub title: String,
    /// Empty for a figure of the whole run.
    pub phase: String,
    /// The label of a key space, a group of keys or an operation; empty for all requests.
    pub part: String,
    /// `None` if the figure is derived from metrics.
    pub metric: Option<AnyMetric>,
    /// Whether no sentence cites it, so that a narrow table can do without it.
    pub is_extra: bool,
    /// If the figure counts what went wrong, the place of the variant with the most.
    pub worst: Option<usize>,
    /// What the figure means, if its name does not say that.
    pub note: Option<&'static str>,
    /// The place of each variant in the recording, and its value as the sentences have it.
    pub values: Vec<(usize, String)>,
}

impl Series {
    /// The head of a figure of the whole run that is no metric.
    pub(super) fn named(name: &str) -> Self {
        Self {
            name: name.to_owned(),
            title: name.to_owned(),
            ..Self::default()
        }
    }

    /// The head of a figure of one phase that is no metric.
    pub(super) fn of_phase(run: &Run<'_>, name: &str, phase: &str) -> Self {
        Self {
            title: format!("{name}{}", run.in_phase(phase)),
            phase: phase.to_owned(),
            ..Self::named(name)
        }
    }

    /// Gives this head the values of the `entries`.
    pub(super) fn with(self, entries: &[Entry<'_>], say: impl Fn(f64) -> String) -> Self {
        let values = entries
            .iter()
            .map(|entry| (entry.variant.index, say(entry.value)));
        Self {
            values: values.collect(),
            ..self
        }
    }

    pub(super) fn extra(self) -> Self {
        Self {
            is_extra: true,
            ..self
        }
    }

    pub(crate) fn text_of(&self, variant: usize) -> Option<&str> {
        let (_, text) = self.values.iter().find(|(place, _)| *place == variant)?;
        Some(text)
    }
}

impl Headline {
    pub fn text(&self) -> String {
        [&self.sentences, self.risk.as_slice(), &self.notes]
            .concat()
            .join(" ")
    }
}

/// Whether an answer with these `findings` accounts for the requests that were due during an outage.
pub(crate) fn has_outage(findings: &[Finding]) -> bool {
    findings
        .iter()
        .any(|finding| matches!(finding.conclusion, Conclusion::Outage { due: Some(_) }))
}

/// Whether stalls belong to an answer with these `findings`.
pub(crate) fn has_stalls(findings: &[Finding]) -> bool {
    findings
        .iter()
        .any(|finding| matches!(finding.conclusion, Conclusion::Stalls { .. }))
}

/// The largest share of a phase for which cachebench waited for a CPU, if a speed among the `findings` has suffered from it.
pub(crate) fn busy_share(findings: &[Finding]) -> Option<f64> {
    findings
        .iter()
        .filter_map(Finding::busy_share)
        .reduce(f64::max)
}
