//! The memory limit of this process, from its container, its address space or the machine, and whether it has reached that limit.

use std::sync::atomic::{AtomicBool, Ordering};

use super::{address_space_bytes, container_memory_bytes, memory_bytes, swap_bytes};

/// A limit, and the words for what sets it.
#[derive(Debug, Clone, Copy)]
pub struct MemoryCap {
    pub bytes: u64,
    pub source: &'static str,
}

impl MemoryCap {
    /// An allocation beyond this cap fails, even if its pages are never used.
    pub fn of_address_space() -> Option<Self> {
        Some(Self {
            bytes: address_space_bytes()?,
            source: "`ulimit`",
        })
    }

    /// The system kills a process that uses more pages than this.
    pub fn of_used_pages() -> Option<Self> {
        let container = container_memory_bytes().map(|bytes| Self {
            bytes,
            source: "the container or cgroup",
        });
        let machine = memory_bytes().zip(swap_bytes()).map(|(memory, swap)| Self {
            bytes: memory + swap,
            source: "this machine",
        });
        container
            .into_iter()
            .chain(machine)
            .min_by_key(|cap| cap.bytes)
    }
}

static HAS_ALLOCATION_FAILED: AtomicBool = AtomicBool::new(false);

/// For the allocator, so it allocates nothing.
pub fn note_failed_allocation() {
    HAS_ALLOCATION_FAILED.store(true, Ordering::SeqCst);
}

pub fn has_allocation_failed() -> bool {
    HAS_ALLOCATION_FAILED.load(Ordering::SeqCst)
}
