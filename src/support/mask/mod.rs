//! Makes text safe to leave the program: without passwords, without the ids in users' keys, and without characters that control a
//! terminal or a CI system.
//!
//! Passwords are found by their place in what users write ([`find`]), and the program [`remember`]s them. So its own
//! sentences, which show forms such as `redis://USER:PASSWORD@HOST`, stay as they are, and a password is also masked
//! where a server repeats it in an error. Messages and results pass through this module, and so does a recording when it is made or
//! read. A printed workload does not: [`values`] cleans its single values before they are written.

mod control;
mod find;
mod ids;
mod spawned;
mod values;

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Mutex;

pub use control::{controls, for_terminal, in_json, lines, one_line, visible};
pub use find::in_file;
use find::{in_argument, is_secret};
pub use ids::{ids_in, key_name};
pub use spawned::{assignment, is_secret_variable};
pub use values::{command_line, program_line, program_words, urls};

use crate::threads::locked;
use crate::url;

/// What stands for a password.
pub const MASK: &str = "***";

/// The maximum number of passwords that are remembered, because each is searched in every text.
const KNOWN_MAX: usize = 1000;

/// The passwords that this process has been given.
static KNOWN: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());

/// From now on, [`result`] and [`message`] mask `password`.
pub fn remember(password: &str) {
    let mut known = locked(&KNOWN);
    if !password.is_empty() && known.len() < KNOWN_MAX {
        known.extend(url::decoded(password));
        known.insert(password.to_owned());
    }
}

/// Makes room for other passwords, when `password` is no longer used.
pub fn forget(password: &str) {
    let decoded = url::decoded(password).ok();
    locked(&KNOWN).retain(|one| one != password && Some(one) != decoded.as_ref());
}

/// Remembers the passwords in the text of a file.
pub fn remember_in_file(text: &str) {
    in_file(text).into_iter().for_each(|at| remember(&text[at]));
}

/// Remembers the passwords in the arguments of a command line.
pub fn remember_in_arguments(words: &[String]) {
    for (word, places) in words.iter().zip(in_arguments(words)) {
        for password in places.into_iter().map(|at| &word[at]) {
            remember(password);
            // Options such as `--set` and `--allow` split their value, and an error quotes one piece.
            password.split([',', '=']).for_each(remember);
        }
    }
}

/// Remembers the passwords in the value of a server directive.
pub fn remember_in_directive(name: &str, value: &str) {
    let places = in_directive(name, value);
    places.into_iter().for_each(|at| remember(&value[at]));
}

/// The arguments of a command line or of a server's command, without passwords.
pub fn arguments(words: &[String]) -> Vec<String> {
    let words = words.iter().zip(in_arguments(words));
    words.map(|(word, places)| at(word, &places)).collect()
}

/// Remembers the secrets in the arguments of a spawned program.
pub fn remember_in_program_arguments(words: &[String]) {
    for (word, places) in words.iter().zip(in_program_arguments(words)) {
        places.into_iter().for_each(|at| remember(&word[at]));
    }
}

/// The arguments of a spawned program without secrets.
pub fn program_arguments(words: &[String]) -> Vec<String> {
    let words = words.iter().zip(in_program_arguments(words));
    words.map(|(word, places)| at(word, &places)).collect()
}

fn in_program_arguments(words: &[String]) -> impl Iterator<Item = Vec<Range<usize>>> {
    // The program can be `env`.
    let own = spawned::in_words(words.iter().map(String::as_str), true);
    own.zip(in_arguments(words))
        .map(|(own, usual)| find::merged([own, usual].concat()))
}

fn in_arguments(words: &[String]) -> impl Iterator<Item = Vec<Range<usize>>> {
    let has_rules = words
        .iter()
        .any(|word| word.eq_ignore_ascii_case("setuser") || word == "--user");
    let is_benchmark = words
        .iter()
        .any(|word| word == "bench" || word == "memtier");
    words.iter().enumerate().map(move |(index, word)| {
        let before = |steps| index.checked_sub(steps).map_or("", |at| words[at].as_str());
        let is_second_of_login = find::is_login(before(2)) && !word.eq_ignore_ascii_case("keys");
        let is_after_option = login_option(before(1)) == Some(before(1).len());
        let start = if is_after_option {
            Some(0)
        } else {
            login_option(word)
        };
        if let Some(start) = start.filter(|start| is_benchmark && *start < word.len()) {
            return std::iter::once(start..word.len()).collect();
        }
        let is_flag = word.starts_with("--") && !is_secret(before(1));
        match before(1) == "-a" || is_secret(before(1)) || is_second_of_login && !is_flag {
            true => std::iter::once(0..word.len()).collect(),
            false if before(1) == "-u" && !word.contains("://") => {
                let in_login = find::in_parts(word, url::Url::with_scheme("redis", word));
                find::merged([in_login, in_argument(word)].concat())
            }
            false if has_rules => {
                find::merged([in_directive("user", word), in_argument(word)].concat())
            }
            false => in_argument(word),
        }
    })
}

/// The length of the option for the password of `bench` or `memtier` with which `word` begins. The option can be abbreviated, follow other
/// options without a value, and be joined to its value.
fn login_option(word: &str) -> Option<usize> {
    let name = word.split('=').next().unwrap_or(word);
    if name.starts_with("--au") {
        return Some(word.len().min(name.len() + 1));
    }
    let letters = word
        .strip_prefix('-')?
        .trim_start_matches(['q', 'l', 'e', 'x', '3', 'R']);
    Some(word.len() - letters.strip_prefix('a')?.len())
}

/// The value of a server directive without passwords.
pub fn directive(name: &str, value: &str) -> String {
    at(value, &in_directive(name, value))
}

fn in_directive(name: &str, value: &str) -> Vec<Range<usize>> {
    match name {
        "user" => find::in_rules(value, 0).collect(),
        _ if is_secret(name) && !value.is_empty() => std::iter::once(0..value.len()).collect(),
        _ => in_argument(value),
    }
}

/// A part of a file without the passwords in it.
pub fn excerpt(text: &str) -> String {
    at(text, &in_file(text))
}

/// Masks the `places` of `text`, which are in order and do not overlap.
pub fn at(text: &str, places: &[Range<usize>]) -> String {
    let (mut masked, mut done) = (String::new(), 0);
    for place in places {
        masked.extend([&text[done..place.start], MASK]);
        done = place.end;
    }
    masked + &text[done..]
}

/// A result without known passwords. They are masked only within addresses, because a password such as `redis` is also
/// a word of many results, which programs read.
pub fn result(text: &str) -> Cow<'_, str> {
    hide(
        text,
        locked(&KNOWN).iter().map(String::as_str),
        is_in_address,
    )
}

/// An error or a warning without known passwords.
pub fn message(text: &str) -> Cow<'_, str> {
    message_without(text, locked(&KNOWN).iter().map(String::as_str))
}

/// An error or a warning without `passwords`. One that could be an ordinary word or number is masked only where it is
/// quoted or stands as a value: anywhere else, the gap in the sentence would give it away.
pub fn message_without<'a, 'p>(
    text: &'a str,
    passwords: impl Iterator<Item = &'p str>,
) -> Cow<'a, str> {
    hide(text, passwords, |before, password, after| {
        let is_quoted = ['`', '\'', '"']
            .into_iter()
            .any(|quote| before.ends_with(quote) && after.starts_with(quote));
        let is_plain = password.bytes().all(|byte| byte.is_ascii_lowercase())
            || password.bytes().all(|byte| byte.is_ascii_digit());
        let is_unusual = password.len() >= if is_plain { 12 } else { 6 };
        let is_whole = !after.starts_with(char::is_alphanumeric);
        let name = before.strip_suffix([' ', '\t']).unwrap_or_default();
        is_unusual
            || is_quoted
            || is_in_address(before, password, after)
            || is_whole && is_secret(find::last_word(name))
    })
}

fn is_in_address(before: &str, _password: &str, after: &str) -> bool {
    let name = before.strip_suffix('=').unwrap_or_default();
    let word = before
        .rsplit(char::is_whitespace)
        .next()
        .unwrap_or_default();
    let is_whole = !after.starts_with(char::is_alphanumeric);
    after.starts_with('@') && !before.ends_with(char::is_alphanumeric)
        || is_whole && is_secret(find::last_word(name))
        || is_whole && before.ends_with(':') && word.contains("://")
}

/// Masks each password where `is_meant` says so for the text before it, the password, and the text after it.
fn hide<'a, 'p>(
    text: &'a str,
    passwords: impl Iterator<Item = &'p str>,
    is_meant: impl Fn(&str, &str, &str) -> bool,
) -> Cow<'a, str> {
    let mut places = Vec::new();
    for password in passwords.filter(|password| !password.is_empty()) {
        let found = text.match_indices(password);
        let found = found.map(|(start, _)| start..start + password.len());
        places.extend(found.filter(|at| is_meant(&text[..at.start], password, &text[at.end..])));
    }
    match places.is_empty() {
        true => Cow::Borrowed(text),
        false => Cow::Owned(at(text, &find::merged(places))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_password_that_is_an_ordinary_word_leaves_sentences_whole() {
        for (password, text, masked) in [
            (
                "redis",
                "start redis-server, or write `redis://`",
                "start redis-server, or write `redis://`",
            ),
            (
                "redis",
                "cannot read redis://:redis@host",
                "cannot read redis://:***@host",
            ),
            (
                "redis",
                "with args beginning with: 'AUTH' 'redis'",
                "with args beginning with: 'AUTH' '***'",
            ),
            (
                "redis",
                "CONFIG SET masterauth redis failed",
                "CONFIG SET masterauth *** failed",
            ),
            (
                "Hush4711",
                "the server says Hush4711!",
                "the server says ***!",
            ),
        ] {
            assert_eq!(message_without(text, [password].into_iter()), masked);
        }
    }

    #[test]
    fn arguments_lose_their_passwords() {
        for (line, masked) in [
            (
                "-a x --requirepass y --port 1",
                "-a *** --requirepass *** --port 1",
            ),
            (
                "--password-env NAME --out a@b",
                "--password-env NAME --out a@b",
            ),
            (
                "MIGRATE h 1 k 0 9 AUTH2 u p KEYS k",
                "MIGRATE h 1 k 0 9 AUTH2 *** *** KEYS k",
            ),
            ("ACL SETUSER ann on >p ~*", "ACL SETUSER ann on >*** ~*"),
            (
                "--set target.spawn.masterauth=p",
                "--set target.spawn.masterauth=***",
            ),
        ] {
            let words: Vec<String> = line.split(' ').map(str::to_owned).collect();
            assert_eq!(arguments(&words).join(" "), masked);
        }
    }
}
