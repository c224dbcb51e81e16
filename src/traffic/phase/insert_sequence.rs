//! Assigns numbers to the keys that a load inserts, and tracks which of these keys exist.

use std::collections::VecDeque;
use std::ops::Range;

/// The numbers of the keys that one worker inserts.
///
/// Worker `w` of `n` gets every `n`th number, so workers do not share any state. After the last number, the sequence
/// starts again, so that even a very long run writes only keys that can be found and deleted.
#[derive(Debug, Clone, Default)]
pub struct Inserts {
    first: u64,
    step: u64,
    /// Number of keys that this worker can insert before the sequence starts again.
    count: u64,
    taken: u64,
    /// Position in the sequence of inserts before which all inserts have been answered.
    settled: u64,
    /// For each insert after `settled`, whether it has been answered.
    answered: VecDeque<bool>,
}

impl Inserts {
    /// Creates the sequence of key numbers that worker `worker` of `workers` inserts, for new keys in `range`. An empty
    /// range is treated as if it contained its first number.
    pub(crate) fn new(range: &Range<u64>, worker: u64, workers: u64) -> Self {
        let first = range.start + worker;
        Self {
            first,
            step: workers.max(1),
            count: range
                .end
                .saturating_sub(first)
                .div_ceil(workers.max(1))
                .max(1),
            ..Self::default()
        }
    }

    /// Returns the number of the next key to insert.
    pub(crate) fn take(&mut self) -> u64 {
        let number = self.first + self.step * (self.taken % self.count);
        if self.taken < self.count {
            self.answered.push_back(false);
        }
        self.taken += 1;
        number
    }

    /// Records that the insert of key `number` was answered or failed. Returns the end of the range in which this
    /// worker has inserted all of its keys.
    pub(crate) fn settle(&mut self, number: u64) -> u64 {
        let place = number.saturating_sub(self.first) / self.step;
        let at = place
            .checked_sub(self.settled)
            .and_then(|at| usize::try_from(at).ok());
        if let Some(answered) = at.and_then(|at| self.answered.get_mut(at)) {
            *answered = true;
        }
        while self.answered.front() == Some(&true) {
            self.answered.pop_front();
            self.settled += 1;
        }
        match self.settled {
            0 => self.first,
            settled => self.first + self.step * (settled - 1) + 1,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn inserted_keys_are_available_when_all_earlier_ones_are() {
        let mut inserts = Inserts::new(&(10..13), 0, 1);
        assert_eq!(
            [
                inserts.take(),
                inserts.take(),
                inserts.take(),
                inserts.take()
            ],
            [10, 11, 12, 10]
        );
        assert_eq!([inserts.settle(11), inserts.settle(10)], [10, 12]);
        assert_eq!([inserts.settle(12), inserts.settle(10)], [13, 13]);
    }

    #[test]
    fn workers_take_turns() {
        let mut numbers: Vec<u64> = (0..3)
            .flat_map(|worker| {
                let mut inserts = Inserts::new(&(5..12), worker, 3);
                (0..inserts.count)
                    .map(|_| inserts.take())
                    .collect::<Vec<_>>()
            })
            .collect();
        numbers.sort_unstable();
        assert_eq!(numbers, (5..12).collect::<Vec<_>>());
    }
}
