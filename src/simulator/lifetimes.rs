//! When the keys of one cache expire, and when the cache notices that.
//!
//! In a server, an expired key keeps its memory and can be evicted until a command names it or the active expire cycle comes by.

use eviction::expire_cycle;

use super::by_key::ByKey;
use super::key_table::DatabaseTables;
use cachebench_traces::execution::Deadlines;

/// The active expire cycle of a server.
#[derive(Debug, Clone, Copy)]
pub(super) struct Cycle {
    pub(super) period_ms: u64,
    pub(super) effort: u8,
    /// The cycles in each period: one for each server, times the share of the keys that are simulated.
    pub(super) per_period: f64,
}

impl Cycle {
    /// That of one server with the default `hz` and `active-expire-effort`.
    pub(super) const USUAL: Self = Self {
        period_ms: 100,
        effort: 1,
        per_period: 1.0,
    };

    fn count_until(self, at_ms: u64) -> u64 {
        ((at_ms / self.period_ms) as f64 * self.per_period) as u64
    }
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum State {
    #[default]
    WithoutTtl,
    Alive,
    Expired,
}

/// How far the cycle has come in a database.
#[derive(Debug, Clone, Copy, Default)]
struct Search {
    cursor: u64,
    /// The number of expired keys that are still there.
    expired: usize,
}

pub(super) struct Lifetimes {
    /// `None` for a cache that removes each key as soon as it expires.
    cycle: Option<Cycle>,
    deadlines: Deadlines,
    states: ByKey<State>,
    /// The keys with a TTL, if there is a cycle.
    tables: DatabaseTables,
    /// One for each table.
    searches: Vec<Search>,
}

impl Lifetimes {
    pub(super) fn new(cycle: Option<Cycle>) -> Self {
        Self {
            cycle,
            deadlines: Deadlines::default(),
            states: ByKey::default(),
            tables: DatabaseTables::new(),
            searches: vec![Search::default()],
        }
    }

    pub(super) fn set_database(&mut self, key: u32, database: u8) {
        self.tables.set_database(key, database);
        (self.searches).resize(self.tables.databases().into(), Search::default());
    }

    pub(super) fn database(&self, key: u32) -> usize {
        self.tables.database(key).into()
    }

    #[inline]
    pub(super) fn is_expired(&self, key: u32) -> bool {
        self.states.get(key) == State::Expired
    }

    pub(super) fn deadline_ms(&self, key: u32) -> u64 {
        self.deadlines.of(key)
    }

    /// Sets when a key expires; 0 stands for never, and for a key that has left. Returns the change in the number of keys with a TTL.
    pub(super) fn set(&mut self, key: u32, deadline_ms: u64) -> i64 {
        self.deadlines.set(key, deadline_ms);
        self.change(
            key,
            if deadline_ms > 0 {
                State::Alive
            } else {
                State::WithoutTtl
            },
        )
    }

    fn change(&mut self, key: u32, state: State) -> i64 {
        let (before, database) = (self.states.set(key, state), self.database(key));
        let expired = &mut self.searches[database].expired;
        *expired += usize::from(state == State::Expired);
        *expired -= usize::from(before == State::Expired);
        let added = i64::from(before == State::WithoutTtl) - i64::from(state == State::WithoutTtl);
        match (self.cycle, added) {
            (Some(_), 1) => self.tables.insert(key),
            (Some(_), -1) => self.tables.remove(key),
            _ => {}
        }
        added
    }

    /// Lets time pass, and returns the expired keys that the cache finds meanwhile. They have no TTL any more.
    pub(super) fn pass(&mut self, mut from_ms: u64, to_ms: u64) -> Vec<u32> {
        let mut found = Vec::new();
        while let Some(cycle) = self.cycle
            && from_ms / cycle.period_ms < to_ms / cycle.period_ms
        {
            let mut at_ms = (from_ms / cycle.period_ms + 1) * cycle.period_ms;
            // Cycles that can find nothing are done at once, so that a pause of a year takes no time.
            if self.searches.iter().all(|search| search.expired == 0) {
                at_ms = self.deadlines.none_until_ms().clamp(at_ms, to_ms);
            }
            self.expire_until(at_ms, &mut found);
            let cycles = cycle.count_until(at_ms) - cycle.count_until(from_ms);
            for database in 0..self.tables.databases() {
                self.search(database, cycle.effort, cycles, &mut found);
            }
            from_ms = at_ms;
        }
        self.expire_until(to_ms, &mut found);
        found
    }

    fn expire_until(&mut self, now_ms: u64, found: &mut Vec<u32>) {
        while let Some((key, _)) = self.deadlines.take_expired(now_ms) {
            if self.cycle.is_some() {
                self.change(key, State::Expired);
            } else {
                self.change(key, State::WithoutTtl);
                found.push(key);
            }
        }
    }

    fn search(&mut self, database: u16, effort: u8, cycles: u64, found: &mut Vec<u32>) {
        let (keys, wanted) = (
            self.tables.of(database).len(),
            expire_cycle::keys_per_check(effort),
        );
        let search = &mut self.searches[usize::from(database)];
        if search.expired == 0 {
            let step = (u64::MAX / keys.max(wanted) as u64) * wanted as u64;
            search.cursor = search.cursor.wrapping_add(step.wrapping_mul(cycles));
            return;
        }
        // A sample has a cycle only in some periods. But with twice the tolerated share of expired keys, that of a server hardly stops.
        let is_urgent = expire_cycle::continues(effort, 2 * keys, search.expired);
        for _ in 0..cycles.max(is_urgent.into()) {
            while self.check(database, effort, found) {}
        }
    }

    /// Checks the next keys of a database, and returns whether the cycle continues.
    fn check(&mut self, database: u16, effort: u8, found: &mut Vec<u32>) -> bool {
        let table = self.tables.of(database);
        let wanted = expire_cycle::keys_per_check(effort).min(table.len());
        let cursor = &mut self.searches[usize::from(database)].cursor;
        let (mut checked, first) = (0, found.len());
        while checked < wanted {
            let (keys, next) = table.scan(*cursor);
            *cursor = next;
            for key in keys {
                checked += 1;
                found.extend((self.states.get(key) == State::Expired).then_some(key));
            }
        }
        for key in &found[first..] {
            self.change(*key, State::WithoutTtl);
        }
        expire_cycle::continues(effort, checked, found.len() - first)
    }
}
