//! Captures a memcached. A running server and saved files give the same [`texts`], from which the sample is made.

pub mod server;
mod stats;
pub mod texts;
