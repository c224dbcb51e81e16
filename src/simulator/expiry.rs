//! Inserts a request of the kind [`Kind::Expire`] where a key expires in an unlimited cache.
//!
//! A cache that evicts writes keys again at other times, so it has deadlines of its own: see `lifetimes.rs`.

use super::by_key::ByKey;
use super::request::{KEEP, Kind, NEVER, Request};
use cachebench_traces::execution::Deadlines;

/// When the keys of a simulation expire.
#[derive(Debug, Default)]
pub(super) struct Expiry {
    deadlines: Deadlines,
    is_stored: ByKey<bool>,
}

impl Expiry {
    /// Inserts the expirations that happen between the `requests` of a chunk.
    pub(super) fn insert_into(&mut self, requests: &mut Vec<Request>) {
        let mut with_expirations = Vec::with_capacity(requests.len() * 2);
        for request in requests.drain(..) {
            while let Some((key, at_ms)) = self.deadlines.take_expired(request.at_ms) {
                self.is_stored.set(key, false);
                with_expirations.push(Request::new((at_ms, 0), key, Kind::Expire));
            }
            self.note(&request);
            with_expirations.push(request);
        }
        *requests = with_expirations;
    }

    /// Updates when the key of `request` expires.
    #[inline]
    pub(super) fn note(&mut self, request: &Request) {
        let was_stored = match request.kind {
            Kind::ReadAndFill | Kind::Add | Kind::Write => self.is_stored.set(request.key, true),
            Kind::Delete => self.is_stored.set(request.key, false),
            _ => false,
        };
        let deadline_ms = match (request.kind, request.ttl_ms) {
            (Kind::Delete, _) => 0,
            (_, KEEP) | (Kind::Read | Kind::Peek | Kind::Expire, _) => return,
            (Kind::ReadAndFill | Kind::Add, _)
                if was_stored || self.deadlines.of(request.key) > 0 =>
            {
                return;
            }
            (_, NEVER) => 0,
            (_, ttl_ms) => request.at_ms.saturating_add(u64::from(ttl_ms)),
        };
        self.deadlines.set(request.key, deadline_ms);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn request(at_ms: u64, key: u32, kind: Kind, ttl_ms: u32) -> Request {
        Request {
            at_ms,
            key,
            bytes: 1,
            value_bytes: 0,
            ttl_ms,
            kind,
            class: 0,
            batch: 0,
            accesses: crate::request::Accesses::ONE_COMMAND,
            slot: 0,
        }
    }

    /// Returns the expiration time and the number of each key that expires.
    fn expirations(mut requests: Vec<Request>) -> Vec<(u64, u32)> {
        let mut expiry = Expiry::default();
        let mut rest = requests.split_off(requests.len() / 2);
        expiry.insert_into(&mut requests);
        expiry.insert_into(&mut rest);
        requests.extend(rest);
        assert!(requests.is_sorted_by_key(|request| request.at_ms));
        let expired = requests.iter().filter(|one| one.kind == Kind::Expire);
        expired.map(|one| (one.at_ms, one.key)).collect()
    }

    #[test]
    fn the_last_write_decides_when_a_key_expires() {
        let write = |at_ms, key, ttl_ms| request(at_ms, key, Kind::Write, ttl_ms);
        let end = request(99, 9, Kind::Read, NEVER);
        assert_eq!(
            expirations(vec![write(1, 0, 5), write(3, 0, 9), end]),
            [(12, 0)]
        );
        assert_eq!(
            expirations(vec![write(1, 0, 9), write(3, 0, 2), end]),
            [(5, 0)]
        );
        assert_eq!(
            expirations(vec![write(1, 0, 9), write(3, 0, KEEP), end]),
            [(10, 0)]
        );
        assert_eq!(
            expirations(vec![write(1, 0, 9), write(3, 0, NEVER), end]),
            []
        );
        let delete = request(3, 0, Kind::Delete, KEEP);
        assert_eq!(expirations(vec![write(1, 0, 9), delete, end]), []);
        assert_eq!(
            expirations(vec![write(1, 0, 9), write(2, 1, 3), end]),
            [(5, 1), (10, 0)]
        );
    }

    #[test]
    fn a_write_that_needs_a_missing_key_does_not_renew_a_ttl() {
        let lock = |at_ms| request(at_ms, 0, Kind::Add, 10);
        let end = request(99, 9, Kind::Read, NEVER);
        assert_eq!(
            expirations(vec![lock(1), lock(8), lock(15), end]),
            [(11, 0), (25, 0)]
        );
    }

    #[test]
    fn a_read_writes_a_missing_key_with_its_ttl() {
        let read = |at_ms| request(at_ms, 0, Kind::ReadAndFill, 10);
        assert_eq!(
            expirations(vec![read(1), read(8), read(30), read(99)]),
            [(11, 0), (40, 0)]
        );
    }

    #[test]
    fn a_hit_gives_no_ttl_to_a_key_without_one() {
        let read = |at_ms, ttl_ms| request(at_ms, 0, Kind::ReadAndFill, ttl_ms);
        assert_eq!(
            expirations(vec![read(1, NEVER), read(8, 5), read(99, 5)]),
            []
        );
    }
}
