//! Removes the borders that the clients of databases draw around the cells of a table.

use std::io::{self, BufRead as _, BufReader, Cursor, Read};

use super::decompress::Bytes;
use super::text::{SAMPLE, Text, lines};
use cachebench_support::input::layout::ROWS_TO_HEADINGS_MAX;

/// Turns a table that is drawn with box characters into one whose columns are separated by bars.
pub(super) fn without_boxes(text: Text) -> Text {
    let has_joint = |line: &[u8]| {
        let line = String::from_utf8_lossy(line);
        ["─┬─", "─┼─", "━┳━", "═╪═"]
            .iter()
            .any(|joint| line.contains(joint))
    };
    if !lines(&text.begin).take(ROWS_TO_HEADINGS_MAX).any(has_joint) {
        return text;
    }
    let Text { bytes, mut begin } = text;
    replace_boxes(&mut begin);
    let line = Cursor::default();
    Text {
        bytes: Box::new(BufReader::new(WithoutBoxes { bytes, line })),
        begin,
    }
}

/// Keeps the length, so that errors have the offsets of the file.
fn replace_boxes(text: &mut [u8]) {
    for start in 0..text.len() {
        if let Some(letter @ [0xe2, 0x94 | 0x95, _]) = text.get_mut(start..start + 3) {
            let is_level = ["─", "━", "═"]
                .iter()
                .any(|level| level.as_bytes() == letter);
            letter.copy_from_slice(if is_level { b"   " } else { b" | " });
        }
    }
}

struct WithoutBoxes {
    bytes: Bytes,
    line: Cursor<Vec<u8>>,
}

impl Read for WithoutBoxes {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.line.fill_buf()?.is_empty() {
            self.line.set_position(0);
            let line = self.line.get_mut();
            line.clear();
            self.bytes.by_ref().take(SAMPLE).read_until(b'\n', line)?;
            replace_boxes(line);
        }
        self.line.read(buffer)
    }
}
