//! The memory that clients use for their buffers, queued commands and subscriptions.

/// How many bytes a client may use before its memory counts against `maxmemory`. Ordinary clients stay below this
/// limit, so that the choice of evicted keys does not depend on how the network splits their requests.
const FREE_BYTES: usize = 24 * 1024;

/// The memory of all clients together, except for replicas and the connection to the master, since neither
/// `maxmemory-clients` nor `maxmemory` applies to them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct ClientMemory {
    /// The memory of all ordinary clients in bytes, which `maxmemory-clients` limits.
    pub bytes: usize,
    /// The part of the clients' memory that counts against `maxmemory`, in bytes.
    pub counted_bytes: usize,
}

impl ClientMemory {
    pub(super) fn of(client_bytes: usize) -> Self {
        Self {
            bytes: client_bytes,
            counted_bytes: client_bytes.saturating_sub(FREE_BYTES),
        }
    }

    /// Updates the totals for all clients after the memory of one client has changed from `before` to `now` bytes.
    pub(super) fn update(&mut self, before: usize, now: usize) {
        let (before, now) = (Self::of(before), Self::of(now));
        self.bytes = self.bytes + now.bytes - before.bytes;
        self.counted_bytes = self.counted_bytes + now.counted_bytes - before.counted_bytes;
    }
}
