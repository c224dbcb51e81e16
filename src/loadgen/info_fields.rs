//! The fields of a reply to INFO. A run reads hundreds of these replies, so they are split without a copy of each field, and here, because
//! the crates that use them are not optimized.

use std::ops::Range;

/// If a name occurs twice, its last value counts.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct InfoFields {
    text: String,
    /// The positions of each name and its value in `text`.
    places: Vec<(Range<usize>, Range<usize>)>,
}

impl InfoFields {
    /// `text` has lines of the form `name:value`.
    pub fn parse(text: &str) -> Self {
        let mut fields = Self {
            text: String::with_capacity(text.len()),
            places: Vec::new(),
        };
        for (name, value) in text.lines().filter_map(|line| line.split_once(':')) {
            fields.push(name, value.trim());
        }
        fields
    }

    fn push(&mut self, name: &str, value: &str) {
        let start = self.text.len();
        self.text.extend([name, value]);
        self.places.push((
            start..start + name.len(),
            start + name.len()..self.text.len(),
        ));
    }

    pub fn get(&self, name: &str) -> Option<&str> {
        let mut places = self.places.iter();
        let (_, value) =
            places.rfind(|(own, _)| own.len() == name.len() && self.text[own.clone()] == *name)?;
        Some(&self.text[value.clone()])
    }

    pub fn set(&mut self, name: &str, value: &str) {
        self.remove(name);
        self.push(name, value);
    }

    pub fn remove(&mut self, name: &str) {
        self.places
            .retain(|(own, _)| self.text[own.clone()] != *name);
    }

    pub fn is_empty(&self) -> bool {
        self.places.is_empty()
    }

    /// Returns the fields whose names begin with `start` and end with `end`, in the order of their names.
    pub fn matching(&self, start: &str, end: &str) -> Vec<(&str, &str)> {
        let fields = self
            .places
            .iter()
            .rev()
            .map(|(name, value)| (&self.text[name.clone()], &self.text[value.clone()]));
        let mut found: Vec<_> = fields
            .filter(|(name, _)| name.starts_with(start) && name.ends_with(end))
            .collect();
        found.sort_by_key(|(name, _)| *name);
        found.dedup_by_key(|(name, _)| *name);
        found
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_value_of_a_name_counts() {
        let mut fields = InfoFields::parse(
            "# Keyspace\r\ndb1:keys=1\r\ndb0:keys=2\r\ndb1:keys=3 \r\nos:a:b\r\n",
        );
        assert_eq!(
            (fields.get("db1"), fields.get("os"), fields.get("db")),
            (Some("keys=3"), Some("a:b"), None)
        );
        assert_eq!(
            fields.matching("db", ""),
            [("db0", "keys=2"), ("db1", "keys=3")]
        );
        fields.set("db0", "keys=9");
        fields.remove("db1");
        assert_eq!(fields.matching("db", ""), [("db0", "keys=9")]);
    }
}
