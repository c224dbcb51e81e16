//! Reads the records of an RDB file, and cuts large values into slices, so that none is ever in memory as a whole.
//!
//! The server's reader decodes everything. When it waits for the end of a large value, the elements are counted off here, and each
//! slice is decoded as a value of its own. A new reader then gets the key with its last slice, and goes on with the file.

use std::io::Read;

use embedded_server::rdb::reader::Reader;
use embedded_server::rdb::writer::{Entry, FileError, Record};
use embedded_server::types::Limits;

use super::RdbError;
use super::input::{Input, LONG_LENGTH};

/// A value with more bytes in the file is sliced. Compression can hide about 90 times as many.
const SLICE_BYTES: u64 = 1 << 20;
/// The memory model measures so many elements of a collection.
const SLICE_ELEMENTS: u64 = 4096;
const HEADER_BYTES: usize = 9;
/// A longer string can only be damaged.
const STRING_BYTES_MAX: u64 = 1 << 39;

const STRING: u8 = 0;
pub(super) const MODULE: u8 = 7;
const OLDEST_STREAM: u8 = 15;
const HASH_WITH_TTLS: u8 = 24;
const HASH_TEMPLATE: u8 = 242;
const MODULE_DATA: u8 = 247;
const IDLE: u8 = 248;
const FREQUENCY: u8 = 249;
const EXPIRES_MS: u8 = 252;
const EXPIRES_S: u8 = 253;

pub(super) enum Piece<'a> {
    Record(Record, &'a Reader),
    /// Some elements of the next key.
    Slice(&'a Entry),
    /// So many bytes were left out of the next key, a string or the value of a module.
    Bytes(u64),
}

/// A part of an element in the file.
enum Field {
    Text,
    Length,
    EightBytes,
    PrintedScore,
}

/// What an element consists of, for the type bytes of the collections that have no limit on their size.
fn layout(kind: u8) -> Option<&'static [Field]> {
    use Field::{EightBytes, Length, PrintedScore, Text};
    Some(match kind {
        // Sets, and lists before Redis 7.
        1 | 2 | 14 => &[Text],
        // Lists.
        18 => &[Length, Text],
        // Sorted sets.
        3 => &[Text, PrintedScore],
        5 => &[Text, EightBytes],
        // Hashes, and those of Valkey with TTLs.
        4 => &[Text, Text],
        22 => &[Text, Text, EightBytes],
        HASH_WITH_TTLS => &[Length, Text, Text],
        _ if is_stream(kind) => &[Text, Text],
        _ => return None,
    })
}

fn is_stream(kind: u8) -> bool {
    matches!(kind, OLDEST_STREAM | 19 | 21 | 26 | 27)
}

fn length(number: u64) -> Vec<u8> {
    [&[LONG_LENGTH][..], &number.to_be_bytes()].concat()
}

pub(super) fn read(file: impl Read, accept: &mut dyn FnMut(Piece<'_>)) -> Result<(), RdbError> {
    let (mut input, mut reader) = (Input::new(file), Reader::new(Limits::default()));
    reader.feed(input.fill()?);
    let header = Vec::from_iter(input.unread().iter().copied().take(HEADER_BYTES));
    // What a new reader must know of the file so far.
    let mut preamble = header.clone();
    // The reader got `made_up` bytes, and then the file from `resumed_at` on.
    let (mut made_up, mut resumed_at) = (0, 0);
    loop {
        let record = reader.next();
        let has_resumed = reader.bytes_read() >= made_up;
        let position = resumed_at + reader.bytes_read().saturating_sub(made_up);
        // Neither of these yields a record, so templates can hide behind the data of a module.
        if let passed @ [HASH_TEMPLATE | MODULE_DATA, ..] =
            &input.unread()[..position - input.position]
        {
            preamble.extend_from_slice(passed);
        }
        input.position = position;
        match record {
            Some(Ok(record)) => accept(Piece::Record(record, &reader)),
            // A new reader has not seen all bytes. Those of a sound file, with their checksum, have the checksum 0.
            Some(Err(FileError::Checksum)) if input.checksum() == 0 => return Ok(()),
            Some(Err(FileError::Damaged { .. })) => return Err(input.damaged()),
            Some(Err(FileError::Overlong { .. })) => {
                return Err(FileError::Overlong { at: position }.into());
            }
            Some(Err(error)) => return Err(error.into()),
            None if reader.is_over() => return Ok(()),
            None => {
                if has_resumed
                    && input.unread().len() as u64 > SLICE_BYTES
                    && let Some(key) = shortened_key(&mut input, &header, accept)?
                {
                    reader = Reader::new(Limits::default());
                    reader.feed(&preamble);
                    reader.by_ref().for_each(drop);
                    reader.feed(&key);
                    reader.feed(input.unread());
                    (made_up, resumed_at) = (preamble.len() + key.len(), input.position);
                }
                match input.fill()? {
                    [] => reader.close(),
                    bytes => reader.feed(bytes),
                }
            }
        }
    }
}

/// Passes on most of the next key's value, and returns a record with the rest. Consumes nothing if the record cannot be sliced.
fn shortened_key(
    input: &mut Input<impl Read>,
    header: &[u8],
    accept: &mut dyn FnMut(Piece<'_>),
) -> Result<Option<Vec<u8>>, RdbError> {
    let start = input.position;
    input.taken.clear();
    let mut kind = input.byte()?;
    // A key has at most an expiry, an idle time and a counter before it, so this stays within the buffer.
    for _ in 0..3 {
        match kind {
            EXPIRES_MS => _ = input.take(8)?,
            EXPIRES_S => _ = input.take(4)?,
            FREQUENCY => _ = input.byte()?,
            IDLE => _ = input.length()?,
            _ => break,
        }
        kind = input.byte()?;
    }
    if layout(kind).is_none() && !matches!(kind, STRING | MODULE) {
        input.position = start;
        return Ok(None);
    }
    input.string()?;
    match kind {
        // The earliest expiry, and the id of the module's type.
        HASH_WITH_TTLS => _ = input.take(8)?,
        MODULE => _ = input.length()?,
        _ => {}
    }
    let mut key = std::mem::take(&mut input.taken);
    if let Some(fields) = layout(kind) {
        let frame = match is_stream(kind) {
            // No name before the entries. After them a length, the highest id and no groups.
            true => [
                [header, &[OLDEST_STREAM, 0]].concat(),
                [0, u64::MAX, u64::MAX, 0].map(length).concat(),
            ],
            false => [[header, &key].concat(), Vec::new()],
        };
        key.extend(last_slice(input, fields, &frame, accept)?);
    } else {
        let bytes = if kind == MODULE {
            skip_module(input)?
        } else {
            skip_string(input)?
        };
        accept(Piece::Bytes(bytes));
        // An empty string, or the end of a module's value.
        key.push(0);
    }
    Ok(Some(key))
}

/// Passes on all slices of a collection but the last. Between `before` and `after`, a slice is a file with one key.
fn last_slice(
    input: &mut Input<impl Read>,
    fields: &[Field],
    [before, after]: &[Vec<u8>; 2],
    accept: &mut dyn FnMut(Piece<'_>),
) -> Result<Vec<u8>, RdbError> {
    let mut left = input.length()?;
    // Hash tables double. With a power of two of slices, each table is as full as that of the whole, and their memory adds up.
    let most = left.div_ceil(left.div_ceil(SLICE_ELEMENTS).next_power_of_two());
    loop {
        input.taken.clear();
        let (mut count, mut bytes) = (0, 0);
        while count < most.min(left) && bytes < SLICE_BYTES {
            for field in fields {
                match field {
                    Field::Text => bytes = bytes.saturating_add(input.string()?),
                    Field::Length => _ = input.length()?,
                    Field::EightBytes => _ = input.take(8)?,
                    Field::PrintedScore => {
                        // Higher values stand for scores without digits, such as infinity.
                        if let digits @ ..253 = input.byte()? {
                            input.take(digits.into())?;
                        }
                    }
                }
            }
            count += 1;
        }
        left -= count;
        if left == 0 {
            return Ok([&length(count)[..], &input.taken].concat());
        }
        let file = [&before[..], &length(count), &input.taken, after].concat();
        match Reader::whole(file, Limits::default()).next() {
            Some(Ok(Record::Entry(entry))) => accept(Piece::Slice(&entry)),
            Some(Ok(Record::Empty(_))) => {}
            _ => return Err(input.damaged()),
        }
    }
}

/// Returns its length without compression.
fn skip_string(input: &mut Input<impl Read>) -> Result<u64, RdbError> {
    let [stored, length] = input.string_lengths()?;
    input.skip(stored)?;
    (length <= STRING_BYTES_MAX)
        .then_some(length)
        .ok_or_else(|| input.damaged())
}

/// Returns the bytes that the value has in the file. Its items are integers, floats, doubles and strings.
fn skip_module(input: &mut Input<impl Read>) -> Result<u64, RdbError> {
    let start = input.position;
    loop {
        input.taken.clear();
        match input.length()? {
            0 => return Ok((input.position - start) as u64),
            1 | 2 => _ = input.length()?,
            3 => input.skip(4)?,
            4 => input.skip(8)?,
            5 => _ = skip_string(input)?,
            _ => return Err(input.damaged()),
        }
    }
}

#[cfg(test)]
mod tests {
    use embedded_server::rdb::crc64;

    use super::super::memory::Memory;
    use super::*;

    /// A file with one key, whose elements are a member and `rest`.
    fn file(kind: u8, count: u64, rest: &[u8]) -> Vec<u8> {
        let mut file = [&b"REDIS0010"[..], &[IDLE, 9, kind, 1, b'k'], &length(count)].concat();
        for id in 0..count {
            file.extend([&[20], format!("member-{id:013}").as_bytes(), rest].concat());
        }
        file.push(255);
        file.extend(crc64::checksum(&file).to_le_bytes());
        file
    }

    #[test]
    fn slices_add_up_to_the_whole_value() {
        for (kind, count, rest) in [
            (1, 90_000, &b""[..]),
            (2, 140_000, b""),
            (3, 90_000, b"\x017"),
            (4, 70_000, b"\x03abc"),
            (5, 120_000, &[0; 8]),
        ] {
            let file = file(kind, count, rest);
            let mut slices = 0;
            read(&file[..], &mut |piece| {
                slices += u64::from(matches!(piece, Piece::Slice(_)))
            })
            .unwrap();
            assert!(slices >= count / SLICE_ELEMENTS);
            let sliced = super::super::capture(&file[..]).unwrap();
            let Some(Ok(Record::Entry(whole))) = Reader::whole(file, Limits::default()).next()
            else {
                panic!()
            };
            let ratio =
                sliced.sample.dataset_bytes as f64 / Memory::new().add(&whole, false).usual as f64;
            assert!((ratio - 1.0).abs() < 0.02, "{kind}: {ratio}");
            assert_eq!(
                (
                    sliced.sample.keys,
                    sliced.sample.sampled[0].idle_s,
                    sliced.kinds["*"].elements
                ),
                (1, Some(9.0), count as u32)
            );
        }
    }

    #[test]
    fn damage_within_a_sliced_value_is_found() {
        let mut file = file(2, 140_000, b"");
        let error = |file: &[u8]| read(file, &mut |_| {}).unwrap_err().to_string();
        assert!(error(&file[..2_000_000]).contains("damaged"));
        file[25] = b'x';
        assert!(error(&file).contains("CRC"));
    }
}
