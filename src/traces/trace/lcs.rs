//! Reads libCacheSim's lcs format: a header of 8192 bytes with the version, then records of fixed length,
//! little-endian.

use super::decompress::{Bytes, fill};
use super::{Access, Action, Fault, Key, Kind, Reader, Request, SecondsSinceFirst, checked};

const HEADER_BYTES: usize = 8192;
/// The signature at the start and at the end of the header of an lcs file.
pub(super) const MAGIC: [u8; 8] = 0x1234_5678_9abc_def0_u64.to_le_bytes();
/// Length of a record in bytes for each version of the lcs format, from version 1 on.
const RECORD_BYTES: [usize; 8] = [24, 28, 36, 40, 44, 52, 68, 100];

pub(super) struct Records {
    bytes: Bytes,
    version: usize,
    record: Vec<u8>,
    offset: u64,
    times: SecondsSinceFirst,
}

impl Records {
    pub(super) fn new(mut bytes: Bytes) -> Result<Self, Fault> {
        let mut header = vec![0; HEADER_BYTES];
        let read = fill(&mut bytes, &mut header)?;
        let refused = |what: String| Err(Fault::malformed(0, what));
        if !header.starts_with(&MAGIC) {
            return refused("the file is not in lcs format; try format: oracle_general".to_owned());
        }
        // The oldest files have a shorter header, with text where later files have the version.
        let version = u64::from_le_bytes(word(&header, 8));
        let length = usize::try_from(version)
            .ok()
            .and_then(|version| RECORD_BYTES.get(version.checked_sub(1)?));
        let Some(length) = length else {
            return refused(format!(
                "this version of lcs is not supported (only 1 to {}); convert it with libCacheSim's traceConv",
                RECORD_BYTES.len()
            ));
        };
        if read < HEADER_BYTES || !header.ends_with(&MAGIC) {
            return refused("the header of the file is incomplete; copy the file again".to_owned());
        }
        Ok(Self {
            bytes,
            version: version as usize,
            record: vec![0; *length],
            offset: HEADER_BYTES as u64,
            times: SecondsSinceFirst::default(),
        })
    }

    /// Parses a record of an lcs file. It contains the time, object and size; since version 2 also the operation, with
    /// a tenant in its upper 3 bytes; and since version 3 a wider size and the TTL.
    fn access(&self) -> Result<Access<'static>, String> {
        let record = &self.record;
        let (size, operation_at) = match self.version {
            1 | 2 => (u64::from(u32::from_le_bytes(word(record, 12))), 16),
            _ => (u64::from_le_bytes(word(record, 12)), 20),
        };
        let [operation] = if self.version > 1 {
            word(record, operation_at)
        } else {
            [0]
        };
        let ttl_s = match self.version {
            1 | 2 => 0,
            _ => u32::from_le_bytes(word(record, 24)),
        };
        Ok(Access {
            key: Key::Id(u64::from_le_bytes(word(record, 4))),
            kind: kind(operation)?,
            size: Some(checked(size)?),
            // The TTL in the file is a signed number. It is negative if the TTL is unknown.
            ttl_s: Some(ttl_s).filter(|ttl_s| (1..=i32::MAX as u32).contains(ttl_s)),
        })
    }
}

impl Reader for Records {
    fn next(&mut self) -> Result<Option<Request<'_>>, Fault> {
        let (offset, length) = (self.offset, self.record.len());
        match fill(&mut self.bytes, &mut self.record)? {
            0 => return Ok(None),
            read if read < length => {
                let what = format!(
                    "the last record has only {read} of {length} bytes; copy the file again, because it may be truncated"
                );
                return Err(Fault::malformed(offset, what));
            }
            _ => self.offset += length as u64,
        }
        let access = self.access();
        let access = access.map_err(|what| Fault::malformed(offset, what))?;
        let time_s = u32::from_le_bytes(word(&self.record, 0));
        let at_ns = self.times.at_ns(time_s);
        Ok(Some(Request::of(at_ns, Action::Access(access))))
    }
}

/// Converts the number of an operation, as defined by libCacheSim, to the operation. The numbers follow memcached, and
/// 0 means that the operation is unknown.
fn kind(operation: u8) -> Result<Kind, String> {
    Ok(match operation {
        0 | 1 | 2 | 12 => Kind::Get,
        3 | 13 | 14 => Kind::Set,
        4 => Kind::Add,
        5 | 6 => Kind::Replace,
        7 | 8 | 10 | 11 => Kind::Update,
        9 => Kind::Delete,
        _ => {
            return Err(format!(
                "the lcs format has no operation {operation}; copy the file again, because it may be damaged"
            ));
        }
    })
}

/// Returns the `N` bytes of a record that start at `at`.
fn word<const N: usize>(record: &[u8], at: usize) -> [u8; N] {
    let bytes = record.get(at..).and_then(|rest| rest.first_chunk());
    bytes.copied().unwrap_or([0; N])
}
