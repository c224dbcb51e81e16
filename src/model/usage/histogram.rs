//! Counts values such as sizes and TTLs, and compares two such counts.

use std::collections::BTreeMap;

/// Values are rounded to three digits, so that the memory is limited, and a TTL of 3,600 s stays exact.
const EXACT_BELOW: u64 = 1000;

#[derive(Debug, Clone, Default)]
pub struct Histogram {
    counts: BTreeMap<u64, u64>,
    count: u64,
    sum: u64,
}

/// Values of two histograms that are paired by their rank.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct Pairs {
    pub count: u64,
    /// The sums of the paired values.
    pub before: f64,
    pub now: f64,
    /// The pairs in which the second value is more than 5% larger.
    pub larger: u64,
}

impl Histogram {
    pub fn add(&mut self, value: u64) {
        let mut unit = 1;
        while value / unit >= EXACT_BELOW {
            unit *= 10;
        }
        let rounded = value.saturating_add(unit / 2) / unit * unit;
        *self.counts.entry(rounded).or_default() += 1;
        self.count += 1;
        self.sum = self.sum.saturating_add(value);
    }

    pub fn count(&self) -> u64 {
        self.count
    }

    pub fn sum(&self) -> u64 {
        self.sum
    }

    /// The rounded values in ascending order, each with its count.
    pub fn values(&self) -> impl Iterator<Item = (u64, u64)> {
        self.counts.iter().map(|(value, times)| (*value, *times))
    }

    /// The values that have no equal in `other`.
    pub fn without(&self, other: &Self) -> Self {
        let mut rest = Self::default();
        for (value, times) in self.values() {
            let times = times.saturating_sub(other.counts.get(&value).copied().unwrap_or(0));
            rest.counts.extend((times > 0).then_some((value, times)));
            (rest.count, rest.sum) = (
                rest.count + times,
                rest.sum.saturating_add(value.saturating_mul(times)),
            );
        }
        rest
    }

    pub fn range(&self) -> Option<(u64, u64)> {
        let mut values = self.counts.keys().copied();
        let least = values.next()?;
        Some((least, values.next_back().unwrap_or(least)))
    }

    /// The standard error of the mean as a share of the mean, if the values were drawn at random.
    pub fn relative_error(&self) -> f64 {
        let (count, mean) = (self.count as f64, self.sum as f64 / self.count as f64);
        let square = |(value, times): (&u64, &u64)| (*value as f64 - mean).powi(2) * *times as f64;
        match self.sum {
            0 => 0.0,
            _ => self.counts.iter().map(square).sum::<f64>().sqrt() / count / mean,
        }
    }

    /// Pairs the values with those of `now`, so that values that were only added or only removed cannot look like growth: additional
    /// values are taken to be the largest, and removed ones the smallest.
    pub fn paired_with(&self, now: &Self) -> Pairs {
        self.pairs_where(now, &|_, _| true)
    }

    /// Like [`Self::paired_with`], but only the pairs count whose two values are `wanted`.
    pub fn pairs_where(&self, now: &Self, wanted: &dyn Fn(u64, u64) -> bool) -> Pairs {
        let [mut before, mut after] = [self, now].map(|one| Vec::from_iter(one.values()));
        // The loop takes values from the end.
        if now.count >= self.count {
            before.reverse();
            after.reverse();
        }
        let mut pairs = Pairs::default();
        while let (Some((a, a_left)), Some((b, b_left))) = (before.last_mut(), after.last_mut()) {
            let times = (*a_left).min(*b_left);
            if wanted(*a, *b) {
                pairs.count += times;
                pairs.before += *a as f64 * times as f64;
                pairs.now += *b as f64 * times as f64;
                pairs.larger += if *b as f64 > *a as f64 * 1.05 {
                    times
                } else {
                    0
                };
            }
            (*a_left, *b_left) = (*a_left - times, *b_left - times);
            before.pop_if(|(_, left)| *left == 0);
            after.pop_if(|(_, left)| *left == 0);
        }
        pairs
    }
}

impl Pairs {
    pub fn growth(&self) -> f64 {
        self.now - self.before
    }

    pub fn means(&self) -> [f64; 2] {
        [self.before, self.now].map(|sum| sum / self.count.max(1) as f64)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn growth(before: &[u64], now: &[u64]) -> f64 {
        let [before, now] = [before, now].map(|values| {
            let mut histogram = Histogram::default();
            values.iter().for_each(|value| histogram.add(*value));
            histogram
        });
        before.paired_with(&now).growth()
    }

    #[test]
    fn only_replaced_values_are_growth() {
        assert_eq!(growth(&[1, 2, 2], &[1, 2, 2, 900]), 0.0);
        assert_eq!(growth(&[1, 1, 50], &[50]), 0.0);
        assert_eq!(growth(&[1, 2, 2], &[2, 3, 3, 900]), 3.0);
        assert_eq!(growth(&[3_600_000], &[3_600_400]), 0.0);
    }
}
