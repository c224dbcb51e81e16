//! Reads traces, which are files with recorded traffic, one request at a time and with constant memory,
//! unless [`survey`] has to sort them.
//!
//! There is one file per trace format. [`csv_layout`] finds the columns of tables, [`time`] parses times in any unit,
//! and [`decompress`] detects compression. An invalid record is an error that names the file, the record number and the
//! byte offset. Lines that are no requests, such as the messages of redis-cli in a MONITOR log, are skipped and counted.

mod amounts;
mod clock_column;
mod columns;
mod csv;
mod csv_layout;
mod decompress;
mod drawn_table;
mod exchange;
mod fault;
pub mod json_line;
mod key_list;
mod lcs;
pub mod memcached_watch;
pub(crate) mod monitor;
pub mod no_traffic;
mod numbered;
mod operation;
mod oracle_general;
mod recognize;
pub mod recorded;
pub mod replayed;
mod rows;
mod spelled;
mod stray_time;
pub(crate) mod survey;
mod text;
mod time;
mod time_unit;
pub mod timestamps;

use std::fmt;
use std::io::{BufRead as _, Read};
use std::ops::{ControlFlow, Range};

use thiserror::Error;

pub use cachebench_model::plan::{TraceColumns as Columns, TraceFormat as Format};
pub use decompress::{decompressed, is_compressed};
pub use exchange::{ErrorCode, Exchange, Outcome, Reply};
use fault::{Fault, quoted_start, shown};
pub(crate) use monitor::LOGS_MAX;
pub use monitor::start::LogStart;
pub use monitor::ttl_option;
pub use operation::Kind;
pub use recognize::is_workload;
pub use recognize::recognize;
use time::SinceFirst;

/// A request in a trace. It borrows from the trace's reader until the next request is read.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Request<'a> {
    /// Time of the request in nanoseconds since the first request; always 0 if the trace has no times.
    pub at_ns: u64,
    /// Number of the Redis database; 0 if the trace contains no database numbers.
    pub database: u32,
    /// The operation or the command that the request executes.
    pub action: Action<'a>,
}

impl<'a> Request<'a> {
    /// Creates a request for database 0, for trace formats without database numbers.
    #[inline(always)]
    fn of(at_ns: u64, action: Action<'a>) -> Self {
        Self {
            at_ns,
            database: 0,
            action,
        }
    }
}

/// The operation or the command that a request in a trace executes.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Action<'a> {
    /// An operation on a single key.
    Access(Access<'a>),
    /// A complete command with its arguments, from the output of MONITOR.
    Command(&'a [Vec<u8>]),
}

/// An operation on a single key, such as a read or a write.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Access<'a> {
    /// The key that the operation reads or writes.
    pub key: Key<'a>,
    /// The kind of the operation, such as a read or a write.
    pub kind: Kind,
    /// Size of the value in bytes; `None` if the trace does not contain it.
    pub size: Option<u32>,
    /// TTL of the written key in seconds; `None` if the trace contains no TTL for the request.
    pub ttl_s: Option<u32>,
}

impl<'a> Access<'a> {
    #[inline(always)]
    fn get(key: Key<'a>, size: Option<u32>) -> Self {
        Self {
            key,
            kind: Kind::Get,
            size,
            ttl_s: None,
        }
    }
}

/// Returns the recorded TTL of a row with this time. Many traces have whole seconds, like the clock of memcached, so a key is gone in
/// the second of its deadline. Redis keeps a key until its deadline has passed, so there the TTL must be a millisecond shorter.
#[inline(always)]
pub fn ttl_ms(at_ns: u64, access: Access<'_>) -> Option<u64> {
    let ttl_ms = u64::from(access.ttl_s?) * 1000;
    Some(ttl_ms.saturating_sub(at_ns.is_multiple_of(1_000_000_000).into()))
}

/// A key in a trace.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Key<'a> {
    /// A key that the trace identifies by a number.
    Id(u64),
    /// A key that the trace identifies by its name.
    Name(&'a [u8]),
}

/// An error that occurred while reading a trace.
#[derive(Debug, Error)]
pub enum TraceError {
    /// A record of the trace is invalid.
    #[error("{file}{}: {what}", place(*record, *offset))]
    Malformed {
        /// The file name of the trace.
        file: String,
        /// Number of the record, counted from 1; 0 if the error concerns the whole file.
        record: u64,
        /// Byte offset of the record in the decompressed trace.
        offset: u64,
        /// What is wrong with the record, as a text for the user.
        what: String,
    },
    /// The file cannot be read, or its compressed data is corrupt.
    #[error(
        "{file}: cannot read the trace after record {record}: {source}; check that the file is complete"
    )]
    Unreadable {
        /// The file name of the trace.
        file: String,
        /// Number of records that were read before the error.
        record: u64,
        /// The error of the operating system or the decompressor.
        source: std::io::Error,
    },
}

/// Returns the part of an error message that says where the invalid record is. It is empty if the error concerns the
/// whole file.
fn place(record: u64, offset: u64) -> String {
    match record {
        0 => String::new(),
        _ => format!(", record {record}, byte {offset}"),
    }
}

/// Maximum size in bytes of a value that servers accept by default (`proto-max-bulk-len`).
const SIZE_MAX: u32 = 512 << 20;

/// Returns the size of a value, or an error if servers would reject a value of this size.
#[inline(always)]
fn checked(size: u64) -> Result<u32, String> {
    match u32::try_from(size) {
        Ok(size) if size <= SIZE_MAX => Ok(size),
        _ => Err(too_large(size)),
    }
}

#[cold]
fn too_large(size: u64) -> String {
    format!(
        "the size of {size} bytes exceeds the limit of servers ({SIZE_MAX}); check that the trace format is right, or end the \
         file before this record (in a workload, `limit: REQUESTS` does the same)"
    )
}

/// Processes the requests of a trace, see [`Trace::for_each`].
pub trait Accept {
    /// Processes a request. Returns [`ControlFlow::Break`] if it is the last one to read for now.
    fn accept(&mut self, request: &Request<'_>) -> ControlFlow<()>;

    /// Returns how many requests [`accept_similar`](Self::accept_similar) can take now.
    fn room_for_similar(&self) -> usize {
        0
    }

    /// Processes reads that differ from the last accepted request only in their keys and sizes. That is faster than one by one.
    fn accept_similar(&mut self, _reads: impl ExactSizeIterator<Item = Access<'static>>)
    where
        Self: Sized,
    {
    }
}

/// Reads the records of one trace format.
trait Reader {
    /// Returns the next request, or `None` at the end of the trace.
    fn next(&mut self) -> Result<Option<Request<'_>>, Fault>;

    /// Passes the next requests to [`Accept::accept_similar`], if the format makes that fast. Returns their number.
    #[inline(always)]
    fn pass_similar(&mut self, _consumer: &mut impl Accept) -> u64 {
        0
    }
}

enum Records {
    OracleGeneral(oracle_general::Records),
    Lcs(lcs::Records),
    Numbered(numbered::Records),
    Columns(Box<csv::Records>),
    Ids(key_list::Ids),
    Monitor(monitor::Records),
    Recorded(Box<recorded::read::Records>),
}

/// Reads the requests of a trace.
pub struct Trace {
    file: String,
    records: Records,
    read: u64,
    surveyed_commands: u64,
    remark: Option<String>,
    /// If the rows were sorted, the number of other lines that this has dropped.
    dropped_lines: Option<u64>,
    /// Present if [`Self::next_exchange`] returns rows as commands.
    spelled: Option<spelled::Spelled>,
}

impl Trace {
    /// Opens several logs of MONITOR, whose commands are merged by time. Each is a part of a file, as [`survey`] finds them.
    pub(crate) fn of_logs(
        file: &str,
        logs: Vec<(impl Read + Send + 'static, Range<u64>)>,
    ) -> Result<Self, TraceError> {
        let open = |(bytes, part)| {
            let mut bytes = decompress::unpacked(bytes)?;
            if recorded::is_trace(bytes.fill_buf()?) {
                let what = "logs of memcached and traces of cachebench record cannot be merged; give one file at a time";
                return Err(Fault::malformed(0, what.to_owned()));
            }
            monitor::Log::new(text::text(bytes)?, &part)
        };
        let logs: Result<_, Fault> = logs.into_iter().map(open).collect();
        let logs = logs.map_err(|fault| located(file, 0, fault))?;
        let records = Records::Monitor(monitor::Records::new(logs));
        Ok(Self::of_records(file, records, None))
    }

    fn of_records(file: &str, records: Records, remark: Option<String>) -> Self {
        Self {
            file: file.to_owned(),
            records,
            read: 0,
            surveyed_commands: 0,
            dropped_lines: None,
            spelled: None,
            remark: remark.map(|remark| format!("{file}: {remark}")),
        }
    }

    /// Adds what is known about one of the files as a whole.
    pub(crate) fn note(&mut self, survey: &survey::Survey) {
        self.surveyed_commands += survey.commands;
        if survey.sorted.is_some() {
            *self.dropped_lines.get_or_insert(0) += survey.dropped_lines;
        }
        if let Some(remark) = &survey.remark {
            let before = self
                .remark
                .take()
                .map(|before| before + ". ")
                .unwrap_or_default();
            self.remark = Some(format!("{before}{}: {remark}", self.file));
        }
        if let Records::Recorded(records) = &mut self.records {
            records.note_block_fault(survey.block_fault.clone());
        }
    }

    /// About how many commands a log of MONITOR has; 0 if unknown.
    pub(crate) fn surveyed_commands(&self) -> u64 {
        self.surveyed_commands
    }

    pub(crate) fn is_monitor_log(&self) -> bool {
        matches!(self.records, Records::Monitor(_))
    }

    /// After the last request, returns the exit code of the command that `cachebench record` has run.
    pub(crate) fn exit_code(&self) -> Option<i32> {
        match &self.records {
            Records::Recorded(records) => records.exit_code(),
            _ => None,
        }
    }

    /// Makes these words readable in hashed names, in place of those of the header. Each has its hash.
    pub(crate) fn restore_words(&mut self, hashes: &std::collections::BTreeMap<String, String>) {
        if let Records::Recorded(records) = &mut self.records {
            records.restore_words(hashes);
        }
    }

    /// Returns a note for the user if the trace may have been read differently than intended.
    #[must_use]
    pub fn remark(&self) -> Option<&str> {
        self.remark.as_deref()
    }

    /// Returns the next request, or `None` at the end of the trace.
    ///
    /// # Errors
    ///
    /// When a record is invalid or the file cannot be read. Do not continue after an error.
    // `Trace` is not an iterator, because requests borrow its buffer to avoid allocations.
    #[allow(clippy::should_implement_trait)]
    pub fn next(&mut self) -> Result<Option<Request<'_>>, TraceError> {
        self.read += 1;
        let next = match &mut self.records {
            Records::OracleGeneral(records) => records.next(),
            Records::Lcs(records) => records.next(),
            Records::Numbered(records) => records.next(),
            Records::Columns(records) => records.next(),
            Records::Ids(records) => records.next(),
            Records::Monitor(records) => records.next(),
            Records::Recorded(records) => records.next(),
        };
        next.map_err(|fault| located(&self.file, self.read, fault))
    }

    /// Passes the next requests to `consumer` until it returns [`ControlFlow::Break`]. Returns [`ControlFlow::Continue`] at the end
    /// of the trace.
    ///
    /// This is several times faster than [`next`](Self::next) for binary traces, because the compiler creates a loop for each
    /// format.
    ///
    /// # Errors
    ///
    /// When a record is invalid or the file cannot be read. Do not continue after an error.
    pub fn for_each(&mut self, consumer: &mut impl Accept) -> Result<ControlFlow<()>, TraceError> {
        let read = &mut self.read;
        let result = match &mut self.records {
            Records::OracleGeneral(records) => for_each(records, read, consumer),
            Records::Lcs(records) => for_each(records, read, consumer),
            Records::Numbered(records) => for_each(records, read, consumer),
            Records::Columns(records) => for_each(records.as_mut(), read, consumer),
            Records::Ids(records) => for_each(records, read, consumer),
            Records::Monitor(records) => for_each(records, read, consumer),
            Records::Recorded(records) => for_each(records.as_mut(), read, consumer),
        };
        result.map_err(|fault| located(&self.file, self.read, fault))
    }
}

impl Trace {
    /// Opens a trace in `format`, which may be compressed. Error messages contain `file` as the name of the trace.
    ///
    /// # Errors
    ///
    /// When the first bytes cannot be read, or when a table lacks a column.
    pub fn new(
        file: &str,
        bytes: impl Read + Send + 'static,
        format: &Format,
    ) -> Result<Self, TraceError> {
        let opened = decompress::unpacked(bytes).and_then(|bytes| records(bytes, format));
        let (records, remark) = opened.map_err(|fault| located(file, 0, fault))?;
        Ok(Self::of_records(file, records, remark))
    }

    /// Lets a table be read as a log of commands, if that `is_wanted`.
    pub fn spelled_if(mut self, is_wanted: bool) -> Self {
        self.spelled = is_wanted.then(Default::default);
        self
    }

    /// Says how the requests so far were read, beyond the name of the format.
    pub fn description(&self) -> Option<String> {
        let own = match &self.records {
            Records::Columns(records) => Some(records.description()),
            Records::Recorded(records) => Some(records.description()),
            Records::Monitor(records) => records.description(),
            _ => None,
        };
        let order = self.dropped_lines.map(|_| "sorted by time".to_owned());
        own.into_iter()
            .chain(order)
            .reduce(|own, order| format!("{own}, {order}"))
    }

    /// Whether `cachebench record` has written the trace.
    pub fn is_recorded(&self) -> bool {
        matches!(self.records, Records::Recorded(_))
    }

    /// After the last request, returns a warning if `cachebench record` could not store all commands, or was killed, or if commands
    /// were too long to be read.
    pub fn gaps(&self) -> Option<String> {
        match &self.records {
            Records::Recorded(records) => Some(format!("{}: {}", self.file, records.gaps()?)),
            Records::Monitor(records) => Some(format!("{}: {}", self.file, records.gaps()?)),
            _ => None,
        }
    }

    /// The header of a trace of `cachebench record`.
    pub fn header(&self) -> Option<&recorded::Header> {
        match &self.records {
            Records::Recorded(records) => Some(records.header()),
            _ => None,
        }
    }

    /// Returns the headings of the columns that are not read.
    pub fn unused_columns(&self) -> Vec<String> {
        match &self.records {
            Records::Columns(records) => records.unused_columns(),
            _ => Vec::new(),
        }
    }

    /// Returns the number of lines so far that were neither empty nor requests.
    pub(crate) fn skipped_lines(&self) -> u64 {
        self.dropped_lines.unwrap_or(0)
            + match &self.records {
                Records::Columns(records) => records.skipped_lines(),
                Records::Monitor(records) => records.skipped_lines(),
                _ => 0,
            }
    }

    /// Like [`next`](Self::next), with what a log of commands knows about the request.
    pub fn next_exchange(&mut self) -> Result<Option<(Request<'_>, Exchange<'_>)>, TraceError> {
        self.read += 1;
        let located = |fault| located(&self.file, self.read, fault);
        let row = match &mut self.records {
            Records::OracleGeneral(records) => records.next(),
            Records::Lcs(records) => records.next(),
            Records::Numbered(records) => records.next(),
            Records::Columns(records) => records.next(),
            Records::Ids(records) => records.next(),
            Records::Monitor(records) => return records.next_exchange().map_err(located),
            Records::Recorded(records) => return records.next_exchange().map_err(located),
        };
        Ok(row
            .map_err(located)?
            .map(|row| match (row.action, &mut self.spelled) {
                (Action::Access(access), Some(spelled)) => {
                    let key = match access.key {
                        Key::Name(name) => name.to_vec(),
                        Key::Id(id) => id.to_string().into(),
                    };
                    let (words, exchange) =
                        spelled.of(access.kind, key, access.size, ttl_ms(row.at_ns, access));
                    (Request::of(row.at_ns, Action::Command(words)), exchange)
                }
                _ => (row, Exchange::default()),
            }))
    }
}

fn for_each(
    records: &mut impl Reader,
    read: &mut u64,
    consumer: &mut impl Accept,
) -> Result<ControlFlow<()>, Fault> {
    loop {
        *read += 1;
        let Some(request) = records.next()? else {
            return Ok(ControlFlow::Continue(()));
        };
        if consumer.accept(&request).is_break() {
            return Ok(ControlFlow::Break(()));
        }
        *read += records.pass_similar(consumer);
    }
}

/// Opens a trace in `format`. Also returns a note for the user if the trace may be read differently than intended.
fn records(
    mut bytes: decompress::Bytes,
    format: &Format,
) -> Result<(Records, Option<String>), Fault> {
    // No other format begins like such a trace, so the format need not be named.
    if recorded::is_trace(bytes.fill_buf()?) {
        let records = recorded::read::Records::new(bytes)?;
        return Ok((Records::Recorded(Box::new(records)), None));
    }
    let records = match format {
        Format::OracleGeneral => Records::OracleGeneral(oracle_general::Records::new(bytes)?),
        Format::Lcs => Records::Lcs(lcs::Records::new(bytes)?),
        Format::Numbered(format) => Records::Numbered(numbered::Records::new(bytes, *format)?),
        Format::Twitter => Records::Columns(Box::new(csv::Records::twitter(text::text(bytes)?)?)),
        Format::Kvcache => Records::Columns(Box::new(csv::Records::kvcache(text::text(bytes)?)?)),
        Format::Monitor => {
            let log = monitor::Log::new(text::text(bytes)?, &(0..u64::MAX))?;
            Records::Monitor(monitor::Records::new(vec![log]))
        }
        Format::Csv(columns) => {
            let (records, remark) = csv::Records::csv(text::text(bytes)?, columns)?;
            return Ok((Records::Columns(Box::new(records)), remark));
        }
        Format::Ids => {
            let text = text::text(bytes)?;
            let remark = recognize::doubt_about_key_list(&text);
            return Ok((Records::Ids(key_list::Ids::new(text)), remark));
        }
    };
    Ok((records, None))
}

impl fmt::Debug for Trace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}, record {}", self.file, self.read)
    }
}

#[cold]
fn located(file: &str, record: u64, fault: Fault) -> TraceError {
    let file = file.to_owned();
    match fault {
        Fault::Io(source) if source.kind() == std::io::ErrorKind::Unsupported => {
            TraceError::Malformed {
                file,
                record,
                offset: 0,
                what: source.to_string(),
            }
        }
        Fault::Io(source) => TraceError::Unreadable {
            file,
            record: record.saturating_sub(1),
            source,
        },
        Fault::Malformed { offset, what } => TraceError::Malformed {
            file,
            record,
            offset,
            what,
        },
    }
}

/// Converts the times of a binary trace in seconds, like [`SinceFirst`], but without a limit for disorder.
#[derive(Debug, Default)]
struct SecondsSinceFirst {
    first_s: Option<u32>,
    latest_s: u32,
}

impl SecondsSinceFirst {
    #[inline(always)]
    fn at_ns(&mut self, time_s: u32) -> u64 {
        let first_s = *self.first_s.get_or_insert(time_s);
        self.latest_s = self.latest_s.max(time_s.saturating_sub(first_s));
        u64::from(self.latest_s) * 1_000_000_000
    }

    /// Whether a record with this time counts as recorded at the time of the last one.
    #[inline(always)]
    fn is_latest(&self, time_s: u32) -> bool {
        (self.first_s).is_some_and(|first_s| time_s.saturating_sub(first_s) <= self.latest_s)
    }
}

#[cfg(test)]
mod tests;
