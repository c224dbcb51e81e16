//! Decides to which slot of a [`Map`](super::Map) a key belongs. Only a cluster has hash slots. Sharded servers have one slot each,
//! with the index of the server, and a master with replicas has all keys in slot 0.

use std::sync::Arc;

use cachebench_traffic::ring::Ring;
use cachebench_traffic::slot;

/// What decides which node gets a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Destination {
    /// The slot of the request's first key; `None` if it has no key.
    pub(crate) slot: Option<u16>,
    /// Whether the request only reads data, so that a replica can serve it.
    pub(crate) reads: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Router {
    HashSlots,
    Sharded(Arc<Ring>),
    OneMaster,
}

impl Router {
    #[inline]
    pub fn slot(&self, key: &[u8]) -> u16 {
        match self {
            Self::HashSlots => slot::of_key(key),
            Self::Sharded(ring) => ring.server(key),
            Self::OneMaster => 0,
        }
    }
}
