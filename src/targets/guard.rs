//! Watches the memory of an external server that has a limit and keys of others, and renews the run's allowance on each of its nodes.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::thread;
use std::time::Duration;

use super::admin_connection::{Control, Info};
use super::error::TargetError;
use super::memcached::slabs;
use super::{RunningTarget, free_memory};
use crate::loadgen::allowance::{Allowance, Free, NEW_KEY_BYTES_MIN, Shortage, SlabClass, Slabs};
use crate::loadgen::server_address::Peer;
use crate::loadgen::{Access, Allowances, StopFlag, ask_for_sizes, enforce};

/// The part of the free memory that is left to other clients, as a divisor.
const LEFT_TO_OTHERS: u64 = 10;
/// The part of it that several allowances for one node can spend without knowing of each other, as a divisor.
const OVERLAP: u64 = 4;
/// For the connections that watch and clean up, and for the latency histogram of 24 KiB that each command gets at its first use.
const ADMINISTRATION_BYTES: u64 = 320 << 10;
/// A full cache evicts for every new client, also for one that only asks whether it is full. There, a run that stores nothing may take
/// this much for its connections and replies, or a hundredth of the limit.
const READING_BYTES: u64 = 4 << 20;
/// The bytes per key of a hash table that has just doubled: 16 in Redis, and 2 × 64 / 7 in Valkey.
const TABLE_BYTES: u64 = 19;
/// Asking for the sizes of this many keys takes a few seconds.
const MEASURED_MAX: usize = 1_000_000;
/// The allowance on a node without a limit.
const UNLIMITED: u64 = 1 << 50;

/// How a run uses a server.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Demand {
    pub(crate) database: u32,
    /// Whether any request can store something.
    pub(crate) stores: bool,
    /// Whether this process writes all the values that it reads.
    pub(crate) knows_values: bool,
    /// The number of allowances that may be spent on the same node at the same time, as by the parts of a run.
    pub(crate) sharers: u64,
}

/// What has happened on the watched nodes so far.
#[derive(Debug, Clone, Default)]
pub(crate) struct Watched {
    /// The first node whose allowance has run out, with the memory that was free there at the start.
    pub(crate) shortage: Option<(Peer, Shortage, u64)>,
    pub(crate) requests: u64,
    /// Whether neither this process nor another part of the run can have sent a request.
    pub(crate) is_untouched: bool,
    /// The longest time for which requests have waited for the allowance of one node.
    pub(crate) waited: Duration,
}

/// The allowances are enforced until this value is dropped.
pub(super) struct Guard(Arc<Nodes>);

struct Nodes {
    access: Access,
    demand: Demand,
    stop: StopFlag,
    /// Those that the load has connected to. A failover or a new master can add some.
    watched: Mutex<Vec<Arc<Node>>>,
}

struct Node {
    peer: Peer,
    allowance: Arc<Allowance>,
    gauge: Mutex<Gauge>,
    /// A copy from the gauge, whose lock is held while the node is slow to answer.
    free_at_start: Mutex<u64>,
}

/// Reads the figures of one node.
struct Gauge {
    access: Access,
    control: Option<Control>,
    first: Option<First>,
    /// The server's own count at the last reading. A restart resets it.
    evictions: u64,
    evicted_since_start: u64,
}

/// What a node was like before the load.
#[derive(Debug, Clone, Copy)]
struct First {
    /// 0 for no limit. Some servers tell it only in CONFIG GET.
    limit: u64,
    used: u64,
    client_bytes: u64,
    free: u64,
    free_pages: u64,
    has_evicted: bool,
}

impl RunningTarget {
    /// Keeps all connections that are opened from now on within the free memory of their nodes. If that runs out, `stop` ends the run.
    pub(crate) fn guard(&mut self, demand: Demand, stop: &StopFlag) {
        let nodes = Arc::new(Nodes {
            access: self.access.clone(),
            demand,
            stop: stop.clone(),
            watched: Mutex::default(),
        });
        enforce(Arc::downgrade(&nodes) as Weak<dyn Allowances>);
        self.guard = Some(Guard(nodes));
    }

    /// Asks for the sizes of keys that the run may read without having written them, so that the allowances know them.
    pub(crate) fn measure_keys(&self, names: impl Iterator<Item = Vec<u8>>, stop: &StopFlag) {
        // The replies to other keys are guessed, and so are all on a server that does not tell.
        let _ = ask_for_sizes(
            &self.access,
            names.take(MEASURED_MAX),
            self.limits.reply,
            stop,
        );
    }

    /// Returns none if the server is not guarded.
    pub(crate) fn watched(&self) -> Option<Watched> {
        let (guard, mut all) = (self.guard.as_ref()?, Watched::default());
        for node in guard.nodes() {
            let usage = node.allowance.usage();
            all.requests += usage.requests;
            all.waited = all.waited.max(usage.waited);
            let located = |what| (node.peer.clone(), what, *lock(&node.free_at_start));
            all.shortage = all.shortage.or(node.allowance.shortage().map(located));
        }
        all.is_untouched = all.requests == 0 && guard.0.demand.sharers == 1;
        Some(all)
    }

    /// Returns each guarded node that has evicted keys since the load connected to it, and their number.
    pub(crate) fn evicted_while_guarded(&self) -> Vec<(Peer, u64)> {
        let evicted = |node: Arc<Node>| {
            let mut gauge = lock(&node.gauge);
            // The last figures of a node that is down will do.
            let _ = gauge.control.is_some().then(|| gauge.read());
            (gauge.evicted_since_start > 0).then(|| (node.peer.clone(), gauge.evicted_since_start))
        };
        let nodes = self.guard.iter().flat_map(Guard::nodes);
        nodes.filter_map(evicted).collect()
    }
}

impl Guard {
    fn nodes(&self) -> Vec<Arc<Node>> {
        lock(&self.0.watched).clone()
    }
}

impl Drop for Guard {
    fn drop(&mut self) {
        self.nodes().iter().for_each(|node| node.allowance.close());
    }
}

impl std::fmt::Debug for Guard {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Guard").finish_non_exhaustive()
    }
}

impl Allowances for Nodes {
    fn of(&self, peer: &Peer) -> Option<Arc<Allowance>> {
        let mut watched = lock(&self.watched);
        if let Some(node) = watched.iter().find(|node| node.peer == *peer) {
            return Some(Arc::clone(&node.allowance));
        }
        let mut map = self.access.cluster.iter();
        if *peer != self.access.peer && !map.any(|map| map.peers().contains(peer)) {
            return None;
        }
        let access = Access {
            peer: peer.clone(),
            ..self.access.alone()
        };
        let node = Arc::new(Node {
            peer: peer.clone(),
            allowance: Arc::new(Allowance::new(self.demand.knows_values, &self.stop)),
            gauge: Mutex::new(Gauge::of(access)),
            free_at_start: Mutex::default(),
        });
        // Each node has a thread, so that one that hangs does not delay the others.
        let (own, demand) = (Arc::clone(&node), self.demand);
        let thread = thread::Builder::new().name("guard".to_owned());
        if thread.spawn(move || own.watch(demand)).is_err() {
            // Without figures, no request is sent, and the phase fails by its time limit.
            node.allowance.renew(|| None);
        }
        watched.push(Arc::clone(&node));
        Some(Arc::clone(&node.allowance))
    }
}

impl Node {
    fn watch(&self, demand: Demand) {
        loop {
            self.allowance.renew(|| {
                let (info, first) = lock(&self.gauge).read().ok()?;
                *lock(&self.free_at_start) = first.free;
                granted(&info, first, demand, self.allowance.usage().client_bytes)
            });
            if !self.allowance.wait() {
                return;
            }
        }
    }
}

impl Gauge {
    fn of(access: Access) -> Self {
        Self {
            access,
            control: None,
            first: None,
            evictions: 0,
            evicted_since_start: 0,
        }
    }

    fn read(&mut self) -> Result<(Info, First), TargetError> {
        let mut control = match self.control.take() {
            Some(control) => control,
            None => Control::open(&self.access)?,
        };
        let info = control.info()?;
        let evictions = info.count("evicted_keys");
        let first = match self.first {
            Some(first) => {
                self.evicted_since_start += evictions.saturating_sub(self.evictions);
                first
            }
            // A node that hides its limit has no keys of others, or the run would have been refused.
            None => First::of(&info, free_memory::limit(&mut control, &info)?.unwrap_or(0)),
        };
        (self.control, self.first, self.evictions) = (Some(control), Some(first), evictions);
        Ok((info, first))
    }
}

impl First {
    fn of(info: &Info, limit: u64) -> Self {
        let free_pages = slabs::free(info).map(|slabs| slabs.free_pages);
        Self {
            limit,
            used: info.count("used_memory"),
            client_bytes: info.count("mem_clients_normal"),
            free: free_memory::free_bytes(info, limit),
            free_pages: free_pages.unwrap_or(0),
            has_evicted: info.count("evicted_keys") > 0,
        }
    }
}

/// Returns what the run may use of a node with this `info`, on which its connections keep `client_bytes`. None if figures are missing.
fn granted(info: &Info, first: First, demand: Demand, client_bytes: u64) -> Option<Free> {
    if let Some(slabs) = slabs::free(info) {
        return Some(Free::Slabs(granted_slabs(slabs, first, demand.sharers)));
    }
    let used = info.count("used_memory");
    let own_bytes = used.saturating_sub(first.used * u64::from(demand.knows_values));
    // The owner can change the limit at any time.
    let limit = match info.count("maxmemory") {
        0 if first.limit == 0 => {
            let bytes = UNLIMITED;
            return Some(Free::Bytes { bytes, own_bytes });
        }
        0 => first.limit,
        limit => limit,
    };
    info.has_field("used_memory").then_some(())?;
    let free = free_memory::free_bytes(info, limit).saturating_sub(ADMINISTRATION_BYTES);
    let mut bytes = share(free, first.free, demand.sharers);
    if demand.stores {
        let tables = ["keys", "expires"].map(|table| info.of_database(demand.database, table));
        bytes = tables.into_iter().fold(bytes, beside_table);
    }
    // A replica evicts nothing by itself.
    let is_replica = info.text("role") == "slave";
    if !demand.stores || is_replica {
        let is_full = first.has_evicted || first.free < 2 * ADMINISTRATION_BYTES || !info.evicts();
        // What was free at the start stays granted, because only others can have filled it with keys.
        let most = match is_full || is_replica {
            true => u64::MAX,
            false => share(
                first.free - ADMINISTRATION_BYTES,
                first.free,
                demand.sharers,
            ),
        };
        // The server updates this figure only now and then, but it includes what waits for slow subscribers.
        let buffers = info
            .count("mem_clients_normal")
            .saturating_sub(first.client_bytes);
        let taken = buffers.max(client_bytes);
        bytes = bytes.max(
            READING_BYTES
                .max(limit / 100)
                .min(most)
                .saturating_sub(taken),
        );
    }
    Some(Free::Bytes { bytes, own_bytes })
}

/// Returns what one of `sharers` may spend of `free` before its next renewal.
fn share(free: u64, free_at_start: u64, sharers: u64) -> u64 {
    let usable = free.saturating_sub(free_at_start / LEFT_TO_OTHERS);
    let overlap = free_at_start / OVERLAP;
    match sharers {
        0 | 1 => usable,
        _ => (usable.saturating_sub(overlap)).min(overlap.div_ceil(sharers - 1)),
    }
}

/// Reduces `bytes`, so that they cannot both fill a hash table with so many `keys` and take the memory that doubling it needs. Redis
/// doubles it at a power of two, and Valkey at seven times one.
fn beside_table(bytes: u64, keys: u64) -> u64 {
    let full = (keys.next_power_of_two()).min(7 * keys.div_ceil(7).next_power_of_two());
    let until_full = (full - keys).saturating_mul(NEW_KEY_BYTES_MIN);
    bytes.min(until_full.max(bytes.saturating_sub(full * TABLE_BYTES)))
}

fn granted_slabs(slabs: Slabs, first: First, sharers: u64) -> Slabs {
    let granted = |class: &SlabClass| {
        // The lease needs a chunk for its new value before it frees the old one.
        let free = class.free_chunks.saturating_sub(1);
        SlabClass {
            free_chunks: share(free, free, sharers),
            ..*class
        }
    };
    Slabs {
        free_pages: share(slabs.free_pages, first.free_pages.max(OVERLAP), sharers),
        classes: slabs.classes.iter().map(granted).collect(),
        ..slabs
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: u64 = 1 << 20;

    fn bytes(info: &str, stores: bool, sharers: u64) -> u64 {
        let info = Info::parse(&format!("maxmemory_policy:allkeys-lru {info}").replace(' ', "\n"));
        let demand = Demand {
            database: 0,
            stores,
            knows_values: true,
            sharers,
        };
        match granted(&info, First::of(&info, info.count("maxmemory")), demand, 0) {
            Some(Free::Bytes { bytes, .. }) => bytes,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn a_tenth_is_left_to_others_and_a_quarter_between_parts() {
        let info = format!(
            "maxmemory:{} used_memory:{} db0:keys=9000,",
            100 * MIB,
            60 * MIB
        );
        let table = 14_336 * TABLE_BYTES;
        assert_eq!(
            bytes(&info, true, 1),
            36 * MIB - ADMINISTRATION_BYTES - table - TABLE_BYTES
        );
        assert_eq!(bytes(&info, false, 3), 5 * MIB);
    }

    #[test]
    fn reserved_memory_is_not_free() {
        let reserved = format!(
            "maxmemory_reservation:{0} maxfragmentationmemory_desired_reservation:{0}",
            10 * MIB
        );
        let info = format!(
            "maxmemory:{} used_memory:{} {reserved}",
            100 * MIB,
            60 * MIB
        );
        assert_eq!(bytes(&info, false, 1), 18 * MIB - ADMINISTRATION_BYTES);
    }

    #[test]
    fn a_large_hash_table_is_not_filled_without_room_for_the_next() {
        assert_eq!(
            beside_table(10 * MIB, (1 << 20) - 100),
            100 * NEW_KEY_BYTES_MIN
        );
        assert_eq!(beside_table(10 * MIB, 7 * (1 << 17) - 1), NEW_KEY_BYTES_MIN);
        assert_eq!(beside_table(10 * MIB, (1 << 20) + 1), 10 * MIB);
        assert_eq!(beside_table(100 * MIB, 1 << 20), 81 * MIB);
    }

    #[test]
    fn a_full_cache_can_be_read_and_not_written() {
        let full = format!("maxmemory:{0} used_memory:{0}", 100 * MIB);
        assert_eq!(
            [false, true].map(|stores| bytes(&full, stores, 1)),
            [4 * MIB, 0]
        );
    }
}
