//! Computes the hash slot of a key as specified for Redis Cluster: CRC16 (XMODEM) of the key or its hash tag, modulo
//! 16384.

/// Number of hash slots in a cluster.
pub const SLOTS: u16 = cachebench_model::plan::SLOTS;

/// The CRC16 remainder of each byte for the polynomial 0x1021.
const SHARES: [u16; 256] = shares();

const fn shares() -> [u16; 256] {
    let (mut shares, mut byte) = ([0; 256], 0);
    while byte < 256 {
        let (mut share, mut bit) = ((byte as u16) << 8, 0);
        while bit < 8 {
            let carry = share >> 15;
            share = (share << 1) ^ (0x1021 * carry);
            bit += 1;
        }
        shares[byte] = share;
        byte += 1;
    }
    shares
}

/// Returns the hash slot of the key with this name.
#[must_use]
pub fn of_key(key: &[u8]) -> u16 {
    crc16(0, tag(key)) % SLOTS
}

/// Continues the checksum `sum`, which begins with 0, over `bytes`.
#[inline]
#[must_use]
pub fn crc16(sum: u16, bytes: &[u8]) -> u16 {
    bytes.iter().fold(sum, |sum, byte| {
        let [high, _] = sum.to_be_bytes();
        (sum << 8) ^ SHARES[usize::from(high ^ byte)]
    })
}

/// Returns the hash tag of a key, which is the text between the first `{` and the next `}`, or the whole key if there
/// is none.
pub fn tag(key: &[u8]) -> &[u8] {
    let between = || {
        let open = key.iter().position(|byte| *byte == b'{')?;
        let behind = key.get(open + 1..)?;
        let length = behind.iter().position(|byte| *byte == b'}')?;
        behind.get(..length).filter(|tag| !tag.is_empty())
    };
    between().unwrap_or(key)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slots_equal_those_of_redis() {
        for (key, slot) in [
            ("123456789", 0x31c3),
            ("foo", 12_182),
            ("hello", 866),
            ("foo{hash_tag}", 2515),
            ("bar{hash_tag}", 2515),
            ("", 0),
        ] {
            assert_eq!(of_key(key.as_bytes()), slot, "{key}");
        }
        assert_ne!(
            of_key(b"{}a"),
            of_key(b"a"),
            "an empty tag counts for nothing"
        );
    }
}
