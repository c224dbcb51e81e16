//! Translates the key patterns of memtier_benchmark into distributions.

use std::ops::Range;

use super::KeyArgs;
use super::numbers::Pattern;
use cachebench_model::limits;
use cachebench_support::input::BadInput;
use cachebench_support::words::percent;
use cachebench_support::yaml_text::{Map, Yaml};

/// Enough to tell apart single keys of the largest range.
const DECIMALS: i32 = 10;

/// In a Zipf distribution that is written as pieces, the last key of a piece has at most this factor of the number of its first key.
const PIECE_GROWTH: f64 = 1.05;

impl KeyArgs {
    pub(super) fn range(&self) -> Range<u64> {
        self.key_minimum..self.key_maximum.saturating_add(1)
    }

    /// The range and the distribution of the keys of `pattern`, as the settings `keys` and `order`.
    pub(super) fn order(&self, pattern: Pattern) -> Result<Map, BadInput> {
        let mut range = self.range();
        let order = match pattern {
            Pattern::Random => "uniform".into(),
            Pattern::Sequential | Pattern::Parallel => "sequential".into(),
            Pattern::Gaussian => self.gaussian()?,
            Pattern::Zipf => {
                range.start = range.start.max(1);
                zipf(&range, self.key_zipf_exp)
            }
        };
        Ok(Map::of("keys", format!("{}..{}", range.start, range.end)).with("order", order))
    }

    fn gaussian(&self) -> Result<Yaml, BadInput> {
        let (first, last) = (self.key_minimum as f64, self.key_maximum as f64);
        let median = self.key_median.unwrap_or((first + last) / 2.0);
        if !(first..=last).contains(&median) {
            return Err(BadInput(format!(
                "--key-median is not the number of a key; write one from {first} to {last}"
            )));
        }
        let width = (last - first).max(1.0);
        let deviation = self.key_stddev.unwrap_or(width / 6.0) / (width + 1.0);
        let bell = Map::of("mean", percent((median - first) / width, DECIMALS));
        Ok(Map::of(
            "gaussian",
            bell.with("deviation", percent(deviation.min(1.0), DECIMALS)),
        )
        .into())
    }
}

/// memtier_benchmark takes the number of a key as its rank, also if the first key is not number 1.
fn zipf(range: &Range<u64>, exponent: f64) -> Yaml {
    if range.start == 1 && exponent <= limits::EXPONENT {
        return Map::of("zipfian", Map::of("exponent", exponent.to_string())).into();
    }
    let next = |start: &u64| {
        let end = ((*start as f64 * PIECE_GROWTH) as u64).max(start + 1);
        (*start < range.end).then_some(end.min(range.end))
    };
    let bounds: Vec<u64> = std::iter::successors(Some(range.start), next).collect();
    let piece = |(start, end): (&u64, &u64)| {
        let (keys, middle) = ((end - start) as f64, (start + end - 1) as f64 / 2.0);
        (keys, keys * (middle / range.start as f64).powf(-exponent))
    };
    let pieces: Vec<(f64, f64)> = bounds
        .iter()
        .zip(bounds.iter().skip(1))
        .map(piece)
        .collect();
    let (keys, requests) = (
        (range.end - range.start) as f64,
        pieces.iter().map(|piece| piece.1).sum::<f64>(),
    );
    let shares = |piece: &(f64, f64)| {
        Map::of("keys", percent(piece.0 / keys, DECIMALS))
            .with("requests", percent(piece.1 / requests, DECIMALS))
    };
    let pieces: Vec<Map> = pieces.iter().map(shares).collect();
    Map::of("popularity", Map::of("pieces", pieces)).into()
}
