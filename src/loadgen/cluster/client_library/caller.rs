//! A caller of an emulated client library. The load generator uses it like a connection: it writes requests, and reads the results in
//! the same order.

use std::collections::VecDeque;
use std::fmt;
use std::io;
use std::os::fd::BorrowedFd;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use super::super::key_of_request;
use super::super::unread_replies::UnreadReplies;
use super::Library;
use super::call::call;
use crate::allowance::GuardedConnection;
use crate::memcached::MemcachedConnection;
use crate::transport::Stream;

/// A request that the library is working on.
enum Work {
    Pending(Pin<Box<dyn Future<Output = Vec<u8>> + Send>>),
    /// The reply, or the error that the library returned.
    Done(Vec<u8>),
}

/// A caller of a client library: an emulated one for a cluster, or cachebench's own for memcached.
#[derive(Debug)]
pub struct LibraryConnection(Kind);

/// [`Stream`] is public and gets no new variant, so the later kinds of connections are among these.
#[derive(Debug)]
enum Kind {
    Cluster(Caller),
    Memcached(Box<MemcachedConnection>),
    Guarded(Box<GuardedConnection<Stream>>),
}

/// A caller of an emulated client library.
struct Caller {
    library: Arc<Library>,
    /// The requests whose results were not returned yet, oldest first.
    calls: VecDeque<Work>,
    unread: UnreadReplies,
}

impl fmt::Debug for Caller {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut shown = f.debug_struct("LibraryConnection");
        shown
            .field("calls", &self.calls.len())
            .finish_non_exhaustive()
    }
}

impl LibraryConnection {
    /// Creates a caller of `library`. The library connects to nodes when it needs them.
    #[must_use]
    pub fn new(library: &Arc<Library>) -> Self {
        Self(Kind::Cluster(Caller {
            library: Arc::clone(library),
            calls: VecDeque::new(),
            unread: UnreadReplies::default(),
        }))
    }

    pub(crate) fn memcached(connection: MemcachedConnection) -> Self {
        Self(Kind::Memcached(Box::new(connection)))
    }

    pub(crate) fn guarded(connection: GuardedConnection<Stream>) -> Self {
        Self(Kind::Guarded(Box::new(connection)))
    }

    pub(crate) fn socket(&self) -> Option<BorrowedFd<'_>> {
        match &self.0 {
            Kind::Cluster(_) | Kind::Memcached(_) => None,
            Kind::Guarded(connection) => connection.stream.socket(),
        }
    }

    pub(crate) fn write_now(&mut self, bytes: &[u8], waker: &Waker) -> io::Result<usize> {
        match &mut self.0 {
            Kind::Cluster(caller) => caller.write_now(bytes, waker),
            Kind::Memcached(connection) => connection.write_now(bytes, waker),
            Kind::Guarded(connection) => connection.write_now(bytes, waker),
        }
    }
}

impl Caller {
    /// Passes the requests in `bytes` to the library. `waker` is woken, because the library works only when results are read.
    fn write_now(&mut self, bytes: &[u8], waker: &Waker) -> io::Result<usize> {
        let mut rest = bytes;
        while !rest.is_empty() {
            let first = key_of_request::first(rest).ok_or(io::ErrorKind::InvalidInput)?;
            let (request, behind) = rest.split_at_checked(first.length).unwrap_or_default();
            let call = call(Arc::clone(&self.library), request.to_vec());
            self.calls.push_back(Work::Pending(Box::pin(call)));
            rest = behind;
        }
        waker.wake_by_ref();
        Ok(bytes.len())
    }

    /// Continues the work on all requests, and passes on the results of the oldest ones.
    fn work(&mut self, cx: &mut Context<'_>) {
        for call in &mut self.calls {
            if let Work::Pending(pending) = call
                && let Poll::Ready(reply) = pending.as_mut().poll(cx)
            {
                *call = Work::Done(reply);
            }
        }
        while let Some(Work::Done(reply)) = self.calls.front() {
            self.unread.buffer().extend_from_slice(reply);
            self.calls.pop_front();
        }
    }
}

impl AsyncRead for LibraryConnection {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        match &mut self.get_mut().0 {
            Kind::Cluster(caller) => {
                caller.work(cx);
                caller.unread.poll_read(buffer)
            }
            Kind::Memcached(connection) => connection.poll_receive(cx, buffer),
            Kind::Guarded(connection) => connection.poll_receive(cx, buffer),
        }
    }
}

impl AsyncWrite for LibraryConnection {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Poll::Ready(self.get_mut().write_now(bytes, cx.waker()))
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match &mut self.get_mut().0 {
            Kind::Cluster(_) => Poll::Ready(Ok(())),
            Kind::Memcached(connection) => connection.poll_send(cx),
            Kind::Guarded(connection) => connection.poll_send(cx),
        }
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}
