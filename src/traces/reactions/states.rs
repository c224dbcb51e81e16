//! Finds the state in which each lookup of a log has found its key.
//!
//! Without replies, a key that the log has deleted or let expire is missing. One that it has written may have been evicted, which
//! shows as refills that become more frequent with the idle time. Refills that follow the age of a value instead show stale hits.

use super::State;
use super::shares::{Draw, ENOUGH, Rise, Share};
use super::uses::{Act, Log, Mark, NONE, Use, some};
use cachebench_model::command_table::{KeyType, Write};

/// A key with so many lookups is popular. If a cache in a steady state misses it once, that is its first lookup in only one case of ten.
const POPULAR_LOOKUPS: u8 = 10;

/// What was concluded about a whole log.
#[derive(Debug, Default)]
pub(super) struct Inferred {
    /// For each kind, the age in milliseconds above which a hit is stale.
    pub(super) stale_ms: Vec<Option<u32>>,
    /// For each kind, the lookups of values about which the log shows nothing, by whether they are taken for hits.
    pub(super) assumed_hits: Vec<Share>,
    /// See [`had_keys`].
    pub(super) had_keys: Vec<bool>,
    /// For each kind, see [`Evidence::always_writes`].
    pub(super) always_writes: Vec<bool>,
}

impl Inferred {
    /// Whether the key of a `lookup` without a reply may have existed before the log, which would look the same either way.
    pub(super) fn is_open(&self, log: &Log, lookup: &Use) -> bool {
        let kind = lookup.kind as usize;
        let is_blind = lookup.has(Mark::Assumed) || self.always_writes[kind];
        is_blind && !lookup.has(Mark::Known) && self.had_keys[log.kinds[kind].pattern]
    }
}

/// The past of a key at a lookup.
#[derive(Debug, Clone, Copy, Default)]
struct Past {
    /// How many uses of other keys came since its last one, which says more about eviction than the time does.
    idle: u32,
    age_ms: u32,
}

/// What the lookups of one kind show.
struct Evidence {
    /// Up to this idle time, no key was evicted.
    idle_max: u32,
    stale_ms: Option<u32>,
    /// The refills after fresh hits, after lookups of keys that were idle for longer, and after sure misses.
    fresh: Share,
    idle: Share,
    missed: Share,
    /// The refills after the first lookup of a key, and whether they become more frequent in the course of the log.
    first: Share,
    is_rising: bool,
    /// The refills after the first lookup of a popular key.
    popular: Share,
}

pub(super) fn infer(log: &mut Log) -> Inferred {
    let (pasts, evidence) = observe(log);
    let mut pasts = pasts.into_iter();
    let (had_keys, are_counters) = (had_keys(log, &evidence), are_counters(log));
    let has_writes = log.is_written.contains(&true);
    // An empty collection is no key, so its absence is an ordinary answer.
    let is_value = |asked| matches!(asked, KeyType::String | KeyType::Hash) || !has_writes;
    let mut assumed_hits = vec![Share::default(); evidence.len()];
    let mut last_states = log.for_keys(State::Fresh);
    for place in log.places() {
        if log[place].act != Act::Lookup {
            continue;
        }
        let (one, past) = (log[place], pasts.next().unwrap_or_default());
        let own = &evidence[one.kind as usize];
        let pattern = log.kind(place).pattern;
        let is_stale =
            one.has(Mark::Stored) && own.stale_ms.is_some_and(|stale_ms| past.age_ms > stale_ms);
        let is_excess =
            |among: Share| one.refills() && Draw::State.at(place) >= own.hits_among(among);
        // A queue is written after reads too, so a few writes of a collection are no sign of misses.
        let tells = |refills: Share| {
            refills.some >= ENOUGH || log.kind(place).value_type() == Some(KeyType::String)
        };
        let mut is_assumed = false;
        let is_hit = match one.replied {
            Some(is_hit) => is_hit,
            None if one.is_sure_miss() => false,
            None if one.has(Mark::Overlaps) && last_states[one.key as usize] == State::Missing => {
                false
            }
            None if one.has(Mark::Stored) => {
                is_stale || past.idle <= own.idle_max || !tells(own.idle) || !is_excess(own.idle)
            }
            None if log.has_replies => false,
            None if own.refills() && tells(own.first) => {
                if had_keys[pattern] && !log.is_written[one.key as usize] {
                    assumed_hits[one.kind as usize].add(true);
                }
                had_keys[pattern] && !is_excess(own.first)
            }
            None => {
                is_assumed = true;
                let value_type = log
                    .kind(place)
                    .value_type()
                    .filter(|_| !one.has(Mark::InScript));
                let may_exist = had_keys[pattern] && !are_counters[pattern] && own.missed.all == 0;
                let is_hit = may_exist && value_type.is_some_and(is_value);
                if value_type.is_some() && !one.refills() {
                    assumed_hits[one.kind as usize].add(is_hit);
                }
                is_hit
            }
        };
        log[place].set(Mark::Assumed, is_assumed);
        log[place].state = match (is_hit, is_stale) {
            (false, _) => State::Missing,
            (true, false) => State::Fresh,
            (true, true) => State::Stale,
        };
        last_states[one.key as usize] = log[place].state;
    }
    Inferred {
        stale_ms: evidence.iter().map(|one| one.stale_ms).collect(),
        assumed_hits,
        had_keys,
        always_writes: evidence.iter().map(Evidence::always_writes).collect(),
    }
}

/// For each pattern, whether the server had keys of it when the log began. If so, a first lookup without a refill is a hit; if not, it
/// asks for an id that does not exist. A pattern without evidence of its own had keys, unless all patterns with evidence had none.
fn had_keys(log: &Log, evidence: &[Evidence]) -> Vec<bool> {
    let mut shown = vec![None; log.patterns.len()];
    for (kind, evidence) in log.kinds.iter().zip(evidence) {
        shown[kind.pattern] = evidence.had_keys().max(shown[kind.pattern]);
    }
    let of_others = shown.iter().flatten().copied().max().unwrap_or(true);
    shown.iter().map(|own| own.unwrap_or(of_others)).collect()
}

/// For each pattern, whether only increments create its keys. A missing counter stands for 0, so nobody writes it after a miss.
fn are_counters(log: &Log) -> Vec<bool> {
    let mut increments = vec![Share::default(); log.patterns.len()];
    for kind in log.kinds.iter().filter(|kind| kind.stores > 0) {
        increments[kind.pattern].add(matches!(kind.command.write, Some(Write::Increment)));
    }
    increments.into_iter().map(Share::is_all).collect()
}

/// What has happened to a key so far.
#[derive(Clone, Copy)]
struct KeySoFar {
    /// The time of its last write; `u64::MAX` before the first.
    stored_ns: u64,
    /// Its last use, and the refill that is under way.
    used: u32,
    refill: u32,
    lookups: u8,
}

/// A lookup of a key that the log has stored: the index of its [`Past`], whether it has a reply, and whether it is refilled. These take
/// four bytes, because the memory of the analysis has its peak here.
#[derive(Clone, Copy)]
struct StoredLookup(u32);

impl StoredLookup {
    #[inline]
    fn new(past: usize, lookup: &Use) -> Self {
        Self(
            (past as u32) << 2
                | u32::from(lookup.replied.is_some()) << 1
                | u32::from(lookup.refills()),
        )
    }

    /// Its past, and whether it is refilled. A hit in a reply shows that the idle time has not mattered.
    #[inline]
    fn in_full(self, pasts: &[Past]) -> (Past, bool) {
        let past = pasts[self.0 as usize >> 2];
        let idle = if self.0 & 2 != 0 { 0 } else { past.idle };
        (Past { idle, ..past }, self.0 & 1 != 0)
    }
}

/// The lookups of one kind that overlap no refill, each with whether it is refilled.
#[derive(Clone, Default)]
struct Observations {
    missed: Share,
    stored: Vec<StoredLookup>,
    first: Vec<(u32, bool)>,
}

/// Returns the key's idle time and age at each lookup, and how often refills follow for each pattern and command. Also marks the
/// lookups that came while their key was being refilled.
fn observe(log: &mut Log) -> (Vec<Past>, Vec<Evidence>) {
    let mut keys = log.for_keys(KeySoFar {
        stored_ns: u64::MAX,
        used: NONE,
        refill: NONE,
        lookups: 0,
    });
    let mut pasts = Vec::with_capacity(log.uses.len());
    let of_kind = |lookups: &Vec<u32>| Observations {
        stored: Vec::with_capacity(lookups.len()),
        ..Observations::default()
    };
    let mut kinds = Vec::from_iter(log.lookups().iter().map(of_kind));
    for place in log.places() {
        let (key, is_by_field) = (
            &mut keys[log[place].key as usize],
            log.kind(place).is_by_field,
        );
        log[place].set(
            Mark::Overlaps,
            key.refill != NONE && place < key.refill && !is_by_field,
        );
        let one = &log[place];
        if one.act == Act::Lookup {
            let past = Past {
                idle: some(key.used).map_or(NONE, |used| place - used),
                age_ms: u32::try_from(one.at_ns.saturating_sub(key.stored_ns) / 1_000_000)
                    .unwrap_or(u32::MAX),
            };
            pasts.push(past);
            key.lookups = key.lookups.saturating_add(1);
            if !one.has(Mark::Overlaps) {
                kinds[one.kind as usize].add((place, one), (pasts.len() - 1, past), is_by_field);
            }
        }
        key.used = place;
        if one.act == Act::Store {
            (key.stored_ns, key.refill) = (one.at_ns, NONE);
        } else if one.refills() {
            key.refill = log.refill(place).unwrap_or(NONE);
        }
    }
    let evidence = kinds
        .into_iter()
        .map(|observations| Evidence::of(log, observations, &keys, &pasts));
    let evidence = evidence.collect();
    (pasts, evidence)
}

impl Observations {
    #[inline]
    fn add(
        &mut self,
        (place, lookup): (u32, &Use),
        (index, past): (usize, Past),
        is_by_field: bool,
    ) {
        if lookup.is_sure_miss() {
            self.missed.add(lookup.refills());
        } else if lookup.has(Mark::Stored) {
            self.stored.push(StoredLookup::new(index, lookup));
        }
        if lookup.replied.is_none()
            && !lookup.has(Mark::Known)
            && (past.idle == NONE || is_by_field)
        {
            self.first.push((place, lookup.refills()));
        }
    }
}

impl Evidence {
    fn of(
        log: &Log,
        Observations {
            missed,
            stored,
            first,
        }: Observations,
        keys: &[KeySoFar],
        pasts: &[Past],
    ) -> Self {
        let stored = stored.iter().map(|one| one.in_full(pasts));
        let (idle_max, stale_ms) = limits(&stored);
        let refills = |is_idle: bool| {
            let own = stored.clone().filter(|(past, _)| {
                (past.idle > idle_max) == is_idle && past.age_ms <= stale_ms.unwrap_or(u32::MAX)
            });
            Share::of(own.map(|(_, refills)| refills))
        };
        let popular = first
            .iter()
            .filter(|(place, _)| keys[log[*place].key as usize].lookups >= POPULAR_LOOKUPS);
        Self {
            popular: Share::of(popular.map(|(_, refills)| *refills)),
            idle_max,
            stale_ms,
            fresh: refills(false),
            idle: refills(true),
            missed,
            first: Share::of(first.iter().map(|(_, refills)| *refills)),
            is_rising: Rise::among(first.iter().copied()).is_some(),
        }
    }

    /// Whether a key is written after hits too, as sessions are, so that a write does not show a miss.
    fn always_writes(&self) -> bool {
        self.fresh.all >= ENOUGH && self.fresh.is_nearly_all()
    }

    /// A server that has any keys has the popular ones. That most first lookups miss proves nothing, because they also do in the long
    /// tail of a warm server.
    fn had_keys(&self) -> Option<bool> {
        if !self.refills() || self.always_writes() || self.first.some < ENOUGH {
            None
        } else if !self.first.is_most() || self.is_rising {
            Some(true)
        } else if self.popular.all > 0 {
            Some(!self.popular.is_most())
        } else {
            (self.first.is_all() && self.fresh.all >= ENOUGH).then_some(false)
        }
    }

    /// Whether a write after a lookup is a sign of a miss.
    fn refills(&self) -> bool {
        let is_shown = self.first.is_nearly_all() || self.first.is_clearly_above(self.fresh);
        self.missed.is_most() || self.missed.all < ENOUGH && is_shown
    }

    /// The share of the refills `among` some lookups that follow hits, if all lookups without a refill are hits.
    fn hits_among(&self, among: Share) -> f64 {
        let hits = f64::from(among.all - among.some) / (1.0 - self.fresh.value()).max(f64::EPSILON);
        hits * self.fresh.value() / f64::from(among.some.max(1))
    }
}

/// Returns the idle time up to which no key was evicted, and the age above which a key is stale. Both grow together, so the one that
/// explains more refills is taken first, and then the rest is examined. Only staleness also strikes keys that were just used.
fn limits(stored: &(impl Iterator<Item = (Past, bool)> + Clone)) -> (u32, Option<u32>) {
    let within = |idle_max: u32, age_max: u32| {
        stored
            .clone()
            .filter(move |(past, _)| past.idle <= idle_max && past.age_ms <= age_max)
    };
    let by_age = |idle_max| {
        let rise =
            Rise::among(within(idle_max, u32::MAX).map(|(past, refills)| (past.age_ms, refills)));
        rise.filter(|rise| rise.is_clear)
    };
    let (mut idle_max, mut stale_ms) = (u32::MAX, None);
    loop {
        let fresh = within(idle_max, stale_ms.unwrap_or(u32::MAX));
        let by_idle = Rise::among(fresh.map(|(past, refills)| (past.idle, refills)));
        let is_stale = |rise: &Rise| {
            let mut idle: Vec<u32> = within(idle_max, u32::MAX)
                .map(|(past, _)| past.idle)
                .collect();
            let middle = idle.len() / 2;
            by_idle.is_none_or(|idle| rise.gain > idle.gain)
                && by_age(*idle.select_nth_unstable(middle).1).is_some()
        };
        match (
            stale_ms
                .is_none()
                .then(|| by_age(idle_max).filter(is_stale))
                .flatten(),
            by_idle,
        ) {
            (Some(rise), _) => stale_ms = Some(rise.above),
            (None, Some(rise)) => idle_max = rise.above,
            (None, None) => {
                return (
                    idle_max,
                    stale_ms.map(|rough| by_age(idle_max).map_or(rough, |rise| rise.above)),
                );
            }
        }
    }
}
