//! What a capture stores: a sample of the keys, the counters of the server, and the polls of a watch.

pub mod account;
pub(crate) mod calibration;
pub mod capture;
pub mod idle_clock;
pub mod key_sample;
pub mod slabs;
pub mod watch;
