//! The connection of a client to one node of a cluster. It is opened when needed, and again after a delay if it was
//! lost.

use std::collections::VecDeque;
use std::io;
use std::ops::Range;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::{Sleep, sleep};

use crate::connect::open_connection;
use crate::error::LoadError;
use crate::resp::scan::{Malformed, Reply, Scanner, Step};
use crate::server_address::{Access, LoginCommand, Peer};
use crate::transport::Stream;
use cachebench_model::plan::ReadFrom;

/// Delay before another attempt to reach a node after a failure.
const RECONNECT_DELAY: Duration = Duration::from_millis(100);
/// Replies that were returned are removed from the buffer only when they have more than this many bytes, because their
/// removal moves all later replies in memory.
const TAKEN_BYTES_MAX: usize = 64 * 1024;
/// The error that the client gets instead of a reply if the connection to the node was lost after the request was sent.
pub(super) const LOST: &[u8] = b"-node_lost\r\n";
/// The error that the client gets instead of a reply if the node of a request cannot be reached.
pub(super) const UNREACHABLE: &[u8] = b"-node_unreachable\r\n";
/// The error that the client gets instead of a reply that has taken longer than its time limit.
pub(super) const TIMEOUT: &[u8] = b"-request_timeout\r\n";
pub(super) const ASKING: &[u8] = b"*1\r\n$6\r\nASKING\r\n";
pub(super) const SLOTS: &[u8] = b"*2\r\n$7\r\nCLUSTER\r\n$5\r\nSLOTS\r\n";

/// Number of a request on a client's connection to the cluster, counted from 0.
pub(super) type Id = u64;

/// Used instead of a request number for the reply to an ASKING command. That reply is ignored.
const IGNORED: Id = Id::MAX;
/// Used instead of a request number for the reply to a CLUSTER SLOTS command, which updates the slot map.
pub(super) const TOPOLOGY: Id = Id::MAX - 1;
/// Used instead of a request number for a reply that is returned together with the next one, because both belong to one transaction.
const JOINED: Id = Id::MAX - 2;

/// A command that is sent to a node directly before a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Before {
    Nothing,
    /// ASKING, if the hash slot of the request is being migrated to this node.
    Asking,
    /// CLUSTER SLOTS, whose reply updates the slot map.
    Slots,
}

type Connecting = Pin<Box<dyn Future<Output = Result<Stream, LoadError>> + Send>>;

enum State {
    Idle,
    Connecting(Connecting),
    Up(Box<Stream>),
    /// The node could not be reached, or the connection was lost. The timer ends when the client may connect again.
    BackingOff(Pin<Box<Sleep>>),
}

/// The result of polling a node connection.
#[derive(Debug)]
pub(super) enum Event {
    /// Nothing has happened that the caller must handle.
    Quiet,
    /// The node takes requests, because the connection was established or its silence has ended.
    Ready,
    /// An attempt to connect has failed.
    Refused(Box<LoadError>),
    /// The connection to the node was lost. The requests that were sent on it will not be answered.
    Lost,
    /// The delay after a lost connection or a failed attempt is over, so the client may connect to the node again.
    BackoffEnded,
}

/// A reply from a node, with the number of the request that it answers.
pub(super) struct Taken<'a> {
    /// Number of the answered request, or [`TOPOLOGY`] for the reply to CLUSTER SLOTS.
    pub(super) id: Id,
    pub(super) bytes: &'a [u8],
    /// The position of the first error in `bytes`, which contain several replies for a transaction.
    pub(super) error_at: Option<usize>,
    /// From when the client had the request for this node until the reply arrived.
    pub(super) during: Range<Instant>,
}

/// The replies to consecutive requests, which were sent together and have arrived together. None is an error.
pub(super) struct Run<'a> {
    pub(super) bytes: &'a [u8],
    pub(super) replies: usize,
    pub(super) during: Range<Instant>,
}

/// Replies of one node that have the same wait.
#[derive(Debug)]
pub(crate) struct TimedReplies {
    pub(crate) node: usize,
    pub(crate) during: Range<Instant>,
    pub(crate) count: u64,
}

/// A client's connection to one node of a cluster.
pub(super) struct NodeConnection {
    /// The commands that were sent, and that the slot map has not counted yet.
    pub(super) uncounted: u64,
    state: State,
    output: Vec<u8>,
    input: Vec<u8>,
    /// `begin` is the start of the next reply in `input`, and `seen` is the position up to which the reply has been
    /// scanned.
    begin: usize,
    seen: usize,
    scanner: Scanner,
    /// The position of the first error in the replies since `begin`, and the length of those that are complete.
    error_at: Option<usize>,
    joined_bytes: usize,
    /// The numbers of the requests that were sent and not answered yet, in order, each with the time of its send.
    expected: VecDeque<(Id, Instant)>,
    /// Requests that will be sent when the node is ready. Until then, they can still go to another node.
    waiting: VecDeque<(Id, Before, Instant)>,
    /// For each read whose replies are not all taken, the value of `received_bytes` after it and its time. A reply may be taken much
    /// later, because it waits for that of another node.
    arrivals: VecDeque<(u64, Instant)>,
    received_bytes: u64,
    /// When the last bytes have arrived, or the last attempt to connect has begun or succeeded.
    heard_at: Instant,
    /// The shortest time that the node has needed for a reply or a new connection.
    quickest: Option<Duration>,
    is_silent: bool,
    /// Number of lost connections and failed attempts to connect since the last reply.
    failures: u8,
    has_failed_to_connect: bool,
    awaits_topology: bool,
}

impl Default for NodeConnection {
    fn default() -> Self {
        Self {
            uncounted: 0,
            state: State::Idle,
            output: Vec::new(),
            input: Vec::new(),
            begin: 0,
            seen: 0,
            scanner: Scanner::default(),
            error_at: None,
            joined_bytes: 0,
            expected: VecDeque::new(),
            waiting: VecDeque::new(),
            arrivals: VecDeque::new(),
            received_bytes: 0,
            heard_at: Instant::now(),
            quickest: None,
            is_silent: false,
            failures: 0,
            has_failed_to_connect: false,
            awaits_topology: false,
        }
    }
}

/// Returns the settings for connections to single nodes. They include READONLY if replicas get read commands, because replicas answer
/// only after it. Masters ignore it.
pub(super) fn access_to_nodes(access: &Access) -> Access {
    let is_cluster = access.is_cluster();
    let mut access = access.alone();
    if is_cluster && access.read_from != ReadFrom::Masters {
        let readonly = LoginCommand::required(&["READONLY"]);
        access.login_commands.push(readonly);
    }
    access
}

/// Returns a future that opens a connection to a node. It is boxed to break the recursion of types, because a cluster
/// connection contains node connections.
pub(super) fn connecting(access: Access) -> Connecting {
    Box::pin(async move { open_connection(&access).await })
}

impl NodeConnection {
    /// Begins to connect, unless the connection is open or must wait after a failure.
    pub(super) fn connect(&mut self, access: impl FnOnce() -> Access) {
        if matches!(self.state, State::Idle) {
            self.state = State::Connecting(connecting(access()));
            self.heard_at = Instant::now();
        }
    }

    pub(super) fn is_up(&self) -> bool {
        matches!(self.state, State::Up(_))
    }

    pub(super) fn is_connecting(&self) -> bool {
        matches!(self.state, State::Connecting(_))
    }

    /// Whether a request would be sent at once.
    #[inline]
    pub(super) fn is_ready(&self) -> bool {
        self.is_up() && !self.is_silent
    }

    /// Whether the node is failing, and not only silent on a connection that is still open.
    #[inline]
    pub(super) fn is_lost(&self) -> bool {
        self.is_failing() && !self.is_up()
    }

    /// Whether a request would have to wait, because the node is silent or its last connection has failed.
    #[inline]
    pub(super) fn is_failing(&self) -> bool {
        match self.state {
            State::Idle => false,
            State::Connecting(_) => self.is_silent || self.failures > 0,
            State::Up(_) => self.is_silent,
            State::BackingOff(_) => true,
        }
    }

    /// Whether the last attempt to connect has failed. A lost connection alone does not show that the node is down.
    pub(super) fn has_failed_to_connect(&self) -> bool {
        self.has_failed_to_connect
    }

    /// Whether an attempt to connect has just failed, and was at least the failure number `failures` in a row.
    pub(super) fn is_unreachable(&self, failures: u8) -> bool {
        self.has_failed_to_connect
            && self.failures >= failures
            && matches!(self.state, State::BackingOff(_))
    }

    pub(super) fn has_waiting_requests(&self) -> bool {
        !self.waiting.is_empty()
    }

    pub(super) fn awaits_topology(&self) -> bool {
        self.awaits_topology
    }

    /// Returns for how long the node has owed a reply or a connection without sending anything. Call this after all replies are taken.
    pub(super) fn silence(&self, now: Instant) -> Duration {
        let since = match (&self.state, self.expected.front()) {
            (State::Up(_), Some((_, sent_at))) => self.heard_at.max(*sent_at),
            (State::Connecting(_), _) => self.heard_at,
            _ => now,
        };
        now.saturating_duration_since(since)
    }

    pub(super) fn heard_at(&self) -> Instant {
        self.heard_at
    }

    /// Returns the requests that the node owes a reply or that are held back for it, each with the start of its wait.
    pub(super) fn waits(&self) -> impl Iterator<Item = (Id, Instant)> {
        // Replies that have arrived may only wait for that of another node.
        let owed = if self.scanned_bytes() == self.received_bytes {
            self.expected.len()
        } else {
            0
        };
        let sent = self
            .expected
            .iter()
            .take(owed)
            .filter(|(id, _)| *id < JOINED);
        let sent = sent.map(|(id, sent_at)| (*id, self.heard_at.max(*sent_at)));
        sent.chain(self.waiting.iter().map(|(id, _, held_at)| (*id, *held_at)))
    }

    pub(super) fn quickest(&self) -> Option<Duration> {
        self.quickest
    }

    /// Holds further requests back until the node is heard again. Returns false if that is already so.
    pub(super) fn note_silence(&mut self) -> bool {
        !std::mem::replace(&mut self.is_silent, true)
    }

    pub(super) fn note_time(&mut self, since: Instant) {
        let time = self.heard_at.saturating_duration_since(since);
        self.quickest = Some(self.quickest.map_or(time, |quickest| quickest.min(time)));
    }

    /// Sends a request to the node, which must be ready.
    #[inline]
    pub(super) fn send(
        &mut self,
        id: Id,
        (request, commands): (&[u8], u8),
        before: Before,
        now: Instant,
    ) {
        match before {
            Before::Nothing => {}
            Before::Asking => {
                self.output.extend_from_slice(ASKING);
                self.expected.push_back((IGNORED, now));
            }
            Before::Slots => self.ask_for_topology(now),
        }
        self.output.extend_from_slice(request);
        (1..commands).for_each(|_| self.expected.push_back((JOINED, now)));
        self.expected.push_back((id, now));
        self.uncounted += u64::from(commands);
    }

    /// Like [`Self::send`], for consecutive requests of one command each.
    #[inline]
    pub(super) fn send_run(&mut self, ids: Range<Id>, requests: &[u8], now: Instant) {
        self.output.extend_from_slice(requests);
        self.uncounted += ids.end - ids.start;
        self.expected.extend(ids.map(|id| (id, now)));
    }

    /// Sends CLUSTER SLOTS to the node, which must be ready.
    pub(super) fn ask_for_topology(&mut self, now: Instant) {
        self.output.extend_from_slice(SLOTS);
        self.expected.push_back((TOPOLOGY, now));
        self.awaits_topology = true;
    }

    /// Keeps a request until the node is ready.
    pub(super) fn hold(&mut self, id: Id, before: Before, now: Instant) {
        self.waiting.push_back((id, before, now));
    }

    /// Removes a request that is held back. Returns false if it has been sent.
    pub(super) fn withdraw(&mut self, id: Id) -> bool {
        let place = self.waiting.iter().position(|(waiting, ..)| *waiting == id);
        place.and_then(|place| self.waiting.remove(place)).is_some()
    }

    /// Removes and returns the requests that are held back.
    pub(super) fn take_waiting(&mut self) -> VecDeque<(Id, Before, Instant)> {
        std::mem::take(&mut self.waiting)
    }

    /// Closes the connection, and returns the numbers of its unanswered requests. The next connection is opened after a delay.
    pub(super) fn take_lost(&mut self) -> Vec<Id> {
        let lost = std::mem::take(self);
        self.waiting = lost.waiting;
        self.quickest = lost.quickest;
        self.failures = lost.failures;
        self.back_off();
        let asked = lost.expected.into_iter().map(|(id, _)| id);
        asked.filter(|id| *id < JOINED).collect()
    }

    fn back_off(&mut self) {
        self.failures = self.failures.saturating_add(1);
        self.is_silent = false;
        self.state = State::BackingOff(Box::pin(sleep(RECONNECT_DELAY)));
    }

    /// Connects to the node, sends requests and receives replies, as far as possible without waiting. Returns an event
    /// that the caller must handle, such as a lost connection.
    pub(super) fn poll(&mut self, cx: &mut Context<'_>, scratch: &mut [u8]) -> Event {
        match &mut self.state {
            State::Idle => Event::Quiet,
            State::Connecting(connecting) => match connecting.as_mut().poll(cx) {
                Poll::Pending => Event::Quiet,
                Poll::Ready(Ok(stream)) => {
                    self.state = State::Up(Box::new(stream));
                    let began = std::mem::replace(&mut self.heard_at, Instant::now());
                    self.note_time(began);
                    self.has_failed_to_connect = false;
                    self.is_silent = false;
                    Event::Ready
                }
                Poll::Ready(Err(fault)) => {
                    self.has_failed_to_connect = true;
                    self.back_off();
                    Event::Refused(Box::new(fault))
                }
            },
            State::BackingOff(rest) => {
                if rest.as_mut().poll(cx).is_pending() {
                    return Event::Quiet;
                }
                self.state = State::Idle;
                Event::BackoffEnded
            }
            State::Up(_) => {
                let before = self.input.len();
                if self
                    .flush(cx)
                    .and_then(|()| self.receive(cx, scratch))
                    .is_err()
                {
                    return Event::Lost;
                }
                if self.input.len() == before {
                    return Event::Quiet;
                }
                self.heard_at = Instant::now();
                self.received_bytes += (self.input.len() - before) as u64;
                self.arrivals
                    .push_back((self.received_bytes, self.heard_at));
                self.failures = 0;
                if std::mem::take(&mut self.is_silent) {
                    Event::Ready
                } else {
                    Event::Quiet
                }
            }
        }
    }

    /// Sends the buffered requests, as far as the socket accepts them.
    pub(super) fn flush(&mut self, cx: &mut Context<'_>) -> io::Result<()> {
        let State::Up(stream) = &mut self.state else {
            return Ok(());
        };
        if self.output.is_empty() && matches!(**stream, Stream::Tcp(_)) {
            return Ok(());
        }
        while !self.output.is_empty() {
            match Pin::new(&mut **stream).poll_write(cx, &self.output) {
                Poll::Ready(sent) => drop(self.output.drain(..sent?)),
                Poll::Pending => break,
            }
        }
        match Pin::new(&mut **stream).poll_flush(cx) {
            Poll::Ready(flushed) => flushed,
            Poll::Pending => Ok(()),
        }
    }

    fn receive(&mut self, cx: &mut Context<'_>, scratch: &mut [u8]) -> io::Result<()> {
        let State::Up(stream) = &mut self.state else {
            return Ok(());
        };
        loop {
            let mut buffer = ReadBuf::new(scratch);
            match Pin::new(&mut **stream).poll_read(cx, &mut buffer) {
                Poll::Pending => return Ok(()),
                Poll::Ready(read) => read?,
            }
            if buffer.filled().is_empty() {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
            self.input.extend_from_slice(buffer.filled());
        }
    }

    /// Returns the next complete reply from the node, or `None` if there is none yet. Replies to ASKING are skipped.
    pub(super) fn take(&mut self) -> Result<Option<Taken<'_>>, Malformed> {
        loop {
            self.tidy();
            let rest = self.input.get(self.seen..).unwrap_or_default();
            // A push would hide a redirection, and end up within a reply that is joined from several servers.
            let (pushed, has_reply) = self.scanner.skip_pushes(rest)?;
            if pushed > 0 {
                self.input.drain(self.seen..self.seen + pushed);
            }
            if !has_reply {
                return Ok(None);
            }
            let rest = self.input.get(self.seen..).unwrap_or_default();
            let reply = match self.scanner.next(rest)? {
                Step::More(used) => {
                    self.seen += used;
                    return Ok(None);
                }
                Step::Reply(used, reply) => {
                    self.seen += used;
                    reply
                }
            };
            let (id, sent_at) = self.expected.pop_front().ok_or(Malformed)?;
            self.awaits_topology &= id != TOPOLOGY;
            if reply == Reply::Error {
                self.error_at.get_or_insert(self.joined_bytes);
            }
            if id == JOINED {
                self.joined_bytes = self.seen - self.begin;
                continue;
            }
            let begin = std::mem::replace(&mut self.begin, self.seen);
            let error_at = self.error_at.take();
            self.joined_bytes = 0;
            if id != IGNORED {
                let during = sent_at..self.arrival();
                let bytes = self.input.get(begin..self.seen).unwrap_or_default();
                return Ok(Some(Taken {
                    id,
                    bytes,
                    error_at,
                    during,
                }));
            }
        }
    }

    /// Takes the replies to the requests from number `first` on, as far as they are next and need no closer look. `is_whole` tells for
    /// each request whether it is a complete command, and not one part of a multi-key command that was split by hash slot.
    #[inline]
    pub(super) fn take_run(
        &mut self,
        first: Id,
        mut is_whole: impl Iterator<Item = bool>,
    ) -> Option<Run<'_>> {
        if self.seen != self.begin || self.seen == self.input.len() {
            return None;
        }
        self.tidy();
        let scanned_bytes = self.scanned_bytes();
        while self.arrivals.front()?.0 <= scanned_bytes {
            self.arrivals.pop_front();
        }
        let (end, arrived_at) = *self.arrivals.front()?;
        let (_, sent_at) = *self.expected.front()?;
        let mut rest = self
            .input
            .get(self.seen..self.seen + (end - scanned_bytes) as usize)?;
        let mut replies = 0;
        while self.expected.front() == Some(&(first + replies as Id, sent_at))
            && is_whole.next() == Some(true)
            && let Some((used, _)) = self.scanner.next_if_whole(rest)
        {
            rest = rest.get(used..).unwrap_or_default();
            self.expected.pop_front();
            self.seen += used;
            replies += 1;
        }
        let begin = std::mem::replace(&mut self.begin, self.seen);
        let bytes = self.input.get(begin..self.seen)?;
        (replies > 0).then_some(Run {
            bytes,
            replies,
            during: sent_at..arrived_at,
        })
    }

    #[inline]
    fn scanned_bytes(&self) -> u64 {
        self.received_bytes
            .saturating_sub((self.input.len() - self.seen) as u64)
    }

    /// Returns when the last scanned byte has arrived.
    #[inline]
    fn arrival(&mut self) -> Instant {
        let scanned_bytes = self.scanned_bytes();
        while let Some(&(end, at)) = self.arrivals.front() {
            if end >= scanned_bytes {
                return at;
            }
            self.arrivals.pop_front();
        }
        self.heard_at
    }

    /// Returns when the oldest request without a reply was sent; `None` if bytes have arrived that may be its reply.
    pub(super) fn oldest_send(&self) -> Option<Instant> {
        if self.is_connecting() {
            return self.waiting.front().map(|(.., held_at)| *held_at);
        }
        let (_, sent_at) = self.expected.front()?;
        (self.seen == self.input.len()).then_some(*sent_at)
    }

    /// Removes replies from the buffer that have already been returned.
    #[inline]
    fn tidy(&mut self) {
        if self.begin == self.input.len() {
            self.input.clear();
        } else if self.begin > TAKEN_BYTES_MAX {
            self.input.drain(..self.begin);
        } else {
            return;
        }
        self.seen -= self.begin;
        self.begin = 0;
    }
}

/// Returns the reply to CLUSTER SLOTS of the node that the host name of `seed` stands for now.
pub(super) async fn slots_of_seed(seed: &Access) -> Option<Vec<u8>> {
    if !seed.is_cluster() || !matches!(seed.peer, Peer::Named { .. }) {
        return None;
    }
    connecting(seed.alone()).await.ok()?.ask_once(SLOTS).await
}
