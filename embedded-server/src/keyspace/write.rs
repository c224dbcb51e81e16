//! Methods that change keys. Each write counts as one access to its key, and may exceed `maxmemory`: the server evicts keys
//! before the next command.

use super::entry::{Content, EntryMut, EntryRef, Header, ValueRef};
use super::hash_table::Spot;
use super::modelled_memory::Change;
use super::{AccessData, Db, Keyspace, Touched, WrongType};
use crate::types;

/// The expiration time that a key gets when its value is replaced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Expiry {
    /// The key keeps its expiration time, as with KEEPTTL, INCR and APPEND. A new key never expires.
    Keep,
    /// The key gets no expiration time, or loses the one that it had.
    Never,
    /// The key gets this expiration time in Unix milliseconds. If it is in the past, the key expires at the next
    /// access.
    At(i64),
}

impl Expiry {
    /// Returns the expiration time that a key has after its value was replaced. `old` is its previous expiration time.
    fn after(self, old: Option<i64>) -> Option<i64> {
        match self {
            Self::Keep => old,
            Self::Never => None,
            Self::At(at) => Some(at),
        }
    }

    /// Returns the metadata that `entry` has after its value was replaced.
    #[inline(always)]
    fn header_after(self, entry: &EntryMut<'_>, edited: bool) -> Header {
        Header {
            access: entry.access(),
            expire_ms: self.after(entry.expire_ms()),
            edited,
        }
    }
}

/// Whether a write command created its key or replaced a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WriteOutcome {
    /// The key did not exist, and the command created it.
    Created,
    /// The key existed, and its value was replaced.
    Replaced,
}

/// The new value of a key, its new expiration time, and whether the value counts as edited in place.
struct New<'a> {
    content: Content<'a>,
    expiry: Expiry,
    edited: bool,
}

/// Methods that replace whole values.
impl Keyspace {
    /// Sets `key` to a string, whatever its previous value was.
    pub fn set_string(&mut self, db: Db, key: &[u8], value: &[u8], expiry: Expiry) -> WriteOutcome {
        let number = self.number(db);
        let hash = self.dicts[number].hash(key);
        let new = || New {
            content: Content::string(value),
            expiry,
            edited: false,
        };
        // A snapshot needs the key as it was before this access.
        let touched = match self.snapshots.is_empty() {
            true => self.find_and_touch(number, hash, key),
            false => Touched::Unusual,
        };
        match touched {
            Touched::Found(spot, mut entry) => {
                let header = expiry.header_after(&entry, false);
                if !entry.overwrite(header, value) {
                    self.replace(number, spot, header, Content::string(value));
                }
                self.recount(number, hash, Change::Replaced);
                WriteOutcome::Replaced
            }
            Touched::Missing => self.put_at(number, (hash, None), key, new()),
            Touched::Unusual => self.put(number, key, new()),
        }
    }

    /// Sets `key` to a value of another type than string, whatever its previous value was.
    pub fn set_object(
        &mut self,
        db: Db,
        key: &[u8],
        value: types::Value,
        expiry: Expiry,
    ) -> WriteOutcome {
        self.put(
            self.number(db),
            key,
            New {
                content: Content::Object(value.into()),
                expiry,
                edited: false,
            },
        )
    }

    /// Sets `key` to the result of `change`, which gets the current string or `None` if the key does not exist. The expiration
    /// time does not change. This needs only one lookup.
    ///
    /// # Errors
    /// [`WrongType`] if the value is not a string, or an error of `change`.
    /// The key is then unchanged.
    pub(crate) fn update_string<'t, E: From<WrongType>>(
        &mut self,
        db: Db,
        key: &[u8],
        change: impl FnOnce(Option<&[u8]>) -> Result<&'t [u8], E>,
    ) -> Result<WriteOutcome, E> {
        let number = self.number(db);
        let (hash, spot) = self.locate(number, key);
        let old = match spot.and_then(|spot| self.dicts[number].entry(spot)) {
            Some(entry) => match entry.value_ref() {
                ValueRef::String(text) => Some(text),
                ValueRef::Object(_) => return Err(WrongType.into()),
            },
            None => None,
        };
        let new = New {
            content: Content::string(change(old)?),
            expiry: Expiry::Keep,
            edited: false,
        };
        Ok(self.put_at(number, (hash, spot), key, new))
    }

    #[inline(never)]
    fn put(&mut self, number: usize, key: &[u8], new: New<'_>) -> WriteOutcome {
        let place = self.locate_and(number, key, Self::expire);
        self.save_old_value(number, place.0, place.1);
        self.put_at(number, place, key, new)
    }

    #[inline(always)]
    fn put_at(
        &mut self,
        number: usize,
        (hash, spot): (u64, Option<Spot>),
        key: &[u8],
        new: New<'_>,
    ) -> WriteOutcome {
        match spot {
            None => {
                self.create(number, hash, key, new);
                WriteOutcome::Created
            }
            Some(spot) => {
                self.overwrite(number, spot, new);
                self.recount(number, hash, Change::Replaced);
                WriteOutcome::Replaced
            }
        }
    }

    #[inline(never)]
    fn create(&mut self, number: usize, hash: u64, key: &[u8], new: New<'_>) {
        let expire_ms = new.expiry.after(None);
        let access = self.evictor.on_insert(Self::key_ref(number, hash));
        let header = Header {
            access,
            expire_ms,
            edited: new.edited,
        };
        self.change(number, |dict| dict.insert(hash, key, header, new.content));
        self.recount(number, hash, Change::Replaced);
    }

    #[inline(always)]
    fn overwrite(&mut self, number: usize, spot: Spot, new: New<'_>) {
        self.touch(number, spot);
        let Some(mut entry) = self.dicts[number].entry_mut(spot) else {
            return;
        };
        let header = new.expiry.header_after(&entry, new.edited);
        let done = matches!(new.content, Content::Inline(value) if entry.overwrite(header, value));
        if !done {
            self.replace(number, spot, header, new.content);
        }
    }

    #[inline(never)]
    fn replace(&mut self, number: usize, spot: Spot, header: Header, content: Content<'_>) {
        self.change(number, |dict| dict.replace(spot, header, content));
    }
}

/// Methods that change values in place.
impl Keyspace {
    /// Changes the length of a string to `len` and calls `edit` with its bytes. New bytes are 0. A missing key is created. The
    /// expiration time does not change, and OBJECT ENCODING replies `raw` from now on. Appending takes amortized constant time
    /// per byte.
    ///
    /// # Errors
    /// [`WrongType`] if the value is not a string. The key is then unchanged, and `edit` was not called.
    pub fn edit_string(
        &mut self,
        db: Db,
        key: &[u8],
        len: usize,
        edit: impl FnOnce(&mut [u8]),
    ) -> Result<WriteOutcome, WrongType> {
        let number = self.number(db);
        let (hash, Some(spot)) = self.locate(number, key) else {
            self.create_edited(number, key, len, edit);
            return Ok(WriteOutcome::Created);
        };
        if self.dicts[number]
            .entry(spot)
            .is_some_and(EntryRef::is_object)
        {
            return Err(WrongType);
        }
        self.touch(number, spot);
        self.edit_at(number, spot, len, edit);
        self.recount(number, hash, Change::Edited);
        Ok(WriteOutcome::Replaced)
    }

    /// Creates a string that counts as edited in place, as APPEND and SETRANGE do for a missing key.
    fn create_edited(
        &mut self,
        number: usize,
        key: &[u8],
        len: usize,
        edit: impl FnOnce(&mut [u8]),
    ) {
        let hash = self.dicts[number].hash(key);
        let mut value = vec![0; len];
        edit(&mut value);
        let content = Content::string(&value);
        let (expiry, edited) = (Expiry::Never, true);
        self.create(
            number,
            hash,
            key,
            New {
                content,
                expiry,
                edited,
            },
        );
    }

    /// Changes the length of the string at a position of the hash table to `len` and calls `edit` with its bytes.
    fn edit_at(&mut self, number: usize, spot: Spot, len: usize, edit: impl FnOnce(&mut [u8])) {
        let Some(mut entry) = self.dicts[number].entry_mut(spot) else {
            return;
        };
        if let Some(value) = entry.resize_inline(len, true) {
            return edit(value);
        }
        let Some(entry) = self.dicts[number].entry(spot) else {
            return;
        };
        if entry.is_long() {
            self.change(number, |dict| {
                dict.edit(spot, |entry| entry.edit_long(len).map(edit))
            });
            return;
        }
        let ValueRef::String(old) = entry.value_ref() else {
            return;
        };
        let mut value = Vec::with_capacity(len);
        value.extend_from_slice(&old[..old.len().min(len)]);
        value.resize(len, 0);
        edit(&mut value);
        let header = Header {
            access: entry.access(),
            expire_ms: entry.expire_ms(),
            edited: true,
        };
        self.replace(number, spot, header, Content::string(&value));
    }

    /// Calls `edit` with the value of `key` to change it in place, and returns the result of `edit`. If the value has no elements
    /// afterwards, the key is removed, except for streams. Returns `None` if the key does not exist.
    ///
    /// # Errors
    /// [`WrongType`] if the value is a string.
    pub fn edit_object<R>(
        &mut self,
        db: Db,
        key: &[u8],
        edit: impl FnOnce(&mut types::Value) -> R,
    ) -> Result<Option<R>, WrongType> {
        let number = self.number(db);
        let (hash, Some(spot)) = self.locate(number, key) else {
            return Ok(None);
        };
        self.touch(number, spot);
        let edited = self.change(number, |dict| {
            dict.edit(spot, |entry| {
                Some(entry.edit_object()?.edit(|value| {
                    let result = edit(value);
                    (
                        result,
                        value.is_empty() && !matches!(value, types::Value::Stream(_)),
                    )
                }))
            })
        });
        let (result, is_emptied) = edited.flatten().ok_or(WrongType)?;
        if is_emptied {
            self.remove_at(number, spot);
        } else {
            self.recount(number, hash, Change::Edited);
        }
        Ok(Some(result))
    }
}

/// Methods that remove, rename and copy keys.
impl Keyspace {
    /// Removes a key. Returns whether it existed and had not expired.
    pub fn remove(&mut self, db: Db, key: &[u8]) -> bool {
        let number = self.number(db);
        let (_, spot) = self.locate(number, key);
        spot.map(|spot| self.remove_at(number, spot)).is_some()
    }

    /// Renames `from` to `to` and replaces the previous value of `to`. The expiration time and the access metadata move with the
    /// key. Returns whether `from` existed.
    pub fn rename(&mut self, db: Db, from: &[u8], to: &[u8]) -> bool {
        self.transfer((db, from), (db, to))
    }

    /// Moves a key to another database, as MOVE does. Returns false if the key does not exist in `from_db` or already exists in
    /// `to_db`.
    pub fn move_key(&mut self, key: &[u8], from_db: Db, to_db: Db) -> bool {
        let (_, there) = self.locate(self.number(to_db), key);
        there.is_none() && self.transfer((from_db, key), (to_db, key))
    }

    fn transfer(&mut self, (from_db, from): (Db, &[u8]), (to_db, to): (Db, &[u8])) -> bool {
        let (from_dict, to_dict) = (self.number(from_db), self.number(to_db));
        if self.locate(from_dict, from).1.is_none() {
            return false;
        }
        let (to_hash, old) = self.locate(to_dict, to);
        if (from_dict, from) == (to_dict, to) {
            return true;
        }
        if let Some(spot) = old {
            self.remove_at(to_dict, spot);
        }
        // Removing the old key can move the other one within the same hash table.
        let dict = &self.dicts[from_dict];
        let Some(spot) = dict.find(dict.hash(from), from) else {
            return false;
        };
        self.uncount(from_dict, spot);
        if let Some(removed) = self.change(from_dict, |dict| dict.remove_keeping_value(spot)) {
            self.evictor
                .on_rename(removed.header.access, Self::key_ref(to_dict, to_hash));
            self.change(to_dict, |dict| dict.insert_removed(to_hash, to, removed));
            self.recount(to_dict, to_hash, Change::Replaced);
        }
        true
    }

    /// Copies the value and the expiration time of `from` in `from_db` to `to` in `to_db`, and replaces the previous value.
    /// Returns whether `from` existed.
    pub fn copy(&mut self, from_db: Db, from: &[u8], to_db: Db, to: &[u8]) -> bool {
        let (from_dict, to_dict) = (self.number(from_db), self.number(to_db));
        let (_, spot) = self.locate(from_dict, from);
        let Some(source) = spot.and_then(|spot| self.dicts[from_dict].entry(spot)) else {
            return false;
        };
        let (expiry, edited) = (
            source.expire_ms().map_or(Expiry::Never, Expiry::At),
            source.edited(),
        );
        let text;
        let content = match source.value_ref() {
            ValueRef::String(bytes) => {
                text = bytes.to_vec();
                Content::string(&text)
            }
            ValueRef::Object(value) => Content::Object(value.clone().into()),
        };
        let new = New {
            content,
            expiry,
            edited,
        };
        self.put(to_dict, to, new);
        true
    }

    /// Sets the expiration time of a key in Unix milliseconds, or removes it if `expire_ms` is `None`. Returns whether the key
    /// exists. This does not count as an access.
    ///
    /// With an expiration time in the past, the key is removed at the next access and counts as expired. EXPIRE should call
    /// [`Keyspace::remove`] instead in this case.
    pub fn set_expiry(&mut self, db: Db, key: &[u8], expire_ms: Option<i64>) -> bool {
        let number = self.number(db);
        let (hash, Some(spot)) = self.locate(number, key) else {
            return false;
        };
        if self.dicts[number].expire_ms(spot) != expire_ms {
            self.change(number, |dict| dict.set_expire_ms(spot, expire_ms));
            self.recount(number, hash, Change::Edited);
        }
        true
    }

    /// Sets the idle time or the LFU counter that RESTORE received for a key. Returns whether the key exists.
    pub(crate) fn restore_access(&mut self, db: Db, key: &[u8], data: AccessData) -> bool {
        let number = self.number(db);
        let (hash, Some(spot)) = self.locate(number, key) else {
            return false;
        };
        let Some(mut entry) = self.dicts[number].entry_mut(spot) else {
            return false;
        };
        let (handle, word) = (Self::key_ref(number, hash), entry.access());
        let restored = match data {
            AccessData::IdleMs(idle_ms) => self.evictor.with_idle_ms(handle, word, idle_ms),
            AccessData::Frequency(frequency) => {
                self.evictor.with_frequency(handle, word, frequency)
            }
        };
        entry.set_access(restored);
        true
    }
}
