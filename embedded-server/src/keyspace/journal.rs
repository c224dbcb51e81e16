//! A record of what commands do with keys, for programs that execute commands in order to analyze them.
//!
//! A server with clients keeps no journal. Most notes are taken on paths that such a server rarely takes, so they cost it nothing.

use super::hash_table::Spot;
use super::{Db, Keyspace};

/// What a command did with a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeyNote {
    /// A lookup found the key and updated its last access, as GET does. It counts in `keyspace_hits`.
    Read,
    /// A lookup found the key and left its last access unchanged, as EXISTS does. It counts in `keyspace_hits`.
    Peeked,
    /// A lookup did not find the key. It counts in `keyspace_misses`.
    Missed,
    /// A write command updated the last access of the key.
    Accessed,
    /// The key was created, changed or removed. One command can take this note several times.
    Changed,
}

/// The notes about keys in the order in which they were taken.
#[derive(Debug, Default)]
pub(crate) struct Journal {
    /// Each note, with the position in `names` at which the name of its key ends.
    notes: Vec<(KeyNote, Db, usize)>,
    names: Vec<u8>,
}

impl Journal {
    fn push(&mut self, note: KeyNote, db: Db, key: &[u8]) {
        self.names.extend_from_slice(key);
        self.notes.push((note, db, self.names.len()));
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (KeyNote, Db, &[u8])> {
        let mut start = 0;
        self.notes.iter().map(move |(note, db, end)| {
            let name = &self.names[std::mem::replace(&mut start, *end)..*end];
            (*note, *db, name)
        })
    }
}

impl Keyspace {
    /// Starts an empty journal. From now on the eviction policy learns of no accesses.
    pub(crate) fn begin_journal(&mut self) {
        let journal = self.journal.get_or_insert_default();
        journal.notes.clear();
        journal.names.clear();
        self.no_touch = true;
        self.notes_modifications = true;
    }

    pub(crate) fn journal(&self) -> Option<&Journal> {
        self.journal.as_deref()
    }

    #[inline]
    pub(super) fn note(&mut self, note: KeyNote, db: Db, key: &[u8]) {
        if self.journal.is_some() {
            self.take_note(note, db, key);
        }
    }

    #[cold]
    fn take_note(&mut self, note: KeyNote, db: Db, key: &[u8]) {
        if let Some(journal) = &mut self.journal {
            journal.push(note, db, key);
        }
    }

    /// Takes a note about the key at a position of the hash table.
    #[cold]
    pub(super) fn note_at(&mut self, note: KeyNote, number: usize, spot: Spot) {
        if self.journal.is_none() {
            return;
        }
        let db = self.db_of(number);
        if let (Some(journal), Some(entry)) = (&mut self.journal, self.dicts[number].entry(spot)) {
            journal.push(note, db, entry.key());
        }
    }

    /// Notes that in `db`, all keys have changed whose names exist in `names_of`.
    pub(super) fn note_all_changed(&mut self, db: Db, names_of: Db) {
        let number = self.number(names_of);
        if let Some(journal) = &mut self.journal {
            self.dicts[number].for_each(|entry| journal.push(KeyNote::Changed, db, entry.key()));
        }
    }
}
