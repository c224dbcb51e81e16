//! What the operations of a workload do to the keys of a simulated cache.
//!
//! Each operation becomes a list of steps: the requests that a cache gets for each of its keys, with those of the operations that
//! follow its replies. The steps are found in the same way as for the recorded commands of a trace.

use std::time::Duration;

use super::request::Kind;
use cachebench_model::plan::{
    Argument, ArgumentPart, Effect, FollowUpCondition, KeyRequest, KeyTraffic, Load, Operation,
    Plan, Ttl,
};
use cachebench_traces::key_uses::key_uses;
use cachebench_traces::trace::{Action, Key, Request};
use cachebench_traffic::KeyNames;
use cachebench_traffic::belady::Use;

/// Stands for the name of the requested key in the text of a command. No key in a workload contains this character.
const NAME: char = '\u{1}';
/// Stands for the number of the requested key in the text of a command.
const NUMBER: char = '\u{2}';
/// Stands for a random number in the text of a command.
const RANDOM: char = '\u{3}';

/// One form of key names in the commands of a workload, such as `{key}`, `cart:{key}` or `_index`. Keys of different forms are
/// different keys.
#[derive(Debug, Clone)]
struct KeyForm {
    /// The name with placeholders for the requested key.
    text: String,
    /// The number of the first key with this form.
    first: u64,
}

impl KeyForm {
    /// Whether the command uses the same key in every request.
    fn is_constant(&self) -> bool {
        !self.text.contains([NAME, NUMBER])
    }
}

/// All forms of key names in the commands of a workload, and the numbers of their keys.
#[derive(Debug, Clone)]
pub(super) struct KeyForms {
    forms: Vec<KeyForm>,
    /// Number of keys of all forms.
    pub(super) keys: u64,
}

impl KeyForms {
    /// Numbers the keys of all commands that `plan` generates. The keys without any addition keep their numbers, so that those
    /// of a key space can be told apart.
    pub(super) fn of(plan: &Plan) -> Self {
        let generated = plan.loads().filter(|load| load.recorded.is_none());
        let operations = generated.flat_map(|load| &load.operations);
        let used = operations.flat_map(|operation| uses(operation).into_iter().map(|one| one.key));
        let mut texts: Vec<String> = used.collect();
        texts.sort_by_key(|text| *text != NAME.to_string());
        let mut all = Self {
            forms: Vec::new(),
            keys: 0,
        };
        for text in texts {
            if all.find(&text).is_none() {
                let form = KeyForm {
                    text,
                    first: all.keys,
                };
                all.keys += if form.is_constant() {
                    1
                } else {
                    plan.keys.count
                };
                all.forms.push(form);
            }
        }
        all.keys = all.keys.max(plan.keys.count);
        all
    }

    /// Whether any key name contains a random number. All keys of such a form count as the same key.
    pub(super) fn are_random(&self) -> bool {
        self.forms.iter().any(|form| form.text.contains(RANDOM))
    }

    fn find(&self, text: &str) -> Option<&KeyForm> {
        self.forms.iter().find(|form| form.text == text)
    }

    /// Appends the name of the key with this number to `buffer`.
    pub(super) fn append(&self, number: u64, names: &KeyNames, buffer: &mut Vec<u8>) {
        let after = self.forms.partition_point(|form| form.first <= number);
        let Some(form) = after.checked_sub(1).and_then(|place| self.forms.get(place)) else {
            return names.append(number, buffer);
        };
        for character in form.text.chars() {
            match character {
                NAME => names.append(number - form.first, buffer),
                NUMBER => buffer.extend((number - form.first).to_string().bytes()),
                other => buffer.extend(other.encode_utf8(&mut [0; 4]).bytes()),
            }
        }
    }

    /// Returns the steps of each operation of `load`. They are the same for all keys that the operation requests.
    pub(super) fn steps(&self, load: &Load) -> Vec<Vec<Step>> {
        let all = load.operations.iter();
        all.map(|operation| self.steps_of(load, operation))
            .collect()
    }

    fn steps_of(&self, load: &Load, operation: &Operation) -> Vec<Step> {
        let next = |when| {
            let follow = operation.follow.filter(|follow| follow.when == when);
            let next = follow.and_then(|follow| load.operations.get(follow.operation));
            next.map_or_else(Vec::new, |next| self.steps_of(load, next))
        };
        let after_miss = next(FollowUpCondition::Miss);
        let mut steps: Vec<Step> = Vec::new();
        for one in uses(operation) {
            let Some(form) = self.find(&one.key) else {
                continue;
            };
            let written = fill_ttl(&after_miss, form);
            let kind = match Kind::of(one.used, one.adds, written.is_some()) {
                Kind::Read if operation.command().eq_ignore_ascii_case("exists") => Kind::Peek,
                kind => kind,
            };
            let step = Step {
                first: form.first,
                is_constant: form.is_constant(),
                kind,
                ttl: written
                    .filter(|_| kind == Kind::ReadAndFill)
                    .unwrap_or(one.ttl),
            };
            // A command with several keys has the same steps for each of them.
            if !steps.contains(&step) {
                steps.push(step);
            }
        }
        steps.extend(next(FollowUpCondition::Always));
        steps
    }
}

/// A request that a cache gets for a key of an operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Step {
    first: u64,
    is_constant: bool,
    pub(super) kind: Kind,
    pub(super) ttl: NewTtl,
}

impl Step {
    /// Returns the number of the key that the step uses if the operation requests the key `requested` of the workload.
    #[inline]
    pub(super) fn key(self, requested: u64) -> u64 {
        match self.is_constant {
            true => self.first,
            false => self.first + requested,
        }
    }
}

/// Returns the steps of each of the `operations` of a `traffic` phase. They follow from the kind of request, whichever commands its
/// data type needs.
pub(super) fn steps_of_traffic(traffic: &KeyTraffic, operations: usize) -> Vec<Vec<Step>> {
    let mut all = vec![Vec::new(); operations];
    for meaning in &traffic.meanings {
        let space = traffic.spaces.get(meaning.space);
        let ttl = match space.map(|one| {
            if meaning.is_aged {
                one.aged_ttl()
            } else {
                one.ttl
            }
        }) {
            Some(Ttl::After(time)) => NewTtl::Fixed(time.as_millis() as u64),
            Some(Ttl::Uniform { min, max }) => NewTtl::Between(min, max),
            _ => NewTtl::Fixed(0),
        };
        let step = |kind, ttl| Step {
            first: 0,
            is_constant: false,
            kind,
            ttl,
        };
        let first = match meaning.request {
            KeyRequest::Read => step(Kind::ReadAndFill, ttl),
            KeyRequest::Lookup | KeyRequest::Modify => step(Kind::Read, NewTtl::Kept),
            KeyRequest::Write => step(Kind::Write, ttl),
            KeyRequest::Update => step(Kind::Add, ttl),
            KeyRequest::Delete => step(Kind::Delete, NewTtl::Kept),
        };
        if let Some(steps) = all.get_mut(usize::from(meaning.operation)) {
            steps.push(first);
            steps.extend((meaning.request == KeyRequest::Modify).then(|| step(Kind::Write, ttl)));
            steps.extend(meaning.slides.then(|| step(Kind::SetTtl, ttl)));
        }
    }
    all
}

/// The TTL of a key after a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum NewTtl {
    /// The request does not change the TTL.
    Kept,
    /// The request sets the TTL of its phase.
    OfPhase,
    /// The request sets this TTL in milliseconds. With 0, the key does not expire.
    Fixed(u64),
    /// The request sets a random TTL in this range.
    Between(Duration, Duration),
}

/// Returns the TTL of a key after `steps`, which follow a miss of this key, or `None` if they do not write it.
fn fill_ttl(steps: &[Step], form: &KeyForm) -> Option<NewTtl> {
    let same_key = steps.iter().filter(|step| step.first == form.first);
    let is_written = same_key
        .clone()
        .any(|step| matches!(step.kind, Kind::Write | Kind::Add));
    let mut ttls = same_key.map(|step| step.ttl);
    let last = ttls.rfind(|ttl| *ttl != NewTtl::Kept);
    is_written.then(|| last.unwrap_or(NewTtl::Fixed(0)))
}

/// How a command uses one of its keys.
struct CommandUse {
    /// The form of the key's name.
    key: String,
    used: Option<Use>,
    /// Whether the command writes only a missing key.
    adds: bool,
    ttl: NewTtl,
}

/// Returns how the command of `operation` uses its keys.
fn uses(operation: &Operation) -> Vec<CommandUse> {
    let words: Vec<Vec<u8>> = operation.words.iter().flat_map(texts).collect();
    let command = Request {
        at_ns: 0,
        database: 0,
        action: Action::Command(&words),
    };
    let mut found = Vec::new();
    key_uses(&command, &mut |one| {
        let Key::Name(name) = one.key else {
            return;
        };
        found.push(CommandUse {
            key: String::from_utf8_lossy(name).into_owned(),
            used: one.used,
            adds: one.adds,
            ttl: match one.ttl_ms {
                None => NewTtl::Kept,
                Some(ttl_ms) if ttl_ms > 0 && operation.expires() => NewTtl::OfPhase,
                Some(ttl_ms) => NewTtl::Fixed(ttl_ms),
            },
        });
    });
    let is_script = found.is_empty() && operation.words.iter().any(Argument::is_key);
    if is_script && operation.effect != Effect::Other {
        found.push(CommandUse {
            key: NAME.to_string(),
            used: None,
            adds: false,
            ttl: NewTtl::Kept,
        });
    }
    // The workload can say what a command does, for example because it is a script.
    let told = match operation.effect {
        Effect::Read | Effect::Search | Effect::ReadMany | Effect::Exists => Some(Use::Read),
        Effect::Write => Some(Use::Write),
        Effect::Delete => Some(Use::Delete),
        Effect::Alter | Effect::Other => None,
    };
    if let (Some(first), Some(told)) = (found.first_mut(), told) {
        first.used = Some(told);
    }
    found
}

/// Returns the words of a command that `argument` stands for, with placeholders for the key.
fn texts(argument: &Argument) -> Vec<Vec<u8>> {
    let (key, value) = (NAME.to_string().into_bytes(), b"value".to_vec());
    match argument {
        Argument::One(parts) => {
            let text: String = parts.iter().map(text).collect();
            vec![text.into_bytes()]
        }
        Argument::Keys(_) => vec![key],
        Argument::Pairs(_) => vec![key, value],
        Argument::Fields(_) => vec![b"field".to_vec(), value],
    }
}

fn text(part: &ArgumentPart) -> String {
    match part {
        ArgumentPart::Text(text) => text.clone(),
        ArgumentPart::Key => NAME.to_string(),
        ArgumentPart::KeyNumber(_) => NUMBER.to_string(),
        ArgumentPart::Value | ArgumentPart::Message => "value".to_owned(),
        ArgumentPart::Number(_) => RANDOM.to_string(),
        ArgumentPart::TtlMs | ArgumentPart::TtlS => "1".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_workload as workload;

    /// Returns for each operation the key number, the kind and the TTL of its steps if it requests key 7 of 100.
    fn steps(operations: &str) -> Vec<Vec<(u64, Kind, NewTtl)>> {
        let ttl = match operations.contains("{ttl}") {
            true => "9s",
            false => "none",
        };
        let yaml = format!(
            "keys: {{ count: 100 }}\nphases: [ mix: {{ count: 1, ttl: {ttl}, operations: {{ {operations} }} }} ]"
        );
        let plan = workload::parse(&yaml).unwrap();
        let steps = KeyForms::of(&plan).steps(plan.loads().next().unwrap());
        let all = steps.into_iter().map(|steps| {
            let steps = steps.into_iter();
            steps
                .map(|step| (step.key(7), step.kind, step.ttl))
                .collect()
        });
        all.collect()
    }

    #[test]
    fn commands_set_the_ttl_that_they_name() {
        for (command, kind, ttl) in [
            ("SET {key} {value}", Kind::Write, NewTtl::Fixed(0)),
            (
                "SET {key} {value} EX 60",
                Kind::Write,
                NewTtl::Fixed(60_000),
            ),
            ("SET {key} {value} KEEPTTL", Kind::Write, NewTtl::Kept),
            (
                "SET {key} {value} NX PX 5000",
                Kind::Add,
                NewTtl::Fixed(5000),
            ),
            ("PSETEX {key} {ttl} {value}", Kind::Write, NewTtl::OfPhase),
            ("HSET {key} {fields:3}", Kind::Write, NewTtl::Kept),
            ("EXPIRE {key} 5", Kind::SetTtl, NewTtl::Fixed(5000)),
            ("PERSIST {key}", Kind::SetTtl, NewTtl::Fixed(0)),
            ("DEL {key}", Kind::Delete, NewTtl::Kept),
        ] {
            let found = steps(&format!("one: {{ send: '{command}' }}"));
            assert_eq!(found[0], [(7, kind, ttl)], "{command}");
        }
    }

    #[test]
    fn a_miss_is_followed_by_a_write_with_its_ttl() {
        let found = steps("get: { on_miss: ['HSET {key} a {value}', 'EXPIRE {key} 5'] }");
        assert_eq!(found[0], [(7, Kind::ReadAndFill, NewTtl::Fixed(5000))]);
        let found = steps("get: { on_miss: 'INCR misses' }");
        assert_eq!(found[0][0].1, Kind::Read);
    }

    #[test]
    fn keys_with_different_names_are_different() {
        let found = steps(
            "user: { share: 50%, send: 'GET user:{key}', then: 'SET cart:{i} {value}' }, top: { share: 50%, send: 'INCR top' }",
        );
        let numbers = |steps: &[(u64, Kind, NewTtl)]| -> Vec<u64> {
            steps.iter().map(|(key, ..)| *key).collect()
        };
        assert_eq!(numbers(&found[0]), [7, 108]);
        assert_eq!(numbers(&found[1]), [100]);
    }
}
