//! Lists and names in sentences.

use cachebench_model::stats::format;

/// More items than these make a sentence unreadable. The tables have all.
pub(super) const LISTED_MAX: usize = 5;

pub(super) fn join(items: &[impl AsRef<str>]) -> String {
    format::list(items, usize::MAX)
}

pub(super) fn list(items: &[impl AsRef<str>]) -> String {
    format::list(items, LISTED_MAX)
}

pub(super) fn quoted(name: &str) -> String {
    format!("\u{201c}{name}\u{201d}")
}

pub(crate) fn capitalized(text: &str) -> String {
    // A percentile is written `p99` also at the beginning of a sentence.
    let mut letters = text.chars();
    match (letters.next(), letters.clone().next()) {
        (Some(first), Some(second)) if !second.is_ascii_digit() => {
            first.to_uppercase().chain(letters).collect()
        }
        _ => text.to_owned(),
    }
}
