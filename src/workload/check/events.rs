//! Checks the `events` of a workload: actions on cluster nodes during the run, such as stopping a master.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::workload::context::Context;
use crate::workload::from_yaml::Spanned;
use crate::workload::plan::{ClusterAction, ClusterNode, Event, Phase, SlotMove, Target, Variant};
use crate::workload::problem::Span;
use crate::workload::quantity::{Name, SlotRange};
use crate::workload::syntax::{self, Workload};
use crate::workload::words;

/// The actions that an event can have on a cluster of embedded servers. Other servers cannot be cut off from each other.
const ACTIONS: [&str; 6] = [
    "kill",
    "restart",
    "pause",
    "partition",
    "failover",
    "migrate-slots",
];
/// The actions that an event can have on a cluster that was already running.
const ON_ENDPOINT: [&str; 2] = ["failover", "migrate-slots"];

/// The nodes of the cluster at the start of the run.
#[derive(Debug, Clone, Copy)]
enum Nodes {
    /// A cluster that cachebench starts, with this number of masters, and of replicas per master.
    Local { masters: u32, replicas: u32 },
    /// A cluster that was already running. Its size is unknown before the run.
    Endpoint,
}

/// The events of the workload, sorted by phase and time. Events without a cluster are a problem, unless the target
/// comes from the command line. In that case the run ignores the events, with a warning.
pub(super) fn events(
    workload: &Workload,
    target: &Target,
    variants: &[Variant],
    phases: &[Phase],
    cx: &Context<'_>,
) -> Vec<Event> {
    let (events, span) = match workload.events.get() {
        Some((events, span)) if !events.is_empty() => (events, span),
        _ => return Vec::new(),
    };
    let nodes = match (target, target.cluster_size()) {
        (_, Some((masters, replicas))) => {
            // An event must be possible in every variant, so the smallest cluster counts.
            let masters = variants.iter().map(|one| one.masters.unwrap_or(masters));
            let replicas = variants.iter().map(|one| one.replicas.unwrap_or(replicas));
            Nodes::Local {
                masters: masters.min().unwrap_or_default(),
                replicas: replicas.min().unwrap_or_default(),
            }
        }
        (Target::Endpoint(endpoint), _) if endpoint.cluster => Nodes::Endpoint,
        _ if cx.target.is_some() => {
            let warning = "the run ignores the `events` of the workload, because they need a cluster; to run them, write --target \
                embedded-cluster";
            cx.warn(warning);
            return Vec::new();
        }
        _ => {
            cx.report(
                span,
                "`events` need a cluster; write target: embedded-cluster, or remove `events`",
            );
            return Vec::new();
        }
    };
    let events = events.iter().filter_map(Spanned::get);
    let events = events.filter_map(|(event, span)| {
        let phase = phase(event, phases, cx);
        let deed = action(event, span, nodes, cx);
        if let (Some(ClusterAction::Partition { .. }), Target::SpawnCluster { .. }) = (&deed, target) {
            let message = "`partition` works only between embedded servers; write target: embedded-cluster, or remove this event";
            cx.report(event.partition.span().unwrap_or(span), message);
        }
        Some(Event {
            phase: phase?,
            at: event.at.value(),
            deed: deed?,
        })
    });
    let mut events: Vec<Event> = events.collect();
    events.sort_by_key(|event| (event.phase, event.at));
    let runs_again = workload.repeat.value().0 > 1 || variants.len() > 1;
    if matches!(nodes, Nodes::Endpoint)
        && runs_again
        && let Some(back) = missing_way_back(&events)
    {
        let message = format!(
            "the cluster keeps the moved slots, so the second repetition or variant could not move them again; add an event that moves them \
             back, as in {back}"
        );
        cx.report(span, message);
    }
    events
}

/// Returns an event that moves slots back to the master that owned them at the start of the run, if one is missing.
fn missing_way_back(events: &[Event]) -> Option<String> {
    // For each slot that moves: its first and its last master.
    let mut masters: BTreeMap<u16, (ClusterNode, ClusterNode)> = BTreeMap::new();
    for event in events {
        if let ClusterAction::MigrateSlots(slots) = &event.deed {
            for slot in slots.slots.clone() {
                masters.entry(slot).or_insert((slots.from, slots.to)).1 = slots.to;
            }
        }
    }
    let mut moved = masters
        .into_iter()
        .filter(|(_, (first, last))| first != last);
    let (start, ends) = moved.next()?;
    let alike = moved
        .zip(start..)
        .take_while(|((slot, others), before)| *others == ends && *slot == before + 1);
    let end = start as usize + alike.count() + 1;
    let (first, last) = ends;
    Some(format!(
        "migrate-slots: {{ from: {last}, to: {first}, slots: {start}..{end} }}"
    ))
}

/// The index of the phase in which an event happens. An event after the end of its phase gets a warning.
pub(super) fn phase(event: &syntax::Event, phases: &[Phase], cx: &Context<'_>) -> Option<usize> {
    let (Name(name), span) = event.phase.get()?;
    let loads = phases.iter().filter(|phase| phase.load().is_some());
    let names: Vec<&str> = loads.map(|phase| phase.name.as_str()).collect();
    if !names.contains(&name.as_str()) {
        let is_pause = phases.iter().any(|phase| phase.name == *name);
        let message = match is_pause {
            true => format!(
                "`{name}` is a pause, but events need a phase that sends requests; write one of {}",
                words::or_list(&names)
            ),
            false => words::unknown("phase", name, &names),
        };
        cx.report(span, message);
    }
    let index = phases.iter().position(|phase| phase.name == *name)?;
    let load = phases.get(index).and_then(Phase::load);
    let length = load.and_then(|load| load.until.elapsed());
    if let (Some((at, _)), Some(length)) = (event.at.get(), length)
        && *at >= length
    {
        cx.warn(format!(
            "the event at {} will not happen, because `{name}` ends after {}; write an earlier time, or a longer `for` in `{name}`",
            words::time(*at),
            words::time(length)
        ));
    }
    Some(index)
}

/// The action of an event, such as `kill`. An event must have exactly one.
fn action(
    event: &syntax::Event,
    span: Span,
    nodes: Nodes,
    cx: &Context<'_>,
) -> Option<ClusterAction> {
    let spans = [
        event.kill.span(),
        event.restart.span(),
        event.pause.span(),
        event.partition.span(),
        event.failover.span(),
        event.migrate_slots.span(),
    ];
    let written = ACTIONS.into_iter().zip(spans);
    let mut written = written.filter_map(|(action, span)| Some((action, span?)));
    let (Some((action, action_span)), None) = (written.next(), written.next()) else {
        let actions = words::or_list(&ACTIONS);
        cx.report(
            span,
            format!(
                "an event needs exactly one action, as in kill: master 1; the actions are {actions}"
            ),
        );
        return None;
    };
    if matches!(nodes, Nodes::Endpoint) && !ON_ENDPOINT.contains(&action) {
        cx.report(
            action_span,
            format!("`{action}` works only on a cluster that cachebench starts; write target: embedded-cluster, or use failover or migrate-slots"),
        );
        return None;
    }
    let length = length(event, action, span, cx);
    let node = |name: &Spanned<String>| node(action, name, nodes, cx);
    Some(match action {
        "kill" => ClusterAction::Kill(node(&event.kill)?),
        "restart" => ClusterAction::Restart(node(&event.restart)?),
        "failover" => ClusterAction::Failover(node(&event.failover)?),
        "pause" => ClusterAction::Pause {
            node: node(&event.pause)?,
            length,
        },
        "partition" => {
            let side = event.partition.get()?.0.iter().map(node);
            ClusterAction::Partition {
                nodes: side.collect::<Option<_>>()?,
                length,
            }
        }
        _ => {
            let (slots, span) = event.migrate_slots.get()?;
            let (from, to) = (node(&slots.from), node(&slots.to));
            if from.is_some() && from == to {
                cx.report(span, "`from` and `to` are the same master; write two different ones, as in from: master 1, to: master \
                    2");
            }
            let (SlotRange(range), _) = slots.slots.get()?;
            ClusterAction::MigrateSlots(SlotMove {
                from: from?,
                to: to?,
                slots: range.clone(),
                atomic: slots.atomic.value(),
            })
        }
    })
}

/// How long a node pauses or a partition lasts. Other actions have no length.
fn length(event: &syntax::Event, action: &str, span: Span, cx: &Context<'_>) -> Duration {
    let needs_length = ["pause", "partition"].contains(&action);
    match event.for_.span() {
        None if needs_length => {
            let message =
                format!("`for` is missing; write how long the {action} lasts, as in for: 2s");
            cx.report(span, message);
        }
        Some(span) if !needs_length => {
            let message = format!("`for` has no effect on `{action}`; remove `for`");
            cx.report(span, message);
        }
        _ => {}
    }
    event.for_.value()
}

/// The cluster node that an event names, such as `master 1` or `replica 1`. A node on which the action is impossible is
/// reported.
fn node(
    action: &str,
    name: &Spanned<String>,
    nodes: Nodes,
    cx: &Context<'_>,
) -> Option<ClusterNode> {
    let (name, span) = name.get()?;
    let node = existing_node(name, nodes);
    let is_possible = !matches!((action, node), ("failover", Some(ClusterNode::Master(_))));
    let node = node.filter(|_| is_possible);
    if node.is_none() {
        let known = possible_nodes(action, nodes);
        cx.report(
            span,
            format!("`{action}` is not possible on `{name}`; {known}"),
        );
    }
    node
}

fn existing_node(name: &str, nodes: Nodes) -> Option<ClusterNode> {
    let (role, number) = name.split_once(' ')?;
    let number = number.trim().parse().ok()?;
    let exists = match nodes {
        Nodes::Local { masters, .. } => (1..=masters).contains(&number),
        Nodes::Endpoint => number > 0,
    };
    match (role, nodes) {
        _ if !exists => None,
        ("master", _) => Some(ClusterNode::Master(number)),
        ("replica", Nodes::Local { replicas: 0, .. }) => None,
        ("replica", _) => Some(ClusterNode::Replica(number)),
        _ => None,
    }
}

/// The cluster nodes on which an action is possible, as the second half of an error message.
fn possible_nodes(action: &str, nodes: Nodes) -> String {
    match (action, nodes) {
        ("failover", Nodes::Local { replicas: 0, .. }) => {
            "write failover: replica 1, and give the cluster replicas in every variant, as in target: { embedded-cluster: { \
            replicas: 1 } }".to_owned()
        }
        ("failover", Nodes::Local { masters, .. }) => {
            format!("write the name of a replica, from replica 1 to replica {masters}")
        }
        ("failover", Nodes::Endpoint) => "write a replica, as in replica 1".to_owned(),
        // A replica can own slots after a failover, but a master is what most need here.
        ("migrate-slots", Nodes::Local { masters, .. }) => {
            format!("write the name of a master, from master 1 to master {masters}")
        }
        ("migrate-slots", Nodes::Endpoint) => "write a master, as in master 1".to_owned(),
        (_, Nodes::Local { masters, replicas }) => {
            let replicas = match replicas {
                0 => String::new(),
                _ => format!(", or from replica 1 to replica {masters}"),
            };
            format!("write the name of a node, from master 1 to master {masters}{replicas}")
        }
        (_, Nodes::Endpoint) => "write a node such as master 1 or replica 1".to_owned(),
    }
}
