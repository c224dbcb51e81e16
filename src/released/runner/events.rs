//! The events of a run as programs receive them.

use super::{PhaseLength, Progress};
use crate::recording::model::{PhaseRecord, Server, SurvivalRecord};
use cachebench_runner as own;

/// Receives the events of a run, for example to show the progress.
pub trait Observer {
    /// Handles an event. This method is called on the thread that called [`super::run`]. The load runs on other
    /// threads, so a slow observer does not slow it down.
    fn on(&mut self, event: Event<'_>);

    /// Learns that a step outside the phases begins, such as `looking up the surviving keys`. It can take long with many keys,
    /// and lasts until the next step or event.
    fn on_step(&mut self, _name: &str) {}
}

/// An observer that ignores all events.
#[derive(Debug, Clone, Copy, Default)]
pub struct NoObserver;

impl Observer for NoObserver {
    fn on(&mut self, _event: Event<'_>) {}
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

pub(super) struct Forward<'a>(pub(super) &'a mut dyn Observer);

impl own::Observer for Forward<'_> {
    fn on(&mut self, event: own::Event<'_>) {
        self.0.on(match event {
            own::Event::Connected { server } => Event::Connected { server },
            own::Event::Calibrating { keys } => Event::Calibrating { keys },
            own::Event::Calibrated {
                label: _,
                maxmemory_bytes,
                fitting_keys,
            } => Event::Calibrated {
                maxmemory_bytes,
                fitting_keys,
            },
            own::Event::StartingDatabase => Event::StartingDatabase,
            own::Event::DatabaseReady { name, page_s } => Event::DatabaseReady { name, page_s },
            own::Event::RepetitionBegan {
                variant,
                label,
                repetition,
                repetitions,
            } => Event::RepetitionBegan {
                variant,
                label,
                repetition,
                repetitions,
            },
            own::Event::PhaseBegan {
                phase,
                name,
                extent,
            } => Event::PhaseBegan {
                phase,
                name,
                extent,
            },
            own::Event::Progress(one) => Event::Progress(one),
            own::Event::PhaseEnded { phase, record } => {
                return self.0.on(Event::PhaseEnded {
                    phase,
                    record: &record.into(),
                });
            }
            own::Event::Probed {
                variant,
                repetition,
                survival,
            } => Event::Probed {
                variant,
                repetition,
                survival,
            },
            own::Event::Warning(one) => Event::Warning(one),
        });
    }

    fn on_step(&mut self, name: &str) {
        self.0.on_step(name);
    }
}
