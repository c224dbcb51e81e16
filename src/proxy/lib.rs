//! A proxy that passes every byte on unchanged, and writes a trace of the commands and their replies.
//!
//! One thread serves all connections. It forwards each batch first and reads it afterwards, while the receiver is already working. A
//! second thread compresses and writes the trace, and if it falls behind, commands are dropped from the trace and counted.

mod commands;
mod conversation;
mod journal;
mod keyed_hash;
mod layouts;
mod listen;
mod output;
mod probe;
mod proxy;
mod pushes;
mod redact;
mod relay;
mod replies;
mod scripts;
mod unanswered;

use std::collections::BTreeSet;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::mpsc::{Sender, sync_channel};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant, SystemTime};

use ring::rand::SystemRandom;
use tokio::sync::oneshot;

pub use journal::Totals;
pub use listen::Listen;
pub use output::{Output, Written};

use cachebench_loadgen::server_address::Peer;
use cachebench_loadgen::tls::Connector;
use cachebench_loadgen::{Access, LoadError};
use cachebench_model::plan::{Address, Endpoint, Timeouts, Tls};
use cachebench_support::threads::local_runtime;
use cachebench_targets::{TargetError, external};
use cachebench_traces::key_pattern::starts::constant_starts;
use cachebench_traces::trace::recorded::Header;
use cachebench_traces::trace::recorded::write::{Block, Packer};
use conversation::Conversation;
use journal::Journal;
use keyed_hash::KeyedHash;
use listen::Listeners;
use output::Writer;
use proxy::{Proxy, Upstream};
use redact::Redactor;
use scripts::EmbeddedServer;

/// Why a recording cannot begin.
#[derive(Debug, thiserror::Error)]
pub enum RecordError {
    #[error("cannot listen on {address}: {source}; choose another port with --listen")]
    Listen { address: Listen, source: io::Error },
    #[error("cannot write {}: {source}; choose another file with --out", path.display())]
    Output { path: PathBuf, source: io::Error },
    #[error("{} exists and is not a trace; choose another file with --out, or add --overwrite, which keeps its content under a new name", .0.display())]
    NoTrace(PathBuf),
    #[error("another recording is writing {}; choose another file with --out", .0.display())]
    InUse(PathBuf),
    #[error("cannot start the embedded server: {0}")]
    Embedded(Box<dyn std::error::Error + Send + Sync>),
    #[error(transparent)]
    Server(#[from] TargetError),
    #[error("cannot start the proxy: {0}; raise the limits of processes and of open files")]
    System(io::Error),
}

/// Something that the user should know while the proxy runs.
#[derive(Debug)]
pub enum Notice {
    ServerIsDown(LoadError),
    ServerIsBack,
    CannotAccept(io::Error),
    CannotWrite(io::Error),
    SlowDisk,
}

/// The server whose traffic is recorded.
#[derive(Debug)]
pub struct Server {
    upstream: Upstream,
    /// The embedded server runs as long as this exists.
    _embedded: Option<EmbeddedServer>,
    pub is_cluster_node: bool,
    /// Why the server has refused the login of the URL. Clients log in themselves, and may have another.
    pub refusal: Option<String>,
}

impl Server {
    /// Starts an empty embedded server.
    pub fn embedded() -> Result<Self, RecordError> {
        let embedded = EmbeddedServer::start()?;
        Ok(Self {
            upstream: Upstream {
                access: Access::plain(embedded.handle.addr(), Timeouts::default().connect),
                scripts: Some(embedded.scripts.clone()),
            },
            _embedded: Some(embedded),
            is_cluster_node: false,
            refusal: None,
        })
    }

    /// Checks that a running server answers.
    pub fn external(endpoint: &Endpoint) -> Result<Self, RecordError> {
        let (is_cluster_node, refusal) =
            match external::connect_to_redis(endpoint, "`cachebench record`") {
                Ok((_, mut control)) => (
                    control.info().is_ok_and(|info| info.is_cluster_node()),
                    None,
                ),
                Err(TargetError::Drive(LoadError::Refused { why, .. })) => (false, Some(why)),
                Err(error) => return Err(error.into()),
            };
        // A name is resolved for each connection, because a failover can move it.
        let (peer, host) = match &endpoint.address {
            Address::Tcp { host, port } => (Peer::announced(host, *port), host.as_str()),
            Address::Unix(path) => (Peer::Unix(path.clone()), ""),
        };
        let tls = match &endpoint.tls {
            Tls::Off => None,
            Tls::On(settings) => Some(Connector::new(settings, host).map_err(TargetError::from)?),
        };
        let plain = Access::plain(([0; 4], 0).into(), Timeouts::default().connect);
        Ok(Self {
            upstream: Upstream {
                access: Access { peer, tls, ..plain },
                scripts: None,
            },
            _embedded: None,
            is_cluster_node,
            refusal,
        })
    }
}

/// What is recorded.
#[derive(Debug)]
pub struct Settings {
    pub hashes_names: bool,
    /// The words that stay readable in hashed names, or `None` for those with which patterns begin.
    pub kept_words: Option<BTreeSet<String>>,
    /// The key of all hashes, or `None` for a random one.
    pub hash_key: Option<Vec<u8>>,
    /// After this time, commands are only passed on.
    pub length: Option<Duration>,
    /// Whether some replies are delayed to see which commands form a pipeline. An application in service must not wait for that.
    pub probes_pipelines: bool,
}

/// The result of a recording.
#[derive(Debug)]
pub struct Summary {
    pub totals: Totals,
    pub written: Written,
}

/// A proxy that listens, and whose clients wait until it [`start`](Self::start)s.
pub struct Recorder {
    /// The address, with the port that the system has chosen.
    pub address: Listen,
    start: oneshot::Sender<Proxy>,
    running: Running,
}

/// A proxy that records.
#[derive(Debug)]
pub struct Running {
    stop: oneshot::Sender<Option<i32>>,
    thread: JoinHandle<Option<Summary>>,
}

impl Recorder {
    pub fn listen(address: &Listen) -> Result<Self, RecordError> {
        let ((start, started), (stop, stopped)) = (oneshot::channel::<Proxy>(), oneshot::channel());
        let ((report, bound), address) = (sync_channel(1), address.clone());
        let serve = move || {
            let runtime = local_runtime();
            let runtime = runtime
                .map_err(|error| report.send(Err(RecordError::System(error))))
                .ok()?;
            let summary = runtime.block_on(async {
                let failed = |source| RecordError::Listen {
                    address: address.clone(),
                    source,
                };
                let listeners = Listeners::bind(&address);
                let listeners = listeners
                    .map_err(|source| report.send(Err(failed(source))))
                    .ok()?;
                report.send(Ok(listeners.address.clone())).ok()?;
                started.await.ok()?.run(listeners, stopped).await
            });
            // A lookup of the server's name cannot be cancelled.
            runtime.shutdown_background();
            summary
        };
        let thread = thread::Builder::new().name("proxy".to_owned()).spawn(serve);
        let thread = thread.map_err(RecordError::System)?;
        let address = bound
            .recv()
            .map_err(|error| RecordError::System(io::Error::other(error)))??;
        Ok(Self {
            address,
            start,
            running: Running { stop, thread },
        })
    }

    pub fn start(
        self,
        server: &Server,
        output: Output,
        settings: &Settings,
        notices: Sender<Notice>,
    ) -> Result<Running, RecordError> {
        let hash = Arc::new(match &settings.hash_key {
            Some(key) => KeyedHash::new(key),
            None => {
                let key = ring::rand::generate::<[u8; 32]>(&SystemRandom::new());
                let key =
                    key.map_err(|_| RecordError::System(io::Error::other("no random numbers")))?;
                KeyedHash::new(&key.expose())
            }
        });
        let (started, date) = (
            Instant::now(),
            SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default(),
        );
        let named = settings.kept_words.clone().unwrap_or_default();
        let header = Header {
            program: concat!("cachebench ", env!("CARGO_PKG_VERSION")).to_owned(),
            started_us: date.as_micros() as u64,
            has_script_commands: server.upstream.scripts.is_some(),
            pattern_words: (settings.hashes_names).then(|| redact::pattern_words(&named, &hash)),
            hash_check: settings.hashes_names.then(|| hash.check()),
        };
        let mut journal = Journal::new(Redactor::new(Arc::clone(&hash), settings.hashes_names));
        journal.probes = settings.probes_pipelines.then(probe::Probes::new);
        journal.until_us = settings
            .length
            .map_or(u64::MAX, |length| length.as_micros() as u64);
        let learns_words = settings.kept_words.is_none();
        let writer = Writer::start(output, header, hash, learns_words, notices.clone())?;
        let proxy = Proxy::new(server.upstream.clone(), (journal, writer), notices, started);
        // The thread waits for this, and if it has ended, `finish` says so.
        let _ = self.start.send(proxy);
        Ok(self.running)
    }
}

impl Running {
    /// Closes all connections and completes the trace. `exit_code` is that of the command that was run. Returns `None` if the proxy has
    /// failed.
    pub fn finish(self, exit_code: Option<i32>) -> Option<Summary> {
        let _ = self.stop.send(exit_code);
        self.thread.join().ok().flatten()
    }
}

/// Returns the trace of one connection on which the `pieces` pass, a microsecond apart. Each says whether the client has sent it. This is
/// for tests and fuzzing, which need no sockets.
///
/// # Errors
///
/// When there is no memory for compression.
pub fn trace_of<'a>(
    pieces: impl IntoIterator<Item = (bool, &'a [u8])>,
    hashes_names: bool,
) -> io::Result<Vec<u8>> {
    let hash = Arc::new(KeyedHash::new(b""));
    let mut journal = Journal::new(Redactor::new(Arc::clone(&hash), hashes_names));
    let (mut conversation, mut now_us) = (Conversation::new(1, None), 0);
    for (is_from_client, bytes) in pieces {
        now_us += 1;
        match is_from_client {
            true => conversation.read_commands(bytes, now_us, &mut journal),
            false => conversation.read_replies(bytes, now_us, &mut journal),
        }
    }
    conversation.close(now_us, &mut journal);
    journal.close_block();
    let names = journal.redactor.new_sample();
    let header = Header {
        pattern_words: names.map(|names| redact::pattern_words(&constant_starts(&names), &hash)),
        ..Header::default()
    };
    let (mut file, mut packer, mut last) = (header.lines(), Packer::new()?, Block::default());
    for block in journal.take_blocks() {
        packer.pack(&block, &mut file)?;
    }
    last.end(&journal.totals.end, packer.chain);
    packer.pack(&last, &mut file)?;
    Ok(file)
}

#[cfg(test)]
mod tests;
