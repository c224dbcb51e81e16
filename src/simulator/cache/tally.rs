//! What a simulated cache counts and records, for all its masters together. Keys have the numbers of the simulation here.

use super::master::Occupancy;
use super::stop_checks::StopChecks;
use crate::counts::Counts;
use crate::late_writes::LateWrites;
use crate::refills::ReadBytes;
use crate::timelines::Timelines;
use cachebench_model::recording::cache_timeline::CacheState;
use cachebench_model::recording::records::Reads;
use cachebench_traffic::fates::KeyFates;
use cachebench_traffic::survival::last_access::AccessTimes;

#[derive(Default)]
pub(super) struct Tally {
    /// The hits, misses, evictions and other events. The masters know the number of keys and their memory.
    pub(super) counts: Counts,
    pub(super) timelines: Timelines,
    pub(super) stop_checks: Option<Box<StopChecks>>,
    /// The accesses to each key, if the survival of keys is reported.
    pub(super) accesses: Option<AccessTimes>,
    /// The index of the phase from which on reads no longer mark keys as read.
    pub(super) first_flood: Option<usize>,
    pub(super) fates: Option<Box<KeyFates>>,
    /// For each key space, the number of the key after its last one, and the reads in the current phase.
    pub(super) spaces: Vec<(u64, Reads)>,
    /// The reads of each key space in the phases that have ended.
    pub(super) reads_by_space: Vec<Vec<Reads>>,
    /// The keys that were evicted, lost or found expired, and may still have their values; `None` if the cache executes no commands.
    pub(super) removed: Option<Vec<u32>>,
    pub(super) late_writes: Option<Box<LateWrites>>,
    /// Present if the cache executes the rows of a table, whose values are all strings.
    pub(super) read_bytes: Option<ReadBytes>,
}

impl Tally {
    /// Whether it records nothing but its counts.
    pub(super) fn only_counts(&self) -> bool {
        self.accesses.is_none()
            && self.fates.is_none()
            && self.removed.is_none()
            && self.late_writes.is_none()
            && self.spaces.is_empty()
    }

    pub(super) fn enter(&mut self, phase: usize, began_ms: u64) {
        self.timelines.enter(phase, began_ms);
        if let Some(checks) = &mut self.stop_checks {
            checks.enter(phase, began_ms, &self.counts);
        }
        if let Some(accesses) = &mut self.accesses {
            accesses.has_flood_begun |= self.first_flood == Some(phase);
        }
        if let Some(fates) = &mut self.fates {
            fates.enter(phase..phase + 1);
        }
    }

    #[cold]
    pub(super) fn end_step(&mut self, now_ms: u64, occupancy: Occupancy) {
        let state = Some(self.state(occupancy));
        self.timelines.count(now_ms, &self.counts, state);
        if let Some(checks) = &mut self.stop_checks {
            checks.check_if_due(now_ms, &self.counts);
        }
    }

    pub(super) fn end_turn(&mut self, phase: usize, now_ms: u64, occupancy: Occupancy) {
        let state = Some(self.state(occupancy));
        self.timelines.end_turn(now_ms, &self.counts, state);
        if let Some(checks) = &mut self.stop_checks {
            checks.check(now_ms, &self.counts);
        }
        if phase >= self.reads_by_space.len() {
            self.reads_by_space
                .resize(phase + 1, vec![Reads::default(); self.spaces.len()]);
        }
        for (sum, (_, reads)) in self.reads_by_space[phase].iter_mut().zip(&mut self.spaces) {
            let Reads { hits, misses } = std::mem::take(reads);
            sum.hits += hits;
            sum.misses += misses;
        }
    }

    fn state(&self, occupancy: Occupancy) -> CacheState {
        CacheState {
            used_memory_bytes: occupancy.bytes(),
            keys: occupancy.keys,
            evicted_keys: self.counts.evicted,
            expired_keys: self.counts.expired,
        }
    }

    #[inline(always)]
    pub(super) fn count_read(&mut self, key: u32, is_hit: bool) {
        let read = Reads {
            hits: u64::from(is_hit),
            misses: u64::from(!is_hit),
        };
        self.counts.hits += read.hits;
        self.counts.misses += read.misses;
        let mut spaces = self.spaces.iter_mut();
        if let Some((_, reads)) = spaces.find(|(end, _)| u64::from(key) < *end) {
            reads.hits += read.hits;
            reads.misses += read.misses;
        }
    }
}
