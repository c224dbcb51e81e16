//! A distribution that returns the keys in order, and starts again after the last one.

use std::ops::Range;

/// Returns the keys of a range in order. Worker `w` of `n` takes every `n`th key, starting with the `w`th. If each
/// worker draws its [`worker_share`](crate::worker_share) of the range, together they cover every key exactly
/// once.
#[derive(Debug, Clone)]
pub struct Sequential {
    start: u64,
    length: u64,
    next: u64,
    step: u64,
}

impl Sequential {
    /// Creates the sequence of worker `worker` of `workers` over the keys in `range`.
    pub fn new(range: &Range<u64>, worker: u64, workers: u64) -> Self {
        let length = range.end.saturating_sub(range.start).max(1);
        Self {
            start: range.start,
            length,
            next: worker % length,
            step: workers.max(1) % length,
        }
    }

    /// Returns the number of the next key.
    #[inline]
    pub fn draw(&mut self) -> u64 {
        let key = self.start + self.next;
        self.next += self.step;
        if self.next >= self.length {
            self.next -= self.length;
        }
        key
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::worker_share;

    #[test]
    fn starts_again_after_the_last_key() {
        let mut keys = Sequential::new(&(5..8), 0, 1);
        assert_eq!([0; 7].map(|_| keys.draw()), [5, 6, 7, 5, 6, 7, 5]);
    }

    #[test]
    fn a_range_of_one_key_always_gives_that_key() {
        let mut keys = Sequential::new(&(5..6), 3, 7);
        assert_eq!([0; 3].map(|_| keys.draw()), [5, 5, 5]);
    }

    #[test]
    fn workers_cover_the_range_once() {
        for workers in [1, 2, 3, 7, 100, 150] {
            let mut drawn: Vec<u64> = (0..workers)
                .flat_map(|worker| {
                    let mut keys = Sequential::new(&(10..110), worker, workers);
                    (0..worker_share(100, worker, workers))
                        .map(move |_| keys.draw())
                        .collect::<Vec<_>>()
                })
                .collect();
            drawn.sort_unstable();
            assert_eq!(drawn, (10..110).collect::<Vec<_>>(), "{workers} workers");
        }
    }
}
