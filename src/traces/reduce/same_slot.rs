//! Replaces an ID by another of the same form and with the same CRC16, so that every key that has it stays in its hash slot.
//!
//! A CRC is linear. Two texts of the same length and checksum can therefore replace each other within any name, without a change of that
//! name's checksum. Up to 16 bits at the end of an ID serve as check bits, which follow from the other characters and the checksum. The
//! secret puts all values of the other characters into one cycle, and an ID becomes the next one in it whose check bits give characters of
//! the right kinds. That is a permutation, so different IDs stay different.

use super::keyed_hash::KeyedHash;
use cachebench_traffic::slot::crc16;

const ROUNDS: u64 = 4;
/// Check bits are sought among so many characters.
const CHECKED_PLACES_MAX: usize = 12;
/// So many candidates are examined for an ID that has its checksum to itself.
const SEARCH_MAX: usize = 1000;

/// A character of an ID, and the run of bytes within which it changes.
#[derive(Debug, Clone, Copy)]
struct Place {
    at: usize,
    first: u8,
    size: u8,
}

impl Place {
    fn has(self, byte: u8) -> bool {
        byte.wrapping_sub(self.first) < self.size
    }

    /// The number of low bits in which its bytes differ.
    fn bits(self) -> u32 {
        u8::BITS - (self.first ^ (self.first + (self.size - 1))).leading_zeros()
    }
}

/// The characters of an ID that change. Punctuation stays, also where it is written as `%40`.
pub(super) struct Form {
    places: Vec<Place>,
}

impl Form {
    /// `follows_percent` tells whether the ID comes directly after a `%`.
    pub(super) fn of(id: &[u8], follows_percent: bool) -> Self {
        let letters = if is_hexadecimal(id) { 6 } else { 26 };
        let is_escape = |at: usize| {
            let has_percent = at
                .checked_sub(1)
                .map_or(follows_percent, |before| id[before] == b'%');
            has_percent
                && matches!(id[at..], [b'2'..=b'4', second, ..] if second.is_ascii_hexdigit())
        };
        let place = |(at, byte): (usize, &u8)| {
            let (first, size) = match byte {
                _ if is_escape(at) || at > 0 && is_escape(at - 1) => return None,
                b'0'..=b'9' => (b'0', 10),
                b'a'..=b'z' => (b'a', letters),
                b'A'..=b'Z' => (b'A', letters),
                0..0x20 => (0, 0x20),
                0x80.. => (0x80, 0x80),
                _ => return None,
            };
            Some(Place { at, first, size })
        };
        Self {
            places: id.iter().enumerate().filter_map(place).collect(),
        }
    }

    /// The number of IDs of this form.
    pub(super) fn count(&self) -> u64 {
        let sizes = self.places.iter().map(|place| u64::from(place.size));
        sizes.fold(1, u64::saturating_mul)
    }

    /// Replaces `id` by another one that `fits`, which it must do itself. Only an ID that is too short to share its checksum with
    /// another gets a new one.
    pub(super) fn permute(&self, id: &mut [u8], hash: &KeyedHash, fits: impl Fn(&[u8]) -> bool) {
        let is_hex = is_hexadecimal(id);
        let fits = |id: &[u8]| is_hexadecimal(id) == is_hex && fits(id);
        let checks = CheckBits::choose(&self.places, id.len());
        let mut free = self.places.clone();
        free.retain(|place| checks.places.iter().all(|check| check.at != place.at));
        let next_with_same_checksum = |id: &[u8]| {
            let (checksum, mut next) = (crc16(0, id), id.to_vec());
            let cycle = Cycle {
                hash,
                places: &free,
                tweak: checksum.into(),
            };
            cycle.advance(&mut next, |next| checks.set(next, checksum) && fits(next));
            next
        };
        let next = next_with_same_checksum(id);
        if next != id {
            return id.copy_from_slice(&next);
        }
        // Such IDs replace each other. Where they are too rare to be found, so are their collisions with others.
        let mut searched = 0;
        let cycle = Cycle {
            hash,
            places: &self.places,
            tweak: 1 << u16::BITS,
        };
        cycle.advance(id, |next| {
            searched += 1;
            fits(next) && (searched > SEARCH_MAX || next_with_same_checksum(next) == next)
        });
    }
}

fn is_hexadecimal(id: &[u8]) -> bool {
    id.iter()
        .all(|byte| byte.is_ascii_hexdigit() || !byte.is_ascii_alphabetic())
}

/// Bits of an ID whose effects on the checksum are linearly independent, in echelon form.
#[derive(Default)]
struct CheckBits {
    places: Vec<Place>,
    /// The position of each check bit in the ID, and its mask.
    bits: Vec<(usize, u8)>,
    /// For each bit of the checksum, a change whose highest bit that is, and the set of check bits that cause it.
    rows: [(u16, u16); u16::BITS as usize],
}

impl CheckBits {
    /// Takes the last characters of which all bits are independent of those taken before.
    fn choose(places: &[Place], length: usize) -> Self {
        let mut checks = Self::default();
        for place in places.iter().rev().take(CHECKED_PLACES_MAX) {
            let (rows, count) = (checks.rows, checks.bits.len());
            if count + place.bits() as usize > rows.len() {
                continue;
            }
            if (0..place.bits()).all(|bit| checks.add(place.at, 1 << bit, length)) {
                checks.places.push(*place);
            } else {
                checks.rows = rows;
                checks.bits.truncate(count);
            }
        }
        checks
    }

    /// Returns whether the bit is independent of the earlier ones.
    fn add(&mut self, at: usize, mask: u8, length: usize) -> bool {
        let effect = (at + 1..length).fold(crc16(0, &[mask]), |sum, _| crc16(sum, &[0]));
        let (rest, causes) = self.reduce(effect);
        let Some(highest) = rest.checked_ilog2() else {
            return false;
        };
        self.rows[highest as usize] = (rest, causes | 1 << self.bits.len());
        self.bits.push((at, mask));
        true
    }

    /// Returns what the check bits cannot cause of a `change` of the checksum, and the set of those that cause the rest.
    fn reduce(&self, mut change: u16) -> (u16, u16) {
        let mut causes = 0;
        while let Some(highest) = change.checked_ilog2()
            && let (row @ 1.., bits) = self.rows[highest as usize]
        {
            change ^= row;
            causes ^= bits;
        }
        (change, causes)
    }

    /// Tries to give `id` this `checksum`. Returns whether it has it, with characters of the right kinds.
    fn set(&self, id: &mut [u8], checksum: u16) -> bool {
        let (0, causes) = self.reduce(crc16(0, id) ^ checksum) else {
            return false;
        };
        for (number, (at, mask)) in self.bits.iter().enumerate() {
            if causes >> number & 1 == 1 {
                id[*at] ^= mask;
            }
        }
        self.places.iter().all(|place| place.has(id[place.at]))
    }
}

/// All values of some characters, in the order of their ciphertexts under a Feistel network. Unlike the network itself, a step in that
/// order leaves no value as it is.
struct Cycle<'a> {
    hash: &'a KeyedHash,
    places: &'a [Place],
    tweak: u64,
}

impl Cycle<'_> {
    /// Moves `id` on until it `is_valid`. At the latest, that must be so for the ID with which it began.
    fn advance(&self, id: &mut [u8], mut is_valid: impl FnMut(&mut [u8]) -> bool) {
        let mut position: Vec<u8> = self
            .places
            .iter()
            .map(|place| id[place.at] - place.first)
            .collect();
        (0..ROUNDS).for_each(|round| self.mix(&mut position, round, false));
        let mut digits = position.clone();
        loop {
            for (digit, place) in position.iter_mut().zip(self.places) {
                *digit = (*digit + 1) % place.size;
                if *digit > 0 {
                    break;
                }
            }
            digits.copy_from_slice(&position);
            (0..ROUNDS)
                .rev()
                .for_each(|round| self.mix(&mut digits, round, true));
            for (digit, place) in digits.iter().zip(self.places) {
                id[place.at] = place.first + digit;
            }
            if is_valid(id) {
                return;
            }
        }
    }

    /// One round: adds a hash of one half of the `digits` to the other half, or takes it away again.
    fn mix(&self, digits: &mut [u8], round: u64, is_inverse: bool) {
        let middle = digits.len() / 2;
        let (left, right) = digits.split_at_mut(middle);
        let (changed, other, places) = if round.is_multiple_of(2) {
            (left, right, &self.places[..middle])
        } else {
            (right, left, &self.places[middle..])
        };
        // The highest bit keeps these hashes apart from those of members.
        let mut random = self.hash.hash(1 << 63 | self.tweak << 8 | round, other);
        for (number, (digit, place)) in changed.iter_mut().zip(places).enumerate() {
            if number > 0 && number % 8 == 0 {
                random = self.hash.hash(random, &[]);
            }
            let size = u16::from(place.size);
            let step = (u16::from(random.to_le_bytes()[number % 8]) * size) >> 8;
            let sum = u16::from(*digit) + if is_inverse { size - step } else { step };
            *digit = if sum < size { sum } else { sum - size } as u8;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    fn permuted(id: &[u8]) -> Vec<u8> {
        let mut other = id.to_vec();
        Form::of(id, false).permute(&mut other, &KeyedHash::new(b"secret"), |_| true);
        other
    }

    #[test]
    fn all_ids_of_a_form_stay_different_and_none_stays_as_it_is() {
        let hash = KeyedHash::new(b"secret");
        let ids = (0..20_000).map(|number| format!("{number:06}").into_bytes());
        let words = (0..26 * 26 * 26)
            .map(|n: u32| [n / 676, n / 26, n].map(|n| b'a' + (n % 26) as u8).to_vec());
        let mut seen = BTreeSet::new();
        for id in ids.chain(words) {
            let mut other = id.clone();
            Form::of(&id, false).permute(&mut other, &hash, |_| true);
            assert_ne!(other, id);
            assert!(seen.insert(other), "{}", id.escape_ascii());
        }
    }

    proptest::proptest! {
        #[test]
        fn a_long_id_keeps_its_checksum_and_its_form(id in "[0-9]{8,19}|[0-9a-f]{10,40}|[0-9a-zA-Z]{8}[-_/.@ü0-9a-zA-Z]{0,60}") {
            let (id, other) = (id.as_bytes(), permuted(id.as_bytes()));
            let kinds = |id: &[u8]| -> Vec<u8> {
                id.iter().map(|byte| match byte {
                    b'0'..=b'9' => b'0',
                    b'a'..=b'z' => b'a',
                    b'A'..=b'Z' => b'A',
                    0x80.. => 0x80,
                    other => *other,
                }).collect()
            };
            proptest::prop_assert_ne!(id, &other);
            proptest::prop_assert_eq!(kinds(id), kinds(&other));
            proptest::prop_assert_eq!(crc16(0, id), crc16(0, &other));
        }
    }
}
