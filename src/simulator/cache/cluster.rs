//! Sends each request to the master of its key, and does to the masters' keys what the events of a workload do.

use super::SimulatedCache;
use super::master::{Master, Occupancy};
use crate::by_key::ByKey;
use crate::executor::Holder as _;
use crate::request::Request;
use crate::topology::{Effect, Topology};

pub(super) struct Cluster {
    pub(super) topology: Topology,
    places: ByKey<Option<Place>>,
    /// That of all masters together.
    pub(super) occupancy: Occupancy,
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
        }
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

    #[inline]
    pub(super) fn is_down(&self, request: &Request) -> bool {
        self.locate(request.key)
            .is_some_and(|(master, _)| self.topology.is_down(master, request.at_ms))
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
        if cluster.topology.is_down(master, request.at_ms) {
            // The timeline must reach the time of the request before that is counted.
            self.advance_to(request.at_ms);
            self.fails(request);
            return;
        }
        let own = Request { key, ..*request };
        self.on_master(master, |policy, cache| policy.run(cache, &[own]));
    }

    /// Lets the events up to `now_ms` happen.
    #[inline]
    pub(super) fn pass_events(&mut self, now_ms: u64) {
        while let Some(cluster) = &mut self.cluster
            && let Some((at_ms, effects)) = cluster.topology.next_event(now_ms)
        {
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
