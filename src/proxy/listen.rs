//! The sockets on which the proxy accepts clients.

use std::fmt;
use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::os::unix::fs::FileTypeExt as _;
use std::path::{Path, PathBuf};
use std::task::{Context, Poll};

use tokio::net::{TcpListener, TcpSocket, UnixListener};

use cachebench_loadgen::transport::Stream;

/// Number of clients that can wait to be accepted, as many as a pool opens at once. The system may allow fewer.
const BACKLOG: u32 = 4096;

/// Where the proxy listens.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Listen {
    /// A port of the loopback interface, or a free one for 0.
    Loopback(u16),
    Tcp(SocketAddr),
    Unix(PathBuf),
}

impl fmt::Display for Listen {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Loopback(port) => write!(f, "{}:{port}", Ipv4Addr::LOCALHOST),
            Self::Tcp(address) => address.fmt(f),
            Self::Unix(path) => path.display().fmt(f),
        }
    }
}

/// The listening sockets.
#[derive(Debug)]
pub(super) struct Listeners {
    /// The address, with the port that the system has chosen.
    pub(super) address: Listen,
    tcp: Vec<TcpListener>,
    unix: Option<UnixListener>,
}

impl Listeners {
    /// Must be called within a runtime.
    pub(super) fn bind(wanted: &Listen) -> io::Result<Self> {
        let (mut tcp, mut unix) = (Vec::new(), None);
        let address = match wanted {
            Listen::Loopback(port) => {
                let first = bind_tcp((Ipv4Addr::LOCALHOST, *port).into())?;
                let port = first.local_addr()?.port();
                tcp.push(first);
                // Some clients take `localhost` for ::1, and some machines have no IPv6.
                tcp.extend(bind_tcp((Ipv6Addr::LOCALHOST, port).into()));
                Listen::Loopback(port)
            }
            Listen::Tcp(address) => {
                tcp.push(bind_tcp(*address)?);
                Listen::Tcp(tcp[0].local_addr()?)
            }
            Listen::Unix(path) => {
                unix = Some(bind_unix(path)?);
                wanted.clone()
            }
        };
        Ok(Self { address, tcp, unix })
    }

    pub(super) fn poll_accept(&self, cx: &mut Context<'_>) -> Poll<io::Result<Stream>> {
        for listener in &self.tcp {
            if let Poll::Ready((stream, _)) = listener.poll_accept(cx)? {
                // This fails only if the client has already left, which the first read shows.
                let _ = stream.set_nodelay(true);
                return Poll::Ready(Ok(Stream::Tcp(stream)));
            }
        }
        match &self.unix {
            Some(listener) => (listener.poll_accept(cx)).map_ok(|(stream, _)| Stream::Unix(stream)),
            None => Poll::Pending,
        }
    }
}

impl Drop for Listeners {
    fn drop(&mut self) {
        if let Listen::Unix(path) = &self.address {
            let _ = std::fs::remove_file(path);
        }
    }
}

fn bind_tcp(address: SocketAddr) -> io::Result<TcpListener> {
    let socket = match address {
        SocketAddr::V4(_) => TcpSocket::new_v4()?,
        SocketAddr::V6(_) => TcpSocket::new_v6()?,
    };
    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    socket.listen(BACKLOG)
}

/// Replaces the socket of a process that was killed, but no other file.
fn bind_unix(path: &Path) -> io::Result<UnixListener> {
    let is_socket = (path.symlink_metadata()).is_ok_and(|found| found.file_type().is_socket());
    let is_refused = |error: io::Error| error.kind() == io::ErrorKind::ConnectionRefused;
    if is_socket && std::os::unix::net::UnixStream::connect(path).is_err_and(is_refused) {
        std::fs::remove_file(path)?;
    }
    UnixListener::bind(path)
}
