//! What a target is beyond its variant of [`Target`](super::Target): the protocol of its servers, and how they share the keys.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The directives of a workload that go to the Sentinels which cachebench starts, and not to the servers.
pub const SENTINEL_DIRECTIVES: [&str; 3] = [
    "down-after-milliseconds",
    "failover-timeout",
    "parallel-syncs",
];

/// The protocol and the arrangement of the servers of a target.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Deployment {
    /// The protocol that the servers speak.
    pub wire: Wire,
    /// How the servers work together.
    pub servers: Servers,
}

/// The protocol that the servers speak.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Wire {
    /// The Redis protocol, in the version that the endpoint names.
    #[default]
    Resp,
    /// The meta commands of memcached if the server has them, and otherwise the text commands.
    Memcached,
    /// The binary protocol of memcached.
    MemcachedBinary,
    /// The meta commands of memcached 1.6.
    MemcachedMeta,
    /// The classic text commands of memcached.
    MemcachedText,
}

impl Wire {
    pub fn is_memcached(self) -> bool {
        self != Self::Resp
    }
}

/// How the servers of a target work together.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Servers {
    /// One server, or a Redis Cluster.
    #[default]
    Plain,
    /// Independent servers, among which the client divides the keys.
    Sharded(Sharding),
    /// An external master with replicas. The addresses of the target are those of its Sentinels.
    Sentinel(Sentinels),
    /// A master with replicas that cachebench starts, and this number of Sentinels, which may be 0.
    Replicated { sentinels: u32 },
}

/// How a client finds the server of a key.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Sharding {
    /// How the hash of a key selects a server.
    pub hashing: Hashing,
    /// The hash function for keys.
    pub hash: KeyHash,
}

impl Sharding {
    /// Without a `hash`, each hashing has the one that client libraries use with it.
    pub fn new(hashing: Hashing, hash: Option<KeyHash>) -> Self {
        let usual = match hashing {
            Hashing::Ketama => KeyHash::Md5,
            Hashing::Modulo => KeyHash::Crc32a,
        };
        Self {
            hashing,
            hash: hash.unwrap_or(usual),
        }
    }
}

/// How the hash of a key selects a server.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "hashing", rename_all = "snake_case")]
pub enum Hashing {
    /// Consistent hashing, with the ring of libmemcached and twemproxy.
    #[default]
    Ketama,
    /// The hash modulo the number of servers.
    Modulo,
}

impl fmt::Display for Hashing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Ketama => "ketama",
            Self::Modulo => "modulo",
        })
    }
}

/// The hash function for keys, with its name in twemproxy.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "key_hash", rename_all = "snake_case")]
pub enum KeyHash {
    /// The first four bytes of MD5.
    #[default]
    Md5,
    /// The CRC-32 of zlib.
    Crc32a,
    /// The lower half of the 64-bit FNV-1a, which is the default of twemproxy.
    #[serde(rename = "fnv1a_64")]
    Fnv1a64,
}

impl fmt::Display for KeyHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Md5 => "md5",
            Self::Crc32a => "crc32a",
            Self::Fnv1a64 => "fnv1a_64",
        })
    }
}

/// What a client needs to ask Sentinels for a master.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Sentinels {
    /// The name under which the Sentinels monitor the master.
    pub name: String,
    /// The ACL user on the Sentinels, or an empty text.
    pub user: String,
    /// The password of the Sentinels. If it is empty, a Sentinel that needs one gets that of the master.
    #[serde(skip)]
    pub password: String,
    /// The environment variable with that password, or an empty text.
    #[serde(skip)]
    pub password_env: String,
}
