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
//! The tests send random sequences of commands to this server and to redis-server 7.0, in both protocol versions. Replies,
//! keyspace events and the resulting data must be the same, with these exceptions:
//!
//! - Unordered replies (KEYS, SMEMBERS, HGETALL), SCAN cursors and random choices differ, since each server has its own hash
//!   tables and random numbers. Here the directive `seed` makes them repeatable.
//! - OBJECT ENCODING and OBJECT REFCOUNT differ after INCRBYFLOAT and COPY: a string that represents an integer always has the
//!   encoding `int`, and values are never shared.
//! - MEMORY USAGE, DEBUG OBJECT and the memory section of INFO show the memory of this server. MEMORY STATS has no part for each
//!   database.
//! - No command sees expired keys. In redis-server, SCAN with TYPE and MEMORY USAGE can.
//! - If a command has two errors, the servers may report different ones (BITPOS, BITCOUNT).
//! - The score -0, which a negative weight can produce, is kept only by large sorted sets. A set that was built member by member
//!   has been small before and has lost the sign.
//! - BITFIELD differs near the limits of 64 bits, where the overflow check of redis-server itself overflows.
//! - Hashes with expiring fields, which redis-server 7.0 does not have, are dumped in the format of Redis 7.4. RESTORE accepts the
//!   formats of 7.2 and 7.4.
//! - BGSAVE serializes the data set in slices between commands, while redis-server forks. `rdb_changes_since_last_save` counts
//!   keyspace events.
//! - `repl-diskless-load swapdb` works like `disabled`: clients see the old data set until the master's snapshot has been received,
//!   and there is never a second data set in memory. If the snapshot cannot be written to a file in `dir`, it replaces the data set
//!   while it arrives.
//! - A new append-only file begins with the data of the RDB file; redis-server would start empty. It refuses to load a file in which
//!   a command fails.
//! - Client memory counts against `maxmemory` only beyond 24 KiB for each client, so that ordinary clients do not influence eviction.
//!   Replica buffers and the backlog are not part of `used_memory`.
//! - A replica of Valkey 9 understands fields with a TTL, but a Valkey replica of this server does not.
//! - SORT does not change the encoding of a sorted set; redis-server converts it to a skiplist.
//! - BITOP with an expired destination publishes `expired`; redis-server publishes `del`.
//! - COMMAND DOCS has its own summaries, shorter complexities and no history.
//! - CONFIG SET can change `port` and `bind`, but not on a cluster node. Directives without an effect cause a warning in the log.
//!   Connections share their buffers: CLIENT LIST shows only additional ones, and `rbs`, `rbp` and `argv-mem` are always 0. Memory
//!   is never freed in the background, so `lazyfreed_objects` is 0.
//! - CLIENT UNBLOCK returns 0 for a client whose command CLIENT PAUSE has postponed; redis-server 7.0.15 crashes.
//! - `port 0` chooses a free port. By default `save` is empty, `bind` contains only the loopback interface, and DEBUG is allowed
//!   from there.
//! - Modules are not supported, and MODULE LIST is empty. TLS needs the feature `tls`. There is no choice of ciphers, and private keys
//!   must not be encrypted.
//! - ACL LIST and ACL GETUSER show the rules about commands as they were given, and INFO counts refused commands
//!   (`acl_access_denied_cmd` and similar fields), both as in Redis 7.2.
//! - Hash field expiry, which Redis 7.0 does not have, behaves as in Valkey 9.
//! - MSETEX, WAITAOF, ZRANK WITHSCORE, HSCAN NOVALUES, CLIENT KILL MAXAGE and CLUSTER SLOT-STATS behave as in Valkey 9, and XREAD
//!   with `+` as in Redis 8. Replicas and the append-only file get MSETEX as a transaction of SETs.
//! - A replica learns its CLUSTER MYSHARDID when it connects to its master, and not over the cluster bus.
//! - There is no script debugger: after SCRIPT DEBUG YES, the scripts of that connection are refused.
//! - The LRM eviction policies, which Redis 7.0 does not have, behave as in Redis 8.6.
//! - The directive `reported-version` changes the version in INFO, HELLO and LOLWUT, and nothing else.
//!
//! # Architecture
//!
//! `net` reads from the sockets, `resp` parses commands, `command` executes them, and `keyspace` stores the data. `server` contains
//! the state that they share. Each server runs on one thread.

pub mod acl;
pub mod clock;
pub mod cluster;
pub mod cluster_member;
pub mod command;
pub mod command_info;
pub mod config;
pub mod embed;
pub mod keyspace;
pub mod lifecycle;
pub mod log;
pub mod persistence;
pub mod rdb;
pub mod replication;
pub mod resp;
pub mod scripting;
pub mod server;
pub mod slot_migration;
pub mod system;
pub mod text;
pub mod types;

mod net;

pub use clock::Clock;
pub use config::Config;
pub use embed::handle::{Ended, FatalError, Handle, InjectError, Pause, StartError, Stopper};
pub use embed::inspect::{Look, LookError};
pub use log::{Level, Log};
pub use server::listen::BindError;
pub use server::{Options, Server};

mod old_paths;

#[doc(hidden)]
pub use crate::old_paths::in_root::*;
