//! Maps the names of operations in traces, such as `get`, to the operations that are replayed.

use cachebench_model::command_table::{Command, Flag};
use cachebench_model::plan::Effect;
pub use cachebench_model::plan::TraceOperation as Kind;

/// The kind of cache whose requests were recorded. Some operations have different effects in Redis
/// and in memcached.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Dialect {
    /// In Redis, INCR and APPEND create a missing key.
    Redis,
    /// In memcached, INCR and APPEND do nothing if the key is missing.
    Memcached,
}

/// Maximum length in bytes of an operation's name.
const LONGEST: usize = 24;

/// Returns the operation with the name `name`, such as `get`, in upper or lower case.
pub(super) fn named(name: &[u8], dialect: Dialect) -> Option<Kind> {
    let mut lower = [0; LONGEST];
    let lower = lower.get_mut(..name.len())?;
    lower.copy_from_slice(name);
    lower.make_ascii_lowercase();
    Some(match &*lower {
        b"get" | b"gets" | b"read" | b"r" | b"get_lease" | b"rest.get.object" => Kind::Get,
        b"set" | b"setex" | b"psetex" | b"write" | b"w" | b"put" | b"store" | b"set_lease"
        | b"rest.put.object" => Kind::Set,
        b"add" | b"setnx" => Kind::Add,
        b"replace" | b"cas" => Kind::Replace,
        b"incr" | b"decr" | b"incrby" | b"decrby" if dialect == Dialect::Redis => Kind::Incr,
        b"append" if dialect == Dialect::Redis => Kind::Append,
        b"incr" | b"decr" | b"append" | b"prepend" => Kind::Update,
        b"del" | b"delete" | b"unlink" | b"remove" | b"rest.delete.object" => Kind::Delete,
        b"expire" | b"touch" => Kind::Expire,
        _ => return None,
    })
}

/// Returns what a command of Redis does to its key as a whole, because a table has no fields or members. The inner `None` is for a
/// command without an effect on keys, and the outer one if the name does not tell the effect, as with EVAL.
pub(super) fn of_command(command: &Command, has_ttl: bool) -> Option<Option<Kind>> {
    let writes = command.has(Flag::Write);
    if !command.has_keys() {
        return (!writes).then_some(None);
    }
    let grows = command.growth(|_| false).is_some();
    let sets_ttls = command.in_ms.is_some() || command.date.is_some();
    let creates =
        command.effect == Some(Effect::Write) || grows && !sets_ttls && !command.keys.contains(' ');
    Some(Some(match command.effect {
        _ if command.has(Flag::Scripting) => return None,
        Some(Effect::Read) => Kind::Get,
        Some(Effect::Delete) => Kind::Delete,
        _ if !writes => return command.has(Flag::Readonly).then_some(Some(Kind::Get)),
        _ if command.in_ms == Some("PEXPIRE") => Kind::Expire,
        _ if command.name == "persist" => Kind::Replace,
        _ if command.has(Flag::IfAbsent) => Kind::Add,
        _ if command.has(Flag::WholeValue) || creates && has_ttl => Kind::Set,
        _ if creates => Kind::Append,
        // A row has neither a second key nor a date.
        _ if command.keys.contains(' ') || matches!(command.date, Some((_, "PEXPIRE"))) => {
            return None;
        }
        _ => Kind::Update,
    }))
}
