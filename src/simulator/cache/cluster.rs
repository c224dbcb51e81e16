//! Sends each request to the master of its key, and does to the masters' keys what the events of a workload do.

use std::collections::BTreeMap;

use super::SimulatedCache;
use super::master::{Master, Occupancy};
use crate::by_key::ByKey;
use crate::executor::Holder as _;
use crate::request::{Kind, Request};
use crate::scaled_plan::HotSlots;
use crate::topology::{Effect, Roles, Topology};

pub(super) struct Cluster {
    pub(super) topology: Topology,
    places: ByKey<Option<Place>>,
    /// That of all masters together.
    pub(super) occupancy: Occupancy,
    /// Those of each phase, if the plan is scaled down.
    pub(super) hot_slots: Vec<HotSlots>,
    /// The phase whose turn it is, and the roles of each master's nodes in it.
    phase: usize,
    roles: Vec<Roles>,
    /// The requests that the nodes have got, by phase, master and node.
    requests: Vec<Vec<Vec<u64>>>,
    /// For each phase, which masters were part of the cluster at its end.
    members: Vec<Vec<bool>>,
    sent: usize,
}

#[derive(Clone, Copy, PartialEq)]
struct Place {
    slot: u16,
    master: u16,
    /// Each master numbers its keys from 0, so that its policy needs no memory for those of the others.
    number: u32,
}

impl Cluster {
    pub(super) fn new(topology: Topology) -> Self {
        Self {
            topology,
            places: ByKey::default(),
            occupancy: Occupancy::default(),
            hot_slots: Vec::new(),
            phase: 0,
            roles: Vec::new(),
            requests: Vec::new(),
            members: Vec::new(),
            sent: 0,
        }
    }

    /// Begins or continues a turn of a phase that started at `began_ms`.
    pub(super) fn enter(&mut self, phase: usize, began_ms: u64, masters: &mut [Master]) {
        self.topology.enter(phase, began_ms);
        self.phase = phase;
        if self.requests.len() <= phase {
            let shards = 0..masters.len();
            let zeros = shards
                .map(|master| vec![0; self.topology.nodes(master)])
                .collect();
            self.requests.resize(phase + 1, zeros);
            self.members.resize(phase + 1, Vec::new());
        }
        self.assign_roles(masters);
    }

    fn assign_roles(&mut self, masters: &mut [Master]) {
        self.members[self.phase] = (0..masters.len())
            .map(|master| self.topology.is_member(master))
            .collect();
        self.roles.clear();
        for (index, master) in masters.iter_mut().enumerate() {
            let roles = self.topology.roles(index, self.phase);
            master.set_roles(&roles);
            self.roles.push(roles);
        }
    }

    pub(super) fn requests_by_node(&self, phase: usize) -> BTreeMap<String, u64> {
        let mut all = BTreeMap::new();
        for (master, nodes) in self.requests.get(phase).into_iter().flatten().enumerate() {
            for (node, count) in nodes.iter().enumerate() {
                if *count > 0 || node == 0 && self.members[phase].get(master) == Some(&true) {
                    all.insert(self.topology.name(master, node), *count);
                }
            }
        }
        all
    }

    #[inline]
    pub(super) fn locate(&self, key: u32) -> Option<(usize, u32)> {
        let place = self.places.get(key)?;
        Some((place.master.into(), place.number))
    }

    /// Gives a key a number on the master that has its slot now, and returns both.
    pub(super) fn add_key(&mut self, key: u32, slot: u16, masters: &mut [Master]) -> (usize, u32) {
        let master = self.topology.owner(slot);
        let number = masters[usize::from(master)].memory.add_key(key);
        self.places.set(
            key,
            Some(Place {
                slot,
                master,
                number,
            }),
        );
        (master.into(), number)
    }

    /// Returns whether `request` is served, and counts it for the node that it reaches.
    #[inline]
    pub(super) fn send(&mut self, request: &Request) -> bool {
        let Some(place) = self.places.get(request.key) else {
            return true;
        };
        self.sent += 1;
        let slot = (self.hot_slots.get(self.phase))
            .map_or(place.slot, |hot| hot.real_slot(place.slot, self.sent));
        let master = usize::from(self.topology.owner(slot));
        let roles = &self.roles[master];
        let requests = &mut self.requests[self.phase][master];
        let is_down = self.topology.is_down(master, request.at_ms);
        let has_readers = request.kind.is_read() && !roles.readers.is_empty();
        // Replicas go on serving reads without their master, unless the whole cluster is down.
        let has_failed = is_down && (!has_readers || self.topology.is_stopped(request.at_ms));
        if has_readers {
            let number = requests.iter().sum::<u64>() as usize;
            requests[roles.reader(number)] += 1;
        } else if !is_down || self.topology.is_running(master) {
            requests[roles.master] += 1;
        }
        if is_down {
            self.topology
                .note_request(master, request.at_ms, has_failed);
        }
        !has_failed
    }
}

impl SimulatedCache {
    pub(super) fn run_in_cluster(&mut self, request: &Request) {
        self.pass_events(request.at_ms);
        let Some(cluster) = &mut self.cluster else {
            return;
        };
        let (master, key) = match cluster.locate(request.key) {
            Some(place) => place,
            None => cluster.add_key(request.key, request.slot, &mut self.masters),
        };
        if cluster.topology.has_outage(request.at_ms) {
            // The timeline must reach the time of the request before a failure is counted.
            self.advance_to(request.at_ms);
        }
        if self.fails(request) {
            return;
        }
        let mut own = Request { key, ..*request };
        if request.kind == Kind::ReadAndFill {
            self.on_master(master, |policy, cache| {
                policy.pass_time(cache, request.at_ms)
            });
            let refill = Request {
                kind: Kind::Write,
                ..*request
            };
            if !self.masters[master].has(key) && self.fails(&refill) {
                own.kind = Kind::Read;
            }
        }
        self.on_master(master, |policy, cache| policy.run(cache, &[own]));
    }

    /// Lets the events up to `now_ms` happen.
    #[inline]
    pub(super) fn pass_events(&mut self, now_ms: u64) {
        while let Some(cluster) = &mut self.cluster
            && let Some((at_ms, effects)) = cluster.topology.next_event(now_ms)
        {
            cluster.assign_roles(&mut self.masters);
            for master in 0..self.masters.len() {
                let at_ms = at_ms.max(self.masters[master].memory.now_ms);
                self.on_master(master, |policy, cache| policy.pass_time(cache, at_ms));
            }
            for effect in effects {
                match effect {
                    Effect::Emptied(master) => {
                        self.on_master(master, |policy, cache| policy.lose_all(cache))
                    }
                    Effect::SlotsMoved { with_keys } => self.follow_slots(with_keys),
                }
            }
        }
    }

    /// Gives each key to the master that has its slot now. Without `with_keys`, its old copy stays where no client looks for it.
    fn follow_slots(&mut self, with_keys: bool) {
        let keys = self
            .cluster
            .as_ref()
            .map_or(0, |cluster| cluster.places.len());
        for key in 0..keys {
            let Some(cluster) = &mut self.cluster else {
                return;
            };
            let old = match cluster.places.get(key) {
                Some(old) if old.master != cluster.topology.owner(old.slot) => old,
                _ => continue,
            };
            let (master, number) = cluster.add_key(key, old.slot, &mut self.masters);
            if !with_keys {
                self.on_master(old.master.into(), |policy, cache| {
                    policy.abandon(cache, old.number)
                });
            } else if let Some(write) = self.on_master(old.master.into(), |policy, cache| {
                policy.take(cache, old.number)
            }) {
                let write = Request {
                    key: number,
                    ..write
                };
                self.uncounted(|own| {
                    own.on_master(master, |policy, cache| policy.run(cache, &[write]))
                });
            }
        }
    }
}
