//! Reads a date with a time of day, as databases, logs and spreadsheets write it.

use jiff::Timestamp;
use jiff::civil::{Date, Time};
use jiff::tz::Offset;

const MONTHS: [&str; 12] = [
    "jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec",
];
const WEEKDAYS: [&str; 7] = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"];
/// The years in which digits such as `20231114221320` are a date and not a count.
const COMPACT_YEARS: std::ops::Range<i16> = 1990..2100;

/// The order of the first two numbers in a date such as `01/02/2024`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DateOrder {
    DayFirst,
    MonthFirst,
}

/// Returns the nanoseconds since 1970. A time without a zone, or with an abbreviation such as `CET`, counts as UTC. A date alone is no
/// time, because all requests of a day would have the same.
pub fn nanoseconds(text: &str, order: DateOrder) -> Option<u128> {
    let time = match text.contains(':') {
        true => with_colons(text, order).or_else(|| text.parse().ok()),
        false => compact(text),
    };
    u128::try_from(time?.as_nanosecond()).ok()
}

fn with_colons(text: &str, order: DateOrder) -> Option<Timestamp> {
    // In the logs of web servers, a colon also follows the year: `31/Jan/2026:12:00:00`.
    let hour = text.match_indices(':').find_map(|(colon, _)| {
        let before = text.get(..colon)?;
        let start = before.trim_end_matches(is_digit).len();
        (1..=2).contains(&(colon - start)).then_some(start)
    })?;
    let (day, rest) = text.split_at(hour);
    let rest_start = rest.find(|letter| !is_digit(letter) && !":.,".contains(letter));
    let (clock, rest) = rest.split_at(rest_start.unwrap_or(rest.len()));
    let date = match day.trim().is_empty() {
        // `13:20.5` can be minutes and seconds.
        true if clock.matches(':').count() < 2 => return None,
        true => Date::new(1970, 1, 1).ok()?,
        false => date(day, order)?,
    };
    let rest = rest.trim_start();
    let half = rest.get(..2).map(str::to_ascii_lowercase);
    let (is_afternoon, zone) = match half.as_deref() {
        Some(half @ ("am" | "pm")) => (Some(half == "pm"), rest.get(2..)?),
        _ => (None, rest),
    };
    let local = date.to_datetime(time(clock, is_afternoon)?);
    offset(zone)?.to_timestamp(local).ok()
}

fn is_digit(letter: char) -> bool {
    letter.is_ascii_digit()
}

/// Returns the position in `names` of the one with which `word` begins.
fn named(word: &str, names: &[&str]) -> Option<usize> {
    let begin = word.get(..3)?;
    let mut names = names.iter();
    names.position(|name| name.eq_ignore_ascii_case(begin))
}

fn date(text: &str, order: DateOrder) -> Option<Date> {
    let text = text.trim_end_matches(['T', 't']);
    let fields = text.split(|letter: char| !letter.is_alphanumeric());
    let mut fields = fields.filter(|field| !field.is_empty() && named(field, &WEEKDAYS).is_none());
    let [first, second, third] = [fields.next()?, fields.next()?, fields.next()?];
    if fields.next().is_some() {
        return None;
    }
    let is_name = |field| named(field, &MONTHS).is_some();
    // No country writes the month first and separates it by a point.
    let is_day_first = order == DateOrder::DayFirst || text.contains('.') || is_name(second);
    let (year, month, day) = match first.len() {
        4 if !is_name(first) => (first, second, third),
        _ if is_day_first && !is_name(first) => (third, second, first),
        _ => (third, first, second),
    };
    let year = match year.len() {
        2 => 2000 + year.parse::<i16>().ok()?,
        _ => year.parse().ok()?,
    };
    let month = match named(month, &MONTHS) {
        Some(place) => place as i8 + 1,
        None => month.parse().ok()?,
    };
    Date::new(year, month, day.parse().ok()?).ok()
}

fn time(clock: &str, is_afternoon: Option<bool>) -> Option<Time> {
    let mut fields = clock.splitn(4, [':', '.', ',']);
    let mut next = || fields.next().unwrap_or("0");
    let [hour, minute, second] = [next(), next(), next()].map(|field| field.parse::<i8>().ok());
    let hour = match is_afternoon {
        Some(is_afternoon) => hour.filter(|hour| *hour <= 12)? % 12 + 12 * i8::from(is_afternoon),
        None => hour?,
    };
    Time::new(hour, minute?, second?, billionths(next())? as i32).ok()
}

/// Converts the digits after a decimal mark to billionths.
pub fn billionths(decimals: &str) -> Option<u32> {
    let digits = decimals.bytes().chain(std::iter::repeat(b'0')).take(9);
    let are_digits = decimals.bytes().all(|digit| digit.is_ascii_digit());
    are_digits.then(|| digits.fold(0, |sum, digit| sum * 10 + u32::from(digit - b'0')))
}

/// Reads a zone such as `Z`, `UTC`, `+0100`, `GMT+01:00` or `+0100 CET`.
fn offset(zone: &str) -> Option<Offset> {
    let zone = zone.trim_matches(|one: char| one.is_ascii_alphabetic() || " ()]".contains(one));
    let (sign, digits) = match zone.split_at_checked(1) {
        Some(("+", digits)) => (1, digits),
        Some(("-", digits)) => (-1, digits),
        _ => return zone.is_empty().then_some(Offset::UTC),
    };
    let parts = digits.split_once(':');
    let parts = parts.or_else(|| digits.split_at_checked(2).filter(|_| digits.len() == 4));
    let (hours, minutes) = parts.unwrap_or((digits, "0"));
    let [hours, minutes] = [hours, minutes].map(|part| part.parse::<u8>().ok().map(i32::from));
    Offset::from_seconds(sign * (hours? * 3600 + minutes? * 60)).ok()
}

/// Reads `yyyyMMddHHmmss` with any decimals, also with a `T` before the hour, a mark before the decimals, and a `Z`.
fn compact(text: &str) -> Option<Timestamp> {
    let (day, rest) = text.split_at_checked(8)?;
    let year = day.get(..4)?.parse().ok();
    let year = year.filter(|year| COMPACT_YEARS.contains(year))?;
    let rest = rest.strip_prefix(['T', '-', '_', ' ']).unwrap_or(rest);
    let (clock, decimals) = rest.trim_end_matches('Z').split_at_checked(6)?;
    let decimals = match decimals.strip_prefix(['.', ',']) {
        Some(decimals) => decimals,
        // With other lengths, the digits are more likely a count of ticks or nanoseconds.
        None => Some(decimals).filter(|decimals| decimals.len() % 3 == 0)?,
    };
    let two = |text: &str, start: usize| text.get(start..start + 2)?.parse::<i8>().ok();
    let date = Date::new(year, two(day, 4)?, two(day, 6)?).ok()?;
    let nanosecond = billionths(decimals)? as i32;
    let time = Time::new(two(clock, 0)?, two(clock, 2)?, two(clock, 4)?, nanosecond).ok()?;
    Offset::UTC.to_timestamp(date.to_datetime(time)).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `date -u -d @1700000000` prints this time.
    #[test]
    fn all_notations_give_the_same_time() {
        for text in [
            "2023-11-14T22:13:20Z",
            "2023-11-14 22:13:20 UTC",
            "2023-11-14 22:13:20 +0000",
            "2023-11-14 23:13:20+01",
            "2023-11-14 23:13:20.000 +0100 CET",
            "2023-11-14T17:13:20-05:00[America/New_York]",
            "2023/11/14 22:13:20,000",
            "11/14/2023 10:13:20 PM",
            "11/14/23, 10:13:20\u{202f}pm",
            "14.11.2023 22:13:20",
            "14 Nov 2023 22:13:20",
            "November 14, 2023 22:13:20",
            "Tue, 14 Nov 2023 22:13:20 GMT",
            "[14/Nov/2023:22:13:20 +0000]",
            "20231114221320",
            "20231114221320000",
            "20231114T221320Z",
        ] {
            let time = nanoseconds(text, DateOrder::MonthFirst);
            assert_eq!(time, Some(1_700_000_000_000_000_000), "{text}");
        }
    }

    #[test]
    fn twelve_is_the_first_hour_of_half_a_day() {
        let of = |text| nanoseconds(text, DateOrder::DayFirst).map(|ns| ns / 1_000_000);
        assert_eq!(of("02/01/1970 12:00:00.25 AM"), Some(86_400_250));
        assert_eq!(of("01/01/1970 12:00 PM"), Some(43_200_000));
    }

    #[test]
    fn other_texts_are_no_times() {
        for text in [
            "2023-11-14",
            "13:20.0",
            "user:1:2",
            "2023-02-30 10:00:00",
            "14/11/2023 22:13:20",
            "17000000000000000",
            "2023111422132000000",
        ] {
            assert_eq!(nanoseconds(text, DateOrder::MonthFirst), None, "{text}");
        }
    }
}
