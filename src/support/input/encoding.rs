//! Turns the bytes of a text file into text. A file is UTF-8, unless it begins with the byte order mark of UTF-16.

use std::borrow::Cow;
use std::io::{self, BufRead, BufReader, Cursor, Read};

use encoding_rs::UTF_8;
use encoding_rs_io::DecodeReaderBytesBuilder;
use thiserror::Error;

/// Editors on Windows write it at the start of a file in UTF-8.
pub const BYTE_ORDER_MARK: &[u8] = b"\xef\xbb\xbf";

/// Why the bytes of a file are no text.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub enum EncodingError {
    #[error(
        "the file is binary, or UTF-16 without a byte order mark; if it is a text, save it as UTF-8"
    )]
    ZeroByte,
    #[error("line {line} is not valid {encoding}; save the file as UTF-8")]
    Invalid { line: usize, encoding: &'static str },
}

/// Returns the text of a whole file without its byte order mark. If all lines end with a carriage return only, they get a line feed
/// instead.
pub fn decode(bytes: &[u8]) -> Result<Cow<'_, str>, EncodingError> {
    let (text, encoding, has_errors) = UTF_8.decode(bytes);
    let text = with_line_feeds(text);
    if text.contains('\0') {
        return Err(EncodingError::ZeroByte);
    }
    if has_errors {
        let valid_start = text.split(char::REPLACEMENT_CHARACTER).next();
        return Err(EncodingError::Invalid {
            line: 1 + count_line_feeds(valid_start.unwrap_or_default().as_bytes()),
            encoding: encoding.name(),
        });
    }
    Ok(text)
}

/// Like [`decode`], for the first bytes of a file, from which its kind is recognized. They may end within a character, and invalid
/// bytes are replaced, so that the reader for that kind gets to report them. Returns `None` for a file with a zero byte.
pub fn decode_start(begin: &[u8]) -> Option<Cow<'_, str>> {
    let (text, ..) = UTF_8.decode(begin);
    if text.contains('\0') {
        return None;
    }
    Some(with_line_feeds(text))
}

/// Like [`decode`], for a file of any size. Bytes that are not UTF-8 stay as they are, because they may belong to keys. Also returns the
/// first `length` bytes, which the reader returns again.
pub fn decoded(
    bytes: Box<dyn BufRead + Send>,
    length: u64,
) -> io::Result<(Vec<u8>, Box<dyn BufRead + Send>)> {
    let mut text = DecodeReaderBytesBuilder::new()
        .utf8_passthru(true)
        .strip_bom(true)
        .build(bytes);
    let mut begin = Vec::new();
    text.by_ref().take(length).read_to_end(&mut begin)?;
    let rest: Box<dyn Read + Send> = if has_carriage_returns_only(&begin) {
        to_line_feeds(&mut begin);
        Box::new(WithLineFeeds(text))
    } else {
        Box::new(text)
    };
    let all = Cursor::new(begin.clone()).chain(BufReader::new(rest));
    Ok((begin, Box::new(all)))
}

/// A reader for a [decoded] file that has no keys. It fails with an [`EncodingError`] at the first byte that is not UTF-8.
pub struct Utf8Only<R> {
    bytes: R,
    /// Between two reads, the start of a character that the next read completes.
    unchecked: Vec<u8>,
    line: usize,
}

impl<R> Utf8Only<R> {
    pub fn new(bytes: R) -> Self {
        Self {
            bytes,
            unchecked: Vec::new(),
            line: 1,
        }
    }
}

impl<R: Read> Read for Utf8Only<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.bytes.read(buffer)?;
        let is_at_end = read == 0 && !buffer.is_empty();
        self.unchecked.extend_from_slice(&buffer[..read]);
        let error = str::from_utf8(&self.unchecked).err();
        let valid = error.map_or(self.unchecked.len(), |error| error.valid_up_to());
        self.line += count_line_feeds(&self.unchecked[..valid]);
        self.unchecked.drain(..valid);
        if error.is_some_and(|error| is_at_end || error.error_len().is_some()) {
            let error = EncodingError::Invalid {
                line: self.line,
                encoding: UTF_8.name(),
            };
            return Err(io::Error::new(io::ErrorKind::InvalidData, error));
        }
        Ok(read)
    }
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

fn with_line_feeds(text: Cow<'_, str>) -> Cow<'_, str> {
    if has_carriage_returns_only(text.as_bytes()) {
        return text.replace('\r', "\n").into();
    }
    text
}

/// Whether lines end as Excel for the Mac can save them.
fn has_carriage_returns_only(text: &[u8]) -> bool {
    !text.contains(&b'\n') && text.contains(&b'\r')
}

fn count_line_feeds(text: &[u8]) -> usize {
    text.iter().filter(|byte| **byte == b'\n').count()
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "name: größe\nprice: 5 €\n";

    fn utf16(text: &str, order: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(order).collect()
    }

    #[test]
    fn all_encodings_give_the_same_text() {
        let marked = format!("\u{feff}{TEXT}");
        for bytes in [
            TEXT.into(),
            marked.clone().into_bytes(),
            utf16(&marked, u16::to_le_bytes),
            utf16(&marked, u16::to_be_bytes),
            TEXT.replace('\n', "\r").into_bytes(),
        ] {
            assert_eq!(decode(&bytes).unwrap(), TEXT, "{bytes:?}");
            for cut in 3..bytes.len() {
                let start = decode_start(&bytes[..cut]).unwrap();
                assert!(
                    TEXT.starts_with(start.trim_end_matches('\u{fffd}')),
                    "{start}"
                );
            }
        }
    }

    #[test]
    fn invalid_bytes_are_reported_with_their_line() {
        for (bytes, line, encoding) in [
            (&b"gr\xf6\xdfe\n"[..], 1, "UTF-8"),
            (b"gr\xc3\xb6\xc3\x9fe\r\n\r\n5 \x80\r\n", 3, "UTF-8"),
            (b"a\r5 \x80\r", 2, "UTF-8"),
            (b"\xff\xfea\0\n\0z", 2, "UTF-16LE"),
        ] {
            assert_eq!(
                decode(bytes),
                Err(EncodingError::Invalid { line, encoding })
            );
        }
    }

    #[test]
    fn a_stream_is_decoded_beyond_its_first_bytes() {
        let text = "größe\n".repeat(100);
        let saved = format!("\u{feff}{}", text.replace('\n', "\r"));
        for bytes in [utf16(&saved, u16::to_le_bytes), saved.into_bytes()] {
            let (begin, all) = decoded(Box::new(Cursor::new(bytes)), 15).unwrap();
            assert!(begin.starts_with("größe\n".as_bytes()));
            assert_eq!(io::read_to_string(all).unwrap(), text);
        }
    }

    #[test]
    fn a_stream_keeps_the_bytes_of_keys() {
        for mark in [&[], BYTE_ORDER_MARK] {
            let bytes = [mark, b"gr\xf6\xdfe\n"].concat();
            let (begin, _) = decoded(Box::new(Cursor::new(bytes)), 99).unwrap();
            assert_eq!(begin, b"gr\xf6\xdfe\n");
        }
    }

    #[test]
    fn a_checked_stream_may_be_cut_within_a_character() {
        let (first, second) = TEXT.as_bytes().split_at(9);
        let text = io::read_to_string(Utf8Only::new(first.chain(second)));
        assert_eq!(text.unwrap(), TEXT);
        for end in [&b"\xf6\n"[..], b"\xc3"] {
            let error = io::read_to_string(Utf8Only::new(TEXT.as_bytes().chain(end))).unwrap_err();
            assert!(
                error.to_string().starts_with("line 3 is not valid UTF-8"),
                "{error}"
            );
        }
    }

    #[test]
    fn binary_files_are_no_text() {
        for bytes in [
            b"\x1f\x8b\x08\0\0\0\0\0".to_vec(),
            b"\xff\xfe\0\0a\0\0\0".to_vec(),
            utf16(TEXT, u16::to_le_bytes),
            utf16(TEXT, u16::to_be_bytes),
        ] {
            assert_eq!(decode(&bytes), Err(EncodingError::ZeroByte));
            assert_eq!(decode_start(&bytes), None);
        }
    }
}
