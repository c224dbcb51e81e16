//! Finds the number of pages with which memcached comes closest to the wanted number of keys.

use super::{Calibration, Trial};
use crate::TargetError;
use crate::memcached::slabs::used_pages;
use crate::memory_overhead::MemoryOverhead;
use cachebench_model::plan::memcached_options::{PAGE_BYTES, PAGES_MIN};

/// The first estimate is right within a page for each size class, so few trials follow.
const TRIALS: usize = 6;

impl Trial<'_> {
    /// `count` is the number of keys that the workload has.
    pub(super) fn calibrate_pages(
        &self,
        wanted: u64,
        count: u64,
    ) -> Result<Calibration, TargetError> {
        let mut server = self.start(0)?;
        self.write(&mut server, wanted.min(count), false)?;
        let info = server.control().info()?;
        drop(server);
        let pages_per_key = used_pages(&info).unwrap_or(1) as f64 / info.keys().max(1) as f64;
        let mut pages = ((pages_per_key * wanted as f64).round() as u64).max(PAGES_MIN);
        if wanted >= count {
            return Ok(Calibration {
                maxmemory_bytes: pages * PAGE_BYTES,
                fitting_keys: wanted,
                is_full: false,
                besides: MemoryOverhead::default(),
            });
        }
        let mut best = self.with_pages(pages, wanted)?;
        let mut tried = vec![pages];
        let mut last = best;
        while tried.len() < TRIALS {
            let step = (wanted as f64 - last.fitting_keys as f64) * pages as f64
                / last.fitting_keys.max(1) as f64;
            pages = pages
                .saturating_add_signed(step.round() as i64)
                .max(PAGES_MIN);
            if tried.contains(&pages) {
                break;
            }
            tried.push(pages);
            last = self.with_pages(pages, wanted)?;
            // Below one page for each size class in use, a lower limit changes nothing.
            if last.off(wanted) <= best.off(wanted) {
                best = last;
            }
        }
        Ok(best)
    }

    fn with_pages(&self, pages: u64, wanted: u64) -> Result<Calibration, TargetError> {
        Ok(Calibration {
            // The limit of memcached is only for its items.
            besides: MemoryOverhead::default(),
            ..self.count_remaining_keys(pages * PAGE_BYTES, wanted)?
        })
    }
}
