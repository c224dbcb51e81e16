//! The keyspace: the databases with their keys and expiration times, and the memory that they use.
//!
//! The keyspace knows neither commands nor sockets. Each server owns one and sets its clock before each batch of commands. The
//! methods by purpose:
//!
//! ```text
//! read       lookup(db, key, Access::..) -> Option<Entry>     object_info   random_key   scan   for_each   len
//! write      set_string   edit_string   set_object   edit_object   remove   rename   copy   move_key   set_expiry
//!            restore_access   swap   flush
//! memory     enforce_maxmemory before each command
//! snapshot   begin_snapshot   advance_snapshot   snapshot_writer   end_snapshot
//! server     set_now_ms   set_no_touch   prefetch   cron   defragment   next_removed_key
//! ```
//!
//! A write may exceed `maxmemory`. The next call of [`Keyspace::enforce_maxmemory`] then evicts keys.
//!
//! Each database is a `Dict`. A `Dict` consists of a hash table, and of a slab allocator for the entries that the table refers
//! to.
//!
//! Invariants:
//! - A lookup never returns an expired key. It removes the key first, or only hides it while expiration is paused.
//! - [`Keyspace::used_memory`] is the exact sum of the memory that entries, values, hash tables and access metadata use, and of
//!   the value of [`Keyspace::set_outside_memory`]. With the directive `memory-like`, it is the memory that a real server would use.
//! - The keyspace does not read the system clock or system randomness. The same seed, times and calls lead to the same keys.

mod defragmentation;
mod dict;
mod entry;
mod entry_ref;
pub(crate) mod event_classes;
mod expire;
mod hash_table;
mod journal;
mod key_hasher;
mod lookup;
mod maxmemory;
mod modelled_memory;
mod removed_keys;
mod settings;
mod slab;
mod slot_index;
mod snapshot_iterator;
mod stored_value;
mod write;

use std::collections::VecDeque;

use self::dict::Dict;
use self::entry::EntryMut;
use self::hash_table::Spot;
use self::journal::Journal;
use self::key_hasher::KeyHasher;
use self::modelled_memory::ModelledMemory;
use self::snapshot_iterator::Snapshot;
use eviction::{Evictor, KeyRef, Rng};

pub use entry_ref::{Entry, Value, WrongType};
pub use journal::KeyNote;
pub use lookup::Access;
pub(crate) use lookup::{AccessData, ObjectInfo};
pub use maxmemory::OutOfMemory;
pub use removed_keys::{RemovalReason, RemovedKey};
pub use settings::{Counters, Settings};
pub use snapshot_iterator::SnapshotId;
pub use write::{Expiry, WriteOutcome};

/// The number of an existing database of the keyspace. Only [`Keyspace::db`] creates such numbers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Db(u16);

impl Db {
    /// Database 0, which always exists and which new clients use.
    pub const ZERO: Self = Self(0);

    /// Returns the number of the database, as SELECT takes it.
    pub fn index(self) -> usize {
        usize::from(self.0)
    }
}

/// The databases of a server. See the [module documentation](self).
pub struct Keyspace {
    /// The dictionaries, one for each database. [`KeyRef`] refers to their indexes, which never change: SWAPDB changes `order`.
    dicts: Vec<Dict>,
    /// For each database, the index of its dictionary in `dicts`.
    order: Vec<u16>,
    evictor: Evictor,
    settings: Settings,
    counters: Counters,
    /// Records of the keys that expired or were evicted, or `None` while the keyspace does not record them.
    events: Option<VecDeque<RemovedKey>>,
    /// What commands did with keys, or `None` if nobody asks for that.
    journal: Option<Box<Journal>>,
    /// Whether the eviction policy or the journal must learn of each changed key.
    notes_modifications: bool,
    now_ms: i64,
    /// The time before which an expiration time counts as past. It is the current time in Unix milliseconds, or
    /// `i64::MIN` while no key may expire.
    horizon_ms: i64,
    no_touch: bool,
    active_expiry: bool,
    /// Whether expiration and eviction are paused.
    is_expiration_paused: bool,
    /// Whether no keys are evicted, as in a transaction that was checked as a whole.
    ignores_maxmemory: bool,
    /// Memory outside the keyspace that counts towards `maxmemory`, in bytes.
    outside_memory: u64,
    /// The index of the dictionary that the active expire cycle last visited.
    cron_dict: usize,
    /// The index of the dictionary that defragmentation last visited.
    defragmented_dict: usize,
    /// The snapshots that the server is currently writing.
    snapshots: Vec<Snapshot>,
    snapshots_begun: u64,
    /// The memory of all dictionaries in bytes.
    dict_bytes: usize,
    /// The time in Unix milliseconds at which memory rose above `maxmemory`, or `None` if memory is below the limit
    /// now.
    exceeded_since_ms: Option<i64>,
    /// The memory that a real server would use, if the directive `memory-like` names one.
    modelled: Option<Box<ModelledMemory>>,
}

/// The result of [`Keyspace::find_and_touch`].
enum Touched<'a> {
    Found(Spot, EntryMut<'a>),
    Missing,
    /// The key has expired, or accesses are not recorded as usual. Nothing has changed.
    Unusual,
}

/// Methods for the clock, settings and counters.
impl Keyspace {
    /// Creates an empty keyspace with `databases` databases (1 to 65535). All random choices depend on `seed`.
    pub fn new(databases: u16, seed: u64, settings: Settings) -> Self {
        let mut random = Rng::new(seed);
        let hasher = KeyHasher::new(random.next_u64());
        let dicts: Vec<Dict> = (0..databases.max(1))
            .map(|_| Dict::new(hasher.clone()))
            .collect();
        Self {
            dict_bytes: dicts.iter().map(Dict::bytes).sum(),
            order: (0..databases.max(1)).collect(),
            dicts,
            evictor: Evictor::new(settings.policy, settings.policy_parameters(), random),
            journal: None,
            notes_modifications: settings.policy.needs_modifications(),
            settings,
            counters: Counters::default(),
            events: None,
            now_ms: 0,
            horizon_ms: 0,
            no_touch: false,
            active_expiry: true,
            is_expiration_paused: false,
            ignores_maxmemory: false,
            outside_memory: 0,
            cron_dict: 0,
            defragmented_dict: 0,
            snapshots: Vec::new(),
            snapshots_begun: 0,
            exceeded_since_ms: None,
            modelled: None,
        }
    }

    /// Sets the current time in Unix milliseconds. The server does this once per batch of commands, so that all commands of a
    /// batch see the same time.
    pub fn set_now_ms(&mut self, now_ms: i64) {
        self.now_ms = now_ms;
        self.horizon_ms = now_ms;
        self.evictor.set_now_ms(now_ms);
    }

    /// Returns the time that the last call of [`Keyspace::set_now_ms`] set, in Unix milliseconds.
    pub fn now_ms(&self) -> i64 {
        self.now_ms
    }

    /// Lets no key expire until the next call of [`Keyspace::set_now_ms`]. A replica calls this before it executes
    /// commands from its master, because only the master decides when a key expires.
    pub(crate) fn suspend_expiration(&mut self) {
        self.horizon_ms = i64::MIN;
    }

    /// Returns whether a command that sets this expiration time, such as EXPIRE, must delete the key at once instead.
    pub(crate) fn expires_at_once(&self, deadline_ms: i64) -> bool {
        deadline_ms <= self.horizon_ms
    }

    /// Applies new values of the directives for memory and expiration. A change of the eviction policy converts the
    /// access metadata of every key, which takes time proportional to the number of keys. A lower `maxmemory` starts an
    /// eviction, which [`Keyspace::cron`] continues.
    pub fn configure(&mut self, settings: Settings) {
        if let Some(old) = self
            .evictor
            .reconfigure(settings.policy, settings.policy_parameters())
        {
            let new = settings.policy.create(&settings.policy_parameters());
            self.convert_access_metadata(&*old, new.metadata_kind());
        }
        self.notes_modifications = settings.policy.needs_modifications() || self.journal.is_some();
        self.settings = settings;
        // This ignores the error for the case that no key can be evicted. The next command that needs memory returns
        // it.
        let _ = self.enforce_maxmemory();
    }

    /// Returns the current values of the directives for memory and expiration.
    pub fn settings(&self) -> &Settings {
        &self.settings
    }

    /// Returns the counters of hits, misses, expired and evicted keys, which INFO shows.
    pub fn counters(&self) -> &Counters {
        &self.counters
    }

    /// Sets all counters of the keyspace to 0, as CONFIG RESETSTAT does.
    pub fn reset_counters(&mut self) {
        self.counters = Counters::default();
    }

    /// Sets whether commands leave the last access time of keys unchanged, as after CLIENT NO-TOUCH. The server calls
    /// this method before each command.
    pub(crate) fn set_no_touch(&mut self, on: bool) {
        self.no_touch = on;
    }

    /// Turns the active expire cycle on or off (DEBUG SET-ACTIVE-EXPIRE). It is on by default.
    pub(crate) fn set_active_expiry(&mut self, on: bool) {
        self.active_expiry = on;
    }

    /// Returns whether the active expire cycle is on.
    #[must_use]
    pub(crate) fn has_active_expiry(&self) -> bool {
        self.active_expiry
    }

    /// Pauses expiration and eviction if `on` is true, as for CLIENT PAUSE, and otherwise resumes them. During the
    /// pause, expired keys are hidden but not removed. Writes that are still executed do remove the expired keys that
    /// they find, and may exceed `maxmemory`.
    pub(crate) fn pause_expiration_and_eviction(&mut self, on: bool) {
        self.is_expiration_paused = on;
    }

    /// Sets whether no keys are evicted. The server checks the memory for a transaction or a script as a whole, and then all of
    /// its commands must succeed.
    pub(crate) fn set_ignore_maxmemory(&mut self, on: bool) {
        self.ignores_maxmemory = on;
    }

    /// Sets how many bytes of memory outside the keyspace, for example client buffers, count towards `maxmemory`.
    pub(crate) fn set_outside_memory(&mut self, bytes: u64) {
        self.outside_memory = bytes;
    }

    /// Turns the recording of expired and evicted keys for [`Keyspace::next_removed_key`] on or off. It is off by default. Turning it
    /// off discards recorded keys.
    pub fn record_removed_keys(&mut self, on: bool) {
        self.events = if on {
            self.events.take().or_else(|| Some(VecDeque::new()))
        } else {
            None
        };
    }

    /// Removes the oldest record of an expired or evicted key and returns it. The server reads all records after every
    /// command and after [`Keyspace::cron`].
    #[inline]
    pub fn next_removed_key(&mut self) -> Option<RemovedKey> {
        self.events.as_mut()?.pop_front()
    }

    #[inline]
    pub(crate) fn has_removed_keys(&self) -> bool {
        self.events
            .as_ref()
            .is_some_and(|events| !events.is_empty())
    }
}

/// Methods for whole databases.
impl Keyspace {
    /// Returns the database with this number, or `None` if it does not exist.
    pub fn db(&self, index: usize) -> Option<Db> {
        u16::try_from(index)
            .ok()
            .filter(|_| index < self.order.len())
            .map(Db)
    }

    /// Returns all databases in the order of their numbers.
    pub fn databases(&self) -> impl Iterator<Item = Db> + use<> {
        (0..=u16::MAX).take(self.order.len()).map(Db)
    }

    /// Returns the number of keys in `db`, including expired keys that were not removed yet, as DBSIZE does.
    pub fn len(&self, db: Db) -> usize {
        self.dict(db).len()
    }

    /// Returns whether `db` has no keys.
    pub fn is_empty(&self, db: Db) -> bool {
        self.len(db) == 0
    }

    /// Returns the number of keys in `db` with a TTL (`expires` in INFO).
    pub fn volatile_len(&self, db: Db) -> usize {
        self.dict(db).volatile_len()
    }

    /// Returns the mean TTL of the keys in `db` in milliseconds, as the active expire cycle estimates it (`avg_ttl` in INFO), or
    /// 0 if it is unknown.
    pub(crate) fn average_ttl_ms(&self, db: Db) -> u64 {
        self.dict(db).average_ttl_ms
    }

    /// Swaps the contents of two databases, as SWAPDB does.
    pub fn swap(&mut self, a: Db, b: Db) {
        for (db, names_of) in [(a, a), (a, b), (b, a), (b, b)] {
            self.note_all_changed(db, names_of);
        }
        self.order.swap(a.index(), b.index());
    }

    /// Removes every key of `db`. Returns the number of removed keys.
    pub fn flush(&mut self, db: Db) -> usize {
        let number = self.number(db);
        self.note_all_changed(db, db);
        self.save_old_values_of_dict(number);
        let dict = &mut self.dicts[number];
        let len = dict.len();
        dict.for_each(|entry| self.evictor.on_remove(entry.access()));
        self.dict_bytes -= dict.bytes();
        *dict = dict.empty_copy();
        self.dict_bytes += dict.bytes();
        self.uncount_dicts(number..number + 1);
        len
    }

    /// Removes every key of every database. Returns the number of removed keys.
    pub fn flush_all(&mut self) -> usize {
        let len = self.dicts.iter().map(Dict::len).sum();
        self.databases()
            .for_each(|db| self.note_all_changed(db, db));
        (0..self.dicts.len()).for_each(|number| self.save_old_values_of_dict(number));
        self.evictor.clear();
        self.dicts
            .iter_mut()
            .for_each(|dict| *dict = dict.empty_copy());
        self.dict_bytes = self.dicts.iter().map(Dict::bytes).sum();
        self.uncount_dicts(0..self.dicts.len());
        len
    }

    #[inline]
    fn number(&self, db: Db) -> usize {
        usize::from(self.order[db.index()])
    }

    #[inline]
    fn dict(&self, db: Db) -> &Dict {
        &self.dicts[self.number(db)]
    }

    /// Returns the database to which the dictionary `number` currently belongs.
    fn db_of(&self, number: usize) -> Db {
        let index = self
            .order
            .iter()
            .position(|&other| usize::from(other) == number);
        index.and_then(|index| self.db(index)).unwrap_or_default()
    }

    /// Calls `change` with the dictionary `number` and updates `dict_bytes`, the memory of all dictionaries.
    #[inline]
    fn change<R>(&mut self, number: usize, change: impl FnOnce(&mut Dict) -> R) -> R {
        let dict = &mut self.dicts[number];
        self.dict_bytes -= dict.bytes();
        let result = change(dict);
        self.dict_bytes += dict.bytes();
        result
    }
}

/// Methods for finding and removing keys that the other files of this module share.
impl Keyspace {
    /// Returns the hash of a key, and its position in the hash table if it exists, for a caller that will change it. An
    /// expired key is removed and counts as missing.
    #[inline]
    fn locate(&mut self, number: usize, key: &[u8]) -> (u64, Option<Spot>) {
        let (hash, spot) = self.locate_and(number, key, Self::expire);
        self.save_old_value(number, hash, spot);
        (hash, spot)
    }

    /// Returns the position of a key in the hash table if it exists, for a caller that only reads it. An expired key
    /// counts as missing, and is removed unless expiration is paused.
    #[inline(always)]
    fn locate_for_read(&mut self, number: usize, key: &[u8]) -> Option<Spot> {
        self.locate_and(number, key, Self::expire_unless_paused).1
    }

    #[inline(always)]
    fn locate_and(
        &mut self,
        number: usize,
        key: &[u8],
        expire_if_due: impl FnOnce(&mut Self, usize, Spot),
    ) -> (u64, Option<Spot>) {
        let dict = &self.dicts[number];
        let hash = dict.hash(key);
        let Some(spot) = dict.find(hash, key) else {
            return (hash, None);
        };
        if dict
            .expire_ms(spot)
            .is_some_and(|at| is_due(at, self.horizon_ms))
        {
            expire_if_due(self, number, spot);
            return (hash, None);
        }
        (hash, Some(spot))
    }

    /// A faster form of `locate_and` followed by `touch`, for GET and SET.
    #[inline(always)]
    fn find_and_touch(&mut self, number: usize, hash: u64, key: &[u8]) -> Touched<'_> {
        if self.no_touch {
            return Touched::Unusual;
        }
        let Some((spot, mut entry)) = self.dicts[number].find_mut(hash, key) else {
            return Touched::Missing;
        };
        if let Some(at) = entry.expire_ms()
            && is_due(at, self.horizon_ms)
        {
            return Touched::Unusual;
        }
        entry.set_access(self.evictor.on_access(entry.access()));
        Touched::Found(spot, entry)
    }

    /// Tells the eviction policy that a command accessed the key at a position of the hash table, and stores the new
    /// access metadata of the key.
    #[inline]
    fn touch(&mut self, number: usize, spot: Spot) {
        self.touch_as(KeyNote::Accessed, number, spot);
    }

    /// Like `touch`, with the note for the journal.
    #[inline]
    fn touch_as(&mut self, note: KeyNote, number: usize, spot: Spot) {
        if self.no_touch {
            return self.note_at(note, number, spot);
        }
        let Some(mut entry) = self.dicts[number].entry_mut(spot) else {
            return;
        };
        let word = self.evictor.on_access(entry.access());
        entry.set_access(word);
    }

    /// Tells the eviction policy that a command has changed the value or the expiration time of a key, if the policy needs to know.
    #[inline]
    pub(crate) fn note_modification(&mut self, db: Db, key: &[u8]) {
        if self.notes_modifications {
            self.modified(db, key);
        }
    }

    #[cold]
    fn modified(&mut self, db: Db, key: &[u8]) {
        if self.journal.is_some() {
            return self.note(KeyNote::Changed, db, key);
        }
        let number = self.number(db);
        let dict = &mut self.dicts[number];
        let spot = dict.find(dict.hash(key), key);
        if let Some(mut entry) = spot.and_then(|spot| dict.entry_mut(spot)) {
            let word = self.evictor.on_modify(entry.access());
            entry.set_access(word);
        }
    }

    /// Removes the key at a position of the hash table, whether it expired, was evicted or was deleted.
    fn remove_at(&mut self, number: usize, spot: Spot) {
        self.save_old_value_at(number, spot);
        if let Some(entry) = self.dicts[number].entry(spot) {
            self.evictor.on_remove(entry.access());
        }
        self.uncount(number, spot);
        self.change(number, |dict| dict.remove(spot));
    }

    /// Records that the key at a position of the hash table expired or was evicted, if
    /// [`Keyspace::record_removed_keys`] has turned such records on.
    fn report(&mut self, kind: RemovalReason, number: usize, spot: Spot) {
        if self.events.is_none() {
            return;
        }
        let db = self.db_of(number);
        if let (Some(events), Some(entry)) = (&mut self.events, self.dicts[number].entry(spot)) {
            events.push_back(RemovedKey {
                kind,
                db,
                key: entry.key().into(),
            });
        }
    }

    /// Returns the reference by which the eviction policy identifies a key.
    fn key_ref(number: usize, hash: u64) -> KeyRef {
        KeyRef {
            database: number as u16,
            id: hash,
        }
    }
}

/// Returns whether a key has expired. As in Redis, it still exists during the millisecond of its expiration time.
fn is_due(expire_ms: i64, horizon_ms: i64) -> bool {
    expire_ms < horizon_ms
}
