//! Numbers the keys of a trace in the order of their first request, so that caches can use the numbers as indices.

use eviction::prefetch::prefetch;

/// Marks a vacant place of the hash table. No key has this number.
const VACANT: u32 = u32::MAX;

/// The numbers of all keys so far. A key is given by its 64-bit hash, of which about 48 bits or more are compared.
///
/// This is a hash table with linear probing and 8 bytes for each place. It is faster than the standard one because most of its
/// lookups need only one access to memory, and the processor overlaps the accesses of successive lookups.
#[derive(Debug)]
pub struct KeyNumbers {
    /// For each place, the upper half of the key's hash and the number of the key.
    places: Vec<(u32, u32)>,
    /// The hash of each key, in the order of the numbers.
    hashes: Vec<u64>,
}

impl Default for KeyNumbers {
    fn default() -> Self {
        Self {
            places: vec![(0, VACANT); 1 << 16],
            hashes: Vec::new(),
        }
    }
}

impl KeyNumbers {
    /// Gives the next number to a new key with this hash.
    pub fn add(&mut self, hash: u64) {
        let mask = self.places.len() - 1;
        self.insert(hash, self.vacant(hash as usize & mask));
    }

    /// Returns the number of the key with this hash. A new key gets the next number.
    #[inline]
    pub fn of(&mut self, hash: u64) -> u32 {
        let mask = self.places.len() - 1;
        let mut place = hash as usize & mask;
        while let Some((upper, number)) = self.places.get(place).copied() {
            if number == VACANT {
                break;
            }
            if upper == (hash >> 32) as u32 {
                return number;
            }
            place = (place + 1) & mask;
        }
        self.insert(hash, place)
    }

    /// Returns the number of the key with this hash, if it has one.
    #[inline]
    pub(crate) fn find(&self, hash: u64) -> Option<u32> {
        let mask = self.places.len() - 1;
        let mut place = hash as usize & mask;
        while let Some((upper, number)) = self.places.get(place).copied()
            && number != VACANT
        {
            if upper == (hash >> 32) as u32 {
                return Some(number);
            }
            place = (place + 1) & mask;
        }
        None
    }

    /// Starts to load the memory for a hash into the processor's cache.
    #[inline]
    pub fn prefetch(&self, hash: u64) {
        let place = hash as usize & (self.places.len() - 1);
        prefetch(self.places.as_ptr().wrapping_add(place));
    }

    #[allow(clippy::len_without_is_empty, reason = "nobody would call it")]
    pub fn len(&self) -> u32 {
        self.hashes.len() as u32
    }

    #[cold]
    fn insert(&mut self, hash: u64, place: usize) -> u32 {
        let number = self.len();
        self.hashes.push(hash);
        if let Some(vacant) = self.places.get_mut(place) {
            *vacant = ((hash >> 32) as u32, number);
        }
        if self.hashes.len() * 4 > self.places.len() * 3 {
            self.grow();
        }
        number
    }

    fn grow(&mut self) {
        let mask = self.places.len() * 2 - 1;
        self.places = vec![(0, VACANT); mask + 1];
        let hashes = std::mem::take(&mut self.hashes);
        for (number, hash) in (0..).zip(&hashes) {
            if let Some(later) = hashes.get(number as usize + 16) {
                self.prefetch(*later);
            }
            let place = self.vacant(*hash as usize & mask);
            if let Some(vacant) = self.places.get_mut(place) {
                *vacant = ((hash >> 32) as u32, number);
            }
        }
        self.hashes = hashes;
    }

    /// Returns the first vacant place from `place` on.
    fn vacant(&self, mut place: usize) -> usize {
        let mask = self.places.len() - 1;
        while let Some((_, number)) = self.places.get(place)
            && *number != VACANT
        {
            place = (place + 1) & mask;
        }
        place
    }
}

#[cfg(test)]
mod tests {
    use std::collections::HashMap;

    use super::*;
    use cachebench_traffic::rng::mix;

    #[test]
    fn keys_keep_their_numbers_while_the_table_grows() {
        let (mut numbers, mut expected) = (KeyNumbers::default(), HashMap::new());
        for request in 0..300_000_u64 {
            let key = mix(request % 70_001 * (request % 3 + 1));
            let next = expected.len() as u32;
            assert_eq!(numbers.of(key), *expected.entry(key).or_insert(next));
        }
        assert_eq!(numbers.len() as usize, expected.len());
    }
}
