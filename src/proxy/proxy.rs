//! The thread of the proxy: accepts clients, connects each to the server, and records what passes.

use std::cell::RefCell;
use std::future::poll_fn;
use std::pin::Pin;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::mpsc::Sender;
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

use tokio::sync::oneshot;
use tokio::task::JoinSet;
use tokio::time::{MissedTickBehavior, Sleep, interval, sleep};

use super::conversation::Conversation;
use super::journal::{Journal, Totals};
use super::listen::Listeners;
use super::output::Writer;
use super::probe::HOLD;
use super::relay::{Relay, State};
use super::scripts::Scripts;
use super::{Clients, Notice};
use cachebench_loadgen::transport::Stream;
use cachebench_loadgen::{Access, open_connection};

/// Maximum number of bytes of one read. All connections share the buffer.
const READ_BYTES: usize = 64 << 10;
/// How often the commands so far are written, so that a crash loses only the last ones.
const FLUSH_INTERVAL: Duration = Duration::from_millis(250);
/// The longest time between two updates of the words of patterns. They are more frequent at the start.
const PATTERNS_INTERVAL_MAX: Duration = Duration::from_secs(60);
/// How long the end waits for replies that are under way, and how often it looks.
const DRAIN_MAX: Duration = Duration::from_secs(2);
const DRAIN_INTERVAL: Duration = Duration::from_millis(5);
/// The pause after a client could not be accepted, for example for lack of files.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);

/// The server behind the proxy.
#[derive(Debug, Clone)]
pub(super) struct Upstream {
    /// It has no login commands, because clients send their own.
    pub(super) access: Access,
    pub(super) scripts: Option<Scripts>,
}

/// What the proxy waits for, and where its trace goes at the end.
pub(super) struct Orders {
    /// Ends the recording, while the clients go on.
    pub(super) end_recording: oneshot::Receiver<()>,
    /// Closes all connections. It brings the exit code of the command, or `None` if there was no command.
    pub(super) stop: oneshot::Receiver<Option<i32>>,
    /// The receiver completes the trace, so that the proxy never waits for the disk.
    pub(super) recorded: Sender<(Totals, Writer)>,
}

/// What all connections share.
pub(super) struct Proxy {
    upstream: Upstream,
    journal: Journal,
    /// Absent once the recording has ended.
    writer: Option<Writer>,
    clients: Arc<Clients>,
    notices: Sender<Notice>,
    started: Instant,
    buffer: Box<[u8]>,
    /// Number of connections that are being opened, or wait for a reply.
    busy: usize,
    /// Whether connections are closed as soon as they wait for no reply.
    is_ending: bool,
    is_server_down: bool,
}

type Shared = Rc<RefCell<Proxy>>;

fn microseconds_since(started: Instant) -> u64 {
    let elapsed = started.elapsed();
    elapsed.as_secs() * 1_000_000 + u64::from(elapsed.subsec_micros())
}

impl Proxy {
    pub(super) fn new(
        upstream: Upstream,
        (journal, writer): (Journal, Writer),
        clients: Arc<Clients>,
        notices: Sender<Notice>,
        started: Instant,
    ) -> Self {
        Self {
            upstream,
            journal,
            writer: Some(writer),
            clients,
            notices,
            started,
            buffer: vec![0; READ_BYTES].into(),
            busy: 0,
            is_ending: false,
            is_server_down: false,
        }
    }

    /// Serves clients until it gets the order to stop.
    pub(super) async fn run(self, listeners: Listeners, orders: Orders) {
        let (shared, mut connections) = (Rc::new(RefCell::new(self)), JoinSet::new());
        let recording = async {
            if orders.end_recording.await.is_ok() {
                shared.borrow_mut().store_no_further_commands();
                await_replies(&shared).await;
                shared.borrow_mut().hand_over_trace(None, &orders.recorded);
            }
            std::future::pending().await
        };
        let exit_code = tokio::select! {
            exit_code = end(&shared, orders.stop) => exit_code,
            () = recording => None,
            () = accept(&shared, &listeners, &mut connections) => None,
            () = flush_regularly(&shared) => None,
        };
        drop(listeners);
        connections.shutdown().await;
        shared
            .borrow_mut()
            .hand_over_trace(exit_code, &orders.recorded);
    }

    fn store_no_further_commands(&mut self) {
        let now_us = microseconds_since(self.started);
        self.journal.until_us = self.journal.until_us.min(now_us);
    }

    fn hand_over_trace(&mut self, exit_code: Option<i32>, recorded: &Sender<(Totals, Writer)>) {
        self.flush(true);
        if let Some(writer) = self.writer.take() {
            let mut totals = self.journal.totals.clone();
            totals.end.exit_code = exit_code;
            // Without a receiver, the recording could not begin.
            let _ = recorded.send((totals, writer));
        }
    }

    #[inline]
    fn hand_over_blocks(&mut self) {
        for block in self.journal.take_blocks() {
            if let Some(writer) = &mut self.writer {
                writer.write(block);
            }
        }
    }

    fn flush(&mut self, learns_patterns: bool) {
        self.journal.close_block();
        self.hand_over_blocks();
        let sample = &mut self.journal.reducer.sample;
        if let Some(writer) = &self.writer
            && learns_patterns
            && std::mem::take(&mut sample.has_changed)
        {
            writer.learn_patterns(sample.names());
        }
    }

    fn notify(&self, notice: Notice) {
        // Without a receiver, nobody wants to know.
        let _ = self.notices.send(notice);
    }
}

/// Waits for `stop`, and then for the replies that are under way.
async fn end(shared: &Shared, stop: oneshot::Receiver<Option<i32>>) -> Option<i32> {
    let exit_code = stop.await.ok().flatten();
    // A command that has ended may have left commands in its sockets, so these are read to their end.
    shared.borrow_mut().is_ending = exit_code.is_none();
    await_replies(shared).await;
    exit_code
}

async fn await_replies(shared: &Shared) {
    let (began, mut quiet) = (Instant::now(), 0);
    // Between two looks, every socket that was ready has had its turn.
    while quiet < 2 && began.elapsed() < DRAIN_MAX {
        sleep(DRAIN_INTERVAL).await;
        quiet = if shared.borrow().busy == 0 {
            quiet + 1
        } else {
            0
        };
    }
}

async fn flush_regularly(shared: &Shared) {
    let mut ticks = interval(FLUSH_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut patterns_due = Duration::ZERO;
    loop {
        ticks.tick().await;
        let mut proxy = shared.borrow_mut();
        let age = proxy.started.elapsed();
        let is_due = age >= patterns_due && proxy.writer.as_ref().is_some_and(Writer::is_idle);
        if is_due {
            patterns_due = age + (age / 2).min(PATTERNS_INTERVAL_MAX);
        }
        proxy.flush(is_due);
    }
}

async fn accept(shared: &Shared, listeners: &Listeners, connections: &mut JoinSet<()>) {
    let mut has_failed = false;
    loop {
        match poll_fn(|cx| listeners.poll_accept(cx)).await {
            Ok(_) if shared.borrow().is_ending => {}
            Ok(client) => drop(connections.spawn_local(serve(Connection::new(shared), client))),
            Err(error) if error.kind() == std::io::ErrorKind::ConnectionAborted => {}
            Err(error) => {
                if !std::mem::replace(&mut has_failed, true) {
                    shared.borrow().notify(Notice::CannotAccept(error));
                }
                sleep(ACCEPT_PAUSE).await;
            }
        }
        while connections.try_join_next().is_some() {}
    }
}

/// Connects a client to the server. If that is down, the client's connection is closed, so that it tries again as it would otherwise.
async fn serve(mut connection: Connection, mut client: Stream) {
    let upstream = connection.shared.borrow().upstream.clone();
    let opened = open_connection(&upstream.access).await;
    let mut server = {
        let mut proxy = connection.shared.borrow_mut();
        let was_down = std::mem::replace(&mut proxy.is_server_down, opened.is_err());
        match opened {
            Ok(server) if was_down => {
                proxy.notify(Notice::ServerIsBack);
                server
            }
            Ok(server) => server,
            Err(_) if was_down => return,
            Err(error) => return proxy.notify(Notice::ServerIsDown(error)),
        }
    };
    let scripts = match (&upstream.scripts, &server) {
        (Some(scripts), Stream::Tcp(server)) => server.local_addr().ok().map(|own| scripts.of(own)),
        _ => None,
    };
    connection.conversation = Conversation::new(connection.number, scripts);
    poll_fn(|cx| connection.poll(cx, &mut client, &mut server)).await;
}

/// A client with its connection to the server.
struct Connection {
    shared: Shared,
    number: u64,
    conversation: Conversation,
    commands: Relay,
    replies: Relay,
    /// The end of the probe that keeps the replies back.
    probe: Option<Pin<Box<Sleep>>>,
    is_busy: bool,
}

impl Connection {
    fn new(shared: &Shared) -> Self {
        let mut proxy = shared.borrow_mut();
        proxy.busy += 1;
        proxy.clients.arrive();
        proxy.journal.totals.connections += 1;
        Self {
            shared: Rc::clone(shared),
            number: proxy.journal.totals.connections,
            conversation: Conversation::default(),
            commands: Relay::default(),
            replies: Relay::default(),
            probe: None,
            is_busy: true,
        }
    }

    fn poll(&mut self, cx: &mut Context<'_>, client: &mut Stream, server: &mut Stream) -> Poll<()> {
        let proxy = &mut *self.shared.borrow_mut();
        let (started, mut now_us) = (proxy.started, 0);
        // The directions take turns, so that a client that never stops sending still gets replies.
        loop {
            let arrived = || now_us = microseconds_since(started);
            let sent = (self.commands).poll_step(cx, (client, server), &mut proxy.buffer, arrived);
            let has_sent = sent.is_ready();
            if let Poll::Ready(bytes @ [_, ..]) = sent {
                self.conversation.is_probed = self.replies.holds;
                (self.conversation).read_commands(bytes, now_us, &mut proxy.journal);
                if std::mem::take(&mut self.conversation.wants_probe) {
                    (self.probe, self.replies.holds) = (Some(Box::pin(sleep(HOLD))), true);
                }
            }
            let ended = self.probe.take_if(|end| end.as_mut().poll(cx).is_ready());
            self.replies.holds &= ended.is_none();
            let arrived = || now_us = microseconds_since(started);
            match (self.replies).poll_step(cx, (server, client), &mut proxy.buffer, arrived) {
                Poll::Ready(bytes) => {
                    (self.conversation).read_replies(bytes, now_us, &mut proxy.journal)
                }
                Poll::Pending if has_sent => {}
                Poll::Pending => break,
            }
        }
        proxy.hand_over_blocks();
        let is_busy = self.conversation.expects_reply()
            || self.commands.has_unsent_bytes()
            || self.replies.has_unsent_bytes();
        proxy.busy = proxy.busy + usize::from(is_busy) - usize::from(self.is_busy);
        self.is_busy = is_busy;
        match (self.commands.state, self.replies.state) {
            (_, State::Broken) | (State::Closed | State::Broken, State::Closed) => Poll::Ready(()),
            _ if proxy.is_ending && !is_busy => Poll::Ready(()),
            _ => Poll::Pending,
        }
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        let proxy = &mut *self.shared.borrow_mut();
        proxy.busy -= usize::from(self.is_busy);
        proxy.clients.leave();
        (self.conversation).close(microseconds_since(proxy.started), &mut proxy.journal);
    }
}
