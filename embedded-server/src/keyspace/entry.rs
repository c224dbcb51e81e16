//! An entry: a key and its value in one block of memory.
//!
//! ```text
//! access   u32      metadata of the eviction policy
//! flags    u8       storage of the value (2 bits), whether the key has a TTL, whether the value was edited in place
//! key_len  varint   7 bits per byte, the lowest first
//! len      varint   length of the value, only if it is inline
//! expire   i64      expiration time in Unix milliseconds, only if the key has a TTL
//! key      bytes
//! value    inline: the bytes; a string longer than 4,000 bytes: a pointer; another type: a `StoredValue` at the next multiple of 8
//! ```
//!
//! The key `key-123456` with the value `value-123456` needs 29 bytes, in a block of 32. The size of a block is computed from its
//! contents and not stored.
//!
//! Invariants, on which all `unsafe` code in this file depends:
//! - [`create`] allocates a block, which is live until [`destroy`] or [`free_keeping_value`] frees it. The [`Dict`](super::dict) refers to
//!   it in exactly one slot of its table, and every borrow of the block also borrows the `Dict`.
//! - The lengths in the header are those of the key and the value. After `create` only the access metadata, the edited
//!   flag, the expiration time, and the value with its length are changed in place.
//! - A [`StoredValue`] is boxed, or its block is in a chunk of the slab, where the bytes that follow it can be read. They belong to
//!   the same `Dict`, so that nothing writes to them while the value is borrowed.

use std::{marker::PhantomData, ptr::NonNull};

use super::slab::{READABLE_AFTER_BYTES, Slab, block_bytes, is_direct};
use super::stored_value::{PADDING_BYTES, StoredValue};
use crate::types;
use eviction::alloc_size::heap_bytes;

/// Maximum length in bytes of a value that is stored in its entry.
pub(super) const INLINE_LEN_MAX: usize = 4000;

const ACCESS_BYTES: usize = 4;
const LENGTHS_AT: usize = 5;
const DEADLINE_BYTES: usize = 8;
const POINTER_BYTES: usize = 8;

const _: () =
    assert!(PADDING_BYTES <= READABLE_AFTER_BYTES && size_of::<StoredValue>() == POINTER_BYTES);

const KIND_MASK: u8 = 0b0011;
const KIND_INLINE: u8 = 0;
const KIND_LONG: u8 = 1;
const KIND_OBJECT: u8 = 2;
const HAS_DEADLINE: u8 = 0b0100;
const WAS_EDITED: u8 = 0b1000;

/// The address of the memory block that contains an entry.
pub(super) type Block = NonNull<u8>;

/// A value in the form in which it will be stored in a new entry.
pub(super) enum Content<'a> {
    /// A string of at most [`INLINE_LEN_MAX`] bytes, which is stored in the entry.
    Inline(&'a [u8]),
    /// A string of more than [`INLINE_LEN_MAX`] bytes. With the box the entry needs to store only one pointer.
    #[expect(clippy::box_collection)]
    Long(Box<Vec<u8>>),
    /// A value that is not a string, for example a list.
    Object(StoredValue),
}

impl<'a> Content<'a> {
    /// Returns a string in the form in which an entry stores it: inline, or as a copy on the heap if it is long.
    #[inline]
    pub(super) fn string(bytes: &'a [u8]) -> Self {
        if bytes.len() <= INLINE_LEN_MAX {
            Self::Inline(bytes)
        } else {
            Self::Long(Box::new(bytes.to_vec()))
        }
    }
}

/// The metadata of a key that its entry stores in addition to the key and the value.
#[derive(Clone, Copy, Default)]
pub(super) struct Header {
    /// The access metadata: 32 bits that the eviction policy stores with the key, for example the time of the last
    /// access.
    pub(super) access: u32,
    /// The expiration time of the key in Unix milliseconds, or `None` if it never expires.
    pub(super) expire_ms: Option<i64>,
    /// Whether the value was changed in place, for example by APPEND. OBJECT ENCODING then replies `raw`.
    pub(super) edited: bool,
}

/// Returns the memory in bytes that a long string with a buffer of `capacity` bytes uses outside its entry.
fn long_bytes(capacity: usize) -> usize {
    heap_bytes(size_of::<Vec<u8>>()) + heap_bytes(capacity)
}

/// Returns the new capacity of a long string that grows to `len` bytes. The capacity grows by at least an eighth, so
/// that repeated APPENDs take linear time.
fn grown_capacity(capacity: usize, len: usize) -> usize {
    if len <= capacity {
        capacity
    } else {
        len.max(capacity + capacity / 8)
    }
}

fn size_of_entry(key_len: usize, inline_len: Option<usize>, has_deadline: bool) -> usize {
    let value = inline_len.map_or(POINTER_BYTES, |len| varint_len(len) + len);
    let deadline = if has_deadline { DEADLINE_BYTES } else { 0 };
    LENGTHS_AT + varint_len(key_len) + deadline + key_len + value
}

fn varint_len(value: usize) -> usize {
    let bits = usize::BITS - (value | 1).leading_zeros();
    bits.div_ceil(7) as usize
}

/// Allocates a block of memory and writes a new entry to it.
pub(super) fn create(slab: &mut Slab, key: &[u8], header: Header, content: Content<'_>) -> Block {
    let (kind, inline_len) = match &content {
        Content::Inline(bytes) => (KIND_INLINE, Some(bytes.len())),
        Content::Long(_) => (KIND_LONG, None),
        Content::Object(_) => (KIND_OBJECT, None),
    };
    let mut size = size_of_entry(key.len(), inline_len, header.expire_ms.is_some());
    if kind == KIND_OBJECT {
        size = size.next_multiple_of(POINTER_BYTES);
    }
    let block = slab.allocate(size);
    let deadline = if header.expire_ms.is_some() {
        HAS_DEADLINE
    } else {
        0
    };
    let edited = if header.edited { WAS_EDITED } else { 0 };
    let mut writer = Writer(block);
    // SAFETY: the writes below add up to the size of the block, which `size_of_entry` computed from the same arguments.
    unsafe {
        writer.bytes(&header.access.to_ne_bytes());
        writer.bytes(&[kind | deadline | edited]);
        writer.varint(key.len());
        inline_len.into_iter().for_each(|len| writer.varint(len));
        header
            .expire_ms
            .into_iter()
            .for_each(|ms| writer.bytes(&ms.to_ne_bytes()));
        writer.bytes(key);
        match content {
            Content::Inline(bytes) => writer.bytes(bytes),
            Content::Long(long) => {
                writer.bytes(&Box::into_raw(long).expose_provenance().to_ne_bytes())
            }
            Content::Object(object) if is_direct(size) => {
                object_in(block, size).write(object.boxed())
            }
            Content::Object(object) => object_in(block, size).write(object),
        }
    }
    block
}

/// Returns the place of the value in an entry of `size` bytes that does not contain a string: its last 8 bytes, after
/// `size` is rounded up to a multiple of 8.
#[inline]
fn object_in(block: Block, size: usize) -> *mut StoredValue {
    block
        .as_ptr()
        .wrapping_add((size - 1) & !(POINTER_BYTES - 1))
        .cast()
}

/// Frees an entry and the value that it owns.
///
/// # Safety
/// `block` is live, belongs to this slab, and is not borrowed.
pub(super) unsafe fn destroy(slab: &mut Slab, block: Block) {
    // SAFETY: the caller guarantees that `block` is live, belongs to this slab and is not borrowed.
    drop(unsafe { free_keeping_value(slab, block) });
}

/// Frees an entry and returns the long string or object that it owns.
///
/// # Safety
/// `block` is live, belongs to this slab, and is not borrowed.
pub(super) unsafe fn free_keeping_value(slab: &mut Slab, block: Block) -> Option<Content<'static>> {
    // SAFETY: the block is live. Its flags name the type of the value, and the pointer of a long string came from `Box::into_raw`.
    // The value or its pointer is freed with the block, so it is not used again.
    unsafe {
        let view = EntryRef::new(block);
        let layout = view.layout();
        let owned = match layout.kind {
            KIND_LONG => Some(Content::Long(Box::from_raw(view.pointer(&layout)))),
            KIND_OBJECT => Some(Content::Object(object_in(block, layout.size).read())),
            _ => None,
        };
        slab.release(block, layout.allocated());
        owned
    }
}

/// Moves an entry to another block of the same size. Values outside the entry stay where they are.
///
/// # Safety
/// `block` is live, belongs to this slab, and is not borrowed.
pub(super) unsafe fn relocate(slab: &mut Slab, block: Block) -> Block {
    // SAFETY: the block is live. The new block has the same size and does not overlap the old one.
    unsafe {
        let size = EntryRef::new(block).layout().allocated();
        let new = slab.allocate(size);
        new.copy_from_nonoverlapping(block, size);
        slab.release(block, size);
        new
    }
}

/// Writes the parts of an entry to its block, one after the other. The field is the address at which the next part
/// starts.
struct Writer(NonNull<u8>);

impl Writer {
    /// Writes `bytes` as the next part of the entry.
    ///
    /// # Safety
    /// The block has room for `bytes`.
    unsafe fn bytes(&mut self, bytes: &[u8]) {
        // SAFETY: the caller guarantees that the block has room for `bytes`, which are never in the same block.
        unsafe {
            self.0
                .copy_from_nonoverlapping(NonNull::from(bytes).cast(), bytes.len());
            self.0 = self.0.add(bytes.len());
        }
    }

    /// Writes `value` as a variable-length integer.
    ///
    /// # Safety
    /// The block has room for the encoded `value`.
    unsafe fn varint(&mut self, mut value: usize) {
        while value >= 0x80 {
            // SAFETY: the caller guarantees that the block has room for the encoded `value`.
            unsafe { self.bytes(&[value as u8 | 0x80]) };
            value >>= 7;
        }
        // SAFETY: the caller guarantees that the block has room for the encoded `value`.
        unsafe { self.bytes(&[value as u8]) };
    }
}

/// The offsets and lengths of the parts of an entry, decoded from its header.
struct Layout {
    kind: u8,
    key_at: usize,
    key_len: usize,
    /// The length in bytes of a value that is stored in the entry, or of the pointer that the entry stores instead.
    value_len: usize,
    /// The size of all parts of the entry in bytes.
    size: usize,
}

impl Layout {
    fn value_at(&self) -> usize {
        self.key_at + self.key_len
    }

    /// Returns the size with which the block was allocated. It includes the bytes that align a [`StoredValue`].
    #[inline]
    fn allocated(&self) -> usize {
        match self.kind {
            KIND_OBJECT => self.size.next_multiple_of(POINTER_BYTES),
            _ => self.size,
        }
    }
}

/// A shared reference to an entry whose memory has not been freed.
#[derive(Clone, Copy)]
pub(super) struct EntryRef<'a> {
    block: Block,
    lifetime: PhantomData<&'a [u8]>,
}

/// A reference to the value of an entry.
pub(super) enum ValueRef<'a> {
    /// A string. A long string is stored outside the entry.
    String(&'a [u8]),
    /// A value that is not a string, for example a list.
    Object(&'a types::Value),
}

impl<'a> EntryRef<'a> {
    /// Creates a reference to the entry in `block`.
    ///
    /// # Safety
    /// `block` is live and stays live for `'a`. During this time nothing but its access metadata is written.
    pub(super) unsafe fn new(block: Block) -> Self {
        Self {
            block,
            lifetime: PhantomData,
        }
    }

    /// Returns the 32 bits that the eviction policy stores with the key, for example the time of the last access.
    #[inline]
    pub(super) fn access(self) -> u32 {
        // SAFETY: the block of an entry is aligned to 8 bytes and starts with the access metadata.
        unsafe { self.block.cast::<u32>().read() }
    }

    /// Returns whether the value was changed in place, for example by APPEND.
    pub(super) fn edited(self) -> bool {
        self.flags() & WAS_EDITED != 0
    }

    /// Returns the expiration time of the key in Unix milliseconds, or `None` if it never expires.
    #[inline]
    pub(super) fn expire_ms(self) -> Option<i64> {
        let has_deadline = self.flags() & HAS_DEADLINE != 0;
        has_deadline.then(|| {
            let deadline_at = self.layout().key_at - DEADLINE_BYTES;
            // SAFETY: the key has a TTL, so its expiration time is stored directly before the key.
            unsafe { self.block.add(deadline_at).cast::<i64>().read_unaligned() }
        })
    }

    #[inline(always)]
    pub(super) fn key(self) -> &'a [u8] {
        let layout = self.layout();
        // SAFETY: the header of the entry contains the offset and the length of the key.
        unsafe {
            std::slice::from_raw_parts(self.block.add(layout.key_at).as_ptr(), layout.key_len)
        }
    }

    #[inline(always)]
    pub(super) fn value_ref(self) -> ValueRef<'a> {
        let layout = self.layout();
        // SAFETY: the header contains the storage, the offset and the length of the value. A value outside the entry lives as
        // long as the entry. The invariants of this file cover the padding of a `StoredValue`.
        unsafe {
            match layout.kind {
                KIND_INLINE => ValueRef::String(std::slice::from_raw_parts(
                    self.block.add(layout.value_at()).as_ptr(),
                    layout.value_len,
                )),
                KIND_LONG => ValueRef::String(&*self.pointer::<Vec<u8>>(&layout)),
                _ => ValueRef::Object(StoredValue::view(object_in(self.block, layout.size))),
            }
        }
    }

    /// Returns the value unless it is a string.
    #[inline(always)]
    pub(super) fn object(self) -> Option<&'a types::Value> {
        // SAFETY: the value lives as long as the entry. The invariants of this file cover its padding.
        self.stored()
            .map(|stored| unsafe { StoredValue::view(stored) })
    }

    /// Returns the address of the value unless it is a string.
    #[inline(always)]
    fn stored(self) -> Option<*mut StoredValue> {
        let flags = self.flags();
        // SAFETY: `create` has written the length of the key directly after the flags of the entry.
        let (key_len, at) =
            (flags & KIND_MASK == KIND_OBJECT).then(|| unsafe { self.varint(LENGTHS_AT) })?;
        let deadline = usize::from(flags & HAS_DEADLINE != 0) * DEADLINE_BYTES;
        Some(object_in(
            self.block,
            at + deadline + key_len + POINTER_BYTES,
        ))
    }

    /// Returns the memory in bytes that the entry and its value use, including the rounding of the allocators.
    pub(super) fn bytes(self) -> usize {
        let layout = self.layout();
        block_bytes(layout.allocated()) + self.outside_bytes()
    }

    /// Returns the memory in bytes that the value uses outside the entry, which is 0 for a short string.
    #[inline]
    pub(super) fn outside_bytes(self) -> usize {
        // SAFETY: the flags of the entry name the type of its value, which lives as long as the entry.
        unsafe {
            match self.stored() {
                Some(stored) => (*stored).memory_bytes(),
                None if self.flags() & KIND_MASK == KIND_INLINE => 0,
                None => long_bytes((*self.pointer::<Vec<u8>>(&self.layout())).capacity()),
            }
        }
    }

    /// Returns whether the value is a long string, which is stored outside the entry.
    pub(super) fn is_long(self) -> bool {
        self.layout().kind == KIND_LONG
    }

    /// Returns whether the value is not a string but, for example, a list.
    pub(super) fn is_object(self) -> bool {
        self.layout().kind == KIND_OBJECT
    }

    /// Returns whether the entry must be freed individually, because it owns a value on the heap or was allocated outside the
    /// slab.
    pub(super) fn owns_outside_memory(self) -> bool {
        let layout = self.layout();
        layout.kind != KIND_INLINE || is_direct(layout.size)
    }

    #[inline]
    fn flags(self) -> u8 {
        // SAFETY: every entry stores its flags directly after the access metadata.
        unsafe { self.block.add(ACCESS_BYTES).read() }
    }

    /// Decodes the header of the entry.
    #[inline(always)]
    fn layout(self) -> Layout {
        let flags = self.flags();
        let kind = flags & KIND_MASK;
        // SAFETY: `create` has written the length of the key directly after the flags of the entry.
        let (key_len, mut at) = unsafe { self.varint(LENGTHS_AT) };
        let mut value_len = POINTER_BYTES;
        if kind == KIND_INLINE {
            // SAFETY: `create` has written the length of an inline value directly after the length of the key.
            (value_len, at) = unsafe { self.varint(at) };
        }
        let key_at = if flags & HAS_DEADLINE == 0 {
            at
        } else {
            at + DEADLINE_BYTES
        };
        Layout {
            kind,
            key_at,
            key_len,
            value_len,
            size: key_at + key_len + value_len,
        }
    }

    /// Decodes the variable-length integer at offset `at` of the entry. Returns the integer and the offset after it.
    ///
    /// # Safety
    /// There is a varint at offset `at` of the entry.
    #[inline]
    unsafe fn varint(self, at: usize) -> (usize, usize) {
        // SAFETY: the caller guarantees that there is a varint at offset `at`.
        let first = unsafe { self.block.add(at).read() };
        if first < 0x80 {
            return (usize::from(first), at + 1);
        }
        let (mut value, mut next, mut shift) = (usize::from(first & 0x7f), at + 1, 7);
        loop {
            // SAFETY: the high bit of the previous byte says that another byte of the integer follows.
            let byte = unsafe { self.block.add(next).read() };
            value |= usize::from(byte & 0x7f) << shift;
            (next, shift) = (next + 1, shift + 7);
            if byte < 0x80 {
                return (value, next);
            }
        }
    }

    /// Returns the pointer that the entry stores if its value is a long string.
    ///
    /// # Safety
    /// The flags of the entry say that its value is a `T` on the heap.
    unsafe fn pointer<T>(self, layout: &Layout) -> *mut T {
        // SAFETY: the caller guarantees that the entry owns a `T`, so `create` has written a pointer to it here and exposed its
        // provenance.
        let address = unsafe {
            self.block
                .add(layout.value_at())
                .cast::<usize>()
                .read_unaligned()
        };
        std::ptr::with_exposed_provenance_mut(address)
    }
}

/// A mutable reference to an entry, through which its value and expiration time can be changed in place.
pub(super) struct EntryMut<'a>(EntryRef<'a>);

impl<'a> EntryMut<'a> {
    /// Returns the 32 bits that the eviction policy stores with the key, for example the time of the last access.
    #[inline]
    pub(super) fn access(&self) -> u32 {
        self.0.access()
    }

    #[inline]
    pub(super) fn into_ref(self) -> EntryRef<'a> {
        self.0
    }

    /// Creates a mutable reference to the entry in `block`.
    ///
    /// # Safety
    /// `block` is live and stays live for `'a`. During this time nothing else reads or writes it.
    pub(super) unsafe fn new(block: Block) -> Self {
        // SAFETY: the caller guarantees that `block` is live for `'a` and that nothing else uses it.
        Self(unsafe { EntryRef::new(block) })
    }

    /// Returns the expiration time of the key in Unix milliseconds, or `None` if it never expires.
    #[inline]
    pub(super) fn expire_ms(&self) -> Option<i64> {
        self.0.expire_ms()
    }

    /// Returns the memory in bytes that the value uses outside the entry, which is 0 for a short string.
    #[inline]
    pub(super) fn outside_bytes(&self) -> usize {
        self.0.outside_bytes()
    }

    /// Sets the 32 bits that the eviction policy stores with the key, for example the time of the last access.
    #[inline]
    pub(super) fn set_access(&mut self, word: u32) {
        // SAFETY: the block of an entry is aligned to 8 bytes and starts with the access metadata.
        unsafe { self.0.block.cast::<u32>().write(word) }
    }

    /// Changes the expiration time if the key already has one. Returns false if the key has none.
    pub(super) fn set_expire_ms(&mut self, expire_ms: i64) -> bool {
        let has_deadline = self.0.flags() & HAS_DEADLINE != 0;
        if has_deadline {
            let layout = self.0.layout();
            // SAFETY: the key has a TTL, so its expiration time is stored directly before the key.
            unsafe {
                self.0
                    .block
                    .add(layout.key_at - DEADLINE_BYTES)
                    .cast::<i64>()
                    .write_unaligned(expire_ms)
            }
        }
        has_deadline
    }

    /// Replaces a short string by another one, and sets the expiration time and the edited flag to those of `header`.
    /// Changes nothing and returns false if the entry would need another block or its parts other offsets.
    #[inline(always)]
    pub(super) fn overwrite(&mut self, header: Header, value: &[u8]) -> bool {
        if self.0.expire_ms().is_some() != header.expire_ms.is_some() {
            return false;
        }
        let Some(place) = self.resize_inline(value.len(), header.edited) else {
            return false;
        };
        place.copy_from_slice(value);
        header
            .expire_ms
            .into_iter()
            .for_each(|at| _ = self.set_expire_ms(at));
        true
    }

    /// Changes the length of a short string to `len` and returns its bytes. New bytes are 0. Returns `None` if the
    /// value is not a short string or the change is not possible within the block of the entry.
    #[inline(always)]
    pub(super) fn resize_inline(&mut self, len: usize, edited: bool) -> Option<&mut [u8]> {
        let layout = self.0.layout();
        let size = (layout.size - layout.value_len).checked_add(len)?;
        let is_same_block = || {
            !is_direct(size)
                && !is_direct(layout.size)
                && block_bytes(size) == block_bytes(layout.size)
        };
        let is_resized = len != layout.value_len;
        let fits = layout.kind == KIND_INLINE
            && (!is_resized
                || len <= INLINE_LEN_MAX
                    && varint_len(len) == varint_len(layout.value_len)
                    && is_same_block());
        if !fits {
            return None;
        }
        let flags = self.0.flags() & !WAS_EDITED | if edited { WAS_EDITED } else { 0 };
        // SAFETY: the new size belongs to the same size class, so the block is large enough. The encoded length has as many bytes
        // as before.
        unsafe {
            self.0.block.add(ACCESS_BYTES).write(flags);
            if is_resized {
                Writer(self.0.block.add(LENGTHS_AT + varint_len(layout.key_len))).varint(len);
            }
            let value = self.0.block.add(layout.value_at());
            if len > layout.value_len {
                value
                    .add(layout.value_len)
                    .write_bytes(0, len - layout.value_len);
            }
            Some(std::slice::from_raw_parts_mut(value.as_ptr(), len))
        }
    }

    /// Changes the length of a long string to `len`, marks the string as edited and returns its bytes. New bytes are 0.
    /// Returns `None` if the value is not a long string.
    pub(super) fn edit_long(&mut self, len: usize) -> Option<&mut [u8]> {
        let layout = self.0.layout();
        if layout.kind != KIND_LONG {
            return None;
        }
        // SAFETY: the flags of the entry say that it owns a long string, and this is the only reference to the entry.
        let long = unsafe {
            self.0
                .block
                .add(ACCESS_BYTES)
                .write(self.0.flags() | WAS_EDITED);
            &mut *self.0.pointer::<Vec<u8>>(&layout)
        };
        let capacity = grown_capacity(long.capacity(), len);
        long.reserve_exact(capacity.saturating_sub(long.len()));
        long.resize(len, 0);
        Some(long)
    }

    /// Returns a mutable reference to the value, for example a list, or `None` if the value is a string.
    #[inline]
    pub(super) fn edit_object(&mut self) -> Option<&mut StoredValue> {
        // SAFETY: the value lives as long as the entry, and this is the only reference to the entry.
        self.0.stored().map(|stored| unsafe { &mut *stored })
    }
}

#[cfg(test)]
mod tests {
    use eviction::alloc_size::memory_of_string;

    use super::*;

    fn round_trip(slab: &mut Slab, key: &[u8], value: &[u8], expire_ms: Option<i64>) {
        let header = Header {
            access: 77,
            expire_ms,
            edited: false,
        };
        let block = create(slab, key, header, Content::string(value));
        // SAFETY: the entry is live until it is destroyed below.
        let entry = unsafe { EntryRef::new(block) };
        assert_eq!(
            (entry.key(), entry.access(), entry.expire_ms()),
            (key, 77, expire_ms)
        );
        assert!(matches!(entry.value_ref(), ValueRef::String(bytes) if bytes == value));
        assert_eq!(
            entry.bytes() as u64,
            memory_of_string(key.len(), value.len(), expire_ms.is_some())
        );
        assert_eq!(entry.bytes() - entry.outside_bytes(), slab.live_bytes());
        // SAFETY: the entry is live and no longer borrowed.
        unsafe { destroy(slab, block) };
        assert_eq!(slab.live_bytes(), 0);
    }

    /// Miri would take minutes, and the other tests reach the same code.
    #[test]
    #[cfg_attr(miri, ignore)]
    fn the_formula_of_the_simulator_gives_the_memory_of_real_entries() {
        let (mut slab, bytes) = (Slab::new(), [7; 20_000]);
        for key_len in [0, 10, 127, 128, 300, 16_384] {
            for value_len in (0..4300).chain([20_000]) {
                for expire_ms in [None, Some(1)] {
                    round_trip(&mut slab, &bytes[..key_len], &bytes[..value_len], expire_ms);
                }
            }
        }
    }

    #[test]
    fn entries_of_every_size_are_read_as_written() {
        let mut slab = Slab::new();
        let lens = [0, 1, 10, 127, 128, 3999, 4000, 4001, 16_383, 16_384, 70_000];
        for key_len in lens {
            for value_len in lens {
                let (key, value) = (vec![b'k'; key_len], vec![b'v'; value_len]);
                round_trip(&mut slab, &key, &value, None);
                round_trip(&mut slab, &key, &value, Some(i64::MIN + 5));
            }
        }
    }

    #[test]
    fn a_typical_short_entry_takes_32_bytes() {
        assert_eq!(
            memory_of_string(b"key-123456".len(), b"value-123456".len(), false),
            32
        );
        assert_eq!(
            memory_of_string(b"key-1234567".len(), b"value-1234567".len(), false),
            32
        );
        assert_eq!(
            memory_of_string(b"key-123456".len(), b"value-123456".len(), true),
            40
        );
    }

    #[test]
    fn a_value_changes_in_place_only_within_its_block() {
        let mut slab = Slab::new();
        let header = Header {
            access: 1,
            expire_ms: Some(9),
            edited: false,
        };
        let block = create(&mut slab, b"key", header, Content::Inline(b"abc"));
        // SAFETY: the block stays live, and only one reference to it is used at a time.
        unsafe {
            EntryMut::new(block).resize_inline(5, true).unwrap()[3..].copy_from_slice(b"de");
            assert!(EntryMut::new(block).resize_inline(100, true).is_none());
            assert!(EntryMut::new(block).set_expire_ms(10));
            EntryMut::new(block).set_access(2);
            let entry = EntryRef::new(block);
            assert!(matches!(entry.value_ref(), ValueRef::String(b"abcde")));
            assert_eq!(
                (
                    entry.key(),
                    entry.expire_ms(),
                    entry.access(),
                    entry.edited()
                ),
                (&b"key"[..], Some(10), 2, true)
            );
            destroy(&mut slab, block);
        }
    }

    #[test]
    fn dissolving_returns_the_value_of_the_entry() {
        let mut slab = Slab::new();
        let value = types::Value::List(types::List::default());
        let block = create(
            &mut slab,
            b"key",
            Header::default(),
            Content::Object(value.into()),
        );
        // SAFETY: `create` has just returned the block, so it is live, and nothing borrows it.
        let owned = unsafe { free_keeping_value(&mut slab, block) };
        assert!(matches!(owned, Some(Content::Object(_))));
        assert_eq!(slab.live_bytes(), 0);
    }
}
