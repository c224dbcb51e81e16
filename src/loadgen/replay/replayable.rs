//! Decides which recorded commands are replayed, and finds their keys.
//!
//! Only commands with recognizable keys that affect nothing else are replayed. Commands that change the server or the
//! connection, block or run scripts are skipped.

use crate::trace::ttl_option;
use crate::workload::command_table::Command;
use crate::workload::commands::effect_of;
use crate::workload::permission::keys_to_replay;
use crate::workload::plan::Effect;

/// Returns the effect of a recorded command and the positions of its keys, or `None` if the command is not replayed.
pub(super) fn replayable(words: &[Vec<u8>]) -> Option<(Effect, Vec<usize>)> {
    let keys = keys_to_replay(words)?;
    let name = std::str::from_utf8(words.first()?).ok()?;
    Some((effect_of(name).unwrap_or(Effect::Other), keys))
}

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
pub(super) fn recorded_ttl_ms(words: &[Vec<u8>]) -> Option<u64> {
    TtlPosition::of(words)?.ttl_ms(words)
}

/// Replaces the TTL in a recorded command by the result of `shortened`, whose argument and result are in milliseconds.
pub(super) fn shorten_ttls(words: &mut [Vec<u8>], shortened: impl Fn(u64) -> u64) {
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dangerous_commands_are_not_replayed() {
        for command in [
            "FLUSHALL",
            "flushdb",
            "CONFIG SET maxmemory 1",
            "SHUTDOWN",
            "DEBUG SLEEP 1",
            "REPLICAOF a 1",
            "EVAL s 1 a",
            "MULTI",
            "WATCH a",
            "SELECT 1",
            "MOVE a 1",
            "COPY a b DB 1",
            "MIGRATE h 1 a 0 5",
            "BLPOP a 0",
            "XREAD BLOCK 0 STREAMS a $",
            "KEYS *",
            "SUBSCRIBE a",
            "PUBLISH a b",
            "CLIENT KILL a",
            "GET",
            "nonsense a",
            "",
        ] {
            assert_eq!(replayable(&words(command)), None, "{command}");
        }
        assert_eq!(replayable(&[b"\xff".to_vec()]), None);
        assert_eq!(replayable(&[]), None);
    }

    fn words(command: &str) -> Vec<Vec<u8>> {
        command.split(' ').map(|word| word.into()).collect()
    }

    #[test]
    fn ttls_are_shortened_in_all_commands() {
        for (command, expected) in [
            ("EXPIRE k 10", "PEXPIRE k 1000"),
            ("pexpire k 10 NX", "PEXPIRE k 1 NX"),
            ("SETEX k 10 ex", "PSETEX k 1000 ex"),
            ("SET k ex NX EX 10", "SET k ex NX PX 1000"),
            ("SET k px", "SET k px"),
            ("GETEX k PX 500", "GETEX k PX 50"),
            ("HEXPIRE k 10 FIELDS 1 f", "HPEXPIRE k 1000 FIELDS 1 f"),
            (
                "HSETEX k FNX EX 10 FIELDS 1 f v",
                "HSETEX k FNX PX 1000 FIELDS 1 f v",
            ),
            ("HSETEX k FIELDS 1 ex 10", "HSETEX k FIELDS 1 ex 10"),
            ("GET k", "GET k"),
        ] {
            let mut words = words(command);
            assert_eq!(
                recorded_ttl_ms(&words).is_some(),
                command != expected,
                "{command}"
            );
            shorten_ttls(&mut words, |ttl_ms| ttl_ms / 10);
            assert_eq!(String::from_utf8(words.join(&b' ')).unwrap(), expected);
        }
    }

    #[test]
    fn keys_are_found_in_commands() {
        for (command, effect, keys) in [
            ("get a", Effect::Read, &[1][..]),
            ("MGET a b c", Effect::ReadMany, &[1, 2, 3]),
            ("mset a 1 b 2", Effect::Write, &[1, 3]),
            ("SETNX a 1", Effect::Other, &[1]),
            ("RENAME a b", Effect::Other, &[1, 2]),
            ("DECRBY a 2", Effect::Write, &[1]),
            ("LMPOP 2 a b LEFT", Effect::Other, &[2, 3]),
        ] {
            let expected = Some((effect, keys.to_vec()));
            assert_eq!(replayable(&words(command)), expected, "{command}");
        }
    }
}
