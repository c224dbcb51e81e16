//! Hides what may be personal in a key pattern, because patterns reach pull requests and reports.

use super::vocabulary::{humps, is_ordinary};

const SEPARATORS: [char; 5] = [':', '|', '{', '}', '/'];

/// The last part of a key is taken for a name if the one before it begins with one of these.
const PEOPLE: [&str; 5] = ["user", "author", "customer", "owner", "login"];

/// What follows one of these words belongs to a person or a company, unless it is an ordinary word.
const OWNERS: &str = "account author client company customer employee inbox login mailbox member org organization owner profile team \
                      tenant user username workspace";

/// Replaces the value in each `field=value` by `*`.
pub fn without_values(pattern: &str) -> String {
    let (mut hidden, mut rest) = (String::new(), pattern);
    while let Some((field, after)) = rest.split_once('=') {
        let length = after
            .find([':', '|', '{', '}', '&', ';'])
            .unwrap_or(after.len());
        // Base64 ends with `=`, and has no value after it.
        let has_value = after[..length].contains(char::is_alphabetic);
        hidden.extend([field, if has_value { "=*" } else { "=" }]);
        rest = if has_value { &after[length..] } else { after };
    }
    hidden + rest
}

/// Shortens each part that has the form of a person's name, such as `ann.lee`, or that `is_name`. Initials stay, so that different keys
/// remain different patterns. A first word that says what kind of key it is stays too.
pub fn without_names(pattern: &str, is_name: &dyn Fn(&str) -> bool) -> String {
    let (mut hidden, mut has_kind, mut previous) = (String::new(), false, "");
    for piece in pattern.split_inclusive(SEPARATORS) {
        // An underscore can separate the kind from a name with a dot, as in `export_ann.lee`.
        let start = piece
            .rfind('_')
            .filter(|at| *at > 0 && piece[*at..].matches('.').count() == 1)
            .map_or(0, |at| at + 1);
        let (kind, piece) = piece.split_at(start);
        hidden.push_str(kind);
        let part = piece.trim_end_matches(SEPARATORS);
        has_kind |=
            start > 0 || part != piece && part.matches('.').count() == 1 && !pattern.contains('*');
        let is_login = part == piece
            && !part.contains('*')
            && PEOPLE.iter().any(|word| previous.starts_with(word));
        previous = part;
        if has_kind
            && (is_login
                || has_form_of_name(part.trim_end_matches('*'), part == piece)
                || is_name(part))
        {
            let mut letters = 0;
            for letter in piece.chars() {
                letters = if letter.is_alphabetic() || letter == '*' {
                    letters + 1
                } else {
                    0
                };
                hidden.extend([letter, letter, '*'].get(letters));
            }
        } else {
            hidden.push_str(piece);
        }
        has_kind |= part.contains(char::is_alphabetic);
    }
    hidden
}

/// Whether `part` of a pattern names the owner of its keys, as `acme` does after the `previous` part `tenant`.
pub fn is_owner(previous: &str, part: &str) -> bool {
    let kind = previous.strip_suffix('s').unwrap_or(previous);
    OWNERS.split(' ').any(|one| one.eq_ignore_ascii_case(kind)) && has_unknown_word(part)
}

/// Whether `text` has a word that is not [ordinary](is_ordinary).
pub fn has_unknown_word(text: &str) -> bool {
    let mut words = text.split(|letter: char| !letter.is_ascii_alphabetic());
    words.any(|word| !is_ordinary(word.as_bytes()))
}

/// Shortens the words that are not ordinary, where they stand as names do: two in a row, as in `ann_lee` and `AnnLee`, or anywhere
/// in the name of a single key. There, the first word and those before an ID stay, because they say what kind of key it is.
pub fn without_unknown_names(pattern: &str, is_single_key: bool) -> String {
    let is_letter = u8::is_ascii_alphabetic;
    let pieces = pattern
        .as_bytes()
        .chunk_by(|a, b| is_letter(a) && is_letter(b));
    let pieces: Vec<&[u8]> = pieces.collect();
    let is_unknown = |word: &[u8]| !is_ordinary(word);
    let mut hidden = Vec::new();
    for (place, piece) in pieces.iter().enumerate() {
        let (before, after) = (&pieces[..place], &pieces[place + 1..]);
        let is_in_pair = matches!(before, [.., word, b"_"] if is_unknown(word))
            || matches!(after, [b"_", word, ..] if is_unknown(word))
            || humps(piece).filter(|hump| is_unknown(hump)).count() > 1;
        let is_kind = !before.iter().any(|earlier| earlier.iter().any(is_letter))
            || after.iter().skip(1).any(|later| later == b"*");
        if !is_unknown(piece) || !is_in_pair && (is_kind || !is_single_key) {
            hidden.extend_from_slice(piece);
        } else if matches!(after, [b"*", ..]) {
            hidden.push(piece[0]);
        } else {
            hidden.extend([piece[0], b'*']);
        }
    }
    String::from_utf8_lossy(&hidden).into_owned()
}

/// Programmers join the words of their own names with underscores, and before an id also with hyphens.
fn has_form_of_name(part: &str, is_last: bool) -> bool {
    let words = Vec::from_iter(part.split(['.', '-', '_', '+']));
    let are_capitalized = words
        .iter()
        .all(|word| word.starts_with(char::is_uppercase) && word.ends_with(char::is_lowercase));
    (2..=4).contains(&words.len())
        && words.iter().all(|word| {
            !word.is_empty()
                && (word.chars().all(char::is_alphabetic) || *word == "*" && part.contains('.'))
        })
        && (are_capitalized
            || !part.contains('_') && (is_last && words.len() == 2 || part.contains('.')))
}

/// Whether an option that says `given` means `pattern`. It may have the words that the pattern hides.
pub fn means(given: &str, pattern: &str) -> bool {
    let plain = without_values(given);
    let is_hidden = |part: &str| {
        part.contains(char::is_alphabetic) && !pattern.split(SEPARATORS).any(|shown| shown == part)
    };
    let short = without_names(&plain, &is_hidden);
    given == pattern
        || plain == pattern
        || short == pattern
        || without_unknown_names(&plain, false) == pattern
        || without_unknown_names(&plain, true) == pattern
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_words_are_hidden_where_names_stand() {
        for (pattern, is_single_key, shown) in [
            ("inbox:ann_lee:*", false, "inbox:a*_l*:*"),
            ("export_ann_lee", false, "export_a*_l*"),
            ("cart:AnnLee", false, "cart:A*"),
            ("avatar:ann:large", true, "avatar:a*:large"),
            ("cart:ann*", true, "cart:a*"),
            ("zwolle:gadgets:*", true, "zwolle:gadgets:*"),
            ("shop:gadgets", false, "shop:gadgets"),
            ("wp:posts:last_changed", true, "wp:posts:last_changed"),
        ] {
            assert_eq!(without_unknown_names(pattern, is_single_key), shown);
            assert!(means(pattern, shown), "{pattern}");
        }
    }

    #[test]
    fn values_and_names_are_hidden_but_still_found() {
        for (pattern, shown) in [
            ("conj:user:name=ann-lee&id=*", "conj:user:name=*&id=*"),
            ("export:ann.lee", "export:a*.l*"),
            (":1:shop.inbox:Ann_Lee:*", ":1:shop.inbox:A*_L*:*"),
            (
                "wp:site-options:last_changed",
                "wp:site-options:last_changed",
            ),
            ("token:*==", "token:*=="),
            ("export_ann.lee", "export_a*.l*"),
            ("ann.lee:inbox", "a*.l*:inbox"),
            ("export:*.lee", "export:*.l*"),
            ("wp:userlogins:ann", "wp:userlogins:a*"),
        ] {
            assert_eq!(without_names(&without_values(pattern), &|_| false), shown);
            assert!(
                means(pattern, shown) && means(shown, shown) && !means("other:ann.lee", shown),
                "{pattern}"
            );
        }
    }
}
