//! The memory of lists, hashes, sets and sorted sets in their encodings.

use super::elements::{Elements, MEASURED_MAX};
use super::table::Buckets;
use super::{Model, Rules};
use crate::types::Value;
use crate::types::listpack_size::LISTPACK_FRAME;

const FRAME_BYTES: u64 = LISTPACK_FRAME as u64;
/// A collection is measured again after changes of more than one part in so many. In between, its elements count with their
/// mean size, so that a command measures this number of elements on average.
const STALE_PARTS: u64 = 16;
/// The first node of a skip list, which has all 32 levels, in bytes.
const SKIP_LIST_HEAD_BYTES: u64 = 640;

/// A collection as a real server stores it.
#[derive(Debug, Clone, Default)]
pub(crate) struct Collection {
    elements: Elements,
    /// The number of elements, the memory and the encoding in this server when `elements` was measured.
    measured: (u64, u64, &'static str),
    /// Number of changes since then.
    changes: u64,
    /// The number of elements after the last change.
    len: u64,
    /// The hash table, once the value has left its compact encoding. It never returns to that.
    table: Option<Table>,
}

#[derive(Debug, Clone, Copy)]
struct Table {
    buckets: Buckets,
    /// Whether the table has got its size by growing, so that the previous one may still exist.
    has_grown: bool,
}

impl Table {
    fn with_room(model: Model, len: u64) -> Self {
        Self {
            buckets: Buckets::fitting(model, len.max(1)),
            has_grown: false,
        }
    }

    fn resized(self, model: Model, len: u64) -> Self {
        let has_grown = len > self.buckets.room(model);
        match has_grown || self.buckets.is_sparse(model, len) {
            true => Self {
                has_grown,
                ..Self::with_room(model, len)
            },
            false => self,
        }
    }
}

impl Collection {
    /// The number of elements that have an allocation of their own.
    pub(super) fn separate_elements(&self) -> u64 {
        self.table.map_or(0, |_| self.len)
    }

    /// Follows a change of `value`, and returns its memory in bytes.
    pub(super) fn update(&mut self, rules: &Rules, value: &Value) -> u64 {
        let (len, own_bytes) = (value.len() as u64, value.memory_bytes() as u64);
        self.changes += 1;
        if self.is_stale(value, own_bytes) {
            self.elements = Elements::of(rules.model, value);
            (self.measured, self.changes) = ((len, own_bytes, value.encoding()), 0);
        }
        let elements = &self.elements;
        if self.table.is_none() && !is_compact(rules, value, elements) {
            self.table = Some(converted(rules, value, elements, self.len));
        }
        self.table = self.table.map(|table| table.resized(rules.model, len));
        self.len = len;
        let bytes = bytes(rules, value, elements, self.table);
        // A sample can miss a few huge elements, which need as much memory in this server.
        let is_underrated = len > MEASURED_MAX as u64 && own_bytes / 2 > bytes;
        if is_underrated { own_bytes } else { bytes }
    }

    fn is_stale(&self, value: &Value, own_bytes: u64) -> bool {
        let (len, bytes, encoding) = self.measured;
        // If only the real server has a compact encoding, nothing else tells that an element is too long for it.
        let may_convert = self.table.is_none() && encoding == "hashtable";
        may_convert
            || encoding != value.encoding()
            || self.changes.max(len.abs_diff(value.len() as u64)) * STALE_PARTS >= len
            || bytes.abs_diff(own_bytes) * STALE_PARTS * 2 >= bytes
    }
}

/// Returns the usual and the least memory in bytes of a value of an RDB file.
pub(super) fn saved_bytes(rules: &Rules, value: &Value, is_compact: bool) -> (u64, u64) {
    let (model, len) = (rules.model, value.len() as u64);
    let elements = Elements::of(model, value);
    let grown = converted(rules, value, &elements, len - len.min(1));
    let tables = [grown.resized(model, len), Table::with_room(model, len)];
    let [usual, least] =
        tables.map(|table| bytes(rules, value, &elements, (!is_compact).then_some(table)));
    (usual, least)
}

/// Returns the largest number of elements and their largest length with which a value keeps its compact encoding.
fn compact_limits(rules: &Rules, value: &Value, elements: &Elements) -> (u64, u64) {
    let limits = &rules.limits;
    let (entries, length) = match value {
        Value::Hash(_) if elements.volatile > 0 && rules.model == Model::Valkey91 => (0, 0),
        Value::Hash(_) => (
            limits.hash_max_listpack_entries,
            limits.hash_max_listpack_value,
        ),
        Value::SortedSet(_) => (
            limits.zset_max_listpack_entries,
            limits.zset_max_listpack_value,
        ),
        Value::Set(_) if is_intset(value, elements) => (limits.set_max_intset_entries, usize::MAX),
        Value::Set(_) if rules.model == Model::Redis70 => (0, 0),
        Value::Set(_) => (rules.set_max_listpack_entries, rules.set_max_listpack_value),
        Value::List(_) | Value::Stream(_) => (usize::MAX, usize::MAX),
    };
    (entries as u64, length as u64)
}

fn is_intset(value: &Value, elements: &Elements) -> bool {
    matches!(value, Value::Set(_)) && !elements.has_text
}

fn is_compact(rules: &Rules, value: &Value, elements: &Elements) -> bool {
    let (entries, length) = compact_limits(rules, value, elements);
    value.len() as u64 <= entries && elements.longest <= length
}

/// Returns the table that a server allocates when a value leaves its compact encoding. The value had `len_before` elements before
/// the command.
fn converted(rules: &Rules, value: &Value, elements: &Elements, len_before: u64) -> Table {
    let (entries, length) = compact_limits(rules, value, elements);
    let (len, is_old) = (value.len() as u64, rules.model == Model::Redis70);
    let room = if !is_old && len.saturating_sub(len_before) > entries {
        // Newer servers allocate room for all elements of a long command at once.
        len
    } else if entries == 0 && !is_old {
        len_before
    } else if elements.longest > length || is_old && matches!(value, Value::SortedSet(_)) {
        1
    } else {
        len.min(entries.saturating_add(1))
    };
    Table::with_room(rules.model, room)
}

/// Returns the memory of a value in bytes: in `table`, or else in its compact encoding.
fn bytes(rules: &Rules, value: &Value, elements: &Elements, table: Option<Table>) -> u64 {
    let (model, len) = (rules.model, value.len() as u64);
    let packed = elements.scaled(elements.packed_bytes, len);
    let volatile = elements.scaled(elements.volatile, len);
    let table = match (value, table) {
        (Value::List(_), _) => return list_bytes(rules, len, packed),
        (_, Some(table)) => table,
        _ if is_intset(value, elements) => {
            return model.allocated(8 + len * elements.integer_width);
        }
        // Every field has an expiration time: 0, or one of 8 bytes. The listpack gets a header, and the database an index entry.
        _ if volatile > 0 => {
            return model.allocated(FRAME_BYTES + packed + 2 * len + 8 * volatile) + 32;
        }
        _ => return model.allocated(FRAME_BYTES + packed),
    };
    let (header, has_chains, steps) = table_layout(model, value);
    // The lookups that gave fields their TTLs have also moved the rest of the previous table.
    let previous = match table.has_grown && volatile == 0 {
        true => table.buckets.previous_bytes(model, len, has_chains, steps),
        false => 0,
    };
    header
        + table.buckets.bytes(model, len, has_chains)
        + previous
        + elements.scaled(elements.separate_bytes, len)
        + field_ttl_index_bytes(model, volatile)
}

/// Returns, for a value in a hash table: the bytes that do not depend on its elements, whether only elements that share their
/// bucket have an entry, and the number of lookups that an insertion takes.
fn table_layout(model: Model, value: &Value) -> (u64, bool, u64) {
    use Model::{Redis70, Redis74, Redis82, Redis88, Valkey91};
    match (value, model) {
        (Value::Set(_), Redis70) => (64, false, 1),
        (Value::Set(_), Redis74 | Redis82) => (56, true, 1),
        (Value::Set(_), Redis88) => (64, true, 1),
        (Value::Set(_), Valkey91) => (80, false, 1),
        (Value::SortedSet(_), Redis70) => (SKIP_LIST_HEAD_BYTES + 112, false, 2),
        (Value::SortedSet(_), Redis74 | Redis82) => (SKIP_LIST_HEAD_BYTES + 104, false, 2),
        (Value::SortedSet(_), Redis88) => (SKIP_LIST_HEAD_BYTES + 112, true, 1),
        (Value::SortedSet(_), Valkey91) => (SKIP_LIST_HEAD_BYTES + 96, false, 2),
        (_, Redis70) => (64, false, 2),
        (_, Redis74 | Redis82) => (56, false, 1),
        (_, Redis88) => (64, true, 1),
        (_, Valkey91) => (96, false, 1),
    }
}

/// Returns the memory in bytes by which a server finds the next field of a hash table that expires, and this hash among the others.
fn field_ttl_index_bytes(model: Model, volatile: u64) -> u64 {
    match (model, volatile) {
        (_, 0) => 0,
        (Model::Valkey91, 1) => 10,
        (Model::Valkey91, 2..=127) => 10 + model.allocated(8 + 8 * volatile),
        (Model::Valkey91, _) => 17 * volatile,
        (_, 1..=16) => 40,
        _ => 40 + 6 * volatile,
    }
}

/// Returns the memory of a list whose `len` elements need `packed` bytes in listpacks.
fn list_bytes(rules: &Rules, len: u64, packed: u64) -> u64 {
    let model = rules.model;
    let (count_max, bytes_max) = match rules.limits.list_max_listpack_size {
        count @ 0.. => (count.unsigned_abs().max(1), 8192),
        class => (u64::MAX, 2048 << class.unsigned_abs().min(5)),
    };
    if model != Model::Redis70 && len <= count_max && FRAME_BYTES + packed <= bytes_max {
        return model.allocated(FRAME_BYTES + packed);
    }
    // The server assumes that a new element needs 8 bytes more than its length, which is about 6 more than it does.
    let fitting = (bytes_max - FRAME_BYTES - 6) * len / packed.max(1);
    let per_node = fitting.clamp(1, count_max);
    let node = |count: u64| match count {
        0 => 0,
        _ => model.allocated(40) + model.allocated(FRAME_BYTES + packed * count / len.max(1)),
    };
    let header = if model == Model::Redis88 { 48 } else { 40 };
    model.allocated(header) + len / per_node * node(per_node) + node(len % per_node)
}
