//! The lists of keys of the simulated policies. An access to a key appends the number of the key to a list, and its older entry
//! stays until it becomes the oldest. A request therefore writes to the end of a list and to the state of its own key, while the
//! links of a doubly linked list would be in the nodes of its neighbours, which are anywhere in memory. One bit for each
//! entry tells whether it is current, so that the search for the oldest key reads no states of keys.

use crate::prefetch::prefetch;

/// The number of the only list in a policy that keeps all keys in one list.
pub(crate) const ALL: usize = 0;

/// Stands for the list of a key that is in no list.
const NO_LIST: u8 = u8::MAX;
/// Minimum number of entries for which a list has room.
const ROOM_MIN: usize = 1 << 10;
/// Number of entries for which a list has room for each of its keys, after outdated entries were removed.
const ROOM_PER_KEY: usize = 4;

/// Number of entries whose bits are in one word of [`List::current`].
const WORD: usize = u64::BITS as usize;

/// Keys in `LISTS` lists, which are numbered from 0. Each list is ordered from the oldest to the newest key. A key is in one list
/// at most, and has a value of type `T`.
#[derive(Debug)]
pub(crate) struct KeyQueues<T, const LISTS: usize = 1> {
    lists: [List; LISTS],
    /// The state of each key by its number.
    keys: Vec<State<T>>,
}

#[derive(Debug, Default)]
struct List {
    /// The numbers of the keys in the order in which these were added.
    entries: Vec<u32>,
    /// A bit for each entry for which `entries` has room. It is cleared when the key moves or is removed.
    current: Vec<u64>,
    /// All entries before this position are outdated.
    oldest: usize,
    /// Number of keys in the list.
    len: usize,
}

#[derive(Clone, Copy, Debug)]
struct State<T> {
    /// The position of the key's entry in its list.
    position: u32,
    list: u8,
    value: T,
}

impl<T, const LISTS: usize> Default for KeyQueues<T, LISTS> {
    fn default() -> Self {
        Self {
            lists: std::array::from_fn(|_| List::default()),
            keys: Vec::new(),
        }
    }
}

impl<T: Copy + Default, const LISTS: usize> KeyQueues<T, LISTS> {
    /// Returns the number of keys in a list.
    #[inline(always)]
    pub(crate) fn len(&self, list: usize) -> usize {
        self.lists[list].len
    }

    /// Returns the list that contains a key, or `None` if the key is in no list.
    #[inline(always)]
    pub(crate) fn list(&self, key: u32) -> Option<usize> {
        let list = self.keys.get(key as usize)?.list;
        (list != NO_LIST).then_some(usize::from(list))
    }

    /// Starts to load the state of a key into the processor's cache.
    #[inline(always)]
    pub(crate) fn prefetch(&self, key: u32) {
        prefetch(self.keys.as_ptr().wrapping_add(key as usize));
    }

    #[inline(always)]
    pub(crate) fn value(&self, key: u32) -> T {
        self.keys[key as usize].value
    }

    #[inline(always)]
    pub(crate) fn set_value(&mut self, key: u32, value: T) {
        self.keys[key as usize].value = value;
    }

    /// Returns the oldest key of a list.
    #[inline(always)]
    pub(crate) fn oldest(&mut self, list: usize) -> Option<u32> {
        let from = self.lists[list].oldest;
        let (position, key) = self.next(list, from)?;
        self.lists[list].oldest = position;
        Some(key)
    }

    /// Returns the next newer key in the list of `key`, or `None` if `key` is the newest.
    #[inline(always)]
    pub(crate) fn newer(&self, key: u32) -> Option<u32> {
        let State { position, list, .. } = self.keys[key as usize];
        let next = self.next(self.index(list), position as usize + 1);
        next.map(|(_, key)| key)
    }

    /// Adds a key that is in no list to a list, as the newest one.
    #[inline(always)]
    pub(crate) fn push(&mut self, list: usize, key: u32, value: T) {
        if key as usize >= self.keys.len() {
            self.add_keys(key);
        }
        self.keys[key as usize].value = value;
        self.append(list, key);
    }

    /// Makes a key the newest one of a list, which may be another list than before.
    #[inline(always)]
    pub(crate) fn move_to(&mut self, list: usize, key: u32) {
        let State {
            position,
            list: old,
            ..
        } = self.keys[key as usize];
        self.lists[self.index(old)].outdate(position as usize);
        self.append(list, key);
    }

    /// Removes a key from its list, if the key is in one. Returns this list.
    #[inline(always)]
    pub(crate) fn remove(&mut self, key: u32) -> Option<usize> {
        let list = self.list(key)?;
        let state = &mut self.keys[key as usize];
        state.list = NO_LIST;
        let position = state.position as usize;
        self.lists[self.index(list as u8)].outdate(position);
        Some(list)
    }

    /// Removes the oldest key of a list, and returns it.
    #[inline(always)]
    pub(crate) fn remove_oldest(&mut self, list: usize) -> Option<u32> {
        let oldest = self.oldest(list)?;
        self.keys[oldest as usize].list = NO_LIST;
        let list = &mut self.lists[list];
        list.outdate(list.oldest);
        list.oldest += 1;
        Some(oldest)
    }

    /// Removes the oldest keys of a list until at most `room` keys are left.
    #[inline(always)]
    pub(crate) fn shrink_to(&mut self, list: usize, room: usize) {
        while self.len(list) > room && self.remove_oldest(list).is_some() {}
    }

    /// Returns the index of a list. A single list has a constant index, so that the processor does not wait for the state of a key
    /// before it reads the list for the next request.
    #[inline(always)]
    fn index(&self, list: u8) -> usize {
        if LISTS == 1 { ALL } else { usize::from(list) }
    }

    #[inline(always)]
    fn append(&mut self, list: usize, key: u32) {
        if self.lists[list].entries.len() == self.lists[list].entries.capacity() {
            self.remove_outdated(list);
        }
        let List {
            entries,
            current,
            len,
            ..
        } = &mut self.lists[list];
        current[entries.len() / WORD] |= 1 << (entries.len() % WORD);
        let state = &mut self.keys[key as usize];
        (state.position, state.list) = (entries.len() as u32, list as u8);
        entries.push(key);
        *len += 1;
    }

    /// Returns the first key of a list from `position` on, and its position.
    #[inline(always)]
    fn next(&self, list: usize, position: usize) -> Option<(usize, u32)> {
        let list = &self.lists[list];
        let found = list.next(position)?;
        if found / WORD != position.saturating_sub(1) / WORD {
            self.prefetch_word(list, found / WORD + 1);
        }
        Some((found, list.entries[found]))
    }

    /// Starts to load the states of the keys that will soon be the oldest ones.
    #[inline(never)]
    fn prefetch_word(&self, list: &List, word: usize) {
        for position in list.positions(word) {
            self.prefetch(list.entries[position]);
        }
    }

    /// Removes the outdated entries of a list, and enlarges the list if most of its entries are current.
    #[cold]
    fn remove_outdated(&mut self, number: usize) {
        let list = &mut self.lists[number];
        let mut kept = 0;
        for word in list.oldest / WORD..list.current.len() {
            for position in list.positions(word) {
                let key = list.entries[position];
                self.keys[key as usize].position = kept as u32;
                list.entries[kept] = key;
                kept += 1;
            }
        }
        list.entries.truncate(kept);
        list.oldest = 0;
        let room = (kept * ROOM_PER_KEY).max(ROOM_MIN);
        if list.entries.capacity() < room {
            list.entries.reserve_exact(room * 2 - kept);
        }
        list.current.clear();
        list.current.resize(kept / WORD, u64::MAX);
        list.current.push((1 << (kept % WORD)) - 1);
        list.current.resize(list.entries.capacity() / WORD + 1, 0);
    }

    #[cold]
    fn add_keys(&mut self, last: u32) {
        let unlisted = State {
            position: 0,
            list: NO_LIST,
            value: T::default(),
        };
        // New keys come one by one.
        self.keys
            .resize((last as usize + 1).next_multiple_of(ROOM_MIN), unlisted);
    }
}

impl List {
    #[inline(always)]
    fn outdate(&mut self, position: usize) {
        self.current[position / WORD] &= !(1 << (position % WORD));
        self.len -= 1;
    }

    /// Returns the position of the first current entry from `position` on.
    #[inline(always)]
    fn next(&self, position: usize) -> Option<usize> {
        let bits = self.current.get(position / WORD)? >> (position % WORD);
        if bits != 0 {
            return Some(position + bits.trailing_zeros() as usize);
        }
        let mut words = position / WORD + 1..self.entries.len().div_ceil(WORD);
        words.find_map(|word| self.positions(word).next())
    }

    /// Returns the positions of the current entries whose bits are in one word.
    #[inline(always)]
    fn positions(&self, word: usize) -> impl Iterator<Item = usize> + use<> {
        let mut bits = self.current.get(word).copied().unwrap_or(0);
        std::iter::from_fn(move || {
            let position = (bits != 0).then(|| word * WORD + bits.trailing_zeros() as usize);
            bits &= bits.wrapping_sub(1);
            position
        })
    }
}
