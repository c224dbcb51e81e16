//! An embedded cache server. It speaks the Redis protocol, evicts keys as Redis does, and can run on a virtual clock. It does not
//! depend on the benchmark that uses it.
//!
//! # Use in tests
//!
//! A server runs in the process of the test, on a free port, and stops when its [`Handle`] is dropped. With
//! [`Options::for_tests`] it has a virtual clock and a fixed random seed, so that every run repeats exactly. With
//! [`Clock::Real`] it behaves like any other server.
//!
//! ```
//! use embedded_server::{Options, Server};
//! use std::io::{Read, Write};
//! use std::time::Duration;
//!
//! let node = Server::start(Options::for_tests().with("maxmemory", "2mb")?)?;
//! let mut client = std::net::TcpStream::connect(node.addr())?; // or any Redis client
//! client.write_all(b"SET session token EX 3600\r\n")?;
//! client.read_exact(&mut [0; 5])?; // "+OK"
//!
//! assert_eq!(node.db(0).get("session")?.as_deref(), Some(&b"token"[..]));
//! node.advance(Duration::from_secs(3601)); // moves the virtual clock forward by an hour
//! assert_eq!(node.db(0).get("session")?, None);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! - [`Handle::advance`] moves the virtual clock forward. Keys expire, blocked clients time out, and TIME changes accordingly.
//! - [`Handle::db`] reads keys directly, without changing access times or statistics. [`Handle::snapshot`] and [`Handle::load`]
//!   copy the data set to and from other servers, including redis-server.
//! - [`Handle::inject`] injects [faults](server::fault_injection): errors, delays, lost connections and truncated replies.
//!   [`Handle::pause`] pauses the server, and [`Handle::restart`] restarts it without its data on the same port.
//!
//! ```
//! use embedded_server::server::fault_injection::{Fault, Rule};
//! use embedded_server::{Options, Server};
//! use std::io::{Read, Write};
//!
//! let mut node = Server::start(Options::for_tests())?;
//! let address = node.addr();
//! node.inject(Rule::from(Fault::Drop).on("set").times(1))?; // the next SET is not executed, and its connection is closed
//! let mut client = std::net::TcpStream::connect(address)?;
//! client.write_all(b"SET a 1\r\n")?;
//! assert_eq!(client.read(&mut [0; 1])?, 0);
//! assert!(node.db(0).keys()?.is_empty());
//!
//! node.restart()?;
//! assert_eq!(node.addr(), address);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Differences from Redis 7.0
//!
//! They are listed in `docs/embedded-server.md` of the repository.
//!
//! # Architecture
//!
//! `net` reads from the sockets, `resp` parses commands, `command` executes them, and `keyspace` stores the data. `server` contains
//! the state that they share. Each server runs on one thread.

#![warn(missing_docs)]

#[doc(hidden)]
pub mod acl;
#[doc(hidden)]
pub mod clock;
#[doc(hidden)]
pub mod cluster;
mod cluster_member;
mod command;
mod command_info;
#[doc(hidden)]
pub mod config;
pub mod embed;
#[doc(hidden)]
pub mod keyspace;
mod lifecycle;
#[doc(hidden)]
pub mod log;
#[doc(hidden)]
pub mod memory_model;
mod persistence;
#[doc(hidden)]
pub mod rdb;
mod replication;
#[doc(hidden)]
pub mod resp;
#[doc(hidden)]
pub mod scripting;
pub mod server;
mod slot_migration;
#[doc(hidden)]
pub mod system;
#[doc(hidden)]
pub mod text;
#[doc(hidden)]
pub mod types;

mod net;

pub use clock::Clock;
pub use config::Config;
pub use embed::handle::{Ended, FatalError, Handle, InjectError, Pause, StartError, Stopper};
pub use embed::inspect::{Look, LookError};
pub use log::{Level, Log};
pub use server::listen::BindError;
pub use server::{Options, Server};
