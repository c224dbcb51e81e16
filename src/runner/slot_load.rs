//! Counts requests by cluster node and hash slot over time. When there are [`SLICES_MAX`] time slices, adjacent ones
//! are merged and later ones are twice as long, so memory use is limited.

use std::sync::Arc;
use std::time::Instant;

use super::unplanned_failovers::{Observed, UnplannedFailovers};
use cachebench_loadgen::PhaseResult;
use cachebench_loadgen::cluster::Map;
use cachebench_loadgen::outages::Gap;
use cachebench_loadgen::server_address::Peer;
use cachebench_model::plan::SLOTS;
use cachebench_model::recording::packed_columns::pack_numbers;
use cachebench_model::recording::records::{
    ClusterLoad, ClusterSlice, EventRecord, HotSlot, SlotsRecord,
};
use cachebench_targets::FailoverWatch;

/// Initial length in seconds of the time slices for which requests are counted.
const FIRST_WIDTH_S: f64 = 0.1;
/// Maximum number of time slices that are kept.
const SLICES_MAX: usize = 160;
/// Number of hash slots in a range. In each time slice, requests are counted per range.
const RANGE_SLOTS: usize = 128;
/// Maximum number of recorded changes of the node that serves a slot.
const CHANGES_MAX: usize = 1_000;
/// Time slices with a gap of less than this many seconds are adjacent and can be merged.
const MOMENT_S: f64 = 1e-6;

/// The requests to a cluster during a repetition, by node and hash slot.
pub(super) struct SlotLoad {
    map: Arc<Map>,
    origin: Instant,
    width_s: f64,
    /// Start of the current time slice, in seconds since the start of the repetition.
    at_s: f64,
    before: Counts,
    /// Number of requests for each hash slot before the current phase.
    began: Vec<u64>,
    owners: Vec<u16>,
    slices: Vec<Slice>,
    changes: Vec<SlotsRecord>,
    hottest: Vec<HotSlot>,
    unplanned: Option<UnplannedFailovers>,
}

#[derive(Debug, Clone, Default)]
struct Counts {
    nodes: Vec<u64>,
    slots: Vec<u64>,
}

#[derive(Debug, Clone)]
struct Slice {
    at_s: f64,
    length_s: f64,
    nodes: Vec<u64>,
    ranges: Vec<u64>,
}

impl SlotLoad {
    /// Creates the counters for the cluster `map`. Recorded times are counted from `origin`.
    pub(super) fn new(map: Arc<Map>, origin: Instant) -> Self {
        Self {
            map,
            origin,
            width_s: FIRST_WIDTH_S,
            at_s: 0.0,
            before: Counts::default(),
            began: Vec::new(),
            owners: Vec::new(),
            slices: Vec::new(),
            changes: Vec::new(),
            hottest: Vec::new(),
            unplanned: None,
        }
    }

    /// Records the failovers of Sentinels, or those that `watch` sees, as events. Of a run in parts, only the first part does that.
    pub(super) fn record_failovers(&mut self, watch: Option<FailoverWatch>) {
        self.unplanned = UnplannedFailovers::of(&self.map, watch);
    }

    /// Returns when the target has named a new master, as far as that is observed.
    pub(super) fn new_masters_s(&self) -> &[f64] {
        (self.unplanned.as_ref()).map_or(&[], |failovers| &failovers.new_masters_s)
    }

    /// Starts counting the requests of a new phase.
    pub(super) fn begin(&mut self) {
        self.before = self.counts();
        self.began.clone_from(&self.before.slots);
        self.at_s = self.now_s();
        self.note_owners(self.at_s);
    }

    /// Ends the current time slice if it is long enough, and records changed masters. Call this about ten times a
    /// second.
    pub(super) fn look(&mut self) {
        let now_s = self.now_s();
        self.note_owners(now_s);
        if now_s - self.at_s >= self.width_s {
            self.close(now_s);
        }
    }

    /// Ends the phase with the index `phase` and the `result`. Records its hottest hash slot, and adds the failovers that were not planned
    /// to its `events`. `name` converts the address of a node to its name.
    pub(super) fn end(
        &mut self,
        (phase, result): (usize, Option<&PhaseResult>),
        gaps: &[Gap],
        events: &mut Vec<EventRecord>,
        name: impl Fn(&Peer) -> String,
    ) {
        let now_s = self.now_s();
        if let Some(unplanned) = &mut self.unplanned {
            let phase = Observed {
                map: &self.map,
                origin: self.origin,
                began_s: result.map_or(now_s, super::to_recording::started_s),
                gaps,
            };
            unplanned.add_to(events, &phase, name);
        }
        self.note_owners(now_s);
        self.close(now_s);
        let slots = self.before.slots.iter().zip(&self.began);
        let requests: Vec<u64> = slots.map(|(now, began)| now - began).collect();
        let hottest = requests.iter().enumerate().max_by_key(|(_, count)| **count);
        if let Some((slot, count)) =
            hottest.filter(|(_, count)| **count > 0 && self.map.is_cluster())
        {
            self.hottest.push(HotSlot {
                phase,
                slot: u16::try_from(slot).unwrap_or_default(),
                requests: *count,
                of: requests.iter().sum(),
                key: None,
            });
        }
    }

    /// Returns the counted requests for the recording. `name` converts the address of a node to its name.
    pub(super) fn record(self, name: impl Fn(&Peer) -> String) -> ClusterLoad {
        let nodes: Vec<String> = self.map.peers().iter().map(name).collect();
        let ranges = self.slices.iter().flat_map(|slice| &slice.ranges);
        let ranges = ranges.map(|count| u32::try_from(*count).unwrap_or(u32::MAX));
        let slice = |slice: &Slice| ClusterSlice {
            at_s: slice.at_s,
            length_s: slice.length_s,
            requests: slice.nodes.clone(),
        };
        ClusterLoad {
            nodes,
            slots_per_range: self.range_slots() as u64,
            requests_by_range: pack_numbers(ranges),
            slices: self.slices.iter().map(slice).collect(),
            owners: self.changes,
            hottest: self.hottest,
        }
    }

    /// Outside a cluster, the slots mean nothing to the user, and are counted together.
    fn range_slots(&self) -> usize {
        if self.map.is_cluster() {
            RANGE_SLOTS
        } else {
            usize::from(SLOTS)
        }
    }

    fn now_s(&self) -> f64 {
        self.origin.elapsed().as_secs_f64()
    }

    pub(super) fn requests_by_node(&self) -> Vec<(Peer, u64)> {
        self.map
            .peers()
            .iter()
            .cloned()
            .zip(self.map.requests_by_node())
            .collect()
    }

    fn counts(&self) -> Counts {
        Counts {
            nodes: self.map.requests_by_node(),
            slots: self.map.requests_by_slot(),
        }
    }

    /// Ends the current time slice, and merges all slices in pairs if there are too many.
    fn close(&mut self, now_s: f64) {
        let now = self.counts();
        let since = |(place, count): (usize, &u64)| {
            count - self.before.nodes.get(place).copied().unwrap_or_default()
        };
        let nodes = now.nodes.iter().enumerate().map(since).collect();
        let ranges = now.slots.chunks(self.range_slots());
        let ranges = ranges.zip(self.before.slots.chunks(self.range_slots()));
        let sum = |slots: &[u64]| slots.iter().sum::<u64>();
        let ranges = ranges.map(|(now, before)| sum(now) - sum(before)).collect();
        self.slices.push(Slice {
            at_s: self.at_s,
            length_s: now_s - self.at_s,
            nodes,
            ranges,
        });
        (self.before, self.at_s) = (now, now_s);
        if self.slices.len() >= SLICES_MAX {
            self.slices = merge_pairs(std::mem::take(&mut self.slices));
            self.width_s *= 2.0;
        }
    }

    /// Records which hash slots have a new master since the last call.
    fn note_owners(&mut self, now_s: f64) {
        let owners = self.map.owners();
        if owners == self.owners {
            return;
        }
        let is_new = |slot: usize| owners.get(slot) != self.owners.get(slot);
        let places: Vec<(u16, u16, bool)> = (0_u16..)
            .zip(&owners)
            .map(|(slot, owner)| (slot, *owner, is_new(usize::from(slot))))
            .collect();
        for run in places.chunk_by(|a, b| (a.1, a.2) == (b.1, b.2)) {
            if let (Some((first, node, true)), Some((last, ..))) = (run.first(), run.last())
                && self.changes.len() < CHANGES_MAX
            {
                self.changes.push(SlotsRecord {
                    at_s: now_s,
                    first: *first,
                    last: *last,
                    node: usize::from(*node),
                });
            }
        }
        self.owners = owners;
    }
}

/// Merges pairs of adjacent time slices, which halves their number.
fn merge_pairs(slices: Vec<Slice>) -> Vec<Slice> {
    let (mut wide, mut is_pair): (Vec<Slice>, bool) = (Vec::new(), true);
    for slice in slices {
        let open = wide.last_mut().filter(|_| !is_pair);
        match open.filter(|open| (open.at_s + open.length_s - slice.at_s).abs() < MOMENT_S) {
            Some(open) => {
                open.length_s += slice.length_s;
                add(&mut open.nodes, &slice.nodes);
                add(&mut open.ranges, &slice.ranges);
                is_pair = true;
            }
            None => {
                wide.push(slice);
                is_pair = false;
            }
        }
    }
    wide
}

pub(super) fn add(mine: &mut Vec<u64>, theirs: &[u64]) {
    mine.resize(mine.len().max(theirs.len()), 0);
    for (mine, theirs) in mine.iter_mut().zip(theirs) {
        *mine += theirs;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn slice(at_s: f64, nodes: &[u64]) -> Slice {
        Slice {
            at_s,
            length_s: 1.0,
            nodes: nodes.to_vec(),
            ranges: vec![1],
        }
    }

    #[test]
    fn neighbours_are_merged_but_not_across_a_pause() {
        let slices = [
            slice(0.0, &[1]),
            slice(1.0, &[2, 5]),
            slice(2.0, &[3]),
            slice(9.0, &[4]),
            slice(10.0, &[5]),
        ];
        let wide = merge_pairs(slices.to_vec());
        let seen: Vec<_> = wide
            .iter()
            .map(|one| (one.at_s, one.length_s, one.nodes.clone()))
            .collect();
        let expected = [
            (0.0, 2.0, vec![3, 5]),
            (2.0, 1.0, vec![3]),
            (9.0, 2.0, vec![9]),
        ];
        assert_eq!(seen, expected);
    }
}
