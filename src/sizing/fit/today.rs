//! Today's traffic as the server and the user state it, and the figures that cannot all be true.

use thiserror::Error;

use super::evidence::{Given, Known, Sources};
use super::sampled_keys::check_rate;
use crate::advice::{Advice, ServerKind};
use crate::error::SizingError;
use crate::log::Log;
use crate::log::bursts::{Job, Peaks};
use crate::sample::capture::Activity;
use cachebench_model::stats::format;

/// The time over which figures count as measured if no source says it.
const MEASURED_S: f64 = 60.0;
/// A log and a sample show the same traffic if their reads per second differ by less than this factor.
const SAME_TRAFFIC: f64 = 1.5;
/// The computed memory of an RDB file's keys may exceed `maxmemory` by this factor.
const MEMORY_ERROR: f64 = 1.5;
/// Number of sampled keys from which the rate of recent accesses is computed.
const RECENT_KEYS: usize = 400;
/// If reads hit, more different keys are used per second than are missed, at least by this factor.
const REUSE_MIN: f64 = 1.12;

/// Why there is no order: the sources contradict each other.
#[derive(Debug, Clone, PartialEq, Error)]
pub enum Disagreement {
    #[error(
        "the keys need {}, but `maxmemory` is given as {}; give the sum of `maxmemory` on all masters, as `{}` shows it",
        format::bytes(*keys_bytes),
        format::bytes(*limit_bytes),
        server_kind.counters()
    )]
    AboveLimit {
        keys_bytes: f64,
        limit_bytes: f64,
        server_kind: ServerKind,
    },
    #[error(
        "MONITOR has overloaded a server during the capture, and its clients sent only {} of the commands that they had sent \
         before, so neither the log nor the sample shows the usual traffic; capture again without `--with-log`",
        format::percent(*share)
    )]
    SlowedDown { share: f64 },
    #[error(
        "the idle times in the RDB file do not show the hits: only {} different keys are used per second, and a hit ratio of {} \
         means {} misses per second. The file of a replica that serves no reads looks like this. Check `--rate` and \
         `--hit-ratio`, and use the file of a master, or sample it with `cachebench capture redis://HOST`",
        format::estimated_count(*used_per_s),
        format::percent(*hit_ratio),
        format::estimated_count(*misses_per_s)
    )]
    NoReuse {
        used_per_s: f64,
        hit_ratio: f64,
        misses_per_s: f64,
    },
    #[error(
        "a hit ratio of {} means {} misses per second, but the idle times and TTLs show that about {} keys are stored per second. \
         Check the hit ratio and the rate. If most keys are written without a miss, {}",
        format::percent(*hit_ratio),
        format::estimated_count(*misses_per_s),
        format::estimated_count(*stored_per_s),
        Advice::LogWithSample.text(*server_kind)
    )]
    TooFewMisses {
        hit_ratio: f64,
        misses_per_s: f64,
        stored_per_s: f64,
        server_kind: ServerKind,
    },
}

/// Today's traffic.
#[derive(Debug, Clone, Default)]
pub(crate) struct Today {
    /// Reads per second while the sources were recorded.
    pub(crate) reads_per_s: f64,
    /// The misses that the server counts beyond those of the model, as far as a log shows them.
    pub(crate) further_misses_per_s: f64,
    /// The requests at the busiest time, and how many times as many these are as during the recording.
    pub(crate) requests_per_s: f64,
    pub(crate) busier: f64,
    /// Whether the user has given that rate.
    pub(crate) is_rate_given: bool,
    /// How many times those requests come in bursts.
    pub(crate) burst: f64,
    /// See [`Peaks`].
    pub(crate) miss_burst: f64,
    pub(crate) visitors_share: f64,
    pub(crate) job: Job,
    /// The hit ratio that the server has counted or the user has given.
    pub(crate) hit_ratio: Option<f64>,
    /// The time over which it was measured.
    pub(crate) seconds: f64,
    /// Evicted and expired keys per second, if they were counted together with the hit ratio.
    pub(crate) removed_per_s: Option<f64>,
}

/// The server's counters also show the writes, with the refills. A given rate includes the writes already.
fn requests_per_read(sources: &Sources<'_>) -> Option<f64> {
    if sources.given.requests_per_s.is_some() {
        return None;
    }
    let capture = sources.capture?;
    let commands = capture.commands_per_s? / capture.sample.reads_per_s?;
    commands.is_finite().then(|| commands.max(1.0))
}

impl Today {
    /// `log` is that of the sources at the given rate.
    pub(crate) fn new(sources: &Sources<'_>, log: Option<&Log>) -> Result<Self, SizingError> {
        let is_rate = |rate: &f64| rate.is_finite() && *rate > 0.0;
        let given = sources.given.requests_per_s.filter(is_rate);
        let sample = sources.capture.map(|one| &one.sample);
        let is_ratio = |ratio: &f64| (0.0..=1.0).contains(ratio);
        let counted_ratio = sample.and_then(|sample| sample.hit_ratio).filter(is_ratio);
        let counted = counted_reads(sources).filter(is_rate);
        let is_counted = counted_ratio.is_some() && sources.given.hit_ratio.is_none();
        let activity = sources.capture.and_then(|one| one.activity.as_ref());
        let (reads_per_s, recorded, peaks) = match log {
            Some(log) if log.has_rate || given.is_some() => (
                log.per_s(log.reads()),
                log.per_s(log.requests as f64),
                if log.has_times {
                    log.peaks
                } else {
                    log.peaks.without_bursts()
                },
            ),
            Some(_) => return Err(SizingError::NoRate),
            None => {
                let reads = counted.filter(|_| is_counted).or(given).or(counted);
                let reads = reads.ok_or(SizingError::NoRate)?;
                (
                    reads,
                    reads * requests_per_read(sources).unwrap_or(1.0),
                    activity.map_or(Peaks::EVEN, |one| Peaks::of(&one.reads_by_second, &[])),
                )
            }
        };
        if let (None, Some(capture)) = (log, sources.capture)
            && capture.watch.is_none()
        {
            let lowest = given.unwrap_or(reads_per_s).min(reads_per_s);
            check_rate(&capture.sample, sources.sampled_share(), lowest)?;
        }
        let removed = |activity: &Activity| activity.evicted_per_s + activity.expired_per_s;
        let further = |log: &Log| {
            log.patterns
                .iter()
                .map(|one| log.costs(one).further_misses_per_s())
                .sum()
        };
        // MONITOR slows a server down, and all its rates with it.
        let slower = counted.map(|counted| reads_per_s / counted / sources.coverage());
        let requests_per_s = given.unwrap_or(recorded * peaks.minute);
        Ok(Self {
            reads_per_s,
            further_misses_per_s: log.map_or(0.0, further),
            burst: peaks.burst,
            // A given rate is that of the visitors alone.
            visitors_share: given.map_or(peaks.visitors_share, |_| 1.0),
            miss_burst: peaks.miss_burst,
            job: peaks.job,
            is_rate_given: sources.given.requests_per_s.is_some(),
            requests_per_s,
            busier: requests_per_s / recorded,
            hit_ratio: sources.given.hit_ratio.or(counted_ratio),
            seconds: activity
                .map(|one| one.seconds)
                .filter(is_rate)
                .unwrap_or(MEASURED_S),
            removed_per_s: activity
                .filter(|_| is_counted)
                .zip(slower)
                .map(|(one, slower)| removed(one) * slower)
                .filter(|rate| *rate >= 0.0),
        })
    }

    /// The traffic of a workload with these rates.
    pub(super) fn stated(given: &Given, reads_per_s: f64, requests_per_s: f64) -> Self {
        let busiest_per_s = given.requests_per_s.unwrap_or(requests_per_s);
        Self {
            reads_per_s,
            requests_per_s: busiest_per_s,
            busier: busiest_per_s / requests_per_s,
            is_rate_given: given.requests_per_s.is_some(),
            burst: 1.0,
            miss_burst: 1.0,
            visitors_share: 1.0,
            seconds: MEASURED_S,
            ..Self::default()
        }
    }

    /// The highest load of the database, if the visitors usually cause so many `queries_per_s` with this `miss_ratio`. A job misses at
    /// least as often as they do.
    pub(crate) fn peak_queries_per_s(&self, queries_per_s: f64, miss_ratio: f64) -> f64 {
        queries_per_s * self.miss_burst
            + self
                .job
                .queries_per_s
                .max(self.job.reads_per_s * miss_ratio)
    }

    /// The misses that the model has to explain.
    pub(crate) fn misses_per_s(&self) -> Option<f64> {
        Some(((1.0 - self.hit_ratio?) * self.reads_per_s - self.further_misses_per_s).max(0.0))
    }

    /// Returns the reads per second during the sample, if they differ so much from those of the log that the two show different
    /// traffic.
    pub(crate) fn other_traffic(&self, sources: &Sources<'_>) -> Option<f64> {
        let counted = counted_reads(sources).filter(|_| sources.log.is_some())?;

        let is_same = (1.0 / SAME_TRAFFIC..SAME_TRAFFIC).contains(&(counted / self.reads_per_s));
        (!is_same).then_some(counted)
    }

    /// Returns the log's share of the counted reads, if it clearly lacks some and no option says why.
    pub(crate) fn logged_share(&self, sources: &Sources<'_>) -> Option<f64> {
        let may_differ = sources.given.requests_per_s.is_some();
        Some(self.reads_per_s / self.other_traffic(sources)?)
            .filter(|share| *share < 1.0 && !may_differ)
    }

    /// Takes a log with too few reads for one from a quieter time.
    pub(crate) fn at_least_as_counted(mut self, sources: &Sources<'_>) -> Self {
        let share = self.logged_share(sources).unwrap_or(1.0);
        self.requests_per_s /= share;
        self.busier /= share;
        self
    }

    /// Returns a contradiction that shows without a model.
    pub(crate) fn contradiction(
        &self,
        sources: &Sources<'_>,
        patterns: &[Known<'_>],
    ) -> Option<Disagreement> {
        let activity = sources.capture.and_then(|one| one.activity.as_ref());
        if let Some(share) = activity.and_then(|one| one.slowed_to) {
            return Some(Disagreement::SlowedDown { share });
        }
        let keys_bytes: f64 = patterns.iter().map(|one| one.keys * one.bytes_today).sum();
        let limit_bytes = sources.given.maxmemory_bytes.unwrap_or(0) as f64;
        if limit_bytes > 0.0 && keys_bytes > MEMORY_ERROR * limit_bytes {
            return Some(Disagreement::AboveLimit {
                server_kind: sources.server_kind(),
                keys_bytes,
                limit_bytes,
            });
        }
        let is_only_dump = sources.is_dump && sources.log.is_none();
        is_only_dump.then(|| self.missing_hits(sources, patterns))?
    }

    /// On a replica that serves no reads, only writes reset idle times. Its keys then look as if each was used once.
    fn missing_hits(&self, sources: &Sources<'_>, patterns: &[Known<'_>]) -> Option<Disagreement> {
        let mut idle_s: Vec<f64> = patterns
            .iter()
            .flat_map(|one| &one.idle_s)
            .copied()
            .collect();
        idle_s.sort_unstable_by(f64::total_cmp);
        let until_s = idle_s.get(RECENT_KEYS)?.max(1.0);
        let recent = idle_s.partition_point(|idle_s| *idle_s <= until_s);
        // The reported idle times are rounded down by up to a second, so this is the highest possible rate.
        let used_per_s = recent as f64 / sources.sampled_share() / until_s;
        let shown_s = until_s + 1.0;
        let (hit_ratio, misses_per_s) = (self.hit_ratio?, self.misses_per_s()?);
        let later = idle_s.partition_point(|idle_s| *idle_s <= until_s + shown_s) - recent;
        // Keys that are hit make recent idle times more frequent than the following ones.
        let is_even = later as f64 * REUSE_MIN >= recent as f64;
        let is_low = used_per_s * until_s / shown_s < REUSE_MIN * misses_per_s;
        (hit_ratio > 0.3 && is_even && is_low).then_some(Disagreement::NoReuse {
            used_per_s: used_per_s * until_s / shown_s,
            hit_ratio,
            misses_per_s,
        })
    }
}

/// The reads per second that the server counted during the sample.
fn counted_reads(sources: &Sources<'_>) -> Option<f64> {
    Some(sources.capture?.sample.reads_per_s? / sources.coverage())
}
