//! Converts the measurements of the load generator to the records of a recording.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::shown_errors;
use cachebench_loadgen::PhaseResult;
use cachebench_loadgen::cluster::RedirectCounts;
use cachebench_loadgen::counters::Totals;
use cachebench_loadgen::counters::{Measured, MeasuredKind};
use cachebench_loadgen::handshakes::Handshakes;
use cachebench_loadgen::timeline::Intervals;
use cachebench_model::plan::{Load, Plan, Rate};
use cachebench_model::recording::cache_timeline::CacheTimeline;
use cachebench_model::recording::counts::{Bytes, Quota, Transactions};
use cachebench_model::recording::records::reads_by_space;
use cachebench_model::recording::records::{
    ClusterRecord, FanOutRecord, Interval, Latency, PhaseRecord,
};
use cachebench_model::stats::per_second;
use cachebench_support::system::{CoreUse, CpuQuota};
use cachebench_targets::cache_states::CacheStates;
use cachebench_targets::{CpuTimes, RunningTarget};

const SECONDS_PER_NS: f64 = 1e-9;

/// The CPU time that the server has used during a phase, and the requests and redirections in a cluster during the
/// phase.
#[derive(Debug, Clone, Default)]
pub(super) struct Seen {
    /// The server's time in the run queue, if it shared a core with the load generator.
    pub(super) shared_delay_s: Option<f64>,
    pub(super) cpu_quota: Option<Quota>,
    others_cpu_share: Option<f64>,
    states: Option<CacheStates>,
    pub(super) handshakes: Option<Handshakes>,
    server_cpu_s: Option<f64>,
    /// The CPU times of the server before and after the phase.
    cpu: Option<(CpuTimes, CpuTimes)>,
    server_quota: Option<Quota>,
    cluster: Option<ClusterRecord>,
}

impl Seen {
    /// Forgets the CPU time, which a restarted node counts from zero again.
    pub(super) fn forget_cpu_time(&mut self) {
        self.server_cpu_s = None;
        self.cpu = None;
        if let Some(cluster) = &mut self.cluster {
            cluster.cpu_s_by_node.clear();
        }
    }
}

/// The CPU time that the server has used up to a moment, and the numbers of requests and redirections in a cluster up
/// to then.
pub(super) struct Counters {
    cpu: CpuTimes,
    node_cpu_s: BTreeMap<String, f64>,
    redirects: Option<RedirectCounts>,
    /// That of cachebench.
    quota: Option<Throttled>,
    server_quotas: Vec<Throttled>,
    cores: Option<CoreUse>,
}

/// A CPU quota, and for how long it has stopped its processes up to a moment.
struct Throttled(CpuQuota, Duration);

impl Throttled {
    fn now(quota: CpuQuota) -> Option<Self> {
        let time = quota.throttled()?;
        Some(Self(quota, time))
    }

    fn since(&self) -> Option<Quota> {
        let Self(quota, before) = self;
        Some(Quota {
            cores: quota.cores,
            throttled_s: quota.throttled()?.saturating_sub(*before).as_secs_f64(),
        })
    }
}

impl Counters {
    pub(super) fn of(server: &mut RunningTarget) -> Self {
        Self {
            cpu: server.cpu_times_by_thread(),
            node_cpu_s: server.node_cpu_s(),
            redirects: server.redirect_counts(),
            quota: CpuQuota::of_process().and_then(Throttled::now),
            server_quotas: server
                .quotas()
                .iter()
                .cloned()
                .filter_map(Throttled::now)
                .collect(),
            cores: CoreUse::now(),
        }
    }

    /// Returns what the CPU quota has done since these counters were read.
    pub(super) fn cpu_quota(&self) -> Option<Quota> {
        self.quota.as_ref()?.since()
    }

    /// Returns what was seen of `server` during phases that ran together.
    pub(super) fn after_phases(self, server: &mut RunningTarget, driven: &[PhaseResult]) -> Seen {
        let cpu_quota = self.cpu_quota();
        let others_cpu_share = self.cores.and_then(CoreUse::share_of_others_since);
        // The server's CPU time cannot be divided between parallel phases.
        let seen = match driven {
            [_] => self.until_now(server),
            _ => Seen::default(),
        };
        let has_answered = |phase: &PhaseResult| {
            phase.fault.is_none() && phase.measured.counts.operations >= phase.due
        };
        Seen {
            cpu_quota,
            others_cpu_share,
            states: server.end_states(driven.iter().all(has_answered)),
            ..seen
        }
    }

    /// Returns the differences between the current counters of `server` and these earlier ones.
    pub(super) fn until_now(self, server: &mut RunningTarget) -> Seen {
        let now = Self::of(server);
        let server_quotas = self.server_quotas.iter().filter_map(Throttled::since);
        let redirects = now.redirects.zip(self.redirects.as_ref());
        Seen {
            server_quota: server_quotas.max_by(|a, b| a.throttled_s.total_cmp(&b.throttled_s)),
            server_cpu_s: now.cpu.since_s(&self.cpu),
            cpu: Some((self.cpu, now.cpu)),
            cluster: redirects.map(|(after, before)| {
                cluster(&after.since(before), &now.node_cpu_s, &self.node_cpu_s)
            }),
            ..Seen::default()
        }
    }
}

fn cluster(
    redirects: &RedirectCounts,
    cpu_s: &BTreeMap<String, f64>,
    cpu_s_before: &BTreeMap<String, f64>,
) -> ClusterRecord {
    let by_node = redirects.requests.iter();
    let since = |(node, now): (&String, &f64)| {
        let before = cpu_s_before.get(node).copied().unwrap_or_default();
        // A restarted node counts its CPU time from 0 again.
        (
            node.clone(),
            if *now < before { *now } else { now - before },
        )
    };
    ClusterRecord {
        moved: redirects.moved,
        asked: redirects.asked,
        requests_by_node: by_node
            .map(|(node, count)| (node.to_string(), *count))
            .collect(),
        cpu_s_by_node: cpu_s.iter().map(since).collect(),
    }
}

/// The time for which other threads have kept a phase from running.
fn delayed_s(driven: &PhaseResult, seen: &Seen, elapsed_s: f64) -> f64 {
    let Some(of_server_s) = seen.shared_delay_s else {
        return driven.delayed_s;
    };
    // Client and server take turns, so the run-queue time of both counts, less the time that one of them waited for the other.
    let server_s = seen.server_cpu_s.unwrap_or(0.0);
    let waits_s = driven.delayed_s + of_server_s - server_s.max(driven.cpu_s);
    // Both can also wait at once.
    waits_s.min(elapsed_s - driven.cpu_s - server_s).max(0.0)
}

/// Creates the record of a phase that sent requests.
pub(super) fn phase(
    name: &str,
    load: &Load,
    plan: &Plan,
    driven: &PhaseResult,
    seen: Seen,
) -> PhaseRecord {
    let measured = &driven.measured;
    let elapsed_s = driven.ended_ns.saturating_sub(driven.began_ns) as f64 * SECONDS_PER_NS;
    let mut record = PhaseRecord {
        name: name.to_owned(),
        started_s: started_s(driven),
        elapsed_s,
        operations: measured.counts.operations,
        operations_by_kind: by_kind(measured, |kind| kind.answered),
        latency_by_kind: latency_by_kind(measured),
        errors: shown_errors::codes(measured.errors(), plan),
        unspecific_error: measured
            .unspecific_error()
            .map(|text| shown_errors::text(&text, plan)),
        due: driven.due,
        in_flight: driven.in_flight,
        hits: measured.counts.hits,
        misses: measured.counts.misses,
        reads_by_space: reads_by_space(&plan.keys, &measured.reads_by_space),
        verified: measured.verified,
        fan_out: fan_out(driven),
        application: driven.application.clone(),
        applied: None,
        offered_rate: offered_rate(load, driven.due as f64 / elapsed_s.max(SECONDS_PER_NS)),
        throughput: per_second(measured.counts.operations, elapsed_s),
        latency: Latency::of(&measured.latency),
        service_time: measured.service.as_ref().map(Latency::of),
        lateness: measured.lateness.as_ref().map(Latency::of),
        queued: measured.queued,
        client_threads: driven.workers,
        client_cpu_s: driven.cpu_s,
        client_spin_s: driven.spin_s,
        client_delayed_s: delayed_s(driven, &seen, elapsed_s),
        shared_core: seen.shared_delay_s.is_some(),
        cpu_quota: seen.cpu_quota,
        others_cpu_share: plan.application.as_ref().and(seen.others_cpu_share),
        reconnects: driven.reconnects,
        cache_timeline: seen
            .states
            .as_ref()
            .and_then(|states| cache_timeline(measured.totals(), states)),
        cluster: seen.cluster,
        server_cpu_s: seen.server_cpu_s,
        server_busy_share: seen
            .cpu
            .and_then(|(before, after)| after.busy_share(&before, elapsed_s)),
        server_quota: seen.server_quota,
        missing_fields: measured.fields().missing,
        ..PhaseRecord::default()
    };
    add_totals(&mut record, measured.totals(), load);
    record
}

/// `due_rate` is the mean rate at which requests were due.
fn offered_rate(load: &Load, due_rate: f64) -> Option<f64> {
    match load.pace {
        Rate::Closed => load.is_open_loop().then_some(due_rate),
        Rate::Constant(per_second) | Rate::Poisson(per_second) => Some(per_second),
        Rate::Profile(_) => Some(due_rate),
    }
}

fn cache_timeline(totals: &Totals, states: &CacheStates) -> Option<CacheTimeline> {
    let mut recorder = totals.in_cache_time.clone()?;
    for (second, misses) in totals.misses.counts() {
        recorder.add_second(second, misses, totals.reads_by_second.get(second));
    }
    recorder.merge(&states.recorder);
    Some(recorder.finish(states.started_ms()))
}

fn add_totals(record: &mut PhaseRecord, totals: &Totals, load: &Load) {
    record.client_stall_ns = totals.stall_ns;
    record.coalesced = totals.coalesced;
    record.blocked = totals.blocked;
    record.replies.clone_from(&totals.replies);
    let has_reads = load.reads() || record.hits + record.misses > 0;
    record.peak_misses = has_reads.then(|| totals.misses.peak());
    record.peak_queries = record.application.is_some().then(|| totals.queries.peak());
    // Requests that are still in flight fail when the phase ends.
    let mut errors = totals.errors.clone();
    errors.add(record.elapsed_s as u64, record.in_flight);
    record.peak_errors = Some(errors.peak());
    record.refills = load.reacts().then_some(totals.refills);
    let (count, aborts) = (totals.transactions, totals.aborts);
    record.transactions = load
        .has_transactions()
        .then_some(Transactions { count, aborts });
    record.value_bytes = Some(totals.value_bytes).filter(|bytes| *bytes != Default::default());
    let Some(sockets) = &totals.sockets else {
        return;
    };
    let (sent, received) = (sockets.sent, sockets.received);
    record.bytes = Some(Bytes { sent, received });
    if let Some(times) = &sockets.connects {
        record.connect = Some(Latency::of(&times.whole));
        record.tls_handshake =
            Some(Latency::of(&times.tls_handshake)).filter(|times| times.count > 0);
    }
}

/// Computes `figure` for every operation that got replies. The keys of the result are the names of the operations.
fn by_kind<T>(measured: &Measured, figure: impl Fn(&MeasuredKind) -> T) -> BTreeMap<String, T> {
    let answered = measured
        .by_operation
        .iter()
        .filter(|kind| kind.answered > 0);
    answered
        .map(|kind| (kind.name.clone(), figure(kind)))
        .collect()
}

/// Creates the record of messages sent with PUBLISH, and of their deliveries to subscribers.
fn fan_out(driven: &PhaseResult) -> Option<FanOutRecord> {
    let (published, heard) = (driven.measured.published?, driven.heard.as_ref()?);
    let mut record = FanOutRecord {
        published: published.messages,
        expected: published.expected,
        reached: published.reached,
        delivered: heard.delivered,
        lost: 0,
        unanswered: published.unanswered,
        doubtful: published.doubtful,
        undetermined: 0,
        is_partial: false,
        out_of_order: heard.out_of_order,
        foreign: heard.foreign,
        disconnected: heard.disconnected,
        resubscribed: heard.resubscribed,
        resubscribe_max_s: heard.resubscribe_time.as_secs_f64(),
        delivery: Latency::of(&heard.from_due),
        transit: Latency::of(&heard.from_send),
        clock_error_s: None,
        listener_cpu_s: heard.cpu_s,
    };
    record.balance(false);
    Some(record)
}

/// Returns the latency of each operation. The result is empty if there is only one, because its latency is that of the
/// phase.
fn latency_by_kind(measured: &Measured) -> BTreeMap<String, Latency> {
    match measured.by_operation.len() {
        0 | 1 => BTreeMap::new(),
        _ => by_kind(measured, |kind| Latency::of(&kind.latency)),
    }
}

/// Creates the record of a pause.
pub(super) fn pause(name: &str, started_s: f64, elapsed_s: f64) -> PhaseRecord {
    PhaseRecord {
        name: name.to_owned(),
        started_s,
        elapsed_s,
        latency: Latency::none(),
        ..PhaseRecord::default()
    }
}

/// Returns the start of a phase in seconds since the start of the repetition.
pub(super) fn started_s(driven: &PhaseResult) -> f64 {
    driven.began_ns as f64 * SECONDS_PER_NS
}

/// Returns the timeline of phase `phase`, which lasted from `began_ns` to `ended_ns`.
pub(super) fn timeline(
    phase: usize,
    intervals: &Intervals,
    began_ns: u64,
    ended_ns: u64,
) -> Vec<Interval> {
    let seconds = |ns: u64| ns as f64 * SECONDS_PER_NS;
    let numbered = (0..).zip(&intervals.list);
    let placed =
        numbered.map(|(number, interval)| (began_ns + number * intervals.width_ns, interval));
    let record = |(at_ns, interval): (u64, &cachebench_loadgen::timeline::Interval)| Interval {
        at_s: seconds(at_ns),
        // The last interval is shorter, because it ends with the phase.
        length_s: seconds(
            intervals
                .width_ns
                .min(ended_ns.saturating_sub(at_ns))
                .max(1),
        ),
        phase,
        operations: interval.counts.operations,
        hits: interval.counts.hits,
        misses: interval.counts.misses,
        errors: interval.counts.errors,
        errors_by_kind: interval.errors(),
        p50_s: seconds(interval.latency_ns(0.5)),
        p99_s: seconds(interval.latency_ns(0.99)),
        max_s: seconds(interval.max_ns),
        latencies: interval.quarters(),
    };
    placed.map(record).collect()
}
