//! Finds the key of an encoded request, which determines the cluster node that must get it.

use super::router::{Destination, Router};
use cachebench_model::command_table::{Command, FirstKey, Flag, Merge};

/// The first request in a buffer of encoded requests, with its hash slot.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct First {
    /// Length of the encoded request in bytes.
    pub(super) length: usize,
    /// Hash slot of the request's first key; `None` if it has no key.
    pub(crate) slot: Option<u16>,
    /// The index of that key among the words of the request.
    pub(crate) key_word: Option<usize>,
    /// For a request with keys in several slots: the number of arguments per key, and how to combine the replies.
    pub(super) in_parts: Option<(usize, Merge)>,
    /// Whether the request only reads data, so that a replica can serve it.
    pub(crate) reads: bool,
}

impl First {
    pub(super) fn destination(&self) -> Destination {
        Destination {
            slot: self.slot,
            reads: self.reads,
        }
    }
}

/// Returns the first request in `bytes`, or `None` if it is incomplete.
pub(crate) fn first(bytes: &[u8]) -> Option<First> {
    first_by(bytes, &Router::HashSlots)
}

/// Returns the hash slot of an encoded request, if it has a key.
pub fn slot(request: &[u8]) -> Option<u16> {
    first(request)?.slot
}

/// Like [`first`], with the slots of `router`.
pub(super) fn first_by(bytes: &[u8], router: &Router) -> Option<First> {
    let (words, mut at) = header(bytes, 0, b'*')?;
    let (mut command, mut first_key): (Option<&Command>, _) = (None, FirstKey::None);
    let (mut key, mut plan, mut is_spread) = (None, None, false);
    let mut key_word = None;
    for index in 0..words {
        let (length, begin) = header(bytes, at, b'$')?;
        let word = bytes.get(begin..begin.checked_add(length)?)?;
        at = begin + length + 2;
        if index == 0 {
            command = Command::named(word);
            // Most commands of modules, which the table lacks, begin with their key.
            first_key = command.map_or(FirstKey::At(1), |command| command.first_key);
            plan =
                command.and_then(|one| Some((1 + usize::from(one.has(Flag::Pairs)), one.split?)));
        } else if key.is_none() {
            match first_key {
                FirstKey::At(place) if place == index => {
                    key = Some(router.slot(word));
                    key_word = Some(index);
                }
                FirstKey::After(mark, from)
                    if index >= from && word.eq_ignore_ascii_case(mark.as_bytes()) =>
                {
                    first_key = FirstKey::At(index + 1);
                }
                FirstKey::None if command.is_some_and(|one| one.has_subcommands) => {
                    command = command.and_then(|one| one.subcommand(word));
                    first_key = command.map_or(FirstKey::None, |command| command.first_key);
                }
                _ => {}
            }
        } else if let Some((stride, _)) = plan.filter(|_| !is_spread) {
            is_spread = (index - 1) % stride == 0 && key != Some(router.slot(word));
        }
    }
    (at <= bytes.len()).then_some(First {
        length: at,
        slot: key,
        key_word,
        in_parts: plan.filter(|_| is_spread),
        reads: key.is_some() && command.is_some_and(|command| command.has(Flag::Readonly)),
    })
}

/// Parses the RESP line at position `at`, such as `*3\r\n`, whose first byte must be `kind`. Returns the number in the
/// line, and the position after the line.
pub(super) fn header(bytes: &[u8], at: usize, kind: u8) -> Option<(usize, usize)> {
    let line = bytes.get(at..)?.strip_prefix(&[kind])?;
    let (mut number, mut digits) = (0_usize, 0);
    for digit in line.iter().take_while(|byte| byte.is_ascii_digit()) {
        number = number
            .checked_mul(10)?
            .checked_add(usize::from(digit - b'0'))?;
        digits += 1;
    }
    let is_whole = digits > 0 && line.get(digits..)?.starts_with(b"\r\n");
    is_whole.then_some((number, at + 1 + digits + 2))
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_traffic::phase::encode::append_command;

    fn parsed(line: &str) -> First {
        let words: Vec<&[u8]> = line.split(' ').map(str::as_bytes).collect();
        let mut bytes = Vec::new();
        append_command(&words, &mut bytes);
        let length = bytes.len();
        assert_eq!(first(&bytes[..length - 1]), None);
        bytes.extend_from_slice(b"*1\r\n$4\r\nPING\r\n");
        let found = first(&bytes).unwrap();
        assert_eq!(found.length, length);
        found
    }

    #[test]
    fn the_first_key_decides() {
        for line in [
            "GET foo",
            "mset foo 1 bar 2",
            "OBJECT FREQ foo",
            "EVAL script 1 foo",
            "XREAD COUNT 2 STREAMS foo 0",
            "LMPOP 1 foo LEFT",
            "SET x{foo}y 1",
            "XREADGROUP GROUP streams c STREAMS foo >",
            "MSETEX 1 foo 1 EX 10",
            "ZUNION 1 foo",
            "BITOP NOT foo foo",
            "DEBUG OBJECT foo",
            "JSON.GET foo",
        ] {
            assert_eq!(parsed(line).slot, Some(12_182), "{line}");
        }
        assert_eq!(parsed("PING").slot, None);
        assert_eq!(parsed("INFO memory").slot, None);
        assert_eq!(parsed("CLUSTER KEYSLOT foo").slot, None);
    }

    #[test]
    fn only_reads_of_keys_may_go_to_replicas() {
        for line in [
            "GET a",
            "XREAD STREAMS a 0",
            "geodist a b c",
            "ZUNION 1 a",
            "HTTL a FIELDS 1 b",
            "XINFO STREAM a",
            "EVAL_RO s 1 a",
        ] {
            assert!(parsed(line).reads, "{line}");
        }
        for line in [
            "SET a 1",
            "GETEX a",
            "XGROUP DESTROY a b",
            "EVAL s 1 a",
            "JSON.SET a $ 1",
            "SCAN 0",
        ] {
            assert!(!parsed(line).reads, "{line}");
        }
    }

    #[test]
    fn requests_with_keys_in_several_slots_are_split_if_possible() {
        for (line, is_spread) in [
            ("MGET foo bar", true),
            ("mset foo bar x{foo} 1", false),
            ("MSET foo 1 bar 2", true),
            ("DEL foo {foo}a", false),
            ("MGET foo", false),
            ("SINTER foo bar", false),
        ] {
            let words: Vec<&[u8]> = line.split(' ').map(str::as_bytes).collect();
            let mut bytes = Vec::new();
            append_command(&words, &mut bytes);
            assert_eq!(
                first(&bytes).unwrap().in_parts.is_some(),
                is_spread,
                "{line}"
            );
        }
    }

    #[test]
    fn invalid_requests_have_no_key() {
        for bytes in [
            b"".as_slice(),
            b"PING\r\n",
            b"*1\r\n",
            b"*1\r\n$99999999999999999999\r\n",
            b"*1\r\n$3\r\nGE",
        ] {
            assert_eq!(first(bytes), None);
        }
    }
}
