//! Tests cachebench with other software: Redis clients and real servers.
//!
//! If a program is not installed, its test prints `SKIPPED: …`. `scripts/peers.sh` installs them.

mod agreement;
mod client_libraries;
mod clients;
mod commands;
mod engines;
mod fates;
mod flood;
mod lose_replies;
mod server_memory;
mod tutorial;
