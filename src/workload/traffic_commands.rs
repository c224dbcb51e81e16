//! The commands with which a `traffic` phase reads and writes the keys of each data type.

use cachebench_model::plan::{
    Argument, ArgumentPart, Effect, FollowUp, FollowUpCondition, KeyRequest, KeyType, Meaning,
    Operation, SpaceTraffic, Ttl,
};

/// The largest number of elements in a collection.
pub(super) const ELEMENTS_MAX: u64 = 100_000_000;

/// Collects the operations that the key spaces need. Each has the share 0 at first.
#[derive(Default)]
pub(super) struct TrafficCommands {
    pub(super) operations: Vec<Operation>,
    pub(super) meanings: Vec<Meaning>,
}

/// A key space with its index and its name.
#[derive(Clone, Copy)]
pub(super) struct NamedSpace<'a> {
    pub(super) index: usize,
    pub(super) name: &'a str,
    pub(super) data: &'a SpaceTraffic,
}

impl TrafficCommands {
    /// Returns the index of the operation with which `request` begins. With `slides`, a read restarts the TTL.
    pub(super) fn begin(
        &mut self,
        space: NamedSpace<'_>,
        request: KeyRequest,
        slides: bool,
    ) -> u16 {
        let operation = match request {
            KeyRequest::Read | KeyRequest::Lookup | KeyRequest::Modify => {
                self.read(space, request, slides)
            }
            KeyRequest::Write => self.write(space, request.name(), false),
            KeyRequest::Update => self.write(space, request.name(), true),
            KeyRequest::Delete => self.add(
                space,
                request.name(),
                on_key("DEL", &[]),
                Effect::Delete,
                None,
            ),
        } as u16;
        self.note(Meaning {
            operation,
            space: space.index,
            request,
            slides,
            is_aged: false,
        })
    }

    /// Returns the index of the operation that writes a key with a random part of its TTL.
    pub(super) fn aged_write(&mut self, space: NamedSpace<'_>) -> u16 {
        let data = SpaceTraffic {
            ttl: space.data.aged_ttl(),
            classes: Vec::new(),
            ..*space.data
        };
        let name = format!("{}-aged", space.name);
        let operation = self.write(
            NamedSpace {
                name: &name,
                data: &data,
                ..space
            },
            "write",
            false,
        ) as u16;
        self.note(Meaning {
            operation,
            space: space.index,
            request: KeyRequest::Write,
            slides: false,
            is_aged: true,
        })
    }

    fn note(&mut self, meaning: Meaning) -> u16 {
        if self
            .meanings
            .iter()
            .all(|one| one.operation != meaning.operation)
        {
            self.meanings.push(meaning);
        }
        meaning.operation
    }

    fn read(&mut self, space: NamedSpace<'_>, request: KeyRequest, slides: bool) -> usize {
        let next = match request {
            KeyRequest::Read => Some(on_miss(self.write(space, "fill", false))),
            KeyRequest::Modify => Some(then(self.write(space, "write", false))),
            _ => None,
        };
        let sliding = format!("sliding-{}", request.name());
        let ttl = ttl(space.data.ttl).filter(|_| slides);
        let (words, effect) = match (space.data.key_type, &ttl) {
            (KeyType::String | KeyType::Counter, Some(ttl)) => {
                let words = [on_key("GETEX", &["PX"]), vec![ttl.clone()]].concat();
                return self.add(space, &sliding, words, Effect::Read, next);
            }
            (key_type, _) => whole_read(key_type),
        };
        let read = self.add(space, request.name(), words, effect, next);
        let Some(ttl) = ttl else {
            return read;
        };
        // PEXPIRE comes first, because only one operation can follow the read, and a miss needs that place.
        let words = [on_key("PEXPIRE", &[]), vec![ttl]].concat();
        self.add(space, &sliding, words, Effect::Alter, Some(then(read)))
    }

    /// Adds the commands that write a whole key. With `keeps_ttl`, only a key without a TTL gets one.
    fn write(&mut self, space: NamedSpace<'_>, name: &str, keeps_ttl: bool) -> usize {
        let SpaceTraffic {
            key_type, elements, ..
        } = *space.data;
        let (mut words, mut next) = (written(key_type, elements), None);
        let (suffix, option) = match keeps_ttl {
            true => ("-new", vec![text("NX")]),
            false => ("", Vec::new()),
        };
        match ttl(space.data.ttl) {
            None => {}
            Some(ttl) if key_type == KeyType::String && !keeps_ttl => {
                words.extend([text("PX"), ttl])
            }
            Some(ttl) => {
                words.extend((key_type == KeyType::String).then(|| text("KEEPTTL")));
                let expire = [on_key("PEXPIRE", &[]), vec![ttl], option].concat();
                let name = format!("expire{suffix}");
                next = Some(then(self.add(space, &name, expire, Effect::Alter, None)));
            }
        }
        if key_type == KeyType::List {
            let trim = trim(elements);
            let name = format!("trim{suffix}");
            next = Some(then(self.add(space, &name, trim, Effect::Alter, next)));
        }
        self.add(space, name, words, Effect::Write, next)
    }

    /// Returns the index of the operation `name` of a key space, and adds the operation if it is new.
    fn add(
        &mut self,
        space: NamedSpace<'_>,
        name: &str,
        words: Vec<Argument>,
        effect: Effect,
        follow: Option<FollowUp>,
    ) -> usize {
        let name = format!("{}-{name}", space.name);
        let is_same = |one: &Operation| one.name == name && one.space == Some(space.index);
        self.operations.iter().position(is_same).unwrap_or_else(|| {
            self.operations.push(Operation {
                share: 0.0,
                space: Some(space.index),
                follow,
                ..Operation::new(&name, words, effect)
            });
            self.operations.len() - 1
        })
    }
}

/// The command that reads a whole key.
pub(super) fn whole_read(key_type: KeyType) -> (Vec<Argument>, Effect) {
    match key_type {
        KeyType::String | KeyType::Counter => (on_key("GET", &[]), Effect::Read),
        KeyType::Hash => (on_key("HGETALL", &[]), Effect::Search),
        KeyType::List => (on_key("LRANGE", &["0", "-1"]), Effect::Search),
        KeyType::Set => (on_key("SMEMBERS", &[]), Effect::Search),
        KeyType::Zset => (on_key("ZRANGE", &["0", "-1"]), Effect::Search),
    }
}

/// The command that keeps only the last `elements` of a list.
pub(super) fn trim(elements: u32) -> Vec<Argument> {
    on_key("LTRIM", &[&format!("-{elements}"), "-1"])
}

/// The command that writes all `elements` of a key. Sending it again does not add elements, except to a list.
pub(super) fn written(key_type: KeyType, elements: u32) -> Vec<Argument> {
    let value = || Argument::One(vec![ArgumentPart::Value]);
    // A number before the value makes the members different.
    let member = |number: u32| {
        let number = ArgumentPart::Text(format!("{number}:"));
        Argument::One(vec![number, ArgumentPart::Value])
    };
    let scored = |number: u32| [text(&number.to_string()), member(number)];
    let (command, arguments) = match key_type {
        KeyType::String => ("SET", vec![value()]),
        KeyType::Counter => ("INCR", Vec::new()),
        KeyType::Hash => ("HSET", vec![Argument::Fields(elements)]),
        KeyType::List => ("RPUSH", (0..elements).map(|_| value()).collect()),
        KeyType::Set => ("SADD", (0..elements).map(member).collect()),
        KeyType::Zset => ("ZADD", (0..elements).flat_map(scored).collect()),
    };
    [on_key(command, &[]), arguments].concat()
}

/// The same command as a template of a workload, such as `SADD {key} 0:{value} 1:{value}`. Its words contain no spaces.
pub fn write_template(key_type: KeyType, elements: u32) -> String {
    let part = |part: &ArgumentPart| match part {
        ArgumentPart::Text(text) => text.clone(),
        ArgumentPart::Key => "{key}".to_owned(),
        _ => "{value}".to_owned(),
    };
    let words = |word: Argument| match word {
        Argument::One(parts) => vec![parts.iter().map(part).collect()],
        _ => (0..elements)
            .map(|field| format!("field{field} {{value}}"))
            .collect(),
    };
    let words: Vec<String> = written(key_type, elements)
        .into_iter()
        .flat_map(words)
        .collect();
    words.join(" ")
}

/// The TTL in milliseconds as an argument of a command.
fn ttl(ttl: Ttl) -> Option<Argument> {
    match ttl {
        Ttl::After(time) => Some(text(&time.as_millis().to_string())),
        Ttl::Uniform { min, max } => {
            let range = min.as_millis() as u64..max.as_millis() as u64 + 1;
            Some(Argument::One(vec![ArgumentPart::Number(range)]))
        }
        Ttl::None | Ttl::Lognormal { .. } | Ttl::Exponential { .. } => None,
    }
}

fn on_key(command: &str, arguments: &[&str]) -> Vec<Argument> {
    let start = [text(command), Argument::One(vec![ArgumentPart::Key])];
    let arguments = arguments.iter().map(|argument| text(argument));
    start.into_iter().chain(arguments).collect()
}

fn text(text: &str) -> Argument {
    Argument::One(vec![ArgumentPart::Text(text.to_owned())])
}

pub(crate) fn then(operation: usize) -> FollowUp {
    let when = FollowUpCondition::Always;
    FollowUp { when, operation }
}

pub(crate) fn on_miss(operation: usize) -> FollowUp {
    let when = FollowUpCondition::Miss;
    FollowUp { when, operation }
}
