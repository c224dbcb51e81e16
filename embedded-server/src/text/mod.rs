//! Parsing and formatting of numbers, glob patterns and SHA-1, with the same results as Redis.

pub(crate) mod float;
pub mod glob;
pub mod integer;
pub mod long_double;
pub(crate) mod sha1;

mod bigint;

/// Returns whether `text` equals `word`, ignoring the case of ASCII letters.
#[must_use]
pub fn is(text: &[u8], word: &str) -> bool {
    text.eq_ignore_ascii_case(word.as_bytes())
}

/// Parses `N` bytes from twice as many hexadecimal digits in upper or lower case.
pub(crate) fn from_hexadecimal<const N: usize>(digits: &[u8]) -> Option<[u8; N]> {
    let digit = |byte: u8| {
        char::from(byte)
            .to_digit(16)
            .and_then(|digit| u8::try_from(digit).ok())
    };
    let (pairs, rest) = digits.as_chunks::<2>();
    if pairs.len() != N || !rest.is_empty() {
        return None;
    }
    let mut bytes = [0; N];
    for (byte, [high, low]) in bytes.iter_mut().zip(pairs) {
        *byte = digit(*high)? << 4 | digit(*low)?;
    }
    Some(bytes)
}
