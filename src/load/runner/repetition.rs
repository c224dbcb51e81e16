//! Runs one repetition of a variant: starts the server, runs the phases, and looks up the surviving keys.

mod guarded;
mod in_parts;
mod trials;

use std::collections::VecDeque;
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use in_parts::{OtherParts, start_of};

use super::events::{MissedEvent, of_cluster, with_events};
use super::key_statistics::{Held, RequestAnalysis, has_other_keys};
use super::last_second::LastSecond;
use super::node_figures::NodeFigures;
use super::slot_load::SlotLoad;
use super::threads::threads;
use super::to_recording::{Counters, Seen};
use super::unclear_reads::ServerReads;
use super::written_keys::written_keys;
use super::{
    Event, PhaseLength, Progress, Run, RunEnd, RunError, detect_cluster, tell_failure,
    to_recording, warnings,
};
use super::{evictions, key_names, key_statistics};
use crate::load::application::Application;
use crate::load::loadgen::acked_writes::AckedWrites;
use crate::load::loadgen::applied_writes::AppliedWrites;
use crate::load::loadgen::replay::Databases;
use crate::load::loadgen::server_address::Peer;
use crate::load::loadgen::{
    Job, KeyHistory, Limits, LoadError, PhaseProgress, PhaseResult, Share, StoredValue,
    SubscriberShare, TraceReplay, run_share,
};
use crate::load::read_back::applied_writes;
use crate::load::read_back::lost_writes;
use crate::load::targets::calibrate_maxmemory::{calibrated_start, directives};
use crate::load::targets::memory_overhead::MemoryOverhead;
use crate::load::targets::{ClusterControl, Info, RunningTarget, TargetError};
use crate::model::plan::{
    Action, Capacity, Client, CountingKey, Directive, KeySpace, Load, Operation, Phase, PhaseEnd,
    Plan, Threads, TraceFormat,
};
use crate::model::recording::counts::Portion;
use crate::model::recording::records::{PhaseRecord, Repetition, Sample};
use crate::model::recording::warning::{Kind, Warning};
use crate::requests::phase::own_data::OwnData;
use crate::requests::phase::phase_traffic::PhaseTraffic;
use crate::requests::traces;
use crate::requests::traffic::rng::derive;
use crate::requests::traffic::{KeyNames, slot};
use crate::requests::workload::POLICY;
use crate::verdicts::assumed_rate;
use crate::verdicts::survival::last_access::AccessTimes;
use crate::verdicts::survival::score;

/// Makes the seed of the embedded server differ from that of the load, so that their random choices are independent.
pub(super) const SERVER_DRAWS: u64 = 0x5e_7e_d1;
/// Time between two checks during a pause whether the user has stopped the run.
const TICK: Duration = Duration::from_millis(100);

/// The result of a repetition, and the reason if the whole run must end after it.
pub(super) struct End {
    /// The measurements of the repetition; `None` if the server could not be started, or results of other parts are missing.
    pub(super) repetition: Option<Repetition>,
    /// Why the whole run must end; `None` if it can continue.
    pub(super) stop: Option<RunEnd>,
}

/// The state of the repetition that is running.
pub(super) struct RepetitionState {
    pub(super) variant: usize,
    number: u32,
    /// The number of the current trial of a search, counted from 1; 0 outside of a search.
    trial: u64,
    pub(super) server: RunningTarget,
    /// The application servers; `None` if the requests go to the cache itself.
    pub(super) application: Option<Application>,
    /// The start of the repetition, from which all recorded times are counted.
    pub(super) origin: Instant,
    known: KeyHistory,
    /// The keys that replays of logs have written.
    databases: Arc<Mutex<Databases>>,
    /// For each of the current phases, how many commands of its log were left out, and how many it has.
    left_out: VecDeque<Option<(u64, u64)>>,
    /// Whether the server may evict keys, because it has a memory limit.
    may_evict: bool,
    /// For each phase, the number of requests that each worker has sent.
    taken: Vec<Vec<u64>>,
    /// Whether a phase has begun whose requests are not all in `taken`, because it is running or has failed.
    has_uncounted: bool,
    /// Whether the server may have contained keys before the first request.
    pub(super) had_keys: bool,
    /// Number of workers of each phase, over all parts of the run.
    workers: u64,
    /// The numbers of the workers in this process; `None` for all of them.
    own_workers: Option<Vec<u64>>,
    /// The common start of the current phase in all parts; `None` without other parts.
    start: Option<Instant>,
    /// The subscribers of the current phase in this process; `None` for all of them.
    subscribers: Option<SubscriberShare>,
    /// Counts the requests by cluster node and hash slot; `None` without a cluster.
    slot_load: Option<SlotLoad>,
    /// The events that did not happen, because their phases ended before.
    pub(super) missed_events: Vec<MissedEvent>,
    /// Whether the recording does not get this repetition, because results of other parts are missing.
    is_left_out: bool,
    pub(super) repetition: Repetition,
}

impl RepetitionState {
    /// Returns which workers of a phase run in this process, and when the phase starts in all parts of the run.
    fn share(&self) -> Share<'_> {
        Share {
            workers: self.own_workers.as_deref(),
            start: self.start,
            meet: None,
        }
    }
}

impl Run<'_> {
    /// Runs the repetition `number` of the variant with the index `variant`.
    pub(super) fn repetition(&mut self, variant: usize, number: u32) -> End {
        self.begun += 1;
        let began = match self.is_first() {
            true => self.begin(variant, number),
            false => self.attach(variant, number),
        };
        let mut state = match began {
            Ok(state) => state,
            Err(stop) => {
                return End {
                    repetition: None,
                    stop: Some(stop),
                };
            }
        };
        let result = match self.is_first() {
            true => self.run_with_sampling(&mut state),
            false => self.run_as_part(&mut state),
        };
        let stop = match result {
            Err(failed @ RunEnd::Failed(_)) => Some(failed),
            result => {
                guarded::unless_out_of_memory(&mut state.server, "after its phases", result).err()
            }
        };
        self.look_at_evicted_others(&state);
        self.observer.on_step("cleaning up");
        let was_full = room(self.plan, &state.repetition).is_some();
        self.note_idle_pages(&mut state, was_full);
        self.note_written_keys(&mut state);
        let left = state.server.leave();
        self.warn(left);
        End {
            repetition: (!state.is_left_out).then_some(state.repetition),
            stop,
        }
    }

    /// Tells an external server's cleanup which keys were written, if they are known.
    fn note_written_keys(&self, state: &mut RepetitionState) {
        let phases = self.generated_phases(state);
        if let Some(keys) = phases.and_then(|phases| written_keys(phases.into_iter())) {
            state.server.note_written(keys);
        }
    }

    /// Returns the traffic of each phase on an external server with the number of requests of each worker, if this process has
    /// generated and counted all requests.
    pub(super) fn generated_phases<'s>(
        &'s self,
        state: &'s RepetitionState,
    ) -> Option<Vec<(PhaseTraffic<'s>, &'s [u64])>> {
        let is_counted =
            !state.has_uncounted && self.parts.is_none() && state.application.is_none();
        let has_sequences = self.plan.loads().any(Load::has_sequences);
        let is_regenerated = self.plan.key_traffic.is_none()
            && !has_sequences
            && self.plan.searches().next().is_none();
        if !is_counted || !self.plan.target.is_external() || !is_regenerated {
            return None;
        }
        let phases = self.plan.phases.iter().zip(&state.taken).enumerate();
        let phases = phases.filter_map(|(index, (phase, taken))| {
            Some((
                job(self.plan, state, index, phase.load()?).traffic,
                taken.as_slice(),
            ))
        });
        Some(phases.collect())
    }

    /// Starts the server for a repetition and prepares the measurements.
    fn begin(&mut self, variant: usize, number: u32) -> Result<RepetitionState, RunEnd> {
        if self.interrupt.is_stopped() {
            return Err(RunEnd::Interrupted);
        }
        let mut directives = directives(self.plan, self.plan.variants.get(variant));
        if let Some(bytes) = self.maxmemory_bytes {
            directives.push(Directive {
                name: "maxmemory".to_owned(),
                value: bytes.to_string(),
            });
        }
        // All variants get the same seed in the same repetition, so that they differ only in their directives.
        let seed = derive(self.plan.seed, &[SERVER_DRAWS, u64::from(number)]);
        let target = self.plan.target_of(self.plan.variants.get(variant));
        let mut server =
            RunningTarget::launch(self.plan, &target, &directives, seed, self.interrupt)
                .map_err(|error| self.stop(error))?;
        (server.list_keys(key_names::of(self.plan), self.interrupt))
            .and_then(|()| self.guard(&mut server))
            .map_err(|error| self.stop(error))?;
        let maxmemory_bytes = server.maxmemory().map_err(|error| self.stop(error))?;
        let had_keys = server.may_have_keys();
        if self.server.is_none() {
            let mut described = server
                .identify(&self.plan.target)
                .map_err(|error| self.stop(error))?;
            described.target = self.plan.target_name();
            self.observer.on(Event::Connected { server: &described });
            self.server = Some(described);
            let untold = server.missing_data().map_err(|error| self.stop(error))?;
            self.warn(untold);
        } else if target.is_spawned() {
            // Redis allocates 24 KB at the first use of a command, which would leave less room for keys only in the first variant.
            (server.identify(&self.plan.target)).map_err(|error| self.stop(error))?;
        }
        let label = self.label(variant);
        self.observer.on(Event::RepetitionBegan {
            variant,
            label: &label,
            repetition: number,
            repetitions: self.plan.repeat,
        });
        let repetition = Repetition {
            started_s: self.began.elapsed().as_secs_f64(),
            maxmemory_bytes: maxmemory_bytes.unwrap_or_default(),
            ..Repetition::default()
        };
        let application = self.start_application(variant, server.access());
        let application = guarded::unless_out_of_memory(
            &mut server,
            "at the start of the application",
            application,
        )?;
        let origin = self.meet(0)?.unwrap_or_else(Instant::now);
        Ok(RepetitionState {
            application,
            // A server that does not report its memory limit may have one, so it may evict keys.
            may_evict: maxmemory_bytes != Some(0),
            had_keys,
            repetition,
            ..self.state(variant, number, server, origin)
        })
    }

    /// Returns the state at the start of a repetition on a server without keys.
    fn state(
        &self,
        variant: usize,
        number: u32,
        server: RunningTarget,
        origin: Instant,
    ) -> RepetitionState {
        let count = self.plan.keys.count;
        let known = KeyHistory {
            accesses: self.plan.survival.probe.then(|| AccessTimes::new(count)),
            acked_writes: self.plan.read_back.then(|| AckedWrites::new(count)),
            applied_writes: counts_applied_writes(self.plan).then(|| AppliedWrites::new(count)),
        };
        let map = server.access().cluster.clone();
        let parts = self.parts.as_ref();
        RepetitionState {
            variant,
            number,
            trial: 0,
            server,
            application: None,
            origin,
            known,
            databases: Arc::default(),
            left_out: VecDeque::new(),
            may_evict: true,
            taken: Vec::new(),
            has_uncounted: false,
            had_keys: false,
            workers: parts.map_or_else(|| threads(self.plan), |parts| parts.workers()),
            own_workers: parts.map(|parts| parts.own_workers()),
            start: None,
            subscribers: None,
            slot_load: map.map(|map| SlotLoad::new(map, origin)),
            missed_events: Vec::new(),
            is_left_out: false,
            repetition: Repetition::default(),
        }
    }

    /// Runs all phases while INFO is sampled. Then looks up the surviving keys and analyses the requests.
    fn run_with_sampling(&mut self, state: &mut RepetitionState) -> Result<(), RunEnd> {
        let watch = state
            .server
            .watch(state.origin, self.plan.min_duration())
            .map_err(|error| self.stop(error))?;
        if let Some(slot_load) = &mut state.slot_load {
            let failovers = state.server.watch_failovers();
            slot_load.record_failovers(failovers.map_err(|error| self.stop(error))?);
        }
        let (began_s, before) = (unix_s(), info_if_evicting(state));
        let removals = self.removals_before(state);
        let result = self.phases(state);
        record_slot_load(state);
        if let Some(parts) = self.parts.as_mut() {
            // They may be waiting for this part to start a phase, and it is going to wait for their results.
            tell_failure(parts, &result);
        }
        let gathered = self.gather(state);
        let run_with_sampling = watch.stop();
        state.repetition.samples = run_with_sampling.samples;
        if run_with_sampling.is_incomplete && state.may_evict {
            let label = self.label(state.variant);
            self.warn(warnings::about_keys(
                Kind::CountersReset,
                &label,
                Some(warnings::counters_reset()),
            ));
        }
        self.look_at_clock(state, began_s);
        self.look_at_rate(state);
        self.look_at_memory(state);
        self.look_at_policy(state);
        self.look_at_saves(state, &before);
        result.and(gathered)?;
        self.look_at_missed_events(state);
        self.probe(state)?;
        self.reconcile(state, removals.as_ref());
        self.read_back(state)?;
        self.all_parts_there(state)?;
        self.observer.on_step("analysing the requests");
        self.analyse_requests(state);
        all_events_done(&state.repetition)?;
        match state.server.lost_nodes() {
            None => Ok(()),
            Some(end) => Err(RunEnd::Failed(RunError::Target(format!(
                "a node of the cluster ended, although no event killed it: {end}"
            )))),
        }
    }

    fn phases(&mut self, state: &mut RepetitionState) -> Result<(), RunEnd> {
        let mut index = 0;
        for together in self.plan.phases.chunk_by(|_, next| next.beside) {
            if index > 0 {
                self.wait(&mut state.server, self.plan.settle)?;
            }
            let waited = guarded::waited(&state.server);
            let ended = self.together(state, index, together);
            self.look_at_allowance(state, index, waited, ended)?;
            index += together.len();
        }
        Ok(())
    }

    /// Runs the phases that start together with the phase `index`. Usually this is a single phase.
    fn together(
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
        let result = match phases {
            [
                Phase {
                    name,
                    action: Action::Pause(length),
                    ..
                },
            ] => self.pause(state, index, name, *length),
            loads => self.load(state, index, loads),
        };
        let ended = (index..).zip(state.repetition.phases.iter().skip(index));
        for (phase, record) in ended {
            self.observer.on(Event::PhaseEnded { phase, record });
        }
        result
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
        state.repetition.phases.extend(to_recording::pause(
            name,
            began.as_secs_f64(),
            elapsed.as_secs_f64(),
        ));
        result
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
        let mut driven = self
            .drive(state, index, phases)
            .map_err(|fault| self.fault(state, &format!("phase `{}`", first.name), &fault))?;
        let began = driven.first().map(|one| Duration::from_nanos(one.began_ns));
        let late = self.late_start(state, &first.name, began.unwrap_or_default());
        self.warn(late);
        // The server's CPU time cannot be divided between parallel phases.
        let seen = match driven.len() {
            1 => before.until_now(&mut state.server),
            _ => Seen::default(),
        };
        if let Some(first) = driven.first_mut() {
            state.known = std::mem::take(&mut first.known);
        }
        state.has_uncounted = driven.iter().any(|one| one.fault.is_some());
        let fields: Vec<_> = driven
            .iter()
            .map(|one| one.measured.fields.clone())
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
            self.warn(warnings::about_keys(
                Kind::UnclearReads,
                &self.label(state.variant),
                told,
            ));
        }
        self.note_other_subscribers(state, index);
        end.and(self.hand_in(state))
    }

    /// Adds the results of a phase to the recording. Returns an error if the phase failed or was interrupted.
    fn keep_phase(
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
        let mut record = to_recording::phase(&phase.name, load, &self.plan.keys, &driven, seen);
        record.left_out = state.left_out.pop_front().flatten().map(Portion::of);
        let intervals = &driven.measured.intervals;
        state.repetition.timeline.extend(to_recording::timeline(
            index,
            intervals,
            driven.began_ns,
            driven.ended_ns,
        ));
        let variant = self.plan.variants.get(state.variant);
        // With a client library, failed and slow requests are the results that the user wants.
        let is_plain = variant.is_none_or(|variant| self.plan.client_of(variant).is_plain());
        // Requests that no allowance has covered were never sent, and the error says so.
        if is_plain && !self.interrupt.has_run_ended() {
            self.warn(self.phase_warnings(&self.label(state.variant), &record));
        }
        let redirected = detect_cluster::check_redirections(self.plan, &record);
        state.repetition.phases.push(record);
        state.taken.resize(index, Vec::new());
        let taken = match &state.own_workers {
            None => driven.taken,
            Some(own) => by_number(own, &driven.taken, state.workers),
        };
        state.taken.push(taken);
        match driven.fault {
            Some(fault) => Err(self.fault(state, &format!("phase `{}`", phase.name), &fault)),
            None if driven.interrupted => Err(RunEnd::Interrupted),
            None => redirected.map_err(RunEnd::Failed),
        }
    }

    fn drive(
        &mut self,
        state: &mut RepetitionState,
        index: usize,
        phases: &[Phase],
    ) -> Result<Vec<PhaseResult>, LoadError> {
        if let [phase] = phases
            && let (Some(load), true) = (phase.load(), state.application.is_some())
        {
            let driven = self.drive_application(state, index, load)?;
            return Ok(vec![driven]);
        }
        let (known, mut slot_load) = (std::mem::take(&mut state.known), state.slot_load.take());
        let mut jobs = jobs(self.plan, state, index, phases);
        let replays = jobs.iter().map(replaying).collect::<Result<Vec<_>, _>>()?;
        (replays.iter().flatten()).for_each(|replay| replay.share(&state.databases));
        let mut untimed = read_traces(&mut jobs, &replays, self.plan.nominal_rate);
        let data = OwnData::of(self.plan).map_err(LoadError::Trace)?;
        jobs.iter_mut().for_each(|job| job.data.clone_from(&data));
        let is_first = self.is_first();
        let publishes = phases.iter().any(Phase::publishes);
        let parts = self.parts.as_deref_mut().filter(|_| publishes);
        let place = (self.begun, index);
        let others = parts.map(|parts| OtherParts::new(parts, place, self.interrupt));
        let maxmemory = state.repetition.maxmemory_bytes;
        let meet = || others.as_ref().and_then(OtherParts::meet);
        let share = Share {
            meet: others.is_some().then_some(&meet as _),
            start: state
                .start
                .or_else(|| calibrated_start(self.plan, maxmemory)),
            ..state.share()
        };
        let (observer, mut recent) = (&mut *self.observer, LastSecond::default());
        let (end, hand) = (index + phases.len(), state.server.cluster_control());
        let events = self.plan.events.iter();
        let events = events.filter(|event| is_first && (index..end).contains(&event.phase));
        if let Some(slot_load) = &mut slot_load {
            slot_load.begin(events.clone().next().is_some());
        }
        let mut progress = |now: &PhaseProgress| {
            if let Some(slot_load) = &mut slot_load {
                slot_load.look();
            }
            observer.on(Event::Progress(&recent.progress(now)));
        };
        let events = hand
            .as_ref()
            .map(|control| of_cluster(self.plan, control, events));
        let events = events.unwrap_or_default();
        let (driven, mut done, missed) = with_events(events, state.origin, |started| {
            run_share(&jobs, known, share, self.interrupt, started, &mut progress)
        });
        let start = others.as_ref().and_then(OtherParts::start);
        if let Some(slot_load) = &mut slot_load {
            let phase = (index, driven.iter().flatten().next());
            slot_load.end(phase, &mut done, |node| node_name(hand.as_ref(), node));
        }
        let replayed = jobs
            .iter()
            .filter(|job| job.replay.is_some_and(TraceReplay::has_unscaled_ttls));
        untimed.extend(replayed.filter_map(|job| warnings::unscaled(job.traffic.load)));
        state.slot_load = slot_load;
        state.start = start.or(state.start);
        state.repetition.events.extend(done);
        state.missed_events.extend(missed);
        self.note_left_out(state, &replays);
        self.warn(untimed);
        driven
    }

    fn note_left_out(&mut self, state: &mut RepetitionState, replays: &[Option<TraceReplay>]) {
        for replay in replays {
            let coverage = replay
                .as_ref()
                .map(TraceReplay::coverage)
                .unwrap_or_default();
            state.left_out.push_back(coverage.counts());
            self.warn(coverage.sentence());
            self.warn(replay.as_ref().and_then(TraceReplay::gaps));
        }
    }

    /// Computes for every phase how its requests were distributed over keys, and the optimal hit ratio.
    fn analyse_requests(&self, state: &mut RepetitionState) {
        if !self.plan.key_statistics {
            return;
        }
        let held = Held {
            room: room(self.plan, &state.repetition),
            before: state.had_keys,
        };
        let mut drawing = RequestAnalysis::new(held, self.plan.keys.count);
        for (index, phase) in self.plan.phases.iter().enumerate() {
            // Only the requests of one trial are counted.
            if self.plan.search(&phase.name).is_some() {
                drawing.assume_all_present();
                continue;
            }
            // The keys of a sequence depend on more than its first command, so they cannot be generated again.
            let has_unknown_keys = phase.load().is_some_and(Load::has_sequences)
                || phase.load().is_some_and(has_other_keys);
            if phase.beside
                || has_unknown_keys
                || self
                    .plan
                    .phases
                    .get(index + 1)
                    .is_some_and(|next| next.beside)
            {
                drawing.assume_all_present();
            }
            if let (Action::Load(load), Some(taken), false) = (
                &phase.action,
                state.taken.get(index),
                self.interrupt.is_stopped(),
            ) && load.fan_out.is_none()
                && !has_unknown_keys
            {
                let drawn = drawing.phase(&job(self.plan, state, index, load).traffic, taken);
                if let Some(key) = drawing.hottest() {
                    add_hottest_key(&mut state.repetition, &self.plan.keys, index, key);
                }
                let samples = &state.repetition.samples;
                if let Some(record) = state.repetition.phases.get_mut(index) {
                    record.drawn = Some(drawn);
                    let expired = expired_by(samples, record.started_s + record.elapsed_s);
                    key_statistics::drop_invalid_optimum(record, load, expired);
                }
            }
        }
    }

    /// Waits for `length`. If the server has a virtual clock, advances that clock instead.
    fn wait(&mut self, server: &mut RunningTarget, length: Duration) -> Result<(), RunEnd> {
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

    /// Looks up which keys survived, and adds the result to the recording.
    fn probe(&mut self, state: &mut RepetitionState) -> Result<(), RunEnd> {
        let Some(accesses) = state.known.accesses.take() else {
            return Ok(());
        };
        self.observer.on_step("looking up the surviving keys");
        let present = state
            .server
            .present(self.interrupt)
            .map_err(|error| match error {
                TargetError::Drive(fault) => {
                    self.fault(state, "lookup of the surviving keys", &fault)
                }
                other => self.stop(other),
            })?;
        let survival = score(accesses.keys(), &present, &self.plan.survival.groups);
        let (variant, repetition) = (state.variant, state.number);
        self.warn(warnings::unread(&self.label(variant), &survival));
        self.observer.on(Event::Probed {
            variant,
            repetition,
            survival: &survival,
        });
        state.repetition.survival = Some(survival);
        self.warn(evictions::look_at(self.plan, &state.repetition));
        Ok(())
    }

    /// Reads all keys with acknowledged writes, and adds the lost and the repeated writes to the recording.
    fn read_back(&mut self, state: &mut RepetitionState) -> Result<(), RunEnd> {
        let Some(acked_writes) = state.known.acked_writes.take() else {
            return Ok(());
        };
        self.observer.on_step("looking for lost writes");
        let keys = lost_writes::acknowledged_keys(&acked_writes);
        let found = self.stored(state, &Operation::get(), &keys)?;
        // A missing key may have been evicted. If the server evicted nothing, the write was lost. After a failover, the samples lack
        // the evictions of the new master.
        let last = state.repetition.samples.last();
        let has_evicted = last.is_none_or(|sample| sample.evicted_keys > 0)
            || !state.repetition.events.is_empty()
                && state
                    .server
                    .info_by_node()
                    .iter()
                    .any(|info| info.count("evicted_keys") > 0);
        let evicts = state.may_evict && has_evicted;
        state.repetition.read_back = Some(lost_writes::find_lost_writes(
            &acked_writes,
            &keys,
            &found,
            evicts,
        ));
        if let Some(applied_writes) = state.known.applied_writes.take() {
            self.compare_applied_writes(state, &applied_writes, evicts)?;
        }
        Ok(())
    }

    /// Reads all counters and lists, and adds to the recording how often the server applied the requests to them.
    fn compare_applied_writes(
        &self,
        state: &mut RepetitionState,
        applied_writes: &AppliedWrites,
        evicts: bool,
    ) -> Result<(), RunEnd> {
        let (mut keys, mut found) = (Vec::new(), Vec::new());
        let kinds = [
            (CountingKey::Counter, Operation::get()),
            (CountingKey::List, Operation::llen()),
        ];
        for (kind, operation) in kinds {
            let counted = applied_writes.keys(kind);
            found.extend(self.stored(state, &operation, &counted)?);
            keys.extend(counted);
        }
        let records = applied_writes::compare(applied_writes, &keys, &found, evicts);
        for (phase, record) in records {
            if let Some(phase) = state.repetition.phases.get_mut(phase) {
                phase.applied = Some(record);
            }
        }
        Ok(())
    }

    /// Sends `operation`, which reads a key, for each of `keys`, and returns what the server has stored there.
    fn stored(
        &self,
        state: &mut RepetitionState,
        operation: &Operation,
        keys: &[u64],
    ) -> Result<Vec<StoredValue>, RunEnd> {
        if keys.is_empty() {
            return Ok(Vec::new());
        }
        let found = state.server.read_back(operation, keys, self.interrupt);
        found.map_err(|fault| self.fault(state, "check for lost writes", &fault))
    }

    /// Converts an error of the load generator. The message also names the phase, and says how the server has ended.
    fn fault(&self, state: &mut RepetitionState, phase: &str, fault: &LoadError) -> RunEnd {
        if self.interrupt.is_stopped() {
            return RunEnd::Interrupted;
        }
        let place = format!(
            "{phase} of `{}`, repetition {}",
            self.label(state.variant),
            state.number + 1
        );
        let end = state
            .server
            .post_mortem()
            .map(|end| format!("\n{end}"))
            .unwrap_or_default();
        RunEnd::Failed(RunError::Target(format!("{place}: {fault}{end}")))
    }

    /// Warns if the number of keys differs from the wanted capacity, or if much of the memory limit is not available
    /// for keys.
    fn look_at_memory(&mut self, state: &mut RepetitionState) {
        let limit = state.repetition.maxmemory_bytes;
        if let Capacity::Keys(wanted) = self.plan.capacity {
            let label = self.label(state.variant);
            let samples = &state.repetition.samples;
            let told =
                warnings::unexpected_key_count(wanted, self.plan.capacity_tolerance, samples);
            self.warn(told.map(|text| Warning::new(Kind::KeyCount, text).at(&label, None)));
            return;
        }
        if limit == 0 {
            return;
        }
        // A server that does not answer is reported elsewhere.
        if let Ok(info) = state.server.control().info() {
            let label = self.label(state.variant);
            let told = warnings::little_memory_for_keys(limit, MemoryOverhead::of(&info));
            self.warn(
                told.map(|text| Warning::new(Kind::LittleMemoryForKeys, text).at(&label, None)),
            );
        }
    }

    /// Warns if the server rejected writes because of an eviction policy that the workload did not choose.
    fn look_at_policy(&mut self, state: &RepetitionState) {
        let own = directives(self.plan, self.plan.variants.get(state.variant));
        let mut phases = state.repetition.phases.iter();
        if own.iter().any(|one| one.name == POLICY)
            || self.plan.is_on_memcached()
            || !phases.any(|one| one.errors.contains_key("OOM"))
        {
            return;
        }
        let policy = self
            .server
            .as_ref()
            .and_then(|server| server.configuration.get(POLICY));
        let label = self.label(state.variant);
        let told = warnings::unchosen_policy(policy, &self.plan.target);
        self.warn(warnings::about_keys(Kind::UnchosenPolicy, &label, told));
    }

    /// Warns if the server could not track accesses to its keys because it was saving them in the background.
    fn look_at_saves(&mut self, state: &mut RepetitionState, before: &[Info]) {
        let (label, after) = (self.label(state.variant), info_if_evicting(state));
        let told = warnings::saved(before, &after);
        self.warn(warnings::about_keys(Kind::SavedMeanwhile, &label, told));
    }

    /// Says where the results depend on an assumed rate. A gate can still compare them, because both runs assume the same.
    fn look_at_rate(&mut self, state: &RepetitionState) {
        let variant = self.plan.variants.get(state.variant);
        if let (Some(variant), Some(rate)) = (variant, self.plan.nominal_rate) {
            let effects = assumed_rate::effects(self.plan, variant, &state.repetition, rate);
            self.warn(effects.iter().map(|text| Warning::remark(text)));
        }
    }

    /// Warns if the resolution of the server's clock was too coarse for its eviction policy.
    fn look_at_clock(&mut self, state: &RepetitionState, began_s: u64) {
        if state.repetition.maxmemory_bytes == 0 {
            return;
        }
        let phases = &state.repetition.phases;
        let end_s = phases
            .iter()
            .map(|phase| phase.started_s + phase.elapsed_s)
            .fold(0.0, f64::max);
        let virtual_age = state.server.virtual_age();
        let last = state.repetition.samples.last();
        let configured = self.server.iter().flat_map(|server| &server.configuration);
        let configured = configured.map(|(name, value)| Directive {
            name: name.clone(),
            value: value.clone(),
        });
        let own = directives(self.plan, self.plan.variants.get(state.variant));
        let warnings = warnings::LruClockCheck {
            variant: &self.label(state.variant),
            directives: &configured.chain(own).collect::<Vec<_>>(),
            span: virtual_age.unwrap_or(Duration::from_secs_f64(end_s)),
            is_virtual: virtual_age.is_some(),
            keys: last.map_or(0, |sample| sample.keys),
            evicted: last.map_or(0, |sample| sample.evicted_keys),
            wall_s: (began_s, unix_s()),
        }
        .warnings();
        self.warn(warnings);
    }

    /// Warns about events that did not happen, because their phases ended before.
    fn look_at_missed_events(&mut self, state: &RepetitionState) {
        let label = self.label(state.variant);
        let phases = &self.plan.phases;
        let told = state.missed_events.iter().filter_map(|event| {
            let phase = &phases.get(event.phase)?.name;
            Some(warnings::missed_event(&label, phase, &event.what, event.at))
        });
        self.warn(told.collect::<Vec<_>>());
    }

    pub(super) fn label(&self, variant: usize) -> String {
        self.plan
            .variants
            .get(variant)
            .map(|variant| variant.label.clone())
            .unwrap_or_default()
    }
}

/// Whether the run finds out how often the server applied increments and list appends.
fn counts_applied_writes(plan: &Plan) -> bool {
    let mut operations = plan.operations();
    plan.read_back && operations.any(|operation| operation.counting_key().is_some())
}

/// Returns an error if an event, such as a failover, has failed. The results would not answer the workload's question.
fn all_events_done(repetition: &Repetition) -> Result<(), RunEnd> {
    let mut failures = repetition
        .events
        .iter()
        .filter_map(|event| Some((&event.what, event.failure.as_ref()?)));
    match failures.next() {
        None => Ok(()),
        Some((what, why)) => Err(RunEnd::Failed(RunError::Target(format!(
            "the event `{what}` failed: {why}"
        )))),
    }
}

/// Adds the requests by cluster node and hash slot to the recording, even if a phase failed.
fn record_slot_load(state: &mut RepetitionState) {
    let hand = state.server.cluster_control();
    state.repetition.cluster = state
        .slot_load
        .take()
        .map(|slot_load| slot_load.record(|node| node_name(hand.as_ref(), node)));
}

/// Returns the name that workloads use for a node, such as `master 1`, or its address if it was added later.
fn node_name(cluster: Option<&ClusterControl>, node: &Peer) -> String {
    let known = cluster.and_then(|cluster| cluster.name(node));
    known.unwrap_or_else(|| node.to_string())
}

/// Records the name of the most requested key of a phase next to the phase's hottest hash slot, if the key is in that
/// slot.
fn add_hottest_key(repetition: &mut Repetition, keys: &KeySpace, phase: usize, key: u64) {
    let mut name = Vec::new();
    KeyNames::new(keys).append(key, &mut name);
    let slots = repetition
        .cluster
        .iter_mut()
        .flat_map(|load| &mut load.hottest);
    for hot in slots.filter(|hot| hot.phase == phase && hot.slot == slot::of_key(&name)) {
        hot.key = Some(String::from_utf8_lossy(&name).into_owned());
    }
}

/// Returns the parameters of the load generator for the phases that start together with the phase `index`.
fn jobs<'a>(
    plan: &'a Plan,
    state: &'a RepetitionState,
    index: usize,
    phases: &'a [Phase],
) -> Vec<Job<'a>> {
    let loads = (index..).zip(phases);
    let loads = loads.filter_map(|(number, phase)| Some((number, phase.load()?)));
    let jobs = loads.map(|(number, load)| job(plan, state, number, load));
    let mut jobs: Vec<Job<'_>> = jobs.collect();
    let variant = plan.variants.get(state.variant);
    if let Some(Client::Library(library)) = variant.map(|variant| plan.client_of(variant)) {
        jobs.iter_mut().for_each(|job| job.send_with(library));
    }
    jobs
}

/// Lets `jobs` replay the traces `replays`. Returns warnings about traces without times.
fn read_traces<'a>(
    jobs: &mut [Job<'a>],
    replays: &'a [Option<TraceReplay>],
    nominal_rate: Option<f64>,
) -> Vec<String> {
    let mut untimed = Vec::new();
    for (job, replay) in jobs.iter_mut().zip(replays) {
        job.replay = replay.as_ref();
        // The start of the trace is read before the phase begins, so that the first requests are not late.
        replay.iter().for_each(TraceReplay::read_ahead);
        if replay.as_ref().is_some_and(TraceReplay::counts_time) {
            untimed.extend(warnings::untimed(job.traffic.load, nominal_rate));
        }
    }
    untimed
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

/// Returns the parameters of the load generator for phase `index`.
pub(super) fn job<'a>(
    plan: &'a Plan,
    state: &'a RepetitionState,
    index: usize,
    load: &'a Load,
) -> Job<'a> {
    // Only one thread can keep the order of commands with several keys.
    let is_log = (load.recorded.as_ref()).is_some_and(|trace| trace.format == TraceFormat::Monitor);
    let workers = match is_log && plan.threads == Threads::Auto && state.own_workers.is_none() {
        true => 1,
        false => state.workers,
    };
    // With the keys of an earlier trial, a trial would have too many hits.
    let draws = u64::from(state.number) + (state.trial << 32);
    Job {
        data: Default::default(),
        access: state.server.access(),
        traffic: PhaseTraffic::of(plan, load, index, draws, workers),
        replay: None,
        library: None,
        limits: Limits::of(&plan.timeouts),
        origin: state.origin,
        subscribers: state.subscribers,
        virtual_time: state.server.virtual_time_of(plan),
    }
}

/// Reads INFO from the server, or from each cluster node. Returns nothing if the server has no memory limit.
fn info_if_evicting(state: &mut RepetitionState) -> Vec<Info> {
    match state.repetition.maxmemory_bytes {
        0 => Vec::new(),
        _ => state.server.info_by_node(),
    }
}

/// Returns the common length of phases that start together, for the progress display.
fn extent(phases: &[Phase]) -> PhaseLength {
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

/// Returns how many of the plan's keys fit into the server. `None` if all written keys fit, or if the number is
/// unknown.
fn room(plan: &Plan, repetition: &Repetition) -> Option<u64> {
    let is_refused = |phase: &PhaseRecord| phase.errors.contains_key("OOM");
    let last = repetition.samples.last()?;
    if last.evicted_keys == 0 && !repetition.phases.iter().any(is_refused) {
        return None;
    }
    let asked = match plan.capacity {
        // In a trace, the sizes of values vary, so the number of keys from the calibration does not apply.
        Capacity::Keys(keys) if !replays(plan) => keys,
        Capacity::Keys(_) | Capacity::AsConfigured | Capacity::Bytes(_) => 0,
    };
    let held = repetition.samples.iter().map(|sample| sample.keys);
    Some(held.fold(asked, u64::max))
}

/// Returns the number of keys that had expired by `at_s`, from the first INFO sample after that time.
fn expired_by(samples: &[Sample], at_s: f64) -> u64 {
    let later = samples.iter().find(|sample| sample.at_s >= at_s);
    later
        .or(samples.last())
        .map_or(0, |sample| sample.expired_keys)
}

/// Whether any phase of the plan replays a trace.
fn replays(plan: &Plan) -> bool {
    let is_recorded =
        |phase: &Phase| matches!(&phase.action, Action::Load(load) if load.recorded.is_some());
    plan.phases.iter().any(is_recorded)
}

/// Opens the trace that `job` replays. Returns `None` if the job generates its requests.
pub(super) fn replaying(job: &Job<'_>) -> Result<Option<TraceReplay>, LoadError> {
    let Some(recorded) = &job.traffic.load.recorded else {
        return Ok(None);
    };
    let trace = traces::open(recorded).map_err(LoadError::Trace)?;
    let has_times = job.virtual_time.is_some() && traces::has_times(recorded);
    Ok(Some(TraceReplay::of(trace, recorded, job, has_times)))
}

fn unix_s() -> u64 {
    SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .map_or(0, |since| since.as_secs())
}
