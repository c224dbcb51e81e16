//! Maps the names of operations in traces, such as `get`, to the operations that are replayed.

pub use crate::model::plan::TraceOperation as Kind;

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
