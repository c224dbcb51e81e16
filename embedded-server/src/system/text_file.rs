//! Reads configuration files and ACL files as editors save them.

use std::io::{self, Read};

use encoding_rs::{Encoding, UTF_8};

/// The largest configuration file or ACL file, in bytes. The redis.conf of Redis, with all its comments, has 0.1 MiB.
pub(crate) const BYTES_MAX: usize = 16 << 20;

/// What a message says about a file with a zero byte.
pub(crate) const NO_TEXT: &str =
    "this is not a text file, or it is UTF-16 without a byte order mark";

/// Reads a configuration file or an ACL file. UTF-16 with a byte order mark becomes UTF-8, the mark is removed, and the line ends of
/// old Macs become `\n`. All other bytes stay as they are, since Redis takes a password byte by byte, whatever its encoding.
///
/// # Errors
/// The error of reading, or one that says that the file has more than 16 MiB or is damaged UTF-16.
pub fn read(file: impl Read) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    file.take(BYTES_MAX as u64 + 1).read_to_end(&mut bytes)?;
    if bytes.len() > BYTES_MAX {
        let message = format!(
            "the file has more than {} MiB, the limit for configuration and ACL files",
            BYTES_MAX >> 20
        );
        return Err(io::Error::new(io::ErrorKind::FileTooLarge, message));
    }
    let (encoding, mark_bytes) = Encoding::for_bom(&bytes).unwrap_or((UTF_8, 0));
    let mut text = bytes.split_off(mark_bytes);
    if encoding != UTF_8 {
        let message = "the file begins as UTF-16, but does not continue so; save it as UTF-8";
        text = encoding
            .decode_without_bom_handling_and_without_replacement(&text)
            .ok_or_else(|| io::Error::new(io::ErrorKind::InvalidData, message))?
            .into_owned()
            .into_bytes();
    }
    if !text.contains(&b'\n') {
        text.iter_mut()
            .filter(|byte| **byte == b'\r')
            .for_each(|byte| *byte = b'\n');
    }
    Ok(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_encoding_gives_the_same_text() {
        let text = "# Größe\nhz 20\n";
        let marked = format!("\u{feff}{text}");
        let utf16 = |text: &str, bytes: fn(u16) -> [u8; 2]| {
            text.encode_utf16().flat_map(bytes).collect::<Vec<u8>>()
        };
        for file in [
            marked.clone().into_bytes(),
            text.replace('\n', "\r").into_bytes(),
            utf16(&marked, u16::to_le_bytes),
            utf16(&marked, u16::to_be_bytes),
        ] {
            assert_eq!(read(file.as_slice()).unwrap(), text.as_bytes(), "{file:?}");
        }
        assert_eq!(read(&b"gr\xf6\xdfe\r\n"[..]).unwrap(), b"gr\xf6\xdfe\r\n");
        assert_eq!(read(&b"\xef\xbb\xbfgr\xfcn"[..]).unwrap(), b"gr\xfcn");
    }

    #[test]
    fn endless_and_damaged_files_are_refused() {
        assert_eq!(
            read(io::repeat(b'#')).unwrap_err().kind(),
            io::ErrorKind::FileTooLarge
        );
        assert_eq!(
            read(&b"\xff\xfeh\0z"[..]).unwrap_err().kind(),
            io::ErrorKind::InvalidData
        );
    }
}
