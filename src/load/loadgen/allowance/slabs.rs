//! What a request costs on memcached.
//!
//! An item takes a chunk of the smallest slab class that is large enough. A class without a free chunk takes a free page, and evicts one
//! of its items if there is none. So the bytes that items use say little about the room for others.

use super::key_sizes::{Key, KeySizes};
use super::ledger::{Accounts, CHUNKS};
use crate::load::loadgen::memcached::stored_key_bytes;
use crate::model::plan::memcached_options::PAGE_BYTES;
use crate::model::plan::{Expiry, MemcachedRequest};

pub(super) const CLASSES_MAX: usize = 64;
/// The account of chunks whose class is unknown.
const ANY_CLASS: usize = CHUNKS + CLASSES_MAX;
/// The length of the largest counter.
const COUNTER_BYTES: u64 = 20;

/// The free memory of a memcached.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Slabs {
    pub(crate) free_pages: u64,
    /// Sorted by chunk size, smallest first.
    pub(crate) classes: Vec<SlabClass>,
    /// What an item has besides its key and its value.
    pub(crate) overhead_bytes: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct SlabClass {
    pub(crate) chunk_bytes: u64,
    pub(crate) free_chunks: u64,
}

impl SlabClass {
    /// Returns the number of free pages that this class takes for so many `chunks`.
    fn pages_for(self, chunks: u64) -> u64 {
        match chunks.saturating_sub(self.free_chunks) {
            0 => 0,
            lacking => lacking.div_ceil((PAGE_BYTES / self.chunk_bytes.max(1)).max(1)),
        }
    }
}

impl Slabs {
    /// Returns the index of the class for a key and a value of `bytes` together, and the number of its chunks. An item that is larger than
    /// all chunks fills several, and puts its header and its rest into smaller ones.
    #[inline]
    pub(crate) fn chunks_of(&self, bytes: u64) -> (usize, u64) {
        let item = bytes + self.overhead_bytes;
        let class = self.classes.partition_point(|one| one.chunk_bytes < item);
        match self.classes.last().filter(|_| class == self.classes.len()) {
            None => (class, 1),
            Some(largest) => (class - 1, item / largest.chunk_bytes.max(1)),
        }
    }

    /// Returns the number of free pages that are needed for these numbers of chunks of each class.
    pub(crate) fn pages_for(&self, chunks: impl IntoIterator<Item = u64>) -> u64 {
        let classes = self.classes.iter().zip(chunks);
        classes.map(|(class, chunks)| class.pages_for(chunks)).sum()
    }
}

#[derive(Debug, Default)]
pub(super) struct ChunkCosts {
    sizes: KeySizes,
    /// The smallest and the largest class in which a chunk of an unknown class can be.
    unknown_classes: Option<(usize, usize)>,
    /// The accounts and the numbers of chunks of the last request.
    cost: Vec<(usize, u64)>,
}

impl ChunkCosts {
    /// Adds the cost of the request with these `words` to `spent` and returns it, unless that is more than `slabs` has.
    pub(super) fn add<'a>(
        &mut self,
        words: impl ExactSizeIterator<Item = &'a [u8]>,
        slabs: &Slabs,
        spent: &mut Accounts,
    ) -> Option<&[(usize, u64)]> {
        self.cost.clear();
        let appended = MemcachedRequest::of(words).and_then(|one| self.price(one, slabs));
        let mut has_free_chunks = spent[ANY_CLASS] == 0;
        for (account, chunks) in &self.cost {
            spent[*account] += chunks;
            let class = slabs.classes.get(account - CHUNKS);
            has_free_chunks &= class.is_some_and(|class| spent[*account] <= class.free_chunks);
        }
        let is_free = has_free_chunks || self.cost.is_empty();
        if !is_free && self.pages(slabs, spent, 1) > slabs.free_pages {
            (self.cost.iter()).for_each(|(account, chunks)| spent[*account] -= chunks);
            return None;
        }
        if let Some((key, bytes)) = appended {
            self.sizes.add(key, bytes, 0);
        }
        Some(&self.cost)
    }

    /// Whether `slabs` has room for the last request, if nothing else is spent.
    pub(super) fn fits_alone(&self, slabs: &Slabs) -> bool {
        let mut alone: Accounts = std::array::from_fn(|_| 0);
        (self.cost.iter()).for_each(|(account, chunks)| alone[*account] += chunks);
        self.pages(slabs, &alone, 1) <= slabs.free_pages
    }

    pub(super) fn is_half_spent(&self, slabs: &Slabs, spent: &Accounts) -> bool {
        self.pages(slabs, spent, 2) > slabs.free_pages
    }

    /// Returns the most pages that `times` the chunks in `spent` can take.
    fn pages(&self, slabs: &Slabs, spent: &Accounts, times: u64) -> u64 {
        let known = || spent[CHUNKS..].iter().map(|chunks| chunks * times);
        let (pages, unknown) = (slabs.pages_for(known()), spent[ANY_CLASS] * times);
        let Some((low, high)) = self.unknown_classes.filter(|_| unknown > 0) else {
            return pages;
        };
        let in_each = |(class, chunks)| match (low..=high).contains(&class) {
            true => chunks + unknown,
            false => chunks,
        };
        // No chunk needs more than one page.
        (pages + unknown).min(slabs.pages_for(known().enumerate().map(in_each)))
    }

    /// Returns the key and the number of bytes, if the request appends.
    #[inline]
    fn price<'a>(
        &mut self,
        request: MemcachedRequest<'a, impl ExactSizeIterator<Item = &'a [u8]>>,
        slabs: &Slabs,
    ) -> Option<(Key, u64)> {
        use MemcachedRequest as Request;
        match request {
            // Only an append keeps the TTL, so such a write is sent as one.
            Request::Store(store) if store.expiry == Expiry::Unchanged => {
                self.store(store.key, store.value, slabs);
                self.append(store.key, b"", slabs);
            }
            Request::Store(store) => self.store(store.key, store.value, slabs),
            Request::GetAndSet(key, value) => self.store(key, value, slabs),
            Request::StoreMany(mut pairs) => {
                while let (Some(key), Some(value)) = (pairs.next(), pairs.next()) {
                    self.store(key, value, slabs);
                }
            }
            Request::Append(key, value) => {
                self.append(key, value, slabs);
                return Some((Key::of(key), value.len() as u64));
            }
            Request::Add(key, _) => {
                let name = stored_key_bytes(key);
                self.item_between(name + 1, name + COUNTER_BYTES, slabs);
            }
            Request::Get(..)
            | Request::GetMany(_)
            | Request::Delete(_)
            | Request::Exists(_)
            | Request::Touch(_)
            | Request::Length(_)
            | Request::Expire(..)
            | Request::TimeLeft(..)
            | Request::GetAndDelete(_)
            | Request::Flush
            | Request::Ping => {}
        }
        None
    }

    #[inline]
    fn store(&mut self, key: &[u8], value: &[u8], slabs: &Slabs) {
        self.sizes.replace(|| Key::of(key), value.len() as u64);
        let bytes = stored_key_bytes(key) + value.len() as u64;
        self.item_between(bytes, bytes, slabs);
    }

    /// An append creates an empty item if the key is missing, one for the new part, and one for the whole.
    fn append(&mut self, key: &[u8], value: &[u8], slabs: &Slabs) {
        let name = stored_key_bytes(key);
        let part = name + value.len() as u64;
        self.item_between(name, name, slabs);
        self.item_between(part, part, slabs);
        let whole = part.saturating_add(self.sizes.of(Key::of(key)).bytes());
        // The bound of a key only grows, but the server refuses items above a size, which is one page unless it is told otherwise.
        self.item_between(part, whole.min(part.max(PAGE_BYTES)), slabs);
    }

    #[inline]
    fn item_between(&mut self, least_bytes: u64, most_bytes: u64, slabs: &Slabs) {
        let (high, chunks) = slabs.chunks_of(most_bytes);
        let largest = slabs.classes.last().map_or(0, |one| one.chunk_bytes);
        let (low, unknown) = match most_bytes + slabs.overhead_bytes > largest {
            true => (0, 2),
            false if least_bytes == most_bytes => (high, 0),
            false => (slabs.chunks_of(least_bytes).0, 1),
        };
        if low == high || unknown == 2 {
            self.cost.push((CHUNKS + high.min(CLASSES_MAX - 1), chunks));
        }
        if low < high {
            let (lowest, highest) = self.unknown_classes.unwrap_or((low, high));
            self.unknown_classes = Some((lowest.min(low), highest.max(high)));
            self.cost.push((ANY_CLASS, unknown));
        }
    }
}
