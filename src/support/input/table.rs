//! Splits a small table, as a spreadsheet saves it or a person types it, into its headings and rows.

use std::ops::Range;

use csv::StringRecord;

use super::cell::decimal_mark;
use super::layout::{self, SEPARATORS, is_fence};
use super::number::DecimalMark;

/// A row that is not empty. Empty cells at its end are left out.
#[derive(Debug)]
pub struct Row {
    pub cells: StringRecord,
    /// Counted from 1.
    pub line: usize,
    /// The position of the row in the text.
    pub bytes: Range<usize>,
}

#[derive(Debug)]
pub struct Table {
    pub separator: u8,
    /// Empty if the table has none. If a row of units follows the headings, each has its unit appended.
    pub headings: Vec<String>,
    /// The rows below the headings, without comments.
    pub rows: Vec<Row>,
}

impl Table {
    /// Reads the table below the first row that `are_headings` accepts.
    pub fn with_headings(text: &str, are_headings: impl Fn(&[String]) -> bool) -> Option<Self> {
        let found = layout::find_headings(text.as_bytes(), SEPARATORS, |rows, index| {
            let mut cells = layout::texts(&rows[index]);
            while cells.pop_if(|cell| cell.is_empty()).is_some() {}
            are_headings(&cells).then_some(())
        })?;
        let mut rows = rows(text, found.separator);
        let mut headings = rows.find(|row| row.bytes.start >= found.offset)?.texts();
        let mut rows = rows.filter(|row| !row.is_comment()).peekable();
        if let Some(units) = rows
            .peek()
            .filter(|row| are_units(row.cells.as_slice().as_bytes()))
        {
            let mut with_units = headings.clone();
            append_units(&mut with_units, &units.texts());
            if are_headings(&with_units) {
                headings = with_units;
                rows.next();
            }
        }
        Some(Self {
            separator: found.separator,
            headings,
            rows: rows.collect(),
        })
    }

    /// Reads all rows of a table whose separator is in its first row.
    pub fn without_headings(text: &str) -> Self {
        let separator = layout::find_separator(text.as_bytes(), SEPARATORS, |rows, separator| {
            let first = rows.iter().find(|row| !is_remark(row.as_slice()))?;
            let is_separated = first.iter().skip(1).any(|cell| !cell.is_empty());
            // If commas do not separate the columns, a comma in a number is a decimal comma, as in `0,5`.
            is_separated.then_some(separator != b',')
        });
        Self {
            separator,
            headings: Vec::new(),
            rows: rows(text, separator)
                .filter(|row| !row.is_comment())
                .collect(),
        }
    }

    /// Returns the decimal mark of the numbers in `column`: the one that they show, or else the one that all `numeric` columns show. Where
    /// commas separate the columns, it is usually the point.
    pub fn decimal_mark(&self, column: usize, numeric: &[usize]) -> Option<DecimalMark> {
        let cells = |column: usize| {
            self.rows
                .iter()
                .filter_map(move |row| row.cells.get(column))
        };
        let of_all = decimal_mark(numeric.iter().copied().flat_map(cells));
        // Semicolons suggest a decimal comma, so a point in another column, such as `6.38 GB`, may be a text that was copied.
        let of_all = of_all.filter(|mark| self.separator != b';' || *mark == DecimalMark::Comma);
        decimal_mark(cells(column))
            .or(of_all)
            .or((self.separator == b',').then_some(DecimalMark::Point))
    }
}

impl Row {
    pub(crate) fn texts(&self) -> Vec<String> {
        self.cells.iter().map(str::to_owned).collect()
    }

    fn is_comment(&self) -> bool {
        is_remark(self.cells.as_slice().as_bytes())
    }
}

/// Whether a row that begins like this is a comment, or meant for another program.
fn is_remark(row: &[u8]) -> bool {
    row.starts_with(b"#") || row.starts_with(b"sep=") || is_fence(row)
}

/// Words that tables contain instead of a missing number.
const NO_NUMBER: [&str; 12] = [
    "\\N",
    "ᴺᵁᴸᴸ",
    "(null)",
    "nil",
    "(nil)",
    "#n/a",
    "nan",
    "null",
    "none",
    "na",
    "n/a",
    "-",
];

/// Whether a cell is empty or contains a word for a missing number.
pub fn is_blank(cell: &[u8]) -> bool {
    let is_it = |word: &&str| cell.eq_ignore_ascii_case(word.as_bytes());
    cell.is_empty() || NO_NUMBER.iter().any(is_it)
}

/// If `text` has a table of Markdown, returns its cells with tabs between them. All other lines are empty, so that they still count.
pub fn from_markdown(text: &str) -> Option<String> {
    let is_rule = |line: &str| {
        line.contains('|') && line.contains('-') && line.chars().all(|one| "|-:+ \t".contains(one))
    };
    let cells = |line: &str| {
        let line = line.trim().replace("\\|", "/");
        let cells = line.strip_prefix('|').unwrap_or(&line).split('|');
        Vec::from_iter(cells.map(|cell| cell.trim().replace(['*', '`', '\\'], ""))).join("\t")
    };
    let lines = text
        .lines()
        .map(|line| match line.contains('|') && !is_rule(line) {
            true => cells(line) + "\n",
            false => "\n".to_owned(),
        });
    text.lines()
        .any(|line| is_rule(line) || line.starts_with('|'))
        .then(|| lines.collect())
}

/// Whether the row below the headings of a table with numbers contains units, such as `GB,$,-`.
pub fn are_units(row: &[u8]) -> bool {
    !row.iter().any(u8::is_ascii_digit)
}

pub fn append_units(headings: &mut [String], units: &[String]) {
    for (heading, unit) in headings.iter_mut().zip(units) {
        if unit.contains(char::is_alphabetic) || unit == "%" {
            *heading = format!("{heading} ({unit})");
        }
    }
}

fn rows(text: &str, separator: u8) -> impl Iterator<Item = Row> {
    let mut reader = csv::ReaderBuilder::new()
        .delimiter(separator)
        .has_headers(false)
        .flexible(true)
        .trim(csv::Trim::All)
        .from_reader(std::io::Cursor::new(quotes_first(text, separator)));
    let (mut line, mut counted) = (1, 0);
    let next = move || {
        let (mut cells, begin) = (StringRecord::new(), reader.position().byte() as usize);
        reader.read_record(&mut cells).ok()?.then_some(())?;
        // The reader skips empty lines before a row.
        let read = text.get(begin..reader.position().byte() as usize)?;
        let start = begin + read.len() - read.trim_start_matches(['\r', '\n']).len();
        line += text.get(counted..start)?.matches('\n').count();
        counted = start;
        let last = (0..cells.len()).rfind(|place| cells.get(*place) != Some(""));
        cells.truncate(last.map_or(0, |last| last + 1));
        let bytes = start..start.max(begin + read.trim_end().len());
        Some(Row { cells, line, bytes })
    };
    std::iter::from_fn(next).filter(|row| !row.cells.is_empty())
}

/// Moves each opening quote before the spaces that precede it, as in `"a", "b"`, because only there it is a quote for the CSV reader.
/// All other positions stay the same.
fn quotes_first(text: &str, separator: u8) -> Vec<u8> {
    let mut bytes = text.as_bytes().to_vec();
    let (mut cell_start, mut is_blank, mut is_quoted, mut is_open) = (0, true, false, false);
    for (place, byte) in text.bytes().enumerate() {
        if byte == b'"' && is_blank {
            bytes.swap(cell_start, place);
            is_quoted = true;
        }
        is_open ^= byte == b'"' && is_quoted;
        is_blank &= byte == b' ';
        if !is_open && (byte == separator || byte == b'\n') {
            (cell_start, is_blank, is_quoted) = (place + 1, true, false);
        }
    }
    bytes
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_keep_their_positions_below_titles_and_units() {
        let text =
            "Prices\r\n\r\nname, \"size\"\r\n,GB\r\n \r\n\"a, b\", \"1,5\",,\r\n# end\r\n```";
        let table = Table::with_headings(text, |cells| cells.len() == 2).unwrap();
        assert_eq!(table.headings, ["name", "size (GB)"]);
        let [row] = &table.rows[..] else {
            panic!("{table:?}")
        };
        assert_eq!(row.texts(), ["a, b", "1,5"]);
        assert_eq!(row.line, 6);
        assert_eq!(&text[row.bytes.clone()], "\"a, b\", \"1,5\",,");
    }
}
