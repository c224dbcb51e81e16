//! Computes from the figures of a node how much of its memory a run may use.

use crate::admin_connection::Info;
use crate::memcached::{extstore, slabs};
use crate::{memory_limit, product};
use cachebench_loadgen::allowance::{
    Free, NEW_KEY_BYTES_MIN, Reach, SlabClass, Slabs, Stranding, Usage, clients_within,
};
use cachebench_model::PolicyKind;
use cachebench_model::plan::memcached_options::PAGE_BYTES;

/// The part of the free memory that is left to other clients, as a divisor.
const LEFT_TO_OTHERS: u64 = 10;
/// For the connections that watch and clean up, and for the latency histogram of 24 KiB that each command gets at its first use.
pub const ADMINISTRATION_BYTES: u64 = 320 << 10;
/// A server with less free memory counts as full. Preparing a run takes half of it, and the rest is kept for watching and cleaning up.
pub const FULL_BYTES: u64 = 2 * ADMINISTRATION_BYTES;
/// A full cache evicts for every new client, also for one that only asks whether it is full. There, a run that stores nothing may displace
/// this part of what the server can evict, as a divisor.
const DISPLACED: u64 = 100;
/// The least result of [`reading_bytes`].
const READING_BYTES: u64 = 4 << 20;
/// The allowance on a node without a limit.
const UNLIMITED: u64 = 1 << 50;

/// How a run uses a server.
#[derive(Debug, Clone, Copy)]
pub struct Demand {
    pub database: u32,
    /// Whether any request can store something.
    pub stores: bool,
    /// Whether any request publishes a message, which the server keeps until its subscribers have read it.
    pub publishes: bool,
    /// Whether this process writes all the values that it reads.
    pub knows_values: bool,
    /// The number of allowances that may be spent on the same node at the same time, as by the parts of a run.
    pub sharers: u64,
    /// The most connections that this process has to one node.
    pub clients: u64,
}

/// Returns how much memory the buffers of a client that only reads or listens can count on, if they need not displace keys.
pub(super) fn reading_bytes(limit: u64) -> u64 {
    READING_BYTES.max(limit / 100)
}

/// Estimates what the server can evict before it has to refuse writes.
pub(super) fn evictable_bytes(info: &Info) -> u64 {
    let share = match PolicyKind::of(info.text("maxmemory_policy")) {
        policy if policy.evicts_nothing() => 0.0,
        policy if policy.evicts_only_with_ttl() => {
            info.keys_with_ttl() as f64 / info.keys().max(1) as f64
        }
        _ => 1.0,
    };
    (share * info.count("used_memory") as f64) as u64
}

/// Returns how much the clients of a run that only reads may displace. That is nothing unless the server evicts keys anyway.
fn displaceable_bytes(info: &Info, limit: u64) -> u64 {
    let is_full =
        info.count("evicted_keys") > 0 || memory_limit::free_bytes(info, limit) < FULL_BYTES;
    if !is_full {
        return 0;
    }
    (evictable_bytes(info) / DISPLACED).saturating_sub(ADMINISTRATION_BYTES)
}

/// Returns the most clients with which a run may read from a full server with this `info` and `limit`.
pub(crate) fn readers_max(info: &Info, limit: u64) -> u64 {
    let free = memory_limit::free_bytes(info, limit);
    let usable = share(free.saturating_sub(ADMINISTRATION_BYTES), free, 1);
    clients_within(usable.max(displaceable_bytes(info, limit)))
}

/// What a node was like before the load.
#[derive(Debug, Clone, Copy)]
pub(super) struct First {
    /// 0 for no limit. Some servers tell it only in CONFIG GET.
    limit: u64,
    used: u64,
    client_bytes: u64,
    pub(super) free: u64,
    /// How much less is free on its fullest replica.
    lacking_on_replica: u64,
    free_pages: u64,
    stranding: Stranding,
    has_evicted: bool,
    displaceable_bytes: u64,
    /// The most clients that can have been subscribers.
    subscribers: u64,
}

impl First {
    pub(super) fn of(info: &Info, limit: u64, free_on_replicas: Option<u64>) -> Self {
        let own = memory_limit::free_bytes(info, limit);
        let free = free_on_replicas.map_or(own, |bytes| bytes.min(own));
        let pages = slabs::free(info).map(|slabs| (slabs.free_pages, slabs.stranding));
        let (free_pages, stranding) = pages.unwrap_or_default();
        let subscriptions = ["pubsub_channels", "pubsub_patterns", "pubsubshard_channels"];
        let has_subscribers = subscriptions.iter().any(|name| info.count(name) > 0);
        Self {
            limit,
            used: info.count("used_memory"),
            client_bytes: info.count("mem_clients_normal"),
            free,
            lacking_on_replica: own - free,
            free_pages,
            stranding,
            has_evicted: info.count("evicted_keys") > 0,
            displaceable_bytes: displaceable_bytes(info, limit),
            subscribers: if has_subscribers {
                info.count("connected_clients")
            } else {
                0
            },
        }
    }
}

/// Returns how much memory the run may use on a node, given the reply to INFO and what the run already uses there.
/// Returns `None` if the reply lacks the memory fields.
pub(super) fn granted(info: &Info, first: First, demand: Demand, usage: Usage) -> Option<Free> {
    if let Some(slabs) = slabs::free(info) {
        return Some(Free::Slabs(granted_slabs(
            &slabs,
            extstore::free_bytes(info),
            first,
            demand.sharers,
        )));
    }
    let used = info.count("used_memory");
    let own_bytes = used.saturating_sub(first.used * u64::from(demand.knows_values));
    let reach = Reach {
        keys: info.of_database(demand.database, "keys"),
        // Redis counts its subscribers only since 7.2.
        subscribers: if info.has_field("pubsub_clients") {
            info.count("pubsub_clients")
        } else {
            first.subscribers + usage.subscribers * demand.sharers
        },
    };
    // The owner can change the limit at any time.
    let limit = match info.count("maxmemory") {
        0 if first.limit == 0 => {
            let bytes = UNLIMITED;
            return Some(Free::Bytes {
                bytes,
                own_bytes,
                reach,
            });
        }
        0 => first.limit,
        limit => limit,
    };
    info.has_field("used_memory").then_some(())?;
    let free = memory_limit::free_bytes(info, limit);
    let usable = free.saturating_sub(ADMINISTRATION_BYTES + first.lacking_on_replica);
    let mut bytes = share(usable, first.free, demand.sharers);
    if demand.stores {
        for table in ["keys", "expires"] {
            let table = Table::of(info, info.of_database(demand.database, table));
            bytes = table.leaves(bytes, free);
        }
    }
    // The server updates this figure only now and then, but it includes the replies that it has not sent yet.
    let buffers = info
        .count("mem_clients_normal")
        .saturating_sub(first.client_bytes);
    let for_buffers = bytes_for_buffers(info, limit, first, demand);
    bytes = bytes.max(for_buffers.saturating_sub(buffers.max(usage.client_bytes)));
    Some(Free::Bytes {
        bytes,
        own_bytes,
        reach,
    })
}

/// Returns what the connections and replies of a run may take even if the node has no free memory.
fn bytes_for_buffers(info: &Info, limit: u64, first: First, demand: Demand) -> u64 {
    // A replica evicts nothing by itself.
    if info.text("role") == "slave" {
        return reading_bytes(limit);
    }
    // A server that cannot evict would refuse the writes of others.
    if demand.stores || demand.publishes || evictable_bytes(info) == 0 {
        return 0;
    }
    if !first.has_evicted && first.free >= FULL_BYTES {
        // What was free at the start stays granted, because only others can have filled it with keys.
        let at_start = share(
            first.free - ADMINISTRATION_BYTES,
            first.free,
            demand.sharers,
        );
        return at_start.min(reading_bytes(limit));
    }
    let displaceable = first.displaceable_bytes / demand.sharers.max(1);
    // Evicting keys for the first clients is in vain if the last ones cannot connect.
    if demand.clients > clients_within(displaceable) {
        return 0;
    }
    displaceable
}

/// Returns what one of `sharers` may spend of `free` before its next renewal.
fn share(free: u64, free_at_start: u64, sharers: u64) -> u64 {
    free.saturating_sub(free_at_start / LEFT_TO_OTHERS) / sharers.max(1)
}

/// A hash table of a database, which takes memory in one step when it is full.
struct Table {
    keys_until_full: u64,
    next_bytes: u64,
    /// Whether the server puts the step off while it would pass the memory limit, as Redis does since 6.2.
    minds_limit: bool,
}

impl Table {
    fn of(info: &Info, keys: u64) -> Self {
        let (name, version) = product(info);
        let version: Vec<u32> = version
            .split('.')
            .map_while(|part| part.parse().ok())
            .collect();
        // Valkey has buckets of 64 bytes for seven keys, and Redis a pointer for each key.
        let (keys_each, bytes_each) = match name == "valkey" && version >= vec![8, 1] {
            true => (7, 64),
            false => (1, 8),
        };
        let buckets = keys.div_ceil(keys_each).next_power_of_two();
        Self {
            keys_until_full: buckets * keys_each - keys,
            next_bytes: 2 * buckets * bytes_each,
            minds_limit: ["redis", "valkey"].contains(&name.as_str()) && version >= vec![6, 2],
        }
    }

    /// Reduces `bytes`, so that they cannot both fill the table and take the memory for the next one, on a node that has `free` bytes.
    fn leaves(&self, bytes: u64, free: u64) -> u64 {
        if self.minds_limit && self.next_bytes > free {
            return bytes;
        }
        let until_full = self.keys_until_full.saturating_mul(NEW_KEY_BYTES_MIN);
        bytes.min(until_full.max(bytes.saturating_sub(self.next_bytes)))
    }
}

/// With extstore, writing values to the file frees their chunks again and again, until the file has no `file_bytes` left.
fn granted_slabs(slabs: &Slabs, file_bytes: Option<u64>, first: First, sharers: u64) -> Slabs {
    let file_bytes = file_bytes.unwrap_or(u64::MAX);
    let granted = |class: &SlabClass| {
        // The lease needs a chunk for its new value before it frees the old one.
        let free = class.free_chunks.saturating_sub(1);
        SlabClass {
            free_chunks: share(free, free, sharers).min(file_bytes / class.chunk_bytes.max(1)),
            ..*class
        }
    };
    let free_pages = share(slabs.free_pages, first.free_pages, sharers);
    Slabs {
        free_pages: free_pages.min(file_bytes / PAGE_BYTES),
        classes: slabs.classes.iter().map(granted).collect(),
        stranding: first.stranding,
        ..*slabs
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: u64 = 1 << 20;

    fn bytes(info: &str, stores: bool, sharers: u64) -> u64 {
        let info = Info::parse(&info.replace(' ', "\n"));
        let demand = Demand {
            database: 0,
            stores,
            publishes: false,
            knows_values: true,
            sharers,
            clients: 1,
        };
        match granted(
            &info,
            First::of(&info, info.count("maxmemory"), None),
            demand,
            Usage::default(),
        ) {
            Some(Free::Bytes { bytes, .. }) => bytes,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn a_tenth_is_left_to_others_and_parts_divide_the_rest() {
        let info = format!(
            "maxmemory:{} used_memory:{} db0:keys=9000,",
            100 * MIB,
            60 * MIB
        );
        let tables = (2 * 16_384 + 2) * 8;
        assert_eq!(
            bytes(&info, true, 1),
            36 * MIB - ADMINISTRATION_BYTES - tables
        );
        assert_eq!(
            bytes(&info, false, 3),
            (36 * MIB - ADMINISTRATION_BYTES) / 3
        );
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
    fn a_large_hash_table_is_not_filled_without_room_beside_the_next() {
        let left = |version: &str, keys, free| {
            Table::of(&Info::parse(version), keys).leaves(free - MIB, free)
        };
        let (redis, valkey) = ("redis_version:7.0.15", "valkey_version:9.1.0");
        assert_eq!(
            left(redis, (1 << 20) - 100, 17 * MIB),
            100 * NEW_KEY_BYTES_MIN
        );
        assert_eq!(left(valkey, (7 << 17) - 1, 17 * MIB), NEW_KEY_BYTES_MIN);
        assert_eq!(left(redis, (7 << 17) - 1, 17 * MIB), 16 * MIB);
        assert_eq!(left(redis, 1 << 20, 100 * MIB), 83 * MIB);
        let too_little =
            [redis, "redis_version:6.0.9"].map(|version| left(version, 1 << 20, 10 * MIB));
        assert_eq!(too_little, [9 * MIB, 0]);
    }

    #[test]
    fn only_reads_may_displace_keys_and_only_a_hundredth_of_those_that_can_be_evicted() {
        let full = format!("maxmemory:{0} used_memory:{0}", 100 * MIB);
        assert_eq!(bytes(&full, true, 1), 0);
        for (rest, displaced) in [
            ("maxmemory_policy:allkeys-lfu", MIB),
            (
                "maxmemory_policy:volatile-lru db0:keys=10,expires=5",
                MIB / 2,
            ),
            ("maxmemory_policy:volatile-lru db0:keys=10,expires=0", 0),
            ("maxmemory_policy:noeviction", 0),
        ] {
            let expected = displaced.saturating_sub(ADMINISTRATION_BYTES);
            assert_eq!(
                bytes(&format!("{full} {rest}"), false, 1),
                expected,
                "{rest}"
            );
            assert_eq!(
                bytes(&format!("{full} {rest}"), false, 2),
                expected / 2,
                "{rest}"
            );
        }
    }
}
