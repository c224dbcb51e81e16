//! Sets of integers, like Redis's intset: a sorted array that is searched by binary search.

use super::buffer::Buffer;

/// A sorted array of distinct integers of 16, 32 or 64 bits each. The array uses the smallest width that fits all its members,
/// and never returns to a smaller one.
// The buffer contains the width in one byte and then the integers, or nothing before the first insertion.
#[derive(Debug, Clone, Default)]
pub(crate) struct IntSet(Buffer);

/// Decodes an integer of `N` bytes.
#[inline]
fn decode<const N: usize>(bytes: &[u8; N]) -> i64 {
    let mut wide = [0; 8];
    wide[8 - N..].copy_from_slice(bytes);
    i64::from_le_bytes(wide) >> (64 - 8 * N)
}

/// Runs `$code` with the array of encoded integers, whichever of the three widths they have.
macro_rules! each_width {
    ($content:expr, $values:ident => $code:expr) => {
        match $content {
            (2, bytes) => {
                let $values = bytes.as_chunks::<2>().0;
                $code
            }
            (4, bytes) => {
                let $values = bytes.as_chunks::<4>().0;
                $code
            }
            (_, bytes) => {
                let $values = bytes.as_chunks::<8>().0;
                $code
            }
        }
    };
}

/// Returns how many bytes `value` needs: 2, 4 or 8.
#[inline]
fn width_of(value: i64) -> usize {
    match value {
        _ if i16::try_from(value).is_ok() => 2,
        _ if i32::try_from(value).is_ok() => 4,
        _ => 8,
    }
}

/// Encodes `value` in all bytes of `place`, which has one of the three widths.
#[inline(always)]
fn encode(place: &mut [u8], value: i64) {
    match place.len() {
        2 => place.copy_from_slice(&(value as i16).to_le_bytes()),
        4 => place.copy_from_slice(&(value as i32).to_le_bytes()),
        _ => place.copy_from_slice(&value.to_le_bytes()),
    }
}

/// Searches sorted integers of `N` bytes, and compares them in their own width.
#[inline(always)]
fn search_in<const N: usize, T: Ord + Copy>(
    bytes: &[u8],
    value: T,
    decode: impl Fn([u8; N]) -> T,
) -> Result<usize, usize> {
    let values = bytes.as_chunks().0;
    // Ids often grow with time, and set operations add their results in ascending order.
    if values.last().is_none_or(|&last| decode(last) < value) {
        return Err(values.len());
    }
    values.binary_search_by_key(&value, |&bytes| decode(bytes))
}

impl IntSet {
    /// Returns the number of integers in the set.
    #[inline]
    pub(crate) fn len(&self) -> usize {
        self.0.count()
    }

    /// Returns the heap memory of the set in bytes.
    #[inline]
    pub(crate) fn memory_bytes(&self) -> usize {
        self.0.memory_bytes()
    }

    /// Returns whether the set contains `value`.
    #[inline]
    pub(crate) fn contains(&self, value: i64) -> bool {
        self.search(self.content(), value).is_ok()
    }

    /// Returns the integer at `index` of the set. The integers are in ascending order.
    #[inline]
    pub(crate) fn get(&self, index: usize) -> Option<i64> {
        each_width!(self.content(), values => values.get(index).map(decode))
    }

    /// Returns the integers in ascending order.
    pub(crate) fn iter(&self) -> impl Iterator<Item = i64> {
        let content = self.content();
        (0..self.len())
            .map_while(move |index| each_width!(content, values => values.get(index).map(decode)))
    }

    /// Adds `value`. Returns whether it is new.
    pub(crate) fn insert(&mut self, value: i64) -> bool {
        let content @ (mut width, integers) = self.content();
        let Err(index) = self.search(content, value) else {
            return false;
        };
        if integers.is_empty() || width_of(value) > width {
            width = width.max(width_of(value));
            self.widen_to(width);
        }
        encode(self.0.insert(1 + index * width, width), value);
        true
    }

    /// Removes `value`. Returns whether it existed.
    pub(crate) fn remove(&mut self, value: i64) -> bool {
        let content @ (width, _) = self.content();
        let found = self.search(content, value);
        found
            .map(|index| self.0.remove(1 + index * width, width, 1))
            .is_ok()
    }

    /// Removes the integer at `index`, which must exist.
    #[inline]
    pub(super) fn remove_at(&mut self, index: usize) {
        let width = self.width();
        self.0.remove(1 + index * width, width, 1);
    }

    /// Returns how many bytes each integer of the set occupies: 2, 4 or 8.
    #[inline]
    pub(crate) fn width(&self) -> usize {
        self.content().0
    }

    /// Returns the width and the encoded integers.
    #[inline(always)]
    fn content(&self) -> (usize, &[u8]) {
        match self.0.bytes() {
            [width, integers @ ..] => (usize::from(*width), integers),
            [] => (2, &[]),
        }
    }

    /// Returns the index of `value` in the `content` of this set, or as an error the index at which it belongs.
    #[inline(always)]
    fn search(&self, content: (usize, &[u8]), value: i64) -> Result<usize, usize> {
        let beyond = |_| Err(if value < 0 { 0 } else { self.len() });
        match content {
            (2, bytes) => i16::try_from(value)
                .map_or_else(beyond, |value| search_in(bytes, value, i16::from_le_bytes)),
            (4, bytes) => i32::try_from(value)
                .map_or_else(beyond, |value| search_in(bytes, value, i32::from_le_bytes)),
            (_, bytes) => search_in(bytes, value, i64::from_le_bytes),
        }
    }

    /// Stores all integers of the set with `width` bytes each.
    #[inline(never)]
    fn widen_to(&mut self, width: usize) {
        let mut wider = Buffer::default();
        let bytes = wider.splice(0, 0, 1 + self.len() * width, self.len());
        bytes[0] = width as u8;
        for (place, value) in bytes[1..].chunks_exact_mut(width).zip(self.iter()) {
            encode(place, value);
        }
        self.0 = wider;
    }
}

/// Parses an integer in its canonical form, without a plus sign or leading zeros. Redis stores only such strings as integers,
/// since they can be restored exactly.
#[inline]
pub(crate) fn parse_integer(bytes: &[u8]) -> Option<i64> {
    let (negative, digits) = match bytes {
        [b'-', digits @ ..] => (true, digits),
        digits => (false, digits),
    };
    match digits {
        [b'0'] if !negative => return Some(0),
        [b'1'..=b'9', ..] if digits.len() <= 19 => {}
        _ => return None,
    }
    // 19 digits fit into 64 bits without a sign.
    let mut value = 0u64;
    for digit in digits {
        if !digit.is_ascii_digit() {
            return None;
        }
        value = value * 10 + u64::from(digit - b'0');
    }
    match negative {
        true => 0i64.checked_sub_unsigned(value),
        false => i64::try_from(value).ok(),
    }
}

#[cfg(test)]
mod tests {
    use super::{IntSet, parse_integer};
    use proptest::prelude::*;
    use std::collections::BTreeSet;

    fn value() -> impl Strategy<Value = i64> {
        prop_oneof![5 => -50i64..50, 1 => -40_000i64..40_000, 1 => any::<i64>()]
    }

    proptest! {
        #[test]
        fn behaves_like_a_sorted_set(ops in prop::collection::vec((any::<bool>(), value()), 1..200)) {
            let (mut set, mut model) = (IntSet::default(), BTreeSet::new());
            for (add, value) in ops {
                if add {
                    prop_assert_eq!(set.insert(value), model.insert(value));
                } else {
                    prop_assert_eq!(set.remove(value), model.remove(&value));
                }
                prop_assert_eq!(set.contains(value), model.contains(&value));
            }
            prop_assert!(set.iter().eq(model.iter().copied()));
            prop_assert!(set.memory_bytes() >= set.len() * set.width());
        }

        #[test]
        fn parses_only_canonical_integers(value in any::<i64>(), text in "[-+]?[0-9]{0,21}") {
            prop_assert_eq!(parse_integer(value.to_string().as_bytes()), Some(value));
            let canonical = text.parse::<i64>().ok().filter(|value| value.to_string() == text);
            prop_assert_eq!(parse_integer(text.as_bytes()), canonical);
        }
    }
}
