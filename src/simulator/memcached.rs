//! The memory of a simulated memcached. A slab class takes pages while there are any, and then evicts only its own items.

use eviction::table::TunedPolicy;

use super::by_key::ByKey;
use super::counts::Counts;
use super::segmented_lru::{Item, Limit, SegmentedLru};
use super::setting::{CacheSetting, CacheSize, Policy};
use cachebench_model::plan::Plan;
use cachebench_model::plan::memcached_options::{
    PAGE_BYTES, chunk_sizes, closest_pages, is_extended, item_overhead_bytes,
};
use cachebench_support::lists::applying;
use cachebench_workload::{self as workload};

/// The extended options that are followed, with their defaults: the share and the age of HOT, and of WARM.
const LIMITS: [[(&str, f64); 2]; 2] = [
    [("hot_lru_pct", 20.0), ("hot_max_factor", 0.2)],
    [("warm_lru_pct", 40.0), ("warm_max_factor", 2.0)],
];
const AUTOMOVE: &str = "slab_automove";

pub(super) struct Slabs {
    classes: Vec<Class>,
    free_pages: u64,
    /// The share of the keys that are simulated, which is the part of a page that one has here.
    share: f64,
    overhead_bytes: u64,
    item_bytes_max: u64,
    evicts: bool,
    items: ByKey<Item>,
    /// The class of each item, and the number of its chunks.
    chunks: ByKey<(u8, u16)>,
}

struct Class {
    chunk_bytes: u64,
    pages: u64,
    free_chunks: f64,
    order: SegmentedLru,
}

pub(super) enum Room {
    Free,
    AfterEvicting(u32),
    None,
}

/// Whether a cache stands for the memcached of `plan`. Its own way to evict has the name `lru`.
pub(super) fn is_memcached(plan: &Plan, setting: CacheSetting) -> bool {
    plan.is_on_memcached()
        && setting.size.server().is_none()
        && matches!(
            setting.policy,
            Policy::Eviction(TunedPolicy::LRU | TunedPolicy::NO_EVICTION)
        )
}

/// Returns memcached's overhead per item, or `None` for another server or a capacity in keys. It applies under every eviction policy,
/// because otherwise some policies would seem to need less memory for the same items.
pub(super) fn header_bytes(plan: &Plan, size: CacheSize) -> Option<u64> {
    let is_counted =
        plan.is_on_memcached() && matches!(size, CacheSize::Bytes { server: None, .. });
    is_counted.then(|| item_overhead_bytes(!is_on(plan, "disable-cas")))
}

fn is_on(plan: &Plan, name: &str) -> bool {
    matches!(plan.directive(name), Some("yes" | "true" | "on"))
}

impl Slabs {
    /// The size in `setting` is that of one server for this `share` of the keys.
    pub(super) fn of(plan: &Plan, setting: CacheSetting, share: f64) -> Option<Box<Self>> {
        let option = |name: &str| plan.directive(name);
        let number = |(name, default): (&str, f64)| {
            option(name)
                .and_then(|text| text.parse().ok())
                .unwrap_or(default)
        };
        let is_on = |name| is_on(plan, name);
        let limits = LIMITS.map(|[percent, age]| Limit {
            percent: number(percent),
            age_factor: number(age),
        });
        let class = |chunk_bytes| Class {
            chunk_bytes,
            pages: 0,
            free_chunks: 0.0,
            order: SegmentedLru::new(limits),
        };
        let (classes, free_pages) = match setting.size {
            _ if !is_memcached(plan, setting) => return None,
            CacheSize::Unlimited => return None,
            CacheSize::Keys(keys) => (
                vec![Class {
                    pages: 1,
                    free_chunks: keys as f64,
                    ..class(u64::MAX)
                }],
                0,
            ),
            CacheSize::Bytes { bytes, .. } => {
                let least = number(("slab-min-size", 48.0)) as u32;
                let sizes =
                    chunk_sizes(least, number(("slab-growth-factor", 1.25)), PAGE_BYTES / 2);
                (
                    sizes.into_iter().map(class).collect(),
                    closest_pages((bytes as f64 / share) as u64),
                )
            }
        };
        Some(Box::new(Self {
            classes,
            free_pages,
            share,
            overhead_bytes: item_overhead_bytes(!is_on("disable-cas")),
            item_bytes_max: option("max-item-size")
                .and_then(|text| workload::bytes(text).ok())
                .unwrap_or(PAGE_BYTES),
            evicts: !is_on("disable-evictions") && !setting.policy.is_of_redis(),
            items: ByKey::default(),
            chunks: ByKey::default(),
        }))
    }

    fn chunks_of(&self, bytes: u32) -> (usize, u16) {
        let item = u64::from(bytes) + self.overhead_bytes;
        let class = (self.classes.partition_point(|one| one.chunk_bytes < item))
            .min(self.classes.len() - 1);
        (class, item.div_ceil(self.classes[class].chunk_bytes) as u16)
    }

    /// Takes pages for a name and a value of `bytes` together, and says what else they need.
    pub(super) fn room_for(&mut self, bytes: u32) -> Room {
        if u64::from(bytes) + self.overhead_bytes > self.item_bytes_max {
            return Room::None;
        }
        let (class, chunks) = self.chunks_of(bytes);
        let class = &mut self.classes[class];
        while class.free_chunks < f64::from(chunks) {
            // A class gets its first page even beyond the limit.
            if self.free_pages == 0 && class.pages > 0 {
                return class
                    .order
                    .victim()
                    .filter(|_| self.evicts)
                    .map_or(Room::None, Room::AfterEvicting);
            }
            self.free_pages = self.free_pages.saturating_sub(1);
            class.pages += 1;
            class.free_chunks += (PAGE_BYTES / class.chunk_bytes) as f64 * self.share;
        }
        Room::Free
    }

    pub(super) fn insert(&mut self, key: u32, bytes: u32, now_ms: u64) {
        let (class, chunks) = self.chunks_of(bytes);
        self.chunks.set(key, (class as u8, chunks));
        let class = &mut self.classes[class];
        class.free_chunks -= f64::from(chunks);
        class
            .order
            .insert(&mut self.items, key, (now_ms / 1000) as u32);
    }

    pub(super) fn read(&mut self, key: u32, now_ms: u64) {
        let class = &mut self.classes[usize::from(self.chunks.get(key).0)];
        class
            .order
            .read(&mut self.items, key, (now_ms / 1000) as u32);
    }

    pub(super) fn remove(&mut self, key: u32) {
        let (class, chunks) = self.chunks.get(key);
        let class = &mut self.classes[usize::from(class)];
        class.free_chunks += f64::from(chunks);
        class.order.remove(self.items.get(key));
    }

    /// Returns what is not modelled and has a part in these `counts`.
    pub(super) fn unmodelled(&self, plan: &Plan, counts: Counts) -> Vec<String> {
        let was_full = counts.evicted + counts.rejected > 0;
        let classes = self.classes.iter().filter(|one| one.pages > 0);
        let moves_pages = plan.directive(AUTOMOVE) != Some("0")
            && classes.clone().count() > 1
            && classes.clone().any(|one| one.pages > 2);
        let parts = [
            (
                was_full && moves_pages,
                "the moving of pages between slab classes (`slab_automove`)",
            ),
            (
                was_full && counts.expired > 0,
                "the memory of expired items until the crawler finds them",
            ),
            (
                was_full && self.classes.len() == 1,
                "slab classes, since the capacity is a number of keys",
            ),
            (
                was_full && classes.clone().any(|one| one.chunk_bytes == PAGE_BYTES / 2),
                "the smaller chunks of items above 512 KiB",
            ),
        ];
        let is_followed = |name: &str| {
            name == AUTOMOVE
                || LIMITS
                    .as_flattened()
                    .iter()
                    .any(|(known, _)| *known == name)
        };
        let options = plan.directives.iter().map(|one| one.name.as_str());
        let options = options.filter(|name| {
            was_full && (is_extended(name) || *name == "extended") && !is_followed(name)
        });
        let parts = applying(parts).into_iter().map(str::to_owned);
        parts
            .chain(options.map(|name| format!("the option `{name}`")))
            .collect()
    }
}
