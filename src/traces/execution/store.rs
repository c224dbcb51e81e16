//! The data of one cache, in a socketless server, and what commands and time do to its numbered keys.

use embedded_server::embed::socketless::{KeyNote, Socketless};
use eviction::prefetch::prefetch;

use super::{Arguments, Deadlines, Event, EventKind, Executable, KeyState, Keys};
use cachebench_model::plan::Directive;
use cachebench_model::server_memory::ServerMemory;

/// A socketless server whose keys have numbers, and expire on time.
pub struct Store {
    server: Socketless,
    slots: Vec<Slot>,
    /// The keys that are or were [`Value::Length`].
    with_length: Vec<u32>,
    deadlines: Deadlines,
    now_ms: u64,
    /// What has happened to keys since the owner last cleared this list.
    pub events: Vec<Event>,
    /// The keys that the current command has changed.
    changed: Vec<u32>,
}

/// How often a command has used keys that have no number.
#[derive(Debug, Default)]
pub struct UnknownKeys {
    pub misses: u64,
    pub changes: u64,
}

#[derive(Debug, Clone, Copy, Default)]
struct Slot {
    value: Value,
    is_in_with_length: bool,
    is_in_changed: bool,
}

/// Where the value of a key is.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum Value {
    #[default]
    Missing,
    InServer,
    /// A string of which only the length is kept, until a command needs it in the server.
    Length(u32),
}

impl Store {
    /// Creates an empty store that counts memory like `server`. Of the `directives`, it uses the limits of compact encodings, such
    /// as `hash-max-listpack-entries`.
    pub fn new<'a>(
        server: ServerMemory,
        directives: impl Iterator<Item = (&'a str, &'a str)>,
    ) -> Self {
        // The policy never evicts here, but a real server with LRU or LFU needs an object for each small integer.
        let without_accesses = [
            "noeviction",
            "allkeys-random",
            "volatile-random",
            "volatile-ttl",
        ];
        let used = directives.filter(|(name, value)| match *name {
            "maxmemory-policy" => without_accesses.contains(value),
            _ => Directive::limits_encoding(name),
        });
        let like = server.model().map(|model| {
            [
                ("memory-like", model.name()),
                ("maxmemory-policy", "allkeys-lru"),
            ]
        });
        Self {
            server: Socketless::new(like.into_iter().flatten().chain(used)),
            slots: Vec::new(),
            with_length: Vec::new(),
            deadlines: Deadlines::default(),
            now_ms: 0,
            events: Vec::new(),
            changed: Vec::new(),
        }
    }

    /// Moves the clock forward, and removes the keys and the fields of hashes that have expired.
    #[inline]
    pub fn advance_to(&mut self, now_ms: u64, keys: &Keys) {
        if now_ms <= self.now_ms {
            return;
        }
        self.now_ms = now_ms;
        while let Some((key, _)) = self.deadlines.take_expired(now_ms) {
            self.remove(key, keys);
            let kind = EventKind::Expired;
            self.events.push(Event { key, kind });
        }
        self.server.advance_to(now_ms);
        let before = self.events.len();
        self.note_uses(|database, name| keys.find(database, name), true);
        // The expiration of a field is no access to its hash.
        self.events.truncate(before);
        self.note_changes(keys);
    }

    /// Executes a command that names the keys `named`. [`note_uses`](Self::note_uses) and [`note_changes`](Self::note_changes) must
    /// follow.
    #[inline]
    pub fn execute(
        &mut self,
        (database, command, arguments): (u32, Executable, &Arguments<'_>),
        named: &[u32],
        keys: &Keys,
    ) {
        if !self.with_length.is_empty() {
            named.iter().for_each(|key| self.fill_in(*key, keys));
            if command.uses_unnamed_keys() {
                for key in std::mem::take(&mut self.with_length) {
                    self.fill_in(key, keys);
                    self.change_slot(key, |slot| slot.is_in_with_length = false);
                }
            }
        }
        self.server.execute(database, command, arguments);
    }

    /// Adds the lookups and accesses of the last command to the events. `number` gives the number of a key from its database and its
    /// name. Keys without a number cause no events, and stay only with `keeps_unknown`.
    #[inline]
    pub fn note_uses(
        &mut self,
        mut number: impl FnMut(u32, &[u8]) -> Option<u32>,
        keeps_unknown: bool,
    ) -> UnknownKeys {
        let (mut unknown, mut unwanted) = (UnknownKeys::default(), Vec::new());
        let mut last = None;
        for (note, database, name) in self.server.notes() {
            let key = match last {
                Some((known, key)) if known == (database, name) => key,
                _ => number(database, name),
            };
            last = Some(((database, name), key));
            let lookup = |is_hit, is_access| EventKind::Lookup { is_hit, is_access };
            let (key, kind) = match (key, note) {
                (None, KeyNote::Changed) => {
                    unknown.changes += 1;
                    unwanted.extend((!keeps_unknown).then(|| (database, name.to_vec())));
                    continue;
                }
                (None, note) => {
                    unknown.misses += u64::from(note == KeyNote::Missed);
                    continue;
                }
                (Some(key), KeyNote::Read) => (key, lookup(true, true)),
                (Some(key), KeyNote::Peeked) => (key, lookup(true, false)),
                (Some(key), KeyNote::Missed) => (key, lookup(false, false)),
                (Some(key), KeyNote::Accessed) => (key, EventKind::Access),
                (Some(key), KeyNote::Changed) => {
                    let is_new =
                        |slot: &mut Slot| !std::mem::replace(&mut slot.is_in_changed, true);
                    if slot_of(&mut self.slots, key).is_some_and(is_new) {
                        self.changed.push(key);
                    }
                    continue;
                }
            };
            self.events.push(Event { key, kind });
        }
        for (database, name) in unwanted {
            self.server.remove(database, &name);
        }
        unknown
    }

    /// Adds the changes and removals of the last command to the events.
    #[inline]
    pub fn note_changes(&mut self, keys: &Keys) {
        let mut changed = std::mem::take(&mut self.changed);
        for key in changed.drain(..) {
            self.change_slot(key, |slot| slot.is_in_changed = false);
            let kind = match self.state(key, keys) {
                Some(state) => {
                    self.change_slot(key, |slot| slot.value = Value::InServer);
                    self.set_ttl(key, state.ttl_ms);
                    EventKind::Changed(state)
                }
                None if self.value(key) == Value::Missing => continue,
                None => {
                    self.remove(key, keys);
                    EventKind::Removed
                }
            };
            self.events.push(Event { key, kind });
        }
        self.changed = changed;
    }

    /// Returns the reply to the last command in RESP2.
    pub fn reply(&self) -> &[u8] {
        self.server.reply()
    }

    /// Describes a key that a command has written, or returns `None` if it does not exist.
    #[inline]
    pub fn state(&self, key: u32, keys: &Keys) -> Option<KeyState> {
        self.server.key_state(keys.database(key), keys.name(key))
    }

    /// Starts to load the place of a key's value into the processor's cache.
    #[inline]
    pub fn prefetch(&self, key: u32) {
        prefetch(self.slots.as_ptr().wrapping_add(key as usize));
    }

    pub fn has(&self, key: u32) -> bool {
        self.value(key) != Value::Missing
    }

    /// Returns the remaining TTL of a key in milliseconds.
    pub fn ttl_ms(&self, key: u32) -> Option<u64> {
        let deadline_ms = self.deadlines.of(key);
        (deadline_ms > 0).then(|| deadline_ms.saturating_sub(self.now_ms))
    }

    /// Returns about how much memory the values take.
    pub fn used_bytes(&self) -> u64 {
        self.server.used_bytes()
    }

    /// See [`Socketless::set_full`].
    pub fn set_full(&mut self, is_full: bool) {
        self.server.set_full(is_full);
    }

    /// Whether a script did not end, so that no more commands are executed.
    pub fn is_stuck(&self) -> bool {
        self.server.is_stuck()
    }

    /// Sets a key to a string whose bytes do not matter, without an event. It takes no memory unless a command names the key.
    #[inline]
    pub fn set_length(&mut self, key: u32, length: u32, ttl_ms: Option<u64>, keys: &Keys) {
        self.remove(key, keys);
        let Some(slot) = slot_of(&mut self.slots, key) else {
            return;
        };
        slot.value = Value::Length(length);
        if !std::mem::replace(&mut slot.is_in_with_length, true) {
            self.with_length.push(key);
        }
        self.set_ttl(key, ttl_ms);
    }

    /// Removes a key without an event.
    #[inline]
    pub fn remove(&mut self, key: u32, keys: &Keys) {
        if self.value(key) == Value::InServer {
            self.server.remove(keys.database(key), keys.name(key));
        }
        self.change_slot(key, |slot| slot.value = Value::Missing);
        self.deadlines.set(key, 0);
    }

    /// Gives the server a string of which only the length was kept.
    #[inline]
    fn fill_in(&mut self, key: u32, keys: &Keys) {
        if let Value::Length(length) = self.value(key) {
            // A short value may be a counter, and INCR accepts only digits.
            let value = vec![b'1'; length as usize];
            let (database, name) = (keys.database(key), keys.name(key));
            let ttl_ms = self.ttl_ms(key);
            self.server.set_string(database, name, &value, ttl_ms);
            self.change_slot(key, |slot| slot.value = Value::InServer);
        }
    }

    #[inline]
    fn set_ttl(&mut self, key: u32, ttl_ms: Option<u64>) {
        let deadline = |ttl_ms| self.now_ms.saturating_add(ttl_ms).max(1);
        self.deadlines.set(key, ttl_ms.map_or(0, deadline));
    }

    #[inline]
    fn value(&self, key: u32) -> Value {
        let slot = self.slots.get(key as usize);
        slot.map_or(Value::Missing, |slot| slot.value)
    }

    #[inline]
    fn change_slot(&mut self, key: u32, change: impl FnOnce(&mut Slot)) {
        if let Some(slot) = self.slots.get_mut(key as usize) {
            change(slot);
        }
    }
}

#[inline]
fn slot_of(slots: &mut Vec<Slot>, key: u32) -> Option<&mut Slot> {
    if key as usize >= slots.len() {
        slots.resize(key as usize + 1, Slot::default());
    }
    slots.get_mut(key as usize)
}
