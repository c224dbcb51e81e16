//! Runs a plan with all variants, repetitions and phases, and returns the recording.

pub use crate::load::loadgen::latency_buckets::LatencyBuckets;
pub use crate::load::loadgen::{PhaseProgress, StopFlag};
pub use crate::load::runner::{
    Event, NoObserver, Observer, PhaseLength, Progress, RunError, run, run_part, threads,
};
pub use crate::model::recording::records::reads_by_space;
#[doc(hidden)]
pub use crate::released::old_paths::in_runner::*;
pub use crate::requests::check_traces::{Look, look};

#[doc(hidden)]
pub mod ab_test {
    pub use crate::load::runner::ab_test::{
        AbProgress, AbTest, Observer, Timing, contest, measure,
    };
}

#[doc(hidden)]
pub mod host {
    pub use crate::model::host::machine;
}

#[doc(hidden)]
pub mod traces {
    pub use crate::requests::traces::{file, has_times, open};
}
