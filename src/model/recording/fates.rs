//! What became of the keys of a repetition: their fates, the idle time at which they were evicted, and why reads missed them.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// What has become of a key that was written. Its number in [`FateRecord::fates`] is its place here, counted from 1.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fate {
    Present = 1,
    Evicted,
    Expired,
    Deleted,
    /// The key is missing, and the server has refused its last write.
    Refused,
    /// Nobody has looked for the key between its last use and the end of its TTL.
    EvictedOrExpired,
}

impl Fate {
    pub(super) const ALL: [Self; 6] = [
        Self::Present,
        Self::Evicted,
        Self::Expired,
        Self::Deleted,
        Self::Refused,
        Self::EvictedOrExpired,
    ];

    pub fn name(self) -> &'static str {
        match self {
            Self::Present => "present",
            Self::Evicted => "evicted",
            Self::Expired => "expired",
            Self::Deleted => "deleted",
            Self::Refused => "refused",
            Self::EvictedOrExpired => "evicted_or_expired",
        }
    }
}

/// Why a read has missed its key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MissCause {
    FirstUse,
    Evicted,
    /// The TTL has ended, even if the key was evicted before that.
    Expired,
    Deleted,
    Refused,
}

/// The fates of keys, the causes of misses and the eviction ages. Warm-ups count only for the fates.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct FateRecord {
    /// Sentences that say which figures are unknown, and why.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub gaps: Vec<String>,
    /// Sentences that say how exact the other figures are.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
    /// The figures of all keys together.
    pub all: GroupFates,
    /// Those of each survival group of the plan, followed by those of each key pattern of its traces.
    pub groups: Vec<GroupFates>,
    /// The fates in each range of `survival.by_insertion`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub by_insertion: Vec<FateCounts>,
    /// The fate of each key, encoded like `survival.last_access_ranks`: 1 present, 2 evicted, 3 expired, 4 deleted, 5 refused, 6 evicted
    /// or expired, and 0 for a key that was not written or not followed. Empty if the keys have no numbers.
    pub fates: String,
    /// For each key, 1 plus the time at which it has gone, in `time_unit_s` since the start of the repetition; 0 if that is unknown.
    pub gone_at: String,
    /// The unit of `gone_at` in seconds of the server's clock.
    pub time_unit_s: f64,
}

/// The fate of a key, and the time in seconds at which it has gone.
pub type KeyFate = (Option<Fate>, Option<f64>);

impl FateRecord {
    /// A record without figures.
    pub fn unknown(reason: &str) -> Self {
        Self {
            gaps: vec![format!(
                "What became of the keys is unknown, because {reason}."
            )],
            ..Self::default()
        }
    }

    /// `None` stands for all keys.
    pub(crate) fn of_group(&self, group: Option<usize>) -> Option<&GroupFates> {
        group.map_or(Some(&self.all), |group| self.groups.get(group))
    }
}

/// What became of a group of keys.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct GroupFates {
    /// The name of the survival group, or the key pattern.
    pub name: String,
    /// The followed keys by their fate after the last phase.
    pub keys: FateCounts,
    /// The misses of these keys by their cause.
    pub misses: MissCounts,
    /// Absent if the times of evictions are unknown.
    pub eviction_age: Option<EvictionAge>,
    /// The mean of the last TTLs that these keys have got; absent if they have got none.
    pub ttl_s: Option<f64>,
}

/// Numbers of keys by their fate.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FateCounts {
    /// Keys that are still there.
    pub present: u64,
    /// Keys that the server has evicted.
    pub evicted: u64,
    /// Keys that have stayed until the end of their TTL.
    pub expired: u64,
    /// Keys that a command has removed.
    pub deleted: u64,
    /// Missing keys whose last write the server has refused.
    pub refused: u64,
    /// Keys that are gone, although it is unknown whether they were evicted before their TTL ended.
    pub evicted_or_expired: u64,
    /// Keys that nobody has written. They count in no share.
    pub unwritten: u64,
}

impl FateCounts {
    pub fn of(&mut self, fate: Fate) -> &mut u64 {
        match fate {
            Fate::Present => &mut self.present,
            Fate::Evicted => &mut self.evicted,
            Fate::Expired => &mut self.expired,
            Fate::Deleted => &mut self.deleted,
            Fate::Refused => &mut self.refused,
            Fate::EvictedOrExpired => &mut self.evicted_or_expired,
        }
    }

    /// The keys that have a fate.
    pub fn total(mut self) -> u64 {
        let counts = Fate::ALL.map(|fate| *self.of(fate));
        counts.into_iter().fold(0, u64::saturating_add)
    }

    /// Returns `None` without keys, and if the share is unknown.
    pub fn share(mut self, fate: Fate) -> Option<f64> {
        let is_unknown =
            self.evicted_or_expired > 0 && matches!(fate, Fate::Evicted | Fate::Expired);
        let total = self.total();
        (total > 0 && !is_unknown).then(|| *self.of(fate) as f64 / total as f64)
    }

    pub fn add(&mut self, mut other: Self) {
        for fate in Fate::ALL {
            *self.of(fate) += *other.of(fate);
        }
        self.unwritten += other.unwritten;
    }
}

/// Numbers of misses by their cause.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct MissCounts {
    /// Misses of keys that nobody had written yet.
    pub first_use: u64,
    /// Misses of evicted keys that would otherwise have been there.
    pub evicted: u64,
    /// Misses of keys whose TTL had ended, even if they were evicted before that.
    pub expired: u64,
    /// Misses of deleted keys, even if they were evicted before that.
    pub deleted: u64,
    /// Misses of keys whose last write the server had refused.
    pub refused: u64,
}

impl MissCounts {
    const CAUSES: [MissCause; 5] = [
        MissCause::FirstUse,
        MissCause::Evicted,
        MissCause::Expired,
        MissCause::Deleted,
        MissCause::Refused,
    ];

    #[inline]
    pub fn of(&mut self, cause: MissCause) -> &mut u64 {
        match cause {
            MissCause::FirstUse => &mut self.first_use,
            MissCause::Evicted => &mut self.evicted,
            MissCause::Expired => &mut self.expired,
            MissCause::Deleted => &mut self.deleted,
            MissCause::Refused => &mut self.refused,
        }
    }

    pub fn total(mut self) -> u64 {
        let counts = Self::CAUSES.map(|cause| *self.of(cause));
        counts.into_iter().fold(0, u64::saturating_add)
    }

    /// Returns `None` without misses.
    pub fn share(mut self, cause: MissCause) -> Option<f64> {
        let total = self.total();
        (total > 0).then(|| *self.of(cause) as f64 / total as f64)
    }

    pub fn add(&mut self, mut other: Self) {
        for cause in Self::CAUSES {
            *self.of(cause) += *other.of(cause);
        }
    }
}

/// The Kaplan-Meier estimate of the idle time after which keys are evicted.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct EvictionAge {
    /// The idle times by which 1%, 2% and so on of the keys are evicted, as far as that was observed.
    pub percentiles_s: Vec<f64>,
    /// The longest idle time that enough keys have reached. All further percentiles are above it.
    pub observed_s: f64,
}

impl EvictionAge {
    pub(super) fn mean(all: &[&Self]) -> Self {
        let percentile_s = |percent| {
            let sum_s: Option<f64> = all.iter().map(|one| one.percentile_s(percent)).sum();
            Some(sum_s? / all.len() as f64)
        };
        let percentiles_s: Vec<f64> = (1..=100).map_while(percentile_s).collect();
        let next = percentiles_s.len();
        let known_s = all.iter().map(|one| {
            one.percentiles_s
                .get(next)
                .copied()
                .unwrap_or(one.observed_s)
        });
        Self {
            observed_s: known_s.sum::<f64>() / all.len() as f64,
            percentiles_s,
        }
    }

    /// Returns `None` if fewer keys than that were evicted within the observed time.
    pub fn percentile_s(&self, percent: u8) -> Option<f64> {
        self.percentiles_s
            .get(usize::from(percent.max(1)) - 1)
            .copied()
    }
}
