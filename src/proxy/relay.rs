//! Passes the bytes of one direction of a connection on, with one read and one write for each batch.

use std::pin::Pin;
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead as _, AsyncWrite as _, ReadBuf};

use cachebench_loadgen::transport::Stream;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum State {
    #[default]
    Open,
    /// The sender has closed its side, and the receiver is being told.
    Closing,
    /// The receiver has got all bytes and their end. The other direction can go on.
    Closed,
    /// One of the sockets has failed.
    Broken,
}

/// One direction of a connection.
#[derive(Debug, Default)]
pub(super) struct Relay {
    pub(super) state: State,
    /// Whether bytes are read, but not passed on yet. A full buffer and the end of the stream are passed on anyway.
    pub(super) holds: bool,
    /// What the receiver has not accepted of the last read. Nothing is read until it has, so a slow receiver slows the sender down.
    unsent: Vec<u8>,
    sent: usize,
    is_sender_gone: bool,
}

impl Relay {
    /// Reads once into `buffer`, and passes that on. Returns the bytes, or nothing if only the state has changed. `arrived` is called
    /// between reading and writing.
    #[inline]
    pub(super) fn poll_step<'a>(
        &mut self,
        cx: &mut Context<'_>,
        (from, to): (&mut Stream, &mut Stream),
        buffer: &'a mut [u8],
        arrived: impl FnOnce(),
    ) -> Poll<&'a [u8]> {
        if matches!(self.state, State::Closed | State::Broken) {
            return Poll::Pending;
        }
        self.holds &= self.state == State::Open && self.unsent.len() < buffer.len();
        if !self.holds && ready!(self.poll_flush(cx, to)).is_err() {
            self.state = State::Broken;
            return Poll::Ready(&[]);
        }
        if self.state == State::Closing {
            // An error means that the receiver is gone, which the other direction notices.
            let _ = ready!(Pin::new(to).poll_shutdown(cx));
            self.state = if self.is_sender_gone {
                State::Broken
            } else {
                State::Closed
            };
            return Poll::Ready(&[]);
        }
        let mut filled = ReadBuf::new(buffer);
        let result = ready!(Pin::new(from).poll_read(cx, &mut filled));
        let length = filled.filled().len();
        let bytes = &buffer[..length];
        match result {
            Err(_) => (self.state, self.is_sender_gone) = (State::Closing, true),
            Ok(()) if bytes.is_empty() => self.state = State::Closing,
            Ok(()) if self.holds => {
                arrived();
                self.unsent.extend_from_slice(bytes);
            }
            Ok(()) => {
                arrived();
                // After an error, the next step tries again and fails.
                let written = match Pin::new(to).poll_write(cx, bytes) {
                    Poll::Ready(Ok(written)) => written,
                    Poll::Ready(Err(_)) | Poll::Pending => 0,
                };
                self.unsent.extend_from_slice(&bytes[written..]);
            }
        }
        Poll::Ready(bytes)
    }

    #[inline]
    fn poll_flush(&mut self, cx: &mut Context<'_>, to: &mut Stream) -> Poll<std::io::Result<()>> {
        while !self.unsent.is_empty() {
            match ready!(Pin::new(&mut *to).poll_write(cx, &self.unsent[self.sent..]))? {
                0 => return Poll::Ready(Err(std::io::ErrorKind::WriteZero.into())),
                written => self.sent += written,
            }
            if self.sent == self.unsent.len() {
                (self.unsent, self.sent) = (Vec::new(), 0);
            }
        }
        Pin::new(to).poll_flush(cx)
    }

    pub(super) fn has_unsent_bytes(&self) -> bool {
        !self.unsent.is_empty()
    }
}
