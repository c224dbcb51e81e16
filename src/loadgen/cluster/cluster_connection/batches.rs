//! The fast path for ordinary requests: their slots are known when they are drawn, and their replies are returned in runs. Whatever is
//! unusual, such as a node that is not ready or a reply that is an error, takes the general path.

use std::ops::Range;
use std::task::Waker;
use std::time::Instant;

use super::{ClusterConnection, Outcome};
use crate::cluster::node_connection::{Before, Id, TimedReplies};
use crate::cluster::router::Destination;

/// A new entry of [`TimedReplies`] is compared with this many earlier ones. The replies of several nodes alternate.
const RECENT_ENTRIES: usize = 8;

impl ClusterConnection {
    /// Sends a single command to each of `destinations`. `encode` appends the next one. The caller counts the requests by slot.
    #[inline]
    pub(crate) fn send_batch(
        &mut self,
        destinations: &[Destination],
        mut encode: impl FnMut(&mut Vec<u8>),
        waker: &Waker,
    ) {
        self.update_readers();
        self.watch.now = Instant::now();
        // In a loop of their own, the cache misses in the slot map overlap.
        let mut nodes = std::mem::take(&mut self.batch_nodes);
        nodes.extend(
            destinations
                .iter()
                .map(|destination| self.node_for(*destination)),
        );
        let mut destinations = destinations.iter();
        for run in nodes.chunk_by(|one, other| one == other) {
            let node = run[0];
            let first = self.first + self.pending.len() as Id;
            let first_byte = self.requests.len();
            for destination in destinations.by_ref().take(run.len()) {
                let start = self.requests.len();
                encode(&mut self.requests);
                let request = self.addressed(start, node, *destination);
                self.pending.push_back(request);
            }
            let ids = first..first + run.len() as Id;
            match self.connections.get_mut(node) {
                Some(connection) if connection.is_ready() => {
                    let bytes = self.requests.get(first_byte..).unwrap_or_default();
                    connection.send_run(ids, bytes, self.watch.now);
                }
                _ => ids.for_each(|id| self.dispatch(id, node, Before::Nothing)),
            }
        }
        nodes.clear();
        self.batch_nodes = nodes;
        self.flush_nodes(waker);
    }

    /// Returns the replies to the oldest requests, as far as `node` has sent them in one run. Returns false if there is none.
    #[inline]
    pub(super) fn deliver_run(&mut self, node: usize) -> bool {
        let is_whole = self.pending.iter().map(|request| request.part.is_none());
        let connection = self.connections.get_mut(node);
        let Some(run) = connection.and_then(|connection| connection.take_run(self.first, is_whole))
        else {
            return false;
        };
        self.unread.buffer().extend_from_slice(run.bytes);
        let (replies, during) = (run.replies, run.during);
        if self.time_replies(node, during, replies as u64)
            && let Some(first) = self.pending.front()
        {
            self.report(first, Outcome::Success);
        }
        self.map.set_failing(node, false);
        self.watch.passed_over = 0;
        if self.answered_by.is_some() || self.reports_all() {
            (0..replies).for_each(|_| self.remove_oldest(Outcome::Success));
        } else {
            self.forget_oldest(replies);
        }
        true
    }

    /// Returns whether these are the first replies with this wait.
    #[inline]
    pub(super) fn time_replies(&mut self, node: usize, during: Range<Instant>, count: u64) -> bool {
        let mut recent = self.timed_replies.iter_mut().rev().take(RECENT_ENTRIES);
        if let Some(same) = recent.find(|one| one.node == node && one.during == during) {
            same.count += count;
            return false;
        }
        if let Some(connection) = self.connections.get_mut(node) {
            connection.note_time(during.start);
        }
        if self.watch.client.is_some() {
            self.timed_replies.push(TimedReplies {
                node,
                during,
                count,
            });
        }
        true
    }

    #[inline]
    pub(crate) fn take_timed_replies(&mut self) -> impl Iterator<Item = TimedReplies> {
        self.timed_replies.drain(..)
    }
}
