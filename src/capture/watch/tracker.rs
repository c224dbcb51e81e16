//! Compares each poll of the slice with the previous one: which keys were stored, accessed, rewritten, evicted or deleted.

use std::collections::BTreeMap;

use cachebench_formulas::policy::Policy;
use cachebench_model::stats::counts::SIGMAS;
use cachebench_sizing::sample::watch::record::{Access, KeyState, Poll};

/// Idle times are whole seconds of a clock that lags by up to 0.1 s, and replies take time too.
const CLOCK_ERROR_S: f64 = 1.5;
/// Keys differ in how often they are evicted, so a slice can have this many times its share of the evictions.
const EVICTIONS_ERROR: f64 = 1.05;
/// Approximated LRU practically never evicts one of the most recently used quarter of the keys.
const SAFE_SHARE: f64 = 0.25;
/// The LFU counter of a new key, and the defaults of `lfu-log-factor` and `lfu-decay-time`.
const LFU_INITIAL: u32 = 5;
const LFU_LOG_FACTOR: u32 = 10;
const LFU_DECAY_S: u32 = 60;
/// A key with so many accesses is safe in any cache, so more would only slow the replay down.
const ACCESSES_MAX: u32 = 12;

/// What the server tells about the accesses to a key.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Recency {
    /// Seconds since the Unix epoch.
    AccessedAt(f64),
    LfuCounter(u8),
    /// The value is a small integer whose one object, with its idle time, belongs to all keys with that value.
    Shared,
    Unknown,
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Details {
    pub(super) pattern: u8,
    pub(super) bytes: u32,
    /// Infinite without a TTL.
    pub(super) expires_at_s: f64,
}

pub(super) type Keys = BTreeMap<u32, (Recency, Details)>;

/// The evictions on all masters since the previous poll.
#[derive(Debug, Clone, Copy)]
pub(super) struct Evictions {
    pub(super) count: u64,
    /// The keys on these masters.
    pub(super) of_keys: u64,
}

#[derive(Default)]
pub(super) struct Tracker {
    pub(super) keys: Keys,
    policy: Policy,
    /// By how many the evictions in the slice have lately exceeded its share of the counted ones.
    excess: f64,
    /// A key that is evicted during a poll may be missed only by the next one.
    evicted_before: u64,
    has_polled: bool,
}

impl Tracker {
    pub(super) fn new(policy: Policy) -> Self {
        Self {
            policy,
            ..Self::default()
        }
    }

    /// Returns the details of a key if they need not be asked for again.
    pub(super) fn unchanged(&self, key: u32, recency: Recency, now_s: f64) -> Option<Details> {
        let (before, details) = *self.keys.get(&key)?;
        if before == Recency::Shared {
            return None;
        }
        // Only an idle time shows every command that restarts a TTL.
        let knows_ttl =
            matches!(recency, Recency::AccessedAt(_)) || details.expires_at_s.is_infinite();
        (knows_ttl && details.expires_at_s > now_s && accesses(before, recency, 0) == 0)
            .then_some(details)
    }

    /// Adds to `poll` what has changed.
    pub(super) fn update(
        &mut self,
        mut found: Keys,
        evictions: Option<Evictions>,
        poll: &mut Poll,
    ) {
        let now_s = poll.at_s;
        self.keys.retain(|key, (_, old)| {
            let is_same = found
                .get(key)
                .is_some_and(|(_, new)| new.expires_at_s <= now_s);
            let lives = old.expires_at_s > now_s || is_same;
            poll.expired.extend((!lives).then_some(*key));
            lives
        });
        self.add_removed(&found, evictions, poll);
        let decay = self.decay(&found);
        for (key, (recency, details)) in &mut found {
            let idle_s = match *recency {
                Recency::AccessedAt(at_s) => (now_s - at_s).round() as u32,
                Recency::LfuCounter(counter) if !self.has_polled => {
                    LFU_INITIAL.saturating_sub(counter.into()) * LFU_DECAY_S
                }
                _ => 0,
            };
            let ttl_ms = match details.expires_at_s - now_s {
                f64::INFINITY => 0,
                ttl_s => ((1000.0 * ttl_s) as u32).max(1),
            };
            let state = |count| {
                KeyState(
                    Access(*key, idle_s, count),
                    details.pattern,
                    details.bytes,
                    ttl_ms,
                )
            };
            let Some((before, old)) = self.keys.get(key) else {
                let of_new_key = Recency::LfuCounter(LFU_INITIAL as u8);
                poll.stored
                    .push(state(1 + accesses(of_new_key, *recency, 0)));
                continue;
            };
            let count = accesses(*before, *recency, decay);
            if old.bytes != details.bytes
                || (old.expires_at_s - details.expires_at_s).abs() > CLOCK_ERROR_S
            {
                poll.rewritten.push(state(count.max(1)));
                continue;
            }
            // Small steps must add up, or a key that is in use all the time would seem idle.
            *details = *old;
            match (count, before) {
                (0, Recency::AccessedAt(_)) if *recency != Recency::Shared => *recency = *before,
                (0, _) => {}
                _ => poll.accessed.push(Access(*key, idle_s, count)),
            }
        }
        (self.keys, self.has_polled) = (found, true);
    }

    /// By how much the LFU counters of idle keys have fallen. With the default `lfu-decay-time`, all fall at the same moment.
    fn decay(&self, found: &Keys) -> u8 {
        let falls =
            found
                .iter()
                .filter_map(|(key, (now, _))| match (self.keys.get(key)?.0, *now) {
                    (Recency::LfuCounter(before @ 1..), Recency::LfuCounter(now)) => {
                        Some(before.saturating_sub(now))
                    }
                    _ => None,
                });
        let mut falls = Vec::from_iter(falls);
        falls.sort_unstable();
        falls.get(falls.len() / 2).copied().unwrap_or(0)
    }

    /// A key was deleted if the policy would not have chosen it, or if more keys are gone than the server has evicted.
    fn add_removed(&mut self, found: &Keys, evictions: Option<Evictions>, poll: &mut Poll) {
        let is_evictable = |details: &Details| {
            self.policy.evicts_all()
                || self.policy.evicts_only_with_ttl() && details.expires_at_s.is_finite()
        };
        let rank = |recency: Recency| match recency {
            Recency::AccessedAt(at_s) => at_s,
            Recency::LfuCounter(counter) => counter.into(),
            Recency::Shared | Recency::Unknown => 0.0,
        };
        let mut staying = Vec::from_iter(
            (self.keys.iter())
                .filter(|(key, (_, details))| is_evictable(details) && found.contains_key(key))
                .map(|(_, (recency, _))| rank(*recency)),
        );
        staying.sort_unstable_by(|a, b| b.total_cmp(a));
        let safe = staying.get((SAFE_SHARE * staying.len() as f64) as usize);
        let safe =
            safe.filter(|_| !self.policy.differs_from_lru() && 2 * staying.len() > self.keys.len());

        let keys = (self.keys.len() + poll.expired.len()) as f64;
        let share =
            |all: Evictions| EVICTIONS_ERROR * all.count as f64 * keys / all.of_keys.max(1) as f64;
        let expected = evictions.map_or(f64::INFINITY, share);
        let counted = evictions.map_or(u64::MAX, |all| all.count);
        let possible = counted.saturating_add(std::mem::replace(&mut self.evicted_before, counted));
        let most = (expected + SIGMAS * keys.sqrt() - self.excess).min(possible as f64) as usize;

        let mut gone = Vec::from_iter(self.keys.iter().filter(|(key, _)| !found.contains_key(key)));
        gone.sort_by(|(_, (a, _)), (_, (b, _))| rank(*a).total_cmp(&rank(*b)));
        for (key, (recency, details)) in gone {
            let is_safe = safe.is_some_and(|safe| rank(*recency) > safe + CLOCK_ERROR_S);
            match is_evictable(details) && !is_safe && poll.evicted.len() < most {
                true => poll.evicted.push(*key),
                false => poll.deleted.push(*key),
            }
        }
        self.excess = (self.excess + poll.evicted.len() as f64 - expected).max(0.0);
    }
}

/// Estimates the accesses between two polls. Each step of an LFU counter above its initial value stands for many.
fn accesses(before: Recency, now: Recency, decay: u8) -> u8 {
    match (before, now) {
        (Recency::AccessedAt(before), Recency::AccessedAt(now)) => {
            (now > before + CLOCK_ERROR_S).into()
        }
        (Recency::LfuCounter(before), Recency::LfuCounter(now)) => {
            let steps = before.saturating_sub(decay)..now;
            let each = steps
                .map(|counter| u32::from(counter).saturating_sub(LFU_INITIAL) * LFU_LOG_FACTOR + 1);
            each.sum::<u32>().min(ACCESSES_MAX) as u8
        }
        _ => 0,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Key N was last used at second N, and has no TTL.
    fn keys() -> Keys {
        let details = Details {
            pattern: 0,
            bytes: 100,
            expires_at_s: f64::INFINITY,
        };
        (0..400)
            .map(|key| (key, (Recency::AccessedAt(key.into()), details)))
            .collect()
    }

    /// The slice is a tenth of the server.
    fn second_poll(policy: &str, mut keys: Keys, count: u64, change: impl Fn(&mut Keys)) -> Poll {
        let at = |at_s| Poll {
            at_s,
            ..Poll::default()
        };
        let evictions = |count| {
            Some(Evictions {
                count,
                of_keys: 4000,
            })
        };
        let (mut tracker, mut poll) = (Tracker::new(Policy(policy.to_owned())), at(410.0));
        tracker.update(keys.clone(), evictions(0), &mut at(400.0));
        change(&mut keys);
        tracker.update(keys, evictions(count), &mut poll);
        poll
    }

    #[test]
    fn a_key_is_evicted_only_if_the_policy_and_the_counter_explain_it() {
        for (policy, evictions, evicted, deleted) in [
            ("allkeys-lru", 20, vec![3], vec![390]),
            ("allkeys-random", 20, vec![3, 390], vec![]),
            ("allkeys-lru", 0, vec![], vec![3, 390]),
            ("volatile-lru", 20, vec![], vec![3, 390]),
        ] {
            let poll = second_poll(policy, keys(), evictions, |keys| {
                keys.retain(|key, _| ![3, 390].contains(key))
            });
            assert_eq!((poll.evicted, poll.deleted), (evicted, deleted), "{policy}");
        }
    }

    #[test]
    fn most_of_a_bulk_deletion_is_no_eviction() {
        let poll = second_poll("allkeys-lru", keys(), 100, Keys::clear);
        assert!(poll.deleted.len() > 300, "{}", poll.deleted.len());
    }

    #[test]
    fn expiry_refills_and_rewrites_are_told_apart() {
        let mut keys = keys();
        let expire = |keys: &mut Keys, key, at_s| keys.get_mut(&key).unwrap().1.expires_at_s = at_s;
        for (key, at_s) in [(1, 405.0), (2, 405.0), (3, 500.0)] {
            expire(&mut keys, key, at_s);
        }
        let poll = second_poll("allkeys-lru", keys, 20, |keys| {
            keys.remove(&1);
            expire(keys, 2, 600.0);
            expire(keys, 3, 600.0);
            for key in [2, 3, 4] {
                keys.get_mut(&key).unwrap().0 = Recency::AccessedAt(408.0);
            }
            keys.get_mut(&5).unwrap().0 = Recency::AccessedAt(6.0);
        });
        let state = |key| vec![KeyState(Access(key, 2, 1), 0, 100, 190_000)];
        let expected = Poll {
            at_s: 410.0,
            expired: vec![1, 2],
            stored: state(2),
            rewritten: state(3),
            accessed: vec![Access(4, 2, 1)],
            ..Poll::default()
        };
        assert_eq!(poll, expected);
    }

    #[test]
    fn an_lfu_counter_that_does_not_fall_with_the_others_was_accessed() {
        let mut keys = keys();
        keys.values_mut()
            .for_each(|key| key.0 = Recency::LfuCounter(4));
        let poll = second_poll("allkeys-lfu", keys, 0, |keys| {
            keys.values_mut()
                .skip(1)
                .for_each(|key| key.0 = Recency::LfuCounter(3));
        });
        assert_eq!(poll.accessed, [Access(0, 0, 1)]);
    }
}
