//! Writes values that contain a checksum, and verifies them when they are read.
//!
//! Such a value starts with a header of three 64-bit words, little-endian: the key number; the length of the value in
//! the lower 32 bits and its version in the upper ones (0 without versions); and the checksum. The checksum covers the
//! first two words and the contents in units of eight bytes, padded with zeros. Each step is invertible (xor,
//! multiplication by an odd number, rotation), so a change within eight bytes is always detected, and any other change
//! is missed with a probability of 2^-64.

use super::rng::mix;
use cachebench_model::plan::GeneratedValues;

/// Length in bytes of the header with the checksum.
pub(crate) const SEAL_BYTES: usize = GeneratedValues::CHECKSUM_BYTES as usize;

/// Nanoseconds per version number. The version of a value is the time at which it was sent, counted from 1 at the start
/// of a repetition.
pub const STEP_NS: u64 = 10_000;

/// A factor for mixing bits: the fractional part of the golden ratio as an odd number.
const FACTOR: u64 = 0x9e37_79b9_7f4a_7c15;

/// The result of verifying a value that was read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ChecksumResult {
    /// The value is correct and was written to the key from which it was read.
    Intact,
    /// The value is correct, but it was written to another key than the one from which it was read.
    Foreign,
    /// The value has a wrong checksum or none at all.
    Corrupt,
}

/// Writes the header with the checksum for a value of key `key`, which fills `buffer` from `start` on. The first
/// [`SEAL_BYTES`] of the value are overwritten. A shorter value stays unchanged.
pub(crate) fn write_checksum(key: u64, version: u32, buffer: &mut [u8], start: usize) {
    let Some((head, contents)) = buffer
        .get_mut(start..)
        .and_then(|value| value.split_at_mut_checked(SEAL_BYTES))
    else {
        return;
    };
    let length = (SEAL_BYTES + contents.len()) as u64 | u64::from(version) << 32;
    let mut sum = Checksum::new(key, length);
    sum.push(contents);
    let words = [key, length, sum.value()];
    for (place, word) in head.as_chunks_mut().0.iter_mut().zip(words) {
        *place = word.to_le_bytes();
    }
}

/// Verifies the checksums of values, one after another. The bytes of a value may arrive in several pieces.
#[derive(Debug, Clone, Default)]
pub struct Verifier {
    head: [u8; SEAL_BYTES],
    /// Number of bytes of the current value that have arrived.
    seen: u64,
    sum: Checksum,
}

impl Verifier {
    /// Adds the next bytes of the current value to its checksum.
    pub fn push(&mut self, piece: &[u8]) {
        let missing = SEAL_BYTES.saturating_sub(self.seen as usize);
        let (head, contents) = piece.split_at(missing.min(piece.len()));
        let at = SEAL_BYTES - missing;
        self.head[at..at + head.len()].copy_from_slice(head);
        self.seen += piece.len() as u64;
        if missing > 0 && missing == head.len() {
            let [key, length, _] = self.words();
            self.sum = Checksum::new(key, length);
        }
        self.sum.push(contents);
    }

    /// Returns the version that the current value contains. All bytes of the value must have arrived.
    #[must_use]
    pub fn version(&self) -> u32 {
        let [_, length, _] = self.words();
        (length >> 32) as u32
    }

    /// Returns whether the current value is correct and belongs to the key `key`. After that, the next value can start.
    pub fn finish(&mut self, key: u64) -> ChecksumResult {
        let [sealed, length, sum] = self.words();
        let length = length & u64::from(u32::MAX);
        let whole = self.seen == length && length >= SEAL_BYTES as u64 && sum == self.sum.value();
        *self = Self::default();
        match (whole, sealed == key) {
            (false, _) => ChecksumResult::Corrupt,
            (true, false) => ChecksumResult::Foreign,
            (true, true) => ChecksumResult::Intact,
        }
    }

    fn words(&self) -> [u64; 3] {
        let (words, _) = self.head.as_chunks::<8>();
        let word = |index: usize| words.get(index).map_or(0, |word| u64::from_le_bytes(*word));
        [word(0), word(1), word(2)]
    }
}

/// The checksum of a value whose bytes arrive in several pieces.
#[derive(Debug, Clone, Default)]
struct Checksum {
    state: u64,
    /// The last bytes of the value so far, which do not fill a word of eight bytes yet.
    rest: [u8; 8],
    length: usize,
}

impl Checksum {
    fn new(key: u64, length: u64) -> Self {
        Self {
            state: mix(key) ^ length.wrapping_mul(FACTOR),
            ..Self::default()
        }
    }

    fn push(&mut self, mut piece: &[u8]) {
        if self.length > 0 {
            let (front, back) = piece.split_at(piece.len().min(8 - self.length));
            self.rest[self.length..self.length + front.len()].copy_from_slice(front);
            self.length += front.len();
            if self.length < 8 {
                return;
            }
            (self.state, self.length, piece) = (step(self.state, self.rest), 0, back);
        }
        let (words, rest) = piece.as_chunks::<8>();
        self.state = words
            .iter()
            .fold(self.state, |state, word| step(state, *word));
        self.rest[..rest.len()].copy_from_slice(rest);
        self.length = rest.len();
    }

    fn value(&self) -> u64 {
        let mut last = self.rest;
        last[self.length..].fill(0);
        mix(if self.length > 0 {
            step(self.state, last)
        } else {
            self.state
        })
    }
}

fn step(state: u64, word: [u8; 8]) -> u64 {
    (state ^ u64::from_le_bytes(word))
        .wrapping_mul(FACTOR)
        .rotate_left(29)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const VERSION: u32 = 0x8000_0001;

    fn sealed(key: u64, contents: &[u8]) -> Vec<u8> {
        let mut value = [&b"before"[..], &[0; SEAL_BYTES], contents].concat();
        write_checksum(key, VERSION, &mut value, 6);
        value.split_off(6)
    }

    fn verdict(value: &[u8], key: u64) -> ChecksumResult {
        let mut verifier = Verifier::default();
        verifier.push(value);
        verifier.finish(key)
    }

    proptest! {
        #[test]
        fn values_in_pieces_of_any_length_are_verified(
            key: u64,
            contents in prop::collection::vec(any::<u8>(), 0..200),
            cuts in prop::collection::vec(any::<prop::sample::Index>(), 0..9),
        ) {
            let value = sealed(key, &contents);
            let mut cuts: Vec<usize> = cuts.iter().map(|cut| cut.index(value.len() + 1)).collect();
            cuts.extend([0, value.len()]);
            cuts.sort_unstable();
            let mut verifier = Verifier::default();
            for (asked, expected) in [(key, ChecksumResult::Intact), (key ^ 1, ChecksumResult::Foreign)] {
                cuts.windows(2).for_each(|ends| verifier.push(&value[ends[0]..ends[1]]));
                prop_assert_eq!(verifier.version(), VERSION);
                prop_assert_eq!(verifier.finish(asked), expected);
            }
        }

        #[test]
        fn any_changed_byte_is_detected(
            contents in prop::collection::vec(any::<u8>(), 0..200),
            at: prop::sample::Index,
            change in 1..=255u8,
            cut: prop::sample::Index,
        ) {
            let value = sealed(7, &contents);
            let mut changed = value.clone();
            changed[at.index(value.len())] ^= change;
            prop_assert_eq!(verdict(&changed, 7), ChecksumResult::Corrupt);
            prop_assert_eq!(verdict(&value[..cut.index(value.len())], 7), ChecksumResult::Corrupt);
            prop_assert_eq!(verdict(&[&value[..], b"\0"].concat(), 7), ChecksumResult::Corrupt);
        }
    }

    #[test]
    fn values_without_a_checksum_are_corrupt() {
        for value in [
            &b""[..],
            b"value-7",
            &[0; SEAL_BYTES],
            &[0; 100],
            &[255; 100],
        ] {
            assert_eq!(verdict(value, 0), ChecksumResult::Corrupt);
        }
        let mut short = b"short".to_vec();
        write_checksum(1, 0, &mut short, 0);
        assert_eq!(short, b"short");
    }
}
