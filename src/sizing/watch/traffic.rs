//! Turns the polls of a slice into requests that do not depend on the size of today's cache.

use rand::rngs::Xoshiro256PlusPlus as Random;
use rand::{RngExt as _, SeedableRng as _};

use super::census::Counted;
use crate::sample::watch::record::{Access, AccessSource, KeyState, Poll};
use cachebench_formulas::members::quantile;
use cachebench_formulas::scaled_traffic::{ScaledTraffic, Touch};

/// The misses are counted for each period and pattern.
pub(super) const PATTERNS: usize = 1 << u8::BITS;
/// A key that has been idle for this share of the usual stay is taken to be deleted as often as an evicted one.
const COLD: f64 = 0.25;

/// What the keys of a pattern usually do.
#[derive(Clone, Default)]
struct Habit {
    ttls_s: Vec<f64>,
    /// The accesses that restart the TTL, minus those that do not.
    renewals: f64,
    /// The deletions of cold keys, and the time for which keys were cold.
    deletions: f64,
    cold_s: f64,
}

#[derive(Clone, Copy)]
struct Key {
    number: u32,
    pattern: u8,
    bytes: u32,
    /// The TTL that it gets after a miss; 0 for none.
    ttl_s: f64,
    expires_at_s: f64,
    accessed_at_s: f64,
    is_present: bool,
    /// The index of its latest absence.
    absence: Option<usize>,
}

struct Builder<'a> {
    counted: &'a Counted<'a>,
    origin_s: f64,
    /// The mean time for which today's server keeps a key.
    stay_s: f64,
    keys: foldhash::HashMap<u32, Key>,
    habits: Vec<Habit>,
    touches: Vec<Touch>,
    /// The indexes of the touches that stand for today's misses, with their patterns.
    refills: Vec<(usize, u8)>,
    /// Evicted keys, from their eviction to their return.
    absences: Vec<(Key, [f64; 2])>,
}

/// A touch counts for `period * PATTERNS + pattern`.
pub(super) fn of(counted: &Counted<'_>) -> ScaledTraffic {
    let (segment, first) = (counted.segment, &counted.segment.polls[0]);
    let mut habits = vec![Habit::default(); PATTERNS];
    let later = segment.polls[1..].iter().flat_map(|poll| &poll.stored);
    for &KeyState(Access(_, idle_s, _), pattern, _, ttl_ms) in
        later.clone().filter(|state| state.3 > 0)
    {
        habits[usize::from(pattern)]
            .ttls_s
            .push(f64::from(idle_s) + f64::from(ttl_ms) / 1000.0);
    }
    habits
        .iter_mut()
        .for_each(|habit| habit.ttls_s.sort_unstable_by(f64::total_cmp));
    let oldest_s = first
        .stored
        .iter()
        .map(|KeyState(Access(_, idle_s, _), ..)| *idle_s)
        .max()
        .unwrap_or(0);
    let mut builder = Builder {
        counted,
        // A whole minute, so that LFU counters decay at the same moments as on the server.
        origin_s: 60.0 * (((first.at_s - f64::from(oldest_s)) / 60.0).floor() - 1.0),
        stay_s: counted.keys * segment.seconds() / later.count().max(1) as f64,
        keys: foldhash::HashMap::default(),
        habits,
        touches: Vec::new(),
        refills: Vec::new(),
        absences: Vec::new(),
    };
    builder.add(first, f64::NEG_INFINITY);
    for pair in segment.polls.windows(2) {
        builder.add(&pair[1], pair[0].at_s);
    }
    builder.finish()
}

impl Builder<'_> {
    fn touch(&mut self, key: Key, at_s: f64, change: impl FnOnce(&mut Touch)) {
        let mut touch = Touch {
            at_ms: (1000.0 * (at_s - self.origin_s)) as u64,
            key: key.number,
            pattern: key.pattern.into(),
            bytes: key.bytes,
            ttl_ms: (1000.0 * key.ttl_s).ceil() as u64,
            counts_for: Some(key.pattern.into()),
            deletes: false,
            stores: true,
            renews: false,
        };
        change(&mut touch);
        self.touches.push(touch);
    }

    fn delete(&mut self, key: Key, at_s: f64) {
        self.touch(key, at_s, |touch| {
            (touch.deletes, touch.counts_for) = (true, None)
        });
    }

    /// Ends an idle time of `key`, into which so many `unseen` accesses fall.
    fn end_idle_time(&mut self, key: Key, at_s: f64, unseen: u32) {
        let idle_s = at_s - key.accessed_at_s;
        let watched_s = at_s - self.counted.segment.polls[0].at_s;
        self.habits[usize::from(key.pattern)].cold_s +=
            (idle_s - COLD * self.stay_s).min(watched_s).max(0.0);
        for access in 1..=unseen {
            self.touch(
                key,
                key.accessed_at_s + idle_s * f64::from(access) / f64::from(unseen + 1),
                |_| (),
            );
        }
    }

    /// Where nothing shows accesses, a key that outstays the others must have had some, the last one a usual stay before its eviction.
    fn imply_accesses(&mut self, key: Key, until_s: f64) {
        if self.counted.segment.accesses == AccessSource::Unknown {
            let times = (0..self.counted.segment.polls.len())
                .map(|step| until_s - step as f64 * self.stay_s / 4.0);
            for at_s in Vec::from_iter(times.take_while(|at_s| *at_s > key.accessed_at_s)) {
                self.touch(key, at_s, |_| ());
            }
        }
    }

    fn add(&mut self, poll: &Poll, previous_s: f64) {
        for (names, is_evicted, is_deleted) in [
            (&poll.evicted, true, false),
            (&poll.deleted, false, true),
            (&poll.expired, false, false),
        ] {
            for name in names {
                let Some(key) = self.keys.get_mut(name) else {
                    continue;
                };
                (key.is_present, key.absence) = (false, is_evicted.then_some(self.absences.len()));
                let (key, at_s) = (*key, previous_s.midpoint(poll.at_s));
                self.end_idle_time(key, at_s, 0);
                self.imply_accesses(
                    key,
                    previous_s - self.stay_s * if is_evicted { 0.75 } else { 0.25 },
                );
                self.absences
                    .extend(is_evicted.then_some((key, [at_s, f64::INFINITY])));
                if is_deleted {
                    self.habits[usize::from(key.pattern)].deletions +=
                        f64::from(at_s - key.accessed_at_s > COLD * self.stay_s);
                    self.delete(key, at_s);
                }
            }
        }
        let time = |idle_s: u32| (poll.at_s - f64::from(idle_s)).max(previous_s + 0.002);
        for &Access(name, idle_s, count) in &poll.accessed {
            let Some(key) = self.keys.get_mut(&name) else {
                continue;
            };
            let old = std::mem::replace(
                key,
                Key {
                    accessed_at_s: time(idle_s),
                    ..*key
                },
            );
            self.habits[usize::from(old.pattern)].renewals -= 1.0;
            self.end_idle_time(old, time(idle_s), count.saturating_sub(1).into());
            self.touch(old, time(idle_s), |_| ());
        }
        for state @ KeyState(Access(_, idle_s, _), ..) in poll.stored.iter().chain(&poll.rewritten)
        {
            self.write(*state, time(*idle_s), poll.at_s);
        }
    }

    fn write(
        &mut self,
        KeyState(Access(name, _, count), pattern, bytes, ttl_ms): KeyState,
        at_s: f64,
        polled_at_s: f64,
    ) {
        let (old, expires_at_s) = (
            self.keys.get(&name).copied(),
            polled_at_s + f64::from(ttl_ms) / 1000.0,
        );
        let mut key = Key {
            number: old.map_or(self.keys.len() as u32, |old| old.number),
            pattern,
            bytes: bytes.min(self.counted.key_bytes_max),
            ttl_s: if ttl_ms == 0 {
                0.0
            } else {
                expires_at_s - at_s
            },
            expires_at_s,
            accessed_at_s: at_s,
            is_present: true,
            absence: None,
        };
        if let Some(old) = old.filter(|old| old.is_present) {
            // A write such as HSET changes the size, and keeps the expiry time.
            let renews = ttl_ms == 0 || (expires_at_s - old.expires_at_s).abs() > 1.0;
            key.ttl_s = if renews { key.ttl_s } else { old.ttl_s };
            self.habits[usize::from(pattern)].renewals += if renews { 1.0 } else { -1.0 };
            self.end_idle_time(old, at_s, count.saturating_sub(1).into());
            self.imply_accesses(old, at_s - self.stay_s / 4.0);
            self.touch(key, at_s, |touch| touch.renews = renews);
        } else {
            if let Some(absence) = old.and_then(|old| old.absence) {
                self.absences[absence].1[1] = at_s;
            }
            self.refills.push((self.touches.len(), pattern));
            (0..count).for_each(|_| self.touch(key, at_s, |_| ()));
            // The first poll shows only what is left of a TTL.
            if ttl_ms > 0 && polled_at_s == self.counted.segment.polls[0].at_s {
                key.ttl_s = key
                    .ttl_s
                    .max(quantile(&self.habits[usize::from(pattern)].ttls_s, 0.5));
            }
        }
        self.keys.insert(name, key);
    }

    fn finish(mut self) -> ScaledTraffic {
        let (start_s, seconds) = (
            self.counted.segment.polls[0].at_s,
            self.counted.segment.seconds(),
        );
        let mut present = Vec::from_iter(self.keys.values().copied().filter(|key| key.is_present));
        present.sort_unstable_by_key(|key| key.number);
        for key in present {
            self.end_idle_time(key, start_s + seconds, 0);
            self.imply_accesses(key, start_s + seconds - self.stay_s / 4.0);
        }
        // What missed today hits in a larger cache, and then does what the hits of its pattern do.
        for (index, pattern) in &self.refills {
            if let Some(touch) = self.touches.get_mut(*index) {
                touch.renews = self.habits[usize::from(*pattern)].renewals > 0.0;
            }
        }
        // Nothing shows the deletion of an evicted key, but a larger cache would lose it.
        let mut random = Random::seed_from_u64(1);
        for (key, [from_s, until_s]) in std::mem::take(&mut self.absences) {
            let habit = &self.habits[usize::from(key.pattern)];
            let at_s = from_s - random.random::<f64>().ln() * habit.cold_s / habit.deletions;
            if at_s < until_s.min(start_s + seconds) {
                self.delete(key, at_s);
            }
        }
        self.touches.sort_by_key(|touch| touch.at_ms);
        let ends = self
            .counted
            .polls_by_period()
            .filter_map(|polls| Some(polls.last()?.at_s));
        let ends_ms = Vec::from_iter(
            [start_s]
                .into_iter()
                .chain(ends)
                .map(|at_s| (1000.0 * (at_s - self.origin_s)) as u64),
        );
        let periods = ends_ms.len() - 1;
        for touch in &mut self.touches {
            let period = ends_ms
                .partition_point(|end_ms| *end_ms < touch.at_ms)
                .min(periods)
                .checked_sub(1);
            touch.counts_for = touch
                .counts_for
                .zip(period)
                .map(|(pattern, period)| (period * PATTERNS) as u16 + pattern);
        }
        ScaledTraffic {
            touches: self.touches,
            patterns: periods * PATTERNS,
            cache_bytes: 0,
            commands: Vec::new(),
        }
    }
}
