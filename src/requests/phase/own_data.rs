//! Key names and values that do not follow from the number of their key.

use std::ops::Range;

use crate::model::plan::NewEachWrite;
use crate::requests::traffic::Texts;

#[derive(Debug, Default)]
pub(crate) struct OwnData {
    /// The names of the keys, if they were found on the server.
    pub(crate) names: Option<Texts>,
    pub(crate) new_each_write: NewEachWrite,
    /// The values from files, with the numbers of their keys.
    pub(crate) files: Vec<(Range<u64>, Texts)>,
}

impl OwnData {
    /// Whether names and values are generated from the number of their key, as usual.
    pub(crate) fn is_empty(&self) -> bool {
        self.names.is_none()
            && self.new_each_write == NewEachWrite::Nothing
            && self.files.is_empty()
    }

    /// The file with the value of `key`, and the number of the key among the keys of that file.
    pub(crate) fn file_of(&self, key: u64) -> Option<(&Texts, u64)> {
        let (keys, values) = self.files.iter().find(|(keys, _)| keys.contains(&key))?;
        Some((values, key - keys.start))
    }
}
