//! Divides keys into groups of equal size (buckets), for plots of the share of keys that survived.

use super::Key;
use cachebench_model::recording::records::Bucket;

/// Maximum number of buckets into which the keys are divided: enough for a plot, and few enough that each has many
/// keys.
const BUCKETS: u64 = 20;
/// Minimum number of keys per bucket.
const KEYS_MIN: u64 = 10;

pub(crate) fn bucket_size(keys: u64) -> u64 {
    keys.div_ceil(BUCKETS).max(KEYS_MIN)
}

/// Divides `count` keys, which are already sorted, into buckets with the same number of keys. The last bucket may have fewer.
pub(super) fn buckets(keys: impl Iterator<Item = Key>, count: u64) -> Vec<Bucket> {
    divide(keys, count, std::iter::empty())
}

/// Like [`buckets`], but the first one is divided at 10, 20, 50, 100 and so on, because a few keys get most of the accesses.
pub(super) fn buckets_from_top(keys: impl Iterator<Item = Key>, count: u64) -> Vec<Bucket> {
    let round = (1..10).flat_map(|power| [1, 2, 5].map(|digit| digit * 10_u64.pow(power)));
    divide(
        keys,
        count,
        round.take_while(|end| *end < bucket_size(count)),
    )
}

fn divide(
    mut keys: impl Iterator<Item = Key>,
    count: u64,
    first_ends: impl Iterator<Item = u64>,
) -> Vec<Bucket> {
    let size = bucket_size(count);
    let mut from = 0;
    let bucket = |to: u64| {
        let mut bucket = Bucket {
            from,
            to,
            written: 0,
            present: 0,
        };
        for key in keys.by_ref().take((to - from) as usize) {
            bucket.written += u64::from(key.touch.written);
            bucket.present += u64::from(key.present);
        }
        from = to;
        bucket
    };
    let even_ends = (1..=count.div_ceil(size)).map(|number| (number * size).min(count));
    first_ends.chain(even_ends).map(bucket).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::survival::last_access::KeyAccess;

    #[test]
    fn ten_thousand_keys_make_twenty_buckets_of_five_hundred() {
        let touch = KeyAccess {
            last: 1,
            count: 1,
            written: true,
            ..KeyAccess::default()
        };
        let keys: Vec<Key> = (0..10_000)
            .map(|key| Key {
                touch,
                present: key < 750,
            })
            .collect();
        let from_top = buckets_from_top(keys.iter().copied(), 10_000);
        let ends: Vec<_> = from_top
            .iter()
            .take(7)
            .map(|bucket| (bucket.to, bucket.present))
            .collect();
        assert_eq!(
            ends,
            [
                (10, 10),
                (20, 10),
                (50, 30),
                (100, 50),
                (200, 100),
                (500, 300),
                (1000, 250)
            ]
        );
        let buckets = buckets(keys.into_iter(), 10_000);
        assert_eq!(buckets.len(), 20);
        assert_eq!(
            buckets[1],
            Bucket {
                from: 500,
                to: 1000,
                written: 500,
                present: 250
            }
        );
        assert_eq!(buckets[19].to, 10_000);
    }

    #[test]
    fn a_small_number_of_keys_gives_few_buckets() {
        let key = Key {
            touch: KeyAccess::default(),
            present: false,
        };
        assert_eq!(
            buckets([key; 25].into_iter(), 25)
                .iter()
                .map(|bucket| bucket.to)
                .collect::<Vec<_>>(),
            [10, 20, 25]
        );
        assert!(buckets(std::iter::empty(), 0).is_empty());
    }
}
