//! Warns if the server, its clock or the events kept a repetition from measuring what the workload asks.

use std::collections::BTreeSet;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use crate::RunError;
use crate::{Run, RunEnd, evictions, warnings};
use cachebench_model::plan::{Capacity, Directive, Phase};
use cachebench_model::recording::warning::{Kind, Warning};
use cachebench_targets::Info;
use cachebench_targets::RunningTarget;
use cachebench_targets::is_common_policy;
use cachebench_targets::memory_overhead::MemoryOverhead;
use cachebench_verdicts::assumed_rate;
use cachebench_workload::POLICY;

use super::RepetitionState;

impl Run<'_> {
    /// Tries each unusual eviction policy, so that a server without it ends the run before any variant has taken its time.
    pub(crate) fn try_policies(&mut self) -> Result<(), RunEnd> {
        let mut tried = BTreeSet::new();
        for variant in 1..self.variants.len() {
            self.select(variant);
            let target = self.plan.cache_target();
            let Some(policy) = self.plan.directive(POLICY) else {
                continue;
            };
            if target.is_embedded()
                || is_common_policy(policy)
                || !tried.insert((target.name(), policy))
            {
                continue;
            }
            match RunningTarget::launch(
                self.plan,
                &target,
                &self.plan.directives,
                0,
                self.interrupt,
            ) {
                Ok(_) => {}
                Err(error) if error.refuses_directive(POLICY) => {
                    let why = format!(
                        "the server does not take the policy `{policy}`, so no variant was run; leave it out, or try --target embedded. {error}"
                    );
                    return Err(RunEnd::Failed(RunError::Target(why)));
                }
                Err(error) => return Err(self.stop(error)),
            }
        }
        Ok(())
    }

    /// Warns if the number of keys differs from the wanted capacity, or if much of the memory limit is not available
    /// for keys.
    pub(super) fn look_at_memory(&mut self, state: &mut RepetitionState) {
        let limit = state.repetition.maxmemory_bytes;
        if let Capacity::Keys(wanted) = self.plan.capacity {
            let label = self.label(state.variant);
            let samples = &state.repetition.samples;
            let told = warnings::unexpected_key_count(
                wanted,
                self.plan.capacity_tolerance,
                limit,
                samples,
            );
            self.warn(told.map(|text| Warning::new(Kind::KeyCount, text).at(&label, None)));
            return;
        }
        if limit == 0 {
            return;
        }
        // A server that does not answer is reported elsewhere.
        if let Ok(info) = state.server.control().info() {
            let label = self.label(state.variant);
            let empty_bytes = info.count("used_memory_startup");
            if let Some(text) = warnings::no_room_for_keys(info.count("maxmemory"), empty_bytes) {
                return self.warn([Warning::new(Kind::NoRoomForKeys, text).at(&label, None)]);
            }
            let told = warnings::little_memory_for_keys(limit, MemoryOverhead::of(&info));
            self.warn(
                told.map(|text| Warning::new(Kind::LittleMemoryForKeys, text).at(&label, None)),
            );
        }
    }

    /// Warns if the server rejected writes because of an eviction policy that the workload did not choose.
    pub(super) fn look_at_policy(&mut self, state: &RepetitionState) {
        let mut phases = state.repetition.phases.iter();
        if self.plan.directive(POLICY).is_some()
            || self.plan.is_on_memcached()
            || !phases.any(|one| one.errors.contains_key("OOM"))
        {
            return;
        }
        let policy = self
            .server()
            .and_then(|server| server.configuration.get(POLICY));
        let label = self.label(state.variant);
        let told = warnings::unchosen_policy(policy, &self.plan.target);
        self.warn(warnings::about_keys(Kind::UnchosenPolicy, &label, told));
    }

    /// Warns if saving or freeing in the background has a part in which keys are evicted.
    pub(super) fn look_at_background(&mut self, state: &mut RepetitionState, before: &[Info]) {
        let (label, after) = (self.label(state.variant), info_if_evicting(state));
        let told = warnings::saved(before, &after);
        self.warn(warnings::about_keys(Kind::SavedMeanwhile, &label, told));
        let told = evictions::lazy_freeing(&self.plan.directives, before, &after);
        self.warn(warnings::about_keys(Kind::LazyEviction, &label, told));
    }

    /// Runs `phases` with `run`, and says why the server has evicted keys if they only read.
    pub(super) fn watching_reads(
        &mut self,
        state: &mut RepetitionState,
        phases: &[Phase],
        run: impl FnOnce(&mut Self, &mut RepetitionState) -> Result<(), RunEnd>,
    ) -> Result<(), RunEnd> {
        if self.plan.is_on_memcached()
            || state.application.is_some()
            || !phases.iter().all(evictions::only_reads)
            || !self.is_first()
        {
            return run(self, state);
        }
        let before = info_if_evicting(state);
        run(self, state)?;
        let after = info_if_evicting(state);
        if before.len() == after.len() {
            let evicted = evictions::rise("evicted_keys", &before, &after);
            state.evicted_by_reads += evicted;
            let told =
                evictions::by_reads(phases, evicted, &before, self.plan.target.is_external());
            let (label, phase) = (
                self.label(state.variant),
                phases.first().map(|one| one.name.as_str()),
            );
            self.warn(
                Kind::EvictedByReads
                    .of(told)
                    .map(|one| one.at(&label, phase).spoiling(&[])),
            );
        }
        Ok(())
    }

    /// Says where the results depend on an assumed rate. A gate can still compare them, because both runs assume the same.
    pub(super) fn look_at_rate(&mut self, state: &RepetitionState) {
        if let Some(rate) = self.plan.nominal_rate {
            let effects = assumed_rate::effects(self.plan, &state.repetition, rate);
            self.warn(effects.iter().map(|text| Warning::remark(text)));
        }
    }

    /// Warns if the resolution of the server's clock was too coarse for its eviction policy.
    pub(super) fn look_at_clock(&mut self, state: &RepetitionState, began_s: u64) {
        let label = self.label(state.variant);
        let lacks_room = |warning: &Warning| {
            warning.kind == Kind::NoRoomForKeys
                && warning.places.iter().any(|place| place.variant == label)
        };
        if state.repetition.maxmemory_bytes == 0 || self.warnings.iter().any(lacks_room) {
            return;
        }
        let phases = &state.repetition.phases;
        let end_s = phases
            .iter()
            .map(|phase| phase.started_s + phase.elapsed_s)
            .fold(0.0, f64::max);
        let virtual_age = state.server.virtual_age();
        let last = state.repetition.samples.last();
        let configured = self
            .server()
            .into_iter()
            .flat_map(|server| &server.configuration);
        let configured = configured.map(|(name, value)| Directive::new(name, value));
        let own = self.plan.directives.clone();
        let warnings = warnings::LruClockCheck {
            variant: &label,
            directives: &configured.chain(own).collect::<Vec<_>>(),
            span: virtual_age.unwrap_or(Duration::from_secs_f64(end_s)),
            is_virtual: virtual_age.is_some(),
            keys: last.map_or(0, |sample| sample.keys + state.evicted_by_reads),
            evicted: last.map_or(0, |sample| {
                sample.evicted_keys.saturating_sub(state.evicted_by_reads)
            }),
            wall_s: (began_s, unix_s()),
        }
        .warnings();
        self.warn(warnings);
    }

    /// Warns about events that did not happen, because their phases ended before.
    pub(super) fn look_at_missed_events(&mut self, state: &RepetitionState) {
        let label = self.label(state.variant);
        let phases = &self.plan.phases;
        let told = state.missed_events.iter().filter_map(|event| {
            let phase = &phases.get(event.phase)?.name;
            Some(warnings::missed_event(&label, phase, &event.what, event.at))
        });
        self.warn(told.collect::<Vec<_>>());
    }
}

/// Reads INFO from the server, or from each cluster node. Returns nothing if the server has no memory limit.
pub(super) fn info_if_evicting(state: &mut RepetitionState) -> Vec<Info> {
    match state.repetition.maxmemory_bytes {
        0 => Vec::new(),
        _ => state.server.info_by_node(),
    }
}

pub(super) fn unix_s() -> u64 {
    SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .map_or(0, |since| since.as_secs())
}
