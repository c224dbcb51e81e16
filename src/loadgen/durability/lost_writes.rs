//! Finds lost writes by comparing the values in the server with the acknowledged writes
//! ([`crate::acked_writes`]).

use crate::StoredValue;
use crate::acked_writes::{AckedWrites, ExpectedValue};
use cachebench_model::recording::packed_columns::pack_numbers;
use cachebench_model::recording::records::{Losses, ReadBackRecord};

/// Returns the numbers of the keys that can be checked for lost writes, because a write to them was acknowledged. Their
/// values must be read after the run.
#[must_use]
pub fn acknowledged_keys(acked_writes: &AckedWrites) -> Vec<u64> {
    let is_promised = |key: &u64| matches!(acked_writes.expected(*key), ExpectedValue::Version(_));
    (0..acked_writes.count()).filter(is_promised).collect()
}

/// Compares the values `found` in the server for `keys`, in rising order, with the acknowledged writes. If the server
/// `evicts`, a missing key does not count as lost.
#[must_use]
pub fn find_lost_writes(
    acked_writes: &AckedWrites,
    keys: &[u64],
    found: &[StoredValue],
    evicts: bool,
) -> ReadBackRecord {
    let left_out = (0..acked_writes.count())
        .filter(|key| acked_writes.expected(*key) == ExpectedValue::LeftOut);
    let mut record = ReadBackRecord {
        acknowledged: acked_writes.acknowledged(),
        keys: keys.len() as u64,
        left_out: left_out.count() as u64,
        ..ReadBackRecord::default()
    };
    let (mut lost, mut written, mut instead) = (Vec::new(), Vec::new(), Vec::new());
    for (key, found) in keys.iter().zip(found) {
        let ExpectedValue::Version(promised) = acked_writes.expected(*key) else {
            continue;
        };
        let held = match *found {
            StoredValue::Unread => {
                record.unread += 1;
                continue;
            }
            StoredValue::Version(version) if version >= promised => {
                record.kept += 1;
                continue;
            }
            StoredValue::Version(version) if acked_writes.is_uncertain(*key, version) => {
                record.undetermined += 1;
                continue;
            }
            StoredValue::Missing if evicts => {
                record.undetermined += 1;
                continue;
            }
            StoredValue::Version(version) => version,
            StoredValue::Missing => 0,
            StoredValue::Other | StoredValue::Number(_) => u32::MAX,
        };
        record.lost += 1;
        lost.push(u32::try_from(*key).unwrap_or(u32::MAX));
        written.push(promised);
        instead.push(held);
    }
    record.losses = Losses {
        keys: pack_numbers(lost),
        written: pack_numbers(written),
        found: pack_numbers(instead),
    };
    record
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::acked_writes::version;
    use cachebench_files::lost_writes;
    use cachebench_files::lost_writes::FoundValue;
    use cachebench_model::plan::{KeySpace, Template};

    const MS: u64 = 1_000_000;

    fn keys_of(count: u64) -> KeySpace {
        KeySpace {
            name: Template {
                before: "key-".to_owned(),
                width: 0,
                after: String::new(),
            },
            count,
            spaces: Vec::new(),
        }
    }

    #[test]
    fn keys_are_checked_against_their_expected_values() {
        let mut acked_writes = AckedWrites::new(8);
        for key in 0..7 {
            acked_writes.keep(key, 5 * MS, 6 * MS);
            acked_writes.keep(key, 10 * MS, 11 * MS);
        }
        acked_writes.mark_uncertain(3, 7 * MS);
        acked_writes.exclude(6);
        let keys = acknowledged_keys(&acked_writes);
        assert_eq!(keys, [0, 1, 2, 3, 4, 5]);
        let found = [
            StoredValue::Version(version(10 * MS)),
            StoredValue::Version(version(5 * MS)),
            StoredValue::Missing,
            StoredValue::Version(version(7 * MS)),
            StoredValue::Unread,
            StoredValue::Other,
        ];
        let record = find_lost_writes(&acked_writes, &keys, &found, false);
        let counts = [
            record.keys,
            record.kept,
            record.lost,
            record.undetermined,
            record.unread,
            record.left_out,
        ];
        assert_eq!(counts, [6, 1, 3, 1, 1, 1]);
        assert_eq!(record.acknowledged, 14);
        let listed: Vec<_> = lost_writes::list(&record, &keys_of(8), 9).unwrap();
        let instead: Vec<_> = listed.iter().map(|one| (one.key, one.instead)).collect();
        assert_eq!(
            instead,
            [
                (1, FoundValue::Older(0.005)),
                (2, FoundValue::Nothing),
                (5, FoundValue::Unknown)
            ]
        );
        assert!(
            listed
                .iter()
                .all(|one| (one.written_s - 0.010).abs() < 1e-9)
        );
        let evicting = find_lost_writes(&acked_writes, &keys, &found, true);
        assert_eq!((evicting.lost, evicting.undetermined), (2, 2));
    }
}
