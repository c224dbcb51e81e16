//! Reads a trace of `cachebench record`, and returns its commands in the order in which they were sent.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};
use std::io::{BufRead as _, Read as _};

use super::names::PatternWords;
use super::write::Word;
use super::{
    BLOCK_BYTES_MAX, COMMAND_BYTES_MAX, Chain, Context, DISORDER_MAX_US, End, HEADER_BYTES_MAX,
    Header, NAME, VERSION, WORDS_MAX, form, is_trace, tag,
};
use crate::trace::decompress::{Bytes, fill};
use crate::trace::monitor::expire_after;
use crate::trace::{Action, ErrorCode, Exchange, Fault, Outcome, Reader, Reply, Request};

/// Maximum memory in bytes for commands that wait for their turn. Beyond it, they are returned although an earlier one may follow.
const WAITING_BYTES_MAX: usize = 64 << 20;
/// A buffer that has grown beyond this size in bytes is not used again, so that one large command does not keep its memory.
const KEPT_BYTES_MAX: usize = 4096;

/// A record does not follow the format.
struct Invalid;

/// The unread rest of some records.
struct Cursor<'a>(&'a [u8]);

impl<'a> Cursor<'a> {
    #[inline]
    fn byte(&mut self) -> Result<u8, Invalid> {
        self.0.split_off_first().copied().ok_or(Invalid)
    }

    #[inline]
    fn number(&mut self) -> Result<u64, Invalid> {
        let (mut number, mut shift) = (0, 0);
        while shift < u64::BITS {
            let byte = self.byte()?;
            number |= u64::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return Ok(number);
            }
            shift += 7;
        }
        Err(Invalid)
    }

    fn signed(&mut self) -> Result<i64, Invalid> {
        let zigzag = self.number()?;
        Ok((zigzag >> 1).cast_signed() ^ -(zigzag & 1).cast_signed())
    }

    fn small(&mut self) -> Result<u32, Invalid> {
        self.number()?.try_into().map_err(|_| Invalid)
    }

    #[inline]
    fn take(&mut self, length: u64) -> Result<&'a [u8], Invalid> {
        let length = usize::try_from(length).map_err(|_| Invalid)?;
        self.0.split_off(..length).ok_or(Invalid)
    }

    fn hash(&mut self) -> Result<u64, Invalid> {
        let bytes = self.take(8)?.try_into().map_err(|_| Invalid)?;
        Ok(u64::from_le_bytes(bytes))
    }

    fn bytes(&mut self) -> Result<&'a [u8], Invalid> {
        let length = self.number()?;
        self.take(length)
    }

    /// Reads the reply of a command with the given tag, without its latency.
    fn reply(&mut self, tag: u8, sizes: &mut Vec<Option<u32>>) -> Result<Option<Reply>, Invalid> {
        sizes.clear();
        let outcome = match tag & tag::OUTCOME {
            0 => return Ok(None),
            1 => Outcome::Value,
            2 => Outcome::Zero,
            3 => Outcome::Nil,
            4 => Outcome::Error,
            _ => return Err(Invalid),
        };
        let (bytes, mut error) = (self.number()?, ErrorCode::default());
        let number = match (tag & tag::DETAIL, outcome) {
            (tag::NUMBER, _) => Some(self.signed()?),
            (tag::LENGTH, _) => {
                let length = self.small()?;
                sizes.push(Some(length));
                Some(length.into())
            }
            (tag::SIZES, _) => {
                let count = self.small()?;
                if count as usize > WORDS_MAX {
                    return Err(Invalid);
                }
                for _ in 0..count {
                    sizes.push(self.small()?.checked_sub(1));
                }
                Some(count.into())
            }
            (_, Outcome::Nil) => {
                sizes.push(None);
                None
            }
            (_, Outcome::Error) => {
                error = ErrorCode::of(self.bytes()?);
                None
            }
            _ => None,
        };
        Ok(Some(Reply {
            outcome,
            bytes,
            latency_ns: 0,
            number,
            error,
        }))
    }
}

/// Commands that follow each other in a block and have the same context.
#[derive(Default)]
struct Batch {
    context: Context,
    /// The place of its block in the file.
    offset: u64,
    records: Vec<u8>,
}

/// Reads the batches of a file in the order in which they are stored.
struct Blocks {
    bytes: Bytes,
    decompressor: zstd::bulk::Decompressor<'static>,
    frame: Vec<u8>,
    block: Vec<u8>,
    /// Number of bytes of `block` that have been read.
    used: usize,
    /// The place in the file of this block, and of the next.
    offsets: (u64, u64),
    context: Context,
    /// Number of commands that the gaps so far stand for.
    missing: u64,
    end: Option<End>,
    /// The blocks before this one, and those with it.
    chains: (Chain, Chain),
    /// How the blocks differ from those that were written.
    fault: Option<String>,
    is_exhausted: bool,
}

fn damaged(offset: u64) -> Fault {
    let what = format!(
        "the trace is damaged; copy or record it again, or keep the part before the damage with `head -c {offset}`"
    );
    Fault::malformed(offset, what)
}

impl Blocks {
    /// Reads and decompresses the next block. Returns false at the end of the file, also within a block.
    fn next_block(&mut self) -> Result<bool, Fault> {
        let offset = self.offsets.1;
        if self.end.is_some() && is_trace(self.bytes.fill_buf()?) {
            let what = "another trace follows in the same file; traces of cachebench record cannot be joined, so give one at a time";
            return Err(Fault::malformed(offset, what.to_owned()));
        }
        let mut head = [0; 8];
        // After a power failure, a file can end with zeros.
        if fill(&mut self.bytes, &mut head)? < head.len() || head == [0; 8] {
            return Ok(false);
        }
        let head = u64::from_le_bytes(head);
        let (length, complement) = (head as u32, (head >> 32) as u32);
        if length != !complement || length as usize > BLOCK_BYTES_MAX || self.end.is_some() {
            return Err(damaged(offset));
        }
        self.frame.resize(length as usize, 0);
        if fill(&mut self.bytes, &mut self.frame)? < self.frame.len() {
            return Ok(false);
        }
        let size = zstd::zstd_safe::get_frame_content_size(&self.frame);
        let size = size
            .ok()
            .flatten()
            .filter(|size| *size <= BLOCK_BYTES_MAX as u64);
        self.block.clear();
        (self.block).reserve_exact(size.ok_or_else(|| damaged(offset))? as usize);
        let unpacked = (self.decompressor).decompress_to_buffer(&self.frame, &mut self.block);
        unpacked.map_err(|_| damaged(offset))?;
        self.chains.0 = self.chains.1;
        self.chains.1.add(&self.block);
        self.offsets = (offset, offset + 8 + u64::from(length));
        (self.used, self.context) = (0, Context::default());
        Ok(true)
    }

    /// Reads the next batch into `batch`. Returns false at the end of the file.
    fn next(&mut self, batch: &mut Batch, sizes: &mut Vec<Option<u32>>) -> Result<bool, Fault> {
        batch.records.clear();
        while batch.records.is_empty() && !self.is_exhausted {
            if self.used == self.block.len() {
                self.is_exhausted = !self.next_block()?;
            } else if self.records(batch, sizes).is_err() {
                return Err(damaged(self.offsets.0));
            }
        }
        Ok(!batch.records.is_empty())
    }

    /// Reads the commands that come next into `batch`, or else one other record.
    fn records(&mut self, batch: &mut Batch, sizes: &mut Vec<Option<u32>>) -> Result<(), Invalid> {
        let rest = &self.block[self.used..];
        let mut cursor = Cursor(rest);
        while let Some(tag @ tag::COMMAND..) = cursor.0.first().copied() {
            cursor.byte()?;
            cursor.reply(tag, sizes)?;
            cursor.bytes()?;
        }
        if cursor.0.len() < rest.len() {
            (batch.context, batch.offset) = (self.context, self.offsets.0);
            (batch.records).extend_from_slice(&rest[..rest.len() - cursor.0.len()]);
        } else {
            match cursor.byte()? {
                tag::CONTEXT => {
                    let at_us = self.context.at_us.checked_add_signed(cursor.signed()?);
                    self.context = Context {
                        at_us: at_us.ok_or(Invalid)?,
                        connection: cursor.number()?,
                        round_trip: cursor.number()?,
                        database: cursor.small()?,
                        latency_us: cursor.number()?,
                    };
                }
                tag::GAP => self.missing = self.missing.saturating_add(cursor.number()?),
                tag::END => {
                    let end: End = serde_json::from_slice(cursor.bytes()?).map_err(|_| Invalid)?;
                    let fault = end.blocks.and_then(|written| self.chains.0.fault(written));
                    self.fault = fault.or_else(|| end.memcached?.loss());
                    self.end = Some(end);
                }
                _ => return Err(Invalid),
            }
        }
        self.used = self.block.len() - cursor.0.len();
        Ok(())
    }
}

/// Sorts batches by their time.
#[derive(Default)]
struct Sorter {
    /// The time, the position in the file and the slot of each batch that waits for its turn.
    waiting: BinaryHeap<Reverse<(u64, u64, usize)>>,
    slots: Vec<Batch>,
    free_slots: Vec<usize>,
    waiting_bytes: usize,
    added: u64,
    latest_us: u64,
}

impl Sorter {
    fn memory(batch: &Batch) -> usize {
        size_of::<Batch>() + batch.records.capacity()
    }

    /// Whether no batch that is still unread can be earlier than the first that waits.
    fn is_first_known(&self) -> bool {
        self.waiting.peek().is_some_and(|Reverse((at_us, ..))| {
            self.latest_us - at_us > DISORDER_MAX_US || self.waiting_bytes > WAITING_BYTES_MAX
        })
    }

    /// Takes `batch`, and leaves an unused one in its place.
    fn push(&mut self, batch: &mut Batch) {
        let slot = self.free_slots.pop().unwrap_or_else(|| {
            self.slots.push(Batch::default());
            self.slots.len() - 1
        });
        self.added += 1;
        self.waiting_bytes += Self::memory(batch);
        self.latest_us = self.latest_us.max(batch.context.at_us);
        (self.waiting).push(Reverse((batch.context.at_us, self.added, slot)));
        std::mem::swap(batch, &mut self.slots[slot]);
    }

    /// Replaces `batch` by the earliest one. Returns false if there is none.
    fn pop(&mut self, batch: &mut Batch) -> bool {
        let Some(Reverse((_, _, slot))) = self.waiting.pop() else {
            return false;
        };
        if batch.records.capacity() > KEPT_BYTES_MAX / 8 {
            batch.records = Vec::new();
        }
        std::mem::swap(batch, &mut self.slots[slot]);
        self.waiting_bytes -= Self::memory(batch);
        self.free_slots.push(slot);
        true
    }
}

/// Reads the commands of a trace.
pub(in crate::trace) struct Records {
    header: Header,
    pattern_words: PatternWords,
    blocks: Blocks,
    sorter: Sorter,
    batch: Batch,
    /// Number of bytes of `batch` that have been read.
    used: usize,
    /// The time of the first command and of the last one that was returned.
    times_us: Option<(u64, u64)>,
    words: Vec<Vec<u8>>,
    spare_words: Vec<Vec<u8>>,
    sizes: Vec<Option<u32>>,
}

/// Reads the first two lines. Also returns their length.
fn header(bytes: &mut Bytes) -> Result<(Header, u64), Fault> {
    let mut line = || {
        let mut line = Vec::new();
        let mut limited = bytes.by_ref().take(HEADER_BYTES_MAX as u64);
        limited.read_until(b'\n', &mut line).map(|_| line)
    };
    let (first, second) = (line()?, line()?);
    let version = first
        .get(NAME.len()..)
        .and_then(|rest| rest.strip_suffix(b"\n"));
    let version = version.and_then(|text| str::from_utf8(text).ok()?.parse::<u32>().ok());
    let what = match (version, serde_json::from_slice(&second)) {
        (Some(VERSION), Ok(header)) => return Ok((header, (first.len() + second.len()) as u64)),
        (Some(version), _) if version > VERSION => format!(
            "the trace has the format {NAME}{version}, but this cachebench reads only {NAME}{VERSION}; install a newer cachebench"
        ),
        _ if first.ends_with(b"\r\n") => {
            "the line ends of the trace were converted, but it is a binary file; copy it again, and for Git write `*.trace binary` \
             into .gitattributes"
                .to_owned()
        }
        _ => "the header of the trace is damaged or incomplete; copy or record it again".to_owned(),
    };
    Err(Fault::malformed(0, what))
}

impl Records {
    pub(in crate::trace) fn new(mut bytes: Bytes) -> Result<Self, Fault> {
        let (header, length) = header(&mut bytes)?;
        let blocks = Blocks {
            bytes,
            decompressor: zstd::bulk::Decompressor::new()?,
            frame: Vec::new(),
            block: Vec::new(),
            used: 0,
            offsets: (length, length),
            context: Context::default(),
            missing: 0,
            end: None,
            chains: Default::default(),
            fault: None,
            is_exhausted: false,
        };
        Ok(Self {
            pattern_words: (header.pattern_words.as_ref())
                .map(PatternWords::new)
                .unwrap_or_default(),
            header,
            blocks,
            sorter: Sorter::default(),
            batch: Batch::default(),
            used: 0,
            times_us: None,
            words: Vec::new(),
            spare_words: Vec::new(),
            sizes: Vec::new(),
        })
    }

    pub(in crate::trace) fn description(&self) -> String {
        if self.header.is_of_memcached() {
            return format!(
                "{}, in which touch, incr and delete can look like reads",
                self.header.program
            );
        }
        let mut text = format!("{NAME}{VERSION}");
        if self.header.pattern_words.is_some() {
            text.push_str(", with hashed names");
        }
        if !self.header.has_script_commands {
            text.push_str(", without the commands inside of scripts");
        }
        text
    }

    pub(in crate::trace) fn header(&self) -> &Header {
        &self.header
    }

    pub(in crate::trace) fn restore_words(&mut self, hashes: &BTreeMap<String, String>) {
        self.pattern_words = PatternWords::new(hashes);
    }

    pub(in crate::trace) fn exit_code(&self) -> Option<i32> {
        self.blocks.end.as_ref()?.exit_code
    }

    /// Reads all blocks, and says how they differ from those that were written.
    pub(in crate::trace) fn find_block_fault(&mut self) -> Option<String> {
        // The reader of the commands reports a damaged block, if a phase gets that far.
        while let Ok(true) = self.blocks.next(&mut self.batch, &mut self.sizes) {}
        self.blocks.fault.clone()
    }

    /// After the last block, says what a log of memcached does not show.
    pub(in crate::trace) fn remark(&self) -> Option<String> {
        self.blocks.end.as_ref()?.memcached?.remark()
    }

    /// Makes a fault known before the end, which a replay with a limit never reads.
    pub(in crate::trace) fn note_block_fault(&mut self, fault: Option<String>) {
        self.blocks.fault = fault;
    }

    /// Says what is missing in the part that has been read.
    pub(in crate::trace) fn gaps(&self) -> Option<String> {
        let Blocks { missing, end, .. } = &self.blocks;
        let unread = end.as_ref().map_or(0, |end| end.unread_connections);
        let gaps = [
            self.blocks.fault.clone(),
            (self.blocks.is_exhausted && end.is_none()).then(|| {
                "it is cut off, as after a crash or while it is still being recorded".to_owned()
            }),
            (*missing > 0).then(|| format!("{missing} of the commands could not be stored")),
            (unread > 0).then(|| format!("{unread} of the connections could not be followed")),
        ];
        let gaps: Vec<_> = gaps.into_iter().flatten().collect();
        (!gaps.is_empty()).then(|| {
            format!(
                "the trace is incomplete: {}; results cover only what it contains, so record it again if you need all traffic",
                gaps.join(", and ")
            )
        })
    }

    pub(in crate::trace) fn next_exchange(
        &mut self,
    ) -> Result<Option<(Request<'_>, Exchange<'_>)>, Fault> {
        if self.used == self.batch.records.len() {
            self.used = 0;
            while !self.sorter.is_first_known()
                && self.blocks.next(&mut self.batch, &mut self.sizes)?
            {
                self.sorter.push(&mut self.batch);
            }
            if !self.sorter.pop(&mut self.batch) {
                return Ok(None);
            }
        }
        let (context, offset) = (self.batch.context, self.batch.offset);
        let (tag, reply) = self.command().map_err(|Invalid| damaged(offset))?;
        let (first_us, latest_us) = self.times_us.get_or_insert((context.at_us, 0));
        *latest_us = context.at_us.max(*latest_us);
        let date_us = u128::from(self.header.started_us) + u128::from(context.at_us);
        expire_after(&mut self.words, date_us * 1000);
        let request = Request {
            at_ns: (*latest_us - *first_us).saturating_mul(1000),
            database: context.database,
            action: Action::Command(&self.words),
        };
        let exchange = Exchange {
            connection: context.connection,
            round_trip: Some(context.round_trip),
            is_in_script: tag & tag::IN_SCRIPT != 0,
            reply: reply.map(|reply| Reply {
                latency_ns: context.latency_us.saturating_mul(1000),
                ..reply
            }),
            sizes: &self.sizes,
        };
        Ok(Some((request, exchange)))
    }

    /// Reads the next command of the batch into `words` and `sizes`. Returns its tag and its reply.
    fn command(&mut self) -> Result<(u8, Option<Reply>), Invalid> {
        let mut cursor = Cursor(&self.batch.records[self.used..]);
        let tag = cursor.byte()?;
        let reply = cursor.reply(tag, &mut self.sizes)?;
        let mut stored = Cursor(cursor.bytes()?);
        self.used = self.batch.records.len() - cursor.0.len();
        let reusable = self.words.drain(..).rev();
        (self.spare_words).extend(reusable.filter(|word| word.capacity() <= KEPT_BYTES_MAX));
        let mut bytes = 0;
        while !stored.0.is_empty() || self.words.is_empty() {
            let head = stored.number()?;
            let length = head >> 2;
            bytes += length;
            if bytes > COMMAND_BYTES_MAX || self.words.len() == WORDS_MAX {
                return Err(Invalid);
            }
            let mut word = self.spare_words.pop().unwrap_or_default();
            word.clear();
            match head & 3 {
                form::SIZE => Word::Size(length as u32),
                form::HASH => Word::Hash(length as u32, stored.hash()?),
                _ => Word::Literal(stored.take(length)?),
            }
            .append_stand_in(&mut word);
            if head & 3 == form::HASHED_NAME {
                self.pattern_words.restore(&mut word);
            }
            self.words.push(word);
        }
        Ok((tag, reply))
    }
}

impl Reader for Records {
    fn next(&mut self) -> Result<Option<Request<'_>>, Fault> {
        Ok(self.next_exchange()?.map(|(request, _)| request))
    }
}
