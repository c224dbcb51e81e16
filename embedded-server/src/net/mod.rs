//! The event loop of a server: listening sockets, client connections, replication and background tasks.
//!
//! A server has one thread with one runtime. All tasks share one [`Executor`], and each uses it exclusively until it awaits, so
//! there are no locks.

mod bind;
mod cluster_bus;
mod connection;
mod durable_offset;
mod execute_batch;
mod follow_error;
mod listeners;
mod load_append_only;
mod load_rdb;
mod master_link;
mod outbound;
mod prefetch_batch;
mod receive_snapshot;
mod slot_export;
mod socket;

use std::cell::RefCell;
use std::net::TcpListener;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::Notify;
use tokio::sync::mpsc::UnboundedReceiver;
use tokio::task;

use crate::clock::Stopwatch;
use crate::persistence::rdb_save::{Progress, RestoreError};
use crate::server::CYCLES_MAX;
use crate::server::Server;
use execute_batch::{Executor, SharedExecutor};
use listeners::Listeners;

pub(crate) use bind::{Listener, bind, bind_bus};

/// A request from the thread that owns the [`Handle`](crate::Handle).
pub(crate) enum Control {
    /// Calls this function on the server's thread, between two commands.
    Visit(Box<dyn FnOnce(&mut Server) + Send>),
    /// Stops the server.
    Stop,
}

/// The listening sockets that a server starts with.
pub(crate) struct Sockets {
    /// The listening sockets for clients.
    pub(crate) listeners: Vec<Listener>,
    /// The listening socket for other nodes, if the server is a cluster node.
    pub(crate) bus: Option<TcpListener>,
}

/// How a server has ended.
pub(crate) enum Served {
    /// The server could not load its data or its users.
    NotStarted,
    /// The server was asked to stop.
    Stopped,
    /// The server could not go on because of this error.
    Failed(String),
}

/// Runs a server until it is stopped. Must be called in a `LocalRuntime`. If `restores` is set, the RDB file is
/// loaded first, and clients get a LOADING error meanwhile. `ready` is called when the file has been loaded or could
/// not be loaded.
pub(crate) async fn serve(
    sockets: Sockets,
    server: Server,
    control: UnboundedReceiver<Control>,
    restores: bool,
    ready: impl FnOnce(&Server, Result<(), RestoreError>),
) -> Served {
    let Sockets { listeners, bus } = sockets;
    let stop = server.stop_signal();
    let shared: SharedExecutor = Rc::new(RefCell::new(Executor::new(server)));
    let mut sockets = Listeners::open(listeners, &shared);
    shared.borrow_mut().server.rebind =
        Some(Box::new(move |config, port| sockets.rebind(config, port)));
    task::spawn_local(cron(Rc::clone(&shared)));
    task::spawn_local(defragment(Rc::clone(&shared)));
    task::spawn_local(append_only(Rc::clone(&shared)));
    if !restores {
        shared.borrow().server.warn_of_unused_append_only();
    }
    let mut is_stopped = false;
    let mut outcome = Ok(());
    if restores {
        outcome = tokio::select! {
            outcome = load_rdb::restore(&shared) => outcome,
            () = stop.notified() => {
                is_stopped = true;
                Ok(())
            }
        };
    }
    let is_loaded = outcome.is_ok();
    ready(&shared.borrow().server, outcome);
    if is_loaded && !is_stopped {
        work(&shared, bus, control, &stop).await;
    }
    let server = &mut shared.borrow_mut().server;
    server.close_append_only();
    match server.failure.take() {
        Some(message) => Served::Failed(message),
        None if is_loaded => Served::Stopped,
        None => Served::NotStarted,
    }
}

/// Runs all tasks that need the loaded data set, until the server is stopped.
async fn work(
    shared: &SharedExecutor,
    bus: Option<TcpListener>,
    mut control: UnboundedReceiver<Control>,
    stop: &Notify,
) {
    let targets = shared.borrow().server.replication.targets();
    if let Some(bus) = bus {
        task::spawn_local(cluster_bus::serve(bus, Rc::clone(shared)));
    }
    task::spawn_local(master_link::serve(Rc::clone(shared), targets));
    task::spawn_local(slot_export::serve(Rc::clone(shared)));
    task::spawn_local(save(Rc::clone(shared)));
    task::spawn_local(continue_scripts(Rc::clone(shared)));
    loop {
        tokio::select! {
            () = stop.notified() => return,
            message = control.recv() => match message {
                Some(Control::Visit(visit)) => {
                    let server = &mut shared.borrow_mut().server;
                    server.read_clock();
                    visit(server);
                }
                Some(Control::Stop) | None => return,
            },
        }
    }
}

/// The pause of a background save that produces data faster than the disk accepts it.
const FILE_PAUSE: Duration = Duration::from_millis(1);

/// Serializes the data set for background saves, one slice at a time.
async fn save(shared: SharedExecutor) {
    let begun = shared.borrow().server.saving.begun();
    loop {
        let progress = shared.borrow_mut().server.continue_save();
        match progress {
            Progress::Slice => task::yield_now().await,
            Progress::Wait => tokio::time::sleep(FILE_PAUSE).await,
            Progress::Nothing => begun.notified().await,
        }
    }
}

/// The interval at which the thread that writes the append-only file is given commands, unless `appendfsync` is `always`. Waking
/// that thread in every turn of the event loop would cost more than writing.
const HANDOVER_PAUSE: Duration = Duration::from_millis(1);

/// Passes written commands on to the thread that writes the append-only file, and handles the reports of this thread. The first
/// commands after a pause are passed on at once.
async fn append_only(shared: SharedExecutor) {
    let (filled, reported) = {
        let state = &mut shared.borrow_mut().server.append_only;
        (Arc::clone(&state.filled), state.reported.take())
    };
    let Some(mut reported) = reported else {
        return;
    };
    loop {
        tokio::select! {
            // Reports come first, since they contain the buffers for further commands.
            biased;
            report = reported.recv() => match report {
                Some(report) => {
                    let server = &mut shared.borrow_mut().server;
                    server.append_only_written(report);
                    server.end_waits();
                }
                None => return,
            },
            () = filled.notified() => {
                shared.borrow_mut().server.append_only.send_commands();
                if shared.borrow().server.append_only.may_wait() {
                    tokio::time::sleep(HANDOVER_PAUSE).await;
                }
            }
        }
    }
}

/// Continues suspended Lua scripts, one time slice after the other.
async fn continue_scripts(shared: SharedExecutor) {
    let begun = Rc::clone(&shared.borrow().server.scripting.begun);
    loop {
        begun.notified().await;
        while shared.borrow_mut().server.continue_script() {
            task::yield_now().await;
        }
    }
}

/// The interval at which the server checks whether its memory is fragmented.
const DEFRAGMENTATION_PERIOD: Duration = Duration::from_millis(100);

/// Defragments memory in small steps, between which clients are served.
async fn defragment(shared: SharedExecutor) {
    loop {
        tokio::time::sleep(DEFRAGMENTATION_PERIOD).await;
        while shared.borrow_mut().server.defragment() {
            task::yield_now().await;
        }
    }
}

/// Runs the server's cron `hz` times a second. The cron does periodic work, such as deleting expired keys.
async fn cron(shared: SharedExecutor) {
    let mut watch = Stopwatch::start();
    loop {
        let period = Duration::from_micros(shared.borrow().server.cron_period_us());
        tokio::time::sleep(period).await;
        let elapsed = Duration::from_nanos(watch.elapsed_ns());
        watch = Stopwatch::start();
        let mut more = shared.borrow_mut().server.cron(elapsed);
        for _ in 1..CYCLES_MAX {
            if !more {
                break;
            }
            // Clients are served before the next cycle that removes expired keys.
            task::yield_now().await;
            more = shared.borrow_mut().server.keyspace_cron();
        }
    }
}
