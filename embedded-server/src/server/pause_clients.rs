//! Starts and ends pauses: CLIENT PAUSE, failovers, shutdowns and slot migrations.

use crate::cluster::SlotSet;
use crate::server::Server;
use crate::server::pause::PauseMode;

impl Server {
    /// Pauses the commands of all clients until `until_ms`, in milliseconds since the Unix epoch, as CLIENT PAUSE does.
    pub(crate) fn pause_clients(&mut self, mode: PauseMode, until_ms: i64) {
        self.pause.start(mode, until_ms);
        self.update_removals();
    }

    /// Ends the pause that [`Server::pause_clients`] started.
    pub(crate) fn unpause_clients(&mut self) {
        self.pause.end();
        self.resume_postponed();
    }

    /// Ends the pause that [`Server::pause_clients`] started if its time is over.
    pub(crate) fn end_due_pause(&mut self) {
        if self.pause.is_due(self.now_ms) {
            self.unpause_clients();
        }
    }

    /// Pauses writes to the hash slots in `slots`, which are about to move to another node.
    pub(crate) fn pause_slots(&mut self, slots: &SlotSet) {
        self.pause.add_slots(slots);
        self.update_removals();
    }

    /// Ends the pause of the hash slots in `slots`. Postponed writes are executed, or redirected if the slots have
    /// moved.
    pub(crate) fn unpause_slots(&mut self, slots: &SlotSet) {
        self.pause.remove_slots(slots);
        self.resume_postponed();
    }

    /// Pauses writes until a failover or a shutdown is over.
    pub(crate) fn pause_writes(&mut self) {
        self.pause.stops_writes = true;
        self.update_removals();
    }

    /// Ends the pause of writes, unless a failover or a shutdown is still running.
    pub(crate) fn unpause_writes(&mut self) {
        self.pause.stops_writes = self.replication.failover.is_some() || self.shutdown.is_some();
        self.resume_postponed();
    }

    /// Stops or resumes expiry and eviction of keys. Both stop during a pause, and on a replica, which removes keys
    /// only when its master does.
    pub(crate) fn update_removals(&mut self) {
        let is_stopped = self.pause.is_on() || self.replication.master.is_some();
        self.keyspace.pause_expiration_and_eviction(is_stopped);
    }

    /// Lets clients try their postponed commands again. Commands that are still paused are postponed again.
    fn resume_postponed(&mut self) {
        self.update_removals();
        for slot in std::mem::take(&mut self.pause.postponed) {
            if let Some(client) = self.clients.get_mut(slot) {
                client.blocked = false;
                client.wake();
            }
        }
    }
}
