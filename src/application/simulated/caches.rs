//! The shared cache and the local caches of a simulated application. Of a page, they keep only its version.

use std::sync::Arc;
use std::time::Duration;

use super::database::Database;
use crate::cached_page::PageKey;
use crate::lifetime::{self, Lifetime};
use crate::memory::{self, LocalPages};
use crate::recent_pages::RecentPages;
use crate::statistics::Tier;
use cachebench_loadgen::schedule::nanoseconds;
use cachebench_model::plan::{self, CachePlace, Plan};
use cachebench_model::recording::application::ApplicationRecord;
use cachebench_model::recording::records::Sample;
use cachebench_model::server_memory::ServerMemory;
use cachebench_simulator::masters::{self, Master};
use cachebench_traffic::KeyNames;

/// A cached page. It is missing from `expires_ns` on.
#[derive(Debug, Clone, Copy, Default)]
struct Cached {
    expires_ns: u64,
    version: u32,
    /// The index of the master that has the slot of the page.
    master: u16,
}

pub(super) struct Hit {
    pub(super) tier: Tier,
    pub(super) version: u32,
    /// Whether the hit starts a query in the background.
    pub(super) is_due: bool,
}

pub(super) struct Caches<'a> {
    plan: &'a Plan,
    place: CachePlace,
    names: KeyNames,
    page_bytes: u64,
    /// Empty without a shared cache.
    masters: Vec<Master>,
    /// What the shared cache has of each page.
    shared: Vec<Cached>,
    /// Events stop only the first master.
    down_until_ns: u64,
    /// From this time until `down_until_ns`, the other masters of a cluster refuse their requests too.
    all_down_ns: u64,
    /// Empty without local caches.
    local: Vec<RecentPages<u32, Cached>>,
    shared_lifetime: Lifetime,
    local_lifetime: Lifetime,
}

impl<'a> Caches<'a> {
    pub(super) fn new(
        plan: &'a Plan,
        settings: &plan::Application,
        database: &Database,
        server: ServerMemory,
        seed: u64,
    ) -> Result<Self, String> {
        let lifetime = |ttl| Lifetime::new(settings, ttl, database.page_time, seed);
        let masters = if settings.cache.is_shared() {
            plan.masters()
        } else {
            0
        };
        let servers = if settings.cache.is_in_application_servers() {
            settings.servers
        } else {
            0
        };
        let masters: Result<_, _> = (0..masters).map(|_| Master::new(plan, server)).collect();
        Ok(Self {
            plan,
            place: settings.cache,
            names: KeyNames::new(&plan.keys),
            page_bytes: database.page_bytes,
            masters: masters.map_err(|error| error.to_string())?,
            shared: Vec::new(),
            down_until_ns: 0,
            all_down_ns: u64::MAX,
            local: (0..servers)
                .map(|_| RecentPages::new(settings.local.capacity))
                .collect(),
            shared_lifetime: lifetime(settings.ttl),
            local_lifetime: lifetime::of_local_cache(settings, &lifetime),
        })
    }

    /// Makes room for the pages with numbers below `count`.
    #[inline]
    pub(super) fn grow_to(&mut self, count: usize) {
        for key in self.shared.len()..count {
            let master = match self.masters.len() {
                0 | 1 => 0,
                masters => masters::of_name(&PageKey::new(key as u64, &self.names).name, masters),
            };
            self.shared.push(Cached {
                master: master as u16,
                ..Cached::default()
            });
        }
    }

    #[inline]
    pub(super) fn prefetch(&self, key: u64) {
        eviction::prefetch::prefetch(self.shared.as_ptr().wrapping_add(key as usize));
    }

    /// Whether the page `key` has a master that answers.
    #[inline]
    pub(super) fn is_shared(&self, key: u32, now_ns: u64) -> bool {
        !self.masters.is_empty()
            && (now_ns >= self.down_until_ns
                || self.shared[key as usize].master > 0 && now_ns < self.all_down_ns)
    }

    #[inline]
    pub(super) fn find(&mut self, key: u32, server: u32, now_ns: u64) -> Option<Hit> {
        let hit = |tier, page: Cached, lifetime: &Lifetime| Hit {
            tier,
            version: page.version,
            is_due: lifetime.refreshes()
                && lifetime.is_due(Duration::from_nanos(page.expires_ns - now_ns)),
        };
        if let Some(local) = self.local.get_mut(server as usize) {
            match local.pages.get(&key) {
                Some(&(page, _)) if now_ns < page.expires_ns => {
                    return Some(hit(Tier::Local, page, &self.local_lifetime));
                }
                Some(_) => local.remove(&key),
                None => {}
            }
        }
        let page = self.shared[key as usize];
        if now_ns >= page.expires_ns || !self.is_shared(key, now_ns) {
            return None;
        }
        self.masters[usize::from(page.master)].read(key, now_ns / 1_000_000);
        self.keep_locally(key, server, page.version, now_ns);
        Some(hit(Tier::Shared, page, &self.shared_lifetime))
    }

    #[inline]
    fn keep_locally(&mut self, key: u32, server: u32, version: u32, now_ns: u64) {
        if let Some(local) = self.local.get_mut(server as usize) {
            let expires_ns = now_ns.saturating_add(nanoseconds(self.local_lifetime.draw()));
            local.insert(
                key,
                Cached {
                    expires_ns,
                    version,
                    master: 0,
                },
                self.names.length(key.into()) as u64 + self.page_bytes,
            );
        }
    }

    /// Returns whether the page is now in a cache.
    pub(super) fn store(&mut self, key: u32, server: u32, version: u32, now_ns: u64) -> bool {
        if !self.masters.is_empty() {
            let (ttl, master) = (
                self.shared_lifetime.draw(),
                self.shared[key as usize].master,
            );
            let lengths = [self.names.length(key.into()) as u64, self.page_bytes];
            // The master counts whole milliseconds, and must not lose the page before its time.
            let ttl_ms = ttl.as_millis() as u64 + 2;
            if !self.is_shared(key, now_ns)
                || !self.masters[usize::from(master)].write(
                    key,
                    lengths,
                    ttl_ms,
                    now_ns / 1_000_000,
                )
            {
                return false;
            }
            self.forget_shared(key);
            self.shared[key as usize] = Cached {
                expires_ns: now_ns.saturating_add(nanoseconds(ttl)),
                version,
                master,
            };
            self.advance_to(now_ns);
        }
        self.keep_locally(key, server, version, now_ns);
        self.place != CachePlace::None
    }

    pub(super) fn delete_locally(&mut self, key: u32, server: u32) {
        if let Some(local) = self.local.get_mut(server as usize) {
            local.remove(&key);
        }
    }

    pub(super) fn delete_shared(&mut self, key: u32, now_ns: u64) {
        if self.is_shared(key, now_ns) {
            self.masters[usize::from(self.shared[key as usize].master)]
                .delete(key, now_ns / 1_000_000);
            self.forget_shared(key);
        }
    }

    /// The cache server tells the local caches of each page that it changes or removes.
    fn forget_shared(&mut self, key: u32) {
        self.shared[key as usize].expires_ns = 0;
        self.local.iter_mut().for_each(|local| local.remove(&key));
    }

    /// Lets the masters find expired pages, and follows what they have removed.
    pub(super) fn advance_to(&mut self, now_ns: u64) {
        for master in 0..self.masters.len() {
            self.masters[master].advance_to(now_ns / 1_000_000);
            while let Some(key) = self.masters[master].take_removed() {
                self.forget_shared(key);
            }
        }
    }

    pub(super) fn restart_server(&mut self, server: u32) {
        self.local.get_mut(server as usize).map(RecentPages::clear);
    }

    pub(super) fn flush(&mut self) {
        (0..self.masters.len()).for_each(|master| self.empty(master));
    }

    fn empty(&mut self, master: usize) {
        self.masters[master].clear();
        let own = self
            .shared
            .iter_mut()
            .filter(|page| usize::from(page.master) == master);
        own.for_each(|page| page.expires_ns = 0);
        self.local.iter_mut().for_each(RecentPages::clear);
    }

    /// A replica takes over with all pages of its master.
    pub(super) fn kill(&mut self, now_ns: u64) {
        self.down_until_ns =
            masters::failover_time(self.plan).map_or(u64::MAX, |time| now_ns + nanoseconds(time));
        self.all_down_ns =
            masters::stop_time(self.plan).map_or(u64::MAX, |time| now_ns + nanoseconds(time));
        if self.down_until_ns == u64::MAX {
            self.empty(0);
        }
    }

    /// A master that is back before a replica has taken over keeps its slots, and has no pages.
    pub(super) fn restart(&mut self, now_ns: u64) {
        if now_ns < self.down_until_ns {
            self.empty(0);
            // A node that answers again in time is never marked as failed.
            if now_ns < self.all_down_ns {
                self.all_down_ns = u64::MAX;
            }
            self.down_until_ns = now_ns + nanoseconds(masters::restart_time(self.plan));
        }
    }

    pub(super) fn sample(&self, at: Duration) -> Sample {
        let states = || self.masters.iter().map(Master::state);
        Sample {
            at_s: at.as_secs_f64(),
            used_memory_bytes: states().map(|state| state.used_memory_bytes).sum::<u64>()
                + self.masters.first().map_or(0, |master| master.empty_bytes),
            keys: states().map(|state| state.keys).sum(),
            evicted_keys: states().map(|state| state.evicted_keys).sum(),
            expired_keys: states().map(|state| state.expired_keys).sum(),
            rss_bytes: 0,
            hits: 0,
            misses: 0,
            cpu_s: 0.0,
        }
    }

    /// Adds the contents of all caches to the record.
    pub(super) fn add_memory(&self, record: &mut ApplicationRecord, now_ns: u64) {
        let name = |key: u32| -> Arc<[u8]> { key.to_le_bytes().into() };
        let alive = |local: &RecentPages<u32, Cached>| -> LocalPages {
            let alive = local
                .pages
                .iter()
                .filter(|(_, (page, _))| now_ns < page.expires_ns);
            alive
                .map(|(key, (_, bytes))| (name(*key), *bytes))
                .collect()
        };
        let shared = (0..)
            .zip(&self.shared)
            .filter(|(_, page)| now_ns < page.expires_ns);
        let shared: Vec<_> = shared
            .map(|(key, page)| (name(key), usize::from(page.master)))
            .collect();
        let shared_bytes = self
            .masters
            .iter()
            .map(|master| master.state().used_memory_bytes)
            .sum();
        memory::add_to(
            record,
            self.place,
            &Vec::from_iter(self.local.iter().map(alive)),
            &shared,
            shared_bytes,
        );
    }
}
