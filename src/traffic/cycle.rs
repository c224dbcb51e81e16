//! The requests of a phase whose clients each repeat a fixed cycle of operations.
//!
//! A worker does not know in advance which connection will be free, so it lets its clients take turns: each one contributes enough
//! whole cycles for its pipeline, which go to the connections that have room. The requests therefore depend only on the seed.

use std::ops::Range;

use super::rng::below;
use super::{Keys, Stream};
use cachebench_model::plan::{Cycle, KeyDistribution, Load};

/// A client's turn ends after this number of requests, even if its cycle is longer.
const LONGEST_TURN: u64 = 1000;
/// [`CycleRequests::draw_all`] draws at least this many requests at a time.
const DRAWN_AHEAD: usize = 128;

/// Generates the operations and keys of one worker.
#[derive(Debug, Clone)]
pub struct CycleRequests {
    /// An operation, how often it is sent in a row, and the index of its keys in `groups`.
    steps: Vec<(u16, u64, usize)>,
    groups: Vec<Group>,
    /// For each client of the worker, and then for each group: the client's range of keys, and its next key in order.
    cursors: Vec<(Range<u64>, u64)>,
    clients: usize,
    /// The client whose turn it is, and how many requests the turn has left.
    client: usize,
    left_in_turn: u64,
    /// The length of the current turns, and of those that are not cut short by the end of the phase.
    turn: u64,
    whole_turn: u64,
    /// The number of requests that each client sends after the current turns.
    left_in_phase: u64,
    /// The index of the step, and how many of its requests were generated: now, and when the current turns began.
    place: (usize, u64),
    place_before: (usize, u64),
    /// The index of the group of the last request.
    group: usize,
    stream: Stream,
    /// If all clients draw the same keys, the stream as it was when the current turns began.
    stream_before: Option<Stream>,
    /// Whether a turn depends on nothing but `stream_before` and `place_before`.
    has_equal_turns: bool,
    /// Requests that were drawn ahead, and the index of the next one.
    drawn: Vec<(u16, u64)>,
    next_drawn: usize,
}

/// How some operations choose their keys.
#[derive(Debug, Clone)]
enum Group {
    Sequential,
    Uniform,
    Drawn(Keys),
}

/// Enough whole cycles to fill the `pipeline`. Shorter turns would fill it with the copies of one key that all clients send.
fn whole_turn(cycle: &Cycle, pipeline: u32) -> u64 {
    let lengths = cycle.steps.iter().map(|step| step.1);
    let length = lengths.fold(0, u64::saturating_add).clamp(1, LONGEST_TURN);
    u64::from(pipeline)
        .next_multiple_of(length)
        .clamp(1, LONGEST_TURN)
}

impl CycleRequests {
    /// Creates the generator of worker `worker` of `workers`. `stream_of` returns the random numbers of a worker.
    pub(crate) fn new(
        cycle: &Cycle,
        load: &Load,
        (worker, workers): (u64, u64),
        stream_of: impl Fn(u64) -> Stream,
    ) -> Self {
        let separate = cycle.separate.iter().map(|one| (&one.keys, &one.order));
        let keys: Vec<_> = [(&load.keys, &load.order)]
            .into_iter()
            .chain(separate)
            .collect();
        let group = |(range, order): &(&Range<u64>, &KeyDistribution)| match order {
            KeyDistribution::Sequential => Group::Sequential,
            KeyDistribution::Uniform => Group::Uniform,
            _ => Group::Drawn(Keys::new(order, range, range.end, worker, workers)),
        };
        let step = |(operation, times): &(usize, u64)| {
            let group = cycle
                .separate
                .iter()
                .position(|one| one.operations.contains(operation));
            (
                *operation as u16,
                *times,
                group.map_or(0, |index| index + 1),
            )
        };
        let all_clients = u64::from(load.clients).max(1);
        let clients = (worker..all_clients.max(worker + 1)).step_by(workers.max(1) as usize);
        let mut cursors = Vec::new();
        for client in clients {
            for (range, _) in &keys {
                let own = if cycle.splits_keys {
                    part(range, client, all_clients)
                } else {
                    (*range).clone()
                };
                cursors.push((own.clone(), own.start));
            }
        }
        let clients = cursors.len() / keys.len();
        let is_uniform = keys.iter().all(|one| *one.1 == KeyDistribution::Uniform);
        let stream = stream_of(if cycle.has_same_keys { 0 } else { worker });
        Self {
            steps: cycle.steps.iter().map(step).collect(),
            groups: keys.iter().map(group).collect(),
            cursors,
            clients,
            client: clients - 1,
            left_in_turn: 0,
            turn: 0,
            whole_turn: whole_turn(cycle, load.pipeline),
            left_in_phase: load.until.count().map_or(0, |count| count / all_clients),
            place: (0, 0),
            place_before: (0, 0),
            group: 0,
            has_equal_turns: cycle.has_same_keys && !cycle.splits_keys && is_uniform,
            drawn: Vec::new(),
            next_drawn: 0,
            stream_before: cycle.has_same_keys.then(|| stream.clone()),
            stream,
        }
    }

    /// Draws the operation and the key for each of `places`. Every request must have one key, and must be drawn by this method.
    #[inline(never)]
    pub fn draw_all<'a>(&mut self, places: impl Iterator<Item = (&'a mut u16, &'a mut u64)>) {
        let mut next = self.next_drawn;
        for (operation, key) in places {
            if next == self.drawn.len() {
                self.draw_ahead();
                next = 0;
            }
            (*operation, *key) = self.drawn[next];
            next += 1;
        }
        self.next_drawn = next;
    }

    /// Replaces `drawn` by the requests of the next turns. A turn that is the same for all clients is drawn only once.
    #[inline(never)]
    fn draw_ahead(&mut self) {
        self.drawn.clear();
        while self.drawn.len() < DRAWN_AHEAD {
            let start = self.drawn.len();
            self.next_turn();
            while self.left_in_turn > 0 {
                let request = (self.operation(), self.key());
                self.drawn.push(request);
            }
            if self.has_equal_turns {
                let turn = self.drawn.len() - start;
                let copies = (self.clients - 1 - self.client).min(DRAWN_AHEAD / turn);
                let end = self.drawn.len() + copies * turn;
                while self.drawn.len() < end {
                    self.drawn.extend_from_within(
                        start..self.drawn.len().min(start + end - self.drawn.len()),
                    );
                }
                self.client += copies;
            }
        }
    }

    /// Begins the next request, and returns the index of its operation.
    #[inline(always)]
    pub(crate) fn operation(&mut self) -> u16 {
        if self.left_in_turn == 0 {
            self.next_turn();
        }
        self.left_in_turn -= 1;
        let (step, done) = self.place;
        let (operation, times, group) = self.steps.get(step).copied().unwrap_or_default();
        self.place = match done + 1 < times {
            true => (step, done + 1),
            false if step + 1 < self.steps.len() => (step + 1, 0),
            false => (0, 0),
        };
        self.group = group;
        operation
    }

    /// Returns the next key of the request that has begun last.
    #[inline(always)]
    pub(crate) fn key(&mut self) -> u64 {
        let cursor = self
            .cursors
            .get_mut(self.client * self.groups.len() + self.group);
        match (self.groups.get_mut(self.group), cursor) {
            (Some(Group::Drawn(keys)), _) => keys.draw(&mut self.stream),
            (Some(Group::Uniform), Some((range, _))) => {
                range.start
                    + below(
                        self.stream.word(),
                        range.end.saturating_sub(range.start).max(1),
                    )
                    .0
            }
            (Some(Group::Sequential), Some((range, next))) => {
                let after = if *next + 1 < range.end {
                    *next + 1
                } else {
                    range.start
                };
                std::mem::replace(next, after)
            }
            _ => 0,
        }
    }

    #[inline(always)]
    fn next_turn(&mut self) {
        self.client += 1;
        if self.client < self.clients {
            self.place = self.place_before;
            if let Some(before) = &self.stream_before {
                self.stream = before.clone();
            }
        } else {
            self.client = 0;
            self.place_before = self.place;
            if let Some(before) = &mut self.stream_before {
                *before = self.stream.clone();
            }
            self.turn = match self.left_in_phase {
                0 => self.whole_turn,
                left => left.min(self.whole_turn),
            };
            self.left_in_phase = self.left_in_phase.saturating_sub(self.turn);
        }
        self.left_in_turn = self.turn;
    }
}

/// The keys of client `client` of `clients`. The parts have the same length, apart from the last one. Clients for which no keys are
/// left begin again with the first part.
fn part(range: &Range<u64>, client: u64, clients: u64) -> Range<u64> {
    let keys = range.end.saturating_sub(range.start).max(1);
    let length = keys.div_ceil(clients);
    let start = range.start + client % keys.div_ceil(length) * length;
    start..range.end.min(start + length)
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_model::plan::{Operation, PhaseEnd};

    #[test]
    fn requests_that_are_drawn_ahead_equal_those_drawn_one_by_one() {
        let orders = [KeyDistribution::Uniform, KeyDistribution::Sequential];
        for (clients, gets, requests) in [(1, 1, 50), (7, 10, 1000), (300, 1, 900), (3, 1500, 7000)]
        {
            for case in 0..8 {
                let cycle = Cycle {
                    steps: vec![(0, 1), (1, gets)],
                    separate: Vec::new(),
                    splits_keys: case & 1 != 0,
                    has_same_keys: case & 2 != 0,
                };
                let load = Load {
                    clients,
                    order: orders[case / 4].clone(),
                    until: PhaseEnd::Count(requests),
                    ..Load::of(vec![Operation::get(); 2], 0..100_000)
                };
                let mut single = CycleRequests::new(&cycle, &load, (0, 1), |worker| {
                    Stream::new(1, 0, 0, worker)
                });
                let (mut ahead, mut drawn) = (single.clone(), vec![(0, 0); requests as usize]);
                for batch in drawn.chunks_mut(13) {
                    ahead.draw_all(batch.iter_mut().map(|(operation, key)| (operation, key)));
                }
                let expected =
                    Vec::from_iter((0..requests).map(|_| (single.operation(), single.key())));
                assert_eq!(drawn, expected, "{clients} clients, {cycle:?}");
            }
        }
    }

    #[test]
    fn a_pipeline_has_the_keys_of_one_client() {
        let cycle = Cycle {
            steps: vec![(0, 1)],
            separate: Vec::new(),
            splits_keys: false,
            has_same_keys: true,
        };
        let load = Load {
            clients: 2,
            pipeline: 3,
            until: PhaseEnd::Count(12),
            ..Load::of(vec![Operation::get()], 0..100)
        };
        let mut requests =
            CycleRequests::new(&cycle, &load, (0, 1), |worker| Stream::new(1, 0, 0, worker));
        let keys: Vec<_> = (0..12)
            .map(|_| (requests.operation(), requests.key()).1)
            .collect();
        assert_eq!(keys, [0, 1, 2, 0, 1, 2, 3, 4, 5, 3, 4, 5]);
    }
}
