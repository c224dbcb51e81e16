//! A connection to one node that carries one request at a time.

use std::io;
use std::pin::Pin;
use std::task::{Context, Waker};

use tokio::io::{AsyncRead as _, AsyncReadExt as _, AsyncWriteExt as _, ReadBuf};

use crate::resp::scan::{Scanner, Step};
use crate::transport::Stream;

/// Minimum free space in the buffer before each read, in bytes.
const READ_BYTES: usize = 16 * 1024;

/// An open connection to a node.
#[derive(Debug)]
pub(super) struct NodeConnection(Stream);

impl NodeConnection {
    pub(super) fn new(stream: Stream) -> Self {
        Self(stream)
    }

    /// Whether the node has kept the connection open while it had no request.
    pub(super) fn is_open(&mut self) -> bool {
        let mut byte = [0];
        let mut buffer = ReadBuf::new(&mut byte);
        let mut cx = Context::from_waker(Waker::noop());
        let read = Pin::new(&mut self.0).poll_read(&mut cx, &mut buffer);
        read.is_pending()
    }

    /// Sends `request` and returns its reply. The replies to the first `skipped` commands in `request`, such as ASKING, are ignored.
    pub(super) async fn exchange(&mut self, request: &[u8], skipped: usize) -> io::Result<Vec<u8>> {
        self.0.write_all(request).await?;
        self.0.flush().await?;
        let (mut bytes, mut scanner, mut left) = (Vec::new(), Scanner::default(), skipped);
        let (mut begin, mut seen) = (0, 0);
        loop {
            bytes.reserve(READ_BYTES);
            if self.0.read_buf(&mut bytes).await? == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
            while let rest @ [_, ..] = bytes.get(seen..).unwrap_or_default() {
                match scanner.next(rest).map_err(io::Error::other)? {
                    Step::More(used) => {
                        seen += used;
                        break;
                    }
                    Step::Reply(used, _) if left > 0 => {
                        (seen, left) = (seen + used, left - 1);
                        begin = seen;
                    }
                    Step::Reply(used, _) => {
                        bytes.truncate(seen + used);
                        bytes.drain(..begin);
                        return Ok(bytes);
                    }
                }
            }
        }
    }
}
