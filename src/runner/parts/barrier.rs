//! Lets all parts start a phase at the same time, and finds parts that are gone.
//!
//! Every part writes which step of the run it has reached. When all have reached a step, part 1 writes a common start,
//! which is a little ahead, so that all parts have read it before. A part that gives no sign of life for
//! [`SILENCE`] is lost: the others continue without it.

use std::thread;
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use super::meeting_server::Key;
use super::server_clock::ServerClock;
use super::{LostPart, Meeting, PartsError, name};

/// Time without a sign of life after which a part is lost.
pub(super) const SILENCE: Duration = Duration::from_secs(10);
/// How long a part must seem to be lost. If the meeting server was restarted, it may have lost the last signs of life, and
/// new ones come twice a second.
const DOUBT: Duration = Duration::from_secs(2);
/// Shortest and longest time between two looks of a waiting part at what the others have done.
const LOOK: Duration = Duration::from_millis(5);
const LOOK_MAX: Duration = Duration::from_millis(50);
/// Number of looks between two checks whether part 1 is alive.
const LOOKS_PER_CHECK: u32 = 10;
/// How far the common start is ahead when part 1 decides it, besides the time in which the others read it. They look at least
/// every [`LOOK_MAX`].
const AHEAD: Duration = Duration::from_millis(100);
/// The field that tells that all parts are there, and the run has begun.
pub(super) const BEGUN: &str = "begun";
/// The field with the reason why a run ends early.
pub(super) const STOP: &str = "stop";
/// Number of steps per repetition.
const STEPS: u64 = 1_000_000;

/// A point of the run at which the parts wait for each other: the number of the repetition, counted from 1 over all
/// variants, and a number that rises within the repetition.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Step {
    /// Number of repetitions that have begun, over all variants.
    pub repetition: u64,
    /// Number of the step in the repetition: 0 for its start, [`END`] for the end.
    pub place: u64,
}

/// The last step of a repetition: the results of the part are at the meeting server.
pub const END: u64 = STEPS - 1;
/// The last step of the run: part 1 has everything that it needs from the others.
const LEAVE: Step = Step {
    repetition: u32::MAX as u64,
    place: 0,
};

impl Step {
    fn number(self) -> u64 {
        self.repetition
            .saturating_mul(STEPS)
            .saturating_add(self.place)
    }
}

/// Why a run ends before its end, as told to all parts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Stop {
    /// Whether an error is the reason, and not the user.
    pub(super) is_failure: bool,
    /// The reason for the user.
    pub(super) text: String,
}

impl Stop {
    pub(super) fn json(is_failure: bool, text: String) -> String {
        serde_json::to_string(&Self { is_failure, text }).unwrap_or_default()
    }
}

/// Returns the time until the next look of a part that waits since `began`. It rises, because many waiting parts on the
/// machine of a working one would slow it down.
pub(super) fn until_next_look(began: Instant) -> Duration {
    (began.elapsed() / 8).clamp(LOOK, LOOK_MAX)
}

/// The field that tells part `rank` why the others continue without it.
pub(super) fn lost_field(rank: u32) -> String {
    format!("lost:{rank}")
}

impl Meeting {
    /// Waits until all parts have reached `step`. Returns the common start of what follows.
    ///
    /// # Errors
    ///
    /// When the run has ended early, part 1 or the meeting server is gone, or the user has stopped this part.
    pub(crate) fn start_together(&mut self, step: Step) -> Result<Instant, PartsError> {
        self.clock = ServerClock::read(&mut self.server)?;
        let start = self.continue_together(step)?;
        // A part that has failed has reached every step.
        self.check_stop()?;
        Ok(start)
    }

    /// Like [`Self::start_together`], but without a new comparison of the clocks, so that times before and after this step can be
    /// compared between the parts.
    ///
    /// # Errors
    ///
    /// See [`Self::start_together`].
    pub(crate) fn continue_together(&mut self, step: Step) -> Result<Instant, PartsError> {
        self.reach(step)?;
        if !self.is_first() {
            return self.follow(step);
        }
        self.await_parts(step, true)?;
        let ahead = AHEAD + 2 * self.clock_error();
        let start_us = self.clock.now_us() + ahead.as_micros() as u64;
        let field = step.number().to_string();
        self.server
            .set(Key::Verdicts, &field, &start_us.to_string())?;
        Ok(self.clock.moment(start_us))
    }

    /// Tells the others that this part has reached `step`, without waiting for them.
    ///
    /// # Errors
    ///
    /// When the meeting server cannot be used.
    pub fn reach(&mut self, step: Step) -> Result<(), PartsError> {
        let (rank, step) = (self.rank.to_string(), step.number().to_string());
        self.server.set(Key::Steps, &rank, &step)
    }

    /// Waits until all other parts have reached `step`, and finds out which are lost. If the run `may_stop`, an interrupt
    /// ends the waiting. Only part 1 calls this.
    ///
    /// # Errors
    ///
    /// See [`Self::start_together`].
    pub(crate) fn await_parts(&mut self, step: Step, may_stop: bool) -> Result<(), PartsError> {
        let began = Instant::now();
        loop {
            let (steps, beats) = (
                self.server.by_rank(Key::Steps)?,
                self.server.by_rank(Key::Beats)?,
            );
            let mut is_complete = true;
            for rank in 1..self.size() {
                let reached = steps.get(&rank).and_then(|step| step.parse::<u64>().ok());
                if self.is_lost(rank) || reached.is_some_and(|reached| reached >= step.number()) {
                    continue;
                }
                let beat_us = beats.get(&rank).and_then(|beat| beat.parse::<u64>().ok());
                is_complete &= self.notice_silence(rank, beat_us.unwrap_or(0))?;
            }
            if is_complete {
                return Ok(());
            }
            if may_stop {
                self.check_stop()?;
            }
            thread::sleep(until_next_look(began));
        }
    }

    /// Records part `rank` as lost if its last sign of life is too old. Returns whether it is lost.
    fn notice_silence(&mut self, rank: u32, beat_us: u64) -> Result<bool, PartsError> {
        let silent_us = self.clock.now_us().saturating_sub(beat_us);
        if u128::from(silent_us) < SILENCE.as_micros() {
            self.silent.remove(&rank);
            return Ok(false);
        }
        let since = self.silent.entry(rank).or_insert_with(Instant::now);
        if since.elapsed() < DOUBT {
            return Ok(false);
        }
        let why = format!(
            "part 1 has not heard from this part, {}, for {SILENCE:?} and continues without it; use a machine that is not overloaded, and \
             check the network between it and the meeting server {}",
            name(rank, self.size()),
            self.server.url()
        );
        self.leave_out(rank, &why)?;
        self.lost.push(LostPart {
            rank,
            heard: self.clock.moment(beat_us),
        });
        Ok(true)
    }

    /// Tells part `rank` that part 1 does not have its results, and `why`, so that it saves them itself.
    pub(super) fn leave_out(&mut self, rank: u32, why: &str) -> Result<(), PartsError> {
        self.server.set(Key::Verdicts, &lost_field(rank), why)
    }

    /// Waits for the decision of part 1 about `step`.
    fn follow(&mut self, step: Step) -> Result<Instant, PartsError> {
        let (field, lost_field) = (step.number().to_string(), lost_field(self.rank));
        let (began, mut alone_since) = (Instant::now(), None);
        for look in 1_u32.. {
            // Part 1 ends its session after its last decision, so the decision is read after the session.
            if look % LOOKS_PER_CHECK == 0 {
                alone_since = match self.server.is_session_open()? {
                    true => None,
                    false => alone_since.or_else(|| Some(Instant::now())),
                };
                // A meeting server that was restarted may have forgotten it.
                self.reach(step)?;
            }
            let is_alone = alone_since.is_some_and(|since| since.elapsed() >= DOUBT);
            let found = self.server.get(Key::Verdicts, &[&field, &lost_field])?;
            let (start, lost) = match found.as_slice() {
                [start, lost] => (start, lost),
                _ => (&None, &None),
            };
            if let Some(why) = lost {
                return Err(PartsError::Ended(why.clone()));
            }
            if let Some(start) = start {
                return Ok(self.clock.moment(start.parse().unwrap_or(0)));
            }
            if step != LEAVE {
                self.check_stop()?;
            }
            if is_alone {
                return Err(PartsError::Ended(format!(
                    "{} has not been heard of for {SILENCE:?}, so the run ends; look for the reason there, and run the workload again",
                    self.describe(0)
                )));
            }
            thread::sleep(until_next_look(began));
        }
        Err(PartsError::Interrupted)
    }

    /// Returns an error if this or another part ends the run.
    fn check_stop(&mut self) -> Result<(), PartsError> {
        // The heartbeat also sets the flag when another part has ended the run, so the reason is read after the flag.
        let is_stopped = self.interrupt.is_stopped();
        match self.stop_reason()? {
            Some(Stop { is_failure, text }) if is_failure => Err(PartsError::Ended(text)),
            Some(_) => Err(PartsError::Interrupted),
            None if is_stopped => Err(PartsError::Interrupted),
            None => Ok(()),
        }
    }

    fn stop_reason(&mut self) -> Result<Option<Stop>, PartsError> {
        let found = self.server.get(Key::Verdicts, &[STOP])?;
        let text = found.into_iter().flatten().next();
        Ok(text.and_then(|text| serde_json::from_str(&text).ok()))
    }

    /// Returns the error of another part that has ended the run, if there was one.
    pub fn failure(&mut self) -> Option<String> {
        let stop = self.stop_reason().ok().flatten()?;
        stop.is_failure.then_some(stop.text)
    }

    /// Ends the run for all parts, because of the error `text` of this part. The first error counts. A part that was declared
    /// lost ends alone, because the others continue without it.
    pub fn fail(&mut self, text: &str) {
        let lost = self.server.get(Key::Verdicts, &[&lost_field(self.rank)]);
        if lost.is_ok_and(|found| found.iter().any(Option::is_some)) {
            return;
        }
        let stop = Stop::json(true, text.to_owned());
        // If the meeting server is gone, the other parts notice that themselves.
        let _ = self.server.set_once(Key::Verdicts, STOP, &stop);
    }

    /// Ends the meeting. Part 1 lets the others go, and they wait for that.
    ///
    /// # Errors
    ///
    /// When part 1 or the meeting server is gone, so that nobody has the results of this part.
    pub fn leave(&mut self) -> Result<(), PartsError> {
        if !self.is_first() {
            self.reach(LEAVE)?;
            self.follow(LEAVE)?;
            self.has_ended = true;
            return Ok(());
        }
        self.has_ended = true;
        self.heartbeat = None;
        let now = self.clock.now_us().to_string();
        let step = LEAVE.number().to_string();
        self.server.set(Key::Verdicts, &step, &now)?;
        self.server.end_session()
    }
}
