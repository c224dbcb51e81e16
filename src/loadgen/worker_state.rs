//! The state shared by the tasks of a worker. They run on one thread, so no locks are needed, but no task may keep a
//! borrow across an `await`.

use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

use super::backoff::LONGEST;
use super::binding::Binding;
use super::cluster::Client;
use super::coalescing;
use super::connection::Connection;
use super::counters::WorkerCounters;
use super::cpu_time::ThreadUsage;
use super::engine::{Engine, KeySlots, LogInFlight, Sequences, put_all_back};
use super::error::LoadError;
use super::follower::WorkerFollower;
use super::job::{Job, Limits};
use super::journal::Recorder;
use super::key_history::KeyHistory;
use super::master_queues::Queues;
use super::outages::{Demand, KeyAccess, OutageWatch, TROUBLE_MIN_NS};
use super::progress::PhaseProgress;
use super::pubsub::publisher::Publisher;
use super::schedule::nanoseconds;
use super::socket_counters;
use super::stalls::StallWatch;
use super::value_bytes::ValueBytes;
use super::worker::WorkerResult;
use cachebench_model::limits;
use cachebench_model::recording::outages::Symptom;
use cachebench_support::system::sleep_precisely;
use cachebench_traffic::phase::phase_traffic::Source;

/// Size in bytes of the buffer for received data, which all connections of a worker share.
const INPUT_BYTES: usize = 256 * 1024;
/// The most memory for the requests that the clients of a worker set aside for failing nodes. Beyond it, a client waits.
const ASIDE_BYTES_MAX: usize = 256 << 20;
/// After this time without any reply, commands such as BLPOP are taken to wait for data.
const BLOCKED_NS: u64 = 100_000_000;

/// The connections, the engine and the last errors of one worker.
pub(super) struct State {
    origin: Instant,
    began_ns: u64,
    pub(super) stalls: StallWatch,
    /// The connections to the server. An element is `None` while a lost connection is being re-established.
    connections: Vec<Option<Connection>>,
    pub(super) engine: Engine,
    input: Vec<u8>,
    output: Vec<u8>,
    /// Index of the connection on which the pacer sends the next scheduled requests.
    turn: usize,
    pub(super) limits: Limits,
    /// Number of connections that were lost and established again.
    reconnects: u64,
    /// Time since which connections have been lost and no connection has received a reply.
    lost_since_ns: Option<u64>,
    /// The last error that occurred on any connection.
    last_failure: Option<LoadError>,
    /// The error that ended the phase.
    fault: Option<LoadError>,
    pub(super) interrupted: bool,
    spin_ns: u64,
    value_bytes: ValueBytes,
    /// See [`coalescing`].
    coalesces: bool,
    /// What connections to a cluster have to know of the load.
    client: Client,
    /// Number of elements of `connections` that are open.
    open: usize,
    outages: Arc<OutageWatch>,
    /// Otherwise the connections tell `outages` of their replies themselves, because only they know the shards.
    has_one_server: bool,
    /// For each operation.
    is_write: Vec<bool>,
    /// For each operation, whether it is a blocking command such as BLPOP. Empty if none is, or if the phase has no duration.
    blocking: Vec<bool>,
    /// For how long a request may wait for data; `None` without a limit.
    wait_ns: Option<u64>,
    /// The time of the last reply.
    pub(super) replied_ns: u64,
    /// Whether the last requests are in blocking commands on a working server, and not on one that hangs; `None` until that is checked.
    are_blocked: Option<bool>,
}

/// Why a connection was closed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Closed {
    Lost,
    /// It has had the number of requests in `reconnect_every`.
    UsedUp,
}

impl State {
    pub(super) fn new(
        job: &Job<'_>,
        source: Source,
        connections: Vec<Connection>,
        known: KeyHistory,
        began_ns: u64,
        number: u64,
    ) -> Result<Self, LoadError> {
        let engine = engine(job, source, known, began_ns, number)?;
        Ok(Self {
            client: client(job, connections.len(), engine.schedule.is_open_loop()),
            open: connections.len(),
            origin: job.origin,
            began_ns,
            stalls: StallWatch::new(began_ns, nanoseconds(job.round_trip)),
            connections: connections.into_iter().map(Some).collect(),
            engine,
            input: vec![0; INPUT_BYTES],
            output: Vec::new(),
            turn: 0,
            limits: job.limits,
            reconnects: 0,
            lost_since_ns: None,
            last_failure: None,
            fault: None,
            interrupted: false,
            spin_ns: 0,
            value_bytes: ValueBytes::Unknown,
            coalesces: false,
            outages: Arc::clone(&job.outages),
            has_one_server: job.access.cluster.is_none(),
            is_write: job
                .traffic
                .load
                .operations
                .iter()
                .map(|operation| operation.is_write())
                .collect(),
            blocking: Vec::new(),
            wait_ns: longest_wait_ns(job),
            replied_ns: began_ns,
            are_blocked: None,
        }
        .with_options(job))
    }

    /// Prepares commands that belong together, and data that does not follow from the number of its key.
    fn with_options(mut self, job: &Job<'_>) -> Self {
        let traffic = &job.traffic;
        let data = &job.data.with(&traffic.load.options.values);
        let (operations, options) = (&traffic.load.operations, &traffic.load.options);
        let mut is_cluster = false;
        for connection in self.connections.iter_mut().flatten() {
            connection.serve(self.client, &self.outages);
            is_cluster |= connection.cluster().is_some();
        }
        if self.client.blocks && traffic.load.until.elapsed().is_some() {
            self.blocking = operations
                .iter()
                .map(|operation| operation.blocks())
                .collect();
        }
        let queues = self
            .binding(0)
            .map(|binding| Queues::new(&binding.shards, traffic.load, self.connections.len()));
        let engine = &mut self.engine;
        if traffic.load.recorded.is_none() && traffic.load.fan_out.is_none() {
            engine.source.encoder.use_options(operations, options, data);
            if is_cluster && let Some(map) = &job.access.cluster {
                let slots = KeySlots::new(map, operations, traffic.keys.count, &mut engine.source);
                engine.slots = Some(Box::new(slots));
                engine.queues = queues.map(Box::new);
            }
            engine.sequences = Sequences::new(operations, options, is_cluster, &mut engine.rules);
            engine.wanted = engine.sequences.as_ref().map(|_| Vec::new());
        }
        if engine.is_batched() {
            engine.pipeline = limits::BATCH_COMMANDS;
        }
        // An open loop must not sleep past its schedule.
        self.coalesces = job.access.wire().is_memcached()
            && engine.pipeline > 1
            && !engine.schedule.is_open_loop()
            && sleep_precisely();
        self.value_bytes = match data.is_of_others {
            true => ValueBytes::Unknown,
            false => ValueBytes::of(traffic, data),
        };
        for (rule, operation) in engine.rules.iter_mut().zip(operations) {
            rule.weighs = self.value_bytes == ValueBytes::Added && operation.reads_whole_values();
        }
        self
    }

    pub(super) fn now(&self) -> u64 {
        nanoseconds(self.origin.elapsed())
    }

    pub(super) fn advance(&mut self) -> PhaseProgress {
        let now_ns = self.note_turn();
        self.stalls.waits.lost_packets.look(now_ns);
        let engine = &mut self.engine;
        if let Some(slots) = &mut engine.slots {
            slots.report();
        }
        let (taken, owed) = (engine.schedule.taken(), engine.schedule.owed(now_ns));
        PhaseProgress {
            elapsed_ns: now_ns.saturating_sub(self.began_ns),
            due: taken + owed + engine.follow_ups,
            requests: taken.saturating_sub(engine.in_flight),
            in_flight: engine.in_flight,
            owed,
            ..engine.tally.so_far()
        }
    }

    /// Notes that the worker is running, and returns the time.
    pub(super) fn note_turn(&mut self) -> u64 {
        let now_ns = self.now();
        self.stalls.turn(now_ns);
        now_ns
    }

    /// Returns the number of connections, including lost ones.
    pub(super) fn connections(&self) -> usize {
        self.connections.len()
    }

    pub(super) fn binding(&self, index: usize) -> Option<Binding> {
        self.connections.get(index)?.as_ref()?.binding.clone()
    }

    /// Wakes the connections that went idle because no request for their master was queued.
    #[cold]
    fn wake_idle(&mut self) {
        if self.engine.schedule.is_open_loop() {
            self.send_due(self.now());
            return;
        }
        let connections = self.connections.iter().flatten();
        connections
            .filter(|connection| connection.pending.is_empty())
            .for_each(Connection::wake);
    }

    /// Whether the phase has failed, or all requests have been sent and answered.
    pub(super) fn is_over(&mut self) -> bool {
        self.fault.is_some() || self.engine.is_done()
    }

    /// Ends the phase with an error, unless there already is one.
    pub(super) fn fail(&mut self, fault: LoadError) {
        self.fault.get_or_insert(fault);
    }

    /// Reads and sends on the connection with this `index` as far as possible without waiting. Returns `Ready` when the
    /// connection is closed.
    pub(super) fn poll(&mut self, index: usize, cx: &mut Context<'_>) -> Poll<Closed> {
        if let Err(fault) = self.serve(index, cx) {
            self.fail_pending(index, fault);
        }
        while self
            .engine
            .queues
            .as_mut()
            .is_some_and(|queues| std::mem::take(&mut queues.has_news))
        {
            self.wake_idle();
        }
        if let Some(Some(connection)) = self.connections.get_mut(index)
            && connection.is_idle()
            && let Some(successor) = connection.successor.take()
        {
            *connection = *successor;
            cx.waker().wake_by_ref();
            if self.engine.schedule.is_open_loop() {
                self.send_due(self.now());
            }
        }
        let Some(place) = self.connections.get_mut(index).filter(|one| one.is_some()) else {
            return Poll::Ready(Closed::Lost);
        };
        match place.take_if(|connection| self.engine.is_used_up(connection)) {
            Some(_) => {
                self.open -= 1;
                Poll::Ready(Closed::UsedUp)
            }
            None => Poll::Pending,
        }
    }

    /// Reads replies from the connection with this `index` and sends further requests, until no more replies are
    /// available.
    pub(super) fn serve(&mut self, index: usize, cx: &mut Context<'_>) -> Result<(), LoadError> {
        let Some(Some(connection)) = self.connections.get_mut(index) else {
            return Ok(());
        };
        connection.poll_flush(cx).map_err(LoadError::Disconnected)?;
        if !self.engine.schedule.is_open_loop() && connection.pending.is_empty() {
            let now_ns = nanoseconds(self.origin.elapsed());
            connection.round.begin(now_ns);
            self.engine.fill_pipeline(
                connection,
                connection.accepted(usize::MAX),
                now_ns,
                &mut self.output,
            );
            send(connection, &mut self.output)?;
        }
        loop {
            let now = || nanoseconds(self.origin.elapsed());
            let now_ns = match connection.poll_receive(cx, &mut self.input) {
                Poll::Ready(come) => {
                    let come = come.and_then(closed).map_err(LoadError::Disconnected)?;
                    let now_ns = now();
                    self.stalls.turn(now_ns);
                    self.stalls.end_silence(now_ns);
                    connection.note_replies(&mut self.stalls, self.origin, now_ns);
                    let bytes = self.input.get(..come).unwrap_or_default();
                    self.engine
                        .handle_replies(connection, bytes, now_ns, &mut self.output)?;
                    self.lost_since_ns = None;
                    self.replied_ns = now_ns;
                    now_ns
                }
                Poll::Pending
                    if self
                        .engine
                        .pass_failing_nodes(connection, now, &mut self.output)? =>
                {
                    now()
                }
                Poll::Pending => return Ok(()),
            };
            let tally = &mut self.engine.tally;
            if self.has_one_server {
                tally.report_batch(&self.outages, now_ns);
            }
            tally.totals.coalesced = self.coalesces;
            if self.coalesces
                && let Some(next) = connection.pending.front()
            {
                let latency = Duration::from_nanos(now_ns.saturating_sub(next.sent_ns));
                coalescing::note(self.origin + Duration::from_nanos(now_ns), latency);
            }
            if self.engine.sends_in_rounds() {
                let oldest_ns = connection.pending.front().map(|sent| sent.sent_ns);
                if !connection.round.end(oldest_ns, now_ns, &mut self.output) {
                    continue;
                }
            }
            self.engine.fill_pipeline(
                connection,
                connection.accepted(usize::MAX),
                now_ns,
                &mut self.output,
            );
            send(connection, &mut self.output)?;
        }
    }

    /// Distributes scheduled requests evenly over the connections, with one write for each. Returns false if some could
    /// not be sent, because all pipelines are full or connections are lost.
    pub(super) fn send_due(&mut self, now_ns: u64) -> bool {
        let mut left = self.engine.schedule.sendable(now_ns);
        let count = self.connections.len();
        let each = usize::try_from(left.div_ceil(count.max(1) as u64)).unwrap_or(usize::MAX);
        for step in 0..count {
            if left == 0 {
                break;
            }
            let at = (self.turn + step) % count;
            let Some(Some(connection)) = self.connections.get_mut(at) else {
                continue;
            };
            if self.engine.sends_in_rounds() {
                if !connection.pending.is_empty() {
                    continue;
                }
                connection.round.begin(now_ns);
            }
            self.engine.fill_pipeline(
                connection,
                connection.accepted(each),
                now_ns,
                &mut self.output,
            );
            left = self.engine.schedule.sendable(now_ns);
            if let Err(fault) = send(connection, &mut self.output) {
                self.fail_pending(at, fault);
            }
            if left == 0 {
                self.turn = (at + 1) % count;
            }
        }
        if left > 0 {
            self.engine.note_backlog(now_ns);
        }
        left == 0
    }

    /// Fails the requests whose replies have taken longer than the time limit. Returns whether that has closed a connection.
    pub(super) fn drop_stalled(&mut self) -> bool {
        let mut has_closed = false;
        let now_ns = self.note_turn();
        let is_overdue = {
            let limit_ns = nanoseconds(self.limits.reply);
            move |sent_ns: u64| now_ns.saturating_sub(sent_ns) >= limit_ns
        };
        for index in 0..self.connections.len() {
            let Some(Some(connection)) = self.connections.get_mut(index) else {
                continue;
            };
            connection.note_waits_for_nodes(&mut self.stalls, self.origin, now_ns);
            connection.time_out_aside(is_overdue);
            let Some(sent_ns) = connection.pending.front().map(|sent| sent.sent_ns) else {
                continue;
            };
            if is_overdue(sent_ns) && !is_blocked(&self.blocking, connection) {
                self.fail_pending(index, LoadError::Timeout(self.limits.reply));
                has_closed = true;
            }
        }
        has_closed
    }

    /// Tells the watch for outages of the requests that wait for a silent shard. Returns for how long a single server has been silent.
    pub(super) fn look_for_silence(&mut self) -> Duration {
        let now_ns = self.note_turn();
        // The server is silent only once the timeout of a blocking command is over. In a pipeline, that starts at the previous reply.
        let Some(wait_ns) = self.wait_ns else {
            return Duration::ZERO;
        };
        let Self {
            outages,
            stalls,
            is_write,
            ..
        } = self;
        if !outages.may_be_silent(now_ns, is_write.contains(&true))
            && now_ns < self.replied_ns + TROUBLE_MIN_NS
        {
            return Duration::ZERO;
        }
        // Time in which the worker did not run is no silence of the server.
        let silent_ns =
            |since_ns: u64| stalls.present_ns(&(since_ns.saturating_add(wait_ns)..now_ns));
        let note = |demand, since_ns| {
            outages.note_trouble(
                demand,
                Symptom::Silence,
                now_ns - silent_ns(since_ns)..now_ns,
            )
        };
        if !self.has_one_server {
            let clusters = self
                .connections
                .iter_mut()
                .flatten()
                .filter_map(Connection::cluster);
            clusters
                .flat_map(|cluster| cluster.waits())
                .for_each(|(demand, since)| note(demand, outages.time_ns(since)));
            return Duration::ZERO;
        }
        let oldest = || {
            self.connections
                .iter()
                .flatten()
                .filter_map(|connection| connection.pending.front())
        };
        let Some(since_ns) = oldest().map(|sent| sent.sent_ns.max(self.replied_ns)).min() else {
            return Duration::ZERO;
        };
        note(Demand::of_server(KeyAccess::Read), since_ns);
        let writes =
            oldest().filter(|sent| is_write.get(usize::from(sent.operation)) == Some(&true));
        // Behind a blocking command, nobody knows when the server has begun with a write.
        if wait_ns == 0
            && let Some(sent_ns) = writes.map(|sent| sent.sent_ns).min()
        {
            note(Demand::of_server(KeyAccess::Write), sent_ns);
        }
        Duration::from_nanos(silent_ns(since_ns))
    }

    /// Closes all connections, because their server is gone although it has not closed them.
    pub(super) fn drop_all(&mut self) {
        for index in 0..self.connections.len() {
            self.fail_pending(
                index,
                LoadError::Disconnected(std::io::ErrorKind::ConnectionAborted.into()),
            );
        }
    }

    /// Whether all requests that are left wait for data, and it is still unknown whether the server works.
    pub(super) fn only_blocks(&self) -> bool {
        let mut connections = self.connections.iter().flatten();
        !self.blocking.is_empty()
            && self.are_blocked.is_none()
            && self.now() >= self.replied_ns + BLOCKED_NS
            && connections
                .all(|connection| connection.is_idle() || is_blocked(&self.blocking, connection))
    }

    /// Returns whether the phase is over. Otherwise its last requests fail after the usual time.
    pub(super) fn end_blocked(&mut self, is_server_alive: bool) -> bool {
        if self.only_blocks() {
            self.are_blocked = Some(is_server_alive);
        }
        self.are_blocked == Some(true)
    }

    /// Closes a connection and counts its pending requests as failed.
    fn fail_pending(&mut self, index: usize, fault: LoadError) {
        let Some(mut connection) = self.connections.get_mut(index).and_then(Option::take) else {
            return;
        };
        self.open -= 1;
        let now_ns = self.note_turn();
        connection.note_waits(&mut self.stalls, self.origin, now_ns);
        put_all_back(&mut connection);
        connection.wake();
        // The requests in `output` are not sent any more. They are already counted as pending on this connection.
        self.output.clear();
        let timed_out_ns = match fault {
            LoadError::Timeout(limit) => nanoseconds(limit),
            _ => u64::MAX,
        };
        self.engine.fail_pending(&connection, timed_out_ns, now_ns);
        if let Some(oldest) = connection.pending.front() {
            let since_ns = if self.client.blocks {
                now_ns
            } else {
                oldest.sent_ns
            };
            if self.has_one_server {
                self.outages.note_trouble(
                    Demand::of_server(KeyAccess::Read),
                    Symptom::Unreachable,
                    since_ns..now_ns,
                );
            }
            if timed_out_ns != u64::MAX && connection.cluster().is_none() {
                self.stalls.note_timeout(since_ns.max(self.replied_ns));
            }
        }
        // A server may close an idle connection; this is not an error.
        if !connection.pending.is_empty() || !fault.is_transient() {
            self.record_connection_error(fault);
        }
    }

    /// Records a connection error. The error ends the phase if reconnecting cannot help or has failed for too long.
    pub(super) fn record_connection_error(&mut self, fault: LoadError) {
        let now_ns = self.now();
        let since_ns = *self.lost_since_ns.get_or_insert(now_ns);
        if self.open == 0 {
            self.outages.note_unreachable(&(since_ns..now_ns));
        }
        if !fault.is_transient() {
            self.fail(fault);
        } else if now_ns.saturating_sub(since_ns) > nanoseconds(self.limits.unreachable) {
            self.fail(LoadError::Unreachable {
                within: self.limits.unreachable,
                last: Box::new(fault),
            });
        } else {
            self.last_failure = Some(fault);
        }
    }

    /// Returns the last connection error if the server was unreachable at the end of the phase, and had been for so
    /// long that clients must have tried to reconnect.
    fn still_gone(&mut self, now_ns: u64) -> Option<LoadError> {
        let gone_ns = now_ns.saturating_sub(self.lost_since_ns?);
        let is_told = self.interrupted || gone_ns < nanoseconds(LONGEST);
        let last = self.last_failure.take().filter(|_| !is_told)?;
        Some(LoadError::Unreachable {
            within: Duration::from_millis(gone_ns / 1_000_000),
            last: Box::new(last),
        })
    }

    /// Replaces a closed connection and sends waiting requests. `is_heard` tells whether the server has already sent a reply
    /// on the new connection.
    pub(super) fn restore(
        &mut self,
        index: usize,
        mut connection: Connection,
        closed: Closed,
        is_heard: bool,
    ) {
        if let Some(place) = self.connections.get_mut(index) {
            connection.serve(self.client, &self.outages);
            *place = Some(connection);
            self.open += 1;
            self.reconnects += u64::from(closed == Closed::Lost);
        }
        if is_heard {
            self.lost_since_ns = None;
        }
        // The pacer ends after the last scheduled time, even if requests are still waiting for a connection.
        if closed == Closed::Lost || self.engine.schedule.is_open_loop() {
            let now_ns = self.now();
            self.send_due(now_ns);
        }
    }

    /// Lets `successor` take the place of a connection as soon as that loses no request.
    pub(super) fn replace(&mut self, index: usize, mut successor: Connection) {
        successor.serve(self.client, &self.outages);
        if let Some(Some(connection)) = self.connections.get_mut(index) {
            connection.successor = Some(Box::new(successor));
            connection.wake();
        }
    }

    /// Counts the time since `before` (a time and a number of batches) as busy-waiting, if no reply has arrived since.
    pub(super) fn note_spin(&mut self, before: (u64, u64)) {
        if self.engine.batches == before.1 {
            self.spin_ns += self.now().saturating_sub(before.0);
        }
    }

    /// Records the requests that have no reply at `now_ns`. Returns the number of those that fail, and of those that wait for data.
    fn abandon_pending(&mut self, now_ns: u64) -> (u64, u64) {
        let mut counts = (0, 0);
        self.engine.tally.begin_batch(now_ns);
        self.stalls.end_silence(now_ns);
        for connection in self.connections.iter_mut().flatten() {
            connection.note_waits(&mut self.stalls, self.origin, now_ns);
            put_all_back(connection);
            self.engine.mark_uncertain(connection);
            for sent in connection.pending_requests() {
                if self.are_blocked == Some(true) {
                    counts.1 += 1;
                } else {
                    self.engine.tally.abandoned(*sent, now_ns);
                    counts.0 += 1;
                }
            }
        }
        counts
    }

    /// Records the latencies of requests that got no reply or were never sent, and returns the results of the phase.
    pub(super) fn finish(&mut self) -> Result<WorkerResult, LoadError> {
        let mut now_ns = self.note_turn();
        let end_ns = now_ns.min(self.engine.schedule.end_ns());
        if self.are_blocked == Some(true) {
            now_ns = end_ns.max(self.replied_ns);
        }
        let (mut in_flight, blocked) = self.abandon_pending(now_ns);
        let engine = &mut self.engine;
        let taken = match &engine.queues {
            Some(queues) => queues.drawn,
            None => engine.schedule.taken() + engine.log.passed_in_batches,
        };
        let mut tally = std::mem::replace(
            &mut engine.tally,
            WorkerCounters::new(&[], false, now_ns).map_err(|_| LoadError::Panicked)?,
        );
        tally.totals.blocked = blocked;
        if let Some(replay) = engine.schedule.replay() {
            tally.totals.refills = replay.outcomes.refills;
            tally.totals.open_lookups = replay.outcomes.open;
        }
        while engine.schedule.is_open_loop()
            && let Some(due_ns) = engine.schedule.take_unsent(end_ns)
        {
            tally.never_sent(due_ns, now_ns);
            in_flight += 1;
        }
        let due = engine.schedule.taken() + engine.follow_ups - blocked;
        let damage = engine.schedule.trace_error().map(LoadError::Trace);
        let gone = self.still_gone(now_ns);
        let engine = &mut self.engine;
        let mut measured = tally.finish(now_ns);
        if let ValueBytes::Each(size) = self.value_bytes {
            measured.totals.value_bytes.hits = measured.counts.hits.saturating_mul(size);
            measured.totals.value_bytes.misses = measured.counts.misses.saturating_mul(size);
        }
        let mut sockets = socket_counters::take();
        let of_clock = engine.time.as_ref().map_or(0, |time| time.sent_bytes);
        sockets.sent = sockets.sent.saturating_sub(of_clock);
        measured.totals.sockets = Some(sockets);
        measured.totals.stall_ns = Some(self.stalls.longest_turn_ns);
        // A command such as BLPOP waits for data, which says nothing about the server.
        measured.totals.waits =
            (!self.client.blocks).then(|| std::mem::take(&mut self.stalls.waits));
        Ok(WorkerResult {
            measured,
            known: std::mem::take(&mut engine.known),
            taken,
            due,
            in_flight,
            ended_ns: now_ns,
            usage: ThreadUsage::default(),
            spin_s: self.spin_ns as f64 * 1e-9,
            reconnects: self.reconnects,
            fault: self.fault.take().or(gone).or(damage),
            interrupted: self.interrupted,
        })
    }
}

fn engine(
    job: &Job<'_>,
    source: Source,
    mut known: KeyHistory,
    began_ns: u64,
    number: u64,
) -> Result<Engine, LoadError> {
    known.begin_phase(job.traffic.phase);
    let schedule = job.schedule(began_ns, number);
    // The values that a replayed trace writes have no checksum.
    let verifies = job.traffic.values.are_verified() && job.traffic.load.recorded.is_none();
    let tally = counters(job, schedule.is_open_loop(), began_ns, verifies)?;
    Ok(Engine {
        reads_contents: verifies || job.traffic.load.fan_out.is_some(),
        publisher: Publisher::new(job, number),
        source,
        schedule,
        time: job.time_teller(),
        tally,
        recorder: known.journal().map(|_| Recorder::new(job)),
        follower: WorkerFollower::of(job.follower.as_ref(), &job.traffic.load.operations),
        known,
        pipeline: job.traffic.load.pipeline.max(job.batch.unwrap_or(1)) as usize,
        verifies,
        number: 0,
        rules: job.traffic.rules(),
        is_counted: None,
        log: LogInFlight::default(),
        sequences: None,
        wanted: None,
        batch: Vec::new(),
        drawn: Vec::new(),
        slots: None,
        destinations: Vec::new(),
        queues: None,
        follow_ups: 0,
        in_flight: 0,
        full_since_ns: None,
        has_room: false,
        ended: false,
        closing: false,
        batches: 0,
        reply_bytes: 0,
    })
}

fn client(job: &Job<'_>, connections: usize, is_open_loop: bool) -> Client {
    let load = job.traffic.load;
    // The commands of a log depend on each other, and subscribers check the order of a publisher's messages.
    let keeps_order =
        load.fan_out.is_some() || load.recorded.as_ref().is_some_and(|trace| trace.is_log());
    let blocks = load.operations.iter().any(|operation| operation.blocks());
    Client {
        is_open_loop,
        blocks,
        aside_bytes_max: if keeps_order || blocks {
            0
        } else {
            ASIDE_BYTES_MAX / connections.max(1)
        },
    }
}

fn longest_wait_ns(job: &Job<'_>) -> Option<u64> {
    let mut operations = job.traffic.load.operations.iter();
    operations.try_fold(0, |longest_ns: u64, operation| {
        Some(longest_ns.max(nanoseconds(operation.longest_silence()?)))
    })
}

/// Whether the oldest request of `connection` is one of the `blocking` operations.
fn is_blocked(blocking: &[bool], connection: &Connection) -> bool {
    let oldest = connection.pending.front();
    oldest.is_some_and(|sent| blocking.get(usize::from(sent.operation)) == Some(&true))
}

/// Sends the requests in `output` and clears it.
#[inline]
fn send(connection: &mut Connection, output: &mut Vec<u8>) -> Result<(), LoadError> {
    if output.is_empty() {
        return Ok(());
    }
    let result = connection.send(output).map_err(LoadError::Disconnected);
    output.clear();
    result
}

/// Converts the result of a read that returned 0 bytes to an error, because it means that the server has closed the
/// connection.
fn closed(come: usize) -> std::io::Result<usize> {
    if come == 0 {
        Err(std::io::ErrorKind::UnexpectedEof.into())
    } else {
        Ok(come)
    }
}

fn counters(
    job: &Job<'_>,
    is_open_loop: bool,
    began_ns: u64,
    verifies: bool,
) -> Result<WorkerCounters, LoadError> {
    let mut tally = WorkerCounters::new(&job.traffic.load.operations, is_open_loop, began_ns)
        .map_err(|error| LoadError::System(std::io::Error::other(error.to_string())))?;
    tally.count_by_key_space(job.traffic.keys);
    tally.has_private_replies = job.data.has_private_replies;
    if verifies {
        tally.verify();
    }
    if let Some(fan_out) = &job.traffic.load.fan_out {
        tally.publish(fan_out);
    }
    Ok(tally)
}
