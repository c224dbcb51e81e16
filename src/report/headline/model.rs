//! An answer, its topic and its deciding figures.

use crate::model::plan::metric::AnyMetric;

/// The answer to a workload's question, and what it rests on.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct Headline {
    pub(crate) sentences: Vec<String>,
    pub(crate) topic: Topic,
    /// The names of the phases that the answer is about. Empty if it is about the state after the last phase.
    pub(crate) phases: Vec<String>,
    /// At most four, the most important first.
    pub(crate) figures: Vec<Deciding>,
    /// What the sentences cite, the deciding one first. The first table and the first plot show these.
    pub(crate) series: Vec<Series>,
}

/// One figure in all variants.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct Series {
    /// Short enough for the head of a column.
    pub(crate) name: String,
    /// Empty for a figure of the whole run.
    pub(crate) phase: String,
    /// A key space or an operation; empty for all requests.
    pub(crate) part: String,
    /// `None` if the figure is derived from metrics.
    pub(crate) metric: Option<AnyMetric>,
    /// Whether no sentence cites it, so that a narrow table can do without it.
    pub(crate) is_extra: bool,
    /// The place of each variant in the recording, and its value as the sentences have it.
    pub(crate) values: Vec<(usize, String)>,
}

/// What an answer is about.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Topic {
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
pub(crate) struct Deciding {
    pub(crate) label: String,
    pub(crate) value: String,
    /// The variant that has the value; `None` if there is only one, or if the value is that of all.
    pub(crate) variant: Option<String>,
    pub(crate) rating: Rating,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Rating {
    Good,
    Neutral,
    Bad,
}

impl Headline {
    pub(crate) fn text(&self) -> String {
        self.sentences.join(" ")
    }
}
