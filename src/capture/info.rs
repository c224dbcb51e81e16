//! What replies to INFO tell about a server: those of a capture, and those that a user has saved in files.

use super::key_memory;
use cachebench_sizing::sample::capture::{Activity, MasterMemory};
use cachebench_targets::memory_overhead::counted_memory;
use cachebench_targets::{Info, usable_limit};

/// Returns what a node did between two replies, or nothing if it does not count that or has reset its counters.
pub(super) fn activity(before: &Info, after: &Info, seconds: f64) -> Option<Activity> {
    let per_s = |name: &str| {
        let more = after.count(name).checked_sub(before.count(name));
        Some(more.filter(|_| after.has_field(name))? as f64 / seconds)
    };
    let [lasting_before, lasting] = [before, after].map(keys_without_ttl);
    let keys_bytes = key_memory::of_all_keys(after).unwrap_or(0);
    Some(Activity {
        seconds,
        evicted_per_s: per_s("evicted_keys")?,
        expired_per_s: per_s("expired_keys")?,
        new_without_ttl_per_s: after
            .reports_keys()
            .then(|| (lasting - lasting_before) / seconds),
        masters: vec![memory(after)],

        uptime_s: after.text("uptime_in_seconds").parse().ok(),
        other_bytes: counted_memory(after).saturating_sub(keys_bytes),
        clients: after.text("connected_clients").parse().ok(),
        run_ids: after
            .has_field("run_id")
            .then(|| after.text("run_id").to_owned())
            .into_iter()
            .collect(),
        ..Activity::default()
    })
}

/// Returns the commands that a node has executed between two replies, or nothing if it does not count them or was reset.
pub(super) fn commands(before: &Info, after: &Info) -> Option<u64> {
    const FIELD: &str = "total_commands_processed";
    after
        .text(FIELD)
        .parse::<u64>()
        .ok()?
        .checked_sub(before.count(FIELD))
}

/// Returns the memory in bytes at which a node begins to evict: 0 without a limit, and `None` if it hides its limit.
pub(super) fn limit_bytes(info: &Info) -> Option<u64> {
    let limit = info
        .has_field("maxmemory")
        .then(|| info.count("maxmemory"))?;
    Some(usable_limit(info, limit))
}

pub(super) fn memory(info: &Info) -> MasterMemory {
    MasterMemory {
        used_bytes: counted_memory(info),
        maxmemory_bytes: limit_bytes(info).unwrap_or(0),
        keys: info.reports_keys().then(|| info.keys()),
        keys_without_ttl: info.reports_keys().then(|| keys_without_ttl(info)),
        refused_writes: refused_writes(info).unwrap_or(0),
    }
}

/// Absent if the server has never counted one.
pub(super) fn refused_writes(info: &Info) -> Option<u64> {
    // Dragonfly reports `oom_rejections`, and Azure Cache for Redis `total_oom_messages`.
    let counts = ["errorstat_OOM", "oom_rejections", "total_oom_messages"]
        .map(|name| info.text(name).trim_start_matches("count=").parse().ok());
    counts.into_iter().flatten().max()
}

/// Redis and Valkey have different names for this count.
pub(super) fn hashes_with_expiring_fields(info: &Info, database: u32) -> u64 {
    let counts = info
        .text(&format!("db{database}"))
        .split(',')
        .filter_map(|count| count.split_once('='));
    counts
        .filter(|(name, _)| matches!(*name, "subexpiry" | "keys_with_volatile_items"))
        .find_map(|(_, count)| count.parse().ok())
        .unwrap_or(0)
}

fn keys_without_ttl(info: &Info) -> f64 {
    info.keys() as f64 - info.keys_with_ttl() as f64
}
