//! Lets an idle worker collect replies that come one by one.
//!
//! In its text and binary protocols, memcached sends a packet for each reply of a pipeline. A worker that woke for each would spend
//! most of its time in the kernel, and slow the server down with as many small requests. So it looks at its sockets only a fixed number
//! of times per round trip. A worker that has enough to do never waits for that.

use std::cell::Cell;
use std::thread;
use std::time::{Duration, Instant};

/// Waiting adds at most the latency divided by this number.
const LOOKS_PER_ROUND_TRIP: u32 = 32;
/// A shorter sleep costs more than it saves.
const SLEEP_MIN: Duration = Duration::from_micros(15);
/// Keeps the replies after a pause of the server from waiting in proportion to that pause.
const SLEEP_MAX: Duration = Duration::from_micros(200);

thread_local! {
    /// When the first incomplete batch of replies since the last look has arrived, and the shortest latency of such batches.
    static TRICKLE: Cell<Option<(Instant, Duration)>> = const { Cell::new(None) };
}

/// Notes that replies with this `latency` have arrived `at` some time, and that their connection waits for more.
pub(super) fn note(at: Instant, latency: Duration) {
    let (first, shortest) = TRICKLE.get().unwrap_or((at, latency));
    TRICKLE.set(Some((first, shortest.min(latency))));
}

/// Called when the worker has nothing left to do but to look at its sockets.
pub(super) fn wait() {
    if let Some(length) = TRICKLE
        .take()
        .and_then(|(first, latency)| sleep_for(latency, first.elapsed()))
    {
        thread::sleep(length);
    }
}

fn sleep_for(latency: Duration, busy: Duration) -> Option<Duration> {
    let interval = (latency / LOOKS_PER_ROUND_TRIP).min(SLEEP_MAX);
    interval.checked_sub(busy).filter(|left| *left >= SLEEP_MIN)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_idle_worker_sleeps_and_only_for_a_small_share_of_the_latency() {
        let us = Duration::from_micros;
        assert_eq!(sleep_for(us(3200), us(10)), Some(us(90)));
        assert_eq!(sleep_for(us(3200), us(100)), None);
        assert_eq!(sleep_for(us(100), us(0)), None);
        assert_eq!(sleep_for(us(5_000_000), us(0)), Some(us(200)));
    }
}
