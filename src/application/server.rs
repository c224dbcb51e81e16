//! One application server: how it answers page views and updates.
//!
//! Pages are cached aside: a server looks in its own cache, then in the cache server, then in the database, and stores
//! what the database returned. An update changes the database first and then the caches.
//!
//! Between two servers, this order leaves a gap that no cache-aside application can close alone: a server that has read
//! the old row may store it after another server has deleted the page. Then the page stays stale until it expires or
//! changes again. If the cache server reports changes, the gap is only as long as such a message takes.

use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::time::sleep;

use super::cached_page::PageKey;
use super::local_cache::{LeaseToken, LocalCache};
use super::shared_cache::SharedCache;
use super::single_flight::SingleFlight;
use super::statistics::{Statistics, Tier};
use crate::origin::{Answer, OriginError, Page, Pool};
use cachebench_model::plan;
use cachebench_model::plan::{CachePlace, OnWrite, Protection};

/// A server that waits for the query of another one looks for the page so often.
const POLL: Duration = Duration::from_millis(10);
/// A lock must outlast its query, however long that waits for a connection. Its holder removes it.
const LOCK_LENGTH: Duration = Duration::from_secs(3600);

/// The database as an application server uses it. Tests use one whose answers they control.
pub(super) trait Database: Send + Sync + 'static {
    /// Queries the page `key`.
    fn page(&self, key: u64) -> impl Future<Output = Answer<Page>> + Send;

    /// Changes the row of the page `key`, and returns its new version after the commit.
    fn update(&self, key: u64) -> impl Future<Output = Answer<Option<u64>>> + Send;
}

impl Database for Pool {
    fn page(&self, key: u64) -> impl Future<Output = Answer<Page>> + Send {
        self.page(key)
    }

    fn update(&self, key: u64) -> impl Future<Output = Answer<Option<u64>>> + Send {
        self.update(key)
    }
}

/// Why a user gets an error.
#[derive(Debug, Clone)]
pub(super) enum Failure {
    /// The answer took longer than the time limit.
    Timeout,
    /// The database returned an error.
    Database(OriginError),
}

/// An application server with its caches and its connections.
pub(super) struct AppServer<D> {
    database: D,
    place: CachePlace,
    on_write: OnWrite,
    protection: Protection,
    pub(super) local: Arc<LocalCache>,
    shared: Option<Arc<SharedCache>>,
    /// The queries that several requests share; `None` if each request that misses has its own.
    flights: Option<SingleFlight<(u64, LeaseToken), Result<Page, Failure>>>,
    statistics: Arc<Statistics>,
}

impl<D: Database> AppServer<D> {
    /// Creates a server with empty caches. `shared` is the cache server, if the servers share one.
    pub(super) fn new(
        settings: &plan::Application,
        database: D,
        local: Arc<LocalCache>,
        shared: Option<Arc<SharedCache>>,
        statistics: Arc<Statistics>,
    ) -> Self {
        Self {
            database,
            place: settings.cache,
            on_write: settings.on_write,
            protection: settings.protection,
            local,
            shared,
            flights: settings
                .protection
                .shares_queries()
                .then(SingleFlight::default),
            statistics,
        }
    }

    /// Returns a page, and where it was found. Its query goes on if the user gives up, as do the updates of rows.
    pub(super) async fn view(self: &Arc<Self>, key: &PageKey) -> (Tier, Result<Page, Failure>) {
        if let Some(page) = self.local.get(&key.name, Instant::now()) {
            if self.shared.is_none() && self.local.lifetime.refreshes() {
                self.refresh_in_background(key);
            }
            return (Tier::Local, Ok(page));
        }
        if let Some(page) = self.read_shared(key).await {
            if self
                .shared
                .as_ref()
                .is_some_and(|shared| shared.lifetime.refreshes())
            {
                self.refresh_in_background(key);
            }
            return (Tier::Shared, Ok(page));
        }
        (Tier::Database, self.load(key).await)
    }

    fn refresh_in_background(self: &Arc<Self>, key: &PageKey) {
        let (server, key) = (Arc::clone(self), key.clone());
        tokio::spawn(async move {
            if server.is_due(&key).await {
                // Nobody waits for the page, and after a failure the next hit tries again.
                let _ = server.load(&key).await;
            }
        });
    }

    /// Whether a hit on the page starts a query.
    async fn is_due(&self, key: &PageKey) -> bool {
        let (left, lifetime) = match &self.shared {
            Some(shared) => (shared.time_left(&key.name).await, &shared.lifetime),
            None => (
                self.local.time_left(&key.name, Instant::now()),
                &self.local.lifetime,
            ),
        };
        left.is_some_and(|left| lifetime.is_due(left))
    }

    /// Changes the row of a page, and then the caches. The caches are also changed if the user does not wait for the
    /// answer any more.
    pub(super) async fn update(self: &Arc<Self>, key: &PageKey) -> Result<(), Failure> {
        let (server, key) = (Arc::clone(self), key.clone());
        let update = tokio::spawn(async move { server.update_row_and_caches(&key).await });
        update.await.unwrap_or(Err(Failure::Timeout))
    }

    async fn update_row_and_caches(self: &Arc<Self>, key: &PageKey) -> Result<(), Failure> {
        let result = self
            .database
            .update(key.number)
            .await
            .result
            .map_err(Failure::Database);
        if let Ok(version) = &result {
            self.statistics
                .updated(key.number, *version, Instant::now());
        }
        if self.on_write == OnWrite::Nothing {
            return result.map(|_| ());
        }
        // After an error, it is unknown whether the row has changed.
        self.local.invalidate(&key.name);
        if result.is_ok() && self.on_write == OnWrite::WriteThrough {
            let token = self.local.token(&key.name);
            if let Ok((_, true)) = self.query_and_store(key, token).await {
                return Ok(());
            }
        }
        if let Some(shared) = &self.shared {
            shared.delete(&key.name).await;
        }
        result.map(|_| ())
    }

    /// Reads a page from the cache server. If the cache server reports changes, the page is also kept locally.
    async fn read_shared(&self, key: &PageKey) -> Option<Page> {
        let shared = self.shared.as_ref()?;
        let token = self.local.token(&key.name);
        let page = shared.get(&key.name).await?;
        self.local
            .keep(&key.name, page.clone(), token, Instant::now());
        Some(page)
    }

    /// Gets a page from the database and stores it in the caches. This goes on if the user gives up.
    async fn load(self: &Arc<Self>, key: &PageKey) -> Result<Page, Failure> {
        let (server, wanted) = (Arc::clone(self), key.clone());
        let token = self.local.token(&key.name);
        let load = async move { server.query_in_turn(&wanted, token).await };
        // After an invalidation, the token is another one, and so is the query.
        let page = match &self.flights {
            Some(flights) => flights.join((key.number, token), load).await,
            None => tokio::spawn(load).await.ok(),
        };
        page.unwrap_or(Err(Failure::Timeout))
    }

    /// With a lock, only one server queries the page, and the others wait until it is in the cache.
    async fn query_in_turn(&self, key: &PageKey, token: LeaseToken) -> Result<Page, Failure> {
        let shared = match &self.shared {
            Some(shared) if self.protection.takes_lock() => shared,
            _ => return Ok(self.query_and_store(key, token).await?.0),
        };
        loop {
            let has_lock = shared.lock(&key.name, LOCK_LENGTH).await;
            // The last holder of the lock may have stored the page just now.
            let stored = match self.read_shared(key).await {
                Some(_) if has_lock && self.is_due(key).await => None,
                stored => stored,
            };
            let page = match stored {
                Some(page) => Ok(page),
                None if has_lock => self.query_and_store(key, token).await.map(|(page, _)| page),
                None => {
                    sleep(POLL).await;
                    continue;
                }
            };
            if has_lock {
                shared.unlock(&key.name).await;
            }
            return page;
        }
    }

    /// Queries a page and stores it in the caches, unless it has been invalidated since `token` was taken. Returns the
    /// page, and whether it was stored.
    async fn query_and_store(
        &self,
        key: &PageKey,
        token: LeaseToken,
    ) -> Result<(Page, bool), Failure> {
        self.statistics.asked(Instant::now());
        let answer = self.database.page(key.number).await;
        self.statistics
            .queried(key.number, answer.version(), Instant::now());
        let page = answer.result.map_err(Failure::Database)?;
        if !self.local.is_current(token) {
            return Ok((page, false));
        }
        match &self.shared {
            None => self
                .local
                .keep(&key.name, page.clone(), token, Instant::now()),
            Some(shared) => shared.set(&key.name, &page).await,
        }
        if self.place == CachePlace::Near {
            // The cache server reports changes only of pages that were read from it.
            self.read_shared(key).await;
        }
        Ok((page, true))
    }

    /// Empties the server's own cache and opens new connections to the cache server.
    pub(super) fn restart(&self) {
        self.local.clear();
        if let Some(shared) = &self.shared {
            shared.restart();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};

    use embedded_server::embed::cluster::{ClusterOptions, EmbeddedCluster};
    use embedded_server::{Handle, Options, Server};
    use tokio::sync::RwLock;
    use tokio::task::JoinSet;
    use tokio::time::sleep;

    use super::*;
    use crate::fixture::settings;
    use crate::shared_contents::master;
    use cachebench_loadgen::Access;
    use cachebench_loadgen::cluster::Map;
    use cachebench_support::test_runtime::{LIMIT, limited, run};

    /// Rows in memory. While a test holds the write lock of `gate`, queries do not end.
    #[derive(Default)]
    struct Rows {
        version: AtomicU64,
        queries: AtomicU64,
        fails: AtomicBool,
        gate: RwLock<()>,
    }

    impl Rows {
        fn answer<T>(result: Result<T, OriginError>) -> Answer<T> {
            let (waited, took) = (Duration::ZERO, Duration::ZERO);
            Answer {
                result,
                waited,
                took,
            }
        }
    }

    impl Database for Arc<Rows> {
        async fn page(&self, _key: u64) -> Answer<Page> {
            let version = Some(self.version.load(Relaxed));
            self.queries.fetch_add(1, Relaxed);
            let _open = self.gate.read().await;
            let body = b"{}".as_slice().into();
            Rows::answer(match self.fails.load(Relaxed) {
                false => Ok(Page { version, body }),
                true => Err(OriginError::Query("no such table".to_owned())),
            })
        }

        async fn update(&self, _key: u64) -> Answer<Option<u64>> {
            Rows::answer(Ok(Some(self.version.fetch_add(1, Relaxed) + 1)))
        }
    }

    /// Application servers with one database and one cache server.
    struct Shop {
        rows: Arc<Rows>,
        cache: Handle,
        statistics: Arc<Statistics>,
        servers: Vec<Arc<AppServer<Arc<Rows>>>>,
        key: PageKey,
    }

    impl Shop {
        fn open(place: CachePlace, change: impl FnOnce(&mut plan::Application)) -> Self {
            let (minute, mut settings) = (Duration::from_secs(60), settings(place));
            change(&mut settings);
            let cache = Server::start(Options::for_tests()).unwrap();
            let access = Access::plain(cache.addr(), LIMIT);
            let (rows, statistics) = (
                Arc::default(),
                Arc::new(Statistics::new(2, minute).unwrap()),
            );
            Self {
                servers: servers(&settings, &access, &rows, &statistics),
                rows,
                cache,
                statistics,
                key: product(7),
            }
        }

        async fn connect(&self) {
            for server in &self.servers {
                if let Some(shared) = &server.shared {
                    shared.connect(&self.key.name).await.unwrap();
                }
            }
        }

        /// Returns where a server found the page, and the version of the page.
        async fn view(&self, server: usize) -> (Tier, u64) {
            let (tier, page) = self.servers[server].view(&self.key).await;
            (tier, page.unwrap().version.unwrap())
        }

        async fn update(&self, server: usize) {
            self.servers[server].update(&self.key).await.unwrap();
        }

        /// Requests the page until it has this version and comes from this tier.
        async fn view_until(&self, server: usize, expected: (Tier, u64)) {
            while self.view(server).await != expected {
                sleep(Duration::from_millis(1)).await;
            }
        }

        fn cache_errors(&self) -> u64 {
            self.statistics
                .record(Instant::now(), Instant::now())
                .0
                .cache_errors
        }
    }

    fn product(number: u64) -> PageKey {
        let name = format!("product:{number}").into_bytes().into();
        PageKey { number, name }
    }

    /// Creates two application servers.
    fn servers(
        settings: &plan::Application,
        access: &Access,
        rows: &Arc<Rows>,
        statistics: &Arc<Statistics>,
    ) -> Vec<Arc<AppServer<Arc<Rows>>>> {
        let place = settings.cache;
        let server = |_| {
            let has_local = matches!(place, CachePlace::Local | CachePlace::Near);
            let local = Arc::new(LocalCache::new(has_local.then_some(&settings.local)));
            let tracked = (place == CachePlace::Near).then(|| Arc::clone(&local));
            let shared = (place != CachePlace::Local).then(|| {
                let (ttl, limit) = (settings.ttl, settings.cache_timeout);
                Arc::new(SharedCache::new(
                    access,
                    ttl,
                    limit,
                    tracked,
                    Arc::clone(statistics),
                ))
            });
            let (rows, statistics) = (Arc::clone(rows), Arc::clone(statistics));
            Arc::new(AppServer::new(settings, rows, local, shared, statistics))
        };
        (0..2).map(server).collect()
    }

    #[test]
    fn an_update_during_a_query_wins_over_the_old_row() {
        for (place, single_flight) in [
            (CachePlace::Local, true),
            (CachePlace::Local, false),
            (CachePlace::Global, true),
            (CachePlace::Near, true),
        ] {
            let shop = Shop::open(place, |settings| {
                settings.protection = Protection::of_flag(single_flight)
            });
            run(async {
                shop.connect().await;
                let closed = shop.rows.gate.write().await;
                let (server, key) = (Arc::clone(&shop.servers[0]), shop.key.clone());
                let before = tokio::spawn(async move { server.view(&key).await.1 });
                while shop.rows.queries.load(Relaxed) == 0 {
                    sleep(Duration::from_millis(1)).await;
                }
                shop.update(0).await;
                let (server, key) = (Arc::clone(&shop.servers[0]), shop.key.clone());
                let after = tokio::spawn(async move { server.view(&key).await.1 });
                while shop.rows.queries.load(Relaxed) == 1 {
                    sleep(Duration::from_millis(1)).await;
                }
                drop(closed);
                assert_eq!(before.await.unwrap().unwrap().version, Some(0));
                assert_eq!(after.await.unwrap().unwrap().version, Some(1), "{place:?}");
                assert_eq!(shop.view(0).await.1, 1, "{place:?}");
            });
        }
    }

    /// The cache server has no page to delete when the row changes, but the other server must still be told.
    #[test]
    fn near_caches_are_told_of_an_update_during_their_query() {
        let shop = Shop::open(CachePlace::Near, |_| ());
        run(async {
            shop.connect().await;
            let closed = shop.rows.gate.write().await;
            let (server, key) = (Arc::clone(&shop.servers[1]), shop.key.clone());
            let before = tokio::spawn(async move { server.view(&key).await.1 });
            while shop.rows.queries.load(Relaxed) == 0 {
                sleep(Duration::from_millis(1)).await;
            }
            let token = shop.servers[1].local.token(&shop.key.name);
            shop.update(0).await;
            while shop.servers[1].local.is_current(token) {
                sleep(Duration::from_millis(1)).await;
            }
            drop(closed);
            assert_eq!(before.await.unwrap().unwrap().version, Some(0));
            assert_eq!(shop.view(0).await, (Tier::Database, 1));
            assert_eq!(shop.view(1).await.1, 1);
        });
    }

    #[test]
    fn near_caches_are_told_of_updates_by_other_servers() {
        for on_write in [OnWrite::Invalidate, OnWrite::WriteThrough] {
            let shop = Shop::open(CachePlace::Near, |settings| settings.on_write = on_write);
            run(async {
                shop.connect().await;
                for version in 0..20 {
                    shop.view_until(0, (Tier::Local, version)).await;
                    shop.view_until(1, (Tier::Local, version)).await;
                    shop.update(version as usize % 2).await;
                }
                assert_eq!(shop.cache_errors(), 0);
            });
        }
    }

    #[test]
    fn local_caches_stay_stale_after_updates_by_other_servers() {
        let shop = Shop::open(CachePlace::Local, |_| ());
        run(async {
            assert_eq!(shop.view(1).await, (Tier::Database, 0));
            shop.update(0).await;
            assert_eq!(shop.view(0).await, (Tier::Database, 1));
            assert_eq!(shop.view(1).await, (Tier::Local, 0));
        });
    }

    #[test]
    fn a_written_page_is_in_the_cache_or_deleted_as_planned() {
        for (on_write, tier) in [
            (OnWrite::Invalidate, Tier::Database),
            (OnWrite::WriteThrough, Tier::Shared),
        ] {
            let shop = Shop::open(CachePlace::Global, |settings| settings.on_write = on_write);
            run(async {
                shop.connect().await;
                assert_eq!(shop.view(0).await, (Tier::Database, 0));
                assert_eq!(shop.view(1).await, (Tier::Shared, 0));
                shop.update(0).await;
                assert_eq!(shop.view(1).await, (tier, 1));
            });
        }
    }

    #[test]
    fn without_single_flight_every_miss_is_a_query() {
        for (single_flight, queries) in [(true, 1), (false, 20)] {
            let shop = Shop::open(CachePlace::Local, |settings| {
                settings.protection = Protection::of_flag(single_flight);
            });
            run(async {
                let closed = shop.rows.gate.write().await;
                shop.rows.fails.store(true, Relaxed);
                let mut views = JoinSet::new();
                for _ in 0..20 {
                    let (server, key) = (Arc::clone(&shop.servers[0]), shop.key.clone());
                    views.spawn(async move { server.view(&key).await.1 });
                }
                while shop.rows.queries.load(Relaxed) < queries {
                    sleep(Duration::from_millis(1)).await;
                }
                drop(closed);
                let pages = views.join_all().await;
                let failed = |page: &Result<_, _>| matches!(page, Err(Failure::Database(_)));
                assert!(pages.iter().all(failed));
                assert_eq!(shop.rows.queries.load(Relaxed), queries);
            });
        }
    }

    #[test]
    fn a_cache_server_that_does_not_answer_is_skipped_until_it_does() {
        let shop = Shop::open(CachePlace::Global, |settings| {
            settings.cache_timeout = Duration::from_millis(100);
        });
        run(async {
            // On a busy machine, the cache server may miss the short time limit even before the pause.
            shop.view_until(0, (Tier::Shared, 0)).await;
            let errors = shop.cache_errors();
            let pause = shop.cache.pause().unwrap();
            for _ in 0..100 {
                assert_eq!(shop.view(0).await, (Tier::Database, 0));
            }
            let waited = shop.cache_errors() - errors;
            assert_eq!(waited, 1, "only the first request waits");
            drop(pause);
            shop.view_until(0, (Tier::Shared, 0)).await;
        });
    }

    #[test]
    fn near_caches_are_emptied_when_the_connection_is_lost() {
        let mut shop = Shop::open(CachePlace::Near, |_| ());
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()
            .unwrap();
        runtime.block_on(limited(async {
            shop.connect().await;
            shop.view_until(0, (Tier::Local, 0)).await;
        }));
        shop.cache.restart().unwrap();
        // Nobody tells the server of this change.
        shop.rows.version.store(1, Relaxed);
        runtime.block_on(limited(shop.view_until(0, (Tier::Local, 1))));
    }

    #[test]
    fn a_dead_node_of_a_cluster_affects_only_its_own_pages() {
        let folder = tempfile::tempdir().unwrap();
        let mut cluster = EmbeddedCluster::start(&ClusterOptions {
            replicas: 0,
            ..ClusterOptions::in_folder(folder.path())
        })
        .unwrap();
        let nodes = cluster.addresses();
        let slots = [0..=5460, 5461..=10_922, 10_923..=16_383];
        let shards: Vec<_> = slots.into_iter().zip(nodes.iter().copied()).collect();
        let mut access = Access::plain(nodes[1], LIMIT);
        access.cluster = Map::new(&shards).map(Arc::new);
        let (rows, statistics) = (Arc::default(), Arc::new(Statistics::new(2, LIMIT).unwrap()));
        let servers = servers(
            &settings(CachePlace::Distributed),
            &access,
            &rows,
            &statistics,
        );
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()
            .unwrap();
        let tiers = |server: usize| {
            runtime.block_on(async {
                let mut tiers = Vec::new();
                for number in 0..30 {
                    let key = product(number);
                    tiers.push((
                        master(&access, &key.name),
                        servers[server].view(&key).await.0,
                    ));
                }
                tiers
            })
        };
        // The connections are opened in the background.
        let began = Instant::now();
        while tiers(0)
            .iter()
            .chain(&tiers(1))
            .any(|(_, tier)| *tier != Tier::Shared)
        {
            assert!(began.elapsed() < LIMIT, "a connection was not opened");
        }
        cluster.kill(0);
        for (node, tier) in tiers(0) {
            let expected = if node == 0 {
                Tier::Database
            } else {
                Tier::Shared
            };
            assert_eq!(tier, expected, "on node {node}");
        }
    }
}
