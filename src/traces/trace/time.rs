//! Parses the times in a trace, which may be numbers in any unit, or dates.

use super::fault::{cell_text, shown};
use cachebench_model::plan::TimeNotation;
use cachebench_support::input::date::{self, DateOrder, billionths};
use cachebench_support::input::number::leading_digits;

const NS_PER_S: u128 = 1_000_000_000;
const NS_PER_DAY: u128 = 86_400 * NS_PER_S;

/// Parses the times of a trace. All times have the same notation as the first one.
#[derive(Debug, Default)]
pub(super) struct Times {
    /// Absent before the first time, and for dates whose order of day and month has not mattered yet.
    notation: Option<TimeNotation>,
    /// The first and the latest date in both orders of day and month, while both are possible.
    undecided: Option<[[u128; 2]; 2]>,
    since: SinceFirst,
    previous_ns: i128,
    /// The last cell. Mostly the next one is equal.
    last: Vec<u8>,
    /// Whether times of day without a date have jumped so far that the shorter way is over midnight.
    pub(super) may_pass_midnight: bool,
}

impl Times {
    /// Creates a parser for times in `notation`. If it is not given, it is guessed from the first time.
    pub(super) fn new(notation: Option<TimeNotation>) -> Self {
        Self {
            notation,
            ..Self::default()
        }
    }

    /// Parses the time in `cell`, and returns the nanoseconds between the first time of the trace and this time.
    #[inline(always)]
    pub(super) fn at(&mut self, cell: &[u8]) -> Result<u64, String> {
        if is_same(cell, &self.last) {
            return Ok(self.latest_ns());
        }
        let time_ns = self.parse(cell)?;
        self.since.at(time_ns)
    }

    /// Like [`at`](Self::at), for times in any order. A row without a time has that of the row before.
    #[inline(always)]
    pub(super) fn in_any_order(&mut self, cell: Option<&[u8]>) -> Result<i128, String> {
        if let Some(cell) = cell
            && !is_same(cell, &self.last)
        {
            let time_ns = self.parse(cell)?;
            let since_ns =
                time_ns.cast_signed() - self.since.first_ns.get_or_insert(time_ns).cast_signed();
            self.may_pass_midnight |= time_ns < NS_PER_DAY
                && since_ns.abs_diff(self.previous_ns) > NS_PER_DAY / 2
                && cell.contains(&b':');
            self.previous_ns = since_ns;
        }
        Ok(self.previous_ns)
    }

    fn parse(&mut self, cell: &[u8]) -> Result<u128, String> {
        let plain = self
            .notation
            .and_then(|notation| plain_number(cell, notation));
        let time_ns = match plain {
            Some(time_ns) => time_ns,
            None => self.parse_any(cell)?,
        };
        self.last.clear();
        self.last.extend_from_slice(cell);
        Ok(time_ns)
    }

    fn parse_any(&mut self, cell: &[u8]) -> Result<u128, String> {
        let text = cell_text(cell, "time")?;
        if self.notation.is_none()
            && self.undecided.is_none()
            && let Some((whole, _)) = number(text)
        {
            self.notation = Some(unit_of(whole).ok_or_else(|| {
                format!(
                    "the unit of the time {text} is unclear; {}",
                    write_unit("ms")
                )
            })?);
        }
        match self.notation {
            Some(notation) => in_notation(text, notation).ok_or_else(|| unreadable(cell)),
            None => self.date_in_either_order(text),
        }
    }

    /// Reads a date while the order of day and month is unknown. The order does not matter within one day.
    fn date_in_either_order(&mut self, text: &str) -> Result<u128, String> {
        const ORDERS: [TimeNotation; 2] = [TimeNotation::DayFirst, TimeNotation::MonthFirst];
        let times = ORDERS.map(|order| in_notation(text, order));
        let chosen = match (times, self.undecided) {
            ([None, None], _) => return Err(unreadable(text.as_bytes())),
            ([Some(_), None], _) => 0,
            ([None, Some(_)], _) => 1,
            ([Some(one), Some(other)], None) => {
                self.undecided = Some([[one, other]; 2]);
                return Ok(one);
            }
            ([Some(one), Some(other)], Some([first, [one_before, other_before]])) => {
                let steps = [one.abs_diff(one_before), other.abs_diff(other_before)];
                match steps.map(|step| step <= NS_PER_DAY) {
                    // At midnight, only one order continues without a gap of a month.
                    [true, false] => 0,
                    [false, true] => 1,
                    _ if steps[0] == steps[1] => {
                        self.undecided = Some([first, [one, other]]);
                        return Ok(one);
                    }
                    _ => return Err(unclear_order(text)),
                }
            }
        };
        self.notation = ORDERS.get(chosen).copied();
        if let Some([first, _]) = self.undecided {
            self.since.first_ns = first.get(chosen).copied();
        }
        let time = times.get(chosen).copied().flatten();
        time.ok_or_else(|| unreadable(text.as_bytes()))
    }

    /// Returns the time of the previous record in nanoseconds since the first one. It is used for a record without a
    /// time.
    #[inline]
    pub(super) fn latest_ns(&self) -> u64 {
        self.since.latest_ns
    }

    /// Says how the times so far were read, such as `in milliseconds`.
    pub(super) fn description(&self) -> &'static str {
        match self.notation {
            Some(TimeNotation::S) => "in seconds",
            Some(TimeNotation::Ms) => "in milliseconds",
            Some(TimeNotation::Us) => "in microseconds",
            Some(TimeNotation::Ns) => "in nanoseconds",
            Some(TimeNotation::Ticks) => "in units of 100 ns",
            Some(TimeNotation::Days) => "in days",
            Some(TimeNotation::DayFirst) => "as dates with the day first",
            Some(TimeNotation::MonthFirst) => "as dates with the month first",
            None => "as dates",
        }
    }
}

/// Servers with several threads may log requests slightly out of order. If a time is earlier by more than this, the trace is not sorted.
const DISORDER_MAX_NS: u128 = 10_000_000_000;

/// Converts the times of a trace to nanoseconds since the first record. A time that is slightly earlier than the previous one is
/// replaced by the previous one.
#[derive(Debug, Default)]
pub(super) struct SinceFirst {
    first_ns: Option<u128>,
    latest_ns: u64,
}

impl SinceFirst {
    #[inline]
    pub(super) fn at(&mut self, time_ns: u128) -> Result<u64, String> {
        let first_ns = *self.first_ns.get_or_insert(time_ns);
        let latest_ns = first_ns.saturating_add(u128::from(self.latest_ns));
        let back_ns = latest_ns.saturating_sub(time_ns);
        if back_ns > DISORDER_MAX_NS {
            let back_s = back_ns / 1_000_000_000;
            return Err(format!(
                "its time is {back_s} s before that of an earlier record; sort the trace by time, for example with `sort -n`"
            ));
        }
        let since_ns = u64::try_from(time_ns.saturating_sub(first_ns)).unwrap_or(u64::MAX);
        self.latest_ns = self.latest_ns.max(since_ns);
        Ok(self.latest_ns)
    }
}

/// Whether two cells are equal and not empty. Times of the usual lengths need no call.
#[inline(always)]
pub(super) fn is_same(one: &[u8], other: &[u8]) -> bool {
    one.len() == other.len()
        && match one.len() {
            0 => false,
            8..=16 => {
                one.first_chunk::<8>() == other.first_chunk()
                    && one.last_chunk::<8>() == other.last_chunk()
            }
            _ => one == other,
        }
}

/// The advice to give the notation of times, in a workload or on the command line.
pub(super) fn write_unit(word: &str) -> String {
    format!("write time_unit: {word} (or give --time-unit {word} with a trace)")
}

fn unclear_order(text: &str) -> String {
    format!(
        "the order of day and month in {} is unclear; {}, or month_first",
        shown(text.as_bytes()),
        write_unit("day_first")
    )
}

fn unreadable(cell: &[u8]) -> String {
    format!(
        "cannot read the time {}; all times must be numbers, or all must be dates with a time of day, such as 2026-01-31T12:00:00Z. \
         Check the column of the times and `time_unit`, or remove the row",
        shown(cell)
    )
}

/// Whether `text` is a number or a date with a time of day.
pub(super) fn is_time(text: &str) -> bool {
    instant(text).is_some()
}

/// Converts the time in `text` to a number that can be compared with the other times of the same trace.
pub(super) fn instant(text: &str) -> Option<u128> {
    let notations = [
        TimeNotation::S,
        TimeNotation::DayFirst,
        TimeNotation::MonthFirst,
    ];
    notations.into_iter().find_map(|one| in_notation(text, one))
}

/// Converts a time to nanoseconds with integer arithmetic, because a float would lose the microseconds of a Unix time.
pub(super) fn in_notation(text: &str, notation: TimeNotation) -> Option<u128> {
    let unit_ns = match notation {
        TimeNotation::DayFirst => return date::nanoseconds(text, DateOrder::DayFirst),
        TimeNotation::MonthFirst => return date::nanoseconds(text, DateOrder::MonthFirst),
        _ => decimals_of(notation).map_or(NS_PER_DAY, |decimals| 10_u128.pow(decimals)),
    };
    let (whole, billionths) = decimal(text)?;
    let time_ns = u128::from(whole) * unit_ns + u128::from(billionths) * unit_ns / NS_PER_S;
    Some(match notation {
        // Spreadsheets keep milliseconds; the rest is the error of the decimals.
        TimeNotation::Days => (time_ns + 500_000) / 1_000_000 * 1_000_000,
        _ => time_ns,
    })
}

/// The number of decimals at which a unit has whole nanoseconds.
fn decimals_of(notation: TimeNotation) -> Option<u32> {
    match notation {
        TimeNotation::S => Some(9),
        TimeNotation::Ms => Some(6),
        TimeNotation::Us => Some(3),
        TimeNotation::Ticks => Some(2),
        TimeNotation::Ns => Some(0),
        TimeNotation::Days | TimeNotation::DayFirst | TimeNotation::MonthFirst => None,
    }
}

/// Like [`in_notation`] for digits with at most a decimal point, and several times faster.
fn plain_number(cell: &[u8], notation: TimeNotation) -> Option<u128> {
    let decimals = decimals_of(notation).filter(|_| matches!(cell, [b'0'..=b'9', ..]))?;
    let (whole, fraction) = match leading_digits(cell) {
        (whole, fraction @ [] | [b'.', fraction @ ..]) => (whole, fraction),
        _ => return None,
    };
    let (part, []) = leading_digits(fraction) else {
        return None;
    };
    let part_ns = part * 10_u64.pow(decimals.checked_sub(fraction.len() as u32)?);
    Some(u128::from(whole) * u128::from(10_u64.pow(decimals)) + u128::from(part_ns))
}

pub(super) const EPOCH_S_1990: u64 = 631_152_000;
const EPOCH_S_2100: u64 = 4_102_444_800;
/// Number of ticks of 100 ns from 1601, where Windows starts counting, to 1970. The next constant counts from the year
/// 1, where .NET starts.
const WINDOWS_TICKS: u64 = 116_444_736_000_000_000;
const NET_TICKS: u64 = 621_355_968_000_000_000;
const TICKS_PER_S: u64 = 10_000_000;
/// The number ranges of .NET ticks and of Unix times in nanoseconds are close to each other. So .NET ticks are
/// recognized only up to the year 2040, and nanoseconds only from the year 1992 on.
const EPOCH_S_2040: u64 = 2_208_988_800;
const EPOCH_S_1992: u64 = 694_224_000;

/// Returns the unit in which the number `time` is a date between 1990 and 2100. Smaller numbers count as seconds since
/// the start of the trace.
pub(super) fn unit_of(time: u64) -> Option<TimeNotation> {
    let epoch = |per_s: u64, from_s: u64| from_s * per_s..=EPOCH_S_2100 * per_s;
    let ticks =
        |from: u64, to_s: u64| from + EPOCH_S_1990 * TICKS_PER_S..=from + to_s * TICKS_PER_S;
    let is_ticks = epoch(TICKS_PER_S, EPOCH_S_1990).contains(&time)
        || ticks(WINDOWS_TICKS, EPOCH_S_2100).contains(&time)
        || ticks(NET_TICKS, EPOCH_S_2040).contains(&time);
    match time {
        0..=EPOCH_S_2100 => Some(TimeNotation::S),
        _ if epoch(1_000, EPOCH_S_1990).contains(&time) => Some(TimeNotation::Ms),
        _ if epoch(1_000_000, EPOCH_S_1990).contains(&time) => Some(TimeNotation::Us),
        _ if is_ticks => Some(TimeNotation::Ticks),
        _ if epoch(1_000_000_000, EPOCH_S_1992).contains(&time) => Some(TimeNotation::Ns),
        _ => None,
    }
}

/// Parses a [`decimal`] number, unless its digits are a date such as `20231114221320`.
pub(super) fn number(text: &str) -> Option<(u64, u32)> {
    decimal(text).filter(|_| date::nanoseconds(text, DateOrder::DayFirst).is_none())
}

/// Parses a decimal number, which may have an exponent. Returns its integer part and its fraction in billionths.
fn decimal(text: &str) -> Option<(u64, u32)> {
    let (whole, fraction) = text.split_once(['.', ',']).unwrap_or((text, ""));
    let plain = || Some((whole.parse().ok()?, billionths(fraction)?));
    if whole.starts_with('+') {
        return None;
    }
    plain().or_else(|| with_exponent(text))
}

/// Parses a number such as `5e-05` by moving its decimal mark, which keeps all digits.
#[cold]
fn with_exponent(text: &str) -> Option<(u64, u32)> {
    let (mantissa, exponent) = text.split_once(['e', 'E'])?;
    let exponent = exponent.parse::<i8>().ok()?;
    let (whole, fraction) = mantissa.split_once(['.', ',']).unwrap_or((mantissa, ""));
    whole.parse::<u64>().ok()?;
    let zeros = "0".repeat(usize::from(exponent.unsigned_abs()));
    let digits = format!("0{zeros}{whole}{fraction}{zeros}");
    let mark = (1 + zeros.len() + whole.len()).checked_add_signed(exponent.into())?;
    let (whole, fraction) = digits.split_at_checked(mark)?;
    Some((whole.parse().ok()?, billionths(fraction)?))
}

/// Parses a decimal number of seconds and returns nanoseconds.
pub(super) fn seconds_to_ns(text: &str) -> Option<u128> {
    in_notation(text, TimeNotation::S)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn gap_ns(first: &str, second: &str) -> Option<u64> {
        let mut times = Times::new(None);
        times.at(first.as_bytes()).ok()?;
        times.at(second.as_bytes()).ok()
    }

    /// Each pair of times differs by a quarter of a second. There is one pair for every unit of time that is used in
    /// published traces.
    #[test]
    fn the_unit_of_times_is_detected_from_the_first() {
        for (first, second) in [
            ("1700000000", "1700000000.25"),
            ("1700000000000", "1700000000250"),
            ("1700000000000000", "1700000000250000"),
            ("1700000000000000000", "1700000000250000000"),
            // A time of MSR Cambridge, in the year 2007, is counted in units of 100 ns since 1601.
            ("128166372003061629", "128166372005561629"),
            // A `DateTime.Ticks` value of .NET is counted in units of 100 ns since the year 1.
            ("638355968000000000", "638355968002500000"),
            ("2026-01-31T12:00:00Z", "2026-01-31T12:00:00.25Z"),
            ("2026-01-31 12:00:00", "2026-01-31 12:00:00.250"),
            ("2026-01-31T12:00:00+01:00", "2026-01-31T11:00:00.25+00:00"),
            ("0", "0.25"),
            ("17,5", "17,75"),
            ("5e-05", "2.5005E-1"),
            ("1.7e+09", "1700000000.25"),
            ("20231114221359900", "20231114221400150"),
            // Within a day, the order of day and month does not matter. At midnight, only one order leaves no gap.
            ("01/02/2024 12:00:00", "01/02/2024 12:00:00.25"),
            ("01/02/2024 23:59:59.9", "02/02/2024 00:00:00.15"),
            ("01/02/2024 23:59:59.9", "01/03/2024 00:00:00.15"),
            ("1/12/2024 11:59:59.9 PM", "1/13/2024 12:00:00.15 AM"),
        ] {
            assert_eq!(gap_ns(first, second), Some(250_000_000), "{first}");
        }
    }

    #[test]
    fn invalid_times_are_reported() {
        for wrong in ["", "-1", "e3", "1.x", "99999999999999", "2026-01-31", "+5"] {
            assert_eq!(gap_ns(wrong, wrong), None, "{wrong}");
        }
        assert_eq!(
            gap_ns("5", "2026-01-31T12:00:00Z"),
            None,
            "one unit for all"
        );
        let mut told = Times::new(Some(TimeNotation::Ms));
        assert_eq!([told.at(b"5"), told.at(b"7.5")], [Ok(0), Ok(2_500_000)]);
    }

    #[test]
    fn an_unclear_order_of_day_and_month_needs_the_setting() {
        let dates = ["01/02/2024 12:00:00", "03/02/2024 12:00:00"];
        let second = |notation| {
            let mut times = Times::new(notation);
            let [_, second] = dates.map(|date| times.at(date.as_bytes()));
            second.map(|ns| u128::from(ns) / NS_PER_DAY)
        };
        assert!(second(None).unwrap_err().contains("time_unit: day_first"));
        assert_eq!(second(Some(TimeNotation::DayFirst)), Ok(2));
        assert_eq!(second(Some(TimeNotation::MonthFirst)), Ok(60));
    }

    #[test]
    fn decimal_seconds_keep_their_nanoseconds() {
        assert_eq!(
            seconds_to_ns("1339518083.107412"),
            Some(1_339_518_083_107_412_000)
        );
        assert_eq!(seconds_to_ns("0.1234567891"), Some(123_456_789));
    }

    #[test]
    fn the_short_way_reads_numbers_like_the_general_one() {
        use TimeNotation::{Ms, Ns, S, Ticks, Us};
        for notation in [S, Ms, Us, Ticks, Ns] {
            let mut times = Times::new(Some(notation));
            for text in "0 7. 7.5 7.5 .5 1700000000.05 1700000000.06 1.0000000019 9999999999999999999 18446744073709551616 1,5 1e3 1.x".split(' ') {
assert_eq!(times.parse(text.as_bytes()).ok(), in_notation(text, notation), "{text}");
}
        }
    }
}
