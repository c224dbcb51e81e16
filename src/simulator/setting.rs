//! The settings of simulated caches: how much fits, and which keys are evicted.

use std::fmt;

use eviction::{PolicyName, PolicyParameters, SimulatedPolicy};

use cachebench_model::server_memory::ServerMemory;
use cachebench_support::words;

/// A cache to simulate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CacheSetting {
    /// How the cache chooses the keys to evict.
    pub policy: Policy,
    /// How much fits into the cache.
    pub size: CacheSize,
    /// The parameters of Redis's eviction policies, such as `maxmemory-samples`.
    pub parameters: PolicyParameters,
}

/// How a simulated cache chooses the keys to evict.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Policy {
    /// An eviction policy that knows only past requests.
    Eviction(SimulatedPolicy),
    /// The optimal choice, for which all requests must be known in advance (Belady). Its hit ratio is an upper bound.
    Belady,
}

impl Policy {
    /// Returns all policies, in the order in which error messages list them.
    pub fn all() -> impl Iterator<Item = Self> {
        let known = SimulatedPolicy::ALL.iter().copied();
        known.map(Self::Eviction).chain([Self::Belady])
    }

    /// Returns the policy with this name. The names of the embedded server's own policies are also known.
    ///
    /// # Errors
    ///
    /// A message for the user with the known names.
    pub fn named(name: &str) -> Result<Self, String> {
        let is_known = Self::all().any(|policy| policy.name() == name);
        let in_full = cachebench_workload::full_policy(name).filter(|_| !is_known);
        let name = in_full.unwrap_or(name);
        Self::all()
            .find(|policy| [policy.name(), policy.name_on_servers()].contains(&name))
            .ok_or_else(|| {
                let known: Vec<_> = Self::all().map(Self::name_on_servers).collect();
                words::unknown("eviction policy", name, &known)
            })
    }

    pub(super) fn name_on_servers(self) -> &'static str {
        match self.name() {
            "lru" => "allkeys-lru-exact",
            "sieve" => "allkeys-sieve",
            "s3-fifo" => "allkeys-s3fifo",
            other => other,
        }
    }

    pub(super) fn is_of_redis(self) -> bool {
        PolicyName::ALL.iter().any(|one| one.name() == self.name())
    }

    /// Returns the name that users write.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Eviction(policy) => policy.name(),
            Self::Belady => "belady",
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

    pub(super) fn server(self) -> Option<ServerMemory> {
        match self {
            Self::Bytes { server, .. } => server,
            Self::Keys(_) | Self::Unlimited => None,
        }
    }

    /// Whether the cache is smaller than a single key with this size.
    pub(super) fn is_below(self, needed: u64) -> bool {
        match self {
            Self::Unlimited => false,
            Self::Keys(size) | Self::Bytes { bytes: size, .. } => size < needed,
        }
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
