//! Encodes the start of a request, or all of it, by copying prepared bytes and writing its numbers and values into them.

use std::ops::Range;

use super::{Part, Piece, RequestKeys, append_length};
use crate::number_text::{decimal_digits, write_at_end};
use crate::{NumberedText, ValueGenerator};
use cachebench_model::plan::ArgumentPart;

/// Number of decimal digits of the largest 64-bit number.
const DIGITS_MAX: usize = 20;
/// Up to this size in bytes, it is faster to copy room for a value with the rest of a request, and to fill it afterwards.
const SHORT_VALUE_MAX: usize = 256;
/// The numbers of further keys are in a stencil if they are padded to at least this many digits, so that they nearly always fit.
const PADDED_DIGITS: usize = 8;

/// The stencils of one operation. They differ in the number of digits of the first key.
#[derive(Debug, Clone)]
pub(super) struct Stencils {
    least_digits: usize,
    by_digits: Vec<Stencil>,
    /// How many pieces of the request they cover.
    pieces: usize,
    /// If they contain further keys: how many a request has, and the first number that does not fit.
    further: Option<(usize, u64)>,
}

/// Encoded bytes with places for what changes. A key is given by its index among the keys of the request.
#[derive(Debug, Clone, Default)]
struct Stencil {
    bytes: Vec<u8>,
    /// The digits of numbers, which are zeros in `bytes`.
    numbers: Vec<(usize, Range<usize>)>,
    values: Vec<(usize, Range<usize>)>,
}

/// What decides whether a piece has a fixed length.
#[derive(Debug, Clone, Copy)]
pub(super) struct Layout<'a> {
    /// The format of key names, if all keys have the same one.
    pub(super) names: Option<&'a NumberedText>,
    /// The length of values, if it is the same for all keys.
    pub(super) value_length: Option<usize>,
    /// The number of keys in a request besides the first, or of its `{draw}`s.
    pub(super) further: usize,
}

impl Stencils {
    /// Covers as many of the first `pieces` as have a length that follows from the first key.
    pub(super) fn new(pieces: &[Piece], layout: Layout<'_>) -> Self {
        let stencil = |digits: usize| {
            let covered: Vec<_> = pieces
                .iter()
                .map_while(|piece| layout.piece(piece, digits))
                .collect();
            (covered.len(), Stencil::joined(covered))
        };
        let (covered, narrowest) = stencil(1);
        let widths = |of_first: bool| {
            let numbers = narrowest
                .numbers
                .iter()
                .filter(move |(key, _)| (*key == 0) == of_first);
            numbers.map(|(_, digits)| digits.len()).min()
        };
        let least_digits = widths(true).unwrap_or(DIGITS_MAX).min(DIGITS_MAX);
        let limit = |digits: usize| 10_u64.saturating_pow(digits as u32);
        Self {
            least_digits,
            by_digits: (least_digits..=DIGITS_MAX)
                .map(|digits| stencil(digits).1)
                .collect(),
            pieces: covered,
            further: widths(false).map(|digits| (layout.further, limit(digits))),
        }
    }

    /// Returns the number of pieces that were appended.
    #[inline(always)]
    pub(super) fn append(
        &self,
        keys: RequestKeys<'_>,
        values: &ValueGenerator,
        out: &mut Vec<u8>,
    ) -> usize {
        if let Some((count, limit)) = self.further
            && (keys.others.len() != count || keys.others.iter().any(|key| *key >= limit))
        {
            return 0;
        }
        let more_digits = decimal_digits(keys.first).saturating_sub(self.least_digits);
        let Some(stencil) = self.by_digits.get(more_digits) else {
            return 0;
        };
        let key = |index: usize| {
            *keys
                .others
                .get(index.wrapping_sub(1))
                .unwrap_or(&keys.first)
        };
        let start = out.len();
        out.extend_from_slice(&stencil.bytes);
        let written = out.get_mut(start..).unwrap_or_default();
        // Each number is stored as eight bytes, which can overwrite an earlier number or value. So the numbers are written from last to
        // first, and the values afterwards.
        for (index, digits) in stencil.numbers.iter().rev() {
            if let Some(until_digits) = written.get_mut(..digits.end) {
                let last_bytes = stencil.bytes.get(..digits.end).and_then(<[u8]>::last_chunk);
                write_at_end(
                    key(*index),
                    digits.len(),
                    last_bytes.copied().unwrap_or_default(),
                    until_digits,
                );
            }
        }
        for (index, place) in &stencil.values {
            if let Some(value) = written.get_mut(place.clone()) {
                values.write(key(*index), value);
            }
        }
        self.pieces
    }
}

impl Stencil {
    fn constant(bytes: &[u8]) -> Self {
        Self {
            bytes: bytes.to_vec(),
            ..Self::default()
        }
    }

    fn joined(parts: impl IntoIterator<Item = Self>) -> Self {
        let mut whole = Self::default();
        for part in parts {
            let offset = whole.bytes.len();
            let moved = |(key, place): (usize, Range<usize>)| {
                (key, place.start + offset..place.end + offset)
            };
            whole.bytes.extend(part.bytes);
            whole.numbers.extend(part.numbers.into_iter().map(moved));
            whole.values.extend(part.values.into_iter().map(moved));
        }
        whole
    }

    /// Puts the length of an argument before it.
    fn with_length(self) -> Self {
        let mut length = Self::default();
        append_length(self.bytes.len(), &mut length.bytes);
        Self::joined([length, self])
    }
}

/// In these methods, `digits` is the number of digits of the first key, and `None` means that the length is not fixed.
impl Layout<'_> {
    fn piece(self, piece: &Piece, digits: usize) -> Option<Stencil> {
        let arguments: Option<Vec<Stencil>> = match piece {
            Piece::Bytes(bytes) => return Some(Stencil::constant(bytes)),
            Piece::Key => Some(vec![self.key(0, digits)?]),
            Piece::Value => Some(vec![self.value(0)?]),
            Piece::Joined(parts) => {
                let parts: Option<Vec<_>> =
                    parts.iter().map(|part| self.part(part, digits)).collect();
                Some(vec![Stencil::joined(parts?)])
            }
            Piece::Keys => (0..=self.further)
                .map(|key| self.key(key, digits))
                .collect(),
            Piece::Pairs => (0..=self.further)
                .flat_map(|key| [self.key(key, digits), self.value(key)])
                .collect(),
            Piece::OwnValue | Piece::OfSpace(_) | Piece::Cursor | Piece::Batch(..) => None,
        };
        let separated = arguments?
            .into_iter()
            .flat_map(|argument| [Stencil::constant(b"\r\n$"), argument.with_length()]);
        Some(Stencil::joined(separated.skip(1)))
    }

    fn part(self, part: &Part, digits: usize) -> Option<Stencil> {
        match part {
            Part::Bytes(bytes) => Some(Stencil::constant(bytes)),
            Part::Changing(ArgumentPart::Key) => self.key(0, digits),
            Part::Changing(ArgumentPart::KeyNumber(padding)) => {
                self.number(0, usize::from(*padding), digits)
            }
            Part::Changing(ArgumentPart::Value) => self.value(0),
            Part::Draw(index, padding) => self.number(index + 1, *padding, digits),
            Part::Changing(_) => None,
        }
    }

    fn key(self, key: usize, digits: usize) -> Option<Stencil> {
        let names = self.names?;
        let (bytes, place) = names.with_zeros(width(key, names.least_digits(), digits)?);
        Some(Stencil {
            bytes,
            numbers: vec![(key, place)],
            values: Vec::new(),
        })
    }

    fn number(self, key: usize, padding: usize, digits: usize) -> Option<Stencil> {
        // With several key spaces, the number in a name is not that of the key.
        self.names?;
        let width = width(key, padding, digits)?;
        Some(Stencil {
            bytes: vec![b'0'; width],
            numbers: vec![(key, 0..width)],
            values: Vec::new(),
        })
    }

    fn value(self, key: usize) -> Option<Stencil> {
        let length = self
            .value_length
            .filter(|length| *length <= SHORT_VALUE_MAX)?;
        Some(Stencil {
            bytes: vec![0; length],
            numbers: Vec::new(),
            values: vec![(key, 0..length)],
        })
    }
}

/// The room for the number of the key with the index `key`.
fn width(key: usize, padding: usize, digits_of_first: usize) -> Option<usize> {
    if key == 0 {
        return Some(padding.max(digits_of_first));
    }
    (padding >= PADDED_DIGITS).then_some(padding)
}
