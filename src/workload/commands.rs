//! The operations that a workload can use by name, and what the table of commands says about operations.

use super::command_template;
use cachebench_model::command_table::command_keys;
use cachebench_model::command_table::{Command, Flag};
use cachebench_model::plan::{Effect, Operation, TransactionCommand};

/// An operation that a workload can use by its name, such as `get`. `send` is its command template.
struct Named {
    name: &'static str,
    send: &'static str,
}

const fn named(name: &'static str, send: &'static str) -> Named {
    Named { name, send }
}

/// All operations that a workload can use by name.
const NAMED: [Named; 45] = [
    named("get", "GET {key}"),
    named("set", "SET {key} {value}"),
    named("mget", "MGET {keys}"),
    named("mset", "MSET {pairs}"),
    named("incr", "INCR {key}"),
    named("append", "APPEND {key} {value}"),
    named("strlen", "STRLEN {key}"),
    named("del", "DEL {key}"),
    named("unlink", "UNLINK {key}"),
    named("exists", "EXISTS {key}"),
    named("touch", "TOUCH {key}"),
    named("expire", "EXPIRE {key} {ttl_s}"),
    named("pexpire", "PEXPIRE {key} {ttl}"),
    named("persist", "PERSIST {key}"),
    named("hset", "HSET {key} {field} {value}"),
    named("hget", "HGET {key} {field}"),
    named("hgetall", "HGETALL {key}"),
    named("hdel", "HDEL {key} {field}"),
    named("hincrby", "HINCRBY {key} {field} 1"),
    named("hlen", "HLEN {key}"),
    named("lpush", "LPUSH {key} {value}"),
    named("rpush", "RPUSH {key} {value}"),
    named("lpop", "LPOP {key}"),
    named("rpop", "RPOP {key}"),
    named("lrange", "LRANGE {key} 0 99"),
    named("llen", "LLEN {key}"),
    named("sadd", "SADD {key} {member}"),
    named("srem", "SREM {key} {member}"),
    named("sismember", "SISMEMBER {key} {member}"),
    named("smembers", "SMEMBERS {key}"),
    named("scard", "SCARD {key}"),
    named("spop", "SPOP {key}"),
    named("zadd", "ZADD {key} {score} {member}"),
    named("zincrby", "ZINCRBY {key} 1 {member}"),
    named("zrem", "ZREM {key} {member}"),
    named("zscore", "ZSCORE {key} {member}"),
    named("zrank", "ZRANK {key} {member}"),
    named("zrange", "ZRANGE {key} 0 99"),
    named(
        "zrangebyscore",
        "ZRANGEBYSCORE {key} {score} +inf LIMIT 0 100",
    ),
    named("zcard", "ZCARD {key}"),
    named("xadd", "XADD {key} * {field} {value}"),
    named("xrange", "XRANGE {key} - + COUNT 100"),
    named("xread", "XREAD COUNT 100 STREAMS {key} 0"),
    named("publish", "PUBLISH {key} {value}"),
    named("ping", "PING"),
];

/// The names of all operations that a workload can use by name.
pub(super) fn names() -> Vec<&'static str> {
    NAMED.iter().map(|known| known.name).collect()
}

/// The operation with the given name, such as `get` or `GET`. `keys` is the number of keys in a request of an operation with
/// several keys, such as `mget`.
pub(super) fn operation(name: &str, keys: u32) -> Option<Operation> {
    let known = NAMED
        .iter()
        .find(|known| known.name.eq_ignore_ascii_case(name))?;
    let words = command_template::parse(known.send, keys).ok()?;
    Some(Operation::new(known.name, words, effect(known.name)))
}

/// The error message for an operation that every server rejects, because its command has too few or too many arguments.
pub(super) fn wrong_arity(operation: &Operation) -> Option<String> {
    let words = command_keys::known_arguments(&operation.words);
    let command = Command::find(&words)?;
    let (takes, found) = (command.other_arity(words.len())?, words.len() - 1);
    let known = NAMED.iter().find(|known| known.name == command.name);
    let example = known.map_or("HSET {key} field {value}", |known| known.send);
    Some(format!(
        "`{}` takes {takes}, but has {found} here; write the whole command, as in \"{example}\"",
        operation.command()
    ))
}

/// Whether `operation` changes the meaning of later requests on the same connection, or the replies to them. The commands of
/// a transaction do not count, because the load generator follows their state.
pub(super) fn changes_connection_state(operation: &Operation) -> bool {
    let command = Command::find(&command_keys::known_arguments(&operation.words));
    command.is_some_and(|command| command.has(Flag::Connection))
        && TransactionCommand::of(operation).is_none()
}

/// Whether `command` can be split into several commands with fewer keys, which cluster clients do when the keys are on
/// different nodes.
pub(super) fn can_split(command: &str) -> bool {
    Command::named(command).is_some_and(|command| command.split.is_some())
}

/// What `command` does to its keys, such as reading them. An unknown command has the effect [`Effect::Other`].
pub(super) fn effect(command: &str) -> Effect {
    effect_of(command).unwrap_or(Effect::Other)
}

/// What `command` does to its keys, such as reading them. The result is none if the command is unknown.
#[must_use]
pub fn effect_of(command: &str) -> Option<Effect> {
    Command::named(command)?.effect
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_name_is_an_operation() {
        for name in names() {
            let found = operation(name, 10).unwrap();
            assert_eq!(
                (found.name.as_str(), Some(found.effect)),
                (name, effect_of(name))
            );
            let command = NAMED.iter().find(|known| known.name == name).unwrap().send;
            assert_eq!(command.split(' ').next().unwrap().to_lowercase(), name);
        }
    }

    #[test]
    fn what_is_built_in_is_what_the_table_says() {
        let built_in = [
            Operation::get(),
            Operation::set(false),
            Operation::exists(),
            Operation::del(),
        ];
        for built in built_in {
            assert_eq!(operation(&built.name, 10).unwrap(), built);
        }
    }
}
