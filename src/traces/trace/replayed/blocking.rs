//! Replaces blocking commands by ones that return at once.
//!
//! MONITOR shows a blocking pop when it is sent, which is mostly before the push that serves it. Executed there, it would leave the
//! element in the queue. So a pop from keys to which the log has added nothing is executed after the next push, or when it has ended
//! without one: at its timeout, or before the next command of its connection.

use std::collections::{HashMap, VecDeque};

use xxhash_rust::xxh3::xxh3_64;

use super::{Held, Replayed, number};
use cachebench_model::command_table::{Command, Flag};

/// Further pops are executed where they are in the log, because every record looks at all that wait.
const WAITING_MAX: usize = 256;

/// Returns the command that does what a blocking `command` does without waiting, or `None` if `command` does not block. For a pop, the
/// result also has its timeout in nanoseconds.
#[inline]
pub(super) fn unblocked(
    command: &Command,
    words: &[Vec<u8>],
) -> Option<(Vec<Vec<u8>>, Option<u64>)> {
    command
        .has(Flag::Blocking)
        .then(|| without_waiting(command, words))?
}

/// Whether `command` waits if its keys have no data. XREAD does so only with the option BLOCK.
pub(crate) fn can_block(command: &Command, words: &[Vec<u8>]) -> bool {
    unblocked(command, words).is_some()
}

fn without_waiting(command: &Command, words: &[Vec<u8>]) -> Option<(Vec<Vec<u8>>, Option<u64>)> {
    let word = |text: &str| vec![text.as_bytes().to_vec()];
    let name = word(&command.name.get(1..)?.to_uppercase());
    let (last, arguments) = words.get(1..)?.split_last()?;
    let from_several = |name: &str, end: &str| {
        let count = word(&arguments.len().to_string());
        [&word(name), &count, arguments, &word(end)].concat()
    };
    let (unblocked, timeout) = match (command.name, arguments.len()) {
        ("xread" | "xreadgroup", _) => return Some((without_block(command, words)?, None)),
        ("blmpop" | "bzmpop", _) => ([&name, words.get(2..)?].concat(), words.get(1)?),
        ("blpop", 2..) => (from_several("LMPOP", "LEFT"), last),
        ("brpop", 2..) => (from_several("LMPOP", "RIGHT"), last),
        ("bzpopmin", 2..) => (from_several("ZMPOP", "MIN"), last),
        ("bzpopmax", 2..) => (from_several("ZMPOP", "MAX"), last),
        _ => ([&name, arguments].concat(), last),
    };
    let timeout_s = number::<f64>(timeout).filter(|seconds| *seconds > 0.0);
    let timeout_ns = timeout_s.map_or(u64::MAX, |seconds| (seconds * 1e9) as u64);
    Some((unblocked, Some(timeout_ns)))
}

/// Removes every option BLOCK from XREAD or XREADGROUP. Returns `None` if there is none.
fn without_block(command: &Command, words: &[Vec<u8>]) -> Option<Vec<Vec<u8>>> {
    let (mut kept, mut at) = (words.get(..1)?.to_vec(), 1);
    while let Some(option) = words.get(at) {
        let is = |name: &str| option.eq_ignore_ascii_case(name.as_bytes());
        // The names of groups, consumers and streams can look like options.
        let length = match () {
            () if is("streams") => words.len(),
            () if is("group") && command.has(Flag::Write) => 3,
            () if is("noack") => 1,
            () => 2,
        };
        if !is("block") {
            kept.extend(words.iter().skip(at).take(length).cloned());
        }
        at += length;
    }
    (kept.len() < words.len()).then_some(kept)
}

/// The pops that wait for a push.
#[derive(Debug, Default)]
pub(super) struct WaitingPops {
    /// The pop that has waited longest is the first, and a server serves it first.
    pops: VecDeque<Pop>,
    /// For each list and sorted set, the most elements that the log can have left in it. Empty ones have no entry.
    elements: HashMap<u64, u64>,
    /// Whether there was a push since the pops were last compared with `elements`.
    has_pushed: bool,
}

#[derive(Debug)]
struct Pop {
    held: Held,
    sources: Vec<u64>,
    until_ns: u64,
}

impl WaitingPops {
    /// Lets a pop wait until `until_ns` at most. Returns it if it need not wait.
    pub(super) fn hold(&mut self, held: Held, until_ns: u64) -> Option<Held> {
        let mut keys = Vec::new();
        if let Some(command) = Command::of(&held.words) {
            command.find_keys(&held.words, &mut keys);
            if matches!(command.name, "lmove" | "rpoplpush") {
                keys.truncate(1);
            }
        }
        let names = keys.iter().filter_map(|place| held.words.get(*place));
        let sources: Vec<u64> = names.map(|name| id(held.database, name)).collect();
        if self.pops.len() >= WAITING_MAX || self.has_elements(&sources) {
            return Some(held);
        }
        self.pops.push_back(Pop {
            held,
            sources,
            until_ns,
        });
        None
    }

    /// Returns a pop that gets an element, or that ends before a command of `connection` at `at_ns`. Without a connection, all end.
    #[inline]
    pub(super) fn take_due(&mut self, at_ns: u64, connection: Option<u64>) -> Option<Held> {
        self.has_pushed &= !self.pops.is_empty();
        self.pops.front()?;
        let is_due = |pop: &Pop| {
            pop.until_ns < at_ns
                || connection.is_none_or(|next| next == pop.held.exchange.connection)
                || self.has_pushed && self.has_elements(&pop.sources)
        };
        let place = self.pops.iter().position(is_due);
        self.has_pushed &= place.is_some();
        Some(self.pops.remove(place?)?.held)
    }

    /// Counts the elements that an executed command adds and removes.
    pub(super) fn see(&mut self, one: &Replayed<'_>) {
        if !one.command.has(Flag::Write) {
            return;
        }
        let names = one.keys.iter().filter_map(|place| one.words.get(*place));
        let mut keys = names.map(|name| id(one.database, name));
        let arguments = one.words.len().saturating_sub(2) as u64;
        let count = || one.words.last().and_then(|last| number(last)).unwrap_or(1);
        match one.command.name {
            "lpush" | "rpush" => self.push(keys.next(), arguments),
            "zadd" => self.push(keys.next(), arguments / 2),
            "zincrby" => self.push(keys.next(), 1),
            _ if self.elements.is_empty() => {}
            "lpushx" | "rpushx" | "linsert" => {
                let key = keys.find(|key| self.elements.contains_key(key));
                self.push(key, arguments);
            }
            "lpop" | "rpop" | "zpopmin" | "zpopmax" => {
                self.pop(keys.next(), if arguments > 0 { count() } else { 1 });
            }
            "lmpop" | "zmpop" => {
                let key = keys.find(|key| self.elements.contains_key(key));
                self.pop(key, count());
            }
            "lmove" | "rpoplpush" => {
                let moved = self.pop(keys.next(), 1);
                self.push(keys.next(), moved);
            }
            "rename" | "renamenx" => {
                let moved = self.pop(keys.next(), u64::MAX);
                self.push(keys.next(), moved);
            }
            "del" | "unlink" => keys.for_each(|key| _ = self.elements.remove(&key)),
            "flushall" => self.elements.clear(),
            _ => {}
        }
    }

    fn has_elements(&self, keys: &[u64]) -> bool {
        keys.iter().any(|key| self.elements.contains_key(key))
    }

    fn push(&mut self, key: Option<u64>, count: u64) {
        if let (Some(key), 1..) = (key, count) {
            *self.elements.entry(key).or_default() += count;
            self.has_pushed = true;
        }
    }

    /// Removes up to `count` elements, and returns their number.
    fn pop(&mut self, key: Option<u64>, count: u64) -> u64 {
        let Some((key, had)) = key.and_then(|key| self.elements.remove_entry(&key)) else {
            return 0;
        };
        if had > count {
            self.elements.insert(key, had - count);
        }
        had.min(count)
    }
}

fn id(database: u32, name: &[u8]) -> u64 {
    xxh3_64(name) ^ xxh3_64(&database.to_le_bytes())
}
