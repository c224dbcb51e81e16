//! Today's traffic as the server and the user state it, and the figures that cannot all be true.

use thiserror::Error;

use super::capture::Activity;
use super::error::SizingError;
use super::evidence::{Known, Sources};
use super::log::Log;
use super::sampled_keys::check_rate;
use crate::model::stats::format;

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

/// What to do if the model cannot explain a sample.
pub(super) const RECORD: &str = "record a log together with a sample while the traffic is steady (`cachebench capture redis://HOST \
                                 --with-log --out keys.json`), and give both files";

/// Why there is no order: the sources contradict each other, or the model does not reproduce them.
#[derive(Debug, Clone, PartialEq, Error)]
pub(crate) enum Disagreement {
    #[error(
        "the keys need {}, but `maxmemory` is given as {}; give the sum of `maxmemory` on all masters, as `INFO memory` shows it",
        format::redis_memory(*keys_bytes),
        format::redis_memory(*limit_bytes)
    )]
    AboveLimit { keys_bytes: f64, limit_bytes: f64 },
    #[error(
        "MONITOR has overloaded a server during the capture, and its clients sent only {} of the commands that they had sent \
         before, so neither the log nor the sample shows the usual traffic; capture again without `--with-log`",
        format::percent(*share)
    )]
    SlowedDown { share: f64 },
    #[error(
        "the log has {} reads per second, but the server counted {} during the sample, so the log lacks some nodes or is from a \
         quieter time; {RECORD}, or give today's rate, as in `--rate 35k/s`",
        format::estimated_count(*logged),
        format::estimated_count(*counted)
    )]
    QuietLog { logged: f64, counted: f64 },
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
         Check the hit ratio and the rate. If most keys are written without a miss, {RECORD}",
        format::percent(*hit_ratio),
        format::estimated_count(*misses_per_s),
        format::estimated_count(*stored_per_s)
    )]
    TooFewMisses {
        hit_ratio: f64,
        misses_per_s: f64,
        stored_per_s: f64,
    },
    #[error(
        "the model does not reproduce today's server, so it cannot predict the sale: it has {} {what}, and the server has {}. \
         Check the figures that you have given, and that all files are from the same masters at the same time; otherwise {}",
        format::estimated_count(*model),
        format::estimated_count(*server),
        next_step(*has_both)
    )]
    Figure {
        what: &'static str,
        model: f64,
        server: f64,
        /// Whether there is a log and a sample.
        has_both: bool,
    },
    #[error(
        "the model does not reproduce how the keys `{}` are used today, so it cannot predict the sale. This happens after many \
         keys were loaded at once, with the RDB file of a replica, and with files from different times; {}",
        .pattern.escape_debug(),
        next_step(*has_both)
    )]
    Misfit { pattern: String, has_both: bool },
}

/// Says what to do if the model does not reproduce the sources.
fn next_step(has_both: bool) -> &'static str {
    match has_both {
        true => {
            "capture again while the traffic is steady. If that fails too, the application does what the model lacks, such as \
             rewriting keys in a job or caching a hash field by field; then run its own load test on a server of the size in question"
        }
        false => RECORD,
    }
}

/// Today's traffic.
#[derive(Debug, Clone)]
pub(super) struct Today {
    /// Reads per second while the sources were recorded, without the repeated misses.
    pub(super) reads_per_s: f64,
    /// See [`Log::repeated_misses`].
    pub(super) repeated_misses_per_s: f64,
    /// The requests at the busiest time, and how many times as many these are as during the recording.
    pub(super) requests_per_s: f64,
    pub(super) busier: f64,
    /// The hit ratio that the server has counted or the user has given, without the repeated misses.
    pub(super) hit_ratio: Option<f64>,
    /// The time over which it was measured.
    pub(super) seconds: f64,
    /// Evicted and expired keys per second, if they were counted together with the hit ratio.
    pub(super) removed_per_s: Option<f64>,
}

impl Today {
    /// `log` is that of the sources at the given rate.
    pub(super) fn new(sources: &Sources<'_>, log: Option<&Log>) -> Result<Self, SizingError> {
        let is_rate = |rate: &f64| rate.is_finite() && *rate > 0.0;
        let given = sources.given.requests_per_s.filter(is_rate);
        let sample = sources.capture.map(|one| &one.sample);
        let is_ratio = |ratio: &f64| (0.0..=1.0).contains(ratio);
        let counted_ratio = sample.and_then(|sample| sample.hit_ratio).filter(is_ratio);
        let counted = counted_reads(sources).filter(is_rate);
        let is_counted = counted_ratio.is_some() && sources.given.hit_ratio.is_none();
        let (reads_per_s, recorded, peak) = match log {
            Some(log) if log.has_rate || given.is_some() => (
                log.per_s(log.reads()),
                log.per_s(log.requests as f64),
                log.peak,
            ),
            Some(_) => return Err(SizingError::NoRate),
            None => {
                let reads = counted.filter(|_| is_counted).or(given).or(counted);
                let reads = reads.ok_or(SizingError::NoRate)?;
                (reads, reads, 1.0)
            }
        };
        if let (None, Some(capture)) = (log, sources.capture) {
            let lowest = given.unwrap_or(reads_per_s).min(reads_per_s);
            check_rate(&capture.sample, sources.sampled_share(), lowest)?;
        }
        let activity = sources.capture.and_then(|one| one.activity.as_ref());
        let removed = |activity: &Activity| activity.evicted_per_s + activity.expired_per_s;
        let repeated = |log: &Log| {
            log.per_s(
                log.patterns
                    .iter()
                    .map(|one| log.repeated_misses(one))
                    .sum(),
            )
        };
        let repeated_misses_per_s = log.map_or(0.0, repeated);
        let all_reads = reads_per_s + repeated_misses_per_s;
        // MONITOR slows a server down, and all its rates with it.
        let slower = counted.map(|counted| all_reads / counted / sources.coverage());
        let requests_per_s = given.unwrap_or(recorded * peak);
        Ok(Self {
            reads_per_s,
            repeated_misses_per_s,
            requests_per_s,
            busier: requests_per_s / recorded,
            hit_ratio: (sources.given.hit_ratio.or(counted_ratio))
                .map(|ratio| (ratio * (all_reads / reads_per_s)).min(1.0)),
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

    pub(super) fn misses_per_s(&self) -> Option<f64> {
        Some((1.0 - self.hit_ratio?) * self.reads_per_s)
    }

    /// Returns the reads per second during the sample, if they differ so much from those of the log that the two show different
    /// traffic.
    pub(super) fn other_traffic(&self, sources: &Sources<'_>) -> Option<f64> {
        let counted = counted_reads(sources).filter(|_| sources.log.is_some())?;
        let logged = self.reads_per_s + self.repeated_misses_per_s;
        let is_same = (1.0 / SAME_TRAFFIC..SAME_TRAFFIC).contains(&(counted / logged));
        (!is_same).then_some(counted)
    }

    /// Returns a contradiction that shows without a model.
    pub(super) fn contradiction(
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
                keys_bytes,
                limit_bytes,
            });
        }
        let (logged, may_differ) = (self.reads_per_s, sources.given.requests_per_s.is_some());
        match self.other_traffic(sources) {
            Some(counted) if counted > logged && !may_differ => {
                Some(Disagreement::QuietLog { logged, counted })
            }
            _ if sources.is_dump && sources.log.is_none() => self.missing_hits(sources, patterns),
            _ => None,
        }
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
