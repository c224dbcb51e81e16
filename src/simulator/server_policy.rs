//! Runs an eviction policy of a server in a simulated cache.

use eviction::{
    Candidate, EvictionPolicy, KeyRef, KeyScope, KeySource, PolicyName, Rng, SimulatedEviction,
};

use super::by_key::ByKey;
use super::key_table::DatabaseTables;

/// The metadata of a key that is not in the cache. No time of an access has this value.
const ABSENT: u32 = u32::MAX;

/// An eviction policy of a server, and the keys in the order in which the policy samples them.
pub(super) struct ServerPolicy {
    policy: Box<dyn EvictionPolicy>,
    rng: Rng,

    keys: Keys,
}

struct Keys {
    /// The keys among which the policy chooses; `None` for `noeviction`.
    scope: Option<KeyScope>,
    /// The metadata of each key by its number, or [`ABSENT`].
    metadata: Vec<u32>,
    /// The keys in the scope of the policy.
    tables: DatabaseTables,
    /// When each key expires, in milliseconds since the start of the simulation; 0 for a key that does not expire.
    expire_ms: ByKey<u64>,
}

impl ServerPolicy {
    pub(super) fn new(name: PolicyName, policy: Box<dyn EvictionPolicy>, seed: u64) -> Self {
        Self {
            policy,
            rng: Rng::new(seed),
            keys: Keys {
                scope: name.kind().scope,
                metadata: Vec::new(),
                tables: DatabaseTables::new(),
                expire_ms: ByKey::default(),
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
        let metadata = self
            .policy
            .on_insert(key_ref(self.keys.tables.database(key), key));
        self.keys.set_metadata(key, metadata);
        if self.keys.scope == Some(KeyScope::AllKeys) {
            self.keys.tables.insert(key);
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
        match self.keys.scope {
            Some(KeyScope::AllKeys) => self.keys.tables.remove(key),
            _ => self.set_expire_ms(key, 0),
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
        if self.keys.scope != Some(KeyScope::Volatile) {
            return;
        }
        match (self.keys.expire_ms.set(key, expire_ms), expire_ms) {
            (0, 1..) => self.keys.tables.insert(key),
            (1.., 0) => self.keys.tables.remove(key),
            _ => {}
        }
    }

    fn set_database(&mut self, key: u32, database: u8) {
        self.keys.tables.set_database(key, database);
    }
}

fn key_ref(database: u16, key: u32) -> KeyRef {
    KeyRef {
        database,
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
}

impl KeySource for Keys {
    fn databases(&self) -> u16 {
        self.tables.databases()
    }

    fn len(&self, database: u16, _: KeyScope) -> usize {
        self.tables.of(database).len()
    }

    fn sample(
        &self,
        database: u16,
        _: KeyScope,
        count: usize,
        rng: &mut Rng,
        visit: &mut dyn FnMut(Candidate),
    ) {
        for key in self.tables.of(database).sample(count, rng) {
            visit(Candidate {
                key: key_ref(database, key),
                metadata: self.metadata(key),
                expire_ms: Some(self.expire_ms.get(key) as i64).filter(|expire_ms| *expire_ms > 0),
            });
        }
    }

    fn random(&self, database: u16, _: KeyScope, rng: &mut Rng) -> Option<KeyRef> {
        self.tables
            .of(database)
            .random(rng)
            .map(|key| key_ref(database, key))
    }

    fn contains(&self, key: KeyRef) -> bool {
        // A candidate of a `volatile-` policy is safe once it has lost its TTL.
        match self.scope {
            Some(KeyScope::Volatile) => self.expire_ms.get(key.id as u32) > 0,
            _ => self.metadata(key.id as u32) != ABSENT,
        }
    }
}
