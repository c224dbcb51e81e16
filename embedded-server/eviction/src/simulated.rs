//! The trait that the policies of the simulator implement.

use crate::policy::EvictionPolicy;
use crate::policy_name::PolicyName;

/// An eviction policy for a simulated cache, whose keys are numbered from 0. The policy itself knows which keys are in the cache.
///
/// Other policies than those of a server can be this simple, since every key may be evicted and no key is renamed.
pub trait SimulatedEviction: Send {
    /// Returns whether a key is in the cache.
    fn contains(&self, key: u32) -> bool;

    /// Starts to load what the policy knows about a key into the processor's cache, because the key will be requested soon.
    #[inline]
    fn prefetch(&self, key: u32) {
        std::hint::black_box(self.contains(key));
    }

    /// Called when a key that is not in the cache was requested, before keys are evicted for it. `bytes` is the memory that the key
    /// will need, or 1 if all keys count as equally large.
    fn on_miss(&mut self, _key: u32, _bytes: u64) {}

    /// Adds a key that is not in the cache.
    fn insert(&mut self, key: u32);

    /// Called when a key in the cache was read or written.
    fn on_access(&mut self, key: u32);

    /// Called instead of [`Self::on_access`] for a read. Unlike a write, it reaches only one node of a master with replicas.
    #[inline(always)]
    fn on_read(&mut self, key: u32) {
        self.on_access(key);
    }

    /// Called when the value or the expiration time of a key in the cache was changed.
    fn on_modify(&mut self, _key: u32) {}

    /// Removes a key that is in the cache, because it expired or was deleted.
    fn remove(&mut self, key: u32);

    /// Chooses the key to evict, and removes it. Returns `None` if no key may be evicted.
    fn evict(&mut self) -> Option<u32>;

    /// Tells the policy the current time in milliseconds since the start of the simulation.
    fn set_now_ms(&mut self, _now_ms: u64) {}

    /// Tells the policy when a key in the cache expires, in milliseconds since the start of the simulation; 0 stands for never.
    fn set_expire_ms(&mut self, _key: u32, _expire_ms: u64) {}

    /// Tells the policy the database of a key before its first insertion, unless that is database 0.
    fn set_database(&mut self, _key: u32, _database: u8) {}

    /// Returns the number of keys that expire, or 0 if the policy does not need to know when keys expire.
    fn volatile_keys(&self) -> u64 {
        0
    }
}

/// Uses a new policy of the simulator. The type of the policy is known here, so that the compiler can inline its functions into the
/// loop over all requests.
pub trait UsePolicy {
    /// The type of the result, for example a cache.
    type Output;

    /// Uses a policy of the simulator.
    fn simulated(self, policy: impl SimulatedEviction + 'static) -> Self::Output;

    /// Uses a policy of a server, for which the simulator must keep the keys as a server does.
    fn server(self, name: PolicyName, policy: Box<dyn EvictionPolicy>) -> Self::Output;
}
