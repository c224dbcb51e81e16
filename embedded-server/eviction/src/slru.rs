//! `slru`: segmented LRU (Karedla, Love and Wherry, "Caching Strategies to Improve Disk System Performance", IEEE Computer 1994).
//!
//! The cache is divided into LRU lists of equal size, by default four. An access moves a key up by one segment, a full segment passes its
//! oldest key down, and keys are evicted from the lowest. A new key enters the lowest segment that has room, as in libCacheSim.

use crate::key_queues::KeyQueues;
use crate::simulated::SimulatedEviction;
use crate::table::{Parameter, TunedPolicy};

const SEGMENTS_MAX: usize = 8;
pub(crate) const SEGMENTS: Parameter = Parameter::count("segments", 1, SEGMENTS_MAX as u32);

#[derive(Default)]
struct Slru {
    /// Each key with its size, which is 1 if the cache counts keys.
    keys: KeyQueues<u32, SEGMENTS_MAX>,
    used: [u64; SEGMENTS_MAX],
    segments: usize,
    segment_room: u64,
    /// The size of the key that will be inserted next.
    next_size: u32,
}

pub(crate) fn create(tuned: TunedPolicy, room: u64) -> impl SimulatedEviction {
    let segments = tuned.value(&SEGMENTS).map_or(4, |count| count as usize);
    Slru {
        segments,
        segment_room: room / segments as u64,
        ..Slru::default()
    }
}

impl Slru {
    #[inline]
    fn shift(&mut self, key: u32, from: usize, to: usize) {
        let size = u64::from(self.keys.value(key));
        self.used[from] -= size;
        self.used[to] += size;
        self.keys.move_to(to, key);
    }
}

impl SimulatedEviction for Slru {
    #[inline]
    fn contains(&self, key: u32) -> bool {
        self.keys.list(key).is_some()
    }

    #[inline]
    fn prefetch(&self, key: u32) {
        self.keys.prefetch(key);
    }

    #[inline]
    fn on_miss(&mut self, _: u32, bytes: u64) {
        self.next_size = bytes as u32;
    }

    #[inline]
    fn insert(&mut self, key: u32) {
        let size = u64::from(self.next_size);
        let mut segments = self.used[..self.segments].iter();
        let segment = segments
            .position(|used| used + size <= self.segment_room)
            .unwrap_or(0);
        self.used[segment] += size;
        self.keys.push(segment, key, self.next_size);
    }

    #[inline]
    fn on_access(&mut self, key: u32) {
        let from = self.keys.list(key).unwrap_or(0);
        let to = (from + 1).min(self.segments - 1);
        self.shift(key, from, to);
        for segment in (1..=to).rev() {
            while self.used[segment] > self.segment_room
                && let Some(oldest) = self.keys.oldest(segment)
            {
                self.shift(oldest, segment, segment - 1);
            }
        }
    }

    #[inline]
    fn remove(&mut self, key: u32) {
        if let Some(segment) = self.keys.remove(key) {
            self.used[segment] -= u64::from(self.keys.value(key));
        }
    }

    #[inline]
    fn evict(&mut self) -> Option<u32> {
        let key = (0..self.segments).find_map(|segment| self.keys.oldest(segment))?;
        self.remove(key);
        Some(key)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::table::Row;

    #[test]
    fn a_promoted_key_pushes_the_oldest_of_its_segment_down() {
        let mut slru = create(TunedPolicy::of(Row::Slru).with(&SEGMENTS, 2.0).unwrap(), 4);
        for key in 0..4 {
            slru.on_miss(key, 1);
            slru.insert(key);
        }
        [3, 1, 0].into_iter().for_each(|key| slru.on_access(key));
        slru.remove(2);
        slru.insert(4);
        assert_eq!(
            std::iter::from_fn(|| slru.evict()).collect::<Vec<_>>(),
            [3, 4, 1, 0]
        );
    }
}
