//! Knows what the clients of databases print around the rows of a table: borders, rules and a count of the rows.

use std::io::{self, BufRead as _, BufReader, Cursor, Read};

use super::decompress::Bytes;
use super::text::{SAMPLE, Text, lines};
use cachebench_support::input::table::ROWS_TO_HEADINGS_MAX;

/// Whether a row is a line such as `----+----` or `|:---|---:|`.
pub(super) fn is_rule(row: &[u8]) -> bool {
    row.len() >= 3 && row.iter().all(|byte| is_in_rule(*byte))
}

#[inline]
pub(super) fn is_in_rule(byte: u8) -> bool {
    matches!(byte, b'-' | b'+' | b'=' | b':' | b'|' | b' ')
}

/// Whether a row is a line such as `(200 rows)`, `200 rows in set (0.01 sec)` or `Time: 3.2 ms`.
pub(super) fn is_footer<'a>(
    (cells, count): (impl Iterator<Item = &'a [u8]>, usize),
    end: &[u8],
    separator: u8,
) -> bool {
    if count > 1 && separator != b' ' {
        return false;
    }
    let mut words = cells.flat_map(|cell| cell.split(|byte| *byte == b' '));
    let is_count = |word: &[u8]| !word.is_empty() && word.iter().all(u8::is_ascii_digit);
    match [words.next(), words.next(), words.next()] {
        // The word in the brackets is in the user's language.
        [Some([b'(', count @ ..]), Some(_), _] => is_count(count) && end.ends_with(b")"),
        [
            Some(count),
            Some(b"row" | b"rows"),
            None | Some(b"in" | b"selected." | b"selected" | b"returned"),
        ] => is_count(count),
        [Some(b"Time:" | b"Elapsed:"), Some([b'0'..=b'9', ..]), _]
        | [Some(b"Peak"), Some(b"memory"), _] => true,
        _ => false,
    }
}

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
