//! The tests of redis-benchmark and valkey-benchmark, and the commands that users give instead.

use std::ffi::OsString;
use std::io::Read as _;

use super::Arguments;
use crate::command_line::one_line::template::{Command, Piece, pieces};
use cachebench_model::limits;
use cachebench_support::input::BadInput;

/// The placeholders of valkey-benchmark for numbers that a request can repeat.
const NAMED: [&str; 9] = [
    "__rand_1st__",
    "__rand_2nd__",
    "__rand_3rd__",
    "__rand_4th__",
    "__rand_5th__",
    "__rand_6th__",
    "__rand_7th__",
    "__rand_8th__",
    "__rand_9th__",
];

/// The names that select a test with `-t`, its title, and its command. `@` is where a cluster gets a hash tag. The first name is also
/// that of the phase.
#[rustfmt::skip]
const TESTS: [(&str, &str, &str); 24] = [
    ("ping_inline ping", "PING_INLINE", "PING"),
    ("ping_mbulk ping", "PING_MBULK", "PING"),
    ("set", "SET", "SET key@:__rand_int__ __data__"),
    ("get", "GET", "GET key@:__rand_int__"),
    ("incr", "INCR", "INCR counter@:__rand_int__"),
    ("lpush", "LPUSH", "LPUSH mylist@ __data__"),
    ("rpush", "RPUSH", "RPUSH mylist@ __data__"),
    ("lpop", "LPOP", "LPOP mylist@"),
    ("rpop", "RPOP", "RPOP mylist@"),
    ("sadd", "SADD", "SADD myset@ element:__rand_int__"),
    ("hset", "HSET", "HSET myhash@ element:__rand_int__ __data__"),
    ("spop", "SPOP", "SPOP myset@"),
    ("zadd", "ZADD", "ZADD myzset@ SCORE element:__rand_int__"),
    ("zpopmin", "ZPOPMIN", "ZPOPMIN myzset@"),
    ("fill_list lrange lrange_100 lrange_300 lrange_500 lrange_600", "LPUSH (needed to benchmark LRANGE)", "LPUSH mylist@ __data__"),
    ("lrange_100 lrange", "LRANGE_100 (first 100 elements)", "LRANGE mylist@ 0 99"),
    ("lrange_300 lrange", "LRANGE_300 (first 300 elements)", "LRANGE mylist@ 0 299"),
    ("lrange_500 lrange", "LRANGE_500 (first 500 elements)", "LRANGE mylist@ 0 499"),
    ("lrange_600 lrange", "LRANGE_600 (first 600 elements)", "LRANGE mylist@ 0 599"),
    ("mset", "MSET (10 keys)", "MSET"),
    ("mget", "MGET (10 keys)", "MGET"),
    ("xadd", "XADD", "XADD mystream@ * myfield __data__"),
    ("function_load", "FUNCTION LOAD", ""),
    ("fcall", "FCALL", "FCALL foo1"),
];
/// The tests that only valkey-benchmark has. They run only if `-t` names them.
const ON_REQUEST: [&str; 3] = ["mget", "function_load", "fcall"];

/// The tests that find nothing in an empty server, each with the test that writes their data, and how often that is sent for them.
const WRITERS: [(&str, &str, Preparation); 6] = [
    ("get", "set", Preparation::EachKey),
    ("mget", "set", Preparation::EachKey),
    ("lpop", "lpush", Preparation::EachRequest),
    ("rpop", "rpush", Preparation::EachRequest),
    ("spop", "sadd", Preparation::EachRequest),
    ("zpopmin", "zadd", Preparation::EachRequest),
];

/// How often a command is sent that prepares a test.
#[derive(Clone, Copy)]
pub(super) enum Preparation {
    Once,
    EachKey,
    EachRequest,
}

pub(super) enum Role {
    /// With the name of the test in the outputs of the other tools.
    Measured(String),
    Prepares(Preparation),
}

/// A test, which becomes a phase.
pub(super) struct Test {
    pub(super) name: String,
    pub(super) role: Role,
    /// The commands that are sent together.
    pub(super) commands: Vec<Command>,
}

pub(super) fn placeholders(arguments: &Arguments) -> Vec<(&'static str, Vec<Piece>)> {
    let mut all = vec![("__data__", vec![Piece::value()])];
    if arguments.keys.is_some() {
        all.push(("__rand_int__", vec![Piece::Number]));
        all.extend(NAMED.map(|name| (name, vec![Piece::Named(name)])));
    }
    if arguments.cluster {
        // With a tag that follows from the number of the key, a read finds what a write has stored.
        all.push((
            "{tag}",
            vec![Piece::text("{"), Piece::First, Piece::text("}")],
        ));
    }
    all
}

/// The tests that `-t` selects, in their fixed order.
pub(super) fn selected(arguments: &Arguments) -> Result<Vec<Test>, BadInput> {
    let asked = arguments.tests.as_ref().map(|list| list.to_lowercase());
    let asked: Option<Vec<&str>> = asked
        .as_ref()
        .map(|list| list.split(',').filter(|name| !name.is_empty()).collect());
    let is_known = |name: &str| {
        TESTS
            .iter()
            .any(|(names, ..)| names.split(' ').any(|one| one == name))
    };
    let names = asked.as_deref().unwrap_or(&["set"]);
    if let Some(unknown) = names
        .iter()
        .find(|name| !is_known(name))
        .or(names.is_empty().then_some(&""))
    {
        let known = TESTS
            .iter()
            .filter_map(|(names, ..)| names.split(' ').next());
        let known: Vec<&str> = known.filter(|name| *name != "fill_list").collect();
        return Err(BadInput(format!(
            "-t has no test `{unknown}`; choose from ping, lrange, {}, or write a command after the options",
            known.join(", ")
        )));
    }
    let mut tests = Vec::new();
    for (names, title, line) in TESTS {
        let name = names.split(' ').next().unwrap_or_default();
        let is_selected = match &asked {
            Some(asked) => names.split(' ').any(|name| asked.contains(&name)),
            None => !ON_REQUEST.contains(&name),
        };
        if !is_selected {
            continue;
        }
        if name == "fcall" {
            tests.push(Test {
                name: "load_function".to_owned(),
                role: Role::Prepares(Preparation::Once),
                commands: vec![function_load(1, "keys[0]")],
            });
        }
        tests.extend(writes_for(name, &tests, arguments));
        tests.push(Test {
            name: name.to_owned(),
            role: Role::Measured(title.to_owned()),
            commands: vec![command(name, line, arguments)],
        });
    }
    Ok(tests)
}

/// The writes that the test `reader` needs, unless they are among the `earlier` tests. Without a prefix, it reads the keys that the
/// server has, which must not be overwritten.
fn writes_for(reader: &str, earlier: &[Test], arguments: &Arguments) -> Option<Test> {
    let (_, writer, preparation) = WRITERS.iter().find(|(name, ..)| *name == reader)?;
    let name = format!("{writer}_first");
    let is_written = earlier
        .iter()
        .any(|test| test.name == *writer || test.name == name);
    if is_written || arguments.own.no_prefix {
        return None;
    }
    let (.., line) = TESTS.iter().find(|(names, ..)| names == writer)?;
    Some(Test {
        name,
        role: Role::Prepares(*preparation),
        commands: vec![command(writer, line, arguments)],
    })
}

fn command(name: &str, line: &str, arguments: &Arguments) -> Command {
    let further = match name {
        "function_load" => return function_load(arguments.num_functions, "0"),
        "mset" => " key@:__rand_int__ __data__".repeat(10),
        "mget" => " key@:__rand_int__".repeat(10),
        "fcall" => {
            let count = arguments.num_keys_in_fcall;
            let keys: String = (1..=count).map(|key| format!(" key{key}@")).collect();
            format!(" {count}{keys}")
        }
        _ => String::new(),
    };
    let line = format!("{line}{further}")
        .replace('@', if arguments.cluster { ":{tag}" } else { "" })
        .replace("SCORE", arguments.keys.map_or("0", |_| "__rand_int__"));
    Command::of_line(&line, &placeholders(arguments))
}

/// The command that loads a library of `count` functions, which return `result`.
fn function_load(count: u16, result: &str) -> Command {
    let function = |number| {
        format!("redis.register_function('foo{number}', function(keys) return {result} end)\n")
    };
    let functions: String = (1..=count).map(function).collect();
    let library = format!("#!lua name=benchlib\n{functions}");
    let words = ["FUNCTION", "LOAD", "REPLACE", &library];
    Command(words.map(|word| vec![Piece::text(word)]).into())
}

/// The test for the command after the options. `;` separates several commands, and a number before one repeats it.
pub(super) fn given(arguments: &Arguments) -> Result<Test, BadInput> {
    let placeholders = placeholders(arguments);
    let text = |word: &OsString| word.to_string_lossy().into_owned();
    let mut commands = Vec::new();
    for words in arguments
        .command
        .split(|word| word == ";")
        .filter(|words| !words.is_empty())
    {
        let (times, words) = match words {
            [first, rest @ ..] if !rest.is_empty() => text(first)
                .parse()
                .map_or((1, words), |times| (times, rest)),
            _ => (1, words),
        };
        let words = words
            .iter()
            .map(|word| pieces(word.as_encoded_bytes(), &placeholders));
        // The check of the workload reports a sequence that is too long.
        let times = usize::min(times, limits::OPERATIONS + 1);
        commands.extend(std::iter::repeat_n(Command(words.collect()), times));
    }
    let Some(last) = commands.last_mut() else {
        return Err(BadInput("the command is missing; write one such as SET key:__rand_int__ __data__ after the options".to_owned()));
    };
    if arguments.last_from_stdin {
        last.0.push(pieces(&stdin()?, &placeholders));
    }
    Ok(Test {
        name: match commands.as_slice() {
            [only] => only.label(),
            _ => "sequence".to_owned(),
        },
        role: Role::Measured(
            cachebench_support::mask::arguments(
                &arguments.command.iter().map(text).collect::<Vec<_>>(),
            )
            .join(" "),
        ),
        commands,
    })
}

fn stdin() -> Result<Vec<u8>, BadInput> {
    // A byte takes up to four characters in a workload.
    let most = limits::FILE_BYTES / 5;
    let mut bytes = Vec::new();
    let read = std::io::stdin()
        .take(most as u64 + 1)
        .read_to_end(&mut bytes);
    match read {
        Ok(length) if length <= most => Ok(bytes),
        Ok(_) => Err(BadInput(format!(
            "-x reads at most {most} bytes; for a larger value, write __data__ and -d SIZE, or values: {{ file: FILE, split: none }} in \
             the workload of --print-workload"
        ))),
        Err(error) => Err(BadInput(format!(
            "-x cannot read stdin: {error}; give it a file, as in -x SET key < value.bin"
        ))),
    }
}
