//! Knows the usual headings of the columns of a trace, and the units that may follow them.

use std::time::Duration;

use csv::ByteRecord;

use super::csv_layout::is_figure;
use super::{Columns, clock_column};
use cachebench_support::input::heading::{self, no_unit};
use cachebench_support::input::layout::{TRACE_SEPARATORS, find_headings, texts};
use cachebench_workload::{bytes, duration};

const KEY: [&str; 11] = [
    "key",
    "cache key",
    "redis key",
    "key name",
    "key id",
    "keys",
    "obj id",
    "object id",
    "object",
    "url",
    "id",
];
const SIZE: [&str; 7] = [
    "value size",
    "size",
    "obj size",
    "object size",
    "value bytes",
    "bytes",
    "length",
];
const OPERATION: [&str; 5] = ["op", "operation", "command", "cmd", "method"];

/// Returns the columns of a table whose headings name at least that of the keys.
pub(super) fn in_headings(sample: &[u8]) -> Option<Columns> {
    let found = find_headings(sample, TRACE_SEPARATORS, |rows, index| {
        if !can_be_headings(rows, index) {
            return None;
        }
        of(&texts(&rows[index]), &rows[index + 1..])
    });
    Some(found?.columns)
}

/// A title may contain the word `key`, and a list of keys the key `id`, so headings must fit the rows below them.
fn can_be_headings(rows: &[ByteRecord], index: usize) -> bool {
    let [row, next, ..] = &rows[index..] else {
        return false;
    };
    let mut widths = Vec::from_iter(rows[rows.len() / 2..].iter().map(ByteRecord::len));
    widths.sort_unstable();
    let fits = match widths[widths.len() / 2] {
        1 => row.len() == 1 && index == 0 && !rows[1..].contains(row),
        width => row.len() >= width || row.len() > 1 && row.len() == next.len(),
    };
    fits && !row.iter().any(is_figure)
}

fn of(headings: &[String], rows: &[ByteRecord]) -> Option<Columns> {
    let column = |names: &[&str], is_unit: fn(&str) -> bool| {
        let unit = |words: &str| no_unit(words).or(is_unit(words).then_some(()));
        let (place, ()) = heading::find(headings, names, unit)?;
        headings.get(place).cloned()
    };
    let key = column(&KEY, |_| false)?;
    let time = clock_column::find(headings, rows).and_then(|place| headings.get(place));
    Some(Columns {
        time: time.filter(|time| **time != key).cloned(),
        key,
        size: column(&SIZE, |unit| bytes_per(unit).is_some()),
        operation: column(&OPERATION, |_| false),
        ttl: column(&["ttl"], |unit| time_per(unit).is_some()),
        // A column `count` is more often the popularity of a key than a number of requests that follow each other.
        count: column(&["op count"], |_| false),
        time_unit: None,
        operations: Vec::new(),
    })
}

/// Returns the bytes of a unit such as `KB`.
pub(super) fn bytes_per(unit: &str) -> Option<u64> {
    bytes(&one(unit)?).ok()
}

/// Returns the length of a unit such as `ms`.
pub(super) fn time_per(unit: &str) -> Option<Duration> {
    duration(&one(unit)?).ok()
}

fn one(unit: &str) -> Option<String> {
    let is_word = !unit.is_empty() && unit.chars().all(char::is_alphabetic);
    is_word.then(|| format!("1{}", heading::symbol(&unit.to_lowercase())))
}
