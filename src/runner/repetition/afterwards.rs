//! What is looked up after the last phase: surviving keys and lost writes.

use std::time::Duration;

use crate::evictions;
use crate::{Event, Run, RunEnd, warnings};
use cachebench_loadgen::StoredValue;
use cachebench_loadgen::applied_writes::AppliedWrites;
use cachebench_loadgen::durability::applied_writes;
use cachebench_loadgen::durability::journal;
use cachebench_loadgen::durability::lost_writes;
use cachebench_loadgen::durability::possible::Circumstances;
use cachebench_loadgen::journal::Journal;
use cachebench_model::plan::{CountingKey, Operation};
use cachebench_targets::{Removals, TargetError};
use cachebench_traffic::KeyNames;
use cachebench_traffic::survival::score_with_expiry;

use super::RepetitionState;
use super::following::Followed;
use cachebench_model::recording::records::SurvivalRecord;
use cachebench_model::recording::warning::Warning;

/// Servers read their clocks once for many commands, and a key that moves to another node gains the time of the move.
const TTL_ERROR: Duration = Duration::from_millis(100);
/// memcached counts whole seconds, on a clock that it sets once in a second.
const TTL_ERROR_OF_MEMCACHED: Duration = Duration::from_secs(2);

/// Adds to the last sample the keys that a full server has evicted for the reply to that sample, because the lookup will miss them too.
/// `before` has the server's counters from before the first phase.
pub(super) fn count_last_evictions(state: &mut RepetitionState, before: Option<&Removals>) {
    if let Some(before) = before
        && let Some(last) = state.repetition.samples.last_mut()
        && last.evicted_keys > 0
        && let Some(evicted) = state.server.count_evictions()
    {
        last.evicted_keys = last
            .evicted_keys
            .max(evicted.saturating_sub(before.evicted));
    }
}

impl Run<'_> {
    /// Looks up which keys survived, and adds that and the fates of the others to the recording.
    pub(super) fn probe(
        &mut self,
        state: &mut RepetitionState,
        followed: Option<Followed>,
    ) -> Result<(), RunEnd> {
        self.warn(
            self.plan
                .unchecked_survival()
                .map(|text| Warning::remark(&text)),
        );
        let accesses = state.known.accesses.take();
        let present = match accesses {
            Some(_) => self.look_up_survivors(state)?,
            None => Some(Vec::new()),
        };
        let Some(present) = present else {
            return Ok(());
        };
        let now_us = followed
            .as_ref()
            .map_or(0, |followed| followed.now_us(&state.server));
        if let Some(accesses) = accesses {
            let has_lapsed = |key| {
                followed
                    .as_ref()
                    .is_some_and(|followed| followed.has_lapsed(key, now_us))
            };
            let survival = score_with_expiry(
                accesses.keys(),
                &present,
                &self.plan.survival.groups,
                &has_lapsed,
            );
            self.keep_survival(state, survival);
        }
        if let Some(followed) = followed {
            let counted = state
                .repetition
                .samples
                .last()
                .map(|last| last.evicted_keys);
            let evicted = if state.may_evict { counted } else { Some(0) };
            state.repetition.fates = Some(Box::new(
                followed.finish(self.plan, evicted, &present, now_us),
            ));
        }
        Ok(())
    }

    /// Returns `None` if the server does not allow the lookup, and the workload has not asked for it.
    fn look_up_survivors(
        &mut self,
        state: &mut RepetitionState,
    ) -> Result<Option<Vec<Option<bool>>>, RunEnd> {
        self.observer.on_step("looking up the surviving keys");
        match state.server.present(self.interrupt) {
            Ok(present) => Ok(Some(present)),
            Err(error) if !self.plan.asks_for_survival() && !self.interrupt.is_stopped() => {
                let text = format!(
                    "which keys survive is not measured, because their lookup failed: {error}"
                );
                self.warn(Some(Warning::remark(&text)));
                Ok(None)
            }
            Err(TargetError::Drive(fault)) => {
                Err(self.fault(state, "lookup of the surviving keys", &fault))
            }
            Err(other) => Err(self.stop(other)),
        }
    }

    fn keep_survival(&mut self, state: &mut RepetitionState, survival: SurvivalRecord) {
        let (variant, repetition) = (state.variant, state.number);
        self.warn(warnings::unread(&self.label(variant), &survival));
        self.observer.on(Event::Probed {
            variant,
            repetition,
            survival: &survival,
        });
        state.repetition.survival = Some(survival);
        if self.variants.len() == 1 {
            self.warn(evictions::look_at(self.plan, &state.repetition));
        }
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
        match acked_writes.journal() {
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
        let is_memcached = self.plan.is_on_memcached();
        let circumstances = Circumstances {
            evicts,
            repeats: !self.plan.client.is_plain(),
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
}
