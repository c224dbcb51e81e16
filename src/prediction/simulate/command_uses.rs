//! What the commands of a log do with their keys, whether the server had these keys before the log began or not.

use std::collections::{HashMap, HashSet};

use super::contents::Follower;
use crate::model::key_contents::Contents;
use crate::model::plan::RecordedTrace;
use crate::model::server_memory::{ServerMemory, ServerVersion};
use crate::prediction::execution::{EventKind, Executed, Execution};
use crate::prediction::sizing::touches::{Action, KeyUse};
use crate::requests::key_uses;
use crate::requests::key_uses::key_uses;
use crate::requests::trace::replayed::Replayed;
use crate::requests::trace::{Key, Outcome};
use crate::requests::traces;
use crate::requests::traffic::belady::Use;

/// What a log shows besides the uses of its keys.
#[derive(Debug, Default)]
pub(crate) struct LogFindings {
    /// For each class of keys, the type of the key that was changed last.
    pub(crate) types: HashMap<u8, &'static str>,
    pub(crate) contents: HashMap<u8, Contents>,
    /// What is missing in the log or was left out, as sentences.
    pub(crate) remarks: Vec<String>,
}

/// Calls `accept` for each key of the commands in the first `records` of a log. `patterns` is called once for each key.
pub(crate) fn for_each_command_use(
    (recorded, records): (&RecordedTrace, u64),
    server: ServerVersion,
    patterns: &dyn Fn(&[u8]) -> u8,
    accept: &mut dyn FnMut(KeyUse),
) -> Result<LogFindings, String> {
    let mut trace = traces::open(recorded)?;
    let mut execution = Execution::like(server);
    let mut reader = Reader {
        server: server.memory(),
        patterns,
        numbers: HashMap::new(),
        samplers: HashSet::new(),
        contents: Follower::default(),
        findings: LogFindings::default(),
    };
    for _ in 0..records {
        let Some((request, exchange)) = trace.next_exchange().map_err(|error| error.to_string())?
        else {
            break;
        };
        execution.accept(&request, &exchange, &mut |one| reader.add(one, accept));
    }
    execution.finish(&mut |one| reader.add(one, accept));
    reader.findings.contents = reader.contents.finish(execution.keys());
    let coverage = execution.coverage();
    let left_out = coverage
        .sentence()
        .filter(|_| coverage.left_out_share() > 0.0);
    reader
        .findings
        .remarks
        .extend(left_out.into_iter().chain(trace.gaps()));
    Ok(reader.findings)
}

struct Reader<'a> {
    server: ServerMemory,
    patterns: &'a dyn Fn(&[u8]) -> u8,
    /// The number and the pattern of each key, by its identity.
    numbers: HashMap<u64, (u32, u8)>,
    /// The connections that sample keys, as `cachebench capture` does.
    samplers: HashSet<u64>,
    contents: Follower,
    findings: LogFindings,
}

impl Reader<'_> {
    fn is_sampling(&mut self, command: &Replayed<'_>) -> bool {
        let connection = command.exchange.connection;
        match command.command.name.split('|').next() {
            Some("randomkey" | "object") => {
                self.samplers.insert(connection);
                true
            }
            Some("memory" | "pttl" | "type") => self.samplers.contains(&connection),
            _ => false,
        }
    }

    /// The execution knows only the keys that the log has written, so it gives the sizes, and the command itself says what is done.
    fn add(&mut self, executed: &Executed<'_>, accept: &mut dyn FnMut(KeyUse)) {
        self.contents.add(executed, self.patterns);
        let command = executed.command;
        let has_failed = command
            .exchange
            .reply
            .is_some_and(|reply| reply.outcome == Outcome::Error);
        if self.is_sampling(command) || has_failed {
            return;
        }
        let changes = executed.events.iter().filter_map(|event| match event.kind {
            EventKind::Changed(state) => Some((executed.keys.name(event.key), state)),
            _ => None,
        });
        let (mut changes, mut reads) = (changes.peekable(), 0);
        key_uses(&command.request(), &mut |one: key_uses::KeyUse<'_>| {
            let Key::Name(name) = one.key else { return };
            let next = self.numbers.len() as u32;
            let (key, pattern) = *self
                .numbers
                .entry(one.id)
                .or_insert_with(|| (next, (self.patterns)(name)));
            let mut bytes = 0;
            if let Some((_, state)) = changes.next_if(|(changed, _)| *changed == name) {
                bytes = state.bytes;
                self.findings.types.insert(pattern, state.type_name);
            }
            let action = match one.used {
                Some(Use::Read) => {
                    let (missed, value_bytes) = recorded_read(command, reads);
                    reads += 1;
                    let on_server = |value: u32| {
                        self.server
                            .key_bytes(name.len() as u64, u64::from(value), false)
                    };
                    bytes = value_bytes.map_or(bytes, on_server);
                    Action::Read { missed }
                }
                Some(Use::Write) if one.adds => Action::Add,
                Some(Use::Write) => Action::Write,
                Some(Use::Delete) => Action::Delete,
                None => Action::Expire,
            };
            let used = KeyUse {
                at_ms: command.at_ns / 1_000_000,
                key,
                pattern,
                action,
                ttl_s: one.ttl_ms.map(KeyUse::ttl_s),
                bytes: u32::try_from(bytes).unwrap_or(u32::MAX),
            };
            accept(used);
        });
    }
}

/// Returns whether the key at a `place` among those that a command reads was missing, and the size of its value, as far as the
/// recorded reply shows that.
fn recorded_read(command: &Replayed<'_>, place: usize) -> (Option<bool>, Option<u32>) {
    let (exchange, name) = (command.exchange, command.command.name);
    if matches!(name, "get" | "mget" | "getex" | "getdel")
        && let Some(size) = exchange.sizes.get(place)
    {
        return (Some(size.is_none()), *size);
    }
    let has_no_value = !exchange.sizes.is_empty() && exchange.sizes.iter().all(Option::is_none);
    let missed = exchange
        .reply
        .filter(|_| command.keys.len() == 1)
        .and_then(|reply| match reply.outcome {
            Outcome::Value if !has_no_value => Some(false),
            // Other commands have the same reply if only a field or a range is missing.
            _ => matches!(
                name,
                "get" | "hgetall" | "hkeys" | "hvals" | "smembers" | "exists"
            )
            .then_some(true),
        });
    (missed, None)
}
