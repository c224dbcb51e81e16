//! The requests that simulated caches process.

use cachebench_traces::key_uses::KeyUse;
use cachebench_traces::trace;
use cachebench_traffic::belady::Use;

/// Number of requests by which the memory of a key is prefetched before its request is processed.
pub(super) const AHEAD: usize = 16;

/// A function that returns the class of a key from its name. The caller chooses the classes, for example by how keys grow with
/// traffic.
pub type Classify<'a> = &'a dyn Fn(&[u8]) -> u8;

/// A request for one key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Request {
    /// When the request is sent, in milliseconds since the start of the simulation.
    pub at_ms: u64,
    /// The number of the key. All keys of a simulation are numbered from 0.
    pub key: u32,
    /// The memory that the cache needs for the key with its value, in bytes.
    pub bytes: u32,
    /// The size of the value that is read or written, for the byte miss ratio; 0 if it is unknown.
    pub(super) value_bytes: u32,
    /// The TTL of the written key in milliseconds, or one of [`NEVER`] and [`KEEP`].
    pub(super) ttl_ms: u32,
    pub kind: Kind,
    /// The class that a [`Classify`] function has returned for the key's name, or 0 without such a
    /// function.
    pub class: u8,
    /// The same number for successive reads that are in flight together. If one of them misses, the write that follows comes too late
    /// for the others.
    pub(super) batch: u8,
    pub(super) accesses: Accesses,
    /// The hash slot of the key, if the cache has several masters.
    pub(super) slot: u16,
}

impl Request {
    /// A request of one command that has no size and keeps the TTL of its key.
    #[inline]
    pub(super) fn new((at_ms, batch): (u64, u8), key: u32, kind: Kind) -> Self {
        Self {
            at_ms,
            key,
            bytes: 0,
            value_bytes: 0,
            ttl_ms: KEEP,
            kind,
            class: 0,
            batch,
            accesses: Accesses::ONE_COMMAND,
            slot: 0,
        }
    }
}

/// How often the commands of a request access its key, which is what LFU counts. Both numbers share one byte.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Accesses(u8);

impl Accesses {
    pub(crate) const ONE_COMMAND: Self = Self(1);

    pub(super) fn new(of_existing_key: u32, of_new_key: u32) -> Self {
        Self((of_new_key.min(15) << 4 | of_existing_key.min(15)) as u8)
    }

    #[inline(always)]
    pub fn of_existing_key(self) -> u32 {
        (self.0 & 15).into()
    }

    /// The command that creates the key is no access.
    #[inline(always)]
    pub fn of_new_key(self) -> u32 {
        (self.0 >> 4).into()
    }
}

/// The value of `ttl_ms` for a request after which the key never expires.
pub(super) const NEVER: u32 = 0;
/// The value of `ttl_ms` for a request that does not change the expiration time of its key.
pub(super) const KEEP: u32 = u32::MAX;

/// Converts a TTL for the field `ttl_ms` of a request. `None` stands for a request that keeps the TTL of its key. Keys
/// whose TTL is longer than 49 days expire after 49 days.
#[inline(always)]
pub(super) fn ttl(ttl_ms: Option<u64>) -> u32 {
    ttl_ms.map_or(KEEP, |ttl_ms| {
        u32::try_from(ttl_ms).unwrap_or(KEEP).min(KEEP - 1)
    })
}

/// What a request does with its key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    /// The request reads the key.
    Read,
    /// The request asks whether the key exists, which is no access for the eviction policy.
    Peek,
    /// The request reads the key, and the client writes the key after a miss (cache-aside).
    ReadAndFill,
    /// The request writes the key.
    Write,
    /// The request writes the key if the key does not exist.
    Add,
    /// The request writes the key if the key exists.
    Replace,
    /// The request deletes the key.
    Delete,
    /// The key expires now in an unlimited cache.
    Expire,
    /// The request changes only when the key expires.
    SetTtl,
}

impl Kind {
    /// Returns the kind of a request. `adds` tells whether it writes only a missing key, and `fills` whether the client writes the
    /// key after a miss.
    #[inline(always)]
    pub(super) fn of(used: Option<Use>, adds: bool, fills: bool) -> Self {
        match used {
            Some(Use::Write) if adds => Self::Add,
            Some(Use::Read) if fills => Self::ReadAndFill,
            Some(Use::Read) => Self::Read,
            Some(Use::Write) => Self::Write,
            Some(Use::Delete) => Self::Delete,
            None => Self::SetTtl,
        }
    }

    /// Returns the kind of a request in a trace without commands, and corrects `one` for it.
    #[inline(always)]
    pub(super) fn of_access(access: trace::Kind, one: &mut KeyUse<'_>, fills: bool) -> Self {
        match access {
            trace::Kind::Replace | trace::Kind::Update => Self::Replace,
            // A new counter has one digit, and another value does not change.
            trace::Kind::Incr => {
                one.value_bytes = Some(1);
                Self::Add
            }
            _ => Self::of(one.used, one.adds, fills),
        }
    }

    pub(crate) fn is_read(self) -> bool {
        matches!(self, Self::Read | Self::Peek | Self::ReadAndFill)
    }

    /// Whether a full server refuses the request, whether or not its key exists.
    pub(super) fn needs_memory(self) -> bool {
        matches!(self, Self::Write | Self::Add | Self::Replace)
    }

    /// Returns how the request uses its key, for computing the optimal hit ratio.
    pub(super) fn used(self) -> Option<Use> {
        match self {
            Self::Read | Self::Peek | Self::ReadAndFill => Some(Use::Read),
            Self::Write | Self::Add => Some(Use::Write),
            Self::Delete | Self::Expire => Some(Use::Delete),
            Self::SetTtl | Self::Replace => None,
        }
    }
}
