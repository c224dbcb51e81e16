//! Reduces the lines of MONITOR and of memcached's `watch`. They stay in their format, so every reader of such logs takes them.
//!
//! Whether a word belongs to a pattern shows only after many keys. So each word that may be a name is written as a hash, and
//! [`StoredNames`] puts those of patterns back when the log has ended.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, BufRead as _, BufReader};
use std::os::unix::fs::FileExt as _;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode, percent_encode};

use super::layouts::Layouts;
use super::{NameHasher, NameSample, Reducer, may_end_a_name};
pub use crate::trace::monitor::single_line::ApplicationCommands;
use crate::trace::monitor::single_line::{MonitorLine, append_quoted};
use crate::trace::recorded::names::PatternWords;
use cachebench_model::command_table::argument_roles::Role;

/// The bytes that memcached escapes in the name of a key.
const ESCAPED_IN_KEYS: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'.')
    .remove(b'_')
    .remove(b'~');
/// A log is changed in pieces of this size.
const BATCH_BYTES: usize = 1 << 20;

/// Reduces the lines of one log.
pub struct LineReducer {
    reducer: Reducer,
    line: MonitorLine,
    stand_in: Vec<u8>,
}

impl LineReducer {
    pub fn new(hasher: NameHasher) -> Self {
        Self {
            reducer: Reducer {
                links_members: true,
                ..Reducer::new(hasher)
            },
            line: MonitorLine::default(),
            stand_in: Vec::new(),
        }
    }

    /// Appends what is stored of a `line` of MONITOR to `out`, and returns its real command. Returns `None` for a line that cannot be
    /// read. It is left out, because nothing tells what is private in it.
    pub fn monitor_line(&mut self, line: &[u8], out: &mut Vec<u8>) -> Option<&mut MonitorLine> {
        out.extend_from_slice(self.line.read(line)?);
        self.reducer.reduce(&self.line.words(), |word| {
            self.stand_in.clear();
            word.append_stand_in(&mut self.stand_in);
            append_quoted(&self.stand_in, out);
            out.push(b' ');
        });
        out.pop();
        out.push(b'\n');
        Some(&mut self.line)
    }

    /// Appends what is stored of a `line` of memcached's `watch` to `out`. It has no values.
    pub fn memcached_line(&mut self, line: &[u8], out: &mut Vec<u8>) {
        change_memcached_key(line, out, |name| {
            self.stand_in.clear();
            self.reducer
                .name(name, true)
                .append_stand_in(&mut self.stand_in);
            name.clone_from(&self.stand_in);
        });
    }
}

fn change_memcached_key(line: &[u8], out: &mut Vec<u8>, mut change: impl FnMut(&mut Vec<u8>)) {
    for field in line.split_inclusive(u8::is_ascii_whitespace) {
        let Some(value) = field.strip_prefix(b"key=") else {
            out.extend_from_slice(field);
            continue;
        };
        let (name, space) = value.split_at(value.trim_ascii_end().len());
        let mut name: Vec<u8> = percent_decode(name).collect();
        change(&mut name);
        out.extend_from_slice(b"key=");
        out.extend(percent_encode(&name, ESCAPED_IN_KEYS).flat_map(str::bytes));
        out.extend_from_slice(space);
    }
}

/// The names in the finished logs of one capture.
pub struct StoredNames {
    hasher: NameHasher,
    restored: PatternWords,
    /// The words that may be names, but stay readable because patterns have them.
    pub words: BTreeSet<String>,
}

impl StoredNames {
    /// Finds the words of key names that stay readable: those of the key patterns in `logs`, and those of the sampled `patterns`.
    /// Without the latter, the hashed names in the logs would no longer match the patterns of the sample.
    pub fn learn<'a>(
        hasher: &NameHasher,
        logs: impl IntoIterator<Item = &'a LineReducer>,
        patterns: impl Iterator<Item = &'a str>,
    ) -> Self {
        let mut sample = NameSample::default();
        for log in logs {
            log.reducer
                .sample
                .names()
                .iter()
                .for_each(|name| sample.add(name));
        }
        let mut words = hasher.constant_words(&sample.names());
        words.extend(hasher.words_of(patterns));
        Self {
            hasher: hasher.clone(),
            restored: PatternWords::new(&hasher.with_hashes(&words)),
            words,
        }
    }

    /// The name that the logs have for a `real` one.
    pub fn of(&self, real: &[u8]) -> Vec<u8> {
        let mut name = real.to_vec();
        self.hasher.apply(&mut name);
        self.restored.restore(&mut name);
        name
    }

    /// Puts the words back into a `log`, in place. A word is as long as its hash, so no line moves.
    pub fn restore_in(&self, log: &File) -> io::Result<()> {
        let mut reader = BufReader::with_capacity(BATCH_BYTES, log);
        let (mut line, mut batch) = (Vec::new(), Vec::new());
        let (mut command, mut layouts) = (MonitorLine::default(), Layouts::default());
        let mut written = 0;
        while reader.read_until(b'\n', &mut line)? > 0 {
            let start = batch.len();
            match command.read(&line) {
                Some(head) => {
                    batch.extend_from_slice(head);
                    self.restore_command(command.words(), &mut layouts, &mut batch);
                }
                None => change_memcached_key(&line, &mut batch, |name| self.restored.restore(name)),
            }
            if batch.len() - start != line.len() {
                return Err(io::Error::other("another program has changed the log"));
            }
            line.clear();
            if batch.len() >= BATCH_BYTES {
                log.write_all_at(&batch, written)?;
                written += batch.len() as u64;
                batch.clear();
            }
        }
        log.write_all_at(&batch, written)
    }

    fn restore_command(&self, words: &[Vec<u8>], layouts: &mut Layouts, out: &mut Vec<u8>) {
        let layout = layouts.of(&words);
        for (word, role) in words.iter().zip(&layout.roles) {
            if *role == Role::Name || *role == Role::Member && may_end_a_name(layout.command, word)
            {
                let mut name = word.clone();
                self.restored.restore(&mut name);
                append_quoted(&name, out);
            } else {
                append_quoted(word, out);
            }
            out.push(b' ');
        }
        out.pop();
        out.push(b'\n');
    }
}

#[cfg(test)]
mod tests {
    use std::io::{Read as _, Seek as _, Write as _};

    use super::super::{Hashing, KeyedHash};
    use super::*;

    const HEAD: &str = "1700000000.000001 [0 10.0.0.1:5000] ";

    /// Returns the finished log of these `lines`, and its names.
    fn stored(lines: &[String], hashing: Hashing) -> (String, StoredNames) {
        let hasher = NameHasher::new(KeyedHash::new(b"secret"), hashing);
        let (mut reducer, mut text) = (LineReducer::new(hasher.clone()), Vec::new());
        for line in lines {
            if line.starts_with("ts=") {
                reducer.memcached_line(line.as_bytes(), &mut text);
            } else {
                reducer.monitor_line(line.as_bytes(), &mut text);
            }
        }
        let mut file = tempfile::tempfile().unwrap();
        file.write_all(&text).unwrap();
        file.rewind().unwrap();
        let names = StoredNames::learn(&hasher, [&reducer], std::iter::empty());
        names.restore_in(&file).unwrap();
        let mut log = String::new();
        file.rewind().unwrap();
        file.read_to_string(&mut log).unwrap();
        (log, names)
    }

    fn line(command: &str) -> String {
        format!("{HEAD}\"{}\"\n", command.replace(' ', "\" \""))
    }

    #[test]
    fn a_line_keeps_sizes_ttls_and_counts() {
        for (sent, expected) in [
            (r#"SET cart:7 a\x00\"b\n EX 600"#, "SET cart:7 xxxxx EX 600"),
            ("LRANGE queue 0 99", "LRANGE queue 0 99"),
            ("EVAL return 1 cart:7 word", "EVAL xxxxxx 1 cart:7 xxxx"),
            ("OBJECT IDLETIME cart:7", "OBJECT IDLETIME cart:7"),
            ("INFO stats", "INFO stats"),
            ("hunter2 EX", "UNKNOWN ***"),
        ] {
            assert_eq!(stored(&[line(sent)], Hashing::Ids).0, line(expected));
        }
        let damaged = format!("{HEAD}\"SET\" \"a\" \"half of a secr\n");
        assert_eq!(stored(&[damaged], Hashing::Ids).0, "");
    }

    #[test]
    fn the_words_of_patterns_come_back_and_members_still_end_the_names_of_their_keys() {
        let ids = 71_000_000..71_000_012;
        let commands = ids.flat_map(|id| {
            [
                format!("GET zwolle:gadget:{id}"),
                format!("SADD tags gadget:{id} jane"),
            ]
        });
        let lines: Vec<String> = commands.map(|command| line(&command)).collect();
        let (log, names) = stored(&lines, Hashing::Ids);
        let name = String::from_utf8(names.of(b"zwolle:gadget:71000000")).unwrap();
        let member = name.strip_prefix("zwolle:").unwrap();
        let start = line(&format!("GET {name}")) + line(&format!("SADD tags {member}")).trim_end();
        assert!(
            member.starts_with("gadget:") && log.starts_with(&start),
            "{log}"
        );
        assert!(!log.contains("710000") && !log.contains("jane"), "{log}");
    }

    #[test]
    fn real_names_come_without_values() {
        let (log, _) = stored(
            &[line(r"HSET user:\xfc71000000 email jane")],
            Hashing::Nothing,
        );
        assert_eq!(log, line(r"HSET user:\xfc71000000 email xxxx"));
    }

    #[test]
    fn memcached_has_the_same_names() {
        let line = |key: &str| format!("ts=1.1 gid=1 type=item_get key={key} status=found\n");
        let lines: Vec<_> = (0..12)
            .map(|id| line(&format!("zwolle%3A{}", 71_000_000 + id)))
            .collect();
        let (log, names) = stored(&lines, Hashing::Ids);
        let name = String::from_utf8(names.of(b"zwolle:71000000")).unwrap();
        assert!(
            name.starts_with("zwolle:") && !log.contains("710000"),
            "{log}"
        );
        assert!(log.starts_with(&line(&name.replace(':', "%3A"))), "{log}");
    }
}
