//! Replaces key names by patterns such as `session:*`, because names can contain personal data.
//!
//! [`of_traces`] finds the patterns: numbers, hashes, e-mail addresses and other identifiers become `*`. Those of a sample are then
//! filtered for privacy. Words stay only if they describe at least [`KEYS_MIN`]
//! different keys of the sample, since a rare word may be the name of a person. So may one of many words in the same place.

mod compound;
pub mod followed;
pub mod matching;
pub(crate) mod of_traces;
mod random_text;
pub(crate) mod spans;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// Number of bytes of a key name that are looked at. The rest of a longer name becomes `*`.
pub const NAME_BYTES_MAX: usize = 200;
/// Minimum number of different keys in the sample that a pattern must describe.
const KEYS_MIN: usize = 10;
/// Maximum number of detailed patterns such as `user:*:cart`, and also of short patterns such as `user:*`.
const PATTERNS_MAX: usize = 100;
/// Maximum number of letters in a word of a key name. A longer word counts as an identifier, such as a hash.
const WORD_LETTERS_MAX: usize = 20;
/// Minimum length of an identifier that consists of the letters `a` to `f` only. Shorter words, such as `feed`, are kept.
const HEX_MIN: usize = 8;
/// Minimum length of a hexadecimal identifier that contains a digit, such as `a716` in a UUID.
const HEX_WITH_NUMBER_MIN: usize = 4;
/// Maximum number of different words that follow the same start of a name. More are taken for data, such as names of users.
const WORDS_MAX: usize = 20;
/// Among too many words, one stays if at least one in this number of keys has it.
const COMMON_WORD_IN: usize = 4;
/// A word is small if fewer than one in this number of keys have it.
const SMALL_WORD_IN: usize = 200;
/// Small words say nothing about the others if together they have at most one in this number of keys. Users have a longer tail.
const SMALL_WORDS_IN: usize = 10;
/// More numbers after a `v` are ids, such as those of videos.
const VERSIONS_MAX: usize = 4;

/// Returns the pattern of each name. Names may be cut after 200 bytes.
#[must_use]
pub fn patterns(names: &[Vec<u8>]) -> Vec<String> {
    let mut detailed = of_traces::of_names(names);
    mask_varying_words(&mut detailed);
    tell_versions_apart(names, &mut detailed);
    let short: Vec<_> = detailed.iter().map(|pattern| first_word(pattern)).collect();
    let (common, common_short) = (frequent(names, &detailed), frequent(names, &short));
    let chosen = detailed.iter().zip(&short).map(|(detailed, short)| {
        if common.contains(detailed.as_str()) {
            detailed.clone()
        } else if common_short.contains(short.as_str()) {
            short.clone()
        } else {
            "*".to_owned()
        }
    });
    chosen.collect()
}

/// The start of a name for a report, with escapes for bytes that are not printable.
pub fn printable_name(name: &[u8]) -> String {
    const SHOWN_BYTES_MAX: usize = 80;
    let shown = name.get(..SHOWN_BYTES_MAX).unwrap_or(name);
    let cut = if shown.len() < name.len() { "…" } else { "" };
    let shown = str::from_utf8(shown)
        .ok()
        .filter(|text| !text.contains(char::is_control))
        .map_or_else(|| shown.escape_ascii().to_string(), str::to_owned);
    format!("{shown}{cut}")
}

/// Shortens the ids in a name. One that fits no `pattern` of the sample keeps its words, as in the report of a log.
pub fn with_short_ids(name: &str, pattern: &str) -> String {
    let own = (pattern == "*").then(|| of_traces::of_names(&[name.into()]).concat());
    cachebench_support::mask::key_name(name, own.as_deref().unwrap_or(pattern))
}

/// Gives `menu:v1:*` and `menu:v2:*` patterns of their own, because the keys of an old version are often abandoned.
fn tell_versions_apart(names: &[Vec<u8>], patterns: &mut [String]) {
    let mut versions = BTreeMap::<String, BTreeMap<Option<String>, usize>>::new();
    for (name, pattern) in names
        .iter()
        .zip(&*patterns)
        .filter(|(_, pattern)| pattern.contains("v*"))
    {
        *versions
            .entry(pattern.clone())
            .or_default()
            .entry(with_version(pattern, name))
            .or_default() += 1;
    }
    versions.retain(|_, keys| {
        (2..=VERSIONS_MAX).contains(&keys.len()) && keys.values().all(|keys| *keys >= KEYS_MIN)
    });
    for (name, pattern) in names.iter().zip(patterns) {
        if versions.contains_key(pattern)
            && let Some(own) = with_version(pattern, name)
        {
            *pattern = own;
        }
    }
}

/// Puts the version in `name`, such as `v2`, in the place of `v*` in its `pattern`.
fn with_version(pattern: &str, name: &[u8]) -> Option<String> {
    let mut parts: Vec<&str> = pattern.split(':').collect();
    let place = parts.iter().position(|part| *part == "v*")?;
    let is_version = |part: &&[u8]| matches!(part, [b'v', digits @ ..] if (1..=3).contains(&digits.len()) && digits.iter().all(u8::is_ascii_digit));
    let mut of_name = name.split(|byte| *byte == b':');
    parts[place] = str::from_utf8(of_name.find(is_version)?).ok()?;
    // The `*` of the version also stood for an identifier that follows it.
    if of_name.next().is_some_and(|next| masked(next) == "*") && parts.get(place + 1) != Some(&"*")
    {
        parts.insert(place + 1, "*");
    }
    Some(parts.join(":"))
}

/// Replaces the words that vary as data does, such as the users in `inbox:jane:*`, who have many keys each.
fn mask_varying_words(patterns: &mut [String]) {
    // Each round looks at one more word of every pattern that has one.
    let mut open: Vec<(&mut String, usize)> = patterns.iter_mut().map(|one| (one, 0)).collect();
    loop {
        open.retain(|(pattern, done)| next_word(pattern, *done).is_some());
        if open.is_empty() {
            return;
        }
        let mut counts = BTreeMap::<String, BTreeMap<String, usize>>::new();
        for (pattern, done) in &open {
            let word = next_word(pattern, *done).unwrap_or_default();
            let words = counts.entry(pattern[..word.start].to_owned()).or_default();
            *words.entry(pattern[word].to_owned()).or_default() += 1;
        }
        counts.retain(|start, words| match start.is_empty() {
            // A server can have many namespaces, and rare ones are not stored anyway.
            true => words.values().filter(|keys| **keys >= KEYS_MIN).count() > PATTERNS_MAX,
            false => words.len() > WORDS_MAX,
        });
        counts.values_mut().for_each(keep_data);
        for (pattern, done) in &mut open {
            let word = next_word(pattern, *done).unwrap_or_default();
            let varying = counts.get(&pattern[..word.start]);
            *done = word.end;
            if varying.is_some_and(|words| words.contains_key(&pattern[word.clone()])) {
                // What follows up to the next `:` or `/` belongs to the same name, as in `jane.doe`.
                let rest = pattern[word.end..].find([':', '/', '|', '}']);
                let end = rest.map_or(pattern.len(), |length| word.end + length);
                pattern.replace_range(word.start..end, "*");
                *done = word.start + 1;
            }
        }
    }
}

/// Of too many words in one place, each with its number of keys, keeps those that are taken for data.
fn keep_data(words: &mut BTreeMap<String, usize>) {
    let all: usize = words.values().sum();
    let is_small = |keys: usize| keys < KEYS_MIN || keys * SMALL_WORD_IN < all;
    let large_words = words.values().filter(|keys| !is_small(**keys)).count();
    words.retain(|_, keys| *keys * COMMON_WORD_IN < all);
    let in_small: usize = words.values().filter(|keys| is_small(**keys)).sum();
    if large_words <= WORDS_MAX && in_small * SMALL_WORDS_IN <= words.values().sum() {
        words.retain(|_, keys| is_small(*keys));
    }
}

/// The place of the first word of a pattern after byte `done`.
fn next_word(pattern: &str, done: usize) -> Option<Range<usize>> {
    let is_letter = |letter: char| letter.is_ascii_alphabetic();
    let start = done + pattern.get(done..)?.find(is_letter)?;
    let length = pattern[start..].find(|letter| !is_letter(letter));
    Some(start..length.map_or(pattern.len(), |length| start + length))
}

/// Replaces each e-mail address, also a percent-encoded one, by a digit, which counts as an identifier.
fn without_addresses(name: &[u8], is_cut: bool) -> Vec<u8> {
    let is_in_address =
        |byte: &u8| byte.is_ascii_alphanumeric() || !byte.is_ascii() || b"._-+'%@".contains(byte);
    let mut parts = name
        .chunk_by(|a, b| is_in_address(a) && is_in_address(b))
        .peekable();
    let mut rest = Vec::with_capacity(name.len());
    while let Some(part) = parts.next() {
        let has_at =
            part.len() > 1 && part.contains(&b'@') || part.windows(3).any(|code| code == b"%40");
        // The `@` may have been cut off.
        let may_be_start = is_cut && parts.peek().is_none() && part.iter().all(is_in_address);
        rest.extend_from_slice(if has_at || may_be_start { b"0" } else { part });
    }
    rest
}

/// Returns the patterns that describe enough different names, and of these the most frequent.
fn frequent<'a>(names: &[Vec<u8>], patterns: &'a [String]) -> BTreeSet<&'a str> {
    let mut keys = BTreeMap::<&str, BTreeSet<&[u8]>>::new();
    for (name, pattern) in names.iter().zip(patterns) {
        keys.entry(pattern).or_default().insert(name);
    }
    let counts = keys.iter().map(|(pattern, keys)| (keys.len(), *pattern));
    let mut counts: Vec<_> = counts.filter(|(count, _)| *count >= KEYS_MIN).collect();
    counts.sort_unstable_by(|a, b| b.cmp(a));
    let most = counts.into_iter().take(PATTERNS_MAX);
    most.map(|(_, pattern)| pattern).collect()
}

/// Replaces each identifier in a key name by `*`, and several identifiers in a row by a single `*`.
fn masked(name: &[u8]) -> String {
    let is_word = |byte: &u8| byte.is_ascii_alphanumeric() || !byte.is_ascii();
    let (mut pattern, mut separator) = (String::new(), String::new());
    let mut follows_identifier = false;
    let (head, is_cut) = match name.get(..NAME_BYTES_MAX) {
        Some(head) if name.len() > NAME_BYTES_MAX => (head, true),
        _ => (name, false),
    };
    let head = compound::without_compound_ids(head);
    for part in without_addresses(&head, is_cut).chunk_by(|a, b| is_word(a) && is_word(b)) {
        match part {
            [byte] if !is_word(byte) => separator.push(printable(*byte)),
            word => {
                let word = masked_word(word);
                let is_identifier = word == "*";
                if !is_identifier || !follows_identifier {
                    pattern.push_str(&separator);
                    pattern.push_str(&word);
                }
                follows_identifier = is_identifier;
                separator.clear();
            }
        }
    }
    pattern.push_str(&separator);
    if is_cut && !pattern.ends_with('*') {
        pattern.push('*');
    }
    pattern
}

/// Returns the character that a pattern shows for a byte of the key name. Control characters would disturb a terminal, and a
/// literal `*` would look like a placeholder, so both become `?`.
fn printable(byte: u8) -> char {
    match char::from(byte) {
        '*' => '?',
        character if character.is_ascii_graphic() || character == ' ' => character,
        _ => '?',
    }
}

/// Returns a word of a key name without its number, as in `user*` for `user12`, or `*` for an identifier.
fn masked_word(word: &[u8]) -> String {
    let letters = word.iter().take_while(|byte| byte.is_ascii_alphabetic());
    let (letters, rest) = word.split_at(letters.count());
    let hex_min = if rest.is_empty() {
        HEX_MIN
    } else {
        HEX_WITH_NUMBER_MIN
    };
    let is_hex = word.len() >= hex_min && word.iter().all(u8::is_ascii_hexdigit);
    let is_word = !letters.is_empty() && letters.len() <= WORD_LETTERS_MAX && !is_hex;
    if !is_word || !rest.iter().all(u8::is_ascii_digit) {
        return "*".to_owned();
    }
    let placeholder = if rest.is_empty() { "" } else { "*" };
    String::from_utf8_lossy(letters).into_owned() + placeholder
}

/// Shortens a pattern to its first word, as in `user:*` for `user:jane:cart`.
fn first_word(pattern: &str) -> String {
    let end = pattern.find(|character: char| !character.is_ascii_alphanumeric());
    match end.and_then(|end| pattern.get(..=end)) {
        Some(start) if start.ends_with('*') => start.to_owned(),
        Some(start) => format!("{start}*"),
        None => "*".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn identifiers_become_placeholders() {
        for (name, pattern) in [
            ("session:8431", "session:*"),
            ("user12:cart", "user*:cart"),
            ("session:550e8400-e29b-41d4-a716-446655440000", "session:*"),
            ("page/deadbeefcafe/body", "page/*/body"),
            ("{u7}:{x9f3}", "{u*}:{*}"),
            ("42", "*"),
            ("", ""),
            ("a\u{1b}[b", "a?[b"),
            ("name:Jürgen", "name:*"),
            ("cart:jane.doe+x@example.com:7", "cart:*"),
            ("jane_doe@example.com:profile", "*:profile"),
            ("/login?user=jane%40example.com", "/login?user=*"),
        ] {
            assert_eq!(masked(name.as_bytes()), pattern, "{name}");
        }
        assert_eq!(masked(&b"ab:".repeat(300)).len(), NAME_BYTES_MAX - 1);
    }

    #[test]
    fn words_that_describe_few_keys_are_not_stored() {
        let named = |number: usize| match number {
            0..100 => format!("session:{number}"),
            100..150 => format!(
                "customer:{}:address",
                "abcdefghij".repeat(2).split_at(number % 20).0
            ),
            // The same key was sampled many times.
            _ => "secret:word".to_owned(),
        };
        let names: Vec<_> = (0..200).map(|number| named(number).into_bytes()).collect();
        let all: BTreeSet<_> = patterns(&names).into_iter().collect();
        assert_eq!(
            all.iter().collect::<Vec<_>>(),
            ["*", "customer:*", "customer:*:address", "session:*"]
        );
    }

    /// One of 676 words.
    fn word(number: usize) -> String {
        let letter = |number: usize| char::from(b'a' + (number % 26) as u8);
        format!("x{}{}", letter(number), letter(number / 26))
    }

    fn stored(count: usize, name: impl Fn(usize) -> String) -> Vec<String> {
        let names: Vec<_> = (0..count).map(|number| name(number).into_bytes()).collect();
        let all: BTreeSet<_> = patterns(&names).into_iter().collect();
        all.into_iter().collect()
    }

    #[test]
    fn a_sample_has_the_patterns_of_a_trace() {
        assert_eq!(
            stored(50, |id| format!(":1:product:{id}")),
            [":1:product:*"]
        );
    }

    #[test]
    fn a_few_versions_have_a_pattern_each() {
        let menus = |versions: usize| stored(300, |id| format!("menu:v{}:{id}", 1 + id % versions));
        assert_eq!(menus(2), ["menu:v1:*", "menu:v2:*"]);
        assert_eq!([menus(1), menus(20)], [["menu:v*"], ["menu:v*"]]);
    }

    #[test]
    fn people_with_many_keys_are_not_stored() {
        let inbox = |number| format!("inbox:{}.doe:mail:{number}", word(number % 30));
        assert_eq!(stored(900, inbox), ["inbox:*:mail:*"]);
        assert_eq!(
            stored(90, |number| format!("jane@example.com:mail:{number}")),
            ["*:mail:*"]
        );
        assert_eq!(
            stored(3000, |number| format!(
                "{}:cart:{number}",
                word(number % 200)
            )),
            ["*:cart:*"]
        );
        let fields = |number: usize| format!("user:{number}:{}", ["cart", "name"][number % 2]);
        assert_eq!(stored(90, fields), ["user:*:cart", "user:*:name"]);
    }

    #[test]
    fn the_number_of_patterns_is_limited() {
        // Words of two letters are not taken for the names of tenants.
        let short = |number: usize| word(number % 15).split_off(1);
        let name = |number| format!("{}:{}:{number}", short(number), short(number / 15));
        assert_eq!(stored(6750, name).len(), PATTERNS_MAX + 9);
    }

    #[test]
    fn small_groups_do_not_merge_large_ones() {
        let name = |number| match number {
            0..1500 => format!("site:{}:{number}", word(number % 5)),
            _ => format!("site:{}:{number}", word(number / 3)),
        };
        assert_eq!(
            stored(1590, name),
            [
                "site:*:*",
                "site:xaa:*",
                "site:xba:*",
                "site:xca:*",
                "site:xda:*",
                "site:xea:*"
            ]
        );
    }
}
