//! Texts of warnings about unreliable results. Each says what the user can do about the cause.

use std::cmp::Reverse;
use std::time::Duration;

use super::maxmemory;
use cachebench_model::plan::memcached_options::{PAGE_BYTES, PAGES_MIN};
use cachebench_model::plan::{Directive, Load, Plan, Target};
use cachebench_model::recording::records::{
    FigureKind, PhaseRecord, Repetition, Sample, SurvivalRecord,
};
use cachebench_model::recording::starved::{BUSY, Competitor};
use cachebench_model::recording::warning::{EVERYTHING, Kind, Warning};
use cachebench_model::stats::format;
use cachebench_model::{Family, PolicyKind};
use cachebench_support::words::counted;
use cachebench_targets::Info;
use cachebench_targets::calibrate_maxmemory::Calibration;
use cachebench_targets::memory_overhead::MemoryOverhead;
use cachebench_verdicts::lru_clock::Turnover;

/// Warns that the server's counters in INFO were reset during the run.
pub(super) fn counters_reset() -> String {
    "the server's counters started again at 0 during the run, so the numbers of evicted and expired keys are too \
         low. Run the workload again, and do not restart the server or send CONFIG RESETSTAT meanwhile".to_owned()
}

/// Warns about a trace in which all requests have the same timestamp.
pub(super) fn untimed(load: &Load, nominal_rate: Option<f64>) -> Option<String> {
    let recorded = load.recorded.as_ref()?;
    recorded.format.has_times().then(|| {
        format!(
            "all requests in the trace {} have the same timestamp, so the virtual clock advances by one second for every {} \
             requests. If the recorded traffic had another rate, write it in the workload, as in \
             `target: {{ embedded: {{ nominal_rate: 5k/s }} }}`",
            recorded.name(),
            nominal_rate.unwrap_or_default()
        )
    })
}

/// Warns about a trace with TTLs that was replayed faster than recorded on a server with a real clock.
pub(super) fn unscaled(load: &Load) -> Option<Warning> {
    let recorded = load.recorded.as_ref()?;
    let text = recorded.format.has_times().then(|| {
        format!(
            "the trace {} was replayed as fast as possible, but keys expired in real time. Keys that had expired in the recorded \
             traffic may still have been there, so the hit ratio may be too high. In the replay phase, write `speed: as_recorded`, \
             or a factor such as `speed: 10x`, which also shortens the TTLs; or use a virtual clock: `target: {{ embedded: {{ \
             clock: virtual }} }}`",
            recorded.name()
        )
    });
    Kind::UnscaledTtls.of(text)
}

/// Minimum duration in seconds of a phase with a rate, and of one without, for a warning about busy threads. Shorter
/// phases give no reliable throughput anyway.
const SHORT_S: f64 = 0.1;
const LONG_S: f64 = 1.0;
/// Accepted lateness of requests as a share of the same percentile of the latency. Requests that are sent later distort the latencies.
const LATE: f64 = 0.1;
/// If other programs use the load generator's core for more than this share of the time, they are the reason for late
/// requests.
pub(super) const CROWDED: f64 = 0.005;
/// Largest share of requests that may be queued or unanswered, and largest relative deviation from a wanted number of
/// keys, without a warning.
pub(super) const OFF: f64 = 0.01;
/// Largest share of the memory limit that may be unavailable for keys without a warning.
const BESIDES: f64 = 0.1;

/// A warning about the metrics of a variant that depend on which keys exist, such as the hit ratio.
pub(super) fn about_keys(kind: Kind, variant: &str, text: Option<String>) -> Option<Warning> {
    Some(
        Warning::new(kind, text?)
            .at(variant, None)
            .spoiling(&[FigureKind::Keys]),
    )
}

/// Warns that a full server rejected writes under its own eviction `policy`, which is none if the server does not tell it.
pub(super) fn unchosen_policy(policy: Option<&String>, target: &Target) -> Option<String> {
    let why = match policy.map(String::as_str) {
        Some(policy) if PolicyKind::of(policy).evicts_nothing() => {
            format!("`{policy}`, evicts no keys")
        }
        Some(policy) if PolicyKind::of(policy).evicts_only_with_ttl() => {
            format!("`{policy}`, evicts only keys with a TTL")
        }
        Some(_) => return None,
        None => "which it does not tell, may evict no keys".to_owned(),
    };
    if target
        .endpoint()
        .is_some_and(|endpoint| !endpoint.allow_config)
    {
        return Some(format!(
            "the server was full and rejected writes (OOM). Its `maxmemory-policy`, {why}, so the results are not those of \
             a cache that evicts. Give the writes a `ttl` if the policy begins with `volatile-`, or \
             choose another policy in the configuration of the server, which can then evict other \
             applications' keys too"
        ));
    }
    let place = match target {
        Target::Embedded { .. } => "target: { embedded: { maxmemory-policy: allkeys-lru } }",
        _ => "compare: { maxmemory-policy: [allkeys-lru] }",
    };
    Some(format!(
        "the server was full and rejected writes (OOM). The workload sets no `maxmemory-policy`, and that of the server, \
         {why}, so the results are not those of a cache that evicts. Choose a policy, as in `{place}`"
    ))
}

/// Warns that the event `what` did not happen, because its phase ended before the time `at`. The event could have changed all
/// later results.
pub(super) fn missed_event(variant: &str, phase: &str, what: &str, at: Duration) -> Warning {
    let text = format!(
        "the event `{what}` did not happen, because it was due after {}, when the phase `{phase}` had already ended. Write an \
         earlier time for the event, or make the phase longer",
        format::seconds(at.as_secs_f64())
    );
    let warning = Warning::new(Kind::MissedEvent, text).at(variant, None);
    Warning {
        subject: what.to_owned(),
        ..warning.spoiling(&EVERYTHING)
    }
}

/// Returns all warnings about a phase that sent requests.
pub(super) fn phase(variant: &str, record: &PhaseRecord) -> Vec<Warning> {
    let mut warnings = of_generator(variant, record);
    warnings.extend(of_requests(variant, record));
    warnings
}

/// Returns warnings that the load generator of this machine was too slow in a phase.
pub(super) fn of_generator(variant: &str, record: &PhaseRecord) -> Vec<Warning> {
    let is_late = match record.application {
        // Its response times are milliseconds, and an overloaded database is a result.
        Some(_) => None,
        None => late(record),
    };
    let found = [
        (Kind::BusyGenerator, busy(record)),
        (Kind::LateRequests, is_late),
        (Kind::BusySubscribers, slow_subscribers(record)),
    ];
    let about = |(kind, text): (_, Option<_>)| {
        Some(
            Warning::new(kind, text?)
                .at(variant, Some(&record.name))
                .spoiling(&[FigureKind::Speed]),
        )
    };
    found.into_iter().filter_map(about).collect()
}

/// Returns warnings about the requests of a phase, for example that some were not answered.
pub(super) fn of_requests(variant: &str, record: &PhaseRecord) -> Vec<Warning> {
    use FigureKind::{Errors, Keys, Speed};
    if record.application.is_some() {
        return Vec::new();
    }
    let found: [(Kind, &[FigureKind], Option<String>); 3] = [
        (Kind::Queued, &[Speed], queued(record)),
        (Kind::Unanswered, &[Speed, Keys, Errors], unanswered(record)),
        (Kind::Reconnected, &[Speed, Errors], reconnected(record)),
    ];
    let found = found.into_iter();
    found
        .filter_map(|(kind, figures, text)| {
            Some(
                Warning::new(kind, text?)
                    .at(variant, Some(&record.name))
                    .spoiling(figures),
            )
        })
        .collect()
}

/// The master forks for each full resync, and the replica serves no current data meanwhile. After an event, that is expected.
pub(super) fn full_resyncs(variant: &str, repetition: &Repetition) -> Option<Warning> {
    let count = repetition
        .full_resyncs
        .filter(|count| *count > 0 && repetition.events.is_empty())?;
    let text = format!(
        "replicas needed {}. Unless one was started meanwhile, they cannot keep up with the writes; check \
         `client-output-buffer-limit` and `repl-backlog-size`",
        counted(count, "full resync")
    );
    Some(
        Warning::new(Kind::FullResyncs, text)
            .at(variant, None)
            .spoiling(&[FigureKind::Speed]),
    )
}

fn busy(record: &PhaseRecord) -> Option<String> {
    let share = record.client_busy_share();
    let (from_s, what, cure) = match record.offered_rate {
        Some(_) => (
            SHORT_S,
            "latencies include delays of cachebench itself",
            "lower the rate",
        ),
        None => (
            LONG_S,
            "cachebench may have limited the throughput, not the server",
            "use more `threads` and at least as many `clients`",
        ),
    };
    (share > BUSY && record.elapsed_s >= from_s).then(|| {
        format!(
            "cachebench's CPU core was {:.0}% busy, so {what}. To avoid this, {cure}, run cachebench on a \
             faster machine, or divide the load among several machines with `--part 1/2 --meet redis://HOST:PORT`",
            share * 100.0
        )
    })
}

fn late(record: &PhaseRecord) -> Option<String> {
    let lateness = record.lateness.as_ref()?;
    let shares = [("50", "half"), ("99", "1%")];
    shares.into_iter().find_map(|(percent, share)| {
        let [lateness_s, latency_s] = [lateness, &record.latency].map(|times| percentile(times, percent));
        (lateness_s > LATE * latency_s).then(|| {
            format!(
                "the latencies include delays of cachebench itself, which sent {share} of the requests {} or more after their scheduled \
                 time. Their p{percent} latency is {}, and `service_time` in recording.json leaves these delays out. {}",
                format::seconds(lateness_s),
                format::seconds(latency_s),
                lateness_advice(record)
            )
        })
    })
}

/// Returns advice on how to avoid late requests, depending on the cause.
fn lateness_advice(record: &PhaseRecord) -> String {
    let share = record.client_delayed_s / (record.elapsed_s * record.client_threads.max(1) as f64);
    let cores = cachebench_model::host::machine().cores;
    let competitor = Competitor::of(record, cores, record.server_cpu_s.is_some());
    if let Some((cause, cure)) = competitor.told() {
        format!("The reason is that {cause}. {cure}")
    } else if let Some(quota) = record
        .cpu_quota
        .filter(|quota| quota.cores < (record.client_threads + 1) as f64)
    {
        format!(
            "Under its CPU quota of {} cores, cachebench sleeps between requests and wakes up late; raise the CPU limit of its container",
            quota.cores
        )
    } else if share > CROWDED {
        format!(
            "Other programs, or the server itself, used cachebench's CPU core for {:.1}% of the time; stop other programs on this \
             machine, or use one with more cores",
            share * 100.0
        )
    } else {
        "Stop other programs on this machine, or lower the rate".to_owned()
    }
}

fn queued(record: &PhaseRecord) -> Option<String> {
    let share = record.queued as f64 / record.due.max(1) as f64;
    // More clients would not help the requests that have queued up behind a stall.
    let in_stalls = match record.latency_without_stalls() {
        Some(calm) => record.latency.count.saturating_sub(calm.count),
        None => record.queued,
    };
    let is_common = record.queued.saturating_sub(in_stalls) as f64 > OFF * record.due as f64;
    let (cause, cure) = match record.left_out {
        Some(_) => (
            ", or behind a command with the same key",
            "; a lower `speed` helps with both",
        ),
        None => ("", ""),
    };
    is_common.then(|| {
        format!(
            "{} of {} requests ({:.0}%) had to wait for a free connection{cause}. This wait is included in the latency, but \
             not in `service_time` in recording.json. If your real clients do not wait for each other, raise `clients` or \
             `pipeline`{cure}",
            format::count(record.queued),
            format::count(record.due),
            share * 100.0
        )
    })
}

fn slow_subscribers(record: &PhaseRecord) -> Option<String> {
    let share = record.fan_out.as_ref()?.listener_cpu_s / record.elapsed_s;
    // In a part of a run without a publisher, the phase takes no time.
    (share > BUSY && share.is_finite()).then(|| {
        format!(
            "cachebench's thread that receives the messages was {:.0}% busy, so delivery latencies include its delays. \
             Lower the rate, use fewer subscribers, or divide them among several processes with `--part 1/2 --meet redis://HOST:PORT`",
            share * 100.0
        )
    })
}

fn unanswered(record: &PhaseRecord) -> Option<String> {
    let share = record.in_flight as f64 / record.due.max(1) as f64;
    let (open, due) = (record.in_flight, record.due);
    match record.offered_rate {
        Some(_) if share > OFF => Some(format!(
            "{open} of {due} scheduled requests ({:.0}%) were not answered by the end of the phase, so their true \
             latencies are longer than recorded. Lower the rate, raise `clients` or `pipeline`, or look for slow commands with \
             SLOWLOG GET",
            share * 100.0
        )),
        // A closed loop waits up to a second for the last replies. If some are still missing, the server hangs.
        None if open > 0 => Some(format!(
            "{open} requests had no reply more than one second after the end of the phase. Look for slow commands with SLOWLOG GET, \
             and for blocking commands such as BLPOP in the workload; if there are none, check whether the server still replies",
        )),
        _ => None,
    }
}

fn reconnected(record: &PhaseRecord) -> Option<String> {
    let lost = |kind: &str| record.errors.get(kind).copied().unwrap_or_default();
    let cure = if lost("timeout") > 0 {
        "Look for slow commands with SLOWLOG GET, or allow more time for replies, as in `timeouts: { request: 30s }`"
    } else {
        "The server's log may say why it closed the connections"
    };
    (record.reconnects > 0).then(|| {
        format!(
            "{} connections were lost and re-established. {} of their requests timed out, and {} got no reply because the \
             connection was closed; both count as errors. {cure}",
            record.reconnects,
            lost("timeout"),
            lost("disconnected")
        )
    })
}

fn percentile(latency: &cachebench_model::recording::records::Latency, name: &str) -> f64 {
    latency.percentiles_s.get(name).copied().unwrap_or(0.0)
}

/// The times and directives of a repetition. They show whether the server's clock was precise enough for an LRU or LFU
/// policy.
pub(super) struct LruClockCheck<'a> {
    /// The label of the variant.
    pub(super) variant: &'a str,
    /// The configuration directives of the server, followed by those of the plan and of the variant. If a directive
    /// occurs several times, the last one applies.
    pub(super) directives: &'a [Directive],
    /// Time between the first and the last request, measured on the server's clock.
    pub(super) span: Duration,
    /// Whether the server uses a virtual clock.
    pub(super) is_virtual: bool,
    /// Number of keys at the end of the repetition, and number of evicted keys.
    pub(super) keys: u64,
    pub(super) evicted: u64,
    /// System time in seconds since 1970 at the start and the end of the repetition.
    pub(super) wall_s: (u64, u64),
}

impl LruClockCheck<'_> {
    /// Returns all warnings about the server's clock.
    pub(super) fn warnings(&self) -> Vec<Warning> {
        let policy = self.directive("maxmemory-policy").unwrap_or("noeviction");
        let lru = self.few_ticks(policy);
        let lfu = (PolicyKind::of(policy).family == Family::Lfu)
            .then(|| self.minute_crossed(policy))
            .flatten();
        let found = [(Kind::CoarseLruClock, lru), (Kind::LfuDecay, lfu)].into_iter();
        found
            .filter_map(|(kind, text)| about_keys(kind, self.variant, text))
            .collect()
    }

    fn few_ticks(&self, policy: &str) -> Option<String> {
        let resolution_ms: f64 = self
            .directive("lru-clock-resolution")
            .and_then(|text| text.parse().ok())
            .unwrap_or(1e3);
        let turnover = Turnover {
            span_s: self.span.as_secs_f64(),
            keys: self.keys,
            evicted: self.evicted,
        };
        let finding = turnover.coarse_clock(policy, resolution_ms)?;
        let cure = if self.is_virtual {
            "Lower the rate of the virtual clock, as in `target: { embedded: { nominal_rate: 100/s } }`, so that more time passes \
             per request"
        } else {
            "Lower the `rate` or give the server more memory, so that an unused key stays for several seconds. In a workload \
             with several phases, `settle: 1200ms` pauses between them, so that the server can tell their keys apart"
        };
        Some(format!("{finding}. {cure}"))
    }

    fn minute_crossed(&self, policy: &str) -> Option<String> {
        let decay_minutes = self.directive("lfu-decay-time");
        let decay_minutes = decay_minutes.map_or(1, |text| text.parse().unwrap_or(1));
        let minutes = self.wall_s.1 / 60 - self.wall_s.0 / 60;
        let decays = decay_minutes > 0 && minutes >= decay_minutes;
        (decays && !self.is_virtual).then(|| {
            format!(
                "another run may keep other keys. \
                 {policy} lowers the access counters of keys with time (see `lfu-decay-time`). This happened during the run. \
                 Write `repeat: 5` to see how much the results vary, or turn this off with the \
                 server directive `lfu-decay-time: 0`"
            )
        })
    }

    fn directive(&self, name: &str) -> Option<&str> {
        self.directives
            .iter()
            .rfind(|directive| directive.name == name)
            .map(|directive| directive.value.as_str())
    }
}

/// Warns that the server did not track all accesses to its keys. Redis and Valkey do not update access times and
/// counters while a child process saves the keys, because the changed memory would have to be copied.
pub(super) fn saved(before: &[Info], after: &[Info]) -> Option<String> {
    let is_saving = |info: &Info| {
        ["rdb_bgsave_in_progress", "aof_rewrite_in_progress"]
            .iter()
            .any(|name| info.count(name) > 0)
    };
    let counts_accesses = |info: &Info| {
        let policy = info.text("maxmemory_policy");
        // The embedded server saves without a child process, so it always tracks accesses.
        policy.contains("-l") && !info.has_field("cachebench_version")
    };
    let mut nodes = before.iter().zip(after);
    let (_, told) = nodes.find(|(before, after)| {
        let differs = |name| after.count(name) != before.count(name);
        counts_accesses(after)
            && differs("evicted_keys")
            && (is_saving(before) || is_saving(after) || differs("total_forks"))
    })?;
    Some(format!(
        "the server saved its keys during the run (BGSAVE, BGREWRITEAOF or a new replica). Meanwhile it did not track \
         accesses, so {} may have evicted keys that were in use. Run the workload again when the server is not saving, or turn \
         saving off with `save \"\"` and `appendonly no` in the server's configuration, \
             after which a restart loses its data",
        told.text("maxmemory_policy")
    ))
}

/// Warns if the calibrated `maxmemory` setting has room for another number of keys than wanted. A larger difference
/// than the plan accepts is an error instead.
pub(super) fn calibration(plan: &Plan, wanted: u64, found: Calibration) -> Option<String> {
    let is_off = maxmemory::missed(wanted, found) > OFF && found.is_full;
    is_off.then(|| maxmemory::explanation(plan)(wanted, found))
}

/// Explains why no memory limit of memcached gives exactly the wanted number of keys.
pub(super) fn missed_by_pages(wanted: u64, found: Calibration) -> String {
    let pages = (found.maxmemory_bytes / PAGE_BYTES).max(1);
    if pages == PAGES_MIN && found.fitting_keys > wanted {
        return format!(
            "the size of the cache is not \
         `capacity: {{ keys: {wanted} }}`: memcached takes at least two pages of 1 MiB, and one for each size class of the values, \
             so even its lowest limit has room for {} keys or more. Use more keys and a larger `capacity`, or larger values of one size",
            format::count(found.fitting_keys),
        );
    }
    format!(
        "the size of the cache is not \
         `capacity: {{ keys: {wanted} }}`: memcached takes memory in pages of 1 MiB, and a page holds about {} of these \
         keys. The closest limit, {pages} MiB, has room for {} keys. For an exact `capacity`, write `keys: {}`",
        format::count(found.fitting_keys / pages),
        format::count(found.fitting_keys),
        found.fitting_keys,
    )
}

/// Explains why no `maxmemory` setting gives exactly the wanted number of keys.
pub(super) fn missed_capacity(wanted: u64, found: Calibration) -> String {
    let besides = besides(found.besides);
    let why = if besides.is_empty() {
        "hash tables grow in steps".to_owned()
    } else {
        format!("hash tables grow in steps, and `maxmemory` includes {besides}, which can vary")
    };
    format!(
        "the size of the cache is not \
         `capacity: {{ keys: {wanted} }}`: the closest `maxmemory`, {}, has room for {} keys, because {why}. For a smaller \
         difference, choose another number of keys or larger values",
        format::bytes(found.maxmemory_bytes as f64),
        format::count(found.fitting_keys),
    )
}

/// Warns if the number of keys in the full server differs from the wanted capacity. Samples after the last eviction are
/// ignored, because the workload may delete keys later.
pub(super) fn unexpected_key_count(
    wanted: u64,
    tolerance: f64,
    limit_bytes: u64,
    samples: &[Sample],
) -> Option<String> {
    // Evictions are counted from the start of the run. The server was full when their number reached its final value.
    let evicted_keys = samples.last()?.evicted_keys;
    let (earlier, later) = samples.split_at(
        samples
            .iter()
            .position(|sample| sample.evicted_keys == evicted_keys)?,
    );
    let full = later.first()?;
    // Keys can expire between that eviction and the sample. The cache had room for as many of them as fit into the free memory.
    let expired = full
        .expired_keys
        .saturating_sub(earlier.last().map_or(0, |sample| sample.expired_keys));
    let empty_bytes = earlier
        .first()
        .filter(|sample| sample.keys == 0)
        .map_or(0, |sample| sample.used_memory_bytes);
    let free_share = limit_bytes.saturating_sub(full.used_memory_bytes) as f64
        / limit_bytes.saturating_sub(empty_bytes).max(1) as f64;
    let with_room =
        (full.keys as f64 / (1.0 - free_share)).min(full.keys.saturating_add(expired) as f64);
    let stayed = full.keys.max(wanted.min(with_room as u64));
    let off = stayed.abs_diff(wanted) as f64 / wanted.max(1) as f64;
    (evicted_keys > 0 && off > tolerance.max(OFF)).then(|| {
        format!(
            "the server kept {} keys, but `capacity` asks for {} (±{}). The eviction policy may prefer small or large \
             values, or connection buffers may use a large part of `maxmemory`. Choose a larger `capacity` or values of equal \
             size; or, to accept the difference, write `tolerance: {:.0}%` next to `keys`",
            format::count(stayed),
            format::count(wanted),
            format::percent(tolerance.max(OFF)),
            (off * 100.0).ceil().min(100.0)
        )
    })
}

/// Warns about keys whose survival is unknown, because their cluster nodes were down.
pub(super) fn unread(variant: &str, survival: &SurvivalRecord) -> Option<Warning> {
    let SurvivalRecord {
        unread, written, ..
    } = survival;
    let text = format!(
        "{} of {} keys could not be looked up at the end, because their nodes were down; survival rates do not \
         include them. Add replicas, or make the last phase longer, so that the cluster can recover",
        format::count(*unread),
        format::count(unread + written),
    );
    about_keys(Kind::UnreadKeys, variant, (*unread > 0).then_some(text))
}

/// Lists what uses memory besides keys, such as connection buffers, in descending order of size.
fn besides(besides: MemoryOverhead) -> String {
    let mut parts = [
        (besides.backlog, "the replication backlog"),
        (besides.slots, "the hash slot index of cluster mode"),
        (besides.clients, "connection buffers"),
    ];
    parts.sort_by_key(|(bytes, _)| Reverse(*bytes));
    let parts = parts.iter().filter(|(bytes, _)| *bytes > 0);
    let parts: Vec<_> = parts
        .map(|(bytes, what)| format!("{} for {what}", format::bytes(*bytes as f64)))
        .collect();
    parts.join(", ")
}

/// Warns if a server with `empty_bytes` at its start has so little room that a few buffers evict all keys.
pub(super) fn no_room_for_keys(maxmemory_bytes: u64, empty_bytes: u64) -> Option<String> {
    const NEARLY_ALL: f64 = 0.8;
    (maxmemory_bytes > 0 && empty_bytes as f64 > NEARLY_ALL * maxmemory_bytes as f64).then(|| {
        format!(
            "raise `maxmemory`, or give the capacity in keys: without any key, this server needs {} of its {}",
            format::bytes(empty_bytes as f64),
            format::bytes(maxmemory_bytes as f64)
        )
    })
}

/// Warns if a large part of the memory limit is not available for keys.
pub(super) fn little_memory_for_keys(
    maxmemory_bytes: u64,
    found: MemoryOverhead,
) -> Option<String> {
    let total = found.total() as f64;
    let share = total / maxmemory_bytes.max(1) as f64;
    (maxmemory_bytes > 0 && share > BESIDES).then(|| {
        format!(
            "{:.0}% of `maxmemory` ({}) is not available for keys: {}. To give this server as much room for keys as \
             one that does not need this memory, raise `maxmemory` by {}",
            share * 100.0,
            format::bytes(maxmemory_bytes as f64),
            besides(found),
            format::bytes(total)
        )
    })
}

#[cfg(test)]
mod tests {
    use hdrhistogram::Histogram;

    use super::*;
    use crate::to_recording;
    use cachebench_model::recording::records::Latency;

    /// Returns the warnings for an open loop of ten seconds in which all requests have the given lateness and latency.
    fn open_loop(busy_s: f64, delayed_s: f64, lateness_ns: u64, latency_ns: u64) -> Vec<String> {
        let of = |ns| {
            let mut histogram = Histogram::<u64>::new(3).unwrap();
            histogram.record(ns).unwrap();
            Latency::of(&histogram)
        };
        let record = PhaseRecord {
            offered_rate: Some(1e3),
            client_threads: 1,
            client_cpu_s: busy_s + 2.0,
            client_spin_s: 2.0,
            client_delayed_s: delayed_s,
            lateness: Some(of(lateness_ns)),
            latency: of(latency_ns),
            ..to_recording::pause("mix", 0.0, 10.0)
        };
        texts(&record)
    }

    #[test]
    fn waiting_for_a_free_connection_is_told_if_it_is_common() {
        let told = |waited| {
            queued(&PhaseRecord {
                due: 1000,
                queued: waited,
                ..to_recording::pause("mix", 0.0, 10.0)
            })
        };
        assert_eq!(told(5), None);
        assert!(
            told(300)
                .unwrap()
                .starts_with("300 of 1,000 requests (30%) had to wait")
        );
    }

    /// The samples in this test were observed on redis-server when connections were opened after small keys had been
    /// written.
    #[test]
    fn keys_evicted_by_connection_buffers_cause_a_warning() {
        let sample = |(keys, evicted_keys)| Sample {
            at_s: 0.0,
            used_memory_bytes: 0,
            rss_bytes: 0,
            keys,
            evicted_keys,
            expired_keys: 0,
            hits: 0,
            misses: 0,
            cpu_s: 0.0,
        };
        let warned = |seen: &[(u64, u64)]| {
            let samples: Vec<_> = seen.iter().copied().map(sample).collect();
            unexpected_key_count(2000, 0.05, 0, &samples)
        };
        let filled = [(447, 0), (1765, 2235), (1985, 7209)];
        assert_eq!(warned(&filled), None);
        let text = warned(&[&filled[..], &[(1565, 7864), (1565, 7864)]].concat()).unwrap();
        assert!(text.contains("kept 1,565 keys"), "{text}");
        // On a busy machine, the first sample may be taken after all evictions.
        assert_eq!(warned(&[(1565, 7864); 2]), Some(text));
        // The workload deletes keys after the last eviction. This does not indicate a lack of memory.
        assert_eq!(warned(&[&filled[..], &[(3, 7209)]].concat()), None);
    }

    fn texts(record: &PhaseRecord) -> Vec<String> {
        let warnings = phase("run", record).into_iter();
        warnings.map(|warning| warning.text).collect()
    }

    #[test]
    fn a_closed_loop_limited_by_the_client_causes_a_warning() {
        let told = |elapsed_s| {
            let record = PhaseRecord {
                client_threads: 2,
                client_cpu_s: 1.8 * elapsed_s,
                ..to_recording::pause("mix", 0.0, elapsed_s)
            };
            texts(&record)
        };
        assert!(told(0.9).is_empty());
        assert!(
            told(1.1)[0].contains("90% busy") && told(1.1)[0].contains("limited the throughput")
        );
    }

    #[test]
    fn a_saturated_client_causes_a_warning() {
        assert!(open_loop(8.4, 0.3, 9_000, 100_000).is_empty());
        let told = open_loop(8.6, 0.0, 11_000, 100_000);
        assert_eq!(told.len(), 2, "{told:?}");
        assert!(told[0].contains("core was 86% busy"), "{told:?}");
        assert!(
            told[1].contains("requests 11 µs or more after")
                && told[1].contains("p50 latency is 100 µs"),
            "{told:?}"
        );
        assert!(told[1].ends_with("or lower the rate"), "{told:?}");
        let told = open_loop(1.0, 0.3, 11_000, 100_000);
        assert!(told[0].contains("core for 3.0% of the time"), "{told:?}");
    }

    #[test]
    fn a_few_late_requests_matter_only_if_they_change_the_tail() {
        let of = |usual_ns, slowest_ns| {
            let mut histogram = Histogram::<u64>::new(3).unwrap();
            histogram.record_n(usual_ns, 95).unwrap();
            histogram.record_n(slowest_ns, 5).unwrap();
            Latency::of(&histogram)
        };
        let told = [900_000, 200_000].map(|tail_ns| {
            late(&PhaseRecord {
                lateness: Some(of(1_000, 30_000)),
                latency: of(60_000, tail_ns),
                ..to_recording::pause("mix", 0.0, 10.0)
            })
        });
        assert_eq!(told[0], None);
        assert!(
            told[1]
                .as_ref()
                .unwrap()
                .contains("sent 1% of the requests 30 µs")
        );
    }

    fn clocked<'a>(
        directives: &'a [Directive],
        span_ms: u64,
        wall_s: (u64, u64),
    ) -> LruClockCheck<'a> {
        LruClockCheck {
            variant: "cell",
            directives,
            span: Duration::from_millis(span_ms),
            is_virtual: false,
            keys: 100,
            evicted: 50,
            wall_s,
        }
    }

    fn directive(name: &str, value: &str) -> Directive {
        Directive {
            name: name.to_owned(),
            value: value.to_owned(),
        }
    }

    #[test]
    fn a_run_within_one_clock_tick_causes_a_warning_for_lru() {
        let lru = [directive("maxmemory-policy", "allkeys-lru")];
        assert!(
            clocked(&lru, 1_500, (0, 1)).warnings()[0]
                .text
                .contains("settle")
        );
        assert!(clocked(&lru, 2_500, (0, 2)).warnings().is_empty());
        let fine = [
            directive("maxmemory-policy", "allkeys-lru"),
            directive("lru-clock-resolution", "10"),
        ];
        assert!(clocked(&fine, 100, (0, 0)).warnings().is_empty());
        // This cache is so small that all of its keys are replaced a hundred times in a minute, so the LRU clock is
        // still too coarse.
        let small = LruClockCheck {
            evicted: 10_000,
            ..clocked(&lru, 60_000, (0, 60))
        };
        assert!(
            small.warnings()[0]
                .text
                .contains("evicted after about 600 ms")
        );
        let exact = [directive("maxmemory-policy", "allkeys-lru-exact")];
        assert!(clocked(&exact, 100, (0, 0)).warnings().is_empty());
    }

    #[test]
    fn untracked_accesses_during_a_save_cause_a_warning() {
        let info = |policy: &str, evicted: u64, saving: u64, forks: u64| {
            Info::parse(&format!(
                "maxmemory_policy:{policy}\nevicted_keys:{evicted}\nrdb_bgsave_in_progress:{saving}\ntotal_forks:{forks}\n"
            ))
        };
        let told = |before, after| saved(&[before], &[after]);
        let began = || info("allkeys-lru", 0, 0, 3);
        assert_eq!(told(began(), info("allkeys-lru", 9, 0, 3)), None);
        assert_eq!(told(began(), info("allkeys-lru", 0, 0, 4)), None);
        assert_eq!(told(began(), info("allkeys-random", 9, 0, 4)), None);
        assert!(
            told(began(), info("allkeys-lru", 9, 0, 4))
                .unwrap()
                .contains("BGSAVE")
        );
        let saving = info("volatile-lfu", 0, 1, 3);
        assert!(told(saving, info("volatile-lfu", 9, 0, 3)).is_some());
    }

    #[test]
    fn a_run_across_a_minute_causes_a_warning_for_lfu() {
        let lfu = [directive("maxmemory-policy", "volatile-lfu")];
        assert!(
            clocked(&lfu, 5_000, (58, 62)).warnings()[0]
                .text
                .contains("lfu-decay-time: 0")
        );
        assert!(clocked(&lfu, 5_000, (61, 66)).warnings().is_empty());
        let steady = [
            directive("maxmemory-policy", "allkeys-lfu"),
            directive("lfu-decay-time", "0"),
        ];
        assert!(clocked(&steady, 5_000, (58, 62)).warnings().is_empty());
    }

    #[test]
    fn keys_that_expired_after_the_last_eviction_had_room() {
        let warning = |used_memory_bytes, expired_keys| {
            let sample = Sample {
                at_s: 1.0,
                used_memory_bytes,
                rss_bytes: 0,
                keys: 1600,
                evicted_keys: 50,
                expired_keys,
                hits: 0,
                misses: 0,
                cpu_s: 0.0,
            };
            unexpected_key_count(2000, 0.05, 200_000, &[sample])
        };
        assert_eq!(warning(160_000, 900), None);
        // Expiry explains nothing if the memory is full, or if no key has expired.
        for text in [warning(200_000, 900), warning(160_000, 0)] {
            assert!(text.unwrap().contains("kept 1,600 keys"));
        }
    }
}
