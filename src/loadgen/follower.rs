//! Infers the fates of keys from the requests of a load and their replies, for servers that do not report evictions.

use std::collections::HashMap;

use super::resp::scan::{head, number};
use cachebench_model::command_table::{Command, Flag};
use cachebench_model::plan::{Argument, ArgumentPart, Effect, Operation, Plan};
use cachebench_traces::key_uses::key_uses;
use cachebench_traces::trace::{Action, Request};
use cachebench_traffic::belady::Use;
use cachebench_traffic::fates::{KeyFates, SharedFates, When};

/// In an example of a command, each argument that varies is this number plus its index, so that a TTL shows where it comes from.
const MARK: u64 = 987_654_000;

/// A request for one key.
#[derive(Debug, Clone, Copy)]
pub(super) struct Asked {
    pub(super) operation: u16,
    pub(super) key: u64,
    pub(super) sent_ns: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Ttl {
    Kept,
    /// In milliseconds; 0 removes the TTL.
    Fixed(u64),
    /// The index of the argument with the TTL, and its unit in milliseconds.
    Argument(usize, u64),
}

/// What an operation does to its keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Meaning {
    effect: Effect,
    deletes: bool,
    only_adds: bool,
    ttl: Ttl,
}

impl Meaning {
    const NOTHING: Self = Self {
        effect: Effect::Other,
        deletes: false,
        only_adds: false,
        ttl: Ttl::Kept,
    };

    /// Returns `None` if the replies do not show whether the keys exist.
    fn of(operation: &Operation) -> Option<Self> {
        let command = Command::named(operation.command())?;
        if !operation.names_its_keys() || command.has(Flag::Pubsub) {
            return (!command.has(Flag::Scripting) && !operation.may_delete_any_key())
                .then_some(Self::NOTHING);
        }
        let words = example(operation);
        let effect = operation.effect;
        let mut uses = Vec::new();
        let request = Request {
            at_ns: 0,
            database: 0,
            action: Action::Command(&words),
        };
        key_uses(&request, &mut |one| {
            uses.push((one.id, one.used, one.adds, one.ttl_ms))
        });
        let &(id, used, only_adds, ttl_ms) = uses.last()?;
        let argument = |ttl_ms: u64| {
            let places = (0..words.len()).flat_map(|index| [(index, 1), (index, 1000)]);
            places
                .into_iter()
                .find(|(index, unit)| (MARK + *index as u64) * unit == ttl_ms)
        };
        let ttl = ttl_ms.map_or(Ttl::Kept, |ms| {
            argument(ms).map_or(Ttl::Fixed(ms), |(index, unit)| Ttl::Argument(index, unit))
        });
        let deletes = used == Some(Use::Delete);
        let is_clear = match effect {
            _ if operation.expires_at_a_date() || uses.iter().any(|(other, ..)| *other != id) => {
                false
            }
            Effect::Write => used == Some(Use::Write) && !operation.has_condition(),
            Effect::Alter => deletes || ttl != Ttl::Kept && !operation.has_condition(),
            Effect::Delete => true,
            Effect::Other => operation.only_reads(),
            Effect::Read | Effect::Search | Effect::ReadMany | Effect::Exists => {
                !operation.uses_elements() && !operation.has_unclear_misses()
            }
        };
        is_clear.then_some(Self {
            effect,
            deletes,
            only_adds,
            ttl,
        })
    }
}

/// The words of a request of `operation` for one key.
fn example(operation: &Operation) -> Vec<Vec<u8>> {
    let mut words = Vec::new();
    for argument in &operation.words {
        let (text, marks) = match argument {
            Argument::One(parts) => match parts.as_slice() {
                [ArgumentPart::Text(text)] => (Some(text), 0),
                _ => (None, 1),
            },
            Argument::Keys(_) => (None, 1),
            Argument::Pairs(_) | Argument::Fields(_) => (None, 2),
        };
        words.extend(text.map(|text| text.clone().into_bytes()));
        (0..marks).for_each(|_| words.push((MARK + words.len() as u64).to_string().into_bytes()));
    }
    words
}

/// The first command of `plan` whose replies do not show what has become of its keys.
pub fn unclear_command(plan: &Plan) -> Option<&str> {
    plan.operations()
        .find(|operation| Meaning::of(operation).is_none())
        .map(Operation::command)
}

/// The number in the argument with this index of the command at the start of `bytes`.
fn argument(mut bytes: &[u8], index: usize) -> Option<u64> {
    bytes = bytes.get(head(bytes).ok()??.length..)?;
    let mut word = &bytes[..0];
    for _ in 0..=index {
        let line = head(bytes).ok()??;
        let end = line.length + usize::try_from(number(line.text).ok()?).ok()?;
        (word, bytes) = (bytes.get(line.length..end)?, bytes.get(end + 2..)?);
    }
    str::from_utf8(word).ok()?.parse().ok()
}

/// What a reply says about one key.
#[derive(Debug, Clone, Copy)]
pub(super) enum Heard {
    Found,
    Absent,
    Error,
}

/// Reports what one worker hears, once for each batch of replies.
#[derive(Debug)]
pub(super) struct WorkerFollower {
    fates: SharedFates,
    meanings: Vec<Meaning>,
    /// The TTLs of the requests in flight, in milliseconds, by their key and the time at which they were sent.
    ttls_ms: HashMap<(u64, u64), u64>,
    heard: Vec<(Asked, Heard)>,
}

impl WorkerFollower {
    pub(super) fn of(fates: Option<&SharedFates>, operations: &[Operation]) -> Option<Box<Self>> {
        let fates = fates?.clone();
        let meanings = operations.iter().map(Meaning::of);
        Some(Box::new(Self {
            fates,
            meanings: meanings
                .map(|one| one.unwrap_or(Meaning::NOTHING))
                .collect(),
            ttls_ms: HashMap::new(),
            heard: Vec::new(),
        }))
    }

    fn meaning(&self, sent: Asked) -> Meaning {
        self.meanings
            .get(usize::from(sent.operation))
            .copied()
            .unwrap_or(Meaning::NOTHING)
    }

    /// Notes a request that is about to be sent as `bytes`.
    pub(super) fn send(&mut self, sent: Asked, others: &[u64], bytes: &[u8]) {
        let meaning = self.meaning(sent);
        if let Ttl::Argument(index, unit) = meaning.ttl {
            let ttl_ms = argument(bytes, index).map(|ttl| ttl.saturating_mul(unit));
            self.ttls_ms
                .extend(ttl_ms.map(|ttl_ms| ((sent.key, sent.sent_ns), ttl_ms)));
        }
        if meaning.deletes {
            self.fates.with(|fates| {
                others
                    .iter()
                    .chain([&sent.key])
                    .for_each(|key| fates.deleting(*key))
            });
        }
    }

    #[inline]
    pub(super) fn hear(&mut self, sent: Asked, heard: Heard) {
        self.heard.push((sent, heard));
    }

    /// Reports what was heard in the replies that have arrived at `now_ns`.
    pub(super) fn report(&mut self, now_ns: u64) {
        let (mut heard, shared) = (std::mem::take(&mut self.heard), self.fates.clone());
        shared.with(|fates| {
            for (sent, heard) in &heard {
                let when = When {
                    sent_us: sent.sent_ns / 1000,
                    answered_us: now_ns / 1000,
                };
                self.tell(fates, (*sent, when), *heard);
            }
        });
        heard.clear();
        self.heard = heard;
    }

    fn tell(&mut self, fates: &mut KeyFates, (sent, when): (Asked, When), heard: Heard) {
        let (
            Meaning {
                effect,
                deletes,
                only_adds,
                ttl,
            },
            key,
            now_us,
        ) = (self.meaning(sent), sent.key, when.answered_us);
        let ttl_ms = match ttl {
            Ttl::Kept => None,
            Ttl::Fixed(ttl_ms) => Some(ttl_ms),
            Ttl::Argument(..) => self.ttls_ms.remove(&(key, sent.sent_ns)),
        };
        match (heard, effect) {
            (Heard::Error, Effect::Write) => fates.refused(key, now_us),
            (Heard::Error, _) | (_, Effect::Other) => {}
            (Heard::Absent, _) => {
                if deletes {
                    fates.deleted(key, when, false);
                } else {
                    fates.looked_up(key, when, false);
                }
                if effect.may_miss() {
                    fates.missed(key, now_us);
                }
            }
            (Heard::Found, _) if deletes => fates.deleted(key, when, true),
            (Heard::Found, Effect::Exists) => fates.looked_up(key, when, true),
            (Heard::Found, _) => {
                let is_present = fates.is_present(key, now_us) == Some(true);
                // A renewed TTL also shows that the key has not expired a moment ago.
                if effect == Effect::Write || ttl_ms.is_some() && !is_present {
                    fates.stored(key, when);
                } else {
                    fates.accessed(key, when);
                }
                if let Some(ttl_ms) = ttl_ms
                    && !(only_adds && is_present)
                {
                    let deadline_us = when.sent_us.saturating_add(ttl_ms.saturating_mul(1000));
                    fates.set_deadline(key, when.sent_us, (ttl_ms > 0).then_some(deadline_us));
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ttl(command: &str) -> Option<Ttl> {
        let phase = format!(
            "mix: {{ count: 9, ttl: 5s, operations: {{ own: {{ share: 99%, send: '{command}' }}, set: 1% }} }}"
        );
        let yaml = format!("keys: 9\nphases: [ {phase} ]");
        let plan = cachebench_workload::parse(&yaml).unwrap();
        Meaning::of(plan.first().operations().next().unwrap()).map(|meaning| meaning.ttl)
    }

    #[test]
    fn the_ttl_of_a_command_is_found_wherever_it_stands() {
        assert_eq!(ttl("SET {key} {value}"), Some(Ttl::Fixed(0)));
        assert_eq!(ttl("SET {key} {value} EX 7"), Some(Ttl::Fixed(7000)));
        assert_eq!(
            ttl("SETEX {key} {ttl_s} {value}"),
            Some(Ttl::Argument(2, 1000))
        );
        assert_eq!(ttl("PEXPIRE {key} {ttl}"), Some(Ttl::Argument(2, 1)));
        assert_eq!(ttl("HGETALL {key}"), Some(Ttl::Kept));
        assert_eq!(ttl("HSET {key} a {value}"), Some(Ttl::Kept));
        assert_eq!(
            argument(
                b"*4\r\n$5\r\nSETEX\r\n$1\r\nk\r\n$2\r\n60\r\n$1\r\nv\r\n",
                2
            ),
            Some(60)
        );
    }

    #[test]
    fn commands_that_may_or_may_not_leave_their_key_are_unclear() {
        for command in [
            "LPOP {key}",
            "HGET {key} a",
            "SET {key} {value} XX",
            "EXPIRE {key} 5 NX",
        ] {
            assert_eq!(ttl(command), None, "{command}");
        }
    }
}
