//! The allocator of the program. Every allocation goes through code that is generated here, so it
//! cannot be in the root crate, which is not optimized. Only `main.rs` links this crate.

use std::ffi::{c_int, c_long, c_void};
use std::sync::OnceLock;

use mimalloc::{MiMalloc, sys};

/// glibc's allocator keeps what was freed between live values, which is most of the memory once their sizes have changed.
#[global_allocator]
static ALLOCATOR: MiMalloc = MiMalloc;

/// The smallest arena of mimalloc, and its usual one.
const ARENA_BYTES_MIN: u64 = 32 << 20;
const ARENA_BYTES_MAX: u64 = 1 << 30;

/// Has `notify` called whenever an allocation fails. It must not allocate.
pub fn on_failure(notify: fn()) {
    static NOTIFY: OnceLock<fn()> = OnceLock::new();
    extern "C" fn on_error(error: c_int, _: *mut c_void) {
        if error == libc::ENOMEM
            && let Some(notify) = NOTIFY.get()
        {
            notify();
        }
    }
    NOTIFY.get_or_init(|| notify);
    // SAFETY: the function can be called from any thread, and ignores its second argument.
    unsafe { sys::mi_register_error(Some(on_error), std::ptr::null_mut()) };
}

/// Reserves few addresses in advance, because `ulimit -v` counts them like used memory. Call this before the first allocation.
pub fn spare_addresses(limit_bytes: u64) {
    let arena_bytes = (limit_bytes / 32).clamp(ARENA_BYTES_MIN, ARENA_BYTES_MAX);
    let in_kib = |bytes: u64| (bytes >> 10) as c_long;
    mimalloc::option_set(sys::mi_option_arena_reserve, in_kib(arena_bytes));
    // An arena is never unmapped, so each earlier size of a growing vector would keep its addresses.
    mimalloc::option_set(
        sys::mi_option_arena_max_object_size,
        in_kib(arena_bytes / 4),
    );
    // glibc reserves 64 MiB for each thread that calls it, up to this number of threads.
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    // SAFETY: mallopt() only sets a number.
    unsafe {
        libc::mallopt(libc::M_ARENA_MAX, (limit_bytes >> 30).clamp(1, 64) as c_int)
    };
}
