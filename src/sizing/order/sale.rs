//! The traffic of the sale, and what a cache of a given size achieves with it.

use std::rc::Rc;

use super::margin::Generous;
use super::node_memory::Overhead;
use super::orders::Load;
use crate::answer::Goal;
use crate::miss_curve::{MissCurve, MissPoint};
use crate::popularity::{Piece, busiest_share};
use cachebench_formulas::bisection::least;

/// The traffic of the sale, and the misses that it causes.
#[derive(Debug, Clone)]
pub(crate) struct Sale {
    pub(crate) curve: MissCurve,
    /// The requests per second that reach the database when an empty cache has run for a number of seconds.
    pub(crate) warming: Vec<(f64, f64)>,
    /// With less memory for keys, the server would reject writes or evict keys that must stay.
    pub(crate) least_bytes: f64,
    /// The reads per second that turn the ratios of the curve into the highest load of the database.
    pub(crate) reads_per_s: f64,
    /// The requests that the nodes get in the busiest second.
    pub(crate) requests_per_s: f64,
    /// The reads per second whose misses reach the database.
    pub(crate) database_reads_per_s: f64,
    pub(crate) writes_per_s: f64,
    /// The load of the busiest master for each number of masters.
    pub(crate) loads: Rc<[Load]>,
    /// For caches of ascending sizes, the shares of their memory that hash tags keep together. Empty without such tags.
    pub(crate) tagged: Vec<(f64, Vec<Piece>)>,
    /// The share of the requests that the most popular key gets, if it is known.
    pub(crate) hottest: Option<f64>,
    /// Mean memory of a key with its value in bytes.
    pub(crate) mean_key_bytes: f64,
    /// Memory that a process takes from the machine divided by the memory that it uses.
    pub(crate) fragmentation: f64,
    /// The part of each node's `maxmemory` that the server itself, its clients and its replication backlog take.
    pub(crate) server_bytes: f64,
    /// Whether the model is too little proven for the curve to call an order enough.
    pub(crate) is_doubted: bool,
    /// What is safe in that case, if today's server is known.
    pub(crate) generous: Option<Generous>,
}

impl Sale {
    /// The memory that `masters` equal nodes need together so that the fullest one has room for its part of a cache with so many `bytes`.
    pub(crate) fn room_for(&self, bytes: f64, masters: u32) -> f64 {
        let next = self.tagged.partition_point(|(all, _)| *all < bytes);
        let tags = self.tagged.get(next).or(self.tagged.last());
        tags.map_or(bytes, |(_, tags)| {
            bytes * busiest_share(tags, masters) * f64::from(masters)
        })
    }

    /// The largest cache that fits into `masters` equal nodes, which have so much `room` together.
    pub(crate) fn cache_in(&self, room: f64, masters: u32) -> f64 {
        if self.tagged.is_empty() || room.is_infinite() {
            return room;
        }
        least(room, |bytes| self.room_for(bytes, masters) > room)
    }

    /// Returns which share of the reads a goal limits, and its highest allowed value.
    fn limit(&self, goal: Goal) -> (fn(&MissPoint) -> f64, f64) {
        match goal {
            Goal::DatabaseLimitPerS(limit) => {
                (|point| point.database.value, limit / self.reads_per_s)
            }
            Goal::NearBestHitRatio(difference) => (
                |point| point.misses.value,
                self.curve.last().misses.value + difference,
            ),
        }
    }

    /// The memory for keys that satisfies the goal, if any does.
    pub(crate) fn needed_bytes(&self, goal: Goal) -> Option<f64> {
        let (ratio, highest) = self.limit(goal);
        Some(self.curve.bytes_for(ratio, highest)?.max(self.least_bytes))
    }

    pub(crate) fn satisfies(&self, goal: Goal, cache_bytes: f64) -> bool {
        self.needed_bytes(goal)
            .is_some_and(|needed| needed <= cache_bytes)
    }

    /// Whether a cache satisfies the goal even at the bad end of the interval.
    pub(crate) fn surely_satisfies(&self, goal: Goal, cache_bytes: f64) -> bool {
        let (ratio, highest) = self.limit(goal);
        cache_bytes >= self.least_bytes
            && ratio(&at_end(self.curve.at(cache_bytes), true)) <= highest
    }

    /// The share of the requests that the busiest of `masters` gets.
    pub(crate) fn busiest_share(&self, masters: u32) -> f64 {
        let load = self.loads.iter().find(|load| load.masters == masters);
        load.map_or(1.0, |load| load.request_share)
    }

    /// Returns what a master needs besides its keys. It gets `request_share` of the requests, and `miss_ratio` of the reads
    /// miss. Each miss is followed by a write to the cache.
    pub(crate) fn overhead(&self, request_share: f64, miss_ratio: f64) -> Overhead {
        let writes_per_s = self.writes_per_s + self.reads_per_s * miss_ratio;
        Overhead {
            fragmentation: self.fragmentation,
            writes_per_s: writes_per_s * request_share,
        }
    }

    /// The requests per second that reach the database when an empty cache without a limit has run for `seconds`.
    pub(crate) fn database_after(&self, seconds: f64) -> f64 {
        let next = self.warming.partition_point(|(at_s, _)| *at_s <= seconds);
        let before = self.warming.get(next.wrapping_sub(1)).copied();
        let (from_s, from) = before.unwrap_or((0.0, self.database_reads_per_s));
        let between =
            |(to_s, to): &(f64, f64)| from + (to - from) * (seconds - from_s) / (to_s - from_s);
        self.warming.get(next).map_or(from, between)
    }
}

/// Returns a cache whose misses are those at one end of their interval.
pub(crate) fn at_end(mut point: MissPoint, has_most: bool) -> MissPoint {
    for estimate in [&mut point.misses, &mut point.database] {
        estimate.value = if has_most {
            estimate.high
        } else {
            estimate.low
        };
    }
    point
}
