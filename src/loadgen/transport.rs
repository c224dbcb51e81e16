//! The transport of a connection: TCP, a Unix socket, TLS, a cluster, or an emulated client library.

use std::io;
use std::os::fd::{AsFd as _, AsRawFd as _, BorrowedFd};
use std::pin::Pin;
use std::task::{Context, Poll, Waker};
use std::time::Instant;

use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _, ReadBuf};
use tokio::net::{TcpStream, UnixStream};

use super::cluster::{ClusterConnection, LibraryConnection};
use super::lost_packets;
use super::name_lookup;
use super::resp::scan::{Scanner, Step};
use super::server_address::{Access, Peer};
use super::socket_counters;
use super::tls::{self, Encrypted};
use cachebench_support::system::socket_guard::SocketGuard;

/// More than any reply to INFO or CLUSTER SLOTS has.
const REPLY_BYTES_MAX: usize = 16 << 20;

/// An open connection to a server or to a cluster.
#[derive(Debug)]
pub enum Stream {
    /// A TCP connection.
    Tcp(TcpStream),
    /// A Unix socket.
    Unix(UnixStream),
    /// A TLS connection.
    Tls(Box<Encrypted>),
    /// Connections to the nodes of a cluster.
    Cluster(Box<ClusterConnection>),
    /// An emulated client library, which connects to the nodes of a cluster.
    Library(LibraryConnection),
}

impl Stream {
    /// Connects to the server without sending any command.
    ///
    /// # Errors
    ///
    /// The error of the system or of TLS.
    pub(super) async fn connect(access: &Access) -> io::Result<Self> {
        let stream = match &access.peer {
            Peer::Unix(path) => return UnixStream::connect(path).await.map(Self::Unix),
            Peer::Tcp(address) => TcpStream::connect(address).await?,
            Peer::Named { host, port } => name_lookup::connect(host, *port).await?,
        };
        stream.set_nodelay(true)?;
        lost_packets::watch(stream.as_raw_fd());
        match &access.tls {
            None => Ok(Self::Tcp(stream)),
            Some(connector) => {
                let began = Instant::now();
                let encrypted = connector.connect(stream, &access.peer).await?;
                socket_counters::shook_hands(began.elapsed());
                Ok(Self::Tls(Box::new(encrypted)))
            }
        }
    }

    /// Sends one encoded command, and returns the bytes of its reply, or `None` after any failure.
    pub(super) async fn ask_once(mut self, command: &[u8]) -> Option<Vec<u8>> {
        self.write_all(command).await.ok()?;
        self.flush().await.ok()?;
        let mut scanner = Scanner::default();
        let mut reply = Vec::new();
        let mut scanned = 0;
        while reply.len() < REPLY_BYTES_MAX && self.read_buf(&mut reply).await.ok()? > 0 {
            match scanner.next(reply.get(scanned..)?).ok()? {
                Step::Reply(..) => return Some(reply),
                Step::More(used) => scanned += used,
            }
        }
        None
    }

    /// Writes as many bytes as possible without waiting, and returns their number, which may be 0. For TLS and
    /// clusters, `waker` is woken when buffered bytes can be sent.
    #[inline]
    pub(super) fn write_now(&mut self, bytes: &[u8], waker: &Waker) -> io::Result<usize> {
        let written = match self {
            Self::Tcp(stream) => stream.try_write(bytes),
            Self::Unix(stream) => stream.try_write(bytes),
            Self::Tls(stream) => encrypt_now(stream, bytes, waker),
            Self::Cluster(shards) => return shards.write_now(bytes, waker),
            Self::Library(caller) => return caller.write_now(bytes, waker),
        };
        match written {
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => Ok(0),
            result => result.inspect(|bytes| socket_counters::sent(*bytes)),
        }
    }

    /// Returns `None` for the connections to several servers.
    pub(crate) fn socket(&self) -> Option<BorrowedFd<'_>> {
        match self {
            Self::Tcp(stream) => Some(stream.as_fd()),
            Self::Unix(stream) => Some(stream.as_fd()),
            Self::Tls(stream) => Some(tls::socket(stream).as_fd()),
            Self::Cluster(_) => None,
            Self::Library(caller) => caller.socket(),
        }
    }

    /// Whether the bytes go directly to a socket, and not to other streams.
    #[inline]
    fn is_socket(&self) -> bool {
        matches!(self, Self::Tcp(_) | Self::Unix(_) | Self::Tls(_))
    }
}

/// Has `stream` closed if this process is suspended, because its server would keep what it cannot send.
pub fn guard_socket(stream: &Stream) -> io::Result<SocketGuard> {
    SocketGuard::new(stream.socket().ok_or(io::ErrorKind::Unsupported)?)
}

/// Encrypts as many bytes as the TLS buffer accepts, and sends what the socket accepts. Returns the number of encrypted
/// bytes.
fn encrypt_now(stream: &mut Encrypted, bytes: &[u8], waker: &Waker) -> io::Result<usize> {
    let mut cx = Context::from_waker(waker);
    let written = match Pin::new(&mut *stream).poll_write(&mut cx, bytes) {
        Poll::Ready(written) => written?,
        Poll::Pending => 0,
    };
    match Pin::new(stream).poll_flush(&mut cx) {
        Poll::Ready(Err(error)) => Err(error),
        _ => Ok(written),
    }
}

/// Calls the same method on the TCP, Unix, TLS or cluster connection that a [`Stream`] contains.
macro_rules! of_each {
    ($self:expr, $method:ident($($argument:expr),*)) => {
        match $self.get_mut() {
            Stream::Tcp(stream) => Pin::new(stream).$method($($argument),*),
            Stream::Unix(stream) => Pin::new(stream).$method($($argument),*),
            Stream::Tls(stream) => Pin::new(&mut **stream).$method($($argument),*),
            Stream::Cluster(shards) => Pin::new(&mut **shards).$method($($argument),*),
            Stream::Library(caller) => Pin::new(caller).$method($($argument),*),
        }
    };
}

impl AsyncRead for Stream {
    #[inline]
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let (is_socket, before) = (self.is_socket(), buffer.filled().len());
        let read = of_each!(self, poll_read(cx, buffer));
        if is_socket {
            socket_counters::received(buffer.filled().len() - before);
        }
        read
    }
}

impl AsyncWrite for Stream {
    #[inline]
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let is_socket = self.is_socket();
        let written = of_each!(self, poll_write(cx, bytes));
        if let (Poll::Ready(Ok(bytes)), true) = (&written, is_socket) {
            socket_counters::sent(*bytes);
        }
        written
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        of_each!(self, poll_flush(cx))
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        of_each!(self, poll_shutdown(cx))
    }
}
