//! The directive `memory-like`: tells the keyspace by which rules it counts memory, and what the server needs besides its keys.

use super::modelled_clients::ModelledClients;
use crate::command_info::Command;
use crate::memory_model::Model;
use crate::server::Server;

/// What the modelled memory of a server depends on, besides its keys and the number of its clients.
#[derive(Debug, Default)]
pub(super) struct Overhead {
    /// The number of commands with a latency histogram.
    histograms: u64,
    pub(super) clients: ModelledClients,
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
            let with_histogram = commands.filter(|(command, stats)| {
                stats.histogram.is_some() && !self.steers_clock(command)
            });
            self.overhead.histograms = with_histogram.count() as u64;
            self.count_overhead();
        }
    }

    /// Whether a command serves to move a virtual clock, so that a real server would not get it.
    pub(crate) fn steers_clock(&self, command: &Command) -> bool {
        self.clock.is_virtual() && matches!(command.full_name, "debug" | "client|reply")
    }

    /// Notes a client that has just connected. Returns whether the caller must call [`Server::count_overhead`] after the server has
    /// seen the ends of earlier connections. Evictions then do not depend on which of these events the server sees first.
    pub(crate) fn note_new_client(&mut self, slot: usize) -> bool {
        if self.keyspace.memory_model().is_some() {
            self.overhead.clients.connect(slot, self.now_ms);
            self.overhead.has_uncounted_client = true;
        }
        self.overhead.has_uncounted_client
    }

    /// Does the part of a background cycle that changes the modelled memory of clients and of the replication backlog.
    pub(super) fn age_overhead(&mut self) {
        let period_ms = self.cron_period_us().cast_signed() / 1000;
        self.overhead.clients.shrink(self.now_ms, period_ms);
        self.lower_overhead();
    }

    /// Takes back the modelled memory of a client that has disconnected.
    pub(super) fn count_lost_client(&mut self, slot: usize) {
        self.overhead.clients.disconnect(slot);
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

        (
            alone + cluster,
            model.empty_bytes(clients, 0) - alone + self.overhead.clients.bytes(),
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
        (startup, clients + self.unmodelled_client_bytes() as u64)
    }
}
