//! The connection of a client to one node of a cluster. It is opened when needed, and again after a delay if it was
//! lost.

use std::collections::VecDeque;
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _, ReadBuf};
use tokio::time::{Sleep, sleep};

use crate::AccessExt as _;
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
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Event {
    /// Nothing has happened that the caller must handle.
    Quiet,
    /// The connection to the node was established.
    Opened,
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
}

/// A client's connection to one node of a cluster.
pub(super) struct NodeConnection {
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
    /// The numbers of the requests that were sent and not answered yet, in order.
    expected: VecDeque<Id>,
    /// Requests that will be sent when the connection to the node is open.
    waiting: Vec<(Id, Before)>,
    has_failed_to_connect: bool,
}

impl Default for NodeConnection {
    fn default() -> Self {
        Self {
            state: State::Idle,
            output: Vec::new(),
            input: Vec::new(),
            begin: 0,
            seen: 0,
            scanner: Scanner::default(),
            error_at: None,
            joined_bytes: 0,
            expected: VecDeque::new(),
            waiting: Vec::new(),
            has_failed_to_connect: false,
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
    /// Creates a node connection from `stream`, which is already open.
    pub(super) fn of(stream: Stream) -> Self {
        Self {
            state: State::Up(Box::new(stream)),
            ..Self::default()
        }
    }

    pub(super) fn is_up(&self) -> bool {
        matches!(self.state, State::Up(_))
    }

    /// Whether the client must not connect to the node yet, because the delay after a failure is not over.
    pub(super) fn is_backing_off(&self) -> bool {
        matches!(self.state, State::BackingOff(_))
    }

    /// Whether an attempt to connect has just failed. A lost connection alone does not show that the node is down.
    pub(super) fn is_unreachable(&self) -> bool {
        self.has_failed_to_connect && self.is_backing_off()
    }

    /// Whether there are requests that will be sent when the connection to the node is open.
    pub(super) fn has_waiting_requests(&self) -> bool {
        !self.waiting.is_empty()
    }

    /// Sends a request to the node. If the connection is not open yet, the request is queued, and the connection is
    /// opened with the settings `access`.
    pub(super) fn send(
        &mut self,
        id: Id,
        (request, commands): (&[u8], u8),
        before: Before,
        access: impl FnOnce() -> Access,
    ) {
        match self.state {
            State::Up(_) => {
                let (command, id_before) = match before {
                    Before::Nothing => (&[][..], None),
                    Before::Asking => (ASKING, Some(IGNORED)),
                    Before::Slots => (SLOTS, Some(TOPOLOGY)),
                };
                self.output.extend_from_slice(command);
                self.expected.extend(id_before);
                self.output.extend_from_slice(request);
                (1..commands).for_each(|_| self.expected.push_back(JOINED));
                self.expected.push_back(id);
                return;
            }
            State::Idle => self.state = State::Connecting(connecting(access())),
            State::Connecting(_) | State::BackingOff(_) => {}
        }
        self.waiting.push((id, before));
    }

    /// Removes and returns the requests that were queued because the connection to the node was not open.
    pub(super) fn take_waiting(&mut self) -> Vec<(Id, Before)> {
        std::mem::take(&mut self.waiting)
    }

    /// Removes and returns the numbers of the unanswered requests of a lost connection. The next connection is opened
    /// after a delay.
    pub(super) fn take_lost(&mut self) -> Vec<Id> {
        let lost = std::mem::take(self);
        self.waiting = lost.waiting;
        self.state = State::BackingOff(Box::pin(sleep(RECONNECT_DELAY)));
        let asked = lost.expected.into_iter();
        asked.filter(|id| *id < JOINED).collect()
    }

    /// Connects to the node, sends requests and receives replies, as far as possible without waiting. Returns an event
    /// that the caller must handle, such as a lost connection.
    pub(super) fn poll(&mut self, cx: &mut Context<'_>, scratch: &mut [u8]) -> Event {
        loop {
            match &mut self.state {
                State::Idle => return Event::Quiet,
                State::Connecting(connecting) => match connecting.as_mut().poll(cx) {
                    Poll::Pending => return Event::Quiet,
                    Poll::Ready(Ok(stream)) => {
                        self.state = State::Up(Box::new(stream));
                        return Event::Opened;
                    }
                    Poll::Ready(Err(_)) => {
                        self.has_failed_to_connect = true;
                        self.state = State::BackingOff(Box::pin(sleep(RECONNECT_DELAY)));
                    }
                },
                State::BackingOff(rest) => {
                    if rest.as_mut().poll(cx).is_pending() {
                        return Event::Quiet;
                    }
                    self.state = State::Idle;
                    return Event::BackoffEnded;
                }
                State::Up(_) => {
                    let went = self.flush(cx).and_then(|()| self.receive(cx, scratch));
                    return went.map_or(Event::Lost, |()| Event::Quiet);
                }
            }
        }
    }

    /// Sends the buffered requests, as far as the socket accepts them.
    pub(super) fn flush(&mut self, cx: &mut Context<'_>) -> io::Result<()> {
        let State::Up(stream) = &mut self.state else {
            return Ok(());
        };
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
            let id = self.expected.pop_front().ok_or(Malformed)?;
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
                let bytes = self.input.get(begin..self.seen).unwrap_or_default();
                return Ok(Some(Taken {
                    id,
                    bytes,
                    error_at,
                }));
            }
        }
    }

    /// Removes replies from the buffer that have already been returned.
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

/// A longer reply is not that of a cluster, which has at most 16,384 ranges of slots.
const REPLY_BYTES_MAX: usize = 16 << 20;

/// Returns the reply to CLUSTER SLOTS of the node that the host name of `seed` stands for now.
pub(super) async fn slots_of_seed(seed: &Access) -> Option<Vec<u8>> {
    if !seed.is_cluster() || !matches!(seed.peer, Peer::Named { .. }) {
        return None;
    }
    let mut stream = connecting(seed.alone()).await.ok()?;
    stream.write_all(SLOTS).await.ok()?;
    stream.flush().await.ok()?;
    let (mut scanner, mut reply, mut scanned) = (Scanner::default(), Vec::new(), 0);
    while reply.len() < REPLY_BYTES_MAX && stream.read_buf(&mut reply).await.ok()? > 0 {
        match scanner.next(reply.get(scanned..)?).ok()? {
            Step::Reply(..) => return Some(reply),
            Step::More(used) => scanned += used,
        }
    }
    None
}
