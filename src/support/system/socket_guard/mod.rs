//! Closes the connections on which a server keeps sending, such as that of MONITOR, when this process is suspended.
//!
//! A server keeps what nobody reads in its own memory, and evicts keys for it. The kernel of a suspended process goes on answering, so no
//! timeout of TCP ends such a connection, and SIGSTOP cannot be caught. Therefore a [helper] process has a copy of each guarded socket.
//! It shuts them all down and exits when it sees this process stopped, or when its channel ends, which [`signals`] does on Ctrl-Z.

pub mod helper;
mod signals;

use std::io::{self, IoSlice, Read as _};
use std::mem::MaybeUninit;
use std::os::fd::{BorrowedFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt as _;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Mutex, OnceLock};
use std::time::Duration;

use rustix::io::{Errno, retry_on_intr};
use rustix::net::{RecvFlags, SendAncillaryBuffer, SendAncillaryMessage, SendFlags, recv, sendmsg};

use crate::threads::locked;

/// The longest wait for the helper, which a crowded machine can delay.
const PATIENCE: Duration = Duration::from_secs(30);

/// The executable to start as the helper process. It must call [`helper::run`] when its `argv[0]` is [`helper::NAME`].
/// If this is not set, as in a library, no helper starts and the sockets are not guarded.
pub static PROGRAM: OnceLock<PathBuf> = OnceLock::new();

static HELPER: Mutex<Option<HelperProcess>> = Mutex::new(None);
static HAS_CLOSED_ANY: AtomicBool = AtomicBool::new(false);

/// Whether a suspension has closed any connection of this process.
pub fn has_closed_any() -> bool {
    HAS_CLOSED_ANY.load(Ordering::Relaxed)
}

/// Guards a socket. Dropping it shuts the socket down.
#[derive(Debug)]
pub struct SocketGuard {
    channel: Option<&'static Channel>,
    id: u64,
}

impl SocketGuard {
    pub fn new(socket: BorrowedFd<'_>) -> io::Result<Self> {
        static IDS: AtomicU64 = AtomicU64::new(0);
        let id = IDS.fetch_add(1, Ordering::Relaxed);
        let channel = open_channel().map_err(|error| {
            io::Error::other(format!(
                "cannot start the process that closes the connection if cachebench is suspended: {error}"
            ))
        })?;
        if let Some(channel) = channel {
            channel.send(id, &[socket])?;
        }
        Ok(Self { channel, id })
    }

    /// Whether the socket was shut down because this process was suspended. That is known before a read sees the end.
    pub fn was_suspended(&self) -> bool {
        self.channel.is_some_and(Channel::has_ended)
    }
}

impl Drop for SocketGuard {
    fn drop(&mut self) {
        if self.was_suspended() {
            HAS_CLOSED_ANY.store(true, Ordering::Relaxed);
        } else if let Some(channel) = self.channel {
            // A helper that has just exited has shut the socket down already.
            let _ = channel.send(self.id, &[]);
        }
    }
}

/// The Unix socket to the helper process. It is never freed, because a signal handler can use it at any time.
#[derive(Debug)]
struct Channel {
    stream: UnixStream,
    is_ended_by_signal: AtomicBool,
}

impl Channel {
    /// An `id` with a socket begins its guard, and the same `id` alone ends it.
    fn send(&self, id: u64, sockets: &[BorrowedFd<'_>]) -> io::Result<()> {
        let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
        let mut attached = SendAncillaryBuffer::new(&mut space);
        if !sockets.is_empty() {
            attached.push(SendAncillaryMessage::ScmRights(sockets));
        }
        let bytes = id.to_ne_bytes();
        let message = [IoSlice::new(&bytes)];
        retry_on_intr(|| sendmsg(&self.stream, &message, &mut attached, SendFlags::empty()))?;
        Ok(())
    }

    /// The helper sends a byte before it shuts the sockets down.
    fn has_ended(&self) -> bool {
        let flags = RecvFlags::PEEK | RecvFlags::DONTWAIT;
        let is_silent = recv(&self.stream, &mut [0_u8], flags).err() == Some(Errno::AGAIN);
        !is_silent || self.is_ended_by_signal.load(Ordering::SeqCst)
    }
}

struct HelperProcess {
    child: Child,
    channel: &'static Channel,
}

/// Starts a helper, unless one is running.
fn open_channel() -> io::Result<Option<&'static Channel>> {
    let Some(program) = PROGRAM.get() else {
        return Ok(None);
    };
    let mut helper = locked(&HELPER);
    if let Some(mut ended) = helper.take_if(|helper| helper.channel.has_ended()) {
        ended.child.wait()?;
    }
    if helper.is_none() {
        let (mut stream, other_end) = UnixStream::pair()?;
        stream.set_read_timeout(Some(PATIENCE))?;
        stream.set_write_timeout(Some(PATIENCE))?;
        // In a process group of its own, the helper gets no signal from the terminal.
        let child = Command::new(program)
            .arg0(helper::NAME)
            .stdin(OwnedFd::from(other_end))
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .process_group(0)
            .spawn()?;
        // The helper sends a byte when it is ready.
        stream.read_exact(&mut [0])?;
        let channel = Box::leak(Box::new(Channel {
            stream,
            is_ended_by_signal: AtomicBool::new(false),
        }));
        signals::end_before_suspension(channel)?;
        *helper = Some(HelperProcess { child, channel });
    }
    Ok(helper.as_ref().map(|helper| helper.channel))
}
