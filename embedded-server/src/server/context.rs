//! The state that a command handler works on.

use crate::keyspace::Db;
use crate::resp::{Arguments, Reply};
use crate::server::Server;
use crate::server::client::Client;

/// Executes one command. `arguments` begins with the command's name as the client sent it; for a subcommand such as
/// CONFIG GET, the first two arguments are `CONFIG` and `GET`.
pub(crate) type Handler = fn(&mut Context<'_>, &Arguments<'_>);

/// The state that a [`Handler`] works on: the server, the client that sent the command, and the reply.
pub(crate) struct Context<'a> {
    /// The server that executes the command.
    pub server: &'a mut Server,
    /// The client that sent the command.
    pub client: &'a mut Client,
    /// The reply to the command, in the protocol version of the client.
    pub reply: &'a mut Reply,
}

impl<'a> Context<'a> {
    #[inline(always)]
    pub(crate) fn new(
        server: &'a mut Server,
        client: &'a mut Client,
        reply: &'a mut Reply,
    ) -> Self {
        Self {
            server,
            client,
            reply,
        }
    }
}

impl Context<'_> {
    /// Returns a copy to pass to a function that is not inlined. If that function got this context itself, it could replace the three
    /// references, and the caller would have to load them from memory for each later use.
    #[inline(always)]
    pub(crate) fn reborrow(&mut self) -> Context<'_> {
        Context::new(self.server, self.client, self.reply)
    }

    /// The database that the client has selected.
    #[must_use]
    pub(crate) fn db(&self) -> Db {
        self.client.db
    }

    /// Whether a directive such as `enable-debug-command` allows this client to use a command. The value of the
    /// directive is `yes`, `no`, or `local`, which allows it to clients on this machine.
    pub(crate) fn is_allowed(&self, directive: &str) -> bool {
        match self.server.config.get(directive).as_deref() {
            Some("yes") => true,
            Some("local") => self.client.endpoints.peer.is_local(),
            _ => false,
        }
    }
}
