//! Shortens names to a given width but keeps them distinguishable, because variants often differ only in their last
//! word.
//!
//! Widths are in columns or in multiples of the font size. The function `advance` returns the width of a character.

/// A function that returns the width of a character.
type Advance = fn(char) -> f64;

/// A method that shortens names to a given width.
type Way = fn(&[&str], f64, Advance) -> Vec<String>;

/// Tolerance for rounding errors when widths of texts are compared.
const ROUNDING: f64 = 1e-6;

fn width(text: &str, advance: Advance) -> f64 {
    text.chars().map(advance).sum()
}

/// Truncates `text` with an ellipsis if it is wider than `room`.
pub fn fit(text: &str, room: f64, advance: Advance) -> String {
    if width(text, advance) <= room + ROUNDING {
        return text.to_owned();
    }
    let mut used = advance('…');
    let kept = text.chars().take_while(|character| {
        used += advance(*character);
        used <= room
    });
    kept.chain(['…']).collect()
}

/// Shortens each name to `room` and keeps different names different. It tries to keep the start and end of each name,
/// then only the words that differ, and finally puts numbers before the names.
pub fn fit_apart(names: &[&str], room: f64, advance: Advance) -> Vec<String> {
    let ways: [Way; 3] = [fit_each, without_middle, differing_words];
    let found = ways.iter().map(|way| way(names, room, advance));
    found
        .into_iter()
        .find(|cut| is_apart(names, cut))
        .unwrap_or_else(|| {
            let numbered = names.iter().zip(1..);
            numbered
                .map(|(name, number)| fit(&format!("{number}: {name}"), room, advance))
                .collect()
        })
}

/// Fits names such as `maxmemory 2mb, single_flight false` without touching the words that tell them apart. The words that all have
/// lose their ends, and go if nothing of them would remain.
pub fn by_whole_words(names: &[&str], room: f64, advance: Advance) -> Option<Vec<String>> {
    let is_common = |word: &str| {
        names.len() > 1
            && names
                .iter()
                .all(|name| name.split(' ').any(|one| one == word))
    };
    let shortened = |name: &str, most: f64| {
        let words = name.split(' ').filter_map(|word| match is_common(word) {
            true => (most >= 3.0).then(|| fit(word, most, advance)),
            false => Some(word.to_owned()),
        });
        words.collect::<Vec<_>>().join(" ")
    };
    let widths = (2..=room.ceil() as u32).rev().map(f64::from);
    let mut ways = widths.map(|most| {
        names
            .iter()
            .map(|name| shortened(name, most))
            .collect::<Vec<_>>()
    });
    let fits = |name: &String| !name.is_empty() && width(name, advance) <= room + ROUNDING;
    ways.find(|cut| cut.iter().all(fits) && is_apart(names, cut))
}

/// Whether names that differ in `names` still differ after shortening, in `cut`.
fn is_apart(names: &[&str], cut: &[String]) -> bool {
    let pairs = || names.iter().zip(cut);
    pairs().enumerate().all(|(at, (name, short))| {
        let mut before = pairs().take(at);
        before.all(|(other, other_short)| name == other || short != other_short)
    })
}

fn fit_each(names: &[&str], room: f64, advance: Advance) -> Vec<String> {
    names.iter().map(|name| fit(name, room, advance)).collect()
}

/// Shortens each name to `room` by removing its middle.
fn without_middle(names: &[&str], room: f64, advance: Advance) -> Vec<String> {
    let cut = |name: &&str| {
        if width(name, advance) <= room + ROUNDING {
            return (*name).to_owned();
        }
        let start = fit(name, room / 2.0, advance);
        let mut left = room - width(&start, advance);
        let end = name.char_indices().rev().take_while(|(_, character)| {
            left -= advance(*character);
            left >= 0.0
        });
        let from = end.last().map_or(name.len(), |(at, _)| at);
        start + name.get(from..).unwrap_or_default()
    };
    names.iter().map(cut).collect()
}

/// Shortens names by removing the words that are common to all of them.
fn differing_words(names: &[&str], room: f64, advance: Advance) -> Vec<String> {
    let words: Vec<Vec<&str>> = names
        .iter()
        .map(|name| name.split_whitespace().collect())
        .collect();
    let is_common = |at: usize| {
        let mut found = words.iter().map(|name| name.get(at));
        let first = found.next().flatten();
        found.all(|word| word == first)
    };
    let short = |name: &Vec<&str>| {
        let differing = name.iter().enumerate().filter(|(at, _)| !is_common(*at));
        let differing: Vec<&str> = differing.map(|(_, word)| *word).collect();
        fit(&differing.join(" "), room, advance)
    };
    words.iter().map(short).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cut(names: &[&str], room: usize) -> Vec<String> {
        let cut = fit_apart(names, room as f64, |_| 1.0);
        assert!(
            cut.iter().all(|name| name.chars().count() <= room),
            "{cut:?}"
        );
        cut
    }

    #[test]
    fn the_words_that_tell_names_apart_stay_whole() {
        let cut = |names: [&str; 2], room| by_whole_words(&names, room, |_| 1.0).unwrap();
        let flights = ["single_flight false", "single_flight true"];
        assert_eq!(cut(flights, 19.0), flights);
        assert_eq!(
            cut(flights, 17.0),
            ["single_fli… false", "single_fli… true"]
        );
        assert_eq!(
            cut(["maxmemory 2mb, lru", "maxmemory 4mb, lfu"], 9.0),
            ["2mb, lru", "4mb, lfu"]
        );
    }

    #[test]
    fn different_names_stay_different_when_shortened() {
        let samples = ["maxmemory-samples 3", "maxmemory-samples 10"];
        assert_eq!(cut(&samples, 20), samples);
        assert_eq!(cut(&samples, 12), ["maxme…ples 3", "maxme…les 10"]);
        let policies = [
            "policy allkeys-lru samples 5",
            "policy allkeys-lfu samples 5",
        ];
        assert_eq!(cut(&policies, 11), ["allkeys-lru", "allkeys-lfu"]);
        let (a, b) = (format!("{0}a{0}", "x".repeat(50)), "x".repeat(101));
        assert_eq!(cut(&[&a, &b], 8), ["1: xxxx…", "2: xxxx…"]);
    }
}
