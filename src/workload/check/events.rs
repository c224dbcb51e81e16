//! Checks the `events` of a workload: actions on cluster nodes during the run, such as stopping a master.

use std::collections::BTreeMap;
use std::time::Duration;

use super::resize;
use crate::context::Context;
use crate::from_yaml::Spanned;
use crate::problem::Span;
use crate::quantity::{Name, SlotRange};
use crate::syntax::{self, Workload};
use cachebench_model::limits;
use cachebench_model::plan::{
    ClusterAction, ClusterNode, Event, Phase, Resize, Servers, SlotMove, Target,
};
use cachebench_support::words;

/// The actions that an event can have on a cluster of embedded servers. Other servers cannot be cut off from each other.
const ACTIONS: [&str; 8] = [
    "kill",
    "restart",
    "pause",
    "partition",
    "failover",
    "migrate-slots",
    "add",
    "remove",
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
    /// Servers that the client shards.
    Sharded { servers: u32, is_local: bool },
    /// One master with replicas, whose number is unknown if it was already running.
    Replicated {
        replicas: Option<u32>,
        has_sentinels: bool,
    },
}

impl Nodes {
    /// The result is none for a single server.
    fn of(target: &Target, servers: &Servers) -> Option<Self> {
        let size = target.cluster_size();
        let listed = target
            .endpoint()
            .map_or(0, |endpoint| endpoint.addresses().len() as u32);
        Some(match (servers, size) {
            (Servers::Sharded(_), _) => Self::Sharded {
                servers: size.map_or(listed, |(servers, _)| servers),
                is_local: size.is_some(),
            },
            (Servers::Sentinel(_) | Servers::Replicated { .. }, _) => Self::Replicated {
                replicas: size.map(|(_, replicas)| replicas),
                has_sentinels: *servers != Servers::Replicated { sentinels: 0 },
            },
            (Servers::Plain, Some((masters, replicas))) => Self::Local { masters, replicas },
            (Servers::Plain, None) if target.is_cluster() => Self::Endpoint,
            (Servers::Plain, None) => return None,
        })
    }

    /// Why `action` is not possible on these nodes, and what the user can write instead.
    fn refusal(self, action: &str) -> Option<String> {
        let (what, possible): (_, &[&str]) = match self {
            Self::Local { .. } => return None,
            Self::Endpoint if ON_ENDPOINT.contains(&action) => return None,
            Self::Endpoint => {
                return Some(format!(
                    "`{action}` works only on a cluster that cachebench starts; write target: embedded-cluster, or use failover or migrate-slots"
                ));
            }
            Self::Sharded { is_local: true, .. } => (
                "sharded servers",
                &["kill", "restart", "pause", "add", "remove"],
            ),
            Self::Sharded { .. } => (
                "sharded servers that were already running",
                &["add", "remove"],
            ),
            Self::Replicated { replicas: None, .. } => {
                ("a master that was already running", &["failover"])
            }
            Self::Replicated {
                has_sentinels: true,
                ..
            } => (
                "a master with Sentinels",
                &["kill", "restart", "pause", "failover"],
            ),
            Self::Replicated { .. } => {
                ("a master without Sentinels", &["kill", "restart", "pause"])
            }
        };
        (!possible.contains(&action)).then(|| {
            format!(
                "`{action}` is not possible on {what}; use {}, or write another target",
                words::or_list(possible)
            )
        })
    }

    /// What is wrong with the order of the `events` that add and remove servers.
    fn resize_problem(self, events: &[Event]) -> Option<String> {
        let masters = match self {
            Self::Sharded { servers, .. } => return resize::problem(events, servers, "server"),
            Self::Local { masters, .. } => masters,
            Self::Endpoint | Self::Replicated { .. } => return None,
        };
        match Resize::absent_at_start(events).find(|server| *server <= masters) {
            Some(server) => Some(format!(
                "master {server} has hash slots from the start; write add: master {}",
                masters + 1
            )),
            None => resize::problem(events, masters, "master"),
        }
    }
}

/// The events of the workload, sorted by phase and time. Events without a cluster are a problem, unless the target
/// comes from the command line. In that case the run ignores the events, with a warning.
pub(super) fn events(
    workload: &Workload,
    (target, servers): (&Target, &Servers),
    phases: &[Phase],
    cx: &Context<'_>,
) -> Vec<Event> {
    let (events, span) = match workload.events.get() {
        Some((events, span)) if !events.is_empty() => (events, span),
        _ => return Vec::new(),
    };
    let nodes = match Nodes::of(target, servers) {
        Some(nodes) => nodes,
        _ if cx.target.is_some() => {
            let warning = "the run ignores the `events` of the workload, because they need a cluster; to run them, write --target embedded-cluster";
            cx.ignored_events.replace(Some(warning.to_owned()));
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
    if let Some(message) = nodes.resize_problem(&events) {
        cx.report(span, message);
    }
    let runs_again = workload.repeat.value().0 > 1 || cx.compared.count() > 1;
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
        event.add.span(),
        event.remove.span(),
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
    if let Some(message) = nodes.refusal(action) {
        cx.report(action_span, message);
        return None;
    }
    let length = length(event, action, span, cx);
    let node = |name: &Spanned<String>| node(action, name, nodes, cx);
    Some(match action {
        "kill" => ClusterAction::Kill(node(&event.kill)?),
        "restart" => ClusterAction::Restart(node(&event.restart)?),
        "failover" => ClusterAction::Failover(node(&event.failover)?),
        "add" => resized(node(&event.add)?, true),
        "remove" => resized(node(&event.remove)?, false),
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
        _ => slot_move(event, &node, cx)?,
    })
}

fn resized(node: ClusterNode, adds: bool) -> ClusterAction {
    let (ClusterNode::Master(server) | ClusterNode::Replica(server)) = node;
    ClusterAction::Resize(Resize { server, adds })
}

fn slot_move(
    event: &syntax::Event,
    node: &dyn Fn(&Spanned<String>) -> Option<ClusterNode>,
    cx: &Context<'_>,
) -> Option<ClusterAction> {
    let (slots, span) = event.migrate_slots.get()?;
    let (from, to) = (node(&slots.from), node(&slots.to));
    if from.is_some() && from == to {
        cx.report(span, "`from` and `to` are the same master; write two different ones, as in from: master 1, to: master 2");
    }
    let (SlotRange(range), _) = slots.slots.get()?;
    Some(ClusterAction::MigrateSlots(SlotMove {
        from: from?,
        to: to?,
        slots: range.clone(),
        atomic: slots.atomic.value(),
    }))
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
    let most = *limits::MASTERS.end() as u32;
    let node = match (action, nodes) {
        // cachebench starts the servers that are added, too.
        ("add" | "remove", Nodes::Local { .. } | Nodes::Sharded { is_local: true, .. }) => {
            existing_node(
                name,
                Nodes::Sharded {
                    servers: most,
                    is_local: true,
                },
            )
        }
        _ => existing_node(name, nodes),
    };
    let is_possible = match (action, node, nodes) {
        ("failover", Some(ClusterNode::Master(_)), _) => false,
        ("failover", _, Nodes::Replicated { .. }) => node == Some(ClusterNode::Replica(1)),
        _ => true,
    };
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
        Nodes::Sharded { servers, .. } => (1..=servers).contains(&number),
        Nodes::Replicated { replicas, .. } if role == "replica" => {
            (1..=replicas.unwrap_or(1)).contains(&number)
        }
        Nodes::Replicated { .. } => number == 1,
    };
    match (role, nodes) {
        _ if !exists => None,
        ("master" | "server", _) => Some(ClusterNode::Master(number)),
        ("replica", Nodes::Local { replicas: 0, .. } | Nodes::Sharded { .. }) => None,
        ("replica", _) => Some(ClusterNode::Replica(number)),
        _ => None,
    }
}

/// The cluster nodes on which an action is possible, as the second half of an error message.
fn possible_nodes(action: &str, nodes: Nodes) -> String {
    match (action, nodes) {
        ("add", Nodes::Local { masters: count, .. } | Nodes::Sharded { servers: count, is_local: true }) => {
            format!("write the name of the new server, as in server {}", count + 1)
        }
        (_, Nodes::Sharded { servers, is_local: false }) => {
            format!("write the place of a server in the address, from server 1 to server {servers}")
        }
        (_, Nodes::Sharded { servers, .. }) | ("remove", Nodes::Local { masters: servers, .. }) => {
            format!("write the name of a server, from server 1 to server {servers}")
        }
        (_, Nodes::Replicated { replicas: Some(0), .. }) => "the master has no replicas; write master 1, or add replicas: 1".to_owned(),
        ("failover", Nodes::Replicated { .. }) => "write failover: replica 1; the Sentinels choose the replica".to_owned(),
        (_, Nodes::Replicated { replicas, .. }) => {
            format!("write master 1, or from replica 1 to replica {}", replicas.unwrap_or(1))
        }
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
