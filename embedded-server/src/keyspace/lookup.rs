//! Methods that read keys: lookups, random keys, SCAN and iteration.

use super::{Db, Entry, KeyNote, Keyspace, Touched, WrongType, is_due};

/// How a lookup affects the statistics and the eviction policy.
///
/// | | counts as hit or miss | updates the last access | used by |
/// |---|---|---|---|
/// | `Read` | yes | yes | GET, MGET, DUMP |
/// | `Peek` | yes | no | EXISTS, TTL, TYPE, OBJECT |
/// | `Write` | no | yes | commands that read a value before they change it in other ways than by a write method of `Keyspace` |
/// | `Silent` | no | no | commands that read a value before `set_string` and similar methods, which update the last access
/// themselves; MEMORY USAGE, DEBUG OBJECT |
///
/// After CLIENT NO-TOUCH no lookup updates the last access, see [`Keyspace::set_no_touch`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    /// A client reads the value, as with GET.
    Read,
    /// A client asks about properties of the key, as with TTL.
    Peek,
    /// A client will change the value, as with LPUSH.
    Write,
    /// The lookup has no effect on statistics and eviction.
    Silent,
}

/// The data for the replies of OBJECT IDLETIME, OBJECT FREQ and MEMORY USAGE.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ObjectInfo {
    /// Milliseconds since the last access to the key, in the precision of the eviction policy, for example one tick of
    /// the LRU clock.
    pub idle_ms: u64,
    /// The LFU counter of the key from 0 to 255, or `None` if the eviction policy is not an LFU policy.
    pub frequency: Option<u8>,
    /// The memory of the key in bytes. See [`Entry::bytes`]. With the directive `memory-like`, it is the memory in a real server.
    pub bytes: usize,
}

/// The access data of a key that RESTORE can set.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AccessData {
    /// The option IDLETIME of RESTORE: milliseconds since the last access to the key. LFU policies ignore it.
    IdleMs(u64),
    /// The option FREQ of RESTORE: the LFU counter of the key. Only LFU policies use it.
    Frequency(u8),
}

/// Maximum number of buckets that one call of SCAN visits per requested key. It limits the time in a table with many
/// empty buckets.
const SCAN_BUCKETS_PER_KEY: usize = 10;

impl Keyspace {
    /// Prefetches the hash table bucket of a key and returns the hash of the key.
    ///
    /// For a pipeline of commands, call this method for every key, then [`Keyspace::prefetch_entries`] for all hashes, and then
    /// execute the commands. The cache misses then overlap.
    #[inline]
    pub fn prefetch(&self, db: Db, key: &[u8]) -> u64 {
        self.dict(db).prefetch(key)
    }

    /// Returns the hash function for the keys of `db`.
    #[inline]
    pub(crate) fn hasher(&self, db: Db) -> impl Fn(&[u8]) -> u64 {
        let dict = self.dict(db);
        #[inline(always)]
        move |key| dict.hash(key)
    }

    /// Prefetches the buckets, and then the entries, of the keys with these hashes.
    pub(crate) fn prefetch_all(&self, db: Db, hashes: &[u64]) {
        self.dict(db).prefetch_buckets(hashes);
        self.prefetch_entries(db, hashes);
    }

    /// Prefetches the entries of the keys with these hashes. The caller must have called [`Keyspace::prefetch`] for
    /// these keys before.
    #[inline]
    pub fn prefetch_entries(&self, db: Db, hashes: &[u64]) {
        self.dict(db).prefetch_entries(hashes);
    }

    /// Looks up a key. Returns `None` if it does not exist or has expired. `access` says how the lookup affects the
    /// statistics and the eviction policy.
    pub fn lookup(&mut self, db: Db, key: &[u8], access: Access) -> Option<Entry<'_>> {
        let number = self.number(db);
        let Some(spot) = self.locate_for_read(number, key) else {
            if matches!(access, Access::Read | Access::Peek) {
                self.count_miss(db, key);
            }
            return None;
        };
        self.counters.hits += u64::from(matches!(access, Access::Read | Access::Peek));
        match access {
            Access::Read => self.touch_as(KeyNote::Read, number, spot),
            Access::Peek => self.note(KeyNote::Peeked, db, key),
            Access::Write => self.touch(number, spot),
            Access::Silent => {}
        }
        self.dicts[number].entry(spot).map(Entry)
    }

    /// Looks up a key for a command that needs a certain type, and returns what `typed` finds in its entry.
    ///
    /// Write commands pass [`Access::Silent`], because the write itself updates the LRU or LFU data. A WRONGTYPE error prevents the
    /// write, so this lookup then updates them, as in Redis.
    #[inline]
    pub(crate) fn lookup_typed<T: ?Sized>(
        &mut self,
        db: Db,
        key: &[u8],
        access: Access,
        typed: impl Fn(Entry<'_>) -> Result<&T, WrongType>,
    ) -> Result<Option<&T>, WrongType> {
        if access != Access::Silent {
            return self.lookup(db, key, access).map(typed).transpose();
        }
        let number = self.number(db);
        let Some(spot) = self.locate_for_read(number, key) else {
            return Ok(None);
        };
        let entry = self.dicts[number].entry(spot);
        if entry.is_some_and(|entry| typed(Entry(entry)).is_err()) {
            self.touch(number, spot);
            return Err(WrongType);
        }
        let entry = self.dicts[number].entry(spot);
        entry.map(Entry).map(typed).transpose()
    }

    /// A faster form of [`Keyspace::lookup`] with [`Access::Read`]. It passes the entry to `read`.
    #[inline(always)]
    pub(crate) fn read<R>(
        &mut self,
        db: Db,
        key: &[u8],
        read: impl FnOnce(Entry<'_>) -> R,
    ) -> Option<R> {
        let number = self.number(db);
        match self.find_and_touch(number, self.dicts[number].hash(key), key) {
            Touched::Found(_, entry) => {
                let result = read(Entry(entry.into_ref()));
                self.counters.hits += 1;
                Some(result)
            }
            Touched::Missing => {
                self.count_miss(db, key);
                None
            }
            Touched::Unusual => self.lookup(db, key, Access::Read).map(read),
        }
    }

    #[inline]
    fn count_miss(&mut self, db: Db, key: &[u8]) {
        self.counters.misses += 1;
        self.note(KeyNote::Missed, db, key);
    }

    /// Looks up a key. Returns `None` if it does not exist or has expired. The lookup changes nothing, so that the
    /// caller can use several results at the same time.
    pub fn view(&self, db: Db, key: &[u8]) -> Option<Entry<'_>> {
        let dict = self.dict(db);
        let entry = dict.entry(dict.find(dict.hash(key), key)?)?;
        let due = entry
            .expire_ms()
            .is_some_and(|at| is_due(at, self.horizon_ms));
        (!due).then_some(Entry(entry))
    }

    /// Returns the data for the replies of OBJECT and MEMORY USAGE. This does not count as an access to the key.
    pub(crate) fn object_info(&mut self, db: Db, key: &[u8]) -> Option<ObjectInfo> {
        let number = self.number(db);
        let spot = self.locate_for_read(number, key)?;
        let entry = self.dicts[number].entry(spot)?;
        Some(self.info_of(&Entry(entry)))
    }

    /// Returns the data for the replies of OBJECT and MEMORY USAGE, for a key that the caller has already looked up.
    pub(crate) fn info_of(&self, entry: &Entry<'_>) -> ObjectInfo {
        let history = self.evictor.history(entry.0.access());
        let modelled = self.modelled.as_ref();
        let modelled = modelled.and_then(|memory| memory.of_entry(&self.dicts, entry));
        ObjectInfo {
            idle_ms: history.idle_ms,
            frequency: history.frequency,
            bytes: modelled.map_or_else(|| entry.bytes(), |bytes| bytes as usize),
        }
    }

    /// Returns a random key of `db`, or `None` if there is none. While expiration is paused the key may be an expired one, since
    /// there might be no other.
    pub(crate) fn random_key(&mut self, db: Db) -> Option<Entry<'_>> {
        let number = self.number(db);
        loop {
            let drawn = self.dicts[number].random(false, self.evictor.rng())?;
            let dead = drawn
                .expire_ms()
                .is_some_and(|at| is_due(at, self.horizon_ms));
            let hash = self.dicts[number].hash(drawn.key());
            let spot = self.dicts[number].find_hash(hash)?;
            if !dead || self.is_expiration_paused {
                return self.dicts[number].entry(spot).map(Entry);
            }
            self.expire(number, spot);
        }
    }

    /// Implements SCAN: calls `visit` for about `count` keys and returns the next cursor. Cursor 0 starts a scan, and a returned
    /// 0 ends it.
    ///
    /// A key that exists during the whole scan is visited at least once, even if the table grows or shrinks. Expired keys that
    /// the scan finds are removed.
    pub fn scan(
        &mut self,
        db: Db,
        cursor: u64,
        count: usize,
        mut visit: impl FnMut(Entry<'_>),
    ) -> u64 {
        let (number, horizon_ms) = (self.number(db), self.horizon_ms);
        let dict = &self.dicts[number];
        let (mut position, mut seen, mut dead) = (cursor & SCAN_POSITION_MAX, 0, Vec::new());
        for _ in 0..count.max(1).saturating_mul(SCAN_BUCKETS_PER_KEY) {
            position = dict.scan(position, |entry| {
                seen += 1;
                match entry.expire_ms() {
                    Some(at) if is_due(at, horizon_ms) => dead.push(dict.hash(entry.key())),
                    _ => visit(Entry(entry)),
                }
            });
            if position == 0 || seen >= count {
                break;
            }
        }
        dead.into_iter()
            .for_each(|hash| self.expire_hash(number, hash));
        position
    }

    /// Calls `visit` for every key of `db` that has not expired, in no particular order.
    pub fn for_each(&self, db: Db, mut visit: impl FnMut(Entry<'_>)) {
        let horizon_ms = self.horizon_ms;
        self.dict(db).for_each(|entry| {
            if !entry.expire_ms().is_some_and(|at| is_due(at, horizon_ms)) {
                visit(Entry(entry));
            }
        });
    }
}

/// The highest SCAN cursor that the server returns. A cursor is a position in a hash table and has 48 bits.
const SCAN_POSITION_MAX: u64 = (1 << 48) - 1;
