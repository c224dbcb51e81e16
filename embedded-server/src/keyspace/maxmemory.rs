//! The memory limit `maxmemory`, and the eviction of keys when memory is above it.

use std::cell::Cell;

use thiserror::Error;

use super::dict::Dict;
use super::expire::REMOVAL_COST;
use super::hash_table::Spot;
use super::{Keyspace, RemovalReason};
use eviction::{AccessHistory, MetadataKind};
use eviction::{Candidate, EvictionPolicy, KeyRef, KeyScope, KeySource, Rng};

/// The error for a command that needs memory while `maxmemory` is exceeded and no key can be evicted.
#[derive(Clone, Copy, Debug, Error, PartialEq, Eq)]
#[error("OOM command not allowed when used memory > 'maxmemory'.")]
pub struct OutOfMemory;

/// The number of keys that one command may always evict while memory is above `maxmemory`, whatever
/// `maxmemory-eviction-tenacity` says.
const STEP_EVICTIONS_MIN: u64 = 16;

impl Keyspace {
    /// Returns the memory in bytes that counts towards `maxmemory`. It includes the exact memory of keys, values, hash tables and
    /// access metadata, with the rounding of the allocators, and the value of [`Keyspace::set_outside_memory`]. With the
    /// directive `memory-like`, keys, values, hash tables and the server itself count as in a real server.
    #[inline]
    pub fn used_memory(&self) -> u64 {
        let keys = match &self.modelled {
            None => self.dict_bytes as u64 + self.fixed_memory(),
            Some(modelled) => modelled.bytes(),
        };
        keys + self.evictor.memory_bytes() as u64 + self.outside_memory
    }

    /// Returns the memory in bytes that all keys and values use, without hash tables and fixed overhead.
    pub fn dataset_memory(&self) -> u64 {
        if let Some(modelled) = &self.modelled {
            return modelled.dataset_bytes();
        }
        self.dicts
            .iter()
            .map(|dict| dict.dataset_bytes() as u64)
            .sum()
    }

    /// Returns the fixed overhead of a keyspace in bytes, without its hash tables. The sizes of these structs decide how many keys
    /// fit into a given `maxmemory`, so a new field changes the results of seeded runs.
    #[inline]
    fn fixed_memory(&self) -> u64 {
        let own = size_of::<Self>() - size_of_val(&self.modelled) - size_of_val(&self.journal);
        (own + self.dicts.len() * Dict::FIXED_BYTES) as u64
    }

    /// Returns for how many milliseconds memory has been above `maxmemory` without interruption, 0 if it is not
    /// (`current_eviction_exceeded_time` in INFO).
    pub(crate) fn eviction_exceeded_ms(&self) -> u64 {
        self.exceeded_since_ms.map_or(0, |since_ms| {
            u64::try_from(self.now_ms - since_ms).unwrap_or(0)
        })
    }

    /// Evicts keys if memory is above `maxmemory`.
    ///
    /// The server calls this before each command of a client. As in Redis, a command may therefore exceed the limit, and the next
    /// one evicts keys. A call evicts only as many keys as `maxmemory-eviction-tenacity` allows, and the following calls continue.
    ///
    /// # Errors
    /// [`OutOfMemory`] if no more keys can be evicted.
    #[inline]
    pub fn enforce_maxmemory(&mut self) -> Result<(), OutOfMemory> {
        let limit = self.settings.maxmemory;
        let is_below = limit == 0 || self.used_memory() <= limit;
        if is_below && self.exceeded_since_ms.is_none() {
            return Ok(());
        }
        self.evict(step_evictions(self.settings.eviction_tenacity))
    }

    /// Evicts keys until memory is below `maxmemory`, whatever `maxmemory-eviction-tenacity` says.
    pub(crate) fn finish_eviction(&mut self) {
        // The next command that needs memory gets the error.
        let _ = self.evict(u64::MAX);
    }

    /// Does background work: removes expired keys (the active expire cycle), and continues an eviction that
    /// [`Keyspace::enforce_maxmemory`] has not finished. The server calls it about ten times per second and when it is idle.
    ///
    /// `budget` limits the work as a number of visited buckets, which take 5 to 50 ns each. A removed key counts as 16 buckets.
    /// Returns whether there is more work to do.
    pub fn cron(&mut self, budget: usize) -> bool {
        if self.is_expiration_paused {
            return false;
        }
        let left = if self.active_expiry {
            self.active_expire_cycle(budget)
        } else {
            budget
        };
        if self.exceeded_since_ms.is_none() {
            return left == 0;
        }
        let allowed = (budget / REMOVAL_COST) as u64;
        let more = self.evict(allowed).is_ok() && self.exceeded_since_ms.is_some();
        more || left == 0
    }

    /// Evicts up to `allowed` keys until memory is below `maxmemory`.
    #[cold]
    fn evict(&mut self, allowed: u64) -> Result<(), OutOfMemory> {
        if self.is_expiration_paused || self.ignores_maxmemory {
            return Ok(());
        }
        let limit = self.settings.maxmemory;
        let mut evicted = 0;
        let outcome = loop {
            if limit == 0 || self.used_memory() <= limit || evicted >= allowed {
                break Ok(());
            }
            if !self.evict_one() {
                break Err(OutOfMemory);
            }
            evicted += 1;
        };
        self.record_eviction_exceeded_time();
        outcome
    }

    /// Evicts the key that the eviction policy chooses. Returns false if no key may be evicted.
    fn evict_one(&mut self) -> bool {
        let keys = Keys {
            dicts: &self.dicts,
            found: Cell::new(None),
            needs_ttl: self.settings.policy.kind().evicts_only_with_ttl(),
        };
        let Some(victim) = self.evictor.evict(&keys) else {
            return false;
        };
        let number = usize::from(victim.database);
        let Some(spot) = keys.find(victim) else {
            return false;
        };
        if let Some(modelled) = &mut self.modelled {
            modelled.note_eviction(number, victim.id);
        }
        self.report(RemovalReason::Evicted, number, spot);
        self.remove_at(number, spot);
        self.counters.evicted += 1;
        true
    }

    /// Records the time at which memory rose above `maxmemory`. Once memory is below the limit again, adds the time in
    /// between to the counter `eviction_exceeded_ms`.
    fn record_eviction_exceeded_time(&mut self) {
        let above = self.settings.maxmemory != 0 && self.used_memory() > self.settings.maxmemory;
        if above {
            self.exceeded_since_ms.get_or_insert(self.now_ms);
        } else {
            self.counters.eviction_exceeded_ms += self.eviction_exceeded_ms();
            self.exceeded_since_ms = None;
        }
    }

    /// Gives every key new access metadata after a change of the eviction policy, using the access history that the
    /// `old` policy returns. Between LRU and LFU, Redis converts nothing: the `new` policy reads the same 24 bits as its own.
    pub(super) fn convert_access_metadata(&mut self, old: &dyn EvictionPolicy, new: MetadataKind) {
        let misread_tick_ms = match (old.metadata_kind(), new) {
            (MetadataKind::LruClock(_), MetadataKind::LfuCounter) => return,
            (MetadataKind::LfuCounter, MetadataKind::LruClock(tick_ms)) => Some(u64::from(tick_ms)),
            _ => None,
        };
        let history = |metadata: u32| match misread_tick_ms {
            // Our LRU clock has 32 bits, so it would wrap around elsewhere.
            Some(tick_ms) => AccessHistory {
                idle_ms: self.evictor.history(metadata).idle_ms % (tick_ms << 24),
                frequency: None,
            },
            None => old.history(metadata),
        };
        // The keys with the longest idle time come first, since `allkeys-lru-exact` imports keys fastest in this order.
        let mut keys = Vec::with_capacity(self.dicts.iter().map(Dict::len).sum());
        for (number, dict) in self.dicts.iter().enumerate() {
            dict.for_each(|entry| {
                keys.push((
                    history(entry.access()),
                    Self::key_ref(number, dict.hash(entry.key())),
                ))
            });
        }
        keys.sort_by_key(|(history, _)| std::cmp::Reverse(history.idle_ms));
        for (history, handle) in keys {
            let dict = &mut self.dicts[usize::from(handle.database)];
            if let Some(mut entry) = dict
                .find_hash(handle.id)
                .and_then(|spot| dict.entry_mut(spot))
            {
                entry.set_access(self.evictor.on_import(handle, history));
            }
        }
    }
}

/// Returns how many keys one command may evict while memory is above `maxmemory`. Redis limits the time instead: 50
/// microseconds for each step of `maxmemory-eviction-tenacity` up to 10, then 15 % more for each further step, and no
/// limit at 100. Here one eviction counts as one microsecond, which is about what it takes. The result then does not
/// depend on the speed of the machine.
fn step_evictions(tenacity: u8) -> u64 {
    let evictions = match tenacity {
        0..=10 => 50.0 * f64::from(tenacity),
        11..=99 => 500.0 * 1.15_f64.powi(i32::from(tenacity) - 10),
        _ => return u64::MAX,
    };
    (evictions as u64).max(STEP_EVICTIONS_MIN)
}

/// Gives the eviction policy access to the keys of all databases.
struct Keys<'a> {
    dicts: &'a [Dict],
    /// The key that was looked up last. A policy checks that its victim exists, so removing it needs no second search.
    found: Cell<Option<(KeyRef, Spot)>>,
    /// A candidate of a `volatile-` policy is safe once it has lost its TTL.
    needs_ttl: bool,
}

impl Keys<'_> {
    fn find(&self, key: KeyRef) -> Option<Spot> {
        if let Some((_, spot)) = self.found.get().filter(|(last, _)| *last == key) {
            return Some(spot);
        }
        let spot = self.dicts[usize::from(key.database)].find_hash(key.id)?;
        self.found.set(Some((key, spot)));
        Some(spot)
    }
}

impl KeySource for Keys<'_> {
    fn databases(&self) -> u16 {
        self.dicts.len() as u16
    }

    fn databases_in_use(&self) -> u16 {
        let last = self.dicts.iter().rposition(|dict| dict.len() > 0);
        last.map_or(0, |last| last as u16 + 1)
    }

    fn len(&self, database: u16, scope: KeyScope) -> usize {
        let dict = &self.dicts[usize::from(database)];
        if scope == KeyScope::Volatile {
            dict.volatile_len()
        } else {
            dict.len()
        }
    }

    fn sample(
        &self,
        database: u16,
        scope: KeyScope,
        count: usize,
        rng: &mut Rng,
        visit: &mut dyn FnMut(Candidate),
    ) {
        let dict = &self.dicts[usize::from(database)];
        for entry in dict.sample(count, scope == KeyScope::Volatile, rng) {
            let key = KeyRef {
                database,
                id: dict.hash(entry.key()),
            };
            visit(Candidate {
                key,
                metadata: entry.access(),
                expire_ms: entry.expire_ms(),
            });
        }
    }

    fn random(&self, database: u16, scope: KeyScope, rng: &mut Rng) -> Option<KeyRef> {
        let dict = &self.dicts[usize::from(database)];
        let entry = dict.random(scope == KeyScope::Volatile, rng)?;
        Some(KeyRef {
            database,
            id: dict.hash(entry.key()),
        })
    }

    fn contains(&self, handle: KeyRef) -> bool {
        let has_ttl = |spot| {
            self.dicts[usize::from(handle.database)]
                .expire_ms(spot)
                .is_some()
        };
        self.find(handle)
            .is_some_and(|spot| !self.needs_ttl || has_ttl(spot))
    }
}
