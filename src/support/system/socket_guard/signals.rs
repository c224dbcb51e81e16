//! Has the guarded sockets shut down before Ctrl-Z, or the use of the terminal by a background job, suspends the process.

use std::io::{self, Read as _};
use std::net::Shutdown;
use std::ptr;
use std::sync::atomic::{AtomicPtr, Ordering};

use super::Channel;
use crate::system::signal_handlers::{self, Calls};

static CHANNEL: AtomicPtr<Channel> = AtomicPtr::new(ptr::null_mut());

pub(super) fn end_before_suspension(channel: &'static Channel) -> io::Result<()> {
    CHANNEL.store(ptr::from_ref(channel).cast_mut(), Ordering::SeqCst);
    for signal in [libc::SIGTSTP, libc::SIGTTIN, libc::SIGTTOU] {
        // SAFETY: the handler only uses atomic values and makes system calls.
        unsafe { signal_handlers::install(signal, end_and_suspend, Calls::Once) }?;
    }
    Ok(())
}

extern "C" fn end_and_suspend(signal: libc::c_int) {
    // SAFETY: the pointer is null or comes from a shared reference that is valid for ever.
    if let Some(channel) = unsafe { CHANNEL.load(Ordering::SeqCst).as_ref() } {
        channel.is_ended_by_signal.store(true, Ordering::SeqCst);
        let _ = channel.stream.shutdown(Shutdown::Write);
        // The helper's end of the channel closes after it has shut the sockets down.
        while let Ok(1..) = (&channel.stream).read(&mut [0]) {}
    }
    // SAFETY: raise() may be called in a handler. The signal has its default action again, which suspends the process.
    unsafe { libc::raise(signal) };
}
