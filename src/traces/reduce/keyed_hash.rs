//! Replaces members and names by others of the same length and kind, depending on a secret key that is stored nowhere.
//!
//! A short word has too few values for a hash: the members 1 to 1,000 would collide. So words are permuted instead, by a Feistel network
//! over their alphabet, which is applied again until the result is of the same kind (cycle walking).

use std::hash::Hasher as _;
use std::io;

use ring::digest::{SHA256, digest};
use ring::rand::SystemRandom;

use crate::trace::recorded::names::{for_each_part, is_hashed, word_length};

const ROUNDS: u8 = 4;

/// The magnitudes from which a server needs more memory for an integer in an intset or a listpack.
const INTEGER_STEPS: [u64; 5] = [1 << 7, 1 << 12, 1 << 15, 1 << 23, 1 << 31];

/// A word is permuted within the first of these sets that has all its bytes, so that a number stays one, and a hexadecimal id too.
const ALPHABETS: [fn(&u8) -> bool; 12] = [
    u8::is_ascii_digit,
    |byte| matches!(byte, b'a'..=b'f'),
    |byte| matches!(byte, b'A'..=b'F'),
    |byte| matches!(byte, b'a'..=b'f' | b'A'..=b'F'),
    u8::is_ascii_lowercase,
    u8::is_ascii_uppercase,
    u8::is_ascii_alphabetic,
    |byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'),
    u8::is_ascii_alphanumeric,
    |byte| is_hashed(*byte),
    |byte| matches!(byte, b' '..=b'~'),
    |_| true,
];

/// The value of a word that servers store as an integer.
pub fn integer(word: &[u8]) -> Option<i64> {
    match word {
        [b'0'] => Some(0),
        [b'1'..=b'9', ..] | [b'-', b'1'..=b'9', ..] if word.len() <= 20 => {
            str::from_utf8(word).ok()?.parse().ok()
        }
        _ => None,
    }
}

/// The integer nearest to 0 that has as many digits as `number`, and needs as much memory.
pub(super) fn smallest_like(number: i64) -> i64 {
    let magnitude = number.unsigned_abs();
    let power = magnitude.checked_ilog10().map_or(1, |log| 10_u64.pow(log));
    let steps = INTEGER_STEPS
        .iter()
        .map(|step| step + u64::from(number < 0));
    let step = steps.filter(|step| *step <= magnitude).max();
    let smallest = power.max(step.unwrap_or(0)).cast_signed();
    if number < 0 { -smallest } else { smallest }
}

struct Alphabet {
    bytes: Vec<u8>,
    /// The index of each byte in `bytes`.
    places: [u8; 256],
}

/// A keyed hash function, and the permutations that are made of it.
pub struct KeyedHash {
    key: (u64, u64),
    alphabets: Vec<Alphabet>,
    /// For each byte, a bit for each alphabet that has it.
    memberships: [u16; 256],
}

impl KeyedHash {
    /// A hash whose secret ends with this process.
    pub fn random() -> io::Result<Self> {
        let secret = ring::rand::generate::<[u8; 32]>(&SystemRandom::new());
        let secret = secret.map_err(|_| io::Error::other("the system gives no random numbers"))?;
        Ok(Self::new(&secret.expose()))
    }

    pub fn new(secret: &[u8]) -> Self {
        let mut key = [0; 16];
        key.copy_from_slice(&digest(&SHA256, secret).as_ref()[..16]);
        let key = u128::from_le_bytes(key);
        let mut memberships = [0; 256];
        let alphabet = |(index, has): (usize, &fn(&u8) -> bool)| {
            let (bytes, mut places): (Vec<u8>, _) = ((0..=u8::MAX).filter(has).collect(), [0; 256]);
            for (place, byte) in bytes.iter().enumerate() {
                places[usize::from(*byte)] = place as u8;
                memberships[usize::from(*byte)] |= 1 << index;
            }
            Alphabet { bytes, places }
        };
        Self {
            key: (key as u64, (key >> 64) as u64),
            alphabets: ALPHABETS.iter().enumerate().map(alphabet).collect(),
            memberships,
        }
    }

    #[allow(
        deprecated,
        reason = "its replacement takes no key, and may change between releases of Rust"
    )]
    pub(super) fn hash(&self, purpose: u64, bytes: &[u8]) -> u64 {
        let mut hasher = std::hash::SipHasher::new_with_keys(self.key.0, self.key.1);
        hasher.write(&purpose.to_le_bytes());
        hasher.write(bytes);
        hasher.finish()
    }

    /// Replaces a field or a member. An integer becomes one that needs as much memory, and nothing else becomes an integer.
    pub(super) fn member(&self, word: &mut [u8]) {
        let class = |word: &[u8]| integer(word).map(smallest_like);
        match (class(word), word) {
            (Some(wanted @ ..0), [_, digits @ ..]) => self.permute(digits, |digits| {
                let magnitude = str::from_utf8(digits)
                    .ok()
                    .and_then(|text| text.parse().ok());
                let number = magnitude.and_then(|magnitude| 0_i64.checked_sub_unsigned(magnitude));
                number.map(smallest_like) == Some(wanted)
            }),
            (wanted, word) => self.permute(word, |word| class(word) == wanted),
        }
    }

    /// Replaces the words and numbers of a name. Equal ones stay equal in all names, and so do hash tags.
    pub(super) fn name(&self, name: &mut [u8]) {
        for_each_part(name, |part| match word_length(part) {
            Some(length) => {
                let (letters, digits) = part.split_at_mut(length);
                self.permute(letters, |_| true);
                self.permute(digits, |_| true);
            }
            None => self.permute(part, |part| word_length(part).is_none()),
        });
    }

    fn alphabet_of(&self, word: &[u8]) -> usize {
        let add = |common: u16, byte: &u8| common & self.memberships[usize::from(*byte)];
        word.iter().fold(u16::MAX, add).trailing_zeros() as usize
    }

    /// Replaces `word` by one of the same alphabet that `fits`. The word itself must fit, so that the search ends.
    fn permute(&self, word: &mut [u8], fits: impl Fn(&[u8]) -> bool) {
        let index = self.alphabet_of(word);
        let tweak = (word.len() as u64) << 32 | (index as u64) << 24;
        while !word.is_empty() {
            let (mut changed, mut other) = word.split_at_mut(word.len().div_ceil(2));
            for round in 0..ROUNDS {
                let tweak = tweak | u64::from(round) << 16;
                self.mix(changed, other, tweak, &self.alphabets[index]);
                std::mem::swap(&mut changed, &mut other);
            }
            if self.alphabet_of(word) == index && fits(word) {
                return;
            }
        }
    }

    /// One round: adds a hash of `other` to `changed`, byte by byte within the alphabet.
    fn mix(&self, changed: &mut [u8], other: &[u8], tweak: u64, alphabet: &Alphabet) {
        let size = alphabet.bytes.len();
        for (number, chunk) in (0..).zip(changed.chunks_mut(8)) {
            let hash = self.hash(tweak | number, other).to_le_bytes();
            for (byte, random) in chunk.iter_mut().zip(hash) {
                let place = usize::from(alphabet.places[usize::from(*byte)]);
                let sum = place + ((usize::from(random) * size) >> 8);
                *byte = alphabet.bytes[if sum < size { sum } else { sum - size }];
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn members_stay_different_and_need_the_same_memory() {
        let hash = KeyedHash::new(b"key");
        let numbers = (-140..140).chain(4000..4200).chain([i64::MIN, i64::MAX]);
        let mut members: Vec<_> = numbers
            .map(|number| number.to_string().into_bytes())
            .collect();
        members.extend((0..100).map(|number| format!("0{number}").into_bytes()));
        members.extend((0..=255).flat_map(|byte| [vec![byte], vec![b'-', byte]]));
        let members: BTreeSet<_> = members.into_iter().collect();
        let (mut replaced, mut unchanged) = (BTreeSet::new(), 0);
        for member in &members {
            let mut other = member.clone();
            hash.member(&mut other);
            let class = |word: &[u8]| integer(word).map(smallest_like);
            assert_eq!(class(&other), class(member), "{member:?}");
            unchanged += usize::from(other == *member);
            replaced.insert(other);
        }
        assert_eq!(replaced.len(), members.len());
        assert!(unchanged < members.len() / 10, "{unchanged}");
    }
}
