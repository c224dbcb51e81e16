//! Point-in-time snapshots. The server writes them in small steps between commands, where redis-server forks a process.
//!
//! A snapshot visits each dictionary in hash order. Before a command changes or removes a key that the snapshot has not visited
//! yet, the old value is written to the snapshot, and the key is skipped later. Keys that are created after the start are skipped
//! too. The snapshot therefore contains exactly the keys and values at its start, in a different order.

use std::collections::BTreeSet;

use super::dict::Dict;
use super::entry::EntryRef;
use super::hash_table::Spot;
use super::{Db, Entry, Keyspace};
use crate::rdb::writer::{EntryMetadata, Writer};
use eviction::Evictor;

/// Identifies a snapshot while it is being written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SnapshotId(u64);

/// Maximum number of hash table buckets that one step of a snapshot visits. It limits the time of a step in a table
/// with few keys.
const BUCKETS_PER_SLICE: usize = 128;

/// A snapshot that is being written.
pub(super) struct Snapshot {
    id: SnapshotId,
    writer: Writer,
    /// The database to which each dictionary belonged at the start of the snapshot.
    dbs: Vec<Db>,
    /// The next position in the hash order of each dictionary, or `None` if all its keys were visited.
    positions: Vec<Option<u64>>,
    /// The index of the dictionary that the snapshot is visiting. The dictionaries before it are finished.
    current: usize,
    /// The keys that the snapshot must skip when it reaches them, as the index of their dictionary and their hash.
    skipped: BTreeSet<(usize, u64)>,
    /// The database of the last key that was written to the snapshot.
    db: Option<Db>,
}

impl Snapshot {
    /// Returns the index of the dictionary that the snapshot visits next, and the position in this dictionary. Returns
    /// `None` at the end of the snapshot.
    fn place(&mut self) -> Option<(usize, u64)> {
        while let Some(position) = self.positions.get(self.current) {
            if let Some(position) = position {
                return Some((self.current, *position));
            }
            self.current += 1;
        }
        None
    }

    /// Handles a key that is about to change. Writes `entry`, its old value, unless the snapshot has already handled the key.
    /// `entry` is `None` for a key that is about to be created.
    fn save_old_value(
        &mut self,
        number: usize,
        hash: u64,
        entry: Option<EntryRef<'_>>,
        evictor: &Evictor,
    ) {
        let is_ahead = self.positions[number].is_some_and(|position| hash >> 16 >= position);
        if is_ahead
            && self.skipped.insert((number, hash))
            && let Some(entry) = entry
        {
            self.write(number, entry, evictor);
        }
    }

    /// Writes the keys of one hash table bucket to the snapshot, except those that the snapshot already contains or
    /// must skip.
    fn pass(&mut self, number: usize, position: u64, dict: &Dict, evictor: &Evictor) {
        dict.prefetch_bucket(position);
        let next = dict.scan(position, |entry| {
            let hash = dict.hash(entry.key());
            // If the hash table has grown or shrunk, the bucket can contain keys that were already visited.
            if hash >> 16 >= position && !self.skipped.remove(&(number, hash)) {
                self.write(number, entry, evictor);
            }
        });
        self.positions[number] = (next != 0).then_some(next);
        if next == 0 {
            // The remaining elements of `skipped` for this dictionary are keys that were deleted. They are no longer
            // needed.
            self.skipped.retain(|(of, _)| *of != number);
        }
    }

    fn write(&mut self, number: usize, entry: EntryRef<'_>, evictor: &Evictor) {
        let db = self.dbs[number];
        if self.db.replace(db) != Some(db) {
            self.writer.select(db.index());
        }
        let history = evictor.history(entry.access());
        let about = EntryMetadata {
            expire_ms: entry.expire_ms(),
            idle_s: history
                .frequency
                .is_none()
                .then_some(history.idle_ms / 1000),
            frequency: history.frequency,
        };
        self.writer.entry(entry.key(), Entry(entry).value(), about);
    }
}

impl Keyspace {
    /// Starts a snapshot of the current keyspace and passes its data to `writer`. Several snapshots can be written at the same
    /// time.
    pub fn begin_snapshot(&mut self, mut writer: Writer) -> SnapshotId {
        for db in self.databases().filter(|db| !self.is_empty(*db)) {
            writer.database(db.index(), self.len(db), self.volatile_len(db));
        }
        self.snapshots_begun += 1;
        let id = SnapshotId(self.snapshots_begun);
        self.snapshots.push(Snapshot {
            id,
            writer,
            dbs: (0..self.dicts.len())
                .map(|number| self.db_of(number))
                .collect(),
            positions: self
                .dicts
                .iter()
                .map(|dict| (dict.len() > 0).then_some(0))
                .collect(),
            current: 0,
            skipped: BTreeSet::new(),
            db: None,
        });
        id
    }

    /// Continues a snapshot until its writer holds at least `bytes` bytes of output, or until the snapshot has visited
    /// a fixed number of buckets. Returns whether the snapshot is still unfinished.
    pub fn advance_snapshot(&mut self, id: SnapshotId, bytes: usize) -> bool {
        let Some(snapshot) = self.snapshots.iter_mut().find(|snapshot| snapshot.id == id) else {
            return false;
        };
        for _ in 0..BUCKETS_PER_SLICE {
            let Some((number, position)) = snapshot.place() else {
                return false;
            };
            if snapshot.writer.pending_bytes() >= bytes {
                return true;
            }
            snapshot.pass(number, position, &self.dicts[number], &self.evictor);
        }
        snapshot.place().is_some()
    }

    /// Returns the writer that collects the output of a snapshot, or `None` if the snapshot has ended.
    pub fn snapshot_writer(&mut self, id: SnapshotId) -> Option<&mut Writer> {
        let snapshot = self
            .snapshots
            .iter_mut()
            .find(|snapshot| snapshot.id == id)?;
        Some(&mut snapshot.writer)
    }

    /// Ends a snapshot, whether all its keys were written or not.
    pub(crate) fn end_snapshot(&mut self, id: SnapshotId) {
        self.snapshots.retain(|snapshot| snapshot.id != id);
    }

    /// Writes the old value of a key to all snapshots that still need it. Must be called before the key with this hash
    /// is changed, removed or created. `spot` is the position of the key in the hash table, or `None` if the key does
    /// not exist.
    #[inline]
    pub(super) fn save_old_value(&mut self, number: usize, hash: u64, spot: Option<Spot>) {
        if !self.snapshots.is_empty() {
            self.save_old_value_in_snapshots(number, hash, spot);
        }
    }

    /// Like [`save_old_value`](Self::save_old_value), for the key at a position of the hash table, whose hash the
    /// caller does not know.
    #[inline]
    pub(super) fn save_old_value_at(&mut self, number: usize, spot: Spot) {
        if !self.snapshots.is_empty()
            && let Some(entry) = self.dicts[number].entry(spot)
        {
            let hash = self.dicts[number].hash(entry.key());
            self.save_old_value_in_snapshots(number, hash, Some(spot));
        }
    }

    #[cold]
    fn save_old_value_in_snapshots(&mut self, number: usize, hash: u64, spot: Option<Spot>) {
        let entry = spot.and_then(|spot| self.dicts[number].entry(spot));
        for snapshot in &mut self.snapshots {
            snapshot.save_old_value(number, hash, entry, &self.evictor);
        }
    }

    /// Writes all remaining keys of a dictionary to all snapshots. Must be called before the dictionary is emptied.
    pub(super) fn save_old_values_of_dict(&mut self, number: usize) {
        for snapshot in &mut self.snapshots {
            while let Some(position) = snapshot.positions[number] {
                snapshot.pass(number, position, &self.dicts[number], &self.evictor);
            }
        }
    }
}
