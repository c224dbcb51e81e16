//! Wording of messages: lists, quantities, and the known name that is closest to a misspelt one.

use std::time::Duration;

/// Ends every advice to log a server's commands. It is a macro so that `concat!` accepts it.
#[macro_export]
macro_rules! monitor_risk {
    () => {
        "MONITOR slows the server down, and can make a full one evict keys"
    };
}
pub use monitor_risk;

/// Lists the `words` of key names that a recording does not hash, in the form that `--keep-words` takes.
pub fn readable_words<'a>(words: impl IntoIterator<Item = &'a String>) -> String {
    let words: Vec<&str> = words.into_iter().map(String::as_str).collect();
    format!(
        "These words in key names stay readable: {}.",
        words.join(",")
    )
}

/// Joins names for a message: `a`, `a or b`, `a, b or c`.
pub fn or_list<T: AsRef<str>>(names: &[T]) -> String {
    match names {
        [] => String::new(),
        [only] => only.as_ref().to_owned(),
        [first @ .., last] => {
            let first: Vec<&str> = first.iter().map(AsRef::as_ref).collect();
            format!("{} or {}", first.join(", "), last.as_ref())
        }
    }
}

/// The error message for an unknown name: "unknown KIND FOUND; known: a, b, c; did you mean b?"
#[must_use]
pub fn unknown<T: AsRef<str>>(kind: &str, found: &str, known: &[T]) -> String {
    let names: Vec<&str> = known.iter().map(AsRef::as_ref).collect();
    let known = if names.is_empty() {
        "none exist".to_owned()
    } else {
        format!("known: {}", names.join(", "))
    };
    // Without the colon, two names in backticks would follow each other, as in "value of `verify` `nome`".
    let colon = if kind.ends_with('`') { ":" } else { "" };
    match nearest(found, &names) {
        Some(name) => format!("unknown {kind}{colon} `{found}`; {known}; did you mean `{name}`?"),
        None => format!("unknown {kind}{colon} `{found}`; {known}"),
    }
}

/// The known name that the user probably meant by `found`. The two may differ in every third letter, in `-` and `_`,
/// and in upper and lower case, and `found` may be the beginning of the name.
pub fn nearest<'a>(found: &str, names: &[&'a str]) -> Option<&'a str> {
    nearest_within((found.chars().count() / 3).max(1), found, names)
}

/// The known name that differs from `found` in at most two letters. This function is for lists that are not complete,
/// in which an unknown name can be correct.
pub fn closest_typo<'a>(found: &str, names: &[&'a str]) -> Option<&'a str> {
    nearest_within(2.min(found.chars().count() / 3), found, names)
}

fn nearest_within<'a>(slips: usize, found: &str, names: &[&'a str]) -> Option<&'a str> {
    let found = normalized(found);
    let letters = found.chars().count();
    let distance = |name: &str| {
        let name = normalized(name);
        let is_cut_short = letters >= 3 && name.starts_with(&found);
        if is_cut_short {
            0
        } else {
            strsim::damerau_levenshtein(&found, &name)
        }
    };
    names
        .iter()
        .map(|name| (distance(name), *name))
        // A name that differs in every letter has nothing in common with the misspelt one.
        .filter(|(distance, _)| *distance <= slips && *distance < letters)
        .min_by_key(|(distance, _)| *distance)
        .map(|(_, name)| name)
}

/// Converts a name to lower case with `_` for `-`, to compare it with others. Only the first 64 characters are kept,
/// because the comparison of long texts is slow.
fn normalized(name: &str) -> String {
    name.chars()
        .take(64)
        .map(|letter| {
            if letter == '-' {
                '_'
            } else {
                letter.to_ascii_lowercase()
            }
        })
        .collect()
}

/// The error message for a range whose `max` is below its `min`.
pub fn max_below_min(max: &str, min: &str) -> String {
    format!("`max` is {max}, which is below `min` ({min}); swap them")
}

/// A duration as in a workload file, such as `30s`.
pub fn time(time: Duration) -> String {
    let units = [(86_400, "d"), (3600, "h"), (60, "m")];
    let (seconds, is_whole) = (time.as_secs(), time.subsec_nanos() == 0);
    let fits = |unit: u64| is_whole && seconds >= unit && seconds.is_multiple_of(unit);
    match units.iter().find(|(unit, _)| fits(*unit)) {
        Some((unit, name)) => format!("{}{name}", seconds / unit),
        None => format!("{time:?}"),
    }
}

/// A size as in a workload file, such as `2mb`.
pub fn bytes(size: u64) -> String {
    let units = [
        (1 << 40, "tb"),
        (1 << 30, "gb"),
        (1 << 20, "mb"),
        (1 << 10, "kb"),
    ];
    match units
        .iter()
        .find(|(unit, _)| size >= *unit && size.is_multiple_of(*unit))
    {
        Some((unit, name)) => format!("{}{name}", size / unit),
        None => format!("{size}b"),
    }
}

/// Formats a count with all digits: `12,345`.
#[must_use]
pub fn count(value: u64) -> String {
    let digits = value.to_string();
    let mut text = String::with_capacity(digits.len() + digits.len() / 3);
    for (place, digit) in digits.chars().enumerate() {
        if place > 0 && (digits.len() - place).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

/// A count with its noun, such as `1 key`, `2,000 misses` or `3 GETS`.
pub fn counted(number: u64, noun: &str) -> String {
    let ending = match noun.chars().next_back() {
        _ if number == 1 => "",
        Some('S') => "",
        Some('s') => "es",
        _ => "s",
    };
    format!("{} {noun}{ending}", count(number))
}

/// A share as in a workload file, with at most this many `decimals`, such as `12.5%`.
pub fn percent(share: f64, decimals: i32) -> String {
    let steps = 10_f64.powi(decimals);
    format!("{}%", (share * 100.0 * steps).round() / steps)
}

/// Leaves out the middle of a text with more than `most` characters. A message has its cause at the start and its advice at the end.
pub fn abridged(text: &str, most: usize) -> String {
    let length = text.chars().count();
    if length <= most {
        return text.to_owned();
    }
    let (start, end) = (
        text.chars().take(most / 2),
        text.chars().skip(length - most / 2),
    );
    start.chain(" […] ".chars()).chain(end).collect()
}

pub fn first_sentence(text: &str) -> &str {
    text.split_inclusive(". ").next().unwrap_or(text).trim_end()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_read_well() {
        assert_eq!(or_list(&["a"]), "a");
        assert_eq!(or_list(&["a", "b"]), "a or b");
        assert_eq!(or_list(&["a", "b", "c"]), "a, b or c");
    }

    #[test]
    fn finds_what_was_meant_and_guesses_no_further() {
        let names = ["save", "read", "flood", "on_miss"];
        assert_eq!(nearest("sav", &names), Some("save"));
        assert_eq!(nearest("flodo", &names), Some("flood"));
        assert_eq!(nearest("ON-MISS", &names), Some("on_miss"));
        assert_eq!(nearest("delete", &names), None);
        assert_eq!(nearest("flo", &names), Some("flood"));
        assert_eq!(nearest("1", &names), None);
    }
}
