//! Passwords of ACL users, which are stored as SHA-256 hashes.

use std::fmt;

use ring::digest::{SHA256, digest};

use crate::text::from_hexadecimal;

const DIGEST_BYTES: usize = 32;

/// The SHA-256 hash of a password.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct PasswordHash([u8; DIGEST_BYTES]);

impl PasswordHash {
    pub(super) fn of(password: &[u8]) -> Self {
        let mut bytes = [0; DIGEST_BYTES];
        bytes.copy_from_slice(digest(&SHA256, password).as_ref());
        Self(bytes)
    }

    /// Parses the hash of a password from 64 lowercase hexadecimal digits.
    pub(super) fn parse(text: &[u8]) -> Option<Self> {
        if text.iter().any(u8::is_ascii_uppercase) {
            return None;
        }
        from_hexadecimal(text).map(Self)
    }

    /// Compares two password hashes in constant time, so that the time does not reveal where they
    /// differ.
    pub(super) fn matches(&self, other: &Self) -> bool {
        let pairs = self.0.iter().zip(&other.0);
        pairs.fold(0, |differing, (a, b)| differing | (a ^ b)) == 0
    }
}

impl fmt::Display for PasswordHash {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0
            .iter()
            .try_for_each(|byte| write!(formatter, "{byte:02x}"))
    }
}

impl fmt::Debug for PasswordHash {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("PasswordHash")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_digest_is_that_of_the_standard_and_reads_back() {
        let abc = PasswordHash::of(b"abc");
        let text = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";
        assert_eq!(abc.to_string(), text);
        assert_eq!(PasswordHash::parse(text.as_bytes()), Some(abc));
        assert!(abc.matches(&abc) && !abc.matches(&PasswordHash::of(b"abd")));
        for wrong in [&text[1..], &text.to_uppercase(), &text.replace('7', "g")] {
            assert_eq!(PasswordHash::parse(wrong.as_bytes()), None, "{wrong}");
        }
    }
}
