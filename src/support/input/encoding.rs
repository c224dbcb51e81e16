//! Decodes the bytes of a text file: UTF-8 with or without a byte order mark, UTF-16, and Latin-1.

use std::borrow::Cow;
use std::io::{self, BufRead, BufReader, Cursor, Read};

use encoding_rs::{Encoding, UTF_16BE, UTF_16LE, WINDOWS_1252};
use encoding_rs_io::DecodeReaderBytesBuilder;
use thiserror::Error;

/// Editors on Windows write it at the start of a file in UTF-8.
pub const BYTE_ORDER_MARK: &[u8] = b"\xef\xbb\xbf";
/// Number of characters by which UTF-16 without a byte order mark is recognized.
const CHARACTERS_LOOKED_AT: usize = 64;

/// A file contains a zero byte, which no text does.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
#[error("the file is binary, not text")]
pub struct Binary;

/// Returns the text of a file without its byte order mark. Bytes that are not UTF-8 count as Latin-1, in the variant of Windows, so one such
/// comment does not change the rest of a file. If all lines end with a carriage return only, they get a line feed instead.
pub fn decode(bytes: &[u8]) -> Result<Cow<'_, str>, Binary> {
    let text = match utf16_of(bytes) {
        Some(encoding) => encoding.decode_with_bom_removal(bytes).0,
        None => utf8_or_latin1(bytes.strip_prefix(BYTE_ORDER_MARK).unwrap_or(bytes)),
    };
    if text.contains('\0') {
        return Err(Binary);
    }
    Ok(match has_carriage_returns_only(text.as_bytes()) {
        true => text.replace('\r', "\n").into(),
        false => text,
    })
}

/// Like [`decode`], for a file of any size. Bytes that are not UTF-8 stay as they are, because they may belong to keys. Also returns the
/// first `length` bytes, which the reader returns again.
pub fn decoded(
    bytes: Box<dyn BufRead + Send>,
    length: u64,
) -> io::Result<(Vec<u8>, Box<dyn BufRead + Send>)> {
    let split = |mut bytes: Box<dyn BufRead + Send>| {
        let mut begin = Vec::new();
        let read = bytes.by_ref().take(length).read_to_end(&mut begin);
        read.map(|_| (begin, bytes))
    };
    let (mut begin, mut rest) = split(bytes)?;
    if let Some(encoding) = utf16_of(&begin) {
        let mut decoder = DecodeReaderBytesBuilder::new();
        let decoder = decoder.encoding(Some(encoding));
        let decoder = decoder.build(Cursor::new(begin).chain(rest));
        (begin, rest) = split(Box::new(BufReader::new(decoder)))?;
    }
    if begin.starts_with(BYTE_ORDER_MARK) {
        begin.drain(..BYTE_ORDER_MARK.len());
    }
    if has_carriage_returns_only(&begin) {
        to_line_feeds(&mut begin);
        rest = Box::new(BufReader::new(WithLineFeeds(rest)));
    }
    Ok((begin.clone(), Box::new(Cursor::new(begin).chain(rest))))
}

struct WithLineFeeds<R>(R);

impl<R: Read> Read for WithLineFeeds<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.0.read(buffer)?;
        to_line_feeds(buffer.get_mut(..read).unwrap_or_default());
        Ok(read)
    }
}

fn to_line_feeds(text: &mut [u8]) {
    let returns = text.iter_mut().filter(|byte| **byte == b'\r');
    returns.for_each(|byte| *byte = b'\n');
}

pub fn is_utf16(begin: &[u8]) -> bool {
    utf16_of(begin).is_some()
}

/// Returns the byte order of a file that begins like a text in UTF-16, in which PowerShell saves the output of programs.
fn utf16_of(begin: &[u8]) -> Option<&'static Encoding> {
    let (pairs, _) = begin.as_chunks::<2>();
    let pairs = pairs.get(..CHARACTERS_LOOKED_AT).unwrap_or(pairs);
    let is_latin = |low: u8, high: u8| high == 0 && (low >= b' ' || low.is_ascii_whitespace());
    let mostly = |is_it: &dyn Fn(&&[u8; 2]) -> bool| {
        pairs.len() > 1 && pairs.iter().filter(is_it).count() * 4 > pairs.len() * 3
    };
    match begin {
        [0xff, 0xfe, ..] => Some(UTF_16LE),
        [0xfe, 0xff, ..] => Some(UTF_16BE),
        _ if mostly(&|[low, high]| is_latin(*low, *high)) => Some(UTF_16LE),
        _ if mostly(&|[high, low]| is_latin(*low, *high)) => Some(UTF_16BE),
        _ => None,
    }
}

/// Whether lines end as Excel for the Mac can save them.
fn has_carriage_returns_only(text: &[u8]) -> bool {
    !text.contains(&b'\n') && text.contains(&b'\r')
}

fn utf8_or_latin1(bytes: &[u8]) -> Cow<'_, str> {
    if let Ok(text) = std::str::from_utf8(bytes) {
        return text.into();
    }
    let mut text = String::with_capacity(bytes.len());
    for chunk in bytes.utf8_chunks() {
        text.push_str(chunk.valid());
        text.push_str(&WINDOWS_1252.decode_without_bom_handling(chunk.invalid()).0);
    }
    text.into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_encodings_give_the_same_text() {
        let text = "name: größe\nprice: 5 €\n";
        let marked = format!("\u{feff}{text}");
        let utf16 = |text: &str, order: fn(u16) -> [u8; 2]| -> Vec<u8> {
            text.encode_utf16().flat_map(order).collect()
        };
        for bytes in [
            text.into(),
            marked.clone().into_bytes(),
            utf16(&marked, u16::to_le_bytes),
            utf16(&marked, u16::to_be_bytes),
            utf16(text, u16::to_le_bytes),
            utf16(text, u16::to_be_bytes),
            b"name: gr\xf6\xdfe\nprice: 5 \x80\n".to_vec(),
            b"name: gr\xc3\xb6\xc3\x9fe\nprice: 5 \x80\n".to_vec(),
            text.replace('\n', "\r").into_bytes(),
        ] {
            assert_eq!(decode(&bytes).unwrap(), text, "{bytes:?}");
        }
    }

    #[test]
    fn a_stream_is_decoded_beyond_its_first_bytes() {
        let text = "größe\n".repeat(100);
        let saved = format!("\u{feff}{}", text.replace('\n', "\r"));
        let utf16 = saved.encode_utf16().flat_map(u16::to_le_bytes).collect();
        for bytes in [utf16, saved.into_bytes()] {
            let (begin, all) = decoded(Box::new(Cursor::new(bytes)), 15).unwrap();
            assert!(begin.starts_with("größe\n".as_bytes()));
            assert_eq!(io::read_to_string(all).unwrap(), text);
        }
    }

    #[test]
    fn binary_files_are_no_text() {
        assert_eq!(decode(b"\x1f\x8b\x08\0\0\0\0\0"), Err(Binary));
        assert_eq!(decode(b"\xff\xfe\0\0a\0\0\0"), Err(Binary), "UTF-32");
    }
}
