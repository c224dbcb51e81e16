//! The order in which one slab class of memcached evicts. An item enters HOT and leaves from COLD; its second read takes it to WARM.

use std::collections::BTreeMap;

use super::by_key::ByKey;

const HOT: usize = 0;
const WARM: usize = 1;
const COLD: usize = 2;

#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub(super) struct Item {
    place: u64,
    used_s: u32,
    queue: u8,
    is_fetched: bool,
    is_active: bool,
}

/// When items leave HOT or WARM.
#[derive(Debug, Clone, Copy)]
pub(super) struct Limit {
    /// Of the items of the class.
    pub(super) percent: f64,
    /// Of the age of the last item in COLD.
    pub(super) age_factor: f64,
}

pub(super) struct SegmentedLru {
    /// The keys of each queue by their place, oldest first.
    queues: [BTreeMap<u64, u32>; 3],
    limits: [Limit; 2],
    places: u64,
}

impl SegmentedLru {
    pub(super) fn new(limits: [Limit; 2]) -> Self {
        Self {
            queues: Default::default(),
            limits,
            places: 0,
        }
    }

    pub(super) fn insert(&mut self, items: &mut ByKey<Item>, key: u32, now_s: u32) {
        items.set(
            key,
            Item {
                used_s: now_s,
                ..Item::default()
            },
        );
        self.move_to(HOT, items, key);
        self.maintain(items, now_s);
    }

    pub(super) fn remove(&mut self, item: Item) {
        self.queues[usize::from(item.queue)].remove(&item.place);
    }

    pub(super) fn read(&mut self, items: &mut ByKey<Item>, key: u32, now_s: u32) {
        let mut item = items.get(key);
        if std::mem::replace(&mut item.is_fetched, true) && !item.is_active {
            (item.is_active, item.used_s) = (true, now_s);
        }
        items.set(key, item);
        if item.is_active && usize::from(item.queue) == COLD {
            self.move_to(WARM, items, key);
        }
        self.maintain(items, now_s);
    }

    pub(super) fn victim(&self) -> Option<u32> {
        [COLD, HOT, WARM]
            .into_iter()
            .find_map(|queue| self.last(queue))
    }

    fn last(&self, queue: usize) -> Option<u32> {
        self.queues[queue].first_key_value().map(|(_, key)| *key)
    }

    /// Does at once what a thread of memcached does in the background.
    fn maintain(&mut self, items: &mut ByKey<Item>, now_s: u32) {
        let all = self.queues.iter().map(BTreeMap::len).sum::<usize>() as f64;
        let age_s = |item: Item| f64::from(now_s.saturating_sub(item.used_s));
        for (queue, limit) in [HOT, WARM].into_iter().zip(self.limits) {
            while let Some(key) = self.last(queue) {
                let cold_age_s = self.last(COLD).map_or(0.0, |key| age_s(items.get(key)));
                let is_over = self.queues[queue].len() as f64 > all * limit.percent / 100.0
                    || age_s(items.get(key)) > cold_age_s * limit.age_factor;
                match (items.get(key).is_active, is_over) {
                    (true, _) => self.move_to(WARM, items, key),
                    (false, true) => self.move_to(COLD, items, key),
                    (false, false) => break,
                }
            }
        }
    }

    fn move_to(&mut self, queue: usize, items: &mut ByKey<Item>, key: u32) {
        let item = items.get(key);
        self.remove(item);
        self.places += 1;
        self.queues[queue].insert(self.places, key);
        items.set(
            key,
            Item {
                place: self.places,
                queue: queue as u8,
                is_active: false,
                ..item
            },
        );
    }
}
