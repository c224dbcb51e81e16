//! Finds the keys among the arguments of a command.

use crate::resp::Arguments;
use crate::text::{integer, is};

/// The positions of a command's keys, for commands whose key positions do not depend on other arguments.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Keys {
    /// The position of the first key, or 0 without keys. The command's name has position 0.
    pub first: i16,
    /// The position of the last key. A negative value counts from the end, and -1 is the last argument.
    pub last: i16,
    /// The distance between two keys: 2 for MSET, whose keys alternate with values.
    pub step: i16,
}

impl Keys {
    /// The key positions of a command without keys.
    pub const NONE: Self = Self {
        first: 0,
        last: 0,
        step: 0,
    };
    /// The key positions of a command whose only key is its first argument.
    pub const ONE: Self = Self {
        first: 1,
        last: 1,
        step: 1,
    };

    /// Parses the positions of keys from a text such as `1 -1 2`, which contains `first`, `last` and `step`.
    pub(super) fn read(text: &str) -> Option<Self> {
        let mut numbers = text.split(' ').map(|number| number.parse().ok());
        Some(Self {
            first: numbers.next()??,
            last: numbers.next()??,
            step: numbers.next()??,
        })
    }

    /// The positions of the keys in a call that has `arguments` words, including the command's name.
    pub fn positions(self, arguments: usize) -> impl Iterator<Item = usize> + use<> {
        let first = usize::try_from(self.first).unwrap_or(0);
        let step = usize::try_from(self.step).unwrap_or(0).max(1);
        let last = match usize::try_from(self.last) {
            Ok(last) => last,
            Err(_) => arguments.saturating_sub(usize::from(self.last.unsigned_abs())),
        };
        let past = if first == 0 {
            0
        } else {
            (last + 1).min(arguments)
        };
        (first..past).step_by(step)
    }
}

/// A function that finds the keys of a command whose key positions depend on the arguments, and appends their positions.
pub(crate) type FindKeys = fn(&Arguments<'_>, &mut Vec<usize>);

/// The function that finds the keys of `command`, if the command has the flag `movablekeys`.
pub(super) fn finder(command: &str) -> Option<FindKeys> {
    Some(match command {
        "lmpop" | "sintercard" | "zdiff" | "zinter" | "zintercard" | "zmpop" | "zunion" => {
            |arguments, positions| counted(arguments, 1, positions)
        }
        "blmpop" | "bzmpop" => |arguments, positions| counted(arguments, 2, positions),
        "zdiffstore" | "zinterstore" | "zunionstore" => |arguments, positions| {
            positions.push(1);
            counted(arguments, 2, positions);
        },
        "eval" | "eval_ro" | "evalsha" | "evalsha_ro" | "fcall" | "fcall_ro" => {
            |arguments, positions| {
                if arguments.len() > 2 {
                    counted(arguments, 2, positions);
                }
            }
        }
        "georadius" | "georadiusbymember" => of_radius,
        "migrate" => of_migrate,
        "msetex" => of_pairs,
        "sort" => of_sort,
        "sort_ro" => |_, positions| positions.push(1),
        "xread" | "xreadgroup" => of_streams,
        _ => return None,
    })
}

/// Finds the keys of commands such as ZUNION, in which an argument with the number of keys comes before the keys.
fn counted(arguments: &Arguments<'_>, at: usize, positions: &mut Vec<usize>) {
    let count =
        integer::parse_unsigned(&arguments[at]).and_then(|count| usize::try_from(count).ok());
    let count = count
        .filter(|&count| count <= arguments.len().saturating_sub(at + 1))
        .unwrap_or(0);
    positions.extend(at + 1..at + 1 + count);
}

/// Finds the keys of MSETEX, which alternate with their values after the number of keys.
fn of_pairs(arguments: &Arguments<'_>, positions: &mut Vec<usize>) {
    let count = arguments.get(1).and_then(integer::parse_unsigned);
    let count = count.and_then(|count| usize::try_from(count).ok());
    let keys = (2..arguments.len()).step_by(2);
    positions.extend(keys.take(count.unwrap_or(0)));
}

/// Finds the keys of GEORADIUS: the first argument, and the key after STORE or STOREDIST.
fn of_radius(arguments: &Arguments<'_>, positions: &mut Vec<usize>) {
    positions.push(1);
    let (mut at, mut target) = (5, None);
    while at + 1 < arguments.len() {
        if is(&arguments[at], "store") || is(&arguments[at], "storedist") {
            at += 1;
            target = Some(at);
        }
        at += 1;
    }
    positions.extend(target);
}

/// Finds the keys of MIGRATE: the third argument or, if that is empty, all arguments after KEYS. A user name or password may also be
/// the word KEYS.
fn of_migrate(arguments: &Arguments<'_>, positions: &mut Vec<usize>) {
    if arguments.get(3).is_some_and(|key| !key.is_empty()) {
        return positions.push(3);
    }
    let mut at = 6;
    while let Some(word) = arguments.get(at) {
        at += match word {
            word if is(word, "keys") => return positions.extend(at + 1..arguments.len()),
            word if is(word, "auth") => 2,
            word if is(word, "auth2") => 3,
            _ => 1,
        };
    }
}

/// Finds the keys of SORT: the first argument, and the key after the last STORE.
fn of_sort(arguments: &Arguments<'_>, positions: &mut Vec<usize>) {
    positions.push(1);
    let mut at = 2;
    let mut target = None;
    while let Some(word) = arguments.get(at) {
        at += match word {
            word if is(word, "limit") => 3,
            word if is(word, "get") || is(word, "by") => 2,
            word if is(word, "store") && at + 1 < arguments.len() => {
                target = Some(at + 1);
                2
            }
            _ => 1,
        };
    }
    positions.extend(target);
}

/// Finds the keys of XREAD: the first half of the arguments after STREAMS.
fn of_streams(arguments: &Arguments<'_>, positions: &mut Vec<usize>) {
    let streams = arguments.iter().position(|word| is(word, "streams"));
    if let Some(at) = streams {
        let words = arguments.len() - at - 1;
        positions.extend(at + 1..at + 1 + words / 2);
    }
}
