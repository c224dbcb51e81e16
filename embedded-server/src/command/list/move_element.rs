//! The commands LMOVE and RPOPLPUSH.

use super::push::push_elements;
use super::{end_in, end_name, event_names};
use crate::command::error::{Outcome, Refusal};
use crate::command::typed_value::{edit, look};
use crate::keyspace::Access;
use crate::keyspace::event_classes::Events;
use crate::resp::Arguments;
use crate::server::context::Context;
use crate::types::{End, List};

/// The arguments of a command such as LMOVE: the two lists, and the end of each list.
#[derive(Debug, Clone, Copy)]
pub(super) struct Transfer<'a> {
    pub(super) from: (&'a [u8], End),
    pub(super) to: (&'a [u8], End),
    /// Whether the command is RPOPLPUSH or BRPOPLPUSH, which have no arguments for the ends of the lists.
    pub(super) is_rotation: bool,
}

impl<'a> Transfer<'a> {
    /// Parses the two keys and the two ends of LMOVE or BLMOVE.
    pub(super) fn parse(arguments: &Arguments<'a>) -> Result<Self, Refusal> {
        let word = |index| arguments.get(index).unwrap_or_default();
        Ok(Self {
            from: (word(1), end_in(word(3))?),
            to: (word(2), end_in(word(4))?),
            is_rotation: false,
        })
    }

    /// The arguments of RPOPLPUSH or BRPOPLPUSH, which moves an element from the right end of the first list to the
    /// left end of the second.
    pub(super) fn rotation(arguments: &Arguments<'a>) -> Self {
        let word = |index| arguments.get(index).unwrap_or_default();
        Self {
            from: (word(1), End::Right),
            to: (word(2), End::Left),
            is_rotation: true,
        }
    }
}

pub(super) fn lmove(context: &mut Context<'_>, arguments: &Arguments<'_>) -> Outcome {
    let transfer = Transfer::parse(arguments)?;
    move_or_null(context, transfer)
}

pub(super) fn rpoplpush(context: &mut Context<'_>, arguments: &Arguments<'_>) -> Outcome {
    move_or_null(context, Transfer::rotation(arguments))
}

fn move_or_null(context: &mut Context<'_>, transfer: Transfer<'_>) -> Outcome {
    if !execute(context, transfer)? {
        context.reply.null();
    }
    Ok(())
}

/// Moves an element from one list to another and replies with it. Returns `false` if the first list does not exist.
pub(super) fn execute(context: &mut Context<'_>, transfer: Transfer<'_>) -> Result<bool, Refusal> {
    let Transfer {
        from: (source, from),
        to: (target, to),
        is_rotation,
    } = transfer;
    let (db, keyspace) = (context.db(), &mut context.server.keyspace);
    let Some(list) = look::<List>(keyspace, db, source, Access::Silent)? else {
        return Ok(false);
    };
    let element = list.peek(from).unwrap_or_default().to_vec();
    look::<List>(keyspace, db, target, Access::Silent)
        .map(drop)
        .inspect_err(|_| context.left_unchanged(source))?;
    if source == target {
        rotate(context, source, (from, to), &element)?;
    } else {
        push_elements(context, target, std::iter::once(&element[..]), to)?;
        let changed = edit(context, source, |list: &mut List, _| list.pop(from))?;
        let removed = changed.is_some_and(|changed| changed.removed);
        context.changed(Events::LIST, event_names(from).1, source, removed);
    }
    let [from, to] = [from, to].map(end_name);
    match is_rotation {
        true => context.replicate_as(&[b"RPOPLPUSH", source, target]),
        false => context.replicate_as(&[b"LMOVE", source, target, from, to]),
    }
    context.reply.bulk(&element);
    Ok(true)
}

/// Moves an element from one end of a list to an end of the same list.
fn rotate(
    context: &mut Context<'_>,
    key: &[u8],
    (from, to): (End, End),
    element: &[u8],
) -> Outcome {
    edit(context, key, |list: &mut List, tools| {
        list.pop(from);
        list.push(to, element, tools.limits);
    })?;
    context.notify(Events::LIST, event_names(to).0, key);
    context.notify(Events::LIST, event_names(from).1, key);
    Ok(())
}
