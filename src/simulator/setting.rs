//! The settings of simulated caches: how much fits, and which keys are evicted.

use std::fmt;

use eviction::table::TunedPolicy;
use eviction::{KeyScope, PolicyName, PolicyParameters};

use super::script::Script;
use cachebench_model::PolicyKind;
use cachebench_model::server_memory::ServerMemory;
use cachebench_workload::simulated_policy::{self, BELADY};

/// A cache to simulate.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct CacheSetting {
    /// How the cache chooses the keys to evict.
    pub policy: Policy,
    /// How much fits into the cache.
    pub size: CacheSize,
    /// The parameters of Redis's eviction policies, such as `maxmemory-samples`.
    pub parameters: PolicyParameters,
}

/// Returns the least memory that the simulation of this cache takes for each key, whether it is cached or not.
pub fn least_key_bytes(setting: &CacheSetting) -> u64 {
    // Each policy has a number for a key. One of Redis links it in a hash table too, and a size in bytes needs the key's size.
    let scope = PolicyKind::of(setting.policy.name()).scope;
    let is_in_table = setting.policy.is_of_redis() && scope == Some(KeyScope::AllKeys);
    let has_size = matches!(setting.size, CacheSize::Bytes { .. });
    4 * (1 + u64::from(is_in_table) + u64::from(has_size))
}

/// How a simulated cache chooses the keys to evict.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Policy {
    /// An eviction policy that knows only past requests.
    Eviction(TunedPolicy),
    /// The user's own, in Lua.
    Script(&'static Script),
    /// The optimal choice, for which all requests must be known in advance (Belady). Its hit ratio is an upper bound.
    Belady,
}

impl Policy {
    pub const FIFO: Self = Self::Eviction(TunedPolicy::FIFO);
    pub const LRU: Self = Self::Eviction(TunedPolicy::LRU);

    /// Returns the policy for a name with its parameters, or for the path of a script. The error is a message for the user.
    pub fn named(text: &str) -> Result<Self, String> {
        if text == BELADY {
            Ok(Self::Belady)
        } else if simulated_policy::is_script(text) {
            Script::read(text).map(Self::Script)
        } else {
            simulated_policy::parse(text).map(Self::Eviction)
        }
    }

    pub(super) fn is_of_redis(self) -> bool {
        PolicyName::ALL.iter().any(|one| one.name() == self.name())
    }

    /// Returns the name without parameters.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Eviction(policy) => policy.name(),
            Self::Script(script) => &script.path,
            Self::Belady => BELADY,
        }
    }

    /// The reverse of [`Self::named`].
    pub fn text(self) -> String {
        match self {
            Self::Eviction(policy) => simulated_policy::text(policy),
            other => other.name().to_owned(),
        }
    }

    /// The parameters of a policy override the `configured` directives.
    pub(super) fn directives(self, configured: PolicyParameters) -> PolicyParameters {
        match self {
            Self::Eviction(policy) => policy.directives(configured),
            _ => configured,
        }
    }

    /// The first error of a script, in any cache.
    pub fn failure(self) -> Option<&'static str> {
        match self {
            Self::Script(script) => script.failure.get().map(String::as_str),
            _ => None,
        }
    }
}

/// How much fits into a simulated cache.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CacheSize {
    /// Everything fits.
    Unlimited,
    /// This number of keys fits, whatever their sizes.
    Keys(u64),
    /// Keys fit as long as they need at most this memory together.
    Bytes {
        /// The memory in bytes.
        bytes: u64,
        /// The server whose memory per key is used. `None` counts only the length of names and values.
        server: Option<ServerMemory>,
    },
}

/// Only caches with a size in bytes count their memory. This size, which no workload fills, makes an unlimited cache count it too.
pub(super) const UNLIMITED_BYTES: u64 = 1 << 50;

impl CacheSize {
    /// The size as reports show it.
    pub(super) fn reported(self) -> Self {
        match self {
            Self::Bytes {
                bytes: UNLIMITED_BYTES,
                ..
            } => Self::Unlimited,
            other => other,
        }
    }

    /// In keys or in bytes.
    pub(super) fn room(self) -> u64 {
        match self {
            Self::Unlimited => u64::MAX,
            Self::Keys(room) | Self::Bytes { bytes: room, .. } => room,
        }
    }

    /// The size of each of so many equal `parts`.
    pub(super) fn divided(self, parts: u64) -> Self {
        match self {
            Self::Unlimited => self,
            Self::Keys(keys) => Self::Keys(keys.div_ceil(parts)),
            Self::Bytes { bytes, server } => Self::Bytes {
                bytes: bytes / parts,
                server,
            },
        }
    }

    pub(super) fn server(self) -> Option<ServerMemory> {
        match self {
            Self::Bytes { server, .. } => server,
            Self::Keys(_) | Self::Unlimited => None,
        }
    }

    /// Whether the cache is smaller than a single key with this size.
    pub(super) fn is_below(self, needed: u64) -> bool {
        self.room() < needed
    }

    /// Returns how much of the cache's size a key with `bytes` bytes takes. This is 1 if the size is a number of keys.
    pub(super) fn of(self, bytes: u32) -> u64 {
        match self {
            Self::Bytes { .. } => u64::from(bytes),
            Self::Keys(_) | Self::Unlimited => 1,
        }
    }
}

/// Formats the size for people, such as `14000 keys` or `3145728 bytes`.
impl fmt::Display for CacheSize {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.reported() {
            Self::Unlimited => f.write_str("unlimited"),
            Self::Keys(keys) => write!(f, "{keys} keys"),
            Self::Bytes { bytes, .. } => write!(f, "{bytes} bytes"),
        }
    }
}
