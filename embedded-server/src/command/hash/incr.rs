//! The commands HINCRBY and HINCRBYFLOAT.

use super::field_expiry::purge;
use crate::command::error::{Outcome, Refusal, integer_in};
use crate::command::refusal;
use crate::command::typed_value::{edit_or_create, peek};
use crate::keyspace::event_classes::Events;
use crate::resp::Arguments;
use crate::server::context::Context;
use crate::text::integer;
use crate::text::long_double::Extended;
use crate::types::Hash;
use crate::types::hash::Ttl;

pub(super) fn hincrby(context: &mut Context<'_>, arguments: &Arguments<'_>) -> Outcome {
    let (key, field) = (&arguments[1], &arguments[2]);
    let by = integer_in(&arguments[3])?;
    let old = match value(context, key, field)? {
        Some(text) => integer::parse(&text).ok_or("ERR hash value is not an integer"),
        None => Ok(0),
    };
    let new = old
        .and_then(|old| old.checked_add(by).ok_or(refusal::OVERFLOW))
        .inspect_err(|_| context.left_unchanged(key))?;
    put(
        context,
        key,
        field,
        itoa::Buffer::new().format(new).as_bytes(),
        "hincrby",
    )?;
    context.reply.integer(new);
    Ok(())
}

pub(super) fn hincrbyfloat(context: &mut Context<'_>, arguments: &Arguments<'_>) -> Outcome {
    let (key, field) = (&arguments[1], &arguments[2]);
    let by = Extended::parse(&arguments[3]).ok_or(refusal::NOT_A_FLOAT)?;
    if by == Extended::Infinite {
        return Err("ERR value is NaN or Infinity".into());
    }
    let old = match value(context, key, field)? {
        Some(text) => Extended::parse(&text).ok_or("ERR hash value is not a float"),
        None => Ok(Extended::from_integer(0)),
    };
    let sum = old.and_then(|old| {
        old.checked_add(by)
            .ok_or("ERR increment would produce NaN or Infinity")
    });
    let text = sum.inspect_err(|_| context.left_unchanged(key))?.to_text();
    put(context, key, field, text.as_bytes(), "hincrbyfloat")?;
    if !has_ttl(context, key, field)? {
        // Replicas get the result, since other servers may compute it differently. HSET would remove a time to live,
        // though; servers that know field expiry compute the same result.
        context.replicate_as(&[b"HSET", key, field, text.as_bytes()]);
    }
    context.reply.bulk(text.as_bytes());
    Ok(())
}

/// A copy of the value of a hash field, or `None` if the field does not exist.
fn value(context: &mut Context<'_>, key: &[u8], field: &[u8]) -> Result<Option<Vec<u8>>, Refusal> {
    purge(context, key);
    let db = context.db();
    let hash = peek::<Hash>(&mut context.server.keyspace, db, key)?;
    Ok(hash.and_then(|hash| hash.get(field)).map(<[u8]>::to_vec))
}

/// Whether a hash field has a time to live.
fn has_ttl(context: &mut Context<'_>, key: &[u8], field: &[u8]) -> Result<bool, Refusal> {
    let db = context.db();
    let hash = peek::<Hash>(&mut context.server.keyspace, db, key)?;
    Ok(hash.is_some_and(|hash| hash.expire_time(field).is_some()))
}

/// Changes the value of a hash field and keeps its time to live.
fn put(context: &mut Context<'_>, key: &[u8], field: &[u8], value: &[u8], event: &str) -> Outcome {
    edit_or_create(context, key, |hash: &mut Hash, tools| {
        hash.set(field, value, Ttl::Keep, tools.limits)
    })?;
    context.notify(Events::HASH, event, key);
    Ok(())
}
