//! Whether the variants of a run had different amounts of memory for a reason that is none of their settings.

use super::records::Recording;

/// The first words of the warning about this. The warning is all that a recording stores of it.
pub(crate) const UNEQUAL_STARTS: &str = "the variants did not start with the same free memory";

impl Recording {
    pub(crate) fn has_unequal_starts(&self) -> bool {
        (self.warnings.iter()).any(|text| text.contains(UNEQUAL_STARTS))
    }
}
