//! What a request costs on a server that counts bytes, as Redis and Valkey do.
//!
//! The bounds are generous, because the next renewal replaces them by the real figure. They decide how often that is needed, and not
//! how much of the memory a run can fill.

use xxhash_rust::xxh3::xxh3_64;

use super::Reach;
use super::key_sizes::{Key, KeySizes, Size};
use super::measured::MeasuredSizes;
use super::request::{Change, ELEMENT_BYTES, Request};
use cachebench_model::command_table::{Flag, Returns};

/// A server takes a block of 16 KiB for the replies of a connection, one for its requests, and one whenever replies overflow the first.
/// The allocator makes 20 KiB of that.
pub(super) const BLOCK_BYTES: u64 = 20 << 10;
/// The first two of these blocks, and the state of the client.
pub(crate) const CONNECTION_BYTES: u64 = 2 * BLOCK_BYTES + (2 << 10);
/// The copies of a shorter request that stores nothing are part of the connection's cost.
const SHORT_REQUEST_BYTES: u64 = 1 << 10;
/// A byte of a write is in the query buffer, in an argument and in the value or the replication backlog, and the allocator adds up to a
/// quarter to each.
const COPIES: u64 = 4;
/// The objects and hash table entries of a key or an element.
const WORD_BYTES: u64 = 96;
/// No request adds a key or a TTL for less.
pub const NEW_KEY_BYTES_MIN: u64 = 2 * WORD_BYTES;
/// An empty stream or sorted set.
const NEW_VALUE_BYTES: u64 = 8 << 10;
/// One write can convert a listpack of 512 elements to a hash table, or a sparse HyperLogLog to a dense one.
const CONVERSION_BYTES: u64 = 64 << 10;
/// A string doubles its room when it grows, by up to this size.
const DOUBLED_BYTES_MAX: u64 = 1 << 20;
/// The room that the name of a key is assumed to take in a reply.
const NAME_BYTES: u64 = 64;
/// Lists and streams keep numbers and the names of fields so compactly that a reply can be this many times as large as its key.
const UNPACKING: u64 = 4;
/// No server has so much memory, and sums of such amounts do not overflow.
const BYTES_MAX: u64 = 1 << 44;
/// The number of requests whose last reply is remembered.
const REMEMBERED: usize = 1 << 14;

/// Returns the number of connections that fit into `bytes` together with a first request.
pub fn clients_within(bytes: u64) -> u64 {
    bytes.saturating_sub(BLOCK_BYTES) / CONNECTION_BYTES
}

/// A request whose reply shows how large the next ones will be.
#[derive(Debug, Clone, Copy)]
pub(super) enum Question {
    /// The hash of a request, and what had been added to its keys when it was sent.
    Known { request: u64, added: u64 },
    /// Nothing that the run has written bounds the reply to this command, which asks for so many keys or elements. `request` is its
    /// hash, if it reads large keys.
    Unknown {
        command: &'static str,
        items: u64,
        request: Option<u64>,
    },
    /// The reply is the size of this key.
    Size(Key),
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Observed {
    pub(super) question: Question,
    pub(super) bytes: u64,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Cost {
    pub(super) requests: u64,
    pub(super) stored: u64,
    pub(super) buffers: u64,
    /// The number of requests for which `stored` is a guess.
    pub(super) unbounded: u64,
    /// The part of `stored` and `buffers` that only caution adds. A request is sent if the rest fits, and the next one waits for it.
    pub(super) caution: u64,
}

impl Cost {
    /// The cost of so many `bytes` and `words` of requests that store no more than their arguments.
    #[inline]
    pub(super) fn of_writes(bytes: u64, words: u64) -> Self {
        Self {
            stored: COPIES * bytes + WORD_BYTES * words,
            ..Self::default()
        }
    }

    /// The cost of replies to requests with so many `words`, which return values of `bytes`.
    #[inline]
    pub(super) fn of_replies(bytes: u64, words: u64) -> Self {
        Self {
            buffers: allocated(bytes) + ELEMENT_BYTES * words,
            ..Self::default()
        }
    }

    #[inline]
    pub(super) fn add(&mut self, other: Self) {
        self.requests += other.requests;
        self.stored += other.stored;
        self.buffers += other.buffers;
        self.unbounded += other.unbounded;
        self.caution += other.caution;
    }

    fn store(&mut self, least: u64, most: u64) {
        self.stored += most.min(BYTES_MAX);
        self.caution += most.min(BYTES_MAX).saturating_sub(least);
    }

    fn reply(&mut self, least: u64, most: u64) {
        self.buffers += allocated(most);
        self.caution += allocated(most).saturating_sub(allocated(least));
    }
}

/// The size classes of an allocator are up to a quarter apart.
#[inline]
fn allocated(bytes: u64) -> u64 {
    bytes.min(BYTES_MAX) * 5 / 4
}

/// A size that only the server knows. As in TCP's slow start, the guess begins with all free memory, so that requests go one by one, and
/// is halved with each observation, down to twice the largest one.
#[derive(Debug, Clone, Copy, Default)]
struct Guess {
    largest: u64,
    bytes: u64,
}

impl Guess {
    fn observe(&mut self, bytes: u64) {
        self.largest = self.largest.max(bytes);
        self.bytes = (self.bytes / 2).max(2 * self.largest);
    }
}

/// What is known about the keys and the replies of one node.
#[derive(Debug, Default)]
pub(super) struct ByteCosts {
    pub(super) knows_values: bool,
    pub(super) sizes: KeySizes,
    measured: MeasuredSizes,
    pub(super) reach: Reach,
    largest_element: u64,
    /// The hash of a request, the length of its last reply, and what had been added to its keys at that time. The bound of a key that is
    /// overwritten or trimmed grows forever, but a reply grows only by what was added since the last one.
    replies: Vec<(u64, u64, u64)>,
    /// For each command, the bytes of its reply for one key or element.
    unknown_replies: Vec<(&'static str, Guess)>,
    first_free_bytes: u64,
    unknown_growth: Guess,
    /// `own_bytes` at the last renewal without an unbounded request in flight, and how many of those have been answered since.
    settled: (u64, u64),
    /// The number of renewals.
    period: u64,
    own_bytes: u64,
    /// What large values can still take by doubling in this period. Together they cannot add more than they have.
    doubling_bytes: u64,
    pub(super) subscribers: u64,
    pub(super) guessed: Option<&'static str>,
}

impl ByteCosts {
    pub(super) fn new(knows_values: bool) -> Self {
        Self {
            knows_values,
            ..Self::default()
        }
    }

    /// Begins a period with `free_bytes`, after so many `unbounded` requests were answered in the last one. `is_settled` says that
    /// no other one has been sent.
    pub(super) fn renew(
        &mut self,
        free_bytes: u64,
        own_bytes: u64,
        unbounded: u64,
        is_settled: bool,
    ) {
        if self.period == 0 {
            self.first_free_bytes = free_bytes;
            self.unknown_growth.bytes = free_bytes;
        }
        let (settled_bytes, answered) = (self.settled.0, self.settled.1 + unbounded);
        if let Some(in_period) = own_bytes
            .saturating_sub(self.own_bytes)
            .checked_div(unbounded)
        {
            // A server can show the effect of a request a period before its reply is read.
            let since_settled = own_bytes.saturating_sub(settled_bytes) / answered;
            // Other writes count here too, so an old observation must not last.
            self.unknown_growth.largest /= 2;
            self.unknown_growth.observe(in_period.max(since_settled));
        }
        self.settled = if is_settled {
            (own_bytes, 0)
        } else {
            (settled_bytes, answered)
        };
        self.period += 1;
        (self.own_bytes, self.doubling_bytes) = (own_bytes, own_bytes / 2 * 3);
    }

    pub(super) fn observe(&mut self, observed: &Observed) {
        match observed.question {
            Question::Size(key) => {
                self.sizes.replace(|| key, observed.bytes);
                self.measured.note(key, observed.bytes);
            }
            Question::Unknown {
                command,
                items,
                request,
            } => {
                let mut guess = self.unknown_reply(command);
                guess.observe(observed.bytes.div_ceil(items));
                self.unknown_replies.retain(|(known, _)| *known != command);
                self.unknown_replies.push((command, guess));
                if let Some(request) = request {
                    self.remember(request, observed.bytes, 0);
                }
            }
            Question::Known { request, added } => self.remember(request, observed.bytes, added),
        }
    }

    fn remember(&mut self, request: u64, reply_bytes: u64, added: u64) {
        self.replies.resize(REMEMBERED, (0, 0, 0));
        self.replies[request as usize % REMEMBERED] = (request, reply_bytes, added);
    }

    /// Returns the length of the last reply to the request with this hash, and what had been added to its keys at that time.
    fn last_reply(&self, request: u64) -> Option<(u64, u64)> {
        let &(hash, reply_bytes, added) = self.replies.get(request as usize % REMEMBERED)?;
        if hash != request {
            return None;
        }
        Some((reply_bytes, added))
    }

    fn unknown_reply(&self, command: &str) -> Guess {
        let known = self
            .unknown_replies
            .iter()
            .find(|(known, _)| *known == command);
        let (largest, bytes) = (0, self.first_free_bytes);
        known.map_or(Guess { largest, bytes }, |(_, guess)| *guess)
    }

    /// Returns what a request stores.
    pub(super) fn stored(&self, request: &Request<'_>, change: Change) -> Cost {
        let length = request.bytes.len() as u64;
        let mut cost = Cost::of_writes(length, request.words.len() as u64);
        match change {
            Change::Nothing if length <= SHORT_REQUEST_BYTES => return Cost::default(),
            // A long argument becomes the value without a copy.
            Change::Replaces if length > 2 * BLOCK_BYTES => cost.caution = allocated(length),
            Change::Nothing | Change::Replaces | Change::Alters => {}
            Change::Publishes => {
                let receivers = self.subscribers.max(self.reach.subscribers);
                let delivered = allocated(length.saturating_mul(receivers));
                cost.store(delivered, delivered + BLOCK_BYTES * self.subscribers);
            }
            Change::Adds { key, end, .. } => {
                let known = self.sizes.of(key).bytes().min(BYTES_MAX);
                // A value that has made room for itself does not do so again before it has doubled.
                if end > known || !self.sizes.was_added_to(key, self.period) {
                    let bytes = known.max(end).min(BYTES_MAX);
                    cost.stored += NEW_VALUE_BYTES + (8 * bytes).min(CONVERSION_BYTES);
                    let real = bytes.min(self.own_bytes);
                    let least = match request.has(Flag::Elements) {
                        // Lists and streams grow by small nodes.
                        true if request.appends() => 0,
                        // A hash table is the smaller part of its collection.
                        true => real / 3,
                        false => real / 4 + real.min(DOUBLED_BYTES_MAX),
                    };
                    let least = least + allocated(end.saturating_sub(known));
                    let doubled = (bytes / 2 * 3).min(self.doubling_bytes);
                    // The key may have been deleted since it had its known size.
                    cost.store(least, least.max(doubled) + allocated(end));
                }
            }
            Change::Copies | Change::Unknown => {
                let sources = match change {
                    Change::Copies => self.size_of_keys(request).bytes().min(self.own_bytes),
                    _ => 0,
                };
                cost.stored += NEW_VALUE_BYTES;
                cost.store(sources, COPIES * sources + self.unknown_growth.bytes);
                cost.unbounded = 1;
            }
        }
        cost
    }

    /// Returns the cost of the reply to a request, and what that reply will tell.
    pub(super) fn reply(&self, request: &Request<'_>) -> (Cost, Option<Question>) {
        let words = request.words.len() as u64;
        let mut cost = Cost::of_replies(0, words);
        let Some(returns) = request.returns() else {
            let size =
                (request.name() == "memory|usage").then(|| Question::Size(request.last_key()));
            return (cost, size);
        };
        let size = self.size_of_keys(request);
        let elements = match returns {
            Returns::Elements => Some(words - 1),
            Returns::Range => request.range(),
            Returns::Sample => Some(request.sample()),
            Returns::Value | Returns::Unknown => None,
        };
        if returns == Returns::Unknown || !self.knows_values {
            let whole = if elements.is_none() { size.whole } else { 0 };
            let items = elements.unwrap_or_else(|| request.keys()).max(1);
            let question = self.add_unknown_reply(&mut cost, request, items, whole);
            return (cost, Some(question));
        }
        if let (Returns::Elements | Returns::Sample, Some(elements)) = (returns, elements) {
            // The same element can be in the reply many times.
            let bytes =
                elements.saturating_mul(size.bytes().min(self.largest_element + ELEMENT_BYTES));
            cost.reply(bytes, bytes);
            return (cost, None);
        }
        let (mut most, mut question) = (size.bytes(), None);
        if let Some(elements) = elements {
            most = most.min(elements.saturating_mul(self.largest_element + ELEMENT_BYTES));
        } else if size.added > BLOCK_BYTES {
            let hash = xxh3_64(request.bytes);
            if let Some((reply, then)) = self.last_reply(hash) {
                let since = size.added.saturating_sub(then);
                most = most.min(size.whole.max(reply) + since);
            }
            question = Some(Question::Known {
                request: hash,
                added: size.added,
            });
        }
        cost.reply(
            most.min(self.own_bytes.saturating_mul(request.keys())),
            most,
        );
        (cost, question)
    }

    /// Adds to `cost` a reply with so many `items` that the writes of the run do not bound. It may have `whole_bytes` of whole values.
    fn add_unknown_reply(
        &self,
        cost: &mut Cost,
        request: &Request<'_>,
        items: u64,
        whole_bytes: u64,
    ) -> Question {
        let command = request.name();
        let mut large_bytes = match command {
            "keys" => self.reach.keys.saturating_mul(NAME_BYTES),
            "lrange" | "xrange" | "xrevrange" | "xread" | "xreadgroup"
                if request.range().is_none() =>
            {
                self.measured.large_bytes(request).saturating_mul(UNPACKING)
            }
            _ => self.measured.large_bytes(request),
        };
        // One field or a short range can be nearly all of a key. Only the reply to the same request proves that it is less.
        let mut hash = None;
        if large_bytes > 0 {
            hash = Some(xxh3_64(request.bytes));
        }
        if let Some((reply_bytes, _)) = hash.and_then(|hash| self.last_reply(hash)) {
            large_bytes = reply_bytes;
        }
        let measured_bytes = large_bytes.saturating_add(self.measured.small_bytes(request));
        let guess = self.unknown_reply(command);
        let guessed_bytes = guess.bytes.saturating_mul(items);
        let repeated_bytes = request.repeated_sample().saturating_mul(ELEMENT_BYTES);
        cost.reply(
            guess.largest.max(large_bytes).max(repeated_bytes),
            guessed_bytes
                .max(whole_bytes)
                .max(measured_bytes)
                .max(repeated_bytes),
        );
        Question::Unknown {
            command,
            items,
            request: hash,
        }
    }

    /// Returns the bound of the sizes of a request's keys together.
    fn size_of_keys(&self, request: &Request<'_>) -> Size {
        let mut sum = Size::default();
        request.for_each_key(|name| {
            let size = self.sizes.of(Key::of(name));
            sum.whole = sum.whole.saturating_add(size.whole).min(BYTES_MAX);
            sum.added = sum.added.saturating_add(size.added).min(BYTES_MAX);
        });
        sum
    }

    /// Notes what a request that is sent at this `cost` does to the sizes of its keys.
    pub(super) fn note(&mut self, request: &Request<'_>, change: Change, cost: &Cost) {
        match change {
            Change::Nothing | Change::Publishes | Change::Alters => return,
            Change::Replaces => {
                let bytes = request.longest_argument();
                return request.for_each_key(|name| self.sizes.replace(|| Key::of(name), bytes));
            }
            Change::Adds { key, bytes, end } => {
                self.sizes.raise(key, end);
                // A command that returns an element may have moved it here.
                let moved =
                    self.largest_element * u64::from(request.returns() == Some(Returns::Elements));
                self.sizes.add(key, bytes + moved, self.period);
                self.doubling_bytes = self.doubling_bytes.saturating_sub(cost.caution);
            }
            Change::Copies | Change::Unknown => {
                // Nothing says which of the keys gets the data.
                let mut largest = request.bytes.len() as u64;
                request.for_each_key(|name| {
                    largest = largest.max(self.sizes.of(Key::of(name)).bytes())
                });
                request.for_each_key(|name| {
                    let key = Key::of(name);
                    self.sizes
                        .raise(key, largest.saturating_sub(self.sizes.of(key).added));
                });
            }
        }
        self.largest_element = self.largest_element.max(request.longest_argument());
    }
}
