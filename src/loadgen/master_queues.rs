//! The requests that are drawn, and wait for a connection that is bound to their master, as they do in memtier_benchmark.

use std::collections::VecDeque;
use std::sync::Arc;

use super::binding::{Binding, Shards};
use super::cluster::Destination;
use cachebench_model::plan::{ClusterPipeline, KeyChoice, KeyDistribution, Load};

/// A queue is full with this many requests besides those that fill the pipelines of all connections. Chance alone rarely gets it there.
pub(crate) const QUEUED_MAX: usize = 8192;
/// The same where requests may be skipped. That costs less than a queue that does not fit into the processor's cache.
const QUEUED_MAX_WITH_SKIPS: usize = 256;
/// Once a queue is full, a connection draws at most this many batches to find keys of its own master, which may have none.
const ROUNDS_WITH_SKIPS: usize = 4;

#[derive(Debug, Default)]
pub(crate) struct Queue {
    /// The operation, the first key and the destination of each request.
    pub(crate) requests: VecDeque<(u16, u64, Destination)>,
    pub(crate) further_keys: VecDeque<u64>,
    /// Whether a connection has found the queue empty.
    pub(crate) is_awaited: bool,
}

/// The requests of a worker that are drawn, and wait for a connection to their master.
#[derive(Debug)]
pub(crate) struct Queues {
    shards: Arc<Shards>,
    pub(crate) queues: Vec<Queue>,
    length_max: usize,
    /// Whether a request for a full queue is left out, so that each master works at its own pace, as under redis-benchmark. Otherwise
    /// the faster masters wait.
    may_skip: bool,
    pub(crate) queued: u64,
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
    pub(crate) fn longest(&self, binding: &Binding) -> usize {
        let own = binding.own.iter().copied();
        own.max_by_key(|shard| self.queues[*shard].requests.len())
            .unwrap_or(0)
    }

    /// How many more requests may be drawn while `unsent` are left in the phase. Unless some may be skipped, all that are drawn are sent.
    pub(crate) fn left_to_draw(&self, unsent: u64) -> u64 {
        if self.may_skip && unsent > 0 {
            u64::MAX
        } else {
            unsent.saturating_sub(self.queued)
        }
    }

    pub(crate) fn may_draw(&self, round: usize) -> bool {
        let has_room = || {
            self.queues
                .iter()
                .all(|queue| queue.requests.len() < self.length_max)
        };
        self.may_skip && round < ROUNDS_WITH_SKIPS || has_room()
    }

    /// A request without a known slot goes to the shard `own`.
    #[inline]
    pub(crate) fn push(
        &mut self,
        operation: u16,
        key: u64,
        further_keys: &[u64],
        destination: Destination,
        own: usize,
    ) {
        let queue = &mut self.queues[destination
            .slot
            .map_or(own, |slot| self.shards.of_slot(slot))];
        if self.may_skip && queue.requests.len() >= self.length_max {
            return;
        }
        queue.requests.push_back((operation, key, destination));
        if !further_keys.is_empty() {
            queue.further_keys.extend(further_keys);
        }
        self.has_news |= std::mem::take(&mut queue.is_awaited);
        self.queued += 1;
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
        let mut queues = Queues::new(
            &Arc::new(Shards::of(&map)),
            plan.first().loads().next().unwrap(),
            2,
        );
        let destination = Destination {
            slot: Some(10),
            reads: true,
        };
        (0..40).for_each(|_| queues.push(0, 0, &[], destination, 0));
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
