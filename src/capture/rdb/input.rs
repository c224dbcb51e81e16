//! The bytes of an RDB file that were not yet consumed, and the lengths and strings by which the end of an element is found.

use std::io::Read;

use embedded_server::rdb::crc64;
use embedded_server::rdb::writer::FileError;

use super::RdbError;

/// Number of bytes that are read from the file at once.
const PIECE_BYTES: u64 = 256 << 10;
/// The first byte of a length that has eight more.
pub(super) const LONG_LENGTH: u8 = 0x81;

pub(super) struct Input<R> {
    file: R,
    buffer: Vec<u8>,
    /// The number of bytes before the buffer, and their checksum.
    dropped: usize,
    checksum: u64,
    /// The offset in the file of the next byte. It can be moved within the buffer.
    pub(super) position: usize,
    /// The bytes that were taken, as opposed to skipped.
    pub(super) taken: Vec<u8>,
}

impl<R: Read> Input<R> {
    pub(super) fn new(file: R) -> Self {
        Self {
            file,
            buffer: Vec::new(),
            dropped: 0,
            checksum: 0,
            position: 0,
            taken: Vec::new(),
        }
    }

    pub(super) fn unread(&self) -> &[u8] {
        &self.buffer[self.position - self.dropped..]
    }

    /// The checksum of all bytes before the position.
    pub(super) fn checksum(&self) -> u64 {
        crc64::extend(self.checksum, &self.buffer[..self.position - self.dropped])
    }

    /// Reads more of the file, and returns the new bytes.
    pub(super) fn fill(&mut self) -> Result<&[u8], RdbError> {
        self.checksum = self.checksum();
        self.buffer.drain(..self.position - self.dropped);
        self.dropped = self.position;
        let old = self.buffer.len();
        (&mut self.file)
            .take(PIECE_BYTES)
            .read_to_end(&mut self.buffer)?;
        Ok(&self.buffer[old..])
    }

    pub(super) fn damaged(&self) -> RdbError {
        FileError::Damaged { at: self.position }.into()
    }

    pub(super) fn skip(&mut self, mut count: u64) -> Result<(), RdbError> {
        while count > self.unread().len() as u64 {
            count -= self.unread().len() as u64;
            self.position += self.unread().len();
            if self.fill()?.is_empty() {
                return Err(self.damaged());
            }
        }
        self.position += count as usize;
        Ok(())
    }

    pub(super) fn take(&mut self, count: u64) -> Result<&[u8], RdbError> {
        while count > self.unread().len() as u64 {
            if self.fill()?.is_empty() {
                return Err(self.damaged());
            }
        }
        let bytes = &self.buffer[self.position - self.dropped..][..count as usize];
        self.taken.extend_from_slice(bytes);
        self.position += bytes.len();
        Ok(bytes)
    }

    pub(super) fn byte(&mut self) -> Result<u8, RdbError> {
        Ok(self.take(1)?[0])
    }

    pub(super) fn length(&mut self) -> Result<u64, RdbError> {
        let first = self.byte()?;
        self.rest_of_length(first)
    }

    fn rest_of_length(&mut self, first: u8) -> Result<u64, RdbError> {
        let (high, more) = match first {
            0..0x40 => return Ok(first.into()),
            0x40..0x80 => (first & 0x3f, 1),
            0x80 => (0, 4),
            LONG_LENGTH => (0, 8),
            _ => return Err(self.damaged()),
        };
        Ok(self
            .take(more)?
            .iter()
            .fold(u64::from(high), |sum, byte| sum << 8 | u64::from(*byte)))
    }

    /// Takes the start of a string. Returns how many bytes follow, and how many they are without compression.
    pub(super) fn string_lengths(&mut self) -> Result<[u64; 2], RdbError> {
        Ok(match self.byte()? {
            integer @ 0xc0..=0xc2 => [1 << (integer & 3); 2],
            0xc3 => [self.length()?, self.length()?],
            first => [self.rest_of_length(first)?; 2],
        })
    }

    /// Takes a string, and returns its length without compression.
    pub(super) fn string(&mut self) -> Result<u64, RdbError> {
        let [stored, length] = self.string_lengths()?;
        self.take(stored)?;
        Ok(length)
    }
}
