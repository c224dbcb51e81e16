//! What one request does to one key, and the requests for a whole key with which a simulated cache does the same.

use crate::request::{Accesses, Kind};
use cachebench_model::plan::Ttl;

/// What an operation and its followers do to one of their keys.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct KeyEffect {
    /// The index of the key's shape.
    pub shape: usize,
    /// The lookups that count as hits or misses.
    pub reads: u32,
    /// The TTL with which it stores a missing key, if it does, and whether it does so only after a miss.
    pub creates: Option<Ttl>,
    pub is_refill: bool,
    /// What it does to an existing key. A new TTL is a change too.
    pub deletes: bool,
    pub changes: bool,
    pub new_ttl: Option<Ttl>,
    pub accesses: Accesses,
}

/// A request that a simulated cache gets.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Step {
    pub(crate) kind: Kind,
    /// `None` keeps the TTL.
    pub(crate) ttl: Option<Ttl>,
    pub(crate) accesses: Accesses,
}

impl KeyEffect {
    /// Returns `None` if no requests for a whole key have this effect.
    pub(crate) fn steps(&self) -> Option<Vec<Step>> {
        let is_access = self.accesses.of_existing_key() > 0;
        let read = match self.reads {
            0 => None,
            1 if self.is_refill => Some((Kind::ReadAndFill, self.creates)),
            1 if is_access => Some((Kind::Read, None)),
            1 => Some((Kind::Peek, None)),
            _ => return None,
        };
        let write = match (self.creates, self.new_ttl) {
            (None, _) if self.deletes => Some((Kind::Delete, None)),
            _ if self.deletes => return None,
            (Some(ttl), new_ttl) if !self.is_refill => Some(match new_ttl {
                None if self.changes && ttl == Ttl::None => (Kind::Write, None),
                None => (Kind::Add, Some(ttl)),
                Some(new_ttl) if new_ttl == ttl => (Kind::Write, Some(ttl)),
                Some(_) => return None,
            }),
            (_, Some(ttl)) => Some((Kind::SetTtl, Some(ttl))),
            _ if self.changes || is_access && read.is_none() => return None,
            _ => None,
        };
        // What is meant for an existing key must not reach one that was just refilled.
        let all = if self.is_refill {
            [write, read]
        } else {
            [read, write]
        };
        let step = |(kind, ttl): (Kind, Option<Ttl>)| {
            let accesses = if kind.is_read() || read.is_none() {
                self.accesses
            } else {
                Accesses::new(0, self.accesses.of_new_key())
            };
            Step {
                kind,
                ttl,
                accesses,
            }
        };
        Some(all.into_iter().flatten().map(step).collect())
    }
}
