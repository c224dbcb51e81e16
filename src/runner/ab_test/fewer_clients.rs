//! Shortens the time slices if the queue of the clients alone makes them too long: first to one round of all clients, and if that gives
//! no verdict, to fewer clients.
//!
//! The speed of a shared machine can halve within a tenth of a second, so servers that take turns more slowly get different machines. A
//! server on this machine is just as saturated by a queue of a few milliseconds.

use std::time::Duration;

use super::Timing;
use super::passes::ROUNDS;
use super::timed::AbRun;
use cachebench_verdicts::SampleExt as _;
use cachebench_verdicts::gate::ab_decision::Verdict;

/// While one client reads its replies, others must keep the server busy.
const CLIENTS_MIN: u32 = 4;
/// The share of a core from which a server counts as saturated. Within a slice, it also waits for the load generator.
const SATURATED: f64 = 1.0 / 3.0;

/// The clients with which slices have about their usual length, if one with all `clients` outlasts a server's share of a pair.
fn reduced(clients: u32, round: Duration) -> Option<u32> {
    let slice = round * ROUNDS;
    let usual = Timing::default();
    let fewer = (f64::from(clients) * usual.slice.div_duration_f64(slice)).ceil() as u32;
    (slice > usual.pair / 2 && clients > CLIENTS_MIN).then_some(fewer.max(CLIENTS_MIN))
}

impl AbRun<'_> {
    /// Call this after a warm-up, with the length of a `round`, in which each client sends one pipeline and gets its replies.
    pub(super) fn choose_rounds(&mut self, round: Duration) {
        // The latency of a running server can be that of its network, which no queue explains.
        let is_local = [self.contest.baseline, self.contest.candidate]
            .iter()
            .all(|plan| !plan.target.is_external());
        // A time limit could end the test before it has replaced the pairs that it drops.
        let is_open = is_local
            && !self.has_time_limit
            && self.contest.timing.slice == Timing::default().slice
            && self.together.len() == 1
            && self.launches == 0
            && self.written_clients.is_none();
        if is_open && reduced(self.load.clients, round).is_some() {
            self.rounds = 1;
        }
    }

    /// Call this after a launch. If single rounds gave no verdict, ends them, and restarts the test of a saturated server with fewer clients.
    pub(super) fn shorten_slices(&mut self) {
        let is_open = self.rounds == 1
            && self.launches == 1
            && self.judgement().overall() == Verdict::CannotTell
            && !self.has_wrong_reply();
        if !is_open {
            return;
        }
        // One pipeline per client gives too few samples to decide on a percentile that is near its tolerance.
        self.rounds = ROUNDS;
        if self.is_saturated()
            && let Some(clients) = reduced(self.load.clients, self.slice)
        {
            self.written_clients = Some(std::mem::replace(&mut self.load.clients, clients));
            self.forget_pairs();
        }
    }

    /// Whether the clients wait for each other. A server with spare time has other reasons to be slow, such as the timeout of BLPOP.
    fn is_saturated(&self) -> bool {
        let shares = self
            .pairs
            .iter()
            .filter_map(|pair| pair.baseline.busy_share());
        shares.sum::<f64>() > SATURATED * self.pairs.len() as f64
    }

    pub(super) fn note_on_clients(&self) -> Option<String> {
        if self.rounds == 1 {
            return Some(format!(
                "The clients of `{}` wait long for their replies, so each filled its pipeline only once in a time slice. The latencies can be \
                 shorter than in a run; --slice 100ms avoids that.",
                self.name
            ));
        }
        Some(format!(
            "`{}` was timed with {} of its {} clients, so its latencies are shorter than in a run. With all, the servers took turns too slowly \
             for a verdict on this machine; --slice 100ms keeps them.",
            self.name, self.load.clients, self.written_clients?
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_clients_of_a_long_queue_are_reduced() {
        let clients =
            |(clients, slice_ms)| reduced(clients, Duration::from_millis(slice_ms) / ROUNDS);
        assert_eq!(
            [(200, 40), (200, 80), (200, 900), (2, 900)].map(clients),
            [None, Some(13), Some(4), None]
        );
    }
}
