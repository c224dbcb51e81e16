//! Shortens the ids in the names of users' keys. The id of a session logs its user in, and reports are made to be passed on.

use std::ops::Range;

/// Numbers with so many digits stay whole. A one-time code has more.
const DIGITS_MAX: usize = 5;
const IPV4_NUMBERS: usize = 4;
/// Of an id, at most so many characters are shown. That is enough to find its key in a trace.
const SHOWN_MAX: usize = 4;
/// And at most one in so many.
const SHOWN_ONE_IN: usize = 6;
/// In a sentence, a shorter word is not taken for an id.
const ID_BYTES_MIN: usize = 12;
/// The longest word of a sentence, and the longest piece of a date or a version that mixes letters and digits, such as `31T12`.
const WORD_LETTERS_MAX: usize = 15;
const MIXED_BYTES_MAX: usize = 5;

/// The name of a key with the words of its `pattern`, and only the start of what each `*` stands for, as in `sess:Ab3x…`.
pub fn key_name(name: &str, pattern: &str) -> String {
    let known: Vec<&str> = runs(pattern, char::is_alphanumeric)
        .map(|at| &pattern[at])
        .collect();
    let mut ids: Vec<Range<usize>> = Vec::new();
    let mut follows_id = false;
    for run in runs(name, char::is_alphanumeric) {
        let word = name[run.clone()].trim_end_matches(|letter: char| letter.is_ascii_digit());
        let is_known = known.contains(&&name[run.clone()]);
        match ids.last_mut() {
            _ if is_known => {}
            // The pattern of `user12` is `user*`.
            _ if known.contains(&word) => ids.push(run.start + word.len()..run.end),
            // The pieces of a UUID or an address are one id, so that not each of them shows its start.
            Some(id) if follows_id => id.end = run.end,
            _ => ids.push(run),
        }
        follows_id = !is_known;
    }
    shortened(name, ids)
}

/// A line of a log or an error of a server, with only the start of each word that looks like an id or an e-mail address.
pub fn ids_in(text: &str) -> String {
    let is_in_id = |letter: char| letter.is_alphanumeric() || "-_+/=%@.".contains(letter);
    let is_plain = |piece: &str| {
        let is_word = piece.len() <= WORD_LETTERS_MAX
            && (piece.chars().skip(1).all(char::is_lowercase)
                || piece.chars().all(char::is_uppercase));
        is_word || piece.len() <= MIXED_BYTES_MAX || piece.chars().all(char::is_numeric)
    };
    let ids = runs(text, is_in_id).filter(|at| {
        let word = &text[at.clone()];
        let mut pieces = word.split(|letter: char| !letter.is_alphanumeric());
        let is_address = word.split_once('@').is_some_and(|(user, host)| {
            !user.is_empty() && host.contains('.') && host.starts_with(char::is_alphabetic)
        });
        is_address || word.len() >= ID_BYTES_MIN && !pieces.all(is_plain)
    });
    shortened(text, ids)
}

/// Whether an ID is too small to be a secret or to identify a person. An IP address with as few digits is not.
pub fn is_small_number(id: &[u8]) -> bool {
    let is_separator = |byte: &u8| byte.is_ascii() && !byte.is_ascii_alphanumeric();
    let mut digits = id.iter().filter(|byte| !is_separator(byte));
    digits.clone().count() <= DIGITS_MAX
        && digits.all(u8::is_ascii_digit)
        && id.split(is_separator).count() < IPV4_NUMBERS
}

/// The places of the longest runs of characters that `belong`.
fn runs(text: &str, belong: impl Fn(char) -> bool) -> impl Iterator<Item = Range<usize>> {
    let all = text.split(move |letter| !belong(letter));
    all.filter(|run| !run.is_empty()).map(|run| {
        let start = super::find::offset(text, run);
        start..start + run.len()
    })
}

fn shortened(text: &str, ids: impl IntoIterator<Item = Range<usize>>) -> String {
    let (mut short, mut done) = (String::new(), 0);
    for at in ids {
        let id = &text[at.clone()];
        let letters = id.chars().filter(|letter| letter.is_alphanumeric());
        if is_small_number(id.as_bytes()) {
            continue;
        }
        short.push_str(&text[done..at.start]);
        short.extend(
            id.chars()
                .take(SHOWN_MAX.min(letters.count() / SHOWN_ONE_IN)),
        );
        short.push('…');
        // A name that was cut already has this sign.
        done = text.len() - text[at.end..].trim_start_matches('…').len();
    }
    short + &text[done..]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_keeps_its_pattern_and_small_numbers() {
        for (name, pattern, short) in [
            ("sess:Zq8LmW3xTb7RkV2nYc5HdJ9f", "sess:*", "sess:Zq8L…"),
            (
                "s:550e8400-e29b-41d4-a716-446655440000:cart",
                "s:*:cart",
                "s:550e…:cart",
            ),
            ("cart:jane.doe@example.com", "cart:*", "cart:ja…"),
            ("inbox:jane:7", "inbox:*", "inbox:…"),
            ("name:Jürgen", "name:*", "name:J…"),
            ("otp:493817", "otp:*", "otp:4…"),
            ("ip:10.1.2.3", "ip:*", "ip:…"),
            ("user12345678:cart", "user*:cart", "user1…:cart"),
            (":1:product:20", ":1:product:*", ":1:product:20"),
            ("config", "config", "config"),
            ("t:Zq8LmW3xTb7R…", "*", "t:…"),
        ] {
            assert_eq!(key_name(name, pattern), short);
        }
    }

    #[test]
    fn a_sentence_loses_only_its_ids() {
        for (text, short) in [
            (
                r#""GET" "sess:Zq8LmW3xTb7RkV2nYc5HdJ9f""#,
                r#""GET" "sess:Zq8L…""#,
            ),
            ("550e8400-e29b-41d4-a716-446655440000,7", "550e…,7"),
            ("with: 'cart:jane@example.com'", "with: 'cart:ja…'"),
        ] {
            assert_eq!(ids_in(text), short);
        }
        let plain = "ERR @user_script:1: proto-max-bulk-len 2026-01-31T12:00:00Z 1700000000.123456 key-000000000017";
        assert_eq!(ids_in(plain), plain);
    }
}
