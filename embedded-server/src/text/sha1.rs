//! SHA-1 (FIPS 180-4), which DEBUG DIGEST and EVALSHA use.

use ring::digest::SHA1_FOR_LEGACY_USE_ONLY;

/// Length of a digest in bytes.
pub(crate) const DIGEST_BYTES: usize = 20;

/// Returns the SHA-1 digest of `bytes`.
#[must_use]
pub(crate) fn digest(bytes: &[u8]) -> [u8; DIGEST_BYTES] {
    let mut digest = [0; DIGEST_BYTES];
    digest.copy_from_slice(ring::digest::digest(&SHA1_FOR_LEGACY_USE_ONLY, bytes).as_ref());
    digest
}

/// Parses a SHA-1 digest of forty hexadecimal digits in upper or lower case.
#[must_use]
pub(crate) fn parse(digits: &[u8]) -> Option<[u8; DIGEST_BYTES]> {
    super::from_hexadecimal(digits)
}

/// Returns a SHA-1 digest as forty lower-case hexadecimal digits.
#[must_use]
pub(crate) fn hexadecimal(digest: &[u8; DIGEST_BYTES]) -> String {
    digest.iter().map(|byte| format!("{byte:02x}")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn digests_equal_the_examples_of_the_standard() {
        let of = |text: &[u8]| hexadecimal(&digest(text));
        assert_eq!(of(b"abc"), "a9993e364706816aba3e25717850c26c9cd0d89d");
        assert_eq!(of(b""), "da39a3ee5e6b4b0d3255bfef95601890afd80709");
        assert_eq!(
            of(&[b'a'; 1_000_000]),
            "34aa973cd4c4daa4f61eeb2bdbad27316534016f"
        );
    }
}
