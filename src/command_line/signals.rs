//! Handles the signals that ask the process to stop: Ctrl-C (SIGINT), SIGTERM, and SIGHUP, which the system sends when
//! the terminal closes. The first signal stops the run and keeps its results; a second one ends the process at once.

use std::future::{pending, poll_fn};
use std::io;
use std::task::Poll;
use std::thread;
use std::time::Duration;

use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::time::sleep;

use super::exit_code::Exit;
use super::terminal;
use cachebench_runner::StopFlag;
use cachebench_support::system::signal_handlers::{self, Calls};
use cachebench_support::threads::runtime;
use cachebench_targets as targets;

/// A second signal within this time counts as the same request to stop. `timeout` signals the process and then its
/// group, and a closing shell passes on the SIGHUP that the system also sends.
const REPEAT_INTERVAL: Duration = Duration::from_secs(1);

/// Returns a stop flag that is set by the first signal. A thread of its own waits for signals until the process ends.
pub(super) fn on_signals() -> StopFlag {
    let interrupt = StopFlag::new();
    let pulled = interrupt.clone();
    // If the thread or the handlers cannot be created, Ctrl-C ends the process as usual.
    let _ = thread::Builder::new()
        .name("signals".to_owned())
        .spawn(move || wait(&pulled));
    interrupt
}

/// Makes a write beyond `ulimit -f` return an error that can be reported, where SIGXFSZ would kill the process. Unlike an ignored signal,
/// a handler is not passed on to other programs.
pub(super) fn survive_file_size_limit() {
    extern "C" fn do_nothing(_: libc::c_int) {}
    // SAFETY: the handler does nothing.
    let _ = unsafe { signal_handlers::install(libc::SIGXFSZ, do_nothing, Calls::Always) };
}

fn wait(interrupt: &StopFlag) {
    let Ok(runtime) = runtime() else {
        return;
    };
    runtime.block_on(async {
        let Ok(mut requests) = StopRequests::new() else {
            return;
        };
        requests.next().await;
        interrupt.pull();
        terminal::note(
            "Stopping; the results are kept. Press Ctrl-C again to quit at once and lose them.",
        );
        sleep(REPEAT_INTERVAL).await;
        requests.forget_pending().await;
        // After a SIGHUP the terminal is gone, so a second SIGHUP is not a request by the user and is ignored.
        requests.hangup = None;
        requests.next().await;
        // Even after the second signal, the configuration of external servers is restored. Only a third signal stops
        // this.
        let restored = tokio::task::spawn_blocking(|| terminal::warnings(targets::restore_all()));
        tokio::select! {
            _ = restored => {}
            () = requests.next() => {}
        }
        // Tells the user which processes, keys and directives could not be cleaned up.
        terminal::warnings(targets::left_behind());
        // Printing a line also removes the live view of the progress.
        terminal::note(
            "Stopped at once after a second signal; results that were not saved yet are lost.",
        );
        std::process::exit(Exit::Interrupted as i32);
    });
}

/// Blocks until a signal asks the process to stop.
pub(super) fn wait_for_signal() -> io::Result<()> {
    runtime()?.block_on(async {
        StopRequests::new()?.next().await;
        Ok(())
    })
}

/// Ends the process at the first signal. Without a handler, the system ignores signals to the first process of a container.
pub(super) fn end_on_signals() -> io::Result<()> {
    let end = || {
        if wait_for_signal().is_ok() {
            std::process::exit(Exit::Interrupted as i32);
        }
    };
    thread::Builder::new()
        .name("signals".to_owned())
        .spawn(end)?;
    Ok(())
}

/// The streams of signals that ask the process to stop.
struct StopRequests {
    interrupt: Signal,
    terminate: Signal,
    /// The stream of SIGHUP; `None` if that signal is ignored.
    hangup: Option<Signal>,
}

impl StopRequests {
    fn new() -> io::Result<Self> {
        Ok(Self {
            interrupt: signal(SignalKind::interrupt())?,
            terminate: signal(SignalKind::terminate())?,
            hangup: match signal_handlers::is_ignored(libc::SIGHUP) {
                true => None,
                false => Some(signal(SignalKind::hangup())?),
            },
        })
    }

    /// Waits for the next signal that asks the process to stop.
    async fn next(&mut self) {
        let hangup = async {
            match &mut self.hangup {
                Some(hangup) => hangup.recv().await,
                None => pending().await,
            }
        };
        tokio::select! {
            _ = self.interrupt.recv() => {}
            _ = self.terminate.recv() => {}
            _ = hangup => {}
        }
    }

    /// Discards signals that have already arrived.
    async fn forget_pending(&mut self) {
        poll_fn(|cx| {
            while self.interrupt.poll_recv(cx).is_ready() {}
            while self.terminate.poll_recv(cx).is_ready() {}
            Poll::Ready(())
        })
        .await;
    }
}
