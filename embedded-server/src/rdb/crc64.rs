//! The checksum of DUMP payloads and RDB files: CRC-64 in the Jones variant, with the polynomial `ad93d23594c935a9`, reflected,
//! initial value 0 and no final inversion.

const POLYNOMIAL_REFLECTED: u64 = 0xad93_d235_94c9_35a9u64.reverse_bits();

/// `TABLES[n][byte]` is the checksum of `byte` followed by `n` zero bytes. With these tables, eight bytes of input need eight
/// independent lookups instead of eight that wait for each other ("slicing by 8": Kounavis and Berry, "A Systematic Approach to
/// Building High Performance, Software-based, CRC Generators", 2005).
static TABLES: [[u64; 256]; 8] = tables();

const fn tables() -> [[u64; 256]; 8] {
    let mut tables = [[0; 256]; 8];
    let mut byte = 0;
    while byte < 256 {
        let mut crc = byte as u64;
        let mut bit = 0;
        // Each further zero byte takes eight more steps, and a table keeps the value after the last of its steps.
        while bit < 64 {
            crc = if crc & 1 == 1 {
                crc >> 1 ^ POLYNOMIAL_REFLECTED
            } else {
                crc >> 1
            };
            tables[bit / 8][byte] = crc;
            bit += 1;
        }
        byte += 1;
    }
    tables
}

/// Returns the CRC-64 checksum of `bytes`.
pub fn checksum(bytes: &[u8]) -> u64 {
    extend(0, bytes)
}

/// Returns the CRC-64 checksum of some data followed by `bytes`. `crc` is the checksum of the data alone.
pub fn extend(crc: u64, bytes: &[u8]) -> u64 {
    let (blocks, rest) = bytes.as_chunks::<8>();
    let crc = blocks.iter().fold(crc, |crc, block| {
        let mixed = (crc ^ u64::from_le_bytes(*block)).to_le_bytes();
        let lookup = |byte: usize| TABLES[7 - byte][usize::from(mixed[byte])];
        // The parentheses shorten the chain of operations that wait for each other.
        ((lookup(0) ^ lookup(1)) ^ (lookup(2) ^ lookup(3)))
            ^ ((lookup(4) ^ lookup(5)) ^ (lookup(6) ^ lookup(7)))
    });
    rest.iter().fold(crc, |crc, &byte| {
        let index = usize::from(crc as u8 ^ byte);
        TABLES[0][index] ^ crc >> 8
    })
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
