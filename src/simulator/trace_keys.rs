//! Numbers the keys of traces in the order of their first request. Small ids are indices of a table, and need no hash table.

use super::request::{AHEAD, Request};
use cachebench_traces::execution::KeyNumbers;
use cachebench_traffic::rng::mix;
use eviction::prefetch::prefetch;

/// Ids below this one are indices. Their table takes at most 64 MiB.
const SMALL_IDS: u64 = 1 << 24;
/// Marks an id that has not occurred.
const UNUSED: u32 = u32::MAX;

#[derive(Default)]
pub(super) struct TraceKeys {
    /// The number of each id, as long as all keys are small ids.
    by_id: Vec<u32>,
    ids: u32,
    /// [`SMALL_IDS`] as long as all keys are small ids, and then 0.
    small_ids: u64,
    /// The numbers of all keys, from the first other key on.
    by_hash: Option<KeyNumbers>,
    /// The hashes of the keys in the last requests, whose numbers are not known yet.
    pending: Vec<u64>,
}

impl TraceKeys {
    pub(super) fn new() -> Self {
        Self {
            small_ids: SMALL_IDS,
            ..Self::default()
        }
    }

    pub(super) fn len(&self) -> u32 {
        self.by_hash.as_ref().map_or(self.ids, KeyNumbers::len)
    }

    /// Gives the next number to a new key with this hash.
    pub(super) fn add(&mut self, hash: u64) {
        self.small_ids = 0;
        self.by_hash().add(hash);
    }

    /// Returns a preliminary number for the key with this id, whose hash is `mix(id)`. [`Self::complete`] replaces it.
    #[inline(always)]
    pub(super) fn of_id(&mut self, id: u64) -> u32 {
        match id < self.small_ids {
            true => id as u32,
            false => self.of_hash(mix(id)),
        }
    }

    /// Returns a preliminary number for the key with this hash, which [`Self::complete`] replaces.
    #[inline(always)]
    pub(super) fn of_hash(&mut self, hash: u64) -> u32 {
        self.small_ids = 0;
        self.pending.push(hash);
        0
    }

    /// Replaces the preliminary numbers in `requests`. Many keys are looked up faster than one after another, because
    /// their memory can be prefetched.
    pub(super) fn complete(&mut self, requests: &mut [Request]) {
        let mut pending = std::mem::take(&mut self.pending);
        let (with_ids, with_hashes) =
            requests.split_at_mut(requests.len().saturating_sub(pending.len()));
        self.complete_ids(with_ids);
        if !pending.is_empty() {
            let numbers = self.by_hash();
            for (place, (request, hash)) in with_hashes.iter_mut().zip(&pending).enumerate() {
                if let Some(later) = pending.get(place + AHEAD) {
                    numbers.prefetch(*later);
                }
                request.key = numbers.of(*hash);
            }
        }
        pending.clear();
        self.pending = pending;
    }

    #[inline(never)]
    fn complete_ids(&mut self, requests: &mut [Request]) {
        for place in 0..requests.len() {
            // A request takes so little time here that the usual distance would be too short.
            if let Some(later) = requests.get(place + 4 * AHEAD) {
                prefetch(self.by_id.as_ptr().wrapping_add(later.key as usize));
            }
            let key = &mut requests[place].key;
            *key = match self.by_id.get(*key as usize) {
                Some(&number) if number != UNUSED => number,
                _ => self.add_id(*key as usize),
            };
        }
    }

    #[inline]
    fn add_id(&mut self, id: usize) -> u32 {
        if id >= self.by_id.len() {
            self.by_id.resize((id + 1).next_power_of_two(), UNUSED);
        }
        self.by_id[id] = self.ids;
        self.ids += 1;
        self.ids - 1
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
    let mut numbers = KeyNumbers::default();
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
            accesses: crate::request::Accesses::ONE_COMMAND,
            slot: 0,
        };
        let mut requests = [7, 0, 7, 900, 1 << 40, 900, 3, 0, 1 << 40].map(request);
        keys.complete(&mut requests);
        assert_eq!(requests.map(|one| one.key), [0, 1, 0, 2, 3, 2, 4, 1, 3]);
        assert_eq!(keys.len(), 5);
    }
}
