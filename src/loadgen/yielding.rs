//! Decides when a thread that polls the clock yields its core to a local server.
//!
//! Linux often wakes a server on the core from which its request was sent, expecting the sender to sleep. Behind a polling thread, the server
//! then waits for a whole time slice, and these milliseconds count as its latency. Yielding on every poll would prevent that too, but on
//! a busy machine it gives the core to other programs, so that requests are sent late.

use crate::server_address::Peer;

/// A local server that is not waiting for a CPU core answers a simple command well within this time.
const OVERDUE_NS: u64 = 100_000;

pub(super) struct Yielding {
    is_local: bool,
    /// When the current wait for a reply began, and the value of `batches` at that time.
    waiting: Option<(u64, u64)>,
}

impl Yielding {
    pub(super) fn to(server: &Peer) -> Self {
        Self {
            is_local: server.is_local(),
            waiting: None,
        }
    }

    /// Whether to yield now. `batches` is a counter that rises whenever replies arrive.
    pub(super) fn is_due(&mut self, now_ns: u64, batches: u64, polls_for_reply: bool) -> bool {
        if !(self.is_local && polls_for_reply) {
            self.waiting = None;
            return false;
        }
        self.waiting.take_if(|(_, before)| *before != batches);
        self.waiting.get_or_insert((now_ns, batches));
        self.waiting
            .take_if(|(since_ns, _)| now_ns >= *since_ns + OVERDUE_NS)
            .is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Polls every 10 µs for 300 µs, and returns the times at which the thread yields.
    fn yields_us(address: &str, state_at: fn(u64) -> (u64, bool)) -> Vec<u64> {
        let mut yielding = Yielding::to(&Peer::Tcp(address.parse().unwrap()));
        Vec::from_iter((0..300).step_by(10).filter(|us| {
            let (batches, polls_for_reply) = state_at(*us);
            yielding.is_due(us * 1000, batches, polls_for_reply)
        }))
    }

    #[test]
    fn a_thread_yields_repeatedly_while_a_local_server_is_silent() {
        assert_eq!(yields_us("127.0.0.1:1", |_| (0, true)), [100, 210]);
    }

    #[test]
    fn the_wait_begins_anew_after_a_reply_or_a_time_without_requests() {
        assert_eq!(yields_us("[::1]:1", |us| (us.min(180) / 90, true)), [280]);
        assert_eq!(
            yields_us("[::1]:1", |us| (0, !(50..150).contains(&us))),
            [250]
        );
    }

    #[test]
    fn a_remote_server_needs_no_core() {
        assert!(yields_us("192.0.2.1:1", |_| (0, true)).is_empty());
    }
}
