//! Takes requests for a failing node out of the order of a connection, so that they hold up neither the replies behind them nor new
//! requests. The client asks for their replies separately.

use std::collections::{BTreeMap, VecDeque};

use super::{ClusterConnection, ForwardedRequest, Outcome, return_reply};
use crate::cluster::node_connection::{Id, TIMEOUT};
use crate::cluster::router::Router;
use crate::cluster::split_by_server::ValueOrder;
use crate::cluster::split_by_slot::{Joined, Merge};

/// An estimate of the memory for a request besides its encoded bytes, here and in the client.
const OVERHEAD_BYTES: usize = 512;

#[derive(Default)]
pub(super) struct Aside {
    /// Each request with its encoded bytes.
    requests: BTreeMap<Id, (ForwardedRequest, Vec<u8>)>,
    /// By the number of their first request.
    groups: BTreeMap<Id, Group>,
    /// The groups that have all their replies.
    answered: VecDeque<Id>,
    bytes: usize,
}

/// Consecutive requests that were set aside together, such as the parts of an MGET.
struct Group {
    end: Id,
    /// Number of requests without a reply.
    missing: usize,
    joined: (Joined, ValueOrder),
}

impl Aside {
    #[inline]
    pub(super) fn is_empty(&self) -> bool {
        self.groups.is_empty()
    }

    pub(super) fn request(&mut self, id: Id) -> Option<(&mut ForwardedRequest, &[u8])> {
        let (request, bytes) = self.requests.get_mut(&id)?;
        Some((request, bytes))
    }

    pub(super) fn note_reply(&mut self, id: Id) {
        if let Some((first, group)) = self.groups.range_mut(..=id).next_back() {
            group.missing = group.missing.saturating_sub(1);
            if group.missing == 0 {
                self.answered.push_back(*first);
            }
        }
    }
}

impl ClusterConnection {
    /// Whether the oldest request waits for a failing node while others work, and may be set aside.
    #[inline]
    pub(crate) fn is_held_up(&self) -> bool {
        let oldest = self.pending.front();
        let node = oldest.and_then(|oldest| self.connections.get(oldest.node));
        node.is_some_and(|node| node.is_failing())
            && !self.early_replies.contains_key(&self.first)
            && self.connections.iter().any(|other| other.is_ready())
            && self.watch.may_pass_over()
            && (self.watch.client).is_some_and(|client| self.aside.bytes < client.aside_bytes_max)
    }

    /// Sets the oldest `commands` commands aside, and returns the number by which their replies are known.
    pub(crate) fn set_aside(&mut self, mut commands: usize) -> u64 {
        let first = self.first;
        // The first parts of a split command may be answered already.
        let mut joined = (std::mem::take(&mut self.joined.0), ValueOrder::default());
        let mut missing = 0;
        while commands > 0
            && let Some(request) = self.pending.front().copied()
        {
            let begin = (request.start - self.cleared) as usize;
            let bytes = self.requests.get(begin..begin + request.length);
            let bytes = bytes.unwrap_or_default().to_vec();
            self.aside.bytes += request.length + OVERHEAD_BYTES;
            self.aside.requests.insert(self.first, (request, bytes));
            missing += usize::from(!self.early_replies.contains_key(&self.first));
            if request.part == Some((Merge::List, true)) && self.router != Router::HashSlots {
                self.joined.1.move_oldest_to(&mut joined.1);
            }
            if request.part.is_none_or(|(_, is_last)| is_last) {
                commands = commands.saturating_sub(request.commands.into());
            }
            self.pop_oldest();
        }
        let end = self.first;
        let group = Group {
            end,
            missing,
            joined,
        };
        self.aside.groups.insert(first, group);
        self.watch.passed_over = self.watch.passed_over.saturating_add(1);
        first
    }

    /// Returns the number and the replies of commands that were set aside and are answered now.
    #[inline]
    pub(crate) fn take_late_replies(&mut self) -> Option<(u64, Vec<u8>)> {
        let first = self.aside.answered.pop_front()?;
        let mut group = self.aside.groups.remove(&first)?;
        let mut replies = Vec::new();
        for id in first..group.end {
            let (request, _) = self.aside.requests.remove(&id)?;
            let reply = self.early_replies.remove(&id)?;
            self.aside.bytes -= request.length + OVERHEAD_BYTES;
            return_reply(&reply, request.part, &mut group.joined, &mut replies);
            self.count_reply(&request, Outcome::of(&reply, request.commands));
        }
        Some((first, replies))
    }

    /// Fails the commands that were set aside under the number `first`. A node that has got one of them loses its connection, because a
    /// late reply would be taken for the next one.
    pub(crate) fn time_out(&mut self, first: u64) {
        let end = self
            .aside
            .groups
            .get(&first)
            .map_or(first, |group| group.end);
        for id in first..end {
            let node = self.aside.request(id).map(|(request, _)| request.node);
            let Some(node) = node.filter(|_| !self.early_replies.contains_key(&id)) else {
                continue;
            };
            if (self.connections.get_mut(node)).is_some_and(|connection| connection.withdraw(id)) {
                self.fail(id, TIMEOUT);
            } else {
                self.close(node, TIMEOUT);
            }
        }
    }
}
