//! Parses the replies to CLUSTER SLOTS and CLUSTER SHARDS.

use std::ops::RangeInclusive;

use super::redirect::Redirection;
use crate::resp::value::Value;
use crate::server_address::Peer;

/// A range of hash slots with the master and the replicas that serve it.
#[derive(Debug, PartialEq, Eq)]
pub struct Shard {
    /// The hash slots of the range. A master may have several ranges.
    pub slots: RangeInclusive<u16>,
    /// The address of the master that serves these slots.
    pub master: Peer,
    /// The addresses of the master's replicas.
    pub replicas: Vec<Peer>,
}

impl Shard {
    /// Returns each replica of this slot range, together with its master.
    pub fn replicas(&self) -> impl Iterator<Item = (Peer, Peer)> {
        let replicas = self.replicas.iter();
        replicas.map(|replica| (replica.clone(), self.master.clone()))
    }
}

/// Parses the reply to CLUSTER SLOTS of the node at `seed`. Returns the slot ranges with their nodes, sorted by slot,
/// or an empty list for an error reply.
#[must_use]
pub fn shards(reply: &Value, seed: &Peer) -> Vec<Shard> {
    let rows = match reply {
        Value::List(rows) => rows.as_slice(),
        _ => &[],
    };
    let mut shards: Vec<_> = rows.iter().filter_map(|row| shard(row, seed)).collect();
    shards.sort_by_key(|shard| *shard.slots.start());
    shards
}

/// Parses an entry of CLUSTER SLOTS: first and last slot, the master, and its replicas.
fn shard(row: &Value, seed: &Peer) -> Option<Shard> {
    let Value::List(row) = row else { return None };
    let [
        Value::Integer(first),
        Value::Integer(last),
        master,
        replicas @ ..,
    ] = row.as_slice()
    else {
        return None;
    };
    Some(Shard {
        slots: u16::try_from(*first).ok()?..=u16::try_from(*last).ok()?,
        master: node(master, seed)?,
        replicas: replicas
            .iter()
            .filter_map(|replica| node(replica, seed))
            .collect(),
    })
}

/// Parses a node with host and port. Depending on `cluster-preferred-endpoint-type`, the host is an address or a name,
/// nil (the client should use the host that it already knows), or `?` (the node has no name, but its address is in the
/// additional fields).
fn node(entry: &Value, seed: &Peer) -> Option<Peer> {
    let Value::List(entry) = entry else {
        return None;
    };
    let [host, Value::Integer(port), additional @ ..] = entry.as_slice() else {
        return None;
    };
    let port = u16::try_from(*port).ok()?;
    peer(host.text(), || additional_address(additional), port, seed)
}

/// Finds the IP address in the additional fields of a node in CLUSTER SLOTS. These are names and values, as a list or,
/// in RESP3, as a map.
fn additional_address(additional: &[Value]) -> Option<&str> {
    additional.last()?.field("ip")?.text()
}

/// Parses the reply to CLUSTER SHARDS of the node at `seed`. Returns every replica that has not failed, with its
/// master. Unlike CLUSTER SLOTS, it also contains replicas that have not been synchronized yet.
#[must_use]
pub fn replicas(reply: &Value, seed: &Peer, has_tls: bool) -> Vec<(Peer, Peer)> {
    let rows = match reply {
        Value::List(rows) => rows.as_slice(),
        _ => &[],
    };
    let mut replicas = Vec::new();
    for row in rows {
        let Some(Value::List(nodes)) = row.field("nodes") else {
            continue;
        };
        let are = |role: &'static str| {
            let nodes = nodes.iter().filter(move |node| is_up(node, role));
            nodes.filter_map(|node| node_of_shard(node, seed, has_tls))
        };
        if let Some(master) = are("master").next() {
            replicas.extend(are("replica").map(|replica| (replica, master.clone())));
        }
    }
    replicas
}

/// Whether a node in the reply to CLUSTER SHARDS has the role `role`, such as `replica`, and has not failed.
fn is_up(node: &Value, role: &str) -> bool {
    let is = |name, wanted| node.field(name).and_then(Value::text) == Some(wanted);
    is("role", role) && !is("health", "fail")
}

/// Parses a node in the reply to CLUSTER SHARDS, which may have a separate port for TLS.
fn node_of_shard(node: &Value, seed: &Peer, has_tls: bool) -> Option<Peer> {
    let port = if has_tls { "tls-port" } else { "port" };
    let Some(Value::Integer(port)) = node.field(port) else {
        return None;
    };
    let host = node.field("endpoint").and_then(Value::text);
    let address = || node.field("ip").and_then(Value::text);
    peer(host, address, u16::try_from(*port).ok()?, seed)
}

/// Returns the address of a node that the cluster announces as `host`. If the cluster announces no host, the host of
/// `seed` is used, which is the node that answered.
fn peer<'a>(
    host: Option<&'a str>,
    address: impl FnOnce() -> Option<&'a str>,
    port: u16,
    seed: &Peer,
) -> Option<Peer> {
    let host = match host {
        None | Some("") => None,
        Some("?") => address(),
        host => host,
    };
    match host {
        Some(host) => Some(Peer::announced(host, port)),
        None => seed.with_port(port),
    }
}

impl Redirection<'_> {
    /// Returns the address of the node that must get the request. `from` is the node that sent the redirection.
    pub fn to(&self, from: &Peer) -> Option<Peer> {
        match self.host {
            Some(host) => Some(Peer::announced(host, self.port)),
            None => from.with_port(self.port),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_redirection_without_a_host_stays_on_that_of_its_sender() {
        let from = Peer::announced("10.0.0.1", 7000);
        for (reply, node) in [
            ("-MOVED 1 a.example:7003\r\n", "a.example:7003"),
            ("-ASK 12182 :7001\r\n", "10.0.0.1:7001"),
            ("-MOVED 1 ::1:7002\r\n", "[::1]:7002"),
            ("-MOVED 1 ?:7004\r\n", "10.0.0.1:7004"),
        ] {
            let redirection = Redirection::parse(reply.as_bytes()).unwrap();
            assert_eq!(redirection.to(&from).unwrap().to_string(), node);
        }
    }

    fn bulk(text: &str) -> Value {
        Value::Text(text.as_bytes().to_vec())
    }

    #[test]
    fn slot_ranges_are_parsed_with_master_and_replicas() {
        let seed = Peer::announced("10.0.0.1", 7000);
        let node = |host: &str, port: i64| {
            let host = match host {
                "" => Value::Nil,
                host => bulk(host),
            };
            Value::List(vec![host, Value::Integer(port), bulk("id")])
        };
        let row = |first, nodes: &[Value]| {
            let slots = [Value::Integer(first), Value::Integer(first + 99)];
            shard(&Value::List([&slots, nodes].concat()), &seed)
        };
        let whole = row(0, &[node("127.0.0.1", 7001), node("", 7002)]).unwrap();
        assert_eq!(whole.slots, 0..=99);
        assert_eq!(whole.master.to_string(), "127.0.0.1:7001");
        assert_eq!(whole.replicas[0].to_string(), "10.0.0.1:7002");
        assert_eq!((shard(&Value::Nil, &seed), row(0, &[])), (None, None));
    }

    /// The tested formats are those of Redis 7.0 and 8.2 and of Valkey 9.1, for each value of
    /// `cluster-preferred-endpoint-type`.
    #[test]
    fn nodes_are_found_for_every_kind_of_announced_endpoint() {
        let seed = Peer::announced("entry.example", 7000);
        let found = |host: Value, additional: &[Value]| {
            let node = [&[host, Value::Integer(7001), bulk("id")], additional].concat();
            self::node(&Value::List(node), &seed).unwrap().to_string()
        };
        let address = [bulk("ip"), bulk("10.0.0.9")];
        let additional = Value::List(address.to_vec());
        assert_eq!(
            found(bulk("a.example"), std::slice::from_ref(&additional)),
            "a.example:7001"
        );
        assert_eq!(
            found(Value::Nil, std::slice::from_ref(&additional)),
            "entry.example:7001"
        );
        assert_eq!(found(bulk(""), &[]), "entry.example:7001");
        assert_eq!(found(bulk("?"), &[additional]), "10.0.0.9:7001");
        let [name, ip] = address;
        assert_eq!(
            found(bulk("?"), &[Value::Map(vec![(name, ip)])]),
            "10.0.0.9:7001"
        );
        assert_eq!(found(bulk("?"), &[]), "entry.example:7001");
    }

    /// The tested replies to CLUSTER SHARDS have the formats of Redis 7.0 in RESP2 and of Redis 8.2 in RESP3, without
    /// the fields that are not used.
    #[test]
    fn replicas_without_data_are_found() {
        let seed = Peer::announced("10.0.0.1", 7000);
        let node = |port: i64, role: &str, health: &str| {
            let text = |name: &str, value: &str| (bulk(name), bulk(value));
            vec![
                (bulk("port"), Value::Integer(port)),
                (bulk("tls-port"), Value::Integer(port + 1000)),
                text("endpoint", "10.0.0.9"),
                text("role", role),
                text("health", health),
            ]
        };
        let nodes = [
            node(7001, "master", "fail"),
            node(7002, "master", "online"),
            node(7003, "replica", "loading"),
            node(7004, "replica", "fail"),
        ];
        let flat = |pairs: &Vec<(Value, Value)>| {
            let words = pairs.iter().flat_map(|(name, value)| [name, value]);
            Value::List(words.cloned().collect())
        };
        let old = Value::List(nodes.iter().map(flat).collect());
        let old = Value::List(vec![bulk("slots"), Value::List(vec![]), bulk("nodes"), old]);
        let new = Value::List(nodes.iter().cloned().map(Value::Map).collect());
        let new = Value::Map(vec![(bulk("nodes"), new)]);
        let at = |port| Peer::announced("10.0.0.9", port);
        for row in [old, new] {
            let reply = Value::List(vec![row]);
            assert_eq!(replicas(&reply, &seed, false), [(at(7003), at(7002))]);
            assert_eq!(replicas(&reply, &seed, true), [(at(8003), at(8002))]);
        }
    }
}
