//! The RDB format, in which Redis stores values in RDB files and DUMP payloads.
//!
//! The functions convert between bytes and values and have no side effects. They read all encodings of Redis up to 8.10, except for
//! arrays and modules, and of Valkey up to 9.1. They write encodings that Redis 7.0 can read, except for hashes whose fields expire,
//! which Redis 7.0 does not support.
//!
//! - [`dump_payload`] handles a single value with a checksum. [`writer`] and [`reader`] handle a whole RDB file, one key after
//!   the other.
//! - `value` selects the encoding of a value. There is one file per data type.
//! - `listpack`, `ziplist` and `zipmap` are compact encodings within values. `string` and `encoding` handle strings, lengths and
//!   bytes.
//!
//! A length in the input never causes an allocation of that size. Memory only grows with the bytes that were actually read.

pub mod crc64;
pub mod dump_payload;
mod lzf;
pub mod reader;
pub mod writer;

mod encoding;
mod hash;
mod hash_template;
mod list;
mod listpack;
mod set;
mod skip;
mod sorted_set;
mod stream;
mod string;
mod value;
mod ziplist;
mod zipmap;

pub use value::Value;

/// The RDB version that this server writes, which is the version of Redis 7.0.
const VERSION: u16 = 10;
/// The RDB version of Redis 7.4, which is needed for hashes whose fields expire.
const VERSION_OF_EXPIRING_FIELDS: u16 = 12;
/// The highest RDB version of Redis that this server reads.
const VERSION_MAX: u16 = 15;
/// The RDB versions that can have templates of hashes.
const VERSIONS_OF_TEMPLATES: std::ops::RangeInclusive<u16> = 15..=VERSION_MAX;
/// The RDB version of Valkey 9. Valkey has its own format since then, and Redis may use similar version numbers for something
/// else.
const VERSION_OF_VALKEY: u16 = 80;

/// Returns whether this server can read data of an RDB version.
const fn is_read(version: u16) -> bool {
    version <= VERSION_MAX || version == VERSION_OF_VALKEY
}
