//! Measures the elements of a list, hash, set or sorted set, in a time that has a limit.

use std::ops::Range;

use super::string::{with_full_header, with_header};
use super::{Model, table};
use crate::text::float;
use crate::types::listpack_size::{listpack_integer, listpack_string};
use crate::types::{Hash, List, Member, Set, SortedSet, Value};

/// Of a collection with more elements, this number is measured.
pub(super) const MEASURED_MAX: usize = 4096;
/// A sample consists of this many runs of neighbours, which are spread evenly over the collection.
const RUNS: usize = 32;
/// Number of scores with a fraction that are printed to learn their length. The others count with the mean of those.
const PRINTED_SCORES_MAX: u64 = 128;
/// A field and its value share one allocation in the newest servers if they need at most this many bytes.
const SHARED_FIELD_BYTES_MAX: u64 = 128;

/// Sums over the elements of a collection, or over a sample of them.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Elements {
    /// Number of measured elements. A field with its value is one element.
    pub(super) count: u64,
    /// The length of the longest field, value or member in bytes.
    pub(super) longest: u64,
    /// Whether any member of a set is no integer.
    pub(super) has_text: bool,
    /// The size in a listpack in bytes.
    pub(super) packed_bytes: u64,
    /// The memory in bytes in a hash table, without the buckets.
    pub(super) separate_bytes: u64,
    /// Number of fields with a TTL.
    pub(super) volatile: u64,
    /// The bytes that the largest member of a set needs in an intset.
    pub(super) integer_width: u64,
}

impl Elements {
    pub(super) fn of(model: Model, value: &Value) -> Self {
        let mut all = Self::default();
        match value {
            Value::List(list) => all.add_list(list),
            Value::Hash(hash) => all.add_hash(model, hash),
            Value::Set(set) => all.add_set(model, set),
            Value::SortedSet(set) => all.add_sorted_set(model, set),
            Value::Stream(_) => {}
        }
        all
    }

    /// Scales a sum over the measured elements to `len` elements.
    pub(super) fn scaled(&self, sum: u64, len: u64) -> u64 {
        (u128::from(sum) * u128::from(len) / u128::from(self.count.max(1))) as u64
    }

    fn add_string(&mut self, text: &[u8]) {
        self.longest = self.longest.max(text.len() as u64);
        self.packed_bytes += listpack_string(text) as u64;
    }

    fn add_list(&mut self, list: &List) {
        for run in runs(list.len()) {
            for element in list.iter_from(run.start).take(run.len()) {
                self.count += 1;
                self.add_string(element);
            }
        }
    }

    fn add_hash(&mut self, model: Model, hash: &Hash) {
        let has_ttls = hash.next_expire_time().is_some();
        let mut add = |(field, value): (&[u8], &[u8])| {
            let has_ttl = has_ttls && hash.expire_time(field).is_some();
            self.count += 1;
            self.volatile += u64::from(has_ttl);
            self.add_string(field);
            self.add_string(value);
            self.separate_bytes +=
                field_bytes(model, field.len() as u64, value.len() as u64, has_ttl);
        };
        // A packed hash can only be read from its start.
        if hash.len() <= MEASURED_MAX || hash.encoding() == "listpack" {
            hash.iter().take(MEASURED_MAX).for_each(add);
        } else {
            let indexes = runs(hash.len()).flatten();
            indexes
                .filter_map(|index| hash.at(index))
                .for_each(&mut add);
        }
    }

    fn add_set(&mut self, model: Model, set: &Set) {
        let entry = match model {
            Model::Redis70 => model.allocated(table::ENTRY_BYTES),
            _ => 0,
        };
        let mut add = |member: Member<'_>| {
            let mut digits = itoa::Buffer::new();
            let text = member.bytes(&mut digits);
            self.count += 1;
            self.add_string(text);
            self.separate_bytes += entry + model.string_bytes(text.len() as u64);
            match crate::text::integer::parse(text) {
                Some(number) => self.integer_width = self.integer_width.max(width(number)),
                None => self.has_text = true,
            }
        };
        if set.len() <= MEASURED_MAX {
            set.iter().for_each(add);
        } else {
            let indexes = runs(set.len()).flatten();
            indexes.filter_map(|index| set.at(index)).for_each(&mut add);
        }
    }

    fn add_sorted_set(&mut self, model: Model, set: &SortedSet) {
        let (mut fractions, mut printed_bytes) = (0, 0);
        // Neighbours often have the same length, and the memory of a node takes long to compute.
        let mut last = (u64::MAX, 0);
        for (member, score) in runs(set.len()).flat_map(|run| set.range(run)) {
            self.count += 1;
            self.add_string(member);
            if last.0 != member.len() as u64 {
                last = (member.len() as u64, node_bytes(model, member.len() as u64));
            }
            self.separate_bytes += last.1;
            if score.fract() == 0.0 && score.abs() < (i64::MAX / 2) as f64 {
                self.packed_bytes += listpack_integer(score as i64) as u64;
                continue;
            }
            fractions += 1;
            if fractions <= PRINTED_SCORES_MAX {
                printed_bytes += score_bytes(model, score);
            }
        }
        self.packed_bytes += printed_bytes * fractions / fractions.clamp(1, PRINTED_SCORES_MAX);
    }
}

/// Returns the positions of the elements to measure in a collection of `len` elements.
fn runs(len: usize) -> impl Iterator<Item = Range<usize>> {
    let (runs, length) = match len <= MEASURED_MAX {
        true => (1, len),
        false => (RUNS, MEASURED_MAX / RUNS),
    };
    let start = move |run: usize| (len - length) * run / (runs - 1).max(1);
    (0..runs).map(move |run| start(run)..start(run) + length)
}

/// Returns the bytes that an integer needs in an intset.
fn width(number: i64) -> u64 {
    match (i16::try_from(number), i32::try_from(number)) {
        (Ok(_), _) => 2,
        (_, Ok(_)) => 4,
        _ => 8,
    }
}

/// Returns the size in a listpack of a score that is stored as text. Redis 7.0 prints 17 digits, and later versions the fewest that
/// identify the number.
fn score_bytes(model: Model, score: f64) -> u64 {
    let length = match model {
        Model::Redis70 => float::print(score).as_bytes().len(),
        _ if (1e-6..1e21).contains(&score.abs()) => score.to_string().len(),
        _ => format!("{score:e}").len(),
    };
    length as u64 + 2
}

/// Returns the memory in bytes of a field with its value in a hash table.
fn field_bytes(model: Model, field: u64, value: u64, has_ttl: bool) -> u64 {
    let expiry = match model {
        _ if !has_ttl => 0,
        Model::Valkey91 => 8,
        _ => 16,
    };
    if model < Model::Redis88 {
        let field = model.allocated(expiry + with_header(field));
        return model.allocated(table::ENTRY_BYTES) + field + model.string_bytes(value);
    }
    // The shortest header has no room for the flags that say that there is an expiration time or a pointer to the value.
    let flagged = expiry + with_full_header(field);
    let together = with_full_header(value) + if has_ttl { flagged } else { with_header(field) };
    match together <= SHARED_FIELD_BYTES_MAX {
        true => model.allocated(together),
        false => model.allocated(8 + flagged) + model.string_bytes(value),
    }
}

/// Returns the expected memory in bytes of a member of a skip list. A node has one level of 16 bytes, and each further one with a
/// probability of 1/4.
fn node_bytes(model: Model, member: u64) -> u64 {
    let (inside, outside) = match model {
        Model::Redis88 => (16 + with_header(member), 0),
        Model::Valkey91 => (17 + with_header(member), 0),
        _ => (
            24,
            model.string_bytes(member) + model.allocated(table::ENTRY_BYTES),
        ),
    };
    // The shares of nodes with 1 to 5 levels, in 256ths.
    let shares = (1..).zip([192, 48, 12, 3, 1]);
    let sum: u64 = shares
        .map(|(levels, share)| share * model.allocated(inside + 16 * levels))
        .sum();
    (sum + 128) / 256 + outside
}
