//! A connection of a worker to the server, with its pending requests and buffered data.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker, ready};
use std::time::Instant;

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use super::binding::Binding;
use super::cluster::{Client, ClusterConnection, Destination};
use super::connect::open_bound;
use super::engine::{AsideRequest, OpenRequests, Purpose};
use super::error::LoadError;
use super::journal::Request;
use super::outages::OutageWatch;
use super::pubsub::Publication;
use super::resp::scan::Scanner;
use super::server_address::Access;
use super::stalls::{Place, StallWatch};
use super::transport::Stream;
use super::virtual_clock::Round;
use cachebench_traffic::value_checksum::Verifier;

/// The operation of a command that is sent only for the sake of a request, and is in no count.
pub(super) const UNCOUNTED: u16 = u16::MAX;

/// A request that was sent and is not answered yet.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Sent {
    pub(super) key: u64,
    pub(super) due_ns: u64,
    pub(super) sent_ns: u64,
    /// Index of the request's operation among the operations of the load.
    pub(super) operation: u16,
}

/// A connection to the server. One task of the worker reads the replies on it.
#[derive(Debug)]
pub(super) struct Connection {
    stream: Stream,
    /// Present if the connection sends only the requests for some masters.
    pub(super) binding: Option<Binding>,
    pub(super) scanner: Scanner,
    /// Verifies the checksum of the value that is being received, if values are verified.
    pub(super) verifier: Verifier,
    /// Pending requests, oldest first. Replies arrive in this order.
    pub(super) pending: VecDeque<Sent>,
    /// The second and further keys of pending requests such as `MGET`, in the order of the requests.
    pub(super) further_keys: VecDeque<u64>,
    /// Data of pending reads from a trace, in the order of the requests. It contains what is needed to write the key if
    /// the read misses.
    pub(super) asked: VecDeque<u8>,
    /// For each pending request, why it was sent. Empty unless the phase replays a log of commands.
    pub(super) purposes: VecDeque<Purpose>,
    /// The pending writes, if the run keeps a journal.
    pub(super) writes: VecDeque<Request>,
    /// Requests that wait for a failing node outside these queues, by their numbers in the connection to the cluster.
    pub(super) aside: BTreeMap<u64, AsideRequest>,
    /// The state of transactions and other sequences of commands; `None` if the phase has none.
    pub(super) open: Option<Box<OpenRequests>>,
    /// Tells the connections of a worker apart once they have sent a command of a log; 0 before.
    pub(super) number: u64,
    /// The database that the replay of a log has selected.
    pub(super) database: u32,
    /// The last message that was published on this connection, by its number.
    pub(super) publication: Publication,
    pub(super) round: Round,
    /// Received bytes of an incomplete reply. They are scanned again together with the next bytes.
    kept: Vec<u8>,
    /// Encoded requests that the socket has not accepted yet.
    unsent: Vec<u8>,
    /// Number of bytes at the start of `unsent` that the socket has accepted in the meantime. They are removed only
    /// when they make up half of `unsent`, because their removal moves all other bytes in memory.
    taken: usize,
    /// The connection that takes the place of this one when all pending requests are answered.
    pub(super) successor: Option<Box<Self>>,
    /// Wakes the task that reads replies from this connection.
    reader: Option<Waker>,
}

impl Connection {
    /// Connects to the server and sends the login commands.
    pub(super) async fn open(
        access: &Access,
        pipeline: usize,
        binding: Option<Binding>,
    ) -> Result<Self, LoadError> {
        Ok(Self {
            stream: open_bound(
                access,
                binding.as_ref().map(Binding::slots).unwrap_or_default(),
            )
            .await?,
            binding,
            scanner: Scanner::default(),
            verifier: Verifier::default(),
            pending: VecDeque::with_capacity(pipeline),
            further_keys: VecDeque::new(),
            asked: VecDeque::new(),
            purposes: VecDeque::new(),
            writes: VecDeque::new(),
            aside: BTreeMap::new(),
            open: None,
            number: 0,
            database: 0,
            publication: Publication::default(),
            round: Round::default(),
            kept: Vec::new(),
            unsent: Vec::new(),
            taken: 0,
            successor: None,
            reader: None,
        })
    }

    /// Returns the connections to the nodes, if the server is a cluster.
    pub(super) fn cluster(&mut self) -> Option<&mut ClusterConnection> {
        match &mut self.stream {
            Stream::Cluster(cluster) => Some(cluster),
            _ => None,
        }
    }

    /// Tells a connection to a cluster which load it has.
    pub(super) fn serve(&mut self, client: Client, outages: &Arc<OutageWatch>) {
        if let Some(cluster) = self.cluster() {
            cluster.serve(client, outages);
        }
    }

    /// Fails the requests that were set aside and are overdue by the time of their send.
    pub(super) fn time_out_aside(&mut self, is_overdue: impl Fn(u64) -> bool) {
        let Stream::Cluster(cluster) = &mut self.stream else {
            return;
        };
        let overdue = self
            .aside
            .iter()
            .take_while(|(_, request)| is_overdue(request.sent_ns()));
        if overdue.map(|(number, _)| cluster.time_out(*number)).count() > 0 {
            self.wake();
        }
    }

    /// Tells `watch` of the bytes that have arrived at `now_ns`, before their replies are handled. Times count from `origin`.
    #[inline]
    pub(super) fn note_replies(&mut self, watch: &mut StallWatch, origin: Instant, now_ns: u64) {
        if let Stream::Cluster(cluster) = &mut self.stream {
            for replies in cluster.take_timed_replies() {
                let during_ns =
                    since(origin, replies.during.start)..since(origin, replies.during.end);
                watch.note_replies(replies.node, during_ns, replies.count);
            }
        } else if let Some(oldest) = self.pending.front() {
            watch.note_answer(Place::Server, oldest.sent_ns..now_ns);
        }
    }

    /// Like [`Self::note_replies`], for requests whose replies will never be read.
    pub(super) fn note_waits(&mut self, watch: &mut StallWatch, origin: Instant, now_ns: u64) {
        if self.cluster().is_some() {
            self.note_waits_for_nodes(watch, origin, now_ns);
        } else if let Some(oldest) = self.pending.front() {
            watch.note_wait(Place::Server, oldest.sent_ns..now_ns);
        }
    }

    /// Tells `watch` of the requests that wait for the nodes of a cluster. A node can fail them without a reply.
    pub(super) fn note_waits_for_nodes(
        &mut self,
        watch: &mut StallWatch,
        origin: Instant,
        now_ns: u64,
    ) {
        if self.cluster().is_some() {
            self.note_replies(watch, origin, now_ns);
        }
        for (node, sent_at) in self
            .cluster()
            .iter()
            .flat_map(|cluster| cluster.oldest_sends())
        {
            watch.note_wait(Place::Node(node), since(origin, sent_at)..now_ns);
        }
    }

    /// Whether all requests are answered.
    pub(super) fn is_idle(&self) -> bool {
        self.pending.is_empty() && self.aside.is_empty()
    }

    /// Returns how many of `wanted` further requests the connection may get.
    #[inline]
    pub(super) fn accepted(&self, wanted: usize) -> usize {
        if self.successor.is_some() { 0 } else { wanted }
    }

    /// Returns the pending requests that the phase counts.
    pub(super) fn pending_requests(&self) -> impl Iterator<Item = &Sent> {
        let pending = self.pending.iter();
        pending.filter(|sent| sent.operation != UNCOUNTED)
    }

    /// Wakes the task that reads replies from this connection, so that it polls the connection again.
    pub(super) fn wake(&self) {
        if let Some(reader) = &self.reader {
            reader.wake_by_ref();
        }
    }

    /// Reads from the socket into `buffer`, behind the kept bytes of an incomplete reply. Returns the total number of
    /// bytes, or 0 if the server has closed the connection.
    pub(super) fn poll_receive(
        &mut self,
        cx: &mut Context<'_>,
        buffer: &mut [u8],
    ) -> Poll<io::Result<usize>> {
        let kept = self.kept.len();
        let (front, free) = buffer.split_at_mut_checked(kept).unwrap_or_default();
        let mut free = ReadBuf::new(free);
        ready!(Pin::new(&mut self.stream).poll_read(cx, &mut free))?;
        let come = free.filled().len();
        if come == 0 {
            return Poll::Ready(Ok(0));
        }
        front.copy_from_slice(&self.kept);
        self.kept.clear();
        Poll::Ready(Ok(kept + come))
    }

    /// Keeps the bytes of an incomplete reply until more data arrives.
    pub(super) fn keep(&mut self, bytes: &[u8]) {
        self.kept.extend_from_slice(bytes);
    }

    /// Sends `requests`. Bytes that the socket does not accept now are buffered and sent later.
    pub(super) fn send(&mut self, requests: &[u8]) -> io::Result<()> {
        let sent = if self.unsent.is_empty() {
            let reader = self.reader.as_ref().unwrap_or(Waker::noop());
            self.stream.write_now(requests, reader)?
        } else {
            0
        };
        if sent < requests.len() {
            self.unsent
                .extend_from_slice(requests.get(sent..).unwrap_or_default());
            // The task that reads replies also sends the buffered requests when the socket accepts more data.
            self.wake();
        }
        Ok(())
    }

    /// Sends a request to each of `destinations` in a cluster. `encode` appends the next one.
    #[inline]
    pub(super) fn send_to(
        &mut self,
        destinations: &[Destination],
        encode: impl FnMut(&mut Vec<u8>),
    ) {
        if let Stream::Cluster(cluster) = &mut self.stream {
            cluster.send_batch(
                destinations,
                encode,
                self.reader.as_ref().unwrap_or(Waker::noop()),
            );
        }
    }

    /// Sends buffered requests as far as the socket accepts them. The calling task is woken when the socket accepts
    /// more bytes.
    pub(super) fn poll_flush(&mut self, cx: &mut Context<'_>) -> io::Result<()> {
        if self.reader.is_none() {
            self.reader = Some(cx.waker().clone());
        }
        while !self.unsent.is_empty() {
            let unsent = self.unsent.get(self.taken..).unwrap_or_default();
            match Pin::new(&mut self.stream).poll_write(cx, unsent) {
                Poll::Ready(sent) => self.taken += sent?,
                Poll::Pending => break,
            }
            if self.taken * 2 >= self.unsent.len() {
                self.unsent.drain(..self.taken);
                self.taken = 0;
            }
        }
        match Pin::new(&mut self.stream).poll_flush(cx) {
            Poll::Ready(flushed) => flushed,
            Poll::Pending => Ok(()),
        }
    }
}

#[inline]
fn since(origin: Instant, moment: Instant) -> u64 {
    moment.saturating_duration_since(origin).as_nanos() as u64
}
