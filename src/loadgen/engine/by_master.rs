//! Gives each connection that is bound to a master the requests for that master's keys.
//!
//! The requests are drawn as for any other load, and wait in a queue for each master, as they do in memtier_benchmark. A connection
//! whose queue is too short draws more, also for the others.

use std::collections::VecDeque;
use std::sync::Arc;

use super::Engine;
use crate::binding::{Binding, Shards};
use crate::cluster::Destination;
use crate::connection::Sent;
use cachebench_model::plan::{ClusterPipeline, KeyChoice, KeyDistribution, Load};

/// A queue is full with this many requests besides those that fill the pipelines of all connections. Chance alone rarely gets it there.
const QUEUED_MAX: usize = 8192;
/// The same where requests may be skipped. That costs less than a queue that does not fit into the processor's cache.
const QUEUED_MAX_WITH_SKIPS: usize = 256;
/// Drawing fewer requests at a time would cost more for each.
const DRAWN_MIN: usize = 32;
/// A connection stops drawing after this many rounds, each of which should be enough. Its master may have none of the keys.
const ROUNDS_WITH_SKIPS: usize = 4;

#[derive(Debug, Default)]
struct Queue {
    /// The operation, the first key and the destination of each request.
    requests: VecDeque<(u16, u64, Destination)>,
    further_keys: VecDeque<u64>,
    /// Whether a connection has found the queue empty.
    is_awaited: bool,
}

/// The requests of a worker that are drawn, and wait for a connection to their master.
#[derive(Debug)]
pub(crate) struct Queues {
    shards: Arc<Shards>,
    queues: Vec<Queue>,
    length_max: usize,
    /// Whether a request for a full queue is left out, so that each master works at its own pace, as under redis-benchmark. Otherwise
    /// the faster masters wait.
    may_skip: bool,
    queued: u64,
    /// The number of all requests that were drawn.
    pub(crate) drawn: u64,
    /// Whether a queue that a connection waits for has got a request.
    pub(crate) has_news: bool,
}

impl Queues {
    pub(crate) fn new(shards: &Arc<Shards>, load: &Load, connections: usize) -> Self {
        // Among uniformly random keys, no single request is missed.
        let is_random = load.order == KeyDistribution::Uniform
            && load.cycle.is_none()
            && load
                .operations
                .iter()
                .all(|operation| operation.key != KeyChoice::New);
        let may_skip = is_random && load.options.cluster_pipeline == ClusterPipeline::OneMaster;
        let spare = if may_skip {
            QUEUED_MAX_WITH_SKIPS
        } else {
            QUEUED_MAX
        };
        Self {
            shards: Arc::clone(shards),
            queues: (0..shards.count()).map(|_| Queue::default()).collect(),
            length_max: spare + connections * load.pipeline as usize,
            may_skip,
            queued: 0,
            drawn: 0,
            has_news: false,
        }
    }

    /// The shard of `binding` with the most requests.
    fn longest(&self, binding: &Binding) -> usize {
        let own = binding.own.iter().copied();
        own.max_by_key(|shard| self.queues[*shard].requests.len())
            .unwrap_or(0)
    }

    /// How many more requests may be drawn while `unsent` are left in the phase. Unless some may be skipped, all that are drawn are sent.
    fn left_to_draw(&self, unsent: u64) -> u64 {
        if self.may_skip && unsent > 0 {
            u64::MAX
        } else {
            unsent.saturating_sub(self.queued)
        }
    }

    fn may_draw(&self, round: usize) -> bool {
        let has_room = || {
            self.queues
                .iter()
                .all(|queue| queue.requests.len() < self.length_max)
        };
        self.may_skip && round < ROUNDS_WITH_SKIPS || has_room()
    }

    /// A request without a known slot goes to the shard `own`.
    #[inline]
    fn push(&mut self, sent: &Sent, further_keys: &[u64], destination: Destination, own: usize) {
        let queue = &mut self.queues[destination
            .slot
            .map_or(own, |slot| self.shards.of_slot(slot))];
        if self.may_skip && queue.requests.len() >= self.length_max {
            return;
        }
        queue
            .requests
            .push_back((sent.operation, sent.key, destination));
        if !further_keys.is_empty() {
            queue.further_keys.extend(further_keys);
        }
        self.has_news |= std::mem::take(&mut queue.is_awaited);
        self.queued += 1;
    }
}

impl Engine {
    /// Puts up to `limit` scheduled requests for one master of `binding` into the batch.
    #[inline(never)]
    pub(super) fn take_batch_for(&mut self, binding: &Binding, limit: usize, now_ns: u64) {
        let Some(mut queues) = self.queues.take() else {
            return;
        };
        let mut shard = queues.longest(binding);
        for round in 0.. {
            let missing = limit.saturating_sub(queues.queues[shard].requests.len());
            let left = queues.left_to_draw(self.schedule.left());
            if missing == 0 || left == 0 || !queues.may_draw(round) {
                break;
            }
            let wanted = (missing * queues.queues.len()).clamp(DRAWN_MIN, QUEUED_MAX);
            self.draw_into(&mut queues, left.min(wanted as u64) as usize, shard);
            shard = queues.longest(binding);
        }
        let available = queues.queues[shard].requests.len();
        if available == 0 {
            binding
                .own
                .iter()
                .for_each(|own| queues.queues[*own].is_awaited = true);
        }
        self.take_batch(limit.min(available), now_ns);
        self.destinations.clear();
        let queue = &mut queues.queues[shard];
        for (sent, (operation, key, destination)) in self.batch.iter_mut().zip(&queue.requests) {
            (sent.operation, sent.key) = (*operation, *key);
            self.destinations.push(*destination);
        }
        queue.requests.drain(..self.batch.len());
        if !queue.further_keys.is_empty() {
            let further =
                |sent: &Sent| self.rules[usize::from(sent.operation)].further_keys as usize;
            let count: usize = self.batch.iter().map(further).sum();
            self.drawn.extend(queue.further_keys.drain(..count));
        }
        queues.queued -= self.batch.len() as u64;
        self.queues = Some(queues);
    }

    fn draw_into(&mut self, queues: &mut Queues, count: usize, own: usize) {
        self.batch.clear();
        self.batch.resize(count, Sent::default());
        self.draw_batch();
        self.find_destinations();
        let mut further_keys = self.drawn.as_slice();
        for (sent, destination) in self.batch.iter().zip(&self.destinations) {
            let others = super::take_further(&self.rules, sent, &mut further_keys);
            queues.push(sent, others, *destination, own);
        }
        self.drawn.clear();
        queues.drawn += count as u64;
    }

    /// Finds the destination of each request in the batch.
    #[inline]
    pub(super) fn find_destinations(&mut self) {
        self.destinations.clear();
        if let Some(slots) = &mut self.slots {
            slots.refresh();
            let destination =
                |sent: &Sent| slots.destination(sent.operation, sent.key, &mut self.source);
            self.destinations.extend(self.batch.iter().map(destination));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::Map;
    use crate::server_address::Peer;

    /// Returns how many requests may still be drawn of 100, after 40 were drawn for one master.
    fn left_after_drawing(settings: &str) -> u64 {
        let yaml = format!("keys: 9\nphases: [ read: {{ count: 100, {settings} }} ]");
        let plan = cachebench_workload::parse(&yaml).unwrap();
        let node = |port| Peer::announced("127.0.0.1", port);
        let map = Map::new(&[(0..=9, node(1)), (10..=16_383, node(2))]).unwrap();
        let mut queues = Queues::new(&Arc::new(Shards::of(&map)), plan.loads().next().unwrap(), 2);
        let destination = Destination {
            slot: Some(10),
            reads: true,
        };
        (0..40).for_each(|_| queues.push(&Sent::default(), &[], destination, 0));
        assert_eq!(queues.left_to_draw(0), 0);
        queues.left_to_draw(100)
    }

    #[test]
    fn only_random_keys_are_drawn_beyond_the_count_of_the_phase() {
        assert_eq!(
            left_after_drawing("cluster_pipeline: one_master, keys: uniform"),
            u64::MAX
        );
        assert_eq!(
            left_after_drawing("cluster_pipeline: one_master, keys: zipfian"),
            60
        );
        assert_eq!(
            left_after_drawing("cluster_pipeline: each_master, keys: uniform"),
            60
        );
    }
}
