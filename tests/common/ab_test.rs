//! An A/B test without the command line.

use std::cell::RefCell;
use std::time::Duration;

use cachebench_loadgen::StopFlag;
use cachebench_model::plan::Experiment;
use cachebench_runner::ab_test::{AbProgress, Suite, Test, Timing, Whole, measure_suite};
use cachebench_runner::{NoObserver, RunError};
use cachebench_verdicts::gate::AbResult;
use cachebench_verdicts::gate::ab::{Judgement, Rules};

/// Measures the last phase of the first variant.
pub(crate) fn measure(
    [baseline, candidate]: [&Experiment; 2],
    timing: Timing,
    limits: (&Rules, Option<Duration>),
    observer: impl FnMut(AbProgress),
    interrupt: &StopFlag,
) -> Result<AbResult, RunError> {
    let suite = Suite {
        baseline,
        candidate,
        traces: &Default::default(),
        tests: &[Test {
            variant: 0,
            phase: baseline.first().phases.len() - 1,
            timing,
            pair_factor: 1,
            is_chosen_phase: true,
            is_chosen_variant: true,
        }],
        are_phases_chosen: true,
    };
    let whole = Whole {
        runner: &mut |experiment, stop| super::run_plan(experiment, &mut NoObserver, stop),
        runs: &mut Default::default(),
        have_failed: &|_| false,
    };
    let observer = RefCell::new(observer);
    let tell = |_: &str, progress, _: Option<&Judgement>| observer.borrow_mut()(progress);
    let mut measured = measure_suite(&suite, limits, &tell, whole, interrupt)?;
    Ok(measured.tests.pop().ok_or(RunError::Interrupted)?.result)
}
