//! Runs the scaled-down traffic of a fitted model in a simulated cache.

use eviction::PolicyParameters;

use super::cache::SimulatedCache;
use super::executor::Holder as _;
use super::request::{Accesses, Kind, Request, ttl};
use super::setting::{CacheSize, Policy};
use cachebench_formulas::Commands;
use cachebench_formulas::scaled_traffic::{ScaledTraffic, Touch};
use cachebench_traffic::rng::mix;

pub fn can_simulate(policy: &cachebench_formulas::policy::Policy) -> bool {
    matches!(Policy::named(&policy.0), Ok(Policy::Eviction(_)))
}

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
    for (turn, touch) in (0..).zip(&traffic.touches) {
        cache.advance_to(touch.at_ms);
        if let Some(pattern) = touch.counts_for {
            misses[usize::from(pattern)] += u32::from(!cache.has(touch.key));
        }
        let commands = traffic.commands.get(usize::from(touch.pattern));
        send(&mut cache, touch, *commands.unwrap_or(&Commands::ONE), turn);
    }
    Some(misses)
}

/// Sends the touch with the number `turn` to a cache that has reached its time.
#[inline]
pub(super) fn send(cache: &mut SimulatedCache, touch: &Touch, commands: Commands, turn: u64) {
    // A mean of 1.3 commands is a second one in three touches of ten.
    let rounded = |mean: f64| (mean.max(1.0) + f64::from(mix(turn) as u8) / 256.0) as u32;
    let kind = match cache.has(touch.key) {
        _ if touch.deletes => Kind::Delete,
        true if touch.renews => Kind::Write,
        false if touch.stores => Kind::ReadAndFill,
        _ => Kind::Read,
    };
    cache.run(&[Request {
        bytes: touch.bytes,
        ttl_ms: ttl(Some(touch.ttl_ms)),
        accesses: Accesses::new(rounded(commands.per_hit), rounded(commands.per_store) - 1),
        ..Request::new((touch.at_ms, 0), touch.key, kind)
    }]);
}
