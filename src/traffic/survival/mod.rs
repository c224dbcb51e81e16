//! Determines which keys are still in the server after a run, and how well this agrees with exact LRU. All code here is
//! pure.
//!
//! If `P` keys are present at the end, exact LRU would have kept the `P` most recently used keys that were not deleted
//! and have not expired. The *fidelity* is the share of the surviving keys that belong to these. It is 1 for exact LRU; for random eviction it is
//! about the share of keys that survive.

mod buckets;
pub mod last_access;

use std::cmp::Reverse;

use crate::rng::derive;
use crate::survival::last_access::KeyAccess;
use cachebench_model::plan::Group;
use cachebench_model::recording::packed_columns::{pack_bits, pack_numbers};
use cachebench_model::recording::records::{GroupSurvival, SurvivalRecord};

pub(crate) use buckets::bucket_size;
use buckets::{buckets, buckets_from_top};

/// Used instead of the rank by last access for a key that was never accessed.
const NEVER: u32 = u32::MAX;

/// Computes which keys survived, and how well this agrees with exact LRU. `accesses` and `present` are indexed by key
/// number. `present` is `None` for keys that could not be looked up.
#[must_use]
pub fn score(accesses: &[KeyAccess], present: &[Option<bool>], groups: &[Group]) -> SurvivalRecord {
    score_with_expiry(accesses, present, groups, &|_| false)
}

/// Like [`score`]. `has_lapsed` tells whether the TTL of a key has ended. Such a key says nothing about the eviction policy.
pub fn score_with_expiry(
    accesses: &[KeyAccess],
    present: &[Option<bool>],
    groups: &[Group],
    has_lapsed: &dyn Fn(u64) -> bool,
) -> SurvivalRecord {
    // A copy of all keys for each order would take several times the memory of their accesses.
    let count = accesses.len().min(present.len());
    let key = |number: usize| Key::new(accesses[number], present[number]);
    let keys = || (0..count).map(key);
    let competing = |number: usize| {
        Some(key(number))
            .filter(|key| key.touch.asked() && (key.present || !has_lapsed(number as u64)))
    };
    let competitors = (0..count).filter_map(competing).count() as u64;
    let survivors = keys().filter(|key| key.present).count();
    let by_popularity = {
        // Keys with as many accesses are shuffled, because key numbers often follow the insertion order, and old keys would seem more popular.
        let rank = |number: usize| {
            Some(
                u64::from(competing(number)?.touch.count) << 32
                    | !derive(0, &[number as u64]) >> 32,
            )
        };
        buckets_from_top(descending(count, rank).numbers().map(key), competitors)
    };
    let by_last = descending(count, |number| {
        Some(key(number).touch)
            .filter(|touch| touch.last > 0 || touch.asked())
            .map(|touch| touch.last)
    });
    let latest_first = || by_last.numbers().filter_map(competing);
    let kept_by_lru = latest_first()
        .take(survivors)
        .filter(|key| key.present)
        .count();
    let fidelity = (kept_by_lru + usize::from(survivors == 0)) as f64 / survivors.max(1) as f64;
    let by_last_access = buckets(latest_first(), competitors);
    let last_access_ranks = pack_numbers(by_last.ranks(&accesses[..count]));
    let unread = accesses.iter().zip(present);
    let unread = unread.filter(|(touch, present)| touch.written && present.is_none());
    let of_group = |group: &Group| {
        let place = |number: u64| usize::try_from(number).unwrap_or(usize::MAX).min(count);
        survival_of(
            group,
            (place(group.keys.start)..place(group.keys.end)).map(key),
        )
    };
    SurvivalRecord {
        unread: unread.count() as u64,
        written: keys().filter(|key| key.touch.written).count() as u64,
        present: survivors as u64,
        fidelity,
        groups: groups.iter().map(of_group).collect(),
        by_insertion: buckets(keys(), count as u64),
        by_last_access,
        by_popularity,
        present_bits: pack_bits(keys().map(|key| key.present)),
        written_bits: pack_bits(keys().map(|key| key.touch.written)),
        last_access_ranks,
        touches: pack_numbers(keys().map(|key| key.touch.count)),
    }
}

/// A key with its accesses, and whether it survived.
#[derive(Debug, Clone, Copy)]
struct Key {
    touch: KeyAccess,
    /// Whether the key was written and is still in the server.
    present: bool,
}

impl Key {
    /// A key that is present in the server must have been written after its last deletion, even if the replies suggest
    /// otherwise: across connections their order is known only to about one round trip. A key that could not be looked
    /// up is treated as never written.
    fn new(touch: KeyAccess, is_there: Option<bool>) -> Self {
        let Some(is_there) = is_there else {
            let touch = KeyAccess {
                written: false,
                refused: false,
                ..touch
            };
            return Self {
                touch,
                present: false,
            };
        };
        let written = touch.written || touch.deleted && is_there;
        Self {
            touch: KeyAccess { written, ..touch },
            present: is_there && written,
        }
    }
}

/// Keys in sorted order. Each has a word for scratch and its number, so that ten million keys need no more than 80 MB.
struct Order(Vec<[u32; 2]>);

impl Order {
    /// The position of each key, or [`NEVER`] if it was not accessed.
    fn ranks(self, accesses: &[KeyAccess]) -> impl Iterator<Item = u32> + use<> {
        let mut entries = self.0;
        let sorted = entries.len();
        entries.resize(accesses.len(), [NEVER, 0]);
        entries.iter_mut().for_each(|[rank, _]| *rank = NEVER);
        for (place, rank) in (0..sorted).zip(0..NEVER) {
            let number = entries[place][1] as usize;
            if accesses[number].last > 0 {
                entries[number][0] = rank;
            }
        }
        entries.into_iter().map(|[rank, _]| rank)
    }

    fn numbers(&self) -> impl Iterator<Item = usize> {
        self.0.iter().map(|[_, number]| *number as usize)
    }
}

/// Sorts the keys that have a `measure`, the highest first. Keys with the same measure keep their order.
fn descending(count: usize, measure: impl Fn(usize) -> Option<u64>) -> Order {
    // The highest 32 bits decide nearly all comparisons.
    let highest = (0..count).filter_map(&measure).max().unwrap_or(0);
    let shift = (u64::BITS - highest.leading_zeros()).saturating_sub(u32::BITS);
    let entry = |number: usize| Some([!((measure(number)? >> shift) as u32), number as u32]);
    let mut entries = Vec::with_capacity(count);
    entries.extend((0..count).filter_map(entry));
    entries.sort_unstable_by_key(|[high, number]| u64::from(*high) << 32 | u64::from(*number));
    for ties in entries.chunk_by_mut(|one, other| one[0] == other[0]) {
        ties.sort_unstable_by_key(|[_, number]| (Reverse(measure(*number as usize)), *number));
    }
    Order(entries)
}

fn survival_of(group: &Group, members: impl Iterator<Item = Key>) -> GroupSurvival {
    let mut sum = GroupSurvival {
        name: group.name.clone(),
        written: 0,
        refused: 0,
        present: 0,
    };
    for key in members.filter(|key| {
        group
            .was_read
            .is_none_or(|was_read| was_read == key.touch.read)
    }) {
        sum.written += u64::from(key.touch.written);
        sum.refused += u64::from(key.touch.refused);
        sum.present += u64::from(key.present);
    }
    sum
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_model::recording::packed_columns::{unpack_bits, unpack_numbers};

    /// Computes the survival data when the presence of every key is known.
    fn score(accesses: &[KeyAccess], present: &[bool], groups: &[Group]) -> SurvivalRecord {
        let present: Vec<_> = present.iter().copied().map(Some).collect();
        super::score(accesses, &present, groups)
    }

    /// Returns ten keys that were accessed in the order of their numbers; the first two were accessed again at the end.
    fn accesses() -> Vec<KeyAccess> {
        let access = |last, count| KeyAccess {
            last,
            count,
            written: true,
            ..KeyAccess::default()
        };
        (0..10)
            .map(|key| {
                if key < 2 {
                    access(100 + key, 2)
                } else {
                    access(10 + key, 1)
                }
            })
            .collect()
    }

    fn group(name: &str, keys: std::ops::Range<u64>) -> Group {
        Group {
            was_read: None,
            name: name.to_owned(),
            keys,
        }
    }

    #[test]
    fn measures_that_differ_only_in_their_lowest_bits_are_sorted_too() {
        let measures = [
            Some(5),
            Some(1 << 50),
            None,
            Some(7),
            Some((1 << 50) + 1),
            Some(5),
        ];
        let order = descending(measures.len(), |number| measures[number]);
        assert_eq!(order.numbers().collect::<Vec<_>>(), [4, 1, 3, 0, 5]);
    }

    #[test]
    fn exact_lru_has_a_fidelity_of_one() {
        let present = [
            true, true, false, false, false, false, false, true, true, true,
        ];
        let record = score(
            &accesses(),
            &present,
            &[group("read", 0..2), group("rest", 2..99)],
        );
        assert_eq!((record.written, record.present), (10, 5));
        assert!((record.fidelity - 1.0).abs() < f64::EPSILON);
        let counts: Vec<_> = record
            .groups
            .iter()
            .map(|group| (group.written, group.present))
            .collect();
        assert_eq!(counts, [(2, 2), (8, 3)]);
        assert_eq!(
            unpack_numbers(&record.last_access_ranks, 10).unwrap(),
            [1, 0, 9, 8, 7, 6, 5, 4, 3, 2]
        );
        assert_eq!(unpack_bits(&record.present_bits, 10).unwrap(), present);
    }

    #[test]
    fn survivors_that_exact_lru_would_evict_reduce_the_fidelity() {
        let present = [
            true, true, true, false, false, false, false, false, false, true,
        ];
        assert!((score(&accesses(), &present, &[]).fidelity - 0.75).abs() < 1e-12);
    }

    #[test]
    fn keys_never_written_and_keys_deleted_are_left_out() {
        let mut accesses = accesses();
        accesses[3] = KeyAccess::default();
        accesses[4] = KeyAccess {
            last: 500,
            count: 0,
            deleted: true,
            ..KeyAccess::default()
        };
        let present = [0, 1, 2, 3, 4, 5, 6, 7, 8, 9].map(|key| key != 4);
        let record = score(&accesses, &present, &[]);
        assert_eq!((record.written, record.present), (8, 8));
        assert!((record.fidelity - 1.0).abs() < f64::EPSILON);
        assert_eq!(
            unpack_numbers(&record.last_access_ranks, 10).unwrap()[3],
            NEVER
        );
        let ranked: u64 = record
            .by_last_access
            .iter()
            .map(|bucket| bucket.written)
            .sum();
        assert_eq!(ranked, 8);
    }

    /// A cache that rejects new keys contains keys that exact LRU would have evicted.
    #[test]
    fn rejected_writes_reduce_the_fidelity() {
        let mut accesses = accesses();
        for touch in &mut accesses[5..] {
            *touch = KeyAccess {
                last: 1_000,
                count: 1,
                refused: true,
                ..KeyAccess::default()
            };
        }
        let present: Vec<bool> = (0..10).map(|key| key < 5).collect();
        let record = score(&accesses, &present, &[group("new", 5..10)]);
        assert_eq!((record.written, record.present), (5, 5));
        assert!(record.fidelity.abs() < f64::EPSILON);
        assert_eq!(record.groups[0].share(), Some(0.0));
    }

    #[test]
    fn a_present_key_counts_as_written_after_its_deletion() {
        let mut accesses = [KeyAccess::default(); 3];
        accesses[0].deleted = true;
        accesses[1].deleted = true;
        let record = score(&accesses, &[true, false, true], &[group("all", 0..3)]);
        assert_eq!((record.written, record.present), (1, 1));
    }

    /// There are 1,000 keys with one access each, and the last 500 survive. Popularity is the same for all, so the
    /// survival rate must be equal in all buckets.
    #[test]
    fn keys_of_equal_popularity_are_not_ranked_by_insertion() {
        let touch = |last| KeyAccess {
            last,
            count: 1,
            written: true,
            ..KeyAccess::default()
        };
        let accesses: Vec<KeyAccess> = (1..=1000).map(touch).collect();
        let present: Vec<bool> = (0..1000).map(|key| key >= 500).collect();
        let record = score(&accesses, &present, &[]);
        for same in record
            .by_popularity
            .chunk_by(|a, b| a.from / 50 == b.from / 50)
        {
            let present: u64 = same.iter().map(|bucket| bucket.present).sum();
            assert!((10..=40).contains(&present), "{same:?}");
        }
    }

    #[test]
    fn exact_lru_does_not_keep_expired_keys() {
        let present: Vec<_> = (0..10).map(|key| Some((4..8).contains(&key))).collect();
        let record = score_with_expiry(&accesses(), &present, &[], &|key| !(2..8).contains(&key));
        assert!((record.fidelity - 1.0).abs() < f64::EPSILON);
        assert_eq!(record.by_last_access[0].to, 6);
    }

    #[test]
    fn keys_that_cannot_be_looked_up_are_counted_separately() {
        let present: Vec<_> = (0..10).map(|key| (key >= 4).then_some(key >= 7)).collect();
        let record = super::score(&accesses(), &present, &[group("all", 0..10)]);
        assert_eq!((record.unread, record.written, record.present), (4, 6, 3));
        assert_eq!(record.groups[0].share(), Some(0.5));
        assert!((record.fidelity - 1.0).abs() < f64::EPSILON);
    }

    #[test]
    fn keys_without_a_write_are_not_checked() {
        let record = score(
            &[KeyAccess::default(); 3],
            &[false; 3],
            &[group("all", 0..3)],
        );
        assert!((record.fidelity - 1.0).abs() < f64::EPSILON);
        assert_eq!(record.present, 0);
    }
}
