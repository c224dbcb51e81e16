//! Reads the traces of the ARC paper and of cache2k, which have only the numbers of the keys that are read.

use std::ops::Range;

use super::decompress::{Bytes, Lines, fill};
use super::text::text;
use super::{Access, Action, Fault, Key, Reader, Request};
use cachebench_model::plan::NumberedFormat;

/// No disk reads more blocks at once, and a short line must not stand for billions of requests.
const BLOCKS_MAX: u64 = 1 << 20;

pub(super) enum Records {
    Arc { lines: Lines, left: Range<u64> },
    Cache2k { bytes: Bytes, offset: u64 },
}

/// The blocks that a line of an ARC trace reads.
pub(super) fn blocks(line: &[u8]) -> Option<Range<u64>> {
    let mut fields = str::from_utf8(line).ok()?.split_ascii_whitespace();
    let first: u64 = fields.next()?.parse().ok()?;
    let count: u64 = fields.next()?.parse().ok()?;
    (fields.count() == 2 && count <= BLOCKS_MAX).then_some(first..first.checked_add(count)?)
}

/// cache2k numbers its keys from 0, so the first ones are small. In a file of wider numbers, every second word would be 0. The traces of
/// its database put the type of an object into the highest five bits, before such a small number.
pub(super) fn is_cache2k(begin: &[u8]) -> bool {
    let (words, rest) = begin.as_chunks::<4>();
    let are_plain = words.iter().all(|word| word.starts_with(&[0, 0]));
    let are_typed = words.iter().all(|word| word[0] % 8 == 0 && word[1] < 16);
    rest.is_empty()
        && (are_plain
            || are_typed
                && begin.contains(&0)
                && words.iter().filter(|word| word[0] > 0).count() * 2 > words.len())
        && words.iter().step_by(2).any(|word| *word != [0; 4])
}

impl Records {
    pub(super) fn new(bytes: Bytes, format: NumberedFormat) -> Result<Self, Fault> {
        Ok(match format {
            NumberedFormat::Arc => Self::Arc {
                lines: Lines::new(text(bytes)?.bytes),
                left: 0..0,
            },
            NumberedFormat::Cache2k => Self::Cache2k { bytes, offset: 0 },
        })
    }

    fn next_id(&mut self) -> Result<Option<u64>, Fault> {
        match self {
            Self::Arc { lines, left } => {
                while left.start == left.end
                    && let Some((offset, line)) = lines.next()?
                {
                    *left = blocks(line).ok_or_else(|| {
                        let what = format!("the line is not a first block, a count of up to {BLOCKS_MAX} and two more numbers; check that the trace format is right");
                        Fault::malformed(offset, what)
                    })?;
                }
                Ok(left.next())
            }
            Self::Cache2k { bytes, offset } => {
                let mut word = [0; 4];
                match fill(bytes, &mut word)? {
                    0 => Ok(None),
                    4 => {
                        *offset += 4;
                        Ok(Some(u32::from_be_bytes(word).into()))
                    }
                    read => Err(Fault::malformed(
                        *offset,
                        format!(
                            "the last record has only {read} of 4 bytes; copy the file again, because it may be truncated"
                        ),
                    )),
                }
            }
        }
    }
}

impl Reader for Records {
    fn next(&mut self) -> Result<Option<Request<'_>>, Fault> {
        let read = |id| Access::get(Key::Id(id), None);
        Ok(self
            .next_id()?
            .map(|id| Request::of(0, Action::Access(read(id)))))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::trace::{Format, recognize};

    #[test]
    fn both_formats_are_recognized_and_give_their_keys() {
        for (file, bytes) in [
            ("P1.lis", &b"7 2 0 0\r\n9 0 0 1\r\n258 1 0 2"[..]),
            ("web.trace", &[0, 0, 0, 7, 0, 0, 0, 8, 0, 0, 1, 2]),
        ] {
            let Some(Format::Numbered(format)) = recognize(file, bytes).unwrap() else {
                panic!("{file}");
            };
            let mut records = Records::new(Box::new(bytes), format).ok().unwrap();
            assert_eq!(
                std::iter::from_fn(|| records.next_id().ok()?).collect::<Vec<_>>(),
                [7, 8, 258]
            );
        }
    }
}
