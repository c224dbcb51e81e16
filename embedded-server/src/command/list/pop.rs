//! The commands LPOP, RPOP and LMPOP.

use super::{end_in, event_names};
use crate::command::error::{Outcome, Refusal};
use crate::command::refusal;
use crate::command::typed_value::{count_in, edit, first_holding, keys_counted, look};
use crate::keyspace::Access;
use crate::keyspace::event_classes::Events;
use crate::resp::{Arguments, Reply};
use crate::server::context::Context;
use crate::text::is;
use crate::types::{End, List};

pub(super) fn lpop(context: &mut Context<'_>, arguments: &Arguments<'_>) -> Outcome {
    pop(context, arguments, End::Left, "lpop")
}

pub(super) fn rpop(context: &mut Context<'_>, arguments: &Arguments<'_>) -> Outcome {
    pop(context, arguments, End::Right, "rpop")
}

fn pop(context: &mut Context<'_>, arguments: &Arguments<'_>, end: End, name: &str) -> Outcome {
    if arguments.len() > 3 {
        return Err(Refusal::arity(name));
    }
    let count = arguments
        .get(2)
        .map(|count| count_in(count, None))
        .transpose()?;
    let key = &arguments[1];
    let (db, keyspace) = (context.db(), &mut context.server.keyspace);
    let exists = look::<List>(keyspace, db, key, Access::Silent)?.is_some();
    match (exists, count) {
        (false, None) => context.reply.null(),
        (false, Some(_)) => context.reply.null_array(),
        (true, Some(0)) => {
            context.left_unchanged(key);
            context.reply.array(0);
        }
        (true, Some(count)) => pop_many(context, key, end, count)?,
        (true, None) => pop_one(context, key, end)?,
    }
    Ok(())
}

/// Removes an element from a list that is not empty, and replies with it.
pub(super) fn pop_one(context: &mut Context<'_>, key: &[u8], end: End) -> Outcome {
    take(context, key, end, |list, reply| {
        reply.bulk_or_null(list.peek(end));
        list.pop(end);
    })?;
    context.replicate_as(&[word(end), key]);
    Ok(())
}

/// Removes up to `count` elements from a list that is not empty, and replies with an array.
pub(super) fn pop_many(context: &mut Context<'_>, key: &[u8], end: End, count: usize) -> Outcome {
    let mut taken = 0;
    take(context, key, end, |list, reply| {
        taken = count.min(list.len());
        reply.array(taken);
        for _ in 0..taken {
            reply.bulk(list.peek(end).unwrap_or_default());
            list.pop(end);
        }
    })?;
    let mut digits = itoa::Buffer::new();
    context.replicate_as(&[word(end), key, digits.format(taken).as_bytes()]);
    Ok(())
}

/// The command that pops from this end of a list: LPOP or RPOP.
const fn word(end: End) -> &'static [u8] {
    match end {
        End::Left => b"LPOP",
        End::Right => b"RPOP",
    }
}

fn take(
    context: &mut Context<'_>,
    key: &[u8],
    end: End,
    take: impl FnOnce(&mut List, &mut Reply),
) -> Outcome {
    let changed = edit(context, key, |list: &mut List, tools| {
        take(list, tools.reply)
    })?;
    if let Some(changed) = changed {
        context.changed(Events::LIST, event_names(end).1, key, changed.removed);
    }
    Ok(())
}

/// The arguments of LMPOP and BLMPOP that follow the keys.
#[derive(Debug, Clone, Copy)]
pub(super) struct Order {
    pub(super) end: End,
    pub(super) count: usize,
}

impl Order {
    /// Parses the arguments of LMPOP that follow the keys, such as `LEFT COUNT 2`.
    pub(super) fn parse(words: &Arguments<'_>) -> Result<Self, Refusal> {
        let end = end_in(&words[0])?;
        let count = count_behind(words)?;
        Ok(Self { end, count })
    }
}

/// Parses the option COUNT of LMPOP and similar commands, which follows the first of `words`. The default is 1.
pub(in crate::command) fn count_behind(words: &Arguments<'_>) -> Result<usize, Refusal> {
    const COUNT: &str = "ERR count should be greater than 0";
    match (words.len(), is(&words[1], "count")) {
        (1, _) => Ok(1),
        (3, true) => match count_in(&words[2], Some(COUNT))? {
            0 => Err(COUNT.into()),
            count => Ok(count),
        },
        _ => Err(refusal::SYNTAX.into()),
    }
}

pub(in crate::command) const NUMKEYS: &str = "ERR numkeys should be greater than 0";

pub(super) fn lmpop(context: &mut Context<'_>, arguments: &Arguments<'_>) -> Outcome {
    let (keys, words) = keys_counted(arguments, 1, Some(NUMKEYS))?;
    let order = Order::parse(&words)?;
    match first_holding::<List>(context, &keys)? {
        Some(key) => answer_with_key(context, key, order),
        None => {
            context.reply.null_array();
            Ok(())
        }
    }
}

/// Removes elements from a list that is not empty, and replies with the key and the elements.
pub(super) fn answer_with_key(context: &mut Context<'_>, key: &[u8], order: Order) -> Outcome {
    context.reply.array(2);
    context.reply.bulk(key);
    pop_many(context, key, order.end, order.count)
}
