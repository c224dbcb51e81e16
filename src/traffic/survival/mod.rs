//! Determines which keys are still in the server after a run, and how well this agrees with exact LRU. All code here is
//! pure.
//!
//! If `P` keys are present at the end, exact LRU would have kept the `P` keys with the most recent accesses. The
//! *fidelity* is the share of the surviving keys that belong to these. It is 1 for exact LRU; for random eviction it is
//! about the share of keys that survive.

mod buckets;
pub mod last_access;
mod released;

use std::cmp::Reverse;

use crate::rng::derive;
use crate::survival::last_access::KeyAccess;
use cachebench_model::plan::Group;
use cachebench_model::recording::packed_columns::{pack_bits, pack_numbers};
use cachebench_model::recording::records::{GroupSurvival, SurvivalRecord};

use buckets::buckets;

/// Used instead of the rank by last access for a key that was never accessed.
const NEVER: u32 = u32::MAX;

/// Computes which keys survived, and how well this agrees with exact LRU. `accesses` and `present` are indexed by key
/// number. `present` is `None` for keys that could not be looked up.
#[must_use]
pub fn score(accesses: &[KeyAccess], present: &[Option<bool>], groups: &[Group]) -> SurvivalRecord {
    let keys: Vec<Key> = accesses
        .iter()
        .zip(present)
        .map(|(touch, present)| Key::new(*touch, *present))
        .collect();
    let by_last = order(&keys, |key| key.touch.last);
    let by_count = order_by_count(&keys);
    let survivors = keys.iter().filter(|key| key.present).count();
    let in_order = |order: &[usize]| {
        order
            .iter()
            .filter_map(|number| keys.get(*number))
            .copied()
            .collect::<Vec<_>>()
    };
    let unread = accesses.iter().zip(present);
    let unread = unread.filter(|(touch, present)| touch.written && present.is_none());
    SurvivalRecord {
        unread: unread.count() as u64,
        written: keys.iter().filter(|key| key.touch.written).count() as u64,
        present: survivors as u64,
        fidelity: fidelity(&in_order(&by_last), survivors),
        groups: groups
            .iter()
            .map(|group| survival_of(group, &keys))
            .collect(),
        by_insertion: buckets(&keys),
        by_last_access: buckets(&asked(&in_order(&by_last))),
        by_popularity: buckets(&asked(&in_order(&by_count))),
        present_bits: pack_bits(keys.iter().map(|key| key.present)),
        written_bits: pack_bits(keys.iter().map(|key| key.touch.written)),
        last_access_ranks: pack_numbers(ranks(&keys, &by_last)),
        touches: pack_numbers(keys.iter().map(|key| key.touch.count)),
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

/// Returns the key numbers, sorted by descending `measure`, such as the number of accesses. Keys with the same measure
/// keep their order.
fn order(keys: &[Key], measure: impl Fn(&Key) -> u64) -> Vec<usize> {
    let mut numbers: Vec<usize> = (0..keys.len()).collect();
    numbers.sort_by_cached_key(|number| Reverse(keys.get(*number).map_or(0, &measure)));
    numbers
}

/// Returns the key numbers, sorted by descending number of accesses. Keys with the same number are shuffled with a
/// fixed seed, because key numbers often follow the insertion order, and old keys would seem more popular.
fn order_by_count(keys: &[Key]) -> Vec<usize> {
    let mut numbers: Vec<usize> = (0..keys.len()).collect();
    numbers.sort_by_cached_key(|number| {
        let count = keys.get(*number).map_or(0, |key| key.touch.count);
        (Reverse(count), derive(0, &[*number as u64]))
    });
    numbers
}

fn asked(keys: &[Key]) -> Vec<Key> {
    keys.iter()
        .filter(|key| key.touch.asked())
        .copied()
        .collect()
}

/// Returns the fidelity: of the most recently accessed keys, as many as survived in total, the share that are still in
/// the server.
fn fidelity(latest_first: &[Key], survivors: usize) -> f64 {
    if survivors == 0 {
        return 1.0;
    }
    let kept_by_lru = latest_first
        .iter()
        .filter(|key| key.touch.asked())
        .take(survivors);
    kept_by_lru.filter(|key| key.present).count() as f64 / survivors as f64
}

fn survival_of(group: &Group, keys: &[Key]) -> GroupSurvival {
    let place = |number: u64| {
        usize::try_from(number)
            .unwrap_or(usize::MAX)
            .min(keys.len())
    };
    let members = keys
        .get(place(group.keys.start)..place(group.keys.end))
        .unwrap_or_default();
    GroupSurvival {
        name: group.name.clone(),
        written: members.iter().filter(|key| key.touch.written).count() as u64,
        refused: members.iter().filter(|key| key.touch.refused).count() as u64,
        present: members.iter().filter(|key| key.present).count() as u64,
    }
}

/// Returns for each key its position in `latest_first`, in which the keys are sorted by last access.
fn ranks(keys: &[Key], latest_first: &[usize]) -> Vec<u32> {
    let mut ranks = vec![NEVER; keys.len()];
    for (number, rank) in latest_first.iter().zip(0..NEVER) {
        if let (Some(place), Some(key)) = (ranks.get_mut(*number), keys.get(*number))
            && key.touch.last > 0
        {
            *place = rank;
        }
    }
    ranks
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
            name: name.to_owned(),
            keys,
        }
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
        for bucket in &record.by_popularity {
            assert!((10..=40).contains(&bucket.present), "{bucket:?}");
        }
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
