//! The checksum of DUMP payloads and RDB files.

use crc::{CRC_64_REDIS, Crc, Table};

static CRC_64: Crc<u64, Table<16>> = Crc::<u64, Table<16>>::new(&CRC_64_REDIS);

/// Returns the CRC-64 checksum of `bytes`.
pub fn checksum(bytes: &[u8]) -> u64 {
    extend(0, bytes)
}

/// Returns the CRC-64 checksum of some data followed by `bytes`. `crc` is the checksum of the data alone.
pub fn extend(crc: u64, bytes: &[u8]) -> u64 {
    // The library reflects an initial value, but a checksum of this variant is reflected already.
    let mut digest = CRC_64.digest_with_initial(crc.reverse_bits());
    digest.update(bytes);
    digest.finalize()
}

#[cfg(test)]
mod tests {
    #[test]
    fn checksum_of_the_standard_test_string() {
        assert_eq!(super::checksum(b"123456789"), 0xe9c6_d914_c4b8_d9ca);
    }

    #[test]
    fn the_checksum_does_not_depend_on_how_the_data_is_cut() {
        let data: Vec<u8> = (0..100).map(|number: u8| number.wrapping_mul(7)).collect();
        let in_bytes = data
            .iter()
            .fold(0, |crc, byte| super::extend(crc, &[*byte]));
        for cut in 0..data.len() {
            let (first, second) = data.split_at(cut);
            assert_eq!(super::extend(super::checksum(first), second), in_bytes);
        }
    }
}
