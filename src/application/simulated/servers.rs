//! How the simulated application servers answer page views and updates.

use std::time::{Duration, Instant};

use foldhash::HashMap;

use super::caches::Caches;
use super::database::{Database, Purpose, Query};
use super::waiting::{Ticket, Waiting};
use crate::origin::{self, OriginError, WAITING_MAX};
use crate::server::Failure;
use crate::statistics::{Statistics, Tier};
use crate::users::Request;
use cachebench_loadgen::schedule::nanoseconds;
use cachebench_model::plan::{self, CachePlace, OnWrite, Plan};
use cachebench_model::server_memory::ServerMemory;
use cachebench_traffic::rng::derive;

/// The response times of a hit in a local cache, and of one in a shared cache in the same network.
const LOCAL_NS: u64 = 20_000;
const SHARED_NS: u64 = 200_000;

/// The response to a request. It reaches the user after `delay_ns`.
pub(super) struct Answer {
    pub(super) request: Request,
    pub(super) tier: Option<Tier>,
    pub(super) failure: Option<Box<Failure>>,
    pub(super) delay_ns: u64,
}

#[derive(Debug, Clone, Copy, Default)]
struct Row {
    version: u32,
    changed_ns: u64,
}

pub(super) struct Servers<'a> {
    pub(super) settings: &'a plan::Application,
    pub(super) origin: Instant,
    pub(super) now_ns: u64,
    timeout_ns: u64,
    pub(super) caches: Caches<'a>,
    database: Database,
    /// It ends with the last row that was changed.
    rows: Vec<Row>,
    pub(super) statistics: Statistics,
    pub(super) waiting: Waiting,
    /// The running queries that later misses wait for, by page and application server. The server is `None` under a lock, which all share.
    shared_queries: HashMap<(u32, Option<u32>), u32>,
    /// When each server has last invalidated a page.
    invalidated_ns: HashMap<(u32, u32), u64>,
    /// The answers to requests that have waited, until the caller takes them.
    pub(super) answers: Vec<Answer>,
}

impl<'a> Servers<'a> {
    pub(super) fn new(
        plan: &'a Plan,
        server: ServerMemory,
        repetition: u64,
    ) -> Result<Self, String> {
        let settings = plan
            .application
            .as_deref()
            .ok_or("the workload has no `application`")?;
        let database = Database::new(&settings.origin, settings.servers)?;
        Ok(Self {
            settings,
            origin: Instant::now(),
            now_ns: 0,
            timeout_ns: nanoseconds(plan.timeouts.request),
            caches: Caches::new(
                plan,
                settings,
                &database,
                server,
                derive(plan.seed, &[repetition]),
            )?,
            database,
            rows: Vec::new(),
            statistics: Statistics::new(settings.servers as usize, settings.shortest_ttl())
                .map_err(|error| error.to_string())?,
            waiting: Waiting::default(),
            shared_queries: HashMap::default(),
            invalidated_ns: HashMap::default(),
            answers: Vec::new(),
        })
    }

    pub(super) fn instant(&self) -> Instant {
        self.origin + Duration::from_nanos(self.now_ns)
    }

    #[inline]
    fn row(&self, key: u32) -> Row {
        self.rows.get(key as usize).copied().unwrap_or_default()
    }

    /// Returns the answer if a cache has it.
    #[inline]
    pub(super) fn receive(&mut self, request: Request) -> Option<Answer> {
        let (key, server) = (request.key as u32, request.server);
        self.caches.grow_to(key as usize + 1);
        let newest = self.row(key).version;
        if request.is_update {
            let ticket = self.waiting.add(request, newest);
            self.ask(key, server, Purpose::Update, ticket);
            return None;
        }
        let Some(hit) = self.caches.find(key, server, self.now_ns) else {
            let ticket = self.waiting.add(request, newest);
            self.load(key, server, ticket);
            return None;
        };
        self.count_view(&request, hit.tier, hit.version < newest);
        if hit.is_due {
            self.load(key, server, None);
        }
        Some(Answer {
            request,
            tier: Some(hit.tier),
            failure: None,
            delay_ns: if hit.tier == Tier::Local {
                LOCAL_NS
            } else {
                SHARED_NS
            },
        })
    }

    #[inline]
    fn count_view(&mut self, request: &Request, tier: Tier, is_stale: bool) {
        let stale = is_stale.then(|| {
            (
                Duration::from_nanos(self.now_ns - self.row(request.key as u32).changed_ns),
                self.instant(),
            )
        });
        self.statistics
            .viewed_alone(request.server as usize, tier, stale);
    }

    /// Lets the request with this `ticket` join a query for its page, or starts one.
    fn load(&mut self, key: u32, server: u32, ticket: Ticket) {
        let protection = self.settings.protection;
        let (purpose, among) = match self.caches.is_shared(key, self.now_ns) {
            true if protection.takes_lock() => (Purpose::Locked, None),
            _ if protection.shares_queries() => (Purpose::Flight, Some(server)),
            _ => return self.ask(key, server, Purpose::OwnPage, ticket),
        };
        match self.shared_queries.get(&(key, among)) {
            Some(&number)
                if purpose == Purpose::Locked
                    || self.rows.is_empty()
                    || self.is_current(&self.database[number]) =>
            {
                self.waiting
                    .join(&mut self.database[number].waiters, ticket);
            }
            _ => self.ask(key, server, purpose, ticket),
        }
    }

    fn ask(&mut self, key: u32, server: u32, purpose: Purpose, ticket: Ticket) {
        let mut query = Query {
            key,
            server,
            purpose,
            asked_ns: self.now_ns,
            version: 0,
            waiters: None,
        };
        self.waiting.join(&mut query.waiters, ticket);
        if purpose != Purpose::Update {
            self.statistics.asked(self.instant());
        }
        let Some(number) = self.database.ask(query) else {
            return self.answer(
                ticket,
                Err(Failure::Database(OriginError::TooManyWaiting(WAITING_MAX))),
            );
        };
        if let Some(sharing) = sharing(&query) {
            self.shared_queries.insert(sharing, number);
        }
        self.start_queries(server);
    }

    fn start_queries(&mut self, server: u32) {
        while let Some(number) = self.database.start_next(server, self.now_ns) {
            self.database[number].version = self.row(self.database[number].key).version;
        }
    }

    fn remove(&mut self, number: u32) -> Query {
        let query = self.database.remove(number);
        if let Some(sharing) =
            sharing(&query).filter(|sharing| self.shared_queries.get(sharing) == Some(&number))
        {
            self.shared_queries.remove(&sharing);
        }
        query
    }

    /// Whether the server of `query` has heard of no change of its row since it asked.
    fn is_current(&self, query: &Query) -> bool {
        self.row(query.key).changed_ns <= query.asked_ns
            || self.settings.on_write == OnWrite::Nothing
            || self.settings.cache != CachePlace::Near
                && self
                    .invalidated_ns
                    .get(&(query.key, query.server))
                    .is_none_or(|at_ns| *at_ns <= query.asked_ns)
    }

    /// When the database answers next, or a request times out.
    #[inline]
    pub(super) fn next_ns(&self) -> u64 {
        let timeout_ns = self.waiting.oldest().map_or(u64::MAX, |(_, sent_ns)| {
            sent_ns.saturating_add(self.timeout_ns)
        });
        self.database.next_answer_ns().min(timeout_ns)
    }

    /// Does what is due at [`Self::next_ns`].
    pub(super) fn step(&mut self) {
        self.now_ns = self.next_ns();
        if self.database.next_answer_ns() > self.now_ns {
            let oldest = self.waiting.oldest().and_then(|(ticket, _)| ticket);
            return self.answer(oldest, Err(Failure::Timeout));
        }
        let Some(number) = self.database.answer() else {
            return;
        };
        let query = self.remove(number);
        match query.purpose {
            Purpose::Update => self.commit(&query),
            _ => self.store(&query),
        }
        self.start_queries(query.server);
    }

    fn commit(
        &mut self,
        &Query {
            key,
            server,
            waiters,
            ..
        }: &Query,
    ) {
        self.rows
            .resize(self.rows.len().max(key as usize + 1), Row::default());
        let row = &mut self.rows[key as usize];
        row.version += 1;
        row.changed_ns = self.now_ns;
        let version = row.version;
        self.statistics
            .updated(key.into(), Some(version.into()), self.instant());
        if self.settings.on_write != OnWrite::Nothing {
            self.invalidated_ns.insert((key, server), self.now_ns);
            self.caches.delete_locally(key, server);
        }
        match self.settings.on_write {
            OnWrite::WriteThrough => return self.ask(key, server, Purpose::WriteThrough, waiters),
            OnWrite::Invalidate => self.caches.delete_shared(key, self.now_ns),
            OnWrite::Nothing => {}
        }
        self.answer(waiters, Ok(version));
    }

    fn store(&mut self, query: &Query) {
        let took = self.database.page_time;
        let waited = Duration::from_nanos(self.now_ns - query.asked_ns).saturating_sub(took);
        let answer = origin::Answer {
            result: Ok(Some(query.version.into())),
            waited,
            took,
        };
        self.statistics
            .queried(query.key.into(), answer, self.instant());
        let is_stored = self.is_current(query)
            && self
                .caches
                .store(query.key, query.server, query.version, self.now_ns);
        self.answer_all(query, is_stored);
    }

    /// Other servers get a page only through the cache, so without it one of them takes the lock next.
    fn answer_all(&mut self, query: &Query, is_stored: bool) {
        if query.purpose == Purpose::WriteThrough && !is_stored {
            self.caches.delete_shared(query.key, self.now_ns);
            return self.answer(query.waiters, Ok(query.version));
        }
        for ticket in self.waiting.of_list(query.waiters) {
            match self.waiting.get(ticket).map(|waiter| waiter.request.server) {
                Some(server) if !is_stored && server != query.server => {
                    self.load(query.key, server, ticket)
                }
                _ => self.answer(ticket, Ok(query.version)),
            }
        }
    }

    /// `result` has the version of the page that the request gets.
    fn answer(&mut self, ticket: Ticket, result: Result<u32, Failure>) {
        let Some(waiter) = self.waiting.take(ticket) else {
            return;
        };
        let tier = (!waiter.request.is_update).then_some(Tier::Database);
        if let Some(tier) = tier {
            self.count_view(
                &waiter.request,
                tier,
                result.as_ref().is_ok_and(|shown| *shown < waiter.version),
            );
        }
        let delay_ns = if result.is_ok() && self.settings.cache.is_shared() {
            SHARED_NS
        } else {
            0
        };
        self.answers.push(Answer {
            request: waiter.request,
            tier,
            failure: result.err().map(Box::new),
            delay_ns,
        });
    }
}

/// Under which name further requests find `query`, if they may join it.
fn sharing(query: &Query) -> Option<(u32, Option<u32>)> {
    match query.purpose {
        Purpose::Locked => Some((query.key, None)),
        Purpose::Flight => Some((query.key, Some(query.server))),
        Purpose::OwnPage | Purpose::Update | Purpose::WriteThrough => None,
    }
}
