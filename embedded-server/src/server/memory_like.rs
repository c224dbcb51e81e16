//! The directive `memory-like`: tells the keyspace by which rules it counts memory, and what the server needs besides its keys.

use crate::memory_model::Model;
use crate::server::Server;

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
            self.histograms = with_histogram.count() as u64;
            self.count_clients();
        }
    }

    /// Updates the modelled memory of the server after a client has connected or disconnected.
    pub(crate) fn count_clients(&mut self) {
        self.keyspace
            .set_modelled_overhead(self.clients.len() as u64, self.histograms);
    }

    /// Returns the memory in bytes that counts for a server without keys and clients (`used_memory_startup`), and that which counts
    /// for its ordinary clients (`mem_clients_normal`).
    pub(crate) fn startup_and_client_bytes(&self) -> (u64, u64) {
        let memory = self.clients.memory;
        let modelled = |model: Model| {
            let startup = model.empty_bytes(0, 0);
            let clients = model.empty_bytes(self.clients.len() as u64, 0) - startup;
            (startup, clients + memory.counted_bytes as u64)
        };
        let own = (0, memory.bytes as u64);
        self.keyspace.memory_model().map_or(own, modelled)
    }
}
