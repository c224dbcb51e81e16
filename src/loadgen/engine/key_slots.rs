//! Finds the slot of a request from the number of its key, before the request is encoded, and counts the requests for each slot.

use std::sync::Arc;

use crate::cluster::{Destination, Map, Router, key_of_request};
use cachebench_model::command_table::Command;
use cachebench_model::plan::{Argument, ArgumentPart, Operation, SLOTS, text_bytes};
use cachebench_traffic::number_text::decimal_digits;
use cachebench_traffic::phase::encode::{append_command, arguments};
use cachebench_traffic::phase::phase_traffic::Source;

/// The most entries of a table of slots. A larger one would not stay in the processor's cache.
const REMEMBERED_KEYS: u64 = 1 << 20;
/// The numbers of this many consecutive keys differ only in their last three digits.
const BLOCK: u64 = 1000;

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
            .flat_map(|word| expanded(word, operation))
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
fn expanded(word: &Argument, operation: &Operation) -> Vec<Vec<ArgumentPart>> {
    let first = match word {
        Argument::One(parts) => parts.clone(),
        Argument::Keys(_) | Argument::Pairs(_) => vec![ArgumentPart::Key],
        Argument::Fields(_) => vec![ArgumentPart::Value],
    };
    let count = arguments(word, operation.keys() as usize);
    let others = (1..count).map(|_| vec![ArgumentPart::Value]);
    std::iter::once(first).chain(others).collect()
}

fn sample(part: &ArgumentPart) -> Vec<u8> {
    match part {
        ArgumentPart::Text(text) => text_bytes::bytes(text).into_owned(),
        _ => vec![b'0'],
    }
}

/// Remembers the slots of the keys that one template names.
#[derive(Debug, Default)]
struct Table {
    /// Each entry is a slot plus 1, or 0 until the slot is computed. Without `last_digits`, each key has an entry. With them, only the
    /// keys of the first block and the first key of each later block have one.
    known: Vec<u16>,
    /// CRC16 is linear, so the last three digits of a number change the same bits of the hash slot in all names of the same length. These
    /// are the bits for each value of the digits, for numbers with 4, 5 and more digits. A few small tables stay in the processor's cache,
    /// where one with all keys would not.
    last_digits: Vec<[u16; BLOCK as usize]>,
}

impl Table {
    /// `is_linear` says that the slot is the hash slot of a name in which only the digits of the key's number change.
    fn new(keys: u64, is_linear: bool, mut slot: impl FnMut(u64) -> u16) -> Self {
        let powers_of_ten = std::iter::successors(Some(BLOCK), |power| power.checked_mul(10));
        let changed_bits = |first: u64| {
            let of_zeros = slot(first);
            std::array::from_fn(|digits| slot(first + digits as u64) ^ of_zeros)
        };
        let last_digits: Vec<_> = powers_of_ten
            .take_while(|first| is_linear && first + BLOCK <= keys)
            .map(changed_bits)
            .collect();
        let entries = if last_digits.is_empty() {
            keys
        } else {
            BLOCK + keys / BLOCK + 1
        };
        Self {
            known: vec![0; entries.min(REMEMBERED_KEYS) as usize],
            last_digits,
        }
    }

    #[inline]
    fn slot(&mut self, key: u64, compute: impl FnOnce(u64) -> u16) -> u16 {
        let (block, digits) = (key / BLOCK, key % BLOCK);
        // The names in the first block have different lengths, so each has an entry of its own.
        let (entry, remembered_key, changed_bits) = if block == 0 || self.last_digits.is_empty() {
            (key, key, 0)
        } else if let Some(bits) = self.last_digits.get(decimal_digits(block) - 1) {
            (BLOCK + block, key - digits, bits[digits as usize])
        } else {
            return compute(key);
        };
        let Some(known) = self.known.get_mut(entry as usize) else {
            return compute(key);
        };
        if *known == 0 {
            *known = compute(remembered_key) + 1;
        }
        (*known - 1) ^ changed_bits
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
    /// Whether no request must be parsed to find its node.
    pub(crate) are_complete: bool,
    /// For each operation, the index of the first one with the same key. They share its table.
    table_of: Vec<usize>,
    tables: Vec<Table>,
    name: Vec<u8>,
    /// The requests for each slot that the map has not been told about.
    requests: Vec<u32>,
}

impl KeySlots {
    pub(crate) fn new(
        map: &Arc<Map>,
        operations: &[Operation],
        keys: u64,
        source: &mut Source,
    ) -> Self {
        let operations: Vec<Keys> = operations.iter().map(Keys::of).collect();
        let first_alike = |own: &Keys| operations.iter().position(|other| other.first == own.first);
        let table_of: Vec<usize> = operations.iter().filter_map(first_alike).collect();
        let changes = map.changes();
        let router = map.router();
        let is_linear = router == Router::HashSlots && source.encoder.has_one_name_format();
        let mut name = Vec::new();
        let table = |(index, operation): (usize, &Keys)| match &operation.first {
            Some(parts) if table_of[index] == index => Table::new(keys, is_linear, |key| {
                slot_of(parts, key, &router, source, &mut name)
            }),
            _ => Table::default(),
        };
        Self {
            tables: operations.iter().enumerate().map(table).collect(),
            are_complete: operations.iter().all(|keys| keys.is_complete),
            changes,
            router,
            map: Arc::clone(map),
            operations,
            table_of,
            name,
            requests: vec![0; usize::from(SLOTS)],
        }
    }

    /// Forgets the slots if a sharded server was added or removed. Call this before each batch.
    #[inline]
    pub(crate) fn refresh(&mut self) {
        let changes = self.map.changes();
        if std::mem::replace(&mut self.changes, changes) != changes {
            let router = self.map.router();
            if std::mem::replace(&mut self.router, router) != self.router {
                self.tables.iter_mut().for_each(|table| table.known.fill(0));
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
            self.tables[self.table_of[operation]].slot(key, |key| {
                slot_of(parts, key, &self.router, source, &mut self.name)
            })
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

/// Computes the slot of the key whose name has these `parts`. `name` is room for that name.
#[cold]
fn slot_of(
    parts: &[ArgumentPart],
    key: u64,
    router: &Router,
    source: &mut Source,
    name: &mut Vec<u8>,
) -> u16 {
    name.clear();
    source
        .encoder
        .append_argument(parts, key, &mut source.numbers, name);
    router.slot(name)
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
            ("GET {{tag}}:{i}", true, true),
            ("GET a:{i:05}:profile", true, true),
            ("GET {i}:{key}", true, true),
            ("GET key:{{{i}}}:{i:012}", true, true),
            ("LPUSH list {value}", true, true),
            ("PING", false, true),
            ("MSET {pairs:3}", true, false),
            ("GET k:{number:0..9}", false, false),
        ] {
            let yaml = format!(
                "keys: 2M\nphases: [ mix: {{ count: 1, operations: {{ one: {{ send: '{command}' }} }} }} ]"
            );
            let plan = cachebench_workload::parse(&yaml).unwrap();
            let load = plan.first().loads().next().unwrap();
            let mut source = PhaseTraffic::of(plan.first(), load, 0, 0, 1).source(0);
            let mut slots =
                KeySlots::new(&map, &load.operations, plan.first().keys.count, &mut source);
            assert_eq!(slots.are_complete, is_complete, "{command}");
            for first in [
                3, 77, 3, 999, 1000, 1001, 9_999, 10_000, 123_456, 123_007, 1_999_999,
            ] {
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
