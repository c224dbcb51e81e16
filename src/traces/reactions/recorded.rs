//! What each lookup has found on the recorded server, as `keyspace_hits` and `keyspace_misses` count it.

use super::shares::{ENOUGH, Share};
use super::uses::{Act, Mark};
use super::{Reactions, State};
use crate::key_pattern::of_traces::Patterns;
use cachebench_model::recording::records::Reads;

/// The outcome of a lookup on the recorded server.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Recorded {
    pub(crate) is_hit: bool,
    /// Whether the log would look the same with the other outcome.
    pub(crate) is_assumed: bool,
}

impl Reactions {
    /// The outcome for the key `name`, which is the lookup number `index` of a command; none beyond the analysed part of the log.
    pub(crate) fn recorded(&self, command: u64, index: usize, name: &[u8]) -> Option<Recorded> {
        let log = &self.log;
        let mut uses = log.of_command(command);
        // A server counts some commands twice for their only key.
        let place = uses.clone().nth(index).or_else(|| uses.next())?;
        self.all_recorded()[place as usize].filter(|_| log.keys.name(log[place].key) == name)
    }

    pub(super) fn recorded_reads(&self) -> Reads {
        let hits = Share::of(self.all_recorded().iter().flatten().map(|one| one.is_hit));
        Reads {
            hits: hits.some.into(),
            misses: (hits.all - hits.some).into(),
        }
    }

    /// The outcome of each use that reads.
    pub(super) fn all_recorded(&self) -> &[Option<Recorded>] {
        self.recorded.get_or_init(|| {
            let (log, touches) = (&self.log, self.touches());
            let outcome = |place: u32| {
                let one = &log[place];
                let shown = match one.replied {
                    _ if one.has(Mark::MissesField) => Some(true),
                    Some(is_hit) => Some(is_hit),
                    None if one.is_sure_miss() => Some(false),
                    None if one.has(Mark::Stored) && one.act == Act::Lookup => {
                        Some(one.state != State::Missing)
                    }
                    None => None,
                };
                one.reads().then(|| Recorded {
                    is_hit: shown.unwrap_or_else(|| !touches.is_miss(place)),
                    is_assumed: shown.is_none() && self.inferred.is_open(log, &log[place]),
                })
            };
            log.places().map(outcome).collect()
        })
    }

    /// Whether the log shows that most of its keys existed before it. Lookups of a few ids that do not exist cannot feign that.
    pub fn shows_warm_server(&self) -> bool {
        let mut has_existed = self.log.for_keys(false);
        for (one, outcome) in self.log.uses.iter().zip(self.all_recorded()) {
            let is_shown_hit = outcome.is_some_and(|outcome| outcome.is_hit && !outcome.is_assumed);
            has_existed[one.key as usize] |=
                is_shown_hit && !one.has(Mark::Known) && !one.has(Mark::MissesField);
        }
        let existing = Share::of(has_existed.into_iter());
        existing.some >= ENOUGH && existing.is_most()
    }

    /// The patterns for the first `limit` records, unless the analysis lacks some of their keys or
    /// goes beyond them.
    pub(crate) fn patterns(&self, limit: u64) -> Option<Patterns> {
        let log = &self.log;
        (log.commands <= limit && !log.is_cut && !log.has_unused_keys)
            .then(|| Patterns::of_keys(&log.keys, &log.key_patterns, &log.patterns))
    }

    /// The pattern of a key of the analysed part of the log.
    pub(crate) fn pattern(&self, database: u32, name: &[u8]) -> Option<&str> {
        let key = self.log.keys.find(database, name)?;
        Some(&self.log.patterns[self.log.key_patterns[key as usize] as usize])
    }

    /// The names of the keys in the order of their first use.
    pub fn names(&self) -> impl Iterator<Item = &[u8]> {
        (0..self.log.keys.len()).map(|key| self.log.keys.name(key))
    }
}

#[cfg(test)]
mod tests {
    use super::super::test_log::TestLog;
    use super::*;

    /// The hits, the misses and the assumed outcomes.
    fn counts(reactions: &Reactions) -> [usize; 3] {
        let all = || reactions.all_recorded().iter().flatten();
        let hits = all().filter(|one| one.is_hit).count();
        [
            hits,
            all().count() - hits,
            all().filter(|one| one.is_assumed).count(),
        ]
    }

    #[test]
    fn a_long_tail_of_misses_does_not_hide_a_warm_server() {
        let mut log = TestLog::default();
        for turn in 0..300 {
            log.send(&format!("GET page:{}", turn % 3));
            log.miss(&format!("page:{}", 1000 + turn));
            log.send(&format!("GET page:{}", 1000 + turn / 2));
        }
        assert_eq!(counts(&log.analysed()), [600, 300, 0]);
    }

    #[test]
    fn keys_that_an_empty_server_never_gets_are_absent() {
        let mut log = TestLog::default();
        for turn in 0..1000 {
            match turn % 50 {
                id if turn < 50 && id % 5 != 0 => log.miss(&format!("user:{id}")),
                id => log.send(&format!("GET user:{id}")),
            }
            log.send("GET maintenance");
        }
        let reactions = log.analysed();
        assert_eq!(counts(&reactions), [760, 1240, 0]);
        assert!(!reactions.shows_warm_server());
    }

    #[test]
    fn a_new_pattern_can_begin_empty_on_a_warm_server() {
        let mut log = TestLog::default();
        for turn in 0..1000 {
            match turn % 50 {
                id if turn < 50 && id % 5 != 0 => log.miss(&format!("user:{id}")),
                id => log.send(&format!("GET user:{id}")),
            }
            match turn % 10 {
                0 => log.miss(&format!("page:{turn}")),
                _ => log.send(&format!("GET page:{turn}")),
            }
        }
        let reactions = log.analysed();
        assert_eq!(counts(&reactions), [760 + 900, 240 + 100, 0]);
        assert!(reactions.shows_warm_server());
    }

    #[test]
    fn reads_alone_show_nothing() {
        let mut log = TestLog::default();
        (0..100).for_each(|id| log.send(&format!("GET page:{id}")));
        assert_eq!(counts(&log.analysed()), [100, 0, 100]);
    }

    #[test]
    fn a_write_after_every_lookup_does_not_show_whether_the_first_has_missed() {
        let mut log = TestLog::default();
        (0..600).for_each(|turn| log.miss(&format!("session:{}", turn % 50)));
        assert_eq!(counts(&log.analysed()), [550, 50, 50]);
    }

    #[test]
    fn a_counter_is_taken_for_absent_until_its_first_increment() {
        let mut log = TestLog::default();
        log.send("INCR tag:7");
        (0..100).for_each(|id| log.send(&format!("GET tag:{id}")));
        assert_eq!(counts(&log.analysed()), [1, 99, 99]);
    }
}
