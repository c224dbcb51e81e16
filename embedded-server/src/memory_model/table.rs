//! The memory of hash tables: those of the keys of a database, and those of large hashes, sets and sorted sets.
//!
//! Redis chains entries in buckets of one pointer. Valkey has buckets of 64 bytes for 7 entries, and chains buckets. Both double a
//! table when it is full, and halve it only when it is nearly empty.

use super::Model;

/// An entry with pointers to a key, to its value and to the next entry, in bytes.
pub(super) const ENTRY_BYTES: u64 = 24;
/// An entry without a value in bytes. Newer versions of Redis need one only for a key that shares its bucket.
pub(super) const CHAIN_BYTES: u64 = 16;
/// Number of entries for which a bucket of Valkey has room.
const BUCKET_ENTRIES: u64 = 7;

/// The size of a hash table, which also depends on how many entries it has had.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Buckets(u64);

impl Buckets {
    /// Returns the smallest table that has room for `entries`.
    pub(super) fn fitting(model: Model, entries: u64) -> Self {
        Self(match model {
            _ if entries == 0 => 0,
            Model::Valkey91 => entries.div_ceil(BUCKET_ENTRIES).next_power_of_two(),
            _ => entries.next_power_of_two().max(4),
        })
    }

    /// Returns the number of entries for which the table has room.
    pub(super) fn room(self, model: Model) -> u64 {
        match model {
            Model::Valkey91 => self.0 * BUCKET_ENTRIES,
            _ => self.0,
        }
    }

    /// Whether a server shrinks the table if it has so few entries.
    pub(super) fn is_sparse(self, model: Model, entries: u64) -> bool {
        let factor = if model == Model::Redis70 { 10 } else { 8 };
        entries * factor < self.room(model)
    }

    /// Returns the memory of the array of buckets in bytes.
    pub(super) fn array_bytes(self, model: Model) -> u64 {
        self.0 * if model == Model::Valkey91 { 64 } else { 8 }
    }

    /// Returns the memory of the table in bytes, without entries that every key has. `has_chains` says whether only keys that
    /// share their bucket have an entry.
    pub(super) fn bytes(self, model: Model, entries: u64, has_chains: bool) -> u64 {
        if self.0 == 0 {
            return 0;
        }
        let (buckets, entries) = (self.0 as f64, entries as f64);
        let chains = match model {
            Model::Valkey91 => 64.0 * buckets * chained_buckets(buckets, entries),
            _ if has_chains => CHAIN_BYTES as f64 * (entries - used_buckets(buckets, entries)),
            _ => 0.0,
        };
        self.array_bytes(model) + chains.round() as u64
    }

    /// Returns the expected memory in bytes that the previous table adds, if this one has replaced it when it was full. A collection
    /// moves one bucket in each lookup, and frees the previous table after the last one. `steps` is the number of lookups of an
    /// insertion.
    pub(super) fn previous_bytes(
        self,
        model: Model,
        entries: u64,
        has_chains: bool,
        steps: u64,
    ) -> u64 {
        let previous = Self(self.0 / 2);
        let room = previous.room(model);
        if previous.0 < Self::fitting(model, 1).0 || entries <= room {
            return 0;
        }
        let (buckets, moved) = (previous.0 as f64, ((entries - room - 1) * steps) as f64);
        let (needed, spread) = match model {
            Model::Valkey91 => (buckets, 1.0),
            // Empty buckets take no step. How many there are varies by about the square root of the table's size.
            _ => (used_buckets(buckets, buckets), buckets.sqrt()),
        };
        let exists = (0.5 + (needed - moved - 0.5) / spread).clamp(0.0, 1.0);
        if exists == 0.0 {
            return 0;
        }
        // Entries that have not moved yet share their buckets with more others.
        let chains =
            |table: Self| (table.bytes(model, room, has_chains) - table.array_bytes(model)) as f64;
        let unmoved = (1.0 - moved / needed).max(0.0);
        (exists * previous.array_bytes(model) as f64 + unmoved * (chains(previous) - chains(self)))
            as u64
    }
}

/// Returns the expected number of buckets that are not empty.
pub(super) fn used_buckets(buckets: f64, entries: f64) -> f64 {
    buckets * (1.0 - (1.0 - 1.0 / buckets).powf(entries))
}

/// Returns the expected number of buckets that are chained to one bucket of Valkey's table. A bucket with a successor has room for
/// 6 entries. The number of entries in a bucket follows a binomial distribution.
fn chained_buckets(buckets: f64, entries: f64) -> f64 {
    if buckets < 2.0 {
        return ((entries - BUCKET_ENTRIES as f64) / 6.0).ceil().max(0.0);
    }
    let mut probability = (1.0 - 1.0 / buckets).powf(entries);
    let (mut more, mut chained) = (1.0, 0.0);
    for held in 0..128 {
        more -= probability;
        if more < 1e-6 {
            break;
        }
        // A bucket needs another one for its 8th entry, its 14th, its 20th and so on.
        if held >= BUCKET_ENTRIES && (held - BUCKET_ENTRIES).is_multiple_of(6) {
            chained += more;
        }
        probability *= (entries - held as f64) / (held as f64 + 1.0) / (buckets - 1.0);
    }
    chained
}

impl Model {
    /// Returns the memory in bytes of a database's hash table for `keys` keys. Keys with a TTL are also in a second table.
    #[must_use]
    pub fn table_bytes(self, keys: u64) -> u64 {
        Buckets::fitting(self, keys).bytes(self, keys, self.has_key_in_object())
    }
}
