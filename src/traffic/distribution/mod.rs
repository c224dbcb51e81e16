//! Distributions of requests over keys, with one file each.

pub(crate) mod alias_table;
pub(crate) mod gaussian;
pub(crate) mod hotspot;
pub(crate) mod latest;
pub(crate) mod permutation;
mod rejection_table;
pub(crate) mod sequential;
pub(crate) mod uniform;
pub(crate) mod weighted_spaces;
pub(crate) mod ycsb_zipfian;
pub(crate) mod zipfian;
