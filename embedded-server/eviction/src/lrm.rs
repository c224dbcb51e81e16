//! `allkeys-lrm` and `volatile-lrm` sample some keys and evict the least recently modified one. Redis has these policies since
//! version 8.6. Reads do not count, so keys that are only read are evicted although they may be popular.

use crate::eviction_pool::EvictionPool;
use crate::lru_clock::LrmClock;
use crate::policy::{EvictionPolicy, KeyScope, PolicyParameters};
use crate::sampled::Sampled;

pub(crate) fn create(parameters: &PolicyParameters, scope: KeyScope) -> Box<dyn EvictionPolicy> {
    let mut pool = EvictionPool::new(scope, parameters.samples);
    Sampled::boxed(parameters, move |clock: &LrmClock, keys, rng| {
        pool.evict(keys, rng, |candidate| clock.idle_ms(candidate.metadata))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{KeyRef, Rng};

    #[test]
    fn only_a_modification_makes_a_key_new() {
        let mut policy = create(&PolicyParameters::default(), KeyScope::AllKeys);
        let key = KeyRef { database: 0, id: 1 };
        let metadata = policy.on_insert(key);
        policy.set_now_ms(10_000);
        let read = policy.on_access(metadata, &mut Rng::new(1));
        assert_eq!(policy.history(read).idle_ms, 10_000);
        let written = policy.on_modify(read);
        assert_eq!(policy.history(written).idle_ms, 0);
    }
}
