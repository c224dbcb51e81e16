//! Turns the sources into a [`Fitted`](fitted::Fitted) model of today's traffic, which does not change afterwards.

mod bulk_load;
pub(crate) mod constant_traffic;
pub(crate) mod counted_keys;
pub mod described;
pub mod evidence;
pub(crate) mod executed;
pub(crate) mod fitted;
pub(crate) mod fixed_keys;
pub(crate) mod key_shape;
pub(crate) mod network;
pub(crate) mod pattern_names;
pub(crate) mod reading;
pub mod sampled_keys;
pub(crate) mod sizes_by_use;
pub mod source_notes;
pub mod today;
pub(crate) mod uncertainty;
mod watched_growth;
