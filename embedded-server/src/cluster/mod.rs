//! Cluster mode: hash slots, failure detection and failover.
//!
//! [`Cluster`] is the view of one node. It is a state machine without sockets, files or a clock. Its input is an [`Event`] with
//! the current time, and its output is a list of [`Action`]s. The server executes the actions with real sockets. The simulator in
//! the tests executes them in virtual time, and loses messages and crashes nodes.
//!
//! The protocol is that of Redis 7.0 ("Redis cluster specification"), so that a redis-server can be a node of the same cluster:
//!
//! - Nodes ping each other, and each message contains information about some other nodes (gossip). A node that does not answer
//!   within the node timeout is marked as PFAIL. If the majority of the masters with slots have marked it, it is marked as FAIL.
//! - Epochs order the claims of nodes. If two nodes claim the same slot, the one with the higher config epoch owns it.
//! - A replica of a failed master asks the other masters for votes. Each master votes once per epoch. The replica with the most
//!   recent data asks first.
//!
//! If the owner of a slot no longer claims it, the next node that claims it becomes the owner, whatever its epoch is. This
//! matters when a slot is moved twice in a short time and a node receives the messages in the wrong order.
//!
//! Four things happen sooner than in redis-server, within the same protocol:
//!
//! - With `cluster-quick-failover`, a master that marks a node as PFAIL tells the other nodes at once.
//! - With `cluster-quick-failover`, a replica waits for a tenth of the normal delay before it asks for votes.
//! - A node announces a change of its slots or its role at once and again in the next two runs of the cron, not only with the
//!   next ping.
//! - Every gossip message contains the new nodes (up to 20), not only a random selection of all nodes.

pub mod bus_codec;
pub mod message;
pub mod node;
mod node_flags;
pub(crate) mod node_id;
pub mod nodes;
pub(crate) mod nodes_conf;
mod shard_id;
pub mod slot;

mod admin;
mod cron;
mod failure_detection;
mod gossip;
mod on_message;
mod replica_election;
mod slot_claims;
mod slot_migration;
mod state_machine;

pub use admin::{AdminError, Failover};
pub use message::{Address, Message};
pub use node::{LinkId, Peer, PeerKey};
pub use node_flags::NodeFlags;
pub use node_id::NodeId;
pub use nodes::Table;
pub use slot::{SLOTS, Slot, SlotSet};
pub use slot_migration::MigrationError;
pub use state_machine::{Action, Cluster, Event, ReplicationStatus, Settings};
