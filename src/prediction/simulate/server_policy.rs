//! Runs an eviction policy of a server in a simulated cache.

use eviction::{
    Candidate, EvictionPolicy, KeyRef, KeyScope, KeySource, PolicyName, Rng, SimulatedEviction,
};

use super::key_table::KeyTable;

/// The metadata of a key that is not in the cache. No time of an access has this value.
const ABSENT: u32 = u32::MAX;

/// An eviction policy of a server, and the keys in the order in which the policy samples them.
pub(super) struct ServerPolicy {
    policy: Box<dyn EvictionPolicy>,
    rng: Rng,
    /// Whether the policy chooses among keys that it samples from the cache, as all of Redis's policies but `noeviction` do.
    samples: bool,
    keys: Keys,
}

struct Keys {
    /// The metadata of each key by its number, or [`ABSENT`].
    metadata: Vec<u32>,
    all: KeyTable,
    volatile: KeyTable,
    /// When each key expires, in milliseconds since the start of the simulation; 0 for a key that does not expire.
    expire_ms: Vec<u64>,
}

impl ServerPolicy {
    pub(super) fn new(name: PolicyName, policy: Box<dyn EvictionPolicy>, seed: u64) -> Self {
        Self {
            policy,
            rng: Rng::new(seed),
            samples: name != PolicyName::NoEviction,
            keys: Keys {
                metadata: Vec::new(),
                all: KeyTable::new(),
                volatile: KeyTable::new(),
                expire_ms: Vec::new(),
            },
        }
    }
}

impl SimulatedEviction for ServerPolicy {
    #[inline]
    fn contains(&self, key: u32) -> bool {
        self.keys.metadata(key) != ABSENT
    }

    fn insert(&mut self, key: u32) {
        let number = key as usize;
        if number >= self.keys.metadata.len() {
            self.keys.metadata.resize(number + 1, ABSENT);
        }
        let metadata = self.policy.on_insert(key_ref(key));
        self.keys.set_metadata(key, metadata);
        if self.samples {
            self.keys.all.insert(key);
        }
    }

    fn on_access(&mut self, key: u32) {
        let metadata = self.keys.metadata(key);
        let updated = self.policy.on_access(metadata, &mut self.rng);
        self.keys.set_metadata(key, updated);
    }

    fn on_modify(&mut self, key: u32) {
        let updated = self.policy.on_modify(self.keys.metadata(key));
        self.keys.set_metadata(key, updated);
    }

    fn remove(&mut self, key: u32) {
        self.policy.on_remove(self.keys.metadata(key));
        self.keys.set_metadata(key, ABSENT);
        if self.samples {
            self.keys.all.remove(key);
            self.keys.set_expire_ms(key, 0);
        }
    }

    fn evict(&mut self) -> Option<u32> {
        let evicted = self.policy.evict(&self.keys, &mut self.rng)?.id as u32;
        self.remove(evicted);
        Some(evicted)
    }

    fn set_now_ms(&mut self, now_ms: u64) {
        self.policy.set_now_ms(now_ms as i64);
    }

    fn set_expire_ms(&mut self, key: u32, expire_ms: u64) {
        if self.samples {
            self.keys.set_expire_ms(key, expire_ms);
        }
    }

    fn volatile_keys(&self) -> u64 {
        self.keys.volatile.len() as u64
    }
}

fn key_ref(key: u32) -> KeyRef {
    KeyRef {
        database: 0,
        id: u64::from(key),
    }
}

impl Keys {
    #[inline]
    fn metadata(&self, key: u32) -> u32 {
        self.metadata.get(key as usize).copied().unwrap_or(ABSENT)
    }

    #[inline]
    fn set_metadata(&mut self, key: u32, metadata: u32) {
        if let Some(place) = self.metadata.get_mut(key as usize) {
            *place = metadata;
        }
    }

    fn expire_ms(&self, key: u32) -> u64 {
        self.expire_ms.get(key as usize).copied().unwrap_or(0)
    }

    fn set_expire_ms(&mut self, key: u32, expire_ms: u64) {
        let before = self.expire_ms(key);
        match (before, expire_ms) {
            (0, 0) => return,
            (0, _) => self.volatile.insert(key),
            (_, 0) => self.volatile.remove(key),
            _ => {}
        }
        if key as usize >= self.expire_ms.len() {
            self.expire_ms.resize(key as usize + 1, 0);
        }
        if let Some(place) = self.expire_ms.get_mut(key as usize) {
            *place = expire_ms;
        }
    }

    fn table(&self, scope: KeyScope) -> &KeyTable {
        match scope {
            KeyScope::AllKeys => &self.all,
            KeyScope::Volatile => &self.volatile,
        }
    }
}

impl KeySource for Keys {
    fn databases(&self) -> u16 {
        1
    }

    fn len(&self, _: u16, scope: KeyScope) -> usize {
        self.table(scope).len()
    }

    fn sample(
        &self,
        _: u16,
        scope: KeyScope,
        count: usize,
        rng: &mut Rng,
        visit: &mut dyn FnMut(Candidate),
    ) {
        for key in self.table(scope).sample(count, rng) {
            visit(Candidate {
                key: key_ref(key),
                metadata: self.metadata(key),
                expire_ms: Some(self.expire_ms(key) as i64).filter(|expire_ms| *expire_ms > 0),
            });
        }
    }

    fn random(&self, _: u16, scope: KeyScope, rng: &mut Rng) -> Option<KeyRef> {
        self.table(scope).random(rng).map(key_ref)
    }

    fn contains(&self, key: KeyRef) -> bool {
        self.metadata(key.id as u32) != ABSENT
    }
}
