//! Reads the CSV files that a workload names, such as a list of value sizes. The caller passes a function that opens
//! them.

use std::cell::RefCell;

use super::from_yaml::{FromText, Spanned};
use super::problem::{ProblemList, Source, Span};
use cachebench_model::limits;

use cachebench_support::input::heading;
use cachebench_support::input::number::{DecimalMark, with_decimal_point};
use cachebench_support::input::table::{Row, Table};
use cachebench_support::words;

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

    /// The text of a file that is no table, such as a script.
    pub(super) fn text(&self, name: &str) -> Result<String, String> {
        (self.read)(name)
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

/// Parses the lines of a CSV file, which has the index `source` in the list of all sources. Empty lines and lines that
/// begin with `#` are skipped. Headings can name the columns, which may then be in any order, with other columns between them.
fn rows<A: FromText, B: FromText>(
    text: &str,
    source: usize,
    names: [&str; 2],
    problems: &ProblemList,
) -> Vec<(A, B, Span)> {
    let table = Table::with_headings(text, |headings| places(headings, names).is_some());
    let table = table.unwrap_or_else(|| Table::without_headings(text));
    let places = places(&table.headings, names).unwrap_or([0, 1]);
    let columns = places.map(|place| Column {
        place,
        unit: table
            .headings
            .get(place)
            .map_or(String::new(), |one| unit_in(one)),
        mark: table.decimal_mark(place, &places),
        separator: table.separator,
    });
    let mut rows = Vec::new();
    for line in &table.rows {
        let span = Span {
            source,
            start: line.bytes.start,
            length: line.bytes.len(),
        };
        if rows.len() == limits::ROWS {
            let message = format!(
                "the file has more than {} lines; merge lines with similar values into one line, and add up their `{}`",
                limits::ROWS,
                names[1]
            );
            problems.report(span, message);
            break;
        }
        let is_too_wide = table.headings.is_empty() && line.cells.len() > 2;
        if is_too_wide || places.iter().any(|place| *place >= line.cells.len()) {
            let found = words::counted(line.cells.len() as u64, "value");
            let message = format!(
                "the line has {found}; write two values with a comma between them: `{}` and `{}`",
                names[0], names[1]
            );
            problems.report(span, message);
            continue;
        }
        let [first, second] = &columns;
        match first
            .value(line)
            .and_then(|first| Ok((first, second.value(line)?)))
        {
            Ok((first, second)) => rows.push((first, second, span)),
            Err(message) => problems.report(span, message),
        }
    }
    rows
}

/// Returns the positions of the columns if `headings` contains their names.
fn places(headings: &[String], names: [&str; 2]) -> Option<[usize; 2]> {
    let unit = |words: &str| (words.is_empty() || size_unit(words).is_some()).then_some(());
    let [first, second] = names.map(|name| heading::find(headings, &[name], unit));
    Some([first?.0, second?.0])
}

fn size_unit(word: &str) -> Option<&str> {
    let unit = heading::symbol(word);
    let is_word = unit.chars().all(char::is_alphabetic);
    (is_word && super::quantity::bytes(&format!("1{unit}")).is_ok()).then_some(unit)
}

/// Returns the unit in a heading such as `size (KB)` or `keys (%)`, or nothing.
fn unit_in(heading: &str) -> String {
    let word = heading::last_word(heading).unwrap_or_default();
    match heading.contains('%') {
        true => "%".to_owned(),
        false => size_unit(&word).unwrap_or_default().to_owned(),
    }
}

struct Column {
    place: usize,
    /// The unit of the numbers that have none.
    unit: String,
    mark: Option<DecimalMark>,
    separator: u8,
}

impl Column {
    fn value<T: FromText>(&self, row: &Row) -> Result<T, String> {
        let text = row.cells.get(self.place).unwrap_or_default();
        let usual = match (self.separator, text.contains(',')) {
            (b';', true) => Some(DecimalMark::Comma),
            (b'\t', false) => Some(DecimalMark::Point),
            _ => None,
        };
        let mut plain = with_decimal_point(text, self.mark.or(usual))?;
        if plain.ends_with(|letter: char| letter.is_ascii_digit()) {
            plain.push_str(&self.unit);
        }
        T::from_text(&plain)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::quantity::{Fraction, Size, Weight};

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
            read("Sizes of May\nSize (bytes);Weight (%)\n100;30,0\n2.048;70,0\n"),
            expected
        );
        assert_eq!(
            read("# sampled\nweight,note,size\n0.3,small,100b\n0.7,,2kb,\n"),
            expected
        );
    }

    #[test]
    fn points_that_may_separate_thousands_are_reported() {
        let problems = ProblemList::default();
        let text = "size;weight\n100b;1.200\n4kb;800\n1kb;125\n";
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
