//! The room in the file of extstore, and the keys whose values it has lost.
//!
//! When the file of extstore is full, memcached drops values and leaves their headers in memory, so that the keys seem to exist. A
//! read shows the truth, but it needs memory, for which the server may drop further values. Its crawler needs none.

use std::time::{Duration, Instant};

use crate::admin_connection::{Control, Info};
use cachebench_loadgen::memcached::STATS;
use cachebench_loadgen::{Access, StopFlag};

const PATIENCE: Duration = Duration::from_secs(60);
const RETRY: Duration = Duration::from_millis(20);

/// The server drops a page of its file when none is free, and needs another one for compaction.
const SPARE_PAGES: u64 = 2;

/// Returns how much of the file is free if all items in memory go there too. None without extstore.
pub(crate) fn free_bytes(info: &Info) -> Option<u64> {
    let told = |name: &str| info.count(&format!("{STATS}extstore_{name}"));
    let pages = told("pages_free").saturating_add(told("pages_used"));
    let page_bytes = told("limit_maxbytes").checked_div(pages)?;
    let free = told("pages_free").saturating_sub(SPARE_PAGES) * page_bytes;
    Some(free.saturating_sub(info.count("used_memory")))
}

/// Returns whether every key that `node` has from now on has its value. A proxy does not tell whether its servers use extstore.
pub(crate) fn remove_dead_keys(node: &Access, interrupt: &StopFlag) -> bool {
    let Ok(mut control) = Control::open(node) else {
        return false;
    };
    let (deadline, mut is_ordered) = (Instant::now() + PATIENCE, false);
    loop {
        let info = control.sampled_info().unwrap_or_default();
        if !info.has_field(&format!("{STATS}extstore_limit_maxbytes")) {
            return info.reports_memory();
        }
        if is_ordered && info.count(&format!("{STATS}lru_crawler_running")) == 0 {
            return true;
        }
        if !is_ordered {
            match control.ask::<()>(&["LRU_CRAWLER", "CRAWL"]) {
                Ok(()) => is_ordered = true,
                Err(error) if error.code() == Some("BUSY") => {}
                Err(_) => return false,
            }
        }
        if interrupt.wait(RETRY) || Instant::now() >= deadline {
            return false;
        }
    }
}
