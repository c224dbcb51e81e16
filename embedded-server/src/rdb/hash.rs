//! Hashes in RDB format: pairs of strings, or a listpack. Since Redis 7.4 both exist with the expiration times of the fields too.

use super::encoding::{ByteReader, ByteWriter};
use super::{listpack, string};
use crate::types::hash::Ttl;
use crate::types::{Hash, Limits, Member};

pub(super) fn write_listpack(output: &mut ByteWriter, hash: &Hash) {
    let mut block = listpack::Writer::new();
    for (field, value) in hash.iter() {
        block.push(field);
        block.push(value);
    }
    string::write(output, &block.finish());
}

pub(super) fn write_plain(output: &mut ByteWriter, hash: &Hash) {
    output.length(hash.len());
    for (field, value) in hash.iter() {
        string::write(output, field);
        string::write(output, value);
    }
}

/// Writes a hash with expiring fields: the earliest expiration time of all fields, then each field with its value. In
/// front of each field is 0 if it never expires, otherwise its expiration time minus the earliest one plus 1.
pub(super) fn write_expiring(output: &mut ByteWriter, hash: &Hash, earliest_ms: u64) {
    output.u64(earliest_ms);
    output.length(hash.len());
    for (field, value) in hash.iter() {
        output.number(hash.expire_time(field).map_or(0, |at| at - earliest_ms + 1));
        string::write(output, field);
        string::write(output, value);
    }
}

pub(super) fn read_plain(input: &mut ByteReader<'_>, limits: &Limits) -> Option<Hash> {
    let mut hash = Hash::new();
    for _ in 0..input.plain_length()? {
        let (field, value) = (string::read(input)?, string::read(input)?);
        add(&mut hash, &field, &value, limits)?;
    }
    Some(hash)
}

pub(super) fn read_expiring(input: &mut ByteReader<'_>, limits: &Limits) -> Option<Hash> {
    let earliest_ms = input.u64()?;
    let mut hash = Hash::new();
    for _ in 0..input.plain_length()? {
        let beyond = input.plain_length()?;
        let (field, value) = (string::read(input)?, string::read(input)?);
        add(&mut hash, &field, &value, limits)?;
        if beyond > 0 {
            let at = earliest_ms.checked_add(beyond - 1)?;
            hash.set_expire_time(&field, Some(at), limits);
        }
    }
    Some(hash)
}

/// Reads a hash with expiring fields in the format of Valkey 9: each field and its value are followed by the expiration
/// time of the field in Unix milliseconds, or by -1 if it never expires.
pub(super) fn read_expiring_of_valkey(input: &mut ByteReader<'_>, limits: &Limits) -> Option<Hash> {
    let mut hash = Hash::new();
    for _ in 0..input.plain_length()? {
        let (field, value) = (string::read(input)?, string::read(input)?);
        let at = i64::from_le_bytes(input.array()?);
        add(&mut hash, &field, &value, limits)?;
        if at != -1 {
            hash.set_expire_time(&field, Some(u64::try_from(at).ok()?), limits);
        }
    }
    Some(hash)
}

/// Reads a hash from a listpack, ziplist or zipmap in which fields and values alternate. The function `elements`
/// decodes the listpack, ziplist or zipmap.
pub(super) fn read_packed(
    input: &mut ByteReader<'_>,
    elements: fn(&[u8]) -> Option<Vec<Member<'_>>>,
    limits: &Limits,
) -> Option<Hash> {
    let block = string::read(input)?;
    let mut hash = Hash::new();
    let (mut field_digits, mut value_digits) = (itoa::Buffer::new(), itoa::Buffer::new());
    for pair in elements(&block)?.chunks(2) {
        let &[field, value] = pair else { return None };
        let (field, value) = (
            field.bytes(&mut field_digits),
            value.bytes(&mut value_digits),
        );
        add(&mut hash, field, value, limits)?;
    }
    Some(hash)
}

/// Reads a hash with expiring fields from a listpack with triples of a field, its value and its expiration time. The
/// earliest expiration time in front of the listpack is not needed.
pub(super) fn read_packed_expiring(input: &mut ByteReader<'_>, limits: &Limits) -> Option<Hash> {
    input.u64()?;
    let block = string::read(input)?;
    let mut hash = Hash::new();
    let (mut field_digits, mut value_digits) = (itoa::Buffer::new(), itoa::Buffer::new());
    for triple in listpack::read(&block)?.chunks(3) {
        let &[field, value, Member::Integer(at)] = triple else {
            return None;
        };
        let (field, value) = (
            field.bytes(&mut field_digits),
            value.bytes(&mut value_digits),
        );
        add(&mut hash, field, value, limits)?;
        if at != 0 {
            hash.set_expire_time(field, Some(u64::try_from(at).ok()?), limits);
        }
    }
    Some(hash)
}

/// Adds a field to a hash. Returns `None` if the field already exists.
pub(super) fn add(hash: &mut Hash, field: &[u8], value: &[u8], limits: &Limits) -> Option<()> {
    hash.set(field, value, Ttl::Clear, limits).then_some(())
}
