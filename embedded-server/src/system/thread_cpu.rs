//! The CPU time of threads.
//!
//! A server is one thread. The load generator may run in the same process, so the CPU time of the process would not show how much
//! the server needs.

use std::time::Duration;

use super::os;

/// The CPU time that a thread has used.
#[derive(Debug, Clone, Copy, Default)]
pub struct ThreadTime {
    /// The CPU time that the thread has used in user mode.
    pub user: Duration,
    /// The CPU time that the thread has used in the kernel.
    pub system: Duration,
}

/// Returns the CPU time that the calling thread has used.
#[must_use]
pub fn of_this_thread() -> ThreadTime {
    os::thread_time().unwrap_or_default()
}

/// The CPU clock of a thread. Other threads can read it too.
#[derive(Debug, Clone, Copy)]
pub struct ThreadClock(os::ThreadClock);

impl ThreadClock {
    /// Returns the CPU clock of the calling thread, or `None` if the system has none.
    #[must_use]
    pub fn of_this_thread() -> Option<Self> {
        os::ThreadClock::of_this_thread().map(Self)
    }

    /// Returns the CPU time that the thread has used in user mode and in the kernel, or `None` if the thread has ended.
    #[must_use]
    pub fn read(self) -> Option<Duration> {
        self.0.read()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cpu_time_grows_with_work_and_ends_with_the_thread() {
        let clock = ThreadClock::of_this_thread().unwrap();
        let before = clock.read().unwrap();
        let has_worked = |_| clock.read().unwrap() >= before + Duration::from_millis(5);
        assert!((0..10_000_000).any(has_worked));
        let time = of_this_thread();
        assert!(time.user + time.system > Duration::ZERO);
        let dead = std::thread::spawn(ThreadClock::of_this_thread)
            .join()
            .unwrap()
            .unwrap();
        // The thread can exist for a short time after `join` has returned.
        assert!((0..120_000).any(|_| {
            std::thread::sleep(Duration::from_millis(1));
            dead.read().is_none()
        }));
    }
}
