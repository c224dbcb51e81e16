//! Shuts the server down: SHUTDOWN, SIGTERM and SIGINT. A master first pauses writes and waits up to `shutdown-timeout` seconds
//! until its replicas have caught up.

use crate::cluster::Cluster;
use crate::log::Level;
use crate::resp::Reply;
use crate::server::Server;
use crate::server::blocking::{Unblocked, Waiting};
use crate::server::context::Context;
use crate::server::shutdown_state::{AtEnd, Request, Shutdown};

/// The error reply of SHUTDOWN if the server cannot save or the shutdown is aborted.
const FAILED: &str = "ERR Errors trying to SHUTDOWN. Check logs.";

/// What happens after the server was asked to shut down.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ending {
    /// The server stops as soon as the running command has ended.
    Now,
    /// The server first waits until its replicas have caught up.
    Later,
    /// The server keeps running, since it cannot save.
    Failed,
}

/// The blocking state of a client that waits for the end of SHUTDOWN.
struct End;

impl Waiting for End {
    fn serve(&mut self, _: &mut Context<'_>, _: &[u8]) -> bool {
        false
    }

    fn time_out(&self, _: &Server, reply: &mut Reply) {
        reply.error(FAILED);
    }
}

impl Context<'_> {
    /// Executes SHUTDOWN. If the server has to wait for replicas, the client is blocked.
    pub(crate) fn shut_down(&mut self, request: Request) -> Result<Ending, &'static str> {
        let ending = self.server.shut_down(request);
        match ending {
            Ending::Failed => return Err(FAILED),
            Ending::Later => {
                self.block(Vec::new(), None, Box::new(End));
                if let Some(shutdown) = &mut self.server.shutdown {
                    shutdown.clients.push(self.client.slot);
                }
            }
            Ending::Now => {}
        }
        Ok(ending)
    }
}

impl Server {
    /// Shuts the server down. If the server is already waiting for replicas, the first request and its options stay
    /// in force.
    pub fn shut_down(&mut self, request: Request) -> Ending {
        let timeout_s: i64 = self.config.number("shutdown-timeout");
        let offset = self.replication.offset;
        if request.is_immediate || timeout_s == 0 || self.have_replicas(offset) {
            return self.finish(request);
        }
        if self.shutdown.is_none() {
            self.log(Level::Notice, "Waiting for replicas before shutting down.");
            self.request_acknowledgements();
            self.shutdown = Some(Shutdown {
                request,
                deadline_ms: self.now_ms.saturating_add(timeout_s.saturating_mul(1000)),
                offset,
                clients: Vec::new(),
            });
            self.pause_writes();
        }
        Ending::Later
    }

    /// Shuts the server down because of a signal. `directive` is `shutdown-on-sigterm` or `shutdown-on-sigint`. A
    /// second SIGINT stops a server that waits for its replicas at once, without saving.
    pub(crate) fn shut_down_by_signal(&mut self, directive: &str) {
        if self.shutdown.is_some() && directive == "shutdown-on-sigint" {
            self.log(
                Level::Warning,
                "Interrupted again: shutting down without waiting for replicas.",
            );
            return self.stop();
        }
        let words = self.config.get(directive).unwrap_or_default();
        self.shut_down(Request::parse(&words));
    }

    /// How much longer a shutdown waits for replicas, in milliseconds. `None` if the server is not shutting down.
    #[must_use]
    pub(crate) fn shutdown_in_ms(&self) -> Option<i64> {
        let shutdown = self.shutdown.as_ref();
        shutdown.map(|shutdown| (shutdown.deadline_ms - self.now_ms).max(0))
    }

    /// Whether all replicas have acknowledged the replication offset `offset`. The result is also true if this server
    /// is itself a replica.
    fn have_replicas(&self, offset: u64) -> bool {
        let mut replicas = self.replicas();
        self.replication.master.is_some()
            || replicas.all(|(_, replica)| replica.acknowledged >= offset)
    }

    /// Finishes a shutdown once the replicas have caught up or the timeout is over. To be called while no command is running.
    pub(crate) fn continue_shutdown(&mut self) {
        let Some(shutdown) = &self.shutdown else {
            return;
        };
        let request = shutdown.request;
        if self.now_ms >= shutdown.deadline_ms || self.have_replicas(shutdown.offset) {
            self.finish(request);
        }
    }

    /// Aborts a shutdown that is waiting for replicas. Returns whether a shutdown was waiting.
    pub(crate) fn abort_shutdown(&mut self) -> bool {
        let is_under_way = self.shutdown.is_some();
        if is_under_way {
            self.log(Level::Notice, "Shutdown manually aborted.");
            self.cancel_shutdown();
        }
        is_under_way
    }

    fn cancel_shutdown(&mut self) {
        let Some(shutdown) = self.shutdown.take() else {
            return;
        };
        for slot in shutdown.clients {
            self.unblock(slot, Unblocked::Refused(FAILED));
        }
        self.unpause_writes();
    }

    /// Removes a client that has disconnected from those that SHUTDOWN has blocked.
    pub(crate) fn forget_shutdown_client(&mut self, slot: usize) {
        if let Some(shutdown) = &mut self.shutdown {
            shutdown.clients.retain(|other| *other != slot);
        }
    }

    /// Saves the data set if needed, and stops the server.
    fn finish(&mut self, request: Request) -> Ending {
        self.log_replica_lag();
        let saves = match request.at_end {
            // While the server loads its data set, the part in memory must not replace the RDB file.
            _ if self.loading.is_some() => false,
            AtEnd::AsConfigured => !self.config.text("save").is_empty(),
            AtEnd::Save => true,
            AtEnd::Discard => false,
        };
        self.cancel_save();
        if saves {
            let message = "Saving the final RDB snapshot before exiting.";
            self.log(Level::Notice, message);
        }
        if saves && self.save().is_err() && !request.is_forced {
            let message = "Error trying to save the DB, can't exit.";
            self.log(Level::Warning, message);
            self.cancel_shutdown();
            return Ending::Failed;
        }
        // Writes the changes to nodes.conf that have not been written yet.
        self.administer(Cluster::save);
        self.stop();
        Ending::Now
    }

    /// Logs which replicas have not caught up at a shutdown.
    fn log_replica_lag(&self) {
        let offset = self.shutdown.as_ref().map(|shutdown| shutdown.offset);
        let offset = offset.unwrap_or(self.replication.offset);
        let replicas: Vec<_> = self.all_replicas().collect();
        let behind = |acknowledged: u64| offset.saturating_sub(acknowledged);
        let mut in_sync = 0;
        for (client, replica) in &replicas {
            let (peer, bytes) = (&client.endpoints.peer, behind(replica.acknowledged));
            if bytes == 0 {
                in_sync += 1;
                continue;
            }
            let lag_s = (self.now_ms - replica.heard_ms) / 1000;
            let message = format!("Lagging replica {peer} is {bytes} bytes behind, lag={lag_s}.");
            self.log(Level::Notice, &message);
        }
        if !replicas.is_empty() {
            let count = replicas.len();
            let message = format!("{in_sync} of {count} replicas are in sync when shutting down.");
            self.log(Level::Notice, &message);
        }
    }
}
