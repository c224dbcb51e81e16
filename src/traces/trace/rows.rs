//! Splits the text of a table into rows and cells. Plain lines are split here, several times faster than the CSV reader could. That gets
//! all others, such as those with a separator or a line break between quotes.

use std::io::{self, Read};
use std::ops::Range;

use csv::ByteRecord;
use wide::u8x16;

use super::csv_layout::Layout;
use super::decompress::{BUFFER_BYTES, Bytes, LONGEST_LINE};
use super::fault::Fault;
use super::time::is_same;
use cachebench_support::input::layout::{is_empty, is_footer, is_in_rule, reader, trim};

/// Maximum number of separators in a row, because each cell needs memory.
const SEPARATORS_MAX: usize = 1 << 20;
/// Number of bytes in which separators are searched at once.
const BLOCK: usize = 64;

/// The cells of a row, without the spaces around them.
#[derive(Clone, Copy)]
pub(super) struct Cells<'a> {
    text: &'a [u8],
    places: &'a [Range<usize>],
}

impl<'a> Cells<'a> {
    #[inline(always)]
    pub(super) fn get(self, place: usize) -> Option<&'a [u8]> {
        self.text.get(self.places.get(place)?.clone())
    }

    #[inline(always)]
    pub(super) fn len(self) -> usize {
        self.places.len()
    }

    pub(super) fn iter(self) -> impl Iterator<Item = &'a [u8]> {
        self.places.iter().map(|place| &self.text[place.clone()])
    }

    /// Whether the concatenated cells equal `text`.
    #[inline(always)]
    pub(super) fn spell(self, text: &[u8]) -> bool {
        !matches!(self.get(0), Some([own, ..]) if Some(own) != text.first()) && self.spell_all(text)
    }

    #[cold]
    fn spell_all(self, text: &[u8]) -> bool {
        self.iter().flatten().eq(text)
    }
}

/// Finds the `places` of the cells in the first line of `text`, if that is complete and plain. Returns its length with the line break.
#[inline(always)]
fn split(text: &[u8], layout: &Layout, places: &mut Vec<Range<usize>>) -> Option<usize> {
    places.clear();
    let (mut start, mut is_bare, separator) = (0, true, layout.separator);
    for (index, block) in text.as_chunks().0.iter().enumerate() {
        let mut marks = marks(block, separator);
        while marks != 0 {
            let at = index * BLOCK + marks.trailing_zeros() as usize;
            marks &= marks - 1;
            let length = match block[at % BLOCK] {
                byte if byte == separator => {
                    places.push(start..at);
                    start = at + 1;
                    continue;
                }
                b'\n' => at + 1,
                b'\r' => (text.get(at + 1) == Some(&b'\n')).then_some(at + 2)?,
                _ => {
                    is_bare = false;
                    continue;
                }
            };
            places.push(start..at);
            let is_plain = is_bare && separator != b' ' || strip(text, layout, places);
            // All other rows may be empty, a rule or the fence of a block of code.
            let has_content = matches!(Cells { text, places }.get(0), Some([first, ..]) if *first != b'`' && !is_in_rule(*first));
            return (is_plain && has_content).then_some(length);
        }
    }
    None
}

/// Returns a bit for each byte, which is set for all separators, quotes, spaces and line breaks, and for few others.
#[inline(always)]
fn marks(block: &[u8; BLOCK], separator: u8) -> u64 {
    let mut marks = 0;
    for (index, bytes) in block.as_chunks().0.iter().enumerate() {
        let bytes = u8x16::from_array(*bytes);
        let found = bytes.min(u8x16::splat(b'"')).simd_eq(bytes) | bytes.simd_eq(separator);
        marks |= u64::from(found.to_bitmask()) << (16 * index);
    }
    marks
}

/// Removes the quotes and spaces around the cells. Returns false if the row is not plain.
fn strip(text: &[u8], layout: &Layout, places: &mut [Range<usize>]) -> bool {
    let mut cell: &[u8] = &[];
    for place in &mut *places {
        if layout.is_quoted() && matches!(text[place.clone()], [b'"', .., b'"']) {
            *place = place.start + 1..place.end - 1;
        }
        let rest = text[place.clone()].trim_ascii_start();
        let start = place.end - rest.len();
        cell = rest.trim_ascii_end();
        if memchr::memchr(b'"', cell).is_some() || cell.is_empty() && layout.separator == b' ' {
            return false;
        }
        *place = start..start + cell.len();
    }
    !is_footer(
        (Cells { text, places }.iter(), places.len()),
        cell,
        layout.separator,
    )
}

pub(super) struct Rows {
    reader: csv::Reader<Feed>,
    record: ByteRecord,
    /// The CSV reader borrows it for the rows that it reads.
    buffer: Buffer,
    layout: Layout,
    /// Whether the CSV reader has used all the bytes that it got, apart from the LF after a CR.
    is_between_lines: bool,
    /// Bytes that went to the CSV reader, and bytes that [`split`] has handled instead.
    fed: u64,
    split_bytes: u64,
    /// The length of the current row at the start of the buffer; 0 if it is in `record`.
    line: usize,
    places: Vec<Range<usize>>,
    /// Byte offsets of the current row in the decompressed trace.
    pub(super) bytes: Range<u64>,
    /// Whether the current row has no content.
    pub(super) is_empty: bool,
}

impl Rows {
    pub(super) fn new(bytes: Bytes, layout: Layout) -> Self {
        let feed = Feed {
            bytes,
            buffer: Buffer::default(),
            separator: layout.separator,
            fed: 0,
            fed_before_row: 0,
            separators: 0,
            ends_line: false,
        };
        Self {
            reader: reader(feed, layout.separator),
            record: ByteRecord::new(),
            buffer: Buffer {
                bytes: vec![0; BUFFER_BYTES],
                unread: 0..0,
            },
            fed: 0,
            layout,
            is_between_lines: false,
            split_bytes: 0,
            line: 0,
            places: Vec::new(),
            bytes: 0..0,
            is_empty: true,
        }
    }

    #[inline(always)]
    pub(super) fn cells(&self) -> Cells<'_> {
        let text = match self.line {
            0 => self.record.as_slice(),
            _ => self.buffer.unread(),
        };
        Cells {
            text,
            places: &self.places,
        }
    }

    /// Reads the next row of a table with `width` headings. Returns false at its end.
    #[inline(always)]
    pub(super) fn next(&mut self, width: usize) -> Result<bool, Fault> {
        self.buffer.unread.start += std::mem::take(&mut self.line);
        if self.is_between_lines
            && let Some(length) = split(self.buffer.unread(), &self.layout, &mut self.places)
        {
            self.line = length;
            let start = self.fed + self.split_bytes;
            self.split_bytes += length as u64;
            (self.bytes, self.is_empty) = (start..start + length as u64, false);
            return Ok(true);
        }
        self.read(width)
    }

    /// Skips the next buffered lines without quotes whose columns up to `place` equal those of the current row. Returns their number.
    #[inline(always)]
    pub(super) fn skip_alike(&mut self, place: usize) -> u64 {
        let (line, mut rest) = self.buffer.unread().split_at(self.line);
        let start = self
            .places
            .get(place)
            .and_then(|cell| line.get(..=cell.end));
        let Some(start) = start.filter(|start| start.last() == Some(&self.layout.separator)) else {
            return 0;
        };
        let (before, mut lines) = (rest.len(), 0);
        // After a quote, a line break may not end the row.
        while rest
            .get(..start.len())
            .is_some_and(|own| is_same(own, start))
            && let Some(end) = memchr::memchr3(b'\n', b'\r', b'"', rest)
            && let [b'\n', next @ ..] | [b'\r', b'\n', next @ ..] = &rest[end..]
        {
            (rest, lines) = (next, lines + 1);
        }
        self.line += before - rest.len();
        self.split_bytes += (before - rest.len()) as u64;
        lines
    }

    #[inline(never)]
    fn read(&mut self, width: usize) -> Result<bool, Fault> {
        let feed = self.reader.get_mut();
        (feed.fed_before_row, feed.separators) = (feed.fed, 0);
        std::mem::swap(&mut feed.buffer, &mut self.buffer);
        self.bytes.start = self.reader.position().byte() + self.split_bytes;
        let is_one = self
            .reader
            .read_byte_record(&mut self.record)
            .map_err(|error| self.fault(error))?;
        if self.layout.separator == b'\t' {
            self.close_quote()?;
        }
        let (used, feed) = (self.reader.position().byte(), self.reader.get_mut());
        std::mem::swap(&mut feed.buffer, &mut self.buffer);
        self.fed = feed.fed;
        self.bytes.end = used + self.split_bytes;
        self.is_between_lines = feed.ends_line && feed.fed - used <= 1;
        trim(&mut self.record, self.layout.separator);
        let record = &self.record;
        if record.as_slice().contains(&b'\n') {
            let mut second_lines = record
                .iter()
                .filter_map(|cell| cell.split(|byte| *byte == b'\n').nth(1));
            if second_lines.any(|line| self.layout.is_row(line, width)) {
                let what = "a quoted cell continues in the next line, which looks like a row; check for a missing closing quote";
                return Err(Fault::malformed(self.bytes.start, what.to_owned()));
            }
        }
        self.is_empty = is_empty(record, self.layout.separator);

        self.places.clear();
        self.places
            .extend((0..record.len()).filter_map(|place| record.range(place)));
        Ok(is_one)
    }

    /// Adds the next lines to a row that ends within quotes. Between tabs the reader ignores quotes, because keys may have them.
    fn close_quote(&mut self) -> Result<(), Fault> {
        let is_odd = |text: &[u8]| memchr::memchr_iter(b'"', text).count() % 2 == 1;
        let last = self.record.iter().next_back().unwrap_or_default();
        if !last.starts_with(b"\"")
            || !is_odd(last)
            || self.record.len() == self.layout.places.key + 1
        {
            return Ok(());
        }
        let (mut open, mut line) = (last.to_vec(), ByteRecord::new());
        self.record.truncate(self.record.len() - 1);
        while self
            .reader
            .read_byte_record(&mut line)
            .map_err(|error| self.fault(error))?
        {
            let closing = line.iter().position(is_odd);
            let inside: Vec<_> = line
                .iter()
                .take(closing.map_or(line.len(), |place| place + 1))
                .collect();
            open.push(b'\n');
            open.extend(inside.join(&b'\t'));
            if closing.is_some() {
                self.record.push_field(&open);
                self.record.extend(line.iter().skip(inside.len()));
                return Ok(());
            }
        }
        Err(Fault::malformed(
            self.bytes.start,
            "a quoted cell does not end; add the closing quote".to_owned(),
        ))
    }

    fn fault(&self, error: csv::Error) -> Fault {
        match error.into_kind() {
            csv::ErrorKind::Io(error) => Fault::Io(error),
            other => Fault::malformed(
                self.bytes.start,
                format!("cannot read the row ({other:?}); check that the trace format is right"),
            ),
        }
    }
}

#[derive(Default)]
struct Buffer {
    bytes: Vec<u8>,
    unread: Range<usize>,
}

impl Buffer {
    #[inline(always)]
    fn unread(&self) -> &[u8] {
        &self.bytes[self.unread.clone()]
    }
}

/// Gives the CSV reader one line at a time, and an error if a row is too long, for example because of a missing quote.
struct Feed {
    bytes: Bytes,
    buffer: Buffer,
    separator: u8,
    fed: u64,
    fed_before_row: u64,
    separators: usize,
    ends_line: bool,
}

impl Read for Feed {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let refused = |what| Err(io::Error::new(io::ErrorKind::Unsupported, what));
        let of_row = self.fed - self.fed_before_row;
        if of_row >= LONGEST_LINE {
            return refused(format!(
                "a row with the empty lines before it has more than {LONGEST_LINE} bytes; check for a missing closing quote"
            ));
        }
        if self.separators > SEPARATORS_MAX {
            return refused(format!(
                "a row has more than {SEPARATORS_MAX} columns; check that the file is a table with one request per line"
            ));
        }
        if self.buffer.unread.is_empty() {
            self.buffer.unread = 0..self.bytes.read(&mut self.buffer.bytes)?;
        }
        let text = self.buffer.unread();
        let mut text = text.get(..buffer.len()).unwrap_or(text);
        if of_row > BUFFER_BYTES as u64 {
            self.separators += memchr::memchr_iter(self.separator, text).count();
        } else if let Some(end) = memchr::memchr(b'\n', text) {
            text = &text[..=end];
        }
        self.ends_line = text.last() == Some(&b'\n');
        let read = text.read(buffer)?;
        self.buffer.unread.start += read;
        self.fed += read as u64;
        Ok(read)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use cachebench_support::input::layout::{TRACE_SEPARATORS, rows};

    proptest! {
        #[test]
        fn skipped_rows_have_the_cell_of_the_one_before(
            text in r#"((1|1|1|12|"1"),(a|a|ab|"a\n2,b"|"a\n1,b"),c(\n|\n|\r\n|\r)){0,80}"#,
            place in 0..3_usize,
        ) {
            let expected = Vec::from_iter(rows(text.as_bytes(), b',').iter().map(|row| row[place].to_vec()));
            let (mut split, mut found) = (Rows::new(Box::new(io::Cursor::new(text)), Layout { separator: b',', ..Layout::twitter(b"") }), Vec::new());
            while split.next(usize::MAX).ok().unwrap() {
                let cell = split.cells().get(place).unwrap().to_vec();
                found.extend(std::iter::repeat_n(cell, 1 + split.skip_alike(place) as usize));
            }
            prop_assert_eq!(found, expected);
        }

        #[test]
        fn rows_are_those_of_the_csv_reader(
            text in r#"(([a-c1é]{1,9}|"[a ,]{0,4}"|""|---|```|\(2 rows\)|[ !"]|)(,|,|,|\n|\n|\r\n|\r|)){0,60}"#,
            separator in prop::sample::select(TRACE_SEPARATORS),
        ) {
            // Between tabs, only `Rows` knows quotes.
            let text = if separator == b'\t' { text.replace('"', "") } else { text };
            let text = text.replace(',', &char::from(separator).to_string()).into_bytes();
            let expected = Vec::from_iter(rows(&text, separator).iter().map(|row| Vec::from_iter(row.iter().map(<[u8]>::to_vec))));
            let layout = Layout { separator, ..Layout::twitter(b"") };
            let (mut split, mut found) = (Rows::new(Box::new(io::Cursor::new(text.clone())), layout), Vec::new());
            while split.next(usize::MAX).ok().unwrap() {
                let cells = Vec::from_iter(split.cells().iter().map(<[u8]>::to_vec));
                if !split.is_empty {
                    let place = split.bytes.start as usize..split.bytes.end as usize;
                    prop_assert_eq!(rows(&text[place], separator), [ByteRecord::from(cells.clone())]);
                    found.push(cells);
                }
            }
            prop_assert_eq!(found, expected);
        }
    }
}
