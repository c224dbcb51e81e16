//! Keeps a run within the free memory of a server that has keys of others, so that none of them is evicted.
//!
//! Each node has an [`Allowance`]. Every connection to it spends an upper bound of what a request can cost before it sends the request.
//! The cost counts until the request is answered and figures that the server has given after that show its real effect. A request that
//! does not fit waits for such figures, and if it does not fit into them either, the run is stopped.
//!
//! This happens in [`open_connection`](super::open_connection), so it covers every kind of load. Connections to other servers have no
//! part in it. `targets/guard.rs` decides which servers need it, and reads their figures.

mod batch;
mod bytes;
mod connection;
mod key_sizes;
mod ledger;
mod measured;
mod request;
mod slabs;
#[cfg(test)]
mod tests;

use std::sync::{Condvar, Mutex, PoisonError};
use std::time::{Duration, Instant};

pub use bytes::{NEW_KEY_BYTES_MIN, clients_within};
pub(super) use connection::{GuardedConnection, Payer};
pub use slabs::{SlabClass, Slabs, Stranding};

use super::stop_flag::StopFlag;
use cachebench_support::threads::locked;
use ledger::Ledger;

/// The longest time between two renewals. Other clients take memory too.
const RENEWAL: Duration = Duration::from_millis(100);

/// The memory of a node that a run may still use.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Free {
    Bytes {
        /// For keys and buffers together.
        bytes: u64,
        /// What the keys of the run take at most.
        own_bytes: u64,
        reach: Reach,
    },
    /// memcached counts only items, in chunks of fixed sizes.
    Slabs(Slabs),
}

/// How much a single request can reach on a node without naming it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Reach {
    /// The keys that KEYS can list.
    pub keys: u64,
    /// The clients that can get a copy of a published message, including those of other applications.
    pub subscribers: u64,
}

/// Why a run had to stop.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Shortage {
    Connection,
    Write,
    /// A write to memcached.
    Item,
    /// A write to memcached that would strand more pages than these.
    Stranded(u64),
    Reply,
}

/// What a run may use of the memory of one node.
pub struct Allowance {
    ledger: Mutex<Ledger>,
    /// Wakes the thread that renews the allowance.
    is_wanted: Condvar,
    stop: StopFlag,
}

/// What a node has seen of a run so far.
#[derive(Debug, Clone, Copy, Default)]
pub struct Usage {
    pub requests: u64,
    /// What the open connections can keep between their requests.
    pub client_bytes: u64,
    /// The open connections that have subscribed to channels.
    pub subscribers: u64,
    /// For how long requests have been waiting for the allowance.
    pub waited: Duration,
    /// The first command whose cost could only be guessed. The name is empty for the command of a module.
    pub guessed: Option<&'static str>,
}

impl Allowance {
    /// Nothing is sent before the first renewal. `knows_values` tells whether all values that the run reads are written through this
    /// allowance.
    pub fn new(knows_values: bool, stop: &StopFlag) -> Self {
        Self {
            ledger: Mutex::new(Ledger::new(knows_values)),
            is_wanted: Condvar::new(),
            stop: stop.clone(),
        }
    }

    /// Renews the allowance with the figures that `read` gets from the node, or none if it does not answer.
    pub fn renew(&self, read: impl FnOnce() -> Option<Free>) {
        // Only requests that were answered before the question are certainly part of the figures.
        let (answered, asked) = (locked(&self.ledger).answered(), Instant::now());
        let free = read();
        locked(&self.ledger).renew(free, &answered, asked);
    }

    /// Waits until the next renewal is due. Returns false if the allowance was closed.
    pub fn wait(&self) -> bool {
        let is_early = |ledger: &mut Ledger| !ledger.wants_renewal() && !ledger.is_closed;
        let waited = (self.is_wanted).wait_timeout_while(locked(&self.ledger), RENEWAL, is_early);
        !waited.unwrap_or_else(PoisonError::into_inner).0.is_closed
    }

    /// Ends the renewals.
    pub fn close(&self) {
        locked(&self.ledger).is_closed = true;
        self.is_wanted.notify_one();
    }

    /// Returns what has not fitted, if the allowance has run out.
    pub fn shortage(&self) -> Option<Shortage> {
        locked(&self.ledger).shortage
    }

    pub fn usage(&self) -> Usage {
        locked(&self.ledger).usage()
    }

    /// Changes the ledger, and asks for a renewal if that makes one necessary.
    #[inline]
    fn with<T>(&self, act: impl FnOnce(&mut Ledger) -> T) -> T {
        let mut ledger = locked(&self.ledger);
        let result = act(&mut ledger);
        if ledger.begins_to_want_renewal() {
            self.is_wanted.notify_one();
        }
        result
    }
}
