//! Runs one repetition of a variant: starts the server, runs the phases, and looks up the surviving keys.

mod afterwards;
mod checks;
mod concurrent;
mod following;
mod guarded;
mod in_parts;
pub(super) mod initial_keys;
pub(super) mod jobs;
mod network;
mod phases;
mod preparation;
mod staggered;
mod state;
mod statistics;
mod trials;

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Instant;

use afterwards::count_last_evictions;
use checks::{info_if_evicting, unix_s};
use following::{Following, Setting};
use jobs::job;
use phases::{extent, record_slot_load};
pub(super) use state::RepetitionState;
use state::node_name;
pub use statistics::complete_optimums;
use statistics::room;

use super::key_names;
use super::slot_load::SlotLoad;
use super::threads::threads_for;
use super::{Event, Run, RunEnd, RunError, stalls, tell_failure, warnings};
use cachebench_loadgen::acked_writes::AckedWrites;
use cachebench_loadgen::applied_writes::AppliedWrites;
use cachebench_loadgen::outages::OutageWatch;
use cachebench_loadgen::written_keys::written_keys;
use cachebench_loadgen::{KeyHistory, LoadError};
use cachebench_model::command_table::{Command, Flag};
use cachebench_model::plan::{Directive, Load, Operation, Plan, Target};
use cachebench_model::recording::parallel_misses;
use cachebench_model::recording::records::{PhaseRecord, Repetition};
use cachebench_model::recording::warning::Kind;
use cachebench_targets::{Info, LocalSocket, Polled, Removals, RunningTarget, Sampled, Watch};
use cachebench_traffic::Births;
use cachebench_traffic::phase::phase_traffic::PhaseTraffic;
use cachebench_traffic::rng::derive;
use cachebench_traffic::survival::last_access::AccessTimes;

/// Makes the seed of the embedded server differ from that of the load, so that their random choices are independent.
const SERVER_DRAWS: u64 = 0x5e_7e_d1;

/// The result of a repetition, and the reason if the whole run must end after it.
pub(super) struct End {
    /// The measurements of the repetition; `None` if the server could not be started, or results of other parts are missing.
    pub(super) repetition: Option<Repetition>,
    /// Why the whole run must end; `None` if it can continue.
    pub(super) stop: Option<RunEnd>,
}

/// The sampler of a repetition, and the state of its server before the first phase.
struct Sampling {
    watch: Watch,
    began_s: u64,
    before: Vec<Info>,
    removals: Option<Removals>,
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
        self.end(state, result)
    }

    /// Leaves the server of a repetition whose phases had this `result`.
    fn end(&mut self, mut state: RepetitionState, result: Result<(), RunEnd>) -> End {
        let stop = match result {
            Err(failed @ RunEnd::Failed(_)) => Some(failed),
            result => {
                guarded::unless_out_of_memory(&mut state.server, "after its phases", result).err()
            }
        };
        parallel_misses::add_up(self.plan, &mut state.repetition.phases);
        self.look_at_evicted_others(&state);
        self.observer.on_step("cleaning up");
        let was_full = room(self.plan, &state.repetition).is_some();
        self.note_idle_pages(&mut state, was_full);
        self.note_written_keys(&mut state);
        let left = state.server.clean_up();
        self.warn(left);
        End {
            repetition: (!state.is_left_out).then_some(state.repetition),
            stop,
        }
    }

    /// Tells an external server's cleanup which keys were written, if they are known.
    fn note_written_keys(&self, state: &mut RepetitionState) {
        let phases = self.generated_phases(state);
        if let Some(keys) = phases.and_then(|phases| written_keys(&phases)) {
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
    pub(super) fn begin(&mut self, variant: usize, number: u32) -> Result<RepetitionState, RunEnd> {
        if self.interrupt.is_stopped() {
            return Err(RunEnd::Interrupted);
        }
        self.select(variant);
        let mut directives = self.plan.directives.clone();
        if let Some(bytes) = self.maxmemory_bytes.get(&variant) {
            directives.push(Directive::new("maxmemory", bytes.to_string()));
        }
        // All variants get the same seed in the same repetition, so that they differ only in their directives.
        let seed = derive(self.plan.seed, &[SERVER_DRAWS, u64::from(number)]);
        let target = self.plan.cache_target();
        let mut server = self.launch(&target, directives, seed)?;
        (server.list_keys(key_names::of(self.plan, self.traces), self.interrupt))
            .and_then(|()| self.guard(&mut server))
            .map_err(|error| self.stop(error))?;
        let maxmemory_bytes = server.maxmemory().map_err(|error| self.stop(error))?;
        let had_keys = server.may_have_keys();
        if self.server().is_none() && self.describes_server {
            let mut described = server
                .identify(&self.plan.target)
                .map_err(|error| self.stop(error))?;
            described.target = self.plan.target_name();
            self.observer.on(Event::Connected { server: &described });
            self.servers.insert(self.target, described);
            let untold = server.missing_data().map_err(|error| self.stop(error))?;
            self.warn(untold);
        } else if target.is_spawned()
            || target.is_embedded() && cachebench_targets::has_memory_like(self.plan)
        {
            // Redis allocates 24 KB at the first use of a command, which would leave less room for keys only in the first variant.
            (server.identify(&self.plan.target)).map_err(|error| self.stop(error))?;
        }
        self.measure_round_trip(Some(&mut server));
        if self.judges_speed && !target.is_embedded() {
            server.find_quotas();
        }
        self.announce(variant, number);
        let application = self.start_application(server.access());
        let application = guarded::unless_out_of_memory(
            &mut server,
            "at the start of the application",
            application,
        )?;
        let origin = self.meet(0)?.unwrap_or_else(Instant::now);
        let repetition = Repetition {
            started_s: origin.saturating_duration_since(self.began).as_secs_f64(),
            maxmemory_bytes: maxmemory_bytes.unwrap_or_default(),
            ..Repetition::default()
        };
        Ok(RepetitionState {
            application,
            // A server that does not report its memory limit may have one, so it may evict keys.
            may_evict: maxmemory_bytes != Some(0),
            had_keys,
            keys_before: preparation::count_keys(self.plan, &mut server),
            repetition,
            ..self.state(variant, number, server, origin)
        })
    }

    fn launch(
        &mut self,
        target: &Target,
        mut directives: Vec<Directive>,
        seed: u64,
    ) -> Result<RunningTarget, RunEnd> {
        let may_use_socket = !self.judges_speed && self.takes_turns() && self.parts.is_none();
        let socket = may_use_socket.then(|| LocalSocket::add_to(&mut directives));
        let mut server =
            RunningTarget::launch(self.plan, target, &directives, seed, self.interrupt)
                .map_err(|error| self.stop(error))?;
        if let Some(socket) = socket.flatten() {
            server.use_socket(socket);
        }
        Ok(server)
    }

    fn announce(&mut self, variant: usize, repetition: u32) {
        let (label, repetitions) = (&self.label(variant), self.plan.repeat);
        self.observer.on(Event::RepetitionBegan {
            variant,
            label,
            repetition,
            repetitions,
        });
    }

    /// Tells the observer of a repetition whose phases it has not seen run.
    fn announce_finished(&mut self, variant: usize, repetition: u32, records: &[PhaseRecord]) {
        self.announce(variant, repetition);
        for (phase, (planned, record)) in self.plan.phases.chunks(1).zip(records).enumerate() {
            let (name, extent) = (&record.name, extent(planned));
            self.observer.on(Event::PhaseBegan {
                phase,
                name,
                extent,
            });
            self.observer.on(Event::PhaseEnded { phase, record });
        }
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
            acked_writes: self.plan.read_back.then(|| {
                AckedWrites::new(count)
                    .with_journal(self.plan.operations().any(|one| one.needs_journal()))
            }),
            applied_writes: counts_applied_writes(self.plan).then(|| AppliedWrites::new(count)),
        };
        let map = server.access().cluster.clone();
        let masters = map
            .as_deref()
            .map_or(1, cachebench_loadgen::cluster::Map::master_count);
        let threads = threads_for(self.plan, masters as u64);
        let parts = self.parts.as_ref();
        let outages = OutageWatch::new(origin, map.clone().map(|map| map as _));
        RepetitionState {
            variant,
            number,
            trial: 0,
            server,
            application: None,
            origin,
            known,
            following: Default::default(),
            births: Births::default(),
            databases: Arc::default(),
            left_out: VecDeque::new(),
            may_evict: true,
            taken: Vec::new(),
            has_uncounted: false,
            evicted_by_reads: 0,
            had_keys: false,
            keys_before: None,
            workers: parts.map_or(threads, |parts| parts.workers()),
            own_workers: parts.map(|parts| parts.own_workers()),
            spare_cores: Vec::new(),
            start: None,
            subscribers: None,
            outages: Arc::new(outages.with_scripts(may_run_scripts(self.plan))),
            due_times: Default::default(),
            run_id: Arc::new(
                self.server()
                    .map(|server| server.run_id.clone())
                    .unwrap_or_default()
                    .into(),
            ),
            slot_load: map.map(|map| SlotLoad::new(map, origin)),
            missed_events: Vec::new(),
            first_refusals: Default::default(),
            is_left_out: false,
            used_bytes: Arc::default(),
            round_trip: self.round_trip(),
            handshakes: None,
            repetition: Repetition::default(),
        }
    }

    /// Runs all phases while INFO is sampled. Then looks up the surviving keys and analyses the requests.
    fn run_with_sampling(&mut self, state: &mut RepetitionState) -> Result<(), RunEnd> {
        let sampling = self.begin_sampling(state)?;
        let result = self.phases(state);
        self.end_sampling(state, sampling, result)
    }

    fn begin_sampling(&mut self, state: &mut RepetitionState) -> Result<Sampling, RunEnd> {
        let watch = state
            .server
            .watch_with(
                state.origin,
                self.plan.min_duration(),
                self.plan.reads_from_replicas(),
            )
            .map_err(|error| self.stop(error))?;
        state.used_bytes = watch.used_bytes();
        if let Some(slot_load) = &mut state.slot_load {
            let has_library = !self.plan.client.is_plain();
            let failovers =
                (state.server).watch_failovers(has_library && !self.plan.events.is_empty());
            slot_load.record_failovers(failovers.map_err(|error| self.stop(error))?);
        }
        let setting = Setting {
            server: &state.server,
            origin: state.origin,
            may_evict: state.may_evict,
            has_parts: self.parts.is_some(),
        };
        state.following = Following::begin(self.plan, self.traces, &setting);
        Ok(Sampling {
            watch,
            began_s: unix_s(),
            before: info_if_evicting(state),
            removals: self.removals_before(state),
        })
    }

    fn end_sampling(
        &mut self,
        state: &mut RepetitionState,
        sampling: Sampling,
        result: Result<(), RunEnd>,
    ) -> Result<(), RunEnd> {
        let Sampling {
            watch,
            began_s,
            before,
            removals,
        } = sampling;
        let followed = std::mem::take(&mut state.following).stop(
            &mut state.server,
            state.origin,
            &mut state.repetition,
        );
        self.record_outages(state);
        record_slot_load(state);
        if let Some(parts) = self.parts.as_mut() {
            // They may be waiting for this part to start a phase, and it is going to wait for their results.
            tell_failure(parts, &result);
        }
        let gathered = self.gather(state);
        let Sampled {
            watched,
            polled,
            full_resyncs,
        } = watch.stop_with_polls();
        state.repetition.full_resyncs = full_resyncs;
        self.warn(warnings::full_resyncs(
            &self.label(state.variant),
            &state.repetition,
        ));
        state.repetition.samples = watched.samples;
        if state.databases.lock().is_ok_and(|all| all.are_merged()) {
            self.warn(super::evictions::of_merged_databases(&state.repetition));
        }
        if watched.is_incomplete && state.may_evict {
            let label = self.label(state.variant);
            self.warn(warnings::about_keys(
                Kind::CountersReset,
                &label,
                Some(warnings::counters_reset()),
            ));
        }
        let mut result = result.and(gathered);
        // A lookup that raises the memory limit comes after the checks. Otherwise their INFO commands could evict keys that it looks for.
        if state.server.has_limit_of_owner() {
            result = result.and_then(|()| {
                count_last_evictions(state, removals.as_ref());
                self.probe(state, followed)
            });
            self.look_at_server(state, began_s, &before);
        } else {
            self.look_at_server(state, began_s, &before);
            result = result.and_then(|()| self.probe(state, followed));
        }
        let result = result.and_then(|()| self.after_lookup(state, removals.as_ref()));
        // This comes after the surviving keys are counted, because the first SLOWLOG allocates memory, and can make a full server evict keys.
        self.explain_stalls(state, &polled);
        result
    }

    fn explain_stalls(&self, state: &mut RepetitionState, polled: &[Polled]) {
        stalls::explain(
            self.plan,
            state.server.access(),
            polled,
            &mut state.repetition,
        );
        // Users know their own servers by their addresses.
        let cluster = state.server.cluster_control();
        let cluster = cluster.filter(|_| !self.plan.target.is_external());
        let nodes = state.nodes();
        stalls::name_nodes(&mut state.repetition, &nodes, &|node| {
            node_name(cluster.as_ref(), node)
        });
    }

    fn look_at_server(&mut self, state: &mut RepetitionState, began_s: u64, before: &[Info]) {
        self.look_at_memory(state);
        self.look_at_clock(state, began_s);
        self.look_at_rate(state);
        self.look_at_policy(state);
        self.look_at_background(state, before);
    }

    /// Reads the writes back and analyses the requests.
    fn after_lookup(
        &mut self,
        state: &mut RepetitionState,
        removals: Option<&Removals>,
    ) -> Result<(), RunEnd> {
        self.look_at_missed_events(state);
        self.reconcile(state, removals);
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

    pub(super) fn label(&self, variant: usize) -> String {
        self.variants
            .get(variant)
            .map(|variant| variant.label.clone())
            .unwrap_or_default()
    }
}

fn may_run_scripts(plan: &Plan) -> bool {
    let is_script = |operation: &Operation| {
        Command::named(operation.command()).is_some_and(|command| command.has(Flag::Scripting))
    };
    let is_log = |load: &Load| load.recorded.as_ref().is_some_and(|trace| trace.is_log());
    plan.operations().any(is_script) || plan.loads().any(is_log)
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
