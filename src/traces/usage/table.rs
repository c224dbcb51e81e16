//! The table by key pattern, as reports show it and as it is stored beside a recording.

use std::cmp::Reverse;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::key_pattern::printable_name;
use cachebench_model::reactions::Learned;
use cachebench_model::usage::{NO_KEY, PatternUsage, Usage};

/// The version of the data model.
const SCHEMA: &str = "cachebench.key_patterns/1";

/// What an application does with the keys of each pattern, according to a trace or a log of MONITOR.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct KeyTable {
    /// `cachebench.key_patterns/1`.
    pub schema: String,
    /// The path of the trace.
    pub file: String,
    /// Whether the trace has replies and round trips. For a log of MONITOR, hits are inferred from the writes that follow.
    pub has_replies: bool,
    /// Whether the figures cover only the first commands of the trace.
    pub is_shortened: bool,
    /// The commands that clients have sent, without those that scripts have executed.
    pub commands: u64,
    /// How often a client has waited for replies; absent for a log of MONITOR.
    pub round_trips: Option<u64>,
    /// The patterns, those with the most requests first.
    pub patterns: Vec<PatternRow>,
    /// What the application sends after its lookups; absent if a replay has sent the log as it was recorded.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub reactions: Vec<Learned>,
    /// What is missing in the trace, or could not be executed.
    pub warnings: Vec<String>,
}

/// The figures of a key pattern.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct PatternRow {
    /// The names of the keys with `*` for identifiers, such as `user:*:cart`.
    pub pattern: String,
    /// The number of different names.
    pub keys: u64,
    /// The commands that name these keys, also those that scripts execute.
    pub requests: u64,
    /// The round trips that use these keys. In a log of MONITOR, each command and each transaction counts as one.
    pub round_trips: u64,
    /// Lookups as `keyspace_hits` counts them.
    pub hits: u64,
    /// Lookups as `keyspace_misses` counts them.
    pub misses: u64,
    /// The hits and misses that are only assumed, because the log would look the same with the other outcome.
    #[serde(default)]
    pub assumed_lookups: u64,
    /// Absent without lookups, and if most of them are assumed.
    pub hit_ratio: Option<f64>,
    /// The bytes of the values that were read. With a sample, those from before the log are estimated.
    pub read_bytes: u64,
    /// The bytes of the values that were written.
    pub written_bytes: u64,
    /// The most memory that the written keys have at the same time in Redis 8.8 without a limit.
    pub memory_bytes: u64,
    /// The shortest and the longest TTL that was set, in seconds; absent if none was.
    pub ttl_s: Option<[f64; 2]>,
    /// The keys that were left without a TTL, and not deleted.
    pub keys_without_ttl: u64,
    /// The keys that were changed without getting a TTL, but may have one from before the log.
    #[serde(default)]
    pub keys_with_unknown_ttl: u64,
    /// The reads of whole values from before the log, whose bytes are missing in `read_bytes`.
    #[serde(default)]
    pub unsized_reads: u64,
    /// The strings and hashes that were written and never read, apart from locks and counters.
    pub unread_keys: u64,
    /// The key with the most requests, and their number.
    pub hottest_key: Option<NamedKey>,
    /// The key with the most memory or the largest reply, and that size in bytes.
    pub largest_key: Option<NamedKey>,
}

/// A key with a figure.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NamedKey {
    /// The name, with escapes for bytes that are not printable. Its ids are shortened and end with `…`, unless `--show-names` was given.
    pub name: String,
    /// A number of requests or bytes.
    pub value: u64,
}

impl KeyTable {
    pub(super) fn of(usage: &Usage) -> Self {
        let used = usage
            .patterns
            .iter()
            .filter(|one| one.is_used() && one.name != NO_KEY);
        let mut patterns: Vec<PatternRow> = used.map(PatternRow::of).collect();
        patterns.sort_by_key(|row| Reverse(row.requests));
        Self {
            schema: SCHEMA.to_owned(),
            file: usage.file.clone(),
            has_replies: usage.is_recorded,
            is_shortened: usage.is_shortened,
            commands: usage.commands,
            round_trips: usage.is_recorded.then_some(usage.round_trips),
            patterns,
            reactions: Vec::new(),
            warnings: usage.gaps.iter().chain(&usage.left_out).cloned().collect(),
        }
    }

    /// A log of MONITOR shows a miss only by the write that follows it. If an evicting server has `counted` a higher miss ratio than the
    /// log shows, this takes the hit ratio from the patterns that can hide the difference, such as logins that nobody stores again.
    pub fn allow_for_unseen_misses(&mut self, counted: f64) {
        /// A pattern keeps its hit ratio if the unseen misses could not lower it by more than this.
        const DOUBT_MAX: f64 = 0.1;
        let sum =
            |count: fn(&PatternRow) -> u64| self.patterns.iter().map(count).sum::<u64>() as f64;
        let lookups = sum(|row| row.hits + row.misses);
        // The server has counted for a slightly different time, so a part of the difference is chance.
        let unseen = counted * lookups - sum(|row| row.misses) - (counted * lookups).sqrt();
        let mut doubtful = Vec::new();
        for row in self
            .patterns
            .iter_mut()
            .filter(|row| row.misses == 0 && row.hit_ratio.is_some())
        {
            if !self.has_replies && unseen > DOUBT_MAX * row.hits as f64 {
                (row.hit_ratio, row.assumed_lookups) = (None, row.hits);
                doubtful.push(format!("`{}`", row.pattern));
            }
        }
        if !doubtful.is_empty() {
            self.warnings.push(format!(
                "The server evicts, and has counted more misses than the log shows. They may be those of {}, which nothing stores again after a miss.",
                cachebench_model::stats::format::list(&doubtful, 3)
            ));
        }
    }

    /// Shortens the ids in the names of keys, which can be secrets such as the ids of sessions.
    pub fn shorten_names(&mut self) {
        for row in &mut self.patterns {
            for key in row.hottest_key.iter_mut().chain(&mut row.largest_key) {
                key.name = cachebench_support::mask::key_name(&key.name, &row.pattern);
            }
        }
    }
}

impl PatternRow {
    pub fn of(usage: &PatternUsage) -> Self {
        let (sent, stored) = (&usage.sent, &usage.stored);
        let lookups = stored.hits + stored.misses;
        let named = |key: &Option<(Vec<u8>, u64)>| {
            let (name, value) = key.as_ref().filter(|(_, value)| *value > 0)?;
            Some(NamedKey {
                name: printable_name(name),
                value: *value,
            })
        };
        Self {
            pattern: usage.name.clone(),
            keys: sent.keys,
            requests: sent.commands + sent.commands_in_scripts,
            round_trips: sent.round_trips,
            hits: stored.hits,
            misses: stored.misses,
            assumed_lookups: stored.assumed,
            hit_ratio: (lookups > 0 && !stored.is_mostly_assumed())
                .then(|| stored.hits as f64 / lookups as f64),
            read_bytes: stored.read_bytes.sum(),
            written_bytes: stored.written_bytes.sum(),
            memory_bytes: stored.memory_bytes,
            ttl_s: (stored.ttls_ms.range())
                .map(|(least, most)| [least, most].map(|ms| ms as f64 / 1000.0)),
            keys_without_ttl: stored.names_without_ttl,
            keys_with_unknown_ttl: stored.names_with_unknown_ttl,
            unsized_reads: stored.unsized_reads,
            unread_keys: stored.unread_names,
            hottest_key: named(&sent.hottest),
            largest_key: named(&stored.largest),
        }
    }

    pub fn bandwidth_bytes(&self) -> u64 {
        self.read_bytes.saturating_add(self.written_bytes)
    }

    /// The row without names of keys, which can be secrets such as the ids of sessions.
    pub fn without_names(self) -> Self {
        Self {
            hottest_key: None,
            largest_key: None,
            ..self
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The log shows 400 misses in 1,300 lookups.
    #[test]
    fn misses_that_only_the_server_has_counted_take_the_hit_ratio_from_keys_that_are_never_stored_again()
     {
        let ratios = |counted: f64| {
            let row = |hits: u64, misses: u64| PatternRow {
                hits,
                misses,
                hit_ratio: Some(hits as f64 / (hits + misses) as f64),
                ..PatternRow::default()
            };
            let mut table = KeyTable {
                patterns: vec![row(600, 400), row(300, 0)],
                ..KeyTable::default()
            };
            table.allow_for_unseen_misses(counted / 1300.0);
            table
                .patterns
                .iter()
                .map(|row| row.hit_ratio)
                .collect::<Vec<_>>()
        };
        assert_eq!(ratios(500.0), [Some(0.6), None]);
        assert_eq!(ratios(410.0), [Some(0.6), Some(1.0)]);
    }
}
