//! Measures the CPU time of the calling thread, and the time that it waited for a CPU.

use std::ops::{Add, Sub};

use cachebench_support::system;

/// The CPU time of a thread and the time that it waited for a CPU, in seconds, since the start of the thread or between
/// two measurements.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct ThreadUsage {
    /// CPU time in user and system mode; 0 if unknown.
    pub cpu_s: f64,
    /// Time in which the thread was ready but other threads used the CPU; 0 if unknown.
    pub delayed_s: f64,
}

impl ThreadUsage {
    /// Returns the CPU time of the calling thread, and the time that it waited for a CPU, since the thread started.
    #[must_use]
    pub fn now() -> Self {
        Self {
            cpu_s: system::thread_cpu_time().as_secs_f64(),
            delayed_s: system::thread_delay().unwrap_or_default().as_secs_f64(),
        }
    }
}

impl Add for ThreadUsage {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self {
            cpu_s: self.cpu_s + other.cpu_s,
            delayed_s: self.delayed_s + other.delayed_s,
        }
    }
}

impl Sub for ThreadUsage {
    type Output = Self;

    fn sub(self, before: Self) -> Self {
        Self {
            cpu_s: self.cpu_s - before.cpu_s,
            delayed_s: self.delayed_s - before.delayed_s,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::{Duration, Instant};

    use super::*;

    const LIMIT: Duration = Duration::from_secs(120);

    #[test]
    fn work_takes_cpu_time() {
        let (before, began) = (ThreadUsage::now(), Instant::now());
        let mut word = 1_u64;
        while (ThreadUsage::now() - before).cpu_s == 0.0 && began.elapsed() < LIMIT {
            word = std::hint::black_box(word.wrapping_mul(3));
        }
        assert!((ThreadUsage::now() - before).cpu_s > 0.0);
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn busy_cores_increase_the_waiting_time() {
        use std::sync::atomic::{AtomicBool, Ordering};
        use std::thread;

        let (before, began) = (ThreadUsage::now(), Instant::now());
        let done = AtomicBool::new(false);
        thread::scope(|scope| {
            for _ in 0..thread::available_parallelism().map_or(1, usize::from) {
                scope.spawn(|| {
                    while !done.load(Ordering::Relaxed) {
                        std::hint::spin_loop();
                    }
                });
            }
            while (ThreadUsage::now() - before).delayed_s == 0.0 && began.elapsed() < LIMIT {
                std::hint::spin_loop();
            }
            done.store(true, Ordering::Relaxed);
        });
        assert!((ThreadUsage::now() - before).delayed_s > 0.0);
    }
}
