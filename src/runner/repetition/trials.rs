//! Sends the trials of a phase that searches for the highest rate. `highest_rate` decides which.

use std::time::Duration;

use super::RepetitionState;
use crate::highest_rate::{Conclusion, History, Judge, warning};
use crate::to_recording::{self, Counters, Seen};
use crate::{Event, PhaseLength, Run, RunEnd};
use cachebench_loadgen::PhaseResult;
use cachebench_model::limits;
use cachebench_model::plan::search::Search;
use cachebench_model::plan::{Action, Load, Phase, PhaseEnd, Rate};
use cachebench_model::recording::bottleneck::Bottleneck;
use cachebench_model::recording::records::{Interval, PhaseRecord};
use cachebench_model::recording::search::{Limit, Purpose, SearchRecord, Trial};
use cachebench_model::recording::stalls::{Stall, Stalls};
use cachebench_model::stats::format;

/// A trial with more requests in flight has this many times as many.
const MORE: u32 = 4;
/// Servers accept this many clients, also if they were started with room for fewer.
const CLIENTS_MAX: u32 = 4000;

/// The results of a trial, which can become those of the phase.
struct Sent {
    phase: Phase,
    driven: PhaseResult,
    seen: Seen,
}

impl Run<'_> {
    /// Runs the phase `index`, whose load is `load`. Its results are those of the trial that confirms the highest rate.
    pub(super) fn search(
        &mut self,
        state: &mut RepetitionState,
        index: usize,
        load: &Load,
        search: &Search,
    ) -> Result<(), RunEnd> {
        let judge = Judge::new(self.plan, search);
        let mut trials = Vec::new();
        let mut kept = None::<(Trial, Sent)>;
        let mut longest_stall = None::<Stall>;
        let mut bottlenecks = Vec::new();
        let mut is_out_of_reach = false;
        let ended_early = loop {
            if is_out_of_reach {
                break None;
            }
            let history = History::new(search, &trials);
            let Some(step) = history.next() else {
                break None;
            };
            let mut own = load_of(step, load, search, state.application.is_some());
            let mut length = own.until.elapsed().unwrap_or(search.trial);
            if step.0 != Purpose::Search && length.as_secs_f64() < history.length_for_stalls_s() {
                length = Duration::from_secs_f64(history.length_for_stalls_s());
                own.until = PhaseEnd::Elapsed(length);
            }
            state.trial = trials.len() as u64 + 1;
            let sent = self.send_trial(state, index, &own, &search.phase, (step.1, length))?;
            if sent.driven.fault.is_some() || sent.driven.interrupted {
                break Some(sent);
            }
            let (record, timeline) = self.record_trial(state, index, &own, &sent);
            let stall = record.stalls.as_ref().and_then(Stalls::longest).cloned();
            is_out_of_reach = trials.is_empty() && judge.is_below_round_trip(&record);
            bottlenecks.push(Bottleneck::of(&record, own.clients));
            let trial = judge.trial(step, length, record, &timeline);
            let deciding = longest_stall
                .into_iter()
                .chain(stall.filter(|_| trial.stalls > 0));
            longest_stall = deciding.max_by(|a, b| a.length_s.total_cmp(&b.length_s));
            trials.push(trial);
            let history = History::new(search, &trials);
            if (kept.as_ref()).is_none_or(|(best, _)| rank(history, &trial) >= rank(history, best))
            {
                kept = Some((trial, sent));
            }
        };
        state.trial = 0;
        let conclusion = ended_early
            .is_none()
            .then(|| History::new(search, &trials).conclusion());
        let (conclusion, bottleneck) =
            explained(conclusion, is_out_of_reach, &trials, &bottlenecks);
        // Trials far above the bandwidth overflow the queue of the link, which says nothing about the server.
        longest_stall.take_if(|_| bottleneck == Some(Bottleneck::Link));
        let Some(sent) = ended_early.or(kept.map(|(_, sent)| sent)) else {
            return Ok(());
        };
        let end = self.keep_phase(state, index, &sent.phase, sent.driven, sent.seen);
        if let Some(record) = state.repetition.phases.last_mut() {
            record.search = Some(SearchRecord {
                bottleneck,
                ..judge.record(trials, conclusion, longest_stall)
            });
        }
        let label = self.label(state.variant);
        self.warn(conclusion.and_then(|one| warning(&label, &search.phase, one)));
        end
    }

    fn record_trial(
        &self,
        state: &RepetitionState,
        index: usize,
        load: &Load,
        sent: &Sent,
    ) -> (PhaseRecord, Vec<Interval>) {
        let Sent {
            phase,
            driven,
            seen,
        } = sent;
        let record = self.record(state, (index, &phase.name), load, driven, seen.clone());
        let intervals = &driven.measured.intervals;
        (
            record,
            to_recording::timeline(index, intervals, driven.began_ns, driven.ended_ns),
        )
    }

    fn send_trial(
        &mut self,
        state: &mut RepetitionState,
        index: usize,
        load: &Load,
        name: &str,
        (rate, length): (f64, Duration),
    ) -> Result<Sent, RunEnd> {
        self.observer.on(Event::PhaseBegan {
            phase: index,
            name: &format!("{name}, trial {} at {}/s", state.trial, format::short(rate)),
            extent: PhaseLength::Seconds(length.as_secs_f64()),
        });
        let phase = Phase::new(name.to_owned(), false, Action::Load(load.clone()));
        let before = Counters::of(&mut state.server);
        let driven = self.drive(state, index, std::slice::from_ref(&phase));
        let driven =
            driven.map_err(|fault| self.fault(state, &format!("phase `{name}`"), &fault))?;
        let mut driven = driven.into_iter().next().ok_or(RunEnd::Interrupted)?;
        state.known = std::mem::take(&mut driven.known);
        state.left_out.clear();
        let mut seen = before.until_now(&mut state.server);
        seen.handshakes = state.handshakes.take();
        Ok(Sent {
            phase,
            driven,
            seen,
        })
    }
}

/// Adds what the server or the network has lacked. `bottlenecks` has one for each of the `trials`.
fn explained(
    conclusion: Option<Conclusion>,
    is_out_of_reach: bool,
    trials: &[Trial],
    bottlenecks: &[Bottleneck],
) -> (Option<Conclusion>, Option<Bottleneck>) {
    match conclusion {
        Some(conclusion) if is_out_of_reach => {
            let limit = Limit::Server;
            (
                Some(Conclusion {
                    limit,
                    ..conclusion
                }),
                Some(Bottleneck::RoundTrip),
            )
        }
        Some(found) if found.limit == Limit::Server => {
            (conclusion, Some(found.bottleneck(trials, bottlenecks)))
        }
        _ => (conclusion, None),
    }
}

/// The trial with the highest rank stands for the phase: the highest confirmed rate, or else the lowest rate that has missed, in a long
/// trial if there is one.
fn rank(history: History<'_>, trial: &Trial) -> (u8, f64) {
    match (trial.purpose, trial.missed) {
        _ if history.confirms(trial) => (3, trial.rate),
        (Purpose::Confirm, Some(_)) => (2, -trial.rate),
        (_, Some(_)) => (1, -trial.rate),
        (_, None) => (0, trial.rate),
    }
}

fn load_of(
    (purpose, rate): (Purpose, f64),
    load: &Load,
    search: &Search,
    has_application: bool,
) -> Load {
    let mut own = load.clone();
    own.pace = match load.pace {
        Rate::Poisson(_) => Rate::Poisson(rate),
        _ => Rate::Constant(rate),
    };
    if purpose == Purpose::Search {
        own.until = PhaseEnd::Elapsed(search.trial);
    }
    // Requests that follow each other may need their connection for themselves, and an application has no pipeline.
    let needs_clients = has_application
        || load.pipeline == 1 && load.operations.iter().any(|one| one.follow.is_some());
    match purpose {
        Purpose::MoreInFlight if needs_clients => {
            own.clients = (load.clients * MORE).min(CLIENTS_MAX).max(load.clients)
        }
        Purpose::MoreInFlight => own.pipeline = (load.pipeline * MORE).min(limits::PIPELINE as u32),
        Purpose::Search | Purpose::Confirm => {}
    }
    own
}
