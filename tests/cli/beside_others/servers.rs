//! Servers with keys of others, which are filled, limited and counted without any code of cachebench.

use crate::common::memcached::Memcached;
use crate::common::wait::wait_until;
use crate::common::{Kind, Server, free_port};

pub(super) const MIB: u64 = 1 << 20;
pub(super) const VALUE_BYTES: usize = 900;

/// A Redis or Valkey server, or the masters of a cluster.
pub(super) struct Shared {
    pub(super) nodes: Vec<Server>,
    others: usize,
}

impl Shared {
    pub(super) fn single(kind: Kind, keys: u32) -> Option<Self> {
        let node = Server::start(kind, &["--maxmemory-policy", "allkeys-lru"])?;
        Some(Self::filled(vec![node], keys))
    }

    /// Three masters with an eighth, a quarter and five eighths of the slots.
    pub(super) fn uneven_cluster(keys: u32) -> Option<Self> {
        let mut nodes = Vec::<Server>::new();
        for slots in ["0 2047", "2048 6143", "6144 16383"] {
            let bus = free_port();
            let directives = format!(
                "--maxmemory-policy allkeys-lru --cluster-enabled yes --cluster-node-timeout 60000 --cluster-port {bus}"
            );
            let node = Server::start(Kind::Redis, &directives.split(' ').collect::<Vec<_>>())?;
            node.ask::<()>(&format!("CLUSTER ADDSLOTSRANGE {slots}"));
            for other in &nodes {
                other.ask::<()>(&format!("CLUSTER MEET 127.0.0.1 {} {bus}", node.port));
            }
            nodes.push(node);
        }
        let serves = |node: &Server| {
            node.ask::<String>("CLUSTER INFO")
                .contains("cluster_state:ok")
        };
        wait_until("the cluster serves", || nodes.iter().all(serves));
        Some(Self::filled(nodes, keys))
    }

    pub(super) fn filled(nodes: Vec<Server>, keys: u32) -> Self {
        for node in &nodes {
            let mut connection = node.connect();
            for first in (0..keys).step_by(100) {
                let mut writes = redis::pipe();
                for key in first..keys.min(first + 100) {
                    writes.set_ex(format!("app:{key}"), "x".repeat(VALUE_BYTES), 86_400);
                }
                // A node of a cluster refuses the keys of the other nodes.
                let _ = writes.exec(&mut connection);
            }
        }
        let shared = Self {
            nodes,
            others: keys as usize,
        };
        shared.assert_untouched("the keys were written");
        shared
    }

    pub(super) fn url(&self) -> String {
        self.nodes[0].url()
    }

    pub(super) fn each(&self, field: &str) -> Vec<u64> {
        self.nodes.iter().map(|node| node.info(field)).collect()
    }

    /// Sets the limit of each node so that it has as many bytes free as `free` returns for its index.
    pub(super) fn leave_free(&self, free: impl Fn(usize) -> u64) {
        for (index, node) in self.nodes.iter().enumerate() {
            let limit = node.info("used_memory") + free(index);
            node.ask::<()>(&format!("CONFIG SET maxmemory {limit}"));
        }
    }

    /// Checks that all keys of others are there, and no other key.
    #[track_caller]
    pub(super) fn assert_untouched(&self, what: &str) {
        assert_eq!(self.each("evicted_keys").iter().sum::<u64>(), 0, "{what}");
        let keys = self
            .nodes
            .iter()
            .flat_map(|node| node.ask::<Vec<String>>("KEYS *"));
        let (others, own): (Vec<_>, Vec<_>) = keys.partition(|key| key.starts_with("app:"));
        assert_eq!((others.len(), own.first()), (self.others, None), "{what}");
    }
}

/// The sizes of the values of others, so that they are in several slab classes.
const ITEM_BYTES: [usize; 3] = [100, 1000, 5000];
const ITEMS: usize = 450;

/// Starts a memcached with so many pages, three of which have items of others.
pub(super) fn memcached(pages: u64) -> Option<Memcached> {
    let server = Memcached::start(&format!("-m {pages}"))?;
    let write = |key: usize| {
        let bytes = ITEM_BYTES[key % ITEM_BYTES.len()];
        format!("ms app:{key} {bytes} q\r\n{}\r\n", "x".repeat(bytes))
    };
    server.ask(
        &format!("{}mn\r\n", (0..ITEMS).map(write).collect::<String>()),
        "MN",
    );
    Some(server)
}

pub(super) fn used_pages(server: &Memcached) -> u64 {
    let lines = server.ask("stats slabs\r\n", "END");
    let bytes = lines
        .iter()
        .find_map(|line| line.strip_prefix("STAT total_malloced "));
    bytes.unwrap().parse::<u64>().unwrap().div_ceil(MIB)
}

/// Returns the number of slab classes that have a page.
pub(super) fn used_classes(server: &Memcached) -> u64 {
    let lines = server.ask("stats slabs\r\n", "END");
    lines
        .iter()
        .filter(|line| line.contains(":total_pages "))
        .count() as u64
}

#[track_caller]
pub(super) fn assert_items_untouched(server: &Memcached, what: &str) {
    let lookups: String = (0..ITEMS)
        .map(|key| format!("mg app:{key} u\r\n"))
        .collect();
    let replies = server.ask(&format!("{lookups}mn\r\n"), "MN");
    let present = replies
        .iter()
        .filter(|reply| reply.starts_with("HD"))
        .count();
    assert_eq!((present, server.stat("evictions")), (ITEMS, 0), "{what}");
}
