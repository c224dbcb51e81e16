//! Reads a file before its requests are used, to find their order and whether blocks are missing.

use std::cmp::Ordering;
use std::io::{self, BufRead as _, Read};
use std::ops::Range;
use std::sync::Arc;

use super::decompress::{Bytes, unpacked};
use super::stray_time::RowsByDay;
use super::text::text;
use super::{Fault, Format, Records, TraceError, located, monitor, recorded, records};

/// Limits of a text that is sorted. That needs twice its size in memory, and 32 bytes for each row.
pub(crate) const SORTED_BYTES_MAX: u64 = 256 << 20;
const SORTED_ROWS_MAX: u64 = 5_000_000;
const WHOLE: Range<u64> = 0..u64::MAX;

/// What a reader cannot know at the start of a file.
#[derive(Default)]
pub(crate) struct Survey {
    /// The parts that are logs of their own, to be merged by time. Most files have one.
    pub(crate) parts: Vec<Range<u64>>,
    /// Number of commands in a log of MONITOR; 0 if unknown.
    pub(super) commands: u64,
    /// The text to read in place of the file.
    pub(crate) sorted: Option<Arc<[u8]>>,
    /// Number of lines without a request that `sorted` lacks.
    pub(super) dropped_lines: u64,
    pub(super) remark: Option<String>,
    pub(super) block_fault: Option<String>,
}

/// A line of a log or a row of a table.
pub(super) struct Row {
    /// Since any instant that is the same for all rows.
    pub(super) time_ns: i128,
    pub(super) bytes: Range<u64>,
}

/// How often times rise and fall from one row to the next.
#[derive(Default)]
pub(super) struct Steps {
    pub(super) up: u64,
    pub(super) down: u64,
    last_ns: Option<i128>,
}

impl Steps {
    #[inline]
    pub(super) fn add(&mut self, time_ns: i128) {
        match self.last_ns.replace(time_ns).map(|last| time_ns.cmp(&last)) {
            Some(Ordering::Greater) => self.up += 1,
            Some(Ordering::Less) => self.down += 1,
            Some(Ordering::Equal) | None => {}
        }
    }

    /// Rows in the order of something else, such as their keys, rise as often as they fall.
    pub(super) fn are_newest_first(&self) -> bool {
        self.down > 0 && self.down >= 2 * self.up
    }
}

impl Survey {
    /// Reads the file that `open` returns: once, or several times if it has to be sorted.
    pub(crate) fn of(
        file: &str,
        open: &dyn Fn() -> io::Result<Box<dyn Read + Send>>,
        format: &Format,
    ) -> Result<Self, TraceError> {
        let mut survey = Self {
            parts: vec![WHOLE],
            ..Self::default()
        };
        let read = survey.read(&|| unpacked(open()?), format);
        read.map_err(|fault| located(file, 0, fault))?;
        Ok(survey)
    }

    fn read(
        &mut self,
        open: &dyn Fn() -> Result<Bytes, Fault>,
        format: &Format,
    ) -> Result<(), Fault> {
        let mut bytes = open()?;
        if recorded::is_trace(bytes.fill_buf()?) {
            let mut records = recorded::read::Records::new(bytes)?;
            self.block_fault = records.find_block_fault();
            self.remark = records.remark();
            return Ok(());
        }
        let mut days = RowsByDay::default();
        if *format != Format::Monitor {
            let mut steps = Steps::default();
            // The reader of the requests reports a damaged row, if a phase gets that far.
            let _ = for_each_row(bytes, format, false, |row| {
                steps.add(row.time_ns);
                days.add(row.time_ns, row.bytes.start);
            });
            days.check()?;
            if steps.down == 0 {
                return Ok(());
            }
        } else {
            let parts = monitor::logs_in(text(bytes)?, &mut self.commands, &mut days);
            days.check()?;
            if let Some(parts) = parts {
                self.parts = parts;
                return Ok(());
            }
        }
        let (mut rows, mut steps) = (Vec::new(), Steps::default());
        let dropped = for_each_row(open()?, format, true, |row| {
            steps.add(row.time_ns);
            rows.push(row);
        });
        let why = match dropped {
            Ok(dropped_lines) => {
                let has_headings = *format != Format::Monitor;
                let begin = rows
                    .first()
                    .filter(|_| has_headings)
                    .map_or(0, |row| row.bytes.start);
                if steps.are_newest_first() {
                    rows.reverse();
                }
                self.sorted = Some(sorted(text(open()?)?.bytes, begin, rows)?.into());
                self.dropped_lines = dropped_lines;
                return Ok(());
            }
            Err(Fault::Malformed { offset, what }) => format!("at byte {offset}, {what}"),
            Err(Fault::Io(error)) => format!("{error}; check that the file is complete"),
        };
        if steps.are_newest_first() {
            return Err(Fault::malformed(
                0,
                format!("the newest row is first, and the rows cannot be sorted: {why}"),
            ));
        }
        self.remark = Some(format!(
            "the rows are not in the order of their times, and cannot be sorted: {why}"
        ));
        Ok(())
    }
}

/// Returns the number of other lines. Rows that are `to_sort` are checked in full, because afterwards an error could not name their place.
/// Otherwise a row with the time of the one before may be left out.
fn for_each_row(
    bytes: Bytes,
    format: &Format,
    to_sort: bool,
    mut accept: impl FnMut(Row),
) -> Result<u64, Fault> {
    let (mut records, mut count) = (records(bytes, format)?.0, 0);
    loop {
        let (row, others) = match &mut records {
            Records::Columns(table) => (table.next_row(to_sort)?, table.skipped_lines()),
            Records::Monitor(log) => (log.next_row()?, log.skipped_lines()),
            _ => (None, 0),
        };
        let Some(row) = row else { return Ok(others) };
        count += 1;
        if count > SORTED_ROWS_MAX || row.bytes.end > SORTED_BYTES_MAX {
            let what = format!(
                "the file exceeds {SORTED_ROWS_MAX} rows or {} MiB; sort it by time, for example with `sort -s -n`",
                SORTED_BYTES_MAX >> 20
            );
            return Err(Fault::malformed(row.bytes.start, what));
        }
        accept(row);
        if !to_sort && let Records::Columns(table) = &mut records {
            count += table.skip_simultaneous();
        }
    }
}

/// Returns the text up to `begin`, and then the rows by their times. Those with equal times keep their order.
fn sorted(bytes: Bytes, begin: u64, mut rows: Vec<Row>) -> io::Result<Vec<u8>> {
    rows.sort_by_key(|row| row.time_ns);
    let mut text = Vec::new();
    bytes.take(SORTED_BYTES_MAX).read_to_end(&mut text)?;
    let mut sorted = Vec::with_capacity(text.len() + 2);
    for part in std::iter::once(0..begin).chain(rows.into_iter().map(|row| row.bytes)) {
        let part = text
            .get(part.start as usize..part.end as usize)
            .ok_or(io::ErrorKind::UnexpectedEof)?;
        // The reader of tables ends a row between CR and LF.
        sorted.extend_from_slice(part.strip_prefix(b"\n").unwrap_or(part));
        if !part.ends_with(b"\n") {
            sorted.push(b'\n');
        }
    }
    Ok(sorted)
}
