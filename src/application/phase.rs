//! Sends the requests of a phase to the application servers and counts their answers.
//!
//! This is done on the thread that runs the workload. The application servers run on a thread of their own.

use std::collections::HashMap;
use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::runtime::Handle;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::time::{Interval, MissedTickBehavior, interval, timeout};

use super::cached_page::PageKey;
use super::server::{AppServer, Database, Failure};
use super::statistics::{Statistics, Tier};
use crate::origin::OriginError;
use cachebench_loadgen::counters::{Measured, WorkerCounters};
use cachebench_loadgen::schedule::{PreciseSleep, Schedule, nanoseconds};
use cachebench_loadgen::{Limits, LoadError, PhaseProgress, StopFlag};
use cachebench_model::plan::{Balance, Effect};
use cachebench_traffic::phase::phase_traffic::PhaseTraffic;
use cachebench_traffic::phase::requested_keys::RegeneratedRequests;
use cachebench_traffic::rng::{below, mix};
use cachebench_traffic::{KeyNames, Stream};

/// Interval at which the progress is reported.
const TICK: Duration = Duration::from_millis(100);
/// A database that fails for less than this time at the end of a phase may just be restarting.
const RESTART: Duration = Duration::from_secs(1);

/// The results of a phase, as far as the users of the application see them.
pub(super) struct Finished {
    pub(super) measured: Measured,
    pub(super) taken: u64,
    /// Number of scheduled requests, including those that were not sent.
    pub(super) due: u64,
    pub(super) in_flight: u64,
    pub(super) began_ns: u64,
    pub(super) ended_ns: u64,
    pub(super) fault: Option<LoadError>,
    pub(super) interrupted: bool,
}

/// A phase that is running.
pub(super) struct Phase<'a, D> {
    servers: &'a [Arc<AppServer<D>>],
    statistics: &'a Arc<Statistics>,
    /// The runtime of the application servers.
    runtime: &'a Handle,
    traffic: PhaseTraffic<'a>,
    limits: Limits,
    /// The zero point of all times.
    origin: Instant,
    began_ns: u64,
    schedule: Schedule,
    requests: RegeneratedRequests,
    names: KeyNames,
    balancer: Balancer,
    counters: WorkerCounters,
    /// The requests without an answer, by their number.
    pending: HashMap<u64, Request>,
    /// The time since which no request could be sent, because there were already too many without an answer.
    full_since_ns: Option<u64>,
    /// Whether no more requests are sent.
    closing: bool,
    /// The rest of the time limit for answers after the end of the phase. It decreases with every tick, so that answers
    /// which arrived while the machine stood still are counted.
    patience: Duration,
    /// Since when the database has returned only errors, and the last of them.
    failing: Option<(u64, OriginError)>,
    fault: Option<LoadError>,
    interrupted: bool,
}

/// A request that was sent to an application server.
#[derive(Debug, Clone, Copy)]
struct Request {
    operation: u16,
    key: u64,
    /// The number of the application server.
    server: usize,
    due_ns: u64,
    sent_ns: u64,
}

/// An answer from an application server.
struct Answered {
    /// The number of the request.
    id: u64,
    ended_ns: u64,
    /// Where a page was found; `None` for an update.
    tier: Option<Tier>,
    /// For a stale page, the age of the change that it lacks.
    stale: Option<Duration>,
    result: Result<(), Failure>,
}

impl<'a, D: Database> Phase<'a, D> {
    /// Prepares a phase that starts now. Must be called within a runtime.
    pub(super) fn new(
        servers: &'a [Arc<AppServer<D>>],
        balance: Balance,
        statistics: &'a Arc<Statistics>,
        runtime: &'a Handle,
        traffic: PhaseTraffic<'a>,
        limits: Limits,
        origin: Instant,
    ) -> Result<Self, LoadError> {
        let began_ns = nanoseconds(origin.elapsed());
        let arrivals = Stream::of_arrivals(traffic.seed, traffic.repetition, traffic.phase);
        let schedule = Schedule::of_load(traffic.load, arrivals, began_ns, 0, 1);
        let operations = &traffic.load.operations;
        let mut counters = WorkerCounters::new(operations, schedule.is_open_loop(), began_ns)
            .map_err(|error| io::Error::other(error.to_string()))?;
        counters.count_by_key_space(traffic.keys);
        Ok(Self {
            servers,
            statistics,
            runtime,
            traffic,
            limits,
            origin,
            began_ns,
            schedule,
            requests: RegeneratedRequests::of(&traffic, &[u64::MAX]),
            names: KeyNames::new(traffic.keys),
            balancer: Balancer::new(balance, &traffic, servers.len()),
            counters,
            pending: HashMap::new(),
            full_since_ns: None,
            closing: false,
            patience: limits.drain,
            failing: None,
            fault: None,
            interrupted: false,
        })
    }

    /// Sends the requests at their scheduled times until the phase is over.
    pub(super) async fn run(
        mut self,
        interrupt: &StopFlag,
        progress: &mut dyn FnMut(&PhaseProgress),
    ) -> Result<Finished, LoadError> {
        let mut timer = PreciseSleep::without_polling()?;
        let mut tick = ticks();
        // There are no more answers in the channel than requests without one, whose number is limited.
        let (answers, mut answered) = unbounded_channel();
        loop {
            let now_ns = self.now();
            self.send_due(now_ns, &answers);
            if self.is_over(now_ns) {
                break;
            }
            let wait_ns = self.next_event(now_ns).saturating_sub(now_ns);
            tokio::select! {
                Some(answer) = answered.recv() => self.count_all(answer, &mut answered),
                waited = timer.wait(wait_ns) => drop(waited?),
                _ = tick.tick() => {
                    if interrupt.is_stopped() && !self.closing {
                        self.interrupt();
                    } else if self.now() >= self.schedule.end_ns() {
                        self.patience = self.patience.saturating_sub(TICK);
                    }
                    progress(&self.progress());
                }
            }
        }
        progress(&self.progress());
        Ok(self.finish())
    }

    fn now(&self) -> u64 {
        nanoseconds(self.origin.elapsed())
    }

    /// Sends all requests whose scheduled time has come, as long as there are fewer requests without an answer than
    /// clients.
    fn send_due(&mut self, now_ns: u64, answers: &UnboundedSender<Answered>) {
        while !self.closing {
            if self.pending.len() >= self.traffic.load.clients.max(1) as usize {
                if self.schedule.owed(now_ns) > 0 {
                    self.full_since_ns.get_or_insert(now_ns);
                }
                return;
            }
            let Some(due_ns) = self.schedule.take(now_ns) else {
                self.full_since_ns = None;
                return;
            };
            self.counters.sent(due_ns, self.full_since_ns, now_ns);
            self.send(due_ns, now_ns, answers.clone());
        }
    }

    fn send(&mut self, due_ns: u64, now_ns: u64, answers: UnboundedSender<Answered>) {
        let key = self.requests.next().map_or(0, |(key, _)| key);
        let operation = self.requests.operation();
        let request = Request {
            operation: operation as u16,
            key,
            server: self.balancer.server(key),
            due_ns,
            sent_ns: now_ns,
        };
        let id = self.schedule.taken();
        self.pending.insert(id, request);
        let Some(server) = self.servers.get(request.server).cloned() else {
            return;
        };
        let operation = self.traffic.load.operations.get(operation);
        let is_update = operation.is_some_and(|operation| {
            matches!(
                operation.effect,
                Effect::Write | Effect::Alter | Effect::Delete
            )
        });
        let (key, limit) = (PageKey::new(key, &self.names), self.limits.reply);
        let (statistics, origin) = (Arc::clone(self.statistics), self.origin);
        self.runtime.spawn(async move {
            let mut answer = match is_update {
                true => update(&server, &key, limit).await,
                false => view(&server, &key, limit, &statistics).await,
            };
            (answer.id, answer.ended_ns) = (id, nanoseconds(origin.elapsed()));
            // Nobody receives the answer if the phase is over.
            let _ = answers.send(answer);
        });
    }

    /// Counts an answer and all others that have already arrived.
    fn count_all(&mut self, first: Answered, others: &mut UnboundedReceiver<Answered>) {
        self.counters.begin_batch(self.now());
        self.count(first);
        while let Ok(next) = others.try_recv() {
            self.count(next);
        }
        self.counters.end_batch();
    }

    fn count(&mut self, answer: Answered) {
        let Some(request) = self.pending.remove(&answer.id) else {
            return;
        };
        let Request {
            operation,
            key,
            server,
            due_ns,
            sent_ns,
        } = request;
        self.counters
            .record_latency(operation, due_ns, sent_ns, answer.ended_ns);
        if let Some(tier) = answer.tier {
            self.statistics.viewed(server, tier, answer.stale);
            self.counters.read(tier != Tier::Database);
            self.counters.read_of(key, tier != Tier::Database);
        }
        match answer.result {
            Err(Failure::Timeout) => self.counters.error(b"timeout"),
            Err(Failure::Database(error)) => {
                self.counters.answered(operation);
                match kind(&error) {
                    DATABASE => self.counters.error_with_text(DATABASE, &error.to_string()),
                    kind => self.counters.error(kind),
                }
                self.note_failure(error, answer.ended_ns);
            }
            Ok(()) => {
                self.counters.answered(operation);
                if matches!(answer.tier, None | Some(Tier::Database)) {
                    self.failing = None;
                }
            }
        }
    }

    /// Ends the phase if the database has returned only errors for too long.
    fn note_failure(&mut self, error: OriginError, now_ns: u64) {
        if !matches!(error, OriginError::Connection(_) | OriginError::Query(_)) {
            return;
        }
        let since_ns = self
            .failing
            .as_ref()
            .map_or(now_ns, |(since_ns, _)| *since_ns);
        if now_ns.saturating_sub(since_ns) > nanoseconds(self.limits.unreachable) {
            self.fault = Some(LoadError::Application(error.to_string()));
        }
        self.failing = Some((since_ns, error));
    }

    /// Stops sending requests, because the user has stopped the run.
    fn interrupt(&mut self) {
        let now_ns = self.now();
        self.schedule.end(now_ns);
        self.closing = true;
        self.interrupted = true;
        self.patience = TICK;
    }

    fn is_over(&mut self, now_ns: u64) -> bool {
        let has_ended = now_ns >= self.schedule.end_ns() && self.schedule.owed(u64::MAX) == 0;
        let is_done = self.closing || self.schedule.is_spent() || has_ended;
        self.fault.is_some() || self.patience.is_zero() || (is_done && self.pending.is_empty())
    }

    /// Returns the next time at which something must be done even if no answer arrives.
    fn next_event(&mut self, now_ns: u64) -> u64 {
        let end_ns = match self.schedule.end_ns() {
            end_ns if end_ns > now_ns => end_ns,
            _ => u64::MAX,
        };
        let is_full = self.pending.len() >= self.traffic.load.clients.max(1) as usize;
        let next_ns = match is_full || self.closing {
            true => None,
            false => self.schedule.next_after(now_ns),
        };
        next_ns
            .unwrap_or(u64::MAX)
            .min(end_ns)
            .min(now_ns.saturating_add(nanoseconds(TICK)))
    }

    fn progress(&mut self) -> PhaseProgress {
        let now_ns = self.now();
        let (taken, owed) = (self.schedule.taken(), self.schedule.owed(now_ns));
        let in_flight = self.pending.len() as u64;
        PhaseProgress {
            elapsed_ns: now_ns.saturating_sub(self.began_ns),
            due: taken + owed,
            requests: taken.saturating_sub(in_flight),
            in_flight,
            owed,
            ..self.counters.so_far()
        }
    }

    /// Records the latencies of requests that got no answer or were never sent, and returns the results of the phase.
    fn finish(mut self) -> Finished {
        let now_ns = self.now();
        let end_ns = now_ns.min(self.schedule.end_ns());
        let mut in_flight = self.pending.len() as u64;
        let taken = self.schedule.taken();
        self.counters.begin_batch(now_ns);
        for request in self.pending.values() {
            self.counters.record_latency(
                request.operation,
                request.due_ns,
                request.sent_ns,
                now_ns,
            );
        }
        while self.schedule.is_open_loop()
            && let Some(due_ns) = self.schedule.take(end_ns)
        {
            self.counters.never_sent(due_ns, now_ns);
            in_flight += 1;
        }
        let is_gone = |(since_ns, _): &(u64, OriginError)| {
            now_ns.saturating_sub(*since_ns) > nanoseconds(RESTART) && !self.interrupted
        };
        let gone = self.failing.take().filter(is_gone);
        let gone = gone.map(|(_, error)| LoadError::Application(error.to_string()));
        Finished {
            measured: self.counters.finish(now_ns),
            taken,
            due: self.schedule.taken(),
            in_flight,
            began_ns: self.began_ns,
            ended_ns: now_ns,
            fault: self.fault.or(gone),
            interrupted: self.interrupted,
        }
    }
}

fn ticks() -> Interval {
    let mut tick = interval(TICK);
    tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
    tick
}

/// Requests a page, and checks whether it is stale.
async fn view<D: Database>(
    server: &Arc<AppServer<D>>,
    key: &PageKey,
    limit: Duration,
    statistics: &Statistics,
) -> Answered {
    let newest = statistics.newest(key.number);
    let view = timeout(limit, server.view(key, limit)).await;
    let (tier, result) = view.unwrap_or((Tier::Database, Err(Failure::Timeout)));
    let shown = result.as_ref().ok().and_then(|page| page.version);
    Answered {
        id: 0,
        ended_ns: 0,
        tier: Some(tier),
        stale: newest.and_then(|newest| newest.age_if_missing(shown, Instant::now())),
        result: result.map(|_| ()),
    }
}

async fn update<D: Database>(
    server: &Arc<AppServer<D>>,
    key: &PageKey,
    limit: Duration,
) -> Answered {
    let update = timeout(limit, server.update(key, limit)).await;
    Answered {
        id: 0,
        ended_ns: 0,
        tier: None,
        stale: None,
        result: update.unwrap_or(Err(Failure::Timeout)),
    }
}

/// The name of errors that the database explains.
const DATABASE: &[u8] = b"database";

/// Returns the name under which an error of the database is counted.
fn kind(error: &OriginError) -> &'static [u8] {
    match error {
        OriginError::NoRow(_) => b"no_row",
        OriginError::TooManyWaiting(_) => b"no_connection",
        _ => DATABASE,
    }
}

/// Distributes requests over the application servers.
struct Balancer {
    balance: Balance,
    servers: u64,
    turn: u64,
    stream: Stream,
}

impl Balancer {
    fn new(balance: Balance, traffic: &PhaseTraffic<'_>, servers: usize) -> Self {
        Self {
            balance,
            servers: servers.max(1) as u64,
            turn: 0,
            stream: Stream::of_numbers(traffic.seed, traffic.repetition, traffic.phase, 0),
        }
    }

    /// Returns the number of the server that gets the next request, which is for the page `key`.
    fn server(&mut self, key: u64) -> usize {
        let number = match self.balance {
            Balance::RoundRobin => {
                self.turn += 1;
                (self.turn - 1) % self.servers
            }
            Balance::Random => below(self.stream.word(), self.servers).0,
            Balance::ByKey => mix(key) % self.servers,
        };
        number as usize
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture::settings;
    use crate::local_cache::LocalCache;
    use crate::origin::{Answer, Page};
    use cachebench_model::plan::{
        CachePlace, KeySpace, Load, Operation, PhaseEnd, Rate, Template, Values,
    };
    use cachebench_support::test_runtime::limited;

    const LIMITS: Limits = Limits {
        reply: Duration::from_secs(20),
        unreachable: Duration::from_secs(20),
        drain: Duration::from_secs(20),
    };

    /// A database that has stopped, or one that never answers.
    #[derive(Debug, Clone, Copy, PartialEq)]
    enum Trouble {
        Stopped,
        Silent,
    }

    impl Database for Trouble {
        async fn page(&self, _key: u64) -> Answer<Page> {
            if *self == Self::Silent {
                std::future::pending::<()>().await;
            }
            Answer {
                result: Err(OriginError::Connection("it has stopped".to_owned())),
                waited: Duration::ZERO,
                took: Duration::ZERO,
            }
        }

        async fn update(&self, _key: u64) -> Answer<Option<u64>> {
            std::future::pending().await
        }
    }

    /// Runs a phase with 1000 page views per second, and up to 5 at the same time.
    fn run(trouble: Trouble, until: PhaseEnd, limits: Limits) -> Finished {
        let settings = settings(CachePlace::None);
        let load = Load {
            until,
            pace: Rate::Constant(1000.0),
            clients: 5,
            ..Load::of(vec![Operation::get()], 0..10)
        };
        let keys = KeySpace {
            name: Template::numbered(""),
            count: 10,
            spaces: Vec::new(),
        };
        let traffic = PhaseTraffic {
            key_traffic: None,
            births: None,
            load: &load,
            keys: &keys,
            values: &Values::Template(Template::numbered("")),
            seed: 1,
            repetition: 0,
            phase: 0,
            workers: 1,
        };
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()
            .unwrap();
        let statistics = Arc::new(Statistics::new(1, Duration::ZERO).unwrap());
        let local = Arc::new(LocalCache::new(None));
        let server = AppServer::new(&settings, trouble, local, None, Arc::clone(&statistics));
        let servers = [Arc::new(server)];
        let (handle, origin) = (runtime.handle().clone(), Instant::now());
        runtime.block_on(async {
            let balance = settings.balance;
            let phase = Phase::new(
                &servers,
                balance,
                &statistics,
                &handle,
                traffic,
                limits,
                origin,
            );
            let finished = limited(phase.unwrap().run(&StopFlag::new(), &mut |_| ())).await;
            finished.unwrap()
        })
    }

    #[test]
    fn a_database_that_has_stopped_ends_the_phase_with_its_error() {
        let unreachable = Duration::from_millis(20);
        let limits = Limits {
            unreachable,
            ..LIMITS
        };
        let finished = run(Trouble::Stopped, PhaseEnd::Count(u64::MAX), limits);
        assert!(
            finished
                .fault
                .unwrap()
                .to_string()
                .contains("it has stopped")
        );
        let counts = finished.measured.counts;
        assert!(counts.errors > 0 && counts.errors == counts.operations);
    }

    #[test]
    fn requests_without_an_answer_are_timeouts_or_in_flight() {
        let limits = Limits {
            reply: Duration::from_millis(20),
            ..LIMITS
        };
        let finished = run(Trouble::Silent, PhaseEnd::Count(20), limits);
        let counts = finished.measured.counts;
        assert_eq!((counts.errors, counts.operations), (20, 0));
        assert_eq!((finished.due, finished.in_flight), (20, 0));
        let limits = Limits {
            drain: Duration::from_millis(1),
            ..LIMITS
        };
        let until = PhaseEnd::Elapsed(Duration::from_millis(20));
        let finished = run(Trouble::Silent, until, limits);
        assert_eq!(
            (finished.taken, finished.due, finished.in_flight),
            (5, 20, 20)
        );
        assert_eq!(finished.measured.latency.len(), 20);
    }
}
