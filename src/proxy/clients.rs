//! Tells another thread whether an application still uses the proxy.

use std::sync::Mutex;
use std::time::{Duration, Instant};

use cachebench_support::threads::locked;

#[derive(Debug, Default)]
pub struct Clients(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    connected: usize,
    last_left: Option<Instant>,
}

impl Clients {
    pub(super) fn arrive(&self) {
        locked(&self.0).connected += 1;
    }

    pub(super) fn leave(&self) {
        let mut state = locked(&self.0);
        state.connected -= 1;
        state.last_left = Some(Instant::now());
    }

    /// Whether a client is connected, or has been within this `time`. Many applications connect anew for each request.
    pub fn were_seen_within(&self, time: Duration) -> bool {
        let state = locked(&self.0);
        state.connected > 0 || state.last_left.is_some_and(|left| left.elapsed() < time)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_client_counts_while_it_is_connected_and_for_a_time_after_that() {
        let clients = Clients::default();
        let seen = || [Duration::ZERO, Duration::MAX].map(|time| clients.were_seen_within(time));
        assert_eq!(seen(), [false, false]);
        clients.arrive();
        assert_eq!(seen(), [true, true]);
        clients.leave();
        assert_eq!(seen(), [false, true]);
    }
}
