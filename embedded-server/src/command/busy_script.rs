//! Slow scripts. After `busy-reply-threshold` milliseconds a script is suspended and then continued in slices. Between the slices,
//! other clients get a BUSY error, or end the script with SCRIPT KILL, or a function with FUNCTION KILL.

use super::{script_call, transaction};
use crate::resp::Reply;
use crate::scripting::Progress;
use crate::server::Server;
use crate::server::busy_script::BusyScript;
use crate::server::client::Client;
use crate::server::context::Context;

/// How long a slow script runs before the server serves other clients again, in nanoseconds.
const SLICE_NS: u64 = 5_000_000;

impl Server {
    /// Whether a slow script is running, so that most commands get a BUSY error.
    #[inline]
    pub(crate) fn is_busy(&self) -> bool {
        self.busy_script.is_some()
    }

    /// Runs the slow script for one slice of time, if there is one. Returns whether it needs more time.
    pub(crate) fn continue_script(&mut self) -> bool {
        let Some(mut script) = self.busy_script.take() else {
            return false;
        };
        (self.now_us, self.now_ms) = script.now;
        self.keyspace.set_now_ms(self.now_ms);
        let (slot, id) = script.client;
        let is_connected = self.clients.is(slot, id);
        // If the caller has disconnected, its slot may belong to another client by now.
        let caller = is_connected.then(|| self.clients.take(slot)).flatten();
        let mut client = caller.unwrap_or_else(|| script.replacement_client());
        self.enter(&client);
        let mut reply = Reply::new(client.protocol);
        let mut context = Context::new(self, &mut client, &mut reply);
        let is_unfinished = script.run_slice(&mut context);
        script.db = client.db;
        if is_unfinished {
            self.busy_script = Some(script);
        } else {
            self.finish_script(*script, &mut client, reply);
        }
        if is_connected {
            client.wake();
            self.put_back(client);
        }
        self.is_busy()
    }

    /// Completes a slow script: runs the commands that follow it in its transaction, if EXEC called it, and sends the
    /// reply.
    fn finish_script(&mut self, script: BusyScript, client: &mut Client, mut reply: Reply) {
        self.scripting.put_back(script.engine);
        client.blocked = false;
        let mut context = Context::new(self, client, &mut reply);
        if let Some(rest) = script.transaction {
            transaction::execute(&mut context, rest);
        }
        client.send_later(reply.bytes());
        client.held_until = self.append_only.appended();
        self.read_clock();
        self.serve_blocked();
        self.flush_invalidations();
        self.propagate_changed_keys();
    }
}

impl BusyScript {
    /// Runs the slow script for [`SLICE_NS`]. Returns whether the script needs more time.
    fn run_slice(&mut self, context: &mut Context<'_>) -> bool {
        let (mut caller, reply) = script_call::caller(context);
        let progress = self
            .engine
            .resume(&mut caller, reply, &self.callee, SLICE_NS);
        let Progress::Over { is_counted } = progress else {
            return true;
        };
        script_call::end(context, &self.before);
        script_call::count(context, is_counted);
        false
    }

    /// A client that stands in for the one that called the slow script, if that client has disconnected. A script is
    /// always executed to its end.
    fn replacement_client(&self) -> Box<Client> {
        let mut client = Client::new(self.endpoints.clone(), self.login.clone(), self.now.1);
        client.db = self.db;
        client.in_script = true;
        client.deny_blocking = true;
        Box::new(client)
    }
}
