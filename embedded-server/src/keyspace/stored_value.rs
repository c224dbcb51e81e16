//! A value that is not a string, in the 8 bytes that the entry of its key has for it.
//!
//! [`Value`] is as large as its largest variant, a stream. The other variants use only its first 8 bytes: the tag, and a collection
//! of 7 bytes. An entry stores just these, so that a small collection needs one allocation instead of two. To read it as a `Value`,
//! the bytes that follow it in the slab serve as the padding of the variant, which may contain anything.

use std::{mem::MaybeUninit, ptr};

use crate::types::thin::ThinBox;
use crate::types::{Hash, List, Set, SortedSet, Value};

/// The bytes after a [`StoredValue`] that a reference to it as a [`Value`] covers.
pub(super) const PADDING_BYTES: usize = size_of::<Value>() - size_of::<StoredValue>();

/// A value in its entry. Both this type and [`Value`] are `repr(u8)` and start with the same four variants, which therefore have the
/// same tags and the same layout.
#[repr(u8, align(8))]
pub(super) enum StoredValue {
    /// A list.
    List(List),
    /// A hash.
    Hash(Hash),
    /// A set.
    Set(Set),
    /// A sorted set.
    SortedSet(SortedSet),
    /// A stream, or any value in an entry that the slab does not manage.
    Boxed(ThinBox<Value>),
}

const _: () = assert!(size_of::<StoredValue>() == 8 && align_of::<Value>() == 8);

impl From<Value> for StoredValue {
    #[inline]
    fn from(value: Value) -> Self {
        match value {
            Value::List(list) => Self::List(list),
            Value::Hash(hash) => Self::Hash(hash),
            Value::Set(set) => Self::Set(set),
            Value::SortedSet(zset) => Self::SortedSet(zset),
            Value::Stream(_) => Self::Boxed(ThinBox::new(value)),
        }
    }
}

impl StoredValue {
    /// Returns the value at `stored`.
    ///
    /// # Safety
    /// `stored` is valid for `'a`. Unless the value is boxed, the pointer may also access the next [`PADDING_BYTES`], and nothing
    /// writes to them for `'a`.
    #[inline]
    pub(super) unsafe fn view<'a>(stored: *const Self) -> &'a Value {
        // SAFETY: the caller guarantees that the memory can be read. The variants that are not boxed are valid variants of `Value`.
        unsafe {
            match &*stored {
                Self::Boxed(value) => value,
                _ => &*stored.cast::<Value>(),
            }
        }
    }

    /// Returns the same value in a form that needs no padding.
    #[cold]
    pub(super) fn boxed(self) -> Self {
        Self::Boxed(ThinBox::new(match self {
            Self::List(list) => Value::List(list),
            Self::Hash(hash) => Value::Hash(hash),
            Self::Set(set) => Value::Set(set),
            Self::SortedSet(zset) => Value::SortedSet(zset),
            Self::Boxed(_) => return self,
        }))
    }

    /// Returns the heap memory of the value in bytes.
    #[inline]
    pub(super) fn memory_bytes(&self) -> usize {
        match self {
            Self::List(list) => list.memory_bytes(),
            Self::Hash(hash) => hash.memory_bytes(),
            Self::Set(set) => set.memory_bytes(),
            Self::SortedSet(zset) => zset.memory_bytes(),
            Self::Boxed(value) => ThinBox::<Value>::BYTES + value.memory_bytes(),
        }
    }

    /// Calls `edit` with the value. Since `edit` may write a whole `Value`, it gets one on the stack, which is stored again
    /// afterwards, also after a panic.
    #[inline]
    pub(super) fn edit<R>(&mut self, edit: impl FnOnce(&mut Value) -> R) -> R {
        let mut moved;
        let value: &mut Value = match self {
            Self::Boxed(value) => value,
            _ => {
                let mut value = MaybeUninit::<Value>::uninit();
                // SAFETY: the bytes of a variant that is not boxed are a valid `Value`. `Moved` owns the collection from here on,
                // and overwrites `self` without reading it.
                unsafe { value.as_mut_ptr().cast::<Self>().write(ptr::read(self)) };
                moved = Moved { from: self, value };
                // SAFETY: the value was written above.
                unsafe { moved.value.assume_init_mut() }
            }
        };
        edit(value)
    }
}

/// A value that was moved out of its entry, and that moves back when this is dropped.
struct Moved<'a> {
    from: &'a mut StoredValue,
    /// Always initialized.
    value: MaybeUninit<Value>,
}

/// Stores the stream by which an edit has replaced a value of another type. No command does that.
#[cold]
fn box_stream(stream: Value) -> StoredValue {
    StoredValue::Boxed(ThinBox::new(stream))
}

impl Drop for Moved<'_> {
    #[inline(always)]
    fn drop(&mut self) {
        // SAFETY: the value is initialized and not used again. All its variants but the stream are a valid `StoredValue`. What
        // `from` contains has been moved, so it must not be dropped.
        unsafe {
            let stored = match self.value.assume_init_ref() {
                Value::Stream(_) => box_stream(self.value.assume_init_read()),
                _ => self.value.as_ptr().cast::<StoredValue>().read(),
            };
            ptr::write(self.from, stored);
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::keyspace::{Access, Db, Expiry, Keyspace, Settings};
    use crate::types::hash::Ttl;
    use crate::types::{End, Hash, Limits, List, Set, SortedSet, Stream, StreamId, Value};
    use std::panic::{AssertUnwindSafe, catch_unwind};

    fn add(value: &mut Value, element: &[u8]) {
        let limits = &Limits::default();
        match value {
            Value::List(list) => list.push(End::Left, element, limits),
            Value::Hash(hash) => assert!(hash.set(element, b"v", Ttl::Clear, limits)),
            Value::Set(set) => assert!(set.add(element, limits)),
            Value::SortedSet(zset) => assert_eq!(zset.insert(element, 1.0, limits), None),
            Value::Stream(stream) => {
                let id = StreamId::new(stream.last_id.ms + 1, 0);
                stream.add(id, &[b"f", element], limits).unwrap();
            }
        }
    }

    fn one_of_each_type() -> [Value; 5] {
        let mut values = [
            Value::List(List::new()),
            Value::Hash(Hash::new()),
            Value::Set(Set::new()),
            Value::SortedSet(SortedSet::new()),
            Value::Stream(Stream::new()),
        ];
        values.iter_mut().for_each(|value| add(value, b"a"));
        values
    }

    fn found(keys: &mut Keyspace, key: &[u8]) -> (&'static str, usize) {
        let entry = keys.lookup(Db::ZERO, key, Access::Read).unwrap();
        let value = entry.object().unwrap();
        (value.type_name(), value.len())
    }

    #[test]
    fn every_type_survives_edits_renames_and_expiration_times() {
        let mut keys = Keyspace::new(1, 1, Settings::default());
        for value in one_of_each_type() {
            let (name, mut key) = (value.type_name(), b"first".to_vec());
            keys.set_object(Db::ZERO, &key, value, Expiry::Never);
            for (added, key_len) in [0, 1, 2, 3, 9, 10, 11, 200, 5000, 4]
                .into_iter()
                .enumerate()
            {
                let next = vec![b'k'; key_len];
                assert!(keys.rename(Db::ZERO, &key, &next));
                key = next;
                keys.set_expiry(Db::ZERO, &key, (added % 2 == 0).then_some(1 << 50));
                let edited = keys.edit_object(Db::ZERO, &key, |value| add(value, &[added as u8]));
                assert_eq!(edited, Ok(Some(())));
                assert_eq!(found(&mut keys, &key), (name, added + 2));
            }
            assert!(keys.remove(Db::ZERO, &key));
            assert_eq!(keys.dataset_memory(), 0);
        }
    }

    #[test]
    fn an_edit_can_change_the_type_and_can_panic() {
        let mut keys = Keyspace::new(1, 1, Settings::default());
        keys.set_object(Db::ZERO, b"k", Value::Set(Set::new()), Expiry::Never);
        for new in one_of_each_type() {
            let name = new.type_name();
            let edited = keys.edit_object(Db::ZERO, b"k", |value| *value = new);
            assert_eq!(edited, Ok(Some(())));
            assert_eq!(found(&mut keys, b"k"), (name, 1));
        }
        keys.set_object(Db::ZERO, b"k", Value::Set(Set::new()), Expiry::Never);
        let failed = catch_unwind(AssertUnwindSafe(|| {
            keys.edit_object(Db::ZERO, b"k", |value| {
                *value = Value::List(List::new());
                panic!("in an edit");
            })
        }));
        assert!(failed.is_err());
        assert_eq!(found(&mut keys, b"k"), ("list", 0));
    }

    /// Under Miri, this shows that the padding of the last entry of a span is within the span.
    #[test]
    fn values_fill_a_span_of_the_slab() {
        let mut keys = Keyspace::new(1, 1, Settings::default());
        for number in 0..1100u32 {
            let key = [&number.to_le_bytes()[..], &[0; 1005]].concat();
            keys.set_object(Db::ZERO, &key, Value::Set(Set::new()), Expiry::Never);
            assert_eq!(found(&mut keys, &key), ("set", 0));
        }
    }
}
