//! Selects the RDB encoding of a value, and decodes values of all types.

use super::encoding::{ByteReader, ByteWriter};
use super::hash_template::{self, Templates};
use super::stream::Format;
use super::{
    VERSION, VERSION_OF_EXPIRING_FIELDS, VERSION_OF_VALKEY, VERSIONS_OF_TEMPLATES, hash, list,
    listpack, set, skip, sorted_set, stream, string, ziplist, zipmap,
};
use crate::types;
use crate::types::{Limits, View};

/// The type bytes of the RDB format, each of which stands for a type and an encoding of a value.
mod kind {
    pub(super) const MODULE: u8 = 7;
    pub(super) const STRING: u8 = 0;
    pub(super) const LIST: u8 = 1;
    pub(super) const SET: u8 = 2;
    pub(super) const SORTED_SET_PRINTED: u8 = 3;
    pub(super) const HASH: u8 = 4;
    pub(super) const SORTED_SET: u8 = 5;
    pub(super) const HASH_ZIPMAP: u8 = 9;
    pub(super) const LIST_ZIPLIST: u8 = 10;
    pub(super) const SET_INTEGERS: u8 = 11;
    pub(super) const SORTED_SET_ZIPLIST: u8 = 12;
    pub(super) const HASH_ZIPLIST: u8 = 13;
    pub(super) const LIST_ZIPLISTS: u8 = 14;
    pub(super) const STREAM: u8 = 15;
    pub(super) const HASH_LISTPACK: u8 = 16;
    pub(super) const SORTED_SET_LISTPACK: u8 = 17;
    pub(super) const LIST_NODES: u8 = 18;
    pub(super) const STREAM_2: u8 = 19;
    pub(super) const SET_LISTPACK: u8 = 20;
    pub(super) const STREAM_3: u8 = 21;
    pub(super) const HASH_EXPIRING_OF_VALKEY: u8 = 22;
    pub(super) const HASH_EXPIRING: u8 = 24;
    pub(super) const HASH_EXPIRING_LISTPACK: u8 = 25;
    pub(super) const STREAM_4: u8 = 26;
    pub(super) const STREAM_5: u8 = 27;
    pub(super) const ARRAY: u8 = 28;
    pub(super) const HASH_NAMED_LISTPACK: u8 = 29;
    pub(super) const HASH_TEMPLATE_LISTPACK: u8 = 30;
    pub(super) const HASH_NAMED: u8 = 31;
    pub(super) const HASH_TEMPLATE: u8 = 32;
}

/// Returns whether this server can read a value with this type byte. Redis and Valkey use the same type bytes only
/// below 22.
pub(super) fn is_known(kind: u8, version: u16) -> bool {
    match kind {
        6..=8 => false,
        0..=kind::STREAM_3 => true,
        kind::HASH_EXPIRING_OF_VALKEY => version == VERSION_OF_VALKEY,
        kind::HASH_EXPIRING..=kind::STREAM_5 => version != VERSION_OF_VALKEY,
        kind::HASH_NAMED_LISTPACK..=kind::HASH_TEMPLATE => VERSIONS_OF_TEMPLATES.contains(&version),
        _ => false,
    }
}

/// Returns whether this type byte stands for a hash, set or sorted set in a compact encoding.
pub(super) fn is_compact(kind: u8) -> bool {
    matches!(
        kind,
        kind::HASH_ZIPMAP
            | kind::HASH_ZIPLIST
            | kind::HASH_LISTPACK
            | kind::HASH_EXPIRING_LISTPACK
            | kind::HASH_NAMED_LISTPACK
            ..=kind::HASH_TEMPLATE
                | kind::SET_INTEGERS
                | kind::SET_LISTPACK
                | kind::SORTED_SET_ZIPLIST
                | kind::SORTED_SET_LISTPACK
    )
}

/// Reads the serialized data of a value that this server does not support. The result is `Some(None)` if the end of the value
/// cannot be found.
pub(super) fn read_unsupported(input: &mut ByteReader<'_>, kind: u8) -> Option<Option<Vec<u8>>> {
    let skip = match kind {
        kind::MODULE => skip::module,
        kind::ARRAY => skip::array,
        _ => return Some(None),
    };
    let mut value = input.clone();
    skip(input)?;
    let length = value.len() - input.len();
    Some(value.bytes(length as u64).map(<[u8]>::to_vec))
}

/// Describes the type of a value that this server cannot read, for an error message.
pub(super) fn describe_unknown(kind: u8) -> &'static str {
    match kind {
        6 | kind::MODULE => "a module value, which this server does not support",
        kind::ARRAY => "an array, which this server does not support",
        _ => "a value of an unknown type, or the file is damaged",
    }
}

/// A value that was decoded from the RDB format.
#[derive(Clone, Debug)]
pub enum Value {
    /// A string, which can contain any bytes.
    String(Vec<u8>),
    /// A value of any type except string.
    Object(types::Value),
}

impl Value {
    /// Returns a reference to the decoded value.
    #[must_use]
    pub fn view(&self) -> View<'_> {
        match self {
            Self::String(bytes) => View::String(bytes),
            Self::Object(value) => View::Object(value),
        }
    }

    /// Returns whether the value is a collection without elements, which cannot exist as a key. Only streams can be empty.
    pub(super) fn lacks_elements(&self) -> bool {
        match self {
            Self::String(_) | Self::Object(types::Value::Stream(_)) => false,
            Self::Object(value) => value.is_empty(),
        }
    }
}

/// Returns the lowest RDB version that can store the value.
pub(super) fn version(value: View<'_>) -> u16 {
    match value {
        View::Object(types::Value::Hash(hash)) if hash.next_expire_time().is_some() => {
            VERSION_OF_EXPIRING_FIELDS
        }
        _ => VERSION,
    }
}

/// Returns the type byte with which a value is written to RDB data. `block_bytes_max` is the maximum size of a listpack
/// in bytes.
fn kind(value: View<'_>, block_bytes_max: usize) -> u8 {
    let View::Object(value) = value else {
        return kind::STRING;
    };
    let encoding = match value.encoding() {
        "listpack" | "intset" if value.memory_bytes() > block_bytes_max => "",
        encoding => encoding,
    };
    match (value, encoding) {
        (types::Value::List(_), _) => kind::LIST_NODES,
        (types::Value::Set(_), "intset") => kind::SET_INTEGERS,
        (types::Value::Set(_), _) => kind::SET,
        (types::Value::Hash(_), "listpack") => kind::HASH_LISTPACK,
        (types::Value::Hash(hash), _) if hash.next_expire_time().is_some() => kind::HASH_EXPIRING,
        (types::Value::Hash(_), _) => kind::HASH,
        (types::Value::SortedSet(_), "listpack") => kind::SORTED_SET_LISTPACK,
        (types::Value::SortedSet(_), _) => kind::SORTED_SET,
        (types::Value::Stream(_), _) => kind::STREAM_2,
    }
}

/// Writes the type byte of a value, for the encoding that [`write`] uses.
pub(super) fn write_kind(output: &mut ByteWriter, value: View<'_>) {
    output.byte(kind(value, output.block_bytes_max));
}

/// Writes a value. The caller must first write the type byte with [`write_kind`].
pub(super) fn write(output: &mut ByteWriter, value: View<'_>) {
    let View::Object(object) = value else {
        if let View::String(bytes) = value {
            string::write(output, bytes);
        }
        return;
    };
    match (object, kind(value, output.block_bytes_max)) {
        (types::Value::List(list), _) => list::write(output, list),
        (types::Value::Set(set), kind::SET_INTEGERS) => set::write_integers(output, set),
        (types::Value::Set(set), _) => set::write_plain(output, set),
        (types::Value::Hash(hash), kind::HASH_LISTPACK) => hash::write_listpack(output, hash),
        (types::Value::Hash(hash), _) => match hash.next_expire_time() {
            Some(earliest_ms) => hash::write_expiring(output, hash, earliest_ms),
            None => hash::write_plain(output, hash),
        },
        (types::Value::SortedSet(set), kind::SORTED_SET_LISTPACK) => {
            sorted_set::write_listpack(output, set);
        }
        (types::Value::SortedSet(set), _) => sorted_set::write_plain(output, set),
        (types::Value::Stream(stream), _) => stream::write(output, stream),
    }
}

/// Reads a value with the type byte `kind`. Returns `None` if the value is invalid, has duplicate members, or is empty.
/// Only streams may be empty.
pub(super) fn read(input: &mut ByteReader<'_>, kind: u8, limits: &Limits) -> Option<Value> {
    read_or_empty(input, kind, &Templates::new(), limits).filter(|value| !value.lacks_elements())
}

/// Like [`read`], but also returns empty values.
pub(super) fn read_or_empty(
    input: &mut ByteReader<'_>,
    kind: u8,
    templates: &Templates,
    limits: &Limits,
) -> Option<Value> {
    use types::Value::{Hash, List, Set, SortedSet, Stream};
    let value = match kind {
        kind::STRING => return string::read(input).map(Value::String),
        kind::LIST => List(list::read_plain(input, limits)?),
        kind::LIST_ZIPLIST => List(list::read_ziplist(input, limits)?),
        kind::LIST_ZIPLISTS => List(list::read_ziplists(input, limits)?),
        kind::LIST_NODES => List(list::read_nodes(input, limits)?),
        kind::SET => Set(set::read_plain(input, limits)?),
        kind::SET_INTEGERS => Set(set::read_integers(input, limits)?),
        kind::SET_LISTPACK => Set(set::read_listpack(input, limits)?),
        kind::HASH => Hash(hash::read_plain(input, limits)?),
        kind::HASH_ZIPMAP => Hash(hash::read_packed(input, zipmap::read, limits)?),
        kind::HASH_ZIPLIST => Hash(hash::read_packed(input, ziplist::read, limits)?),
        kind::HASH_LISTPACK => Hash(hash::read_packed(input, listpack::read, limits)?),
        kind::HASH_EXPIRING_OF_VALKEY => Hash(hash::read_expiring_of_valkey(input, limits)?),
        kind::HASH_EXPIRING => Hash(hash::read_expiring(input, limits)?),
        kind::HASH_EXPIRING_LISTPACK => Hash(hash::read_packed_expiring(input, limits)?),
        kind::HASH_NAMED_LISTPACK => Hash(hash_template::read_packed(input, None, limits)?),
        kind::HASH_TEMPLATE_LISTPACK => {
            Hash(hash_template::read_packed(input, Some(templates), limits)?)
        }
        kind::HASH_NAMED => Hash(hash_template::read_plain(input, None, limits)?),
        kind::HASH_TEMPLATE => Hash(hash_template::read_plain(input, Some(templates), limits)?),
        kind::SORTED_SET => SortedSet(sorted_set::read_plain(input, limits)?),
        kind::SORTED_SET_PRINTED => SortedSet(sorted_set::read_printed(input, limits)?),
        kind::SORTED_SET_ZIPLIST => {
            SortedSet(sorted_set::read_packed(input, ziplist::read, limits)?)
        }
        kind::SORTED_SET_LISTPACK => {
            SortedSet(sorted_set::read_packed(input, listpack::read, limits)?)
        }
        kind::STREAM => Stream(stream::read(input, Format::First, limits)?),
        kind::STREAM_2 => Stream(stream::read(input, Format::Second, limits)?),
        kind::STREAM_3 => Stream(stream::read(input, Format::Third, limits)?),
        kind::STREAM_4 => Stream(stream::read(input, Format::Fourth, limits)?),
        kind::STREAM_5 => Stream(stream::read(input, Format::Fifth, limits)?),
        _ => return None,
    };
    Some(Value::Object(value))
}
