//! What logs and samples show, as counts. Each count comes with what one key of each class is expected to add to it.

use super::day::{Day, HOUR_S};
use super::effects::{Rates, ramp};
use super::grid::Grid;
use super::history::STEPS;

/// The lower ends of the bins in which keys are counted by their number of touches.
const TOUCH_BINS: [usize; 10] = [1, 2, 3, 4, 6, 9, 14, 22, 35, 64];
/// The shortest gaps are counted up to the length of the log divided by 2 to this power.
const GAP_DOUBLINGS: i32 = 14;
/// Number of lengths of windows in which touches are counted. Each is a quarter of the previous one.
const WINDOW_LENGTHS: u32 = 7;
/// Ratio between the idle times at which sampled keys are counted.
const IDLE_STEP: f64 = 1.4;
/// Fewer sampled keys are counted together with those that have the same idle time.
const KEYS_MIN: f64 = 5.0;
/// No count is trusted to better than this share, because no traffic follows the model exactly.
pub const PRECISION: f64 = 0.02;
/// The counters of a server are sums over all keys, which depend less on the details of the traffic.
const COUNTER_PRECISION: f64 = 0.01;

/// An observed count.
#[derive(Debug, Clone)]
pub struct Row {
    pub observed: f64,
    /// The expected count for one key of each class.
    pub per_key: Vec<f64>,
    /// Whether the count mostly shows how popular keys are, and not how their touches are spread over time.
    pub shows_popularity: bool,
}

impl Row {
    fn add(&mut self, other: &Self) {
        self.observed += other.observed;
        let counts = self.per_key.iter_mut().zip(&other.per_key);
        counts.for_each(|(sum, count)| *sum += count);
    }
}

/// The weight of an observed count, which is 1 while its random error is larger than [`PRECISION`].
pub(super) fn trust(observed: f64) -> f64 {
    1.0 / (1.0 + PRECISION * PRECISION * observed)
}

/// The same for a counter of the server.
pub(super) fn trust_in_counter(observed: f64) -> f64 {
    1.0 / (1.0 + COUNTER_PRECISION * COUNTER_PRECISION * observed)
}

/// The weighted Poisson deviance, which is about 1 if the difference is as large as chance makes it.
pub(super) fn deviance(observed: f64, expected: f64) -> f64 {
    let expected = expected.max(1e-9);
    let ratio = observed.max(1e-9) / expected;
    2.0 * trust(observed) * (observed * ratio.ln() - observed + expected)
}

/// The touches of a pattern in a log.
pub struct Touches<'a> {
    /// The number of the key and the time in seconds, sorted by both.
    pub by_key: &'a [(u32, f64)],
    pub seconds: f64,
    /// The share of the keys of the pattern whose touches these are.
    pub share: f64,
    /// Shorter gaps in seconds show how clients send their commands, and are counted together.
    pub batch_s: f64,
}

impl Touches<'_> {
    pub fn rows(&self, classes: &[Rates]) -> Vec<Row> {
        let gaps = self.gaps();
        let mut rows = Vec::new();
        let mut from_s = 0.0;
        for &(until_s, observed) in &gaps {
            let shorter = |class: &Rates, gap_s: f64| gaps_below(*class, gap_s, self.seconds);
            let between = |class| (shorter(class, until_s) - shorter(class, from_s)).max(0.0);
            rows.push(Row {
                observed,
                per_key: classes
                    .iter()
                    .map(|one| self.share * between(one))
                    .collect(),
                shows_popularity: false,
            });
            from_s = until_s;
        }
        let shortest_s = gaps.first().map_or(0.0, |(until_s, _)| 4.0 * until_s);
        for windows in (0..WINDOW_LENGTHS).map(|length| 4_usize.pow(length)) {
            let is_short = self.seconds / (windows as f64) < shortest_s;
            if windows > 1 && (is_short || self.by_key.len() < 8 * windows) {
                break;
            }
            rows.extend(self.window_rows(classes, windows));
        }
        rows
    }

    /// Counts the gaps between the touches of a key in bins that double. Returns the end of each bin in seconds with its count.
    fn gaps(&self) -> Vec<(f64, f64)> {
        let ends = (-GAP_DOUBLINGS..=0).map(|power| self.seconds * 2_f64.powi(power));
        let mut bins: Vec<(f64, f64)> = ends.map(|end| (end, 0.0)).collect();
        let shortest_s = self.seconds * 2_f64.powi(-GAP_DOUBLINGS);
        for pair in self.by_key.windows(2) {
            if let [(key, before), (next_key, time)] = pair
                && key == next_key
            {
                let bin = u64::BITS - (((time - before) / shortest_s) as u64).leading_zeros();
                bins[(bin as usize).min(GAP_DOUBLINGS as usize)].1 += 1.0;
            }
        }
        // In every class, short gaps are more frequent than long ones. People, however, pause between clicks.
        let density = |bin: usize| {
            let (end, count) = bins[bin];
            (count - 2.0 * count.sqrt()) / if bin == 0 { end } else { end / 2.0 }
        };
        let densest = (0..bins.len())
            .rev()
            .max_by(|a, b| density(*a).total_cmp(&density(*b)));
        let batched = bins.partition_point(|(end, _)| *end < self.batch_s);
        let first = densest.unwrap_or(0).max(batched).min(bins.len() - 1);
        let joined: f64 = bins.drain(..first).map(|(_, count)| count).sum();
        bins[0].1 += joined;
        bins
    }

    /// Cuts the log into `windows`, and counts keys by their number of touches in each of them.
    fn window_rows(&self, classes: &[Rates], windows: usize) -> impl Iterator<Item = Row> {
        let length_s = self.seconds / windows as f64;
        let window = |time: f64| ((time / length_s) as usize).min(windows - 1);
        let mut observed = [0.0; TOUCH_BINS.len()];
        let runs = self
            .by_key
            .chunk_by(|a, b| a.0 == b.0 && window(a.1) == window(b.1));
        for run in runs {
            observed[TOUCH_BINS.partition_point(|lowest| *lowest <= run.len()) - 1] += 1.0;
        }
        let keys = classes
            .iter()
            .map(|class| keys_by_touches(*class, length_s));
        let keys: Vec<_> = keys.collect();
        let scale = self.share * windows as f64;
        (0..TOUCH_BINS.len()).map(move |bin| Row {
            observed: observed[bin],
            per_key: keys.iter().map(|keys| scale * keys[bin]).collect(),
            shows_popularity: windows == 1,
        })
    }
}

/// The expected number of gaps shorter than `gap_s` that lie completely within a log of `seconds`.
pub fn gaps_below(class: Rates, gap_s: f64, seconds: f64) -> f64 {
    let events = class.touches + class.deaths;
    let shorter = -(-events * gap_s).exp_m1();
    class.touches * ((seconds - gap_s) * shorter + gap_s - ramp(events, gap_s))
}

/// The expected number of keys in each of [`TOUCH_BINS`] within a window: the key that is in use at its start, and its successors.
fn keys_by_touches(class: Rates, seconds: f64) -> [f64; TOUCH_BINS.len()] {
    let events = (class.touches + class.deaths) * seconds;
    let goes_on = class.touches / (class.touches + class.deaths);
    let tails = poisson_tails(events);
    let at_least = TOUCH_BINS.map(|touches| {
        let later = touches - 1;
        let successors = events * tails[later] - later as f64 * tails[touches];
        goes_on.powi(later as i32) * (goes_on * tails[touches] + (1.0 - goes_on) * successors)
    });
    std::array::from_fn(|bin| (at_least[bin] - at_least.get(bin + 1).unwrap_or(&0.0)).max(0.0))
}

/// The chances that a Poisson number with this `mean` is at least 0, 1, 2 and so on.
fn poisson_tails(mean: f64) -> [f64; 128] {
    let mut tails = [0.0; 128];
    let mut chance = (-mean).exp();
    for (number, tail) in tails.iter_mut().enumerate() {
        *tail = chance;
        chance *= mean / (number + 1) as f64;
    }
    // Small chances are summed from the end, because a difference from 1 would lose their digits.
    let mut sum = match mean > 50.0 {
        true => 1.0 - tails.iter().sum::<f64>(),
        false => 0.0,
    };
    for tail in tails.iter_mut().rev() {
        sum += *tail;
        *tail = sum;
    }
    tails
}

/// How the idle times of a sample are read.
#[derive(Debug, Clone, Copy)]
pub struct IdleTimes {
    /// Sampled keys for each stored one.
    pub share: f64,
    /// The age of the cache in seconds.
    pub age: f64,
    /// By how many seconds the age was lower at the start of the sample, and higher at its end.
    pub growing_s: f64,
    /// Longer idle times are not used, because the server has evicted an unknown part of such keys. Infinite if it evicts none.
    pub trusted_s: f64,
    /// Servers count whole seconds. A key with the reported idle time i has been idle for less than i plus this.
    pub rounding_s: f64,
    pub day: Day,
}

impl IdleTimes {
    /// Returns the highest reported idle time of each bin.
    fn ends(self, grid: &Grid) -> Vec<f64> {
        let last = self
            .trusted_s
            .min(grid.longest_ttl_s() - 1.0)
            .min(self.age - self.growing_s);
        let last = last.floor().max(0.0);
        // Wider bins would hide the last nights.
        let widest_s = |end: f64| if end < STEPS[1] * HOUR_S { HOUR_S } else { end };
        let next = |end: &f64| Some((end * IDLE_STEP).min(end + widest_s(*end)));
        let ends = std::iter::successors(Some(1.0), next).map(f64::floor);
        let mut ends: Vec<f64> = ends.take_while(|end| *end < last).collect();
        ends.dedup();
        ends.push(last);
        ends.extend(Some(self.trusted_s).filter(|all| all.is_infinite()));
        ends
    }

    /// Counts `keys` by their reported idle times, and by the TTLs that they had at their last touch between the ascending
    /// `limits_s`. Each key is a pair of these two times. The TTL tells a miss from a hit: after a miss, it is whole.
    pub fn rows(
        self,
        grid: &Grid,
        keys: impl Iterator<Item = (f64, f64)>,
        limits_s: &[f64],
    ) -> Vec<Row> {
        let ends = self.ends(grid);
        let mut observed = vec![vec![0.0; limits_s.len() + 1]; ends.len()];
        for (idle_s, at_touch_s) in keys {
            let at_touch_s = at_touch_s + self.rounding_s - 0.5;
            if let Some(counts) = observed.get_mut(ends.partition_point(|end| *end < idle_s)) {
                counts[limits_s.partition_point(|limit_s| *limit_s < at_touch_s)] += 1.0;
            }
        }
        let cached = grid.classes.iter();
        let cached: Vec<Vec<_>> = cached
            .map(|one| grid.histories(&self.day, *one, self.age).collect())
            .collect();
        let (mut from_s, mut rows) = (0.0, Vec::<Row>::new());
        for (end, observed) in ends.into_iter().zip(observed) {
            let until_s = end + self.rounding_s;
            let mut longer = vec![0.0; cached.len()];
            let least = [0.0].iter().chain(limits_s).rev();
            let first = rows.len();
            for (least_s, observed) in least.zip(observed.into_iter().rev()) {
                let per_key = cached.iter().zip(&mut longer).map(|(by_ttl, longer)| {
                    let keys = by_ttl
                        .iter()
                        .map(|(share, one)| share * one.idle_with_ttl(from_s, until_s, *least_s));
                    let keys = self.share * keys.sum::<f64>();
                    (keys - std::mem::replace(longer, keys)).max(0.0)
                });
                let row = Row {
                    observed,
                    per_key: per_key.collect(),
                    shows_popularity: true,
                };
                // No key has been idle for longer than its TTL, so the bins near that limit are too small to stand alone.
                match rows[first..].last_mut() {
                    Some(last)
                        if last.observed < KEYS_MIN
                            || row.observed < KEYS_MIN && *least_s <= until_s =>
                    {
                        Row::add(last, &row)
                    }
                    _ => rows.push(row),
                }
            }
            from_s = until_s;
        }
        rows
    }

    /// Returns ascending remaining TTLs between which the keys show when they were stored.
    pub fn remaining_ends(self, grid: &Grid) -> Vec<f64> {
        let ttl_s = grid.longest_ttl_s();
        let within_s = self
            .trusted_s
            .min(ttl_s)
            .min(self.age)
            .min(STEPS[1] * HOUR_S);
        let (within_s, bins) = match Day::shows_in(within_s) {
            true => (within_s, (within_s / HOUR_S).max(STEPS[0]).round() as u32),
            false => (0.9 * within_s, 1),
        };
        let ends = (1..=bins)
            .rev()
            .map(|bin| ttl_s - within_s * f64::from(bin) / f64::from(bins));
        ends.chain([f64::INFINITY]).collect()
    }

    /// Counts the keys by their ascending remaining TTLs.
    pub fn stored_rows(self, grid: &Grid, remaining_s: &[f64], ends: &[f64]) -> Vec<Row> {
        let below = |end: f64| remaining_s.partition_point(|left_s| *left_s <= end);
        let rows = ends.windows(2).map(|pair| Row {
            observed: (below(pair[1]) - below(pair[0])) as f64,
            per_key: vec![0.0; grid.classes.len()],
            shows_popularity: true,
        });
        let mut rows: Vec<Row> = rows.collect();
        for (class, rates) in grid.classes.iter().enumerate() {
            for (share, history) in grid.histories(&self.day, *rates, self.age) {
                for (row, pair) in rows.iter_mut().zip(ends.windows(2)) {
                    row.per_key[class] +=
                        self.share * share * history.remaining_between(pair[0], pair[1]);
                }
            }
        }
        rows
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_of_a_catalogue_has_a_poisson_number_of_touches() {
        let class = Rates {
            touches: 0.2,
            deaths: 0.0,
            first_reads: 1.0,
        };
        let keys = keys_by_touches(class, 10.0);
        for (found, weight) in keys.iter().zip([2.0, 2.0, 4.0 / 3.0]) {
            assert!((found - weight * (-2.0_f64).exp()).abs() < 1e-9, "{keys:?}");
        }
        // All touches but the first end a gap.
        let gaps = 2.0 - (1.0 - (-2.0_f64).exp());
        assert!((gaps_below(class, 10.0, 10.0) - gaps).abs() < 1e-9);
    }
}
