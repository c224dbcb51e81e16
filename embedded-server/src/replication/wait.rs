//! WAIT and WAITAOF, which block a client until the earlier writes have reached replicas or disks.

use crate::resp::Reply;
use crate::server::Server;
use crate::server::blocking::{Unblocked, Waiting};
use crate::server::context::Context;
use crate::server::replication_state::{LocalWait, Wait};

/// The error of WAITAOF for a client that waits for an append-only file that does not exist.
pub(crate) const NO_LOCAL_FILE: &str =
    "ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled.";

impl Wait {
    /// The number of replicas that have the writes: in memory for WAIT, on the disk for WAITAOF.
    fn copies(&self, server: &Server) -> usize {
        if self.local.is_none() {
            return server.replicas_at(self.offset);
        }
        let announced = server
            .replicas()
            .filter_map(|(client, _)| client.announced.as_ref());
        announced
            .filter(|replica| replica.durable_offset >= self.offset.max(1))
            .count()
    }

    fn needs_local_file(&self) -> bool {
        self.local.is_some_and(|local| local.is_required)
    }

    fn is_over(&self, server: &Server) -> bool {
        let is_met =
            |local: LocalWait| !local.is_required || server.append_only.is_durable(local.offset);
        self.local.is_none_or(is_met) && self.copies(server) >= self.replicas
    }
}

impl Waiting for Wait {
    fn serve(&mut self, _: &mut Context<'_>, _: &[u8]) -> bool {
        false
    }

    fn time_out(&self, server: &Server, reply: &mut Reply) {
        if let Some(local) = self.local {
            reply.array(2);
            reply.integer(server.append_only.is_durable(local.offset).into());
        }
        reply.count(self.copies(server));
    }
}

impl Server {
    /// The number of replicas that have acknowledged the replication offset `offset`.
    #[must_use]
    fn replicas_at(&self, offset: u64) -> usize {
        self.replicas()
            .filter(|(_, replica)| replica.acknowledged >= offset)
            .count()
    }

    /// Continues whatever waits for acknowledgements: WAIT, WAITAOF, a failover or a shutdown. To be called while no command is
    /// running, since a replica whose command is running does not count.
    #[inline]
    pub(crate) fn check_acknowledgements(&mut self) {
        if std::mem::take(&mut self.replication.has_acknowledgement) {
            self.end_waits();
            self.continue_failover();
            self.continue_shutdown();
        }
    }

    /// Unblocks the clients whose writes have arrived, or can no longer arrive.
    pub(crate) fn end_waits(&mut self) {
        for wait in self.replication.waits.clone() {
            if wait.needs_local_file() && !self.append_only.is_on {
                self.unblock(wait.slot, Unblocked::Refused(NO_LOCAL_FILE));
            } else if wait.is_over(self) {
                self.unblock(wait.slot, Unblocked::TimedOut);
            }
        }
    }

    /// Removes the client in `slot` from the clients that WAIT or WAITAOF has blocked.
    pub(crate) fn forget_wait(&mut self, slot: usize) {
        self.replication.waits.retain(|wait| wait.slot != slot);
    }
}

impl Context<'_> {
    /// Answers WAIT or, with `local`, WAITAOF: as soon as the writes so far have reached `replicas` replicas, or at `deadline_ms`.
    pub(crate) fn wait_for_copies(
        &mut self,
        replicas: usize,
        local: Option<LocalWait>,
        deadline_ms: Option<i64>,
    ) {
        let wait = Wait {
            slot: self.client.slot,
            offset: self.server.replication.offset,
            replicas,
            local,
        };
        if wait.is_over(self.server) || self.client.deny_blocking {
            return wait.time_out(self.server, self.reply);
        }
        if replicas > 0 {
            self.server.request_acknowledgements();
        }
        self.block(Vec::new(), deadline_ms, Box::new(wait));
        self.server.replication.waits.push(wait);
    }
}
