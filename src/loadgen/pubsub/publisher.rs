//! Prepares messages for publishing, and counts the subscribers that they reached according to the server.

use std::time::Instant;

use super::timestamp::{MessageHeader, Publication, STAMP_BYTES};
use crate::connection::Sent;
use crate::job::Job;
use crate::schedule::nanoseconds;
use cachebench_model::plan::FanOut;
use cachebench_traffic::rng::derive;
use cachebench_traffic::worker_share;

/// Part of the seed for the tags of messages, which makes them independent of other random numbers from the same seed.
const TAG: u64 = 0xfa_00_07;

/// Prepares the messages that one worker publishes, and reads the replies to them.
#[derive(Debug, Clone)]
pub(crate) struct Publisher {
    tag: u64,
    /// The number that the next connection gets when it publishes its first message.
    connection: u32,
    /// Difference between the numbers of two successive publishing connections of this worker.
    step: u32,
    /// Time between the job's origin and the zero point of the times in messages.
    zero_ns: u64,
    /// The number of subscribers that the last message reached, according to the reply to PUBLISH.
    reached: u64,
}

/// Returns the tag that identifies the messages of `job`, so that messages of other runs can be told apart.
pub(super) fn tag(job: &Job<'_>) -> u64 {
    let process = || u64::from(std::process::id());
    let run = job.subscribers.map_or_else(process, |share| share.run);
    derive(
        job.traffic.seed,
        &[TAG, job.traffic.repetition, job.traffic.phase, run],
    )
}

/// Returns the moment from which the times in messages count.
pub(super) fn zero(job: &Job<'_>) -> Instant {
    job.subscribers.map_or(job.origin, |share| share.zero)
}

impl Publisher {
    /// Creates the publisher of worker number `worker`. `None` if `job` does not publish.
    pub(crate) fn new(job: &Job<'_>, worker: u64) -> Option<Self> {
        job.traffic.load.fan_out.as_ref().map(|_| Self {
            tag: tag(job),
            connection: worker as u32 + 1,
            step: job.traffic.worker_count() as u32,
            zero_ns: nanoseconds(zero(job).saturating_duration_since(job.origin)),
            reached: 0,
        })
    }

    /// Writes a header with the tag and the send time into the message at the end of `out`, which contains a complete
    /// PUBLISH request. `last` is the previous message of this connection.
    pub(crate) fn stamp(&mut self, last: &mut Publication, sent: Sent, out: &mut [u8]) {
        if last.connection == 0 {
            last.connection = self.connection;
            self.connection = self.connection.wrapping_add(self.step);
        }
        last.number = last.number.wrapping_add(1);
        let stamp = MessageHeader {
            tag: self.tag,
            due_ns: sent.due_ns.saturating_sub(self.zero_ns),
            sent_ns: sent.sent_ns.saturating_sub(self.zero_ns),
            publication: *last,
        };
        let end = out.len().saturating_sub(b"\r\n".len());
        if let Some(message) = out.get_mut(end.saturating_sub(STAMP_BYTES)..end) {
            stamp.write(message);
        }
    }

    /// Reads the number of subscribers from the end of `reply`, which answers a PUBLISH.
    pub(crate) fn hear(&mut self, reply: &[u8]) {
        let digits = reply.strip_suffix(b"\r\n").unwrap_or_default();
        let number = digits.iter().rev().take_while(|byte| byte.is_ascii_digit());
        let (reached, _) = number.fold((0_u64, 1_u64), |(sum, unit), digit| {
            let part = u64::from(digit - b'0').saturating_mul(unit);
            (sum.saturating_add(part), unit.saturating_mul(10))
        });
        self.reached = reached;
    }

    /// Returns the number of subscribers that the last message reached, according to the server.
    pub(crate) fn reached(&self) -> u64 {
        self.reached
    }
}

/// Counts published messages and their deliveries to subscribers.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Published {
    channels: u64,
    subscribers: u64,
    is_heard_by_all: bool,
    /// Number of messages that the server acknowledged.
    pub messages: u64,
    /// Number of deliveries that are expected for the acknowledged messages: one for each subscriber of the channel.
    pub expected: u64,
    /// Number of deliveries of the acknowledged messages, according to the server's replies.
    pub reached: u64,
    /// Number of published messages without a reply. The server may or may not have received them.
    pub unanswered: u64,
    /// Number of deliveries that are expected if the server has received the messages without a reply.
    pub doubtful: u64,
}

impl Published {
    /// Creates counters for messages on the channels of `fan_out`, all with the value 0.
    pub(crate) fn nothing(fan_out: &FanOut) -> Self {
        Self {
            channels: fan_out.channels.count,
            subscribers: u64::from(fan_out.subscribers),
            is_heard_by_all: fan_out.is_pattern_subscription(),
            ..Self::default()
        }
    }

    /// Counts an acknowledged message on `channel` that the server delivered to `reached` subscribers.
    pub(crate) fn count(&mut self, channel: u64, reached: u64) {
        self.messages += 1;
        self.reached += reached;
        self.expected += self.subscribers_of(channel);
    }

    /// Counts a message on `channel` to which the server has not replied.
    pub(crate) fn mark_uncertain(&mut self, channel: u64) {
        self.unanswered += 1;
        self.doubtful += self.subscribers_of(channel);
    }

    /// Returns the number of deliveries if none is lost. The server's replies do not tell it, because a node of a cluster counts only its
    /// own subscribers.
    pub(crate) fn awaited(&self) -> u64 {
        self.expected + self.doubtful
    }

    fn subscribers_of(&self, channel: u64) -> u64 {
        if self.is_heard_by_all {
            self.subscribers
        } else {
            worker_share(self.subscribers, channel, self.channels)
        }
    }

    /// Adds the counts of messages that another worker published.
    pub(crate) fn add(&mut self, other: &Self) {
        self.messages += other.messages;
        self.expected += other.expected;
        self.reached += other.reached;
        self.unanswered += other.unanswered;
        self.doubtful += other.doubtful;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn publish_replies_contain_the_number_of_subscribers() {
        let mut publisher = Publisher {
            tag: 0,
            connection: 1,
            step: 1,
            zero_ns: 0,
            reached: 9,
        };
        for (reply, reached) in [
            (&b":0\r\n"[..], 0),
            (b":12345\r\n", 12345),
            (b">2\r\n+a\r\n:7\r\n:3\r\n", 3),
            (b"-ERR no\r\n", 0),
        ] {
            publisher.hear(reply);
            assert_eq!(publisher.reached(), reached);
        }
    }

    #[test]
    fn deliveries_by_other_nodes_are_awaited() {
        let mut published = Published {
            channels: 1,
            subscribers: 6,
            ..Published::default()
        };
        published.count(0, 2);
        published.mark_uncertain(0);
        assert_eq!(published.awaited(), 12);
    }

    #[test]
    fn each_connection_numbers_its_own() {
        let mut publisher = Publisher {
            tag: 5,
            connection: 2,
            step: 4,
            zero_ns: 3,
            reached: 0,
        };
        let sent = Sent {
            key: 0,
            due_ns: 10,
            sent_ns: 11,
            operation: 0,
        };
        let mut request = vec![b'.'; STAMP_BYTES + 9];
        request.extend_from_slice(b"\r\n");
        let (mut one, mut other) = (Publication::default(), Publication::default());
        let mut publications = Vec::new();
        for place in [0, 1, 0] {
            let last = if place == 0 { &mut one } else { &mut other };
            publisher.stamp(last, sent, &mut request);
            let stamp = MessageHeader::read(&request[..request.len() - 2]).unwrap();
            assert_eq!((stamp.tag, stamp.due_ns, stamp.sent_ns), (5, 7, 8));
            publications.push((stamp.publication.connection, stamp.publication.number));
        }
        assert_eq!(publications, [(2, 1), (6, 1), (2, 2)]);
        assert!(request.starts_with(b"........."));
    }
}
