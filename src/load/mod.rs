//! Everything that sends the requests of a plan to servers, and measures the replies.

pub(crate) mod application;
pub(crate) mod loadgen;
pub(crate) mod origin;
pub(crate) mod parts;
pub(crate) mod read_back;
pub(crate) mod runner;
pub(crate) mod targets;
