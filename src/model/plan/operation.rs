//! Operations: a command with arguments that change from request to request, and how its replies are counted.

use std::ops::Range;
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::command_table::{Command, Flag, Growth, Write, command_keys};

/// A command that a phase sends, and its share of the requests.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Operation {
    /// The name of the operation in reports. It is unique in its phase.
    pub name: String,
    /// The share of the phase's requests that use this operation. It is 0 for an operation that is only sent after
    /// another one.
    pub share: f64,
    /// The name of the command and its arguments.
    pub words: Vec<Argument>,
    /// What the command does to its keys, which decides how its replies are counted.
    pub effect: Effect,
    /// How the key of each request is chosen: from the keys of the phase, or as a new key.
    pub key: KeyChoice,
    /// The index of the key space from which keys are drawn. Without it, they are drawn from the keys of the phase.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub space: Option<usize>,
    /// The operation that is sent for the same key after the reply, such as `set` after a miss.
    pub follow: Option<FollowUp>,
}

/// One argument of a command, or a placeholder for several arguments.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Word")]
#[serde(rename_all = "snake_case")]
pub enum Argument {
    /// One argument, which is the concatenation of these parts.
    One(Vec<ArgumentPart>),
    /// This number of arguments, each of which is a key.
    Keys(u32),
    /// Arguments in pairs: this number of keys, each followed by its value.
    Pairs(u32),
    /// Arguments in pairs: this number of hash fields (`field0`, `field1` and so on), each followed by the value of the
    /// key.
    Fields(u32),
}

/// A part of an argument, such as the key in `user:{key}`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Part")]
#[serde(rename_all = "snake_case")]
pub enum ArgumentPart {
    /// A constant text, which is the same in every request. The characters from U+10FF80 to U+10FFFF stand for the bytes from 0x80
    /// to 0xff.
    Text(String),
    /// The name of the first key of the request.
    Key,
    /// The number of the first key of the request, padded with zeros to this number of digits.
    KeyNumber(u8),
    /// The value that belongs to the first key of the request.
    Value,
    /// A random number from this range, which is drawn again for every request. An empty range stands for one more number of a key,
    /// which is padded with zeros to as many digits as the range's start says.
    Number(Range<u64>),
    /// A message to publish, which ends with its scheduled time and its number.
    Message,
    /// The time to live that the phase gives to written keys, in milliseconds.
    TtlMs,
    /// The time to live that the phase gives to written keys, in seconds, rounded up.
    TtlS,
}

/// What a command does to its keys. This decides whether a reply counts as a hit or a miss, and which keys cachebench expects to exist
/// afterwards.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "effect", rename_all = "snake_case")]
pub enum Effect {
    /// The command reads one value, and nil is a miss (`GET`, `HGET`, `ZSCORE`).
    Read,
    /// The command searches a collection. Nil, 0 and an empty reply are misses unless the key exists (`HGETALL`, `LRANGE`, `SISMEMBER`).
    Search,
    /// The command reads several keys, and every nil in the reply is a miss (`MGET`).
    ReadMany,
    /// The command counts hits and misses as a search does, but the server does not record an access to the key
    /// (`EXISTS`).
    Exists,
    /// The command creates or changes its keys (`SET`, `HSET`, `INCR`).
    Write,
    /// The command changes existing keys. Nil or 0 means that nothing was changed (`EXPIRE`, `LPOP`, `SREM`).
    Alter,
    /// The command deletes its keys. Nil or 0 means that they did not exist (`DEL`).
    Delete,
    /// The reply says nothing about a key (`PUBLISH`, `PING`).
    Other,
}

impl Argument {
    /// Whether the argument names keys of the workload without any addition, as `{key}` does and `user:{key}` does not.
    #[must_use]
    pub fn is_key(&self) -> bool {
        match self {
            Self::One(parts) => parts.as_slice() == [ArgumentPart::Key],
            Self::Keys(_) | Self::Pairs(_) => true,
            Self::Fields(_) => false,
        }
    }

    /// The text of an argument without placeholders.
    fn text(&self) -> Option<&str> {
        let Self::One(parts) = self else { return None };
        match parts.as_slice() {
            [ArgumentPart::Text(text)] => Some(text),
            _ => None,
        }
    }
}

impl ArgumentPart {
    /// The part for `{draw}`, whose number has at least this many digits.
    pub fn draw(digits: u8) -> Self {
        Self::Number(digits.into()..digits.into())
    }

    /// The least number of digits, if the part is `{draw}`.
    pub fn digits_of_draw(&self) -> Option<usize> {
        match self {
            Self::Number(range) if range.is_empty() => {
                Some(range.start.min(u8::MAX.into()) as usize)
            }
            _ => None,
        }
    }
}

/// The parts of all arguments in `words`.
pub fn parts(words: &[Argument]) -> impl Iterator<Item = &ArgumentPart> {
    words.iter().flat_map(|word| match word {
        Argument::One(parts) => parts.as_slice(),
        _ => &[],
    })
}

impl Effect {
    /// Whether replies to a command with this effect count as hits or misses.
    #[must_use]
    pub fn may_miss(self) -> bool {
        matches!(
            self,
            Self::Read | Self::Search | Self::ReadMany | Self::Exists
        )
    }
}

/// How the keys of an operation's requests are chosen.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Default)]
#[serde(rename = "key_choice", rename_all = "snake_case")]
pub enum KeyChoice {
    /// The key is drawn from the keys of the phase.
    #[default]
    Drawn,
    /// The operation inserts new keys, one after another, beginning after the keys of the phase. At the end of the key
    /// space, the operation starts again with the first of these keys.
    New,
}

/// A kind of key that tells how often a command was applied to it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum CountingKey {
    /// The value of the key, which INCR increases by 1.
    #[default]
    Counter,
    /// The length of a list, which LPUSH and RPUSH increase by 1.
    List,
}

/// An operation that follows another one for the same key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Follow")]
pub struct FollowUp {
    /// The replies after which the following operation is sent, such as misses.
    pub when: FollowUpCondition,
    /// The index of the following operation in [`Load::operations`](super::Load::operations).
    pub operation: usize,
}

/// The replies after which a following operation is sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "When")]
#[serde(rename_all = "snake_case")]
pub enum FollowUpCondition {
    /// The operation is sent after a miss, as in the cache-aside pattern.
    Miss,
    /// The operation is sent after every reply that is not an error, as in read-modify-write.
    Always,
}

impl Operation {
    /// The operation `get`, which sends `GET key`.
    #[must_use]
    pub fn get() -> Self {
        Self::on_key("get", "GET", Effect::Read)
    }

    /// The operation `set`, which sends `SET key value`. If `expires` is true, the command also sets the time to live
    /// of the phase.
    #[must_use]
    pub fn set(expires: bool) -> Self {
        let mut set = Self::on_key("set", "SET", Effect::Write);
        set.words.push(Argument::One(vec![ArgumentPart::Value]));
        if expires {
            set.expire();
        }
        set
    }

    /// The operation `llen`, which sends `LLEN key`.
    #[must_use]
    pub fn llen() -> Self {
        Self::on_key("llen", "LLEN", Effect::Search)
    }

    /// The operation `exists`, which sends `EXISTS key`.
    #[must_use]
    pub fn exists() -> Self {
        Self::on_key("exists", "EXISTS", Effect::Exists)
    }

    /// The operation of a phase that publishes, which sends `PUBLISH channel message`. If `is_sharded` is true, it
    /// sends SPUBLISH instead.
    #[must_use]
    pub fn publish(is_sharded: bool) -> Self {
        let command = if is_sharded { "SPUBLISH" } else { "PUBLISH" };
        let mut publish = Self::on_key("publish", command, Effect::Other);
        publish
            .words
            .push(Argument::One(vec![ArgumentPart::Message]));
        publish
    }

    /// The operation `del`, which sends `DEL key`.
    #[must_use]
    pub fn del() -> Self {
        Self::on_key("del", "DEL", Effect::Delete)
    }

    fn on_key(name: &str, command: &str, effect: Effect) -> Self {
        let command = Argument::One(vec![ArgumentPart::Text(command.to_owned())]);
        Self::new(
            name,
            vec![command, Argument::One(vec![ArgumentPart::Key])],
            effect,
        )
    }

    fn ttl_option() -> [Argument; 2] {
        [ArgumentPart::Text("PX".to_owned()), ArgumentPart::TtlMs]
            .map(|part| Argument::One(vec![part]))
    }

    /// The number of keys in one request of this operation.
    #[must_use]
    pub fn keys(&self) -> u32 {
        let keys = |word: &Argument| match word {
            Argument::Keys(count) | Argument::Pairs(count) => *count,
            Argument::One(_) | Argument::Fields(_) => 1,
        };
        self.words.iter().map(keys).max().unwrap_or(1)
    }

    /// The number of values in one request of this operation.
    #[must_use]
    pub fn values(&self) -> u32 {
        let values = |word: &Argument| match word {
            Argument::One(parts) => u32::from(
                parts.contains(&ArgumentPart::Value) || parts.contains(&ArgumentPart::Message),
            ),
            Argument::Keys(_) => 0,
            Argument::Pairs(count) | Argument::Fields(count) => *count,
        };
        self.words.iter().map(values).sum()
    }

    /// The name of the command that the operation sends, such as `GET`.
    #[must_use]
    pub fn command(&self) -> &str {
        self.words.first().and_then(Argument::text).unwrap_or("")
    }

    /// Whether the command names keys of the workload without any addition. `user:{key}` is another key.
    #[must_use]
    pub fn names_its_keys(&self) -> bool {
        self.words.iter().any(Argument::is_key)
    }

    /// Whether the command reads or removes one field or element of its key, as `HGET` and `LPOP` do.
    #[must_use]
    pub fn uses_elements(&self) -> bool {
        let is_random = |part: &ArgumentPart| matches!(part, ArgumentPart::Number(_));
        let names_element = self.words.iter().any(|word| match word {
            Argument::One(parts) => parts.iter().any(is_random),
            Argument::Fields(_) => true,
            Argument::Keys(_) | Argument::Pairs(_) => false,
        });
        let is_pop = self.command().to_ascii_lowercase().ends_with("pop");
        is_pop || names_element && self.effect.may_miss()
    }

    /// Whether the command writes fields or elements of a collection, as `HSET` and `LPUSH` do.
    #[must_use]
    pub fn writes_elements(&self) -> bool {
        self.has(Flag::Elements)
    }

    fn has_option(&self, option: &str) -> bool {
        let mut texts = self.words.iter().filter_map(Argument::text);
        texts.any(|text| text.eq_ignore_ascii_case(option))
    }

    fn has(&self, flag: Flag) -> bool {
        Command::named(self.command()).is_some_and(|command| command.has(flag))
    }

    /// Whether the command contains a constant time at which its key expires, as `SET {key} {value} EXAT 1893456000` does.
    #[must_use]
    pub fn expires_at_a_date(&self) -> bool {
        let dates = ["exat", "pxat", "expireat", "pexpireat"];
        dates.iter().any(|date| self.has_option(date))
    }

    /// Whether the command is `GET key`, which returns the value exactly as it was written.
    #[must_use]
    pub fn reads_value(&self) -> bool {
        self.command().eq_ignore_ascii_case("get")
            && self.words.get(1).is_some_and(Argument::is_key)
    }

    /// Whether the command is `SET key value` or `MSET`. After it, the key holds exactly the written value and does not
    /// expire.
    #[must_use]
    pub fn keeps_value(&self) -> bool {
        let is_called = |name: &str| self.command().eq_ignore_ascii_case(name);
        match self.words.as_slice() {
            [_, Argument::One(key), Argument::One(value)] => {
                is_called("set") && key == &[ArgumentPart::Key] && value == &[ArgumentPart::Value]
            }
            [_, Argument::Pairs(_)] => is_called("mset"),
            _ => false,
        }
    }

    /// The kind of key that tells how often the command was applied: a counter after `INCR key`, and a list after `RPUSH key value` or
    /// `LPUSH key value`. The result is none for other commands.
    #[must_use]
    pub fn counting_key(&self) -> Option<CountingKey> {
        let is_called = |name: &str| self.command().eq_ignore_ascii_case(name);
        match self.words.as_slice() {
            [_, key] if key.is_key() && is_called("incr") => Some(CountingKey::Counter),
            [_, key, Argument::One(_)]
                if key.is_key() && (is_called("rpush") || is_called("lpush")) =>
            {
                Some(CountingKey::List)
            }
            _ => None,
        }
    }

    /// Whether the command certainly changes nothing, so that a replica can serve it.
    #[must_use]
    pub fn only_reads(&self) -> bool {
        // Of a script or the command of a module, only the workload can say that it reads.
        self.has(Flag::Readonly) || self.effect.may_miss() && !self.has(Flag::Write)
    }

    /// Whether the command sets the time to live of the phase.
    #[must_use]
    pub fn expires(&self) -> bool {
        parts(&self.words).any(|part| matches!(part, ArgumentPart::TtlMs | ArgumentPart::TtlS))
    }
}

impl Operation {
    /// An operation that makes up all requests of its phase.
    pub fn new(name: &str, words: Vec<Argument>, effect: Effect) -> Self {
        Self {
            name: name.to_owned(),
            share: 1.0,
            words,
            effect,
            key: KeyChoice::Drawn,
            space: None,
            follow: None,
        }
    }

    /// The operation `pexpire`, which sends `PEXPIRE key milliseconds` with the TTL of the phase.
    pub fn pexpire() -> Self {
        let mut pexpire = Self::on_key("pexpire", "PEXPIRE", Effect::Alter);
        pexpire.words.push(Argument::One(vec![ArgumentPart::TtlMs]));
        pexpire
    }

    /// Whether this is the operation `set` for keys of another type than string, such as HSET with all fields of a hash.
    pub fn is_typed_set(&self) -> bool {
        let plain = Self::set(false);
        self.name == plain.name && self.command() != plain.command() && self.keys() == 1
    }

    /// Adds the option `PX` with the time to live of the phase to a SET command.
    pub fn expire(&mut self) {
        self.words.extend(Self::ttl_option());
    }

    /// Reverses [`expire`](Self::expire).
    pub fn persist(&mut self) {
        if let Some(rest) = self.words.strip_suffix(&Self::ttl_option()) {
            self.words.truncate(rest.len());
        }
    }

    /// How often the command contains `{draw}`.
    pub fn draws(&self) -> usize {
        parts(&self.words)
            .filter_map(ArgumentPart::digits_of_draw)
            .count()
    }

    /// How many keys are drawn for a request besides its first: those of `{draw}`, or else those that it names.
    pub fn further_keys(&self) -> usize {
        match self.draws() {
            0 => self.keys().saturating_sub(1) as usize,
            draws => draws,
        }
    }

    /// Whether the command contains the name or the number of the request's key.
    pub fn uses_its_key(&self) -> bool {
        let is_key =
            |part: &ArgumentPart| matches!(part, ArgumentPart::Key | ArgumentPart::KeyNumber(_));
        self.names_its_keys() || parts(&self.words).any(is_key)
    }

    /// Whether the command can write or delete anything. A script or an unknown command can.
    pub fn may_change_data(&self) -> bool {
        let may_write =
            |command: &Command| command.has(Flag::Write) || command.has(Flag::Scripting);
        matches!(self.effect, Effect::Write | Effect::Alter | Effect::Delete)
            || Command::named(self.command()).is_none_or(may_write)
    }

    /// Like [`Self::may_change_data`], but trusts a workload which says that its script only reads.
    pub fn is_write(&self) -> bool {
        (self.may_change_data() || self.write().is_some()) && !self.only_reads()
    }

    /// Whether the command waits for data, as BLPOP does.
    pub fn blocks(&self) -> bool {
        self.longest_wait() != Some(Duration::ZERO)
    }

    /// Like [`Self::longest_wait`], and also for the commands that wait for replicas.
    pub fn longest_silence(&self) -> Option<Duration> {
        let is_wait = ["wait", "waitaof"]
            .iter()
            .any(|name| self.command().eq_ignore_ascii_case(name));
        if !is_wait {
            return self.longest_wait();
        }
        let arguments = command_keys::known_arguments(&self.words);
        let command_keys::KnownArgument::Text(timeout_ms) = arguments.last()? else {
            return None;
        };
        Some(Duration::from_millis(timeout_ms.parse().ok()?)).filter(|timeout| !timeout.is_zero())
    }

    /// For how long the command may wait for data; `None` without a known limit.
    pub fn longest_wait(&self) -> Option<Duration> {
        let arguments = command_keys::known_arguments(&self.words);
        let command = Command::find(&arguments);
        command.map_or(Some(Duration::ZERO), |command| {
            command.longest_wait(&arguments)
        })
    }

    /// What the command leaves in its keys, if that is known. A date is a time on the clock of the server, which is not.
    pub fn write(&self) -> Option<(&'static Command, Write)> {
        let command = Command::find(&command_keys::known_arguments(&self.words))?;
        (!self.expires_at_a_date()).then_some((command, command.write?))
    }

    /// The places of the keys among the words of a request; none if the command is unknown or names no keys.
    pub fn key_indices(&self) -> Option<Vec<usize>> {
        let arguments = command_keys::known_arguments(&self.words);
        let keys = Command::find(&arguments)?.keys(&arguments).ok();
        keys.filter(|keys| !keys.is_empty())
    }

    /// Whether the command can delete keys that it does not name, as FLUSHDB and a script without keys can.
    pub fn may_delete_any_key(&self) -> bool {
        self.is_write() && Command::named(self.command()).is_some() && self.key_indices().is_none()
    }

    /// Whether a version or a count for each key is too little to find out whether this write was lost.
    pub fn needs_journal(&self) -> bool {
        self.is_write() && !self.keeps_value() && self.counting_key().is_none()
    }

    /// `None` for a command that only overwrites, as SET and HSET do.
    pub fn growth(&self) -> Option<Growth> {
        Command::named(self.command())?.growth(|option| self.has_option(option))
    }

    /// Whether the command has an option with which it may leave a key or its TTL as it was. `NX` makes sure that a key exists.
    pub fn has_condition(&self) -> bool {
        let of_ttl = self.effect == Effect::Alter
            && ["nx", "gt", "lt"]
                .iter()
                .any(|option| self.has_option(option));
        of_ttl || self.has_option("xx") || self.has_option("nomkstream")
    }

    /// Whether the command removes no key, and certainly creates its key if it writes at all.
    pub fn only_adds(&self) -> bool {
        !self.may_change_data()
            || self.keeps_value()
            || self.words == Self::set(true).words
            || self.counting_key().is_some()
            || self.writes_elements() && self.effect == Effect::Write && !self.has_condition()
    }

    /// Whether the command is GET or MGET for keys of the workload, so that the size of each value is known even after a miss.
    pub fn reads_whole_values(&self) -> bool {
        let is_called = |name: &str| self.command().eq_ignore_ascii_case(name);
        match self.words.as_slice() {
            [_, keys] => {
                keys.is_key() && self.effect.may_miss() && (is_called("get") || is_called("mget"))
            }
            _ => false,
        }
    }
}
