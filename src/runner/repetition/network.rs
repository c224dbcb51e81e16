//! Measures the way to the server before a run and during its phases, and adds that to their records.

use std::time::Duration;

use super::RepetitionState;
use crate::distance::{Distance, is_unjudged_warm_up, keeps_its_effect};
use crate::to_recording::{self, Seen};
use crate::{Run, stalls};
use cachebench_loadgen::handshakes::LinkWatch;
use cachebench_loadgen::{Job, PhaseResult};
use cachebench_model::plan::Load;
use cachebench_model::recording::network::{DISTANT_S, Network};
use cachebench_model::recording::records::PhaseRecord;
use cachebench_model::recording::warning::Warning;
use cachebench_targets::{RunningTarget, round_trip};

/// The pipeline that fills the embedded server if speed does not count. Each single request would cost two switches of threads.
const FILL_BATCH: u32 = 32;

impl<'a> Run<'a> {
    /// The idle round trip to the current target, once it has been measured.
    pub(crate) fn round_trip(&self) -> Option<Duration> {
        self.round_trips
            .get(&self.plan.target_name())
            .copied()
            .flatten()
    }

    /// `None` for a server on this machine.
    pub(crate) fn distance(&self) -> Option<Distance<'a>> {
        let round_trip = self.round_trip()?;
        let is_distant = self.plan.target.is_external() && round_trip.as_secs_f64() >= DISTANT_S;
        is_distant.then_some(Distance {
            runs: self.experiment.runs(),
            plan: self.plan,
            round_trip,
        })
    }

    /// Measures the round trip once for each target, so that all its repetitions are sent alike. Without a running `server`, only an
    /// external one can be asked.
    pub(crate) fn measure_round_trip(&mut self, server: Option<&mut RunningTarget>) {
        let plan = self.plan;
        let name = plan.target_name();
        if plan.target.has_virtual_clock() || self.round_trips.contains_key(&name) {
            return;
        }
        let round_trip = match server {
            Some(server) => round_trip::measure(server.control()),
            None => match round_trip::to_endpoint(plan, self.interrupt) {
                // The first repetition tries again.
                None => return,
                measured => measured,
            },
        };
        if round_trip.is_none() {
            self.warn([Warning::remark(&format!(
                "{name} did not answer PING before the run, so its round trip is unknown: requests are not batched, and the report cannot \
                 tell whether the network was the limit"
            ))]);
        }
        self.round_trips.insert(name, round_trip);
    }

    /// Says what the distance to the servers means for this run, before it begins.
    pub(crate) fn look_at_distances(&mut self) {
        let mut farthest = None;
        let mut length_s = 0.0;
        let mut has_batches = false;
        for variant in 0..self.variants.len() {
            self.select(variant);
            self.measure_round_trip(None);
            if let Some(distance) = self.distance() {
                let goals = distance.plan.own_expectations();
                self.warn(goals.filter_map(|goal| distance.out_of_reach(goal)));
                farthest = farthest.max(Some(distance.round_trip));
                has_batches |= !self.judges_speed
                    && (0..self.plan.phases.len())
                        .any(|index| self.batch(index, distance.highest_limit()).is_some());
                length_s += distance.run_length_s(self.judges_speed);
            }
        }
        if let Some(round_trip) = farthest {
            self.observer
                .observer
                .on_distance(round_trip.as_secs_f64(), length_s, has_batches);
        }
    }

    /// The pipeline depth that replaces the one of the phase `index`.
    pub(crate) fn batch(&self, index: usize, maxmemory_bytes: u64) -> Option<u32> {
        if !self.may_batch {
            return None;
        }
        let is_fill = index == 0 && self.plan.first_fill().is_some();
        if is_fill && !self.judges_speed && self.takes_turns() && keeps_its_effect(self.plan, 0) {
            return Some(FILL_BATCH);
        }
        self.distance()?
            .batch(index, self.judges_speed, maxmemory_bytes)
    }

    /// Gives the `jobs` of the phase `index` their batches and their clients.
    pub(super) fn adapt_to_distance(
        &self,
        jobs: &mut [Job<'_>],
        index: usize,
        maxmemory_bytes: u64,
    ) {
        if !self.may_batch {
            return;
        }
        let distance = self.distance();
        for job in jobs {
            job.batch = self.batch(index, maxmemory_bytes);
            job.fewer_clients = distance.and_then(|distance| distance.fewer_clients(index));
        }
    }

    /// A server needs memory for each connection, so there are no handshakes where only the keys count.
    pub(super) fn link_watch(&self, state: &RepetitionState, index: usize) -> Option<LinkWatch> {
        let is_wanted = self.judges_speed
            && self.plan.target.is_external()
            && !is_unjudged_warm_up(self.plan, index);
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
        record.batched = self.takes_turns() && is_log
            || batch.is_some() && !is_unjudged_warm_up(self.plan, index);
        if let Some((timeline, trace)) =
            record.cache_timeline.as_mut().zip(load.recorded.as_deref())
            && let Some(tick_s) = self.traces.tick_s(trace)
        {
            timeline.fit_to_ticks(
                tick_s,
                load.until
                    .elapsed()
                    .map_or(f64::INFINITY, |length| length.as_secs_f64()),
            );
        }
        stalls::add_to(&mut record, driven, &state.nodes());
        record
    }
}
