//! What differs in a repetition if several parts run it together. Part 1 does everything that must be done once: it starts
//! and clears the server, reads INFO, lets events happen, and looks up the surviving keys. The others only send their
//! requests, and hand in their results.

use std::cell::{Cell, RefCell};
use std::time::{Duration, Instant};

use super::super::warnings;
use super::super::{Event, Run, RunEnd, RunError};
use super::{RepetitionState, record_slot_load};
use crate::parts::{Contribution, END, LostPart, Meeting, PartsError, Step};
use cachebench_loadgen::StopFlag;
use cachebench_model::recording::merge::add_repetition;
use cachebench_model::recording::records::PhaseRecord;
use cachebench_model::recording::warning::{Kind, Warning};
use cachebench_model::stats::format::seconds;
use cachebench_targets::RunningTarget;

/// Largest difference between the clocks of two parts without a remark. LRU clocks of servers tick once a second.
const CLOCK_ERROR_MAX: Duration = Duration::from_millis(50);

/// Largest delay of a phase in one part without a warning. Opening thousands of connections takes some time.
const LATE_START: Duration = Duration::from_millis(500);

impl From<PartsError> for RunEnd {
    fn from(error: PartsError) -> Self {
        match error {
            PartsError::Interrupted => Self::Interrupted,
            error => Self::Failed(RunError::Parts(error.to_string())),
        }
    }
}

/// How often the parts wait for each other in a phase: before it starts and, if it has subscribers, also when all of them have subscribed
/// and when all messages are published.
const STEPS_PER_PHASE: u64 = 3;

/// Returns the step of the repetition at which the phase `index` starts.
pub(super) fn start_of(index: usize) -> u64 {
    index as u64 * STEPS_PER_PHASE + 1
}

/// Lets the parts wait for each other during a phase with subscribers.
pub(super) struct OtherParts<'a> {
    parts: RefCell<&'a mut Meeting>,
    /// The last step that all parts have reached.
    step: Cell<Step>,
    /// When the parts began to publish.
    start: Cell<Option<Instant>>,
    interrupt: &'a StopFlag,
}

impl<'a> OtherParts<'a> {
    /// The other parts after the start of the phase `index` of the repetition number `repetition`.
    pub(super) fn new(
        parts: &'a mut Meeting,
        (repetition, index): (u64, usize),
        interrupt: &'a StopFlag,
    ) -> Self {
        let place = start_of(index);
        Self {
            parts: RefCell::new(parts),
            step: Cell::new(Step { repetition, place }),
            start: Cell::new(None),
            interrupt,
        }
    }

    /// Waits until all parts have reached the next step, and returns the moment at which they continue. If the run has ended, stops this
    /// part. The next common start then says why.
    pub(super) fn meet(&self) -> Option<Instant> {
        let last = self.step.get();
        let place = last.place + 1;
        self.step.set(Step { place, ..last });
        let met = self.parts.borrow_mut().continue_together(self.step.get());
        match met {
            Ok(moment) => {
                self.start.set(self.start.get().or(Some(moment)));
                Some(moment)
            }
            Err(_) => {
                self.interrupt.pull();
                None
            }
        }
    }

    /// Returns when the parts began to publish.
    pub(super) fn start(&self) -> Option<Instant> {
        self.start.get()
    }
}

impl Run<'_> {
    /// Whether this process does what must be done once. Without other parts, it always does.
    pub(in super::super) fn is_first(&self) -> bool {
        self.parts.as_ref().is_none_or(|parts| parts.is_first())
    }

    /// Begins a repetition in a part that is not the first: connects to the server, which part 1 prepares.
    pub(super) fn attach(
        &mut self,
        variant: usize,
        number: u32,
    ) -> Result<RepetitionState, RunEnd> {
        self.select(variant);
        let mut server = RunningTarget::attach_to(self.plan, self.interrupt)
            .map_err(|error| self.stop(error))?;
        self.measure_round_trip(Some(&mut server));
        if self.server().is_none() {
            let described = server
                .identify(&self.plan.target)
                .map_err(|error| self.stop(error))?;
            self.observer.on(Event::Connected { server: &described });
            self.servers.insert(self.target, described);
        }
        self.announce(variant, number);
        let origin = self.meet(0)?.unwrap_or_else(Instant::now);
        // Part 1 has deleted the keys of earlier runs by now.
        self.guard(&mut server).map_err(|error| self.stop(error))?;
        Ok(self.state(variant, number, server, origin))
    }

    /// Waits until all parts have reached the same place in the repetition. Returns their common start, or none without
    /// other parts.
    pub(super) fn meet(&mut self, place: u64) -> Result<Option<Instant>, RunEnd> {
        let step = Step {
            repetition: self.begun,
            place,
        };
        let Some(parts) = self.parts.as_mut() else {
            return Ok(None);
        };
        let start = parts.start_together(step)?;
        match parts.lost().first() {
            Some(lost) if place == 0 => Err(RunEnd::Failed(RunError::Parts(format!(
                "{} was lost before the first phase; look for the reason there, and start all parts again",
                parts.describe(lost.rank)
            )))),
            _ => Ok(Some(start)),
        }
    }

    /// Notes in the records since the phase `index` that the other parts received the rest of the messages, and how exactly the times
    /// between the parts are known.
    pub(super) fn note_other_subscribers(&mut self, state: &mut RepetitionState, index: usize) {
        let phases = state.repetition.phases.iter_mut().skip(index);
        let published: Vec<_> = phases.filter_map(|phase| phase.fan_out.as_mut()).collect();
        let Some(parts) = self.parts.as_mut().filter(|_| !published.is_empty()) else {
            return;
        };
        // Without the meeting server, the next step fails.
        let error = parts.error_since_start().ok();
        for deliveries in published {
            deliveries.clock_error_s = error.map(|error| error.as_secs_f64());
            deliveries.balance(true);
        }
    }

    /// Runs the phases of a repetition in a part that is not the first, and hands in what part 1 needs.
    pub(super) fn run_as_part(&mut self, state: &mut RepetitionState) -> Result<(), RunEnd> {
        let result = self.phases(state);
        self.record_outages(state);
        record_slot_load(state);
        self.hand_in(state)?;
        let Some(parts) = self.parts.as_mut() else {
            return result;
        };
        parts.hand_in_history(&state.known, self.plan.keys.count)?;
        parts.reach(Step {
            repetition: self.begun,
            place: END,
        })?;
        result
    }

    /// Writes the results so far to the meeting server, if this is not the first part.
    pub(super) fn hand_in(&mut self, state: &RepetitionState) -> Result<(), RunEnd> {
        let Some(parts) = self.parts.as_mut().filter(|parts| !parts.is_first()) else {
            return Ok(());
        };
        parts.submit(&Contribution {
            number: self.begun,
            repetition: state.repetition.clone(),
            taken: state.taken.clone(),
            warnings: self.warnings.clone(),
        })?;
        Ok(())
    }

    /// Waits for the results of the other parts, and adds them to those of part 1. If some are missing, the repetition is only kept if
    /// it is the first one: next to complete ones, its lower load would look like a slow server.
    pub(super) fn gather(&mut self, state: &mut RepetitionState) -> Result<(), RunEnd> {
        let gathered = self.add_other_parts(state);
        let has_others = self.parts.as_ref().is_some_and(|parts| parts.size() > 1);
        if gathered.is_err() && has_others && self.begun > 1 {
            state.is_left_out = true;
            let text = format!(
                "repetition {} is left out, because the results of other parts are missing; run the workload again",
                state.number + 1
            );
            self.warn([Warning::new(Kind::RepetitionLeftOut, text)
                .at(&self.label(state.variant), None)
                .spoiling(&[])]);
        }
        gathered
    }

    fn add_other_parts(&mut self, state: &mut RepetitionState) -> Result<(), RunEnd> {
        let Some(parts) = self.parts.as_mut() else {
            return Ok(());
        };
        let step = Step {
            repetition: self.begun,
            place: END,
        };
        parts.await_parts(step, false)?;
        let (mut told, mut missing, mut ended) = (Vec::new(), Vec::new(), Vec::new());
        for rank in 1..parts.size() {
            let (known, count) = (&mut state.known, self.plan.keys.count);
            let Some(contribution) = parts.results_of(rank, self.begun, known, count)? else {
                if !parts.is_lost(rank) {
                    parts.report_missing(rank)?;
                    missing.push(parts.describe(rank));
                }
                continue;
            };
            add_repetition(self.plan, &mut state.repetition, &contribution.repetition)
                .map_err(|error| RunEnd::Failed(RunError::Target(error.to_string())))?;
            ended.push(contribution.repetition.phases.len());
            add_taken(&mut state.taken, &contribution.taken);
            told.extend(
                contribution
                    .warnings
                    .into_iter()
                    .map(|one| one.coming_from(&parts.describe(rank))),
            );
        }
        if !parts.lost().is_empty() {
            // The requests of a lost part are unknown, so its increments would look like duplicates.
            state.known.applied_writes = None;
            if let Some(journal) = state.known.journal() {
                journal.give_up();
            }
        }
        for (index, phase) in state.repetition.phases.iter_mut().enumerate() {
            let in_phase = ended.iter().filter(|phases| **phases > index).count() as u32 + 1;
            if let Some(deliveries) = &mut phase.fan_out {
                deliveries.balance(in_phase < parts.size());
            }
        }
        let clock_error = parts.clock_error();
        self.warn(told);
        let is_vague = self.plan.survival.probe && clock_error > CLOCK_ERROR_MAX;
        self.warn(is_vague.then(|| {
            Warning::remark(&format!(
                "the order of accesses from different parts is known only to within {}, so survival by last access and the agreement \
                 with LRU are as exact as that. Use a meeting server that is closer to all parts",
                seconds(clock_error.as_secs_f64())
            ))
        }));
        let label = self.label(state.variant);
        for phase in &state.repetition.phases {
            self.warn(warnings::of_requests(&label, phase));
        }
        if missing.is_empty() {
            return Ok(());
        }
        Err(RunEnd::Failed(RunError::Parts(format!(
            "the meeting server has lost results of {}, because it was restarted or reached its `maxmemory`, so they are missing in the \
             report; run the workload again with a meeting server that runs until the end and evicts no keys",
            missing.join(", ")
        ))))
    }

    /// Returns a warning if this process began a phase clearly later than the other parts, `began` after the start of the
    /// repetition.
    pub(super) fn late_start(
        &self,
        state: &RepetitionState,
        phase: &str,
        began: Duration,
    ) -> Option<Warning> {
        let (parts, start) = (self.parts.as_ref()?, state.start?);
        let late = began.saturating_sub(start.saturating_duration_since(state.origin));
        if late < LATE_START {
            return None;
        }
        let text = format!(
            "phase `{phase}` began {} later in this part than agreed, so the parts did not send their load at the same time; use a \
             machine that is not overloaded, and do not suspend the process",
            seconds(late.as_secs_f64())
        );
        let warning = Warning::new(Kind::LateStart, text);
        Some(match parts.is_first() {
            true => warning.coming_from(&parts.own_name()),
            false => warning,
        })
    }

    /// Returns warnings about a phase of this process. In several parts, each warns only about its own load generator, and
    /// part 1 warns about the requests of all parts together.
    pub(super) fn phase_warnings(&self, label: &str, record: &PhaseRecord) -> Vec<Warning> {
        match &self.parts {
            // A search says itself whether the load generator was its limit.
            None if self.plan.search(&record.name).is_some() => {
                warnings::of_requests(label, record)
            }
            None => warnings::phase(label, record),
            Some(parts) if parts.is_first() => warnings::of_generator(label, record)
                .into_iter()
                .map(|warning| warning.coming_from(&parts.describe(0)))
                .collect(),
            Some(_) => warnings::of_generator(label, record),
        }
    }

    /// Returns an error if a part was lost. Later repetitions would have too few requests, so the run ends.
    pub(super) fn all_parts_there(&self, state: &RepetitionState) -> Result<(), RunEnd> {
        let Some(parts) = &self.parts else {
            return Ok(());
        };
        let lost: Vec<String> = parts
            .lost()
            .iter()
            .map(|lost| format!("{} {}", parts.describe(lost.rank), last_heard(state, lost)))
            .collect();
        if lost.is_empty() {
            return Ok(());
        }
        Err(RunEnd::Failed(RunError::Parts(format!(
            "{}. The results contain everything from the other parts, but of a lost part only the phases that it had completed, and \
             survival does not know which keys it used. Look for the reason on its machine, and run the workload again",
            lost.join("; ")
        ))))
    }
}

/// Says when a part was heard of last, as in `was last heard 3.2 s after the start, in phase `mix``.
fn last_heard(state: &RepetitionState, lost: &LostPart) -> String {
    let at_s = lost
        .heard
        .saturating_duration_since(state.origin)
        .as_secs_f64();
    let phases = &state.repetition.phases;
    let phase = phases.iter().rev().find(|phase| phase.started_s <= at_s);
    let place = phase.map_or_else(String::new, |phase| format!(", in phase `{}`", phase.name));
    format!("was last heard {at_s:.1} s after the start of the repetition{place}")
}

/// Adds the number of requests of each worker.
fn add_taken(mine: &mut Vec<Vec<u64>>, theirs: &[Vec<u64>]) {
    mine.resize(mine.len().max(theirs.len()), Vec::new());
    for (mine, theirs) in mine.iter_mut().zip(theirs) {
        crate::slot_load::add(mine, theirs);
    }
}
