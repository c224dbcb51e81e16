//! The result of a lookup: a reference to a key with its value, expiration time and size.
//!
//! The reference borrows the keyspace, so it must end before the next change. Data that is needed longer must be copied, usually
//! directly into the reply.

use thiserror::Error;

use super::entry::{EntryRef, ValueRef};
use crate::types;

/// The value of a key.
///
/// Commands that need a string use [`Entry::string`], which returns the `WRONGTYPE` error for other types.
pub use crate::types::View as Value;

/// The error for a command whose key has a value of the wrong type, for example LPUSH for a string.
#[derive(Clone, Copy, Debug, Error, PartialEq, Eq)]
#[error("WRONGTYPE Operation against a key holding the wrong kind of value")]
pub struct WrongType;

/// A reference to a key in the keyspace, with its value and metadata.
#[derive(Clone, Copy)]
pub struct Entry<'a>(pub(super) EntryRef<'a>);

impl<'a> Entry<'a> {
    /// Returns the name of the key.
    #[inline]
    pub fn key(&self) -> &'a [u8] {
        self.0.key()
    }

    /// Returns the value of the key.
    #[inline]
    pub fn value(&self) -> Value<'a> {
        match self.0.value_ref() {
            ValueRef::String(bytes) => Value::String(bytes),
            ValueRef::Object(value) => Value::Object(value),
        }
    }

    /// Returns the value of the key if it is a string.
    ///
    /// # Errors
    /// [`WrongType`] if the value has another type.
    #[inline]
    pub fn string(&self) -> Result<&'a [u8], WrongType> {
        match self.0.value_ref() {
            ValueRef::String(bytes) => Ok(bytes),
            ValueRef::Object(_) => Err(WrongType),
        }
    }

    /// Returns the value of the key if it is not a string, for example a list.
    ///
    /// # Errors
    /// [`WrongType`] if the value is a string.
    #[inline]
    pub fn object(&self) -> Result<&'a types::Value, WrongType> {
        self.0.object().ok_or(WrongType)
    }

    /// Returns the name of the value's type, as TYPE replies it.
    pub fn type_name(&self) -> &'static str {
        match self.value() {
            Value::String(_) => "string",
            Value::Object(value) => value.type_name(),
        }
    }

    /// Returns the expiration time in Unix milliseconds, or `None` if the key never expires.
    #[inline]
    pub fn expire_ms(&self) -> Option<i64> {
        self.0.expire_ms()
    }

    /// Returns the name of the value's encoding, as OBJECT ENCODING replies it. For strings it is `int` (a 64-bit
    /// integer), `embstr` (at most 44 bytes) or `raw` (longer, or edited in place).
    pub fn encoding(&self) -> &'static str {
        match self.value() {
            Value::String(_) if self.0.edited() => "raw",
            Value::String(bytes) if is_canonical_integer(bytes) => "int",
            Value::String(bytes) if bytes.len() <= EMBSTR_LEN_MAX => "embstr",
            Value::String(_) => "raw",
            Value::Object(value) => value.encoding(),
        }
    }

    /// Returns the memory in bytes that the key and its value use, including the rounding of the allocators. The memory
    /// of the hash table is not included.
    pub fn bytes(&self) -> usize {
        self.0.bytes()
    }
}

/// Maximum length in bytes of a string with the encoding `embstr`.
const EMBSTR_LEN_MAX: usize = 44;

/// Maximum length of an `i64` in decimal form: a sign and 19 digits.
const INTEGER_LEN_MAX: usize = 20;

/// Returns whether `bytes` are the canonical decimal form of a 64-bit integer, without a plus sign or leading zeros.
fn is_canonical_integer(bytes: &[u8]) -> bool {
    let digits = bytes.strip_prefix(b"-").unwrap_or(bytes);
    let canonical = match digits {
        [] => false,
        [b'0', ..] => bytes == b"0",
        _ => bytes.len() <= INTEGER_LEN_MAX && digits.iter().all(u8::is_ascii_digit),
    };
    canonical && std::str::from_utf8(bytes).is_ok_and(|text| text.parse::<i64>().is_ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_canonical_integers_are_encoded_as_int() {
        for yes in [
            "0",
            "7",
            "-1",
            "9223372036854775807",
            "-9223372036854775808",
        ] {
            assert!(is_canonical_integer(yes.as_bytes()), "{yes}");
        }
        for no in [
            "",
            "-",
            "-0",
            "00",
            "01",
            "+1",
            " 1",
            "1 ",
            "9223372036854775808",
            "1.0",
            "\u{0663}",
        ] {
            assert!(!is_canonical_integer(no.as_bytes()), "{no}");
        }
    }
}
