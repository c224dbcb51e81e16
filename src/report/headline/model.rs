//! An answer, its topic and its deciding figures.

use cachebench_model::plan::metric::AnyMetric;
use cachebench_verdicts::findings::{Conclusion, Finding};

/// The answer to a workload's question, and what it rests on.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Headline {
    pub sentences: Vec<String>,
    /// What went wrong, if the sentences answer the question in spite of it.
    pub risk: Option<String>,
    /// What the sentences and the first table rest on. The first one answers the question.
    pub findings: Vec<Finding>,
    pub topic: Topic,
    /// The names of the phases that the answer is about. Empty if it is about the state after the last phase.
    pub phases: Vec<String>,
    /// At most four, the most important first.
    pub figures: Vec<Deciding>,
    /// What the sentences cite, the deciding one first. The first table and the first plot show these.
    pub series: Vec<Series>,
    /// The values that the objectives ask for.
    pub goals: Vec<(AnyMetric, f64)>,
    /// The smallest sizes that meet the objectives: the place of each variant, and its size as the sentences have it.
    pub chosen: Vec<(usize, String)>,
}

/// One figure in all variants.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Series {
    /// Short enough for the head of a column.
    pub name: String,
    /// Empty for a figure of the whole run.
    pub phase: String,
    /// A key space or an operation; empty for all requests.
    pub part: String,
    /// `None` if the figure is derived from metrics.
    pub metric: Option<AnyMetric>,
    /// Whether no sentence cites it, so that a narrow table can do without it.
    pub is_extra: bool,
    /// The place of each variant in the recording, and its value as the sentences have it.
    pub values: Vec<(usize, String)>,
}

/// What an answer is about.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Topic {
    /// Nothing was measured.
    #[default]
    Nothing,
    /// Which keys are left at the end.
    Survival,
    HitRatio,
    /// What clients noticed of events in a cluster.
    Outage,
    /// What it costs to add or remove a server.
    Resize,
    /// How requests spread over the nodes of a cluster.
    Balance,
    /// Response times of an application, and the load of its database.
    Application,
    /// Published messages.
    Delivery,
    /// Failed requests and corrupt values.
    Errors,
    /// The memory of the server, and its evictions.
    Memory,
    /// Throughput and latency.
    Speed,
}

/// A figure on which the answer rests.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Deciding {
    pub label: String,
    pub value: String,
    /// The variant that has the value; `None` if there is only one, or if the value is that of all.
    pub variant: Option<String>,
    pub rating: Rating,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Rating {
    Good,
    Neutral,
    Bad,
}

impl Headline {
    pub fn text(&self) -> String {
        Vec::from_iter(self.sentences.iter().chain(&self.risk).map(String::as_str)).join(" ")
    }
}

/// Whether an answer with these `findings` accounts for the requests that were due during an outage.
pub(crate) fn has_outage(findings: &[Finding]) -> bool {
    findings
        .iter()
        .any(|one| matches!(one.conclusion, Conclusion::Outage { .. }))
}

/// Whether stalls belong to an answer with these `findings`.
pub(crate) fn has_stalls(findings: &[Finding]) -> bool {
    findings
        .iter()
        .any(|one| matches!(one.conclusion, Conclusion::Stalls { .. }))
}

/// The largest share of a phase for which cachebench waited for a CPU, if a speed among the `findings` has suffered from it.
pub(crate) fn busy_share(findings: &[Finding]) -> Option<f64> {
    findings
        .iter()
        .filter_map(Finding::busy_share)
        .reduce(f64::max)
}
