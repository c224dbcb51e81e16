//! Scales the results of a scaled-down plan up to the whole workload.

use cachebench_model::plan::Plan;
use cachebench_model::recording::fates::{FateCounts, FateRecord, MissCounts};
use cachebench_model::recording::records::{PhaseRecord, Reads, Repetition, SurvivalRecord};

/// Does nothing unless `plan` is scaled down. The `empty_bytes` of the server do not grow with the keys.
pub(crate) fn repetition(repetition: &mut Repetition, plan: &Plan, empty_bytes: u64) {
    let share = super::key_share(plan);
    if share >= 1.0 {
        return;
    }
    repetition.key_share = Some(share);
    let (mut counts, mut memory) = (Vec::new(), Vec::new());
    let outages = repetition.outages.iter().flat_map(|outages| &outages.list);
    let ends_s = outages.map(|outage| outage.at_s + outage.length_s);
    let changes_s: Vec<f64> = (repetition.events.iter().map(|event| event.at_s))
        .chain(ends_s)
        .collect();
    for phase in &mut repetition.phases {
        for name in super::unresolved_spaces(plan) {
            phase.reads_by_space.remove(name);
        }
        for peak in phase.peak_misses.iter_mut().chain(&mut phase.peak_errors) {
            super::peak::scale_up(peak, share);
        }
        let times_s = phase.times_s();
        if let Some(peak) = &mut phase.peak_misses {
            for at_s in changes_s.iter().filter(|at_s| times_s.contains(at_s)) {
                super::peak::allow_for_event(peak, (at_s - times_s.start).round() as usize, share);
            }
        }
        if let (Some(peak), Some(timeline)) = (&phase.peak_misses, &mut phase.cache_timeline) {
            for interval in &mut timeline.intervals {
                interval.peak_misses = interval.peak_misses.min((peak.count as f64 * share) as u64);
            }
        }
        of_phase(phase, &mut counts, &mut memory);
    }
    for sample in &mut repetition.samples {
        memory.push(&mut sample.used_memory_bytes);
        counts.extend([
            &mut sample.keys,
            &mut sample.evicted_keys,
            &mut sample.expired_keys,
            &mut sample.hits,
            &mut sample.misses,
        ]);
    }
    if let Some(survival) = &mut repetition.survival {
        of_survival(survival, &mut counts);
    }
    if let Some(fates) = &mut repetition.fates {
        of_fates(fates, &mut counts);
    }
    let whole = |part: u64| (part as f64 / share).round() as u64;
    for count in counts {
        *count = whole(*count);
    }
    for bytes in memory {
        *bytes = empty_bytes + whole(bytes.saturating_sub(empty_bytes));
    }
}

fn of_phase<'a>(
    phase: &'a mut PhaseRecord,
    counts: &mut Vec<&'a mut u64>,
    memory: &mut Vec<&'a mut u64>,
) {
    counts.extend([
        &mut phase.operations,
        &mut phase.due,
        &mut phase.hits,
        &mut phase.misses,
        &mut phase.parallel_misses,
        &mut phase.missing_fields,
    ]);
    counts.extend(phase.errors.values_mut());
    counts.extend(
        phase
            .cluster
            .iter_mut()
            .flat_map(|cluster| cluster.requests_by_node.values_mut()),
    );
    for Reads { hits, misses } in phase
        .reads_by_space
        .values_mut()
        .chain(&mut phase.value_bytes)
    {
        counts.extend([hits, misses]);
    }
    for interval in phase
        .cache_timeline
        .iter_mut()
        .flat_map(|timeline| &mut timeline.intervals)
    {
        counts.extend([
            &mut interval.operations,
            &mut interval.hits,
            &mut interval.misses,
            &mut interval.peak_misses,
        ]);
        counts.extend(
            interval
                .peak_second
                .iter_mut()
                .flat_map(|second| &mut second.reads),
        );
        if let Some(state) = &mut interval.state {
            memory.push(&mut state.used_memory_bytes);
            counts.extend([
                &mut state.keys,
                &mut state.evicted_keys,
                &mut state.expired_keys,
            ]);
        }
    }
}

fn of_survival<'a>(survival: &'a mut SurvivalRecord, counts: &mut Vec<&'a mut u64>) {
    let SurvivalRecord {
        unread,
        written,
        present,
        fidelity: _,
        groups,
        by_insertion,
        by_last_access,
        by_popularity,
        present_bits,
        written_bits,
        last_access_ranks,
        touches,
    } = survival;
    [present_bits, written_bits, last_access_ranks, touches]
        .into_iter()
        .for_each(String::clear);
    counts.extend([unread, written, present]);
    for group in groups {
        counts.extend([&mut group.written, &mut group.refused, &mut group.present]);
    }
    for bucket in [by_insertion, by_last_access, by_popularity]
        .into_iter()
        .flatten()
    {
        counts.extend([
            &mut bucket.from,
            &mut bucket.to,
            &mut bucket.written,
            &mut bucket.present,
        ]);
    }
}

fn of_fates<'a>(fates: &'a mut FateRecord, counts: &mut Vec<&'a mut u64>) {
    fates.fates.clear();
    fates.gone_at.clear();
    let mut keys: Vec<_> = fates.by_insertion.iter_mut().collect();
    for group in fates.groups.iter_mut().chain([&mut fates.all]) {
        keys.push(&mut group.keys);
        let MissCounts {
            first_use,
            evicted,
            expired,
            deleted,
            refused,
        } = &mut group.misses;
        counts.extend([first_use, evicted, expired, deleted, refused]);
    }
    for FateCounts {
        present,
        evicted,
        expired,
        deleted,
        refused,
        evicted_or_expired,
        unwritten,
    } in keys
    {
        counts.extend([
            present,
            evicted,
            expired,
            deleted,
            refused,
            evicted_or_expired,
            unwritten,
        ]);
    }
}
