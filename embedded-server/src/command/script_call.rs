//! Executes the commands that scripts call. They must pass the checks for ordinary commands, and some that only apply to
//! scripts.

use std::borrow::Cow;

use rand::rngs::StdRng;

use super::dispatch::{refuses_early, refuses_writes};
use super::{cluster_redirect, dispatch, permission, refusal};
use crate::cluster::slot;
use crate::command_info::{Command, Flags};
use crate::log::Level;
use crate::resp::{Arguments, Reply};
use crate::scripting::{Node, Receivers, Run};
use crate::server::Server;
use crate::server::busy_script::ClientBefore;
use crate::server::client::Client;
use crate::server::context::Context;
use crate::server::script_observer::ScriptEvent;

/// How many bytes of a very long reply are added to the reply buffer at a time.
const SLICE_BYTES: usize = 64 * 1024;

/// The server as a script sees it: it can call commands in the name of a client.
pub(super) struct Caller<'a> {
    server: &'a mut Server,
    /// The client that has called the script.
    client: &'a mut Client,
}

/// Splits the context of a command such as EVAL into the server as the script sees it, and the reply.
pub(super) fn caller<'a>(context: &'a mut Context<'_>) -> (Caller<'a>, &'a mut Reply) {
    let caller = Caller {
        server: context.server,
        client: context.client,
    };
    (caller, context.reply)
}

impl Node for Caller<'_> {
    fn call(
        &mut self,
        arguments: &Arguments<'_>,
        script: &mut Run,
        reply: &mut Reply,
    ) -> Option<Cow<'static, [u8]>> {
        let mut context = Context::new(self.server, self.client, reply);
        let refused = run(&mut context, arguments, script)?;
        // The script may catch the error, which INFO counts nevertheless.
        let code = refused.split(|byte| *byte == b' ').next();
        self.server.stats.count_error(code.unwrap_or_default());
        Some(refused)
    }

    fn is_permitted(&self, arguments: &Arguments<'_>) -> Option<bool> {
        let command = self.server.config.renames.resolve(arguments)?;
        let is_denied = permission::is_denied(self.server, self.client, arguments, command);
        Some(!is_denied)
    }

    fn log(&self, level: Level, message: &str) {
        self.server.log(level, message);
    }

    fn random(&mut self) -> &mut StdRng {
        &mut self.server.random
    }

    fn now_us(&self) -> u64 {
        self.server.clock.now_us()
    }
}

/// Executes a command for a script. Returns an error message if the script must not call it.
fn run(
    context: &mut Context<'_>,
    arguments: &Arguments<'_>,
    run: &mut Run,
) -> Option<Cow<'static, [u8]>> {
    let Some(command) = context.server.config.renames.resolve(arguments) else {
        return Some(Cow::Borrowed(
            b"ERR Unknown Redis command called from script",
        ));
    };
    if let Some(text) = check(context, arguments, command, run) {
        if let Some(stats) = context.server.stats.of_mut(command) {
            stats.rejected += 1;
        }
        return Some(text);
    }
    run.has_written |= command.flags.has(Flags::WRITE);
    context.server.replication.receivers = run.receivers;
    dispatch::call(context, arguments, command);
    context.server.replication.receivers = Receivers::default();
    finish_reply(context);
    let event = ScriptEvent::Command {
        database: context.client.db.index() as u32,
        arguments: *arguments,
        reply: context.reply.bytes(),
    };
    context.server.report_script(context.client, event);
    None
}

/// Checks whether a script may call a command. Returns the error message if not.
fn check(
    context: &mut Context<'_>,
    arguments: &Arguments<'_>,
    command: &Command,
    run: &mut Run,
) -> Option<Cow<'static, [u8]>> {
    let text = |text: &'static str| Some(Cow::Borrowed(text.as_bytes()));
    let flags = command.flags;
    if !command.accepts(arguments.len()) {
        return text("ERR Wrong number of args calling Redis command from script");
    }
    if !command.subcommands.is_empty() && arguments.len() > 1 {
        return text("ERR Unknown Redis command called from script");
    }
    if flags.has(Flags::NOSCRIPT) {
        return text("ERR This Redis command is not allowed from script");
    }
    if let Some(refused) = permission::refusal_by_script(context, arguments, command) {
        return text(refused);
    }
    let may_change = flags.has(Flags::WRITE) || flags.has(Flags::MAY_REPLICATE);
    if run.rules.read_only && may_change {
        return text("ERR Write commands are not allowed from read-only scripts.");
    }
    let server = &mut *context.server;
    // A script that has written must not be stopped halfway because the server's state has changed meanwhile.
    if flags.has(Flags::WRITE)
        && !run.has_written
        && !context.client.is_master
        && let Some(refused) = refuses_writes(server)
    {
        return text(refused);
    }
    let needs_memory = flags.has(Flags::DENYOOM) && !run.rules.allow_oom;
    if needs_memory && run.lacks_memory && !run.has_written {
        return text(refusal::OOM);
    }
    match refuses_early(server, context.client, flags) {
        Some(refusal::MASTER_DOWN) => {
            return text("ERR Can not execute the command on a stale replica");
        }
        Some(refused) => return text(refused),
        None => {}
    }
    if server.cluster.is_some() && !context.client.is_master {
        return check_slot(context, arguments, command, run);
    }
    None
}

/// Checks in cluster mode whether a script may use the keys of a command.
fn check_slot(
    context: &Context<'_>,
    arguments: &Arguments<'_>,
    command: &Command,
    run: &mut Run,
) -> Option<Cow<'static, [u8]>> {
    if let Some(refused) = cluster_redirect::refusal(context, arguments, command) {
        let is_elsewhere = ["MOVED", "ASK"]
            .iter()
            .any(|word| refused.starts_with(word));
        return Some(if is_elsewhere {
            Cow::Borrowed(b"ERR Script attempted to access a non local key in a cluster node")
        } else {
            Cow::Owned(refused.into_bytes())
        });
    }
    let mut positions = Vec::new();
    command.key_positions(arguments, &mut positions);
    let key = positions.first().and_then(|at| arguments.get(*at))?;
    let of_key = slot::of_key(key);
    let before = *run.slot.get_or_insert(of_key);
    (before != of_key && !run.rules.allow_cross_slot_keys).then_some(Cow::Borrowed(
        b"ERR Script attempted to access keys that do not hash to the same slot",
    ))
}

/// Completes a very long reply to a command of a script. A client would get such a reply in parts.
fn finish_reply(context: &mut Context<'_>) {
    let Some(mut pending_reply) = context.client.pending_reply.take() else {
        return;
    };
    context.client.blocked = false;
    let mut slice = Vec::new();
    while !context.reply.is_over() && pending_reply.write(&mut slice, SLICE_BYTES) {
        context.reply.raw(&slice);
        slice.clear();
    }
    context.reply.raw(&slice);
}

/// Prepares a client for a script. Commands of the script cannot block, and their changes form one transaction.
pub(super) fn begin(context: &mut Context<'_>) -> ClientBefore {
    let client = &mut *context.client;
    let before = ClientBefore {
        db: client.db,
        deny_blocking: client.deny_blocking,
        last_command: client.last_command,
        reply_mode: client.reply_mode,
    };
    client.in_script = true;
    client.deny_blocking = true;
    if !before.deny_blocking {
        context.server.keyspace.set_ignore_maxmemory(true);
        context.server.begin_transaction();
    }
    before
}

/// Updates the statistics if a script has returned an error. If the error came from a command that the script called,
/// that command's statistics already contain it, so that only the script's call counts as failed here.
pub(super) fn count(context: &mut Context<'_>, is_counted: bool) {
    let Some(command) = context.client.last_command else {
        return;
    };
    super::master_error::report(context, command.name.as_bytes());
    if !is_counted {
        context.server.stats.count_failure(context.reply, command);
    } else if context.reply.take_error_code().is_some()
        && let Some(stats) = context.server.stats.of_mut(command)
    {
        stats.failed += 1;
    }
}

/// Restores the state that the client had before a script.
pub(super) fn end(context: &mut Context<'_>, before: &ClientBefore) {
    let has_failed = context.reply.has_error();
    let event = ScriptEvent::End { has_failed };
    context.server.report_script(context.client, event);
    if !before.deny_blocking {
        context.server.end_transaction();
        context.server.keyspace.set_ignore_maxmemory(false);
    }
    let client = &mut *context.client;
    client.in_script = false;
    client.deny_blocking = before.deny_blocking;
    client.db = before.db;
    client.last_command = before.last_command;
    client.reply_mode = before.reply_mode;
}
