//! A simulated cache: one master or several, and what is counted of the requests that they get.

mod cluster;
mod master;
mod replicated;
mod stop_checks;
mod tally;

use std::collections::BTreeMap;

use eviction::PolicyParameters;
use eviction::table::TunedPolicy;

use super::counts::Counts;
use super::executor::{Change, Holder};
use super::lifetimes::{Cycle, Lifetimes};
use super::memcached::Slabs;
use super::refills::ReadBytes;
use super::request::{Classify, Kind, Request};
use super::scaled_plan::HotSlots;
use super::setting::{CacheSetting, CacheSize};
use super::timelines::Timelines;
use super::topology::Topology;
use cachebench_model::plan::Space;
use cachebench_model::recording::records::Reads;
use cachebench_traces::execution::Keys;
use cachebench_traffic::fates::KeyFates;
use cachebench_traffic::slot;
use cachebench_traffic::survival::last_access::AccessTimes;
use cachebench_verdicts::lru_clock::Turnover;
use cluster::Cluster;
use master::{Cache, Master, Occupancy, Run};
pub(super) use stop_checks::StopChecks;
use tally::Tally;

/// A simulated cache with its eviction policy.
pub(super) struct SimulatedCache {
    /// There is at least one.
    masters: Vec<Master>,
    tally: Tally,
    /// `None` for a single master to which nothing happens.
    cluster: Option<Box<Cluster>>,
    /// The number of keys whose names are known.
    placed_keys: u32,
}

impl SimulatedCache {
    pub(super) fn new(
        policy: TunedPolicy,
        size: CacheSize,
        parameters: &PolicyParameters,
        seed: u64,
    ) -> Self {
        Self::of_masters(vec![Master::new(policy, size, parameters, seed)], None)
    }

    /// `None` for the optimal policy, which cannot decide request by request.
    pub(super) fn of(setting: CacheSetting, seed: u64) -> Option<Self> {
        Some(Self::of_masters(vec![Master::of(setting, seed, 0)?], None))
    }

    /// Like [`Self::of`], with the same `setting` for each master of `topology`.
    pub(super) fn of_topology(
        setting: CacheSetting,
        seed: u64,
        topology: Topology,
    ) -> Option<Self> {
        let masters = (0..topology.masters() as u64).map(|number| {
            Master::of(
                setting,
                seed.wrapping_add(number),
                topology.replicas_with_own_accesses,
            )
        });
        let masters = masters.collect::<Option<_>>()?;
        Some(Self::of_masters(
            masters,
            Some(Box::new(Cluster::new(topology))),
        ))
    }

    fn of_masters(masters: Vec<Master>, cluster: Option<Box<Cluster>>) -> Self {
        Self {
            masters,
            tally: Tally::default(),
            cluster,
            placed_keys: 0,
        }
    }

    /// Makes the cache record the accesses to the keys with numbers below `keys`.
    pub(super) fn with_accesses(mut self, keys: u64, first_flood: Option<usize>) -> Self {
        self.tally.accesses = Some(AccessTimes::new(keys));
        self.tally.first_flood = first_flood;
        self
    }

    pub(super) fn with_fates(mut self, fates: Option<KeyFates>) -> Self {
        self.tally.fates = fates.map(Box::new);
        self
    }

    pub(super) fn with_stop_checks(mut self, checks: Option<StopChecks>) -> Self {
        self.tally.stop_checks = checks.map(Box::new);
        self
    }

    /// The index of the phase in which `stop_if` would have ended a run, and the words for that.
    pub(super) fn crossed_limit(&self) -> Option<&(usize, String)> {
        self.tally.stop_checks.as_ref()?.crossed.as_ref()
    }

    /// `by_phase` is empty unless the plan is scaled down.
    pub(super) fn with_hot_slots(mut self, by_phase: &[HotSlots]) -> Self {
        if let Some(cluster) = &mut self.cluster {
            cluster.hot_slots = by_phase.to_vec();
        }
        self
    }

    /// Makes the cache count the reads of each key space.
    pub(super) fn with_spaces(mut self, spaces: &[Space]) -> Self {
        let ends = spaces.iter().map(|space| space.keys.end);
        self.tally.spaces = ends.map(|end| (end, Reads::default())).collect();
        self
    }

    /// Prepares the cache to be the [`Holder`] of an executor.
    pub(super) fn executing(mut self, has_only_strings: bool) -> Self {
        self.tally.read_bytes = has_only_strings.then(ReadBytes::default);
        self.tally.removed = Some(Vec::new());
        self
    }

    /// Makes the cache count a read as a miss if it is in flight together with an earlier miss of its key.
    pub(super) fn with_late_writes(mut self) -> Self {
        self.tally.late_writes = Some(Box::default());
        self
    }

    /// Makes each master keep expired keys until a request or this cycle finds them.
    pub(super) fn with_expire_cycle(mut self, cycle: Option<Cycle>) -> Self {
        for master in &mut self.masters {
            master.memory.lifetimes = Lifetimes::new(cycle);
        }
        self
    }

    pub(super) fn with_slabs(mut self, slabs: impl Fn() -> Option<Box<Slabs>>) -> Self {
        for master in &mut self.masters {
            master.memory.slabs = slabs();
        }
        self
    }

    pub(super) fn with_headers(mut self, bytes: Option<u64>) -> Self {
        for master in &mut self.masters {
            master.memory.header_bytes = bytes.unwrap_or(0);
        }
        self
    }

    /// Those of the first master.
    pub(super) fn slabs(&self) -> Option<&Slabs> {
        self.masters[0].memory.slabs.as_deref()
    }

    pub(super) fn topology(&self) -> Option<&Topology> {
        Some(&self.cluster.as_ref()?.topology)
    }

    /// The requests that each node has got in a phase, by the node's name. Empty for a single master.
    pub(super) fn requests_by_node(&self, phase: usize) -> BTreeMap<String, u64> {
        (self.cluster.as_ref()).map_or_default(|cluster| cluster.requests_by_node(phase))
    }

    /// Learns the databases, the slots and the patterns of new keys, before their first requests.
    pub(super) fn place(&mut self, keys: &Keys, pattern: Classify<'_>) {
        for key in std::mem::replace(&mut self.placed_keys, keys.len())..keys.len() {
            if let Some(fates) = &mut self.tally.fates {
                fates.add_trace_key(key.into(), || pattern(keys.name(key)));
            }
            if let Some(cluster) = &mut self.cluster {
                cluster.add_key(key, slot::of_key(keys.name(key)), &mut self.masters);
            }
            if let Ok(database @ 1..) = u8::try_from(keys.database(key))
                && let Some((master, key)) = self.locate(key)
            {
                self.masters[master].set_database(key, database);
            }
        }
    }

    /// Returns the index of a key's master, and the key's number on that master. `None` if the key has no hash slot yet.
    #[inline(always)]
    fn locate(&self, key: u32) -> Option<(usize, u32)> {
        match &self.cluster {
            None => Some((0, key)),
            Some(cluster) => cluster.locate(key),
        }
    }

    #[inline(always)]
    fn on_master<T>(
        &mut self,
        master: usize,
        work: impl FnOnce(&mut dyn Run, &mut Cache<'_>) -> T,
    ) -> T {
        let Master { policy, memory } = &mut self.masters[master];
        let tally = &mut self.tally;
        let Some(cluster) = &mut self.cluster else {
            let others = Occupancy::default();
            return work(
                policy.as_mut(),
                &mut Cache {
                    memory,
                    tally,
                    others,
                },
            );
        };
        let others = cluster.occupancy - memory.occupancy();
        let result = work(
            policy.as_mut(),
            &mut Cache {
                memory,
                tally,
                others,
            },
        );
        cluster.occupancy = others + memory.occupancy();
        result
    }

    fn occupancy(&self) -> Occupancy {
        match &self.cluster {
            None => self.masters[0].memory.occupancy(),
            Some(cluster) => cluster.occupancy,
        }
    }

    pub(super) fn now_ms(&self) -> u64 {
        let clocks = self.masters.iter().map(|master| master.memory.now_ms);
        clocks.max().unwrap_or(0)
    }

    /// Removes all keys, as a restart does.
    pub(super) fn clear(&mut self) {
        for master in 0..self.masters.len() {
            self.on_master(master, |policy, cache| policy.lose_all(cache));
        }
    }

    /// Takes this much memory from the keys of each master, if the size of the cache is in bytes.
    pub(super) fn reserve(&mut self, bytes: u64) {
        for master in &mut self.masters {
            master.memory.reserved_bytes = bytes;
        }
    }

    /// Begins or continues a turn of a phase that started at `began_ms`.
    pub(super) fn enter(&mut self, phase: usize, began_ms: u64) {
        if let Some(cluster) = &mut self.cluster {
            cluster.enter(phase, began_ms, &mut self.masters);
        }
        let (now_ms, occupancy) = (self.now_ms(), self.occupancy());
        self.tally.enter(phase, began_ms);
        if self.tally.timelines.is_due(now_ms) {
            self.tally.end_step(now_ms, occupancy);
        }
    }

    pub(super) fn timelines(&self) -> &Timelines {
        &self.tally.timelines
    }

    /// Ends a turn of the phase with this index.
    pub(super) fn end_turn(&mut self, phase: usize) {
        let now_ms = self.now_ms();
        // A master that got no requests lately has not found its expired keys yet.
        self.advance_to(now_ms);
        let occupancy = self.occupancy();
        self.tally.end_turn(phase, now_ms, occupancy);
    }

    /// Returns the reads of each key space in a phase that has ended.
    pub(super) fn reads_by_space(&self, phase: usize) -> &[Reads] {
        let reads = self.tally.reads_by_space.get(phase);
        reads.map_or(&[], Vec::as_slice)
    }

    pub(super) fn counts(&self) -> Counts {
        let Occupancy {
            keys,
            used_bytes,
            table_bytes,
        } = self.occupancy();
        Counts {
            keys,
            used_bytes,
            table_bytes,
            ..self.tally.counts
        }
    }

    /// Returns the recorded accesses to each key, and whether the cache contains the key.
    /// The cache is of no further use, because this frees the sizes of its keys to make room for the results.
    pub(super) fn take_survival(&mut self) -> Option<(AccessTimes, Vec<Option<bool>>)> {
        let accesses = self.tally.accesses.take()?;
        for master in &mut self.masters {
            master.memory.bytes = Vec::new();
        }
        let keys = 0..accesses.keys().len() as u32;
        let present = keys.map(|key| Some(self.has(key))).collect();
        Some((accesses, present))
    }

    /// How quickly the cache has replaced its keys so far.
    pub(super) fn turnover(&self) -> Turnover {
        let counts = self.counts();
        Turnover {
            span_s: self.now_ms() as f64 / 1e3,
            keys: counts.keys,
            evicted: counts.evicted,
        }
    }

    /// Returns the fates of the keys, and the time in microseconds.
    pub(super) fn take_fates(&mut self) -> Option<(KeyFates, u64)> {
        Some((
            *self.tally.fates.take()?,
            self.now_ms().saturating_mul(1000),
        ))
    }

    /// The number and the memory of each key that takes memory, if the size of the cache is in bytes.
    pub(super) fn stored(&self) -> impl Iterator<Item = (u32, u32)> {
        self.masters.iter().flat_map(Master::stored)
    }

    pub(super) fn run(&mut self, requests: &[Request]) {
        if let Some(fates) = &mut self.tally.fates {
            for request in requests {
                fates.add_trace_key(request.key.into(), || request.class);
            }
        }
        if self.cluster.is_none() {
            return self.on_master(0, |policy, cache| policy.run(cache, requests));
        }
        // An expiry in an unlimited cache concerns only the optimal policy.
        for request in requests
            .iter()
            .filter(|request| request.kind != Kind::Expire)
        {
            self.run_in_cluster(request);
        }
    }
}

impl Holder for SimulatedCache {
    #[inline]
    fn has(&self, key: u32) -> bool {
        self.locate(key)
            .is_some_and(|(master, key)| self.masters[master].has(key))
    }

    #[inline]
    fn prefetch(&self, key: u32) {
        if let Some((master, key)) = self.locate(key) {
            self.masters[master].policy.prefetch_key(key);
        }
    }

    #[inline]
    fn advance_to(&mut self, now_ms: u64) {
        self.pass_events(now_ms);
        for master in 0..self.masters.len() {
            if now_ms > self.masters[master].memory.now_ms {
                self.on_master(master, |policy, cache| policy.pass_time(cache, now_ms));
            }
        }
    }

    #[inline]
    fn apply(&mut self, request: &Request, change: Change) {
        if let Some((master, key)) = self.locate(request.key) {
            let own = Request { key, ..*request };
            self.on_master(master, |policy, cache| policy.apply(cache, &own, change));
        }
    }

    #[inline]
    fn fails(&mut self, request: &Request) -> bool {
        let is_down = (self.cluster.as_mut()).is_some_and(|cluster| !cluster.send(request));
        if is_down {
            self.tally.counts.failed += 1;
            self.tally.counts.failed_reads += u64::from(request.kind.is_read());
        }
        is_down
    }

    #[inline]
    fn lacks_memory(&mut self, key: u32, argument_bytes: u32) -> bool {
        self.locate(key).is_some_and(|(master, _)| {
            self.on_master(master, |policy, cache| {
                policy.lacks_memory(cache, argument_bytes)
            })
        })
    }

    #[inline]
    fn take_evicted(&mut self) -> Option<u32> {
        self.tally.removed.as_mut()?.pop()
    }

    fn uncounted(&mut self, work: impl FnOnce(&mut Self)) {
        let before = self.tally.counts;
        work(self);
        let counts = &mut self.tally.counts;
        counts.writes = before.writes;
        counts.rejected = before.rejected;
        counts.replied_bytes = before.replied_bytes;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns which of three keys is missing after key 0 was written, key 1 was written, key 0 was read and key 2 was
    /// written, if the cache has room for two keys.
    fn evicted(policy: &str) -> Option<u32> {
        let policy = cachebench_workload::simulated_policy::parse(policy).unwrap();
        let parameters = PolicyParameters::default();
        let mut cache = SimulatedCache::new(policy, CacheSize::Keys(2), &parameters, 1);
        let requests = [
            (0, Kind::Write),
            (1, Kind::Write),
            (0, Kind::Read),
            (2, Kind::Write),
        ];
        for (at_s, (key, kind)) in (1..).zip(requests) {
            cache.run(&[Request::new((at_s * 10_000, 0), key, kind)]);
        }
        (0..3).find(|key| !cache.has(*key))
    }

    #[test]
    fn reads_count_for_lru_and_not_for_lrm() {
        assert_eq!(evicted("allkeys-lru"), Some(1));
        assert_eq!(evicted("allkeys-lrm"), Some(0));
    }
}
