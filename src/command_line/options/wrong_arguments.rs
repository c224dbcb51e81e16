//! Reports arguments that clap has refused, without repeating one that may be a password.

use std::ffi::OsString;
use std::path::Path;

use clap::error::{ContextKind, ContextValue, ErrorKind};

use crate::command_line::terminal;
use cachebench_support::mask;

/// A shorter value is more likely a mistyped one.
const PASSWORD_BYTES_MIN: usize = 6;

/// Prints clap's help, or its error about the command line `args`.
pub(crate) fn report(usage: &clap::Error, args: &[OsString]) {
    let hidden = possible_password(usage);
    hidden.into_iter().for_each(mask::remember);
    terminal::usage(usage);
    if let Some(place) = hidden.and_then(|word| args.iter().rposition(|one| one == word)) {
        terminal::note(&format!(
            "Argument {place} is shown as {}, because it may be a password. For a password, use --password-env NAME.",
            mask::MASK
        ));
    }
}

/// The refused word, unless it is clearly something else.
fn possible_password(usage: &clap::Error) -> Option<&str> {
    let text = |kind| match usage.get(kind) {
        Some(ContextValue::String(text)) if !text.is_empty() => Some(text.as_str()),
        _ => None,
    };
    match usage.kind() {
        // A stray word can be a password without its option, or the rest of one with a space. Of an option, clap shows only the name.
        ErrorKind::UnknownArgument => text(ContextKind::InvalidArg)
            .filter(|word| !word.starts_with('-') && !Path::new(word).exists()),
        ErrorKind::TooManyValues => text(ContextKind::InvalidValue),
        ErrorKind::InvalidSubcommand => {
            text(ContextKind::InvalidSubcommand).filter(|word| looks_like_password(word))
        }
        ErrorKind::InvalidValue | ErrorKind::ValueValidation => {
            // The clients of MySQL and MongoDB take the password after -p.
            let is_port = text(ContextKind::InvalidArg).is_some_and(|name| name.contains("<PORT>"));
            text(ContextKind::InvalidValue).filter(|value| is_port || looks_like_password(value))
        }
        _ => None,
    }
}

/// Whether `word` is none of what options take: a word in one case, a quantity, a path, an address, a list or a condition.
fn looks_like_password(word: &str) -> bool {
    let has = |kind: fn(char) -> bool| word.chars().any(kind);
    let is_mixed = has(|letter| !letter.is_alphabetic() && !"-_".contains(letter))
        || has(char::is_lowercase) && word.chars().skip(1).any(char::is_uppercase);
    let unit = word.trim_start_matches(|letter: char| letter.is_ascii_digit() || letter == '-');
    let is_quantity = unit.len() < word.len() && unit.chars().all(char::is_alphabetic);
    word.len() >= PASSWORD_BYTES_MIN
        && is_mixed
        && !is_quantity
        && !word.contains([' ', '<', '>', '.', ',', ':'])
}
