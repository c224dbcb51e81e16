//! Reads from a reply whether the server has found the keys of a command, as it counts them in `keyspace_hits`.

use super::resp::scan::{Reply, Scanner};
use cachebench_model::command_table::{Lookup, Miss, NoField};
use cachebench_model::plan::Effect;
use cachebench_traffic::phase::reply_rules::Rule;

/// A complete reply.
#[derive(Clone, Copy)]
pub(super) struct Answer<'a> {
    pub(super) reply: Reply,
    /// The end of the reply, which is all of it if it has one line.
    pub(super) line: &'a [u8],
    /// The scanner that has just read the reply.
    pub(super) scanner: &'a Scanner,
}

/// What a reply shows about the keys that its command looks up.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Found {
    All,
    None,
    /// This many exist.
    Count(u64),
    /// Those exist for which the reply has no nil.
    NotNil,
    Unknown,
}

impl Answer<'_> {
    /// What the reply, which is no error, shows about the keys.
    pub(super) fn found(self, lookup: Lookup) -> Found {
        match (lookup.miss, self.is_empty(lookup)) {
            (Miss::Count, _) => Found::Count(integer(self.line).unwrap_or(0)),
            (Miss::EachNil, _) => Found::NotNil,
            (Miss::Hidden | Miss::Emptied | Miss::Uncounted, _) => Found::Unknown,
            (Miss::MaybeEmpty | Miss::MaybeAllEmpty, true) => Found::Unknown,
            (Miss::Nil | Miss::Empty | Miss::Marker, true) => Found::None,
            (Miss::Error, _) | (_, false) => Found::All,
        }
    }

    /// Whether the reply is what the command returns for a missing key.
    pub(super) fn is_empty(self, lookup: Lookup) -> bool {
        match (lookup.miss, lookup.no_field) {
            (Miss::Marker, _) => matches!(self.line, b":-2\r\n" | b"+none\r\n"),
            (Miss::MaybeAllEmpty, _) => {
                let (all, nils, zeros) = self.scanner.tally();
                all == nils + zeros
            }
            (Miss::Nil, _) | (_, Some(NoField::Nil)) => self.reply == Reply::Nil,
            _ => matches!(self.reply, Reply::Nil | Reply::Zero),
        }
    }

    /// How many of the fields or members that the command names are missing. They count only if the key exists.
    pub(super) fn missing_fields(self, lookup: Lookup) -> u64 {
        let (_, nils, zeros) = self.scanner.tally();
        match (lookup.no_field, lookup.miss) {
            (None, _) => 0,
            (Some(NoField::Nil), Miss::MaybeAllEmpty) => nils,
            (Some(NoField::Zero), Miss::MaybeAllEmpty) => zeros,
            (Some(_), _) => u64::from(self.is_empty(lookup)),
        }
    }
}

/// Returns the number in a reply such as `:12`, or `None` for other replies.
pub(super) fn integer(reply: &[u8]) -> Option<u64> {
    let digits = reply.strip_prefix(b":")?.trim_ascii_end();
    std::str::from_utf8(digits).ok()?.parse().ok()
}

/// Whether `reply` to this operation means that the key does not exist.
#[inline]
pub(super) fn is_absent(rule: Rule, reply: Reply) -> bool {
    match rule.effect {
        Effect::Read => reply == Reply::Nil,
        Effect::Search | Effect::Exists | Effect::Alter | Effect::Delete => {
            matches!(reply, Reply::Nil | Reply::Zero)
        }
        Effect::ReadMany | Effect::Write | Effect::Other => false,
    }
}
