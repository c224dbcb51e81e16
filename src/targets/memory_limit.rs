//! Reads the memory limit of one server, and how much of it is free.

use super::admin_connection::{Control, Info};
use super::error::TargetError;
use super::hidden_figures;
use super::memcached::slabs;
use cachebench_model::PolicyKind;
use cachebench_model::plan::memcached_options::PAGE_BYTES;

/// Dragonfly in cache mode keeps this part of its limit free, as a divisor: its `eviction_memory_budget_threshold` is 0.1 by default.
const KEPT_FREE_IN_CACHE_MODE: u64 = 10;

/// Returns how much of `limit` a server with this `info` can still fill before it evicts.
pub(super) fn free_bytes(info: &Info, limit: u64) -> u64 {
    if let Some(slabs) = slabs::free(info) {
        let chunks = slabs
            .classes
            .iter()
            .map(|one| one.free_chunks * one.chunk_bytes);
        return slabs.free_pages * PAGE_BYTES + chunks.sum::<u64>();
    }
    let (usable, used) = (usable_limit(info, limit), info.count("used_memory"));
    // Azure and Dragonfly, which both evict early, document that the resident memory must stay below their threshold too.
    let taken = match usable < limit {
        true => used.max(info.count("used_memory_rss")),
        false => used,
    };
    usable.saturating_sub(taken)
}

/// Returns the memory at which a server with this `info` and the `maxmemory` of `limit` begins to evict keys or to reject writes.
pub fn usable_limit(info: &Info, limit: u64) -> u64 {
    let kept_free =
        match info.text("cache_mode") == "cache" || info.text("maxmemory_policy") == "eviction" {
            true => limit / KEPT_FREE_IN_CACHE_MODE,
            false => 0,
        };
    (limit - kept_free).saturating_sub(hidden_figures::reserved_bytes(info))
}

/// Returns the server's `maxmemory` in bytes: 0 if there is no limit, `None` if that is unknown.
///
/// Hosted services and proxies may show 0 for a limit that they enforce elsewhere. So a 0 counts only where nothing points to
/// evictions: CONFIG GET confirms it and no key was evicted, or the policy evicts nothing.
pub(super) fn limit(control: &mut Control, info: &Info) -> Result<Option<u64>, TargetError> {
    let shown = info.text("maxmemory").parse::<u64>().ok();
    if shown.is_some_and(|bytes| bytes > 0) {
        return Ok(shown);
    }
    let has_evicted = info.count("evicted_keys") > 0;
    let never_evicts = PolicyKind::of(info.text("maxmemory_policy")).evicts_nothing();
    match control.configuration("maxmemory") {
        Ok(told) => {
            let limit = told.get("maxmemory").and_then(|text| text.parse().ok());
            Ok(limit.filter(|bytes| *bytes > 0 || !has_evicted || never_evicts))
        }
        // Many owners turn CONFIG off on servers that have no limit.
        Err(TargetError::Command { .. }) => Ok(shown.filter(|_| never_evicts && !has_evicted)),
        Err(error) => Err(error),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn free(fields: &str) -> u64 {
        free_bytes(&Info::parse(&fields.replace(' ', "\n")), 1000)
    }

    #[test]
    fn dragonfly_in_cache_mode_is_full_at_nine_tenths() {
        assert_eq!(free("used_memory:840 cache_mode:cache"), 60);
        assert_eq!(free("used_memory:950 maxmemory_policy:eviction"), 0);
        assert_eq!(
            free("used_memory:840 cache_mode:store maxmemory_policy:noeviction"),
            160
        );
    }

    #[test]
    fn resident_memory_counts_only_where_the_server_evicts_by_it() {
        let used = "used_memory:500 used_memory_rss:700";
        let azure = "maxmemory_reservation:100 maxfragmentationmemory_reservation:100";
        assert_eq!(free(used), 500);
        assert_eq!(free(&format!("{used} {azure}")), 100);
        assert_eq!(free(&format!("{used} cache_mode:cache")), 200);
    }
}
