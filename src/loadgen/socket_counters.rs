//! Counts the bytes that a thread sends and receives, and times the connections that it opens.
//!
//! The counters belong to the thread, like its CPU time. So they include all sockets of a worker, also those to the nodes of a cluster,
//! and cost one addition per system call.

use std::cell::{Cell, RefCell};
use std::time::Duration;

use hdrhistogram::Histogram;

thread_local! {
    static SENT: Cell<u64> = const { Cell::new(0) };
    static RECEIVED: Cell<u64> = const { Cell::new(0) };
    static CONNECTS: RefCell<Option<ConnectTimes>> = const { RefCell::new(None) };
}

/// What the sockets of one or more threads have done.
#[derive(Debug, Clone, Default)]
pub struct SocketCounts {
    /// Bytes of commands and replies, without those that TLS and TCP add.
    pub sent: u64,
    pub received: u64,
    pub connects: Option<ConnectTimes>,
}

/// Times in nanoseconds.
#[derive(Debug, Clone)]
pub struct ConnectTimes {
    /// Until a connection was ready for requests, which includes TLS and the login.
    pub whole: Histogram<u64>,
    pub tls_handshake: Histogram<u64>,
}

impl SocketCounts {
    pub(super) fn add(&mut self, other: Self) {
        self.sent += other.sent;
        self.received += other.received;
        match (&mut self.connects, other.connects) {
            (Some(mine), Some(theirs)) => {
                // The histograms grow as needed, so no value can be out of range.
                let _ = mine.whole.add(theirs.whole);
                let _ = mine.tls_handshake.add(theirs.tls_handshake);
            }
            (mine, theirs) => *mine = mine.take().or(theirs),
        }
    }
}

/// Sets the counters of this thread to zero. Connections are timed only if `times_connects` is true.
pub(super) fn start(times_connects: bool) {
    let histogram = || Histogram::new(3).ok();
    let times = || {
        Some(ConnectTimes {
            whole: histogram()?,
            tls_handshake: histogram()?,
        })
    };
    SENT.set(0);
    RECEIVED.set(0);
    CONNECTS.set(times_connects.then(times).flatten());
}

/// Returns what this thread has counted since [`start`].
pub(super) fn take() -> SocketCounts {
    SocketCounts {
        sent: SENT.take(),
        received: RECEIVED.take(),
        connects: CONNECTS.take(),
    }
}

#[inline]
pub(super) fn sent(bytes: usize) {
    SENT.set(SENT.get() + bytes as u64);
}

#[inline]
pub(super) fn received(bytes: usize) {
    RECEIVED.set(RECEIVED.get() + bytes as u64);
}

pub(super) fn connected(took: Duration) {
    record(took, |times| &mut times.whole);
}

pub(super) fn shook_hands(took: Duration) {
    record(took, |times| &mut times.tls_handshake);
}

fn record(took: Duration, histogram: fn(&mut ConnectTimes) -> &mut Histogram<u64>) {
    CONNECTS.with_borrow_mut(|times| {
        if let Some(times) = times {
            let _ = histogram(times).record(took.as_nanos() as u64);
        }
    });
}
