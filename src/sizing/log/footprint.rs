//! The footprint of a trace: how many different keys a window of successive requests uses on average, and how much memory these
//! keys need.
//!
//! The average over all windows of a length follows from the gaps between the accesses to each key (X. Xiang et al., "Linear-time
//! modeling of program working set in shared cache", PACT 2011). Its slope is the miss ratio of an LRU cache that has room for
//! just these keys (P. J. Denning and S. C. Schwartz, "Properties of the working-set model", CACM 15:3, 1972).

/// Number of ranges into which the gaps between one power of two and the next are divided.
const RANGES_PER_OCTAVE: u64 = 8;
/// Number of ranges for gaps of up to 2^64 requests.
const RANGES: usize = (64 * RANGES_PER_OCTAVE) as usize;

/// A number of keys, and the memory that they need.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub(crate) struct Used {
    /// Number of keys.
    pub(crate) keys: f64,
    /// Memory of the keys in bytes.
    pub(crate) bytes: f64,
}

impl Used {
    pub(crate) fn plus(self, other: Self) -> Self {
        Self {
            keys: self.keys + other.keys,
            bytes: self.bytes + other.bytes,
        }
    }

    pub(crate) fn times(self, factor: f64) -> Self {
        Self {
            keys: self.keys * factor,
            bytes: self.bytes * factor,
        }
    }
}

/// The gaps between accesses to the same key, measured in requests and counted in ranges.
#[derive(Debug, Clone)]
pub(crate) struct Gaps {
    ranges: Vec<Range>,
    /// All keys that were accessed.
    all: Used,
    /// Number of reads that were the first access to their key.
    first_reads: f64,
}

/// Sums over all gaps whose length is in the same range.
#[derive(Debug, Clone, Copy, Default)]
struct Range {
    /// Number of gaps, and the sum of the memory of their keys.
    count: Used,
    /// The same sums as in `count`, with each gap multiplied by its length.
    length: Used,
    /// Number of gaps that end with an access to the key, and with a read.
    accesses: f64,
    reads: f64,
}

impl Default for Gaps {
    fn default() -> Self {
        Self {
            ranges: vec![Range::default(); RANGES],
            all: Used::default(),
            first_reads: 0.0,
        }
    }
}

impl Gaps {
    /// Counts a key that is accessed for the first time, by the request with this number. The first request has number 0.
    pub(crate) fn first_access(&mut self, request: u64, bytes: f64, is_read: bool) {
        self.first_reads += f64::from(is_read);
        let used = Used { keys: 1.0, bytes };
        self.all = self.all.plus(used);
        self.gap(request + 1, used);
    }

    /// Counts an access to a key whose previous access was `gap` requests ago. `bytes` is the memory of the key since then.
    pub(crate) fn next_access(&mut self, gap: u64, bytes: f64, is_read: bool) {
        if let Some(range) = self.gap(gap, Used { keys: 1.0, bytes }) {
            range.accesses += 1.0;
            range.reads += f64::from(is_read);
        }
    }

    /// Counts the gap from the last access to a key to the end of the trace.
    pub(crate) fn end(&mut self, gap: u64, bytes: f64) {
        self.gap(gap, Used { keys: 1.0, bytes });
    }

    fn gap(&mut self, gap: u64, used: Used) -> Option<&mut Range> {
        let range = self.ranges.get_mut(range_of(gap))?;
        range.count = range.count.plus(used);
        range.length = range.length.plus(used.times(gap as f64));
        Some(range)
    }

    /// Returns the share of reads among the accesses to keys that the previous `window` requests did not access. `window` must
    /// be one of [`windows`].
    pub(crate) fn read_share(&self, window: u64) -> f64 {
        let longer = self.ranges.iter().skip(range_of(window));
        let (accesses, reads) = longer.fold(
            (self.all.keys, self.first_reads),
            |(accesses, reads), range| (accesses + range.accesses, reads + range.reads),
        );
        if accesses > 0.0 {
            reads / accesses
        } else {
            0.0
        }
    }

    /// Returns how many keys `window` successive requests use on average, with their memory. The trace has `requests` requests.
    /// `window` must be one of [`windows`].
    pub(crate) fn footprint(&self, window: u64, requests: u64) -> Used {
        let positions = (requests.saturating_sub(window) + 1) as f64;
        let longer = self.ranges.iter().skip(range_of(window));
        let unused = longer.fold(Used::default(), |sum, range| {
            let beyond = range.length.plus(range.count.times(-(window as f64)));
            sum.plus(beyond)
        });
        self.all.plus(unused.times(-1.0 / positions))
    }
}

/// The window lengths between 1 and `requests` at which [`Gaps::footprint`] is exact, in ascending order.
pub(crate) fn windows(requests: u64) -> impl Iterator<Item = u64> {
    (0..RANGES as u64)
        .filter_map(range_start)
        .take_while(move |start| *start <= requests)
}

/// Returns the number of the range that contains `gap`.
fn range_of(gap: u64) -> usize {
    if gap < RANGES_PER_OCTAVE {
        return gap as usize;
    }
    let shift = u64::from(gap.ilog2() - RANGES_PER_OCTAVE.ilog2());
    (shift * RANGES_PER_OCTAVE + (gap >> shift)) as usize
}

/// Returns the smallest gap of a range, or nothing for 0 and for ranges that no number reaches.
fn range_start(range: u64) -> Option<u64> {
    let octave = (range / RANGES_PER_OCTAVE).saturating_sub(1);
    let start = range - octave * RANGES_PER_OCTAVE;
    let fits = start > 0 && start.leading_zeros() as u64 >= octave;
    fits.then(|| start << octave)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the mean number of different keys in all windows of the trace, by counting them in one window after the other.
    fn mean_distinct(trace: &[usize], window: usize) -> f64 {
        let distinct =
            |keys: &[usize]| keys.iter().collect::<std::collections::BTreeSet<_>>().len();
        let counts: Vec<usize> = trace.windows(window).map(distinct).collect();
        counts.iter().sum::<usize>() as f64 / counts.len() as f64
    }

    #[test]
    fn the_footprint_is_the_mean_number_of_keys_in_all_windows() {
        let trace: Vec<usize> = (0..400_usize)
            .map(|i| (i * i / 7) % 61 % (1 + i % 43))
            .collect();
        let mut gaps = Gaps::default();
        let mut last = [None; 61];
        for (now, key) in trace.iter().enumerate() {
            match last[*key].replace(now) {
                None => gaps.first_access(now as u64, 10.0, true),
                Some(before) => gaps.next_access((now - before) as u64, 10.0, true),
            }
        }
        for before in last.iter().flatten() {
            gaps.end((trace.len() - before) as u64, 10.0);
        }
        let mut compared = 0;
        for window in windows(400) {
            let used = gaps.footprint(window, 400);
            let expected = mean_distinct(&trace, window as usize);
            assert!((used.keys - expected).abs() < 1e-6, "{window}: {used:?}");
            assert!((used.bytes - 10.0 * expected).abs() < 1e-6);
            compared += 1;
        }
        assert!(compared > 40, "{compared}");
    }
}
