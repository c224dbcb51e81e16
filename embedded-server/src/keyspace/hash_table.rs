//! The hash table of a database. It maps the 64-bit hash of a key to a payload of 48 bits and grows in small steps.
//!
//! The table has two levels. A directory, indexed by the highest bits of the hash, refers to segments (extendible hashing: Fagin,
//! Nievergelt, Pippenger and Strong, "Extendible Hashing", TODS 1979). A segment is an array of buckets:
//!
//! ```text
//! bucket   64 bytes, one cache line: 7 tags of one byte, an overflow count, 7 slots, used in order of insertion
//! slot     u64: 16 bits of the hash (`h16`), 48 bits of payload; 0 is an unused slot
//! hash     | depth bits: directory | h16: position in the segment |  ...  | 8 bits: tag |
//! ```
//!
//! The home bucket of a key is `h16 * buckets / 65536`. If it is full, the key goes to the next bucket with an unused slot, and
//! the overflow count of every full bucket on the way is incremented. A search ends at the first bucket whose overflow count is
//! 0, if not before. Facebook's F14 uses the same idea (engineering.fb.com, 2019). Since home buckets are ordered by hash, the table has these
//! properties:
//!
//! - A segment grows by an eighth at a time. Copying the slots in order needs only `h16` and no access to the keys.
//! - Only a segment of [`BUCKETS_MAX`] buckets is split in two, for which the table asks its owner for the full hashes.
//! - The load after growing is between 7/9 and 7/8 at every size, and no insertion moves more than one segment.
//! - A position in hash order is a SCAN cursor that stays valid when the table grows, shrinks or splits a segment.
//!
//! The table does not know the keys. Its owner compares and hashes payloads. This file has no `unsafe` code.
//!
//! Invariants:
//! - The directory entries of a segment are the `2^(depth - segment.depth)` neighbours that refer to it.
//! - The overflow count of a bucket is the number of keys that did not find an unused slot in it and were stored in a later
//!   bucket. The count stays at 255 once it has reached it.
//! - `len` is the number of used slots and `marked` the number of those with [`MARK`], both in a segment and in the table.

mod sample;

use std::ops::Range;

use crate::system::simd::highest_bits_below;
use eviction::alloc_size::heap_bytes;
use eviction::prefetch::prefetch;

/// The lowest bit of a payload, which marks a key with a TTL. The table counts these keys and can visit or sample them
/// alone.
pub(super) const MARK: u64 = 1;

/// The bits of a slot that contain the payload.
const PAYLOAD: u64 = (1 << 48) - 1;

const SLOTS: usize = 7;

/// Maximum number of buckets of a segment. A segment of this size, 32 KiB with about 3,100 keys, is split within 0.2 ms.
const BUCKETS_MAX: usize = 512;

/// Maximum number of buckets while there is only one segment. The memory of a table with up to 6,272 keys then depends only on
/// the number of keys, not on their distribution over segments. An experiment that sets `maxmemory` for 6,000 keys can therefore
/// replace them by exactly 6,000 others.
const BUCKETS_MAX_ALONE: usize = 1024;

/// Maximum number of bits that index the directory, enough for three billion keys. At this depth segments grow instead
/// of being split.
const DEPTH_MAX: u32 = 20;

/// How many buckets a search that leaves its home bucket usually reads in a cache that evicts keys.
const RUN_BUCKETS: usize = 8;

const LOW_BITS: u64 = 0x0001_0101_0101_0101;
const TAG_LOWS: u64 = 0x007f_7f7f_7f7f_7f7f;
const TAG_HIGHS: u64 = 0x0080_8080_8080_8080;
const TAGS: u64 = 0x00ff_ffff_ffff_ffff;
const OVERFLOW_SHIFT: u32 = 56;
const OVERFLOW_MAX: u64 = 255;

/// Gives the table access to the hashes of the keys when it splits a segment.
pub(super) trait HashSource {
    /// Returns the hash with which the key of `payload` was inserted.
    fn hash(&self, payload: u64) -> u64;
    /// Prefetches the memory that [`HashSource::hash`] will read for this payload.
    fn prepare(&self, payload: u64);
}

/// A bucket with seven slots, which fills one cache line.
#[derive(Clone, Copy, Default)]
#[repr(C, align(64))]
struct Bucket {
    /// Byte 7 is the overflow count of the bucket. Bytes 0 to 6 are the tags of its slots. A tag is one byte of the
    /// hash, or 0 for an unused slot.
    meta: u64,
    slots: [u64; SLOTS],
}

impl Bucket {
    /// Returns the slots of the bucket that have the tag `tag`.
    #[inline]
    fn lanes_of(&self, tag: u8) -> Lanes {
        let difference = self.meta ^ (u64::from(tag) * LOW_BITS);
        let nonzero = ((difference & TAG_LOWS) + TAG_LOWS) | difference;
        Lanes(!nonzero & TAG_HIGHS)
    }

    /// Returns the slot that has this tag and `h16`, and whose payload `is_it` accepts.
    #[inline(always)]
    fn lane_of(&self, tag: u8, h16: u64, is_it: &mut impl FnMut(u64) -> bool) -> Option<usize> {
        // The compiler does not inline `Iterator::find` here.
        for lane in self.lanes_of(tag) {
            let slot = self.slots[lane];
            if slot >> 48 == h16 && is_it(slot & PAYLOAD) {
                return Some(lane);
            }
        }
        None
    }

    /// Returns the used slots of the bucket.
    fn used(&self) -> Lanes {
        let nonzero = ((self.meta & TAG_LOWS) + TAG_LOWS) | self.meta;
        Lanes(nonzero & TAG_HIGHS)
    }

    /// Returns the used slots whose `h16` is below `end`, as one bit for each slot.
    #[inline]
    fn below(&self, end: u32) -> u8 {
        let [a, b, c, d, e, f, g] = self.slots;
        let below = highest_bits_below(&[self.meta, a, b, c, d, e, f, g], end);
        let used = 8 - (self.meta & TAGS).leading_zeros() / 8;
        below >> 1 & !(u8::MAX << used)
    }

    fn overflow(&self) -> u64 {
        self.meta >> OVERFLOW_SHIFT
    }

    fn increment_overflow(&mut self) {
        if self.overflow() < OVERFLOW_MAX {
            self.meta += 1 << OVERFLOW_SHIFT;
        }
    }

    fn decrement_overflow(&mut self) {
        // An overflow count that has reached its maximum may be too low. It stays at the maximum until the segment is
        // rebuilt.
        if (1..OVERFLOW_MAX).contains(&self.overflow()) {
            self.meta -= 1 << OVERFLOW_SHIFT;
        }
    }

    fn fill(&mut self, lane: usize, tag: u8, slot: u64) {
        self.meta |= u64::from(tag) << (lane * 8);
        self.slots[lane] = slot;
    }

    /// Removes the key in a slot of the bucket and moves the following keys forward, so that they stay in order of
    /// insertion.
    fn clear(&mut self, lane: usize) {
        let below = (1 << (lane * 8)) - 1;
        let tags = self.meta & TAGS;
        self.meta = self.meta & !TAGS | tags & below | (tags >> 8) & !below;
        self.slots.copy_within(lane + 1.., lane);
        self.slots[SLOTS - 1] = 0;
    }

    fn tag(&self, lane: usize) -> u8 {
        (self.meta >> (lane * 8)) as u8
    }
}

/// A set of slots of one bucket, stored as the high bits of their tag bytes. The iterator returns the indexes of the
/// slots.
struct Lanes(u64);

impl Iterator for Lanes {
    type Item = usize;

    #[inline]
    fn next(&mut self) -> Option<usize> {
        (self.0 != 0).then(|| {
            let lane = (self.0.trailing_zeros() / 8) as usize;
            self.0 &= self.0 - 1;
            lane
        })
    }
}

/// A segment of the hash table. It contains all keys whose hashes start with the same `depth` bits.
struct Segment {
    buckets: Box<[Bucket]>,
    len: u32,
    marked: u32,
    depth: u32,
}

impl Segment {
    fn new(buckets: usize, depth: u32) -> Self {
        Self {
            buckets: vec![Bucket::default(); buckets].into_boxed_slice(),
            len: 0,
            marked: 0,
            depth,
        }
    }

    fn buckets_max(&self) -> usize {
        if self.depth == 0 {
            BUCKETS_MAX_ALONE
        } else {
            BUCKETS_MAX
        }
    }

    #[inline]
    fn home(&self, h16: u64) -> usize {
        home(h16, self.buckets.len())
    }

    #[inline]
    fn h16(&self, hash: u64) -> u64 {
        (hash << self.depth) >> 48
    }

    #[inline]
    fn after(&self, bucket: usize) -> usize {
        if bucket + 1 == self.buckets.len() {
            0
        } else {
            bucket + 1
        }
    }

    /// Stores a key in its home bucket, or in the next bucket with an unused slot. `slot` holds 16 bits of the hash and
    /// the payload. The segment must not be full.
    fn place(&mut self, tag: u8, slot: u64) {
        let mut at = self.home(slot >> 48);
        for _ in 0..self.buckets.len() {
            let bucket = &mut self.buckets[at];
            if let Some(lane) = Lanes(!bucket.used().0 & TAG_HIGHS).next() {
                bucket.fill(lane, tag, slot);
                self.len += 1;
                self.marked += (slot & MARK) as u32;
                return;
            }
            bucket.increment_overflow();
            at = self.after(at);
        }
        debug_assert!(false, "placed into a full segment");
    }

    fn take(&mut self, bucket: usize, lane: usize) {
        let slot = self.buckets[bucket].slots[lane];
        self.buckets[bucket].clear(lane);
        let mut at = self.home(slot >> 48);
        while at != bucket {
            self.buckets[at].decrement_overflow();
            at = self.after(at);
        }
        self.len -= 1;
        self.marked -= (slot & MARK) as u32;
    }

    /// Moves all keys of the segment to a new array of `buckets` buckets.
    fn rebuild(&mut self, buckets: usize) {
        let old = std::mem::replace(self, Self::new(buckets, self.depth));
        for bucket in &old.buckets {
            bucket
                .used()
                .for_each(|lane| self.place(bucket.tag(lane), bucket.slots[lane]));
        }
    }

    /// Returns whether the segment must grow before another key is added.
    fn is_full(&self) -> bool {
        is_full(self.len as usize, self.buckets.len())
    }

    /// Returns whether more than half of the segment's slots are unused.
    fn is_sparse(&self) -> bool {
        self.buckets.len() > 1 && (self.len as usize) * 2 < self.buckets.len() * SLOTS
    }

    /// Returns the smallest `h16` whose home is `bucket`.
    #[inline]
    fn first_h16(&self, bucket: usize) -> u32 {
        (bucket << 16).div_ceil(self.buckets.len()) as u32
    }

    /// Returns the later buckets to which keys have overflowed from or through `home`.
    #[inline]
    fn overflow_of(&self, home: usize) -> Overflow<'_> {
        let missing = match self.buckets[home].overflow() {
            OVERFLOW_MAX => u64::MAX,
            exact => exact,
        };
        Overflow {
            buckets: &self.buckets,
            home,
            at: home,
            end: if missing == 0 {
                0
            } else {
                self.first_h16(home + 1)
            },
            missing,
        }
    }

    /// Returns the bucket and the lane of a key that is not in its `home` bucket. Few are, so the usual way stays short.
    #[inline(never)]
    fn find_overflowed(
        &self,
        home: usize,
        (tag, h16): (u8, u64),
        mut is_it: impl FnMut(u64) -> bool,
    ) -> Option<(usize, usize)> {
        // Most are in the next bucket, and looking there is cheaper than counting the keys that have passed.
        let next = self.after(home);
        if let Some(lane) = self.buckets[next].lane_of(tag, h16, &mut is_it) {
            return Some((next, lane));
        }
        for at in self.overflow_of(home) {
            if let Some(lane) = self.buckets[at].lane_of(tag, h16, &mut is_it) {
                return Some((at, lane));
            }
        }
        None
    }

    #[inline]
    fn prefetch_buckets(&self, buckets: Range<usize>) {
        buckets.for_each(|at| prefetch(self.buckets.as_ptr().wrapping_add(at)));
    }

    /// Calls `visit` with the slot of each key whose home bucket is `home`, including keys that are stored in later
    /// buckets.
    fn visit_home(&self, home: usize, mut visit: impl FnMut(u64)) {
        for at in std::iter::once(home).chain(self.overflow_of(home)) {
            let bucket = &self.buckets[at];
            let slots = bucket.used().map(|lane| bucket.slots[lane]);
            slots
                .filter(|slot| self.home(slot >> 48) == home)
                .for_each(&mut visit);
        }
    }
}

/// The buckets to which keys have overflowed from or through a home bucket.
///
/// Eviction leaves gaps and crowds in the table, so that dozens of buckets in a row can have an overflow count. The iterator does
/// not follow them to the end, but only until it has seen as many keys as the count of the home bucket says.
struct Overflow<'a> {
    buckets: &'a [Bucket],
    home: usize,
    at: usize,
    /// The smallest `h16` whose home comes after `home`.
    end: u32,
    /// How many of the keys that have passed `home` were not seen yet, at most.
    missing: u64,
}

impl Iterator for Overflow<'_> {
    type Item = usize;

    #[inline(always)]
    fn next(&mut self) -> Option<usize> {
        while self.missing > 0 {
            self.at += 1;
            let Some(bucket) = self.buckets.get(self.at) else {
                // At the start of the segment, the hashes no longer tell which keys have passed `home`.
                let at = self.at - self.buckets.len();
                self.missing = self.buckets[..self.home].get(at)?.overflow();
                return Some(at);
            };
            let passed = bucket.below(self.end);
            self.missing -= u64::from(KEYS_IN[usize::from(passed)]);
            self.missing *= u64::from(bucket.overflow() > 0);
            if passed != 0 {
                return Some(self.at);
            }
        }
        None
    }
}

/// The number of set bits of each byte. The instruction that counts them is not part of every x86-64 processor.
static KEYS_IN: [u8; 256] = {
    let (mut counts, mut byte) = ([0; 256], 0_usize);
    while byte < 256 {
        counts[byte] = byte.count_ones() as u8;
        byte += 1;
    }
    counts
};

#[inline]
fn home(h16: u64, buckets: usize) -> usize {
    (h16 as usize * buckets) >> 16
}

/// Returns how many buckets a segment with `len` keys gets after it was split or has shrunk. Its keys then use 7/9 of
/// the slots.
fn buckets_for(len: usize) -> usize {
    (len * 9).div_ceil(SLOTS * 7).max(1)
}

/// Returns the number of buckets that a segment of `buckets` buckets has after it has grown by an eighth.
fn larger(buckets: usize) -> usize {
    buckets + (buckets / 8).max(1)
}

/// Returns whether a segment with `len` keys must grow, because one more key would use more than 7/8 of its slots.
fn is_full(len: usize, buckets: usize) -> bool {
    len + 1 > buckets * SLOTS * 7 / 8
}

/// How a segment must change before a new key is inserted into it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Growth {
    /// The segment keeps its buckets.
    None,
    /// The segment grows to this number of buckets.
    Rebuild(usize),
    /// The segment is split in two with this number of buckets each.
    Split(usize),
}

/// The position of a key in the hash table. It is valid until the next insertion or removal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Spot {
    segment: u32,
    bucket: u32,
    lane: u32,
}

/// The hash table of a database. See the [module documentation](self).
pub(super) struct Table {
    directory: Vec<u32>,
    depth: u32,
    segments: Vec<Segment>,
    len: usize,
    marked: usize,
    bytes: usize,
}

/// Methods that find, insert and remove single keys.
impl Table {
    /// Creates an empty table with one bucket.
    pub(super) fn new() -> Self {
        let segments = vec![Segment::new(1, 0)];
        let mut table = Self {
            directory: vec![0],
            depth: 0,
            segments,
            len: 0,
            marked: 0,
            bytes: 0,
        };
        table.bytes = table.count_bytes();
        table
    }

    /// Returns the number of keys in the hash table.
    pub(super) fn len(&self) -> usize {
        self.len
    }

    /// Returns the number of keys with a TTL, whose payloads have the flag [`MARK`].
    pub(super) fn marked(&self) -> usize {
        self.marked
    }

    /// Returns the memory of the hash table in bytes.
    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }

    /// Returns the position of the key that has this hash and whose payload `is_it` accepts. `is_it` compares the keys.
    #[inline(always)]
    pub(super) fn find(&self, hash: u64, is_it: impl FnMut(u64) -> bool) -> Option<Spot> {
        Some(self.find_payload(hash, is_it)?.0)
    }

    /// Like [`Table::find`], and also returns the key's payload.
    #[inline(always)]
    pub(super) fn find_payload(
        &self,
        hash: u64,
        mut is_it: impl FnMut(u64) -> bool,
    ) -> Option<(Spot, u64)> {
        let number = self.number(hash);
        let segment = &self.segments[number as usize];
        let h16 = segment.h16(hash);
        let home = segment.home(h16);
        let bucket = &segment.buckets[home];
        let (at, lane, slot) = match bucket.lane_of(tag(hash), h16, &mut is_it) {
            Some(lane) => (home, lane, bucket.slots[lane]),
            None if bucket.overflow() == 0 => return None,
            None => {
                let (at, lane) = segment.find_overflowed(home, (tag(hash), h16), is_it)?;
                (at, lane, segment.buckets[at].slots[lane])
            }
        };
        let spot = Spot {
            segment: number,
            bucket: at as u32,
            lane: lane as u32,
        };
        Some((spot, slot & PAYLOAD))
    }

    /// Returns the payload of the key at a position of the hash table, or `None` if there is no key.
    #[inline]
    pub(super) fn payload(&self, spot: Spot) -> Option<u64> {
        let bucket = self
            .segments
            .get(spot.segment as usize)?
            .buckets
            .get(spot.bucket as usize)?;
        bucket
            .slots
            .get(spot.lane as usize)
            .map(|slot| slot & PAYLOAD)
            .filter(|&payload| payload != 0)
    }

    /// Replaces the payload of the key at a position of the hash table.
    pub(super) fn set_payload(&mut self, spot: Spot, payload: u64) {
        let Some(old) = self.payload(spot) else {
            return;
        };
        let segment = &mut self.segments[spot.segment as usize];
        let slot = &mut segment.buckets[spot.bucket as usize].slots[spot.lane as usize];
        *slot = *slot & !PAYLOAD | payload;
        let (gained, lost) = ((payload & MARK) as u32, (old & MARK) as u32);
        segment.marked = segment.marked + gained - lost;
        self.marked = self.marked + gained as usize - lost as usize;
    }

    /// Inserts a key with this hash and payload. The payload must not be 0, and the table must not contain the key yet.
    pub(super) fn insert(&mut self, hash: u64, payload: u64, owner: &impl HashSource) {
        match self.growth(hash) {
            Growth::None => {}
            Growth::Rebuild(buckets) => self.rebuild(self.number(hash), buckets),
            Growth::Split(buckets) => self.split(hash, buckets, owner),
        }
        let number = self.number(hash);
        let segment = &mut self.segments[number as usize];
        let slot = segment.h16(hash) << 48 | payload;
        segment.place(tag(hash), slot);
        self.len += 1;
        self.marked += (payload & MARK) as usize;
    }

    /// Removes the key at a position of the hash table and returns its payload.
    pub(super) fn remove(&mut self, spot: Spot) -> Option<u64> {
        let payload = self.payload(spot)?;
        let segment = &mut self.segments[spot.segment as usize];
        segment.take(spot.bucket as usize, spot.lane as usize);
        let fewer = segment
            .is_sparse()
            .then(|| buckets_for(segment.len as usize));
        self.len -= 1;
        self.marked -= (payload & MARK) as usize;
        if self.len == 0 && self.segments.len() > 1 {
            *self = Self::new();
        } else if let Some(buckets) = fewer {
            self.rebuild(spot.segment, buckets);
        }
        Some(payload)
    }

    /// Prefetches the home bucket of the key with this hash.
    #[inline]
    pub(super) fn prefetch(&self, hash: u64) {
        let segment = &self.segments[self.number(hash) as usize];
        let home = segment.home(segment.h16(hash));
        // In a full table, about one key in eight has overflowed to a later bucket.
        segment.prefetch_buckets(home..home + 2);
    }

    /// Returns the payload that probably belongs to this hash if it is in its home bucket or the next one. Otherwise prefetches
    /// the later buckets that [`Table::find`] is likely to read, without waiting for them.
    #[inline]
    pub(super) fn guess(&self, hash: u64) -> Option<u64> {
        let segment = &self.segments[self.number(hash) as usize];
        let h16 = segment.h16(hash);
        let home = segment.home(h16);
        for at in [home, segment.after(home)] {
            let bucket = &segment.buckets[at];
            if let Some(lane) = bucket.lane_of(tag(hash), h16, &mut |_| true) {
                return Some(bucket.slots[lane] & PAYLOAD);
            }
            if bucket.overflow() == 0 {
                return None;
            }
        }
        segment.prefetch_buckets(home + 2..home + RUN_BUCKETS);
        None
    }

    #[inline]
    fn number(&self, hash: u64) -> u32 {
        self.directory[self.directory_index(hash)]
    }

    #[inline]
    fn directory_index(&self, hash: u64) -> usize {
        // A directory of depth 0 would need a shift by 64 bits, which overflows. Two shifts avoid it.
        ((hash >> 1) >> (63 - self.depth)) as usize
    }
}

/// Methods that grow, shrink and split the segments of the table.
impl Table {
    #[inline]
    fn growth(&self, hash: u64) -> Growth {
        let segment = &self.segments[self.number(hash) as usize];
        let now = segment.buckets.len();
        if !segment.is_full() {
            Growth::None
        } else if now < segment.buckets_max() {
            Growth::Rebuild(larger(now).min(segment.buckets_max()))
        } else if segment.depth < DEPTH_MAX {
            Growth::Split(buckets_for(segment.len as usize / 2))
        } else {
            Growth::Rebuild(larger(now))
        }
    }

    fn rebuild(&mut self, number: u32, buckets: usize) {
        let segment = &mut self.segments[number as usize];
        self.bytes -= bucket_bytes(segment.buckets.len());
        segment.rebuild(buckets);
        self.bytes += bucket_bytes(buckets);
    }

    /// Splits the segment of `hash` in two by the next bit of the hashes. Each half gets `buckets` buckets, or more if
    /// it would be full at once. With evenly distributed hashes that never happens: it would be a deviation of ten
    /// standard deviations.
    fn split(&mut self, hash: u64, buckets: usize, owner: &impl HashSource) {
        let index = self.first_of(self.directory_index(hash));
        let number = self.directory[index];
        let old = std::mem::replace(&mut self.segments[number as usize], Segment::new(0, 0));
        let used = || {
            old.buckets
                .iter()
                .flat_map(|bucket| bucket.used().map(|lane| bucket.slots[lane]))
        };
        let upper = used().filter(|slot| slot >> 63 == 1).count();
        let fitting = |len: usize| {
            if is_full(len, buckets) {
                buckets_for(len)
            } else {
                buckets
            }
        };
        let mut halves = [
            Segment::new(fitting(old.len as usize - upper), old.depth + 1),
            Segment::new(fitting(upper), old.depth + 1),
        ];
        for (at, bucket) in old.buckets.iter().enumerate() {
            // Prefetches the keys of the bucket after the next one, so that about a dozen memory accesses overlap.
            old.buckets.get(at + 2).iter().for_each(|ahead| {
                ahead
                    .used()
                    .for_each(|lane| owner.prepare(ahead.slots[lane] & PAYLOAD))
            });
            for lane in bucket.used() {
                let payload = bucket.slots[lane] & PAYLOAD;
                let half = &mut halves[(bucket.slots[lane] >> 63) as usize];
                let h16 = half.h16(owner.hash(payload));
                half.place(bucket.tag(lane), h16 << 48 | payload);
            }
        }
        let [lower, upper] = halves;
        self.bytes -= bucket_bytes(old.buckets.len()) + self.index_bytes();
        self.bytes += bucket_bytes(lower.buckets.len()) + bucket_bytes(upper.buckets.len());
        self.segments[number as usize] = lower;
        self.add_segment(upper, index);
        self.bytes += self.index_bytes();
    }

    /// Adds `upper`, the upper half of a segment that was split, to the directory. The directory entries of the old
    /// segment start at `index`.
    fn add_segment(&mut self, upper: Segment, mut index: usize) {
        if upper.depth > self.depth {
            let mut doubled = Vec::with_capacity(2 * self.directory.len());
            doubled.extend(self.directory.iter().flat_map(|&number| [number, number]));
            self.directory = doubled;
            self.depth += 1;
            index *= 2;
        }
        let span = 1 << (self.depth - upper.depth);
        let number = self.segments.len() as u32;
        if self.segments.len() == self.segments.capacity() {
            let headroom = segment_headroom(self.segments.len());
            self.segments.reserve_exact(headroom);
        }
        self.segments.push(upper);
        self.directory[index + span..index + 2 * span].fill(number);
    }

    fn count_bytes(&self) -> usize {
        let buckets: usize = self
            .segments
            .iter()
            .map(|segment| bucket_bytes(segment.buckets.len()))
            .sum();
        buckets + self.index_bytes()
    }

    fn index_bytes(&self) -> usize {
        directory_bytes(self.directory.len()) + list_bytes(self.segments.capacity())
    }
}

fn bucket_bytes(buckets: usize) -> usize {
    heap_bytes(buckets * size_of::<Bucket>())
}

fn directory_bytes(entries: usize) -> usize {
    heap_bytes(entries * size_of::<u32>())
}

fn list_bytes(segments: usize) -> usize {
    heap_bytes(segments * size_of::<Segment>())
}

/// Returns for how many more segments to reserve memory when the list of segments is full.
fn segment_headroom(segments: usize) -> usize {
    (segments / 8).max(1)
}

/// Returns the tag of a hash: its lowest byte, but never 0, which marks an unused slot.
#[inline]
fn tag(hash: u64) -> u8 {
    (hash as u8).max(1)
}

/// Methods that visit all keys.
impl Table {
    /// Calls `visit` with the payload of every key.
    pub(super) fn for_each(&self, mut visit: impl FnMut(u64)) {
        for bucket in self.segments.iter().flat_map(|segment| &segment.buckets) {
            bucket
                .used()
                .for_each(|lane| visit(bucket.slots[lane] & PAYLOAD));
        }
    }

    /// Calls `visit` with the payloads of the keys that belong to one bucket, and returns the next position. Positions
    /// are the highest 48 bits of a hash. Position 0 starts a scan, and a returned 0 ends it.
    ///
    /// Every key that exists during the whole scan is visited at least once, even if the table grows or shrinks. The
    /// reason is that the order of the home buckets is that of the hashes at every size.
    pub(super) fn scan(&self, position: u64, mut visit: impl FnMut(u64)) -> u64 {
        let hash = position << 16;
        let segment = &self.segments[self.number(hash) as usize];
        let home = segment.home(segment.h16(hash));
        segment.visit_home(home, |slot| visit(slot & PAYLOAD));
        // The smallest `h16` (the hash bits that select a bucket in the segment) whose home is the next bucket. After
        // the last bucket this is 65536, the start of the next segment.
        let next_h16 = segment.first_h16(home + 1) as usize;
        Self::position_at(segment, hash, next_h16)
    }

    /// The position from which a scan visits the key with this hash.
    pub(super) fn position_of(hash: u64) -> u64 {
        hash >> 16
    }

    /// Like [`Table::scan`], but visits only keys with a TTL. A segment without such keys is skipped in one call.
    pub(super) fn scan_marked(&self, position: u64, mut visit: impl FnMut(u64)) -> u64 {
        let hash = position << 16;
        let segment = &self.segments[self.number(hash) as usize];
        if segment.marked == 0 {
            return Self::position_at(segment, hash, 1 << 16);
        }
        self.scan(position, |payload| {
            if payload & MARK != 0 {
                visit(payload)
            }
        })
    }

    /// Returns the position at which a scan continues with `h16` in the segment of `hash`. An `h16` of 65536 is the end
    /// of the segment. Returns 0 at the end of the last segment.
    fn position_at(segment: &Segment, hash: u64, h16: usize) -> u64 {
        let depth = segment.depth;
        let prefix = u128::from(hash) >> (64 - depth) << 16;
        // At the end of the last segment the sum exceeds 64 bits, and the conversion to `u64` leaves 0.
        ((prefix + h16 as u128) << (48 - depth)) as u64 >> 16
    }

    /// Returns the index of the first directory entry that refers to the same segment as the entry at `index`.
    fn first_of(&self, index: usize) -> usize {
        index & !(self.width(index) - 1)
    }

    /// Returns how many directory entries refer to the same segment as the entry at `index`.
    fn width(&self, index: usize) -> usize {
        1 << (self.depth - self.segments[self.directory[index] as usize].depth)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use proptest::prelude::*;

    use eviction::Rng;

    use super::*;

    /// Computes the hashes of test keys. The payload of a test key is its number times 8, and the function in the field
    /// computes the hash from this number.
    struct Numbers(fn(u64) -> u64);

    impl HashSource for Numbers {
        fn hash(&self, payload: u64) -> u64 {
            (self.0)(payload / 8)
        }
        fn prepare(&self, _: u64) {}
    }

    fn spread(number: u64) -> u64 {
        Rng::new(number).next_u64()
    }

    /// Returns the hash of a test key. All hashes of this function belong to the same segment, no matter how often the
    /// segment is split.
    fn crowded(number: u64) -> u64 {
        spread(number) >> 24
    }

    fn payload_of(number: u64, marked: bool) -> u64 {
        number * 8 + u64::from(marked)
    }

    /// A hash table under test, and a map with the contents that it should have.
    struct Pair {
        table: Table,
        owner: Numbers,
        model: BTreeMap<u64, bool>,
    }

    impl Pair {
        fn new(hash: fn(u64) -> u64) -> Self {
            Self {
                table: Table::new(),
                owner: Numbers(hash),
                model: BTreeMap::new(),
            }
        }

        fn find(&self, number: u64) -> Option<Spot> {
            self.table
                .find((self.owner.0)(number), |payload| payload / 8 == number)
        }

        fn put(&mut self, number: u64, marked: bool) {
            let (hash, payload) = ((self.owner.0)(number), payload_of(number, marked));
            match self.find(number) {
                Some(spot) => self.table.set_payload(spot, payload),
                None => {
                    self.table.insert(hash, payload, &self.owner);
                }
            }
            self.model.insert(number, marked);
        }

        fn remove(&mut self, number: u64) {
            let removed = self.find(number).and_then(|spot| self.table.remove(spot));
            let expected = self
                .model
                .remove(&number)
                .map(|marked| payload_of(number, marked));
            assert_eq!(removed, expected);
        }

        fn check(&self) {
            assert_eq!(self.table.len(), self.model.len());
            assert_eq!(
                self.table.marked(),
                self.model.values().filter(|&&marked| marked).count()
            );
            assert_eq!(self.table.bytes(), self.table.count_bytes());
            let mut seen = BTreeMap::new();
            self.table.for_each(|payload| {
                assert!(seen.insert(payload / 8, payload & MARK == MARK).is_none())
            });
            assert_eq!(seen, self.model);
            assert!(self.model.keys().all(|&number| self.find(number).is_some()));
            self.table.segments.iter().for_each(check_segment);
        }

        fn scan(&self, marked_only: bool) -> BTreeSet<u64> {
            let (mut seen, mut position) = (BTreeSet::new(), 0);
            loop {
                let visit = |payload: u64| {
                    assert!(seen.insert(payload / 8), "visited twice in a still table")
                };
                let next = if marked_only {
                    self.table.scan_marked(position, visit)
                } else {
                    self.table.scan(position, visit)
                };
                assert!(next == 0 || next > position);
                if next == 0 {
                    return seen;
                }
                position = next;
            }
        }
    }

    /// Checks that the overflow counts of a segment match the actual positions of its keys.
    fn check_segment(segment: &Segment) {
        let mut passed = vec![0_u64; segment.buckets.len()];
        for (place, bucket) in segment.buckets.iter().enumerate() {
            for lane in bucket.used() {
                let mut at = segment.home(bucket.slots[lane] >> 48);
                while at != place {
                    passed[at] += 1;
                    at = segment.after(at);
                }
            }
        }
        for (bucket, count) in segment.buckets.iter().zip(passed) {
            let overflow = bucket.overflow();
            assert!(
                overflow == count || overflow == OVERFLOW_MAX,
                "{overflow} {count}"
            );
        }
    }

    #[derive(Clone, Debug)]
    enum Step {
        Put(u64, bool),
        Remove(u64),
        PutMany(u64, u64),
        RemoveMany(u64, u64),
    }

    fn steps() -> impl Strategy<Value = Vec<Step>> {
        let number = 1_u64..40_000;
        let step = prop_oneof![
            4 => (number.clone(), any::<bool>()).prop_map(|(n, marked)| Step::Put(n, marked)),
            4 => number.clone().prop_map(Step::Remove),
            1 => (number.clone(), 1_u64..15_000).prop_map(|(n, count)| Step::PutMany(n, count)),
            1 => (number, 1_u64..15_000).prop_map(|(n, count)| Step::RemoveMany(n, count)),
        ];
        proptest::collection::vec(step, 1..25)
    }

    fn apply(pair: &mut Pair, step: &Step) {
        match *step {
            Step::Put(n, marked) => pair.put(n, marked),
            Step::Remove(n) => pair.remove(n),
            Step::PutMany(n, count) => (n..n + count).for_each(|n| pair.put(n, n % 3 == 0)),
            Step::RemoveMany(n, count) => (n..n + count).for_each(|n| pair.remove(n)),
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(24))]
        #[test]
        fn behaves_like_a_map(steps in steps()) {
            let mut pair = Pair::new(spread);
            steps.iter().for_each(|step| apply(&mut pair, step));
            pair.check();
            prop_assert_eq!(pair.scan(false), pair.model.keys().copied().collect());
            let marked = pair.model.iter().filter(|entry| *entry.1).map(|entry| *entry.0).collect();
            prop_assert_eq!(pair.scan(true), marked);
        }

        #[test]
        fn a_scan_visits_every_key_that_stays(steps in steps(), kept in 1_u64..20_000) {
            let mut pair = Pair::new(spread);
            let keep = |n: u64| n + 1_000_000;
            (0..kept).for_each(|n| pair.put(keep(n), false));
            let (mut seen, mut position, mut steps) = (BTreeSet::new(), 0, steps.iter().cycle());
            for turn in 0_u64.. {
                position = pair.table.scan(position, |payload| { seen.insert(payload / 8); });
                if position == 0 {
                    break;
                }
                if turn % 200 == 0 {
                    steps.next().into_iter().for_each(|step| apply(&mut pair, step));
                }
            }
            prop_assert!((0..kept).all(|n| seen.contains(&keep(n))));
        }
    }

    #[test]
    fn a_segment_that_cannot_be_split_still_grows() {
        let mut pair = Pair::new(crowded);
        (1..=12_000).for_each(|n| pair.put(n, false));
        pair.check();
        (1..=12_000).for_each(|n| pair.remove(n));
        pair.check();
    }

    #[test]
    fn the_load_stays_between_seven_ninths_and_seven_eighths() {
        let mut pair = Pair::new(spread);
        for n in 1..=200_000 {
            pair.put(n, false);
            if n > 2_000 && n % 997 == 0 {
                let slots: usize = pair
                    .table
                    .segments
                    .iter()
                    .map(|segment| segment.buckets.len() * SLOTS)
                    .sum();
                let load = n as f64 / slots as f64;
                assert!((0.76..0.876).contains(&load), "{n} keys: {load}");
            }
        }
        assert!(pair.table.segments.len() >= 32);
    }

    #[test]
    fn samples_have_no_duplicates_and_random_keys_are_uniform() {
        let mut pair = Pair::new(spread);
        (1..=5_000).for_each(|n| pair.put(n, n % 100 == 0));
        let mut random = Rng::new(3);
        for marked_only in [false, true] {
            let all = if marked_only { 50 } else { 5_000 };
            let mut sample = |count| -> BTreeSet<u64> {
                pair.table
                    .sample(count, marked_only, &mut random)
                    .into_iter()
                    .collect()
            };
            let (some, whole) = (sample(10), sample(usize::MAX));
            assert_eq!(
                whole.len(),
                all,
                "a sample that is never enough comes to all"
            );
            assert!(some.len() == 10 && some.is_subset(&whole));
        }
        let mut counts = BTreeMap::new();
        for _ in 0..100_000 {
            *counts
                .entry(pair.table.random(false, &mut random))
                .or_insert(0_u32) += 1;
        }
        // 100,000 choices among 5,000 keys: each key is expected 20 times, with a standard deviation of 4.5.
        assert_eq!(counts.len(), 5_000);
        assert!(counts.values().all(|&count| count < 52));
        assert!((0..100).all(|_| {
            pair.table
                .random(true, &mut random)
                .is_some_and(|payload| payload & MARK != 0)
        }));
    }
}
