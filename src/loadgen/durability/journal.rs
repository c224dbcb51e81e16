//! Reads back the keys of a journal ([`crate::journal`]), and counts those that have lost a write.

use std::time::Instant;

use super::possible::{Circumstances, Fate, History, expiry};
use crate::Held;
use crate::acked_writes::version;
use crate::journal::{Act, Cell, Change, Content, Journal};
use cachebench_model::command_table::KeyType;
use cachebench_model::recording::packed_columns::{pack_numbers, unpack_numbers};
use cachebench_model::recording::records::{JournalRecord, Losses, LostKey, ReadBackRecord};

/// The changes of a key that can still show in it.
pub struct Key<'a> {
    journal: &'a Journal,
    name: &'a [u8],
    /// The last acknowledged change.
    last: &'a Change,
    /// In the order of their cells.
    changes: Vec<&'a Change>,
}

/// The keys with an acknowledged write, except those for whose number and name `is_covered` says that another check has them.
pub fn keys(journal: &Journal, mut is_covered: impl FnMut(u64, &[u8]) -> bool) -> Vec<Key<'_>> {
    let sorted = journal.sorted();
    let by_key = sorted.chunk_by(|a, b| journal.key(a) == journal.key(b));
    let keys = by_key.filter_map(|changes| {
        let certain = || changes.iter().copied().filter(|one| one.is_certain);
        let last = certain().max_by_key(|one| one.span.order())?;
        let name = journal.key(last);
        (!is_covered(last.number.into(), name)).then_some(())?;
        let replaced = certain().filter(|one| matches!(one.act, Act::Replace(_)));
        let replaced = replaced.map(|one| one.span).max_by_key(|span| span.order());
        let shows = |one: &&Change| replaced.is_none_or(|span| !one.span.is_before(span));
        Some(Key {
            journal,
            name,
            last,
            changes: changes.iter().copied().filter(shows).collect(),
        })
    });
    keys.collect()
}

impl<'a> Key<'a> {
    fn is_unknown(&self) -> bool {
        self.changes.iter().any(|one| one.act == Act::Unknown)
    }

    fn replacements(&self) -> Vec<&'a Change> {
        let of_key = self
            .changes
            .iter()
            .copied()
            .take_while(|one| one.cell == Cell::Key);
        of_key
            .filter(|one| matches!(one.act, Act::Set(_) | Act::Replace(_)))
            .collect()
    }

    /// The cells that must be read, each with its own changes.
    fn cells(&self) -> Vec<(Cell, &[&'a Change])> {
        if self.is_unknown() {
            return Vec::new();
        }
        let (journal, replacements) = (self.journal, self.replacements());
        let is_replaced = replacements.iter().any(|one| one.is_certain);
        let is_stored = replacements
            .iter()
            .any(|one| one.act != Act::Replace(Content::Absent));
        // Only the size tells anything after the server has chosen which elements go.
        let is_taken = self
            .changes
            .iter()
            .any(|one| matches!(one.act, Act::Take(_)));
        let groups = (self.changes)
            .chunk_by(|a, b| (a.cell, journal.element(a)) == (b.cell, journal.element(b)));
        let mut cells: Vec<_> = groups.map(|own| (own[0].cell, own)).collect();
        cells.retain(|(cell, own)| match cell {
            Cell::Key => false,
            Cell::Value if is_replaced => true,
            Cell::Element(key_type) if is_taken || is_stored && *key_type == KeyType::String => {
                false
            }
            _ => own.iter().any(|one| one.is_certain),
        });
        if is_replaced && cells.iter().all(|(cell, _)| *cell != Cell::Value) {
            cells.push((Cell::Value, &[]));
        }
        cells
    }

    /// The commands that read the cells.
    pub fn questions(&self) -> Vec<Vec<&'a [u8]>> {
        let question = |(cell, own): (Cell, &[&'a Change])| {
            let element = own.first().filter(|_| matches!(cell, Cell::Element(_)));
            let words = [reader(cell).as_bytes(), self.name].into_iter();
            words
                .chain(element.map(|one| self.journal.element(one)))
                .collect()
        };
        self.cells().into_iter().map(question).collect()
    }

    /// Takes the answers to its questions. Also returns whether anything was found.
    fn fate(
        &self,
        answers: &mut impl Iterator<Item = Option<(Held, Instant)>>,
        (origin, circumstances): (Instant, Circumstances),
    ) -> Option<(Fate, bool)> {
        let answered: Vec<_> = self.cells().into_iter().zip(answers).collect();
        let read_at = answered
            .iter()
            .filter_map(|(_, answer)| Some(answer.as_ref()?.1))
            .max();
        let read_ns = read_at.map_or(0, |at| at.duration_since(origin).as_nanos() as u64);
        let of_key = &self.changes[..self.changes.partition_point(|one| one.cell == Cell::Key)];
        let (expiry, replacements) = (expiry(of_key, read_ns, circumstances), self.replacements());
        let is_only_replaced = of_key.len() == self.changes.len();
        let fates = answered.into_iter().map(|((cell, own), answer)| {
            let found = match answer.map(|(held, _)| held) {
                None => return (Fate::Unread, false),
                Some(Held::Refused) => return (Fate::Undetermined, false),
                // A collection is back although it was deleted or replaced.
                Some(Held::OtherType) if is_only_replaced => return (Fate::Lost, true),
                Some(Held::OtherType) => Content::Absent,
                Some(Held::Content(content)) => content,
            };
            let history = History {
                cell,
                own,
                replacements: &replacements,
                expiry,
                circumstances,
            };
            (history.fate(found), found != Content::Absent)
        });
        fates.reduce(|a, b| (a.0.max(b.0), a.1 || b.1))
    }
}

fn reader(cell: Cell) -> &'static str {
    match cell {
        Cell::Key | Cell::Value => "GET",
        Cell::Element(KeyType::Hash) => "HGET",
        Cell::Element(KeyType::Set) => "SISMEMBER",
        Cell::Element(KeyType::SortedSet) => "ZSCORE",
        Cell::Element(_) => "GETBIT",
        Cell::Size(KeyType::Hash) => "HLEN",
        Cell::Size(KeyType::Set) => "SCARD",
        Cell::Size(KeyType::SortedSet) => "ZCARD",
        Cell::Size(KeyType::List) => "LLEN",
        Cell::Size(KeyType::Stream) => "XLEN",
        Cell::Size(KeyType::String | KeyType::HyperLogLog) => "STRLEN",
    }
}

/// Adds `keys` to `record`, which has those with versions. `answers` are those to all their questions, and the journal counts time from `origin`.
pub fn judge(
    keys: &[Key<'_>],
    answers: Vec<Option<(Held, Instant)>>,
    (origin, circumstances): (Instant, Circumstances),
    record: &mut ReadBackRecord,
) -> JournalRecord {
    let (mut answers, mut own, mut lost) =
        (answers.into_iter(), JournalRecord::default(), Vec::new());
    record.left_out = keys.iter().filter(|key| key.is_unknown()).count() as u64;
    for key in keys {
        let Some((fate, exists)) = key.fate(&mut answers, (origin, circumstances)) else {
            continue;
        };
        record.keys += u64::from(fate != Fate::Expired);
        match fate {
            Fate::Expired => own.expired += 1,
            Fate::Kept => record.kept += 1,
            Fate::Undetermined => record.undetermined += 1,
            Fate::Unread => record.unread += 1,
            Fate::Lost => lost.push((key, exists)),
        }
    }
    own.lost = add_losses(&lost, record);
    own
}

fn add_losses(lost: &[(&Key<'_>, bool)], record: &mut ReadBackRecord) -> Vec<LostKey> {
    let Losses {
        keys,
        written,
        found,
    } = &record.losses;
    let [keys, written, found] =
        [keys, written, found].map(|text| unpack_numbers(text, record.lost).unwrap_or_default());
    let earlier = keys.into_iter().zip(written).zip(found);
    let earlier = earlier.map(|((key, written), found)| ([key, written, found], None));
    let added = lost.iter().map(|(key, exists)| {
        let found = if *exists { u32::MAX } else { 0 };
        (
            [key.last.number, version(key.last.span.sent), found],
            Some(key.name),
        )
    });
    let mut rows: Vec<_> = earlier.chain(added).collect();
    rows.sort_unstable();
    let [keys, written, found] =
        [0, 1, 2].map(|column| pack_numbers(rows.iter().map(|(row, _)| row[column])));
    (record.lost, record.losses) = (
        rows.len() as u64,
        Losses {
            keys,
            written,
            found,
        },
    );
    let named = rows.iter().enumerate().filter_map(|(row, (_, name))| {
        let name = String::from_utf8_lossy((*name)?).into_owned();
        Some(LostKey { row, name })
    });
    named.collect()
}
