//! Writes texts that contain a number, such as key names.

use std::ops::Range;

use cachebench_model::plan::Template;

/// A text that contains a number, such as the key name `user:0042`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NumberedText {
    before: Box<[u8]>,
    least_digits: usize,
    after: Box<[u8]>,
}

impl NumberedText {
    /// Creates the text from a template of the workload, such as `user:{i:04}`.
    pub fn new(template: &Template) -> Self {
        Self {
            before: template.before.as_bytes().into(),
            least_digits: usize::from(template.width.max(1)),
            after: template.after.as_bytes().into(),
        }
    }

    /// Returns the length in bytes of the text with `number` inserted.
    #[inline]
    pub fn length(&self, number: u64) -> usize {
        self.before.len() + self.digits(number) + self.after.len()
    }

    /// Returns the minimum number of digits with which numbers are written. Shorter numbers are padded with zeros.
    #[must_use]
    pub(crate) fn least_digits(&self) -> usize {
        self.least_digits
    }

    /// Returns the text with `digits` zeros instead of the number, and the position of these zeros.
    #[must_use]
    pub(crate) fn with_zeros(&self, digits: usize) -> (Vec<u8>, Range<usize>) {
        let start = self.before.len();
        let mut text = self.before.to_vec();
        text.resize(start + digits, b'0');
        text.extend_from_slice(&self.after);
        (text, start..start + digits)
    }

    /// Appends the text with `number` inserted to `buffer`. Does not allocate if there is enough capacity.
    #[inline]
    pub fn append(&self, number: u64, buffer: &mut Vec<u8>) {
        buffer.extend_from_slice(&self.before);
        append_decimal(number, self.digits(number), buffer);
        buffer.extend_from_slice(&self.after);
    }

    /// Returns the number for which [`Self::append`] writes `text`.
    #[inline]
    pub(crate) fn number_in(&self, text: &[u8]) -> Option<u64> {
        let digits = text
            .strip_prefix(&*self.before)?
            .strip_suffix(&*self.after)?;
        let number = digits.iter().try_fold(0_u64, |number, digit| {
            let digit = digit.checked_sub(b'0').filter(|digit| *digit < 10)?;
            number.checked_mul(10)?.checked_add(digit.into())
        })?;
        (digits.len() == self.digits(number)).then_some(number)
    }

    #[inline]
    fn digits(&self, number: u64) -> usize {
        decimal_digits(number).max(self.least_digits)
    }
}

/// Returns the number of decimal digits of `number`.
#[inline]
pub fn decimal_digits(number: u64) -> usize {
    // The logarithm of 32 bits needs one division less.
    let log = u32::try_from(number).map_or_else(|_| number.ilog10(), |small| (small | 1).ilog10());
    log as usize + 1
}

/// Appends `number` in decimal, padded with zeros to `digits`. The number must not have more digits.
#[inline]
pub(crate) fn append_decimal(number: u64, digits: usize, buffer: &mut Vec<u8>) {
    let at = buffer.len();
    buffer.resize(at + digits, b'0');
    write_over_zeros(number, &mut buffer[at..]);
}

/// Writes `number` in decimal to the end of `place`, which must contain only zeros. Digits that do not fit are dropped.
#[inline]
pub(crate) fn write_over_zeros(mut number: u64, mut place: &mut [u8]) {
    const EIGHT: u64 = 100_000_000;
    while number > 0 {
        let digits = eight_digits(number % EIGHT);
        let (front, last) = place.split_at_mut(place.len().saturating_sub(digits.len()));
        last.copy_from_slice(&digits[digits.len() - last.len()..]);
        (number, place) = (number / EIGHT, front);
    }
}

/// Like [`write_over_zeros`] for the last `digits` bytes of `text`. Most numbers need only one write to memory, which replaces the last
/// eight bytes. `last_bytes` must have these, because reading bytes that were just copied would stall the processor.
#[inline(always)]
pub(crate) fn write_at_end(number: u64, digits: usize, last_bytes: [u8; 8], text: &mut [u8]) {
    match text.last_chunk_mut() {
        Some(last) if number < 100_000_000 => {
            // Leading zeros add no bits, so the bytes before the number stay as they are.
            let values = u64::from_le_bytes(eight_digits(number)) & 0x0f0f_0f0f_0f0f_0f0f;
            *last = (u64::from_le_bytes(last_bytes) | values).to_le_bytes();
        }
        _ => {
            let start = text.len().saturating_sub(digits);
            write_over_zeros(number, &mut text[start..]);
        }
    }
}

/// Returns the decimal digits of a number below 10^8. The number is split into groups of four, then two, then one
/// digits within a 64-bit word, so that one multiplication divides several groups at once (P. Khuong, "How to print
/// integers really fast", 2017).
#[inline]
fn eight_digits(number: u64) -> [u8; 8] {
    let fours = (number / 10_000) | ((number % 10_000) << 32);
    let hundreds = ((fours * 10_486) >> 20) & 0x0000_007f_0000_007f;
    let pairs = hundreds | ((fours - 100 * hundreds) << 16);
    let tens = ((pairs * 103) >> 10) & 0x000f_000f_000f_000f;
    let digits = tens | ((pairs - 10 * tens) << 8);
    (digits | 0x3030_3030_3030_3030).to_le_bytes()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn texts_equal_those_of_format(number: u64, shift in 0..64u32, width in 0..25u8) {
            let number = number >> shift;
            let text = NumberedText::new(&Template { before: "user:{".into(), width, after: "}".into() });
            let mut written = b"x".to_vec();
            text.append(number, &mut written);
            prop_assert_eq!(String::from_utf8(written).unwrap(), format!("xuser:{{{number:0width$}}}", width = usize::from(width)));
        }

        #[test]
        fn length_equals_the_length_of_the_text(number: u64, shift in 0..64u32, width in 0..25u8) {
            let number = number >> shift;
            let text = NumberedText::new(&Template { before: "key-".into(), width, after: String::new() });
            let mut written = Vec::new();
            text.append(number, &mut written);
            prop_assert_eq!(written.len(), text.length(number));
        }
    }
}
