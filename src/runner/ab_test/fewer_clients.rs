//! Shortens the time slices if the queue of the clients alone makes them too long: first to one round of all clients, and if that gives
//! no verdict, to fewer clients.
//!
//! The speed of a shared machine can halve within a tenth of a second, so servers that take turns more slowly get different machines. A
//! server on this machine is just as saturated by a queue of a few milliseconds.

use std::time::Duration;

use super::Timing;
use super::early_signs::suggests_more_cpu_time;
use super::passes::ROUNDS;
use super::timed::AbRun;
use cachebench_verdicts::difference::Difference;

/// Reducing so few clients would gain little, and lose all concurrency.
const FEW_CLIENTS: u32 = 4;
/// The share of a core from which a server counts as saturated. Within a slice, it also waits for the load generator.
const SATURATED: f64 = 1.0 / 3.0;

/// The clients with which slices have about their usual length, if one with all `clients` outlasts a server's share of a pair.
fn reduced(clients: u32, round: Duration) -> Option<u32> {
    let slice = round * ROUNDS;
    let usual = Timing::default();
    let fewer = (f64::from(clients) * usual.slice.div_duration_f64(slice)).ceil() as u32;
    (slice > usual.pair / 2 && clients > FEW_CLIENTS).then_some(fewer)
}

/// Such a client needs only one pipeline per time slice, because it never queues behind other clients.
fn is_slow_single_client(clients: u32, round: Duration, slice: Duration) -> bool {
    clients == 1 && round * ROUNDS > slice
}

impl AbRun<'_> {
    /// Call this after a warm-up, with the length of a `round`, in which each client sends one pipeline and gets its replies.
    pub(super) fn choose_rounds(&mut self, round: Duration) {
        // The latency of a running server can be that of its network, which no queue explains.
        let is_local = self
            .contest
            .plans()
            .iter()
            .all(|plan| !plan.target.is_external());
        if !is_local || self.together.len() > 1 || self.launches > 0 {
            return;
        }
        let clients = self.load.clients;
        let slice = self.contest.timing.slice;
        // A time limit could end the test before it has replaced the pairs that it drops.
        let may_reduce = !self.has_time_limit
            && slice == Timing::default().slice
            && self.written_clients.is_none();
        if (may_reduce && reduced(clients, round).is_some())
            || is_slow_single_client(clients, round, slice)
        {
            self.rounds = 1;
        }
    }

    fn cuts_a_queue_short(&self) -> bool {
        self.rounds == 1 && self.load.clients > 1
    }

    /// Call this after a launch. If single rounds gave no verdict, ends them, and restarts the test of a saturated server with fewer clients.
    pub(super) fn shorten_slices(&mut self) {
        let is_open = self.cuts_a_queue_short()
            && self.judgement().overall() == Difference::INCONCLUSIVE
            && !self.has_wrong_reply();
        if !is_open {
            return;
        }
        let is_saturated = self.is_saturated();
        // The suspected regression might show only at full concurrency.
        if is_saturated && suggests_more_cpu_time(&self.pairs, &self.rules) {
            return;
        }
        // One pipeline per client gives too few samples to decide on a percentile that is near its tolerance.
        self.rounds = ROUNDS;
        if is_saturated && let Some(clients) = reduced(self.load.clients, self.slice) {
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
        if self.cuts_a_queue_short() {
            return Some(format!(
                "The clients of `{}` wait long for their replies, so each filled its pipeline only once in a time slice. The latencies can be \
                 shorter than in a run; --slice 100ms avoids that.",
                self.name
            ));
        }
        Some(format!(
            "`{}` was timed with {} of its {} clients, which shortens its latencies and can hide a regression that needs all. With all, the \
             servers took turns too slowly for a verdict on this machine; --slice 100ms keeps them.",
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
            [(200, 40), (200, 80), (200, 900), (5, 900), (4, 900)].map(clients),
            [None, Some(13), Some(2), Some(1), None]
        );
    }

    #[test]
    fn only_a_slow_single_client_needs_no_further_rounds() {
        let is_slow = |(clients, round_ms)| {
            is_slow_single_client(
                clients,
                Duration::from_millis(round_ms),
                Timing::default().slice,
            )
        };
        assert_eq!(
            [(1, 20), (1, 1), (2, 20)].map(is_slow),
            [true, false, false]
        );
    }
}
