//! Finds a row whose time is far from all others, such as one in milliseconds among seconds. It would make every rate next to zero.

use std::collections::BTreeMap;
use std::ops::Range;

use super::fault::Fault;
use cachebench_model::stats::format;

const DAY_NS: i128 = 86_400_000_000_000;
/// More rows than these are a recording of their own.
const STRAYS_MAX: u64 = 3;
/// The other rows must be this many times as many, so that they show what is usual.
const MAJORITY: u64 = 20;
/// A file with rows on more days has no times that could be called far from the others.
const DAYS_MAX: usize = 10_000;

/// The rows of a day.
#[derive(Clone, Copy)]
struct Day {
    number: i128,
    rows: u64,
    first_offset: u64,
}

/// Counts the rows of a file by their days.
#[derive(Default)]
pub(super) struct RowsByDay {
    days: BTreeMap<i128, Day>,
    /// The day of the latest row, and its rows that are not yet in `days`.
    current_ns: Range<i128>,
    current_rows: u64,
}

impl RowsByDay {
    #[inline]
    pub(super) fn add(&mut self, time_ns: i128, offset: u64) {
        if !self.current_ns.contains(&time_ns) && self.days.len() < DAYS_MAX {
            self.end_day();
            let number = time_ns.div_euclid(DAY_NS);
            self.current_ns = number * DAY_NS..(number + 1) * DAY_NS;
            self.days.entry(number).or_insert(Day {
                number,
                rows: 0,
                first_offset: offset,
            });
        }
        self.current_rows += 1;
    }

    fn end_day(&mut self) {
        if let Some(day) = self.days.get_mut(&(self.current_ns.start / DAY_NS)) {
            day.rows += std::mem::take(&mut self.current_rows);
        }
    }

    /// Refuses a few rows that are further from the main part of the file than that is long, and more than a day.
    pub(super) fn check(mut self) -> Result<(), Fault> {
        self.end_day();
        let days = Vec::from_iter(self.days.into_values());
        let periods = Vec::from_iter(days.chunk_by(|day, next| next.number == day.number + 1));
        let rows = |period: &[Day]| period.iter().map(|day| day.rows).sum::<u64>();
        let Some(main) = periods.iter().max_by_key(|period| rows(period)) else {
            return Ok(());
        };
        let (few, many): (Vec<&[Day]>, Vec<&[Day]>) = periods
            .iter()
            .partition(|period| rows(period) <= STRAYS_MAX);
        let strays: u64 = few.iter().map(|period| rows(period)).sum();
        if rows(main) < MAJORITY * strays {
            return Ok(());
        }
        for stray in few.concat() {
            let others = many.iter().flat_map(|period| period.iter());
            let distances = others.map(|day| stray.number - day.number);
            let nearest = distances.min_by_key(|days| days.abs()).unwrap_or(0);
            if nearest.abs() > main.len() as i128 {
                let side = if nearest > 0 { "after" } else { "before" };
                let what = format!(
                    "the time of the row at byte {} is {} days {side} those of the others; correct it, or remove the row",
                    stray.first_offset,
                    format::count(nearest.unsigned_abs() as u64)
                );
                return Err(Fault::malformed(stray.first_offset, what));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each row has ten bytes. Returns the offset of the stray one, and the message.
    fn stray(days: impl IntoIterator<Item = i128>) -> Option<(u64, String)> {
        let mut rows = RowsByDay::default();
        for (row, day) in (0..).zip(days) {
            rows.add(day * DAY_NS + 5, 10 * row);
        }
        match rows.check() {
            Err(Fault::Malformed { offset, what }) => Some((offset, what)),
            _ => None,
        }
    }

    #[test]
    fn a_row_far_from_the_others_is_found() {
        let (offset, what) = stray([vec![7; 50], vec![372], vec![7; 50]].concat()).unwrap();
        assert!(
            offset == 500 && what.contains("byte 500 is 365 days after"),
            "{what}"
        );
        let (offset, what) = stray([vec![-3], vec![7; 50]].concat()).unwrap();
        assert!(offset == 0 && what.contains("10 days before"), "{what}");
    }

    #[test]
    fn midnight_sparse_rows_and_a_second_recording_are_no_strays() {
        assert_eq!(stray([vec![7; 99], vec![8]].concat()), None);
        assert_eq!(stray((0..100).map(|week| 7 * week)), None);
        assert_eq!(stray([vec![7; 999], vec![372; 4]].concat()), None);
        assert_eq!(stray([]), None);
    }
}
