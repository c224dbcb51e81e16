//! The memory of hashes, lists, sets and sorted sets, which is measured by writing them to a server without sockets.

use cachebench_formulas::bisection::first_in;
use cachebench_model::plan::KeyType;
use cachebench_model::server_memory::ServerMemory;
use cachebench_sizing::sample::capture::KeyKind;
use cachebench_traces::execution::{EventKind, Execution};
use cachebench_traces::trace::{Action, Exchange, Request};
use cachebench_workload::traffic_commands;

/// With their default settings, servers store collections within these limits in a compact encoding.
pub(super) const COMPACT_ELEMENTS: u32 = 128;
const COMPACT_BYTES: u64 = 60;
/// Elements of this size in bytes never have a compact encoding.
const LONG_BYTES: u64 = 72;
/// The size of an element in bytes if no source shows it, such as an identifier.
const USUAL_BYTES: u64 = 16;
/// Collections are measured up to this size. The memory of larger ones is extrapolated linearly.
const MEASURED_BYTES_MAX: f64 = 50_000.0;

/// A key whose elements all have the same size.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Collection {
    pub(crate) key_type: KeyType,
    pub(crate) elements: u32,
    pub(crate) element_bytes: u64,
    pub(crate) name_bytes: usize,
    pub(crate) has_ttl: bool,
}

/// Returns the type of a workload that stands for a reply to TYPE, if that is a collection.
pub(super) fn key_type(value_type: &str) -> Option<KeyType> {
    match value_type {
        "hash" => Some(KeyType::Hash),
        "list" | "stream" => Some(KeyType::List),
        "set" => Some(KeyType::Set),
        "zset" => Some(KeyType::Zset),
        _ => None,
    }
}

impl Collection {
    /// Returns the memory in bytes without the hash tables of the database.
    pub(crate) fn memory(self, server: ServerMemory) -> u64 {
        let (name, value) = (
            "k".repeat(self.name_bytes),
            "v".repeat(self.element_bytes as usize),
        );
        let mut commands = vec![traffic_commands::write_template(
            self.key_type,
            self.elements,
        )];
        commands.extend(self.has_ttl.then(|| "EXPIRE {key} 60".to_owned()));
        let (mut execution, mut bytes) = (Execution::new(server), 0);
        for command in commands {
            let word = |word: &str| {
                word.replace("{key}", &name)
                    .replace("{value}", &value)
                    .into_bytes()
            };
            let words: Vec<Vec<u8>> = command.split(' ').map(word).collect();
            let request = Request {
                at_ns: 0,
                database: 0,
                action: Action::Command(&words),
            };
            execution.accept(&request, &Exchange::default(), &mut |executed| {
                for event in executed.events {
                    if let EventKind::Changed(state) = event.kind {
                        bytes = state.bytes;
                    }
                }
            });
        }
        bytes
    }

    /// Returns the collection of a `kind` that needs about `bytes` on `server`.
    fn with_memory(
        kind: &KeyKind,
        has_ttl: bool,
        bytes: f64,
        server: ServerMemory,
    ) -> Option<Self> {
        let key_type = key_type(&kind.value_type)?;
        let measured = bytes.min(MEASURED_BYTES_MAX);
        let with = |elements: u64, element_bytes: u64| Self {
            key_type,
            elements: elements as u32,
            element_bytes,
            name_bytes: kind.name_bytes.clamp(1, 1000) as usize,
            has_ttl,
        };
        let least = |from: u64, to: u64, of: &dyn Fn(u64) -> Self| {
            of(first_in(from..to, |one| {
                of(one).memory(server) as f64 >= measured
            }))
        };
        let counted = |size: u64| least(1, measured as u64 / size + 1, &|count| with(count, size));
        // Redis 7.0 has no compact encoding for sets of text.
        let is_always_table = key_type == KeyType::Set && server == ServerMemory::Redis70;
        let is_table = matches!(kind.encoding.as_str(), "hashtable" | "skiplist");
        let needs_long =
            |elements: u32| is_table && !is_always_table && elements <= COMPACT_ELEMENTS;
        if kind.elements > 0 {
            let elements = (f64::from(kind.elements) * measured / bytes)
                .clamp(1.0, measured.max(8.0) / 8.0) as u64;
            let shortest = if needs_long(elements as u32) {
                LONG_BYTES
            } else {
                1
            };
            return Some(least(shortest, measured as u64 / elements, &|size| {
                with(elements, size)
            }));
        }
        let usual = counted(USUAL_BYTES);
        Some(match usual.elements {
            // The smallest hash table with short elements needs far more memory.
            few if needs_long(few.saturating_sub(1)) => counted(LONG_BYTES),
            many if many > COMPACT_ELEMENTS && !is_table => counted(COMPACT_BYTES),
            _ => usual,
        })
    }
}

/// Returns the memory on the second of `servers` of a key that needs `bytes` on the first, both without the hash tables of the
/// database. Returns nothing unless its elements may need other memory there.
pub(crate) fn converted(
    kind: &KeyKind,
    has_ttl: bool,
    bytes: f64,
    servers: [ServerMemory; 2],
) -> Option<f64> {
    if kind.value_type == "stream" || kind.encoding == "intset" || bytes < 1.0 {
        return None;
    }
    let collection = Collection::with_memory(kind, has_ttl, bytes, servers[0])?;
    let [observed, planned] = servers.map(|server| collection.memory(server) as f64);
    (observed > 0.0).then(|| bytes * planned / observed)
}
