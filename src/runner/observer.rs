//! The events of a run, such as the start of a phase, and the trait for receiving them.

use cachebench_loadgen::PhaseProgress;
use cachebench_model::recording::records::{PhaseRecord, Server, SurvivalRecord};

/// Receives the events of a run, for example to show the progress.
pub trait Observer {
    /// Handles an event. This method is called on the thread that called [`super::run`]. The load runs on other
    /// threads, so a slow observer does not slow it down.
    fn on(&mut self, event: Event<'_>);

    /// Learns that a step outside the phases begins, such as `looking up the surviving keys`. It can take long with many keys,
    /// and lasts until the next step or event.
    fn on_step(&mut self, _name: &str) {}

    /// Precedes [`Event::Progress`] of a phase with requests. `servers` tells their state, to an observer that shows it.
    fn on_servers(&mut self, _progress: &Progress, _servers: &dyn Fn() -> ServersNow) {}

    /// Learns before the first request that the server is across a network, how long the run will therefore take at least, and
    /// whether measured phases are sent in batches.
    fn on_distance(&mut self, _round_trip_s: f64, _length_s: f64, _has_batches: bool) {}

    /// Whether it passes on the live latencies of every repetition, so that the run must measure them as the plan says.
    fn exports_speed(&self) -> bool {
        false
    }
}

/// The servers during a phase.
#[derive(Debug, Clone, Default)]
pub struct ServersNow {
    /// The latest `used_memory` of all masters together, if they report it.
    pub used_bytes: Option<u64>,
    /// For each of several servers, its name and the requests that it was sent so far.
    pub requests_by_node: Vec<(String, u64)>,
}

/// An observer that ignores all events.
#[derive(Debug, Clone, Copy, Default)]
pub struct NoObserver;

impl Observer for NoObserver {
    fn on(&mut self, _event: Event<'_>) {}
}

/// The observer of a run. It hears of one repetition after the other, so those that begin early are muted for a while.
pub(super) struct Audience<'a> {
    pub(super) observer: &'a mut dyn Observer,
    pub(super) is_muted: bool,
}

impl Audience<'_> {
    pub(super) fn on(&mut self, event: Event<'_>) {
        if !self.is_muted || matches!(event, Event::Warning(_)) {
            self.observer.on(event);
        }
    }

    pub(super) fn on_progress(&mut self, progress: &Progress, servers: &dyn Fn() -> ServersNow) {
        if !self.is_muted {
            self.observer.on_servers(progress, servers);
            self.observer.on(Event::Progress(progress));
        }
    }

    pub(super) fn on_step(&mut self, name: &str) {
        if !self.is_muted {
            self.observer.on_step(name);
        }
    }
}

/// An event of a run.
#[derive(Debug, Clone, Copy)]
pub enum Event<'a> {
    /// The first server of the run is ready.
    Connected {
        /// The name, version and configuration of the server.
        server: &'a Server,
    },
    /// The calibration of `capacity: { keys: … }` starts. It takes about as long as writing all keys three times.
    Calibrating {
        /// Number of keys that should fit into the server.
        keys: u64,
    },
    /// The calibration of the memory limit has finished.
    Calibrated {
        /// The variant, if there are several.
        label: Option<&'a str>,
        /// The `maxmemory` setting that the calibration has found, in bytes.
        maxmemory_bytes: u64,
        /// Number of keys that fit into the server with the calibrated `maxmemory` setting.
        fitting_keys: u64,
    },
    /// The database behind the application is started and filled, which takes a few seconds.
    StartingDatabase,
    /// The database is ready.
    DatabaseReady {
        /// The name and version of the database.
        name: &'a str,
        /// How long the query for a page takes if the database has nothing else to do, in seconds.
        page_s: f64,
    },
    /// A repetition of a variant starts.
    RepetitionBegan {
        /// Index of the variant.
        variant: usize,
        /// The variant's label.
        label: &'a str,
        /// Number of the repetition, counted from 0.
        repetition: u32,
        /// Total number of repetitions of each variant.
        repetitions: u32,
    },
    /// A phase starts.
    PhaseBegan {
        /// The index of the phase.
        phase: usize,
        /// The phase's name.
        name: &'a str,
        /// The length of the phase.
        extent: PhaseLength,
    },
    /// The current rates and totals of the running phase. This event is sent about ten times a second.
    Progress(&'a Progress),
    /// A phase has ended, even if it was not complete.
    PhaseEnded {
        /// The index of the phase.
        phase: usize,
        /// The results of the phase.
        record: &'a PhaseRecord,
    },
    /// The surviving keys have been determined.
    Probed {
        /// Index of the variant.
        variant: usize,
        /// Number of the repetition, counted from 0.
        repetition: u32,
        /// Which keys survived.
        survival: &'a SurvivalRecord,
    },
    /// A warning that limits how far the results can be trusted. It is also stored in the recording.
    Warning(&'a str),
}

/// The length of a phase, for the progress display.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum PhaseLength {
    /// The phase sends this number of requests.
    Requests(u64),
    /// The phase sends requests for this many seconds.
    Seconds(f64),
    /// The phase is a pause of this many seconds, which takes no time if the server has a virtual clock.
    Pause(f64),
}

/// The progress of a phase, with rates over the last second.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Progress {
    /// Time in seconds since the phase started.
    pub elapsed_s: f64,
    /// Number of replies per second.
    pub rate: f64,
    /// Number of scheduled requests per second.
    pub due_rate: f64,
    /// Hits divided by reads; absent if nothing was read.
    pub hit_ratio: Option<f64>,
    /// Median latency, accurate to 3 %; absent without replies.
    pub p50_s: Option<f64>,
    /// 99th percentile of the latency, accurate to 3 %; absent without replies.
    pub p99_s: Option<f64>,
    /// Number of messages per second that subscribers have received.
    pub delivery_rate: f64,
    /// 99th percentile of the time to the delivery of a message, accurate to 3 %; absent without deliveries.
    pub delivery_p99_s: Option<f64>,
    /// Numbers of requests, hits, misses and errors since the phase started.
    pub so_far: PhaseProgress,
}
