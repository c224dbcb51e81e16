//! One master of a simulated cache: an eviction policy and the keys that it keeps, without their values.

use std::any::Any;
use std::ops::{Add, Sub};

use eviction::table::TunedPolicy;
use eviction::{EvictionPolicy, PolicyName, PolicyParameters, SimulatedEviction, UsePolicy};

use super::replicated::Replicated;
use super::tally::Tally;
use crate::executor::Change;
use crate::lifetimes::Lifetimes;
use crate::memcached::{Room, Slabs};
use crate::request::{AHEAD, Accesses, KEEP, Kind, NEVER, Request, ttl};
use crate::server_policy::ServerPolicy;
use crate::setting::{CacheSetting, CacheSize, Policy};
use crate::steps::Writes;
use crate::tables::Tables;
use crate::topology::Roles;
use cachebench_model::server_memory::TableOf;
use cachebench_traffic::fates::{KeyFates, When};

/// Stands for the number of a key that clients now look for on another master.
const ABANDONED: u32 = u32::MAX;

pub(super) struct Master {
    pub(super) policy: Box<dyn Run>,
    pub(super) memory: Memory,
}

/// What a master knows besides the order of its keys.
pub(super) struct Memory {
    size: CacheSize,
    /// Whether the master executes a write that takes it above its size and evicts afterwards, as a server does.
    evicts_afterwards: bool,
    pub(super) lifetimes: Lifetimes,
    /// Whether any key has had a TTL. Until then, no time is spent on `lifetimes`.
    has_ttls: bool,
    keys: u64,
    /// The memory of all keys, and of each. It is not counted if the size is a number of keys.
    used_bytes: u64,
    pub(super) bytes: Vec<u32>,
    /// The hash tables, if the size is the memory of a real server.
    tables: Option<Box<Tables>>,
    /// Present only for memcached, whose slab classes decide what fits and what is evicted instead of the policy.
    pub(super) slabs: Option<Box<Slabs>>,
    /// memcached's overhead per item. It is 0 for other servers, and if the capacity is a number of keys.
    pub(super) header_bytes: u64,
    pub(super) now_ms: u64,
    /// Whether the last attempt to make room has failed.
    may_be_over: bool,
    /// The memory that the server needs besides that of its keys and of an empty server, in bytes.
    pub(super) reserved_bytes: u64,
    /// The number that each of its keys has in the simulation. Empty if that is the master's own number.
    numbers: Vec<u32>,
}

/// What some masters hold.
#[derive(Clone, Copy, Default)]
pub(super) struct Occupancy {
    pub(super) keys: u64,
    pub(super) used_bytes: u64,
    pub(super) table_bytes: u64,
}

impl Occupancy {
    /// The memory of the keys and their tables.
    pub(super) fn bytes(self) -> u64 {
        self.used_bytes + self.table_bytes
    }
}

impl Add for Occupancy {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self {
            keys: self.keys + other.keys,
            used_bytes: self.used_bytes + other.used_bytes,
            table_bytes: self.table_bytes + other.table_bytes,
        }
    }
}

impl Sub for Occupancy {
    type Output = Self;

    fn sub(self, other: Self) -> Self {
        Self {
            keys: self.keys - other.keys,
            used_bytes: self.used_bytes - other.used_bytes,
            table_bytes: self.table_bytes - other.table_bytes,
        }
    }
}

/// A master while it processes requests, whose keys have the master's own numbers.
pub(super) struct Cache<'a> {
    pub(super) memory: &'a mut Memory,
    pub(super) tally: &'a mut Tally,
    /// What the other masters hold.
    pub(super) others: Occupancy,
}

/// An eviction policy that processes many requests in one call, so that the compiler can inline its functions into the loop.
pub(super) trait Run: Any + Send {
    fn run(&mut self, cache: &mut Cache<'_>, requests: &[Request]);

    fn has(&self, key: u32) -> bool;

    fn prefetch_key(&self, key: u32);

    fn apply(&mut self, cache: &mut Cache<'_>, request: &Request, change: Change);

    fn lacks_memory(&mut self, cache: &mut Cache<'_>, argument_bytes: u32) -> bool;

    fn pass_time(&mut self, cache: &mut Cache<'_>, now_ms: u64);

    fn place(&mut self, key: u32, database: u8);

    /// Removes all keys, as a crash does.
    fn lose_all(&mut self, cache: &mut Cache<'_>);

    /// Lets a key take its memory until it is evicted or expires, although no client looks for it here any more.
    fn abandon(&mut self, cache: &mut Cache<'_>, key: u32);

    /// Removes a key, and returns the request that stores it on another master.
    fn take(&mut self, cache: &mut Cache<'_>, key: u32) -> Option<Request>;
}

impl<P: SimulatedEviction + Any> Run for P {
    fn run(&mut self, cache: &mut Cache<'_>, requests: &[Request]) {
        let room = cache.room_if_only_counting();
        for (place, request) in requests.iter().enumerate() {
            if let Some(later) = requests.get(place + AHEAD) {
                self.prefetch(later.key);
            }
            match room {
                Some(room)
                    if request.kind == Kind::ReadAndFill
                        && request.accesses == Accesses::ONE_COMMAND
                        && !cache.memory.has_ttls =>
                {
                    cache.read_and_fill(self, request, room);
                }
                _ => cache.process(self, request),
            }
        }
    }

    fn has(&self, key: u32) -> bool {
        self.contains(key)
    }

    fn prefetch_key(&self, key: u32) {
        self.prefetch(key);
    }

    fn apply(&mut self, cache: &mut Cache<'_>, request: &Request, change: Change) {
        cache.apply(self, request, change);
    }

    fn lacks_memory(&mut self, cache: &mut Cache<'_>, argument_bytes: u32) -> bool {
        cache.lacks_memory(self, argument_bytes)
    }

    fn pass_time(&mut self, cache: &mut Cache<'_>, now_ms: u64) {
        cache.pass_time(self, now_ms);
    }

    fn place(&mut self, key: u32, database: u8) {
        self.set_database(key, database);
    }

    fn lose_all(&mut self, cache: &mut Cache<'_>) {
        let mut key = 0;
        while cache.memory.keys > 0 {
            if self.contains(key) {
                cache.remove(self, key);
                cache.note_loss(key);
            }
            key += 1;
        }
    }

    fn abandon(&mut self, cache: &mut Cache<'_>, key: u32) {
        if self.contains(key) {
            cache.note_loss(key);
        }
        cache.memory.numbers[key as usize] = ABANDONED;
    }

    fn take(&mut self, cache: &mut Cache<'_>, key: u32) -> Option<Request> {
        cache.remove_if_expired(self, key);
        if !self.contains(key) {
            return None;
        }
        let now_ms = cache.memory.now_ms;
        let write = Request {
            bytes: cache.bytes_of(key) as u32,
            ttl_ms: match cache.memory.lifetimes.deadline_ms(key) {
                0 => NEVER,
                deadline_ms => ttl(Some(deadline_ms.saturating_sub(now_ms).max(1))),
            },
            ..Request::new((now_ms, 0), key, Kind::Write)
        };
        cache.remove(self, key);
        Some(write)
    }
}

/// Creates the policy of a cache with this seed for random numbers.
struct Boxed(u64);

impl UsePolicy for Boxed {
    type Output = Box<dyn Run>;

    fn simulated(self, policy: impl SimulatedEviction + 'static) -> Self::Output {
        Box::new(policy)
    }

    fn server(self, name: PolicyName, policy: Box<dyn EvictionPolicy>) -> Self::Output {
        Box::new(ServerPolicy::new(name, policy, self.0))
    }
}

/// Like [`Boxed`], for one node of a master with replicas.
struct OfNode(u64);

impl UsePolicy for OfNode {
    type Output = Box<dyn SimulatedEviction>;

    fn simulated(self, policy: impl SimulatedEviction + 'static) -> Self::Output {
        Box::new(policy)
    }

    fn server(self, name: PolicyName, policy: Box<dyn EvictionPolicy>) -> Self::Output {
        Box::new(ServerPolicy::new(name, policy, self.0))
    }
}

impl Master {
    /// Creates a master whose `replicas` have their own record of accesses. `None` for the optimal policy, which cannot decide request
    /// by request.
    pub(super) fn of(setting: CacheSetting, seed: u64, replicas: usize) -> Option<Self> {
        let CacheSetting {
            policy,
            size,
            parameters,
        } = setting;
        let mut master = match policy {
            Policy::Eviction(policy) => Self::new(policy, size, &parameters, seed),
            Policy::Script(script) => {
                Self::with_policy(Box::new(script.start(size.room(), seed)), size)
            }
            Policy::Belady => return None,
        };
        if replicas > 0 && size.reported() != CacheSize::Unlimited {
            let node = |number: usize| -> Option<Box<dyn SimulatedEviction>> {
                let seed = seed.wrapping_add((number as u64) << 16);
                match policy {
                    Policy::Eviction(policy) => {
                        Some(policy.create(&parameters, size.room(), OfNode(seed)))
                    }
                    Policy::Script(script) => Some(Box::new(script.start(size.room(), seed))),
                    Policy::Belady => None,
                }
            };
            let nodes = (0..=replicas).map(node).collect::<Option<_>>()?;
            master.policy = Box::new(Replicated::new(nodes));
        }
        Some(master)
    }

    /// Does nothing unless the master was created with replicas.
    pub(super) fn set_roles(&mut self, roles: &Roles) {
        let policy: &mut dyn Any = self.policy.as_mut();
        if let Some(replicated) = policy.downcast_mut::<Replicated>() {
            replicated.roles.clone_from(roles);
        }
    }

    pub(super) fn new(
        policy: TunedPolicy,
        size: CacheSize,
        parameters: &PolicyParameters,
        seed: u64,
    ) -> Self {
        let mut new = Self::with_policy(policy.create(parameters, size.room(), Boxed(seed)), size);
        new.memory.evicts_afterwards =
            Policy::Eviction(policy).is_of_redis() && size.server().is_some();
        new
    }

    fn with_policy(policy: Box<dyn Run>, size: CacheSize) -> Self {
        let memory = Memory {
            size,
            evicts_afterwards: false,
            lifetimes: Lifetimes::new(None),
            has_ttls: false,
            keys: 0,
            used_bytes: 0,
            bytes: Vec::new(),
            tables: Tables::of(size),
            slabs: None,
            header_bytes: 0,
            now_ms: 0,
            may_be_over: false,
            reserved_bytes: 0,
            numbers: Vec::new(),
        };
        Self { policy, memory }
    }

    /// Whether a read would find the key.
    #[inline]
    pub(super) fn has(&self, key: u32) -> bool {
        self.policy.has(key) && !self.memory.lifetimes.is_expired(key)
    }

    pub(super) fn set_database(&mut self, key: u32, database: u8) {
        self.policy.place(key, database);
        self.memory.lifetimes.set_database(key, database);
    }

    /// The keys that take memory, each with its number in the simulation and its bytes.
    pub(super) fn stored(&self) -> impl Iterator<Item = (u32, u32)> {
        let stored = (0..)
            .zip(&self.memory.bytes)
            .filter(|(key, _)| self.policy.has(*key));
        stored.map(|(key, bytes)| (self.memory.number(key), *bytes))
    }
}

impl Memory {
    /// Returns the master's own number for a new key with this `number` in the simulation.
    pub(super) fn add_key(&mut self, number: u32) -> u32 {
        self.numbers.push(number);
        self.numbers.len() as u32 - 1
    }

    /// The number that a key of the master has in the simulation.
    #[inline(always)]
    fn number(&self, key: u32) -> u32 {
        self.numbers.get(key as usize).copied().unwrap_or(key)
    }

    /// Like [`Self::number`], unless the key was abandoned.
    #[inline(always)]
    fn wanted_number(&self, key: u32) -> Option<u32> {
        Some(self.number(key)).filter(|number| *number != ABANDONED)
    }

    #[inline(always)]
    fn renumbered(&self, request: &Request) -> Request {
        Request {
            key: self.number(request.key),
            ..*request
        }
    }

    #[inline]
    pub(super) fn occupancy(&self) -> Occupancy {
        Occupancy {
            keys: self.keys,
            used_bytes: self.used_bytes,
            table_bytes: self.table_bytes(),
        }
    }

    #[inline]
    fn table_bytes(&self) -> u64 {
        match (&self.tables, self.size.server()) {
            (Some(tables), _) => tables.bytes(),
            (None, Some(server)) => server.table_bytes(self.keys),
            (None, None) => self.header_bytes * self.keys,
        }
    }
}

impl Cache<'_> {
    /// That of all masters.
    #[inline]
    fn occupancy(&self) -> Occupancy {
        self.others + self.memory.occupancy()
    }

    /// Tells the fates what has just happened to a key, if they are followed.
    #[inline(always)]
    fn tell(&mut self, key: u32, event: impl FnOnce(&mut KeyFates, u64, u64)) {
        if let Some(fates) = &mut self.tally.fates
            && let Some(number) = self.memory.wanted_number(key)
        {
            event(
                fates,
                number.into(),
                self.memory.now_ms.saturating_mul(1000),
            );
        }
    }

    #[inline]
    fn note_removal(&mut self, key: u32) {
        if let Some(keys) = &mut self.tally.removed
            && let Some(number) = self.memory.wanted_number(key)
        {
            keys.push(number);
        }
    }

    /// Records that a key is gone for the clients, although the master has neither evicted it nor found it expired.
    fn note_loss(&mut self, key: u32) {
        self.tell_deletion(key, true);
        self.note_removal(key);
        if let Some(accesses) = &mut self.tally.accesses
            && let Some(number) = self.memory.wanted_number(key)
        {
            accesses.record_deletion(number.into(), 0);
        }
    }

    #[inline]
    fn note_peak(&mut self) {
        self.tally.counts.peak_bytes = self.tally.counts.peak_bytes.max(self.occupancy().bytes());
    }

    #[inline(always)]
    fn is_late(&mut self, read: &Request) -> bool {
        (self.tally.late_writes.as_mut())
            .is_some_and(|writes| writes.is_late(&self.memory.renumbered(read)))
    }

    #[inline(always)]
    fn note_late_write(&mut self, key: u32) {
        if let Some(writes) = &mut self.tally.late_writes {
            writes.note_write(self.memory.number(key));
        }
    }

    /// Returns the number of keys that fit, if the cache records nothing but its counts.
    fn room_if_only_counting(&self) -> Option<u64> {
        match self.memory.size {
            CacheSize::Keys(room @ 1..)
                if self.tally.only_counts() && self.memory.slabs.is_none() =>
            {
                Some(room)
            }
            _ => None,
        }
    }

    #[inline(always)]
    fn tell_deletion(&mut self, key: u32, has_existed: bool) {
        self.tell(key, |fates, key, now_us| {
            fates.deleted(key, When::at(now_us), has_existed)
        });
    }

    /// Applies one part of what an executed command does.
    fn apply(&mut self, policy: &mut impl SimulatedEviction, request: &Request, change: Change) {
        self.pass_time(policy, request.at_ms);
        // The store loses the value on time, but the key stays here until it is found.
        if request.kind == Kind::Expire && self.memory.lifetimes.is_expired(request.key) {
            return;
        }
        self.remove_if_expired(policy, request.key);
        if let Some(bytes) = &mut self.tally.read_bytes {
            bytes.note(
                &self.memory.renumbered(request),
                change,
                &mut self.tally.counts,
            );
        }
        match change {
            Change::Count { is_hit, requested } => {
                let is_late = self.is_late(request);
                self.tally.count_read(requested, is_hit && !is_late);
                // A reply can also be empty because a field is missing.
                if is_late || !is_hit && !policy.contains(request.key) {
                    self.tell(request.key, KeyFates::missed);
                }
            }
            Change::Name if request.kind == Kind::Delete && !policy.contains(request.key) => {
                self.tell_deletion(request.key, false);
            }
            Change::Access if policy.contains(request.key) => self.access(policy, request),
            Change::Access | Change::Name => {}
            Change::Reply(Some(bytes)) => self.tally.counts.replied_bytes += bytes as u64,
            Change::Reply(None) => self.tally.counts.replied_bytes += self.bytes_of(request.key),
            Change::Refuse(writes) => {
                self.tally.counts.writes += u64::from(writes == Writes::Counted);
                self.refuse(policy, request.key);
            }
            Change::Remove if request.kind == Kind::Expire && policy.contains(request.key) => {
                self.expire(policy, request.key)
            }
            Change::MissingFields(missing) => self.tally.counts.missing_fields += missing,
            Change::Remove => self.process(policy, request),
            Change::Write(writes) => {
                self.tally.counts.writes += u64::from(writes == Writes::Counted);
                if writes == Writes::AfterMiss {
                    self.note_late_write(request.key);
                }
                if policy.contains(request.key) {
                    policy.on_modify(request.key);
                    if writes == Writes::OnlyTtl && self.memory.slabs.is_some() {
                        self.set_ttl(policy, request);
                    } else {
                        self.resize(policy, request);
                    }
                } else {
                    self.insert(policy, request);
                }
            }
        }
    }

    #[inline(always)]
    fn pass_time(&mut self, policy: &mut impl SimulatedEviction, now_ms: u64) {
        if now_ms != self.memory.now_ms {
            if self.tally.timelines.is_due(now_ms) {
                self.tally.end_step(now_ms, self.occupancy());
            }
            if self.memory.has_ttls {
                self.find_expired(policy, now_ms);
            }
            self.memory.now_ms = now_ms;
            policy.set_now_ms(now_ms);
        }
    }

    #[inline(never)]
    fn find_expired(&mut self, policy: &mut impl SimulatedEviction, until_ms: u64) {
        for key in self.memory.lifetimes.pass(self.memory.now_ms, until_ms) {
            self.add_to_table(key, TableOf::Expires, -1);
            self.expire(policy, key);
        }
    }

    #[inline(always)]
    fn remove_if_expired(&mut self, policy: &mut impl SimulatedEviction, key: u32) {
        if self.memory.lifetimes.is_expired(key) {
            self.expire(policy, key);
        }
    }

    #[inline(never)]
    fn expire(&mut self, policy: &mut impl SimulatedEviction, key: u32) {
        self.tally.counts.expired += 1;
        self.tell(key, KeyFates::expired);
        self.remove(policy, key);
        self.note_removal(key);
    }

    /// Evicts what a server evicts before a command, and returns whether it then refuses those that need memory.
    #[inline(always)]
    fn lacks_memory(&mut self, policy: &mut impl SimulatedEviction, argument_bytes: u32) -> bool {
        // A real server has allocated the arguments by then, so a full one can accept a small value and refuse a large one.
        if self.memory.evicts_afterwards && self.memory.tables.is_some() {
            return !self.make_room(policy, argument_bytes.into());
        }
        std::mem::take(&mut self.memory.may_be_over)
            && !self.make_room(policy, self.memory.size.of(0))
    }

    fn refuse(&mut self, policy: &impl SimulatedEviction, key: u32) {
        self.tally.counts.rejected += 1;
        self.tell(key, KeyFates::refused);
        if let Some(accesses) = &mut self.tally.accesses
            && !policy.contains(key)
        {
            accesses.record_rejected_write(self.memory.number(key).into(), 0);
        }
    }

    /// A faster form of [`process`](Self::process) for the most frequent request of traces, in a cache that only counts.
    #[inline(always)]
    fn read_and_fill(&mut self, policy: &mut impl SimulatedEviction, request: &Request, room: u64) {
        self.pass_time(policy, request.at_ms);
        self.tally.counts.read_bytes += u64::from(request.value_bytes);
        if policy.contains(request.key) {
            self.tally.counts.hits += 1;
            return policy.on_read(request.key);
        }
        self.tally.counts.misses += 1;
        self.tally.counts.missed_bytes += u64::from(request.value_bytes);
        policy.on_miss(request.key, 1);
        if self.memory.keys < room {
            self.memory.keys += 1;
        } else if policy.evict().is_some() {
            self.tally.counts.evicted += 1;
        } else {
            self.tally.counts.rejected += 1;
            self.memory.may_be_over = true;
            return;
        }
        policy.insert(request.key);
        self.set_ttl(policy, request);
    }

    #[inline(always)]
    fn process<P: SimulatedEviction>(&mut self, policy: &mut P, request: &Request) {
        // It tells when the key expires in an unlimited cache.
        if request.kind == Kind::Expire {
            return;
        }
        let key = request.key;
        self.pass_time(policy, request.at_ms);
        self.remove_if_expired(policy, key);
        if request.kind.is_read() {
            let is_present = policy.contains(key);
            let is_hit = !self.is_late(request) && is_present;
            self.tally.count_read(self.memory.number(key), is_hit);
            if !is_hit {
                self.tell(key, KeyFates::missed);
            }
            self.tally.counts.read_bytes += u64::from(request.value_bytes);
            self.tally.counts.missed_bytes += u64::from(request.value_bytes) * u64::from(!is_hit);
            if is_present {
                if request.kind != Kind::Peek {
                    self.tally.counts.replied_bytes += self.bytes_of(key);
                    self.access(policy, request);
                }
            } else if request.kind == Kind::ReadAndFill {
                self.note_late_write(key);
                if self.lacks_memory(policy, request.bytes) {
                    self.refuse(policy, key);
                } else {
                    self.insert(policy, request);
                }
            }
            return;
        }
        self.tally.counts.writes += u64::from(matches!(request.kind, Kind::Write | Kind::Add));
        if request.kind.needs_memory() && self.lacks_memory(policy, request.bytes) {
            return self.refuse(policy, key);
        }
        match (request.kind, policy.contains(key)) {
            (Kind::Write | Kind::Replace, true) => {
                self.access(policy, request);
                policy.on_modify(key);
                self.resize(policy, request);
            }
            (Kind::Add, true) => self.access(policy, request),
            (Kind::Write | Kind::Add, false) => self.insert(policy, request),
            (Kind::SetTtl, true) => {
                self.access(policy, request);
                policy.on_modify(key);
                // In a real server, a TTL makes the key larger.
                if self.memory.tables.is_some() && request.bytes > 0 {
                    self.resize(policy, request);
                } else {
                    self.set_ttl(policy, request);
                }
            }
            (Kind::Delete, true) => {
                self.remove(policy, key);
                self.tell_deletion(key, true);
                if let Some(accesses) = &mut self.tally.accesses {
                    accesses.record_deletion(self.memory.number(key).into(), 0);
                }
            }
            (Kind::Delete, false) => self.tell_deletion(key, false),
            (Kind::SetTtl | Kind::Replace, false)
            | (Kind::Read | Kind::Peek | Kind::ReadAndFill | Kind::Expire, _) => {}
        }
    }

    #[inline(always)]
    fn access(&mut self, policy: &mut impl SimulatedEviction, request: &Request) {
        for _ in 0..request.accesses.of_existing_key() {
            if request.kind.is_read() {
                policy.on_read(request.key);
            } else {
                policy.on_access(request.key);
            }
        }
        if let Some(slabs) = &mut self.memory.slabs {
            slabs.read(request.key, self.memory.now_ms);
        }
        if let Some(accesses) = &mut self.tally.accesses {
            accesses.record_access(
                self.memory.number(request.key).into(),
                0,
                request.kind == Kind::Write,
            );
        }
        self.tell(request.key, |fates, key, now_us| {
            fates.accessed(key, When::at(now_us))
        });
    }

    /// Evicts keys until there is room for the key of `request`, and adds it.
    #[inline]
    fn insert(&mut self, policy: &mut impl SimulatedEviction, request: &Request) {
        let needed = self.memory.size.of(request.bytes);
        policy.on_miss(request.key, needed);
        let has_room = if self.memory.slabs.is_some() {
            self.take_chunk(policy, request)
        } else if self.memory.evicts_afterwards {
            !self.memory.size.is_below(needed)
        } else {
            self.make_room(policy, needed)
        };
        if !has_room {
            return self.refuse(policy, request.key);
        }
        if let Some(accesses) = &mut self.tally.accesses {
            accesses.record_access(self.memory.number(request.key).into(), 0, true);
        }
        self.tell(request.key, |fates, key, now_us| {
            fates.stored(key, When::at(now_us))
        });
        policy.insert(request.key);
        self.memory.keys += 1;
        if matches!(self.memory.size, CacheSize::Bytes { .. }) {
            self.add_bytes(request);
        }
        self.set_ttl(policy, request);
        if self.memory.evicts_afterwards {
            self.make_room(policy, 0);
        }
        self.note_peak();
        if request.accesses.of_new_key() > 0 && policy.contains(request.key) {
            for _ in 0..request.accesses.of_new_key() {
                policy.on_access(request.key);
            }
        }
    }

    #[inline]
    fn bytes_of(&self, key: u32) -> u64 {
        self.memory
            .bytes
            .get(key as usize)
            .map_or(0, |bytes| u64::from(*bytes))
    }

    /// Gives the key of `request` a chunk of its slab class. Returns whether that is possible.
    #[inline(never)]
    fn take_chunk(&mut self, policy: &mut impl SimulatedEviction, request: &Request) -> bool {
        while let Some(slabs) = &mut self.memory.slabs {
            match slabs.room_for(request.bytes) {
                Room::Free => {
                    slabs.insert(request.key, request.bytes, self.memory.now_ms);
                    return true;
                }
                Room::AfterEvicting(key) => {
                    policy.remove(key);
                    self.note_eviction(key);
                }
                Room::None => break,
            }
        }
        false
    }

    #[inline]
    fn note_eviction(&mut self, key: u32) {
        self.tally.counts.evicted += 1;
        self.tell(key, KeyFates::evicted);
        self.forget(key);
        self.note_removal(key);
    }

    fn add_bytes(&mut self, request: &Request) {
        let number = request.key as usize;
        if number >= self.memory.bytes.len() {
            self.memory.bytes.resize(number + 1, 0);
        }
        if let Some(bytes) = self.memory.bytes.get_mut(number) {
            *bytes = request.bytes;
        }
        self.memory.used_bytes += u64::from(request.bytes);
        self.add_to_table(request.key, TableOf::Keys, 1);
    }

    #[inline]
    fn add_to_table(&mut self, key: u32, table: TableOf, keys: i64) {
        if let Some(tables) = &mut self.memory.tables {
            let used_bytes = self.memory.used_bytes + self.memory.reserved_bytes;
            tables.add(self.memory.lifetimes.database(key), table, keys, used_bytes);
        }
    }

    /// Updates the TTL and the memory of an overwritten key, and evicts keys if its new value needs more room.
    fn resize(&mut self, policy: &mut impl SimulatedEviction, request: &Request) {
        // memcached stores a new item, which nobody has read yet.
        if self.memory.slabs.is_some() {
            let kept_ms = self.memory.lifetimes.deadline_ms(request.key);
            self.remove(policy, request.key);
            self.insert(policy, request);
            if request.ttl_ms == KEEP && policy.contains(request.key) {
                self.set_deadline(request.key, kept_ms);
            }
            return;
        }
        self.set_ttl(policy, request);
        if let Some(bytes) = self.memory.bytes.get_mut(request.key as usize) {
            let before = std::mem::replace(bytes, request.bytes);
            let used = &mut self.memory.used_bytes;
            *used = *used + u64::from(request.bytes) - u64::from(before);
            self.make_room(policy, 0);
            self.note_peak();
        }
    }

    /// Evicts keys until `needed` more bytes or keys fit. Returns whether that is possible.
    #[inline]
    fn make_room(&mut self, policy: &mut impl SimulatedEviction, needed: u64) -> bool {
        if self.memory.size.is_below(needed) {
            return false;
        }
        while self.is_full(needed) {
            let Some(evicted) = policy.evict() else {
                self.memory.may_be_over = true;
                return false;
            };
            self.note_eviction(evicted);
        }
        true
    }

    #[inline]
    fn is_full(&self, needed: u64) -> bool {
        match self.memory.size {
            CacheSize::Unlimited => false,
            CacheSize::Keys(keys) => self.memory.keys + needed > keys,
            CacheSize::Bytes { bytes, .. } => {
                self.memory.used_bytes
                    + needed
                    + self.memory.table_bytes()
                    + self.memory.reserved_bytes
                    > bytes
            }
        }
    }

    fn remove(&mut self, policy: &mut impl SimulatedEviction, key: u32) {
        policy.remove(key);
        self.forget(key);
    }

    /// Updates the number of keys and their memory after a key was removed.
    #[inline]
    fn forget(&mut self, key: u32) {
        if let Some(slabs) = &mut self.memory.slabs {
            slabs.remove(key);
        }
        self.memory.used_bytes -= self.bytes_of(key);
        self.memory.keys -= 1;
        self.add_to_table(key, TableOf::Keys, -1);
        if self.memory.has_ttls {
            self.set_deadline(key, 0);
        }
    }

    #[inline(always)]
    fn set_ttl(&mut self, policy: &mut impl SimulatedEviction, request: &Request) {
        let expire_ms = match request.ttl_ms {
            KEEP => return,
            NEVER if !self.memory.has_ttls => return,
            NEVER => 0,
            ttl_ms => request.at_ms.saturating_add(u64::from(ttl_ms)),
        };
        self.memory.has_ttls = true;
        let deadline_us = (expire_ms > 0).then(|| expire_ms.saturating_mul(1000));
        self.tell(request.key, |fates, key, now_us| {
            fates.set_deadline(key, now_us, deadline_us)
        });
        policy.set_expire_ms(request.key, expire_ms);
        self.set_deadline(request.key, expire_ms);
    }

    #[inline(never)]
    fn set_deadline(&mut self, key: u32, deadline_ms: u64) {
        let added = self.memory.lifetimes.set(key, deadline_ms);
        self.add_to_table(key, TableOf::Expires, added);
    }
}
