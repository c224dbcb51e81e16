//! What a `maxmemory-policy` means for a plan.

/// The name of a `maxmemory-policy`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Policy(pub String);

impl Policy {
    pub(super) fn all_keys() -> Self {
        Self("allkeys-lru".to_owned())
    }

    pub(super) fn keys_with_ttl() -> Self {
        Self("volatile-lru".to_owned())
    }

    /// Whether a full server rejects writes instead.
    pub fn evicts_nothing(&self) -> bool {
        self.0 == "noeviction"
    }

    pub fn evicts_only_with_ttl(&self) -> bool {
        self.0.starts_with("volatile-")
    }

    /// Whether keys without a TTL are evicted too.
    pub fn evicts_all(&self) -> bool {
        !self.evicts_nothing() && !self.evicts_only_with_ttl()
    }

    /// Whether it chooses keys in another way than the model, which evicts the least recently used one.
    pub fn differs_from_lru(&self) -> bool {
        !self.evicts_nothing() && !self.0.ends_with("-lru")
    }

    /// Whether the idle time of a key is the time since its last write.
    pub fn ignores_reads(&self) -> bool {
        self.0.ends_with("-lrm")
    }
}
