//! The messages of the cluster bus.

use std::net::IpAddr;

use super::node_flags::NodeFlags;
use super::node_id::NodeId;
use super::slot::SlotSet;

/// The address of a cluster node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Address {
    /// The IP address, or `None` while it is unknown.
    pub ip: Option<IpAddr>,
    /// The port on which the node accepts clients, with TLS if `tls-cluster` is `yes`.
    pub port: u16,
    /// The port for the other clients: those without TLS if `tls-cluster` is `yes`, and otherwise those with TLS. 0 if there is
    /// none.
    pub other_port: u16,
    /// The port on which the node accepts cluster bus connections.
    pub bus_port: u16,
}

impl Address {
    /// Returns the port for clients, or the port for the other clients if `is_other` and there is one.
    #[must_use]
    pub(crate) const fn port_for(&self, is_other: bool) -> u16 {
        if is_other && self.other_port != 0 {
            self.other_port
        } else {
            self.port
        }
    }
}

/// A message of the cluster bus.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Message {
    /// The message header, which describes the sender and its state.
    pub header: Header,
    /// The part of the message after the header. Its contents depend on the message type.
    pub body: Body,
}

impl Message {
    /// Returns the highest epoch in the message.
    #[must_use]
    pub fn epoch(&self) -> u64 {
        let told = match self.body {
            Body::Update { config_epoch, .. } => config_epoch,
            _ => 0,
        };
        let header = &self.header;
        told.max(header.current_epoch).max(header.config_epoch)
    }
}

/// The message header, which describes the sender and its state.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Header {
    /// The node ID of the sender.
    pub sender: NodeId,
    /// The highest epoch that the sender knows.
    pub current_epoch: u64,
    /// The config epoch of the sender. A replica sends the config epoch of its master.
    pub config_epoch: u64,
    /// The replication offset of the sender in bytes.
    pub offset: u64,
    /// The slots of the sender. A replica sends the slots of its master.
    pub slots: SlotSet,
    /// The master of the sender if it is a replica.
    pub master: Option<NodeId>,
    /// The address that the sender announces. If it contains no IP address, the receiver uses the address of the
    /// connection.
    pub address: Address,
    /// The node flags of the sender.
    pub flags: NodeFlags,
    /// Whether the cluster state is `ok` in the view of the sender.
    pub is_ok: bool,
    /// Whether the sender is a master that has paused its clients for a manual failover.
    pub is_paused: bool,
    /// Whether the message is a vote request for a manual failover. Masters then vote even if the old master has not
    /// failed.
    pub is_forced: bool,
}

/// The part of a cluster bus message after the header, by message type.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Body {
    /// PING, PONG or MEET, with information about other nodes.
    Gossip {
        /// Whether the message is a PING, a PONG or a MEET.
        kind: GossipKind,
        /// The gossip entries, each about one other node.
        entries: Vec<Gossip>,
        /// The hostname that the sender announces, or `None` if the message does not contain this information.
        hostname: Option<String>,
    },
    /// FAIL: the majority of the masters cannot reach the node with this ID.
    Fail(NodeId),
    /// A message published with PUBLISH or SPUBLISH.
    Publish {
        /// Whether the message was published with SPUBLISH.
        is_sharded: bool,
        /// The name of the pub/sub channel.
        channel: Vec<u8>,
        /// The message that a client has published.
        message: Vec<u8>,
    },
    /// FAILOVER_AUTH_REQUEST: a replica asks for votes to replace its master.
    VoteRequest,
    /// FAILOVER_AUTH_ACK: the sender votes for the receiver.
    Vote,
    /// UPDATE: the receiver has claimed slots that belong to another node with a higher config epoch.
    Update {
        /// In an UPDATE message: the node that owns the slots.
        node: NodeId,
        /// In an UPDATE message: the config epoch of the node that owns the slots.
        config_epoch: u64,
        /// In an UPDATE message: all slots of the node that owns them.
        slots: SlotSet,
    },
    /// MFSTART: a replica asks its master to pause its clients for a manual failover.
    FailoverStart,
    /// A message of a Redis module, which this server ignores.
    Module,
}

/// The types of cluster bus messages that contain gossip.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum GossipKind {
    /// PING: the receiver must reply with a PONG.
    Ping,
    /// PONG: the reply to a PING or MEET. A node also sends it to announce a change.
    Pong,
    /// MEET: like PING, but the receiver must add the sender to its known nodes.
    Meet,
}

/// A gossip entry: what the sender of a message knows about a third node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Gossip {
    /// The node ID of the node that the gossip entry describes.
    pub node: NodeId,
    /// The time of the oldest unanswered ping from the sender of the gossip to the described node, in Unix seconds,
    /// or 0 if there is none.
    pub ping_sent_s: u32,
    /// The time of the last pong from the described node to the sender of the gossip, in Unix seconds.
    pub pong_received_s: u32,
    /// The address of the node that the gossip entry describes.
    pub address: Address,
    /// The flags of the node that the gossip entry describes.
    pub flags: NodeFlags,
}

impl Body {
    /// The number of message types. [`Body::kind`] returns numbers from 0 to one less than this.
    pub(crate) const KINDS: usize = 11;

    /// Returns the number that stands for the message type in the cluster bus protocol.
    #[must_use]
    pub fn kind(&self) -> u16 {
        match self {
            Self::Gossip { kind, .. } => match kind {
                GossipKind::Ping => 0,
                GossipKind::Pong => 1,
                GossipKind::Meet => 2,
            },
            Self::Fail(_) => 3,
            Self::Publish { is_sharded, .. } => {
                if *is_sharded {
                    10
                } else {
                    4
                }
            }
            Self::VoteRequest => 5,
            Self::Vote => 6,
            Self::Update { .. } => 7,
            Self::FailoverStart => 8,
            Self::Module => 9,
        }
    }

    /// Returns the name of a message type for the statistics in CLUSTER INFO, such as `ping`.
    #[must_use]
    pub(crate) fn kind_name(kind: usize) -> &'static str {
        const NAMES: [&str; Body::KINDS] = [
            "ping",
            "pong",
            "meet",
            "fail",
            "publish",
            "auth-req",
            "auth-ack",
            "update",
            "mfstart",
            "module",
            "publishshard",
        ];
        NAMES.get(kind).copied().unwrap_or("unknown")
    }
}
