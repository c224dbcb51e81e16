//! For how long a cache keeps a page, and when a hit refreshes it. Runs and simulations follow the same rules.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use cachebench_model::plan::{self, Protection};
use cachebench_traffic::rng::mix;

/// A hit so many query times before the expiry starts a refresh with a probability below 1e-13.
const EARLY_MAX: u32 = 30;

#[derive(Debug)]
pub(super) struct Lifetime {
    ttl: Duration,
    jitter: f64,
    protection: Protection,
    page_time: Duration,
    /// A hit with more time left never refreshes its page.
    due_within: Duration,
    draws: AtomicU64,
}

impl Lifetime {
    /// `ttl` is that of the shared or of the local caches, and `page_time` the time of a query.
    pub(super) fn new(
        settings: &plan::Application,
        ttl: Duration,
        page_time: Duration,
        seed: u64,
    ) -> Self {
        Self {
            jitter: settings.ttl_jitter,
            protection: settings.protection,
            page_time,
            due_within: match settings.protection {
                Protection::StaleWhileRevalidate => ttl,
                Protection::EarlyRefresh => page_time * EARLY_MAX,
                _ => Duration::ZERO,
            },
            draws: AtomicU64::new(mix(seed)),
            ..Self::from(ttl)
        }
    }

    /// Returns a random number above 0, and up to 1.
    fn random(&self) -> f64 {
        ((mix(self.draws.fetch_add(1, Ordering::Relaxed)) >> 11) + 1) as f64 / (1_u64 << 53) as f64
    }

    /// Draws the time for which a cache keeps a page, including that in which the page is served stale.
    pub(super) fn draw(&self) -> Duration {
        let fresh = self
            .ttl
            .mul_f64(1.0 + self.jitter * (2.0 * self.random() - 1.0));
        match self.protection {
            Protection::StaleWhileRevalidate => fresh + self.ttl,
            _ => fresh,
        }
    }

    /// Whether any hit can refresh a page.
    pub(super) fn refreshes(&self) -> bool {
        !self.due_within.is_zero()
    }

    /// Whether a hit on a page with this much time `left` starts a query in the background. An early refresh follows Vattani,
    /// Chierichetti and Lowenstein, "Optimal Probabilistic Cache Stampede Prevention" (VLDB 2015).
    #[inline]
    pub(super) fn is_due(&self, left: Duration) -> bool {
        left < self.due_within
            && (self.protection != Protection::EarlyRefresh
                || self.page_time.mul_f64(-self.random().ln()) >= left)
    }
}

/// In front of a shared cache, a local copy is only a copy: it is the shared page that is served stale or refreshed.
pub(super) fn of_local_cache(
    settings: &plan::Application,
    lifetime: &dyn Fn(Duration) -> Lifetime,
) -> Lifetime {
    let mut local = lifetime(settings.local.ttl);
    if settings.cache.is_shared() {
        (local.protection, local.due_within) = (Protection::None, Duration::ZERO);
    }
    local
}

/// Each page stays for exactly this time.
impl From<Duration> for Lifetime {
    fn from(ttl: Duration) -> Self {
        Self {
            ttl,
            jitter: 0.0,
            protection: Protection::None,
            page_time: Duration::ZERO,
            due_within: Duration::ZERO,
            draws: AtomicU64::new(0),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture::settings;
    use cachebench_model::plan::CachePlace;

    const SECOND: Duration = Duration::from_secs(1);

    fn lifetime(protection: Protection, ttl_jitter: f64) -> Lifetime {
        let settings = plan::Application {
            protection,
            ttl_jitter,
            ..settings(CachePlace::Global)
        };
        Lifetime::new(&settings, 10 * SECOND, SECOND, 1)
    }

    #[test]
    fn jitter_spreads_the_ttl_and_a_stale_page_stays_for_one_more() {
        for (protection, shortest, longest) in [
            (Protection::Lock, 8.0, 12.0),
            (Protection::StaleWhileRevalidate, 18.0, 22.0),
        ] {
            let lifetime = lifetime(protection, 0.2);
            let mut drawn = Vec::from_iter((0..1000).map(|_| lifetime.draw().as_secs_f64()));
            drawn.sort_by(f64::total_cmp);
            assert!(
                (shortest..shortest + 0.05).contains(&drawn[0])
                    && (longest - 0.05..=longest).contains(&drawn[999]),
                "{drawn:?}"
            );
        }
    }

    /// One query time before the expiry, the probability is 1/e.
    #[test]
    fn an_early_refresh_becomes_likely_shortly_before_the_expiry() {
        let early = lifetime(Protection::EarlyRefresh, 0.0);
        let refreshes = (0..10_000).filter(|_| early.is_due(SECOND)).count();
        assert!((3530..3830).contains(&refreshes), "{refreshes}");
        let stale = lifetime(Protection::StaleWhileRevalidate, 0.0);
        assert_eq!(
            [11, 9].map(|left| stale.is_due(left * SECOND)),
            [false, true]
        );
        assert!(!lifetime(Protection::Lock, 0.0).is_due(Duration::ZERO));
    }
}
