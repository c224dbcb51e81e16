//! Adds the results of several parts of a run, which sent their requests at the same time from different processes.
//!
//! Counters and latency histograms are added without loss. The intervals of timelines are aligned on the beginning of
//! their phase. Their percentiles are computed again from coarse histograms, with an error of up to 13%.

mod cluster;
mod timeline;

use std::collections::BTreeMap;

use super::counts::Merge;
use super::latency;
use super::network::Network;
use super::packed_columns;
use super::peaks::Peak;
use super::records::{
    ClusterRecord, Drawn, EventRecord, FanOutRecord, Latency, Outcome, PhaseRecord, Recording,
    Repetition,
};
use crate::plan::metric::{AnyMetric, PhaseMeasure, Topic};
use crate::plan::{Plan, Rate};
use crate::stats::histograms::pool;
use crate::stats::per_second;

/// Data in a recording that cannot be decoded, so that it cannot be added to another.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Damaged {
    /// A latency histogram is corrupt.
    #[error(transparent)]
    Latency(#[from] latency::Damaged),
    /// A list of numbers is corrupt.
    #[error(transparent)]
    Numbers(#[from] packed_columns::Damaged),
}

/// Adds the phases and the timeline of `other` to those of `whole`, both parts of the same run. What the server or its cluster reported
/// stays as it is in `whole`.
///
/// # Errors
///
/// When a latency histogram cannot be decoded.
pub fn add_repetition(
    plan: &Plan,
    whole: &mut Repetition,
    other: &Repetition,
) -> Result<(), Damaged> {
    #[rustfmt::skip]
    let Repetition {
        phases, cluster: their_cluster, timeline: _, outages: _,
        // The first part of a run has these for all. For separate runs, `add_recording` decides.
        started_s: _, maxmemory_bytes: _, capacity_keys: _, events: _, samples: _, survival: _, fates: _, read_back: _, journal: _,
        has_shared_rss: _, full_resyncs: _, key_share: _,
    } = other;
    let mut outages = whole.outages().into_owned();
    outages.join(&other.outages());
    let began =
        [&*whole, other].map(|one| one.phases.iter().map(|phase| phase.started_s).collect());
    let hottest = cluster::hottest(plan, whole, other);
    for (index, theirs) in phases.iter().enumerate() {
        match whole.phases.get_mut(index) {
            None => whole.phases.push(theirs.clone()),
            Some(mine) => {
                add_phase(mine, theirs)?;
                // A rate in the workload is that of all parts together. Other rates are measured.
                let load = plan.phases.get(index).and_then(|phase| phase.load());
                let is_fixed = load
                    .is_some_and(|load| matches!(load.pace, Rate::Constant(_) | Rate::Poisson(_)));
                if mine.offered_rate.is_some() && !is_fixed {
                    mine.offered_rate = Some(per_second(mine.due, mine.elapsed_s));
                }
            }
        }
    }
    whole.timeline = timeline::merged(whole, other, &began);
    whole.outages = Some(outages);
    if let Some(mine) = &mut whole.cluster {
        if let Some(theirs) = their_cluster {
            cluster::add(mine, theirs)?;
        }
        mine.hottest = hottest;
    }
    Ok(())
}

/// Adds a count. A corrupt recording may contain any number.
fn add(mine: &mut u64, theirs: u64) {
    *mine = mine.saturating_add(theirs);
}

fn add_phase(mine: &mut PhaseRecord, theirs: &PhaseRecord) -> Result<(), Damaged> {
    #[rustfmt::skip]
    let PhaseRecord {
        started_s, elapsed_s, operations, operations_by_kind, latency_by_kind, connect, tls_handshake, errors, due,
        in_flight, hits, misses, reads_by_space, bytes, value_bytes, transactions, missing_fields, left_out, refills, moved_keys, replica_lag,
        verified, fan_out, applied, latency, service_time, lateness, queued, client_threads, client_cpu_s, client_spin_s,
        client_delayed_s, client_stall_ns, reconnects, cluster, warm_start,
        // See `add_methods`.
        shared_core: _, unix_socket: _, steady_state: _, staggered: _, concurrent: _, batched: _, requests_by_worker: _, coalesced: _, others_cpu_share: _,
        parallel_misses: _, peak_misses: _, peak_errors: _, peak_queries: _, lengths: _, replies: _, blocked: _, cpu_quota: _, cache_timeline: _, has_real_clock: _,
        unspecific_error: _, stalls: _, latency_by_node: _, network: _, // See `add_details` and `add_stalls`.
        // These follow from the sums.
        throughput: _, offered_rate: _,
        // The first part of a run has these for all. For separate runs, `leave_out` removes them.
        application: _, server_cpu_s: _, server_busy_share: _, server_quota: _, drawn: _, search: _, name: _,
    } = theirs;
    add_details(mine, theirs);
    add_stalls(mine, theirs)?;
    extend_time(mine, *started_s, *elapsed_s);
    add_latencies(&mut mine.latency_by_kind, latency_by_kind)?;
    add_counts(&mut mine.operations_by_kind, operations_by_kind);
    add_counts(&mut mine.errors, errors);
    for (space, reads) in reads_by_space {
        let sum = mine.reads_by_space.entry(space.clone()).or_default();
        *sum = sum.merged(*reads);
    }
    if let (Some(mine), Some(theirs)) = (&mut mine.verified, verified) {
        mine.add(theirs);
    }
    match (&mut mine.applied, applied) {
        (Some(mine), Some(theirs)) => mine.add(theirs),
        // If one recording lacks the comparison of its counters, the sum is unknown.
        (mine, _) => *mine = None,
    }
    add(&mut mine.operations, *operations);
    add(&mut mine.due, *due);
    add(&mut mine.in_flight, *in_flight);
    add(&mut mine.hits, *hits);
    add(&mut mine.misses, *misses);
    add(&mut mine.missing_fields, *missing_fields);
    add(&mut mine.queued, *queued);
    add(&mut mine.reconnects, *reconnects);
    add(&mut mine.client_threads, *client_threads);
    mine.bytes = mine.bytes.merged(*bytes);
    mine.value_bytes = mine.value_bytes.merged(*value_bytes);
    mine.transactions = mine.transactions.merged(*transactions);
    mine.left_out = mine.left_out.merged(*left_out);
    mine.refills = mine.refills.merged(*refills);
    mine.warm_start = mine.warm_start.merged(*warm_start);
    mine.moved_keys = mine.moved_keys.merged(*moved_keys);
    mine.replica_lag = mine.replica_lag.merged(*replica_lag);
    mine.client_cpu_s += client_cpu_s;
    mine.client_spin_s += client_spin_s;
    mine.client_delayed_s += client_delayed_s;
    mine.client_stall_ns = mine.client_stall_ns.max(*client_stall_ns);
    add_methods(mine, theirs);
    mine.throughput = per_second(mine.operations, mine.elapsed_s);
    mine.latency = sum(&mine.latency, latency)?;
    mine.service_time = sum_if_any(mine.service_time.take(), service_time.as_ref())?;
    mine.lateness = sum_if_any(mine.lateness.take(), lateness.as_ref())?;
    mine.connect = sum_if_any(mine.connect.take(), connect.as_ref())?;
    mine.tls_handshake = sum_if_any(mine.tls_handshake.take(), tls_handshake.as_ref())?;
    if let (Some(mine), Some(theirs)) = (&mut mine.cluster, cluster) {
        add_cluster(mine, theirs);
    }
    if let (Some(mine), Some(theirs)) = (&mut mine.fan_out, fan_out) {
        add_deliveries(mine, theirs)?;
    }
    Ok(())
}

/// Lets a phase last from the earlier start to the later end.
fn extend_time(mine: &mut PhaseRecord, started_s: f64, elapsed_s: f64) {
    let ended_s = (mine.started_s + mine.elapsed_s).max(started_s + elapsed_s);
    mine.started_s = mine.started_s.min(started_s);
    mine.elapsed_s = ended_s - mine.started_s;
}

fn add_details(mine: &mut PhaseRecord, theirs: &PhaseRecord) {
    theirs
        .replies
        .iter()
        .for_each(|one| one.add_to(&mut mine.replies));
    mine.unspecific_error =
        (mine.unspecific_error.take()).or_else(|| theirs.unspecific_error.clone());
    add(&mut mine.blocked, theirs.blocked);
    mine.cpu_quota = mine.cpu_quota.or(theirs.cpu_quota);
    mine.network = mine
        .network
        .into_iter()
        .chain(theirs.network)
        .reduce(Network::worse);
    mine.parallel_misses = mine.parallel_misses.saturating_add(theirs.parallel_misses);
    mine.peak_misses = Peak::of_sum([&mine.peak_misses, &theirs.peak_misses]);
    mine.peak_errors = Peak::of_sum([&mine.peak_errors, &theirs.peak_errors]);
    // Like the other results of an application, see `leave_out`.
    mine.peak_queries = None;
    // Each process has had a virtual clock of its own.
    mine.cache_timeline = None;
    mine.has_real_clock &= theirs.has_real_clock;
    // All processes see the same collections, so their lengths do not add up.
    let lengths = mine
        .lengths
        .take()
        .into_iter()
        .chain(theirs.lengths.clone());
    mine.lengths = lengths.max_by_key(|lengths| lengths.peak);
}

/// Call this before the latencies are added.
fn add_stalls(mine: &mut PhaseRecord, theirs: &PhaseRecord) -> Result<(), Damaged> {
    add_latencies(&mut mine.latency_by_node, &theirs.latency_by_node)?;
    let [own_without, their_without] =
        [&*mine, theirs].map(|phase| phase.latency_without_stalls().cloned());
    let (Some(own), Some(other)) = (&mut mine.stalls, &theirs.stalls) else {
        mine.stalls = None;
        return Ok(());
    };
    own.merge(other);
    let both = own_without
        .zip(their_without)
        .filter(|_| !own.list.is_empty());
    own.latency_without = both.map(|(a, b)| sum(&a, &b)).transpose()?;
    Ok(())
}

/// What was special about the measurement of one part holds for the sum.
fn add_methods(mine: &mut PhaseRecord, theirs: &PhaseRecord) {
    mine.shared_core |= theirs.shared_core;
    mine.unix_socket |= theirs.unix_socket;
    mine.staggered |= theirs.staggered;
    mine.concurrent |= theirs.concurrent;
    mine.batched |= theirs.batched;
    mine.coalesced |= theirs.coalesced;
}

/// Adds published messages and their deliveries. The subscribers in one part also received the messages of the others, so missing
/// deliveries are counted again from the sums.
fn add_deliveries(mine: &mut FanOutRecord, theirs: &FanOutRecord) -> Result<(), Damaged> {
    add(&mut mine.published, theirs.published);
    add(&mut mine.expected, theirs.expected);
    add(&mut mine.reached, theirs.reached);
    add(&mut mine.unanswered, theirs.unanswered);
    add(&mut mine.doubtful, theirs.doubtful);
    add(&mut mine.delivered, theirs.delivered);
    add(&mut mine.out_of_order, theirs.out_of_order);
    add(&mut mine.foreign, theirs.foreign);
    add(&mut mine.disconnected, theirs.disconnected);
    add(&mut mine.resubscribed, theirs.resubscribed);
    mine.resubscribe_max_s = mine.resubscribe_max_s.max(theirs.resubscribe_max_s);
    mine.delivery = sum(&mine.delivery, &theirs.delivery)?;
    mine.transit = sum(&mine.transit, &theirs.transit)?;
    let errors = [mine.clock_error_s, theirs.clock_error_s];
    mine.clock_error_s = errors.into_iter().flatten().reduce(f64::max);
    mine.listener_cpu_s += theirs.listener_cpu_s;
    mine.balance(mine.is_partial || theirs.is_partial);
    Ok(())
}

fn add_cluster(mine: &mut ClusterRecord, theirs: &ClusterRecord) {
    add(&mut mine.moved, theirs.moved);
    add(&mut mine.asked, theirs.asked);
    add_counts(&mut mine.requests_by_node, &theirs.requests_by_node);
}

fn add_counts(mine: &mut BTreeMap<String, u64>, theirs: &BTreeMap<String, u64>) {
    for (name, count) in theirs {
        add(mine.entry(name.clone()).or_default(), *count);
    }
}

fn add_latencies(
    mine: &mut BTreeMap<String, Latency>,
    theirs: &BTreeMap<String, Latency>,
) -> Result<(), Damaged> {
    for (name, theirs) in theirs {
        let sum = match mine.get(name) {
            Some(mine) => sum(mine, theirs)?,
            None => theirs.clone(),
        };
        mine.insert(name.clone(), sum);
    }
    Ok(())
}

fn sum_if_any(mine: Option<Latency>, theirs: Option<&Latency>) -> Result<Option<Latency>, Damaged> {
    match (mine, theirs) {
        (Some(mine), Some(theirs)) => sum(&mine, theirs).map(Some),
        (mine, theirs) => Ok(mine.or_else(|| theirs.cloned())),
    }
}

/// Adds two distributions. No percentile is averaged: all are computed from the sum of the histograms.
fn sum(mine: &Latency, theirs: &Latency) -> Result<Latency, Damaged> {
    if theirs.count == 0 {
        return Ok(mine.clone());
    }
    if mine.count == 0 {
        return Ok(theirs.clone());
    }
    let whole = pool([mine.histogram()?, theirs.histogram()?]);
    Ok(whole.as_ref().map_or_else(Latency::none, Latency::of))
}

/// Adds the results of `other`, a recording of the same workload at the same time, to those of `whole`. What cannot be added
/// is left out, and stays so when further recordings are added.
///
/// # Errors
///
/// When `other` has data that cannot be decoded.
pub fn add_recording(whole: &mut Recording, other: &Recording) -> Result<(), Damaged> {
    #[rustfmt::skip]
    let Recording {
        outcome, variants, parts,
        // The caller has compared these, or adds them with the names of the files.
        schema: _, cachebench: _, experiment: _, server: _, servers: _, machine: _, started_at: _, command: _, merged: _, warnings: _,
        expectations: _,
        // The variation of one run is not that of a sum.
        seed_variation: _,
    } = other;
    whole.seed_variation.clear();
    if whole.outcome == Outcome::Complete {
        whole.outcome = outcome.clone();
    }
    let are_parts = have_common_run(whole, other);
    for (mine, theirs) in whole.variants.iter_mut().zip(variants) {
        let plan = &whole.experiment.variant(&mine.label).plan;
        for (index, theirs) in theirs.repetitions.iter().enumerate() {
            match mine.repetitions.get_mut(index) {
                None => mine.repetitions.push(theirs.clone()),
                Some(mine) => {
                    if !are_parts {
                        add_rates(&mut mine.phases, &theirs.phases);
                    }
                    let theirs = timeline::aligned(mine, theirs.clone());
                    add_repetition(plan, mine, &theirs)?;
                    leave_out(mine, &theirs);
                    mine.events.extend(theirs.events);
                    let by_time = |a: &EventRecord, b: &EventRecord| a.at_s.total_cmp(&b.at_s);
                    mine.events.sort_by(by_time);
                }
            }
        }
    }
    whole.parts.extend(parts.iter().cloned());
    whole.parts.sort_by_key(|part| part.part);
    Ok(())
}

/// Whether both recordings contain parts of the same run.
#[must_use]
pub fn have_common_run(one: &Recording, other: &Recording) -> bool {
    let mut parts = one.parts.iter();
    parts.any(|part| other.parts.iter().any(|other| other.run == part.run))
}

/// Adds the scheduled rates of separate runs. Every part of a run has the rate of the whole run already.
fn add_rates(mine: &mut [PhaseRecord], theirs: &[PhaseRecord]) {
    for (mine, theirs) in mine.iter_mut().zip(theirs) {
        if let (Some(sum), Some(rate)) = (&mut mine.offered_rate, theirs.offered_rate) {
            *sum += rate;
        }
    }
}

/// Whether `cachebench merge` leaves `metric` out, because it cannot be computed from separate recordings.
pub fn leaves_out(metric: AnyMetric) -> bool {
    use Topic::{Application, Fate, KeyFrequency, ReadBack, ServerCpu, Survival};
    let topic = metric.definition().topic;
    matches!(
        topic,
        Survival | Fate | ReadBack | KeyFrequency | Application | ServerCpu
    ) || matches!(
        metric,
        AnyMetric::Phase(
            _,
            _,
            PhaseMeasure::IdealHitRatio | PhaseMeasure::HighestRate
        )
    )
}

/// Removes results of single recordings that say nothing about the sum.
fn leave_out(mine: &mut Repetition, theirs: &Repetition) {
    if mine.samples.is_empty() {
        mine.samples.clone_from(&theirs.samples);
    }
    // The recordings do not contain when each key was accessed. A result that only one of them has is no better: the other one may lack it
    // because it is a sum itself.
    mine.survival = None;
    mine.fates = None;
    (mine.read_back, mine.journal) = (None, None);
    for phase in &mut mine.phases {
        // Duplicate queries and stale reads are recognized only by a process that sees all queries and updates.
        phase.application = None;
        // Each recording has the CPU time during its own phase, which includes an unknown share of the requests of the others.
        phase.server_cpu_s = None;
        phase.server_busy_share = None;
        phase.server_quota = None;
        // Searches of different processes tried different rates at each moment.
        phase.search = None;
        phase.drawn = phase.drawn.take().map(|_| Drawn {
            requests: phase.due,
            census: None,
            ideal: None,
            left_out: Some(
                "no distribution over keys, because the results of several recordings were added"
                    .to_owned(),
            ),
        });
    }
}

#[cfg(test)]
mod tests {
    use hdrhistogram::Histogram;

    use super::*;
    use crate::plan::Action;
    use crate::recording::fixture;
    use crate::recording::records::{Interval, PartRecord, ReadBackRecord};
    use cachebench_traffic::rng::derive;

    fn latency(values: impl IntoIterator<Item = u64>) -> Latency {
        let mut histogram = Histogram::new(3).unwrap();
        values
            .into_iter()
            .for_each(|value| histogram.record(value).unwrap());
        Latency::of(&histogram)
    }

    /// Four parts with very different latencies. Their percentiles must be those of all samples together.
    #[test]
    fn merged_percentiles_are_those_of_the_concatenated_samples() {
        let samples = |part: u64| {
            (0..5_000).map(move |number| {
                10_000 * 7_u64.pow(part as u32) + derive(part, &[number]) % 90_000
            })
        };
        let all = latency((0..4).flat_map(samples));
        let mut whole = latency(samples(0));
        for part in 1..4 {
            whole = sum(&whole, &latency(samples(part))).unwrap();
        }
        assert_eq!(whole.percentiles_s, all.percentiles_s);
        assert_eq!(
            (whole.count, whole.min_s, whole.max_s),
            (all.count, all.min_s, all.max_s)
        );
        assert!((whole.mean_s - all.mean_s).abs() < 1e-12);
    }
    /// A repetition with one phase that begins at `began_s`, and has one interval per element of `operations`.
    fn repetition(began_s: f64, width_s: f64, operations: &[u64]) -> Repetition {
        let interval = |(number, count): (usize, &u64)| Interval {
            at_s: began_s + number as f64 * width_s,
            length_s: width_s,
            phase: 0,
            operations: *count,
            hits: 0,
            misses: 0,
            errors: 0,
            errors_by_kind: BTreeMap::new(),
            p50_s: 1e-6,
            p99_s: 1e-6,
            max_s: 1e-6,
            latencies: vec![(latency::quarter_of(1_000), *count)],
        };
        Repetition {
            phases: vec![PhaseRecord {
                name: "save".to_owned(),
                started_s: began_s,
                elapsed_s: width_s * operations.len() as f64,
                operations: operations.iter().sum(),
                ..PhaseRecord::default()
            }],
            timeline: operations.iter().enumerate().map(interval).collect(),
            ..Repetition::default()
        }
    }

    #[test]
    fn timelines_are_aligned_and_get_the_width_of_the_longest_intervals() {
        let mut whole = repetition(1.0, 0.1, &[1, 2, 3, 4]);
        let plan = &fixture::lru_flood().first_plan().clone();
        add_repetition(plan, &mut whole, &repetition(1.003, 0.2, &[10, 20, 30])).unwrap();
        let seen: Vec<_> = whole.timeline.iter().map(|one| one.operations).collect();
        assert_eq!(seen, [13, 27, 30]);
        let phase = &whole.phases[0];
        assert!((phase.elapsed_s - 0.603).abs() < 1e-9);
        assert!((phase.throughput - 70.0 / 0.603).abs() < 1e-6);
        let last = whole.timeline.last().unwrap();
        assert!((last.at_s - 1.4).abs() < 1e-9 && last.length_s <= 0.2);
    }

    /// A recording with one phase at a constant rate of 300 requests per second. `part` has the ID of the run and
    /// the number of the part, if the recording belongs to a run in parts.
    fn steady(part: Option<(&str, u32)>) -> Recording {
        let mut recording = fixture::ramp();
        for own in recording.experiment.plans_mut() {
            if let Action::Load(load) = &mut own.phases[0].action {
                load.pace = Rate::Constant(300.0);
            }
        }
        let mut repetition = repetition(0.0, 0.1, &[30]);
        repetition.phases[0].offered_rate = Some(300.0);
        recording.variants[0].repetitions = vec![repetition];
        let part = part.map(|(run, part)| PartRecord {
            run: run.to_owned(),
            part,
            host: "host".to_owned(),
            workers: 1,
            is_lost: false,
        });
        recording.parts.extend(part);
        recording
    }

    #[test]
    fn results_that_cannot_be_added_stay_unknown_however_many_recordings_follow() {
        let mut one = steady(None);
        let found = &mut one.variants[0].repetitions[0];
        found.survival = fixture::lru_flood().variants[0].repetitions[0]
            .survival
            .clone();
        found.read_back = Some(ReadBackRecord::default());
        found.phases[0].application = fixture::shop().variants[0].repetitions[0].phases[1]
            .application
            .clone();
        assert!(found.survival.is_some() && found.phases[0].application.is_some());
        let mut whole = one.clone();
        for _ in 0..3 {
            add_recording(&mut whole, &one).unwrap();
            let sum = &whole.variants[0].repetitions[0];
            assert!(sum.survival.is_none() && sum.read_back.is_none());
            assert!(sum.phases[0].application.is_none());
        }
    }

    #[test]
    fn a_phase_that_began_later_in_another_run_does_not_lower_the_rate() {
        let began = |began_s| {
            let mut recording = steady(None);
            recording.variants[0].repetitions = vec![repetition(began_s, 0.1, &[30])];
            recording
        };
        let mut whole = began(1.0);
        for began_s in [5.0, 0.5] {
            add_recording(&mut whole, &began(began_s)).unwrap();
        }
        let sum = &whole.variants[0].repetitions[0];
        assert!((sum.phases[0].throughput - 900.0).abs() < 1e-6);
        let operations: Vec<_> = sum.timeline.iter().map(|one| one.operations).collect();
        assert_eq!(operations, [90]);
    }

    #[test]
    fn the_longest_recovery_in_any_recording_counts() {
        let recovering = |first_success_s| {
            let mut recording = steady(None);
            let mut event = fixture::failover().variants[0].repetitions[0].events[0].clone();
            // In the other recordings, the phase began at another time.
            event.at_s = first_success_s + 0.05;
            recording.variants[0].repetitions[0] = repetition(first_success_s, 0.1, &[30]);
            recording.variants[0].repetitions[0].events = vec![event];
            fixture::recover(
                &mut recording.variants[0].repetitions[0],
                Some(first_success_s),
                Some(2.1),
            );
            recording
        };
        let mut whole = recovering(1.0);
        for length_s in [3.0, 2.0] {
            add_recording(&mut whole, &recovering(length_s)).unwrap();
            let sum = &whole.variants[0].repetitions[0];
            let recovery = sum.recovery_in(&sum.phases[0]).unwrap();
            assert_eq!(recovery.first_success_s, Some(3.0));
        }
    }

    #[test]
    fn scheduled_rates_of_separate_runs_are_added_but_not_those_of_parts() {
        let mut whole = steady(None);
        for (part, rate) in [
            (None, 600.0),
            (Some(("a", 2)), 900.0),
            (Some(("a", 3)), 900.0),
            (Some(("b", 2)), 1200.0),
        ] {
            add_recording(&mut whole, &steady(part)).unwrap();
            let sum = &whole.variants[0].repetitions[0].phases[0];
            assert_eq!(sum.offered_rate, Some(rate), "{part:?}");
        }
    }
}
