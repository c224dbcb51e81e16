//! Watches the way to the server during a phase, and adds what it has seen to the record of the phase.

use super::RepetitionState;
use crate::distance::is_preparation;
use crate::to_recording::{self, Seen};
use crate::{Run, stalls};
use cachebench_loadgen::PhaseResult;
use cachebench_loadgen::handshakes::LinkWatch;
use cachebench_model::plan::Load;
use cachebench_model::recording::network::Network;
use cachebench_model::recording::records::PhaseRecord;

impl Run<'_> {
    /// A server needs memory for each connection, so there are no handshakes where only the keys count.
    pub(super) fn link_watch(&self, state: &RepetitionState, index: usize) -> Option<LinkWatch> {
        let is_wanted = self.judges_speed
            && self.plan.target.is_external()
            && !is_preparation(self.plan, index);
        let round_trip = state.round_trip?;
        is_wanted.then(|| LinkWatch::new(state.server.access(), round_trip))
    }

    /// The record of the phase `index`, or of one of its trials, with its stalls.
    pub(super) fn record(
        &self,
        state: &RepetitionState,
        (index, name): (usize, &str),
        load: &Load,
        driven: &PhaseResult,
        seen: Seen,
    ) -> PhaseRecord {
        let handshakes = seen.handshakes.clone();
        let mut record = to_recording::phase(name, load, self.plan, driven, seen);
        let batch = self.batch(index, state.evicting_limit());
        record.network = state.round_trip.map(|round_trip| Network {
            round_trip_s: round_trip.as_secs_f64(),
            batch,
            queue_s: handshakes.and_then(|handshakes| handshakes.queue_s(&record)),
        });
        let is_log = load.recorded.as_ref().is_some_and(|trace| trace.is_log());
        record.batched = self.takes_turns() && is_log || batch.is_some() && !self.judges_speed;
        stalls::add_to(&mut record, driven, &state.nodes());
        record
    }
}
