//! Hash slots, and sets of them. Every key belongs to one of 16384 slots.

use std::fmt;
use std::sync::Arc;

use crc::{CRC_16_XMODEM, Crc, Table};

/// Number of hash slots.
pub const SLOTS: u16 = 16_384;
/// Size in bytes of a bitmap with one bit per slot.
pub(crate) const BITMAP_BYTES: usize = SLOTS as usize / 8;

const WORDS: usize = SLOTS as usize / 64;

static CRC_16: Crc<u16, Table<16>> = Crc::<u16, Table<16>>::new(&CRC_16_XMODEM);

/// The number of a hash slot, less than [`SLOTS`].
pub type Slot = u16;

/// Returns the slot of a key: the CRC-16 of its hash tag modulo [`SLOTS`].
#[must_use]
pub fn of_key(key: &[u8]) -> Slot {
    crc16(0, tag(key)) % SLOTS
}

/// Returns the hash tag of a key: the part between the first `{` and the next `}`. If this part does not exist or is empty, the
/// whole key is hashed.
#[must_use]
pub fn tag(key: &[u8]) -> &[u8] {
    let tag = memchr::memchr(b'{', key).and_then(|open| {
        let rest = key.get(open + 1..)?;
        rest.get(..memchr::memchr(b'}', rest)?)
    });
    tag.filter(|tag| !tag.is_empty()).unwrap_or(key)
}

/// Continues the checksum `sum`, which begins with 0, over `bytes`.
// Without `#[inline]`, the generic code of the library is compiled in this optimized crate, whichever crate calls it.
#[must_use]
pub fn crc16(sum: u16, bytes: &[u8]) -> u16 {
    let mut digest = CRC_16.digest_with_initial(sum);
    digest.update(bytes);
    digest.finalize()
}

/// A set of slots. It is a bitmap in which slot 0 is the lowest bit of the first word. Clones share the bitmap until
/// one of them changes.
#[derive(Clone, PartialEq, Eq)]
pub struct SlotSet(Arc<[u64; WORDS]>);

impl Default for SlotSet {
    fn default() -> Self {
        Self(Arc::new([0; WORDS]))
    }
}

impl SlotSet {
    /// Returns the set of all slots.
    #[must_use]
    pub fn all() -> Self {
        Self(Arc::new([u64::MAX; WORDS]))
    }

    /// Returns whether the set contains `slot`.
    #[must_use]
    pub fn contains(&self, slot: Slot) -> bool {
        let word = self.0.get(usize::from(slot / 64));
        word.is_some_and(|word| word >> (slot % 64) & 1 == 1)
    }

    /// Adds a slot. Returns whether it is new. Numbers of [`SLOTS`] or more are ignored.
    pub fn insert(&mut self, slot: Slot) -> bool {
        let is_new = slot < SLOTS && !self.contains(slot);
        if let Some(word) = Arc::make_mut(&mut self.0).get_mut(usize::from(slot / 64)) {
            *word |= 1 << (slot % 64);
        }
        is_new
    }

    /// Removes a slot. Returns whether it was in the set.
    pub fn remove(&mut self, slot: Slot) -> bool {
        let was_there = self.contains(slot);
        if let Some(word) = Arc::make_mut(&mut self.0).get_mut(usize::from(slot / 64)) {
            *word &= !(1 << (slot % 64));
        }
        was_there
    }

    /// Returns the number of slots in the set.
    #[must_use]
    pub fn len(&self) -> usize {
        self.0.iter().map(|word| word.count_ones() as usize).sum()
    }

    /// Returns whether the set is empty.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        *self.0 == [0; WORDS]
    }

    /// Returns the slots of the set in ascending order.
    pub fn iter(&self) -> impl Iterator<Item = Slot> {
        let words = (0..SLOTS).step_by(64).zip(self.0.iter());
        words.flat_map(|(first, word)| {
            let mut rest = *word;
            std::iter::from_fn(move || {
                let bit = rest.trailing_zeros();
                rest &= rest.wrapping_sub(1);
                // `bit` is 64 if this word of the bitmap contains no further slots. Lower values are positions of
                // slots.
                u16::try_from(bit)
                    .ok()
                    .filter(|bit| *bit < 64)
                    .map(|bit| first + bit)
            })
        })
    }

    /// Adds all slots of the set `other` to this set.
    pub fn extend(&mut self, other: &Self) {
        let words = Arc::make_mut(&mut self.0);
        for (word, more) in words.iter_mut().zip(other.0.iter()) {
            *word |= more;
        }
    }

    /// Returns the slots of this set that are not in `other`.
    #[must_use]
    pub fn difference(&self, other: &Self) -> Self {
        let mut words = [0; WORDS];
        let pairs = self.0.iter().zip(other.0.iter());
        for (word, (own, gone)) in words.iter_mut().zip(pairs) {
            *word = own & !gone;
        }
        Self(Arc::new(words))
    }

    /// Returns the lowest slot in the set.
    #[must_use]
    pub fn first(&self) -> Option<Slot> {
        Some(self.next(0, true)).filter(|slot| *slot < SLOTS)
    }

    /// Returns the lowest slot that is in both sets.
    #[must_use]
    pub(crate) fn first_in_common(&self, other: &Self) -> Option<Slot> {
        self.iter().find(|slot| other.contains(*slot))
    }

    /// Returns the slots as ranges of consecutive slots. Each range consists of its first and its last slot.
    #[must_use]
    pub fn ranges(&self) -> Vec<(Slot, Slot)> {
        let mut ranges = Vec::new();
        let mut first = self.next(0, true);
        while first < SLOTS {
            let end = self.next(first, false);
            ranges.push((first, end - 1));
            first = self.next(end, true);
        }
        ranges
    }

    /// Returns the first slot, starting at `from`, that is in the set. With `is_in` false, returns the first one that
    /// is not in the set. Returns [`SLOTS`] if there is none.
    fn next(&self, from: Slot, is_in: bool) -> Slot {
        let mut at = from;
        while let Some(word) = self.0.get(usize::from(at / 64)) {
            let rest = if is_in { *word } else { !*word } >> (at % 64);
            if rest != 0 {
                return u16::try_from(rest.trailing_zeros()).map_or(SLOTS, |bits| at + bits);
            }
            at = (at / 64 + 1) * 64;
        }
        SLOTS
    }

    /// Returns the bitmap in the format of the cluster bus.
    pub fn to_bytes(&self) -> impl Iterator<Item = u8> {
        self.0.iter().flat_map(|word| word.to_le_bytes())
    }

    /// Reads the bitmap of a cluster bus message. Bytes after [`BITMAP_BYTES`] are ignored, and missing bytes count as 0.
    #[must_use]
    pub fn from_bytes(bytes: &[u8]) -> Self {
        let mut words = [0; WORDS];
        for (word, chunk) in words.iter_mut().zip(bytes.chunks(8)) {
            let mut whole = [0; 8];
            whole
                .iter_mut()
                .zip(chunk)
                .for_each(|(to, from)| *to = *from);
            *word = u64::from_le_bytes(whole);
        }
        Self(Arc::new(words))
    }
}

impl FromIterator<Slot> for SlotSet {
    fn from_iter<I: IntoIterator<Item = Slot>>(slots: I) -> Self {
        let mut words = [0; WORDS];
        for slot in slots {
            if let Some(word) = words.get_mut(usize::from(slot / 64)) {
                *word |= 1 << (slot % 64);
            }
        }
        Self(Arc::new(words))
    }
}

/// Writes the slots as ranges, as in `nodes.conf`, for example `0-5460 7000`.
impl fmt::Display for SlotSet {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, (first, last)) in self.ranges().into_iter().enumerate() {
            let space = if index == 0 { "" } else { " " };
            write!(formatter, "{space}{first}")?;
            if last > first {
                write!(formatter, "-{last}")?;
            }
        }
        Ok(())
    }
}

impl fmt::Debug for SlotSet {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "SlotSet({self})")
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn slots_of_keys_equal_those_of_redis() {
        assert_eq!(crc16(0, b"123456789"), 0x31c3);
        assert_eq!(crc16(crc16(0, b"1234"), b"56789"), 0x31c3);
        for (key, slot) in [
            ("foo", 12_182),
            ("hello", 866),
            ("somekey", 11_058),
            ("session:0123456789abcdef0123456789abcdef", 15307),
            ("foo{hash_tag}", 2515),
            ("bar{hash_tag}", 2515),
            ("", 0),
        ] {
            assert_eq!(of_key(key.as_bytes()), slot, "{key}");
        }
    }

    #[test]
    fn only_the_first_nonempty_hash_tag_is_used() {
        assert_eq!(tag(b"{a}{b}"), b"a");
        assert_eq!(tag(b"x{{a}}y"), b"{a");
        assert_eq!(tag(b"x{}{a}"), b"x{}{a}");
        assert_eq!(tag(b"x}{a"), b"x}{a");
    }

    proptest! {
        #[test]
        fn a_set_contains_the_inserted_slots(slots in proptest::collection::btree_set(0..SLOTS, 0..200), gone in 0..SLOTS) {
            let mut set: SlotSet = slots.iter().copied().collect();
            prop_assert_eq!(set.len(), slots.len());
            prop_assert_eq!(set.remove(gone), slots.contains(&gone));
            let left: BTreeSet<Slot> = slots.into_iter().filter(|slot| *slot != gone).collect();
            prop_assert_eq!(&set.iter().collect::<BTreeSet<_>>(), &left);
            let spread: BTreeSet<Slot> = set.ranges().into_iter().flat_map(|(first, last)| first..=last).collect();
            prop_assert_eq!(spread, left);
            let bytes: Vec<u8> = set.to_bytes().collect();
            prop_assert_eq!(bytes.len(), BITMAP_BYTES);
            prop_assert_eq!(SlotSet::from_bytes(&bytes), set);
        }
    }
}
