//! The slab classes of a memcached. Each evicts on its own, so one can be short of memory that others do not need.

use cachebench_model::plan::memcached_options::PAGE_BYTES;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The items that need chunks of the same size.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SlabClass {
    /// Its number in `stats slabs`.
    pub id: u8,
    /// The size of its chunks.
    pub chunk_bytes: u64,
    /// The memory of its pages.
    pub bytes: u64,
    /// The part of that in free chunks.
    pub free_bytes: u64,
    /// The items that it has evicted; absent without `stats items`.
    pub evicted: Option<u64>,
    /// The writes that it has refused for lack of memory.
    pub refused: u64,
    /// Its hits during the capture; 0 if unknown.
    pub hits: u64,
    /// The idle time of its oldest item in seconds.
    pub age_s: u64,
    /// The memory of its items that have been idle far longer than those of the class that loses the most.
    pub idle_bytes: u64,
}

/// The slab classes of one server.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Slabs {
    /// Empty without `stats slabs`.
    pub classes: Vec<SlabClass>,
    /// The time in which evictions and refusals were counted; absent if they are those since the start.
    pub seconds: Option<f64>,
    /// Whether `slab_automove` is on; absent without `stats settings`.
    pub moves_pages: Option<bool>,
}

/// A class that loses items, and the memory that others could give it.
#[derive(Debug, PartialEq)]
pub struct Starved<'a> {
    pub class: &'a SlabClass,
    pub free_bytes: u64,
    pub idle_bytes: u64,
}

impl SlabClass {
    fn per_byte(&self, amount: u64) -> f64 {
        amount as f64 / self.bytes.max(1) as f64
    }

    pub fn lost(&self) -> u64 {
        self.evicted.unwrap_or(0).saturating_add(self.refused)
    }

    /// From which idle time an item of another class is clearly worth less than those that this one evicts. Ages are whole seconds.
    pub fn far_older_s(&self) -> f64 {
        4.0 * (self.age_s as f64 + 1.0)
    }
}

impl Slabs {
    pub fn sum(&self, figure: impl Fn(&SlabClass) -> u64) -> u64 {
        self.classes.iter().map(figure).fold(0, u64::saturating_add)
    }

    /// The class that has lost the most items for its size, among those that are still full.
    pub fn neediest(&self) -> Option<&SlabClass> {
        self.classes
            .iter()
            .filter(|class| class.lost() > 0 && class.free_bytes < PAGE_BYTES)
            .max_by(|a, b| {
                a.per_byte(a.lost().saturating_mul(a.chunk_bytes))
                    .total_cmp(&b.per_byte(b.lost().saturating_mul(b.chunk_bytes)))
            })
    }

    /// Present if the others could spare a tenth of all memory.
    pub fn starved(&self) -> Option<Starved<'_>> {
        let class = self.neediest()?;
        // Memory moves in whole pages, and each class keeps one.
        let spare = |bytes: &dyn Fn(&SlabClass) -> u64| {
            self.sum(|other| {
                u64::from(other.id != class.id)
                    * (bytes(other).min(other.bytes.saturating_sub(PAGE_BYTES)) / PAGE_BYTES
                        * PAGE_BYTES)
            })
        };
        // Pages that get more hits where they are would be worth less in that class.
        let idle = |other: &SlabClass| {
            other.idle_bytes * u64::from(other.per_byte(other.hits) <= class.per_byte(class.hits))
        };
        let (free_bytes, all) = (
            spare(&|other| other.free_bytes),
            spare(&|other| other.free_bytes.saturating_add(idle(other))),
        );
        (all > self.sum(|any| any.bytes) / 10).then_some(Starved {
            class,
            free_bytes,
            idle_bytes: all - free_bytes,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_class_starves_only_if_others_can_spare_whole_pages() {
        let spare = |evicted, [pages, free, idle]: [u64; 3]| {
            let classes = vec![
                SlabClass {
                    id: 1,
                    bytes: pages << 20,
                    free_bytes: free << 20,
                    idle_bytes: idle << 20,
                    ..SlabClass::default()
                },
                SlabClass {
                    id: 2,
                    bytes: 2 << 20,
                    evicted: Some(evicted),
                    ..SlabClass::default()
                },
            ];
            Slabs {
                classes,
                ..Slabs::default()
            }
            .starved()
            .map(|one| (one.class.id, one.free_bytes >> 20, one.idle_bytes >> 20))
        };
        assert_eq!(spare(9, [60, 20, 30]), Some((2, 20, 30)));
        assert_eq!(spare(0, [60, 20, 30]), None);
        assert_eq!(spare(9, [60, 2, 2]), None);
        assert_eq!(spare(9, [1, 1, 0]), None);
    }

    #[test]
    fn a_small_class_starves_beside_one_that_evicts_more_unless_that_gets_the_hits() {
        let starved = |hits| {
            let class = |id, pages: u64, evicted| SlabClass {
                id,
                chunk_bytes: 1000,
                bytes: pages << 20,
                evicted: Some(evicted),
                ..SlabClass::default()
            };
            let classes = vec![
                SlabClass {
                    hits,
                    idle_bytes: 20 << 20,
                    ..class(1, 32, 30_000)
                },
                class(2, 1, 8000),
            ];
            Slabs {
                classes,
                ..Slabs::default()
            }
            .starved()
            .map(|one| one.class.id)
        };
        assert_eq!([0, 5000].map(starved), [Some(2), None]);
    }
}
