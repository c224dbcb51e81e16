//! What a `maxmemory-policy` means for a plan.

use cachebench_model::{Family, PolicyKind};

/// The name of a `maxmemory-policy`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Policy(pub String);

impl Policy {
    pub fn all_keys() -> Self {
        Self("allkeys-lru".to_owned())
    }

    pub fn keys_with_ttl() -> Self {
        Self("volatile-lru".to_owned())
    }

    /// LRU among the keys that this policy may evict.
    pub fn lru(&self) -> Self {
        if self.evicts_only_with_ttl() {
            Self::keys_with_ttl()
        } else {
            Self::all_keys()
        }
    }

    pub fn lfu_among(names: &[String]) -> Option<Self> {
        names
            .iter()
            .find(|name| PolicyKind::of(name).family == Family::Lfu)
            .cloned()
            .map(Self)
    }

    /// A cache that evicts nothing has LRU's misses at the sizes at which it accepts all writes.
    pub fn replayed(&self) -> Self {
        if self.evicts_nothing() {
            Self::all_keys()
        } else {
            self.clone()
        }
    }

    /// This policy, and LRU and LFU among the keys that it may evict, or among all keys if it `spares_many`.
    pub fn with_rivals(self, spares_many: bool) -> Vec<String> {
        let scope = if self.evicts_only_with_ttl() && !spares_many {
            "volatile"
        } else {
            "allkeys"
        };
        let others = ["lru", "lfu"].map(|name| format!("{scope}-{name}"));
        let others = others.into_iter().filter(|name| *name != self.0);
        [self.0.clone()].into_iter().chain(others).collect()
    }

    /// Whether a full server rejects writes instead.
    pub fn evicts_nothing(&self) -> bool {
        PolicyKind::of(&self.0).evicts_nothing()
    }

    pub fn evicts_only_with_ttl(&self) -> bool {
        PolicyKind::of(&self.0).evicts_only_with_ttl()
    }

    /// Whether keys without a TTL are evicted too.
    pub fn evicts_all(&self) -> bool {
        PolicyKind::of(&self.0).evicts_all()
    }

    /// Whether it chooses keys in another way than the model, which evicts the least recently used one.
    pub fn differs_from_lru(&self) -> bool {
        !self.evicts_nothing() && PolicyKind::of(&self.0).family != Family::Lru
    }

    /// Whether the idle time of a key is the time since its last write.
    pub fn ignores_reads(&self) -> bool {
        PolicyKind::of(&self.0).family == Family::Lrm
    }
}
