//! How the number of keys in a window of time grows with the number of requests in that window.
//!
//! For windows of many lengths, counts how many accesses were the first, second, third and so on to their key within the window.
//! From these follows in closed form how many keys would have been used by fewer requests (rarefaction: H. L. Sanders, "Marine
//! benthic diversity: a comparative study", The American Naturalist 102, 1968). What an eighth, a quarter, half and all of the
//! requests use is then continued to more requests than there were.

/// Length in requests of the shortest windows.
const SHORTEST: u64 = 8;
/// Number of window lengths. Each is twice as long as the previous one, and the longest have a billion requests.
const LENGTHS: usize = 28;
/// Only this number of accesses to a key are counted in each window. A key with more of them would be used even by an eighth of
/// the requests.
const ACCESSES: usize = 64;
/// The number of steps of the numerical integration that extrapolates the growth.
const STEPS: u32 = 24;

/// The accesses to one key in the current window of each length.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct KeyWindows {
    /// The number of the window of the shortest length that contains the last access to the key. The numbers of longer windows
    /// follow from it.
    last: u32,
    accesses: [u8; LENGTHS],
}

/// How often keys were accessed for the first, second, third time and so on within a window.
#[derive(Debug, Clone)]
pub(crate) struct WindowCounts {
    /// For each window length, how many accesses were the first to their key, the second, and so on.
    counts: Vec<[f64; ACCESSES]>,
}

/// How many times as many keys a window uses when there is more traffic, for windows of different lengths.
#[derive(Debug, Clone)]
pub(crate) struct KeyGrowthCurve {
    factor: f64,
    /// For each window length, its logarithm in today's requests, and the logarithm of the growth.
    points: Vec<(f64, f64)>,
    /// Number of keys that an eighth, a quarter, half and all of the requests of the longest windows use.
    longest: [f64; 4],
}

impl Default for WindowCounts {
    fn default() -> Self {
        Self {
            counts: vec![[0.0; ACCESSES]; LENGTHS],
        }
    }
}

impl WindowCounts {
    /// Counts an access to a key by the request with this number.
    pub(crate) fn access(&mut self, key: &mut KeyWindows, request: u64) {
        let window = (request / SHORTEST) as u32;
        let new_windows = u32::BITS - (window ^ key.last).leading_zeros();
        key.last = window;
        for accesses in key.accesses.iter_mut().take(new_windows as usize) {
            *accesses = 0;
        }
        for (counts, accesses) in self.counts.iter_mut().zip(&mut key.accesses) {
            if let Some(count) = counts.get_mut(usize::from(*accesses)) {
                *count += 1.0;
                *accesses += 1;
            }
        }
    }

    /// Returns how the number of keys grows with `factor` times the traffic, from a trace with this number of requests.
    pub(crate) fn growth(&self, factor: f64, requests: u64) -> KeyGrowthCurve {
        let lengths = (0..LENGTHS).map(|length| SHORTEST << length);
        let mut longest = [0.0; 4];
        let points = lengths
            .zip(&self.counts)
            .take_while(|(length, _)| *length <= requests)
            .filter_map(|(length, counts)| {
                longest = [0.125, 0.25, 0.5, 1.0].map(|share| keys_used(counts, share));
                Some(((length as f64).ln(), log_growth(longest, factor)?))
            });
        KeyGrowthCurve {
            points: points.collect(),
            longest,
            factor,
        }
    }
}

impl KeyGrowthCurve {
    /// Returns by which factor the number of keys in a window grows with the traffic. The length of the window is given in
    /// today's requests. Windows that are longer than those of the trace use as many keys as more requests in the longest
    /// windows of the trace.
    pub(crate) fn at(&self, length: f64) -> f64 {
        let length = length.ln();
        let next = self.points.partition_point(|(at, _)| *at <= length);
        let before = self.points.get(next.wrapping_sub(1));
        let growth = match (before, self.points.get(next)) {
            (Some((a, from)), Some((b, to))) => from + (to - from) * (length - a) / (b - a),
            (Some((longest, _)), None) => {
                let longer = (length - longest).exp();
                let more = |factor| log_growth(self.longest, factor).unwrap_or(0.0);
                more(longer * self.factor) - more(longer)
            }
            (None, Some((_, growth))) => *growth,
            (None, None) => 0.0,
        };
        growth.exp()
    }
}

/// Returns the number of keys that a share of the requests is expected to use, summed over all windows of a length.
fn keys_used(counts: &[f64], share: f64) -> f64 {
    let mut chance = share;
    let mut sum = 0.0;
    for count in counts {
        sum += count * chance;
        chance *= 1.0 - share;
    }
    sum
}

/// Returns the logarithm of the growth with `factor` times the requests, or nothing without keys. `used` are the numbers of keys
/// that an eighth, a quarter, half and all of the requests use.
///
/// On logarithmic scales, the slope of the number of keys is 1 while each request uses another key, and 0 when all keys are in
/// use. The logit of the slope is continued as a parabola, which falls faster and faster.
fn log_growth(used: [f64; 4], factor: f64) -> Option<f64> {
    let [first, second, third] = logits(used)?;
    let bend = (third - 2.0 * second + first).min(0.0);
    Some(continued(second, third, bend, factor))
}

/// Like [`log_growth`], but for a longer time instead of more traffic: the logit of the slope is continued as a straight line,
/// because the keys that are popular change over time.
pub(crate) fn log_growth_over_time(used: [f64; 4], factor: f64) -> Option<f64> {
    let [_, second, third] = logits(used)?;
    Some(continued(second, third, 0.0, factor))
}

/// Returns the logits of the slopes in the last three doublings.
fn logits([eighth, quarter, half, all]: [f64; 4]) -> Option<[f64; 3]> {
    let slopes = [quarter / eighth, half / quarter, all / half].map(f64::log2);
    let logits = slopes.map(|slope| {
        let slope = slope.clamp(1e-4, 1.0 - 1e-4);
        (slope / (1.0 - slope)).ln()
    });
    (eighth > 0.0).then_some(logits)
}

/// Returns the logarithm of the growth with `factor` times the requests.
fn continued(second: f64, third: f64, bend: f64, factor: f64) -> f64 {
    let change = (third - second).min(0.0);
    // The known slopes are those in the middle of the last three doublings, so `third` is the slope half a doubling ago.
    let slope = |doublings: f64| {
        let since = doublings + 0.5;
        let logit = third + change * since + bend * since * (since + 1.0) / 2.0;
        1.0 / (1.0 + (-logit).exp())
    };
    let step = factor.log2() / f64::from(STEPS);
    let slopes = (0..STEPS).map(|number| slope((f64::from(number) + 0.5) * step));
    slopes.sum::<f64>() * step * std::f64::consts::LN_2
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Counts the accesses of 65,536 requests to keys that are chosen at random from `keys` equally popular ones.
    fn random_requests(keys: u64) -> WindowCounts {
        let mut counts = WindowCounts::default();
        let mut windows = vec![KeyWindows::default(); keys as usize];
        let mut random = 1_u64;
        for request in 0..1 << 16 {
            random = random
                .wrapping_mul(6_364_136_223_846_793_005)
                .wrapping_add(1);
            let key = (random >> 33) % keys;
            counts.access(&mut windows[key as usize], request);
        }
        counts
    }

    #[test]
    fn half_of_the_requests_use_the_expected_number_of_keys() {
        let counts = random_requests(1000);
        // 64 windows of 1,024 requests: a key is missing in a window with probability (1 - 1/1000)^requests.
        let expected = |requests: i32| 64.0 * 1000.0 * (1.0 - 0.999_f64.powi(requests));
        for (share, requests) in [(0.25, 256), (0.5, 512), (1.0, 1024)] {
            let used = keys_used(&counts.counts[7], share);
            assert!((used / expected(requests) - 1.0).abs() < 0.01, "{used}");
        }
    }

    #[test]
    fn the_growth_is_that_of_equally_popular_keys() {
        let growth = random_requests(1000).growth(4.0, 1 << 16);
        let used = |requests: i32| 1.0 - 0.999_f64.powi(requests);
        for length in [64, 256] {
            let expected = used(4 * length) / used(length);
            let found = growth.at(f64::from(length));
            assert!(
                (found / expected - 1.0).abs() < 0.08,
                "{length}: {found}, {expected}"
            );
        }
    }

    #[test]
    fn a_straight_line_is_continued() {
        for slope in [0.2_f64, 0.9] {
            let used = [0.0, 1.0, 2.0, 3.0].map(|doublings| (slope * doublings).exp2());
            let growth = log_growth(used, 8.0).unwrap();
            assert!((growth - (slope * 3.0).exp2().ln()).abs() < 1e-9);
        }
    }

    /// A trace that uses half of a catalogue must not predict that six times the traffic uses more keys than there are.
    #[test]
    fn the_keys_of_a_catalogue_run_out() {
        let weights = (1..=200_000).map(|rank| f64::from(rank).powf(-0.9));
        let weights: Vec<f64> = weights.collect();
        let sum: f64 = weights.iter().sum();
        let used = |requests: f64| {
            let unused = weights
                .iter()
                .map(|weight| (-weight / sum * requests).exp());
            200_000.0 - unused.sum::<f64>()
        };
        let known = [0.125, 0.25, 0.5, 1.0].map(|share| used(share * 210_000.0));
        let growth = log_growth(known, 6.0).unwrap().exp();
        let predicted = known[3] * growth / used(6.0 * 210_000.0);
        assert!(1.0 < predicted && predicted < 1.05, "{predicted}");
    }
}
