//! The eviction policies of a master and its replicas.
//!
//! All nodes have the same keys, because only the master evicts. But it sends its replicas no reads, so each node has its own idea of
//! which keys are popular, and a replica acts on that after a failover.

use eviction::SimulatedEviction;

use crate::topology::Roles;

pub(super) struct Replicated {
    nodes: Vec<Box<dyn SimulatedEviction>>,
    pub(super) roles: Roles,
    reads: usize,
}

impl Replicated {
    /// The first of the `nodes` is the master, and gets all reads.
    pub(super) fn new(nodes: Vec<Box<dyn SimulatedEviction>>) -> Self {
        Self {
            nodes,
            roles: Roles::default(),
            reads: 0,
        }
    }

    fn on_all(&mut self, mut action: impl FnMut(&mut dyn SimulatedEviction)) {
        for node in &mut self.nodes {
            action(node.as_mut());
        }
    }
}

impl SimulatedEviction for Replicated {
    fn contains(&self, key: u32) -> bool {
        self.nodes[self.roles.master].contains(key)
    }

    fn on_miss(&mut self, key: u32, bytes: u64) {
        self.on_all(|node| node.on_miss(key, bytes));
    }

    fn insert(&mut self, key: u32) {
        self.on_all(|node| node.insert(key));
    }

    fn on_access(&mut self, key: u32) {
        self.on_all(|node| node.on_access(key));
    }

    fn on_read(&mut self, key: u32) {
        self.reads += 1;
        self.nodes[self.roles.reader(self.reads)].on_read(key);
    }

    fn on_modify(&mut self, key: u32) {
        self.on_all(|node| node.on_modify(key));
    }

    fn remove(&mut self, key: u32) {
        self.on_all(|node| node.remove(key));
    }

    fn evict(&mut self) -> Option<u32> {
        let master = self.roles.master;
        let key = self.nodes[master].evict()?;
        for (index, node) in self.nodes.iter_mut().enumerate() {
            if index != master {
                node.remove(key);
            }
        }
        Some(key)
    }

    fn set_now_ms(&mut self, now_ms: u64) {
        self.on_all(|node| node.set_now_ms(now_ms));
    }

    fn set_expire_ms(&mut self, key: u32, expire_ms: u64) {
        self.on_all(|node| node.set_expire_ms(key, expire_ms));
    }

    fn set_database(&mut self, key: u32, database: u8) {
        self.on_all(|node| node.set_database(key, database));
    }
}
