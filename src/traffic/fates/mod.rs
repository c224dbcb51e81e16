//! Follows what becomes of each key: whether it is evicted, expires or is deleted, after which idle time, and why reads miss it.
//!
//! The simulator and the embedded server report every eviction. On other servers, a key that is missing before the end of its TTL must
//! have been evicted, and polls of a sample tell when. Times are microseconds since the start of the repetition.

mod ages;
mod listener;
mod places;
mod record;
#[cfg(test)]
mod tests;

use std::sync::{Arc, Mutex};

use crate::rng::mix;
pub use ages::Spells;
use cachebench_model::limits::{FOLLOWED_KEYS, FOLLOWED_TRACE_KEYS};
use cachebench_model::plan::Plan;
use cachebench_model::recording::fates::{Fate, MissCause, MissCounts};
use cachebench_support::threads::locked;
pub use listener::{Executed, Listener, PatternOf};
use places::Places;
pub use record::Ending;

/// The most keys that are polled in one round.
const POLLED_KEYS: usize = 3000;

/// How evictions become known.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Sight {
    /// The cache reports each one.
    #[default]
    Reported,
    /// They follow from replies, and from polls.
    Inferred,
}

/// The time during which a server has executed a command.
#[derive(Debug, Clone, Copy)]
pub struct When {
    pub sent_us: u64,
    pub answered_us: u64,
}

impl When {
    pub fn at(now_us: u64) -> Self {
        Self {
            sent_us: now_us,
            answered_us: now_us,
        }
    }
}

#[derive(Debug, Clone, Copy, Default)]
struct Key {
    used_us: u64,
    /// When the key was last known to be present, or when it has gone.
    seen_us: u64,
    /// The last moment of its TTL; 0 without one.
    deadline_us: u64,
    /// The length of its last TTL; 0 without one.
    ttl_s: f32,
    /// When the last command that deleted it was answered.
    deleted_us: u64,
    fate: Option<Fate>,
    /// Why it is missing, or was before its last write; `None` before its first use.
    cause: Option<MissCause>,
    segment: u16,
    /// The commands that delete it, and have no reply yet.
    deletes: u8,
    /// Whether a write and a delete were in flight together, so that their order is unknown.
    is_doubtful: bool,
    /// Whether its TTL has ended since its last write.
    has_lapsed: bool,
    is_listed: bool,
}

impl Key {
    fn is_present(&self) -> bool {
        self.fate == Some(Fate::Present)
    }
}

/// A span of the workload's keys, or the keys of a trace that have one pattern.
#[derive(Debug, Clone, Default)]
struct Segment {
    /// The number of keys that each followed one stands for.
    stride: u64,
    misses: MissCounts,
    spells: Spells,
    /// The sum of the last TTLs of the keys in seconds, and their number.
    ttls: (f64, u64),
    /// Of the followed keys, one in 2 to this power is polled.
    level: u32,
    polled: Vec<u64>,
}

/// The evictions that were inferred.
#[derive(Debug, Clone, Copy, Default)]
struct Inferred {
    keys: u64,
    /// How many of them polls have dated, with the sums of their idle times and of the times within which they happened.
    dated: u64,
    idle_us: u64,
    within_us: u64,
}

/// What has become of the keys of a repetition so far.
#[derive(Debug, Clone, Default)]
pub struct KeyFates {
    /// How much earlier than its TTL says a key may expire.
    pub ttl_error_us: u64,
    sight: Sight,
    places: Places,
    keys: Vec<Key>,
    segments: Vec<Segment>,
    patterns: Vec<String>,
    /// When each key of the workload expires, in milliseconds, or 0 without a TTL. Unlike `keys`, it also covers the keys outside the
    /// sample. It is allocated at the first TTL.
    deadlines_ms: Vec<u32>,
    is_measured: Vec<bool>,
    is_measuring: bool,
    /// The time of the first event after the warm-up.
    measured_since_us: Option<u64>,
    inferred: Inferred,
    has_too_many_keys: bool,
    /// The number of writes so far.
    writes: u64,
}

impl KeyFates {
    /// `patterns` are those of the keys of the plan's traces.
    pub fn new(plan: &Plan, sight: Sight, patterns: Vec<String>) -> Self {
        let is_generated = plan.survival.probe && plan.loads().any(|load| load.recorded.is_none());
        let count = if is_generated { plan.keys.count } else { 0 };
        let places = Places::new(count, &plan.survival.groups, FOLLOWED_KEYS);
        let mut keys = vec![Key::default(); places.slots as usize];
        for (segment, span) in (0..).zip(&places.spans) {
            span.clone()
                .followed()
                .for_each(|(_, slot)| keys[slot].segment = segment);
        }
        let strides = places
            .spans
            .iter()
            .map(|span| span.stride)
            .chain(patterns.iter().map(|_| 1));
        let has_only_warm_ups = plan.phases.iter().all(|phase| plan.is_warm_up(&phase.name));
        let is_measured = plan
            .phases
            .iter()
            .map(|phase| has_only_warm_ups || !plan.is_warm_up(&phase.name));
        Self {
            sight,
            segments: strides
                .map(|stride| Segment {
                    stride,
                    ..Segment::default()
                })
                .collect(),
            places,
            keys,
            patterns,
            is_measured: is_measured.collect(),
            ..Self::default()
        }
    }

    /// The number of the workload's keys that are followed by their numbers. The keys of traces have the next ones.
    pub fn numbered_keys(&self) -> u64 {
        self.places.count
    }

    /// Follows a key of a trace from now on, if it is new. `pattern` gives the index of its pattern. Returns whether it is followed.
    pub fn add_trace_key(&mut self, key: u64, pattern: impl FnOnce() -> u8) -> bool {
        if key < self.places.count || self.patterns.is_empty() {
            return false;
        }
        let Some(slot) = self.places.slot(key) else {
            return false;
        };
        if key - self.places.count >= FOLLOWED_TRACE_KEYS {
            self.has_too_many_keys = true;
            return false;
        }
        if slot >= self.keys.len() {
            let segment = self.places.spans.len() as u16 + u16::from(pattern());
            self.keys.resize(
                slot + 1,
                Key {
                    segment,
                    ..Key::default()
                },
            );
        }
        true
    }

    /// The next events belong to these phases.
    pub fn enter(&mut self, phases: std::ops::Range<usize>) {
        self.is_measuring = self
            .is_measured
            .get(phases)
            .is_some_and(|own| own.contains(&true));
    }

    /// Returns the slot of a followed key, after its TTL was applied.
    #[inline]
    fn slot(&mut self, key: u64, now_us: u64) -> Option<usize> {
        if self.is_measuring && self.measured_since_us.is_none() {
            self.measured_since_us = Some(now_us);
        }
        let slot = self.places.slot(key)?;
        let own = self.keys.get(slot)?;
        if (1..now_us).contains(&own.deadline_us) && !own.has_lapsed {
            self.lapse(slot);
        }
        Some(slot)
    }

    fn lapse(&mut self, slot: usize) {
        let deadline_us = self.keys[slot].deadline_us;
        if self.keys[slot].is_present() {
            self.censor(slot, deadline_us);
            self.leave(slot, Fate::Expired, MissCause::Evicted, deadline_us);
        }
        let own = &mut self.keys[slot];
        own.has_lapsed = true;
        // More memory would not have kept the key either.
        if own.cause == Some(MissCause::Evicted) {
            own.cause = Some(MissCause::Expired);
        }
    }

    fn leave(&mut self, slot: usize, fate: Fate, cause: MissCause, at_us: u64) {
        let own = &mut self.keys[slot];
        own.fate = Some(fate);
        own.cause = Some(cause);
        own.seen_us = at_us;
    }

    /// If the time at which the key goes becomes known, the number of followed keys that it stands for.
    #[inline]
    fn watched(&self, slot: usize) -> Option<u64> {
        let level = self.segments[usize::from(self.keys[slot].segment)].level;
        (level == 0 || mix(slot as u64 + 1).trailing_zeros() >= level).then_some(1 << level)
    }

    #[inline]
    fn end_spell(&mut self, slot: usize, at_us: u64, is_evicted: bool, keys: u64) {
        let own = &self.keys[slot];
        if let Some(since_us) = self.measured_since_us.filter(|since_us| *since_us <= at_us) {
            let idle = (
                since_us.saturating_sub(own.used_us),
                at_us.saturating_sub(own.used_us),
            );
            let segment = &mut self.segments[usize::from(own.segment)];
            segment.spells.add(idle, is_evicted, keys * segment.stride);
        }
    }

    /// Ends an idle spell with an event that does not show whether the key was still there.
    #[inline]
    fn censor(&mut self, slot: usize, now_us: u64) {
        let until_us = match self.sight {
            Sight::Reported => now_us,
            Sight::Inferred => self.keys[slot].seen_us,
        };
        if let Some(keys) = self.watched(slot) {
            self.end_spell(slot, until_us, false, keys);
        }
    }

    fn evict(&mut self, slot: usize, at_us: u64) {
        if let Some(keys) = self.watched(slot) {
            self.end_spell(slot, at_us, true, keys);
        }
        self.leave(slot, Fate::Evicted, MissCause::Evicted, at_us);
    }

    /// A key that should be present is missing.
    fn vanish(&mut self, slot: usize, now_us: u64) {
        let own = self.keys[slot];
        if self.sight == Sight::Reported || own.deletes > 0 || own.is_doubtful {
            self.censor(slot, now_us);
            return self.leave(slot, Fate::Deleted, MissCause::Deleted, now_us);
        }
        let at_us = own.seen_us.midpoint(now_us);
        self.inferred.keys += 1;
        if self.watched(slot).is_some() {
            self.inferred.dated += 1;
            self.inferred.idle_us += at_us.saturating_sub(own.used_us);
            self.inferred.within_us += now_us.saturating_sub(own.seen_us);
        }
        self.evict(slot, at_us);
    }

    /// The key was written. If it was present, it keeps its TTL.
    #[inline]
    pub fn stored(&mut self, key: u64, when: When) {
        self.writes += 1;
        let now_us = when.answered_us;
        if let Some(deadline_ms) = self
            .deadlines_ms
            .get_mut(key as usize)
            .filter(|at_ms| u64::from(**at_ms) < now_us / 1000)
        {
            *deadline_ms = 0;
        }
        let Some(slot) = self.slot(key, now_us) else {
            return;
        };
        if self.keys[slot].is_present() {
            self.censor(slot, now_us);
        } else {
            self.keys[slot].deadline_us = 0;
        }
        let is_polled = self.sight == Sight::Inferred && self.watched(slot).is_some();
        let own = &mut self.keys[slot];
        own.is_doubtful = own.deletes > 0 || when.sent_us < own.deleted_us;
        own.fate = Some(Fate::Present);
        own.used_us = now_us;
        own.seen_us = now_us;
        own.has_lapsed = false;
        if is_polled && !std::mem::replace(&mut own.is_listed, true) {
            self.segments[usize::from(own.segment)].polled.push(key);
        }
    }

    /// The key exists until `deadline_us`, or with `None` for ever.
    #[inline]
    pub fn set_deadline(&mut self, key: u64, now_us: u64, deadline_us: Option<u64>) {
        let ttl_s = deadline_us.map_or(0.0, |at_us| at_us.saturating_sub(now_us) as f32 / 1e6);
        let deadline_us = deadline_us.map(|at_us| at_us.saturating_sub(self.ttl_error_us).max(1));
        if self.deadlines_ms.is_empty() && deadline_us.is_some() {
            self.deadlines_ms = vec![0; self.places.count as usize];
        }
        if let Some(deadline_ms) = self.deadlines_ms.get_mut(key as usize) {
            *deadline_ms = deadline_us.map_or(0, |at_us| u32::try_from(at_us / 1000).unwrap_or(0));
        }
        let Some(slot) = self.slot(key, now_us) else {
            return;
        };
        let own = &mut self.keys[slot];
        if std::mem::replace(&mut own.deadline_us, deadline_us.unwrap_or(0)) != own.deadline_us {
            own.ttl_s = ttl_s;
        }
    }

    /// A command has found the key and used it.
    #[inline]
    pub fn accessed(&mut self, key: u64, when: When) {
        let Some(slot) = self.look(key, when, true) else {
            return;
        };
        // A hit proves that the key was not evicted while it was idle. That needs no poll, so every key counts here.
        self.end_spell(slot, when.answered_us, false, 1);
        self.keys[slot].used_us = when.answered_us;
    }

    /// A command has shown whether the key exists, without using it.
    #[inline]
    pub fn looked_up(&mut self, key: u64, when: When, is_present: bool) {
        self.look(key, when, is_present);
    }

    /// Returns the slot of the key if it is present.
    #[inline]
    fn look(&mut self, key: u64, when: When, is_present: bool) -> Option<usize> {
        let slot = self.slot(key, when.answered_us)?;
        let own = &mut self.keys[slot];
        // Otherwise the command may have come before the last one that is known.
        let is_later = when.sent_us >= own.seen_us;
        if is_present
            && is_later
            && std::mem::take(&mut own.is_doubtful)
            && own.fate == Some(Fate::Deleted)
        {
            own.fate = Some(Fate::Present);
        }
        if !own.is_present() {
            return None;
        }
        if is_present {
            own.seen_us = own.seen_us.max(when.answered_us);
        } else if is_later {
            self.vanish(slot, when.answered_us);
        }
        is_present.then_some(slot)
    }

    pub fn is_present(&mut self, key: u64, now_us: u64) -> Option<bool> {
        let slot = self.slot(key, now_us)?;
        Some(self.keys[slot].is_present())
    }

    /// Counts a miss, with the reason for which the key is missing, or last was.
    #[inline]
    pub fn missed(&mut self, key: u64, now_us: u64) {
        if let Some(slot) = self.slot(key, now_us)
            && self.is_measuring
        {
            let own = &self.keys[slot];
            let segment = &mut self.segments[usize::from(own.segment)];
            *segment.misses.of(own.cause.unwrap_or(MissCause::FirstUse)) += segment.stride;
        }
    }

    fn present_slot(&mut self, key: u64, now_us: u64) -> Option<usize> {
        self.slot(key, now_us)
            .filter(|slot| self.keys[*slot].is_present())
    }

    pub fn evicted(&mut self, key: u64, now_us: u64) {
        if let Some(slot) = self.present_slot(key, now_us) {
            self.evict(slot, now_us);
        }
    }

    /// The cache has removed the key as expired, perhaps because the TTL of its last field has ended.
    pub fn expired(&mut self, key: u64, now_us: u64) {
        if let Some(slot) = self.present_slot(key, now_us) {
            self.keys[slot].deadline_us = now_us;
            self.lapse(slot);
        }
    }

    pub fn refused(&mut self, key: u64, now_us: u64) {
        if let Some(slot) = self
            .slot(key, now_us)
            .filter(|slot| !self.keys[*slot].is_present())
        {
            self.leave(slot, Fate::Refused, MissCause::Refused, now_us);
        }
    }

    /// A command that deletes the key is being sent. Another client may miss the key before the reply is here.
    pub fn deleting(&mut self, key: u64) {
        if let Some(own) = self
            .places
            .slot(key)
            .and_then(|slot| self.keys.get_mut(slot))
        {
            own.deletes = own.deletes.saturating_add(1);
        }
    }

    /// A command has deleted the key, or would have if it `has_existed`.
    pub fn deleted(&mut self, key: u64, when: When, has_existed: bool) {
        let Some(slot) = self.slot(key, when.answered_us) else {
            return;
        };
        self.keys[slot].deletes = self.keys[slot].deletes.saturating_sub(1);
        if has_existed {
            self.keys[slot].deleted_us = when.answered_us;
        }
        if self.look(key, when, has_existed).is_some() {
            let own = &mut self.keys[slot];
            own.is_doubtful = when.sent_us < own.used_us;
            self.end_spell(slot, when.answered_us, false, 1);
            self.leave(slot, Fate::Deleted, MissCause::Deleted, when.answered_us);
        } else if self.keys[slot].fate.is_some() {
            self.keys[slot].cause = Some(MissCause::Deleted);
        }
    }

    /// The keys to poll now. The sample of a segment is halved whenever too many of its keys are present.
    pub fn keys_to_poll(&mut self, now_us: u64) -> Vec<u64> {
        let (mut all, segments) = (Vec::new(), self.places.spans.len());
        for index in 0..segments {
            let mut keys = std::mem::take(&mut self.segments[index].polled);
            loop {
                keys.retain(|key| self.keep_listed(*key, now_us));
                if keys.len() <= POLLED_KEYS.div_ceil(segments) {
                    break;
                }
                self.segments[index].level += 1;
            }
            all.extend(&keys);
            self.segments[index].polled = keys;
        }
        all
    }

    /// The polled keys that expire within this time. They get one more poll, because a key that was evicted since its last poll would
    /// otherwise count as expired.
    pub fn keys_about_to_expire(&self, within_us: std::ops::Range<u64>) -> Vec<u64> {
        let is_due = |key: &u64| {
            let own = self
                .places
                .slot(*key)
                .filter(|slot| self.watched(*slot).is_some())
                .map(|slot| &self.keys[slot]);
            own.is_some_and(|own| own.is_present() && within_us.contains(&own.deadline_us))
        };
        let polled = self.segments.iter().flat_map(|segment| &segment.polled);
        polled.copied().filter(is_due).take(POLLED_KEYS).collect()
    }

    fn keep_listed(&mut self, key: u64, now_us: u64) -> bool {
        self.slot(key, now_us).is_some_and(|slot| {
            let is_listed = self.keys[slot].is_present() && self.watched(slot).is_some();
            self.keys[slot].is_listed = is_listed;
            is_listed
        })
    }

    /// The mean idle time of the polled keys that were evicted.
    pub fn usual_age_us(&self) -> Option<u64> {
        self.inferred.idle_us.checked_div(self.inferred.dated)
    }

    pub fn writes(&self) -> u64 {
        self.writes
    }

    /// Whether the last TTL of a key of the workload has ended, so that no policy would have kept it.
    pub fn has_lapsed(&self, key: u64, now_us: u64) -> bool {
        has_lapsed(&self.deadlines_ms, key, now_us)
    }

    /// Like [`Self::has_lapsed`], for use after [`Self::finish`].
    pub fn take_lapses(&mut self, now_us: u64) -> impl Fn(u64) -> bool + use<> {
        let deadlines_ms = std::mem::take(&mut self.deadlines_ms);
        move |key| has_lapsed(&deadlines_ms, key, now_us)
    }
}

fn has_lapsed(deadlines_ms: &[u32], key: u64, now_us: u64) -> bool {
    let deadline_ms = deadlines_ms.get(key as usize);
    deadline_ms.is_some_and(|at_ms| (1..=now_us / 1000).contains(&u64::from(*at_ms)))
}

/// The [`KeyFates`] that several threads report to, until they are taken.
#[derive(Debug, Clone)]
pub struct SharedFates(Arc<Mutex<Option<KeyFates>>>);

impl SharedFates {
    pub fn new(fates: KeyFates) -> Self {
        Self(Arc::new(Mutex::new(Some(fates))))
    }

    #[inline]
    pub fn with<T>(&self, work: impl FnOnce(&mut KeyFates) -> T) -> Option<T> {
        locked(&self.0).as_mut().map(work)
    }

    pub fn take(&self) -> Option<KeyFates> {
        locked(&self.0).take()
    }
}
