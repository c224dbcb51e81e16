//! What the results of a run or a simulation show, as data. Reports only put these findings into words.
//!
//! [`select::answer`] chooses those that answer a workload's question. Each finding is about one metric. Its doubts have already had their effect: a variant that refused writes is not among the values of
//! a ranking, and a ranking on a busy machine has no leaders.

pub mod application;
mod contrasts;
pub mod objectives;
pub mod outage;
pub mod phases;
pub mod predicted;
pub mod ranking;
pub mod select;
pub mod sizes;
pub mod study;
pub mod topic;
pub mod warmth;

use schemars::JsonSchema;
use serde::Serialize;

use crate::gate::exact::is_simulated;
use cachebench_model::plan::metric::AnyMetric;
use cachebench_model::recording::metric::Selector;
use cachebench_model::recording::outages::DueRequests;
use cachebench_model::recording::records::{Recording, VariantRecord};
use cachebench_model::recording::starved::suffers;
use cachebench_model::recording::steady_state::Relation;

/// What the results show about one metric.
#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
#[schemars(rename = "ResultFinding")]
pub struct Finding {
    /// The name of the metric in expectations, such as `mix.hit_ratio`.
    pub metric: String,
    /// The same metric in the plan; `None` for one of all phases together.
    #[serde(skip)]
    pub about: Option<AnyMetric>,
    /// What follows from the values.
    #[serde(flatten)]
    pub conclusion: Conclusion,
    /// The values of the variants. Unless they were only measured, the best comes first.
    pub values: Vec<Value>,
    /// Where the values come from.
    pub basis: Basis,
    /// What limits the finding.
    pub doubts: Vec<Doubt>,
}

/// The value of a metric in a variant.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, JsonSchema)]
#[schemars(rename = "VariantValue")]
pub struct Value {
    /// The index of the variant.
    #[serde(rename = "cell")]
    pub variant: usize,
    /// The value in the metric's unit; null for a time that never ended.
    #[schemars(with = "Option<f64>")]
    pub value: f64,
    /// If the value is an estimate from a part of the keys, two standard errors in the same unit.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<f64>,
}

/// What follows from the values of a metric.
#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case", tag = "kind")]
pub enum Conclusion {
    /// The values were only measured.
    Measurement,
    /// The values are in order, but no variant may be called the best.
    Order,
    /// The variants had the same task, and are ranked.
    Ranking {
        /// How many of the first values chance cannot tell from the best one.
        leaders: usize,
        /// The value of a variant that is only a bound for the others, such as `belady`.
        optimum: Option<f64>,
    },
    /// The variants had different sizes or loads, so each is ranked only among those with the same.
    RankingByGroup {
        /// What the variants of a group have in common.
        by: Grouping,
        /// From the smallest size to the largest, or in the order of the workload.
        groups: Vec<Group>,
    },
    /// The winner in the metric of the answer is clearly behind in this one. The values are those of this metric's leader and of that winner.
    TradeOff,
    /// Of several key spaces, this one loses most between two sizes or loads. The values are those of these two variants.
    GreatestLoss,
    /// The metric has changed with the workload's only event.
    Change {
        /// The values of the same metric in a phase before the event, the best first.
        before: Vec<Value>,
    },
    /// The smallest size that meets the objectives.
    SmallestSize {
        /// The index of such a variant for each policy; empty if no size is enough.
        cells: Vec<usize>,
        /// Whether only given sizes were tried, so that a size between them may be enough.
        are_given: bool,
    },
    /// The shortest TTL that meets the objectives.
    ShortestTtl {
        /// The index of such a variant for each cache; empty if no TTL is enough.
        cells: Vec<usize>,
    },
    /// Which variants have met an objective. Each list has their indices.
    Objective {
        /// These have met it.
        met: Vec<usize>,
        /// These have missed it.
        missed: Vec<usize>,
        /// These have missed it on a machine that was too busy to tell why.
        inconclusive: Vec<usize>,
        /// Of several variants of an application that have met it, the only one that no other beats in any of their costs.
        best: Option<usize>,
    },
    /// The values are the times for which events kept keys from being served.
    Outage {
        /// What became of the requests that were due meanwhile; null if there are several variants, or no outage.
        due: Option<DueRequests>,
    },
    /// The values are the times after an event in which an application's requests failed, or this metric was above its objective.
    Slowdown,
    /// The values were measured before the caches had reached their steady state.
    NotSteady {
        /// The values that the steady state would have.
        steady: Vec<Value>,
        /// The index of the variant that is furthest from its steady state.
        #[serde(rename = "cell")]
        variant: usize,
    },
    /// The log of a warm server allows too many hit ratios to choose a size or a policy.
    Undecided {
        /// The indices of the variants about which it says too little.
        cells: Vec<usize>,
        /// The lowest hit ratio that any of them could have.
        low: f64,
        /// The highest one.
        high: f64,
    },
    /// Requests of a phase waited in stalls that no event explains.
    Stalls {
        /// The index of the variant.
        #[serde(rename = "cell")]
        variant: usize,
    },
}

/// What the variants of a group have in common.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Grouping {
    /// The size of the cache.
    Size,
    /// The load, such as the number of clients or the TTL.
    Load,
}

/// The variants with one size or load.
#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
#[schemars(rename = "RankedGroup")]
pub struct Group {
    /// The best comes first.
    pub values: Vec<Value>,
    /// How many of them chance cannot tell from the best one; 0 if none may be called the best.
    pub leaders: usize,
}

/// Where the values of a finding come from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Basis {
    /// From requests to a server.
    Measured,
    /// From a simulation of each request.
    Simulated,
    /// From the computed steady state.
    Steady,
    /// From a model that was fitted to a capture.
    Predicted,
}

/// What limits a finding.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case", tag = "kind")]
#[schemars(rename = "FindingDoubt")]
pub enum Doubt {
    /// A variant refused writes or failed requests, which makes it look good. It is left out of the values, unless all variants did.
    FailedRequests {
        /// The index of the variant.
        #[serde(rename = "cell")]
        variant: usize,
    },
    /// The load generator had to wait for a CPU core.
    BusyMachine {
        /// The largest share of a phase for which it waited.
        share: f64,
    },
    /// A variant is behind only because of one pause.
    SinglePause {
        /// The index of the variant.
        #[serde(rename = "cell")]
        variant: usize,
        /// The length of the pause in seconds.
        length_s: f64,
    },
    /// A warning concerns this metric in one of the compared variants.
    Warning,
    /// A cache had not reached its steady state.
    NotSteady,
    /// The variants had different amounts of free memory.
    UnequalStarts,
    /// The run ended early.
    Incomplete,
}

impl Basis {
    pub fn of(recording: &Recording) -> Self {
        let mut relations = recording.variants.iter().filter_map(relation);
        if relations.any(|one| one == Relation::Computed) {
            Self::Steady
        } else if is_simulated(recording) {
            Self::Simulated
        } else {
            Self::Measured
        }
    }
}

impl Finding {
    /// The values of all variants, in the order of the workload.
    pub fn measurement(recording: &Recording, metric: Selector<'_>) -> Self {
        Self::with(
            recording,
            metric,
            Conclusion::Measurement,
            ranking::values(recording, metric),
        )
    }

    /// Like [`Self::measurement`], for values of which more is known.
    pub fn concluding(recording: &Recording, metric: Selector<'_>, conclusion: Conclusion) -> Self {
        Self {
            conclusion,
            ..Self::measurement(recording, metric)
        }
    }

    /// A busy machine is a doubt on every speed.
    fn with(
        recording: &Recording,
        metric: Selector<'_>,
        conclusion: Conclusion,
        values: Vec<Value>,
    ) -> Self {
        let starved =
            |value: &Value| recording.starved(&recording.variants[value.variant], metric.phase());
        let mut doubts = Vec::new();
        if suffers(metric.definition())
            && let Some(share) = values.iter().filter_map(starved).reduce(f64::max)
        {
            doubts.push(Doubt::BusyMachine { share });
        }
        Self {
            metric: metric.name(recording.first_plan()),
            about: metric.in_plan(recording.first_plan()),
            conclusion,
            basis: Basis::of(recording),
            doubts,
            values,
        }
    }

    /// The largest share of a phase for which the load generator waited for a core.
    pub fn busy_share(&self) -> Option<f64> {
        self.doubts.iter().find_map(|doubt| match doubt {
            Doubt::BusyMachine { share } => Some(*share),
            _ => None,
        })
    }

    /// Whether the variant with this index is missing from the values because of its failed requests.
    pub fn leaves_out(&self, variant: usize) -> bool {
        self.doubts.contains(&Doubt::FailedRequests { variant })
            && self.values.iter().all(|value| value.variant != variant)
    }

    /// The index of the only variant that is clearly ahead of all others.
    pub fn winner(&self) -> Option<usize> {
        let has_one = matches!(self.conclusion, Conclusion::Ranking { leaders: 1, .. })
            && self.values.len() > 1;
        has_one.then(|| self.values[0].variant)
    }
}

/// Returns a `figure` of each variant that has one, in the order of the workload.
pub fn each_variant(
    recording: &Recording,
    figure: impl Fn(&VariantRecord) -> Option<f64>,
) -> Vec<Value> {
    let value = |(variant, record)| {
        Some(Value {
            variant,
            value: figure(record)?,
            error: None,
        })
    };
    recording
        .variants
        .iter()
        .enumerate()
        .filter_map(value)
        .collect()
}

pub fn relation(variant: &VariantRecord) -> Option<Relation> {
    Some(variant.steady_state()?.1.relation)
}
