//! A connection to memcached that takes requests and returns replies in RESP.

use std::fmt;
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, Waker, ready};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use super::decode::LINE_MAX;
use super::translator::Translator;
use crate::cluster::unread_replies::UnreadReplies;

/// The size of the buffer for received bytes at first, and after reads have filled it. It holds any incomplete line.
const INPUT_MIN: usize = 2 * LINE_MAX;
const INPUT_MAX: usize = 128 * 1024;

/// A TCP connection, a Unix socket or a TLS connection.
pub(crate) trait Socket: AsyncRead + AsyncWrite + Unpin + Send {}

impl<T: AsyncRead + AsyncWrite + Unpin + Send> Socket for T {}

pub(crate) struct MemcachedConnection {
    socket: Box<dyn Socket>,
    translator: Translator,
    /// Commands, of which the socket has accepted the first `sent` bytes.
    commands: Vec<u8>,
    sent: usize,
    /// The buffer for received bytes. It begins with `kept` bytes of an incomplete answer.
    input: Vec<u8>,
    kept: usize,
    unread: UnreadReplies,
}

impl fmt::Debug for MemcachedConnection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("MemcachedConnection")
            .finish_non_exhaustive()
    }
}

impl MemcachedConnection {
    pub(super) fn new(socket: Box<dyn Socket>, translator: Translator) -> Self {
        Self {
            socket,
            translator,
            commands: Vec::new(),
            sent: 0,
            input: vec![0; INPUT_MIN],
            kept: 0,
            unread: UnreadReplies::default(),
        }
    }

    /// Takes whole requests and sends their commands. `waker` is woken when the rest of these can be sent, or if a reply is ready at once.
    pub(crate) fn write_now(&mut self, requests: &[u8], waker: &Waker) -> io::Result<usize> {
        let replies = self.unread.buffer();
        let before = replies.len();
        let translated = self
            .translator
            .requests(requests, &mut self.commands, replies);
        translated.or(Err(io::ErrorKind::InvalidInput))?;
        if replies.len() > before {
            waker.wake_by_ref();
        }
        match self.poll_send(&mut Context::from_waker(waker)) {
            Poll::Ready(Err(error)) => Err(error),
            _ => Ok(requests.len()),
        }
    }

    pub(crate) fn poll_send(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        while !self.commands.is_empty() {
            let unsent = self.commands.get(self.sent..).unwrap_or_default();
            match ready!(Pin::new(&mut self.socket).poll_write(cx, unsent))? {
                0 => return Poll::Ready(Err(io::ErrorKind::WriteZero.into())),
                sent => self.sent += sent,
            }
            // Removing bytes moves all others, so it waits until they are half of the buffer.
            if self.sent * 2 >= self.commands.len() {
                self.commands.drain(..self.sent);
                self.sent = 0;
            }
        }
        Pin::new(&mut self.socket).poll_flush(cx)
    }

    /// Copies replies to `target`. If it stays empty, the server has closed the connection.
    pub(crate) fn poll_receive(
        &mut self,
        cx: &mut Context<'_>,
        target: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if !self.commands.is_empty() {
            let _ = self.poll_send(cx)?;
        }
        while self.unread.poll_read(target)?.is_pending() {
            let unchanged = self.translator.replies.unchanged_bytes();
            if unchanged >= INPUT_MIN {
                // Most of a large value needs no copy.
                let free = target.initialize_unfilled_to(unchanged.min(target.remaining()));
                let come = ready!(poll_read(&mut self.socket, cx, free))?;
                target.advance(come);
                self.translator.replies.skip(come);
                break;
            }
            let free = self.input.get_mut(self.kept..).unwrap_or_default();
            match ready!(poll_read(&mut self.socket, cx, free))? {
                0 => break,
                come => self.translate(self.kept + come)?,
            }
        }
        Poll::Ready(Ok(()))
    }

    /// Translates the first `length` bytes of the input.
    fn translate(&mut self, length: usize) -> io::Result<()> {
        let bytes = self.input.get(..length).unwrap_or_default();
        let used = self.translator.replies(bytes, self.unread.buffer());
        let used = used.map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))?;
        self.input.copy_within(used..length, 0);
        self.kept = length - used;
        if length == self.input.len() {
            self.input.resize((2 * length).min(INPUT_MAX), 0);
        }
        Ok(())
    }
}

fn poll_read(
    socket: &mut Box<dyn Socket>,
    cx: &mut Context<'_>,
    free: &mut [u8],
) -> Poll<io::Result<usize>> {
    let mut buffer = ReadBuf::new(free);
    ready!(Pin::new(socket).poll_read(cx, &mut buffer))?;
    Poll::Ready(Ok(buffer.filled().len()))
}
