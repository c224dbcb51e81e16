//! Runs the scaled-down traffic of a fitted model in a simulated cache.

use eviction::PolicyParameters;

use super::cache::SimulatedCache;
use super::executor::Holder as _;
use super::request::{Kind, Request, ttl};
use super::setting::{CacheSize, Policy};
use cachebench_sizing::scaled_traffic::ScaledTraffic;

/// Returns the misses of each pattern, or `None` for a policy that must know the future.
pub fn misses(traffic: &ScaledTraffic, policy: &str) -> Option<Vec<u32>> {
    let Ok(Policy::Eviction(policy)) = Policy::named(policy) else {
        return None;
    };
    let size = CacheSize::Bytes {
        bytes: traffic.cache_bytes,
        server: None,
    };
    let mut cache = SimulatedCache::new(policy, size, &PolicyParameters::default(), 1);
    let mut misses = vec![0; traffic.patterns];
    for touch in &traffic.touches {
        cache.advance_to(touch.at_ms);
        let is_stored = cache.has(touch.key);
        if let Some(pattern) = touch.counts_for {
            misses[usize::from(pattern)] += u32::from(!is_stored);
        }
        let kind = match is_stored {
            _ if touch.deletes => Kind::Delete,
            true if touch.renews => Kind::Write,
            false if touch.stores => Kind::ReadAndFill,
            _ => Kind::Read,
        };
        cache.run(&[Request {
            at_ms: touch.at_ms,
            key: touch.key,
            bytes: touch.bytes,
            value_bytes: 0,
            ttl_ms: ttl(Some(touch.ttl_ms)),
            kind,
            class: 0,
            batch: 0,
        }]);
    }
    Some(misses)
}
