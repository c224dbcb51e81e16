//! What a stall is, and the stalls of a phase.
//!
//! A request is slow if its wait exceeds the idle round trip by [`SLOW_MIN_NS`], and by ten times as much as usual. The wait counts from
//! the actual send, without the time in which the load generator did not run. Slow requests of one node that wait at the same time form a
//! stall. One that waits while the node serves later requests is a separate stall, of its connection alone. Percentiles would not do,
//! because in a closed loop a stall hits only one request of each connection.

mod cause;

pub use cause::{Blame, Cause, Sender};

use std::ops::Range;

use hdrhistogram::Histogram;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::records::{Latency, PhaseRecord, Recording};

/// Shorter waits are common on any machine.
pub const SLOW_MIN_NS: u64 = 20_000_000;
/// A wait is unusual if it is this many times as long as the usual one.
pub const SLOW_FACTOR: f64 = 10.0;
/// The usual latency. The median would be that of the stall in a short phase which is stalled most of the time.
pub const USUAL_QUANTILE: f64 = 0.1;
/// The limit for slow requests is [`SLOW_MIN_NS`] times one of this many powers of two. The usual latency is known only at the end of a
/// phase, so the load generator counts for each of these limits.
pub const OCTAVES: usize = 8;
/// Stalls that are closer form a series, which has one cause. Redis expires keys in slices that are 100 ms apart.
pub const APART_S: f64 = 0.15;
/// The scheduler of a busy machine causes shorter waits, but rarely one of this length.
pub const LONG_S: f64 = 0.1;
/// A phase lists this many stalls of whole nodes, as many separate ones, and fewer of cachebench itself.
const LISTED_MAX: usize = 100;
const OWN_LISTED_MAX: usize = 20;

/// Returns the highest of the [`OCTAVES`] limits that a wait of at least [`SLOW_MIN_NS`] has reached.
pub fn octave_of(wait_ns: u64) -> usize {
    ((wait_ns / SLOW_MIN_NS).max(1).ilog2() as usize).min(OCTAVES - 1)
}

/// The wait from which a request is slow.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct SlowLimit {
    pub octave: usize,
}

impl SlowLimit {
    /// For a server that usually answers within `usual_s`.
    pub fn above(usual_s: f64) -> Self {
        let octave = (SLOW_FACTOR * usual_s * 1e9 / SLOW_MIN_NS as f64).log2();
        Self {
            octave: (octave.round() as usize).min(OCTAVES - 1),
        }
    }

    /// The limit for the whole wait of a request in `phase`.
    pub fn of(phase: &PhaseRecord) -> Self {
        Self::of_phase_beyond(phase, 0.0)
    }

    /// The limit for the part of a wait that exceeds `round_trip_s`.
    fn of_phase_beyond(phase: &PhaseRecord, round_trip_s: f64) -> Self {
        let service_times = phase.service_time.as_ref().unwrap_or(&phase.latency);
        service_times
            .histogram()
            .map_or(Self::above(0.0), |times| Self::beyond(&times, round_trip_s))
    }

    /// The limit for the stalls of `phase`. The queue of a full link is no wait for the server, and it varies little, so a request is
    /// slow already if it waits three times as long.
    pub fn for_stalls(phase: &PhaseRecord) -> Self {
        let usual = Self::of_phase_beyond(phase, phase.round_trip_s());
        let queue_s = phase.network.and_then(|network| network.queue_s);
        queue_s.map_or(usual, |queue_s| Self::above(3.0 * queue_s / SLOW_FACTOR))
    }

    /// For a server with these service times in nanoseconds, the limit for the part of a wait that exceeds `round_trip_s`.
    pub fn beyond(times: &Histogram<u64>, round_trip_s: f64) -> Self {
        let usual_s = times.value_at_quantile(USUAL_QUANTILE) as f64 / 1e9;
        Self::above((usual_s - round_trip_s).max(0.0))
    }

    pub fn seconds(self) -> f64 {
        (SLOW_MIN_NS << self.octave) as f64 / 1e9
    }
}

/// A time in which requests waited far longer than usual.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Stall {
    /// When its first slow request was sent, in seconds since the start of the repetition.
    pub at_s: f64,
    /// When its last slow request was answered, in seconds since the start of the repetition.
    pub ended_s: f64,
    /// The time in seconds for which slow requests were waiting, without the idle round trip. The server may have answered in between.
    pub length_s: f64,
    /// The longest wait of a single request in seconds.
    pub longest_wait_s: f64,
    /// The node that the requests waited for; absent for a single server, and for a stall of cachebench itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<String>,
    /// Whether one connection waited while the node served others; absent if not.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_separate: bool,
    /// Whether a connection of the load has sent a packet again meanwhile. It is needed only until the cause is known.
    #[serde(skip)]
    pub has_retransmission: bool,
    /// Why the requests waited.
    #[serde(flatten)]
    pub blame: Blame,
}

impl Stall {
    pub fn is_own(&self) -> bool {
        self.blame.cause == Cause::Cachebench
    }

    pub fn overlaps(&self, during_s: &Range<f64>) -> bool {
        self.at_s < during_s.end && during_s.start < self.ended_s
    }

    /// Makes `next`, which begins no earlier, a part of this stall if it follows within `apart_s` in the same place.
    pub fn absorb(&mut self, next: &Self, apart_s: f64) -> bool {
        if self.place() != next.place() || self.is_separate || next.at_s > self.ended_s + apart_s {
            return false;
        }
        // Two processes that wait at the same time see the same stall.
        let overlap_s = (self.ended_s.min(next.ended_s) - next.at_s).max(0.0);
        let longer_s = self.length_s.max(next.length_s);
        self.length_s = (self.length_s + next.length_s - overlap_s).max(longer_s);
        self.ended_s = self.ended_s.max(next.ended_s);
        self.longest_wait_s = self.longest_wait_s.max(next.longest_wait_s);
        if self.blame.cause == Cause::Unexplained {
            self.blame = next.blame.clone();
        }
        true
    }

    fn place(&self) -> (bool, bool, Option<&str>) {
        (self.is_own(), self.is_separate, self.node.as_deref())
    }
}

/// A number of stalls, and their length together.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct StallTotal {
    /// Number of stalls.
    pub count: u64,
    /// The sum of their lengths in seconds.
    pub length_s: f64,
}

impl StallTotal {
    #[must_use]
    pub fn plus(self, other: Self) -> Self {
        Self {
            count: self.count.saturating_add(other.count),
            length_s: self.length_s + other.length_s,
        }
    }

    pub(crate) fn of<'a>(stalls: impl Iterator<Item = &'a Stall>) -> Self {
        stalls.fold(Self::default(), |sum, stall| Self {
            count: sum.count + 1,
            length_s: sum.length_s + stall.length_s,
        })
    }

    fn is_empty(&self) -> bool {
        self.count == 0
    }
}

/// The stalls of a phase.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Stalls {
    /// The 100 longest stalls of whole nodes, the 100 longest separate ones, and the 20 longest of cachebench itself, in time order.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub list: Vec<Stall>,
    /// The stalls of the servers that `list` has no room for.
    #[serde(skip_serializing_if = "StallTotal::is_empty")]
    pub unlisted: StallTotal,
    /// The stalls of cachebench itself that `list` has no room for.
    #[serde(skip_serializing_if = "StallTotal::is_empty")]
    pub own_unlisted: StallTotal,
    /// The latency in those intervals of the timeline that no stall has touched, accurate to 3 %; absent without stalls, and if too
    /// few requests are left.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub latency_without: Option<Latency>,
    /// Why the server could not be asked for the causes; absent if it was.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub why_unexplained: Option<String>,
}

impl Stalls {
    /// Adds `parts` to the list, and joins the stalls of a node that overlap. Those of cachebench itself are joined to series.
    pub fn add(&mut self, parts: impl IntoIterator<Item = Stall>) {
        let mut all = std::mem::take(&mut self.list);
        all.extend(parts);
        all.sort_by(|a, b| a.place().cmp(&b.place()).then(a.at_s.total_cmp(&b.at_s)));
        all.dedup_by(|next, last| last.absorb(next, if next.is_own() { APART_S } else { 0.0 }));
        all.sort_by(|a, b| b.length_s.total_cmp(&a.length_s));
        let (own, of_servers): (Vec<_>, Vec<_>) = all.into_iter().partition(Stall::is_own);
        let (separate, of_nodes) = of_servers.into_iter().partition(|stall| stall.is_separate);
        let mut list_longest = |stalls: Vec<Stall>, room: usize| {
            let unlisted = StallTotal::of(stalls.iter().skip(room));
            self.list.extend(stalls.into_iter().take(room));
            unlisted
        };
        self.own_unlisted = self.own_unlisted.plus(list_longest(own, OWN_LISTED_MAX));
        self.unlisted = self
            .unlisted
            .plus(list_longest(of_nodes, LISTED_MAX))
            .plus(list_longest(separate, LISTED_MAX));
        self.list.sort_by(|a, b| a.at_s.total_cmp(&b.at_s));
    }

    /// Adds the stalls of another process that ran at the same time, except for `latency_without`.
    pub(super) fn merge(&mut self, other: &Self) {
        // The unlisted stalls of both are mostly the same ones.
        if other.unlisted.count > self.unlisted.count {
            self.unlisted = other.unlisted;
        }
        self.own_unlisted = self.own_unlisted.plus(other.own_unlisted);
        self.add(other.list.iter().cloned());
    }

    /// The listed stalls that cachebench did not cause itself.
    pub(crate) fn of_servers(&self) -> impl Iterator<Item = &Stall> {
        self.list.iter().filter(|stall| !stall.is_own())
    }

    pub fn total(&self) -> StallTotal {
        StallTotal::of(self.of_servers()).plus(self.unlisted)
    }

    pub fn own_total(&self) -> StallTotal {
        StallTotal::of(self.list.iter().filter(|stall| stall.is_own())).plus(self.own_unlisted)
    }

    /// The longest stall that cachebench did not cause itself.
    pub fn longest(&self) -> Option<&Stall> {
        self.of_servers()
            .max_by(|a, b| a.length_s.total_cmp(&b.length_s))
    }
}

impl PhaseRecord {
    pub fn listed_stalls(&self) -> &[Stall] {
        self.stalls.as_ref().map_or(&[], |stalls| &stalls.list)
    }

    /// The latency outside the stalls; `None` if too few requests are left.
    pub fn latency_without_stalls(&self) -> Option<&Latency> {
        match self.listed_stalls() {
            [] => Some(&self.latency),
            _ => self.stalls.as_ref()?.latency_without.as_ref(),
        }
    }

    /// The listed stalls, and the one that a search has met in another trial.
    pub fn all_stalls_mut(&mut self) -> impl Iterator<Item = &mut Stall> {
        let listed = self.stalls.iter_mut().flat_map(|stalls| &mut stalls.list);
        listed.chain(self.search.iter_mut().flat_map(|search| &mut search.stall))
    }
}

impl Recording {
    /// Lets files and reports have the names of the clients that have caused stalls.
    pub fn show_client_names(&mut self) {
        let phases = self.repetitions_mut().flat_map(|one| &mut one.phases);
        for stall in phases.flat_map(PhaseRecord::all_stalls_mut) {
            stall.blame.client = stall.blame.hidden_client.take();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::recording::fixture::stall;
    use crate::recording::network::Network;

    fn in_ms(stalls: &Stalls) -> Vec<[u64; 3]> {
        let times = |stall: &Stall| [stall.at_s, stall.ended_s, stall.length_s];
        let list = stalls.list.iter().map(times);
        list.map(|times| times.map(|seconds| (seconds * 1e3).round() as u64))
            .collect()
    }

    #[test]
    fn a_slow_server_has_a_higher_limit() {
        let limits_s = [0.0, 0.002, 0.03, 50.0].map(|usual_s| SlowLimit::above(usual_s).seconds());
        assert_eq!(limits_s, [0.02, 0.02, 0.32, 2.56]);
    }

    #[test]
    fn a_stall_that_most_requests_have_met_does_not_raise_the_limit() {
        let mut times = Histogram::new(2).unwrap();
        times.record_n(100_000, 20).unwrap();
        times.record_n(500_000_000, 80).unwrap();
        assert_eq!(SlowLimit::beyond(&times, 0.0).seconds(), 0.02);
    }

    #[test]
    fn the_round_trip_does_not_raise_the_limit() {
        let mut times = Histogram::new(3).unwrap();
        times.record(20_500_000).unwrap();
        assert_eq!(SlowLimit::beyond(&times, 0.02).seconds(), 0.02);
    }

    #[test]
    fn a_full_link_hides_no_freeze() {
        let mut times = Histogram::new(3).unwrap();
        times.record(62_000_000).unwrap();
        let limit_s = |queue_s| {
            let phase = PhaseRecord {
                latency: Latency::of(&times),
                network: Some(Network {
                    round_trip_s: 0.002,
                    batch: None,
                    queue_s,
                }),
                ..PhaseRecord::default()
            };
            SlowLimit::for_stalls(&phase).seconds()
        };
        assert_eq!([limit_s(None), limit_s(Some(0.06))], [0.64, 0.16]);
    }

    #[test]
    fn separate_waits_stay_separate_although_they_overlap() {
        let separate = |during_s| Stall {
            is_separate: true,
            ..stall(during_s)
        };
        let mut stalls = Stalls::default();
        stalls.add([separate(1.0..1.2), separate(1.1..1.3), stall(1.15..1.25)]);
        assert_eq!(
            in_ms(&stalls),
            [[1000, 1200, 200], [1100, 1300, 200], [1150, 1250, 100]]
        );
    }

    #[test]
    fn only_waits_for_the_same_node_at_the_same_time_are_one_stall() {
        let elsewhere = Stall {
            node: Some("other".to_owned()),
            ..stall(1.05..1.1)
        };
        let mut stalls = Stalls::default();
        stalls.add([
            stall(1.1..1.125),
            stall(1.0..1.025),
            stall(2.0..2.2),
            elsewhere,
        ]);
        // Another process has seen the last one too.
        stalls.add([stall(2.01..2.21)]);
        assert_eq!(
            in_ms(&stalls),
            [
                [1000, 1025, 25],
                [1050, 1100, 50],
                [1100, 1125, 25],
                [2000, 2210, 210]
            ]
        );
    }

    #[test]
    fn the_totals_include_the_stalls_that_the_list_has_no_room_for() {
        let mut stalls = Stalls::default();
        let length_s = |second: u32| if second == 249 { 0.5 } else { 0.25 };
        stalls.add(
            (0..250).map(|second| stall(f64::from(second)..f64::from(second) + length_s(second))),
        );
        assert_eq!(stalls.list.len(), LISTED_MAX);
        assert_eq!(stalls.total().count, 250);
        assert_eq!(stalls.total().length_s, 62.75);
        assert_eq!(stalls.longest().map(|stall| stall.at_s), Some(249.0));
    }
}
