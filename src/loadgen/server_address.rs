//! The address of a server with the settings for connections.

use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

use super::allowance::Allowance;
use super::cluster::{Library, Map};
use super::tls::Connector;
use cachebench_model::plan::ReadFrom;
use cachebench_support::threads::locked;
use cachebench_traffic::phase::encode::append_command;

/// The address of a server: a TCP address, a host name or a Unix socket.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Peer {
    /// A TCP address.
    Tcp(SocketAddr),
    /// A host name, which is resolved for every connection because its address may change.
    Named {
        /// The host name.
        host: Arc<str>,
        /// The TCP port of the server.
        port: u16,
    },
    /// The path of a Unix socket.
    Unix(PathBuf),
}

impl Peer {
    /// Creates the address of a node as announced by its cluster. The host may be an address or a name.
    #[must_use]
    pub fn announced(host: &str, port: u16) -> Self {
        match host.parse::<IpAddr>() {
            Ok(ip) => Self::Tcp(SocketAddr::new(ip, port)),
            Err(_) => Self::Named {
                host: host.into(),
                port,
            },
        }
    }

    /// Returns the same address with another port. Returns `None` for a Unix socket.
    #[must_use]
    pub fn with_port(&self, port: u16) -> Option<Self> {
        match self {
            Self::Tcp(address) => Some(Self::Tcp(SocketAddr::new(address.ip(), port))),
            Self::Named { host, .. } => Some(Self::Named {
                host: Arc::clone(host),
                port,
            }),
            Self::Unix(_) => None,
        }
    }

    /// Returns the host and the port as arguments for commands such as MIGRATE. `None` for a Unix socket.
    #[must_use]
    pub fn host_and_port(&self) -> Option<(String, u16)> {
        match self {
            Self::Tcp(address) => Some((address.ip().to_string(), address.port())),
            Self::Named { host, port } => Some((host.to_string(), *port)),
            Self::Unix(_) => None,
        }
    }
}

impl Peer {
    /// Whether the server is on this machine. For a host name, that is known after the first connection.
    pub fn is_local(&self) -> bool {
        match self {
            Self::Unix(_) => true,
            Self::Tcp(address) => address.ip().is_loopback(),
            Self::Named { .. } => self
                .last_address()
                .is_some_and(|address| address.ip().is_loopback()),
        }
    }

    /// Returns the address at which the last connection was opened, if this is a host name.
    pub(crate) fn last_address(&self) -> Option<SocketAddr> {
        match self {
            Self::Named { host, port } => super::name_lookup::last_address(host, *port),
            Self::Tcp(_) | Self::Unix(_) => None,
        }
    }
}

impl From<SocketAddr> for Peer {
    fn from(address: SocketAddr) -> Self {
        Self::Tcp(address)
    }
}

impl fmt::Display for Peer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Tcp(address) => address.fmt(f),
            Self::Named { host, port } => write!(f, "{host}:{port}"),
            Self::Unix(path) => path.display().fmt(f),
        }
    }
}

/// A command that is sent at the start of every connection, such as HELLO or AUTH.
#[derive(Clone, PartialEq, Eq)]
pub struct LoginCommand {
    /// The command, encoded as a RESP array.
    pub command: Vec<u8>,
    /// Whether a server that does not know this login command makes the connection fail. Otherwise the command is skipped.
    pub is_needed: bool,
}

impl LoginCommand {
    /// Creates a login command that the server must accept. Otherwise the connection fails.
    #[must_use]
    pub fn required(words: &[&str]) -> Self {
        Self::new(words, true)
    }

    /// Creates a login command that is skipped if the server does not know it.
    #[must_use]
    pub fn optional(words: &[&str]) -> Self {
        Self::new(words, false)
    }

    fn new(words: &[&str], is_needed: bool) -> Self {
        let words: Vec<_> = words.iter().map(|word| word.as_bytes()).collect();
        let mut command = Vec::new();
        append_command(&words, &mut command);
        Self { command, is_needed }
    }
}

impl fmt::Debug for LoginCommand {
    /// Does not print the command, because it may contain a password.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Greeting").finish_non_exhaustive()
    }
}

/// Knows the allowances of the nodes of one target.
pub trait Allowances: Send + Sync {
    /// Returns none if `peer` is no node of the target.
    fn of(&self, peer: &Peer) -> Option<Arc<Allowance>>;
}

/// The address of a server, with the TLS, login and cluster settings for connections to it.
#[derive(Debug, Clone)]
pub struct Access {
    /// The address of the server. For a cluster, the address of one of its nodes.
    pub peer: Peer,
    /// TLS settings; `None` for an unencrypted connection.
    pub tls: Option<Connector>,
    /// Login commands in order: HELLO, AUTH, SELECT.
    pub login_commands: Vec<LoginCommand>,
    /// Time limit for opening a connection, including the login.
    pub timeout: Duration,
    /// Whether cachebench started the server. If such a server refuses a connection, it has ended and will not return.
    pub is_ours: bool,
    /// The map from hash slots to nodes, if the server is a cluster.
    pub cluster: Option<Arc<Map>>,
    /// Which nodes of a cluster get read commands.
    pub read_from: ReadFrom,
    /// The client library that sends the requests; `None` for the load generator's own clients.
    pub library: Option<Arc<Library>>,
    /// The allowances that connections spend while a run protects the keys of others. All copies share them, also those that were made
    /// before [`Self::enforce`].
    pub allowances: Arc<Mutex<Option<Weak<dyn Allowances>>>>,
}

impl Access {
    /// Returns the settings for connections to only this node of a cluster.
    #[must_use]
    pub fn alone(&self) -> Self {
        Self {
            cluster: None,
            library: None,
            ..self.clone()
        }
    }

    /// Returns the settings for connections to every known node of a cluster, or to the single server. Of a master with replicas, it
    /// returns only the master, whose connections follow a failover.
    #[must_use]
    pub fn nodes(&self) -> Vec<Self> {
        let Some(map) = &self.cluster else {
            return vec![self.clone()];
        };
        if let Some(peer) = map.master() {
            return vec![Self {
                peer,
                ..self.clone()
            }];
        }
        map.peers().into_iter().map(|peer| self.at(peer)).collect()
    }

    /// Creates the settings for connections to a single server without TLS and login.
    #[must_use]
    pub fn plain(address: SocketAddr, timeout: Duration) -> Self {
        Self {
            peer: Peer::Tcp(address),
            tls: None,
            login_commands: Vec::new(),
            timeout,
            is_ours: false,
            cluster: None,
            read_from: ReadFrom::Masters,
            library: None,
            allowances: Arc::default(),
        }
    }

    /// Makes new connections to the nodes of `target` spend their allowances, until it is dropped.
    pub fn enforce(&self, target: Weak<dyn Allowances>) {
        *locked(&self.allowances) = Some(target);
    }

    /// A connection to a cluster has no allowance, but each of its connections to a node.
    pub(crate) fn allowance(&self) -> Option<Arc<Allowance>> {
        if self.cluster.is_some() || self.library.is_some() {
            return None;
        }
        let target = locked(&self.allowances).as_ref()?.upgrade()?;
        target.of(&self.peer)
    }

    /// Marks the server as started by cachebench, so that a refused connection means that it has ended.
    #[must_use]
    pub fn ours(self) -> Self {
        Self {
            is_ours: true,
            ..self
        }
    }
}

impl Access {
    /// Returns the settings for connections to only the node `peer`.
    pub fn at(&self, peer: Peer) -> Access {
        Access {
            peer,
            ..self.alone()
        }
    }

    /// Whether the server is a Redis Cluster. Sharded servers and a master with replicas have a map in `cluster`, too.
    pub fn is_cluster(&self) -> bool {
        self.cluster.as_ref().is_some_and(|map| map.is_cluster())
    }

    /// Returns the current master, if this is one master with replicas.
    pub fn master(&self) -> Option<Peer> {
        self.cluster.as_ref()?.master()
    }

    /// Returns the address of the Sentinels that name the master.
    pub fn sentinels(&self) -> Option<&str> {
        self.cluster.as_ref()?.sentinels()
    }

    /// Whether both lead to the same server, or to the master that the same Sentinels name.
    pub fn is_same_target(&self, other: &Self) -> bool {
        self.peer == other.peer
            || self.sentinels().is_some() && self.sentinels() == other.sentinels()
    }
}
