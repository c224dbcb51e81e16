//! The thread that reads a trace and distributes its requests to the workers.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, Sender, SyncSender, channel, sync_channel};
use std::sync::{Arc, Mutex, OnceLock};

use super::chunk::{Chunk, Condition, End, Recorded};
use super::logged::{Databases, Sending};
use super::{Asked, Batching, DELETE, INCREMENT, READ, READ_ALIVE, Replay, WRITE, place_of};
use crate::job::Job;
use cachebench_model::plan::{Effect, Load, RecordedTrace, Speed, Ttl};
use cachebench_support::system;
use cachebench_support::threads::locked;
use cachebench_traces::new_ttls::NewTtls;
use cachebench_traces::reactions::{Cue, Outcomes, Reactions, Script};
use cachebench_traces::trace::replayed::{Commands, Coverage, Reason, Replayed, recorded_ttl_ms};
use cachebench_traces::trace::timestamps::spread;
use cachebench_traces::trace::{Access, Action, Format, Key, Kind, Trace};
use cachebench_traffic::phase::encode::append_command;
use cachebench_traffic::{NumberedText, ValueGenerator};

/// Maximum number of chunks of requests that are read in advance for each worker.
const CHUNKS: usize = 3;
/// Minimum and maximum number of requests in a group. All requests of a group are read from the trace before they are
/// distributed to the workers. The last group may be smaller.
const ROUND: std::ops::Range<usize> = 2048..65_536;

/// A trace that is being replayed, with the Rust channels to the workers.
#[derive(Debug)]
pub struct TraceReplay {
    reader: Mutex<Option<Reader>>,
    workers: Mutex<Vec<Option<Replay>>>,
    coverage: Mutex<Coverage>,
    /// The warning about commands that `cachebench record` could not store.
    gaps: OnceLock<String>,
    cores: OnceLock<Vec<usize>>,
    clock: Clock,
    /// Whether keys got TTLs that are too long for the speed of the replay.
    has_unscaled_ttls: AtomicBool,
}

#[derive(Debug)]
struct Reader {
    trace: Trace,
    commands: Commands,
    script: Script,
    /// Whether it sends the keys that existed before the log, instead of the log.
    is_loading: bool,
    databases: Arc<Mutex<Databases>>,
    round: Round,
    clock: Clock,
    /// Minimum number of requests in a group, except for the last group.
    round_min: usize,
    empty: Receiver<Chunk>,
    times: Vec<u64>,
    floor_ns: u64,
    /// Number of requests that were read in earlier groups.
    read: u64,
}

/// Converts recorded requests to those of the replay, and collects a group of them.
#[derive(Debug)]
struct Round {
    /// Number of requests that the phase still needs from the trace.
    left: u64,
    names: NumberedText,
    sending: Sending,
    ttl_ms: u64,
    new_ttls: NewTtls,
    queues: Vec<WorkerQueue>,
    /// The requests of the group: for each its recorded time, the index of its worker, and its index in that worker's chunk.
    requests: Vec<(u64, usize, usize)>,
    /// Whether a request so far can have given a key a TTL.
    has_ttls: bool,
    /// Whether the commands stand for the rows of a table.
    is_table: bool,
    encoded: Vec<u8>,
}

/// How the replay uses the recorded times of requests.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Clock {
    /// The recorded times are not used, and requests are sent as fast as possible.
    Unread,
    /// Requests are scheduled at their recorded times. Requests whose times are whole seconds are distributed over the
    /// second.
    Spread,
    /// The server's virtual clock follows the recorded times.
    Recorded,
    /// The trace has no times, so the virtual clock advances by this many nanoseconds per request.
    Counted(f64),
}

impl Clock {
    fn of(job: &Job<'_>, recording: &RecordedTrace, has_times: bool) -> Self {
        match (recording.speed, job.virtual_time) {
            (Speed::Times(_), _) => Self::Spread,
            (Speed::Unpaced, None) => Self::Unread,
            (Speed::Unpaced, Some(_)) if has_times => Self::Recorded,
            (Speed::Unpaced, Some(time)) => Self::Counted(1e9 / time.nominal_rate),
        }
    }
}

/// The Rust channel to one worker, and the chunk of requests that is sent through it next.
#[derive(Debug)]
struct WorkerQueue {
    chunk: Chunk,
    feed: Option<SyncSender<Chunk>>,
}

impl TraceReplay {
    /// Whether the virtual clock advances by a fixed time per request, because the trace has no times.
    #[must_use]
    pub fn counts_time(&self) -> bool {
        matches!(self.clock, Clock::Counted(_))
    }

    /// Whether keys live longer than in the recorded traffic, because the replay is faster and the server has a real
    /// clock.
    #[must_use]
    pub fn has_unscaled_ttls(&self) -> bool {
        self.has_unscaled_ttls.load(Ordering::Relaxed)
    }

    /// Reads the first requests of the trace, so that they are available when the phase starts.
    pub fn read_ahead(&self) {
        self.distribute_next(ROUND.start);
    }

    /// Reads up to `requests` requests and distributes them to the workers. Returns false at the end of the trace.
    ///
    /// If a worker still has three earlier groups that it has not started, waits for this worker.
    pub(crate) fn distribute_next(&self, requests: usize) -> bool {
        let mut place = locked(&self.reader);
        let Some(reader) = place.as_mut() else {
            return false;
        };
        reader.round_min = requests.clamp(1, ROUND.end);
        let more = reader.distribute_group();
        self.note(reader);
        if !more {
            *place = None;
        }
        more
    }

    /// Returns the requests that worker `number` has to replay. Returns `None` if they were already returned.
    pub(crate) fn worker(&self, number: u64) -> Option<Replay> {
        let mut workers = locked(&self.workers);
        workers.get_mut(usize::try_from(number).ok()?)?.take()
    }

    /// Drops the channels of all workers except `own`, because the others run in other processes. Their requests are read
    /// and skipped.
    pub(crate) fn keep_workers(&self, own: &[u64]) {
        let mut workers = locked(&self.workers);
        for (number, worker) in (0..).zip(workers.iter_mut()) {
            if !own.contains(&number) {
                *worker = None;
            }
        }
    }

    /// Drops the channels of workers that have not started, so that the thread that reads the trace does not wait for
    /// these workers.
    pub(crate) fn release_workers(&self) {
        locked(&self.workers).clear();
    }

    /// Reads requests and distributes them to the workers, until the trace ends or all workers have ended.
    pub(crate) fn read(&self) {
        self.cores.get().inspect(|cores| system::run_on(cores));
        let reader = locked(&self.reader).take();
        if let Some(mut reader) = reader {
            reader.round_min = ROUND.start;
            while reader.distribute_group() {}
            self.note(&reader);
        }
    }

    fn note(&self, reader: &Reader) {
        let is_unscaled = reader.clock == Clock::Unread && reader.round.has_ttls;
        (self.has_unscaled_ttls).fetch_or(is_unscaled, Ordering::Relaxed);
        let mut coverage = locked(&self.coverage);
        coverage.clone_from(reader.commands.coverage());
        if let Some(gaps) = reader.trace.gaps() {
            self.gaps.get_or_init(|| gaps);
        }
    }

    /// Returns for each name of a command that cannot be replayed how often the command was skipped.
    #[must_use]
    pub fn left_out(&self) -> BTreeMap<String, u64> {
        self.coverage().left_out()
    }
}

impl TraceReplay {
    /// Creates a replay of `trace` for `job`. `has_times` tells whether the trace has different timestamps; it is only
    /// used with a virtual clock.
    pub fn of(
        (trace, reactions): (Trace, Arc<Reactions>),
        recording: &RecordedTrace,
        job: &Job<'_>,
        has_times: bool,
    ) -> Self {
        let load = job.traffic.load;
        let values = ValueGenerator::new(job.traffic.values, job.traffic.seed);
        let (back, empty) = channel();
        let (mut queues, mut workers) = (Vec::new(), Vec::new());
        for _ in 0..job.traffic.worker_count() {
            let (feed, fed) = sync_channel(CHUNKS);
            queues.push(WorkerQueue {
                chunk: Chunk::default(),
                feed: Some(feed),
            });
            workers.push(Some(worker(
                fed,
                back.clone(),
                recording,
                load,
                values.clone(),
            )));
        }
        let round = Round {
            left: load.until.count().unwrap_or(u64::MAX),
            names: NumberedText::new(&job.traffic.keys.name),
            sending: sending(job, recording),
            ttl_ms: match load.ttl {
                Ttl::After(time) => u64::try_from(time.as_millis()).unwrap_or(u64::MAX).max(1),
                _ => 0,
            },
            new_ttls: NewTtls::new(recording),
            queues,
            requests: Vec::new(),
            is_table: recording.format != Format::Monitor,
            has_ttls: matches!(load.ttl, Ttl::After(_)),
            encoded: Vec::new(),
        };
        let reader = Reader {
            trace,
            commands: Commands::default(),
            script: Script::new(reactions, load, values),
            is_loading: false,
            databases: Arc::default(),
            round,
            clock: Clock::of(job, recording, has_times),
            round_min: ROUND.start,
            empty,
            times: Vec::new(),
            floor_ns: 0,
            read: 0,
        };
        let clock = reader.clock;
        Self {
            reader: Mutex::new(Some(reader)),
            workers: Mutex::new(workers),
            coverage: Mutex::default(),
            gaps: OnceLock::new(),
            cores: OnceLock::new(),
            clock,
            has_unscaled_ttls: AtomicBool::new(false),
        }
    }

    /// Lets a FLUSHDB in the log also delete the keys that other replays with these `databases` have written.
    pub fn share(&self, databases: &Arc<Mutex<Databases>>) {
        let mut reader = locked(&self.reader);
        if let Some(reader) = reader.as_mut() {
            reader.databases = Arc::clone(databases);
        }
    }

    /// Has no effect unless the trace is a log of commands.
    pub fn send_in_batches(&self, batching: Batching) {
        let mut workers = locked(&self.workers);
        for worker in workers.iter_mut().flatten().filter(|worker| worker.is_log) {
            worker.batching = Some(batching);
        }
    }

    /// Moves the thread that reads the trace to these cores, if there are any.
    pub fn read_on(&self, cores: &[usize]) {
        if !cores.is_empty() {
            self.cores.get_or_init(|| cores.to_vec());
        }
    }

    /// Makes it write the keys that existed before the log, as fast as possible and without moving a virtual clock.
    pub fn keep_only_initial_keys(&self) {
        let mut reader = locked(&self.reader);
        if let Some(reader) = reader.as_mut() {
            (reader.is_loading, reader.clock) = (true, Clock::Recorded);
        }
        let mut workers = locked(&self.workers);
        workers
            .iter_mut()
            .flatten()
            .for_each(|worker| worker.speed = None);
    }

    pub fn gaps(&self) -> Option<String> {
        self.gaps.get().cloned()
    }

    /// Returns what was done with the records that were read so far.
    pub fn coverage(&self) -> Coverage {
        locked(&self.coverage).clone()
    }
}

fn sending(job: &Job<'_>, recording: &RecordedTrace) -> Sending {
    Sending {
        prefix: recording.prefix.clone().into_bytes(),
        is_ours: job.access.is_ours && recording.prefix.is_empty(),
        is_cluster: job.access.cluster.is_some(),
        is_memcached: job.access.wire().is_memcached(),
        fills: job.traffic.load.fills(),
        awaits_fills: job.virtual_time.is_some(),
        speedup: match (recording.speed, job.virtual_time) {
            (Speed::Times(speed), None) => speed,
            _ => 1.0,
        },
    }
}

fn worker(
    feed: Receiver<Chunk>,
    empty: Sender<Chunk>,
    recording: &RecordedTrace,
    load: &Load,
    values: ValueGenerator,
) -> Replay {
    Replay {
        feed,
        empty,
        chunk: Chunk::default(),
        next: 0,
        end: None,
        began_ns: 0,
        speed: match recording.speed {
            Speed::Times(speed) => Some(speed),
            Speed::Unpaced => None,
        },
        values,
        fills: load.fills(),
        is_log: recording.is_log(),
        patience: std::time::Duration::ZERO,
        batching: None,
        outcomes: Outcomes::default(),
        asked: Asked::default(),
    }
}

impl Reader {
    /// Reads one group of requests and distributes them to the workers. Returns false after the last group.
    fn distribute_group(&mut self) -> bool {
        let end = match self.is_loading {
            true => self.read_initial_keys(),
            false => self.read_round(),
        };
        let Round {
            requests, queues, ..
        } = &mut self.round;
        self.times.clear();
        self.times.extend(requests.iter().map(|(at_ns, ..)| *at_ns));
        match self.clock {
            Clock::Spread => spread(&mut self.times, self.floor_ns),
            Clock::Counted(interval_ns) => {
                for (number, time) in (self.read..).zip(&mut self.times) {
                    *time = (number as f64 * interval_ns) as u64;
                }
            }
            Clock::Recorded | Clock::Unread => {}
        }
        self.read += self.times.len() as u64;
        self.floor_ns = self.times.last().copied().unwrap_or(self.floor_ns);
        for ((_, queue, place), at_ns) in requests.drain(..).zip(&self.times) {
            if let Some(queue) = queues.get_mut(queue) {
                queue.chunk.set_time(place, *at_ns);
            }
        }
        for queue in queues.iter_mut() {
            queue.chunk.end.clone_from(&end);
            if queue.chunk.len() > 0 || end.is_some() {
                queue.send(self.empty.try_recv().unwrap_or_default());
            }
        }
        end.is_none() && queues.iter().any(|queue| queue.feed.is_some())
    }

    fn read_initial_keys(&mut self) -> Option<End> {
        let mut databases = locked(&self.databases);
        let (round, mut left_out) = (&mut self.round, Vec::new());
        while round.requests.len() < self.round_min
            && !round.queues.iter().any(|queue| queue.chunk.is_full())
        {
            let mut send = round.sender(&mut databases, &mut left_out);
            // Here they are the requests themselves, and follow no others.
            if !self
                .script
                .next_initial_key(&mut |one: &Replayed<'_>, _, leader: Option<&[u8]>| {
                    send(one, Cue::default(), leader)
                })
            {
                return Some(End::Reached);
            }
        }
        None
    }

    /// Reads a group of requests from the trace. If requests are scheduled at their recorded times, a group ends with a
    /// complete second, unless it becomes too large. If the trace ends, returns the reason.
    fn read_round(&mut self) -> Option<End> {
        let mut databases = locked(&self.databases);
        let (round, mut left_out) = (&mut self.round, Vec::new());
        while round.left > 0 {
            let before = round.requests.last().map(|(at_ns, ..)| *at_ns);
            let next = match self.trace.next_exchange() {
                Ok(next) => next,
                Err(error) => return Some(End::Damaged(error.to_string())),
            };
            if let Some((request, _)) = next
                && let Action::Access(access) = request.action
            {
                round.access(request.at_ns, access);
            } else {
                let mut execute = |one: &Replayed<'_>| {
                    if round.left > 0 {
                        self.script
                            .accept(one, &mut round.sender(&mut databases, &mut left_out));
                    }
                };
                if let Some((request, exchange)) = &next {
                    self.commands.accept(request, exchange, &mut execute);
                } else {
                    self.commands.finish(&mut execute);
                    self.script
                        .finish(&mut round.sender(&mut databases, &mut left_out));
                }
                for (name, reason) in left_out.drain(..) {
                    self.commands.leave_out(name.as_bytes(), reason);
                }
            }
            let Some((request, _)) = next else { break };
            let is_complete = self.clock != Clock::Spread || before != Some(request.at_ns);
            let is_full = round.queues.iter().any(|queue| queue.chunk.is_full());
            let added: usize = round
                .queues
                .iter()
                .map(|queue| queue.chunk.added.len())
                .sum();
            let read = round.requests.len() - added;
            if is_full || read >= ROUND.end || (is_complete && read >= self.round_min) {
                return None;
            }
        }
        Some(End::Reached)
    }
}

impl WorkerQueue {
    /// Sends the current chunk of requests to the worker, and continues with the empty chunk `next`.
    fn send(&mut self, next: Chunk) {
        let full = std::mem::replace(&mut self.chunk, next);
        let sent = self
            .feed
            .as_ref()
            .is_some_and(|feed| feed.send(full).is_ok());
        if !sent {
            self.feed = None;
        }
    }
}

impl Round {
    /// Adds an operation on a single key to the chunk of the worker that is responsible for the key.
    fn access(&mut self, at_ns: u64, mut access: Access<'_>) {
        let recorded_ms = access
            .ttl_s
            .map_or(self.ttl_ms, |ttl_s| u64::from(ttl_s) * 1000);
        let ttl_ms = self
            .new_ttls
            .apply_to_row(&mut access)
            .unwrap_or(recorded_ms);
        self.has_ttls |= ttl_ms > 0;
        let queue = queue_of(&access.key, self.queues.len());
        let recorded = self.recorded(at_ns, access, ttl_ms);
        self.encoded.clear();
        match access.key {
            Key::Id(number) => self.names.append(number, &mut self.encoded),
            Key::Name(name) => {
                self.encoded.extend_from_slice(&self.sending.prefix);
                self.encoded.extend_from_slice(name);
            }
        }
        if access.kind == Kind::Expire {
            let (key, ttl_ms) = (
                std::mem::take(&mut self.encoded),
                recorded.ttl_ms.to_string(),
            );
            append_command(&[b"PEXPIRE", &key, ttl_ms.as_bytes()], &mut self.encoded);
        }
        self.left -= 1;
        self.put(queue, recorded);
    }

    /// Returns the function that takes the commands of a [`Script`], and notes those that are `left_out`.
    fn sender(
        &mut self,
        databases: &mut Databases,
        left_out: &mut Vec<(&'static str, Reason)>,
    ) -> impl FnMut(&Replayed<'_>, Cue, Option<&[u8]>) {
        move |one, cue, leader| {
            let is_counted = cue.is_counted;
            match self.command((one, cue), leader, databases) {
                Ok(()) => self.left -= u64::from(is_counted),
                Err(reason) => left_out.extend(is_counted.then_some((one.command.name, reason))),
            }
        }
    }

    /// Adds a command of a log to the chunk of the worker that is responsible for the key `leader`.
    fn command(
        &mut self,
        (one, cue): (&Replayed<'_>, Cue),
        leader: Option<&[u8]>,
        databases: &mut Databases,
    ) -> Result<(), Reason> {
        self.encoded.clear();
        let mut logged = self
            .sending
            .encode((one, cue), databases, &mut self.encoded)?;
        self.has_ttls = self.has_ttls || recorded_ttl_ms(one.words).is_some();
        logged.may_expire = self.has_ttls;
        let queue = queue_of(&leader, self.queues.len());
        let recorded = Recorded {
            at_ns: one.at_ns,
            operation: match one.command.name {
                "get" if self.sending.fills => READ,
                "set" if self.is_table => WRITE,
                "del" if self.is_table => DELETE,
                "incr" if self.is_table => INCREMENT,
                "getex" if self.sending.fills => READ_ALIVE,
                _ if logged.cue.is_added && one.command.effect == Some(Effect::Write) => WRITE,
                _ => place_of(one.command.effect.unwrap_or(Effect::Other)),
            },
            ..Recorded::default()
        };
        if let Some(chunk) = self.put(queue, recorded) {
            chunk
                .added
                .extend(logged.cue.is_added.then_some(chunk.logged.len()));
            chunk.logged.push(logged);
        }
        Ok(())
    }

    /// Adds the request in `encoded` to the chunk of the worker with the index `queue`, and returns that chunk.
    fn put(&mut self, queue: usize, recorded: Recorded) -> Option<&mut Chunk> {
        let chunk = &mut self.queues.get_mut(queue)?.chunk;
        self.requests.push((recorded.at_ns, queue, chunk.len()));
        chunk.push(recorded, |out| out.extend_from_slice(&self.encoded));
        Some(chunk)
    }

    fn recorded(&self, at_ns: u64, access: Access<'_>, ttl_ms: u64) -> Recorded {
        let (operation, condition) = match access.kind {
            Kind::Get => (READ, Condition::None),
            Kind::Set => (WRITE, Condition::None),
            Kind::Add => (WRITE, Condition::Absent),
            Kind::Replace => (WRITE, Condition::Present),
            Kind::Append => (WRITE, Condition::Keeps),
            Kind::Update => (WRITE, Condition::PresentKeeps),
            Kind::Delete => (DELETE, Condition::None),
            Kind::Incr => (INCREMENT, Condition::None),
            Kind::Expire => (place_of(Effect::Alter), Condition::None),
        };
        Recorded {
            at_ns,
            operation,
            condition,
            size: access.size,
            ttl_ms: self.sending.shortened_ttl(ttl_ms),
        }
    }
}

fn queue_of(key: &impl std::hash::Hash, queues: usize) -> usize {
    if queues <= 1 {
        return 0;
    }
    let hash = BuildHasherDefault::<DefaultHasher>::new().hash_one(key);
    (hash % queues as u64) as usize
}
