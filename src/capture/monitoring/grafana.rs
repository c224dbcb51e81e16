//! Reads the CSV files that Grafana's panel inspector saves: a column of times, and one for each series.

use std::io::{BufRead, Cursor, Read as _};

use super::title::{Function, Title};
use super::{Exports, metric, words};
use cachebench_sizing::monitoring::series::{Clock, Metric, Point};
use cachebench_support::input::layout::{self, Headings, SAMPLE_BYTES, SEPARATORS};

/// So many rows are read before their series are thinned out.
const ROWS_AT_ONCE: usize = 20_000;
/// The factors of the units that Grafana appends to formatted counts, sizes and times.
const UNITS: [(&[&str], f64); 12] = [
    (&["", "B", "s"], 1.0),
    (&["K", "k", "kB"], 1e3),
    (&["M", "Mil", "MB"], 1e6),
    (&["G", "Bil", "GB"], 1e9),
    (&["T", "Tri", "TB"], 1e12),
    (&["KiB"], 1024.0),
    (&["MiB"], 1_048_576.0),
    (&["GiB"], 1_073_741_824.0),
    (&["TiB"], 1_099_511_627_776.0),
    (&["min", "mins"], 60.0),
    (&["hour", "hours"], 3600.0),
    (&["day", "days"], 86_400.0),
];
/// The units of throughput per second. They follow a factor, as in `1.2K ops/s`.
const PER_SECOND: [&str; 5] = ["ops/s", "req/s", "rd/s", "wr/s", "c/s"];

pub(super) fn find_headings(sample: &[u8]) -> Option<Headings<()>> {
    layout::find_headings(sample, SEPARATORS, |rows, index| {
        are_headings(&layout::texts(&rows[index])).then_some(())
    })
}

/// A trace can have a column `Time` too, but then it has one with keys.
fn are_headings(headings: &[String]) -> bool {
    let header = &headings.join(" ");
    let has = |wanted: &str| words(header).any(|word| word.eq_ignore_ascii_case(wanted));
    // The labels of a series contain commas, so a wrong separator can divide the line too.
    let is_timed = headings.first().is_some_and(|first| {
        first.to_ascii_lowercase().starts_with("time")
            && !first.bytes().any(|byte| SEPARATORS.contains(&byte))
    });
    let names_series = words(header).any(|word| metric(word).is_some())
        || has("hits")
        || has("misses")
        || has("instance");
    is_timed && names_series && !has("key")
}

/// Returns the seconds since the Unix epoch, and whether the text says in which zone they are.
pub(super) fn time(text: &str) -> Option<(f64, Clock)> {
    // A spreadsheet counts days, and its numbers are far below this one.
    if let Ok(number @ 1e8..) = text.parse::<f64>() {
        // Seconds reach this number only in the year 5138, and milliseconds have had it since 1973.
        return Some((
            if number > 1e11 {
                number / 1000.0
            } else {
                number
            },
            Clock::Utc,
        ));
    }
    let (time, clock) = match text.parse::<jiff::Timestamp>() {
        Ok(time) => (time, Clock::Utc),
        Err(_) => (
            jiff::tz::Offset::UTC
                .to_timestamp(text.parse().ok()?)
                .ok()?,
            Clock::Local,
        ),
    };
    Some((time.as_millisecond() as f64 / 1000.0, clock))
}

/// Returns the number in a cell, and whether it was rounded to a unit. An empty cell has NaN.
fn number(cell: &str) -> Option<(f64, bool)> {
    if let Ok(plain) = cell.parse() {
        return Some((plain, false));
    }
    if matches!(cell, "" | "null" | "undefined" | "-") {
        return Some((f64::NAN, false));
    }
    let (digits, unit) = cell.split_at(
        cell.find(|letter: char| letter.is_alphabetic())
            .unwrap_or(cell.len()),
    );
    let unit = PER_SECOND
        .iter()
        .find_map(|suffix| unit.strip_suffix(suffix))
        .unwrap_or(unit)
        .trim();
    let (_, factor) = UNITS.iter().find(|(names, _)| names.contains(&unit))?;
    Some((digits.trim().parse::<f64>().ok()? * factor, *factor > 1.0))
}

pub(super) fn read(exports: &mut Exports, mut file: impl BufRead) -> Result<(), String> {
    let mut sample = Vec::new();
    (&mut file)
        .take(SAMPLE_BYTES as u64)
        .read_to_end(&mut sample)
        .map_err(|error| error.to_string())?;
    let found = find_headings(&sample).ok_or(
        "the headings contain the word `key`, as those of a trace do; if the file is an export of Grafana, remove that column or label",
    )?;
    let delimiter = found.separator;
    let header = sample.split_off(found.offset);
    let mut builder = csv::ReaderBuilder::new();
    let mut rows = builder
        .delimiter(delimiter)
        .flexible(true)
        .from_reader(Cursor::new(header).chain(file));
    let headers = rows.headers().map_err(|error| error.to_string())?;
    let titles: Vec<Title> = (1..)
        .zip(headers)
        .skip(1)
        .map(|(number, text)| Title::read(text, &format!("column {number}"), &mut exports.nodes))
        .collect();
    let mut columns = Columns {
        points: vec![Vec::new(); titles.len()],
        titles,
        ..Columns::default()
    };
    let mut row = csv::StringRecord::new();
    let mut count = 0;
    while rows
        .read_record(&mut row)
        .map_err(|error| error.to_string())?
    {
        count += 1;
        columns
            .add(exports, &row, delimiter != b',')
            .map_err(|error| format!("row {count} below the header: {error}"))?;
        if count % ROWS_AT_ONCE == 0 {
            columns.pass_to(exports)?;
        }
    }
    columns.pass_to(exports)
}

#[derive(Default)]
struct Columns {
    titles: Vec<Title>,
    points: Vec<Vec<Point>>,
    /// The time of the previous row, and how far that was from the row before it.
    previous: Option<(f64, f64)>,
    /// What was added to the times since the clock was set back.
    shift_s: f64,
}

impl Columns {
    /// A spreadsheet that separates cells by semicolons may write a decimal comma.
    fn add(
        &mut self,
        exports: &mut Exports,
        row: &csv::StringRecord,
        has_decimal_comma: bool,
    ) -> Result<(), String> {
        let Some(text) = row.get(0).map(str::trim).filter(|text| !text.is_empty()) else {
            return Ok(());
        };
        let (mut at_s, clock) = time(text).ok_or_else(|| format!("`{text}` is no time such as 2027-01-04 16:00:00; export the file again without `Formatted data`"))?;
        at_s += self.shift_s;
        if clock == Clock::Local {
            exports.series.clock = clock;
            // At the end of daylight saving time, an hour comes twice.
            if let Some((previous_s, step_s)) = self.previous
                && (at_s - previous_s) * step_s <= 0.0
                && (at_s - previous_s + 3600_f64.copysign(step_s) - step_s).abs() < 1.0
            {
                self.shift_s += 3600_f64.copysign(step_s);
                at_s += 3600_f64.copysign(step_s);
            }
        }
        self.previous = Some((
            at_s,
            self.previous
                .map_or(0.0, |(previous_s, _)| at_s - previous_s),
        ));
        for ((cell, points), title) in row.iter().skip(1).zip(&mut self.points).zip(&self.titles) {
            let parsed = number(cell.trim()).or_else(|| {
                number(cell.trim().replace(',', ".").as_str()).filter(|_| has_decimal_comma)
            });
            let is_counter = || {
                title.function == Function::None
                    && title.metric.is_some_and(|(metric, name)| {
                        metric <= Metric::Expired && name.starts_with("redis_")
                    })
            };
            match parsed {
                Some((value, is_rounded)) if !(is_rounded && is_counter()) => {
                    points.push((at_s, value))
                }
                _ if title.metric.is_none() => {}
                _ => {
                    return Err(format!(
                        "`{cell}` in the column `{title}` has an unknown unit or too few digits; export the file again without `Formatted data`"
                    ));
                }
            }
        }
        Ok(())
    }

    fn pass_to(&mut self, exports: &mut Exports) -> Result<(), String> {
        let mut columns = self.titles.iter().zip(&mut self.points);
        columns.try_for_each(|(title, points)| exports.add(title, std::mem::take(points)))
    }
}
