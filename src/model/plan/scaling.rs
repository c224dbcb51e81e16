//! A workload that is scaled to the memory limit of an external server, where cachebench cannot set one.

use std::ops::Range;
use std::time::Duration;

use super::{Operation, Phase, PhaseEnd, Plan, Ttl};
use crate::OperationExt as _;

/// What `capacity` with `scale: true` asks for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Scaling {
    /// The number of keys in the workload that stands for a full server.
    pub keys: u64,
    /// The most bytes that are written in search of a hidden limit.
    pub up_to_bytes: u64,
}

impl Plan {
    /// Multiplies the number of keys, all ranges of keys and the numbers of requests by `factor`.
    pub fn scale(&mut self, factor: f64) {
        let scaled = |number: u64| (number as f64 * factor).round() as u64;
        let count = scaled(self.keys.count).max(1);
        let range = |keys: &Range<u64>| {
            let start = scaled(keys.start).min(count - 1);
            start..scaled(keys.end).max(start + 1)
        };
        self.keys.count = count;
        for group in &mut self.survival.groups {
            group.keys = range(&group.keys);
        }
        for load in self.phases.iter_mut().filter_map(Phase::load_mut) {
            let (before, keys) = (load.keys.end - load.keys.start, range(&load.keys));
            if let PhaseEnd::Count(requests)
            | PhaseEnd::Either {
                count: requests, ..
            } = &mut load.until
            {
                // A phase that asks for each key once or twice still does.
                let each = *requests as f64 / before.max(1) as f64;
                *requests = ((each * (keys.end - keys.start) as f64).round() as u64).max(1);
            }
            load.keys = keys;
        }
    }

    /// Gives the TTL `ttl` to every plain SET in phases without one. Returns whether there was such a SET.
    pub fn add_ttls(&mut self, ttl: Duration) -> bool {
        let (plain, mut has_added) = (Operation::set(false).words, false);
        for load in self.loads_mut().filter(|load| load.ttl == Ttl::None) {
            for set in load.operations.iter_mut().filter(|one| one.words == plain) {
                set.expire();
                (load.ttl, has_added) = (Ttl::After(ttl), true);
            }
        }
        has_added
    }
}
