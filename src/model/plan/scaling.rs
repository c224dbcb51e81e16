//! A workload that is scaled to the memory limit of an external server, where cachebench cannot set one.

use std::ops::Range;
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{FollowUp, FollowUpCondition, Operation, Phase, PhaseEnd, Plan, Ttl};

/// What `capacity` with `scale: true` asks for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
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

    /// Returns the command that `set` sends for a type other than string, such as HSET, and the share of a key's elements that it writes.
    /// The share is below 1 if a collection is too large for one command.
    pub fn typed_set(&self) -> Option<(&Operation, f64)> {
        self.loads().find_map(|load| {
            let index = load.operations.iter().position(Operation::is_typed_set)?;
            let set = &load.operations[index];
            let elements = load.options.command(index).handling.elements;
            let share = elements.map_or(1.0, |all| f64::from(set.values()) / f64::from(all));
            Some((set, share))
        })
    }

    /// Gives the TTL `ttl` to every `set` in phases without one. Returns whether there was such a `set`.
    pub fn add_ttls(&mut self, ttl: Duration) -> bool {
        let plain = Operation::set(false).words;
        let mut has_added = false;
        for load in self.loads_mut().filter(|load| load.ttl == Ttl::None) {
            for index in 0..load.operations.len() {
                let end = load.operations.len();
                let set = &mut load.operations[index];
                if set.words == plain {
                    set.expire();
                } else if set.is_typed_set() && !load.options.command(index).joins_next {
                    // A collection gets its TTL from a following PEXPIRE. That would split a transaction, so writes inside MULTI get no TTL.
                    let follow = set.follow.replace(FollowUp {
                        when: FollowUpCondition::Always,
                        operation: end,
                    });
                    load.operations.push(Operation {
                        name: "set-ttl".to_owned(),
                        share: 0.0,
                        follow,
                        ..Operation::pexpire()
                    });
                } else {
                    continue;
                }
                (load.ttl, has_added) = (Ttl::After(ttl), true);
            }
        }
        has_added
    }
}
