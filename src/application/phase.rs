//! Sends the requests of a phase to the application servers and counts their answers.
//!
//! This is done on the thread that runs the workload. The application servers run on a thread of their own.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::runtime::Handle;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::time::{Interval, MissedTickBehavior, interval, timeout};

use super::cached_page::PageKey;
use super::server::{AppServer, Database, Failure};
use super::statistics::{Statistics, Tier};
use super::users::{Request, Users};
use crate::origin::OriginError;
use cachebench_loadgen::schedule::{PreciseSleep, nanoseconds};
use cachebench_loadgen::{Limits, LoadError, PhaseProgress, PhaseResult, StopFlag};
use cachebench_model::plan;
use cachebench_traffic::KeyNames;
use cachebench_traffic::phase::phase_traffic::PhaseTraffic;

/// Interval at which the progress is reported.
const TICK: Duration = Duration::from_millis(100);
/// A database that fails for less than this time at the end of a phase may just be restarting.
const RESTART: Duration = Duration::from_secs(1);

/// A phase that is running.
pub(super) struct Phase<'a, D> {
    servers: &'a [Arc<AppServer<D>>],
    statistics: &'a Arc<Statistics>,
    /// The runtime of the application servers.
    runtime: &'a Handle,
    users: Users<'a>,
    limits: Limits,
    /// The zero point of all times.
    origin: Instant,
    names: KeyNames,
    /// The requests without an answer, by their number.
    pending: HashMap<u64, Request>,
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
        settings: &plan::Application,
        statistics: &'a Arc<Statistics>,
        runtime: &'a Handle,
        traffic: PhaseTraffic<'a>,
        limits: Limits,
        origin: Instant,
    ) -> Result<Self, LoadError> {
        Ok(Self {
            servers,
            statistics,
            runtime,
            users: Users::new(settings, &traffic, nanoseconds(origin.elapsed()))?,
            limits,
            origin,
            names: KeyNames::new(traffic.keys),
            pending: HashMap::new(),
            closing: false,
            patience: limits.drain,
            failing: None,
            fault: None,
            interrupted: false,
        })
    }

    /// Sends the requests at their scheduled times until the phase is over. Returns what [`Users::finish`] does.
    pub(super) async fn run(
        mut self,
        interrupt: &StopFlag,
        progress: &mut dyn FnMut(&PhaseProgress),
    ) -> Result<(PhaseResult, u64), LoadError> {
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
                    } else if self.now() >= self.users.schedule.end_ns() {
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
        while !self.closing
            && let Some(request) = self.users.send(now_ns)
        {
            self.send(request, answers.clone());
        }
    }

    fn send(&mut self, request: Request, answers: UnboundedSender<Answered>) {
        let id = self.users.schedule.taken();
        self.pending.insert(id, request);
        let Some(server) = self.servers.get(request.server as usize).cloned() else {
            return;
        };
        let (key, limit) = (PageKey::new(request.key, &self.names), self.limits.reply);
        let (statistics, origin) = (Arc::clone(self.statistics), self.origin);
        self.runtime.spawn(async move {
            let mut answer = match request.is_update {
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
        self.users.counters.begin_batch(self.now());
        self.count(first);
        while let Ok(next) = others.try_recv() {
            self.count(next);
        }
        self.users.counters.end_batch();
    }

    fn count(&mut self, answer: Answered) {
        let Some(request) = self.pending.remove(&answer.id) else {
            return;
        };
        self.users.count(
            &request,
            answer.tier,
            answer.result.as_ref().copied(),
            answer.ended_ns,
        );
        if let Some(tier) = answer.tier {
            let stale = answer.stale.map(|age| (age, Instant::now()));
            self.statistics.viewed(request.server as usize, tier, stale);
        }
        match answer.result {
            Err(Failure::Database(error)) => self.note_failure(error, answer.ended_ns),
            Ok(()) if matches!(answer.tier, None | Some(Tier::Database)) => self.failing = None,
            Ok(()) | Err(Failure::Timeout) => {}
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
        self.users.schedule.end(now_ns);
        self.closing = true;
        self.interrupted = true;
        self.patience = TICK;
    }

    fn is_over(&mut self, now_ns: u64) -> bool {
        let is_done = self.closing || self.users.are_done(now_ns);
        self.fault.is_some() || self.patience.is_zero() || (is_done && self.pending.is_empty())
    }

    /// Returns the next time at which something must be done even if no answer arrives.
    fn next_event(&mut self, now_ns: u64) -> u64 {
        let end_ns = match self.users.schedule.end_ns() {
            end_ns if end_ns > now_ns => end_ns,
            _ => u64::MAX,
        };
        let next_ns = match self.users.are_busy() || self.closing {
            true => None,
            false => self.users.schedule.next_after(now_ns),
        };
        next_ns
            .unwrap_or(u64::MAX)
            .min(end_ns)
            .min(now_ns.saturating_add(nanoseconds(TICK)))
    }

    fn progress(&mut self) -> PhaseProgress {
        let now_ns = self.now();
        let (taken, owed) = (
            self.users.schedule.taken(),
            self.users.schedule.owed(now_ns),
        );
        let in_flight = self.pending.len() as u64;
        PhaseProgress {
            elapsed_ns: now_ns.saturating_sub(self.users.began_ns),
            due: taken + owed,
            requests: taken.saturating_sub(in_flight),
            in_flight,
            owed,
            ..self.users.counters.so_far()
        }
    }

    fn finish(mut self) -> (PhaseResult, u64) {
        let now_ns = self.now();
        let is_gone = |(since_ns, _): &(u64, OriginError)| {
            now_ns.saturating_sub(*since_ns) > nanoseconds(RESTART) && !self.interrupted
        };
        let gone = self.failing.take().filter(is_gone);
        let gone = gone.map(|(_, error)| LoadError::Application(error.to_string()));
        let (mut result, slow) = self.users.finish(self.pending.into_values(), now_ns);
        (result.fault, result.interrupted) = (self.fault.or(gone), self.interrupted);
        (result, slow)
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
    let view = timeout(limit, server.view(key)).await;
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
    let update = timeout(limit, server.update(key)).await;
    Answered {
        id: 0,
        ended_ns: 0,
        tier: None,
        stale: None,
        result: update.unwrap_or(Err(Failure::Timeout)),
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
    fn run(trouble: Trouble, until: PhaseEnd, limits: Limits) -> PhaseResult {
        let settings = plan::Application {
            servers: 1,
            ..settings(CachePlace::None)
        };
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
            let phase = Phase::new(
                &servers,
                &settings,
                &statistics,
                &handle,
                traffic,
                limits,
                origin,
            );
            let finished = limited(phase.unwrap().run(&StopFlag::new(), &mut |_| ())).await;
            finished.unwrap().0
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
            (finished.taken[0], finished.due, finished.in_flight),
            (5, 20, 20)
        );
        assert_eq!(finished.measured.latency.len(), 20);
    }
}
