//! Reads the pages and slab classes of a memcached from its statistics.

use crate::admin_connection::Info;
use cachebench_loadgen::allowance::{SlabClass, Slabs, Stranding};
use cachebench_loadgen::memcached::{SETTINGS, SLABS, STATS};
use cachebench_model::plan::Plan;
use cachebench_model::plan::memcached_options::{PAGE_BYTES, chunk_sizes, item_overhead_bytes};
use cachebench_traffic::{KeyNames, ValueGenerator};

/// The number of keys from which the sizes of a workload's items are estimated.
const KEYS_SAMPLED: u64 = 1024;
/// The part of the free pages that a run may strand, as a divisor. It is the same tenth as the margin for other clients.
const STRANDED_PART: u64 = 10;
/// Values of one size must run on a small server too. Their names differ in length, so they can fall into two classes.
const STRANDED_PAGES_MIN: u64 = 2;
/// A lease has two chunks while it is renewed.
const LEASE_CHUNKS: u64 = 2;

/// Returns the lengths of key and value together for some keys of `plan`, in ascending order.
pub(crate) fn sampled_sizes(plan: &Plan) -> Vec<u64> {
    let (names, count) = (KeyNames::new(&plan.keys), plan.keys.count);
    let values = ValueGenerator::of(&plan.keys, &plan.values, plan.seed);
    let sampled = count.min(KEYS_SAMPLED);
    let keys = (0..sampled)
        .map(|place| (u128::from(place) * u128::from(count) / u128::from(sampled)) as u64);
    let mut sizes: Vec<u64> = keys
        .map(|key| (names.length(key) + values.length(key)) as u64)
        .collect();
    sizes.sort_unstable();
    sizes
}

/// Returns the number of pages that the server has given to its slab classes, if it tells.
pub(crate) fn used_pages(info: &Info) -> Option<u64> {
    let bytes: u64 = info.text(&format!("{SLABS}total_malloced")).parse().ok()?;
    let unassigned = info.count(&format!("{STATS}slab_global_page_pool"));
    Some(bytes.div_ceil(PAGE_BYTES).saturating_sub(unassigned))
}

/// Returns the memory of a memcached: its pages, with what the chunks leave unused, and its hash table.
pub(crate) fn memory_bytes(info: &Info) -> Option<u64> {
    Some(used_pages(info)? * PAGE_BYTES + info.count(&format!("{STATS}hash_bytes")))
}

/// Returns the free memory, or none if the server is no memcached or does not report its slabs.
pub(crate) fn free(info: &Info) -> Option<Slabs> {
    let used_pages = used_pages(info)?;
    let setting = |name: &str| info.text(&format!("{SETTINGS}{name}"));
    let number = |name: &str| setting(name).parse::<f64>().ok();
    let factor = number("growth_factor")?;
    let largest = number("slab_chunk_max").map_or(PAGE_BYTES, |bytes| bytes as u64);
    let largest = largest.clamp(1, PAGE_BYTES);
    // `stats slabs` lists only the classes that have a page.
    let sizes = chunk_sizes(number("chunk_size")? as u32, factor, largest);
    let class = |(number, computed): (usize, u64)| {
        let told = |name: &str| {
            info.text(&format!("{SLABS}{number}_{name}"))
                .parse::<u32>()
                .ok()
        };
        SlabClass {
            chunk_bytes: told("chunk_size").map_or(computed, u64::from),
            free_chunks: told("free_chunks").map_or(0, u64::from),
            pages: told("total_pages").map_or(0, u64::from),
        }
    };
    let free_pages = (info.count("maxmemory") / PAGE_BYTES).saturating_sub(used_pages);
    let is_unused =
        |index: &u32| info.count(&format!("{SLABS}{}_used_chunks", index + 1)) <= LEASE_CHUNKS;
    let mut slabs = Slabs {
        free_pages,
        classes: (1..).zip(sizes).map(class).collect(),
        overhead_bytes: item_overhead_bytes(setting("cas_enabled") != "no"),
        stranding: Stranding {
            unused_classes: (0..u64::BITS)
                .filter(is_unused)
                .map(|index| 1_u64 << index)
                .sum(),
            kept_by_class: match setting("slab_reassign") {
                "no" => u64::MAX,
                _ => 1,
            },
            before: 0,
            allowed: (free_pages / STRANDED_PART).max(STRANDED_PAGES_MIN),
        },
    };
    slabs.stranding.before = slabs.stranded();
    Some(slabs)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The figures are those of memcached 1.6.18 with `-m 7`.
    #[test]
    fn as_many_items_fit_as_in_the_real_server() {
        let empty = "maxmemory:7340032\nmemcached_settings_growth_factor:1.25\nmemcached_settings_chunk_size:48\n\
            memcached_settings_slab_chunk_max:524288\n";
        let fitting = |more: &str, bytes| {
            let slabs = free(&Info::parse(&format!("{empty}{more}"))).unwrap();
            let before = std::iter::repeat_n(0, slabs.chunks_of(bytes).0);
            let fit =
                |items: &u64| slabs.pages_for(before.clone().chain([*items])) <= slabs.free_pages;
            (0..).take_while(fit).last()
        };
        let new = "memcached_slabs_total_malloced:0";
        assert_eq!(
            [1008, 808].map(|bytes| fitting(new, bytes)),
            [Some(6195), Some(7770)]
        );
        let emptied = "memcached_slabs_total_malloced:7340032\nmemcached_slabs_12_chunk_size:1184\nmemcached_slabs_12_free_chunks:6000";
        assert_eq!(
            [1008, 3000].map(|bytes| fitting(emptied, bytes)),
            [Some(6000), Some(0)]
        );
    }
}
