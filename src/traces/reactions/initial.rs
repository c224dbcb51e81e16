//! The keys that the recorded server had when the log began: those that a lookup finds before the log has written them.

use super::shares::{Draw, ENOUGH, Share};
use super::states::Inferred;
use super::table::{Table, drawn};
use super::uses::{Act, Log, Mark, NONE, Use, some};
use super::{Reactions, State};
use crate::trace::replayed::recorded_ttl_ms;
use cachebench_model::recording::warm_start::{OpenLookups, WarmStart};

/// A key outlives its last recorded hit by at least this time, because a replay on a real clock starts a little after loading it.
const TTL_MARGIN_MS: u64 = 1000;

#[derive(Debug, Default)]
pub(super) struct Initial {
    /// In the order of their last use, as if the log had run before. The order of first use would give a small cache exactly the keys
    /// that are asked for next.
    pub(super) keys: Vec<InitialKey>,
    /// For each use, why its outcome is open. It is empty if the log began on an empty server.
    doubts: Vec<Option<Doubt>>,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct InitialKey {
    /// The lookup that has found it. A key is listed again for each lookup that has found other fields.
    pub(super) lookup: u32,
    /// The logged writes that serve as the template for loading it: its own, or those of a key with the same pattern and read command.
    pub(super) write: Option<u32>,
    /// What was left of its TTL.
    pub(super) ttl_ms: Option<u64>,
}

/// Why a lookup may have another outcome than in a replay.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Doubt {
    FirstUse,
    /// The log never writes the key, which is taken to be present or absent because of what it shows about others.
    Assumed {
        is_present: bool,
    },
    /// The log has refills, but none that tell anything about this key.
    Guessed {
        is_present: bool,
    },
}

/// Places of the uses of one key.
#[derive(Debug, Clone, Copy)]
struct History {
    first: u32,
    last: u32,
    /// The first group that writes the whole key.
    write: u32,
    /// The hit that tells most about the value from before the log, the last hit of that value, and the miss that has followed.
    hit: u32,
    last_hit: u32,
    miss: u32,
}

impl Initial {
    pub(super) fn of(log: &Log, tables: &[Table], inferred: &Inferred) -> Self {
        if !log.uses.iter().any(is_early_hit) {
            return Self::default();
        }
        let analysis = Analysis::of(log);
        let firsts = analysis.histories.iter().filter_map(|key| some(key.first));
        let firsts = firsts
            .map(|first| &log[first])
            .filter(|first| is_early(first));
        // Without replies, a hit is only shown by the lack of a refill where misses get one.
        let is_shown = |first: &Use| {
            let table = &tables[first.kind as usize];
            is_early_hit(first) && (log.has_replies || table.has_misses && table.refills)
        };
        let shown = Share::of(firsts.clone().map(is_shown));
        // A key that is rewritten after every lookup may have existed too, although it is taken to be missing.
        let found =
            Share::of(firsts.map(|first| {
                is_early_hit(first) || !log.has_replies && inferred.is_open(log, first)
            }));
        let is_warm =
            shown.some >= ENOUGH || found.is_most() && (log.has_replies || found.some >= ENOUGH);
        let mut initial = Self::default();
        if log.has_replies || shown.some >= ENOUGH {
            initial.keys = analysis.keys();
        }
        if is_warm {
            initial.doubts = log
                .places()
                .map(|place| analysis.doubt(place, shown.some >= ENOUGH))
                .collect();
        }
        initial
    }

    pub(super) fn doubt(&self, place: u32) -> Option<Doubt> {
        *self.doubts.get(place as usize)?
    }
}

impl Reactions {
    pub fn has_initial_keys(&self) -> bool {
        !self.initial.keys.is_empty()
    }

    /// The result of a replay with these `open` lookups; none if the log began on an empty server.
    pub fn warm_start(&self, open: OpenLookups) -> Option<WarmStart> {
        (!self.initial.doubts.is_empty()).then(|| WarmStart {
            recorded: self.recorded_reads(),
            has_replies: self.log.has_replies,
            open,
        })
    }
}

/// Whether it is a lookup whose outcome depends on what the server had before the log.
fn is_early(one: &Use) -> bool {
    one.act == Act::Lookup && !one.has(Mark::Known)
}

fn is_early_hit(one: &Use) -> bool {
    is_early(one) && one.state != State::Missing
}

struct Analysis<'a> {
    log: &'a Log,
    histories: Vec<History>,
    /// For each kind, a write of each key that it looks up first, and their longest TTL if all have one.
    writes: Vec<Vec<u32>>,
    ttls_max_ms: Vec<Option<u64>>,
    /// The shortest time without a use after which the recorded server has evicted a key.
    evicted_after_ns: u64,
}

impl<'a> Analysis<'a> {
    fn of(log: &'a Log) -> Self {
        let mut histories = log.for_keys(History {
            first: NONE,
            last: NONE,
            write: NONE,
            hit: NONE,
            last_hit: NONE,
            miss: NONE,
        });
        let mut evicted_after_ns = u64::MAX;
        for (place, one) in log.places().zip(&log.uses) {
            let key = &mut histories[one.key as usize];
            let is_miss = one.act == Act::Lookup && one.state == State::Missing;
            if is_early_hit(one) && key.miss == NONE {
                if some(key.hit).is_none_or(|hit| log.kind(hit).value_type().is_none()) {
                    key.hit = place;
                }
                key.last_hit = place;
            } else if is_miss && !one.has(Mark::Known) && !log.kind(place).names_fields() {
                key.miss = key.miss.min(place);
            } else if is_miss
                && one.has(Mark::Stored)
                && !one.has(Mark::LacksField)
                && !one.has(Mark::Overlaps)
            {
                let idle_ns = some(key.last).map_or(u64::MAX, |last| log.delay_ns(last, place));
                evicted_after_ns = evicted_after_ns.min(idle_ns);
            } else if one.has(Mark::Whole) {
                key.write = key.write.min(place);
            }
            (key.first, key.last) = (key.first.min(place), place);
        }
        let mut writes = vec![Vec::new(); log.kinds.len()];
        for key in histories.iter().filter(|key| key.write != NONE) {
            writes[log[key.first].kind as usize].push(key.write);
        }
        let longest = |writes: &Vec<u32>| {
            let mut ttls = writes.iter().map(|write| ttl_ms(log, *write));
            let first = ttls.next()??;
            ttls.try_fold(first, |longest, ttl| Some(longest.max(ttl?)))
        };
        Self {
            log,
            histories,
            ttls_max_ms: writes.iter().map(longest).collect(),
            writes,
            evicted_after_ns,
        }
    }

    fn keys(&self) -> Vec<InitialKey> {
        let (log, mut keys) = (self.log, Vec::new());
        let mut seen = foldhash::HashSet::default();
        for lookup in log.places().filter(|place| is_early_hit(&log[*place])) {
            let (one, key) = (&log[lookup], &self.histories[log[lookup].key as usize]);
            let adds_fields = log.kind(lookup).names_fields()
                && lookup < key.miss
                && seen.insert((one.key, one.form));
            if lookup == key.hit || adds_fields {
                let alike = &self.writes[log[key.first].kind as usize];
                let write = some(key.write).or_else(|| drawn(alike, one.key));
                let full_ms = write.and_then(|write| ttl_ms(log, write));
                let is_whole = lookup == key.hit && !log.kind(lookup).is_by_field;
                keys.push(InitialKey {
                    lookup,
                    write: write.filter(|_| is_whole),
                    ttl_ms: full_ms.map(|full_ms| self.remaining_ms(key, full_ms)),
                });
            }
        }
        keys.sort_by_cached_key(|key| self.histories[log[key.lookup].key as usize].last);
        keys
    }

    /// A key has expired between its last hit and the next miss, unless it may have been evicted. Then, or without a miss, any time up to
    /// its full TTL is as likely.
    fn remaining_ms(&self, key: &History, full_ms: u64) -> u64 {
        let at_ms = |place: u32| self.log[place].at_ns / 1_000_000;
        let hit_ms = at_ms(key.last_hit);
        let is_expiry = |miss: &u32| self.log.delay_ns(key.last_hit, *miss) < self.evicted_after_ns;
        let left_ms = full_ms.saturating_sub(hit_ms);
        let more_ms = match some(key.miss).filter(is_expiry) {
            Some(miss) => at_ms(miss).saturating_sub(hit_ms).min(left_ms) / 2,
            None => ((Draw::Ttl.at(key.hit) * left_ms as f64) as u64).max(TTL_MARGIN_MS),
        };
        hit_ms.saturating_add(more_ms.max(1))
    }

    fn doubt(&self, place: u32, has_refills: bool) -> Option<Doubt> {
        let one = Some(&self.log[place]).filter(|one| is_early(one))?;
        let key = &self.histories[one.key as usize];
        let is_present = one.state != State::Missing;
        let ttl_max_ms = self.ttls_max_ms[one.kind as usize];
        if !is_present && ttl_max_ms.is_some_and(|ttl_ms| one.at_ns / 1_000_000 > ttl_ms) {
            // A value from before the log has expired by now in every cache.
            None
        } else if place == key.first {
            Some(Doubt::FirstUse)
        } else if self.log.has_replies || !one.has(Mark::Assumed) && key.write != NONE {
            None
        } else if one.has(Mark::Assumed) && has_refills {
            Some(Doubt::Guessed { is_present })
        } else {
            Some(Doubt::Assumed { is_present })
        }
    }
}

/// The TTL that the group of writes from `first` on sets.
fn ttl_ms(log: &Log, first: u32) -> Option<u64> {
    let write = log
        .group(first)
        .filter(|write| log[*write].has(Mark::SetsTtl))
        .last()?;
    let mut words = Vec::new();
    log.forms.write(log[write].form, b"", &mut words);
    recorded_ttl_ms(&words)
}

#[cfg(test)]
mod tests {
    use super::super::test_log::TestLog;
    use super::*;
    use crate::trace::Trace;
    use cachebench_model::plan::TraceFormat;

    /// One lookup per second, and after each miss a refill with a TTL of 1,000 s.
    fn learned(lookups: impl Iterator<Item = (u32, bool)>) -> Reactions {
        let mut lines = Vec::new();
        for (second, (key, is_hit)) in (1_700_000_000..).zip(lookups) {
            let start = format!("{second}.000000 [0 127.0.0.1:5000]");
            lines.push(format!("{start} \"GET\" \"item:{key}\"\n"));
            if !is_hit {
                lines.push(format!(
                    "{start} \"SETEX\" \"item:{key}\" \"1000\" \"value\"\n"
                ));
            }
        }
        let bytes = Box::new(std::io::Cursor::new(lines.concat()));
        Reactions::learn(
            Trace::new("log", bytes, &TraceFormat::Monitor).unwrap(),
            u64::MAX,
        )
    }

    #[test]
    fn a_key_that_a_command_or_a_pipeline_misses_twice_has_not_existed() {
        for reads in [
            &["MGET item:1# item:2# item:1#"][..],
            &["GET item:1#", "GET item:2#", "GET item:1#"],
        ] {
            let mut log = TestLog::default();
            for id in 100..300 {
                log.pipeline(reads.iter().map(|read| read.replace('#', &id.to_string())));
                log.send(&format!("MSET item:1{id} value item:2{id} value"));
            }
            let reactions = log.analysed();
            assert!(!reactions.has_initial_keys(), "{reads:?}");
            let recorded = reactions.recorded_reads();
            assert_eq!((recorded.hits, recorded.misses), (0, 600), "{reads:?}");
        }
    }

    #[test]
    fn keys_that_hit_before_a_write_come_in_the_order_of_their_last_use() {
        let first = (0..100).map(|key| (key, key % 4 != 0));
        let again = (0..100).rev().map(|key| (key, key != 1));
        let reactions = learned(first.chain(again));
        let recorded = reactions.recorded_reads();
        let Reactions { log, initial, .. } = reactions;
        let keys = Vec::from_iter(initial.keys.iter().map(|key| log[key.lookup].key));
        assert_eq!(
            keys,
            Vec::from_iter((0..100).rev().filter(|key| key % 4 != 0))
        );
        assert_eq!((recorded.hits, recorded.misses), (174, 26));
        // Key 1 hits at second 1, and misses at second 198.
        assert_eq!(initial.keys[74].ttl_ms, Some(99_500));
        let count = |doubt| {
            initial
                .doubts
                .iter()
                .filter(|one| **one == Some(doubt))
                .count()
        };
        assert_eq!(
            [Doubt::FirstUse, Doubt::Assumed { is_present: true }].map(count),
            [100, 74]
        );
    }

    #[test]
    fn a_log_that_shows_no_miss_leaves_its_first_lookups_open() {
        let mut log = super::super::test_log::TestLog::default();
        for id in (0..100).chain(0..100) {
            for command in [
                "GET page",
                "EXISTS views",
                "INCR views",
                "EXISTS likes",
                "INCR likes",
            ] {
                log.send(&format!("{command}:{id}"));
            }
        }
        let doubts = log.analysed().initial.doubts;
        assert_eq!(
            doubts
                .iter()
                .filter(|doubt| **doubt == Some(Doubt::FirstUse))
                .count(),
            300
        );
    }

    #[test]
    fn an_empty_server_leaves_nothing_open() {
        let reactions = learned((0..200).map(|turn| (turn % 100, turn >= 100)));
        assert!(!reactions.has_initial_keys());
        assert_eq!(reactions.warm_start(OpenLookups::default()), None);
    }
}
