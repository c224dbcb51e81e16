//! A flag that stops a run from another thread.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

/// Interval at which a waiting thread checks the flag.
const TICK: Duration = Duration::from_millis(100);

/// Stops a run, for example after Ctrl-C. Clones share the same flag.
#[derive(Debug, Clone, Default)]
pub struct StopFlag {
    is_set: Arc<AtomicBool>,
    deadline: Option<Instant>,
    /// Whether the run has ended itself, which does not concern later runs with the same flag.
    has_ended: Arc<AtomicBool>,
}

impl StopFlag {
    /// Creates a flag that is not set.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Asks the run to stop. This takes up to a tenth of a second, and results are kept.
    pub fn pull(&self) {
        self.is_set.store(true, Ordering::Relaxed);
    }

    /// Whether the flag is set, so that the run should stop.
    #[must_use]
    pub fn is_stopped(&self) -> bool {
        self.is_set.load(Ordering::Relaxed)
            || self.has_run_ended()
            || self.deadline.is_some_and(|at| Instant::now() >= at)
    }

    /// Waits for `length`, or until the flag is set. Returns true if the run should stop.
    #[must_use]
    pub fn wait(&self, length: Duration) -> bool {
        let began = Instant::now();
        while began.elapsed() < length && !self.is_stopped() {
            thread::sleep(TICK.min(length.saturating_sub(began.elapsed())));
        }
        self.is_stopped()
    }
}

impl StopFlag {
    /// A clone that also counts as set once `limit` has passed, if there is one.
    pub fn with_time_limit(&self, limit: Option<Duration>) -> Self {
        Self {
            deadline: limit.and_then(|limit| Instant::now().checked_add(limit)),
            ..self.clone()
        }
    }

    /// A clone on which [`Self::end_run`] does not affect this flag.
    pub fn for_one_run(&self) -> Self {
        Self {
            has_ended: Arc::default(),
            ..self.clone()
        }
    }

    /// Stops the run for a reason of its own, which the caller keeps.
    pub fn end_run(&self) {
        self.has_ended.store(true, Ordering::Relaxed);
    }

    /// Whether [`Self::end_run`] was called.
    pub fn has_run_ended(&self) -> bool {
        self.has_ended.load(Ordering::Relaxed)
    }
}
