//! Chooses names and values for a key space, so that its keys need the memory of the pattern's keys.

use std::collections::BTreeMap;

use super::collections::{self, COMPACT_ELEMENTS, Collection};
use cachebench_formulas::Pattern;
use cachebench_formulas::bisection::first_in;
use cachebench_model::limits;
use cachebench_model::plan::KeyType;
use cachebench_model::server_memory::ServerMemory;

/// The usual size of an element in bytes. Servers store collections of such elements in a compact encoding.
const ELEMENT_BYTES: u32 = 40;
/// A collection gets fewer elements if they would be smaller than this.
const ELEMENT_BYTES_MIN: u64 = 8;
/// Keys are written with one mean size if the largest needs less than this multiple of the memory of the smallest.
const SIMILAR: f64 = 2.0;
/// A difference in memory below this share is not corrected.
const EXACT: f64 = 0.015;
/// A number of keys for which hash tables have their average size for each key.
const TYPICAL_KEYS: u64 = 3 << 18;

/// What the keys of a key space contain.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Data {
    pub(super) key_type: KeyType,
    pub(super) elements: u32,
    /// The number of digits in a name.
    pub(super) digits: u8,
    /// Sizes of values or elements in bytes, with their shares.
    pub(super) sizes: BTreeMap<u64, f64>,
}

impl Data {
    /// `text_bytes` is the length of a name without its number, and `keys` the highest number.
    pub(super) fn of(
        pattern: &Pattern,
        server: ServerMemory,
        text_bytes: usize,
        keys: f64,
    ) -> Self {
        let (shape, has_ttl) = (&pattern.shape, pattern.usage.ttl_s.is_finite());
        let needed = (keys.max(1.0).log10() as usize) + 1;
        let digits = (shape.name_bytes as usize)
            .saturating_sub(text_bytes)
            .clamp(needed, 255);
        let original =
            |size: &u32| server.key_bytes(shape.name_bytes.into(), (*size).into(), has_ttl) as f64;
        let mut bytes: Vec<f64> = shape.value_bytes.iter().map(original).collect();
        let tables = server.table_bytes(TYPICAL_KEYS) as f64 / TYPICAL_KEYS as f64;
        let wanted = (shape.memory_bytes - tables * if has_ttl { 2.0 } else { 1.0 }).max(1.0);
        // The equally likely sizes lack the largest keys, which the mean includes.
        let factor = wanted / mean(&bytes);
        if bytes.is_empty() {
            bytes.push(wanted);
        } else if (factor - 1.0).abs() > EXACT {
            bytes.iter_mut().for_each(|bytes| *bytes *= factor);
        }
        let median = shape.value_bytes.get(shape.value_bytes.len() / 2).copied();
        let key_type = match collections::key_type(&shape.value_type) {
            Some(collection) => collection,
            _ if wanted < original(&1) * 0.95 => KeyType::Counter,
            _ => KeyType::String,
        };
        let mut key = Key {
            server,
            key_type,
            elements: match key_type.is_collection() {
                true => (median.unwrap_or(0) / ELEMENT_BYTES).clamp(1, COMPACT_ELEMENTS),
                false => 1,
            },
            name_bytes: text_bytes + digits,
            has_ttl,
        };
        // Some encodings need much memory for each element, and the smallest keys must fit as well.
        let smallest = bytes.first().copied().unwrap_or(wanted);
        while key.elements > 1 && key.memory(ELEMENT_BYTES_MIN) as f64 > smallest {
            key.elements = key.elements * 3 / 4;
        }
        Self {
            key_type,
            elements: key.elements,
            digits: digits as u8,
            sizes: key.sizes(&bytes),
        }
    }
}

fn mean(numbers: &[f64]) -> f64 {
    numbers.iter().sum::<f64>() / numbers.len() as f64
}

/// A key of the workload, apart from the size of its values.
struct Key {
    server: ServerMemory,
    key_type: KeyType,
    elements: u32,
    name_bytes: usize,
    has_ttl: bool,
}

impl Key {
    /// Returns sizes with their shares for keys that need `bytes` of memory, which are equally likely and in ascending order.
    fn sizes(&self, mut bytes: &[f64]) -> BTreeMap<u64, f64> {
        let (all, mut sizes) = (bytes.len() as f64, BTreeMap::new());
        while let Some(smallest) = bytes.first().filter(|_| self.key_type != KeyType::Counter) {
            let count = bytes.partition_point(|one| *one < SIMILAR * smallest);
            let (group, rest) = bytes.split_at(count.max(1));
            for (size, share) in self.around(mean(group)) {
                *sizes.entry(size).or_default() += share * group.len() as f64 / all;
            }
            bytes = rest;
        }
        sizes
    }

    /// Returns one or two sizes whose mean memory is `wanted`, with their shares. An allocator has only a few sizes.
    fn around(&self, wanted: f64) -> Vec<(u64, f64)> {
        let above = self.shortest_with(wanted.ceil() as u64);
        let [low, high] = [(above - 1).max(1), above].map(|size| self.memory(size));
        let is_near = |bytes: u64| (bytes as f64 / wanted - 1.0).abs() <= EXACT;
        let share = (wanted - low as f64) / (high as f64 - low as f64);
        let shares = match (is_near(high) || high <= low, is_near(low)) {
            (true, _) => vec![(high, 1.0)],
            (_, true) => vec![(low, 1.0)],
            _ => vec![(low, 1.0 - share), (high, share)],
        };
        let shares = shares.into_iter();
        shares
            .map(|(bytes, share)| (self.size_for(bytes), share))
            .collect()
    }

    /// Returns the roundest size in the middle of those with which a key needs exactly `bytes`.
    fn size_for(&self, bytes: u64) -> u64 {
        let sizes = self.shortest_with(bytes)..self.shortest_with(bytes + 1);
        let middle = sizes.start.midpoint(sizes.end.saturating_sub(1)).max(1);
        let rounded = (1..4).map(|digits| super::text::rounded(middle as f64, digits) as u64);
        rounded
            .into_iter()
            .find(|size| sizes.contains(size))
            .unwrap_or(middle)
    }

    fn shortest_with(&self, bytes: u64) -> u64 {
        let most = (bytes / u64::from(self.elements) + 1).min(limits::VALUE_BYTES);
        first_in(1..most, |length| self.memory(length) >= bytes)
    }

    /// Returns the memory in bytes of a key whose values have this size, without the hash tables.
    fn memory(&self, size: u64) -> u64 {
        if !self.key_type.is_collection() {
            return self
                .server
                .key_bytes(self.name_bytes as u64, size, self.has_ttl);
        }
        let collection = Collection {
            key_type: self.key_type,
            elements: self.elements,
            element_bytes: size,
            name_bytes: self.name_bytes,
            has_ttl: self.has_ttl,
        };
        collection.memory(self.server)
    }
}
