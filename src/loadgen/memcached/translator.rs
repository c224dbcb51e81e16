//! Turns requests in RESP into commands of memcached, and notes what their replies must become.

use std::collections::VecDeque;
use std::ops::Range;

use super::admin::{SETTINGS, SLABS, STATS, is_prefix_pattern};
use super::decode::NotMemcached;
use super::encode::{Dialect, Encoder, Look};
use super::replies::{Expected, Replies};
use crate::resp::scan::{Malformed, head, number, short_number};
use cachebench_model::plan::{Expiry, MemcachedRequest, Store, StoreMode};

/// A key that PING reads through a proxy without `version`.
pub(super) const PING_KEY: &[u8] = b"cachebench:ping";

/// Lets the server remove the items that are expired or flushed, or whose values extstore has dropped.
const CRAWL: &[u8] = b"lru_crawler crawl all\r\n";

/// The version of a server, as far as it matters for the commands.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Release {
    /// A proxy that does not know the command `version`.
    Untold,
    /// Before 1.6.10, which gave the meta commands their present form.
    Old,
    Recent,
}

/// Translates the requests and the replies of one connection between RESP and a protocol of memcached.
#[derive(Debug)]
pub struct Translator {
    dialect: Dialect,
    release: Release,
    /// The positions of the words in the current request.
    words: Vec<Range<usize>>,
    pub(super) replies: Replies,
}

impl Translator {
    /// Creates a translator for a recent memcached.
    #[must_use]
    pub fn new(dialect: Dialect) -> Self {
        Self::for_release(dialect, Release::Recent)
    }

    pub(super) fn for_release(dialect: Dialect, release: Release) -> Self {
        Self {
            dialect,
            release,
            words: Vec::new(),
            replies: Replies::new(dialect),
        }
    }

    /// Appends the commands for the whole `requests` to `commands`. Replies that need no command, such as the error for one that
    /// memcached lacks, are appended to `replies` when it is their turn.
    ///
    /// # Errors
    ///
    /// If `requests` are not arrays of bulk strings.
    pub fn requests(
        &mut self,
        requests: &[u8],
        commands: &mut Vec<u8>,
        replies: &mut Vec<u8>,
    ) -> Result<(), Malformed> {
        let mut at = 0;
        while at < requests.len() {
            at = split(requests, at, &mut self.words).ok_or(Malformed)?;
            let word = |place: &Range<usize>| requests.get(place.clone()).unwrap_or_default();
            let words = self.words.iter().map(word);
            let mut sender = Sender {
                encoder: Encoder {
                    dialect: self.dialect,
                    out: commands,
                },
                expected: &mut self.replies.expected,
            };
            match MemcachedRequest::of(words.clone()) {
                Some(MemcachedRequest::Ping) if self.release == Release::Untold => {
                    sender
                        .expecting(Expected::Pong)
                        .get(PING_KEY, Expiry::Unchanged);
                }
                Some(request) => sender.request(request),
                None => {
                    let words: Vec<&[u8]> = words.take(ADMIN_WORDS_MAX).collect();
                    self.administer(&words, commands);
                }
            }
        }
        self.replies.append_ready(replies);
        Ok(())
    }

    /// Appends the replies for the received `bytes` to `replies`. Returns the number of used bytes. The others, which are fewer than
    /// 8,300, must be passed again together with more data.
    ///
    /// # Errors
    ///
    /// If the bytes do not answer the commands.
    pub fn replies(&mut self, bytes: &[u8], replies: &mut Vec<u8>) -> Result<usize, NotMemcached> {
        self.replies.translate(bytes, replies)
    }

    /// Translates the commands with which cachebench observes a server and finds its own keys there.
    fn administer(&mut self, words: &[&[u8]], commands: &mut Vec<u8>) {
        let (dialect, replies) = (self.dialect, &mut self.replies);
        let mut encoder = Encoder {
            dialect,
            out: commands,
        };
        let mut ask = |group, prefix| {
            encoder.stats(group);
            replies.expected.push_back(Expected::Stats(prefix));
        };
        let last = match words {
            [b"INFO", sections @ ..] => {
                ask("", STATS);
                // The samples during a run name their sections, and need no settings.
                if sections.is_empty() {
                    ask("settings", SETTINGS);
                }
                if sections.is_empty() || sections.contains(&b"memory".as_slice()) {
                    ask("slabs", SLABS);
                }
                Expected::Info
            }
            // The replay of a log asks so whether a key exists.
            [b"MEMORY", b"USAGE", key, ..] => {
                encoder.look(key, Look::Presence);
                Expected::Stored
            }
            [b"DBSIZE"] => {
                ask("", STATS);
                Expected::KeyCount
            }
            // Redis lacks the next two commands.
            [b"LRU_CRAWLER", b"CRAWL"] if dialect != Dialect::Binary => {
                encoder.raw(CRAWL);
                Expected::Stored
            }
            // Class 0 is the global pool.
            [b"SLABS", b"REASSIGN", class]
                if dialect != Dialect::Binary && number(class).is_ok() =>
            {
                encoder.raw(&[b"slabs reassign ", *class, b" 0\r\n"].concat());
                Expected::Stored
            }
            [b"SCAN", cursor, options @ ..] if dialect != Dialect::Binary => {
                let pattern = options.windows(2).find_map(|pair| match pair {
                    [b"MATCH", pattern] => Some(*pattern),
                    _ => None,
                });
                let is_recent = self.release == Release::Recent;
                match number(cursor) {
                    Ok(cursor) if pattern.is_none_or(is_prefix_pattern) => {
                        let command = replies.listing.begin(cursor as i64, pattern, is_recent);
                        encoder.raw(command.unwrap_or_default());
                        command.map_or(Expected::Page, |_| Expected::Listing)
                    }
                    _ => Expected::UnknownCommand,
                }
            }
            _ => Expected::UnknownCommand,
        };
        replies.expected.push_back(last);
    }
}

/// No administrative command has more words.
const ADMIN_WORDS_MAX: usize = 8;

/// Finds the words of the request at `at`, and returns the position after it.
#[inline]
pub(crate) fn split(bytes: &[u8], at: usize, words: &mut Vec<Range<usize>>) -> Option<usize> {
    let line = |at: usize, kind: u8| {
        let rest = bytes.get(at..).filter(|rest| rest.first() == Some(&kind))?;
        let (count, length) = short_number(rest).or_else(|| {
            let head = head(rest).ok()??;
            Some((number(head.text).ok()?, head.length))
        })?;
        Some((usize::try_from(count).ok()?, at + length))
    };
    words.clear();
    let (count, mut at) = line(at, b'*')?;
    for _ in 0..count {
        let (length, start) = line(at, b'$')?;
        words.push(start..start + length);
        at = start + length + 2;
    }
    (at <= bytes.len()).then_some(at)
}

struct Sender<'a> {
    encoder: Encoder<'a>,
    expected: &'a mut VecDeque<Expected>,
}

impl<'a> Sender<'a> {
    /// Returns the encoder for exactly one command.
    #[inline]
    fn expecting(&mut self, expected: Expected) -> &mut Encoder<'a> {
        self.expected.push_back(expected);
        &mut self.encoder
    }

    #[inline]
    fn request<'b>(
        &mut self,
        request: MemcachedRequest<'b, impl ExactSizeIterator<Item = &'b [u8]>>,
    ) {
        use MemcachedRequest as Request;
        match request {
            Request::Get(key, expiry) => self.expecting(Expected::Value).get(key, expiry),
            Request::Store(store) => self.store(store),
            Request::GetMany(keys) => self.get_many(keys),
            Request::StoreMany(pairs) => self.store_many(pairs),
            Request::Append(key, value) => {
                self.create(key, b"");
                self.expecting(Expected::Count).store(
                    StoreMode::Append,
                    key,
                    value,
                    Expiry::Unchanged,
                );
            }
            Request::Add(key, change) => {
                if self.encoder.dialect == Dialect::Text {
                    self.create(key, b"0");
                }
                self.expecting(Expected::Counter).add(key, change);
            }
            Request::Delete(keys) => self.count(keys, |encoder, key| encoder.delete(key)),
            Request::Exists(keys) => {
                self.count(keys, |encoder, key| encoder.look(key, Look::Presence))
            }
            Request::Touch(keys) => {
                self.count(keys, |encoder, key| encoder.look(key, Look::Access))
            }
            Request::Length(key) => self.expecting(Expected::Length).look(key, Look::Length),
            Request::Expire(key, expiry) => self.expecting(Expected::Count).touch(key, expiry),
            Request::TimeLeft(key, units) if self.encoder.dialect == Dialect::Meta => {
                self.expecting(Expected::TimeLeft(units))
                    .look(key, Look::TimeLeft);
            }
            Request::TimeLeft(..) => self.expected.push_back(Expected::UnknownCommand),
            Request::GetAndDelete(key) => {
                self.expecting(Expected::Value).get(key, Expiry::Unchanged);
                self.expecting(Expected::Ignored).delete(key);
            }
            Request::GetAndSet(key, value) => {
                self.expecting(Expected::Value).get(key, Expiry::Unchanged);
                self.expecting(Expected::Ignored)
                    .store(StoreMode::Set, key, value, Expiry::Never);
            }
            Request::Flush => {
                self.expecting(Expected::Stored).flush();
                // Flushed items count in `stats` until the crawler has removed them.
                if self.encoder.dialect != Dialect::Binary {
                    self.expecting(Expected::Ignored).raw(CRAWL);
                }
            }
            Request::Ping => self.expecting(Expected::Pong).ping(),
        }
    }

    #[inline]
    fn store(&mut self, store: Store<'_>) {
        let Store {
            key,
            value,
            mode,
            expiry,
            is_counted,
        } = store;
        let expected = if is_counted {
            Expected::Count
        } else {
            Expected::Stored
        };
        if expiry != Expiry::Unchanged || mode == StoreMode::Add {
            return self.expecting(expected).store(mode, key, value, expiry);
        }
        // Only `append` writes a key without setting its TTL. An existing key thus keeps its value too.
        if mode == StoreMode::Set {
            self.create(key, value);
        }
        self.expecting(expected)
            .store(StoreMode::Append, key, b"", expiry);
    }

    fn get_many<'b>(&mut self, keys: impl ExactSizeIterator<Item = &'b [u8]>) {
        let count = keys.len();
        for (place, key) in keys.enumerate() {
            let hash = self.encoder.get_one_of(key, place == 0, place + 1 == count);
            self.expected.push_back(Expected::Element(hash));
        }
        self.expected.push_back(Expected::ArrayEnd(count));
    }

    fn store_many<'b>(&mut self, mut pairs: impl ExactSizeIterator<Item = &'b [u8]>) {
        while let (Some(key), Some(value)) = (pairs.next(), pairs.next()) {
            let expected = match pairs.len() {
                0 => Expected::Stored,
                _ => Expected::Part,
            };
            self.expecting(expected)
                .store(StoreMode::Set, key, value, Expiry::Never);
        }
    }

    /// Writes a missing key, for a command that Redis applies to missing keys and memcached does not.
    fn create(&mut self, key: &[u8], value: &[u8]) {
        self.expecting(Expected::Part)
            .store(StoreMode::Add, key, value, Expiry::Never);
    }

    /// Sends one command for each key. The reply is the number of keys that they find.
    fn count<'b>(
        &mut self,
        mut keys: impl ExactSizeIterator<Item = &'b [u8]>,
        send: impl Fn(&mut Encoder<'a>, &[u8]),
    ) {
        while let Some(key) = keys.next() {
            let expected = if keys.len() == 0 {
                Expected::Count
            } else {
                Expected::Part
            };
            send(self.expecting(expected), key);
        }
    }
}
