//! Runs the phases of other repetitions while a spawned server waits for its `settle`.
//!
//! A step is one phase; the first also starts the server, and the last stops it.
//! One thread takes all steps, so there is one load at a time. The first repetition runs alone, and shows how long a step takes. The
//! others run in groups that fit into one `settle` and keep their distance, so that a phase is due when the load before it has ended.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use super::{End, RepetitionState, Sampling};
use crate::concurrency::MEMORY_PARTS;
use crate::{Run, RunEnd};
use cachebench_model::recording::warning::Warning;
use cachebench_support::system::memory_limit;
use cachebench_support::words::counted;

/// The time between the starts of two repetitions, as a multiple of the longest step.
const DISTANCE: f64 = 1.2;

/// A repetition between two of its phases.
struct Waiting {
    state: RepetitionState,
    sampling: Sampling,
    /// Its value of [`Run::begun`].
    begun: u64,
    is_announced: bool,
    next_phase: usize,
    due: Instant,
}

/// The longest step, and the highest RSS of a server, in a group of repetitions.
#[derive(Clone, Copy, Default)]
struct Needed {
    step: Duration,
    bytes: u64,
}

impl Run<'_> {
    /// Runs the repetitions in `order`, each of which is a variant and a number. If one fails, the others of its group that have not
    /// ended are left out.
    pub(crate) fn stagger(&mut self, mut order: VecDeque<(usize, u32)>) -> Result<(), RunEnd> {
        let mut before = None;
        while !order.is_empty() {
            let mut needed = Needed::default();
            let mut group = self.begin_group(&mut order, before, &mut needed)?;
            while let Some(mut one) = group.pop_front() {
                let left = one.due.saturating_duration_since(Instant::now());
                let waited = self.wait(&mut one.state.server, left);
                self.take_step(one, (waited, Instant::now()), &mut group, &mut needed)?;
            }
            before = Some(needed);
        }
        Ok(())
    }

    /// Runs the first phase of as many repetitions as fit, going by what the group `before` has needed.
    fn begin_group(
        &mut self,
        order: &mut VecDeque<(usize, u32)>,
        before: Option<Needed>,
        needed: &mut Needed,
    ) -> Result<VecDeque<Waiting>, RunEnd> {
        let (mut group, mut began) = (VecDeque::<Waiting>::new(), Instant::now());
        let room = memory_limit().unwrap_or(0) / MEMORY_PARTS;
        while let Some(&(variant, number)) = order.front() {
            let servers = group.len() as u64 + 1;
            if let Some(first) = group.front_mut() {
                let Some(Needed { step, bytes }) = before else {
                    break;
                };
                let left = step.mul_f64(DISTANCE).saturating_sub(began.elapsed());
                let fits = Instant::now() + left + step <= first.due
                    && servers.saturating_mul(bytes) <= room;
                // After an interrupt, the next step of the first repetition keeps its results.
                if !fits || self.wait(&mut first.state.server, left).is_err() {
                    break;
                }
            }
            order.pop_front();
            began = Instant::now();
            self.begun += 1;
            self.observer.is_muted = !group.is_empty();
            let state = self.begin(variant, number);
            self.observer.is_muted = false;
            let mut state = state.inspect_err(|_| self.leave_out(&group))?;
            let one = Waiting {
                sampling: self
                    .begin_sampling(&mut state)
                    .inspect_err(|_| self.leave_out(&group))?,
                state,
                begun: self.begun,
                is_announced: group.is_empty(),
                next_phase: 0,
                due: began,
            };
            self.take_step(one, (Ok(()), began), &mut group, needed)?;
        }
        Ok(group)
    }

    /// Runs the next phase of `one`, and ends it or puts it behind the `others`.
    fn take_step(
        &mut self,
        mut one: Waiting,
        (waited, began): (Result<(), RunEnd>, Instant),
        others: &mut VecDeque<Waiting>,
        needed: &mut Needed,
    ) -> Result<(), RunEnd> {
        let (index, hold) = (one.next_phase, |is_held| {
            others
                .iter()
                .for_each(|other| other.sampling.watch.hold(is_held))
        });
        self.select(one.state.variant);
        self.begun = one.begun;
        self.observer.is_muted = !one.is_announced;
        hold(true);
        let result = waited.and_then(|()| self.step(&mut one.state, index));
        hold(false);
        self.observer.is_muted = false;
        if let Some(record) = one.state.repetition.phases.get_mut(index) {
            record.staggered = !others.is_empty();
        }
        match result {
            Ok(next_phase) if next_phase < self.plan.phases.len() => {
                let due = Instant::now() + self.plan.settle;
                others.push_back(Waiting {
                    next_phase,
                    due,
                    ..one
                });
            }
            result => {
                let ended = self.end_waiting(one, result.map(drop));
                needed.bytes = needed
                    .bytes
                    .max(ended.inspect_err(|_| self.leave_out(others))?);
            }
        }
        needed.step = needed.step.max(began.elapsed());
        Ok(())
    }

    /// With only their first phases, these repetitions would distort the figures of their variants.
    fn leave_out(&mut self, group: &VecDeque<Waiting>) {
        let text = format!(
            "the results lack {} that had begun during a `settle` and had not ended",
            counted(group.len() as u64, "repetition")
        );
        self.warn((!group.is_empty()).then(|| Warning::remark(&text)));
    }

    /// Adds a repetition to the recording, and returns the peak RSS of its server.
    fn end_waiting(&mut self, one: Waiting, result: Result<(), RunEnd>) -> Result<u64, RunEnd> {
        let (variant, mut state) = (one.state.variant, one.state);
        if !one.is_announced {
            self.announce_finished(variant, state.number, &state.repetition.phases);
        }
        let result = self.end_sampling(&mut state, one.sampling, result);
        let bytes = state
            .repetition
            .samples
            .iter()
            .map(|one| one.rss_bytes)
            .max();
        let End { repetition, stop } = self.end(state, result);
        self.keep(variant, repetition);
        stop.map_or(Ok(bytes.unwrap_or(u64::MAX)), Err)
    }
}
