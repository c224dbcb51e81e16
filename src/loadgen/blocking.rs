//! A connection that waits for whole replies, for administration and for deleting many keys.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::runtime::Runtime;
use tokio::time::timeout;

use crate::resp::scan::{Scanner, Step};
use crate::resp::value::Value;
use crate::transport::Stream;
use crate::{Access, LoadError, PeerExt as _, open_unguarded};

/// Maximum length in bytes of the reply to an administrative command.
const REPLY_MAX: usize = 256 << 20;

pub struct Connection {
    stream: Stream,
    /// The address that the host name of the server had when the connection was opened.
    pub address: Option<SocketAddr>,
    /// Received bytes that no reply has used yet.
    received: Vec<u8>,
    /// The bytes of the replies that are not counted yet.
    pub reply_bytes: usize,
}

impl Connection {
    pub fn open(runtime: &Runtime, access: &Access) -> Result<Self, LoadError> {
        Ok(Self {
            stream: runtime.block_on(open_unguarded(access))?,
            address: access.peer.last_address(),
            received: Vec::new(),
            reply_bytes: 0,
        })
    }

    /// Sends encoded `requests`, and waits at most `limit` for `count` replies.
    pub fn exchange(
        &mut self,
        runtime: &Runtime,
        limit: Duration,
        requests: &[u8],
        count: usize,
    ) -> io::Result<Vec<Value>> {
        let replies =
            runtime.block_on(async { timeout(limit, self.replies(requests, count)).await });
        replies.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()))
    }

    async fn replies(&mut self, requests: &[u8], count: usize) -> io::Result<Vec<Value>> {
        self.stream.write_all(requests).await?;
        self.stream.flush().await?;
        let (mut replies, mut used) = (Vec::new(), 0);
        for _ in 0..count {
            replies.push(self.next_reply(&mut used).await?);
        }
        self.received.drain(..used);
        Ok(replies)
    }

    /// Reads the reply at `start` in `received`, and moves `start` behind it.
    async fn next_reply(&mut self, start: &mut usize) -> io::Result<Value> {
        let invalid = |error| io::Error::new(io::ErrorKind::InvalidData, error);
        let (mut scanner, mut scanned) = (Scanner::default(), 0);
        loop {
            let rest = self.received.get(*start + scanned..).unwrap_or_default();
            match scanner.next(rest).map_err(invalid)? {
                Step::Reply(used, _) => {
                    let reply = self
                        .received
                        .get(*start..*start + scanned + used)
                        .unwrap_or_default();
                    *start += reply.len();
                    self.reply_bytes += reply.len();
                    return Value::parse(reply).map_err(invalid);
                }
                Step::More(used) => scanned += used,
            }
            self.received.drain(..std::mem::take(start));
            if self.received.len() > REPLY_MAX {
                let why = format!("it is longer than {} MiB", REPLY_MAX >> 20);
                return Err(io::Error::new(io::ErrorKind::FileTooLarge, why));
            }
            if self.stream.read_buf(&mut self.received).await? == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
        }
    }
}

/// Splits a reply to INFO, which has lines of the form `name:value`.
pub fn info_fields(text: &str) -> BTreeMap<String, String> {
    let fields = text.lines().filter_map(|line| line.split_once(':'));
    fields
        .map(|(name, value)| (name.to_owned(), value.trim().to_owned()))
        .collect()
}
