//! The commands GET, GETEX, GETDEL, MGET, GETRANGE and STRLEN.

use std::ops::RangeInclusive;

use super::lookup;
use super::set::{Deadline, Options};
use crate::command::error::{Outcome, Refusal, integer_in};
use crate::command::expire;
use crate::command::generic::delete;
use crate::keyspace::{Access, WrongType};
use crate::resp::Arguments;
use crate::server::context::Context;

/// Replies with the value of a string key, or with null if the key does not exist. Returns whether the key exists.
#[inline(always)]
pub(super) fn answer(context: &mut Context<'_>, key: &[u8]) -> Result<bool, Refusal> {
    let db = context.db();
    let found = context.server.keyspace.read(
        db,
        key,
        #[inline(always)]
        |entry| {
            context.reply.bulk(entry.string()?);
            Ok::<(), WrongType>(())
        },
    );
    let found = found.transpose()?.is_some();
    if !found {
        context.reply.null();
        context.missed(key);
    }
    Ok(found)
}

pub(super) fn get(context: &mut Context<'_>, arguments: &Arguments<'_>) -> Outcome {
    answer(context, &arguments[1])?;
    Ok(())
}

pub(super) fn getdel(context: &mut Context<'_>, arguments: &Arguments<'_>) -> Outcome {
    if answer(context, &arguments[1])? {
        delete(context, &arguments[1]);
        context.replicate_as(&[b"DEL", &arguments[1]]);
    }
    Ok(())
}

pub(super) fn getex(context: &mut Context<'_>, arguments: &Arguments<'_>) -> Outcome {
    let key = &arguments[1];
    let options = Options::parse_getex(&arguments.from(2))?;
    // As in Redis, GETEX reads the key before it parses the expiry time. If the time is invalid, an error replaces the
    // reply.
    if !answer(context, key)? {
        return Ok(());
    }
    match options.deadline {
        Deadline::Unsaid | Deadline::Keep => Ok(()),
        Deadline::Remove => expire::remove(context, key).map(drop),
        Deadline::At(form, text) => {
            let deadline_ms = form.positive_deadline_ms(text, context.server.now_ms, "getex")?;
            // The absolute expiry time that GETEX sets can be in the past. The key is then deleted.
            expire::set_or_delete(context, key, deadline_ms)
        }
    }
}

pub(super) fn mget(context: &mut Context<'_>, arguments: &Arguments<'_>) -> Outcome {
    let keys = arguments.from(1);
    context.reply.array(keys.len());
    for key in keys.iter() {
        // MGET returns null for keys that are not strings, as for missing keys.
        if answer(context, key).is_err() {
            context.reply.null();
        }
    }
    Ok(())
}

pub(super) fn strlen(context: &mut Context<'_>, arguments: &Arguments<'_>) -> Outcome {
    let key = &arguments[1];
    let db = context.db();
    let found = lookup(&mut context.server.keyspace, db, key, Access::Read)?;
    context.reply.count(found.map_or(0, <[u8]>::len));
    if found.is_none() {
        context.missed(key);
    }
    Ok(())
}

pub(super) fn getrange(context: &mut Context<'_>, arguments: &Arguments<'_>) -> Outcome {
    let (key, start, end) = (
        &arguments[1],
        integer_in(&arguments[2])?,
        integer_in(&arguments[3])?,
    );
    let db = context.db();
    let found = lookup(&mut context.server.keyspace, db, key, Access::Read)?;
    let text = found.unwrap_or_default();
    let part = span(start, end, text.len()).and_then(|span| text.get(span));
    context.reply.bulk(part.unwrap_or_default());
    if found.is_none() {
        context.missed(key);
    }
    Ok(())
}

/// Converts the first and the last index of a range to positions within `length` items. Negative indexes count from the
/// end. Returns `None` if the range is empty.
pub(in crate::command) fn span(
    start: i64,
    end: i64,
    length: usize,
) -> Option<RangeInclusive<usize>> {
    let backwards = start < 0 && end < 0 && start > end;
    if backwards {
        None
    } else {
        clamped_span(start, end, length)
    }
}

/// Like [`span`], but if both indexes lie before the first item, the range contains the first item.
pub(in crate::command) fn clamped_span(
    start: i64,
    end: i64,
    length: usize,
) -> Option<RangeInclusive<usize>> {
    let total = i64::try_from(length).unwrap_or(i64::MAX);
    let from_end = |index: i64| {
        if index < 0 {
            index.saturating_add(total).max(0)
        } else {
            index
        }
    };
    let (start, end) = (from_end(start), from_end(end).min(total - 1));
    (start <= end).then_some(start as usize..=end as usize)
}

#[cfg(test)]
mod tests {
    use super::{clamped_span, span};

    #[test]
    fn spans_count_from_both_ends() {
        assert_eq!(span(0, -1, 5), Some(0..=4));
        assert_eq!(span(-3, -2, 5), Some(2..=3));
        assert_eq!(span(-100, 100, 5), Some(0..=4));
        assert_eq!(span(3, 1, 5), None);
        assert_eq!(span(0, -1, 0), None);
        assert_eq!(span(-10, -20, 5), None);
        assert_eq!(clamped_span(-10, -20, 5), Some(0..=0));
        assert_eq!(span(i64::MIN, i64::MAX, 2), Some(0..=1));
    }
}
