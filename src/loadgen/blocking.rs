//! A connection that waits for whole replies, for administration and for deleting many keys.

use std::io;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::runtime::Runtime;
use tokio::time::timeout;

use crate::resp::scan::{Reply, Scanner, Step};
use crate::resp::value::{FromReply, Value};
use crate::server_address::Peer;
use crate::silent_servers;
use crate::transport::Stream;
use crate::{Access, LoadError, open_unguarded};
use cachebench_traffic::phase::encode::append_command;

/// Maximum length in bytes of the reply to an administrative command.
const REPLY_MAX: usize = 256 << 20;

/// The replies that a caller needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Wanted {
    All,
    Errors,
}

pub struct Connection {
    stream: Stream,
    peer: Peer,
    opened_at: Instant,
    /// The address that the host name of the server had when the connection was opened.
    address: Option<SocketAddr>,
    /// Received bytes that no reply has used yet.
    received: Vec<u8>,
    /// The bytes of the replies that are not counted yet.
    pub reply_bytes: usize,
}

impl Connection {
    pub fn open(runtime: &Runtime, access: &Access) -> Result<Self, LoadError> {
        let opened_at = Instant::now();
        let stream = runtime.block_on(async {
            tokio::select! {
                biased;
                () = silent_servers::given_up(&access.peer, opened_at) => Err(LoadError::Slow { peer: access.peer.clone(), within: silent_servers::PATIENCE }),
                opened = open_unguarded(access) => opened,
            }
        })?;
        Ok(Self {
            stream,
            peer: access.peer.clone(),
            opened_at,
            address: access.peer.last_address(),
            received: Vec::new(),
            reply_bytes: 0,
        })
    }

    /// Whether a new connection may reach another server, because other connections have followed the host name to one, or because the
    /// server has fallen silent.
    pub fn is_outdated(&self) -> bool {
        self.address != self.peer.last_address()
            || silent_servers::has_outlived(&self.peer, self.opened_at)
    }

    /// Sends encoded `requests`, and waits at most `limit` for `count` replies.
    pub fn exchange(
        &mut self,
        runtime: &Runtime,
        limit: Duration,
        requests: &[u8],
        count: usize,
        wanted: Wanted,
    ) -> io::Result<Vec<Value>> {
        let peer = self.peer.clone();
        let opened_at = self.opened_at;
        let replies = runtime.block_on(async {
            tokio::select! {
                biased;
                () = silent_servers::given_up(&peer, opened_at) => None,
                replies = timeout(limit, self.replies(requests, count, wanted)) => replies.ok(),
            }
        });
        let replies = replies.ok_or(io::ErrorKind::TimedOut)??;
        silent_servers::note_reply(&peer);
        Ok(replies)
    }

    async fn replies(
        &mut self,
        requests: &[u8],
        count: usize,
        wanted: Wanted,
    ) -> io::Result<Vec<Value>> {
        self.stream.write_all(requests).await?;
        self.stream.flush().await?;
        let mut replies = Vec::new();
        let mut used = 0;
        for _ in 0..count {
            replies.extend(self.next_reply(&mut used, wanted).await?);
        }
        self.received.drain(..used);
        Ok(replies)
    }

    /// Reads the reply at `start` in `received`, and moves `start` behind it.
    async fn next_reply(&mut self, start: &mut usize, wanted: Wanted) -> io::Result<Option<Value>> {
        let invalid = |error| io::Error::new(io::ErrorKind::InvalidData, error);
        let mut scanner = Scanner::default();
        let mut scanned = 0;
        loop {
            let rest = self.received.get(*start + scanned..).unwrap_or_default();
            match scanner.next(rest).map_err(invalid)? {
                Step::Reply(used, kind) => {
                    let reply = self
                        .received
                        .get(*start..*start + scanned + used)
                        .unwrap_or_default();
                    *start += reply.len();
                    self.reply_bytes += reply.len();
                    if wanted == Wanted::Errors && kind != Reply::Error {
                        return Ok(None);
                    }
                    return Value::parse(reply).map(Some).map_err(invalid);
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

/// The keys in a reply to SCAN. What is done for each key is done here, because the crates that call this are not optimized.
#[derive(Debug)]
pub struct ScannedKeys {
    pub cursor: String,
    keys: Vec<Vec<u8>>,
}

impl FromReply for ScannedKeys {
    fn from_reply(reply: Value) -> Option<Self> {
        let (cursor, keys) = FromReply::from_reply(reply)?;
        Some(Self { cursor, keys })
    }
}

impl ScannedKeys {
    pub fn is_empty(&self) -> bool {
        self.keys.is_empty()
    }

    /// Encodes DEL for each key except `kept`, each after ASKING if `asks` is set. Also returns the number of commands.
    pub fn into_deletions(self, kept: &[u8], asks: bool) -> (Vec<u8>, usize) {
        let (mut requests, mut commands, mut asking) = (Vec::new(), 0, Vec::new());
        if asks {
            append_command(&[b"ASKING"], &mut asking);
        }
        for key in self.keys.iter().filter(|key| *key != kept) {
            requests.extend_from_slice(&asking);
            append_command(&[b"DEL", key], &mut requests);
            commands += 1 + usize::from(asks);
        }
        (requests, commands)
    }
}
