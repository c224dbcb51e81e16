//! What a command leaves in its keys, as far as the check for lost writes can follow it.

use serde::Deserialize;

use super::key_type::KeyType;

/// The word `writes=` of the table, as in `writes=delete` or `writes=put:hash`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Write {
    /// Replaces keys by strings.
    Store,
    Delete,
    /// Sets or removes a TTL.
    Expire,
    Increment,
    Decrement,
    Append,
    Bit,
    /// Creates or changes a string in a way that its arguments do not show.
    Alter,
    /// Changes only what a stream has beside its entries.
    Groups,
    /// Adds or overwrites the elements in its arguments.
    Put(KeyType),
    /// Adds a number to a field or a score.
    Raise(KeyType),
    /// Removes the elements in its arguments.
    Remove(KeyType),
    /// Removes elements that the server chooses, and returns them.
    Pop(KeyType),
    /// Removes elements that the server chooses, and returns their number.
    Cut(KeyType),
    /// Shortens a list to a range.
    Trim,
    /// Takes an element from one list to another.
    Move,
}

impl Write {
    pub(super) fn parse(word: &str) -> Option<Self> {
        serde_json::from_value(match word.split_once(':') {
            Some((how, key_type)) => serde_json::json!({ how: key_type }),
            None => word.into(),
        })
        .ok()
    }
}
