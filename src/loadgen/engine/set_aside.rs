//! Lets a client go on while its oldest request waits for a failing node.
//!
//! The engine expects replies in the order of the queues of a connection. So it takes such a request off the front of each queue, and
//! puts it back there when its reply has arrived.

use std::collections::VecDeque;

use super::Engine;
use super::sequences::{AsideSequence, Progress};
use crate::connection::{Connection, Sent};
use crate::error::LoadError;
use crate::journal::Request;
use crate::replay;

/// The entries of one request in the queues of its [`Connection`].
#[derive(Debug, Default)]
pub(crate) struct AsideRequest {
    pending: Vec<Sent>,
    further_keys: Vec<u64>,
    asked: Vec<u8>,
    writes: Vec<Request>,
    sequence: Option<AsideSequence>,
}

impl AsideRequest {
    pub(crate) fn sent_ns(&self) -> u64 {
        self.pending.first().map_or(0, |sent| sent.sent_ns)
    }
}

pub(super) fn take_front<T>(queue: &mut VecDeque<T>, count: usize) -> impl Iterator<Item = T> {
    queue.drain(..count.min(queue.len()))
}

pub(super) fn put_front<T>(queue: &mut VecDeque<T>, entries: Vec<T>) {
    for entry in entries.into_iter().rev() {
        queue.push_front(entry);
    }
}

impl Engine {
    /// Processes the replies to requests that were set aside, and sets aside those that hold up `connection`. Call this only after all
    /// other replies are read. Returns whether there was anything to do.
    #[inline]
    pub(crate) fn pass_failing_nodes(
        &mut self,
        connection: &mut Connection,
        now_ns: impl Fn() -> u64,
        out: &mut Vec<u8>,
    ) -> Result<bool, LoadError> {
        let Some(cluster) = connection.cluster() else {
            return Ok(false);
        };
        if let Some((number, replies)) = cluster.take_late_replies() {
            let request = connection.aside.remove(&number);
            let oldest = put_back(connection, request.ok_or(LoadError::UnexpectedReply)?);
            self.handle_replies(connection, &replies, now_ns(), out)?;
            if let Some((open, oldest)) = connection.open.as_mut().zip(oldest) {
                open.resume(oldest);
            }
            return Ok(true);
        }
        if !cluster.is_held_up() {
            return Ok(false);
        }
        let Some(request) = self.take_oldest(connection) else {
            return Ok(false);
        };
        if let Some(cluster) = connection.cluster() {
            let number = cluster.set_aside(request.pending.len());
            connection.aside.insert(number, request);
        }
        Ok(true)
    }

    #[cold]
    fn take_oldest(&mut self, connection: &mut Connection) -> Option<AsideRequest> {
        let first = connection.pending.front()?.operation;
        let mut request = AsideRequest::default();
        let mut commands = 1;
        if let (Some(sequences), Some(open)) = (&self.sequences, &mut connection.open) {
            let (count, sequence) = open.take_oldest(sequences, first)?;
            commands = count;
            request.sequence = Some(sequence);
        }
        for sent in take_front(&mut connection.pending, commands) {
            request.pending.push(sent);
            let rule = self.rule(sent.operation);
            let further = rule.map_or(0, |rule| rule.keys.saturating_sub(1) as usize);
            (request.further_keys).extend(take_front(&mut connection.further_keys, further));
            if rule.is_some_and(|rule| rule.follow.is_some()) {
                let length = replay::oldest_read_length(&connection.asked);
                request
                    .asked
                    .extend(take_front(&mut connection.asked, length));
            }
            let write = connection.writes.front();
            if write.is_some_and(|write| write.operation == sent.operation) {
                request.writes.extend(connection.writes.pop_front());
            }
        }
        Some(request)
    }
}

/// Makes `request` the oldest one of `connection`. Returns what was known of the sequence that was the oldest until now.
fn put_back(connection: &mut Connection, request: AsideRequest) -> Option<Progress> {
    put_front(&mut connection.pending, request.pending);
    put_front(&mut connection.further_keys, request.further_keys);
    put_front(&mut connection.asked, request.asked);
    put_front(&mut connection.writes, request.writes);
    Some(connection.open.as_mut()?.put_back(request.sequence?))
}

/// Makes all requests that were set aside pending again, for a connection that gets no more replies.
pub(crate) fn put_all_back(connection: &mut Connection) {
    while let Some((_, request)) = connection.aside.pop_last() {
        put_back(connection, request);
    }
}
