//! Formats numbers for readers: with units, three significant digits and thousands separators.

pub use cachebench_support::words::count;

/// Formats a number with three significant digits: `850`, `12.3k`, `5M`.
#[must_use]
pub fn short(value: f64) -> String {
    let (scaled, suffix) = scale(value, 1000.0, &["", "k", "M", "G", "T"]);
    format!("{}{suffix}", three_digits(scaled))
}

/// Formats bytes: `123 B`, `1.25 MiB`.
#[must_use]
pub fn bytes(value: f64) -> String {
    let (scaled, suffix) = scale(value, 1024.0, &["B", "KiB", "MiB", "GiB", "TiB"]);
    format!("{} {suffix}", three_digits(scaled))
}

/// Formats an estimated count with two significant digits: `0.26`, `85`, `2,900`, `42k`.
#[must_use]
pub fn estimated_count(value: f64) -> String {
    if (1e-6..10.0).contains(&value) {
        let scale = 10_f64.powf(1.0 - value.log10().floor());
        return ((value * scale).round() / scale).to_string();
    }
    let power = 10_f64.powf((value.abs().log10().floor() - 1.0).max(0.0));
    let rounded = (value / power).round() * power;
    if rounded < 10_000.0 {
        count(rounded.max(0.0) as u64)
    } else {
        short(rounded)
    }
}

/// Joins the ends of a range that are formatted already. Equal ends are one figure.
#[must_use]
pub fn range(low: &str, high: &str) -> String {
    if low == high {
        low.to_owned()
    } else {
        format!("{low} to {high}")
    }
}

/// Formats a limit that a user has given, with all its digits: `0.257`, `165`, `2,950`, `42k`.
pub fn limit(value: f64) -> String {
    match value {
        ..1000.0 => (value as f32).to_string(),
        10_000.0..1e6 if value % 1000.0 == 0.0 => short(value),
        _ => count(value.round() as u64),
    }
}

/// Formats seconds: `85.3 µs`, `1.2 ms`, `3.4 s`, `2 min 5 s`, `2 h 12 min`. An infinite time, such as that of a lost delivery, is `never`.
#[must_use]
pub fn seconds(value: f64) -> String {
    if value == f64::INFINITY {
        return "never".to_owned();
    }
    if value >= 60.0 {
        let (parts, unit, part) = if value >= 7200.0 {
            (value / 60.0, "h", "min")
        } else {
            (value, "min", "s")
        };
        let whole = parts.round() as u64;
        return match whole % 60 {
            0 => format!("{} {unit}", whole / 60),
            rest => format!("{} {unit} {rest} {part}", whole / 60),
        };
    }
    let (scaled, unit) = match value.abs() {
        0.0 => (0.0, "s"),
        small if small < 0.999_5e-6 => (value * 1e9, "ns"),
        small if small < 0.999_5e-3 => (value * 1e6, "µs"),
        small if small < 0.999_5 => (value * 1e3, "ms"),
        _ => (value, "s"),
    };
    format!("{} {unit}", three_digits(scaled))
}

/// Like [`seconds`], for times such as TTLs that can last hours or days: `45 s`, `5 min`, `1.5 h`, `14 d`.
pub fn long_seconds(value: f64) -> String {
    let units = [(86_400.0, "d"), (3600.0, "h"), (60.0, "min")];
    // 70 s is easier to read than 1.17 min.
    let fits = |(unit, _): &(f64, &str)| {
        value >= *unit * 3.0 || value >= *unit && value % (unit / 2.0) == 0.0
    };
    match units.into_iter().find(fits) {
        Some((unit, name)) => format!("{} {name}", three_digits(value / unit)),
        None if value >= 60.0 => format!("{} s", three_digits(value)),
        None => seconds(value),
    }
}

/// Formats a ratio from 0 to 1 in percent: `68.3%`. Only the exact ratios 0 and 1 are shown as `0%` and `100%`.
#[must_use]
pub fn percent(share: f64) -> String {
    let percent = share * 100.0;
    if percent > 0.0 && percent < 0.1 {
        "<0.1%".to_owned()
    } else if percent > 99.9 && percent < 100.0 {
        ">99.9%".to_owned()
    } else {
        format!("{}%", trim(format!("{percent:.1}")))
    }
}

/// Formats a relative change: `+4.2%`, `−12%`, `±0%`.
#[must_use]
pub fn change(share: f64) -> String {
    let percent = three_digits((share.abs() * 1000.0).round() / 10.0);
    let sign = match percent.as_str() {
        "0" => "±",
        _ if share < 0.0 => "−",
        _ => "+",
    };
    format!("{sign}{percent}%")
}

/// Joins items as `a`, `a and b` or `a, b and c`. Of more than `most`, only the first two are named.
pub fn list(items: &[impl AsRef<str>], most: usize) -> String {
    let items: Vec<&str> = items.iter().map(AsRef::as_ref).collect();
    match items.as_slice() {
        [] => String::new(),
        [only] => (*only).to_owned(),
        [first, second, rest @ ..] if items.len() > most => {
            format!("{first}, {second} and {} others", rest.len())
        }
        [before @ .., last] => format!("{} and {last}", before.join(", ")),
    }
}

fn scale<'a>(value: f64, base: f64, units: &[&'a str]) -> (f64, &'a str) {
    let mut scaled = value;
    let mut units = units.iter();
    let mut unit = units.next().copied().unwrap_or_default();
    // Three significant digits turn 999.5 into 1000, so 999.5 already gets the next unit.
    while scaled.abs() >= base * 0.999_5 {
        let Some(next) = units.next() else { break };
        (scaled, unit) = (scaled / base, next);
    }
    (scaled, unit)
}

/// Formats a number with three significant digits and without trailing zeros: `12.3`, `5`, `0.04`.
fn three_digits(value: f64) -> String {
    if value == 0.0 || !value.is_finite() {
        return if value == 0.0 {
            "0".to_owned()
        } else {
            "?".to_owned()
        };
    }
    let before = value.abs().log10().floor() as i32 + 1;
    let places = usize::try_from((3 - before).clamp(0, 9)).unwrap_or_default();
    trim(format!("{value:.places$}"))
}

fn trim(text: String) -> String {
    if !text.contains('.') {
        return text;
    }
    text.trim_end_matches('0').trim_end_matches('.').to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_and_sizes() {
        assert_eq!(
            ["0", "999", "1,000", "12,345,678"],
            [0, 999, 1000, 12_345_678]
                .map(count)
                .each_ref()
                .map(String::as_str)
        );
        assert_eq!(
            [
                short(0.0),
                short(999.0),
                short(999.9),
                short(12_345.0),
                short(5e6)
            ],
            ["0", "999", "1k", "12.3k", "5M"]
        );
        assert_eq!(
            [bytes(0.0), bytes(1023.9), bytes(1_310_720.0)],
            ["0 B", "1 KiB", "1.25 MiB"]
        );
    }

    #[test]
    fn estimates_have_two_digits() {
        assert_eq!(
            [0.0, 84.7, 2898.0, 9960.0, 42_345.0, 1_234_567.0].map(estimated_count),
            ["0", "85", "2,900", "10k", "42k", "1.2M"]
        );
    }

    #[test]
    fn times() {
        assert_eq!(
            [
                seconds(85.3e-6),
                seconds(0.999_9e-3),
                seconds(1.2),
                seconds(125.0)
            ],
            ["85.3 µs", "1 ms", "1.2 s", "2 min 5 s"]
        );
        assert_eq!(
            [seconds(0.0), seconds(15e-9), seconds(120.0)],
            ["0 s", "15 ns", "2 min"]
        );
        assert_eq!(
            [7199.0, 7200.0, 7936.0].map(seconds),
            ["119 min 59 s", "2 h", "2 h 12 min"]
        );
    }

    #[test]
    fn shares_round_to_all_or_none_only_when_they_are() {
        assert_eq!(
            [
                percent(0.0),
                percent(0.0001),
                percent(0.683),
                percent(0.9999),
                percent(1.0)
            ],
            ["0%", "<0.1%", "68.3%", ">99.9%", "100%"]
        );
        assert_eq!(percent(0.5), "50%");
    }

    #[test]
    fn changes_have_a_sign() {
        assert_eq!(
            [change(0.042), change(-0.12), change(0.000_4), change(1.5)],
            ["+4.2%", "−12%", "±0%", "+150%"]
        );
    }

    #[test]
    fn nothing_is_printed_that_is_no_number() {
        assert_eq!([short(f64::NAN), bytes(f64::INFINITY)], ["?", "? TiB"]);
    }
}
