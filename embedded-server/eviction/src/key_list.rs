//! A doubly linked list of keys for the policies of a server. The nodes are numbered, and the metadata of a key is the number of
//! its node.

use crate::nodes::{NONE, Node, Nodes};
use crate::policy::{KeyRef, KeySource};

/// Keys from the oldest to the newest, each with a value of type `T`.
#[derive(Debug)]
pub(crate) struct KeyList<T> {
    nodes: Nodes<T>,
    /// The numbers of the oldest and the newest node, or [`NONE`] if the list is empty.
    oldest: u32,
    newest: u32,
    /// The first unused node, or [`NONE`].
    free: u32,
}

impl<T: Default> Default for KeyList<T> {
    fn default() -> Self {
        Self {
            nodes: Nodes::default(),
            oldest: NONE,
            newest: NONE,
            free: NONE,
        }
    }
}

impl<T: Copy + Default> KeyList<T> {
    /// Adds a key as the newest one. Returns the number of its node.
    pub(crate) fn push(&mut self, key: KeyRef, value: T) -> u32 {
        let number = self.add(key, value);
        self.link_newest(number);
        number
    }

    pub(crate) fn remove(&mut self, number: u32) {
        self.unlink(number);
        self.node_mut(number).older = self.free;
        self.free = number;
    }

    pub(crate) fn oldest(&self) -> Option<u32> {
        some(self.oldest)
    }

    /// Returns the number of the next newer node, or `None` if the node is the newest.
    pub(crate) fn newer(&self, number: u32) -> Option<u32> {
        some(self.node(number).newer)
    }

    /// Returns the number of the next older node, or `None` if the node is the oldest.
    pub(crate) fn older(&self, number: u32) -> Option<u32> {
        some(self.node(number).older)
    }

    pub(crate) fn key(&self, number: u32) -> KeyRef {
        let Node { database, id, .. } = *self.node(number);
        KeyRef { database, id }
    }

    pub(crate) fn value(&self, number: u32) -> T {
        self.node(number).value
    }

    pub(crate) fn set_value(&mut self, number: u32, value: T) {
        self.node_mut(number).value = value;
    }

    pub(crate) fn set_key(&mut self, number: u32, key: KeyRef) {
        let node = self.node_mut(number);
        (node.database, node.id) = (key.database, key.id);
    }

    /// Returns the heap memory of the list in bytes.
    pub(crate) fn memory_bytes(&self) -> usize {
        self.nodes.memory_bytes()
    }

    pub(crate) fn newest(&self) -> Option<u32> {
        some(self.newest)
    }

    /// Returns the node of the oldest key that may be evicted.
    pub(crate) fn oldest_evictable(&self, keys: &dyn KeySource) -> Option<u32> {
        let mut next = self.oldest();
        while let Some(number) = next
            && !keys.contains(self.key(number))
        {
            next = self.newer(number);
        }
        next
    }

    /// Adds a key directly after the node `before`, or as the oldest key if `before` is `None`. Returns the number of the new node.
    pub(crate) fn insert_after(&mut self, before: Option<u32>, key: KeyRef, value: T) -> u32 {
        let number = self.add(key, value);
        let older = before.unwrap_or(NONE);
        let newer = before.map_or(self.oldest, |before| self.node(before).newer);
        let node = self.node_mut(number);
        (node.older, node.newer) = (older, newer);
        self.set_newer(older, number);
        self.set_older(newer, number);
        number
    }

    /// Makes a key the newest one.
    #[inline]
    pub(crate) fn renew(&mut self, number: u32) {
        if number != self.newest {
            self.unlink(number);
            self.link_newest(number);
        }
    }

    /// Stores a key and its value in an unused node, which is not in the list yet.
    fn add(&mut self, key: KeyRef, value: T) -> u32 {
        if self.free == NONE {
            self.add_nodes();
        }
        let number = self.free;
        self.free = self.node(number).older;
        self.set_key(number, key);
        self.set_value(number, value);
        number
    }

    #[cold]
    fn add_nodes(&mut self) {
        for number in self.nodes.grow().rev() {
            self.node_mut(number).older = self.free;
            self.free = number;
        }
    }

    #[inline]
    fn link_newest(&mut self, number: u32) {
        let before = self.newest;
        let node = self.node_mut(number);
        (node.older, node.newer) = (before, NONE);
        self.set_newer(before, number);
        self.newest = number;
    }

    #[inline]
    fn unlink(&mut self, number: u32) {
        let Node { older, newer, .. } = *self.node(number);
        self.set_newer(older, newer);
        self.set_older(newer, older);
    }

    /// Sets the node that follows the node `number`. If `number` is [`NONE`], `newer` becomes the oldest node.
    #[inline]
    fn set_newer(&mut self, number: u32, newer: u32) {
        match number {
            NONE => self.oldest = newer,
            _ => self.node_mut(number).newer = newer,
        }
    }

    /// Sets the node before the node `number`. If `number` is [`NONE`], `older` becomes the newest node.
    #[inline]
    fn set_older(&mut self, number: u32, older: u32) {
        match number {
            NONE => self.newest = older,
            _ => self.node_mut(number).older = older,
        }
    }

    #[inline]
    fn node(&self, number: u32) -> &Node<T> {
        self.nodes.node(number)
    }

    #[inline]
    fn node_mut(&mut self, number: u32) -> &mut Node<T> {
        self.nodes.node_mut(number)
    }
}

fn some(number: u32) -> Option<u32> {
    (number != NONE).then_some(number)
}
