//! A worker: a thread of the load generator with its own runtime, connections and tasks.
//!
//! Each connection has a task that reads replies, sends further requests, and reconnects if necessary. In an open loop,
//! an additional task, the pacer, sends scheduled requests. All tasks share the [`State`].

use std::cell::RefCell;
use std::future::poll_fn;
use std::ops::Range;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender};
use std::time::{Duration, Instant};

use tokio::runtime::{Builder, LocalOptions};
use tokio::sync::Notify;
use tokio::time::{MissedTickBehavior, interval, sleep, sleep_until};

use super::backoff::backoff;
use super::binding::Binding;
use super::connect::open_unguarded;
use super::connection::Connection;
use super::counters::Measured;
use super::cpu_time::ThreadUsage;
use super::error::LoadError;
use super::job::Job;
use super::key_history::KeyHistory;
use super::moved_address::{KnownServer, RunId, SUSPICIOUS};
use super::outdated::Outdated;
use super::polling::Polling;
use super::progress::PhaseProgress;
use super::schedule::PreciseSleep;
use super::server_address::{Access, LoginCommand};
use super::silent_servers;
use super::socket_counters;
use super::stalls::HEARTBEAT;
use super::stop_flag::StopFlag;
use super::tls::Connector;
use super::worker_state::{Closed, State};
use super::yielding::Yielding;
use cachebench_traffic::rng::derive;
use cachebench_traffic::worker_share;

/// Interval at which a worker reports its progress and checks time limits.
const TICK: Duration = Duration::from_millis(100);
/// Maximum number of connections that a worker opens at the same time.
const CONNECTING_MAX: usize = 128;
/// Connections are checked for missing replies this many times per time limit, so a missing reply is noticed with a
/// delay of at most this fraction of the limit.
const LOOKS_PER_LIMIT: u32 = 10;
/// Minimum interval of checks for missing replies.
const LOOK_MIN: Duration = Duration::from_millis(1);
/// Part of the seed for random delays before reconnecting, which makes them independent of other random numbers.
const BACKOFF: u64 = 0x0bac_0ff0;
/// The longest delay before the first connection of a worker tries again. It is the most that cachebench adds to a measured outage.
const PROBE: Duration = Duration::from_millis(50);
/// The time between two looks for silent servers.
const SILENCE_LOOK: Duration = Duration::from_millis(25);
/// Minimum time that the pacer waits while all pipelines are full. For a shorter time, [`PreciseSleep`] would poll the clock.
const FULL_WAIT_NS: u64 = 2_000_000;

/// A message from a worker to the supervising thread.
#[derive(Debug)]
pub(super) enum Message {
    /// All connections of the worker are open.
    Ready,
    /// The progress of the worker so far.
    Progress(Box<PhaseProgress>),
    /// The worker's thread is about to end.
    Gone,
}

/// The results of a worker in a phase.
#[derive(Debug)]
pub(super) struct WorkerResult {
    pub(super) measured: Measured,
    pub(super) known: KeyHistory,
    /// Number of requests that the worker has drawn, without follow-up requests such as a write after a miss. Clients that are bound to
    /// masters may have sent fewer.
    pub(super) taken: u64,
    /// Number of scheduled requests in an open loop, or of sent requests in a closed loop. Includes follow-up requests,
    /// such as a write after a miss.
    pub(super) due: u64,
    /// Number of requests without a reply at the end of the phase, except for those that are counted as errors.
    pub(super) in_flight: u64,
    pub(super) ended_ns: u64,
    pub(super) usage: ThreadUsage,
    pub(super) spin_s: f64,
    /// Number of connections that were lost and re-established.
    pub(super) reconnects: u64,
    pub(super) fault: Option<LoadError>,
    pub(super) interrupted: bool,
}

/// The Rust channels between a worker and the supervising thread.
pub(super) struct Line<'a> {
    /// Number of the worker among the workers of all jobs that run at the same time.
    pub(super) number: usize,
    /// Number of the worker among the workers of its own job, counted from 0.
    pub(super) worker: u64,
    pub(super) messages: Sender<(usize, Message)>,
    /// Receives the start time of the phase in nanoseconds since the job's origin. Closed if the phase is cancelled.
    pub(super) start: Receiver<u64>,
    pub(super) interrupt: &'a StopFlag,
    pub(super) polling: Polling,
}

impl Line<'_> {
    fn tell(&self, message: Message) {
        // Sending a message to the supervising thread fails only if the run has been cancelled.
        let _ = self.messages.send((self.number, message));
    }
}

impl Drop for Line<'_> {
    /// Reports the end of the thread, also after a panic, so that the supervising thread does not wait forever.
    fn drop(&mut self) {
        self.tell(Message::Gone);
    }
}

struct Shared {
    state: RefCell<State>,
    done: Notify,
    /// Notifies the pacer, the task that sends scheduled requests, that a connection is free again.
    room: Notify,
    /// Notifies the lost connections that one of them is open again.
    reachable: Notify,
}

/// Runs one worker of the job, and returns its results.
///
/// # Errors
///
/// When nothing was sent, because the runtime or the connections could not be created.
pub(super) fn work(
    job: &Job<'_>,
    known: KeyHistory,
    line: &Line<'_>,
) -> Result<WorkerResult, LoadError> {
    let runtime = Builder::new_current_thread()
        .enable_all()
        .on_thread_park(super::coalescing::wait)
        .build_local(LocalOptions::default())?;
    runtime.block_on(async {
        let connections = connect(job, line).await?;
        // Its tables can take long to build, which must not delay the first requests.
        let source = job.traffic.source(line.worker);
        let reconnects = job.traffic.load.options.reconnect_every.is_some();
        line.tell(Message::Ready);
        // Waiting for the start may block the thread, because the runtime has no active tasks yet.
        let began_ns = line.start.recv().map_err(|_| LoadError::Cancelled)?;
        let before = ThreadUsage::now();
        socket_counters::start(reconnects);
        let shared = Rc::new(Shared {
            state: RefCell::new(State::new(
                job,
                source,
                connections,
                known,
                began_ns,
                line.worker,
            )?),
            done: Notify::new(),
            room: Notify::new(),
            reachable: Notify::new(),
        });
        begin(&shared, job, line, reconnects)?;
        run_until_done(&shared, job, line).await;
        line.tell(Message::Progress(Box::new(
            shared.state.borrow_mut().advance(),
        )));
        let mut finished = shared.state.borrow_mut().finish()?;
        finished.usage = ThreadUsage::now() - before;
        Ok(finished)
    })
}

/// Opens the connections of a worker.
async fn connect(job: &Job<'_>, line: &Line<'_>) -> Result<Vec<Connection>, LoadError> {
    let clients = job.fewer_clients.unwrap_or(job.traffic.load.clients);
    let clients = u64::from(clients).max(job.traffic.worker_count());
    let share = |worker| worker_share(clients, worker, job.traffic.worker_count()) as usize;
    let first = (0..line.worker).map(share).sum();
    tokio::select! {
        connections = connect_despite_outage(job, first..first + share(line.worker)) => connections,
        () = pulled(line.interrupt) => Err(LoadError::Cancelled),
    }
}

/// Like [`connect_all`], but an outage that has begun in an earlier phase is waited for, as it is within a phase.
async fn connect_despite_outage(
    job: &Job<'_>,
    clients: Range<usize>,
) -> Result<Vec<Connection>, LoadError> {
    let began = Instant::now();
    let is_in_gap = job.outages.is_in_gap();
    loop {
        match connect_all(job, clients.clone()).await {
            Err(fault)
                if is_in_gap
                    && fault.is_transient()
                    && began.elapsed() < job.limits.unreachable =>
            {
                job.outages.note_unreachable(
                    &(job.outages.time_ns(began)..job.outages.time_ns(Instant::now())),
                );
                sleep(PROBE).await;
            }
            connections => return connections,
        }
    }
}

/// Waits until the user stops the run.
async fn pulled(interrupt: &StopFlag) {
    while !interrupt.is_stopped() {
        sleep(TICK).await;
    }
}

/// Opens the connections of the clients with these numbers.
pub(super) async fn connect_all(
    job: &Job<'_>,
    clients: Range<usize>,
) -> Result<Vec<Connection>, LoadError> {
    let load = job.traffic.load;
    let bindings = Binding::of_worker(
        job.access.cluster.as_deref(),
        load.options.cluster_pipeline,
        clients,
    );
    let mut connections = Vec::with_capacity(bindings.len());
    for several in bindings.chunks(CONNECTING_MAX) {
        let tasks: Vec<_> = several
            .iter()
            .cloned()
            .map(|binding| {
                let access = job.way();
                let pipeline = load.pipeline as usize;
                tokio::task::spawn_local(async move {
                    Connection::open(&access, pipeline, binding).await
                })
            })
            .collect();
        for task in tasks {
            connections.push(task.await.map_err(|_| LoadError::Panicked)??);
        }
    }
    Ok(connections)
}

/// Starts a task for every connection and, if necessary, the pacer, which sends requests at their scheduled times. `reconnects` tells
/// whether the phase measures new connections.
fn begin(
    shared: &Rc<Shared>,
    job: &Job<'_>,
    line: &Line<'_>,
    reconnects: bool,
) -> Result<(), LoadError> {
    let mut access = job.way();
    if reconnects {
        access.tls = access.tls.as_ref().map(Connector::without_resumption);
    }
    let (connections, needs_pacing) = {
        let state = shared.state.borrow();
        (state.connections(), state.engine.schedule.needs_pacing())
    };
    for index in 0..connections {
        let shared = Rc::clone(shared);
        let redial = Redial {
            access: access.clone(),
            binding: shared.state.borrow().binding(index),
            pipeline: job.traffic.load.pipeline as usize,
            seed: derive(
                job.traffic.seed,
                &[BACKOFF, job.traffic.phase, line.number as u64, index as u64],
            ),
        };
        tokio::task::spawn_local(async move { serve_connection(&shared, index, &redial).await });
    }
    tokio::task::spawn_local(beat(Rc::clone(shared)));
    tokio::task::spawn_local(watch_silence(
        Rc::clone(shared),
        job.access.clone(),
        Arc::clone(&job.run_id),
    ));
    if let Some(outdated) = Outdated::of(&job.way()) {
        let (access, pipeline) = (job.way(), job.traffic.load.pipeline as usize);
        tokio::task::spawn_local(replace_outdated(
            Rc::clone(shared),
            outdated,
            access,
            pipeline,
        ));
    }
    if needs_pacing {
        let shared = Rc::clone(shared);
        let mut waiter = PreciseSleep::with(line.polling)?;
        let yielding = Yielding::to(&access.peer);
        tokio::task::spawn_local(async move {
            if let Err(fault) = pace(&shared, &mut waiter, yielding).await {
                shared.with(|state| state.fail(fault));
            }
        });
    }
    Ok(())
}

/// Shows that the worker is running, also while the server is silent.
async fn beat(shared: Rc<Shared>) {
    loop {
        sleep(HEARTBEAT).await;
        shared.state.borrow_mut().note_turn();
    }
}

/// Notes silent servers, and follows an address that has moved meanwhile.
async fn watch_silence(shared: Rc<Shared>, access: Access, run_id: RunId) {
    let mut known = KnownServer::of(&access, &run_id);
    let silence = || shared.state.borrow_mut().look_for_silence();
    loop {
        sleep(SILENCE_LOOK).await;
        if silence() >= SUSPICIOUS
            && let Some(known) = &mut known
            && known.has_moved(silence).await
        {
            silent_servers::note(&access.peer);
            shared.with(State::drop_all);
        }
    }
}

/// Settings for connecting to the server again after a connection was lost.
struct Redial {
    access: Access,
    binding: Option<Binding>,
    pipeline: usize,
    /// Seed for the random delays between the attempts to reconnect.
    seed: u64,
}

/// Receives replies and sends requests on a connection, and reconnects whenever it is lost or used up.
async fn serve_connection(shared: &Shared, index: usize, redial: &Redial) {
    loop {
        let closed = poll_fn(|cx| shared.with(|state| state.poll(index, cx))).await;
        for attempt in 0.. {
            if closed == Closed::Lost || attempt > 0 {
                let longest = if index == 0 { PROBE } else { Duration::MAX };
                let delay = backoff(redial.seed, attempt).min(longest);
                tokio::select! {
                    () = sleep(delay) => {}
                    () = shared.reachable.notified(), if attempt > 0 => {}
                }
            }
            match Connection::open(&redial.access, redial.pipeline, redial.binding.clone()).await {
                Ok(connection) => {
                    let is_heard = !redial.access.login_commands.is_empty();
                    shared.with(|state| state.restore(index, connection, closed, is_heard));
                    if index == 0 && attempt > 0 {
                        shared.reachable.notify_waiters();
                    }
                    break;
                }
                Err(fault) => shared.with(|state| state.record_connection_error(fault)),
            }
        }
    }
}

/// Replaces the connections one after another whenever they are outdated.
async fn replace_outdated(
    shared: Rc<Shared>,
    mut outdated: Outdated,
    access: Access,
    pipeline: usize,
) {
    loop {
        outdated
            .wait(&access, || {
                shared.state.borrow().engine.tally.errors_of("READONLY")
            })
            .await;
        let count = shared.state.borrow().connections();
        for index in 0..count {
            // Without a new connection, the old one serves until it is lost.
            let binding = shared.state.borrow().binding(index);
            if let Ok(successor) = Connection::open(&access, pipeline, binding).await {
                shared.with(|state| state.replace(index, successor));
            }
        }
    }
}

/// Waits for the end of the phase. Reports progress and checks time limits meanwhile.
async fn run_until_done(shared: &Shared, job: &Job<'_>, line: &Line<'_>) {
    let end_ns = shared.state.borrow().engine.schedule.end_ns();
    // A phase with a fixed number of requests has no end time.
    let timed = end_ns < u64::MAX;
    let end = job.origin + Duration::from_nanos(if timed { end_ns } else { 0 });
    let mut over = std::pin::pin!(sleep_until(end.into()));
    // The rest of the time limit for outstanding replies. It decreases with every tick, so that replies which arrived while
    // the machine stood still are read before the limit has passed.
    let mut patience = job.limits.drain;
    let mut has_waited_for_queue = false;
    let began = std::time::Instant::now();
    let (mut running, mut tick) = (true, interval(TICK));
    tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut look = interval((job.limits.reply / LOOKS_PER_LIMIT).clamp(LOOK_MIN, TICK));
    look.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        tokio::select! {
            () = shared.done.notified() => return,
            () = &mut over, if timed && running => {
                running = false;
                shared.end();
            }
            _ = look.tick() => {
                // Administrative connections may lead to the same dead machine, although new ones reach its successor.
                if shared.with(State::drop_stalled) && job.access.cluster.is_none() {
                    silent_servers::note(&job.access.peer);
                }
            }
            _ = tick.tick() => {
                let is_cut_off = has_waited_for_queue && line.interrupt.is_stopped();
                if is_cut_off || !running && has_only_blocked(shared, job).await {
                    return;
                } else if !running {
                    patience = match patience.checked_sub(TICK) {
                        Some(rest) => rest,
                        // The replies to the last requests need time as well. Otherwise, these would count as failed
                        // although the server has executed them.
                        None if shared.with(|state| state.engine.stop_sending()) => {
                            job.limits.drain
                        }
                        None => {
                            let rest = shared.time_for_queue(began.elapsed());
                            if has_waited_for_queue || rest < TICK {
                                return;
                            }
                            has_waited_for_queue = true;
                            rest.min(job.limits.reply)
                        }
                    };
                } else if line.interrupt.is_stopped() {
                    running = false;
                    patience = Duration::ZERO;
                    shared.interrupt();
                }
                line.tell(Message::Progress(Box::new(shared.state.borrow_mut().advance())));
            }
        }
    }
}

/// Whether the phase can end, because its last requests are commands such as BLPOP that wait for data. A server that hangs looks the
/// same, so it must answer on a new connection.
async fn has_only_blocked(shared: &Shared, job: &Job<'_>) -> bool {
    if !shared.state.borrow().only_blocks() {
        return false;
    }
    let mut access = job.access.clone();
    access.timeout = job.limits.drain;
    access
        .login_commands
        .push(LoginCommand::optional(&["PING"]));
    let is_alive = matches!(
        open_unguarded(&access).await,
        Ok(_) | Err(LoadError::Refused { .. })
    );
    shared.with(|state| state.end_blocked(is_alive))
}

/// The pacer: sends requests at their scheduled times until the end of the schedule.
async fn pace(
    shared: &Shared,
    waiter: &mut PreciseSleep,
    mut yielding: Yielding,
) -> Result<(), LoadError> {
    loop {
        let (wait_ns, everything_sent, before) = {
            let mut state = shared.state.borrow_mut();
            let now_ns = state.note_turn();
            let everything_sent = state.send_due(now_ns);
            let Some(next_ns) = state.engine.schedule.next_after(now_ns) else {
                return Ok(());
            };
            let gap_ns = next_ns - now_ns;
            let wait_ns = if everything_sent {
                gap_ns
            } else {
                gap_ns.max(FULL_WAIT_NS)
            };
            // The clock is read again, because time spent sending does not count as busy-waiting.
            let before = (state.now(), state.engine.batches);
            (wait_ns, everything_sent, before)
        };
        let watched = tokio::select! {
            watched = waiter.wait(wait_ns) => watched?,
            () = shared.room.notified(), if !everything_sent => false,
        };
        let mut state = shared.state.borrow_mut();
        if watched {
            state.note_spin(before);
        }
        let polls_for_reply = watched && state.engine.in_flight > 0;
        if yielding.is_due(before.0, state.engine.batches, polls_for_reply) {
            std::thread::yield_now();
        }
    }
}

impl Shared {
    /// Calls `act` with the worker's state. Afterwards, tells the other tasks if the phase is over or a connection is
    /// free.
    fn with<T>(&self, act: impl FnOnce(&mut State) -> T) -> T {
        let mut state = self.state.borrow_mut();
        let result = act(&mut state);
        if state.is_over() {
            self.done.notify_one();
        }
        if std::mem::take(&mut state.engine.has_room) {
            self.room.notify_one();
        }
        result
    }

    /// Ends the phase: no more requests are scheduled, but those already scheduled are still sent when a connection is
    /// free.
    fn end(&self) {
        self.with(|state| state.engine.ended = true);
    }

    /// Twice the time in which the server, at its pace so far, answers what a closed loop has in flight. With many clients and slow
    /// commands, that queue is seconds long although the server is healthy.
    fn time_for_queue(&self, elapsed: Duration) -> Duration {
        let state = self.state.borrow();
        let schedule = &state.engine.schedule;
        let in_flight = state.engine.in_flight;
        // This worker's requests can all be behind those of others.
        let answered = schedule.taken().saturating_sub(in_flight).max(1);
        if schedule.is_open_loop() {
            return Duration::ZERO;
        }
        elapsed.mul_f64(2.0 * in_flight as f64 / answered as f64)
    }

    /// Stops sending requests, because the user has stopped the run.
    fn interrupt(&self) {
        self.with(|state| {
            let now_ns = state.now();
            state.engine.schedule.end(now_ns);
            state.engine.closing = true;
            state.interrupted = true;
        });
    }
}
