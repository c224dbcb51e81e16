//! Results of a phase that came after the fields of [`PhaseRecord`] were fixed: bytes, transactions and the times for connecting.
//!
//! Programs build that type with struct literals, so in memory these results are entries of its two maps, under names that no key space
//! and no operation can have. In JSON they are fields of their own.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::records::{Latency, PhaseRecord, Reads};
use super::search::SearchRecord;

const BYTES: &str = "(bytes)";
const VALUE_BYTES: &str = "(value bytes)";
const TRANSACTIONS: &str = "(transactions)";
const CONNECT: &str = "(connect)";
const TLS_HANDSHAKE: &str = "(tls handshake)";

/// The bytes of commands and replies, without those that TLS and TCP add.
#[derive(Debug, Clone, Copy, Serialize, Deserialize, JsonSchema)]
pub(crate) struct Bytes {
    /// Number of bytes that the clients sent.
    pub(crate) sent: u64,
    /// Number of bytes that the clients received.
    pub(crate) received: u64,
}

/// The replies to EXEC.
#[derive(Debug, Clone, Copy, Serialize, Deserialize, JsonSchema)]
pub(crate) struct Transactions {
    /// Number of all these replies.
    pub(crate) count: u64,
    /// Number of transactions that were not executed, because a watched key had changed.
    pub(crate) aborts: u64,
}

/// The fields of a phase that `reads_by_space` holds in memory.
#[derive(Serialize, Deserialize, JsonSchema)]
pub(super) struct CountFields {
    /// Hits and misses by key space; none if there is only one key space. The misses of the entry `(fields)` are the fields and
    /// members that reads did not find in keys that exist. Those of `(log)` are the commands of a replayed log that were left out, and
    /// its hits the others.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    reads_by_space: BTreeMap<String, Reads>,
    /// The bytes that were sent and received; absent if they were not counted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    bytes: Option<Bytes>,
    /// The sizes of the values that reads found (`hits`) and did not find (`misses`), in bytes; absent if they are unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    value_bytes: Option<Reads>,
    /// The replies to EXEC; absent if the phase has no transactions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    transactions: Option<Transactions>,
    /// The search for the highest rate; absent if the phase has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    search: Option<SearchRecord>,
}

/// The fields of a phase that `latency_by_kind` holds in memory.
#[derive(Serialize, Deserialize, JsonSchema)]
pub(super) struct TimeFields {
    /// Latency by operation (`get`, `set`, …), measured like the phase's `latency`; empty if the phase has only one
    /// operation.
    #[serde(default)]
    latency_by_kind: BTreeMap<String, Latency>,
    /// The time until a new connection was ready, with TLS and the login; absent without `reconnect_every`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    connect: Option<Latency>,
    /// The part of `connect` that the TLS handshake took; absent without TLS.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    tls_handshake: Option<Latency>,
}

impl From<Reads> for Bytes {
    fn from(entry: Reads) -> Self {
        Self {
            sent: entry.hits,
            received: entry.misses,
        }
    }
}

impl From<Bytes> for Reads {
    fn from(bytes: Bytes) -> Self {
        Self {
            hits: bytes.sent,
            misses: bytes.received,
        }
    }
}

impl From<Reads> for Transactions {
    fn from(entry: Reads) -> Self {
        Self {
            count: entry.hits,
            aborts: entry.misses,
        }
    }
}

impl From<Transactions> for Reads {
    fn from(all: Transactions) -> Self {
        Self {
            hits: all.count,
            misses: all.aborts,
        }
    }
}

impl CountFields {
    pub(super) fn write<S: Serializer>(
        map: &BTreeMap<String, Reads>,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        let mut map = map.clone();
        let search = map.keys().find_map(|name| SearchRecord::of_entry(name));
        map.retain(|name, _| SearchRecord::of_entry(name).is_none());
        let fields = Self {
            search,
            bytes: map.remove(BYTES).map(Bytes::from),
            value_bytes: map.remove(VALUE_BYTES),
            transactions: map.remove(TRANSACTIONS).map(Transactions::from),
            reads_by_space: map,
        };
        fields.serialize(serializer)
    }

    pub(super) fn read<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<BTreeMap<String, Reads>, D::Error> {
        let mut fields = Self::deserialize(deserializer)?;
        put(&mut fields.reads_by_space, BYTES, fields.bytes);
        put(&mut fields.reads_by_space, VALUE_BYTES, fields.value_bytes);
        put(
            &mut fields.reads_by_space,
            TRANSACTIONS,
            fields.transactions,
        );
        (fields.reads_by_space).extend(fields.search.as_ref().map(SearchRecord::entry));
        Ok(fields.reads_by_space)
    }
}

impl TimeFields {
    pub(super) fn write<S: Serializer>(
        map: &BTreeMap<String, Latency>,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        let mut map = map.clone();
        let fields = Self {
            connect: map.remove(CONNECT),
            tls_handshake: map.remove(TLS_HANDSHAKE),
            latency_by_kind: map,
        };
        fields.serialize(serializer)
    }

    pub(super) fn read<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<BTreeMap<String, Latency>, D::Error> {
        let mut fields = Self::deserialize(deserializer)?;
        put(&mut fields.latency_by_kind, CONNECT, fields.connect);
        put(
            &mut fields.latency_by_kind,
            TLS_HANDSHAKE,
            fields.tls_handshake,
        );
        Ok(fields.latency_by_kind)
    }
}

fn put<T>(map: &mut BTreeMap<String, T>, name: &str, entry: Option<impl Into<T>>) {
    map.extend(entry.map(|entry| (name.to_owned(), entry.into())));
}

impl PhaseRecord {
    pub(crate) fn bytes(&self) -> Option<Bytes> {
        self.reads_by_space.get(BYTES).copied().map(Bytes::from)
    }

    pub(crate) fn set_bytes(&mut self, bytes: Option<Bytes>) {
        put(&mut self.reads_by_space, BYTES, bytes);
    }

    /// Returns the sizes of the values that reads have found and missed.
    pub(crate) fn value_bytes(&self) -> Option<Reads> {
        self.reads_by_space.get(VALUE_BYTES).copied()
    }

    pub(crate) fn set_value_bytes(&mut self, bytes: Reads) {
        put(
            &mut self.reads_by_space,
            VALUE_BYTES,
            (bytes != Reads::default()).then_some(bytes),
        );
    }

    pub(crate) fn transactions(&self) -> Option<Transactions> {
        self.reads_by_space
            .get(TRANSACTIONS)
            .copied()
            .map(Transactions::from)
    }

    pub(crate) fn set_transactions(&mut self, transactions: Option<Transactions>) {
        put(&mut self.reads_by_space, TRANSACTIONS, transactions);
    }

    pub(crate) fn connect(&self) -> Option<&Latency> {
        self.latency_by_kind.get(CONNECT)
    }

    pub(crate) fn tls_handshake(&self) -> Option<&Latency> {
        self.latency_by_kind.get(TLS_HANDSHAKE)
    }

    pub(crate) fn set_connect_times(&mut self, connect: Latency, tls_handshake: Latency) {
        put(&mut self.latency_by_kind, CONNECT, Some(connect));
        put(
            &mut self.latency_by_kind,
            TLS_HANDSHAKE,
            Some(tls_handshake).filter(|times| times.count > 0),
        );
    }

    /// Returns the names of the operations that have latencies of their own.
    pub(crate) fn timed_operations(&self) -> impl Iterator<Item = &String> {
        self.latency_by_kind
            .keys()
            .filter(|name| ![CONNECT, TLS_HANDSHAKE].contains(&name.as_str()))
    }
}
