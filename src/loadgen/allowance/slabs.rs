//! What a request costs on memcached.
//!
//! An item takes a chunk of the smallest slab class that is large enough. A class without a free chunk takes a free page, and evicts one
//! of its items if there is none. So the bytes that items use say little about the room for others.

use super::Shortage;
use super::key_sizes::{Key, KeySizes};
use super::ledger::{Accounts, CHUNKS};
use crate::memcached::stored_key_bytes;
use cachebench_model::plan::memcached_options::PAGE_BYTES;
use cachebench_model::plan::{Expiry, MemcachedRequest};

pub(super) const CLASSES_MAX: usize = 64;
/// The account of chunks whose class is unknown.
const ANY_CLASS: usize = CHUNKS + CLASSES_MAX;
/// The length of the largest counter.
const COUNTER_BYTES: u64 = 20;

/// The free memory of a memcached.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Slabs {
    pub free_pages: u64,
    /// Sorted by chunk size, smallest first.
    pub classes: Vec<SlabClass>,
    /// What an item has besides its key and its value.
    pub overhead_bytes: u64,
    pub stranding: Stranding,
}

/// The limit on stranded pages: those that stay with a slab class after the run, although no other application uses that class.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Stranding {
    /// One bit for the index of each class that was unused before the run.
    pub unused_classes: u64,
    /// The most pages that a class cannot give back.
    pub kept_by_class: u64,
    /// The pages that were stranded before the run.
    pub before: u64,
    /// The pages that the run may add to them.
    pub allowed: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SlabClass {
    pub chunk_bytes: u64,
    pub free_chunks: u64,
    pub pages: u64,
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
    pub fn chunks_of(&self, bytes: u64) -> (usize, u64) {
        let item = bytes + self.overhead_bytes;
        let class = self.classes.partition_point(|one| one.chunk_bytes < item);
        match self.classes.last().filter(|_| class == self.classes.len()) {
            None => (class, 1),
            Some(largest) => (class - 1, item / largest.chunk_bytes.max(1)),
        }
    }

    /// Returns the number of free pages that are needed for these numbers of chunks of each class.
    pub fn pages_for(&self, chunks: impl IntoIterator<Item = u64>) -> u64 {
        let classes = self.classes.iter().zip(chunks);
        classes.map(|(class, chunks)| class.pages_for(chunks)).sum()
    }

    /// Returns the number of pages that the run has stranded once it has taken these further numbers of chunks of each class.
    pub fn stranded_by(&self, chunks: impl IntoIterator<Item = u64>) -> u64 {
        let stranding = self.stranding;
        let classes = (0..CLASSES_MAX).zip(self.classes.iter().zip(chunks));
        let kept = classes
            .filter(|(index, _)| stranding.unused_classes & (1 << index) != 0)
            .map(|(_, (class, chunks))| {
                (class.pages + class.pages_for(chunks)).min(stranding.kept_by_class)
            });
        kept.sum::<u64>().saturating_sub(stranding.before)
    }

    pub fn stranded(&self) -> u64 {
        self.stranded_by(std::iter::repeat(0))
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
        if !is_free && self.shortage(slabs, spent, 1).is_some() {
            (self.cost.iter()).for_each(|(account, chunks)| spent[*account] -= chunks);
            return None;
        }
        if let Some((key, bytes)) = appended {
            self.sizes.add(key, bytes, 0);
        }
        Some(&self.cost)
    }

    /// Returns why the last request would not fit into the free `slabs`, even if it were the only one.
    pub(super) fn shortage_alone(&self, slabs: &Slabs) -> Option<Shortage> {
        let mut alone: Accounts = std::array::from_fn(|_| 0);
        (self.cost.iter()).for_each(|(account, chunks)| alone[*account] += chunks);
        self.shortage(slabs, &alone, 1)
    }

    pub(super) fn is_half_spent(&self, slabs: &Slabs, spent: &Accounts) -> bool {
        self.shortage(slabs, spent, 2).is_some()
    }

    /// Returns what `slabs` lacks for `times` the chunks in `spent`.
    fn shortage(&self, slabs: &Slabs, spent: &Accounts, times: u64) -> Option<Shortage> {
        let pages = self.most(spent, times, |chunks| {
            slabs.pages_for(chunks.iter().copied())
        });
        if pages == 0 || pages > slabs.free_pages {
            return (pages > 0).then_some(Shortage::Item);
        }
        let stranded = self.most(spent, times, |chunks| {
            slabs.stranded_by(chunks.iter().copied())
        });
        let allowed = slabs.stranding.allowed;
        // Other clients can pass the limit by using new classes. That must not stop requests that add nothing to it.
        (stranded > allowed && stranded > slabs.stranded()).then_some(Shortage::Stranded(allowed))
    }

    /// Returns the most pages that `times` the chunks in `spent` can cost. `pages_for` counts them for the chunks of each class.
    fn most(&self, spent: &Accounts, times: u64, pages_for: impl Fn(&[u64]) -> u64) -> u64 {
        let mut chunks: [u64; CLASSES_MAX] =
            std::array::from_fn(|class| spent[CHUNKS + class] * times);
        let (pages, unknown) = (pages_for(&chunks), spent[ANY_CLASS] * times);
        let Some((low, high)) = self.unknown_classes.filter(|_| unknown > 0) else {
            return pages;
        };
        for of_class in chunks.iter_mut().take(high + 1).skip(low) {
            *of_class += unknown;
        }
        // No chunk needs more than one page.
        (pages + unknown).min(pages_for(&chunks))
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
