//! The operations that a workload can use by name, and what common commands do to their keys.

use super::command_table::{self, Command};
use super::command_template;
use super::plan::{Argument, ArgumentPart, Effect, Operation};

/// An operation that a workload can use by its name, such as `get`. `send` is its command template.
struct Named {
    name: &'static str,
    send: &'static str,
    effect: Effect,
}

const fn named(name: &'static str, send: &'static str, effect: Effect) -> Named {
    Named { name, send, effect }
}

/// All operations that a workload can use by name.
const NAMED: [Named; 45] = [
    named("get", "GET {key}", Effect::Read),
    named("set", "SET {key} {value}", Effect::Write),
    named("mget", "MGET {keys}", Effect::ReadMany),
    named("mset", "MSET {pairs}", Effect::Write),
    named("incr", "INCR {key}", Effect::Write),
    named("append", "APPEND {key} {value}", Effect::Write),
    named("strlen", "STRLEN {key}", Effect::Search),
    named("del", "DEL {key}", Effect::Delete),
    named("unlink", "UNLINK {key}", Effect::Delete),
    named("exists", "EXISTS {key}", Effect::Exists),
    named("touch", "TOUCH {key}", Effect::Search),
    named("expire", "EXPIRE {key} {ttl_s}", Effect::Alter),
    named("pexpire", "PEXPIRE {key} {ttl}", Effect::Alter),
    named("persist", "PERSIST {key}", Effect::Other),
    named("hset", "HSET {key} {field} {value}", Effect::Write),
    named("hget", "HGET {key} {field}", Effect::Read),
    named("hgetall", "HGETALL {key}", Effect::Search),
    named("hdel", "HDEL {key} {field}", Effect::Alter),
    named("hincrby", "HINCRBY {key} {field} 1", Effect::Write),
    named("hlen", "HLEN {key}", Effect::Search),
    named("lpush", "LPUSH {key} {value}", Effect::Write),
    named("rpush", "RPUSH {key} {value}", Effect::Write),
    named("lpop", "LPOP {key}", Effect::Alter),
    named("rpop", "RPOP {key}", Effect::Alter),
    named("lrange", "LRANGE {key} 0 99", Effect::Search),
    named("llen", "LLEN {key}", Effect::Search),
    named("sadd", "SADD {key} {member}", Effect::Write),
    named("srem", "SREM {key} {member}", Effect::Alter),
    named("sismember", "SISMEMBER {key} {member}", Effect::Search),
    named("smembers", "SMEMBERS {key}", Effect::Search),
    named("scard", "SCARD {key}", Effect::Search),
    named("spop", "SPOP {key}", Effect::Alter),
    named("zadd", "ZADD {key} {score} {member}", Effect::Write),
    named("zincrby", "ZINCRBY {key} 1 {member}", Effect::Write),
    named("zrem", "ZREM {key} {member}", Effect::Alter),
    named("zscore", "ZSCORE {key} {member}", Effect::Read),
    named("zrank", "ZRANK {key} {member}", Effect::Read),
    named("zrange", "ZRANGE {key} 0 99", Effect::Search),
    named(
        "zrangebyscore",
        "ZRANGEBYSCORE {key} {score} +inf LIMIT 0 100",
        Effect::Search,
    ),
    named("zcard", "ZCARD {key}", Effect::Search),
    named("xadd", "XADD {key} * {field} {value}", Effect::Write),
    named("xrange", "XRANGE {key} - + COUNT 100", Effect::Search),
    named("xread", "XREAD COUNT 100 STREAMS {key} 0", Effect::Search),
    named("publish", "PUBLISH {key} {value}", Effect::Other),
    named("ping", "PING", Effect::Other),
];

/// What the commands that `NAMED` does not contain do to their keys. All remaining commands have the effect
/// [`Effect::Other`].
const EFFECTS: [(&str, Effect); 27] = [
    ("GETEX", Effect::Read),
    ("HMGET", Effect::Other),
    ("HEXISTS", Effect::Search),
    ("HSTRLEN", Effect::Search),
    ("HKEYS", Effect::Search),
    ("HVALS", Effect::Search),
    ("LINDEX", Effect::Read),
    ("SMISMEMBER", Effect::Other),
    ("SRANDMEMBER", Effect::Search),
    ("ZREVRANK", Effect::Read),
    ("ZREVRANGE", Effect::Search),
    ("ZREVRANGEBYSCORE", Effect::Search),
    ("ZRANGEBYLEX", Effect::Search),
    ("ZRANDMEMBER", Effect::Search),
    ("XREVRANGE", Effect::Search),
    ("XLEN", Effect::Search),
    ("SETEX", Effect::Write),
    ("PSETEX", Effect::Write),
    ("GETSET", Effect::Write),
    ("INCRBY", Effect::Write),
    ("DECR", Effect::Write),
    ("DECRBY", Effect::Write),
    ("HMSET", Effect::Write),
    ("HINCRBYFLOAT", Effect::Write),
    ("PFADD", Effect::Write),
    ("SETBIT", Effect::Write),
    ("GETDEL", Effect::Delete),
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
    Some(Operation::new(known.name, words, known.effect))
}

/// The error message for an operation that every server rejects, because its command has too few or too many arguments.
pub(super) fn wrong_arity(operation: &Operation) -> Option<String> {
    let words = command_table::arguments(&operation.words);
    let words: Vec<_> = words.into_iter().map(|(_, word)| word).collect();
    let command = Command::find(&words)?;
    let (takes, found) = (command.other_arity(words.len())?, words.len() - 1);
    let known = NAMED.iter().find(|known| known.name == command.name);
    let example = known.map_or("HSET {key} field {value}", |known| known.send);
    Some(format!(
        "`{}` takes {takes}, but has {found} here; write the whole command, as in \"{example}\"",
        operation.command()
    ))
}

/// Commands that change the state of their connection, such as its database, its user or its transaction, or that make
/// the server send messages without a request.
const OF_CONNECTIONS: [&str; 22] = [
    "ASKING",
    "AUTH",
    "DISCARD",
    "EXEC",
    "HELLO",
    "MONITOR",
    "MULTI",
    "PSUBSCRIBE",
    "PSYNC",
    "PUNSUBSCRIBE",
    "QUIT",
    "READONLY",
    "READWRITE",
    "REPLCONF",
    "RESET",
    "SELECT",
    "SSUBSCRIBE",
    "SUBSCRIBE",
    "SUNSUBSCRIBE",
    "SYNC",
    "UNSUBSCRIBE",
    "WATCH",
];

/// Whether `operation` changes the meaning of later requests on the same connection, or the replies to them.
pub(super) fn changes_connection_state(operation: &Operation) -> bool {
    let command = operation.command().to_ascii_uppercase();
    let is_reply = |parts: &[ArgumentPart]| matches!(parts, [ArgumentPart::Text(text)] if text.eq_ignore_ascii_case("reply"));
    let is_silenced =
        matches!(operation.words.get(1), Some(Argument::One(parts)) if is_reply(parts));
    OF_CONNECTIONS.contains(&command.as_str()) || command == "CLIENT" && is_silenced
}

/// Commands whose arguments are only keys, or pairs of a key and its value.
const KEYS_ONLY: [&str; 6] = ["MGET", "MSET", "DEL", "UNLINK", "EXISTS", "TOUCH"];

/// Whether `command` can be split into several commands with fewer keys, which cluster clients do when the keys are on
/// different nodes.
pub(super) fn can_split(command: &str) -> bool {
    let mut known = KEYS_ONLY.iter();
    known.any(|known| known.eq_ignore_ascii_case(command))
}

/// What `command` does to its keys, such as reading them. An unknown command has the effect [`Effect::Other`].
pub(super) fn effect(command: &str) -> Effect {
    effect_of(command).unwrap_or(Effect::Other)
}

/// What `command` does to its keys, such as reading them. The result is none if the command is unknown.
#[must_use]
pub fn effect_of(command: &str) -> Option<Effect> {
    let is_it = |known: &str| known.eq_ignore_ascii_case(command);
    let named = NAMED
        .iter()
        .find(|known| known.send.split(' ').next().is_some_and(is_it));
    let other = EFFECTS.iter().find(|(known, _)| is_it(known));
    named
        .map(|known| known.effect)
        .or(other.map(|(_, effect)| *effect))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_name_is_an_operation() {
        for name in names() {
            let found = operation(name, 10).unwrap();
            assert_eq!(found.name, name);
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

    #[test]
    fn no_command_is_told_twice() {
        let mut commands: Vec<String> = names().iter().map(|name| name.to_uppercase()).collect();
        commands.extend(EFFECTS.map(|(command, _)| command.to_owned()));
        let count = commands.len();
        commands.sort();
        commands.dedup();
        assert_eq!(commands.len(), count);
    }
}
