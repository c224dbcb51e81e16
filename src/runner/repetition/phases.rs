//! Runs the phases of a repetition, and records their results.

use std::thread;
use std::time::{Duration, Instant};

use super::in_parts::{OtherParts, start_of};
use crate::live_checks::LiveChecks;
use cachebench_loadgen::Job;
use cachebench_loadgen::handshakes::LinkWatch;

use crate::events::{of_cluster, with_events};
use crate::last_second::LastSecond;
use crate::node_figures::NodeFigures;
use crate::outages::{self, Sightings};
use crate::slot_load::SlotLoad;
use crate::threads::needs_one_core;
use crate::to_recording::{Counters, Seen};
use crate::unclear_reads::ServerReads;
use crate::{
    Event, PhaseLength, Progress, Run, RunEnd, RunError, detect_cluster, to_recording, warnings,
};
use cachebench_loadgen::{LoadError, PhaseProgress, PhaseResult, Share, TraceReplay, run_share};
use cachebench_model::plan::{Action, Capacity, Phase, PhaseEnd};
use cachebench_model::plan::{ApplicationAction, ClusterAction, Plan};
use cachebench_model::recording::counts::Portion;
use cachebench_model::recording::warning::{Kind, Warning};
use cachebench_targets::calibrate_maxmemory::calibrated_start;
use cachebench_targets::{RunningTarget, SharedCore};
use cachebench_traffic::phase::own_data::OwnData;

use super::RepetitionState;
use super::jobs::{jobs, replaying};
use super::state::node_name;
use super::{guarded, initial_keys};

/// Time between two checks during a pause whether the user has stopped the run.
const TICK: Duration = Duration::from_millis(100);

impl Run<'_> {
    pub(super) fn phases(&mut self, state: &mut RepetitionState) -> Result<(), RunEnd> {
        let mut index = 0;
        while index < self.plan.phases.len() {
            if index > 0 {
                self.wait(&mut state.server, self.plan.settle)?;
            }
            index = self.step(state, index)?;
        }
        Ok(())
    }

    /// Runs the phase `index` and those beside it. Returns the index of the next phase.
    pub(super) fn step(
        &mut self,
        state: &mut RepetitionState,
        index: usize,
    ) -> Result<usize, RunEnd> {
        let rest = self.plan.phases.get(index..).unwrap_or_default();
        let together = rest
            .chunk_by(|_, next| next.beside)
            .next()
            .unwrap_or_default();
        let waited = guarded::waited(&state.server);
        let ended = self.together(state, index, together);
        self.look_at_allowance(state, index, waited, ended)?;
        Ok(index + together.len())
    }

    /// Runs the phases that start together with the phase `index`. Usually this is a single phase.
    pub(crate) fn together(
        &mut self,
        state: &mut RepetitionState,
        index: usize,
        phases: &[Phase],
    ) -> Result<(), RunEnd> {
        let names: Vec<&str> = phases.iter().map(|phase| phase.name.as_str()).collect();
        self.observer.on(Event::PhaseBegan {
            phase: index,
            name: &names.join(" + "),
            extent: extent(phases),
        });
        state.following.enter(index..index + phases.len());
        let result = match phases {
            [
                Phase {
                    name,
                    action: Action::Pause(length),
                    ..
                },
            ] => self.pause(state, index, name, *length),
            loads => {
                // A failure must not make the clean-up overlook these keys.
                state.has_uncounted |= loads
                    .iter()
                    .filter_map(Phase::load)
                    .any(|load| load.reacts());
                initial_keys::load(
                    self.plan,
                    self.traces,
                    state,
                    index..index + loads.len(),
                    self.interrupt,
                )
                .map_err(|fault| {
                    self.fault(state, "the loading of the log's initial keys", &fault)
                })?;
                self.watching_reads(state, loads, |run, state| {
                    run.checked_load(state, index, loads)
                })
            }
        };
        let ended = (index..).zip(state.repetition.phases.iter().skip(index));
        for (phase, record) in ended {
            self.observer.on(Event::PhaseEnded { phase, record });
        }
        result?;
        let checked = super::preparation::check(self.plan, state, index, phases);
        self.warn(checked.map_err(|why| RunEnd::Failed(RunError::Target(why)))?);
        Ok(())
    }

    fn pause(
        &mut self,
        state: &mut RepetitionState,
        index: usize,
        name: &str,
        length: Duration,
    ) -> Result<(), RunEnd> {
        // A part without clients in the phase before has ended it at once.
        if let Some(start) = self.meet(start_of(index))? {
            thread::sleep(start.saturating_duration_since(Instant::now()));
        }
        let began = state.origin.elapsed();
        let result = self.wait(&mut state.server, length);
        let elapsed = state.origin.elapsed().saturating_sub(began);
        state.repetition.phases.push(to_recording::pause(
            name,
            began.as_secs_f64(),
            elapsed.as_secs_f64(),
        ));
        result
    }

    /// Like [`Self::load`], with the lengths of collections and the conditions of `stop_if`.
    fn checked_load(
        &mut self,
        state: &mut RepetitionState,
        index: usize,
        phases: &[Phase],
    ) -> Result<(), RunEnd> {
        if self.is_first() {
            self.checks = LiveChecks::begin(
                self.plan,
                index..index + phases.len(),
                state.server.access(),
                state.origin,
            );
        }
        let result = self.load(state, index, phases);
        let checks = std::mem::take(&mut self.checks);
        let crossed = checks.crossed.clone();
        self.warn(checks.end(&mut state.repetition.phases));
        crossed.map_or(result, |why| {
            let names: Vec<&str> = phases.iter().map(|phase| phase.name.as_str()).collect();
            let (names, label) = (names.join(" + "), self.label(state.variant));
            Err(RunEnd::Failed(RunError::Target(format!(
                "phase `{names}` of `{label}`: {why}"
            ))))
        })
    }

    fn load(
        &mut self,
        state: &mut RepetitionState,
        index: usize,
        phases: &[Phase],
    ) -> Result<(), RunEnd> {
        let Some(first) = phases.first() else {
            return Ok(());
        };
        if let Some(accesses) = &mut state.known.accesses {
            accesses.has_flood_begun |= phases.iter().any(|phase| phase.is_flood);
        }
        if let Some(applied_writes) = &mut state.known.applied_writes {
            applied_writes.begin_group(index);
        }
        if let (Some(search), Some(load)) = (self.plan.search(&first.name), first.load()) {
            return self.search(state, index, load, search);
        }
        if matches!(self.plan.capacity, Capacity::Keys(_)) && !self.plan.target.is_embedded() {
            // Redis 7 frees the buffer of an idle connection, which would make room for more keys than in the calibration. A
            // server that does not answer is reported by the phase.
            let _ = state.server.control().ask::<()>(&["PING"]);
        }
        let reads = ServerReads::for_phases(phases, &mut state.server);
        let before = Counters::of(&mut state.server);
        state.start = self.meet(start_of(index))?;
        let parts = self.parts.as_ref().zip(state.start);
        state.subscribers = parts.map(|(parts, start)| parts.subscribers(start));
        state.has_uncounted = true;
        let nodes = NodeFigures::begin(self.plan, index, phases, &state.server, self.is_first());
        let core = self.share_core(&state.server);
        state.spare_cores = core.as_ref().map(SharedCore::others).unwrap_or_default();
        state.server.begin_states();
        let mut driven = self
            .drive(state, index, phases)
            .map_err(|fault| self.fault(state, &format!("phase `{}`", first.name), &fault))?;
        let began = driven.first().map(|one| Duration::from_nanos(one.began_ns));
        let late = self.late_start(state, &first.name, began.unwrap_or_default());
        self.warn(late);
        let mut seen = before.after_phases(&mut state.server, &driven);
        if restarts_node(self.plan, index) {
            seen.forget_cpu_time();
        }
        seen.handshakes = state.handshakes.take();
        seen.shared_delay_s = core.map(|core| core.server_delayed_s());
        if let Some(first) = driven.first_mut() {
            state.known = std::mem::take(&mut first.known);
        }
        state.has_uncounted = driven.iter().any(|one| one.fault.is_some());
        let fields: Vec<_> = driven
            .iter()
            .map(|one| one.measured.fields().clone())
            .collect();
        let mut end = Ok(());
        for (index, (phase, driven)) in (index..).zip(phases.iter().zip(driven)) {
            let ended = self.keep_phase(state, index, phase, driven, seen.clone());
            end = end.and(ended);
        }
        nodes.end(&self.plan.keys, &mut state.repetition);
        if let Some(reads) = reads {
            let phases = (&mut state.repetition, index);
            let told = reads.correct(&mut state.server, phases, (&fields, &self.plan.keys));
            let label = self.label(state.variant);
            self.warn(warnings::about_keys(Kind::UnclearReads, &label, told));
        }
        self.note_other_subscribers(state, index);
        end.and(self.hand_in(state))
    }

    /// See [`needs_one_core`]. All variants are measured alike, so the plan of each must allow it.
    pub(super) fn takes_turns(&self) -> bool {
        let mut plans = self.experiment.plans();
        plans.all(|plan| needs_one_core(plan, !self.judges_speed))
    }

    fn share_core(&self, server: &RunningTarget) -> Option<SharedCore> {
        self.takes_turns().then_some(())?;
        SharedCore::with(server.server_switch()?)
    }

    /// Adds the results of a phase to the recording. Returns an error if the phase failed or was interrupted.
    pub(super) fn keep_phase(
        &mut self,
        state: &mut RepetitionState,
        index: usize,
        phase: &Phase,
        driven: PhaseResult,
        seen: Seen,
    ) -> Result<(), RunEnd> {
        let Action::Load(load) = &phase.action else {
            return Ok(());
        };
        let mut record = self.record(state, (index, &phase.name), load, &driven, seen);
        record.left_out = state.left_out.pop_front().flatten().map(Portion::of);
        record.unix_socket = state.server.uses_socket();
        record.has_real_clock = state.server.virtual_age().is_none();
        let reactions = self
            .traces
            .starting_reactions(self.plan, index)
            .unwrap_or_default();
        let open = driven.measured.totals().open_lookups;
        record.warm_start = reactions.and_then(|reactions| reactions.warm_start(open));
        if !state.outages.gaps().is_empty() {
            state.due_times.insert(
                phase.name.clone(),
                driven.measured.totals().by_due_time.clone(),
            );
        }
        let intervals = &driven.measured.intervals;
        state.repetition.timeline.extend(to_recording::timeline(
            index,
            intervals,
            driven.began_ns,
            driven.ended_ns,
        ));
        // With a client library, failed and slow requests are the results that the user wants.
        let is_plain = self.plan.client.is_plain();
        // If the run stopped itself, as when the server's free memory ran out, its error already explains the requests that were not sent.
        if is_plain && !self.interrupt.has_run_ended() {
            self.warn(self.phase_warnings(&self.label(state.variant), &record));
        }
        let redirected = detect_cluster::check_redirections(self.plan, &record);
        state.repetition.phases.push(record);
        state.first_refusals.extend(
            driven
                .measured
                .totals()
                .first_refusal
                .clone()
                .map(|refusal| (index, refusal)),
        );
        state.taken.resize(index, Vec::new());
        let taken = match &state.own_workers {
            None => driven.taken,
            Some(own) => by_number(own, &driven.taken, state.workers),
        };
        state.taken.push(taken);
        match driven.fault {
            Some(fault) if self.is_waited_for(&fault, index) => Ok(()),
            Some(fault) => Err(self.fault(state, &format!("phase `{}`", phase.name), &fault)),
            None if driven.interrupted => Err(RunEnd::Interrupted),
            None => redirected.map_err(RunEnd::Failed),
        }
    }

    /// Whether `fault` is only that the phase `index` has ended during an outage, which the next load goes on waiting for.
    fn is_waited_for(&self, fault: &LoadError, index: usize) -> bool {
        let limit = self.plan.timeouts_for_outages().unreachable;
        let mut later = self
            .plan
            .phases
            .iter()
            .skip(index + 1)
            .skip_while(|phase| phase.beside);
        matches!(fault, LoadError::Unreachable { within, .. } if *within < limit)
            && later.any(|phase| phase.load().is_some())
    }

    /// Adds the outages to the recording, even if a phase failed.
    pub(super) fn record_outages(&self, state: &mut RepetitionState) {
        let outages = if let Some(application) = &self.plan.application {
            state
                .repetition
                .application_outages(application.objective.as_secs_f64())
                .into_owned()
        } else {
            let control = state.server.cluster_control();
            let nodes: Vec<String> = state
                .nodes()
                .iter()
                .map(|node| node_name(control.as_ref(), node))
                .collect();
            let seen = Sightings {
                gaps: &state.outages.gaps(),
                nodes: &nodes,
                new_masters_s: state
                    .slot_load
                    .as_ref()
                    .map_or(&[], SlotLoad::new_masters_s),
                missed_events: &state.missed_events,
                due_times: &state.due_times,
            };
            outages::record(self.plan, &state.repetition, &seen, self.is_first())
        };
        state.repetition.outages = Some(outages);
    }

    pub(super) fn drive(
        &mut self,
        state: &mut RepetitionState,
        index: usize,
        phases: &[Phase],
    ) -> Result<Vec<PhaseResult>, LoadError> {
        if let [phase] = phases
            && let (Some(load), true) = (phase.load(), state.application.is_some())
        {
            return Ok(vec![self.drive_application(state, index, load)?]);
        }
        let (known, mut slot_load) = (std::mem::take(&mut state.known), state.slot_load.take());
        let mut jobs = jobs(self.plan, state, index, phases);
        let replays = self.replays(&jobs)?;
        (replays.iter().flatten()).for_each(|replay| state.prepare(replay, self.takes_turns()));
        let mut untimed = read_traces(&mut jobs, &replays, self.plan.nominal_rate);
        self.add_own_data(&mut jobs)?;
        self.adapt_to_distance(&mut jobs, index, state.evicting_limit());
        let mut link = self.link_watch(state, index);
        let is_first = self.is_first();
        let publishes = phases.iter().any(Phase::publishes);
        let parts = self.parts.as_deref_mut().filter(|_| publishes);
        let others = parts.map(|parts| OtherParts::new(parts, (self.begun, index), self.interrupt));
        let maxmemory = state.repetition.maxmemory_bytes;
        let meet = || others.as_ref().and_then(OtherParts::meet);
        let share = Share {
            meet: others.is_some().then_some(&meet as _),
            start: state
                .start
                .or_else(|| calibrated_start(self.plan, maxmemory)),
            ..state.share()
        };
        let (observer, mut recent) = (&mut self.observer, LastSecond::default());
        let (end, hand) = (index + phases.len(), state.server.cluster_control());
        let events = self.plan.events.iter();
        let events = events.filter(|event| is_first && (index..end).contains(&event.phase));
        slot_load.iter_mut().for_each(SlotLoad::begin);
        let mut progress = |now: &PhaseProgress| {
            slot_load.iter_mut().for_each(SlotLoad::look);
            link.iter_mut().for_each(|link| link.look(now));
            self.checks.look(now, self.interrupt);
            let servers = || state.servers_now(slot_load.as_ref());
            observer.on_progress(&recent.progress(now), &servers);
        };
        let events = hand
            .as_ref()
            .map_or_else(Vec::new, |control| of_cluster(self.plan, control, events));
        let began = Instant::now();
        let (driven, mut done, missed) = with_events(events, state.origin, |started| {
            run_share(&jobs, known, share, self.interrupt, started, &mut progress)
        });
        state.end_observation(began);
        let start = others.as_ref().and_then(OtherParts::start);
        if let Some(slot_load) = &mut slot_load {
            let phase = (index, driven.iter().flatten().next());
            slot_load.end(phase, &state.outages.gaps(), &mut done, |node| {
                node_name(hand.as_ref(), node)
            });
        }
        untimed.extend(unscaled_ttls(&jobs));
        state.slot_load = slot_load;
        state.handshakes = link.map(LinkWatch::finish);
        state.start = start.or(state.start);
        state.repetition.events.extend(done);
        state.missed_events.extend(missed);
        self.note_left_out(state, &replays);
        self.warn(untimed);
        driven
    }

    fn add_own_data(&self, jobs: &mut [Job<'_>]) -> Result<(), LoadError> {
        let data = OwnData::of(self.plan).map_err(LoadError::Trace)?;
        for job in jobs {
            job.data.clone_from(&data);
        }
        Ok(())
    }

    fn replays(&self, jobs: &[Job<'_>]) -> Result<Vec<Option<TraceReplay>>, LoadError> {
        jobs.iter().map(|job| replaying(job, self.traces)).collect()
    }

    fn note_left_out(&mut self, state: &mut RepetitionState, replays: &[Option<TraceReplay>]) {
        for replay in replays {
            let coverage = replay
                .as_ref()
                .map(TraceReplay::coverage)
                .unwrap_or_default();
            state.left_out.push_back(coverage.counts());
            self.warn(Kind::CommandsLeftOut.of(coverage.sentence()));
            self.warn(Kind::TraceGaps.of(replay.as_ref().and_then(TraceReplay::gaps)));
        }
    }

    /// Waits for `length`. If the server has a virtual clock, advances that clock instead.
    pub(super) fn wait(
        &mut self,
        server: &mut RunningTarget,
        length: Duration,
    ) -> Result<(), RunEnd> {
        if length.is_zero() || server.advance(length) {
            return Ok(());
        }
        let began = Instant::now();
        while began.elapsed() < length {
            if self.interrupt.is_stopped() {
                return Err(RunEnd::Interrupted);
            }
            thread::sleep(TICK.min(length.saturating_sub(began.elapsed())));
            let elapsed_s = began.elapsed().as_secs_f64();
            self.observer.on(Event::Progress(&Progress {
                elapsed_s,
                ..Progress::default()
            }));
        }
        Ok(())
    }
}

/// Sorts the number of requests of the workers in this process by the number of the worker among all parts.
fn by_number(own: &[u64], taken: &[u64], workers: u64) -> Vec<u64> {
    let count = |number| {
        let place = own.iter().position(|own| *own == number);
        place.and_then(|place| taken.get(place)).copied()
    };
    (0..workers)
        .map(|number| count(number).unwrap_or(0))
        .collect()
}

/// Returns the common length of phases that start together, for the progress display.
pub(super) fn extent(phases: &[Phase]) -> PhaseLength {
    let one = |phase: &Phase| match &phase.action {
        Action::Pause(length) => PhaseLength::Pause(length.as_secs_f64()),
        Action::Load(load) => match load.until {
            // The length of a trace that is replayed to its end is unknown, which is shown as 0 requests.
            PhaseEnd::Count(u64::MAX) => PhaseLength::Requests(0),
            PhaseEnd::Count(count) => PhaseLength::Requests(count),
            PhaseEnd::Elapsed(length)
            | PhaseEnd::Either {
                elapsed: length, ..
            } => PhaseLength::Seconds(length.as_secs_f64()),
        },
    };
    let both = |a, b| match (a, b) {
        (PhaseLength::Requests(a), PhaseLength::Requests(b)) => {
            PhaseLength::Requests(a.saturating_add(b))
        }
        (PhaseLength::Seconds(a), PhaseLength::Seconds(b)) => PhaseLength::Seconds(a.max(b)),
        (PhaseLength::Seconds(length), _) | (_, PhaseLength::Seconds(length)) => {
            PhaseLength::Seconds(length)
        }
        (other, _) => other,
    };
    phases
        .iter()
        .map(one)
        .reduce(both)
        .unwrap_or(PhaseLength::Requests(0))
}

/// Adds the requests by cluster node and hash slot to the recording, even if a phase failed.
pub(super) fn record_slot_load(state: &mut RepetitionState) {
    let hand = state.server.cluster_control();
    state.repetition.cluster = state
        .slot_load
        .take()
        .map(|slot_load| slot_load.record(|node| node_name(hand.as_ref(), node)));
}

fn unscaled_ttls(jobs: &[Job<'_>]) -> Vec<Warning> {
    let replayed = jobs
        .iter()
        .filter(|job| job.replay.is_some_and(TraceReplay::has_unscaled_ttls));
    replayed
        .filter_map(|job| warnings::unscaled(job.traffic.load))
        .collect()
}

/// Lets `jobs` replay the traces `replays`. Returns warnings about traces without times.
fn read_traces<'a>(
    jobs: &mut [Job<'a>],
    replays: &'a [Option<TraceReplay>],
    nominal_rate: Option<f64>,
) -> Vec<Warning> {
    let mut untimed = Vec::new();
    for (job, replay) in jobs.iter_mut().zip(replays) {
        job.replay = replay.as_ref();
        // The start of the trace is read before the phase begins, so that the first requests are not late.
        replay.iter().for_each(TraceReplay::read_ahead);
        if replay.as_ref().is_some_and(TraceReplay::counts_time) {
            untimed.extend(warnings::untimed(job.traffic.load, nominal_rate).map(Warning::from));
        }
    }
    untimed
}

/// Whether an event of the phase with this index starts a node or the cache of an application again.
fn restarts_node(plan: &Plan, phase: usize) -> bool {
    let mut of_cluster = plan.events.iter();
    let mut of_application = plan.application.iter().flat_map(|own| &own.events);
    of_cluster.any(|event| event.phase == phase && matches!(event.deed, ClusterAction::Restart(_)))
        || of_application
            .any(|event| event.phase == phase && event.action == ApplicationAction::RestartCache)
}
