//! Encodes the header, the records and the blocks of a trace.

use std::io;

use super::{Chain, Context, End, FILLER, HEADER_BYTES_MAX, Header, NAME, VERSION, form, tag};
use crate::trace::exchange::{ErrorCode, Outcome};

/// Higher levels make the proxy slower, and save little.
const COMPRESSION_LEVEL: i32 = 1;
/// Length of a header with the words of patterns. They are known only at the end, and are then written into this space.
const PADDED_HEADER_BYTES: usize = HEADER_BYTES_MAX / 4;

impl Header {
    /// Returns the first two lines of a file. Their length does not depend on the words of patterns.
    pub fn lines(&self) -> Vec<u8> {
        let mut json = serde_json::to_vec(self).unwrap_or_default();
        if self.pattern_words.is_some() {
            let mut shorter = self.clone();
            while json.len() > PADDED_HEADER_BYTES
                && let Some(_) = (shorter.pattern_words.as_mut()).and_then(|words| words.pop_last())
            {
                json = serde_json::to_vec(&shorter).unwrap_or_default();
            }
            json.resize(PADDED_HEADER_BYTES, b' ');
        }
        [format!("{NAME}{VERSION}\n").as_bytes(), &json, b"\n"].concat()
    }
}

/// Appends a number in LEB128.
#[inline]
fn put(mut number: u64, out: &mut Vec<u8>) {
    while number >= 0x80 {
        out.push(number as u8 | 0x80);
        number >>= 7;
    }
    out.push(number as u8);
}

/// Appends a number in zigzag encoding.
#[inline]
fn put_signed(number: i64, out: &mut Vec<u8>) {
    put((number << 1 ^ number >> 63).cast_unsigned(), out);
}

#[inline]
fn put_bytes(bytes: &[u8], out: &mut Vec<u8>) {
    put(bytes.len() as u64, out);
    out.extend_from_slice(bytes);
}

/// What is stored of a word of a command.
#[derive(Debug, Clone, Copy)]
pub enum Word<'a> {
    Literal(&'a [u8]),
    Size(u32),
    /// The length and a hash, for words of more than 16 bytes.
    Hash(u32, u64),
    /// A name whose parts are hashed. A reader restores those that belong to its pattern.
    HashedName(&'a [u8]),
}

impl Word<'_> {
    #[inline]
    pub fn length(self) -> usize {
        match self {
            Self::Literal(bytes) | Self::HashedName(bytes) => bytes.len(),
            Self::Size(length) | Self::Hash(length, _) => length as usize,
        }
    }

    #[inline(always)]
    pub fn append_to(self, out: &mut Vec<u8>) {
        let mut head = |length: usize, form: u64| put((length as u64) << 2 | form, out);
        match self {
            Self::Literal(bytes) => {
                head(bytes.len(), form::LITERAL);
                out.extend_from_slice(bytes);
            }
            Self::Size(length) => head(length as usize, form::SIZE),
            Self::Hash(length, hash) => {
                head(length as usize, form::HASH);
                out.extend_from_slice(&hash.to_le_bytes());
            }
            Self::HashedName(bytes) => {
                head(bytes.len(), form::HASHED_NAME);
                out.extend_from_slice(bytes);
            }
        }
    }

    /// Appends the bytes that a replay sends in place of this argument of a command.
    #[inline]
    pub(crate) fn append_stand_in(self, out: &mut Vec<u8>) {
        let start = out.len();
        match self {
            Self::Literal(bytes) | Self::HashedName(bytes) => out.extend_from_slice(bytes),
            Self::Size(length) => out.resize(start + length as usize, FILLER),
            Self::Hash(length, hash) => {
                out.extend(hash.to_le_bytes().into_iter().flat_map(letters));
                out.resize(start + length as usize, FILLER);
            }
        }
    }
}

/// Writes a byte of a hash as two letters. With digits, a stand-in could be an integer, which servers store differently.
fn letters(byte: u8) -> [u8; 2] {
    [b'a' + (byte >> 4), b'a' + (byte & 0xf)]
}

/// What is stored of a reply.
#[derive(Debug, Clone, Copy)]
pub struct StoredReply<'a> {
    pub outcome: Outcome,
    pub bytes: u64,
    pub detail: Detail<'a>,
}

#[derive(Debug, Clone, Copy)]
pub enum Detail<'a> {
    None,
    /// An integer, or the number of elements of an aggregate.
    Number(i64),
    /// The length of a string.
    Length(u32),
    /// The length of each element, or `None` for nil.
    Sizes(&'a [Option<u32>]),
    Error(ErrorCode),
}

/// The records of a block before compression.
#[derive(Debug, Default)]
pub struct Block {
    bytes: Vec<u8>,
    commands: u64,
    context: Option<Context>,
}

impl Block {
    pub fn with_capacity(bytes: usize) -> Self {
        Self {
            bytes: Vec::with_capacity(bytes),
            ..Self::default()
        }
    }

    pub fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    pub fn commands(&self) -> u64 {
        self.commands
    }

    /// Appends a command. `words` are encoded by [`Word::append_to`].
    #[inline]
    pub fn command(
        &mut self,
        context: &Context,
        is_in_script: bool,
        words: &[u8],
        reply: Option<StoredReply<'_>>,
    ) {
        if self.context.as_ref() != Some(context) {
            self.set_context(context);
        }
        self.commands += 1;
        let out = &mut self.bytes;
        let of_reply = reply.map_or(0, |reply| {
            reply.outcome as u8
                | match reply.detail {
                    Detail::None | Detail::Error(_) => 0,
                    Detail::Number(_) => tag::NUMBER,
                    Detail::Length(_) => tag::LENGTH,
                    Detail::Sizes(_) => tag::SIZES,
                }
        });
        out.push(tag::COMMAND | of_reply | if is_in_script { tag::IN_SCRIPT } else { 0 });
        if let Some(reply) = reply {
            put(reply.bytes, out);
            match reply.detail {
                Detail::None => {}
                Detail::Number(number) => put_signed(number, out),
                Detail::Length(length) => put(length.into(), out),
                Detail::Sizes(sizes) => {
                    put(sizes.len() as u64, out);
                    for size in sizes {
                        put(size.map_or(0, |size| u64::from(size) + 1), out);
                    }
                }
                Detail::Error(code) => put_bytes(code.as_str().as_bytes(), out),
            }
        }
        put_bytes(words, out);
    }

    fn set_context(&mut self, context: &Context) {
        let before_us = self.context.replace(*context).map_or(0, |last| last.at_us);
        let out = &mut self.bytes;
        out.push(tag::CONTEXT);
        put_signed(context.at_us.wrapping_sub(before_us).cast_signed(), out);
        put(context.connection, out);
        put(context.round_trip, out);
        put(context.database.into(), out);
        put(context.latency_us, out);
    }

    /// Marks the place of commands that are missing.
    pub fn gap(&mut self, commands: u64) {
        self.bytes.push(tag::GAP);
        put(commands, &mut self.bytes);
    }

    pub fn end(&mut self, end: &End, before: Chain) {
        let end = &End {
            blocks: Some(before),
            ..end.clone()
        };
        self.bytes.push(tag::END);
        put_bytes(
            &serde_json::to_vec(end).unwrap_or_default(),
            &mut self.bytes,
        );
    }
}

/// Compresses blocks.
pub struct Packer {
    compressor: zstd::bulk::Compressor<'static>,
    frame: Vec<u8>,
    /// The blocks that were packed so far.
    pub chain: Chain,
}

impl Packer {
    pub fn new() -> io::Result<Self> {
        let mut compressor = zstd::bulk::Compressor::new(COMPRESSION_LEVEL)?;
        compressor.include_checksum(true)?;
        Ok(Self {
            compressor,
            frame: Vec::new(),
            chain: Chain::default(),
        })
    }

    /// Appends a block as it is stored in a file.
    pub fn pack(&mut self, block: &Block, out: &mut Vec<u8>) -> io::Result<()> {
        self.frame.clear();
        (self.frame).reserve(zstd::zstd_safe::compress_bound(block.bytes.len()));
        let length = (self.compressor).compress_to_buffer(&block.bytes, &mut self.frame)? as u32;
        // Without the complement, a damaged length would look like a file that was cut off.
        out.extend_from_slice(&length.to_le_bytes());
        out.extend_from_slice(&(!length).to_le_bytes());
        out.extend_from_slice(&self.frame);
        self.chain.add(&block.bytes);
        Ok(())
    }
}
