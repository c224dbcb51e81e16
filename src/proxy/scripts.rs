//! Runs the embedded server, and brings the commands that its scripts execute to the proxy, which does not see them.

use std::collections::{HashMap, VecDeque};
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};

use embedded_server::server::script_observer::ScriptEvent;
use embedded_server::{Handle, Options, Server};
use tempfile::TempDir;

use super::RecordError;
use cachebench_support::system::temporary_folder;
use cachebench_support::threads::locked;
use cachebench_traffic::phase::encode::append_command;

/// Maximum size in bytes of the commands and replies of scripts that wait for one connection.
const WAITING_BYTES_MAX: usize = 256 << 20;

/// What one call of a script has executed.
#[derive(Debug, Default)]
pub(super) struct ScriptRun {
    /// The commands and their replies in RESP, and the database of each.
    pub(super) commands: Vec<u8>,
    pub(super) replies: Vec<u8>,
    pub(super) databases: Vec<u32>,
    /// Number of commands beyond the limit.
    pub(super) dropped: u64,
    has_failed: bool,
}

#[derive(Debug, Default)]
struct OfConnection {
    running: ScriptRun,
    ended: VecDeque<ScriptRun>,
    ended_bytes: usize,
}

impl ScriptRun {
    fn bytes(&self) -> usize {
        self.commands.len() + self.replies.len()
    }
}

/// The scripts of all connections of the proxy to the embedded server, by the address of the proxy's end.
#[derive(Debug, Clone, Default)]
pub(super) struct Scripts(Arc<Mutex<HashMap<SocketAddr, OfConnection>>>);

/// The scripts of one connection.
pub(super) struct ScriptRuns(Scripts, SocketAddr);

impl Scripts {
    pub(super) fn of(&self, address: SocketAddr) -> ScriptRuns {
        locked(&self.0).insert(address, OfConnection::default());
        ScriptRuns(self.clone(), address)
    }

    fn observe(&self, address: SocketAddr, event: ScriptEvent<'_>) {
        let mut all = locked(&self.0);
        let Some(connection) = all.get_mut(&address) else {
            return;
        };
        let run = &mut connection.running;
        match event {
            ScriptEvent::Command { .. }
                if connection.ended_bytes + run.bytes() > WAITING_BYTES_MAX =>
            {
                run.dropped += 1;
            }
            ScriptEvent::Command {
                database,
                arguments,
                reply,
            } => {
                append_command(&arguments.iter().collect::<Vec<_>>(), &mut run.commands);
                run.replies.extend_from_slice(reply);
                run.databases.push(database);
            }
            ScriptEvent::End { has_failed } => {
                run.has_failed = has_failed;
                connection.ended_bytes += run.bytes();
                connection.ended.push_back(std::mem::take(run));
            }
            _ => {}
        }
    }
}

impl ScriptRuns {
    /// Takes what the oldest call has executed, whose reply has arrived. An error such as NOSCRIPT comes without a script having run.
    pub(super) fn take(&self, is_error: bool) -> Option<ScriptRun> {
        let mut all = locked(&self.0.0);
        let connection = all.get_mut(&self.1)?;
        if is_error && !connection.ended.front()?.has_failed {
            return None;
        }
        let run = connection.ended.pop_front()?;
        connection.ended_bytes -= run.bytes();
        Some(run)
    }
}

impl Drop for ScriptRuns {
    fn drop(&mut self) {
        locked(&self.0.0).remove(&self.1);
    }
}

/// An empty embedded server on a free port. It stops when this value is dropped.
#[derive(Debug)]
pub(super) struct EmbeddedServer {
    pub(super) handle: Handle,
    pub(super) scripts: Scripts,
    /// Without a folder of its own, SAVE would replace a `dump.rdb` of the user.
    _folder: TempDir,
}

impl EmbeddedServer {
    pub(super) fn start() -> Result<Self, RecordError> {
        fn failed(error: impl std::error::Error + Send + Sync + 'static) -> RecordError {
            RecordError::Embedded(Box::new(error))
        }
        let folder = temporary_folder().map_err(failed)?;
        let mut options = Options::default();
        // With a fixed seed, commands such as SPOP do the same in every recording of a test suite.
        let dir = folder.path().to_string_lossy();
        for (name, value) in [
            ("port", "0"),
            ("bind", "127.0.0.1"),
            ("save", ""),
            ("seed", "1"),
            ("dir", &dir),
        ] {
            options.config.set(name, value).map_err(failed)?;
        }
        let (handle, scripts) = (Server::start(options).map_err(failed)?, Scripts::default());
        let shared = scripts.clone();
        let observe = move |server: &mut Server| {
            server.observe_scripts(move |address, event| shared.observe(address, event));
        };
        handle.visit(observe).map_err(failed)?;
        Ok(Self {
            handle,
            scripts,
            _folder: folder,
        })
    }
}
