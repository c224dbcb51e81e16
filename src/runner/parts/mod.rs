//! Runs one workload in several processes, called parts, usually one on each of several machines.
//!
//! The parts meet at a server that speaks the Redis protocol ([`meeting_server`]), which is not the measured one. They
//! use only plain commands there, so any Redis or Valkey server will do. Part 1 decides for all parts when a phase
//! starts, whether a part is lost, and why a run ends early. So all parts have the same answer.
//!
//! 1. [`join`]: the parts find each other and compare their workloads.
//! 2. [`barrier`]: before every phase, all parts wait for each other and start at the same time.
//! 3. [`exchange`]: after a repetition, part 1 gets the results of the others and adds them to its own.

mod barrier;
mod exchange;
mod heartbeat;
mod join;
mod measured;
mod meeting_server;
mod place;
mod server_clock;

pub use join::join;

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use cachebench_loadgen::{StopFlag, SubscriberShare};
use cachebench_model::plan::{Endpoint, Plan, Threads};
use cachebench_model::recording::records::PartRecord;
use cachebench_targets::{LocalMeetingServer, TargetError};
use cachebench_traffic::worker_share;
use heartbeat::Heartbeat;
use measured::Measured;
use meeting_server::{MeetingServer, explain};
use server_clock::ServerClock;

pub use barrier::{END, Step};
pub(crate) use exchange::Contribution;
pub use place::{Place, from_environment, from_flag};

/// How long the parts wait for each other at the start, unless the user says otherwise.
pub const PATIENCE: Duration = Duration::from_secs(60);

/// Why a part cannot take part in the run, or cannot continue.
#[derive(Debug, thiserror::Error)]
pub enum PartsError {
    /// The meeting server cannot be used.
    #[error("the parts cannot meet at {server}: {}", explain(source))]
    Server {
        /// The URL of the meeting server without user and password.
        server: String,
        /// The error of the connection.
        source: TargetError,
    },
    /// The run cannot begin or continue. All parts get the same text.
    #[error("{0}")]
    Ended(String),
    /// The user has stopped this part.
    #[error("interrupted")]
    Interrupted,
}

/// What every part tells the others about itself.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Member {
    host: String,
    process: u32,
    /// Distinguishes a restarted part from the one before.
    nonce: String,
    size: u32,
    version: String,
    /// A hash of the workload without its target.
    workload: String,
    /// The server that the part measures.
    measured: Measured,
    /// Number of threads of the load generator.
    workers: u64,
    /// The time of a command to the meeting server and back, in microseconds.
    round_trip_us: u64,
}

/// A part that has not been heard of for too long.
#[derive(Debug, Clone)]
pub struct LostPart {
    /// The rank of the part, counted from 0.
    pub rank: u32,
    /// The last sign of life.
    pub heard: Instant,
}

/// The settings with which a part joins a run.
#[derive(Debug)]
pub struct Invitation<'a> {
    /// The server at which the parts meet.
    pub server: &'a Endpoint,
    /// The rank of this part, the number of parts, and the name of the run.
    pub place: &'a Place,
    /// How long to wait for the other parts.
    pub patience: Duration,
    /// Number of threads that this part would use alone.
    pub workers: u64,
}

/// This process as a part of a run, after all parts have met.
#[derive(Debug)]
pub struct Meeting {
    server: MeetingServer,
    clock: ServerClock,
    rank: u32,
    members: Vec<Member>,
    lost: Vec<LostPart>,
    /// The parts that seem to be lost, and since when.
    silent: BTreeMap<u32, Instant>,
    /// The ranks of the parts whose results part 1 has taken.
    collected: BTreeSet<u32>,
    interrupt: StopFlag,
    /// Whether the meeting has ended, so that part 1 has all results.
    has_ended: bool,
    heartbeat: Option<Heartbeat>,
    /// The meeting server, if this part has started it. It is the last field, because it ends after all connections to it.
    _local: Option<LocalMeetingServer>,
}

impl Meeting {
    /// Whether this is part 1, which starts and observes the server, and writes the report.
    #[must_use]
    pub fn is_first(&self) -> bool {
        self.rank == 0
    }

    /// Returns the name of this part for the user, such as `part 3 of 8`.
    #[must_use]
    pub fn name(&self) -> String {
        name(self.rank, self.size())
    }

    /// Returns the host of part 1.
    #[must_use]
    pub fn first_host(&self) -> &str {
        self.members
            .first()
            .map_or("", |member| member.host.as_str())
    }

    /// Whether the meeting has ended, so that part 1 has all results.
    #[must_use]
    pub fn has_ended(&self) -> bool {
        self.has_ended
    }

    /// Returns the number of parts.
    #[must_use]
    pub fn size(&self) -> u32 {
        self.members.len() as u32
    }

    /// Returns the number of workers of all parts together.
    #[must_use]
    pub fn workers(&self) -> u64 {
        self.members.iter().map(|member| member.workers).sum()
    }

    /// Returns the numbers of this part's workers among those of all parts, in ascending order. The first workers of
    /// all parts come first, so that a phase with few clients uses as many parts as possible.
    #[must_use]
    pub(crate) fn own_workers(&self) -> Vec<u64> {
        let counts: Vec<_> = self.members.iter().map(|member| member.workers).collect();
        numbers(&counts, self.rank as usize)
    }

    /// Returns the parts that were lost.
    #[must_use]
    pub fn lost(&self) -> &[LostPart] {
        &self.lost
    }

    /// Whether part `rank` was lost.
    #[must_use]
    pub fn is_lost(&self, rank: u32) -> bool {
        self.lost.iter().any(|lost| lost.rank == rank)
    }

    /// Returns the name of part `rank` with its host and process.
    #[must_use]
    pub fn describe(&self, rank: u32) -> String {
        let name = name(rank, self.size());
        match self.members.get(rank as usize) {
            Some(Member { host, process, .. }) => {
                format!("{name} (process {process} on {host})")
            }
            None => name,
        }
    }

    /// Returns the name of this part with its host and process.
    #[must_use]
    pub(crate) fn own_name(&self) -> String {
        self.describe(self.rank)
    }

    /// Returns the records of the parts whose results the recording of this part has: all parts, or only this one.
    #[must_use]
    pub fn records(&self) -> Vec<PartRecord> {
        let record = |(rank, member): (u32, &Member)| PartRecord {
            run: self.server.session().to_owned(),
            part: rank + 1,
            host: member.host.clone(),
            workers: member.workers,
            is_lost: self.is_lost(rank),
        };
        let members = (0..).zip(&self.members);
        let known = members.filter(|(rank, _)| {
            *rank == self.rank || self.collected.contains(rank) || self.is_lost(*rank)
        });
        known.map(record).collect()
    }

    /// Returns which subscribers of a phase belong to this part. `start` is the last common start of all parts.
    #[must_use]
    pub fn subscribers(&self, start: Instant) -> SubscriberShare {
        SubscriberShare {
            // Part 1 chose the id of the session, a hexadecimal number.
            run: u64::from_str_radix(self.server.session(), 16).unwrap_or_default(),
            part: self.rank,
            parts: self.size(),
            zero: start,
        }
    }

    /// Returns the largest error of a time from an event in one part to an event in another one, since the last common start. It is
    /// that of two parts whose clocks are as inexact as that of this one.
    ///
    /// # Errors
    ///
    /// When the meeting server cannot be used.
    pub(crate) fn error_since_start(&mut self) -> Result<Duration, PartsError> {
        let now = ServerClock::read(&mut self.server)?;
        Ok(2 * self.clock.error_until(&now))
    }

    /// Returns how much the clocks of two parts may differ after the correction: each part knows the clock of the
    /// meeting server only to within half a round trip.
    #[must_use]
    pub(crate) fn clock_error(&self) -> Duration {
        let longest = self.members.iter().map(|member| member.round_trip_us).max();
        Duration::from_micros(longest.unwrap_or(0))
    }
}

/// Returns the name of a part for the user. Parts are counted from 1.
fn name(rank: u32, size: u32) -> String {
    format!("part {} of {size}", rank + 1)
}

/// Returns the numbers of the workers of part `rank`, if part `i` has `counts[i]` workers. The first worker of every part
/// comes before the second ones, and so on.
fn numbers(counts: &[u64], rank: usize) -> Vec<u64> {
    let own = counts.get(rank).copied().unwrap_or(0);
    let before = |level: u64| {
        let lower: u64 = counts.iter().map(|count| *count.min(&level)).sum();
        let earlier = counts.iter().take(rank).filter(|count| **count > level);
        lower + earlier.count() as u64
    };
    (0..own).map(before).collect()
}

/// Returns the number of threads of part `rank`. A number in the workload is for all parts together, as those of clients
/// and requests are.
fn own_threads(plan: &Plan, rank: u32, size: u32, alone: u64) -> u64 {
    match plan.threads {
        Threads::Fixed(count) => {
            worker_share(u64::from(count), u64::from(rank), u64::from(size)).max(1)
        }
        Threads::Auto => alone.max(1),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn workers_of_all_parts_have_different_numbers_without_gaps() {
        let counts = [2, 1, 3];
        assert_eq!(numbers(&counts, 0), [0, 3]);
        assert_eq!(numbers(&counts, 1), [1]);
        assert_eq!(numbers(&counts, 2), [2, 4, 5]);
        assert!(numbers(&counts, 3).is_empty());
    }
}
