//! The CLUSTER subcommands that change nodes, slots, roles and epochs.

use std::net::IpAddr;

use thiserror::Error;

use super::message::Address;
use super::node::{Peer, PeerKey};
use super::node_flags::NodeFlags;
use super::node_id::NodeId;
use super::nodes::Table;
use super::slot::{Slot, SlotSet};
use super::state_machine::{Action, Cluster};
use crate::log::Level;

/// After CLUSTER FORGET, gossip about the removed node is ignored for this time, in milliseconds. Redis uses one minute too.
const FORGOTTEN_MS: i64 = 60_000;

/// The reasons why a CLUSTER subcommand fails, in Redis's wording.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[allow(missing_docs)]
pub enum AdminError {
    #[error("Unknown node {0}")]
    UnknownNode(String),
    #[error("I don't know about node {0}")]
    UnknownTarget(String),
    #[error("I tried hard but I can't forget myself...")]
    ForgetSelf,
    #[error("Can't forget my master!")]
    ForgetMaster,
    #[error("Slot {0} is already busy")]
    Busy(Slot),
    #[error("Slot {0} is already unassigned")]
    Unassigned(Slot),
    #[error("I'm not the owner of hash slot {0}")]
    NotOwner(Slot),
    #[error("I'm already the owner of hash slot {0}")]
    AlreadyOwner(Slot),
    #[error("Target node is not a master")]
    NotAMaster,
    #[error("Please use SETSLOT only with masters.")]
    SetSlotOnReplica,
    #[error(
        "Can't assign hashslot {0} to a different node while I still hold keys for this hash slot."
    )]
    SlotHasKeys(Slot),
    #[error("Can't replicate myself")]
    ReplicateSelf,
    #[error("I can only replicate a master, not a replica.")]
    ReplicateReplica,
    #[error("To set a master the node must be empty and without assigned slots.")]
    NotEmpty,
    #[error("You should send CLUSTER FAILOVER to a replica")]
    FailoverOfMaster,
    #[error("I'm a replica but my master is unknown to me")]
    FailoverWithoutMaster,
    #[error("Master is down or failed, please use CLUSTER FAILOVER FORCE")]
    FailoverOfFailed,
    #[error("The user can assign a config epoch only when the node does not know any other node.")]
    EpochWithPeers,
    #[error("Node config epoch is already non-zero")]
    EpochSet,
    #[error("CLUSTER RESET can't be called with master nodes containing keys")]
    ResetWithKeys,
}

/// The variants of CLUSTER FAILOVER, which differ in whether the master and the other masters must agree.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Failover {
    /// CLUSTER FAILOVER without an option: the master pauses its clients until the replica has received all data, so no
    /// write is lost.
    Agreed,
    /// CLUSTER FAILOVER FORCE: the master does not take part, but the other masters must vote for the replica.
    Forced,
    /// CLUSTER FAILOVER TAKEOVER: the replica promotes itself without the master and without an election.
    Takeover,
}

type Done = Result<(), AdminError>;

/// CLUSTER subcommands that add, remove or reset nodes, or make this node a replica.
impl Cluster {
    /// Sets the current time in Unix milliseconds. Must be called before each method that executes a CLUSTER
    /// subcommand.
    pub fn set_now_ms(&mut self, now_ms: i64) {
        self.now_ms = now_ms;
    }

    /// CLUSTER MEET: starts a handshake with the node at this address.
    pub fn meet(&mut self, ip: IpAddr, port: u16, bus_port: u16) {
        self.start_handshake(
            Address {
                ip: Some(ip),
                port,
                other_port: 0,
                bus_port,
            },
            NodeFlags::MEET,
        );
    }

    fn key_of(&self, id: NodeId) -> Result<PeerKey, AdminError> {
        let key = self.table.find(id);
        key.ok_or_else(|| AdminError::UnknownNode(id.to_string()))
    }

    /// CLUSTER FORGET: removes a node from the known nodes.
    ///
    /// # Errors
    /// If the node is unknown, this node itself, or the master of this node.
    pub fn forget(&mut self, id: NodeId) -> Done {
        let key = self.key_of(id)?;
        if key == Table::ME {
            return Err(AdminError::ForgetSelf);
        }
        if self.table.me().master == Some(key) {
            return Err(AdminError::ForgetMaster);
        }
        self.forgotten.insert(id, self.now_ms + FORGOTTEN_MS);
        self.remove_node(key);
        Ok(())
    }

    /// Closes the connection that this node has opened to another node (`outbound`), the one that the other node has opened to
    /// this one (`inbound`), or both. The nodes then connect again.
    ///
    /// # Errors
    /// If the node is unknown.
    pub(crate) fn close_links_of(&mut self, id: NodeId, outbound: bool, inbound: bool) -> Done {
        let key = self.key_of(id)?;
        let wanted = self.links.iter().filter(|(_, link)| {
            let is_asked = if link.is_outbound { outbound } else { inbound };
            is_asked && link.peer == Some(key)
        });
        for link in wanted.map(|(id, _)| *id).collect::<Vec<_>>() {
            self.close_link(link);
        }
        Ok(())
    }

    /// CLUSTER REPLICATE: makes this node a replica. `holds_data` says whether this node has keys.
    ///
    /// # Errors
    /// If the master is unknown or a replica, or if this node is a master with slots or keys.
    pub fn replicate(&mut self, id: NodeId, holds_data: bool) -> Done {
        let key = self.key_of(id)?;
        if key == Table::ME {
            return Err(AdminError::ReplicateSelf);
        }
        if self.table.get(key).is_some_and(Peer::is_replica) {
            return Err(AdminError::ReplicateReplica);
        }
        let me = self.table.me();
        if me.is_master() && (!me.slots.is_empty() || holds_data) {
            return Err(AdminError::NotEmpty);
        }
        self.become_replica_of(key);
        Ok(())
    }

    /// CLUSTER RESET: removes all slots and all other nodes. With `hard` this node also gets a new ID, and its epochs
    /// become 0. `holds_data` says whether this node has keys.
    ///
    /// # Errors
    /// If this node is a master with keys.
    pub fn reset(&mut self, hard: bool, holds_data: bool) -> Done {
        if self.table.me().is_master() && holds_data {
            return Err(AdminError::ResetWithKeys);
        }
        if self.table.me().is_replica() {
            self.table.make_master(Table::ME);
            self.replication.following = None;
            self.actions.push(Action::Lead);
        }
        self.table.unassign_all(Table::ME);
        self.end_manual_failover();
        self.table
            .keys()
            .into_iter()
            .for_each(|key| self.remove_node(key));
        self.migrating.clear();
        self.importing.clear();
        if hard {
            self.current_epoch = 0;
            self.last_vote_epoch = 0;
            self.table.me_mut().config_epoch = 0;
            let id = NodeId::draw(&mut self.random);
            self.table.rename(Table::ME, id);
            self.log(Level::Notice, format!("Node hard reset, now I'm {id}"));
        }
        self.leave_shard();
        self.save_durably();
        Ok(())
    }
}

/// CLUSTER subcommands that assign hash slots.
impl Cluster {
    /// CLUSTER ADDSLOTS: assigns slots to this node. If one of the slots cannot be assigned, none is assigned.
    ///
    /// # Errors
    /// If a slot is already assigned.
    pub fn add_slots(&mut self, slots: &SlotSet) -> Done {
        if let Some(slot) = slots.iter().find(|slot| self.table.owner(*slot).is_some()) {
            return Err(AdminError::Busy(slot));
        }
        for slot in slots.iter() {
            self.importing.remove(&slot);
            self.table.assign_slot(slot, Table::ME);
        }
        self.slots_changed();
        Ok(())
    }

    /// CLUSTER DELSLOTS: unassigns slots. If one of the slots cannot be unassigned, none is unassigned.
    ///
    /// # Errors
    /// If a slot is not assigned.
    pub(crate) fn delete_slots(&mut self, slots: &SlotSet) -> Done {
        if let Some(slot) = slots.iter().find(|slot| self.table.owner(*slot).is_none()) {
            return Err(AdminError::Unassigned(slot));
        }
        slots.iter().for_each(|slot| self.table.unassign_slot(slot));
        self.slots_changed();
        Ok(())
    }

    /// CLUSTER FLUSHSLOTS: unassigns all slots of this node.
    pub(crate) fn flush_slots(&mut self) {
        self.table.unassign_all(Table::ME);
        self.slots_changed();
    }

    fn slots_changed(&mut self) {
        self.must_save = true;
        self.must_announce = true;
    }

    /// CLUSTER SETSLOT MIGRATING: marks a slot as migrating to another node. Clients that ask for a key that this node no longer
    /// has are redirected there with `-ASK`.
    ///
    /// # Errors
    /// If this node does not own the slot, or the target is not a known master.
    pub fn set_migrating(&mut self, slot: Slot, to: NodeId) -> Done {
        if self.table.owner(slot) != Some(Table::ME) {
            return Err(AdminError::NotOwner(slot));
        }
        let key = self.master_named(to)?;
        self.migrating.insert(slot, key);
        self.must_save_soon = true;
        Ok(())
    }

    /// CLUSTER SETSLOT IMPORTING: marks a slot as importing from another node. Clients can then access its keys after ASKING.
    ///
    /// # Errors
    /// If this node already owns the slot, or the source is not a known master.
    pub fn set_importing(&mut self, slot: Slot, from: NodeId) -> Done {
        if self.table.owner(slot) == Some(Table::ME) {
            return Err(AdminError::AlreadyOwner(slot));
        }
        let key = self.master_named(from)?;
        self.importing.insert(slot, key);
        self.must_save_soon = true;
        Ok(())
    }

    fn master_named(&self, id: NodeId) -> Result<PeerKey, AdminError> {
        if self.table.me().is_replica() {
            return Err(AdminError::SetSlotOnReplica);
        }
        let key = self
            .table
            .find(id)
            .ok_or_else(|| AdminError::UnknownTarget(id.to_string()))?;
        let is_master = self.table.get(key).is_some_and(Peer::is_master);
        if is_master {
            Ok(key)
        } else {
            Err(AdminError::NotAMaster)
        }
    }

    /// CLUSTER SETSLOT STABLE: removes the migrating and importing marks of a slot.
    ///
    /// # Errors
    /// If this node is a replica.
    pub(crate) fn set_stable(&mut self, slot: Slot) -> Done {
        if self.table.me().is_replica() {
            return Err(AdminError::SetSlotOnReplica);
        }
        self.migrating.remove(&slot);
        self.importing.remove(&slot);
        self.must_save_soon = true;
        Ok(())
    }

    /// CLUSTER SETSLOT NODE: assigns a slot to a node. `holds_keys` says whether this node has keys in the slot.
    ///
    /// # Errors
    /// If the node is not a known master, or if this node would give away a slot that still has keys here.
    pub fn set_owner(&mut self, slot: Slot, id: NodeId, holds_keys: bool) -> Done {
        let key = self.master_named(id).map_err(|error| match error {
            AdminError::UnknownTarget(id) => AdminError::UnknownNode(id),
            error => error,
        })?;
        let was_mine = self.table.owner(slot) == Some(Table::ME);
        if was_mine && key != Table::ME && holds_keys {
            return Err(AdminError::SlotHasKeys(slot));
        }
        if !holds_keys {
            self.migrating.remove(&slot);
        }
        self.table.assign_slot(slot, key);
        // The new owner of a slot must save the change durably and tell all nodes at once. The previous owner need not,
        // since the other nodes learn of the change from the new one.
        self.must_save |= key == Table::ME;
        self.must_announce |= key == Table::ME;
        self.must_save_soon = true;
        if key == Table::ME && self.importing.remove(&slot).is_some() {
            self.bump_epoch();
        }
        let is_empty = self.table.me().slots.is_empty();
        if was_mine && key != Table::ME && is_empty && self.settings.allow_replica_migration {
            self.log(
                Level::Notice,
                format!(
                    "This node has no slots left and becomes a replica of {id}, the new owner."
                ),
            );
            self.become_replica_of(key);
        }
        Ok(())
    }
}

/// CLUSTER subcommands that change epochs and roles.
impl Cluster {
    /// CLUSTER BUMPEPOCH: gives this node a new config epoch unless it already has the highest one. Returns whether the epoch
    /// changed.
    pub(crate) fn bump_epoch(&mut self) -> bool {
        let greatest = self
            .table
            .iter()
            .map(|(_, peer)| peer.config_epoch)
            .max()
            .unwrap_or(0);
        let mine = self.table.me().config_epoch;
        let changes = mine == 0 || mine != greatest;
        if changes {
            self.current_epoch = self.current_epoch.max(greatest);
            self.bump_config_epoch();
        }
        changes
    }

    /// CLUSTER SET-CONFIG-EPOCH: sets the config epoch of a new node.
    ///
    /// # Errors
    /// If this node already has a config epoch, or knows other nodes.
    pub fn set_config_epoch(&mut self, epoch: u64) -> Done {
        if self.table.count() > 1 {
            return Err(AdminError::EpochWithPeers);
        }
        if self.table.me().config_epoch != 0 {
            return Err(AdminError::EpochSet);
        }
        self.table.me_mut().config_epoch = epoch;
        self.current_epoch = self.current_epoch.max(epoch);
        self.save_durably();
        Ok(())
    }

    /// CLUSTER FAILOVER: starts a manual failover.
    ///
    /// # Errors
    /// If this node is not a replica, or its master is unknown, or the master is down and neither `FORCE` nor `TAKEOVER` is
    /// given.
    pub fn failover(&mut self, how: Failover) -> Done {
        let me = self.table.me();
        if me.is_master() {
            return Err(AdminError::FailoverOfMaster);
        }
        let master = self
            .table
            .my_master()
            .ok_or(AdminError::FailoverWithoutMaster)?;
        let is_reachable = !master.has_failed() && master.is_linked();
        if how == Failover::Agreed && !is_reachable {
            return Err(AdminError::FailoverOfFailed);
        }
        self.end_manual_failover();
        if how == Failover::Takeover {
            self.bump_epoch();
            self.replace_master();
        } else {
            self.start_manual_failover(how == Failover::Forced);
        }
        Ok(())
    }

    /// CLUSTER COUNT-FAILURE-REPORTS: returns how many masters currently report that they cannot reach a given node.
    ///
    /// # Errors
    /// If the node is unknown.
    pub(crate) fn count_failure_reports(&mut self, id: NodeId) -> Result<usize, AdminError> {
        let key = self.key_of(id)?;
        Ok(self.failure_reports(key))
    }

    /// CLUSTER SAVECONFIG: saves `nodes.conf`.
    pub fn save(&mut self) {
        self.must_save = true;
    }
}
