//! Parses the values of memtier_benchmark's options: ratios, ranges, lists and key patterns.

use crate::command_line::one_line::positive;
use crate::command_line::options::option_values;

/// The order in which keys are requested.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Pattern {
    Random,
    Gaussian,
    Zipf,
    /// Each client goes through all keys.
    Sequential,
    /// Each client goes through a part of the keys.
    Parallel,
}

impl Pattern {
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        Ok(match text {
            "R" => Self::Random,
            "G" => Self::Gaussian,
            "Z" => Self::Zipf,
            "S" => Self::Sequential,
            "P" => Self::Parallel,
            _ => {
                return Err(
                    "write R (random), G (Gaussian), Z (Zipf), S (sequential) or P (parallel)"
                        .to_owned(),
                );
            }
        })
    }

    /// Parses the patterns of SET and GET, as in `R:R`.
    pub(super) fn parse_both(text: &str) -> Result<(Self, Self), String> {
        let (set, get) = text
            .split_once(':')
            .ok_or("write the patterns of SET and GET, as in S:R")?;
        match (Self::parse(set)?, Self::parse(get)?) {
            (set, get) if (set == Self::Parallel) != (get == Self::Parallel) => {
                Err("P applies to both commands; write P:P".to_owned())
            }
            both => Ok(both),
        }
    }

    pub(super) fn letter(self) -> char {
        match self {
            Self::Random => 'R',
            Self::Gaussian => 'G',
            Self::Zipf => 'Z',
            Self::Sequential => 'S',
            Self::Parallel => 'P',
        }
    }

    pub(super) fn is_in_order(self) -> bool {
        matches!(self, Self::Sequential | Self::Parallel)
    }
}

/// The value of `-n`.
#[derive(Debug, Clone, Copy)]
pub(super) enum Requests {
    Count(u64),
    AllKeys,
}

pub(super) fn requests(text: &str) -> Result<Requests, String> {
    match text {
        "allkeys" => Ok(Requests::AllKeys),
        _ => positive(text).map(Requests::Count),
    }
}

fn pair(text: &str, separator: char) -> Option<(u64, u64)> {
    let (first, second) = text.split_once(separator)?;
    Some((
        first.parse::<u32>().ok()?.into(),
        second.parse::<u32>().ok()?.into(),
    ))
}

pub(super) fn ratio(text: &str) -> Result<(u64, u64), String> {
    let ratio = pair(text, ':').filter(|ratio| *ratio != (0, 0));
    ratio.ok_or_else(|| "write two whole numbers that are not both 0, as in 1:10".to_owned())
}

/// Parses a range that includes both ends.
pub(super) fn range(text: &str) -> Result<(u64, u64), String> {
    let (first, second) = pair(text, '-').ok_or("write two whole numbers, as in 10-100")?;
    Ok((first.min(second), first.max(second)))
}

/// Sizes in bytes, each with its weight.
#[derive(Debug, Clone)]
pub(super) struct Sizes(pub(super) Vec<(u64, u64)>);

pub(super) fn sizes(text: &str) -> Result<Sizes, String> {
    let sizes: Option<_> = text.split(',').map(|entry| pair(entry, ':')).collect();
    sizes
        .map(Sizes)
        .ok_or_else(|| "write sizes with their weights, as in 100:7,4000:3".to_owned())
}

#[derive(Debug, Clone)]
pub(super) struct Percentiles(pub(super) Vec<f64>);

pub(super) fn percentiles(text: &str) -> Result<Percentiles, String> {
    let one = |text: &str| {
        text.parse()
            .ok()
            .filter(|share| (0.0..=100.0).contains(share))
    };
    let all: Option<_> = text.split(',').map(one).collect();
    all.map(Percentiles)
        .ok_or_else(|| "write numbers from 0 to 100, as in 50,99,99.9".to_owned())
}

pub(super) fn above_zero(text: &str) -> Result<f64, String> {
    let number = text
        .parse()
        .ok()
        .filter(|number: &f64| number.is_finite() && *number > 0.0);
    number.ok_or_else(|| "write a number above 0".to_owned())
}

/// The outputs of memtier_benchmark have whole seconds.
pub(super) fn seconds(text: &str) -> Result<u64, String> {
    let time = option_values::positive_duration(text)?;
    if time.subsec_nanos() > 0 {
        return Err("write whole seconds, such as 30s".to_owned());
    }
    Ok(time.as_secs())
}

pub(super) fn bytes(text: &str) -> Result<u64, String> {
    match option_values::bytes(text)? {
        0 => Err("write a size above 0".to_owned()),
        bytes => Ok(bytes),
    }
}
