//! The hash slot of a key as specified for Redis Cluster. The load generator and the embedded server compute it with the same code.

pub use embedded_server::cluster::slot::{SLOTS, crc16, of_key, tag};
