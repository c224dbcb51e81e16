//! The application servers between the users and a database, and their caches.
//!
//! The requests of a phase are page views and updates. [`phase`] sends them, [`server`] answers them with the help of a
//! [`local_cache`], a [`shared_cache`] and the database, [`single_flight`] prevents that several requests query the same
//! page at the same time, [`staleness`] recognizes old pages, and [`statistics`] counts everything. [`simulated`] computes the
//! same in virtual time.

mod cached_page;
#[cfg(test)]
mod fixture;
mod lifetime;
mod local_cache;
mod memory;
pub mod origin;
mod phase;
mod recent_pages;
mod server;
mod shared_cache;
mod shared_contents;
pub mod simulated;
mod single_flight;
mod staleness;
mod statistics;
mod users;

use std::io;
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use tokio::runtime::Handle;
use tokio::sync::oneshot;

use crate::origin::{Origin, Pool};
use cachebench_loadgen::{
    Access, Limits, LoadError, PhaseProgress, PhaseResult, StopFlag, ThreadUsage,
};
use cachebench_model::plan;
use cachebench_model::plan::{CachePlace, KeySpace};
use cachebench_model::recording::application::ApplicationRecord;
use cachebench_support::threads::runtime;
use cachebench_traffic::KeyNames;
use cachebench_traffic::phase::phase_traffic::PhaseTraffic;
use cached_page::PageKey;
use lifetime::Lifetime;
use local_cache::LocalCache;
use phase::Phase;
use server::AppServer;
use shared_cache::SharedCache;
use shared_contents::SharedContents;
use statistics::Statistics;

/// The application servers of one repetition, which keep their caches between phases.
pub struct Application {
    settings: plan::Application,
    servers: Vec<Arc<AppServer<Pool>>>,
    statistics: Arc<Statistics>,
    runtime: RuntimeThread,
    shared: Option<SharedTier>,
}

/// The cache that all application servers share.
struct SharedTier {
    access: Access,
    keys: KeySpace,
    /// The memory that the cache servers used before the first phase, in bytes.
    empty_bytes: u64,
}

impl Application {
    /// Starts the application servers, each with its own connections to the database and, if they share one, to the
    /// cache server at `cache`.
    ///
    /// # Errors
    ///
    /// When the database or the cache server cannot be reached.
    pub fn start(
        settings: &plan::Application,
        keys: &KeySpace,
        cache: &Access,
        origin: &Origin,
        seed: u64,
    ) -> Result<Self, LoadError> {
        if settings.cache == CachePlace::Near && cache.cluster.is_some() {
            return Err(LoadError::Application(
                "a cluster cannot tell the application servers of changed pages; use `cache: distributed`, or a single cache server"
                    .to_owned(),
            ));
        }
        let runtime = RuntimeThread::start()?;
        let statistics =
            Statistics::new(settings.servers as usize, settings.shortest_ttl()).map_err(invalid)?;
        let mut application = Self {
            settings: settings.clone(),
            servers: Vec::new(),
            statistics: Arc::new(statistics),
            runtime,
            shared: None,
        };
        for number in 0..u64::from(settings.servers) {
            let database = origin
                .pool()
                .map_err(|error| LoadError::Application(error.to_string()))?;
            let lifetime = |ttl| {
                Lifetime::new(
                    settings,
                    ttl,
                    origin.measured_page_time(),
                    seed ^ number << 32,
                )
            };
            let server = application.server(database, keys, cache, &lifetime)?;
            application.servers.push(Arc::new(server));
        }
        if settings.cache.is_shared() {
            let used_bytes = shared_contents::used_bytes(cache);
            application.shared = Some(SharedTier {
                access: cache.clone(),
                keys: keys.clone(),
                empty_bytes: application.runtime.handle.block_on(used_bytes),
            });
        }
        Ok(application)
    }

    fn server(
        &self,
        database: Pool,
        keys: &KeySpace,
        cache: &Access,
        lifetime: &dyn Fn(Duration) -> Lifetime,
    ) -> Result<AppServer<Pool>, LoadError> {
        let settings = &self.settings;
        let has_local = settings.cache.is_in_application_servers();
        let mut local = LocalCache::new(has_local.then_some(&settings.local));
        local.lifetime = lifetime::of_local_cache(settings, lifetime);
        let local = Arc::new(local);
        let tracked = has_local.then(|| Arc::clone(&local));
        let connect = || {
            let (ttl, limit) = (lifetime(settings.ttl), settings.cache_timeout);
            let statistics = Arc::clone(&self.statistics);
            let shared = Arc::new(SharedCache::new(cache, ttl, limit, tracked, statistics));
            let first = PageKey::new(0, &KeyNames::new(keys));
            self.runtime.handle.block_on(shared.connect(&first.name))?;
            Ok::<_, LoadError>(shared)
        };
        let shared = settings.cache.is_shared().then(connect).transpose()?;
        let statistics = Arc::clone(&self.statistics);
        Ok(AppServer::new(
            settings, database, local, shared, statistics,
        ))
    }

    /// Restarts the application server `number`, counted from 0: its own cache is empty, and its connections to the
    /// cache server are new. This can be called from another thread during a phase.
    pub fn restart(&self, number: usize) {
        let _context = self.runtime.handle.enter();
        if let Some(server) = self.servers.get(number) {
            server.restart();
        }
    }

    /// Returns the CPU time of the application servers and of the calling thread.
    fn usage(&self) -> ThreadUsage {
        let servers = self.runtime.handle.spawn(async { ThreadUsage::now() });
        let servers = self.runtime.handle.block_on(servers);
        ThreadUsage::now() + servers.unwrap_or_default()
    }

    /// Adds the contents of all caches to the record.
    fn with_memory(&self, mut record: ApplicationRecord) -> ApplicationRecord {
        let (mut shared, mut shared_bytes) = (SharedContents::default(), 0);
        if let Some(tier) = &self.shared {
            let contents = shared_contents::read(&tier.access, &tier.keys);
            shared = self.runtime.handle.block_on(contents);
            shared_bytes = shared.used_bytes.saturating_sub(tier.empty_bytes);
        }
        // The local caches are read last, so that the last changes that the cache server reports have arrived.
        let now = Instant::now();
        let contents = self.servers.iter().map(|server| server.local.contents(now));
        let local: Vec<_> = contents.collect();
        memory::add_to(
            &mut record,
            self.settings.cache,
            &local,
            &shared.pages,
            shared_bytes,
        );
        record
    }
}

impl Application {
    /// Sends the requests of a phase and counts the answers. Operations that write are updates of a row, all others are
    /// page views. `clients` is the maximum number of requests without an answer. All times are relative to `origin`.
    /// The requests are generated by a single worker, whatever `traffic` says.
    ///
    /// # Errors
    ///
    /// When the phase could not start. Later errors are part of the result.
    pub fn serve(
        &self,
        traffic: PhaseTraffic<'_>,
        limits: Limits,
        origin: Instant,
        interrupt: &StopFlag,
        progress: &mut dyn FnMut(&PhaseProgress),
    ) -> Result<PhaseResult, LoadError> {
        let traffic = PhaseTraffic {
            workers: 1,
            ..traffic
        };
        let (began, before) = (Instant::now(), self.usage());
        self.statistics.begin(began).map_err(invalid)?;
        let handle = &self.runtime.handle;
        let (finished, slow) = handle.block_on(async {
            let phase = Phase::new(
                &self.servers,
                &self.settings,
                &self.statistics,
                handle,
                traffic,
                limits,
                origin,
            )?;
            phase.run(interrupt, progress).await
        })?;
        let usage = self.usage() - before;
        let mut result = self
            .statistics
            .added_to(finished, slow, origin, Instant::now());
        result.application = result.application.map(|record| self.with_memory(record));
        (result.cpu_s, result.delayed_s) = (usage.cpu_s, usage.delayed_s);
        Ok(result)
    }
}

fn invalid(error: hdrhistogram::errors::CreationError) -> LoadError {
    io::Error::other(error.to_string()).into()
}

/// The thread of the application servers. It also runs between phases, so that no message of the cache server is
/// handled late.
struct RuntimeThread {
    handle: Handle,
    /// Dropping the sender ends the thread.
    stop: Option<oneshot::Sender<()>>,
    thread: Option<thread::JoinHandle<()>>,
}

impl RuntimeThread {
    fn start() -> io::Result<Self> {
        let runtime = runtime()?;
        let handle = runtime.handle().clone();
        let (stop, stopped) = oneshot::channel::<()>();
        let serve = move || {
            // The channel is closed when the application is dropped.
            let _ = runtime.block_on(stopped);
        };
        let thread = thread::Builder::new().name("application".to_owned());
        Ok(Self {
            handle,
            stop: Some(stop),
            thread: Some(thread.spawn(serve)?),
        })
    }
}

impl Drop for RuntimeThread {
    fn drop(&mut self) {
        self.stop = None;
        if let Some(thread) = self.thread.take() {
            // A panic of a task does not reach the thread.
            let _ = thread.join();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use embedded_server::{Options, Server};

    use super::fixture::settings;
    use super::*;
    use cachebench_model::plan::{
        KeyDistribution, Load, Operation, PhaseEnd, Rate, Template, Values,
    };
    use cachebench_model::recording::application::ApplicationServer;

    const REQUESTS: u64 = 600;
    const PRODUCTS: u64 = 50;
    const LIMITS: Limits = Limits {
        reply: Duration::from_secs(20),
        unreachable: Duration::from_secs(20),
        drain: Duration::from_secs(20),
    };

    fn keys() -> KeySpace {
        KeySpace {
            name: Template::numbered("product:"),
            count: PRODUCTS,
            spaces: Vec::new(),
        }
    }

    fn load() -> Load {
        let share = |operation, share| Operation { share, ..operation };
        let operations = vec![
            share(Operation::get(), 0.95),
            share(Operation::set(false), 0.05),
        ];
        Load {
            until: PhaseEnd::Count(REQUESTS),
            pace: Rate::Poisson(1000.0),
            order: KeyDistribution::Zipfian { exponent: 0.9 },
            clients: 100,
            ..Load::of(operations, 0..PRODUCTS)
        }
    }

    /// Runs the same phase with the cache in each place, and checks the counters against each other.
    #[test]
    fn each_place_of_the_cache_gets_the_same_requests() {
        let keys = keys();
        let (load, values) = (load(), Values::Template(Template::numbered("")));
        let mut all_updates = Vec::new();
        for place in [
            CachePlace::None,
            CachePlace::Local,
            CachePlace::Global,
            CachePlace::Near,
        ] {
            let (settings, stop) = (settings(place), StopFlag::new());
            let cache = Server::start(Options::for_tests()).unwrap();
            let access = Access::plain(cache.addr(), LIMITS.reply);
            let origin = Origin::start(&settings.origin, &keys, 1, &stop).unwrap();
            let application = Application::start(&settings, &keys, &access, &origin, 1).unwrap();
            let traffic = PhaseTraffic {
                key_traffic: None,
                births: None,
                load: &load,
                keys: &keys,
                values: &values,
                seed: 1,
                repetition: 0,
                phase: 0,
                workers: 2,
            };
            let result = application
                .serve(traffic, LIMITS, Instant::now(), &stop, &mut |_| ())
                .unwrap();
            assert!(result.fault.is_none(), "{:?}", result.fault);
            assert_eq!((result.due, result.in_flight), (REQUESTS, 0));
            let (counts, record) = (result.measured.counts, result.application.unwrap());
            assert_eq!((counts.operations, counts.errors), (REQUESTS, 0));
            let sum = |count: fn(&ApplicationServer) -> u64| {
                record.servers.iter().map(count).sum::<u64>()
            };
            let (local, shared) = (sum(|one| one.local_hits), sum(|one| one.shared_hits));
            assert_eq!(sum(|one| one.views) + record.updates, REQUESTS);
            assert_eq!(
                (local + shared, sum(|one| one.misses)),
                (counts.hits, counts.misses)
            );
            assert_eq!(
                local > 0,
                matches!(place, CachePlace::Local | CachePlace::Near)
            );
            assert_eq!(
                shared > 0,
                matches!(place, CachePlace::Global | CachePlace::Near)
            );
            assert!(record.queries <= counts.misses && record.cache_errors == 0);
            assert!(record.duplicate_queries < record.queries);
            let in_time = record.timeline.iter().map(|one| one.queries);
            assert_eq!(in_time.sum::<u64>(), record.queries);
            assert_eq!(record.query_time.count, record.queries);
            all_updates.push(record.updates);
            check_memory(place, &record);
            application.restart(0);
            assert!(
                application.servers[0]
                    .local
                    .contents(Instant::now())
                    .is_empty()
            );
        }
        assert!(all_updates[0] > 0 && all_updates.iter().all(|one| *one == all_updates[0]));
    }

    fn check_memory(place: CachePlace, record: &ApplicationRecord) {
        let memory = record.memory;
        match place {
            CachePlace::None => assert_eq!(memory, Default::default()),
            CachePlace::Local => {
                assert!(memory.repeated_bytes > 0 && memory.repeated_bytes <= memory.local_bytes);
                assert_eq!(memory.shared_bytes, 0);
                assert!(
                    record.stale_reads > Some(0),
                    "others are not told of updates"
                );
            }
            CachePlace::Global | CachePlace::Distributed => {
                assert_eq!((memory.local_bytes, memory.largest_loss), (0, 1.0));
                assert!(memory.shared_bytes > memory.distinct_pages * 100);
            }
            CachePlace::Near => {
                assert_eq!(memory.repeated_bytes, memory.local_bytes);
                assert!(memory.distinct_pages <= PRODUCTS && memory.shared_bytes > 0);
            }
        }
    }
}
