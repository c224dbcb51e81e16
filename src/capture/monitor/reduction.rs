//! Takes the values and IDs out of a log before it is written, and keeps in memory what the capture needs of the real names.

use crate::hot_keys::KeyReads;
use cachebench_traces::reduce::NameHasher;
use cachebench_traces::reduce::lines::{ApplicationCommands, LineReducer};

pub struct Reduction {
    pub lines: LineReducer,
    /// The number of lines that were left out because they cannot be read.
    pub(super) unreadable_lines: u64,
    counter: Option<ReadCounter>,
}

/// Counts how often the application uses each key.
struct ReadCounter {
    /// The index of the server whose keys the log names.
    master: usize,
    commands: ApplicationCommands,
    reads: KeyReads,
}

impl Reduction {
    pub fn new(hasher: &NameHasher) -> Self {
        Self {
            lines: LineReducer::new(hasher.clone()),
            unreadable_lines: 0,
            counter: None,
        }
    }

    /// Like [`Self::new`], and also counts the reads of the keys of the `master` with this index.
    pub fn counting_reads(hasher: &NameHasher, master: usize) -> Self {
        let counter = ReadCounter {
            master,
            commands: ApplicationCommands::default(),
            reads: KeyReads::default(),
        };
        Self {
            counter: Some(counter),
            ..Self::new(hasher)
        }
    }

    /// Returns what is stored of the whole lines in `text`.
    pub(super) fn apply(&mut self, text: &[u8]) -> Vec<u8> {
        let mut reduced = Vec::with_capacity(text.len());
        let mut start = 0;
        for end in memchr::memchr_iter(b'\n', text) {
            let line = self.lines.monitor_line(&text[start..end], &mut reduced);
            start = end + 1;
            let Some(line) = line else {
                self.unreadable_lines += 1;
                continue;
            };
            if let Some(counter) = &mut self.counter
                && !counter.reads.is_complete()
            {
                counter.commands.add(line, &mut |database, words| {
                    counter.reads.add(counter.master, database, words);
                });
            }
        }
        reduced
    }

    /// Returns the reads that were counted.
    pub fn into_reads(self) -> KeyReads {
        let Some(mut counter) = self.counter else {
            return KeyReads::default();
        };
        counter.commands.finish(&mut |database, words| {
            counter.reads.add(counter.master, database, words);
        });
        counter.reads
    }
}

#[cfg(test)]
mod tests {
    use cachebench_traces::reduce::{Hashing, KeyedHash};

    use super::*;

    fn hasher() -> NameHasher {
        NameHasher::new(KeyedHash::new(b""), Hashing::Nothing)
    }

    fn line(client: &str, command: &str) -> String {
        let words = command.replace(' ', "\" \"");
        format!("1700000000.000001 [0 {client}] \"{words}\"\n")
    }

    #[test]
    fn only_the_commands_of_the_application_count_as_uses_of_keys() {
        let sampling = [
            "RANDOMKEY",
            "INFO stats",
            "OBJECT IDLETIME cold",
            "OBJECT REFCOUNT cold",
            "MEMORY USAGE cold",
            "PTTL cold",
        ];
        // All clients of a Unix socket have the same address.
        for application in ["10.0.0.1:2", "10.0.0.1:1"] {
            let sampled = sampling.map(|command| line("10.0.0.1:1", command));
            let sent = ["GET hot", "PTTL hot"].map(|command| line(application, command));
            let mut reduction = Reduction::counting_reads(&hasher(), 3);
            reduction.apply((sampled.concat() + &sent.concat()).as_bytes());
            let most_named = reduction.into_reads().most_named();
            assert_eq!(most_named, [(3, 0, b"hot".to_vec())], "{application}");
        }
    }

    #[test]
    fn a_line_that_cannot_be_read_is_left_out_and_counted() {
        let whole = line("10.0.0.1:1", "GET a");
        let text = format!("{whole}1700000000.000002 [0 10.0.0.1:1] \"SET\" \"secr\n");
        let mut reduction = Reduction::new(&hasher());
        assert_eq!(reduction.apply(text.as_bytes()), whole.as_bytes());
        assert_eq!(reduction.unreadable_lines, 1);
    }
}
