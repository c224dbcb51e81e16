//! The write that follows a miss of a key of which a log shows no write. It has the type and the sizes that the lookup suggests.

use super::Replayed;
use crate::trace::{Outcome, Reply, SIZE_MAX};
use cachebench_model::command_table::{KeyType, Miss};

/// Values up to this length consist of digits, because they may be counters. A longer one could exceed the range of INCR.
pub const COUNTER_DIGITS: usize = 18;
/// A collection gets no more elements, however many a recorded reply had.
const ELEMENTS_MAX: usize = 100_000;

/// The protocol adds about so many bytes to each element of a reply.
const FRAME_BYTES: usize = 7;

/// How a missing key is written.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Fill {
    key_type: KeyType,
    /// The fields or members that the read has asked for.
    names: Vec<Vec<u8>>,
    /// The number of elements, if the read names none.
    elements: usize,
    /// The size of all values together, if the log shows it.
    bytes: Option<usize>,
}

impl Replayed<'_> {
    /// How the key with the index `key` among [`Self::looked_up`] is written after a miss. The result is none if nothing is written,
    /// because the command does not ask for a value, as EXISTS and TTL, or changes the key itself, as GETDEL. If the
    /// log has replies, only keys are written that the recorded read has found.
    pub(crate) fn fill(&self, key: usize) -> Option<Fill> {
        let lookup = self.lookup()?;
        let names = match self.command.name {
            "hget" | "zrank" | "zrevrank" | "hstrlen" => self.words.get(2..3),
            _ => lookup.no_field.and(self.words.get(2..)),
        };
        let fill = Fill {
            key_type: lookup.fill?,
            names: names.unwrap_or_default().to_vec(),
            elements: 1,
            bytes: self.found_length(key).map(|length| length as usize),
        };
        match self.exchange.reply {
            None => Some(fill),
            Some(reply) if reply.outcome != Outcome::Value => None,
            Some(reply) => self.as_recorded(fill, lookup.miss, reply),
        }
    }

    /// Gives `fill` the sizes in the recorded `reply`. The result is none unless the reply shows that the key existed.
    fn as_recorded(&self, mut fill: Fill, miss: Miss, reply: Reply) -> Option<Fill> {
        let (name, sizes) = (self.command.name, self.exchange.sizes);
        let number = reply.number.and_then(|number| usize::try_from(number).ok());
        match (miss, name) {
            (Miss::Nil | Miss::EachNil, _) => _ = fill.bytes?,
            (_, "hget" | "hmget" | "zmscore") => {
                let mut found = sizes.iter().map(Option::is_some);
                fill.names.retain(|_| found.next().unwrap_or(false));
                fill.names.first()?;
                let bytes = sizes.iter().flatten().map(|size| *size as usize).sum();
                fill.bytes = (fill.key_type == KeyType::Hash).then_some(bytes);
            }
            (Miss::Hidden | Miss::MaybeAllEmpty, _) => return None,
            (_, "strlen") => fill.bytes = number,
            (_, "hlen" | "llen" | "scard" | "zcard") => fill.elements = number.unwrap_or(1),
            _ if miss == Miss::Empty || name.contains("range") => {
                let number = number.unwrap_or(1);
                fill.elements = number / if name == "hgetall" { 2 } else { 1 };
                let bytes = usize::try_from(reply.bytes).unwrap_or(usize::MAX);
                fill.bytes = Some(bytes.saturating_sub(number.saturating_mul(FRAME_BYTES)));
            }
            _ => {}
        }
        fill.bytes = fill.bytes.map(|bytes| bytes.min(SIZE_MAX as usize));
        Some(fill)
    }
}

impl Fill {
    /// For a key of which only the existence is known.
    pub(crate) const STRING: Self = Self {
        key_type: KeyType::String,
        names: Vec::new(),
        elements: 1,
        bytes: None,
    };

    /// Whether the log shows the size of the value.
    pub(crate) fn has_size(&self) -> bool {
        self.bytes.is_some()
    }

    /// Calls `execute` with each command that writes `key`. The first one creates it.
    ///
    /// `bytes` is the size that the phase's `values` give the key, which its elements share, and `ttl_ms` the phase's `ttl`, or 0.
    /// `value` returns a value with the given length.
    pub(crate) fn commands(
        &self,
        key: &[u8],
        (bytes, ttl_ms): (usize, u64),
        value: impl Fn(usize) -> Vec<u8>,
        execute: &mut impl FnMut(&[&[u8]]),
    ) {
        let count = match self.names.len() {
            0 => self.elements.clamp(1, ELEMENTS_MAX),
            names => names,
        };
        let value = match self.bytes.unwrap_or(bytes) / count {
            length @ 1..=COUNTER_DIGITS => vec![b'1'; length],
            length => value(length),
        };
        let ttl = ttl_ms.to_string();
        if self.key_type == KeyType::String {
            let words: [&[u8]; 5] = [b"SET", key, &value, b"PX", ttl.as_bytes()];
            return execute(&words[..if ttl_ms > 0 { 5 } else { 3 }]);
        }
        let members = self.members(count, value.len());
        let mut words: Vec<&[u8]> = match self.key_type {
            KeyType::String | KeyType::HyperLogLog => vec![b"PFADD", key],
            KeyType::Hash => vec![b"HSET", key],
            KeyType::List => vec![b"RPUSH", key],
            KeyType::Set => vec![b"SADD", key],
            KeyType::SortedSet => vec![b"ZADD", key],
            // Every ID that the log adds later is larger.
            KeyType::Stream => vec![b"XADD", key, b"0-1"],
        };
        for member in &members {
            match self.key_type {
                KeyType::Hash | KeyType::Stream => words.extend([&member[..], &value]),
                KeyType::SortedSet => words.extend([&b"0"[..], member]),
                _ => words.push(member),
            }
        }
        execute(&words);
        if ttl_ms > 0 {
            execute(&[b"PEXPIRE", key, ttl.as_bytes()]);
        }
    }

    /// The fields of a hash or stream, or else the elements, which then have `length` bytes themselves. Their content decides the
    /// results of commands such as SINTER, so it is the same in a run and a simulation.
    fn members(&self, count: usize, length: usize) -> Vec<Vec<u8>> {
        let has_fields = matches!(self.key_type, KeyType::Hash | KeyType::Stream);
        let numbered = |number: usize| {
            let mut member = number.to_string().into_bytes();
            let before = match has_fields {
                true => b"field".to_vec(),
                false => vec![b'0'; length.saturating_sub(member.len())],
            };
            member.splice(..0, before);
            member
        };
        // The members of a set that a read names are too small to stand for the key, so others are added.
        let unnamed = match has_fields && !self.names.is_empty() {
            true => 0,
            false => count,
        };
        let names = self.names.iter().cloned();
        names.chain((1..=unnamed).map(numbered)).collect()
    }
}
