//! The slab allocator for entries. Its size classes are only 8 bytes apart up to 1 KiB, so that little memory is
//! wasted.
//!
//! ```text
//! span    1 MiB from the operating system, aligned to 64 KiB: 16 chunks
//! chunk   64 KiB with blocks of one size class; the header is somewhere in the first 4 KiB; unused blocks form a linked list
//! class   8, 16 .. 1024, then 1088, 1152 .. 4160 bytes; each class has a list of its chunks with unused blocks
//! ```
//!
//! Larger blocks come from the global allocator. A chunk without live blocks can be used for another class. A span without live
//! blocks is returned to the operating system, except for the last one.
//!
//! Spans use pages of 4 KiB, not huge pages. Huge pages would cause fewer TLB misses, but the first access to each one takes so
//! long that it would delay a command.
//!
//! After values change their sizes or many keys are deleted, a class can have many chunks with few live blocks. The owner of the
//! blocks then moves [the blocks of sparse chunks](Slab::blocks_to_move) to other chunks, and the allocator [returns the
//! pages](Slab::discard_idle) of unused chunks to the operating system.
//!
//! Invariants:
//! - Every allocated block is in exactly one chunk of its class, and in no list of unused blocks until it is released.
//! - A chunk is in the list of its class if and only if it has unused blocks (`live < capacity`) and is not being emptied.
//! - `live_bytes` is the sum of the sizes of all allocated blocks, including the rounding to a size class or by the global
//!   allocator.
//!
//! This file accesses chunks and blocks through raw pointers to the whole span. A pointer that was made from a reference to a
//! header could only access the header.

use std::{
    alloc::{Layout, alloc, dealloc, handle_alloc_error},
    ptr::{self, NonNull},
};

use crate::system::pages;
use eviction::alloc_size::heap_bytes;

const CHUNK_BYTES: usize = 1 << 16;
const CHUNKS_PER_SPAN: usize = 16;
const SPAN_BYTES: usize = CHUNK_BYTES * CHUNKS_PER_SPAN;
const FINE_STEP: usize = 8;
const FINE_MAX: usize = 1024;
const FINE_CLASSES: usize = FINE_MAX / FINE_STEP;
const COARSE_STEP: usize = 64;
const COARSE_CLASSES: usize = 49;
const CLASSES: usize = FINE_CLASSES + COARSE_CLASSES;

/// Size in bytes of the largest block that is allocated from a chunk. Larger blocks come from the global allocator.
const CLASS_BYTES_MAX: usize = FINE_MAX + COARSE_CLASSES * COARSE_STEP;

/// Every block in a chunk is followed by at least this many bytes of the same chunk.
pub(super) const READABLE_AFTER_BYTES: usize = 128;

/// Maximum number of blocks in a chunk.
const BLOCKS_MAX: usize = CHUNK_BYTES / FINE_STEP;

/// The headers of chunks are at different multiples of 64 bytes in their chunks. If all were at the same offset, they
/// would compete for the same cache sets.
const HEADER_BYTES: usize = 64;
const HEADER_PLACES: usize = 64;

const _: () = assert!(size_of::<Chunk>() <= HEADER_BYTES);

/// Unused memory in used chunks is tolerated up to an eighth of the live blocks plus 1 MiB. Moving blocks to recover less is not
/// worth the time.
const WASTE_PARTS: usize = 8;
const WASTE_BYTES: usize = 1 << 20;

/// A chunk is worth emptying if at most three quarters of its blocks are live.
const SPARSE_FOURTHS: u32 = 3;

/// Limits of one search for blocks to move: the number of chunks that are checked, and the number of chunks in the list
/// of a class whose unused blocks are counted.
const CHECKS_MAX: usize = 256;
const LISTED_MAX: usize = 16;

/// Unused chunks that keep their pages for later allocations: 8 plus one for every 32 used chunks.
const IDLE_CHUNKS: usize = 8;
const IDLE_PARTS: usize = 32;

/// The headers of fewer chunks stay in the processor's cache, so that a spare block would gain nothing.
const SPARE_CHUNKS_MIN: usize = 32;

/// Returns the memory in bytes that a block of `size` bytes uses, including the rounding to a size class or by the
/// global allocator.
pub(super) fn block_bytes(size: usize) -> usize {
    if is_direct(size) {
        heap_bytes(size)
    } else {
        class_bytes(class_of(size))
    }
}

/// Returns whether a block of `size` bytes comes from the global allocator. Such a block must be released individually.
pub(super) fn is_direct(size: usize) -> bool {
    size > CLASS_BYTES_MAX
}

fn class_of(size: usize) -> usize {
    if size <= FINE_MAX {
        size.saturating_sub(1) / FINE_STEP
    } else {
        FINE_CLASSES + (size - FINE_MAX - 1) / COARSE_STEP
    }
}

fn class_bytes(class: usize) -> usize {
    if class < FINE_CLASSES {
        (class + 1) * FINE_STEP
    } else {
        FINE_MAX + (class - FINE_CLASSES + 1) * COARSE_STEP
    }
}

/// The header of a chunk, which is 64 KiB of blocks of one size class.
struct Chunk {
    /// The first block in the list of the chunk's released blocks. Each released block contains the address of the next
    /// one.
    free: *mut *mut u8,
    next: *mut Chunk,
    previous: *mut Chunk,
    span: u32,
    /// Number of blocks in the chunk that are allocated now.
    live: u32,
    /// Number of blocks in the chunk that were ever allocated. The blocks after them have never been used and are not
    /// in the list of released blocks.
    touched: u32,
    capacity: u32,
    class: u32,
}

/// A span: 1 MiB of memory from the operating system, divided into 16 chunks.
struct Span {
    base: NonNull<u8>,
    /// One bit for each chunk of the span. It is set if the chunk is used.
    used: u16,
    /// One bit for each chunk of the span. It is set if the chunk is unused and its pages were not returned to the
    /// operating system.
    idle: u16,
}

impl Span {
    /// Returns the index of an unused chunk of the span, if possible of one whose pages were not returned to the
    /// operating system.
    fn free_index(&self) -> usize {
        let free = if self.idle == 0 {
            !self.used
        } else {
            self.idle
        };
        free.trailing_zeros() as usize
    }

    /// Returns the address of the chunk at `index` in the span.
    ///
    /// # Safety
    /// `index` is less than [`CHUNKS_PER_SPAN`].
    unsafe fn chunk(&self, index: usize) -> NonNull<u8> {
        // SAFETY: the caller guarantees that the chunk is within the span.
        unsafe { self.base.add(index * CHUNK_BYTES) }
    }
}

/// The slab allocator for entries. See the [module documentation](self).
pub(super) struct Slab {
    /// For each size class, the first chunk in the list of chunks with unused blocks.
    available: Box<[*mut Chunk; CLASSES]>,
    /// The spans of the allocator. `None` replaces a span that was returned to the operating system.
    spans: Vec<Option<Span>>,
    /// Indexes of the spans that have an unused chunk.
    open: Vec<u32>,
    /// Indexes of the elements of `spans` that are `None`.
    vacant: Vec<u32>,
    live_bytes: usize,
    /// The part of `live_bytes` that was allocated from the global allocator.
    direct_bytes: usize,
    used_chunks: usize,
    idle_chunks: usize,
    /// The chunk whose blocks are being moved to other chunks, or null. This chunk is not in the list of its size
    /// class.
    emptied: *mut Chunk,
    /// The next chunk that the search for sparse chunks will check, as the index of its span and its index in the span.
    /// `None` if no search is active.
    cursor: Option<(u32, u32)>,
    /// The block that was released last, which its chunk still counts as live. A full cache releases a block for each one that it
    /// allocates, and reusing this one saves a cache miss on the header of its chunk. There is none during a search for sparse
    /// chunks, which would take it for an entry.
    spare: Option<NonNull<u8>>,
    spare_class: u32,
    /// The unused memory in bytes that was left after the last search for sparse chunks. A new search starts only after
    /// the unused memory has grown.
    accepted_waste: usize,
}

// SAFETY: the slab owns all memory that its pointers refer to, and shares none of it.
unsafe impl Send for Slab {}

impl Slab {
    /// Creates a slab allocator without blocks.
    pub(super) fn new() -> Self {
        let available = Box::new([ptr::null_mut(); CLASSES]);
        Self {
            available,
            spans: Vec::new(),
            open: Vec::new(),
            vacant: Vec::new(),
            live_bytes: 0,
            direct_bytes: 0,
            used_chunks: 0,
            idle_chunks: 0,
            emptied: ptr::null_mut(),
            cursor: None,
            spare: None,
            spare_class: 0,
            accepted_waste: 0,
        }
    }

    /// The heap memory in bytes that a slab allocator without blocks uses.
    pub(super) const FIXED_BYTES: usize = heap_bytes(CLASSES * size_of::<*mut Chunk>());

    /// Returns the memory in bytes of all allocated blocks, including the rounding to size classes or by the global
    /// allocator.
    pub(super) fn live_bytes(&self) -> usize {
        self.live_bytes
    }

    /// Allocates a block of at least `size` bytes, aligned to 8 bytes, with undefined contents. The address fits into 48 bits.
    pub(super) fn allocate(&mut self, size: usize) -> NonNull<u8> {
        self.live_bytes += block_bytes(size);
        if is_direct(size) {
            self.direct_bytes += block_bytes(size);
            return allocate_global(direct_layout(size));
        }
        let class = class_of(size);
        if let Some(block) = self.spare.take_if(|_| self.spare_class as usize == class) {
            return block;
        }
        let mut chunk = self.available[class];
        if chunk.is_null() {
            chunk = self.open_chunk(class);
        }
        // SAFETY: every chunk in the list of a size class is in use and has unused blocks.
        let (block, full) = unsafe { take_block(chunk) };
        if full {
            // SAFETY: the chunk is in use, and it is the first in the list of its size class.
            unsafe { self.unlink(chunk) };
        }
        block
    }

    /// Releases a block, so that its memory can be allocated again.
    ///
    /// # Safety
    /// `block` came from [`Slab::allocate`] of this slab with the same `size`, and was not released since.
    pub(super) unsafe fn release(&mut self, block: NonNull<u8>, size: usize) {
        self.live_bytes -= block_bytes(size);
        if is_direct(size) {
            self.direct_bytes -= block_bytes(size);
            // SAFETY: the global allocator has allocated the block with the same layout.
            return unsafe { dealloc(block.as_ptr(), direct_layout(size)) };
        }
        self.release_spare();
        (self.spare, self.spare_class) = (Some(block), class_of(size) as u32);
        if self.used_chunks < SPARE_CHUNKS_MIN || self.cursor.is_some() {
            self.release_spare();
        }
    }

    /// Returns the spare block to its chunk.
    #[inline]
    fn release_spare(&mut self) {
        let Some(block) = self.spare.take() else {
            return;
        };
        let chunk = chunk_of(block);
        // SAFETY: the block is in a chunk of this slab, so the header of the chunk is live. Nothing else refers to the block.
        unsafe {
            let was_full = (*chunk).live == (*chunk).capacity;
            let link = block.as_ptr().cast::<*mut u8>();
            link.write((*chunk).free.cast());
            (*chunk).free = link;
            (*chunk).live -= 1;
            if was_full {
                self.link(chunk);
            }
            if (*chunk).live == 0 {
                if chunk == self.emptied {
                    self.emptied = ptr::null_mut();
                } else {
                    self.unlink(chunk);
                }
                self.close_chunk(chunk);
            }
        }
    }

    /// Adds a chunk with unused blocks to the front of the list of its class.
    ///
    /// # Safety
    /// `chunk` is the header of a chunk that is in use and in no list.
    unsafe fn link(&mut self, chunk: *mut Chunk) {
        // SAFETY: `chunk` and the first chunk of the list are headers of chunks that are in use.
        unsafe {
            let head = &mut self.available[(*chunk).class as usize];
            (*chunk).previous = ptr::null_mut();
            (*chunk).next = *head;
            if !head.is_null() {
                (**head).previous = chunk;
            }
            *head = chunk;
        }
    }

    /// Removes a chunk from the list of its class.
    ///
    /// # Safety
    /// `chunk` is the header of a chunk that is in use and in the list of its class.
    unsafe fn unlink(&mut self, chunk: *mut Chunk) {
        // SAFETY: `chunk` and its neighbours in the list are headers of chunks that are in use.
        unsafe {
            let (previous, next) = ((*chunk).previous, (*chunk).next);
            if previous.is_null() {
                self.available[(*chunk).class as usize] = next;
            } else {
                (*previous).next = next;
            }
            if !next.is_null() {
                (*next).previous = previous;
            }
        }
    }

    /// Starts to use an unused chunk for a size class and adds it to the list of the class.
    fn open_chunk(&mut self, class: usize) -> *mut Chunk {
        let (number, base) = self.free_chunk();
        let chunk = header_of(base.as_ptr());
        let header = Chunk {
            free: ptr::null_mut(),
            next: ptr::null_mut(),
            previous: ptr::null_mut(),
            span: number,
            live: 0,
            touched: 0,
            capacity: capacity(base.as_ptr(), class_bytes(class)) as u32,
            class: class as u32,
        };
        // SAFETY: the chunk is unused and belongs to this slab. The header is inside the chunk and aligned. After the write it is
        // a live header in no list.
        unsafe {
            chunk.write(header);
            self.link(chunk);
        }
        chunk
    }

    /// Returns an unused chunk and the index of its span, and marks the chunk as used.
    fn free_chunk(&mut self) -> (u32, NonNull<u8>) {
        loop {
            let number = self
                .open
                .last()
                .copied()
                .unwrap_or_else(|| self.open_span());
            let Some(span) = self.spans.get_mut(number as usize).and_then(Option::as_mut) else {
                self.open.pop();
                continue;
            };
            let index = span.free_index();
            span.used |= 1 << index;
            self.used_chunks += 1;
            self.idle_chunks -= usize::from(span.idle >> index & 1);
            span.idle &= !(1 << index);
            // SAFETY: the spans in `open` have an unused chunk, so the index is valid.
            let chunk = unsafe { span.chunk(index) };
            if span.used == u16::MAX {
                self.open.pop();
            }
            return (number, chunk);
        }
    }

    fn open_span(&mut self) -> u32 {
        let span = Span {
            base: pages::map(span_layout()),
            used: 0,
            idle: 0,
        };
        let number = self.vacant.pop().unwrap_or_else(|| {
            self.spans.push(None);
            (self.spans.len() - 1) as u32
        });
        self.spans[number as usize] = Some(span);
        self.open.push(number);
        number
    }

    /// Marks a chunk without live blocks as unused. Returns its span to the operating system if all chunks of the span are unused
    /// and another span has unused chunks.
    ///
    /// # Safety
    /// `chunk` is a header of this slab without live blocks, and in no list.
    unsafe fn close_chunk(&mut self, chunk: *mut Chunk) {
        // SAFETY: the caller guarantees that the header is live.
        let number = unsafe { (*chunk).span };
        let Some(Some(span)) = self.spans.get_mut(number as usize) else {
            return;
        };
        if span.used == u16::MAX {
            self.open.push(number);
        }
        let bit = 1 << ((chunk.addr() - span.base.addr().get()) / CHUNK_BYTES);
        span.used &= !bit;
        span.idle |= bit;
        self.used_chunks -= 1;
        self.idle_chunks += 1;
        if span.used == 0 && self.open.len() > 1 {
            let base = span.base;
            self.idle_chunks -= span.idle.count_ones() as usize;
            self.spans[number as usize] = None;
            self.open.retain(|&open| open != number);
            self.vacant.push(number);
            // SAFETY: the span was mapped with the same layout, and none of its chunks is used.
            unsafe { pages::unmap(base, span_layout()) };
        }
    }
}

/// Methods that release memory after many blocks were released.
impl Slab {
    /// Returns how many bytes of the used chunks are not allocated.
    fn waste(&self) -> usize {
        let chunk_bytes = self.used_chunks * CHUNK_BYTES;
        chunk_bytes.saturating_sub(self.live_bytes - self.direct_bytes)
    }

    /// Returns whether moving blocks together would free enough memory to be worth the time.
    pub(super) fn is_wasteful(&mut self) -> bool {
        self.release_spare();
        let waste = self.waste();
        let tolerated = (self.live_bytes - self.direct_bytes) / WASTE_PARTS + WASTE_BYTES;
        if self.cursor.is_none() {
            self.accepted_waste = self.accepted_waste.min(waste);
            let is_more = waste > self.accepted_waste + self.accepted_waste / WASTE_PARTS;
            self.cursor = (waste > tolerated && is_more).then_some((0, 0));
        } else if waste <= tolerated {
            self.end_pass();
        }
        self.cursor.is_some()
    }

    /// Returns whether more unused chunks keep their pages than are useful for later allocations.
    pub(super) fn is_idle(&self) -> bool {
        self.idle_chunks > IDLE_CHUNKS + self.used_chunks / IDLE_PARTS
    }

    /// Returns up to `count` live blocks of a sparse chunk that fit into other chunks of the same class. The caller should move
    /// them there. The chunk is not used for allocations until all its blocks have been moved. Returns `None` if a limited search
    /// found no such chunk.
    pub(super) fn blocks_to_move(&mut self, count: usize) -> Option<Vec<NonNull<u8>>> {
        for _ in 0..CHECKS_MAX {
            if self.emptied.is_null() {
                let chunk = self.next_chunk()?;
                // SAFETY: the chunk is used, so its header is live.
                unsafe { self.begin_emptying(chunk) };
                continue;
            }
            // SAFETY: a chunk that is being emptied has live blocks, and the headers in a list are live.
            let room = unsafe { self.unused_blocks_in((*self.emptied).class as usize) };
            if room > 0 {
                // SAFETY: the chunk that is being emptied has live blocks, so its header is live.
                return Some(unsafe { live_blocks(self.emptied, count.min(room)) });
            }
            self.end_emptying();
        }
        None
    }

    /// Returns the next used chunk that the search for sparse chunks has not checked yet.
    fn next_chunk(&mut self) -> Option<*mut Chunk> {
        while let Some((number, index)) = self.cursor {
            let Some(span) = self.spans.get(number as usize) else {
                self.end_pass();
                return None;
            };
            let is_last = index as usize + 1 == CHUNKS_PER_SPAN || span.is_none();
            self.cursor = Some(if is_last {
                (number + 1, 0)
            } else {
                (number, index + 1)
            });
            if let Some(span) = span
                && span.used >> index & 1 == 1
            {
                // SAFETY: `index` is less than the number of chunks in a span.
                return Some(header_of(unsafe { span.chunk(index as usize) }.as_ptr()));
            }
        }
        None
    }

    /// Removes a chunk from the list of its size class, so that its blocks can be moved to other chunks. Does this only
    /// if the chunk is sparse and the class has other chunks with unused blocks.
    ///
    /// # Safety
    /// `chunk` is the header of a chunk that this slab uses, and no chunk is being emptied.
    unsafe fn begin_emptying(&mut self, chunk: *mut Chunk) {
        // SAFETY: the caller guarantees that the chunk is in use. A chunk with unused blocks is in the list of its size
        // class.
        unsafe {
            let is_sparse = (*chunk).live <= (*chunk).capacity / 4 * SPARSE_FOURTHS;
            let is_alone = (*chunk).next.is_null() && (*chunk).previous.is_null();
            if is_sparse && !is_alone {
                self.unlink(chunk);
                self.emptied = chunk;
            }
        }
    }

    /// Returns how many unused blocks the first chunks in the list of a size class have together.
    ///
    /// # Safety
    /// All chunks in the list of the class are in use. This is an invariant of the slab.
    unsafe fn unused_blocks_in(&self, class: usize) -> usize {
        let (mut chunk, mut room) = (self.available[class], 0);
        for _ in 0..LISTED_MAX {
            if chunk.is_null() {
                break;
            }
            // SAFETY: the caller guarantees that all headers in the list are live.
            unsafe {
                room += ((*chunk).capacity - (*chunk).live) as usize;
                chunk = (*chunk).next;
            }
        }
        room
    }

    /// Stops moving the blocks of a chunk to other chunks, and adds the chunk to the list of its size class again.
    pub(super) fn end_emptying(&mut self) {
        let chunk = std::mem::replace(&mut self.emptied, ptr::null_mut());
        if !chunk.is_null() {
            // SAFETY: the chunk has live blocks, so its header is live. It is in no list and has unused blocks.
            unsafe { self.link(chunk) };
        }
    }

    /// Ends the search for sparse chunks, whose blocks could be moved to other chunks.
    fn end_pass(&mut self) {
        self.end_emptying();
        self.cursor = None;
        self.accepted_waste = self.waste();
    }

    /// Returns the pages of up to `count` unused chunks to the operating system.
    pub(super) fn discard_idle(&mut self, count: usize) {
        let spans = self.spans.iter_mut().flatten();
        let idle = spans.filter(|span| span.idle != 0);
        let mut left = count;
        for span in idle {
            while span.idle != 0 {
                if left == 0 {
                    return;
                }
                let index = span.idle.trailing_zeros() as usize;
                // SAFETY: the chunk is within the span and unused, so nothing refers to its contents.
                unsafe { pages::discard(span.chunk(index), CHUNK_BYTES) };
                span.idle &= span.idle - 1;
                self.idle_chunks -= 1;
                left -= 1;
            }
        }
    }
}

impl Drop for Slab {
    /// Returns all spans to the operating system. The owner must have released the blocks of the global allocator before, as
    /// `Dict` does.
    fn drop(&mut self) {
        for span in self.spans.iter().flatten() {
            // SAFETY: the span was mapped with the same layout, and nothing refers to its blocks any more.
            unsafe { pages::unmap(span.base, span_layout()) };
        }
    }
}

/// Allocates a block from a chunk. Returns the block and whether the chunk is full now.
///
/// # Safety
/// `chunk` is the header of a chunk that is in use and has unused blocks.
unsafe fn take_block(chunk: *mut Chunk) -> (NonNull<u8>, bool) {
    // SAFETY: the caller guarantees that the chunk is in use. Each block in its list of released blocks contains the
    // address of the next one.
    unsafe {
        let block = if (*chunk).free.is_null() {
            (*chunk).touched += 1;
            block_at(chunk, (*chunk).touched as usize - 1)
        } else {
            let block = (*chunk).free;
            (*chunk).free = (*block).cast();
            block.cast()
        };
        (*chunk).live += 1;
        let is_full = (*chunk).live == (*chunk).capacity;
        (NonNull::new_unchecked(block), is_full)
    }
}

/// Returns up to `count` allocated blocks of a chunk.
///
/// # Safety
/// `chunk` is the header of a chunk that is in use.
unsafe fn live_blocks(chunk: *mut Chunk, count: usize) -> Vec<NonNull<u8>> {
    let mut free = [0_u64; BLOCKS_MAX.div_ceil(64)];
    // SAFETY: the caller guarantees that the chunk is in use. Each released block contains the address of the next one,
    // and the first `touched` blocks are within the chunk.
    unsafe {
        let mut next = (*chunk).free;
        while !next.is_null() {
            let index = index_of(chunk, next.addr());
            free[index / 64] |= 1 << (index % 64);
            next = (*next).cast();
        }
        (0..(*chunk).touched as usize)
            .filter(|index| free[index / 64] >> (index % 64) & 1 == 0)
            .take(count)
            .map(|index| NonNull::new_unchecked(block_at(chunk, index)))
            .collect()
    }
}

/// Returns the address of the block at `index` in a chunk. The blocks before the header of the chunk come first, then
/// those after it.
///
/// # Safety
/// `chunk` is the header of a chunk that is in use, the pointer may access the whole chunk, and `index < capacity`.
unsafe fn block_at(chunk: *mut Chunk, index: usize) -> *mut u8 {
    let offset = chunk.addr() % CHUNK_BYTES;
    // SAFETY: the caller guarantees that the header of the chunk is live.
    let size = class_bytes(unsafe { (*chunk).class } as usize);
    let before = offset / size;
    let at = if index < before {
        index * size
    } else {
        offset + HEADER_BYTES + (index - before) * size
    };
    // SAFETY: the capacity of the chunk was computed by the same division, so the block is within the chunk.
    unsafe { chunk.cast::<u8>().sub(offset).add(at) }
}

/// Returns the index in the chunk of the block at `address`. This is the inverse of [`block_at`].
///
/// # Safety
/// `chunk` is the header of a chunk that is in use, and one of its blocks starts at `address`.
unsafe fn index_of(chunk: *mut Chunk, address: usize) -> usize {
    let offset = chunk.addr() % CHUNK_BYTES;
    // SAFETY: the caller guarantees that the header of the chunk is live.
    let size = class_bytes(unsafe { (*chunk).class } as usize);
    let at = address % CHUNK_BYTES;
    if at < offset {
        at / size
    } else {
        offset / size + (at - offset - HEADER_BYTES) / size
    }
}

/// Returns the address of the header of the chunk at `base`.
fn header_of(base: *mut u8) -> *mut Chunk {
    let place = base.addr() / CHUNK_BYTES % HEADER_PLACES;
    base.wrapping_add(place * HEADER_BYTES).cast()
}

fn chunk_of(block: NonNull<u8>) -> *mut Chunk {
    header_of(block.as_ptr().map_addr(|addr| addr & !(CHUNK_BYTES - 1)))
}

/// Returns how many blocks of `size` bytes fit into the chunk at `base`.
fn capacity(base: *mut u8, size: usize) -> usize {
    let offset = header_of(base).addr() % CHUNK_BYTES;
    offset / size + (CHUNK_BYTES - READABLE_AFTER_BYTES - HEADER_BYTES - offset) / size
}

fn span_layout() -> Layout {
    // SAFETY: the alignment is a power of two, and the size is a multiple of it and far below `isize::MAX`.
    unsafe { Layout::from_size_align_unchecked(SPAN_BYTES, CHUNK_BYTES) }
}

fn direct_layout(size: usize) -> Layout {
    // `from_size_align` fails only for sizes above `isize::MAX`, which no slice can have.
    Layout::from_size_align(size, FINE_STEP).unwrap_or(Layout::new::<u64>())
}

fn allocate_global(layout: Layout) -> NonNull<u8> {
    // SAFETY: the size of `layout` is not 0, since only blocks above the largest size class are allocated here.
    let block = NonNull::new(unsafe { alloc(layout) })
        .filter(|block| block.as_ptr().expose_provenance() >> 48 == 0);
    block.unwrap_or_else(|| handle_alloc_error(layout))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;

    #[test]
    fn every_size_fits_its_class_closely() {
        for size in 1..=CLASS_BYTES_MAX {
            let class = class_of(size);
            assert!(class < CLASSES && class_bytes(class) >= size, "{size}");
            assert!(class == 0 || class_bytes(class - 1) < size, "{size}");
        }
    }

    /// All allocated blocks by address, with their sizes. The test fills each block with a byte value of its own.
    #[derive(Default)]
    struct Model(BTreeMap<usize, (NonNull<u8>, usize, u8)>);

    impl Model {
        fn add(&mut self, slab: &mut Slab, size: usize, fill: u8) {
            let block = slab.allocate(size);
            let at = block.addr().get();
            assert_eq!(at % 8, 0);
            let below = self.0.range(..=at).next_back();
            assert!(
                below.is_none_or(|(&start, &(_, len, _))| start + len <= at),
                "overlap below"
            );
            assert!(
                self.0
                    .range(at..)
                    .next()
                    .is_none_or(|(&start, _)| at + size <= start),
                "overlap above"
            );
            // SAFETY: the block has `size` bytes and belongs to this test.
            unsafe { block.write_bytes(fill, size) };
            self.0.insert(at, (block, size, fill));
        }

        fn remove(&mut self, slab: &mut Slab, index: usize) {
            let Some((&at, &(block, size, fill))) = self.0.iter().nth(index % self.0.len().max(1))
            else {
                return;
            };
            // SAFETY: the block was allocated with this size, and all its bytes were written.
            let bytes = unsafe { std::slice::from_raw_parts(block.as_ptr(), size) };
            assert!(
                bytes.iter().all(|&byte| byte == fill),
                "another block wrote here"
            );
            // SAFETY: the block was allocated with this size and is released once.
            unsafe { slab.release(block, size) };
            self.0.remove(&at);
        }

        fn bytes(&self) -> usize {
            self.0.values().map(|&(_, size, _)| block_bytes(size)).sum()
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(if cfg!(miri) { 2 } else { 64 }))]
        #[test]
        fn blocks_never_overlap_and_live_bytes_is_exact(
            steps in proptest::collection::vec((0_u8..3, prop_oneof![1_usize..64, 1_usize..6000], any::<u8>()), 1..400)
        ) {
            let (mut slab, mut model) = (Slab::new(), Model::default());
            for (kind, size, fill) in steps {
                match kind {
                    0 | 1 => model.add(&mut slab, size, fill),
                    _ => model.remove(&mut slab, size),
                }
                prop_assert_eq!(slab.live_bytes(), model.bytes());
            }
            while !model.0.is_empty() {
                model.remove(&mut slab, 0);
            }
            prop_assert_eq!(slab.live_bytes(), 0);
        }
    }

    #[test]
    fn unused_spans_are_returned_to_the_system() {
        let (mut slab, mut model) = (Slab::new(), Model::default());
        let rounds = if cfg!(miri) { 300 } else { 3000 };
        for size in [4000, 1000] {
            for n in 0..rounds {
                model.add(&mut slab, size, n as u8);
            }
            while !model.0.is_empty() {
                model.remove(&mut slab, 0);
            }
            assert!(slab.spans.iter().flatten().count() <= 1);
        }
    }

    /// Moves blocks to other chunks until the slab reports that it is no longer worth the time. Returns the number of
    /// steps.
    fn defragment(slab: &mut Slab, model: &mut Model) -> usize {
        let mut steps = 0;
        while slab.is_wasteful() {
            steps += 1;
            for block in slab.blocks_to_move(100).unwrap_or_default() {
                let (_, size, fill) = model.0[&block.addr().get()];
                let index = model.0.range(..block.addr().get()).count();
                model.remove(slab, index);
                model.add(slab, size, fill);
            }
        }
        steps
    }

    #[test]
    fn remaining_blocks_are_moved_together() {
        let (mut slab, mut model) = (Slab::new(), Model::default());
        // 40 chunks with 109 blocks of 600 bytes each, and as many with blocks of 300 bytes.
        let per_size = if cfg!(miri) { 2200 } else { 4360 };
        for size in [600, 300] {
            (0..per_size * 600 / size).for_each(|n| model.add(&mut slab, size, n as u8));
        }
        let full = slab.used_chunks;
        let blocks: Vec<usize> = model.0.keys().copied().collect();
        for at in blocks.iter().enumerate().filter(|(n, _)| n % 10 != 0) {
            let (block, size, _) = model.0.remove(at.1).unwrap();
            // SAFETY: the block was allocated with this size and is released once.
            unsafe { slab.release(block, size) };
        }
        assert!(slab.used_chunks >= full - 1, "all chunks have some left");
        assert!(defragment(&mut slab, &mut model) > 0);
        // A tenth of the blocks is left. The slab tolerates 1 MiB and an eighth of this tenth as unused memory.
        let enough = full / 10 + WASTE_BYTES / CHUNK_BYTES + full / 80 + 2;
        assert!(slab.used_chunks <= enough, "{} of {full}", slab.used_chunks);
        assert_eq!(slab.live_bytes(), model.bytes());
        while slab.is_idle() {
            slab.discard_idle(3);
        }
        assert!(slab.idle_chunks <= IDLE_CHUNKS + full / IDLE_PARTS);
        assert_eq!(
            defragment(&mut slab, &mut model),
            0,
            "it does not begin again"
        );
        while !model.0.is_empty() {
            model.remove(&mut slab, 0);
        }
        assert_eq!((slab.used_chunks, slab.waste()), (0, 0));
    }

    #[test]
    fn a_chunk_being_emptied_may_lose_blocks_by_release() {
        let (mut slab, mut model) = (Slab::new(), Model::default());
        (0..1000).for_each(|n| model.add(&mut slab, 4000, n as u8));
        (0..1000)
            .rev()
            .filter(|n| n % 15 > 1)
            .for_each(|n| model.remove(&mut slab, n));
        assert!(slab.is_wasteful());
        let blocks = slab.blocks_to_move(1).unwrap();
        assert_eq!(blocks.len(), 1);
        while !model.0.is_empty() {
            model.remove(&mut slab, 0);
        }
        assert!(slab.emptied.is_null() && slab.blocks_to_move(1).is_none());
        (0..100).for_each(|n| model.add(&mut slab, 4000, n));
        assert!(!slab.is_wasteful());
    }
}
