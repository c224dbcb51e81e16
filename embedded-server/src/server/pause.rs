//! The state of CLIENT PAUSE. While clients are paused, their commands are postponed, and no key expires or is evicted. Writes
//! are paused in the same way during a failover, a shutdown, and the last step of a slot migration.

use std::collections::BTreeSet;

use crate::cluster::SlotSet;

/// Which commands CLIENT PAUSE postpones.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum PauseMode {
    /// Only commands that change keys or may be sent to replicas are postponed.
    Writes,
    /// All commands are postponed.
    All,
}

/// Which commands are paused, and which clients wait for the end of the pause.
#[derive(Debug, Default)]
pub struct Pause {
    mode: Option<PauseMode>,
    until_ms: i64,
    /// Whether writes are paused until a failover or a shutdown is over.
    pub(super) stops_writes: bool,
    /// Hash slots that no client may write to, since they are moving to another node.
    pub(crate) slots: Option<SlotSet>,
    /// The clients whose command is postponed, by their slots in the registry of clients.
    pub(crate) postponed: BTreeSet<usize>,
}

impl Pause {
    /// Whether any commands are paused, for example by CLIENT PAUSE.
    #[must_use]
    #[inline]
    pub fn is_on(&self) -> bool {
        self.mode().is_some() || self.slots.is_some()
    }

    /// Which commands are paused for all keys. Writes to the hash slots in [`Pause::slots`] are paused, too.
    #[inline]
    pub(crate) fn mode(&self) -> Option<PauseMode> {
        self.mode
            .max(self.stops_writes.then_some(PauseMode::Writes))
    }

    /// Whether the pause that CLIENT PAUSE has started is over at `now_ms`.
    pub(super) fn is_due(&self, now_ms: i64) -> bool {
        self.mode.is_some() && now_ms >= self.until_ms
    }

    /// Starts a pause for CLIENT PAUSE. As in Redis, a second call can make the first pause longer and stricter, never
    /// shorter or weaker.
    pub(super) fn start(&mut self, mode: PauseMode, until_ms: i64) {
        self.mode = self.mode.max(Some(mode));
        self.until_ms = self.until_ms.max(until_ms);
    }

    /// Ends the pause that CLIENT PAUSE has started.
    pub(super) fn end(&mut self) {
        (self.mode, self.until_ms) = (None, 0);
    }

    /// Pauses writes to the hash slots in `slots`, in addition to those that are already paused.
    pub(super) fn add_slots(&mut self, slots: &SlotSet) {
        self.slots.get_or_insert_default().extend(slots);
    }

    /// Allows writes to the hash slots in `slots` again.
    pub(super) fn remove_slots(&mut self, slots: &SlotSet) {
        let left = self.slots.take().map(|paused| paused.difference(slots));
        self.slots = left.filter(|left| !left.is_empty());
    }

    /// Removes a client from the clients with a postponed command, since it has disconnected.
    pub fn forget(&mut self, slot: usize) {
        self.postponed.remove(&slot);
    }
}
