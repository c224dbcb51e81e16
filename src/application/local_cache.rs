//! The cache in the memory of an application server.
//!
//! A page that changes while it is being read must not be kept: the value that was read may be the old one. So a reader
//! takes a [`LeaseToken`] before it reads, and the page is kept only if nobody has invalidated it since. It does not matter
//! whether the invalidation or the value is handled first. The tokens are the leases of Nishtala et al., "Scaling Memcache
//! at Facebook" (NSDI 2013).

use std::collections::hash_map::DefaultHasher;
use std::hash::{Hash as _, Hasher as _};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use super::lifetime::Lifetime;
use super::recent_pages::RecentPages;
use crate::origin::Page;
use cachebench_model::plan;
use cachebench_support::threads::locked;

/// Number of counters for invalidations. Pages with the same counter only prevent each other from being kept for the
/// moment in which one of them is read.
const COUNTERS: usize = 4096;

/// The pages that an application server keeps in its memory, and the invalidations of all pages. Without settings, no
/// page is kept.
#[derive(Debug)]
pub(super) struct LocalCache {
    pub(super) lifetime: Lifetime,
    /// No code that holds the lock can leave the state half changed.
    state: Mutex<State>,
}

#[derive(Debug)]
struct State {
    pages: Option<RecentPages<Arc<[u8]>, Entry>>,
    /// The number of invalidations of the pages that share a counter.
    invalidations: Box<[u64]>,
}

#[derive(Debug, Clone)]
struct Entry {
    page: Page,
    expires: Instant,
}

/// Returns the size of a page with its key in bytes.
fn size(name: &[u8], page: &Page) -> u64 {
    (name.len() + page.body.len()) as u64
}

/// The state of a page before it was read. See the module's documentation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct LeaseToken {
    counter: usize,
    invalidations: u64,
}

impl LocalCache {
    /// Creates an empty cache, or one that never keeps a page.
    pub(super) fn new(settings: Option<&plan::LocalCache>) -> Self {
        Self {
            lifetime: settings
                .map_or(Duration::ZERO, |settings| settings.ttl)
                .into(),
            state: Mutex::new(State {
                pages: settings.map(|settings| RecentPages::new(settings.capacity)),
                invalidations: vec![0; COUNTERS].into(),
            }),
        }
    }

    /// Returns a page that has not expired at `now`.
    pub(super) fn get(&self, name: &[u8], now: Instant) -> Option<Page> {
        let mut state = locked(&self.state);
        let pages = state.pages.as_mut()?;
        let (entry, _) = pages.pages.get(name)?;
        if now < entry.expires {
            return Some(entry.page.clone());
        }
        pages.remove(name);
        None
    }

    pub(super) fn time_left(&self, name: &[u8], now: Instant) -> Option<Duration> {
        let state = locked(&self.state);
        let (entry, _) = state.pages.as_ref()?.pages.peek(name)?;
        entry.expires.checked_duration_since(now)
    }

    /// Must be called before a page is read that will be kept.
    pub(super) fn token(&self, name: &[u8]) -> LeaseToken {
        let counter = counter(name);
        LeaseToken {
            counter,
            invalidations: locked(&self.state).invalidations_of(counter),
        }
    }

    /// Whether the page has not been invalidated since `token` was taken.
    pub(super) fn is_current(&self, token: LeaseToken) -> bool {
        locked(&self.state).invalidations_of(token.counter) == token.invalidations
    }

    /// Keeps a page that was read at `now`, unless it has been invalidated since `token` was taken.
    pub(super) fn keep(&self, name: &Arc<[u8]>, page: Page, token: LeaseToken, now: Instant) {
        let mut state = locked(&self.state);
        if state.invalidations_of(token.counter) != token.invalidations {
            return;
        }
        if let Some(pages) = &mut state.pages {
            let (expires, bytes) = (now + self.lifetime.draw(), size(name, &page));
            pages.insert(Arc::clone(name), Entry { page, expires }, bytes);
        }
    }

    /// Removes a page because its row has changed. Readers that have taken a token will not keep it.
    pub(super) fn invalidate(&self, name: &[u8]) {
        let mut state = locked(&self.state);
        if let Some(count) = state.invalidations.get_mut(counter(name)) {
            *count += 1;
        }
        if let Some(pages) = &mut state.pages {
            pages.remove(name);
        }
    }

    /// Removes all pages. Readers that have taken a token will not keep theirs.
    pub(super) fn clear(&self) {
        let mut state = locked(&self.state);
        state.invalidations.iter_mut().for_each(|count| *count += 1);
        if let Some(pages) = &mut state.pages {
            pages.clear();
        }
    }

    /// Returns the name of each page that has not expired at `now`, with the size of name and page in bytes.
    pub(super) fn contents(&self, now: Instant) -> Vec<(Arc<[u8]>, u64)> {
        let state = locked(&self.state);
        let all = state.pages.iter().flat_map(|pages| pages.pages.iter());
        all.filter(|(_, (entry, _))| now < entry.expires)
            .map(|(name, (_, bytes))| (Arc::clone(name), *bytes))
            .collect()
    }
}

impl State {
    fn invalidations_of(&self, counter: usize) -> u64 {
        self.invalidations.get(counter).copied().unwrap_or_default()
    }
}

fn counter(name: &[u8]) -> usize {
    let mut hasher = DefaultHasher::new();
    name.hash(&mut hasher);
    hasher.finish() as usize % COUNTERS
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_model::plan::LocalCapacity;

    fn cache(capacity: LocalCapacity) -> LocalCache {
        let ttl = Duration::from_secs(10);
        LocalCache::new(Some(&plan::LocalCache { capacity, ttl }))
    }

    fn page(version: u64) -> Page {
        Page {
            version: Some(version),
            body: vec![b'x'; 95].into(),
        }
    }

    fn name(number: u64) -> Arc<[u8]> {
        format!("p{number:04}").into_bytes().into()
    }

    fn put(cache: &LocalCache, number: u64, now: Instant) {
        let token = cache.token(&name(number));
        cache.keep(&name(number), page(1), token, now);
    }

    #[test]
    fn an_invalidation_wins_over_a_value_that_was_read_before() {
        let (cache, now) = (cache(LocalCapacity::Pages(10)), Instant::now());
        // The invalidation is handled between the request for the value and its arrival.
        let token = cache.token(&name(1));
        cache.invalidate(&name(1));
        assert!(!cache.is_current(token));
        cache.keep(&name(1), page(1), token, now);
        assert_eq!(cache.get(&name(1), now), None);
        // The value is handled first.
        let token = cache.token(&name(1));
        cache.keep(&name(1), page(1), token, now);
        assert_eq!(cache.get(&name(1), now), Some(page(1)));
        cache.invalidate(&name(1));
        assert_eq!(cache.get(&name(1), now), None);
        // All pages are dropped, because a connection was lost.
        put(&cache, 2, now);
        let token = cache.token(&name(1));
        cache.clear();
        cache.keep(&name(1), page(1), token, now);
        assert!(cache.contents(now).is_empty());
    }

    #[test]
    fn pages_expire() {
        let (cache, now) = (cache(LocalCapacity::Pages(10)), Instant::now());
        put(&cache, 1, now);
        put(&cache, 2, now);
        let later = now + Duration::from_secs(10);
        assert!(
            cache
                .get(&name(1), later - Duration::from_nanos(1))
                .is_some()
        );
        assert_eq!(cache.get(&name(1), later), None);
        assert!(cache.contents(later).is_empty());
    }

    #[test]
    fn the_capacity_is_a_number_of_pages_or_bytes() {
        let now = Instant::now();
        for capacity in [LocalCapacity::Pages(50), LocalCapacity::Bytes(5_000)] {
            let cache = cache(capacity);
            (0..1000).for_each(|number| put(&cache, number, now));
            let contents = cache.contents(now);
            assert!((45..=50).contains(&contents.len()), "{}", contents.len());
            assert!(contents.iter().all(|(_, bytes)| *bytes == 100));
        }
        let nothing = cache(LocalCapacity::Pages(0));
        put(&nothing, 1, now);
        assert_eq!(nothing.get(&name(1), now), None);
    }
}
