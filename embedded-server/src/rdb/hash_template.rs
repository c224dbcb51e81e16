//! The hashes of Redis 8.10 that share the names of their fields in a template. They become ordinary hashes.
//!
//! A file has each template once, before the keys that refer to its number. A DUMP payload has the names before the values.

use std::collections::BTreeMap;

use super::encoding::ByteReader;
use super::{hash, listpack, string};
use crate::types::{Hash, Limits, Member};

pub(super) type Strings = Vec<Vec<u8>>;
pub(super) type Templates = BTreeMap<u64, Strings>;

/// Reads the number and the field names of a template.
pub(super) fn read(input: &mut ByteReader<'_>) -> Option<(u64, Strings)> {
    Some((input.plain_length()?, counted_strings(input)?))
}

/// Reads a hash whose values are a listpack. Without `templates`, it has its own names.
pub(super) fn read_packed(
    input: &mut ByteReader<'_>,
    templates: Option<&Templates>,
    limits: &Limits,
) -> Option<Hash> {
    let own = if templates.is_none() {
        own_names(input)?
    } else {
        Vec::new()
    };
    let block = string::read(input)?;
    let [Member::Integer(number), values @ ..] = &listpack::read(&block)?[..] else {
        return None;
    };
    let names = match templates {
        Some(templates) => templates.get(&u64::try_from(*number).ok()?)?,
        None => &own,
    };
    paired(names, &texts(values), limits)
}

/// Like [`read_packed`], for values that are separate strings.
pub(super) fn read_plain(
    input: &mut ByteReader<'_>,
    templates: Option<&Templates>,
    limits: &Limits,
) -> Option<Hash> {
    let names = match templates {
        Some(templates) => templates.get(&input.plain_length()?)?,
        None => &own_names(input)?,
    };
    let values: Option<Strings> = names.iter().map(|_| string::read(input)).collect();
    paired(names, &values?, limits)
}

fn own_names(input: &mut ByteReader<'_>) -> Option<Strings> {
    match input.plain_length()? {
        0 => Some(texts(&listpack::read(&string::read(input)?)?)),
        1 => counted_strings(input),
        _ => None,
    }
}

fn counted_strings(input: &mut ByteReader<'_>) -> Option<Strings> {
    (0..input.plain_length()?)
        .map(|_| string::read(input))
        .collect()
}

fn texts(members: &[Member<'_>]) -> Strings {
    members
        .iter()
        .map(|member| member.bytes(&mut itoa::Buffer::new()).to_vec())
        .collect()
}

fn paired(names: &Strings, values: &Strings, limits: &Limits) -> Option<Hash> {
    let mut hash = Hash::new();
    for (name, value) in names.iter().zip(values) {
        hash::add(&mut hash, name, value, limits)?;
    }
    (names.len() == values.len()).then_some(hash)
}
