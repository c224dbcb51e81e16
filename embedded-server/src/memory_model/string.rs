//! The memory of strings, including integers, bitmaps and HyperLogLogs.

use std::sync::OnceLock;

use super::{Key, Model, OBJECT_BYTES};
use crate::text::integer;

/// Older servers store a string of up to this length in its object.
const EMBEDDED_LENGTH_MAX: u64 = 44;
/// The integers from 0 up to this one have shared objects.
const SHARED_INTEGERS: i64 = 10_000;
/// A string that outgrows its allocation gets room for twice its length, but at most this many bytes more.
const SPARE_BYTES_MAX: u64 = 1 << 20;
/// The length of a HyperLogLog without elements in bytes.
const EMPTY_HYPERLOGLOG_LENGTH: u64 = 18;
/// The default of `hll-sparse-max-bytes`.
const SPARSE_HYPERLOGLOG_LENGTH_MAX: usize = 3000;
/// The length of a HyperLogLog in the dense encoding in bytes.
const DENSE_HYPERLOGLOG_LENGTH: u64 = 12_304;

/// Returns the length of a string in memory, with its header and the zero byte at the end.
pub(super) fn with_header(length: u64) -> u64 {
    match length {
        1..=31 => length + 2,
        _ => with_full_header(length),
    }
}

/// Like [`with_header`], for a string whose header also has the size of its allocation.
pub(super) fn with_full_header(length: u64) -> u64 {
    match length {
        0..=255 => length + 4,
        256..=65_535 => length + 6,
        _ => length + 10,
    }
}

impl Model {
    /// Returns the memory in bytes of a key whose value is a string but no integer, without the hash tables.
    #[must_use]
    pub fn string_key_bytes(self, name_length: u64, value_length: u64, has_ttl: bool) -> u64 {
        let value = with_full_header(value_length);
        let name = 1 + with_header(name_length) + if has_ttl { 8 } else { 0 };
        let bare = self.key_without_value_bytes(name_length, has_ttl);
        match self {
            Self::Redis70 | Self::Redis74 if value_length <= EMBEDDED_LENGTH_MAX => {
                bare - OBJECT_BYTES + self.allocated(OBJECT_BYTES + value)
            }
            // Redis decides by an estimate, which has the shortest header for the name, and no expiration time.
            Self::Redis82 | Self::Redis88 if OBJECT_BYTES + name_length + 3 + value <= 64 => {
                self.allocated(OBJECT_BYTES + name + value)
            }
            // Valkey stores the value in place of the pointer to it, so it takes at least 8 bytes.
            Self::Valkey91 if 8 + name + value <= 128 => self.allocated(8 + name + value.max(8)),
            _ => bare + self.string_bytes(value_length),
        }
    }
}

/// Returns the memory in bytes of a key whose value `text` was written as a whole.
pub(super) fn key_bytes(model: Model, key: Key<'_>, text: &[u8], shares_integers: bool) -> u64 {
    let Some(number) = integer::parse(text) else {
        return model.string_key_bytes(key.name_length, text.len() as u64, key.has_ttl);
    };
    let is_shared =
        shares_integers && !model.has_key_in_object() && (0..SHARED_INTEGERS).contains(&number);
    let bytes = model.key_without_value_bytes(key.name_length, key.has_ttl);
    bytes - if is_shared { OBJECT_BYTES } else { 0 }
}

pub(super) fn is_hyperloglog(text: &[u8]) -> bool {
    text.starts_with(b"HYLL") && text.len() as u64 >= EMPTY_HYPERLOGLOG_LENGTH
}

/// Returns the capacity and the memory in bytes of a string after it was edited in place. `before` is its previous capacity.
pub(super) fn edited(model: Model, text: &[u8], before: Option<u64>) -> (u64, u64) {
    let length = text.len() as u64;
    if is_hyperloglog(text) && length < DENSE_HYPERLOGLOG_LENGTH {
        return (length, sparse_hyperloglog_bytes(model, length));
    }
    let capacity = match before {
        Some(capacity) if length <= capacity => capacity,
        Some(_) if !is_hyperloglog(text) => capacity_for(model, with_spare(length)),
        _ => capacity_for(model, length),
    };
    (capacity, model.allocated(with_full_header(capacity)))
}

/// Returns the length to which a string can grow in the allocation that was made for `length` bytes.
pub(super) fn capacity_for(model: Model, length: u64) -> u64 {
    let needed = with_full_header(length);
    let capacity = length + model.allocated(needed) - needed;
    // The header limits the capacity that it can store.
    match length {
        0..=255 => capacity.min(255),
        256..=65_535 => capacity.min(65_535),
        _ => capacity,
    }
}

fn with_spare(length: u64) -> u64 {
    length + length.min(SPARE_BYTES_MAX)
}

/// Returns the expected memory in bytes of a sparse HyperLogLog.
fn sparse_hyperloglog_bytes(model: Model, length: u64) -> u64 {
    static BY_MODEL: [OnceLock<Vec<u32>>; Model::ALL.len()] =
        [const { OnceLock::new() }; Model::ALL.len()];
    let by_length = BY_MODEL[model as usize].get_or_init(|| sparse_hyperloglog_sizes(model));
    let expected = by_length.get(length as usize);
    expected.map_or_else(|| model.string_bytes(length), |bytes| u64::from(*bytes))
}

/// Returns the expected memory of a sparse HyperLogLog for each length. An element adds up to 3 bytes, so a server reallocates it
/// with room to spare when 0, 1 or 2 bytes are left. Which of these happens decides the size classes from then on.
fn sparse_hyperloglog_sizes(model: Model) -> Vec<u32> {
    let bytes = |capacity: usize| model.string_bytes(capacity as u64) as f64;
    let empty = EMPTY_HYPERLOGLOG_LENGTH as usize;
    // The probability that a HyperLogLog ever has each capacity, and the expected growth of its memory at each length.
    let mut reached = vec![0.0; SPARSE_HYPERLOGLOG_LENGTH_MAX];
    let mut growth = vec![0.0; SPARSE_HYPERLOGLOG_LENGTH_MAX + 1];
    (reached[empty], growth[0]) = (1.0, bytes(empty));
    for capacity in empty..SPARSE_HYPERLOGLOG_LENGTH_MAX {
        for length in capacity - 2..=capacity {
            // The first few elements nearly always add 3 bytes each.
            let share = match capacity < 64 {
                true => f64::from(length.is_multiple_of(3)),
                false => 1.0 / 3.0,
            };
            let needed = length as u64 + 3;
            let wanted = (needed + needed.min(300)).min(SPARSE_HYPERLOGLOG_LENGTH_MAX as u64);
            let next = match model {
                Model::Redis70 => capacity_for(model, with_spare(needed)),
                Model::Redis74 => wanted,
                _ => capacity_for(model, wanted),
            } as usize;
            let probability = reached[capacity] * share;
            growth[length + 1] += probability * (bytes(next) - bytes(capacity));
            if let Some(later) = reached.get_mut(next) {
                *later += probability;
            }
        }
    }
    let sums = growth.into_iter().scan(0.0, |sum, more| {
        *sum += more;
        Some(f64::round(*sum) as u32)
    });
    sums.collect()
}
