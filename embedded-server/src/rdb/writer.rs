//! Writes RDB files. A file starts with `REDIS` and a version of four digits, or with `VALKEY` and three digits for Valkey 9.
//! Then there are records, the end marker and a checksum.
//!
//! A record is an opcode with its data, or a key with its value. In front of a key there may be its expiration time and its
//! access data. [`Writer`] produces the bytes of a file step by step, and [`Reader`](super::reader::Reader) reads them.

use super::encoding::ByteWriter;
use super::{
    VERSION, VERSION_MAX, VERSION_OF_EXPIRING_FIELDS, VERSION_OF_VALKEY, Value, crc64, string,
    value,
};
use crate::types::View;

pub(super) const MAGIC: &[u8] = b"REDIS";
pub(super) const MAGIC_OF_VALKEY: &[u8] = b"VALKEY";
/// Length in bytes of the start of an RDB file: `REDIS` or `VALKEY`, and the version.
pub(super) const HEADER_BYTES: u64 = 9;

/// The opcodes of the RDB format. An opcode starts a record that is not a key, or metadata in front of a key.
pub(super) mod opcode {
    pub(in crate::rdb) const HASH_TEMPLATE: u8 = 242;
    /// Keys of an unfinished slot migration in files of Valkey. Files of Redis use this number for [`KEY_METADATA`].
    pub(in crate::rdb) const SLOT_IMPORT: u8 = 243;
    /// The metadata that modules have attached to the following key, in files of Redis 8.6 and later.
    pub(in crate::rdb) const KEY_METADATA: u8 = 243;
    pub(in crate::rdb) const SLOT_SIZES: u8 = 244;
    pub(in crate::rdb) const FUNCTION: u8 = 245;
    pub(in crate::rdb) const FUNCTION_OF_CANDIDATE: u8 = 246;
    pub(in crate::rdb) const MODULE: u8 = 247;
    pub(in crate::rdb) const IDLE: u8 = 248;
    pub(in crate::rdb) const FREQUENCY: u8 = 249;
    pub(in crate::rdb) const AUXILIARY: u8 = 250;
    pub(in crate::rdb) const SIZES: u8 = 251;
    pub(in crate::rdb) const EXPIRES_MS: u8 = 252;
    pub(in crate::rdb) const EXPIRES_S: u8 = 253;
    pub(in crate::rdb) const SELECT: u8 = 254;
    pub(in crate::rdb) const END: u8 = 255;
}

/// The reasons why an RDB file cannot be loaded.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FileError {
    /// The file does not start like an RDB file.
    #[error("this is not an RDB file: it does not start with REDIS or VALKEY and a version number")]
    NoSnapshot,
    /// A newer server wrote the file.
    #[error(
        "RDB version {0} is not supported: the highest supported versions are {VERSION_MAX} of Redis and {VERSION_OF_VALKEY} of Valkey; save the data with an older server"
    )]
    Version(u16),
    /// The file contains a key of a type that this server does not support.
    #[error(
        "the key '{key}' in the RDB file is {what} (type {kind}); delete the key on the server that saved the file, and save again"
    )]
    Key {
        /// The name of the key.
        key: String,
        /// A description of the type of the key's value.
        what: &'static str,
        /// The type byte of the key's value in the RDB file.
        kind: u8,
    },
    /// The file contains other data that this server does not support and must not ignore.
    #[error("the RDB file contains {0}")]
    UnsupportedData(&'static str),
    /// The file is truncated, or contains unknown or invalid data.
    #[error(
        "the RDB file is damaged or contains unknown data at byte {at}; check it with redis-check-rdb"
    )]
    Damaged {
        /// The offset in the file of the record that cannot be read, in bytes.
        at: usize,
    },
    /// A record of the file is longer than the maximum.
    #[error(
        "the RDB file contains a key of more than {} GiB at byte {at}, which is not supported; split the key", super::reader::PART_BYTES_MAX >> 30
    )]
    Overlong {
        /// The offset in the file of the record that is too long, in bytes.
        at: usize,
    },
    /// The checksum at the end of the file is wrong.
    #[error("RDB CRC error: the file was changed or truncated after it was written; copy it again")]
    Checksum,
}

/// A key from an RDB file, with its value, its expiration time and its access data.
#[derive(Clone, Debug)]
pub struct Entry {
    /// The name of the key.
    pub key: Vec<u8>,
    /// The value of the key.
    pub value: Value,
    /// The expiration time of the key in Unix milliseconds, or `None` if it does not expire.
    pub expire_ms: Option<i64>,
    /// The time since the last access to the key in seconds.
    pub idle_s: Option<u64>,
    /// The LFU access counter of the key.
    pub frequency: Option<u8>,
}

/// A record of an RDB file.
#[derive(Clone, Debug)]
pub enum Record {
    /// Information about the RDB file, for example the version of the server or the time of creation.
    Auxiliary {
        /// The name of the information, for example `redis-ver`.
        name: Vec<u8>,
        /// The value of the information, as text.
        value: Vec<u8>,
    },
    /// The number of the database to which the following keys belong.
    Select(u64),
    /// The numbers of keys in the selected database.
    Sizes {
        /// The number of all keys in the selected database.
        keys: u64,
        /// The number of keys with a TTL in the selected database.
        volatile: u64,
    },
    /// The source code of a function library.
    Function(Vec<u8>),
    /// A key with its value.
    Entry(Box<Entry>),
    /// The name of a key whose value has no elements. Old versions of Redis could save such keys because of defects. As in Redis,
    /// they are left out when the file is loaded.
    Empty(Vec<u8>),
    /// A key with a value that this server does not support, for example that of a module. The value is a string with the serialized
    /// data. The error is for a server that loads the file.
    Unsupported(Box<Entry>, FileError),
}

/// The expiration time and the access data that are written with a key to an RDB file.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct EntryMetadata {
    /// The expiration time of the key in Unix milliseconds, or `None` if it does not expire.
    pub expire_ms: Option<i64>,
    /// The time since the last access to the key in seconds.
    pub idle_s: Option<u64>,
    /// The LFU access counter of the key.
    pub frequency: Option<u8>,
}

/// Writes an RDB file. The caller takes the bytes step by step.
#[derive(Debug)]
pub struct Writer {
    output: ByteWriter,
    /// The checksum of all bytes that [`Writer::take`] has returned.
    checksum: u64,
}

impl Writer {
    /// Starts an RDB file. With `compress`, strings of more than 20 bytes are compressed if that makes them shorter.
    /// `has_expiring_fields` says whether any hash has fields that expire, which needs a newer RDB version.
    #[must_use]
    pub fn new(compress: bool, has_expiring_fields: bool) -> Self {
        let mut output = ByteWriter::new(compress);
        output.raw(MAGIC);
        output.raw(&digits(if has_expiring_fields {
            VERSION_OF_EXPIRING_FIELDS
        } else {
            VERSION
        }));
        Self {
            output,
            checksum: 0,
        }
    }

    /// Returns how many bytes of the file were written but not yet taken with [`Writer::take`].
    #[must_use]
    pub(crate) fn pending_bytes(&self) -> usize {
        self.output.bytes.len()
    }

    /// Returns the bytes of the file that were written since the last call of this method.
    #[must_use]
    pub fn take(&mut self) -> Vec<u8> {
        // The next part will probably have about the same size.
        let next = Vec::with_capacity(self.output.bytes.len());
        let taken = std::mem::replace(&mut self.output.bytes, next);
        self.checksum = crc64::extend(self.checksum, &taken);
        taken
    }

    /// Writes a record with information about the RDB file, such as the version of the server.
    pub(crate) fn auxiliary(&mut self, name: &str, value: &str) {
        self.output.byte(opcode::AUXILIARY);
        string::write(&mut self.output, name.as_bytes());
        string::write(&mut self.output, value.as_bytes());
    }

    /// Writes a function library, which is given as its source code.
    pub fn function(&mut self, code: &[u8]) {
        self.output.byte(opcode::FUNCTION);
        string::write(&mut self.output, code);
    }

    /// Selects the database to which the following keys belong.
    pub fn select(&mut self, number: usize) {
        self.output.byte(opcode::SELECT);
        self.output.length(number);
    }

    /// Selects a database, and writes how many keys it has and how many of them have a TTL.
    pub fn database(&mut self, number: usize, keys: usize, volatile: usize) {
        self.select(number);
        self.output.byte(opcode::SIZES);
        self.output.length(keys);
        self.output.length(volatile);
    }

    /// Writes a key with its value to the selected database.
    pub fn entry(&mut self, key: &[u8], value: View<'_>, about: EntryMetadata) {
        let output = &mut self.output;
        if let Some(at) = about.expire_ms {
            output.byte(opcode::EXPIRES_MS);
            output.raw(&at.to_le_bytes());
        }
        if let Some(seconds) = about.idle_s {
            output.byte(opcode::IDLE);
            output.number(seconds);
        }
        if let Some(frequency) = about.frequency {
            output.raw(&[opcode::FREQUENCY, frequency]);
        }
        value::write_kind(output, value);
        string::write(output, key);
        value::write(output, value);
    }

    /// Writes the end marker and the checksum. Returns the last bytes of the file, which were not taken yet.
    #[must_use]
    pub fn finish(&mut self) -> Vec<u8> {
        self.output.byte(opcode::END);
        let mut last = self.take();
        last.extend_from_slice(&self.checksum.to_le_bytes());
        last
    }
}

fn digits(version: u16) -> [u8; 4] {
    [1000, 100, 10, 1].map(|place| b'0' + (version / place % 10) as u8)
}
