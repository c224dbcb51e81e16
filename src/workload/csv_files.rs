//! Reads the CSV files that a workload names, such as a list of value sizes. The caller passes a function that opens
//! them.

use std::cell::RefCell;

use csv::StringRecord;

use super::from_yaml::{FromText, Spanned};
use super::limits;
use super::number::{DecimalMark, with_decimal_point};
use super::problem::{ProblemList, Source, Span};

use super::words;

/// A function that returns the text of the file with a given name. The error is a message for the user.
pub type ReadFile<'a> = dyn Fn(&str) -> Result<String, String> + 'a;

/// Reads CSV files, and keeps their texts to print the lines that contain problems.
pub(super) struct CsvFiles<'a> {
    read: &'a ReadFile<'a>,
    /// The index of the first CSV file in the list of all [sources](Source) of the workload.
    first: usize,
    opened: RefCell<Vec<Source>>,
}

impl<'a> CsvFiles<'a> {
    /// A reader that has read no files yet. `first` is the index that the first CSV file gets in the list of all
    /// sources.
    pub(super) fn new(read: &'a ReadFile<'a>, first: usize) -> Self {
        Self {
            read,
            first,
            opened: RefCell::default(),
        }
    }

    /// All CSV files that were read, with their texts.
    pub(super) fn into_sources(self) -> Vec<Source> {
        self.opened.into_inner()
    }

    /// Reads a CSV file with two `columns`. The result contains both values of each line and the position of the line.
    /// The result is none if the file has a problem.
    pub(super) fn rows<A: FromText, B: FromText>(
        &self,
        named: &Spanned<String>,
        columns: [&str; 2],
        problems: &ProblemList,
    ) -> Option<Vec<(A, B, Span)>> {
        let (name, span) = named.get()?;
        let text = (self.read)(name).map_err(|sentence| problems.report(span, sentence));
        let (text, before) = (text.ok()?, problems.count());
        let source = self.first + self.opened.borrow().len();
        let rows = rows(&text, source, columns, problems);
        self.opened.borrow_mut().push(Source {
            name: name.clone(),
            text,
            is_file: true,
        });
        if rows.is_empty() && problems.count() == before {
            let [first, second] = columns;
            let message = format!(
                "{name} contains no values; write one line for each item: its `{first}`, a comma and its `{second}`"
            );
            problems.report(span, message);
        }
        (problems.count() == before).then_some(rows)
    }
}

/// Possible separators of columns. Spreadsheets in countries with a decimal comma use semicolons.
const SEPARATORS: [char; 3] = [';', '\t', ','];

/// Parses the lines of a CSV file, which has the index `source` in the list of all sources. Empty lines and lines that
/// begin with `#` are skipped. The first other line can name the columns, which may then be in any order, with other columns between them.
fn rows<A: FromText, B: FromText>(
    text: &str,
    source: usize,
    columns: [&str; 2],
    problems: &ProblemList,
) -> Vec<(A, B, Span)> {
    let separator = separator(text);
    let shown = shown_mark(text, separator);
    let (mut start, mut rows, mut places) = (0, Vec::new(), None);
    for line in text.split('\n') {
        let span = Span {
            source,
            start,
            length: line.trim_end().len(),
        };
        start += line.len() + 1;
        let cells = cells(line, separator);
        if cells.is_empty() || line.starts_with('#') {
            continue;
        }
        if rows.is_empty() && places.is_none() {
            places = header(&cells, columns);
            if places.is_some() {
                continue;
            }
        }
        if rows.len() == limits::ROWS {
            let message = format!(
                "the file has more than {} lines; merge lines with similar values into one line, and add up their `{}`",
                limits::ROWS,
                columns[1]
            );
            problems.report(span, message);
            break;
        }
        match row(&cells, columns, places, separator, shown) {
            Ok((first, second)) => rows.push((first, second, span)),
            Err(message) => problems.report(span, message),
        }
    }
    rows
}

/// Returns the separator of the columns in the first line that is neither empty nor a comment.
fn separator(text: &str) -> char {
    let is_content = |line: &&str| !line.trim().is_empty() && !line.starts_with('#');
    let first = text.lines().find(is_content).unwrap_or_default();
    let mut separators = SEPARATORS.into_iter();
    separators
        .find(|separator| first.contains(*separator))
        .unwrap_or(',')
}

/// Returns the positions of the columns if `cells` contains their names.
fn header(cells: &StringRecord, columns: [&str; 2]) -> Option<[usize; 2]> {
    let place = |column: &str| {
        cells
            .iter()
            .position(|cell| cell.eq_ignore_ascii_case(column))
    };
    Some([place(columns[0])?, place(columns[1])?])
}

/// Splits a line, whose cells can be in quotes. Empty cells at its end are left out.
fn cells(line: &str, separator: char) -> StringRecord {
    let mut reader = csv::ReaderBuilder::new()
        .delimiter(separator as u8)
        .has_headers(false)
        .trim(csv::Trim::All)
        .from_reader(line.as_bytes());
    let record = reader.records().next().and_then(Result::ok);
    let mut record = record.unwrap_or_default();
    let filled = record.iter().zip(1..).filter(|(cell, _)| !cell.is_empty());
    let length = filled.last().map_or(0, |(_, length)| length);
    record.truncate(length);
    record
}

fn row<A: FromText, B: FromText>(
    cells: &StringRecord,
    columns: [&str; 2],
    places: Option<[usize; 2]>,
    separator: char,
    shown: Option<DecimalMark>,
) -> Result<(A, B), String> {
    let places = places.or_else(|| (cells.len() == 2).then_some([0, 1]));
    let values = places.and_then(|[first, second]| Some((cells.get(first)?, cells.get(second)?)));
    let Some((first, second)) = values else {
        let found = words::counted(cells.len() as u64, "value");
        return Err(format!(
            "the line has {found}; write two values with a comma between them: `{}` and `{}`",
            columns[0], columns[1]
        ));
    };
    let plain = |cell: &str| with_decimal_point(cell, decimal_mark(cell, separator, shown));
    Ok((
        A::from_text(&plain(first)?)?,
        B::from_text(&plain(second)?)?,
    ))
}

/// The decimal mark that the numbers of a file show.
fn shown_mark(text: &str, separator: char) -> Option<DecimalMark> {
    let lines = text.lines().filter(|line| !line.starts_with('#'));
    let cells = lines.flat_map(|line| line.split(separator));
    DecimalMark::shown_by(cells.map(|cell| cell.trim_matches('"')))
}

/// The decimal mark of a `cell` with two readings, such as `1.200`. The result is none if the file does not decide it.
fn decimal_mark(cell: &str, separator: char, shown: Option<DecimalMark>) -> Option<DecimalMark> {
    match (separator, cell.contains(',')) {
        (';', true) => Some(DecimalMark::Comma),
        (';', false) => shown.filter(|mark| *mark == DecimalMark::Comma),
        ('\t', true) => shown,
        _ => shown.or(Some(DecimalMark::Point)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workload::quantity::{Fraction, Size, Weight};

    const COLUMNS: [&str; 2] = ["size", "weight"];

    #[test]
    fn lines_have_positions() {
        let problems = ProblemList::default();
        let text = "size,weight\r\n100b, 30%\r\n\n# large ones\n2kb,0.7";
        let rows: Vec<(Size, Fraction, Span)> = rows(text, 3, COLUMNS, &problems);
        assert_eq!(problems.count(), 0);
        let span = |start, length| Span {
            source: 3,
            start,
            length,
        };
        assert_eq!(
            rows,
            [
                (Size(100), Fraction(0.3), span(13, 9)),
                (Size(2048), Fraction(0.7), span(38, 7))
            ]
        );
    }

    #[test]
    fn spreadsheets_may_use_semicolons_and_quotes() {
        let read = |text: &str| {
            let problems = ProblemList::default();
            let rows: Vec<(Size, Fraction, Span)> = rows(text, 0, COLUMNS, &problems);
            assert_eq!(problems.count(), 0, "{text}");
            rows.into_iter()
                .map(|(size, weight, _)| (size.0, weight.0))
                .collect::<Vec<_>>()
        };
        let expected = [(100, 0.3), (2048, 0.7)];
        assert_eq!(read("Size;Weight\n100b;30%\n2kb;70%\n;\n"), expected);
        assert_eq!(read("100b;0,3\n2,0kb;70,0%\n"), expected);
        assert_eq!(
            read("\"size\",\"weight\"\n\"100b\",\"0.3\"\n\"2kb\",\"0.7\"\n"),
            expected
        );
        assert_eq!(read("size\tweight\n100b\t0.3\n2kb\t0.7\n"), expected);
        assert_eq!(
            read("# sampled\nweight,note,size\n0.3,small,100b\n0.7,,2kb,\n"),
            expected
        );
    }

    #[test]
    fn points_that_may_separate_thousands_are_reported() {
        let problems = ProblemList::default();
        let text = "size;weight\n100b;1.200\n4kb;800\n1kb;0.125\n";
        let rows: Vec<(Size, Weight, Span)> = rows(text, 0, COLUMNS, &problems);
        assert_eq!(rows.len(), 2);
        let problems = problems.into_problems();
        assert_eq!((problems.len(), problems[0].span.start), (1, 12));
        let message = &problems[0].message;
        assert!(
            message.contains("`1.200`") && message.contains("write 1200 or 1.2"),
            "{message}"
        );
    }

    #[test]
    fn rows_have_a_limit() {
        let (text, problems) = ("1b,1\n".repeat(limits::ROWS + 5), ProblemList::default());
        let rows: Vec<(Size, Fraction, Span)> = rows(&text, 0, COLUMNS, &problems);
        assert_eq!((rows.len(), problems.count()), (limits::ROWS, 1));
    }
}
