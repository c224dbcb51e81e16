//! Which master has each hash slot, and when it answers, while the events of a workload happen.
//!
//! The times are those of a cluster and of Sentinels that nothing else disturbs.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use super::error::SimulateError;
use super::timing::milliseconds;
use cachebench_model::plan::{ClusterAction, ClusterNode, Event, Plan, ReadFrom, Resize, Servers};
use cachebench_model::recording::outages::{Outages, ShardOutage};
use cachebench_model::recording::records::EventRecord;
use cachebench_traffic::ring::Ring;
use cachebench_traffic::slot::SLOTS;

/// `cluster-node-timeout` by default, and `down-after-milliseconds` of the Sentinels that cachebench starts.
const NODE_TIMEOUT_MS: u64 = 15_000;
const DOWN_AFTER_MS: u64 = 2000;
/// After the node timeout, the masters need about so long to agree that a node has failed.
const AGREEMENT_MS: u64 = 300;
/// With that time, and with the 0.5 to 1 s that a replica waits before it asks for votes, a failover ends so long after the timeout.
const ELECTION: Duration = Duration::from_millis(1200);
/// A master of a cluster refuses commands for so long after its start.
const REJOINING: Duration = Duration::from_secs(2);

/// The index of the master that has a slot, if so many `masters` share the slots evenly.
pub(super) fn even_owner(slot: u16, masters: usize) -> usize {
    ((usize::from(slot) + 1) * masters - 1) / usize::from(SLOTS)
}

/// The time after which other servers take a silent master for dead; `None` if none of them watches it.
fn timeout_ms(plan: &Plan) -> Option<u64> {
    let (directive, default_ms) = match plan.deployment().servers {
        Servers::Plain if plan.cache_target().is_cluster() => {
            ("cluster-node-timeout", NODE_TIMEOUT_MS)
        }
        Servers::Replicated { sentinels: 1.. } => ("down-after-milliseconds", DOWN_AFTER_MS),
        _ => return None,
    };
    Some(
        plan.directive(directive)
            .and_then(|text| text.parse().ok())
            .unwrap_or(default_ms),
    )
}

fn replicas(plan: &Plan) -> usize {
    plan.cache_target()
        .cluster_size()
        .map_or(0, |(_, replicas)| replicas as usize)
}

/// The time from the crash of a master until a replica serves its keys; `None` if no replica takes over.
pub fn failover_time(plan: &Plan) -> Option<Duration> {
    if replicas(plan) == 0 {
        return None;
    }
    Some(Duration::from_millis(timeout_ms(plan)?) + ELECTION)
}

/// The time from the crash of a master until its cluster refuses all requests; `None` if the other masters go on serving theirs.
pub fn stop_time(plan: &Plan) -> Option<Duration> {
    let needs_all_slots =
        is_redis_cluster(plan) && plan.directive("cluster-require-full-coverage") != Some("no");
    if !needs_all_slots {
        return None;
    }
    Some(Duration::from_millis(timeout_ms(plan)? + AGREEMENT_MS))
}

/// The time from the restart of a master until it serves its keys.
pub fn restart_time(plan: &Plan) -> Duration {
    if is_redis_cluster(plan) {
        REJOINING
    } else {
        Duration::ZERO
    }
}

fn is_redis_cluster(plan: &Plan) -> bool {
    plan.cache_target().is_cluster() && plan.deployment().servers == Servers::Plain
}

/// Whether one master cannot stand for the servers of `plan`.
pub(super) fn is_needed(plan: &Plan) -> bool {
    plan.masters() > 1 || !plan.events.is_empty() || plan.reads_from_replicas()
}

/// Returns an error if `plan` has events for nodes that only its running servers know.
pub(super) fn check(plan: &Plan) -> Result<(), SimulateError> {
    let is_sharded = matches!(plan.deployment().servers, Servers::Sharded(_));
    if plan.events.is_empty() || is_sharded || !plan.target.is_external() {
        return Ok(());
    }
    let text = "`events` cannot be simulated on a running cluster, whose nodes only a run can see; describe them, as in \
                target: { embedded-cluster: { masters: 3, replicas: 1 } }";
    Err(SimulateError::Directive(text.to_owned()))
}

/// What an event does to the keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Effect {
    /// The master with this index has lost all its keys.
    Emptied(usize),
    /// Some slots have another master now. A cluster moves their keys too, and a client that shards does not.
    SlotsMoved { with_keys: bool },
}

/// What the nodes of a shard do in a phase. They are numbered as in [`Shard`].
#[derive(Clone, Default)]
pub(super) struct Roles {
    /// The node that takes the writes and evicts, or will when the running failover has ended.
    pub(super) master: usize,
    /// The nodes to which reads are sent round-robin. It is empty if all reads go to the master.
    pub(super) readers: Vec<usize>,
}

impl Roles {
    /// The node that takes the read with this number.
    #[inline]
    pub(super) fn reader(&self, number: usize) -> usize {
        if self.readers.is_empty() {
            self.master
        } else {
            self.readers[number % self.readers.len()]
        }
    }
}

/// A master with its replicas, which are the nodes from 1 on.
#[derive(Clone)]
struct Shard {
    is_member: bool,
    is_alive: Vec<bool>,
    /// The node that is the master, or was until it crashed.
    serving: usize,
    /// The times of its last outage.
    down_ms: Range<u64>,
    /// Whether it is silent for so long in that outage that the other masters mark it as failed.
    is_marked: bool,
}

#[derive(Clone)]
pub(super) struct Topology {
    /// The master of each slot.
    owners: Vec<u16>,
    shards: Vec<Shard>,
    /// Present if clients divide the keys among the servers.
    ring: Option<Ring>,
    is_cluster: bool,
    /// Where the reads of each phase go.
    read_from: Vec<ReadFrom>,
    /// The number of replicas of a master, or 0 if it cannot matter which reads they have seen.
    pub(super) replicas_with_own_accesses: usize,
    failover_ms: Option<u64>,
    restart_ms: u64,
    /// The time after which a cluster refuses all requests for lack of one master, if it does.
    cluster_down_ms: Option<u64>,
    /// When the last of all outages so far ends.
    down_until_ms: u64,
    /// The events of the phases that have not begun.
    later: Vec<Event>,
    /// When the running phases began, and their events with their times, the next one last.
    began_ms: u64,
    due: Vec<(u64, Event)>,
    /// The events that have happened, and those that were due only after the end of their phase.
    pub(super) happened: Vec<EventRecord>,
    missed: Vec<ClusterAction>,
    /// For each phase whose events have moved slots, the masters of all slots before and after them.
    moves: BTreeMap<usize, [Vec<u16>; 2]>,
    outages: Vec<Outage>,
}

/// A period in which a master was down. As in a run, it is reported only if a request failed during it.
#[derive(Clone)]
struct Outage {
    master: usize,
    down_ms: Range<u64>,
    /// Whether a replica has served a read of this master before any request failed.
    was_served: bool,
    /// The start of the outage as the report shows it. It is `None` until a request fails.
    noticed_ms: Option<u64>,
}

impl Topology {
    pub(super) fn of(plan: &Plan) -> Self {
        let absent: Vec<u32> = Resize::absent_at_start(&plan.events).collect();
        let count = if plan.target.is_external() {
            plan.masters() as u32 + absent.len() as u32
        } else {
            plan.servers_with_added(plan.masters() as u32)
        };
        let is_cluster = is_redis_cluster(plan);
        let shard = |number: u32| Shard {
            is_member: !absent.contains(&number),
            // An added master has no replicas.
            is_alive: vec![
                true;
                if absent.contains(&number) {
                    1
                } else {
                    1 + replicas(plan)
                }
            ],
            serving: 0,
            down_ms: 0..0,
            is_marked: false,
        };
        let mut topology = Self {
            owners: Vec::new(),
            shards: (1..=count).map(shard).collect(),
            ring: None,
            is_cluster,
            read_from: (plan.phases.iter())
                .map(|phase| phase.load().map_or_default(|load| load.read_from))
                .collect(),
            replicas_with_own_accesses: if plan.events.is_empty() && !plan.reads_from_replicas() {
                0
            } else {
                replicas(plan)
            },
            moves: BTreeMap::new(),
            failover_ms: failover_time(plan).map(milliseconds),
            restart_ms: milliseconds(restart_time(plan)),
            cluster_down_ms: stop_time(plan).map(milliseconds),
            down_until_ms: 0,
            later: plan.events.clone(),
            began_ms: 0,
            due: Vec::new(),
            happened: Vec::new(),
            missed: Vec::new(),
            outages: Vec::new(),
        };
        topology.divide_slots(&plan.deployment().servers, &absent);
        topology
    }

    /// Gives each slot its first master. The servers with the `absent` numbers are added later.
    fn divide_slots(&mut self, servers: &Servers, absent: &[u32]) {
        if let Servers::Sharded(sharding) = *servers {
            let names = (1..=self.masters()).map(|number| format!("server{number}"));
            let all = Ring::new(sharding, names.collect());
            self.use_ring(
                (absent.iter()).fold(all, |ring, server| ring.with(*server as u16 - 1, false)),
            );
        } else {
            let members = self.members();
            self.owners = (0..SLOTS)
                .map(|slot| members[even_owner(slot, members.len())])
                .collect();
        }
    }

    /// The size of the shard: the master and its replicas, including nodes that are down.
    pub(super) fn nodes(&self, master: usize) -> usize {
        self.shards[master].is_alive.len()
    }

    pub(super) fn is_member(&self, master: usize) -> bool {
        self.shards[master].is_member
    }

    /// Whether the node that clients take for a master runs, even if it refuses their requests.
    pub(super) fn is_running(&self, master: usize) -> bool {
        let shard = &self.shards[master];
        shard.is_alive[shard.serving]
    }

    /// The name of a `node` in the shard of a master, by the role that it had at the start.
    pub(super) fn name(&self, master: usize, node: usize) -> String {
        let number = master as u32 + 1;
        match node {
            0 => self.worded(&ClusterNode::Master(number)),
            1 => ClusterNode::Replica(number).to_string(),
            _ => format!("{}.{node}", ClusterNode::Replica(number)),
        }
    }

    pub(super) fn roles(&self, master: usize, phase: usize) -> Roles {
        let Shard {
            is_alive, serving, ..
        } = &self.shards[master];
        let alive = || (0..is_alive.len()).filter(|node| is_alive[*node]);
        let readers = match self.read_from[phase] {
            ReadFrom::Masters => Vec::new(),
            ReadFrom::Replicas => alive().filter(|node| node != serving).collect(),
            ReadFrom::Any => alive().collect(),
        };
        Roles {
            master: if is_alive[*serving] {
                *serving
            } else {
                alive().next().unwrap_or(*serving)
            },
            readers,
        }
    }

    /// Tells for each slot whether the events of a phase have given it to another master; `None` if none of them moves slots.
    pub(super) fn moved_slots(&self, phase: usize) -> Option<Vec<bool>> {
        let [before, after] = self.moves.get(&phase)?;
        Some(
            before
                .iter()
                .zip(after)
                .map(|(old, new)| old != new)
                .collect(),
        )
    }

    pub(super) fn masters(&self) -> usize {
        self.shards.len()
    }

    fn members(&self) -> Vec<u16> {
        let members = (0..).zip(&self.shards).filter(|(_, shard)| shard.is_member);
        members.map(|(index, _)| index).collect()
    }

    /// The real ring depends on the addresses of the servers. Each slot is placed like one key here, which gives the same shares
    /// of keys, and moves as many when a server comes or goes.
    fn use_ring(&mut self, ring: Ring) {
        self.owners = (0..SLOTS)
            .map(|slot| ring.server(slot.to_string().as_bytes()))
            .collect();
        self.ring = Some(ring);
    }

    #[inline]
    pub(super) fn owner(&self, slot: u16) -> u16 {
        self.owners[usize::from(slot)]
    }

    /// Whether any master may be down.
    #[inline]
    pub(super) fn has_outage(&self, now_ms: u64) -> bool {
        now_ms < self.down_until_ms
    }

    #[inline]
    pub(super) fn is_down(&self, master: usize, now_ms: u64) -> bool {
        self.has_outage(now_ms)
            && (self.shards[master].down_ms.contains(&now_ms) || self.is_stopped(now_ms))
    }

    /// Whether the cluster refuses all requests for lack of one master.
    pub(super) fn is_stopped(&self, now_ms: u64) -> bool {
        let Some(after_ms) = self.cluster_down_ms else {
            return false;
        };
        self.shards.iter().any(|shard| {
            shard.is_member
                && shard.is_marked
                && (shard.down_ms.start + after_ms..shard.down_ms.end).contains(&now_ms)
        })
    }

    /// Begins or continues a phase that started at `began_ms`.
    pub(super) fn enter(&mut self, phase: usize, began_ms: u64) {
        if std::mem::replace(&mut self.began_ms, began_ms) != began_ms {
            self.missed
                .extend(self.due.drain(..).rev().map(|(_, event)| event.deed));
        }
        for event in self.later.extract_if(.., |event| event.phase == phase) {
            let at_ms = began_ms.saturating_add(milliseconds(event.at));
            let place = self.due.partition_point(|(other_ms, _)| *other_ms > at_ms);
            self.due.insert(place, (at_ms, event));
        }
    }

    /// The events that have not happened, because their phase had ended.
    pub(super) fn missed(&self) -> impl Iterator<Item = &ClusterAction> {
        self.missed
            .iter()
            .chain(self.due.iter().rev().map(|(_, event)| &event.deed))
    }

    /// Lets the next event happen if it is due by `now_ms`, and returns its time and its effects.
    #[inline]
    pub(super) fn next_event(&mut self, now_ms: u64) -> Option<(u64, Vec<Effect>)> {
        let (at_ms, event) = self.due.pop_if(|(at_ms, _)| *at_ms <= now_ms)?;
        let before = self.owners.clone();
        let effects = self.perform(&event.deed, at_ms);
        if matches!(
            event.deed,
            ClusterAction::MigrateSlots(_) | ClusterAction::Resize(_)
        ) {
            let [_, after] = self
                .moves
                .entry(event.phase)
                .or_insert([before, Vec::new()]);
            after.clone_from(&self.owners);
        }
        Some((at_ms, effects))
    }

    #[cold]
    fn perform(&mut self, action: &ClusterAction, now_ms: u64) -> Vec<Effect> {
        for shard in self
            .shards
            .iter_mut()
            .filter(|shard| shard.down_ms.end <= now_ms)
        {
            if !shard.is_alive[shard.serving] {
                shard.serving = shard
                    .is_alive
                    .iter()
                    .position(|is_alive| *is_alive)
                    .unwrap_or(0);
            }
        }
        let failure = self.obstacle(action);
        let effects = match action {
            _ if failure.is_some() => Vec::new(),
            ClusterAction::Kill(node) => self.kill(*node, now_ms),
            ClusterAction::Restart(node) => self.restart(*node, now_ms),
            ClusterAction::Failover(node) => {
                let (master, node) = place_of(*node);
                self.shards[master].serving = node;
                Vec::new()
            }
            ClusterAction::MigrateSlots(moved) => {
                let owners = &mut self.owners[moved.slots.start.into()..moved.slots.end.into()];
                owners.fill(place_of(moved.to).0 as u16);
                vec![Effect::SlotsMoved { with_keys: true }]
            }
            ClusterAction::Resize(resize) => self.resize(*resize),
            // A simulation refuses these.
            ClusterAction::Pause { .. } | ClusterAction::Partition { .. } => Vec::new(),
        };
        self.down_until_ms = self
            .shards
            .iter()
            .map(|shard| shard.down_ms.end)
            .max()
            .unwrap_or(0);
        self.note_outages(now_ms);
        self.happened.push(EventRecord {
            at_s: now_ms as f64 / 1e3,
            ended_s: None,
            what: self.worded(action),
            stopped: Vec::new(),
            failure,
        });
        effects
    }

    /// Says why real servers would reject `action` now.
    fn obstacle(&self, action: &ClusterAction) -> Option<String> {
        let why = match action {
            ClusterAction::Failover(node) => {
                let (master, place) = place_of(*node);
                let shard = &self.shards[master];
                if !shard.is_alive[place] {
                    format!("{node} is down")
                } else if self.is_cluster && !shard.is_alive[shard.serving] {
                    format!("the master of {node} is down")
                } else {
                    return None;
                }
            }
            ClusterAction::MigrateSlots(moved) => {
                let from = place_of(moved.from).0 as u16;
                let slot = moved.slots.clone().find(|slot| self.owner(*slot) != from)?;
                format!("{} does not have slot {slot}", moved.from)
            }
            _ => return None,
        };
        Some(format!("{why}; check the nodes in `events`"))
    }

    fn worded(&self, what: &impl ToString) -> String {
        match self.ring {
            Some(_) => what.to_string().replace("master", "server"),
            None => what.to_string(),
        }
    }

    /// Begins an outage for each master that is down now, or gives that which it already has its new end.
    fn note_outages(&mut self, now_ms: u64) {
        for (master, shard) in self.shards.iter().enumerate() {
            let end_ms = if shard.is_member {
                shard.down_ms.end.max(now_ms)
            } else {
                now_ms
            };
            match self
                .outages
                .iter_mut()
                .find(|outage| outage.master == master && outage.down_ms.contains(&now_ms))
            {
                Some(outage) => outage.down_ms.end = end_ms,
                None if now_ms < end_ms => self.outages.push(Outage {
                    master,
                    down_ms: now_ms..end_ms,
                    was_served: false,
                    noticed_ms: None,
                }),
                None => {}
            }
        }
    }

    /// Notes what has become of a request for a `master` that [is down](Self::is_down).
    pub(super) fn note_request(&mut self, master: usize, now_ms: u64, has_failed: bool) {
        let is_stopped = self.is_stopped(now_ms);
        for outage in &mut self.outages {
            if outage.noticed_ms.is_some() || !outage.down_ms.contains(&now_ms) {
                continue;
            }
            if outage.master == master && !has_failed {
                outage.was_served = true;
            } else if outage.master == master && !outage.was_served {
                outage.noticed_ms = Some(outage.down_ms.start);
            } else if has_failed && (outage.master == master || is_stopped) {
                outage.noticed_ms = Some(now_ms);
            }
        }
    }

    /// The outages of a simulation that has ended at `end_ms`.
    pub(super) fn outages(&self, end_ms: u64) -> Outages {
        let list = self.outages.iter().filter_map(|outage| {
            let times_ms = outage.noticed_ms?..outage.down_ms.end;
            let at_s = times_ms.start as f64 / 1e3;
            let length_s = times_ms.end.min(end_ms).saturating_sub(times_ms.start) as f64 / 1e3;
            let has_ended = times_ms.end <= end_ms;
            Some(ShardOutage {
                shard: Some(self.worded(&ClusterNode::Master(outage.master as u32 + 1))),
                at_s,
                length_s,
                has_ended,
                event_s: Some(outage.down_ms.start as f64 / 1e3),
                old_rate_s: has_ended.then_some(length_s),
                ..ShardOutage::default()
            })
        });
        Outages {
            list: list.collect(),
            ..Outages::default()
        }
    }

    fn kill(&mut self, node: ClusterNode, now_ms: u64) -> Vec<Effect> {
        let (master, node) = place_of(node);
        self.shards[master].is_alive[node] = false;
        let members = || self.shards.iter().filter(|shard| shard.is_member);
        let voters = members()
            .filter(|shard| shard.is_alive[shard.serving])
            .count();
        let can_elect = !self.is_cluster || 2 * voters > members().count();
        let shard = &mut self.shards[master];
        if shard.is_alive[shard.serving] {
            return Vec::new();
        }
        let began_ms = if shard.is_marked && shard.down_ms.contains(&now_ms) {
            shard.down_ms.start
        } else {
            now_ms
        };
        shard.is_marked = true;
        match self.failover_ms {
            Some(length_ms) if can_elect && shard.is_alive.contains(&true) => {
                shard.down_ms = began_ms..now_ms + length_ms;
                Vec::new()
            }
            _ => {
                shard.down_ms = began_ms..u64::MAX;
                let is_still_read = shard.is_alive.contains(&true)
                    && self
                        .read_from
                        .iter()
                        .any(|nodes| *nodes != ReadFrom::Masters);
                if is_still_read {
                    Vec::new()
                } else {
                    vec![Effect::Emptied(master)]
                }
            }
        }
    }

    /// A master that is back before a replica has taken over stays the master, and its replicas drop their keys too.
    fn restart(&mut self, node: ClusterNode, now_ms: u64) -> Vec<Effect> {
        let (master, node) = place_of(node);
        let shard = &mut self.shards[master];
        shard.is_alive[node] = true;
        if node != shard.serving {
            return Vec::new();
        }
        let has_stopped_cluster = self
            .cluster_down_ms
            .is_some_and(|after_ms| shard.down_ms.start + after_ms <= now_ms);
        // A node that answers again in time is never marked as failed.
        shard.is_marked &= shard.down_ms.contains(&now_ms) && has_stopped_cluster;
        let began_ms = if shard.is_marked {
            shard.down_ms.start
        } else {
            now_ms
        };
        shard.down_ms = began_ms..now_ms + self.restart_ms;
        vec![Effect::Emptied(master)]
    }

    fn resize(&mut self, resize: Resize) -> Vec<Effect> {
        let server = usize::from(resize.index());
        self.shards[server].is_member = resize.adds;
        let Some(ring) = &self.ring else {
            self.spread_slots();
            return vec![Effect::SlotsMoved { with_keys: true }];
        };
        self.use_ring(ring.with(resize.index(), resize.adds));
        let mut effects = vec![Effect::SlotsMoved { with_keys: false }];
        if !resize.adds {
            effects.insert(0, Effect::Emptied(server));
        }
        effects
    }

    /// Moves as few slots as it takes to give all members the same number.
    fn spread_slots(&mut self) {
        let members = self.members();
        let mut wanted = vec![0_u32; self.shards.len()];
        for slot in 0..SLOTS {
            wanted[usize::from(members[even_owner(slot, members.len())])] += 1;
        }
        let mut surplus = Vec::new();
        for owner in &mut self.owners {
            match &mut wanted[usize::from(*owner)] {
                0 => surplus.push(owner),
                left => *left -= 1,
            }
        }
        let takers = (0..)
            .zip(wanted)
            .flat_map(|(master, left)| std::iter::repeat_n(master, left as usize));
        for (owner, taker) in surplus.into_iter().zip(takers) {
            *owner = taker;
        }
    }
}

/// The index of a node's shard, and the node's index in that shard: 0 for the first master, and 1 for its replica.
fn place_of(node: ClusterNode) -> (usize, usize) {
    match node {
        ClusterNode::Master(number) => (number as usize - 1, 0),
        ClusterNode::Replica(number) => (number as usize - 1, 1),
    }
}

#[cfg(test)]
mod tests;
