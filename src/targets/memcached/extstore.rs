//! Makes a memcached forget the keys whose values it has lost.
//!
//! When the file of extstore is full, memcached drops values and leaves their headers in memory, so that the keys seem to exist. A
//! read shows the truth, but it needs memory, for which the server may drop further values. Its crawler needs none.

use std::time::{Duration, Instant};

use crate::loadgen::memcached::STATS;
use crate::loadgen::{Access, StopFlag};
use crate::targets::admin_connection::Control;

const PATIENCE: Duration = Duration::from_secs(60);
const RETRY: Duration = Duration::from_millis(20);

/// Returns whether every key that `node` has from now on has its value. A proxy does not tell whether its servers use extstore.
pub(in crate::targets) fn remove_dead_keys(node: &Access, interrupt: &StopFlag) -> bool {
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
