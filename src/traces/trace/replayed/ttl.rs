//! Finds and changes the TTL in a recorded command.

use crate::trace::ttl_option;
use cachebench_model::command_table::Command;

/// The position of a TTL in a command.
struct TtlPosition {
    /// Index of the argument that determines the unit of the TTL: 0 for the command's name, or the index of an option
    /// such as `EX`.
    unit: usize,
    /// The new name or option in place of this argument when the TTL is replaced by one in milliseconds, for example
    /// `PX`.
    in_ms: &'static str,
    time: usize,
    unit_ms: u64,
}

impl TtlPosition {
    fn of(words: &[Vec<u8>]) -> Option<Self> {
        let is = |word: &[u8], name: &str| word.eq_ignore_ascii_case(name.as_bytes());
        let name = words.first()?;
        let by_name = Command::named(name)?.in_ms.map(|in_ms| Self {
            unit: 0,
            in_ms,
            time: 2,
            unit_ms: if is(name, in_ms) { 1 } else { 1000 },
        });
        by_name.or_else(|| {
            let place = ttl_option(words, ["ex", "px"])?;
            Some(Self {
                unit: place,
                in_ms: "PX",
                time: place + 1,
                unit_ms: if is(words.get(place)?, "ex") { 1000 } else { 1 },
            })
        })
    }

    fn ttl_ms(&self, words: &[Vec<u8>]) -> Option<u64> {
        let time = std::str::from_utf8(words.get(self.time)?).ok()?;
        Some(time.parse::<u64>().ok()?.saturating_mul(self.unit_ms))
    }
}

/// Returns the TTL in a recorded command that counts from the time of the command, such as `EX 10`, in milliseconds.
pub fn recorded_ttl_ms(words: &[Vec<u8>]) -> Option<u64> {
    TtlPosition::of(words)?.ttl_ms(words)
}

/// Replaces the TTL in a recorded command by the result of `shortened`, whose argument and result are in milliseconds.
pub fn shorten_ttls(words: &mut [Vec<u8>], shortened: impl Fn(u64) -> u64) {
    let Some(life) = TtlPosition::of(words) else {
        return;
    };
    let Some(ttl_ms) = life.ttl_ms(words) else {
        return;
    };
    if let Some(word) = words.get_mut(life.unit) {
        *word = life.in_ms.into();
    }
    if let Some(word) = words.get_mut(life.time) {
        *word = shortened(ttl_ms).to_string().into_bytes();
    }
}
