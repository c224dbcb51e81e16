//! The latency of each node of a cluster, of sharded servers, or of a master with replicas.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::Serialize;

use super::cells::with_latency;
use super::document::{Column, Section, TableOf};
use super::figures::{LatencyFigures, latency};
use cachebench_model::recording::metric::Scope;
use cachebench_model::recording::records::{Recording, VariantRecord};
use cachebench_verdicts::findings::phases;

/// A node is slow if its p99 is this many times that of a usual other node, and higher by at least [`SLOWER_MIN_S`].
const SLOWER_FACTOR: f64 = 3.0;
/// Nodes that are equally fast differ by less, because of single delays of the machine.
const SLOWER_MIN_S: f64 = 0.001;
/// At least this many of its requests must have been that slow, so that one or two delays name no node.
const SLOW_REQUESTS_MIN: u64 = 10;

const CAPTION: &str = "The time from when a client had a request for a node until its reply, over all repetitions. The wait for a free \
    connection or for another node is not included.";

/// The latency of one node in one phase, over all repetitions.
#[derive(Debug, Serialize, JsonSchema)]
pub(crate) struct NodeLatency {
    /// The label of the variant.
    #[serde(rename = "cell")]
    pub(crate) variant: String,
    /// The name of the phase.
    pub(crate) phase: String,
    /// The name of the node, such as `master 1`, or its address.
    pub(crate) node: String,
    /// Number of its replies.
    replies: u64,
    /// The time from when a client had a request for the node until its reply.
    pub(crate) latency: LatencyFigures,
    /// Whether its p99 is far above that of the other nodes.
    pub(crate) is_slow: bool,
}

impl NodeLatency {
    /// Returns the nodes of all measured phases.
    pub(crate) fn all(recording: &Recording) -> Vec<Self> {
        let of_variants = recording.variants.iter().flat_map(|variant| {
            let phases = phases::measured(recording.plan_of(&variant.label)).into_iter();
            phases.flat_map(move |phase| Self::of_phase(variant, &phase.name))
        });
        of_variants.collect()
    }

    fn of_phase(variant: &VariantRecord, phase: &str) -> Vec<Self> {
        let records = || Scope::phase(phase).phases(&variant.repetitions);
        let of_node = |node: &str| {
            records()
                .filter_map(|record| record.latency_by_node.get(node))
                .collect::<Vec<_>>()
        };
        let names: BTreeSet<&String> = records()
            .flat_map(|record| record.latency_by_node.keys())
            .collect();
        let nodes = names.into_iter().filter_map(|node| {
            Some(Self {
                variant: variant.label.clone(),
                phase: phase.to_owned(),
                node: node.clone(),
                replies: of_node(node)
                    .iter()
                    .map(|times| times.count)
                    .fold(0, u64::saturating_add),
                latency: latency(of_node(node).into_iter())?,
                is_slow: false,
            })
        });
        let mut nodes: Vec<Self> = nodes.collect();
        let mut p99s_s: Vec<f64> = nodes.iter().map(|node| node.latency.p99_s).collect();
        p99s_s.sort_by(f64::total_cmp);
        // The lower median of all but the slowest.
        let usual_s = p99s_s
            .get(p99s_s.len().saturating_sub(2) / 2)
            .copied()
            .unwrap_or(0.0);
        let limit_s = (SLOWER_FACTOR * usual_s).max(usual_s + SLOWER_MIN_S);
        for node in nodes.iter_mut().filter(|node| node.latency.p99_s > limit_s) {
            let histograms = of_node(&node.node)
                .into_iter()
                .filter_map(|times| times.histogram().ok());
            let slow =
                histograms.map(|times| times.count_between((limit_s * 1e9) as u64, u64::MAX));
            node.is_slow = slow.fold(0, u64::saturating_add) >= SLOW_REQUESTS_MIN;
        }
        nodes
    }
}

pub(super) fn section(recording: &Recording) -> Section {
    let nodes = NodeLatency::all(recording);
    let has_slow = nodes.iter().any(|node| node.is_slow);
    let table = TableOf::new(nodes)
        .by_variant(|node| &node.variant)
        .column(Column::words("phase"), |node| node.phase.clone())
        .column(Column::words("node"), |node| node.node.clone())
        .column("replies", |node| node.replies);
    let table = with_latency(table, |node| Some(Some(node.latency)));
    let section = Section::new("Latency by node").caption(CAPTION).with(table);
    section
        .folded_if(!has_slow)
        .detail_if(!has_slow && recording.variants.len() > 1)
}
