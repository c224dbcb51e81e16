//! Adds up the costs of the requests that a connection sends together, as long as they fit into a number of bytes.

use std::time::{Duration, Instant};

use super::Shortage;
use super::bytes::{BLOCK_BYTES, ByteCosts, Cost, Question};
use super::key_sizes::{Key, SMALL_BYTES};
use super::request::{Change, Request};
use cachebench_model::command_table::{Flag, Returns};

/// A server frees the block for the requests of a connection that has been idle for longer.
const IDLE: Duration = Duration::from_secs(1);
/// The block for the replies of a connection shrinks to this size while they are small.
const SMALL_REPLIES_BYTES: u64 = 1 << 10;

/// What the costs of a connection's requests depend on.
#[derive(Debug, Default)]
pub(super) struct Client {
    /// When it last sent something, as exactly as renewals tell the time.
    active: Option<Instant>,
    /// The costs of the commands since MULTI, which arise at EXEC.
    queued: Option<Cost>,
    pub(super) has_subscribed: bool,
}

pub(super) struct Batch<'a> {
    costs: &'a mut ByteCosts,
    client: &'a mut Client,
    now: Instant,
    room: u64,
    /// What the connection takes again with its first request.
    query_buffer: u64,
    sum: Cost,
}

impl<'a> Batch<'a> {
    /// Begins the requests that `client` sends about `now`, and which may cost `room`.
    #[inline]
    pub(super) fn new(
        costs: &'a mut ByteCosts,
        client: &'a mut Client,
        now: Instant,
        room: u64,
    ) -> Self {
        let was_idle = |active| active != now && now.saturating_duration_since(active) > IDLE;
        Self {
            query_buffer: BLOCK_BYTES * u64::from(client.active.is_none_or(was_idle)),
            costs,
            client,
            now,
            room,
            sum: Cost::default(),
        }
    }

    #[inline]
    pub(super) fn total(&self) -> Cost {
        with_block(self.sum)
    }

    /// Adds a request, and returns what its reply will tell. If it does not fit, returns the least room with which it would.
    pub(super) fn add(
        &mut self,
        request: &Request<'_>,
    ) -> Result<Option<Question>, (u64, Shortage)> {
        let change = request.change();
        let mut own = self.costs.stored(request, change);
        let (reply, question) = self.costs.reply(request);
        own.add(reply);
        let (mut cost, queued) = match (request.name(), self.client.queued) {
            ("multi", _) => (own, Some(Cost::default())),
            ("exec", Some(queued)) => (queued, None),
            ("discard", _) | (_, None) => (own, None),
            (_, Some(mut queued)) => {
                queued.add(own);
                let (bytes, words) = (request.bytes.len(), request.words.len());
                (Cost::of_writes(bytes as u64, words as u64), Some(queued))
            }
        };
        // The answer to SUBSCRIBE is a message and no reply.
        let subscribes = request.has(Flag::Pubsub) && request.has(Flag::Connection);
        cost.requests = u64::from(!subscribes);
        self.spend(cost)
            .map_err(|least| match cost.stored > cost.buffers {
                true if matches!(change, Change::Nothing) && self.client.queued.is_none() => {
                    (least, Shortage::Connection)
                }
                true => (least, Shortage::Write),
                false if cost.buffers > SMALL_REPLIES_BYTES => (least, Shortage::Reply),
                false => (least, Shortage::Connection),
            })?;
        self.costs.note(request, change, &own);
        if question.is_some() && request.returns() == Some(Returns::Unknown) {
            self.costs.guessed.get_or_insert(request.name());
        }
        self.client.queued = queued;
        if subscribes && !std::mem::replace(&mut self.client.has_subscribed, true) {
            self.costs.subscribers += 1;
        }
        Ok(question.filter(|_| queued.is_none()))
    }

    #[inline]
    fn spend(&mut self, cost: Cost) -> Result<(), u64> {
        let mut sum = self.sum;
        sum.add(cost);
        sum.stored += self.query_buffer;
        let total = with_block(sum);
        let least = total.stored + total.buffers - cost.caution;
        if least > self.room {
            return Err(least);
        }
        (self.sum, self.query_buffer, self.client.active) = (sum, 0, Some(self.now));
        Ok(())
    }

    /// Adds the plain GETs and SETs of small values at the start of `requests` if all of them fit, and returns their length. It is a fast
    /// path for most loads, which costs at least as much as [`Self::add`].
    #[inline]
    pub(super) fn add_plain(&mut self, requests: &[u8]) -> usize {
        let is_plain = self.costs.knows_values && self.client.queued.is_none();
        let Some(mut largest) = self.costs.sizes.common().filter(|_| is_plain) else {
            return 0;
        };
        let (mut rest, mut gets, mut sets, mut set_bytes) = (requests, 0, 0, 0);
        while let Some((start, words)) = rest.split_first_chunk() {
            match start {
                b"*2\r\n$3\r\nGET\r\n$" => {
                    let Some((_, behind)) = word(words) else {
                        break;
                    };
                    (rest, gets) = (behind, gets + 1);
                }
                b"*3\r\n$3\r\nSET\r\n$" => {
                    let value = word(words).and_then(|(_, behind)| word(behind.get(1..)?));
                    let Some((bytes @ ..=SMALL_BYTES, behind)) = value else {
                        break;
                    };
                    set_bytes += (rest.len() - behind.len()) as u64;
                    (rest, sets, largest) = (behind, sets + 1, largest.max(bytes));
                }
                _ => break,
            }
        }
        let mut cost = Cost::of_writes(set_bytes, 3 * sets);
        cost.add(Cost::of_replies(gets * largest, 2 * gets + 3 * sets));
        cost.requests = gets + sets;
        if cost.requests == 0 || self.spend(cost).is_err() {
            return 0;
        }
        self.costs.sizes.replace(|| Key::of(b""), largest);
        requests.len() - rest.len()
    }
}

/// Adds the block that replies take if they overflow the buffer of their connection.
#[inline]
fn with_block(mut cost: Cost) -> Cost {
    cost.buffers += BLOCK_BYTES * u64::from(cost.buffers > SMALL_REPLIES_BYTES);
    cost
}

/// Returns the length of the word whose `$` precedes `bytes`, and the bytes behind it. None if it has more than four digits.
#[inline(always)]
fn word(bytes: &[u8]) -> Option<(u64, &[u8])> {
    let mut length = 0;
    for (place, byte) in bytes.first_chunk::<5>()?.iter().enumerate() {
        if *byte == b'\r' {
            return Some((length as u64, bytes.get(place + length + 4..)?));
        }
        length = length * 10 + usize::from(byte & 0xf);
    }
    None
}
