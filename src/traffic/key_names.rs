//! Writes the names of keys, such as `user:0042`, from their numbers.

use super::number_text::NumberedText;
use cachebench_model::plan::KeySpace;

/// The format of the key names of a workload.
#[derive(Debug, Clone)]
pub struct KeyNames {
    only: NumberedText,
    /// The first key and the format of key names for each key space, in ascending order. Empty if there is only one key
    /// space.
    spaces: Box<[(u64, NumberedText)]>,
}

impl KeyNames {
    /// Creates the formats of key names for `keys`, which may consist of several key spaces.
    #[must_use]
    pub fn new(keys: &KeySpace) -> Self {
        let spaces = keys.spaces.iter();
        Self {
            only: NumberedText::new(&keys.name),
            spaces: spaces
                .map(|space| (space.keys.start, NumberedText::new(&space.spelt)))
                .collect(),
        }
    }

    /// Returns the format of all key names, or `None` if there are several key spaces.
    #[inline]
    #[must_use]
    pub fn only(&self) -> Option<&NumberedText> {
        self.spaces.is_empty().then_some(&self.only)
    }

    /// Returns the number of `key` within its key space.
    #[inline]
    #[must_use]
    pub fn number(&self, key: u64) -> u64 {
        self.of(key).1
    }

    /// Returns the length of the key's name in bytes.
    #[inline]
    #[must_use]
    pub fn length(&self, key: u64) -> usize {
        let (text, number) = self.of(key);
        text.length(number)
    }

    /// Appends the name of `key` to `buffer`. Does not allocate if there is enough capacity.
    #[inline]
    pub fn append(&self, key: u64, buffer: &mut Vec<u8>) {
        let (text, number) = self.of(key);
        text.append(number, buffer);
    }

    /// Returns the format of the name of `key`, and the number to insert into it. Both depend on the key space that
    /// contains the key.
    #[inline]
    fn of(&self, key: u64) -> (&NumberedText, u64) {
        let after = self.spaces.partition_point(|(start, _)| *start <= key);
        match after
            .checked_sub(1)
            .and_then(|place| self.spaces.get(place))
        {
            Some((start, text)) => (text, key - start),
            None => (&self.only, key),
        }
    }
}

impl KeyNames {
    /// Returns the key with this name among the first `count`.
    #[inline]
    pub fn key(&self, name: &[u8], count: u64) -> Option<u64> {
        if self.spaces.is_empty() {
            return self.only.number_in(name).filter(|key| *key < count);
        }
        let ends = self
            .spaces
            .iter()
            .skip(1)
            .map(|(start, _)| *start)
            .chain([count]);
        self.spaces
            .iter()
            .zip(ends)
            .find_map(|((start, text), end)| {
                text.number_in(name)?
                    .checked_add(*start)
                    .filter(|key| *key < end.min(count))
            })
    }
}

impl From<NumberedText> for KeyNames {
    fn from(only: NumberedText) -> Self {
        let spaces = Box::default();
        Self { only, spaces }
    }
}

/// Returns how many names of `keys` are `wanted`, and how many were looked at. Of a large key space, these are some at equal distances.
pub fn count_names(keys: &KeySpace, wanted: impl Fn(&[u8]) -> bool) -> (u64, u64) {
    const LOOKED_AT_MAX: u64 = 200_000;
    let (names, mut name) = (KeyNames::new(keys), Vec::new());
    let count = keys.count.min(LOOKED_AT_MAX);
    let is_wanted = |place: &u64| {
        name.clear();
        let key = u128::from(*place) * u128::from(keys.count) / u128::from(count);
        names.append(key as u64, &mut name);
        wanted(&name)
    };
    ((0..count).filter(is_wanted).count() as u64, count)
}

#[cfg(test)]
mod tests {
    use cachebench_workload as workload;

    use super::*;

    #[test]
    fn each_space_counts_from_its_first_key() {
        let plan = workload::parse(
            "keys: { user: { count: 3, name: 'u{i:02}' }, item: { count: 12 } }\nphases: [ save ]",
        );
        let names = KeyNames::new(&plan.unwrap().first().keys);
        let name = |key| {
            let mut name = Vec::new();
            names.append(key, &mut name);
            assert_eq!(name.len(), names.length(key));
            String::from_utf8(name).unwrap()
        };
        assert_eq!([0, 2, 3, 14].map(name), ["u00", "u02", "item:0", "item:11"]);
        assert_eq!(names.number(14), 11);
        assert!(names.only().is_none());
        let keys = ["u02", "item:11", "u2", "u03", "item:12", "item:"]
            .map(|name| names.key(name.as_bytes(), 15));
        assert_eq!(keys, [Some(2), Some(14), None, None, None, None]);
    }
}
