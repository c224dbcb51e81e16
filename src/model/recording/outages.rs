//! The one record of the times in which clients were not served. `recovery`, warnings, gates, answers, tables and plots read only this.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::records::PhaseRecord;
use crate::stats::format;
use cachebench_support::words::counted;

/// A shorter silence is an outage only for the metric `recovery`. Answers tell it as a stall, and gates do not ask for an objective.
const NOTABLE_SILENCE_S: f64 = 1.0;

/// Refused writes that are less far apart belong to one outage.
pub const REFUSALS_APART_S: f64 = 1.0;
/// How long clients may take to notice a timeout and to get a reply on a new connection.
const RECONNECT_S: f64 = 0.5;

/// What the clients of a repetition have seen of outages.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Outages {
    /// In the order of their starts. An outage can last through several phases.
    pub list: Vec<ShardOutage>,
    /// The phases in which an outage may have gone unnoticed, with the reason.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub unobserved: BTreeMap<String, Unobserved>,
}

/// A time in which requests for the keys of one shard did not succeed.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ShardOutage {
    /// The master of the keys when it began; absent for a single server and for an application.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shard: Option<String>,
    /// Which requests did not succeed.
    pub affected: Affected,
    /// What the clients noticed.
    pub symptom: Symptom,
    /// When it began, in seconds since the start of the repetition.
    pub at_s: f64,
    /// The time in seconds until such a request succeeded again, or for as long as any were sent.
    pub length_s: f64,
    /// Whether its end was seen.
    pub has_ended: bool,
    /// The `at_s` of the event that explains it; absent if none does.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub event_s: Option<f64>,
    /// The time in seconds until as many requests succeeded per second as before; absent if that did not happen.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub old_rate_s: Option<f64>,
    /// The time in seconds until the cluster or the Sentinels named a new master; absent if that was not observed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub new_master_s: Option<f64>,
    /// By phase, what became of the requests for all shards that were due in it and in the outages that overlap it. Only the first of
    /// these has that, and only if all processes of the run have counted it.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub requests: BTreeMap<String, DueRequests>,
}

/// The requests that did not succeed in an outage.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Affected {
    /// Reads and writes.
    #[default]
    All,
    /// Only writes.
    Writes,
    /// The reads that replicas may answer.
    Reads,
}

/// What clients noticed of an outage.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Symptom {
    /// Connections were refused or lost, or timed out.
    #[default]
    Unreachable,
    /// All replies were errors such as LOADING, or those of a proxy.
    Errors,
    /// Writes got errors such as READONLY or NOREPLICAS.
    RefusedWrites,
    /// Connections stayed open, but had no reply.
    Silence,
    /// Requests to an application failed, or their p99 was above its objective.
    Slow,
}

/// Why a phase without an outage may still have had one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Unobserved {
    /// Its planned events did not happen, or it was recorded by a release that looked for outages only after events.
    NoEvent,
    /// It ended before one of its planned events, although others have happened.
    SkippedEvent,
    /// It has blocking commands without a timeout.
    BlockingCommands,
    /// cachebench itself dropped replies.
    DroppedReplies,
    /// It publishes messages, which belong to no shard.
    NoKeys,
}

impl Unobserved {
    pub(crate) fn reason(self) -> &'static str {
        match self {
            Self::NoEvent => "no event happened during the phase",
            Self::SkippedEvent => "the phase ended before one of its events; make it longer",
            Self::BlockingCommands => {
                "a blocking command without a timeout cannot show that the server hangs; give it a timeout"
            }
            Self::DroppedReplies => {
                "the replies that cachebench drops look like an outage; leave `lost_replies` out"
            }
            Self::NoKeys => {
                "published messages belong to no master; add a phase that reads or writes keys"
            }
        }
    }
}

impl ShardOutage {
    pub fn end_s(&self) -> f64 {
        self.at_s + self.length_s
    }

    /// Its length, or infinity if its end was not seen.
    pub fn recovery_s(&self) -> f64 {
        if self.has_ended {
            self.length_s
        } else {
            f64::INFINITY
        }
    }

    pub fn overlaps(&self, times_s: &Range<f64>) -> bool {
        self.at_s < times_s.end && times_s.start < self.end_s()
    }

    /// Whether it deserves the first place in an answer if no event explains it.
    pub(crate) fn is_notable(&self) -> bool {
        match self.symptom {
            Symptom::Slow => false,
            Symptom::Silence => self.length_s >= NOTABLE_SILENCE_S,
            Symptom::Unreachable | Symptom::Errors | Symptom::RefusedWrites => true,
        }
    }

    /// Returns text such as `could not be reached`.
    pub fn what(&self) -> &'static str {
        match (self.symptom, self.affected) {
            (Symptom::RefusedWrites, _) => "refused writes",
            (Symptom::Slow, _) => "was slow or failed",
            (_, Affected::Reads) => "had no replica that served reads",
            (Symptom::Silence, Affected::Writes) => "did not answer writes",
            (Symptom::Unreachable, _) => "could not be reached",
            (Symptom::Errors, _) => "answered only with errors",
            (Symptom::Silence, _) => "did not answer",
        }
    }

    /// Returns text such as `3 s`, or `at least 3 s`.
    pub fn length(&self) -> String {
        let bound = if self.has_ended { "" } else { "at least " };
        format!("{bound}{}", format::seconds(self.length_s))
    }

    /// Whether a request `timeout` may have ended it. That closes the connections to a silent server, and new ones may reach its
    /// successor. `phases` are those of the repetition.
    pub(crate) fn ends_with_timeout(&self, timeout: Duration, phases: &[PhaseRecord]) -> bool {
        let after_timeout_s = self.length_s - timeout.as_secs_f64();
        let has_timeouts = |phase: &PhaseRecord| {
            self.overlaps(&phase.times_s()) && phase.errors.contains_key("timeout")
        };
        self.symptom == Symptom::Unreachable
            && self.has_ended
            && (0.0..RECONNECT_S).contains(&after_timeout_s)
            && phases.iter().any(has_timeouts)
    }

    /// Returns text such as `server could not be reached for 3 s, starting 1.2 s into`. The phase that began at `phase_s` must follow.
    pub fn told(&self, phase_s: f64) -> String {
        let name = self
            .shard
            .as_ref()
            .map(|name| format!(" “{name}”"))
            .unwrap_or_default();
        let start_s = (self.at_s - phase_s).max(0.0);
        format!(
            "server{name} {} for {}, starting {start_s:.1} s into",
            self.what(),
            self.length()
        )
    }
}

/// Returns the longest time for which the `outages` of one event kept some keys from being served: infinity if an end was not seen.
pub fn longest_recovery_s(outages: &[ShardOutage]) -> Option<f64> {
    with_leads(outages)
        .map(|(lead_s, outage)| lead_s + outage.recovery_s())
        .reduce(f64::max)
}

/// Returns each outage with its lead: the time since the first outage that overlaps it and has the same event. For example, a cluster
/// stops serving its other shards only some time after it has lost a master, but its recovery counts from that loss.
pub(super) fn with_leads(outages: &[ShardOutage]) -> impl Iterator<Item = (f64, &ShardOutage)> {
    Episode::all_of(outages).flat_map(|Episode(overlapping)| {
        overlapping.iter().map(move |outage| {
            let has_same_event =
                |other: &&ShardOutage| other.event_s.is_some() && other.event_s == outage.event_s;
            let first = overlapping.iter().find(has_same_event).unwrap_or(outage);
            (outage.at_s - first.at_s, outage)
        })
    })
}

/// Outages that overlap, such as those of all shards of a cluster that is down. There is at least one.
#[derive(Debug, Clone, Copy)]
pub struct Episode<'a>(pub &'a [ShardOutage]);

impl<'a> Episode<'a> {
    /// Divides `outages`, which are in the order of their starts.
    fn all_of(outages: &'a [ShardOutage]) -> impl Iterator<Item = Self> {
        let mut rest = outages;
        std::iter::from_fn(move || {
            let mut end_s = rest.first()?.end_s();
            let joined = rest.iter().take_while(|outage| {
                let overlaps = outage.at_s <= end_s;
                end_s = end_s.max(outage.end_s());
                overlaps
            });
            let (episode, later) = rest.split_at(joined.count().max(1));
            rest = later;
            Some(Episode(episode))
        })
    }

    pub fn times_s(self) -> Range<f64> {
        self.0[0].at_s..self.0.iter().map(ShardOutage::end_s).fold(0.0, f64::max)
    }

    pub fn has_event(self) -> bool {
        self.0.iter().any(|outage| outage.event_s.is_some())
    }

    pub fn longest(self) -> &'a ShardOutage {
        let longer = |longest: &'a ShardOutage, next: &'a ShardOutage| {
            if next.length_s > longest.length_s {
                next
            } else {
                longest
            }
        };
        self.0.iter().fold(&self.0[0], longer)
    }

    /// What became of the requests in the phases whose names are `counted`.
    pub fn requests(self, counted: impl Fn(&str) -> bool) -> Option<DueRequests> {
        let by_phase = self.0.iter().flat_map(|outage| &outage.requests);
        by_phase
            .filter(|(phase, _)| counted(phase))
            .map(|(_, requests)| *requests)
            .reduce(DueRequests::plus)
    }
}

impl Outages {
    pub fn episodes(&self) -> impl Iterator<Item = Episode<'_>> {
        Episode::all_of(&self.list)
    }

    pub fn sort(&mut self) {
        self.list.sort_by(|a, b| a.at_s.total_cmp(&b.at_s));
    }

    /// Adds what another process has seen at the same time. An outage that both have seen counts with the longer of their times.
    pub(super) fn join(&mut self, other: &Self) {
        let is_counted_in = |outage: &ShardOutage, record: &Self| {
            record.episodes().any(|episode| {
                outage.overlaps(&episode.times_s()) && episode.requests(|_| true).is_some()
            })
        };
        let mut theirs = other.list.clone();
        theirs
            .iter_mut()
            .filter(|outage| !is_counted_in(outage, self))
            .for_each(|outage| outage.requests.clear());
        self.list
            .iter_mut()
            .filter(|outage| !is_counted_in(outage, other))
            .for_each(|outage| outage.requests.clear());
        for outage in theirs {
            let is_same = |own: &&mut ShardOutage| {
                own.shard == outage.shard
                    && own.affected == outage.affected
                    && own.overlaps(&(outage.at_s..outage.end_s()))
            };
            match self.list.iter_mut().find(is_same) {
                Some(own) => own.join(outage),
                None => self.list.push(outage),
            }
        }
        self.sort();
        // Only the first part of a run has its events, and one process that has looked is enough.
        self.unobserved.retain(|phase, why| {
            *why == Unobserved::NoEvent || other.unobserved.contains_key(phase)
        });
    }
}

impl ShardOutage {
    fn join(&mut self, other: Self) {
        if other.recovery_s() > self.recovery_s() {
            self.length_s = other.length_s;
            self.has_ended = other.has_ended;
        }
        self.old_rate_s = self
            .old_rate_s
            .zip(other.old_rate_s)
            .map(|(own, other)| own.max(other));
        self.event_s = self.event_s.or(other.event_s);
        for (phase, requests) in other.requests {
            let sum = self.requests.entry(phase).or_default();
            *sum = sum.plus(requests);
        }
    }
}

/// All requests that were scheduled during an outage, or sent in a closed loop, whichever node they were for.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct DueRequests {
    /// Number of requests that succeeded within `limit_s`.
    pub in_time: u64,
    /// Number of requests that succeeded later.
    pub late: u64,
    /// Number of requests that got an error or no reply.
    pub failed: u64,
    /// The latency in seconds from which a request counts as late.
    pub limit_s: f64,
    /// The highest latency of the late requests in seconds.
    pub latest_s: f64,
}

impl DueRequests {
    #[must_use]
    pub(crate) fn plus(self, other: Self) -> Self {
        Self {
            in_time: self.in_time.saturating_add(other.in_time),
            late: self.late.saturating_add(other.late),
            failed: self.failed.saturating_add(other.failed),
            limit_s: self.limit_s.max(other.limit_s),
            latest_s: self.latest_s.max(other.latest_s),
        }
    }

    pub fn all(self) -> u64 {
        self.in_time
            .saturating_add(self.late)
            .saturating_add(self.failed)
    }

    /// Returns text such as `Of the 600 requests that were due meanwhile, 10 succeeded in time …`, without a period.
    pub fn told(self, when: &str) -> String {
        let latest = match self.late {
            0 => String::new(),
            _ => format!(" (after up to {})", format::seconds(self.latest_s)),
        };
        let were = if self.all() == 1 { "was" } else { "were" };
        format!(
            "Of the {} that {were} due {when}, {} succeeded in time (within {}), {} succeeded late{latest}, and {} failed",
            counted(self.all(), "request"),
            format::count(self.in_time),
            format::seconds(self.limit_s),
            format::count(self.late),
            format::count(self.failed)
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn outages(all: &[(f64, f64, u64)]) -> Outages {
        let outage = |&(at_s, length_s, failed): &(f64, f64, u64)| ShardOutage {
            at_s,
            length_s,
            has_ended: true,
            requests: [(
                "mix".to_owned(),
                DueRequests {
                    failed,
                    ..DueRequests::default()
                },
            )]
            .into(),
            ..ShardOutage::default()
        };
        Outages {
            list: all.iter().map(outage).collect(),
            ..Outages::default()
        }
    }

    #[test]
    fn requests_are_added_only_for_an_outage_that_all_processes_have_seen() {
        let mut mine = outages(&[(1.0, 1.0, 5), (7.0, 1.0, 1)]);
        mine.join(&outages(&[(1.1, 1.5, 6), (4.0, 1.0, 1)]));
        let told = |episode: Episode<'_>| {
            (
                episode.times_s(),
                episode.requests(|_| true).map(|due| due.failed),
            )
        };
        let joined: Vec<_> = mine.episodes().map(told).collect();
        assert_eq!(
            joined,
            [(1.0..2.5, Some(11)), (4.0..5.0, None), (7.0..8.0, None)]
        );
    }

    #[test]
    fn only_an_outage_that_ends_just_after_the_request_timeout_ends_with_it() {
        let ends_with_timeout = |length_s, error: &str| {
            let outage = ShardOutage {
                symptom: Symptom::Unreachable,
                length_s,
                has_ended: true,
                ..ShardOutage::default()
            };
            let phase = PhaseRecord {
                elapsed_s: 5.0,
                errors: [(error.to_owned(), 1)].into(),
                ..PhaseRecord::default()
            };
            outage.ends_with_timeout(Duration::from_secs(2), &[phase])
        };
        assert_eq!(
            [1.5, 2.1, 3.0].map(|length_s| ends_with_timeout(length_s, "timeout")),
            [false, true, false]
        );
        assert!(!ends_with_timeout(2.1, "disconnected"));
    }

    #[test]
    fn outages_that_overlap_are_one_episode() {
        let all = outages(&[(2.0, 3.0, 0), (3.0, 0.5, 0), (4.0, 2.0, 0), (8.0, 2.0, 0)]);
        assert_eq!(
            all.episodes().map(Episode::times_s).collect::<Vec<_>>(),
            [2.0..6.0, 8.0..10.0]
        );
    }
}
