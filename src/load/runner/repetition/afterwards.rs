//! What is looked up after the last phase: surviving keys, lost writes, and how the requests were distributed.

use std::time::Duration;

use crate::load::loadgen::StoredValue;
use crate::load::loadgen::applied_writes::AppliedWrites;
use crate::load::loadgen::journal::Journal;
use crate::load::read_back::applied_writes;
use crate::load::read_back::journal;
use crate::load::read_back::lost_writes;
use crate::load::read_back::possible::Circumstances;
use crate::load::runner::evictions;
use crate::load::runner::key_statistics::{RequestAnalysis, UNKNOWN_KEYS, has_other_keys};
use crate::load::runner::optimum::{self, NoOptimum};
use crate::load::runner::{Event, Run, RunEnd, warnings};
use crate::load::targets::TargetError;
use crate::model::plan::{Action, Capacity, Client, CountingKey, KeySpace, Operation, Phase, Plan};
use crate::model::recording::records::{PhaseRecord, Repetition, Sample};
use crate::requests::traffic::{KeyNames, slot};
use crate::verdicts::survival::score;

use super::RepetitionState;
use super::jobs::job;

/// Servers read their clocks once for many commands, and a key that moves to another node gains the time of the move.
const TTL_ERROR: Duration = Duration::from_millis(100);
/// memcached counts whole seconds, on a clock that it sets once in a second.
const TTL_ERROR_OF_MEMCACHED: Duration = Duration::from_secs(2);

impl Run<'_> {
    /// Looks up which keys survived, and adds the result to the recording.
    pub(super) fn probe(&mut self, state: &mut RepetitionState) -> Result<(), RunEnd> {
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
    pub(super) fn read_back(&mut self, state: &mut RepetitionState) -> Result<(), RunEnd> {
        let Some(acked_writes) = state.known.acked_writes.take() else {
            return Ok(());
        };
        self.observer.on_step("looking for lost writes");
        let mut keys = lost_writes::acknowledged_keys(&acked_writes);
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
        let evicts = state.may_evict && has_evicted
            || self.plan.operations().any(Operation::may_delete_any_key);
        state.repetition.read_back = Some(lost_writes::find_lost_writes(
            &acked_writes,
            &keys,
            &found,
            evicts,
        ));
        if let Some(applied_writes) = state.known.applied_writes.take() {
            self.compare_applied_writes(state, &applied_writes, evicts)?;
            keys.extend(applied_writes.keys(CountingKey::Counter));
            keys.extend(applied_writes.keys(CountingKey::List));
            keys.sort_unstable();
        }
        match &acked_writes.journal {
            Some(written) => self.read_back_journal(state, written, &keys, evicts),
            None => Ok(()),
        }
    }

    /// Checks the keys in a journal, except those with the sorted numbers `checked`.
    fn read_back_journal(
        &self,
        state: &mut RepetitionState,
        written: &Journal,
        checked: &[u64],
        evicts: bool,
    ) -> Result<(), RunEnd> {
        let (names, mut plain) = (KeyNames::new(&self.plan.keys), Vec::new());
        let keys = journal::keys(written, |number, name| {
            plain.clear();
            names.append(number, &mut plain);
            plain == name && checked.binary_search(&number).is_ok()
        });
        let questions: Vec<_> = keys.iter().flat_map(journal::Key::questions).collect();
        let answers = state.server.read_cells(&questions, self.interrupt);
        let answers =
            answers.map_err(|fault| self.fault(state, "check for lost writes", &fault))?;
        let variant = self.plan.variants.get(state.variant);
        let is_memcached = self.plan.is_on_memcached();
        let circumstances = Circumstances {
            evicts,
            repeats: matches!(
                variant.map(|one| self.plan.client_of(one)),
                Some(Client::Library(_))
            ),
            may_count_higher: state.had_keys || is_memcached,
            ttl_error: if is_memcached {
                TTL_ERROR_OF_MEMCACHED
            } else {
                TTL_ERROR
            },
            virtual_age: state.server.virtual_age(),
        };
        let record = state.repetition.read_back.get_or_insert_default();
        let mut own = journal::judge(&keys, answers, (state.origin, circumstances), record);
        record.acknowledged += written.acknowledged;
        own.is_partial = !written.is_complete();
        state.repetition.journal = Some(own);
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

    /// Computes for every phase how its requests were distributed over keys, and the optimal hit ratio.
    pub(super) fn analyse_requests(&self, state: &mut RepetitionState) {
        if !self.plan.key_statistics {
            return;
        }
        let mut analysis =
            RequestAnalysis::new(room(self.plan, &state.repetition), self.plan.keys.count);
        if state.had_keys {
            analysis
                .optimum
                .lose_track("the server had keys before the run");
        }
        for (index, phase) in self.plan.phases.iter().enumerate() {
            let load = phase
                .load()
                .filter(|load| load.fan_out.is_none() && !self.interrupt.is_stopped());
            let Some(load) = load else { continue };
            // A search counts the requests of one trial, and the keys of a sequence depend on more than its first command.
            if self.plan.search(&phase.name).is_some()
                || load.has_sequences()
                || has_other_keys(load)
            {
                if !load.operations.iter().all(Operation::only_reads) {
                    analysis.optimum.lose_track(UNKNOWN_KEYS);
                }
                continue;
            }
            let (Some(taken), Some(record)) =
                (state.taken.get(index), state.repetition.phases.get(index))
            else {
                continue;
            };
            let is_parallel = phase.beside
                || self
                    .plan
                    .phases
                    .get(index + 1)
                    .is_some_and(|next| next.beside);
            analysis
                .optimum
                .begin_phase(load, record, taken.iter().sum(), is_parallel);
            let mut drawn = analysis.phase(&job(self.plan, state, index, load).traffic, taken);
            // An application has several caches, of which each gets a part of the requests.
            if drawn.left_out.is_none()
                && record.hits + record.misses > 0
                && record.application.is_none()
            {
                let (samples, budget) =
                    (&state.repetition.samples, optimum::budget(self.plan, index));
                let ideal = only_evicts(&state.repetition, record)
                    .map_err(NoOptimum::from)
                    .and_then(|()| {
                        analysis
                            .optimum
                            .end_phase(load, record, analysis.keys, samples, budget)
                    });
                drawn.left_out = ideal.as_ref().err().map(|why| why.sentence(&phase.name));
                drawn.ideal = ideal.ok();
            }
            if let Some(key) = analysis.hottest {
                add_hottest_key(&mut state.repetition, &self.plan.keys, index, key);
            }
            state.repetition.phases[index].drawn = Some(drawn);
        }
    }
}

/// Returns why keys may have left the server, by the end of a phase, in a way that no eviction policy decides.
fn only_evicts(repetition: &Repetition, phase: &PhaseRecord) -> Result<(), &'static str> {
    let end_s = phase.started_s + phase.elapsed_s;
    if expired_by(&repetition.samples, end_s) > 0 {
        Err("keys expired")
    } else if repetition.events.iter().any(|event| event.at_s <= end_s) {
        Err("events changed the servers")
    } else if phase.misses > 0
        && repetition
            .samples
            .iter()
            .all(|sample| sample.used_memory_bytes == 0)
    {
        Err("the server does not report its memory")
    } else {
        Ok(())
    }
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

/// Returns how many of the plan's keys fit into the server. `None` if all written keys fit, or if the number is
/// unknown.
pub(super) fn room(plan: &Plan, repetition: &Repetition) -> Option<u64> {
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
