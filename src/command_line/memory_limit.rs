//! Ends a command that runs out of memory with a message and an exit code, where it would be aborted or killed.
//!
//! Workloads that are certain not to fit are refused before they start. This covers the rest, such as traces.

use std::sync::OnceLock;
use std::thread;
use std::time::Duration;

use super::exit_code::Exit;
use super::terminal;
use cachebench_model::stats::format;
use cachebench_support::input::BadInput;
use cachebench_support::system::memory_cap::{MemoryCap, has_allocation_failed};
use cachebench_support::system::own_memory_bytes;
use cachebench_support::system::signal_handlers::{self, Calls};
use cachebench_targets as targets;

/// The kernel and the program's code need the rest of a cap.
const USABLE_SHARE: f64 = 0.97;
/// The process does not fill memory faster than this, so it need not be watched closely while it is far from the cap.
const GROWTH_BYTES_PER_S: f64 = 4e9;
const LOOK_INTERVAL_MIN: Duration = Duration::from_millis(2);
/// More than the stack of a thread, and than the allocator keeps in reserve.
const PROBE_BYTES: usize = 64 << 20;

/// It is worded in advance, because no memory is left when it is needed.
static LAST_LINE: OnceLock<String> = OnceLock::new();

pub(super) fn end_when_reached() {
    let mut is_first_call = false;
    LAST_LINE.get_or_init(|| {
        is_first_call = true;
        format!("error: {}\n", message(MemoryCap::of_address_space()))
    });
    if !is_first_call {
        return;
    }
    // SAFETY: the handler only reads values that no longer change, and makes system calls.
    let _ = unsafe { signal_handlers::install(libc::SIGABRT, on_abort, Calls::Once) };
    if let Some(cap) = MemoryCap::of_used_pages() {
        // Without this thread, the command still works.
        let _ = thread::Builder::new()
            .name("memory".to_owned())
            .spawn(move || watch(cap));
    }
}

/// Ends the process if a panic comes from a lack of memory, as when a thread gets no stack.
pub(super) fn end_if_exhausted() {
    if MemoryCap::of_address_space().is_some() {
        let mut probe = Vec::<u8>::new();
        let is_exhausted = probe.try_reserve_exact(PROBE_BYTES).is_err();
        // The compiler would remove an allocation that nothing uses.
        std::hint::black_box(probe);
        if is_exhausted {
            exit_without_allocating();
        }
    }
}

fn message(cap: Option<MemoryCap>) -> String {
    let limit = cap.map_or("the system grants".to_owned(), |cap| {
        let size = format::bytes(cap.bytes as f64);
        format!("the {size} that {} allows", cap.source)
    });
    format!(
        "this command needs more memory than {limit}; provide more memory, use fewer keys, smaller values or a shorter trace, \
         or simulate a share of the keys, as in --sample 1%"
    )
}

/// Rust aborts after a failed allocation, unless the caller can do without it.
extern "C" fn on_abort(signal: libc::c_int) {
    if has_allocation_failed() {
        exit_without_allocating();
    }
    // SAFETY: raise() may be called in a handler. The signal has its default action again.
    unsafe { libc::raise(signal) };
}

fn exit_without_allocating() {
    if let Some(line) = LAST_LINE.get() {
        let _ = rustix::io::write(rustix::stdio::stderr(), line.as_bytes());
        // SAFETY: _exit() may be called at any time, because it runs no code of the process.
        unsafe { libc::_exit(Exit::BadInput as i32) }
    }
}

/// The system gives no notice before it kills a process for its memory.
fn watch(cap: MemoryCap) {
    while let Some(used_bytes) = own_memory_bytes() {
        let free_bytes = USABLE_SHARE * cap.bytes as f64 - used_bytes as f64;
        if free_bytes <= 0.0 {
            terminal::error(&BadInput(message(Some(cap))).into());
            terminal::warnings(targets::restore_all());
            terminal::warnings(targets::left_behind());
            std::process::exit(Exit::BadInput as i32);
        }
        let time_to_fill = Duration::from_secs_f64(free_bytes / GROWTH_BYTES_PER_S);
        thread::sleep(time_to_fill.max(LOOK_INTERVAL_MIN));
    }
}
