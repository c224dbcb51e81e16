//! Reads libCacheSim's oracleGeneral format: records of 24 bytes, little-endian, without a header.

use std::io::{Cursor, Read as _};

use super::decompress::{Bytes, fill};
use super::{
    Accept, Access, Action, Fault, Key, Reader, Request, SIZE_MAX, SecondsSinceFirst, checked, lcs,
};

pub(super) const RECORD_BYTES: usize = 24;
/// Number of records that are read at once, because reading each record by itself would take longer than decoding it.
const BLOCK_RECORDS: usize = 2048;

pub(super) struct Records {
    bytes: Bytes,
    /// The records that were read last, and the position of the next one among them.
    block: Vec<u8>,
    next: usize,
    offset: u64,
    times: SecondsSinceFirst,
}

/// Whether the start of a file has sizes that servers accept, times that do not go back, and possible numbers of next requests.
pub(super) fn is_plausible(begin: &[u8]) -> bool {
    let (records, _) = begin.as_chunks::<RECORD_BYTES>();
    let is_possible = |[.., s0, s1, s2, s3, n0, n1, n2, n3, n4, n5, n6, n7]: &[u8;
                            RECORD_BYTES]| {
        let size = u32::from_le_bytes([*s0, *s1, *s2, *s3]);
        // The number of the next request for the same object is -1 or the highest number if there is none.
        let next = i64::from_le_bytes([*n0, *n1, *n2, *n3, *n4, *n5, *n6, *n7]);
        checked(u64::from(size)).is_ok() && ((-1..1 << 48).contains(&next) || next == i64::MAX)
    };
    let time_s =
        |[t0, t1, t2, t3, ..]: &[u8; RECORD_BYTES]| u32::from_le_bytes([*t0, *t1, *t2, *t3]);
    records.iter().all(is_possible) && records.is_sorted_by_key(time_s)
}

impl Records {
    /// Opens a trace in oracleGeneral format. Returns an error if the file starts like one in another format.
    pub(super) fn new(mut bytes: Bytes) -> Result<Self, Fault> {
        let mut first = [0; RECORD_BYTES];
        let read = fill(&mut bytes, &mut first)?;
        let first = first.get(..read).unwrap_or_default();
        let is_text = |byte: &u8| byte.is_ascii_graphic() || byte.is_ascii_whitespace();
        let refused = |what: &str| Err(Fault::malformed(0, what.to_owned()));
        if first.starts_with(&lcs::MAGIC) {
            return refused("the file is in lcs format; write format: lcs");
        }
        if read == RECORD_BYTES && first.iter().all(is_text) {
            return refused(
                "the file is text; write format: csv, twitter, kvcache, ids or monitor",
            );
        }
        Ok(Self {
            bytes: Box::new(Cursor::new(first.to_vec()).chain(bytes)),
            block: Vec::new(),
            next: 0,
            offset: 0,
            times: SecondsSinceFirst::default(),
        })
    }

    #[inline(always)]
    fn next_record(&mut self) -> Result<Option<[u8; RECORD_BYTES]>, Fault> {
        if self.next >= self.block.len() {
            self.read_block()?;
        }
        let rest = self.block.get(self.next..).unwrap_or_default();
        let Some(record) = rest.first_chunk() else {
            return self.end(rest.len());
        };
        self.next += RECORD_BYTES;
        Ok(Some(*record))
    }

    #[cold]
    fn read_block(&mut self) -> Result<(), Fault> {
        self.block.resize(BLOCK_RECORDS * RECORD_BYTES, 0);
        let read = fill(&mut self.bytes, &mut self.block)?;
        self.block.truncate(read);
        self.next = 0;
        Ok(())
    }

    /// Ends the trace. Returns an error if `left` bytes of an incomplete record are left.
    #[cold]
    fn end(&self, left: usize) -> Result<Option<[u8; RECORD_BYTES]>, Fault> {
        let what = format!(
            "the last record has only {left} of {RECORD_BYTES} bytes; check that the trace format is right, or copy the file again if it is truncated"
        );
        match left {
            0 => Ok(None),
            _ => Err(Fault::malformed(self.offset, what)),
        }
    }
}

impl Reader for Records {
    #[inline(always)]
    fn next(&mut self) -> Result<Option<Request<'_>>, Fault> {
        let Some(record) = self.next_record()? else {
            return Ok(None);
        };
        let offset = self.offset;
        self.offset += RECORD_BYTES as u64;
        let (time_s, id, size) = fields(&record);
        checked(u64::from(size)).map_err(|what| Fault::malformed(offset, what))?;
        let at_ns = self.times.at_ns(time_s);
        Ok(Some(Request::of(at_ns, Action::Access(read(id, size)))))
    }

    /// Passes the records of the block that have the time of the last one.
    #[inline(always)]
    fn pass_similar(&mut self, consumer: &mut impl Accept) -> u64 {
        let (records, _) = self.block.get(self.next..).unwrap_or_default().as_chunks();
        let is_similar = |record: &&[u8; RECORD_BYTES]| {
            let (time_s, _, size) = fields(record);
            self.times.is_latest(time_s) && size <= SIZE_MAX
        };
        let candidates = records.iter().take(consumer.room_for_similar());
        let count = candidates.take_while(is_similar).count();
        if let Some(similar @ [_, ..]) = records.get(..count) {
            consumer.accept_similar(
                similar
                    .iter()
                    .map(fields)
                    .map(|(_, id, size)| read(id, size)),
            );
        }
        self.next += count * RECORD_BYTES;
        self.offset += (count * RECORD_BYTES) as u64;
        count as u64
    }
}

/// Returns the time in seconds, the id and the size.
#[inline(always)]
fn fields(record: &[u8; RECORD_BYTES]) -> (u32, u64, u32) {
    // Two words are faster to load than one field after another, since the id is not aligned.
    let both = u128::from_le_bytes(record.first_chunk().copied().unwrap_or_default());
    (both as u32, (both >> 32) as u64, (both >> 96) as u32)
}

#[inline(always)]
fn read(id: u64, size: u32) -> Access<'static> {
    Access::get(Key::Id(id), Some(size))
}
