//! Unpacks the list of lost writes from a recording.

use cachebench_model::plan::KeySpace;
use cachebench_model::recording::packed_columns::{Damaged, unpack_numbers};
use cachebench_model::recording::records::{ReadBackRecord, Repetition};
use cachebench_traffic::value_checksum::STEP_NS;
use cachebench_traffic::{KeyNames, slot};

/// An acknowledged write whose value was missing at the end of the run.
#[derive(Debug, Clone, PartialEq)]
pub struct LostWrite {
    /// The number of the key.
    pub key: u64,
    /// The name of the key.
    pub name: String,
    /// The hash slot of the key.
    pub slot: u16,
    /// When the write was sent, in seconds since the start of the repetition.
    pub written_s: f64,
    /// What the key contained at the end of the run instead of the written value.
    pub instead: FoundValue,
}

/// What the key of a lost write contained at the end of the run.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum FoundValue {
    /// The key was missing.
    Nothing,
    /// The key had an older value, written at this time in seconds since the start of the
    /// repetition.
    Older(f64),
    /// The key had a value that this run never wrote.
    Unknown,
}

/// Returns the first `limit` lost writes of a repetition, in the order of their keys.
///
/// # Errors
/// When the data of lost writes in the recording is corrupt.
pub fn list(
    record: &ReadBackRecord,
    keys: &KeySpace,
    limit: usize,
) -> Result<Vec<LostWrite>, Damaged> {
    let names = KeyNames::new(keys);
    let column = |text: &str| unpack_numbers(text, record.lost);
    let losses = &record.losses;
    let (numbers, written) = (column(&losses.keys)?, column(&losses.written)?);
    let rows = numbers.iter().zip(written).zip(column(&losses.found)?);
    let lost = |((key, written), found): ((&u32, u32), u32)| {
        let mut name = Vec::new();
        names.append(u64::from(*key), &mut name);
        LostWrite {
            key: u64::from(*key),
            slot: slot::of_key(&name),
            name: String::from_utf8_lossy(&name).into_owned(),
            written_s: seconds(written),
            instead: match found {
                0 => FoundValue::Nothing,
                u32::MAX => FoundValue::Unknown,
                version => FoundValue::Older(seconds(version)),
            },
        }
    };
    Ok(rows.take(limit).map(lost).collect())
}

/// Like [`list`], with the names that templates have made. The flag marks a key that exists, but lacks one of its writes.
pub fn of_repetition(
    repetition: &Repetition,
    keys: &KeySpace,
    limit: usize,
) -> Result<Vec<(LostWrite, bool)>, Damaged> {
    let Some(record) = &repetition.read_back else {
        return Ok(Vec::new());
    };
    let mut all: Vec<_> = list(record, keys, limit)?
        .into_iter()
        .map(|one| (one, false))
        .collect();
    for named in repetition.journal.iter().flat_map(|one| &one.lost) {
        if let Some((lost, is_incomplete)) = all.get_mut(named.row) {
            lost.name.clone_from(&named.name);
            lost.slot = slot::of_key(named.name.as_bytes());
            *is_incomplete = lost.instead == FoundValue::Unknown;
        }
    }
    Ok(all)
}

fn seconds(version: u32) -> f64 {
    u64::from(version.saturating_sub(1)).saturating_mul(STEP_NS) as f64 / 1e9
}
