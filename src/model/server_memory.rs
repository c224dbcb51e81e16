//! The memory that servers need for string keys, so that a cache size in bytes means the `maxmemory` of a server.
//!
//! The formulas for real servers are those of the embedded server's module `memory_model`.

use embedded_server::memory_model::Model;
pub use embedded_server::memory_model::{KeyTables, TableOf};
use eviction::alloc_size::{heap_bytes, memory_of_string};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The number of different commands that a server usually gets. It keeps a latency histogram for each of them.
const USUAL_COMMANDS: u64 = 6;
/// The same for a run with GET and SET, to which cachebench adds three commands of its own.
const COMMANDS_OF_RUN: u64 = 5;

/// What a hash table for each slot adds to a whole cluster with 30,000 keys, as measured on Redis 8.8 and Valkey 9.1.
const SLOT_TABLES_BYTES: u64 = 1_200_000;

/// A client that gets a long reply has a full buffer of its own, and a further block.
const REPLY_BUFFER_BYTES: u64 = (16 + 20) << 10;

/// A server version, which determines how much memory a key needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum ServerMemory {
    /// The embedded server.
    #[serde(rename = "embedded")]
    Embedded,
    /// Redis 7.0 as packaged by Debian and Ubuntu, whose allocator has coarser sizes than that of official builds.
    #[serde(rename = "redis-7.0")]
    Redis70,
    /// Redis 7.4, and official builds and images of the versions from 7.0 to 8.0.
    #[serde(rename = "redis-7.4")]
    Redis74,
    /// Redis 8.2 and 8.4.
    #[serde(rename = "redis-8.2")]
    Redis82,
    /// Redis 8.6 and later, whose collections are smaller.
    #[serde(rename = "redis-8.8")]
    Redis88,
    /// Valkey 9.1.
    #[serde(rename = "valkey-9.1")]
    Valkey91,
}

/// Says so if no model was measured with `server`, such as `redis 8.10.1`, and which one stands in.
pub fn unmeasured(server: &str) -> Option<String> {
    let (name, version) = server
        .split_once(' ')
        .filter(|(name, _)| *name != "cachebench")?;
    let model = Model::closest(name, version).name();
    (!format!("{name}-{version}.").starts_with(&format!("{model}."))).then(|| {
        format!("The memory of keys was not measured with {server}. The model of {model} stands in for it, with an unknown error.")
    })
}

/// For a version without a model of its own, such as `redis-7.2`: the name of the model that stands in, and a note that says so.
pub fn stand_in(server: &str) -> Option<(&'static str, String)> {
    let server = server.to_ascii_lowercase();
    let (name, version) = server.split_once('-')?;
    let is_version = version.contains('.')
        && version
            .split('.')
            .all(|number| number.parse::<u16>().is_ok());
    (is_version && ["redis", "valkey"].contains(&name) && Model::named(&server).is_none()).then(|| {
        let model = Model::closest(name, version).name();
        (model, format!("{model} stands in for {server}, whose memory per key was not measured; real sizes may differ"))
    })
}

/// Returns the memory in bytes of the latency histograms that a real server keeps for this number of commands.
pub fn histogram_bytes(commands: u64) -> u64 {
    Model::Redis70.empty_bytes(0, commands) - Model::Redis70.empty_bytes(0, 0)
}

impl ServerMemory {
    /// The server whose memory counts if neither the user nor a sample names one.
    pub const USUAL: Self = Self::Redis82;

    /// Returns the name that users write.
    #[must_use]
    pub fn name(self) -> &'static str {
        self.model().map_or("embedded", Model::name)
    }

    fn of_model(model: Model) -> Self {
        match model {
            Model::Redis70 => Self::Redis70,
            Model::Redis74 => Self::Redis74,
            Model::Redis82 => Self::Redis82,
            Model::Valkey91 => Self::Valkey91,
            _ => Self::Redis88,
        }
    }

    /// Returns the server whose memory is most similar to that of `name` (`redis` or `valkey`) in `version`, such as `7.2.4`.
    #[must_use]
    pub fn closest(name: &str, version: &str) -> Self {
        Self::of_model(Model::closest(name, version))
    }

    /// Returns the memory in bytes that a server with `clients` connections uses without any key. It counts towards `maxmemory`.
    #[must_use]
    pub fn without_keys_bytes(self, clients: u64) -> u64 {
        (self.model()).map_or(30_000, |model| model.empty_bytes(clients, USUAL_COMMANDS))
    }

    /// Returns the memory in bytes for a key with a string value. The hash tables are not included.
    #[must_use]
    pub fn key_bytes(self, key_length: u64, value_length: u64, has_ttl: bool) -> u64 {
        match self.model() {
            Some(model) => model.string_key_bytes(key_length, value_length, has_ttl),
            None => memory_of_string(key_length as usize, value_length as usize, has_ttl),
        }
    }

    /// Returns the memory in bytes for a key and the object that refers to its value, if the value has an allocation of its own.
    #[must_use]
    pub fn key_without_value_bytes(self, key_length: u64, has_ttl: bool) -> u64 {
        match self.model() {
            Some(model) => model.key_without_value_bytes(key_length, has_ttl),
            None => memory_of_string(key_length as usize, 0, has_ttl),
        }
    }

    /// Returns the memory in bytes for a string that is a part of a value, such as a member of a set.
    #[must_use]
    pub fn string_bytes(self, length: u64) -> u64 {
        match self.model() {
            Some(model) => model.string_bytes(length),
            None => self.allocated(length + 2),
        }
    }

    /// Returns the size that the allocator reserves for `bytes`. The packages of Debian use its default sizes, and official builds
    /// finer ones.
    #[must_use]
    fn allocated(self, bytes: u64) -> u64 {
        match self.model() {
            Some(model) => model.allocated(bytes),
            None => heap_bytes(bytes as usize) as u64,
        }
    }

    /// Returns the memory in bytes of the hash table for `keys` keys. Keys with a TTL are also in a second table.
    #[must_use]
    pub fn table_bytes(self, keys: u64) -> u64 {
        match self.model() {
            Some(model) => model.table_bytes(keys),
            // A bucket has 64 bytes and room for 7 keys. The table grows by an eighth, so that 85 % of the room is used on average.
            None => keys * 64 * 100 / (7 * 85),
        }
    }
}

impl ServerMemory {
    /// Returns the names of all servers that users can write.
    pub fn names() -> Vec<&'static str> {
        let real = Model::ALL.iter().map(|model| model.name());
        [Self::Embedded.name()].into_iter().chain(real).collect()
    }

    /// Returns the server with this name.
    pub fn named(name: &str) -> Option<Self> {
        // The directive `memory-like` of the embedded server calls its own memory `none`.
        let is_embedded = [Self::Embedded.name(), "none"].contains(&name);
        (Model::named(name).map(Self::of_model)).or(is_embedded.then_some(Self::Embedded))
    }

    /// Returns the model of a real server, or `None` for the embedded server.
    pub fn model(self) -> Option<Model> {
        match self {
            Self::Embedded => None,
            Self::Redis70 => Some(Model::Redis70),
            Self::Redis74 => Some(Model::Redis74),
            Self::Redis82 => Some(Model::Redis82),
            Self::Redis88 => Some(Model::Redis88),
            Self::Valkey91 => Some(Model::Valkey91),
        }
    }

    /// Returns the memory in bytes that cluster mode adds to so many `masters` together.
    pub fn cluster_bytes(self, masters: u64) -> u64 {
        self.model().map_or(0, |model| {
            masters * model.cluster_bytes() + u64::from(model != Model::Redis70) * SLOT_TABLES_BYTES
        })
    }

    /// Returns the memory in bytes of an idle client, and that of a busy one apart from its values.
    pub fn client_bytes(self) -> [u64; 2] {
        let idle = self.without_keys_bytes(1) - self.without_keys_bytes(0);
        [idle, idle + REPLY_BUFFER_BYTES]
    }

    /// Like [`without_keys_bytes`](Self::without_keys_bytes), for a server that gets only the commands of a run.
    pub fn empty_bytes_in_run(self, clients: u64) -> u64 {
        (self.model()).map_or(self.without_keys_bytes(clients), |model| {
            model.empty_bytes(clients, COMMANDS_OF_RUN)
        })
    }

    /// Returns the memory in bytes that a server needs besides [`without_keys_bytes`](Self::without_keys_bytes) if a workload sends
    /// this many different `commands`, and not only GET and SET.
    pub fn bytes_for_commands(self, commands: u64) -> u64 {
        let further = |model: Model| {
            model.empty_bytes(0, commands.saturating_sub(2)) - model.empty_bytes(0, 0)
        };
        self.model().map_or(0, further)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Bytes per key (differences of `used_memory`, hash tables included) with 50,000, 100,000 and 300,000 keys of 16 bytes,
    /// measured on Redis 7.0.15 of Debian, and on Redis 7.4.7, Redis 8.6.0 and Valkey 9.1.0 of conda-forge, which have the
    /// allocator sizes of official builds. The second value is the length of the value in bytes, the third whether the keys have a
    /// TTL.
    const MEASURED: [(ServerMemory, u64, bool, [f64; 3]); 24] = [
        (ServerMemory::Redis70, 16, false, [122.5, 122.5, 126.0]),
        (ServerMemory::Redis70, 100, false, [202.5, 202.5, 206.0]),
        (ServerMemory::Redis70, 1000, false, [1114.5, 1114.5, 1118.0]),
        (ServerMemory::Redis70, 16, true, [165.0, 165.0, 172.0]),
        (ServerMemory::Redis70, 100, true, [245.0, 245.0, 252.0]),
        (ServerMemory::Redis70, 1000, true, [1157.0, 1157.0, 1164.0]),
        (ServerMemory::Redis74, 16, false, [98.5, 98.5, 102.0]),
        (ServerMemory::Redis74, 100, false, [186.5, 186.5, 190.0]),
        (ServerMemory::Redis74, 1000, false, [1098.6, 1098.6, 1102.0]),
        (ServerMemory::Redis74, 16, true, [133.0, 133.0, 140.0]),
        (ServerMemory::Redis74, 100, true, [221.0, 221.0, 228.0]),
        (ServerMemory::Redis74, 1000, true, [1133.0, 1133.0, 1140.0]),
        (ServerMemory::Redis82, 16, false, [71.4, 71.3, 73.8]),
        (ServerMemory::Redis82, 100, false, [167.3, 167.3, 169.8]),
        (ServerMemory::Redis82, 1000, false, [1079.3, 1079.3, 1081.8]),
        (ServerMemory::Redis82, 16, true, [94.6, 94.6, 99.6]),
        (ServerMemory::Redis82, 100, true, [190.6, 190.6, 195.6]),
        (ServerMemory::Redis82, 1000, true, [1102.6, 1102.6, 1107.6]),
        (ServerMemory::Valkey91, 16, false, [61.4, 61.4, 63.3]),
        (ServerMemory::Valkey91, 100, false, [165.3, 165.3, 167.3]),
        (
            ServerMemory::Valkey91,
            1000,
            false,
            [1077.3, 1077.4, 1079.3],
        ),
        (ServerMemory::Valkey91, 16, true, [82.6, 82.7, 86.6]),
        (ServerMemory::Valkey91, 100, true, [186.6, 186.7, 190.6]),
        (ServerMemory::Valkey91, 1000, true, [1098.6, 1098.7, 1102.6]),
    ];

    /// With 30,000 keys, Valkey 9.1 has used 5,631,336 bytes in cluster mode and 2,522,152 without it.
    #[test]
    fn cluster_mode_takes_memory_from_the_keys() {
        assert!(
            ServerMemory::Valkey91
                .cluster_bytes(1)
                .abs_diff(5_631_336 - 2_522_152)
                < 100_000
        );
    }

    #[test]
    fn the_memory_per_key_equals_that_of_real_servers() {
        for (server, value_length, has_ttl, measured) in MEASURED {
            for (keys, measured) in [50_000, 100_000, 300_000].into_iter().zip(measured) {
                let tables = server.table_bytes(keys) * (1 + u64::from(has_ttl));
                let computed = server.key_bytes(16, value_length, has_ttl) as f64
                    + tables as f64 / keys as f64;
                let error = (computed / measured - 1.0).abs();
                assert!(
                    error < 0.002,
                    "{server:?} {value_length} {has_ttl} {keys}: {computed}"
                );
            }
        }
    }

    /// Memory per key in bytes for names and values at the limits of the encodings, measured with 60,000 keys on real servers. The
    /// memory of the hash tables is subtracted.
    #[test]
    fn short_values_are_stored_with_the_key() {
        for (server, key_length, value_length, has_ttl, measured) in [
            (ServerMemory::Redis82, 32, 8, false, 80),
            (ServerMemory::Redis82, 29, 8, true, 80),
            (ServerMemory::Redis82, 29, 20, false, 72),
            (ServerMemory::Valkey91, 8, 1, false, 32),
            (ServerMemory::Valkey91, 16, 64, false, 96),
            (ServerMemory::Redis74, 16, 300, false, 384),
        ] {
            let computed = server.key_bytes(key_length, value_length, has_ttl);
            assert_eq!(computed, measured, "{server:?} {key_length} {value_length}");
        }
    }

    #[test]
    fn the_version_of_a_server_chooses_the_formula() {
        for (name, version, expected) in [
            ("redis", "7.0.15", ServerMemory::Redis70),
            ("redis", "7.2.4", ServerMemory::Redis74),
            ("redis", "8.2.1", ServerMemory::Redis82),
            ("redis", "8.6.0", ServerMemory::Redis88),
            ("valkey", "8.0.1", ServerMemory::Redis74),
            ("valkey", "9.1.0", ServerMemory::Valkey91),
            ("", "", ServerMemory::Redis74),
        ] {
            assert_eq!(
                ServerMemory::closest(name, version),
                expected,
                "{name} {version}"
            );
        }
    }
}
