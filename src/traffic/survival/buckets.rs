//! Divides keys into groups of equal size (buckets), for plots of the share of keys that survived.

use super::Key;
use cachebench_model::recording::records::Bucket;

/// Maximum number of buckets into which the keys are divided: enough for a plot, and few enough that each has many
/// keys.
const BUCKETS: usize = 20;
/// Minimum number of keys per bucket.
const KEYS_MIN: usize = 10;

/// Divides `keys`, which are already sorted, into buckets with the same number of keys. The last bucket may have fewer.
pub(super) fn buckets(keys: &[Key]) -> Vec<Bucket> {
    let size = keys.len().div_ceil(BUCKETS).max(KEYS_MIN);
    let mut from = 0;
    let bucket = |members: &[Key]| {
        let to = from + members.len() as u64;
        let bucket = Bucket {
            from,
            to,
            written: members.iter().filter(|key| key.touch.written).count() as u64,
            present: members.iter().filter(|key| key.present).count() as u64,
        };
        from = to;
        bucket
    };
    keys.chunks(size).map(bucket).collect()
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
        let buckets = buckets(&keys);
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
            buckets(&[key; 25])
                .iter()
                .map(|bucket| bucket.to)
                .collect::<Vec<_>>(),
            [10, 20, 25]
        );
        assert!(buckets(&[]).is_empty());
    }
}
