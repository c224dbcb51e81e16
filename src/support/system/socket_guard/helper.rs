//! The process that shuts the guarded sockets down when its parent is suspended or has ended.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind, IoSliceMut, Write as _};
use std::mem::MaybeUninit;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::time::Duration;

use rustix::net::{
    RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, Shutdown, recvmsg, shutdown,
};

use crate::system::{os, raise_open_files_limit};

/// It lacks the word cachebench, so that a signal to all processes of that name does not suspend the helper too.
pub const NAME: &str = "socket-guard";
/// The time between two looks at the parent. Meanwhile, the buffers of the sockets take what a server sends.
const LOOK_INTERVAL: Duration = Duration::from_millis(10);

/// Guards the sockets that arrive on stdin.
pub fn run() -> io::Result<()> {
    let mut channel = UnixStream::from(rustix::stdio::stdin().try_clone_to_owned()?);
    let mut sockets = BTreeMap::new();
    raise_open_files_limit();
    channel.write_all(&[0])?;
    let watched = watch(&channel, &mut sockets);
    // A parent that has ended needs no notice.
    let _ = channel.write_all(&[0]);
    sockets.into_values().for_each(close);
    watched
}

/// Keeps `sockets` up to date until the parent is suspended or ends the channel.
fn watch(channel: &UnixStream, sockets: &mut BTreeMap<u64, OwnedFd>) -> io::Result<()> {
    let parent = std::os::unix::process::parent_id();
    loop {
        let time_limit = if sockets.is_empty() {
            None
        } else {
            Some(LOOK_INTERVAL)
        };
        channel.set_read_timeout(time_limit)?;
        match receive(channel) {
            Ok(Request::Guard(id, socket)) => drop(sockets.insert(id, socket)),
            Ok(Request::Close(id)) => sockets.remove(&id).into_iter().for_each(close),
            Ok(Request::End) => return Ok(()),
            Err(error)
                if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted) =>
            {
                if os::is_suspended(parent) {
                    return Ok(());
                }
            }
            Err(error) => return Err(error),
        }
    }
}

enum Request {
    Guard(u64, OwnedFd),
    Close(u64),
    End,
}

fn receive(channel: &UnixStream) -> io::Result<Request> {
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
    let mut attached = RecvAncillaryBuffer::new(&mut space);
    let mut bytes = [0; size_of::<u64>()];
    let mut buffers = [IoSliceMut::new(&mut bytes)];
    let received = recvmsg(channel, &mut buffers, &mut attached, RecvFlags::empty())?;
    if received.bytes < bytes.len() {
        return Ok(Request::End);
    }
    let id = u64::from_ne_bytes(bytes);
    let socket = attached.drain().find_map(|message| match message {
        RecvAncillaryMessage::ScmRights(mut sockets) => sockets.next(),
        _ => None,
    });
    Ok(socket.map_or(Request::Close(id), |socket| Request::Guard(id, socket)))
}

/// Unlike closing a copy of a socket, shutting it down ends the connection for all processes that have one.
fn close(socket: OwnedFd) {
    // The server may have ended the connection already.
    let _ = shutdown(socket, Shutdown::Both);
}
