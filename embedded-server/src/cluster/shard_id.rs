//! The shard ID, which a master shares with its replicas and which stays the same after a failover.
//!
//! The ID of a new shard follows from the ID of its master, so that it needs no random choice. Replicas ask their master for it.

use super::node_id::NodeId;
use super::nodes::Table;
use super::slot::Slot;
use super::state_machine::Cluster;
use crate::text::sha1;

impl Cluster {
    /// The ID of this node's shard.
    pub(crate) fn shard_id(&self) -> NodeId {
        self.shard_id
            .unwrap_or_else(|| derived(self.table.me().id, b""))
    }

    /// Takes over the shard ID of this node's master. `id` is `None` if the master does not tell one.
    pub(crate) fn join_shard(&mut self, id: Option<NodeId>) {
        let master = self.table.get(self.table.shard_master(Table::ME));
        let id = id
            .or(self.shard_id)
            .or(master.map(|master| derived(master.id, b"")));
        if self.shard_id != id {
            self.shard_id = id;
            self.must_save = true;
        }
    }

    /// Founds a new shard. Its ID cannot follow from the node ID alone, since the old shard may have got its ID from this node.
    pub(super) fn leave_shard(&mut self) {
        self.shard_id = Some(derived(self.table.me().id, &self.now_ms.to_be_bytes()));
    }
}

impl Table {
    /// Whether this node or its master owns a slot.
    pub(crate) fn is_in_my_shard(&self, slot: Slot) -> bool {
        self.owner(slot) == Some(self.shard_master(Self::ME))
    }
}

fn derived(node: NodeId, salt: &[u8]) -> NodeId {
    let digest = sha1::digest(&[node.as_bytes(), salt].concat());
    NodeId::parse(sha1::hexadecimal(&digest).as_bytes()).unwrap_or(node)
}
