//! What `cachebench capture --watch` stores: how a fixed slice of the keys has changed from one poll to the next.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The polls of `cachebench capture --watch`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Watch {
    /// The patterns of key names, to which the polls refer by index.
    pub patterns: Vec<String>,
    /// A restart or a failover changes the slice, so it begins a new segment.
    pub segments: Vec<Segment>,
    /// The memory that the masters have allocated for the latency statistics of cachebench's own commands.
    #[serde(default)]
    pub own_bytes: u64,
}

/// Successive polls of the same slice.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Segment {
    /// The share of all keys that is in the slice; 0 if only the server's counters were read.
    pub share: f64,
    /// What has shown the accesses to the keys.
    pub accesses: AccessSource,
    /// In the first poll, `stored` has all keys of the slice.
    pub polls: Vec<Poll>,
}

/// What shows the accesses to a key that stays on the server.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum AccessSource {
    /// OBJECT IDLETIME.
    IdleTime,
    /// OBJECT FREQ.
    LfuCounter,
    /// Nothing shows all of them.
    #[default]
    Unknown,
}

/// What has changed since the previous poll. A key is a hash of its name, with a random secret that is not stored.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Poll {
    /// Seconds since the Unix epoch.
    pub at_s: f64,
    /// The lookups of all keys, without those of cachebench; absent if unknown.
    pub lookups: Option<Lookups>,
    /// The memory of all keys on all masters; 0 if unknown.
    pub dataset_bytes: u64,
    /// The evictions that all masters have counted; 0 if unknown.
    pub evictions: u64,
    /// The commands that they have refused for lack of memory; 0 if unknown.
    #[serde(default)]
    pub refused_writes: u64,
    /// The keys that were not there before.
    pub stored: Vec<KeyState>,
    /// The keys that were accessed.
    pub accessed: Vec<Access>,
    /// The keys that were accessed, and have another size or expiry time now.
    pub rewritten: Vec<KeyState>,
    /// The keys that are gone, and whose removal the server's count of evictions explains.
    pub evicted: Vec<u32>,
    /// The keys whose TTL has ended.
    pub expired: Vec<u32>,
    /// All other keys that are gone.
    pub deleted: Vec<u32>,
}

/// The lookups that the servers have counted in some time.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Lookups {
    /// The length of that time.
    pub seconds: f64,
    /// From `keyspace_hits`.
    pub hits: f64,
    /// From `keyspace_misses`.
    pub misses: f64,
    /// The new keys that were not deleted again: the evicted and the expired ones, plus the growth of all keys.
    #[serde(default)]
    pub stored: f64,
}

/// A key, the seconds since its last access, and the estimated number of its accesses.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Access(pub u32, pub u32, pub u8);

/// The access to a key, the index of its pattern, its memory in bytes, and its remaining TTL in milliseconds or 0 without one.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct KeyState(pub Access, pub u8, pub u32, pub u32);

impl Lookups {
    pub fn count(self) -> f64 {
        self.hits + self.misses
    }

    pub fn hit_ratio(self) -> Option<f64> {
        (self.count() > 0.0).then(|| (self.hits / self.count()).clamp(0.0, 1.0))
    }

    pub fn of<'a>(polls: impl IntoIterator<Item = &'a Poll>) -> Self {
        let counted = polls.into_iter().filter_map(|poll| poll.lookups);
        counted.fold(Self::default(), |sum, more| Self {
            seconds: sum.seconds + more.seconds,
            hits: sum.hits + more.hits,
            misses: sum.misses + more.misses,
            stored: sum.stored + more.stored,
        })
    }
}

impl Poll {
    /// Whether the server has evicted since the previous poll, in the slice or elsewhere.
    pub(crate) fn has_evictions(&self) -> bool {
        self.evictions > 0 || !self.evicted.is_empty()
    }

    /// About the memory that it takes.
    pub fn memory_bytes(&self) -> usize {
        let removed = self.evicted.len() + self.expired.len() + self.deleted.len();
        size_of::<Self>()
            + size_of::<KeyState>() * (self.stored.len() + self.rewritten.len())
            + size_of::<Access>() * self.accessed.len()
            + size_of::<u32>() * removed
    }

    /// Keeps the keys up to `last`, which are a random part of the slice, and frees all spare memory.
    pub fn keep_up_to(&mut self, last: u32) {
        fn keep<T: Copy>(all: &mut Vec<T>, is_kept: impl Fn(&T) -> bool) {
            all.retain(is_kept);
            *all = all.to_vec();
        }
        keep(&mut self.accessed, |Access(key, ..)| *key <= last);
        for states in [&mut self.stored, &mut self.rewritten] {
            keep(states, |KeyState(Access(key, ..), ..)| *key <= last);
        }
        for keys in [&mut self.evicted, &mut self.expired, &mut self.deleted] {
            keep(keys, |key| *key <= last);
        }
    }
}

impl Segment {
    /// Drops a random half of the keys: those in the upper half of the hashes that are in use.
    pub fn halve(&mut self) {
        let stored = self.polls.iter().flat_map(|poll| &poll.stored);
        let largest = stored
            .map(|KeyState(Access(key, ..), ..)| *key)
            .max()
            .unwrap_or(0);
        let last = u32::MAX.unbounded_shr(largest.leading_zeros() + 1);
        self.polls.iter_mut().for_each(|poll| poll.keep_up_to(last));
        self.share /= 2.0;
    }

    pub fn seconds(&self) -> f64 {
        let ends = self.polls.first().zip(self.polls.last());
        ends.map_or(0.0, |(first, last)| last.at_s - first.at_s)
    }
}

impl Watch {
    pub fn polls(&self) -> impl Iterator<Item = &Poll> + Clone {
        self.segments.iter().flat_map(|segment| &segment.polls)
    }

    /// Such a server evicts nothing although it is full, and the keys that it would store stay unseen.
    pub fn has_refused_writes(&self) -> bool {
        self.polls().any(|poll| poll.refused_writes > 0)
    }

    pub fn seconds(&self) -> f64 {
        self.segments.iter().map(Segment::seconds).sum()
    }

    /// Divides the time into at most `count` periods. Returns the lookups of each, after the seconds from the start to its middle.
    pub fn periods(&self, count: usize) -> Vec<(f64, Lookups)> {
        let polls = Vec::from_iter(self.polls());
        let Some((first, last)) = polls.first().zip(polls.last()) else {
            return Vec::new();
        };
        let length_s = (last.at_s - first.at_s) / count as f64;
        let period = |poll: &Poll| {
            ((poll.at_s - first.at_s) / length_s)
                .ceil()
                .min(count as f64)
        };
        (polls[1..].chunk_by(|a, b| period(a) == period(b)))
            .map(|polls| {
                (
                    (period(polls[0]) - 0.5) * length_s,
                    Lookups::of(polls.iter().copied()),
                )
            })
            .collect()
    }
}
