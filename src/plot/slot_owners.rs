//! Determines from a recording which master owned each hash slot over time.

use cachebench_model::plan::SLOTS;
use cachebench_model::recording::records::{ClusterLoad, SlotsRecord};

/// A range of hash slots with the same master.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct SlotRange {
    pub(super) first: u16,
    pub(super) last: u16,
    pub(super) node: usize,
}

/// A period in which no hash slot changed its master.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Period {
    pub(super) from_s: f64,
    /// The slot ranges in rising order. Slots without a master are missing.
    pub(super) slot_ranges: Vec<SlotRange>,
}

/// Returns the periods of a repetition in time order. A new period starts whenever a hash slot changes its master.
pub(super) fn periods(load: &ClusterLoad) -> Vec<Period> {
    let mut owners: Vec<Option<usize>> = vec![None; usize::from(SLOTS)];
    let mut periods = Vec::new();
    for changes in load.owners.chunk_by(|a, b| a.at_s == b.at_s) {
        for SlotsRecord {
            first, last, node, ..
        } in changes
        {
            let (first, last) = (usize::from(*first), usize::from(*last));
            if let Some(slots) = owners.get_mut(first..=last) {
                slots.fill(Some(*node));
            }
        }
        periods.push(Period {
            from_s: changes.first().map_or(0.0, |change| change.at_s),
            slot_ranges: slot_ranges(&owners),
        });
    }
    periods
}

fn slot_ranges(owners: &[Option<usize>]) -> Vec<SlotRange> {
    let numbered: Vec<(u16, Option<usize>)> = (0_u16..).zip(owners.iter().copied()).collect();
    let same = numbered.chunk_by(|a, b| a.1 == b.1);
    same.filter_map(|run| {
        Some(SlotRange {
            first: run.first()?.0,
            last: run.last()?.0,
            node: run.first()?.1?,
        })
    })
    .collect()
}

/// Whether a node was the master of any slot at a given moment.
pub(super) fn is_master(periods: &[Period], node: usize, at_s: f64) -> bool {
    let now = periods.iter().rev().find(|period| period.from_s <= at_s);
    let now = now.or(periods.first());
    now.is_some_and(|period| period.slot_ranges.iter().any(|run| run.node == node))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slot_ownership_changes_over_time() {
        let change = |at_s, first, last, node| SlotsRecord {
            at_s,
            first,
            last,
            node,
        };
        let load = ClusterLoad {
            owners: vec![
                change(0.0, 0, 8191, 0),
                change(0.0, 8192, 16_383, 1),
                change(3.0, 0, 99, 1),
            ],
            ..ClusterLoad::default()
        };
        let seen = periods(&load);
        let runs = |at: usize| {
            let runs = seen[at].slot_ranges.iter();
            runs.map(|run| (run.first, run.last, run.node))
                .collect::<Vec<_>>()
        };
        assert_eq!(runs(0), [(0, 8191, 0), (8192, 16_383, 1)]);
        assert_eq!(runs(1), [(0, 99, 1), (100, 8191, 0), (8192, 16_383, 1)]);
        assert!(is_master(&seen, 0, 1.0) && !is_master(&seen, 2, 5.0));
    }
}
