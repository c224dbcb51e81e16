//! Collects the *touches* of a log: a read with the writes that belong to it, or a write alone.
//!
//! The write after a miss depends on the size of today's cache. Joined with its read, it leaves traffic that is the same for any
//! cache.

use super::habits::Habits;
use crate::log::{Log, Touch};
use crate::popularity::scattered;
use cachebench_model::key_use::{Action, Context, KeyUse};
use cachebench_model::reactions::{self, Found};

/// Of a log with more touches, only those of a random part of the keys are kept.
const TOUCHES_MAX: usize = 1 << 21;
/// That part has at least this number of keys. If it would have fewer, the end of the log is left out instead.
const SAMPLED_KEYS_MIN: usize = 2000;
/// Number of removed keys whose age is remembered for each pattern.
const AGES_MAX: usize = 1000;

/// What is remembered of a key.
#[derive(Debug, Clone, Copy, Default)]
pub struct Key {
    pub(crate) pattern: u8,
    pub(crate) requests: u32,
    pub(crate) touches: u32,
    /// Its traffic on the network: a number of bytes, and so many times its value.
    pub(crate) network_bytes: u64,
    pub(crate) values_moved: u32,
    pub bytes: u32,
    /// The last TTL that the key has got; 0 if the log shows none.
    pub(crate) ttl_s: f32,
    pub(crate) first_ms: u64,
    pub(crate) first: reactions::Touch,
    /// The last touch, which further writes may still join.
    open: Option<reactions::Touch>,
    /// Its commands so far, and those from its first write on.
    commands: u8,
    commands_since_write: u8,
    last_ms: u64,
    /// When the key was last written, or first read after it was removed. Only valid with `is_stored`.
    written_ms: u64,
    is_stored: bool,
}

/// Collects the uses of keys in a log, in the order of time. Takes about 96 bytes for each key.
#[derive(Debug, Clone, Default)]
pub struct TouchCollector {
    /// See [`Log::is_of_server`].
    pub(crate) is_of_server: bool,
    /// Whether the keys of a [scan](super::scan) are left out of the log.
    pub takes_out_scan: bool,
    pub keys: Vec<Key>,
    pub(crate) patterns: Vec<Habits>,
    /// The touches of the keys for which [`Self::is_sampled`] is true, with times in milliseconds.
    pub(crate) touches: Vec<Touch>,
    /// How often the share of sampled keys was halved.
    halvings: u32,
    pub(crate) requests: u64,
    first_ms: Option<u64>,
    pub(crate) last_ms: u64,
    /// The touches that read in each second, and those that a log shows to ask the database.
    pub(crate) reads_by_second: Vec<u32>,
    pub(crate) queries_by_second: Vec<u32>,
}

impl TouchCollector {
    pub fn new(is_of_server: bool) -> Self {
        Self {
            is_of_server,
            ..Self::default()
        }
    }

    pub fn add(&mut self, one: KeyUse) {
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
                .resize(usize::from(key.pattern) + 1, Habits::default());
        }
        let habits = &mut self.patterns[usize::from(key.pattern)];
        if matches!(one.action, Action::Delete | Action::Removal) {
            if one.context.is_none_or(|context| context.invalidates) {
                key.remove(one.action, at_ms, habits);
            }
            return;
        }
        let is_read = one.action == Action::Read;
        if key.accept(one, at_ms, habits) {
            self.keep(Touch {
                at: at_ms as f64,
                key: one.key,
                is_read,
            });
            let second = (at_ms / 1000) as usize;
            if is_read && second < TOUCHES_MAX {
                self.reads_by_second.resize(second + 1, 0);
                self.reads_by_second[second] += 1;
                self.queries_by_second.resize(second + 1, 0);
                self.queries_by_second[second] += u32::from(
                    one.context
                        .and_then(|context| context.touch)
                        .is_some_and(|touch| touch.is_query),
                );
            }
        }
        self.requests += 1;
        self.last_ms = at_ms;
    }

    /// Notes that a key is gone, at the time of the last request.
    pub fn remove(&mut self, key: u32) {
        if let Some(key) = self.keys.get_mut(key as usize).filter(|key| key.is_stored)
            && let Some(habits) = self.patterns.get_mut(usize::from(key.pattern))
        {
            key.remove(Action::Removal, self.last_ms, habits);
        }
    }

    pub(crate) fn is_sampled(&self, key: u32) -> bool {
        is_sampled(key, self.halvings)
    }

    /// Whether the touches at the end of the log are left out.
    pub(crate) fn is_cut(&self) -> bool {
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
    pub fn finish(mut self, names: &[String]) -> Log {
        for key in &mut self.keys {
            if let Some(habits) = self.patterns.get_mut(usize::from(key.pattern)) {
                key.close(habits);
            }
        }
        Log::new(self, names)
    }
}

fn is_sampled(key: u32, halvings: u32) -> bool {
    scattered(u64::from(key)).leading_zeros() >= halvings
}

impl Key {
    fn close(&mut self, habits: &mut Habits) {
        if let Some(touch) = self.open.take() {
            habits.count(touch, self.touches == 1);
            habits.count_commands(touch.found, self.commands, self.commands_since_write);
            if self.touches == 1 {
                self.first = touch;
            }
        }
    }

    fn remove(&mut self, action: Action, at_ms: u64, habits: &mut Habits) {
        self.close(habits);
        habits.deletes += 1.0;
        if action == Action::Removal && habits.removal_ages.len() < AGES_MAX {
            habits
                .removal_ages
                .push((at_ms - self.written_ms) as f64 / 1000.0);
        }
        self.is_stored = false;
    }

    /// Returns whether the use begins a touch of a key that a cache can have.
    fn accept(&mut self, one: KeyUse, at_ms: u64, habits: &mut Habits) -> bool {
        self.is_stored &=
            self.ttl_s == 0.0 || ((at_ms - self.written_ms) as f32) < self.ttl_s * 1000.0;
        let (reads, context) = (
            one.action == Action::Read,
            one.context.unwrap_or_else(|| self.plain(one, at_ms)),
        );
        habits.lookups += f64::from(reads);
        if !reads || !self.is_stored {
            self.written_ms = at_ms;
        }
        (self.is_stored, self.last_ms) = (true, at_ms);
        self.ttl_s = one.ttl_s.map_or(self.ttl_s, |ttl_s| ttl_s as f32);
        self.bytes = if one.bytes > 0 { one.bytes } else { self.bytes };
        self.requests = self.requests.saturating_add(1);
        self.network_bytes += u64::from(context.network_bytes);
        self.values_moved = self
            .values_moved
            .saturating_add(context.returns_value.into());
        // The second use of a key by one command has no bytes of its own.
        let is_command = one.context.is_none_or(|context| context.network_bytes > 0);
        let writes = matches!(one.action, Action::Write | Action::Add);
        let Some(touch) = context.touch else {
            self.commands = self.commands.saturating_add(is_command.into());
            self.commands_since_write = self
                .commands_since_write
                .saturating_add((is_command && (writes || self.commands_since_write > 0)).into());
            return false;
        };
        if touch.found == Found::Absent {
            habits.count(touch, false);
            return false;
        }
        if let Some(cause) = context.cause {
            *habits.causes.entry(cause).or_default() += 1.0;
        }
        self.close(habits);
        (self.commands, self.commands_since_write) = (1, writes.into());
        (self.open, self.touches) = (Some(touch), self.touches.saturating_add(1));
        true
    }

    /// A source without commands shows no reactions. Each of its misses is refilled from the database, and a write answers a read
    /// in the same second, which is all that the clocks of some traces tell.
    fn plain(&mut self, one: KeyUse, at_ms: u64) -> Context {
        let reads = one.action == Action::Read;
        let misses = reads && !self.is_stored;
        let mut touch = Some(reactions::Touch {
            found: match (reads, misses) {
                (false, _) => Found::Unread,
                (true, false) => Found::Fresh,
                (true, true) => Found::Missing,
            },
            is_shown: false,
            lookups: reads.into(),
            misses: misses.into(),
            further: 0,
            stores: misses || matches!(one.action, Action::Write | Action::Add),
            updates: one.action == Action::Write,
            sets_ttl: matches!(one.action, Action::Write | Action::Expire)
                && one.ttl_s.is_some_and(f64::is_finite),
            is_query: misses,
        });
        if let Some(open) = &mut self.open
            && !reads
            && (at_ms == self.last_ms
                || open.lookups > 0 && !open.updates && at_ms / 1000 == self.last_ms / 1000)
            && let Some(write) = touch.take()
        {
            open.stores |= write.stores;
            open.updates |= write.updates;
            open.sets_ttl |= write.sets_ttl;
        }
        Context {
            touch,
            returns_value: one.action != Action::Expire,
            ..Context::default()
        }
    }
}
