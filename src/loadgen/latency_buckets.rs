//! A latency histogram with 16 buckets per octave (factor of two), so that a bucket is at most 6 % wide. It is small
//! enough to be sent to the main thread ten times per second, and precise enough for percentiles.

/// Number of bits of a latency, after its leading one, that determine the bucket within an octave.
const FINENESS: u32 = 4;
/// Number of buckets per octave.
const PER_OCTAVE: u64 = 1 << FINENESS;
/// Total number of buckets. They cover latencies up to 2^37 ns (137 s).
pub(super) const BUCKETS: usize = 34 * PER_OCTAVE as usize;

/// A histogram that contains the number of latencies in each bucket.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LatencyBuckets(Box<[u64; BUCKETS]>);

impl Default for LatencyBuckets {
    fn default() -> Self {
        Self(Box::new([0; BUCKETS]))
    }
}

impl LatencyBuckets {
    /// Records a latency of `ns` nanoseconds.
    pub fn record(&mut self, ns: u64) {
        if let Some(times) = self.0.get_mut(bucket(ns)) {
            *times += 1;
        }
    }

    /// Adds the latency counts in `table`, which has an element for every bucket.
    pub(super) fn add_table(&mut self, table: &[u32; BUCKETS]) {
        for (sum, times) in self.0.iter_mut().zip(table) {
            *sum += u64::from(*times);
        }
    }

    /// Adds the latencies of another histogram.
    pub fn add(&mut self, other: &Self) {
        for (sum, times) in self.0.iter_mut().zip(other.0.iter()) {
            *sum += times;
        }
    }

    /// Returns the latencies that were recorded since the earlier state `before`.
    #[must_use]
    pub fn since(&self, before: &Self) -> Self {
        let mut rest = self.clone();
        for (times, earlier) in rest.0.iter_mut().zip(before.0.iter()) {
            *times = times.saturating_sub(*earlier);
        }
        rest
    }

    /// Returns the number of recorded latencies.
    #[must_use]
    pub fn count(&self) -> u64 {
        self.0.iter().sum()
    }

    /// Returns the exact number of latencies below `2^octave` nanoseconds.
    #[must_use]
    pub fn below_octave(&self, octave: u32) -> u64 {
        let buckets = 1_u64.checked_shl(octave).map_or(BUCKETS, bucket);
        self.0.iter().take(buckets).sum()
    }

    /// Returns the sum of all latencies in nanoseconds, accurate to 3 %.
    #[must_use]
    pub fn sum_ns(&self) -> f64 {
        let buckets = self.0.iter().zip(0_u16..);
        buckets
            .map(|(times, bucket)| *times as f64 * middle(bucket) as f64)
            .sum()
    }

    /// Returns a quantile of the latencies in nanoseconds, accurate to 3 %. `None` if the histogram is empty.
    #[must_use]
    pub fn quantile_ns(&self, quantile: f64) -> Option<u64> {
        let wanted = (self.count() as f64 * quantile).ceil().max(1.0) as u64;
        let mut seen = 0;
        let mut buckets = self.0.iter().zip(0_u16..);
        buckets
            .find(|(times, _)| {
                seen += **times;
                seen >= wanted
            })
            .map(|(_, bucket)| middle(bucket))
    }
}

/// Returns the index of the bucket that contains a latency of `ns` nanoseconds. The index consists of the octave and
/// the [`FINENESS`] bits after the leading one.
#[inline]
pub(super) fn bucket(ns: u64) -> usize {
    if ns < PER_OCTAVE {
        return ns as usize;
    }
    let octave = 63 - ns.leading_zeros();
    let step = (ns >> (octave - FINENESS)) & (PER_OCTAVE - 1);
    (u64::from(octave - FINENESS + 1) * PER_OCTAVE + step).min(BUCKETS as u64 - 1) as usize
}

/// Returns the middle of the range of latencies in a bucket, in nanoseconds.
pub(super) fn middle(bucket: u16) -> u64 {
    let (octave, step) = (
        u64::from(bucket) / PER_OCTAVE,
        u64::from(bucket) % PER_OCTAVE,
    );
    match octave.checked_sub(1) {
        None => step,
        Some(shift) => ((PER_OCTAVE + step) << shift) + ((1 << shift) >> 1),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn spectrum(latencies: &[u64]) -> LatencyBuckets {
        let mut table = [0; BUCKETS];
        for ns in latencies {
            table[bucket(*ns)] += 1;
        }
        let mut spectrum = LatencyBuckets::default();
        spectrum.add_table(&table);
        spectrum
    }

    proptest! {
        #[test]
        fn bucket_middles_are_within_one_sixteenth_of_an_octave(ns in 0_u64..(1 << 37)) {
            let middle = middle(bucket(ns) as u16);
            prop_assert!(middle.abs_diff(ns) * 32 <= ns, "{ns} ns in the bucket of {middle} ns");
        }

        #[test]
        fn counts_at_powers_of_two_are_exact(latencies in proptest::collection::vec(0_u64..(1 << 36), 0..50), octave in 0_u32..37) {
            let below = latencies.iter().filter(|ns| **ns < 1 << octave).count() as u64;
            prop_assert_eq!(spectrum(&latencies).below_octave(octave), below);
        }
    }

    #[test]
    fn quantiles_refer_to_the_difference_between_two_states() {
        let before = spectrum(&[9_000_000; 50]);
        let mut now = before.clone();
        now.add(&spectrum(&[1_000; 99]));
        now.add(&spectrum(&[500_000]));
        let recent = now.since(&before);
        let within = |quantile, ns: u64| {
            recent
                .quantile_ns(quantile)
                .is_some_and(|found| found.abs_diff(ns) * 32 <= ns)
        };
        assert!(within(0.5, 1_000) && within(0.99, 1_000) && within(1.0, 500_000));
        assert_eq!(
            (recent.count(), before.since(&before).quantile_ns(0.5)),
            (100, None)
        );
        assert!((recent.sum_ns() / 599_000.0 - 1.0).abs() < 0.03);
    }
}
