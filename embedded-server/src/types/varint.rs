//! Variable-length integers: 7 bits per byte, the lowest first. The high bit of a byte is set if another byte follows.
//! An integer can also be written in reverse order, to be read from right to left.

/// Maximum length of an encoded integer in bytes.
const ENCODED_LEN_MAX: usize = 10;

/// An encoded integer.
pub(super) struct Encoded([u8; ENCODED_LEN_MAX], usize);

impl Encoded {
    /// Encodes `value`.
    #[inline]
    pub(super) fn new(value: usize) -> Self {
        let mut bytes = [0; ENCODED_LEN_MAX];
        write(&mut bytes, value);
        Encoded(bytes, len(value))
    }

    /// Returns the bytes of the encoding.
    #[inline]
    pub(super) fn as_slice(&self) -> &[u8] {
        &self.0[..self.1]
    }
}

/// Returns the encoded length of `value` in bytes.
#[inline]
pub(super) fn len(value: usize) -> usize {
    if value < 0x80 {
        1
    } else if value < 0x4000 {
        2
    } else {
        (usize::BITS - value.leading_zeros()).div_ceil(7) as usize
    }
}

/// Writes the encoding of `value` to the bytes that `places` yields.
#[inline]
fn write_to<'a>(places: impl Iterator<Item = &'a mut u8>, mut value: usize) {
    for place in places {
        *place = (value & 0x7f) as u8 | if value >= 0x80 { 0x80 } else { 0 };
        value >>= 7;
        if value == 0 {
            return;
        }
    }
}

/// Reads an encoded integer from `bytes`. Returns the integer and the number of bytes that its encoding has.
#[inline]
fn read_from<'a>(bytes: impl Iterator<Item = &'a u8>) -> (usize, usize) {
    let (mut value, mut used) = (0, 0);
    for &byte in bytes.take(ENCODED_LEN_MAX) {
        value |= usize::from(byte & 0x7f) << (7 * used);
        used += 1;
        if byte < 0x80 {
            break;
        }
    }
    (value, used)
}

/// Writes the encoding of `value` at the start of `out`.
#[inline]
pub(super) fn write(out: &mut [u8], value: usize) {
    write_to(out.iter_mut(), value);
}

/// Writes the encoding of `value` at the end of `out` so that it can be read from right to left.
#[inline]
pub(super) fn write_back(out: &mut [u8], value: usize) {
    write_to(out.iter_mut().rev(), value);
}

/// Appends the encoding of `value` to `out`.
pub(super) fn append(out: &mut Vec<u8>, value: usize) {
    let at = out.len();
    out.resize(at + len(value), 0);
    write(&mut out[at..], value);
}

/// Appends the encoding of `value` to `out` so that it can be read from right to left.
pub(super) fn append_back(out: &mut Vec<u8>, value: usize) {
    let at = out.len();
    out.resize(at + len(value), 0);
    write_back(&mut out[at..], value);
}

/// Reads the integer at the start of `bytes`. Returns the integer and the length of its encoding in bytes.
#[inline]
pub(super) fn read(bytes: &[u8]) -> (usize, usize) {
    match *bytes {
        [low @ ..0x80, ..] => (usize::from(low), 1),
        [low, high @ ..0x80, ..] => (usize::from(low & 0x7f) | usize::from(high) << 7, 2),
        _ => read_from(bytes.iter()),
    }
}

/// Reads the integer at the start of `bytes`, and makes `bytes` start after it. Returns `None` if `bytes` is empty.
#[inline]
pub(super) fn take(bytes: &mut &[u8]) -> Option<usize> {
    let (&first, rest) = bytes.split_first()?;
    if first < 0x80 {
        *bytes = rest;
        return Some(first.into());
    }
    let (value, used) = read(bytes);
    *bytes = bytes.get(used..)?;
    Some(value)
}

/// Reads the integer at the end of `bytes` from right to left. Returns the integer and the length of its encoding in
/// bytes.
#[inline]
pub(super) fn read_back(bytes: &[u8]) -> (usize, usize) {
    match *bytes {
        [.., low @ ..0x80] => (usize::from(low), 1),
        [.., high @ ..0x80, low] => (usize::from(low & 0x7f) | usize::from(high) << 7, 2),
        _ => read_from(bytes.iter().rev()),
    }
}

#[cfg(test)]
mod tests {
    use super::{append, append_back, len, read, read_back};

    #[test]
    fn every_length_is_read_in_both_directions() {
        let edges = (0..usize::BITS)
            .flat_map(|bit| [(1usize << bit) - 1, 1 << bit])
            .chain([usize::MAX]);
        for value in edges {
            let (mut forward, mut backward) = (Vec::new(), vec![0xff; 3]);
            append(&mut forward, value);
            append_back(&mut backward, value);
            forward.extend([0xff; 3]);
            assert_eq!(read(&forward), (value, len(value)));
            assert_eq!(read_back(&backward), (value, len(value)));
        }
    }
}
