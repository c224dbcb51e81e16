//! The listening sockets of a running server, which CONFIG SET of `port`, `tls-port` and `bind` can replace.

use std::cell::RefCell;
use std::future::poll_fn;
use std::io;
use std::net::SocketAddr;
use std::rc::{Rc, Weak};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use tokio::net::TcpStream;
use tokio::task::{self, AbortHandle};

use super::bind;
use super::bind::{Listener, TcpSocket, UnixSocket, Wanted};
use super::execute_batch::{Executor, SharedExecutor};
use super::socket::Stream;
use crate::config::Config;
use crate::log::{Level, Log};
use crate::server::client::Address;
use crate::server::listen::BindError;
use crate::server::tls::Acceptor;

/// The pause after the server failed to accept a client. Usually the process has too many open files.
const ACCEPT_PAUSE: Duration = Duration::from_millis(10);

/// A listening socket for clients, registered in the event loop.
enum ListeningSocket {
    Tcp(TcpSocket),
    Tls(TcpSocket, Acceptor),
    Unix(tokio::net::UnixListener, UnixSocket),
}

/// A new client connection with the addresses of the client and of the server.
type NewConnection = (Stream, Address, Address);

impl ListeningSocket {
    fn of(listener: Listener) -> io::Result<Self> {
        Ok(match listener {
            Listener::Tcp(listener) => Self::Tcp(TcpSocket::of(listener)?),
            Listener::Tls(listener, acceptor) => Self::Tls(TcpSocket::of(listener)?, acceptor),
            Listener::Unix(socket) => Self::Unix(socket.waiting()?, socket),
        })
    }

    fn poll_accept(&self, task: &mut Context<'_>) -> Poll<io::Result<NewConnection>> {
        Poll::Ready(match self {
            Self::Tcp(listener) | Self::Tls(listener, _) => ready!(listener.0.poll_accept(task))
                .map(|(stream, peer)| {
                    let local = stream.local_addr().unwrap_or(peer);
                    (Stream::Tcp(stream), Address::Ip(peer), Address::Ip(local))
                }),
            Self::Unix(listener, socket) => {
                ready!(listener.poll_accept(task)).map(|(stream, _)| {
                    let path = Address::Path(socket.path());
                    (Stream::Unix(stream), path.clone(), path)
                })
            }
        })
    }
}

/// A listening socket, or `None` after it was closed. The task that accepts clients uses the same reference, so that
/// closing the socket frees its address at once.
type SharedSocket = Rc<RefCell<Option<ListeningSocket>>>;

/// A listening socket with the task that accepts its clients.
struct OpenSocket {
    /// The address of a TCP socket, or `None` for a Unix socket.
    address: Option<SocketAddr>,
    socket: SharedSocket,
    accept_task: AbortHandle,
}

impl OpenSocket {
    /// Returns how to open this socket again, or `None` for a Unix socket.
    fn wanted(&self) -> Option<Wanted> {
        self.address.map(|address| Wanted {
            address,
            optional: false,
            tls: acceptor(&self.socket),
        })
    }

    /// Returns whether the socket does what `wanted` asks for, apart from the certificate.
    fn is(&self, wanted: &Wanted) -> bool {
        let own = self.wanted();
        own.is_some_and(|own| {
            own.address == wanted.address && own.tls.is_some() == wanted.tls.is_some()
        })
    }

    /// Replaces the certificate for new clients, if the socket uses TLS.
    fn encrypt_with(&self, new: &Acceptor) {
        if let Some(ListeningSocket::Tls(_, acceptor)) = &mut *self.socket.borrow_mut() {
            *acceptor = new.clone();
        }
    }
}

impl Drop for OpenSocket {
    fn drop(&mut self) {
        self.socket.borrow_mut().take();
        self.accept_task.abort();
    }
}

/// All listening sockets of a server.
pub(super) struct Listeners {
    shared: Weak<RefCell<Executor>>,
    log: Log,
    open: Vec<OpenSocket>,
}

impl Listeners {
    /// Starts to accept clients on these sockets.
    pub(super) fn open(listeners: Vec<Listener>, shared: &SharedExecutor) -> Self {
        let mut opened = Self {
            shared: Rc::downgrade(shared),
            log: shared.borrow().server.log.clone(),
            open: Vec::new(),
        };
        for listener in listeners {
            if let Err(error) = opened.add(listener) {
                let message = format!("Cannot accept clients: {error}");
                opened.log.write(Level::Warning, &message);
            }
        }
        opened
    }

    fn add(&mut self, listener: Listener) -> io::Result<()> {
        let Some(shared) = self.shared.upgrade() else {
            return Ok(());
        };
        let address = listener.address();
        let socket: SharedSocket = Rc::new(RefCell::new(Some(ListeningSocket::of(listener)?)));
        let accept_task =
            task::spawn_local(accept_clients(Rc::clone(&socket), shared)).abort_handle();
        self.open.push(OpenSocket {
            address,
            socket,
            accept_task,
        });
        Ok(())
    }

    /// Replaces the listening sockets by those that `config` asks for, and returns the new port. A socket that the new
    /// configuration also contains stays open. If a new socket cannot be opened, the old ones are kept. `port` is the
    /// current port, which is kept if the new configuration has port 0.
    pub(super) fn rebind(&mut self, config: &Config, port: u16) -> Result<u16, BindError> {
        let port = bind::reported_port(config, port);
        let wanted = bind::wanted(config, port)?;
        let (stay, close): (Vec<_>, Vec<_>) = self.open.drain(..).partition(|socket| {
            socket.address.is_none() || wanted.iter().any(|wanted| socket.is(wanted))
        });
        self.open = stay;
        let before: Vec<_> = close.iter().filter_map(OpenSocket::wanted).collect();
        // An address such as 127.0.0.1 becomes available only when a socket that listens on all addresses is closed.
        drop(close);
        let kept = self.open.len();
        let is_missing = |wanted: &&Wanted| !self.open.iter().any(|socket| socket.is(wanted));
        let missing: Vec<_> = wanted.iter().filter(is_missing).collect();
        let opened = missing
            .into_iter()
            .try_for_each(|wanted| self.add_wanted(wanted, config.backlog));
        let nobody = !wanted.is_empty() && self.open.iter().all(|socket| socket.address.is_none());
        let outcome = opened.and(if nobody {
            Err(BindError::NoAddress)
        } else {
            Ok(port)
        });
        if outcome.is_err() {
            self.open.truncate(kept);
            self.reopen(&before, config.backlog);
        } else if let Some(acceptor) = wanted.iter().find_map(|wanted| wanted.tls.as_ref()) {
            self.open
                .iter()
                .for_each(|socket| socket.encrypt_with(acceptor));
        }
        outcome
    }

    fn add_wanted(&mut self, wanted: &Wanted, backlog: i32) -> Result<(), BindError> {
        let listener = wanted.open(backlog)?;
        listener.map_or(Ok(()), |listener| {
            self.add(listener).map_err(BindError::NotWaitedFor)
        })
    }

    /// Opens the old sockets again after the new ones could not be opened.
    fn reopen(&mut self, before: &[Wanted], backlog: i32) {
        for wanted in before {
            if let Err(error) = self.add_wanted(wanted, backlog) {
                let message = format!("No longer listening at {}: {error}", wanted.address);
                self.log.write(Level::Warning, &message);
            }
        }
    }
}

/// Accepts clients until the listening socket is closed.
async fn accept_clients(socket: SharedSocket, shared: SharedExecutor) {
    let next = || {
        poll_fn(|task| match &*socket.borrow() {
            Some(socket) => socket.poll_accept(task).map(Some),
            None => Poll::Ready(None),
        })
    };
    while let Some(connection) = next().await {
        match (connection, acceptor(&socket)) {
            (Ok((Stream::Tcp(stream), peer, local)), Some(acceptor)) => {
                drop(task::spawn_local(encrypt(
                    acceptor,
                    stream,
                    (peer, local),
                    Rc::clone(&shared),
                )));
            }
            (Ok((stream, peer, local)), _) => bind::accept_client(stream, peer, local, &shared),
            (Err(error), _) => {
                let message = format!("Error accepting a client connection: {error}");
                shared.borrow().server.log(Level::Warning, &message);
                tokio::time::sleep(ACCEPT_PAUSE).await;
            }
        }
    }
}

/// Returns what encrypts the connections of a listening socket, or `None` if it does not use TLS.
fn acceptor(socket: &SharedSocket) -> Option<Acceptor> {
    match &*socket.borrow() {
        Some(ListeningSocket::Tls(_, acceptor)) => Some(acceptor.clone()),
        _ => None,
    }
}

/// Encrypts the connection of a new client, and accepts the client.
async fn encrypt(
    acceptor: Acceptor,
    stream: TcpStream,
    (peer, local): (Address, Address),
    shared: SharedExecutor,
) {
    match acceptor.accept(stream).await {
        Ok(stream) => {
            bind::accept_client(Stream::Tls(Box::new(stream)), peer, local, &shared);
        }
        Err(error) => {
            let message = format!("Error accepting a client connection: {error}");
            shared.borrow().server.log(Level::Verbose, &message);
        }
    }
}
