//! Joins the commands of a log into *touches*: a read with the writes that belong to it, or a write alone.
//!
//! The write after a miss depends on the size of today's cache. Joined with its read, it leaves traffic that is the same for any
//! cache.

use super::log::{Log, Touch};
use super::popularity::scattered;

/// A write belongs to a read of its key that was at most this long ago and has no write yet.
const REFILL_MS: u64 = 1000;
/// A slow database delays the write after a miss. In the log of a server, a write counts as that refill if it follows the read within
/// half of the key's idle time, and within this limit. An unrelated write to a rarely used key is unlikely so soon.
const SLOW_REFILL_MS: u64 = 5000;
/// On a server, a read repeats one that was at most this long ago, as GET does after EXISTS or after taking a lock. The key must have
/// been idle for so many times as long before, so that another visitor rarely reads it by chance.
const REPEAT_MS: u64 = 100;
const IDLE_PER_REPEAT: u64 = 50;
/// A write belongs to another write of its key that was at most this long ago, as EXPIRE does to HSET.
const BATCH_MS: u64 = 25;
/// A key that was written at most this long ago is taken to be still stored.
const SURELY_STORED_MS: u64 = 2000;
/// Of a log with more touches, only those of a random part of the keys are kept.
const TOUCHES_MAX: usize = 1 << 21;
/// That part has at least this number of keys. If it would have fewer, the end of the log is left out instead.
const SAMPLED_KEYS_MIN: usize = 2000;
/// Number of removed keys whose age is remembered for each pattern.
const AGES_MAX: usize = 1000;

/// What a command does with a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Action {
    /// Only a trace with replies says whether the read has missed.
    Read {
        missed: Option<bool>,
    },
    Write,
    /// Writes the key only if it is missing.
    Add,
    /// Changes only the TTL.
    Expire,
    Delete,
    /// The key expires or is deleted; the source does not say which.
    Removal,
}

/// What a command of a log does with one of its keys.
#[derive(Debug, Clone, Copy)]
pub(crate) struct KeyUse {
    pub(crate) at_ms: u64,
    /// Keys are numbered from 0 without gaps.
    pub(crate) key: u32,
    /// The place of the key's pattern. Only that of its first use counts.
    pub(crate) pattern: u8,
    pub(crate) action: Action,
    /// The TTL in seconds that the command sets, which is infinite if it takes the TTL away. For a read, the TTL that the key gets
    /// after a miss.
    pub(crate) ttl_s: Option<f64>,
    /// Memory of the key with its value, without the hash tables; 0 if unknown.
    pub(crate) bytes: u32,
}

impl KeyUse {
    /// Converts a TTL in milliseconds, in which 0 stands for none.
    pub(crate) fn ttl_s(ttl_ms: u64) -> f64 {
        match ttl_ms {
            0 => f64::INFINITY,
            ttl_ms => ttl_ms as f64 / 1000.0,
        }
    }
}

/// What one touch does, and what is known about its key before it.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct TouchKind {
    pub(super) reads: bool,
    pub(super) writes: bool,
    /// Whether it writes the value even if the key is there.
    updates: bool,
    sets_ttl: bool,
    missed: Option<bool>,
    /// The reads after its first one, and its writes of the value.
    repeats: u8,
    value_writes: u8,
    /// For how many milliseconds the key was idle before, at most as many as matter. A key that the log has not shown yet is
    /// taken to be rare.
    idle_ms: u16,
    is_first: bool,
    follows_pause: bool,
    was_just_written: bool,
    /// Whether the log shows a write of the key whose TTL has not ended.
    was_written: bool,
}

impl TouchKind {
    /// Whether a read or a write belongs to this touch if it comes `pause_ms` after its last command.
    fn is_joined(self, by_read: bool, pause_ms: u64, is_of_server: bool) -> bool {
        let idle_ms = if is_of_server {
            u64::from(self.idle_ms)
        } else {
            0
        };
        match (self.writes || self.sets_ttl, by_read) {
            (true, true) => false,
            (true, false) => pause_ms <= BATCH_MS,
            (false, true) => pause_ms < (idle_ms / IDLE_PER_REPEAT).min(REPEAT_MS),
            (false, false) => pause_ms <= (idle_ms / 2).clamp(REFILL_MS, SLOW_REFILL_MS),
        }
    }
}

/// How many of some touches do what.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Tally {
    pub(super) touches: f64,
    pub(super) reads: f64,
    pub(super) writes: f64,
    pub(super) updates: f64,
    pub(super) sets_ttl: f64,
    pub(super) reads_and_writes: f64,
}

impl Tally {
    /// The touches that write without reading first.
    pub(super) fn writes_alone(self) -> f64 {
        self.writes - self.reads_and_writes
    }

    pub(super) fn count(&mut self, touch: TouchKind) {
        self.touches += 1.0;
        self.reads += f64::from(touch.reads);
        self.writes += f64::from(touch.writes);
        self.updates += f64::from(touch.updates);
        self.sets_ttl += f64::from(touch.sets_ttl);
        self.reads_and_writes += f64::from(touch.reads && touch.writes);
    }
}

/// The touches of a pattern, by what is known about their keys.
#[derive(Debug, Clone, Default)]
pub(super) struct Tallies {
    pub(super) all: Tally,
    /// Touches of keys that the log has shown before, and those of them that come after a pause.
    pub(super) later: Tally,
    pub(super) after_pause: Tally,
    pub(super) just_written: Tally,
    pub(super) written: Tally,
    /// Reads that repeat the read of their touch, and those of them after a miss that no write of their own follows.
    pub(super) repeats: f64,
    pub(super) repeats_of_misses: f64,
    /// Reads with a recorded reply, and those of them that have missed.
    pub(super) answered: f64,
    pub(super) missed: Tally,
    pub(super) deletes: f64,
    /// The deletions of keys that were just written, as locks are.
    pub(super) releases: f64,
    /// For some uses with [`Action::Removal`], the seconds since the key was stored.
    pub(super) removal_ages: Vec<f64>,
}

impl Tallies {
    fn count(&mut self, touch: TouchKind) {
        self.answered += f64::from(touch.missed.is_some());
        self.repeats += f64::from(touch.repeats);
        if touch.missed.unwrap_or(touch.writes) {
            let with_own_write = touch.value_writes.saturating_sub(1);
            self.repeats_of_misses += f64::from(touch.repeats.saturating_sub(with_own_write));
        }
        for (tally, counts) in [
            (&mut self.all, true),
            (&mut self.later, !touch.is_first),
            (&mut self.after_pause, touch.follows_pause),
            (&mut self.just_written, touch.was_just_written),
            (&mut self.written, touch.was_written),
            (&mut self.missed, touch.missed == Some(true)),
        ] {
            if counts {
                tally.count(touch);
            }
        }
    }
}

/// What is remembered of a key.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Key {
    pub(super) pattern: u8,
    pub(super) requests: u32,
    pub(crate) bytes: u32,
    /// The last TTL that the key has got; 0 if the log shows none.
    pub(super) ttl_s: f32,
    pub(super) first_ms: u64,
    pub(super) first: TouchKind,
    /// The last touch, which further writes may still join.
    open: Option<TouchKind>,
    last_ms: u64,
    /// When the key was last written, or first read after it was removed. Only valid with `is_written` or `is_stored`.
    written_ms: u64,
    is_written: bool,
    is_stored: bool,
}

/// Collects the uses of keys in a log, in the order of time. Takes about 64 bytes for each key.
#[derive(Debug, Clone, Default)]
pub(crate) struct TouchCollector {
    /// See [`Log::is_of_server`].
    pub(super) is_of_server: bool,
    pub(crate) keys: Vec<Key>,
    pub(super) patterns: Vec<Tallies>,
    /// The touches of the keys for which [`Self::is_sampled`] is true, with times in milliseconds.
    pub(super) touches: Vec<Touch>,
    /// How often the share of sampled keys was halved.
    halvings: u32,
    pub(super) requests: u64,
    first_ms: Option<u64>,
    pub(super) last_ms: u64,
    /// The current minute with its requests, and the most requests of any minute.
    minute: (u64, u64),
    pub(super) busiest_minute: u64,
}

impl TouchCollector {
    pub(crate) fn new(is_of_server: bool) -> Self {
        Self {
            is_of_server,
            ..Self::default()
        }
    }

    pub(crate) fn add(&mut self, one: KeyUse) {
        let first_ms = *self.first_ms.get_or_insert(one.at_ms);
        let at_ms = one.at_ms.saturating_sub(first_ms).max(self.last_ms);
        let number = one.key as usize;
        if number >= self.keys.len() {
            self.keys.resize(number + 1, Key::default());
        }
        let key = &mut self.keys[number];
        if key.requests == 0 {
            (key.pattern, key.first_ms) = (one.pattern, at_ms);
        }
        if usize::from(key.pattern) >= self.patterns.len() {
            self.patterns
                .resize(usize::from(key.pattern) + 1, Tallies::default());
        }
        let tallies = &mut self.patterns[usize::from(key.pattern)];
        if matches!(one.action, Action::Delete | Action::Removal) {
            return key.remove(one.action, at_ms, tallies);
        }
        if key.accept(one, at_ms, self.is_of_server, tallies) {
            self.keep(Touch {
                at: at_ms as f64,
                key: one.key,
                is_read: matches!(one.action, Action::Read { .. }),
            });
        }
        if at_ms / 60_000 != self.minute.0 {
            self.minute = (at_ms / 60_000, 0);
        }
        self.minute.1 += 1;
        self.busiest_minute = self.busiest_minute.max(self.minute.1);
        self.requests += 1;
        self.last_ms = at_ms;
    }

    /// Notes that a key is gone, at the time of the last request.
    pub(crate) fn remove(&mut self, key: u32) {
        if let Some(key) = self.keys.get_mut(key as usize).filter(|key| key.is_stored)
            && let Some(tallies) = self.patterns.get_mut(usize::from(key.pattern))
        {
            key.remove(Action::Removal, self.last_ms, tallies);
        }
    }

    pub(super) fn is_sampled(&self, key: u32) -> bool {
        is_sampled(key, self.halvings)
    }

    /// Whether the touches at the end of the log are left out.
    pub(super) fn is_cut(&self) -> bool {
        self.touches.len() >= TOUCHES_MAX
    }

    fn keep(&mut self, touch: Touch) {
        if self.is_cut() || !self.is_sampled(touch.key) {
            return;
        }
        self.touches.push(touch);
        while self.is_cut() && self.keys.len() >> (self.halvings + 1) >= SAMPLED_KEYS_MIN {
            self.halvings += 1;
            let halvings = self.halvings;
            self.touches.retain(|touch| is_sampled(touch.key, halvings));
        }
    }

    /// Ends the log. `names` are those of the patterns.
    pub(crate) fn finish(mut self, names: &[String]) -> Log {
        for key in &mut self.keys {
            if let Some(tallies) = self.patterns.get_mut(usize::from(key.pattern)) {
                key.close(tallies);
            }
        }
        Log::new(self, names)
    }
}

fn is_sampled(key: u32, halvings: u32) -> bool {
    scattered(u64::from(key)).leading_zeros() >= halvings
}

impl Key {
    fn close(&mut self, tallies: &mut Tallies) {
        if let Some(touch) = self.open.take() {
            tallies.count(touch);
            if touch.is_first {
                self.first = touch;
            }
        }
    }

    fn remove(&mut self, action: Action, at_ms: u64, tallies: &mut Tallies) {
        self.close(tallies);
        tallies.deletes += 1.0;
        tallies.releases += f64::from(self.is_written && at_ms - self.written_ms <= REFILL_MS);
        if action == Action::Removal && tallies.removal_ages.len() < AGES_MAX {
            tallies
                .removal_ages
                .push((at_ms - self.written_ms) as f64 / 1000.0);
        }
        (self.is_written, self.is_stored) = (false, false);
    }

    /// Returns whether the use begins a new touch.
    fn accept(
        &mut self,
        one: KeyUse,
        at_ms: u64,
        is_of_server: bool,
        tallies: &mut Tallies,
    ) -> bool {
        let (reads, missed) = match one.action {
            Action::Read { missed } => (true, missed),
            _ => (false, None),
        };
        let pause_ms = at_ms - self.last_ms;
        let joined = self
            .open
            .filter(|open| open.is_joined(reads, pause_ms, is_of_server));
        let mut touch = joined.unwrap_or_else(|| {
            self.close(tallies);
            let since_ms = at_ms - self.written_ms;
            let lasts = self.ttl_s == 0.0 || (since_ms as f32) < self.ttl_s * 1000.0;
            TouchKind {
                reads,
                missed,
                idle_ms: (u16::try_from(pause_ms).ok())
                    .filter(|_| self.requests > 0)
                    .unwrap_or(u16::MAX),
                is_first: self.requests == 0,
                follows_pause: self.requests == 0 || pause_ms > REFILL_MS,
                was_just_written: self.is_written && lasts && since_ms < SURELY_STORED_MS,
                was_written: self.is_written && lasts,
                ..TouchKind::default()
            }
        });
        let writes = matches!(one.action, Action::Write | Action::Add);
        touch.repeats = touch
            .repeats
            .saturating_add(u8::from(reads && joined.is_some()));
        touch.value_writes = touch.value_writes.saturating_add(u8::from(writes));
        touch.writes |= writes;
        touch.updates |= one.action == Action::Write;
        let sets_ttl = one.ttl_s.is_some_and(f64::is_finite);
        touch.sets_ttl |= sets_ttl && matches!(one.action, Action::Write | Action::Expire);
        if writes || one.action == Action::Expire || !self.is_stored {
            self.written_ms = at_ms;
        }
        self.is_written |= !reads;
        self.is_stored = true;
        self.open = Some(touch);
        self.ttl_s = one.ttl_s.map_or(self.ttl_s, |ttl_s| ttl_s as f32);
        self.bytes = if one.bytes > 0 { one.bytes } else { self.bytes };
        self.requests = self.requests.saturating_add(1);
        self.last_ms = at_ms;
        joined.is_none()
    }
}
