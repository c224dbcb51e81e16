//! How often each shape of a reaction follows in each state, and which reaction a lookup gets in a state that was not recorded.

use std::ops::Range;

use super::shares::{Draw, ENOUGH, Share};
use super::uses::{Log, some};
use super::{Shape, State};

/// The lookups of one kind.
#[derive(Debug, Default)]
pub(super) struct Table {
    /// The lookups that tell what the application does, by state and shape.
    pub(super) seen: [[Vec<u32>; 3]; 3],
    /// The lookups with a reaction, sorted.
    examples: Vec<Example>,
    /// Where the examples of each key are.
    of_keys: foldhash::HashMap<u32, Range<u32>>,
    /// Groups that have written whole keys which these lookups ask for.
    writes: Vec<u32>,
}

/// The key, the form of the lookup if it names what is cached, the state, the shape, and the place.
type Example = ((u32, u32, State, Shape), u32);

fn example(log: &Log, lookup: u32, key: u32, (state, shape): (State, Shape)) -> Example {
    let form = if log.kind(lookup).is_by_field {
        log[lookup].form
    } else {
        0
    };
    ((key, form, state, shape), lookup)
}

/// One of `all`, and for a key always the same.
pub(super) fn drawn(all: &[u32], key: u32) -> Option<u32> {
    all.get((Draw::Example.at(key) * all.len() as f64) as usize)
        .copied()
}

impl Table {
    pub(super) fn all(log: &Log) -> Vec<Self> {
        log.lookups().iter().map(|own| Self::of(log, own)).collect()
    }

    fn of(log: &Log, lookups: &[u32]) -> Self {
        let mut table = Self::default();
        // Another cache misses keys that have existed. The misses of new keys stand in for too few of those, and the misses of keys
        // that never exist only if there are no others.
        let mut misses: [Vec<u32>; 3] = Default::default();
        for &place in lookups {
            let one = &log[place];
            table.writes.extend(some(one.group));
            if one.overlaps {
                continue;
            }
            if one.shape != Shape::Nothing {
                table
                    .examples
                    .push(example(log, place, one.key, (one.state, one.shape)));
            }
            match one.state {
                State::Missing if some(one.group).is_some() => misses[0].push(place),
                State::Missing => {
                    misses[2 - usize::from(log.is_written[one.key as usize])].push(place)
                }
                state => table.seen[state as usize][one.shape as usize].push(place),
            }
        }
        let [mut gone, new, never] = misses;
        if gone.len() < ENOUGH as usize {
            gone.extend(new);
        }
        for place in if gone.is_empty() { never } else { gone } {
            table.seen[State::Missing as usize][log[place].shape as usize].push(place);
        }
        table.examples.sort_unstable();
        for (index, ((key, ..), _)) in (0..).zip(&table.examples) {
            table.of_keys.entry(*key).or_insert(index..index).end += 1;
        }
        table.writes.sort_unstable();
        table.writes.dedup();
        table.writes.shrink_to_fit();
        table
    }

    pub(super) fn share(&self, state: State, shape: Shape) -> Share {
        let seen = &self.seen[state as usize];
        Share {
            some: seen[shape as usize].len() as u32,
            all: seen.iter().map(Vec::len).sum::<usize>() as u32,
        }
    }

    pub(super) fn has_misses(&self) -> bool {
        self.share(State::Missing, Shape::Nothing).all > 0
    }

    /// Whether the application itself mostly writes a key that it has missed.
    pub(super) fn refills(&self) -> bool {
        let state = if self.has_misses() {
            State::Missing
        } else {
            State::Fresh
        };
        self.share(state, Shape::Refill).is_most()
    }

    /// The shape that takes the place of the recorded reaction if a lookup finds its key in `state`. The recorded one stays as often as
    /// the shares in both states allow.
    pub(super) fn instead(&self, log: &Log, lookup: u32, state: State) -> Option<Shape> {
        let one = &log[lookup];
        if state == one.state {
            return None;
        }
        let [old, new] =
            [one.state, state].map(|state| Shape::ALL.map(|shape| self.share(state, shape)));
        if new[0].all == 0 {
            return (state == State::Fresh && one.refills() && self.refills())
                .then_some(Shape::Nothing);
        }
        let differs = old
            .iter()
            .zip(new)
            .any(|(old, new)| old.is_clearly_above(new) || new.is_clearly_above(*old));
        let [old, new] = [old, new].map(|shares| shares.map(Share::value));
        if !differs || Draw::Keep.at(lookup) * old[one.shape as usize] < new[one.shape as usize] {
            return None;
        }
        let excess = |shape: Shape| (new[shape as usize] - old[shape as usize]).max(0.0);
        let mut left = Draw::Shape.at(lookup) * Shape::ALL.map(excess).iter().sum::<f64>();
        Shape::ALL.into_iter().find(|shape| {
            left -= excess(*shape);
            left < 0.0
        })
    }

    /// A lookup with this state and shape: the last one of `key` before `lookup`, or its next one, or one of another key.
    pub(super) fn example(
        &self,
        log: &Log,
        lookup: u32,
        key: u32,
        (state, shape): (State, Shape),
    ) -> Option<u32> {
        let wanted = example(log, lookup, key, (state, shape));
        let range = self.of_keys.get(&key).cloned().unwrap_or_default();
        let examples = &self.examples[range.start as usize..range.end as usize];
        let next = examples.partition_point(|one| *one < wanted);
        let mut near = examples.iter().skip(next.saturating_sub(1)).take(2);
        let own = near
            .find(|(what, _)| *what == wanted.0)
            .map(|(_, place)| *place);
        own.or_else(|| {
            drawn(
                &self.seen[state as usize][shape as usize],
                key ^ wanted.0.1.reverse_bits(),
            )
        })
    }

    /// The write of another key that stands for that of `key`, if the log has enough of them.
    pub(super) fn write(&self, key: u32) -> Option<u32> {
        drawn(&self.writes, key).filter(|_| self.writes.len() >= ENOUGH as usize)
    }
}
