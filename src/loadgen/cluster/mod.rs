//! Lets the load generator use a cluster like a single server. A [`Map`] stores which node serves which slot, and
//! [`ClusterConnection`] is a connection that sends every request to the right node.
//!
//! The rest of the load generator sees an ordinary connection: replies arrive in the order of the requests. Each client
//! connects to every node that it needs. MOVED and ASK redirections are followed. After a MOVED with new information,
//! the client asks for the current topology, like client libraries do, and all clients share the result. Commands such
//! as MGET with keys in several slots are split.
//!
//! Because replies keep their order, a client with a pipeline waits for slow nodes before it gets later replies from
//! fast ones. Only requests for a node that is silent or down are set aside, so that they delay no others.
//!
//! Servers that the client shards, and a master with replicas, use the same connection. Only their [`Router`] differs.

mod client_library;
mod cluster_connection;
pub mod key_of_request;
mod master_outage;
mod node_connection;
mod redirect;
mod route;
mod router;
pub(crate) mod slot_map;
mod split_by_server;
mod split_by_slot;
pub mod topology;
pub(super) mod unread_replies;

pub use client_library::{Library, LibraryConnection};
pub(crate) use cluster_connection::Client;
pub use cluster_connection::ClusterConnection;
pub use redirect::{REDIRECTIONS_MAX, Redirection};
pub(super) use route::Route;
pub(crate) use router::Destination;
pub use router::Router;
pub use slot_map::{Map, RedirectCounts};
