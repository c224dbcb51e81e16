//! The progress of a full synchronization, in which a replica gets a snapshot before the replication stream.

use crate::keyspace::SnapshotId;

/// The full synchronization of one replica, as its master sees it.
#[derive(Debug)]
pub struct FullSync {
    pub(crate) stage: Stage,
    pub(crate) form: Form,
    /// The part of the replication stream since the snapshot began. The master sends it after the snapshot.
    pub(crate) behind: Vec<u8>,
    /// The memory in bytes of old values that the master keeps for the snapshot, since their keys have changed before
    /// they were sent.
    pub(crate) copied_bytes: usize,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Stage {
    /// The master has not begun the snapshot yet, because of `repl-diskless-sync-delay`. `wants_position` is false for
    /// SYNC, whose reply does not contain the replication ID and offset.
    Delayed {
        since_ms: i64,
        wants_position: bool,
    },
    Sending(SnapshotId),
    /// The master has sent the whole snapshot. The replica has not confirmed yet that it has loaded it.
    Sent,
}

/// How a replica recognizes the end of the snapshot that its master sends.
#[derive(Debug)]
pub(crate) enum Form {
    /// The replica recognizes the end of the snapshot by this random text, which the master sends after the snapshot.
    Marked(String),
    /// The replica recognizes the end of the snapshot by its length, which the master sends first. The snapshot is
    /// therefore collected here until it is complete.
    Counted(Vec<u8>),
}

impl FullSync {
    /// Stores a part of the replication stream, to be sent to the replica after the snapshot. If the snapshot has not
    /// begun, nothing is stored, since the snapshot will include the change.
    pub(crate) fn keep(&mut self, bytes: &[u8]) {
        if !self.is_delayed() {
            self.behind.extend_from_slice(bytes);
        }
    }

    /// Whether the master has not begun the snapshot yet.
    #[must_use]
    pub(crate) fn is_delayed(&self) -> bool {
        matches!(self.stage, Stage::Delayed { .. })
    }

    /// The memory in bytes that the master needs for this full synchronization.
    #[must_use]
    pub fn waiting_bytes(&self) -> usize {
        self.behind.len() + self.copied_bytes
    }

    /// The keyspace's ID of the snapshot that is being sent, or `None` if no snapshot is being sent now.
    #[must_use]
    pub fn snapshot(&self) -> Option<SnapshotId> {
        match self.stage {
            Stage::Sending(snapshot) => Some(snapshot),
            Stage::Delayed { .. } | Stage::Sent => None,
        }
    }
}
