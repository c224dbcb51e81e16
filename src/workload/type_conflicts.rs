//! Finds commands that get WRONGTYPE, because the workload has written their keys with another type.

use std::ops::Range;

use cachebench_model::command_table::{KeyType, Write};
use cachebench_model::plan::{Argument, Effect, KeyChoice, Load, Operation, Plan, chain};

/// An operation of a phase, and the keys that it can get.
#[derive(Clone)]
struct Access<'a> {
    phase: &'a str,
    operation: &'a Operation,
    keys: Range<u64>,
}

/// The warning for the first conflict in `plan`.
pub(super) fn warning(plan: &Plan) -> Option<String> {
    let mut writes: Vec<Access<'_>> = Vec::new();
    for phase in &plan.phases {
        let Some(load) = phase
            .load()
            .filter(|load| load.recorded.is_none() && load.cycle.is_none())
        else {
            continue;
        };
        let accesses = accesses(&phase.name, load, plan);
        if let [only] = accesses.as_slice()
            && replaces_any_type(only.operation)
        {
            writes.retain(|write| {
                write.keys.start < only.keys.start || only.keys.end < write.keys.end
            });
        }
        if load.operations.iter().any(Operation::may_delete_any_key) {
            writes.clear();
        }
        writes.extend(
            accesses
                .iter()
                .filter(|access| access.operation.effect == Effect::Write)
                .cloned(),
        );
        let mut conflicts = accesses.iter().flat_map(|access| {
            writes
                .iter()
                .filter_map(move |write| conflict(write, access))
        });
        if let Some(text) = conflicts.next() {
            return Some(text);
        }
    }
    None
}

fn accesses<'a>(phase: &'a str, load: &'a Load, plan: &Plan) -> Vec<Access<'a>> {
    let mut found = Vec::new();
    for (index, first) in load
        .operations
        .iter()
        .enumerate()
        .filter(|(_, first)| first.share > 0.0)
    {
        let keys = match (
            first.space.and_then(|space| plan.keys.spaces.get(space)),
            first.key,
        ) {
            (Some(space), _) => space.keys.clone(),
            (None, KeyChoice::New) => plan.keys.behind(&load.keys),
            (None, KeyChoice::Drawn) => load.keys.clone(),
        };
        let sent =
            chain(&load.operations, index, |_| true).filter_map(|index| load.operations.get(index));
        let on_keys = sent.filter(|operation| operation.words.get(1).is_some_and(Argument::is_key));
        found.extend(on_keys.map(|operation| Access {
            phase,
            operation,
            keys: keys.clone(),
        }));
    }
    found
}

fn conflict(write: &Access<'_>, access: &Access<'_>) -> Option<String> {
    let overlaps = write.keys.start < access.keys.end && access.keys.start < write.keys.end;
    // MGET answers nil for a key of another type.
    if !overlaps
        || replaces_any_type(access.operation)
        || access.operation.effect == Effect::ReadMany
    {
        return None;
    }
    let (stored, needed) = (type_of(write.operation)?, type_of(access.operation)?);
    let declare = match (stored, needed) {
        ("stream", _) | (_, "stream") => String::new(),
        ("string", other) | (other, "string") => {
            format!("write `type: {other}` beside the `count` of these keys, or ")
        }
        _ => String::new(),
    };
    (stored != needed).then(|| {
        format!(
            "WRONGTYPE errors ahead: {} in `{}` needs a {needed}, but {} in `{}` writes a {stored} to the same keys; {declare}give \
             each operation its own `keyspace`",
            access.operation.command(), access.phase, write.operation.command(), write.phase
        )
    })
}

fn replaces_any_type(operation: &Operation) -> bool {
    matches!(operation.write(), Some((_, Write::Store | Write::Delete)))
}

/// The type of key that a command works on, as TYPE names it.
fn type_of(operation: &Operation) -> Option<&'static str> {
    let key_type = match operation.write().map(|(_, write)| write) {
        Some(
            Write::Put(own)
            | Write::Raise(own)
            | Write::Remove(own)
            | Write::Pop(own)
            | Write::Cut(own),
        ) => own,
        Some(
            Write::Store
            | Write::Increment
            | Write::Decrement
            | Write::Append
            | Write::Bit
            | Write::Alter,
        ) => KeyType::String,
        Some(Write::Trim | Write::Move) => KeyType::List,
        Some(Write::Groups) => KeyType::Stream,
        Some(Write::Delete | Write::Expire) | None => operation
            .lookups()?
            .0
            .fill
            .filter(|_| operation.effect != Effect::Exists)?,
    };
    Some(match key_type {
        KeyType::String | KeyType::HyperLogLog => "string",
        KeyType::Hash => "hash",
        KeyType::List => "list",
        KeyType::Set => "set",
        KeyType::SortedSet => "zset",
        KeyType::Stream => "stream",
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_commands_for_another_type_of_the_same_keys_conflict() {
        for (keys, phases, conflicts) in [
            ("10", "save, read: { operations: hget }", true),
            ("10", "save: { operations: rpush }, read", true),
            ("10", "read: { operations: zrange, on_miss: set }", true),
            (
                "{ count: 10, type: set }",
                "save, read: { operations: hget }",
                true,
            ),
            (
                "{ count: 10, type: hash }",
                "save, read, read: { operations: hget }",
                false,
            ),
            (
                "10",
                "save: { keys: 0..5 }, save: { keys: 5..10, operations: hset }",
                false,
            ),
            (
                "10",
                "save, save: { operations: del }, save: { operations: hset }",
                false,
            ),
            (
                "10",
                "save: { operations: hset }, read: { operations: exists }, save, read",
                false,
            ),
        ] {
            let plan = crate::parse(&format!("keys: {keys}\nphases: [ {phases} ]")).unwrap();
            assert_eq!(
                warning(plan.first()).is_some(),
                conflicts,
                "{keys} {phases}"
            );
        }
    }
}
