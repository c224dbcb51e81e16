//! A Unix socket for the embedded server. On one core, TCP takes a third of the CPU time of a request and its reply.

use std::os::unix::net::UnixListener;
use std::path::PathBuf;

use tempfile::TempDir;

use super::RunningTarget;
use cachebench_loadgen::server_address::Peer;
use cachebench_model::plan::Directive;
use cachebench_support::system::temporary_folder;

const UNIXSOCKET: &str = "unixsocket";

#[derive(Debug)]
pub struct LocalSocket {
    path: PathBuf,
    _folder: TempDir,
}

impl LocalSocket {
    /// Adds a socket to the `directives` of a server. Returns `None` if they have one already, or if the temporary folder cannot
    /// hold one, for example because its path is too long.
    pub fn add_to(directives: &mut Vec<Directive>) -> Option<Self> {
        if directives.iter().any(|known| known.name == UNIXSOCKET) {
            return None;
        }
        let folder = temporary_folder().ok()?;
        let path = folder.path().join("socket");
        UnixListener::bind(&path).ok()?;
        directives.push(Directive::new(UNIXSOCKET, path.to_str()?));
        Some(Self {
            path,
            _folder: folder,
        })
    }
}

impl RunningTarget {
    /// Sends the load through `socket` from now on.
    pub fn use_socket(&mut self, socket: LocalSocket) {
        self.access.peer = Peer::Unix(socket.path.clone());
        self.socket = Some(socket);
    }

    pub fn uses_socket(&self) -> bool {
        self.socket.is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_socket_is_added_once_and_leaves_nothing_behind() {
        let mut directives = Vec::new();
        let socket = LocalSocket::add_to(&mut directives).unwrap();
        assert!(LocalSocket::add_to(&mut directives).is_none());
        assert_eq!(directives.len(), 1);
        let path = PathBuf::from(&directives[0].value);
        assert!(path.exists());
        drop(socket);
        assert!(!path.parent().unwrap().exists());
    }
}
