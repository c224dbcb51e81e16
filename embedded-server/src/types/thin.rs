//! Owning pointers of 6 bytes without alignment. With them, a collection and its type fit into the 8 bytes that the entry of a key
//! has for its value.
//!
//! Addresses on the heap fit into 48 bits, which the keyspace relies on too. An allocation at a higher address counts as failed.

use super::size_class::size_class;
use std::alloc::{Layout, alloc, alloc_zeroed, dealloc, handle_alloc_error};
use std::fmt;
use std::marker::PhantomData;
use std::ops::{Deref, DerefMut};

/// The address of an allocation whose provenance is exposed, or 0.
#[derive(Clone, Copy, Default)]
#[repr(C, packed)]
struct Address {
    low: u32,
    high: u16,
}

impl Address {
    /// Takes what the allocator has returned for `layout`.
    #[inline]
    fn of<T>(allocated: *mut T, layout: Layout) -> Self {
        let address = allocated.expose_provenance() as u64;
        if address == 0 || address >> 48 != 0 {
            handle_alloc_error(layout);
        }
        Address {
            low: address as u32,
            high: (address >> 32) as u16,
        }
    }

    #[inline]
    fn pointer<T>(self) -> *mut T {
        let address = u64::from(self.low) | u64::from(self.high) << 32;
        std::ptr::with_exposed_provenance_mut(address as usize)
    }
}

/// A `Box<T>` in 6 bytes. The address always comes from `Box::into_raw`.
pub(crate) struct ThinBox<T>(Address, PhantomData<Box<T>>);

impl<T> ThinBox<T> {
    /// The heap memory of the box in bytes, without memory that its content points to.
    pub(crate) const BYTES: usize = size_class(size_of::<T>());

    /// Moves `value` to the heap.
    pub(crate) fn new(value: T) -> Self {
        let address = Address::of(Box::into_raw(Box::new(value)), Layout::new::<T>());
        ThinBox(address, PhantomData)
    }
}

impl<T> Deref for ThinBox<T> {
    type Target = T;

    #[inline]
    fn deref(&self) -> &T {
        // SAFETY: `self` owns the box at this address, and the result borrows `self`.
        unsafe { &*self.0.pointer() }
    }
}

impl<T> DerefMut for ThinBox<T> {
    #[inline]
    fn deref_mut(&mut self) -> &mut T {
        // SAFETY: `self` owns the box at this address, and the result borrows `self` mutably.
        unsafe { &mut *self.0.pointer() }
    }
}

impl<T> Drop for ThinBox<T> {
    fn drop(&mut self) {
        // SAFETY: the address came from `Box::into_raw` and is not used again.
        drop(unsafe { Box::<T>::from_raw(self.0.pointer()) });
    }
}

impl<T: Clone> Clone for ThinBox<T> {
    fn clone(&self) -> Self {
        ThinBox::new(T::clone(self))
    }
}

impl<T: fmt::Debug> fmt::Debug for ThinBox<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        T::fmt(self, f)
    }
}

/// A `Box<[u8]>` in 6 bytes that fills a whole size class. The default is empty and has the address 0.
///
/// The first byte of the allocation encodes its size and never changes. The other bytes are the content, and all are initialized.
#[derive(Default)]
pub(super) struct ThinBytes(Address);

/// Encodes a size class, which is 4, 5, 6 or 7 times a power of two. A larger size has a higher code.
#[inline]
fn encode_size(size: usize) -> u8 {
    let shift = size.ilog2() - 2;
    (shift << 2) as u8 | (size >> shift) as u8 & 3
}

#[inline]
fn decode_size(code: u8) -> usize {
    usize::from(code & 3 | 4) << (code >> 2)
}

/// Returns the layout of an allocation with at least `len` bytes of content.
#[inline]
fn layout_for(len: usize) -> Layout {
    let size = size_class(len.min(isize::MAX as usize) + 1);
    Layout::array::<u8>(size).unwrap_or_else(|_| handle_alloc_error(Layout::new::<u8>()))
}

impl ThinBytes {
    /// Allocates at least `len` bytes, which are 0.
    #[inline]
    pub(super) fn zeroed(len: usize) -> Self {
        let layout = layout_for(len);
        // SAFETY: the layout has at least one byte, and `Address::of` returns only if the allocation has succeeded.
        unsafe {
            let address = Address::of(alloc_zeroed(layout), layout);
            address.pointer::<u8>().write(encode_size(layout.size()));
            ThinBytes(address)
        }
    }

    /// Allocates a copy of `head` and `parts`, one after the other. The rest of the size class is 0.
    #[inline]
    pub(super) fn concat(head: &[u8], parts: &[&[u8]]) -> Self {
        let add = |len: usize, part: &&[u8]| len.saturating_add(part.len());
        let len = parts.iter().fold(head.len(), add);
        let layout = layout_for(len);
        // SAFETY: the layout has more than `len` bytes, and `Address::of` returns only if the allocation has succeeded. The
        // writes cover it exactly.
        unsafe {
            let address = Address::of(alloc(layout), layout);
            address.pointer::<u8>().write(encode_size(layout.size()));
            let mut next = address.pointer::<u8>().add(1);
            for part in std::iter::once(&head).chain(parts) {
                next.copy_from_nonoverlapping(part.as_ptr(), part.len());
                next = next.add(part.len());
            }
            next.write_bytes(0, layout.size() - 1 - len);
            ThinBytes(address)
        }
    }

    /// Returns the heap memory in bytes, which is one more than the length of the content, or 0.
    #[inline]
    pub(super) fn memory_bytes(&self) -> usize {
        // SAFETY: an address other than 0 is that of a live allocation, which starts with its size.
        let code = unsafe { self.as_ptr().as_ref() };
        code.map_or(0, |&code| decode_size(code))
    }

    /// Returns the first bytes of the content if there is an allocation of at most `size` bytes, which must be a size class. This is
    /// faster than computing the length.
    #[inline(always)]
    pub(super) fn start_if_at_most(&self, size: usize) -> Option<&[u8; 15]> {
        // SAFETY: an address other than 0 is that of a live allocation. The smallest size class has 16 bytes.
        let [code, start @ ..] = unsafe { self.0.pointer::<[u8; 16]>().as_ref() }?;
        (*code <= encode_size(size)).then_some(start)
    }

    /// Returns the address of the allocation without reading it, for prefetching.
    #[inline(always)]
    pub(super) fn as_ptr(&self) -> *const u8 {
        self.0.pointer()
    }

    /// Returns the content.
    #[inline(always)]
    pub(super) fn as_slice(&self) -> &[u8] {
        if self.as_ptr().is_null() {
            return &[];
        }
        // SAFETY: the bytes after the first one are initialized, and the result borrows their owner.
        unsafe { std::slice::from_raw_parts(self.as_ptr().add(1), self.memory_bytes() - 1) }
    }

    /// Returns the content for changing it.
    #[inline(always)]
    pub(super) fn as_mut_slice(&mut self) -> &mut [u8] {
        let start = self.0.pointer::<u8>();
        if start.is_null() {
            return &mut [];
        }
        // SAFETY: the bytes after the first one are initialized, and the result borrows their owner mutably.
        unsafe { std::slice::from_raw_parts_mut(start.add(1), self.memory_bytes() - 1) }
    }
}

impl Drop for ThinBytes {
    #[inline]
    fn drop(&mut self) {
        if !self.as_ptr().is_null() {
            // SAFETY: the allocation was made with this layout, and its address is not used again.
            unsafe {
                let layout = Layout::from_size_align_unchecked(self.memory_bytes(), 1);
                dealloc(self.0.pointer(), layout);
            }
        }
    }
}

impl Clone for ThinBytes {
    fn clone(&self) -> Self {
        match self.as_slice() {
            [] => ThinBytes::default(),
            content => ThinBytes::concat(content, &[]),
        }
    }
}

impl fmt::Debug for ThinBytes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "\"{}\"", self.as_slice().escape_ascii())
    }
}

#[cfg(test)]
mod tests {
    use super::{ThinBox, ThinBytes, decode_size, encode_size, size_class};
    use std::rc::Rc;

    #[test]
    fn every_size_class_has_a_code() {
        let mut size = 0;
        while size < 1 << 62 {
            size = size_class(size + 1);
            assert_eq!(decode_size(encode_size(size)), size);
        }
    }

    #[test]
    fn bytes_fill_their_size_class() {
        for len in [0, 1, 14, 15, 16, 126, 127, 128, 5000] {
            let mut zeroed = ThinBytes::zeroed(len + 1);
            assert_eq!(zeroed.memory_bytes(), size_class(len + 2));
            assert_eq!(zeroed.as_slice().len() + 1, zeroed.memory_bytes());
            zeroed.as_mut_slice()[..=len].fill(7);
            let joined = ThinBytes::concat(&[7], &[&[], &vec![7; len]]);
            let copy = joined.clone();
            drop(joined);
            assert_eq!(copy.as_slice(), zeroed.as_slice());
            assert_eq!(
                copy.start_if_at_most(128),
                copy.as_slice().first_chunk().filter(|_| len < 127)
            );
        }
        let mut empty = ThinBytes::default();
        assert!(empty.as_mut_slice().is_empty());
        assert_eq!(ThinBytes::clone(&empty).memory_bytes(), 0);
    }

    #[test]
    fn a_box_owns_its_content() {
        let shared = Rc::new(());
        let mut first = ThinBox::new(vec![Rc::clone(&shared)]);
        let second = first.clone();
        first.push(Rc::clone(&shared));
        assert_eq!((second.len(), Rc::strong_count(&shared)), (1, 4));
        drop((first, second));
        assert_eq!(Rc::strong_count(&shared), 1);
    }
}
