//! The requests that each connection of memtier_benchmark sends again and again.

use super::Arguments;
use super::commands::Given;
use super::numbers::Pattern;
use crate::command_line::one_line::at_most;
use crate::command_line::one_line::template::{Command, Piece, pieces};
use cachebench_model::limits;
use cachebench_support::input::BadInput;

/// A kind of request, which becomes an operation.
#[derive(Debug, Clone)]
pub(super) struct Request {
    pub(super) name: String,
    /// The commands that are sent together.
    pub(super) send: Vec<Command>,
    /// The commands that follow, each after the reply to the one before.
    pub(super) then: Vec<Command>,
    /// The index of the request's pattern in [`Round::patterns`]. Requests with the same index continue one sequence of keys.
    pub(super) keys: usize,
}

/// What a connection sends before it begins again.
#[derive(Debug, Default)]
pub(super) struct Round {
    pub(super) requests: Vec<Request>,
    /// The index of a request, and how often it is sent in a row.
    pub(super) steps: Vec<(usize, u64)>,
    pub(super) patterns: Vec<Pattern>,
    /// The number of keys that the workload needs for it.
    pub(super) key_count: u64,
}

impl Request {
    fn of(name: &str, command: Command, keys: usize) -> Self {
        Self {
            name: name.to_owned(),
            send: vec![command],
            then: Vec::new(),
            keys,
        }
    }

    /// The number of commands, each of which memtier_benchmark counts as a request.
    pub(super) fn length(&self) -> u64 {
        (self.send.len() + self.then.len()) as u64
    }
}

impl Round {
    pub(super) fn of(arguments: &Arguments) -> Result<Self, BadInput> {
        let given = arguments.commands.0.as_slice();
        let mut round = match given {
            _ if arguments.requests.scan_incremental_iteration => scan(given, arguments)?,
            [] => sets_and_gets(arguments)?,
            _ => commands(given, arguments)?,
        };
        let is_sequence = round
            .requests
            .iter()
            .all(|request| round.patterns[request.keys].is_in_order());
        let most = if is_sequence {
            limits::KEYS_IN_SEQUENCE
        } else {
            limits::KEYS
        };
        round.key_count = arguments.keys.range().end;
        if round.key_count > most {
            round.replace_key_numbers(arguments)?;
            round.key_count = 1;
        }
        Ok(round)
    }

    pub(super) fn commands(&self) -> impl Iterator<Item = &Command> {
        self.requests
            .iter()
            .flat_map(|request| request.send.iter().chain(&request.then))
    }

    /// Appends a step, and its request unless one with that name is known.
    fn push(&mut self, request: &Request, times: u64) {
        if times == 0 {
            return;
        }
        let known = self
            .requests
            .iter()
            .position(|one| one.name == request.name);
        let index = known.unwrap_or_else(|| {
            self.requests.push(request.clone());
            self.requests.len() - 1
        });
        self.steps.push((index, times));
    }

    /// The number of requests that begin within the first `commands` commands of a connection.
    pub(super) fn requests_in(&self, commands: u64) -> u64 {
        let steps = || {
            self.steps
                .iter()
                .map(|(index, times)| (self.requests[*index].length(), *times))
        };
        let in_round = steps()
            .map(|(length, times)| length.saturating_mul(times))
            .fold(0, u64::saturating_add)
            .max(1);
        let whole = steps().map(|(_, times)| times).fold(0, u64::saturating_add);
        let (mut requests, mut left) = (commands / in_round * whole, commands % in_round);
        for (length, times) in steps() {
            let begun = left.div_ceil(length).min(times);
            requests += begun;
            left = left.saturating_sub(begun * length);
        }
        requests
    }

    /// Replaces the numbers of keys by random numbers, whose range can be larger than a key space.
    fn replace_key_numbers(&mut self, arguments: &Arguments) -> Result<(), BadInput> {
        if self
            .requests
            .iter()
            .any(|request| self.patterns[request.keys] != Pattern::Random)
        {
            return Err(BadInput(format!(
                "with a --key-maximum of {} or more, all key patterns must be R, or else S or P with fewer than {} keys; lower it",
                limits::KEYS,
                limits::KEYS_IN_SEQUENCE
            )));
        }
        let commands = self
            .requests
            .iter_mut()
            .flat_map(|one| one.send.iter_mut().chain(&mut one.then));
        for piece in commands.flat_map(|command| &mut command.0).flatten() {
            if matches!(piece, Piece::Number | Piece::Named(_)) {
                *piece = Piece::Placeholder(number((
                    arguments.keys.key_minimum,
                    arguments.keys.key_maximum,
                )));
            }
        }
        Ok(())
    }
}

/// The text for a random number from `first` to `last` in a command template.
fn number((first, last): (u64, u64)) -> String {
    match first == last {
        true => first.to_string(),
        false => format!("{{number:{first}..{}}}", last.saturating_add(1)),
    }
}

fn key(arguments: &Arguments) -> (&'static str, Vec<Piece>) {
    (
        "__key__",
        vec![Piece::text(&arguments.keys.key_prefix), Piece::Number],
    )
}

fn sets_and_gets(arguments: &Arguments) -> Result<Round, BadInput> {
    let options = &arguments.requests;
    let placeholder = |text: String| vec![Piece::Placeholder(text)];
    let placeholders = [
        key(arguments),
        ("__data__", vec![Piece::value()]),
        ("SECONDS", placeholder("{ttl_s}".to_owned())),
        ("REPLICAS", placeholder(number(options.num_slaves))),
        ("TIMEOUT", placeholder(number(options.wait_timeout))),
    ];
    let command = |line: &str| Command::of_line(line, &placeholders);
    let (set, get) = match (arguments.values.data_offset, arguments.expiry()) {
        (0, None) => ("SET __key__ __data__".to_owned(), "GET __key__".to_owned()),
        (0, Some(_)) => (
            "SETEX __key__ SECONDS __data__".to_owned(),
            "GET __key__".to_owned(),
        ),
        (offset, _) => (
            format!("SETRANGE __key__ {offset} __data__"),
            format!("GETRANGE __key__ {offset} -1"),
        ),
    };
    let set = Request::of("set", command(&set), 0);
    let set_and_wait = Request {
        name: "set_before_wait".to_owned(),
        then: vec![command("WAIT REPLICAS TIMEOUT")],
        ..set.clone()
    };
    let gets = options.ratio.1;
    let mget = |name: &str, keys: u64| {
        Request::of(
            name,
            command(&format!("MGET{}", " __key__".repeat(keys as usize))),
            1,
        )
    };
    let reads = match options.multi_key_get.map(|keys| keys.min(gets).max(1)) {
        None => vec![(Request::of("get", command(&get), 1), gets)],
        Some(keys) => {
            at_most(
                keys,
                limits::KEYS_PER_REQUEST,
                "keys in a request",
                "--multi-key-get",
            )?;
            vec![
                (mget("mget", keys), gets / keys),
                (mget("last_mget", gets % keys), (gets % keys).min(1)),
            ]
        }
    };
    with_waits((&set, &set_and_wait), &reads, arguments)
}

/// Repeats the SETs of the ratio and the `reads` until the WAITs repeat too.
fn with_waits(
    (set, set_and_wait): (&Request, &Request),
    reads: &[(Request, u64)],
    arguments: &Arguments,
) -> Result<Round, BadInput> {
    let options = &arguments.requests;
    // memtier_benchmark sends WAIT when the whole number of SETs per WAIT is above that of the ratio.
    let sets_per_wait = options
        .wait_ratio
        .filter(|(_, waits)| *waits > 0)
        .map(|(sets, waits)| sets / waits + 1);
    let (set_pattern, get_pattern) = arguments.keys.key_pattern;
    let mut round = Round {
        patterns: vec![set_pattern, get_pattern],
        ..Round::default()
    };
    let mut until_wait = 0;
    loop {
        let mut left = options.ratio.0;
        while left > 0 {
            at_most(
                round.steps.len() as u64,
                limits::STEPS as u64,
                "steps until the requests repeat",
                "--wait-ratio or --ratio",
            )?;
            let (request, times) = match sets_per_wait {
                Some(distance) if until_wait == 0 => {
                    until_wait = distance;
                    (set_and_wait, 1)
                }
                Some(_) => (set, left.min(until_wait)),
                None => (set, left),
            };
            round.push(request, times);
            left -= times;
            until_wait = until_wait.saturating_sub(times);
        }
        reads
            .iter()
            .for_each(|(request, times)| round.push(request, *times));
        if until_wait == 0 {
            return Ok(round);
        }
    }
}

/// Translates the placeholders of a command. Only the first `__key__` of an argument is one.
fn translated(given: &Given, arguments: &Arguments) -> Result<Command, BadInput> {
    let (name, meant) = key(arguments);
    let word = |word: &Vec<u8>| match memchr::memmem::find(word, name.as_bytes()) {
        Some(at) => {
            let (head, tail) = word.split_at(at + name.len());
            let mut all = pieces(head, &[(name, meant.clone())]);
            all.extend(pieces(tail, &[]));
            Ok(all)
        }
        None if word == b"__data__" => Ok(vec![Piece::value()]),
        None if memchr::memmem::find(word, b"__data__").is_some() => Err(BadInput(
            "__data__ must be an argument of its own in --command; put spaces around it".to_owned(),
        )),
        None => Ok(pieces(word, &[])),
    };
    given
        .words
        .iter()
        .map(word)
        .collect::<Result<_, _>>()
        .map(Command)
}

fn commands(given: &[Given], arguments: &Arguments) -> Result<Round, BadInput> {
    at_most(
        given.len() as u64,
        limits::OPERATIONS as u64,
        "commands",
        "the number of --command",
    )?;
    let commands = given.iter().map(|one| translated(one, arguments));
    let commands: Vec<Command> = commands.collect::<Result<_, _>>()?;
    let is_pinned = arguments.requests.transaction && length(given) <= limits::OPERATIONS as u64;
    if is_pinned
        || commands
            .iter()
            .any(|command| ["multi", "watch"].contains(&command.name().as_str()))
    {
        return transaction(given, commands, arguments);
    }
    let mut round = Round::default();
    for (index, (given, command)) in given.iter().zip(commands).enumerate() {
        let label = command.label();
        let is_taken = round.requests.iter().any(|one| one.name == label);
        let name = if is_taken {
            format!("{label}-{}", index + 1)
        } else {
            label
        };
        round.patterns.push(given.pattern);
        round.push(&Request::of(&name, command, index), given.times);
    }
    Ok(round)
}

/// The number of commands in a round.
fn length(given: &[Given]) -> u64 {
    given
        .iter()
        .map(|command| command.times)
        .fold(0, u64::saturating_add)
}

/// All commands as one request, so that they stay on one connection.
fn transaction(
    given: &[Given],
    commands: Vec<Command>,
    arguments: &Arguments,
) -> Result<Round, BadInput> {
    let with_keys = given
        .iter()
        .zip(&commands)
        .filter(|(_, command)| command.has_numbers());
    let mut patterns = with_keys.map(|(given, _)| given.pattern);
    let pattern = patterns.next().unwrap_or(Pattern::Random);
    let has_one_key = arguments.requests.transaction;
    if !has_one_key && patterns.any(|other| other != pattern) {
        return Err(BadInput("the commands of a transaction share one key pattern; give all of them the same --command-key-pattern".to_owned()));
    }
    at_most(
        length(given),
        limits::OPERATIONS as u64,
        "commands in a transaction",
        "--command-ratio",
    )?;
    let mut send = Vec::new();
    for (given, mut command) in given.iter().zip(commands) {
        // In a sequence, each command counts on its own, so all of them begin with the same key too.
        let first = command
            .0
            .iter_mut()
            .flatten()
            .find(|piece| **piece == Piece::Number);
        if let Some(first) = first
            && (has_one_key || pattern.is_in_order())
        {
            *first = Piece::Named("__key__");
        }
        send.extend(std::iter::repeat_n(command, given.times as usize));
    }
    let then = match arguments.own.pipeline(arguments.load.pipeline) {
        1 => send.split_off(1),
        _ => Vec::new(),
    };
    let mut round = Round {
        patterns: vec![pattern],
        ..Round::default()
    };
    round.push(
        &Request {
            name: "transaction".to_owned(),
            send,
            then,
            keys: 0,
        },
        1,
    );
    Ok(round)
}

fn scan(given: &[Given], arguments: &Arguments) -> Result<Round, BadInput> {
    let mut round = commands(given, arguments)?;
    let cursor = match round.requests.as_mut_slice() {
        [only] => only
            .send
            .first_mut()
            .filter(|command| command.name() == "scan")
            .and_then(|command| command.0.get_mut(1)),
        _ => None,
    };
    let message =
        "--scan-incremental-iteration needs SCAN as the only command; write --command \"SCAN 0\"";
    *cursor.ok_or_else(|| BadInput(message.to_owned()))? =
        vec![Piece::Placeholder("{cursor}".to_owned())];
    Ok(round)
}
