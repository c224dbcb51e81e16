//! Commands for strings, such as SET and GET.

mod append;
mod get;
mod incr;
mod lcs;
mod set;

pub(super) use get::{clamped_span, span};

use super::error::{Handlers, handler};
use crate::keyspace::{Access, Db, Keyspace, WrongType};

pub(super) const HANDLERS: Handlers = &[
    ("append", handler!(append::append)),
    ("decr", handler!(incr::decr)),
    ("decrby", handler!(incr::decrby)),
    ("delifeq", handler!(set::delifeq)),
    ("get", handler!(get::get)),
    ("getdel", handler!(get::getdel)),
    ("getex", handler!(get::getex)),
    ("getrange", handler!(get::getrange)),
    ("getset", handler!(set::getset)),
    ("incr", handler!(incr::incr)),
    ("incrby", handler!(incr::incrby)),
    ("incrbyfloat", handler!(incr::incrbyfloat)),
    ("lcs", handler!(lcs::lcs)),
    ("mget", handler!(get::mget)),
    ("mset", handler!(set::mset)),
    ("msetex", handler!(set::msetex)),
    ("msetnx", handler!(set::msetnx)),
    ("psetex", handler!(set::psetex)),
    ("set", handler!(set::set)),
    ("setex", handler!(set::setex)),
    ("setnx", handler!(set::setnx)),
    ("setrange", handler!(append::setrange)),
    ("strlen", handler!(get::strlen)),
    ("substr", handler!(get::getrange)),
];

/// The value of a string key, or `None` if the key does not exist.
pub(super) fn lookup<'k>(
    keyspace: &'k mut Keyspace,
    db: Db,
    key: &[u8],
    access: Access,
) -> Result<Option<&'k [u8]>, WrongType> {
    keyspace.lookup_typed(db, key, access, |entry| entry.string())
}
