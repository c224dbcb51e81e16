//! Distributions of requests over keys, with one file each.

pub mod alias_table;
pub mod gaussian;
pub mod hotspot;
pub mod latest;
pub mod permutation;
pub mod rejection_table;
pub mod sequential;
pub mod uniform;
pub mod weighted_spaces;
pub mod ycsb_zipfian;
pub mod zipfian;
