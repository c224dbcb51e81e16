//! The allocator of the program. Every allocation goes through code that is generated here, so it
//! cannot be in the root crate, which is not optimized. Only `main.rs` links this crate.

use mimalloc::MiMalloc;

/// glibc's allocator keeps what was freed between live values, which is most of the memory once their sizes have changed.
#[global_allocator]
static ALLOCATOR: MiMalloc = MiMalloc;
