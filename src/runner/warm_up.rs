//! Runs a short unrecorded load before a comparison. Without it the first variant would look slower than the others,
//! because CPU caches are cold, the clock rate is low and the system has not yet allocated memory.

use cachebench_model::plan::Experiment;
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::thread;
use std::time::{Duration, Instant};

use super::{NoObserver, Run, RunEnd};
use cachebench_loadgen::StopFlag;
use cachebench_model::plan::{Plan, Survival};
use cachebench_traces::Traces;

/// Maximum duration of the warm-up.
const LENGTH: Duration = Duration::from_millis(500);
/// Time between two checks whether the user has stopped the run.
const LOOK: Duration = Duration::from_millis(20);

impl Run<'_> {
    /// Runs the first variant once, up to [`LENGTH`], if there are several variants. A cluster is not warmed up, because it
    /// would take longer to start than the warm-up lasts, and neither is an application, which is limited by its
    /// database. On a virtual clock it changes only the speed, so it is skipped unless that is judged.
    pub(super) fn warm_up(&mut self) -> Result<(), RunEnd> {
        let has_application = self.plan.application.is_some();
        let is_needless = !self.judges_speed && self.plan.target.has_virtual_clock();
        if is_needless
            || self.variants.len() < 2
            || self.plan.target.is_cluster()
            || has_application
        {
            return Ok(());
        }
        let plan = Plan {
            read_back: false,
            stop_if: Vec::new(),
            survival: Survival {
                probe: false,
                groups: Vec::new(),
            },
            following: Default::default(),
            ..self.plan.clone()
        };
        let (user, enough) = (self.interrupt, &StopFlag::new());
        let stopped = thread::scope(|scope| {
            let (done, is_done) = channel::<()>();
            scope.spawn(move || {
                let began = Instant::now();
                while began.elapsed() < LENGTH && !user.is_stopped() {
                    if is_done.recv_timeout(LOOK) != Err(RecvTimeoutError::Timeout) {
                        return;
                    }
                }
                enough.pull();
            });
            drive(
                &plan.into(),
                self.traces,
                self.maxmemory_bytes.get(&0).copied(),
                enough,
                done,
            )
        });
        match stopped {
            _ if self.interrupt.is_stopped() => Err(RunEnd::Interrupted),
            Some(RunEnd::Failed(error)) => Err(RunEnd::Failed(error)),
            _ => Ok(()),
        }
    }
}

/// Runs the first variant unless `enough` is set before. Returns the error if that fails. Dropping `_done` at the
/// end tells the caller's timer thread to stop.
fn drive(
    experiment: &Experiment,
    traces: &Traces,
    maxmemory_bytes: Option<u64>,
    enough: &StopFlag,
    _done: Sender<()>,
) -> Option<RunEnd> {
    let mut silent = NoObserver;
    let mut run = Run::new(experiment, traces, &mut silent, enough);
    run.maxmemory_bytes
        .extend(maxmemory_bytes.map(|bytes| (0, bytes)));
    run.repetition(0, 0).stop
}
