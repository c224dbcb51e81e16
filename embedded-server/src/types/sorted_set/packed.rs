//! A sorted set as a packed list with one element for each member, in the order of the scores.
//!
//! ```text
//! form of the score (1 byte) | 0, 2, 4 or 8 bytes of the score | member
//! ```

use super::btree::Key;
use super::order;
use crate::types::buffer::are_equal;
use crate::types::packed_list::{PackedList, Position};

/// The forms of a score. A lower number is itself the score.
const INTEGER_16: u8 = 252;
const INTEGER_32: u8 = 253;
/// A number of thousandths in 32 bits, such as a price or a rating.
const THOUSANDTHS: u8 = 254;
const FLOAT: u8 = 255;

/// Encodes a score in its shortest form that keeps all its bits. Returns the bytes and how many of them are used.
#[inline]
fn encode(score: f64) -> ([u8; 9], usize) {
    let is_same = |decoded: f64| decoded.to_bits() == score.to_bits();
    let integer = score as i32;
    let (form, number, len) = if is_same(integer.into()) {
        match integer {
            0.. if integer < INTEGER_16.into() => (integer as u8, 0, 0),
            -32_768..=32_767 => (INTEGER_16, integer as u64, 2),
            _ => (INTEGER_32, integer as u64, 4),
        }
    } else {
        match (score * 1000.0 + 0.5_f64.copysign(score)) as i32 {
            parts if is_same(f64::from(parts) / 1000.0) => (THOUSANDTHS, parts as u64, 4),
            _ => (FLOAT, score.to_bits(), 8),
        }
    };
    let mut bytes = [form; 9];
    bytes[1..].copy_from_slice(&number.to_le_bytes());
    (bytes, 1 + len)
}

/// Returns the member and the score in an element of the packed list.
#[inline]
pub(super) fn decode(element: &[u8]) -> (&[u8], f64) {
    match *element {
        [score @ ..INTEGER_16, ref member @ ..] => (member, score.into()),
        [INTEGER_16, a, b, ref member @ ..] => (member, i16::from_le_bytes([a, b]).into()),
        [INTEGER_32, a, b, c, d, ref member @ ..] => {
            (member, i32::from_le_bytes([a, b, c, d]).into())
        }
        [THOUSANDTHS, a, b, c, d, ref member @ ..] => {
            (member, f64::from(i32::from_le_bytes([a, b, c, d])) / 1000.0)
        }
        _ => super::split_record(element.get(1..).unwrap_or_default()),
    }
}

/// A member that was found in a packed list.
#[derive(Clone, Copy)]
pub(super) struct Found {
    /// The position of its element.
    pub(super) at: Position,
    /// The number of members before it.
    pub(super) rank: usize,
    /// Its score.
    pub(super) score: f64,
}

/// Searches for a member.
#[inline]
pub(super) fn find(packed: &PackedList, member: &[u8]) -> Option<Found> {
    let (mut rest, mut rank) = (packed.iter(), 0);
    let len = rest.byte_len();
    loop {
        let at = len - rest.byte_len();
        let element = rest.next()?;
        // An element ends with its member, so most can be passed over without decoding the score.
        if member
            .last()
            .is_none_or(|last| element.last() == Some(last))
        {
            let (candidate, score) = decode(element);
            if are_equal(candidate, member) {
                return Some(Found { at, rank, score });
            }
        }
        rank += 1;
    }
}

/// Inserts a new member. The search for its position starts at the end, since scores often grow with time.
pub(super) fn insert(packed: &mut PackedList, key: Key<'_>) {
    let mut rest = packed.iter();
    let mut at = rest.byte_len();
    while let Some((member, score)) = rest.next_back().map(decode)
        && order(score, member, key).is_ge()
    {
        at = rest.byte_len();
    }
    let (score, len) = encode(key.score);
    packed.insert_parts(at, &[&score[..len], key.member]);
}

#[cfg(test)]
mod tests {
    use super::{decode, encode};
    use proptest::prelude::*;

    /// Checks that a score is decoded with all its bits. Returns the length of its encoding.
    fn encoded_len(score: f64) -> usize {
        let (bytes, len) = encode(score);
        let element = [&bytes[..len], b"member"].concat();
        let (member, decoded) = decode(&element);
        assert_eq!(
            (member, decoded.to_bits()),
            (&b"member"[..], score.to_bits())
        );
        len
    }

    #[test]
    fn common_scores_are_short() {
        let scores = [
            0.0,
            251.0,
            252.0,
            -1.0,
            32_768.0,
            19.99,
            -0.001,
            0.0001,
            -0.0,
            3e9,
            f64::INFINITY,
        ];
        assert_eq!(scores.map(encoded_len), [1, 1, 3, 3, 5, 5, 5, 9, 9, 9, 9]);
    }

    proptest! {
        #[test]
        fn every_score_is_decoded_exactly(float: f64, integer: i32, short: i16) {
            prop_assert!(encoded_len(float) <= 9);
            prop_assert!(encoded_len(f64::from(integer) / 1000.0) <= 5);
            prop_assert!(encoded_len(integer.into()) <= 5);
            prop_assert!(encoded_len(short.into()) <= 3);
        }
    }
}
