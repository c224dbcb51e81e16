//! Divides a command with too many words into several with the same effect.

use super::line::{WORDS_MAX, quoted};
use cachebench_model::command_table::Command;

/// Commands whose key is followed only by elements, or pairs of them, that are applied one after the other.
const OF_ELEMENTS: [&str; 12] = [
    "hdel", "hmset", "hset", "lpush", "lpushx", "pfadd", "rpush", "rpushx", "sadd", "srem", "zadd",
    "zrem",
];

/// Shortens `words`, the first [`WORDS_MAX`] of `line`, to a complete command, and returns a line with the rest. Returns `None` if the
/// command cannot be divided.
pub(super) fn split_off(line: &[u8], words: &mut Vec<Vec<u8>>) -> Option<Vec<u8>> {
    let command = Command::of(words)?;
    let has_options = command.name == "zadd"
        && String::from_utf8_lossy(words.get(2)?)
            .parse::<f64>()
            .is_err();
    let repeated = match command.split {
        Some(_) => 1,
        None if OF_ELEMENTS.contains(&command.name) && !has_options => 2,
        None => return None,
    };
    // An even number of arguments keeps pairs together.
    words.truncate(WORDS_MAX - (WORDS_MAX - repeated) % 2);
    let arguments = after_words(&line[memchr::memchr(b'"', line)?..], repeated)?;
    let rest = after_words(arguments, words.len() - repeated)?;
    Some([&line[..line.len() - arguments.len()], rest].concat())
}

fn after_words(text: &[u8], count: usize) -> Option<&[u8]> {
    let mut word = Vec::new();
    (0..count).try_fold(text, |text, _| {
        word.clear();
        Some(quoted(text.get(1..)?, &mut word).ok()?.trim_ascii_start())
    })
}
