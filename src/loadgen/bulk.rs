//! Sends one command for every key, pipelined and without measuring, for example to look up or delete keys.

use std::future::poll_fn;
use std::io;
use std::ops::Range;
use std::pin::Pin;
use std::task::{Poll, ready};
use std::time::{Duration, Instant};

use tokio::io::{AsyncRead as _, AsyncWrite as _, ReadBuf};
use tokio::time::timeout;

use super::connect::open_connection;
use super::error::LoadError;
use super::resp::scan::{Reply, Scanner, Step};
use super::server_address::Access;
use super::stop_flag::StopFlag;
use super::transport::Stream;
use cachebench_support::threads::runtime;
use cachebench_traffic as traffic;
use cachebench_traffic::phase::encode::{Encoder, append_command};
use cachebench_traffic::value_checksum::Verifier;

/// Number of requests that are sent together. Their replies fit into the buffer that a server has for each connection anyway.
pub(super) const WINDOW: u64 = 500;
/// A server parses so many requests in less memory than the connections of the load have freed.
const SMALL_WINDOW: u64 = 16;
/// With more keys than small windows can take in so many round trips, a larger window takes the room of less than a thousandth of them.
const ROUND_TRIPS_MAX: u64 = 1000;
/// Across a network, the window grows up to so many bytes of requests. A link of 1 Mbit/s carries them within the default timeout.
pub const IN_FLIGHT_BYTES: u64 = 512 << 10;
/// MEMORY USAGE looks at so many elements of a collection, which takes about a millisecond. Its default of five misses large elements.
const SAMPLES: &[u8] = b"10000";
/// Number of bytes of a value that are kept. It is larger than the number of digits of any integer, so that a longer value is not
/// mistaken for one.
const DIGITS_MAX: usize = 32;
/// The most bytes that one read takes.
const INPUT_BYTES: usize = 64 * 1024;

/// Sends the first operation of `encoder` for each of `keys`. Returns for each key whether it exists (for `DEL` and
/// `EXISTS`), or whether the reply contains a value (for other commands).
///
/// # Errors
///
/// When the server cannot be reached, disconnects, does not answer within `limit` or replies with an error, or when the
/// user stops the run.
pub fn run_for_each_key(
    access: &Access,
    encoder: &Encoder,
    keys: Range<u64>,
    limit: Duration,
    interrupt: &StopFlag,
) -> Result<Vec<bool>, LoadError> {
    run_for_keys(access, encoder, keys, limit, interrupt)
}

/// Like [`run_for_each_key`], for keys that need not be neighbours.
pub fn run_for_keys(
    access: &Access,
    encoder: &Encoder,
    mut keys: impl Iterator<Item = u64>,
    limit: Duration,
    interrupt: &StopFlag,
) -> Result<Vec<bool>, LoadError> {
    run_for_any_keys(
        access,
        encoder,
        &mut keys,
        Window::default(),
        limit,
        interrupt,
    )
}

/// Like [`run_for_each_key`], for a server that may be full. It would evict keys to make room for the buffers of a long pipeline.
pub fn run_for_each_key_of_full_server(
    access: &Access,
    encoder: &Encoder,
    mut keys: Range<u64>,
    limit: Duration,
    interrupt: &StopFlag,
) -> Result<Vec<bool>, LoadError> {
    let window = Window::up_to(window_of_full_server(keys.end - keys.start));
    run_for_any_keys(access, encoder, &mut keys, window, limit, interrupt)
}

/// The number of requests that a full server gets together, if there is one for each of so many `keys`.
pub fn window_of_full_server(keys: u64) -> u64 {
    SMALL_WINDOW.max(keys / ROUND_TRIPS_MAX)
}

/// A generic function would be compiled in its caller's crate, without optimization.
fn run_for_any_keys(
    access: &Access,
    encoder: &Encoder,
    keys: &mut dyn Iterator<Item = u64>,
    window: Window,
    limit: Duration,
    interrupt: &StopFlag,
) -> Result<Vec<bool>, LoadError> {
    let mut draws = traffic::Stream::new(0, 0, 0, 0);
    let append = |key, out: &mut Vec<u8>| encoder.append_of(key, &mut draws, out);
    run_for_all(access, keys, append, window, limit, interrupt)
}

/// Sends DEL for each of `names`.
pub fn delete_named(
    access: &Access,
    names: &[Vec<u8>],
    limit: Duration,
    interrupt: &StopFlag,
) -> Result<(), LoadError> {
    let append = |name: &Vec<u8>, out: &mut Vec<u8>| append_command(&[b"DEL", name], out);
    run_for_all(
        access,
        names.iter(),
        append,
        Window::default(),
        limit,
        interrupt,
    )
    .map(drop)
}

/// Sends MEMORY USAGE for each of `names`, which is no access to a key. The allowance of its node learns from the reply.
pub fn ask_for_sizes(
    access: &Access,
    names: &[Vec<u8>],
    limit: Duration,
    interrupt: &StopFlag,
) -> Result<(), LoadError> {
    let append = |name: &Vec<u8>, out: &mut Vec<u8>| {
        append_command(&[b"MEMORY", b"USAGE", name, b"SAMPLES", SAMPLES], out)
    };
    run_for_all(
        access,
        names.iter(),
        append,
        Window::default(),
        limit,
        interrupt,
    )
    .map(drop)
}

/// Sends the request that `append` encodes for each of `keys`.
fn run_for_all<K>(
    access: &Access,
    keys: impl Iterator<Item = K>,
    mut append: impl FnMut(K, &mut Vec<u8>),
    mut window: Window,
    limit: Duration,
    interrupt: &StopFlag,
) -> Result<Vec<bool>, LoadError> {
    let runtime = runtime()?;
    runtime.block_on(async {
        let mut pipe = PipelinedConnection::open(access).await?;
        let (mut found, mut requests) = (Vec::new(), Vec::new());
        let mut keys = keys.peekable();
        while keys.peek().is_some() {
            if interrupt.is_stopped() {
                return Err(LoadError::Cancelled);
            }
            let mut count = 0;
            requests.clear();
            for first in keys.by_ref().take(window.requests as usize) {
                append(first, &mut requests);
                count += 1;
            }
            let mut take = |answer: Answer<'_>| {
                found.push(answer.reply == Reply::Value);
                answer.unless_refused()
            };
            let began = Instant::now();
            timeout(limit, pipe.exchange(&requests, count, &mut take))
                .await
                .map_err(|_| LoadError::Timeout(limit))??;
            window.adapt(requests.len() as u64, began.elapsed());
        }
        Ok(found)
    })
}

/// The number of requests that are sent together. It doubles as long as that hardly makes them take longer, as when the round trip
/// takes most of the time.
struct Window {
    requests: u64,
    most: u64,
    quickest: Duration,
}

impl Default for Window {
    fn default() -> Self {
        Self::up_to(u64::MAX)
    }
}

impl Window {
    fn up_to(most: u64) -> Self {
        Self {
            requests: WINDOW.min(most),
            most,
            quickest: Duration::MAX,
        }
    }

    fn adapt(&mut self, sent_bytes: u64, took: Duration) {
        self.quickest = self.quickest.min(took);
        if took < self.quickest.mul_f64(1.5) && 2 * sent_bytes <= IN_FLIGHT_BYTES {
            self.requests = self.most.min(2 * self.requests);
        }
    }
}

/// A connection that sends many requests at once and then reads their replies.
pub(super) struct PipelinedConnection {
    stream: Stream,
    scanner: Scanner,
    verifier: Verifier,
    /// The first bytes of the value that is being received, in which a number is searched.
    text: Vec<u8>,
    pub(super) text_max: usize,
    kept: Vec<u8>,
    input: Vec<u8>,
}

/// A reply to one of the pipelined requests.
pub(super) struct Answer<'a> {
    pub(super) reply: Reply,
    /// Text of the error reply. It is valid only if `reply` is an error.
    pub(super) error: &'a [u8],
    /// Verifies the checksum of a value. If the reply contains a value, all of its bytes have been passed to the
    /// verifier.
    pub(super) verifier: &'a mut Verifier,
    /// The digits of a number, or the first `text_max` bytes of a string.
    pub(super) text: &'a [u8],
}

impl Answer<'_> {
    /// The number in the reply, if the reply is an integer or the text of one.
    pub(super) fn number(&self) -> Option<u64> {
        std::str::from_utf8(self.text).ok()?.trim_end().parse().ok()
    }

    pub(super) fn unless_refused(&self) -> Result<(), LoadError> {
        let why = || String::from_utf8_lossy(self.error).into_owned();
        match self.reply {
            Reply::Error => Err(LoadError::KeyCommand(why())),
            _ => Ok(()),
        }
    }
}

impl PipelinedConnection {
    pub(super) async fn open(access: &Access) -> Result<Self, LoadError> {
        Ok(Self {
            stream: open_connection(access).await?,
            scanner: Scanner::default(),
            verifier: Verifier::default(),
            text: Vec::new(),
            text_max: DIGITS_MAX,
            kept: Vec::new(),
            input: vec![0; INPUT_BYTES],
        })
    }

    /// Sends `requests` and calls `take` for each of the `count` replies.
    pub(super) async fn exchange(
        &mut self,
        requests: &[u8],
        count: u64,
        take: &mut impl FnMut(Answer<'_>) -> Result<(), LoadError>,
    ) -> Result<(), LoadError> {
        let (mut unsent, mut left) = (requests, count);
        while left > 0 {
            self.transfer(&mut unsent)
                .await
                .map_err(LoadError::Disconnected)?;
            left = left
                .checked_sub(self.replies(take)?)
                .ok_or(LoadError::UnexpectedReply)?;
        }
        Ok(())
    }

    /// Sends from `unsent` until some replies have arrived. A server may stop reading while nobody takes its replies.
    async fn transfer(&mut self, unsent: &mut &[u8]) -> io::Result<()> {
        poll_fn(|cx| {
            while !unsent.is_empty()
                && let Poll::Ready(sent) = Pin::new(&mut self.stream).poll_write(cx, unsent)?
            {
                if sent == 0 {
                    return Poll::Ready(Err(io::ErrorKind::WriteZero.into()));
                }
                *unsent = unsent.get(sent..).unwrap_or_default();
            }
            // What TLS cannot send yet follows at the next poll.
            let _ = Pin::new(&mut self.stream).poll_flush(cx)?;
            let mut input = ReadBuf::new(&mut self.input);
            ready!(Pin::new(&mut self.stream).poll_read(cx, &mut input))?;
            self.kept.extend_from_slice(input.filled());
            Poll::Ready(match input.filled() {
                [] => Err(io::ErrorKind::UnexpectedEof.into()),
                _ => Ok(()),
            })
        })
        .await
    }

    /// Calls `take` for each reply that has been received completely. Returns the number of these replies.
    fn replies(
        &mut self,
        take: &mut impl FnMut(Answer<'_>) -> Result<(), LoadError>,
    ) -> Result<u64, LoadError> {
        let Self {
            scanner,
            verifier,
            text,
            text_max,
            kept,
            ..
        } = self;
        let (mut used, mut count) = (0, 0);
        loop {
            let rest = kept.get(used..).unwrap_or_default();
            let mut see = |piece: &[u8]| {
                verifier.push(piece);
                let free = text_max.saturating_sub(text.len());
                text.extend_from_slice(piece.get(..free).unwrap_or(piece));
            };
            match scanner.next_with_contents(rest, &mut see)? {
                Step::Reply(length, reply) => {
                    let error = scanner.error();
                    // A number is never split, because the scanner reads its line as a whole.
                    let content = match rest.get(..length) {
                        Some([b':' | b',' | b'+', digits @ ..]) if text.is_empty() => digits,
                        _ => text.as_slice(),
                    };
                    take(Answer {
                        reply,
                        error,
                        verifier,
                        text: content,
                    })?;
                    *verifier = Verifier::default();
                    text.clear();
                    (used, count) = (used + length, count + 1);
                }
                Step::More(length) => {
                    kept.drain(..used + length);
                    return Ok(count);
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_window_grows_only_as_far_as_the_round_trip_needs() {
        // A request has 50 bytes, and takes the server a microsecond.
        let reached = |round_trip_us: u64| {
            let mut window = Window::default();
            for _ in 0..20 {
                let took = Duration::from_micros(round_trip_us + window.requests);
                window.adapt(50 * window.requests, took);
            }
            window.requests
        };
        assert_eq!([50, 2000, 20_000].map(reached), [1000, 2000, 8000]);
    }
}
