//! What the replay of a warm server's log leaves open about the hit ratio.
//!
//! The log shows which keys the recorded server had at its start, but not which ones a cache of another size or policy would have had.
//! So the first lookup of each key may hit or miss there.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::counts::Merge;
use super::records::{Reads, Repetition, VariantRecord};
use crate::stats::format;

/// A wider range decides nothing. Its middle is then off by more than the 2 to 3 points that `tests/applications/` allows a replay.
const WIDTH_MAX: f64 = 0.05;

/// The replay of a log that began on a server with keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct WarmStart {
    /// The lookups on the recorded server.
    pub recorded: Reads,
    /// Whether replies show these outcomes. Otherwise they are inferred.
    pub has_replies: bool,
    /// What the replay found at the lookups that the log leaves open.
    pub open: OpenLookups,
}

/// The lookups of a replay that could also have had the opposite outcome.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct OpenLookups {
    /// The first lookup of each key.
    pub first: Reads,
    /// Later hits of keys that are only assumed to exist, and misses of keys that are only assumed not to.
    pub assumed: Reads,
    /// The same for key patterns of which the log shows nothing to base an assumption on.
    pub guessed: Reads,
}

impl OpenLookups {
    /// Combines each count with that of `other`.
    pub fn zip(self, other: Self, with: impl Fn(u64, u64) -> u64) -> Self {
        let zip = |own: Reads, other: Reads| Reads {
            hits: with(own.hits, other.hits),
            misses: with(own.misses, other.misses),
        };
        Self {
            first: zip(self.first, other.first),
            assumed: zip(self.assumed, other.assumed),
            guessed: zip(self.guessed, other.guessed),
        }
    }
}

/// The processes have shared the replay of one log.
impl Merge for WarmStart {
    fn merged(self, other: Self) -> Self {
        Self {
            recorded: self.recorded,
            has_replies: self.has_replies,
            open: self.open.zip(other.open, u64::saturating_add),
        }
    }
}

/// Hit ratios, from 0 to 1.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct HitRange {
    pub low: f64,
    pub high: f64,
}

impl HitRange {
    fn around(all: Reads, open: Reads) -> Option<Self> {
        let lookups = all.hits.saturating_add(all.misses);
        let ratio = |hits: u64| hits.min(lookups) as f64 / lookups as f64;
        (lookups > 0).then(|| Self {
            low: ratio(all.hits.saturating_sub(open.hits)),
            high: ratio(all.hits.saturating_add(open.misses)),
        })
    }

    pub fn is_wide(self) -> bool {
        self.high - self.low > WIDTH_MAX
    }

    /// Whether the replay's own figure may decide a goal inside the range. From 98% to 99.5% is narrow, but the misses differ fourfold.
    pub fn is_precise(self) -> bool {
        !self.is_wide() && 1.0 - self.low <= 2.0 * (1.0 - self.high)
    }

    pub fn union(self, other: Self) -> Self {
        Self {
            low: self.low.min(other.low),
            high: self.high.max(other.high),
        }
    }

    pub fn text(self) -> String {
        let [low, high] = [self.low, self.high].map(format::percent);
        format!("{low} to {high}")
    }
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub struct HitRanges {
    /// What first lookups and guesses leave open.
    pub deciding: HitRange,
    /// With the assumed outcomes too, which only replies can settle.
    pub whole: HitRange,
}

impl VariantRecord {
    /// The ranges of the hit ratio in the phases whose names are `counted`; none unless one of them replays a warm server's log.
    pub fn hit_ranges(&self, counted: impl Fn(&str) -> bool) -> Option<HitRanges> {
        let (mut all, mut open, mut assumed) = (Reads::default(), None, Reads::default());
        for repetition in &self.repetitions {
            for phase in repetition
                .phases
                .iter()
                .filter(|phase| counted(&phase.name))
            {
                let (hits, misses) = (phase.hits, phase.misses);
                all = all.merged(Reads { hits, misses });
                if let Some(start) = phase.warm_start {
                    let first = within(start.open.first, keys_max(repetition));
                    open = open.merged(Some(first.merged(start.open.guessed)));
                    assumed = assumed.merged(start.open.assumed);
                }
            }
        }
        Some(HitRanges {
            deciding: HitRange::around(all, open?)?,
            whole: HitRange::around(all, open?.merged(assumed))?,
        })
    }
}

/// Whatever its policy, a cache hits no more `first` lookups than it has had `keys` at the start.
fn within(first: Reads, keys: Option<u64>) -> Reads {
    let keys = keys.unwrap_or(u64::MAX);
    Reads {
        hits: first.hits.min(keys),
        misses: first.misses.min(keys.saturating_sub(first.hits)),
    }
}

/// About how many keys fit into the cache; none if its size is in bytes and it was never full.
fn keys_max(repetition: &Repetition) -> Option<u64> {
    let full = repetition.samples.iter().filter(|one| one.evicted_keys > 0);
    let keys = full.map(|sample| {
        // Keys that have expired since the cache was full have left free memory.
        let scale = match sample.expired_keys {
            0 => 1.0,
            _ => repetition.maxmemory_bytes as f64 / sample.used_memory_bytes.max(1) as f64,
        };
        (sample.keys.max(1) as f64 * scale.max(1.0)) as u64
    });
    repetition.capacity_keys.or(keys.max())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_small_cache_leaves_fewer_first_lookups_open() {
        let reads = |hits, misses| Reads { hits, misses };
        let range = |keys| HitRange::around(reads(600, 400), within(reads(10, 290), keys)).unwrap();
        assert_eq!((range(None).low, range(None).high), (0.59, 0.89));
        assert_eq!((range(Some(30)).low, range(Some(30)).high), (0.59, 0.62));
        assert!(range(None).is_wide() && range(Some(30)).is_precise());
    }

    #[test]
    fn a_narrow_range_of_few_misses_is_not_precise() {
        let range = HitRange {
            low: 0.98,
            high: 0.995,
        };
        assert!(!range.is_wide() && !range.is_precise());
    }
}
