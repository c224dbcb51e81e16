//! LZF compression of strings.
//!
//! Compressed data is a sequence of literals and copies. The three highest bits of the first byte distinguish them. `000` is a
//! literal run of 1 to 32 bytes, which follow. Any other value starts a copy of 3 to 264 bytes that start at most 8,192 bytes
//! earlier: its length is the three bits plus 2, where seven means that a further byte is added, and its distance is the other 13
//! bits plus 1.
//!
//! The compressor chooses the same copies as liblzf 3.6 by Marc Lehmann in its fast mode, which Redis uses. DUMP payloads are
//! therefore identical to those of Redis.

use std::cell::RefCell;

const LITERAL_RUN_MAX: usize = 32;
const COPY_MIN: usize = 3;
const COPY_MAX: usize = 264;
const DISTANCE_MAX: usize = 8_192;
const TABLE_BITS: u32 = 16;

/// Decompresses data whose original length is `length`. Returns `None` if the data is invalid or has another length.
pub(crate) fn decompress(compressed: &[u8], length: usize) -> Option<Vec<u8>> {
    // A copy of 264 bytes needs three bytes. A `length` beyond this ratio is wrong, and must not cause a large allocation.
    if length / COPY_MAX > compressed.len() {
        return None;
    }
    let mut output = Vec::with_capacity(length);
    let mut input = compressed.iter();
    while let Some(&control) = input.next() {
        match usize::from(control >> 5) {
            0 => {
                let (run, rest) = input
                    .as_slice()
                    .split_at_checked(usize::from(control) + 1)?;
                output.extend_from_slice(run);
                input = rest.iter();
            }
            short => {
                let extra = if short == 7 {
                    usize::from(*input.next()?)
                } else {
                    0
                };
                let distance = usize::from(control & 31) << 8 | usize::from(*input.next()?);
                copy_back(&mut output, distance + 1, short + 2 + extra)?;
            }
        }
        if output.len() > length {
            return None;
        }
    }
    (output.len() == length).then_some(output)
}

/// Appends `count` bytes, copied from `distance` bytes before the end of `output`. The source and the result may
/// overlap.
fn copy_back(output: &mut Vec<u8>, distance: usize, mut count: usize) -> Option<()> {
    let start = output.len().checked_sub(distance)?;
    // If the result overlaps the source, the source repeats. Each step can copy everything that was appended before, so
    // few steps are needed.
    while count > 0 {
        let step = count.min(output.len() - start);
        output.extend_from_within(start..start + step);
        count -= step;
    }
    Some(())
}

/// Compresses `input`. Returns `None` if the compressed data does not fit into `limit` bytes.
pub(crate) fn compress(input: &[u8], limit: usize) -> Option<Vec<u8>> {
    TABLE.with_borrow_mut(|table| compress_with(table, input, limit))
}

thread_local! {
    /// The hash table for all inputs of this thread. Clearing it for each input would take longer than compressing a short one.
    static TABLE: RefCell<Table> = const { RefCell::new(Table { numbers: Vec::new(), end: 0 }) };
}

fn compress_with(table: &mut Table, input: &[u8], limit: usize) -> Option<Vec<u8>> {
    let mut runs = Runs::new(limit);
    let mut seen = table.seen(input)?;
    let mut position = 0;
    while position + COPY_MIN <= input.len() {
        let Some(copied) = seen
            .replace(position)
            .and_then(|earlier| Copy::find(input, earlier, position))
        else {
            runs.literal(*input.get(position)?)?;
            position += 1;
            continue;
        };
        runs.copy(copied)?;
        position += copied.length;
        if position + COPY_MIN > input.len() {
            break;
        }
        // In fast mode, liblzf records only the last two positions within a copy.
        seen.replace(position - 2);
        seen.replace(position - 1);
    }
    runs.finish(input.get(position..)?)
}

/// A hash table that finds an earlier position with the same three bytes. The positions of all inputs are numbered one after
/// another, so that numbers of earlier inputs are recognized.
struct Table {
    /// The number of the last position for each hash.
    numbers: Vec<u32>,
    /// The number after the last position of the last input.
    end: u32,
}

impl Table {
    /// Numbers the positions of a new input. Returns `None` if the input has too many of them.
    fn seen<'a>(&'a mut self, input: &'a [u8]) -> Option<Seen<'a>> {
        let length = u32::try_from(input.len()).ok()?;
        if self.numbers.is_empty() || self.end.checked_add(length).is_none() {
            self.numbers = vec![0; 1 << TABLE_BITS];
            self.end = 0;
        }
        let start = self.end;
        self.end += length;
        Some(Seen {
            input,
            numbers: &mut self.numbers,
            start,
        })
    }
}

/// The positions of one input in the hash table.
struct Seen<'a> {
    input: &'a [u8],
    numbers: &'a mut [u32],
    /// The number of position 0.
    start: u32,
}

impl Seen<'_> {
    /// Records the hash of the three bytes at `position`, and returns the previous position with the same hash. Returns
    /// `None` if that was position 0.
    fn replace(&mut self, position: usize) -> Option<usize> {
        let &[a, b, c] = self.input.get(position..)?.first_chunk()?;
        let three = u32::from_be_bytes([0, a, b, c]);
        let hash = (three >> (24 - TABLE_BITS)).wrapping_sub(three.wrapping_mul(5))
            & ((1 << TABLE_BITS) - 1);
        let slot = self.numbers.get_mut(hash as usize)?;
        let earlier = std::mem::replace(slot, self.start + position as u32);
        (earlier > self.start).then(|| (earlier - self.start) as usize)
    }
}

/// A copy in LZF data, which stands for bytes that have already occurred in the input.
#[derive(Clone, Copy)]
struct Copy {
    distance: usize,
    length: usize,
}

impl Copy {
    fn find(input: &[u8], earlier: usize, position: usize) -> Option<Self> {
        let distance = position - earlier;
        let common = input
            .get(earlier..)?
            .iter()
            .zip(input.get(position..)?)
            .take(Self::longest(input.len() - position));
        let length = common.take_while(|(a, b)| a == b).count();
        (distance <= DISTANCE_MAX && length >= COPY_MIN).then_some(Self { distance, length })
    }

    /// Returns the maximum length of a copy when `rest` bytes of the input are left. As in liblzf, a copy normally
    /// leaves out the last two bytes. But at least three bytes are always compared, and nineteen if 19 or 20 are left.
    fn longest(rest: usize) -> usize {
        match rest {
            19 | 20 => 19,
            _ => rest.saturating_sub(2).clamp(COPY_MIN, COPY_MAX),
        }
    }
}

/// The compressed data so far. Before the current literal run there is one byte for its length, which is written at the
/// end of the run.
struct Runs {
    output: Vec<u8>,
    literals: usize,
    limit: usize,
}

impl Runs {
    fn new(limit: usize) -> Self {
        Self {
            output: vec![0],
            literals: 0,
            limit,
        }
    }

    fn literal(&mut self, byte: u8) -> Option<()> {
        if self.output.len() >= self.limit {
            return None;
        }
        self.push_literal(byte);
        Some(())
    }

    fn push_literal(&mut self, byte: u8) {
        self.output.push(byte);
        self.literals += 1;
        if self.literals == LITERAL_RUN_MAX {
            self.close_run();
            self.output.push(0);
        }
    }

    /// Writes the length of the current literal run, or removes its length byte if the run is empty.
    fn close_run(&mut self) {
        let start = self.output.len() - self.literals - 1;
        match self.output.get_mut(start) {
            Some(control) if self.literals > 0 => *control = self.literals as u8 - 1,
            _ => self.output.truncate(start),
        }
        self.literals = 0;
    }

    fn copy(&mut self, copy: Copy) -> Option<()> {
        let written = self.output.len() - usize::from(self.literals == 0);
        if written + 4 >= self.limit {
            return None;
        }
        self.close_run();
        let (length, distance) = (copy.length - 2, copy.distance - 1);
        let [high, low] = (distance as u16).to_be_bytes();
        match length {
            ..7 => self.output.push(high | (length as u8) << 5),
            _ => self
                .output
                .extend_from_slice(&[high | 7 << 5, (length - 7) as u8]),
        }
        self.output.extend_from_slice(&[low, 0]);
        Some(())
    }

    fn finish(mut self, tail: &[u8]) -> Option<Vec<u8>> {
        if self.output.len() + 3 > self.limit {
            return None;
        }
        tail.iter().for_each(|&byte| self.push_literal(byte));
        self.close_run();
        Some(self.output)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn earlier_inputs_do_not_change_the_result() {
        let input = b"abcabcabcabc-abcabcabcabc".repeat(3);
        let first = compress(&input, input.len());
        assert!(first.is_some());
        let mut table = Table {
            numbers: vec![0; 1 << TABLE_BITS],
            end: u32::MAX - 100,
        };
        for _ in 0..3 {
            assert_eq!(compress_with(&mut table, &input, input.len()), first);
        }
        assert!(table.end < 1000, "the numbers start again");
    }

    #[test]
    fn damaged_streams_are_refused() {
        let compressed = compress(&b"abc".repeat(100), 300).unwrap();
        assert_eq!(decompress(&compressed, 300), Some(b"abc".repeat(100)));
        assert_eq!(decompress(&compressed, 299), None);
        assert_eq!(decompress(&compressed[..compressed.len() - 1], 300), None);
        assert_eq!(
            decompress(&[0x20, 0xff], 3),
            None,
            "a copy from before the beginning"
        );
        assert_eq!(
            decompress(&[], usize::MAX),
            None,
            "a length that would be allocated"
        );
    }
}
