//! Commands for keys of any type, such as DEL, RENAME and SCAN.

mod database;
mod del;
mod rename;
mod scan;

use super::error::{Handlers, Refusal, handler, integer_in};
use super::refusal;
use crate::keyspace::Db;
use crate::server::context::Context;

pub(super) use del::delete;
pub(super) use scan::{parse_cursor, scan_count_in};

pub(super) const HANDLERS: Handlers = &[
    ("copy", handler!(rename::copy)),
    ("del", handler!(del::del)),
    ("exists", handler!(del::exists)),
    ("keys", handler!(scan::keys)),
    ("move", handler!(rename::move_key)),
    ("randomkey", handler!(scan::randomkey)),
    ("rename", handler!(rename::rename)),
    ("renamenx", handler!(rename::renamenx)),
    ("scan", handler!(scan::scan)),
    ("touch", handler!(del::touch)),
    ("type", handler!(del::type_of)),
    ("unlink", handler!(del::del)),
    ("dbsize", handler!(database::dbsize)),
    ("flushall", handler!(database::flushall)),
    ("flushdb", handler!(database::flushdb)),
    ("swapdb", handler!(database::swapdb)),
];

/// Parses a database number for SELECT, COPY and MOVE.
pub(super) fn database_in(context: &Context<'_>, text: &[u8]) -> Result<Db, Refusal> {
    let number = i32::try_from(integer_in(text)?).map_err(|_| {
        format!(
            "ERR value is out of range, value must between {} and {}",
            i32::MIN,
            i32::MAX
        )
    })?;
    numbered(context, number)
}

fn numbered(context: &Context<'_>, number: i32) -> Result<Db, Refusal> {
    let db = usize::try_from(number)
        .ok()
        .and_then(|index| context.server.keyspace.db(index));
    db.ok_or_else(|| refusal::DB_OUT_OF_RANGE.into())
}
