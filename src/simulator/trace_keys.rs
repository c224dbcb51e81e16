//! Numbers the keys of traces in the order of their first request. Small ids are indices of a table, and need no hash table.

use super::request::{AHEAD, Request};
use cachebench_traces::execution::KeyNumbers;
use cachebench_traffic::rng::mix;

/// Ids below this one are indices. Their table takes at most 64 MiB.
const SMALL_IDS: u64 = 1 << 24;
/// Marks an id that has not occurred.
const UNUSED: u32 = u32::MAX;

pub(super) struct TraceKeys {
    /// The number of each id, as long as all keys are small ids.
    by_id: Vec<u32>,
    ids: u32,
    /// The numbers of all keys, from the first other key on.
    by_hash: Option<KeyNumbers>,
    /// The hashes of the keys in the last requests, whose numbers are not known yet.
    pending: Vec<u64>,
}

impl TraceKeys {
    pub(super) fn new() -> Self {
        Self {
            by_id: Vec::new(),
            ids: 0,
            by_hash: None,
            pending: Vec::new(),
        }
    }

    pub(super) fn len(&self) -> u32 {
        self.by_hash.as_ref().map_or(self.ids, KeyNumbers::len)
    }

    /// Gives the next number to a new key with this hash.
    pub(super) fn add(&mut self, hash: u64) {
        self.by_hash().add(hash);
    }

    /// Returns the number of the key with this id, whose hash is `mix(id)`. It may be preliminary, as that of [`Self::of_hash`] is.
    #[inline(always)]
    pub(super) fn of_id(&mut self, id: u64) -> u32 {
        match self.by_id.get_mut(id as usize) {
            Some(number) => {
                let is_new = *number == UNUSED;
                *number = if is_new { self.ids } else { *number };
                self.ids += u32::from(is_new);
                *number
            }
            None if id < SMALL_IDS && self.by_hash.is_none() => self.of_larger_id(id),
            None => self.of_hash(mix(id)),
        }
    }

    /// Returns a preliminary number for the key with this hash, which [`Self::complete`] replaces.
    #[inline(always)]
    pub(super) fn of_hash(&mut self, hash: u64) -> u32 {
        self.by_hash();
        self.pending.push(hash);
        0
    }

    /// Replaces the preliminary numbers in the last `requests`. Many keys are looked up faster than one after another, because
    /// their memory can be prefetched.
    pub(super) fn complete(&mut self, requests: &mut [Request]) {
        let Some(numbers) = &mut self.by_hash else {
            return;
        };
        let first = requests.len().saturating_sub(self.pending.len());
        let requests = requests.get_mut(first..).unwrap_or_default();
        for (place, (request, hash)) in requests.iter_mut().zip(&self.pending).enumerate() {
            if let Some(later) = self.pending.get(place + AHEAD) {
                numbers.prefetch(*later);
            }
            request.key = numbers.of(*hash);
        }
        self.pending.clear();
    }

    #[cold]
    fn of_larger_id(&mut self, id: u64) -> u32 {
        let room = (id as usize + 1).next_power_of_two();
        self.by_id.resize(room, UNUSED);
        self.of_id(id)
    }

    #[inline(always)]
    fn by_hash(&mut self) -> &mut KeyNumbers {
        let by_id = &mut self.by_id;
        (self.by_hash).get_or_insert_with(|| hashed(&std::mem::take(by_id), self.ids))
    }
}

/// Returns a hash table in which the `count` ids of `by_id` keep their numbers.
#[cold]
fn hashed(by_id: &[u32], count: u32) -> KeyNumbers {
    let mut hashes = vec![0; count as usize];
    for (id, number) in (0..).zip(by_id) {
        if let Some(hash) = hashes.get_mut(*number as usize) {
            *hash = mix(id);
        }
    }
    let mut numbers = KeyNumbers::new();
    hashes.into_iter().for_each(|hash| numbers.add(hash));
    numbers
}

#[cfg(test)]
mod tests {
    use super::super::request::{KEEP, Kind};
    use super::*;

    #[test]
    fn small_ids_keep_their_numbers_after_a_large_one() {
        let mut keys = TraceKeys::new();
        let request = |id| Request {
            at_ms: 0,
            key: keys.of_id(id),
            bytes: 0,
            value_bytes: 0,
            ttl_ms: KEEP,
            kind: Kind::Read,
            class: 0,
            batch: 0,
        };
        let mut requests = [7, 0, 7, 900, 1 << 40, 900, 3, 0, 1 << 40].map(request);
        keys.complete(&mut requests);
        assert_eq!(requests.map(|one| one.key), [0, 1, 0, 2, 3, 2, 4, 1, 3]);
        assert_eq!(keys.len(), 5);
    }
}
