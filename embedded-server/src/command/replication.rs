//! Replication commands: REPLICAOF, PSYNC, REPLCONF, WAIT, WAITAOF and ROLE.

use super::error::{Handlers, Outcome, Refusal, handler, integer_in};
use super::expire_time::timeout_in;
use super::{failover, refusal};
use crate::replication::wait::NO_LOCAL_FILE;
use crate::resp::Arguments;
use crate::server::Server;
use crate::server::client::Client;
use crate::server::context::Context;
use crate::server::replication_state::{LocalWait, Master, NextLink};
use crate::text::{integer, is};

/// The longest host name that a replica can announce, in bytes.
const HOST_BYTES_MAX: usize = 255;

pub(super) const HANDLERS: Handlers = &[
    ("replicaof", handler!(replicaof)),
    ("slaveof", handler!(replicaof)),
    ("psync", handler!(psync)),
    ("sync", handler!(sync)),
    ("replconf", handler!(replconf)),
    ("role", handler!(role)),
    ("wait", handler!(wait)),
    ("waitaof", handler!(waitaof)),
];

fn replicaof(context: &mut Context<'_>, arguments: &Arguments<'_>) -> Outcome {
    if context.server.cluster.is_some() {
        return Err("ERR REPLICAOF not allowed in cluster mode.".into());
    }
    if context.server.replication.failover.is_some() {
        return Err("ERR REPLICAOF not allowed while failing over.".into());
    }
    if is(&arguments[1], "no") && is(&arguments[2], "one") {
        context.server.become_master();
        context.reply.ok();
        return Ok(());
    }
    let host = String::from_utf8_lossy(&arguments[1]).into_owned();
    let port = u16::try_from(integer_in(&arguments[2])?).map_err(|_| "ERR Invalid master port")?;
    let master = Master { host, port };
    if context.server.replication.master.as_ref() == Some(&master) {
        context
            .reply
            .simple("OK Already connected to specified master");
        return Ok(());
    }
    context.server.follow_master(master);
    context.reply.ok();
    Ok(())
}

fn psync(context: &mut Context<'_>, arguments: &Arguments<'_>) -> Outcome {
    if arguments.get(3).is_some_and(|word| is(word, "failover")) {
        failover::take_over(context, &arguments[1])?;
    }
    may_synchronize(context.server, context.client)?;
    let offset = integer::parse(&arguments[2]).and_then(|offset| u64::try_from(offset).ok());
    let server = &mut *context.server;
    server.synchronize(context.client, context.reply, &arguments[1], offset);
    Ok(())
}

fn sync(context: &mut Context<'_>, _: &Arguments<'_>) -> Outcome {
    may_synchronize(context.server, context.client)?;
    let server = &mut *context.server;
    server.propagate_changed_keys();
    server.start_full_sync(context.client, context.reply, false);
    Ok(())
}

/// Checks that this server can accept a replica. If it is a replica itself, it must first be connected to its own
/// master.
fn may_synchronize(server: &Server, client: &Client) -> Outcome {
    let replication = &server.replication;
    if replication.failover.is_some() {
        return Err("NOMASTERLINK Can't SYNC while failing over".into());
    }
    if replication.master.is_some() && !replication.is_linked {
        return Err("NOMASTERLINK Can't SYNC while not connected with my master".into());
    }
    let state = client.replica.unwrap_or_default();
    if state.wants_no_keys && !state.accepts_end_mark {
        return Err("ERR Filtered replica requires EOF capability".into());
    }
    Ok(())
}

fn replconf(context: &mut Context<'_>, arguments: &Arguments<'_>) -> Outcome {
    let Context {
        server,
        client,
        reply,
    } = context;
    let words = arguments.from(1);
    if !words.len().is_multiple_of(2) {
        return Err(refusal::SYNTAX.into());
    }
    for at in (0..words.len()).step_by(2) {
        let (name, value) = (&words[at], &words[at + 1]);
        let number = integer::parse(value).and_then(|number| u64::try_from(number).ok());
        if is(name, "getack") {
            // The task of the connection to the master replies to REPLCONF GETACK, since only it knows the processed
            // offset.
            return Ok(());
        }
        let state = client.replica.get_or_insert_default();
        if is(name, "listening-port") {
            state.port = number
                .and_then(|port| u16::try_from(port).ok())
                .unwrap_or(0);
        } else if is(name, "ack") {
            if words.get(at + 2).is_some_and(|word| is(word, "fack")) {
                let durable = words.get(at + 3).and_then(integer::parse_unsigned);
                client.announced.get_or_insert_default().durable_offset = durable.unwrap_or(0);
            }
            server.acknowledged(client, number.unwrap_or(0));
            return Ok(());
        } else if is(name, "rdb-filter-only") {
            // REPLCONF rdb-filter-only names the parts of the snapshot that the client wants. It cannot ask for keys.
            (state.wants_no_keys, state.wants_no_functions) = (true, true);
            let parts = value.split(u8::is_ascii_whitespace);
            for part in parts.filter(|part| !part.is_empty()) {
                if !is(part, "functions") {
                    let part = String::from_utf8_lossy(part);
                    return Err(format!("ERR Unsupported rdb-filter-only option: {part}").into());
                }
                state.wants_no_functions = false;
            }
        } else if is(name, "capa") {
            state.accepts_end_mark |= is(value, "eof");
        } else if is(name, "ip-address") {
            client.announced.get_or_insert_default().host = Some(host_in(value)?);
        } else if is(name, "rdb-only") {
            client.announced.get_or_insert_default().wants_only_snapshot = number == Some(1);
        } else {
            let name = String::from_utf8_lossy(name).into_owned();
            return Err(format!("ERR Unrecognized REPLCONF option: {name}").into());
        }
    }
    reply.ok();
    Ok(())
}

/// Parses the host that a replica announces. It becomes part of a line of INFO, whose format some characters would break.
fn host_in(value: &[u8]) -> Result<String, Refusal> {
    if value.len() > HOST_BYTES_MAX {
        let bytes = value.len();
        return Err(format!(
            "ERR REPLCONF ip-address provided by replica instance is too long: {bytes} bytes"
        )
        .into());
    }
    if !value
        .iter()
        .all(|byte| byte.is_ascii_graphic() && *byte != b',')
    {
        return Err("ERR REPLCONF ip-address must be an IP address or a host name".into());
    }
    Ok(String::from_utf8_lossy(value).into_owned())
}

fn wait(context: &mut Context<'_>, arguments: &Arguments<'_>) -> Outcome {
    let wanted = integer_in(&arguments[1])?;
    let timeout_ms = integer_in(&arguments[2])?;
    let server = &context.server;
    if server.replication.master.is_some() {
        return Err("ERR WAIT cannot be used with replica instances. Please also note that writes to replicas are just \
                    local and are not propagated."
            .into());
    }
    if timeout_ms < 0 {
        return Err("ERR timeout is negative".into());
    }
    let deadline_ms = (timeout_ms > 0).then(|| server.now_ms.saturating_add(timeout_ms));
    context.wait_for_copies(usize::try_from(wanted).unwrap_or(0), None, deadline_ms);
    Ok(())
}

fn waitaof(context: &mut Context<'_>, arguments: &Arguments<'_>) -> Outcome {
    let is_required = match integer_in(&arguments[1])? {
        0 => false,
        1 => true,
        _ => return Err("ERR value is out of range, value must between 0 and 1".into()),
    };
    let replicas = integer::parse(&arguments[2]).and_then(|count| usize::try_from(count).ok());
    let replicas = replicas.ok_or("ERR value is out of range, must be positive")?;
    let server = &context.server;
    let deadline_ms = timeout_in(&arguments[3], server.now_ms)?;
    if server.replication.master.is_some() {
        return Err("ERR WAITAOF cannot be used with replica instances. Please also note that writes to replicas are just \
                    local and are not propagated."
            .into());
    }
    if is_required && !server.append_only.is_on {
        return Err(NO_LOCAL_FILE.into());
    }
    let offset = server.append_only.appended();
    context.wait_for_copies(
        replicas,
        Some(LocalWait {
            offset,
            is_required,
        }),
        deadline_ms,
    );
    Ok(())
}

fn role(context: &mut Context<'_>, _: &Arguments<'_>) -> Outcome {
    let Context { server, reply, .. } = context;
    let offset = i64::try_from(server.replication.offset).unwrap_or(i64::MAX);
    if let Some(master) = &server.replication.master {
        reply.array(5);
        reply.bulk(b"slave");
        reply.bulk(master.host.as_bytes());
        reply.integer(master.port.into());
        let state = match (&server.replication.sync, server.replication.next_link) {
            _ if server.replication.is_linked => "connected",
            (Some(_), _) => "sync",
            (None, NextLink::Pending) => "connect",
            (None, NextLink::Connecting) => "connecting",
            (None, NextLink::Handshake) => "handshake",
        };
        reply.bulk(state.as_bytes());
        reply.integer(offset);
        return Ok(());
    }
    let replicas: Vec<_> = server
        .replicas()
        .map(|(client, state)| (client.replica_host(), state))
        .collect();
    reply.array(3);
    reply.bulk(b"master");
    reply.integer(offset);
    reply.array(replicas.len());
    for (ip, state) in replicas {
        let words = [ip, state.port.to_string(), state.acknowledged.to_string()];
        reply.bulks(words.iter());
    }
    Ok(())
}
