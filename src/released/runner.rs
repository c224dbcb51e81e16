//! Runs a plan with all variants, repetitions and phases, and returns the recording.

use crate::parts::Meeting;
use crate::recording::model::Recording;
use crate::workload::plan::Plan;
use cachebench_traces::Traces;

mod events;

#[doc(hidden)]
pub use crate::released::old_paths::in_runner::*;
pub use cachebench_loadgen::latency_buckets::LatencyBuckets;
pub use cachebench_loadgen::{PhaseProgress, StopFlag};
pub use cachebench_model::recording::records::reads_by_space;
pub use cachebench_runner::{PhaseLength, Progress, RunError};
pub use cachebench_traces::check_traces::Look;

/// Opens every trace of `plan` and reads its first requests.
///
/// # Errors
///
/// A message about the first trace that cannot be replayed.
pub fn look(plan: &Plan) -> Result<Look, String> {
    cachebench_traces::check_traces::look(&plan.into(), &Traces::default())
}

/// Runs `plan` and returns the recording.
///
/// `command` is recorded as the command line of the run. It must not contain passwords.
///
/// # Errors
///
/// Only before the first measurement. Later errors and interrupts end the run, and the recording says so with
/// `Outcome::Failed` or `Outcome::Interrupted`.
pub fn run(
    plan: &Plan,
    command: Vec<String>,
    observer: &mut dyn Observer,
    interrupt: &StopFlag,
) -> Result<Recording, RunError> {
    run_part(plan, command, observer, interrupt, None)
}

/// Like `run`, but together with the other `parts`, if there are any. Part 1 returns the results of all parts, and every
/// other part its own.
///
/// # Errors
///
/// See `run`.
pub fn run_part(
    plan: &Plan,
    command: Vec<String>,
    observer: &mut dyn Observer,
    interrupt: &StopFlag,
    parts: Option<&mut Meeting>,
) -> Result<Recording, RunError> {
    let recording = cachebench_runner::run_part(
        &plan.into(),
        &Traces::default(),
        command,
        &mut events::Forward(observer),
        interrupt,
        parts,
    )?;
    Ok((&recording).into())
}

/// Returns the number of threads on which the clients of `plan` run.
#[must_use]
pub fn threads(plan: &Plan) -> u64 {
    cachebench_runner::threads(&plan.into())
}

pub use events::{Event, NoObserver, Observer};
#[doc(hidden)]
pub mod ab_test {
    use std::time::Duration;

    use crate::gate::ab::Rules;
    use crate::gate::{AbResult, Contested};
    use crate::runner::{RunError, StopFlag};
    use crate::workload::plan::Plan;

    pub use cachebench_runner::ab_test::{AbProgress, Observer, Timing};

    pub fn contest(
        contest: &AbTest<'_>,
        observer: &mut dyn FnMut(AbProgress<'_>),
        interrupt: &StopFlag,
    ) -> Result<Contested, RunError> {
        contest.with_own(|own| cachebench_runner::ab_test::contest(own, observer, interrupt))
    }

    pub fn measure(
        contest: &AbTest<'_>,
        rules: &Rules,
        time_limit: Option<Duration>,
        observer: &mut Observer<'_>,
        interrupt: &StopFlag,
    ) -> Result<AbResult, RunError> {
        contest.with_own(|own| {
            cachebench_runner::ab_test::measure(own, rules, time_limit, observer, interrupt)
        })
    }

    #[derive(Debug, Clone, Copy)]
    pub struct AbTest<'a> {
        pub baseline: &'a Plan,
        pub candidate: &'a Plan,
        pub variant: usize,
        pub phase: usize,
        pub timing: Timing,
    }

    impl AbTest<'_> {
        fn with_own<T>(
            &self,
            then: impl FnOnce(&cachebench_runner::ab_test::AbTest<'_>) -> T,
        ) -> T {
            let Self {
                baseline,
                candidate,
                variant,
                phase,
                timing,
            } = *self;
            then(&cachebench_runner::ab_test::AbTest {
                baseline: &baseline.into(),
                candidate: &candidate.into(),
                traces: &Default::default(),
                variant,
                phase,
                timing,
            })
        }
    }
}

#[doc(hidden)]
pub mod host {
    pub use cachebench_model::host::machine;
}

#[doc(hidden)]
pub mod traces {
    use std::fs::File;

    use crate::trace::Trace;
    use crate::workload::plan::RecordedTrace;

    pub fn file(recorded: &RecordedTrace) -> Result<File, String> {
        cachebench_traces::traces::file(&recorded.into())
    }

    pub fn has_times(recorded: &RecordedTrace) -> bool {
        super::Traces::default().has_times(&recorded.into())
    }

    pub fn open(recorded: &RecordedTrace) -> Result<Trace, String> {
        super::Traces::default().open(&recorded.into())
    }
}
