//! The state of client-side caching (CLIENT TRACKING): which clients may have cached which keys.
//!
//! A key that a tracking client has read is remembered until it changes. A client in broadcast mode is told about every change to
//! a key with one of its prefixes, whether or not it has read the key. As in Redis, keys of different databases with the same
//! name are not told apart.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use crate::server::client::{Client, ClientId};

/// The mode of CLIENT TRACKING: which reads of a client are remembered.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Mode {
    /// The server remembers every key that the client reads.
    #[default]
    All,
    /// The server remembers only the keys that the client reads right after CLIENT CACHING YES.
    OptIn,
    /// The server remembers every key that the client reads, except right after CLIENT CACHING NO.
    OptOut,
    /// The server remembers no reads: it tells the client about every change to a key with one of the client's
    /// prefixes.
    Broadcast,
}

/// The options of CLIENT TRACKING for one client.
#[derive(Debug, Clone, Default)]
pub struct Tracking {
    /// Which reads of the client the server remembers.
    pub mode: Mode,
    /// The option NOLOOP: whether the client is not told about changes that it makes itself.
    pub no_loop: bool,
    /// The option REDIRECT: the ID and the registry slot of another client, which receives the invalidation messages
    /// instead.
    pub redirect: Option<(ClientId, usize)>,
    /// Whether the client that REDIRECT names has disconnected.
    pub is_redirect_broken: bool,
    /// The key prefixes that the client has registered for broadcast mode.
    pub prefixes: Vec<Box<[u8]>>,
    /// The client's slot in the registry of clients; [`TrackingTable::enable`] sets it.
    pub slot: usize,
}

/// The memory of one remembered read in bytes, measured with Redis 8.6. That of a key is in [`key_bytes`].
const READ_BYTES: usize = 56;

/// Returns the memory of a remembered key in bytes without its reads. Names in Redis share the memory of their common prefixes, so this is
/// an estimate, with an error of up to 15% for 100,000 names of 5 to 64 bytes.
fn key_bytes(key: &[u8]) -> usize {
    24 + key.len() * 3 / 2
}

/// The state of client-side caching for all clients.
#[derive(Debug, Default)]
pub struct TrackingTable {
    pub(super) clients: HashMap<ClientId, Tracking>,
    /// For each key, the clients that have read it since its last change.
    readers: BTreeMap<Box<[u8]>, BTreeSet<ClientId>>,
    /// The number of remembered reads: the sum of the sizes of the sets in `readers`.
    reads: usize,
    /// The sum of [`key_bytes`] for the keys in `readers`.
    key_bytes: usize,
    /// For each key prefix, the clients in broadcast mode that have registered it.
    pub(super) prefixes: BTreeMap<Box<[u8]>, BTreeSet<ClientId>>,
    /// Whether the last script of a client that uses CLIENT TRACKING has called a command that reads.
    pub(crate) has_script_read: bool,
    /// Keys that the running command has changed and that match a registered prefix, each with the client that changed
    /// it.
    pub(super) changed: BTreeMap<Box<[u8]>, Option<ClientId>>,
}

impl TrackingTable {
    /// Whether no client uses CLIENT TRACKING.
    #[must_use]
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.clients.is_empty()
    }

    /// Four numbers for INFO: the clients that use CLIENT TRACKING, the remembered keys, the remembered reads of these
    /// keys, and the registered key prefixes.
    #[must_use]
    pub fn counts(&self) -> [usize; 4] {
        let (clients, readers) = (self.clients.len(), self.readers.len());
        [clients, readers, self.reads, self.prefixes.len()]
    }

    /// The memory of the remembered keys in bytes, which counts towards `maxmemory`.
    #[inline]
    pub(super) fn memory(&self) -> usize {
        self.key_bytes + self.reads * READ_BYTES
    }

    /// The options of CLIENT TRACKING for a client, or `None` if the client does not use it.
    #[must_use]
    pub fn of(&self, id: ClientId) -> Option<&Tracking> {
        self.clients.get(&id)
    }

    /// Turns CLIENT TRACKING on for a client, or changes its options.
    pub fn enable(&mut self, client: &mut Client, tracking: Tracking) {
        for prefix in &tracking.prefixes {
            let clients = self.prefixes.entry(prefix.clone()).or_default();
            clients.insert(client.id);
        }
        client.tracks = tracking.mode != Mode::Broadcast;
        client.prefixes = tracking.prefixes.len();
        let slot = client.slot;
        self.clients
            .insert(client.id, Tracking { slot, ..tracking });
    }

    /// Turns CLIENT TRACKING off for a client.
    pub(crate) fn disable(&mut self, client: &mut Client) {
        self.forget_client(client.id);
        client.tracks = false;
        client.prefixes = 0;
        client.caching = None;
    }

    /// Removes a client from the state of client-side caching, since it has disconnected.
    pub(crate) fn forget_client(&mut self, id: ClientId) {
        let prefixes = self.clients.remove(&id).map(|tracking| tracking.prefixes);
        for prefix in prefixes.unwrap_or_default() {
            if let Some(clients) = self.prefixes.get_mut(&prefix) {
                clients.remove(&id);
                if clients.is_empty() {
                    self.prefixes.remove(&prefix);
                }
            }
        }
    }

    /// Records that a client has read a key, for client-side caching.
    pub(super) fn add_reader(&mut self, key: &[u8], id: ClientId) {
        let readers = match self.readers.get_mut(key) {
            Some(readers) => readers,
            None => {
                self.key_bytes += key_bytes(key);
                self.readers.entry(key.into()).or_default()
            }
        };
        self.reads += usize::from(readers.insert(id));
    }

    /// Forgets which clients have read a key, and returns these clients.
    pub(super) fn take_readers(&mut self, key: &[u8]) -> BTreeSet<ClientId> {
        let Some(readers) = self.readers.remove(key) else {
            return BTreeSet::new();
        };
        self.key_bytes -= key_bytes(key);
        self.reads -= readers.len();
        readers
    }

    /// Returns a key whose readers should be forgotten, if more than `keys_max` keys are remembered.
    pub(super) fn surplus_key(&self, keys_max: usize) -> Option<Box<[u8]>> {
        let is_full = self.readers.len() > keys_max;
        is_full.then(|| self.readers.keys().next().cloned())?
    }

    /// Forgets for all keys which clients have read them.
    pub(super) fn clear_readers(&mut self) {
        self.readers.clear();
        self.reads = 0;
        self.key_bytes = 0;
    }

    /// Records that a key has changed, for the clients in broadcast mode. `by` is the client that changed it.
    pub(super) fn note_change(&mut self, key: &[u8], by: Option<ClientId>) {
        if self.prefixes.keys().any(|prefix| key.starts_with(prefix)) {
            self.changed.insert(key.into(), by);
        }
    }
}
