//! The arguments that `{field}` and `{member}` become.

use std::ops::Range;

use super::{Argument, ArgumentPart};

pub const FIELD: &str = "field";
pub const MEMBER: &str = "member-";
/// The number of different fields and members for keys without `elements`.
pub const FIELDS: u64 = 10;
pub const MEMBERS: u64 = 100;
/// The first behaviour in which they name the elements that `set` stores.
pub const STORED_SINCE: u32 = 7;

/// If `word` is a random field or member, returns [`FIELD`] or [`MEMBER`], and the range of its numbers unless that is the default.
pub fn named_by(word: &Argument) -> Option<(&'static str, Option<&Range<u64>>)> {
    use ArgumentPart::{Number, Text, Value};
    let Argument::One(parts) = word else {
        return None;
    };
    let (kind, range, default) = match parts.as_slice() {
        [Text(text), Number(range)] if text == FIELD => (FIELD, range, FIELDS),
        [Text(text), Number(range)] if text == MEMBER => (MEMBER, range, MEMBERS),
        [Number(range), Text(text), Value] if text == ":" => (MEMBER, range, MEMBERS),
        _ => return None,
    };
    Some((kind, (*range != (0..default)).then_some(range)))
}
