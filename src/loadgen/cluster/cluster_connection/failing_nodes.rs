//! What a client does about a node that refuses connections, hangs or is cut off.
//!
//! Requests for a node that refuses connections fail at once. Those for a silent node are held back until it answers or another node
//! takes its slots. Meanwhile, the client asks the other nodes for the topology.

use std::future::poll_fn;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

use tokio::time::{Sleep, sleep};

use super::ClusterConnection;
use crate::cluster::node_connection::{Before, Event, LOST, NodeConnection, UNREACHABLE};
use crate::cluster::router::Router;
use crate::error::LoadError;
use crate::outages::OutageWatch;

/// A node is silent if it owes a reply for this many times as long as its quickest reply has taken, but at least for [`SILENT`] or
/// [`FAILING`].
const SILENT_FACTOR: u32 = 10;
/// In an open loop, later requests are due whatever happens to earlier ones, so they should hardly wait behind them.
const SILENT: Duration = Duration::from_millis(10);
/// From this silence on, the cluster is asked for another master, and the clients of a closed loop stop waiting. A busy machine causes
/// shorter ones.
const FAILING: Duration = Duration::from_millis(250);
/// After this silence, a client does not wait for a login or for a master that was replaced. In a planned failover, the old master is
/// silent too, but soon redirects its requests.
const HANGING: Duration = Duration::from_secs(1);
/// The longest time between two looks at the nodes.
const LOOK: Duration = Duration::from_millis(100);
/// A closed loop passes over failing nodes at most this often without a reply from any node. If all its keys are on such a node, it
/// would otherwise produce requests as fast as the processor can.
const PASSED_OVER_MAX: u32 = 64;

/// What a connection has to know of the load that uses it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Client {
    pub(crate) is_open_loop: bool,
    /// Whether the load has commands such as BLPOP, so that silence says nothing about a node.
    pub(crate) blocks: bool,
    /// The most memory for requests that are set aside; 0 if they must keep their order.
    pub(crate) aside_bytes_max: usize,
}

pub(super) struct Watch {
    /// `None` for connections without load, whose commands may take any time.
    pub(super) client: Option<Client>,
    /// The time for the requests that are being sent.
    pub(super) now: Instant,
    /// How often requests have failed at once or were set aside since the last reply.
    pub(super) passed_over: u32,
    timer: Option<Pin<Box<Sleep>>>,
    is_timer_set: bool,
    /// Counter for asking the nodes in turn, because the news of a failover does not reach them all at once.
    asked: usize,
}

impl Default for Watch {
    fn default() -> Self {
        Self {
            client: None,
            now: Instant::now(),
            passed_over: 0,
            timer: None,
            is_timer_set: false,
            asked: 0,
        }
    }
}

impl Watch {
    pub(super) fn may_pass_over(&self) -> bool {
        self.passed_over < PASSED_OVER_MAX || self.client.is_some_and(|client| client.is_open_loop)
    }
}

impl ClusterConnection {
    /// From now on, the connection notices silent nodes.
    pub(crate) fn serve(&mut self, client: Client, outages: &Arc<OutageWatch>) {
        self.watch.client = Some(client);
        self.outages = Some(Arc::clone(outages));
    }

    /// Waits until all nodes are connected, or until only failing ones are missing. Returns the first error.
    pub(super) async fn wait_for_connections(&mut self) -> Option<LoadError> {
        let mut failure = None;
        let mut patience = None;
        poll_fn(|cx| {
            for (node, connection) in self.connections.iter_mut().enumerate() {
                if connection.is_connecting()
                    && let Event::Refused(fault) = connection.poll(cx, &mut self.scratch)
                {
                    failure.get_or_insert(*fault);
                    self.map.set_failing(node, true);
                }
            }
            if self.has_failed_over(cx) {
                return Poll::Ready(());
            }
            let is_up = self.is_up();
            let has_waited = is_up && {
                let patience = patience.get_or_insert_with(|| Box::pin(sleep(HANGING)));
                patience.as_mut().poll(cx).is_ready()
            };
            for (node, connection) in self.connections.iter().enumerate() {
                if connection.is_connecting() && has_waited {
                    self.map.set_failing(node, true);
                }
                if connection.is_connecting() && !(is_up && self.map.is_failing(node)) {
                    return Poll::Pending;
                }
            }
            Poll::Ready(())
        })
        .await;
        failure
    }

    #[cold]
    pub(super) fn handle(&mut self, node: usize, event: &Event) -> io::Result<()> {
        self.watch.now = Instant::now();
        match event {
            Event::Quiet => {}
            Event::Ready => {
                self.map.outage().end();
                let waiting = self.connections.get_mut(node);
                for (id, before, held_at) in waiting
                    .map(NodeConnection::take_waiting)
                    .unwrap_or_default()
                {
                    // The node's latency includes the time for which the request was held back.
                    self.watch.now = held_at;
                    self.dispatch(id, node, before);
                }
                self.watch.now = Instant::now();
            }
            Event::Lost => {
                self.close(node, LOST);
                self.suspect(node);
            }
            Event::BackoffEnded => self.reroute(node),
            Event::Refused(_) => {
                if !self.is_up() && !self.map.outage().may_end() {
                    return Err(io::ErrorKind::NotConnected.into());
                }
                self.suspect(node);
                self.reroute(node);
                self.fail_if_unreachable(node);
            }
        }
        Ok(())
    }

    /// Closes the connection to a node, and answers the requests that it has got with `error`.
    pub(super) fn close(&mut self, node: usize, error: &[u8]) {
        let connection = self.connections.get_mut(node);
        for id in connection
            .map(NodeConnection::take_lost)
            .unwrap_or_default()
        {
            self.fail(id, error);
        }
        self.has_unpolled_data = true;
    }

    /// Gives the requests that are held back for `node` to the nodes that serve them now.
    #[cold]
    pub(super) fn reroute(&mut self, node: usize) {
        // Real clients wait for a replica that stalls. Reading elsewhere would hide the stall from the latency.
        let keeps_reads = self.readers.iter().flatten().any(|reader| *reader == node)
            && self
                .connections
                .get(node)
                .is_some_and(|connection| !connection.is_lost());
        let waiting = self.connections.get_mut(node);
        for (id, before, held_at) in waiting
            .map(NodeConnection::take_waiting)
            .unwrap_or_default()
        {
            let target = match self.pending_request(id).map(|request| *request) {
                Some(request) if request.may_use_replica && keeps_reads => node,
                Some(request) if !request.is_bound => match request.slot {
                    Some(slot) => self.map.owner(slot),
                    None => self.any_node(node),
                },
                _ => node,
            };
            if target == node {
                self.watch.now = held_at;
                self.dispatch(id, node, before);
            } else {
                self.watch.now = Instant::now();
                self.dispatch(id, target, Before::Nothing);
            }
        }
        self.watch.now = Instant::now();
    }

    /// Fails the requests for nodes that refuse connections. Call this only in a poll that has no replies to return: the errors follow
    /// at the next one, so that other clients and timers run in between.
    pub(super) fn fail_unreachable(&mut self, cx: &mut Context<'_>) {
        for node in 0..self.connections.len() {
            if self.watch.may_pass_over() && self.fail_if_unreachable(node) {
                self.watch.passed_over = self.watch.passed_over.saturating_add(1);
                cx.waker().wake_by_ref();
            }
        }
    }

    /// Returns whether there were requests to fail.
    #[inline]
    fn fail_if_unreachable(&mut self, node: usize) -> bool {
        // The node may have handed over its slots before it ended, which the client learns between two failures. No other server
        // takes over the keys of a sharded one.
        let failures = match self.router {
            Router::Sharded(_) => 1,
            Router::HashSlots | Router::OneMaster => 2,
        };
        let connection = self.connections.get_mut(node);
        let Some(connection) = connection.filter(|connection| {
            connection.has_waiting_requests() && connection.is_unreachable(failures)
        }) else {
            return false;
        };
        for (id, ..) in connection.take_waiting() {
            self.fail(id, UNREACHABLE);
        }
        true
    }

    /// Notes trouble with `node`, and asks another one whether it has been replaced.
    #[cold]
    pub(super) fn suspect(&mut self, node: usize) {
        self.map.set_failing(node, true);
        self.unbind();
        self.ask_others(node);
    }

    fn ask_others(&mut self, node: usize) {
        let count = self.connections.len();
        let in_turn = (0..count).map(|step| (self.watch.asked + step) % count);
        let ready = in_turn.filter(|other| {
            *other != node
                && self
                    .connections
                    .get(*other)
                    .is_some_and(NodeConnection::is_ready)
        });
        if let Some(other) = ready.min_by_key(|other| self.map.is_failing(*other))
            && self.map.claim_topology_query()
            && let Some(connection) = self.connections.get_mut(other)
        {
            connection.ask_for_topology(Instant::now());
            self.watch.asked = other + 1;
            self.has_unpolled_data = true;
        }
    }

    /// Keeps a timer running while replies are missing or a master is unreachable. Returns whether it is time to look at the nodes.
    #[inline]
    pub(super) fn watch_replies(&mut self, cx: &mut Context<'_>) -> bool {
        let Some(client) = self.watch.client else {
            return false;
        };
        if !self.watch.is_timer_set {
            let has_requests = !self.pending.is_empty() || !self.aside.is_empty();
            if !has_requests && !(0..self.connections.len()).any(|node| self.is_missed(node)) {
                return false;
            }
            let is_urgent = has_requests && client.is_open_loop && !client.blocks;
            let period = if is_urgent { SILENT } else { LOOK };
            let timer = self
                .watch
                .timer
                .get_or_insert_with(|| Box::pin(sleep(period)));
            timer.as_mut().reset((Instant::now() + period).into());
            self.watch.is_timer_set = true;
        }
        let timer = self.watch.timer.as_mut();
        timer.is_some_and(|timer| timer.as_mut().poll(cx).is_ready())
    }

    /// Whether `node` is a master of a cluster that refuses connections.
    fn is_missed(&self, node: usize) -> bool {
        let connection = self.connections.get(node);
        connection.is_some_and(NodeConnection::has_failed_to_connect)
            && self.router == Router::HashSlots
            && self.map.has_slots(node)
    }

    #[inline(never)]
    pub(super) fn look_at_nodes(&mut self) -> io::Result<()> {
        self.watch.is_timer_set = false;
        self.read_replies()?;
        self.update_readers();
        let now = Instant::now();
        if let Some(client) = self.watch.client {
            (0..self.connections.len()).for_each(|node| self.look_at(node, client, now));
        }
        Ok(())
    }

    fn look_at(&mut self, node: usize, client: Client, now: Instant) {
        let Some(connection) = self.connections.get_mut(node) else {
            return;
        };
        let silence = connection.silence(now);
        let least = if client.is_open_loop { SILENT } else { FAILING };
        let limit = least.max(connection.quickest().unwrap_or_default() * SILENT_FACTOR);
        let is_silent = silence >= limit && !client.blocks;
        let has_fallen_silent = is_silent && connection.note_silence();
        let has_slots = self.map.has_slots(node);
        if has_fallen_silent || connection.is_failing() && !has_slots {
            self.reroute(node);
        }
        if is_silent && silence >= FAILING {
            self.map.set_failing(node, true);
            self.unbind();
        }
        if self.router != Router::HashSlots {
            return;
        }
        let is_hanging = silence >= HANGING.max(limit);
        if has_slots && (is_hanging || is_silent && silence >= FAILING || self.is_missed(node)) {
            self.ask_others(node);
        }
        if is_hanging && !has_slots && !self.readers.iter().flatten().any(|reader| *reader == node)
        {
            self.leave_replaced(node);
        }
    }
}
