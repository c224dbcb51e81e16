//! A simulated cache: an eviction policy and the keys that it keeps, without their values.

use eviction::table::TunedPolicy;
use eviction::{EvictionPolicy, PolicyName, PolicyParameters, SimulatedEviction, UsePolicy};

use super::Classify;
use super::counts::Counts;
use super::executor::{Change, Holder};
use super::late_writes::LateWrites;
use super::lifetimes::{Cycle, Lifetimes};
use super::memcached::{Room, Slabs};
use super::refills::ReadBytes;
use super::request::{AHEAD, Accesses, KEEP, Kind, NEVER, Request};
use super::server_policy::ServerPolicy;
use super::setting::{CacheSetting, CacheSize, Policy};
use super::steps::Writes;
use super::tables::Tables;
use super::timelines::Timelines;
use cachebench_model::plan::Space;
use cachebench_model::recording::cache_timeline::CacheState;
use cachebench_model::recording::records::Reads;
use cachebench_model::server_memory::TableOf;
use cachebench_traces::execution::Keys;
use cachebench_traffic::fates::{KeyFates, When};
use cachebench_traffic::survival::last_access::AccessTimes;
use cachebench_verdicts::lru_clock::Turnover;

/// A simulated cache with its eviction policy.
pub(super) struct SimulatedCache {
    policy: Box<dyn Run>,
    cache: Cache,
    /// The number of keys whose databases are known.
    placed_keys: u32,
}

/// What a simulated cache knows besides the order of its keys.
struct Cache {
    size: CacheSize,
    /// Whether the cache executes a write that takes it above its size and evicts afterwards, as a server does.
    evicts_afterwards: bool,
    lifetimes: Lifetimes,
    /// Whether any key has had a TTL. Until then, no time is spent on `lifetimes`.
    has_ttls: bool,
    /// The memory of each key in bytes; empty if the size of the cache is a number of keys.
    bytes: Vec<u32>,
    /// The hash tables, if the size of the cache is the memory of a real server.
    tables: Option<Box<Tables>>,
    /// For memcached, they decide what fits and what is evicted, and the policy only knows which keys exist.
    slabs: Option<Box<Slabs>>,
    /// memcached's overhead per item. It is 0 for other servers, and if the capacity is a number of keys.
    header_bytes: u64,
    /// The hits, misses, evictions and other events, and the number of keys. The memory of all keys is not counted if the size of
    /// the cache is a number of keys.
    counts: Counts,
    timelines: Timelines,
    /// The accesses to each key, if the survival of keys is reported.
    accesses: Option<AccessTimes>,
    /// The index of the phase from which on reads no longer mark keys as read.
    first_flood: Option<usize>,
    fates: Option<Box<KeyFates>>,
    /// For each key space, the number of the key after its last one, and the reads in the current phase.
    spaces: Vec<(u64, Reads)>,
    /// The reads of each key space in the phases that have ended.
    reads_by_space: Vec<Vec<Reads>>,
    now_ms: u64,
    /// The keys that were evicted or found expired, and may still have their values; `None` if the cache executes no commands.
    evicted: Option<Vec<u32>>,
    /// Whether the last attempt to make room has failed.
    may_be_over: bool,
    /// The memory that the server needs besides that of its keys and of an empty server, in bytes.
    reserved_bytes: u64,
    late_writes: Option<Box<LateWrites>>,
    /// Present if the cache executes the rows of a table, whose values are all strings.
    read_bytes: Option<ReadBytes>,
}

/// An eviction policy that processes many requests in one call, so that the compiler can inline its functions into the loop.
trait Run: Send {
    fn run(&mut self, cache: &mut Cache, requests: &[Request]);

    fn has(&self, key: u32) -> bool;

    fn prefetch_key(&self, key: u32);

    fn apply(&mut self, cache: &mut Cache, request: &Request, change: Change);

    fn lacks_memory(&mut self, cache: &mut Cache, argument_bytes: u32) -> bool;

    fn pass_time(&mut self, cache: &mut Cache, now_ms: u64);

    fn place(&mut self, key: u32, database: u8);
}

impl<P: SimulatedEviction> Run for P {
    fn run(&mut self, cache: &mut Cache, requests: &[Request]) {
        let room = cache.room_if_only_counting();
        for (place, request) in requests.iter().enumerate() {
            if let Some(later) = requests.get(place + AHEAD) {
                self.prefetch(later.key);
            }
            match room {
                Some(room)
                    if request.kind == Kind::ReadAndFill
                        && request.accesses == Accesses::ONE_COMMAND
                        && !cache.has_ttls =>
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

    fn apply(&mut self, cache: &mut Cache, request: &Request, change: Change) {
        cache.apply(self, request, change);
    }

    fn lacks_memory(&mut self, cache: &mut Cache, argument_bytes: u32) -> bool {
        cache.lacks_memory(self, argument_bytes)
    }

    fn pass_time(&mut self, cache: &mut Cache, now_ms: u64) {
        cache.pass_time(self, now_ms);
    }

    fn place(&mut self, key: u32, database: u8) {
        self.set_database(key, database);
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

impl SimulatedCache {
    pub(super) fn new(
        policy: TunedPolicy,
        size: CacheSize,
        parameters: &PolicyParameters,
        seed: u64,
    ) -> Self {
        let mut new = Self::with_policy(policy.create(parameters, size.room(), Boxed(seed)), size);
        new.cache.evicts_afterwards =
            Policy::Eviction(policy).is_of_redis() && size.server().is_some();
        new
    }

    /// `None` for the optimal policy, which cannot decide request by request.
    pub(super) fn of(setting: CacheSetting, seed: u64) -> Option<Self> {
        let size = setting.size;
        match setting.policy {
            Policy::Eviction(policy) => Some(Self::new(policy, size, &setting.parameters, seed)),
            Policy::Script(script) => Some(Self::with_policy(
                Box::new(script.start(size.room(), seed)),
                size,
            )),
            Policy::Belady => None,
        }
    }

    fn with_policy(policy: Box<dyn Run>, size: CacheSize) -> Self {
        Self {
            policy,
            placed_keys: 0,
            cache: Cache {
                size,
                evicts_afterwards: false,
                lifetimes: Lifetimes::new(None),
                has_ttls: false,
                bytes: Vec::new(),
                tables: Tables::of(size),
                slabs: None,
                header_bytes: 0,
                counts: Counts::default(),
                timelines: Timelines::default(),
                accesses: None,
                first_flood: None,
                fates: None,
                spaces: Vec::new(),
                reads_by_space: Vec::new(),
                now_ms: 0,
                evicted: None,
                may_be_over: false,
                reserved_bytes: 0,
                late_writes: None,
                read_bytes: None,
            },
        }
    }

    /// Makes the cache record the accesses to the keys with numbers below `keys`.
    pub(super) fn with_accesses(mut self, keys: u64, first_flood: Option<usize>) -> Self {
        self.cache.accesses = Some(AccessTimes::new(keys));
        self.cache.first_flood = first_flood;
        self
    }

    pub(super) fn with_fates(mut self, fates: Option<KeyFates>) -> Self {
        self.cache.fates = fates.map(Box::new);
        self
    }

    /// Makes the cache count the reads of each key space.
    pub(super) fn with_spaces(mut self, spaces: &[Space]) -> Self {
        let ends = spaces.iter().map(|space| space.keys.end);
        self.cache.spaces = ends.map(|end| (end, Reads::default())).collect();
        self
    }

    /// Prepares the cache to be the [`Holder`] of an executor.
    pub(super) fn executing(mut self, has_only_strings: bool) -> Self {
        self.cache.read_bytes = has_only_strings.then(ReadBytes::default);
        self.cache.evicted = Some(Vec::new());
        self
    }

    /// Makes the cache count a read as a miss if it is in flight together with an earlier miss of its key.
    pub(super) fn with_late_writes(mut self) -> Self {
        self.cache.late_writes = Some(Box::default());
        self
    }

    /// Makes the cache keep expired keys until a request or this cycle finds them.
    pub(super) fn with_expire_cycle(mut self, cycle: Option<Cycle>) -> Self {
        self.cache.lifetimes = Lifetimes::new(cycle);
        self
    }

    pub(super) fn with_slabs(mut self, slabs: Option<Box<Slabs>>) -> Self {
        self.cache.slabs = slabs;
        self
    }

    pub(super) fn with_headers(mut self, bytes: Option<u64>) -> Self {
        self.cache.header_bytes = bytes.unwrap_or(0);
        self
    }

    pub(super) fn slabs(&self) -> Option<&Slabs> {
        self.cache.slabs.as_deref()
    }

    /// Learns the databases and the patterns of new keys, before their first requests.
    pub(super) fn place(&mut self, keys: &Keys, pattern: Classify<'_>) {
        for key in std::mem::replace(&mut self.placed_keys, keys.len())..keys.len() {
            if let Some(fates) = &mut self.cache.fates {
                fates.add_trace_key(key.into(), || pattern(keys.name(key)));
            }
            if let Ok(database @ 1..) = u8::try_from(keys.database(key)) {
                self.policy.place(key, database);
                self.cache.lifetimes.set_database(key, database);
            }
        }
    }

    /// Deletes all keys that take memory.
    pub(super) fn clear(&mut self) {
        let deleted = self
            .stored()
            .map(|(key, _)| Request::new((self.cache.now_ms, 0), key, Kind::Delete));
        self.run(&Vec::from_iter(deleted));
    }

    /// Takes this much memory from the keys, if the size of the cache is in bytes.
    pub(super) fn reserve(&mut self, bytes: u64) {
        self.cache.reserved_bytes = bytes;
    }

    /// Begins or continues a turn of a phase that started at `began_ms`.
    pub(super) fn enter(&mut self, phase: usize, began_ms: u64) {
        let cache = &mut self.cache;
        cache.timelines.enter(phase, began_ms);
        if let Some(accesses) = &mut cache.accesses {
            accesses.has_flood_begun |= cache.first_flood == Some(phase);
        }
        if let Some(fates) = &mut cache.fates {
            fates.enter(phase..phase + 1);
        }
        if cache.timelines.is_due(cache.now_ms) {
            cache.end_step(cache.now_ms);
        }
    }

    pub(super) fn timelines(&self) -> &Timelines {
        &self.cache.timelines
    }

    /// Ends a turn of the phase with this index.
    pub(super) fn end_turn(&mut self, phase: usize) {
        let state = Some(self.cache.state());
        self.cache
            .timelines
            .end_turn(self.cache.now_ms, &self.cache.counts, state);
        let Cache {
            spaces,
            reads_by_space: all,
            ..
        } = &mut self.cache;
        if phase >= all.len() {
            all.resize(phase + 1, vec![Reads::default(); spaces.len()]);
        }
        for (sum, (_, reads)) in all.get_mut(phase).into_iter().flatten().zip(spaces) {
            let Reads { hits, misses } = std::mem::take(reads);
            (sum.hits, sum.misses) = (sum.hits + hits, sum.misses + misses);
        }
    }

    /// Returns the reads of each key space in a phase that has ended.
    pub(super) fn reads_by_space(&self, phase: usize) -> &[Reads] {
        let reads = self.cache.reads_by_space.get(phase);
        reads.map_or(&[], Vec::as_slice)
    }

    pub(super) fn counts(&self) -> Counts {
        Counts {
            table_bytes: self.cache.table_bytes(),
            ..self.cache.counts
        }
    }

    /// Returns the recorded accesses to each key, and whether the cache contains the key.
    /// The cache is of no further use, because this frees the sizes of its keys to make room for the results.
    pub(super) fn take_survival(&mut self) -> Option<(AccessTimes, Vec<Option<bool>>)> {
        let accesses = self.cache.accesses.take()?;
        self.cache.bytes = Vec::new();
        let keys = 0..accesses.keys().len() as u32;
        let present = keys.map(|key| Some(self.has(key))).collect();
        Some((accesses, present))
    }

    /// How quickly the cache has replaced its keys so far.
    pub(super) fn turnover(&self) -> Turnover {
        let counts = self.counts();
        Turnover {
            span_s: self.cache.now_us() as f64 / 1e6,
            keys: counts.keys,
            evicted: counts.evicted,
        }
    }

    /// Returns the fates of the keys, and the time in microseconds.
    pub(super) fn take_fates(&mut self) -> Option<(KeyFates, u64)> {
        Some((*self.cache.fates.take()?, self.cache.now_us()))
    }

    /// The number and the memory of each key that takes memory, if the size of the cache is in bytes.
    pub(super) fn stored(&self) -> impl Iterator<Item = (u32, u32)> {
        (0..)
            .zip(self.cache.bytes.iter().copied())
            .filter(|(key, _)| self.policy.has(*key))
    }

    pub(super) fn run(&mut self, requests: &[Request]) {
        if let Some(fates) = &mut self.cache.fates {
            for request in requests {
                fates.add_trace_key(request.key.into(), || request.class);
            }
        }
        self.policy.run(&mut self.cache, requests);
    }
}

impl Holder for SimulatedCache {
    #[inline]
    fn has(&self, key: u32) -> bool {
        self.policy.has(key) && !self.cache.lifetimes.is_expired(key)
    }

    #[inline]
    fn prefetch(&self, key: u32) {
        self.policy.prefetch_key(key);
    }

    #[inline]
    fn advance_to(&mut self, now_ms: u64) {
        if now_ms > self.cache.now_ms {
            self.policy.pass_time(&mut self.cache, now_ms);
        }
    }

    #[inline]
    fn apply(&mut self, request: &Request, change: Change) {
        self.policy.apply(&mut self.cache, request, change);
    }

    #[inline]
    fn lacks_memory(&mut self, argument_bytes: u32) -> bool {
        self.policy.lacks_memory(&mut self.cache, argument_bytes)
    }

    #[inline]
    fn take_evicted(&mut self) -> Option<u32> {
        self.cache.evicted.as_mut()?.pop()
    }

    fn uncounted(&mut self, work: impl FnOnce(&mut Self)) {
        let before = self.cache.counts;
        work(self);
        let counts = &mut self.cache.counts;
        (counts.writes, counts.rejected) = (before.writes, before.rejected);
        counts.replied_bytes = before.replied_bytes;
    }
}

impl Cache {
    fn now_us(&self) -> u64 {
        self.now_ms.saturating_mul(1000)
    }

    /// Tells the fates what has just happened to a key, if they are followed.
    #[inline(always)]
    fn tell(&mut self, key: u32, event: impl FnOnce(&mut KeyFates, u64, u64)) {
        if let Some(fates) = &mut self.fates {
            event(fates, key.into(), self.now_ms.saturating_mul(1000));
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
        if request.kind == Kind::Expire && self.lifetimes.is_expired(request.key) {
            return;
        }
        self.remove_if_expired(policy, request.key);
        if let Some(bytes) = &mut self.read_bytes {
            bytes.note(request, change, &mut self.counts);
        }
        match change {
            Change::Count { is_hit, requested } => {
                let is_late = self.is_late(request);
                self.count_read(requested, is_hit && !is_late);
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
            Change::Reply(Some(bytes)) => self.counts.replied_bytes += bytes as u64,
            Change::Reply(None) => self.counts.replied_bytes += self.bytes_of(request.key),
            Change::Refuse(writes) => {
                self.counts.writes += u64::from(writes == Writes::Counted);
                self.refuse(policy, request.key);
            }
            Change::Remove if request.kind == Kind::Expire && policy.contains(request.key) => {
                self.expire(policy, request.key)
            }
            Change::MissingFields(missing) => self.counts.missing_fields += missing,
            Change::Remove => self.process(policy, request),
            Change::Write(writes) => {
                self.counts.writes += u64::from(writes == Writes::Counted);
                if writes == Writes::AfterMiss {
                    self.note_late_write(request.key);
                }
                if policy.contains(request.key) {
                    policy.on_modify(request.key);
                    match writes == Writes::OnlyTtl && self.slabs.is_some() {
                        true => self.set_ttl(policy, request),
                        false => self.resize(policy, request),
                    }
                } else {
                    self.insert(policy, request);
                }
            }
        }
    }

    #[inline(always)]
    fn pass_time(&mut self, policy: &mut impl SimulatedEviction, now_ms: u64) {
        if now_ms != self.now_ms {
            if self.timelines.is_due(now_ms) {
                self.end_step(now_ms);
            }
            if self.has_ttls {
                self.find_expired(policy, now_ms);
            }
            self.now_ms = now_ms;
            policy.set_now_ms(now_ms);
        }
    }

    #[cold]
    fn end_step(&mut self, now_ms: u64) {
        let state = Some(self.state());
        self.timelines.count(now_ms, &self.counts, state);
    }

    /// The memory is that of the keys and their tables.
    fn state(&self) -> CacheState {
        CacheState {
            used_memory_bytes: self.counts.used_bytes + self.table_bytes(),
            keys: self.counts.keys,
            evicted_keys: self.counts.evicted,
            expired_keys: self.counts.expired,
        }
    }

    #[inline(never)]
    fn find_expired(&mut self, policy: &mut impl SimulatedEviction, until_ms: u64) {
        for key in self.lifetimes.pass(self.now_ms, until_ms) {
            self.add_to_table(key, TableOf::Expires, -1);
            self.expire(policy, key);
        }
    }

    #[inline(always)]
    fn remove_if_expired(&mut self, policy: &mut impl SimulatedEviction, key: u32) {
        if self.lifetimes.is_expired(key) {
            self.expire(policy, key);
        }
    }

    #[inline(never)]
    fn expire(&mut self, policy: &mut impl SimulatedEviction, key: u32) {
        self.counts.expired += 1;
        self.tell(key, KeyFates::expired);
        self.remove(policy, key);
        if let Some(keys) = &mut self.evicted {
            keys.push(key);
        }
    }

    /// Evicts what a server evicts before a command, and returns whether it then refuses those that need memory.
    #[inline(always)]
    fn lacks_memory(&mut self, policy: &mut impl SimulatedEviction, argument_bytes: u32) -> bool {
        // A real server has allocated the arguments by then, so a full one can accept a small value and refuse a large one.
        if self.evicts_afterwards && self.tables.is_some() {
            return !self.make_room(policy, argument_bytes.into());
        }
        std::mem::take(&mut self.may_be_over) && !self.make_room(policy, self.size.of(0))
    }

    fn refuse(&mut self, policy: &impl SimulatedEviction, key: u32) {
        self.counts.rejected += 1;
        self.tell(key, KeyFates::refused);
        if let Some(accesses) = self.accesses.as_mut().filter(|_| !policy.contains(key)) {
            accesses.record_rejected_write(u64::from(key), 0);
        }
    }

    /// Returns the number of keys that fit, if the cache records nothing but its counts.
    fn room_if_only_counting(&self) -> Option<u64> {
        let records_more = self.accesses.is_some()
            || self.fates.is_some()
            || self.evicted.is_some()
            || self.slabs.is_some()
            || self.late_writes.is_some()
            || !self.spaces.is_empty();
        match self.size {
            CacheSize::Keys(room @ 1..) if !records_more => Some(room),
            _ => None,
        }
    }

    /// A faster form of [`process`](Self::process) for the most frequent request of traces, in a cache that only counts.
    #[inline(always)]
    fn read_and_fill(&mut self, policy: &mut impl SimulatedEviction, request: &Request, room: u64) {
        self.pass_time(policy, request.at_ms);
        self.counts.read_bytes += u64::from(request.value_bytes);
        if policy.contains(request.key) {
            self.counts.hits += 1;
            return policy.on_access(request.key);
        }
        self.counts.misses += 1;
        self.counts.missed_bytes += u64::from(request.value_bytes);
        policy.on_miss(request.key, 1);
        if self.counts.keys < room {
            self.counts.keys += 1;
        } else if policy.evict().is_some() {
            self.counts.evicted += 1;
        } else {
            self.counts.rejected += 1;
            self.may_be_over = true;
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
            self.count_read(key, is_hit);
            if !is_hit {
                self.tell(key, KeyFates::missed);
            }
            self.counts.read_bytes += u64::from(request.value_bytes);
            self.counts.missed_bytes += u64::from(request.value_bytes) * u64::from(!is_hit);
            if is_present {
                if request.kind != Kind::Peek {
                    self.counts.replied_bytes += self.bytes_of(key);
                    self.access(policy, request);
                }
            } else if request.kind == Kind::ReadAndFill {
                self.note_late_write(key);
                match self.lacks_memory(policy, request.bytes) {
                    true => self.refuse(policy, key),
                    false => self.insert(policy, request),
                }
            }
            return;
        }
        self.counts.writes += u64::from(matches!(request.kind, Kind::Write | Kind::Add));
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
                match self.tables.is_some() && request.bytes > 0 {
                    true => self.resize(policy, request),
                    false => self.set_ttl(policy, request),
                }
            }
            (Kind::Delete, true) => {
                self.remove(policy, key);
                self.tell_deletion(key, true);
                if let Some(accesses) = &mut self.accesses {
                    accesses.record_deletion(u64::from(key), 0);
                }
            }
            (Kind::Delete, false) => self.tell_deletion(key, false),
            (Kind::SetTtl | Kind::Replace, false)
            | (Kind::Read | Kind::Peek | Kind::ReadAndFill | Kind::Expire, _) => {}
        }
    }

    #[inline(always)]
    fn is_late(&mut self, read: &Request) -> bool {
        (self.late_writes.as_mut()).is_some_and(|writes| writes.is_late(read))
    }

    #[inline(always)]
    fn note_late_write(&mut self, key: u32) {
        if let Some(writes) = &mut self.late_writes {
            writes.note_write(key);
        }
    }

    #[inline(always)]
    fn count_read(&mut self, key: u32, is_hit: bool) {
        let read = Reads {
            hits: u64::from(is_hit),
            misses: u64::from(!is_hit),
        };
        self.counts.hits += read.hits;
        self.counts.misses += read.misses;
        let mut spaces = self.spaces.iter_mut();
        if let Some((_, reads)) = spaces.find(|(end, _)| u64::from(key) < *end) {
            reads.hits += read.hits;
            reads.misses += read.misses;
        }
    }

    #[inline(always)]
    fn access(&mut self, policy: &mut impl SimulatedEviction, request: &Request) {
        (0..request.accesses.of_existing_key()).for_each(|_| policy.on_access(request.key));
        if let Some(slabs) = &mut self.slabs {
            slabs.read(request.key, self.now_ms);
        }
        if let Some(accesses) = &mut self.accesses {
            accesses.record_access(u64::from(request.key), 0, request.kind == Kind::Write);
        }
        self.tell(request.key, |fates, key, now_us| {
            fates.accessed(key, When::at(now_us))
        });
    }

    /// Evicts keys until there is room for the key of `request`, and adds it.
    #[inline]
    fn insert(&mut self, policy: &mut impl SimulatedEviction, request: &Request) {
        let needed = self.size.of(request.bytes);
        policy.on_miss(request.key, needed);
        let has_room = match self.evicts_afterwards {
            _ if self.slabs.is_some() => self.take_chunk(policy, request),
            true => !self.size.is_below(needed),
            false => self.make_room(policy, needed),
        };
        if !has_room {
            return self.refuse(policy, request.key);
        }
        if let Some(accesses) = &mut self.accesses {
            accesses.record_access(u64::from(request.key), 0, true);
        }
        self.tell(request.key, |fates, key, now_us| {
            fates.stored(key, When::at(now_us))
        });
        policy.insert(request.key);
        self.counts.keys += 1;
        if matches!(self.size, CacheSize::Bytes { .. }) {
            self.add_bytes(request);
        }
        self.set_ttl(policy, request);
        if self.evicts_afterwards {
            self.make_room(policy, 0);
        }
        self.note_peak();
        if request.accesses.of_new_key() > 0 && policy.contains(request.key) {
            (0..request.accesses.of_new_key()).for_each(|_| policy.on_access(request.key));
        }
    }

    #[inline]
    fn note_peak(&mut self) {
        let bytes = self.counts.used_bytes + self.table_bytes();
        self.counts.peak_bytes = self.counts.peak_bytes.max(bytes);
    }

    #[inline]
    fn table_bytes(&self) -> u64 {
        match (&self.tables, self.size.server()) {
            (Some(tables), _) => tables.bytes(),
            (None, Some(server)) => server.table_bytes(self.counts.keys),
            (None, None) => self.header_bytes * self.counts.keys,
        }
    }

    #[inline]
    fn bytes_of(&self, key: u32) -> u64 {
        self.bytes
            .get(key as usize)
            .map_or(0, |bytes| u64::from(*bytes))
    }

    /// Gives the key of `request` a chunk of its slab class. Returns whether that is possible.
    #[inline(never)]
    fn take_chunk(&mut self, policy: &mut impl SimulatedEviction, request: &Request) -> bool {
        while let Some(slabs) = &mut self.slabs {
            match slabs.room_for(request.bytes) {
                Room::Free => {
                    slabs.insert(request.key, request.bytes, self.now_ms);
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
        self.counts.evicted += 1;
        self.tell(key, KeyFates::evicted);
        self.forget(key);
        if let Some(keys) = &mut self.evicted {
            keys.push(key);
        }
    }

    fn add_bytes(&mut self, request: &Request) {
        let number = request.key as usize;
        if number >= self.bytes.len() {
            self.bytes.resize(number + 1, 0);
        }
        if let Some(bytes) = self.bytes.get_mut(number) {
            *bytes = request.bytes;
        }
        self.counts.used_bytes += u64::from(request.bytes);
        self.add_to_table(request.key, TableOf::Keys, 1);
    }

    #[inline]
    fn add_to_table(&mut self, key: u32, table: TableOf, keys: i64) {
        if let Some(tables) = &mut self.tables {
            let used_bytes = self.counts.used_bytes + self.reserved_bytes;
            tables.add(self.lifetimes.database(key), table, keys, used_bytes);
        }
    }

    /// Updates the TTL and the memory of an overwritten key, and evicts keys if its new value needs more room.
    fn resize(&mut self, policy: &mut impl SimulatedEviction, request: &Request) {
        // memcached stores a new item, which nobody has read yet.
        if self.slabs.is_some() {
            let kept_ms = self.lifetimes.deadline_ms(request.key);
            self.remove(policy, request.key);
            self.insert(policy, request);
            if request.ttl_ms == KEEP && policy.contains(request.key) {
                self.set_deadline(request.key, kept_ms);
            }
            return;
        }
        self.set_ttl(policy, request);
        if let Some(bytes) = self.bytes.get_mut(request.key as usize) {
            let before = std::mem::replace(bytes, request.bytes);
            let used = &mut self.counts.used_bytes;
            *used = *used + u64::from(request.bytes) - u64::from(before);
            self.make_room(policy, 0);
            self.note_peak();
        }
    }

    /// Evicts keys until `needed` more bytes or keys fit. Returns whether that is possible.
    #[inline]
    fn make_room(&mut self, policy: &mut impl SimulatedEviction, needed: u64) -> bool {
        if self.size.is_below(needed) {
            return false;
        }
        while self.is_full(needed) {
            let Some(evicted) = policy.evict() else {
                self.may_be_over = true;
                return false;
            };
            self.note_eviction(evicted);
        }
        true
    }

    #[inline]
    fn is_full(&self, needed: u64) -> bool {
        match self.size {
            CacheSize::Unlimited => false,
            CacheSize::Keys(keys) => self.counts.keys + needed > keys,
            CacheSize::Bytes { bytes, .. } => {
                self.counts.used_bytes + needed + self.table_bytes() + self.reserved_bytes > bytes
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
        if let Some(slabs) = &mut self.slabs {
            slabs.remove(key);
        }
        self.counts.used_bytes -= self.bytes_of(key);
        self.counts.keys -= 1;
        self.add_to_table(key, TableOf::Keys, -1);
        if self.has_ttls {
            self.set_deadline(key, 0);
        }
    }

    #[inline(always)]
    fn set_ttl(&mut self, policy: &mut impl SimulatedEviction, request: &Request) {
        let expire_ms = match request.ttl_ms {
            KEEP => return,
            NEVER if !self.has_ttls => return,
            NEVER => 0,
            ttl_ms => request.at_ms.saturating_add(u64::from(ttl_ms)),
        };
        self.has_ttls = true;
        let deadline_us = (expire_ms > 0).then(|| expire_ms.saturating_mul(1000));
        self.tell(request.key, |fates, key, now_us| {
            fates.set_deadline(key, now_us, deadline_us)
        });
        policy.set_expire_ms(request.key, expire_ms);
        self.set_deadline(request.key, expire_ms);
    }

    #[inline(never)]
    fn set_deadline(&mut self, key: u32, deadline_ms: u64) {
        let added = self.lifetimes.set(key, deadline_ms);
        self.add_to_table(key, TableOf::Expires, added);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns which of three keys is missing after key 0 was written, key 1 was written, key 0 was read and key 2 was
    /// written, if the cache has room for two keys.
    fn evicted(policy: &str) -> Option<u32> {
        let policy = cachebench_workload::simulated_policy::parse(policy).unwrap();
        let parameters = PolicyParameters::default();
        let mut cache = SimulatedCache::new(policy, CacheSize::Keys(2), &parameters, 1);
        let requests = [
            (0, Kind::Write),
            (1, Kind::Write),
            (0, Kind::Read),
            (2, Kind::Write),
        ];
        for (at_s, (key, kind)) in (1..).zip(requests) {
            cache.run(&[Request {
                at_ms: at_s * 10_000,
                key,
                bytes: 1,
                value_bytes: 0,
                ttl_ms: KEEP,
                kind,
                class: 0,
                batch: 0,
                accesses: crate::request::Accesses::ONE_COMMAND,
            }]);
        }
        (0..3).find(|key| !cache.policy.has(*key))
    }

    #[test]
    fn reads_count_for_lru_and_not_for_lrm() {
        assert_eq!(evicted("allkeys-lru"), Some(1));
        assert_eq!(evicted("allkeys-lrm"), Some(0));
    }
}
