//! Finds the keys among the arguments of a command, by the key specifications that servers report in their replies to COMMAND.

use crate::plan::{Argument, ArgumentPart};

/// The positions of keys among the arguments of a command: a key specification of COMMAND INFO.
#[derive(Debug, PartialEq, Eq)]
struct KeySpec {
    start: Start,
    find: Find,
    /// Whether the command can have further keys that this key specification does not describe.
    is_incomplete: bool,
}

/// The argument at which the search for keys starts.
#[derive(Debug, PartialEq, Eq)]
enum Start {
    /// The search for keys starts at the argument with this index.
    Index(usize),
    /// The search for keys starts after this word, such as `STREAMS`. The number is the index of the argument from
    /// which the word is looked for. If the number is negative, the word is looked for backwards from the end.
    Keyword(&'static str, isize),
}

/// Which arguments of a command are keys, beginning at the start of the search.
#[derive(Debug, PartialEq, Eq)]
enum Find {
    /// Every `step`-th argument up to the one at `last` is a key. `last` is counted from the first key or, if it is
    /// negative, from the end. If `limit` is above 1, only the first 1/`limit` of the arguments are searched.
    Range {
        last: isize,
        step: usize,
        limit: usize,
    },
    /// The argument `number` contains the number of keys, and the argument `first` is the first key. Both are counted
    /// from the argument at which the search for keys starts.
    Counted {
        number: usize,
        first: usize,
        step: usize,
    },
}

/// The part of an argument that is known before the request is sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KnownArgument<'a> {
    /// The argument is this constant text.
    Text(&'a str),
    /// The argument is the unchanged name of a key of the workload.
    Key,
    /// The text of the argument is unknown, as for `user:{key}`.
    Other,
}

/// The error if it is unknown which arguments of a command are keys.
#[derive(Debug, PartialEq, Eq)]
pub struct UnknownKeys;

/// Where the first key of a command is, which decides the node of a cluster that gets the command.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum FirstKey {
    /// The command has no key.
    #[default]
    None,
    /// The argument with this index. The name of the command has the index 0.
    At(usize),
    /// The argument after this word, which has at least this index.
    After(&'static str, usize),
}

impl FirstKey {
    /// The first key according to the key specifications `specs`.
    pub(crate) fn of(specs: &'static str) -> Self {
        let Some(spec) = specs.split(' ').next().and_then(KeySpec::parse) else {
            return Self::None;
        };
        match (spec.start, spec.find) {
            (Start::Index(index), Find::Range { .. }) => Self::At(index),
            (Start::Index(index), Find::Counted { first, .. }) => Self::At(index + first),
            (Start::Keyword(word, from), _) => Self::After(word, from.try_into().unwrap_or(1)),
        }
    }
}

/// The indices of the keys in `arguments` according to the key specifications `specs`, which are separated by spaces.
pub(crate) fn indices(
    specs: &'static str,
    arguments: &[KnownArgument<'_>],
) -> Result<Vec<usize>, UnknownKeys> {
    let mut indices = Vec::new();
    for text in specs.split(' ').filter(|text| !text.is_empty()) {
        if text == "?" {
            // The options of SORT and SORT_RO contain keys that no key specification describes.
            indices.extend(keys_in_sort_options(arguments));
            continue;
        }
        let spec = KeySpec::parse(text).ok_or(UnknownKeys)?;
        if spec.is_incomplete {
            return Err(UnknownKeys);
        }
        spec.indices(arguments, &mut indices)?;
    }
    indices.sort_unstable();
    indices.dedup();
    Ok(indices)
}

impl KeySpec {
    /// Parses a key specification: `START`, `START:LAST:STEP:LIMIT` or `START#NUMBER:FIRST:STEP`. `START` is an index
    /// or `WORD@FROM`. A final `+` means that the command can have other keys too.
    fn parse(text: &'static str) -> Option<Self> {
        let (text, is_incomplete) = match text.strip_suffix('+') {
            Some(text) => (text, true),
            None => (text, false),
        };
        let (start, find) = match text.find([':', '#']) {
            Some(end) => text.split_at(end),
            None => (text, ":0:1:0"),
        };
        let start = match start.split_once('@') {
            Some((word, from)) => Start::Keyword(word, from.parse().ok()?),
            None => Start::Index(start.parse().ok()?),
        };
        let mut numbers = find.get(1..)?.split(':');
        let mut number = || numbers.next()?.parse::<isize>().ok();
        let (one, two, three) = (number()?, number()?, number()?);
        let find = if find.starts_with('#') {
            Find::Counted {
                number: usize::try_from(one).ok()?,
                first: usize::try_from(two).ok()?,
                step: usize::try_from(three).ok()?,
            }
        } else {
            Find::Range {
                last: one,
                step: usize::try_from(two).ok()?,
                limit: usize::try_from(three).ok()?,
            }
        };
        Some(Self {
            start,
            find,
            is_incomplete,
        })
    }

    fn indices(
        &self,
        arguments: &[KnownArgument<'_>],
        indices: &mut Vec<usize>,
    ) -> Result<(), UnknownKeys> {
        let Some(start) = self.start.place(arguments) else {
            return Ok(());
        };
        let count = arguments.len();
        let (first, end, step) = match self.find {
            Find::Range { last, step, limit } => {
                let last = match (usize::try_from(last), limit) {
                    (Ok(last), _) => start + last,
                    (Err(_), 0 | 1) => count.saturating_sub(last.unsigned_abs()),
                    (Err(_), limit) => {
                        let behind = count.saturating_sub(start) / limit;
                        (start + behind).saturating_sub(last.unsigned_abs())
                    }
                };
                (start, last + 1, step)
            }
            Find::Counted {
                number,
                first,
                step,
            } => {
                let Some(KnownArgument::Text(keys)) = arguments.get(start + number) else {
                    return Err(UnknownKeys);
                };
                let keys: usize = keys.parse().map_err(|_| UnknownKeys)?;
                let first = start + first;
                let end = keys.saturating_mul(step).saturating_add(first);
                (first, end, step)
            }
        };
        indices.extend((first..end.min(count)).step_by(step.max(1)));
        Ok(())
    }
}

impl Start {
    fn place(&self, arguments: &[KnownArgument<'_>]) -> Option<usize> {
        let (word, from) = match self {
            Self::Index(index) => return Some(*index),
            Self::Keyword(word, from) => (word, *from),
        };
        let is_it = |place: &usize| matches!(arguments.get(*place), Some(KnownArgument::Text(text)) if text.eq_ignore_ascii_case(word));
        let found = match usize::try_from(from) {
            Ok(from) => (from..arguments.len()).find(is_it),
            Err(_) => {
                let last = arguments.len().checked_sub(from.unsigned_abs())?;
                (1..=last).rev().find(is_it)
            }
        };
        found.map(|place| place + 1)
    }
}

/// The indices of the keys in the options of SORT: the patterns after BY and GET, and the key after STORE.
fn keys_in_sort_options(arguments: &[KnownArgument<'_>]) -> Vec<usize> {
    let (mut indices, mut at) = (Vec::new(), 2);
    while let Some(argument) = arguments.get(at) {
        let is = |word: &str| matches!(argument, KnownArgument::Text(text) if text.eq_ignore_ascii_case(word));
        // A pattern without an asterisk, as in `BY nosort` and `GET #`, is not a key.
        let names_keys = |argument: &KnownArgument<'_>| !matches!(argument, KnownArgument::Text(text) if !text.contains('*'));
        let next = arguments.get(at + 1);
        if is("STORE") || (is("BY") || is("GET")) && next.is_some_and(names_keys) {
            indices.push(at + 1);
        }
        at += if is("LIMIT") {
            3
        } else if is("BY") || is("GET") || is("STORE") {
            2
        } else {
            1
        };
    }
    indices.retain(|place| *place < arguments.len());
    indices
}

/// The arguments of a command template, each with the index of its word in `words`.
pub fn arguments(words: &[Argument]) -> Vec<(usize, KnownArgument<'_>)> {
    let mut list = Vec::new();
    for (place, word) in words.iter().enumerate() {
        match word {
            Argument::One(parts) => list.push((
                place,
                match parts.as_slice() {
                    [ArgumentPart::Key] => KnownArgument::Key,
                    [ArgumentPart::Text(text)] => KnownArgument::Text(text),
                    _ => KnownArgument::Other,
                },
            )),
            Argument::Keys(count) => list.extend((0..*count).map(|_| (place, KnownArgument::Key))),
            Argument::Pairs(count) => {
                let pair = [(place, KnownArgument::Key), (place, KnownArgument::Other)];
                list.extend((0..*count).flat_map(|_| pair));
            }
            Argument::Fields(count) => {
                list.extend((0..2 * *count).map(|_| (place, KnownArgument::Other)));
            }
        }
    }
    list
}

/// The arguments of a command template.
pub fn known_arguments(words: &[Argument]) -> Vec<KnownArgument<'_>> {
    arguments(words).into_iter().map(|(_, word)| word).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command_table::Command;

    /// The indices of the keys in a command whose arguments are separated by spaces.
    fn indices(line: &str) -> Result<Vec<usize>, UnknownKeys> {
        let words: Vec<_> = line.split(' ').map(KnownArgument::Text).collect();
        Command::find(&words).ok_or(UnknownKeys)?.keys(&words)
    }

    #[test]
    fn keys_are_where_command_getkeys_of_redis_finds_them() {
        for (line, expected) in [
            ("GET a", &[1][..]),
            ("ping", &[]),
            ("MSET a 1 b 2", &[1, 3]),
            ("BLPOP a b 0", &[1, 2]),
            ("RENAME a b", &[1, 2]),
            ("LCS a b LEN", &[1, 2]),
            ("BITOP AND d a b", &[2, 3, 4]),
            ("OBJECT FREQ a", &[2]),
            ("XREAD COUNT 2 STREAMS a b 0 0", &[4, 5]),
            ("xreadgroup GROUP g c streams a >", &[5]),
            ("ZUNIONSTORE d 2 a b WEIGHTS 1 2", &[1, 3, 4]),
            ("LMPOP 2 a b LEFT", &[2, 3]),
            ("EVAL script 1 a b", &[3]),
            ("GEORADIUS a 1 2 3 km STORE b", &[1, 7]),
            ("GEORADIUS a 1 2 3 km", &[1]),
            (
                "SORT a BY w_* LIMIT 0 1 GET # GET o_* STORE b",
                &[1, 3, 10, 12],
            ),
            ("SORT a BY nosort", &[1]),
            ("CONFIG", &[]),
        ] {
            assert_eq!(indices(line), Ok(expected.to_vec()), "{line}");
        }
        for line in [
            "MIGRATE h 1 a 0 5",
            "EVAL script x a",
            "CONFIG x",
            "nonsense a",
        ] {
            let found = indices(line);
            assert!(found.is_err(), "{line}: {found:?}");
        }
    }

    #[test]
    fn every_key_specification_can_be_read() {
        for command in Command::all() {
            for text in command
                .keys
                .split(' ')
                .filter(|text| !matches!(*text, "" | "?"))
            {
                assert!(KeySpec::parse(text).is_some(), "{}: {text}", command.name);
            }
        }
    }
}
