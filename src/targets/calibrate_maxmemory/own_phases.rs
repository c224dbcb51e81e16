//! Calibrates with the phases of the workload itself. If it stores several kinds of values, such as strings and hashes, only its own
//! requests give the mix of them that is in the full cache.

use std::time::{Duration, Instant};

use super::{Calibration, PIPELINE, SPARE, Search, Trial, lasting, overhead, pipeline};
use crate::memory_overhead::counted_memory;
use crate::{Info, RunningTarget, TargetError};
use cachebench_model::plan::{
    Effect, KeyDistribution, LRU_TICK, Load, LostReplies, Operation, PhaseEnd, Plan, Rate, Ttl,
};
use cachebench_traffic::phase::phase_traffic::PhaseTraffic;

/// A phase is cut short after it could have filled the cache this many times, but not before [`REQUESTS_UNCUT`] requests.
const FILLS: u64 = 5;
const REQUESTS_UNCUT: u64 = 50_000;

/// Whether `plan` stores anything but the plain values of all its keys, for which one SET per key is a faster trial.
pub(super) fn are_needed(plan: &Plan) -> bool {
    let is_plain = |write: &Operation| {
        let is_set = [false, true]
            .map(Operation::set)
            .iter()
            .any(|set| set.words == write.words);
        (is_set || write.keeps_value()) && write.space.is_none()
    };
    let differs = |load: &Load| {
        let mut writes = load
            .operations
            .iter()
            .filter(|one| one.effect == Effect::Write);
        let prefers_a_space = !plan.keys.spaces.is_empty() && load.keys != (0..plan.keys.count);
        load.writes() && (prefers_a_space || !writes.all(is_plain))
    };
    plan.application.is_none() && plan.loads().any(differs)
}

/// Whether the keys that stay may need more or less memory than those of one SET per key: because the phases draw some key spaces more
/// often than others, or because only some phases give their keys a TTL.
pub(super) fn may_be_needed(plan: &Plan) -> bool {
    let draws_spaces = |load: &Load| load.weighted_spaces(&plan.keys).len() > 1;
    let has_ttl = plan.loads().any(|load| load.ttl != Ttl::None);
    let mut writing = plan.loads().filter(|load| load.writes());
    plan.application.is_none()
        && writing.any(|load| {
            draws_spaces(load)
                || !load.options.space_ttls.is_empty()
                || has_ttl && load.ttl == Ttl::None
        })
}

/// The server after the last phase in which it was full or, if it never was, when it had the most keys.
struct Filled {
    info: Info,
    is_full: bool,
}

impl Trial<'_> {
    /// Finds the `maxmemory` setting with which the phases of the plan leave `wanted` keys.
    pub(super) fn calibrate_with_phases(&self, wanted: u64) -> Result<Calibration, TargetError> {
        let mut server = self.start(0)?;
        let empty = counted_memory(&server.idle_memory_info()?);
        let Filled { info, .. } = self.run_phases(&mut server, wanted.saturating_mul(2))?;
        drop(server);
        let stored = counted_memory(&info).saturating_sub(empty);
        let key_bytes = stored as f64 / info.keys().max(1) as f64;
        let guess = empty.saturating_add((wanted as f64 * key_bytes) as u64);
        let mut best =
            Search::new(wanted, key_bytes).run(guess, |limit| self.try_phases(limit, wanted))?;
        if !best.is_full && best.fitting_keys <= wanted {
            // All keys of the workload fit, and must also fit in other repetitions.
            let spare = (SPARE * wanted as f64 * key_bytes) as u64;
            best.maxmemory_bytes = best.maxmemory_bytes.saturating_add(spare);
            best.fitting_keys = wanted;
        }
        Ok(best)
    }

    /// Returns `plain`, the result of trials with one SET per key, unless the phases leave another number of keys with its limit than
    /// the plan tolerates, and the wanted number with another limit.
    pub(super) fn correct_with_phases(
        &self,
        plain: Calibration,
        wanted: u64,
    ) -> Result<Calibration, TargetError> {
        let is_tolerated = |found: Calibration| {
            found.off(wanted) as f64 <= self.plan.capacity_tolerance * wanted as f64
        };
        let left = self.try_phases(plain.maxmemory_bytes, wanted)?;
        if is_tolerated(left) {
            return Ok(plain);
        }
        let own = self.calibrate_with_phases(wanted)?;
        Ok(if is_tolerated(own) { own } else { plain })
    }

    /// Returns how many keys the phases leave with the `maxmemory` setting `limit`.
    fn try_phases(&self, limit: u64, wanted: u64) -> Result<Calibration, TargetError> {
        let mut server = self.start(limit)?;
        let watch = server.watch(Instant::now(), Duration::ZERO)?;
        let most = wanted.saturating_mul(FILLS).max(REQUESTS_UNCUT);
        let filled = self.run_phases(&mut server, most);
        drop(watch.stop());
        let Filled { info, is_full } = filled?;
        Ok(Calibration {
            maxmemory_bytes: limit,
            fitting_keys: info.keys(),
            is_full,
            besides: overhead(&info, limit, is_full),
        })
    }

    /// Sends up to `most` requests of each phase as fast as possible. They are those of the first repetition.
    fn run_phases(&self, server: &mut RunningTarget, most: u64) -> Result<Filled, TargetError> {
        let info = server.control().info()?;
        let mut evicted = info.count("evicted_keys");
        // In a trial with a limit, the INFO sampler stays connected too.
        let is_limited = self.maxmemory_bytes.get() > 0;
        let clients = 1 + u64::from(is_limited);
        let mut filled = Filled {
            info,
            is_full: false,
        };
        for (index, phase) in self.plan.phases.iter().enumerate() {
            let is_generated = |load: &&Load| load.recorded.is_none() && load.fan_out.is_none();
            let Some(load) = phase.load().filter(is_generated) else {
                continue;
            };
            let load = shortened(load, most);
            let traffic = PhaseTraffic::of(self.plan, &load, index, 0, 1);
            // Which kinds of keys stay depends on the policy, and that needs a clock that advances.
            let virtual_time = server.virtual_time_of(self.plan);
            let is_refused = self.send(server, traffic, virtual_time)?;
            let info = server.memory_info_with_clients(clients)?;
            let is_full = is_refused || info.count("evicted_keys") > evicted;
            evicted = info.count("evicted_keys");
            if is_full || !filled.is_full && info.keys() >= filled.info.keys() {
                filled = Filled { info, is_full };
            }
            let evicts_later = is_limited && index + 1 < self.plan.phases.len();
            if !server.advance(self.plan.settle) && evicts_later && self.interrupt.wait(LRU_TICK) {
                return Err(cachebench_loadgen::LoadError::Cancelled.into());
            }
        }
        Ok(filled)
    }
}

/// Returns `load` as a closed loop of at most `most` requests, whose keys do not expire.
fn shortened(load: &Load, most: u64) -> Load {
    let (all, mut keys) = (load.until.count().unwrap_or(u64::MAX), load.keys.clone());
    let count = all.min(most);
    if load.order == KeyDistribution::Sequential && all == keys.end.saturating_sub(keys.start) {
        // The last keys of a flood are those that stay.
        keys.start = keys.end - count;
    }
    let own = match load.is_open_loop() {
        true => load.pipeline.min(PIPELINE),
        false => load.pipeline,
    };
    Load {
        keys,
        until: PhaseEnd::Count(count),
        pace: Rate::Closed,
        pipeline: pipeline(own, count),
        ttl: lasting(load.ttl),
        options: super::lasting_options(&load.options),
        lost_replies: LostReplies::None,
        ..load.clone()
    }
}
