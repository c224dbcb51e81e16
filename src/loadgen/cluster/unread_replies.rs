//! The replies of a connection that its client has not read yet.

use std::io;
use std::task::Poll;

use tokio::io::ReadBuf;

/// Replies that the client can read, in the order of its requests.
#[derive(Debug, Default)]
pub(crate) struct UnreadReplies {
    bytes: Vec<u8>,
    /// Number of bytes at the start that the client has already read.
    read: usize,
}

impl UnreadReplies {
    /// Returns the buffer, so that replies can be appended.
    #[inline]
    pub(crate) fn buffer(&mut self) -> &mut Vec<u8> {
        &mut self.bytes
    }

    /// Copies as much as possible to `target`. Pending if there is nothing to read; the caller must then wake the client.
    #[inline]
    pub(crate) fn poll_read(&mut self, target: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let rest = self.bytes.get(self.read..).unwrap_or_default();
        if rest.is_empty() {
            return Poll::Pending;
        }
        let length = rest.len().min(target.remaining());
        target.put_slice(rest.get(..length).unwrap_or_default());
        self.read += length;
        if self.read == self.bytes.len() {
            self.bytes.clear();
            self.read = 0;
        }
        Poll::Ready(Ok(()))
    }
}
