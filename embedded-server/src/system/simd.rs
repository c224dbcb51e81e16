//! Comparisons of several numbers at once, with vector instructions where the processor has them.

/// Returns a bit for each word, which is set if the highest 16 bits of the word are less than `end`. `end` is at most 65536.
#[cfg(all(target_arch = "x86_64", not(miri)))]
#[inline(always)]
pub(crate) fn highest_bits_below(words: &[u64; 8], end: u32) -> u8 {
    use std::arch::x86_64::{
        _mm_castps_si128, _mm_castsi128_ps, _mm_cmplt_epi32, _mm_loadu_ps, _mm_movemask_ps,
        _mm_set1_epi32, _mm_shuffle_ps, _mm_srli_epi32,
    };
    let pairs = words.as_ptr().cast::<f32>();
    // SAFETY: every x86-64 processor has SSE2. The four loads of 16 bytes cover the 64 bytes of `words`, and need no alignment.
    unsafe {
        let end = _mm_set1_epi32(end as i32);
        let first = _mm_shuffle_ps::<0xdd>(_mm_loadu_ps(pairs), _mm_loadu_ps(pairs.add(4)));
        let last = _mm_shuffle_ps::<0xdd>(_mm_loadu_ps(pairs.add(8)), _mm_loadu_ps(pairs.add(12)));
        let first = _mm_cmplt_epi32(_mm_srli_epi32::<16>(_mm_castps_si128(first)), end);
        let last = _mm_cmplt_epi32(_mm_srli_epi32::<16>(_mm_castps_si128(last)), end);
        (_mm_movemask_ps(_mm_castsi128_ps(first)) | _mm_movemask_ps(_mm_castsi128_ps(last)) << 4)
            as u8
    }
}

#[cfg(not(all(target_arch = "x86_64", not(miri))))]
pub(crate) use one_by_one as highest_bits_below;

#[cfg(any(test, not(all(target_arch = "x86_64", not(miri)))))]
#[inline]
pub(crate) fn one_by_one(words: &[u64; 8], end: u32) -> u8 {
    let bit = |word: &u64| u8::from(word >> 48 < u64::from(end));
    words
        .iter()
        .rev()
        .fold(0, |bits, word| bits << 1 | bit(word))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_highest_bits_count_and_they_have_no_sign() {
        let words =
            [0, 1, 0x7fff, 0x8000, 0xffff, 2, 0x8001, 0].map(|high| high << 48 | 0xffff_ffff_ffff);
        for (end, bits) in [
            (0, 0),
            (1, 0b1000_0001),
            (0x8001, 0b1010_1111),
            (0x1_0000, 0xff),
        ] {
            assert_eq!(highest_bits_below(&words, end), bits);
            assert_eq!(one_by_one(&words, end), bits);
        }
    }
}
