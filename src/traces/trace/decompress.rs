//! Reads the bytes of a trace and decompresses them if necessary.

use std::io::{self, BufRead, BufReader, Cursor, Read, Seek};
use std::ops::Range;

use lzma_rust2::{XzReader, lzma2_get_memory_usage};

use super::fault::Fault;
use cachebench_support::words::monitor_risk;

/// Maximum length in bytes of a line in a trace. The longest valid lines are MONITOR commands with large values.
pub(super) const LONGEST_LINE: u64 = 64 << 20;
/// Number of bytes of a text that are read at once.
pub(super) const BUFFER_BYTES: usize = 64 << 10;
/// Maximum number of lines without a request that follow each other. It is twice the number of rows of a spreadsheet.
const GAP_LINES_MAX: u32 = 1 << 21;
/// Number of bytes to read for detecting the type of a file. The signature of a tar archive is at byte 257.
const BEGIN: u64 = 512;
/// Maximum dictionary size in bytes of an xz file, twice that of the strongest preset.
const XZ_DICTIONARY_MAX: u32 = 128 << 20;
/// Maximum window size of a zstd file as a power of two, as written by `zstd --long=31`.
const ZSTD_WINDOW_LOG_MAX: u32 = 31;

pub(super) type Bytes = Box<dyn BufRead + Send>;

/// Decompresses a trace in zstd, gzip, xz or bzip2 format, which is detected by its signature. Returns an error for
/// other known file types.
pub(super) fn unpacked(bytes: impl Read + Send + 'static) -> Result<Bytes, Fault> {
    let (begin, unpacked) = decompressed(bytes)?;
    refuse_others(&begin)?;
    if let Some(started_us) = super::memcached_watch::started_us(&begin) {
        return Ok(Box::new(BufReader::new(
            super::memcached_watch::AsTrace::new(unpacked, started_us)?,
        )));
    }
    Ok(unpacked)
}

/// Decompresses a file like a trace, but accepts any content. Also returns the first bytes of the content, which the reader returns
/// again.
///
/// # Errors
///
/// When the file cannot be read.
pub fn decompressed(
    bytes: impl Read + Send + 'static,
) -> io::Result<(Vec<u8>, Box<dyn BufRead + Send>)> {
    let (begin, whole) = peeked(bytes)?;
    let unpacked: Bytes = match detect_compression(&begin) {
        Compression::None => return Ok((begin, whole)),
        Compression::Zstd => {
            let mut decoder = zstd::Decoder::with_buffer(whole)?;
            decoder.window_log_max(ZSTD_WINDOW_LOG_MAX)?;
            Box::new(Decompressed::new(decoder))
        }
        Compression::Gzip => Box::new(Decompressed::new(flate2::bufread::MultiGzDecoder::new(
            whole,
        ))),
        Compression::Xz => {
            let memory_kib = lzma2_get_memory_usage(XZ_DICTIONARY_MAX);
            Box::new(Decompressed::new(XzReader::new_mem_limit(
                whole, true, memory_kib,
            )))
        }
        Compression::Bzip2 => Box::new(Decompressed::new(bzip2::bufread::MultiBzDecoder::new(
            whole,
        ))),
    };
    peeked(unpacked)
}

/// Whether the file is compressed in a format that [`decompressed`] knows. The file must be at its start, and stays there.
///
/// # Errors
///
/// When the file cannot be read.
pub fn is_compressed(file: &mut (impl Read + Seek)) -> io::Result<bool> {
    let mut begin = Vec::new();
    file.by_ref().take(BEGIN).read_to_end(&mut begin)?;
    file.rewind()?;
    Ok(!matches!(detect_compression(&begin), Compression::None))
}

/// Returns the first bytes of a file, and a reader that returns all bytes including these.
fn peeked(mut bytes: impl Read + Send + 'static) -> io::Result<(Vec<u8>, Bytes)> {
    let mut begin = Vec::with_capacity(BEGIN as usize);
    bytes.by_ref().take(BEGIN).read_to_end(&mut begin)?;
    let whole = Cursor::new(begin.clone()).chain(BufReader::new(bytes));
    Ok((begin, Box::new(whole)))
}

/// A reader for decompressed data. Its errors contain the byte offset in this data.
struct Decompressed<R> {
    bytes: BufReader<R>,
    offset: u64,
}

impl<R: Read> Decompressed<R> {
    fn new(bytes: R) -> Self {
        Self {
            bytes: BufReader::new(bytes),
            offset: 0,
        }
    }
}

impl<R: Read> Read for Decompressed<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.fill_buf()?.read(buffer)?;
        self.consume(read);
        Ok(read)
    }
}

impl<R: Read> BufRead for Decompressed<R> {
    fn fill_buf(&mut self) -> io::Result<&[u8]> {
        let offset = self.offset;
        self.bytes.fill_buf().map_err(|error| {
            // Only the decoder of xz reports this kind.
            if error.kind() == io::ErrorKind::OutOfMemory {
                let what = format!(
                    "the dictionary of the xz file does not fit into {} MiB; decompress the file with xz -d",
                    XZ_DICTIONARY_MAX >> 20
                );
                return io::Error::new(io::ErrorKind::Unsupported, what);
            }
            let what = format!("{error} at byte {offset} of the decompressed data");
            io::Error::new(error.kind(), what)
        })
    }

    fn consume(&mut self, bytes: usize) {
        self.offset += bytes as u64;
        self.bytes.consume(bytes);
    }
}

enum Compression {
    None,
    Zstd,
    Gzip,
    Xz,
    Bzip2,
}

/// Detects the compression of a file by its signature, as defined in RFC 8878 for zstd, in RFC 1952 for gzip, and by
/// the xz and bzip2 formats. A zstd file may start with a skippable frame.
fn detect_compression(begin: &[u8]) -> Compression {
    match begin {
        [0x28, 0xb5, 0x2f, 0xfd, ..] | [0x50..=0x5f, 0x2a, 0x4d, 0x18, ..] => Compression::Zstd,
        [0x1f, 0x8b, ..] => Compression::Gzip,
        [0xfd, b'7', b'z', b'X', b'Z', 0, ..] => Compression::Xz,
        // Every bzip2 stream ends with the second signature. In a compressed empty file, this signature comes directly
        // after the header.
        [
            b'B',
            b'Z',
            b'h',
            b'1'..=b'9',
            0x31,
            0x41,
            0x59,
            0x26,
            0x53,
            0x59,
            ..,
        ]
        | [
            b'B',
            b'Z',
            b'h',
            b'1'..=b'9',
            0x17,
            0x72,
            0x45,
            0x38,
            0x50,
            0x90,
            ..,
        ] => Compression::Bzip2,
        _ => Compression::None,
    }
}

/// The signatures of file types that are no traces, with the name of the type and advice for the user.
const OTHERS: [(&[u8], &str, &str); 15] = [
    (
        b"version https://git-lfs.",
        "a pointer of Git LFS, not the trace itself",
        "download the trace with git lfs pull",
    ),
    (
        b"PK\x03\x04",
        "a zip archive",
        "unpack it with unzip, and give the path of the unpacked trace",
    ),
    (
        b"7z\xbc\xaf\x27\x1c",
        "a 7z archive",
        "unpack it with 7z, and give the path of the unpacked trace",
    ),
    (
        b"\x04\x22\x4d\x18",
        "packed by lz4",
        "unpack it with lz4 -d",
    ),
    (
        b"\xff\x06\x00\x00sNaPpY",
        "packed by snappy",
        "unpack it, and give the path of the unpacked trace",
    ),
    (b"\x5d\x00\x00", "packed by lzma", "unpack it with xz -d"),
    (b"LZIP", "packed by lzip", "unpack it with lzip -d"),
    (b"\x1f\x9d", "packed by compress", "unpack it with gzip -d"),
    (
        b"Rar!\x1a\x07",
        "a rar archive",
        "unpack it, and give the path of the unpacked trace",
    ),
    (
        b"PAR1",
        "a Parquet file",
        "convert it to CSV, and write format: csv",
    ),
    (
        b"ARROW1",
        "an Arrow file",
        "convert it to CSV, and write format: csv",
    ),
    (
        b"Obj\x01",
        "an Avro file",
        "convert it to CSV, and write format: csv",
    ),
    (
        b"SQLite format 3\0",
        "an SQLite database",
        "export the table as CSV, and write format: csv",
    ),
    (
        b"REDIS0",
        "a dump of keys, not of requests",
        RECORD_REQUESTS,
    ),
    (
        b"VALKEY0",
        "a dump of keys, not of requests",
        RECORD_REQUESTS,
    ),
];

const RECORD_REQUESTS: &str = concat!(
    "record requests with `cachebench capture URL --monitor`, and write format: monitor. ",
    monitor_risk!()
);

/// Returns an error with advice if the file has a known type that is no trace, such as a tar archive.
fn refuse_others(begin: &[u8]) -> Result<(), Fault> {
    if let Some(what) = super::no_traffic::packets(begin) {
        return Err(Fault::malformed(0, what.to_owned()));
    }
    let found = OTHERS.iter().find(|(magic, ..)| begin.starts_with(magic));
    let is_tar = begin.get(257..262) == Some(b"ustar");
    let (what, cure) = match found {
        Some((_, what, cure)) => (*what, *cure),
        None if is_tar => (
            "a tar archive",
            "unpack it with tar -xf, and give the path of the unpacked trace",
        ),
        None => return Ok(()),
    };
    Err(Fault::malformed(0, format!("the file is {what}; {cure}")))
}

/// Reads until `record` is full or the data ends. Returns the number of bytes that were read.
pub(super) fn fill(bytes: &mut Bytes, record: &mut [u8]) -> io::Result<usize> {
    let mut read = 0;
    while let Some(rest) = record.get_mut(read..).filter(|rest| !rest.is_empty()) {
        match bytes.read(rest) {
            Ok(0) => break,
            Ok(more) => read += more,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    Ok(read)
}

/// Counts lines without a request that follow each other, so that a small compressed file cannot keep a reader busy for hours.
#[derive(Default)]
pub(super) struct Gap {
    lines: u32,
    start: Option<u64>,
}

impl Gap {
    /// Adds the line at `offset`.
    pub(super) fn widen(&mut self, offset: u64) -> Result<(), Fault> {
        let start = *self.start.get_or_insert(offset);
        self.lines += 1;
        if self.lines <= GAP_LINES_MAX && offset - start <= LONGEST_LINE {
            return Ok(());
        }
        let what = format!(
            "more than {GAP_LINES_MAX} lines or {LONGEST_LINE} bytes contain no request; check that the file is a trace, or remove \
             its empty lines"
        );
        Err(Fault::malformed(start, what))
    }
}

/// Reads a text line by line.
pub(super) struct Lines {
    bytes: BufReader<Bytes>,
    /// The length of the last line if that is still in the buffer of `bytes`, and otherwise 0.
    in_buffer: usize,
    /// The last line, if it did not end in that buffer.
    line: Vec<u8>,
    next_offset: u64,
}

impl Lines {
    pub(super) fn new(bytes: Bytes) -> Self {
        Self {
            bytes: BufReader::with_capacity(BUFFER_BYTES, bytes),
            in_buffer: 0,
            line: Vec::new(),
            next_offset: 0,
        }
    }

    /// Reads only the lines in `part` of the text.
    pub(super) fn within(mut bytes: Bytes, part: &Range<u64>) -> io::Result<Self> {
        io::copy(&mut bytes.by_ref().take(part.start), &mut io::sink())?;
        Ok(Self {
            next_offset: part.start,
            ..Self::new(Box::new(bytes.take(part.end - part.start)))
        })
    }

    pub(super) fn next_offset(&self) -> u64 {
        self.next_offset
    }

    /// Whether the last line ended without a line break, so that its end may be missing.
    pub(super) fn is_unfinished(&self) -> bool {
        self.in_buffer == 0
            && !self.line.ends_with(b"\n")
            && (self.line.len() as u64) < LONGEST_LINE
    }

    /// Returns the next line that is not blank, with its byte offset. Spaces around the line are removed.
    #[inline]
    pub(super) fn next(&mut self) -> Result<Option<(u64, &[u8])>, Fault> {
        self.bytes.consume(std::mem::take(&mut self.in_buffer));
        let buffered = self.bytes.buffer();
        match memchr::memchr(b'\n', buffered) {
            Some(end) if !buffered[0].is_ascii_whitespace() => {
                let offset = self.next_offset;
                (self.in_buffer, self.next_offset) = (end + 1, offset + end as u64 + 1);
                Ok(Some((offset, self.bytes.buffer()[..end].trim_ascii_end())))
            }
            _ => self.next_copied(),
        }
    }

    fn next_copied(&mut self) -> Result<Option<(u64, &[u8])>, Fault> {
        let mut gap = Gap::default();
        loop {
            let offset = self.next_offset;
            self.line.clear();
            self.bytes
                .by_ref()
                .take(LONGEST_LINE)
                .read_until(b'\n', &mut self.line)?;
            let read = self.line.len() as u64;
            if read == 0 {
                return Ok(None);
            }
            if read == LONGEST_LINE {
                let what = format!(
                    "a line has more than {LONGEST_LINE} bytes; check that the trace format is right"
                );
                return Err(Fault::malformed(offset, what));
            }
            self.next_offset += read;
            if !self.line.trim_ascii().is_empty() {
                return Ok(Some((offset, self.line.trim_ascii())));
            }
            gap.widen(offset)?;
        }
    }
}
