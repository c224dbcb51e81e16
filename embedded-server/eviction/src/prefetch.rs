//! Prefetching: the processor loads memory into its cache before it is needed.

/// The size of a cache line in bytes.
const LINE: usize = 64;

/// Prefetches the cache lines of the `length` bytes from `address` on.
#[inline(always)]
pub fn prefetch_lines(address: usize, length: usize) {
    // The number of steps does not depend on the address, so the processor predicts it.
    let mut offset = 0;
    while offset < length {
        prefetch(std::ptr::without_provenance::<u8>(address + offset));
        offset += LINE;
    }
    prefetch(std::ptr::without_provenance::<u8>(
        address + length.saturating_sub(1),
    ));
}

/// Prefetches the cache line at `pointer`. Any address is allowed. Does nothing on processors other than x86-64.
#[inline(always)]
pub fn prefetch<T>(pointer: *const T) {
    #[cfg(all(target_arch = "x86_64", not(miri)))]
    // SAFETY: a prefetch is only a hint and never causes a fault, whatever the address is.
    unsafe {
        std::arch::x86_64::_mm_prefetch::<{ std::arch::x86_64::_MM_HINT_T0 }>(pointer.cast());
    }
    #[cfg(not(all(target_arch = "x86_64", not(miri))))]
    let _ = pointer;
}
