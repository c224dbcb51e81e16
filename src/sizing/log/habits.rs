//! The table of what the touches of a pattern do, by the state in which they find their keys.

use std::collections::BTreeMap;

use super::costs::Costs;
use crate::chance::{ENOUGH, is_more};
use cachebench_formulas::{Commands, Usage};
use cachebench_model::reactions::{Found, Touch};

/// A log without replies shows up to this share of the misses as hits, whose refills then seem to restart a TTL.
const MISTAKEN: f64 = 0.03;

/// How many of some touches do what.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Tally {
    pub(crate) touches: f64,
    reads: f64,
    shown: f64,
    lookups: f64,
    misses: f64,
    further: f64,
    stores: f64,
    updates: f64,
    sets_ttl: f64,
    queries: f64,
}

impl Tally {
    fn count(&mut self, touch: Touch, times: f64) {
        self.touches += times;
        self.reads += times * f64::from(touch.lookups > 0);
        self.shown += times * f64::from(touch.is_shown);
        self.lookups += times * f64::from(touch.lookups);
        self.misses += times * f64::from(touch.misses);
        self.further += times * f64::from(touch.further);
        self.stores += times * f64::from(touch.stores);
        self.updates += times * f64::from(touch.updates);
        self.sets_ttl += times * f64::from(touch.sets_ttl);
        self.queries += times * f64::from(touch.is_query);
    }

    /// The mean of a count, or what is `usual` without touches.
    fn mean(&self, count: fn(&Self) -> f64, usual: f64) -> f64 {
        if self.touches > 0.0 {
            count(self) / self.touches
        } else {
            usual
        }
    }
}

/// Touches by what they have [`Found`].
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Table {
    unread: Tally,
    fresh: Tally,
    stale: Tally,
    missing: Tally,
    absent: Tally,
    pub(crate) unknown: Tally,
}

impl Table {
    pub(crate) fn count(&mut self, touch: Touch) {
        self.tally(touch).count(touch, 1.0);
    }

    fn tally(&mut self, touch: Touch) -> &mut Tally {
        match touch.found {
            Found::Unread => &mut self.unread,
            Found::Fresh => &mut self.fresh,
            Found::Stale { .. } => &mut self.stale,
            Found::Missing => &mut self.missing,
            Found::Absent => &mut self.absent,
            Found::Unknown => &mut self.unknown,
        }
    }

    /// Reduces the writes that follow no lookup to a `share`.
    pub(super) fn keep_unread(&mut self, share: f64) {
        let Tally {
            touches,
            stores,
            updates,
            sets_ttl,
            ..
        } = &mut self.unread;
        [touches, stores, updates, sets_ttl]
            .into_iter()
            .for_each(|count| *count *= share);
    }

    fn hits(&self) -> f64 {
        self.fresh.touches + self.stale.touches + self.unknown.touches
    }

    /// The touches that depend on what the cache has.
    pub(crate) fn reads(&self) -> f64 {
        self.hits() + self.missing.touches
    }

    pub(crate) fn touches(&self) -> f64 {
        self.reads() + self.unread.touches
    }
}

/// What a log shows about the use of one pattern.
#[derive(Debug, Clone, Default)]
pub(crate) struct Habits {
    pub(crate) all: Table,
    /// The touches of keys that the log has shown before.
    later: Table,
    /// The first touches of the keys that appear only in the second half of the log, most of which are new or rare.
    pub(crate) firsts: Table,
    /// What a server counts as hits and misses.
    pub(crate) lookups: f64,
    stale_s: Option<f64>,
    pub(crate) deletes: f64,
    /// For some keys that are removed without a stated reason, the seconds since they were stored.
    pub(crate) removal_ages: Vec<f64>,
    /// The touches that depend on lookups of other keys, by the pattern of those.
    pub(crate) causes: BTreeMap<u8, f64>,
    /// The touches of stored keys, and those that can have stored one, each with the sum of their commands.
    hit_commands: [f64; 2],
    store_commands: [f64; 2],
}

impl Habits {
    pub(super) fn count_commands(&mut self, found: Found, all: u8, since_write: u8) {
        let add =
            |[touches, sum]: [f64; 2], commands: u8| [touches + 1.0, sum + f64::from(commands)];
        if found != Found::Missing {
            self.hit_commands = add(self.hit_commands, all);
        }
        if since_write > 0 && matches!(found, Found::Missing | Found::Unread) {
            self.store_commands = add(self.store_commands, since_write);
        }
    }

    /// Returns `None` if the log stores no key.
    pub(crate) fn commands(&self) -> Option<Commands> {
        let [per_hit, per_store] = [self.hit_commands, self.store_commands]
            .map(|[touches, sum]| (touches > 0.0).then(|| sum / touches));
        Some(Commands {
            per_hit: per_hit.unwrap_or(1.0),
            per_store: per_store?,
            is_guess: false,
        })
    }

    pub(crate) fn count(&mut self, touch: Touch, is_first: bool) {
        self.all.count(touch);
        if !is_first {
            self.later.count(touch);
        }
        if let Found::Stale { after_ms } = touch.found {
            self.stale_s = Some(f64::from(after_ms) / 1000.0);
        }
    }

    /// Takes back the only touch of a key.
    pub(super) fn forget(&mut self, touch: Touch) {
        self.all.tally(touch).count(touch, -1.0);
        self.lookups -= f64::from(touch.lookups);
    }

    pub(super) fn keep_unread(&mut self, share: f64) {
        self.all.keep_unread(share);
        self.later.keep_unread(share);
    }

    /// A job often writes a popular key just after a hit, which then looks like the refill of a stale value.
    pub(super) fn forget_refills_of_hits(&mut self) {
        self.stale_s = None;
        for table in [&mut self.all, &mut self.later] {
            let stale = std::mem::take(&mut table.stale);
            let fresh = &mut table.fresh;
            *fresh = Tally {
                touches: fresh.touches + stale.touches,
                reads: fresh.reads + stale.reads,
                shown: fresh.shown + stale.shown,
                lookups: fresh.lookups + stale.lookups,
                further: fresh.further + stale.further,
                sets_ttl: (fresh.sets_ttl - fresh.stores).max(0.0),
                ..Tally::default()
            };
        }
    }

    /// The lookups of keys that a larger cache could have, if the log shows which of them have missed.
    pub(crate) fn shown_misses(&self) -> Option<f64> {
        let all = &self.all;
        let shown = all.fresh.shown + all.stale.shown + all.missing.shown;
        (shown >= (1.0 - MISTAKEN) * all.reads()).then_some(all.missing.reads)
    }

    /// The lookups that only read back what the refill of another key has written.
    pub(crate) fn read_back_in_refills(&self) -> f64 {
        let Table {
            fresh,
            stale,
            missing,
            absent,
            unknown,
            ..
        } = self.all;
        let own: f64 = [fresh, stale, missing, absent, unknown]
            .iter()
            .map(|tally| tally.lookups)
            .sum();
        (self.lookups - own).clamp(0.0, self.causes.values().sum::<f64>().abs())
    }

    /// Whether the log has no lookup that shows what a miss costs.
    pub(crate) fn lacks_misses(&self) -> bool {
        self.all.missing.touches + self.all.absent.touches == 0.0 && self.all.unknown.touches > 0.0
    }

    /// The share of the touches that are writes alone, apart from those of new keys.
    fn unread(&self) -> f64 {
        let table = if self.later.touches() > ENOUGH {
            &self.later
        } else {
            &self.all
        };
        table.unread.touches / table.touches().max(1.0)
    }

    /// The keys that begin with a write in the second half of the log, if these are more than the usual writes explain.
    fn births(&self) -> f64 {
        let (written, usual) = (
            self.firsts.unread.touches,
            self.unread() * self.firsts.touches(),
        );
        if is_more(written, usual) {
            (written - usual) / (1.0 - self.unread())
        } else {
            0.0
        }
    }

    /// Whether the application mostly writes the keys without having missed them.
    pub(crate) fn is_written_unmissed(&self) -> bool {
        self.is_mostly(self.all.fresh.stores) || self.births() > self.firsts.missing.touches
    }

    fn is_mostly(&self, of_hits: f64) -> bool {
        2.0 * of_hits + self.all.unread.touches > self.all.fresh.touches
    }

    /// Whether the keys hold what the application itself produces, or live only as long as they are used.
    pub(crate) fn is_own_state(&self) -> bool {
        self.is_written_unmissed() || self.is_mostly(self.all.fresh.sets_ttl)
    }

    /// What touches do, apart from the length of the TTL.
    pub(crate) fn usage(&self) -> Usage {
        let (all, firsts, unread) = (&self.all, &self.firsts, self.unread());
        let mixed = |read: &Tally, count: fn(&Tally) -> f64, usual: f64| {
            unread * all.unread.mean(count, usual) + (1.0 - unread) * read.mean(count, usual)
        };
        let reads = (1.0 - unread) * all.missing.mean(|one| one.reads, 1.0);
        let stores = mixed(&all.missing, |one| one.stores, 1.0);
        // Where the log cannot tell misses, the keys that it has not seen begin are taken for old ones.
        let missed = self.shown_misses().map_or(0.0, |_| firsts.missing.touches);
        let born = self.births() / (self.births() + missed).max(1.0);
        let renews = mixed(&all.fresh, |one| one.sets_ttl, 0.0);
        let is_mistaken = renews * all.touches() < MISTAKEN * all.missing.touches;
        let stale_s = self.stale_s.unwrap_or(f64::INFINITY);
        Usage {
            reads,
            first_reads: (1.0 - born) * reads,
            stores,
            first_stores: born + (1.0 - born) * stores,
            renews: if stale_s.is_finite() {
                1.0
            } else if is_mistaken {
                0.0
            } else {
                renews
            },
            updates: mixed(&all.fresh, |one| one.updates, 0.0),
            deletes: self.deletes / all.touches().max(1.0),
            stale_s,
            ..Usage::CACHE_ASIDE
        }
    }

    /// `per_s` converts a count to a rate.
    pub(crate) fn costs(&self, per_s: impl Fn(f64) -> f64) -> Costs {
        let Table {
            fresh,
            missing,
            absent,
            ..
        } = self.all;
        // Without misses of its own, a key costs what an absent one does, and without those a query.
        let usual = (absent.queries + 1.0) / (absent.touches + 1.0) * self.all.reads().min(1.0);
        // What is written with the refills of other keys has been asked for with those.
        let usual = usual * (1.0 - self.causes.values().sum::<f64>() / self.all.touches().max(1.0));
        let per_miss = |count: f64, usual: f64| {
            if missing.reads > 0.0 {
                count / missing.reads
            } else {
                usual
            }
        };
        let beyond_hit = |count: fn(&Tally) -> f64, usual: f64| {
            let per_hit = fresh.mean(count, usual);
            per_miss(count(&missing), per_hit) - per_hit
        };
        Costs {
            queries: per_miss(missing.queries, usual),
            misses: per_miss(missing.misses, 1.0),
            more_lookups: beyond_hit(|one| one.lookups, 1.0),
            more_further: beyond_hit(|one| one.further, 0.0),
            missing_per_s: per_s(missing.reads),
            cached_per_s: Some(per_s(self.all.reads() * missing.mean(|one| one.reads, 1.0))),
            absent_per_s: per_s(absent.misses),
            unasked_per_s: per_s(absent.touches - absent.queries),
            // Where keys are also written without a lookup, such writes follow hits by chance.
            other_queries_per_s: per_s(
                absent.queries + (fresh.queries - self.later.unread.stores).max(0.0),
            ),
            births_per_s: per_s(2.0 * self.births()),
        }
    }
}
