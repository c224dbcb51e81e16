//! The commands of the server. Each group of commands has a file or a folder of handlers.
//!
//! A handler reads its arguments, uses the server's state and writes exactly one reply. `dispatch` has already checked the
//! number of arguments, the ACL rules and `maxmemory`.

mod acl;
pub(crate) mod append_only_player;
mod bitmap;
pub(crate) mod busy_script;
mod client;
mod client_info;
mod client_pause;
mod client_tracking;
mod cluster;
pub(crate) mod cluster_redirect;
mod config;
pub(crate) mod connection;
mod debug;
pub(crate) mod dispatch;
mod dump;
mod error;
mod expire;
mod expire_time;
mod failover;
mod function;
mod generic;
mod geo;
mod hash;
mod hyperloglog;
pub(crate) mod info;
mod introspect;
mod latency;
mod list;
mod master_error;
mod memory;
mod migrate;
mod module;
mod monitor;
mod object;
#[cfg(test)]
mod panic_test;
pub(crate) mod permission;
mod pubsub;
pub(crate) mod random_elements;
mod redact;
mod refusal;
mod replication;
mod save;
mod scan;
pub(crate) mod script_call;
mod scripting;
mod server;
mod set;
mod slowlog;
mod sort;
mod sorted_set;
mod stream;
mod string;
mod transaction;
mod typed_value;

use std::collections::HashMap;
use std::sync::OnceLock;

use crate::resp::Arguments;
use error::Handlers;

use crate::{
    command_info::table,
    server::context::{Context, Handler},
};

/// The handlers of all commands, grouped like the files of this folder.
const GROUPS: &[Handlers] = &[
    string::HANDLERS,
    bitmap::HANDLERS,
    list::HANDLERS,
    hash::HANDLERS,
    set::HANDLERS,
    sorted_set::HANDLERS,
    stream::HANDLERS,
    hyperloglog::HANDLERS,
    geo::HANDLERS,
    sort::HANDLERS,
    generic::HANDLERS,
    expire::HANDLERS,
    object::HANDLERS,
    memory::HANDLERS,
    dump::HANDLERS,
    migrate::HANDLERS,
    connection::HANDLERS,
    client::HANDLERS,
    acl::HANDLERS,
    config::HANDLERS,
    introspect::HANDLERS,
    server::HANDLERS,
    replication::HANDLERS,
    failover::HANDLERS,
    cluster::HANDLERS,
    save::HANDLERS,
    monitor::HANDLERS,
    module::HANDLERS,
    slowlog::HANDLERS,
    latency::HANDLERS,
    pubsub::HANDLERS,
    scripting::HANDLERS,
    function::HANDLERS,
    debug::HANDLERS,
    transaction::HANDLERS,
    #[cfg(test)]
    panic_test::HANDLERS,
];

/// The handler of every command, indexed by [`CommandId`](crate::command_info::CommandId).
pub(crate) fn handlers() -> &'static [Handler] {
    static HANDLERS: OnceLock<Vec<Handler>> = OnceLock::new();
    HANDLERS.get_or_init(|| {
        let by_name: HashMap<&str, Handler> = GROUPS.iter().copied().flatten().copied().collect();
        let commands = table().all().iter();
        commands
            .map(|command| by_name.get(command.full_name).copied().unwrap_or(refuse))
            .collect()
    })
}

fn refuse(context: &mut Context<'_>, _: &Arguments<'_>) {
    context.reply.error("ERR unknown command");
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn every_command_has_a_handler_and_every_handler_a_command() {
        let commands: BTreeSet<_> = table()
            .all()
            .iter()
            .map(|command| command.full_name)
            .collect();
        let handlers = GROUPS.iter().copied().flatten();
        let handled: Vec<_> = handlers.map(|(name, _)| *name).collect();
        assert_eq!(handled.len(), commands.len());
        assert_eq!(handled.into_iter().collect::<BTreeSet<_>>(), commands);
    }
}
