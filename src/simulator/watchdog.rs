//! Notices a Lua call that never returns. Lua ends a script between two instructions, but cannot stop one of its library functions, such
//! as a search with a pattern that backtracks for years. Only the end of the process stops that.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, OnceLock, Weak};
use std::thread;
use std::time::Duration;

/// Prints the message of a stuck script and ends the process. Only the program sets it, because a library must not do that.
pub static ON_STUCK: OnceLock<fn(String)> = OnceLock::new();

/// This is later than the interpreter's own limit, which knows the exact line. Ticks are counted, so that the time during which the
/// process is suspended does not count.
const TICKS_MAX: u32 = 30;
const TICK: Duration = Duration::from_millis(500);

/// Has the number of the current call in its upper half, and the first line of the called function in the lower one; 0 between calls.
pub(super) struct Watchdog {
    current: Arc<AtomicU64>,
    calls: u64,
}

impl Watchdog {
    pub(super) fn new(path: String) -> Self {
        let current = Arc::default();
        let watched = Arc::downgrade(&current);
        if let Some(end) = ON_STUCK.get() {
            thread::spawn(move || {
                if let Some(line) = stuck_line(&watched, TICK) {
                    end(format!(
                        "{path}, line {line}: the call that begins here does not end; look for slow calls of `string` or `table`"
                    ));
                }
            });
        }
        Self { current, calls: 0 }
    }

    #[inline]
    pub(super) fn during<T>(&mut self, line: i32, call: impl FnOnce() -> T) -> T {
        self.calls = self.calls.wrapping_add(1 << 32);
        self.current
            .store(self.calls | u64::from(line.unsigned_abs()), Relaxed);
        let result = call();
        self.current.store(0, Relaxed);
        result
    }
}

/// Waits until a call is stuck, or until the watchdog is dropped.
fn stuck_line(current: &Weak<AtomicU64>, tick: Duration) -> Option<u32> {
    let mut last = 0;
    let mut ticks = 0;
    while ticks < TICKS_MAX {
        thread::sleep(tick);
        let call = current.upgrade()?.load(Relaxed);
        ticks = if call == last && call != 0 {
            ticks + 1
        } else {
            0
        };
        last = call;
    }
    Some(last as u32)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_call_that_does_not_return_is_found_with_its_line() {
        let mut watchdog = Watchdog::new("a.lua".to_owned());
        let watched = Arc::downgrade(&watchdog.current);
        watchdog.during(3, || ());
        assert_eq!(
            watchdog.during(7, || stuck_line(&watched, Duration::ZERO)),
            Some(7)
        );
        drop(watchdog);
        assert_eq!(stuck_line(&watched, Duration::ZERO), None);
    }
}
