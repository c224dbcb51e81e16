//! Runs an A/B test. First the ordinary runner runs the whole workload on each side. Then speed is measured: a candidate server and two
//! instances of the baseline server run at the same time and get the load in alternating time slices.
//!
//! `suite` goes through the tests of a workload, and `timed` measures one of them.

mod early_signs;
mod fewer_clients;
mod gauges;
mod passes;
mod preparation;
mod replay;
mod reuse;
mod servers;
mod suite;
mod timed;
mod whole;

use std::time::Duration;

pub use self::suite::{Suite, Test, measure_suite};
pub use self::timed::Tell;
pub use self::whole::{Runner, Whole};
use cachebench_model::plan::{Experiment, Plan};
use cachebench_traces::Traces;

/// The definition of an A/B test: what is compared, and for how long.
#[derive(Debug, Clone, Copy)]
struct AbTest<'a> {
    /// The workload with the baseline's target.
    baseline: &'a Experiment,
    /// The same workload with the candidate's target.
    candidate: &'a Experiment,
    /// What is known of the traces that both replay.
    traces: &'a Traces,
    /// Index of the variant whose directives both servers get.
    variant: usize,
    /// Index of the measured phase. The phases before it run once on each server.
    phase: usize,
    /// Durations of the time slices, of the pairs of measurements and of the warm-up.
    timing: Timing,
}

impl<'a> AbTest<'a> {
    /// The plans of the timed variant for the baseline and the candidate.
    fn plans(&self) -> [&'a Plan; 2] {
        [self.baseline, self.candidate].map(|side| side.plan(self.variant))
    }
}

/// The durations in an A/B test.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Timing {
    /// Minimum length of a time slice, during which only one server gets the load.
    pub slice: Duration,
    /// Measuring time for one pair of measurements. A second instance of the baseline adds half of it.
    pub pair: Duration,
    /// Duration of the load that is sent after every start of the servers without being recorded.
    pub warm_up: Duration,
}

impl Default for Timing {
    fn default() -> Self {
        Self {
            slice: Duration::from_millis(5),
            pair: Duration::from_millis(125),
            warm_up: Duration::from_millis(250),
        }
    }
}

impl Timing {
    /// The durations with which all pairs of a test fit into `limit`, if the servers start quickly.
    pub fn within(limit: Duration) -> Self {
        Self {
            pair: limit / 240,
            warm_up: limit / 120,
            ..Self::default()
        }
    }
}

/// Progress of an A/B test, for the progress display.
#[derive(Debug, Clone, Copy)]
pub enum AbProgress {
    /// The test starts new servers. This happens several times, and each time is called a launch.
    Launching {
        /// Number of times that the test has started new servers before.
        launch: usize,
    },
    /// A trace is being replayed.
    Replaying {
        /// Number of requests sent to each server since the start of the trace.
        requests: u64,
    },
    /// A pair of measurements, of the baseline and the candidate, is complete.
    Measured {
        /// Number of pairs of measurements so far.
        pairs: usize,
        /// Number of pairs of measurements after which the test makes its next decision.
        wanted: usize,
    },
    /// The test has evaluated all pairs of measurements so far. It may need more of them.
    Looked,
}
