//! For each key, the reads in the log that the application has reacted to. If a replay misses a key that the log has hit, or the
//! reverse, it copies the commands that followed one of these reads.

use eviction::prefetch::prefetch;

use super::uses::{Act, Log, Mark};
use super::{Shape, State};

/// A read, packed into one integer because that sorts several times faster than a tuple. Most significant first: its kind, its
/// [`Log::field_form`], its [`State`] and [`Shape`], and its index in the log.
type Example = u128;

#[inline]
fn example(log: &Log, lookup: u32, (state, shape): (State, Shape)) -> Example {
    let class = (state as u128) << 8 | shape as u128;
    u128::from(log[lookup].kind) << 96
        | u128::from(log.field_form(lookup)) << 64
        | class << 32
        | u128::from(lookup)
}

#[derive(Debug, Default)]
pub(super) struct Examples {
    /// The lookups with a reaction, by key and then sorted.
    all: Vec<Example>,
    /// For each key and one more, how many belong to earlier keys.
    starts: Vec<u32>,
}

impl Examples {
    pub(super) fn of(log: &Log) -> Self {
        let is_example = |place: &u32| {
            let one = &log[*place];
            one.act == Act::Lookup && one.shape != Shape::Nothing && !one.has(Mark::Overlaps)
        };
        let places = Vec::from_iter(log.places().filter(is_example));
        let (mut starts, mut total) = (vec![0; log.keys.len() as usize + 1], 0);
        places
            .iter()
            .for_each(|place| starts[log[*place].key as usize] += 1);
        for count in &mut starts {
            total += *count;
            *count = total;
        }
        let mut all = vec![0; places.len()];
        for place in places.into_iter().rev() {
            let (one, next) = (&log[place], &mut starts[log[place].key as usize]);
            *next -= 1;
            all[*next as usize] = example(log, place, (one.state, one.shape));
        }
        for ends in starts.windows(2) {
            all[ends[0] as usize..ends[1] as usize].sort_unstable();
        }
        Self { all, starts }
    }

    #[inline]
    fn of_key(&self, key: u32) -> &[Example] {
        &self.all[self.starts[key as usize] as usize..self.starts[key as usize + 1] as usize]
    }

    /// A lookup of `key` like `lookup`, but with this state and shape: the last one before `lookup`, or else the next one.
    #[inline]
    pub(super) fn nearest(
        &self,
        log: &Log,
        (lookup, key): (u32, u32),
        class: (State, Shape),
    ) -> Option<u32> {
        let (wanted, own) = (example(log, lookup, class), self.of_key(key));
        let next = own.partition_point(|one| *one < wanted);
        let mut near = own[next.saturating_sub(1)..].iter().take(2);
        near.find(|one| *one >> 32 == wanted >> 32)
            .map(|one| *one as u32)
    }

    /// Starts to load the place of the examples of one key into the processor's cache, and the examples of a key that is used sooner.
    #[inline]
    pub(super) fn prefetch(&self, later: u32, sooner: u32) {
        prefetch(self.starts.as_ptr().wrapping_add(later as usize));
        prefetch(self.of_key(sooner).as_ptr());
    }
}

#[cfg(test)]
mod tests {
    use super::super::test_log::TestLog;
    use super::*;

    #[test]
    fn the_last_refill_of_the_same_key_is_imitated_or_else_its_next_one() {
        let mut log = TestLog::default();
        log.send("SET page:1 value");
        for _ in 0..2 {
            for command in [
                "GET page:1",
                "DEL page:1",
                "GET page:1",
                "SET page:1 value",
                "GET page:2",
            ] {
                log.send(command);
            }
        }
        log.send("GET page:1");
        let log = log.analysed().log;
        let examples = Examples::of(&log);
        let nearest = |lookup| {
            examples.nearest(
                &log,
                (lookup, log[lookup].key),
                (State::Missing, Shape::Refill),
            )
        };
        assert_eq!(
            [1, 6, 11, 5].map(nearest),
            [Some(3), Some(3), Some(8), None]
        );
    }
}
