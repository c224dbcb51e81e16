//! Finds the lists, streams and strings in a log that grow for as long as the traffic lasts.
//!
//! Sets and hashes are left out: a log does not show whether a member was there before it began.

use std::collections::HashMap;

use crate::model::command_table::{Flag, Growth};
use crate::prediction::sizing::touches::{Action, KeyUse};
use crate::requests::trace::replayed::Replayed;

/// With fewer appends, a key is rather being filled once, as the list of one visitor is.
const APPENDS_MIN: u32 = 10;

/// The keys to which a log appends.
#[derive(Debug, Default)]
pub(super) struct Appended {
    keys: HashMap<u32, Key>,
    last_ms: u64,
}

#[derive(Debug, Default)]
struct Key {
    pattern: u8,
    appends: u32,
    first_ms: u64,
    last_ms: u64,
    /// The memory of the elements that were appended during the log, without older ones.
    bytes: u32,
    /// Whether the key is trimmed, replaced or deleted, or expires.
    is_bounded: bool,
}

impl Appended {
    pub(super) fn add(&mut self, command: &Replayed<'_>, one: &KeyUse) {
        self.last_ms = one.at_ms;
        let known = command.command;
        let appends = known.growth(|_| false) == Some(Growth::Appends);
        if appends {
            let key = self.keys.entry(one.key).or_insert_with(|| Key {
                pattern: one.pattern,
                first_ms: one.at_ms,
                ..Key::default()
            });
            key.appends = key.appends.saturating_add(1);
            (key.last_ms, key.bytes) = (one.at_ms, key.bytes.max(one.bytes));
        }
        let is_bounded = known.has(Flag::Trims)
            || known.has(Flag::WholeValue)
            || one.action == Action::Delete
            || one.ttl_s.is_some_and(f64::is_finite)
            || appends && has_limit(command.words);
        if is_bounded && let Some(key) = self.keys.get_mut(&one.key) {
            key.is_bounded = true;
        }
    }

    /// Returns for each pattern the bytes that were added to keys that grow throughout the log.
    pub(super) fn bytes_by_pattern(&self) -> HashMap<u8, f64> {
        let mut patterns = HashMap::new();
        for key in self.keys.values() {
            let lasts = 2 * (key.last_ms - key.first_ms) > self.last_ms;
            if lasts && key.appends >= APPENDS_MIN && !key.is_bounded {
                *patterns.entry(key.pattern).or_default() += f64::from(key.bytes);
            }
        }
        patterns
    }
}

/// Whether an XADD trims its stream. At most two other options stand before that one.
fn has_limit(words: &[Vec<u8>]) -> bool {
    let mut options = words.iter().skip(2).take(3);
    options.any(|word| word.eq_ignore_ascii_case(b"maxlen") || word.eq_ignore_ascii_case(b"minid"))
}
