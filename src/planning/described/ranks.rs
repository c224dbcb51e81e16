//! Divides the keys of a distribution into bins of about equally popular keys.

use cachebench_model::plan::{KeyDistribution, PopularityShare};

/// Each bin of Zipf's law ends at this multiple of the rank at which it begins.
const ZIPF_STEP: f64 = 1.15;
/// The bins of a smooth distribution.
const BINS: u64 = 100;
/// YCSB draws a rank from so many items, with this exponent, and hashes it to a key.
const YCSB_ITEMS: u64 = 10_000_000_000;
const YCSB_EXPONENT: f64 = 0.99;

/// A number of keys with their share of the requests.
#[derive(Debug, Clone, Copy)]
pub(super) struct Bin {
    pub(super) keys: f64,
    pub(super) share: f64,
}

/// Keys that get no requests are left out. A sequence counts as uniform.
pub(super) fn bins(order: &KeyDistribution, count: u64) -> Vec<Bin> {
    let keys = count as f64;
    let pieces = |pieces: &[PopularityShare]| {
        let whole: f64 = pieces.iter().map(|piece| piece.keys).sum();
        pieces
            .iter()
            .map(|piece| Bin {
                keys: (keys * piece.keys / whole).max(1.0),
                share: piece.requests,
            })
            .collect()
    };
    let mut bins = match order {
        KeyDistribution::Sequential | KeyDistribution::Uniform => pieces(&[PopularityShare::ALL]),
        KeyDistribution::Hotspot(hot) => pieces(&[*hot, hot.remainder()]),
        KeyDistribution::Popularity(all) => pieces(all),
        KeyDistribution::Zipfian { exponent } | KeyDistribution::Latest { exponent } => {
            zipf(count, *exponent)
        }
        KeyDistribution::YcsbZipfian => {
            let mut bins = zipf(count, YCSB_EXPONENT);
            let rest = (weight(&zipf(YCSB_ITEMS, YCSB_EXPONENT)) - weight(&bins)) / keys;
            bins.iter_mut().for_each(|bin| bin.share += rest * bin.keys);
            bins
        }
        KeyDistribution::Exponential(newest) => {
            let falls = -(1.0 - newest.requests).max(f64::EPSILON).ln() / (newest.keys * keys);
            smooth(0.0, keys.min(20.0 / falls), |age| (-falls * age).exp())
        }
        KeyDistribution::Gaussian { mean, deviation } => {
            let middle = mean * keys;
            let deviation = (deviation * keys).max(0.5);
            smooth(
                (middle - 6.0 * deviation).max(0.0),
                keys.min(middle + 6.0 * deviation),
                |key| (-0.5 * ((key - middle) / deviation).powi(2)).exp(),
            )
        }
    };
    let all = weight(&bins);
    bins.retain(|bin| bin.share > 0.0);
    bins.iter_mut().for_each(|bin| bin.share /= all);
    bins
}

/// The share of the requests that the `top` most popular of `count` keys get by Zipf's law.
pub(crate) fn zipf_share(top: u64, count: u64, exponent: f64) -> f64 {
    weight(&zipf(top, exponent)) / weight(&zipf(count, exponent))
}

fn weight(bins: &[Bin]) -> f64 {
    bins.iter().map(|bin| bin.share).sum()
}

fn zipf(count: u64, exponent: f64) -> Vec<Bin> {
    let mut bins = Vec::new();
    let mut first = 1_u64;
    while first <= count {
        let end = ((first as f64 * ZIPF_STEP) as u64).clamp(first + 1, count + 1);
        let keys = (end - first) as f64;
        // The geometric mean of the ranks is close to the one with the mean weight.
        bins.push(Bin {
            keys,
            share: keys * (first as f64 * (end - 1) as f64).powf(-exponent / 2.0),
        });
        first = end;
    }
    bins
}

fn smooth(from: f64, to: f64, weight: impl Fn(f64) -> f64) -> Vec<Bin> {
    let count = BINS.min((to - from) as u64).max(1);
    let keys = ((to - from) / count as f64).max(1.0);
    (0..count)
        .map(|bin| Bin {
            keys,
            share: weight(from + (bin as f64 + 0.5) * keys),
        })
        .collect()
}
