//! Knows the usual headings of the columns of a trace, and the units that may follow them.

use std::time::Duration;

use super::csv_layout::{SEPARATORS, is_figure, rows, texts};
use super::{Columns, time_unit};
use crate::requests::workload::{bytes, duration};
use crate::support::input::heading::{self, no_unit};
use crate::support::input::table::ROWS_TO_HEADINGS_MAX;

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
const TIME: [&str; 11] = [
    "time",
    "timestamp",
    "time stamp",
    "ts",
    "datetime",
    "date time",
    "elapsed",
    "elapsed time",
    "request time",
    "op time",
    "date",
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
    let found = SEPARATORS.iter().filter_map(|separator| {
        let rows = rows(sample, *separator);
        let mut pairs = rows
            .iter()
            .zip(rows.iter().skip(1))
            .take(ROWS_TO_HEADINGS_MAX);
        let width = rows.get(rows.len() / 2)?.len();
        pairs.find_map(|(row, next)| {
            // A title may contain the word `key`, and a list of keys the key `id`.
            let fits = match width {
                1 => {
                    row.len() == 1
                        && Some(row) == rows.first()
                        && !rows.iter().skip(1).any(|other| other == row)
                }
                _ => row.len() >= width || row.len() > 1 && row.len() == next.len(),
            };
            let are_names = fits && !row.iter().any(is_figure);
            Some((row.len(), are_names.then(|| of(&texts(row)))??))
        })
    });
    found
        .max_by_key(|(width, _)| *width)
        .map(|(_, columns)| columns)
}

fn of(headings: &[String]) -> Option<Columns> {
    let column = |names: &[&str], is_unit: fn(&str) -> bool| {
        let unit = |words: &str| no_unit(words).or(is_unit(words).then_some(()));
        let (place, ()) = heading::find(headings, names, unit)?;
        headings.get(place).cloned()
    };
    let is_time_unit = |words: &str| {
        let is_known = |word| {
            time_unit::named(word).is_some()
                || ["utc", "ticks", "unix", "epoch", "since", "start"].contains(&word)
        };
        words.split(' ').all(is_known)
    };
    Some(Columns {
        key: column(&KEY, |_| false)?,
        time: column(&TIME, is_time_unit),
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
