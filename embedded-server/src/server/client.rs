//! The state of each client, and the registry of all clients.
//!
//! The socket and incomplete input belong to the connection's task in `net`. Everything that the commands of other clients may
//! read or change is here, such as the name, the subscriptions and the output buffer.

use std::collections::BTreeSet;
use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;
use std::task::Waker;

use crate::acl::Login;
use crate::command_info::Command;
use crate::config::{ClientClass, OutputLimit, OutputLimits, REPLY_BYTES_MAX};
use crate::keyspace::Db;
use crate::resp::Protocol;
use crate::server::client_memory::ClientMemory;
use crate::server::full_sync_state::FullSync;
use crate::server::output_buffer::OutputBuffer;
use crate::server::pending_reply::PendingReply;
use crate::server::pubsub::Topic;
use crate::server::replication_state::{Announced, ReplicaState};
use crate::server::transaction::{Transaction, WatchedKey};

/// A client ID, which is never reused.
pub(crate) type ClientId = u64;

/// How many bytes of a long reply are added to the output buffer at a time; see [`PendingReply`].
const SLICE_BYTES: usize = 64 * 1024;

/// The largest output buffer of a client, in bytes, if `client-output-buffer-limit` does not limit the client's class.
const OUTPUT_BYTES_MAX: usize = 2 * REPLY_BYTES_MAX;

/// Estimated memory in bytes for each watched key, subscription or key prefix of a client. Its name is stored twice:
/// with the client and with the server.
const NAME_BYTES: usize = 128;

/// The mode that CLIENT REPLY sets: whether the client gets replies.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum ReplyMode {
    /// CLIENT REPLY ON: every command is answered.
    #[default]
    On,
    /// CLIENT REPLY OFF: no command is answered.
    Off,
    /// CLIENT REPLY SKIP is running: the client's next command is not answered.
    SkipNext,
    /// The client's last command was CLIENT REPLY SKIP: the present command is not answered.
    Skip,
}

/// Whether, and when, the server closes a client's connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub enum Close {
    /// The server keeps the client's connection open.
    #[default]
    No,
    /// The server closes the connection once the output buffer has been sent.
    AfterReply,
    /// The server closes the connection at once, even if the output buffer has not been sent yet.
    Now,
}

/// The address of the client's end or of the server's end of a connection.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Address {
    /// The IP address and the port of one end of a TCP connection.
    Ip(SocketAddr),
    /// The path of a Unix socket, which serves as the address of both ends of the connection.
    Path(Arc<str>),
}

impl Address {
    /// Whether this is a loopback address or a Unix socket, so that the client runs on the same machine as the server.
    #[must_use]
    pub fn is_local(&self) -> bool {
        match self {
            Self::Ip(address) => address.ip().to_canonical().is_loopback(),
            Self::Path(_) => true,
        }
    }

    /// The IP address without the port, or the path of the Unix socket.
    #[must_use]
    pub fn host(&self) -> String {
        match self {
            Self::Ip(address) => address.ip().to_string(),
            Self::Path(path) => path.to_string(),
        }
    }
}

impl fmt::Display for Address {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Ip(address) => address.fmt(formatter),
            Self::Path(path) => write!(formatter, "{path}:0"),
        }
    }
}

/// The addresses of both ends of a client's connection.
#[derive(Debug, Clone)]
pub struct Endpoints {
    /// The address of the client's end of the connection.
    pub peer: Address,
    /// The address of the server's end of the connection.
    pub local: Address,
    /// The file descriptor of the connection's socket, which CLIENT LIST shows.
    pub fd: i32,
}

/// The state of one client.
#[derive(Debug)]
pub struct Client {
    /// The number that identifies the client, as CLIENT ID returns it.
    pub id: ClientId,
    /// The client's index in the registry of clients.
    pub slot: usize,
    /// The database that the client has selected with SELECT.
    pub db: Db,
    /// The version of the protocol that the client uses: RESP2 or RESP3.
    pub protocol: Protocol,
    /// The name that CLIENT SETNAME has set, or an empty string.
    pub name: Vec<u8>,
    /// The library name that CLIENT SETINFO has set, or an empty string.
    pub library_name: Vec<u8>,
    /// The library version that CLIENT SETINFO has set, or an empty string.
    pub library_version: Vec<u8>,
    /// The client's ACL user, and whether the client has authenticated.
    pub login: Login,
    /// Whether CLIENT NO-TOUCH is on, so that reads do not change the access time of keys.
    pub no_touch: bool,
    /// Whether CLIENT NO-EVICT is on, so that `maxmemory-clients` does not close this client.
    pub no_evict: bool,
    /// Which replies CLIENT REPLY has turned off for this client.
    pub reply_mode: ReplyMode,
    /// The addresses of both ends of the client's connection.
    pub endpoints: Endpoints,
    /// When the client connected, in milliseconds since the Unix epoch.
    pub connected_ms: i64,
    /// When the client last sent data, in milliseconds since the Unix epoch.
    pub active_ms: i64,
    /// The last command that the client has executed, which CLIENT LIST shows.
    pub last_command: Option<&'static Command>,
    /// The channels to which the client has subscribed with SUBSCRIBE.
    pub channels: BTreeSet<Box<[u8]>>,
    /// The patterns to which the client has subscribed with PSUBSCRIBE.
    pub patterns: BTreeSet<Box<[u8]>>,
    /// The shard channels to which the client has subscribed with SSUBSCRIBE.
    pub shards: BTreeSet<Box<[u8]>>,
    /// Whether the client has called MONITOR, so that it is shown every command.
    pub monitor: bool,
    /// The commands queued since MULTI; `None` outside a transaction.
    pub transaction: Option<Transaction>,
    /// Whether the client has turned on CLIENT TRACKING, so that the server remembers which keys it reads.
    pub tracks: bool,
    /// The number of key prefixes that the client has registered for the broadcast mode of client-side caching.
    pub prefixes: usize,
    /// The argument of CLIENT CACHING, which applies to the client's next command: `true` for YES.
    pub caching: Option<bool>,
    /// The keys that the client watches with WATCH.
    pub watched: Vec<WatchedKey>,
    /// Whether the client executes nothing for now, since it waits for a key, for replicas or for the end of a pause.
    pub blocked: bool,
    /// Whether blocking commands of this client return at once instead of waiting, as within a transaction or a script.
    pub deny_blocking: bool,
    /// Whether a script has called the command that this client is executing.
    pub in_script: bool,
    /// Whether the client has sent ASKING, so that its next command may use a hash slot that this node is importing.
    pub asking: bool,
    /// Whether the client has sent READONLY, so that a replica in a cluster answers its reads.
    pub reads_replica: bool,
    /// What this server knows about the replica, if this client is a replica.
    pub replica: Option<ReplicaState>,
    /// The progress of the full synchronization of this client, if the client is a replica that needs one.
    pub resync: Option<Box<FullSync>>,
    /// Whether this client stands for the connection to this server's master, whose commands this server executes as a
    /// replica.
    pub is_master: bool,
    /// What this client has told with REPLCONF, apart from `replica`.
    pub(crate) announced: Option<Box<Announced>>,
    /// Whether the client has asked for the script debugger, and therefore does not expect its scripts to change anything.
    pub(crate) debugs_scripts: bool,
    /// The rest of a long reply that is being written in parts. The client is blocked until the reply is complete.
    pub(crate) pending_reply: Option<Box<PendingReply>>,
    /// The client's output buffer is sent once the append-only file is on the disk up to this offset.
    pub(crate) held_until: u64,
    /// Whether, and when, the server closes this client's connection.
    pub close: Close,
    /// The size in bytes of the incomplete command in the client's input buffer.
    pub input_bytes: usize,
    /// The capacity of the client's input buffer in bytes.
    pub input_capacity: usize,
    /// The client's memory in bytes when it was last measured; see `evict_clients`.
    pub(crate) counted_bytes: usize,
    output: OutputBuffer,
    over_soft_limit_since_ms: Option<i64>,
    waker: Option<Waker>,
}

impl Client {
    /// Creates the state of a client that has just connected.
    #[must_use]
    pub fn new(endpoints: Endpoints, login: Login, now_ms: i64) -> Self {
        Self {
            id: 0,
            slot: 0,
            db: Db::ZERO,
            protocol: Protocol::default(),
            name: Vec::new(),
            library_name: Vec::new(),
            library_version: Vec::new(),
            login,
            no_touch: false,
            no_evict: false,
            reply_mode: ReplyMode::On,
            endpoints,
            connected_ms: now_ms,
            active_ms: now_ms,
            last_command: None,
            channels: BTreeSet::new(),
            patterns: BTreeSet::new(),
            shards: BTreeSet::new(),
            monitor: false,
            transaction: None,
            tracks: false,
            prefixes: 0,
            caching: None,
            watched: Vec::new(),
            blocked: false,
            deny_blocking: false,
            in_script: false,
            asking: false,
            reads_replica: false,
            replica: None,
            resync: None,
            is_master: false,
            announced: None,
            debugs_scripts: false,
            pending_reply: None,
            held_until: 0,
            close: Close::No,
            input_bytes: 0,
            input_capacity: 0,
            counted_bytes: 0,
            output: OutputBuffer::default(),
            over_soft_limit_since_ms: None,
            waker: None,
        }
    }

    /// The host at which others reach this client, if it is a replica.
    pub(crate) fn replica_host(&self) -> String {
        let announced = self
            .announced
            .as_ref()
            .and_then(|announced| announced.host.clone());
        announced.unwrap_or_else(|| self.endpoints.peer.host())
    }

    /// The number of channels, patterns and shard channels that the client is subscribed to.
    #[must_use]
    pub fn subscriptions(&self) -> usize {
        self.channels.len() + self.patterns.len() + self.shards.len()
    }

    /// The names that the client is subscribed to: its channels, its patterns or its shard channels, as `topic` says.
    pub fn topics(&mut self, topic: Topic) -> &mut BTreeSet<Box<[u8]>> {
        match topic {
            Topic::Channel => &mut self.channels,
            Topic::Pattern => &mut self.patterns,
            Topic::Shard => &mut self.shards,
        }
    }

    /// The class of the client in `client-output-buffer-limit`: `normal`, `replica` or `pubsub`.
    #[must_use]
    pub fn class(&self) -> ClientClass {
        if self.replica.is_some() {
            ClientClass::Replica
        } else if self.subscriptions() > 0 {
            ClientClass::PubSub
        } else {
            ClientClass::Normal
        }
    }

    /// Marks the client's connection for closing, either at once or after the output buffer has been sent.
    pub fn end(&mut self, close: Close) {
        self.close = self.close.max(close);
        self.wake();
    }

    /// The client's output buffer, with the replies that have not been sent yet.
    #[must_use]
    #[inline]
    pub fn output(&self) -> &OutputBuffer {
        &self.output
    }

    /// Appends bytes to the client's output buffer, unless the connection is about to be closed. If the client is not
    /// the one whose command is running, call [`Client::wake`] afterwards.
    #[inline]
    pub(crate) fn send_later(&mut self, bytes: &[u8]) {
        if self.close != Close::Now {
            self.output.push(bytes);
        }
    }

    /// Appends `bytes`, except for the first `skipped` bytes, to the client's output buffer. The memory is moved and
    /// not copied.
    pub(crate) fn take_over(&mut self, bytes: Vec<u8>, skipped: usize) {
        if self.close != Close::Now {
            self.output.append(bytes, skipped);
        }
    }

    /// Appends the next part of a long reply to the output buffer, and unblocks the client after the last part. Returns
    /// whether a part was appended.
    pub(crate) fn continue_reply(&mut self) -> bool {
        let Some(pending_reply) = &mut self.pending_reply else {
            return false;
        };
        let mut slice = Vec::with_capacity(SLICE_BYTES);
        if !pending_reply.write(&mut slice, SLICE_BYTES) {
            self.pending_reply = None;
            self.blocked = false;
        }
        self.take_over(slice, 0);
        true
    }

    /// Removes `bytes` bytes from the output buffer, since they have been sent.
    pub fn sent(&mut self, bytes: usize) {
        self.output.advance(bytes);
    }

    /// How many bytes of replies the output buffer still has room for.
    #[must_use]
    #[inline]
    pub(crate) fn reply_bytes_max(&self, limits: &OutputLimits) -> usize {
        match usize::try_from(limits.of(self.class()).hard_bytes) {
            Ok(0) | Err(_) => REPLY_BYTES_MAX,
            Ok(hard_bytes) => hard_bytes.saturating_sub(self.output.len()),
        }
    }

    /// Whether the client's output buffer exceeds `limit` at the time `now_ms`. A soft limit counts only after the
    /// buffer has exceeded it for the configured number of seconds.
    pub fn is_over(&mut self, limit: OutputLimit, now_ms: i64) -> bool {
        let withheld = self
            .resync
            .as_ref()
            .map_or(0, |resync| resync.waiting_bytes());
        let waiting = (self.output.len() + withheld) as u64;
        let hard = if limit.hard_bytes == 0 {
            OUTPUT_BYTES_MAX as u64
        } else {
            limit.hard_bytes
        };
        if limit.soft_bytes == 0 || waiting <= limit.soft_bytes {
            self.over_soft_limit_since_ms = None;
            return waiting > hard;
        }
        let since_ms = *self.over_soft_limit_since_ms.get_or_insert(now_ms);
        waiting > hard || now_ms.saturating_sub(since_ms).unsigned_abs() / 1000 > limit.soft_seconds
    }

    /// Closes the client's connection at once and drops the output buffer if the buffer exceeds the limits of the
    /// client's class. Returns whether the connection was closed.
    pub(crate) fn end_if_over(&mut self, limits: &OutputLimits, now_ms: i64) -> bool {
        let is_over = self.close != Close::Now && self.is_over(limits.of(self.class()), now_ms);
        if is_over {
            self.output = OutputBuffer::default();
            self.end(Close::Now);
        }
        is_over
    }

    /// The client's estimated memory in bytes: its buffers, its queued commands, and the names of its watched keys,
    /// subscriptions and key prefixes.
    #[must_use]
    pub fn bytes(&self) -> usize {
        let queued = self.transaction.as_ref().map_or(0, Transaction::bytes);
        let names = self.watched.len() + self.subscriptions() + self.prefixes;
        let buffers = self.input_capacity + self.output.capacity();
        size_of::<Self>() + buffers + queued + names * NAME_BYTES
    }

    /// Whether the client is neither a replica nor the connection to the master.
    #[must_use]
    pub(crate) fn is_ordinary(&self) -> bool {
        !self.is_master && self.replica.is_none()
    }

    /// Whether `maxmemory-clients` may close the client.
    #[must_use]
    pub fn is_evictable(&self) -> bool {
        self.is_ordinary() && !self.no_evict && self.close == Close::No
    }

    /// Wakes the task of the client's connection, which then sends the output buffer or executes further commands.
    pub fn wake(&self) {
        if let Some(waker) = &self.waker {
            waker.wake_by_ref();
        }
    }

    /// Stores the waker of the task that serves the client's connection.
    #[inline]
    pub(crate) fn set_waker(&mut self, waker: &Waker) {
        if !self
            .waker
            .as_ref()
            .is_some_and(|known| known.will_wake(waker))
        {
            self.waker = Some(waker.clone());
        }
    }
}

/// The registry of clients, which gives each connected client a slot.
///
/// The client whose command is running is taken out of the registry, so that a command handler can borrow the client
/// and the server at the same time. Code that looks for a client must therefore check the running one separately.
#[derive(Debug, Default)]
pub struct Clients {
    slots: Vec<Option<Box<Client>>>,
    free: Vec<usize>,
    last_id: ClientId,
    connected: usize,
    /// The memory that all clients use together.
    pub(crate) memory: ClientMemory,
}

impl Clients {
    /// The number of connected clients, including one that is taken out of the registry.
    #[must_use]
    pub fn len(&self) -> usize {
        self.connected
    }

    /// Whether no client is connected.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.connected == 0
    }

    /// Adds a client to the registry and gives it an ID. Returns the client's slot in the registry.
    pub fn add(&mut self, client: Client) -> usize {
        self.last_id += 1;
        self.connected += 1;
        let slot = self.free.pop().unwrap_or_else(|| {
            self.slots.push(None);
            self.slots.len() - 1
        });
        let client = Client {
            id: self.last_id,
            slot,
            ..client
        };
        self.put(Box::new(client));
        slot
    }

    /// Takes a client out of the registry to execute its commands.
    #[inline]
    pub fn take(&mut self, slot: usize) -> Option<Box<Client>> {
        self.slots.get_mut(slot)?.take()
    }

    /// Puts a client back into the registry after its commands were executed.
    #[inline]
    pub fn put(&mut self, client: Box<Client>) {
        if let Some(place) = self.slots.get_mut(client.slot) {
            *place = Some(client);
        }
    }

    /// Frees the registry slot of a client that has disconnected.
    pub fn release(&mut self, slot: usize) {
        if let Some(place) = self.slots.get_mut(slot) {
            *place = None;
            self.free.push(slot);
            self.connected -= 1;
        }
    }

    /// The client in this slot of the registry, or `None` while the client is taken out to execute its commands.
    #[must_use]
    pub fn get(&self, slot: usize) -> Option<&Client> {
        self.slots.get(slot)?.as_deref()
    }

    /// The client in this slot of the registry, or `None` while the client is taken out to execute its commands.
    pub fn get_mut(&mut self, slot: usize) -> Option<&mut Client> {
        self.slots.get_mut(slot)?.as_deref_mut()
    }

    /// Whether this slot of the registry holds the client with this ID. The result is `false` while the client is taken
    /// out to execute its commands.
    #[must_use]
    pub fn is(&self, slot: usize, id: ClientId) -> bool {
        self.get(slot).is_some_and(|client| client.id == id)
    }

    /// All clients except one that is taken out of the registry to execute its commands.
    pub fn iter(&self) -> impl Iterator<Item = &Client> {
        self.slots.iter().filter_map(Option::as_deref)
    }

    /// All clients except one that is taken out of the registry to execute its commands.
    pub fn iter_mut(&mut self) -> impl Iterator<Item = &mut Client> {
        self.slots.iter_mut().filter_map(Option::as_deref_mut)
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use std::net::Ipv4Addr;

    use super::*;

    pub(crate) fn client() -> Client {
        let address = Address::Ip(SocketAddr::from((Ipv4Addr::LOCALHOST, 1)));
        Client::new(
            Endpoints {
                peer: address.clone(),
                local: address,
                fd: 3,
            },
            Login::of_master(),
            0,
        )
    }

    #[test]
    fn slots_are_used_again_and_numbers_are_not() {
        let mut clients = Clients::default();
        let (first, second) = (clients.add(client()), clients.add(client()));
        clients.release(first);
        let third = clients.add(client());
        assert_eq!((first, second, third, clients.len()), (0, 1, 0, 2));
        assert_eq!(
            clients.iter().map(|client| client.id).collect::<Vec<_>>(),
            [3, 2]
        );
        let taken = clients.take(second).unwrap();
        assert_eq!((clients.iter().count(), clients.len()), (1, 2));
        clients.put(taken);
        assert_eq!(clients.iter().count(), 2);
    }

    #[test]
    fn a_soft_limit_needs_time_and_a_hard_one_does_not() {
        let limit = OutputLimit {
            hard_bytes: 100,
            soft_bytes: 10,
            soft_seconds: 1,
        };
        let mut client = client();
        client.send_later(&[0; 50]);
        assert!(!client.is_over(limit, 1000));
        assert!(!client.is_over(limit, 2500));
        assert!(client.is_over(limit, 3000));
        client.sent(45);
        assert!(!client.is_over(limit, 9000));
        client.send_later(&[0; 96]);
        assert!(client.is_over(limit, 9000));
    }
}
