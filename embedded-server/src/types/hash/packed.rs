//! The `listpack` encoding of a hash: its fields and values in one allocation, in the order in which the fields were added.
//!
//! ```text
//! length of the field (varint) | length of the value (varint) | field | value
//! ```
//!
//! No command reads a hash backwards, so the lengths are stored only once.

use crate::types::buffer::{Buffer, are_equal, write_parts};
use crate::types::varint;
use std::ops::Range;

/// The fields of a small hash and their values.
#[derive(Debug, Clone, Default)]
pub(super) struct PackedFields(Buffer);

/// An iterator over encoded fields and their values.
pub(super) struct Iter<'a>(&'a [u8]);

impl<'a> Iterator for Iter<'a> {
    type Item = (&'a [u8], &'a [u8]);

    #[inline(always)]
    fn next(&mut self) -> Option<Self::Item> {
        let (field, value) = match *self.0 {
            [field, value, ref rest @ ..] if (field | value) < 0x80 => {
                self.0 = rest;
                (field.into(), value.into())
            }
            _ => (varint::take(&mut self.0)?, varint::take(&mut self.0)?),
        };
        self.0.split_off(..field + value)?.split_at_checked(field)
    }
}

impl PackedFields {
    /// Returns the number of fields.
    #[inline]
    pub(super) fn len(&self) -> usize {
        self.0.count()
    }

    /// Returns the size of the encoded fields and values in bytes.
    #[inline]
    pub(super) fn byte_len(&self) -> usize {
        self.0.byte_len()
    }

    /// Returns the heap memory in bytes.
    #[inline]
    pub(super) fn memory_bytes(&self) -> usize {
        self.0.memory_bytes()
    }

    /// Returns the fields and their values, in order.
    #[inline]
    pub(super) fn iter(&self) -> Iter<'_> {
        Iter(self.0.bytes())
    }

    #[inline]
    pub(super) fn get(&self, field: &[u8]) -> Option<&[u8]> {
        let found = self.iter().find(|(name, _)| are_equal(name, field));
        found.map(|(_, value)| value)
    }

    /// Sets the value of a field. Returns whether the field is new.
    #[inline]
    pub(super) fn set(&mut self, field: &[u8], value: &[u8]) -> bool {
        let place = match self.locate(field) {
            Some((place, old)) if old == value.len() => {
                self.0.bytes_mut()[place.end - old..place.end].copy_from_slice(value);
                return false;
            }
            found => found.map(|(place, _)| place),
        };
        let value_len_at = varint::len(field.len());
        let field_at = value_len_at + varint::len(value.len());
        let len = field_at + field.len() + value.len();
        let hole = match &place {
            Some(place) => self.0.splice(place.start, place.len(), len, self.len()),
            None => self.0.insert(self.byte_len(), len),
        };
        varint::write(hole, field.len());
        varint::write(&mut hole[value_len_at..], value.len());
        write_parts(&mut hole[field_at..], &[field, value]);
        place.is_none()
    }

    /// Removes a field. Returns whether it existed.
    pub(super) fn remove(&mut self, field: &[u8]) -> bool {
        let Some((place, _)) = self.locate(field) else {
            return false;
        };
        self.0.remove(place.start, place.len(), 1);
        true
    }

    /// Returns the offsets of an encoded field with its value, and the length of the value.
    #[inline]
    fn locate(&self, field: &[u8]) -> Option<(Range<usize>, usize)> {
        let mut rest = self.iter();
        let len = rest.0.len();
        loop {
            let start = len - rest.0.len();
            let (name, value) = rest.next()?;
            if are_equal(name, field) {
                return Some((start..len - rest.0.len(), value.len()));
            }
        }
    }
}
