//! Finds the column of a table that says when each request was sent. A heading such as `time` may also stand above durations.

use std::cmp::Reverse;

use csv::ByteRecord;

use super::columns::time_per;
use super::csv::cell;
use super::survey::Steps;
use super::time::{EPOCH_S_1990, instant, number};
use super::time_unit;
use cachebench_support::input::heading;
use cachebench_workload::duration;

/// The usual headings, with the preferred one first, and whether each can mean a duration.
const HEADINGS: [(&str, bool); 11] = [
    ("time", true),
    ("timestamp", false),
    ("time stamp", false),
    ("ts", false),
    ("datetime", false),
    ("date time", false),
    ("elapsed", true),
    ("elapsed time", true),
    ("request time", true),
    ("op time", true),
    ("date", false),
];
/// Words of other headings above the time of a request, as in `event_time`.
const OF_A_REQUEST: [&str; 6] = ["time", "timestamp", "ts", "datetime", "epoch", "when"];
/// The starts of words in headings above a date of the value, as in `expires_at`.
const OF_A_VALUE: [&str; 6] = ["expir", "ttl", "until", "deadline", "modif", "last"];
/// How often a clock may start again in a short table, as with one host after another.
const RESTARTS_MAX: u64 = 8;

/// Returns the position of the column with the times of the requests. `rows` are the first ones below `headings`.
pub(super) fn find(headings: &[String], rows: &[ByteRecord]) -> Option<usize> {
    let rated = headings.iter().enumerate().filter_map(|(place, heading)| {
        let (usual, values) = (usual(heading), Values::of(rows, place));
        let is_clock = match usual {
            Some(_) => !values.are_durations(heading),
            None => values.are_dates_of_requests(heading),
        };
        let rating = (
            values.are_dates && usual.is_some(),
            values.are_dates,
            values.are_times,
            values.have_direction,
            usual.map(|(rank, can_be_duration)| (!can_be_duration, Reverse(rank))),
        );
        is_clock.then_some((rating, Reverse(place)))
    });
    rated.max().map(|(_, Reverse(place))| place)
}

/// Returns a note for the user if the `clock` looks like durations, or if the table has no clock for that reason.
pub(super) fn remark(
    headings: &[String],
    rows: &[ByteRecord],
    clock: Option<usize>,
) -> Option<String> {
    let (heading, _) = headings.iter().zip(0..).find(|(heading, place)| {
        clock.is_none_or(|clock| clock == *place) && Values::of(rows, *place).are_durations(heading)
    })?;
    let consequence = match clock {
        Some(_) => {
            "but the rows are sorted by it; if it is not the time of each request, change `time` in `columns`"
        }
        None => {
            "so the requests have no times; to sort the rows by it, give it the heading timestamp, and name it in `columns` of a workload"
        }
    };
    Some(format!(
        "the column {} goes up and down like a duration, {consequence}",
        super::quoted_start(heading)
    ))
}

/// Returns the rank of a heading in [`HEADINGS`], and whether it can mean a duration.
fn usual(heading: &str) -> Option<(usize, bool)> {
    let is_unit = |word: &str| {
        time_unit::named(word).is_some()
            || time_per(word).is_some()
            || ["in", "utc", "ticks", "unix", "epoch", "since", "start"].contains(&word)
    };
    let rests: Vec<_> = HEADINGS
        .iter()
        .map(|(name, _)| heading::after(heading, &[name]))
        .collect();
    let rank = rests.iter().position(|rest| {
        rest.as_ref()
            .is_some_and(|rest| rest.split_whitespace().all(is_unit))
    })?;
    Some((rank, HEADINGS.get(rank)?.1))
}

/// What the first cells of a column have in common.
struct Values {
    are_times: bool,
    /// They are dates, or numbers as large as Unix times.
    are_dates: bool,
    are_numbers: bool,
    have_units: bool,
    are_equal: bool,
    have_direction: bool,
}

impl Values {
    fn of(rows: &[ByteRecord], place: usize) -> Self {
        let cells = rows
            .iter()
            .filter_map(|row| str::from_utf8(cell(row, Some(place))?).ok());
        let cells: Vec<&str> = cells
            .filter(|cell| cell.contains(|one: char| one.is_ascii_digit()))
            .collect();
        let mostly = |count: usize| count * 2 > cells.len();
        let times: Vec<u128> = cells.iter().filter_map(|cell| instant(cell)).collect();
        let mut steps = Steps::default();
        times.iter().for_each(|time| steps.add(time.cast_signed()));
        let (all, restarts) = (steps.up + steps.down, steps.up.min(steps.down));
        let is_date = |time: &u128| time / 1_000_000_000 >= u128::from(EPOCH_S_1990);
        Self {
            are_times: mostly(times.len()),
            are_dates: mostly(times.len()) && times.iter().all(is_date),
            are_numbers: cells.iter().any(|cell| number(cell).is_some()),
            have_units: mostly(cells.iter().filter(|cell| duration(cell).is_ok()).count()),
            are_equal: all == 0,
            have_direction: all > 0
                && (restarts <= RESTARTS_MAX.min(all / 4) || are_nearly_sorted(&times)),
        }
    }

    fn are_durations(&self, heading: &str) -> bool {
        matches!(usual(heading), Some((_, true)))
            && match self.are_times {
                true => !(self.are_dates || self.are_equal || self.have_direction),
                false => self.have_units,
            }
    }

    fn are_dates_of_requests(&self, heading: &str) -> bool {
        let words = heading::words(heading);
        let has = |is_it: fn(&str) -> bool| words.split(' ').any(is_it);
        // Large numbers that rise can be ids.
        let is_evident = self.have_direction && (!self.are_numbers || has(|word| word == "at"));
        self.are_dates
            && !has(|word| OF_A_VALUE.iter().any(|start| word.starts_with(start)))
            && (is_evident || has(|word| OF_A_REQUEST.contains(&word)))
    }
}

/// Whether neighbours are at least four times closer in rank than they would be in a random order. Unlike differences, ranks are not
/// dominated by one slow request.
fn are_nearly_sorted(times: &[u128]) -> bool {
    let mut sorted = times.to_vec();
    sorted.sort_unstable();
    let rank = |time: &u128| sorted.partition_point(|other| other < time) as i64;
    let neighbours = times.iter().zip(times.iter().skip(1));
    let near: i64 = neighbours
        .map(|(one, next)| (rank(one) - rank(next)).abs())
        .sum();
    let count = times.len() as i64;
    let of_all_pairs: i64 = (0..)
        .zip(&sorted)
        .map(|(place, time)| (2 * place + 1 - count) * rank(time))
        .sum();
    2 * near * count <= of_all_pairs
}
