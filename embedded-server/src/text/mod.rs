//! Parsing and formatting of numbers, glob patterns and SHA-1, with the same results as Redis.

#[doc(hidden)]
pub use crate::old_paths::in_text::*;

pub mod float;
pub mod glob;
pub mod integer;
pub mod long_double;
pub mod sha1;

mod bigint;

/// Returns whether `text` equals `word`, ignoring the case of ASCII letters.
#[must_use]
pub fn is(text: &[u8], word: &str) -> bool {
    text.eq_ignore_ascii_case(word.as_bytes())
}
