//! Describes a load for the load generator: one phase of one repetition on one server.

use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::{Duration, Instant};

use super::cluster::Library;
use super::moved_address::RunId;
use super::outages::OutageWatch;
use super::replay::TraceReplay;
use super::schedule::Schedule;
use super::server_address::Access;
use super::share::SubscriberShare;
use super::virtual_clock::{TimeTeller, VirtualTime, declared_pipeline};
use cachebench_model::plan::{ClientLibrary, Timeouts};
use cachebench_traffic::fates::SharedFates;
use cachebench_traffic::phase::own_data::OwnData;
use cachebench_traffic::phase::phase_traffic::PhaseTraffic;

/// Time limit for outstanding replies at the end of a phase.
const DRAIN: Duration = Duration::from_secs(1);

/// Time limits for replies, and for reconnecting to the server.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Limits {
    /// Time limit for a reply. After that, the connection is closed and opened again.
    pub reply: Duration,
    /// Time limit for re-establishing any connection after all were lost. After that, the phase fails.
    pub unreachable: Duration,
    /// Time limit for outstanding replies at the end of a phase.
    pub drain: Duration,
}

impl Limits {
    /// Returns the time limits that a workload's plan specifies.
    #[must_use]
    pub fn of(timeouts: &Timeouts) -> Self {
        Self {
            reply: timeouts.request,
            unreachable: timeouts.unreachable,
            drain: DRAIN,
        }
    }
}

/// The load that one server gets in one phase of one repetition.
#[derive(Debug, Clone)]
pub struct Job<'a> {
    /// The address of the server and the settings for connections.
    pub access: &'a Access,
    /// The requests of the phase.
    pub traffic: PhaseTraffic<'a>,
    pub data: Arc<OwnData>,
    /// The trace, if the phase replays one.
    pub replay: Option<&'a TraceReplay>,
    /// The client library that sends the requests; `None` for the load generator's own clients.
    pub library: Option<Arc<Library>>,
    /// Time limits for replies, and for reconnecting to the server.
    pub limits: Limits,
    /// The start of the repetition, which is the zero point of all times.
    pub origin: Instant,
    /// The subscribers in this process; `None` for all subscribers of the phase.
    pub subscribers: Option<SubscriberShare>,
    /// How the server's virtual clock advances; `None` for a real clock.
    pub virtual_time: Option<VirtualTime>,
    /// The requests with which all workers have advanced that clock; 0 at the start.
    pub timed_requests: Arc<AtomicU64>,
    /// Present if the fates of the keys are inferred from the replies.
    pub follower: Option<SharedFates>,
    /// Has the same `origin`.
    pub outages: Arc<OutageWatch>,
    pub run_id: RunId,
    /// The idle round trip to the server, which is no part of a stall; zero if it is unknown.
    pub round_trip: Duration,
    /// A pipeline depth that replaces a lower one of the load.
    pub batch: Option<u32>,
    /// A lower number of clients that replaces the one of the load. Each worker keeps at least one, so the requests stay the same.
    pub fewer_clients: Option<u32>,
}

impl Job<'_> {
    /// Lets a client library send the requests. The library has time limits of its own.
    pub fn send_with(&mut self, library: &ClientLibrary) {
        let access = Access {
            read_from: self.traffic.load.read_from,
            ..self.access.clone()
        };
        let lost_replies = self.traffic.load.lost_replies;
        let library = Library::new(library, lost_replies, &access, self.traffic.seed);
        self.library = library.map(|library| Arc::new(library.reporting_to(&self.outages)));
        self.limits.reply = Duration::MAX;
    }

    /// Returns the job for one worker, whose client library has connections of its own.
    pub(super) fn for_worker(&self) -> Self {
        let library = self.library.as_ref();
        Self {
            library: library.map(|library| Arc::new(library.for_worker())),
            ..self.clone()
        }
    }

    /// Returns the address of the server and the settings for connections to it.
    pub(super) fn way(&self) -> Access {
        let mut access = Access {
            read_from: self.traffic.load.read_from,
            library: self.library.clone(),
            ..self.access.clone()
        };
        access.login_commands.extend(
            self.virtual_time
                .map(|_| declared_pipeline(self.traffic.load)),
        );
        access
    }

    /// Returns the object that sends the time to a server with a virtual clock.
    pub(super) fn time_teller(&self) -> Option<TimeTeller> {
        let time = self.virtual_time?;
        Some(TimeTeller::new(time, Arc::clone(&self.timed_requests)))
    }

    /// Returns the schedule of worker `worker` for a phase that starts at `began_ns`.
    pub(super) fn schedule(&self, began_ns: u64, worker: u64) -> Schedule {
        match self.replay.and_then(|replay| replay.worker(worker)) {
            Some(mut replay) => {
                let load = self.traffic.load;
                if self.virtual_time.is_some() && load.clients == 1 && load.pipeline > 1 {
                    replay.wait_for_whole_rounds();
                }
                Schedule::of_replay(load, replay, began_ns)
            }
            None => Schedule::of_load(
                self.traffic.load,
                self.traffic.arrivals(),
                began_ns,
                worker,
                self.traffic.worker_count(),
            ),
        }
    }
}
