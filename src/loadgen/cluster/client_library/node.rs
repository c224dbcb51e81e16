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
pub(super) struct NodeConnection {
    stream: Stream,
    scanner: Scanner,
    /// What has arrived after the last reply, such as the start of a push message.
    input: Vec<u8>,
}

impl NodeConnection {
    pub(super) fn new(stream: Stream) -> Self {
        Self {
            stream,
            scanner: Scanner::default(),
            input: Vec::new(),
        }
    }

    /// Whether the node has kept the connection open while it had no request, and has sent nothing but push messages.
    pub(super) fn is_open(&mut self) -> bool {
        let mut cx = Context::from_waker(Waker::noop());
        let mut bytes = [0; 256];
        while let Ok((pushed, false)) = self.scanner.skip_pushes(&self.input) {
            self.input.drain(..pushed);
            let mut buffer = ReadBuf::new(&mut bytes);
            if Pin::new(&mut self.stream)
                .poll_read(&mut cx, &mut buffer)
                .is_pending()
            {
                return true;
            }
            if buffer.filled().is_empty() {
                break;
            }
            self.input.extend_from_slice(buffer.filled());
        }
        false
    }

    /// Sends `request` and returns its reply. The replies to the first `skipped` commands in `request`, such as ASKING, are ignored.
    pub(super) async fn exchange(&mut self, request: &[u8], skipped: usize) -> io::Result<Vec<u8>> {
        self.stream.write_all(request).await?;
        self.stream.flush().await?;
        for _ in 0..skipped {
            self.reply().await?;
        }
        self.reply().await
    }

    async fn reply(&mut self) -> io::Result<Vec<u8>> {
        let mut seen = 0;
        loop {
            let (pushed, has_reply) = self
                .scanner
                .skip_pushes(&self.input[seen..])
                .map_err(io::Error::other)?;
            self.input.drain(seen..seen + pushed);
            if has_reply {
                match self
                    .scanner
                    .next(&self.input[seen..])
                    .map_err(io::Error::other)?
                {
                    Step::More(used) => seen += used,
                    Step::Reply(used, _) => {
                        let rest = self.input.split_off(seen + used);
                        return Ok(std::mem::replace(&mut self.input, rest));
                    }
                }
            }
            self.input.reserve(READ_BYTES);
            if self.stream.read_buf(&mut self.input).await? == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
        }
    }
}
