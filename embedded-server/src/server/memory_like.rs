//! The directive `memory-like`: tells the keyspace by which rules it counts memory, and what the server needs besides its keys.

use std::collections::BTreeMap;

use crate::memory_model::Model;
use crate::server::Server;
use crate::server::client::ClientId;

/// A real server gives a new client a reply buffer of 16 KiB, and shrinks it to 1 KiB in its second background cycle after that.
const NEW_CLIENT_BYTES: u64 = 15 << 10;

/// What the modelled memory of a server depends on, besides its keys and the number of its clients.
#[derive(Debug, Default)]
pub(super) struct Overhead {
    /// The number of commands with a latency histogram.
    histograms: u64,
    /// The clients whose reply buffers have not shrunk yet, each with the time at which it has connected, in Unix milliseconds.
    new_clients: BTreeMap<ClientId, i64>,
    /// Whether a client has connected that is not counted yet.
    has_uncounted_client: bool,
}

impl Server {
    /// Passes a change of `memory-like`, or of the directives on which its model depends, on to the keyspace.
    pub(super) fn follow_memory_like(&mut self) {
        self.keyspace.count_memory_by(self.config.memory_rules());
        self.count_histograms();
    }

    /// Counts the latency histograms again, after a command has got its first one or the statistics were reset.
    #[cold]
    pub(crate) fn count_histograms(&mut self) {
        if self.keyspace.memory_model().is_some() {
            let commands = self.stats.by_command();
            let with_histogram = commands.filter(|(_, stats)| stats.histogram.is_some());
            self.overhead.histograms = with_histogram.count() as u64;
            self.count_overhead();
        }
    }

    /// Notes a client that has just connected. Returns whether the caller must call [`Server::count_overhead`] after the server has
    /// seen the ends of earlier connections. Evictions then do not depend on which of these events the server sees first.
    pub(crate) fn note_new_client(&mut self, slot: usize) -> bool {
        if let (Some(_), Some(client)) = (self.keyspace.memory_model(), self.clients.get(slot)) {
            self.overhead.new_clients.insert(client.id, self.now_ms);
            self.overhead.has_uncounted_client = true;
        }
        self.overhead.has_uncounted_client
    }

    /// Does the part of a background cycle that changes the modelled memory of clients and of the replication backlog.
    pub(super) fn age_overhead(&mut self) {
        let oldest_ms = self.now_ms - 1000 / i64::from(self.config.hz.max(1));
        self.overhead
            .new_clients
            .retain(|_, connected_ms| *connected_ms >= oldest_ms);
        self.lower_overhead();
    }

    /// Takes back the modelled memory of a client that has disconnected.
    pub(super) fn count_lost_client(&mut self, id: ClientId) {
        self.overhead.new_clients.remove(&id);
        self.lower_overhead();
    }

    fn lower_overhead(&mut self) {
        if self.keyspace.memory_model().is_none() || self.overhead.has_uncounted_client {
            return;
        }
        // The last write may have exceeded `maxmemory`. Its keys are evicted whether or not another command has come since.
        if !self.is_busy() && self.loading.is_none() {
            self.lacks_memory();
        }
        self.count_overhead();
    }

    /// Counts the modelled memory of the server without its keys.
    pub(crate) fn count_overhead(&mut self) {
        self.overhead.has_uncounted_client = false;
        if let Some(model) = self.keyspace.memory_model() {
            let histograms =
                model.empty_bytes(0, self.overhead.histograms) - model.empty_bytes(0, 0);
            let (startup, clients) = self.modelled_startup_and_client_bytes(model);
            let backlog = self.replication.backlog_bytes() as u64;
            self.keyspace
                .set_modelled_overhead(startup + clients + histograms + backlog);
        }
    }

    fn modelled_startup_and_client_bytes(&self, model: Model) -> (u64, u64) {
        let (alone, clients) = (model.empty_bytes(0, 0), self.clients.len() as u64);
        let cluster = self.cluster.as_ref().map_or(0, |_| model.cluster_bytes());
        let new = self.overhead.new_clients.len() as u64;
        (
            alone + cluster,
            model.empty_bytes(clients, 0) - alone + new * NEW_CLIENT_BYTES,
        )
    }

    /// Returns the memory in bytes that counts for a server without keys and clients (`used_memory_startup`), and that which counts
    /// for its ordinary clients (`mem_clients_normal`).
    pub(crate) fn startup_and_client_bytes(&self) -> (u64, u64) {
        let memory = self.clients.memory;
        let Some(model) = self.keyspace.memory_model() else {
            return (0, memory.bytes as u64);
        };
        let (startup, clients) = self.modelled_startup_and_client_bytes(model);
        (startup, clients + memory.counted_bytes as u64)
    }
}
