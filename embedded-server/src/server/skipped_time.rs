//! Moves a virtual clock, and does the background work of the time that it skips.

use std::ops::Range;
use std::time::Duration;

use super::{CRON_BUDGET, CYCLES_MAX, Server};
use crate::keyspace::Keyspace;

pub(super) type ClockObserver = Box<dyn FnMut(Range<u64>, &Keyspace) + Send>;

impl Server {
    /// From now on, calls `observer` just before a virtual clock moves, with the microseconds that it is going to skip.
    #[doc(hidden)]
    pub fn observe_clock(&mut self, observer: impl FnMut(Range<u64>, &Keyspace) + Send + 'static) {
        self.clock_observer = Some(Box::new(observer));
    }

    /// Moves a virtual clock forward, and does the background work for the skipped time, such as removing expired keys.
    pub fn advance(&mut self, by: Duration) {
        // The last command may have exceeded `maxmemory`, and the next one evicts keys. The choice depends on the time. So the
        // keys are evicted before it changes, whether or not another client happens to send a command now.
        self.lacks_memory();
        self.running = None;
        self.publish_removals();
        let by_us = u64::try_from(by.as_micros()).unwrap_or(u64::MAX);
        self.advance_to(self.clock.now_us().saturating_add(by_us));
        // A test that moves the clock just past a TTL expects a cycle at that time.
        self.read_clock();
        if by_us == 0 || !self.now_us.is_multiple_of(self.cron_period_us()) {
            self.tick();
        }
    }

    /// Moves a virtual clock forward to `unix_us`, in microseconds since the Unix epoch, and does the background work
    /// for the skipped time. A client may ask for this between its commands, so that each command runs at its own time.
    /// The call has no effect on a real clock, or if the clock is already later than `unix_us`.
    pub fn advance_to(&mut self, unix_us: u64) {
        let before_us = self.clock.now_us();
        if unix_us <= before_us || !self.clock.is_virtual() {
            return;
        }
        if let Some(observer) = &mut self.clock_observer {
            observer(before_us..unix_us, &self.keyspace);
        }
        let period_us = self.cron_period_us();
        let (mut tick, last) = (before_us / period_us, unix_us / period_us);
        while tick < last {
            // One sweep finds all that earlier ones would have removed, and a second leaves as many expired keys as they would.
            // So the work depends on the number of keys, however long the time is.
            tick = (tick + 1)
                .max(last.saturating_sub(2 * self.keyspace.cycles_per_sweep(CRON_BUDGET)));
            self.move_clock_to(tick * period_us);
            self.tick();
        }
        self.move_clock_to(unix_us);
    }

    pub(crate) fn cron_period_us(&self) -> u64 {
        1_000_000 / u64::from(self.config.hz.clamp(1, 500))
    }

    fn move_clock_to(&mut self, unix_us: u64) {
        let by_us = unix_us.saturating_sub(self.clock.now_us());
        self.clock.advance(Duration::from_micros(by_us));
        self.read_clock();
        self.unblock_due();
        self.end_due_pause();
    }

    fn tick(&mut self) {
        let mut cycles = 0;
        loop {
            let before = *self.keyspace.counters();
            if !self.keyspace_cron() {
                return;
            }
            cycles += 1;
            // A cycle can also use up its budget on buckets without a TTL. Fields are no part of a sweep, so none may be left.
            let is_worth_more = cycles < CYCLES_MAX && *self.keyspace.counters() != before;
            if !is_worth_more && !self.has_due_fields() {
                return;
            }
        }
    }
}
