//! Computes how requests were distributed over keys.

/// Minimum number of requests for a key that is used to estimate the exponent of the Zipf distribution. The ranks of
/// keys with fewer requests are mostly random.
const LEAST_DRAWS: u64 = 30;

/// The distribution of a phase's requests over keys.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Census {
    /// Number of requests in the phase.
    pub requests: u64,
    /// Number of different keys that were requested.
    pub distinct: u64,
    /// Share of the requests for the most requested key.
    pub hottest_share: f64,
    /// Share of the requests that went to the most requested 1 % of the requested keys, or to one key if there are
    /// fewer than 100.
    pub hottest_percent_share: f64,
    /// Exponent of the closest Zipf distribution; `None` if there were too few requests to estimate it.
    pub exponent: Option<f64>,
}

/// Computes how requests were distributed over keys. `draws` contains the number of requests for each key, in any
/// order. Returns `None` if there are no requests.
#[must_use]
pub fn key_frequencies(draws: impl IntoIterator<Item = u64>) -> Option<Census> {
    let mut ranked: Vec<u64> = draws.into_iter().filter(|draws| *draws > 0).collect();
    ranked.sort_unstable_by(|a, b| b.cmp(a));
    let requests: u64 = ranked.iter().sum();
    let share = |keys: usize| ranked.iter().take(keys).sum::<u64>() as f64 / requests as f64;
    (requests > 0).then(|| Census {
        requests,
        distinct: ranked.len() as u64,
        hottest_share: share(1),
        hottest_percent_share: share((ranked.len() / 100).max(1)),
        exponent: exponent(&ranked),
    })
}

/// Returns the maximum-likelihood exponent of a Zipf distribution over the most frequent ranks: the `s` for which the
/// expected mean of `ln rank` equals the observed one (A. Clauset et al., Power-law distributions in empirical data,
/// SIAM Review 51:4, 2009, equation 3.7 with an upper limit). The expected mean falls as `s` grows, so `s` is found by
/// Newton's method, within bounds that keep it from overshooting.
fn exponent(ranked: &[u64]) -> Option<f64> {
    let often = ranked.partition_point(|draws| *draws >= LEAST_DRAWS);
    let head = ranked.get(..often).filter(|head| head.len() >= 10)?;
    let logs: Vec<f64> = (1..=head.len()).map(|rank| (rank as f64).ln()).collect();
    let observed = mean(&logs, head.iter().map(|draws| *draws as f64));
    let squares: Vec<f64> = logs.iter().map(|log| log * log).collect();
    let mut bounds = 0.0..=10.0;
    let mut exponent = 0.0_f64;
    for _ in 0..60 {
        let weights: Vec<f64> = logs.iter().map(|log| (-exponent * log).exp()).collect();
        let expected = mean(&logs, weights.iter().copied());
        let variance = mean(&squares, weights.into_iter()) - expected * expected;
        let next = exponent + (expected - observed) / variance;
        if (next - exponent).abs() < 1e-9 {
            break;
        }
        bounds = if next > exponent {
            exponent..=*bounds.end()
        } else {
            *bounds.start()..=exponent
        };
        exponent = if bounds.contains(&next) {
            next
        } else {
            f64::midpoint(*bounds.start(), *bounds.end())
        };
    }
    Some(exponent)
}

fn mean(values: &[f64], weights: impl Iterator<Item = f64>) -> f64 {
    let (sum, weight) = values
        .iter()
        .zip(weights)
        .fold((0.0, 0.0), |(sum, total), (value, weight)| {
            (sum + value * weight, total + weight)
        });
    sum / weight
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Stream, Zipfian};

    #[test]
    fn shares_are_counted() {
        let census = key_frequencies([0, 1, 6, 0, 3]).unwrap();
        assert_eq!((census.requests, census.distinct), (10, 3));
        assert_eq!(
            (census.hottest_share, census.hottest_percent_share),
            (0.6, 0.6)
        );
        assert_eq!(census.exponent, None);
        assert_eq!(super::key_frequencies([0, 0]), None);
    }

    #[test]
    fn the_exponent_of_drawn_keys_is_estimated() {
        for exponent in [0.5, 0.99, 1.0, 1.5] {
            let keys = Zipfian::new(&(0..10_000), exponent);
            let mut stream = Stream::new(3, 0, 0, 0);
            let mut draws = vec![0; 10_000];
            for _ in 0..2_000_000 {
                draws[keys.draw(&mut stream) as usize] += 1;
            }
            let found = key_frequencies(draws).unwrap().exponent.unwrap();
            assert!(
                (found - exponent).abs() < 0.02,
                "{exponent} came out as {found}"
            );
        }
    }
}
