//! Executes commands: checks whether a command is allowed, calls its handler, and updates statistics and replicas.

use super::{master_error, permission, refusal};
use crate::clock::Stopwatch;
use crate::command_info::{Command, Flags, Group};
use crate::log::Level;
use crate::resp::{Arguments, Protocol, Reply};
use crate::server::client::{Client, Close, ReplyMode};
use crate::server::context::Context;
use crate::server::{Server, slowlog};

/// The error for an unknown command quotes at most this many bytes of the command's name, and as many of its arguments.
const QUOTED_BYTES: usize = 128;

/// The log warns about HTTP requests at most once in this time.
const HTTP_WARNING_INTERVAL_MS: i64 = 60_000;

/// The error for a write command after a background save has failed.
const SAVE_FAILED: &str = "MISCONF Redis is configured to save RDB snapshots, but it's currently unable to persist to disk. \
                       Commands that may modify the data set are disabled, because this instance is configured to report \
                       errors during writes if RDB snapshotting fails (stop-writes-on-bgsave-error option). Please check the \
                       Redis logs for details about the RDB error.";

/// Executes a command, or replies with an error. `command` is the command's entry in the command table, or `None` if
/// the client has sent an unknown name.
pub(crate) fn run(
    server: &mut Server,
    client: &mut Client,
    reply: &mut Reply,
    arguments: &Arguments<'_>,
    command: Option<&'static Command>,
) {
    run_inlined(server, client, reply, arguments, command);
}

/// The same as [`run`], for the loop over a batch.
#[inline(always)]
pub(crate) fn run_inlined(
    server: &mut Server,
    client: &mut Client,
    reply: &mut Reply,
    arguments: &Arguments<'_>,
    command: Option<&'static Command>,
) {
    let start = reply.len();
    let mut context = Context::new(server, client, reply);
    match command {
        Some(command) => match check(&mut context, arguments, command) {
            Some(text) => {
                reject(&mut context.reborrow(), &text, arguments, Some(command));
                if context.server.monitors > 0 && command.name == "exec" {
                    // MONITOR has shown MULTI, so it must also show that the transaction is over.
                    super::monitor::show(&mut context.reborrow(), arguments, command);
                }
            }
            None if context.client.transaction.is_some() && !command.steers_transaction => {
                queue(&mut context.reborrow(), arguments, command);
            }
            None => call(&mut context, arguments, command),
        },
        None if is_http(&arguments[0]) => abort_http(&mut context.reborrow()),
        None => reject(
            &mut context.reborrow(),
            &unknown_command(arguments),
            arguments,
            None,
        ),
    }
    let Context {
        server,
        client,
        reply,
    } = context;
    if client.reply_mode != ReplyMode::On && !command.is_some_and(answers_by_messages) {
        remove_reply(client, reply, start);
    }
    // As in Redis, an ASKING before MULTI applies to the whole transaction.
    if client.asking && client.transaction.is_none() {
        client.asking = command.is_some_and(|command| command.name == "asking");
    }
    if client.caching.is_some() {
        reset_caching(client);
    }
    server.serve_blocked();
    server.flush_invalidations();
    server.propagate_changed_keys();
    server.flush_pushes(reply);
}

/// Ends the effect of CLIENT CACHING after the next command or transaction.
#[cold]
fn reset_caching(client: &mut Client) {
    let last = client.last_command.map(|command| command.full_name);
    if client.transaction.is_none() && last != Some("client|caching") {
        client.caching = None;
    }
}

/// Checks whether a client's command can be executed now. Returns the error for the client if not.
#[inline(always)]
fn check(
    context: &mut Context<'_>,
    arguments: &Arguments<'_>,
    command: &'static Command,
) -> Option<Vec<u8>> {
    let client = &*context.client;
    if !command.accepts(arguments.len()) {
        return Some(exec_error(
            command,
            refusal::wrong_arity(command.full_name).into(),
        ));
    }
    if !command.subcommands.is_empty() && arguments.len() > 1 {
        let container = command.full_name.as_bytes();
        return Some(refusal::unknown_subcommand(container, &arguments[1]));
    }
    if !client.login.is_unrestricted
        && let Some(text) = permission::refusal(&mut context.reborrow(), arguments, command)
    {
        return Some(exec_error(command, text));
    }
    let Context { server, client, .. } = &mut *context;
    if server.cluster.is_some()
        && !client.is_master
        && let Some(text) =
            super::cluster_redirect::refusal(&context.reborrow(), arguments, command)
    {
        return Some(text.into());
    }
    check_state(context, command).map(|text| exec_error(command, text))
}

/// Makes those checks of a command that depend on the state of the server or the client, but not on the arguments.
/// Returns the error if the command cannot be executed now.
#[inline(always)]
fn check_state(context: &mut Context<'_>, command: &Command) -> Option<Vec<u8>> {
    let lacks_memory = evict(context);
    let Context { server, client, .. } = context;
    let flags = command.flags_for(client);
    if let Some(script) = &server.busy_script
        && !flags.has(Flags::ALLOW_BUSY)
    {
        return Some(script.refusal().into());
    }
    if flags.common(Flags::WRITE.and(Flags::HEALTH_CHECK)) != Flags::NONE
        && !client.is_master
        && let Some(text) = match flags.has(Flags::WRITE) {
            true => refuses_writes(server),
            false => disk_error(server),
        }
    {
        return Some(text.into());
    }
    if lacks_memory && needs_memory(client, command, flags) {
        return Some(refusal::OOM.into());
    }
    if client.subscriptions() > 0
        && client.protocol == Protocol::Resp2
        && !may_run_while_subscribed(command)
    {
        let name = &command.full_name;
        let text = format!(
            "ERR Can't execute '{name}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in \
             this context"
        );
        return Some(text.into());
    }
    if let Some(text) = refuses_early(server, client, flags) {
        return Some(text.into());
    }
    if (client.monitor || client.replica.is_some()) && may_not_access_keys(client, flags) {
        return Some("ERR Replica can't interact with the keyspace".into());
    }
    if client.transaction.is_some() && flags.has(Flags::NO_MULTI) {
        return Some("ERR Command not allowed inside a transaction".into());
    }
    None
}

/// Evicts keys if memory is above `maxmemory`. Returns whether it still is because no key can be evicted.
#[inline(always)]
fn evict(context: &mut Context<'_>) -> bool {
    let Context { server, reply, .. } = context;
    let before = server.keyspace.counters().evicted;
    let lacks_memory = server.lacks_memory();
    if server.keyspace.counters().evicted != before {
        // As in Redis, a client that caches an evicted key learns of the eviction before it gets the reply.
        server.publish_removals();
        server.flush_invalidations();
        server.flush_pushes(reply);
    }
    lacks_memory
}

/// Whether a command is refused while memory is above `maxmemory` and no key can be evicted. In a transaction this is every
/// command that would be queued, since the queue needs memory too.
#[cold]
fn needs_memory(client: &Client, command: &Command, flags: Flags) -> bool {
    let ends = matches!(command.name, "exec" | "discard" | "quit" | "reset");
    flags.has(Flags::DENYOOM) || client.transaction.is_some() && !ends
}

/// Whether a command is refused since it accesses keys and the client only listens: it is a replica or uses MONITOR, which
/// Redis treats alike.
#[cold]
fn may_not_access_keys(client: &Client, flags: Flags) -> bool {
    let is_replica =
        client.resync.is_some() || client.replica.is_some_and(|replica| replica.is_online);
    let access = Flags::WRITE.and(Flags::READONLY).and(Flags::MAY_REPLICATE);
    (client.monitor || is_replica) && flags.common(access) != Flags::NONE
}

/// Changes an error of EXEC to say that the transaction was discarded.
fn exec_error(command: &Command, text: Vec<u8>) -> Vec<u8> {
    if command.name != "exec" {
        return text;
    }
    let reason = text.strip_prefix(b"ERR ").unwrap_or(&text);
    [b"EXECABORT Transaction discarded because of: ", reason].concat()
}

/// The error for a write command if this server accepts no writes now, for example since it is a read-only replica.
#[inline(always)]
pub(super) fn refuses_writes(server: &Server) -> Option<&'static str> {
    if server.replication.master.is_some() && server.config.replica_read_only {
        return Some("READONLY You can't write against a read only replica.");
    }
    match disk_error(server) {
        None if server.lacks_replicas() => Some("NOREPLICAS Not enough good replicas to write."),
        error => error,
    }
}

/// The MISCONF error, if the last snapshot has failed or the append-only file cannot be written.
#[inline(always)]
fn disk_error(server: &Server) -> Option<&'static str> {
    if server.saving.failed && server.config.stops_writes && !server.config.text("save").is_empty()
    {
        return Some(SAVE_FAILED);
    }
    server.append_only.refusal
}

/// The error for a command that must not run while the data set is loading, or while it is stale because the master is
/// not connected.
#[inline]
pub(super) fn refuses_early(
    server: &Server,
    client: &Client,
    flags: Flags,
) -> Option<&'static str> {
    let needs = |flag| !flags.has(flag);
    let replication = &server.replication;
    let is_stale = replication.master.is_some() && !replication.is_linked && !client.is_master;
    if is_stale && needs(Flags::STALE) && !server.config.replica_serve_stale_data {
        return Some(refusal::MASTER_DOWN);
    }
    (server.loading.is_some() && needs(Flags::LOADING)).then_some(refusal::LOADING)
}

/// Whether a client's command would pass all checks, and would therefore be executed or queued.
#[cold]
pub(crate) fn may_run(
    server: &mut Server,
    client: &mut Client,
    arguments: &Arguments<'_>,
    command: &'static Command,
) -> bool {
    // An ACL violation is logged when the command is refused, not during this check.
    if permission::is_denied(server, client, arguments, command) {
        return false;
    }
    let mut reply = Reply::default();
    let mut context = Context::new(server, client, &mut reply);
    check(&mut context, arguments, command).is_none()
}

/// Queues a command of a transaction until the client sends EXEC.
#[cold]
fn queue(context: &mut Context<'_>, arguments: &Arguments<'_>, command: &'static Command) {
    let flags = match super::scripting::flags_in_transaction(context, arguments, command) {
        Ok(flags) => flags,
        Err(text) => return reject(context, text.as_bytes(), arguments, Some(command)),
    };
    let bytes_max = context.server.config.client_query_buffer_limit;
    let transaction = context.client.transaction.as_mut();
    if transaction
        .is_some_and(|transaction| transaction.queue((command, flags), arguments, bytes_max))
    {
        context.reply.simple("QUEUED");
    } else {
        let text = "ERR the queued commands exceed client-query-buffer-limit";
        reject(context, text.as_bytes(), arguments, Some(command));
    }
}

/// Calls the handler of a command, and updates statistics, MONITOR clients and replicas.
#[inline(always)]
pub(super) fn call(
    context: &mut Context<'_>,
    arguments: &Arguments<'_>,
    command: &'static Command,
) {
    // MONITOR shows a script before the commands that the script calls, and all other commands after their execution. The flag
    // `skip_monitor` marks the commands that call scripts.
    let is_script = command.flags.has(Flags::SKIP_MONITOR);
    if context.server.monitors > 0 && is_script {
        super::monitor::show(&mut context.reborrow(), arguments, command);
    }
    context.client.last_command = Some(command);
    let Some(handler) = context.server.handlers.get(command.id).copied() else {
        return context.reply.error("ERR unknown command");
    };
    // The commands that a script calls are reported one by one.
    let is_observed = context.server.observes_keys() && !is_script;
    let misses = is_observed.then(|| context.server.keyspace.counters().misses);
    if context
        .server
        .stats
        .begin(command, context.server.config.timing_threshold_us)
    {
        let (watch, start) = (Stopwatch::start(), context.reply.len());
        handler(&mut context.reborrow(), arguments);
        let ns = watch.elapsed_ns();
        record_duration(&mut context.reborrow(), arguments, command, ns);
        if context.server.config.counts_slot_load {
            let reply_bytes = context.reply.len().saturating_sub(start);
            super::cluster::count_slot_load(
                &mut context.reborrow(),
                arguments,
                command,
                (ns, reply_bytes),
            );
        }
    } else {
        handler(&mut context.reborrow(), arguments);
    }
    if is_observed {
        context
            .server
            .report_keys(context.client.db, (command, arguments), misses);
    }
    if context.client.tracks && command.flags.has(Flags::READONLY) && !is_script {
        track(&mut context.reborrow(), arguments, command);
    }
    if context.reply.has_error() {
        master_error::report(&mut context.reborrow(), &arguments[0]);
        context.server.stats.count_failure(context.reply, command);
    }
    if context.server.monitors > 0 && !is_script {
        super::monitor::show(&mut context.reborrow(), arguments, command);
    }
    context.server.publish_removals();
    if context.server.replication.is_recording() {
        let db = context.client.db;
        context.server.propagate(db, arguments, command);
    }
}

/// Records the keys that a client has read, for client-side caching.
#[cold]
fn track(context: &mut Context<'_>, arguments: &Arguments<'_>, command: &Command) {
    context.server.tracking.has_script_read |= context.client.in_script;
    let mut positions = Vec::new();
    command.key_positions(arguments, &mut positions);
    let keys = positions.iter().filter_map(|&at| arguments.get(at));
    context.server.track_reads(context.client, keys);
}

/// Records the execution time of a command for INFO, the slow log and the latency monitor.
#[cold]
fn record_duration(
    context: &mut Context<'_>,
    arguments: &Arguments<'_>,
    command: &Command,
    ns: u64,
) {
    let Context { server, client, .. } = context;
    if let Some(stats) = server.stats.of_mut(command) {
        let had_histogram = stats.histogram.is_some();
        stats.time(ns, server.config.latency_tracking);
        if !had_histogram && server.config.latency_tracking {
            server.count_histograms();
        }
    }
    let event = if command.flags.has(Flags::FAST) {
        "fast-command"
    } else {
        "command"
    };
    // The slow log and the latency monitor show a script as a whole, and not the commands that it calls.
    if client.in_script {
        return;
    }
    server.latency.note(
        event,
        ns,
        server.config.latency_monitor_threshold_ms,
        server.now_ms,
    );
    let words = || slowlog::shortened(&command.public_words(arguments));
    if client.blocked {
        // This command has blocked the client and is not finished. It may appear in the slow log when the client is
        // unblocked.
        server.blocked.set_command_words(client.slot, words);
    } else {
        server
            .slowlog
            .note(&server.config, server.now_ms, client, (command, ns), words);
    }
}

/// Replies with an error instead of executing a command. If the client is in a transaction, EXEC will fail.
#[cold]
fn reject(
    context: &mut Context<'_>,
    text: &[u8],
    arguments: &Arguments<'_>,
    command: Option<&Command>,
) {
    context.reply.error_bytes(text);
    master_error::report(context, &arguments[0]);
    let Context {
        server,
        client,
        reply,
    } = context;
    if let Some(code) = reply.take_error_code() {
        server.stats.count_error(code);
    }
    if let Some(command) = command
        && text == refusal::OOM.as_bytes()
    {
        server.report_keys(client.db, (command, arguments), None);
    }
    if let Some(stats) = command.and_then(|command| server.stats.of_mut(command)) {
        stats.rejected += 1;
    }
    if command.is_some_and(|command| command.name == "exec") {
        server.discard_transaction(client);
    } else if let Some(transaction) = &mut client.transaction {
        transaction.is_broken = true;
    }
}

/// Removes the reply to a command if the client has turned replies off with CLIENT REPLY.
#[cold]
fn remove_reply(client: &mut Client, reply: &mut Reply, start: usize) {
    reply.truncate(start);
    if client.pending_reply.take().is_some() {
        client.blocked = false;
    }
    client.reply_mode = match client.reply_mode {
        ReplyMode::SkipNext => ReplyMode::Skip,
        ReplyMode::Off => ReplyMode::Off,
        ReplyMode::Skip | ReplyMode::On => ReplyMode::On,
    };
}

/// Whether the command replies with pub/sub messages, which CLIENT REPLY does not turn off.
fn answers_by_messages(command: &Command) -> bool {
    command.group == Group::PubSub && command.name.ends_with("subscribe")
}

fn may_run_while_subscribed(command: &Command) -> bool {
    answers_by_messages(command) || matches!(command.name, "ping" | "quit" | "reset")
}

/// Whether the first word of a command belongs to an HTTP request. A malicious web page can make a browser send
/// requests to a port on the user's machine, with Redis commands in the body.
fn is_http(name: &[u8]) -> bool {
    name.eq_ignore_ascii_case(b"post") || name.eq_ignore_ascii_case(b"host:")
}

/// Closes a connection on which an HTTP request has arrived, before the next line of the request is executed.
#[cold]
fn abort_http(context: &mut Context<'_>) {
    let Context { server, client, .. } = context;
    client.end(Close::Now);
    let now_ms = server.now_ms;
    let is_told = |told_ms: i64| now_ms.saturating_sub(told_ms) <= HTTP_WARNING_INTERVAL_MS;
    if server.http_warned_ms.is_some_and(is_told) {
        return;
    }
    server.http_warned_ms = Some(now_ms);
    let message = format!(
        "Possible SECURITY ATTACK detected: {} sends POST or Host: commands. A web page may be using a browser on this \
         machine to run commands (cross-protocol scripting). Connection aborted.",
        client.endpoints.peer
    );
    server.log(Level::Warning, &message);
}

#[cold]
fn unknown_command(arguments: &Arguments<'_>) -> Vec<u8> {
    let quoted = |word: &[u8], most: usize| {
        word.get(..most)
            .map_or_else(|| word.to_vec(), <[u8]>::to_vec)
    };
    let mut text = b"ERR unknown command '".to_vec();
    text.extend(quoted(&arguments[0], QUOTED_BYTES));
    text.extend_from_slice(b"', with args beginning with: ");
    let before = text.len();
    for argument in arguments.from(1).iter() {
        let room = QUOTED_BYTES.saturating_sub(text.len() - before);
        if room == 0 {
            break;
        }
        text.push(b'\'');
        text.extend(quoted(argument, room));
        text.extend_from_slice(b"' ");
    }
    text
}
