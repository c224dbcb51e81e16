//! Finds out whether a client waits for a reply, by keeping some replies back for a moment.
//!
//! A client may write the commands of a pipeline one by one. If each write gives its CPU to the proxy, each reply arrives before the
//! next command, and the pipeline looks like a loop. Only a client that goes on without a reply shows the difference.

use std::time::Duration;

use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use super::commands::ParsedWords;
use cachebench_traces::reduce::Words as _;

pub(super) const HOLD: Duration = Duration::from_millis(2);
/// After so many commands of a place, the distance between probes doubles, so that a long suite loses hardly more time than a short one.
const FIRST: u64 = 8;
const PLACES: usize = 1024;

/// Counts the commands of each place in the client's code, which is told by the kinds of a command and of the one before it.
pub(super) struct Probes(Vec<u64>);

impl Probes {
    pub(super) fn new() -> Self {
        Self(vec![0; PLACES])
    }

    /// `previous` is the kind of the connection's last command, and becomes that of `words`.
    pub(super) fn is_due(&mut self, words: &ParsedWords<'_>, previous: &mut u64) -> bool {
        let [name, key] = [0, 1].map(|place| words.get(place).unwrap_or_default());
        let letters = key.iter().position(|byte| !byte.is_ascii_alphabetic());
        let prefix = letters.filter(|end| key[*end].is_ascii_punctuation());
        let kind = xxh3_64_with_seed(&key[..prefix.unwrap_or(0)], xxh3_64(name));
        let place = kind ^ std::mem::replace(previous, kind).rotate_left(32);
        let count = &mut self.0[place as usize % PLACES];
        *count += 1;
        *count <= FIRST || count.is_power_of_two()
    }
}
