//! Packs one bit or one number per key into text for the recording.
//!
//! Bits are stored with key 0 as the lowest bit of the first byte. For numbers, the difference to the previous number
//! is stored; the first number is stored as its difference to 0. Equal differences in a row are stored as a pair of the
//! difference (zigzag-encoded) and a repeat count, both as LEB128. The bytes are encoded as base64. Numbers that rise
//! evenly from key to key take only a few bytes, a random permutation about five bytes per key.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use super::records::SurvivalRecord;

/// Maximum number of keys to unpack, so that a corrupt recording cannot use up all memory.
const KEYS_MAX: u64 = 1 << 28;

/// The error for packed bits or numbers that cannot be decoded.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "the recording is corrupt: its data about single keys {0}; copy the recording again, or run the workload again"
)]
pub struct Damaged(&'static str);

impl SurvivalRecord {
    /// Returns the share of all accesses that went to keys that were present at the end of the run. `None` if the
    /// recording is corrupt.
    #[must_use]
    pub fn accesses_of_survivors(&self, keys: u64) -> Option<f64> {
        let is_present = unpack_bits(&self.present_bits, keys).ok()?;
        let accesses = unpack_numbers(&self.touches, keys).ok()?;
        let all: u64 = accesses.iter().copied().map(u64::from).sum();
        let kept = accesses.iter().zip(is_present).filter(|(_, is)| *is);
        let kept: u64 = kept.map(|(count, _)| u64::from(*count)).sum();
        Some(kept as f64 / all.max(1) as f64)
    }
}

/// Packs one bit per key into base64 text.
pub fn pack_bits(bits: impl IntoIterator<Item = bool>) -> String {
    let mut bytes = Vec::new();
    for (index, bit) in bits.into_iter().enumerate() {
        if index % 8 == 0 {
            bytes.push(0);
        }
        if let Some(last) = bytes.last_mut() {
            *last |= u8::from(bit) << (index % 8);
        }
    }
    STANDARD.encode(bytes)
}

/// Unpacks the bits of `count` keys from the text that [`pack_bits`] returned.
///
/// # Errors
/// When the text is not base64 or contains another number of keys.
pub fn unpack_bits(text: &str, count: u64) -> Result<Vec<bool>, Damaged> {
    let bytes = STANDARD
        .decode(text)
        .map_err(|_| Damaged("is not valid base64"))?;
    if bytes.len() as u64 != count.div_ceil(8) {
        return Err(Damaged("is for another number of keys"));
    }
    let bits = bytes
        .iter()
        .flat_map(|byte| (0..8).map(move |bit| byte >> bit & 1 == 1));
    Ok(bits
        .take(usize::try_from(count).unwrap_or(usize::MAX))
        .collect())
}

/// Packs one number per key into base64 text.
pub fn pack_numbers(numbers: impl IntoIterator<Item = u32>) -> String {
    let mut bytes = Vec::new();
    let mut before = 0_u32;
    let mut run: Option<(i32, u64)> = None;
    for number in numbers {
        let difference = number.wrapping_sub(before).cast_signed();
        before = number;
        run = match run {
            Some((repeated, times)) if repeated == difference => Some((repeated, times + 1)),
            other => {
                push_run(&mut bytes, other);
                Some((difference, 1))
            }
        };
    }
    push_run(&mut bytes, run);
    STANDARD.encode(bytes)
}

/// Unpacks the numbers of `count` keys from the text that [`pack_numbers`] returned.
///
/// # Errors
/// When the text is not base64, is truncated, or contains another number of keys.
pub fn unpack_numbers(text: &str, count: u64) -> Result<Vec<u32>, Damaged> {
    let bytes = STANDARD
        .decode(text)
        .map_err(|_| Damaged("is not valid base64"))?;
    if count > KEYS_MAX {
        return Err(Damaged("is for too many keys"));
    }
    let mut bytes = bytes.iter().copied().peekable();
    let mut numbers = Vec::new();
    let mut number = 0_u32;
    while bytes.peek().is_some() {
        let difference = unzigzag(next_varint(&mut bytes)?);
        let times = next_varint(&mut bytes)?;
        if times > count - numbers.len() as u64 {
            return Err(Damaged("has more values than expected"));
        }
        for _ in 0..times {
            number = number.wrapping_add(difference);
            numbers.push(number);
        }
    }
    if numbers.len() as u64 != count {
        return Err(Damaged("has fewer values than expected"));
    }
    Ok(numbers)
}

fn push_run(bytes: &mut Vec<u8>, run: Option<(i32, u64)>) {
    if let Some((difference, times)) = run {
        push_varint(
            bytes,
            u64::from(((difference << 1) ^ (difference >> 31)).cast_unsigned()),
        );
        push_varint(bytes, times);
    }
}

fn unzigzag(value: u64) -> u32 {
    let value = value as u32;
    (value >> 1) ^ (value & 1).wrapping_neg()
}

fn push_varint(bytes: &mut Vec<u8>, mut value: u64) {
    while value >= 0x80 {
        bytes.push(value as u8 | 0x80);
        value >>= 7;
    }
    bytes.push(value as u8);
}

fn next_varint(bytes: &mut impl Iterator<Item = u8>) -> Result<u64, Damaged> {
    let mut value = 0_u64;
    for shift in (0..63).step_by(7) {
        let byte = bytes.next().ok_or(Damaged("is truncated"))?;
        value |= u64::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Ok(value);
        }
    }
    Err(Damaged("contains an invalid number"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn sequential_accesses_are_compressed_to_a_few_bytes() {
        let packed = pack_numbers((0..10_000_u32).rev());
        assert!(packed.len() < 20, "{packed}");
        let expected: Vec<u32> = (0..10_000).rev().collect();
        assert_eq!(unpack_numbers(&packed, 10_000).unwrap(), expected);
    }

    #[test]
    fn a_difference_in_the_number_of_keys_is_detected() {
        assert!(unpack_numbers(&pack_numbers([1, 2, 3]), 2).is_err());
        assert!(unpack_numbers(&pack_numbers([1, 2, 3]), 4).is_err());
        assert!(unpack_bits(&pack_bits([true; 9]), 8).is_err());
        assert_eq!(
            pack_bits([true, false, false, false, false, false, false, false, true]),
            "AQE="
        );
    }

    proptest! {
        #[test]
        fn packed_numbers_are_read_as_written(numbers in proptest::collection::vec(any::<u32>(), 0..200)) {
            let packed = pack_numbers(numbers.iter().copied());
            prop_assert_eq!(unpack_numbers(&packed, numbers.len() as u64).unwrap(), numbers);
        }

        #[test]
        fn packed_bits_are_read_as_written(bits in proptest::collection::vec(any::<bool>(), 0..100)) {
            let packed = pack_bits(bits.iter().copied());
            prop_assert_eq!(unpack_bits(&packed, bits.len() as u64).unwrap(), bits);
        }

        #[test]
        fn arbitrary_bytes_never_cause_a_panic(bytes in proptest::collection::vec(any::<u8>(), 0..60), count in 0_u64..1000) {
            let text = STANDARD.encode(bytes);
            if let Ok(numbers) = unpack_numbers(&text, count) {
                prop_assert_eq!(numbers.len() as u64, count);
            }
        }
    }
}
