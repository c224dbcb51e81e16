//! Comparing and adding 16 bytes at a time. On x86-64 these are single SSE2 instructions, which the compiler does not find by itself.

/// The number of bytes in a block.
pub(crate) const BLOCK: usize = 16;

/// Bytes that are processed together.
pub(crate) type Block = [u8; BLOCK];

#[cfg(not(target_arch = "x86_64"))]
pub(crate) use portable::{equal_bits, masked_sum};
#[cfg(target_arch = "x86_64")]
pub(crate) use sse2::{equal_bits, masked_sum};

#[cfg(any(test, not(target_arch = "x86_64")))]
mod portable {
    use super::Block;

    /// Returns a number whose bit `i` is set if byte `i` of `block` equals `byte`.
    #[inline(always)]
    pub(crate) fn equal_bits(block: &Block, byte: u8) -> u16 {
        const LOW_7_BITS: u64 = 0x7f7f_7f7f_7f7f_7f7f;
        let of_half = |half: u64| {
            let differ = half ^ u64::from_le_bytes([byte; 8]);
            let high_bits = !(((differ & LOW_7_BITS) + LOW_7_BITS) | differ | LOW_7_BITS);
            // The multiplication moves the highest bit of each byte into the highest byte.
            (high_bits.wrapping_mul(0x0002_0408_1020_4081) >> 56) as u16
        };
        let bytes = u128::from_le_bytes(*block);
        of_half(bytes as u64) | of_half((bytes >> 64) as u64) << 8
    }

    /// Adds up the bytes of `block` whose byte in `mask` is 255. The other bytes of `mask` must be 0.
    #[inline(always)]
    pub(crate) fn masked_sum(block: &Block, mask: &Block) -> usize {
        const EVEN_BYTES: u64 = 0x00ff_00ff_00ff_00ff;
        let pairs = |half: u64| (half & EVEN_BYTES) + (half >> 8 & EVEN_BYTES);
        let bytes = u128::from_le_bytes(*block) & u128::from_le_bytes(*mask);
        let sums = pairs(bytes as u64) + pairs((bytes >> 64) as u64);
        (sums.wrapping_mul(0x0001_0001_0001_0001) >> 48) as usize
    }
}

#[cfg(target_arch = "x86_64")]
mod sse2 {
    use super::Block;
    use std::arch::x86_64::{
        _mm_and_si128, _mm_cmpeq_epi8, _mm_cvtsi128_si32, _mm_extract_epi16, _mm_loadu_si128,
        _mm_movemask_epi8, _mm_sad_epu8, _mm_set1_epi8, _mm_setzero_si128,
    };

    /// Returns a number whose bit `i` is set if byte `i` of `block` equals `byte`.
    #[inline(always)]
    pub(crate) fn equal_bits(block: &Block, byte: u8) -> u16 {
        // SAFETY: every x86-64 processor has SSE2, and the load reads the 16 bytes of `block`.
        unsafe {
            let bytes = _mm_loadu_si128(block.as_ptr().cast());
            _mm_movemask_epi8(_mm_cmpeq_epi8(bytes, _mm_set1_epi8(byte as i8))) as u16
        }
    }

    /// Adds up the bytes of `block` whose byte in `mask` is 255. The other bytes of `mask` must be 0.
    #[inline(always)]
    pub(crate) fn masked_sum(block: &Block, mask: &Block) -> usize {
        // SAFETY: every x86-64 processor has SSE2, and the loads read the 16 bytes of `block` and of `mask`.
        unsafe {
            let bytes = _mm_loadu_si128(block.as_ptr().cast());
            let masked = _mm_and_si128(bytes, _mm_loadu_si128(mask.as_ptr().cast()));
            let halves = _mm_sad_epu8(masked, _mm_setzero_si128());
            (_mm_cvtsi128_si32(halves) + _mm_extract_epi16::<4>(halves)) as usize
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{BLOCK, Block, equal_bits, masked_sum, portable};

    #[test]
    fn blocks_give_the_results_of_plain_loops() {
        for round in 0..200usize {
            let pick =
                |at: usize| [0, 1, 0x7f, 0x80, 0xff, round as u8][(round + 1) * (at + 3) / 7 % 6];
            let block: Block = std::array::from_fn(pick);
            let byte = block[round % BLOCK];
            let bits = (0..BLOCK)
                .map(|at| u16::from(block[at] == byte) << at)
                .sum();
            assert_eq!(
                [equal_bits(&block, byte), portable::equal_bits(&block, byte)],
                [bits; 2]
            );
            let mask = block.map(|other| if other == byte { 0 } else { 0xff });
            let sum = block
                .iter()
                .filter(|&&other| other != byte)
                .map(|&other| usize::from(other))
                .sum();
            assert_eq!(
                [
                    masked_sum(&block, &mask),
                    portable::masked_sum(&block, &mask)
                ],
                [sum; 2]
            );
        }
    }
}
