//! Finds the unit of the times in a table from the heading of their column, or else from the first rows.

use super::fault::shown;
use super::time::{EPOCH_S_1990, in_notation, number, unit_of, write_unit};
use cachebench_model::plan::TimeNotation;
use cachebench_support::input::heading;

/// Minimum number of requests that are needed to judge by their rate whether times without a unit can be seconds.
const TIMES_MIN: usize = 100;
/// The numbers of requests per unit of whole times at which both seconds and milliseconds are plausible. A lower rate means that the
/// times are not in seconds, and a higher one that they are.
const WHOLE_RATES: (f64, f64) = (10.0, 1000.0);
/// The same for times with fractions, which are more often in seconds.
const FRACTION_RATES: (f64, f64) = (1.0, 100.0);
/// The years from 1990 to 2100 in days since 1900, in which spreadsheets store times.
const SPREADSHEET_DAYS: std::ops::Range<u64> = 32_874..73_051;
/// Numbers of that size may also be seconds since midnight or since a computer started. Below the first of these rates they are,
/// because as days they would be less than a request a minute. Above the second one they are days.
const DAYS_RATES: (f64, f64) = (1e3, 1e6);

/// What the heading and the first rows say about the times.
#[derive(Debug, Default, PartialEq)]
pub(super) struct Found {
    /// Absent if the first time tells it.
    pub(super) notation: Option<TimeNotation>,
    /// A note for the user if another unit is possible.
    pub(super) remark: Option<String>,
}

/// Returns the unit that a word of a heading stands for, such as `millis`.
pub(super) fn named(word: &str) -> Option<TimeNotation> {
    // The symbol of days is also that of `day`, as in `time of day`.
    word.parse().or_else(|_| heading::symbol(word).parse()).ok()
}

/// Finds the notation of `times`, which are the first cells below `heading`. Returns an error if seconds are too unlikely to be assumed.
pub(super) fn find(heading: &str, times: &[&str]) -> Result<Found, String> {
    let known = |notation| Found {
        notation: Some(notation),
        remark: None,
    };
    let Some((first, _)) = times.first().and_then(|time| number(time)) else {
        return Ok(Found::default());
    };
    let words = heading::words(heading);
    // A heading that says seconds above milliseconds since 1970 is wrong.
    let is_possible =
        |unit: &TimeNotation| *unit != TimeNotation::S || unit_of(first) == Some(*unit);
    if let Some(unit) = words.split(' ').find_map(named).filter(is_possible) {
        return Ok(known(unit));
    }
    if heading::last_word(heading).is_some_and(|unit| ["m", "h"].contains(&heading::symbol(&unit)))
    {
        return Err(format!(
            "the heading {} says that the times are in minutes or hours; convert them to seconds, and {}",
            shown(heading.as_bytes()),
            write_unit("s")
        ));
    }
    let seconds = |time: &str| Some(in_notation(time, TimeNotation::S)? as f64 / 1e9);
    let values: Vec<f64> = times.iter().map_while(|time| seconds(time)).collect();
    let extreme = |pick: fn(f64, f64) -> f64| values.iter().copied().reduce(pick).unwrap_or(0.0);
    let length = extreme(f64::max) - extreme(f64::min);
    let rate = values.len() as f64 / length;
    if SPREADSHEET_DAYS.contains(&first) && are_days(times, &values, rate)? {
        return Ok(known(TimeNotation::Days));
    }
    let (rate_min, rate_max) = match values.iter().any(|time| time.fract() != 0.0) {
        true => FRACTION_RATES,
        false => WHOLE_RATES,
    };
    if first >= EPOCH_S_1990 || values.len() < TIMES_MIN || rate >= rate_max {
        return Ok(Found::default());
    }
    let doubt = format!(
        "in seconds, the first {} requests would take {length:.0} s; {} if the times are in milliseconds, or time_unit: s if they are \
         in seconds",
        values.len(),
        write_unit("ms")
    );
    if rate < rate_min {
        return Err(format!("the unit of the times is unclear: {doubt}"));
    }
    Ok(Found {
        notation: None,
        remark: Some(format!(
            "the times have no unit and are read as seconds: {doubt}"
        )),
    })
}

/// Whether times with the size of [`SPREADSHEET_DAYS`] are days. As seconds, they have `rate` requests per second.
fn are_days(times: &[&str], values: &[f64], rate: f64) -> Result<bool, String> {
    let decimals = |time: &&str| Some(time.split_once(['.', ','])?.1.trim_end_matches('0').len());
    let digits = times.iter().filter_map(decimals).max().unwrap_or(0);
    // With fewer decimals, days would not even tell the second.
    if digits < 5 {
        return Ok(false);
    }
    let error_s = (86_400.0 / 10_f64.powi(digits.min(12) as i32)).max(1e-3);
    let is_whole_second =
        |days: &f64| (days * 86_400.0 - (days * 86_400.0).round()).abs() <= error_s;
    if digits > 5 && values.iter().all(is_whole_second) || rate > DAYS_RATES.1 {
        return Ok(true);
    }
    // Clocks print microseconds or nanoseconds.
    if [6, 9].contains(&digits) || rate < DAYS_RATES.0 {
        return Ok(false);
    }
    Err(format!(
        "the unit of the times is unclear: {} can be days since 1900, as spreadsheets store times, or seconds; {}, or time_unit: s",
        times.first().unwrap_or(&""),
        write_unit("days")
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(heading: &str, time: impl Fn(f64) -> String) -> Result<Found, String> {
        let times: Vec<String> = (0..500).map(|row| time(f64::from(row))).collect();
        find(
            heading,
            &times.iter().map(String::as_str).collect::<Vec<_>>(),
        )
    }

    #[test]
    fn days_are_told_from_seconds_since_midnight() {
        let days = |step_s: f64, digits: usize| {
            let time = |row| format!("{:.digits$}", (1.7e9 + row * step_s) / 86_400.0 + 25_569.0);
            found("time", time).map(|found| found.notation)
        };
        for (step_s, digits) in [(1.0, 8), (30.0, 6), (2.0, 11), (0.01, 10)] {
            assert_eq!(days(step_s, digits), Ok(Some(TimeNotation::Days)));
        }
        assert!(days(0.7, 8).unwrap_err().contains("time_unit: days"));
        let seconds = found("time", |row| format!("{:.6}", 45_244.0 + row * 0.000_137));
        assert_eq!(seconds, Ok(Found::default()));
    }

    #[test]
    fn the_heading_decides_the_unit_of_times_since_the_start() {
        let time = |row: f64| format!("{:.0}", row / 20.0);
        for heading in ["elapsed_ms", "Time (milliseconds)", "timeMillis"] {
            let found = found(heading, time).unwrap();
            assert_eq!(found.notation, Some(TimeNotation::Ms), "{heading}");
            assert_eq!(found.remark, None);
        }
        let remark = found("time", time).unwrap().remark.unwrap();
        assert!(remark.contains("time_unit: ms"), "{remark}");
    }
}
