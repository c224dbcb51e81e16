//! Gives each connection that is bound to a master the requests for that master's keys. They are drawn as for any other load: a
//! connection whose queue is too short draws more, also for the others.

use super::Engine;
use crate::binding::Binding;
use crate::connection::Sent;
use crate::master_queues::{QUEUED_MAX, Queues};

/// Drawing fewer requests at a time would cost more for each.
const DRAWN_MIN: usize = 32;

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
            queues.push(sent.operation, sent.key, others, *destination, own);
        }
        self.drawn.clear();
        queues.drawn += count as u64;
    }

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
