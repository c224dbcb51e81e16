//! Describes how the requests of each phase were distributed over the nodes of a cluster: the share of the busiest
//! node, the redirections, and the hash slot with the most requests. Sharded servers and a master with replicas count as nodes, too.

use super::document::{Cell, Column, MISSING, Section, TableOf, either};
use cachebench_model::plan::metric::PhaseMeasure;
use cachebench_model::recording::metric::Scope;
use cachebench_model::recording::records::{
    ClusterLoad, ClusterRecord, HotSlot, Recording, VariantRecord, requests_of_serving_nodes,
};
use cachebench_model::stats::format;

/// Minimum share of a phase's requests for which the hottest hash slot is shown.
const HOTTEST_SHARE_MIN: f64 = 0.01;

/// The metrics that have a column only if a phase has measured them.
const FURTHER: [(PhaseMeasure, &str); 3] = [
    (PhaseMeasure::MovedKeys, "moved keys"),
    (PhaseMeasure::ReplicaLagMean, "mean lag"),
    (PhaseMeasure::ReplicaLagMax, "max lag"),
];

/// The redirections and the requests by node of a phase, from the first repetition of a variant. Other repetitions may
/// use other ports, so their nodes cannot be matched by address.
struct PhaseLoad<'a> {
    variant: &'a str,
    phase: &'a str,
    counters: &'a ClusterRecord,
    /// The number of nodes that could have got requests.
    nodes: usize,
    /// The metric `busiest_node_share`, which covers all repetitions.
    busiest_share: Option<f64>,
    hottest: Option<&'a HotSlot>,
    /// The metrics of [`FURTHER`].
    further: [Option<f64>; 3],
}

impl PhaseLoad<'_> {
    /// Returns the share of the requests that each node would get if all were equal.
    fn mean_share(&self) -> f64 {
        1.0 / self.nodes.max(1) as f64
    }

    fn busiest_share(&self) -> String {
        self.busiest_share.map_or_else(missing, format::percent)
    }

    fn busiest_cpu_time(&self) -> String {
        let seconds = self.counters.most_cpu_s();
        seconds.map_or_else(missing, format::seconds)
    }

    /// Returns the number of the hottest slot and its share of the requests, for example `9178 (38.1%)`.
    fn hottest_slot(&self) -> String {
        self.hottest.map_or_else(missing, |hot| {
            format!("{} ({})", hot.slot, format::percent(share(hot)))
        })
    }
}

fn missing() -> String {
    MISSING.to_owned()
}

fn share(hot: &HotSlot) -> f64 {
    hot.requests as f64 / hot.of.max(1) as f64
}

fn phases(recording: &Recording) -> Vec<PhaseLoad<'_>> {
    recording.variants.iter().flat_map(phases_of).collect()
}

fn phases_of(variant: &VariantRecord) -> Vec<PhaseLoad<'_>> {
    let Some(repetition) = variant.repetitions.first() else {
        return Vec::new();
    };
    let hottest = |phase: usize| {
        let mut slots = repetition.cluster.iter().flat_map(|load| &load.hottest);
        slots.find(|hot| hot.phase == phase && share(hot) >= HOTTEST_SHARE_MIN)
    };
    let phases = repetition.phases.iter().enumerate();
    phases
        .filter_map(|(index, phase)| {
            Some(PhaseLoad {
                variant: &variant.label,
                phase: &phase.name,
                counters: phase.cluster.as_ref()?,
                nodes: requests_of_serving_nodes(phase, repetition.cluster.as_ref()).len(),
                busiest_share: Scope::phase(&phase.name)
                    .metric(PhaseMeasure::BusiestNodeShare)
                    .value(variant),
                hottest: hottest(index),
                further: FURTHER
                    .map(|(measure, _)| Scope::phase(&phase.name).metric(measure).value(variant)),
            })
        })
        .collect()
}

const CAPTION: &str = "Busiest node: the share of the phase's requests that went to the node with the most requests. Mean \
    node: the mean share of all masters and of the replicas that got requests. MOVED and ASK: the number of requests that a node redirected with \
    this reply. Hottest slot: the hash slot with the most requests, and its share. The busiest \
    node's share is the mean of all repetitions; the other columns show the first.";

const CAPTION_WITHOUT_SLOTS: &str = "Busiest node: the share of the phase's requests that went to the server with the most requests, as \
    the mean of all repetitions. Mean node: the mean share of all masters and of the replicas that got requests.";
const CAPTION_OF_LAG: &str =
    " Lag: the time for which a replica lacked data of its master, sampled every 10 ms.";

pub(super) fn section(recording: &Recording) -> Section {
    let repetitions = recording.variants.iter().flat_map(|one| &one.repetitions);
    let loads = || repetitions.clone().filter_map(|one| one.cluster.as_ref());
    let has_slots = loads().next().is_none() || loads().any(ClusterLoad::has_hash_slots);
    let phases = phases(recording);
    let is_measured =
        [0, 1, 2].map(|index| phases.iter().any(|load| load.further[index].is_some()));
    let cpu_time = either("CPU time of the busiest node", "max CPU time");
    let mut table = TableOf::new(phases)
        .by_variant(|load| load.variant)
        .column(Column::words(either("phase", "requests by node")), |load| {
            load.phase
        })
        .column(either("busiest node", "busiest"), PhaseLoad::busiest_share)
        .column(either("mean node", "mean"), |load| {
            format::percent(load.mean_share())
        })
        .column_if(has_slots, "MOVED", |load| load.counters.moved)
        .column_if(has_slots, "ASK", |load| load.counters.asked)
        .column(cpu_time, PhaseLoad::busiest_cpu_time)
        .column_if(has_slots, "hottest slot", |load| {
            let key = load.hottest.and_then(|hot| hot.key.as_ref());
            Cell::from(load.hottest_slot()).remarks(key.map(|key| format!("hottest key {key}")))
        });
    for (index, (measure, title)) in FURTHER.into_iter().enumerate() {
        table = table.column_if(is_measured[index], title, |load| {
            load.further[index].map(|value| measure.definition().unit.format(value))
        });
    }
    let (title, caption) = match has_slots {
        true => ("Load of the cluster nodes", CAPTION),
        false => ("Load of the servers", CAPTION_WITHOUT_SLOTS),
    };
    let of_lag = if is_measured[1] { CAPTION_OF_LAG } else { "" };
    Section::new(title)
        .caption(format!("{caption}{of_lag}"))
        .with(table)
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_model::recording::records::{ClusterSlice, PhaseRecord, SlotsRecord};

    #[test]
    fn the_mean_share_counts_idle_masters_but_no_idle_replicas() {
        let counters = ClusterRecord {
            requests_by_node: [
                ("a:1", 60),
                ("b:2", 20),
                ("c:3", 40),
                ("d:4", 0),
                ("e:5", 0),
            ]
            .map(|(node, count)| (node.to_owned(), count))
            .into(),
            ..ClusterRecord::default()
        };
        let phase = PhaseRecord {
            cluster: Some(counters.clone()),
            elapsed_s: 1.0,
            ..PhaseRecord::default()
        };
        let owner = |slot: u16| SlotsRecord {
            at_s: 0.0,
            first: slot,
            last: slot,
            node: slot.into(),
        };
        let cluster = ClusterLoad {
            nodes: ["master 1", "master 2", "master 3", "master 4", "replica 1"]
                .map(str::to_owned)
                .into(),
            owners: (0..4).map(owner).collect(),
            slices: vec![ClusterSlice {
                at_s: 0.0,
                length_s: 1.0,
                requests: vec![60, 20, 40, 0, 0],
            }],
            ..ClusterLoad::default()
        };
        let load = PhaseLoad {
            nodes: requests_of_serving_nodes(&phase, Some(&cluster)).len(),
            variant: "run",
            phase: "mix",
            counters: &counters,
            busiest_share: counters.busiest_share(),
            hottest: None,
            further: [None; 3],
        };
        assert_eq!(load.busiest_share(), "50%");
        assert!((load.mean_share() - 0.25).abs() < 1e-12);
        assert_eq!(load.hottest_slot(), "–");
    }
}
