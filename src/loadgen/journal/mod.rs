//! A log of what requests did to keys of any type and name, from which [`crate::durability`] finds lost writes.
//!
//! It is made from the bytes that were sent, so it needs no knowledge of templates. It grows with the writes, and is therefore kept only
//! for workloads that a version for each key ([`super::acked_writes`]) cannot cover. A full journal follows fewer and fewer keys.

mod effects;
mod recorder;

pub(super) use recorder::{Outcome, Recorder, Request};

use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

use cachebench_model::command_table::KeyType;

/// Up to this size, a journal follows all keys.
const FULL_BYTES: usize = 256 << 20;
/// With each such step beyond it, it gives up half of them.
const STEP_BYTES: usize = 4 << 20;
/// What a part of a run sends to the first one.
const SENT_BYTES: usize = 64 << 20;

/// Something in a key that one command can read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Cell {
    Key,
    Value,
    /// A field, a member, or a bit of a string.
    Element(KeyType),
    /// The number of elements, or of the bytes of a string.
    Size(KeyType),
}

#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub enum Content {
    Absent,
    /// The bits of an `f64`, which reach other parts without rounding.
    Number(u64),
    /// A hash and a length.
    Text(u32, u32),
    /// Anything but `Absent`.
    Any,
}

impl Content {
    pub(crate) fn of(text: &[u8]) -> Self {
        let hashed = || Self::Text(xxh3_64(text) as u32, text.len() as u32);
        number(text).map_or_else(hashed, Self::number)
    }

    pub(crate) fn number(value: f64) -> Self {
        // The addition turns -0 into 0, as servers do.
        Self::Number((value + 0.0).to_bits())
    }
}

fn number(text: &[u8]) -> Option<f64> {
    let text = Some(text).filter(|text| text.len() <= 64)?;
    str::from_utf8(text).ok()?.trim_end().parse().ok()
}

#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub(crate) enum Act {
    /// Replaces the whole key and its TTL by a string, or by nothing.
    Replace(Content),
    Set(Content),
    Add(f64),
    /// Removes so many elements that have names in the request.
    Remove(f64),
    /// Removes so many elements that the server chooses.
    Take(f64),
    /// Removes elements, but none if there are at most so many.
    Trim(f64),
    ExpireMs(u64),
    Persist,
    Unknown,
}

/// When a request was under way, in nanoseconds since the start of the repetition.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Span {
    pub(crate) sent: u64,
    /// `u64::MAX` without an acknowledgement, because the server may execute the request at any later time.
    pub(crate) heard: u64,
    /// Commands of a sequence share the first number, and the second one is their order.
    turn: (u32, u32),
}

impl Span {
    pub(crate) fn new(sent: u64, heard: u64) -> Self {
        let turn = (0, 0);
        Self { sent, heard, turn }
    }

    pub(crate) fn order(self) -> (u64, (u32, u32)) {
        (self.sent, self.turn)
    }

    /// Whether the server has certainly executed this request before `other`.
    pub(crate) fn is_before(self, other: Self) -> bool {
        match self.sent == other.sent {
            true => {
                self.heard != u64::MAX && self.turn.0 == other.turn.0 && self.turn.1 < other.turn.1
            }
            false => self.heard <= other.sent,
        }
    }
}

#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(crate) struct Change {
    pub(crate) span: Span,
    pub(crate) cell: Cell,
    pub(crate) act: Act,
    /// Whether the reply says that it has taken place.
    pub(crate) is_certain: bool,
    /// The number of the key for which the request was made.
    pub(crate) number: u32,
    /// Where the name of the key begins in the journal, where that of the element begins, and where it ends.
    names: [u32; 3],
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Journal {
    changes: Vec<Change>,
    names: Vec<u8>,
    /// How often half of the keys were given up.
    halvings: u32,
    /// The acknowledged writes other than plain SET and MSET, once for each key.
    pub acknowledged: u64,
}

impl Journal {
    pub fn is_complete(&self) -> bool {
        self.halvings == 0
    }

    pub(crate) fn key(&self, change: &Change) -> &[u8] {
        let [from, to, _] = change.names.map(|at| at as usize);
        self.names.get(from..to).unwrap_or_default()
    }

    pub(crate) fn element(&self, change: &Change) -> &[u8] {
        let [_, from, to] = change.names.map(|at| at as usize);
        self.names.get(from..to).unwrap_or_default()
    }

    /// The changes of the keys that were followed to the end, ordered by key, cell and element.
    pub(crate) fn sorted(&self) -> Vec<&Change> {
        let followed = self
            .changes
            .iter()
            .filter(|one| self.follows(self.key(one)));
        let mut changes: Vec<&Change> = followed.collect();
        changes.sort_unstable_by_key(|one| (self.key(one), one.cell, self.element(one)));
        changes
    }

    fn follows(&self, key: &[u8]) -> bool {
        self.is_complete() || xxh3_64(key).trailing_zeros() >= self.halvings
    }

    fn bytes(&self) -> usize {
        size_of_val(self.changes.as_slice()) + self.names.len()
    }

    fn push(&mut self, key: &[u8], element: &[u8], change: Change) {
        if self.follows(key) {
            let names = [&[][..], key, element].map(|name| {
                self.names.extend_from_slice(name);
                self.names.len() as u32
            });
            self.changes.push(Change { names, ..change });
        }
    }

    /// Frees nothing, because that would pause the load.
    fn limit_growth(&mut self) {
        let is_full = self.bytes() > FULL_BYTES + self.halvings as usize * STEP_BYTES;
        self.halvings += u32::from(is_full);
    }

    fn shrink_to(&mut self, bytes: usize) {
        let mut halvings = self.halvings;
        while self.bytes() > bytes {
            let all = std::mem::take(self);
            self.halvings = halvings;
            self.extend(&all, 0);
            halvings = halvings.saturating_add(1);
        }
    }

    fn extend(&mut self, other: &Self, slack_ns: u64) {
        self.halvings = self.halvings.max(other.halvings);
        self.acknowledged += other.acknowledged;
        for change in &other.changes {
            let mut widened = *change;
            widened.span.sent = change.span.sent.saturating_sub(slack_ns);
            widened.span.heard = change.span.heard.saturating_add(slack_ns);
            self.push(other.key(change), other.element(change), widened);
        }
    }

    /// Adds the journal of another worker, whose clock may differ by `slack_ns`.
    pub(super) fn merge(&mut self, other: &Self, slack_ns: u64) {
        self.extend(other, slack_ns);
        self.shrink_to(FULL_BYTES);
    }

    pub(super) fn encode(&self, out: &mut Vec<u8>) {
        let mut sent = self.clone();
        sent.shrink_to(SENT_BYTES);
        let bytes = serde_json::to_vec(&sent).unwrap_or_default();
        out.extend((bytes.len() as u64).to_le_bytes());
        out.extend(bytes);
    }

    /// Adds what [`Self::encode`] has written at the start of `bytes`, and returns the rest.
    pub(super) fn merge_encoded<'a>(&mut self, bytes: &'a [u8], slack_ns: u64) -> &'a [u8] {
        let (own, rest) = (bytes.split_first_chunk())
            .and_then(|(length, rest)| rest.split_at_checked(u64::from_le_bytes(*length) as usize))
            .unwrap_or_default();
        match serde_json::from_slice(own) {
            Ok(other) => self.merge(&other, slack_ns),
            Err(_) => self.give_up(),
        }
        rest
    }

    /// Follows no key any more, because requests are missing that may have deleted any of them.
    pub fn give_up(&mut self) {
        self.halvings = u64::BITS + 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_journal_gives_up_whole_keys_also_in_other_parts() {
        let mut whole = Journal::default();
        for number in (0..100_u32).cycle().take(300) {
            let change = Change {
                span: Span::new(1, 2),
                cell: Cell::Value,
                act: Act::Add(1.0),
                is_certain: true,
                number,
                names: [0; 3],
            };
            whole.push(&number.to_le_bytes(), b"", change);
        }
        let (mut part, mut bytes) = (whole.clone(), Vec::new());
        part.shrink_to(whole.bytes() / 3);
        part.encode(&mut bytes);
        bytes.push(7);
        assert_eq!(whole.merge_encoded(&bytes, 0), [7]);
        let changes = whole.sorted();
        assert!(!whole.is_complete() && (1..=200).contains(&changes.len()));
        assert!(
            changes
                .chunk_by(|a, b| a.number == b.number)
                .all(|of_key| of_key.len() == 6)
        );
    }
}
