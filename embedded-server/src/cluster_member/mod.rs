//! Connects the state machine in the module `cluster` with the server: passes on events of the cluster bus, and
//! executes the actions that the state machine returns.

mod moved_slots;

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use crate::cluster::bus_codec::WireError;
use crate::cluster::{Action, Cluster, Event, LinkId, ReplicationStatus, Slot, bus_codec, slot};
use crate::keyspace::Db;
use crate::keyspace::event_classes::Events;
use crate::log::Level;
use crate::server::Server;
use crate::server::cluster_state::{ClusterState, Order, settings, waiting_bytes_max};
use crate::server::pause::PauseMode;

impl Server {
    /// Turns cluster mode on. To be called before the server accepts clients.
    pub(crate) fn join(&mut self, cluster_state: ClusterState) {
        self.keyspace.enable_slot_index(slot::SLOTS, slot::of_key);
        self.cluster = Some(Box::new(cluster_state));
    }

    /// The state machine of the cluster, if this server is a node of one.
    fn state_machine(&self) -> Option<&Cluster> {
        Some(&self.cluster.as_ref()?.cluster)
    }

    /// Passes the changed configuration directives of this server on to the state machine of the cluster.
    pub(crate) fn configure_cluster(&mut self) {
        let port = self.identity.port;
        if let Some(cluster_state) = &mut self.cluster {
            let settings = settings(&self.config, port, cluster_state.bus_port);
            cluster_state.cluster.configure(settings);
            cluster_state.waiting_bytes_max = waiting_bytes_max(&self.config);
        }
    }

    /// Passes an event of the cluster bus to the state machine of the cluster. One of the events is a timer that ticks
    /// ten times a second.
    pub(crate) fn on_bus(&mut self, event: Event) {
        self.read_clock();
        let (now_ms, local) = (self.now_ms, self.local());
        let Some(cluster_state) = &mut self.cluster else {
            return;
        };
        if let Event::Closed(link) = &event {
            cluster_state.waiting.remove(link);
        }
        if let Event::Received(_, message) = &event
            && cluster_state.drops(message)
        {
            return;
        }
        cluster_state.cluster.set_replication_status(local);
        let actions = cluster_state.cluster.handle(event, now_ms);
        let saved = cluster_state.file.check();
        self.act(actions);
        self.end_unless_saved(saved);
    }

    /// Records that `bytes` bytes have been sent on a connection of the cluster bus.
    pub(crate) fn sent_on_link(&mut self, link: LinkId, bytes: usize) {
        if let Some(cluster_state) = &mut self.cluster
            && let Some(waiting) = cluster_state.waiting.get_mut(&link)
        {
            *waiting = waiting.saturating_sub(bytes);
        }
    }

    /// Whether a connection of the cluster bus exceeds its send buffer limit. Also counts how often that happens.
    pub(crate) fn exceeds_link_limit(&mut self, link: LinkId) -> bool {
        let Some(cluster_state) = &mut self.cluster else {
            return false;
        };
        let is_over = cluster_state.waiting_bytes(link) > cluster_state.waiting_bytes_max;
        cluster_state.overflows += u64::from(is_over);
        is_over
    }

    /// Cuts this node off from the node whose clients connect to `port`, or reconnects them. Messages between the two
    /// nodes are dropped. This is for fault injection.
    pub fn set_cut(&mut self, port: u16, is_cut: bool) {
        let Some(cluster_state) = &mut self.cluster else {
            return;
        };
        if is_cut {
            cluster_state.cut.insert(port);
        } else {
            cluster_state.cut.remove(&port);
        }
        self.replication.reconnect();
    }

    /// Whether fault injection has cut this node off from the node whose clients connect to `port`.
    pub(crate) fn is_cut_off(&self, port: u16) -> bool {
        let cluster_state = self.cluster.as_ref();
        cluster_state.is_some_and(|cluster_state| cluster_state.cut.contains(&port))
    }

    /// How long a connection of the cluster bus may take to open, and how long it may stay without messages.
    pub(crate) fn link_timeout(&self) -> Duration {
        let settings = self.state_machine().map(Cluster::settings);
        let timeout_ms = settings.map_or(0, |settings| settings.node_timeout_ms);
        Duration::from_millis(timeout_ms.unsigned_abs())
    }

    /// Whether this node is a replica in the cluster.
    pub(crate) fn is_cluster_replica(&self) -> bool {
        self.state_machine()
            .is_some_and(|cluster| cluster.table().me().is_replica())
    }

    /// The state of replication on this node, for the state machine of the cluster.
    fn local(&self) -> ReplicationStatus {
        let replication = &self.replication;
        let is_without_data = replication.master.is_some() && replication.sync.is_some();
        ReplicationStatus {
            offset: if is_without_data {
                0
            } else {
                replication.offset
            },
            master_heard_ms: replication.heard_ms,
            following: replication
                .master
                .as_ref()
                .and_then(|master| Some((master.ip()?, master.port))),
        }
    }

    /// Accepts a connection of another node on the cluster bus.
    pub(crate) fn accept_link(&mut self, remote: IpAddr, local: IpAddr) -> Option<LinkId> {
        self.read_clock();
        let now_ms = self.now_ms;
        let cluster_state = self.cluster.as_mut()?;
        Some(
            cluster_state
                .cluster
                .accept(remote.to_canonical(), local.to_canonical(), now_ms),
        )
    }

    /// The number of cluster bus connections: two for each other node that this node knows.
    pub(crate) fn cluster_connections(&self) -> usize {
        self.state_machine()
            .map_or(0, |cluster| 2 * cluster.table().others().count())
    }

    /// The largest message that is accepted on a connection of the cluster bus, in bytes. The limit is low until the
    /// sender has identified itself as a known node.
    pub(crate) fn link_bytes_max(&self, link: LinkId) -> usize {
        let peer = self
            .state_machine()
            .and_then(|cluster| cluster.peer_at(link));
        if peer.is_some_and(|peer| !peer.is_in_handshake()) {
            bus_codec::MESSAGE_BYTES_MAX
        } else {
            bus_codec::UNKNOWN_SENDER_BYTES_MAX
        }
    }

    /// Logs that another node has sent an invalid message on the cluster bus.
    pub(crate) fn refuse_link(&self, peer: SocketAddr, error: WireError) {
        self.log(
            Level::Warning,
            &format!("Closing the cluster bus connection to {peer}: {error}"),
        );
    }

    /// Calls `change` with the state machine of the cluster, as CLUSTER commands do. Returns `None` if cluster mode
    /// is off.
    pub(crate) fn administer<T>(&mut self, change: impl FnOnce(&mut Cluster) -> T) -> Option<T> {
        let (now_ms, local) = (self.now_ms, self.local());
        let cluster_state = self.cluster.as_mut()?;
        cluster_state.cluster.set_replication_status(local);
        cluster_state.cluster.set_now_ms(now_ms);
        let result = change(&mut cluster_state.cluster);
        let actions = cluster_state.cluster.take_actions();
        self.act(actions);
        Some(result)
    }

    /// Sends a message that a client has published to the other nodes.
    pub(crate) fn publish_to_cluster(&mut self, is_sharded: bool, channel: &[u8], message: &[u8]) {
        if let Some(cluster_state) = &mut self.cluster {
            let actions = cluster_state.cluster.publish(is_sharded, channel, message);
            self.act(actions);
        }
    }

    fn act(&mut self, actions: Vec<Action>) {
        for action in actions {
            self.execute(action);
        }
    }

    fn execute(&mut self, action: Action) {
        let Some(cluster_state) = &mut self.cluster else {
            return;
        };
        match action {
            Action::Connect(link, ip, port) => {
                let is_cut = cluster_state.is_cut(link);
                cluster_state.order(Order::Connect(link, SocketAddr::new(ip, port), is_cut));
            }
            Action::Close(link) => cluster_state.order(Order::Close(link)),
            Action::Send(link, message) => {
                if !cluster_state.is_cut(link) {
                    cluster_state.order(Order::Send(link, bus_codec::encode(&message)));
                }
            }
            Action::Save { durably } => {
                self.save_cluster(durably);
                self.redirect_blocked();
            }
            Action::DropKeys(slots) => self.drop_keys(&slots),
            Action::Deliver {
                is_sharded,
                channel,
                message,
            } => self.deliver(is_sharded, &channel, &message),
            Action::Log(level, text) => self.log(level, &text),
            Action::Follow(ip, port) => self.follow_master(SocketAddr::new(ip, port).into()),
            Action::Lead => self.become_master(),
            Action::Pause(until_ms) => self.pause_clients(PauseMode::Writes, until_ms),
            Action::Resume => self.unpause_clients(),
        }
    }

    fn save_cluster(&mut self, durably: bool) {
        let saved = self
            .cluster
            .as_ref()
            .map(|cluster_state| cluster_state.save(durably));
        self.end_unless_saved(saved.unwrap_or(Ok(())));
    }

    fn end_unless_saved(&mut self, saved: io::Result<()>) {
        if let Err(error) = saved {
            // As in Redis, a node that cannot save nodes.conf stops, since after a restart it could contradict what it has
            // promised to other nodes.
            self.fail(&format!("Fatal: can't update cluster config file: {error}"));
        }
    }

    /// Resets the figures of CLUSTER SLOT-STATS for the hash slots that have left this shard, in case they come back.
    pub(crate) fn forget_load_of_moved_slots(&mut self) {
        if let Some(cluster_state) = &self.cluster {
            let table = cluster_state.cluster.table();
            self.stats
                .by_slot
                .retain(|slot, _| table.is_in_my_shard(*slot));
        }
    }

    /// Deletes all keys that belong to the given hash slots.
    pub(crate) fn drop_keys(&mut self, slots: &[Slot]) {
        for slot in slots {
            for key in self.keyspace.keys_in_slot(*slot, usize::MAX) {
                self.keyspace.remove(Db::ZERO, &key);
                self.notify(Events::GENERIC, "del", Db::ZERO, &key);
            }
        }
    }

    fn deliver(&mut self, is_sharded: bool, channel: &[u8], message: &[u8]) {
        if is_sharded {
            self.publish_to_shard(channel, message);
        } else {
            self.publish(channel, message);
        }
    }
}
