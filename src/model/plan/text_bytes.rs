//! Any bytes in the constant texts of commands.
//!
//! [`ArgumentPart::Text`](super::ArgumentPart::Text) is a string. In it, the last 128 characters of Unicode, which are for private use,
//! stand for the bytes from 0x80 to 0xff.

use std::borrow::Cow;

/// The character for a byte from 0x80 to 0xff has this number plus the byte.
const BYTES_FROM: u32 = 0x10_ff00;

/// Appends a single byte.
pub fn push_byte(text: &mut String, byte: u8) {
    match byte.is_ascii() {
        true => text.push(char::from(byte)),
        false => text.extend(char::from_u32(BYTES_FROM + u32::from(byte))),
    }
}

/// Appends a character that is sent in UTF-8.
pub fn push_letter(text: &mut String, letter: char) {
    match byte_of(letter) {
        None => text.push(letter),
        Some(_) => (letter.encode_utf8(&mut [0; 4]).bytes()).for_each(|byte| push_byte(text, byte)),
    }
}

/// The bytes that are sent for `text`.
pub fn bytes(text: &str) -> Cow<'_, [u8]> {
    if text.chars().all(|letter| byte_of(letter).is_none()) {
        return Cow::Borrowed(text.as_bytes());
    }
    let mut bytes = Vec::with_capacity(text.len());
    for letter in text.chars() {
        match byte_of(letter) {
            Some(byte) => bytes.push(byte),
            None => bytes.extend_from_slice(letter.encode_utf8(&mut [0; 4]).as_bytes()),
        }
    }
    Cow::Owned(bytes)
}

fn byte_of(letter: char) -> Option<u8> {
    let byte = u8::try_from(u32::from(letter).checked_sub(BYTES_FROM)?).ok()?;
    (!byte.is_ascii()).then_some(byte)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_byte_and_every_character_comes_back() {
        let (mut text, mut expected) = (String::new(), Vec::from_iter(0..=u8::MAX));
        expected.iter().for_each(|byte| push_byte(&mut text, *byte));
        let letters = "é\u{10ff7f}\u{10ff80}\u{10ffff}";
        letters.chars().for_each(|one| push_letter(&mut text, one));
        expected.extend_from_slice(letters.as_bytes());
        assert_eq!(bytes(&text), expected);
    }
}
