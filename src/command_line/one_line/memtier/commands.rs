//! The option `--command` of memtier_benchmark, and the options that apply to the command before them.

use std::ffi::OsString;

use clap::error::ErrorKind;
use clap::{Arg, ArgAction, ArgMatches, value_parser};

use super::numbers::Pattern;
use crate::command_line::one_line::positive;

const COMMAND: &str = "command";
const RATIO: &str = "command-ratio";
const PATTERN: &str = "command-key-pattern";

/// A command of the user.
#[derive(Debug)]
pub(super) struct Given {
    pub(super) words: Vec<Vec<u8>>,
    /// How often the command is sent in a row.
    pub(super) times: u64,
    pub(super) pattern: Pattern,
}

#[derive(Debug)]
pub(super) struct Commands(pub(super) Vec<Given>);

impl clap::Args for Commands {
    fn augment_args(command: clap::Command) -> clap::Command {
        let option = |name, value| {
            Arg::new(name)
                .long(name)
                .value_name(value)
                .action(ArgAction::Append)
        };
        command.args([
            option(COMMAND, "COMMAND").value_parser(value_parser!(OsString)).help(
                "A command instead of SET and GET, quoted as in redis-cli, with the placeholders __key__ and __data__; may be repeated",
            ),
            option(RATIO, "N").value_parser(positive).help("How often the command before it is sent in a row [default: 1]"),
            option(PATTERN, "PATTERN").value_parser(Pattern::parse).help("The order of the keys of the command before it, as in --key-pattern [default: R]"),
        ])
    }

    fn augment_args_for_update(command: clap::Command) -> clap::Command {
        Self::augment_args(command)
    }
}

/// Splits a command at spaces outside of quotes, and resolves the escapes within them. The result is none if the quotes do not match.
/// Unlike an inline command of the server, the text can have any length and several lines.
fn split(line: &[u8]) -> Option<Vec<Vec<u8>>> {
    let (mut words, mut rest) = (Vec::new(), line.trim_ascii());
    while !rest.is_empty() {
        let is_plain = |byte: &&u8| !byte.is_ascii_whitespace() && !b"\"'".contains(byte);
        let (plain, behind) = rest.split_at(rest.iter().take_while(is_plain).count());
        let mut word = plain.to_vec();
        rest = match behind {
            [quote @ (b'"' | b'\''), inside @ ..] => quoted(*quote, inside, &mut word)?,
            _ => behind,
        };
        words.push(word);
        rest = rest.trim_ascii_start();
    }
    Some(words)
}

/// Appends the text up to the closing `quote` to `word`, and returns what follows it.
fn quoted<'a>(quote: u8, mut rest: &'a [u8], word: &mut Vec<u8>) -> Option<&'a [u8]> {
    let digit = |byte: &u8| char::from(*byte).to_digit(16).map(|digit| digit as u8);
    loop {
        let (byte, behind) = match (quote, rest) {
            (b'"', [b'\\', b'x', high, low, behind @ ..])
                if digit(high).and(digit(low)).is_some() =>
            {
                (digit(high)? * 16 + digit(low)?, behind)
            }
            (b'"', [b'\\', letter, behind @ ..]) => match letter {
                b'n' => (b'\n', behind),
                b'r' => (b'\r', behind),
                b't' => (b'\t', behind),
                b'a' => (7, behind),
                b'b' => (8, behind),
                _ => (*letter, behind),
            },
            (b'\'', [b'\\', b'\'', behind @ ..]) => (quote, behind),
            (_, [byte, behind @ ..]) if *byte == quote => {
                return behind
                    .first()
                    .is_none_or(u8::is_ascii_whitespace)
                    .then_some(behind);
            }
            (_, [byte, behind @ ..]) => (*byte, behind),
            (_, []) => return None,
        };
        word.push(byte);
        rest = behind;
    }
}

/// The values of `option`, each with its position in the command line.
fn placed<'a, T: Clone + Send + Sync + 'static>(
    matches: &'a ArgMatches,
    option: &str,
) -> Vec<(usize, &'a T)> {
    let places = matches.indices_of(option).into_iter().flatten();
    places
        .zip(matches.get_many(option).into_iter().flatten())
        .collect()
}

impl clap::FromArgMatches for Commands {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let wrong = |message: String| clap::Error::raw(ErrorKind::InvalidValue, message);
        let lines = placed::<OsString>(matches, COMMAND);
        let mut commands = Vec::new();
        for (number, (_, line)) in (1..).zip(&lines) {
            let words = split(line.as_encoded_bytes());
            let words = words.filter(|words| !words.is_empty()).ok_or_else(|| {
                wrong(format!("--command number {number} is empty, or its quotes do not match; write one such as --command \"GET __key__\""))
            })?;
            commands.push(Given {
                words,
                times: 1,
                pattern: Pattern::Random,
            });
        }
        let before = |place: usize, option: &str| {
            let index = lines.iter().rposition(|(at, _)| *at < place);
            index.ok_or_else(|| {
                wrong(format!(
                    "--{option} applies to the --command before it; write that first"
                ))
            })
        };
        for (place, times) in placed(matches, RATIO) {
            commands[before(place, RATIO)?].times = *times;
        }
        for (place, pattern) in placed(matches, PATTERN) {
            commands[before(place, PATTERN)?].pattern = *pattern;
        }
        Ok(Self(commands))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}
