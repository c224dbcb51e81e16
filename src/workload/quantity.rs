//! The quantities of workload files: `10k`, `2mb`, `1200ms`, `50k/s`, `95%`, `0..5000`, names and texts.
//!
//! All commands and options read numbers with units here. Each type parses the text of a YAML scalar and has a JSON schema.
//! Counts, sizes and durations are computed with integers. A count or a duration that would have to be rounded, such as
//! `1.0005k`, is an error.

use std::ops::Range;
use std::time::Duration;

use serde_json::{Value, json};

use super::from_yaml::{FromText, FromYaml, Quantity, from_text};
use super::json_schema::{Definitions, join};
use super::problem::ProblemList;
use super::yaml::Node;
use cachebench_model::limits;
use cachebench_model::plan::{Capacity, SLOTS, Speed, Template, Threads};
use cachebench_support::input::number::{Decimal, Numeral};
use cachebench_support::input::units::{SECOND_NS, bytes_in, multiple, nanoseconds_in};
use cachebench_support::words;

/// The error message for a text that is not a valid `T`, such as a duration.
fn invalid<T: FromText>(text: &str) -> String {
    format!("`{text}` is not {}", T::EXPECTED)
}

/// Implements [`FromYaml`] for a type with [`FromText`]. The arguments are its name and its description in the JSON
/// schema, and the schema itself.
macro_rules! scalar {
    ($type:ty, $name:literal, $description:literal, $schema:tt) => {
        impl FromYaml for $type {
            const NAME: &'static str = $name;

            fn from_yaml(node: &Node, problems: &ProblemList) -> Option<Self> {
                from_text(node, Self::EXPECTED, problems)
            }

            fn schema(_: &mut Definitions) -> Value {
                join([json!($schema), json!({ "description": $description })])
            }
        }
    };
}

pub(super) use scalar;

/// A pattern for the JSON schema: a number, followed by `$unit`.
macro_rules! pattern {
    ($unit:literal) => {
        concat!("^[+.]?[0-9][0-9_.,' ]*([eE][+-]?[0-9]+)? *", $unit, "$")
    };
}

/// The pattern of a duration in the JSON schema. It does not list the units, which have many spellings.
pub(super) const DURATION_PATTERN: &str = pattern!("[a-zA-Zµμ][a-zA-Zµμ0-9. ]*");

/// Splits a quantity such as `12.5 kb`, which is a `T`, into its number and its unit.
fn split<T: FromText>(text: &str) -> Result<(Numeral<'_>, &str), String> {
    Numeral::split(text).ok_or_else(|| invalid::<T>(text))
}

/// The value of `number`, which stands before `unit` in `text`. For `counts`, see [`Numeral::typed`].
fn value<T: FromText>(
    text: &str,
    (number, unit): (Numeral<'_>, &str),
    counts: bool,
) -> Result<Decimal, String> {
    let value = number.typed(counts);
    let value = value.map_err(|unclear| unclear.message(text, unit))?;
    value.ok_or_else(|| invalid::<T>(text))
}

/// A count such as `5000`, `10k` or `1M`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Count(pub(super) u64);

impl FromText for Count {
    const EXPECTED: &'static str = "a count such as 5000, 10k or 1M";

    fn from_text(text: &str) -> Result<Self, String> {
        let (number, unit) = split::<Self>(text)?;
        if let Some(number) = text.strip_suffix('m').filter(|_| unit == "m") {
            return Err(format!(
                "`{text}` is a time; for millions write {}M",
                number.trim_end()
            ));
        }
        let scale = multiple(unit).ok_or_else(|| invalid::<Self>(text))?;
        let count = value::<Self>(text, (number, unit), scale == 1)?.times(scale);
        count.map(Self).ok_or_else(|| invalid::<Self>(text))
    }
}

impl Quantity for Count {
    type Number = u64;

    fn number(&self) -> u64 {
        self.0
    }

    fn shown(number: &u64) -> String {
        number.to_string()
    }
}

scalar!(Count, "count", "A count: `5000`, `10k` (10,000), `1M` (1,000,000).", {
    "anyOf": [{ "type": "integer", "minimum": 0 }, { "type": "string", "pattern": pattern!("[kKMG]?") }]
});

/// A size in bytes, such as `2mb`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Size(pub(super) u64);

impl FromText for Size {
    const EXPECTED: &'static str = "a size such as 100b, 2mb or 1gib";

    fn from_text(text: &str) -> Result<Self, String> {
        let (number, unit) = split::<Self>(text)?;
        let scale = bytes_in(unit).ok_or_else(|| invalid::<Self>(text))?;
        let number = value::<Self>(text, (number, unit), scale == 1)?;
        // Sizes such as `6.38 GB` are rounded already, and rarely a whole number of bytes.
        let size = match scale {
            1 => number.times(scale),
            _ => number.rounded_times(scale),
        };
        size.map(Self).ok_or_else(|| invalid::<Self>(text))
    }
}

impl Quantity for Size {
    type Number = u64;

    fn number(&self) -> u64 {
        self.0
    }

    fn shown(number: &u64) -> String {
        words::bytes(*number)
    }
}

scalar!(Size, "size", "A size: `100b`, `1k` (1,000), `1kb`, `1 KiB` or `1Ki` (1,024), `2mb`, `1gb`. A unit that Redis knows means the same here.", {
    "anyOf": [
        { "type": "integer", "minimum": 0 },
        { "type": "string", "pattern": pattern!("([bB](ytes?)?|[kKmMgGtT][iI]?[bB]?)?") }
    ]
});

impl FromText for Duration {
    const EXPECTED: &'static str = "a duration such as 500us, 1200ms, 30s, 5m or 1h";

    /// Reads one number with its unit, or several with ever smaller units, as in k6's `1h30m`.
    fn from_text(text: &str) -> Result<Self, String> {
        if let (number, "") = split::<Self>(text)? {
            return match value::<Self>(text, (number, ""), false)?.float() {
                Some(0.0) => Ok(Self::ZERO),
                Some(number) => Err(format!("`{text}` has no unit; for seconds write {number}s")),
                None => Err(invalid::<Self>(text)),
            };
        }
        let wrong = || invalid::<Self>(text);
        let (mut rest, mut total, mut larger) = (text, 0_u64, u64::MAX);
        while !rest.is_empty() {
            let (number, after) = Numeral::split(rest).ok_or_else(wrong)?;
            let end = after.find(|letter: char| !letter.is_alphabetic());
            let (unit, after) = after.split_at(end.unwrap_or(after.len()));
            let scale = nanoseconds_in(unit).filter(|scale| *scale < larger);
            let scale = scale.ok_or_else(wrong)?;
            let part = value::<Self>(text, (number, unit), false)?.times(scale);
            let sum = part.and_then(|part| total.checked_add(part));
            (rest, total, larger) = (after.trim_start(), sum.ok_or_else(wrong)?, scale);
        }
        Ok(Self::from_nanos(total))
    }
}

/// Parses a count such as `5000`, `10k` or `1e6`.
///
/// # Errors
///
/// A message for the user when the text is not a count.
pub fn count(text: &str) -> Result<u64, String> {
    Count::from_text(text).map(|count| count.0)
}

/// Parses a number that can have decimals and a multiple, such as `0.068`, `1,234.50` or `100k`.
///
/// # Errors
///
/// A message for the user when the text is not such a number.
pub fn number(text: &str) -> Result<f64, String> {
    let (number, unit) = split::<Number>(text)?;
    let number = value::<Number>(text, (number, unit), false)?.float();
    let number = number.zip(multiple(unit));
    let number = number.map(|(number, scale)| number * scale as f64);
    let number = number.filter(|number| number.is_finite());
    number.ok_or_else(|| invalid::<Number>(text))
}

/// Parses a factor such as `6x` or `1.5`.
pub fn factor(text: &str) -> Option<f64> {
    decimal(text.strip_suffix(TIMES).unwrap_or(text))
}

/// The signs after a factor.
const TIMES: [char; 3] = ['x', 'X', '×'];

/// Parses the size of a cache: a count such as `14000` or `10k` is a number of keys, and a size such as `512mb` is in bytes.
///
/// # Errors
///
/// A message for the user when the text is neither.
pub fn capacity(text: &str) -> Result<Capacity, String> {
    if let Ok(Count(keys)) = Count::from_text(text) {
        return match keys {
            0 => Err("a cache must hold at least one key; write for example 14000".to_owned()),
            _ => Ok(Capacity::Keys(keys)),
        };
    }
    let sizes = |_| {
        format!(
            "`{text}` is not a size; write a number of keys such as 14000 or 10k, or bytes such as 512mb"
        )
    };
    bytes(text).map(Capacity::Bytes).map_err(sizes)
}

/// Parses a share above 0 and up to 1, such as `1%` or `0.01`.
///
/// # Errors
///
/// A message for the user when the text is not such a share.
pub fn share(text: &str) -> Result<f64, String> {
    let share = Fraction::from_text(text)?.0;
    let is_valid = share > 0.0 && share <= 1.0;
    is_valid
        .then_some(share)
        .ok_or_else(|| format!("`{text}` is not above 0% and at most 100%; write for example 1%"))
}

/// Parses a rate such as `500/s` or `50k/s`, and returns the number per second.
///
/// # Errors
///
/// A message for the user when the text is not a rate.
pub fn rate(text: &str) -> Result<f64, String> {
    PerSecond::from_text(text).map(|rate| rate.0)
}

/// Parses a size such as `512mb`, and returns the number of bytes.
///
/// # Errors
///
/// A message for the user when the text is not a size.
pub fn bytes(text: &str) -> Result<u64, String> {
    Size::from_text(text).map(|size| size.0)
}

/// Parses a duration such as `90s` or `10m`, of at most 30 days.
///
/// # Errors
///
/// A message for the user when the text is not a duration, or too long.
pub fn duration(text: &str) -> Result<Duration, String> {
    Duration::from_text(text).and_then(within_limits)
}

/// Checks that a duration does not exceed the maximum of 30 days.
pub(super) fn within_limits(time: Duration) -> Result<Duration, String> {
    if time > limits::DURATION {
        let time = words::time(time);
        return Err(format!("{time} is too long; write at most 30d"));
    }
    Ok(time)
}

impl FromYaml for Duration {
    const NAME: &'static str = "duration";

    fn from_yaml(node: &Node, problems: &ProblemList) -> Option<Self> {
        let time = from_text(node, Self::EXPECTED, problems)?;
        let time = within_limits(time).map_err(|message| problems.report(node.span, message));
        time.ok()
    }

    fn schema(_: &mut Definitions) -> Value {
        json!({
            "description": "A duration: `500us`, `1200ms`, `30s`, `5m`, `1h`.",
            "anyOf": [{ "const": 0 }, { "type": "string", "pattern": DURATION_PATTERN }]
        })
    }
}

/// A duration that is longer than zero, such as a timeout or the length of a phase.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct PositiveDuration(pub(super) Duration);

impl FromText for PositiveDuration {
    const EXPECTED: &'static str = Duration::EXPECTED;

    fn from_text(text: &str) -> Result<Self, String> {
        match within_limits(Duration::from_text(text)?)? {
            Duration::ZERO => Err(format!(
                "`{text}` is too short; write a time above zero, such as 5s"
            )),
            time => Ok(Self(time)),
        }
    }
}

scalar!(PositiveDuration, "positive_duration", "A duration above zero: `500us`, `1200ms`, `30s`, `5m`, `1h`.", {
    "type": "string", "pattern": DURATION_PATTERN
});

/// A rate in requests per second, such as `50k/s`.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub(super) struct PerSecond(pub(super) f64);

impl FromText for PerSecond {
    const EXPECTED: &'static str = "a rate such as 500/s or 50k/s";

    fn from_text(text: &str) -> Result<Self, String> {
        match per_second(text)? {
            rate if rate > limits::RATE => Err(format!(
                "a rate of {rate}/s is too high; write at most {}/s",
                limits::RATE
            )),
            rate if rate > 0.0 => Ok(Self(rate)),
            _ => Err("a rate must be above 0/s; write one such as 100/s, or rate: closed for a phase without a rate".to_owned()),
        }
    }
}

/// The word `as_configured`: the memory limit of the server is not changed.
#[derive(Debug, Clone)]
pub(super) struct AsConfigured;

impl FromText for AsConfigured {
    const EXPECTED: &'static str =
        "a capacity such as { bytes: 2mb } or { keys: 6000 }, or as_configured";

    fn from_text(text: &str) -> Result<Self, String> {
        match text {
            "as_configured" => Ok(Self),
            _ => Err(invalid::<Self>(text)),
        }
    }
}

scalar!(AsConfigured, "as_configured", "The `maxmemory` of the server is not changed.", { "const": "as_configured" });

/// The words for what a rate counts, as in `50k req/s`.
const REQUESTS: [&str; 5] = ["requests", "reqs", "req", "ops", "r"];

/// Parses a rate such as `50k/s`, `600/min` or `500 rps`, without the limits of a phase's rate. `0.25/s` is one request every
/// four seconds.
pub(super) fn per_second(text: &str) -> Result<f64, String> {
    if text == "closed" {
        return Err("`closed` can only be the whole rate of a phase, as in rate: closed; write a rate such as 50k/s here".to_owned());
    }
    let (number, unit) = split::<PerSecond>(text)?;
    if multiple(unit).is_some() {
        return Err(format!("`{text}` has no unit; write {text}/s"));
    }
    let (letter, per) = match unit.split_at_checked(1) {
        Some((letter, per)) if multiple(letter).is_some() => (letter, per),
        _ => ("", unit),
    };
    let nanoseconds = match per.trim_start().to_ascii_lowercase().as_str() {
        "rps" | "qps" => Some(SECOND_NS),
        per => {
            let parts = per.split_once('/').or_else(|| per.split_once("per "));
            let parts = parts.map(|(what, time)| (what.trim(), time.trim()));
            let parts = parts.filter(|(what, _)| what.is_empty() || REQUESTS.contains(what));
            parts.and_then(|(_, time)| nanoseconds_in(time))
        }
    };
    let number = value::<PerSecond>(text, (number, unit), letter.is_empty())?;
    let thousandths = multiple(letter).and_then(|scale| number.rounded_times(scale * 1000));
    let (thousandths, nanoseconds) = thousandths
        .zip(nanoseconds)
        .ok_or_else(|| invalid::<PerSecond>(text))?;
    Ok(thousandths as f64 / 1000.0 / (nanoseconds as f64 / SECOND_NS as f64))
}

scalar!(PerSecond, "rate", "Requests per second over all clients: `500/s`, `50k/s`.", {
    "type": "string", "pattern": pattern!("[a-zA-Z ]*(/ *[a-zA-Z]+|per [a-z]+|[rqRQ][pP][sS])")
});

impl FromText for Threads {
    const EXPECTED: &'static str = "a number of threads such as 2, or auto";

    fn from_text(text: &str) -> Result<Self, String> {
        match (text.to_ascii_lowercase().as_str(), Count::from_text(text)) {
            ("auto", _) => Ok(Self::Auto),
            (_, Ok(Count(count))) if (1..=limits::THREADS).contains(&count) => {
                Ok(Self::Fixed(count as u32))
            }
            (_, Ok(Count(count))) => Err(format!(
                "`threads` is {count}; it must be from 1 to {}, or auto",
                limits::THREADS
            )),
            _ => Err(invalid::<Self>(text)),
        }
    }
}

scalar!(Threads, "threads", "A number of threads. `auto` chooses one for this machine.", {
    "anyOf": [{ "const": "auto" }, { "type": "integer", "minimum": 1 }]
});

impl FromText for Speed {
    const EXPECTED: &'static str = "a speed such as 10x, as_recorded or as_fast_as_possible";

    fn from_text(text: &str) -> Result<Self, String> {
        match text.to_ascii_lowercase().as_str() {
            "as_recorded" => Ok(Self::Times(1.0)),
            "as_fast_as_possible" => Ok(Self::Unpaced),
            other => match other.strip_suffix(TIMES).and_then(decimal) {
                Some(times) if limits::SPEED.contains(&times) => Ok(Self::Times(times)),
                Some(times) => {
                    let (least, most) = limits::SPEED.into_inner();
                    Err(format!(
                        "the speed {times}x is out of range; it must be from {least}x to {most}x"
                    ))
                }
                None => Err(invalid::<Self>(text)),
            },
        }
    }
}

scalar!(Speed, "speed", "How fast a trace is replayed: `as_recorded`, faster by a factor (`10x`), or `as_fast_as_possible`.", {
    "anyOf": [{ "enum": ["as_recorded", "as_fast_as_possible"] }, { "type": "string", "pattern": pattern!("[xX×]") }]
});

/// A share from 0 to 1, such as `95%`.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub(super) struct Fraction(pub(super) f64);

impl FromText for Fraction {
    const EXPECTED: &'static str = "a share such as 95% or 0.95";

    fn from_text(text: &str) -> Result<Self, String> {
        match percentage(text) {
            Some(share) if share <= 1.0 => Ok(Self(share)),
            Some(_) => Err(format!(
                "`{text}` is more than 100%; write {}",
                Self::EXPECTED
            )),
            None => Err(invalid::<Self>(text)),
        }
    }
}

scalar!(Fraction, "share", "A share: `95%` or `0.95`.", {
    "anyOf": [{ "type": "number", "minimum": 0, "maximum": 1 }, { "type": "string", "pattern": pattern!("%?") }]
});

/// A weight, which says how often an item, such as a key space, is chosen relative to the other items of a list.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub(super) struct Weight(pub(super) f64);

/// Parses a percentage or a decimal number, such as `95%` or `0.95`.
fn percentage(text: &str) -> Option<f64> {
    match text.strip_suffix('%') {
        Some(percent) => decimal(percent).map(|percent| percent / 100.0),
        None => decimal(text),
    }
}

impl FromText for Weight {
    const EXPECTED: &'static str = "a weight such as 30% or 12";

    fn from_text(text: &str) -> Result<Self, String> {
        percentage(text)
            .map(Self)
            .ok_or_else(|| invalid::<Self>(text))
    }
}

scalar!(Weight, "weight", "How often something is chosen, relative to the weights of the others: `30%` or `12`.", {
    "anyOf": [{ "type": "number", "minimum": 0 }, { "type": "string", "pattern": pattern!("%?") }]
});

/// The share of an operation, such as `95%` or `0.95`, or its weight, such as `19`. The numbers of the other operations decide.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub(super) struct ShareOrWeight {
    pub(super) number: f64,
    pub(super) is_percentage: bool,
}

impl FromText for ShareOrWeight {
    const EXPECTED: &'static str = "a share such as 95% or 0.95, or a weight such as 19";

    fn from_text(text: &str) -> Result<Self, String> {
        let is_percentage = text.ends_with('%');
        let number = match is_percentage {
            true => Fraction::from_text(text)?.0,
            false => decimal(text)
                .filter(|weight| *weight <= limits::REQUESTS as f64)
                .ok_or_else(|| invalid::<Self>(text))?,
        };
        Ok(Self {
            number,
            is_percentage,
        })
    }
}

scalar!(ShareOrWeight, "share_or_weight", "A share (`95%`, `0.95`), or a weight relative to those of the other operations (`19`).", {
    "anyOf": [{ "type": "number", "minimum": 0 }, { "type": "string", "pattern": pattern!("%?") }]
});

/// A decimal number such as `0.99`, which is not negative.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub(super) struct Number(pub(super) f64);

impl FromText for Number {
    const EXPECTED: &'static str = "a number such as 0.99";

    fn from_text(text: &str) -> Result<Self, String> {
        decimal(text).map(Self).ok_or_else(|| invalid::<Self>(text))
    }
}

impl Quantity for Number {
    type Number = f64;

    fn number(&self) -> f64 {
        self.0
    }

    fn shown(number: &f64) -> String {
        number.to_string()
    }
}

scalar!(Number, "number", "A number such as `0.99`.", { "type": "number", "minimum": 0 });

impl FromText for bool {
    const EXPECTED: &'static str = "true or false";

    fn from_text(text: &str) -> Result<Self, String> {
        match text.to_ascii_lowercase().as_str() {
            "true" | "yes" | "on" => Ok(true),
            "false" | "no" | "off" => Ok(false),
            _ => Err(invalid::<Self>(text)),
        }
    }
}

scalar!(bool, "flag", "`true` or `false`, `yes` or `no`, `on` or `off`.", {
    "anyOf": [{ "type": "boolean" }, { "enum": ["yes", "no", "on", "off"] }]
});

/// The value of `warm_up` in a phase that generates requests for keys.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum WarmUp {
    #[default]
    No,
    Yes,
    Auto,
}

impl WarmUp {
    /// The most requests of an automatic warm-up that has neither `count` nor `for`: some minutes of a fast run.
    pub(super) fn default_count(self) -> Option<u64> {
        (self == Self::Auto).then_some(cachebench_model::limits::AUTO_WARM_UP_REQUESTS)
    }
}

impl From<bool> for WarmUp {
    fn from(is_warm_up: bool) -> Self {
        if is_warm_up { Self::Yes } else { Self::No }
    }
}

impl FromText for WarmUp {
    const EXPECTED: &'static str = "true, false or auto";

    fn from_text(text: &str) -> Result<Self, String> {
        if text.eq_ignore_ascii_case("auto") {
            Ok(Self::Auto)
        } else {
            bool::from_text(text)
                .map(Self::from)
                .map_err(|_| invalid::<Self>(text))
        }
    }
}

scalar!(WarmUp, "warm_up", "Whether a phase only prepares the cache, and is left out of the answer: `true`, `false` or `auto`. With `auto`, cachebench predicts when the cache will be steady, and ends the phase then. The phase ends earlier at its `count` or `for`, or at a default limit if it has neither.", {
    "anyOf": [{ "type": "boolean" }, { "enum": ["auto", "yes", "no", "on", "off"] }]
});

/// The share of the reads that restart a time to live. `true` stands for all, and `false` for none.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub(super) struct Sliding(pub(super) f64);

impl FromText for Sliding {
    const EXPECTED: &'static str = "true, false, or a share such as 30%";

    fn from_text(text: &str) -> Result<Self, String> {
        let all_or_none = bool::from_text(text).map(f64::from);
        let share = all_or_none.or_else(|_| Fraction::from_text(text).map(|share| share.0));
        share.map(Self).map_err(|_| invalid::<Self>(text))
    }
}

scalar!(Sliding, "sliding", "Whether a read restarts the TTL of its key: `true`, `false`, or the share of the reads that do, such as `30%`.", {
    "anyOf": [{ "type": ["boolean", "number"] }, { "enum": ["yes", "no", "on", "off"] }, { "type": "string", "pattern": pattern!("%?") }]
});

/// Parses a number without a unit, such as `0.99` or `1e-3`. It cannot be negative or infinite.
pub(super) fn decimal(text: &str) -> Option<f64> {
    match Numeral::split(text)? {
        (number, "") => number.typed(false).ok()??.float(),
        _ => None,
    }
}

/// A range of keys in a workload file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum KeyRange {
    /// All keys, written as `all`.
    All,
    /// The keys with these numbers, written as `0..5000`. The end is not included.
    Numbers(Range<u64>),
    /// The keys of a key space, written as its name.
    Space(String),
}

impl FromText for KeyRange {
    const EXPECTED: &'static str =
        "a range of keys such as 0..5000 (the end is not included), or all";

    fn from_text(text: &str) -> Result<Self, String> {
        if text == "all" {
            return Ok(Self::All);
        }
        if let Ok(Name(space)) = Name::from_text(text) {
            return Ok(Self::Space(space));
        }
        let ends = text.split_once("..").ok_or_else(|| invalid::<Self>(text))?;
        let (Ok(Count(start)), Ok(Count(end))) = (
            Count::from_text(ends.0.trim()),
            Count::from_text(ends.1.trim()),
        ) else {
            return Err(invalid::<Self>(text));
        };
        match end.checked_sub(start) {
            None => Err(format!(
                "the range {text} ends before it starts; write the smaller number first"
            )),
            Some(0) => Err(format!(
                "the range {text} is empty, because the end is not included; write {start}..{} for one key",
                start.saturating_add(1)
            )),
            Some(_) => Ok(Self::Numbers(start..end)),
        }
    }
}

scalar!(KeyRange, "key_range", "A range of keys: `0..5000` (the end is not included), `all`, or the name of a key space.", {
    "type": "string", "pattern": "^([A-Za-z][A-Za-z0-9_-]*|[0-9][0-9_.,eE ]*[kKMG]? *\\.\\. *[0-9][0-9_.,eE ]*[kKMG]?)$"
});

/// A range of hash slots, such as `0..1000`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct SlotRange(pub(super) Range<u16>);

impl FromText for SlotRange {
    const EXPECTED: &'static str =
        "a range of hash slots such as 0..1000 (the end is not included; the last slot is 16383)";

    fn from_text(text: &str) -> Result<Self, String> {
        let slot = |text: &str| match Count::from_text(text.trim()) {
            Ok(Count(slot)) => u16::try_from(slot).ok().filter(|slot| *slot <= SLOTS),
            Err(_) => None,
        };
        let ends = text.split_once("..");
        let ends = ends.and_then(|(start, end)| Some(slot(start)?..slot(end)?));
        ends.filter(|range| !range.is_empty())
            .map(Self)
            .ok_or_else(|| invalid::<Self>(text))
    }
}

scalar!(SlotRange, "slot_range", "A range of hash slots: `0..1000` (the end is not included).", {
    "type": "string", "pattern": "^[0-9][0-9_.,eE ]*[kKMG]? *\\.\\. *[0-9][0-9_.,eE ]*[kKMG]?$"
});

/// A name, such as that of a phase or a key space, which can be used in expectations, plots and file names.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Name(pub(super) String);

impl FromText for Name {
    const EXPECTED: &'static str =
        "a name (a letter, then letters, digits, `_` and `-`; at most 64 characters)";

    fn from_text(text: &str) -> Result<Self, String> {
        let fits = text.starts_with(|letter: char| letter.is_ascii_alphabetic())
            && text.len() <= limits::NAME_CHARACTERS
            && text
                .bytes()
                .all(|byte| byte.is_ascii_alphanumeric() || byte == b'_' || byte == b'-');
        if fits {
            Ok(Self(text.to_owned()))
        } else {
            Err(invalid::<Self>(text))
        }
    }
}

scalar!(Name, "name", "A name: a letter, then letters, digits, `_` and `-`.", {
    "type": "string", "pattern": "^[A-Za-z][A-Za-z0-9_-]*$", "maxLength": 64
});

/// The name of a workload, such as `Black Friday 2026`. Folders and keys get a safe form of it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Title(pub(super) String);

impl FromText for Title {
    const EXPECTED: &'static str = "a name of 1 to 64 characters in one line";

    fn from_text(text: &str) -> Result<Self, String> {
        let fits = (1..=limits::NAME_CHARACTERS).contains(&text.chars().count());
        match fits && !text.contains(char::is_control) {
            true => Ok(Self(text.to_owned())),
            false => Err(invalid::<Self>(text)),
        }
    }
}

scalar!(Title, "title", "A name in one line.", { "type": ["string", "number"], "minLength": 1, "maxLength": 64 });

impl FromText for Template {
    const EXPECTED: &'static str = "a text with the number of the key, such as key-{i}, or user:{i:08} for at least eight digits";

    fn from_text(text: &str) -> Result<Self, String> {
        if text.len() > limits::TEMPLATE_BYTES {
            return Err(format!(
                "the text has {} bytes, but a text with {{i}} can have at most {}; shorten the text",
                text.len(),
                limits::TEMPLATE_BYTES
            ));
        }
        let mut numbers = placeholders(text);
        match (numbers.next(), numbers.next()) {
            (Some((range, width)), None) => {
                let (before, after) =
                    (text[..range.start].to_owned(), text[range.end..].to_owned());
                Ok(Self {
                    before,
                    width,
                    after,
                })
            }
            (None, _) if text.contains("{i:") => Err(format!(
                "`{text}` has no valid number of digits; write {DIGITS}"
            )),
            (None, _) => Err(format!(
                "`{text}` does not contain {{i}}; write {}",
                Self::EXPECTED
            )),
            (Some(_), Some(_)) => Err(format!(
                "`{text}` contains the number of the key more than once; write {{i}} only once"
            )),
        }
    }
}

/// The positions of `{i}` and `{i:08}` in `text`, with the minimum number of digits. Other braces are part of the text,
/// as in the hash tag of `{user}:{i}`.
fn placeholders(text: &str) -> impl Iterator<Item = (Range<usize>, u8)> + '_ {
    text.match_indices("{i").filter_map(move |(start, _)| {
        let end = start + text.get(start..)?.find('}')?;
        let width = match text.get(start + 2..end)? {
            "" => 0,
            padded => padding(padded.strip_prefix(':')?)?,
        };
        Some((start..end + 1, width))
    })
}

/// The valid forms of `{i}`, for error messages.
pub(super) const DIGITS: &str = "{i}, or {i:08} for at least eight digits, up to {i:0255}";

/// The minimum number of digits that the `08` of `{i:08}` stands for. Python's `08d` means the same.
pub(super) fn padding(format: &str) -> Option<u8> {
    let format = format.strip_suffix('d').unwrap_or(format);
    format.strip_prefix('0')?.parse().ok()
}

scalar!(Template, "template", "A text with the number of the key: `key-{i}`, or `user:{i:08}` for at least eight digits.", {
    "type": "string", "pattern": "\\{i(:0[0-9]+d?)?\\}"
});

impl FromText for String {
    const EXPECTED: &'static str = "a text";

    fn from_text(text: &str) -> Result<Self, String> {
        Ok(text.to_owned())
    }
}

scalar!(String, "text", "A text.", { "type": "string" });

/// The name of an operation, such as `get`, or a command template, such as `GET {key}`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct CommandText(pub(super) String);

impl FromText for CommandText {
    const EXPECTED: &'static str =
        "an operation such as get, or a command such as HSET user:{key} field {value}";

    fn from_text(text: &str) -> Result<Self, String> {
        Ok(Self(text.to_owned()))
    }
}

scalar!(CommandText, "command", "The name of an operation (`get`), or a command template (`HSET user:{key} field {value}`).", { "type": "string" });

/// The value of a server directive, such as `allkeys-lru`. [`directives`](super::directives) converts some to the form that servers read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct DirectiveValue(pub(super) String);

impl FromText for DirectiveValue {
    const EXPECTED: &'static str = "the value of a directive such as allkeys-lru, 10 or 2mb";

    fn from_text(text: &str) -> Result<Self, String> {
        if text.contains(|letter: char| letter.is_control()) {
            return Err(
                "the value of a directive cannot contain line breaks or other control characters; remove them"
                    .to_owned(),
            );
        }
        Ok(Self(text.to_owned()))
    }
}

scalar!(DirectiveValue, "directive_value", "The value of a server directive, as CONFIG SET takes it.", { "type": ["string", "number", "boolean"] });

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn read<T: FromText>(text: &str) -> Option<T> {
        T::from_text(text).ok()
    }

    fn why<T: FromText + std::fmt::Debug>(text: &str) -> String {
        T::from_text(text).unwrap_err()
    }

    #[test]
    fn counts() {
        for (text, count) in [
            ("0", 0),
            ("5000", 5000),
            ("10k", 10_000),
            ("1M", 1_000_000),
            ("1.5k", 1500),
            ("5_000", 5000),
            ("2G", 2_000_000_000),
            ("1 k", 1000),
            (".5k", 500),
            ("1e6", 1_000_000),
            ("1.5E+06", 1_500_000),
            ("1.037E+03", 1037),
            ("1,037E+03", 1037),
            ("1.000E+03", 1000),
            ("10,000", 10_000),
            ("1.000.000", 1_000_000),
            ("1 000 000", 1_000_000),
            ("5000.0", 5000),
            ("+7", 7),
        ] {
            assert_eq!(read(text), Some(Count(count)), "{text}");
        }
        for text in [
            "",
            "k",
            "-1",
            "1.0005k",
            "10.000",
            "1m",
            "1,5",
            "1,500k",
            "10 00",
            "1e-3",
            "1e99",
            "1e",
            "_1",
            "99999999999999999999",
            "1.1_1k",
            "0x10",
        ] {
            assert_eq!(read::<Count>(text), None, "{text}");
        }
    }

    #[test]
    fn sizes_as_redis_reads_them() {
        for (text, size) in [
            ("100b", 100),
            ("1k", 1000),
            ("1kb", 1024),
            ("1KiB", 1024),
            ("2mb", 2 << 20),
            ("1.5kb", 1536),
            ("1GB", 1 << 30),
            ("7", 7),
            ("64 MB", 64 << 20),
            ("64\u{a0}MB", 64 << 20),
            ("64Mi", 64 << 20),
            ("64M", 64_000_000),
            ("1,5 GB", 3 << 29),
            ("0.1kb", 102),
            ("1,024 bytes", 1024),
            ("1e6", 1_000_000),
        ] {
            assert_eq!(read(text), Some(Size(size)), "{text}");
        }
        assert!(why::<Size>("1,500 MB").ends_with("write 1500MB or 1.5MB"));
        assert_eq!(read::<Size>("1.5b"), None);
        assert_eq!(
            why::<Size>("1 parsec"),
            "`1 parsec` is not a size such as 100b, 2mb or 1gib"
        );
    }

    #[test]
    fn durations() {
        for (text, millis) in [
            ("1200ms", 1200),
            ("30s", 30_000),
            ("1m", 60_000),
            ("1.5s", 1500),
            ("0", 0),
            ("0s", 0),
            ("1h", 3_600_000),
            ("500us", 0),
            ("2000 \u{3bc}s", 2),
            ("30 Seconds", 30_000),
            ("5 min", 300_000),
            ("1h30m", 5_400_000),
            ("1m 30s", 90_000),
            ("1e3ms", 1000),
        ] {
            assert_eq!(
                read::<Duration>(text).map(|time| time.as_millis()),
                Some(millis),
                "{text}"
            );
        }
        assert_eq!(
            why::<Duration>("12 parsecs"),
            "`12 parsecs` is not a duration such as 500us, 1200ms, 30s, 5m or 1h"
        );
        for text in ["1M", "1m30", "30s1m", "1,500s"] {
            assert_eq!(read::<Duration>(text), None, "{text}");
        }
        assert_eq!(
            why::<Duration>("30"),
            "`30` has no unit; for seconds write 30s"
        );
    }

    #[test]
    fn rates() {
        assert_eq!(read("50k/s"), Some(PerSecond(50_000.0)));
        for text in [
            "50 k/s",
            "50,000/s",
            "5e4 / sec",
            "50k req/s",
            "50K RPS",
            "3M/min",
            "50k requests per second",
        ] {
            assert_eq!(read(text), Some(PerSecond(50_000.0)), "{text}");
        }
        for text in ["50 MB/s", "50kb/s", "5m/s", "50/"] {
            assert_eq!(read::<PerSecond>(text), None, "{text}");
        }
        assert_eq!(read("0.25/s"), Some(PerSecond(0.25)));
        assert_eq!(
            why::<PerSecond>("0/s"),
            "a rate must be above 0/s; write one such as 100/s, or rate: closed for a phase without a rate"
        );
        assert_eq!(why::<PerSecond>("50k"), "`50k` has no unit; write 50k/s");
        assert_eq!(
            why::<PerSecond>("-5/s"),
            "`-5/s` is not a rate such as 500/s or 50k/s"
        );
    }

    #[test]
    fn shares_and_numbers() {
        assert_eq!(read("95%"), Some(Fraction(0.95)));
        for text in ["0.05", "5 %", "5e-2", "0,05"] {
            assert_eq!(read(text), Some(Fraction(0.05)), "{text}");
        }
        assert_eq!(number("100k"), Ok(100_000.0));
        assert_eq!(number("1,234.50"), Ok(1234.5));
        assert_eq!(
            why::<Fraction>("95"),
            "`95` is more than 100%; write a share such as 95% or 0.95"
        );
        for text in ["", ".", "inf", "NaN", "-1", "1e999", "1.1.1"] {
            assert_eq!(read::<Number>(text), None, "{text}");
        }
    }

    #[test]
    fn key_ranges() {
        assert_eq!(read("0..5000"), Some(KeyRange::Numbers(0..5000)));
        assert_eq!(read("5k .. 10k"), Some(KeyRange::Numbers(5000..10_000)));
        assert_eq!(read("all"), Some(KeyRange::All));
        assert_eq!(
            why::<KeyRange>("9..3"),
            "the range 9..3 ends before it starts; write the smaller number first"
        );
        assert_eq!(
            why::<KeyRange>("3..3"),
            "the range 3..3 is empty, because the end is not included; write 3..4 for one key"
        );
        assert_eq!(
            why::<KeyRange>("5000"),
            "`5000` is not a range of keys such as 0..5000 (the end is not included), or all"
        );
    }

    #[test]
    fn templates() {
        let template = |before: &str, width, after: &str| {
            Some(Template {
                before: before.into(),
                width,
                after: after.into(),
            })
        };
        assert_eq!(read("key-{i}"), template("key-", 0, ""));
        assert_eq!(read("{user}:{i:08}:x"), template("{user}:", 8, ":x"));
        assert_eq!(read("k{i:031}"), template("k", 31, ""));
        assert_eq!(read("k{i:05d}"), template("k", 5, ""));
        assert_eq!(read("{{i}}"), template("{", 0, "}"));
        let name = Template::from_text("{{acme}}:{i}").unwrap().as_key_name();
        assert_eq!(name.pattern(), "{acme}:*");
        assert_eq!(read("{id}{i}"), template("{id}", 0, ""));
        for text in ["key", "{i}{i}", "{i:8}", "{i:0256}", "{i"] {
            assert_eq!(read::<Template>(text), None, "{text}");
        }
    }

    proptest! {
        #[test]
        fn nothing_panics(text in "\\PC{0,24}") {
            let _ = (read::<Count>(&text), read::<Size>(&text), read::<Duration>(&text), read::<PerSecond>(&text));
            let _ = (read::<Fraction>(&text), read::<Number>(&text), read::<KeyRange>(&text), read::<Name>(&text), read::<Template>(&text));
        }

        #[test]
        fn what_looks_like_a_quantity_does_not_panic(text in "[0-9._, ]{0,40}(e-?[0-9]{1,6})?(k|M|kb|ms|s|h|d|/s|%|\\.\\.[0-9]{1,25}|\\{i:0[0-9]{1,5}\\})?") {
            let _ = (read::<Count>(&text), read::<Size>(&text), read::<Duration>(&text), read::<PerSecond>(&text), read::<KeyRange>(&text), read::<Template>(&text));
        }
    }
}
