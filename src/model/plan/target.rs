//! The server that a workload drives: embedded, started from a program, or at an address that the user gives.

use super::defaults::is_default;
use super::deployment::Deployment;
use std::fmt;
use std::path::PathBuf;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The server that a workload drives.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[expect(clippy::large_enum_variant, reason = "a plan has one target")]
pub enum Target {
    /// The embedded server, which runs in the cachebench process on a free loopback port.
    Embedded {
        /// The clock that TTLs, idle times and the LRU clock of the server follow.
        clock: ClockKind,
    },
    /// A cluster of embedded servers, which run in the cachebench process on free loopback ports.
    EmbeddedCluster {
        /// The number of masters. They share the hash slots evenly.
        masters: u32,
        /// The number of replicas of each master.
        replicas: u32,
    },
    /// A server program that cachebench starts on a free port in a temporary folder, and stops after the run.
    Spawn {
        /// The name of a program on `PATH`, or its path.
        program: PathBuf,
    },
    /// A cluster of server programs that cachebench starts on free ports in temporary folders, and stops after the run.
    SpawnCluster {
        /// The name of a program on `PATH`, or its path. Every node runs this program.
        program: PathBuf,
        /// The number of masters. They share the hash slots evenly.
        masters: u32,
        /// The number of replicas of each master.
        replicas: u32,
    },
    /// A server that is already running.
    Endpoint(Endpoint),
}

impl Target {
    pub const EMBEDDED: &'static str = "embedded";
    pub const EMBEDDED_CLUSTER: &'static str = "embedded-cluster";

    /// The target as `--target` takes it and a recording stores it, without a user and a password.
    pub fn name(&self) -> String {
        match self {
            Self::Embedded { .. } => Self::EMBEDDED.to_owned(),
            Self::EmbeddedCluster { .. } => Self::EMBEDDED_CLUSTER.to_owned(),
            Self::Spawn { program } | Self::SpawnCluster { program, .. } => {
                format!("spawn:{}", program.display())
            }
            Self::Endpoint(endpoint) => endpoint.to_string(),
        }
    }

    /// The server, if it was already running.
    pub fn endpoint(&self) -> Option<&Endpoint> {
        match self {
            Self::Endpoint(endpoint) => Some(endpoint),
            Self::Embedded { .. }
            | Self::EmbeddedCluster { .. }
            | Self::Spawn { .. }
            | Self::SpawnCluster { .. } => None,
        }
    }

    /// Whether the server was already running. It can then have data of others, and cachebench cannot restart it.
    pub fn is_external(&self) -> bool {
        self.endpoint().is_some()
    }

    /// Whether cachebench starts the servers as processes of their own.
    pub fn is_spawned(&self) -> bool {
        matches!(self, Self::Spawn { .. } | Self::SpawnCluster { .. })
    }

    /// Whether the server runs on this machine, and shares its cores with the load generator.
    pub fn is_local(&self) -> bool {
        let is_local = |address: &Address| match address {
            Address::Unix(_) => true,
            Address::Tcp { host, .. } => {
                host == "localhost" || host == "::1" || host.starts_with("127.")
            }
        };
        self.endpoint()
            .is_none_or(|endpoint| endpoint.addresses().iter().all(is_local))
    }

    /// Whether the server's time advances with the requests, so that a run can repeat exactly.
    pub fn has_virtual_clock(&self) -> bool {
        matches!(
            self,
            Self::Embedded {
                clock: ClockKind::Virtual
            }
        )
    }

    /// Whether the target is a cluster, whose nodes share the keys.
    #[must_use]
    pub fn is_cluster(&self) -> bool {
        match self {
            Self::EmbeddedCluster { .. } | Self::SpawnCluster { .. } => true,
            Self::Endpoint(endpoint) => endpoint.cluster,
            Self::Embedded { .. } | Self::Spawn { .. } => false,
        }
    }

    /// The numbers of masters, and of replicas per master, of a cluster that cachebench starts. The result is none for
    /// any other target.
    #[must_use]
    pub fn cluster_size(&self) -> Option<(u32, u32)> {
        match self {
            Self::EmbeddedCluster { masters, replicas }
            | Self::SpawnCluster {
                masters, replicas, ..
            } => Some((*masters, *replicas)),
            Self::Embedded { .. } | Self::Spawn { .. } | Self::Endpoint(_) => None,
        }
    }

    /// A cluster with these numbers of masters, and of replicas per master. It has the servers of this target, if cachebench
    /// starts them. Other targets stay as they are.
    #[must_use]
    pub fn into_cluster(self, masters: u32, replicas: u32) -> Self {
        match self {
            Self::Embedded { .. } | Self::EmbeddedCluster { .. } => {
                Self::EmbeddedCluster { masters, replicas }
            }
            Self::Spawn { program } | Self::SpawnCluster { program, .. } => Self::SpawnCluster {
                program,
                masters,
                replicas,
            },
            Self::Endpoint(_) => self,
        }
    }

    /// Whether the target is the embedded server or a cluster of embedded servers.
    #[must_use]
    pub fn is_embedded(&self) -> bool {
        matches!(self, Self::Embedded { .. } | Self::EmbeddedCluster { .. })
    }
}

/// The clock of the embedded server.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ClockKind {
    /// Time advances with the requests, and `settle` and `pause` advance it at once. A workload that has one client and ends after a number
    /// of requests therefore repeats exactly.
    Virtual,
    /// The server uses the clock of the machine, and pauses take real time.
    Real,
}

impl ClockKind {
    /// The word for the clock in a recording.
    pub fn name(self) -> &'static str {
        match self {
            Self::Virtual => "virtual",
            Self::Real => "real",
        }
    }
}

/// A running server: its address, how to connect to it, and what cachebench may do there.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Endpoint {
    /// The address of the server, or the first of several servers or Sentinels.
    pub address: Address,
    /// The addresses of the other servers or Sentinels.
    #[serde(default, skip_serializing_if = "is_default")]
    pub further_addresses: Vec<Address>,
    /// The protocol and the arrangement of the servers.
    #[serde(default, skip_serializing_if = "is_default")]
    pub deployment: Deployment,
    /// The ACL user with which connections log in. An empty name stands for the default user.
    pub user: String,
    /// The password of the server, or an empty text. It is never written to a recording.
    #[serde(skip)]
    pub password: String,
    /// The environment variable that holds the password of the server, or an empty text.
    pub password_env: String,
    /// The number of the database that connections select.
    pub database: u32,
    /// Whether connections use TLS.
    pub tls: Tls,
    /// The version of the Redis protocol that connections use.
    pub protocol: Protocol,
    /// The name that CLIENT LIST shows for every connection. An empty text sets no name.
    pub client_name: String,
    /// Whether cachebench may send FLUSHALL and FLUSHDB.
    pub allow_flush: bool,
    /// Whether cachebench may send CONFIG SET.
    pub allow_config: bool,
    /// Whether cachebench may move hash slots and trigger failovers.
    #[serde(default)]
    pub allow_cluster: bool,
    /// Whether the address belongs to a node of a cluster. The load then goes to all nodes of that cluster.
    #[serde(default)]
    pub cluster: bool,
}

impl Endpoint {
    /// A server at `address` without a password, TLS or any permission.
    #[must_use]
    pub fn at(address: Address) -> Self {
        Self {
            address,
            further_addresses: Vec::new(),
            deployment: Deployment::default(),
            user: String::new(),
            password: String::new(),
            password_env: String::new(),
            database: 0,
            tls: Tls::Off,
            protocol: Protocol::Resp2,
            client_name: "cachebench".to_owned(),
            allow_flush: false,
            allow_config: false,
            allow_cluster: false,
            cluster: false,
        }
    }
}

impl fmt::Display for Endpoint {
    /// Writes the URL of the server without user and password.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.address {
            Address::Unix(path) if !self.deployment.wire.is_memcached() => {
                write!(f, "unix://{}?db={}", path.display(), self.database)
            }
            _ => f.write_str(&self.url()),
        }
    }
}

/// The address of a server.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Address {
    /// A TCP address.
    Tcp {
        /// The host name or IP address.
        host: String,
        /// The TCP port.
        port: u16,
    },
    /// The path of a Unix domain socket.
    Unix(PathBuf),
}

/// Whether connections use TLS.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Tls {
    /// Connections are not encrypted.
    Off,
    /// Connections use TLS with these certificates.
    On(Box<TlsSettings>),
}

/// The certificates of a TLS connection.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Default)]
pub struct TlsSettings {
    /// The certificate authority that must have signed the server's certificate.
    pub authority: Authority,
    /// The certificate that the client sends.
    pub identity: Identity,
    /// The server name that is sent as SNI and that the certificate must contain. An empty text stands for the host
    /// name.
    pub server_name: String,
    /// Whether the server's certificate is verified.
    pub verification: Verification,
}

/// The certificate authority that must have signed a server's certificate.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Default)]
#[serde(rename_all = "snake_case")]
pub enum Authority {
    /// One of the authorities that the operating system trusts.
    #[default]
    System,
    /// The authority whose certificate is in this PEM file.
    File(PathBuf),
}

/// The certificate that the client sends to the server.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Default)]
#[serde(rename_all = "snake_case")]
pub enum Identity {
    /// The client sends no certificate.
    #[default]
    None,
    /// The client sends a certificate.
    Files {
        /// The PEM file with the certificate and its intermediate certificates.
        certificate: PathBuf,
        /// The PEM file with the private key of the certificate.
        key: PathBuf,
    },
}

/// Whether a server's certificate is verified.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Default)]
#[serde(rename_all = "snake_case")]
pub enum Verification {
    /// The certificate must be valid for the server name and signed by a trusted authority.
    #[default]
    Full,
    /// Any certificate is accepted, so the connection is not protected against an impostor.
    None,
}

/// The version of the Redis protocol that connections use.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Default)]
#[serde(rename_all = "snake_case")]
pub enum Protocol {
    /// RESP2, the version that every server uses by default.
    #[default]
    Resp2,
    /// RESP3, which the client selects with HELLO 3.
    Resp3,
}

/// The directive with which the embedded server counts memory as a real server does.
pub const MEMORY_LIKE: &str = "memory-like";

/// Slightly more than one tick of the LRU clock of Redis. A server cannot distinguish accesses within one tick.
pub const LRU_TICK: std::time::Duration = std::time::Duration::from_millis(1100);

/// A server directive, such as `maxmemory-policy allkeys-lru`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Directive {
    /// The name of the directive as in `CONFIG SET`, in lower case.
    pub name: String,
    /// The value of the directive as in `CONFIG SET`.
    pub value: String,
}
