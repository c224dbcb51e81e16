//! Takes the secrets out of single values of a valid workload, and leaves the rest of each value as it is.

use std::ops::Range;

use super::find::{merged, offset};
use super::spawned::{assignment, is_secret_variable, shell_words};
use super::{at, in_arguments, in_program_arguments};
use crate::url::Url;

type Places = Vec<Range<usize>>;

/// A command such as `CONFIG SET masterauth x` without its passwords.
pub fn command_line(line: &str) -> String {
    without(line, |words| in_arguments(words).collect())
}

/// The command of a spawned program without its secrets. Unlike in results, other variables keep their values.
pub fn program_line(line: &str) -> String {
    without(line, in_program_words)
}

/// Like [`program_line`], for a list of arguments.
pub fn program_words(words: &[String]) -> Vec<String> {
    let pairs = words.iter().zip(in_program_words(words));
    pairs.map(|(word, places)| at(word, &places)).collect()
}

/// A text without the passwords of the URLs in it.
pub fn urls(text: &str) -> String {
    let mut places = Places::new();
    for url in text.split_whitespace().filter_map(Url::split) {
        let in_query = url
            .settings()
            .filter(|(name, _)| name.ends_with("password"));
        let passwords = in_query.map(|(_, value)| value).chain([url.password]);
        for password in passwords.filter(|password| !password.is_empty()) {
            let start = offset(text, password);
            places.push(start..start + password.len());
        }
    }
    at(text, &merged(places))
}

fn in_program_words(words: &[String]) -> Vec<Places> {
    let mut found = Vec::from_iter(in_program_arguments(words));
    for (word, places) in words.iter().zip(&mut found) {
        // A password that ends with `=` looks like a variable too, but then the whole word is its place.
        let is_value = |name: &str| places.iter().all(|place| place.start > name.len());
        if assignment(word)
            .is_some_and(|(name, value)| is_value(name) && !is_secret_variable(name, value))
        {
            places.clear();
        }
    }
    found
}

/// Masks the places that `find` returns for each word of `line`.
fn without(line: &str, find: impl Fn(&[String]) -> Vec<Places>) -> String {
    let words = Vec::from_iter(shell_words(line));
    let owned = Vec::from_iter(words.iter().map(|word| (*word).to_owned()));
    let mut places = Places::new();
    for (word, found) in words.iter().zip(find(&owned)) {
        let start = offset(line, word);
        places.extend(
            found
                .iter()
                .map(|place| start + place.start..start + place.end),
        );
    }
    at(line, &merged(places))
}
