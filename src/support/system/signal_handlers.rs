//! Installs signal handlers that must act at once, in the thread that gets the signal.

use std::io;

/// How often a handler is called.
#[derive(Debug, Clone, Copy)]
pub enum Calls {
    Always,
    /// The signal has its default action again when the handler begins, so the handler can raise it.
    Once,
}

/// Makes `handler` handle `signal`, unless that [is ignored](is_ignored).
///
/// # Safety
///
/// The handler can interrupt any code, so it must neither allocate nor lock.
pub unsafe fn install(
    signal: libc::c_int,
    handler: extern "C" fn(libc::c_int),
    calls: Calls,
) -> io::Result<()> {
    if is_ignored(signal) {
        return Ok(());
    }
    // SAFETY: `sigaction` is a plain structure of numbers, so it may consist of zero bytes.
    let mut action: libc::sigaction = unsafe { std::mem::zeroed() };
    action.sa_sigaction = handler as libc::sighandler_t;
    action.sa_flags = match calls {
        Calls::Always => libc::SA_RESTART,
        Calls::Once => libc::SA_RESTART | libc::SA_RESETHAND | libc::SA_NODEFER,
    };
    // SAFETY: the handler has the signature that these flags require, and the caller vouches for what it does.
    match unsafe { libc::sigaction(signal, &raw const action, std::ptr::null_mut()) } {
        0 => Ok(()),
        _ => Err(io::Error::last_os_error()),
    }
}

/// Whether the parent process had a signal ignored, as `nohup` does with SIGHUP so that a program outlives its terminal.
pub fn is_ignored(signal: libc::c_int) -> bool {
    // SAFETY: `sigaction` is a plain structure of numbers, so it may consist of zero bytes.
    let mut before: libc::sigaction = unsafe { std::mem::zeroed() };
    // SAFETY: without a new action, sigaction() only writes the present one to `before`, and keeps no pointer to it.
    let result = unsafe { libc::sigaction(signal, std::ptr::null(), &raw mut before) };
    result == 0 && before.sa_sigaction == libc::SIG_IGN
}
