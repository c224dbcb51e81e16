//! The hash function for the fields and members of large hashes, sets and sorted sets. It is seeded and fast, and its
//! low bits alone are distributed well enough to select a bucket.
//!
//! The function multiplies 64-bit words and combines the two halves of the 128-bit products, like wyhash (Wang Yi, "Modern
//! Non-Cryptographic Hash Function and Pseudorandom Number Generator"). It is not cryptographic: without the seed it is hard, but
//! not impossible, to find colliding keys.

/// The constants that the hash function mixes with the input: odd numbers with about as many 1 bits as 0 bits.
const MIX: [u64; 3] = [
    0x9e37_79b9_7f4a_7c15,
    0xd6e8_feb8_6659_fd93,
    0xa076_1d64_78bd_642f,
];

/// Multiplies `a` by `b` and returns the exclusive or of the two halves of the 128-bit product.
#[inline]
pub(crate) fn fold(a: u64, b: u64) -> u64 {
    let wide = u128::from(a) * u128::from(b);
    (wide as u64) ^ ((wide >> 64) as u64)
}

/// Reads eight bytes at offset `at`. Returns 0 if the slice is too short, which no caller allows to happen.
#[inline]
fn word(bytes: &[u8], at: usize) -> u64 {
    bytes
        .get(at..)
        .and_then(|rest| rest.first_chunk::<8>())
        .map_or(0, |chunk| u64::from_le_bytes(*chunk))
}

/// Reads four bytes at offset `at`. Returns 0 if the slice is too short, which no caller allows to happen.
#[inline]
fn half(bytes: &[u8], at: usize) -> u64 {
    bytes
        .get(at..)
        .and_then(|rest| rest.first_chunk::<4>())
        .map_or(0, |chunk| u64::from(u32::from_le_bytes(*chunk)))
}

/// Returns two words that together contain every byte of a slice of up to 16 bytes.
#[inline]
fn both_ends(bytes: &[u8]) -> (u64, u64) {
    let len = bytes.len();
    match len {
        8.. => (word(bytes, 0), word(bytes, len - 8)),
        4..=7 => (half(bytes, 0), half(bytes, len - 4)),
        _ => (
            bytes
                .iter()
                .fold(1, |packed, &byte| packed << 8 | u64::from(byte)),
            0,
        ),
    }
}

/// Returns the hash of `bytes`.
#[inline]
pub(crate) fn hash_bytes(seed: u64, bytes: &[u8]) -> u64 {
    let mut state = seed ^ MIX[0];
    let mut rest = bytes;
    while rest.len() > 16 {
        state = fold(word(rest, 0) ^ MIX[1], word(rest, 8) ^ state);
        rest = &rest[16..];
    }
    let (low, high) = both_ends(rest);
    let mixed = fold(low ^ MIX[1], high ^ state);
    fold(mixed ^ MIX[2], MIX[0] ^ bytes.len() as u64)
}

#[cfg(test)]
mod tests {
    use super::hash_bytes;
    use std::collections::HashSet;

    #[test]
    fn prefixes_and_seeds_have_different_hashes() {
        let text = [7u8; 64];
        let seen: HashSet<u64> = (0..=64)
            .flat_map(|len| (0..4).map(move |seed| hash_bytes(seed, &text[..len])))
            .collect();
        assert_eq!(seen.len(), 65 * 4);
    }

    #[test]
    fn low_and_high_bits_are_distributed_evenly() {
        let mut low = [0u32; 256];
        let mut high = [0u32; 256];
        for i in 0..25_600 {
            let hash = hash_bytes(1, format!("element:{i:012}").as_bytes());
            low[(hash & 255) as usize] += 1;
            high[(hash >> 56) as usize] += 1;
        }
        for count in low.iter().chain(&high) {
            assert!(
                (45..=165).contains(count),
                "a bucket of 100 expected holds {count}"
            );
        }
    }
}
