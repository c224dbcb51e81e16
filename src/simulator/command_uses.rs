//! What the commands of a log do with their keys, whether the server had these keys before the log began or not.

use std::collections::HashMap;

use super::contents::Follower;
use cachebench_model::command_table::Miss;
use cachebench_model::key_contents::Contents;
use cachebench_model::key_use::HotKey;
use cachebench_model::key_use::{Action, Context, KeyUse};
use cachebench_model::server_memory::ServerMemory;
use cachebench_model::stats::format;
use cachebench_traces::execution::{EventKind, Executed, Execution};
use cachebench_traces::key_uses;
use cachebench_traces::key_uses::key_uses;
use cachebench_traces::reactions::{Role, Touches};

use cachebench_traces::trace::{Key, Outcome, Trace};
use cachebench_traffic::belady::Use;
use cachebench_traffic::slot;

const NIL: &str = "$-1\r\n";

/// What a log shows besides the uses of its keys.
#[derive(Debug, Default)]
pub struct LogFindings {
    /// For each class of keys, the type of the key that was changed last.
    pub types: HashMap<u8, &'static str>,
    pub contents: HashMap<u8, Contents>,
    /// The [checksum](HotKey::checksum) of each key, by its number.
    pub checksums: Vec<u16>,
    /// The hash slot of each key, by its number.
    pub slots: Vec<u16>,
    /// What is missing in the log or was left out, as sentences.
    pub remarks: Vec<String>,
}

/// Calls `accept` for each key of the commands in the first `records` of a log. `patterns` is called once for each key.
pub fn for_each_command_use(
    mut trace: Trace,
    records: u64,
    touches: Touches<'_>,
    server: ServerMemory,
    patterns: &dyn Fn(&[u8]) -> u8,
    accept: &mut dyn FnMut(KeyUse),
) -> Result<LogFindings, String> {
    let mut execution = Execution::new(server);
    let mut reader = Reader {
        server,
        patterns,
        numbers: Default::default(),
        touches,
        replies: HashMap::new(),
        contents: Follower::default(),
        findings: LogFindings::default(),
    };
    let end = reader.touches.end();
    for _ in 0..records.min(end.unwrap_or(u64::MAX)) {
        let Some((request, exchange)) = trace.next_exchange().map_err(|error| error.to_string())?
        else {
            break;
        };
        execution.accept(&request, &exchange, &mut |one| reader.add(one, accept));
    }
    execution.finish(&mut |one| reader.add(one, accept));
    reader.findings.remarks.extend(end.map(|end| {
        format!(
            "Only the first {} commands of the log are used, to limit the memory of the analysis.",
            format::count(end)
        )
    }));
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
    numbers: foldhash::HashMap<u64, (u32, u8)>,
    touches: Touches<'a>,
    /// For each pattern and command, the bytes of the last reply that is known for a hit.
    replies: HashMap<(u8, &'static str), usize>,
    contents: Follower,
    findings: LogFindings,
}

impl Reader<'_> {
    /// Adds the bytes on the network to the role of a key. The command has `keys` keys, of which the execution has found `stored`.
    fn context(
        &mut self,
        executed: &Executed<'_>,
        (role, pattern): (&Role<'_>, u8),
        [sent, keys, stored]: [usize; 3],
    ) -> Context {
        let (command, mut returns_value) = (executed.command, false);
        let last = self
            .replies
            .entry((pattern, command.command.name))
            .or_default();
        let received = match (command.exchange.reply, command.lookup()) {
            (Some(reply), _) => reply.bytes as usize / keys,
            (None, None) => executed.reply.len() / keys,
            (None, Some(_)) if !role.is_hit => NIL.len(),
            (None, Some(_)) if role.is_stored => {
                *last = executed.reply.len() / stored;
                *last
            }
            (None, Some(lookup)) => {
                returns_value = matches!(lookup.miss, Miss::Nil | Miss::EachNil | Miss::Empty)
                    && !executed.reply.starts_with(b":");
                if returns_value { 0 } else { *last }
            }
        };
        Context {
            touch: role.touch,
            invalidates: role.invalidates,
            cause: role.cause.map(self.patterns),
            network_bytes: u32::try_from(sent / keys + received).unwrap_or(u32::MAX),
            returns_value,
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
        let roles = Vec::from_iter(self.touches.of(command.number));
        if roles.is_empty() || has_failed {
            return;
        }
        let counts = [
            request_bytes(command.words),
            roles.len(),
            roles.iter().filter(|role| role.is_stored).count(),
        ];
        let mut roles = roles.iter().peekable();
        let changes = executed.events.iter().filter_map(|event| match event.kind {
            EventKind::Changed(state) => Some((executed.keys.name(event.key), state)),
            _ => None,
        });
        let (mut changes, mut reads) = (changes.peekable(), 0);
        key_uses(&command.request(), &mut |one: key_uses::KeyUse<'_>| {
            let Key::Name(name) = one.key else { return };
            let next = self.numbers.len() as u32;
            let (key, pattern) = *self.numbers.entry(one.id).or_insert_with(|| {
                self.findings.checksums.push(HotKey::checksum(name));
                self.findings.slots.push(slot::of_key(name));
                (next, (self.patterns)(name))
            });
            let mut bytes = 0;
            if let Some((_, state)) = changes.next_if(|(changed, _)| *changed == name) {
                bytes = state.bytes;
                self.findings.types.insert(pattern, state.type_name);
            }
            let action = match one.used {
                Some(Use::Read) => {
                    let value_bytes = command.found_length(reads);
                    reads += 1;
                    let on_server = |value: u32| {
                        self.server
                            .key_bytes(name.len() as u64, u64::from(value), false)
                    };
                    bytes = value_bytes.map_or(bytes, on_server);
                    Action::Read
                }
                Some(Use::Write) if one.adds => Action::Add,
                Some(Use::Write) => Action::Write,
                Some(Use::Delete) => Action::Delete,
                None => Action::Expire,
            };
            // The second use of a key by a command, as the deletion by GETDEL, has no role of its own.
            let role = roles.next_if(|role| role.key == name);
            let context = role.map(|role| self.context(executed, (role, pattern), counts));
            let used = KeyUse {
                at_ms: command.at_ns / 1_000_000,
                key,
                pattern,
                action,
                ttl_s: one.ttl_ms.map(KeyUse::ttl_s),
                bytes: u32::try_from(bytes).unwrap_or(u32::MAX),
                context: context.or(Some(Context {
                    invalidates: true,
                    ..Context::default()
                })),
            };
            accept(used);
        });
    }
}

/// The size of a command in RESP.
fn request_bytes(words: &[Vec<u8>]) -> usize {
    let heading = |length: usize| "$\r\n".len() + length.max(1).ilog10() as usize + 1;
    let bytes = words
        .iter()
        .map(|word| heading(word.len()) + word.len() + "\r\n".len());
    heading(words.len()) + bytes.sum::<usize>()
}
