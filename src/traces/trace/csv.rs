//! Reads traces in tables with one request per row. Columns are separated by commas, semicolons, bars, tabs or spaces.

use csv::ByteRecord;

use super::amounts::{Amounts, whole};
use super::csv_layout::{Layout, check_encoding};
use super::decompress::Gap;
use super::operation::{Dialect, named, of_command};
use super::rows::{Cells, Rows};
use super::survey::Row;
use super::text::Text;
use super::time::Times;
use super::time_unit::{self, Found};
use super::{
    Access, Action, Columns, Fault, Key, Kind, Reader, Request, checked, clock_column,
    quoted_start, shown,
};
use cachebench_model::command_table::Command;
use cachebench_model::plan::TimeNotation;

/// Maximum length in bytes to which keys are extended, which is memcached's limit for keys. Some traces contain
/// shortened keys together with their original lengths.
const KEY_SIZE_MAX: usize = 250;
/// The character that is appended to shortened keys until they have their recorded length. It is not a digit, so that
/// different keys stay different.
const PADDING: u8 = b'.';

pub(super) struct Records {
    rows: Rows,
    layout: Layout,
    /// The headings of the columns; empty if the table has none.
    headings: Vec<String>,
    /// The last row above the requests. Tables that were joined with `cat` repeat it.
    header: ByteRecord,
    sizes: Amounts,
    ttls: Amounts,
    /// Number of rows that were skipped as the workload says, or as repeated headings.
    skipped: u64,
    dialect: Dialect,
    /// The operation for each name in the workload's `operations` setting; `None` if rows with this name are skipped.
    meanings: Vec<(String, Option<Kind>)>,
    times: Times,
    /// Time of the current row in nanoseconds since the first row of the trace.
    at_ns: u64,
    /// How many more times the request in the current row must be returned, because the row stands for several equal
    /// requests.
    left: u32,
    /// The operation of the current row.
    kind: Kind,
    /// Minimum number of columns in a row that deletes its key, and in any other row.
    columns: (usize, usize),
    key: Vec<u8>,
}

impl Records {
    pub(super) fn twitter(text: Text) -> Result<Self, Fault> {
        let layout = Layout::twitter(text.sample());
        let times = Times::new(Some(TimeNotation::S));
        Self::new(text, layout, Dialect::Memcached, times)
    }

    pub(super) fn kvcache(text: Text) -> Result<Self, Fault> {
        let layout = Layout::kvcache(text.sample());
        Self::new(text, layout, Dialect::Memcached, Times::new(None))
    }

    /// Opens a table whose columns are given by their names in the first line, or by their positions. If the table may
    /// be read differently than intended, also returns a note for the user.
    pub(super) fn csv(text: Text, columns: &Columns) -> Result<(Self, Option<String>), Fault> {
        let notation = columns.time_unit;
        let layout = Layout::found(text.sample(), columns)?;
        let (headings, requests) = layout.split(text.sample());
        check_encoding(&headings, text.sample())?;
        let column = |place: Option<usize>| {
            let heading = place.and_then(|place| headings.get(place));
            let cells = requests.iter().filter_map(|row| cell(row, place));
            let cells = cells.filter_map(|cell| std::str::from_utf8(cell).ok());
            (
                heading.map_or("", String::as_str),
                cells.collect::<Vec<_>>(),
            )
        };
        let (heading, times) = column(layout.places.time);
        let found = match notation {
            Some(_) => Found::default(),
            None => time_unit::find(heading, &times).map_err(|what| Fault::malformed(0, what))?,
        };
        let times = Times::new(notation.or(found.notation));
        let mut records = Self::new(text, layout, Dialect::Redis, times)?;
        let (heading, cells) = column(layout.places.size);
        records.sizes = Amounts::sizes(heading, &cells);
        let (heading, cells) = column(layout.places.ttl);
        records.ttls = Amounts::ttls(heading, &cells);
        records.meanings.clone_from(&columns.operations);
        let remark = clock_column::remark(&headings, &requests, layout.places.time);
        let remark = remark.or(found.remark).or_else(|| layout.remark(&headings));
        records.headings = headings;
        Ok((records, remark))
    }

    /// Says which column is used for what, such as ``key `id`, time `ts` in seconds``.
    pub(super) fn description(&self) -> String {
        let used = self.used().map(|(what, place)| {
            let name = match self.headings.get(place) {
                Some(heading) => quoted_start(heading),
                None => (place + 1).to_string(),
            };
            match Some(place) == self.layout.places.time {
                true => format!("{what} from column {name} {}", self.times.description()),
                false => format!("{what} from column {name}"),
            }
        });
        used.collect::<Vec<_>>().join(", ")
    }

    /// Returns the headings of the columns that are not read.
    pub(super) fn unused_columns(&self) -> Vec<String> {
        let unused = self.headings.iter().zip(0..).filter(|(heading, place)| {
            !heading.is_empty() && self.used().all(|(_, used)| used != *place)
        });
        unused
            .map(|(heading, _)| heading.escape_debug().to_string())
            .collect()
    }

    pub(super) fn skipped_lines(&self) -> u64 {
        self.skipped
    }

    fn used(&self) -> impl Iterator<Item = (&'static str, usize)> {
        let places = self.layout.places;
        let all = [
            ("keys", Some(places.key)),
            ("times", places.time),
            ("sizes", places.size),
            ("operations", places.operation),
            ("TTLs", places.ttl),
            ("repetitions", places.count),
        ];
        all.into_iter()
            .filter_map(|(what, place)| Some((what, place?)))
    }

    fn new(text: Text, layout: Layout, dialect: Dialect, times: Times) -> Result<Self, Fault> {
        let mut records = Self {
            rows: Rows::new(text.bytes, layout),
            layout,
            headings: Vec::new(),
            header: ByteRecord::new(),
            sizes: Amounts::sizes("", &[]),
            ttls: Amounts::ttls("", &[]),
            skipped: 0,
            dialect,
            meanings: Vec::new(),
            times,
            at_ns: 0,
            left: 0,
            kind: Kind::Get,
            columns: (layout.places.columns(true), layout.places.columns(false)),
            key: Vec::new(),
        };
        for _ in 0..layout.headers {
            records.read_row()?;
        }
        records.header = records.rows.cells().iter().collect();
        Ok(records)
    }

    /// Reads the next row that is not empty. Returns false at the end of the trace.
    #[inline(always)]
    fn read_row(&mut self) -> Result<bool, Fault> {
        let mut gap = Gap::default();
        while self.rows.next(self.header.len())? {
            if !self.rows.is_empty && !self.continues_a_cell() {
                if self.rows.cells().len() == 1 || !self.rows.cells().spell(self.header.as_slice())
                {
                    return Ok(true);
                }
                self.skipped += 1;
            }
            gap.widen(self.rows.bytes.start)?;
        }
        Ok(false)
    }

    /// Whether a line of a drawn table has only the rest of a cell with a line break.
    #[inline(always)]
    fn continues_a_cell(&self) -> bool {
        self.layout.separator == b'|'
            && !self.header.is_empty()
            && self.used().count() > 1
            && self
                .used()
                .all(|(_, place)| self.rows.cells().get(place).is_some_and(<[u8]>::is_empty))
    }

    /// Returns the time and the place of the next row, or `None` if the table has no times. A row that is `to_sort` is checked in full.
    #[inline(always)]
    pub(super) fn next_row(&mut self, to_sort: bool) -> Result<Option<Row>, Fault> {
        if self.layout.places.time.is_none() || !self.read_row()? {
            return Ok(None);
        }
        let bytes = self.rows.bytes.clone();
        let malformed = |what| Fault::malformed(bytes.start, what);
        let time_ns = self
            .times
            .in_any_order(own_cell(self.rows.cells(), self.layout.places.time))
            .map_err(malformed)?;
        if to_sort && self.times.may_pass_midnight {
            return Err(malformed(
                "the time of day may have passed midnight; add the date to the times".to_owned(),
            ));
        }
        if to_sort && self.kind_of_whole_row().map_err(malformed)?.is_some() {
            self.access().map_err(malformed)?;
        }
        Ok(Some(Row { time_ns, bytes }))
    }

    /// Skips following rows with the same timestamp, though not always all of them. Returns their number.
    #[inline(always)]
    pub(super) fn skip_simultaneous(&mut self) -> u64 {
        self.layout
            .places
            .time
            .map_or(0, |place| self.rows.skip_alike(place))
    }

    /// Like [`kind`](Self::kind), with an error if the row lacks a column.
    #[inline(always)]
    fn kind_of_whole_row(&mut self) -> Result<Option<Kind>, String> {
        let kind = self.kind()?;
        self.kind = kind.unwrap_or(Kind::Get);
        let (found, wanted) = (
            self.rows.cells().len(),
            if self.kind == Kind::Delete {
                self.columns.0
            } else {
                self.columns.1
            },
        );
        if found < wanted {
            return Err(format!(
                "the row has only {found} of {wanted} columns; check the trace format and its columns, or remove the row if the file is \
                 truncated"
            ));
        }
        Ok(kind)
    }

    /// Reads the time of the current row. Returns how many equal requests the row stands for.
    #[inline(always)]
    fn begin_row(&mut self) -> Result<u32, String> {
        let (kind, places) = (self.kind_of_whole_row()?, &self.layout.places);
        self.at_ns = match own_cell(self.rows.cells(), places.time) {
            Some(time) => self.times.at(time)?,
            None => self.times.latest_ns(),
        };
        if kind.is_none() {
            self.skipped += 1;
            return Ok(0);
        }
        let count = small(
            whole(own_cell(self.rows.cells(), places.count), "count")?,
            "count",
        )?;
        Ok(count.unwrap_or(1))
    }

    #[inline(always)]
    fn access(&mut self) -> Result<Access<'_>, String> {
        let (places, kind) = (&self.layout.places, self.kind);
        let size = self.sizes.of(own_cell(self.rows.cells(), places.size))?;
        let size = size.map(checked).transpose()?;
        let ttl_s = self.ttl_s()?;
        if kind == Kind::Expire && ttl_s.is_none() {
            let name = own_cell(self.rows.cells(), places.operation).unwrap_or_default();
            let word = String::from_utf8_lossy(name);
            return Err(format!(
                "the operation `{word}` needs a TTL, but the row has none; with format: csv, name the column of the TTLs, as in \
                 columns: {{ ttl: ttl }}, or skip such rows with operations: {{ \"{word}\": skip }}"
            ));
        }
        let key = self.rows.cells().get(places.key).unwrap_or_default();
        // If cells may be quoted, the CSV reader has already removed the quotes around the key. Any other quotes belong
        // to the key.
        let mut key = if self.layout.is_quoted() {
            key
        } else {
            bare(key)
        };
        if key.is_empty() {
            return Err(
                "the row has no key; check the column of the keys in `columns`, or remove the row"
                    .to_owned(),
            );
        }

        let length = whole(own_cell(self.rows.cells(), places.key_size), "key size")?;
        if let Some(length) = small(length, "key size")? {
            key.clone_into(&mut self.key);
            self.key
                .resize((length as usize).min(KEY_SIZE_MAX).max(key.len()), PADDING);
            key = &self.key;
        }
        Ok(Access {
            key: Key::Name(key),
            kind,
            size,
            ttl_s,
        })
    }

    #[inline(always)]
    fn ttl_s(&self) -> Result<Option<u32>, String> {
        let ttl = own_cell(self.rows.cells(), self.layout.places.ttl);
        // The command TTL answers -1 for a key that does not expire, and -2 for a missing one.
        let negated = match ttl {
            None => return Ok(None),
            Some([b'0'..=b'9', ..]) => None,
            Some(ttl) => ttl
                .strip_prefix(b"-")
                .or_else(|| ttl.strip_prefix("−".as_bytes())),
        };
        if negated.is_some() && self.ttls.of(negated).is_ok() {
            return Ok(None);
        }
        Ok(small(self.ttls.of(ttl)?, "time to live")?.filter(|ttl_s| *ttl_s > 0))
    }

    /// Like [`of_command`]. The effect is also unknown if the cell of the key may list several.
    fn kind_of_command(&self, name: &[u8]) -> Option<Option<Kind>> {
        let command = Command::named(name).filter(|_| self.dialect == Dialect::Redis)?;
        let key = self
            .rows
            .cells()
            .get(self.layout.places.key)
            .unwrap_or_default();
        let is_list = command.split.is_some() && key.iter().any(|byte| b" ,".contains(byte));
        of_command(command, matches!(self.ttl_s(), Ok(Some(_)))).filter(|_| !is_list)
    }

    /// Returns the operation of the current row, or `None` if the row must be skipped.
    #[inline(always)]
    fn kind(&self) -> Result<Option<Kind>, String> {
        let Some(name) = own_cell(self.rows.cells(), self.layout.places.operation) else {
            return Ok(Some(Kind::Get));
        };
        self.kind_named(name)
    }

    fn kind_named(&self, name: &[u8]) -> Result<Option<Kind>, String> {
        let mut meanings = self.meanings.iter();
        if let Some((_, meaning)) = meanings.find(|(word, _)| word.as_bytes() == name) {
            return Ok(*meaning);
        }
        let kind = named(name, self.dialect);
        kind.map(Some).or_else(|| self.kind_of_command(name)).ok_or_else(|| {
            let word = cachebench_support::mask::ids_in(&String::from_utf8_lossy(name));
            format!(
                "the operation {} is unknown; with format: csv you can define it, for example with operations: \
                 {{ \"{word}\": get }} (or set, delete, skip and others)",
                shown(name)
            )
        })
    }
}

impl Reader for Records {
    #[inline(always)]
    fn next(&mut self) -> Result<Option<Request<'_>>, Fault> {
        while self.left == 0 {
            if !self.read_row()? {
                return Ok(None);
            }
            let offset = self.rows.bytes.start;
            self.left = self
                .begin_row()
                .map_err(|what| Fault::malformed(offset, what))?;
        }
        self.left -= 1;
        let offset = self.rows.bytes.start;
        let (at_ns, access) = (self.at_ns, self.access());
        let access = access.map_err(|what| Fault::malformed(offset, what))?;
        Ok(Some(Request::of(at_ns, Action::Access(access))))
    }
}

/// Returns the cell of a row in the column with the index `place`, or `None` if the cell is empty.
pub(super) fn cell(row: &ByteRecord, place: Option<usize>) -> Option<&[u8]> {
    filled(row.get(place?)?)
}

#[inline(always)]
fn own_cell(row: Cells<'_>, place: Option<usize>) -> Option<&[u8]> {
    filled(row.get(place?)?)
}

#[inline(always)]
fn filled(cell: &[u8]) -> Option<&[u8]> {
    Some(bare(cell)).filter(|cell| !cell.is_empty())
}

/// Removes quotes around a cell, because the CSV reader does not remove them for every separator.
#[inline(always)]
fn bare(cell: &[u8]) -> &[u8] {
    match cell {
        [b'"', inner @ .., b'"'] => inner,
        _ => cell,
    }
}

/// Refuses a number that a request, which has 32 bits for it, cannot hold.
#[inline(always)]
fn small(number: Option<u64>, what: &str) -> Result<Option<u32>, String> {
    let small = number.map(u32::try_from).transpose();
    small.map_err(|_| {
        format!(
            "the {what} is {}, which is above the maximum of {}; check the trace format and its columns",
            number.unwrap_or(0),
            u32::MAX
        )
    })
}
