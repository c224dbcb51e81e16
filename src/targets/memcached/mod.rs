//! What differs for a memcached under test: its command line, and its memory, which it hands out in pages. Its protocol is translated
//! by the connection, so the other modules send it the commands of Redis.

pub(super) mod command_line;
pub(super) mod extstore;
pub mod pages;
pub(super) mod slabs;

use std::collections::BTreeMap;
use std::thread;
use std::time::Duration;

use super::admin_connection::{Control, Info};
use super::error::TargetError;
use cachebench_loadgen::memcached::{SETTINGS, STATS};
use cachebench_model::plan::Plan;
use cachebench_model::plan::memcached_options::PAGE_BYTES;

/// memcached lists all of its keys at once. With more than these, that could take longer than a reply may.
const LISTED_MAX: u64 = 1_000_000;

/// The length of a lease with a long host name, before it is padded.
const LEASE_BYTES_MAX: u64 = 160;

const FLUSHES: u32 = 40;
const CRAWL_TIME: Duration = Duration::from_millis(50);

/// The settings that influence the evictions or the speed of memcached, as `stats settings` names them.
const RECORDED: [&str; 13] = [
    "evictions",
    "num_threads",
    "growth_factor",
    "chunk_size",
    "item_size_max",
    "cas_enabled",
    "lru_maintainer_thread",
    "lru_segmented",
    "hot_lru_pct",
    "warm_lru_pct",
    "hot_max_factor",
    "warm_max_factor",
    "slab_automove",
];

/// The warning for a server that does not answer `stats`.
pub(super) const WITHOUT_STATS: &str = "the server does not report its memory and evictions in `stats`: memory, evictions, expired keys \
    and CPU time of the server are missing in the results. If you need them and there is a proxy in between, name the servers behind it";

/// Returns the length that a lease with the name `key` must have to be in the slab class of a typical item of `plan`. In another class,
/// it would take a whole page away from the workload.
pub(super) fn lease_bytes(plan: &Plan, key: &str) -> usize {
    if !plan.is_on_memcached() {
        return 0;
    }
    let sizes = slabs::sampled_sizes(plan);
    let median = sizes
        .get(sizes.len() / 2)
        .filter(|size| **size < PAGE_BYTES / 2);
    median.map_or(0, |size| (*size as usize).saturating_sub(key.len()))
}

/// Whether the lease `key` of `plan` would evict an item. A renewal needs a second chunk.
pub(super) fn is_full(control: &mut Control, plan: &Plan, key: &str) -> Result<bool, TargetError> {
    let Some(slabs) = slabs::free(&control.info()?) else {
        return Ok(false);
    };
    // The text of a lease varies in length.
    let bytes = (key.len() + lease_bytes(plan, key)) as u64;
    let classes = slabs.chunks_of(bytes).0
        ..=slabs
            .chunks_of(bytes.max(key.len() as u64 + LEASE_BYTES_MAX))
            .0;
    let mut classes = slabs.classes.get(classes).into_iter().flatten();
    Ok(slabs.free_pages == 0 && classes.any(|class| class.free_chunks < 2))
}

/// Empties a memcached, and gives its crawler some time to remove the flushed items, which would count as keys of the run.
pub(super) fn flush(control: &mut Control) -> Result<(), TargetError> {
    for _ in 0..FLUSHES {
        // The crawler takes no order while it is busy, so the order is repeated.
        control.ask::<()>(&["FLUSHDB"])?;
        thread::sleep(CRAWL_TIME);
        // A lease may have been renewed meanwhile.
        if control.sampled_info()?.keys() <= 1 {
            break;
        }
    }
    Ok(())
}

/// Returns the error of a server without SCAN if a memcached has too many keys to list them.
pub(super) fn check_listing(control: &mut Control) -> Result<(), TargetError> {
    match control.sampled_info()?.keys() {
        ..=LISTED_MAX => Ok(()),
        keys => Err(TargetError::Command {
            command: "SCAN".to_owned(),
            reply: format!("the server has {keys} keys, which are too many to list"),
        }),
    }
}

/// Returns the configuration for the recording.
pub(super) fn configuration(info: &Info) -> BTreeMap<String, String> {
    let settings = RECORDED.map(|name| (name, format!("{SETTINGS}{name}")));
    let others = [
        ("maxmemory", "maxmemory".to_owned()),
        ("protocol", format!("{STATS}protocol")),
    ];
    let told = settings
        .into_iter()
        .chain(others)
        .filter(|(_, field)| info.has_field(field));
    told.map(|(name, field)| (name.to_owned(), info.text(&field).to_owned()))
        .collect()
}
