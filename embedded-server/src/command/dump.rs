//! The commands DUMP and RESTORE.

use super::error::{Handlers, Outcome, Refusal, handler, integer_in};
use super::expire_time::TimeForm;
use super::{generic, refusal};
use crate::keyspace::event_classes::Events;
use crate::keyspace::{Access, AccessData, Expiry, WriteOutcome};
use crate::log::Level;
use crate::rdb::{Value, dump_payload};
use crate::resp::Arguments;
use crate::server::context::Context;
use crate::text::is;

pub(super) const HANDLERS: Handlers = &[
    ("dump", handler!(dump)),
    ("restore", handler!(restore)),
    ("restore-asking", handler!(restore)),
];

fn dump(context: &mut Context<'_>, arguments: &Arguments<'_>) -> Outcome {
    let (db, key) = (context.db(), &arguments[1]);
    let compress = context.server.config.rdb_compression;
    let found = context.server.keyspace.lookup(db, key, Access::Read);
    match found.map(|entry| dump_payload::encode(entry.value(), compress)) {
        Some(payload) => context.reply.bulk(&payload),
        None => {
            context.reply.null();
            context.missed(key);
        }
    }
    Ok(())
}

/// The options of RESTORE.
#[derive(Debug, Default)]
struct Options {
    replace: bool,
    absolute: bool,
    idle_seconds: Option<u64>,
    frequency: Option<u8>,
}

impl Options {
    fn parse(words: &Arguments<'_>) -> Result<Self, Refusal> {
        let mut options = Self::default();
        let mut words = words.iter();
        while let Some(word) = words.next() {
            if is(word, "replace") {
                options.replace = true;
            } else if is(word, "absttl") {
                options.absolute = true;
            } else if is(word, "idletime") && options.frequency.is_none() {
                options.idle_seconds = Some(idle_seconds(words.next().ok_or(refusal::SYNTAX)?)?);
            } else if is(word, "freq") && options.idle_seconds.is_none() {
                options.frequency = Some(frequency(words.next().ok_or(refusal::SYNTAX)?)?);
            } else {
                return Err(refusal::SYNTAX.into());
            }
        }
        Ok(options)
    }

    fn access_data(&self) -> Option<AccessData> {
        let idle = self
            .idle_seconds
            .map(|seconds| AccessData::IdleMs(seconds.saturating_mul(1000)));
        self.frequency.map(AccessData::Frequency).or(idle)
    }
}

fn idle_seconds(text: &[u8]) -> Result<u64, Refusal> {
    u64::try_from(integer_in(text)?).map_err(|_| "ERR Invalid IDLETIME value, must be >= 0".into())
}

fn frequency(text: &[u8]) -> Result<u8, Refusal> {
    u8::try_from(integer_in(text)?)
        .map_err(|_| "ERR Invalid FREQ value, must be >= 0 and <= 255".into())
}

fn restore(context: &mut Context<'_>, arguments: &Arguments<'_>) -> Outcome {
    let (db, key) = (context.db(), &arguments[1]);
    let options = Options::parse(&arguments.from(4))?;
    let keyspace = &mut context.server.keyspace;
    if !options.replace && keyspace.lookup(db, key, Access::Write).is_some() {
        return Err(refusal::BUSY_KEY.into());
    }
    let expiry = expiry(&arguments[2], options.absolute, context.server.now_ms)?;
    let value = decode(context, &arguments[3])?;
    // As in Redis, a key that has expired but is still stored counts as replaced, and causes no `expired` event.
    context.server.keyspace.persist_if_due(db, key);
    if matches!(expiry, Expiry::At(deadline_ms) if context.server.keyspace.expires_at_once(deadline_ms))
    {
        // The expiry time given to RESTORE has already passed, so only the old key of the same name has to be deleted.
        generic::delete(context, key);
    } else {
        let keyspace = &mut context.server.keyspace;
        match value {
            Value::String(text) => keyspace.set_string(db, key, &text, expiry),
            Value::Object(value) => keyspace.set_object(db, key, value, expiry),
        };
        context.server.update_field_expiry(db, key);
        tell_replicas(context, arguments, &options, expiry);
        // RESTORE with REPLACE counts as deleting the old key, so the restored key is always new.
        context.wrote(WriteOutcome::Created, Events::GENERIC, "restore", key);
        // The access data come last, since an LRM policy counts the event as a modification of the key.
        if let Some(data) = options.access_data() {
            context.server.keyspace.restore_access(db, key, data);
        }
    }
    context.reply.ok();
    Ok(())
}

/// Replicates RESTORE with an absolute expiry time, so that replicas expire the key at the same time.
fn tell_replicas(
    context: &mut Context<'_>,
    arguments: &Arguments<'_>,
    options: &Options,
    expiry: Expiry,
) {
    let Expiry::At(deadline_ms) = expiry else {
        return;
    };
    let mut digits = itoa::Buffer::new();
    let mut words: Vec<&[u8]> = arguments.iter().collect();
    words[2] = digits.format(deadline_ms).as_bytes();
    if !options.absolute {
        words.push(b"ABSTTL");
    }
    context.replicate_as(&words);
}

fn decode(context: &Context<'_>, payload: &[u8]) -> Result<Value, Refusal> {
    let server = &*context.server;
    let decode = match server.skips_checksums {
        true => dump_payload::decode_unchecked,
        false => dump_payload::decode,
    };
    let decoded = decode(payload, &server.config.limits);
    if decoded.is_err() {
        let message = "A payload given to RESTORE is refused: integrity check failed";
        server.log(Level::Warning, message);
    }
    Ok(decoded?)
}

/// Parses the expiry time of RESTORE. 0 means that the key does not expire.
fn expiry(text: &[u8], absolute: bool, now_ms: i64) -> Result<Expiry, Refusal> {
    let form = if absolute {
        TimeForm::UNIX_MILLISECONDS
    } else {
        TimeForm::MILLISECONDS
    };
    match integer_in(text)? {
        0 => Ok(Expiry::Never),
        1.. => form.deadline_ms(text, now_ms, "restore").map(Expiry::At),
        _ => Err("ERR Invalid TTL value, must be >= 0".into()),
    }
}
