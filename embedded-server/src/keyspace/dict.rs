//! The keys of one database: a hash table, the entries that it refers to, and their memory.
//!
//! The `unsafe` code in this file depends on one invariant. Every payload in `table` (a 48-bit number for each key) is
//! the address of a live entry that `slab` allocated, and no two payloads refer to the same entry. The flag [`MARK`] is
//! set if and only if the key has a TTL, and [`OUTSIDE`] if and only if the entry owns memory that the slab does not
//! manage. An `EntryRef` borrows the dictionary, so it cannot outlive a change.

use super::entry;
use super::entry::{Block, Content, EntryMut, EntryRef, Header, ValueRef};
use super::hash_table::{HashSource, MARK, Spot, Table};
use super::key_hasher::KeyHasher;
use super::slab::Slab;
use super::slot_index::SlotIndex;
use eviction::Rng;
use eviction::prefetch::prefetch_lines;

/// A flag in the hash table's payload of an entry. It says that the entry must be freed individually, because it owns a
/// value on the heap or was allocated outside the slab.
const OUTSIDE: u64 = 2;

/// The lowest bits of a payload in the hash table. They are flags, and the other bits are the address of the entry.
const FLAGS: u64 = 0b111;

/// Maximum number of bytes of an entry to prefetch. The hardware prefetcher loads the rest when the bytes are read in order.
const FETCHED_MAX: usize = 192;

/// The bytes of an entry that hold its metadata and a key of usual length, which is all that an eviction policy reads.
const HEAD_BYTES: usize = 32;

/// A database of up to this size stays in the processor's cache, so that prefetching for the next eviction would gain nothing.
const CACHED_BYTES: usize = 1 << 20;

/// Maximum number of entries that one step of defragmentation moves.
const MOVED_MAX: usize = 128;

/// Maximum number of chunks, of 64 KiB each, that one step of defragmentation returns to the operating system.
const DISCARDED_MAX: usize = 8;

/// The keys of one database, with their values and metadata.
pub(super) struct Dict {
    hasher: KeyHasher,
    table: Table,
    slab: Slab,
    /// Memory in bytes of the values that are stored outside the entries of their keys.
    outside_bytes: usize,
    /// The position in the hash table where the active expire cycle continues.
    pub(super) expiry_position: u64,
    /// The running mean of the TTLs that the active expire cycle has seen, in milliseconds.
    pub(super) average_ttl_ms: u64,
    /// The index of the keys by hash slot, which exists only in cluster mode.
    pub(super) by_slot: Option<Box<SlotIndex>>,
}

/// The data of a removed entry, from which RENAME and similar commands create a new entry.
pub(super) struct Removed {
    /// The metadata of the removed entry, such as its expiration time. The new entry takes it over.
    pub(super) header: Header,
    value: RemovedValue,
}

enum RemovedValue {
    Copied(Vec<u8>),
    Owned(Content<'static>),
}

impl Removed {
    /// Returns the removed value, so that it can be stored in a new entry.
    fn content(&mut self) -> Content<'_> {
        match &mut self.value {
            RemovedValue::Copied(bytes) => Content::Inline(bytes),
            RemovedValue::Owned(content) => std::mem::replace(content, Content::Inline(b"")),
        }
    }
}

fn block_of(payload: u64) -> Option<Block> {
    Block::new(std::ptr::with_exposed_provenance_mut(
        (payload & !FLAGS) as usize,
    ))
}

/// Returns the entry whose address is in `payload`.
///
/// # Safety
/// `payload` refers to a live entry. For `'a` the entry stays live, and nothing but its access metadata changes.
#[inline]
unsafe fn view<'a>(payload: u64) -> EntryRef<'a> {
    let block = std::ptr::with_exposed_provenance_mut((payload & !FLAGS) as usize);
    // SAFETY: the caller guarantees that `payload` refers to a live entry. No live entry has the address 0.
    unsafe { EntryRef::new(Block::new_unchecked(block)) }
}

/// Compares two keys. Those of usual length need no call of `memcmp`, since their first and last bytes are all of them.
#[inline(always)]
fn is_same_key(a: &[u8], b: &[u8]) -> bool {
    fn ends<const N: usize>(key: &[u8]) -> (Option<&[u8; N]>, Option<&[u8; N]>) {
        (key.first_chunk(), key.last_chunk())
    }
    a.len() == b.len()
        && match a.len() {
            8..16 => ends::<8>(a) == ends::<8>(b),
            16..=32 => ends::<16>(a) == ends::<16>(b),
            _ => a == b,
        }
}

/// Computes the hash of a stored key again, for example when the hash table splits a segment.
struct Rehash<'a>(&'a KeyHasher);

impl HashSource for Rehash<'_> {
    #[inline(always)]
    fn hash(&self, payload: u64) -> u64 {
        // SAFETY: the hash table passes only payloads that it contains. Their entries are live while the table is
        // borrowed.
        self.0.hash(unsafe { view(payload) }.key())
    }

    fn prepare(&self, payload: u64) {
        prefetch_lines((payload & !FLAGS) as usize, 1);
    }
}

/// Methods that read keys, sizes and numbers of keys.
impl Dict {
    /// The memory in bytes of an empty dictionary, which [`Dict::bytes`] does not include.
    pub(super) const FIXED_BYTES: usize = size_of::<Self>() + Slab::FIXED_BYTES;

    /// Creates an empty dictionary.
    pub(super) fn new(hasher: KeyHasher) -> Self {
        let (table, slab) = (Table::new(), Slab::new());
        Self {
            hasher,
            table,
            slab,
            outside_bytes: 0,
            expiry_position: 0,
            average_ttl_ms: 0,
            by_slot: None,
        }
    }

    /// Creates an empty dictionary with the same hash function.
    pub(super) fn empty_copy(&self) -> Self {
        let mut empty = Self::new(self.hasher.clone());
        empty.by_slot = self
            .by_slot
            .as_ref()
            .map(|index| Box::new(index.empty_copy()));
        empty
    }

    /// Returns the number of keys.
    pub(super) fn len(&self) -> usize {
        self.table.len()
    }

    /// Returns the number of keys with a TTL.
    pub(super) fn volatile_len(&self) -> usize {
        self.table.marked()
    }

    /// Returns the memory of the hash table, the entries and the values in bytes.
    #[inline]
    pub(super) fn bytes(&self) -> usize {
        self.table.bytes() + self.dataset_bytes()
    }

    /// Returns the memory of all entries and values in bytes, without the hash table.
    pub(super) fn dataset_bytes(&self) -> usize {
        self.slab.live_bytes() + self.outside_bytes
    }

    /// Returns the hash of a key.
    #[inline(always)]
    pub(super) fn hash(&self, key: &[u8]) -> u64 {
        self.hasher.hash(key)
    }

    /// Returns the position of `key` in the hash table, or `None` if it does not exist. `hash` is the hash of `key`.
    #[inline(always)]
    pub(super) fn find(&self, hash: u64, key: &[u8]) -> Option<Spot> {
        Some(self.find_payload(hash, key)?.0)
    }

    #[inline(always)]
    fn find_payload(&self, hash: u64, key: &[u8]) -> Option<(Spot, u64)> {
        self.table.find_payload(
            hash,
            #[inline(always)]
            |payload| {
                // SAFETY: the hash table passes only payloads that it contains, so the entry is live. It is borrowed only for
                // the comparison.
                is_same_key(unsafe { view(payload) }.key(), key)
            },
        )
    }

    /// Like [`Dict::find`] followed by [`Dict::entry_mut`], without going through the hash table twice.
    #[inline(always)]
    pub(super) fn find_mut(&mut self, hash: u64, key: &[u8]) -> Option<(Spot, EntryMut<'_>)> {
        let (spot, payload) = self.find_payload(hash, key)?;
        // SAFETY: the payload is the address of an entry in the hash table, so the entry is live. The result borrows
        // the dictionary mutably.
        Some((spot, unsafe { EntryMut::new(block_of(payload)?) }))
    }

    /// Returns the position in the hash table of the key with this hash. All 64 bits of the hash are compared, but not
    /// the key.
    pub(super) fn find_hash(&self, hash: u64) -> Option<Spot> {
        self.table
            .find(hash, |payload| Rehash(&self.hasher).hash(payload) == hash)
    }

    /// Returns the entry at a position of the hash table.
    #[inline]
    pub(super) fn entry(&self, spot: Spot) -> Option<EntryRef<'_>> {
        // SAFETY: the payload is the address of an entry in the hash table, so the entry is live. The result borrows
        // the dictionary.
        self.table
            .payload(spot)
            .map(|payload| unsafe { view(payload) })
    }

    /// Returns the expiration time of the key at a position of the hash table. A flag in the hash table says whether
    /// there is one, so keys without a TTL cause no cache miss here.
    #[inline]
    pub(super) fn expire_ms(&self, spot: Spot) -> Option<i64> {
        let payload = self
            .table
            .payload(spot)
            .filter(|payload| payload & MARK != 0)?;
        // SAFETY: the payload is the address of an entry in the hash table, so the entry is live. The borrow ends with
        // this expression.
        unsafe { view(payload) }.expire_ms()
    }

    /// Prefetches the hash table bucket of a key. Returns the hash of the key.
    #[inline(always)]
    pub(super) fn prefetch(&self, key: &[u8]) -> u64 {
        let hash = self.hash(key);
        self.table.prefetch(hash);
        hash
    }

    /// Prefetches the buckets of the keys with these hashes.
    pub(super) fn prefetch_buckets(&self, hashes: &[u64]) {
        for hash in hashes {
            self.table.prefetch(*hash);
        }
    }

    /// Prefetches the entries of the keys with these hashes. For each key, the method prefetches as many cache lines as
    /// an entry of mean size occupies.
    pub(super) fn prefetch_entries(&self, hashes: &[u64]) {
        let bytes = self.fetched_bytes();
        for payload in hashes.iter().filter_map(|hash| self.table.guess(*hash)) {
            prefetch_lines((payload & !FLAGS) as usize, bytes);
        }
    }

    /// Prefetches the entries that [`Dict::scan`] visits at `position`. They are loaded at the same time, and not one after the other.
    pub(super) fn prefetch_bucket(&self, position: u64) {
        let bytes = self.fetched_bytes();
        self.table.scan(position, |payload| {
            prefetch_lines((payload & !FLAGS) as usize, bytes);
        });
    }

    /// How many bytes of an entry are prefetched.
    fn fetched_bytes(&self) -> usize {
        let mean = self.slab.live_bytes() / self.table.len().max(1);
        mean.min(FETCHED_MAX)
    }
}

/// Methods that add, change and remove keys.
impl Dict {
    /// Adds a key, which must not exist yet, with its value and metadata.
    pub(super) fn insert(&mut self, hash: u64, key: &[u8], header: Header, content: Content<'_>) {
        let payload = self.create(key, header, content);
        self.table.insert(hash, payload, &Rehash(&self.hasher));
        if let Some(index) = &mut self.by_slot {
            index.add(key, hash);
        }
    }

    /// Adds a key with the value and metadata of a removed entry. The key must not exist yet.
    pub(super) fn insert_removed(&mut self, hash: u64, key: &[u8], mut removed: Removed) {
        self.insert(hash, key, removed.header, removed.content());
    }

    /// Replaces the entry at a position of the hash table by a new one for the same key. `header` and `content` may
    /// refer to the old entry.
    pub(super) fn replace(&mut self, spot: Spot, header: Header, content: Content<'_>) {
        let Some(old) = self.table.payload(spot) else {
            return;
        };
        // SAFETY: the payload is the address of an entry in the hash table, so the entry is live. The key is copied
        // before the entry is freed.
        let key = unsafe { view(old) }.key();
        let new = self.create(key, header, content);
        self.table.set_payload(spot, new);
        self.destroy(old);
    }

    /// Sets or removes the expiration time of the key at a position of the hash table. The entry moves to a block of
    /// another size if it needs one.
    pub(super) fn set_expire_ms(&mut self, spot: Spot, expire_ms: Option<i64>) {
        if let (Some(at), Some(mut entry)) = (expire_ms, self.entry_mut(spot))
            && entry.set_expire_ms(at)
        {
            return;
        }
        let Some(old) = self.table.payload(spot) else {
            return;
        };
        // SAFETY: the payload is the address of an entry in the hash table, so the entry is live. The key is copied
        // before the entry is freed.
        let key = unsafe { view(old) }.key().to_vec();
        let mut removed = self.free_keeping_value(old);
        let header = Header {
            expire_ms,
            ..removed.header
        };
        let new = self.create(&key, header, removed.content());
        self.table.set_payload(spot, new);
    }

    /// Removes the key at a position of the hash table. Returns false if there is no key at this position.
    pub(super) fn remove(&mut self, spot: Spot) -> bool {
        self.take(spot)
            .map(|payload| self.destroy(payload))
            .is_some()
    }

    /// Removes the key at a position of the hash table. Returns the value and metadata of the key.
    pub(super) fn remove_keeping_value(&mut self, spot: Spot) -> Option<Removed> {
        self.take(spot)
            .map(|payload| self.free_keeping_value(payload))
    }

    /// Removes the key at a position from the hash table and returns its payload, the address of the entry. The caller
    /// must free the entry.
    fn take(&mut self, spot: Spot) -> Option<u64> {
        let payload = self.table.remove(spot)?;
        if let Some(index) = &mut self.by_slot {
            // SAFETY: the entry was in the table until now, and only the caller will free it.
            let key = unsafe { view(payload) }.key();
            index.remove(key, self.hasher.hash(key));
        }
        Some(payload)
    }

    /// Returns the entry at a position of the hash table for changes in place. Values outside the entry must be changed
    /// through [`Dict::edit`], which updates the memory size.
    #[inline]
    pub(super) fn entry_mut(&mut self, spot: Spot) -> Option<EntryMut<'_>> {
        // SAFETY: the payload is the address of an entry in the hash table, so the entry is live. The result borrows
        // the dictionary mutably.
        self.table
            .payload(spot)
            .and_then(block_of)
            .map(|block| unsafe { EntryMut::new(block) })
    }

    /// Calls `change` with the entry at a position of the hash table and returns its result. `change` may also modify a
    /// value that is stored outside the entry.
    pub(super) fn edit<R>(
        &mut self,
        spot: Spot,
        change: impl FnOnce(&mut EntryMut<'_>) -> R,
    ) -> Option<R> {
        let mut entry = self.entry_mut(spot)?;
        let before = entry.outside_bytes();
        let result = change(&mut entry);
        let after = entry.outside_bytes();
        self.outside_bytes = self.outside_bytes - before + after;
        Some(result)
    }

    fn create(&mut self, key: &[u8], header: Header, content: Content<'_>) -> u64 {
        let block = entry::create(&mut self.slab, key, header, content);
        // SAFETY: `entry::create` has just created the entry, so it is live.
        let entry = unsafe { EntryRef::new(block) };
        self.outside_bytes += entry.outside_bytes();
        let mark = if header.expire_ms.is_some() { MARK } else { 0 };
        let outside = if entry.owns_outside_memory() {
            OUTSIDE
        } else {
            0
        };
        block.as_ptr().expose_provenance() as u64 | mark | outside
    }

    /// Frees an entry that is no longer in the hash table.
    fn destroy(&mut self, payload: u64) {
        drop(self.free(payload));
    }

    /// Frees an entry that is no longer in the hash table. Returns the value and metadata of the entry.
    fn free_keeping_value(&mut self, payload: u64) -> Removed {
        // SAFETY: the entry is live until it is freed below. All data that is used later is copied.
        let entry = unsafe { view(payload) };
        let header = Header {
            access: entry.access(),
            expire_ms: entry.expire_ms(),
            edited: entry.edited(),
        };
        let copied = match entry.value_ref() {
            ValueRef::String(bytes) if bytes.len() <= entry::INLINE_LEN_MAX => bytes.to_vec(),
            _ => Vec::new(),
        };
        let value = self
            .free(payload)
            .map_or(RemovedValue::Copied(copied), RemovedValue::Owned);
        Removed { header, value }
    }

    fn free(&mut self, payload: u64) -> Option<Content<'static>> {
        let block = block_of(payload)?;
        // SAFETY: the payload was just removed from the table, so the entry was live and nothing else refers to it. All borrows
        // of the entry end before it is freed.
        unsafe {
            self.outside_bytes -= EntryRef::new(block).outside_bytes();
            entry::free_keeping_value(&mut self.slab, block)
        }
    }
}

/// Methods for active defragmentation.
impl Dict {
    /// Returns whether moving entries together would free memory, or unused memory can be returned to the operating system.
    pub(super) fn is_fragmented(&mut self) -> bool {
        self.slab.is_wasteful() || self.slab.is_idle()
    }

    /// Moves some entries together and returns some unused memory to the operating system. This takes less than 0.1 ms. Returns
    /// the number of moved entries.
    pub(super) fn defragment(&mut self) -> usize {
        if self.slab.is_idle() {
            self.slab.discard_idle(DISCARDED_MAX);
        }
        if !self.slab.is_wasteful() {
            return 0;
        }
        let blocks = self.slab.blocks_to_move(MOVED_MAX).unwrap_or_default();
        let hashed: Vec<(Block, u64)> = blocks
            .into_iter()
            .map(|block| {
                // SAFETY: the live blocks of the slab are the entries in the table.
                let hash = self.hash(unsafe { EntryRef::new(block) }.key());
                self.table.prefetch(hash);
                (block, hash)
            })
            .collect();
        let moved = hashed
            .iter()
            .filter(|(block, hash)| self.relocate(*block, *hash))
            .count();
        if moved < hashed.len() {
            self.slab.end_emptying();
        }
        moved
    }

    /// Moves the entry with this hash to another block. Returns false if the entry is not in the table.
    fn relocate(&mut self, block: Block, hash: u64) -> bool {
        let address = block.addr().get() as u64;
        let spot = self.table.find(hash, |payload| payload & !FLAGS == address);
        let Some((spot, old)) = spot.and_then(|spot| Some((spot, self.table.payload(spot)?)))
        else {
            return false;
        };
        // SAFETY: the entry is in the table, which refers to the new block from here on. Nothing borrows the entry.
        let new = unsafe { entry::relocate(&mut self.slab, block) };
        let payload = new.as_ptr().expose_provenance() as u64 | old & FLAGS;
        self.table.set_payload(spot, payload);
        true
    }
}

impl Drop for Dict {
    /// Frees only the entries that own memory outside the slab. The slab then frees all others at once.
    fn drop(&mut self) {
        let slab = &mut self.slab;
        self.table.for_each(|payload| {
            if payload & OUTSIDE != 0 {
                // SAFETY: the payload is the address of an entry in the hash table, so the entry is live. Nothing reads
                // the table after this loop.
                block_of(payload)
                    .into_iter()
                    .for_each(|block| unsafe { entry::destroy(slab, block) });
            }
        });
    }
}

/// Methods that visit many keys.
impl Dict {
    /// Calls `visit` with the entry of every key.
    pub(super) fn for_each<'a>(&'a self, mut visit: impl FnMut(EntryRef<'a>)) {
        // SAFETY: the payload is the address of an entry in the hash table, so the entry is live. The result borrows
        // the dictionary.
        self.table
            .for_each(|payload| visit(unsafe { view(payload) }));
    }

    /// Calls `visit` with the entries of the bucket at `position` and returns the next position. See [`Table::scan`].
    pub(super) fn scan<'a>(&'a self, position: u64, mut visit: impl FnMut(EntryRef<'a>)) -> u64 {
        // SAFETY: the payload is the address of an entry in the hash table, so the entry is live. The result borrows
        // the dictionary.
        self.table
            .scan(position, |payload| visit(unsafe { view(payload) }))
    }

    /// Like [`Dict::scan`], but visits only keys with a TTL. See [`Table::scan_marked`].
    pub(super) fn scan_volatile<'a>(
        &'a self,
        position: u64,
        mut visit: impl FnMut(EntryRef<'a>),
    ) -> u64 {
        // SAFETY: the payload is the address of an entry in the hash table, so the entry is live. The result borrows
        // the dictionary.
        self.table
            .scan_marked(position, |payload| visit(unsafe { view(payload) }))
    }

    /// Returns some entries that are neighbours in the hash table, starting at a random position. See [`Table::sample`].
    pub(super) fn sample(
        &self,
        count: usize,
        volatile_only: bool,
        random: &mut Rng,
    ) -> impl Iterator<Item = EntryRef<'_>> {
        let payloads = self.table.sample(count, volatile_only, random);
        for payload in &payloads {
            prefetch_lines((payload & !FLAGS) as usize, HEAD_BYTES);
        }
        self.table.foresee_sample(random.clone());
        // SAFETY: the payloads are addresses of entries in the hash table, so the entries are live. The results borrow
        // the dictionary.
        payloads.into_iter().map(|payload| unsafe { view(payload) })
    }

    /// Returns the entry of a random key, or of a random key with a TTL if `volatile_only` is set.
    pub(super) fn random(&self, volatile_only: bool, random: &mut Rng) -> Option<EntryRef<'_>> {
        let payload = self.table.random(volatile_only, random)?;
        if self.bytes() > CACHED_BYTES
            && let Some(next) = self.table.foresee_random(volatile_only, random.clone())
        {
            prefetch_lines((next & !FLAGS) as usize, self.fetched_bytes());
        }
        // SAFETY: the payload is the address of an entry in the hash table, so the entry is live. The result borrows
        // the dictionary.
        Some(unsafe { view(payload) })
    }
}
