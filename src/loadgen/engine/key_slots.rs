//! Finds the slot of a request from the number of its key, before the request is encoded, and counts the requests for each slot.

use std::sync::Arc;

use crate::MapExt as _;
use crate::cluster::{Destination, Map, Router, key_of_request};
use cachebench_model::command_table::Command;
use cachebench_model::plan::{Argument, ArgumentPart, Operation, SLOTS, text_bytes};
use cachebench_traffic::EncoderExt as _;
use cachebench_traffic::phase::encode::append_command;
use cachebench_traffic::phase::phase_traffic::Source;

/// The slots of the keys with lower numbers are remembered. A larger table would not stay in the processor's cache.
const REMEMBERED_KEYS: u64 = 1 << 20;

/// What an operation's command template shows about its keys, which decide the hash slot.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Keys {
    /// The first key, if it follows from the number of the request's key.
    first: Option<Vec<ArgumentPart>>,
    reads: bool,
    /// Whether `first` is all that is needed to send a request, which then need not be parsed.
    is_complete: bool,
}

impl Keys {
    fn of(operation: &Operation) -> Self {
        let words: Vec<Vec<ArgumentPart>> = operation
            .words
            .iter()
            .flat_map(|word| arguments(word, operation))
            .collect();
        let samples: Vec<Vec<u8>> = words
            .iter()
            .map(|parts| parts.iter().flat_map(sample).collect())
            .collect();
        let samples: Vec<&[u8]> = samples.iter().map(Vec::as_slice).collect();
        let mut request = Vec::new();
        append_command(&samples, &mut request);
        let parsed = key_of_request::first(&request);
        let key = parsed.and_then(|parsed| words.get(parsed.key_word?));
        let is_known = |part: &ArgumentPart| {
            matches!(
                part,
                ArgumentPart::Text(_) | ArgumentPart::Key | ArgumentPart::KeyNumber(_)
            )
        };
        let first = key.filter(|parts| parts.iter().all(is_known)).cloned();
        let may_be_split = words.len() > 2
            && Command::named(operation.command()).is_some_and(|command| command.split.is_some());
        Self {
            reads: parsed.is_some_and(|parsed| parsed.reads),
            is_complete: first.is_some() == key.is_some() && !may_be_split,
            first,
        }
    }
}

/// The arguments for which `word` stands. Those after the first are like a value: they do not follow from the request's first key.
fn arguments(word: &Argument, operation: &Operation) -> Vec<Vec<ArgumentPart>> {
    let (first, count) = match word {
        Argument::One(parts) => return vec![parts.clone()],
        Argument::Keys(_) => (ArgumentPart::Key, operation.keys()),
        Argument::Pairs(_) => (ArgumentPart::Key, 2 * operation.keys()),
        Argument::Fields(fields) => (ArgumentPart::Value, 2 * fields),
    };
    let others = (1..count).map(|_| vec![ArgumentPart::Value]);
    std::iter::once(vec![first]).chain(others).collect()
}

fn sample(part: &ArgumentPart) -> Vec<u8> {
    match part {
        ArgumentPart::Text(text) => text_bytes::bytes(text).into_owned(),
        _ => vec![b'0'],
    }
}

/// The slots of the requests of one worker.
#[derive(Debug)]
pub(crate) struct KeySlots {
    map: Arc<Map>,
    router: Router,
    /// The map's change counter when `router` was copied. A higher one means that `router` may be outdated.
    changes: u64,
    operations: Vec<Keys>,
    /// For each operation, the first one with the same key. They share a table.
    tables: Vec<usize>,
    /// By operation and key: the slot plus 1, or 0 if it is not known yet.
    known: Vec<Vec<u16>>,
    name: Vec<u8>,
    /// The requests for each slot that the map has not been told about.
    requests: Vec<u32>,
}

impl KeySlots {
    pub(crate) fn new(map: &Arc<Map>, operations: &[Operation], keys: u64) -> Self {
        let operations: Vec<Keys> = operations.iter().map(Keys::of).collect();
        let table = |own: &Keys| {
            operations
                .iter()
                .position(|other| other.first == own.first)
                .unwrap_or(0)
        };
        let tables: Vec<usize> = operations.iter().map(table).collect();
        let length = |(operation, table): (usize, &usize)| {
            if operation == *table {
                keys.min(REMEMBERED_KEYS)
            } else {
                0
            }
        };
        Self {
            changes: map.changes(),
            router: map.router(),
            map: Arc::clone(map),
            known: tables
                .iter()
                .enumerate()
                .map(|table| vec![0; length(table) as usize])
                .collect(),
            operations,
            tables,
            name: Vec::new(),
            requests: vec![0; usize::from(SLOTS)],
        }
    }

    /// Whether no request must be parsed to find its node.
    pub(crate) fn are_complete(&self) -> bool {
        self.operations.iter().all(|keys| keys.is_complete)
    }

    /// Forgets the slots if a sharded server was added or removed. Call this before each batch.
    #[inline]
    pub(crate) fn refresh(&mut self) {
        let changes = self.map.changes();
        if std::mem::replace(&mut self.changes, changes) != changes {
            let router = self.map.router();
            if std::mem::replace(&mut self.router, router) != self.router {
                self.known.iter_mut().for_each(|slots| slots.fill(0));
            }
        }
    }

    /// The slot is also `None` if it does not follow from `key`.
    #[inline]
    pub(crate) fn destination(
        &mut self,
        operation: u16,
        key: u64,
        source: &mut Source,
    ) -> Destination {
        let operation = usize::from(operation);
        let keys = &self.operations[operation];
        let slot = keys.first.as_ref().map(|parts| {
            let known = self.known[self.tables[operation]].get_mut(key as usize);
            if let Some(slot) = known.as_deref().and_then(|known| known.checked_sub(1)) {
                return slot;
            }
            self.name.clear();
            source
                .encoder
                .append_argument(parts, key, &mut source.numbers, &mut self.name);
            let slot = self.router.slot(&self.name);
            if let Some(known) = known {
                *known = slot + 1;
            }
            slot
        });
        Destination {
            slot,
            reads: keys.reads,
        }
    }

    #[inline]
    pub(crate) fn count(&mut self, sent: &[Destination]) {
        for slot in sent.iter().filter_map(|destination| destination.slot) {
            if let Some(requests) = self.requests.get_mut(usize::from(slot)) {
                *requests = requests.saturating_add(1);
            }
        }
    }

    /// Adds the counted requests to those of all workers.
    pub(crate) fn report(&mut self) {
        for (slot, requests) in (0..).zip(&mut self.requests) {
            if *requests > 0 {
                self.map.count_wanted(slot, std::mem::take(requests).into());
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::server_address::Peer;
    use cachebench_traffic::phase::encode::RequestKeys;
    use cachebench_traffic::phase::phase_traffic::PhaseTraffic;

    #[test]
    fn the_slot_of_a_drawn_key_is_that_of_the_encoded_request() {
        let map = Arc::new(Map::new(&[(0..=16_383, Peer::announced("127.0.0.1", 1))]).unwrap());
        for (command, has_slot, is_complete) in [
            ("GET {key}", true, true),
            ("HSET h:{{{i}}} f:{number:0..9} {value}", true, true),
            ("OBJECT FREQ x{key}", true, true),
            ("LPUSH list {value}", true, true),
            ("PING", false, true),
            ("MSET {pairs:3}", true, false),
            ("GET k:{number:0..9}", false, false),
        ] {
            let yaml = format!(
                "keys: 2M\nphases: [ mix: {{ count: 1, operations: {{ one: {{ send: '{command}' }} }} }} ]"
            );
            let plan = cachebench_workload::parse(&yaml).unwrap();
            let load = plan.loads().next().unwrap();
            let mut source = PhaseTraffic::of(&plan, load, 0, 0, 1).source(0);
            let mut slots = KeySlots::new(&map, &load.operations, plan.keys.count);
            assert_eq!(slots.are_complete(), is_complete, "{command}");
            for first in [3, 77, 3, 1_999_999] {
                let mut request = Vec::new();
                let keys = RequestKeys {
                    first,
                    others: &[1, 2],
                    version: 0,
                };
                source
                    .encoder
                    .append(0, keys, &mut source.numbers, &mut request);
                let parsed = key_of_request::first(&request).unwrap();
                let expected = Destination {
                    slot: if has_slot { parsed.slot } else { None },
                    reads: parsed.reads,
                };
                assert_eq!(
                    slots.destination(0, first, &mut source),
                    expected,
                    "{command}"
                );
            }
        }
    }
}
