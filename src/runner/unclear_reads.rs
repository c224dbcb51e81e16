//! Corrects the hits and misses of generated requests whose replies do not show whether the key exists.
//!
//! HGET returns nil for a missing key and for a missing field, but only the first is a miss. Asking for the key would change the load,
//! so the load generator counts such replies as misses, and the server's own counters then tell how many of them were hits.

use cachebench_loadgen::counters::Fields;
use cachebench_model::plan::{KeySpace, Operation, Phase};
use cachebench_model::recording::records::{PhaseRecord, Repetition};
use cachebench_targets::RunningTarget;

/// The server may count so many further lookups, because a run on an external server reads a key of its own.
const OWN_LOOKUPS_MAX: u64 = 16;

/// The sums of `keyspace_hits` and `keyspace_misses` over all nodes.
#[derive(Debug, Clone, Copy)]
pub(super) struct ServerReads {
    hits: u64,
    misses: u64,
}

impl ServerReads {
    /// Reads the counters, if `phases` can get unclear replies.
    pub(super) fn for_phases(phases: &[Phase], server: &mut RunningTarget) -> Option<Self> {
        let loads = phases.iter().filter_map(Phase::load);
        let mut operations = loads.flat_map(|load| &load.operations);
        operations
            .any(Operation::has_unclear_misses)
            .then(|| Self::of(server))
    }

    fn of(server: &mut RunningTarget) -> Self {
        let nodes = server.info_by_node();
        let sum = |name| nodes.iter().map(|info| info.count(name)).sum();
        Self {
            hits: sum("keyspace_hits"),
            misses: sum("keyspace_misses"),
        }
    }

    /// Corrects the phases from the index `first` on, which have run together since these counters were read, and have counted
    /// `fields`. Returns a warning if the server has also counted other reads.
    pub(super) fn correct(
        self,
        server: &mut RunningTarget,
        (repetition, first): (&mut Repetition, usize),
        (fields, keys): (&[Fields], &KeySpace),
    ) -> Option<String> {
        let unclear: Vec<u64> = fields.iter().map(|fields| fields.unclear).collect();
        let phases = repetition.phases.get(first..)?;
        let (name, _) = phases.iter().zip(&unclear).find(|(_, count)| **count > 0)?;
        let sum = |count: fn(&PhaseRecord) -> u64| phases.iter().map(count).sum::<u64>();
        let (reads, misses) = (sum(|one| one.hits + one.misses), sum(|one| one.misses));
        let now = Self::of(server);
        let missed = now.misses.saturating_sub(self.misses);
        let counted = now.hits.saturating_sub(self.hits) + missed;
        if !(reads..=reads + sum(PhaseRecord::failed) + OWN_LOOKUPS_MAX).contains(&counted) {
            return Some(format!(
                "in phase `{}`, an empty reply to a read such as HGET or SISMEMBER counts as a miss even if the key exists, so the hit \
                 ratio may be lower than the server's. Its `keyspace_hits` could not correct that, because it is missing, was reset, or \
                 includes other reads. Run the workload from one process on a server without other clients",
                name.name
            ));
        }
        let moved = shares(i128::from(misses) - i128::from(missed), &unclear);
        for ((index, moved), fields) in (first..).zip(moved).zip(fields) {
            correct_phase(repetition, index, moved, (fields, keys));
        }
        None
    }
}

/// Counts `moved` misses of a phase as hits. They are distributed over its intervals and key spaces, for which the server has no counters.
fn correct_phase(
    repetition: &mut Repetition,
    index: usize,
    moved: i128,
    (fields, keys): (&Fields, &KeySpace),
) {
    let Some(record) = repetition.phases.get_mut(index) else {
        return;
    };
    turn(moved, &mut record.hits, &mut record.misses);
    if moved != 0 {
        // The server's totals do not tell in which seconds the remaining misses were.
        record.peak_misses = (record.misses == 0).then(Default::default);
    }
    let missing = moved.max(0) * i128::from(fields.if_found) / i128::from(fields.unclear.max(1));
    record.missing_fields = fields.missing + u64::try_from(missing).unwrap_or(0);
    for (space, moved) in keys
        .spaces
        .iter()
        .zip(shares(moved, &fields.unclear_by_space))
    {
        if let Some(reads) = record.reads_by_space.get_mut(&space.name) {
            turn(moved, &mut reads.hits, &mut reads.misses);
        }
    }
    if let Some(timeline) = record.cache_timeline.as_mut().filter(|_| moved != 0) {
        let intervals = timeline.intervals.iter_mut();
        turn_all(
            moved,
            intervals
                .map(|interval| (&mut interval.hits, &mut interval.misses))
                .collect(),
        );
    }
    let intervals = repetition
        .timeline
        .iter_mut()
        .filter(|interval| interval.phase == index);
    turn_all(
        moved,
        intervals
            .map(|interval| (&mut interval.hits, &mut interval.misses))
            .collect(),
    );
}

/// Like [`turn`], for the hits and misses of several intervals.
fn turn_all(moved: i128, intervals: Vec<(&mut u64, &mut u64)>) {
    let from = intervals
        .iter()
        .map(|(hits, misses)| if moved > 0 { **misses } else { **hits });
    let moved = shares(moved, &from.collect::<Vec<_>>());
    for ((hits, misses), moved) in intervals.into_iter().zip(moved) {
        turn(moved, hits, misses);
    }
}

/// Turns `moved` misses into hits, or hits into misses if it is negative.
fn turn(moved: i128, hits: &mut u64, misses: &mut u64) {
    let reads = *hits + *misses;
    *hits = u64::try_from(i128::from(*hits) + moved).map_or(0, |hits| hits.min(reads));
    *misses = reads - *hits;
}

/// Divides `total` in the proportions of `weights`, so that the parts add up to it.
fn shares(total: i128, weights: &[u64]) -> Vec<i128> {
    let whole = i128::from(weights.iter().sum::<u64>().max(1));
    let (mut weight_before, mut given) = (0, 0);
    let share = |weight: &u64| {
        weight_before += i128::from(*weight);
        let so_far = total * weight_before / whole;
        so_far - std::mem::replace(&mut given, so_far)
    };
    weights.iter().map(share).collect()
}
