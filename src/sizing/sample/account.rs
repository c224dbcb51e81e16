//! One account of a server's memory: items that add up to what the server has counted, and the resident memory beyond that.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The most that the hash tables need for a key beyond its MEMORY USAGE: 22 bytes, or 61 with a TTL (Redis 7.0).
pub const TABLE_BYTES_MAX: u64 = 64;
/// The code, libraries and stacks of a server process are resident too: 8 to 14 MiB for Redis 7 and 8 and Valkey 9.
const PROCESS_BYTES_MAX: u64 = 16 << 20;

/// The most that the hash tables need for so many keys. A key without a TTL is in only one of the two tables.
pub fn table_bytes_max(keys: u64, without_ttl: u64) -> u64 {
    keys.saturating_add(keys.saturating_sub(without_ttl))
        .saturating_mul(TABLE_BYTES_MAX / 2)
}

/// What memory is used for.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum Use {
    /// Keys with their values.
    Keys,
    /// The hash tables of the keys and of their TTLs.
    Tables,
    /// The input and output buffers of clients.
    Clients,
    /// Cached scripts, functions and the Lua interpreter.
    Scripts,
    /// The replication backlog.
    Backlog,
    /// Writes that wait to be sent to replicas.
    Replicas,
    /// Writes that wait for the append-only file.
    AofBuffer,
    /// The buffers of the cluster bus.
    ClusterLinks,
    /// The indexes of a search module.
    Indexes,
    /// The write buffers and caches of a server that keeps its keys on a disk.
    DiskCaches,
    /// The names of the keys that clients cache. INFO has only their number, so this is an estimate.
    Tracking,
    /// Hash tables and buffers, if INFO has only their sum.
    Overhead,
    /// Keys and buffers, if INFO has only their sum.
    KeysAndBuffers,
    /// The chunks of memcached's pages that hold no item.
    FreeChunks,
    /// What memcached loses by rounding items up to chunks, and chunks to pages.
    SlabRounding,
    /// What an empty server needs.
    Server,
    /// What no source explains.
    Unexplained,
    /// Resident memory that the server has not allocated: fragmentation, and the program itself.
    Fragmentation,
}

/// What INFO says about the memory of one node, or of several together.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ReportedMemory {
    /// The number of nodes.
    pub nodes: u64,
    /// From `used_memory`.
    pub used_bytes: u64,
    /// The parts of it that belong to no key.
    pub parts: Vec<(Use, u64)>,
    /// The part of it that is in hash tables; absent if unknown.
    pub table_bytes: Option<u64>,
    /// Whether INFO lacks the memory of the clients, so that it cannot be told from that of the keys.
    pub hides_clients: bool,
    /// From `used_memory_rss`; absent if unknown.
    pub resident_bytes: Option<u64>,
    /// The memory of Lua, if `used_memory` does not include it.
    pub uncounted_script_bytes: u64,
    /// From `allocator_frag_bytes`: the part of the resident memory that defragmentation can free. Absent if unknown.
    pub fragmented_bytes: Option<u64>,
    /// The keys that were evicted since the start.
    pub evicted_keys: u64,
    /// Whether `used_memory_peak` has reached the limit. Older servers do not count the writes that they then refuse.
    pub has_been_full: bool,
}

fn sum(bytes: impl IntoIterator<Item = u64>) -> u64 {
    bytes.into_iter().fold(0, u64::saturating_add)
}

impl ReportedMemory {
    /// Adds another node.
    pub fn with(self, other: Self) -> Self {
        let mut parts = BTreeMap::<Use, u64>::new();
        for (used_for, bytes) in self.parts.into_iter().chain(other.parts) {
            let part = parts.entry(used_for).or_default();
            *part = part.saturating_add(bytes);
        }
        let both = |a: Option<u64>, b: Option<u64>| Some(sum([a?, b?]));
        Self {
            nodes: sum([self.nodes, other.nodes]),
            used_bytes: sum([self.used_bytes, other.used_bytes]),
            parts: parts.into_iter().collect(),
            hides_clients: self.hides_clients || other.hides_clients,
            has_been_full: self.has_been_full || other.has_been_full,
            table_bytes: both(self.table_bytes, other.table_bytes),
            resident_bytes: both(self.resident_bytes, other.resident_bytes),
            uncounted_script_bytes: sum([
                self.uncounted_script_bytes,
                other.uncounted_script_bytes,
            ]),
            fragmented_bytes: both(self.fragmented_bytes, other.fragmented_bytes),
            evicted_keys: sum([self.evicted_keys, other.evicted_keys]),
        }
    }

    /// The memory that is left for the keys and their tables.
    pub fn key_bytes(&self) -> u64 {
        self.used_bytes
            .saturating_sub(sum(self.parts.iter().map(|part| part.1)))
    }

    /// The memory of one node that belongs to no key, and counts towards `maxmemory`.
    pub(crate) fn other_bytes_of_node(&self) -> u64 {
        let counted = self
            .parts
            .iter()
            .filter(|part| !matches!(part.0, Use::Replicas | Use::AofBuffer));
        sum(counted.map(|part| part.1)) / self.nodes.max(1)
    }

    /// The resident memory that the server does not count.
    fn beyond(&self) -> Vec<Item> {
        let allocated = sum([self.used_bytes, self.uncounted_script_bytes]);
        let parts = [
            (
                Use::Fragmentation,
                self.resident_bytes.unwrap_or(0).saturating_sub(allocated),
            ),
            (Use::Scripts, self.uncounted_script_bytes),
        ];
        parts
            .into_iter()
            .filter(|part| part.1 > 0)
            .map(Item::of)
            .collect()
    }

    /// Moves memory that INFO counts for the keys to the server itself.
    pub fn add_to_server(self, bytes: u64) -> Self {
        let mut more = self;
        let bytes = bytes.min(more.key_bytes());
        match more.parts.iter_mut().find(|part| part.0 == Use::Server) {
            Some(part) => part.1 += bytes,
            None => more.parts.push((Use::Server, bytes)),
        }
        more
    }
}

/// A line of the account.
#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
pub struct Item {
    /// What the memory is used for.
    #[serde(rename = "use")]
    pub used_for: Use,
    /// The pattern of the keys; absent for other uses, and if no source shows the keys.
    pub pattern: Option<String>,
    /// The memory in bytes.
    pub bytes: u64,
}

impl Item {
    fn of((used_for, bytes): (Use, u64)) -> Self {
        Self {
            used_for,
            pattern: None,
            bytes,
        }
    }
}

/// All memory of the servers.
#[derive(Debug, Default, Serialize, JsonSchema)]
pub struct Account {
    /// The sum of `items`: `used_memory`, or for a dump alone the memory of the keys and their tables.
    pub total_bytes: u64,
    /// The items, the largest first.
    pub items: Vec<Item>,
    /// The resident memory beyond `total_bytes`.
    pub beyond: Vec<Item>,
    /// The figures of INFO; absent for a dump alone, and for the captures of older versions.
    pub reported: Option<ReportedMemory>,
}

impl Account {
    /// `patterns` has the estimated memory of each pattern. Without a `reported` total, `total_bytes` is taken.
    pub(crate) fn new(
        reported: Option<ReportedMemory>,
        total_bytes: u64,
        keys: Option<u64>,
        without_ttl: u64,
        patterns: &[(&str, u64)],
    ) -> Self {
        let known = reported.clone().unwrap_or(ReportedMemory {
            used_bytes: total_bytes,
            ..ReportedMemory::default()
        });
        let (room, estimated) = (known.key_bytes(), sum(patterns.iter().map(|row| row.1)));
        // An estimate cannot exceed what the server has counted.
        let fitted = |bytes: u64| {
            (u128::from(bytes) * u128::from(room.min(estimated)) / u128::from(estimated.max(1)))
                as u64
        };
        let mut items = Vec::from_iter(patterns.iter().map(|&(name, bytes)| Item {
            pattern: Some(name.to_owned()),
            ..Item::of((Use::Keys, fitted(bytes)))
        }));
        let rest = room - sum(items.iter().map(|item| item.bytes));
        let measured = keys.filter(|_| !patterns.is_empty());
        let at_most = measured.map(|keys| table_bytes_max(keys, without_ttl));
        // INFO also counts parts of each key as tables, which MEMORY USAGE has counted already.
        let twice = table_bytes_max(measured.unwrap_or(0), 0);
        let beyond_usage =
            |all: u64| at_most.map_or(all, |most| all.min(most.max(all.saturating_sub(twice))));
        let tables = known
            .table_bytes
            .map(beyond_usage)
            .or(at_most)
            .unwrap_or(0)
            .min(rest);
        let is_summed = known.hides_clients && known.table_bytes.is_some();
        let rest_is = match patterns.is_empty() && keys != Some(0) {
            true if known.hides_clients && !is_summed => Use::KeysAndBuffers,
            true => Use::Keys,
            false => Use::Unexplained,
        };
        let tables_are = if is_summed {
            Use::Overhead
        } else {
            Use::Tables
        };
        items.extend(
            known
                .parts
                .iter()
                .copied()
                .chain([(tables_are, tables), (rest_is, rest - tables)])
                .map(Item::of),
        );
        items.retain(|item| item.bytes > 0);
        items.sort_by_key(|item| Reverse(item.bytes));
        Self {
            total_bytes: known.used_bytes,
            items,
            beyond: known.beyond(),
            reported,
        }
    }

    /// All memory for one use, whether the server counts it or not.
    pub fn bytes(&self, used_for: Use) -> u64 {
        sum(self
            .items
            .iter()
            .chain(&self.beyond)
            .filter(|item| item.used_for == used_for)
            .map(|item| item.bytes))
    }

    /// The items from the largest one on. What every server needs anyway does not count for their order.
    pub fn ranked(&self) -> Vec<Item> {
        let nodes = self.reported.as_ref().map_or(1, |known| known.nodes);
        let fragmented = self
            .reported
            .as_ref()
            .and_then(|known| known.fragmented_bytes)
            .unwrap_or(0);
        let whole = |item: &Item| match item.used_for {
            Use::Keys => item.clone(),
            other => Item::of((other, self.bytes(other))),
        };
        let mut all = Vec::from_iter(self.items.iter().chain(&self.beyond).map(whole));
        all.sort_by_key(|item| {
            (
                Reverse(match item.used_for {
                    Use::Fragmentation => item
                        .bytes
                        .saturating_sub(nodes.saturating_mul(PROCESS_BYTES_MAX))
                        .max(fragmented.min(item.bytes)),
                    _ => item.bytes,
                }),
                item.used_for,
            )
        });
        all.dedup();
        all.retain(|item| {
            item.used_for != Use::Fragmentation
                || item.bytes > nodes.saturating_mul(PROCESS_BYTES_MAX)
        });
        all
    }
}

impl Use {
    pub fn name(self) -> &'static str {
        match self {
            Self::Keys => "keys and values",
            Self::Tables => "hash tables",
            Self::Clients => "client buffers",
            Self::Scripts => "Lua scripts",
            Self::Backlog => "the replication backlog",
            Self::Replicas => "buffers for replicas",
            Self::AofBuffer => "the AOF buffer",
            Self::ClusterLinks => "cluster bus buffers",
            Self::Indexes => "search indexes",
            Self::DiskCaches => "caches for the data on disk",
            Self::FreeChunks => "free chunks",
            Self::SlabRounding => "slab rounding",
            Self::Server => "the empty server",
            Self::Tracking => "client tracking (estimated)",
            Self::Overhead => "hash tables and buffers",
            Self::KeysAndBuffers => "keys and buffers",
            Self::Unexplained => "unexplained memory",
            Self::Fragmentation => "fragmentation and program code",
        }
    }

    /// The least harmful step that reduces this memory, and what it can cost.
    pub fn advice(self) -> Option<&'static str> {
        Some(match self {
            Self::Clients => {
                "Find the client in `CLIENT LIST`: a large `omem` means unread replies, as with a stalled subscriber, and a large `qbuf` or `multi-mem` unfinished requests."
            }
            Self::Scripts => {
                "Pass changing values in KEYS and ARGV, not in the script's text; `SCRIPT FLUSH` frees the memory, but clients must then load their scripts again."
            }
            Self::Backlog => {
                "A lower `repl-backlog-size` frees it, but a replica then needs a full sync after a shorter outage."
            }
            Self::Replicas => {
                "A replica is behind or in a full sync; `INFO replication` shows which one."
            }
            Self::AofBuffer => {
                "The disk is too slow for the writes, or a rewrite is running; see `INFO persistence`."
            }
            Self::ClusterLinks => {
                "`CLUSTER LINKS` shows which node is behind; PUBLISH goes to all nodes, and SPUBLISH only to one shard."
            }
            Self::Tracking => {
                "A lower `tracking-table-max-keys` frees it, but clients then lose cached keys earlier."
            }
            Self::Overhead | Self::KeysAndBuffers => {
                "This INFO does not tell them apart; `MEMORY STATS` or `CLIENT LIST` does."
            }
            Self::FreeChunks => "Only items of the same slab class can use them.",
            Self::SlabRounding => {
                "A lower growth factor (`-f`) wastes less, but needs a restart, which empties the cache."
            }
            Self::Indexes => "`FT.INFO` shows the size of each index.",
            Self::Tables => {
                "The keys are so small that grouping them into hashes would save memory."
            }
            Self::Fragmentation => {
                "On Redis and Valkey, try `MEMORY PURGE`, and then `activedefrag yes`, which costs CPU time but no keys."
            }
            Self::Keys | Self::DiskCaches | Self::Server | Self::Unexplained => return None,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: u64 = 1 << 20;

    fn reported(resident_mib: u64) -> Option<ReportedMemory> {
        Some(ReportedMemory {
            nodes: 1,
            used_bytes: 10 * MIB,
            parts: vec![(Use::Clients, 3 * MIB)],
            table_bytes: Some(MIB),
            resident_bytes: Some(resident_mib * MIB),
            ..ReportedMemory::default()
        })
    }

    #[test]
    fn the_items_add_up_whatever_the_sample_estimates() {
        for (estimate, expected) in [(2, [2, 1, 4]), (6, [6, 1, 0]), (9, [7, 0, 0])] {
            let account =
                Account::new(reported(12), 0, Some(20_000), 0, &[("a:*", estimate * MIB)]);
            assert_eq!(
                [Use::Keys, Use::Tables, Use::Unexplained].map(|one| account.bytes(one) / MIB),
                expected
            );
            assert_eq!(sum(account.items.iter().map(|item| item.bytes)), 10 * MIB);
        }
    }

    /// Figures of Redis 7.0.15 with 4 million strings, and four collections of 131 MiB that the sample lacks.
    #[test]
    fn keys_without_a_ttl_get_no_room_in_the_table_of_ttls() {
        let known = ReportedMemory {
            used_bytes: 601 * MIB,
            table_bytes: Some(185 * MIB),
            ..ReportedMemory::default()
        };
        let account = Account::new(
            Some(known),
            0,
            Some(4_000_000),
            4_000_000,
            &[("item:*", 397 * MIB)],
        );
        assert_eq!(account.bytes(Use::Unexplained) / MIB, 81);
    }

    #[test]
    fn the_program_itself_is_not_taken_for_fragmentation() {
        let first = |resident_mib, keys| {
            Account::new(reported(resident_mib), 0, keys, 0, &[])
                .ranked()
                .remove(0)
        };
        assert_eq!(first(22, None), Item::of((Use::Keys, 6 * MIB)));
        assert_eq!(first(22, Some(0)), Item::of((Use::Unexplained, 6 * MIB)));
        assert_eq!(first(90, None), Item::of((Use::Fragmentation, 80 * MIB)));
    }

    #[test]
    fn what_info_only_sums_up_is_not_called_keys_or_tables() {
        let first = |table_bytes| {
            let known = ReportedMemory {
                used_bytes: 100,
                hides_clients: true,
                table_bytes,
                ..ReportedMemory::default()
            };
            Account::new(Some(known), 0, None, 0, &[])
                .ranked()
                .remove(0)
        };
        assert_eq!(
            [Some(70), Some(20), None].map(first),
            [
                (Use::Overhead, 70),
                (Use::Keys, 80),
                (Use::KeysAndBuffers, 100)
            ]
            .map(Item::of)
        );
    }
}
