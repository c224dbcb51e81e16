//! What a run has spent of a node's free memory, and which connections wait for more.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::task::Waker;
use std::time::{Duration, Instant};

use super::batch::{Batch, Client};
use super::bytes::{ByteCosts, CONNECTION_BYTES, Observed, Question};
use super::request::{Places, Request};
use super::slabs::{CLASSES_MAX, ChunkCosts};
use super::{Free, Shortage, Usage};
use crate::memcached::split;

/// For how long a request must be too large for fresh figures. A server frees deleted values and old hash tables in the background.
const PATIENCE: Duration = Duration::from_millis(250);
/// The same if requests are still unanswered, whose buffers may be what fills the memory.
const PATIENCE_IN_FLIGHT: Duration = Duration::from_secs(2);

/// For how long a server may go on executing the requests of a connection that was closed before their replies.
const AFTER_CLOSE: Duration = Duration::from_millis(200);

/// Index in [`Accounts`] of the bytes that stay in use after the reply, such as keys and values.
const STORED: usize = 0;
/// Index of the bytes in client buffers, which are free again when the reply has arrived.
const BUFFERS: usize = 1;
/// Index of the number of requests whose cost cannot be told from their arguments, such as scripts.
const UNBOUNDED: usize = 2;
/// Index of the first counter of memcached chunks. Each slab class has one, and one more is for items whose class is unknown.
pub(super) const CHUNKS: usize = 3;

pub(super) type Accounts = [u64; CHUNKS + CLASSES_MAX + 1];
const NOTHING: Accounts = [0; CHUNKS + CLASSES_MAX + 1];

/// What one connection has spent on requests without a reply.
#[derive(Debug, Default)]
pub(super) struct Debts {
    /// The number of requests that were sent and get a reply.
    sent: u64,
    /// The number of replies after which an amount is settled, its account, and the amount.
    open: VecDeque<(u64, usize, u64)>,
    /// The number of each request whose reply is measured.
    pub(super) questions: VecDeque<(u64, Question)>,
    /// The place of the connection among the waiting ones.
    ticket: Option<u64>,
    /// Its part of [`Usage::client_bytes`].
    kept_bytes: u64,
    client: Client,
}

impl Debts {
    pub(super) fn are_due(&self, replies: u64) -> bool {
        self.open.front().is_some_and(|(due, ..)| *due <= replies)
    }

    pub(super) fn sent(&self) -> u64 {
        self.sent
    }
}

/// Why a request cannot be sent now.
#[derive(Debug, Clone, Copy)]
enum Obstacle {
    /// Other requests must be answered first, or the allowance must be renewed.
    Others,
    /// It would not even fit alone.
    TooLarge(Shortage),
}

pub(super) struct Ledger {
    /// None before the node has answered.
    free: Option<Free>,
    /// Whether the last attempt to read the figures has failed.
    is_silent: bool,
    /// When the node was asked for `free`.
    asked: Instant,
    /// The costs of sent requests that the server's last INFO or `stats` may not include yet.
    spent: Accounts,
    /// The part of `spent` for requests that have got their reply. The next INFO or `stats` includes it.
    answered: Accounts,
    /// What closed connections had spent without a reply: when that was, the account, and the amount.
    abandoned: VecDeque<(Instant, usize, u64)>,
    has_answers: bool,
    is_renewal_asked_for: bool,
    bytes: ByteCosts,
    chunks: ChunkCosts,
    /// The waiting connections by their tickets. Only the first may send, so that small requests cannot keep a large one waiting.
    waiting: BTreeMap<u64, Waker>,
    tickets: u64,
    waiting_since: Option<Instant>,
    /// Since when the first waiting request has been too large.
    short_since: Option<Instant>,
    usage: Usage,
    places: Places,
    pub(super) shortage: Option<Shortage>,
    pub(super) is_closed: bool,
}

impl Ledger {
    pub(super) fn new(knows_values: bool) -> Self {
        Self {
            free: None,
            is_silent: false,
            asked: Instant::now(),
            spent: NOTHING,
            answered: NOTHING,
            abandoned: VecDeque::new(),
            has_answers: false,
            is_renewal_asked_for: false,
            bytes: ByteCosts::new(knows_values),
            chunks: ChunkCosts::default(),
            waiting: BTreeMap::new(),
            tickets: 0,
            waiting_since: None,
            short_since: None,
            usage: Usage::default(),
            places: Places::default(),
            shortage: None,
            is_closed: false,
        }
    }

    pub(super) fn answered(&self) -> Accounts {
        self.answered
    }

    pub(super) fn usage(&self) -> Usage {
        let current = self.waiting_since.map(|since| since.elapsed());
        Usage {
            waited: self.usage.waited + current.unwrap_or_default(),
            guessed: self.bytes.guessed,
            subscribers: self.bytes.subscribers,
            ..self.usage
        }
    }

    /// Takes the figures `free`, which show what was `seen` as answered when the node was `asked`.
    pub(super) fn renew(&mut self, free: Option<Free>, seen: &Accounts, asked: Instant) {
        self.is_silent = free.is_none();
        self.is_renewal_asked_for = false;
        if let Some(free) = free {
            for (account, amount) in seen.iter().enumerate() {
                self.spent[account] -= amount;
                self.answered[account] -= amount;
            }
            if let Free::Bytes {
                bytes,
                own_bytes,
                reach,
            } = free
            {
                self.bytes.reach = reach;
                let is_settled = self.spent[UNBOUNDED] == 0;
                self.bytes
                    .renew(bytes, own_bytes, seen[UNBOUNDED], is_settled);
            }
            self.has_answers = self.answered != NOTHING;
            (self.free, self.asked) = (Some(free), asked);
            while let Some(&(closed, account, amount)) = self.abandoned.front()
                && closed + AFTER_CLOSE <= asked
            {
                self.abandoned.pop_front();
                self.note_answered(account, amount);
            }
        }
        match self.is_silent {
            true => self.waiting.values().for_each(Waker::wake_by_ref),
            false => self.wake_first(),
        }
    }

    /// Whether fresh figures would help a waiting request, or should arrive before one has to wait.
    pub(super) fn wants_renewal(&self) -> bool {
        let is_half_spent = match &self.free {
            Some(Free::Bytes { bytes, .. }) => self.answered[STORED] > self.room(*bytes),
            Some(Free::Slabs(slabs)) => self.chunks.is_half_spent(slabs, &self.spent),
            None => false,
        };
        self.has_answers && !self.is_silent && (is_half_spent || !self.waiting.is_empty())
    }

    pub(super) fn begins_to_want_renewal(&mut self) -> bool {
        let begins = !self.is_renewal_asked_for && self.wants_renewal();
        self.is_renewal_asked_for |= begins;
        begins
    }

    /// Spends the cost of a new connection. Returns false if it must wait until `waker` is woken.
    pub(super) fn connect(&mut self, debts: &mut Debts, waker: &Waker) -> bool {
        let obstacle = match &self.free {
            // The attempt must fail as it does without an allowance, because that makes a client look for the new master.
            _ if self.is_silent && self.shortage.is_none() => None,
            _ if !self.is_turn_of(debts) => Some(Obstacle::Others),
            None => Some(Obstacle::Others),
            Some(Free::Slabs(_)) => None,
            Some(Free::Bytes { bytes, .. }) if CONNECTION_BYTES > *bytes => {
                Some(Obstacle::TooLarge(Shortage::Connection))
            }
            Some(Free::Bytes { bytes, .. }) if CONNECTION_BYTES > self.room(*bytes) => {
                Some(Obstacle::Others)
            }
            Some(Free::Bytes { .. }) => {
                // Only a reply shows that the server has accepted the connection.
                self.spent[STORED] += CONNECTION_BYTES;
                debts.open.push_back((1, STORED, CONNECTION_BYTES));
                self.keep(debts, CONNECTION_BYTES);
                None
            }
        };
        self.queue(debts, (obstacle.is_none(), obstacle), waker);
        obstacle.is_none()
    }

    /// Spends the cost of as many of the encoded `requests` as fit, and returns their length. If others remain, `waker` is woken when
    /// they may fit.
    pub(super) fn admit(&mut self, requests: &[u8], debts: &mut Debts, waker: &Waker) -> usize {
        let (length, obstacle) = match self.free {
            _ if !self.is_turn_of(debts) => (0, Some(Obstacle::Others)),
            None => (0, Some(Obstacle::Others)),
            Some(Free::Slabs(_)) => self.admit_chunks(requests, debts),
            Some(Free::Bytes { bytes, .. }) => self.admit_bytes(requests, debts, bytes),
        };
        if obstacle.is_some() || debts.ticket.is_some() {
            self.queue(debts, (length > 0, obstacle), waker);
            if obstacle.is_some() {
                self.waiting_since.get_or_insert_with(Instant::now);
            }
        }
        length
    }

    fn admit_bytes(
        &mut self,
        requests: &[u8],
        debts: &mut Debts,
        all: u64,
    ) -> (usize, Option<Obstacle>) {
        let room = self.room(all);
        let mut batch = Batch::new(&mut self.bytes, &mut debts.client, self.asked, room);
        let (mut at, mut longest, mut obstacle) = (batch.add_plain(requests), 0, None);
        while let Some(request) = Request::at(requests, at, &mut self.places) {
            match batch.add(&request) {
                Ok(question) => {
                    let number = debts.sent + batch.total().requests;
                    debts.questions.extend(question.map(|one| (number, one)));
                    at += request.bytes.len();
                    longest = longest.max(request.bytes.len() as u64);
                }
                Err((least, shortage)) => {
                    obstacle = Some(match at == 0 && least > all {
                        true => Obstacle::TooLarge(shortage),
                        false => Obstacle::Others,
                    });
                    break;
                }
            }
        }
        let total = batch.total();
        // A server keeps a query buffer for the next long request.
        self.keep(debts, CONNECTION_BYTES + 2 * longest);
        debts.sent += total.requests;
        self.usage.requests += total.requests;
        self.charge(debts, STORED, total.stored);
        self.charge(debts, BUFFERS, total.buffers);
        self.charge(debts, UNBOUNDED, total.unbounded);
        (at, obstacle)
    }

    fn admit_chunks(&mut self, requests: &[u8], debts: &mut Debts) -> (usize, Option<Obstacle>) {
        let Some(Free::Slabs(slabs)) = &self.free else {
            return (0, None);
        };
        let mut at = 0;
        while let Some(end) = split(requests, at, &mut self.places.words) {
            let word = |place: &Range<usize>| requests.get(place.clone()).unwrap_or_default();
            let words = self.places.words.iter().map(word);
            let Some(cost) = self.chunks.add(words, slabs, &mut self.spent) else {
                let shortage = self.chunks.shortage_alone(slabs);
                let obstacle = shortage.map_or(Obstacle::Others, Obstacle::TooLarge);
                return (at, Some(obstacle));
            };
            debts.sent += 1;
            self.usage.requests += 1;
            let due = |(account, chunks): &(usize, u64)| (debts.sent, *account, *chunks);
            debts.open.extend(cost.iter().map(due));
            at = end;
        }
        (at, None)
    }

    #[inline]
    fn keep(&mut self, debts: &mut Debts, bytes: u64) {
        let more = bytes.saturating_sub(debts.kept_bytes);
        debts.kept_bytes += more;
        self.usage.client_bytes += more;
    }

    /// Returns what is left of the `free` bytes.
    #[inline]
    fn room(&self, free: u64) -> u64 {
        free.saturating_sub(self.spent[STORED] + self.spent[BUFFERS])
    }

    #[inline]
    fn charge(&mut self, debts: &mut Debts, account: usize, amount: u64) {
        if amount > 0 {
            self.spent[account] += amount;
            debts.open.push_back((debts.sent, account, amount));
        }
    }

    /// Settles the requests that the first `replies` of a connection have answered.
    pub(super) fn settle(&mut self, debts: &mut Debts, replies: u64, observed: &[Observed]) {
        while let Some(&(due, account, amount)) = debts.open.front()
            && due <= replies
        {
            debts.open.pop_front();
            self.note_answered(account, amount);
        }
        observed.iter().for_each(|one| self.bytes.observe(one));
        self.wake_first();
    }

    #[inline]
    fn note_answered(&mut self, account: usize, amount: u64) {
        if account == BUFFERS {
            self.spent[account] -= amount;
        } else {
            self.answered[account] += amount;
            self.has_answers = true;
        }
    }

    pub(super) fn close(&mut self, debts: &mut Debts) {
        self.usage.client_bytes -= debts.kept_bytes;
        self.bytes.subscribers -= u64::from(debts.client.has_subscribed);
        self.leave_queue(debts);
        let abandon = |(_, account, amount)| (Instant::now(), account, amount);
        self.abandoned.extend(debts.open.drain(..).map(abandon));
    }

    #[inline]
    fn is_turn_of(&self, debts: &Debts) -> bool {
        let first = self.waiting.first_key_value();
        self.shortage.is_none() && first.is_none_or(|(ticket, _)| Some(*ticket) == debts.ticket)
    }

    /// Gives a connection its place among the waiting ones, after it `has_sent` something or not, and has met an `obstacle` or not.
    fn queue(
        &mut self,
        debts: &mut Debts,
        (has_sent, obstacle): (bool, Option<Obstacle>),
        waker: &Waker,
    ) {
        if has_sent || obstacle.is_none() {
            self.short_since = None;
            self.leave_queue(debts);
        }
        let Some(obstacle) = obstacle else { return };
        let ticket = *debts.ticket.get_or_insert_with(|| {
            self.tickets += 1;
            self.tickets
        });
        self.waiting.insert(ticket, waker.clone());
        if let Obstacle::TooLarge(shortage) = obstacle {
            let since = *self.short_since.get_or_insert_with(Instant::now);
            let patience = match self.spent == NOTHING {
                true => PATIENCE,
                false => PATIENCE_IN_FLIGHT,
            };
            if self.asked > since + patience {
                self.shortage = Some(shortage);
            }
        }
    }

    fn leave_queue(&mut self, debts: &mut Debts) {
        if let Some(ticket) = debts.ticket.take() {
            self.waiting.remove(&ticket);
            self.wake_first();
        }
        if self.waiting.is_empty()
            && let Some(since) = self.waiting_since.take()
        {
            self.usage.waited += since.elapsed();
        }
    }

    #[inline]
    fn wake_first(&self) {
        if let Some((_, waker)) = self.waiting.first_key_value() {
            waker.wake_by_ref();
        }
    }
}
