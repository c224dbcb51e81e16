//! A client's connection to a cluster. It sends each request to the node of its key and returns the replies in order,
//! except for requests that were [set aside](set_aside).

mod batches;
mod failing_nodes;
mod reports;
mod set_aside;

pub(crate) use failing_nodes::Client;

use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::Instant;

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use super::key_of_request;
use super::key_of_request::First;
use super::master_outage::NextFailover;
use super::node_connection::{
    Before, Event, Id, LOST, NodeConnection, TOPOLOGY, Taken, TimedReplies, access_to_nodes,
    slots_of_seed,
};
use super::redirect::{REDIRECTIONS_MAX, Redirection};
use super::route::Route;
use super::router::{Destination, Router};
use super::slot_map::Map;
use super::split_by_server::{KeysByServer, ValueOrder};
use super::split_by_slot::{Joined, Merge, Parts};
use super::topology;
use super::unread_replies::UnreadReplies;
use crate::error::LoadError;
use crate::outages::OutageWatch;
use crate::refusals::symptom_of;
use crate::resp::value::Value;
use crate::server_address::{Access, Peer};
use crate::silent_servers;
use cachebench_model::plan::{ReadFrom, SLOTS};
use cachebench_model::recording::outages::Symptom;
use failing_nodes::Watch;
use set_aside::Aside;

/// Size of the buffer for received data in bytes.
const READ_BYTES: usize = 16 * 1024;
/// Answered requests are removed from the buffer only when they have more than this many bytes, because their removal
/// moves all other requests in memory.
const ANSWERED_BYTES_MAX: u64 = 64 * 1024;

/// A request that was sent to a node, and whose reply has not been returned to the client yet.
#[derive(Debug, Clone, Copy)]
struct ForwardedRequest {
    /// Position of the request in bytes, counted over all requests since the connection to the cluster was opened.
    start: u64,
    length: usize,
    /// Index of the cluster node to which the request was sent last.
    node: usize,
    slot: Option<u16>,
    reads: bool,
    may_use_replica: bool,
    redirections: u8,
    /// Whether no other node can answer it, as for the next call of a SCAN.
    is_bound: bool,
    /// Number of commands, which is above 1 for a transaction.
    commands: u8,
    /// For a part of a split request, such as an MGET with keys in several slots: how to combine the replies, and
    /// whether this is the last part.
    part: Option<(Merge, bool)>,
}

/// What the reply to a request says about its node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Outcome {
    Success,
    /// An error that is a result, such as WRONGTYPE.
    Error,
    NotReady(Symptom),
}

impl Outcome {
    fn of(replies: &[u8], commands: u8) -> Self {
        match symptom_of(replies, commands) {
            Some(symptom) => Self::NotReady(symptom),
            None if matches!(replies.first(), Some(b'-' | b'!')) => Self::Error,
            None => Self::Success,
        }
    }
}

/// A client's connection to a cluster. It consists of one connection to each node that the client needs.
pub struct ClusterConnection {
    map: Arc<Map>,
    router: Router,
    next_failover: Option<NextFailover>,
    /// Login and TLS settings for connections to the nodes of the cluster.
    access: Access,
    /// The connections to the cluster nodes, in the order of the nodes in the slot map.
    connections: Vec<NodeConnection>,
    /// For each master, the indices of the nodes that get its read commands in turn. The list is empty if only the
    /// master gets them.
    readers: Vec<Vec<usize>>,
    /// How often the replica list of the slot map had changed when `readers` was last computed.
    changes: u64,
    /// Counter for distributing read commands over several nodes in turn.
    turn: usize,
    /// The requests without a returned reply, oldest first. The oldest request has the number `first`.
    pending: VecDeque<ForwardedRequest>,
    first: Id,
    /// The pending requests, encoded. `cleared` is the number of bytes of older requests that were removed before them.
    requests: Vec<u8>,
    cleared: u64,
    /// Replies that arrived before the replies to earlier requests, by the number of the request.
    early_replies: BTreeMap<Id, Vec<u8>>,
    /// Combines the replies to the parts of a split request, such as an MGET with keys in several slots.
    joined: (Joined, ValueOrder),
    keys_by_server: KeysByServer,
    aside: Aside,
    watch: Watch,
    unread: UnreadReplies,
    /// Whether there are new requests to send to a node, so that the connections to the nodes must be polled again.
    has_unpolled_data: bool,
    scratch: Box<[u8]>,
    /// For each reply that was returned, the index of the node that sent it; `None` unless the client has asked for that.
    answered_by: Option<VecDeque<usize>>,
    /// The waits of the replies that the load has not asked about yet.
    timed_replies: Vec<TimedReplies>,
    /// `None` for connections without load.
    outages: Option<Arc<OutageWatch>>,
    /// Room for the nodes of the requests in a batch.
    batch_nodes: Vec<usize>,
    /// If the client is bound to some masters, a slot of each. It connects to other nodes only when it needs them.
    bound_slots: Vec<u16>,
    /// Whether the last read has returned replies to a load. It then reads again at once, when the nodes cannot have anything new.
    has_just_polled: bool,
}

impl fmt::Debug for ClusterConnection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut shown = f.debug_struct("ClusterConnection");
        shown.field("pending", &self.pending.len());
        shown.finish_non_exhaustive()
    }
}

impl ClusterConnection {
    /// Connects to every master that can be reached, or only to those of `bound_slots` if there are any.
    ///
    /// # Errors
    ///
    /// The first error, if none can be reached.
    pub(crate) async fn open(
        map: &Arc<Map>,
        access: &Access,
        bound_slots: Vec<u16>,
    ) -> Result<Self, LoadError> {
        let mut cluster = Self {
            map: Arc::clone(map),
            access: access_to_nodes(access),
            connections: Vec::new(),
            changes: map.changes(),
            router: map.router(),
            next_failover: map.next_failover(),
            readers: readers(map, access.read_from),
            turn: 0,
            pending: VecDeque::new(),
            first: 0,
            requests: Vec::new(),
            cleared: 0,
            early_replies: BTreeMap::new(),
            joined: Default::default(),
            keys_by_server: KeysByServer::default(),
            aside: Aside::default(),
            watch: Watch::default(),
            unread: UnreadReplies::default(),
            has_unpolled_data: false,
            scratch: vec![0; READ_BYTES].into(),
            answered_by: None,
            timed_replies: Vec::new(),
            outages: None,
            batch_nodes: Vec::new(),
            bound_slots,
            has_just_polled: false,
        };
        if cluster
            .bound_slots
            .iter()
            .any(|slot| map.is_failing(map.owner(*slot)))
        {
            cluster.bound_slots.clear();
        }
        cluster.connect_to_needed();
        let mut failure = cluster.wait_for_connections().await;
        if failure.is_some() && cluster.unbind() {
            failure = failure.or(cluster.wait_for_connections().await);
        }
        match failure {
            Some(fault) if !cluster.is_up() && !map.outage().may_end() => {
                // The next attempt then knows the new nodes.
                let asked = tokio::time::timeout(access.timeout, slots_of_seed(access));
                if let Ok(Some(reply)) = asked.await {
                    update_topology(map, &access.peer, &reply);
                }
                Err(fault)
            }
            Some(_) => Ok(cluster),
            None => {
                map.outage().end();
                Ok(cluster)
            }
        }
    }

    fn connect_to_needed(&mut self) {
        let peers = self.map.peers();
        let count = peers.len().max(self.connections.len());
        self.connections.resize_with(count, NodeConnection::default);
        for (node, peer) in peers.into_iter().enumerate() {
            if self.needs(node) {
                let access = self.access.at(peer);
                self.connections[node].connect(|| access);
            }
        }
    }

    /// Connects a bound client to all nodes, because only the others can tell who replaces its master. Returns whether it was bound.
    #[cold]
    fn unbind(&mut self) -> bool {
        if std::mem::take(&mut self.bound_slots).is_empty() {
            return false;
        }
        self.connect_to_needed();
        self.has_unpolled_data = true;
        true
    }

    /// Whether the node with this index may get requests. An earlier master that a failover has replaced gets none.
    fn needs(&self, node: usize) -> bool {
        let serves = |slot: &u16| {
            let master = self.map.owner(*slot);
            node == master
                || self
                    .readers
                    .get(master)
                    .is_some_and(|readers| readers.contains(&node))
        };
        if !self.bound_slots.is_empty() {
            return self.bound_slots.iter().any(serves);
        }
        self.router != Router::OneMaster
            || node == self.map.owner(0)
            || self.readers.iter().flatten().any(|one| *one == node)
    }

    /// Whether Sentinels have named another master since the last call.
    #[inline]
    fn has_failed_over(&mut self, cx: &mut Context<'_>) -> bool {
        let has_come = self
            .next_failover
            .as_mut()
            .is_some_and(|next| next.has_come(cx));
        if has_come {
            self.next_failover = self.map.next_failover();
        }
        has_come
    }

    /// Closes the connection to a replaced master, so that requests do not wait for one that hangs.
    #[cold]
    fn leave_old_master(&mut self) {
        self.update_readers();
        for node in 0..self.connections.len() {
            if !self.needs(node) {
                self.leave_replaced(node);
                self.reroute(node);
            }
        }
    }

    /// Closes the connection to a master that another node has replaced.
    fn leave_replaced(&mut self, node: usize) {
        if let Some(peer) = self.map.peer(node)
            && self.map.is_failing(node)
        {
            silent_servers::note(peer);
        }
        self.close(node, LOST);
    }

    fn is_up(&self) -> bool {
        self.connections.iter().any(NodeConnection::is_up)
    }

    /// Returns the index of a node that is ready. If possible, this is not the node with the index `node`.
    fn other_node(&self, node: usize) -> usize {
        let mut nodes = self.connections.iter().enumerate();
        let other = nodes.find(|(other, connection)| *other != node && connection.is_ready());
        let master = || self.map.owner(0);
        other.map_or_else(master, |(other, _)| other)
    }

    /// Returns the index of the node for a request without a key. If possible, this is not the node with the index `avoided`.
    fn any_node(&self, avoided: usize) -> usize {
        match self.router {
            Router::OneMaster => self.map.owner(0),
            Router::HashSlots | Router::Sharded(_) => self.other_node(avoided),
        }
    }

    /// Sends each request in `bytes` to the node of its key. Bytes that a socket does not accept are buffered, and
    /// `waker` is woken when the buffered bytes can be sent.
    pub(crate) fn write_now(&mut self, bytes: &[u8], waker: &Waker) -> io::Result<usize> {
        self.update_readers();
        self.watch.now = Instant::now();
        let mut rest = bytes;
        while !rest.is_empty() {
            if !rest.starts_with(b"*") {
                rest = self.send_routed(rest).ok_or(io::ErrorKind::InvalidInput)?;
                continue;
            }
            let first =
                key_of_request::first_by(rest, &self.router).ok_or(io::ErrorKind::InvalidInput)?;
            let (request, behind) = rest.split_at_checked(first.length).unwrap_or_default();
            match first.in_parts {
                None => {
                    let start = self.requests.len();
                    self.requests.extend_from_slice(request);
                    self.send_request(start, &first, None);
                }
                Some(split) if self.router != Router::HashSlots => {
                    self.send_by_server(request, &first, split)
                }
                Some((stride, merge)) => self.send_parts(request, &first, stride, merge),
            }
            rest = behind;
        }
        self.flush_nodes(waker);
        Ok(bytes.len())
    }

    fn flush_nodes(&mut self, waker: &Waker) {
        let mut cx = Context::from_waker(waker);
        let mut is_wanted = false;
        for (node, connection) in self.connections.iter_mut().enumerate() {
            self.map
                .count_requests(node, std::mem::take(&mut connection.uncounted));
            // An error while sending is ignored here. It appears again when replies are read from the same node.
            is_wanted |= connection.flush(&mut cx).is_err() || connection.has_waiting_requests();
        }
        if is_wanted || self.watch_replies(&mut cx) {
            waker.wake_by_ref();
        }
    }

    /// Sends the request that follows the routes at the start of `bytes`, and returns the remaining bytes.
    fn send_routed<'a>(&mut self, mut bytes: &'a [u8]) -> Option<&'a [u8]> {
        let (mut wanted, mut commands) = (None, 1);
        while let Some(route) = Route::take(&mut bytes) {
            match route {
                Route::Node(node) => wanted = Some(node),
                Route::Previous => wanted = self.pending.back().map(|previous| previous.node),
                Route::NextMaster => wanted = Some(self.next_master()),
                Route::Together(count) => commands = u8::try_from(count).ok()?,
            }
        }
        let (mut length, mut slot) = (0, None);
        for _ in 0..commands {
            let command = key_of_request::first_by(bytes.get(length..)?, &self.router)?;
            (length, slot) = (length + command.length, slot.or(command.slot));
        }
        let (request, rest) = bytes.split_at_checked(length)?;
        let start = self.requests.len();
        self.requests.extend_from_slice(request);
        let wanted = wanted.filter(|_| slot.is_none());
        let node = wanted.unwrap_or_else(|| self.node_for(Destination { slot, reads: false }));
        let forwarded = ForwardedRequest {
            is_bound: wanted.is_some(),
            commands,
            ..self.forwarded(start, node, slot)
        };
        self.forward(forwarded);
        Some(rest)
    }

    /// Returns the master of another hash slot each time. A step of 1 / golden ratio spreads these evenly.
    fn next_master(&mut self) -> usize {
        const STEP: usize = 10_127;
        self.turn = self.turn.wrapping_add(1);
        let slot = match self.router {
            Router::HashSlots => self.turn.wrapping_mul(STEP) % usize::from(SLOTS),
            Router::Sharded(_) => self.turn % self.connections.len().max(1),
            Router::OneMaster => 0,
        };
        self.map.owner(slot as u16)
    }

    /// From now on, [`Self::take_node`] must be called for every reply.
    pub(crate) fn remember_nodes(&mut self) {
        self.answered_by.get_or_insert_default();
    }

    /// Returns the index of the node that sent the oldest reply about which the client has not asked yet.
    pub(crate) fn take_node(&mut self) -> Option<usize> {
        self.answered_by.as_mut()?.pop_front()
    }

    /// Returns the nodes that owe a reply, each with the time at which its oldest request was sent.
    pub(crate) fn oldest_sends(&self) -> impl Iterator<Item = (usize, Instant)> {
        let connections = self.connections.iter().enumerate();
        connections.filter_map(|(node, connection)| Some((node, connection.oldest_send()?)))
    }

    /// Updates the router, the nodes that get read commands, and the nodes of the requests that are held back, if they have changed.
    #[inline]
    fn update_readers(&mut self) {
        let changes = self.map.changes();
        if changes != self.changes {
            self.changes = changes;
            self.router = self.map.router();
            self.readers = readers(&self.map, self.access.read_from);
            (0..self.connections.len()).for_each(|node| self.reroute(node));
        }
    }

    /// Sends the encoded request that starts at `start` in `self.requests`. `request` contains its hash slot and its
    /// command. `part` is set if the request is a part of a split request.
    fn send_request(&mut self, start: usize, request: &First, part: Option<(Merge, bool)>) {
        let node = self.node_for(request.destination());
        let request = self.addressed(start, node, request.destination());
        self.forward(ForwardedRequest { part, ..request });
    }

    /// Like [`Self::forwarded`], for a command that a replica may be allowed to answer.
    #[inline(always)]
    fn addressed(&self, start: usize, node: usize, destination: Destination) -> ForwardedRequest {
        ForwardedRequest {
            reads: destination.reads,
            may_use_replica: destination.reads && self.access.read_from != ReadFrom::Masters,
            ..self.forwarded(start, node, destination.slot)
        }
    }

    /// Describes a single command that starts at `start` in `self.requests`.
    #[inline]
    fn forwarded(&self, start: usize, node: usize, slot: Option<u16>) -> ForwardedRequest {
        ForwardedRequest {
            start: self.cleared + start as u64,
            length: self.requests.len() - start,
            node,
            slot,
            reads: false,
            may_use_replica: false,
            redirections: 0,
            is_bound: false,
            commands: 1,
            part: None,
        }
    }

    #[inline]
    fn forward(&mut self, request: ForwardedRequest) {
        if let Some(slot) = request.slot {
            self.map.count_wanted(slot, 1);
        }
        let id = self.first + self.pending.len() as Id;
        self.pending.push_back(request);
        self.dispatch(id, request.node, Before::Nothing);
    }

    /// Answers each command of the pending request number `id` with an `error`.
    fn fail(&mut self, id: Id, error: &[u8]) {
        let commands = self
            .pending_request(id)
            .map_or(1, |request| request.commands);
        self.keep_reply(id, error.repeat(usize::from(commands)));
    }

    /// Keeps a reply that cannot be returned yet.
    fn keep_reply(&mut self, id: Id, reply: Vec<u8>) {
        self.early_replies.insert(id, reply);
        if id < self.first {
            self.aside.note_reply(id);
        }
    }

    /// Splits a request with keys in several hash slots into one request per slot.
    fn send_parts(&mut self, request: &[u8], whole: &First, stride: usize, merge: Merge) {
        let Some(mut parts) = Parts::of(request, stride) else {
            return;
        };
        let mut next = parts.next();
        while let Some(part) = next {
            next = parts.next();
            let start = self.requests.len();
            parts.append(&part, &mut self.requests);
            let slot = Some(part.slot);
            self.send_request(
                start,
                &First { slot, ..*whole },
                Some((merge, next.is_none())),
            );
        }
    }

    /// Splits a request with keys on several sharded servers into one request per server.
    fn send_by_server(&mut self, request: &[u8], whole: &First, (stride, merge): (usize, Merge)) {
        let mut keys = std::mem::take(&mut self.keys_by_server);
        if keys.read(request, stride, &self.router).is_some() {
            if merge == Merge::List {
                self.joined.1.expect(&keys);
            }
            let (mut next, mut start) = (0, self.requests.len());
            while let Some((server, is_last)) =
                keys.append_next(request, &mut next, &mut self.requests)
            {
                let slot = Some(server);
                self.send_request(start, &First { slot, ..*whole }, Some((merge, is_last)));
                start = self.requests.len();
            }
        }
        self.keys_by_server = keys;
    }

    /// Returns the index of the node to which `request` is sent: the master of its hash slot or, for a read command,
    /// possibly a replica.
    #[inline(always)]
    fn node_for(&mut self, request: Destination) -> usize {
        let Some(slot) = request.slot else {
            return self.any_node(usize::MAX);
        };
        let master = self.map.owner(slot);
        let readers = self.readers.get(master).map_or(&[][..], Vec::as_slice);
        if readers.is_empty() || !request.reads {
            return master;
        }
        self.turn = self.turn.wrapping_add(1);
        let (behind, first) = readers.split_at(self.turn % readers.len());
        let mut in_turn = first.iter().chain(behind);
        let can_be_reached = |node: &&usize| {
            !self
                .connections
                .get(**node)
                .is_some_and(NodeConnection::is_lost)
        };
        in_turn.find(can_be_reached).copied().unwrap_or(master)
    }

    /// Sends the pending request number `id` to the node with the index `node`, preceded by the command `before`, such
    /// as ASKING. If the node is not ready, the request is held back.
    fn dispatch(&mut self, id: Id, node: usize, before: Before) {
        let found = match id.checked_sub(self.first) {
            Some(index) => self.pending.get_mut(index as usize).map(|request| {
                let begin = (request.start - self.cleared) as usize;
                let bytes = self.requests.get(begin..begin + request.length);
                (request, bytes.unwrap_or_default())
            }),
            None => self.aside.request(id),
        };
        if self.connections.len() <= node {
            self.connections
                .resize_with(node + 1, NodeConnection::default);
        }
        let (Some((request, bytes)), Some(peer), Some(connection)) =
            (found, self.map.peer(node), self.connections.get_mut(node))
        else {
            return;
        };
        request.node = node;
        self.has_unpolled_data = true;
        if connection.is_ready() {
            connection.send(id, (bytes, request.commands), before, self.watch.now);
            return;
        }
        connection.hold(id, before, self.watch.now);
        connection.connect(|| self.access.at(peer.clone()));
    }

    /// Sends requests, receives replies and returns replies to the client, on the connections to all nodes, until
    /// nothing more can be done without waiting.
    fn make_progress(&mut self, cx: &mut Context<'_>) -> io::Result<()> {
        loop {
            let has_just_polled = std::mem::take(&mut self.has_just_polled);
            if std::mem::take(&mut self.has_unpolled_data) || !has_just_polled {
                self.poll_nodes(cx)?;
            }
            self.deliver()?;
            if self.has_failed_over(cx) {
                self.leave_old_master();
            } else if self.watch_replies(cx) {
                self.look_at_nodes()?;
            } else if !self.has_unpolled_data {
                if self.unread.buffer().is_empty() {
                    self.fail_unreachable(cx);
                }
                return Ok(());
            }
        }
    }

    fn poll_nodes(&mut self, cx: &mut Context<'_>) -> io::Result<()> {
        let mut node = 0;
        while let Some(connection) = self.connections.get_mut(node) {
            self.map
                .count_requests(node, std::mem::take(&mut connection.uncounted));
            match connection.poll(cx, &mut self.scratch) {
                Event::Quiet => node += 1,
                event => self.handle(node, &event)?,
            }
        }
        Ok(())
    }

    fn pending_request(&mut self, id: Id) -> Option<&mut ForwardedRequest> {
        match id.checked_sub(self.first) {
            Some(index) => self.pending.get_mut(index as usize),
            None => self.aside.request(id).map(|(request, _)| request),
        }
    }

    /// Returns replies to the client in the order of its requests, until the reply to the oldest pending request is
    /// missing.
    fn deliver(&mut self) -> io::Result<()> {
        if !self.aside.is_empty() || self.connections.iter().any(NodeConnection::awaits_topology) {
            self.read_replies()?;
        }
        while let Some(front) = self.pending.front() {
            let ForwardedRequest {
                node,
                part,
                commands,
                ..
            } = *front;
            let was_sent_on = front.redirections > 0;
            if self.deliver_run(node) {
                continue;
            }
            if !self.early_replies.is_empty()
                && let Some(reply) = self.early_replies.remove(&self.first)
            {
                return_reply(&reply, part, &mut self.joined, self.unread.buffer());
                self.remove_oldest(Outcome::of(&reply, commands));
                continue;
            }
            if self.take_from(node)? {
                continue;
            }
            if was_sent_on {
                self.read_replies()?;
            }
            if !self.early_replies.contains_key(&self.first) {
                return Ok(());
            }
        }
        Ok(())
    }

    /// Processes all replies that have arrived, even if the replies to earlier requests are still missing. So all
    /// requests that must be redirected are sent again at once and not one after another.
    #[cold]
    fn read_replies(&mut self) -> io::Result<()> {
        for node in 0..self.connections.len() {
            while self.take_from(node)? {}
        }
        Ok(())
    }

    /// Processes one reply from the node with the index `node`: returns it to the client, stores it until earlier
    /// replies arrive, or follows a redirection. Returns false if no complete reply has arrived.
    #[inline]
    fn take_from(&mut self, node: usize) -> io::Result<bool> {
        let Some(connection) = self.connections.get_mut(node) else {
            return Ok(false);
        };
        let taken = connection.take().map_err(io::Error::other)?;
        let Some(Taken {
            id,
            bytes: reply,
            error_at,
            during,
        }) = taken
        else {
            return Ok(false);
        };
        let error = error_at.and_then(|at| reply.get(at..));
        let is_cluster_down = error.is_some_and(|error| error.starts_with(b"-CLUSTERDOWN"));
        if id != TOPOLOGY && !is_cluster_down {
            self.map.set_failing(node, false);
            self.watch.passed_over = 0;
        }
        if id == TOPOLOGY {
            if let Some(peer) = self.map.peer(node) {
                update_topology(&self.map, peer, reply);
            }
            self.update_readers();
        } else if let Some(at) =
            error_at.filter(|at| reply.get(*at..).and_then(Redirection::parse).is_some())
            && self.router == Router::HashSlots
        {
            let reply = reply.to_vec();
            self.redirect(id, node, reply, at);
        } else if id == self.first {
            let part = self.pending.front().and_then(|front| front.part);
            return_reply(reply, part, &mut self.joined, self.unread.buffer());
            let outcome = error.map_or(Outcome::Success, |error| Outcome::of(error, 1));
            self.remove_oldest(outcome);
        } else {
            let reply = reply.to_vec();
            self.keep_reply(id, reply);
        }
        if id != TOPOLOGY {
            self.time_replies(node, during, 1);
        }
        if is_cluster_down {
            // A master that is cut off from the others says so for as long as that lasts, and never redirects.
            self.suspect(node);
        }
        Ok(true)
    }

    /// Removes the oldest pending request, which has been answered, possibly with an error.
    #[inline]
    fn remove_oldest(&mut self, outcome: Outcome) {
        if let Some(answered) = self.pop_oldest() {
            self.count_reply(&answered, outcome);
        }
    }

    #[inline]
    fn count_reply(&mut self, answered: &ForwardedRequest, outcome: Outcome) {
        self.report(answered, outcome);
        if let Some(nodes) = &mut self.answered_by
            && answered.part.is_none_or(|(_, is_last)| is_last)
        {
            nodes.extend((0..answered.commands).map(|_| answered.node));
        }
    }

    /// Removes the oldest pending request and its bytes.
    #[inline]
    fn pop_oldest(&mut self) -> Option<ForwardedRequest> {
        let oldest = *self.pending.front()?;
        self.forget_oldest(1);
        Some(oldest)
    }

    #[inline]
    fn forget_oldest(&mut self, requests: usize) {
        for _ in 0..requests {
            self.pending.pop_front();
        }
        self.first += requests as Id;
        let start = self.pending.front().map_or(u64::MAX, |front| front.start);
        if start == u64::MAX {
            self.cleared += self.requests.len() as u64;
            self.requests.clear();
        } else if start - self.cleared > ANSWERED_BYTES_MAX {
            let answered = usize::try_from(start - self.cleared).unwrap_or(usize::MAX);
            self.requests.drain(..answered.min(self.requests.len()));
            self.cleared = start;
        }
    }

    /// Sends a request to the node named in a redirection. If that is impossible, the client gets the redirection as
    /// the reply. `at` is the position of the redirection in `reply`.
    fn redirect(&mut self, id: Id, from: usize, reply: Vec<u8>, at: usize) {
        let Some(to) = reply.get(at..).and_then(Redirection::parse) else {
            return;
        };
        let peer = self.map.peer(from).and_then(|from| to.to(from));
        let node = peer.and_then(|peer| self.map.index_of(&peer));
        let is_news = to.is_for_good && node != Some(self.map.owner(to.slot));
        if let Some(node) = node.filter(|_| is_news) {
            self.map.set_owner(to.slot, node);
        }
        let may_go_on = self.pending_request(id).is_some_and(|pending_request| {
            pending_request.redirections += 1;
            pending_request.redirections <= REDIRECTIONS_MAX
        });
        let Some(node) = node.filter(|_| may_go_on) else {
            return self.keep_reply(id, reply);
        };
        self.watch.now = Instant::now();
        let before = if !to.is_for_good {
            self.map.count_asked();
            Before::Asking
        } else {
            self.map.count_moved();
            // After a failover many slots may have moved, so the client asks for the topology. Until it arrives, each
            // MOVED updates only its own slot.
            match is_news && self.map.claim_topology_query() {
                true => Before::Slots,
                false => Before::Nothing,
            }
        };
        self.dispatch(id, node, before);
    }
}

/// Updates the slot map from a node's reply to CLUSTER SLOTS. Invalid replies are ignored.
#[cold]
fn update_topology(map: &Map, peer: &Peer, reply: &[u8]) {
    let Ok(reply) = Value::parse(reply) else {
        return;
    };
    map.learn(&topology::shards(&reply, peer));
}

/// Appends a reply to `replies`, from where the client reads it. For a split request, the combined reply is appended with
/// the last part.
#[inline]
fn return_reply(
    reply: &[u8],
    part: Option<(Merge, bool)>,
    (joined, order): &mut (Joined, ValueOrder),
    replies: &mut Vec<u8>,
) {
    match part {
        None => replies.extend_from_slice(reply),
        Some((merge, is_last)) => {
            let start = replies.len();
            joined.take(merge, is_last, reply, replies);
            if is_last && merge == Merge::List {
                order.restore(replies.get_mut(start..).unwrap_or_default());
            }
        }
    }
}

/// Returns for each master the indices of the nodes that get its read commands, as specified by `read_from`.
fn readers(map: &Map, read_from: ReadFrom) -> Vec<Vec<usize>> {
    let mut readers = match read_from {
        ReadFrom::Masters => return Vec::new(),
        ReadFrom::Replicas | ReadFrom::Any => map.replicas(),
    };
    for (master, readers) in readers.iter_mut().enumerate() {
        if read_from == ReadFrom::Any {
            readers.push(master);
        }
    }
    readers
}

impl AsyncRead for ClusterConnection {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let cluster = self.get_mut();
        cluster.make_progress(cx)?;
        let read = cluster.unread.poll_read(buffer);
        cluster.has_just_polled = read.is_ready() && cluster.watch.client.is_some();
        read
    }
}

impl AsyncWrite for ClusterConnection {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Poll::Ready(self.get_mut().write_now(bytes, cx.waker()))
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        for connection in &mut self.get_mut().connections {
            // An error while sending is ignored here. It appears again when replies are read from the same node.
            let _ = connection.flush(cx);
        }
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        // The connections to the nodes are closed when the `ClusterConnection` is dropped.
        Poll::Ready(Ok(()))
    }
}
