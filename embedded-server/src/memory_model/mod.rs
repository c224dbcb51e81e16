//! The memory that Redis and Valkey need for keys of each type, as `used_memory` counts it.
//!
//! The formulas follow the structures of each version and the size classes of jemalloc, on a 64-bit machine. The directive
//! `memory-like`, the simulator and the estimates from RDB files all use them. `docs/methods.md` has their measured errors.

pub(crate) mod buffers;
mod collection;
mod elements;
mod key_tables;
mod stream;
mod string;
mod table;

pub use key_tables::{KeyTables, TableOf};

use self::collection::Collection;
use crate::types::{Limits, Value, View};

/// A server version whose memory is modelled. The versions of Redis are in the order of their release.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Model {
    /// Redis 7.0 as packaged by Debian and Ubuntu, whose allocator has coarser sizes than that of official builds.
    Redis70,
    /// Redis 7.4.
    Redis74,
    /// Redis 8.2, which stores a key in the object of its value.
    Redis82,
    /// Redis 8.8, which also stores the field of a hash with its value.
    Redis88,
    /// Valkey 9.1.
    Valkey91,
}

/// The values of the directive `memory-like`: `none`, and the names of [`Model::ALL`].
pub(crate) const DIRECTIVE_VALUES: [&str; 6] = {
    let (mut names, mut index) = (["none"; 6], 0);
    while index < Model::ALL.len() {
        names[index + 1] = Model::ALL[index].name();
        index += 1;
    }
    names
};

/// The latency histogram that a server allocates at the first call of each command, in bytes.
const HISTOGRAM_BYTES: u64 = 24_688;

impl Model {
    /// All models.
    pub const ALL: &[Self] = &[
        Self::Redis70,
        Self::Redis74,
        Self::Redis82,
        Self::Redis88,
        Self::Valkey91,
    ];

    /// Returns the name that users write.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Redis70 => "redis-7.0",
            Self::Redis74 => "redis-7.4",
            Self::Redis82 => "redis-8.2",
            Self::Redis88 => "redis-8.8",
            Self::Valkey91 => "valkey-9.1",
        }
    }

    /// Returns the model with this name. Case is ignored.
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        let mut all = Self::ALL.iter().copied();
        all.find(|model| model.name().eq_ignore_ascii_case(name))
    }

    /// Returns the model that is most similar to the server `name` (`redis` or `valkey`) in `version`, such as `7.2.4`.
    #[must_use]
    pub fn closest(name: &str, version: &str) -> Self {
        let mut numbers = version.split('.').map(|number| number.parse().unwrap_or(0));
        let version = (numbers.next().unwrap_or(0), numbers.next().unwrap_or(0));
        match name {
            "valkey" if version >= (8, 1) => Self::Valkey91,
            "redis" if version >= (8, 6) => Self::Redis88,
            "redis" if version >= (8, 2) => Self::Redis82,
            "redis" if version == (7, 0) => Self::Redis70,
            _ => Self::Redis74,
        }
    }

    /// Returns the memory in bytes of a server without keys, which counts towards `maxmemory`. It has `clients` active
    /// connections with short requests and replies, and keeps a latency histogram for `commands` different commands.
    #[must_use]
    pub fn empty_bytes(self, clients: u64, commands: u64) -> u64 {
        // Each client of the older servers has a query buffer of its own. The newer ones share one.
        let (server, client) = match self {
            Self::Redis70 => (876_400, 22_780),
            Self::Redis74 => (949_000, 22_840),
            Self::Redis82 | Self::Redis88 => (731_300, 2_800),
            Self::Valkey91 => (927_900, 1_880),
        };
        server + clients * client + commands * HISTOGRAM_BYTES
    }

    /// Returns the memory in bytes that cluster mode adds to a server without keys.
    #[must_use]
    pub fn cluster_bytes(self) -> u64 {
        match self {
            Self::Redis70 => 724_000,
            Self::Redis74 => 1_332_600,
            Self::Redis82 | Self::Redis88 => 1_553_100,
            Self::Valkey91 => 1_839_200,
        }
    }

    /// Returns the size that jemalloc allocates for `bytes`. Its smallest sizes are 8 and the multiples of a quantum, and above
    /// those there are four sizes between two powers of two.
    #[must_use]
    pub fn allocated(self, bytes: u64) -> u64 {
        if bytes <= 8 {
            return 8;
        }
        let quantum = if self == Self::Redis70 { 16 } else { 8 };
        let power = bytes.checked_next_power_of_two().unwrap_or(0);
        let mask = (power / 8).max(quantum) - 1;
        bytes.saturating_add(mask) & !mask
    }

    /// Returns the memory in bytes of a string with an allocation of its own, such as a member of a large set.
    #[must_use]
    pub fn string_bytes(self, length: u64) -> u64 {
        self.allocated(string::with_header(length))
    }

    /// Returns the memory in bytes of a key and the object that refers to its value, without the value and the hash tables.
    #[must_use]
    pub fn key_without_value_bytes(self, name_length: u64, has_ttl: bool) -> u64 {
        if self.has_key_in_object() {
            // A long name always has room for an expiration time.
            let expiry = if has_ttl || name_length >= 128 { 8 } else { 0 };
            self.allocated(OBJECT_BYTES + expiry + 1 + string::with_header(name_length))
        } else {
            let entries = self.allocated(table::ENTRY_BYTES) * (1 + u64::from(has_ttl));
            entries + self.string_bytes(name_length) + OBJECT_BYTES
        }
    }

    /// Whether the name of a key and its expiration time are stored in the object of its value.
    fn has_key_in_object(self) -> bool {
        self >= Self::Redis82
    }
}

/// The object that has the type, the encoding and the access time of a value, in bytes.
const OBJECT_BYTES: u64 = 16;

/// A model with the directives on which the memory of a key depends.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Rules {
    /// The server version.
    pub model: Model,
    /// The limits of the compact encodings that Redis 7.0 has.
    pub limits: Limits,
    /// `set-max-listpack-entries`.
    pub set_max_listpack_entries: usize,
    /// `set-max-listpack-value`.
    pub set_max_listpack_value: usize,
    /// Whether keys with the same small integer may share its object. They do unless `maxmemory` is set and the policy stores
    /// the accesses to a key in that object.
    pub shares_integers: bool,
}

/// What the earlier changes of a value have left behind in a real server, such as a hash table that is larger than it has to be.
#[derive(Debug, Clone, Default)]
pub(crate) enum History {
    /// The value is new.
    #[default]
    None,
    /// A string that was written as a whole.
    Written {
        length: u64,
    },
    /// A string that was edited in place, with the length to which it can grow without a new allocation.
    Edited {
        capacity: u64,
    },
    Collection(Box<Collection>),
}

impl History {
    /// Whether a value of `bytes` bytes has so many allocations that lazy freeing applies to it.
    pub(crate) fn is_slow_to_free(&self, bytes: u64) -> bool {
        // Lists and streams have nodes of 8 and 4 KiB by default.
        let allocations = match self {
            Self::Written { .. } | Self::Edited { .. } => 1,
            Self::Collection(collection) => match collection.separate_elements() {
                0 => bytes >> 13,
                elements => elements,
            },
            Self::None => bytes >> 12,
        };
        allocations > 64
    }
}

/// The memory in bytes that a key of an RDB file needed in the server that saved it. The file does not tell how a value has grown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SavedBytes {
    /// The memory if the value has grown element by element.
    pub usual: u64,
    /// The memory if the value was allocated at once, as when a server loads it.
    pub least: u64,
}

impl Rules {
    /// Returns the rules of a cache with an LRU or LFU policy and the default limits.
    #[must_use]
    pub fn new(model: Model) -> Self {
        Self {
            model,
            limits: Limits::default(),
            set_max_listpack_entries: 128,
            set_max_listpack_value: 64,
            shares_integers: false,
        }
    }

    /// Returns the memory in bytes of a key after a command has written it, without the hash tables of the database. `history`
    /// is the one of the last call for this key, or the default if the command has created or replaced the value.
    ///
    /// The time that this takes has a limit that does not depend on the size of the value.
    pub(crate) fn written_bytes(
        &self,
        key: Key<'_>,
        is_edited: bool,
        history: &mut History,
    ) -> u64 {
        let bare = || (self.model).key_without_value_bytes(key.name_length, key.has_ttl);
        match key.value {
            View::String(text) if is_edited || string::is_hyperloglog(text) => {
                let before = match *history {
                    History::Written { length } => Some(string::capacity_for(self.model, length)),
                    History::Edited { capacity } => Some(capacity),
                    History::None | History::Collection(_) => None,
                };
                let (capacity, bytes) = string::edited(self.model, text, before);
                *history = History::Edited { capacity };
                bare() + bytes
            }
            View::String(text) => {
                let length = text.len() as u64;
                *history = History::Written { length };
                string::key_bytes(self.model, key, text, self.shares_integers)
            }
            View::Object(Value::Stream(stream)) => bare() + stream::bytes(self, stream, true),
            View::Object(value) => {
                if let History::Collection(collection) = history {
                    return bare() + collection.update(self, value);
                }
                let mut collection = Collection::default();
                let bytes = collection.update(self, value);
                *history = History::Collection(Box::new(collection));
                bare() + bytes
            }
        }
    }

    /// Returns the memory of a key of an RDB file, without the hash tables of the database. `is_compact` says whether the file has
    /// a hash, set or sorted set in a compact encoding, which is then used whatever the limits say.
    #[must_use]
    pub fn saved_bytes(&self, key: Key<'_>, is_compact: bool) -> SavedBytes {
        let model = self.model;
        let (usual, least) = match key.value {
            View::String(text) if string::is_hyperloglog(text) => {
                let least = model.string_bytes(text.len() as u64);
                (string::edited(model, text, None).1, least)
            }
            View::String(text) => {
                return SavedBytes {
                    usual: string::key_bytes(model, key, text, self.shares_integers),
                    least: string::key_bytes(model, key, text, true),
                };
            }
            View::Object(Value::Stream(stream)) => (
                stream::bytes(self, stream, true),
                stream::bytes(self, stream, false),
            ),
            View::Object(value) => collection::saved_bytes(self, value, is_compact),
        };
        let bare = model.key_without_value_bytes(key.name_length, key.has_ttl);
        SavedBytes {
            usual: bare + usual,
            least: bare + least,
        }
    }
}

/// The parts of a key on which its memory depends.
#[derive(Debug, Clone, Copy)]
pub struct Key<'a> {
    /// The length of the name in bytes.
    pub name_length: u64,
    /// The value.
    pub value: View<'a>,
    /// Whether the key has an expiration time.
    pub has_ttl: bool,
}
