//! A proxy that passes every byte on unchanged, and writes a trace of the commands and their replies.
//!
//! One thread serves all connections. It forwards each batch first and reads it afterwards, while the receiver is already working. A
//! second thread compresses and writes the trace, and if it falls behind, commands are dropped from the trace and counted.

mod clients;
mod commands;
mod conversation;
mod journal;
mod listen;
mod output;
mod probe;
mod proxy;
mod pushes;
mod relay;
mod replies;
mod scripts;
mod unanswered;

use std::collections::BTreeSet;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, channel, sync_channel};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant, SystemTime};

use tokio::sync::oneshot;

pub use clients::Clients;
pub use journal::Totals;
pub use listen::Listen;
pub use output::{Output, Written};

use cachebench_loadgen::server_address::Peer;
use cachebench_loadgen::tls::Connector;
use cachebench_loadgen::{Access, LoadError};
use cachebench_model::plan::{Address, Endpoint, Timeouts, Tls};
use cachebench_support::threads::local_runtime;
use cachebench_targets::{TargetError, external};
use cachebench_traces::reduce::{Hashing, KeyedHash, NameHasher, Reducer};
use cachebench_traces::trace::recorded::Header;
use cachebench_traces::trace::recorded::write::{Block, Packer};
use conversation::Conversation;
use journal::Journal;
use listen::Listeners;
use output::Writer;
use proxy::{Orders, Proxy, Upstream};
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
    pub hashing: Hashing,
    /// The words that stay readable in hashed names, or `None` for those of patterns.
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
pub struct Running {
    pub clients: Arc<Clients>,
    end_recording: Option<oneshot::Sender<()>>,
    stop: oneshot::Sender<Option<i32>>,
    recorded: Receiver<(Totals, Writer)>,
    thread: JoinHandle<Option<()>>,
}

impl Recorder {
    pub fn listen(address: &Listen) -> Result<Self, RecordError> {
        let (start, started) = oneshot::channel::<Proxy>();
        let (end_recording, recording_ended) = oneshot::channel();
        let (stop, stopped) = oneshot::channel();
        let (hand_over, recorded) = channel();
        let orders = Orders {
            end_recording: recording_ended,
            stop: stopped,
            recorded: hand_over,
        };
        let ((report, bound), address) = (sync_channel(1), address.clone());
        let serve = move || {
            let runtime = local_runtime();
            let runtime = runtime
                .map_err(|error| report.send(Err(RecordError::System(error))))
                .ok()?;
            let ended = runtime.block_on(async {
                let failed = |source| RecordError::Listen {
                    address: address.clone(),
                    source,
                };
                let listeners = Listeners::bind(&address);
                let listeners = listeners
                    .map_err(|source| report.send(Err(failed(source))))
                    .ok()?;
                report.send(Ok(listeners.address.clone())).ok()?;
                started.await.ok()?.run(listeners, orders).await;
                Some(())
            });
            // A lookup of the server's name cannot be cancelled.
            runtime.shutdown_background();
            ended
        };
        let thread = thread::Builder::new().name("proxy".to_owned()).spawn(serve);
        let thread = thread.map_err(RecordError::System)?;
        let address = bound
            .recv()
            .map_err(|error| RecordError::System(io::Error::other(error)))??;
        Ok(Self {
            address,
            start,
            running: Running {
                clients: Arc::default(),
                end_recording: Some(end_recording),
                stop,
                recorded,
                thread,
            },
        })
    }

    pub fn start(
        self,
        server: &Server,
        output: Output,
        settings: &Settings,
        notices: Sender<Notice>,
    ) -> Result<Running, RecordError> {
        let hash = match &settings.hash_key {
            Some(key) => KeyedHash::new(key),
            None => KeyedHash::random().map_err(RecordError::System)?,
        };
        let hasher = NameHasher::new(hash, settings.hashing);
        let (started, date) = (
            Instant::now(),
            SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default(),
        );
        let named = settings.kept_words.clone().unwrap_or_default();
        let header = Header {
            program: concat!("cachebench ", env!("CARGO_PKG_VERSION")).to_owned(),
            started_us: date.as_micros() as u64,
            has_script_commands: server.upstream.scripts.is_some(),
            ..header_for(&hasher, &named)
        };
        let mut journal = Journal::new(Reducer::new(hasher.clone()));
        journal.probes = settings.probes_pipelines.then(probe::Probes::new);
        journal.until_us = settings
            .length
            .map_or(u64::MAX, |length| length.as_micros() as u64);
        let learns_words = settings.kept_words.is_none();
        let writer = Writer::start(output, header, hasher, learns_words, notices.clone())?;
        let clients = Arc::clone(&self.running.clients);
        let proxy = Proxy::new(
            server.upstream.clone(),
            (journal, writer),
            clients,
            notices,
            started,
        );
        // The thread waits for this, and if it has ended, `finish` says so.
        let _ = self.start.send(proxy);
        Ok(self.running)
    }
}

/// The fields of a header that say how names are hashed, and which `words` a reader gets back.
fn header_for(hasher: &NameHasher, words: &BTreeSet<String>) -> Header {
    if !hasher.hashes_names() {
        return Header::default();
    }
    Header {
        pattern_words: Some(hasher.with_hashes(words)),
        hash_check: Some(hasher.check()),
        has_ordinary_words: hasher.hashing == Hashing::Ids,
        ..Header::default()
    }
}

impl Running {
    /// Completes the trace, while the proxy goes on forwarding. Returns `None` if the proxy has failed.
    pub fn end_recording(&mut self) -> Option<Summary> {
        self.end_recording.take()?.send(()).ok()?;
        self.recorded.recv().ok().map(complete)
    }

    /// Closes all connections and completes the trace. `exit_code` is that of the command that was run. Returns `None` if the recording
    /// has ended before, or the proxy has failed.
    pub fn finish(self, exit_code: Option<i32>) -> Option<Summary> {
        let _ = self.stop.send(exit_code);
        self.thread.join().ok()?;
        self.recorded.recv().ok().map(complete)
    }
}

fn complete((totals, writer): (Totals, Writer)) -> Summary {
    let written = writer.finish(totals.end.clone());
    Summary { totals, written }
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
    let hashing = if hashes_names {
        Hashing::Ids
    } else {
        Hashing::Fields
    };
    let hasher = NameHasher::new(KeyedHash::new(b""), hashing);
    let mut journal = Journal::new(Reducer::new(hasher.clone()));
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
    let words = hasher.constant_words(&journal.reducer.sample.names());
    let header = header_for(&hasher, &words);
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
