//! The notes about the sources of a plan: what they do not show, and what was assumed to explain them.

use super::evidence::{SizesFrom, Sources};
use super::fitted::{Fitted, MISFIT_NOTED};
use super::pattern_names::names;
use super::reading::{Attempt, Reader};
use super::today::Today;
use crate::advice::{Advice, ServerKind};
use crate::chance::FIGURE_ERROR_MAX;
use crate::popularity::ASSUMED_HOTTEST;
use crate::sample::capture::{Capture, unreached_replicas};
use crate::sample::watch::record::Watch;
use cachebench_formulas::key_growth::KeyGrowth;
use cachebench_model::server_memory::unmeasured;
use cachebench_model::stats::format;
use cachebench_simulator::scaled_model::can_simulate;

/// What the user should know besides the figures, as complete sentences.
#[derive(Debug, Clone, Default)]
pub struct Notes {
    /// What must be said before any answer, because it can make that wrong.
    pub caveats: Vec<String>,
    pub doubts: Vec<Doubt>,
    pub sources: Vec<String>,
    /// About bursts and peak hours that exceed the modelled request rate.
    pub peaks: Vec<String>,
    /// What only concerns an order for more traffic.
    pub(crate) order: Vec<String>,
    pub(crate) is_guess: bool,
}

/// Why the model is not proven well enough to call an order enough, and what would settle that. Both are parts of a sentence.
#[derive(Debug, Clone)]
pub struct Doubt {
    pub why: String,
    pub remedy: &'static str,
    /// Whether it concerns only the misses, and not what must fit into the memory.
    pub(crate) is_about_misses: bool,
}

pub const SIMULATE_SALE: &str =
    "write the sale as a workload, and check this size with `cachebench simulate`";

impl Doubt {
    pub fn new(why: &str, remedy: &'static str) -> Self {
        Self {
            why: why.to_owned(),
            remedy,
            is_about_misses: false,
        }
    }

    pub(crate) fn about_misses(why: &str) -> Self {
        let remedy = "measure the database's load in the application's own load test, with a cache of this size";
        Self {
            is_about_misses: true,
            ..Self::new(why, remedy)
        }
    }
}

impl Notes {
    /// Notes that the sources do not show the traffic that has stored today's keys.
    pub fn admit_guess(&mut self, caveat: String, doubt: &str) {
        self.caveats.push(caveat);
        self.doubts
            .push(Doubt::new(doubt, "capture the server again"));
        self.is_guess = true;
    }
}

pub(crate) fn caveats(sources: &Sources<'_>, is_watched: bool) -> Vec<String> {
    if sources.log.is_some_and(|log| {
        !log.is_of_server && !log.is_steady && log.keys.iter().all(|key| key.requests <= 1)
    }) {
        return vec![format!(
            "Do not rely on this: no key occurs twice in the source, so it may be a list of keys and not traffic. Record the \
             server with {}.",
            Advice::Log.text(sources.server_kind())
        )];
    }
    let rough = (sources.log.is_none() && !sources.has_idle_times() && !is_watched)
        .then(|| "This is a rough estimate: without idle times and without a log, nothing shows which keys are popular. Add a log from \
         `cachebench capture --with-log` or from `cachebench record`.".to_owned());
    let unreached = sources
        .capture
        .and_then(|capture| unreached_replicas(&capture.unreached_replicas));
    let changed = sources
        .capture
        .filter(|_| !is_watched)
        .and_then(|capture| {
            capture.log_cost?.slowdown()?;
            Some(format!(
                "The traffic fell during the log, so today's hit ratio is only that of the {} after it, and may not be typical.",
                format::long_seconds(capture.activity.as_ref()?.seconds.round())
            ))
        });
    let starved = sources
        .capture
        .and_then(|capture| capture.slabs.as_ref()?.starved())
        .map(|starved| {
            format!(
                "Do not rely on this prediction: slab class {} is starved, so a few more pages for it may give far more; see `cachebench report`.",
                starved.class.id
            )
        });
    [
        unreached,
        starved,
        sources.capture.and_then(other_memory),
        unknown_policy(sources),
        changed,
        rough,
    ]
    .into_iter()
    .flatten()
    .collect()
}

pub(crate) fn source_notes(reader: &Reader<'_>, attempt: &Attempt, fitted: &Fitted) -> Vec<String> {
    let sources = reader.sources;
    let remarks = sources
        .capture
        .iter()
        .flat_map(|one| one.sample.all_remarks().cloned());
    let own = [
        part_of_cluster("RDB files contain", sources.coverage()),
        part_of_cluster("logs contain", reader.log.map_or(1.0, |log| log.coverage)),
        quiet_log(reader),
        written(reader, fitted),
        scheduled(reader),
        unexplained(fitted),
        repeated_misses(fitted),
        stale_hits(fitted),
        unsampled(
            fitted,
            sources.capture.map_or(0, |one| one.large_key_bytes()),
        ),
        missing_fields(fitted),
        misfit(reader, attempt),
        only_sizes(reader, attempt),
        sliding_catalogue(reader),
        short_log(reader, attempt),
        other_server(reader, fitted),
        // A dump has this among its remarks.
        sources
            .capture
            .filter(|one| !one.is_dump())
            .and_then(|one| match one.slabs {
                Some(_) => Some(
                    "The model has one LRU list, while memcached evicts within each slab class."
                        .to_owned(),
                ),
                None => unmeasured(&one.sample.server),
            }),
        partial_collections(reader, fitted),
        only_sample(reader, attempt),
    ];
    remarks
        .chain(own.into_iter().flatten())
        .chain(other_sizes(reader))
        .collect()
}

/// Says why the log would make a plan from the sample worse.
pub(crate) fn flaw_of_log(sources: &Sources<'_>, traffic_factor: f64) -> Option<String> {
    let log = sources.log.filter(|_| sources.capture.is_some())?;
    if let Some(slowdown) = sources.capture?.log_cost.and_then(|cost| cost.slowdown()) {
        return Some(slowdown);
    }
    if log.check_length(traffic_factor).is_err() {
        return Some("has too few requests".to_owned());
    }
    let share = Today::new(sources, Some(log)).ok()?.logged_share(sources)?;
    Some(format!(
        "has only {} of the reads per second that the server counted, so it lacks some nodes or is from a quieter time",
        format::percent(share)
    ))
}

pub(crate) const SCHEDULED_WRITES: &str = "the idle times do not tell a job's writes from reads";

pub(super) fn doubts(reader: &Reader<'_>, fitted: &Fitted) -> Vec<Doubt> {
    let mut schedules = reader
        .patterns
        .iter()
        .filter_map(|pattern| pattern.logged?.schedule);
    let mut doubts = Vec::new();
    if fitted.has_unexplained_stores() {
        let why = "today's misses do not explain all keys that are stored";
        doubts.push(Doubt::about_misses(why));
    }
    if schedules.any(|schedule| !schedule.covers_pattern) {
        doubts.push(Doubt::about_misses(SCHEDULED_WRITES));
    }
    if reader.sources.capture.is_some_and(refuses_writes) {
        doubts.push(Doubt::new(
            "today's server refuses writes, which hides the keys that it lacks",
            "raise `maxmemory` until the server accepts all writes, and capture it again",
        ));
    }
    doubts
}

fn refuses_writes(capture: &Capture) -> bool {
    let mut masters = capture
        .activity
        .iter()
        .flat_map(|activity| &activity.masters);
    masters.any(|master| master.refuses_writes(&capture.sample.maxmemory_policy))
        || capture
            .watch
            .as_ref()
            .is_some_and(Watch::has_refused_writes)
}

fn scheduled(reader: &Reader<'_>) -> Option<String> {
    let (name, schedule) = reader
        .patterns
        .iter()
        .find_map(|pattern| Some((&pattern.name, pattern.logged?.schedule?)))?;
    Some(format!(
        "A job seems to write keys `{name}` every {}. The model does not let these writes grow with the traffic.",
        format::seconds(schedule.period_s.round())
    ))
}

pub(crate) fn peak_notes(fitted: &Fitted) -> Vec<String> {
    let notes = [
        busier_hour(fitted),
        bursts(fitted),
        miss_bursts(fitted),
        job(fitted),
    ];
    notes.into_iter().flatten().collect()
}

fn unknown_policy(sources: &Sources<'_>) -> Option<String> {
    let policy = sources.policy()?;
    (!can_simulate(&policy)).then(|| {
        format!(
            "cachebench does not know the server's policy `{}`, so it cannot tell what other sizes give with it. The figures are for the policies that they name.",
            policy.0
        )
    })
}

fn other_sizes(reader: &Reader<'_>) -> Vec<String> {
    let sources = reader.sources;
    let stored = reader.patterns.iter().filter(|one| one.usage.stores > 0.0);
    let notes = stored.filter_map(|one| {
        let origin = match (one.sizes_from, sources.sizes.is_some()) {
            (SizesFrom::Sample, _) if !sources.given.unshown.value_bytes.is_empty() => {
                "the sampled sizes instead of the workload's `values`"
            }
            (SizesFrom::Sample, _) | (SizesFrom::Requests, false) => return None,
            (SizesFrom::Requests, true) => {
                "the sizes in their requests, because the file of `--sizes` has too few of them"
            }
            (SizesFrom::Workload, _) => {
                "the sizes of the workload's `values`, because no other source shows theirs"
            }
            (SizesFrom::OtherKeys, true) => {
                "the sizes of all keys in the file of `--sizes`, which has none of them"
            }
            (SizesFrom::OtherKeys, false) => {
                "the sizes of the pattern with the most keys, because no source shows theirs"
            }
        };
        Some(format!(
            "The keys `{}` get {origin}: {} on average.",
            one.name,
            format::bytes(one.shape.memory_bytes)
        ))
    });
    notes.collect()
}

fn part_of_cluster(files_contain: &str, share: f64) -> Option<String> {
    (share < 1.0).then(|| {
        format!(
            "The {files_contain} only {} of the hash slots, so they come from some nodes of a cluster. The model is for the \
             whole cluster and assumes that the other nodes are similar; `--rate` and `--maxmemory` mean all masters together. \
             Give the files of all masters for a better answer.",
            format::percent((share * 100.0).round() / 100.0)
        )
    })
}

fn busier_hour(fitted: &Fitted) -> Option<String> {
    let (hours, traffic) = fitted.day.busiest(fitted.age_s);
    // The traffic of both hours is uncertain.
    (traffic > fitted.today.busier.max(1.0) * (1.0 + FIGURE_ERROR_MAX).powi(2))
        .then(|| format!("The ages of the keys show about {traffic:.1} times the traffic {hours} h before the capture, but the model \
             describes the time of the capture. To cover the busiest hour, capture then, or give its rate with `--rate`."))
}

fn quiet_log(reader: &Reader<'_>) -> Option<String> {
    Some(format!(
        "The log has only {} of the reads per second that the server counted. The model assumes that it is from a quieter \
         time, and uses the server's rate. If the log lacks some nodes instead, the sizes are too small: give the logs of \
         all masters.",
        format::percent(reader.today.logged_share(reader.sources)?)
    ))
}

fn written(reader: &Reader<'_>, fitted: &Fitted) -> Option<String> {
    let hit_ratio = format::percent(fitted.today.hit_ratio?);
    let advice = reader.log.map_or(
        format!(
            " Check the hit ratio, or {}.",
            Advice::LogWithSample.text(fitted.server_kind)
        ),
        |_| String::new(),
    );
    if fitted.has_unexplained_stores() {
        return Some(format!(
            "The hit ratio of {hit_ratio} explains only {} of the keys that are stored. The model assumes that the others are \
             written without a miss.{advice}",
            format::percent(fitted.missed_share)
        ));
    }
    let is_protected = reader
        .sources
        .policy()
        .is_some_and(|policy| !policy.evicts_all());
    (fitted.reading.has_fixed_keys && !is_protected)
        .then(|| format!("Misses at a hit ratio of {hit_ratio} do not explain the keys without a TTL. The model assumes that they were loaded in \
             advance, and that their number stays.{advice}"))
}

fn unexplained(fitted: &Fitted) -> Option<String> {
    let share = fitted.other_misses.median() / fitted.today.misses_per_s()?;
    let source = match fitted.server_kind {
        ServerKind::Redis => "a trace of `cachebench record`",
        ServerKind::Memcached => "`cachebench report` of a log",
    };
    (share > FIGURE_ERROR_MAX).then(|| {
        format!(
            "No key is stored after {} of today's misses. The model treats them as reads of keys that were deleted or \
             are never stored, which miss at any cache size and grow with the traffic. Check the hit ratio; {source} \
             shows which keys miss.",
            format::percent((share.min(1.0) * 100.0).round() / 100.0)
        )
    })
}

fn repeated_misses(fitted: &Fitted) -> Option<String> {
    let names = names(fitted, |_, one| one.costs.misses.round() > 1.0)?;
    Some(format!(
        "The reads of {names} look for a missing key a second time before it is stored. The hit ratio counts that miss, as {} \
         does, but the database gets no further request.",
        fitted.server_kind.counters()
    ))
}

fn stale_hits(fitted: &Fitted) -> Option<String> {
    let stale = fitted
        .patterns
        .iter()
        .map(|one| (&one.name, one.population.grid.usage.stale_s));
    let stale = stale
        .filter(|(_, stale_s)| stale_s.is_finite())
        .map(|(name, stale_s)| format!("`{name}` after {}", format::seconds(stale_s)));
    let stale = Vec::from_iter(stale);
    (!stale.is_empty()).then(|| {
        format!(
            "Hits cost queries too, because the application refills old values: {}.",
            stale.join(", ")
        )
    })
}

fn bursts(fitted: &Fitted) -> Option<String> {
    let burst = fitted.today.burst;
    (burst > 1.0).then(|| format!("The traffic has bursts with {burst:.2} times its usual rate. `plan` gives the load on the database and the nodes \
             during a burst; generated workloads have no bursts."))
}

fn miss_bursts(fitted: &Fitted) -> Option<String> {
    let burst = fitted.today.miss_burst;
    (burst > 1.0).then(|| format!("The misses come in bursts with {burst:.1} times their usual rate, as when keys expire or are deleted \
             together. The upper end of the database's load includes them."))
}

fn job(fitted: &Fitted) -> Option<String> {
    let per_s = fitted.today.job.reads_per_s;
    (per_s > 0.0).then(|| {
        format!(
            "Once, the traffic had {} more reads per second. `plan` takes them for a job, and adds them once to the requests and to \
             the upper end of the database's load. If visitors caused them, give that time's requests with `--rate`.",
            format::estimated_count(per_s)
        )
    })
}

/// Freeing memory that holds no keys is cheaper than buying more.
fn other_memory(capture: &crate::sample::capture::Capture) -> Option<String> {
    // The waste in the pages of memcached is no fixed amount.
    let memory = capture
        .memory
        .as_ref()
        .filter(|_| capture.slabs.is_none())?;
    let reducible = memory.parts.iter().filter(|part| part.0.advice().is_some());
    let (used_for, bytes) = reducible.max_by_key(|part| part.1).filter(|part| {
        part.1 > (memory.used_bytes / 4).max(memory.nodes.saturating_mul(USUAL_BUFFER_BYTES))
    })?;
    Some(format!(
        "Of {} in use, {} is in {}, not in keys. The prediction assumes that this stays so; `cachebench report` says how to free it.",
        format::bytes(memory.used_bytes as f64),
        format::bytes(*bytes as f64),
        used_for.name()
    ))
}

/// Redis's default backlog, or the buffers of a hundred clients, take no more.
const USUAL_BUFFER_BYTES: u64 = 2 << 20;

fn unsampled(fitted: &Fitted, found_bytes: u64) -> Option<String> {
    if fitted.unsampled_bytes > 0.0 && found_bytes as f64 > fitted.unsampled_bytes / 2.0 {
        return Some(format!(
            "A few large keys have {} of the memory, and the model assumes that they do not grow; `cachebench report` lists them.",
            format::bytes(found_bytes as f64)
        ));
    }
    (fitted.unsampled_bytes > 0.0).then(|| {
        format!(
            "The sampled keys do not explain {} of the server's memory. The model attributes it to a few large keys that do not \
             grow; to find them, {}.", format::bytes(fitted.unsampled_bytes), Advice::FindLargeKeys.text(fitted.server_kind)
        )
    })
}

/// Only the refills in a log show whether a read of a hash has found its field.
fn missing_fields(fitted: &Fitted) -> Option<String> {
    let names = names(fitted, |_, one| {
        one.shape.value_type == "hash"
            && one.options.growth != KeyGrowth::PerVisitor
            && one.fixed.is_none()
            && one.costs.missing_per_s == 0.0
    })?;
    Some(format!(
        "Like INFO, the model counts a read of the hashes {names} as a hit if only its field is missing. If their fields are cached \
         one by one, the database gets more requests than planned, possibly several times as many."
    ))
}

fn misfit(reader: &Reader<'_>, attempt: &Attempt) -> Option<String> {
    let (misfit, place) = attempt.misfit;
    let name = &reader.patterns.get(place)?.name;
    // A long log shows even small differences from the model, which change nothing.
    let limit = if reader.log.is_some() {
        4.0 * MISFIT_NOTED
    } else {
        MISFIT_NOTED
    };
    (misfit > limit).then(|| format!("The model describes the keys `{name}` only roughly, so the intervals are wider. This happens if the traffic changed \
             during the recording, or if the keys have very different TTLs."))
}

/// A further sentence that advises a capture with a log for this `purpose`, unless that is what a memcached has given.
fn record_both(purpose: &str, sources: &Sources<'_>) -> String {
    let kind = sources.server_kind();
    let logs = sources.capture.and_then(|capture| capture.logs.as_ref());
    if kind == ServerKind::Memcached && logs.is_some_and(|logs| !logs.is_empty()) {
        String::new()
    } else {
        format!(" {purpose}, {}.", Advice::LogWithSample.text(kind))
    }
}

fn only_sizes(reader: &Reader<'_>, attempt: &Attempt) -> Option<String> {
    let is_of_server = reader.log.is_some_and(|log| log.is_of_server);
    let shows_more = reader.sources.has_idle_times() || reader.sources.residence_s().is_some();
    if !is_of_server || !shows_more || attempt.reading.uses_sample {
        return None;
    }
    let why = match reader.today.other_traffic(reader.sources) {
        Some(counted) => format!(
            "The log has {} reads per second, but the server counted {} during the sample",
            format::estimated_count(reader.today.reads_per_s),
            format::estimated_count(counted)
        ),
        None => "The idle times of the sample do not agree with the log".to_owned(),
    };
    Some(format!(
        "{why}, so only the sizes of the sampled keys are used.{}",
        record_both("To use all of it", reader.sources)
    ))
}

fn sliding_catalogue(reader: &Reader<'_>) -> Option<String> {
    let mut sliding = reader
        .patterns
        .iter()
        .filter(|one| one.logged.is_none() && one.usage.renews > 0.0);
    let pattern =
        sliding.find(|one| one.options.growth == KeyGrowth::Same && one.idle_s.len() > 100)?;
    reader.sources.is_dump.then(|| {
        format!(
            "None of the keys `{}` was read after its TTL was set. Either every read restarts the TTL, as the model assumes, or the \
             RDB file is that of a replica that serves no reads; then use the file of its master.",
            pattern.name
        )
    })
}

fn short_log(reader: &Reader<'_>, attempt: &Attempt) -> Option<String> {
    let log = reader
        .log
        .filter(|log| log.is_of_server && !attempt.reading.uses_sample)?;
    let mut expiring = reader
        .patterns
        .iter()
        .filter(|one| one.usage.ttl_s.is_finite());
    let pattern = expiring.find(|one| one.usage.ttl_s > 5.0 * log.seconds)?;
    Some(format!(
        "The log is much shorter than the TTL of `{}`, so it hardly shows how many keys a large cache holds.{}",
        pattern.name,
        record_both("For a better answer", reader.sources)
    ))
}

fn other_server(reader: &Reader<'_>, fitted: &Fitted) -> Option<String> {
    let capture = reader.sources.sized()?;
    let is_guessed = |name: &String| {
        let kind = capture.kinds.get(name);
        kind.is_some_and(|kind| {
            !matches!(kind.value_type.as_str(), "" | "string") && kind.elements == 0
        })
    };
    let pattern = fitted.patterns.iter().find(|one| is_guessed(&one.name))?;
    (capture.server()? != fitted.server).then(|| {
        format!(
            "The sample is from {}, and does not show how many elements collections such as `{}` have. For their memory on {}, that \
             number is estimated from their memory and encoding. An RDB file shows it.",
            capture.sample.server,
            pattern.name,
            fitted.server.name()
        )
    })
}

fn partial_collections(reader: &Reader<'_>, fitted: &Fitted) -> Option<String> {
    let mut patterns = fitted
        .patterns
        .iter()
        .filter(|_| reader.sources.sized().is_none());
    let pattern = patterns.find(|one| !matches!(one.shape.value_type.as_str(), "" | "string"))?;
    Some(format!(
        "Of collections such as `{}`, the log shows only the elements that were written while it lasted, so they may need more \
         memory. Add a sample of their sizes: `cachebench capture redis://HOST --out keys.json`.",
        pattern.name
    ))
}

fn only_sample(reader: &Reader<'_>, attempt: &Attempt) -> Option<String> {
    let larger = match attempt.reading.evicts {
        true => " It also says little about caches with more than twice today's keys.",
        false => "",
    };
    let is_watched = reader
        .sources
        .capture
        .is_some_and(|capture| capture.watch.is_some());
    (reader.log.is_none() && !is_watched).then(|| {
        format!(
            "A sample of keys does not show whether visitors repeat their own requests, which would lower the hit ratio. The \
             most popular key is assumed to get {} of the requests.{larger} To measure both, add a log with {}.",
            format::percent(ASSUMED_HOTTEST),
            Advice::Log.text(reader.sources.server_kind())
        )
    })
}
