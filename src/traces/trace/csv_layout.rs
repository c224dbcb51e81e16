//! Finds the columns of a trace in a table, and decides which of its first rows are requests.

use csv::ByteRecord;

use super::operation::{Dialect, named};
use super::time::{instant, is_time};
use super::{Columns, Fault, shown};
use cachebench_support::input::layout::{
    ROWS_TO_HEADINGS_MAX, TRACE_SEPARATORS, find_headings, find_separator, is_comment, is_quoted,
    rows, texts,
};
use cachebench_support::input::table::{append_units, are_units, is_blank};
use cachebench_support::input::{decode, heading};

/// The name of the column in CacheLib's traces that says how often a row is repeated.
const REPEATS: &str = "op_count";

/// For each kind of data, such as keys or times, the position of its column, counted from 0.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Places {
    pub(super) key: usize,
    pub(super) key_size: Option<usize>,
    pub(super) time: Option<usize>,
    pub(super) size: Option<usize>,
    pub(super) operation: Option<usize>,
    pub(super) ttl: Option<usize>,
    pub(super) count: Option<usize>,
}

/// The columns of Twitter's traces (`twitter/cache-trace`): timestamp, key, key size, value size, client, operation,
/// TTL.
const TWITTER: Places = Places {
    key: 1,
    key_size: None,
    time: Some(0),
    size: Some(3),
    operation: Some(5),
    ttl: Some(6),
    count: None,
};

/// The columns of CacheLib's `kvcache` traces without a header: key, operation, size, repetitions, key size, TTL.
const KVCACHE: Places = Places {
    key: 0,
    key_size: Some(4),
    time: None,
    size: Some(2),
    operation: Some(1),
    ttl: None,
    count: Some(3),
};

impl Places {
    /// Returns the minimum number of columns in a row. The row of a deletion may omit the columns about the value.
    pub(super) fn columns(&self, deletes: bool) -> usize {
        let figures = if deletes {
            [self.time; 5]
        } else {
            self.figures()
        };
        let others = figures.into_iter().chain([self.operation]);
        others.flatten().fold(self.key, usize::max) + 1
    }

    /// Returns the positions of the columns that must contain numbers or times, such as the size of the value.
    fn figures(&self) -> [Option<usize>; 5] {
        [self.time, self.size, self.ttl, self.count, self.key_size]
    }
}

/// The layout of a table with recorded requests: its separator, header lines and columns.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Layout {
    pub(super) separator: u8,
    /// Number of comment and header lines before the first request.
    pub(super) headers: usize,
    pub(super) places: Places,
}

impl Layout {
    /// Whether cells may be in quotes. If the separator is a tab or a space, a quote is more likely a part of a key.
    #[inline]
    pub(super) fn is_quoted(&self) -> bool {
        is_quoted(self.separator)
    }

    /// Whether a line within quotes is rather a row of its own, in a table with `width` columns.
    pub(super) fn is_row(&self, line: &[u8], width: usize) -> bool {
        let row = rows(line, self.separator).pop();
        row.is_some_and(|row| {
            row.len() >= width.max(self.places.columns(false)) && has_figures(&row, &self.places)
        })
    }

    /// Returns the layout of one of Twitter's traces.
    pub(super) fn twitter(sample: &[u8]) -> Self {
        Self::placed(sample, TWITTER)
    }

    /// Detects the layout of one of CacheLib's `kvcache` traces. Most have a header, and later versions have different
    /// columns.
    pub(super) fn kvcache(sample: &[u8]) -> Self {
        let header = rows(sample, b',').into_iter().next().unwrap_or_default();
        let place = |name| find(&header, name);
        match (place("key"), place("op")) {
            (Some(key), Some(operation)) => Self {
                separator: b',',
                headers: 1,
                places: Places {
                    key,
                    key_size: place("key_size"),
                    time: place("op_time"),
                    size: place("size"),
                    operation: Some(operation),
                    ttl: place("ttl"),
                    count: place("op_count"),
                },
            },
            _ => Self::placed(sample, KVCACHE),
        }
    }

    /// Detects the layout of a table whose columns are given in the workload by name or position.
    pub(super) fn found(sample: &[u8], columns: &Columns) -> Result<Self, Fault> {
        if given(columns).all(|column| number(column).is_some()) {
            let places = places(columns, number).ok_or_else(|| missing(sample, columns))?;
            return Ok(Self::placed(sample, places));
        }
        let found = find_headings(sample, TRACE_SEPARATORS, |rows, index| {
            let places = places(columns, |column| place(&rows[index], column))?;
            let has_units = rows
                .get(index + 1)
                .is_some_and(|row| is_units(row, &places));
            Some((index + 1 + usize::from(has_units), places))
        });
        let found = found.ok_or_else(|| missing(sample, columns))?;
        let (headers, places) = found.columns;
        Ok(Self {
            separator: found.separator,
            headers,
            places,
        })
    }

    /// Detects the separator of a table with known column positions. Keys may contain other separators. So only
    /// separators that give several columns in nearly all rows, with numbers in the expected columns, are considered,
    /// and the most plausible one is chosen.
    fn placed(sample: &[u8], places: Places) -> Self {
        let is_title = |row: &ByteRecord| row.len() == 1 && places.columns(true) > 1;
        let separator = find_separator(sample, TRACE_SEPARATORS, |all_rows, _| {
            let mut rows = Vec::from_iter(all_rows.iter().filter(|row| !is_comment(row)));
            let titles = rows
                .iter()
                .take(ROWS_TO_HEADINGS_MAX)
                .take_while(|row| is_title(row));
            rows.drain(..titles.count().min(rows.len() / 2));
            let separated = rows.iter().filter(|row| row.len() > 1).count();
            // The middle row is checked, because the first one may be a header and the last one may be incomplete.
            let row = rows.get(rows.len() / 2);
            let fits = separated * 10 >= rows.len() * 9
                && row.is_some_and(|row| {
                    row.len() >= places.columns(false) && has_figures(row, &places)
                });
            fits.then(|| likeness(all_rows, &places))
        });
        let rows = rows(sample, separator);
        let is_table = rows.get(rows.len() / 2).is_some_and(|row| row.len() > 1);
        let comments = rows
            .iter()
            .take_while(|row| is_comment(row) || is_table && is_title(row));
        let comments = comments.count();
        let rest = rows.get(comments..).unwrap_or_default();
        Self {
            separator,
            headers: comments + usize::from(begins_with_names(rest, &places)),
            places,
        }
    }

    /// Returns the headings of the columns with their units, which are empty if the table has none, and the first requests.
    pub(super) fn split(&self, sample: &[u8]) -> (Vec<String>, Vec<ByteRecord>) {
        let mut rows = rows(sample, self.separator);
        let requests = rows.split_off(self.headers.min(rows.len()));
        let headings = match &rows[..] {
            [.., header, units] if is_units(units, &self.places) => {
                let mut headings = texts(header);
                append_units(&mut headings, &texts(units));
                headings
            }
            [.., header] if header.len() >= self.places.columns(false) => texts(header),
            _ => Vec::new(),
        };
        (headings, requests)
    }

    /// Returns a note for the user if the table has a column that says how often a row is repeated, but the workload
    /// does not use this column.
    pub(super) fn remark(&self, headings: &[String]) -> Option<String> {
        let is_left_out = self.places.count.is_none()
            && headings
                .iter()
                .any(|name| name.eq_ignore_ascii_case(REPEATS));
        is_left_out.then(|| {
            "the column `op_count` (repetitions per row) is ignored and every row is sent once; to use it, write columns: { count: op_count } or format: kvcache".to_owned()
        })
    }
}

/// Whether the row below the headings contains units, such as `ms,,bytes`, or types, such as `DateTime,String,UInt32`.
fn is_units(row: &ByteRecord, places: &Places) -> bool {
    let is_word = |place| row.get(place).is_some_and(|cell| !is_blank(cell));
    let has_key = is_word(places.key);
    let key = heading::words(&String::from_utf8_lossy(
        row.get(places.key).unwrap_or_default(),
    ));
    let are_types = matches!(key.rsplit(' ').next(), Some("string" | "varchar" | "text"))
        && !row.iter().any(is_figure)
        && !has_figures(row, places);
    (are_types || are_units(row.as_slice()) && !has_key)
        && places.figures().iter().any(Option::is_some)
}

/// Parses the position of a column, which workloads count from 1. Returns `None` for a name.
fn number(column: &str) -> Option<usize> {
    column.parse::<usize>().ok()?.checked_sub(1)
}

/// Returns the positions of all columns that the workload specifies. `place` finds the position of a column by its
/// name; if it does not find one of them, returns `None`.
fn places(columns: &Columns, place: impl Fn(&str) -> Option<usize>) -> Option<Places> {
    let optional = |column: &Option<String>| match column {
        Some(column) => place(column).map(Some),
        None => Some(None),
    };
    Some(Places {
        key: place(&columns.key)?,
        key_size: None,
        time: optional(&columns.time)?,
        size: optional(&columns.size)?,
        operation: optional(&columns.operation)?,
        ttl: optional(&columns.ttl)?,
        count: optional(&columns.count)?,
    })
}

/// Returns the position of the column called `name`. A unit after a name in the header is ignored, as in `time (ms)` and `size [KB]`.
fn find(header: &ByteRecord, name: &str) -> Option<usize> {
    let (headings, words) = (texts(header), heading::words(name));
    let position = |is_it: &dyn Fn(&String) -> bool| headings.iter().position(is_it);
    let is_named = |text: &str| !words.is_empty() && heading::words(text) == words;
    position(&|text| text.eq_ignore_ascii_case(name))
        .or_else(|| position(&|text| is_named(text)))
        .or_else(|| position(&|text| text.split(['(', '[']).next().is_some_and(is_named)))
}

/// Returns the position of a column that the workload gives by its name or its number.
fn place(header: &ByteRecord, column: &str) -> Option<usize> {
    let place = number(column).or_else(|| find(header, column));
    place.filter(|place| *place < header.len())
}

pub(super) fn is_figure(cell: &[u8]) -> bool {
    std::str::from_utf8(cell).is_ok_and(|cell| cell.parse::<f64>().is_ok() || is_time(cell))
}

/// Rates how plausible it is that the rows contain requests. The first result is the number of rows whose time is not
/// earlier than that of the previous row. The second result is the number of cells that contain a number, a time or an
/// operation.
fn likeness(rows: &[ByteRecord], places: &Places) -> (usize, usize) {
    let time = |row: &ByteRecord| instant(std::str::from_utf8(row.get(places.time?)?).ok()?);
    let times: Vec<_> = rows.iter().map(time).collect();
    let in_order = times.windows(2).filter(|pair| match pair {
        [Some(one), Some(next)] => one <= next,
        _ => false,
    });
    let cells = rows.iter().flat_map(ByteRecord::iter);
    let told = cells.filter(|cell| is_figure(cell) || named(cell, Dialect::Redis).is_some());
    (in_order.count(), told.count())
}

/// Whether each column of `row` that must contain a number or a time does so, or is empty.
fn has_figures(row: &ByteRecord, places: &Places) -> bool {
    let mut cells = places.figures().into_iter().flatten();
    cells.all(|place| {
        row.get(place)
            .is_some_and(|cell| is_blank(cell) || is_figure(cell))
    })
}

/// Whether the first row is a header: it contains names where numbers are expected.
fn begins_with_names(rows: &[ByteRecord], places: &Places) -> bool {
    let (Some(first), Some(second)) = (rows.first(), rows.get(1)) else {
        return false;
    };
    let mut figures = places.figures().into_iter().flatten().peekable();
    if figures.peek().is_some() {
        return figures.all(|place| {
            let cell = first.get(place).unwrap_or_default();
            !is_blank(cell) && !is_figure(cell)
        });
    }
    !first.iter().any(is_figure) && second.iter().any(is_figure)
}

/// Refuses headings that are not UTF-8, because a unit such as `µs` would be misread. Keys may have any bytes.
pub(super) fn check_encoding(headings: &[String], sample: &[u8]) -> Result<(), Fault> {
    if headings
        .iter()
        .any(|heading| heading.contains(char::REPLACEMENT_CHARACTER))
    {
        decode(sample).map_err(|error| Fault::malformed(0, error.to_string()))?;
    }
    Ok(())
}

/// Returns the error for a table without one of the columns that the workload specifies.
fn missing(sample: &[u8], columns: &Columns) -> Fault {
    let separator = find_separator(sample, TRACE_SEPARATORS, |rows, separator| {
        let width = rows.first()?.len();
        Some((width > 1 && separator != b' ', width))
    });
    let header = rows(sample, separator)
        .into_iter()
        .next()
        .unwrap_or_default();
    if let Err(fault) = check_encoding(&texts(&header), sample) {
        return fault;
    }
    let absent = given(columns).find(|column| place(&header, column).is_none());
    let there: Vec<_> = header.iter().map(shown).collect();
    let what = format!(
        "the file has no column `{}`; write a name from its first line ({}) or, if the file has no column names, a position, as in \
         columns: {{ key: 1 }}",
        absent.map_or("", String::as_str),
        there.join(", ")
    );
    Fault::malformed(0, what)
}

/// The names or positions of all columns that the user has given.
fn given(columns: &Columns) -> impl Iterator<Item = &String> {
    let optional = [
        &columns.time,
        &columns.size,
        &columns.operation,
        &columns.ttl,
        &columns.count,
    ];
    std::iter::once(&columns.key).chain(optional.into_iter().flatten())
}
