//! Rebuilds the commands of an analysed log, so that a simulation need not parse the file again.
//!
//! Long values come back with their length but other bytes, so a server gets its commands from the file instead.

use super::uses::Log;
use crate::trace::Exchange;
use crate::trace::replayed::{Coverage, Replayed};
use cachebench_model::command_table::Command;

/// A log whose [`Remainder`] would be larger is read again.
const REMAINDER_BYTES_MAX: usize = 32 << 20;

/// What a log has besides the uses of its keys.
#[derive(Debug, Default)]
pub(super) struct Remainder {
    /// The commands that use no key, such as SCAN and FLUSHDB, by their numbers: each with its time, its database and its words.
    commands: foldhash::HashMap<u64, (u64, u32, Vec<Vec<u8>>)>,
    bytes: usize,
    pub(super) coverage: Coverage,
}

impl Remainder {
    /// Returns none if there is no room for `command`.
    pub(super) fn with(mut self, command: &Replayed<'_>) -> Option<Self> {
        self.bytes += size_of::<Replayed<'_>>()
            + size_of_val(command.words)
            + command.words.iter().map(Vec::len).sum::<usize>();
        self.commands.insert(
            command.number,
            (command.at_ns, command.database, command.words.to_vec()),
        );
        (self.bytes <= REMAINDER_BYTES_MAX).then_some(self)
    }

    pub(super) fn with_coverage(self, coverage: Coverage) -> Self {
        Self { coverage, ..self }
    }
}

/// The buffers of a rebuilt command.
#[derive(Debug, Default)]
pub(super) struct Rebuilt {
    words: Vec<Vec<u8>>,
    part: Vec<Vec<u8>>,
    keys: Vec<usize>,
}

impl Rebuilt {
    pub(super) fn command(&mut self, log: &Log, number: u64) -> Option<Replayed<'_>> {
        let mut uses = log.of_command(number).map(|place| &log[place]);
        let (at_ns, database) = if let Some(first) = uses.next() {
            log.forms
                .write(first.form, log.keys.name(first.key), &mut self.words);
            // The form of a key of MGET or MSET has only the words for that key.
            for other in uses.filter(|other| log.forms.command(other.form).split.is_some()) {
                log.forms
                    .write(other.form, log.keys.name(other.key), &mut self.part);
                self.words.extend(self.part.drain(1..));
            }
            (first.at_ns, log.keys.database(first.key))
        } else {
            let (at_ns, database, words) = log.remainder.as_ref()?.commands.get(&number)?;
            self.words.clone_from(words);
            (*at_ns, *database)
        };
        let command = Command::of(&self.words)?;
        command.find_keys(&self.words, &mut self.keys);
        Some(Replayed {
            number,
            at_ns,
            database,
            words: &self.words,
            command,
            keys: &self.keys,
            exchange: Exchange::default(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::super::Reactions;
    use super::super::test_log::TestLog;
    use super::*;

    #[test]
    fn every_command_comes_back_with_its_words_and_its_time() {
        let sent = [
            "SET a 1 EX 5",
            "MSET a 2 b 3",
            "mget a b a",
            "SCAN 0",
            "SINTERSTORE c d e",
            "RENAME a f",
            "DEL a b",
            "FLUSHDB",
        ];
        let mut log = TestLog::default();
        sent.iter().for_each(|command| log.send(command));
        let (log, mut rebuilt) = (log.analysed().log, Rebuilt::default());
        for (number, text) in (0..).zip(sent) {
            let command = rebuilt.command(&log, number).unwrap();
            assert_eq!(
                (command.words.join(&b' '), command.at_ns),
                (text.into(), number * 200_000_000)
            );
        }
    }

    #[test]
    fn a_log_that_was_not_analysed_to_its_end_needs_its_file() {
        let mut log = TestLog::default();
        (0..10).for_each(|_| log.send("GET a"));
        let is_in_memory = |limit| {
            Reactions::learn(log.trace(), limit)
                .coverage_in_memory()
                .is_some()
        };
        assert_eq!([5, 50].map(is_in_memory), [false, true]);
    }
}
