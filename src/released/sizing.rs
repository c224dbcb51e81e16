//! The released items of `cachebench::sizing`.

pub mod access_log {
    pub use cachebench_sizing::key_growth::KeyGrowth;

    /// A read or write of a key.
    #[derive(Debug, Clone, Copy)]
    pub struct Access {
        /// The number of the key. Keys are numbered from 0 without gaps.
        pub key: u32,
        /// Memory of the key with its value in bytes on the chosen server, without the hash table: see
        /// [`ServerMemory::key_bytes`](super::server_memory::ServerMemory::key_bytes).
        /// 0 if the request does not tell the size of the value.
        pub bytes: u32,
        /// Mean memory of similar keys in bytes, which counts until a request tells the size of the value; 0 if unknown.
        pub similar_bytes: u32,
        /// How the number of such keys grows with traffic.
        pub growth: KeyGrowth,
        /// Whether the request is a read, which reaches the database if the key is not in the cache.
        pub is_read: bool,
    }
}

pub mod answer {
    pub use cachebench_sizing::answer::{
        Answer, Assumption, AssumptionCase, AssumptionKind, Basis, Curve, CurvePoint, Estimate,
        Goal, LossPoint, MemoryPart, MemoryPartKind, NodeLoss, Order, Question, SCHEMA,
        SelfTestPoint, SourceKind, VisitorCase,
    };
}

pub mod error {
    pub use cachebench_sizing::error::SizingError;
}

pub mod key_sample {
    pub use cachebench_sizing::sample::key_sample::{KeySample, SCHEMA, SampledKey};
}

pub mod plan;

pub mod price_list {
    pub use cachebench_sizing::order::price_list::{NodeType, PriceListError, read_price_list};
}

pub mod sampled_keys;

pub mod server_memory {
    pub use cachebench_model::server_memory::ServerMemory;
}

pub mod source;

pub mod usage_profile;

#[cfg(test)]
mod tests;
