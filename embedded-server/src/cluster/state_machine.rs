//! The state of a cluster node, the events that it processes and the actions that result.

use std::collections::BTreeMap;
use std::net::IpAddr;

use rand::SeedableRng;
use rand::rngs::StdRng;

use super::message::{Address, Body, Header, Message};
use super::node::{LinkId, Peer, PeerKey};
use super::node_flags::NodeFlags;
use super::node_id::NodeId;
use super::nodes::Table;
use super::replica_election::{Election, ManualFailover};
use super::slot::{Slot, SlotSet};
use crate::log::Level;

/// A change is announced to all nodes at once and again in this many runs of the cron. Two nodes have two connections between
/// them, so a message with the old state can arrive after the first announcement.
const REPEATED_ANNOUNCEMENTS: u8 = 2;

/// The configuration of a cluster node.
#[derive(Debug, Clone)]
pub struct Settings {
    /// `cluster-node-timeout` in milliseconds: a node that does not answer for this time is marked as PFAIL.
    pub node_timeout_ms: i64,
    /// `cluster-require-full-coverage`: whether the cluster state is `fail` if any slot has no owner.
    pub require_full_coverage: bool,
    /// `cluster-replica-validity-factor`: a replica that has not heard from its master for this many node timeouts
    /// does not start a failover. With 0, the replica always starts one.
    pub replica_validity_factor: i64,
    /// `repl-ping-replica-period` in milliseconds: how often a master pings its replicas.
    pub replica_ping_period_ms: i64,
    /// `cluster-migration-barrier`: the number of replicas that a master keeps when another master has none.
    pub migration_barrier: usize,
    /// `cluster-allow-replica-migration`: whether a replica may migrate to a master without replicas.
    pub allow_replica_migration: bool,
    /// `cluster-replica-no-failover`: whether this node never starts a failover by itself.
    pub no_failover: bool,
    /// `cluster-quick-failover`: whether masters report unreachable nodes at once, and replicas ask for votes after a tenth of
    /// Redis's delay.
    pub quick_failover: bool,
    /// `cluster-announce-ip`: the IP address that this node announces to other nodes. With `None`, they use the
    /// address from which this node connects to them.
    pub announce_ip: Option<IpAddr>,
    /// The port that this node announces for client connections: `cluster-announce-port`, or else the port on which
    /// it listens.
    pub port: u16,
    /// The port that this node announces for the other clients, see [`Address::other_port`](super::message::Address::other_port).
    pub other_port: u16,
    /// Whether replicas use the port for the other clients of their master, since only one of `tls-cluster` and `tls-replication`
    /// is `yes`.
    pub follows_other_port: bool,
    /// The cluster bus port that this node announces to other nodes.
    pub bus_port: u16,
    /// `cluster-announce-hostname`: the hostname that this node announces, or an empty string.
    pub hostname: String,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            node_timeout_ms: 15_000,
            require_full_coverage: true,
            replica_validity_factor: 10,
            replica_ping_period_ms: 10_000,
            migration_barrier: 1,
            allow_replica_migration: true,
            no_failover: false,
            quick_failover: false,
            announce_ip: None,
            port: 6379,
            other_port: 0,
            follows_other_port: false,
            bus_port: 16_379,
            hostname: String::new(),
        }
    }
}

/// The progress of replication on this node, which the server updates before each event.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct ReplicationStatus {
    /// The replication offset of this node in bytes.
    pub offset: u64,
    /// The time of the last data from the master in Unix milliseconds, or 0 if there was none.
    pub master_heard_ms: i64,
    /// The address of the master that this node replicates, or `None` for a master.
    pub following: Option<(IpAddr, u16)>,
}

/// The events that a node processes.
#[derive(Debug)]
pub enum Event {
    /// 100 ms have passed since the last run of the cron.
    Tick,
    /// A cluster bus connection that [`Action::Connect`] requested was opened.
    Connected(LinkId),
    /// A cluster bus connection was closed, or could not be opened.
    Closed(LinkId),
    /// A cluster bus message of another node has arrived.
    Received(LinkId, Box<Message>),
}

/// The actions that the state machine requests. The server must execute them in the given order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Action {
    /// Opens a connection to the cluster bus port of a node.
    Connect(LinkId, IpAddr, u16),
    /// Closes a connection of the cluster bus.
    Close(LinkId),
    /// Sends a message of the cluster bus. If the message is lost, later messages repeat its information.
    Send(LinkId, Box<Message>),
    /// Writes `nodes.conf` before any of the following actions.
    Save {
        /// Whether `nodes.conf` must survive a power failure, because a vote or an epoch depends on it.
        durably: bool,
    },
    /// Makes this node a replica of the master at this address.
    Follow(IpAddr, u16),
    /// Makes this node a master, which keeps its current data.
    Lead,
    /// Pauses clients that write, until the given time in Unix milliseconds at the latest.
    Pause(i64),
    /// Ends the pause of the clients that write.
    Resume,
    /// Deletes the keys of these slots, which another node owns now.
    DropKeys(Vec<Slot>),
    /// Delivers a published message to the subscribers of this node.
    Deliver {
        /// Whether the message was published with SPUBLISH.
        is_sharded: bool,
        /// The name of the pub/sub channel.
        channel: Vec<u8>,
        /// The message that a client has published.
        message: Vec<u8>,
    },
    /// Writes a message to the server's log.
    Log(Level, String),
}

/// A cluster bus connection to or from another node.
#[derive(Debug, Clone, Copy)]
pub(super) struct Link {
    /// The node at the other end of the connection, or `None` if it is unknown.
    pub(super) peer: Option<PeerKey>,
    /// Whether this node opened the connection, and not the other node.
    pub(super) is_outbound: bool,
    pub(super) is_connected: bool,
    pub(super) since_ms: i64,
    /// The IP address of the other node. Only set if the other node opened the connection.
    pub(super) remote: Option<IpAddr>,
    /// The IP address of this node to which the other node connected. Only set if the other node opened the
    /// connection.
    pub(super) local: Option<IpAddr>,
}

/// The cluster in the view of one node. See the [module documentation](super).
#[derive(Debug)]
pub struct Cluster {
    /// The known nodes and the owners of the slots.
    pub(super) table: Table,
    /// The cluster configuration of this node.
    pub(super) settings: Settings,
    pub(super) replication: ReplicationStatus,
    pub(super) random: StdRng,
    pub(super) now_ms: i64,
    pub(super) current_epoch: u64,
    pub(super) last_vote_epoch: u64,
    pub(super) migrating: BTreeMap<Slot, PeerKey>,
    pub(super) importing: BTreeMap<Slot, PeerKey>,
    /// Slots that were offered to the target of a slot migration, which can claim them at any time.
    pub(super) offered: SlotSet,
    pub(super) is_ok: bool,
    /// After a restart with slots, this master does not accept commands before this time in Unix milliseconds, because another
    /// node may have taken over its slots.
    pub(super) serve_from_ms: i64,
    /// The time at which this node was last in a minority, or 0 for never.
    pub(super) in_minority_ms: i64,
    pub(super) links: BTreeMap<LinkId, Link>,
    /// Whether a connection of another node has shown the IP address of this node since the start.
    pub(super) has_learned_address: bool,
    next_link: u64,
    /// Nodes that CLUSTER FORGET removed. Gossip about them is ignored until the stored time in Unix milliseconds.
    pub(super) forgotten: BTreeMap<NodeId, i64>,
    pub(super) election: Election,
    pub(super) manual_failover: ManualFailover,
    pub(super) ticks: u64,
    /// Whether `nodes.conf` must be written before the next message is sent.
    pub(super) must_save: bool,
    /// Whether `nodes.conf` must be written in the next run of the cron. This is enough for changes that other nodes would
    /// announce again, and for slots that are being moved with CLUSTER SETSLOT, which `redis-cli --cluster fix` repairs after a
    /// crash.
    pub(super) must_save_soon: bool,
    /// Whether the next `nodes.conf` must survive a power failure.
    pub(super) must_save_durably: bool,
    /// Whether this node must announce a change of its state to all nodes at once.
    pub(super) must_announce: bool,
    /// In how many further runs of the cron the last change of this node must be announced again.
    again: u8,
    pub(super) sent: [u64; Body::KINDS],
    pub(super) received: [u64; Body::KINDS],
    pub(super) actions: Vec<Action>,
    /// The ID of this node's shard, unless it follows from the node ID; see `shard_id`.
    pub(super) shard_id: Option<NodeId>,
}

impl Cluster {
    /// Creates a master without slots that knows no other node. Its node ID and all its random choices depend on `seed`.
    #[must_use]
    pub fn new(settings: Settings, seed: u64, now_ms: i64) -> Self {
        let mut random = StdRng::seed_from_u64(seed);
        let id = NodeId::draw(&mut random);
        let flags = NodeFlags::MYSELF.union(NodeFlags::MASTER);
        let me = Peer::new(id, flags, Address::default(), now_ms);
        Self::with(Table::new(me), settings, random, now_ms)
    }

    pub(super) fn with(table: Table, settings: Settings, random: StdRng, now_ms: i64) -> Self {
        let mut cluster = Self {
            table,
            settings: Settings::default(),
            replication: ReplicationStatus::default(),
            random,
            now_ms,
            current_epoch: 0,
            last_vote_epoch: 0,
            migrating: BTreeMap::new(),
            importing: BTreeMap::new(),
            offered: SlotSet::default(),
            is_ok: false,
            serve_from_ms: 0,
            in_minority_ms: 0,
            links: BTreeMap::new(),
            has_learned_address: false,
            next_link: 0,
            forgotten: BTreeMap::new(),
            election: Election::default(),
            manual_failover: ManualFailover::default(),
            ticks: 0,
            must_save: true,
            must_save_soon: false,
            must_save_durably: false,
            must_announce: false,
            again: 0,
            sent: [0; Body::KINDS],
            received: [0; Body::KINDS],
            actions: Vec::new(),
            shard_id: None,
        };
        cluster.configure(settings);
        cluster
    }

    /// Replaces the cluster configuration of this node, for example after CONFIG SET.
    pub fn configure(&mut self, settings: Settings) {
        let me = self.table.me_mut();
        me.address.port = settings.port;
        me.address.other_port = settings.other_port;
        me.address.bus_port = settings.bus_port;
        me.address.ip = settings.announce_ip.or(me.address.ip);
        me.hostname.clone_from(&settings.hostname);
        me.flags.set(NodeFlags::NO_FAILOVER, settings.no_failover);
        self.settings = settings;
        self.must_save = true;
    }

    /// Stores the replication offset of this node and the state of its connection to its master.
    pub fn set_replication_status(&mut self, replication: ReplicationStatus) {
        self.replication = replication;
    }

    /// Processes an event. Returns the actions that the server must execute.
    pub fn handle(&mut self, event: Event, now_ms: i64) -> Vec<Action> {
        self.now_ms = now_ms;
        match event {
            Event::Tick => {
                self.must_save |= self.must_save_soon;
                self.cron();
                if let Some(left) = self.again.checked_sub(1) {
                    self.again = left;
                    self.broadcast_pong();
                }
            }
            Event::Connected(link) => self.connected(link),
            Event::Closed(link) => self.closed(link),
            Event::Received(link, message) => self.handle_message(link, *message),
        }
        self.take_actions()
    }

    /// Returns the actions that an administrator's command caused. Must be called after each such command.
    pub fn take_actions(&mut self) -> Vec<Action> {
        self.failover_cron();
        self.update_cluster_state();
        if std::mem::take(&mut self.must_save) {
            // The file must be written before any message is sent. If a crash undid a vote or an epoch, the node
            // could vote twice in one epoch or use an epoch twice.
            let durably = std::mem::take(&mut self.must_save_durably);
            self.must_save_soon = false;
            self.actions.insert(0, Action::Save { durably });
        }
        if std::mem::take(&mut self.must_announce) {
            self.again = REPEATED_ANNOUNCEMENTS;
            self.broadcast_pong();
        }
        std::mem::take(&mut self.actions)
    }

    /// Registers a connection that another node has opened.
    pub fn accept(&mut self, remote: IpAddr, local: IpAddr, now_ms: i64) -> LinkId {
        self.now_ms = now_ms;
        self.open(Link {
            peer: None,
            is_outbound: false,
            is_connected: true,
            since_ms: now_ms,
            remote: Some(remote),
            local: Some(local),
        })
    }

    /// Makes the node write `nodes.conf` before the next message is sent, in a way that survives a power failure.
    pub(super) fn save_durably(&mut self) {
        self.must_save = true;
        self.must_save_durably = true;
    }

    pub(super) fn open(&mut self, link: Link) -> LinkId {
        self.next_link += 1;
        let id = LinkId(self.next_link);
        self.links.insert(id, link);
        id
    }

    pub(super) fn log(&mut self, level: Level, text: String) {
        self.actions.push(Action::Log(level, text));
    }
}

/// Methods that send messages of the cluster bus.
impl Cluster {
    /// Returns the header of the next message, with the state of this node.
    pub(super) fn header(&self) -> Header {
        let me = self.table.me();
        let head = self
            .table
            .get(self.table.shard_master(Table::ME))
            .unwrap_or(me);
        Header {
            sender: me.id,
            current_epoch: self.current_epoch,
            config_epoch: head.config_epoch,
            offset: self.replication.offset,
            slots: head.slots.clone(),
            master: self.table.my_master().map(|master| master.id),
            address: Address {
                ip: self.settings.announce_ip,
                ..me.address
            },
            flags: me.flags,
            is_ok: self.is_ok,
            is_paused: me.is_master() && self.manual_failover.is_pausing(),
            is_forced: false,
        }
    }

    pub(super) fn send(&mut self, link: LinkId, body: Body) {
        self.send_marked(link, body, false);
    }

    pub(super) fn send_marked(&mut self, link: LinkId, body: Body, is_forced: bool) {
        if !self.links.get(&link).is_some_and(|link| link.is_connected) {
            return;
        }
        if let Some(count) = self.sent.get_mut(usize::from(body.kind())) {
            *count += 1;
        }
        let header = Header {
            is_forced,
            ..self.header()
        };
        self.actions
            .push(Action::Send(link, Box::new(Message { header, body })));
    }

    /// Returns the connections to the nodes for which `wanted` returns true, except those in a handshake.
    pub(super) fn links_to(&self, wanted: impl Fn(PeerKey, &Peer) -> bool) -> Vec<LinkId> {
        let others = self
            .table
            .others()
            .filter(|(_, peer)| !peer.is_in_handshake());
        others
            .filter(|(key, peer)| wanted(*key, peer))
            .filter_map(|(_, peer)| peer.link)
            .collect()
    }

    /// Sends a cluster bus message to every other node.
    pub(super) fn broadcast(&mut self, body: &Body) {
        for link in self.links_to(|_, _| true) {
            self.send(link, body.clone());
        }
    }

    /// Sends a published message to every node, or for SPUBLISH only to the nodes of this shard.
    pub fn publish(&mut self, is_sharded: bool, channel: &[u8], message: &[u8]) -> Vec<Action> {
        let body = Body::Publish {
            is_sharded,
            channel: channel.to_vec(),
            message: message.to_vec(),
        };
        let head = self.table.shard_master(Table::ME);
        for link in self.links_to(|key, _| !is_sharded || self.table.shard_master(key) == head) {
            self.send(link, body.clone());
        }
        std::mem::take(&mut self.actions)
    }
}

/// Methods that return the state of the cluster.
impl Cluster {
    /// Returns the node at the other end of a connection, or `None` if it is unknown.
    #[must_use]
    pub(crate) fn peer_at(&self, link: LinkId) -> Option<&Peer> {
        self.table.get(self.links.get(&link)?.peer?)
    }

    /// Returns the known nodes and the owners of the slots.
    #[must_use]
    pub fn table(&self) -> &Table {
        &self.table
    }

    /// Returns the cluster configuration of this node.
    #[must_use]
    pub fn settings(&self) -> &Settings {
        &self.settings
    }

    /// Returns whether the cluster state is `ok` in the view of this node.
    #[must_use]
    pub fn is_ok(&self) -> bool {
        self.is_ok
    }

    /// Returns the replication offset of this node.
    #[must_use]
    pub fn offset(&self) -> u64 {
        self.replication.offset
    }

    /// Returns the replication offset that a node last reported, or 0 for a replica without data.
    #[must_use]
    pub(crate) fn offset_of(&self, peer: &Peer) -> u64 {
        if peer.id == self.table.me().id {
            self.offset()
        } else {
            peer.offset
        }
    }

    /// Returns the highest epoch that this node knows.
    #[must_use]
    pub fn current_epoch(&self) -> u64 {
        self.current_epoch
    }

    /// Returns whether any slot is being moved with CLUSTER SETSLOT.
    #[must_use]
    pub(crate) fn is_moving_slots(&self) -> bool {
        !(self.migrating.is_empty() && self.importing.is_empty())
    }

    /// Returns the node to which a slot is migrating.
    #[must_use]
    pub(crate) fn migrating(&self, slot: Slot) -> Option<&Peer> {
        self.migrating
            .get(&slot)
            .and_then(|key| self.table.get(*key))
    }

    /// Returns the node from which a slot is being imported.
    #[must_use]
    pub(crate) fn importing(&self, slot: Slot) -> Option<&Peer> {
        self.importing
            .get(&slot)
            .and_then(|key| self.table.get(*key))
    }

    /// Returns the slots that are migrating and those that are being imported, each with the other node.
    #[must_use]
    pub fn moving(&self) -> [Vec<(Slot, NodeId)>; 2] {
        [&self.migrating, &self.importing].map(|slots| {
            let named = slots
                .iter()
                .map(|(slot, key)| Some((*slot, self.table.get(*key)?.id)));
            named.flatten().collect()
        })
    }

    /// Returns how many cluster bus messages of each type this node has sent.
    #[must_use]
    pub fn sent(&self) -> &[u64; Body::KINDS] {
        &self.sent
    }

    /// Returns how many cluster bus messages of each type this node has received.
    #[must_use]
    pub fn received(&self) -> &[u64; Body::KINDS] {
        &self.received
    }

    /// Returns all cluster bus connections: the node at the other end, whether this node opened the connection, and
    /// since when the connection exists, in Unix milliseconds.
    pub fn links(&self) -> impl Iterator<Item = (LinkId, &Peer, bool, i64)> {
        self.links
            .iter()
            .filter(|(_, link)| link.is_connected)
            .filter_map(|(id, link)| {
                let peer = self.table.get(link.peer?)?;
                Some((*id, peer, link.is_outbound, link.since_ms))
            })
    }
}
