//! How often each shape of a reaction follows in each state, and which reaction a lookup gets in a state that was not recorded.

use super::shares::{Draw, ENOUGH, Share};
use super::uses::{Log, Mark, NONE, some};
use super::{Shape, State};

/// The lookups of one kind.
#[derive(Debug, Default)]
pub(super) struct Table {
    /// The lookups that tell what the application does, by state and shape.
    pub(super) seen: [[Vec<u32>; 3]; 3],
    /// Groups that have written whole keys which these lookups ask for.
    writes: Vec<u32>,
    /// By the recorded state and the other one.
    differences: [[Difference; 3]; 3],
    pub(super) has_misses: bool,
    /// Whether the application itself mostly writes a key that it has missed.
    pub(super) refills: bool,
}

/// How the reactions differ between two states.
#[derive(Debug, Clone, Copy, Default)]
enum Difference {
    #[default]
    Unclear,
    /// The log has no read with the second outcome, such as no miss.
    Unseen,
    /// For each of the two outcomes, the share of reads that each [`Shape`] of reaction follows.
    Clear([[f64; 3]; 2]),
}

/// One of `all`, and for a key always the same.
#[inline]
pub(super) fn drawn(all: &[u32], key: u32) -> Option<u32> {
    all.get((Draw::Example.at(key) * all.len() as f64) as usize)
        .copied()
}

impl Table {
    pub(super) fn all(log: &Log) -> Vec<Self> {
        let mut listed = log.for_keys(NONE);
        log.lookups()
            .iter()
            .map(|own| Self::of(log, own, &mut listed))
            .collect()
    }

    /// `listed` has for each key the last write that is among the [`Self::writes`].
    fn of(log: &Log, lookups: &[u32], listed: &mut [u32]) -> Self {
        let mut table = Self::default();
        // Another cache misses keys that have existed. The misses of new keys stand in for too few of those, and the misses of keys
        // that never exist only if there are no others.
        let mut misses: [Vec<u32>; 3] = Default::default();
        for &place in lookups {
            let one = &log[place];
            if let Some(write) = some(one.group).filter(|write| listed[one.key as usize] != *write)
            {
                listed[one.key as usize] = write;
                table.writes.push(write);
            }
            if one.has(Mark::Overlaps) {
                continue;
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

        table.writes.sort_unstable();
        for write in &table.writes {
            listed[log[*write].key as usize] = NONE;
        }
        table.differences = State::ALL.map(|old| State::ALL.map(|new| table.difference(old, new)));
        table.has_misses = table.share(State::Missing, Shape::Nothing).all > 0;
        let usual = if table.has_misses {
            State::Missing
        } else {
            State::Fresh
        };
        table.refills = table.share(usual, Shape::Refill).is_most();
        table
    }

    pub(super) fn share(&self, state: State, shape: Shape) -> Share {
        let seen = &self.seen[state as usize];
        Share {
            some: seen[shape as usize].len() as u32,
            all: seen.iter().map(Vec::len).sum::<usize>() as u32,
        }
    }

    fn difference(&self, old: State, new: State) -> Difference {
        let [old, new] = [old, new].map(|state| Shape::ALL.map(|shape| self.share(state, shape)));
        let differs =
            |(old, new): (&Share, Share)| old.is_clearly_above(new) || new.is_clearly_above(*old);
        if new[0].all == 0 {
            Difference::Unseen
        } else if old.iter().zip(new).any(differs) {
            Difference::Clear([old, new].map(|shares| shares.map(Share::value)))
        } else {
            Difference::Unclear
        }
    }

    /// The shape that takes the place of the recorded reaction if a lookup finds its key in `state`. The recorded one stays as often as
    /// the shares in both states allow.
    #[inline]
    pub(super) fn instead(&self, log: &Log, lookup: u32, state: State) -> Option<Shape> {
        let one = &log[lookup];
        if state == one.state {
            return None;
        }
        let [old, new] = match &self.differences[one.state as usize][state as usize] {
            Difference::Unclear => return None,
            Difference::Unseen => {
                return (state == State::Fresh && one.refills() && self.refills)
                    .then_some(Shape::Nothing);
            }
            Difference::Clear(shares) => shares,
        };
        if Draw::Keep.at(lookup) * old[one.shape as usize] < new[one.shape as usize] {
            return None;
        }
        let excess = |shape: Shape| (new[shape as usize] - old[shape as usize]).max(0.0);
        let mut left = Draw::Shape.at(lookup) * Shape::ALL.into_iter().map(excess).sum::<f64>();
        Shape::ALL.into_iter().find(|shape| {
            left -= excess(*shape);
            left < 0.0
        })
    }

    /// Picks a recorded read with this outcome and reaction, for a `key` that has none of its own. The same key and field (`form`)
    /// always get the same read.
    #[inline]
    pub(super) fn example(
        &self,
        (key, form): (u32, u32),
        (state, shape): (State, Shape),
    ) -> Option<u32> {
        drawn(
            &self.seen[state as usize][shape as usize],
            key ^ form.reverse_bits(),
        )
    }

    /// The write of another key that stands for that of `key`, if the log has enough of them.
    pub(super) fn write(&self, key: u32) -> Option<u32> {
        drawn(&self.writes, key).filter(|_| self.writes.len() >= ENOUGH as usize)
    }
}
