//! Catches the signals that ask the process to stop, so that they can be passed to a command that it runs.
//!
//! The command must not get Ctrl-C twice, which many programs take as the order to skip their cleanup. The handlers of tokio do not tell
//! whether a signal came from the terminal, which sends it to the command too.

use std::io;
use std::sync::atomic::{AtomicU64, Ordering};

use rustix::process::Signal;

use cachebench_support::system::signal_handlers::is_ignored;

const STOP_SIGNALS: [Signal; 4] = [Signal::INT, Signal::TERM, Signal::HUP, Signal::QUIT];

/// A bit for each signal that has arrived, and for each that only this process has got.
static ARRIVED: AtomicU64 = AtomicU64::new(0);
static TO_PASS: AtomicU64 = AtomicU64::new(0);

extern "C" fn note(signal: libc::c_int, info: *mut libc::siginfo_t, _: *mut libc::c_void) {
    // SAFETY: with SA_SIGINFO, the system passes a valid `siginfo_t`, and these signals have the field of the sender.
    let (sender, code) = unsafe { ((*info).si_pid(), (*info).si_code) };
    // Linux also hides a sender outside of the container, but has codes above 0 only for its own signals.
    let is_from_system = sender == 0 && (code > 0 || cfg!(target_os = "macos"));
    if !is_from_system || !matches!(signal, libc::SIGINT | libc::SIGQUIT) {
        TO_PASS.fetch_or(1 << signal, Ordering::Relaxed);
    }
    ARRIVED.fetch_or(1 << signal, Ordering::Relaxed);
}

/// Installs the handlers. A signal that is ignored stays so, also for the command. Without a command, SIGINT is caught in any case,
/// because a script that starts the proxy with `&` has it ignored.
pub(crate) fn catch(has_command: bool) -> io::Result<()> {
    for signal in STOP_SIGNALS.into_iter().chain([Signal::TSTP]) {
        // A command is suspended together with its proxy, but a running application would wait for it.
        if signal == Signal::TSTP && has_command {
            continue;
        }
        if is_ignored(signal.as_raw()) && (has_command || signal != Signal::INT) {
            continue;
        }
        // SAFETY: `sigaction` is a plain structure of numbers, so it may consist of zero bytes.
        let mut action: libc::sigaction = unsafe { std::mem::zeroed() };
        action.sa_sigaction = note as *const () as libc::sighandler_t;
        action.sa_flags = libc::SA_SIGINFO | libc::SA_RESTART;
        // SAFETY: the handler has the signature that SA_SIGINFO requires, and only changes atomic numbers.
        if unsafe { libc::sigaction(signal.as_raw(), &raw const action, std::ptr::null_mut()) } != 0
        {
            return Err(io::Error::last_os_error());
        }
    }
    Ok(())
}

fn among(bits: u64) -> impl Iterator<Item = Signal> {
    (STOP_SIGNALS.into_iter()).filter(move |signal| bits >> signal.as_raw() & 1 == 1)
}

/// Whether a signal has asked the process to stop.
pub(crate) fn has_arrived() -> bool {
    among(ARRIVED.load(Ordering::Relaxed)).next().is_some()
}

/// Like [`has_arrived`], apart from SIGHUP. An application must not lose its proxy because a terminal was closed.
pub(crate) fn must_exit() -> bool {
    among(ARRIVED.load(Ordering::Relaxed)).any(|signal| signal != Signal::HUP)
}

/// Makes [`must_exit`] wait for a further signal, if Ctrl-C was the only one so far.
pub(crate) fn forget_interrupt_from_terminal() {
    let interrupt = 1 << libc::SIGINT;
    if TO_PASS.load(Ordering::Relaxed) & interrupt == 0 {
        ARRIVED.fetch_and(!interrupt, Ordering::Relaxed);
    }
}

/// Whether Ctrl-Z was pressed since the last call.
pub(crate) fn take_suspension() -> bool {
    let suspension = 1 << libc::SIGTSTP;
    ARRIVED.fetch_and(!suspension, Ordering::Relaxed) & suspension != 0
}

/// Takes the signals that the command has not got itself.
pub(crate) fn take() -> impl Iterator<Item = Signal> {
    among(TO_PASS.swap(0, Ordering::Relaxed))
}
