//! Reads the headings of columns, such as `Memory (GiB)`, `elapsed_ms` or `requests/s`, as a name and a unit.

/// Returns the words of a heading in lower case, with single spaces between them. A slash becomes `per`.
pub fn words(heading: &str) -> String {
    let letters: Vec<char> = heading.chars().collect();
    let is_lower = |place: usize| letters.get(place).is_some_and(|one| one.is_lowercase());
    let mut spaced = String::new();
    for (place, letter) in letters.iter().enumerate() {
        // `cacheKey` has two words, and `GiB` one.
        if letter.is_uppercase() && place > 0 && is_lower(place - 1) && is_lower(place + 1) {
            spaced.push(' ');
        }
        match letter {
            '/' => spaced.push_str(" per "),
            _ if letter.is_alphanumeric() => spaced.extend(letter.to_lowercase()),
            _ => spaced.push(' '),
        }
    }
    spaced.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// If `heading` begins with one of `names`, returns the [words] after the longest such name. They usually are a unit.
pub fn after(heading: &str, names: &[&str]) -> Option<String> {
    let words = words(heading);
    let rests = names.iter().filter_map(|name| words.strip_prefix(name));
    let rests = rests.filter(|rest| rest.is_empty() || rest.starts_with(' '));
    Some(rests.min_by_key(|rest| rest.len())?.trim().to_owned())
}

/// Finds the column whose heading is one of `names`, followed by nothing or by words that `unit` knows. Returns its position and its unit.
/// Earlier names are preferred, and then headings without a unit.
pub fn find<T>(
    headings: &[String],
    names: &[&str],
    unit: impl Fn(&str) -> Option<T>,
) -> Option<(usize, T)> {
    names.iter().find_map(|name| {
        let fitting = headings.iter().enumerate().filter_map(|(place, heading)| {
            let rest = after(heading, &[name])?;
            let known = unit(rest.strip_prefix("in ").unwrap_or(&rest))?;
            Some((!rest.is_empty(), place, known))
        });
        let (_, place, unit) = fitting.min_by_key(|(has_unit, ..)| *has_unit)?;
        Some((place, unit))
    })
}

/// The `unit` of [`find`] for a column that has none.
pub fn no_unit(words: &str) -> Option<()> {
    words.is_empty().then_some(())
}

/// Returns the last word of a heading with several words, which may be its unit.
pub fn last_word(heading: &str) -> Option<String> {
    Some(words(heading).rsplit_once(' ')?.1.to_owned())
}

/// Returns the symbol that workloads have for a unit that headings may spell out, such as `ms` for `millis`.
pub fn symbol(unit: &str) -> &str {
    match unit.strip_suffix('s').unwrap_or(unit) {
        "nano" | "nsec" | "nanosecond" => "ns",
        "µ" | "μ" | "micro" | "usec" | "microsecond" => "us",
        "milli" | "msec" | "millisecond" => "ms",
        "sec" | "second" => "s",
        "min" | "minute" => "m",
        "hr" | "hour" | "hourly" => "h",
        "day" | "daily" => "d",
        "byte" => "b",
        "kbyte" | "kilobyte" => "kb",
        "mbyte" | "megabyte" => "mb",
        "gbyte" | "gigabyte" => "gb",
        _ => unit,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn headings_are_words() {
        for (heading, expected) in [
            ("Memory (GiB)", "memory gib"),
            ("# elapsed_ms ", "elapsed ms"),
            ("\"cacheKey\"", "cache key"),
            ("network [Mbit/s]", "network mbit per s"),
        ] {
            assert_eq!(words(heading), expected);
        }
    }

    #[test]
    fn a_heading_with_other_words_is_another_column() {
        let headings = ["keyspace", "key size", "Key"].map(str::to_owned);
        assert_eq!(find(&headings, &["key"], no_unit), Some((2, ())));
        assert_eq!(find(&headings[..2], &["key"], no_unit), None);
    }
}
