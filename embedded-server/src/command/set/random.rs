//! The commands SPOP and SRANDMEMBER.

use crate::command::error::Outcome;
use crate::command::random_elements::Draw;
use crate::command::refusal;
use crate::command::typed_value::{count_in, count_lookup, edit, look, read_with};
use crate::keyspace::Access;
use crate::keyspace::event_classes::Events;
use crate::resp::Arguments;
use crate::server::context::Context;
use crate::types::Set;

pub(super) fn srandmember(context: &mut Context<'_>, arguments: &Arguments<'_>) -> Outcome {
    let draw = match arguments.len() {
        2 => None,
        3 => Some(Draw::parse(&arguments[2], false)?),
        _ => return Err(refusal::SYNTAX.into()),
    };
    draw.map_or(Ok(()), |draw| draw.check(context))?;
    let mut digits = itoa::Buffer::new();
    match (read_with::<Set>(context, &arguments[1])?, draw) {
        (Some((set, tools)), Some(draw)) => {
            tools.reply.array(draw.size(set.len()));
            let later = draw.answer(set.len(), tools, |reply, number| {
                if let Some(member) = set.at(number) {
                    reply.bulk(member.bytes(&mut digits));
                }
            });
            context.finish_later(later);
        }
        (Some((set, tools)), None) => {
            let member = set.random(tools.random);
            tools
                .reply
                .bulk_or_null(member.map(|member| member.bytes(&mut digits)));
        }
        (None, Some(_)) => context.reply.array(0),
        (None, None) => context.reply.null(),
    }
    Ok(())
}

pub(super) fn spop(context: &mut Context<'_>, arguments: &Arguments<'_>) -> Outcome {
    let key = &arguments[1];
    let count = match arguments.len() {
        2 => None,
        3 => Some(count_in(&arguments[2], None)?),
        _ => return Err(refusal::SYNTAX.into()),
    };
    let (db, keyspace) = (context.db(), &mut context.server.keyspace);
    let members = look::<Set>(keyspace, db, key, Access::Silent)?.map(Set::len);
    // Redis replies with a whole set by running SUNION, which counts as a hit.
    if members.zip(count).is_some_and(|(all, count)| count >= all) {
        count_lookup(context, key);
    }
    match (members.is_some(), count) {
        (false, None) => context.reply.null(),
        (false, Some(_)) | (true, Some(0)) => {
            context.left_unchanged(key);
            context.reply.set(0);
        }
        (true, count) => pop(context, key, count)?,
    }
    Ok(())
}

/// Removes random members from a set that is not empty, and replies with them. The reply is a set if there is a
/// `count`, and otherwise a single member.
fn pop(context: &mut Context<'_>, key: &[u8], count: Option<usize>) -> Outcome {
    let changed = edit(context, key, |set: &mut Set, tools| {
        let size = count.unwrap_or(1).min(set.len());
        if count.is_some() {
            tools.reply.set(size);
        }
        let drawn = || {
            let member = set.pop(tools.random).unwrap_or_default();
            tools.reply.bulk(&member);
            member
        };
        std::iter::repeat_with(drawn).take(size).collect::<Vec<_>>()
    })?;
    let (members, removed) = changed.map_or_else(Default::default, |changed| {
        (changed.result, changed.removed)
    });
    context.changed(Events::SET, "spop", key, removed);
    if removed && count.is_some() {
        context.replicate_as(&[b"DEL", key]);
    } else {
        context.replicate_elements_as(&[b"SREM", key], &members, &[]);
    }
    Ok(())
}
