//! The slow log: the latest commands that took longer than `slowlog-log-slower-than`.

use std::collections::VecDeque;

use crate::command_info::{Command, Flags};
use crate::config::Config;
use crate::server::client::Client;

/// How many arguments of a command an entry of the slow log keeps. If there are more, the last one says how many were
/// left out.
const ARGUMENTS_MAX: usize = 32;
/// How many bytes of each argument an entry of the slow log keeps.
const ARGUMENT_BYTES_MAX: usize = 128;

/// An entry of the slow log: one slow command.
#[derive(Debug, Clone)]
pub struct Entry {
    /// The ID of the slow log entry. It grows by one with each entry and does not restart after SLOWLOG RESET.
    pub id: i64,
    /// When the slow command ran, in seconds since the Unix epoch.
    pub unix_seconds: i64,
    /// The execution time of the slow command in microseconds.
    pub duration_us: i64,
    /// The name and the arguments of the slow command, shortened.
    pub arguments: Vec<Vec<u8>>,
    /// The address of the client that sent the slow command.
    pub peer: String,
    /// The name of the client that sent the slow command.
    pub name: Vec<u8>,
}

/// The latest slow commands, newest first.
#[derive(Debug, Default)]
pub struct SlowLog {
    entries: VecDeque<Entry>,
    next_id: i64,
}

impl SlowLog {
    /// Adds a command to the slow log if it took longer than `slowlog-log-slower-than`. `ns` is its execution time in
    /// nanoseconds; `words` returns its name and arguments.
    pub(crate) fn note(
        &mut self,
        config: &Config,
        now_ms: i64,
        client: &Client,
        (command, ns): (&Command, u64),
        words: impl FnOnce() -> Vec<Vec<u8>>,
    ) {
        let duration_us = i64::try_from(ns / 1000).unwrap_or(i64::MAX);
        let threshold_us = config.slowlog_log_slower_than_us;
        let is_hidden = command.flags.has(Flags::SKIP_SLOWLOG);
        if threshold_us < 0 || duration_us < threshold_us || is_hidden {
            return;
        }
        let entry = Entry {
            id: 0,
            unix_seconds: now_ms / 1000,
            duration_us,
            arguments: words(),
            peer: client.endpoints.peer.to_string(),
            name: client.name.clone(),
        };
        self.add(entry, config.slowlog_max_len);
    }

    /// Adds an entry to the slow log, and drops the oldest entries beyond `entries_max`.
    fn add(&mut self, entry: Entry, entries_max: usize) {
        self.entries.push_front(Entry {
            id: self.next_id,
            ..entry
        });
        self.next_id += 1;
        self.entries.truncate(entries_max);
    }

    /// The entries of the slow log, newest first.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = &Entry> {
        self.entries.iter()
    }

    /// Removes every entry of the slow log.
    pub fn clear(&mut self) {
        self.entries.clear();
    }
}

/// Shortens the arguments of a command to what an entry of the slow log keeps.
#[must_use]
pub(crate) fn shortened(words: &[&[u8]]) -> Vec<Vec<u8>> {
    let kept = if words.len() > ARGUMENTS_MAX {
        ARGUMENTS_MAX - 1
    } else {
        words.len()
    };
    let short = words.iter().take(kept).copied().map(shortened_one);
    let mut short: Vec<_> = short.collect();
    if kept < words.len() {
        short.push(format!("... ({} more arguments)", words.len() - kept).into_bytes());
    }
    short
}

fn shortened_one(argument: &[u8]) -> Vec<u8> {
    let Some(kept) = argument
        .get(..ARGUMENT_BYTES_MAX)
        .filter(|_| argument.len() > ARGUMENT_BYTES_MAX)
    else {
        return argument.to_vec();
    };
    let more = format!("... ({} more bytes)", argument.len() - ARGUMENT_BYTES_MAX);
    [kept, more.as_bytes()].concat()
}
