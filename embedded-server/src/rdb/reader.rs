//! Reads an RDB file while its bytes arrive. Only the current record, for example one key with its value, is kept in memory.

use super::encoding::ByteReader;
use super::hash_template::{self, Strings, Templates};
use super::writer::{Entry, FileError, HEADER_BYTES, MAGIC, MAGIC_OF_VALKEY, Record, opcode};
use super::{VERSION_OF_VALKEY, VERSIONS_OF_TEMPLATES, Value, crc64, is_read, skip, string, value};
use crate::types::Limits;

/// The first RDB version with a checksum.
const VERSION_OF_CHECKSUMS: u16 = 5;
/// Maximum length of a record in bytes, 512 GiB. The limit is far above the memory of a machine, since a server must be able to
/// load every key that it has saved. A longer record can only be damaged.
pub(super) const PART_BYTES_MAX: usize = 1 << 39;
/// Describes a key with metadata of a module that must not be ignored, for an error message.
const OF_A_MODULE: &str = "a value with metadata of a module, which this server does not support";
/// Number of bytes of the buffer that stay allocated when it is nearly empty.
const BUFFER_BYTES_KEPT: usize = 1 << 20;

/// Reads an RDB file. The iterator returns the complete records of the data that has arrived, and `None` when it needs more.
/// After [`close`](Reader::close) an incomplete record is an error. [`is_over`](Reader::is_over) returns true after the end of
/// the file and after an error.
#[derive(Debug)]
pub struct Reader {
    limits: Limits,
    /// The RDB version of the file, or `None` before the header has been read.
    version: Option<u16>,
    /// The received bytes of the file from the start of the current record on.
    buffer: Vec<u8>,
    /// The number of bytes at the start of `buffer` that were already read.
    start: usize,
    /// The number of bytes of the file that were read and then removed from `buffer`.
    before: usize,
    /// The next attempt to read the current record waits until this many bytes of it have arrived.
    needed: usize,
    /// The checksum of all bytes of the file that were read.
    checksum: u64,
    /// The type byte of the last key.
    kind: u8,
    /// The hash slot of the following keys, if the file tells it.
    slot: Option<u16>,
    templates: Templates,
    is_closed: bool,
    is_over: bool,
}

/// An element of an RDB file, for example the header or a key with its value.
enum Part {
    Header(u16),
    Record(Record),
    /// A key with the type byte of its value.
    Key(Record, u8),
    /// The hash slot of the following keys.
    Slot(u16),
    Template((u64, Strings)),
    /// A record that this server ignores without losing data.
    Skipped,
    /// Data that this server does not support. Ignoring it would lose data, so loading fails.
    Unsupported(FileError),
    /// The end of the file, with the checksum that the file contains, if any.
    End(Option<u64>),
}

impl Reader {
    /// Creates a reader for an RDB file. `limits` decide which encodings the values get in memory.
    #[must_use]
    pub fn new(limits: Limits) -> Self {
        Self {
            limits,
            version: None,
            buffer: Vec::new(),
            start: 0,
            before: 0,
            needed: 0,
            checksum: 0,
            kind: 0,
            slot: None,
            templates: Templates::new(),
            is_closed: false,
            is_over: false,
        }
    }

    /// Creates a reader for a complete RDB file.
    #[must_use]
    pub fn whole(snapshot: Vec<u8>, limits: Limits) -> Self {
        Self {
            buffer: snapshot,
            is_closed: true,
            ..Self::new(limits)
        }
    }

    /// Adds the next bytes of the file. Bytes after its end are ignored.
    pub fn feed(&mut self, bytes: &[u8]) {
        if self.is_over {
            return;
        }
        self.before += self.start;
        self.buffer.drain(..self.start);
        self.start = 0;
        if self.buffer.len() < BUFFER_BYTES_KEPT {
            self.buffer.shrink_to(BUFFER_BYTES_KEPT);
        }
        self.buffer.extend_from_slice(bytes);
    }

    /// Declares that no more bytes of the file will arrive.
    pub fn close(&mut self) {
        self.is_closed = true;
    }

    /// Returns how many bytes of the file were read.
    #[must_use]
    pub fn bytes_read(&self) -> usize {
        self.before + self.start
    }

    /// Returns whether the reader has reached the end of the file or an error has occurred.
    #[must_use]
    pub fn is_over(&self) -> bool {
        self.is_over
    }

    /// Returns whether the last key was a hash, set or sorted set that had a compact encoding in the server that saved it.
    #[must_use]
    pub fn was_compact(&self) -> bool {
        value::is_compact(self.kind)
    }

    /// Returns the hash slot of the last key if a node of a Redis cluster, version 7.4 or later, has saved the file.
    #[must_use]
    pub fn slot(&self) -> Option<u16> {
        self.slot
    }

    /// Reads the next element of the file. Returns `None` if the element has not fully arrived.
    fn part(&mut self) -> Result<Option<Part>, FileError> {
        let unread = self.buffer.get(self.start..).unwrap_or_default();
        if unread.len() < self.needed && !self.is_closed {
            return Ok(None);
        }
        let mut input = ByteReader::new(unread);
        let part = match self.version {
            None => version(&mut input).map(Part::Header),
            Some(version) => part(&mut input, version, &self.templates, &self.limits),
        };
        match part {
            Some(part) => {
                self.skip(input.len());
                Ok(Some(part))
            }
            None => self.wait_for(input.missing()),
        }
    }

    /// Marks the current element of the file as read. `left` bytes of the buffer follow it.
    fn skip(&mut self, left: usize) {
        let end = self.buffer.len() - left;
        let passed = self.buffer.get(self.start..end).unwrap_or_default();
        self.checksum = crc64::extend(self.checksum, passed);
        (self.start, self.needed) = (end, 0);
    }

    /// Decides when to read an incomplete element again. The reader waits for the missing bytes, and at least until the received
    /// data has doubled, so that the time for a long element is proportional to its length.
    fn wait_for(&mut self, missing: usize) -> Result<Option<Part>, FileError> {
        let at = self.bytes_read();
        if missing == 0 || self.is_closed {
            let is_header = self.version.is_none();
            return Err(if is_header {
                FileError::NoSnapshot
            } else {
                FileError::Damaged { at }
            });
        }
        let unread = self.buffer.len() - self.start;
        let least = unread.saturating_add(missing);
        if least > PART_BYTES_MAX {
            return Err(FileError::Overlong { at });
        }
        self.needed = least.max((unread * 2).min(PART_BYTES_MAX));
        Ok(None)
    }

    /// Processes an element of the file. Returns the record if the element is one that the caller needs, such as a key.
    fn accept(&mut self, part: Part, before: u64) -> Result<Option<Record>, FileError> {
        match part {
            Part::Record(record) => return Ok(Some(record)),
            Part::Key(record, kind) => {
                self.kind = kind;
                return Ok(Some(record));
            }
            Part::Slot(slot) => self.slot = Some(slot),
            Part::Template((number, names)) => drop(self.templates.insert(number, names)),
            Part::Skipped => {}
            Part::Unsupported(error) => return Err(error),
            Part::Header(version) if !is_read(version) => {
                return Err(FileError::Version(version));
            }
            Part::Header(version) => self.version = Some(version),
            Part::End(checksum) => {
                self.is_over = true;
                let is = crc64::extend(before, &[opcode::END]);
                // A checksum of 0 means that checksums were turned off when the file was written.
                if checksum.is_some_and(|told| told != 0 && told != is) {
                    return Err(FileError::Checksum);
                }
            }
        }
        Ok(None)
    }
}

impl Iterator for Reader {
    type Item = Result<Record, FileError>;

    fn next(&mut self) -> Option<Self::Item> {
        while !self.is_over {
            let before = self.checksum;
            let part = self.part().transpose()?;
            match part.and_then(|part| self.accept(part, before)) {
                Ok(None) => {}
                Ok(Some(record)) => return Some(Ok(record)),
                Err(error) => {
                    self.is_over = true;
                    return Some(Err(error));
                }
            }
        }
        None
    }
}

fn version(input: &mut ByteReader<'_>) -> Option<u16> {
    let header = input.bytes(HEADER_BYTES)?;
    let digits = header.strip_prefix(MAGIC);
    let digits = digits.or_else(|| header.strip_prefix(MAGIC_OF_VALKEY))?;
    digits.iter().try_fold(0, |version, digit| {
        let digit = digit.is_ascii_digit().then(|| digit - b'0')?;
        Some(version * 10 + u16::from(digit))
    })
}

fn part(
    input: &mut ByteReader<'_>,
    version: u16,
    templates: &Templates,
    limits: &Limits,
) -> Option<Part> {
    let record = match input.byte()? {
        opcode::END if version < VERSION_OF_CHECKSUMS => return Some(Part::End(None)),
        opcode::END => return Some(Part::End(Some(input.u64()?))),
        opcode::AUXILIARY => Record::Auxiliary {
            name: string::read(input)?,
            value: string::read(input)?,
        },
        opcode::SELECT => Record::Select(input.plain_length()?),
        opcode::SIZES => Record::Sizes {
            keys: input.plain_length()?,
            volatile: input.plain_length()?,
        },
        opcode::FUNCTION => Record::Function(string::read(input)?),
        opcode::SLOT_SIZES => {
            // The record consists of the slot number, the number of keys in the slot, and the number of those with a
            // TTL. Redis uses the record to allocate hash tables, and this server does not need it.
            let (slot, _, _) = (
                input.plain_length()?,
                input.plain_length()?,
                input.plain_length()?,
            );
            return Some(u16::try_from(slot).map_or(Part::Skipped, Part::Slot));
        }
        opcode::HASH_TEMPLATE if VERSIONS_OF_TEMPLATES.contains(&version) => {
            let template =
                hash_template::read(input).filter(|(number, _)| !templates.contains_key(number));
            return template.map(Part::Template);
        }
        opcode::MODULE => return skip::module(input).map(|()| Part::Skipped),
        opcode::SLOT_IMPORT if version == VERSION_OF_VALKEY => {
            return Some(Part::Unsupported(FileError::UnsupportedData(
                "keys of an unfinished slot migration (CLUSTER MIGRATESLOTS); save again when the migration is complete",
            )));
        }
        opcode::FUNCTION_OF_CANDIDATE => {
            return Some(Part::Unsupported(FileError::UnsupportedData(
                "functions in the format of a release candidate of Redis 7.0; load the file with Redis 7.0 and save again",
            )));
        }
        first => return entry(input, first, version, templates, limits),
    };
    Some(Part::Record(record))
}

/// Reads a key with its value and metadata. `first` is the first byte of the record.
fn entry(
    input: &mut ByteReader<'_>,
    mut first: u8,
    version: u16,
    templates: &Templates,
    limits: &Limits,
) -> Option<Part> {
    let (mut expire_ms, mut idle_s, mut frequency) = (None, None, None);
    let mut has_vital_metadata = false;
    loop {
        match first {
            opcode::EXPIRES_MS => expire_ms = Some(i64::from_le_bytes(input.array()?)),
            opcode::EXPIRES_S => {
                expire_ms = Some(i64::from(i32::from_le_bytes(input.array()?)) * 1000);
            }
            opcode::IDLE => idle_s = Some(input.plain_length()?),
            opcode::FREQUENCY => frequency = Some(input.byte()?),
            opcode::KEY_METADATA => has_vital_metadata |= skip::key_metadata(input)?,
            _ => break,
        }
        first = input.byte()?;
    }
    let key = string::read(input)?;
    let what = if value::is_known(first, version) {
        has_vital_metadata.then_some(OF_A_MODULE)
    } else {
        Some(value::describe_unknown(first))
    };
    let error = what.map(|what| FileError::Key {
        key: String::from_utf8_lossy(&key).into_owned(),
        what,
        kind: first,
    });
    let value = match &error {
        Some(error) if !value::is_known(first, version) => {
            match value::read_unsupported(input, first)? {
                Some(value) => Value::String(value),
                None => return Some(Part::Unsupported(error.clone())),
            }
        }
        _ => value::read_or_empty(input, first, templates, limits)?,
    };
    if value.lacks_elements() {
        return Some(Part::Record(Record::Empty(key)));
    }
    let entry = Box::new(Entry {
        key,
        value,
        expire_ms,
        idle_s,
        frequency,
    });
    let record = match error {
        None => Record::Entry(entry),
        Some(error) => Record::Unsupported(entry, error),
    };
    Some(Part::Key(record, first))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rdb::writer::{EntryMetadata, Writer};
    use crate::types;
    use crate::types::View;

    fn sample() -> Vec<u8> {
        let mut writer = Writer::new(true, false);
        writer.auxiliary("redis-ver", "7.0.15");
        let mut snapshot = writer.take();
        writer.database(3, 1, 1);
        let about = EntryMetadata {
            expire_ms: Some(4_102_444_800_000),
            idle_s: Some(9),
            frequency: None,
        };
        writer.entry(b"key", View::String(b"value"), about);
        snapshot.extend(writer.finish());
        snapshot
    }

    fn read(bytes: &[u8]) -> Result<Vec<Record>, FileError> {
        Reader::whole(bytes.to_vec(), Limits::default()).collect()
    }

    /// An RDB file in the format of Redis 2.4.
    #[test]
    fn a_redis_2_4_file_with_a_zipmap_and_no_checksum_is_read() {
        let old = b"REDIS0003\xfe\x00\x09\x04hash\x0c\x02\x01f\x01\x00v\x01g\x01\x00w\xff\xff";
        let records = read(old).unwrap();
        let Some(Record::Entry(entry)) = records.last() else {
            panic!("no entry: {records:?}")
        };
        let Value::Object(types::Value::Hash(hash)) = &entry.value else {
            panic!("no hash: {entry:?}")
        };
        assert_eq!((entry.key.as_slice(), hash.len()), (&b"hash"[..], 2));
    }

    /// An RDB file from a cluster node of Valkey 9.1.2, with a key of every type.
    const OF_VALKEY: &[u8] = b"\
        VALKEY080\xfa\x0avalkey-ver\x059.1.2\xfa\x0aredis-bits\xc0@\xfa\x05ctime\xc2\xe93$k\xfa\x08used-mem\xc2\
        \xd8\x1e/\0\xfa\x08aof-base\xc0\0\xfe\0\xfb\x09\x01\xfa\x09slot-info\x0a3828,9,1,1\x16\x04{s}x\x02\x01f\
        \x01v\0\xd8\xc3,\xbb\x03\0\0\x01g\x01w\xff\xff\xff\xff\xff\xff\xff\xff\xfc\0\xd8\xc3,\xbb\x03\0\0\0\x04{s\
        }n\xc190\x0b\x04{s}i\x0c\x02\0\0\0\x02\0\0\0\x01\0\x02\0\x14\x04{s}t\x0d\x0d\0\0\0\x02\0\x81a\x02\x81b\
        \x02\xff\x11\x04{s}z\x0f\x0f\0\0\0\x02\0\x81a\x02\x831.5\x04\xff\x10\x04{s}h\x0d\x0d\0\0\0\x02\0\x81f\x02\
        \x81v\x02\xff\0\x01s\x01v\x12\x04{s}l\x01\x02\x0c\x0c\0\0\0\x02\0\x81a\x02\x01\x01\xff\x15\x04{s}m\x01\
        \x10\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\0\x01\x1d\x1d\0\0\0\x0a\0\x01\x01\0\x01\x01\x01\x81f\x02\0\x01\x02\x01\
        \0\x01\0\x01\x81v\x02\x04\x01\xff\x01\x01\x01\x01\x01\0\0\x01\x01\x01g\x01\x01\x01\x01\0\0\0\0\0\0\0\x01\
        \0\0\0\0\0\0\0\x01U\xc7j\x85\xa2\x01\0\0\x01\x01\x01cU\xc7j\x85\xa2\x01\0\0U\xc7j\x85\xa2\x01\0\0\x01\0\0\
        \0\0\0\0\0\x01\0\0\0\0\0\0\0\x01\xff\xcd\xafN\0\xcc{+\xe0";

    /// An RDB file from a cluster node of Redis 8.2.3, with two keys and the number of keys in each slot.
    const OF_REDIS_8: &[u8] = b"\
        REDIS0012\xfa\x09redis-ver\x058.2.3\xfa\x0aredis-bits\xc0@\xfa\x05ctime\xc2\xec3$k\xfa\x08used-mem\xc2\
        \xa0\xd8&\0\xfa\x08aof-base\xc0\0\xfe\0\xfb\x02\x01\xf4N\xf4\x01\0\0\x01s\x01v\xf4~\x13\x01\x01\xfcu\x15z\
        \x85\xa2\x01\0\0\0\x01t\x01w\xff/.E\x85-NQ4";

    fn entries(snapshot: &[u8]) -> Vec<Entry> {
        let entry = |record| match record {
            Record::Entry(entry) => Some(*entry),
            _ => None,
        };
        let records = read(snapshot).unwrap();
        records.into_iter().filter_map(entry).collect()
    }

    #[test]
    fn every_type_of_valkey_is_read_with_field_expiration_times() {
        let entries = entries(OF_VALKEY);
        let shown = |entry: &Entry| {
            let kind = match &entry.value {
                Value::String(_) => "string",
                Value::Object(value) => value.type_name(),
            };
            format!("{}: {kind}", entry.key.escape_ascii())
        };
        let mut all: Vec<_> = entries.iter().map(shown).collect();
        all.sort();
        assert_eq!(
            all,
            [
                "s: string",
                "{s}h: hash",
                "{s}i: set",
                "{s}l: list",
                "{s}m: stream",
                "{s}n: string",
                "{s}t: set",
                "{s}x: hash",
                "{s}z: zset"
            ]
        );
        let expiring = entries.iter().find(|entry| entry.key == b"{s}x");
        let Some(Value::Object(types::Value::Hash(hash))) = expiring.map(|entry| &entry.value)
        else {
            panic!("a hash")
        };
        assert!(hash.get(b"f").is_some());
        assert_eq!(hash.expire_time(b"f"), Some(4_102_444_800_000));
        assert_eq!(hash.expire_time(b"g"), None);
    }

    #[test]
    fn slot_information_is_skipped() {
        let entries = entries(OF_REDIS_8);
        let keys: Vec<_> = entries.iter().map(|entry| entry.key.as_slice()).collect();
        assert_eq!(keys, [b"s", b"t"]);
    }

    #[test]
    fn module_data_is_skipped_and_unknown_values_are_rejected() {
        // Data of a module that belongs to no key: the module ID, the time at which the data was saved (2 introduces a
        // number), a number, a double, a string, and the end marker.
        let aside =
            b"\xf7\x81\x01\x02\x03\x04\x05\x06\x07\x08\x02\x01\x01\x07\x0412345678\x05\x02ab\x00";
        let key = b"\x00\x01a\x01b";
        let whole = [&b"REDIS0012"[..], aside, key, b"\xff\0\0\0\0\0\0\0\0"].concat();
        assert_eq!(entries(&whole).len(), 1);
        let refused = |kind: u8, magic: &[u8]| {
            let snapshot = [magic, &[kind], b"\x03doc\x00\x00"].concat();
            read(&snapshot).unwrap_err().to_string()
        };
        assert!(
            refused(6, b"REDIS0011").starts_with("the key 'doc' in the RDB file is a module value")
        );
        // Redis and Valkey use the type bytes from 22 on for different encodings.
        assert!(refused(22, b"REDIS0012").contains("'doc'"));
        assert!(refused(24, b"VALKEY080").contains("'doc'"));
        assert!(refused(243, b"VALKEY080").contains("CLUSTER MIGRATESLOTS"));
        assert_eq!(read(b"VALKEY081").unwrap_err(), FileError::Version(81));
        assert_eq!(read(b"REDIS0016").unwrap_err(), FileError::Version(16));
    }

    /// A vector set and an array from redis-server 8.8.0, each with the type byte and the key `x` in front.
    const UNSUPPORTED: [&[u8]; 2] = [
        b"\x07\x01x\x81\xbd\xe7-\xa2\xbb\x1e\xb4\0\x02\x02\x02\x01\x02P\x01\x02\0\x05\x03one\x05\x02?\x7f\x02\x09\x02\x01\x02\x80\x01\0\0\x01\x02\0\x02 \x02\0\x02\0\
        \x02\x10\x02\0\x02\x81?d\xf9.@\x0f\x1b\xbd\0",
        b"\x1c\x01x\x05\x01\0\0\x03\x04next\x05\x03\x05hello\x06\x01\x11\0\0\0\0\0\0\0\x07\x02\0\0\0\0\0\0\x0c@\x08\0\x11longer-than-seven",
    ];

    #[test]
    fn keys_after_a_vector_set_or_an_array_are_read() {
        for value in UNSUPPORTED {
            let file = [
                &b"REDIS0014"[..],
                value,
                b"\0\x01a\x01b\xff\0\0\0\0\0\0\0\0",
            ]
            .concat();
            let records = read(&file).unwrap();
            let [Record::Unsupported(entry, error), Record::Entry(next)] = records.as_slice()
            else {
                panic!("{records:?}")
            };
            assert!(matches!(&entry.value, Value::String(data) if *data == value[3..]));
            assert!(error.to_string().contains("'x'"), "{error}");
            assert_eq!(next.key, b"a");
        }
    }

    #[test]
    fn a_written_file_can_be_read() {
        let records = read(&sample()).unwrap();
        let [
            Record::Auxiliary { name, value },
            Record::Select(3),
            Record::Sizes {
                keys: 1,
                volatile: 1,
            },
            Record::Entry(entry),
        ] = records.as_slice()
        else {
            panic!("{records:?}")
        };
        assert_eq!((&name[..], &value[..]), (&b"redis-ver"[..], &b"7.0.15"[..]));
        assert!(matches!(&entry.value, Value::String(value) if value == b"value"));
        assert_eq!((&entry.key[..], entry.idle_s), (&b"key"[..], Some(9)));
        assert_eq!(entry.expire_ms, Some(4_102_444_800_000));
    }

    #[test]
    fn truncated_and_changed_files_have_different_errors() {
        let bytes = sample();
        assert_eq!(read(b"RUBIS0010").unwrap_err(), FileError::NoSnapshot);
        assert_eq!(read(b"REDIS0099").unwrap_err(), FileError::Version(99));
        for cut in 9..bytes.len() {
            assert!(read(&bytes[..cut]).is_err(), "cut at {cut}");
        }
        let mut changed = bytes;
        let at = changed
            .windows(5)
            .position(|five| five == b"value")
            .unwrap();
        changed[at] = b'V';
        assert_eq!(read(&changed).unwrap_err(), FileError::Checksum);
    }

    /// Reads an RDB file that arrives in pieces of `length` bytes. Returns the debug output of all records.
    fn read_in_pieces(bytes: &[u8], length: usize) -> Result<String, FileError> {
        let mut reader = Reader::new(Limits::default());
        let mut records = Vec::new();
        for piece in bytes.chunks(length) {
            reader.feed(piece);
            records.extend(reader.by_ref().collect::<Result<Vec<_>, _>>()?);
        }
        reader.close();
        records.extend(reader.by_ref().collect::<Result<Vec<_>, _>>()?);
        assert!(reader.is_over());
        assert_eq!(reader.bytes_read(), bytes.len());
        Ok(format!("{records:?}"))
    }

    #[test]
    fn a_file_may_arrive_in_pieces_of_any_length() {
        let mut writer = Writer::new(false, false);
        let mut set = types::Set::new();
        for number in 0..3000_u32 {
            set.add(format!("member {number}").as_bytes(), &Limits::default());
        }
        let set = types::Value::Set(set);
        writer.entry(b"set", View::Object(&set), EntryMetadata::default());
        writer.entry(
            b"text",
            View::String(&[b't'; 70_000]),
            EntryMetadata::default(),
        );
        for snapshot in [sample(), writer.finish()] {
            let whole = format!("{:?}", read(&snapshot).unwrap());
            for length in [1, 2, 7, 1000, 65_536, snapshot.len()] {
                let pieces = read_in_pieces(&snapshot, length.max(snapshot.len() / 2000));
                assert_eq!(pieces.as_ref(), Ok(&whole), "{length}");
            }
        }
    }

    #[test]
    fn only_the_current_record_stays_in_memory() {
        let mut writer = Writer::new(false, false);
        let mut reader = Reader::new(Limits::default());
        for number in 0..100_000_u32 {
            writer.entry(
                &number.to_be_bytes(),
                View::String(b"value"),
                EntryMetadata::default(),
            );
            reader.feed(&writer.take());
            assert!(reader.by_ref().all(|record| record.is_ok()));
            assert!(reader.buffer.len() < 64);
        }
        reader.feed(&writer.finish());
        reader.close();
        assert!(reader.next().is_none() && reader.is_over());
        reader.feed(&[0; 1000]);
        assert!(
            reader.buffer.len() < 64,
            "what comes behind the end is not kept"
        );
    }

    #[test]
    fn an_impossible_length_is_rejected_at_once() {
        let mut reader = Reader::new(Limits::default());
        reader.feed(b"REDIS0010\x00\x81\x00\x00\x00\xff\x00\x00\x00\x00key");
        let overlong = FileError::Overlong { at: 9 };
        assert_eq!(reader.next().map(Result::err), Some(Some(overlong)));
        assert!(reader.is_over() && reader.next().is_none());
    }

    #[test]
    fn keys_without_elements_are_left_out() {
        for body in [
            &b"\x01\x01a\x00"[..],
            b"\x02\x01a\x00",
            b"\x04\x01a\x00",
            b"\x05\x01a\x00",
            b"\x10\x01a\x07\x07\x00\x00\x00\x00\x00\xff",
            b"\x12\x01a\x01\x02\x07\x07\x00\x00\x00\x00\x00\xff",
        ] {
            let file = [b"REDIS0010\xfe\x00", body, b"\x00\x01b\x01c\xff", &[0; 8]].concat();
            let records = read(&file).unwrap();
            let [Record::Select(0), Record::Empty(name), Record::Entry(entry)] = &records[..]
            else {
                panic!("{records:?}")
            };
            assert_eq!((&name[..], &entry.key[..]), (&b"a"[..], &b"b"[..]));
        }
        // Like redis-server, the reader refuses an empty intset.
        let file = b"REDIS0010\x0b\x01a\x08\x02\x00\x00\x00\x00\x00\x00\x00\xff\x00\x00\x00\x00\x00\x00\x00\x00";
        assert!(matches!(read(file), Err(FileError::Damaged { .. })));
    }

    /// The number 243 stands for metadata of modules in files of Redis 8.6, and for an unfinished slot migration in files of Valkey 9.
    #[test]
    fn metadata_of_modules_are_skipped_only_if_that_is_allowed() {
        let file = |flags: u8| {
            let metadata = [
                b"\xf3\x01",
                &[flags, 1, 2, 3][..],
                b"\x02\x05\x05\x02xy\x00",
            ]
            .concat();
            let body = [&metadata[..], b"\x00\x01k\x01v\xff", &[0; 8]].concat();
            [&b"REDIS0013"[..], &body].concat()
        };
        assert!(matches!(&read(&file(1)).unwrap()[..], [Record::Entry(_)]));
        let records = read(&file(0)).unwrap();
        let [Record::Unsupported(entry, error)] = &records[..] else {
            panic!("{records:?}")
        };
        assert_eq!(entry.key, b"k");
        assert!(
            error.to_string().contains("metadata of a module"),
            "{error}"
        );
        let of_valkey = read(b"VALKEY080\xf3\x01").unwrap_err().to_string();
        assert!(of_valkey.contains("slot migration"), "{of_valkey}");
    }
}
