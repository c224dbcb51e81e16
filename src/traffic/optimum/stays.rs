//! Chooses how long each written value stays in the cache, if a value that was evicted cannot come back.
//!
//! Each place in the cache is a path through time, which takes in values where they are written and drops them after one of their
//! reads. It costs 1 for every read that it does not serve. The best paths together are a flow of minimum cost.

use std::cmp::Reverse;

use super::flow::Network;
use super::{Budget, Entry, ExistingKeys, Step};

/// For each choice and each expected search, a flow visits about so many edges.
const VISITS_PER_CHOICE: usize = 13;

/// A value that is read at least once. Time counts only the changes from writing to reading, because only writes need room.
struct Value {
    /// The index of the entry that writes it.
    written: usize,
    time: usize,
    /// The choices, from the shortest to the longest.
    stays: Vec<Stay>,
}

#[derive(Clone, Copy)]
struct Stay {
    /// The index and the time of the last read.
    until: usize,
    time: usize,
    hits: i64,
}

/// Returns for each entry whether it is a hit, or `None` if that would exceed the budget.
pub(super) fn best(list: &[Entry], keys: usize, room: usize, budget: Budget) -> Option<Vec<bool>> {
    // Each search finds paths with fewer hits than the one before, and all hits together are at most the reads.
    let searches = room.min(list.len().isqrt()).max(100);
    let (mut values, reads_until) =
        values(list, keys, budget.visits() / VISITS_PER_CHOICE / searches)?;
    let mut chosen: Vec<(usize, usize)> = match reads_until.len() {
        // All values are written before the first read.
        ..=2 => {
            values.sort_by_key(|value| Reverse(value.stays.last().map(|stay| stay.hits)));
            values
                .iter()
                .take(room)
                .filter_map(|value| Some((value.written, value.stays.last()?.until)))
                .collect()
        }
        _ => by_flow(&values, &reads_until, room, budget)?,
    };
    chosen.sort_unstable();
    let (mut chosen, mut held_until) = (chosen.into_iter().peekable(), vec![0; keys]);
    let hits = list.iter().enumerate().map(|(index, entry)| {
        let until = &mut held_until[entry.key as usize];
        let is_hit = index < *until;
        if let Some((_, last)) = chosen.next_if(|(written, _)| *written == index) {
            *until = last + 1;
        }
        is_hit
    });
    Some(hits.collect())
}

/// Also returns the number of reads of these values up to each time.
fn values(list: &[Entry], keys: usize, stays_max: usize) -> Option<(Vec<Value>, Vec<i64>)> {
    let mut is_wanted = ExistingKeys::none(keys);
    let mut is_read_next = vec![false; list.len()];
    for (entry, is_read) in list.iter().zip(&mut is_read_next).rev() {
        *is_read = is_wanted.has(entry.key);
        is_wanted.set(entry.key, entry.reads > 0);
    }
    let (mut values, mut reads_until, mut stays) = (Vec::<Value>::new(), vec![0], 0);
    // For each key, the index of its value plus 1, or 0.
    let mut current = vec![0_usize; keys];
    for (index, entry) in list.iter().enumerate() {
        let (current, mut time) = (&mut current[entry.key as usize], reads_until.len() - 1);
        if entry.reads > 0 && *current > 0 {
            if values.last()?.time == time {
                reads_until.push(reads_until[time]);
                time += 1;
            }
            reads_until[time] += i64::from(entry.reads);
            let own = &mut values[*current - 1].stays;
            let hits = own.last().map_or(0, |stay| stay.hits) + i64::from(entry.reads);
            stays += usize::from(own.pop_if(|stay| stay.time == time).is_none());
            own.push(Stay {
                until: index,
                time,
                hits,
            });
            if time > 1 && stays > stays_max {
                return None;
            }
        }
        match entry.step {
            Step::Read => {}
            Step::Fill | Step::Write if is_read_next[index] => {
                values.push(Value {
                    written: index,
                    time,
                    stays: Vec::new(),
                });
                *current = values.len();
            }
            Step::Fill | Step::Write | Step::Delete => *current = 0,
        }
    }
    Some((values, reads_until))
}

/// Returns the first and the last entry of each stay in the best cache.
fn by_flow(
    values: &[Value],
    reads_until: &[i64],
    room: usize,
    budget: Budget,
) -> Option<Vec<(usize, usize)>> {
    let times = reads_until.len();
    let (mut network, mut choices) = (
        Network::new(times + values.len(), budget.visits()),
        Vec::new(),
    );
    for (node, value) in (times..).zip(values) {
        network.connect((value.time, node), 1, 0);
        for stay in &value.stays {
            let unserved = reads_until[stay.time] - reads_until[value.time] - stay.hits;
            choices.push((
                network.connect((node, stay.time), 1, unserved),
                (value.written, stay.until),
            ));
        }
    }
    for time in 1..times {
        network.connect(
            (time - 1, time),
            room,
            reads_until[time] - reads_until[time - 1],
        );
    }
    network.send(room, times - 1)?;
    Some(
        choices
            .into_iter()
            .filter(|(edge, _)| network.is_full(*edge))
            .map(|(_, stay)| stay)
            .collect(),
    )
}
