//! The sizes of the keys of a pattern, and their memory on another server than the one that was observed.

use cachebench_formulas::Shape;
use cachebench_formulas::bisection::first_in;
use cachebench_formulas::members::quantile;
use cachebench_model::server_memory::ServerMemory;

/// Number of equally likely sizes that describe a pattern.
const SIZES: u32 = 32;
/// The largest value that servers accept.
const VALUE_BYTES_MAX: u64 = 512 << 20;

/// The keys of a pattern on the server on which they were observed.
pub(crate) struct Measured<'a> {
    pub(crate) server: ServerMemory,
    /// The memory of each key in ascending order.
    pub(crate) bytes: &'a [f64],
    pub(crate) includes_tables: bool,
    pub(crate) name_bytes: u32,
    pub(crate) has_ttl: bool,
    /// Number of keys of all patterns.
    pub(crate) all_keys: u64,
}

impl Measured<'_> {
    /// Returns the shape of the keys on `planned`. Each key is taken for a string with the memory that it has, which for other
    /// types corrects only the memory outside of the value. [`super::evidence::Sources::convert`] corrects their elements.
    pub(crate) fn on(&self, planned: ServerMemory, value_type: String) -> Shape {
        let included = if self.includes_tables {
            self.table_bytes(self.server)
        } else {
            0.0
        };
        let sizes = (0..SIZES).map(|size| {
            let bytes = quantile(self.bytes, (f64::from(size) + 0.5) / f64::from(SIZES));
            self.value_bytes((bytes - included).round() as u64)
        });
        let sizes: Vec<u64> = sizes.collect();
        let on = |server| {
            sizes
                .iter()
                .map(|size| self.key_bytes(server, *size))
                .sum::<u64>()
        };
        let more = (on(planned) as f64 - on(self.server) as f64) / f64::from(SIZES);
        let mean = self.bytes.iter().sum::<f64>() / self.bytes.len().max(1) as f64;
        Shape {
            value_type,
            name_bytes: self.name_bytes,
            // Counters need less memory than any string, and the difference between servers is smaller for them too.
            memory_bytes: (mean - included + more + self.table_bytes(planned))
                .max(mean / 2.0)
                .max(1.0),
            value_bytes: sizes.into_iter().map(|size| size as u32).collect(),
        }
    }

    /// The part of the hash tables for one key. Keys with a TTL are in a second table.
    pub(crate) fn table_bytes(&self, server: ServerMemory) -> f64 {
        let keys = self.all_keys.clamp(1, 1 << 40);
        server.table_bytes(keys) as f64 / keys as f64 * if self.has_ttl { 2.0 } else { 1.0 }
    }

    fn key_bytes(&self, server: ServerMemory, value_bytes: u64) -> u64 {
        server.key_bytes(u64::from(self.name_bytes), value_bytes, self.has_ttl)
    }

    /// Returns the length in the middle of those of the strings whose memory is nearest to `memory_bytes`.
    fn value_bytes(&self, memory_bytes: u64) -> u64 {
        let memory = |length: u64| self.key_bytes(self.server, length);
        let shortest_with = |bytes| first_in(1..VALUE_BYTES_MAX, |length| memory(length) >= bytes);
        let above = shortest_with(memory_bytes);
        let sizes = [memory(above), memory((above - 1).max(1))];
        let nearest = sizes
            .into_iter()
            .min_by_key(|size| size.abs_diff(memory_bytes));
        let nearest = nearest.unwrap_or(memory_bytes);
        u64::midpoint(shortest_with(nearest), shortest_with(nearest + 1) - 1).max(1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `used_memory` of real servers for each of 100,000 keys with names of 16 bytes.
    #[test]
    fn the_memory_on_another_server_is_what_that_server_needs() {
        for (has_ttl, on_redis, on_valkey) in [
            (true, 165.0, 82.7),
            (false, 202.5, 165.3),
            (true, 1157.0, 1098.7),
        ] {
            let measured = Measured {
                server: ServerMemory::Redis70,
                bytes: &[on_redis],
                includes_tables: true,
                name_bytes: 16,
                has_ttl,
                all_keys: 100_000,
            };
            let [same, other] = [ServerMemory::Redis70, ServerMemory::Valkey91]
                .map(|server| measured.on(server, String::new()).memory_bytes);
            assert!((same - on_redis).abs() < 1e-6, "{same}");
            // The memory shows the length of a value only to a size class of the allocator, which can be the next one on Valkey.
            assert!(
                (other - on_valkey).abs() < f64::max(8.5, 0.05 * on_valkey),
                "{other} {on_valkey}"
            );
        }
    }
}
