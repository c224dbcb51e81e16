//! Adds the requests that several parts of a run sent to the nodes and hash slots of a cluster.

use super::Damaged;
use crate::plan::{Plan, SLOTS};
use crate::recording::packed_columns::{pack_numbers, unpack_numbers};
use crate::recording::records::{ClusterLoad, ClusterSlice, HotSlot, Repetition};

/// Adds the requests of another part. Its time slices have other limits, so each is added to the slice that contains its
/// middle. The slots of each node stay as they are in `mine`. The hottest slots are not added here, but by [`hottest`].
pub(super) fn add(mine: &mut ClusterLoad, theirs: &ClusterLoad) -> Result<(), Damaged> {
    if mine.slices.is_empty() || mine.slots_per_range != theirs.slots_per_range {
        return Ok(());
    }
    let ranges = u64::from(SLOTS).div_ceil(mine.slots_per_range.max(1));
    let mut sums = numbers(mine, ranges)?;
    let added = numbers(theirs, ranges)?;
    let places: Vec<usize> = theirs.nodes.iter().map(|name| place(mine, name)).collect();
    for (slice, added) in theirs.slices.iter().zip(added.chunks(ranges as usize)) {
        let at = containing(&mine.slices, slice.at_s + slice.length_s / 2.0);
        if let Some(mine) = mine.slices.get_mut(at) {
            add_requests(mine, slice, &places);
        }
        let sums = sums.iter_mut().skip(at * ranges as usize);
        for (sum, added) in sums.zip(added) {
            *sum = sum.saturating_add(*added);
        }
    }
    mine.requests_by_range = pack_numbers(sums);
    Ok(())
}

fn numbers(load: &ClusterLoad, ranges: u64) -> Result<Vec<u32>, Damaged> {
    let count = ranges.saturating_mul(load.slices.len() as u64);
    unpack_numbers(&load.requests_by_range, count).map_err(Damaged::from)
}

/// Returns the index of the node `name`, which is added if it is new.
fn place(load: &mut ClusterLoad, name: &String) -> usize {
    let known = load.nodes.iter().position(|node| node == name);
    known.unwrap_or_else(|| {
        load.nodes.push(name.clone());
        load.nodes.len() - 1
    })
}

/// Returns the index of the last slice that starts before `at_s`, or of the first one.
fn containing(slices: &[ClusterSlice], at_s: f64) -> usize {
    let after = slices.partition_point(|slice| slice.at_s <= at_s);
    after.saturating_sub(1)
}

fn add_requests(mine: &mut ClusterSlice, theirs: &ClusterSlice, places: &[usize]) {
    for (place, count) in places.iter().zip(&theirs.requests) {
        if mine.requests.len() <= *place {
            mine.requests.resize(place + 1, 0);
        }
        if let Some(sum) = mine.requests.get_mut(*place) {
            *sum = sum.saturating_add(*count);
        }
    }
}

/// Returns the hottest slot of each phase in `whole` and `other` together, before their phases are added. Both know only their own hottest
/// slot. If these differ, or one is unknown although there were requests, that of the sum is unknown and left out.
pub(super) fn hottest(plan: &Plan, whole: &Repetition, other: &Repetition) -> Vec<HotSlot> {
    let of = |one: &Repetition, phase: usize| -> Option<HotSlot> {
        let mut slots = one.cluster.iter().flat_map(|load| &load.hottest);
        slots.find(|hot| hot.phase == phase).cloned()
    };
    let hottest = |phase: usize| match (of(whole, phase), of(other, phase)) {
        (Some(mine), Some(theirs)) => sum_if_same(mine, &theirs),
        (mine, None) => mine.filter(|_| !has_requests(plan, other, phase)),
        (None, theirs) => theirs.filter(|_| !has_requests(plan, whole, phase)),
    };
    (0..plan.phases.len()).filter_map(hottest).collect()
}

fn sum_if_same(mine: HotSlot, theirs: &HotSlot) -> Option<HotSlot> {
    (mine.slot == theirs.slot).then(|| HotSlot {
        requests: mine.requests.saturating_add(theirs.requests),
        of: mine.of.saturating_add(theirs.of),
        key: mine.key.filter(|key| theirs.key.as_ref() == Some(key)),
        ..mine
    })
}

/// Whether there were requests for keys in `phase` or in the phases that started together with it. Published messages belong to no slot.
fn has_requests(plan: &Plan, repetition: &Repetition, phase: usize) -> bool {
    let later = plan.phases.iter().skip(phase + 1);
    let together = 1 + later.take_while(|next| next.beside).count();
    let mut phases = repetition.phases.iter().skip(phase).take(together);
    phases.any(|one| one.due > 0 && one.fan_out.is_none())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::recording::fixture;
    use crate::recording::merge::add_repetition;
    use crate::recording::records::PhaseRecord;

    fn load(slices: &[(f64, u64)], name: &str, slot: u16) -> ClusterLoad {
        let slice = |(at_s, count): &(f64, u64)| ClusterSlice {
            at_s: *at_s,
            length_s: 1.0,
            requests: vec![*count],
        };
        ClusterLoad {
            nodes: vec![name.to_owned()],
            slices: slices.iter().map(slice).collect(),
            slots_per_range: 8192,
            requests_by_range: pack_numbers(
                slices.iter().flat_map(|(_, count)| [*count as u32, 0]),
            ),
            owners: Vec::new(),
            hottest: vec![HotSlot {
                phase: 0,
                slot,
                requests: 1,
                of: 5,
                key: None,
            }],
        }
    }

    #[test]
    fn requests_are_added_by_time_and_node() {
        let mut whole = load(&[(0.0, 5), (1.0, 6)], "master 1", 7);
        add(&mut whole, &load(&[(0.2, 10), (1.2, 20)], "master 2", 7)).unwrap();
        let requests: Vec<_> = whole
            .slices
            .iter()
            .map(|one| one.requests.clone())
            .collect();
        assert_eq!(requests, [[5, 10], [6, 20]]);
        let ranges = unpack_numbers(&whole.requests_by_range, 4).unwrap();
        assert_eq!(ranges, [15, 0, 26, 0]);
    }

    #[test]
    fn a_hottest_slot_on_which_the_parts_disagree_stays_unknown() {
        let part = |slot| Repetition {
            phases: vec![PhaseRecord {
                due: 5,
                ..PhaseRecord::default()
            }],
            cluster: Some(load(&[(0.0, 5)], "master 1", slot)),
            ..Repetition::default()
        };
        let mut idle = part(7);
        idle.phases[0].due = 0;
        idle.cluster.as_mut().unwrap().hottest.clear();
        let plan = &fixture::ramp().first_plan().clone();
        let mut whole = idle.clone();
        let mut hottest_with = |other: &Repetition| {
            add_repetition(plan, &mut whole, other).unwrap();
            let hottest = whole.cluster.as_ref().unwrap().hottest.first();
            hottest.map(|hot| (hot.slot, hot.requests, hot.of))
        };
        assert_eq!(hottest_with(&part(7)), Some((7, 1, 5)));
        assert_eq!(hottest_with(&part(7)), Some((7, 2, 10)));
        assert_eq!(hottest_with(&idle), Some((7, 2, 10)));
        assert_eq!(hottest_with(&part(8)), None);
        assert_eq!(hottest_with(&part(8)), None, "a later part has no say");
    }
}
