//! Detects the separator and the headings of a table from its first rows, for every kind of table.

use std::cmp::Reverse;

use csv::ByteRecord;

/// The separators that spreadsheets write. In countries with a decimal comma, they use semicolons.
pub const SEPARATORS: &[u8] = b",;\t";
/// Traces also come from logs and from the clients of databases. The tab is first, so that a single column keeps its commas and quotes.
pub const TRACE_SEPARATORS: &[u8] = b"\t;|, ";
/// Number of rows among which the headings are searched, because there may be titles, details of an export or `sep=;` above them.
pub const ROWS_TO_HEADINGS_MAX: usize = 20;
/// Number of bytes at the start of a table from which its layout is detected.
pub const SAMPLE_BYTES: usize = 64 << 10;

/// The row of a table that has its headings.
#[derive(Debug)]
pub struct Headings<T> {
    pub separator: u8,
    /// The byte at which the row above it has ended.
    pub offset: usize,
    /// What the caller has found in the row.
    pub columns: T,
}

/// Finds the first row that is accepted as the headings. `accept` gets the [rows] for one of the `separators`, and the index of a row
/// among them. If several separators fit equally well, the first one is used.
pub fn find_headings<T>(
    sample: &[u8],
    separators: &[u8],
    accept: impl Fn(&[ByteRecord], usize) -> Option<T>,
) -> Option<Headings<T>> {
    let sample = sample.get(..SAMPLE_BYTES).unwrap_or(sample);
    let candidates = separators.iter().filter_map(|&separator| {
        let rows = rows(sample, separator);
        let (index, columns) = (0..rows.len().min(ROWS_TO_HEADINGS_MAX))
            .find_map(|index| Some((index, accept(&rows, index)?)))?;
        let width = rows[index].len();
        // With a wrong separator, the whole line is one heading, which may begin with the name of a column. Spaces also stand around
        // other separators, and within headings.
        let is_separated = width > 1;
        let is_surely_separated = is_separated && separator != b' ';
        let fits_next_row = rows.get(index + 1).is_some_and(|next| next.len() == width);
        let headings = Headings {
            separator,
            offset: rows[index].position().map_or(0, csv::Position::byte) as usize,
            columns,
        };
        Some((
            (is_surely_separated, is_separated, fits_next_row, width),
            headings,
        ))
    });
    let (_, headings) = candidates.min_by_key(|(rating, _)| Reverse(*rating))?;
    Some(headings)
}

/// Returns the separator of a table that may have no headings: the first one whose [rows] get the highest rating, or else the comma.
pub fn find_separator<R: Ord + Copy>(
    sample: &[u8],
    separators: &[u8],
    rate: impl Fn(&[ByteRecord], u8) -> Option<R>,
) -> u8 {
    let sample = sample.get(..SAMPLE_BYTES).unwrap_or(sample);
    separators
        .iter()
        .filter_map(|&separator| Some((rate(&rows(sample, separator), separator)?, separator)))
        .min_by_key(|(rating, _)| Reverse(*rating))
        .map_or(b',', |(_, separator)| separator)
}

/// Whether cells may be in quotes. If the separator is a tab or a space, a quote is more likely a part of a key.
#[inline]
pub fn is_quoted(separator: u8) -> bool {
    !matches!(separator, b'\t' | b' ')
}

/// Returns a CSV reader for tables with this separator.
pub fn reader<R: std::io::Read>(bytes: R, separator: u8) -> csv::Reader<R> {
    csv::ReaderBuilder::new()
        .delimiter(separator)
        .quoting(is_quoted(separator))
        .has_headers(false)
        .flexible(true)
        .from_reader(bytes)
}

/// Removes the spaces around cells, and the empty cells that several spaces between two columns give.
pub fn trim(row: &mut ByteRecord, separator: u8) {
    // Trimming copies the row, and few need it.
    if row.iter().any(|cell| cell.trim_ascii().len() < cell.len()) {
        row.trim();
    }
    if separator == b' ' && row.iter().any(<[u8]>::is_empty) {
        let position = row.position().cloned();
        *row = row.iter().filter(|cell| !cell.is_empty()).collect();
        row.set_position(position);
    }
}

/// Splits the start of a table into its rows, without the empty ones.
pub fn rows(sample: &[u8], separator: u8) -> Vec<ByteRecord> {
    let rows = reader(sample, separator).into_byte_records();
    rows.map_while(Result::ok)
        .map(|mut row| {
            trim(&mut row, separator);
            row
        })
        .filter(|row| !is_empty(row, separator))
        .collect()
}

/// Whether a row has no content. Spreadsheets write rows of separators below and between tables.
pub fn is_empty(row: &ByteRecord, separator: u8) -> bool {
    let text = row.as_slice();
    text.is_empty()
        || is_fence(text)
        || is_rule(text)
        || is_footer((row.iter(), row.len()), text, separator)
}

/// Returns the cells of a row as texts without quotes. Bytes that are not UTF-8 are replaced.
pub fn texts(row: &ByteRecord) -> Vec<String> {
    let text = |cell| String::from_utf8_lossy(cell).trim_matches('"').to_owned();
    row.iter().map(text).collect()
}

pub fn is_comment(row: &ByteRecord) -> bool {
    row.get(0).is_some_and(|cell| cell.starts_with(b"#"))
}

/// Whether a line begins or ends a block of code in Markdown, which is often copied together with the block.
pub fn is_fence(line: &[u8]) -> bool {
    line.starts_with(b"```")
}

/// Whether a row is a line such as `----+----` or `|:---|---:|`.
fn is_rule(row: &[u8]) -> bool {
    row.len() >= 3 && row.iter().all(|byte| is_in_rule(*byte))
}

#[inline]
pub fn is_in_rule(byte: u8) -> bool {
    matches!(byte, b'-' | b'+' | b'=' | b':' | b'|' | b' ')
}

/// Whether a row is a line such as `(200 rows)`, `200 rows in set (0.01 sec)` or `Time: 3.2 ms`.
pub fn is_footer<'a>(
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn headings_are_found_below_titles_with_any_separator() {
        let has_key = |rows: &[ByteRecord], index: usize| {
            texts(&rows[index])
                .iter()
                .position(|name| name.starts_with("key"))
        };
        for (text, separator, rest) in [
            ("size,key\n1,a\n", b',', "size,key\n1,a\n"),
            (
                "sep=;\nMay, June\nkey;size\na;1,5\n",
                b';',
                "key;size\na;1,5\n",
            ),
            ("key (a,b);size\na;1\n", b';', "key (a,b);size\na;1\n"),
            (
                "key | size\n----+----\na | 1\n",
                b'|',
                "key | size\n----+----\na | 1\n",
            ),
            ("May\nsize  key\n1 a\n", b' ', "size  key\n1 a\n"),
            ("key\na,b\n", b'\t', "key\na,b\n"),
        ] {
            let headings = find_headings(text.as_bytes(), TRACE_SEPARATORS, has_key).unwrap();
            assert_eq!(headings.separator, separator, "{text}");
            assert_eq!(&text[headings.offset..], rest);
        }
        assert!(find_headings(b"1,a\n", SEPARATORS, has_key).is_none());
    }
}
