//! The sizes in which collections allocate and count their memory.
//!
//! mimalloc, the allocator of `cachebench`, rounds every request up to a size class, and Redis's jemalloc has nearly the same classes.
//! A collection that grows from class to class uses all memory that it gets, and grows by a seventh to a quarter each time.

/// Returns the size class of an allocation of `bytes` bytes: a multiple of 16 up to 128, and above that one of four sizes between
/// two powers of two.
#[inline]
pub(super) const fn size_class(bytes: usize) -> usize {
    let step = if bytes <= 128 {
        16
    } else {
        1 << ((bytes - 1).ilog2() - 2)
    };
    (bytes + step - 1) & !(step - 1)
}

/// Returns the heap memory in bytes of an array of `len` elements. To align it to more than 16 bytes, mimalloc allocates more, unless
/// the size class is a power of two of at most 4 KiB.
#[inline]
fn array_bytes<T>(len: usize) -> usize {
    let class = size_class(len * size_of::<T>());
    if align_of::<T>() <= 16 || class == 0 || (class.is_power_of_two() && class <= 4096) {
        class
    } else {
        size_class(len * size_of::<T>() + align_of::<T>() - 1)
    }
}

/// Returns the heap memory of a vector in bytes, without memory that its elements point to.
#[inline]
pub(super) fn vec_bytes<T>(vec: &Vec<T>) -> usize {
    array_bytes::<T>(vec.capacity())
}

/// Makes room in a vector for `len` elements in all, and for as many more as the size class holds. Returns by how many bytes its
/// memory has grown.
pub(super) fn grow_to<T>(vec: &mut Vec<T>, len: usize) -> usize {
    let before = vec_bytes(vec);
    let bytes = array_bytes::<T>(len);
    let most = bytes.checked_div(size_of::<T>()).unwrap_or(len);
    let capacity = most - usize::from(array_bytes::<T>(most) > bytes);
    vec.reserve_exact(capacity.saturating_sub(vec.len()));
    vec_bytes(vec) - before
}

#[cfg(test)]
mod tests {
    use super::size_class;

    #[test]
    fn sizes_are_rounded_as_by_mimalloc() {
        let asked = [0, 9, 17, 49, 128, 129, 256, 257, 1025, 8192, 8193];
        let taken = [0, 16, 32, 64, 128, 160, 256, 320, 1280, 8192, 10_240];
        assert_eq!(asked.map(size_class), taken);
    }
}
