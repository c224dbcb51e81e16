//! Eviction policies: which key is removed when a cache is full.
//!
//! Each policy is one file. The policies of a server implement [`EvictionPolicy`] and are listed in `policy_name.rs`: they store 32
//! bits of metadata with each key. A simulator can run them too, and others that implement [`SimulatedEviction`] and are listed in
//! `table.rs`.

#![warn(missing_docs)]

mod allkeys_s3_fifo;
pub mod alloc_size;
mod arc;
mod clock;
mod eviction_pool;
mod evictor;
mod exact_lfu;
mod exact_lru;
#[doc(hidden)]
pub mod expire_cycle;
mod fifo;
mod frequency_sketch;
mod gdsf;
mod ghost_table;
mod hill_climber;
mod key_list;
mod key_queues;
#[doc(hidden)]
pub mod kind;
mod lfu;
mod lfu_counter;
mod lirs;
mod lrm;
mod lru;
mod lru_clock;
mod nodes;
mod noeviction;
mod policy;
mod policy_name;
#[doc(hidden)]
pub mod prefetch;
mod random;
mod rng;
mod s3_fifo;
mod sampled;
mod sieve;
mod simulated;
mod slru;
#[doc(hidden)]
pub mod table;
mod two_q;
mod volatile_ttl;
mod w_tiny_lfu;

pub use evictor::Evictor;
pub use policy::{
    AccessHistory, Candidate, EvictionPolicy, KeyRef, KeyScope, KeySource, MetadataKind,
    PolicyParameters,
};
pub use policy_name::{PolicyName, UnknownPolicy};
pub use rng::Rng;
pub use simulated::{SimulatedEviction, UsePolicy};
