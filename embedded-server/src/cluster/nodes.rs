//! The nodes of the cluster and the owner of each slot, in the view of one node.

use std::collections::BTreeMap;

use super::node::{Peer, PeerKey};
use super::node_flags::NodeFlags;
use super::node_id::NodeId;
use super::slot::{SLOTS, Slot, SlotSet};

/// Maximum number of known nodes. Further nodes that gossip mentions are ignored.
const PEERS_MAX: usize = 4096;

/// All known nodes, including this one. The owner of each slot is stored twice: in the slots of the node, and in a list
/// by slot. Only the methods of this type change the two, so that they always agree.
#[derive(Debug)]
pub struct Table {
    me: Peer,
    others: BTreeMap<PeerKey, Peer>,
    names: BTreeMap<NodeId, PeerKey>,
    owners: Vec<Option<PeerKey>>,
    /// Slots that their owners no longer claim. They stay with these owners until another node claims them, since the previous
    /// owner can still redirect clients.
    unclaimed: SlotSet,
    next: u32,
}

impl Table {
    /// The key of this node itself in the table of known nodes.
    pub(crate) const ME: PeerKey = PeerKey(0);

    pub(super) fn new(me: Peer) -> Self {
        Self {
            names: BTreeMap::from([(me.id, Self::ME)]),
            me,
            others: BTreeMap::new(),
            owners: vec![None; usize::from(SLOTS)],
            unclaimed: SlotSet::default(),
            next: 1,
        }
    }

    /// Returns the entry of this node itself in the table of known nodes.
    #[must_use]
    pub fn me(&self) -> &Peer {
        &self.me
    }

    pub(super) fn me_mut(&mut self) -> &mut Peer {
        &mut self.me
    }

    /// Returns the known node with this table key.
    #[must_use]
    pub fn get(&self, key: PeerKey) -> Option<&Peer> {
        if key == Self::ME {
            Some(&self.me)
        } else {
            self.others.get(&key)
        }
    }

    pub(super) fn get_mut(&mut self, key: PeerKey) -> Option<&mut Peer> {
        if key == Self::ME {
            Some(&mut self.me)
        } else {
            self.others.get_mut(&key)
        }
    }

    /// Returns the table key of the node with this node ID.
    #[must_use]
    pub fn find(&self, id: NodeId) -> Option<PeerKey> {
        self.names.get(&id).copied()
    }

    /// Returns all known nodes with their table keys, this node first.
    pub fn iter(&self) -> impl Iterator<Item = (PeerKey, &Peer)> {
        std::iter::once((Self::ME, &self.me)).chain(self.others())
    }

    /// Returns all known nodes except this one, with their table keys.
    pub fn others(&self) -> impl Iterator<Item = (PeerKey, &Peer)> {
        self.others.iter().map(|(key, peer)| (*key, peer))
    }

    pub(super) fn keys(&self) -> Vec<PeerKey> {
        self.others.keys().copied().collect()
    }

    /// Returns the number of known nodes, including this one.
    #[must_use]
    pub fn count(&self) -> usize {
        self.others.len() + 1
    }

    /// The master of this node, if it has one.
    pub(crate) fn my_master(&self) -> Option<&Peer> {
        self.get(self.me.master?)
    }

    /// The ID of a node for the log. It is empty if the node is unknown.
    pub(super) fn name_of(&self, key: PeerKey) -> String {
        let name = self.get(key).map(|peer| peer.id.to_string());
        name.unwrap_or_default()
    }

    /// Returns the replicas of a master.
    pub fn replicas(&self, master: PeerKey) -> impl Iterator<Item = (PeerKey, &Peer)> {
        self.iter()
            .filter(move |(_, peer)| peer.is_replica() && peer.master == Some(master))
    }

    /// Returns the master of the shard of a node: the node itself if it is a master, otherwise its master.
    #[must_use]
    pub(crate) fn shard_master(&self, key: PeerKey) -> PeerKey {
        self.get(key).and_then(|peer| peer.master).unwrap_or(key)
    }

    /// Adds a node to the known nodes. Returns `None` if there are too many, or if a node with this node ID already
    /// exists.
    pub(super) fn add(&mut self, peer: Peer) -> Option<PeerKey> {
        if self.count() >= PEERS_MAX || self.names.contains_key(&peer.id) {
            return None;
        }
        let key = PeerKey(self.next);
        self.next += 1;
        self.names.insert(peer.id, key);
        self.others.insert(key, peer);
        Some(key)
    }

    /// Removes a node. Its slots then have no owner and its replicas no master.
    pub(super) fn remove(&mut self, key: PeerKey) -> Option<Peer> {
        self.unassign_all(key);
        let peer = self.others.remove(&key)?;
        self.names.remove(&peer.id);
        for other in self.others.values_mut().chain([&mut self.me]) {
            other.master = other.master.filter(|master| *master != key);
            other.reports.remove(&key);
        }
        Some(peer)
    }

    pub(super) fn rename(&mut self, key: PeerKey, id: NodeId) {
        let Some(peer) = self.get_mut(key) else {
            return;
        };
        let old = std::mem::replace(&mut peer.id, id);
        self.names.remove(&old);
        self.names.insert(id, key);
    }

    pub(super) fn make_master(&mut self, key: PeerKey) {
        let Some(peer) = self.get_mut(key) else {
            return;
        };
        peer.master = None;
        peer.flags.set(NodeFlags::REPLICA, false);
        peer.flags.set(NodeFlags::MASTER, true);
        if key != Self::ME {
            peer.flags.set(NodeFlags::MIGRATE_TO, true);
        }
    }

    /// Records that a node is a replica. Its slots become unassigned. `master` is `None` if the master of the replica
    /// is unknown.
    pub(super) fn make_replica(&mut self, key: PeerKey, master: Option<PeerKey>) {
        self.unassign_all(key);
        let Some(peer) = self.get_mut(key) else {
            return;
        };
        peer.flags
            .set(NodeFlags::MASTER.union(NodeFlags::MIGRATE_TO), false);
        peer.flags.set(NodeFlags::REPLICA, true);
        peer.master = master;
        if let Some(master) = master.and_then(|master| self.get_mut(master)) {
            master.flags.set(NodeFlags::MIGRATE_TO, true);
        }
    }
}

/// Methods that return or change the owners of hash slots.
impl Table {
    /// Returns the table key of the node that owns a slot, or `None` if the slot is unassigned.
    #[must_use]
    pub fn owner(&self, slot: Slot) -> Option<PeerKey> {
        self.owners.get(usize::from(slot)).copied().flatten()
    }

    /// Returns whether the owner of a slot no longer claims it.
    #[must_use]
    pub(crate) fn is_unclaimed(&self, slot: Slot) -> bool {
        self.unclaimed.contains(slot)
    }

    /// Returns the slots that a node owns and still claims.
    pub(super) fn claimed_of(&self, peer: &Peer) -> SlotSet {
        peer.slots.difference(&self.unclaimed)
    }

    /// Records which slots a node claims. Its other slots stay assigned to it, but count as unclaimed.
    pub(super) fn set_claimed_slots(&mut self, key: PeerKey, claimed: &SlotSet) {
        let Some(known) = self.get(key).map(|peer| &peer.slots) else {
            return;
        };
        let given_up = known.difference(claimed);
        if !(given_up.is_empty() && self.unclaimed.is_empty()) {
            self.unclaimed = self.unclaimed.difference(&known.difference(&given_up));
            self.unclaimed.extend(&given_up);
        }
    }

    /// Assigns a slot to a node, whoever owned it before.
    pub(super) fn assign_slot(&mut self, slot: Slot, key: PeerKey) {
        self.unassign_slot(slot);
        if let Some(peer) = self.get_mut(key) {
            peer.slots.insert(slot);
        }
        if let Some(owner) = self.owners.get_mut(usize::from(slot)) {
            *owner = Some(key);
        }
    }

    /// Makes a slot unassigned, so that no node owns it.
    pub(super) fn unassign_slot(&mut self, slot: Slot) {
        if self.unclaimed.contains(slot) {
            self.unclaimed.remove(slot);
        }
        let owner = self
            .owners
            .get_mut(usize::from(slot))
            .and_then(Option::take);
        if let Some(peer) = owner.and_then(|owner| self.get_mut(owner)) {
            peer.slots.remove(slot);
        }
    }

    pub(super) fn unassign_all(&mut self, key: PeerKey) {
        let slots = self
            .get(key)
            .map(|peer| peer.slots.clone())
            .unwrap_or_default();
        slots.iter().for_each(|slot| self.unassign_slot(slot));
    }

    /// Returns the masters that own slots.
    pub fn masters_with_slots(&self) -> impl Iterator<Item = &Peer> {
        self.iter()
            .map(|(_, peer)| peer)
            .filter(|peer| peer.serves())
    }

    /// Returns how many masters with slots are needed for a majority.
    #[must_use]
    pub(crate) fn quorum(&self) -> usize {
        self.masters_with_slots().count() / 2 + 1
    }
}
