//! Decides to which slot of a [`Map`](super::Map) a key belongs. Only a cluster has hash slots. Sharded servers have one slot each,
//! with the index of the server, and a master with replicas has all keys in slot 0.

use std::sync::Arc;

use super::ring::Ring;
use cachebench_traffic::slot;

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
