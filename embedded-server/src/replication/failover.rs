//! The FAILOVER command: a master and one of its replicas exchange their roles without losing a write.
//!
//! The master pauses writes until a replica has caught up. It then connects to that replica with PSYNC FAILOVER, which makes
//! the replica a master. Afterwards the paused writes fail with READONLY.

use thiserror::Error;

use crate::log::Level;
use crate::server::Server;
use crate::server::client::Client;
use crate::server::replication_state::{Failover, Master};

/// The arguments of the FAILOVER command.
#[derive(Debug, Default)]
pub(crate) struct Request {
    /// TO: the replica that becomes the master.
    pub target: Option<Master>,
    /// TIMEOUT: how long the replica may take to catch up.
    pub timeout_ms: Option<i64>,
    /// FORCE: after the timeout, the replica becomes the master even if it has not caught up.
    pub is_forced: bool,
}

/// Why a failover cannot start.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub(crate) enum FailoverError {
    /// Another FAILOVER command is still in progress.
    #[error("FAILOVER already in progress.")]
    UnderWay,
    /// This server is a replica, but only a master can start a failover.
    #[error("FAILOVER is not valid when server is a replica.")]
    Replica,
    /// This master has no replica that could take over.
    #[error("FAILOVER requires connected replicas.")]
    Alone,
    /// The option FORCE is only allowed together with TO and TIMEOUT.
    #[error("FAILOVER with force option requires both a timeout and target HOST and IP.")]
    ForceWhom,
    /// The server that TO names is not a replica of this master.
    #[error("FAILOVER target HOST and PORT is not a replica.")]
    Stranger,
    /// The replica that TO names is still in a full synchronization.
    #[error("FAILOVER target replica is not online.")]
    Offline,
    /// FAILOVER ABORT was called, but no failover is running.
    #[error("No failover in progress.")]
    None,
}

impl Server {
    /// Starts a failover.
    pub(crate) fn begin_failover(&mut self, request: Request) -> Result<(), FailoverError> {
        self.refuse_failover(&request)?;
        let to = request.target.as_ref();
        let to = to.map_or_else(String::new, |target| format!(" to {target}"));
        self.log(Level::Notice, &format!("FAILOVER requested{to}."));
        // Replicas acknowledge this request with their offset. Nothing else is sent after it, so that they can catch
        // up.
        self.request_acknowledgements();
        let now_ms = self.now_ms;
        let deadline_ms = request.timeout_ms.map(|ms| now_ms.saturating_add(ms));
        self.replication.failover = Some(Failover {
            target: request.target,
            deadline_ms,
            is_forced: request.is_forced,
            is_decided: false,
        });
        self.pause_writes();
        Ok(())
    }

    fn refuse_failover(&self, request: &Request) -> Result<(), FailoverError> {
        let replication = &self.replication;
        let is_incomplete = request.timeout_ms.is_none() || request.target.is_none();
        match &request.target {
            _ if replication.failover.is_some() => Err(FailoverError::UnderWay),
            _ if replication.master.is_some() => Err(FailoverError::Replica),
            _ if self.all_replicas().next().is_none() => Err(FailoverError::Alone),
            _ if request.is_forced && is_incomplete => Err(FailoverError::ForceWhom),
            None => Ok(()),
            Some(target) => match self
                .all_replicas()
                .find(|(client, _)| is_at(client, target))
            {
                None => Err(FailoverError::Stranger),
                Some((_, replica)) if !replica.is_online => Err(FailoverError::Offline),
                Some(_) => Ok(()),
            },
        }
    }

    /// Makes a replica the new master once the replica has caught up or the timeout is over. To be called while no
    /// command is running.
    pub(crate) fn continue_failover(&mut self) {
        let Some(failover) = self.replication.failover.as_ref() else {
            return;
        };
        if failover.is_decided {
            return;
        }
        if failover.deadline_ms.is_some_and(|at| self.now_ms >= at) {
            match &failover.target {
                Some(target) if failover.is_forced => self.hand_over(target.clone()),
                _ => self.abort_failover("Replica never caught up before timeout"),
            }
        } else if let Some(target) = self.successor(failover) {
            self.hand_over(target);
        }
    }

    /// Finds a replica that has caught up and may become the new master.
    fn successor(&self, failover: &Failover) -> Option<Master> {
        let offset = self.replication.offset;
        let is_meant = |client: &Client| {
            let target = failover.target.as_ref();
            target.is_none_or(|target| is_at(client, target))
        };
        let mut replicas = self.replicas();
        let found =
            replicas.find(|(client, replica)| is_meant(client) && replica.acknowledged == offset);
        found.and_then(|(client, _)| place(client))
    }

    fn hand_over(&mut self, target: Master) {
        self.log(Level::Notice, &format!("Failing over to {target}."));
        if let Some(failover) = &mut self.replication.failover {
            failover.is_decided = true;
        }
        self.follow_master(target);
    }

    /// Ends a failover without success. If this server has already asked a replica to take over, it becomes the
    /// master again.
    pub(crate) fn abort_failover(&mut self, reason: &str) {
        let Some(failover) = self.replication.failover.take() else {
            return;
        };
        self.log(Level::Notice, &format!("Aborting failover: {reason}."));
        if failover.is_decided {
            self.become_master();
        }
        self.unpause_writes();
    }

    /// Ends a failover successfully, after the replica has become the master.
    pub(crate) fn end_failover(&mut self) {
        if self.replication.failover.take().is_some() {
            self.unpause_writes();
        }
    }
}

/// The address on which a replica accepts connections, or `None` if the replica has not announced its port.
fn place(client: &Client) -> Option<Master> {
    Some(Master {
        host: client.replica_host(),
        port: client.replica?.port,
    })
}

fn is_at(client: &Client, target: &Master) -> bool {
    place(client).as_ref() == Some(target)
}
