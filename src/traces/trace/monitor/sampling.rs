//! Removes the commands of `cachebench capture` from a log, because the application did not send them.
//!
//! The sampler has no client name, so it is recognized by the order of its commands, which is the same in all releases: RANDOMKEY,
//! INFO stats, and for each key OBJECT IDLETIME, OBJECT REFCOUNT, MEMORY USAGE and PTTL, as far as the server has them. A replica gets
//! only INFO stats and OBJECT IDLETIME. A log can begin anywhere in that order.
//! A command that may be the sampler's is therefore held back until its client has shown what it is.

use std::collections::VecDeque;

use xxhash_rust::xxh3::xxh3_64;

use super::line::Head;

/// How long a command is held back: twice the time between two keys at the lowest `--rate`.
const HELD_NS_MAX: u128 = 2_000_000_000;
/// How much of the log is held back: the 100 ms between two groups of keys, on a server that logs 80 MB/s.
const HELD_BYTES_MAX: u64 = 8 << 20;
/// With more clients than a host has ports, those that are no samplers are forgotten.
const CLIENTS_MAX: usize = 1 << 16;

/// A command that the sampler sends. The number is a hash of its key.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Step {
    /// Such as PING and SELECT, which say nothing about a client.
    SetUp,
    Info,
    InfoStats,
    RandomKey,
    Scan,
    /// OBJECT IDLETIME or OBJECT FREQ.
    Recency(u64),
    References(u64),
    Memory(u64),
    Ttl(u64),
    Type(u64),
    Encoding(u64),
}

impl Step {
    #[inline]
    fn of(words: &[Vec<u8>]) -> Option<Self> {
        let is = |word: &[u8], name: &str| word.eq_ignore_ascii_case(name.as_bytes());
        let (name, arguments) = words.split_first()?;
        let set_up = [
            "auth", "hello", "ping", "select", "dbsize", "cluster", "readonly",
        ];
        Some(match arguments {
            [] if is(name, "randomkey") => Self::RandomKey,
            [key] if is(name, "pttl") => Self::Ttl(xxh3_64(key)),
            [key] if is(name, "type") => Self::Type(xxh3_64(key)),
            [section] if is(name, "info") && is(section, "stats") => Self::InfoStats,
            [what, key, ..] if is(name, "memory") && is(what, "usage") => {
                Self::Memory(xxh3_64(key))
            }
            [what, key] if is(name, "object") => match what.to_ascii_lowercase().as_slice() {
                b"refcount" => Self::References(xxh3_64(key)),
                b"encoding" => Self::Encoding(xxh3_64(key)),
                _ => Self::Recency(xxh3_64(key)),
            },
            [_, option, _] if is(name, "scan") && is(option, "count") => Self::Scan,
            _ if is(name, "info") => Self::Info,
            _ if set_up.iter().any(|known| is(name, known)) => Self::SetUp,
            _ => return None,
        })
    }

    /// Whether only a sampler sends `next` after this command.
    fn shows_sampler(self, next: Self) -> bool {
        match (self, next) {
            (Self::RandomKey | Self::Scan, Self::InfoStats)
            | (Self::RandomKey | Self::InfoStats, Self::Recency(_)) => true,
            (Self::Recency(key), Self::References(next))
            | (Self::References(key), Self::Memory(next)) => key == next,
            _ => false,
        }
    }

    fn is_info(self) -> bool {
        matches!(self, Self::Info | Self::InfoStats)
    }
}

/// What an address has sent since its first [`Step`].
#[derive(Default)]
struct Client {
    last: Option<Step>,
    is_sampler: bool,
    /// It has sent INFO twice in a row, like the connection that watches the server during a log.
    polls_info: bool,
    /// It has sent other commands too. It may still be a sampler, because all clients of a Unix socket have the same address.
    has_traffic: bool,
}

struct Held {
    offset: u64,
    head: Head,
    words: Vec<Vec<u8>>,
    step: Option<Step>,
    /// The command before it from the same address.
    previous: Option<Step>,
}

/// Passes on the commands of one log in their order, without those of samplers.
#[derive(Default)]
pub(super) struct SamplingFilter {
    clients: foldhash::HashMap<u64, Client>,
    held: VecDeque<Held>,
    pub(super) removed: u64,
}

impl SamplingFilter {
    /// Sees the next command. Returns whether it has taken the `words`; otherwise they are the next command of the traffic.
    #[inline]
    pub(super) fn hold(&mut self, offset: u64, head: Head, words: &mut Vec<Vec<u8>>) -> bool {
        let step = Step::of(words);
        let previous = head.client.and_then(|address| self.see(address, step));
        if step.is_none() && self.held.is_empty() {
            return false;
        }
        let words = std::mem::take(words);
        self.held.push_back(Held {
            offset,
            head,
            words,
            step,
            previous,
        });
        true
    }

    /// Sees the next command without holding it. Returns whether `address` is a sampler.
    pub(super) fn finds_sampler(&mut self, address: u64, words: &[Vec<u8>]) -> bool {
        self.see(address, Step::of(words));
        self.clients
            .get(&address)
            .is_some_and(|client| client.is_sampler)
    }

    /// Returns the previous command from `address`.
    #[inline]
    fn see(&mut self, address: u64, step: Option<Step>) -> Option<Step> {
        let Some(step) = step else {
            let client = self.clients.get_mut(&address)?;
            client.has_traffic = true;
            return client.last.take();
        };
        if step == Step::SetUp {
            return None;
        }
        if self.clients.len() >= CLIENTS_MAX {
            let samplers = self.clients.drain().filter(|(_, client)| client.is_sampler);
            self.clients = samplers.take(CLIENTS_MAX / 2).collect();
        }
        let client = self.clients.entry(address).or_default();
        let previous = client.last.replace(step)?;
        client.is_sampler |= previous.shows_sampler(step);
        client.polls_info |= previous.is_info() && step.is_info();
        Some(previous)
    }

    /// Moves the next held command of the traffic into `words`. Returns `None` if there is none, or if more must be read first.
    #[inline]
    pub(super) fn release(
        &mut self,
        has_ended: bool,
        words: &mut Vec<Vec<u8>>,
    ) -> Option<(u64, Head)> {
        loop {
            let (first, last) = (self.held.front()?, self.held.back()?);
            let is_due = has_ended
                || last.offset - first.offset > HELD_BYTES_MAX
                || last.head.time_ns > first.head.time_ns + HELD_NS_MAX;
            let is_sampling = self.is_sampling(first).or(is_due.then_some(false))?;
            let first = self.held.pop_front()?;
            if !is_sampling {
                *words = first.words;
                return Some((first.offset, first.head));
            }
            self.removed += 1;
        }
    }

    /// Returns `None` if the commands so far do not tell it for the `first` held one.
    fn is_sampling(&self, first: &Held) -> Option<bool> {
        let client = first
            .head
            .client
            .and_then(|address| self.clients.get(&address));
        let Some((step, client)) = first.step.zip(client) else {
            return Some(false);
        };
        // If the application shares this client address, a command such as PTTL is ours only where the sampling sequence has it.
        let may_be_sampling = match step {
            Step::SetUp => client.is_sampler && !client.has_traffic,
            _ if !client.has_traffic => true,
            Step::Ttl(key) => [Step::Memory(key), Step::References(key)]
                .map(Some)
                .contains(&first.previous),
            Step::Type(key) => {
                client.is_sampler && self.held.get(1)?.step == Some(Step::Encoding(key))
            }
            Step::Scan => false,
            _ => true,
        };
        let is_known =
            client.is_sampler || step.is_info() && client.polls_info && !client.has_traffic;
        (is_known || !may_be_sampling).then_some(may_be_sampling)
    }
}
