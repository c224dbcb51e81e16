//! The users of an application in one phase: when they send which request, and what they count. Runs and simulations share this.

use std::collections::VecDeque;
use std::io;

use super::server::Failure;
use super::statistics::Tier;
use crate::origin::OriginError;
use cachebench_loadgen::counters::WorkerCounters;
use cachebench_loadgen::schedule::{Schedule, nanoseconds};
use cachebench_loadgen::{KeyHistory, LoadError, PhaseProgress, PhaseResult};
use cachebench_model::plan::{self, Balance, Effect, Load};
use cachebench_traffic::Stream;
use cachebench_traffic::phase::phase_traffic::PhaseTraffic;
use cachebench_traffic::phase::requested_keys::RegeneratedRequests;
use cachebench_traffic::rng::{below, mix};

/// At least so many requests are drawn before they are sent.
const AHEAD: usize = 12;

/// The name of errors that the database explains.
const DATABASE: &[u8] = b"database";

/// A request that was sent to an application server.
#[derive(Debug, Clone, Copy)]
pub(super) struct Request {
    pub(super) key: u64,
    due_ns: u64,
    pub(super) sent_ns: u64,
    /// The number of the application server.
    pub(super) server: u32,
    operation: u16,
    pub(super) is_update: bool,
}

pub(super) struct Users<'a> {
    load: &'a Load,
    pub(super) began_ns: u64,
    pub(super) schedule: Schedule,
    pub(super) counters: WorkerCounters,
    requests: RegeneratedRequests,
    /// The next keys with their operations. Drawing many at once lets the processor load their memory together.
    drawn: VecDeque<(u64, usize)>,
    balancer: Balancer,
    objective_ns: u64,
    /// The number of requests that were answered within the objective.
    in_time: u64,
    /// The number of requests without an answer.
    pub(super) waiting: u64,
    /// The time since which no request could be sent, because there were already too many without an answer.
    full_since_ns: Option<u64>,
}

impl<'a> Users<'a> {
    pub(super) fn new(
        settings: &plan::Application,
        traffic: &PhaseTraffic<'a>,
        began_ns: u64,
    ) -> Result<Self, LoadError> {
        let arrivals = Stream::of_arrivals(traffic.seed, traffic.repetition, traffic.phase);
        let schedule = Schedule::of_load(traffic.load, arrivals, began_ns, 0, 1);
        let mut counters =
            WorkerCounters::new(&traffic.load.operations, schedule.is_open_loop(), began_ns)
                .map_err(|error| io::Error::other(error.to_string()))?;
        counters.count_by_key_space(traffic.keys);
        Ok(Self {
            load: traffic.load,
            began_ns,
            schedule,
            counters,
            requests: RegeneratedRequests::of(traffic, &[u64::MAX]),
            drawn: VecDeque::new(),
            balancer: Balancer::new(settings.balance, traffic, settings.servers as usize),
            objective_ns: nanoseconds(settings.objective),
            in_time: 0,
            waiting: 0,
            full_since_ns: None,
        })
    }

    /// Whether every client has a request in flight.
    #[inline]
    pub(super) fn are_busy(&self) -> bool {
        self.waiting >= u64::from(self.load.clients.max(1))
    }

    fn draw(&mut self) {
        for _ in 0..4 * AHEAD {
            let key = self.requests.next().map_or(0, |(key, _)| key);
            self.drawn.push_back((key, self.requests.operation()));
        }
    }

    /// The key of a request that is sent soon.
    #[inline]
    pub(super) fn coming_key(&self) -> Option<u64> {
        Some(self.drawn.get(AHEAD - 1)?.0)
    }

    /// Sends the next request, if its time has come and a client is free.
    #[inline]
    pub(super) fn send(&mut self, now_ns: u64) -> Option<Request> {
        if self.are_busy() {
            if self.schedule.owed(now_ns) > 0 {
                self.full_since_ns.get_or_insert(now_ns);
            }
            return None;
        }
        let Some(due_ns) = self.schedule.take(now_ns) else {
            self.full_since_ns = None;
            return None;
        };
        self.counters.sent(due_ns, self.full_since_ns, now_ns);
        self.waiting += 1;
        if self.drawn.len() <= AHEAD {
            self.draw();
        }
        let (key, operation) = self.drawn.pop_front()?;
        let effect = self
            .load
            .operations
            .get(operation)
            .map(|operation| operation.effect);
        Some(Request {
            key,
            due_ns,
            sent_ns: now_ns,
            server: self.balancer.server(key) as u32,
            operation: operation as u16,
            is_update: matches!(effect, Some(Effect::Write | Effect::Alter | Effect::Delete)),
        })
    }

    /// Counts the answer to `request`. `tier` says where a page was found, and is `None` for an update.
    #[inline]
    pub(super) fn count(
        &mut self,
        request: &Request,
        tier: Option<Tier>,
        result: Result<(), &Failure>,
        ended_ns: u64,
    ) {
        let Request {
            key,
            operation,
            due_ns,
            sent_ns,
            ..
        } = *request;
        self.waiting -= 1;
        self.counters
            .record_latency(operation, due_ns, sent_ns, ended_ns);
        if let Some(tier) = tier {
            self.counters.read(tier != Tier::Database);
            self.counters.read_of(key, tier != Tier::Database);
        }
        match result {
            Ok(()) => {
                self.counters.answered(operation);
                self.in_time += u64::from(ended_ns.saturating_sub(due_ns) <= self.objective_ns);
            }
            Err(Failure::Timeout) => self.counters.error(b"timeout"),
            Err(Failure::Database(error)) => {
                self.counters.answered(operation);
                match error {
                    OriginError::NoRow(_) => self.counters.error(b"no_row"),
                    OriginError::TooManyWaiting(_) => self.counters.error(b"no_connection"),
                    _ => self.counters.error_with_text(DATABASE, &error.to_string()),
                }
            }
        }
    }

    pub(super) fn so_far(&self, now_ns: u64) -> PhaseProgress {
        PhaseProgress {
            elapsed_ns: now_ns - self.began_ns,
            due: self.schedule.taken(),
            ..self.counters.so_far()
        }
    }

    pub(super) fn share_done(&self, now_ns: u64) -> f64 {
        let by_time =
            (now_ns - self.began_ns) as f64 / (self.schedule.end_ns() - self.began_ns) as f64;
        by_time
            .max(self.schedule.taken() as f64 / self.load.until.count().unwrap_or(u64::MAX) as f64)
    }

    /// Whether no further request will be sent.
    pub(super) fn are_done(&mut self, now_ns: u64) -> bool {
        self.schedule.is_spent()
            || now_ns >= self.schedule.end_ns() && self.schedule.owed(u64::MAX) == 0
    }

    /// Records the latencies of the `unanswered` requests and of those that were never sent. Returns the results as far as the users
    /// see them, and the number of requests that failed or were slow.
    pub(super) fn finish(
        mut self,
        unanswered: impl Iterator<Item = Request>,
        now_ns: u64,
    ) -> (PhaseResult, u64) {
        let end_ns = now_ns.min(self.schedule.end_ns());
        let (taken, mut in_flight) = (self.schedule.taken(), self.waiting);
        self.counters.begin_batch(now_ns);
        for request in unanswered {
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
        let result = PhaseResult {
            measured: self.counters.finish(now_ns),
            taken: vec![taken],
            due: self.schedule.taken(),
            in_flight,
            began_ns: self.began_ns,
            ended_ns: now_ns,
            heard: None,
            application: None,
            known: KeyHistory::default(),
            workers: 1,
            cpu_s: 0.0,
            delayed_s: 0.0,
            spin_s: 0.0,
            reconnects: 0,
            fault: None,
            interrupted: false,
        };
        (result, self.schedule.taken() - self.in_time)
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
